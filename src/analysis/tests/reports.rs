//! Tests for what the cluster's own components report about a stuck pod.

use schedscope_analysis::Analysis as _;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::diagnosis::diagnose;
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::explain::{Summary, write_summary};
use schedscope_analysis::fix::{FixQuery, document};
use schedscope_analysis::instruction::{Actor, Instruction};
use schedscope_api::NamespacedName;
use schedscope_api::manifest::{Source, load};
use schedscope_api::shell::ConnectionFlags;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{node, sandbox};
use serde_json::{Value, json};

/// The time of every dump, which a Lease records.
const NOW: &str = "2026-03-01T12:00:00Z";
const MINUTES_AGO: &str = "2026-03-01T11:35:00Z";
const HOUR_AGO: &str = "2026-03-01T11:00:00Z";

fn merged(mut object: Value, patch: &Value) -> Value {
    json_patch::merge(&mut object, patch);
    object
}

fn object(version: &str, kind: &str, name: &str, rest: &Value) -> Value {
    merged(json!({"apiVersion": version, "kind": kind, "metadata": {"name": name, "uid": name}}), rest)
}

/// Returns the Pending pod `p`, which is 25 minutes old and fits on no node.
fn pod(patch: &Value) -> Value {
    let fields = json!({
        "metadata": {"creationTimestamp": MINUTES_AGO},
        "spec": {"containers": [{"name": "c", "image": "app:1", "resources": {"requests": {"cpu": "9"}}}]},
        "status": {"phase": "Pending"},
    });
    merged(object("v1", "Pod", "p", &fields), patch)
}

fn bound_pod(phase: &str) -> Value {
    pod(&json!({"spec": {"nodeName": "a"}, "status": {"phase": phase}}))
}

fn owned_by(version: &str, kind: &str, name: &str) -> Value {
    let owner = json!({"apiVersion": version, "kind": kind, "name": name, "uid": name, "controller": true});
    json!({"metadata": {"ownerReferences": [owner]}})
}

/// Returns a custom resource whose condition has been false for 25 minutes.
fn failing(kind: &str, name: &str, [type_, reason, message]: [&str; 3]) -> Value {
    let condition = json!({
        "type": type_, "status": "False", "reason": reason, "message": message, "lastTransitionTime": MINUTES_AGO,
    });
    object("example.test/v1", kind, name, &json!({"status": {"conditions": [condition]}}))
}

/// Returns a Warning about the pod.
fn event(reporter: &str, reason: &str, message: &str) -> Value {
    let fields = json!({
        "involvedObject": {"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "p"}, "type": "Warning",
        "source": {"component": reporter}, "reason": reason, "message": message, "lastTimestamp": NOW,
    });
    object("v1", "Event", "e", &fields)
}

fn key() -> NamespacedName {
    NamespacedName::new("default", "p")
}

fn cluster(objects: &[Value]) -> Sandbox {
    let lease = object("coordination.k8s.io/v1", "Lease", "l", &json!({"spec": {"renewTime": NOW}}));
    let documents: Vec<String> = objects.iter().chain([&lease]).map(Value::to_string).collect();
    let text = node("a", "2") + &documents.join("\n---\n");
    let loaded = load(&[Source { name: "test".to_owned(), text: text.clone() }]).unwrap();
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, true);
    sandbox(&text).with_inventory(loaded.inventory).with_controllers(Controllers::new(1).with_input(input))
}

fn summary(objects: &[Value]) -> Summary {
    let cluster = cluster(objects);
    let state = ClusterState::of(&cluster);
    let pod = state.objects().pods.get(&key()).unwrap();
    Summary::new(pod, &diagnose(state, pod))
}

fn reasons(objects: &[Value]) -> Vec<String> {
    summary(objects).reports.into_iter().map(|it| it.reason).collect()
}

#[test]
fn error_of_a_bound_pod_is_quoted_in_the_terminal_and_in_markdown_only_for_a_listed_reason() {
    let attach = "rpc error: code = ResourceExhausted desc = max number of volumes (8) already attached";
    let network = "pod does not have label vpc.amazonaws.com/PrivateIPv4Address";
    let summary = summary(&[
        bound_pod("Pending"),
        event("attachdetach-controller", "FailedAttachVolume", attach),
        event("kubelet", "FailedCreatePodSandBox", network),
    ]);
    let document = Document::build(Detail::Normal, |out| write_summary(out, &summary));
    let text = document.to_text(None);
    let expected = format!(
        "\nThe cluster reports:\n  Pod p (attachdetach-controller, 0s ago): FailedAttachVolume: {attach}\n  \
         Pod p (kubelet, 0s ago): FailedCreatePodSandBox: {network}\n"
    );
    assert!(text.ends_with(&expected), "{text}");
    let markdown = document.to_markdown();
    assert!(
        markdown.contains("max number of volumes") && markdown.contains("FailedCreatePodSandBox"),
        "{markdown}"
    );
    assert!(!markdown.contains("PrivateIPv4Address"), "{markdown}");
}

