//! What the cycle pane and the reports say about an attempt, as data: a verdict, and a row for each phase and plugin.
//!
//! The words and the color of a phase come from its [`PhaseResult`]. Only a phase that has run adds what it found.

use schedscope_analysis::traces::{self, DecisionMode};
use schedscope_analysis::wording::counted;
use schedscope_scheduler::framework::{Code, Status};
use schedscope_scheduler::trace::{
    Bypass, CycleOutcome, CycleTrace, NodeVerdict, Phase, PhaseResult, WaitsFor,
};

pub use super::plugin_rows::{Count, PluginRow};
use super::{pipeline, plugin_rows};
use crate::panes::log::outcome_text;
use crate::theme::{Role, code_role};

/// The result of a phase, as far as it determines the look of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RowResult {
    /// The phase is still to come.
    NotReached,
    /// The next step runs the phase.
    Next,
    /// The attempt went on without the phase.
    Bypassed,
    /// The attempt was ended from outside, before the phase.
    Interrupted,
    /// The phase is blocked.
    Running,
    /// The phase has ended with this code.
    Ended(Code),
}

impl RowResult {
    pub(in crate::panes) fn of(trace: &CycleTrace, phase: Phase) -> Self {
        match trace.phases.get(phase) {
            PhaseResult::NotReached if trace.phases.next() == Some(phase) => Self::Next,
            PhaseResult::NotReached => Self::NotReached,
            PhaseResult::Bypassed(Bypass::Interrupted(_)) => Self::Interrupted,
            PhaseResult::Bypassed(_) => Self::Bypassed,
            PhaseResult::Running(_) => Self::Running,
            PhaseResult::Ended(status) => Self::Ended(status.code()),
        }
    }

    /// Returns the color of the result, or `None` for success, whose emphasis depends on the phase.
    pub(in crate::panes) const fn role(self) -> Option<Role> {
        Some(match self {
            Self::NotReached | Self::Bypassed => Role::Muted,
            Self::Next => Role::Accent,
            Self::Interrupted => Role::StatusError,
            Self::Running => Role::StatusWait,
            Self::Ended(Code::Success) => return None,
            Self::Ended(code) => code_role(code),
        })
    }
}

/// The row of a phase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PhaseRow {
    /// The phase.
    pub phase: Phase,
    /// How it went.
    pub result: RowResult,
    /// What it found, or why it has not. Empty if there is nothing to add to the result.
    pub text: String,
    /// The rows below it.
    pub plugins: Vec<PluginRow>,
}

impl PhaseRow {
    /// Returns the color of the text.
    pub fn role(&self) -> Role {
        self.result.role().unwrap_or(match self.phase {
            Phase::Pop | Phase::PreFilter | Phase::PreScore | Phase::PreBind | Phase::PostBind => Role::Muted,
            Phase::Score | Phase::Assume | Phase::Reserve | Phase::Permit => Role::Text,
            Phase::Filter | Phase::PostFilter | Phase::WaitOnPermit | Phase::Bind => Role::StatusSuccess,
            Phase::Select => Role::Winner,
        })
    }
}

/// The rows of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CycleRows {
    /// The result so far, on one line.
    pub verdict: String,
    /// The phases on the attempt's path, in order.
    pub phases: Vec<PhaseRow>,
}

impl CycleRows {
    /// Builds the rows. This takes time in proportion to the number of nodes.
    pub fn new(trace: &CycleTrace, decision: DecisionMode) -> Self {
        let row = |phase| PhaseRow {
            phase,
            result: RowResult::of(trace, phase),
            text: phase_text(trace, phase, decision),
            plugins: plugin_rows::of_phase(trace, phase),
        };
        let phases = pipeline::phases(trace).into_iter().map(row).collect();
        Self { verdict: traces::cycle_status_line(trace, decision), phases }
    }
}

/// Returns the text of a phase's row.
fn phase_text(trace: &CycleTrace, phase: Phase, decision: DecisionMode) -> String {
    let status = match trace.phases.get(phase) {
        PhaseResult::NotReached => return String::new(),
        PhaseResult::Bypassed(why) => return traces::bypass_text(*why).to_owned(),
        PhaseResult::Running(WaitsFor::Binding(_)) if decision == DecisionMode::Predicted => {
            return "not sent".to_owned();
        }
        PhaseResult::Running(waits_for) => return traces::wait_text(waits_for),
        PhaseResult::Ended(status) => status,
    };

    match status.code() {
        Code::Success => success_text(trace, phase, decision).unwrap_or_default(),
        Code::Wait => wait_text(trace),
        Code::Unschedulable | Code::UnschedulableAndUnresolvable | Code::Pending => {
            rejection_text(trace, phase, status)
        }
        Code::Error | Code::Skip => traces::status_text(status),
    }
}

