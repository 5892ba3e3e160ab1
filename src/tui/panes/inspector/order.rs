//! The panel that shows the order in which Filter visits nodes, and how many it has to find.

use ratatui::text::{Line, Span};

use schedscope_analysis::wording::counted;
use schedscope_api::Str;
use schedscope_scheduler::framework::Snapshot;
use schedscope_scheduler::internals::Zone;
use schedscope_scheduler::sampling::{NodeSampling, SamplingRule};
use schedscope_scheduler::trace::{Phase, SearchExtent, Shortcut};

use super::panel::{Body, Panel, PanelRow, labeled, span};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// Maximum number of zones that are listed.
const N_ZONES: usize = 12;
/// The columns that the label of a line takes.
const LABEL: usize = 11;

const NAME: &str = "Node order";

pub(super) struct OrderPanel;

impl Panel for OrderPanel {
    fn body(&self, width: usize, _is_expanded: bool, cx: &Cx<'_>) -> Body {
        let view = &cx.view.scheduler;
        let Some(internals) = &cx.view.internals else { return Body::waiting(NAME) };
        let snapshot = view.cycle.as_ref().map_or(internals.nodes.snapshot(), |trace| &trace.snapshot);
        let filter = view.cycle.as_ref().and_then(|trace| trace.filter.as_ref());
        let search = filter.and_then(|filter| filter.search);
        let sampling = search.map_or(internals.sampling, |search| search.sampling);
        let start = filter.map_or(internals.next_start_index, |filter| filter.start_index);
        let available = width.saturating_sub(LABEL);

        let zones = internals.nodes.zones();
        let n_zones = zones.len();
        let mut rows: Vec<PanelRow> =
            zones.take(N_ZONES).map(|zone| zone_row(&zone, available, cx)).collect();
        if n_zones > N_ZONES {
            rows.push(PanelRow::new(labeled("zone", format!("{} more", n_zones - N_ZONES), cx)));
        }

        // A search among the nodes that PreFilter names has an order of its own.
        let is_narrowed = search.is_some() && sampling.n_nodes != snapshot.num_nodes();
        rows.push(PanelRow::new(match filter {
            Some(filter) if is_narrowed => {
                let nodes = snapshot.list().iter().zip(&filter.verdicts);
                let searched = nodes.filter(|(_, verdict)| verdict.is_candidate());
                let names = searched.map(|(node, _)| node.name());
                labeled("only", fitting(names, sampling.n_nodes, available, cx), cx)
            }
            _ => order(snapshot, start, available, cx),
        }));

        rows.extend(calculation(sampling, cx).into_iter().map(PanelRow::new));
        let has_just_run = view.cycle.as_ref().is_some_and(|trace| trace.phases.last() == Phase::Filter);
        let has_error = filter.is_some_and(|filter| filter.error().is_some());
        let result =
            search.into_iter().flat_map(|search| result(search, has_error, start, snapshot.num_nodes(), cx));
        rows.extend(result.map(|line| PanelRow::new(line).changed(has_just_run)));
        let workers = "kube-scheduler: in parallel, 16 by default; schedscope: 1";
        rows.push(PanelRow::new(labeled("workers", workers, cx)));

        let summary = match filter.and_then(|filter| filter.shortcut.as_ref()) {
            Some(Shortcut::Nominated(node) | Shortcut::Hint(node)) => {
                format!("no search: {node} was evaluated first and passed")
            }
            None => format!(
                "start at index {start}, find {} of {}",
                sampling.n_to_find(),
                counted(sampling.n_nodes, "node")
            ),
        };
        Body { name: NAME, summary, rows, ..Body::default() }
    }

    fn is_primary(&self) -> bool {
        false
    }
}

/// Joins as many names as fit, and counts the others.
fn fitting<'n>(names: impl Iterator<Item = &'n Str>, n_names: usize, width: usize, cx: &Cx<'_>) -> String {
    let rest = |n: usize| {
        if n < n_names { format!("{} {} more", cx.glyphs.ellipsis, n_names - n) } else { String::new() }
    };
    let mut joined = String::new();
    let mut n = 0;
    for name in names.map(|name| text::clean(name)) {
        if n > 0 && text::width(&joined) + text::width(&name) + 1 + text::width(&rest(n + 1)) > width {
            break;
        }
        joined = joined + &name + " ";
        n += 1;
    }
    (joined + &rest(n)).trim_end().to_owned()
}

