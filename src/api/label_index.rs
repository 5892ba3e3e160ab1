//! An index of pods by their labels.
//!
//! Filing each label of each pod would slow down loading, although many commands select no pods. So the pods that exist at
//! the start are filed on first use, once for all clones. Only later ones are filed as they arrive.

use std::sync::{Arc, OnceLock};

use rustc_hash::FxHashMap;

use super::label_token::LabelToken;
use super::objects::Pod;
use super::selector::{Operator, Requirement};
use super::{NamespacedName, PodMap, Selector, SharedHashMap, SharedSet};

/// The keys of pods by label. A clone is O(1).
#[derive(Clone, Debug)]
pub(crate) struct LabelIndex {
    initial: Arc<InitialPods>,
    /// The pods that have been added or relabeled since.
    later: SharedHashMap<LabelToken, SharedSet<NamespacedName>>,
}

#[derive(Debug)]
struct InitialPods {
    pods: PodMap,
    by_label: OnceLock<FxHashMap<LabelToken, Vec<Arc<Pod>>>>,
}

impl LabelIndex {
    pub(crate) fn new(pods: &PodMap) -> Self {
        let initial = InitialPods { pods: pods.clone(), by_label: OnceLock::new() };
        Self { initial: Arc::new(initial), later: SharedHashMap::default() }
    }

    /// Records that a pod was added, replaced or removed.
    pub(crate) fn update(&mut self, key: &NamespacedName, old: Option<&Pod>, new: Option<&Pod>) {
        if old.map(|pod| &pod.metadata.labels) == new.map(|pod| &pod.metadata.labels) {
            return;
        }

        for token in old.into_iter().flat_map(tokens) {
            let Some(keys) = self.later.get_mut(&token) else { continue };
            keys.remove(key);
            if keys.is_empty() {
                self.later.remove(&token);
            }
        }
        for token in new.into_iter().flat_map(tokens) {
            self.later.entry(token).or_default().insert(key.clone());
        }
    }

    /// Returns the sorted keys of all pods that match, and of some that do not or no longer exist. Returns `None` if the
    /// selector requires no label.
    pub(crate) fn candidates(&self, namespace: &str, selector: &Selector) -> Option<Vec<NamespacedName>> {
        let tokens_of = |requirement: &Requirement| {
            Vec::from_iter(
                requirement
                    .values()
                    .iter()
                    .map(|value| LabelToken::of_label(namespace, requirement.key(), value)),
            )
        };
        let n_pods = |token: &LabelToken| {
            self.initial.with(*token).len() + self.later.get(token).map_or(0, SharedSet::len)
        };

        let required = selector.requirements().iter().filter(|it| it.operator() == Operator::In);
        let rarest = required.map(tokens_of).min_by_key(|tokens| tokens.iter().map(n_pods).sum::<usize>())?;

        let mut keys = Vec::new();
        for token in rarest {
            keys.extend(self.initial.with(token).iter().map(|pod| pod.key()));
            keys.extend(self.later.get(&token).into_iter().flatten().cloned());
        }
        keys.retain(|key| *key.namespace == *namespace);
        keys.sort();
        keys.dedup();
        Some(keys)
    }
}

impl InitialPods {
    fn with(&self, token: LabelToken) -> &[Arc<Pod>] {
        let by_label = self.by_label.get_or_init(|| {
            let mut by_label: FxHashMap<LabelToken, Vec<Arc<Pod>>> = FxHashMap::default();
            for pod in self.pods.values() {
                tokens(pod).for_each(|token| by_label.entry(token).or_default().push(Arc::clone(pod)));
            }
            by_label
        });
        by_label.get(&token).map_or(&[], Vec::as_slice)
    }
}

fn tokens(pod: &Pod) -> impl Iterator<Item = LabelToken> {
    pod.metadata.labels.iter().map(|(key, value)| LabelToken::of_label(&pod.metadata.namespace, key, value))
}
