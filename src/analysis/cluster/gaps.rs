//! Finds the kinds that are missing from an input, from its inventory and from references between its objects.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use schedscope_api::inventory::{Coverage, Inventory, WorkloadWithoutPods};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, ObjectStore, Str};
use schedscope_sandbox::{Reference, SignsOfGaps};

use super::dependencies::{claim_keys, has_inline_disk, resource_claim_keys};
use super::recorded::RecordedVerdict;

/// Namespaces that exist in every cluster and often have no pods.
const USUALLY_EMPTY: [&str; 3] = ["default", "kube-node-lease", "kube-public"];

/// Why objects of a kind are, or may be, missing from the input.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GapEvidence {
    /// The input has neither an object nor a list of the kind. The cluster may have none either.
    Absent,
    /// No pod of the input is on a node.
    NoRunningPods,
    /// The input has pods of these namespaces only, and the cluster appears to have others.
    FewNamespaces(Vec<Str>),
    /// The kind was listed in some namespaces only.
    Namespaces {
        /// Those namespaces.
        listed: Vec<Str>,
        /// The others, as far as the input has their Namespace objects.
        unlisted: Vec<Str>,
    },
    /// The API server denied the request to list the kind.
    Forbidden,
    /// Listing the kind failed or has not finished.
    Unavailable,
    /// Objects of the kind are invalid and were not loaded.
    Skipped {
        /// The number of objects.
        count: usize,
        /// The file that contains the first one.
        file: String,
    },
    /// The list of the kind in this file is truncated, damaged or only one page.
    Truncated(String),
    /// The status of a workload counts more ready pods than the input has.
    Replicas(WorkloadWithoutPods),
    /// An object of the input cannot be in its state without another object, which is not in the input.
    Dangling {
        /// The kind and key of the object that has the reference.
        from: (Kind, NamespacedName),
        /// The name of the missing object.
        name: Str,
        /// Whether the input has no object of the kind at all.
        is_absent: bool,
    },
    /// The kubelet of a node reports volumes in use, and no pod of the input on that node has one.
    VolumesInUse {
        /// The node.
        node: Str,
        /// The number of volumes.
        count: usize,
    },
    /// The cluster's scheduler counted more nodes than the input has.
    MoreNodes {
        /// The number of nodes in the scheduler's messages.
        recorded: usize,
        /// The number of nodes in the input.
        loaded: usize,
    },
    /// The cluster's scheduler rejected this pod because of other pods, but it fits in the input.
    Rejected(NamespacedName),
}

impl GapEvidence {
    /// Whether this is more than a possibility.
    pub(crate) const fn is_strong(&self) -> bool {
        !matches!(self, Self::Absent | Self::NoRunningPods | Self::FewNamespaces(_))
    }
}

/// The kinds that an input lacks, each with its strongest evidence.
#[derive(Debug)]
pub(crate) struct Gaps<'a> {
    objects: &'a ObjectStore,
    inventory: &'a Inventory,
    evidence: BTreeMap<Kind, GapEvidence>,
    /// The objects that exist in the cluster, because others depend on them, but not in the input.
    dangling: BTreeSet<(Kind, NamespacedName)>,
}

impl<'a> Gaps<'a> {
    /// Examines the objects as they were loaded. `asked` are the namespaces of the pods in question.
    pub fn find(objects: &'a ObjectStore, inventory: &'a Inventory, asked: &BTreeSet<&Str>) -> Self {
        Self::find_again(objects, inventory, asked, &OnceLock::new())
    }

    /// Like [`Self::find`]. `signs` keeps the slow part of the result for later calls with the same objects.
    pub fn find_again(
        objects: &'a ObjectStore,
        inventory: &'a Inventory,
        asked: &BTreeSet<&Str>,
        signs: &OnceLock<SignsOfGaps>,
    ) -> Self {
        let mut gaps = Self { objects, inventory, evidence: BTreeMap::new(), dangling: BTreeSet::new() };

        // The first evidence for a kind is kept, so the most specific comes first.
        gaps.add_coverage(asked);
        gaps.add_skipped();
        if let Some(workload) = &inventory.workload_without_pods {
            gaps.strengthen(Kind::Pod, GapEvidence::Replicas(workload.clone()));
        }

        if inventory.is_snapshot {
            let signs = signs.get_or_init(|| signs_of_gaps(objects, inventory));
            for reference in &signs.dangling_references {
                gaps.add_dangling(reference);
            }
            gaps.add_uncounted_nodes(signs.fewest_counted_nodes);
            gaps.add_missing_pods(signs.has_few_namespaces);
            gaps.add_volumes_without_pods();
            for &kind in Kind::ALL {
                if matches!(inventory.coverage(kind.as_str()), Coverage::Absent | Coverage::NotRead) {
                    gaps.add(kind, || GapEvidence::Absent);
                }
            }
        }
        gaps
    }

