//! Command replies and session events, and their formatting.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use schedscope_analysis::StopReason;
use schedscope_analysis::causes::{Cause, WorkloadName};
use schedscope_analysis::fix::{FixReport, document};
use schedscope_analysis::wording::counted;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Kind, NamespacedName, Str};
use schedscope_cluster::control::DisarmReason;
use schedscope_debugger::breakpoints::{BreakpointChange, Condition, Stop};
use schedscope_debugger::change_details::ChangeVerdict;
use schedscope_debugger::changes::summarize;
use schedscope_debugger::marks::{MarkGroup, PlacedMark};
use schedscope_debugger::recorded::Ending;
use schedscope_debugger::search::{SearchQuery, SeekTo};
use schedscope_debugger::switch::{RepeatFailure, Switched};
use schedscope_debugger::{CannotStep, Operation};
use schedscope_reconstruction::ProfileChoice;
use schedscope_recording::input_group::InputGroupKind;
use schedscope_recording::{Divergence, MarkKind};
use schedscope_sandbox::edit::EditOutcome;
use schedscope_sandbox::edit::parse::IgnoredFlag;
use schedscope_scheduler::plan::Outdated;
use schedscope_scheduler::trace::EvaluatedState;

use crate::view::{AnalysisResult, NoticeLevel};

/// The result of a command, or an event of a running session. Its text is the notice that the user sees;
/// `Done` has none.
#[derive(Debug)]
#[expect(missing_docs, reason = "the messages in `Display` describe the variants")]
pub enum Reply {
    Done,

    NothingToSchedule { next_timer: Option<Str> },
    NoTimers,
    Idle,
    TimeAdvanced { by: Duration, is_interrupted: bool },
    Edited { outcome: EditOutcome, new_branch: Option<usize> },
    EditedOnBranch { outcome: EditOutcome, branch: usize, retried: Option<(NamespacedName, RetryResult)> },
    EditedForLater(Box<Self>),
    Judged(Box<Self>, ChangeVerdict),
    Switched { number: usize, is_on: bool, branch: usize, switched: Switched },
    Reran { outcome: EditOutcome, branch: usize, pod: NamespacedName, nodes: [Option<Str>; 2] },
    Undone { change: Str, n_cycles: usize, kept_in: usize },
    Redone { change: Str, branch: usize },
    Repeated { changes: Vec<Str>, then: Box<Self> },
    FirstFork(Box<Self>),
    BreakpointsChanged(BreakpointChange),
    BreakpointInHistory(BreakpointChange),
    Stopped(Stop),
    RewoundToCondition(Stop),
    ConditionNeverTrue(Condition),

    AtStart,
    AtEnd,
    AtEndOfRecording(Option<Ending>),
    AtLiveCluster,
    AtEndOfLiveHistory,
    PassingMarks(Vec<PlacedMark>),
    AtMarks(MarkGroup),
    AtChange { kind: Kind, key: NamespacedName, cause: Operation, cycle: u64, elapsed: Duration },
    NoEarlierChange(Kind, NamespacedName),
    Found { description: Option<String> },
    NotFound(SeekTo),
    NotFoundYet { to: SeekTo, percent_scanned: u8 },
    Diverged(Arc<Divergence>),
    Branched { branch: usize },
    ForkedReplay { branch: usize },
    ForkedLive { branch: usize },
    Reevaluating { state: EvaluatedState, profile: Option<ProfileChoice>, from: usize },
    RewoundToDecision { cycle: u64 },

    Analyzed(Arc<AnalysisResult>),
    FlagIgnored(IgnoredFlag),
    FixApplied { branch: usize, title: String, workload: WorkloadName, is_bound: bool },
    WhatIfApplied { query: String, branch: usize },

    Marked(MarkKind, String),
    IncompleteRecording { reason: String },
    Recording { file: Str },
    RecordingStopped { file: Str, n_inputs: Option<u64> },
    Saved { file: Str, n_inputs: u64, n_branches: usize, n_discarded: usize, is_redacted: bool },
    SavedCluster { file: Str, n_nodes: usize, n_pods: usize, is_redacted: bool },
    JournalFailed { reason: String },
    Exported { path: PathBuf, n_branches: usize, is_redacted: bool },

