//! Tests of an armed engine that asks before it writes. The API server is played by hand.

#![expect(clippy::panic, reason = "tests")]

mod holding;
mod protecting;
mod resizing;
mod rivals;
mod stepping;

use std::time::Duration;

use serde_json::{Value, json};

use schedscope_api::{Kind, NamespacedName, Object, Time};
use schedscope_scheduler::config::{FeatureGates, SchedulerConfig};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse, ExtenderVerb};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::node_choice::{self, NodeRefusal};
use schedscope_scheduler::plan::Outdated;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::{SchedulerOptions, TieBreak};

use super::{Refusal, Resolution};
use crate::control::Leadership;
use crate::engine::Engine;
use crate::informers::Report;
use crate::supervision::Pace;

const GANGS: &str = "GenericWorkload=true,GangScheduling=true";
const SYNCHRONOUS: &str = "SchedulerAsyncPreemption=false";

/// An engine with the nodes `a` and `b`, which have 4 CPUs each. Ties are broken by name.
struct Cluster {
    engine: Engine,
    now: Time,
    /// The bindings, evictions and writes of plugins so far.
    writes: Vec<String>,
}

impl Cluster {
    fn new(gates: &str) -> Self {
        Self::with_extenders(gates, Vec::new())
    }

    fn with_extenders(gates: &str, extenders: Vec<Extender>) -> Self {
        Self::with_gates(FeatureGates::parse(gates).unwrap(), extenders)
    }

    fn with_gates(gates: FeatureGates, extenders: Vec<Extender>) -> Self {
        let config = SchedulerConfig::default_for_gates(&gates);
        let profiles =
            || build_profiles(&config.profiles, &in_tree_registry(), &gates).unwrap().into_values().collect();
        let options =
            SchedulerOptions { gates, extenders, tie_break: TieBreak::ByName, ..SchedulerOptions::default() };
        let mut engine = Engine::new(profiles(), profiles(), options, Kind::ALL).unwrap();
        let now = Time::from_secs(1_000);
        Kind::ALL.iter().for_each(|kind| engine.report(*kind, Report::ListDone, now));
        engine.set_leadership(Leadership::Unguarded, now);
        engine.set_confirming(true);
        let mut cluster = Self { engine, now, writes: Vec::new() };
        cluster.node("a", false);
        cluster.node("b", false);
        cluster
    }

    fn apply(&mut self, kind: Kind, name: &str, mut object: Value) {
        self.now += Duration::from_millis(1);
        object["metadata"] = json!({
            "name": name, "namespace": if kind.is_namespaced() { "ns" } else { "" }, "uid": name,
            "labels": {"name": name}, "resourceVersion": self.now.as_nanos().to_string(),
        });
        self.engine.report(kind, Report::Applied(Object::deserialize_kind(kind, &object).unwrap()), self.now);
    }

