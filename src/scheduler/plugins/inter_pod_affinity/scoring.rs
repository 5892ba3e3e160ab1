//! PreScore sums the weights of all matching terms in each domain, and Score reads the sums.
//!
//! Follows `interpodaffinity/scoring.go`.

use std::sync::Arc;

use super::counts::{CountsBuilder, TopologyCounts};
use super::explain::{PodsInDomain, in_domains};
use super::{InterPodAffinity, namespace_labels};
use crate::framework::{
    CycleState, Handle, MAX_NODE_SCORE, NodeInfo, NodeScore, Plugin, PodClass, PodInfo, PreScorePlugin,
    ScoreExtensions, ScorePlugin, Snapshot, Status, WeightedAffinityTerm,
};
use schedscope_api::objects::{Labels, Pod};

/// The sum of the weights by topology pair.
#[derive(Debug)]
struct PreScoreState {
    weights: TopologyCounts,
}

/// An accumulator for the weights of the terms of the incoming pod and the existing pods.
struct TermWeights<'a> {
    builder: CountsBuilder<'a>,
    /// The incoming pod's preferred terms, with namespaces resolved. Anti-affinity weights are negated.
    preferred: Vec<WeightedAffinityTerm>,
    hard_weight: i64,
    namespace: &'a str,
    labels: &'a Labels,
    namespace_labels: Labels,
}

impl TermWeights<'_> {
    fn add_class(&mut self, class: &PodClass) {
        for WeightedAffinityTerm { term, weight } in &self.preferred {
            if term.matches(class.namespace(), class.labels(), &Labels::new()) {
                self.builder.add(term.topology_key(), class, i64::from(*weight));
            }
        }
        let Some(existing) = class.affinity() else { return };
        let required = existing.required_affinity.iter().map(|term| (term, self.hard_weight));
        let required = required.filter(|(_, weight)| *weight > 0);
        let affinity =
            existing.preferred_affinity.iter().map(|weighted| (&weighted.term, i64::from(weighted.weight)));
        let anti = existing
            .preferred_anti_affinity
            .iter()
            .map(|weighted| (&weighted.term, -i64::from(weighted.weight)));
        for (term, weight) in required.chain(affinity).chain(anti) {
            if term.matches(self.namespace, self.labels, &self.namespace_labels) {
                self.builder.add(term.topology_key(), class, weight);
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
        _: &[Arc<NodeInfo>],
    ) -> Status {
        let has_preferred = has_preferred_terms(&pod.pod);
        if self.args.ignore_preferred_terms_of_existing_pods && !has_preferred {
            return Status::skip();
        }
        let incoming = pod.affinity.as_deref();
        if let Some(error) = incoming.and_then(|terms| terms.error.as_ref()) {
            return Status::error(format!("failed to parse pod: {error}"));
        }
        let resolved = |weighted: &WeightedAffinityTerm, sign: i32| WeightedAffinityTerm {
            term: weighted.term.clone().with_selected_namespaces(handle.objects),
            weight: sign.wrapping_mul(weighted.weight),
        };
        let preferred = incoming.map(|terms| {
            let affinity = terms.preferred_affinity.iter().map(|weighted| resolved(weighted, 1));
            affinity
                .chain(terms.preferred_anti_affinity.iter().map(|weighted| resolved(weighted, -1)))
                .collect()
        });
        let metadata = &pod.pod.metadata;
        let mut weights = TermWeights {
            builder: match has_preferred {
                true => CountsBuilder::new(handle.snapshot),
                false => CountsBuilder::on(handle.snapshot, handle.snapshot.list_with_affinity()),
            },
            preferred: preferred.unwrap_or_default(),
            hard_weight: i64::from(self.args.hard_pod_affinity_weight),
            namespace: &metadata.namespace,
            labels: &metadata.labels,
            namespace_labels: namespace_labels(handle.objects, &metadata.namespace),
        };
        let classes = handle.snapshot.pods().classes();
        for class in classes.filter(|class| has_preferred || class.affinity().is_some()) {
            weights.add_class(class);
        }
        if !weights.builder.has_added {
            return Status::skip();
        }
        state.write(self.name(), PreScoreState { weights: weights.builder.finish() });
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
        scores: &mut [NodeScore],
    ) -> Status {
        if state.read::<PreScoreState>().is_none() {
            return not_found();
        }
        let lowest = scores.iter().map(|score| score.score).min().unwrap_or(0);
        let highest = scores.iter().map(|score| score.score).max().unwrap_or(0);
        for score in scores {
            score.score = normalized(score.score - lowest, highest - lowest);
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
