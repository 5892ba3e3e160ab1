//! The fields of a pod that pod affinity and topology spread depend on, shared by the replicas of a workload.

use std::fmt;
use std::hash::{BuildHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, PoisonError};

use rustc_hash::{FxBuildHasher, FxHashMap, FxHasher};

use schedscope_api::Str;
use schedscope_api::objects::{Labels, Pod, PodAffinity};

use super::affinity_terms::PodAffinityTerms;
use super::label_bits::LabelBits;

/// A pod's namespace, labels, affinity terms and whether it is terminating. No affinity term or spread constraint
/// can distinguish two pods with equal keys.
pub struct PodClassKey {
    hash: u64,
    /// One of the pods, which may have been deleted.
    sample: Arc<Pod>,
    affinity: Option<Arc<PodAffinityTerms>>,
    label_bits: LabelBits,
}

impl PodClassKey {
    pub(super) fn new(pod: &Arc<Pod>) -> Self {
        let affinity = PodAffinityTerms::of(pod).map(Arc::new);
        Self {
            hash: FxBuildHasher.hash_one((metadata_hash(pod), affinity.as_deref().map(terms_hash))),
            sample: Arc::clone(pod),
            affinity,
            label_bits: LabelBits::of(&pod.metadata.labels),
        }
    }

    /// Returns `metadata.namespace`.
    pub fn namespace(&self) -> &Str {
        &self.sample.metadata.namespace
    }

    /// Returns `metadata.labels`.
    pub fn labels(&self) -> &Labels {
        &self.sample.metadata.labels
    }

    /// Returns whether the pods are terminating.
    pub fn is_terminating(&self) -> bool {
        self.sample.is_terminating()
    }

    /// Returns the pods' affinity and anti-affinity terms, if any.
    pub const fn affinity(&self) -> Option<&Arc<PodAffinityTerms>> {
        self.affinity.as_ref()
    }

    pub(super) const fn label_bits(&self) -> LabelBits {
        self.label_bits
    }

    fn has_metadata_of(&self, pod: &Pod) -> bool {
        self.sample.metadata.namespace == pod.metadata.namespace
            && self.sample.metadata.labels == pod.metadata.labels
            && self.is_terminating() == pod.is_terminating()
    }
}

fn metadata_hash(pod: &Pod) -> u64 {
    let labels: &Labels = &pod.metadata.labels;
    FxBuildHasher.hash_one((&pod.metadata.namespace, labels, pod.is_terminating()))
}

fn terms_hash(terms: &PodAffinityTerms) -> u64 {
    let mut hasher = FxHasher::default();
    for term in terms.iter() {
        (term.topology_key(), term.only_namespaces()).hash(&mut hasher);
        term.selector().requirements().iter().for_each(|it| (it.key(), it.values()).hash(&mut hasher));
    }
    hasher.finish()
}

fn unparsed_terms(pod: &Pod) -> [Option<&PodAffinity>; 2] {
    let affinity = pod.spec.affinity.as_ref();
    [affinity.and_then(|it| it.pod_affinity.as_ref()), affinity.and_then(|it| it.pod_anti_affinity.as_ref())]
}

impl fmt::Debug for PodClassKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PodClassKey")
            .field("namespace", self.namespace())
            .field("labels", self.labels())
            .field("is_terminating", &self.is_terminating())
            .field("affinity", &self.affinity)
            .finish()
    }
}

impl PartialEq for PodClassKey {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash && self.has_metadata_of(&other.sample) && self.affinity == other.affinity
    }
}

impl Eq for PodClassKey {}

impl Hash for PodClassKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

/// The number of keys that an interner retains.
const N_SLOTS: usize = 1 << 13;

/// Returns one shared key for pods of the same class, so that their terms are parsed and stored once.
///
/// It has a fixed number of slots, chosen by hash, and so needs no cleanup. A miss creates an equal key, which
/// changes no result. Clones therefore share the slots.
#[derive(Clone, Default)]
pub(crate) struct PodClassInterner {
    slots: Arc<Mutex<FxHashMap<u64, Arc<PodClassKey>>>>,
}

impl PodClassInterner {
    pub fn key_of(&self, pod: &Arc<Pod>) -> Arc<PodClassKey> {
        let slot = metadata_hash(pod) % N_SLOTS as u64;
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        match slots.get(&slot) {
            Some(key) if key.has_metadata_of(pod) && unparsed_terms(&key.sample) == unparsed_terms(pod) => {
                Arc::clone(key)
            }
            Some(_) | None => {
                let key = Arc::new(PodClassKey::new(pod));
                slots.insert(slot, Arc::clone(&key));
                key
            }
        }
    }
}

impl fmt::Debug for PodClassInterner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PodClassInterner").finish_non_exhaustive()
    }
}