    LiveQueueEmpty,
    LiveStopped(Stop),
    PositionDiscarded,
    HasControl,
    Confirming { ends_on_detach: bool },
    NotConfirming,
    Held(NamespacedName),
    HeldForVictim { pod: NamespacedName, victim: NamespacedName },
    CycleAborted,
    Protected { victims: Vec<NamespacedName>, preemptor: NamespacedName },
    Released { pod: NamespacedName, unprotected: Vec<NamespacedName> },
    PlanOutdated(Outdated),
    Armed { profiles: Vec<Str>, is_paused: bool },
    NotArmed { reason: String },
    Disarmed { reason: DisarmReason, held: Option<NamespacedName>, released: Option<String> },
    WaitingForLease { lease: String },
    StandingBy { holder: String },
    StandingDown,
    LeaseVacant,
    LeaseFailing { error: String },
    LeaseLost { reason: String },
}

/// The state of a pod after the scheduling cycle that follows an edit.
#[derive(Debug)]
#[expect(missing_docs, reason = "the messages in `Reply` describe the variants")]
pub enum RetryResult {
    Bound { node: Str, n_overtaken: usize },
    Assumed { node: Str, n_overtaken: usize },
    Nominated(Str),
    Pending,
    AtBreakpoint,
    NotAttempted(CannotStep),
}

