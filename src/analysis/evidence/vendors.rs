//! Recognizes a vendor, a driver, a device or a controller in the names, labels and taints of objects.

use schedscope_api::NamespacedName;
use schedscope_api::objects::{Node, ObjectMeta, Pod};
use schedscope_api::workloads::WorkloadKind;

use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

/// The parts of a domain that identify no vendor or driver.
const SHARED_WORDS: [&str; 6] = ["csi", "driver", "example", "k8s", "kubernetes", "x-k8s"];

/// The controllers that generate a workload for an object in another namespace, which no owner reference can name. Each
/// has the kind of that object, and the labels of the pods with its name and its namespace.
const GENERATORS: [(&str, &str, &str); 2] = [
    ("Service", "svccontroller.k3s.cattle.io/svcname", "svccontroller.k3s.cattle.io/svcnamespace"),
    (
        "Gateway",
        "gateway.envoyproxy.io/owning-gateway-name",
        "gateway.envoyproxy.io/owning-gateway-namespace",
    ),
];

/// Returns the object for which the workload of a pod is generated, if the pod's labels name one.
pub(crate) fn labeled_source(pod: &Pod) -> Option<WorkloadName> {
    let labels = &pod.metadata.labels;

    GENERATORS.iter().find_map(|(kind, name, namespace)| {
        let namespace = labels.get(*namespace).unwrap_or(&pod.metadata.namespace);
        let key = NamespacedName::new(namespace.clone(), labels.get(*name)?.clone());
        Some(WorkloadName { kind: (*kind).into(), key })
    })
}

/// Returns `nvidia` for `nvidia.com/gpu`.
pub(super) fn vendor_of(key: &str) -> Option<&str> {
    key.split_once('/')?.0.rsplit('.').nth(1).filter(|it| !SHARED_WORDS.contains(it))
}

/// Returns `ebs` for `ebs.csi.aws.com`, and `nfs` for `k8s-sigs.io/nfs-subdir-external-provisioner`.
pub(super) fn stem_of(driver: &str) -> Option<&str> {
    driver.rsplit('/').next()?.split(['.', '-']).find(|it| !SHARED_WORDS.contains(it))
}

/// Returns whether a name has the vendor or the kind of a device as a word.
fn mentions_device(name: &str, resource: &str) -> bool {
    let words = [vendor_of(resource), resource.rsplit('/').next(), Some("accelerator")];
    name.split(['-', '.', '/', '_']).any(|word| words.contains(&Some(word)))
}

/// Returns whether a node lists an extended resource, or is labeled or tainted after it or its vendor.
pub(super) fn suggests_device(node: &Node, resource: &str) -> bool {
    let labels = node.metadata.labels.iter().flat_map(|(key, value)| [key, value]);
    let mut names = labels.chain(node.spec.taints.iter().map(|taint| &taint.key));
    node.status.allocatable.contains_key(resource) || names.any(|name| mentions_device(name, resource))
}

/// Returns whether a node or a DaemonSet is named, labeled or tainted after an extended resource or its vendor.
pub(crate) fn has_sign_of_device(cluster: ClusterState<'_>, resource: &str) -> bool {
    let is_named =
        |it: &ObjectMeta| [&it.name, &it.namespace].iter().any(|name| mentions_device(name, resource));
    cluster
        .workloads
        .iter()
        .any(|it| it.workload.kind() == WorkloadKind::DaemonSet && is_named(&it.workload.metadata))
        || cluster.objects().nodes.values().any(|node| suggests_device(node, resource))
}
