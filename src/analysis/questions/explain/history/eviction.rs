//! Words a preemption from the side of a victim.

use schedscope_api::objects::Pod;
use schedscope_reconstruction::{LogError, PodEvent, PodEventKind, Preemptor, Reconstruction};
use schedscope_scheduler::framework::preemption::Criterion;
use schedscope_scheduler::trace::CycleOutcome;

use super::events::{certainty_report, when};
use crate::explain::codes::CertaintyLevel;
use crate::explain::model::{CertaintyReport, EvictionReport};
use crate::explain::summary::sentence;
use crate::past::{Lookup, Past};
use crate::traces::preemption_victims::reprieve_order;
use crate::wording::{counted, listed};

/// Maximum number of pods that a sentence names.
const MAX_NAMED: usize = 5;

/// Returns the report, the headline and the sentences that give the reasons.
pub(super) fn explain_eviction(
    event: &PodEvent,
    preemptor: &Preemptor,
) -> (EvictionReport, String, Vec<String>) {
    let victim = &event.pod;
    let node = &event.pod.spec.node_name;
    let from = if node.is_empty() { String::new() } else { format!(" from {node}") };
    let evicted = format!("Pod {} was evicted{from} {}", victim.key(), when(event));

    let preemptors: Vec<String> = preemptor.pods.iter().map(|pod| pod.key().to_string()).collect();
    let names = listed(&preemptors, MAX_NAMED);

    let headline = match preemptor.pods.as_slice() {
        [pod] if preemptor.is_known() => {
            let resize = if pod.has_deferred_resize() { "the resize of " } else { "" };
            format!(
                "{evicted} to make room for {resize}{names} (priority {} > {}).",
                pod.priority(),
                victim.priority()
            )
        }
        [] | [_] => format!("{evicted} by preemption."),
        _ if preemptor.is_known() => {
            format!("{evicted} to make room for {names}, each of which selected it.")
        }
        _ => format!("{evicted} to make room for one of {names}."),
    };

    let mut remarks = preemptor.preemption.as_ref().map(|it| reasons(event, it)).unwrap_or_default();
    if preemptor.is_known() && !preemptor.is_named_by_events {
        remarks
            .push(format!("No Event names the preemptor, but no other pod was preempting on {node} then."));
    }

    let certainty =
        preemptor.preemption.as_ref().map_or_else(|| without_dry_run(preemptor), certainty_report);
    remarks.push(sentence(format!("The preemption is {}", certainty.message)));
    let time = event.at.to_rfc3339_nanos();
    let node = node.to_string();
    (
        EvictionReport {
            time,
            node,
            preemptors,
            is_named_by_events: preemptor.is_named_by_events,
            certainty,
        },
        headline,
        remarks,
    )
}

/// Returns a sentence about the last preemption of another replica of `pod`, if there was one.
pub(crate) fn recent_preemptions(pod: &Pod, past: &Past<'_>) -> Result<Option<String>, LogError> {
    past.search(pod, |replicas, history, basis| {
        let others = replicas.iter().filter(|it| it.pod.uid() != pod.uid());
        let evictions = others.filter_map(|it| it.find(&PodEventKind::Preempted));
        let earlier: Vec<&PodEvent> = evictions.filter(|it| past.has_happened(it, basis)).collect();
        let Some(last) = earlier.iter().max_by_key(|event| event.at) else { return Ok(Lookup::Nothing) };

        let (_, headline, _) = explain_eviction(last, &history.preemptor(last)?);
        Ok(Lookup::Found(match earlier.len() {
            1 => headline,
            n => format!("{headline} It is the last of {n} preempted replicas."),
        }))
    })
}

/// Returns the words that name the preemptor after those of an eviction, with a leading space.
pub(super) fn preemptor_clause(preemptor: &Preemptor) -> String {
    let keys: Vec<String> = preemptor.pods.iter().map(|pod| pod.key().to_string()).collect();
    let names = listed(&keys, MAX_NAMED);

    match &preemptor.preemption {
        Some(preemption) => format!(" for {names} ({})", preemption.certainty()),
        None if preemptor.is_named_by_events => format!(" for {names}"),
        None if keys.len() > 1 => format!(" for one of {names}"),
        None => String::new(),
    }
}

fn without_dry_run(preemptor: &Preemptor) -> CertaintyReport {
    let reason = match preemptor.pods.as_slice() {
        _ if preemptor.is_named_by_events => "The scheduler's Event names the preemptor".to_owned(),
        [] => "No nomination to its node was observed, so the preemptor is unknown".to_owned(),
        [pod] if pod.has_deferred_resize() => format!("It was probably for the resize of {}", pod.key()),
        [pod] => {
            format!("It may have been for {}, nominated to {}", pod.key(), pod.status.nominated_node_name)
        }
        pods if pods.iter().any(|pod| pod.has_deferred_resize()) => {
            "All needed room on the node then, and the input has no Event that names one".to_owned()
        }
        _ => "All were nominated to the node then, and the input has no Event that names one".to_owned(),
    };
    CertaintyReport {
        level: CertaintyLevel::NotReproduced,
        nodes: None,
        message: format!("not reproduced. {reason}"),
    }
}

fn reasons(event: &PodEvent, preemption: &Reconstruction) -> Vec<String> {
    let name = &preemption.pod().metadata.name;
    let node = &event.pod.spec.node_name;
    let mut remarks = Vec::new();
    if let CycleOutcome::Unschedulable { message, .. } = &preemption.trace.outcome {
        let counts = message.split(". ").next().unwrap_or_default();
        remarks.push(sentence(format!("{name} fit on no node: {counts}")));
    }

    if let Some(evidence) = preemption.trace.preemption() {
        let candidates = counted(evidence.candidates.len(), "candidate");
        remarks.extend(evidence.criterion.map(|criterion| match criterion {
            Criterion::OnlyCandidate => format!("{node} was the only node on which preemption helped."),
            Criterion::Random => format!("{node} was among the least disruptive of {candidates}."),
            _ => format!("{node} was selected from {candidates} by: {}.", criterion.as_str()),
        }));

        remarks.extend(evidence.selected_candidate().and_then(reprieve_order));

        let mut tried = evidence.selected_candidate().into_iter().flat_map(|it| &it.victims.tried);
        if let Some(status) =
            tried.find(|it| it.pod.uid() == event.pod.uid()).and_then(|it| it.rejection.as_ref())
        {
            remarks.push(sentence(format!("{name} did not fit beside this pod: {}", status.message())));
        }
    }

    if let n @ 1.. = preemption.n_spared_equals() {
        remarks.push(format!(
            "{} on {node} had the priority and start time of a victim. Among those, the choice is arbitrary.",
            counted(n, "other pod")
        ));
    }

    let others = preemption.victims.iter().filter(|other| other.pod.uid() != event.pod.uid());
    let others: Vec<String> = others.map(|other| other.pod.key().to_string()).collect();
    if !others.is_empty() {
        remarks.push(format!("Also evicted: {}.", listed(&others, MAX_NAMED)));
    }
    remarks
}
