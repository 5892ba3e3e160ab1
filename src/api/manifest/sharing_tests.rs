//! Tests that sharing fields between pods and decoding in chunks do not change what is loaded.

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::document::CHUNK_SIZE;
use super::{FileOptions, Loader, Source, load};
use crate::dump::removed_facts::lacks_readiness_probe;
use crate::objects::Pod;
use crate::template_digest::TemplateDigest;
use crate::workloads::{ControllerObject, PodTemplate, Workload};
use crate::{Object, Shared};

/// Returns a pod as a cluster has it, with names, IDs and timestamps of its own.
fn pod(number: usize, memory: &str) -> Value {
    let token = format!("kube-api-access-{number}");
    let resources = json!({"requests": {"memory": memory}});
    let owner = |name: &str| json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name});
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": format!("web-{number}"),
            "namespace": "shop",
            "uid": format!("uid-{number}"),
            "labels": {"app": "web"},
            "ownerReferences": if number % 50 == 49 { json!([owner("web"), owner("b")]) } else { json!([owner("web")]) },
        },
        "spec": {
            "containers": [{"name": "main", "resources": resources, "volumeMounts": [{"name": token}]}],
            "tolerations": [{"operator": "Exists"}],
            "affinity": null,
            "volumes": [{"name": token, "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}],
        },
        "status": {
            "conditions": [{"type": "Ready", "status": "True", "message": "x".repeat(4_000 + number % 7)}],
            "containerStatuses": [{"name": "main", "containerID": format!("{number}"), "resources": resources}],
        },
    })
}

fn list(items: &[Value]) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": items})
}

fn load_pods(items: &[Value]) -> Vec<Pod> {
    let source = Source { name: "pods.json".to_owned(), text: list(items).to_string() };
    let pods = load(&[source]).unwrap().objects.into_iter().filter_map(|object| match object {
        Object::Pod(pod) => Some(Pod::clone(&pod)),
        _ => None,
    });
    pods.collect()
}

#[test]
fn pods_of_one_template_share_their_fields() {
    let pods = load_pods(&[pod(0, "1Gi"), pod(1, "1Gi")]);
    let (a, b) = (&pods[0], &pods[1]);
    assert!(Shared::ptr_eq(&a.metadata.labels, &b.metadata.labels));
    assert!(Shared::ptr_eq(&a.metadata.owner_references, &b.metadata.owner_references));
    assert!(Shared::ptr_eq(&a.spec.containers, &b.spec.containers));
    assert!(Shared::ptr_eq(&a.spec.tolerations, &b.spec.tolerations));
    assert!(Shared::ptr_eq(&a.status.container_statuses, &b.status.container_statuses));
    let sources = [a, b].map(|pod| pod.spec.volumes[0].get("projected").unwrap());
    assert!(std::ptr::eq(sources[0], sources[1]));
}

#[test]
fn each_pod_is_decoded_as_if_it_were_alone() {
    let items = [pod(0, "1Gi"), pod(1, "1073741824"), pod(2, "1Gi"), pod(3, "2Gi")];
    for (item, pod) in items.iter().zip(load_pods(&items)) {
        assert_eq!(json!(pod), json!(Pod::deserialize(item).unwrap()));
    }
}

/// Returns a ReplicaSet whose template has one container with these fields.
fn replica_set(number: usize, container: &Value, is_stored: bool) -> Value {
    let labels = json!({"revision": number.to_string()});
    json!({
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {"name": format!("web-{number}"), "resourceVersion": if is_stored { "1" } else { "" }},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}},
        },
    })
}

fn load_workloads(items: &[Value]) -> Vec<Workload> {
    let source = Source { name: "sets.json".to_owned(), text: list(items).to_string() };
    let workloads =
        load(&[source]).unwrap().controller_objects.into_iter().filter_map(|object| match object {
            ControllerObject::Workload(workload) => Some(*workload),
            ControllerObject::NodeGroup(_) => None,
        });
    workloads.collect()
}

#[test]
fn revisions_that_differ_in_their_image_share_their_resources() {
    let container = |image| json!({"name": "main", "image": image, "resources": {"requests": {"cpu": "1"}}});
    let sets = load_workloads(&[
        replica_set(0, &container("web:1"), true),
        replica_set(1, &container("web:2"), true),
    ]);
    let [a, b] = [0, 1].map(|at| &sets[at].template().spec.containers[0]);
    assert!(a.image != b.image && Shared::ptr_eq(&a.resources, &b.resources));
}