impl Reply {
    /// Returns the severity of the notice, or `None` if there is no notice.
    pub fn level(&self) -> Option<NoticeLevel> {
        Some(match self {
            Self::Done => return None,
            Self::Repeated { then, .. } | Self::FirstFork(then) => then.level().unwrap_or(NoticeLevel::Info),
            Self::Judged(_, ChangeVerdict { is_positive: false, .. }) => NoticeLevel::Warning,
            Self::Judged(reply, _) => return reply.level(),
            Self::Switched { switched, .. } if !switched.failures.is_empty() => NoticeLevel::Warning,
            Self::PassingMarks(marks) | Self::AtMarks(MarkGroup { marks, .. })
                if marks.iter().any(|mark| mark.is_gap) =>
            {
                NoticeLevel::Warning
            }
            Self::Diverged(_) | Self::NotArmed { .. } | Self::LeaseLost { .. } => NoticeLevel::Error,
            Self::IncompleteRecording { .. }
            | Self::JournalFailed { .. }
            | Self::PositionDiscarded
            | Self::PlanOutdated(_)
            | Self::Armed { .. }
            | Self::Disarmed { reason: DisarmReason::Suspended | DisarmReason::OtherScheduler(_), .. }
            | Self::Disarmed { held: Some(_), .. }
            | Self::NoEarlierChange(..)
            | Self::NotFound(_)
            | Self::ConditionNeverTrue(_)
            | Self::FixApplied { is_bound: false, .. }
            | Self::StandingDown
            | Self::LeaseVacant
            | Self::LeaseFailing { .. } => NoticeLevel::Warning,
            Self::Edited { outcome, .. } | Self::EditedOnBranch { outcome, .. } if matches!(outcome, EditOutcome::Drained { blocked, lost, .. } if blocked + lost > 0) => {
                NoticeLevel::Warning
            }
            Self::EditedOnBranch { retried: Some((_, result)), .. } => match result {
                RetryResult::Bound { n_overtaken: 0, .. } | RetryResult::AtBreakpoint => NoticeLevel::Info,
                _ => NoticeLevel::Warning,
            },
            Self::Analyzed(result) if is_failed_fix_search(result) => NoticeLevel::Warning,
            _ => NoticeLevel::Info,
        })
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const REDACTED: &str = ", with pseudonyms and without notes";
        const UNCHANGED: &str = "other branches are unchanged";
        const NO_POD: &str = "no pod is ready for scheduling";
        match self {
            Self::Done => Ok(()),

            Self::NothingToSchedule { next_timer: Some(timer) } => {
                write!(f, "{NO_POD}; next: {timer} (advance time to get there)")
            }
            Self::NothingToSchedule { next_timer: None } => write!(f, "{NO_POD}, and no timers are pending"),
            Self::NoTimers => f.write_str("no timers are pending: no backoff, timeout or flush"),
            Self::Idle => f.write_str("idle: nothing to schedule until the cluster changes; paused"),
            Self::TimeAdvanced { by, is_interrupted } => {
                let prefix = if *is_interrupted { "interrupted: " } else { "" };
                write!(f, "{prefix}time advanced by {}", human_duration(*by))
            }
            Self::Edited { outcome, new_branch: None } => write!(f, "{outcome}"),
            Self::Edited { outcome, new_branch: Some(branch) } => {
                write!(f, "{outcome}; now on branch {branch}, {UNCHANGED}")
            }
            Self::EditedOnBranch { outcome, branch, retried } => {
                retried
                    .iter()
                    .try_for_each(|(pod, result)| write!(f, "{}; ", retry_text(&pod.name, result)))?;
                write!(f, "branch {branch} (:compare): {outcome}")
            }
            Self::EditedForLater(reply) => {
                write!(f, "{reply}; this applies to later cycles (after :explain POD, it repeats that pod's)")
            }
            Self::Judged(reply, verdict) => write!(f, "{reply}. Verdict {}", verdict.summary),
            Self::Switched { number, is_on, branch, switched: Switched { change, failures } } => {
                let (state, reverse) = if *is_on { ("on", "undo") } else { ("off", "redo") };
                write!(
                    f,
                    "change {number} is {state} (:{reverse} {number}): {change}; the rest ran again on branch {branch}"
                )?;
                match failures.first() {
                    Some(RepeatFailure::Change(change, error)) => {
                        write!(f, "; \"{change}\" now fails: {error}")?
                    }
                    Some(RepeatFailure::Cycle(pod, reason)) => {
                        write!(f, "; the step of {pod} now fails: {reason}")?
                    }
                    None => {}
                }
                if failures.len() > 1 { write!(f, "; so do {} more", failures.len() - 1) } else { Ok(()) }
            }
            Self::Reran { outcome, branch, pod, nodes } => {
                write!(f, "{}; branch {branch} (:compare): {outcome}", rerun_text(&pod.name, nodes))
            }
            Self::Undone { change, n_cycles, kept_in } => {
                write!(f, "undone: {change}")?;
                if *n_cycles > 0 {
                    write!(f, ", and {} after it", counted(*n_cycles, "cycle"))?;
                }
                write!(f, "; kept in branch {kept_in} (:redo)")
            }
            Self::Redone { change, branch } => write!(f, "redone: {change}; back on branch {branch}"),
            Self::FirstFork(reply) => {
                if reply.level().is_some() {
                    write!(f, "{reply}; ")?;
                }
                f.write_str("a fork lacks the faults and scenario of its recording, and infers the workloads")
            }
            Self::Repeated { changes, then } => {
                if then.level().is_some() {
                    write!(f, "{then}; ")?;
                }
                write!(f, "the history repeated a change: {}", summarize(changes))
            }
            Self::BreakpointsChanged(change) => write!(f, "{change}"),
            Self::BreakpointInHistory(change) => write!(f, "{change} (off for the live scheduler)"),
            Self::Stopped(stop) => write!(f, "stopped: {stop}"),
            Self::RewoundToCondition(stop) => write!(f, "back: {stop}"),
            Self::ConditionNeverTrue(condition) => {
                write!(f, "the condition was not true at any earlier position: {condition}")
            }

            Self::AtStart => f.write_str("this is the start of the history"),
            Self::AtEnd => f.write_str("this is the end of the history"),
            Self::AtEndOfRecording(ending) => {
                let reason = match ending {
                    Some(Ending::Complete(reason)) if reason.is_empty() => String::new(),
                    Some(Ending::Complete(reason) | Ending::Truncated(reason) | Ending::Corrupt(reason)) => {
                        format!(" ({reason})")
                    }
                    None => String::new(),
                };
                write!(f, "the recording ends here{reason}; :fork continues in a sandbox")
            }
            Self::AtLiveCluster => f.write_str("this is the current state of the live cluster"),
            Self::AtEndOfLiveHistory => {
                f.write_str("this is the end of the history; :goto end returns to the live cluster")
            }
            Self::PassingMarks(marks) | Self::AtMarks(MarkGroup { marks, .. }) => {
                f.write_str(&marks_text(marks))
            }
            Self::AtChange { kind, key, cause, cycle, elapsed } => {
                let kind = kind.as_str().to_lowercase();
                let cause = cause_text(cause, *cycle);
                write!(f, "{kind} {key} was changed {cause}, {} after the start", human_duration(*elapsed))
            }
            Self::NoEarlierChange(kind, key) => {
                write!(f, "no earlier change to {} {key}", kind.as_str().to_lowercase())
            }
            Self::Found { description } => f.write_str(description.as_deref().unwrap_or("found")),
            Self::NotFound(to) => f.write_str(&not_found_text(to)),
            Self::NotFoundYet { to, percent_scanned } => {
                let not_found = not_found_text(to);
                write!(f, "{not_found} in the {percent_scanned} % indexed so far; the search continues")
            }
            Self::Diverged(divergence) => write!(f, "the replay differs: {divergence}"),
            Self::Branched { branch } => write!(f, "now on branch {branch}; {UNCHANGED}"),
            Self::ForkedReplay { branch } => {
                write!(f, "forked into a sandbox as branch {branch}; the recording is unchanged (:branch 0)")
            }
            Self::Reevaluating { profile: Some(profile), from, .. } => {
                write!(f, "forked before the binding, with {profile} (:branch {from} returns)")
            }
            Self::Reevaluating { state: EvaluatedState::Present, from, .. } => {
                write!(f, "forked: the pod is scheduled again on the present state (:branch {from} returns)")
            }
            Self::Reevaluating { state: EvaluatedState::Reconstructed, from, .. } => {
                write!(f, "forked from the reconstructed state before the binding (:branch {from} returns)")
            }
            Self::RewoundToDecision { cycle } => {
                write!(f, "rewound to cycle {cycle}, the pod's last (:goto end returns)")
            }
            Self::FlagIgnored(flag) => write!(f, "{flag}"),
            Self::ForkedLive { branch } => write!(
                f,
                "forked: branch {branch} is a paused sandbox; changes do not affect the cluster, which keeps \
                 running (:branch 0)"
            ),

            Self::Analyzed(result) => f.write_str(&analysis_text(result)),
            Self::FixApplied { branch, title, workload, is_bound: true } => {
                write!(f, "applied on branch {branch} (:compare): {title}; {workload} is scheduled")
            }
            Self::FixApplied { branch, title, workload, is_bound: false } => {
                write!(
                    f,
                    "applied on branch {branch} (:compare): {title}; continue until {workload} is scheduled"
                )
            }
            Self::WhatIfApplied { query, branch } => {
                write!(f, "{query}: now on branch {branch}, {UNCHANGED}; continue to see the result")
            }

            Self::Marked(MarkKind::Marker, name) => write!(f, "marked as {name:?}"),
            Self::Marked(..) => f.write_str("noted"),
            Self::IncompleteRecording { reason } => write!(f, "the recording is incomplete: {reason}"),
            Self::Recording { file } => write!(f, "recording to {file}"),
            Self::RecordingStopped { file, n_inputs: Some(n) } => {
                write!(f, "recorded {} to {file}; schedscope replay opens it", counted(*n as usize, "input"))
            }
            Self::RecordingStopped { file, n_inputs: None } => write!(f, "the recording {file} is complete"),
            Self::Exported { path, n_branches, is_redacted } => {
                let part = if *n_branches > 1 {
                    format!("one of {n_branches} branches")
                } else {
                    "the session".to_owned()
                };
                let redaction = if *is_redacted { REDACTED } else { "" };
                write!(f, "exported {part} to {}{redaction}", path.display())
            }
            Self::Saved { file, n_inputs, n_branches, n_discarded, is_redacted } => {
                let branches =
                    if *n_branches > 1 { format!(", in {n_branches} branches") } else { String::new() };
                let redaction = if *is_redacted { REDACTED } else { "" };
                write!(f, "saved {} to {file}{branches}{redaction}", counted(*n_inputs as usize, "input"))?;
                if *n_discarded > 0 {
                    write!(f, "; the session has discarded {}", counted(*n_discarded, "older one"))?;
                }
                Ok(())
            }
            Self::SavedCluster { file, n_nodes, n_pods, is_redacted } => {
                let redaction = if *is_redacted { ", with pseudonyms" } else { "" };
                let (nodes, pods) = (counted(*n_nodes, "node"), counted(*n_pods, "pod"));
                write!(f, "saved the cluster to {file}: {nodes} and {pods}{redaction}; -f loads it")
            }
            Self::JournalFailed { reason } => {
                write!(
                    f,
                    "new work would not survive a crash, so use :save. The journal has stopped: {reason}"
                )
            }

            Self::LiveQueueEmpty => f.write_str(NO_POD),
            Self::LiveStopped(stop) => write!(f, "stopped: {stop}; no pods are bound until you continue"),
            Self::PositionDiscarded => {
                f.write_str("this is the oldest stored position; the previous position was discarded")
            }
            Self::HasControl => f.write_str("you have control: no other console is attached to this session"),
            Self::PlanOutdated(reason) => write!(f, "the plan no longer holds and was dropped: {reason}"),
            Self::Held(pod) => {
                write!(f, "the pod is held until :confirm release {pod}, or until kube-scheduler takes over")
            }
            Self::HeldForVictim { pod, victim } => {
                write!(
                    f,
                    "{pod} is held, because it would evict {victim}; :confirm release {pod} allows that"
                )
            }
            Self::CycleAborted => f.write_str("the cycle is aborted, and its pod is queued again"),
            Self::Protected { victims, preemptor } => {
                write!(f, "protected {}; {preemptor} can still preempt other pods", pod_list(victims))
            }
            Self::Released { pod, unprotected } => match unprotected.as_slice() {
                [] => write!(f, "{pod} is released, and queued again"),
                [only] if only == pod => write!(f, "{pod} is released, and can be evicted"),
                victims => write!(f, "{pod} is released, and {} can be evicted", pod_list(victims)),
            },
            Self::Confirming { ends_on_detach: true } => {
                f.write_str("new decisions require confirmation, until the last console detaches")
            }
            Self::Confirming { ends_on_detach: false } => {
                f.write_str("new decisions require confirmation; those already made are carried out")
            }
            Self::NotConfirming => {
                f.write_str("new decisions no longer require confirmation; a waiting plan still does")
            }
            Self::Armed { profiles, is_paused: true } => {
                write!(f, "ARMED and paused: step or :run to schedule the pods of {}", profiles.join(", "))
            }
            Self::Armed { profiles, is_paused: false } => {
                write!(f, "ARMED: pods of {} are bound from now on", profiles.join(", "))
            }
            Self::NotArmed { reason } => write!(f, "not armed: {reason}"),
            Self::Disarmed { reason, held, released } => {
                if *reason == DisarmReason::Command {
                    f.write_str("writes are disabled")?;
                    released.iter().try_for_each(|lease| write!(f, "; releasing the lease {lease}"))?;
                } else {
                    write!(f, "disarmed, because {reason}")?;
                }

                let Some(pod) = held else { return Ok(()) };
                write!(f, "; to end the hold on the unconfirmed eviction, :arm and :confirm release {pod}")
            }
            Self::WaitingForLease { lease } => write!(f, "waiting for the lease {lease}"),
            Self::StandingBy { holder } => write!(f, "standing by: {holder} holds the lease"),
            Self::StandingDown => f.write_str("writes are disabled while another scheduler binds these pods"),
            Self::LeaseVacant => f.write_str(
                "the lease is free, but a paused standby does not take over: enter :confirm on and :run",
            ),
            Self::LeaseFailing { error } => f.write_str(error),
            Self::LeaseLost { reason } => write!(f, "the lease is lost ({reason}): writes are disabled"),
        }
    }
}

