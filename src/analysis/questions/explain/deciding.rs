//! Describes what decided the node of a bound pod, and what would change that decision.
//!
//! This is the report for a pod that meets its placement rules, where it is not known which node the user expected.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workload_name::{apparent_owner, controller_of};
use schedscope_reconstruction::Certainty;
use schedscope_scheduler::framework::ScoreOrigin;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::CycleTrace;

use super::choice_reasons::rejections;
use super::codes::ChosenBy;
use super::comparison::choice;
use super::history::recent_preemptions;
use super::model::ChoiceReport;
use super::summary::{DecidingReport, Summary};
use crate::analysis::AnalysisError;
use crate::cluster::ClusterState;
use crate::past::Past;

/// For the plugins whose rules are in no pod: how a user changes the score, as a sentence.
const SCORE_CHANGES: [(&str, &str); 5] = [
    (names::IMAGE_LOCALITY, "Pull the images on the other nodes, or disable ImageLocality in the profile."),
    (
        names::NODE_RESOURCES_BALANCED_ALLOCATION,
        "Change the ratio of the pod's requests, or disable NodeResourcesBalancedAllocation in the profile.",
    ),
    (
        names::NODE_RESOURCES_FIT,
        "Set requests that reflect the usage, for this pod and for those on its node. To pack or spread \
         differently, change the scoringStrategy of NodeResourcesFit in the profile.",
    ),
    (
        names::POD_TOPOLOGY_SPREAD,
        "Give the pod topologySpreadConstraints of its own, which replace the default ones.",
    ),
    (names::TAINT_TOLERATION, "Tolerate or remove the PreferNoSchedule taints of the other nodes."),
];

/// Adds what decided the node of a bound pod, unless the placement has an unmet rule, and the recent preemptions of its
/// workload.
pub(crate) fn add_decision(
    summary: &mut Summary,
    cluster: ClusterState<'_>,
    pod: &Arc<Pod>,
    past: &Past<'_>,
) -> Result<(), AnalysisError> {
    let preemptions = recent_preemptions(pod, past)?;
    match &mut summary.placement {
        Some(placement) => placement.evidence.extend(preemptions),
        None => summary.remarks.extend(preemptions),
    }

    if summary.placement.as_ref().is_none_or(|placement| placement.cause.is_none()) {
        summary.deciding = deciding(cluster, pod, past)?;
    }
    Ok(())
}

/// Explains the real binding of a pod if `past` reproduces it, and else a dry run. Returns `None` for a pod that is not bound.
fn deciding(
    cluster: ClusterState<'_>,
    pod: &Arc<Pod>,
    past: &Past<'_>,
) -> Result<Option<DecidingReport>, AnalysisError> {
    if !pod.is_assigned() || pod.is_terminal() {
        return Ok(None);
    }
    if let Some(report) = without_choice(cluster, pod) {
        return Ok(Some(report));
    }

    let name = &pod.metadata.name;
    let binding = past.binding(pod)?;
    if let Some(real) = binding.as_ref().filter(|it| it.certainty() != Certainty::NotReproduced)
        && let Some(report) = of_cycle(&real.trace, &format!("The decision for {name}"))
    {
        return Ok(Some(DecidingReport { is_real: true, ..report }));
    }

    let Some(evaluation) = cluster.scheduler.evaluate_fully(pod, None) else { return Ok(None) };
    let doubt = if binding.is_some() { "Its binding is not reproduced. " } else { "" };
    let label = format!("{doubt}If {name} were scheduled now");
    let mut report = of_cycle(&evaluation.trace, &label).unwrap_or_else(|| {
        let rejections = rejections(&evaluation.trace).unwrap_or_default();
        plain(format!("{label}, no node would fit: {rejections}."), "A replacement would stay Pending.")
    });

    if cluster.scheduler.has_extenders() {
        report.message.push_str(" The extenders are not called, and can decide otherwise.");
    }
    Ok(Some(report))
}

/// Explains a pod whose node is not the choice of a simulated scheduler.
fn without_choice(cluster: ClusterState<'_>, pod: &Pod) -> Option<DecidingReport> {
    let scheduler = &pod.spec.scheduler_name;

    if pod.is_static() {
        let message = "It is a static pod: the kubelet of its node runs it without a scheduler.";
        Some(plain(message.to_owned(), "Move its manifest to another node."))
    } else if controller_of(pod).0 == "DaemonSet" {
        let message =
            "A DaemonSet creates a pod for each node that it selects, and ties the pod to that node.";
        Some(plain(message.to_owned(), "Change the node selector or the tolerations of the DaemonSet."))
    } else if !cluster.scheduler.has_profile(scheduler) {
        let message = format!(
            "Its scheduler is {scheduler}, which is not simulated, so the reason for its node is unknown."
        );
        Some(plain(message, "To find out, pass the configuration of that scheduler with --config."))
    } else {
        None
    }
}

fn plain(message: String, change: &str) -> DecidingReport {
    DecidingReport { is_real: false, message, change: change.to_owned() }
}

fn of_cycle(trace: &CycleTrace, label: &str) -> Option<DecidingReport> {
    let choice = choice(trace)?;
    let sentences = [&choice.sentence].into_iter().chain(&choice.reasons).map(String::as_str);
    let message = format!("{label}: {}", sentences.collect::<Vec<_>>().join(" "));
    Some(DecidingReport { is_real: false, message, change: change(trace, &choice) })
}

fn change(trace: &CycleTrace, choice: &ChoiceReport) -> String {
    if trace.real_node().is_some_and(|real| **real != *choice.node) {
        return format!("Nothing moves a running pod. A replacement would get {}.", choice.node);
    }
    if choice.by == ChosenBy::Nominated {
        return "It got the node on which it had preempted. With room on any node, it would not preempt."
            .to_owned();
    }

    let Some(plugin) = choice.decisive else {
        return match choice.ties.len() {
            0 | 1 => {
                "Another node must pass the filters. To see why one does not, run explain with --against NODE, or \
                 :explain POD NODE in the console."
            }
            _ => "Any difference in the scores breaks the tie: add a preferred node affinity or a spread constraint.",
        }
        .to_owned();
    };

    let of_score = match trace.score_terms(plugin).first().map(|term| &term.origin) {
        Some(ScoreOrigin::Pod(_)) => "Change or remove that rule of the pod.".to_owned(),
        Some(ScoreOrigin::OtherPod(other)) => {
            format!("Change or remove that term of {}.", apparent_owner(other))
        }
        _ => match SCORE_CHANGES.iter().find(|(known, _)| *known == plugin) {
            Some((_, change)) => (*change).to_owned(),
            None => format!("Lower the weight of {plugin} in the profile."),
        },
    };
    format!("{of_score} A node selector or a required affinity overrides every score.")
}
