//! Tests the workload controllers against the examples and rules in the Kubernetes documentation.

use std::collections::BTreeSet;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, Kind};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::WorkloadSelector;

use super::fixture::{
    SECOND, apply, controller_events, deployment, edit, is_ready, key, names, nodes, pod, pods, row,
    run_checked, run_for, scale_edit, started, with_all_controllers, with_controllers,
};

fn ready(sandbox: &Sandbox, prefix: &str) -> usize {
    pods(sandbox, prefix).iter().filter(|pod| is_ready(pod) && !pod.is_terminating()).count()
}

#[test]
fn deployment_creates_a_replica_set_that_creates_pods() {
    let sandbox = started(&(nodes(2) + &deployment(3, "nginx:1.14.2", "")), 60);
    let found = pods(&sandbox, "nginx-deployment-");
    assert_eq!(found.len(), 3);
    let sets = &sandbox.api().objects().replica_sets;
    assert_eq!(sets.len(), 1);
    let set = sets.values().next().unwrap();
    let owner = set.metadata.controller().unwrap();
    assert_eq!((owner.kind.as_str(), owner.name.as_str()), ("Deployment", "nginx-deployment"));
    let hash = set.metadata.labels.get("pod-template-hash").unwrap();
    assert_eq!(*set.metadata.name, *format!("nginx-deployment-{hash}"));
    for pod in &found {
        assert_eq!(pod.metadata.labels.get("pod-template-hash"), Some(hash));
        assert_eq!(pod.metadata.controller().unwrap().name, *set.metadata.name);
        let suffix = pod.metadata.name.strip_prefix(&format!("{}-", set.metadata.name)).unwrap();
        assert!(suffix.len() == 5 && suffix.chars().all(|c| "bcdfghjklmnpqrstvwxz2456789".contains(c)));
    }
    let row = row(&sandbox, "nginx-deployment");
    assert_eq!((row.desired, row.current, row.ready, row.pending), (3, 3, 3, 0));
}

/// "By default, it ensures that at least 75% of the desired number of Pods are up (25% max unavailable) ... at most 125%
/// of the desired number of Pods are up (25% max surge)."
#[test]
fn rollout_respects_max_surge_and_max_unavailable() {
    for (strategy, max, min_ready) in [
        ("", 13, 8),
        ("strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 3, maxUnavailable: 0}}", 13, 10),
        ("strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 20%}}", 10, 8),
        ("strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 5%}}", 10, 9),
    ] {
        let mut sandbox = started(&(nodes(3) + &deployment(10, "nginx:1.14.2", strategy)), 60);
        assert_eq!(ready(&sandbox, "nginx"), 10);
        apply(&mut sandbox, &deployment(10, "nginx:1.16.1", strategy)).unwrap();
        run_checked(&mut sandbox, Duration::from_secs(600), |sandbox| {
            let active = pods(sandbox, "nginx").iter().filter(|pod| !pod.is_terminating()).count();
            assert!(active <= max, "{active} pods with {strategy:?}");
            let ready = ready(sandbox, "nginx");
            assert!(ready >= min_ready, "{ready} pods are ready with {strategy:?}");
        });
        let found = pods(&sandbox, "nginx");
        assert_eq!(found.len(), 10);
        assert!(found.iter().all(|pod| &*pod.spec.containers[0].image == "nginx:1.16.1"));
    }
}

/// "All existing Pods are killed before new ones are created when .spec.strategy.type==Recreate."
#[test]
fn recreate_strategy_terminates_all_pods_before_creating_new_ones() {
    let strategy = "strategy: {type: Recreate}";
    let mut sandbox = started(&(nodes(2) + &deployment(4, "nginx:1", strategy)), 60);
    apply(&mut sandbox, &deployment(4, "nginx:2", strategy)).unwrap();
    run_checked(&mut sandbox, 60 * SECOND, |sandbox| {
        let images: BTreeSet<String> =
            pods(sandbox, "nginx").iter().map(|pod| pod.spec.containers[0].image.to_string()).collect();
        assert!(images.len() <= 1, "{images:?} at the same time");
    });
    assert_eq!(ready(&sandbox, "nginx"), 4);
}

