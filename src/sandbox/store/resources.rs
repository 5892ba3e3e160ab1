//! The API resources that the sandbox stores, as listed by discovery.
//!
//! Names, groups and versions match the default versions of kube-apiserver v1.36. A resource that the
//! scheduler reads has the [`Kind`] of its projection; the others are stored only in unstructured form.

use schedscope_api::Kind;

/// An API resource and its kind.
#[derive(Debug, PartialEq, Eq)]
pub struct Resource {
    /// The API group; empty for the core group.
    pub group: &'static str,
    /// The API version within the group.
    pub version: &'static str,
    /// The kind of the resource's objects.
    pub kind: &'static str,
    /// The plural name used in URLs.
    pub plural: &'static str,
    /// Short names that kubectl accepts.
    pub short_names: &'static [&'static str],
    /// Whether the resource is namespaced.
    pub is_namespaced: bool,
    /// Whether `kubectl get all` includes the resource.
    pub is_in_all: bool,
    /// Whether the resource has a `status` subresource.
    pub has_status: bool,
    /// Whether the resource has a `scale` subresource.
    pub has_scale: bool,
    /// The kind of the projection, if the scheduler reads this resource.
    pub projection: Option<Kind>,
}

/// Identifies a [`Resource`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ResourceId(usize);

const fn resource(
    group: &'static str,
    version: &'static str,
    kind: &'static str,
    plural: &'static str,
) -> Resource {
    Resource {
        group,
        version,
        kind,
        plural,
        short_names: &[],
        is_namespaced: true,
        is_in_all: false,
        has_status: false,
        has_scale: false,
        projection: None,
    }
}

const fn core(kind: &'static str, plural: &'static str) -> Resource {
    resource("", "v1", kind, plural)
}

impl Resource {
    /// Returns the `apiVersion` used in manifests.
    pub fn api_version(&self) -> String {
        if self.group.is_empty() {
            self.version.to_owned()
        } else {
            format!("{}/{}", self.group, self.version)
        }
    }

    /// Returns the group-qualified name used in API server errors, such as `pods` or `deployments.apps`.
    pub fn qualified(&self) -> String {
        if self.group.is_empty() { self.plural.to_owned() } else { format!("{}.{}", self.plural, self.group) }
    }

    /// Returns the kind, qualified with its group unless that is the core group.
    pub fn qualified_kind(&self) -> String {
        if self.group.is_empty() { self.kind.to_owned() } else { format!("{}.{}", self.kind, self.group) }
    }

    const fn short(mut self, names: &'static [&'static str]) -> Self {
        self.short_names = names;
        self
    }

    const fn cluster_scoped(mut self) -> Self {
        self.is_namespaced = false;
        self
    }

    const fn status(mut self) -> Self {
        self.has_status = true;
        self
    }

    /// Adds the `scale` subresource. Every scalable resource also has a status and is in `kubectl get all`.
    const fn scalable(mut self) -> Self {
        self.has_scale = true;
        self.status().in_all()
    }

    const fn in_all(mut self) -> Self {
        self.is_in_all = true;
        self
    }

    const fn projection(mut self, kind: Kind) -> Self {
        self.projection = Some(kind);
        self
    }
}

const APPS: &str = "apps";
const STORAGE: &str = "storage.k8s.io";
const DEVICES: &str = "resource.k8s.io";
const SCHEDULING: &str = "scheduling.k8s.io";
const RBAC: &str = "rbac.authorization.k8s.io";
const NETWORKING: &str = "networking.k8s.io";

