//! The controller references of pods and workloads, which determine the custom kinds of a dump.
//!
//! The API server does not check a reference, so a tenant can name any kind in one. A kind is kept only if a reference
//! has the UID of one of its objects.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use schedscope_api::conversion::api_group;
use schedscope_api::dump::ResourceType;

/// An API group and a kind.
pub(super) type GroupKind = (String, String);

pub(super) fn group_kind(resource: &ResourceType) -> GroupKind {
    (api_group(&resource.api_version).to_owned(), resource.kind.clone())
}

/// The UIDs of controllers, by the kind of the dependent object and the kind of the controller.
#[derive(Default)]
pub(super) struct OwnerReferences(BTreeMap<(GroupKind, GroupKind), BTreeSet<String>>);

impl OwnerReferences {
    pub fn add(&mut self, resource: &ResourceType, object: &Value) {
        let owners = object["metadata"]["ownerReferences"].as_array().into_iter().flatten();
        for owner in owners.filter(|owner| owner["controller"] == true) {
            let field = |name: &str| owner[name].as_str().unwrap_or_default();
            let group = api_group(field("apiVersion"));

            // The core group has no controllers that are not listed already, and it has Secrets.
            if !group.is_empty() {
                let kinds = (group_kind(resource), (group.to_owned(), field("kind").to_owned()));
                self.0.entry(kinds).or_default().insert(field("uid").to_owned());
            }
        }
    }

    /// Iterates over the kinds and UIDs that the objects of the `kept` kinds name as their controllers.
    pub fn of<'a>(
        &'a self,
        kept: &'a BTreeSet<GroupKind>,
    ) -> impl Iterator<Item = (&'a GroupKind, &'a BTreeSet<String>)> {
        let references = self.0.iter().filter(|((dependent, _), _)| kept.contains(dependent));
        references.map(|((_, controller), uids)| (controller, uids))
    }

    /// Returns whether one of `items`, the JSON objects of `kind`, controls an object of the `kept` kinds.
    pub fn confirm(&self, kind: &GroupKind, items: &[String], kept: &BTreeSet<GroupKind>) -> bool {
        let is_named = |uid: &str| self.of(kept).any(|(named, uids)| named == kind && uids.contains(uid));
        let mut objects = items.iter().filter_map(|item| serde_json::from_str::<Value>(item).ok());
        objects.any(|object| object["metadata"]["uid"].as_str().is_some_and(is_named))
    }
}
