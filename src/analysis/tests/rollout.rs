//! Tests where rollouts end. The states of stalled rollouts are those that kube-controller-manager v1.36 reaches.

use schedscope_analysis::rollout::{Hold, Rollout, RolloutState, Stall, roll_out, working_copy};
use schedscope_analysis::whatif::{Verdict, WhatIfQuery};
use schedscope_analysis::{Analysis as _, AnalysisError};
use schedscope_api::dump::{Additions, retain_allowed_fields};
use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::IntOrString;
use schedscope_api::template_digest::TemplateDigest;
use schedscope_api::workloads::WorkloadSpec;
use schedscope_api::{Duration, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::sandbox;
use serde_json::{Value, json};

use super::support::key;
use RolloutState::{Finished, Held, Stalled};

const SURGE: &str = "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}},";

/// Returns nodes `n1` to `nCOUNT` with 4 CPUs each.
fn nodes(count: usize) -> String {
    let node = |n| {
        format!(
            "{{apiVersion: v1, kind: Node, metadata: {{name: n{n}, labels: {{kubernetes.io/hostname: n{n}, \
             first: '{}'}}}}, status: {{allocatable: {{cpu: '4', pods: '20'}}}}}}\n---\n",
            n == 1
        )
    };
    (1..=count).map(node).collect()
}

/// Returns a workload named `app`. `spec` and `pod` are further fields, each followed by a comma.
fn app(kind: &str, spec: &str, cpu: &str, pod: &str) -> String {
    format!(
        "{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: app}}, spec: {{{spec} selector: {{matchLabels: \
         {{app: a}}}}, template: {{metadata: {{labels: {{app: a}}}}, spec: {{{pod} containers: [{{name: c, image: i, \
         resources: {{requests: {{cpu: '{cpu}'}}}}}}]}}}}}}}}\n---\n"
    )
}

/// Returns a pod of the ReplicaSet `app-HASH`, which is not in the input.
fn replica(hash: &str, name: &str, node: &str, cpu: &str, more_containers: &str, ready: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, labels: {{app: a, pod-template-hash: {hash}}}, \
         ownerReferences: [{{apiVersion: apps/v1, kind: ReplicaSet, name: app-{hash}, uid: {hash}, controller: true}}]}}, \
         spec: {{nodeName: '{node}', containers: [{more_containers} {{name: c, image: i, resources: {{requests: \
         {{cpu: '{cpu}'}}}}}}]}}, status: {{conditions: [{{type: Ready, status: '{ready}'}}]}}}}\n---\n"
    )
}

fn loaded(manifest: &str) -> Sandbox {
    let loaded = load(&[Source { name: "dump".to_owned(), text: manifest.to_owned() }]).unwrap();
    assert_eq!(loaded.controller_object_errors.total, 0, "{}", loaded.controller_object_errors);
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, loaded.inventory.is_snapshot);
    sandbox(manifest).with_inventory(loaded.inventory).with_controllers(Controllers::new(1).with_input(input))
}

/// Returns a cluster in which the workloads of a manifest have created their pods.
fn running(manifest: &str) -> Sandbox {
    let mut sandbox = loaded(manifest);
    run_until_idle(&mut sandbox);
    sandbox
}

fn apply(text: &str) -> Edit {
    Edit::Apply { source: "release".to_owned(), text: text.to_owned() }
}

fn finish(base: &Sandbox, changed: &mut Sandbox) -> Rollout {
    let mut rollouts = roll_out(base, changed, &JobHandle::default()).unwrap();
    assert_eq!(rollouts.len(), 1, "{rollouts:?}");
    rollouts.remove(0)
}

fn release(base: &Sandbox, manifest: &str) -> Rollout {
    let mut changed = working_copy(base);
    changed.edit(&apply(manifest)).unwrap();
    finish(base, &mut changed)
}

/// Returns the state, and the numbers of updated, available, old and replaced pods.
fn summary(rollout: &Rollout) -> (RolloutState, [usize; 4]) {
    let replicas = rollout.replicas;
    (rollout.state.clone(), [replicas.updated, replicas.available, replicas.old, rollout.n_replaced])
}