fn pod_list(pods: &[NamespacedName]) -> String {
    match pods {
        [pod] => pod.to_string(),
        pods => counted(pods.len(), "pod"),
    }
}

fn rerun_text(pod: &str, nodes: &[Option<Str>; 2]) -> String {
    match nodes {
        [Some(before), Some(after)] if before == after => format!("{pod} still goes to {after}"),
        [Some(before), Some(after)] => format!("{pod} now goes to {after}, not to {before}"),
        [Some(before), None] => format!("{pod} now gets no node, and went to {before}"),
        [None, Some(after)] => format!("{pod} now goes to {after}, and got no node before"),
        [None, None] => format!("{pod} still gets no node"),
    }
}

fn retry_text(pod: &str, result: &RetryResult) -> String {
    let ahead = |n: usize| match n {
        0 => String::new(),
        _ => format!(", ahead of {}", counted(n, "queued pod")),
    };
    match result {
        RetryResult::Bound { node, n_overtaken } => {
            format!("{pod} is bound to {node}{}", ahead(*n_overtaken))
        }
        RetryResult::Assumed { node, n_overtaken } => {
            format!("{pod} is assumed on {node} but not bound yet{}", ahead(*n_overtaken))
        }
        RetryResult::Nominated(node) => format!("{pod} is nominated for {node}"),
        RetryResult::Pending => format!("{pod} is still Pending"),
        RetryResult::AtBreakpoint => format!("the cycle of {pod} stopped at a breakpoint"),
        RetryResult::NotAttempted(error) => error.to_string(),
    }
}

