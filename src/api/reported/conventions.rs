//! Which Events and conditions report a problem, and which custom kinds have them. All knowledge of vendors is in these
//! tables.

use crate::conversion::api_group;

/// The custom kinds that report why a pod waits although they do not control it, as API group and kind.
pub const RELATED_KINDS: &[(&str, &str)] = &[
    ("autoscaling.x-k8s.io", "ProvisioningRequest"),
    ("cloud.google.com", "ComputeClass"),
    ("eks.amazonaws.com", "NodeClass"),
    ("karpenter.k8s.aws", "EC2NodeClass"),
    ("karpenter.sh", "NodeClaim"),
    ("karpenter.sh", "NodePool"),
    ("kueue.x-k8s.io", "ClusterQueue"),
    ("kueue.x-k8s.io", "LocalQueue"),
    ("kueue.x-k8s.io", "Workload"),
    ("scheduling.volcano.sh", "PodGroup"),
    ("scheduling.x-k8s.io", "PodGroup"),
];

/// The built-in kinds, apart from Node, whose Events can explain a stuck pod.
const REPORTING_KINDS: &str = "CronJob DaemonSet Deployment Job PersistentVolumeClaim Pod PodGroup ReplicaSet \
    ReplicationController ResourceClaim StatefulSet";

/// The kinds that add nodes. Nothing links them to the pods that wait for those nodes.
pub(super) const NODE_PROVISIONERS: &[&str] = &["NodeClaim", "NodePool"];

/// The reasons that accompany normal progress, or that only repeat that pods are unready.
const ROUTINE_REASONS: &str = "AddedInterface Completed Created CreatedWorkload DisruptionBlocked Killing \
    MinimumReplicasUnavailable Provisioning ProvisioningSucceeded Pulled Pulling SawCompletedJob ScalingReplicaSet \
    Scheduled Started SuccessfulAttachVolume SuccessfulCreate SuccessfulDelete SuccessfulMountVolume \
    TaintManagerEviction Unconsolidatable WaitForFirstConsumer WaitForPodScheduled";

/// The reasons whose messages are composed of names and numbers. Others, such as `Unhealthy` and
/// `FailedPostStartHook`, can quote commands, their output and the options of drivers.
const SHAREABLE_REASONS: &str = "Evicted ExternalProvisioning FailedAttachVolume FailedBinding FailedCreate \
    FailedScheduling Inadmissible NoCompatibleInstanceTypes Nominated NotEnoughResources NotTriggerScaleUp \
    TriggeredScaleUp DisruptionBlocked Unconsolidatable NodeAffinity NodePorts NodeShutdown Preempting \
    SysctlForbidden Terminated";

/// The endings of the condition types that report a problem if they are true.
const NEGATIVE_CONDITIONS: &str = "Deadlock Degraded Error Evicted Failed Failure NotReady Pressure Stalled Suspended Unavailable Unschedulable";
/// The endings of the condition types that report a problem unless they are true.
const POSITIVE_CONDITIONS: &str = "Accepted Active Admitted Available Healthy Initialized Launched Provisioned Ready \
    Reconciled Registered Reserved Scheduled Succeeded Synced";

fn has_word(words: &str, word: &str) -> bool {
    words.split_ascii_whitespace().any(|it| it == word)
}

/// Returns whether the message for a reason may be written to something that is shared, such as a dump.
pub fn is_shareable(reason: &str) -> bool {
    has_word(SHAREABLE_REASONS, reason) || reason.starts_with("OutOf")
}

/// Returns the start of an `Unhealthy` Event's message, which names the probe. What follows is the probe's output.
pub fn probe_result<'a>(reason: &str, message: &'a str) -> Option<&'a str> {
    if reason != "Unhealthy" {
        return None;
    }

    let start = message.split(':').next()?;
    let (kind, result) = start.split_once(" probe ")?;

    (has_word("Liveness Readiness Startup", kind) && has_word("failed errored", result)).then_some(start)
}

/// Returns whether an API version belongs to a custom resource.
pub(crate) fn is_custom(api_version: &str) -> bool {
    let group = api_group(api_version);
    group.contains('.') && !group.ends_with(".k8s.io")
}

/// Returns whether an Event about an object of this API version and kind can explain why a pod is stuck.
pub fn is_relevant_event(api_version: &str, kind: &str, reason: &str, is_normal: bool) -> bool {
    let is_relevant_kind = match kind {
        "Node" => !is_normal,
        _ => is_custom(api_version) || has_word(REPORTING_KINDS, kind),
    };
    is_relevant_kind && !has_word(ROUTINE_REASONS, reason)
}

/// Returns whether an Event states why Karpenter does not remove a node.
pub fn explains_kept_node(kind: &str, reason: &str) -> bool {
    kind == "Node" && matches!(reason, "DisruptionBlocked" | "Unconsolidatable")
}

/// Returns whether a condition reports a problem.
pub(crate) fn is_bad_condition(type_: &str, status: &str, reason: &str) -> bool {
    let has_ending = |endings: &str| endings.split_ascii_whitespace().any(|it| type_.ends_with(it));
    let is_bad = if has_ending(NEGATIVE_CONDITIONS) {
        status == "True"
    } else {
        status != "True" && has_ending(POSITIVE_CONDITIONS)
    };
    is_bad && !has_word(ROUTINE_REASONS, reason)
}

/// Returns whether the message of an Event is kube-scheduler's verdict, which is compared with the simulated one, or only
/// repeats the state of a container.
pub(crate) fn is_restatement(reason: &str, message: &str) -> bool {
    match reason {
        "FailedScheduling" => {
            message.contains(" nodes are available") || message.starts_with("no nodes available")
        }
        "Failed" => message.strip_prefix("Error: ").is_some_and(|state| !state.contains(' ')),
        _ => false,
    }
}
