//! Edits of single objects, with kubectl's syntax and messages.
//!
//! Taints and labels use the syntax of `kubectl taint` and `kubectl label` with `--overwrite`. An edit that
//! fails changes nothing.

use schedscope_api::label::{key_errors, value_errors};
use schedscope_api::objects::{Node, Taint, TaintEffect};
use schedscope_api::{Duration, Kind, NamespacedName, Str};

use super::outcome::{EditError, EditOutcome};
use crate::store::{ApiError, SandboxApi, not_found};

/// The taint that the node lifecycle controller adds to a cordoned node.
pub(crate) const UNSCHEDULABLE_TAINT: &str = "node.kubernetes.io/unschedulable";
/// How long a node must be missing before pod garbage collection deletes its pods.
pub(crate) const QUARANTINE: Duration = Duration::from_secs(40);

/// Deletes a node. Its pods are removed by pod garbage collection, or immediately if that is disabled.
///
/// # Errors
/// Returns an error if the node does not exist.
pub fn delete_node(api: &mut SandboxApi, name: &Str) -> Result<EditOutcome, EditError> {
    let key = NamespacedName::cluster(name.clone());
    if !api.remove(Kind::Node, &key) {
        return Err(not_found(Kind::Node, &key).into());
    }
    let pods = api.remove_pods_on_node(name);
    let collected_in = api.collects_pods().then_some(QUARANTINE);
    Ok(EditOutcome::NodeDeleted { node: name.clone(), pods, collected_in })
}

/// Cordons a node. As upstream, adding the unschedulable taint is left to the node lifecycle controller.
///
/// # Errors
/// Returns an error if the node does not exist.
pub fn cordon(api: &mut SandboxApi, name: &Str) -> Result<EditOutcome, EditError> {
    let mut node = get_node(api, name)?;
    if node.spec.unschedulable {
        return Ok(node_outcome(name, "already cordoned"));
    }
    node.spec.unschedulable = true;
    Ok(write_node(api, node, "cordoned"))
}

/// Uncordons a node. Also removes the unschedulable taint, as the node lifecycle controller would.
///
/// # Errors
/// Returns an error if the node does not exist.
pub fn uncordon(api: &mut SandboxApi, name: &Str) -> Result<EditOutcome, EditError> {
    let mut node = get_node(api, name)?;
    if !node.spec.unschedulable {
        return Ok(node_outcome(name, "already uncordoned"));
    }
    node.spec.unschedulable = false;
    node.spec.taints.retain(|taint| &*taint.key != UNSCHEDULABLE_TAINT);
    Ok(write_node(api, node, "uncordoned"))
}

/// Updates a node's taints: `key=value:Effect` or `key:Effect` adds one; `key:Effect-` or `key-` removes it.
///
/// # Errors
/// Returns an error if the node or the taint to remove does not exist, or if `text` is not a valid taint.
pub fn taint(api: &mut SandboxApi, name: &Str, text: &str) -> Result<EditOutcome, EditError> {
    let mut node = get_node(api, name)?;
    let taints = &mut node.spec.taints;

    if let Some(text) = text.strip_suffix('-') {
        let (key, _, effect) = parse_taint(text)?;
        let n_before = taints.len();
        taints.retain(|taint| *taint.key != *key || effect.as_ref().is_some_and(|it| taint.effect != *it));
        if taints.len() == n_before {
            return Err(EditError::TaintNotFound(text.to_owned()));
        }
        return Ok(write_node(api, node, "untainted"));
    }

    let (key, value, Some(effect)) = parse_taint(text)? else {
        return Err(EditError::MissingTaintEffect(text.to_owned()));
    };
    let new = Taint { key: key.into(), value: value.into(), effect };
    match taints.iter_mut().find(|taint| taint.key == new.key && taint.effect == new.effect) {
        Some(taint) if *taint == new => return Ok(node_outcome(name, "already tainted")),
        Some(taint) => *taint = new,
        None => taints.push(new),
    }
    Ok(write_node(api, node, "tainted"))
}

/// Updates a node's labels: `key=value` sets one; `key-` removes it.
///
/// # Errors
/// Returns an error if the node does not exist or `text` is not a valid label.
pub fn label(api: &mut SandboxApi, name: &Str, text: &str) -> Result<EditOutcome, EditError> {
    let mut node = get_node(api, name)?;
    let labels = &mut node.metadata.labels;
    let (is_unchanged, operation) = if let Some((key, value)) = text.split_once('=') {
        check_key(key)?;
        check_value(value)?;
        (labels.insert(key.into(), value.into()).is_some_and(|old| *old == *value), "labeled")
    } else {
        let key = text.strip_suffix('-').ok_or_else(|| EditError::InvalidLabel(text.to_owned()))?;
        check_key(key)?;
        (labels.remove(key).is_none(), "unlabeled")
    };
    Ok(if is_unchanged { node_outcome(name, "not labeled") } else { write_node(api, node, operation) })
}

pub(crate) fn get_node(api: &SandboxApi, name: &Str) -> Result<Node, ApiError> {
    let node = api.objects().node(name).map(|node| Node::clone(node));
    node.ok_or_else(|| not_found(Kind::Node, &NamespacedName::cluster(name.clone())))
}

