//! What a simulation takes for granted when it acts on an object.

use std::fmt;
use std::sync::Arc;

use schedscope_api::autoscaling::GroupId;
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::{Pod, PodDisruptionBudget};
use schedscope_api::webhooks::{PodRequest, PodWebhook};
use schedscope_api::{NamespacedName, ObjectStore, Str};

use crate::causes::WorkloadName;
use crate::causes::outside::provisioner::csi_driver;
use crate::cluster::dependencies::claim_keys;

/// Something that the simulation did, and on which its verdict depends.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action<'a> {
    /// It created and admitted this pod.
    Creates(&'a Pod),
    /// It found a node for this pod, and provided its volumes.
    Binds(&'a Pod),
    /// It started this pod, which is new or replaces a ready one.
    Starts(&'a Pod),
    /// It continued a rollout because this pod became ready.
    Awaits(&'a Pod),
    /// It started or stopped a pod on this node.
    UsesKubelet(&'a Str),
    /// It evicted pods, or counted free capacity.
    CountsPods,
    /// It gave up an eviction because this budget never allows one. An operator's resource may own it or its pods.
    StopsAt(&'a PodDisruptionBudget, Option<&'a WorkloadName>),
    /// It rejected a pod or an eviction because this webhook had no serving pod.
    FailsToCall(&'a PodWebhook),
    /// It left a pod Pending that another node could take. It may be unknown whether this pool adds one.
    LeavesPending(Option<&'a GroupId>),
}

/// A pod's controller, or the pod if it has none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PodSource {
    pub(super) kind: Str,
    pub(super) key: NamespacedName,
}

/// A fact about the cluster that a simulated result requires.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(super) enum Assumption {
    /// The scheduler with this name runs.
    SchedulerRuns(Str),
    /// This controller creates its pods.
    ControllerActs(PodSource),
    /// Admission accepts these pods unchanged.
    AdmittedUnchanged(PodSource),
    /// The webhook with this name answers.
    WebhookAnswers(Str),
    /// The webhook with this name is called, and has no pods besides those of the input.
    WebhookFails(Str),
    /// The kubelet of this node starts and stops pods.
    KubeletRuns(Str),
    /// Nothing that is not simulated keeps these pods from being bound.
    BindingSucceeds(PodSource),
    /// The containers of these pods start.
    ContainersStart(PodSource),
    /// These pods become ready.
    BecomesReady(PodSource),
    /// This CSI driver provisions and attaches volumes.
    DriverRuns(Str),
    /// All pods of the nodes are in the input.
    PodsComplete,
    /// Nothing changes this budget or its pods when a node is cordoned.
    NoOperatorReactsToCordon(NamespacedName, Option<WorkloadName>),
    /// No node is added for a Pending pod, not even by this pool, whose answer is unknown.
    NoNodeAdded(Option<GroupId>),
}

impl Action<'_> {
    /// Returns what the action takes for granted. `objects` are those at the end of the simulation.
    pub(super) fn assumptions(self, objects: &ObjectStore, inventory: &Inventory) -> Vec<Assumption> {
        match self {
            Self::Creates(pod) => {
                let controller =
                    pod.metadata.controller().map(|_| Assumption::ControllerActs(PodSource::of(pod)));
                required_webhooks(PodRequest::Creation, pod, objects, inventory)
                    .chain(controller)
                    .chain([Assumption::AdmittedUnchanged(PodSource::of(pod))])
                    .collect()
            }
            Self::Binds(pod) => {
                let drivers = claim_keys(pod).filter_map(|claim| csi_driver(objects, &claim));
                let scheduler = Assumption::SchedulerRuns(pod.spec.scheduler_name.clone());
                let binding = Assumption::BindingSucceeds(PodSource::of(pod));
                let webhooks = required_webhooks(PodRequest::Binding, pod, objects, inventory);
                drivers.map(Assumption::DriverRuns).chain(webhooks).chain([scheduler, binding]).collect()
            }
            Self::Starts(pod) => vec![Assumption::ContainersStart(PodSource::of(pod))],
            Self::Awaits(pod) => vec![Assumption::BecomesReady(PodSource::of(pod))],
            Self::UsesKubelet(node) => vec![Assumption::KubeletRuns(node.clone())],
            Self::CountsPods => vec![Assumption::PodsComplete],
            Self::StopsAt(budget, operator) => {
                vec![Assumption::NoOperatorReactsToCordon(budget.metadata.key(), operator.cloned())]
            }
            Self::FailsToCall(webhook) => vec![Assumption::WebhookFails(webhook.name.clone())],
            Self::LeavesPending(pool) => vec![Assumption::NoNodeAdded(pool.cloned())],
        }
    }
}

/// Returns the assumptions that the webhooks answer, without which a request fails.
fn required_webhooks(
    request: PodRequest,
    pod: &Pod,
    objects: &ObjectStore,
    inventory: &Inventory,
) -> impl Iterator<Item = Assumption> {
    let all = inventory.pod_webhooks.values().flatten();
    let required = all.filter(move |it| !it.fails_open && it.intercepts(request, pod, objects));
    required.map(|webhook| Assumption::WebhookAnswers(webhook.name.clone()))
}

impl PodSource {
    pub(super) fn of(pod: &Pod) -> Self {
        match pod.metadata.controller() {
            Some(owner) => Self {
                kind: owner.kind.as_str().into(),
                key: NamespacedName::new(pod.metadata.namespace.clone(), owner.name.as_str()),
            },
            None => Self { kind: "Pod".into(), key: pod.key() },
        }
    }

    /// Returns the pods that have this source. It visits a whole namespace, so it must not allocate for each pod.
    pub(super) fn pods<'a>(&'a self, objects: &'a ObjectStore) -> impl Iterator<Item = &'a Arc<Pod>> {
        objects.pods_in(&self.key.namespace).filter(move |pod| match pod.metadata.controller() {
            Some(owner) => owner.name.as_str() == &*self.key.name && owner.kind.as_str() == &*self.kind,
            None => &*self.kind == "Pod" && pod.metadata.name == self.key.name,
        })
    }

    /// Whether two sources are equal, or are ReplicaSets that are named after the same Deployment.
    pub(super) fn has_same_workload(&self, other: &Self) -> bool {
        self == other || self.deployment().is_some_and(|it| other.deployment() == Some(it))
    }

    /// Whether this is the workload with this kind and key, or one of its ReplicaSets.
    pub(super) fn belongs_to(&self, kind: &str, key: &NamespacedName) -> bool {
        (*self.kind == *kind && self.key == *key)
            || (kind == "Deployment" && self.deployment() == Some((&*key.namespace, &*key.name)))
    }

    fn deployment(&self) -> Option<(&str, &str)> {
        if &*self.kind != "ReplicaSet" {
            return None;
        }
        let (name, _hash) = self.key.name.rsplit_once('-')?;
        Some((&*self.key.namespace, name))
    }
}

impl fmt::Display for PodSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.key)
    }
}

