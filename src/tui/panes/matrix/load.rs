//! The last column of the matrix: a bar for each node's requests in the cycle's snapshot.

use ratatui::text::{Line, Span};

use schedscope_analysis::traces::FilterSummary;
use schedscope_analysis::wording::amount;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::plugins::helper::demands::amount_of;
use schedscope_scheduler::trace::CycleTrace;

use crate::panes::Cx;
use crate::panes::map::fuller_resource;
use crate::theme::Role;

pub(super) const MIN_WIDTH: u16 = 11;
pub(super) const MAX_WIDTH: u16 = 25;
/// The width of the percentage before a bar, with the space after it.
const PERCENT_WIDTH: u16 = 5;

/// What the bars of a cycle measure.
#[derive(Clone, Debug, Default)]
pub(super) struct LoadBars {
    /// The resource that most nodes lack, or else the fuller of CPU and memory.
    resource: String,
}

impl LoadBars {
    pub(super) fn new(trace: &CycleTrace, summary: &FilterSummary<'_>) -> Self {
        let nodes = trace.nodes().iter().map(|node| &**node);
        let lacking = summary.by_reason().into_iter().find_map(|it| it.reason.resource().cloned());
        let resource = lacking.as_deref().unwrap_or_else(|| fuller_resource(&nodes));

        Self { resource: resource.to_owned() }
    }

    /// Returns the heading, which is not sanitized.
    pub(super) fn heading(&self, width: u16) -> String {
        let name = self.resource.rsplit('/').next().unwrap_or_default().to_uppercase();
        let full = format!("{name} REQUESTS");
        if full.len() <= usize::from(width) { full } else { name }
    }

    /// Returns the percentage and the bar, or `None` if the node does not have the resource.
    pub(super) fn line(&self, node: &NodeInfo, width: u16, cx: &Cx<'_>) -> Option<Line<'static>> {
        let allocatable = amount_of(node.allocatable(), &self.resource);
        let requested = amount_of(node.requested(), &self.resource);
        let percent = amount::percent(requested, allocatable)?.clamp(0, 999);

        let size = i64::from(width.saturating_sub(PERCENT_WIDTH));
        let n_used = (size * percent.min(100) + 50) / 100;

        let (used, free) = if cx.glyphs.is_ascii { ("=", ".") } else { ("▆", "▁") };
        let repeated = |glyph: &str, n: i64| glyph.repeat(usize::try_from(n).unwrap_or(0));
        Some(Line::from(vec![
            Span::styled(format!("{percent:>3}% "), cx.theme.style(Role::Muted)),
            Span::styled(
                repeated(used, n_used),
                cx.theme.load(u8::try_from(percent).unwrap_or(100).min(100)),
            ),
            Span::styled(repeated(free, size - n_used), cx.theme.style(Role::BarFree)),
        ]))
    }
}
