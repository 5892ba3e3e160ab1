//! Tests of the allow list and of the object that describes a dump.

use serde_json::{Value, json};

use super::*;
use crate::manifest::{Source, load};

fn retained(object: Value) -> Value {
    let [version, kind] = ["apiVersion", "kind"].map(|field| object[field].as_str().unwrap().to_owned());
    let annotations = ["example.test/plugin".to_owned()];
    retain_allowed_fields(
        &version,
        &kind,
        object,
        Additions { annotations: &annotations, has_all_messages: false },
    )
}

#[test]
fn pod_keeps_what_explains_its_state_and_nothing_that_can_hold_a_secret() {
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "p", "managedFields": [{"manager": "SECRET"}], "annotations": {
            "kubectl.kubernetes.io/last-applied-configuration": "SECRET",
            "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
            "example.test/plugin": "on",
        }},
        "spec": {
            "futureField": "SECRET",
            "containers": [{
                "name": "c", "image": "i", "resources": {"limits": {"cpu": "1"}},
                "command": ["SECRET"], "args": ["SECRET"], "env": [{"name": "A", "value": "SECRET"}],
                "livenessProbe": {"httpGet": {"httpHeaders": [{"name": "A", "value": "SECRET"}]}},
            }],
            "ephemeralContainers": [{"name": "debug", "command": ["SECRET"]}],
            "volumes": [
                {"name": "a", "emptyDir": {}},
                {"name": "b", "csi": {"driver": "d", "volumeAttributes": {"name": "SECRET"}}},
                {"name": "c", "gitRepo": {"repository": "https://SECRET@example.test"}},
                {"name": "d", "azureDisk": {"diskURI": "https://example.test/d?sig=SECRET"}},
            ],
        },
        "status": {
            "message": "SECRET",
            "conditions": [{"type": "Ready", "status": "False", "message": "https://u:SECRET@example.test/SECRET is down"}],
            "containerStatuses": [{
                "name": "c",
                "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "SECRET"}},
                "lastState": {"terminated": {"reason": "Error", "exitCode": 1, "message": "SECRET"}},
            }],
        },
    });
    let expected = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "p", "annotations": {
            "cluster-autoscaler.kubernetes.io/safe-to-evict": "false", "example.test/plugin": "on",
        }},
        "spec": {
            "containers": [{"name": "c", "image": "i", "resources": {"limits": {"cpu": "1"}}}],
            "volumes": [
                {"name": "a", "emptyDir": {}},
                {"name": "b", "csi": {"driver": "d"}},
                {"name": "c", "gitRepo": {}},
                {"name": "d", "azureDisk": {"diskURI": "https://example.test/d"}},
            ],
        },
        "status": {
            "conditions": [{"type": "Ready", "status": "False", "message": "https://u:***@example.test/****** is down"}],
            "containerStatuses": [{
                "name": "c",
                "state": {"waiting": {"reason": "CrashLoopBackOff"}},
                "lastState": {"terminated": {"reason": "Error", "exitCode": 1}},
            }],
        },
    });
    assert_eq!(retained(pod), expected);
}

#[test]
fn custom_kind_keeps_only_the_fields_of_a_workload_even_if_it_has_a_built_in_name() {
    let object = |secret: Option<&str>| {
        let mut object = json!({
            "apiVersion": "example.test/v1", "kind": "LimitRange", "metadata": {"name": "o"},
            "spec": {"replicas": 2, "template": {"spec": {"containers": [{"name": "c"}]}}},
            "status": {"conditions": [{"type": "Ready"}]},
        });
        for parent in ["", "/spec", "/spec/template/spec/containers/0", "/status/conditions/0"] {
            let fields = object.pointer_mut(parent).and_then(Value::as_object_mut).unwrap();
            fields.extend(secret.map(|secret| ("message".to_owned(), secret.into())));
        }
        object
    };
    assert_eq!(retained(object(Some("SECRET"))), object(None));
}

#[test]
fn event_keeps_its_message_only_if_the_reason_quotes_no_command() {
    let message = |reason: &str| {
        retained(json!({"apiVersion": "v1", "kind": "Event", "reason": reason, "message": "text"}))["message"]
            .take()
    };
    assert_eq!(["FailedScheduling", "FailedCreate"].map(message), ["text", "text"]);
    assert_eq!(["Unhealthy", "FailedPostStartHook"].map(message), [Value::Null, Value::Null]);
}

#[test]
fn event_of_a_probe_keeps_its_kind_but_not_its_output() {
    let message = "Liveness probe failed: curl -H 'token: SECRET'";
    let event =
        retained(json!({"apiVersion": "v1", "kind": "Event", "reason": "Unhealthy", "message": message}));

    assert_eq!(event["message"], "Liveness probe failed");
}