    /// Returns each kind with its evidence.
    pub fn iter(&self) -> impl Iterator<Item = (Kind, &GapEvidence)> {
        self.evidence.iter().map(|(kind, evidence)| (*kind, evidence))
    }

    /// Returns the evidence that objects of a kind are missing, in `namespace` or else anywhere.
    pub fn of_kind(&self, kind: Kind, namespace: Option<&Str>) -> Option<&GapEvidence> {
        self.evidence.get(&kind).filter(|evidence| match (evidence, namespace) {
            (GapEvidence::Namespaces { listed, .. }, Some(namespace)) => !listed.contains(namespace),
            _ => true,
        })
    }

    /// Returns the evidence that an object which is not in the input may exist in the cluster. `None` means
    /// that it does not exist.
    pub fn of_object(&self, kind: Kind, key: &NamespacedName) -> Option<&GapEvidence> {
        if self.dangling.contains(&(kind, key.clone())) {
            return self.evidence.get(&kind);
        }
        let namespace = kind.is_namespaced().then_some(&key.namespace);
        self.of_kind(kind, namespace).filter(|evidence| match evidence {
            GapEvidence::Dangling { .. } => !self.is_listed(kind),
            GapEvidence::Skipped { .. } => {
                let mut skipped =
                    self.inventory.skipped_objects.iter().filter(|it| *it.kind == *kind.as_str());
                *self.inventory.coverage(kind.as_str()) == Coverage::Absent
                    || skipped.any(|it| it.key.as_ref().is_none_or(|skipped| skipped.name == key.name))
            }
            _ => true,
        })
    }

    /// Replaces the evidence for a kind.
    pub fn replace(&mut self, kind: Kind, evidence: GapEvidence) {
        self.evidence.insert(kind, evidence);
    }

    fn add(&mut self, kind: Kind, evidence: impl FnOnce() -> GapEvidence) {
        self.evidence.entry(kind).or_insert_with(evidence);
    }

    /// Records strong evidence that objects of a kind are missing, unless strong evidence is already recorded.
    fn strengthen(&mut self, kind: Kind, evidence: GapEvidence) {
        if !self.evidence.get(&kind).is_some_and(GapEvidence::is_strong) {
            self.replace(kind, evidence);
        }
    }

    fn is_listed(&self, kind: Kind) -> bool {
        *self.inventory.coverage(kind.as_str()) == Coverage::Listed
    }

    fn add_coverage(&mut self, asked: &BTreeSet<&Str>) {
        for &kind in Kind::ALL {
            let evidence = match self.inventory.coverage(kind.as_str()) {
                Coverage::Forbidden => GapEvidence::Forbidden,
                Coverage::Unavailable => GapEvidence::Unavailable,
                Coverage::Namespaces(listed) if self.inventory.has_chosen_namespaces => {
                    let names = listed.iter().cloned().collect();
                    if listed.iter().all(|name| is_platform(name)) || self.refers_to_others(listed, asked) {
                        GapEvidence::Namespaces { listed: names, unlisted: Vec::new() }
                    } else if kind == Kind::Pod {
                        GapEvidence::FewNamespaces(names)
                    } else {
                        continue;
                    }
                }
                Coverage::Namespaces(listed) => {
                    // The objects of a Terminating namespace are about to go.
                    let known = self.objects.namespaces.values().map(|it| &it.metadata);
                    let lasting = known.filter(|it| it.deletion_timestamp.is_none()).map(|it| &it.name);
                    let unlisted: Vec<Str> =
                        lasting.filter(|name| !listed.contains(*name)).cloned().collect();

                    let is_complete = unlisted.is_empty() && !self.objects.namespaces.is_empty();
                    let has_others = unlisted.iter().any(|name| !is_usually_empty(name));
                    let names = listed.iter().cloned().collect();
                    if is_complete && listed.contains("kube-system") {
                        continue;
                    } else if kind == Kind::Pod && listed.contains("kube-system") && !has_others {
                        GapEvidence::FewNamespaces(names)
                    } else {
                        GapEvidence::Namespaces { listed: names, unlisted }
                    }
                }
                Coverage::Absent | Coverage::Present | Coverage::Listed | Coverage::NotRead => continue,
            };
            self.evidence.insert(kind, evidence);
        }
    }

