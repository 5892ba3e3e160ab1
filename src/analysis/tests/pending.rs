//! Tests for the list of Pending pods and the causes outside the scheduler.

use std::sync::Arc;

use schedscope_analysis::Analysis as _;
use schedscope_analysis::pending::{PendingQuery, PendingReason, PendingReport};
use schedscope_analysis::warnings::Checked;
use schedscope_api::Selector;
use schedscope_api::manifest::{Source, load};
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{node, sandbox};
use serde_json::{Value, json};

/// The time of every dump, which a Lease records.
const NOW: &str = "2026-03-01T12:00:00Z";
const HOUR_AGO: &str = "2026-03-01T11:00:00Z";

fn merged(mut object: Value, patch: &Value) -> Value {
    json_patch::merge(&mut object, patch);
    object
}

fn object(version: &str, kind: &str, name: &str, rest: &Value) -> Value {
    merged(json!({"apiVersion": version, "kind": kind, "metadata": {"name": name, "uid": name}}), rest)
}

/// Returns a Pending pod that is 30 seconds old and requests 1 CPU. `web-1-a` belongs to revision `1` of the
/// Deployment `web`, and a name without dashes has no controller.
fn pod(name: &str, patch: &Value) -> Value {
    let mut pod = object(
        "v1",
        "Pod",
        name,
        &json!({
            "metadata": {"creationTimestamp": "2026-03-01T11:59:30Z"},
            "spec": {"containers": [{"name": "c", "image": "app:1", "resources": {"requests": {"cpu": "1"}}}]},
            "status": {"phase": "Pending"},
        }),
    );
    if let [app, revision, _] = name.split('-').collect::<Vec<_>>()[..] {
        let set = format!("{app}-{revision}");
        pod["metadata"]["labels"] = json!({"app": app, "pod-template-hash": revision});
        pod["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": set, "uid": set, "controller": true}]);
    }
    merged(pod, patch)
}

fn bound(name: &str, node: &str, phase: &str, patch: &Value) -> Value {
    merged(pod(name, &json!({"spec": {"nodeName": node}, "status": {"phase": phase}})), patch)
}

fn event(kind: &str, name: &str, reason: &str, message: &str) -> Value {
    let about = json!({"kind": kind, "name": name, "uid": name});
    object(
        "v1",
        "Event",
        "e",
        &json!({"involvedObject": about, "reason": reason, "message": message, "lastTimestamp": NOW}),
    )
}

/// Runs a query on a dump with the nodes `a` and `b`, which have 2 CPUs each.
fn run(query: PendingQuery, objects: &[Value]) -> PendingReport {
    query.run(&cluster_with(objects), &JobHandle::default()).unwrap()
}

fn cluster_with(objects: &[Value]) -> schedscope_sandbox::Sandbox {
    let lease = object("coordination.k8s.io/v1", "Lease", "l", &json!({"spec": {"renewTime": NOW}}));
    let documents: Vec<String> = objects.iter().chain([&lease]).map(Value::to_string).collect();
    let text = node("a", "2") + &node("b", "2") + &documents.join("\n---\n");
    let loaded = load(&[Source { name: "test".to_owned(), text: text.clone() }]).unwrap();
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, true);
    sandbox(&text).with_inventory(loaded.inventory).with_controllers(Controllers::new(1).with_input(input))
}

fn rows(report: &PendingReport) -> Vec<String> {
    report
        .groups
        .iter()
        .map(|it| format!("{} {}/{} {}", it.workload, it.count, it.total, it.reason.code()))
        .collect()
}

/// Checks the code and the sentence of the only row.
#[track_caller]
fn assert_cause(objects: &[Value], code: &str, sentence: &str) {
    let report = run(PendingQuery::default(), objects);
    let causes: Vec<_> = report.groups.iter().map(|it| (it.reason.code(), it.reason.to_string())).collect();
    assert_eq!(causes, [(code, sentence.to_owned())]);
}

#[track_caller]
fn assert_rows(objects: &[Value], expected: &[&str]) {
    assert_eq!(rows(&run(PendingQuery::default(), objects)), expected);
}

