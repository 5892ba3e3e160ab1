//! The kinds that a pod's outcome depends on, and the direction in which missing objects can change it.

use schedscope_api::objects::{
    PersistentVolumeClaim, Pod, PodAffinityTerm, RESOURCE_DEVICE_CLASS_PREFIX, ResourceClaimSpec,
};
use schedscope_api::{Kind, NamespacedName, ObjectStore, Selector};
use schedscope_scheduler::config::{FeatureGates, Gate};
use schedscope_scheduler::framework::ReasonCode;
use schedscope_scheduler::plugins::helper::volumes;
pub(crate) use schedscope_scheduler::plugins::helper::volumes::claim_keys;
use schedscope_scheduler::plugins::names;

const VOLUME_PLUGINS: &[Lift] = &[
    Lift::Plugin(names::VOLUME_BINDING),
    Lift::Plugin(names::VOLUME_RESTRICTIONS),
    Lift::Plugin(names::VOLUME_ZONE),
    Lift::Plugin(names::NODE_VOLUME_LIMITS),
];
const DEVICE_PLUGINS: &[Lift] =
    &[Lift::Plugin(names::DYNAMIC_RESOURCES), Lift::Reason(ReasonCode::InsufficientExtendedResource)];
/// Inline volume sources that count toward the volume limit of a CSI driver.
const INLINE_DISKS: [&str; 6] =
    ["awsElasticBlockStore", "azureDisk", "cinder", "gcePersistentDisk", "portworxVolume", "vsphereVolume"];

/// How much a pod needs a kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// The pod refers to this object, which is not in the store.
    Object(NamespacedName),
    /// The pod cannot be evaluated without objects of the kind.
    Required,
    /// Objects of the kind decide the outcome if there are any.
    Optional,
    /// Objects of the kind change a detail, such as a limit that is rarely reached.
    Minor,
    /// Objects of the kind change the scores of nodes.
    Ranking,
}

/// A set of rejections that more objects of a kind can remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lift {
    /// All rejections by a plugin.
    Plugin(&'static str),
    /// The rejections for one reason.
    Reason(ReasonCode),
}

/// A kind that a pod's outcome depends on.
#[derive(Clone, Debug)]
pub(crate) struct Dependency {
    pub kind: Kind,
    pub need: Need,
    /// Whether more objects can change the outcome of a pod that fits.
    pub may_reject: bool,
    /// The rejections that more objects can remove.
    pub lifts: &'static [Lift],
    /// Whether only objects in the pod's namespace matter.
    pub is_local: bool,
}

/// Whether a pod has passed the admission of the cluster's API server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    /// The pod exists, or replaces one that does.
    Done,
    /// The pod is an additional copy of an admitted pod, so only a quota can change its outcome.
    Replica,
    /// The pod comes from a manifest.
    New,
}

/// Derives the dependencies of pods from an object store.
#[derive(Debug)]
pub(crate) struct Dependencies<'a> {
    objects: &'a ObjectStore,
    /// The affinity terms of assigned pods that select namespaces by label: the pods that each matches, and
    /// whether it rejects them or only changes their scores.
    terms: Vec<(Selector, Need)>,
    has_taint_rules: bool,
}

impl<'a> Dependencies<'a> {
    pub fn new(objects: &'a ObjectStore) -> Self {
        let mut terms = Vec::new();
        let assigned = objects.pods.assigned_with_references().values();
        for affinity in assigned.filter_map(|pod| pod.spec.affinity.as_ref()) {
            for (rules, need) in
                [(&affinity.pod_affinity, Need::Minor), (&affinity.pod_anti_affinity, Need::Required)]
            {
                let Some(rules) = rules else { continue };
                let required = rules.required.iter().map(|term| (term, need.clone()));
                let preferred = rules.preferred.iter().map(|it| (&it.pod_affinity_term, Need::Minor));
                for (term, need) in required.chain(preferred).filter(|(term, _)| selects_namespaces(term)) {
                    if let Ok(selector) = Selector::from_label_selector(term.label_selector.as_ref()) {
                        terms.push((selector, need));
                    }
                }
            }
        }
        Self { objects, terms, has_taint_rules: false }
    }

    /// Adds the kinds that the scheduler reads only with a feature gate.
    pub fn with_gates(self, gates: &FeatureGates) -> Self {
        Self { has_taint_rules: gates.is_enabled(Gate::DRADeviceTaintRules), ..self }
    }

