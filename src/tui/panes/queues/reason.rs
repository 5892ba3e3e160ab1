//! Why a queued pod is not scheduled: its root cause if that is known, and otherwise the scheduler's message.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Uid};
use schedscope_scheduler::view::QueueRow;
use schedscope_session::Diagnoser;

use crate::panes::Cx;
use crate::prepared::{Freshness, JobRequest, Prepared, ViewStamp};

/// Maximum number of pod and node pairs that are evaluated while a frame is drawn, for one state of the cluster.
const MAX_INLINE_EVALUATIONS: usize = 2_000;
/// The same limit for a background thread. Pods beyond it show the scheduler's message.
const MAX_BACKGROUND_EVALUATIONS: usize = 15_000;

/// Keeps the root causes of the visible pods up to date.
#[derive(Debug, Default)]
pub(super) struct CauseCache {
    /// The pods whose causes were last requested.
    pods: Vec<Arc<Pod>>,
    causes: Prepared<Vec<Uid>, Causes>,
}

impl CauseCache {
    /// Requests the causes for the first of `rows`, and returns the latest ones. Only other pods or another diagnoser
    /// start a job; a newer view does not.
    pub(super) fn update<'r>(
        &mut self,
        rows: impl Iterator<Item = &'r QueueRow>,
        cx: &Cx<'_>,
    ) -> Option<Arc<Causes>> {
        let diagnoser = diagnoser(cx)?;
        if !cx.defers_diagnoses() {
            let limit = if cx.jobs.is_some() { MAX_BACKGROUND_EVALUATIONS } else { MAX_INLINE_EVALUATIONS };
            self.pods = first_rejected(rows, limit, cx);
        }

        // A job costs another frame, even if it has nothing to do.
        if self.pods.is_empty() {
            return None;
        }

        let uids: Vec<Uid> = self.pods.iter().map(|pod| pod.uid().clone()).collect();
        let request =
            JobRequest { stamp: ViewStamp::of_diagnoser(diagnoser), ..cx.job_request(Freshness::Any) };
        self.causes.update(&uids, request, |before| {
            let pods = self.pods.clone();
            let diagnoser = Arc::clone(diagnoser);
            move || Causes::new(&pods, &diagnoser, before.as_deref())
        })
    }
}

/// The root causes of the visible pods in one state of the cluster.
#[derive(Debug, Default)]
pub(super) struct Causes {
    diagnoser: Weak<Diagnoser>,
    by_pod: BTreeMap<Uid, Option<String>>,
}

impl Causes {
    /// Diagnoses the first rejected pods of `rows` synchronously.
    pub(super) fn of<'r>(
        rows: impl Iterator<Item = &'r QueueRow>,
        before: Option<&Self>,
        cx: &Cx<'_>,
    ) -> Self {
        let pods = first_rejected(rows, MAX_BACKGROUND_EVALUATIONS, cx);
        diagnoser(cx).map(|diagnoser| Self::new(&pods, diagnoser, before)).unwrap_or_default()
    }

    /// Diagnoses the pods. Reuses `before` if the cluster's state is the same.
    fn new(pods: &[Arc<Pod>], diagnoser: &Arc<Diagnoser>, before: Option<&Self>) -> Self {
        let before = before.filter(|before| before.diagnoser.as_ptr() == Arc::as_ptr(diagnoser));
        let cause = |pod: &Pod| match before.and_then(|before| before.by_pod.get(pod.uid())) {
            Some(known) => known.clone(),
            None => diagnoser.diagnose(pod).and_then(|it| it.cause().map(ToString::to_string)),
        };
        let by_pod = pods.iter().map(|pod| (pod.uid().clone(), cause(pod))).collect();
        Self { diagnoser: Arc::downgrade(diagnoser), by_pod }
    }

    /// Returns why the pod of a row was rejected, by this scheduler or else by the cluster's.
    pub(super) fn reason(&self, row: &QueueRow, cx: &Cx<'_>) -> Option<String> {
        if let Some(cause) = self.by_pod.get(row.pod.uid()).and_then(Option::as_deref)
            && needs_diagnosis(row, cx)
        {
            return Some(cause.to_owned());
        }
        if let Some(message) = &row.message {
            return Some(rejections(message).to_owned());
        }

        let verdict = cx.view.input.verdict(&row.pod)?;
        Some(format!("In the cluster: {}", rejections(&verdict.recorded.message)))
    }
}

/// Returns the diagnoser, unless the nodes are unknown: it would report that there are none.
fn diagnoser<'a>(cx: &Cx<'a>) -> Option<&'a Arc<Diagnoser>> {
    if cx.view.input.is_unknown(Kind::Node) { None } else { cx.view.diagnoser.as_ref() }
}

/// Returns as many rejected pods as `limit` evaluations can diagnose.
fn first_rejected<'r>(rows: impl Iterator<Item = &'r QueueRow>, limit: usize, cx: &Cx<'_>) -> Vec<Arc<Pod>> {
    let n_pods = limit.div_ceil(cx.view.scheduler.nodes.len().max(1));
    rows.filter(|row| needs_diagnosis(row, cx)).take(n_pods).map(|row| Arc::clone(&row.pod)).collect()
}

/// Returns whether plugins rejected the pod, here or in the cluster that it was loaded from.
fn needs_diagnosis(row: &QueueRow, cx: &Cx<'_>) -> bool {
    let is_rejected = row.message.is_some() || cx.view.input.verdict(&row.pod).is_some();
    // The row of a resize names the node already, so the scheduler's reason completes it.
    is_rejected
        && !row.pod.is_assigned()
        && !row.is_error_backoff
        && row.gated_by.is_none()
        && row.nominated_node.is_none()
}

/// Returns the reasons in a `FailedScheduling` message, without the node count and the result of preemption.
pub(super) fn rejections(message: &str) -> &str {
    let Some((_, reasons)) = message.split_once(" nodes are available: ") else { return message };
    reasons.split_once(". ").map_or(reasons, |(first, _)| first).trim_end_matches('.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_is_reduced_to_its_rejections() {
        let message = "0/3 nodes are available: 1 Insufficient example.com/gpu, 2 Too many pods. no new claims to \
                       deallocate, preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod.";
        assert_eq!(rejections(message), "1 Insufficient example.com/gpu, 2 Too many pods");
        assert_eq!(rejections("0/1 nodes are available: 1 Insufficient cpu."), "1 Insufficient cpu");
        assert_eq!(rejections("binding rejected. Try again"), "binding rejected. Try again");
    }
}