    /// Whether the input or the question refers to a namespace that is not `listed` and may have pods.
    fn refers_to_others(&self, listed: &BTreeSet<Str>, asked: &BTreeSet<&Str>) -> bool {
        let objects = self.objects;
        let bound = objects.persistent_volumes.values().filter(|volume| volume.status.phase == "Bound");
        let claims = bound.filter_map(|volume| volume.spec.claim_ref.as_ref()).map(|claim| &claim.namespace);
        let namespaces = objects.namespaces.keys().map(|key| &key.name);
        let pods = objects.pods.namespaces();
        let mut known = claims.chain(namespaces).chain(pods).chain(asked.iter().copied());
        known.any(|name| !listed.contains(name) && !is_usually_empty(name))
    }

    fn add_skipped(&mut self) {
        let inventory = self.inventory;
        for &kind in Kind::ALL {
            // A file with a syntax error is the likely place of the pods that a snapshot lacks.
            let takes_unknown = kind == Kind::Pod && inventory.is_snapshot && self.objects.pods.is_empty();
            let skipped = inventory.skipped_objects.iter();
            let mut skipped =
                skipped.filter(|it| *it.kind == *kind.as_str() || takes_unknown && it.kind.is_empty());
            if let Some(first) = skipped.next() {
                self.strengthen(
                    kind,
                    GapEvidence::Skipped { count: 1 + skipped.count(), file: first.file.clone() },
                );
            }

            if let Some(file) = inventory.truncated_kinds.get(kind.as_str())
                && !self.is_listed(kind)
            {
                self.strengthen(kind, GapEvidence::Truncated(file.clone()));
            }
        }
    }

    /// Records that an object proves the existence of another.
    fn add_dangling(&mut self, Reference { from, to: (kind, key) }: &Reference) {
        // A list is complete by definition, except that a claim cannot be deleted while a pod uses it.
        if self.is_listed(*kind) && *kind != Kind::PersistentVolumeClaim {
            return;
        }
        let is_absent = self.objects.count(*kind) == 0;
        self.add(*kind, || GapEvidence::Dangling { from: from.clone(), name: key.name.clone(), is_absent });
        self.dangling.insert((*kind, key.clone()));
    }

    /// Records that Nodes are missing if the scheduler's messages count more nodes than the input has. `fewest` is the
    /// lowest count in any message, because a single message may predate the removal of a node.
    fn add_uncounted_nodes(&mut self, fewest: Option<usize>) {
        let loaded = self.objects.nodes.len();
        if let Some(recorded) = fewest.filter(|recorded| *recorded > loaded && !self.is_listed(Kind::Node)) {
            self.add(Kind::Node, || GapEvidence::MoreNodes { recorded, loaded });
        }
    }

    fn add_volumes_without_pods(&mut self) {
        // A volume stays in use for a moment after its pod is deleted.
        if self.is_listed(Kind::Pod) {
            return;
        }
        let objects = self.objects;
        let inventory = self.inventory;
        let has_volume = |pod: &Pod| claim_keys(pod).next().is_some() || has_inline_disk(pod);
        for (node, count) in &inventory.volumes_in_use {
            if !objects.pods.on_node(node).into_iter().any(|pod| has_volume(pod)) {
                return self
                    .strengthen(Kind::Pod, GapEvidence::VolumesInUse { node: node.clone(), count: *count });
            }
        }
    }

    fn add_missing_pods(&mut self, has_few_namespaces: bool) {
        let objects = self.objects;
        if !matches!(self.inventory.coverage("Pod"), Coverage::Absent | Coverage::Present) {
            return;
        }

        if objects.pods.unassigned().len() == objects.pods.len() {
            return self.add(Kind::Pod, || GapEvidence::NoRunningPods);
        }

        let with_pods: BTreeSet<&Str> = objects.pods.namespaces().collect();
        let has_system_pods =
            with_pods.iter().any(|name| &***name == "kube-system" || name.starts_with("openshift-"));
        let has_kubelets = !self.inventory.kubelet_versions.is_empty();
        if has_kubelets && !has_system_pods || has_few_namespaces {
            self.add(Kind::Pod, || GapEvidence::FewNamespaces(with_pods.into_iter().cloned().collect()));
        }
    }
}

