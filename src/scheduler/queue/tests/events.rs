//! Tests of requeueing on cluster events.

use super::*;

#[test]
fn hint_of_the_rejecting_plugin_decides_whether_to_requeue() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node("small"));
    assert_eq!(harness.queues(), "||p");
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn hints_of_plugins_that_did_not_reject_the_pod_are_ignored() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Gang");
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "||p");
}

#[test]
fn a_hint_that_fails_counts_as_queue() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node_with("n", "broken", ""));
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn event_without_a_hint_function_always_requeues() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    harness.event(ClusterEvent::ASSIGNED_POD_DELETE, Some(&pod("other").into()), None);
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn registering_node_add_also_registers_taint_updates() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    let event = ClusterEvent::new(EventResource::Node, ActionType::UPDATE_NODE_TAINT);
    harness.event(event, Some(&node("n").into()), Some(&node("n").into()));
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn plugin_without_enqueue_extensions_registers_only_the_unrolled_wildcard() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Legacy");
    let slices = ClusterEvent::new(EventResource::ResourceSlice, ActionType::ADD);
    harness.event(slices, None, None);
    assert_eq!(harness.queues(), "||p");
    harness.event(ClusterEvent::new(EventResource::StorageClass, ActionType::ADD), None, None);
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn queue_from_a_pending_plugin_skips_the_backoff() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    harness.pop_and_fail(&["Fit"], &["Gang"]);
    harness.label_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "|p|");

    harness.pop_and_fail(&["Fit"], &["Gang"]);
    let mut both = node_with("n", "fits", "yes");
    both.metadata.labels.insert("done".into(), "".into());
    harness.label_node(both);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn pod_that_fails_the_pre_check_is_not_requeued() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("a"), "Fit");
    harness.add_rejected(pod("b"), "Fit");
    let new = Object::from(node_with("n", "fits", "yes"));
    let _none = harness.queue.move_all_to_active_or_backoff_queue(
        queue_env!(harness),
        ClusterEvent::NODE_ADD,
        None,
        Some(&new),
        Some(&|pod| pod.metadata.name.as_ref() == "b"),
    );
    assert_eq!(harness.queues(), "|b|a");
}

#[test]
fn pod_with_an_unknown_profile_is_requeued() {
    let mut harness = Harness::new();
    let mut foreign = pod("p");
    foreign.spec.scheduler_name = "other".into();
    harness.add_rejected(foreign, "Fit");
    harness.add_node(node("small"));
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn hints_come_from_the_profile_of_the_pod() {
    let mut harness = Harness::new();
    harness.profiles.insert("no-hints".into(), QueueProfile::default());
    let mut other = pod("other");
    other.spec.scheduler_name = "no-hints".into();
    harness.add_rejected(other, "Fit");
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "|p|other");
}

#[test]
fn each_change_in_a_pod_update_is_evaluated_separately() {
    let mut harness = Harness::new();
    let p = harness.add_rejected(pod("p"), "Fit");
    let p = harness.update(&p, |pod| {
        pod.metadata.labels.insert("other".into(), "".into());
    });
    assert_eq!(harness.queues(), "||p");
    let p = harness.update(&p, |pod| pod.status.phase = "Pending".into());
    assert_eq!(harness.queues(), "||p");
    harness.update(&p, |pod| {
        pod.metadata.labels.insert("go".into(), "".into());
        pod.spec.tolerations.push(schedscope_api::objects::Toleration::default());
    });
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn an_update_of_another_pod_moves_nothing() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    let q = harness.add_rejected(pod("q"), "Fit");
    harness.update(&q, |pod| {
        pod.metadata.labels.insert("go".into(), "".into());
    });
    assert_eq!(harness.queues(), "|q|p");
}

#[test]
fn activate_skips_backoff() {
    let mut harness = Harness::new();
    let rejected = harness.add_rejected(pod("rejected"), "Fit");
    let failed = harness.add(pod("failed"));
    harness.pop_and_fail(&[], &[]);
    let unknown = Arc::new(pod("unknown"));
    harness.queue.activate(queue_env!(harness), &[rejected, failed, unknown]);
    assert_eq!(harness.queues(), "failed rejected||");
}

#[test]
fn requeued_pod_is_in_only_one_queue_without_pop_from_backoff_q() {
    let mut harness = Harness::with(QueueOptions { pop_from_backoff_q: false, ..QueueOptions::default() });
    let p = harness.add_rejected(pod("p"), "Fit");
    harness.update(&p, |pod| {
        pod.metadata.labels.insert("go".into(), "".into());
        pod.spec.tolerations.push(schedscope_api::objects::Toleration::default());
    });
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn assigned_pod_update_emits_an_event_per_change() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Legacy");
    let old = pod("assigned");
    let mut new = labeled(pod("assigned"), "l", "v");
    new.spec.node_name = "n".into();
    for event in
        crate::framework::pod_scheduling_properties_change(&new, &old, &QueueOptions::default().gates)
    {
        harness.event(event, Some(&old.clone().into()), Some(&new.clone().into()));
    }
    assert_eq!(harness.queues(), "|p|");
}
