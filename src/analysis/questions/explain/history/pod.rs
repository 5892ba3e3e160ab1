//! Reports a pod's real decision, and how the pod ended.

use std::sync::Arc;

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Kind, Object, Str, Time};
use schedscope_reconstruction::{
    Certainty, ClusterHistory, MissingInput, PodEvent, PodEventKind, PodHistory, Reconstruction,
};
use schedscope_sandbox::{ClusterSnapshot, Sandbox};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::trace::CycleTrace;

use super::events::{certainty_report, event_report, has_finished, profile_remark, time_clause, when};
use super::eviction::explain_eviction;
use super::finished::{add_last_status, is_eviction_by_kubelet};
use super::query::{
    CycleSource, ExplainedCycle, HistoryError, HistoryQuery, HistoryReport, ends_before, outage_remark,
    selector,
};
use crate::cluster::ClusterState;
use crate::explain::build::{empty_report, explain_with_trace};
use crate::explain::codes::{DecisionOutcome, PodStatus};
use crate::explain::decision::{RecordedCycle, explain_decision};
use crate::explain::model::{DecisionReport, Explanation, VictimReport};
use crate::explain::summary::{Summary, sentence};
use crate::traces::cycle;
use crate::warnings::{Answer, StatedOutcome, Warnings};
use crate::wording::{as_clause, listed};

/// Maximum number of victims that a sentence names.
const MAX_NAMED: usize = 5;

/// The pod that a query selects.
#[derive(Clone, Debug)]
pub struct FoundPod {
    query: HistoryQuery,
    /// What happened to the pod.
    pub history: PodHistory,
    /// The last earlier pod with the same name that has a [`notable_end`].
    namesake: Option<PodHistory>,
}

impl FoundPod {
    /// Finds the pod that had the query's name at its time, or else the last one before it, or else the first one.
    /// Returns `None` if no such pod has an event.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read, or the name is ambiguous.
    pub fn find(query: &HistoryQuery, history: &ClusterHistory<'_>) -> Result<Option<Self>, HistoryError> {
        let mut pods = query.pods(history, Time::ZERO, |pod| *pod.metadata.name == *query.name)?;

        let position = match query.at {
            None => pods.len().saturating_sub(1),
            Some(at) => {
                let is_later = |end: &PodEvent| end.at > at || end.at == at && end.gap_start.is_none();
                let exists = |pod: &PodHistory| !pod.starts_after(at) && pod.end().is_none_or(is_later);
                let last_before = || pods.iter().rposition(|pod| !pod.starts_after(at));
                pods.iter().position(exists).or_else(last_before).unwrap_or(0)
            }
        };

        pods.truncate(position + 1);
        Ok(pods.pop().map(|found| Self {
            query: query.clone(),
            history: found,
            namesake: pods.into_iter().rfind(|pod| notable_end(pod).is_some()),
        }))
    }

