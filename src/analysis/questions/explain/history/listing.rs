//! Lists the events of several pods in a period.

use schedscope_api::inventory::Inventory;
use schedscope_api::{NamespacedName, ObjectStore, Time};
use schedscope_reconstruction::{ClusterHistory, PodEvent, PodEventKind, PodHistory};

use super::events::{event_report, has_finished};
use super::eviction::preemptor_clause;
use super::finished::is_eviction_by_kubelet;
use super::query::{HistoryError, HistoryReport, ends_before, outage_remark, selector};
use crate::explain::codes::{EventKind, PodStatus};
use crate::explain::document::N_EVENTS;
use crate::explain::model::{EventReport, Explanation, SCHEMA};
use crate::explain::summary::Summary;
use crate::warnings::cluster_warnings;
use crate::wording::counted;

/// The events of some pods between two times, oldest first.
pub(super) struct Listing<'p> {
    pods: &'p [PodHistory],
    events: Vec<&'p PodEvent>,
    from: Time,
    to: Time,
}

impl<'p> Listing<'p> {
    pub fn new(pods: &'p [PodHistory], from: Time, to: Time) -> Self {
        let is_listed = |event: &&PodEvent| {
            event.at >= from
                && event.gap_start.unwrap_or(event.at) <= to
                && event.kind != PodEventKind::Listed
        };
        let mut events: Vec<&PodEvent> = pods.iter().flat_map(|pod| &pod.events).filter(is_listed).collect();
        events.sort_by_key(|event| event.at);

        Self { pods, events, from, to }
    }

    pub const fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Reports the events. `subject` starts the headline, and `key` is its name in JSON.
    pub fn report(
        &self,
        subject: &str,
        key: &NamespacedName,
        history: &mut ClusterHistory<'_>,
    ) -> Result<HistoryReport, HistoryError> {
        let Self { events, from, to, .. } = self;
        let mut reports: Vec<EventReport> = events.iter().copied().map(event_report).collect();

        // Each preemptor may require another segment, so only those that a shortened list shows are looked up.
        let n_victims = events.iter().filter(|event| event.kind == PodEventKind::Preempted).count();
        let unnamed = (n_victims > N_EVENTS).then(|| {
        format!("Only the last {N_EVENTS} of {n_victims} victims name their preemptor. Explain an earlier one by its name.")
    });
        let preemptions =
            events.iter().zip(&mut reports).filter(|(event, _)| event.kind == PodEventKind::Preempted);
        for (event, report) in preemptions.rev().take(N_EVENTS) {
            report.message += &preemptor_clause(&history.preemptor(event)?);
        }

        let totals = totals(
            &reports,
            events.iter().any(|event| event.kind == PodEventKind::Deleted && has_finished(event)),
        );
        let headline = format!("{subject} from {} to {}: {totals}.", from.to_rfc3339(), to.to_rfc3339());
        let n_uncertain = events.iter().filter(|event| event.at > *to).count();
        let uncertain = (n_uncertain > 0)
            .then(|| format!("{} may have happened after this period.", counted(n_uncertain, "event")));
        let remarks = uncertain
            .into_iter()
            .chain(unnamed)
            .chain(outage_remark(history, *from, *to, events.iter().copied()))
            .collect();
        let explanation = Explanation {
            schema: SCHEMA,
            pod: key.to_string(),
            status: PodStatus::Placed,
            headline: headline.clone(),
            diagnosis: Summary { headline, remarks, is_placed: true, ..Summary::default() },
            events: reports,
            ..Explanation::default()
        };

        // No state is loaded, so only the coverage is checked, and not the references between the objects of a snapshot.
        let inventory = Inventory { is_snapshot: false, ..history.inventory(*to) };
        let warnings = cluster_warnings(&ObjectStore::default(), &inventory);

        Ok(HistoryReport {
            explanation,
            warnings,
            is_inconclusive: ends_before(history, *to) || n_uncertain > 0,
            related: self.most_notable().and_then(|pod| selector(pod, *to)),
            ..HistoryReport::default()
        })
    }

    /// Returns the last pod that was evicted, or else the last one that was bound.
    fn most_notable(&self) -> Option<&'p PodHistory> {
        let evicted = self
            .events
            .iter()
            .rfind(|event| event.kind == PodEventKind::Preempted || is_eviction_by_kubelet(event));
        let event =
            evicted.or_else(|| self.events.iter().rfind(|event| event.kind == PodEventKind::Bound))?;
        self.pods.iter().find(|it| it.pod.uid() == event.pod.uid())
    }
}

/// Counts the pods by what happened to them.
fn totals(events: &[EventReport], may_have_finished: bool) -> String {
    let kinds = [
        (EventKind::Created, "created"),
        (EventKind::Bound, "bound"),
        (EventKind::Rejected, "rejected"),
        (EventKind::SchedulerError, "with a scheduler error"),
        (EventKind::Nominated, "nominated"),
        (EventKind::ResizeDeferred, "with a deferred resize"),
        (EventKind::Preempted, "preempted"),
        (EventKind::Disrupted, "disrupted"),
        (EventKind::Evicted, "evicted"),
        (EventKind::Succeeded, "succeeded"),
        (EventKind::Failed, "failed"),
        (EventKind::Deleted, if may_have_finished { "finished or deleted" } else { "deleted" }),
    ];
    let mut parts: Vec<String> = Vec::new();
    for (kind, label) in kinds {
        // A pod can be rejected many times, and a name can be deleted many times.
        let mut pods: Vec<&str> =
            events.iter().filter(|it| it.kind == kind).map(|it| it.pod.as_str()).collect();
        if matches!(
            kind,
            EventKind::Rejected
                | EventKind::SchedulerError
                | EventKind::Nominated
                | EventKind::ResizeDeferred
        ) {
            pods.sort_unstable();
            pods.dedup();
        }

        match (pods.len(), parts.is_empty()) {
            (0, _) => {}
            (n, true) => parts.push(format!("{} {label}", counted(n, "pod"))),
            (n, false) => parts.push(format!("{n} {label}")),
        }
    }

    if parts.is_empty() {
        "no pod of it was created, scheduled or deleted".to_owned()
    } else {
        parts.join(", ")
    }
}