#[test]
fn deployment_stalls_within_max_surge_and_max_unavailable() {
    let base = running(&(nodes(3) + &app("Deployment", "replicas: 4,", "10m", "")));
    let rollout = release(&base, &app("Deployment", "progressDeadlineSeconds: 10,", "900", ""));
    assert_eq!(summary(&rollout), (Stalled(Stall::Pending), [2, 3, 3, 1]));
    assert_eq!((rollout.replicas.desired, rollout.exceeded_deadline), (4, Some(Duration::from_secs(10))));
    assert_eq!(rollout.pending.iter().map(|it| it.pods.len()).collect::<Vec<_>>(), [2]);
    let message = rollout.pending[0].causes.message.as_deref().unwrap();
    assert!(message.starts_with("0/3 nodes are available: 3 Insufficient cpu."), "{message}");
}

#[test]
fn scaling_beyond_the_capacity_stalls_without_a_deadline() {
    let base = running(&(nodes(1) + &app("Deployment", "replicas: 1,", "3", "")));
    let rollout = release(&base, &app("Deployment", "replicas: 2,", "3", ""));
    assert_eq!(
        (summary(&rollout), rollout.exceeded_deadline),
        ((Stalled(Stall::Pending), [2, 1, 0, 0]), None)
    );
}

#[test]
fn terminating_pods_hold_their_resources_and_can_exceed_the_deadline() {
    for (grace, deadline) in [(30, None), (86_400, Some(Duration::from_secs(600)))] {
        let pod = format!("terminationGracePeriodSeconds: {grace},");
        for strategy in ["{type: Recreate}", "{rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}"] {
            let version = |cpu| app("Deployment", &format!("strategy: {strategy},"), cpu, &pod);
            let rollout = release(&running(&(nodes(1) + &version("3"))), &version("4"));
            assert_eq!((summary(&rollout), rollout.exceeded_deadline), ((Finished, [1, 1, 0, 1]), deadline));
        }
    }
}

#[test]
fn quota_blocks_the_surge_pod() {
    let quota =
        "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: '2'}}}\n---\n";
    let base = running(&(nodes(1) + quota + &app("Deployment", "replicas: 2,", "1", "")));
    assert_eq!(
        summary(&release(&base, &app("Deployment", "", "500m", ""))),
        (Stalled(Stall::Rejected), [0, 2, 2, 0])
    );
    let no_surge =
        app("Deployment", "strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}},", "500m", "");
    assert_eq!(summary(&release(&base, &no_surge)), (Finished, [2, 2, 0, 2]));
}

#[test]
fn changing_only_the_strategy_completes_a_half_done_rollout_of_an_inferred_deployment() {
    let old = ["n1", "n2"].map(|node| replica("z", &format!("old-{node}"), node, "3", "", "True"));
    let base = loaded(
        &(nodes(2)
            + &old.concat()
            + &replica("b", "new", "", "3", "", "False").replace("{type: Ready, status: 'False'}", "")),
    );
    let mut workload = base.workloads().named("deploy", "app")[0].workload.clone();
    let mut changed = working_copy(&base);
    let WorkloadSpec::Deployment(spec) = &mut workload.spec else { panic!() };
    spec.replicas = Some(2);
    spec.strategy.rolling_update.max_surge = Some(IntOrString::Int(0));
    spec.strategy.rolling_update.max_unavailable = Some(IntOrString::Int(1));
    changed.apply_workload(workload).unwrap();
    assert_eq!(summary(&finish(&base, &mut changed)), (Finished, [2, 2, 0, 2]));
    assert!(changed.api().objects().pods[&key("new")].is_assigned());
}

#[test]
fn reverting_a_stalled_rollout_keeps_the_old_pods() {
    let base = running(&(nodes(1) + &app("Deployment", "", "3", "")));
    let mut stalled = working_copy(&base);
    stalled.edit(&apply(&app("Deployment", "", "900", ""))).unwrap();
    assert!(finish(&base, &mut stalled).fails());
    assert_eq!(summary(&release(&stalled, &app("Deployment", "", "3", ""))), (Finished, [1, 1, 0, 0]));
}

#[test]
fn unready_old_pod_is_kept_until_its_replacement_is_available() {
    let base = loaded(&(nodes(1) + &replica("z", "old", "n1", "3", "", "False")));
    assert_eq!(
        summary(&release(&base, &app("Deployment", "", "2", ""))),
        (Stalled(Stall::Pending), [1, 0, 1, 0])
    );
    assert_eq!(summary(&release(&base, &app("Deployment", "", "1", ""))), (Finished, [1, 1, 0, 1]));
}

