//! Reads the objects of Karpenter and cluster-autoscaler from value trees.

use serde::Deserialize as _;

use super::decode::{DecodeError, Decoder};
use super::error::path_text;
use super::facts::is_stored;
use super::item::Item;
use super::tree::{Node, get_path, items, text_at};
use crate::autoscaling::{
    Autoscaler, Autoscaling, Fault, GroupId, NAMESPACES, NodeClaim, NodeGroup, NodePool, STATUS_CONFIG_MAP,
    Status,
};
use crate::conversion::api_group;

/// Returns what an object shows of an autoscaler, or the error of an invalid NodeClaim. An invalid pool has a fault.
pub(super) fn read(
    nodes: &[Node<'_>],
    root: usize,
    version: &str,
    kind: &str,
) -> Option<Result<Item, DecodeError>> {
    let name = text_at(nodes, root, &["metadata", "name"])?;
    let found = match (api_group(version), kind) {
        ("karpenter.sh", "NodePool") => Autoscaling::of_groups([pool(nodes, root, version, name)]),
        ("karpenter.sh", "NodeClaim") => match NodeClaim::deserialize(Decoder::new(nodes, root)) {
            Ok(claim) => Autoscaling { claims: [(name.into(), claim)].into(), ..Autoscaling::default() },
            Err(error) => return Some(Err(error)),
        },
        ("karpenter.k8s.aws", "EC2NodeClass") | ("eks.amazonaws.com", "NodeClass") => {
            let subnets = items(nodes, get_path(nodes, root, &["status", "subnets"])?);
            let zones = subnets.filter_map(|subnet| Some(text_at(nodes, subnet, &["zone"])?.into()));
            Autoscaling { class_zones: [(name.into(), zones.collect())].into(), ..Autoscaling::default() }
        }
        ("", "ConfigMap") if name == STATUS_CONFIG_MAP => {
            let namespace = text_at(nodes, root, &["metadata", "namespace"]).unwrap_or("default");
            if !NAMESPACES.contains(&namespace) {
                return Some(Ok(Item::UntrustedStatus(namespace.into())));
            }

            let status = text_at(nodes, root, &["data", "status"]).unwrap_or_default();
            Autoscaling::of_groups(Status::groups_in(status))
        }
        _ => return None,
    };

    Some(Ok(Item::Autoscaling(Box::new(found))))
}

fn pool(nodes: &[Node<'_>], root: usize, version: &str, name: &str) -> NodeGroup {
    match NodePool::deserialize(Decoder::new(nodes, root)) {
        Ok(pool) => pool.into_group(version == "karpenter.sh/v1" && is_stored(nodes, root)),
        Err(DecodeError { reason, mut path, .. }) => {
            path.reverse();
            let id = GroupId { autoscaler: Autoscaler::Karpenter, name: name.into() };
            let error = if path.is_empty() { reason } else { format!("{}: {reason}", path_text(&path)) };
            NodeGroup::faulty(id, Fault::Invalid(error))
        }
    }
}
