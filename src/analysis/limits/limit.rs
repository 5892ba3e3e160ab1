//! The limits that a run has reached, and the sentences that describe them.

use std::fmt::{self, Display, Formatter};

use schedscope_api::omissions::UnreadConfiguration;
use schedscope_api::time::format_age;
use schedscope_api::url::mask_urls;
use schedscope_api::{Duration, NamespacedName, Str};

use super::table::LimitRow;
use crate::causes::WorkloadName;

/// Something that is not simulated, with the objects for which it can change the answer. `Display` gives full
/// sentences, which are not sanitized.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, strum::EnumDiscriminants)]
#[strum_discriminants(
    name(LimitKind),
    doc = "A row in the table of what is not simulated.",
    derive(strum::IntoStaticStr, strum::VariantArray, strum::VariantNames),
    strum(serialize_all = "kebab-case")
)]
pub enum Limit {
    /// This plugin does not run, and can reject a pod that gets a node.
    OmittedPlugin(String),
    /// The extender with this URL is not called, and can reject a pod that gets a node.
    OmittedExtender(String),
    /// The default configuration stands in for that of the cluster.
    UnreadConfiguration(UnreadConfiguration),
    /// This file may have objects of any kind that are not loaded.
    SkippedFile(String),
    /// The input shows no member of etcd, and the majority of the control plane nodes is lost.
    EtcdMembers {
        /// The control plane nodes that still work.
        n_left: usize,
        /// All control plane nodes.
        n_nodes: usize,
    },
    /// So many nodes of a zone are not ready that the node controller stops or slows its evictions.
    EvictionRate {
        /// The zone, or `None` for the nodes without one.
        zone: Option<Str>,
        /// The nodes that are not ready.
        n_unready: usize,
        /// All nodes of the zone.
        n_nodes: usize,
    },
    /// This webhook is called for an eviction of the drain.
    EvictionWebhook(Str),
    /// This webhook for evictions fails closed, and the drain evicts all of its ready pods.
    EvictionWebhookRestarts(Str),
    /// This ValidatingAdmissionPolicy has not yet admitted a pod like that of this workload.
    AdmissionPolicy(Str, WorkloadName),
    /// This validating webhook has not yet admitted a pod like that of this workload.
    AdmissionWebhook(Str, WorkloadName),
    /// The input does not show the pods of this webhook, which fails closed.
    WebhookEndpoints(Str),
    /// This mutating webhook fails open, and has no ready pod at some time while this workload gets a new one.
    SkippedWebhook(Str, WorkloadName),
    /// The first pods of this workload lack this container, which some others in their namespace get.
    PossibleSidecar(WorkloadName, Str),
    /// The first pods of this workload have this container, because all others in their namespace get it.
    PresumedSidecar(WorkloadName, Str),
    /// A pod of this workload does not run with the node selector of its namespace, which a running pod lacks.
    NamespaceSelector(WorkloadName),
    /// A new pod is in this namespace, which does not exist.
    MissingNamespace(Str),
    /// A new pod of this workload has this priority, and not that of its class.
    ExplicitPriority(WorkloadName, i32),
    /// This ResourceQuota lacks room under this name if all of the objects in a manifest that it counts are new.
    ObjectQuota(NamespacedName, Str),
    /// A fix changes this container of a workload that is not in the input. Admission may have added it.
    InferredContainer(WorkloadName, Str),
    /// A pod of this workload needs a volume of this CSI driver that is attached to another node. The simulation
    /// assumes that moving the volume takes no time.
    VolumeAttachment(WorkloadName, Str),
    /// A pod of this workload returns with a revision that no ready pod has, and perhaps with this other image.
    UntriedRevision(WorkloadName, Option<Str>),
    /// A pod of this workload needs this image on a node of which the input does not list all images.
    LocalImage(WorkloadName, Str),
    /// A pod of this workload sets this sysctl on a node where no running pod does.
    UnsafeSysctl(WorkloadName, Str),
    /// The manifest of this workload lacks `replicas`, which the last applied one had.
    AppliedReplicas(WorkloadName),
    /// The rollout of this StatefulSet may replace several pods at a time.
    MaxUnavailable(WorkloadName),
    /// The manifest of this workload lowers the replicas that this HorizontalPodAutoscaler has set.
    AutoscaledReplicas(WorkloadName, Str),
    /// All pods of this workload are replaced with ones that have no readiness probe, and this Service selects them.
    ReadinessProbe(WorkloadName, Str),
    /// The controller of this custom workload replaces its pods.
    CustomRollout(WorkloadName),
    /// The template of this workload equals that of its manifest, as far as the dump has it.
    HiddenChange(WorkloadName),
    /// The input lacks this Job, whose pod is interrupted.
    JobSpec(WorkloadName),
    /// Simulated kubelets finish the work of an interrupted pod of this Job.
    JobRunTime(WorkloadName),
    /// A pod of this Job starts over, and the Job has a deadline.
    JobDeadline(WorkloadName),
    /// A pod of this Job is replaced only after the Job's deadline.
    JobOverdue(WorkloadName),
    /// A rule for exit codes can apply to an interrupted pod of this Job.
    JobExitCode(WorkloadName),
    /// A pod of this workload is starting in the input, and becomes ready in the simulation.
    Starting(WorkloadName),
    /// A pod of this workload fails in the input, and so do the identical pods of its rollout.
    FailingPod(WorkloadName),
    /// The replicas of this workload seem to have taken this unusually long to start.
    SlowStart(WorkloadName, Duration),
    /// A pod lacks room, and this other workload is replacing its pods on nodes that it selects.
    RolloutUnderWay(WorkloadName),
    /// A pod is unschedulable, and this node has just become ready but still has its not-ready taint.
    LingeringTaint(Str),
}