fn wait_text(trace: &CycleTrace) -> String {
    let waiting = trace.verdicts(Phase::Permit).iter().filter(|verdict| verdict.status.is_wait());
    format!("{} returned Wait", waiting.map(|verdict| verdict.plugin).collect::<Vec<_>>().join(" and "))
}

fn rejection_text(trace: &CycleTrace, phase: Phase, status: &Status) -> String {
    // These two phases have a rejection for each node, which the rows of their plugins sum up.
    match phase {
        Phase::Filter => filter_text(trace).unwrap_or_default(),
        Phase::PostFilter if trace.is_resize() => "no victims".to_owned(),
        Phase::PostFilter => "no node nominated".to_owned(),
        _ => traces::status_text(status),
    }
}

fn success_text(trace: &CycleTrace, phase: Phase, decision: DecisionMode) -> Option<String> {
    Some(match phase {
        Phase::Pop => traces::popped(trace),
        Phase::PreFilter => {
            let nodes = counted(trace.nodes().len(), "node");
            traces::n_nodes_after_pre_filter(trace)
                .map_or_else(|| nodes.clone(), |n| format!("{n} of {nodes} to check"))
        }
        Phase::Filter => filter_text(trace)?,
        Phase::PostFilter => post_filter_text(trace, decision)?,
        Phase::PreScore => return None,
        Phase::Score => score_text(trace)?,
        // The verdict has the reason, as long as it is about the selection.
        Phase::Select if matches!(trace.outcome, CycleOutcome::InProgress | CycleOutcome::Bound { .. }) => {
            trace.selected_node()?.to_string()
        }
        Phase::Select => traces::selection(trace)?,
        Phase::Assume => {
            let node = trace
                .selected_node()
                .or(trace.post_filter.as_ref().and_then(|it| it.nominated_node.as_ref()))?;
            let is_in_cache = trace.cycle_state.pod_group_cycle.is_none();
            if is_in_cache { format!("on {node}") } else { format!("on {node}, only in the snapshot") }
        }
        Phase::WaitOnPermit => "allowed".to_owned(),
        Phase::PreBind if trace.verdicts(phase).is_empty() => {
            match plugin_rows::skipped_by_pre_flight(trace).count() {
                0 => "no plugins".to_owned(),
                n => format!("PreBindPreFlight skipped {}", counted(n, "plugin")),
            }
        }
        Phase::Reserve | Phase::Permit if trace.verdicts(phase).is_empty() => "no plugins".to_owned(),
        Phase::Reserve | Phase::Permit | Phase::PreBind => "done".to_owned(),
        Phase::Bind => outcome_text(&trace.outcome, decision),
        Phase::PostBind => match trace.post_bind.as_deref()? {
            [] => "no plugins".to_owned(),
            plugins => plugins.join(", "),
        },
    })
}

fn filter_text(trace: &CycleTrace) -> Option<String> {
    let filter = trace.filter.as_ref()?;
    let n_feasible = filter.n_feasible();
    let verb = if n_feasible == 1 { "fits" } else { "fit" };
    let text = format!("{n_feasible} of {} {verb}", filter.verdicts.len());

    Some(match filter.verdicts.iter().filter(|verdict| **verdict == NodeVerdict::NotEvaluated).count() {
        0 => text,
        n => format!("{text}, {n} not evaluated"),
    })
}

fn post_filter_text(trace: &CycleTrace, decision: DecisionMode) -> Option<String> {
    if trace.is_resize() {
        return Some(counted(trace.victims().count(), "victim"));
    }
    let Some(node) = &trace.post_filter.as_ref()?.nominated_node else {
        return Some("Success, without a node".to_owned());
    };

    // A member of a pod group is nominated only if the whole group preempts.
    let is_applied = matches!(trace.outcome, CycleOutcome::Unschedulable { nominated_node: Some(_), .. })
        && decision == DecisionMode::Applied
        && !trace.is_trial;
    Some(if is_applied { format!("nominated to {node}") } else { format!("would be nominated to {node}") })
}

fn score_text(trace: &CycleTrace) -> Option<String> {
    let score = trace.score.as_ref()?;
    let n_plugins = score.scores.plugins.len().saturating_sub(score.extenders.len());
    let mut parts = vec![counted(score.nodes.len(), "node"), counted(n_plugins, "plugin")];

    let n_called = score.extenders.iter().filter(|call| !call.is_omitted()).count();
    parts.extend((n_called > 0).then(|| counted(n_called, "extender")));
    Some(parts.join(", "))
}