#[test]
fn rollback_reuses_the_earlier_replica_set() {
    let mut sandbox = started(&(nodes(2) + &deployment(2, "nginx:1", "")), 60);
    let first = sandbox.api().objects().replica_sets.keys().next().unwrap().clone();
    apply(&mut sandbox, &deployment(2, "nginx:2", "")).unwrap();
    run_for(&mut sandbox, 120 * SECOND);
    assert_eq!(sandbox.api().objects().replica_sets.len(), 2);
    apply(&mut sandbox, &deployment(2, "nginx:1", "")).unwrap();
    run_for(&mut sandbox, 120 * SECOND);
    assert_eq!(sandbox.api().objects().replica_sets.len(), 2);
    let found = pods(&sandbox, "nginx");
    assert_eq!(found.len(), 2);
    assert!(found.iter().all(|pod| pod.metadata.controller().unwrap().name == *first.name));
}

#[test]
fn a_deployment_is_scaled_and_restarted() {
    let mut sandbox = started(&(nodes(3) + &deployment(3, "nginx:1", "")), 60);
    let scale = |replicas| scale_edit(WorkloadKind::Deployment, "nginx-deployment", replicas);
    edit(&mut sandbox, &scale(8)).unwrap();
    run_for(&mut sandbox, 30 * SECOND);
    assert_eq!(ready(&sandbox, "nginx"), 8);
    edit(&mut sandbox, &scale(2)).unwrap();
    run_for(&mut sandbox, 30 * SECOND);
    let before = names(&sandbox, "nginx");
    assert_eq!(before.len(), 2);
    let restart =
        Edit::RestartWorkload(WorkloadSelector::Simulated(WorkloadKind::Deployment, key("nginx-deployment")));
    assert_eq!(edit(&mut sandbox, &restart).unwrap(), "deployment/nginx-deployment restarted");
    run_for(&mut sandbox, 60 * SECOND);
    let after = names(&sandbox, "nginx");
    assert_eq!(after.len(), 2);
    assert!(after.iter().all(|name| !before.contains(name)));
    let error = edit(&mut sandbox, &scale_edit(WorkloadKind::Deployment, "lost", 1)).unwrap_err();
    assert_eq!(error, "deployments \"lost\" not found");
}

/// Returns `spec.replicas` of all ReplicaSets, oldest first.
fn replica_set_sizes(sandbox: &Sandbox) -> Vec<i32> {
    let mut sets: Vec<_> = sandbox.api().objects().replica_sets.values().collect();
    sets.sort_by_key(|set| set.metadata.creation_timestamp);
    let rows = super::fixture::rows(sandbox);
    let size = |name: &str| rows.iter().find(|row| *row.key.name == *name).map_or(0, |row| row.desired);
    sets.iter().map(|set| size(&set.metadata.name)).collect()
}

/// Returns a Deployment whose pods fit on no node, so that its rollout is blocked.
fn blocked_deployment(replicas: u32, spec: &str) -> String {
    deployment(replicas, "nginx:sometag", spec).replace("cpu: 100m", "cpu: '100'")
}

/// Starts a Deployment and then a rollout that cannot progress.
fn blocked_rollout(replicas: u32, strategy: &str) -> Sandbox {
    let mut sandbox = started(&(nodes(3) + &deployment(replicas, "nginx:1", strategy)), 60);
    apply(&mut sandbox, &blocked_deployment(replicas, strategy)).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    sandbox
}

fn rolling_update(max_surge: &str, max_unavailable: &str) -> String {
    format!("strategy: {{rollingUpdate: {{maxSurge: {max_surge}, maxUnavailable: {max_unavailable}}}}}")
}

/// The example of "Proportional scaling" in the Deployment documentation: "3 replicas are added to the old ReplicaSet
/// and 2 replicas are added to the new ReplicaSet".
#[test]
fn scaling_during_a_rollout_is_proportional() {
    let strategy = rolling_update("3", "2");
    let mut sandbox = blocked_rollout(10, &strategy);
    assert_eq!(replica_set_sizes(&sandbox), [8, 5]);
    apply(&mut sandbox, &blocked_deployment(15, &strategy)).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(replica_set_sizes(&sandbox), [11, 7]);
}

/// The expected sizes were recorded from kube-controller-manager v1.34.3.
#[test]
fn a_paused_rollout_is_scaled_as_by_kube_controller_manager() {
    for (replicas, strategy, steps) in [
        (10, rolling_update("3", "2"), vec![(15, [11, 7]), (5, [5, 3]), (0, [0, 0]), (4, [0, 4])]),
        (10, rolling_update("25%", "25%"), vec![(20, [15, 10]), (7, [5, 4]), (1, [1, 1])]),
        (10, rolling_update("1", "0"), vec![(2, [2, 0]), (1, [1, 0]), (10, [10, 0])]),
        (4, rolling_update("2", "1"), vec![(4, [3, 3]), (5, [3, 4])]),
        (4, rolling_update("2", "1"), vec![(3, [2, 3])]),
    ] {
        let mut sandbox = blocked_rollout(replicas, &strategy);
        for (replicas, expected) in steps {
            let paused = format!("paused: true\n  {strategy}");
            apply(&mut sandbox, &blocked_deployment(replicas, &paused)).unwrap();
            run_for(&mut sandbox, 60 * SECOND);
            assert_eq!(replica_set_sizes(&sandbox), expected, "{replicas} replicas with {strategy}");
        }
    }
}