    /// Reports the pod's decision at the query's time. `recorded` is its last cycle, if the recorded scheduler can have
    /// made the decision. Returns `None` if nothing has happened to the pod since it was first seen.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read, or the node to compare with did not exist.
    pub fn explain(
        &self,
        history: &mut ClusterHistory<'_>,
        recorded: Option<&RecordedCycle>,
    ) -> Result<Option<HistoryReport>, HistoryError> {
        let pod = &self.history;
        let (since, at) = self.query.period(history);
        let awaits_start =
            pod.pod.is_assigned() && pod.end().is_none() && history.inventory(at).is_pending(&pod.pod);
        // A recorded sandbox starts by creating the pods of its input.
        let is_as_loaded = matches!(&pod.events[..], [only] if only.kind == PodEventKind::Created && only.at == history.time_span().0);

        let against = self.query.against.as_ref();
        let mut events = pod.events.clone();
        let error = self.of_scheduler_error(at);
        let mut report = match (recorded, pod.decision_at(at), error) {
            (Some(cycle), None, _) => explain_cycle(&pod.pod, cycle, None, against)?,
            (Some(cycle), Some(decision), _) if self.took_effect(cycle, history)? => {
                let bound_at = decision.gap_start.is_none().then_some(decision.at);
                explain_cycle(&pod.pod, cycle, bound_at, against)?
            }
            (_, _, Some(report)) => report,
            (_, Some(decision), None) => {
                let mut report = self.of_decision(decision, history)?;
                events.extend(self.add_preemptions(&mut report.explanation, decision, history)?);
                report
            }
            (None, None, None) if awaits_start || is_as_loaded => return Ok(None),
            (None, None, None) => match self.without_decision() {
                Some(report) => report,
                None => return Ok(None),
            },
        };
        self.add_end(&mut report, history)?;
        let explanation = &mut report.explanation;
        if awaits_start {
            explanation
                .diagnosis
                .remarks
                .push("It is still Pending: its containers have not started.".to_owned());
        }

        let first = pod.events.first().filter(|first| first.kind == PodEventKind::Created);
        let last = pod.end().map_or(history.time_span().1, |end| end.at);
        explanation.diagnosis.remarks.extend(outage_remark(
            history,
            first.map_or(Time::ZERO, |it| it.at),
            last,
            &events,
        ));
        report.is_inconclusive |= pod.end().is_none() && ends_before(history, at);

        if let Some(namesake) = &self.namesake
            && let Some(event) = notable_end(namesake)
        {
            let node = &event.pod.spec.node_name;
            let what = match event.kind {
                PodEventKind::Preempted => format!("preempted on {node}"),
                _ if is_eviction_by_kubelet(event) => format!("evicted by the kubelet of {node}"),
                _ => "deleted".to_owned(),
            };
            let remark = format!("An earlier pod with this name was {what} {}.", when(event));
            explanation.diagnosis.remarks.push(remark);
            report.related = selector(namesake, history.time_span().1);
        }
        events.sort_by_key(|event| event.at);
        explanation.events = events.iter().filter(|event| event.at >= since).map(event_report).collect();
        explanation.headline = explanation.diagnosis.headline.clone();
        let has_node = pod.pod.is_assigned() && pod.end().is_none();
        explanation.assigned_to = has_node.then(|| pod.pod.spec.node_name.to_string());
        if explanation.eviction.is_some() || pod.end().is_some_and(is_eviction_by_kubelet) {
            explanation.status = PodStatus::Evicted;
        } else if pod.end().is_some() {
            explanation.status = PodStatus::Deleted;
        }
        report.bound = has_node.then(|| Arc::clone(&pod.pod));
        report.pending = pod.is_pending().then(|| Arc::clone(&pod.pod));
        Ok(Some(report))
    }