impl Assumption {
    /// Returns the stable name in JSON output.
    pub(super) fn code(&self) -> &'static str {
        self.into()
    }

    /// Returns the name of the object that the assumption is about.
    pub(super) fn object(&self) -> Option<String> {
        match self {
            Self::SchedulerRuns(name)
            | Self::KubeletRuns(name)
            | Self::DriverRuns(name)
            | Self::WebhookAnswers(name)
            | Self::WebhookFails(name) => Some(name.to_string()),
            Self::ControllerActs(source)
            | Self::AdmittedUnchanged(source)
            | Self::BindingSucceeds(source)
            | Self::ContainersStart(source)
            | Self::BecomesReady(source) => Some(source.to_string()),
            Self::NoOperatorReactsToCordon(budget, _) => Some(budget.to_string()),
            Self::PodsComplete | Self::NoNodeAdded(_) => None,
        }
    }

    /// Returns what is assumed, as a clause without the object's name.
    pub(super) const fn clause(&self) -> &'static str {
        match self {
            Self::SchedulerRuns(_) => "the scheduler runs",
            Self::ControllerActs(_) => "controllers create their pods",
            Self::AdmittedUnchanged(_) => "admission accepts new pods unchanged",
            Self::WebhookAnswers(_) => "admission webhooks answer",
            Self::WebhookFails(_) => "an admission webhook fails",
            Self::KubeletRuns(_) => "kubelets start and stop pods",
            Self::BindingSucceeds(_) => "pods that fit are bound",
            Self::ContainersStart(_) => "new pods start",
            Self::BecomesReady(_) => "new pods become ready",
            Self::DriverRuns(_) => "CSI drivers provide the volumes",
            Self::PodsComplete => "the input has all pods of the nodes",
            Self::NoOperatorReactsToCordon(..) => "no operator reacts to the cordon",
            Self::NoNodeAdded(_) => "no node is added",
        }
    }
}