    fn node(&mut self, name: &str, is_cordoned: bool) {
        let status = json!({"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}});
        self.apply(Kind::Node, name, json!({"spec": {"unschedulable": is_cordoned}, "status": status}));
    }

    fn pod(&mut self, name: &str, cpu: &str, mut spec: Value) {
        spec["schedulerName"] = "default-scheduler".into();
        spec["containers"] = json!([{"name": "c", "resources": {"requests": {"cpu": cpu}}}]);
        self.apply(Kind::Pod, name, json!({"spec": spec}));
    }

    fn delete_pod(&mut self, name: &str) {
        self.engine.report(Kind::Pod, Report::Deleted(NamespacedName::new("ns", name)), self.now);
    }

    /// Adds `low-a` and `low-b`, which leave one CPU on each node. `low-a` has the lower priority.
    fn fill(&mut self) {
        self.pod("low-a", "3", json!({"nodeName": "a"}));
        self.pod("low-b", "3", json!({"nodeName": "b", "priority": 1}));
    }

    fn gang(&mut self, n_members: usize, cpu: &str) {
        let spec = json!({"priority": 9, "schedulingPolicy": {"gang": {"minCount": n_members}}});
        self.apply(Kind::PodGroup, "gang", json!({"spec": spec}));
        for i in 0..n_members {
            self.pod(
                &format!("m{i}"),
                cpu,
                json!({"priority": 9, "schedulingGroup": {"podGroupName": "gang"}}),
            );
        }
    }

    fn device(&mut self, node: &str, name: &str) {
        let pool = json!({"name": node, "generation": 1, "resourceSliceCount": 1});
        let spec =
            json!({"driver": "gpu.example", "nodeName": node, "pool": pool, "devices": [{"name": name}]});
        self.apply(Kind::ResourceSlice, node, json!({"spec": spec}));
    }

    /// Adds a local volume and a device to each node, and the pod `db`, which claims one of each.
    fn pod_with_claims(&mut self, claim_status: &Value) {
        let class = json!({"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"});
        self.apply(Kind::StorageClass, "local", class);
        self.apply(Kind::DeviceClass, "gpu", json!({}));
        let size = json!({"storage": "1Gi"});
        for node in ["a", "b"] {
            let spec = json!({"storageClassName": "local", "capacity": size, "nodeAffinity": {"required": selector(node)}});
            self.apply(
                Kind::PersistentVolume,
                &format!("disk-{node}"),
                json!({"spec": spec, "status": {"phase": "Available"}}),
            );
            self.device(node, "gpu-0");
        }
        self.apply(
            Kind::PersistentVolumeClaim,
            "data",
            json!({"spec": {"storageClassName": "local", "resources": {"requests": size}}}),
        );
        let request = json!({"name": "r", "exactly": {"deviceClassName": "gpu", "allocationMode": "ExactCount", "count": 1}});
        self.apply(
            Kind::ResourceClaim,
            "gpu",
            json!({"spec": {"devices": {"requests": [request]}}, "status": claim_status}),
        );
        let volumes = json!([{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]);
        self.pod(
            "db",
            "1",
            json!({"volumes": volumes, "resourceClaims": [{"name": "c", "resourceClaimName": "gpu"}]}),
        );
    }

    /// Completes all effects successfully, without their watch events. An extender accepts only node `b`.
    fn settle(&mut self) {
        let effects: Vec<_> = self.engine.take_cluster_effects().collect();
        for effect in &effects {
            let id = effect.id;
            let mut result = Input::EffectDone { id, result: Ok(()) };
            match &effect.kind {
                EffectKind::Bind { pod, node, .. } => self.writes.push(format!("bind {} {node}", pod.name)),
                EffectKind::DeletePod { pod, .. } => self.writes.push(format!("delete {}", pod.name)),
                EffectKind::PatchPodStatus { pod, condition: Some(it), .. }
                    if it.type_ == "DisruptionTarget" =>
                {
                    self.writes.push(format!("mark {}", pod.name));
                }
                EffectKind::Write(write) => {
                    assert_eq!(
                        self.engine.is_confirmed(&effect.kind),
                        self.engine.control().asks(),
                        "{write:?}"
                    );
                    self.writes.push(format!("write {}", write.object.metadata().name));
                    result = Input::Written { id, result: Ok(write.object.clone()) };
                }
                EffectKind::CallExtender(call) => {
                    self.writes.extend((call.verb == ExtenderVerb::Bind).then(|| "extender".to_owned()));
                    let body = json!({"NodeNames": ["b"], "NodeNameToMetaVictims": {"b": {"Pods": [{"UID": "low-b"}]}}});
                    result = Input::ExtenderResponded {
                        id,
                        answer: ExtenderResponse::Http { status: 200, body: body.to_string() },
                    };
                }
                _ => {}
            }
            self.engine.input(result, self.now);
        }
        assert_eq!(self.engine.scheduler_mut().take_internal_errors(), [""; 0]);
        if !effects.is_empty() {
            self.settle();
        }
    }

    fn step(&mut self, command: Command) {
        assert!(self.engine.step(command, self.now), "nothing to step");
        self.settle();
    }

    /// Runs a cycle, which must write nothing, and returns its plan.
    fn ask(&mut self) -> Vec<String> {
        self.writes.clear();
        self.step(Command::ScheduleOne);
        assert_eq!(self.writes, [""; 0]);
        self.plan()
    }

    fn plan(&self) -> Vec<String> {
        self.engine.proposal().expect("a proposal").plan.changes.iter().map(ToString::to_string).collect()
    }

    /// Accepts the plan, or holds its pods.
    fn answer(&mut self, is_approved: bool) -> Resolution {
        if !is_approved {
            return self.refuse(&Refusal::Hold);
        }

        assert!(self.engine.accept(self.engine.proposal().unwrap().number, self.now));
        self.settle();
        self.engine.take_resolved().pop().unwrap().1
    }

    fn refuse(&mut self, refusal: &Refusal) -> Resolution {
        assert!(self.engine.refuse(self.engine.proposal().unwrap().number, refusal, "ann", self.now));
        self.settle();
        self.engine.take_resolved().pop().unwrap().1
    }

    /// Declines the plan, checks that nothing remains of it, and releases its pods.
    fn decline(&mut self) {
        let (pod, _) = self.engine.proposal().unwrap().plan.pods[0].clone();
        assert_eq!(self.answer(false), Resolution::Declined);
        assert_eq!(self.writes, [""; 0]);
        let scheduler = self.engine.scheduler();
        assert!(
            scheduler.assumed_pods().count() == 0
                && scheduler.in_flight_pods().is_empty()
                && !self.engine.can_run()
        );

        self.wait_for_backoff();
        assert!(!self.engine.can_run(), "the pods are held");
        self.release(&pod.name);
    }

    fn release(&mut self, pod: &str) {
        self.engine.release(&NamespacedName::new("ns", pod), self.now);
        self.settle();
    }

    fn wait_for_backoff(&mut self) {
        self.now += Duration::from_secs(30);
        self.engine.input(Input::Timeout, self.now);
    }

    /// Accepts a plan that no longer holds, and returns the reason.
    fn outdated(&mut self) -> Outdated {
        let Resolution::Outdated(reason) = self.answer(true) else { panic!("{:?}", self.writes) };
        assert_eq!(self.writes, [""; 0]);
        reason
    }

    fn pick(&mut self, pod: &str, node: &str) -> Result<(), NodeRefusal> {
        let command =
            node_choice::command(self.engine.scheduler(), &NamespacedName::new("ns", pod), &node.into())?;
        self.engine.input(Input::Command(command), self.now);
        Ok(())
    }
}

fn selector(node: &str) -> Value {
    json!({"nodeSelectorTerms": [{"matchExpressions": [{"key": "name", "operator": "In", "values": [node]}]}]})
}

#[test]
fn a_victim_is_neither_marked_nor_deleted_before_the_answer() {
    for gates in ["", SYNCHRONOUS] {
        let mut cluster = Cluster::new(gates);
        cluster.fill();
        cluster.pod("urgent", "3", json!({"priority": 9}));
        assert_eq!(cluster.ask(), ["evict ns/low-a from a (NOTHING RECREATES IT)"]);
        cluster.decline();
        cluster.ask();
        cluster.answer(true);
        assert_eq!(cluster.writes, ["mark low-a", "delete low-a"], "{gates}");
        cluster.delete_pod("low-a");
        assert_eq!(cluster.ask(), ["bind ns/urgent to a"]);
    }
}

#[test]
fn evictions_are_dropped_if_the_cluster_has_changed_under_them() {
    let protect = |cluster: &mut Cluster| {
        let selector = json!({"matchExpressions": [{"key": "name", "operator": "Exists"}]});
        cluster.apply(Kind::PodDisruptionBudget, "all", json!({"spec": {"selector": selector}}));
    };
    let changes: [(fn(&mut Cluster), _); 4] = [
        (|cluster| cluster.node("c", false), Outdated::EvictionsNotNeeded),
        (|cluster| cluster.node("a", true), Outdated::EvictionsNotEnough),
        (|cluster| cluster.delete_pod("low-a"), Outdated::VictimGone(NamespacedName::new("ns", "low-a"))),
        (protect, Outdated::Changed),
    ];
    for (change, expected) in changes {
        let mut cluster = Cluster::new("");
        cluster.fill();
        cluster.pod("urgent", "3", json!({"priority": 9}));
        let first = cluster.ask();
        change(&mut cluster);
        assert_eq!(cluster.outdated(), expected);
        assert_eq!(cluster.engine.can_run(), expected != Outdated::EvictionsNotEnough, "{expected}");
        cluster.wait_for_backoff();
        assert_ne!(cluster.ask(), first);
    }
}

#[test]
fn a_gang_is_checked_as_a_whole() {
    let mut cluster = Cluster::new(GANGS);
    cluster.gang(3, "2");
    assert_eq!(cluster.ask(), ["bind ns/m0 to a", "bind ns/m1 to b", "bind ns/m2 to a"]);
    assert_eq!(cluster.pick("m2", "b"), Err(NodeRefusal::GroupPlaced));
    // Each member alone still fits.
    cluster.pod("other", "1", json!({"nodeName": "a"}));
    assert_eq!(cluster.outdated().to_string(), "NodeResourcesFit rejects node a: Insufficient cpu");
    assert_eq!(cluster.ask().len(), 3);
    cluster.answer(true);
    assert_eq!(cluster.writes.len(), 3);
}

#[test]
fn the_victims_of_a_gang_are_shown_before_each_is_evicted() {
    let whole = "WorkloadAwarePreemption=true";
    for (gates, n_plans) in [
        (vec![GANGS], 1),
        (vec![GANGS, whole], 1),
        (vec![GANGS, whole, SYNCHRONOUS], 1),
        (vec![GANGS, SYNCHRONOUS], 2),
    ] {
        let mut cluster = Cluster::new(&gates.join(","));
        cluster.fill();
        cluster.gang(2, "3");
        cluster.ask();
        cluster.decline();
        cluster.ask();
        let mut shown = String::new();
        for _ in 0..n_plans {
            shown += &cluster.plan().concat();
            assert_eq!(cluster.answer(true), Resolution::Accepted, "{gates:?}");
            assert!(
                cluster.writes.iter().all(|write| shown.contains(write.split_once(' ').unwrap().1)),
                "{gates:?}"
            );
        }
        cluster.writes.sort();
        assert_eq!(cluster.writes, ["delete low-a", "delete low-b", "mark low-a", "mark low-b"], "{gates:?}");
    }
}

#[test]
fn volumes_and_devices_are_in_the_plan_and_follow_the_picked_node() {
    let on = |node: &str, device: &str| {
        [
            format!("bind ns/db to {node}"),
            format!("bind claim ns/data to volume disk-{node}"),
            format!("allocate gpu.example/{node}/{device} to ResourceClaim ns/gpu"),
        ]
    };
    let mut cluster = Cluster::new("");
    cluster.pod_with_claims(&json!({}));
    assert_eq!(cluster.ask(), on("a", "gpu-0"));
    cluster.device("a", "gpu-1");
    assert_eq!(cluster.outdated(), Outdated::Changed);
    assert_eq!(cluster.ask(), on("a", "gpu-1"));
    let replaced = cluster.engine.proposal().unwrap().number;
    cluster.pick("db", "b").unwrap();
    assert!(!cluster.engine.accept(replaced, cluster.now));
    assert_eq!(cluster.plan(), on("b", "gpu-0"));
    cluster.answer(true);
    cluster.writes.sort();
    cluster.writes.dedup();
    assert_eq!(cluster.writes, ["write disk-b", "write gpu"]);
}

#[test]
fn a_node_picked_after_reserve_releases_what_was_reserved() {
    let mut cluster = Cluster::new("");
    cluster.engine.set_confirming(false);
    cluster.pod_with_claims(&json!({}));
    while cluster.engine.scheduler().next_cycle_phase().is_none_or(|phase| phase.as_str() != "Permit") {
        cluster.step(Command::NextPhase);
    }
    cluster.pick("db", "b").unwrap();
    cluster.engine.set_confirming(true);
    assert_eq!(cluster.ask()[1], "bind claim ns/data to volume disk-b");
    assert_eq!(cluster.answer(true), Resolution::Accepted);
}

#[test]
fn a_deallocation_in_post_filter_is_asked_for() {
    let mut cluster = Cluster::new("");
    cluster.pod_with_claims(&json!({"allocation": {"nodeSelector": selector("gone")}}));
    assert_eq!(cluster.ask(), ["deallocate ResourceClaim ns/gpu"]);
    cluster.answer(true);
    assert_eq!(cluster.writes, ["write gpu"]);
    assert!(!cluster.engine.scheduler().is_in_cycle());
}

#[test]
fn the_victims_and_the_binding_of_an_extender_are_asked_for() {
    let [filter_verb, preempt_verb, bind_verb] = ["filter", "preempt", "bind"].map(Into::into);
    let extender =
        Extender { filter_verb, preempt_verb, bind_verb, node_cache_capable: true, ..Extender::default() };
    let mut cluster = Cluster::with_extenders("", vec![extender]);
    cluster.fill();
    cluster.pod("urgent", "3", json!({"priority": 9}));
    cluster.ask();
    cluster.decline();
    assert_eq!(cluster.ask(), ["evict ns/low-b from b (NOTHING RECREATES IT)"]);
    cluster.answer(true);
    assert_eq!(cluster.writes, ["mark low-b", "delete low-b"]);
    cluster.delete_pod("low-a");
    cluster.delete_pod("low-b");
    assert_eq!(cluster.ask(), ["bind ns/urgent to b"]);
    assert!(cluster.pick("urgent", "a").is_err(), "the extender has not accepted it");
    cluster.answer(true);
    assert_eq!(cluster.writes, ["extender"]);
}

#[test]
fn confirmation_applies_to_a_stepped_cycle_at_every_phase_before_its_binding() {
    for n_phases in 0.. {
        let mut cluster = Cluster::new("");
        cluster.engine.set_confirming(false);
        cluster.pod("web", "1", json!({}));
        (0..n_phases).for_each(|_| cluster.step(Command::NextPhase));
        if !cluster.writes.is_empty() {
            return assert!(n_phases > 9);
        }
        cluster.engine.set_confirming(true);
        assert_eq!(cluster.ask(), ["bind ns/web to a"], "after {n_phases} phases");
        cluster.decline();
    }
}

#[test]
fn a_plan_ends_without_a_write_when_its_pod_is_gone_or_bound_or_the_session_is_disarmed() {
    let changes: [fn(&mut Cluster); 3] = [
        |cluster| cluster.delete_pod("web"),
        |cluster| cluster.pod("web", "1", json!({"nodeName": "b"})),
        |cluster| cluster.engine.set_leadership(Leadership::Lost, cluster.now),
    ];
    for change in changes {
        let mut cluster = Cluster::new("");
        cluster.pod("web", "1", json!({}));
        cluster.ask();
        change(&mut cluster);
        assert!(cluster.engine.proposal().is_none() && !cluster.engine.scheduler().is_in_cycle());
        assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
    }
}

#[test]
fn arming_discards_a_prediction_that_waits_for_its_volume() {
    let mut cluster = Cluster::new("");
    cluster.engine.set_leadership(Leadership::None, cluster.now);
    cluster.pod_with_claims(&json!({}));
    cluster.step(Command::ScheduleOne);
    assert_eq!(cluster.engine.scheduler().assumed_pods().count(), 1);
    cluster.engine.set_leadership(Leadership::Leading, cluster.now);
    assert_eq!(cluster.ask()[2], "allocate gpu.example/a/gpu-0 to ResourceClaim ns/gpu");
}

#[test]
fn a_node_that_sampling_skipped_is_filtered_when_it_is_picked() {
    let mut cluster = Cluster::new("");
    (100..300).for_each(|i| cluster.node(&format!("n{i}"), i == 299));
    cluster.pod("web", "1", json!({}));
    cluster.ask();
    assert_eq!(cluster.engine.scheduler().counts().evaluated, 100);
    let refusal = cluster.pick("web", "n299").unwrap_err();
    assert_eq!(refusal.to_string(), "NodeUnschedulable rejects node n299: node(s) were unschedulable");
    cluster.pick("web", "n298").unwrap();
    cluster.answer(true);
    assert_eq!(cluster.writes, ["bind web n298"]);
}

#[test]
fn confirmation_applies_to_a_gang_that_is_waiting_for_an_extender() {
    let extender = Extender { filter_verb: "filter".into(), node_cache_capable: true, ..Extender::default() };
    let mut cluster = Cluster::with_extenders(GANGS, vec![extender]);
    cluster.engine.set_confirming(false);
    cluster.gang(2, "1");
    cluster.engine.step(Command::ScheduleOne, cluster.now);
    cluster.engine.set_confirming(true);
    cluster.settle();
    assert_eq!(cluster.writes, [""; 0]);
    assert_eq!(cluster.plan(), ["bind ns/m0 to b", "bind ns/m1 to b"]);
}

#[test]
fn a_declined_gang_keeps_the_room_that_it_was_nominated_to() {
    let mut cluster = Cluster::new(GANGS);
    cluster.gang(2, "2");
    for name in ["m0", "m1"] {
        let pod = cluster.engine.scheduler().objects().pods.get(&NamespacedName::new("ns", name)).unwrap();
        cluster.apply(Kind::Pod, name, json!({"spec": pod.spec, "status": {"nominatedNodeName": "b"}}));
    }
    cluster.ask();
    cluster.decline();
    assert_eq!(cluster.engine.scheduler().nominations().count(), 2);
    cluster.ask();
    cluster.answer(true);
    assert_eq!(cluster.writes, ["bind m0 b", "bind m1 b"]);
}

#[test]
fn a_member_that_another_component_has_bound_gets_no_condition() {
    let mut cluster = Cluster::new(GANGS);
    cluster.gang(2, "1");
    cluster.ask();
    cluster.pod("m0", "1", json!({"nodeName": "b", "schedulingGroup": {"podGroupName": "gang"}}));
    let patched = cluster.engine.take_cluster_effects().filter_map(|effect| match effect.kind {
        EffectKind::PatchPodStatus { pod, .. } => Some(pod.to_string()),
        _ => None,
    });
    assert_eq!(patched.collect::<Vec<_>>(), ["ns/m1"]);
}
