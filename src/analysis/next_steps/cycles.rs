//! How to break a cycle of workloads that wait for each other.

use schedscope_api::shell::ShellCommand;

use super::commands::{describe, get};
use crate::evidence::{Cycle, Need, SilentWebhook};
use crate::instruction::Instruction;

/// Returns the instruction and the command that break a dependency cycle at the dependency that is easiest to remove.
pub(super) fn break_cycle(cycle: &Cycle) -> Option<(Instruction, ShellCommand)> {
    let cost = |need: &Need| match need {
        Need::Webhook(_) => 0,
        Need::Taint(_) => 1,
        Need::Neighbor(_) => 2,
        Need::Network => 3,
        Need::Volume(_) | Need::Mount(_) | Need::Resource(_) => 4,
    };
    let (workload, need) = cycle.members.iter().min_by_key(|(_, need)| cost(need))?;

    let text = match need {
        Need::Webhook(webhook) => {
            let text = format!(
                "In {}, exempt {} with a namespaceSelector, or set failurePolicy to Ignore until the pods run. The \
                 webhook does not check or change the pods that are created in that way.",
                configuration(webhook),
                workload.key.namespace
            );
            return Some((Instruction::administrator(text), show_configuration(webhook)));
        }
        Need::Taint(key) => format!("Add a toleration for {key} to {workload}."),
        Need::Neighbor(_) => {
            format!("Make the pod affinity of {workload} a preference, so that it can start first.")
        }
        Need::Network => format!(
            "Let {workload} run without the pod network: it needs hostNetwork, and a toleration for \
             node.kubernetes.io/not-ready."
        ),
        Need::Volume(_) | Need::Mount(_) => format!("Give {workload} a volume from another driver."),
        Need::Resource(name) => format!("Remove the request for {name} from {workload}."),
    };
    Some((Instruction::administrator(text), describe(&workload.kind, &workload.key)))
}

/// Names the object that configures a webhook.
pub(super) fn configuration(webhook: &SilentWebhook) -> String {
    match &webhook.configuration {
        Some((kind, name)) => format!("the {kind} {name}"),
        None => format!("the configuration of the webhook {}", webhook.name),
    }
}

fn show_configuration(webhook: &SilentWebhook) -> ShellCommand {
    match &webhook.configuration {
        Some((kind, name)) => ShellCommand::kubectl("get").object(kind, name).flag("-o", "yaml"),
        None => get("mutatingwebhookconfigurations,validatingwebhookconfigurations"),
    }
}
