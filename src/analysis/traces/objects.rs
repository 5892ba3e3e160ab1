//! Describes objects other than pods and nodes: claims, volumes, classes, slices, budgets and groups.
//!
//! A description is built from a store that holds the object and its related objects. The headline states the
//! object's current effect on scheduling. It is followed by the object's fields and by references to and from
//! other objects.

use schedscope_api::objects::{
    CSIDriver, CSINode, DeviceClass, DeviceTaintRule, IntOrString, LabelSelector, NodeSelector,
    PersistentVolume, PersistentVolumeClaim, PodDisruptionBudget, PodGroup, ResourceClaim, ResourceSlice,
    StorageClass,
};
use schedscope_api::store::{Kind, Object, ObjectStore};
use schedscope_api::{NamespacedName, Quantity, Str};

use crate::wording::selectors::describe_term;
use crate::wording::text::counted;

/// The annotation that records the node selected for a claim.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// A reference to a related object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RelatedObject {
    /// The relationship, such as `used by`.
    pub label: &'static str,
    /// The related object's kind.
    pub kind: Kind,
    /// The related object's namespace and name.
    pub key: NamespacedName,
    /// Additional detail about the related object.
    pub note: String,
    /// Whether the related object exists.
    pub exists: bool,
}

/// The description of an object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectDescription {
    /// The object's current effect on scheduling.
    pub headline: String,
    /// The object's fields, as labels and values.
    pub fields: Vec<(&'static str, String)>,
    /// The objects that it references or is referenced by.
    pub related: Vec<RelatedObject>,
}

/// Describes an object, or returns `None` if it is not in `store`. The store must also hold the related
/// objects.
pub fn describe_object(store: &ObjectStore, kind: Kind, key: &NamespacedName) -> Option<ObjectDescription> {
    let describer = ObjectDescriber { store };
    Some(match store.get(kind, key)? {
        Object::PersistentVolumeClaim(claim) => describer.claim(&claim),
        Object::PersistentVolume(volume) => describer.volume(&volume),
        Object::StorageClass(class) => describer.class(&class),
        Object::PodDisruptionBudget(budget) => describer.budget(&budget),
        Object::PodGroup(group) => describer.group(&group),
        Object::ResourceClaim(claim) => describer.device_claim(&claim),
        Object::ResourceSlice(slice) => describer.slice(&slice),
        Object::DeviceClass(class) => describer.device_class(&class),
        Object::DeviceTaintRule(rule) => taint_rule(&rule),
        Object::CSIDriver(driver) => describer.driver(&driver),
        Object::CSINode(node) => describer.csi_node(&node),
        other => ObjectDescription {
            headline: format!("{} is one of the objects that the scheduler reads.", other.kind()),
            related: describer.pods("used by"),
            ..ObjectDescription::default()
        },
    })
}

/// Returns the display name of a kind.
pub const fn kind_label(kind: Kind) -> &'static str {
    match kind {
        Kind::PersistentVolumeClaim => "claim",
        Kind::PersistentVolume => "volume",
        Kind::StorageClass => "storage class",
        Kind::ResourceClaim => "device claim",
        Kind::ResourceSlice => "slice",
        Kind::DeviceClass => "device class",
        Kind::PodDisruptionBudget => "budget",
        Kind::PodGroup => "group",
        Kind::PriorityClass => "priority class",
        Kind::Pod => "pod",
        Kind::Node => "node",
        other => other.as_str(),
    }
}

fn taint_rule(rule: &DeviceTaintRule) -> ObjectDescription {
    let taint = &rule.spec.taint;
    let mut fields = vec![("taint", format!("{}={}:{}", taint.key, taint.value, taint.effect))];
    if let Some(selector) = &rule.spec.device_selector {
        let criteria = [("driver", &selector.driver), ("pool", &selector.pool), ("device", &selector.device)];
        fields.extend(criteria.map(|(label, name)| (label, name.as_deref().unwrap_or("any").to_owned())));
    }
    let headline = "It adds a taint to the devices that it selects.".to_owned();
    ObjectDescription { headline, fields, related: Vec::new() }
}