/// The expected sizes were recorded from kube-controller-manager v1.34.3.
#[test]
fn a_paused_rollout_removes_old_replicas_once_all_new_ones_are_available() {
    let strategy = rolling_update("4", "0") + "\n  minReadySeconds: 100";
    let mut sandbox = started(&(nodes(2) + &deployment(4, "nginx:1", &strategy)), 200);
    apply(&mut sandbox, &deployment(4, "nginx:2", &strategy)).unwrap();
    apply(&mut sandbox, &deployment(4, "nginx:2", &format!("paused: true\n  {strategy}"))).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(replica_set_sizes(&sandbox), [4, 4]);
    run_for(&mut sandbox, 200 * SECOND);
    assert_eq!(replica_set_sizes(&sandbox), [0, 4]);
}

#[test]
fn deleted_pods_are_replaced_and_deleting_the_owner_cascades() {
    let mut sandbox = started(&(nodes(2) + &deployment(3, "nginx:1", "")), 60);
    let deleted = names(&sandbox, "nginx")[0].clone();
    sandbox.edit(&Edit::DeletePod(key(&deleted))).unwrap();
    run_for(&mut sandbox, 30 * SECOND);
    let found = names(&sandbox, "nginx");
    assert_eq!(found.len(), 3);
    assert!(!found.contains(&deleted));
    let delete = Edit::DeleteWorkload { kind: WorkloadKind::Deployment, key: key("nginx-deployment") };
    assert_eq!(edit(&mut sandbox, &delete).unwrap(), "deployment \"nginx-deployment\" deleted");
    run_for(&mut sandbox, 30 * SECOND);
    assert!(names(&sandbox, "nginx").is_empty());
    assert!(sandbox.api().objects().replica_sets.is_empty());
}

#[test]
fn preempted_pod_of_a_deployment_is_replaced() {
    let filler = deployment(4, "nginx:1", "").replace("cpu: 100m", "cpu: '1'");
    let mut sandbox = started(&(nodes(1) + &filler), 60);
    let urgent = "{apiVersion: v1, kind: Pod, metadata: {name: urgent}, spec: {priority: 1000, containers: [{name: c, image: i, \
                  resources: {requests: {cpu: '2'}}}]}}";
    apply(&mut sandbox, urgent).unwrap();
    run_for(&mut sandbox, 30 * SECOND);
    assert_eq!(&*pod(&sandbox, "urgent").unwrap().spec.node_name, "n-1");
    let found = pods(&sandbox, "nginx");
    assert_eq!(found.len(), 4);
    assert_eq!(found.iter().filter(|pod| pod.is_assigned()).count(), 2);
}

const STATEFUL_SET: &str = "
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: my-storage-class}
provisioner: disks.example.com
volumeBindingMode: Immediate
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: web
spec:
  selector:
    matchLabels:
      app: nginx
  serviceName: nginx
  replicas: 3
  minReadySeconds: 10
  template:
    metadata:
      labels:
        app: nginx
    spec:
      terminationGracePeriodSeconds: 10
      containers:
      - name: nginx
        image: registry.k8s.io/nginx-slim:0.24
        ports:
        - containerPort: 80
          name: web
        volumeMounts:
        - name: www
          mountPath: /usr/share/nginx/html
  volumeClaimTemplates:
  - metadata:
      name: www
    spec:
      accessModes: [ReadWriteOnce]
      storageClassName: my-storage-class
      resources:
        requests:
          storage: 1Gi
---
";

