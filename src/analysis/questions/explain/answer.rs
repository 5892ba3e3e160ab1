//! Answers `explain` for a name, in every front end: from the history if that has the subject, and else from the present.

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str};
use schedscope_reconstruction::ClusterHistory;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::workload_kind;
use schedscope_sandbox::job::JobHandle;

use super::history::{
    FoundPod, HistoryError, HistoryQuery, HistoryReport, explain_cycle, explain_from_events, explain_node,
    explain_workload,
};
use super::query::{ExplainQuery, ExplainReport};
use super::source::{HistoryRole, Source, SourcePosition};
use crate::cluster::ClusterState;
use crate::past::Past;
use crate::placement::PlacementReport;
use crate::subject::{Question, Resolution, Subject, SubjectError, SubjectName, SubjectNotice};

/// How to explain a subject.
#[derive(Clone, Debug, Default)]
pub struct ExplainOptions {
    /// A node to compare with the selected one.
    pub against: Option<Str>,
    /// How far before the position a list of events starts. The default is the start of the history.
    pub since: Option<Duration>,
    /// Whether a report on the present has the results of every plugin for every node.
    pub is_detailed: bool,
}

/// The answer of `explain`.
#[derive(Clone, Debug)]
pub struct ExplainAnswer {
    /// The report.
    pub report: ExplainReport,
    /// What happened to the pods of a workload, if the report is about its present.
    pub events: Option<HistoryReport>,
    /// The choices that were made in resolving the name.
    pub notices: Vec<SubjectNotice>,
    /// The pod that stands for the subject.
    pub pod: Option<NamespacedName>,
    /// Whether the history of the source has the subject.
    pub is_in_history: bool,
}

impl ExplainAnswer {
    /// Returns the report and the events of its workload as one.
    pub fn into_report(self) -> ExplainReport {
        match self.events {
            Some(events) => ExplainReport::Past(Box::new(self.report.with_events(events))),
            None => self.report,
        }
    }

    fn of_history(report: HistoryReport, pod: Option<NamespacedName>) -> Self {
        let report = ExplainReport::Past(Box::new(report));
        Self { report, events: None, notices: Vec::new(), pod, is_in_history: true }
    }
}

/// Explains the pod, the workload or the node with a name. `history` has the watch events that led to the source.
///
/// # Errors
/// Returns an error if the name selects nothing or several subjects, or the source cannot be read.
pub fn explain_name<S: Source>(
    source: &S,
    history: Option<ClusterHistory<'_>>,
    name: &SubjectName,
    options: &ExplainOptions,
    job: &JobHandle,
) -> Result<ExplainAnswer, S::Error> {
    let mut search = Search::new(source, history, options);
    if let Some(report) = search.node_events(name)? {
        return Ok(ExplainAnswer::of_history(report, None));
    }

    // The index of a recording answers without a replay.
    if search.position.needs_replay
        && let Some(Decision { pod, report }) = search.by_full_name(name)?
    {
        return Ok(ExplainAnswer::of_history(report, Some(pod)));
    }

    let mut cluster = source.state()?;
    let resolution = name.resolve(Question::Explain, &mut cluster);
    let subject = resolution.as_ref().ok().map(|it| &it.subject);
    if let Some(Decision { pod, report }) = search.by_subject(name, subject, cluster.api().objects())? {
        let cluster = ClusterState::of(&cluster);
        let report = with_placement(report, cluster, &search.into_past(cluster), job)?;
        return Ok(ExplainAnswer::of_history(report, Some(pod)));
    }

    let is_pod = matches!(subject, Some(Subject::Pod(_)));
    let events = if is_pod { None } else { search.workload_events(name)? };
    search.present(&cluster, resolution, events, job)
}

/// Returns the decision that has given a pod its node, without the experiments of a full answer.
///
/// # Errors
/// Returns an error if the source cannot be read.
pub fn decision_of<S: Source>(
    source: &S,
    history: ClusterHistory<'_>,
    pod: &NamespacedName,
) -> Result<Option<HistoryReport>, S::Error> {
    let cluster = source.state()?;
    let options = ExplainOptions::default();
    let mut search = Search::new(source, Some(history), &options);

    match search.of_pod(pod, cluster.api().objects())? {
        Some(decision) => Ok(Some(decision.report)),
        None if cluster.inventory().is_snapshot => {
            Ok(explain_from_events(&cluster, &search.query(Some(&pod.namespace), &pod.name))?.ok())
        }
        None => Ok(None),
    }
}