fn mixed() -> Vec<Value> {
    let none = json!({});
    let selector = json!({"spec": {"nodeSelector": {"disk": "nvme"}}});
    vec![
        pod("fits", &none),
        pod(
            "queued",
            &json!({"metadata": {"namespace": "ml"}, "spec": {"schedulingGates": [{"name": "wait"}]}}),
        ),
        bound("api-1-a", "a", "Running", &none),
        pod("api-2-b", &selector),
        pod("web-1-a", &selector),
        pod("web-1-b", &merged(selector.clone(), &json!({"metadata": {"creationTimestamp": HOUR_AGO}}))),
        pod("web-1-c", &merged(selector, &json!({"metadata": {"deletionTimestamp": NOW}}))),
    ]
}

#[test]
fn faults_precede_waits_and_the_larger_share_comes_first() {
    let report = run(PendingQuery::default(), &mixed());
    let expected = [
        "deploy/web 2/2 node-selector",
        "deploy/api 1/2 node-selector",
        "pod/queued 1/1 gated",
        "pod/fits 1/1 fits",
    ];
    assert_eq!(rows(&report), expected);
    let ages: Vec<_> = report.groups.iter().map(|it| it.age.unwrap().as_secs()).collect();
    assert_eq!((ages, report.is_resolving()), (vec![3600, 30, 30, 30], false));
}

#[test]
fn namespace_and_selector_restrict_the_rows() {
    let in_namespace = PendingQuery { namespace: Some("ml".into()), ..PendingQuery::default() };
    assert_eq!(rows(&run(in_namespace, &mixed())), ["pod/queued 1/1 gated"]);
    let labeled =
        PendingQuery { selector: Selector::parse("app in (api,db)").unwrap(), ..PendingQuery::default() };
    assert_eq!(rows(&run(labeled, &mixed())), ["deploy/api 1/2 node-selector"]);
}

#[test]
fn pod_without_a_creation_time_has_no_age() {
    let report = run(PendingQuery::default(), &[pod("p", &json!({"metadata": {"creationTimestamp": null}}))]);
    assert_eq!(report.groups[0].age, None);
}

#[test]
fn replicas_that_differ_only_in_their_token_volume_are_evaluated_once() {
    let replica = |name: &str, disk: &str| {
        pod(
            name,
            &json!({"spec": {"nodeSelector": {"disk": disk}, "volumes": [{"name": name, "projected": {}}]}}),
        )
    };
    let pods = [replica("web-1-a", "nvme"), replica("web-1-b", "nvme"), replica("web-1-c", "tape")];
    let group = run(PendingQuery::default(), &pods).groups.remove(0);
    let shares: Vec<bool> = group.pods.iter().map(|it| Arc::ptr_eq(&it.reason, &group.reason)).collect();
    assert_eq!((shares, group.n_similar()), (vec![true, true, false], 1));
}

#[test]
fn pods_that_fit_alone_may_not_fit_together() {
    let pods: Vec<Value> = (0..6).map(|i| pod(&format!("web-1-{i}"), &json!({}))).collect();
    let report = run(PendingQuery::default(), &pods);
    assert_eq!(rows(&report), ["deploy/web 2/6 full", "deploy/web 4/6 fits"]);
    assert!(matches!(*report.groups[0].reason, PendingReason::Displaced(_)));
    assert!(run(PendingQuery::default(), &pods[..4]).is_resolving());
}

#[test]
fn pod_that_fits_although_the_cluster_rejected_it_is_inconclusive() {
    let message = "0/2 nodes are available: 2 Insufficient cpu.";
    let condition =
        json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message});
    let report = run(PendingQuery::default(), &[pod("p", &json!({"status": {"conditions": [condition]}}))]);
    assert_eq!(*report.groups[0].reason, PendingReason::Fits { is_rejected: true });
    assert_eq!(Checked::new((), &report.warnings).verdict(), None);
    assert_eq!(report.warnings.verdicts()[0].recorded.message, message);
}

