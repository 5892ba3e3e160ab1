//! The cluster that an analysis reads, and the workloads that own its pods.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::{Coverage, Inventory, PodAutoscaler};
use schedscope_api::objects::{PersistentVolumeClaim, Pod};
use schedscope_api::workload_name::{WorkloadName, apparent_owner, controller_of};
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Kind, NamespacedName, ObjectStore, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::workloads::{Owner, WorkloadOrigin, Workloads};
use schedscope_scheduler::Scheduler;

/// The name of a pod starts with at least this many characters of its workload's name.
const KEPT_PREFIX: usize = 40;
/// In a cluster of up to this many pods, a debug build compares the pods of a workload with the result of a scan.
const MAX_SCANNED: usize = 32;

/// A read-only view of a cluster.
#[derive(Clone, Copy, Debug)]
pub struct ClusterState<'a> {
    /// The scheduler, with the objects that it has observed.
    pub scheduler: &'a Scheduler,
    /// The workloads, including those that are inferred from their pods.
    pub workloads: Workloads<'a>,
    /// What the input covers.
    pub inventory: &'a Inventory,
    /// The sandbox that has this state, or was derived from it.
    pub sandbox: &'a Sandbox,
    /// When each scheduler last attempted a pod. A caller that diagnoses many pods sets it to save a scan for each.
    pub last_attempts: Option<&'a BTreeMap<Str, Time>>,
}

impl<'a> ClusterState<'a> {
    /// Returns the state of a sandbox.
    pub fn of(sandbox: &'a Sandbox) -> Self {
        Self {
            scheduler: sandbox.scheduler(),
            workloads: sandbox.workloads(),
            inventory: sandbox.inventory(),
            sandbox,
            last_attempts: None,
        }
    }

    /// Returns whether scheduling cycles call extenders. An evaluation of one pod never does.
    pub fn calls_extenders(self) -> bool {
        self.scheduler.has_extenders() && self.inventory.omitted_extenders.is_empty()
    }

