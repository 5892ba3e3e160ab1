//! Notices when another component binds a pod that this scheduler serves.

use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Time, Uid};

/// The time for which the last bindings of the previous leader can still be on their way.
pub(crate) const HANDOVER: Duration = Duration::from_secs(3);

/// A binding that this scheduler did not make, of a pod whose `schedulerName` is one of its profiles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForeignBinding {
    /// The pod.
    pub pod: NamespacedName,
    /// Its node.
    pub node: Str,
    /// When the binding was observed.
    pub at: Time,
}

impl fmt::Display for ForeignBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "another scheduler bound {} to {}", self.pod, self.node)
    }
}

/// Tells the scheduler's own bindings from those of others.
#[derive(Debug, Default)]
pub(crate) struct ForeignBindings {
    /// The pods that the armed scheduler has tried to bind. A request that has failed may still take effect.
    attempted: BTreeSet<Uid>,
    ignored_until: Time,
    latest: Option<ForeignBinding>,
}

impl ForeignBindings {
    pub const fn latest(&self) -> Option<&ForeignBinding> {
        self.latest.as_ref()
    }

    /// Forgets what has happened before the scheduler became the active one.
    pub fn take_over(&mut self, has_predecessor: bool, now: Time) {
        self.latest = None;
        self.ignored_until = if has_predecessor { now + HANDOVER } else { now };
    }

    pub fn record_attempt(&mut self, uid: &Uid) {
        self.attempted.insert(uid.clone());
    }

    pub fn forget(&mut self, uid: &Uid) {
        self.attempted.remove(uid);
    }

    /// Handles a watch event that shows the node of a pod for the first time.
    pub fn observe(&mut self, pod: &Pod, now: Time) {
        if !self.attempted.remove(pod.uid()) && self.ignored_until <= now {
            self.latest = Some(ForeignBinding { pod: pod.key(), node: pod.spec.node_name.clone(), at: now });
        }
    }
}