#[test]
fn gate_is_attributed_to_its_controller_or_domain() {
    let gated = |name: &str| {
        let labels = json!({"kueue.x-k8s.io/queue-name": "team"});
        [pod("p", &json!({"metadata": {"labels": labels}, "spec": {"schedulingGates": [{"name": name}]}}))]
    };
    assert_cause(
        &gated("kueue.x-k8s.io/admission"),
        "gated",
        "Scheduling gate kueue.x-k8s.io/admission holds the pod in queue team; Kueue removes it when it admits the pod's Workload",
    );
    assert_cause(
        &gated("example.com/scan"),
        "gated",
        "Scheduling gate example.com/scan holds the pod until the controller of example.com removes it",
    );
}

#[test]
fn row_has_only_the_first_clause_of_its_cause() {
    let gated = pod("p", &json!({"spec": {"schedulingGates": [{"name": "kueue.x-k8s.io/admission"}]}}));
    let report = run(PendingQuery::default(), &[gated]);
    assert_eq!(report.groups[0].clause(), "Scheduling gate kueue.x-k8s.io/admission holds the pod");
}

#[test]
fn scheduler_is_missing_only_without_any_sign_of_it() {
    let named = |name: &str| json!({"spec": {"schedulerName": name}});
    assert_cause(
        &[pod("p", &named("default-schedular"))],
        "scheduler-missing",
        "No sign that the scheduler \"default-schedular\" runs: it has not bound or rejected any pod (did you mean \"default-scheduler\"?)",
    );
    let waiting = pod("p", &named("volcano"));
    assert_rows(std::slice::from_ref(&waiting), &["pod/p 1/1 scheduler-missing"]);
    for sign in [
        bound("q", "a", "Running", &named("volcano")),
        bound("volcano-scheduler", "a", "Running", &json!({})),
        event("Pod", "p", "FailedScheduling", "pod group is not ready"),
    ] {
        assert_rows(&[waiting.clone(), sign], &["pod/p 1/1 other-scheduler"]);
    }
}

#[test]
fn scheduler_is_down_if_it_attempted_nothing_since_a_pod_that_fits_was_created() {
    let old = |spec: Value| pod("p", &json!({"metadata": {"creationTimestamp": HOUR_AGO}, "spec": spec}));
    let sentence = "The pod fits, but default-scheduler has attempted no pod for 60m and may not be running";
    assert_cause(&[old(json!({}))], "scheduler-down", sentence);
    assert_rows(&[old(json!({"nodeSelector": {"disk": "nvme"}}))], &["pod/p 1/1 node-selector"]);
    let scheduled = json!({"status": {"conditions": [{"type": "PodScheduled", "status": "True", "lastTransitionTime": NOW}]}});
    let attempted = bound("q", "a", "Running", &scheduled);
    assert_rows(&[old(json!({})), attempted.clone()], &["pod/p 1/1 unexplained"]);
    assert_rows(&[pod("p", &json!({})), attempted], &["pod/p 1/1 fits"]);
}

#[test]
fn the_active_scheduler_does_not_suspect_itself_and_knows_what_it_is_binding() {
    let old = pod("p", &json!({"metadata": {"creationTimestamp": HOUR_AGO, "uid": "p"}}));
    let cause = |own_bindings| {
        let mut cluster = cluster_with(std::slice::from_ref(&old));
        cluster.inventory_mut().own_bindings = own_bindings;
        PendingQuery::default().run(&cluster, &JobHandle::default()).unwrap().groups[0].reason.to_string()
    };

    assert!(cause(None).contains("has attempted no pod"));
    assert_eq!(cause(Some([].into())), "Fits, and is not scheduled yet");
    assert_eq!(cause(Some([("p".into(), "b".into())].into())), "Assumed on b, and not bound yet");
}