fn zone_row(zone: &Zone<'_>, width: usize, cx: &Cx<'_>) -> PanelRow {
    let parts: Vec<&str> = [zone.region, zone.name].into_iter().filter(|part| !part.is_empty()).collect();
    let name = if parts.is_empty() { "(none)".to_owned() } else { parts.join("/") };
    let name = span(format!("{name}: "), Role::Strong, cx);
    let nodes = fitting(zone.nodes.iter(), zone.nodes.len(), width.saturating_sub(name.width()), cx);
    let mut line = labeled("zone", "", cx);
    line.spans.extend([name, Span::styled(nodes, cx.theme.style(Role::Name))]);
    PanelRow::new(line)
}

/// Draws the snapshot's list, which takes one node of each zone in turn, from the start index on.
fn order(snapshot: &Snapshot, start: usize, width: usize, cx: &Cx<'_>) -> Line<'static> {
    let nodes = snapshot.list();
    let Some(start) = start.checked_rem(nodes.len()) else {
        return labeled("order", "Pop takes one node of each zone in turn.", cx);
    };
    let marker = span(format!("[{start}] {} ", cx.glyphs.next), Role::Accent, cx);
    let names = nodes[start..].iter().chain(&nodes[..start]).map(|node| node.name());
    let names = fitting(names, nodes.len(), width.saturating_sub(marker.width()), cx);
    let mut line = labeled("order", "", cx);
    line.spans.extend([marker, Span::styled(names, cx.theme.style(Role::Name))]);
    line
}

/// Returns the steps of `numFeasibleNodesToFind`. Its divisions round down.
fn calculation(sampling: NodeSampling, cx: &Cx<'_>) -> Vec<Line<'static>> {
    let n_nodes = sampling.n_nodes;
    let n_to_find = sampling.n_to_find();
    let min = NodeSampling::MIN_NODES;
    let to_find = |text: String| labeled("to find", text, cx);

    let (percentage, source) = match sampling.rule {
        SamplingRule::FirstFeasible => {
            return vec![to_find("1, because nothing scores the nodes".to_owned())];
        }
        SamplingRule::All if n_nodes >= min => {
            return vec![to_find(format!("all {n_nodes} that are evaluated again"))];
        }
        SamplingRule::All => return vec![to_find(format!("all {n_nodes}: sampling starts at {min} nodes"))],
        SamplingRule::Configured(percentage) => {
            (percentage, format!("percentageOfNodesToScore = {percentage}"))
        }
        SamplingRule::Adaptive(percentage) => {
            let base = NodeSampling::BASE_PERCENTAGE;
            let step = NodeSampling::NODES_PER_PERCENT;
            let least = NodeSampling::MIN_PERCENTAGE;
            (
                percentage,
                format!("max({base} - {n_nodes} / {step}, {least}) = {percentage} (adaptive, rounding down)"),
            )
        }
    };

    let product = format!("max({n_nodes} {} {percentage} / 100, {min}) = {n_to_find}", cx.glyphs.times);
    vec![labeled("percentage", source, cx), to_find(product)]
}

/// Returns where a search stopped, and where the next one starts.
fn result(
    search: SearchExtent,
    has_error: bool,
    start: usize,
    n_nodes: usize,
    cx: &Cx<'_>,
) -> [Line<'static>; 2] {
    let SearchExtent { sampling, n_feasible, n_processed } = search;
    let n_rejected = n_processed - n_feasible;
    let n_left = sampling.n_nodes.saturating_sub(n_processed + usize::from(has_error));
    let error = if has_error { "1 Error; " } else { "" };
    let searched = format!(
        "{n_feasible} feasible + {n_rejected} rejected = {n_processed}; {error}{n_left} not evaluated"
    );
    let next = (start + n_processed) % n_nodes.max(1);
    [
        labeled("searched", searched, cx),
        labeled("next start", format!("({start} + {n_processed}) mod {n_nodes} = {next}"), cx),
    ]
}