    /// Returns the objects.
    pub fn objects(self) -> &'a ObjectStore {
        self.scheduler.objects()
    }

    /// Returns whether a node that is not in the input is known not to exist.
    pub(crate) fn has_all_nodes(self) -> bool {
        !self.inventory.is_snapshot || *self.inventory.coverage(Kind::Node.as_str()) == Coverage::Listed
    }

    /// Returns a pod that has ended in the input, unless another pod has its name now.
    pub fn finished_pod(self, key: &NamespacedName) -> Option<&'a Arc<Pod>> {
        if self.objects().pods.contains_key(key) {
            return None;
        }
        self.inventory.finished_pods.get(key).map(|it| &it.pod)
    }

    /// Returns the top controller of a pod, or the pod if it has none or is a static pod.
    pub fn workload_of(self, pod: &Pod) -> WorkloadName {
        match self.workloads.owners(pod).pop() {
            Some(Owner::Workload(top)) if top.workload.kind() != WorkloadKind::ReplicaSet => {
                WorkloadName::beside(pod, top.workload.kind_name(), &top.workload.metadata.name)
            }
            Some(Owner::Unknown(top)) if Some(top) != pod.metadata.controller() => {
                WorkloadName::beside(pod, &top.kind, &top.name)
            }
            _ => self.replica_owner(pod),
        }
    }

    /// Returns the controller of which a pod is a replica: its own, or that of its ReplicaSet. An operator's resource
    /// above that may have several such workloads, whose pods do not stand in for each other.
    pub(crate) fn replica_owner(self, pod: &Pod) -> WorkloadName {
        let namespace = &pod.metadata.namespace;
        let named = |kind: &str, name: &str| WorkloadName::beside(pod, kind, name);
        let Some(controller) = pod.metadata.controller().filter(|owner| owner.kind != "Node") else {
            return named("Pod", &pod.metadata.name);
        };

        if controller.kind == "ReplicaSet" {
            if let Some(Owner::Workload(parent)) = self.workloads.owners(pod).get(1).copied() {
                return named(parent.workload.kind_name(), &parent.workload.metadata.name);
            }

            let key = NamespacedName::new(namespace.clone(), controller.name.as_str());
            if let Some(top) = self.objects().replica_sets.get(&key).and_then(|set| set.metadata.controller())
            {
                return named(&top.kind, &top.name);
            }

            if self.declared_workload(pod, false).is_none() {
                return apparent_owner(pod);
            }
        }

        named(&controller.kind, &controller.name)
    }

    /// Returns the pods whose top controller or replica owner is `workload`, sorted by name, except terminating ones.
    pub fn pods_of(self, workload: &WorkloadName) -> Vec<Arc<Pod>> {
        let owned = self.owned_among(workload, self.possible_pods_of(workload));

        let all = &self.objects().pods;
        debug_assert!(
            all.len() > MAX_SCANNED
                || owned == self.owned_among(workload, all.in_namespace(&workload.key.namespace).collect()),
            "the indexes lack a pod of {workload}"
        );
        owned
    }

    fn owned_among(self, workload: &WorkloadName, pods: Vec<&Arc<Pod>>) -> Vec<Arc<Pod>> {
        let mut is_owned: BTreeMap<(&str, &str), bool> = BTreeMap::new();
        let pods = pods.into_iter().filter(|pod| !pod.is_terminating());
        let mut owned = Vec::new();
        for pod in pods {
            let belongs = || self.workload_of(pod) == *workload || self.replica_owner(pod) == *workload;
            if *is_owned.entry(controller_of(pod)).or_insert_with(belongs) {
                owned.push(Arc::clone(pod));
            }
        }
        owned
    }

    /// Returns the pods of a workload and a few others, sorted by name.
    fn possible_pods_of(self, workload: &WorkloadName) -> Vec<&'a Arc<Pod>> {
        let pods = &self.objects().pods;
        let NamespacedName { namespace, name } = &workload.key;
        let kind = WorkloadKind::from_name(&workload.kind).unwrap_or(WorkloadKind::Custom);
        let Some(descendants) = self.workloads.descendant_pods(kind, &workload.key) else {
            return pods.in_namespace(namespace).collect();
        };

        // The pods of an earlier workload of this name refer to another UID.
        let prefix = name.get(..name.floor_char_boundary(KEPT_PREFIX)).unwrap_or_default();
        let later = pods.range(NamespacedName::new(namespace.clone(), prefix)..);
        let namesakes =
            later.take_while(|(key, _)| key.namespace == *namespace && key.name.starts_with(prefix));

        let keys = BTreeSet::from_iter(namesakes.map(|(key, _)| key.clone()).chain(descendants));
        pods.with_keys(keys.iter()).collect()
    }

    /// Returns the closest or the top workload of a pod, if its definition is in the input and not inferred.
    pub(crate) fn declared_workload<'p>(self, pod: &'p Pod, is_top: bool) -> Option<&'p Workload>
    where
        'a: 'p,
    {
        let workloads: Workloads<'p> = self.workloads;
        let owners = workloads.owners(pod);
        let mut known = owners.into_iter().filter_map(|owner| match owner {
            Owner::Workload(it) if it.origin != WorkloadOrigin::Inferred => Some(it.workload),
            _ => None,
        });
        if is_top { known.next_back() } else { known.next() }
    }

    /// Returns the template from which the StatefulSet of a pod would create one of its claims now.
    pub(crate) fn claim_template<'p>(
        self,
        pod: &'p Pod,
        claim: &NamespacedName,
    ) -> Option<&'p PersistentVolumeClaim>
    where
        'a: 'p,
    {
        let WorkloadSpec::StatefulSet(set) = &self.declared_workload(pod, false)?.spec else { return None };
        let mut templates = set.volume_claim_templates.iter();

        templates.find(|it| *claim.name == format!("{}-{}", it.metadata.name, pod.metadata.name))
    }

    /// Returns the HorizontalPodAutoscaler that sets the replicas of a workload.
    pub(crate) fn autoscaler_of(self, workload: &WorkloadName) -> Option<&'a PodAutoscaler> {
        self.inventory.pod_autoscalers.get(&(workload.kind.clone(), workload.key.clone()))
    }
}
