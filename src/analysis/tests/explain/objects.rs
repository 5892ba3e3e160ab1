//! Tests for summaries of objects other than pods and nodes, and their links to related objects.

use schedscope_analysis::traces::{ObjectDescription, describe_object};
use schedscope_api::{Kind, NamespacedName};
use schedscope_debugger::related::related;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};

use crate::support::{assert_starts_with, key};

const OBJECTS: &str = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: local}\n\
    provisioner: kubernetes.io/no-provisioner\nvolumeBindingMode: WaitForFirstConsumer\n---\n\
    apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\nspec: {storageClassName: local, \
    accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}\n---\n\
    apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: web}\n\
    spec: {selector: {matchLabels: {app: web}}, minAvailable: 1}\nstatus: {disruptionsAllowed: 0}\n---\n";

fn describe(kind: Kind, key: &NamespacedName) -> Option<ObjectDescription> {
    let claims = ", volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]";
    let manifest = [node("a-1", "4"), OBJECTS.to_owned(), pod("web", "1", "", claims)].concat();
    let sandbox = sandbox(&manifest);
    let store = related(sandbox.scheduler().objects(), kind, key)?;
    describe_object(&store, kind, key)
}

fn links(description: &ObjectDescription) -> Vec<(&'static str, Kind, String, bool)> {
    description
        .related
        .iter()
        .map(|links| (links.label, links.kind, links.key.to_string(), links.exists))
        .collect()
}

#[test]
fn pending_claim_is_explained_and_links_to_its_class_and_pods() {
    let description = describe(Kind::PersistentVolumeClaim, &key("data")).expect("a claim");
    assert_starts_with(&description.headline, "It is unbound until its first pod is scheduled");
    assert_eq!(
        links(&description),
        [
            ("class", Kind::StorageClass, "local".to_owned(), true),
            ("used by", Kind::Pod, "default/web".to_owned(), true),
        ]
    );
    assert!(description.fields.contains(&("requests", "5Gi".to_owned())), "{:?}", description.fields);
}

#[test]
fn storage_class_links_to_its_claims_and_reports_a_missing_driver() {
    let description = describe(Kind::StorageClass, &NamespacedName::cluster("local")).expect("a class");
    assert_eq!(
        links(&description),
        [
            ("driver", Kind::CSIDriver, "kubernetes.io/no-provisioner".to_owned(), false),
            ("claim", Kind::PersistentVolumeClaim, "default/data".to_owned(), true),
        ]
    );
}

#[test]
fn disruption_budget_shows_allowed_evictions() {
    let description = describe(Kind::PodDisruptionBudget, &key("web")).expect("a budget");
    assert!(description.headline.contains("may be evicted now"), "{}", description.headline);
    assert!(description.fields.contains(&("selects", "app=web".to_owned())), "{:?}", description.fields);
    assert!(description.fields.contains(&("available", "at least 1".to_owned())), "{:?}", description.fields);
}

#[test]
fn missing_object_has_no_summary() {
    assert_eq!(describe(Kind::PersistentVolume, &NamespacedName::cluster("gone")), None);
}
