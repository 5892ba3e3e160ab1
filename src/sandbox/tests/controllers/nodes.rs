//! Tests for the node lifecycle: unreachable nodes, taints from conditions and taint-based eviction.

use schedscope_api::Duration;
use schedscope_sandbox::edit::Edit;

use super::fixture::{
    SECOND, apply, controller_events, deployment, edit, is_ready, nodes, pod, pods, run_for, started,
    with_all_controllers,
};

fn taints(sandbox: &schedscope_sandbox::Sandbox, node: &str) -> Vec<String> {
    let node = sandbox.api().objects().node(&node.into()).unwrap();
    node.spec.taints.iter().map(ToString::to_string).collect()
}

#[test]
fn conditions_and_cordons_add_taints() {
    let mut sandbox = with_all_controllers(&nodes(1));
    assert!(taints(&sandbox, "n-1").is_empty());
    sandbox.edit(&Edit::Cordon("n-1".into())).unwrap();
    assert_eq!(taints(&sandbox, "n-1"), ["node.kubernetes.io/unschedulable:NoSchedule"]);
    sandbox.edit(&Edit::Uncordon("n-1".into())).unwrap();
    assert!(taints(&sandbox, "n-1").is_empty());
    let under_pressure = nodes(1).replace(
        "conditions: [",
        "conditions: [{type: MemoryPressure, status: 'True'}, {type: PIDPressure, status: 'True'}, ",
    );
    apply(&mut sandbox, &under_pressure).unwrap();
    assert_eq!(
        taints(&sandbox, "n-1"),
        ["node.kubernetes.io/memory-pressure:NoSchedule", "node.kubernetes.io/pid-pressure:NoSchedule"]
    );
    apply(&mut sandbox, &nodes(1).replace("status: 'True'", "status: 'False'")).unwrap();
    assert_eq!(
        taints(&sandbox, "n-1"),
        ["node.kubernetes.io/not-ready:NoSchedule", "node.kubernetes.io/not-ready:NoExecute"]
    );
    apply(&mut sandbox, &nodes(1)).unwrap();
    assert!(taints(&sandbox, "n-1").is_empty());
}

/// "Kubernetes automatically adds a toleration for node.kubernetes.io/not-ready and node.kubernetes.io/unreachable with
/// tolerationSeconds=300, unless you, or a controller, set those tolerations explicitly."
#[test]
fn pods_on_an_unreachable_node_are_evicted_after_five_minutes() {
    let mut sandbox = started(&(nodes(2) + &deployment(4, "nginx:1.14.2", "")), 30);
    let stranded: Vec<_> =
        pods(&sandbox, "nginx").into_iter().filter(|pod| &*pod.spec.node_name == "n-1").collect();
    assert_eq!(stranded.len(), 2);
    let tolerations: Vec<_> =
        stranded[0].spec.tolerations.iter().map(|it| (&*it.key, it.toleration_seconds)).collect();
    assert_eq!(
        tolerations,
        [("node.kubernetes.io/not-ready", Some(300)), ("node.kubernetes.io/unreachable", Some(300))]
    );
    assert_eq!(
        edit(&mut sandbox, &Edit::NodeDown("n-1".into())).unwrap(),
        "node n-1 is down; the cluster will notice in 50s"
    );
    run_for(&mut sandbox, 49 * SECOND);
    assert!(taints(&sandbox, "n-1").is_empty());
    run_for(&mut sandbox, 2 * SECOND);
    assert_eq!(
        taints(&sandbox, "n-1"),
        ["node.kubernetes.io/unreachable:NoSchedule", "node.kubernetes.io/unreachable:NoExecute"]
    );
    let name = stranded[0].metadata.name.to_string();
    assert!(!is_ready(&pod(&sandbox, &name).unwrap()));
    run_for(&mut sandbox, Duration::from_secs(295));
    assert!(!pod(&sandbox, &name).unwrap().is_terminating());
    run_for(&mut sandbox, 30 * SECOND);
    // The pods stay terminating because their kubelet is down. Their replacements run on the other node.
    assert!(pod(&sandbox, &name).unwrap().is_terminating());
    let running = pods(&sandbox, "nginx").iter().filter(|pod| is_ready(pod)).count();
    assert_eq!(running, 4);
    edit(&mut sandbox, &Edit::NodeUp("n-1".into())).unwrap();
    run_for(&mut sandbox, 5 * SECOND);
    assert!(pod(&sandbox, &name).is_none());
    assert!(taints(&sandbox, "n-1").is_empty());
    assert_eq!(pods(&sandbox, "nginx").len(), 4);
}