/// "For a StatefulSet with N replicas, when Pods are being deployed, they are created sequentially, in order from
/// {0..N-1}. When Pods are being deleted, they are terminated in reverse order, from {N-1..0}. Before a scaling operation
/// is applied to a Pod, all of its predecessors must be Running and Ready."
#[test]
fn stateful_set_scales_one_pod_at_a_time_with_a_claim_per_pod() {
    let mut sandbox = with_all_controllers(&(nodes(2) + STATEFUL_SET));
    run_checked(&mut sandbox, Duration::from_secs(120), |sandbox| {
        let found = names(sandbox, "web-");
        let expected: Vec<String> = (0..found.len()).map(|n| format!("web-{n}")).collect();
        assert_eq!(found, expected);
        let all = pods(sandbox, "web-");
        let n_before = all.len().saturating_sub(1);
        assert!(all.iter().take(n_before).all(|pod| is_ready(pod)), "a predecessor is not ready");
    });
    assert_eq!(names(&sandbox, "web-"), ["web-0", "web-1", "web-2"]);
    let claims: Vec<String> =
        sandbox.api().objects().persistent_volume_claims.keys().map(|key| key.name.to_string()).collect();
    assert_eq!(claims, ["www-web-0", "www-web-1", "www-web-2"]);
    let one = pod(&sandbox, "web-1").unwrap();
    assert_eq!(one.claim_names().collect::<Vec<_>>(), ["www-web-1"]);
    assert_eq!(&*one.metadata.labels["statefulset.kubernetes.io/pod-name"], "web-1");
    assert_eq!(&*one.metadata.labels["apps.kubernetes.io/pod-index"], "1");
    edit(&mut sandbox, &scale_edit(WorkloadKind::StatefulSet, "web", 1)).unwrap();
    run_checked(&mut sandbox, 60 * SECOND, |sandbox| {
        let terminating = pods(sandbox, "web-").iter().filter(|pod| pod.is_terminating()).count();
        assert!(terminating <= 1, "{terminating} pods are terminating at the same time");
    });
    assert_eq!(names(&sandbox, "web-"), ["web-0"]);
    // "Deleting and/or scaling a StatefulSet down will not delete the volumes associated with the StatefulSet."
    assert_eq!(sandbox.api().objects().persistent_volume_claims.len(), 3);
}

#[test]
fn a_stateful_set_is_updated_from_the_last_pod_to_its_partition() {
    let mut sandbox = started(&(nodes(2) + STATEFUL_SET), 120);
    let changed = STATEFUL_SET.replace("0.24", "0.25").replace(
        "  serviceName:",
        "  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}\n  serviceName:",
    );
    apply(&mut sandbox, &changed).unwrap();
    run_for(&mut sandbox, 200 * SECOND);
    let images: Vec<String> =
        pods(&sandbox, "web-").iter().map(|pod| pod.spec.containers[0].image.to_string()).collect();
    let image = |version: &str| format!("registry.k8s.io/nginx-slim:{version}");
    assert_eq!(images, [image("0.24"), image("0.25"), image("0.25")]);
}

/// "Parallel ... tells the StatefulSet controller to launch or terminate all Pods in parallel."
#[test]
fn a_parallel_stateful_set_starts_all_pods_at_once() {
    let parallel = STATEFUL_SET.replace("  serviceName:", "  podManagementPolicy: Parallel\n  serviceName:");
    let sandbox = with_all_controllers(&(nodes(2) + &parallel));
    assert_eq!(names(&sandbox, "web-"), ["web-0", "web-1", "web-2"]);
}

/// Returns `STATEFUL_SET` with another field in its spec.
fn stateful_set_with(field: &str) -> String {
    STATEFUL_SET.replace("  serviceName:", &format!("  {field}\n  serviceName:"))
}

/// The documentation, "Start ordinal": pods get the ordinals from `start` to `start + replicas - 1`.
#[test]
fn a_stateful_set_has_pods_only_from_its_start_ordinal() {
    let mut sandbox = started(&(nodes(2) + STATEFUL_SET), 120);
    apply(&mut sandbox, &stateful_set_with("ordinals: {start: 2}")).unwrap();
    run_for(&mut sandbox, 200 * SECOND);
    assert_eq!(names(&sandbox, "web-"), ["web-2", "web-3", "web-4"]);
}

/// The documentation, "PersistentVolumeClaim retention": only the claims of the removed replicas are deleted.
#[test]
fn a_stateful_set_with_when_scaled_delete_deletes_the_claims_of_removed_pods() {
    let set = stateful_set_with("persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}");
    let mut sandbox = started(&(nodes(2) + &set), 120);
    assert_eq!(sandbox.api().objects().persistent_volume_claims.len(), 3);
    edit(&mut sandbox, &scale_edit(WorkloadKind::StatefulSet, "web", 1)).unwrap();
    run_for(&mut sandbox, 120 * SECOND);
    let claims: Vec<String> =
        sandbox.api().objects().persistent_volume_claims.keys().map(|key| key.name.to_string()).collect();
    assert_eq!(claims, ["www-web-0"]);
}

