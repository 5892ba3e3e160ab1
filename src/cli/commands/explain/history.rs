//! Reports what happened to a pod, a workload or a node, according to a recording or to Events.

use anyhow::Context as _;
use schedscope_analysis::explain::report::{
    Explanation, FoundPod, HistoryQuery, HistoryReport, NotRebuilt, explain_from_events, explain_node,
    explain_workload,
};
use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;
use schedscope_debugger::watch_log::{HistoryLog, RecordingLog};
use schedscope_debugger::{Debugger, PositionSpec, Target};
use schedscope_reconstruction::{ClusterHistory, PodEvent, PodHistory};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::{node_name, workload_kind};
use schedscope_session::explain_in_replay;

use crate::cli::program::Program;
use crate::cli::sources::recorded_state::RecordedPosition;
use crate::cli::sources::subject;

/// Reports on the subject `text`. `query` has the values of the flags. Returns `None` if the state at the position is
/// the answer, because the recording has nothing about the subject.
pub(super) fn find(
    recording: &RecordedPosition,
    text: &str,
    query: &HistoryQuery,
    program: &Program,
) -> anyhow::Result<Option<HistoryReport>> {
    let is_node = node_name(text) != text && !node_name(text).contains('/');
    let is_end = recording.position == PositionSpec::End;
    // In a simulation, many steps have one time. A position among them selects a state.
    if recording.time.is_none() && !is_end && !recording.is_observed() && !is_node {
        return Ok(None);
    }

    let replay = if recording.time.is_none() { Some(recording.replay(program)?) } else { None };
    let at = if is_end { None } else { recording.time.or_else(|| Some(replay.as_ref()?.target().now())) };

    let branch = replay.as_ref().map(|replay| HistoryLog::new(replay.history()));
    let indexed = RecordingLog::new(&recording.index, &program.registry);
    let mut history = match &branch {
        Some(branch) if recording.index.has_rewinds() => ClusterHistory::new(branch),
        _ => ClusterHistory::new(&indexed),
    };
    if let Some(configuration) = &recording.configuration {
        history = history.with_configuration(configuration.text.clone());
    }

    let flag = query.namespace.as_deref();
    let query_for = |namespace: Option<&str>, name: &str| HistoryQuery {
        namespace: namespace.map(str::to_owned),
        name: name.to_owned(),
        at,
        ..query.clone()
    };
    let in_recording = || recording.name.clone();

    if is_node {
        return explain_node(&query_for(flag, node_name(text)), &mut history)
            .map(Some)
            .with_context(in_recording);
    }

    let workload = workload_name(text, flag);
    // `A/B` can be a pod with its namespace, or a workload of a custom kind.
    let is_known_kind = workload.is_some_and(|(_, kind, _)| workload_kind(kind).is_some());
    if !is_known_kind
        && let Some((namespace, name)) = subject::pod_name(text, flag)
        && let Some(pod) = FoundPod::find(&query_for(namespace, name), &history).with_context(in_recording)?
    {
        let query_time = at.unwrap_or(history.time_span().1);
        let is_observed = |decision: &PodEvent| recording.index.is_observed_at(decision.received);
        if recording.index.has_only_observed() || pod.history.decision_at(query_time).is_some_and(is_observed)
        {
            return pod.explain(&mut history, None).with_context(in_recording);
        }

        // A pod that is Pending at the position is evaluated there.
        let settled = pod.history.events.iter().find(|event| event.is_end() || event.pod.is_assigned());
        if at.is_some_and(|at| settled.is_none_or(|event| event.at > at)) {
            return Ok(None);
        }

        let report = match &replay {
            Some(replay) => explain_in_replay(&pod, replay, &mut history),
            None => {
                let replay = replay_while_pending(recording, &pod.history, settled, program)?;
                explain_in_replay(&pod, &replay, &mut history)
            }
        };
        return Ok(report?);
    }

    let Some((namespace, kind, name)) = workload else { return Ok(None) };
    let kind = workload_kind(kind).map_or(kind, |known| known.as_str());
    explain_workload(kind, &query_for(namespace, name), &mut history).with_context(in_recording)
}

