//! Tests of pods that another component binds.

use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason, Effect};

use super::*;
use crate::stand_down::StandDown;
use crate::takeover::Backlog;

fn running() -> Cluster {
    let mut cluster = Cluster::new("");
    cluster.engine.set_confirming(false);
    cluster
}

/// Reports the binding of a pod, and returns the number of foreign bindings.
fn bind(cluster: &mut Cluster, pod: &str, node: &str) -> usize {
    cluster.pod(pod, "1", json!({"nodeName": node}));
    cluster.engine.foreign_bindings().len()
}

/// Schedules the pod `web` on `a`, and returns its Binding without executing it.
fn start_binding(cluster: &mut Cluster) -> Effect {
    cluster.pod("web", "1", json!({}));
    cluster.engine.step(Command::ScheduleOne, cluster.now);
    cluster.engine.take_cluster_effects().find(|it| matches!(it.kind, EffectKind::Bind { .. })).unwrap()
}

#[test]
fn a_pod_that_is_created_with_a_node_or_was_bound_in_an_earlier_term_is_not_foreign() {
    let mut cluster = running();
    assert_eq!(bind(&mut cluster, "created-with-a-node", "b"), 0);

    cluster.pod("own", "1", json!({}));
    cluster.step(Command::ScheduleOne);
    cluster.engine.set_leadership(Leadership::Lost, cluster.now);
    cluster.engine.set_leadership(Leadership::Leading, cluster.now);
    assert_eq!(bind(&mut cluster, "own", "a"), 0);

    cluster.pod("web", "1", json!({}));
    bind(&mut cluster, "web", "b");
    assert_eq!(cluster.engine.foreign_bindings()[0].to_string(), "another scheduler bound ns/web to b");
}

#[test]
fn a_binding_is_foreign_unless_a_request_for_that_node_can_have_made_it() {
    // The requests that were sent, those of them that were rejected, and the node of the watch event.
    let cases = [(0, 0, "a", 1), (1, 1, "a", 1), (1, 0, "b", 1), (1, 0, "a", 0), (2, 1, "a", 0)];

    for (n_sent, n_rejected, node, n_foreign) in cases {
        for is_watch_first in [false, true] {
            let mut cluster = running();
            let id = start_binding(&mut cluster).id;
            let tally = cluster.engine.request_tally(id).unwrap();

            (0..n_sent).for_each(|_| tally.record_sent());
            if is_watch_first {
                bind(&mut cluster, "web", node);
            }
            (0..n_rejected).for_each(|_| tally.record_rejected());
            let failure = ApiFailure { reason: ApiFailureReason::Conflict, message: String::new() };
            cluster.engine.input(Input::EffectDone { id, result: Err(failure) }, cluster.now);

            assert_eq!(
                bind(&mut cluster, "web", node),
                n_foreign,
                "{n_sent} {n_rejected} {node} {is_watch_first}"
            );
        }
    }
}

#[test]
fn occasional_bindings_by_hand_do_not_add_up() {
    let mut cluster = running();
    for (pod, minutes, n_foreign) in [("p", 0, 1), ("q", 10, 2), ("r", 10, 2), ("s", 20, 1)] {
        cluster.now += Duration::from_mins(minutes);
        cluster.pod(pod, "1", json!({}));
        assert_eq!(bind(&mut cluster, pod, "a"), n_foreign, "{pod}");
    }
}

#[test]
fn only_the_backlog_of_the_previous_leader_can_have_its_late_bindings() {
    let mut cluster = running();
    cluster.engine.set_leadership(Leadership::Waiting { holder: "other".to_owned() }, cluster.now);
    for pod in ["late", "later", "new"] {
        cluster.pod(pod, "1", json!({}));
    }
    let backlog = Backlog { pending: ["late".into(), "later".into()].into(), ..Backlog::default() };
    cluster.engine.inherit(backlog, cluster.now);
    cluster.engine.set_leadership(Leadership::Leading, cluster.now);

    assert_eq!(bind(&mut cluster, "late", "a"), 0);
    assert_eq!(bind(&mut cluster, "new", "a"), 1);
    cluster.wait_for_backoff();
    assert_eq!(bind(&mut cluster, "later", "a"), 2);
}

#[test]
fn a_binding_from_before_the_takeover_does_not_count_however_late_it_is_delivered() {
    let mut cluster = running();
    cluster.pod("web", "1", json!({}));
    cluster.engine.inherit(Backlog { version: Some(u64::MAX), ..Backlog::default() }, cluster.now);

    cluster.wait_for_backoff();
    assert_eq!(bind(&mut cluster, "web", "a"), 0);
}

#[test]
fn a_scheduler_that_stands_down_resumes_only_for_a_pod_that_a_rival_would_have_handled() {
    let unschedulable = json!([{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]);
    let gated = json!({"schedulingGates": [{"name": "g"}]});
    // The pod's requests, spec and conditions.
    let cases = [
        ("1", json!({}), unschedulable.clone(), true),
        ("3", json!({"priority": 9}), unschedulable.clone(), true),
        ("3", json!({}), json!([]), true),
        ("3", json!({}), unschedulable, false),
        ("1", gated, json!([]), false),
    ];

    for (cpu, mut spec, conditions, resumes) in cases {
        let mut cluster = running();
        cluster.fill();
        cluster.engine.set_leadership(Leadership::Lost, cluster.now);
        let mut stand_down = StandDown::start(&mut cluster.engine, cluster.now);

        spec["schedulerName"] = "default-scheduler".into();
        spec["containers"] = json!([{"name": "c", "resources": {"requests": {"cpu": cpu}}}]);
        cluster.apply(Kind::Pod, "web", json!({"spec": spec, "status": {"conditions": conditions}}));
        cluster.engine.step(Command::ScheduleOne, cluster.now);

        let mut check =
            |seconds| stand_down.abandoned_pod(&cluster.engine, cluster.now + Duration::from_secs(seconds));
        assert_eq!([check(0), check(9)], [None, None]);
        assert_eq!(check(10).is_some(), resumes, "{cpu} {spec} {conditions}");
    }
}
