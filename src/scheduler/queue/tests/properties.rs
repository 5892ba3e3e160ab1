//! Property tests: the invariants of the queue under random sequences of operations.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::queue::{MoveLogLevel, PendingPods};
use schedscope_api::{Digest, Digestible, Uid};

const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

/// An operation on the queue. The indices select pod names, in-flight pods, plugins and node variants.
#[derive(Clone, Debug)]
enum Op {
    Add { name: usize, priority: i32, is_gated: bool, needs: bool },
    Recreate { name: usize },
    Label { name: usize, is_relevant: bool },
    Ungate { name: usize },
    Touch { name: usize },
    Delete { name: usize },
    Pop,
    Bind { in_flight: usize },
    Fail { in_flight: usize, unschedulable: BTreeSet<usize>, pending: bool },
    NodeAdd { kind: usize },
    NodeLabel { kind: usize },
    NodesDeleted,
    PodDeleted,
    Activate { name: usize },
    Wait { millis: u64 },
}

fn op() -> impl Strategy<Value = Op> {
    let name = || 0..NAMES.len();
    prop_oneof![
        4 => (name(), 0..3, any::<bool>(), any::<bool>())
            .prop_map(|(name, priority, is_gated, needs)| Op::Add { name, priority, is_gated, needs }),
        1 => name().prop_map(|name| Op::Recreate { name }),
        2 => (name(), any::<bool>()).prop_map(|(name, is_relevant)| Op::Label { name, is_relevant }),
        2 => name().prop_map(|name| Op::Ungate { name }),
        1 => name().prop_map(|name| Op::Touch { name }),
        2 => name().prop_map(|name| Op::Delete { name }),
        8 => Just(Op::Pop),
        1 => (0..4_usize).prop_map(|in_flight| Op::Bind { in_flight }),
        6 => (0..4_usize, prop::collection::btree_set(0..3_usize, 0..3), any::<bool>()).prop_map(
            |(in_flight, unschedulable, pending)| Op::Fail { in_flight, unschedulable, pending }
        ),
        2 => (0..4_usize).prop_map(|kind| Op::NodeAdd { kind }),
        2 => (0..4_usize).prop_map(|kind| Op::NodeLabel { kind }),
        1 => Just(Op::NodesDeleted),
        1 => Just(Op::PodDeleted),
        2 => name().prop_map(|name| Op::Activate { name }),
        4 => prop_oneof![1..3_000_u64, 20_000..400_000_u64].prop_map(|millis| Op::Wait { millis }),
    ]
}

fn options() -> impl Strategy<Value = QueueOptions> {
    (any::<bool>(), 0..4_u64).prop_map(|(pop_from_backoff_q, max)| QueueOptions {
        pop_from_backoff_q,
        pod_max_backoff: Duration::from_secs(max * 3),
        ..QueueOptions::default()
    })
}

/// The queue and a model of its expected contents.
struct Model {
    harness: Harness,
    /// The pods that exist and are not bound, by name.
    pods: BTreeMap<usize, Arc<Pod>>,
    /// The pods in flight, in the order in which they were popped, whether they still exist or not.
    in_flight: Vec<QueuedPodInfo>,
    n_created: u64,
}

impl Model {
    fn new(options: QueueOptions) -> Self {
        Self { harness: Harness::with(options), pods: BTreeMap::new(), in_flight: Vec::new(), n_created: 0 }
    }

    fn node_variant(kind: usize) -> Node {
        match kind {
            0 => node_with("n", "fits", "yes"),
            1 => node_with("n", "broken", ""),
            2 => node_with("n", "done", ""),
            _ => node("n"),
        }
    }

    fn add(&mut self, name: usize, priority: i32, is_gated: bool, needs: bool) {
        if self.pods.contains_key(&name) {
            return;
        }
        self.n_created += 1;
        let mut pod = if is_gated { gated(NAMES[name]) } else { pod(NAMES[name]) };
        pod.metadata.uid = format!("{}-{}", NAMES[name], self.n_created).into();
        pod.spec.priority = Some(priority);
        let pod = if needs { labeled(pod, "needs", "n") } else { pod };
        let pod = self.harness.add(pod);
        self.pods.insert(name, pod);
    }

    fn update(&mut self, name: usize, change: impl FnOnce(&mut Pod)) {
        if let Some(pod) = self.pods.get(&name) {
            let pod = self.harness.update(&pod.clone(), change);
            self.pods.insert(name, pod);
        }
    }

    fn delete(&mut self, name: usize) {
        if let Some(pod) = self.pods.remove(&name) {
            self.harness.delete(&pod);
        }
    }

    fn take_in_flight(&mut self, index: usize) -> Option<QueuedPodInfo> {
        (!self.in_flight.is_empty()).then(|| self.in_flight.remove(index % self.in_flight.len()))
    }

