//! Reports what happened to a pod, a workload or a node, according to a recording.

use anyhow::Context as _;
use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::explain::{
    ExplainQuery, FoundPod, HistoryQuery, HistoryReport, explain_node, explain_workload,
};
use schedscope_analysis::subject::{Question, Subject, SubjectName};
use schedscope_debugger::watch_log::RecordingLog;
use schedscope_debugger::{Debugger, PositionSpec};
use schedscope_reconstruction::{ClusterHistory, PodEvent, PodHistory};
use schedscope_sandbox::edit::parse::{node_name, workload_kind};
use schedscope_sandbox::job::JobHandle;
use schedscope_session::explain_in_replay;

use crate::cli::program::Program;
use crate::cli::sources::recorded_state::RecordedPosition;

/// Reports on a subject. `query` has the values of the flags. Returns `None` if the state at the position is
/// the answer, because the recording has nothing about the subject.
pub(super) fn find(
    recording: &RecordedPosition,
    subject: &SubjectName,
    query: &HistoryQuery,
    program: &Program,
) -> anyhow::Result<Option<HistoryReport>> {
    let text = &subject.text;
    let is_node = node_name(text) != text && !node_name(text).contains('/');
    let is_end = recording.position == PositionSpec::End;
    // In a simulation, many steps have one time. A position among them selects a state.
    if recording.time.is_none() && !is_end && !recording.is_observed() && !is_node {
        return Ok(None);
    }

    let replay = if recording.time.is_none() { Some(recording.replay(program)?) } else { None };
    let at = if is_end { None } else { recording.time.or_else(|| Some(replay.as_ref()?.target().now())) };
    let query = HistoryQuery { at, ..query.clone() };

    recording.with_history(replay.as_ref(), program, |mut history| {
        if is_node {
            let query = HistoryQuery {
                namespace: subject.namespace.clone(),
                name: node_name(text).to_owned(),
                ..query
            };
            return explain_node(&query, &mut history).map(Some).with_context(|| recording.name.clone());
        }
        find_named(recording, subject, &query, replay.as_ref(), &mut history, program)
    })
}

/// Like [`find`], for a pod or a workload. `replay` is at the position, unless a time selects that.
fn find_named(
    recording: &RecordedPosition,
    subject: &SubjectName,
    query: &HistoryQuery,
    replay: Option<&Debugger>,
    history: &mut ClusterHistory<'_>,
    program: &Program,
) -> anyhow::Result<Option<HistoryReport>> {
    let at = query.at;
    let query_for = |namespace: Option<&str>, name: &str| HistoryQuery {
        namespace: namespace.map(str::to_owned),
        name: name.to_owned(),
        ..query.clone()
    };
    let in_recording = || recording.name.clone();

    let workload = subject.as_workload();
    // `A/B` can be a pod with its namespace, or a workload of a custom kind.
    let is_known_kind = workload.is_some_and(|(_, kind, _)| workload_kind(kind).is_some());
    if !is_known_kind
        && let Some((namespace, name)) = subject.as_pod()
        && let Some(pod) = FoundPod::find(&query_for(namespace, name), history).with_context(in_recording)?
    {
        let query_time = at.unwrap_or(history.time_span().1);
        let is_observed = |decision: &PodEvent| recording.index.is_observed_at(decision.received);
        if recording.index.has_only_observed() || pod.history.decision_at(query_time).is_some_and(is_observed)
        {
            return pod.explain(history, None).with_context(in_recording);
        }

        // A pod that is Pending at the position is evaluated there.
        let settled = pod.history.events.iter().find(|event| event.is_end() || event.pod.is_assigned());
        if at.is_some_and(|at| settled.is_none_or(|event| event.at > at)) {
            return Ok(None);
        }

        let report = match replay {
            Some(replay) => explain_in_replay(&pod, replay, history),
            None => {
                let replay = replay_while_pending(recording, &pod.history, settled, program)?;
                explain_in_replay(&pod, &replay, history)
            }
        };
        return Ok(report?);
    }

    let Some((namespace, kind, name)) = workload else { return Ok(None) };
    let kind = workload_kind(kind).map_or(kind, |known| known.as_str());
    let events = explain_workload(kind, &query_for(namespace, name), history).with_context(in_recording)?;
    events.map(|events| with_present(events, recording, subject, replay, program)).transpose()
}

/// Adds the answer at the position to the events of a workload. Unlike the decision for one pod, it takes a replay.
fn with_present(
    events: HistoryReport,
    recording: &RecordedPosition,
    name: &SubjectName,
    replay: Option<&Debugger>,
    program: &Program,
) -> anyhow::Result<HistoryReport> {
    let mut sandbox = match replay {
        Some(replay) => replay.target().clone().into_reported(),
        None => recording.replay(program)?.target().clone().into_reported(),
    };

    // Only its events remain of a workload that is deleted, or has no pod.
    let subject = name.resolve(Question::Explain, &mut sandbox).map(|resolution| resolution.subject);
    let Ok(subject @ (Subject::Replica(_) | Subject::Missing(_))) = subject else {
        return Ok(events.without_present(sandbox.inventory()));
    };

    let cluster = ClusterState::of(&sandbox);
    recording.with_history(replay, program, |history| {
        let past = Past::of(cluster).with_history(history);
        Ok(ExplainQuery::new(subject).run(cluster, &past, &JobHandle::default())?.with_events(events))
    })
}

/// Like [`find`], if `subject` is the start of the name of one recorded pod.
pub(super) fn find_by_prefix(
    recording: &RecordedPosition,
    subject: &SubjectName,
    query: &HistoryQuery,
    program: &Program,
) -> anyhow::Result<Option<HistoryReport>> {
    let Some((namespace, name)) = subject.as_pod() else {
        return Ok(None);
    };
    let prefix = HistoryQuery {
        namespace: namespace.map(str::to_owned),
        name: name.to_owned(),
        ..HistoryQuery::default()
    };

    let log = RecordingLog::new(&recording.index, &program.registry);
    match prefix.complete_pod_name(&ClusterHistory::new(&log))? {
        Some(key) => find(recording, &key.into(), query, program),
        None => Ok(None),
    }
}

/// Replays the segments from a pod's first event to the one that `settled` it, or else to the end.
fn replay_while_pending(
    recording: &RecordedPosition,
    pod: &PodHistory,
    settled: Option<&PodEvent>,
    program: &Program,
) -> anyhow::Result<Debugger> {
    let segments = recording.index.segments();
    let last =
        settled.map_or(segments.len().saturating_sub(1), |event| recording.index.segment_at(event.received));
    let first = pod.events.first().and_then(|event| segments.iter().position(|it| it.end >= event.at));
    // The cycle of a pod that was already pending can precede its first event.
    let first = first.unwrap_or(0).min(last).saturating_sub(1);
    let (_, replay) = recording.replay_segments(first..=last, PositionSpec::End, program)?;
    Ok(replay)
}
