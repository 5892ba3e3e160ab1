//! NodeAffinity: filters nodes by the pod's node selector and required node affinity, and scores them by its
//! preferred terms. The configuration can add terms of both kinds for all pods (`addedAffinity`).
//!
//! Follows `plugins/nodeaffinity/node_affinity.go`.

mod about;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use super::helper::normalize_score::DefaultNormalizer;
use super::helper::signers;
use super::names;
use crate::config::plugin_args::NodeAffinityArgs;
use crate::framework::{
    ActionType, ClusterEventWithHint, CycleState, EnqueueExtensions, EventResource, ExplainPlugin,
    FilterBatch, FilterPlugin, Handle, NodeInfo, NodeList, NodeScores, Plugin, PodDependence, PodInfo,
    PreFilterPlugin, PreFilterResult, PreScorePlugin, QueueingHint, Reason, ReasonCode, ScoreExtensions,
    ScorePlugin, SignFragment, SignPlugin, Status, score_each,
};
use crate::plugins::helper::hints::{Event, Hint, hinted, queue_if};
use schedscope_api::Str;
use schedscope_api::node_selector::{
    METADATA_NAME, NodeRequirement, PreferredSchedulingTerms, RequiredNodeAffinity,
};
use schedscope_api::objects::{self, Node, NodeSelectorTerm, Pod};

const REASON_POD: Reason =
    Reason::fixed(ReasonCode::NodeAffinityMismatch, "node(s) didn't match Pod's node affinity/selector");
const REASON_ENFORCED: Reason =
    Reason::fixed(ReasonCode::AddedAffinityMismatch, "node(s) didn't match scheduler-enforced node affinity");
const REASON_CONFLICT: Reason = Reason::fixed(ReasonCode::AffinityConflict, "pod affinity terms conflict");

#[derive(Clone, Debug)]
pub struct NodeAffinity {
    added: Arc<NodeAffinityArgs>,
    // Created once, because Filter returns one of these for most nodes.
    mismatch: Status,
    enforced_mismatch: Status,
}

/// The pod's parsed node selector and required node affinity.
#[derive(Debug)]
struct PreFilterState {
    required: RequiredNodeAffinity,
    /// The same, entry by entry. It is parsed when evidence is first requested.
    entries: OnceLock<Vec<Arc<NodeRequirement>>>,
}

impl PreFilterState {
    fn of(pod: &Pod) -> Self {
        Self { required: RequiredNodeAffinity::of(pod), entries: OnceLock::new() }
    }
}

/// The pod's parsed preferred terms.
#[derive(Debug)]
struct PreScoreState {
    preferred: Option<PreferredSchedulingTerms>,
}

impl Default for NodeAffinity {
    fn default() -> Self {
        Self::new(NodeAffinityArgs::default())
    }
}

fn affinity_of(pod: &Pod) -> Option<&objects::NodeAffinity> {
    pod.spec.affinity.as_ref()?.node_affinity.as_ref()
}

fn preferred_of(pod: &Pod) -> Result<Option<PreferredSchedulingTerms>, Status> {
    let preferred = affinity_of(pod).map(|affinity| &affinity.preferred).filter(|terms| !terms.is_empty());
    preferred.map(|terms| PreferredSchedulingTerms::new(terms, "")).transpose().map_err(Status::error)
}

/// Returns the node names to which a term is restricted by `metadata.name`, or `None` if it is not
/// restricted.
fn node_names(term: &NodeSelectorTerm) -> Option<BTreeSet<Str>> {
    let by_name =
        |field: &&objects::NodeSelectorRequirement| field.key == METADATA_NAME && field.operator == "In";
    let sets =
        term.match_fields.iter().filter(by_name).map(|field| {
            field.values.iter().map(|value| Str::from(value.as_str())).collect::<BTreeSet<Str>>()
        });
    sets.reduce(|names, other| names.intersection(&other).cloned().collect())
}