    fn exists(&self, uid: &Uid) -> bool {
        self.pods.values().any(|pod| pod.uid() == uid)
    }

    fn apply(&mut self, op: &Op) {
        match op {
            Op::Add { name, priority, is_gated, needs } => self.add(*name, *priority, *is_gated, *needs),
            Op::Recreate { name } => {
                self.delete(*name);
                self.add(*name, 0, false, false);
            }
            Op::Label { name, is_relevant } => self.update(*name, |pod| {
                let key = if *is_relevant { "go" } else { "other" };
                let value = if pod.metadata.labels.contains_key(key) { "again" } else { "" };
                pod.metadata.labels.insert(key.into(), value.into());
                pod.spec.tolerations.push(schedscope_api::objects::Toleration::default());
            }),
            Op::Ungate { name } => self.update(*name, |pod| pod.spec.scheduling_gates.clear()),
            Op::Touch { name } => self.update(*name, |pod| pod.metadata.generation += 1),
            Op::Delete { name } => self.delete(*name),
            Op::Pop => {
                let can_pop = self.harness.queue.can_pop();
                let popped = self.harness.queue.pop(self.harness.fixture.now);
                assert_eq!(popped.is_some(), can_pop);
                self.in_flight.extend(popped.map(|popped| popped.info));
            }
            Op::Bind { in_flight } => {
                if let Some(info) = self.take_in_flight(*in_flight) {
                    self.pods.retain(|_, pod| pod.uid() != info.uid());
                    self.harness.queue.done(info.uid());
                }
            }
            Op::Fail { in_flight, unschedulable, pending } => {
                let Some(info) = self.take_in_flight(*in_flight) else { return };
                if self.exists(info.uid()) {
                    let plugins: Vec<_> =
                        unschedulable.iter().map(|i| ["Fit", "Legacy", "NeedsNode"][*i]).collect();
                    let pending: &[&str] = if *pending { &["Gang"] } else { &[] };
                    self.harness.fail(info, &plugins, pending);
                } else {
                    self.harness.queue.done(info.uid());
                }
            }
            Op::NodeAdd { kind } => self.harness.add_node(Self::node_variant(*kind)),
            Op::NodeLabel { kind } => self.harness.label_node(Self::node_variant(*kind)),
            Op::NodesDeleted => self.harness.fixture.objects.nodes = Default::default(),
            Op::PodDeleted => {
                let deleted = Object::from(pod("assigned"));
                self.harness.event(ClusterEvent::ASSIGNED_POD_DELETE, Some(&deleted), None);
            }
            Op::Activate { name } => {
                if let Some(pod) = self.pods.get(name) {
                    self.harness.queue.activate(queue_env!(self.harness), std::slice::from_ref(pod));
                }
            }
            Op::Wait { millis } => self.wait(Duration::from_millis(*millis)),
        }
    }

    /// Advances the clock, running both flushes whenever they are due.
    fn wait(&mut self, by: Duration) {
        let end = self.harness.fixture.now + by;
        while let Some(due) =
            self.harness.queue.next_timeout(self.harness.fixture.now).filter(|due| *due <= end)
        {
            self.harness.fixture.now = due;
            let before = self.harness.queue.next_timeout(self.harness.fixture.now);
            self.harness.flush();
            assert_ne!(
                self.harness.queue.next_timeout(self.harness.fixture.now),
                before,
                "the flush made no progress at {due:?}"
            );
        }
        self.harness.fixture.now = end;
    }

    /// Asserts that every existing pod that is not in flight is in exactly one queue, and that no other pod
    /// is queued.
    fn check(&self) {
        let queue = &self.harness.queue;
        let pending = queue.pending_pods(self.harness.fixture.now);
        let queued = uids(&pending);
        let unique: BTreeSet<_> = queued.iter().collect();
        assert_eq!(unique.len(), queued.len(), "a pod is in two queues");

        let in_flight: BTreeSet<_> = self.in_flight.iter().map(|info| info.uid().clone()).collect();
        let expected: BTreeSet<_> =
            self.pods.values().map(|pod| pod.uid()).filter(|uid| !in_flight.contains(*uid)).collect();
        assert_eq!(unique, expected);
        assert_eq!(pending.in_flight.len(), in_flight.len());
        for uid in &queued {
            assert_eq!(queue.get(uid).map(|(info, _)| info.uid()), Some(uid));
        }
        for (name, pod) in &self.pods {
            if let Some((info, _)) = queue.get(pod.uid()) {
                assert_eq!(info.pod(), pod, "the queue has an old version of {name}");
            }
        }
        for uid in &in_flight {
            assert!(queue.is_in_flight(uid) && queue.get(uid).is_none());
        }
        if in_flight.is_empty() {
            assert!(queue.active.in_flight_events().is_empty());
        }
        let counted = QueueName::ALL.map(|q| queue.len(q));
        assert_eq!(counted, [pending.active.len(), pending.backoff.len(), pending.unschedulable.len()]);
        self.check_order(&pending);
        self.check_waits(&pending);
    }