/// The documentation, "Update strategies": with `OnDelete`, the controller does not update pods automatically.
#[test]
fn a_stateful_set_with_on_delete_keeps_outdated_pods() {
    let set = stateful_set_with("updateStrategy: {type: OnDelete}");
    let mut sandbox = started(&(nodes(2) + &set), 120);
    apply(&mut sandbox, &set.replace("0.24", "0.25")).unwrap();
    run_for(&mut sandbox, 200 * SECOND);
    assert_eq!(ready(&sandbox, "web-"), 3);
    assert!(pods(&sandbox, "web-").iter().all(|pod| pod.spec.containers[0].image.ends_with("0.24")));
}

/// The API reference: "all existing pods will be deleted and fully terminated before any new-revision pods are created."
#[test]
fn a_stateful_set_with_recreate_never_has_two_revisions() {
    for (policy, expected_starting) in [("OrderedReady", 1), ("Parallel", 3)] {
        let set = stateful_set_with(&format!(
            "updateStrategy: {{type: Recreate}}\n  podManagementPolicy: {policy}"
        ));
        let mut sandbox = started(&(nodes(2) + &set), 120);

        apply(&mut sandbox, &set.replace("0.24", "0.25")).unwrap();
        let mut most_starting = 0;
        run_checked(&mut sandbox, 200 * SECOND, |sandbox| {
            let (new, old): (Vec<_>, Vec<_>) = pods(sandbox, "web-")
                .into_iter()
                .partition(|pod| pod.spec.containers[0].image.ends_with("0.25"));
            assert!(new.is_empty() || old.is_empty(), "{policy}");
            most_starting = most_starting.max(new.iter().filter(|pod| !is_ready(pod)).count());
        });

        assert_eq!(most_starting, expected_starting, "{policy}");
        assert_eq!(ready(&sandbox, "web-"), 3);
    }
}

/// The documentation, "Forced rollback": the rollout stops at a pod that never becomes ready.
#[test]
fn a_stateful_set_stops_its_update_at_a_pod_that_is_not_ready() {
    let mut sandbox = started(&(nodes(2) + STATEFUL_SET), 120);
    let broken =
        STATEFUL_SET.replace("      containers:", "      nodeSelector: {pool: none}\n      containers:");
    apply(&mut sandbox, &broken).unwrap();
    run_for(&mut sandbox, 200 * SECOND);
    let readiness: Vec<bool> = pods(&sandbox, "web-").iter().map(|pod| is_ready(pod)).collect();
    assert_eq!(readiness, [true, true, false]);
}

const DAEMON_SET: &str = "
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: fluentd-elasticsearch
  labels:
    k8s-app: fluentd-logging
spec:
  selector:
    matchLabels:
      name: fluentd-elasticsearch
  template:
    metadata:
      labels:
        name: fluentd-elasticsearch
    spec:
      tolerations:
      - key: node-role.kubernetes.io/control-plane
        operator: Exists
        effect: NoSchedule
      containers:
      - name: fluentd-elasticsearch
        image: quay.io/fluentd_elasticsearch/fluentd:v5.0.1
        resources:
          limits:
            memory: 200Mi
          requests:
            cpu: 100m
            memory: 200Mi
---
";

#[test]
fn daemon_set_runs_a_pod_on_every_eligible_node() {
    let control = "{apiVersion: v1, kind: Node, metadata: {name: control}, spec: {taints: [{key: \
                   node-role.kubernetes.io/control-plane, effect: NoSchedule}]}, status: {allocatable: {cpu: '4', memory: 8Gi, \
                   pods: '20'}}}\n---\n";
    let gpu = control
        .replace("name: control}", "name: gpu}")
        .replace("node-role.kubernetes.io/control-plane", "gpu");
    let mut sandbox = started(&(nodes(2) + control + &gpu + DAEMON_SET), 60);
    let on = |sandbox: &Sandbox| -> Vec<String> {
        let mut on: Vec<String> =
            pods(sandbox, "fluentd").iter().map(|pod| pod.spec.node_name.to_string()).collect();
        on.sort();
        on
    };
    assert_eq!(on(&sandbox), ["control", "n-1", "n-2"]);
    // A cordoned node keeps its pod, and a new node gets one although it is cordoned.
    sandbox.edit(&Edit::Cordon("n-1".into())).unwrap();
    run_for(&mut sandbox, 10 * SECOND);
    assert_eq!(on(&sandbox).len(), 3);
    let new = nodes(3).split("---\n").nth(2).unwrap().replacen(
        "status:",
        "spec: {unschedulable: true}, status:",
        1,
    );
    apply(&mut sandbox, &new).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(on(&sandbox), ["control", "n-1", "n-2", "n-3"]);
    sandbox.edit(&Edit::DeleteNode("n-2".into())).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(on(&sandbox), ["control", "n-1", "n-3"]);
    // The pods are updated one at a time.
    apply(&mut sandbox, &DAEMON_SET.replace("v5.0.1", "v5.0.2")).unwrap();
    run_checked(&mut sandbox, Duration::from_secs(200), |sandbox| {
        assert!(ready(sandbox, "fluentd") >= 2);
    });
    assert!(pods(&sandbox, "fluentd").iter().all(|pod| pod.spec.containers[0].image.ends_with("v5.0.2")));
}