/// All resources, ordered by API group.
const RESOURCES: &[Resource] = &[
    core("Namespace", "namespaces").short(&["ns"]).cluster_scoped().status().projection(Kind::Namespace),
    core("Node", "nodes").short(&["no"]).cluster_scoped().status().projection(Kind::Node),
    core("Pod", "pods").short(&["po"]).status().in_all().projection(Kind::Pod),
    core("Service", "services").short(&["svc"]).status().in_all().projection(Kind::Service),
    core("ReplicationController", "replicationcontrollers")
        .short(&["rc"])
        .scalable()
        .projection(Kind::ReplicationController),
    core("PersistentVolume", "persistentvolumes")
        .short(&["pv"])
        .cluster_scoped()
        .status()
        .projection(Kind::PersistentVolume),
    core("PersistentVolumeClaim", "persistentvolumeclaims")
        .short(&["pvc"])
        .status()
        .projection(Kind::PersistentVolumeClaim),
    core("ConfigMap", "configmaps").short(&["cm"]),
    core("Secret", "secrets"),
    core("ServiceAccount", "serviceaccounts").short(&["sa"]),
    core("Endpoints", "endpoints").short(&["ep"]),
    core("ResourceQuota", "resourcequotas").short(&["quota"]).status().projection(Kind::ResourceQuota),
    core("LimitRange", "limitranges").short(&["limits"]).projection(Kind::LimitRange),
    core("PodTemplate", "podtemplates"),
    core("Event", "events").short(&["ev"]),
    resource(APPS, "v1", "Deployment", "deployments").short(&["deploy"]).scalable(),
    resource(APPS, "v1", "ReplicaSet", "replicasets").short(&["rs"]).scalable().projection(Kind::ReplicaSet),
    resource(APPS, "v1", "StatefulSet", "statefulsets")
        .short(&["sts"])
        .scalable()
        .projection(Kind::StatefulSet),
    resource(APPS, "v1", "DaemonSet", "daemonsets").short(&["ds"]).status().in_all(),
    resource(APPS, "v1", "ControllerRevision", "controllerrevisions"),
    resource("autoscaling", "v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers")
        .short(&["hpa"])
        .status()
        .in_all(),
    resource("batch", "v1", "Job", "jobs").status().in_all(),
    resource("batch", "v1", "CronJob", "cronjobs").short(&["cj"]).status().in_all(),
    resource("coordination.k8s.io", "v1", "Lease", "leases"),
    resource("discovery.k8s.io", "v1", "EndpointSlice", "endpointslices"),
    resource("events.k8s.io", "v1", "Event", "events").short(&["ev"]),
    resource(NETWORKING, "v1", "Ingress", "ingresses").short(&["ing"]).status(),
    resource(NETWORKING, "v1", "IngressClass", "ingressclasses").cluster_scoped(),
    resource(NETWORKING, "v1", "NetworkPolicy", "networkpolicies").short(&["netpol"]),
    resource("node.k8s.io", "v1", "RuntimeClass", "runtimeclasses")
        .cluster_scoped()
        .projection(Kind::RuntimeClass),
    resource("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets")
        .short(&["pdb"])
        .status()
        .projection(Kind::PodDisruptionBudget),
    resource(RBAC, "v1", "ClusterRole", "clusterroles").cluster_scoped(),
    resource(RBAC, "v1", "ClusterRoleBinding", "clusterrolebindings").cluster_scoped(),
    resource(RBAC, "v1", "Role", "roles"),
    resource(RBAC, "v1", "RoleBinding", "rolebindings"),
    resource(DEVICES, "v1", "DeviceClass", "deviceclasses").cluster_scoped().projection(Kind::DeviceClass),
    resource(DEVICES, "v1", "DeviceTaintRule", "devicetaintrules")
        .cluster_scoped()
        .status()
        .projection(Kind::DeviceTaintRule),
    resource(DEVICES, "v1", "ResourceClaim", "resourceclaims").status().projection(Kind::ResourceClaim),
    resource(DEVICES, "v1", "ResourceClaimTemplate", "resourceclaimtemplates")
        .projection(Kind::ResourceClaimTemplate),
    resource(DEVICES, "v1", "ResourceSlice", "resourceslices")
        .cluster_scoped()
        .projection(Kind::ResourceSlice),
    resource(SCHEDULING, "v1", "PriorityClass", "priorityclasses")
        .short(&["pc"])
        .cluster_scoped()
        .projection(Kind::PriorityClass),
    resource(SCHEDULING, "v1alpha2", "PodGroup", "podgroups").status().projection(Kind::PodGroup),
    resource(STORAGE, "v1", "StorageClass", "storageclasses")
        .short(&["sc"])
        .cluster_scoped()
        .projection(Kind::StorageClass),
    resource(STORAGE, "v1", "CSIDriver", "csidrivers").cluster_scoped().projection(Kind::CSIDriver),
    resource(STORAGE, "v1", "CSINode", "csinodes").cluster_scoped().projection(Kind::CSINode),
    resource(STORAGE, "v1", "CSIStorageCapacity", "csistoragecapacities")
        .projection(Kind::CSIStorageCapacity),
    resource(STORAGE, "v1", "VolumeAttachment", "volumeattachments")
        .cluster_scoped()
        .status()
        .projection(Kind::VolumeAttachment),
];

impl ResourceId {
    /// The `pods` resource.
    pub const PODS: Self = Self(2);

    /// Returns all resource IDs in table order.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..RESOURCES.len()).map(Self)
    }

    pub(super) fn namespaced() -> impl Iterator<Item = Self> {
        Self::all().filter(|id| id.get().is_namespaced)
    }

    /// Looks up a resource by group and plural name.
    pub fn of(group: &str, plural: &str) -> Option<Self> {
        Self::all().find(|id| id.get().group == group && id.get().plural == plural)
    }

    /// Looks up a resource by a manifest's `apiVersion` and `kind`.
    pub fn of_kind(api_version: &str, kind: &str) -> Option<Self> {
        Self::all().find(|id| id.get().kind == kind && id.get().api_version() == api_version)
    }

    /// Looks up the resource of a kind that the scheduler reads.
    pub fn from_projection_kind(kind: Kind) -> Option<Self> {
        Self::all().find(|id| id.get().projection == Some(kind))
    }

    /// Returns the resource's description.
    pub fn get(self) -> &'static Resource {
        const NONE: Resource = resource("", "", "", "");
        RESOURCES.get(self.0).unwrap_or(&NONE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_that_the_scheduler_reads_is_a_resource() {
        for kind in Kind::ALL {
            let resource = ResourceId::from_projection_kind(*kind).unwrap().get();
            assert_eq!(resource.api_version(), kind.api_version());
            assert_eq!(resource.plural, kind.resource());
            assert_eq!(resource.kind, kind.as_str());
            assert_eq!(resource.is_namespaced, kind.is_namespaced(), "{kind}");
        }
    }

    #[test]
    fn resource_names_are_unique() {
        assert_eq!(ResourceId::of("", "pods"), Some(ResourceId::PODS));
        for id in ResourceId::all() {
            let resource = id.get();
            assert_eq!(ResourceId::of(resource.group, resource.plural), Some(id));
            assert_eq!(ResourceId::of_kind(&resource.api_version(), resource.kind), Some(id));
        }
    }
}