    fn check_order(&self, pending: &PendingPods) {
        assert!(pending.active.windows(2).all(|pair| !by_priority(&pair[1], &pair[0])));
        let expirations: Vec<_> =
            pending.backoff.iter().map(|pod| (pod.is_error, pod.info.backoff_expiration)).collect();
        assert!(expirations.is_sorted());
        let names: Vec<_> = pending.unschedulable.iter().map(|pod| pod.info.pod().key()).collect();
        assert!(names.is_sorted());
    }

    /// Asserts that no pod waits longer than the flushes allow.
    fn check_waits(&self, pending: &PendingPods) {
        let now = self.harness.fixture.now;
        for pod in &pending.backoff {
            assert!(now < pod.info.backoff_expiration.truncate_to_second() + Duration::from_secs(1));
            assert_eq!(pod.is_error, pod.info.rejector_plugins().next().is_none());
        }
        for pod in pending.unschedulable.iter().filter(|pod| !pod.info.is_gated()) {
            assert!(now < pod.info.timestamp + Duration::from_secs(330) || pod.flush_at == Some(now));
            assert!(pod.flush_at.is_some());
        }
        for info in pending.active.iter().chain(pending.backoff.iter().map(|pod| &pod.info)) {
            assert!(!info.is_gated() || !self.harness.queue.options.pop_from_backoff_q);
        }
    }
}

fn uids(pending: &PendingPods) -> Vec<Uid> {
    let active = pending.active.iter();
    let backoff = pending.backoff.iter().map(|pod| &pod.info);
    let unschedulable = pending.unschedulable.iter().map(|pod| &pod.info);
    active.chain(backoff).chain(unschedulable).map(|info| info.uid().clone()).collect()
}

fn digest(queue: &SchedulingQueue) -> u64 {
    let mut digest = Digest::new();
    queue.digest(&mut digest);
    digest.finish()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 192, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn every_pod_is_in_exactly_one_queue_or_in_flight(options in options(), ops in prop::collection::vec(op(), 1..80)) {
        let mut model = Model::new(options);
        for op in &ops {
            model.apply(op);
            model.check();
        }
        while let Some(info) = model.in_flight.pop() {
            model.harness.queue.done(info.uid());
            model.pods.retain(|_, pod| pod.uid() != info.uid());
            model.check();
        }
    }

    #[test]
    #[ignore = "slow"]
    fn every_ungated_pod_is_eventually_popped(options in options(), ops in prop::collection::vec(op(), 1..60)) {
        let mut model = Model::new(options);
        for op in &ops {
            model.apply(op);
        }
        // Without further events, every pod that is not gated is popped within six minutes.
        let mut waiting: BTreeSet<Uid> = model
            .pods
            .values()
            .filter_map(|pod| model.harness.queue.get(pod.uid()))
            .filter(|(info, _)| !info.is_gated())
            .map(|(info, _)| info.uid().clone())
            .collect();
        for _ in 0..360 {
            model.wait(Duration::from_secs(1));
            while let Some(popped) = model.harness.queue.pop(model.harness.fixture.now) {
                waiting.remove(popped.info.uid());
                model.harness.queue.done(popped.info.uid());
            }
        }
        waiting.retain(|uid| !model.harness.queue.get(uid).is_some_and(|(info, _)| info.is_gated()));
        prop_assert!(waiting.is_empty(), "{waiting:?}");
    }

    #[test]
    #[ignore = "slow"]
    fn clone_is_independent_and_digest_is_deterministic(
        options in options(),
        before in prop::collection::vec(op(), 1..40),
        after in prop::collection::vec(op(), 1..40),
    ) {
        let run = |level| {
            let mut model = Model::new(options.clone());
            model.harness.queue.set_move_log_level(level);
            before.iter().for_each(|op| model.apply(op));
            let (copy, at_copy) = (model.harness.queue.clone(), digest(&model.harness.queue));
            for op in &after {
                model.apply(op);
                if level == MoveLogLevel::HintEvaluations {
                    digest(&model.harness.queue);
                }
            }
            // Changes to the original do not affect the clone.
            assert_eq!(digest(&copy), at_copy);
            (at_copy, digest(&model.harness.queue))
        };
        // Neither the move log level nor computing the digest earlier changes the result.
        prop_assert_eq!(run(MoveLogLevel::Off), run(MoveLogLevel::HintEvaluations));
    }
}