#[test]
fn injected_containers_are_carried_into_the_new_pods() {
    let pod =
        replica("z", "old", "n1", "1", "{name: proxy, image: p, resources: {requests: {cpu: '2'}}},", "True");
    let version = |cpu| app("Deployment", "strategy: {type: Recreate},", cpu, "");
    let stored = version("1").replace("name: app}", "name: app, generation: 1}");
    let set = app("ReplicaSet", "", "1", "").replace("app: a}", "app: a, pod-template-hash: z}").replace(
        "name: app}",
        "name: app-z, uid: z, ownerReferences: [{kind: Deployment, name: app, controller: true}]}",
    );
    for owner in [String::new(), stored.clone() + &set, stored, set] {
        let base = loaded(&(nodes(1) + &pod + &owner));
        assert_eq!(release(&base, &version("3")).state, Stalled(Stall::Pending), "{owner}");
        assert_eq!(release(&base, &version("2")).state, Finished, "{owner}");
    }
}

#[test]
fn ordered_stateful_set_waits_for_its_pending_old_pod_to_be_deleted() {
    let version = |spec, cpu| app("StatefulSet", &format!("replicas: 2, {spec}"), cpu, "");
    let base = running(&(nodes(3) + &version("", "900")));
    let mut changed = working_copy(&base);
    changed.edit(&apply(&version("", "10m"))).unwrap();
    assert_eq!(
        summary(&finish(&base, &mut changed)),
        (Stalled(Stall::OldPodPending(key("app-0"))), [0, 0, 1, 0])
    );
    changed.edit(&Edit::DeletePod(key("app-0"))).unwrap();
    assert_eq!(summary(&finish(&base, &mut changed)), (Finished, [2, 2, 0, 0]));

    let parallel = "podManagementPolicy: Parallel,";
    let base = running(&(nodes(3) + &version(parallel, "900")));
    assert_eq!(summary(&release(&base, &version(parallel, "10m"))), (Finished, [2, 2, 0, 0]));
}

#[test]
fn partition_and_on_delete_hold_a_rollout() {
    let base = running(&(nodes(3) + &app("StatefulSet", "replicas: 3,", "1", "")));
    let on_delete = release(&base, &app("StatefulSet", "updateStrategy: {type: OnDelete},", "2", ""));
    assert_eq!((summary(&on_delete), on_delete.fails()), ((Held(Hold::OnDelete), [0, 3, 3, 0]), false));

    let mut changed = working_copy(&base);
    changed
        .edit(&apply(&app("StatefulSet", "updateStrategy: {rollingUpdate: {partition: 2}},", "2", "")))
        .unwrap();
    assert_eq!(summary(&finish(&base, &mut changed)), (Held(Hold::Partition(2)), [1, 3, 2, 1]));
    // A pod below the partition is recreated with the old template.
    changed.edit(&Edit::DeletePod(key("app-0"))).unwrap();
    assert_eq!(summary(&finish(&base, &mut changed)), (Held(Hold::Partition(2)), [1, 3, 2, 2]));
}

#[test]
fn daemon_set_stalls_on_one_node_and_keeps_its_old_pod_there_only_with_max_surge() {
    for (spec, stalled) in [("", [1, 2, 2, 1]), (SURGE, [1, 3, 3, 0])] {
        let base = running(&(nodes(3) + &app("DaemonSet", spec, "10m", "")));
        assert_eq!(
            summary(&release(&base, &app("DaemonSet", spec, "900", ""))),
            (Stalled(Stall::Pending), stalled)
        );
        assert_eq!(summary(&release(&base, &app("DaemonSet", spec, "1", ""))), (Finished, [3, 3, 0, 3]));
    }
}

#[test]
fn daemon_set_replaces_pending_pods_at_once_and_leaves_nodes_that_no_longer_match() {
    for spec in ["", SURGE] {
        let base = running(&(nodes(3) + &app("DaemonSet", spec, "900", "")));
        assert_eq!(summary(&release(&base, &app("DaemonSet", spec, "1", ""))), (Finished, [3, 3, 0, 0]));
        let base = running(&(nodes(3) + &app("DaemonSet", spec, "1", "")));
        let restricted = app("DaemonSet", spec, "1", "nodeSelector: {first: 'true'},");
        assert_eq!(summary(&release(&base, &restricted)), (Finished, [1, 1, 0, 3]));
    }
}

#[test]
fn pods_for_another_scheduler_leave_the_rollout_unknown() {
    let rollout = release(&running(&nodes(1)), &app("Deployment", "", "1", "schedulerName: other,"));
    assert_eq!((rollout.fails(), rollout.state), (false, RolloutState::Unknown));
}

