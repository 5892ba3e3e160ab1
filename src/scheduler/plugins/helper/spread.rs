//! The default selector for spreading: matches the pods of the same Services and controller.
//!
//! Follows `helper/spread.go`.

use schedscope_api::objects::{LabelSelector, Labels, Pod};
use schedscope_api::selector::Requirement;
use schedscope_api::{NamespacedName, ObjectStore, Selector};

/// Returns a selector for the pods of the Services and the controller that the pod belongs to
/// (`DefaultSelector`). Empty if it belongs to none.
pub(crate) fn default_selector(pod: &Pod, objects: &ObjectStore) -> Selector {
    let mut labels = Labels::new();
    for service in objects.services.covering(&pod.metadata.namespace, &pod.metadata.labels) {
        labels.extend(service.spec.selector.iter().map(|(key, value)| (key.clone(), value.clone())));
    }

    let Some(owner) = pod.metadata.controller() else { return Selector::from_labels(&labels) };
    let key = NamespacedName::new(pod.metadata.namespace.clone(), owner.name.as_str());
    let (group, version) = owner.api_version.split_once('/').unwrap_or(("", &owner.api_version));
    match (group, version, owner.kind.as_str()) {
        ("", "v1", "ReplicationController") => {
            if let Some(controller) = objects.replication_controllers.get(&key) {
                let selector = &controller.spec.selector;
                labels.extend(selector.iter().map(|(key, value)| (key.clone(), value.clone())));
            }
            Selector::from_labels(&labels)
        }
        ("apps", "v1", "ReplicaSet") => {
            let owner = objects.replica_sets.get(&key);
            narrowed(&labels, owner.and_then(|owner| owner.spec.selector.as_ref()))
        }
        ("apps", "v1", "StatefulSet") => {
            let owner = objects.stateful_sets.get(&key);
            narrowed(&labels, owner.and_then(|owner| owner.spec.selector.as_ref()))
        }
        _ => Selector::from_labels(&labels),
    }
}

/// Combines the labels with the selector's requirements. An invalid selector is ignored.
fn narrowed(labels: &Labels, selector: Option<&LabelSelector>) -> Selector {
    let from_labels = Selector::from_labels(labels);
    match Selector::from_label_selector(selector) {
        Ok(other) => merged(&from_labels, &other),
        Err(_) => from_labels,
    }
}

/// Returns a selector with the requirements of both. A selector that matches nothing adds no requirements.
pub fn merged(first: &Selector, other: &Selector) -> Selector {
    let requirements: Vec<Requirement> =
        first.requirements().iter().chain(other.requirements()).cloned().collect();
    Selector::new(requirements)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::plugins::fixtures::{parse, pod};
    use schedscope_api::Object;
    use schedscope_api::objects::{ReplicaSet, ReplicationController, Service, StatefulSet};

    fn selector(owner: &str, objects: &[Object]) -> String {
        let mut store = ObjectStore::default();
        for object in objects {
            store.insert(object.clone());
        }
        let pod = pod(&format!(
            "{{metadata: {{name: p, namespace: ns, labels: {{app: web, tier: front}}, ownerReferences: [{owner}]}}}}"
        ));
        default_selector(&pod, &store).to_string()
    }

    fn owner(api_version: &str, kind: &str) -> String {
        format!("{{apiVersion: {api_version}, kind: {kind}, name: owner, uid: u, controller: true}}")
    }

    #[test]
    fn selectors_of_matching_services_in_the_namespace_are_merged() {
        let service = |name: &str, namespace: &str, selector: &str| {
            let metadata = format!("{{name: {name}, namespace: {namespace}}}");
            Object::from(parse::<Service>(&format!(
                "{{metadata: {metadata}, spec: {{selector: {selector}}}}}"
            )))
        };
        let services = [
            service("a", "ns", "{app: web}"),
            service("b", "ns", "{tier: front}"),
            service("c", "ns", "{tier: back}"),
            service("d", "other", "{app: web, tier: front}"),
            service("e", "ns", "{}"),
        ];
        assert_eq!(selector("", &services), "app=web,tier=front");
        assert_eq!(selector("", &services[2..]), "");
    }

    #[test]
    fn the_controller_of_the_pod_adds_its_selector() {
        let yaml = |selector: &str| {
            format!("{{metadata: {{name: owner, namespace: ns}}, spec: {{selector: {selector}}}}}")
        };
        let controllers: [Object; 3] = [
            parse::<ReplicationController>(&yaml("{rc: x}")).into(),
            parse::<ReplicaSet>(&yaml("{matchLabels: {rs: x}}")).into(),
            parse::<StatefulSet>(&yaml("{matchExpressions: [{key: ss, operator: Exists}]}")).into(),
        ];
        assert_eq!(selector(&owner("v1", "ReplicationController"), &controllers), "rc=x");
        assert_eq!(selector(&owner("apps/v1", "ReplicaSet"), &controllers), "rs=x");
        assert_eq!(selector(&owner("apps/v1", "StatefulSet"), &controllers), "ss");
        assert_eq!(selector(&owner("apps/v1beta1", "ReplicaSet"), &controllers), "", "another version");
        assert_eq!(selector(&owner("batch/v1", "Job"), &controllers), "", "another kind");
        let not_controlling = owner("apps/v1", "ReplicaSet").replace("controller: true", "controller: false");
        assert_eq!(selector(&not_controlling, &controllers), "");
    }
}
