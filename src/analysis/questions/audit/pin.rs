//! Why a node has to stay, and the reasons that need no simulation.

use std::collections::BTreeMap;

use schedscope_api::autoscaling::{Fault, GroupId, NodeGroup};
use schedscope_api::label::HOSTNAME;
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::Node;
use schedscope_api::{NamespacedName, ObjectStore, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome};

use super::disruption::Disruption;
use crate::autoscaling::Pool;
use crate::cluster::control_plane::ComponentState;
use crate::whatif::{Problem, autoscaler_annotations, has_host_data};

/// Why a node is not among those that can be removed.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Pin {
    /// It runs a component of the control plane.
    ControlPlane,
    /// It holds the data of this PersistentVolume.
    LocalVolume(Str),
    /// This pod may have data in a hostPath volume.
    #[strum(serialize = "hostpath")]
    HostData(NamespacedName),
    /// The node or one of its pods has this annotation against scale-down, as `KEY=VALUE`.
    Annotation(String),
    /// Its drain alone has this problem.
    Drain(Problem),
    /// Its removal has this problem once the removable nodes are gone.
    Needed(Problem),
    /// Without it and the removable nodes, this check has this new problem.
    CheckFails(Disruption, Problem),
    /// Its group, or one that it may belong to, would fall below its minimum size.
    MinSize(GroupId),
    /// It is the last node of its zone, or the last one without a zone.
    LastInZone,
    /// Karpenter does not manage it, and its pods would move to nodes that Karpenter can take away.
    FixedCapacity,
    /// No order that includes it was verified.
    NotVerified,
    /// It can be drained alone, but is not among the emptiest [`max_candidates`](super::AuditQuery::max_candidates).
    NotTried,
}

impl Pin {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }
}

/// Returns the volumes that have had a claim and require one value of a node label, by that value.
pub(super) fn local_volumes(objects: &ObjectStore) -> BTreeMap<Str, Str> {
    let used = objects.persistent_volumes.values().filter(|volume| volume.spec.claim_ref.is_some());
    let local = used.filter_map(|volume| {
        let selector =
            ParsedNodeSelector::lenient(volume.spec.node_affinity.as_ref()?.required.as_ref()?, "");
        let (_, [value]) = selector.required_label()? else { return None };
        Some((value.clone(), volume.metadata.name.clone()))
    });
    local.collect()
}

/// Returns a reason to keep a node that a simulated drain does not reveal: it is part of the control plane, has local
/// data, or it or one of its pods is annotated against scale-down.
pub(super) fn inherent_pin(
    cluster: &Sandbox,
    node: &Node,
    local_volumes: &BTreeMap<Str, Str>,
) -> Option<Pin> {
    let objects = cluster.api().objects();
    let name = node.name();
    let components = ComponentState::affected(objects, cluster.inventory(), &[(name.clone(), false)].into());
    if components.iter().any(|it| it.after < it.before)
        || objects.nodes.control_plane().any(|it| it.name() == name)
    {
        return Some(Pin::ControlPlane);
    }

    if let Some(volume) = local_volumes.get(name).or_else(|| local_volumes.get(node.label(HOSTNAME)?)) {
        return Some(Pin::LocalVolume(volume.clone()));
    }

    let mut pods = objects.pods.on_node(name);
    pods.retain(|pod| eviction_outcome(pod) != EvictionOutcome::NodeBound);
    let mut annotated = [&node.metadata].into_iter().chain(pods.iter().map(|pod| &pod.metadata));
    let annotation = annotated.find_map(|it| autoscaler_annotations(&it.annotations).next());
    annotation
        .map(Pin::Annotation)
        .or_else(|| Some(Pin::HostData(pods.iter().find(|pod| has_host_data(pod))?.key())))
}

/// Returns a pool that may fall below its minimum if `node` is removed after the `removed` ones.
pub(super) fn minimum_pin(pools: &[Pool], removed: &[Str], node: &Str) -> Option<Pin> {
    let may_have = |pool: &Pool, node: &Str| {
        pool.has_member(node)
            || pool.has_unknown_members() && !pools.iter().any(|other| other.has_member(node))
    };
    let is_at_minimum = |pool: &&Pool| {
        let NodeGroup { spec, status, .. } = &pool.group;
        let n_spare = status.target_size.saturating_sub(spec.min) as usize;
        let n_removed = removed.iter().filter(|it| may_have(pool, it)).count();
        status.fault == Some(Fault::Static) || spec.min > 0 && n_removed >= n_spare
    };

    pools
        .iter()
        .filter(|pool| may_have(pool, node))
        .find(is_at_minimum)
        .map(|pool| Pin::MinSize(pool.group.id()))
}