#[test]
fn run_ends_although_a_pod_can_never_be_created() {
    let squatter = "{apiVersion: v1, kind: Pod, metadata: {name: app-0}, spec: {nodeName: n1, containers: \
                    [{name: c, image: i}]}}";
    let rollout = release(&loaded(&(nodes(1) + squatter)), &app("StatefulSet", "", "1", ""));
    assert_eq!(summary(&rollout), (Stalled(Stall::Other), [0, 0, 0, 0]));
}

#[test]
fn run_is_canceled() {
    let base = running(&nodes(1));
    let mut changed = working_copy(&base);
    changed.edit(&apply(&app("Deployment", "replicas: 9,", "10m", ""))).unwrap();
    let result = roll_out(&base, &mut changed, &JobHandle::cancel_when(|cycles| cycles >= 2));
    assert!(matches!(result, Err(AnalysisError::Canceled(_))), "{result:?}");
}

#[test]
fn immutable_fields_cannot_be_changed() {
    let error = |old: &str, new: &str| {
        working_copy(&running(&(nodes(1) + old))).edit(&apply(new)).unwrap_err().to_string()
    };
    let deployment = app("Deployment", "", "1", "");
    assert_eq!(
        error(&deployment, &deployment.replace("app: a}", "app: x}")),
        r#"Deployment "app" is invalid: spec.selector: Invalid value: {"matchLabels":{"app":"x"}}: field is immutable"#
    );
    let error = error(
        &app("StatefulSet", "", "1", ""),
        &app("StatefulSet", "podManagementPolicy: Parallel,", "1", ""),
    );
    assert!(
        error.contains("spec: Forbidden: updates to statefulset spec for fields other than 'replicas'"),
        "{error}"
    );
}

#[test]
fn only_a_template_that_differs_from_the_stored_one_in_more_than_defaults_starts_a_rollout() {
    let manifest = include_str!("data/deployment.yaml");
    let mut stored: Value = serde_json::from_str(include_str!("data/stored_deployment.json")).unwrap();
    stored["spec"]["template"]["metadata"]["annotations"]["kubectl.kubernetes.io/restartedAt"] =
        json!("yesterday");
    let reduce = |object| retain_allowed_fields("apps/v1", "Deployment", object, Additions::default());
    let pod = replica("z", "old", "n1", "1", "", "True").replace("app-z", "rich-z");
    let cluster =
        |object: &Value| loaded(&format!("{}{pod}{object}", nodes(1).replace("pods:", "memory: 8Gi, pods:")));
    let changes =
        [("", ""), ("app:1", "app:2"), ("fast", "slow"), ("--port=80", "--port=81"), ("abc", "def")];
    let replaced =
        |base: &Sandbox| changes.map(|(old, new)| release(base, &manifest.replace(old, new)).n_replaced);
    assert_eq!(replaced(&cluster(&stored)), [0, 1, 1, 1, 1]);
    assert_eq!(replaced(&cluster(&TemplateDigest::record(stored.clone(), reduce))), [0, 1, 1, 1, 1]);

    let mut dump = cluster(&reduce(stored));
    assert_eq!(replaced(&dump), [0, 1, 0, 0, 0]);
    let message = dump.edit(&apply(manifest)).unwrap().to_string();
    assert!(
        message.contains("assumed to be unchanged") && message.contains("of deployment/rich"),
        "{message}"
    );
}

#[test]
fn hook_job_releases_its_resources_and_test_hooks_are_skipped() {
    let job = |name: &str, hook: &str| {
        format!(
            "{{apiVersion: batch/v1, kind: Job, metadata: {{name: {name}, annotations: {{helm.sh/hook: '{hook}'}}}}, \
             spec: {{template: {{spec: {{restartPolicy: Never, containers: [{{name: c, image: i, resources: \
             {{requests: {{cpu: '3'}}}}}}]}}}}}}}}\n---\n"
        )
    };
    let base = running(&nodes(1)).with_manifest_namespace(Some("shop"));
    let mut changed = working_copy(&base);
    let jobs =
        job("migrate", "pre-install, pre-upgrade") + &job("check", "test") + &job("clean", "pre-delete");
    let message = changed.edit(&apply(&(jobs + &app("Deployment", "", "3", "")))).unwrap().to_string();
    assert!(
        message.contains("skipped Helm test, delete and rollback hooks: job/check, job/clean"),
        "{message}"
    );
    let rollouts = roll_out(&base, &mut changed, &JobHandle::default()).unwrap();
    let states: Vec<_> = rollouts.into_iter().map(|it| (it.workload.key, it.state)).collect();
    assert_eq!(states, ["migrate", "app"].map(|name| (NamespacedName::new("shop", name), Finished)));
}

