//! Pods waiting at Permit.
//!
//! Mirrors `pkg/scheduler/framework/runtime/waiting_pods_map.go`. All profiles share one map.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::framework::pod_info::PodInfo;
use crate::framework::saved::{
    RestoreError, Saved, StateReader, StateWriter, Value, save_fields, saved_struct,
};
use crate::framework::status::{Code, Status};
use schedscope_api::{Duration, Str, Time, Uid};

/// A pod that waits at Permit until all of its pending plugins allow it.
#[derive(Clone, Debug, PartialEq)]
pub struct WaitingPod {
    /// The assumed pod.
    pub pod_info: Arc<PodInfo>,
    /// The node on which the pod is assumed.
    pub node_name: Str,
    /// The time at which the pod started waiting.
    pub since: Time,
    /// The plugins that have not yet allowed the pod, with their timeouts.
    pub pending_plugins: BTreeMap<Str, Duration>,
    /// The result of the wait, or `None` while the pod is still waiting. The first signal wins.
    pub signal: Option<Status>,
}

impl WaitingPod {
    /// Returns the earliest timeout and its plugin. Ties are broken by plugin name.
    pub fn deadline(&self) -> Option<(Time, &Str)> {
        self.pending_plugins.iter().map(|(plugin, timeout)| (self.since + *timeout, plugin)).min()
    }

    fn signal(&mut self, status: Status) -> bool {
        let is_first = self.signal.is_none();
        if is_first {
            self.signal = Some(status);
        }
        is_first
    }
}

/// All waiting pods, ordered by UID.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct WaitingPods {
    pods: BTreeMap<Uid, WaitingPod>,
    /// The earliest timeout of each pod that has not been signaled.
    deadlines: BTreeSet<(Time, Uid)>,
    /// The pods signaled since the last call to `take_signalled`.
    signalled: Vec<Uid>,
}

impl WaitingPods {
    /// Adds a pod, replacing any pod with the same UID.
    pub fn add(&mut self, pod: WaitingPod) {
        let uid = pod.pod_info.uid().clone();
        self.remove(&uid);
        self.pods.insert(uid.clone(), pod);
        self.change(&uid, |_| ());
    }

    /// Removes and returns a pod.
    pub fn remove(&mut self, uid: &Uid) -> Option<WaitingPod> {
        let pod = self.pods.remove(uid)?;
        if let Some((at, _)) = pod.deadline() {
            self.deadlines.remove(&(at, uid.clone()));
        }
        Some(pod)
    }

    /// Returns the waiting pod with this UID.
    pub fn get(&self, uid: &Uid) -> Option<&WaitingPod> {
        self.pods.get(uid)
    }

    /// Allows a pod on behalf of a plugin (`waitingPod.Allow`). Signals Success once no plugin is pending.
    pub fn allow(&mut self, uid: &Uid, plugin: &str) {
        self.change(uid, |pod| {
            pod.pending_plugins.remove(plugin);
            if pod.pending_plugins.is_empty() {
                pod.signal(Status::SUCCESS);
            }
        });
    }

    /// Rejects a pod on behalf of a plugin (`waitingPod.Reject`). Returns `None` if the pod is not waiting,
    /// and `Some(false)` if it was already signaled.
    pub fn reject(&mut self, uid: &Uid, plugin: &str, message: &str) -> Option<bool> {
        self.change(uid, |pod| pod.signal(Status::unschedulable(message).with_plugin(plugin.to_owned())))
    }

    /// Preempts a waiting pod (`waitingPod.Preempt`). Returns `None` if the pod is not waiting, and
    /// `Some(false)` if it was already signaled.
    pub fn preempt(&mut self, uid: &Uid, plugin: &str, message: &str) -> Option<bool> {
        self.change(uid, |pod| pod.signal(Status::new(Code::Error, message).with_plugin(plugin.to_owned())))
    }

    /// Returns the earliest timeout of any pod.
    pub fn next_deadline(&self) -> Option<Time> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    /// Returns the pods that have timed out by `now`, earliest first.
    pub fn late(&self, now: Time) -> impl Iterator<Item = &WaitingPod> {
        let late = self.deadlines.iter().take_while(move |(at, _)| *at <= now);
        late.filter_map(|(_, uid)| self.pods.get(uid))
    }

    /// Returns the pods signaled since the last call, in signaling order.
    pub fn take_signalled(&mut self) -> Vec<Uid> {
        std::mem::take(&mut self.signalled)
    }