#[test]
fn waiting_container_of_a_running_pod_is_reported() {
    let waiting =
        json!({"reason": "CrashLoopBackOff", "message": "back-off 5m0s restarting failed container"});
    let status = json!({
        "conditions": [{"type": "Ready", "status": "False"}],
        "containerStatuses": [{"name": "c", "state": {"waiting": waiting}}],
    });
    let summary = summary(&[merged(bound_pod("Running"), &json!({"status": status}))]);
    let reports: Vec<String> = summary.reports.iter().map(ToString::to_string).collect();
    assert!(reports.iter().any(|it| it.contains("CrashLoopBackOff: back-off 5m0s")), "{reports:?}");
}

/// Returns the first instruction, if one follows from the input.
fn instruction(objects: &[Value]) -> Option<Instruction> {
    FixQuery::new(key()).run(&cluster(objects), &JobHandle::default()).unwrap().next_steps.remove(0).action
}

fn next_step(objects: &[Value]) -> Instruction {
    instruction(objects).unwrap()
}

#[test]
fn pod_that_is_starting_is_waited_for_only_at_first() {
    let new = merged(bound_pod("Pending"), &json!({"metadata": {"creationTimestamp": NOW}}));
    assert_eq!(next_step(&[new]).actor, Actor::Controller);
    assert_eq!(next_step(&[bound_pod("Pending")]).actor, Actor::Administrator);
}

#[test]
fn next_step_follows_the_error_and_does_not_guess_an_unknown_one() {
    let waiting = json!({"name": "c", "state": {"waiting": {"reason": "ImagePullBackOff"}}});
    let pulling = merged(bound_pod("Pending"), &json!({"status": {"containerStatuses": [waiting]}}));
    let creating = bound_pod("Pending");
    let init = json!({"name": "i", "state": {"waiting": {"reason": "RunContainerError"}}});
    let unstarted = merged(bound_pod("Pending"), &json!({"status": {"initContainerStatuses": [init]}}));
    for (pod, reason, message, expected) in [
        (&pulling, "Failed", "write /usr/lib/rt.jar: no space left on device", "Free disk space"),
        (&pulling, "Failed", "401 Unauthorized", "imagePullSecrets"),
        (&creating, "FailedCreatePodSandBox", "failed to assign an IP address", "free IP addresses"),
        (&creating, "FailedMount", "you might need a /sbin/mount.<type> helper program", "Install the tools"),
        (&unstarted, "Failed", "context deadline exceeded", "it has no log"),
    ] {
        let action = next_step(&[pod.clone(), event("kubelet", reason, message)]).text;
        assert!(action.contains(expected), "{message}: {action}");
    }

    let unknown = event("kubelet", "FailedCreatePodSandBox", "error creating overlay mount");
    assert_eq!(instruction(&[creating, unknown]), None);
}

#[test]
fn condition_of_a_dependent_explains_a_gate_also_among_the_fixes() {
    let workload =
        failing("Workload", "pod-p", ["QuotaReserved", "Inadmissible", "LocalQueue  doesn't exist"]);
    let objects = [
        pod(&json!({"spec": {"schedulingGates": [{"name": "kueue.x-k8s.io/admission"}]}})),
        merged(workload, &owned_by("v1", "Pod", "p")),
    ];
    let expected =
        "Workload pod-p (condition QuotaReserved=False, 25m ago): Inadmissible: LocalQueue doesn't exist";
    let reports: Vec<String> = summary(&objects).reports.iter().map(ToString::to_string).collect();
    assert_eq!(reports, [expected]);
    let fixes = FixQuery::new(key()).run(&cluster(&objects), &JobHandle::default()).unwrap();
    let report =
        Document::build(Detail::Normal, |out| document::write(out, &fixes, &ConnectionFlags::default()));
    assert!(report.to_text(None).contains(&format!("The cluster reports:\n  {expected}\n")), "{report:?}");
}

#[test]
fn normal_event_is_reported_unless_it_is_routine_simulated_outdated_or_of_an_earlier_pod() {
    let objects = [
        pod(&json!({})),
        merged(
            event("cluster-autoscaler", "NotTriggerScaleUp", "max size reached"),
            &json!({"type": "Normal"}),
        ),
        event("multus", "AddedInterface", "Add eth0"),
        event("default-scheduler", "FailedScheduling", "0/1 nodes are available: 1 Insufficient cpu."),
        merged(event("a", "Outdated", "quota was exceeded"), &json!({"lastTimestamp": HOUR_AGO})),
        merged(
            event("b", "OfEarlierPod", "image was denied"),
            &json!({"involvedObject": {"uid": "earlier"}}),
        ),
    ];
    assert_eq!(reasons(&objects), ["NotTriggerScaleUp"]);
}