#[test]
fn custom_condition_keeps_its_message_for_a_listed_reason_or_on_request() {
    let message = |reason: &str, has_all_messages: bool| {
        let condition = json!({"type": "Ready", "reason": reason, "message": "see https://example.test/abc"});
        let object = json!({"status": {"conditions": [condition]}});
        let additions = Additions { annotations: &[], has_all_messages };
        retain_allowed_fields("example.test/v1", "Queue", object, additions)["status"]["conditions"][0]["message"].clone()
    };
    assert_eq!(message("Inadmissible", false), "see https://example.test/***");
    assert_eq!(message("LoginFailed", false), Value::Null);
    assert_eq!(message("LoginFailed", true), "see https://example.test/***");
}

#[test]
fn message_of_the_kubelet_is_reduced_to_its_recognized_error() {
    let event = |message: &str| json!({"apiVersion": "v1", "kind": "Event", "reason": "FailedMount", "message": message});
    assert_eq!(retained(event("SECRET: secret \"tls\" not found")), event("Secret \"tls\" not found"));
    assert_eq!(retained(event("mount -o password=SECRET"))["message"], Value::Null);
    let pod = |message: &str| {
        let state = json!({"waiting": {"reason": "ErrImagePull", "message": message}});
        json!({"apiVersion": "v1", "kind": "Pod", "status": {"containerStatuses": [{"state": state}]}})
    };
    assert_eq!(retained(pod("token SECRET: 401 Unauthorized")), pod("access is denied"));
}

#[test]
fn configuration_loses_credentials_and_the_arguments_of_other_plugins() {
    let fit = json!({"name": "NodeResourcesFit", "args": {"ignoredResources": ["a/b"]}});
    let mut configuration = json!({
        "clientConnection": {"kubeconfig": "/SECRET"},
        "profiles": [{"pluginConfig": [fit, {"name": "Load", "args": {"token": "SECRET"}}]}],
        "extenders": [{
            "urlPrefix": "https://u:SECRET@example.test/a", "filterVerb": "filter?key=SECRET",
            "tlsConfig": {"keyData": "SECRET"},
        }],
    });
    retain_allowed_configuration(&mut configuration);
    let expected = json!({
        "profiles": [{"pluginConfig": [fit]}],
        "extenders": [{"urlPrefix": "https://example.test/a", "filterVerb": "filter"}],
    });
    assert_eq!(configuration, expected);
}

#[test]
fn loading_a_dump_restores_the_outcome_of_each_kind() {
    let entry =
        |version, kind, outcome| ResourceOutcome { resource: ResourceType::new(version, kind, "r"), outcome };
    let metadata = DumpMetadata {
        server_version: Some("v1.33.1".to_owned()),
        captured_at: Some(Time::from_secs(1_700_000_000)),
        resources: vec![
            entry("v1", "Pod", ListOutcome::ListedInNamespace { namespace: "shop".to_owned() }),
            entry("v1", "Node", ListOutcome::Forbidden),
            entry("v1", "Service", ListOutcome::Failed { message: "timeout".to_owned() }),
            entry("v1", "LimitRange", ListOutcome::Forbidden),
            entry("resource.k8s.io/v1", "DeviceClass", ListOutcome::NotServed),
            entry("batch/v1", "Job", ListOutcome::Listed),
            entry("batch.volcano.sh/v1alpha1", "Job", ListOutcome::Forbidden),
        ],
        ..DumpMetadata::default()
    };
    let list =
        |kind| ObjectList { resource: ResourceType::new("v1", kind, "r"), items: Vec::new() }.to_json();
    let texts = [metadata.to_manifest().to_string(), list("Pod"), list("LimitRange")];
    let inventory = load(&texts.map(|text| Source { name: "dump".to_owned(), text })).unwrap().inventory;
    let kinds = [
        ("Pod", Coverage::Namespaces(BTreeSet::from(["shop".into()]))),
        ("Node", Coverage::Forbidden),
        ("Service", Coverage::Unavailable),
        ("LimitRange", Coverage::Listed),
        ("DeviceClass", Coverage::Listed),
        ("Job", Coverage::Listed),
    ];
    let expected = Inventory {
        is_snapshot: true,
        kinds: kinds.into_iter().map(|(kind, coverage)| (kind.into(), coverage)).collect(),
        server_version: metadata.server_version,
        captured_at: metadata.captured_at,
        ..Inventory::default()
    };
    assert_eq!(inventory, expected);
}

#[test]
fn event_in_the_life_of_a_pod_keeps_a_message_that_has_only_names() {
    let is_kept = |reason: &str, message: &str| {
        retained(json!({"apiVersion": "v1", "kind": "Event", "reason": reason, "message": message}))["message"]
            == message
    };

    assert!(is_kept("Scheduled", "Successfully assigned shop/web-0 to node-1"));
    assert!(is_kept("SuccessfulDelete", "(combined from similar events): Deleted pod: web-x7k2p"));
    assert!(is_kept("SuccessfulCreate", "create Pod db-0 in StatefulSet db successful"));
    assert!(!is_kept("SuccessfulCreate", "Created pod: password=hunter2"));
    assert!(!is_kept("SuccessfulCreate", "Created pod: web-0 with the token abc"));
}
