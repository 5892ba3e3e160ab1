//! Words a preemption from the side of a victim.

use schedscope_reconstruction::{PodEvent, Preemptor, Reconstruction};
use schedscope_scheduler::framework::preemption::Criterion;
use schedscope_scheduler::trace::CycleOutcome;

use super::events::{certainty_report, when};
use crate::explain::preemption_victims::reprieve_order;
use crate::explain::report::model::{CertaintyReport, EvictionReport};
use crate::explain::report::summary::sentence;
use crate::explain::{counted, listed};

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

    let (preemptors, certainty, headline, mut remarks) = match preemptor {
        Preemptor::Known(preemption) => {
            let key = preemption.pod().key();
            let priorities = (preemption.pod().priority(), victim.priority());
            let headline =
                format!("{evicted} to make room for {key} (priority {} > {}).", priorities.0, priorities.1);
            (vec![key.to_string()], certainty_report(preemption), headline, reasons(event, preemption))
        }
        Preemptor::OneOf(pods) => {
            let names: Vec<String> = pods.iter().map(|pod| pod.key().to_string()).collect();
            let message = if names.is_empty() {
                "not reproduced. No nomination to its node was observed, so the preemptor is unknown"
                    .to_owned()
            } else {
                format!(
                    "not reproduced. It may have been for {}, nominated to {node}",
                    listed(&names, MAX_NAMED)
                )
            };
            let certainty = CertaintyReport { level: "not-reproduced", nodes: None, message };
            (names, certainty, format!("{evicted} by preemption."), Vec::new())
        }
    };

    remarks.push(sentence(format!("The preemption is {}", certainty.message)));
    let time = event.at.to_rfc3339_nanos();
    let node = node.to_string();
    (EvictionReport { time, node, preemptors, certainty }, headline, remarks)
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
