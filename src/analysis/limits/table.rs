//! The table of what an analysis does not simulate.

use super::limit::LimitKind;

/// How a limit can change a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bearing {
    /// It can turn a pass into a failure, so a pass becomes unknown.
    Worse,
    /// Both cases are simulated. It is `Worse` if the other one does not pass, and `Unmeasured` if it does.
    Both,
    /// The input has no evidence against the verdict, but users can notice something that the verdict does not cover.
    Unmeasured,
    /// It can turn a failure into a pass. The verdict stays, because acting on it does no harm.
    Better,
    /// It can shorten a downtime or a rollout.
    Faster,
}

/// One thing that is not simulated.
#[derive(Clone, Copy, Debug)]
pub struct LimitRow {
    /// How it can change a verdict.
    pub bearing: Bearing,
    /// A clause for the first line of a report.
    pub summary: &'static str,
    /// What is not simulated, in Markdown for the reference.
    pub not_simulated: &'static str,
    /// When that can change the answer, in Markdown for the reference.
    pub condition: &'static str,
}

impl LimitRow {
    /// Returns the row for a kind of limit.
    pub const fn of(kind: LimitKind) -> Self {
        use Bearing::{Better, Both, Faster, Unmeasured, Worse};

        match kind {
            LimitKind::OmittedPlugin => Self {
                bearing: Worse,
                summary: "an omitted plugin may reject pods",
                not_simulated: "An [out-of-tree plugin](input.md#other-schedulers) of the configuration",
                condition: "A pod gets a node, and its profile enables the plugin for more than sorting and scoring",
            },
            LimitKind::OmittedExtender => Self {
                bearing: Worse,
                summary: "an omitted extender may reject pods",
                not_simulated: "An extender of the configuration, without `--allow-extenders`",
                condition: "A pod gets a node, and the extender would filter, preempt or bind for it",
            },
            LimitKind::UnreadConfiguration => Self {
                bearing: Worse,
                summary: "the scheduler's configuration is unknown",
                not_simulated: "The file of kube-scheduler's `--config`, if the input lacks it and no flag replaces it",
                condition: "A pod gets a node",
            },
            LimitKind::SkippedFile => Self {
                bearing: Worse,
                summary: "a file of the input is not loaded",
                not_simulated: "The objects of a file that is damaged, or that may be a container's log",
                condition: "The name of the file does not show their kind",
            },
            LimitKind::EtcdMembers => Self {
                bearing: Worse,
                summary: "etcd may lose its majority",
                not_simulated: "An etcd that has no pods and no node role, such as a service of the hosts",
                condition: "The change leaves at most half of the control plane nodes",
            },
            LimitKind::EvictionRate => Self {
                bearing: Worse,
                summary: "the node controller may stop evicting",
                not_simulated: "The [reduced eviction \
                    rates](https://kubernetes.io/docs/concepts/architecture/nodes/#rate-limits-on-eviction) \
                    of the node controller",
                condition: "Pods are evicted from a failed node, and more than two and at least 55% of the nodes of \
                    its zone are not ready, but not all",
            },
            LimitKind::EvictionWebhook => Self {
                bearing: Worse,
                summary: "a webhook may refuse evictions",
                not_simulated: "The answer of a webhook for evictions",
                condition: "It selects a pod of the drain. One for all resources, as that of a policy engine, does \
                    not count",
            },
            LimitKind::EvictionWebhookRestarts => Self {
                bearing: Worse,
                summary: "a webhook for evictions restarts",
                not_simulated: "The errors of kubectl while a webhook for evictions restarts",
                condition: "The webhook fails closed, and the drain evicts all of its ready pods",
            },
            LimitKind::AdmissionPolicy => Self {
                bearing: Worse,
                summary: "an admission policy may deny pods",
                not_simulated: "The expressions of a ValidatingAdmissionPolicy",
                condition: "A binding lets it deny a new pod, and no pod of that workload is younger than both, or \
                    the new pod differs in a field that the policy mentions. For a workload without pods, those of its \
                    namespace count",
            },
            LimitKind::AdmissionWebhook => Self {
                bearing: Worse,
                summary: "a webhook may deny pods",
                not_simulated: "The answer of a validating webhook for new pods or bindings",
                condition: "It selects a new pod, and is younger than those pods, or the new pod differs from them",
            },
            LimitKind::WebhookEndpoints => Self {
                bearing: Worse,
                summary: "a webhook may have no ready pod",
                not_simulated: "The pods of a webhook whose Service the input lacks",
                condition: "It fails closed and selects a pod that gets a node, and the change affects a pod of its \
                    namespace, or listing Services has failed",
            },
            LimitKind::SkippedWebhook => Self {
                bearing: Unmeasured,
                summary: "a webhook may be skipped for new pods",
                not_simulated: "What a mutating webhook adds to a pod",
                condition: "It has `failurePolicy: Ignore`, loses all of its ready pods, and selects a new pod",
            },
            LimitKind::PossibleSidecar => Self {
                bearing: Both,
                summary: "new pods may get a sidecar",
                not_simulated: "Whether admission adds a container to the pods of a workload that has none yet",
                condition: "Only some of the other workloads in its namespace get that container",
            },
            LimitKind::PresumedSidecar => Self {
                bearing: Better,
                summary: "new pods may get no sidecar",
                not_simulated: "Whether a workload that has no pods yet is exempt from an injected container",
                condition: "All other workloads in its namespace get that container",
            },
            LimitKind::NamespaceSelector => Self {
                bearing: Better,
                summary: "a namespace's node selector may have no effect",
                not_simulated: "Whether the admission plugin PodNodeSelector is enabled",
                condition: "A pod does not run, and a running pod of its namespace lacks the selector",
            },
            LimitKind::MissingNamespace => Self {
                bearing: Worse,
                summary: "a namespace does not exist",
                not_simulated: "Tools that create a namespace, as `helm --create-namespace` does",
                condition: "A new pod is in a namespace that neither the cluster nor the manifest has",
            },
            LimitKind::ExplicitPriority => Self {
                bearing: Worse,
                summary: "an API server refuses spec.priority",
                not_simulated: "The rejection of a `spec.priority` that differs from that of the PriorityClass",
                condition: "A manifest adds such a pod to a real cluster",
            },
            LimitKind::ObjectQuota => Self {
                bearing: Worse,
                summary: "a quota may reject an object",
                not_simulated: "A ResourceQuota on the number of other objects than pods, PersistentVolumeClaims and workloads, \
                    or on devices",
                condition: "It lacks room for the objects of a manifest that the input does not have, or for the ResourceClaims \
                    of new pods",
            },
            LimitKind::InferredContainer => Self {
                bearing: Worse,
                summary: "the template may lack a container",
                not_simulated: "Which containers admission adds to the pods of a workload that the input lacks",
                condition: "A fix changes the request of one that is neither the only one nor named like the workload",
            },
            LimitKind::VolumeAttachment => Self {
                bearing: Worse,
                summary: "a volume may wait for its attachment",
                not_simulated: "Whether a CSI driver attaches its volumes, if the input lacks CSIDrivers and shows no \
                    attachment",
                condition: "A pod with such a ReadWriteOnce volume moves to another node, in a rollout or from a \
                    failed node",
            },
            LimitKind::UntriedRevision => Self {
                bearing: Worse,
                summary: "a pod returns with an untried revision",
                not_simulated: "Whether a new revision works",
                condition: "Outside a rollout, the replacement of a bound pod has a revision that no ready pod has",
            },
            LimitKind::LocalImage => Self {
                bearing: Worse,
                summary: "a node may lack a local image",
                not_simulated: "The images that a node does not list",
                condition: "The image of a new pod is never pulled, and the node is new or its list is incomplete",
            },
            LimitKind::UnsafeSysctl => Self {
                bearing: Worse,
                summary: "a kubelet may reject a sysctl",
                not_simulated: "The kubelet's `allowedUnsafeSysctls`",
                condition: "A new pod sets a sysctl that kubelets reject by default, and no pod on its node does",
            },
            LimitKind::AppliedReplicas => Self {
                bearing: Worse,
                summary: "the result depends on how the manifest is applied",
                not_simulated: "Other ways to apply a manifest than client-side `kubectl apply`",
                condition: "The last applied manifest had `replicas`, the new one does not, and the workload shrinks \
                    to one pod",
            },
            LimitKind::MaxUnavailable => Self {
                bearing: Worse,
                summary: "more pods may be down at a time",
                not_simulated: "`maxUnavailable` of a StatefulSet",
                condition: "Its rollout replaces several pods, and the field is set to another value than 1",
            },
            LimitKind::AutoscaledReplicas => Self {
                bearing: Unmeasured,
                summary: "the manifest overrides an autoscaler",
                not_simulated: "The reaction of a HorizontalPodAutoscaler",
                condition: "A manifest lowers the replicas of its target",
            },
            LimitKind::ReadinessProbe => Self {
                bearing: Unmeasured,
                summary: "pods without a readiness probe may not answer",
                not_simulated: "Whether a ready pod answers",
                condition: "A rollout replaces all pods of a workload behind a Service, and the new ones have no \
                    readiness or startup probe",
            },
            LimitKind::CustomRollout => Self {
                bearing: Unmeasured,
                summary: "a custom controller may pause the rollout",
                not_simulated: "The steps of a [custom workload](input.md#custom-workloads), such as those of a canary",
                condition: "Its rollout replaces pods",
            },
            LimitKind::HiddenChange => Self {
                bearing: Both,
                summary: "a dump hides changes to env and args",
                not_simulated: "A change to the fields of a pod template that a dump removes",
                condition: "The other fields equal those of the manifest",
            },
            LimitKind::JobSpec => Self {
                bearing: Worse,
                summary: "a Job may reach its backoffLimit",
                not_simulated: "The limits and policies of a Job that the input lacks",
                condition: "One of its pods is interrupted",
            },
            LimitKind::JobRunTime => Self {
                bearing: Unmeasured,
                summary: "a Job may run for longer",
                not_simulated: "The real run time of a Job",
                condition: "[Simulated kubelets](controllers.md) finish the replacement of its pod",
            },
            LimitKind::JobDeadline => Self {
                bearing: Unmeasured,
                summary: "a Job may miss its deadline",
                not_simulated: "The time that a Job's pod needs when it starts over",
                condition: "The Job has `activeDeadlineSeconds`",
            },
            LimitKind::JobOverdue => Self {
                bearing: Worse,
                summary: "a Job's pod is replaced after its deadline",
                not_simulated: "Whether a Job finishes before the change",
                condition: "Its `activeDeadlineSeconds` end before an interrupted pod is replaced",
            },
            LimitKind::JobExitCode => Self {
                bearing: Unmeasured,
                summary: "a Job's pod may have another exit code",
                not_simulated: "How a container handles SIGTERM",
                condition: "A rule for exit codes in a `podFailurePolicy` can apply to an interrupted pod",
            },
            LimitKind::Starting => Self {
                bearing: Unmeasured,
                summary: "a starting pod may not become ready",
                not_simulated: "The outcome of a start that shows no error so far",
                condition: "The pod shares a workload or a budget with an affected pod",
            },
            LimitKind::FailingPod => Self {
                bearing: Better,
                summary: "a failing pod may recover",
                not_simulated: "Why a pod fails",
                condition: "A rollout creates pods that are identical to a [failing one](#availability)",
            },
            LimitKind::SlowStart => Self {
                bearing: Faster,
                summary: "pods may start faster",
                not_simulated: "The readiness of a replica before its last transition",
                condition: "The estimated start exceeds the probes' delays by over two minutes",
            },
            LimitKind::RolloutUnderWay => Self {
                bearing: Better,
                summary: "another rollout may make room",
                not_simulated: "The rollouts of unaffected workloads",
                condition: "A pod lacks room on nodes where such a rollout is starting pods",
            },
            LimitKind::LingeringTaint => Self {
                bearing: Better,
                summary: "a node has just become ready",
                not_simulated: "The removal of a taint that is already due",
                condition: "A pod lacks a node, and one that became ready within the last minute still has the taint \
                    `not-ready`",
            },
        }
    }
}
