//! Tests for PodDisruptionBudgets and drains that respect them.

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{DrainMode, Edit};
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::apply;

use super::fixture::{
    SECOND, controller_events, deployment, edit, is_ready, nodes, pods, run_checked, run_for, scale_edit,
    started, with_all_controllers,
};

fn budget(spec: &str) -> String {
    format!(
        "{{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {{name: web}}, spec: {{{spec}, selector: {{matchLabels: \
         {{app: nginx}}}}}}}}\n---\n"
    )
}

/// Returns the budget's `disruptionsAllowed`, `currentHealthy`, `desiredHealthy` and `expectedPods`.
fn status(sandbox: &Sandbox) -> (i32, i32, i32, i32) {
    let budgets = &sandbox.api().objects().pod_disruption_budgets;
    let status = &budgets[&NamespacedName::new("default", "web")].status;
    (status.disruptions_allowed, status.current_healthy, status.desired_healthy, status.expected_pods)
}

/// Checks the rules in the PodDisruptionBudget documentation: "If you set maxUnavailable to 50%, ... rounded
/// up".
#[test]
fn allowed_disruptions_are_computed_from_the_owner_scale() {
    for (spec, replicas, expected) in [
        ("minAvailable: 2", 5, (3, 5, 2, 5)),
        ("minAvailable: 50%", 7, (3, 7, 4, 7)),
        ("maxUnavailable: 1", 5, (1, 5, 4, 5)),
        ("maxUnavailable: 30%", 5, (2, 5, 3, 5)),
        ("maxUnavailable: 0", 3, (0, 3, 3, 3)),
        ("minAvailable: 100%", 3, (0, 3, 3, 3)),
    ] {
        let sandbox = started(&(nodes(2) + &budget(spec) + &deployment(replicas, "nginx:1", "")), 60);
        assert_eq!(status(&sandbox), expected, "{spec}");
    }
}

#[test]
fn pods_that_are_not_ready_do_not_count_as_healthy() {
    let mut sandbox =
        with_all_controllers(&(nodes(1) + &budget("minAvailable: 2") + &deployment(3, "nginx:1", "")));
    assert_eq!(status(&sandbox), (0, 0, 2, 3));
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(status(&sandbox), (1, 3, 2, 3));
    let to_five = scale_edit(WorkloadKind::Deployment, "nginx-deployment", 5);
    assert_eq!(edit(&mut sandbox, &to_five).unwrap(), "deployment/nginx-deployment scaled");
    assert_eq!(status(&sandbox), (1, 3, 2, 5));
}

#[test]
fn budget_is_recomputed_when_a_covered_pod_is_relabeled_or_deleted() {
    let other = "{apiVersion: v1, kind: Pod, metadata: {name: other, labels: {app: nginx}}, spec: {containers: [{name: c, \
                 image: i}]}}\n---\n";
    let mut sandbox = started(&(nodes(1) + &budget("minAvailable: 1") + other), 60);
    assert_eq!(status(&sandbox), (0, 1, 1, 1));
    apply(&mut sandbox, &other.replace("nginx", "apache"));
    assert_eq!(status(&sandbox), (0, 0, 1, 0));
    apply(&mut sandbox, other);
    assert_eq!(status(&sandbox), (0, 1, 1, 1));
    let pod = NamespacedName::new("default", "other");
    sandbox.edit(&Edit::DeletePod(pod)).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(status(&sandbox), (0, 0, 1, 0));
}

#[test]
fn drain_never_evicts_more_than_a_budget_allows() {
    let manifest = nodes(3) + &budget("maxUnavailable: 1") + &deployment(6, "nginx:1", "");
    let mut sandbox = started(&manifest, 60);
    let message = edit(&mut sandbox, &Edit::Drain { nodes: "n-1".into(), mode: DrainMode::Default }).unwrap();
    assert_eq!(message, "node/n-1 cordoned; evicting 2 pods as budgets allow");
    run_checked(&mut sandbox, Duration::from_secs(120), |sandbox| {
        let healthy =
            pods(sandbox, "nginx").iter().filter(|pod| is_ready(pod) && !pod.is_terminating()).count();
        assert!(healthy >= 5, "{healthy} of 6 are healthy");
    });
    assert!(pods(&sandbox, "nginx").iter().all(|pod| &*pod.spec.node_name != "n-1"));
    assert_eq!(pods(&sandbox, "nginx").len(), 6);
    let controller_events = controller_events(&sandbox);
    assert!(controller_events.contains(&"Drained n-1".to_owned()));
    assert!(controller_events.iter().any(|event| event.starts_with("EvictionRefused")));
}

