//! Tests of the conversions, through the manifest loader.

use crate::Object;
use crate::manifest::{Loaded, ManifestErrors, Source, load};
use crate::workloads::ControllerObject;

fn try_load(text: &str) -> Result<Loaded, ManifestErrors> {
    load(&[Source { name: "old.yaml".to_owned(), text: text.to_owned() }])
}

fn decoded(text: &str) -> (Vec<Object>, Vec<ControllerObject>) {
    let loaded = try_load(text).unwrap();
    assert_eq!(loaded.controller_object_errors.to_string(), "");
    assert_eq!(loaded.report.warnings_total, 0, "{:?}", loaded.report.warnings);
    assert!(!loaded.objects.is_empty() || !loaded.controller_objects.is_empty(), "{text}");
    (loaded.objects, loaded.controller_objects)
}

fn first_error(text: &str) -> String {
    try_load(text).unwrap_err().to_string().lines().next().unwrap().to_owned()
}

#[test]
fn device_objects_convert_as_in_the_api_server() {
    let expected = decoded(include_str!("testdata/devices-v1.yaml"));
    assert_eq!(expected.0.len(), 5);
    assert_eq!(decoded(include_str!("testdata/devices-v1beta1.yaml")), expected);
    assert_eq!(decoded(include_str!("testdata/devices-v1beta2.yaml")), expected);
}

#[test]
fn empty_selector_of_a_v1beta1_budget_selects_no_pods() {
    let budget = |version: &str, selector: &str| {
        decoded(&format!(
            "{{apiVersion: {version}, kind: PodDisruptionBudget, metadata: {{name: b}}, spec: {{selector: {selector}}}}}"
        ))
    };
    let selects_all = "{matchExpressions: [{key: pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match, operator: DoesNotExist}]}";
    assert_ne!(budget("policy/v1", "{}"), budget("policy/v1", "null"));
    for (old, new) in [
        ("{}", "null"),
        ("{matchLabels: {}, matchExpressions: []}", "null"),
        ("{matchLabels: {a: b}}", "{matchLabels: {a: b}}"),
        (selects_all, "{}"),
    ] {
        assert_eq!(budget("policy/v1beta1", old), budget("policy/v1", new), "{old}");
    }
}

/// The expected defaults are those in the Deprecated API Migration Guide, section v1.16.
#[test]
fn early_workloads_keep_the_defaults_of_their_version() {
    let workload = |version: &str, kind: &str, metadata: &str, spec: &str| {
        decoded(&format!(
            "{{apiVersion: {version}, kind: {kind}, metadata: {{name: w, {metadata}}}, spec: {{{spec} \
             template: {{metadata: {{labels: {{a: b}}}}, spec: {{containers: [{{name: c}}]}}}}}}}}"
        ))
    };
    for (version, kind, old, new) in [
        ("apps/v1beta1", "Deployment", "", "revisionHistoryLimit: 2,"),
        ("apps/v1beta1", "StatefulSet", "", "updateStrategy: {type: OnDelete},"),
        ("extensions/v1beta1", "DaemonSet", "templateGeneration: 3,", "updateStrategy: {type: OnDelete},"),
        (
            "extensions/v1beta1",
            "DaemonSet",
            "updateStrategy: {type: RollingUpdate},",
            "updateStrategy: {type: RollingUpdate},",
        ),
        ("extensions/v1beta1", "ReplicaSet", "", ""),
        (
            "extensions/v1beta1",
            "Deployment",
            "strategy: {rollingUpdate: {maxSurge: 0}},",
            "revisionHistoryLimit: 2147483647, \
             strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}},",
        ),
    ] {
        let new = format!("selector: {{matchLabels: {{a: b}}}}, {new}");
        assert_eq!(
            workload(version, kind, "", old),
            workload("apps/v1", kind, "labels: {a: b}", &new),
            "{kind}"
        );
    }
}

#[test]
fn versions_with_the_same_fields_load_like_the_current_one() {
    let job = "spec: {schedule: '@daily', jobTemplate: {spec: {template: {spec: {restartPolicy: Never}}}}}";
    for (group, kind, fields) in [
        ("storage.k8s.io", "StorageClass", "provisioner: p"),
        ("storage.k8s.io", "CSINode", "spec: {drivers: [{name: d, allocatable: {count: 3}}]}"),
        ("scheduling.k8s.io", "PriorityClass", "value: 7"),
        ("node.k8s.io", "RuntimeClass", "handler: h, overhead: {podFixed: {cpu: 0.25}}"),
        ("batch", "CronJob", job),
    ] {
        let object = |version| {
            decoded(&format!(
                "{{apiVersion: {group}/{version}, kind: {kind}, metadata: {{name: o}}, {fields}}}"
            ))
        };
        assert_eq!(object("v1beta1"), object("v1"), "{kind}");
    }
}

#[test]
fn items_of_a_typed_list_are_converted_from_the_version_of_the_list() {
    let list = "{apiVersion: resource.k8s.io/v1beta1, kind: ResourceClaimList, items: [
        {metadata: {name: c}, spec: {devices: {requests: [{name: r, deviceClassName: gpu}]}}}]}";
    let claim = "{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {name: c},
        spec: {devices: {requests: [{name: r, exactly: {deviceClassName: gpu}}]}}}";
    assert_eq!(decoded(list), decoded(claim));
}

#[test]
fn version_without_a_conversion_is_an_invalid_object() {
    assert_eq!(
        first_error("kind: ResourceSlice\napiVersion: resource.k8s.io/v1alpha3\nmetadata: {name: s}"),
        "old.yaml:2:13: document 1: ResourceSlice s: apiVersion: resource.k8s.io/v1alpha3 is not supported for \
         ResourceSlice: use resource.k8s.io/v1 or resource.k8s.io/v1beta2 or resource.k8s.io/v1beta1"
    );
    assert_eq!(
        first_error("kind: Job\napiVersion: batch/v2\nmetadata: {name: j}"),
        "old.yaml:2:13: document 1: Job j: apiVersion: batch/v2 is not supported for Job: use batch/v1"
    );
}

#[test]
fn kind_of_the_same_name_in_another_group_is_not_converted() {
    let loaded = try_load("{apiVersion: longhorn.io/v1beta2, kind: Node, metadata: {name: n}}").unwrap();
    assert_eq!(loaded.objects, []);
}

#[test]
fn structure_of_v1_under_v1beta1_is_an_invalid_object() {
    let claim = "kind: ResourceClaim\napiVersion: resource.k8s.io/v1beta1\nmetadata: {name: c}\n\
                 spec: {devices: {requests: [{name: r, exactly: {deviceClassName: gpu}}]}}";
    assert_eq!(
        first_error(claim),
        "old.yaml:2:13: document 1: ResourceClaim c: apiVersion: resource.k8s.io/v1beta1 has no field \"exactly\" in \
         spec.devices.requests[0]: use resource.k8s.io/v1, or the structure of v1beta1"
    );
}