impl NodeAffinity {
    /// Creates the plugin with the given arguments.
    pub fn new(args: NodeAffinityArgs) -> Self {
        let named = |reason| Status::unresolvable(reason).with_plugin(names::NODE_AFFINITY);
        Self { added: Arc::new(args), mismatch: named(REASON_POD), enforced_mismatch: named(REASON_ENFORCED) }
    }

    fn after_node_change(&self, pod: &Pod, event: Event<'_>) -> Hint {
        let (old, new) = event.changed::<Node>()?;
        if self.added.added_required.as_ref().is_some_and(|added| !added.matches(new)) {
            return Ok(QueueingHint::QueueSkip);
        }
        let required = RequiredNodeAffinity::of(pod);
        queue_if(required.try_matches(new)? && !old.map_or(Ok(false), |old| required.try_matches(old))?)
    }
}

impl Plugin for NodeAffinity {
    fn name(&self) -> &'static str {
        names::NODE_AFFINITY
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_pre_score: PreScorePlugin,
        as_score: ScorePlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_explain: ExplainPlugin,
    }
}

impl PreFilterPlugin for NodeAffinity {
    fn pre_filter(
        &self,
        _: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let required = affinity_of(&pod.pod).and_then(|affinity| affinity.required.as_ref());
        if required.is_none() && self.added.added_required.is_none() && pod.pod.spec.node_selector.is_empty()
        {
            return (None, Status::skip());
        }
        state.write(self.name(), PreFilterState::of(&pod.pod));

        // The terms are ORed, so the search is narrowed only if every term is restricted to node names.
        let terms = required.map_or(&[][..], |required| &required.node_selector_terms);
        let Some(by_term) = terms.iter().map(node_names).collect::<Option<Vec<_>>>() else {
            return (None, Status::SUCCESS);
        };
        if by_term.is_empty() {
            return (None, Status::SUCCESS);
        }

        let node_names: BTreeSet<Str> = by_term.into_iter().flatten().collect();
        if node_names.is_empty() {
            return (None, Status::unresolvable(REASON_CONFLICT));
        }
        (Some(PreFilterResult { node_names }), Status::SUCCESS)
    }
}

impl FilterPlugin for NodeAffinity {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let Some(node) = node.node() else { return self.mismatch.clone() };
        if self.added.added_required.as_ref().is_some_and(|added| !added.matches(node)) {
            return self.enforced_mismatch.clone();
        }
        let matches = match state.read::<PreFilterState>() {
            Some(state) => state.required.matches(node),
            // PreFilter is not enabled for this plugin.
            None => RequiredNodeAffinity::of(&pod.pod).matches(node),
        };
        if matches { Status::SUCCESS } else { self.mismatch.clone() }
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let Some(PreFilterState { required, .. }) = state.read() else {
            return batch.filter_each(|node| self.filter(handle, state, pod, node));
        };
        let labels = handle.snapshot.labels();
        let added = self.added.added_required.iter().map(|added| labels.matching_selector(added));
        let matching: Vec<_> = added.chain([labels.matching_required(required)]).collect();
        batch.filter_by_membership(&matching, |node| self.filter(handle, state, pod, node));
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

impl PreScorePlugin for NodeAffinity {
    fn pre_score(&self, _: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, _: NodeList<'_>) -> Status {
        match preferred_of(&pod.pod) {
            Err(status) => status,
            Ok(None) if self.added.added_preferred.is_none() => Status::skip(),
            Ok(preferred) => {
                state.write(self.name(), PreScoreState { preferred });
                Status::SUCCESS
            }
        }
    }
}

impl ScorePlugin for NodeAffinity {
    fn score(
        &self,
        _: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let Some(node) = node.node() else { return Ok(0) };
        let score = |terms: &PreferredSchedulingTerms| terms.score(node);
        let added = self.added.added_preferred.as_ref().map_or(0, score);
        let pod_score = match state.read::<PreScoreState>() {
            Some(state) => state.preferred.as_ref().map_or(0, score),
            // PreScore is not enabled for this plugin.
            None => preferred_of(&pod.pod)?.as_ref().map_or(0, score),
        };
        Ok(added + pod_score)
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let Some(PreScoreState { preferred }) = state.read() else {
            return score_each(self, handle, state, pod, NodeList::at(handle.snapshot.list(), positions));
        };

        let mut scores = vec![0; positions.len()];
        for (term, weight) in self.added.added_preferred.iter().chain(preferred).flat_map(|it| it.terms()) {
            let matching = handle.snapshot.labels().matching_term(term);
            for (score, position) in scores.iter_mut().zip(positions) {
                *score += if matching.contains(*position) { *weight } else { 0 };
            }
        }
        Ok(NodeScores::Each(scores))
    }

