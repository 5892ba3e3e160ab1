//! Formats the rollouts of a what-if report as plain text, Markdown or JSON.

use schedscope_analysis::explain::counted;
use schedscope_analysis::explain::report::TextFormat;
use schedscope_analysis::rollout::{Hold, PendingPods, Replicas, Rollout, RolloutState, Stall};
use schedscope_tui::widgets::text::clean;
use serde_json::{Value, json};

use crate::cli::output::rejections;
use crate::cli::output::tables::{markdown, table};

/// Formats a table of all rollouts, followed by the reasons for those that do not simply finish.
pub(super) fn render(rollouts: &[Rollout], format: TextFormat) -> String {
    if rollouts.is_empty() {
        return String::new();
    }
    let row = |rollout: &Rollout| {
        let Replicas { desired, updated, available, old, .. } = rollout.replicas;
        let texts = [
            rollout.workload.key.namespace.to_string(),
            rollout.workload.to_string(),
            word(rollout).to_owned(),
        ];
        let numbers = [desired, updated, available, old, rollout.n_replaced].map(|n| n.to_string());
        texts.into_iter().chain(numbers).collect()
    };
    let header = ["NAMESPACE", "WORKLOAD", "ROLLOUT", "DESIRED", "UPDATED", "AVAILABLE", "OLD", "DELETED"];
    let mut text = table(format, &header, &rollouts.iter().map(row).collect::<Vec<Vec<String>>>(), 3);
    for rollout in rollouts {
        let (name, mut lines) = (format!("{}:", rollout.workload), reasons(rollout));
        if matches!(rollout.state, RolloutState::Stalled(Stall::Pending | Stall::Rejected)) {
            lines.push("To find fixes for a release, run: schedscope fix WORKLOAD --apply FILE".to_owned());
        }
        if lines.is_empty() {
            continue;
        }
        match format {
            TextFormat::Text => {
                text.push_str(&format!("\n{}\n", clean(&name)));
                text.extend(lines.iter().map(|line| format!("  {}\n", clean(line))));
            }
            TextFormat::Markdown => {
                text.push_str(&format!("\n{}\n\n", markdown(&name)));
                text.extend(lines.iter().map(|line| format!("- {}\n", markdown(line))));
            }
        }
    }
    text
}

const fn word(rollout: &Rollout) -> &'static str {
    match rollout.state {
        RolloutState::Finished if rollout.fails() => "late",
        RolloutState::Finished => "finished",
        RolloutState::Held(_) => "held",
        RolloutState::Stalled(_) => "stalled",
        RolloutState::Unknown => "unknown",
    }
}

/// Returns the code and the sentence for the state of a rollout. Pending and rejected pods need no sentence.
fn reason(rollout: &Rollout) -> (Option<&'static str>, Option<String>) {
    let (code, sentence) = match &rollout.state {
        RolloutState::Finished if &*rollout.workload.kind == "DaemonSet" && rollout.replicas.desired == 0 => {
            ("noEligibleNode", "No node matches its node selector, node affinity and tolerations.".to_owned())
        }
        RolloutState::Finished | RolloutState::Unknown => return (None, None),
        RolloutState::Stalled(Stall::Pending) => return (Some("pending"), None),
        RolloutState::Stalled(Stall::ControlPlane) => return (Some("controlPlane"), None),
        RolloutState::Stalled(Stall::Rejected) => return (Some("rejected"), None),
        RolloutState::Stalled(Stall::OldPodPending(pod)) => (
            "oldPodPending",
            format!("Pod {} has the old template, and is not replaced while it is Pending. Delete it after the change.", pod.name),
        ),
        RolloutState::Stalled(Stall::NotReady(pod)) if rollout.waiting_for_volumes.contains(pod) => {
            return (Some("notReady"), None);
        }
        RolloutState::Stalled(Stall::NotReady(pod)) => {
            ("notReady", format!("Pod {} has a node but is not ready, and the controller waits for it.", pod.name))
        }
        RolloutState::Stalled(Stall::Other) => (
            "other",
            "The controller does not create or replace the remaining pods. Check whether other pods have their names."
                .to_owned(),
        ),
        RolloutState::Held(Hold::Paused) => ("paused", "The rollout is paused.".to_owned()),
        RolloutState::Held(Hold::Suspended) => ("suspended", "The Job is suspended.".to_owned()),
        RolloutState::Held(Hold::OnDelete) => {
            ("onDelete", "The update strategy is OnDelete, so a pod is updated only when it is deleted.".to_owned())
        }
        RolloutState::Held(Hold::Partition(partition)) => {
            ("partition", format!("The pods below partition {partition} keep the old template."))
        }
    };
    (Some(code), Some(sentence))
}

fn reasons(rollout: &Rollout) -> Vec<String> {
    let mut lines: Vec<String> = reason(rollout).1.into_iter().collect();
    if !rollout.waiting_for_volumes.is_empty() {
        let advice = match &rollout.lost_volume_node {
            Some(node) => format!(
                "Node {node} is not ready and cannot release it. Restore the node or, once it is powered off, give it \
                 the taint node.kubernetes.io/out-of-service."
            ),
            None => "Use the Recreate strategy with one replica, or give each pod its own volume.".to_owned(),
        };
        lines.push(format!(
            "A ReadWriteOnce volume is attached to the node of another pod, so it cannot be attached for {}. {advice}",
            counted(rollout.waiting_for_volumes.len(), "pod")
        ));
    }
    for PendingPods { pods, is_updated, diagnosis } in &rollout.pending {
        let count = counted(pods.len(), if *is_updated { "pod" } else { "old pod" });
        let verb = if pods.len() == 1 { "stays" } else { "stay" };
        lines.push(format!("{count} {verb} Pending. {}.", diagnosis.outcome));
        lines.extend(diagnosis.message.iter().map(|message| format!("kube-scheduler: {message}")));
    }
    lines.extend(rollout.rejection.iter().map(rejections::message));
    lines.extend(rollout.exceeded_deadline.map(|deadline| {
        let cause =
            if rollout.is_finished() { " Its old pods may take longer than that to terminate." } else { "" };
        format!(
            "The Deployment reports ProgressDeadlineExceeded after {}s without progress.{cause}",
            deadline.as_secs()
        )
    }));
    lines
}

/// Returns the rollouts as a JSON array.
pub(super) fn document(rollouts: &[Rollout]) -> Value {
    let pending = |PendingPods { pods, is_updated, diagnosis }: &PendingPods| {
        json!({
            "pods": pods.iter().map(ToString::to_string).collect::<Vec<_>>(),
            "updated": is_updated,
            "cause": diagnosis.cause().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
            "schedulerMessage": diagnosis.message,
        })
    };
    let document = |rollout: &Rollout| {
        let Replicas { desired, updated, available, updated_available, old } = rollout.replicas;
        json!({
            "namespace": &*rollout.workload.key.namespace,
            "workload": rollout.workload.to_string(),
            "state": word(rollout),
            "reason": reason(rollout).0,
            "messages": reasons(rollout),
            "replicas": {
                "desired": desired, "updated": updated, "available": available,
                "updatedAvailable": updated_available, "old": old, "deleted": rollout.n_replaced,
            },
            "pending": rollout.pending.iter().map(pending).collect::<Vec<_>>(),
            "rejected": rejections::documents(rollout.rejection.as_slice()).pop(),
            "exceededDeadlineSeconds": rollout.exceeded_deadline.map(|deadline| deadline.as_secs()),
        })
    };
    rollouts.iter().map(document).collect()
}
