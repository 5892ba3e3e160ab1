//! Tests of what an API server does not report: suggestions, and whether a field is decisive.

use serde_json::{Value, json};

use super::*;

fn errors_of_pod(mut spec: Value) -> Vec<InvalidField> {
    if spec["containers"].is_null() {
        spec["containers"] = json!([{"name": "c", "image": "i"}]);
    }
    validate("v1", "Pod", &json!({"metadata": {"name": "web"}, "spec": spec}), |_| None)
}

fn requesting(name: &str) -> Value {
    json!({"containers": [{"name": "c", "image": "i", "resources": {"requests": {name: 1}}}]})
}

#[test]
fn every_rule_names_a_type_and_a_field_of_the_schema() {
    let mut seen = std::collections::BTreeSet::new();
    for (name, rules) in TABLES.into_iter().flatten() {
        let versions: Vec<&str> = schema::type_names().filter(|it| without_version(it) == *name).collect();
        assert!(!versions.is_empty() && seen.insert(name), "{name}");

        for rule in rules.iter().filter(|rule| !rule.field.is_empty()) {
            let has_field = |version: &&str| schema::find(schema::fields_of(version), rule.field).is_some();
            assert!(versions.iter().any(has_field), "{name} {}", rule.field);
        }
    }
}

#[test]
fn a_near_miss_is_suggested_and_an_unrelated_value_is_not() {
    let claim = json!({"spec": {"accessModes": ["RWO"], "resources": {"requests": {"storage": "1Gi"}}}});
    for (spec, meant) in [
        (requesting("CPU"), Some("cpu")),
        (requesting("mem"), Some("memory")),
        (requesting("gpu"), Some("nvidia.com/gpu")),
        (requesting("licenses"), None),
        (json!({"tolerations": [{"key": "k", "operator": "Equals"}]}), Some("Equal")),
        (
            json!({"volumes": [{"name": "v", "ephemeral": {"volumeClaimTemplate": claim}}]}),
            Some("ReadWriteOnce"),
        ),
    ] {
        let suggestions: Vec<_> = errors_of_pod(spec).into_iter().map(|field| field.suggestion).collect();
        assert_eq!(suggestions, [meant.map(|meant| format!("{meant:?}"))]);
    }
}

#[test]
fn only_a_field_that_can_move_a_pod_is_decisive() {
    for (spec, is_decisive) in [
        (requesting("gpu"), true),
        (json!({"nodeselector": {"disk": "ssd"}}), true),
        (json!({"podAntiAffinity": {}}), true),
        (json!({"initContainer": []}), true),
        (json!({"dnsPolicyy": "None"}), false),
        (json!({"containers": [{"name": "c"}]}), false),
        (json!({"containers": [{"name": "c", "image": "i", "env": [{"name": "A", "valu": "b"}]}]}), false),
    ] {
        let errors = errors_of_pod(spec);
        assert!(errors.len() == 1 && errors[0].is_decisive == is_decisive, "{errors:?}");
    }
}

#[test]
fn a_name_is_a_subdomain_and_a_namespace_is_a_label() {
    for (namespace, name, expected) in [
        ("default", "web.example-1", None),
        ("default", "A_B", Some("metadata.name")),
        ("default", &"x".repeat(254), Some("metadata.name")),
        ("a.b", "c", Some("metadata.namespace")),
    ] {
        let errors = validate(
            "v1",
            "ResourceQuota",
            &json!({"metadata": {"name": name, "namespace": namespace}}),
            |_| None,
        );
        assert_eq!(errors.first().map(|field| &*field.path), expected);
    }
}

#[test]
fn many_harmless_errors_do_not_hide_a_decisive_one() {
    let containers: Vec<Value> = (0..100).map(|i| json!({"name": format!("c{i}")})).collect();
    let errors = errors_of_pod(json!({"containers": containers, "tolerations": [{"operator": "exists"}]}));
    assert!(errors.len() < 100 && errors.iter().any(|field| field.is_decisive));
}

#[test]
fn a_message_quotes_neither_a_secret_nor_all_of_a_long_value() {
    let container =
        json!({"name": "X".repeat(100_000), "image": "i", "env": [{"name": "PIN", "value": 4711}]});
    let pod = json!({"metadata": {"name": "web", "annotations": {"pin=4711": null}}, "spec": {"containers": [container]}});

    let errors = validate("v1", "Pod", &pod, |_| None);
    assert_eq!(errors.len(), 3);
    assert!(errors.iter().all(|field| field.reason.len() < 1_000 && !field.reason.contains("4711")));
}