#[test]
fn new_node_is_healthy_and_gets_its_daemon_set_and_static_pods_before_a_pod_of_higher_priority() {
    let node = "{apiVersion: v1, kind: Node, metadata: {name: n1, labels: {kubernetes.io/hostname: host, \
                openebs.io/nodename: n1}}, spec: {unschedulable: true, taints: [{key: ToBeDeletedByClusterAutoscaler, \
                effect: NoSchedule}, {key: team, effect: PreferNoSchedule}]}, status: {allocatable: {cpu: '4', pods: '9'}, \
                conditions: [{type: Ready, status: 'False'}, {type: DiskPressure, status: 'True'}]}}\n---\n\
                {apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: n1}}\n---\n";
    let pod = |name: &str, owner: &str, spec: &str, cpu: &str| {
        format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, labels: {{app: {name}}}, ownerReferences: [{{kind: \
             {owner}, name: agent, controller: true}}]}}, spec: {{{spec}, containers: [{{name: c, image: i, resources: \
             {{requests: {{cpu: '{cpu}'}}}}}}]}}}}\n---\n"
        )
    };
    let pods = [
        pod("agent", "DaemonSet", "nodeName: n1", "1"),
        pod("proxy-n1", "Node", "nodeName: n1", "100m"),
        pod("big", "Operator", "priority: 9, preemptionPolicy: Never", "3"),
    ];
    let mut changed = working_copy(&loaded(&(node.to_owned() + &pods.concat())));
    changed.edit(&Edit::AddNodes { like: "n1".into(), count: 1 }).unwrap();
    run_until_idle(&mut changed);
    let objects = changed.api().objects();
    let on_new_node = objects.pods.values().filter(|pod| &*pod.spec.node_name == "n1-new-1");
    assert_eq!(
        on_new_node.map(|pod| &*pod.metadata.labels["app"]).collect::<Vec<_>>(),
        ["agent", "proxy-n1"]
    );
    let new = serde_json::to_value(&**objects.node(&"n1-new-1".into()).unwrap()).unwrap();
    let labels = json!({"kubernetes.io/hostname": "n1-new-1", "openebs.io/nodename": "n1-new-1"});
    assert_eq!(new["metadata"]["labels"], labels);
    assert_eq!(new["spec"], json!({"taints": [{"key": "team", "effect": "PreferNoSchedule"}]}));
    let conditions = &objects.node(&"n1-new-1".into()).unwrap().status.conditions;
    assert_eq!(
        conditions.iter().map(|it| (&*it.type_, &*it.status)).collect::<Vec<_>>(),
        [("Ready", "True")]
    );
    assert!(objects.csi_nodes.contains_key(&NamespacedName::cluster("n1-new-1")));
}

#[test]
fn stateful_set_with_two_pending_pods_does_not_scale_down() {
    for (n_pending, n_left) in [(1, 0), (2, 2)] {
        let mut cluster = running(&(nodes(2) + &app("StatefulSet", "replicas: 2,", "3", "")));
        // The higher ordinal first, because it is not recreated while the lower one is Pending.
        for name in ["app-1", "app-0"].into_iter().take(n_pending) {
            let node = cluster.api().objects().pods.get(&key(name)).unwrap().spec.node_name.clone();
            cluster.edit(&Edit::RemoveNode((*node).into())).unwrap();
            run_until_idle(&mut cluster);
        }
        cluster.edit(&apply(&app("StatefulSet", "replicas: 0,", "3", ""))).unwrap();
        run_until_idle(&mut cluster);
        assert_eq!(cluster.api().objects().pods.len(), n_left);
    }
}

#[test]
fn rollout_that_needs_the_room_of_one_of_two_equal_pods_is_not_certain() {
    // The first new pod goes to n3. The second fits on n2 without its old pod, but never on n1.
    let old =
        replica("old", "app-1", "n1", "2", "", "True") + &replica("old", "app-2", "n2", "2", "", "True");
    let base = loaded(&(nodes(3).replacen("cpu: '4'", "cpu: '2'", 1) + &old));
    let edits = vec![apply(&app("Deployment", "replicas: 2,", "3", ""))];
    let report = WhatIfQuery { edits }.run(&base, &JobHandle::default()).unwrap();
    assert_eq!((report.verdict(), report.is_certain()), (Verdict::Stalls, false));
}