fn job(spec: &str, annotations: &str) -> String {
    format!(
        "
apiVersion: batch/v1
kind: Job
metadata:
  name: pi
spec:
  {spec}
  template:
    metadata:
      annotations: {{{annotations}}}
    spec:
      containers:
      - name: pi
        image: perl:5.34.0
        command: [perl, -Mbignum=bpi, -wle, print bpi(2000)]
      restartPolicy: Never
"
    )
}

const RUN: &str = "sandbox.schedscope.dev/run-time: 20s";

#[test]
fn a_job_runs_until_enough_pods_have_succeeded() {
    let mut sandbox = with_all_controllers(&(nodes(2) + &job("completions: 5\n  parallelism: 2", RUN)));
    let mut max = 0;
    run_checked(&mut sandbox, Duration::from_secs(300), |sandbox| {
        max = max.max(pods(sandbox, "pi-").len());
    });
    assert_eq!(max, 2);
    assert_eq!(row(&sandbox, "pi").note, "complete: 5 succeeded");
    assert!(names(&sandbox, "pi-").is_empty());
    assert!(controller_events(&sandbox).contains(&"Completed pi".to_owned()));
}

/// "the Job tracks the set of completed indexes". Each index is retried until it succeeds.
#[test]
fn an_indexed_job_completes_every_index() {
    let failing = format!("{RUN}, sandbox.schedscope.dev/outcome: 40%");
    let spec = "completions: 4\n  parallelism: 4\n  completionMode: Indexed\n  backoffLimit: 50";
    let mut sandbox = with_all_controllers(&(nodes(2) + &job(spec, &failing)));
    let mut observed = BTreeSet::new();
    run_checked(&mut sandbox, Duration::from_secs(7_200), |sandbox| {
        let found = pods(sandbox, "pi-");
        let index =
            |pod: &Pod| pod.metadata.annotations["batch.kubernetes.io/job-completion-index"].to_string();
        let indexes: BTreeSet<String> = found.iter().map(|pod| index(pod)).collect();
        assert_eq!(indexes.len(), found.len(), "two pods with the same index");
        assert!(found.iter().all(|pod| pod.metadata.name.starts_with(&format!("pi-{}-", index(pod)))));
        observed.extend(indexes);
    });
    assert_eq!(observed.into_iter().collect::<Vec<_>>(), ["0", "1", "2", "3"]);
    assert!(row(&sandbox, "pi").note.starts_with("complete: 4 succeeded"), "{}", row(&sandbox, "pi").note);
}

/// "The back-off limit is set by default to 6. Failed Pods associated with the Job are recreated by the Job controller
/// with an exponential back-off delay (10s, 20s, 40s ...)".
#[test]
fn job_fails_at_its_backoff_limit_or_deadline() {
    let failing = format!("{RUN}, sandbox.schedscope.dev/outcome: Failed");
    let sandbox = started(&(nodes(1) + &job("backoffLimit: 2", &failing)), 600);
    assert_eq!(row(&sandbox, "pi").note, "failed: BackoffLimitExceeded, 3 failed");
    let deadline = job("activeDeadlineSeconds: 10", RUN);
    let sandbox = started(&(nodes(1) + &deadline), 60);
    assert_eq!(row(&sandbox, "pi").note, "failed: DeadlineExceeded");
}

