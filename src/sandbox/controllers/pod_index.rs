//! An index of pods, like an informer's indexer.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, SharedHashMap, Str};

use crate::store::SandboxApi;

/// Pod keys by an attribute such as the node name. It is updated by watch events, so it can lag the API.
#[derive(Clone, Debug, Default)]
pub(crate) struct PodIndex(SharedHashMap<Str, Arc<BTreeSet<NamespacedName>>>);

impl PodIndex {
    /// Adds a pod under `value`, or removes it if it is deleted.
    pub fn update(&mut self, value: &str, pod: NamespacedName, is_deleted: bool) {
        if self.0.get(value).is_some_and(|pods| pods.contains(&pod)) != is_deleted {
            return;
        }
        let Some(pods) = self.0.get_mut(value).map(Arc::make_mut) else {
            self.0.insert(value.into(), Arc::new(BTreeSet::from([pod])));
            return;
        };
        if !is_deleted {
            pods.insert(pod);
            return;
        }
        pods.remove(&pod);
        if pods.is_empty() {
            self.0.remove(value);
        }
    }

    /// Adds one or more pods under `value`.
    pub fn extend(&mut self, value: &str, pods: impl Iterator<Item = NamespacedName>) {
        match self.0.get_mut(value) {
            Some(known) => Arc::make_mut(known).extend(pods),
            None => _ = self.0.insert(value.into(), Arc::new(pods.collect())),
        }
    }

    /// Returns the existing pods that are indexed under `value`, sorted by key.
    pub fn pods<'a>(
        &'a self,
        api: &'a SandboxApi,
        value: &str,
    ) -> impl Iterator<Item = &'a Arc<Pod>> + use<'a> {
        api.objects().pods.with_keys(self.0.get(value).into_iter().flat_map(|keys| keys.iter()))
    }
}
