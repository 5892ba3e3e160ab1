//! Why an autoscaler keeps a node that could be drained. The rules are those of their default flags.
//!
//! Sources: the FAQ of cluster-autoscaler, and <https://karpenter.sh/docs/concepts/disruption/>.

use std::fmt;

use schedscope_api::autoscaling::{Autoscaler, Consolidation, Fault, GroupId};
use schedscope_api::objects::Pod;
use schedscope_api::reported::{ObjectId, explains_kept_node};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::controllers::manager::is_half_requested;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome};
use schedscope_scheduler::framework::RequestOptions;

use super::estimator::{Estimator, PRIORITY_CUTOFF};
use super::pools::Pool;

const SAFE_TO_EVICT: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict";
const SAFE_VOLUMES: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";

/// What keeps an autoscaler from removing a node. `Display` gives full sentences, which are not sanitized.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case", prefix = "autoscaler-")]
pub enum ScaleDownBlocker {
    /// Karpenter's last Event on the node has this reason and message.
    Reported(Str, String),
    /// The disruption settings of this NodePool rule it out.
    Policy(GroupId, Consolidation),
    /// This pod prefers to be apart from others.
    Preference(NamespacedName),
    /// This group has its minimum or fixed size.
    MinSize(GroupId),
    /// The node's group is unknown. It may be this one, which has its minimum size.
    UnknownGroup(GroupId),
    /// This pod has no controller.
    BarePod(NamespacedName),
    /// This pod of `kube-system` has no PodDisruptionBudget.
    SystemPod(NamespacedName),
    /// This pod has an emptyDir or hostPath volume.
    LocalStorage(NamespacedName),
    /// At least half of the node's CPU or memory is requested.
    Utilization,
}

impl ScaleDownBlocker {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }

    /// Returns the first blocker of each kind for a node, apart from annotations, budgets and a lack of room.
    pub(crate) fn of(estimator: &Estimator<'_>, name: &Str) -> Vec<Self> {
        let objects = estimator.cluster.objects();
        let own = estimator.pools.iter().find(|pool| pool.has_member(name));
        let pool = own.or_else(|| estimator.pools.iter().find(|pool| pool.has_unknown_members()));
        let Some(Pool { group, .. }) = pool else { return Vec::new() };
        let Some(node) = objects.node(name) else { return Vec::new() };

        let mut pods = objects.pods.on_node(name);
        pods.retain(|pod| eviction_outcome(pod) != EvictionOutcome::NodeBound && !pod.is_terminating());

        let mut found = Vec::new();
        if group.autoscaler == Autoscaler::Karpenter {
            let reported = estimator.cluster.inventory.reported.get(&ObjectId::new("Node", "", name));
            let events = reported
                .iter()
                .flat_map(|it| &it.observations)
                .filter(|it| explains_kept_node("Node", &it.reason));
            found.extend(events.map(|it| Self::Reported(it.reason.clone(), it.message.clone())));
            match group.spec.rules.consolidation {
                _ if group.status.fault == Some(Fault::Static) => found.push(Self::MinSize(group.id())),
                Consolidation::WhenUnderutilized => found
                    .extend(pods.iter().filter(|it| prefers_spread(it)).map(|it| Self::Preference(it.key()))),
                Consolidation::WhenEmpty if pods.is_empty() => {}
                policy => found.push(Self::Policy(group.id(), policy)),
            }
        } else {
            let is_at_minimum = |pool: &&Pool| pool.group.status.target_size <= pool.group.spec.min;
            let mut possible =
                estimator.pools.iter().filter(|pool| pool.has_unknown_members() && pool.group.spec.min > 0);
            found.extend(match own {
                Some(pool) => is_at_minimum(&pool).then(|| Self::MinSize(group.id())),
                None => possible.find(is_at_minimum).map(|pool| Self::UnknownGroup(pool.group.id())),
            });

            found.extend(pods.iter().filter_map(|pod| Self::of_pod(estimator, pod)));

            let options = RequestOptions::from_gates(estimator.cluster.scheduler.gates());
            if is_half_requested(
                node,
                estimator.cluster.objects().pods.on_node(node.name()).iter().copied(),
                options,
            ) {
                found.push(Self::Utilization);
            }
        }

        found.sort();
        found.dedup_by_key(|it| it.code());
        found
    }

    /// Returns why cluster-autoscaler does not evict a pod.
    fn of_pod(estimator: &Estimator<'_>, pod: &Pod) -> Option<Self> {
        let annotation = |key: &str| pod.metadata.annotations.get(key).map_or("", |it| &**it);
        let budgets = &estimator.cluster.objects().pod_disruption_budgets;
        let has_local_storage = pod.spec.volumes.iter().any(|volume| {
            let is_local = volume.contains_key("hostPath")
                || volume.get("emptyDir").is_some_and(|it| it["medium"] != "Memory");
            is_local
                && !annotation(SAFE_VOLUMES)
                    .split(',')
                    .any(|name| volume.get("name").is_some_and(|it| *it == name))
        });

        if annotation(SAFE_TO_EVICT) == "true" || pod.priority() < PRIORITY_CUTOFF {
            None
        } else if pod.metadata.controller().is_none() {
            Some(Self::BarePod(pod.key()))
        } else if &*pod.metadata.namespace == "kube-system"
            && budgets.covering(&pod.metadata.namespace, &pod.metadata.labels).is_empty()
        {
            Some(Self::SystemPod(pod.key()))
        } else {
            has_local_storage.then(|| Self::LocalStorage(pod.key()))
        }
    }
}

fn prefers_spread(pod: &Pod) -> bool {
    pod.spec.affinity.iter().flat_map(|it| &it.pod_anti_affinity).any(|it| !it.preferred.is_empty())
        || pod.spec.topology_spread_constraints.iter().any(|it| it.when_unsatisfiable == "ScheduleAnyway")
}

impl fmt::Display for ScaleDownBlocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const BY_DEFAULT: &str = "By default, cluster-autoscaler keeps the node, because";
        match self {
            Self::Reported(reason, message) => {
                write!(f, "Karpenter last reported {reason}: {}.", message.trim_end_matches('.'))
            }
            Self::Policy(pool, Consolidation::WhenEmpty) => {
                write!(f, "Karpenter keeps the node, because {pool} consolidates only empty nodes.")
            }
            Self::Policy(pool, _) => write!(
                f,
                "Karpenter keeps the node, because spec.disruption of {pool} allows no consolidation."
            ),
            Self::Preference(pod) => write!(
                f,
                "Karpenter may keep the node: by default, it does not consolidate against the preferred anti-affinity or spread of {pod}."
            ),
            Self::MinSize(pool) => {
                write!(f, "{} keeps the node, because {pool} is at its minimum size.", pool.autoscaler)
            }
            Self::UnknownGroup(pool) => write!(
                f,
                "The node's group is unknown. If it is {pool}, cluster-autoscaler keeps it for the minimum size."
            ),
            Self::BarePod(pod) => write!(f, "{BY_DEFAULT} {pod} has no controller."),
            Self::SystemPod(pod) => write!(
                f,
                "cluster-autoscaler may keep the node, because {pod} has no PodDisruptionBudget. Recent versions evict such a pod once it is an hour old."
            ),
            Self::LocalStorage(pod) => write!(
                f,
                "{BY_DEFAULT} {pod} has an emptyDir or hostPath volume. If its data can be lost, annotate the pod template with {SAFE_TO_EVICT}=true."
            ),
            Self::Utilization => write!(f, "{BY_DEFAULT} at least half of its CPU or memory is requested."),
        }
    }
}
