//! Derives the coverage of each kind from the objects and lists of an input.

use std::collections::{BTreeMap, BTreeSet};

use super::item::{TypeMeta, TypedList};
use super::object::{find_kind, is_read};
use crate::inventory::Coverage;
use crate::workloads::WorkloadKind;
use crate::{Kind, Str};

/// The evidence for the coverage of each kind that occurs in an input.
#[derive(Default)]
pub(super) struct CoverageEvidence {
    kinds: BTreeMap<Str, Lists>,
}

/// The complete lists of one kind.
#[derive(Default)]
struct Lists {
    /// Whether one list evidently covers the whole cluster.
    is_cluster_wide: bool,
    /// The namespaces that are listed completely. A list whose items are in one namespace may cover only that.
    scopes: BTreeSet<Str>,
    /// The empty lists that do not show their namespaces.
    n_empty: usize,
}

impl CoverageEvidence {
    /// Records an object of a built-in kind.
    pub(super) fn add_kind(&mut self, kind: &str) {
        if !self.kinds.contains_key(kind) {
            self.kinds.insert(kind.into(), Lists::default());
        }
    }

    /// Records an object of any type.
    pub(super) fn add_type(&mut self, type_meta: &TypeMeta) {
        if !is_namesake(type_meta) {
            self.add_kind(&type_meta.kind);
        }
    }

    /// Records a list from a file that holds the objects of `file_scope` only, if that is known.
    pub(super) fn add_list(&mut self, list: TypedList, file_scope: Option<&Str>) {
        let TypedList { item_type, scope, namespaces } = list;
        if is_namesake(&item_type) {
            return;
        }

        let is_cluster_scoped =
            find_kind(&item_type.api_version, &item_type.kind).is_some_and(|kind| !kind.is_namespaced());
        let lists = self.kinds.entry(item_type.kind.into()).or_default();
        if is_cluster_scoped || namespaces.len() > 1 {
            lists.is_cluster_wide = true;
            return;
        }

        match scope.or_else(|| file_scope.cloned()).or_else(|| namespaces.first().cloned()) {
            Some(scope) => {
                lists.scopes.insert(scope);
            }
            None => lists.n_empty += 1,
        }
    }

    /// Whether pods were listed namespace by namespace, without kube-public and kube-node-lease. Every cluster has
    /// those two, and they have no pods.
    pub(super) fn omits_namespaces(&self) -> bool {
        self.kinds.get(Kind::Pod.as_str()).is_some_and(|lists| {
            !lists.scopes.is_empty() && lists.n_empty < 2 && !lists.scopes.contains("kube-public")
        }) && !self.kinds.contains_key(Kind::Namespace.as_str())
    }

    /// Returns the coverage of each kind. `namespaces` are the names of the input's Namespace objects.
    pub(super) fn finish(self, namespaces: &BTreeSet<Str>) -> BTreeMap<Str, Coverage> {
        let knows_all_namespaces = !namespaces.is_empty()
            && self.kinds.get(Kind::Namespace.as_str()).is_some_and(|lists| lists.is_cluster_wide);
        let coverage = |Lists { is_cluster_wide, scopes, n_empty }| {
            if is_cluster_wide || (scopes.is_empty() && n_empty > 0) {
                return Coverage::Listed;
            }
            if scopes.is_empty() {
                Coverage::Present
            } else if knows_all_namespaces && scopes.is_superset(namespaces) {
                Coverage::Listed
            } else {
                Coverage::Namespaces(scopes)
            }
        };
        self.kinds.into_iter().map(|(kind, lists)| (kind, coverage(lists))).collect()
    }
}

/// Returns whether a type only shares its name with a kind that is read, as Longhorn's `Node` does.
fn is_namesake(TypeMeta { api_version, kind }: &TypeMeta) -> bool {
    let mut names =
        Kind::ALL.iter().map(|kind| kind.as_str()).chain(WorkloadKind::ALL.iter().map(|kind| kind.as_str()));
    names.any(|name| name == kind) && !is_read(api_version, kind)
}
