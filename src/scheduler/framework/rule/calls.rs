//! Counts the calls of each rule for each pod, which an expression reads as `calls`.

use std::collections::BTreeMap;

use schedscope_api::objects::Pod;
use schedscope_api::{Digest, Digestible, NamespacedName, ObjectStore, Uid};

use crate::framework::plugin_state::PluginState;
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, saved_struct};

/// The calls for the pods that are pending, and for some that were.
#[derive(Clone, Debug, Default)]
pub(super) struct RuleCalls(BTreeMap<NamespacedName, PodCalls>);

#[derive(Clone, Debug)]
struct PodCalls {
    uid: Uid,
    by_rule: BTreeMap<&'static str, u32>,
}

saved_struct!(PodCalls { uid => Uid, by_rule });

impl RuleCalls {
    /// Counts a call, and returns the number of earlier ones.
    pub(super) fn count(&mut self, rule: &'static str, pod: &Pod, objects: &ObjectStore) -> u32 {
        // A plugin state receives no events of pods, so it looks for finished ones when they are the majority.
        if self.0.len() > 2 * objects.pods.unassigned().len() {
            self.0.retain(|key, _| objects.pods.get(key).is_some_and(|pod| !pod.is_assigned()));
        }

        let new = || PodCalls { uid: pod.uid().clone(), by_rule: BTreeMap::new() };
        let calls = self.0.entry(pod.key()).or_insert_with(new);
        if calls.uid != *pod.uid() {
            *calls = new();
        }

        let n_calls = calls.by_rule.entry(rule).or_default();
        std::mem::replace(n_calls, n_calls.saturating_add(1))
    }
}

impl Digestible for RuleCalls {
    fn digest(&self, digest: &mut Digest) {
        digest.len(self.0.len());
        for PodCalls { uid, by_rule } in self.0.values() {
            digest.str(uid).len(by_rule.len());
            for (rule, n_calls) in by_rule {
                digest.str(rule).u64((*n_calls).into());
            }
        }
    }
}

impl PluginState for RuleCalls {
    fn save(&self, writer: &mut StateWriter) -> Option<Value> {
        Some(self.0.save(writer))
    }

    fn restore(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.0 = Saved::restore(saved, reader)?;
        Ok(())
    }
}
