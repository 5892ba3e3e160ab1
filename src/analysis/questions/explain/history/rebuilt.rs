//! Reports a pod's binding and eviction from the Events of a dump or a live cluster.

use std::fmt;

use schedscope_api::ObjectStore;
use schedscope_api::objects::Pod;
use schedscope_api::workload_name::apparent_owner;
use schedscope_reconstruction::{ClusterHistory, PodEvent, PodEventKind};
use schedscope_sandbox::Sandbox;

use super::pod::FoundPod;
use super::query::{CycleSource, ExplainedCycle, HistoryError, HistoryQuery, HistoryReport};
use crate::event_log::{EventHistory, PodLife};
use crate::explain::build::empty_report;
use crate::explain::codes::{CertaintyLevel, EventKind, PodStatus};
use crate::explain::model::{CertaintyReport, EvictionReport, Explanation};
use crate::explain::summary::Summary;
use crate::warnings::{Answer, StatedOutcome};
use crate::wording::{counted, listed};

/// Maximum number of pods that a sentence names.
const MAX_NAMED: usize = 3;

/// Why Events do not explain a pod. `Display` gives a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotRebuilt {
    /// The input has no Event of its binding or its end.
    NoEvent,
    /// The node to compare with was created after the binding.
    LaterNode,
    /// No profile is responsible for the pod.
    OtherScheduler,
    /// No rebuilt state leads to its node.
    NotReproduced,
}

impl fmt::Display for NotRebuilt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoEvent => "The input has no Event of the binding. Events expire after an hour by default.",
            Self::LaterNode => "The other node was not part of the real decision.",
            Self::OtherScheduler => "The scheduler that bound the pod is not simulated.",
            Self::NotReproduced => {
                "Events do not reproduce the binding. Nodes may have changed since, or the scheduler has another configuration."
            }
        })
    }
}

/// Reports on the last pod with the query's name, which is bound or deleted in the input of `cluster`.
pub(super) fn rebuild(
    cluster: &Sandbox,
    query: &HistoryQuery,
) -> Result<Result<HistoryReport, NotRebuilt>, HistoryError> {
    let named = cluster.inventory().lifecycle.iter().filter(|event| *event.pod.name == *query.name);
    let namespace = query.select_namespace(named.map(|event| &event.pod.namespace))?;
    let Some((namespace, rebuilt)) = namespace.and_then(|it| Some((it, EventHistory::of(cluster)?))) else {
        return Ok(Err(NotRebuilt::NoEvent));
    };

    let EventHistory { input, lives } = &rebuilt;
    let objects = input.scheduler.objects();
    let life = lives.iter().rfind(|life| life.key.namespace == namespace && *life.key.name == *query.name);
    let Some(life) = life.filter(|life| is_current(life, cluster.api().objects())) else {
        return Ok(Err(NotRebuilt::NoEvent));
    };

    let has_profile =
        life.pod.as_ref().is_some_and(|pod| input.scheduler.has_profile(&pod.spec.scheduler_name));
    if life.exists && life.preempted.is_none() && !has_profile {
        return Ok(Err(NotRebuilt::OtherScheduler));
    }

    let other_node = query.against.as_ref().and_then(|name| objects.node(name));
    if life.exists && other_node.is_some_and(|node| node.metadata.creation_timestamp > life.bound) {
        return Ok(Err(NotRebuilt::LaterNode));
    }

    let query = HistoryQuery { namespace: Some(namespace.to_string()), at: None, ..query.clone() };
    for log in rebuilt.logs() {
        let mut history = ClusterHistory::new(&log);
        let Some(mut found) =
            FoundPod::find(&query, &history)?.filter(|found| *found.history.pod.uid() == life.uid)
        else {
            break;
        };

        // When the pod left its node is only assumed.
        let events = &mut found.history.events;
        events.retain(|event| event.kind != PodEventKind::Terminating);
        if let Some(end) = events.pop_if(|event| event.is_end())
            && other_end(life).is_none()
            && let Some(at) = life.deleted
        {
            events.push(PodEvent { at, ..end });
        }

        if let Some(mut report) = found.explain(&mut history, None)?
            && is_reproduced(&report)
        {
            report.explanation.diagnosis.remarks.extend(other_end(life).map(|end| format!("It {end}.")));
            // The rebuilt state lacks pods on purpose, so only the input shows whether that is complete.
            report.warnings =
                Answer::for_pod(cluster, found.history.pod, StatedOutcome::Unchanged).warnings();
            state_basis(&mut report, lives);
            return Ok(Ok(report));
        }
    }

    Ok(if life.exists && life.preempted.is_none() {
        Err(NotRebuilt::NotReproduced)
    } else {
        Ok(as_reported(life, lives))
    })
}