/// What a history has about one pod.
struct Decision {
    pod: NamespacedName,
    report: HistoryReport,
}

/// The search for a subject in the history of a source.
struct Search<'a, 'h, S> {
    source: &'a S,
    position: SourcePosition,
    history: Option<ClusterHistory<'h>>,
    options: &'a ExplainOptions,
    /// The name of a pod for which the history is known to have no answer.
    searched: Option<String>,
}

impl<'a, 'h, S: Source> Search<'a, 'h, S> {
    fn new(source: &'a S, history: Option<ClusterHistory<'h>>, options: &'a ExplainOptions) -> Self {
        Self { source, position: source.position(), history, options, searched: None }
    }

    fn history_for(&mut self, role: HistoryRole) -> Option<&mut ClusterHistory<'h>> {
        if self.position.history >= role { self.history.as_mut() } else { None }
    }

    fn query(&self, namespace: Option<&str>, name: &str) -> HistoryQuery {
        HistoryQuery {
            namespace: namespace.map(str::to_owned),
            name: name.to_owned(),
            at: self.position.time,
            since: self.options.since,
            against: self.options.against.clone(),
        }
    }

    fn node_events(&mut self, name: &SubjectName) -> Result<Option<HistoryReport>, HistoryError> {
        let Some(node) = name.as_node() else { return Ok(None) };
        let query = self.query(name.namespace.as_deref(), node);
        self.history_for(HistoryRole::Events).map(|history| explain_node(&query, history)).transpose()
    }

    fn workload_events(&mut self, name: &SubjectName) -> Result<Option<HistoryReport>, HistoryError> {
        let Some((namespace, kind, name)) = name.as_workload() else { return Ok(None) };
        let kind = workload_kind(kind).map_or(kind, |known| known.as_str());

        let query = self.query(namespace, name);
        self.history_for(HistoryRole::Events)
            .map_or(Ok(None), |history| explain_workload(kind, &query, history))
    }

    /// Looks for the pod with this name, whether or not it still exists.
    fn by_full_name(&mut self, name: &SubjectName) -> Result<Option<Decision>, S::Error> {
        let Some((namespace, name)) = as_pod(name) else { return Ok(None) };
        self.find(&self.query(namespace, name), None)
    }

    /// Looks for the pod that a name selects at present, or else for the only one whose name starts with it.
    fn by_subject(
        &mut self,
        name: &SubjectName,
        subject: Option<&Subject>,
        objects: &ObjectStore,
    ) -> Result<Option<Decision>, S::Error> {
        if let Some(Subject::Pod(key)) = subject {
            return self.of_pod(key, objects);
        }
        if let Some(decision) = self.by_full_name(name)? {
            return Ok(Some(decision));
        }

        let Some((namespace, prefix)) = as_pod(name) else { return Ok(None) };
        if subject.is_some_and(|it| !abbreviates_one_pod(prefix, it, objects)) {
            return Ok(None);
        }

        let query = self.query(namespace, prefix);
        let Some(history) = self.history_for(HistoryRole::Decisions) else { return Ok(None) };
        match query.complete_pod_name(history)? {
            Some(key) => self.of_pod(&key, objects),
            None => Ok(None),
        }
    }

    fn of_pod(&mut self, key: &NamespacedName, objects: &ObjectStore) -> Result<Option<Decision>, S::Error> {
        let bound = objects.pods.get(key).filter(|pod| pod.is_assigned());
        if let Some(pod) = bound
            && let Some(cycle) = self.source.simulated_cycle(pod)
        {
            let report = explain_cycle(pod, &cycle, None, self.options.against.as_ref())?;
            return Ok(Some(Decision { pod: key.clone(), report }));
        }
        self.find(&self.query(Some(&key.namespace), &key.name), bound.map(|pod| &**pod))
    }

    /// Reports what has happened to a pod. `bound` is its present version, if that is known to have a node.
    fn find(&mut self, query: &HistoryQuery, bound: Option<&Pod>) -> Result<Option<Decision>, S::Error> {
        if self.searched.replace(query.name.clone()).as_ref() == Some(&query.name) {
            return Ok(None);
        }

        let source = self.source;
        let Some(history) = self.history_for(HistoryRole::Decisions) else { return Ok(None) };
        let Some(found) = FoundPod::find(query, history)? else { return Ok(None) };
        let pod = &found.history;

        // A fork can have placed the pod differently.
        if bound.is_some_and(|bound| bound.spec.node_name != pod.pod.spec.node_name) {
            return Ok(None);
        }

        let is_pending = query.at.is_some_and(|at| pod.settled().is_none_or(|event| event.at > at));
        let cycle = if source.has_observed(pod.decision_at(query.at.unwrap_or(history.time_span().1))) {
            None
        } else if is_pending {
            // The source's own scheduler evaluates it at the position.
            return Ok(None);
        } else {
            source.recorded_cycle(pod)?
        };

        let report = found.explain(history, cycle.as_ref())?;
        Ok(report.map(|report| Decision { pod: pod.pod.key(), report }))
    }

    /// Answers from the state at the position, and adds the `events` of a workload.
    fn present(
        self,
        cluster: &Sandbox,
        resolution: Result<Resolution, SubjectError>,
        events: Option<HistoryReport>,
        job: &JobHandle,
    ) -> Result<ExplainAnswer, S::Error> {
        let has_present = resolution
            .as_ref()
            .is_ok_and(|it| matches!(it.subject, Subject::Replica(_) | Subject::Missing(_)));
        let events = match events {
            // Only its events remain of a workload that is deleted, or has no pod.
            Some(events) if !has_present => {
                return Ok(ExplainAnswer::of_history(events.without_present(cluster.inventory()), None));
            }
            events => events,
        };

        let Resolution { subject, notices } = resolution?;
        let pod = subject.pod().cloned();
        let is_in_history = events.is_some();
        let query = ExplainQuery {
            against: self.options.against.clone(),
            is_detailed: self.options.is_detailed && !is_in_history,
            ..ExplainQuery::new(subject)
        };

        let cluster = ClusterState::of(cluster);
        let report = query.run(cluster, &self.into_past(cluster), job)?;
        Ok(ExplainAnswer { report, events, notices, pod, is_in_history })
    }

    fn into_past<'p>(self, cluster: ClusterState<'p>) -> Past<'p>
    where
        'h: 'p,
    {
        self.history.into_iter().fold(Past::of(cluster), Past::with_history)
    }
}

