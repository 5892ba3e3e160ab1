//! Tests of how queue operations update the nominator.

use super::*;
use crate::framework::{NominatingInfo, PodNominator};

fn nominated(name: &str, node: &str) -> Pod {
    let mut pod = pod(name);
    pod.status.nominated_node_name = node.into();
    pod
}

fn pod_info(pod: &Arc<Pod>) -> Arc<PodInfo> {
    Arc::new(PodInfo::new(Arc::clone(pod)))
}

impl Harness {
    fn nominate(&mut self, pod: &Arc<Pod>, node: &str) {
        let info = NominatingInfo::Override(node.into());
        self.nominator.add_nominated_pod(&self.fixture.objects, pod_info(pod), &info);
    }

    fn nominations(&self) -> Vec<String> {
        self.nominator.iter().map(|(node, pod)| format!("{} -> {node}", pod.pod.metadata.name)).collect()
    }
}

#[test]
fn new_pod_is_nominated_to_the_node_in_its_status() {
    let mut harness = Harness::new();
    let p = harness.add(nominated("p", "n"));
    harness.add(pod("q"));
    assert_eq!(harness.nominations(), ["p -> n"]);
    assert_eq!(harness.nominator.nominated_node_of(p.uid()).map(AsRef::as_ref), Some("n"));
    assert_eq!(harness.nominator.nominated_pods_for_node("n").len(), 1);
    assert!(harness.nominator.nominated_pods_for_node("m").is_empty());
}

#[test]
fn a_gated_pod_is_not_nominated() {
    let mut harness = Harness::new();
    let mut p = nominated("p", "n");
    p.spec.scheduling_gates = gated("p").spec.scheduling_gates;
    harness.add(p);
    assert!(harness.nominator.is_empty());
}

#[test]
fn nominations_of_a_node_are_in_the_order_in_which_they_were_made() {
    let mut harness = Harness::new();
    for name in ["b", "a"] {
        harness.add(nominated(name, "n"));
    }
    assert_eq!(harness.nominations(), ["b -> n", "a -> n"]);
}

#[test]
fn override_takes_precedence_over_status_and_an_empty_one_clears() {
    let mut harness = Harness::new();
    let p = harness.add(nominated("p", "n"));
    harness.nominate(&p, "m");
    assert_eq!(harness.nominations(), ["p -> m"]);
    harness.nominator.add_nominated_pod(&harness.fixture.objects, pod_info(&p), &NominatingInfo::clear());
    assert!(harness.nominations().is_empty());
}

#[test]
fn in_memory_nomination_survives_updates_without_a_nominated_node() {
    let mut harness = Harness::new();
    let p = harness.add(pod("p"));
    harness.nominate(&p, "n");
    let p = harness.update(&p, |pod| pod.metadata.generation = 2);
    assert_eq!(harness.nominations(), ["p -> n"]);
    let p = harness.update(&p, |pod| pod.status.nominated_node_name = "m".into());
    assert_eq!(harness.nominations(), ["p -> m"]);
    harness.update(&p, |pod| pod.status.nominated_node_name = "".into());
    assert!(harness.nominations().is_empty());
}

#[test]
fn an_update_in_flight_changes_no_nomination() {
    let mut harness = Harness::new();
    let p = harness.add(nominated("p", "n"));
    harness.pop();
    harness.update(&p, |pod| pod.status.nominated_node_name = "m".into());
    assert_eq!(harness.nominations(), ["p -> n"]);
}

#[test]
fn update_in_unschedulable_pods_updates_the_nominator() {
    let mut harness = Harness::new();
    let p = harness.add_rejected(pod("p"), "Fit");
    let p = harness.update(&p, |pod| pod.status.nominated_node_name = "n".into());
    assert_eq!(harness.nominations(), ["p -> n"]);
    let newest = harness.update(&p, |pod| pod.metadata.generation = 3);
    assert_eq!(harness.nominator.nominated_pods_for_node("n")[0].pod, newest);
}

#[test]
fn generic_update_that_requeues_the_pod_clears_its_in_memory_nomination() {
    let mut harness = Harness::new();
    let p = harness.add_rejected(pod("p"), "Legacy");
    harness.nominate(&p, "n");
    harness.set_time(20);
    harness.update(&p, |pod| pod.metadata.generation = 2);
    assert_eq!(harness.queues(), "p||");
    assert!(harness.nominations().is_empty());
}

#[test]
fn a_deleted_pod_loses_its_nomination() {
    let mut harness = Harness::new();
    let p = harness.add(nominated("p", "n"));
    harness.delete(&p);
    assert!(harness.nominator.is_empty());
}

#[test]
fn deleted_or_assigned_pod_is_not_nominated() {
    let mut harness = Harness::new();
    let deleted = Arc::new(pod("gone"));
    harness.nominate(&deleted, "n");
    let mut bound = pod("bound");
    bound.spec.node_name = "m".into();
    harness.fixture.objects.insert(bound.into());
    harness.nominate(&Arc::new(pod("bound")), "n");
    assert!(harness.nominator.is_empty());
}

#[test]
fn deleting_a_nomination_is_idempotent() {
    let mut harness = Harness::new();
    let p = harness.add(nominated("p", "n"));
    harness.nominator.delete_nominated_pod_if_exists(&p);
    harness.nominator.delete_nominated_pod_if_exists(&p);
    assert!(harness.nominator.is_empty());
}