/// Like [`find`], if `text` is the start of the name of one recorded pod.
pub(super) fn find_by_prefix(
    recording: &RecordedPosition,
    text: &str,
    query: &HistoryQuery,
    program: &Program,
) -> anyhow::Result<Option<HistoryReport>> {
    let Some((namespace, name)) = subject::pod_name(text, query.namespace.as_deref()) else {
        return Ok(None);
    };
    let prefix = HistoryQuery {
        namespace: namespace.map(str::to_owned),
        name: name.to_owned(),
        ..HistoryQuery::default()
    };

    let log = RecordingLog::new(&recording.index, &program.registry);
    match prefix.complete_pod_name(&ClusterHistory::new(&log))? {
        Some(key) => find(recording, &format!("{}/pod/{}", key.namespace, key.name), query, program),
        None => Ok(None),
    }
}

/// Reports on the pod `text` if only Events remain of it. `query` has the values of the flags.
pub(super) fn find_deleted(
    cluster: &Target,
    text: &str,
    query: &HistoryQuery,
) -> anyhow::Result<Option<HistoryReport>> {
    let pod = subject::pod_name(text, query.namespace.as_deref());
    let Some(((namespace, name), sandbox)) = pod.zip(cluster.sandbox()) else { return Ok(None) };

    let query =
        HistoryQuery { namespace: namespace.map(str::to_owned), name: name.to_owned(), ..query.clone() };
    let is_named =
        |key: &NamespacedName| *key.name == *name && namespace.is_none_or(|it| *key.namespace == *it);
    if sandbox.api().objects().pods.keys().any(is_named) {
        return Ok(None);
    }
    Ok(explain_from_events(sandbox, &query)?.ok())
}

/// Reports the real decision for a bound pod if Events show it, with what `present` adds. Otherwise, notes in `present`
/// why it has a dry run instead.
pub(super) fn find_binding(
    cluster: &Sandbox,
    pod: &Pod,
    query: &HistoryQuery,
    present: &mut Explanation,
) -> anyhow::Result<Option<HistoryReport>> {
    if !cluster.inventory().is_snapshot || pod.is_static() {
        return Ok(None);
    }

    let namespace = Some(pod.metadata.namespace.to_string());
    let query = HistoryQuery { namespace, name: pod.metadata.name.to_string(), ..query.clone() };
    match explain_from_events(cluster, &query)? {
        Ok(mut report) => {
            let summary = &mut report.explanation.diagnosis;
            summary.remarks.splice(0..0, present.diagnosis.remarks.drain(..));
            summary.placement = present.diagnosis.placement.take();
            return Ok(Some(report));
        }
        Err(reason @ NotRebuilt::NotReproduced) => present.diagnosis.remarks.push(reason.to_string()),
        Err(reason) => present.notes.push(reason.to_string()),
    }
    Ok(None)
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

/// Returns the namespace, kind and name if `text` can be `[NAMESPACE/]KIND/NAME`. `flag` is the value of `--namespace`.
fn workload_name<'a>(text: &'a str, flag: Option<&'a str>) -> Option<(Option<&'a str>, &'a str, &'a str)> {
    let is_kind = |word: &str| workload_kind(word).is_some();
    let (prefix, kind, name) = match text.split('/').collect::<Vec<_>>()[..] {
        [kind, name] => (None, kind, name),
        [kind, namespace, name] if is_kind(kind) && !is_kind(namespace) => (Some(namespace), kind, name),
        [namespace, kind, name] => (Some(namespace), kind, name),
        _ => return None,
    };
    prefix.zip(flag).is_none_or(|(prefix, flag)| prefix == flag).then_some((prefix.or(flag), kind, name))
}