#[test]
fn the_holder_of_the_lease_is_named_if_it_attempts_no_pod() {
    const CONSOLE: &str = "schedscope_ann@pc_1f";
    let lease = |name: &str, holder: &str, renewed: &str| {
        json!({
            "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"namespace": "kube-system", "name": name},
            "spec": {"holderIdentity": holder, "leaseDurationSeconds": 15, "renewTime": renewed},
        })
    };
    let old = |scheduler: &str| {
        pod("p", &json!({"metadata": {"creationTimestamp": HOUR_AGO}, "spec": {"schedulerName": scheduler}}))
    };

    for (scheduler, name) in [("default-scheduler", "kube-scheduler"), ("mine", "mine")] {
        let sentence = format!(
            "The scheduler may be paused: {CONSOLE} holds the Lease of {scheduler} and attempts no pod"
        );
        assert_cause(&[old(scheduler), lease(name, CONSOLE, NOW)], "scheduler-paused", &sentence);
    }

    let sentence =
        "The pod fits, but default-scheduler has attempted no pod for 60m, although cp-1_9f renews its Lease";
    assert_cause(
        &[old("default-scheduler"), lease("kube-scheduler", "cp-1_9f", NOW)],
        "scheduler-down",
        sentence,
    );

    assert_rows(
        &[old("default-scheduler"), lease("kube-scheduler", CONSOLE, HOUR_AGO)],
        &["pod/p 1/1 scheduler-down"],
    );

    let new = pod("p", &json!({"metadata": {"creationTimestamp": NOW}}));
    assert_rows(&[new, lease("kube-scheduler", CONSOLE, NOW)], &["pod/p 1/1 fits"]);
}

#[test]
fn held_pod_names_its_operator_until_it_is_released() {
    let with_reason = |reason: &str| {
        let condition = json!({"type": "PodScheduled", "status": "False", "reason": reason, "message": "ann@pc declined its plan"});
        let declined =
            event("Pod", "p", "FailedScheduling", "the scheduling decision was rejected by the operator");
        [pod("p", &json!({"status": {"conditions": [condition]}})), declined]
    };

    assert_cause(
        &with_reason("HeldByOperator"),
        "held",
        "Held in schedscope, according to its condition: ann@pc declined its plan",
    );
    assert_rows(&with_reason("ReleasedByOperator"), &["pod/p 1/1 fits"]);
}

#[test]
fn pod_whose_victim_is_protected_names_it() {
    let condition = |type_, status, reason| json!([{"type": type_, "status": status, "reason": reason, "message": "ann@pc declined"}]);
    let victim = json!({
        "spec": {"nodeName": "a"},
        "status": {"phase": "Running", "conditions": condition("ProtectedByOperator", "True", "EvictionDeclined")},
    });
    let other = json!({"spec": {"nodeName": "b", "priority": 9}, "status": {"phase": "Running"}});
    let preemptor = json!({
        "spec": {"priority": 9, "containers": [{"name": "c", "image": "app:1", "resources": {"requests": {"cpu": "2"}}}]},
        "status": {"conditions": condition("PodScheduled", "False", "Unschedulable")},
    });

    assert_cause(
        &[pod("low", &victim), pod("other", &other), pod("p", &preemptor)],
        "held",
        "Held in schedscope, because its victim default/low is protected: ann@pc declined",
    );
}

#[test]
fn pod_whose_binding_has_failed_is_stuck_although_it_fits() {
    let failure = event("Pod", "p", "FailedScheduling", "running Bind plugin \"DefaultBinder\": denied");
    let sentence = "The pod fits, but default-scheduler has failed to bind it";
    assert_cause(&[pod("p", &json!({})), failure], "binding-failed", sentence);
}

#[test]
fn terminating_pod_is_listed_if_it_is_overdue() {
    let deleted = |kind: &str, at: &str| {
        let owner =
            json!({"apiVersion": "apps/v1", "kind": kind, "name": "db", "uid": "db", "controller": true});
        let metadata = json!({"deletionTimestamp": at, "finalizers": ["example.com/backup"], "ownerReferences": [owner]});
        [bound("db-0", "a", "Running", &json!({"metadata": metadata}))]
    };
    let sentence = "Finalizer example.com/backup holds the deleted pod";
    assert_cause(&deleted("StatefulSet", HOUR_AGO), "terminating", sentence);
    assert_rows(&deleted("StatefulSet", NOW), &[]);
    assert_cause(&deleted("ReplicaSet", HOUR_AGO), "terminating", sentence);
}

#[test]
fn workload_that_lacks_replicas_is_listed_if_its_observed_generation_lags() {
    let deployment = |observed: i64| {
        let labels = json!({"app": "web"});
        let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "app:1"}]}});
        let rest = json!({
            "metadata": {"creationTimestamp": HOUR_AGO, "generation": 3},
            "spec": {"replicas": 2, "selector": {"matchLabels": labels}, "template": template},
            "status": {"observedGeneration": observed},
        });
        [object("apps/v1", "Deployment", "web", &rest)]
    };
    assert_rows(&deployment(2), &["deploy/web 2/2 controller-inactive"]);
    assert_rows(&deployment(3), &[]);
}