    fn score_extensions(&self) -> Option<&dyn ScoreExtensions> {
        Some(&DefaultNormalizer { reverse: false })
    }
}

impl EnqueueExtensions for NodeAffinity {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let plugin = self.clone();
        let actions = ActionType::ADD | ActionType::UPDATE_NODE_LABEL;
        vec![hinted(EventResource::Node, actions, move |pod, event| plugin.after_node_change(pod, event))]
    }
}

impl SignPlugin for NodeAffinity {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        let selector = signers::fragment(signers::NODE_SELECTOR, &pod.spec.node_selector)?;
        Ok(vec![signers::node_affinity(pod)?, selector])
    }
}

#[cfg(test)]
mod tests {

    use serde_json::json;

    use super::*;
    use crate::plugins::fixtures::{filter, fixture, hint, node_object, pod, pod_info, scores};
    use schedscope_api::Object;

    const SSD: &str = "{metadata: {name: ssd, labels: {disk: ssd, gen: '7'}}}";
    const HDD: &str = "{metadata: {name: hdd, labels: {disk: hdd}}}";

    fn requires(terms: &str) -> String {
        format!(
            "{{metadata: {{uid: a}}, spec: {{affinity: {{nodeAffinity: \
             {{requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: [{terms}]}}}}}}}}}}"
        )
    }

    fn prefers(terms: &str) -> String {
        format!(
            "{{spec: {{affinity: {{nodeAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: \
             [{terms}]}}}}}}}}"
        )
    }

    fn with_added(args: &serde_json::Value) -> NodeAffinity {
        NodeAffinity::new(NodeAffinityArgs::from_value(Some(args), "").unwrap())
    }

    #[test]
    fn selector_and_required_terms_must_both_match() {
        let rejected = Status::unresolvable("node(s) didn't match Pod's node affinity/selector")
            .with_plugin("NodeAffinity");
        let run = |pod: &str| filter(&NodeAffinity::default(), pod, &[SSD, HDD], &[]);
        assert_eq!(run("{}"), Err(Status::skip()));
        assert_eq!(run("{spec: {nodeSelector: {disk: ssd}}}"), Ok(vec![Status::SUCCESS, rejected.clone()]));
        let any_disk = requires("{matchExpressions: [{key: disk, operator: Exists}]}");
        assert_eq!(run(&any_disk), Ok(vec![Status::SUCCESS; 2]));
        let newer = requires("{matchExpressions: [{key: gen, operator: Gt, values: ['5']}]}");
        assert_eq!(run(&newer), Ok(vec![Status::SUCCESS, rejected.clone()]));
        let both = newer.replace("spec: {", "spec: {nodeSelector: {disk: hdd}, ");
        assert_eq!(run(&both), Ok(vec![rejected.clone(); 2]));
        // An empty term list matches no node, and neither does an invalid term.
        assert_eq!(run(&requires("")), Ok(vec![rejected.clone(); 2]));
        let negative = requires("{matchExpressions: [{key: gen, operator: Gt, values: ['-5']}]}");
        assert_eq!(run(&negative), Ok(vec![rejected; 2]));
    }

