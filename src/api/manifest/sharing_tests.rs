//! Tests that sharing fields between pods and decoding in chunks do not change what is loaded.

use serde::Deserialize as _;
use serde_json::{Value, json};

use super::document::CHUNK_SIZE;
use super::{FileOptions, Loader, Source, load};
use crate::objects::Pod;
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