/// Returns the namespace and the name of a pod. `A/B` can also be a workload, which it is if `A` is a built-in kind.
fn as_pod(name: &SubjectName) -> Option<(Option<&str>, &str)> {
    let is_workload = name.as_workload().is_some_and(|(_, kind, _)| workload_kind(kind).is_some());
    if is_workload { None } else { name.as_pod() }
}

/// Returns whether `prefix` is the start of the name of a single pod, and more than the name of its controller.
fn abbreviates_one_pod(prefix: &str, subject: &Subject, objects: &ObjectStore) -> bool {
    let Subject::Replica(key) = subject else { return false };

    let pods = objects.pods_in(&key.namespace);
    let matching: Vec<_> = pods.filter(|pod| pod.metadata.name.starts_with(prefix)).collect();
    let [pod] = matching[..] else { return false };
    *pod.metadata.name != *prefix
        && pod.metadata.controller().is_none_or(|owner| prefix.len() > owner.name.len() + 1)
}

/// Adds why the workload of a pod that is still bound misses a rule.
fn with_placement(
    mut report: HistoryReport,
    cluster: ClusterState<'_>,
    past: &Past<'_>,
    job: &JobHandle,
) -> Result<HistoryReport, HistoryError> {
    if let Some(pod) = report.bound.as_ref().and_then(|pod| cluster.objects().pods.get(&pod.key())) {
        let placement = PlacementReport::of(cluster, pod, past, job)?;
        report.explanation.diagnosis.placement = placement.filter(|placement| placement.cause.is_some());
    }
    Ok(report)
}
