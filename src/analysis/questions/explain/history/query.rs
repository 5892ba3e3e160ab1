//! A query about the history of a cluster, and its report.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str, Time};
use schedscope_reconstruction::{
    Certainty, ClusterHistory, LogError, PodEvent, PodHistory, ProfileMatch, Reconstruction,
};
use schedscope_scheduler::trace::CycleTrace;

use crate::analysis::AnalysisError;
use crate::explain::model::Explanation;
use crate::warnings::{Checked, Warnings, unread_workloads};
use crate::wording::{counted, listed};

/// Maximum number of namespaces that an error lists.
const MAX_LISTED: usize = 5;

/// An error that ends a [`HistoryQuery`].
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The recording cannot be read.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The node to compare with did not exist.
    #[error(transparent)]
    Analysis(#[from] AnalysisError),
    /// The query's name is the start of these names.
    #[error("{} start with {prefix}; specify one of {}", counted(.names.len(), "pod"), listed(.names, MAX_LISTED))]
    AmbiguousPrefix {
        /// The query's name.
        prefix: String,
        /// The namespaces and names of the pods.
        names: Vec<String>,
    },
    /// The query has no namespace, and several have the name.
    #[error("{name} is in several namespaces; select one of these with -n: {}", listed(.namespaces, MAX_LISTED))]
    Ambiguous {
        /// The name.
        name: String,
        /// The namespaces.
        namespaces: Vec<Str>,
    },
}

/// What to report about the pod, the workload or the node with a name.
#[derive(Clone, Debug, Default)]
pub struct HistoryQuery {
    /// Without a namespace, the name is looked up in `default`, and then in the only namespace that has it.
    pub namespace: Option<String>,
    /// The name of the pod, the workload or the node.
    pub name: String,
    /// The time that selects among the decisions and among the pods with one name. The default is the end.
    pub at: Option<Time>,
    /// How far before `at` the list of events starts. The default is the start.
    pub since: Option<Duration>,
    /// A node to compare with the selected one.
    pub against: Option<Str>,
}

/// What happened to a pod or a workload.
#[derive(Clone, Debug, Default)]
pub struct HistoryReport {
    /// The report. [`write_history`](crate::explain::write_history) words it.
    pub explanation: Explanation,
    /// The warnings about incomplete input.
    pub warnings: Warnings,
    /// The cycle that the report is about, if there is one.
    pub cycle: Option<ExplainedCycle>,
    /// The profile that has replaced the recorded one, because it matches the cluster better.
    pub profile: Option<ProfileMatch>,
    /// Whether the reasons for a decision or an eviction are unknown.
    pub is_inconclusive: bool,
    /// The pod, if it is still Pending at the end or has finished, so that a fix can be searched for it.
    pub pending: Option<Arc<Pod>>,
    /// The pod, or a pod of the workload, if it has a node at the end. The caller can examine its workload's placement.
    pub bound: Option<Arc<Pod>>,
    /// A related pod that is worth a query of its own, and a time that selects it.
    pub related: Option<(NamespacedName, Time)>,
}

impl HistoryReport {
    /// Returns whether the subject got its node, or `None` if that or the reason is inconclusive.
    pub fn passes(&self) -> Option<bool> {
        Checked::new(self.explanation.diagnosis.is_placed, &self.warnings)
            .verdict()
            .filter(|_| !self.is_inconclusive)
    }

    /// Marks a workload's past events as the whole report, for a workload that currently has no pod.
    ///
    /// The workload may be deleted, or unable to create its pods. If the source does not read workloads, the two cases
    /// cannot be distinguished, and a warning that the result is inconclusive is added.
    #[must_use]
    pub(crate) fn without_present(mut self, inventory: &Inventory) -> Self {
        if self.explanation.diagnosis.is_placed {
            self.warnings.merge(unread_workloads(inventory));
        }
        self
    }
}

/// The scheduling cycle behind an explanation.
#[derive(Clone, Debug)]
pub struct ExplainedCycle {
    /// The finished cycle.
    pub trace: Arc<CycleTrace>,
    /// Where it comes from.
    pub source: CycleSource,
}

/// How the cycle of a pod that has left the queue was obtained.
#[derive(Clone, Debug)]
pub enum CycleSource {
    /// The scheduler of the session or the recording ran it.
    History,
    /// Another scheduler made the decision, and these objects are its probable input.
    Reconstruction(Certainty, Arc<ObjectStore>),
    /// The same, but the objects are rebuilt from Events, and precede the history.
    Events(Certainty, Arc<ObjectStore>),
    /// The decision is unknown, and the pod is evaluated as if it were scheduled now.
    DryRun,
}

impl From<&Reconstruction> for ExplainedCycle {
    fn from(reconstruction: &Reconstruction) -> Self {
        let objects = Arc::new(reconstruction.before.objects().clone());
        Self {
            trace: Arc::new(reconstruction.trace.clone()),
            source: CycleSource::Reconstruction(reconstruction.certainty(), objects),
        }
    }
}

