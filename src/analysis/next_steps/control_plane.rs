//! What follows from the answers, or the silence, of the API server, the schedulers and the controllers.

use schedscope_api::NamespacedName;

use crate::causes::{Gate, GateOwner, OutsideCause};
use crate::instruction::Instruction;

/// Phrases with which the API server rejects a pod, and what to do about each. The first match applies.
const REJECTIONS: &[(&str, &str)] = &[
    // A larger quota does not help a pod that lacks a request or limit.
    (
        ": must specify ",
        "Set the requests or limits that the message names in the pod template, also for init containers, or give \
         the namespace a LimitRange with defaults for them.",
    ),
    (" usage per ", LIMIT_RANGE),
    (" limit to request ratio per ", LIMIT_RANGE),
    ("failed calling webhook", UNREACHABLE_WEBHOOK),
    (
        "violates PodSecurity",
        "Set the fields that the message names, or use a namespace whose Pod Security level allows the pod.",
    ),
    ("error looking up service account", "Create the ServiceAccount, or correct serviceAccountName."),
    ("no PriorityClass with name", "Create the PriorityClass, or correct priorityClassName."),
];
/// Phrases with which the API server rejects a Binding, and what to do about each. The first match applies.
const BINDING_FAILURES: &[(&str, &str)] = &[
    ("failed calling webhook", UNREACHABLE_WEBHOOK),
    (
        "ValidatingAdmissionPolicy",
        "A ValidatingAdmissionPolicy denies the binding. Meet its condition, or have its owner exempt the pod.",
    ),
    (
        "admission webhook",
        "An admission webhook denies the binding. Meet its condition, or have its owner exempt the pod.",
    ),
    ("cannot create resource", "Grant the scheduler the permission that its message names."),
];
const UNREACHABLE_WEBHOOK: &str =
    "Restore the pods behind the webhook's Service. If it was uninstalled, remove its configuration too.";
const LIMIT_RANGE: &str =
    "Set requests and limits that the namespace's LimitRange allows, or change the LimitRange.";

/// Returns what to do about a message with which the API server has rejected a pod.
pub(super) fn for_rejection(message: &str) -> Option<Instruction> {
    if let Some((_, text)) = REJECTIONS.iter().find(|(phrase, _)| message.contains(phrase)) {
        return Some(Instruction::owner(*text));
    }

    let (_, exceeded) = message.split_once("exceeded quota")?;
    let requested = exceeded.split_once("requested: ").and_then(|(_, rest)| rest.split(['=', ' ']).next());
    Some(Instruction::administrator(format!(
        "Raise the ResourceQuota for {}, or lower what the namespace uses.",
        requested.unwrap_or("what the message names")
    )))
}

pub(super) fn for_gates(gates: &[Gate]) -> Instruction {
    let sentences = |Gate { name, owner, .. }: &Gate| match owner {
        GateOwner::Known(known) => format!(
            "Do not remove the scheduling gate {name}: {} removes it when {}. If that does not happen, check its \
             status and logs.",
            known.controller, known.condition
        ),
        GateOwner::Domain(domain) => format!(
            "Do not remove the scheduling gate {name}: the controller for {domain} removes it. If that does not \
             happen, check its status and logs."
        ),
        GateOwner::Unknown => format!(
            "The scheduling gate {name} names no controller. Whatever added it is expected to remove it; find out \
             what it waits for before you do."
        ),
    };

    Instruction::administrator(gates.iter().map(sentences).collect::<Vec<_>>().join(" "))
}

/// Returns what to do if `cause` is that a scheduler or a controller does not act on `pod`.
pub(super) fn for_inaction(cause: &OutsideCause, pod: &NamespacedName) -> Option<Instruction> {
    let text = match cause {
        OutsideCause::Held { victim: Some(victim), .. } => format!(
            "Check with that operator, or make room elsewhere. To allow the eviction, enter \
             \":confirm release {victim}\" in the console of the armed scheduler, or remove that pod's \
             ProtectedByOperator condition."
        ),
        OutsideCause::Held { victim: None, .. } => format!(
            "Check with that operator: scheduling the pod may evict others. To release it, enter \
             \":confirm release {pod}\" in the console of the armed scheduler, or remove the pod's PodScheduled \
             condition."
        ),

        OutsideCause::SchedulerDown { pod: Some(scheduler), .. } => {
            format!("Get the scheduler running: read the logs of {scheduler}, with --previous if it restarts.")
        }
        OutsideCause::SchedulerMissing { name, nearest: None }
        | OutsideCause::OtherScheduler { name, message: None }
        | OutsideCause::SchedulerDown { name, .. } => format!(
            "Only the scheduler {name} can schedule this pod. Check that it is installed and running, and read its \
             logs."
        ),
        OutsideCause::SchedulerPaused { .. } => {
            "Contact the user in the holder's name. In that console, :run resumes scheduling and :disarm releases the \
             Lease. An unattended console gives way by itself, after two minutes by default."
                .to_owned()
        }

        OutsideCause::BindingFailed { message, .. } => {
            let known = BINDING_FAILURES.iter().find(|(phrase, _)| message.contains(phrase));
            let remedy = known.map_or("Correct what the scheduler's message names.", |(_, remedy)| remedy);
            format!("{remedy} The scheduler then binds the pod by itself.")
        }
        OutsideCause::Unexplained { name, .. } => format!(
            "The scheduler {name} is running. Search its logs for the pod. If it no longer attempts the pod, restart \
             it, which rebuilds its queue."
        ),
        OutsideCause::NotRetried { .. } => {
            "Recreate the pod, or restart the scheduler, which should retry every pod within five minutes.".to_owned()
        }
        OutsideCause::RequeueSkipped(_) => {
            return Some(Instruction::owner("Wait for that retry. A pod that a controller recreates is attempted at once."));
        }
        OutsideCause::Starved(_) => {
            "Make the unschedulable pods fit, or scale down their workload. To have them retried less often, raise \
             podMaxBackoffSeconds in the scheduler's configuration."
                .to_owned()
        }
        OutsideCause::PreemptionLoop(preemptions) => match &preemptions.other_scheduler {
            Some(other) => format!(
                "Waiting does not help: a scheduler keeps room only for its own nominated pods. Run {other} as a profile \
                 of this pod's scheduler, or give the two schedulers separate nodes."
            ),
            None => "A nomination keeps no room from pods of higher priority. Add capacity, or raise this pod's priority.".to_owned(),
        },

        OutsideCause::ControllerInactive { .. } => {
            "Check that kube-controller-manager is running and holds its Lease, and read its logs.".to_owned()
        }
        _ => return None,
    };

    Some(Instruction::administrator(text))
}