    /// Returns whether the watch events confirm a recorded cycle. One of a standby or disarmed scheduler has no effect.
    fn took_effect(&self, cycle: &RecordedCycle, history: &ClusterHistory<'_>) -> Result<bool, HistoryError> {
        let pod = &self.history.pod;
        if pod.is_assigned() && cycle.trace.selected_node() != Some(&pod.spec.node_name) {
            return Ok(false);
        }

        let traces = [Some(&cycle.trace), cycle.preemption.as_ref()].into_iter().flatten();
        let candidates = traces.filter_map(|trace| trace.preemption()?.selected_candidate());
        // A victim that is terminating or not yet bound is not marked.
        let victims = candidates.flat_map(|it| &it.victims.pods).filter(|it| !it.pod.is_terminating());
        for victim in victims {
            let found =
                history.pods(Some(&victim.pod.metadata.name), Time::ZERO, |it| it.uid() == victim.uid())?;
            let is_evicted =
                |it: &PodHistory| it.find(&PodEventKind::Preempted).is_some() || !it.pod.is_assigned();
            if !found.iter().any(is_evicted) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn of_decision(
        &self,
        event: &PodEvent,
        history: &mut ClusterHistory<'_>,
    ) -> Result<HistoryReport, HistoryError> {
        let reconstruction = match history.reconstruct(event)? {
            Ok(reconstruction) => reconstruction,
            Err(missing) => return Ok(self.without_reconstruction(event, missing)),
        };

        let sandbox = sandbox_before(&reconstruction, history);
        let mut explanation =
            explain_reconstruction(event, &reconstruction, &sandbox, self.query.against.as_ref())?;

        let certainty = reconstruction.certainty();
        let best = history.profile_match();
        if let Some(best) = best.filter(|best| best.is_convincing() || certainty == Certainty::NotReproduced)
        {
            explanation.diagnosis.remarks.insert(1, profile_remark(best));
        }

        Ok(HistoryReport {
            explanation,
            warnings: warnings(&sandbox, &reconstruction.trace),
            cycle: Some(ExplainedCycle::from(&reconstruction)),
            profile: best.filter(|best| best.is_convincing()).cloned(),
            is_inconclusive: certainty == Certainty::NotReproduced,
            ..HistoryReport::default()
        })
    }

    /// Reports the pod's last attempt up to `at`, or else its first one, if that ended with an error.
    fn of_scheduler_error(&self, at: Time) -> Option<HistoryReport> {
        let event = self.history.attempt_at(at)?;
        let PodEventKind::SchedulerError(message) = &event.kind else { return None };

        let pod = &event.pod;
        let mut report = self.plain(format!(
            "Pod {} was not bound {}, because {} failed with an error",
            pod.key(),
            when(event),
            pod.spec.scheduler_name
        ));
        report.explanation.status = PodStatus::Pending;

        let summary = &mut report.explanation.diagnosis;
        summary.message = Some(message.to_string());
        summary.is_placed = false;
        Some(report)
    }

    fn without_reconstruction(&self, event: &PodEvent, missing: MissingInput) -> HistoryReport {
        let key = event.pod.key();
        let when = when(event);
        let spec = &event.pod.spec;

        let mut report = self.plain(format!("Pod {key} was bound to {} {when}", spec.node_name));
        let Explanation { diagnosis: summary, status, .. } = &mut report.explanation;
        if let PodEventKind::Rejected { message, .. } = &event.kind {
            summary.headline = format!("Pod {key} was rejected {when}.");
            summary.message = Some(message.to_string());
            summary.is_placed = false;
            *status = PodStatus::Pending;
        }

        let lacks = match missing {
            MissingInput::State => "state of that time".to_owned(),
            MissingInput::Profile => format!("profile for {}", spec.scheduler_name),
            MissingInput::PendingPod => "state in which the pod was pending".to_owned(),
        };
        summary.remarks.push(format!("The decision is not reproduced: the input has no {lacks}."));
        HistoryReport { is_inconclusive: true, ..report }
    }

    /// Adds the pod's preemptions up to the decision or the query's time, and returns the evictions of their victims.
    fn add_preemptions(
        &self,
        explanation: &mut Explanation,
        decision: &PodEvent,
        history: &mut ClusterHistory<'_>,
    ) -> Result<Vec<PodEvent>, HistoryError> {
        let until = decision.at.max(self.query.period(history).1);
        let mut preemptions = history.preemptions(&self.history)?;
        preemptions.retain(|(_, it)| it.at <= until);

        let remarks = &mut explanation.diagnosis.remarks;
        remarks.extend(preemptions.iter().map(|(node, it)| preemption_remark(node, it, decision)));
        let mut earlier = self.history.events.iter().filter(|it| it.at < decision.at);
        if !decision.pod.is_assigned()
            && decision.pod.status.nominated_node_name.is_empty()
            && let Some(last) = earlier.rfind(|it| !it.pod.status.nominated_node_name.is_empty())
        {
            remarks.push(format!("It has lost its nomination to {}.", last.pod.status.nominated_node_name));
        }

        let victims: Vec<PodEvent> = preemptions.into_iter().flat_map(|(_, it)| it.victims).collect();
        if let Some(decision) = &mut explanation.decision {
            let report =
                |it: &PodEvent| VictimReport { pod: it.pod.key().to_string(), priority: it.pod.priority() };
            decision.victims = victims.iter().map(report).collect();
        }
        Ok(victims)
    }

    /// Reports why the log has no decision for the pod, unless its current state is the better answer.
    fn without_decision(&self) -> Option<HistoryReport> {
        let PodHistory { pod, events } = &self.history;
        let key = pod.key();
        let node = &pod.spec.node_name;

        let headline = match &events.first()?.kind {
            _ if self.history.is_pending() => return None,
            _ if !pod.is_assigned() => {
                format!("Pod {key} had no node, and no binding or rejection of it was observed")
            }
            PodEventKind::Created => {
                format!("Pod {key} was created with the node name {node}, so no scheduler selected that node")
            }
            PodEventKind::Listed if events.len() == 1 => return None,
            _ => format!(
                "Pod {key} was already on {node} when it was first seen, so its binding is not recorded"
            ),
        };
        Some(self.plain(headline))
    }

    /// Returns a report without an evaluation.
    fn plain(&self, headline: String) -> HistoryReport {
        let pod = &self.history.pod;
        let explanation = Explanation {
            status: if pod.is_assigned() { PodStatus::Placed } else { PodStatus::Pending },
            diagnosis: Summary {
                headline: sentence(headline),
                is_placed: pod.is_assigned(),
                ..Summary::default()
            },
            ..empty_report(pod)
        };
        HistoryReport { explanation, ..HistoryReport::default() }
    }

    /// Adds the pod's eviction and deletion. A preemption becomes the headline.
    fn add_end(
        &self,
        report: &mut HistoryReport,
        history: &mut ClusterHistory<'_>,
    ) -> Result<(), HistoryError> {
        let Explanation { diagnosis: summary, decision, eviction, .. } = &mut report.explanation;

        for event in &self.history.events {
            let when = when(event);
            match &event.kind {
                PodEventKind::Bound if !summary.is_placed => {
                    summary.remarks.push(format!("It was bound to {} {when}.", event.pod.spec.node_name));
                }
                PodEventKind::Preempted if eviction.is_none() => {
                    let preemptor = history.preemptor(event)?;
                    let (found, headline, mut remarks) = explain_eviction(event, &preemptor);
                    remarks.push(std::mem::replace(&mut summary.headline, headline));
                    summary.remarks.splice(0..0, remarks);
                    *eviction = Some(found);
                    report.is_inconclusive |= !preemptor.is_reproduced();
                    if let Some(preemption) = preemptor.preemption {
                        report
                            .warnings
                            .merge(warnings(&sandbox_before(&preemption, history), &preemption.trace));
                        report.cycle.get_or_insert_with(|| ExplainedCycle::from(&preemption));
                    }
                }
                PodEventKind::Finished(status) => {
                    add_last_status(summary, event, status);
                    // The status states that outright, whatever is known about the binding.
                    report.is_inconclusive &= !status.end.is_by_kubelet();
                }
                PodEventKind::Disrupted(reason) => {
                    summary.remarks.push(format!(
                        "It was disrupted {when} with the reason {reason}, not by preemption."
                    ));
                }
                PodEventKind::Deleted => {
                    let or_finished = if has_finished(event) { ", or finished then" } else { "" };
                    summary.remarks.push(format!("It was deleted {when}{or_finished}."));
                    if let Some(decision) = decision
                        && event.gap_start.is_none()
                    {
                        decision.deleted_at = Some(event.at.to_rfc3339_nanos());
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// Reports a cycle that a scheduler ran for `pod`, and compares its node with `against`. `pod` is the last version, and
/// `bound_at` the time at which its binding was seen.
///
/// # Errors
/// Returns an error if the node to compare with did not exist.
pub fn explain_cycle(
    pod: &Pod,
    cycle: &RecordedCycle,
    bound_at: Option<Time>,
    against: Option<&Str>,
) -> Result<HistoryReport, HistoryError> {
    let node = pod.is_assigned().then_some(&pod.spec.node_name);

    Ok(HistoryReport {
        explanation: explain_decision(cycle, node, bound_at, against)?,
        warnings: warnings(&cycle.sandbox, &cycle.trace),
        bound: node.map(|_| Arc::new(pod.clone())),
        cycle: Some(ExplainedCycle { trace: Arc::new(cycle.trace.clone()), source: CycleSource::History }),
        ..HistoryReport::default()
    })
}

/// Returns the pod's preemption or eviction, or else its deletion in a gap, which may have been a preemption.
fn notable_end(pod: &PodHistory) -> Option<&PodEvent> {
    pod.find(&PodEventKind::Preempted)
        .or_else(|| pod.end().filter(|end| end.is_derived || is_eviction_by_kubelet(end)))
}

fn sandbox_before(reconstruction: &Reconstruction, history: &ClusterHistory<'_>) -> Sandbox {
    let at = reconstruction.at;
    let snapshot = ClusterSnapshot::new(&reconstruction.before, history.inventory(at), at);
    // However long the pod had waited, the decision shows that its scheduler ran.
    snapshot.resume(|sandbox| sandbox.inventory_mut().pending_pods.clear())
}

/// Returns the warnings about the kinds that a cycle reads and the input lacks.
fn warnings(before: &Sandbox, trace: &CycleTrace) -> Warnings {
    // The pod's condition is about an earlier cycle, so it must not be compared with this one. A pod without any
    // condition could be a manifest that has not passed admission.
    let mut pod = Pod::clone(&trace.pod_info.pod);
    let type_ = "PodScheduled".to_owned();
    let status = "Unknown".to_owned();
    pod.status.conditions = vec![PodCondition { type_, status, ..PodCondition::default() }];
    let pod = Arc::new(pod);
    let now = before.now();
    let mut scheduler = before.scheduler().clone();
    if let Some(old) = scheduler.objects().get(Kind::Pod, &pod.key()) {
        scheduler.handle(now, Input::Updated { old, new: Object::Pod(Arc::clone(&pod)) });
    }
    let mut sandbox = ClusterSnapshot::new(&scheduler, Arc::clone(before.inventory()), now).resume(|_| {});

    // This sandbox calls no extender, but the report is about a cycle that may have.
    let filters = trace.filter.iter().flat_map(|filter| &filter.extenders);
    let mut calls = filters.chain(trace.score.iter().flat_map(|score| &score.extenders));
    if calls.any(|call| !call.is_omitted()) {
        sandbox.inventory_mut().set_extenders_omitted(scheduler.extender_urls(), false);
    }

    Answer::for_pod(&sandbox, pod, StatedOutcome::Counted).warnings()
}

fn explain_reconstruction(
    event: &PodEvent,
    reconstruction: &Reconstruction,
    before: &Sandbox,
    against: Option<&Str>,
) -> Result<Explanation, HistoryError> {
    let key = event.pod.key();
    let when = when(event);
    let trace = &reconstruction.trace;
    let node = Some(&event.pod.spec.node_name).filter(|node| !node.is_empty());
    // Without a selection, the comparison shows how far the real node is from the best one.
    let unselected =
        node.filter(|node| trace.selection.is_none() && reconstruction.before.is_node_cached(node));
    let mut explanation =
        explain_with_trace(ClusterState::of(before), &key, against.or(unselected), Some(trace))?;

    let summary = &mut explanation.diagnosis;
    let (outcome, status) = if let PodEventKind::Rejected { message, .. } = &event.kind {
        let cause = match &summary.cause {
            Some(cause) if summary.feasible == 0 => as_clause(&cause.message),
            _ => "it fit on no node".to_owned(),
        };
        summary.headline = sentence(format!("Pod {key} was rejected {when}: {cause}"));
        summary.message = Some(message.to_string());
        summary.is_placed = false;
        (DecisionOutcome::Unschedulable, PodStatus::Pending)
    } else {
        let headline = format!("Pod {key} was bound to {} {when}.", event.pod.spec.node_name);
        let feasible = summary.feasible;
        let funnel = std::mem::take(&mut summary.funnel);
        *summary = Summary { headline, feasible, funnel, is_placed: true, ..Summary::default() };
        (DecisionOutcome::Bound, PodStatus::Placed)
    };

    let certainty = certainty_report(reconstruction);
    summary.remarks.insert(0, sentence(format!("The decision is {}", certainty.message)));
    if reconstruction.has_other_counts {
        summary
            .remarks
            .insert(1, "The scheduler's message counts the nodes differently than that state.".to_owned());
    }
    if !reconstruction.deviations.is_empty() {
        explanation.notes.push(format!("The pod is evaluated {}.", reconstruction.deviations));
    }
    if let Some(choice) = explanation.choice.as_mut().filter(|choice| choice.ties.len() > 1) {
        choice.sentence = format!(
            "{} nodes share the highest score; the scheduler can select any of them.",
            choice.ties.len()
        );
    }

    let decision = DecisionReport {
        time: event.at.to_rfc3339_nanos(),
        outcome,
        node: node.map(ToString::to_string),
        certainty: Some(certainty),
        ..DecisionReport::default()
    };
    let has_known_victims = trace.post_filter.is_some() && reconstruction.possible_victims.is_empty();
    let preemption = if has_known_victims { explanation.preemption.take() } else { None };
    Ok(Explanation {
        status,
        next: String::new(),
        queue: None,
        preemption,
        decision: Some(decision),
        ..explanation
    })
}

/// Words a preemption with its victims. The certainty of `decision` is reported elsewhere.
fn preemption_remark(node: &Str, preemption: &Reconstruction, decision: &PodEvent) -> String {
    let pod = preemption.pod();
    let when = time_clause(preemption.gap_start, preemption.at);
    let is_own = preemption.received == decision.received;
    let start = if pod.status.nominated_node_name == *node {
        format!("It preempted again on {node} {when}")
    } else {
        format!("It was nominated to {node} {when}")
    };

    let victims: Vec<String> = preemption.victims.iter().map(|it| it.pod.key().to_string()).collect();
    let others = preemption.before.objects().pods.on_node(node).into_iter();
    let leaving =
        others.filter(|it| it.priority() < pod.priority() && (it.is_terminating() || it.is_preempted()));
    let leaving: Vec<String> = leaving.map(|it| it.key().to_string()).collect();

    let certainty = if is_own { String::new() } else { format!(" ({})", preemption.certainty()) };
    match preemption.trace.preemption() {
        _ if !preemption.possible_victims.is_empty() => {
            let possible = preemption.victims.iter().chain(&preemption.possible_victims);
            let possible: Vec<String> = possible.map(|it| it.pod.key().to_string()).collect();
            format!(
                "{start}, as were other pods. It may have evicted {}: no Event shows that.",
                listed(&possible, MAX_NAMED)
            )
        }
        _ if victims.is_empty() && leaving.is_empty() => {
            format!("{start}. No observed eviction is known to be for it.")
        }
        _ if victims.is_empty() => format!(
            "{start}, to use the capacity of {}, whose termination had already started.",
            listed(&leaving, MAX_NAMED)
        ),
        Some(evidence) => format!("{start}: {}{certainty}.", cycle::preemption(evidence)),
        None => format!("{start}, and evicted {}{certainty}.", listed(&victims, MAX_NAMED)),
    }
}
