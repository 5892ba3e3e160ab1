//! Serializes the writes to each pod in the order in which the scheduler emitted them.
//!
//! kube-scheduler waits for a status patch to complete before its next cycle, so a failure status never
//! reaches the server after the pod's binding. Here scheduling continues, and later writes to the same pod
//! wait instead.

use std::collections::BTreeMap;

use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;

use schedscope_api::NamespacedName;
use schedscope_scheduler::effect::EffectKind;

/// Number of tracked pods at which those with no outstanding write are removed. Well above the number of writes that a
/// session leaves outstanding, so that pruning is rare.
const PRUNE_THRESHOLD: usize = 4_096;

/// Tracks the last write to each pod.
#[derive(Debug, Default)]
pub struct PodWriteOrder {
    last: BTreeMap<NamespacedName, oneshot::Receiver<()>>,
}

/// A write's position in its pod's sequence of writes.
#[derive(Debug)]
pub struct WriteTicket {
    previous: Option<oneshot::Receiver<()>>,
    /// Signals the next write when dropped.
    _done: Option<oneshot::Sender<()>>,
}

impl WriteTicket {
    /// Waits until the previous write to the pod has completed.
    pub async fn wait(&mut self) {
        if let Some(previous) = self.previous.take() {
            // Completes when the sender is dropped.
            let _ = previous.await;
        }
    }
}

impl PodWriteOrder {
    /// Enqueues a write. Writes that do not target a pod never wait.
    pub fn enqueue(&mut self, kind: &EffectKind) -> WriteTicket {
        let (EffectKind::Bind { pod, .. }
        | EffectKind::PatchPodStatus { pod, .. }
        | EffectKind::DeletePod { pod, .. }) = kind
        else {
            return WriteTicket { previous: None, _done: None };
        };
        if self.last.len() >= PRUNE_THRESHOLD {
            self.last.retain(|_, last| matches!(last.try_recv(), Err(TryRecvError::Empty)));
        }
        let (done, is_done) = oneshot::channel();
        let previous = self.last.insert(pod.clone(), is_done);
        WriteTicket { previous, _done: Some(done) }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::FutureExt as _;

    use super::*;
    use schedscope_api::{Str, Uid};

    fn bind(pod: &str) -> EffectKind {
        EffectKind::Bind {
            pod: NamespacedName::new("default", pod),
            uid: Uid::from("u"),
            node: Str::from("n"),
        }
    }

    fn delete(pod: &str) -> EffectKind {
        EffectKind::DeletePod { pod: NamespacedName::new("default", pod), uid: Uid::from("u") }
    }

    #[test]
    fn writes_to_one_pod_are_ordered_and_other_pods_do_not_wait() {
        let mut order = PodWriteOrder::default();
        let [mut a1, mut a2, mut b1, mut a3] =
            [delete("a"), bind("a"), bind("b"), delete("a")].map(|kind| order.enqueue(&kind));
        assert!(a1.wait().now_or_never().is_some());
        assert!(b1.wait().now_or_never().is_some());
        let mut third = pin!(a3.wait());
        {
            let mut second = pin!(a2.wait());
            assert!(second.as_mut().now_or_never().is_none());
            drop(a1);
            assert!(second.now_or_never().is_some());
        }
        assert!(third.as_mut().now_or_never().is_none());
        drop(a2);
        assert!(third.now_or_never().is_some());
    }

    #[test]
    fn pods_with_completed_writes_are_no_longer_tracked() {
        let mut order = PodWriteOrder::default();
        let outstanding = order.enqueue(&bind("kept"));
        for i in 0..2 * PRUNE_THRESHOLD {
            drop(order.enqueue(&bind(&format!("pod-{i}"))));
        }
        assert!(order.last.len() <= PRUNE_THRESHOLD, "{}", order.last.len());
        assert!(order.enqueue(&bind("kept")).previous.is_some());
        drop(outstanding);
    }
}