impl Limit {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        LimitKind::from(self).into()
    }

    /// Returns the limit's row in the table.
    pub fn row(&self) -> LimitRow {
        LimitRow::of(self.into())
    }

    /// Returns the workload that it is about, unless it is about the cluster.
    pub const fn workload(&self) -> Option<&WorkloadName> {
        match self {
            Self::OmittedPlugin(_)
            | Self::OmittedExtender(_)
            | Self::UnreadConfiguration(_)
            | Self::SkippedFile(_)
            | Self::MissingNamespace(_)
            | Self::ObjectQuota(..)
            | Self::EtcdMembers { .. }
            | Self::EvictionRate { .. }
            | Self::EvictionWebhook(_)
            | Self::EvictionWebhookRestarts(_)
            | Self::WebhookEndpoints(_)
            | Self::LingeringTaint(_) => None,
            Self::AdmissionPolicy(_, workload)
            | Self::AdmissionWebhook(_, workload)
            | Self::SkippedWebhook(_, workload)
            | Self::PossibleSidecar(workload, _)
            | Self::PresumedSidecar(workload, _)
            | Self::NamespaceSelector(workload)
            | Self::ExplicitPriority(workload, _)
            | Self::InferredContainer(workload, _)
            | Self::VolumeAttachment(workload, _)
            | Self::UntriedRevision(workload, _)
            | Self::LocalImage(workload, _)
            | Self::UnsafeSysctl(workload, _)
            | Self::AppliedReplicas(workload)
            | Self::MaxUnavailable(workload)
            | Self::AutoscaledReplicas(workload, _)
            | Self::ReadinessProbe(workload, _)
            | Self::CustomRollout(workload)
            | Self::HiddenChange(workload)
            | Self::JobSpec(workload)
            | Self::JobRunTime(workload)
            | Self::JobDeadline(workload)
            | Self::JobOverdue(workload)
            | Self::JobExitCode(workload)
            | Self::Starting(workload)
            | Self::FailingPod(workload)
            | Self::SlowStart(workload, _)
            | Self::RolloutUnderWay(workload) => Some(workload),
        }
    }
}

impl Display for Limit {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let workload = self.workload().map(|it| format!("{it} in {}", it.key.namespace)).unwrap_or_default();