impl HistoryQuery {
    /// Returns the only pod with an event whose name starts with the query's, if there is one.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read, or there are several.
    pub(crate) fn complete_pod_name(
        &self,
        history: &ClusterHistory<'_>,
    ) -> Result<Option<NamespacedName>, HistoryError> {
        let is_match = |pod: &Pod| {
            pod.metadata.name.starts_with(&self.name)
                && self.namespace.as_deref().is_none_or(|it| *pod.metadata.namespace == *it)
        };
        // An index has only whole words.
        let words = self.name.rsplit_once('-').map(|(words, _)| words);
        let pods = history.pods(words, Time::ZERO, is_match)?;

        let mut keys: BTreeSet<NamespacedName> = pods.iter().map(|it| it.pod.key()).collect();
        if keys.len() > 1 {
            let names = keys.iter().map(ToString::to_string).collect();
            return Err(HistoryError::AmbiguousPrefix { prefix: self.name.clone(), names });
        }
        Ok(keys.pop_first())
    }

    /// Returns the times between which events are listed.
    pub(super) fn period(&self, history: &ClusterHistory<'_>) -> (Time, Time) {
        let (first, last) = history.time_span();
        let end = self.at.unwrap_or(last);
        let covered = end.saturating_since(first);
        (first.saturating_add(covered.saturating_sub(self.since.unwrap_or(covered))), end)
    }

    /// Returns the histories of the selected pods in the query's namespace.
    pub(super) fn pods(
        &self,
        history: &ClusterHistory<'_>,
        since: Time,
        is_selected: impl Fn(&Pod) -> bool,
    ) -> Result<Vec<PodHistory>, HistoryError> {
        let is_in = |pod: &Pod, namespace: &str| *pod.metadata.namespace == *namespace;
        let is_match =
            |pod: &Pod| self.namespace.as_ref().is_none_or(|it| is_in(pod, it)) && is_selected(pod);
        let mut pods = history.pods(Some(&self.name), since, is_match)?;

        let namespace = self.select_namespace(pods.iter().map(|it| &it.pod.metadata.namespace))?;
        pods.retain(|it| namespace.as_ref() == Some(&it.pod.metadata.namespace));
        Ok(pods)
    }

    /// Returns the query's namespace if it is among those that have the name, or else `default`, or else the only one.
    pub(super) fn select_namespace<'n>(
        &self,
        found: impl Iterator<Item = &'n Str>,
    ) -> Result<Option<Str>, HistoryError> {
        let mut namespaces: BTreeSet<Str> = found.cloned().collect();
        let preferred = namespaces.take(self.namespace.as_deref().unwrap_or("default"));
        if preferred.is_some() || self.namespace.is_some() {
            return Ok(preferred);
        }

        if namespaces.len() > 1 {
            return Err(HistoryError::Ambiguous {
                name: self.name.clone(),
                namespaces: Vec::from_iter(namespaces),
            });
        }
        Ok(namespaces.pop_first())
    }
}

/// Returns a remark on the outages between two times that have lost events, or else on one that has delayed any of `events`.
pub(super) fn outage_remark<'e>(
    history: &ClusterHistory<'_>,
    from: Time,
    to: Time,
    events: impl IntoIterator<Item = &'e PodEvent>,
) -> Option<String> {
    let mut outages = history.outages();
    outages.retain(|outage| outage.start <= to && outage.end.is_none_or(|end| end >= from));

    let gaps: Vec<_> =
        outages.iter().filter(|outage| outage.has_lost_events || outage.end.is_none()).collect();
    match gaps.as_slice() {
        [only] => Some(format!("Events are missing {only}.")),
        [earlier @ .., last] => {
            Some(format!("Events are missing {last}, and in {}.", counted(earlier.len(), "earlier gap")))
        }
        [] => {
            let delayed = events.into_iter().filter(|event| event.is_delayed()).last()?;
            let outage = outages.iter().rfind(|outage| {
                outage.start < delayed.received && outage.end >= Some(delayed.gap_start.unwrap_or(delayed.at))
            })?;
            Some(format!(
                "The watch was interrupted {outage}. Times within that are the pods' own timestamps."
            ))
        }
    }
}

/// Returns whether the history ends in an outage that began before `at`, so that it lacks the latest events up to then.
pub(super) fn ends_before(history: &ClusterHistory<'_>, at: Time) -> bool {
    history.outages().last().is_some_and(|outage| outage.end.is_none() && outage.start < at)
}

/// Returns a pod's name with a time at which a query selects that pod and its last decision up to `until`.
pub(super) fn selector(pod: &PodHistory, until: Time) -> Option<(NamespacedName, Time)> {
    let last = pod.events.iter().rfind(|event| event.at <= until)?;

    // At the end of a gap, another pod may have the name.
    let last = match last.gap_start {
        Some(gap_start) if last.is_end() => gap_start,
        _ => last.at,
    };

    let rounded = last.truncate_to_second();
    let is_too_early = pod.starts_after(rounded) || pod.decision_at(last).is_some_and(|it| it.at > rounded);
    Some((pod.pod.key(), if is_too_early { last } else { rounded }))
}
