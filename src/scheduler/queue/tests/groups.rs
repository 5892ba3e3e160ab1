//! Tests of pod group members, which are popped together and retried after backoff without an event.

use super::*;
use crate::framework::PodNominator;
use schedscope_api::objects::PodSchedulingGroup;

fn member(name: &str) -> Pod {
    let mut pod = pod(name);
    pod.spec.scheduling_group = Some(PodSchedulingGroup { pod_group_name: "g".into() }).into();
    pod
}

fn harness() -> Harness {
    Harness::with(QueueOptions { has_pod_groups: true, ..QueueOptions::default() })
}

impl Harness {
    fn pop_specific(&mut self, pod: &Arc<Pod>) -> Option<QueuedPodInfo> {
        self.queue.pop_specific_pod(queue_env!(self), pod)
    }
}

#[test]
fn member_is_popped_from_any_queue() {
    let mut harness = harness();
    let rejected = harness.add_rejected(member("a"), "Fit");
    assert_eq!(harness.queues(), "|a|");
    let active = harness.add(member("b"));
    for pod in [&rejected, &active] {
        let info = harness.pop_specific(pod).unwrap();
        assert_eq!(info.pod().metadata.name, pod.metadata.name);
        assert!(harness.queue.is_in_flight(pod.uid()));
    }
    assert_eq!(harness.queues(), "||");
    assert!(harness.pop_specific(&active).is_none(), "it is in flight");
}

#[test]
fn pop_specific_pod_counts_an_attempt() {
    let mut harness = harness();
    let pod = harness.add(member("a"));
    assert_eq!(harness.pop_specific(&pod).unwrap().attempts, 1);
}

#[test]
fn gated_member_is_not_popped() {
    let mut harness = harness();
    let mut gated_member = gated("a");
    gated_member.spec.scheduling_group = member("a").spec.scheduling_group;
    let gated_member = harness.add(gated_member);
    assert!(harness.pop_specific(&gated_member).is_none());
    assert_eq!(harness.queues(), "||a");
}

#[test]
fn rejected_member_is_requeued_without_an_event() {
    let mut harness = harness();
    harness.add_rejected(member("a"), "Fit");
    harness.add_rejected(pod("single"), "Fit");
    assert_eq!(harness.queues(), "|a|single");
}

#[test]
fn nominated_members_in_flight_keep_only_their_identity() {
    let mut harness = harness();
    let mut nominated = with_priority("a", 7);
    nominated.status.nominated_node_name = "n".into();
    let nominated = harness.add(nominated);
    harness.nominator.mark_group_in_flight([nominated.uid().clone()].into_iter());
    let seen = Arc::clone(&harness.nominator.nominated_pods_for_node("n")[0]);
    assert_eq!((seen.pod.key(), seen.pod.priority()), (nominated.key(), 0));
    harness.nominator.clear_group_in_flight();
    harness.update(&nominated, |pod| pod.metadata.generation = 2);
    assert_eq!(harness.nominator.nominated_pods_for_node("n")[0].pod.priority(), 7);
}