/// The simulated kubelets report the exit code 1.
#[test]
fn failed_pods_are_handled_by_the_policy_and_the_limits_of_their_job() {
    let failing = format!("{RUN}, sandbox.schedscope.dev/outcome: Failed");
    let fails_on = |code| {
        format!(
            "podFailurePolicy: {{rules: [{{action: FailJob, onExitCodes: {{operator: In, values: [{code}]}}}}]}}"
        )
    };
    let indexed = "completions: 3\n  completionMode: Indexed\n  backoffLimitPerIndex: 2";

    for (spec, note) in [
        (fails_on(1), "failed: PodFailurePolicy, 1 failed"),
        (fails_on(42) + "\n  backoffLimit: 2", "failed: BackoffLimitExceeded, 3 failed"),
        (indexed.to_owned(), "failed: FailedIndexes, 9 failed"),
        (format!("{indexed}\n  maxFailedIndexes: 1"), "failed: MaxFailedIndexesExceeded, 6 failed"),
    ] {
        let sandbox = started(&(nodes(1) + &job(&spec, &failing)), 7_200);
        assert_eq!(row(&sandbox, "pi").note, note);
    }
}

#[test]
fn finished_job_is_deleted_after_its_ttl() {
    let mut sandbox = started(&(nodes(1) + &job("ttlSecondsAfterFinished: 100", RUN)), 60);
    assert_eq!(row(&sandbox, "pi").note, "complete: 1 succeeded");
    run_for(&mut sandbox, Duration::from_secs(120));
    assert!(super::fixture::rows(&sandbox).is_empty());
}

const CRON_JOB: &str = "
apiVersion: batch/v1
kind: CronJob
metadata:
  name: hello
spec:
  schedule: \"* * * * *\"
  concurrencyPolicy: POLICY
  jobTemplate:
    spec:
      template:
        metadata: {annotations: {sandbox.schedscope.dev/run-time: TIME}}
        spec:
          containers:
          - name: hello
            image: busybox:1.28
            command: [/bin/sh, -c, date]
          restartPolicy: OnFailure
";

#[test]
fn cron_job_creates_a_job_every_minute_and_keeps_three() {
    let cron = CRON_JOB.replace("POLICY", "Allow").replace("TIME", "10s");
    let mut sandbox = with_all_controllers(&(nodes(1) + &cron));
    run_for(&mut sandbox, Duration::from_secs(10 * 60 + 50));
    let rows = super::fixture::rows(&sandbox);
    let jobs = rows.iter().filter(|row| row.kind == WorkloadKind::Job);
    let jobs: Vec<&str> = jobs.map(|row| &*row.key.name).collect();
    // The suffix is the number of minutes since the Unix epoch.
    assert_eq!(jobs, ["hello-29453768", "hello-29453769", "hello-29453770"]);
}

/// "Forbid: The CronJob does not allow concurrent runs"; "Replace: ... replaces the currently running Job".
#[test]
fn cron_job_respects_its_concurrency_policy() {
    for (policy, max) in [("Forbid", 1), ("Replace", 1), ("Allow", 3)] {
        let cron = CRON_JOB.replace("POLICY", policy).replace("TIME", "150s");
        let mut sandbox = with_all_controllers(&(nodes(1) + &cron));
        let mut observed = 0;
        run_checked(&mut sandbox, Duration::from_secs(20 * 60), |sandbox| {
            observed =
                observed.max(pods(sandbox, "hello").iter().filter(|pod| !pod.is_terminating()).count());
        });
        assert_eq!(observed, max, "{policy}");
    }
}

/// Uses a dump like that of `kubectl get deployments,pods -o yaml`. The pods are adopted although their
/// ReplicaSet is missing.
#[test]
fn pods_in_a_dump_are_adopted_by_their_workloads() {
    let first = started(&(nodes(2) + &deployment(3, "nginx:1", "") + STATEFUL_SET + DAEMON_SET), 120);
    let objects = first.api().objects();
    let mut dump = nodes(2) + &deployment(3, "nginx:1", "") + STATEFUL_SET + DAEMON_SET;
    let mut before = Vec::new();
    for pod in objects.pods.values() {
        let mut value = serde_json::to_value(&**pod).unwrap();
        value["apiVersion"] = "v1".into();
        value["kind"] = "Pod".into();
        dump.push_str(&format!("---\n{value}\n"));
        before.push(pod.metadata.name.to_string());
    }
    let mut second = with_controllers(&dump, "all", 7);
    run_for(&mut second, Duration::from_secs(600));
    assert_eq!(names(&second, ""), before);
    assert_eq!(second.scheduler().counts().bound, 0);
    // Adopted pods are replaced when they are deleted.
    let deleted = names(&second, "nginx")[0].clone();
    second.edit(&Edit::DeletePod(key(&deleted))).unwrap();
    run_for(&mut second, 60 * SECOND);
    assert_eq!(ready(&second, "nginx"), 3);
}

