//! Tests for summaries of objects other than pods and nodes, and their links to related objects.

use schedscope_analysis::explain::{ObjectDescription, describe_object};
use schedscope_api::{Kind, NamespacedName};
use schedscope_debugger::related::related;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};

const OBJECTS: &str = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: local}\n\
    provisioner: kubernetes.io/no-provisioner\nvolumeBindingMode: WaitForFirstConsumer\n---\n\
    apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\nspec: {storageClassName: local, \
    accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}\n---\n\
    apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: web}\n\
    spec: {selector: {matchLabels: {app: web}}, minAvailable: 1}\nstatus: {disruptionsAllowed: 0}\n---\n";

fn story(kind: Kind, key: &NamespacedName) -> Option<ObjectDescription> {
    let claims = ", volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]";
    let manifest = [node("a-1", "4"), OBJECTS.to_owned(), pod("web", "1", "", claims)].concat();
    let simulator = sandbox(&manifest);
    let store = related(simulator.scheduler().objects(), kind, key)?;
    describe_object(&store, kind, key)
}

fn named(story: &ObjectDescription) -> Vec<(&'static str, Kind, String, bool)> {
    story.named.iter().map(|named| (named.label, named.kind, named.key.to_string(), named.exists)).collect()
}

#[test]
fn pending_claim_is_explained_and_links_to_its_class_and_pods() {
    let story = story(Kind::PersistentVolumeClaim, &NamespacedName::new("default", "data")).expect("a claim");
    assert!(
        story.headline.starts_with("It is unbound until its first pod is scheduled"),
        "{}",
        story.headline
    );
    assert_eq!(
        named(&story),
        [
            ("class", Kind::StorageClass, "local".to_owned(), true),
            ("used by", Kind::Pod, "default/web".to_owned(), true),
        ]
    );
    assert!(story.facts.contains(&("requests", "5Gi".to_owned())), "{:?}", story.facts);
}

#[test]
fn storage_class_links_to_its_claims_and_reports_a_missing_driver() {
    let story = story(Kind::StorageClass, &NamespacedName::cluster("local")).expect("a class");
    assert_eq!(
        named(&story),
        [
            ("driver", Kind::CSIDriver, "kubernetes.io/no-provisioner".to_owned(), false),
            ("claim", Kind::PersistentVolumeClaim, "default/data".to_owned(), true),
        ]
    );
}

#[test]
fn disruption_budget_shows_allowed_evictions() {
    let story = story(Kind::PodDisruptionBudget, &NamespacedName::new("default", "web")).expect("a budget");
    assert!(story.headline.contains("may be evicted now"), "{}", story.headline);
    assert!(story.facts.contains(&("selects", "app=web".to_owned())), "{:?}", story.facts);
    assert!(story.facts.contains(&("available", "at least 1".to_owned())), "{:?}", story.facts);
}

#[test]
fn missing_object_has_no_summary() {
    assert_eq!(story(Kind::PersistentVolume, &NamespacedName::cluster("gone")), None);
}
