//! The keys under which indexes file labels.

use std::hash::BuildHasher as _;

use rustc_hash::FxBuildHasher;

/// The hash of a namespace, alone or with a label. A collision only adds candidates, which the caller has to check anyway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct LabelToken(u64);

impl LabelToken {
    pub(crate) fn of_namespace(namespace: &str) -> Self {
        Self(FxBuildHasher.hash_one(namespace))
    }

    pub(crate) fn of_label(namespace: &str, key: &str, value: &str) -> Self {
        Self(FxBuildHasher.hash_one((namespace, key, value)))
    }
}