#[test]
fn newest_routine_event_is_reported_if_nothing_else_is() {
    let scheduled =
        merged(event("default-scheduler", "Scheduled", "assigned"), &json!({"lastTimestamp": MINUTES_AGO}));
    let mut objects =
        vec![bound_pod("Pending"), event("kubelet", "Pulling", "Pulling image app:1"), scheduled];
    assert_eq!(reasons(&objects), ["Pulling"]);
    objects.push(event("kubelet", "DNSConfigForming", "Nameserver limits were exceeded"));
    assert_eq!(reasons(&objects), ["DNSConfigForming"]);
}

#[test]
fn running_pod_has_no_reports() {
    let warning = event("kubelet", "DNSConfigForming", "Nameserver limits were exceeded");
    assert_eq!(reasons(&[bound_pod("Pending"), warning.clone()]), ["DNSConfigForming"]);
    assert!(reasons(&[bound_pod("Running"), warning]).is_empty());
}

#[test]
fn walk_follows_owners_and_the_labels_of_extensions_and_ends_in_a_cycle() {
    let owner = owned_by("example.test/v1", "Database", "db");
    let labels = json!({"metadata": {"labels": {"example.test/queue": "batch", "app": "web"}}});
    let objects = [
        merged(pod(&labels), &owner),
        merged(failing("Database", "db", ["Ready", "OfOwner", "backup is missing"]), &owner),
        failing("Queue", "batch", ["Active", "OfQueue", "queue is stopped"]),
        failing("Certificate", "web", ["Ready", "Unrelated", "issuer is missing"]),
    ];
    assert_eq!(reasons(&objects), ["OfQueue", "OfOwner"]);
}

#[test]
fn node_claim_is_reported_only_for_a_pod_without_a_node() {
    let claim = failing("NodeClaim", "n", ["Launched", "InsufficientCapacityError", "no instances"]);
    assert_eq!(reasons(&[pod(&json!({})), claim.clone()]), ["InsufficientCapacityError"]);
    assert!(reasons(&[bound_pod("Pending"), claim]).is_empty());
}

#[test]
fn linked_objects_come_first_and_do_not_displace_the_events_of_the_pod() {
    let part = |name: &str| merged(failing("Part", name, ["Ready", name, name]), &owned_by("v1", "Pod", "p"));
    let objects = [pod(&json!({})), part("x1"), part("x2"), part("x3"), event("queue", "Own", "no slot")];
    assert_eq!(reasons(&objects), ["x1", "x2", "Own"]);
}

#[test]
fn message_is_one_line_without_the_path_of_a_url() {
    let summary = summary(&[pod(&json!({})), event("hook", "Denied", "see\n  https://example.test/abc")]);
    assert_eq!(summary.reports[0].message, "see https://example.test/***");
}

fn volumes(claims: &[&str]) -> Value {
    let volume = |(i, claim)| json!({"name": format!("v{i}"), "persistentVolumeClaim": {"claimName": claim}});
    json!({"spec": {"volumes": claims.iter().enumerate().map(volume).collect::<Value>()}})
}

#[test]
fn claim_in_another_namespace_or_listed_twice_decides_the_next_step() {
    let claim = object("v1", "PersistentVolumeClaim", "data", &json!({"metadata": {"namespace": "blog"}}));
    assert!(next_step(&[pod(&volumes(&["data"])), claim]).text.contains("run the workload in blog"));
    for (claims, is_twice) in [(["data", "data"], true), (["data", "logs"], false)] {
        let step = next_step(&[merged(bound_pod("Pending"), &volumes(&claims))]);
        assert_eq!(step.text.contains("Keep one volume for data"), is_twice, "{step:?}");
    }
}

#[test]
fn provisioner_that_reports_an_error_is_not_suspected_to_be_down() {
    let class =
        object("storage.k8s.io/v1", "StorageClass", "disk", &json!({"provisioner": "disk.example.test"}));
    let spec = json!({"storageClassName": "disk", "accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}});
    let claim =
        object("v1", "PersistentVolumeClaim", "data", &json!({"spec": spec, "status": {"phase": "Pending"}}));
    let about = json!({"involvedObject": {"kind": "PersistentVolumeClaim", "name": "data", "uid": "data"}});
    let after = |message| {
        let failure = merged(event("disk", "ProvisioningFailed", message), &about);
        instruction(&[pod(&volumes(&["data"])), class.clone(), claim.clone(), failure])
    };

    assert!(after("unsupported access mode").unwrap().text.contains("with ReadWriteOnce"));
    assert_eq!(after("out of disks"), None);
}