/// Joins the marks of one position, as in `Change: cordoned node-1; marker: note; marker`.
pub fn marks_text(marks: &[PlacedMark]) -> String {
    let mut text = String::new();
    let mut previous = None;
    for PlacedMark { mark, .. } in marks {
        text.push_str(match (previous, mark.kind) {
            (None, _) => "",
            (Some(MarkKind::Marker), MarkKind::Marker | MarkKind::Note) => ": ",
            (Some(MarkKind::Note), _) if text.ends_with(['.', '?', '!']) => " ",
            _ => "; ",
        });
        if mark.kind == MarkKind::Change {
            text.push_str("Change: ");
        }
        // A notice has one line.
        text.push_str(&mark.text.trim_end().replace('\n', " "));
        previous = Some(mark.kind);
    }
    text
}

fn cause_text(cause: &Operation, cycle: u64) -> String {
    let text = match cause {
        Operation::StepPhase | Operation::StepCycle | Operation::Pop(_) => {
            return format!("in cycle {cycle}");
        }
        Operation::Recorded(group) if group.is_step() => return format!("in cycle {cycle}"),
        Operation::Recorded(group) if group.kind == InputGroupKind::Load => "when the recording began",
        Operation::Recorded(_) => "externally",
        Operation::NextTimeout | Operation::TimeTo(_) => "by a timer",
        Operation::Edit(_) | Operation::Reevaluate(_) | Operation::Fork(_) => "manually",
        Operation::Request(_) => "by an API client",
    };
    text.to_owned()
}