struct ObjectDescriber<'a> {
    store: &'a ObjectStore,
}

impl ObjectDescriber<'_> {
    fn link(&self, label: &'static str, kind: Kind, key: NamespacedName, note: &str) -> RelatedObject {
        // The store has no nodes. A node's own page shows whether it exists.
        let exists = kind == Kind::Node || self.store.get(kind, &key).is_some();
        RelatedObject { label, kind, key, note: note.to_owned(), exists }
    }

    /// Returns a reference to a cluster-scoped object.
    fn link_to(&self, label: &'static str, kind: Kind, name: &str) -> RelatedObject {
        self.link(label, kind, NamespacedName::cluster(name), "")
    }

    fn pods(&self, label: &'static str) -> Vec<RelatedObject> {
        let location = |node: &Str| if node.is_empty() { "pending".to_owned() } else { format!("on {node}") };
        let pods = self.store.pods.values();
        pods.map(|pod| self.link(label, Kind::Pod, pod.key(), &location(&pod.spec.node_name))).collect()
    }

    fn claim(&self, claim: &PersistentVolumeClaim) -> ObjectDescription {
        let volume = &claim.spec.volume_name;
        let class = claim.class();
        let mode = self.store.storage_classes.get(&NamespacedName::cluster(class));
        let selected_node = claim.metadata.annotations.get(SELECTED_NODE);
        let waits = mode.is_some_and(|class| waits_for_consumer(class));

        let headline = match (claim.metadata.deletion_timestamp.is_some(), volume.is_empty(), waits) {
            (true, ..) => "It is being deleted: VolumeBinding rejects pods that use it.".to_owned(),
            (false, false, _) => format!("It is bound to volume {volume}: its pods can run only where that volume is accessible."),
            (false, true, true) => match selected_node {
                Some(node) => format!("Node {node} was selected, and the volume is being provisioned for it."),
                None => "It is unbound until its first pod is scheduled: VolumeBinding looks for a volume that is \
                         accessible from the pod's node, or for capacity to provision one."
                    .to_owned(),
            },
            (false, true, false) if class.is_empty() => {
                "It has no volume and no class: create a PersistentVolume for it manually.".to_owned()
            }
            (false, true, false) if mode.is_none() => {
                format!("It has no volume, and there is no storage class {class}: its pods are rejected.")
            }
            (false, true, false) => {
                "It is unbound, and its class uses Immediate binding: its pods are rejected until it is bound.".to_owned()
            }
        };

        let mut related = Vec::new();
        if !volume.is_empty() {
            related.push(self.link_to("volume", Kind::PersistentVolume, volume));
        }
        if !class.is_empty() {
            let note = mode.map(|class| binding_mode(class)).unwrap_or_default();
            related.push(self.link("class", Kind::StorageClass, NamespacedName::cluster(class), note));
        }
        related.extend(self.pods("used by"));

        let fields = vec![
            ("phase", claim.status.phase.clone()),
            ("requests", claim.request().map(|size| size.to_string()).unwrap_or_default()),
            ("access", claim.spec.access_modes.join(", ")),
            ("mode", claim.spec.volume_mode.clone().unwrap_or_default()),
            ("node", selected_node.map(ToString::to_string).unwrap_or_default()),
        ];
        ObjectDescription { headline, fields, related }
    }

    fn volume(&self, volume: &PersistentVolume) -> ObjectDescription {
        let required = volume.spec.node_affinity.as_ref().and_then(|affinity| affinity.required.as_ref());
        let location = required.map(describe_node_selector);
        let headline = match (&volume.spec.claim_ref, &location) {
            (Some(claim), Some(location)) => {
                format!("It belongs to claim {}, whose pods can run only where {location}.", claim.key())
            }
            (Some(claim), None) => {
                format!("It belongs to claim {} and is accessible from any node.", claim.key())
            }
            (None, Some(location)) => {
                format!("It is available to a claim of at most its size, on nodes where {location}.")
            }
            (None, None) => "It is available to a claim of at most its size, on any node.".to_owned(),
        };

        let mut related = Vec::new();
        if let Some(claim) = &volume.spec.claim_ref {
            related.push(self.link("claim", Kind::PersistentVolumeClaim, claim.key(), ""));
        }
        if !volume.class().is_empty() {
            related.push(self.link_to("class", Kind::StorageClass, volume.class()));
        }
        if let Some(csi) = &volume.spec.csi {
            related
                .push(RelatedObject { exists: true, ..self.link_to("driver", Kind::CSIDriver, &csi.driver) });
        }

        let fields = vec![
            ("phase", volume.status.phase.clone()),
            ("size", volume.size().map(|size: Quantity| size.to_string()).unwrap_or_default()),
            ("access", volume.spec.access_modes.join(", ")),
            ("where", location.unwrap_or_else(|| "any node".to_owned())),
            ("reclaim", volume.spec.persistent_volume_reclaim_policy.clone()),
        ];
        ObjectDescription { headline, fields, related }
    }

    fn class(&self, class: &StorageClass) -> ObjectDescription {
        let headline = if waits_for_consumer(class) {
            "Its volumes are bound when a pod is scheduled: the scheduler chooses the node first."
        } else {
            "Its volumes are bound immediately: pods wait for the binding, then run where the volume is accessible."
        };

        let fields = vec![
            ("binding", binding_mode(class).to_owned()),
            ("reclaim", class.reclaim_policy.clone().unwrap_or_default()),
            ("topologies", counted_or_none(class.allowed_topologies.len(), "term")),
            ("capacity", counted_or_none(self.store.csi_storage_capacities.len(), "report")),
        ];

        let mut related = vec![self.link_to("driver", Kind::CSIDriver, &class.provisioner)];
        let claims = self.store.persistent_volume_claims.values();
        related.extend(
            claims.map(|claim| {
                self.link("claim", Kind::PersistentVolumeClaim, claim.key(), &claim.status.phase)
            }),
        );
        let volumes = self.store.persistent_volumes.values();
        related.extend(volumes.map(|volume| {
            let key = NamespacedName::cluster(volume.name().clone());
            self.link("volume", Kind::PersistentVolume, key, &volume.status.phase)
        }));
        ObjectDescription { headline: headline.to_owned(), fields, related }
    }

    fn budget(&self, budget: &PodDisruptionBudget) -> ObjectDescription {
        let allowed = budget.status.disruptions_allowed;
        let n = self.store.pods.len();
        let headline = if allowed > 0 {
            let pods = counted(usize::try_from(allowed).unwrap_or_default(), "pod");
            format!("Preemption may evict {pods} of its {n} without violating it.")
        } else {
            format!(
                "No pod of its {n} may be evicted now: preemption selects them last, and violates the budget only if necessary."
            )
        };

        let bound = |prefix: &str, value: &Option<IntOrString>| match value {
            Some(IntOrString::Int(n)) => format!("{prefix} {n}"),
            Some(IntOrString::String(text)) => format!("{prefix} {text}"),
            None => String::new(),
        };
        let fields = vec![
            ("allowed", counted(usize::try_from(allowed).unwrap_or_default(), "disruption")),
            ("available", bound("at least", &budget.spec.min_available)),
            ("unavailable", bound("at most", &budget.spec.max_unavailable)),
            ("selects", budget.spec.selector.as_ref().map(describe_selector).unwrap_or_default()),
            ("disrupted", counted_or_none(budget.status.disrupted_pods.len(), "pod")),
        ];
        ObjectDescription { headline, fields, related: self.pods("covers") }
    }

    fn group(&self, group: &PodGroup) -> ObjectDescription {
        let n = self.store.pods.len();
        let n_placed = self.store.pods.values().filter(|pod| pod.is_assigned()).count();
        let headline = match group.gang_min_count() {
            Some(min) => format!(
                "A gang: {min} of its pods must be reserved before any is bound; it has {n}, of which {n_placed} are on nodes."
            ),
            None => format!(
                "A group without a quorum: its {n} pods are bound one by one; {n_placed} are on nodes."
            ),
        };

        let conditions: Vec<String> = group
            .status
            .conditions
            .iter()
            .map(|condition| format!("{}={} {}", condition.type_, condition.status, condition.reason))
            .collect();
        let fields = vec![
            ("priority", group.priority().to_string()),
            ("topology", group.topology_key().map(ToString::to_string).unwrap_or_default()),
            ("disrupted", if group.is_disrupted_together() { "together" } else { "individually" }.to_owned()),
            ("conditions", conditions.join(", ")),
        ];
        ObjectDescription { headline, fields, related: self.pods("member") }
    }

    fn device_claim(&self, claim: &ResourceClaim) -> ObjectDescription {
        let results: Vec<_> =
            claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results).collect();
        let headline = match (&claim.status.allocation, claim.status.reserved_for.len()) {
            (None, _) => {
                "No device is allocated: DynamicResources looks for devices on each node for its pod."
                    .to_owned()
            }
            (Some(_), 0) => format!(
                "It has {} that no pod uses: DynamicResources can deallocate them for a pod that fits nowhere else.",
                counted(results.len(), "device")
            ),
            (Some(_), n) => {
                format!("It has {}, reserved for {}.", counted(results.len(), "device"), counted(n, "pod"))
            }
        };

        let mut fields: Vec<(&'static str, String)> = Vec::new();
        for request in &claim.spec.devices.requests {
            let requested = match &request.exactly {
                Some(exactly) if &*exactly.allocation_mode == "All" => {
                    format!("all of class {}", exactly.device_class_name)
                }
                Some(exactly) => format!("{} of class {}", exactly.count.max(1), exactly.device_class_name),
                None => {
                    let first: Vec<String> = request
                        .first_available
                        .iter()
                        .map(|sub| format!("{} of class {}", sub.count.max(1), sub.device_class_name))
                        .collect();
                    format!("the first available of {}", first.join(", "))
                }
            };
            fields.push(("requests", format!("{}: {requested}", request.name)));
        }

        for result in &results {
            let device = &result.device;
            let pool = &result.pool;
            let driver = &result.driver;
            fields.push(("has", format!("{device} of pool {pool}, driver {driver}, for {}", result.request)));
        }

        let location =
            claim.status.allocation.as_ref().and_then(|allocation| allocation.node_selector.as_ref());
        fields.push(("where", location.map(describe_node_selector).unwrap_or_default()));

        let mut related: Vec<RelatedObject> = Vec::new();
        let classes = self.store.device_classes.keys();
        related.extend(classes.map(|key| self.link("class", Kind::DeviceClass, key.clone(), "")));
        let slices = self.store.resource_slices.values();
        related.extend(slices.map(|slice| {
            let node = slice.spec.node_name.as_ref().map(|node| format!("on {node}")).unwrap_or_default();
            self.link("slice", Kind::ResourceSlice, slice.metadata.key(), &node)
        }));
        related.extend(self.pods("used by"));
        ObjectDescription { headline, fields, related }
    }

    fn slice(&self, slice: &ResourceSlice) -> ObjectDescription {
        let spec = &slice.spec;
        let is_allocated = |device: &Str| {
            self.store.resource_claims.values().any(|claim| {
                let results =
                    claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results);
                results.into_iter().any(|it| it.device == *device && it.pool == spec.pool.name)
            })
        };

        let n_allocated = spec.devices.iter().filter(|device| is_allocated(&device.name)).count();
        let headline = format!(
            "{} of pool {}, {n_allocated} of them allocated to claims.",
            counted(spec.devices.len(), "device"),
            spec.pool.name
        );

        let location = match (&spec.node_name, &spec.node_selector, spec.all_nodes) {
            (Some(node), ..) => format!("node {node}"),
            (None, Some(selector), _) => describe_node_selector(selector),
            (None, None, Some(true)) => "every node".to_owned(),
            (None, None, _) => "set per device".to_owned(),
        };

        let suffix = |device: &Str| if is_allocated(device) { " (allocated)" } else { "" };
        let devices =
            spec.devices.iter().take(40).map(|device| format!("{}{}", device.name, suffix(&device.name)));
        let devices: Vec<String> = devices.collect();
        let slices = counted(usize::try_from(spec.pool.resource_slice_count).unwrap_or_default(), "slice");
        let fields = vec![
            ("driver", spec.driver.to_string()),
            ("pool", format!("{}, generation {}, {slices} in all", spec.pool.name, spec.pool.generation)),
            ("where", location),
            ("devices", devices.join(", ")),
        ];

        let mut related: Vec<_> =
            spec.node_name.iter().map(|node| self.link_to("node", Kind::Node, node)).collect();
        let claims = self.store.resource_claims.keys();
        related.extend(claims.map(|key| self.link("used by", Kind::ResourceClaim, key.clone(), "")));
        ObjectDescription { headline, fields, related }
    }

    fn device_class(&self, class: &DeviceClass) -> ObjectDescription {
        let cel = class.spec.selectors.iter().filter_map(|selector| selector.cel.as_ref());
        let selectors: Vec<String> = cel.map(|cel| cel.expression.to_string()).collect();
        let headline = match selectors.len() {
            0 => "Any device is of this class.",
            1 => "Devices for which this is true are of this class.",
            _ => "Devices for which all of these are true are of this class.",
        };
        let mut fields: Vec<(&'static str, String)> =
            selectors.into_iter().map(|expression| ("selects", expression)).collect();
        fields.push(("resource", class.spec.extended_resource_name.clone().unwrap_or_default()));
        let claims = self.store.resource_claims.keys();
        let related =
            claims.map(|key| self.link("requested by", Kind::ResourceClaim, key.clone(), "")).collect();
        ObjectDescription { headline: headline.to_owned(), fields, related }
    }

    fn driver(&self, driver: &CSIDriver) -> ObjectDescription {
        let yes = |value: Option<bool>| value.map(|value| if value { "yes" } else { "no" }.to_owned());
        let headline = match driver.spec.storage_capacity {
            Some(true) => {
                "It reports storage capacity, which VolumeBinding checks before provisioning a volume."
            }
            _ => "It does not report storage capacity: VolumeBinding assumes that there is enough.",
        };
        let fields = vec![
            ("attaches", yes(driver.spec.attach_required).unwrap_or_default()),
            ("capacity", yes(driver.spec.storage_capacity).unwrap_or_default()),
        ];
        let classes = self.store.storage_classes.keys();
        let related = classes.map(|key| self.link("class", Kind::StorageClass, key.clone(), "")).collect();
        ObjectDescription { headline: headline.to_owned(), fields, related }
    }

    fn csi_node(&self, node: &CSINode) -> ObjectDescription {
        let drivers = &node.spec.drivers;
        let headline = format!("CSI drivers on this node: {}.", drivers.len());
        let fields = drivers
            .iter()
            .map(|driver| {
                let count = driver.allocatable.as_ref().and_then(|allocatable| allocatable.count);
                let limit = count.map_or_else(|| "no limit".to_owned(), |n| format!("at most {n} volumes"));
                ("driver", format!("{}: {limit}", driver.name))
            })
            .collect();
        let related = vec![self.link_to("node", Kind::Node, &node.metadata.name)];
        ObjectDescription { headline, fields, related }
    }
}

fn describe_node_selector(selector: &NodeSelector) -> String {
    let terms: Vec<String> = selector.node_selector_terms.iter().map(describe_term).collect();
    terms.join(" or ")
}

fn describe_selector(selector: &LabelSelector) -> String {
    let labels = selector.match_labels.iter().map(|(key, value)| format!("{key}={value}"));
    let expressions = selector.match_expressions.iter().map(|it| {
        let values = it.values.join(", ");
        if values.is_empty() {
            format!("{} {}", it.key, it.operator)
        } else {
            format!("{} {} ({values})", it.key, it.operator)
        }
    });
    let all: Vec<String> = labels.chain(expressions).collect();
    if all.is_empty() { "every pod of its namespace".to_owned() } else { all.join(", ") }
}

fn counted_or_none(n: usize, noun: &str) -> String {
    if n == 0 { String::new() } else { counted(n, noun) }
}

fn waits_for_consumer(class: &StorageClass) -> bool {
    class.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer")
}

fn binding_mode(class: &StorageClass) -> &str {
    class.volume_binding_mode.as_deref().unwrap_or("Immediate")
}