#[test]
fn each_workload_is_decoded_as_if_it_were_alone() {
    let fields = [
        ("tty", json!(false)),
        ("imagePullPolicy", json!("Always")),
        ("imagePullPolicy", json!("IfNotPresent")),
        ("env", json!([{"name": "image", "value": "a"}])),
        ("env", json!([{"name": "image", "value": "b"}])),
        ("readinessProbe", json!({"tcpSocket": {"port": 80}})),
        ("resources", json!({"requests": {"memory": "1Gi"}})),
        ("resources", json!({"requests": {"memory": "1073741824"}})),
    ];
    let mut items = Vec::new();
    for (field, value) in &fields {
        for (image, is_stored) in
            ["web:1", "web:2", "web:latest"].into_iter().flat_map(|it| [(it, true), (it, false)])
        {
            items.push(replica_set(
                items.len(),
                &json!({"name": "main", "image": image, *field: value}),
                is_stored,
            ));
        }
    }

    let workloads = load_workloads(&items);
    assert_eq!(workloads.len(), items.len());
    for (item, workload) in items.iter().zip(workloads) {
        let template = &item["spec"]["template"];
        let is_stored = item["metadata"]["resourceVersion"] == "1";
        assert_eq!(json!(workload.template()), json!(PodTemplate::deserialize(template).unwrap()));
        assert_eq!(workload.template_digest, TemplateDigest::read(template, is_stored, None), "{item}");
        assert_eq!(workload.lacks_readiness_probe, lacks_readiness_probe(template, is_stored), "{item}");
    }
}

#[test]
#[ignore = "slow"]
fn decoding_in_chunks_gives_the_same_objects_and_errors() {
    let outcome = |mut loader: Loader, text: &str| {
        let source = Source { name: "pods.json".to_owned(), text: text.to_owned() };
        loader.add(&source, &FileOptions { is_discovered: true, ..FileOptions::default() });
        let loaded = loader.finish().unwrap();
        (loaded.objects, loaded.origins, loaded.report, loaded.inventory)
    };
    let mut items: Vec<Value> = (0..CHUNK_SIZE / 900).map(|number| pod(number, "1Gi")).collect();
    let valid = list(&items);
    // The error of a pod without a name has its position in the list.
    for position in [items.len() / 2, items.len() - 1] {
        items[position]["metadata"]["name"].take();
    }
    let compact = valid.to_string();
    let truncated = compact[..CHUNK_SIZE * 5 / 2].to_owned();
    for text in [compact, truncated, format!("{valid:#}"), list(&items).to_string()] {
        let in_chunks = Loader::default().with_join(|first, second| {
            second();
            first();
        });
        assert!(outcome(in_chunks, &text) == outcome(Loader::default(), &text));
    }
}

/// The first item of a list is parsed as events, and the others directly.
#[test]
fn an_item_has_the_same_outcome_at_every_position() {
    let outcome = |items: &str| {
        let text = format!(r#"{{"apiVersion": "v1", "kind": "List", "items": [{items}]}}"#);
        let result = load(&[Source { name: "pods.json".to_owned(), text }]);
        result.map(|loaded| loaded.objects).map_err(|errors| errors.to_string())
    };
    let nested = |depth: usize| format!("{}{}", "[".repeat(depth), "]".repeat(depth));
    let values = [
        r#"{"nodeName": "a\u0062", "priority": -1.0e1, "hostNetwork": true, "volumes": [ ], "affinity": { }}"#,
        r#"{"nodeName": "a", "node\u004eame": "b"}"#,
        r#"{"nodeName": "a" "priority": 1}"#,
        r#"{"nodeName": "a",}"#,
        r#"{"tolerations": [{}}}"#,
        r#"{"priority": "1"}"#,
        &nested(255),
        &nested(256),
    ];
    for spec in values {
        let pod =
            format!(r#"{{"apiVersion": "v1", "kind": "Pod", "metadata": {{"name": "a"}}, "spec": {spec}}}"#);
        assert_eq!(outcome(&format!("     \n{pod}")), outcome(&format!("null,\n{pod}")), "{spec}");
    }
}