#[test]
fn container_state_gives_the_cause_without_quoting_the_kubelet() {
    let waiting = |list: &str, status: Value| {
        [bound("p", "a", "Pending", &json!({"status": {list: [merged(json!({"name": "c"}), &status)]}}))]
    };
    let state =
        |reason: &str, message: &str| json!({"state": {"waiting": {"reason": reason, "message": message}}});
    assert_cause(
        &waiting("containerStatuses", state("ErrImagePull", "token SECRET: 401 Unauthorized")),
        "image-pull",
        "Scheduled, but the image app:1 cannot be pulled: access is denied (ErrImagePull)",
    );
    assert_cause(
        &waiting("containerStatuses", state("CreateContainerConfigError", "secret \"db\" not found")),
        "container-config",
        "Scheduled, but container c cannot be created: Secret \"db\" not found",
    );
    let crashed =
        merged(state("CrashLoopBackOff", "SECRET"), &json!({"lastState": {"terminated": {"exitCode": 3}}}));
    assert_cause(
        &waiting("initContainerStatuses", crashed),
        "init-container",
        "Scheduled, but init container c fails with exit code 3 (CrashLoopBackOff)",
    );
    assert_cause(
        &waiting("initContainerStatuses", json!({"state": {"running": {}}})),
        "init-container",
        "Scheduled, but init container c has not completed",
    );
}

#[test]
fn events_give_the_cause_until_the_sandbox_is_ready() {
    let status = json!({"status": {"containerStatuses": [{"name": "c", "state": {"waiting": {"reason": "ContainerCreating"}}}]}});
    let creating = bound("p", "a", "Pending", &status);
    let with = |reason: &str, message: &str| [creating.clone(), event("Pod", "p", reason, message)];
    assert_cause(
        &with("FailedMount", "MountVolume.SetUp failed for volume \"v\" : configmap \"settings\" not found"),
        "container-config",
        "Scheduled, but a volume cannot be mounted: ConfigMap \"settings\" not found",
    );
    assert_cause(
        &with("FailedMount", "mount -o password=SECRET"),
        "volume-mount-failed",
        "Scheduled on a, but a volume cannot be mounted (see the FailedMount Event)",
    );
    let [pod, failure] =
        with("FailedCreatePodSandBox", "add cmd: failed to assign an IP address to container");
    assert_cause(
        &[pod.clone(), failure.clone()],
        "pod-sandbox",
        "Scheduled on a, but the pod's sandbox and network cannot be set up: no IP address is available",
    );
    let of_predecessor = merged(failure.clone(), &json!({"involvedObject": {"uid": "earlier"}}));
    assert_rows(&[pod.clone(), of_predecessor], &["pod/p 1/1 starting"]);
    let ready = json!({"status": {"conditions": [{"type": "PodReadyToStartContainers", "status": "True"}]}});
    assert_rows(&[merged(pod, &ready), failure], &["pod/p 1/1 starting"]);
}

fn lost_node() -> Value {
    let ready =
        json!({"type": "Ready", "status": "Unknown", "message": "Kubelet stopped posting node status."});
    object("v1", "Node", "lost", &json!({"status": {"conditions": [ready]}}))
}

#[test]
fn bound_pod_waits_for_its_node() {
    assert_cause(
        &[lost_node(), bound("p", "lost", "Pending", &json!({}))],
        "bound-node-not-ready",
        "Scheduled on lost, but the node is not ready: Kubelet stopped posting node status",
    );
    assert_rows(&[bound("p", "gone", "Pending", &json!({}))], &["pod/p 1/1 bound-node-missing"]);
}

