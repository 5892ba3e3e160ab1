//! The pods and nodes as the API server has them, for extenders.
//!
//! The scheduler stores only the fields that it reads, while an extender may read any. The other fields can be secret, so
//! they are added to a request when it is sent, and removed from the response. No history or recording sees them.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use schedscope_api::dump::{Additions, retain_allowed_fields};
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_scheduler::framework::extender::{Extender, first_value};

use crate::watch::Event;
use crate::watched_object::WatchedObject;

/// The objects that the configured extenders can receive. Clones share them, and the default stores none.
#[derive(Clone, Default)]
pub struct WholeObjects {
    has_pending_pods: bool,
    has_victims: bool,
    has_nodes: bool,
    objects: Arc<RwLock<HashMap<(Kind, NamespacedName), Stored>>>,
}

impl fmt::Debug for WholeObjects {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WholeObjects")
    }
}

struct Stored {
    uid: Str,
    json: Box<RawValue>,
    /// Whether the list in progress has not returned the object yet.
    is_unconfirmed: bool,
}

#[derive(Deserialize)]
struct Identified {
    metadata: Identity,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Identity {
    namespace: Str,
    name: Str,
    uid: Str,
}

/// The body of a filter, prioritize or preempt request.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Arguments<'a> {
    #[serde(borrow)]
    pod: &'a RawValue,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    nodes: Option<Option<NodeList<'a>>>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    node_name_to_victims: Option<Option<BTreeMap<Str, Victims<'a>>>>,
    #[serde(flatten)]
    names: BTreeMap<String, Value>,
}

/// Tells a null field from an absent one.
fn present<'de, D: serde::Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

#[derive(Deserialize, Serialize)]
struct NodeList<'a> {
    metadata: Value,
    #[serde(borrow)]
    items: Vec<&'a RawValue>,
}

#[derive(Deserialize, Serialize)]
struct Victims<'a> {
    #[serde(borrow, rename = "Pods")]
    pods: Vec<&'a RawValue>,
    #[serde(rename = "NumPDBViolations")]
    n_violations: i64,
}

impl WholeObjects {
    pub(super) fn for_extenders(extenders: &[Extender]) -> Self {
        let mut uncached = extenders.iter().filter(|extender| !extender.node_cache_capable);
        Self {
            has_pending_pods: !extenders.is_empty(),
            has_nodes: uncached.clone().next().is_some(),
            has_victims: uncached.any(|extender| !extender.preempt_verb.expose_secret().is_empty()),
            objects: Arc::default(),
        }
    }

    /// Follows the watch of a kind.
    pub(crate) fn observe(&self, kind: Kind, event: &Event) {
        if !(kind == Kind::Pod && self.has_pending_pods || kind == Kind::Node && self.has_nodes) {
            return;
        }

        let mut objects = self.objects.write().unwrap_or_else(PoisonError::into_inner);
        match event {
            Event::Listing => {
                objects
                    .iter_mut()
                    .filter(|(key, _)| key.0 == kind)
                    .for_each(|(_, it)| it.is_unconfirmed = true);
            }
            Event::ListDone => objects.retain(|key, it| key.0 != kind || !it.is_unconfirmed),
            Event::Listed(object) | Event::Applied(object) if self.is_needed(kind, object) => {
                objects.extend(stored(object).map(|stored| ((kind, object.key()), stored)));
            }
            Event::Listed(object) | Event::Applied(object) | Event::Deleted(object) => {
                objects.remove(&(kind, object.key()));
            }
            Event::Failed(_) | Event::Resumed => {}
        }
    }

    fn is_needed(&self, kind: Kind, object: &WatchedObject) -> bool {
        let is_assigned = || object.fields.get("spec").is_some_and(|spec| spec["nodeName"].is_string());
        kind == Kind::Node || self.has_victims || !is_assigned()
    }

    /// Returns the body of a request with whole objects, or `None` if it needs none. An object that has just been deleted
    /// stays as the scheduler has it.
    pub(super) fn complete(&self, body: &str) -> Option<String> {
        let objects = self.objects.read().unwrap_or_else(PoisonError::into_inner);
        if objects.is_empty() {
            return None;
        }

        let whole = |kind: Kind, reduced: &RawValue| {
            let Identity { namespace, name, uid } =
                serde_json::from_str::<Identified>(reduced.get()).ok()?.metadata;
            objects
                .get(&(kind, NamespacedName::new(namespace, name)))
                .filter(|it| it.uid == uid)
                .map(|it| &*it.json)
        };

        let mut arguments: Arguments<'_> = serde_json::from_str(body).ok()?;
        let victims = arguments.node_name_to_victims.iter_mut().flatten().flat_map(BTreeMap::values_mut);
        for pod in victims.flat_map(|victims| &mut victims.pods).chain([&mut arguments.pod]) {
            *pod = whole(Kind::Pod, pod).unwrap_or(pod);
        }
        for node in arguments.nodes.iter_mut().flatten().flat_map(|list| &mut list.items) {
            *node = whole(Kind::Node, node).unwrap_or(node);
        }
        serde_json::to_string(&arguments).ok()
    }
}

fn stored(object: &WatchedObject) -> Option<Stored> {
    // A client of Go decodes into types, which have no kind.
    let fields = object.fields.iter().filter(|(name, _)| !matches!(name.as_str(), "apiVersion" | "kind"));
    let json = to_raw_value(&fields.collect::<BTreeMap<_, _>>()).ok()?;
    Some(Stored { uid: object.metadata("uid").into(), json, is_unconfirmed: false })
}

/// Returns a response whose nodes have only the fields of a dump, without the pod and victims that an extender may echo.
/// Returns `None` if it is no JSON object.
pub(super) fn reduce(response: &str) -> Option<String> {
    let mut result = first_value(response).ok()?;
    let fields = result.as_object_mut()?;
    fields
        .retain(|key, _| !key.eq_ignore_ascii_case("Pod") && !key.eq_ignore_ascii_case("NodeNameToVictims"));

    // Go matches the names of fields without regard to case.
    let lists = fields.iter_mut().filter(|(key, _)| key.eq_ignore_ascii_case("Nodes"));
    let lists = lists.filter_map(|(_, list)| list.as_object_mut()).flatten();
    let items =
        lists.filter(|(key, _)| key.eq_ignore_ascii_case("items")).filter_map(|(_, it)| it.as_array_mut());
    for node in items.flatten().filter(|node| node.is_object()) {
        *node = retain_allowed_fields("v1", "Node", node.take(), Additions::default());
    }
    Some(result.to_string())
}