    /// Iterates over all waiting pods (`IterateOverWaitingPods`).
    pub fn iter(&self) -> impl Iterator<Item = &WaitingPod> {
        self.pods.values()
    }

    /// Returns the number of waiting pods.
    pub fn len(&self) -> usize {
        self.pods.len()
    }

    /// Returns whether no pod is waiting.
    pub fn is_empty(&self) -> bool {
        self.pods.is_empty()
    }

    /// Applies `change` to a pod and updates the deadline index and the list of signaled pods.
    fn change<T>(&mut self, uid: &Uid, change: impl FnOnce(&mut WaitingPod) -> T) -> Option<T> {
        let pod = self.pods.get_mut(uid)?;
        if let Some((at, _)) = pod.deadline() {
            self.deadlines.remove(&(at, uid.clone()));
        }
        let had_signal = pod.signal.is_some();
        let result = change(pod);
        if pod.signal.is_some() {
            if !had_signal {
                self.signalled.push(uid.clone());
            }
        } else if let Some((at, _)) = pod.deadline() {
            self.deadlines.insert((at, uid.clone()));
        }
        Some(result)
    }
}

saved_struct!(WaitingPod { pod_info, node_name, since, pending_plugins => Keyword, signal });

impl Saved for WaitingPods {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let pods: Vec<WaitingPod> = self.iter().cloned().collect();
        save_fields!(writer; pods: pods, signalled: self.signalled => Uid)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let mut pods = Self { signalled: reader.field(saved, "signalled")?, ..Self::default() };
        reader.field::<Vec<_>>(saved, "pods")?.into_iter().for_each(|pod| pods.add(pod));
        Ok(pods)
    }
}

#[cfg(test)]
mod tests {
    use schedscope_api::objects::{ObjectMeta, Pod};

    use super::*;

    fn waiting(name: &str, waits: &[(&str, u64)]) -> WaitingPod {
        let metadata = ObjectMeta { name: name.into(), uid: name.into(), ..ObjectMeta::default() };
        let pod = Pod { metadata, ..Pod::default() };
        let waits = waits.iter().map(|(plugin, seconds)| (Str::from(*plugin), Duration::from_secs(*seconds)));
        WaitingPod {
            pod_info: Arc::new(PodInfo::new(Arc::new(pod))),
            node_name: Str::from("n"),
            since: Time::from_secs(10),
            pending_plugins: waits.collect(),
            signal: None,
        }
    }

    fn late(pods: &WaitingPods, seconds: u64) -> Vec<&str> {
        pods.late(Time::from_secs(seconds)).map(|pod| pod.pod_info.uid().as_ref()).collect()
    }

    #[test]
    fn earliest_plugin_timeout_is_the_deadline() {
        let mut pods = WaitingPods::default();
        pods.add(waiting("b", &[("Long", 60), ("Short", 5)]));
        pods.add(waiting("a", &[("Middle", 20)]));
        assert_eq!(pods.next_deadline(), Some(Time::from_secs(15)));
        assert_eq!(late(&pods, 14), [""; 0]);
        assert_eq!(late(&pods, 30), ["b", "a"]);
        pods.allow(&"b".into(), "Short");
        assert_eq!(pods.next_deadline(), Some(Time::from_secs(30)));
        assert_eq!(late(&pods, 70), ["a", "b"]);
    }

    #[test]
    fn signaled_pod_has_no_deadline_and_is_reported_once() {
        let mut pods = WaitingPods::default();
        pods.add(waiting("a", &[("One", 5)]));
        pods.add(waiting("b", &[("One", 5)]));
        pods.allow(&"b".into(), "One");
        assert_eq!(pods.reject(&"a".into(), "One", "no"), Some(true));
        assert_eq!(pods.reject(&"a".into(), "One", "again"), Some(false));
        assert_eq!(pods.preempt(&"absent".into(), "One", "no"), None);
        assert_eq!(pods.next_deadline(), None);
        assert_eq!(pods.take_signalled(), [Uid::from("b"), Uid::from("a")]);
        assert!(pods.take_signalled().is_empty());
        let rejected = pods.get(&"a".into()).and_then(|pod| pod.signal.as_ref().map(Status::message));
        assert_eq!(rejected.as_deref(), Some("no"));
    }

    #[test]
    fn removed_pod_has_no_deadline() {
        let mut pods = WaitingPods::default();
        pods.add(waiting("a", &[("One", 5)]));
        assert!(pods.remove(&"a".into()).is_some());
        assert_eq!(pods.next_deadline(), None);
    }
}