#[test]
fn read_write_once_volume_is_held_by_a_pod_or_an_attachment_on_another_node() {
    let mount = json!({"spec": {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]}});
    let cluster = |mode: &str, others: &[Value]| {
        let claim = json!({"spec": {"accessModes": [mode], "volumeName": "pv", "resources": {"requests": {"storage": "1Gi"}}}});
        let volume = json!({"spec": {"accessModes": [mode], "capacity": {"storage": "1Gi"}, "csi": {"driver": "disk", "volumeHandle": "h"}}});
        let own = [
            object("v1", "PersistentVolumeClaim", "data", &claim),
            object("v1", "PersistentVolume", "pv", &volume),
            bound("web-1-b", "b", "Pending", &mount),
        ];
        [&own[..], others].concat()
    };
    let attached = |node: &str| {
        let spec = json!({"attacher": "disk", "nodeName": node, "source": {"persistentVolumeName": "pv"}});
        object(
            "storage.k8s.io/v1",
            "VolumeAttachment",
            node,
            &json!({"spec": spec, "status": {"attached": true}}),
        )
    };
    let replica = || bound("web-1-a", "a", "Running", &mount);
    let start = "Scheduled on b, but the ReadWriteOnce volume of claim data is";
    for (others, end) in [
        (vec![replica()], "in use on a by the replica web-1-a"),
        (vec![attached("a")], "still attached to a, where no pod uses it"),
        (vec![lost_node(), attached("lost")], "still attached to lost, which is down and cannot release it"),
    ] {
        assert_cause(&cluster("ReadWriteOnce", &others), "volume-in-use", &format!("{start} {end}"));
    }
    let unattached =
        object("storage.k8s.io/v1", "CSIDriver", "disk", &json!({"spec": {"attachRequired": false}}));
    for objects in [
        cluster("ReadWriteMany", &[replica()]),
        cluster("ReadWriteOnce", &[replica(), attached("b")]),
        cluster("ReadWriteOnce", &[replica(), unattached]),
    ] {
        assert_rows(&objects, &["deploy/web 1/2 starting"]);
    }
}

#[test]
fn workload_that_lacks_replicas_is_listed_only_with_evidence_of_a_rejection() {
    let running = bound("web-1-a", "a", "Running", &json!({}));
    let labels = &running["metadata"]["labels"];
    let template =
        json!({"metadata": {"labels": labels}, "spec": {"containers": running["spec"]["containers"]}});
    let owner = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "web", "controller": true});
    let set = object(
        "apps/v1",
        "ReplicaSet",
        "web-1",
        &json!({
            "metadata": {"ownerReferences": [owner]},
            "spec": {"replicas": 3, "selector": {"matchLabels": labels}, "template": template},
        }),
    );
    let cluster = |patch: Value, others: &[Value]| {
        [&[running.clone(), merged(set.clone(), &patch)][..], others].concat()
    };
    assert_rows(&cluster(json!({}), &[]), &[]);

    let quota =
        |cpu: &str| object("v1", "ResourceQuota", "compute", &json!({"spec": {"hard": {"cpu": cpu}}}));
    assert_rows(&cluster(json!({}), &[quota("8")]), &[]);
    assert_rows(&cluster(json!({}), &[quota("1")]), &["deploy/web 2/3 quota"]);

    let message = "pods \"web-1-x\" is forbidden: maximum cpu usage per Container is 500m, but limit is 1";
    let failure =
        json!({"status": {"conditions": [{"type": "ReplicaFailure", "status": "True", "message": message}]}});
    let sentence = "Pods are not created: maximum cpu usage per Container is 500m, but limit is 1";
    assert_cause(&cluster(failure, &[]), "limit-range", sentence);

    let denied = [event(
        "ReplicaSet",
        "web-1",
        "FailedCreate",
        "Error creating: admission webhook \"x\" denied the request",
    )];
    let sentence = "Pods are not created: admission webhook \"x\" denied the request";
    assert_cause(&cluster(json!({}), &denied), "create-failed", sentence);
    assert_rows(&cluster(json!({"spec": {"replicas": 1}}), &denied), &[]);
}

#[test]
fn other_codes_are_documented() {
    let page = include_str!("../../../docs/reference/pending.md");
    let documented = page.lines().filter_map(|line| line.strip_prefix("| `")?.split_once('`')).map(|it| it.0);
    let mut documented: Vec<&str> = documented.filter(|code| code.starts_with(char::is_lowercase)).collect();
    let mut codes = PendingReason::CODES.to_vec();
    documented.sort_unstable();
    codes.sort_unstable();
    assert_eq!(documented, codes);
}
