//! PreScore sums the weights of all matching terms in each domain, and Score reads the sums.
//!
//! Follows `interpodaffinity/scoring.go`.

use std::any::Any;
use std::sync::Arc;

use super::counts::{CountsBuilder, TopologyCounts};
use super::explain::{PodsInDomain, in_domains};
use super::{InterPodAffinity, namespace_labels};
use crate::framework::index::PodClass;
use crate::framework::wording::text::short_key;
use crate::framework::{
    AffinityTerm, CycleState, ExplainContext, Handle, MAX_NODE_SCORE, NodeInfo, NodeList, NodeScores, Plugin,
    PodAffinityTerms, PodInfo, PodTerm, PreScorePlugin, ScoreExtensions, ScoreOrigin, ScorePlugin, ScoreTerm,
    Snapshot, StateDescription, Status, WeightedAffinityTerm,
};
use schedscope_api::objects::{Labels, Pod};

/// The sum of the weights by topology pair.
#[derive(Debug)]
struct PreScoreState {
    weights: TopologyCounts,
    /// The labels of the incoming pod's namespace, which explanations cannot look up.
    namespace_labels: Labels,
}

/// Adds the weights of the incoming pod's preferred terms for the existing pods that they match.
fn add_incoming_terms(
    plugin: &InterPodAffinity,
    handle: &Handle<'_>,
    terms: &PodAffinityTerms,
    weights: &mut CountsBuilder<'_>,
) {
    for (list, sign) in [(&terms.preferred_affinity, 1_i32), (&terms.preferred_anti_affinity, -1)] {
        for WeightedAffinityTerm { term, weight } in list {
            let term = plugin.resolve(term, handle.objects);
            for class in handle.snapshot.pods().candidates_of(&term) {
                if term.matches(class.key().namespace(), class.key().labels(), &Labels::new()) {
                    weights.add(term.topology_key(), class, i64::from(sign.wrapping_mul(*weight)));
                }
            }
        }
    }
}

/// Visits each term of the existing pods that matches the incoming pod, with its signed weight. A required affinity
/// term has the weight `hard_weight`.
fn for_each_existing_term(
    snapshot: &Snapshot,
    pod: &Pod,
    namespace_labels: &Labels,
    hard_weight: i64,
    mut visit: impl FnMut(&PodClass, &AffinityTerm, i64),
) {
    let namespace = &pod.metadata.namespace;
    let labels = &pod.metadata.labels;

    for class in snapshot.pods().candidates_with_terms_for(namespace, labels) {
        let Some(existing) = class.key().affinity() else { continue };
        let required = existing.required_affinity.iter().map(|term| (term, hard_weight));
        let required = required.filter(|(_, weight)| *weight > 0);
        let affinity = existing.preferred_affinity.iter().map(|it| (&it.term, i64::from(it.weight)));
        let anti_affinity =
            existing.preferred_anti_affinity.iter().map(|it| (&it.term, -i64::from(it.weight)));

        for (term, weight) in required.chain(affinity).chain(anti_affinity) {
            if term.matches(namespace, labels, namespace_labels) {
                visit(class, term, weight);
            }
        }
    }
}

fn has_preferred_terms(pod: &Pod) -> bool {
    let affinity = pod.spec.affinity.as_ref();
    let affinities = affinity.map(|affinity| [&affinity.pod_affinity, &affinity.pod_anti_affinity]);
    affinities.into_iter().flatten().flatten().any(|affinity| !affinity.preferred.is_empty())
}

impl PreScorePlugin for InterPodAffinity {
    fn pre_score(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: NodeList<'_>,
    ) -> Status {
        let has_preferred = has_preferred_terms(&pod.pod);
        if self.args.ignore_preferred_terms_of_existing_pods && !has_preferred {
            return Status::skip();
        }
        let incoming = pod.affinity.as_deref();
        if let Some(error) = incoming.and_then(|terms| terms.error.as_ref()) {
            return Status::error(format!("failed to parse pod: {error}"));
        }

        let listed = if has_preferred { None } else { handle.snapshot.list_with_affinity() };
        let mut weights = CountsBuilder::on(handle.snapshot, listed);
        if let Some(terms) = incoming {
            add_incoming_terms(self, handle, terms, &mut weights);
        }

        let namespace_labels = namespace_labels(handle.objects, &pod.pod.metadata.namespace);
        let hard_weight = i64::from(self.args.hard_pod_affinity_weight);
        for_each_existing_term(
            handle.snapshot,
            &pod.pod,
            &namespace_labels,
            hard_weight,
            |class, term, weight| {
                weights.add(term.topology_key(), class, weight);
            },
        );

        let weights = weights.finish();
        if weights.is_empty() {
            return Status::skip();
        }
        state.write(self.name(), PreScoreState { weights, namespace_labels });
        Status::SUCCESS
    }
}