pub(super) fn write_node(api: &mut SandboxApi, node: Node, operation: &'static str) -> EditOutcome {
    let outcome = node_outcome(node.name(), operation);
    api.write(node.into());
    outcome
}

fn node_outcome(name: &Str, operation: &'static str) -> EditOutcome {
    EditOutcome::Updated("Node", name.clone(), operation)
}

fn parse_taint(text: &str) -> Result<(&str, &str, Option<TaintEffect>), EditError> {
    let (pair, effect) = match text.split_once(':') {
        None => (text, None),
        Some((pair, effect)) => match TaintEffect::from(effect.to_owned()) {
            TaintEffect::Other(_) => return Err(EditError::InvalidTaintEffect(effect.to_owned())),
            effect => (pair, Some(effect)),
        },
    };
    let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
    check_key(key)?;
    check_value(value)?;
    Ok((key, value, effect))
}

fn check_key(key: &str) -> Result<(), EditError> {
    if key_errors(key).is_empty() { Ok(()) } else { Err(EditError::InvalidKey(key.to_owned())) }
}

fn check_value(value: &str) -> Result<(), EditError> {
    if value_errors(value).is_empty() { Ok(()) } else { Err(EditError::InvalidValue(value.to_owned())) }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::edit::ApplySummary;
    use crate::edit::manifest::apply_objects;
    use schedscope_api::Time;
    use schedscope_api::manifest::{Source, load};
    use schedscope_api::watch::WatchEvent;

    fn apply_text(
        api: &mut SandboxApi,
        name: &str,
        text: &str,
        now: Time,
    ) -> Result<ApplySummary, EditError> {
        let loaded = load(&[Source { name: name.to_owned(), text: text.to_owned() }])?;
        Ok(apply_objects(api, loaded.objects, &[], now)?)
    }

    const NODE: &str = "kind: Node\napiVersion: v1\nmetadata: {name: a-1, labels: {zone: a}}\nspec: {taints: [{key: gpu, value: \"yes\", effect: NoSchedule}, {key: gpu, effect: NoExecute}]}\n";

    fn api_with_node() -> SandboxApi {
        let mut api = SandboxApi::default();
        apply_text(&mut api, "test", NODE, Time::ZERO).unwrap();
        api.take_events();
        api
    }

    /// Applies a manifest and returns the message of the outcome or of the error.
    fn apply(api: &mut SandboxApi, text: &str) -> String {
        apply_text(api, "editor", text, Time::ZERO)
            .map_or_else(|error| error.to_string(), |it| it.to_string())
    }

    fn node(api: &SandboxApi) -> Arc<Node> {
        Arc::clone(api.objects().node(&"a-1".into()).unwrap())
    }

    fn taints(api: &SandboxApi) -> Vec<String> {
        node(api).spec.taints.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn cordoning_and_uncordoning_change_one_field() {
        let mut api = api_with_node();
        let name = Str::from("a-1");
        assert_eq!(cordon(&mut api, &name).unwrap().to_string(), "node/a-1 cordoned");
        assert_eq!(cordon(&mut api, &name).unwrap().to_string(), "node/a-1 already cordoned");
        assert!(node(&api).spec.unschedulable);
        taint(&mut api, &name, "node.kubernetes.io/unschedulable:NoSchedule").unwrap();
        assert_eq!(uncordon(&mut api, &name).unwrap().to_string(), "node/a-1 uncordoned");
        assert_eq!(uncordon(&mut api, &name).unwrap().to_string(), "node/a-1 already uncordoned");
        assert_eq!(taints(&api), ["gpu=yes:NoSchedule", "gpu:NoExecute"]);
        assert_eq!(api.take_events().len(), 3);
        assert_eq!(cordon(&mut api, &"b".into()).unwrap_err().to_string(), "nodes \"b\" not found");
    }

    #[test]
    fn taints_use_kubectl_syntax() {
        let mut api = api_with_node();
        let name = Str::from("a-1");
        let team = "team=a:PreferNoSchedule";
        for (text, operation, expected) in [
            (team, "tainted", &["gpu=yes:NoSchedule", "gpu:NoExecute", team][..]),
            ("gpu=no:NoSchedule", "tainted", &["gpu=no:NoSchedule", "gpu:NoExecute", team]),
            ("gpu=no:NoSchedule", "already tainted", &["gpu=no:NoSchedule", "gpu:NoExecute", team]),
            ("gpu:NoSchedule-", "untainted", &["gpu:NoExecute", team]),
            ("gpu-", "untainted", &[team]),
        ] {
            assert_eq!(taint(&mut api, &name, text).unwrap().to_string(), format!("node/a-1 {operation}"));
            assert_eq!(taints(&api), expected);
        }
        for (text, message) in [
            ("gpu-", "taint \"gpu\" not found"),
            ("gpu", "invalid taint spec: gpu, the effect is missing"),
            (
                "gpu:Never",
                "invalid taint effect: \"Never\" is not one of NoSchedule, PreferNoSchedule, NoExecute",
            ),
            ("=x:NoSchedule", "\"\" is not a key such as tier or example.com/tier"),
            ("a=b=c:NoSchedule", "\"b=c\" is not a value: up to 63 letters, digits, -, _ and ."),
        ] {
            assert_eq!(taint(&mut api, &name, text).unwrap_err().to_string(), message);
        }
    }

    #[test]
    fn labels_use_kubectl_syntax() {
        let mut api = api_with_node();
        let name = Str::from("a-1");
        assert_eq!(label(&mut api, &name, "zone=b").unwrap().to_string(), "node/a-1 labeled");
        assert_eq!(label(&mut api, &name, "zone=b").unwrap().to_string(), "node/a-1 not labeled");
        assert_eq!(label(&mut api, &name, "example.com/disk=").unwrap().to_string(), "node/a-1 labeled");
        assert_eq!(node(&api).label("example.com/disk"), Some(""));
        assert_eq!(label(&mut api, &name, "zone-").unwrap().to_string(), "node/a-1 unlabeled");
        assert_eq!(label(&mut api, &name, "zone-").unwrap().to_string(), "node/a-1 not labeled");
        for text in ["zone", "-zone=a", "UPPER.com/x=y", "a/b/c=d", "x=-", "=", "-"] {
            use EditError::{InvalidKey, InvalidLabel, InvalidValue};
            let error = label(&mut api, &name, text).unwrap_err();
            assert!(matches!(error, InvalidKey(_) | InvalidValue(_) | InvalidLabel(_)), "{text}");
        }
        assert_eq!(label(&mut api, &"b".into(), "a=b").unwrap_err().to_string(), "nodes \"b\" not found");
    }

    #[test]
    fn manifest_is_applied_atomically() {
        let mut api = api_with_node();
        let pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: new-1, namespace: shop}\nspec:\n  \
                   containers: [{name: main, image: i, resources: {requests: {cpu: 100m}}}]\n";
        assert_eq!(apply(&mut api, pod), "pod/new-1 created");
        assert!(api.objects().pods.contains_key(&NamespacedName::new("shop", "new-1")));
        assert_eq!(apply(&mut api, pod), "pod/new-1 unchanged");
        let larger = format!("{}---\n{NODE}", pod.replace("100m", "200m"));
        assert_eq!(apply(&mut api, &larger), "pod/new-1 replaced, node/a-1 unchanged");
        let before = api.clone();
        let bad = format!("{pod}  priorityClassName: lost\n");
        let both = format!("{NODE}---\n{}", bad.replace("new-1", "other"));
        assert_eq!(
            apply(&mut api, &both.replace("zone: a", "zone: z")),
            "Pod \"other\" is invalid: spec.priorityClassName: no PriorityClass with name lost was found"
        );
        assert!(apply_text(&mut api, "editor", "kind: [", Time::ZERO).is_err());
        assert_eq!(api, before);
    }

    #[test]
    fn large_apply_lists_first_objects_and_counts_the_rest() {
        let mut api = SandboxApi::default();
        let node = |n: usize| format!("{{apiVersion: v1, kind: Node, metadata: {{name: n-{n}}}}}\n---\n");
        let many: String = (0..1_000).map(node).collect();
        assert_eq!(
            apply_text(&mut api, "test", &many, Time::ZERO).unwrap().to_string(),
            "node/n-0 created, node/n-1 created, node/n-2 created, node/n-3 created and 996 more; in total 1000 created"
        );
    }

    #[test]
    fn deleting_a_node_deletes_its_pods() {
        let mut api = api_with_node();
        for name in ["x", "y"] {
            let pod =
                format!("kind: Pod\napiVersion: v1\nmetadata: {{name: {name}-1}}\nspec: {{nodeName: a-1}}\n");
            apply_text(&mut api, "test", &pod, Time::ZERO).unwrap();
        }
        api.take_events();
        let name = Str::from("a-1");
        assert_eq!(
            delete_node(&mut api, &name).unwrap().to_string(),
            "node \"a-1\" deleted, with its 2 pods"
        );

        let events = api.take_events();
        assert!(events.iter().all(|event| matches!(event, WatchEvent::Deleted(_))));
        let deleted: Vec<String> = events.iter().map(|event| event.object().key().to_string()).collect();
        assert_eq!(deleted, ["a-1", "default/x-1", "default/y-1"]);
        assert!(matches!(delete_node(&mut api, &name), Err(EditError::Api(ApiError::NotFound { .. }))));
    }

    #[test]
    fn deleting_a_node_through_the_api_deletes_its_pods() {
        let mut api = api_with_node();
        let pod = "kind: Pod\napiVersion: v1\nmetadata: {name: x}\nspec: {nodeName: a-1}\n";
        apply_text(&mut api, "test", pod, Time::ZERO).unwrap();
        let nodes = crate::store::resources::ResourceId::of("", "nodes").unwrap();
        let key = NamespacedName::cluster("a-1");
        crate::store::unstructured::delete(&mut api, nodes, &key, None, Time::ZERO).unwrap();
        assert!(!api.objects().pods.contains_key(&NamespacedName::new("default", "x")));
    }
}