/// Returns whether `life` describes the current state of its pod name: either the same pod exists on the same node and
/// has an Event for its binding or preemption, or the pod was deleted and no other has its name.
fn is_current(life: &PodLife, now: &ObjectStore) -> bool {
    match now.pods.get(&life.key) {
        Some(pod) => {
            *pod.uid() == life.uid
                && pod.spec.node_name == life.node
                && (life.bound.is_some() || life.preempted.is_some())
        }
        None => !life.exists,
    }
}

/// Returns whether the reasons for the headline are known, which is the eviction if there was one.
fn is_reproduced(report: &HistoryReport) -> bool {
    match &report.explanation.eviction {
        Some(eviction) => eviction.certainty.level != CertaintyLevel::NotReproduced,
        None => !report.is_inconclusive && report.cycle.is_some(),
    }
}

/// Describes a pod that no scheduler sees and that is not known to be deleted, as the predicate of a sentence.
fn other_end(life: &PodLife) -> Option<String> {
    match &life.pod {
        Some(pod) if pod.is_terminal() => Some(format!("has finished with the phase {}", pod.status.phase)),
        _ => (!life.exists && life.deleted.is_none()).then(|| "is not in the input".to_owned()),
    }
}

/// States what the reconstruction rests on.
fn state_basis(report: &mut HistoryReport, lives: &[PodLife]) {
    // A dump has no position at which to ask about another pod.
    report.related = None;
    let events = &mut report.explanation.events;
    if events
        .iter()
        .all(|event| matches!(event.kind, EventKind::Created | EventKind::Listed | EventKind::Bound))
    {
        events.clear();
    }

    let Some(ExplainedCycle { trace, source }) = &mut report.cycle else { return };
    let CycleSource::Reconstruction(certainty, objects) = source.clone() else { return };
    let remarks = &mut report.explanation.diagnosis.remarks;
    remarks.push(
        "The state is rebuilt from Events, with the labels and taints of nodes as they are now.".to_owned(),
    );

    let pod = &trace.pod_info.pod;
    let workload = apparent_owner(pod);
    let deleted = lives.iter().filter(|life| !life.exists && life.uid != *pod.uid());
    let counted_then =
        deleted.clone().filter_map(|life| objects.pods.get(&life.key).filter(|then| *then.uid() == life.uid));
    let replicas: Vec<String> = counted_then
        .filter(|then| then.is_assigned() && !then.is_terminating() && apparent_owner(then) == workload)
        .map(|then| format!("{} on {}", then.metadata.name, then.spec.node_name))
        .collect();
    if !replicas.is_empty() {
        remarks.push(format!("It still has {}, unlike the input.", listed(&replicas, MAX_NAMED)));
    }

    let n = deleted.filter(|life| life.is_uncertain_at(trace.started)).count();
    if n > 0 && trace.score.is_some() {
        remarks.push(format!(
            "The scores can differ: no Event shows which resources {} held then.",
            counted(n, "deleted pod")
        ));
    }
    *source = CycleSource::Events(certainty, objects);
}

/// Reports only what the Events state.
fn as_reported(life: &PodLife, lives: &[PodLife]) -> HistoryReport {
    let PodLife { key, node, .. } = life;
    let reason = match life.pod {
        Some(_) => "not reproduced on the state that is rebuilt from Events",
        None => "not reproduced, because only Events remain of the pod",
    };

    let end = other_end(life).or_else(|| Some(format!("was deleted at {}", life.deleted?.to_rfc3339())));
    let mut headline = format!("Pod {key} {}.", end.unwrap_or_default());
    let eviction = life.preempted.as_ref().map(|(at, preemption)| {
        let by_uid = lives.iter().find(|other| other.uid == preemption.preemptor_uid).map(|other| &other.key);
        let preemptor = preemption.preemptor.as_ref().or(by_uid).map(ToString::to_string);
        headline = format!(
            "Pod {key} was preempted on {node} at {} by {}.",
            at.to_rfc3339(),
            preemptor.as_deref().unwrap_or("another pod")
        );

        EvictionReport {
            time: at.to_rfc3339_nanos(),
            node: node.to_string(),
            is_named_by_events: preemptor.is_some(),
            preemptors: Vec::from_iter(preemptor),
            certainty: CertaintyReport {
                level: CertaintyLevel::NotReproduced,
                nodes: None,
                message: reason.to_owned(),
            },
        }
    });

    let mut remarks =
        Vec::from_iter(life.bound.map(|at| format!("It was bound to {node} at {}.", at.to_rfc3339())));
    remarks.push(format!("The scheduler's decisions are {reason}."));

    let mut pod = Pod::default();
    pod.metadata.namespace = key.namespace.clone();
    pod.metadata.name = key.name.clone();
    let explanation = Explanation {
        status: if eviction.is_some() { PodStatus::Evicted } else { PodStatus::Deleted },
        headline: headline.clone(),
        diagnosis: Summary { headline, remarks, is_placed: !node.is_empty(), ..Summary::default() },
        eviction,
        ..empty_report(life.pod.as_deref().unwrap_or(&pod))
    };
    HistoryReport { explanation, is_inconclusive: true, ..HistoryReport::default() }
}
