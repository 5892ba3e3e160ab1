//! The sentences about rollouts, and their part of a document.

use schedscope_sandbox::store::CreateRejection;

use super::status::{Hold, PendingPods, Replicas, Rollout, RolloutState, Stall};
use crate::document::{Column, Detail, Document, Rank, Table};
use crate::wording::{counted, first_and_more};

/// Maximum number of nodes that are named.
const MAX_NODES: usize = 5;

/// Adds a table of the rollouts, followed by the reasons for those that do not simply finish.
pub(crate) fn write(out: &mut Document, rollouts: &[Rollout]) {
    let is_notable = |it: &&Rollout| it.fails() || !it.is_finished();
    out.with_short_form(
        Rank::Background,
        |out| write_rollouts(out, &Vec::from_iter(rollouts)),
        |out| write_rollouts(out, &Vec::from_iter(rollouts.iter().filter(is_notable))),
    );
}

fn write_rollouts(out: &mut Document, rollouts: &[&Rollout]) {
    if rollouts.is_empty() {
        return;
    }

    let row = |rollout: &&Rollout| {
        let Replicas { desired, updated, available, old, .. } = rollout.replicas;
        let workload = &rollout.workload;
        let words = [workload.key.namespace.to_string(), workload.to_string(), state(rollout).to_owned()];
        words.into_iter().chain([desired, updated, available, old, rollout.n_replaced].map(|n| n.to_string()))
    };
    let words = [Column::name("NAMESPACE"), Column::name("WORKLOAD"), Column::word("ROLLOUT")];
    let numbers = ["DESIRED", "UPDATED", "AVAILABLE", "OLD", "DELETED"].map(Column::number);
    out.gap();
    out.table(Table::new(words.into_iter().chain(numbers), rollouts.iter().map(row)));

    for rollout in rollouts {
        out.list(&format!("{}:", rollout.workload), reasons(rollout, out.detail()));
    }
    if rollouts.iter().any(|it| matches!(it.state, RolloutState::Stalled(Stall::Pending | Stall::Rejected))) {
        out.command_line(
            "To find fixes for a release, run",
            2,
            "schedscope fix WORKLOAD --apply FILE".to_owned(),
        );
    }
}

/// Returns the state of a rollout as one word.
pub const fn state(rollout: &Rollout) -> &'static str {
    match rollout.state {
        RolloutState::Finished if rollout.fails() => "late",
        RolloutState::Finished => "finished",
        RolloutState::Held(_) => "held",
        RolloutState::Stalled(_) => "stalled",
        RolloutState::Unknown => "unknown",
    }
}

/// Returns the code and the sentence for the state of a rollout. Pending and rejected pods need no sentence.
pub fn reason(rollout: &Rollout) -> (Option<&'static str>, Option<String>) {
    let (code, sentence) = match &rollout.state {
        RolloutState::Finished if &*rollout.workload.kind == "DaemonSet" && rollout.replicas.desired == 0 => {
            ("no-eligible-node", "No node matches its node selector, node affinity and tolerations.".to_owned())
        }
        RolloutState::Finished | RolloutState::Unknown => return (None, None),

        RolloutState::Stalled(Stall::Pending) => return (Some("pending"), None),
        RolloutState::Stalled(Stall::ControlPlane) => return (Some("control-plane"), None),
        RolloutState::Stalled(Stall::Rejected) => return (Some("rejected"), None),
        RolloutState::Stalled(Stall::OldPodPending(pod)) => (
            "old-pod-pending",
            format!("Pod {} has the old template, and is not replaced while it is Pending. Delete it after the change.", pod.name),
        ),
        RolloutState::Stalled(Stall::NotReady(pod)) if rollout.waiting_for_volumes.contains(pod) => {
            return (Some("not-ready"), None);
        }
        RolloutState::Stalled(Stall::NotReady(pod)) => {
            let wait = format!("Pod {} has a node but is not ready, and the controller waits for it.", pod.name);
            let cause = rollout.unready_cause.as_ref().map(|it| format!(" {}.", it.to_string().trim_end_matches('.')));
            ("not-ready", wait + &cause.unwrap_or_default())
        }
        RolloutState::Stalled(Stall::CannotStart(node, failure)) => {
            ("cannot-start", format!("A new pod cannot start on {node}: {failure}."))
        }
        RolloutState::Stalled(Stall::UnreadyNodes(nodes)) => {
            let allowance =
                if &*rollout.workload.kind == "DaemonSet" { ", or raise maxUnavailable above their number" } else { "" };
            let sentence = format!(
                "The controller waits for its deleted pods on nodes that are not ready: {}. Restore or delete those \
                 nodes{allowance}.",
                first_and_more(nodes.iter(), MAX_NODES)
            );
            ("unready-nodes", sentence)
        }
        RolloutState::Stalled(Stall::JobFails(failure)) => {
            ("job-fails", format!("The Job fails with the reason {}.", <&str>::from(failure)))
        }
        RolloutState::Stalled(Stall::Other) => (
            "other",
            "The controller does not create or replace the remaining pods. Check whether other pods have their names."
                .to_owned(),
        ),

        RolloutState::Held(Hold::Paused) => ("paused", "The rollout is paused.".to_owned()),
        RolloutState::Held(Hold::Suspended) => ("suspended", "The Job is suspended.".to_owned()),
        RolloutState::Held(Hold::OnDelete) => {
            ("on-delete", "The update strategy is OnDelete, so a pod is updated only when it is deleted.".to_owned())
        }
        RolloutState::Held(Hold::Partition(partition)) => {
            ("partition", format!("The pods below partition {partition} keep the old template."))
        }
    };

    (Some(code), Some(sentence))
}

/// Returns why a rollout does not simply finish. Only the full detail has the messages of the scheduler.
pub fn reasons(rollout: &Rollout, detail: Detail) -> Vec<String> {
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

    for PendingPods { pods, is_updated, causes } in &rollout.pending {
        let count = counted(pods.len(), if *is_updated { "pod" } else { "old pod" });
        let verb = if pods.len() == 1 { "stays" } else { "stay" };
        lines.push(format!("{count} {verb} Pending. {}.", causes.outcome));
        if detail == Detail::Full {
            lines.extend(causes.message.iter().map(|message| format!("kube-scheduler: {message}")));
        }
    }

    lines.extend(rollout.rejection.iter().map(CreateRejection::message));
    lines.extend(rollout.exceeded_deadline.map(|deadline| {
        let cause = if rollout.is_finished() {
            " Its pods may take longer than that to start or to terminate."
        } else {
            ""
        };
        format!(
            "The Deployment reports ProgressDeadlineExceeded after {}s without progress.{cause}",
            deadline.as_secs()
        )
    }));
    lines
}