    #[test]
    fn node_name_fields_narrow_the_search() {
        let fixture = fixture(&[SSD, HDD], &[]);
        let run = |terms: &str| {
            let pod = pod_info(&requires(terms));
            NodeAffinity::default().pre_filter(&fixture.handle(), &mut CycleState::new(), &pod, &[])
        };
        let named = |names: &[&str]| Some(names.iter().map(|name| Str::from(*name)).collect::<BTreeSet<_>>());
        let names = |terms: &str| run(terms).0.map(|result| result.node_names);
        let on = |name: &str| format!("{{key: metadata.name, operator: In, values: [{name}]}}");
        let a = on("ssd");
        let b = on("missing");
        assert_eq!(names(&format!("{{matchFields: [{a}]}}")), named(&["ssd"]));
        assert_eq!(
            names(&format!("{{matchFields: [{a}]}}, {{matchFields: [{b}]}}")),
            named(&["missing", "ssd"])
        );
        // A term that names no node makes all nodes eligible.
        let other = "{matchExpressions: [{key: disk, operator: Exists}]}";
        assert_eq!(names(&format!("{{matchFields: [{a}]}}, {other}")), None);
        // Within a term all fields must match.
        assert_eq!(
            run(&format!("{{matchFields: [{a}, {b}]}}")),
            (None, Status::unresolvable("pod affinity terms conflict"))
        );
    }

    #[test]
    fn weights_of_matching_terms_are_scaled_to_100() {
        let term = |weight: i32, disk: &str| {
            format!(
                "{{weight: {weight}, preference: {{matchExpressions: [{{key: disk, operator: In, values: \
                 [{disk}]}}]}}}}"
            )
        };
        let run = |pod: &str| scores(&NodeAffinity::default(), pod, &[SSD, HDD], &[]);
        assert_eq!(run("{}"), Err(Status::skip()));
        let pod = prefers(&format!("{}, {}", term(2, "ssd"), term(8, "hdd")));
        assert_eq!(run(&pod), Ok(vec![(2, 25), (8, 100)]));
        assert_eq!(run(&prefers(&term(2, "none"))), Ok(vec![(0, 0), (0, 0)]));
        // An invalid preferred term is an error.
        let negative =
            "{weight: 1, preference: {matchExpressions: [{key: gen, operator: Lt, values: ['-5']}]}}";
        let error = run(&prefers(negative)).unwrap_err();
        assert!(
            error.is_error()
                && error.message().starts_with("[0].matchExpressions[0].values[0][gen]: Invalid")
        );
    }

    #[test]
    fn added_affinity_applies_to_every_pod() {
        let expression =
            |disk| json!({"matchExpressions": [{"key": "disk", "operator": "In", "values": [disk]}]});
        let plugin = with_added(&json!({"addedAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [expression("ssd")]},
            "preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 5, "preference": expression("hdd")}],
        }}));
        let enforced = Status::unresolvable("node(s) didn't match scheduler-enforced node affinity")
            .with_plugin("NodeAffinity");
        assert_eq!(filter(&plugin, "{}", &[SSD, HDD], &[]), Ok(vec![Status::SUCCESS, enforced]));
        assert_eq!(scores(&plugin, "{}", &[SSD, HDD], &[]), Ok(vec![(0, 0), (5, 100)]));
    }

    #[test]
    fn node_event_requeues_the_pod_only_if_the_node_starts_to_match() {
        use QueueingHint::{Queue, QueueSkip};
        let waiting = pod(&requires("{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}"));
        let ssd = node_object(SSD);
        let hdd = node_object(HDD);
        let plugin = NodeAffinity::default();
        let run = |old: Option<&Object>, new| hint(&plugin, 0, &waiting, old, Some(new));
        assert_eq!(run(None, &ssd), Ok(Queue));
        assert_eq!(run(None, &hdd), Ok(QueueSkip));
        assert_eq!(run(Some(&hdd), &ssd), Ok(Queue));
        assert_eq!(run(Some(&ssd), &ssd), Ok(QueueSkip));
        assert_eq!(run(Some(&ssd), &hdd), Ok(QueueSkip));
        let term = json!({"matchExpressions": [{"key": "disk", "operator": "In", "values": ["hdd"]}]});
        let strict = with_added(&json!({"addedAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}));
        assert_eq!(hint(&strict, 0, &waiting, None, Some(&ssd)), Ok(QueueSkip));
    }
}