    /// Returns the dependencies of a pod.
    pub fn of(&self, pod: &Pod, admission: Admission) -> Vec<Dependency> {
        let mut list =
            List { objects: self.objects, has_taint_rules: self.has_taint_rules, found: Vec::new() };
        list.add_placement(pod);
        list.add_namespaces(pod, &self.terms);
        list.add_volumes(pod);
        list.add_devices(pod);
        list.add_admission(pod, admission);
        list.found
    }
}

/// Returns the objects that a pod refers to, directly or through its claims, and that are not in the store.
pub(crate) fn missing_objects(
    objects: &ObjectStore,
    pod: &Pod,
) -> impl Iterator<Item = (Kind, NamespacedName)> {
    let mut list = List { objects, has_taint_rules: false, found: Vec::new() };
    list.add_volumes(pod);
    list.add_devices(pod);
    list.add_placement(pod);
    list.found.into_iter().filter_map(|dependency| match dependency.need {
        Need::Object(key) => Some((dependency.kind, key)),
        _ => None,
    })
}

/// The dependencies of one pod.
struct List<'a> {
    objects: &'a ObjectStore,
    has_taint_rules: bool,
    found: Vec<Dependency>,
}

impl List<'_> {
    /// Adds a kind whose objects can change the outcome of a pod that fits, and remove the rejections in `lifts`.
    fn add(&mut self, kind: Kind, need: Need, lifts: &'static [Lift]) -> &mut Dependency {
        let index = self.found.len();
        self.found.push(Dependency { kind, need, may_reject: true, lifts, is_local: false });
        &mut self.found[index]
    }

    /// Adds a reference to an object, unless the store has it.
    fn refer(&mut self, kind: Kind, key: NamespacedName, lifts: &'static [Lift]) {
        if self.objects.get(kind, &key).is_none() {
            self.add(kind, Need::Object(key), lifts);
        }
    }

    fn add_placement(&mut self, pod: &Pod) {
        // A volume that another pod on the node uses does not count toward the node's limit again.
        self.add(
            Kind::Pod,
            Need::Optional,
            &[
                Lift::Reason(ReasonCode::PodAffinity),
                Lift::Reason(ReasonCode::SpreadSkew),
                Lift::Reason(ReasonCode::TooManyVolumes),
                Lift::Plugin(names::GANG_SCHEDULING),
            ],
        );

        let constraints = &pod.spec.topology_spread_constraints;
        let rules = pod.spec.affinity.as_ref().and_then(|affinity| affinity.pod_anti_affinity.as_ref());
        let need = if self.objects.nodes.is_empty() { Need::Required } else { Need::Optional };
        // Other nodes reject a pod only as part of its topology. That the pod may fit on them is not a matter
        // of removing a rejection, so `lifts` is empty.
        self.add(Kind::Node, need, &[]).may_reject = rules.is_some_and(|rules| !rules.required.is_empty())
            || constraints.iter().any(|constraint| constraint.when_unsatisfiable == "DoNotSchedule");

        if pod.is_assigned() {
            self.refer(Kind::Node, NamespacedName::cluster(pod.spec.node_name.clone()), &[]);
        }
        if constraints.is_empty() && !pod.metadata.labels.is_empty() && self.objects.nodes.len() > 1 {
            self.add(Kind::Service, Need::Ranking, &[Lift::Plugin(names::POD_TOPOLOGY_SPREAD)]).is_local =
                true;
        }
        if let Some(group) = pod.pod_group_name() {
            let key = NamespacedName::new(pod.metadata.namespace.clone(), group.clone());
            self.refer(Kind::PodGroup, key, &[Lift::Plugin(names::GANG_SCHEDULING)]);
        }
    }

    fn add_namespaces(&mut self, pod: &Pod, terms: &[(Selector, Need)]) {
        let affinity = pod.spec.affinity.iter();
        let rules: Vec<_> =
            affinity.flat_map(|it| [&it.pod_affinity, &it.pod_anti_affinity]).flatten().collect();
        let is_selected =
            |need: Need| terms.iter().any(|term| term.1 == need && term.0.matches(&pod.metadata.labels));
        let mut preferred = rules.iter().flat_map(|rules| &rules.preferred);
        if rules.iter().flat_map(|rules| &rules.required).any(selects_namespaces)
            || is_selected(Need::Required)
        {
            self.add(Kind::Namespace, Need::Required, &[Lift::Plugin(names::INTER_POD_AFFINITY)]);
        } else if preferred.any(|it| selects_namespaces(&it.pod_affinity_term)) || is_selected(Need::Minor) {
            self.add(Kind::Namespace, Need::Minor, &[]);
        }
    }

    fn add_volumes(&mut self, pod: &Pod) {
        let objects = self.objects;
        let mut is_limited = has_inline_disk(pod);

        for key in claim_keys(pod) {
            let Some(claim) = objects.persistent_volume_claims.get(&key) else {
                self.add(Kind::PersistentVolumeClaim, Need::Object(key), VOLUME_PLUGINS);
                continue;
            };

            if claim.spec.volume_name.is_empty() {
                is_limited = true;
                self.add_unbound_claim(claim);
                continue;
            }

            let key = NamespacedName::cluster(claim.spec.volume_name.clone());
            match objects.persistent_volumes.get(&key) {
                Some(volume) => {
                    let spec = &volume.spec;
                    is_limited |= spec.local.is_none() && spec.host_path.is_none() && spec.nfs.is_none();
                }
                None => _ = self.add(Kind::PersistentVolume, Need::Object(key), VOLUME_PLUGINS),
            }
        }

        if !is_limited {
            return;
        }

        self.add(
            Kind::CSINode,
            Need::Minor,
            &[Lift::Reason(ReasonCode::VolumeLimitsOther), Lift::Reason(ReasonCode::VolumeNodeConflict)],
        );
        if objects.csi_drivers.values().any(|it| it.spec.prevent_pod_scheduling_if_missing == Some(true)) {
            self.add(Kind::CSINode, Need::Required, &[Lift::Reason(ReasonCode::VolumeLimitsOther)])
                .may_reject = false;
        }

        if !objects.csi_nodes.is_empty() {
            // A claim without its volume is counted by its class, possibly for another driver.
            self.add(Kind::PersistentVolume, Need::Optional, &[Lift::Reason(ReasonCode::TooManyVolumes)])
                .may_reject = false;
            // The volumes of the other pods on a node count toward its limit.
            for kind in [
                Kind::PersistentVolumeClaim,
                Kind::PersistentVolume,
                Kind::StorageClass,
                Kind::VolumeAttachment,
                Kind::CSIDriver,
            ] {
                self.add(kind, Need::Minor, &[]);
            }
        }
    }

    fn add_unbound_claim(&mut self, claim: &PersistentVolumeClaim) {
        let objects = self.objects;
        self.add(Kind::PersistentVolume, Need::Optional, &[Lift::Plugin(names::VOLUME_BINDING)]).may_reject =
            false;
        self.add(Kind::PersistentVolume, Need::Minor, &[]);

        if claim.class().is_empty() {
            // A claim without a class receives the default class.
            if claim.spec.storage_class_name.is_none() {
                self.add(Kind::StorageClass, Need::Required, VOLUME_PLUGINS);
            }
            return;
        }

        let key = NamespacedName::cluster(claim.class());
        let Some(class) = objects.storage_classes.get(&key) else {
            self.add(Kind::StorageClass, Need::Object(key), VOLUME_PLUGINS);
            return;
        };

        match objects.csi_drivers.get(&NamespacedName::cluster(class.provisioner.clone())) {
            Some(driver) if driver.spec.storage_capacity == Some(true) => {
                self.add(
                    Kind::CSIStorageCapacity,
                    Need::Required,
                    &[Lift::Reason(ReasonCode::NotEnoughStorage)],
                );
            }
            Some(_) => {}
            None => _ = self.add(Kind::CSIDriver, Need::Minor, &[]),
        }
    }

    fn add_devices(&mut self, pod: &Pod) {
        let objects = self.objects;
        for key in resource_claim_keys(pod) {
            match objects.resource_claims.get(&key) {
                Some(claim) if claim.status.allocation.is_some() => {
                    self.add(Kind::ResourceSlice, Need::Minor, &[Lift::Plugin(names::DYNAMIC_RESOURCES)]);
                    self.add(Kind::DeviceClass, Need::Minor, &[]);
                }
                Some(claim) => self.add_device_requests(&claim.spec),
                None => _ = self.add(Kind::ResourceClaim, Need::Object(key), DEVICE_PLUGINS),
            }
        }

        for claim in &pod.spec.resource_claims {
            let is_generated = pod.status.resource_claim_statuses.iter().any(|it| it.name == claim.name);
            if !is_generated && let Some(template) = claim.resource_claim_template_name.as_deref() {
                let key = NamespacedName::new(pod.metadata.namespace.clone(), template);
                match objects.resource_claim_templates.get(&key) {
                    Some(template) => self.add_device_requests(&template.spec.spec),
                    None => _ = self.add(Kind::ResourceClaimTemplate, Need::Object(key), DEVICE_PLUGINS),
                }
            }
        }

        let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        for resource in
            containers.flat_map(|it| it.resources.requests.keys()).filter(|name| name.contains('/'))
        {
            if objects.device_classes.values().any(|class| class.backs(resource)) {
                self.add_allocation();
            } else if let Some(class) = resource.strip_prefix(RESOURCE_DEVICE_CLASS_PREFIX) {
                self.refer(Kind::DeviceClass, NamespacedName::cluster(class), DEVICE_PLUGINS);
            } else if !objects.resource_slices.is_empty() {
                self.add(Kind::DeviceClass, Need::Optional, DEVICE_PLUGINS);
            }
        }
    }

    fn add_device_requests(&mut self, claim: &ResourceClaimSpec) {
        for request in &claim.devices.requests {
            let alternatives = request.first_available.iter().map(|it| &it.device_class_name);
            for class in request.exactly.iter().map(|it| &it.device_class_name).chain(alternatives) {
                self.refer(Kind::DeviceClass, NamespacedName::cluster(class.clone()), DEVICE_PLUGINS);
            }
        }
        self.add_allocation();
    }

    /// Adds what the allocation of devices reads: the devices, and the claims that hold them.
    fn add_allocation(&mut self) {
        self.add(Kind::ResourceSlice, Need::Required, DEVICE_PLUGINS);
        self.add(Kind::ResourceClaim, Need::Optional, &[]);
        if self.has_taint_rules {
            self.add(Kind::DeviceTaintRule, Need::Optional, &[]);
        }
    }

    fn add_admission(&mut self, pod: &Pod, admission: Admission) {
        if admission != Admission::Done {
            self.add(Kind::ResourceQuota, Need::Optional, &[]).is_local = true;
        }
        if admission != Admission::New {
            return;
        }

        self.add(Kind::LimitRange, Need::Optional, &[]).is_local = true;
        if let Some(class) = pod.spec.runtime_class_name.as_ref().filter(|class| !class.is_empty()) {
            self.refer(
                Kind::RuntimeClass,
                NamespacedName::cluster(class.clone()),
                &[Lift::Plugin(names::TAINT_TOLERATION)],
            );
        }

        let class = pod.spec.priority_class_name.as_str();
        if !class.is_empty() && !class.starts_with("system-") {
            self.add(Kind::PriorityClass, Need::Minor, &[Lift::Plugin(names::NODE_RESOURCES_FIT)]);
        }
    }
}

/// Whether a term selects namespaces by their labels. An empty selector matches all namespaces.
fn selects_namespaces(term: &PodAffinityTerm) -> bool {
    let selector = term.namespace_selector.as_ref();
    selector
        .is_some_and(|selector| !selector.match_labels.is_empty() || !selector.match_expressions.is_empty())
}

/// Whether a pod has a volume that is attached to its node without a claim.
pub(crate) fn has_inline_disk(pod: &Pod) -> bool {
    pod.spec.volumes.iter().any(|volume| INLINE_DISKS.iter().any(|source| volumes::has(volume, source)))
}

/// Returns the keys of the ResourceClaims that a pod names, or that were generated for it.
pub(crate) fn resource_claim_keys(pod: &Pod) -> impl Iterator<Item = NamespacedName> {
    let named = pod.spec.resource_claims.iter().filter_map(|claim| claim.resource_claim_name.as_deref());
    let generated =
        pod.status.resource_claim_statuses.iter().filter_map(|it| it.resource_claim_name.as_deref());
    named.chain(generated).map(move |name| NamespacedName::new(pod.metadata.namespace.clone(), name))
}