        let sentences = match self {
            Self::OmittedPlugin(name) => {
                format!("Plugin {name} does not run, and can reject a pod that gets a node.")
            }
            Self::OmittedExtender(url) => {
                format!("Extender {url} is not called, and can reject a pod that gets a node.")
            }
            Self::UnreadConfiguration(UnreadConfiguration { pod, path }) => format!(
                "The scheduler {pod} may reject a pod that the default configuration places. Pass a copy of {path} with \
                 --config."
            ),
            Self::SkippedFile(file) => {
                format!("The objects in {file} are not loaded, and can change the result.")
            }

            Self::EtcdMembers { n_left, n_nodes } => format!(
                "The input does not show where etcd runs. If that is on the control plane nodes, {n_left} of {n_nodes} \
                 members remain, and the cluster stops. Check --etcd-servers of kube-apiserver."
            ),
            Self::EvictionRate { zone, n_unready, n_nodes } => format!(
                "With {n_unready} of {n_nodes} nodes{} not ready, the node controller stops evicting their pods, or \
                 evicts slowly if there are more than 50 nodes. The pods are replaced once you delete the nodes.",
                zone.as_ref().map(|it| format!(" in zone {it}")).unwrap_or_default()
            ),

            Self::EvictionWebhook(name) => format!("Webhook {name} can refuse evictions, and is not called."),
            Self::EvictionWebhookRestarts(name) => format!(
                "Webhook {name} has to allow evictions, and all of its own pods are evicted. If kubectl fails to call \
                 it, repeat the drain once one is ready again."
            ),
            Self::AdmissionPolicy(name, _) => format!(
                "ValidatingAdmissionPolicy {name} is not evaluated, and has admitted no such pod of {workload} yet."
            ),
            Self::AdmissionWebhook(name, _) => {
                format!("Webhook {name} is not called, and has admitted no such pod of {workload} yet.")
            }
            Self::WebhookEndpoints(name) => format!(
                "Webhook {name} has to admit pods, and the input lacks the Service that shows whether it keeps a ready \
                 pod. Add the output of: kubectl get services -A -o yaml"
            ),
            Self::SkippedWebhook(name, _) => format!(
                "Webhook {name} loses all of its ready pods, and its failures are ignored. A new pod of {workload} may \
                 then lack what it adds, such as a sidecar. Move the webhook's pods first."
            ),

            Self::PossibleSidecar(_, name) => {
                format!(
                    "Admission adds the container {name} to some pods of its namespace, and may add it to {workload}."
                )
            }
            Self::PresumedSidecar(_, name) => {
                format!(
                    "{workload} is assumed to get the container {name}, as all other workloads of its namespace do."
                )
            }
            Self::NamespaceSelector(_) => format!(
                "{workload} is assumed to get the node selector of its namespace, although a running pod lacks it. Check \
                 that kube-apiserver has the admission plugin PodNodeSelector."
            ),
            Self::MissingNamespace(name) => {
                format!(
                    "The namespace {name} does not exist, so kubectl apply fails. Add it to the manifest."
                )
            }
            Self::ExplicitPriority(_, priority) => format!(
                "{workload} sets spec.priority to {priority}, which an API server refuses. Set only priorityClassName."
            ),
            Self::ObjectQuota(quota, resource) => format!(
                "ResourceQuota {quota} has no room for the {resource} of the change, unless they exist already or others \
                 are deleted first. Check its usage with kubectl describe quota."
            ),
            Self::InferredContainer(_, name) => format!(
                "The input has only the pods of {workload}. If admission adds the container {name}, the template lacks \
                 it, and the patch fails."
            ),

            Self::VolumeAttachment(_, driver) => format!(
                "The volume of {workload} is assumed to need no attachment, because the input shows none. To check \
                 that for the driver {driver}, add the output of: kubectl get csidrivers -o yaml"
            ),
            Self::UntriedRevision(_, image) => format!(
                "{workload} returns with a revision that no ready pod has{}, so this is also a release.",
                image.as_ref().map(|it| format!(" (image {})", mask_urls(it))).unwrap_or_default()
            ),
            Self::LocalImage(_, image) => format!(
                "{workload} starts only if its new node has the image {}, whose imagePullPolicy is Never.",
                mask_urls(image)
            ),
            Self::UnsafeSysctl(_, name) => {
                format!(
                    "{workload} starts only if the kubelet has the sysctl {name} in allowedUnsafeSysctls."
                )
            }

            Self::AppliedReplicas(_) => format!(
                "The last applied manifest of {workload} had replicas, and this one does not, so kubectl apply resets \
                 it to 1. To keep the number, first remove the field with kubectl apply edit-last-applied."
            ),
            Self::MaxUnavailable(_) => format!(
                "The pods of {workload} are replaced one at a time. With the feature gate MaxUnavailableStatefulSet, \
                 its maxUnavailable lets more of them be down."
            ),
            Self::AutoscaledReplicas(_, autoscaler) => format!(
                "The manifest overrides the replicas that HorizontalPodAutoscaler {autoscaler} has set for {workload}. \
                 Leave them to the autoscaler: remove the field from the manifest and from the last applied one."
            ),
            Self::ReadinessProbe(_, service) => format!(
                "{workload} has no readiness probe, so its old pods are deleted whether or not the new ones answer \
                 the requests to Service {service}."
            ),
            Self::CustomRollout(_) => {
                format!(
                    "{workload} is simulated like a built-in workload, without its own steps, pauses and checks."
                )
            }
            Self::HiddenChange(_) => format!(
                "The pod template of {workload} is assumed to be unchanged, because a dump has no env, args or \
                 annotations. --live compares them."
            ),

            Self::JobSpec(_) => format!(
                "The input has only the pods of {workload}. An interrupted pod counts as a failure, so the Job fails \
                 if its backoffLimit allows no more. Check that with an input that has the Job."
            ),
            Self::JobRunTime(_) => format!(
                "Pods of {workload} finish after a simulated run time, which frees their room. To check the change \
                 while they run, leave out the simulated kubelets."
            ),
            Self::JobDeadline(_) => format!(
                "A pod of {workload} starts over, and the Job fails unless it finishes within activeDeadlineSeconds."
            ),
            Self::JobOverdue(_) => format!(
                "The activeDeadlineSeconds of {workload} end before its pod is replaced, so the Job fails unless that \
                 pod has finished before the change."
            ),
            Self::JobExitCode(_) => format!(
                "An interrupted pod of {workload} is assumed to exit with 143 or 137, whichever its podFailurePolicy \
                 treats worse. With another exit code, another rule may apply."
            ),

            Self::Starting(_) => format!("{workload} has a starting pod, which is assumed to become ready."),
            Self::FailingPod(_) => format!(
                "A pod of {workload} fails now, so an identical one is expected to fail too. It may become ready if \
                 the cause is outside its template, as in a ConfigMap that you have corrected."
            ),
            Self::SlowStart(_, time) => format!(
                "{workload} is assumed to take {} to start. If its readiness has flapped, it starts faster.",
                format_age(*time)
            ),
            Self::RolloutUnderWay(_) => {
                format!("The rollout of {workload} can change what fits. Check again when it has finished.")
            }
            Self::LingeringTaint(node) => {
                format!("Node {node} has just become ready. Check again when its taint not-ready is gone.")
            }
        };
        f.write_str(&sentences)
    }
}
