//! The pipeline line: the extension points of a cycle in order, with the current phase in brackets.

use std::ops::Range;

use ratatui::text::{Line, Span};

use schedscope_scheduler::framework::Code;
use schedscope_scheduler::trace::{Bypass, CycleTrace, Phase, PhaseResult};

use super::rows::RowResult;
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// The columns that the brackets around the current phase take.
const BRACKETS: usize = 2;
/// What precedes the first phase of the binding cycle, after a vertical line.
const BINDING_CYCLE: &str = " binding cycle: ";

/// Returns the phases that a cycle goes through, as far as known.
pub(super) fn phases(trace: &CycleTrace) -> Vec<Phase> {
    let phases = &trace.phases;
    let is_expected = |phase: Phase| match phase {
        _ if phases.is_over() || phases.failed().is_some() && phases.last() < Phase::Assume => false,
        Phase::PostFilter | Phase::WaitOnPermit => false,
        _ => {
            !trace.is_resize()
                || matches!(phase, Phase::PreFilter | Phase::Filter | Phase::Select | Phase::Bind)
        }
    };

    let is_shown = |phase: &Phase| match phases.get(*phase) {
        PhaseResult::NotReached => phases.next() == Some(*phase) || is_expected(*phase),
        PhaseResult::Bypassed(why) => *why != Bypass::NotApplicable,
        PhaseResult::Running(_) | PhaseResult::Ended(_) => true,
    };
    Phase::ALL.into_iter().filter(is_shown).collect()
}

/// Returns the first of these phases that belongs to the binding cycle, which follows Permit.
pub(super) fn binding_start(phases: &[Phase]) -> Option<Phase> {
    phases.windows(2).find(|pair| pair[0] == Phase::Permit).map(|pair| pair[1])
}

/// Returns the phase that is running or at which the attempt was interrupted, or else the last one that ran.
pub(in crate::panes) fn current(trace: &CycleTrace) -> Phase {
    let running = trace.phases.running().map(|(phase, _)| phase);
    running.into_iter().chain(trace.phases.failed()).fold(trace.phases.last(), Phase::max)
}

/// Returns the pipeline of a cycle, or the usual one before the first cycle, in at most `width` columns.
///
/// `entered` is the phase whose calls the user steps through. If the line is too wide, the arrows are omitted,
/// and then the phases at one end.
pub(in crate::panes) fn line(
    trace: Option<&CycleTrace>,
    entered: Option<Phase>,
    width: usize,
    cx: &Cx<'_>,
) -> Line<'static> {
    let usual = Phase::ALL.into_iter().filter(|it| !matches!(it, Phase::PostFilter | Phase::WaitOnPermit));
    let usual: Vec<Phase> = usual.collect();
    let current = entered.or(trace.map(current));
    let arrow = format!(" {} ", cx.glyphs.more_right);
    // The form depends only on the width, so that it does not change from one step to the next.
    let separator = if width_of(&usual, &arrow) + BRACKETS <= width { arrow.as_str() } else { " " };
    let shown = trace.map_or(usual, phases);
    let at = shown.iter().position(|phase| Some(*phase) == current).unwrap_or_default();
    let Range { start, end } = window(&shown, at, separator, width);

    let muted = cx.theme.style(Role::Muted);
    let ellipsis = |is_cut: bool| is_cut.then(|| vec![Span::styled(cx.glyphs.ellipsis, muted)]);
    let name = |phase: &Phase| {
        let result = trace.map_or(RowResult::NotReached, |trace| RowResult::of(trace, *phase));
        let is_current = Some(*phase) == current;
        let role = match result {
            RowResult::Ended(Code::Success)
            | RowResult::Next
            | RowResult::NotReached
            | RowResult::Bypassed
                if is_current =>
            {
                Role::Accent
            }
            RowResult::Ended(Code::Success) if Some(*phase) < current => Role::Text,
            RowResult::Ended(Code::Success) | RowResult::Next => Role::Muted,
            other => other.role().unwrap_or(Role::Text),
        };
        Span::styled(if is_current { format!("[{phase}]") } else { phase.to_string() }, cx.theme.style(role))
    };

    let binding_start = binding_start(&shown[start..end]);
    let mut parts: Vec<Vec<Span<'static>>> = ellipsis(start > 0).into_iter().collect();
    for phase in &shown[start..end] {
        let divider = format!("{}{BINDING_CYCLE}", cx.glyphs.border.vertical_left);
        let divider = (Some(*phase) == binding_start).then(|| Span::styled(divider, muted));
        parts.push(divider.into_iter().chain([name(phase)]).collect());
    }
    parts.extend(ellipsis(end < shown.len()));

    Line::from(parts.join(&Span::styled(separator.to_owned(), muted)))
}

fn width_of(phases: &[Phase], separator: &str) -> usize {
    let names: usize = phases.iter().map(|phase| phase.as_str().len()).sum();
    let divider = binding_start(phases).map_or(0, |_| 1 + BINDING_CYCLE.len());
    names + divider + phases.len().saturating_sub(1) * text::width(separator)
}

/// Returns the first page of phases that contains the one at `current`. A page fits in `width` columns, with an
/// ellipsis at each cut end. Within a page, the names stay in place while the user steps.
fn window(phases: &[Phase], current: usize, separator: &str, width: usize) -> Range<usize> {
    let fits = |start: usize, end: usize| {
        let n_cuts = usize::from(start > 0) + usize::from(end < phases.len());
        width_of(&phases[start..end], separator) + BRACKETS + n_cuts * (1 + text::width(separator)) <= width
    };
    let mut end = 0;
    while end < phases.len() {
        let start = end;
        end = (start + 1..=phases.len()).rfind(|end| fits(start, *end)).unwrap_or(start + 1);
        if current < end {
            // The last page also has as many earlier phases as fit.
            return (0..start).find(|start| fits(*start, end)).unwrap_or(start)..end;
        }
    }
    0..0
}