fn not_found() -> Status {
    Status::error("failed to read \"PreScoreInterPodAffinity\" from cycleState: not found")
}

impl ScorePlugin for InterPodAffinity {
    fn score(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let state = state.read::<PreScoreState>().ok_or_else(not_found)?;
        Ok(state.weights.sum(node, handle.snapshot.position_of(node)))
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let state = state.read::<PreScoreState>().ok_or_else(not_found)?;
        let nodes = handle.snapshot.list();
        let sum = |&position: &usize| state.weights.sum(&nodes[position], Some(position));
        Ok(NodeScores::Each(positions.iter().map(sum).collect()))
    }

    fn score_extensions(&self) -> Option<&dyn ScoreExtensions> {
        Some(self)
    }
}

impl ScoreExtensions for InterPodAffinity {
    /// Scales the lowest score to 0 and the highest to 100. If all scores are equal, all become 0.
    fn normalize_score(
        &self,
        _: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        _: NodeList<'_>,
        scores: &mut [i64],
    ) -> Status {
        if state.read::<PreScoreState>().is_none() {
            return not_found();
        }

        let lowest = scores.iter().copied().min().unwrap_or(0);
        let highest = scores.iter().copied().max().unwrap_or(0);
        for score in scores {
            *score = normalized(*score - lowest, highest - lowest);
        }
        Status::SUCCESS
    }
}

/// Returns `part` as a percentage of `whole`, computed in floating point like upstream and truncated.
fn normalized(part: i64, whole: i64) -> i64 {
    if whole > 0 { (MAX_NODE_SCORE as f64 * (part as f64 / whole as f64)) as i64 } else { 0 }
}

/// Returns the sums of weights in the node's domains, which add up to its raw score, or `None` if the plugin
/// was skipped.
pub fn explain_affinity_score(
    state: &CycleState,
    snapshot: &Snapshot,
    node: &NodeInfo,
) -> Option<Vec<PodsInDomain>> {
    let state = state.read::<PreScoreState>()?;
    Some(in_domains(&state.weights, snapshot.position(node.name()), |_| 0))
}

/// Returns the pod's preferred terms, and the terms of existing pods that match it.
pub(super) fn score_terms(context: &ExplainContext<'_>, hard_weight: i64) -> Vec<ScoreTerm> {
    let describe = |term: &AffinityTerm, is_anti: bool| {
        let kind = if is_anti { "anti-affinity" } else { "affinity" };
        format!("{kind} to {} by {}", term.selector(), short_key(term.topology_key()))
    };

    let mut terms = Vec::new();
    if let Some(own) = &context.pod.affinity {
        for (position, preferred) in own.preferred_affinity.iter().enumerate() {
            let origin = ScoreOrigin::Pod(PodTerm::PodAffinity(position));
            terms.push(ScoreTerm::new(origin, describe(&preferred.term, false)));
        }
        for (position, preferred) in own.preferred_anti_affinity.iter().enumerate() {
            let origin = ScoreOrigin::Pod(PodTerm::PodAntiAffinity(position));
            terms.push(ScoreTerm::new(origin, describe(&preferred.term, true)));
        }
    }
    let n_own = terms.len();

    let Some(state) = context.state.read::<PreScoreState>() else { return terms };
    let pod = &context.pod.pod;
    for_each_existing_term(
        context.snapshot,
        pod,
        &state.namespace_labels,
        hard_weight,
        |class, term, weight| {
            let Some(other) = member_of(class, context.snapshot) else { return };
            let found = ScoreTerm::new(ScoreOrigin::OtherPod(Arc::clone(other)), describe(term, weight < 0));

            // The other replicas repeat the pod's own terms.
            let is_replica = other.metadata.controller() == pod.metadata.controller();
            if !(is_replica && terms[..n_own].iter().any(|own| own.rule == found.rule)) {
                terms.push(found);
            }
        },
    );
    terms
}

fn member_of<'s>(class: &PodClass, snapshot: &'s Snapshot) -> Option<&'s Arc<Pod>> {
    let (position, _) = class.nodes().next()?;
    let mut pods = snapshot.list().get(position)?.pods().iter().map(|info| &info.pod);
    pods.find(|pod| {
        pod.metadata.namespace == *class.key().namespace() && pod.metadata.labels == *class.key().labels()
    })
}

/// Describes the state that PreScore writes, or returns `None` for other data.
pub(super) fn describe(data: &dyn Any) -> Option<StateDescription> {
    let PreScoreState { weights, .. } = data.downcast_ref()?;
    let summary =
        weights.summary().map_or_else(|| "all weights add up to 0".into(), |it| format!("weights for {it}"));
    let mut description = StateDescription::new("PreScoreInterPodAffinity", summary);
    weights.describe(&mut description, "topologyScore", "the sum of the weights of matching terms");
    Some(description)
}