#[test]
fn drain_requires_force_for_pods_without_a_controller() {
    let bare = "{apiVersion: v1, kind: Pod, metadata: {name: alone}, spec: {nodeName: n-1, containers: [{name: c, image: i}]}}";
    let mut sandbox = with_all_controllers(&(nodes(1) + bare));
    let drain = |mode| Edit::Drain { nodes: "n-1".into(), mode };
    assert_eq!(
        edit(&mut sandbox, &drain(DrainMode::Default)).unwrap_err(),
        "cannot drain n-1: these pods have no controller: default/alone; `:drain n-1 --force` deletes them"
    );
    assert!(!sandbox.api().objects().node(&"n-1".into()).unwrap().spec.unschedulable);
    edit(&mut sandbox, &drain(DrainMode::Force)).unwrap();
    run_for(&mut sandbox, 10 * SECOND);
    assert!(super::fixture::pod(&sandbox, "alone").is_none());
}

#[test]
fn run_does_not_wait_for_a_drain_that_a_budget_blocks_forever() {
    let manifest = nodes(2) + &budget("maxUnavailable: 0") + &deployment(4, "nginx:1", "");
    let mut sandbox = started(&manifest, 60);
    edit(&mut sandbox, &Edit::Drain { nodes: "n-1".into(), mode: DrainMode::Default }).unwrap();
    run_until_idle(&mut sandbox);
    assert_eq!(pods(&sandbox, "nginx").iter().filter(|pod| &*pod.spec.node_name == "n-1").count(), 2);
    sandbox
        .edit(&Edit::Delete { kind: Kind::PodDisruptionBudget, key: NamespacedName::new("default", "web") })
        .unwrap();
    run_until_idle(&mut sandbox);
    assert!(pods(&sandbox, "nginx").iter().all(|pod| &*pod.spec.node_name == "n-2"));
}

/// A pod whose controller is not in the cluster is still replaced, provided that its budget allows the
/// eviction.
#[test]
fn drained_pod_with_a_missing_controller_is_rescheduled() {
    let owned = "{apiVersion: v1, kind: Pod, metadata: {name: shop-1, labels: {app: nginx}, ownerReferences: [{apiVersion: \
                 apps/v1, kind: ReplicaSet, name: shop, uid: u, controller: true}]}, spec: {nodeName: n-1, containers: \
                 [{name: c, image: i}]}, status: {phase: Running, conditions: [{type: Ready, status: 'True'}]}}\n---\n";
    let drain = Edit::Drain { nodes: "n-1".into(), mode: DrainMode::Force };
    for (budget, node) in [(String::new(), "n-2"), (budget("minAvailable: 1"), "n-1")] {
        let mut sandbox = with_all_controllers(&(nodes(2) + &budget + owned));
        sandbox.edit(&drain).unwrap();
        run_for(&mut sandbox, 60 * SECOND);
        let found = pods(&sandbox, "shop");
        assert_eq!(found.iter().map(|pod| &*pod.spec.node_name).collect::<Vec<_>>(), [node]);
    }
}

/// `unhealthyPodEvictionPolicy`: "AlwaysAllow ... pods that are running, but not yet healthy are considered
/// disrupted and can be evicted regardless of whether the criteria in a PDB is met". By default, they can be
/// evicted only if enough other pods are healthy.
#[test]
fn eviction_of_an_unready_pod_follows_the_unhealthy_pod_eviction_policy() {
    let unready = "{apiVersion: v1, kind: Pod, metadata: {name: sick, labels: {app: nginx}, annotations: \
                {sandbox.schedscope.dev/ready-time: 10h}}, spec: {containers: [{name: c, image: i}]}}\n---\n";
    for (policy, is_evicted) in [("", false), (", unhealthyPodEvictionPolicy: AlwaysAllow", true)] {
        let mut sandbox = started(&(nodes(1) + &budget(&format!("minAvailable: 1{policy}")) + unready), 60);
        edit(&mut sandbox, &Edit::Drain { nodes: "n-1".into(), mode: DrainMode::Force }).unwrap();
        run_for(&mut sandbox, 60 * SECOND);
        assert_eq!(super::fixture::pod(&sandbox, "sick").is_none(), is_evicted, "{policy}");
    }
}