#[test]
fn node_that_recovers_in_time_keeps_its_pods() {
    let mut sandbox = started(&(nodes(1) + &deployment(2, "nginx:1.14.2", "")), 30);
    edit(&mut sandbox, &Edit::NodeDown("n-1".into())).unwrap();
    assert!(edit(&mut sandbox, &Edit::NodeDown("n-1".into())).unwrap_err().contains("already down"));
    run_for(&mut sandbox, 100 * SECOND);
    assert!(pods(&sandbox, "nginx").iter().all(|pod| !is_ready(pod)));
    edit(&mut sandbox, &Edit::NodeUp("n-1".into())).unwrap();
    run_for(&mut sandbox, Duration::from_secs(600));
    let found = pods(&sandbox, "nginx");
    assert_eq!(found.len(), 2);
    assert!(found.iter().all(|pod| is_ready(pod) && !pod.is_terminating()));
}

#[test]
fn no_execute_taint_evicts_immediately_or_after_toleration_seconds() {
    let with = |name: &str, tolerations: &str| {
        format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, spec: {{nodeName: n-1, containers: [{{name: c, image: i}}], \
             tolerations: [{tolerations}]}}}}\n---\n"
        )
    };
    let manifest = nodes(1)
        + &with("none", "")
        + &with("short", "{key: gpu, operator: Exists, effect: NoExecute, tolerationSeconds: 60}")
        + &with("long", "{key: gpu, operator: Exists, effect: NoExecute}")
        // The first matching toleration applies.
        + &with(
            "first",
            "{key: gpu, operator: Exists}, {key: gpu, operator: Exists, effect: NoExecute, tolerationSeconds: 60}",
        );
    let mut sandbox = with_all_controllers(&manifest);
    run_for(&mut sandbox, SECOND);
    sandbox.edit(&Edit::Taint { node: "n-1".into(), taint: "gpu=broken:NoExecute".to_owned() }).unwrap();
    let found = |sandbox: &_| ["none", "short", "long", "first"].map(|name| pod(sandbox, name).is_some());
    run_for(&mut sandbox, 5 * SECOND);
    assert_eq!(found(&sandbox), [false, true, true, true]);
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(found(&sandbox), [false, false, true, true]);
    run_for(&mut sandbox, Duration::from_secs(3_600));
    assert_eq!(found(&sandbox), [false, false, true, true]);
}

/// As in `gcOrphaned` of the pod garbage collector, the pods of a node that has been missing for 40 s are
/// failed and deleted immediately. Their controllers replace them.
#[test]
fn pods_of_a_node_that_does_not_exist_are_collected_and_replaced() {
    let manifest = nodes(3) + &deployment(6, "nginx:1.14.2", "");
    let mut sandbox = started(&manifest, 30);
    let on = |sandbox: &_, node: &str| {
        pods(sandbox, "nginx").iter().filter(|pod| &*pod.spec.node_name == node).count()
    };
    assert_eq!(on(&sandbox, "n-2"), 2);
    assert_eq!(
        sandbox.edit(&Edit::DeleteNode("n-2".into())).unwrap().to_string(),
        "node \"n-2\" deleted; pod garbage collection deletes its 2 pods in 40s"
    );
    run_for(&mut sandbox, 39 * SECOND);
    assert_eq!((on(&sandbox, "n-2"), pods(&sandbox, "nginx").len()), (2, 6));
    run_for(&mut sandbox, 15 * SECOND);
    assert_eq!(on(&sandbox, "n-2"), 0);
    let found = pods(&sandbox, "nginx");
    assert_eq!((found.len(), found.iter().filter(|pod| is_ready(pod)).count()), (6, 6));
    assert_eq!(
        controller_events(&sandbox).iter().filter(|event| event.starts_with("DeletionByPodGC")).count(),
        2
    );
    // A node that is recreated in time keeps its pods.
    sandbox.edit(&Edit::DeleteNode("n-1".into())).unwrap();
    let before = on(&sandbox, "n-1");
    run_for(&mut sandbox, 20 * SECOND);
    apply(&mut sandbox, &nodes(1)).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(on(&sandbox, "n-1"), before);
}