fn not_found_text(to: &SeekTo) -> String {
    let (query, direction) = match to {
        SeekTo::Next(query) => (query, "after this position"),
        SeekTo::Previous(query) => (query, "before this position"),
        SeekTo::At(position) => return format!("there is no {position} on this branch"),
        SeekTo::Position(_) => return "nothing found".to_owned(),
    };
    match query {
        SearchQuery::Mark => format!("there is no marker {direction}"),
        SearchQuery::CycleOf(pod) => format!("there is no attempt of {pod} {direction}"),
        SearchQuery::Preemption => format!("there is no preemption {direction}"),
        SearchQuery::Failure => format!("there is no failure {direction}"),
        SearchQuery::Text(text) => format!("there is no {text:?} {direction}"),
    }
}

/// Returns whether a search found no fix for a pod that needs one, or may need one.
fn is_failed_fix_search(result: &AnalysisResult) -> bool {
    let AnalysisResult::Fix(report) = result else { return false };
    report.fixes.is_empty() && report.needs_fix() != Some(false) && !awaits_termination(report)
}

fn awaits_termination(report: &FixReport) -> bool {
    matches!(report.cause(), Some(Cause::AwaitsTermination { stuck: None, .. }))
}

fn analysis_text(result: &AnalysisResult) -> String {
    let report = match result {
        AnalysisResult::Capacity(report) => return report.headline(),
        AnalysisResult::MissingPods(report) => {
            return format!("the pods of {} are not created", report.workload);
        }
        AnalysisResult::Fix(report) => report,
    };

    let pod = if report.is_misplaced() { report.workload.to_string() } else { report.pod.to_string() };
    let found = match report.fixes.as_slice() {
        [] if report.cause().is_none() && !report.is_misplaced() => document::headline(report),
        [] if report.awaits_node() => format!("{pod} only has to wait for a new node"),
        [] if awaits_termination(report) => format!("{pod} has to wait for other pods to terminate"),
        [] if report.only_waits() => format!("{pod} only has to wait"),
        [] => format!("no safe fix for {pod} was found"),
        [only] => format!("1 fix for {pod}: {} (:fix apply 1 applies it)", only.title()),
        fixes @ [first, ..] => {
            let title = first.title();
            format!("{} fixes for {pod}, the best: {title} (:fix apply 1 applies it)", fixes.len())
        }
    };

    if report.stopped_early == Some(StopReason::Canceled) {
        format!("search canceled after {found}")
    } else {
        found
    }
}
