//! Records when pods start and stop serving during a run.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Object, Str, Time, Uid};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::store::eviction::counts_as_ready;
use schedscope_sandbox::store::node_state::is_serving;
use schedscope_sandbox::workloads::{Owner, WorkloadRef};

use super::availability::ReadyCount;
use super::peers::PeerGroup;
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

#[derive(Default)]
pub(super) struct ReadinessLog {
    /// The entries of each workload, with their positions among those of all.
    entries: BTreeMap<WorkloadName, Vec<(usize, Entry)>>,
    n_entries: usize,
}

enum Entry {
    /// Whether a pod is ready to receive traffic from this time on. Consecutive entries for a pod may have the same
    /// value.
    State { at: Time, pod: Uid, is_serving: bool },
    /// The workload waits for a new node.
    Wait,
}

impl ReadinessLog {
    /// Processes one of the sandbox's latest watch events.
    pub fn observe(&mut self, sandbox: &Sandbox, event: &WatchEvent) {
        let Object::Pod(pod) = event.object() else { return };
        if !pod.is_assigned() {
            return;
        }
        // Between its binding and its first status, a pod has no condition that shows that it has not started.
        let current = sandbox.api().objects().pods.get(&pod.key()).filter(|it| it.uid() == pod.uid());
        let has_started = current.is_none_or(|it| counts_as_ready(sandbox.api(), it));
        let exists = !matches!(event, WatchEvent::Deleted(_));
        self.record(sandbox, pod, exists && has_started && serves(sandbox, pod));
    }

    /// Records that a node has just failed or returned, which the status of its pods shows only later.
    pub fn observe_node(&mut self, sandbox: &Sandbox, node: &Str, is_up: bool) {
        for pod in sandbox.api().objects().pods.on_node(node) {
            self.record(sandbox, pod, is_up && serves(sandbox, pod));
        }
    }

    /// Records that a workload waits for a new node in its current state.
    pub fn observe_wait(&mut self, workload: &WorkloadName) {
        self.push(workload.clone(), Entry::Wait);
    }

    fn record(&mut self, sandbox: &Sandbox, pod: &Pod, is_serving: bool) {
        let workload = ClusterState::of(sandbox).replica_owner(pod);
        self.push(workload, Entry::State { at: sandbox.now(), pod: pod.uid().clone(), is_serving });
    }

    fn push(&mut self, workload: WorkloadName, entry: Entry) {
        self.entries.entry(workload).or_default().push((self.n_entries, entry));
        self.n_entries += 1;
    }

    /// Returns the total number of ready pods of `workloads` over time. `serving` are the pods that were ready at
    /// `start`.
    pub fn count(&self, workloads: &[WorkloadName], serving: &BTreeSet<Uid>, start: Time) -> ReadyCount {
        let mut entries: Vec<_> = workloads.iter().filter_map(|it| self.entries.get(it)).flatten().collect();
        entries.sort_by_key(|(position, _)| *position);

        let mut count = ReadyCount { before: serving.len(), ..ReadyCount::default() };
        let mut changed: BTreeMap<&Uid, bool> = BTreeMap::new();
        for (_, entry) in entries {
            let Entry::State { at, pod, is_serving } = entry else {
                count.until_new_node = Some(count.until_new_node.unwrap_or(usize::MAX).min(count.after()));
                continue;
            };

            if changed.insert(pod, *is_serving).unwrap_or_else(|| serving.contains(pod)) != *is_serving {
                let n_ready = if *is_serving { count.after() + 1 } else { count.after() - 1 };
                count.steps.push((whole_seconds(at.saturating_since(start)), n_ready));
            }
        }
        count
    }
}

/// Rounds away the ticks with which a sandbox orders simultaneous events.
pub(super) fn whole_seconds(duration: Duration) -> Duration {
    Duration::from_secs(duration.saturating_add(Duration::from_millis(500)).as_secs())
}

/// The pods that are ready to receive traffic before a change, by workload. All runs of a query share this cache.
#[derive(Default)]
pub(super) struct ServingPods {
    pods: RefCell<BTreeMap<WorkloadName, Rc<BTreeSet<Uid>>>>,
    peers: RefCell<BTreeMap<WorkloadName, Option<Rc<PeerGroup>>>>,
}

impl ServingPods {
    /// Returns those of a workload, of which `member` is any pod. `start` must be the same in each call.
    pub fn of(&self, start: &Sandbox, workload: &WorkloadName, member: &Arc<Pod>) -> Rc<BTreeSet<Uid>> {
        let mut known = self.pods.borrow_mut();
        Rc::clone(known.entry(workload.clone()).or_insert_with(|| {
            let pods = replicas(start, workload, member);
            Rc::new(pods.iter().filter(|pod| serves(start, pod)).map(|pod| pod.uid().clone()).collect())
        }))
    }

    /// Returns the workloads that serve together with one. The arguments are as for [`Self::of`].
    pub fn peers(&self, start: &Sandbox, workload: &WorkloadName, member: &Pod) -> Option<Rc<PeerGroup>> {
        let mut known = self.peers.borrow_mut();
        known.entry(workload.clone()).or_insert_with(|| PeerGroup::of(member, start).map(Rc::new)).clone()
    }
}

/// Reads the whole namespace only if the sandbox has no index of the workload's pods.
fn replicas(sandbox: &Sandbox, workload: &WorkloadName, member: &Arc<Pod>) -> Vec<Arc<Pod>> {
    if &*workload.kind == "Pod" && workload.key == member.key() {
        return vec![Arc::clone(member)];
    }
    for owner in sandbox.workloads().owners(member) {
        if let Owner::Workload(WorkloadRef { workload: owner, .. }) = owner
            && *owner.kind_name() == *workload.kind
            && owner.key() == workload.key
        {
            return sandbox.workloads().pods(owner);
        }
    }
    let pods: Vec<&Arc<Pod>> = sandbox.api().objects().pods_in(&workload.key.namespace).collect();
    let groups = pods.chunk_by(|a, b| are_siblings(a, b));
    let own = groups.filter(|group| ClusterState::of(sandbox).replica_owner(group[0]) == *workload);
    own.flatten().copied().cloned().collect()
}

/// Whether a pod is ready to receive traffic. The phase Pending rules that out only for a pod of the input, because a
/// pod that the simulation binds never leaves that phase.
fn serves(sandbox: &Sandbox, pod: &Pod) -> bool {
    is_serving(sandbox.api().objects(), pod)
        && counts_as_ready(sandbox.api(), pod)
        && (pod.status.phase != "Pending" || sandbox.inventory().pending_pod(pod).is_none())
}

fn are_siblings(a: &Pod, b: &Pod) -> bool {
    a.metadata
        .controller()
        .is_some_and(|owner| owner.kind != "Node" && b.metadata.controller() == Some(owner))
}