fn signs_of_gaps(objects: &ObjectStore, inventory: &Inventory) -> SignsOfGaps {
    let verdicts = objects.pods.unassigned().values().filter_map(|pod| RecordedVerdict::of(pod, inventory));
    SignsOfGaps {
        dangling_references: dangling_references(objects),
        fewest_counted_nodes: verdicts.filter_map(|verdict| verdict.n_nodes()).min(),
        has_few_namespaces: has_few_namespaces(objects),
    }
}

fn has_few_namespaces(objects: &ObjectStore) -> bool {
    let with_pods: BTreeSet<&Str> = objects.pods.namespaces().collect();
    let mut budgets = objects.pod_disruption_budgets.iter();
    let has_budget_without_pods =
        budgets.any(|(key, budget)| budget.status.current_healthy > 0 && !with_pods.contains(&key.namespace));

    let others =
        objects.services.keys().chain(objects.replica_sets.keys()).chain(objects.stateful_sets.keys());
    let known = others.map(|key| &key.namespace).chain(objects.namespaces.keys().map(|key| &key.name));
    let without_pods: BTreeSet<&Str> =
        known.filter(|name| !with_pods.contains(name) && !is_usually_empty(name)).collect();
    has_budget_without_pods || without_pods.len() > with_pods.len()
}

/// Returns the references to objects that are not in the input.
fn dangling_references(objects: &ObjectStore) -> Vec<Reference> {
    let mut found = Vec::new();
    let mut require = |from: (Kind, &NamespacedName), kind, key| {
        if objects.get(kind, &key).is_none() {
            found.push(Reference { from: (from.0, from.1.clone()), to: (kind, key) });
        }
    };

    for pod in objects.pods_on_missing_nodes().into_iter().filter(|pod| is_running(pod)) {
        let node = NamespacedName::cluster(pod.spec.node_name.clone());
        require((Kind::Pod, &pod.key()), Kind::Node, node);
    }

    for (key, pod) in objects.pods.assigned_with_references().iter().filter(|(_, pod)| is_running(pod)) {
        let from = (Kind::Pod, key);
        for claim in claim_keys(pod) {
            require(from, Kind::PersistentVolumeClaim, claim);
        }
        for claim in resource_claim_keys(pod) {
            require(from, Kind::ResourceClaim, claim);
        }

        // A class can be deleted while its pods run, so only the absence of all classes is evidence.
        let class = pod.spec.priority_class_name.as_str();
        if objects.priority_classes.is_empty() && !class.is_empty() && !class.starts_with("system-") {
            require(from, Kind::PriorityClass, NamespacedName::cluster(class));
        }
        if let Some(class) = pod.spec.runtime_class_name.as_ref().filter(|class| !class.is_empty())
            && objects.runtime_classes.is_empty()
        {
            require(from, Kind::RuntimeClass, NamespacedName::cluster(class.clone()));
        }
    }

    for (key, claim) in &objects.persistent_volume_claims {
        if claim.status.phase == "Bound" && !claim.spec.volume_name.is_empty() {
            let from = (Kind::PersistentVolumeClaim, key);
            require(from, Kind::PersistentVolume, NamespacedName::cluster(claim.spec.volume_name.clone()));
            if objects.storage_classes.is_empty() && !claim.class().is_empty() {
                require(from, Kind::StorageClass, NamespacedName::cluster(claim.class()));
            }
        }
    }

    for (key, claim) in &objects.resource_claims {
        if claim.status.allocation.is_some() && objects.device_classes.is_empty() {
            for request in claim.spec.devices.requests.iter().filter_map(|it| it.exactly.as_ref()) {
                let class = NamespacedName::cluster(request.device_class_name.clone());
                require((Kind::ResourceClaim, key), Kind::DeviceClass, class);
            }
        }
    }
    found
}

/// Whether a namespace belongs to Kubernetes or OpenShift rather than to the cluster's users.
fn is_platform(namespace: &str) -> bool {
    matches!(namespace, "default" | "openshift")
        || namespace.starts_with("kube-")
        || namespace.starts_with("openshift-")
}

fn is_usually_empty(namespace: &str) -> bool {
    USUALLY_EMPTY.contains(&namespace)
}

/// Whether a pod is on a node and is not about to be removed.
fn is_running(pod: &Pod) -> bool {
    pod.is_assigned() && !pod.is_terminal() && !pod.is_terminating()
}