/// In the sandbox, the StatefulSet object that the scheduler reads is the workload itself.
#[test]
fn deleting_the_stateful_set_object_deletes_the_workload() {
    let mut sandbox = started(&(nodes(1) + STATEFUL_SET), 120);
    sandbox.edit(&Edit::Delete { kind: Kind::StatefulSet, key: key("web") }).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert!(names(&sandbox, "web-").is_empty());
    assert!(super::fixture::rows(&sandbox).is_empty());
}

const GROUP: &str = "
apiVersion: sandbox.schedscope.dev/v1alpha1
kind: NodeGroup
metadata: {name: burst}
spec:
  min: 0
  max: 2
  bootSeconds: 30
  idleSeconds: 120
  template:
    metadata: {labels: {pool: burst}}
    status: {allocatable: {cpu: '4', memory: 8Gi, pods: '20'}}
---
";

#[test]
fn autoscaler_adds_nodes_for_pending_pods_and_removes_idle_ones() {
    let big = deployment(6, "nginx:1", "").replace("cpu: 100m", "cpu: '2'");
    let mut sandbox = with_all_controllers(&(nodes(1) + GROUP + &big));
    let n_nodes = |sandbox: &Sandbox| sandbox.api().objects().nodes.len();
    assert_eq!((n_nodes(&sandbox), ready(&sandbox, "nginx")), (1, 0));
    run_for(&mut sandbox, 60 * SECOND);
    // Six 2-CPU pods need three 4-CPU nodes.
    assert_eq!(n_nodes(&sandbox), 3);
    assert_eq!(ready(&sandbox, "nginx"), 6);
    edit(&mut sandbox, &scale_edit(WorkloadKind::Deployment, "nginx-deployment", 1)).unwrap();
    run_for(&mut sandbox, Duration::from_secs(900));
    assert_eq!(n_nodes(&sandbox), 1);
    assert_eq!(ready(&sandbox, "nginx"), 1);
}

/// The documentation, "Resource sharing within containers": a pod's request includes those of its sidecars.
#[test]
fn the_autoscaler_keeps_a_node_that_a_sidecar_fills_by_half() {
    let sidecar = "      initContainers:\n      - {name: proxy, image: proxy, restartPolicy: Always, resources: {requests: {cpu: '2'}}}\n      containers:";
    let with_sidecar = deployment(1, "nginx:1", "").replace("      containers:", sidecar);
    let mut sandbox = with_all_controllers(&(GROUP.to_owned() + &with_sidecar));
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(ready(&sandbox, "nginx"), 1);

    // The pod would fit on this node too.
    apply(&mut sandbox, &nodes(1)).unwrap();
    run_for(&mut sandbox, 900 * SECOND);

    assert_eq!(sandbox.api().objects().nodes.len(), 2);
}

#[test]
fn the_autoscaler_adds_no_node_that_would_not_help() {
    let selective = deployment(2, "nginx:1", "")
        .replace("      containers:", "      nodeSelector: {pool: gold}\n      containers:");
    let sandbox = started(&(nodes(1) + GROUP + &selective), 300);
    assert_eq!(sandbox.api().objects().nodes.len(), 1);
    let huge = deployment(2, "nginx:1", "").replace("cpu: 100m", "cpu: '5'");
    let sandbox = started(&(nodes(1) + GROUP + &huge), 300);
    assert_eq!(sandbox.api().objects().nodes.len(), 1);
}

#[test]
fn invalid_workload_is_reported_with_its_location() {
    use schedscope_api::manifest::{Source, load};
    let invalid = |text: &str| {
        let source = Source { name: "web.yaml".to_owned(), text: text.to_owned() };
        load(&[source]).unwrap().controller_object_errors.to_string()
    };
    let error = invalid(
        &deployment(3, "nginx:1", "").replace("        app: nginx\n    spec", "        app: other\n    spec"),
    );
    assert!(error.contains("web.yaml") && error.contains("Deployment nginx-deployment"), "{error}");
    let expected = "spec.template.metadata.labels: the selector does not match the labels of the template";
    assert!(error.contains(expected), "{error}");
    let error = invalid(&deployment(3, "nginx:1", "").replace("replicas: 3", "replicas: three"));
    let expected = "spec.replicas: a whole number is expected here, not the text \"three\"";
    assert!(error.contains(expected), "{error}");
    let error = invalid(&job("completionMode: Indexed\n  parallelism: 2", ""));
    assert!(error.contains("spec.completions: it is missing"), "{error}");
    let error = invalid(&job("parallelism: 1", "").replace("restartPolicy: Never", "dnsPolicy: Default"));
    assert!(error.contains("the pods of a job need OnFailure or Never here"), "{error}");
}
