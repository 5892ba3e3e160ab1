//! PreFilter counts the matching pods in each topology domain, and Filter checks each node against the
//! counts.
//!
//! Follows `interpodaffinity/filtering.go`.

use std::any::Any;
use std::sync::Arc;

use super::counts::{CountsBuilder, TopologyCounts};
use super::explain::{AffinityOnNode, in_domains};
use super::{InterPodAffinity, matches_all_terms, namespace_labels};
use crate::framework::topology::Domain;
use crate::framework::wording::text::summary;
use crate::framework::{
    AffinityTerm, CycleState, FilterBatch, FilterPlugin, Handle, LabelBits, NodeInfo, Plugin,
    PodAffinityTerms, PodDependence, PodInfo, PreFilterExtensions, PreFilterPlugin, PreFilterResult,
    Snapshot, StateDescription, Status,
};
use schedscope_api::objects::Labels;

/// The counts of matching pods on all nodes. A clone for a dry run shares the counts and stores only its
/// changes.
#[derive(Clone, Debug)]
struct PreFilterState {
    /// Pods whose anti-affinity the pod violates.
    existing_anti_affinity: TopologyCounts,
    /// Pods that match all of the pod's required affinity terms, once for each term.
    affinity: TopologyCounts,
    /// Pods that match one of the pod's required anti-affinity terms.
    anti_affinity: TopologyCounts,
    terms: Arc<IncomingTerms>,
}

/// The required terms of the pod to schedule, with the namespaces that they select.
#[derive(Debug)]
struct IncomingTerms {
    affinity: Vec<AffinityTerm>,
    anti_affinity: Vec<AffinityTerm>,
    namespace_labels: Labels,
    /// Whether the pod matches its own affinity terms.
    matches_own_terms: bool,
}

impl PreFilterState {
    fn new(handle: &Handle<'_>, pod: &PodInfo, terms: IncomingTerms) -> Self {
        let snapshot = handle.snapshot;
        let metadata = &pod.pod.metadata;
        let mut existing = CountsBuilder::on(snapshot, snapshot.list_with_required_anti_affinity());
        let mut affinity = CountsBuilder::new(snapshot);
        let mut anti_affinity = CountsBuilder::new(snapshot);
        for term in &terms.affinity {
            affinity.register_key(term.topology_key());
        }

        let pods = snapshot.pods();
        for class in pods.candidates_with_terms_for(&metadata.namespace, &metadata.labels) {
            for term in class.key().affinity().map_or(&[][..], |terms| &terms.required_anti_affinity) {
                if term.matches(&metadata.namespace, &metadata.labels, &terms.namespace_labels) {
                    existing.add(term.topology_key(), class, 1);
                }
            }
        }

        for class in terms.affinity.first().map(|term| pods.candidates_of(term)).unwrap_or_default() {
            if matches_all_terms(&terms.affinity, class.key().namespace(), class.key().labels()) {
                for term in &terms.affinity {
                    affinity.add(term.topology_key(), class, 1);
                }
            }
        }

        for term in &terms.anti_affinity {
            for class in pods.candidates_of(term) {
                if term.matches(class.key().namespace(), class.key().labels(), &Labels::new()) {
                    anti_affinity.add(term.topology_key(), class, 1);
                }
            }
        }

        Self {
            existing_anti_affinity: existing.finish(),
            affinity: affinity.finish(),
            anti_affinity: anti_affinity.finish(),
            terms: Arc::new(terms),
        }
    }

    /// Updates the counts for adding `other` to the node (`change` is 1) or removing it (-1).
    fn update(&mut self, snapshot: &Snapshot, pod: &PodInfo, other: &PodInfo, node: &NodeInfo, change: i64) {
        let incoming = &pod.pod.metadata;
        let existing_pod = &other.pod.metadata;
        let terms = Arc::clone(&self.terms);

        let no_terms = PodAffinityTerms::default();
        for term in &other.affinity.as_deref().unwrap_or(&no_terms).required_anti_affinity {
            if term.matches(&incoming.namespace, &incoming.labels, &terms.namespace_labels) {
                self.existing_anti_affinity.add(snapshot, term.topology_key(), node, change);
            }
        }

        if matches_all_terms(&terms.affinity, &existing_pod.namespace, &existing_pod.labels) {
            for term in &terms.affinity {
                self.affinity.add(snapshot, term.topology_key(), node, change);
            }
        }

        for term in &terms.anti_affinity {
            if term.matches(&existing_pod.namespace, &existing_pod.labels, &Labels::new()) {
                self.anti_affinity.add(snapshot, term.topology_key(), node, change);
            }
        }
    }

    fn is_affinity_satisfied(&self, node: &NodeInfo, position: Option<usize>) -> bool {
        let mut all_terms_match = true;
        for (domains, counts) in self.affinity.keys() {
            match domains.of(node, position) {
                Domain::Absent => return false,
                Domain::Known(domain) => all_terms_match &= counts.get(domain) > 0,
                Domain::Foreign => all_terms_match = false,
            }
        }
        // The first pod of a group with affinity to itself must be schedulable somewhere.
        all_terms_match || self.affinity.is_empty() && self.terms.matches_own_terms
    }
}

impl PreFilterPlugin for InterPodAffinity {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let incoming = pod.affinity.as_deref();
        if let Some(error) = incoming.and_then(|terms| terms.error.as_ref()) {
            return (None, Status::unresolvable(format!("parsing pod: {error}")));
        }

        let resolved = |terms: &[AffinityTerm]| -> Vec<AffinityTerm> {
            terms.iter().map(|term| self.resolve(term, handle.objects)).collect()
        };
        let affinity = incoming.map(|terms| resolved(&terms.required_affinity)).unwrap_or_default();
        let anti_affinity = incoming.map(|terms| resolved(&terms.required_anti_affinity)).unwrap_or_default();
        let metadata = &pod.pod.metadata;
        let terms = IncomingTerms {
            matches_own_terms: matches_all_terms(&affinity, &metadata.namespace, &metadata.labels),
            affinity,
            anti_affinity,
            namespace_labels: namespace_labels(handle.objects, &metadata.namespace),
        };

        let has_terms = !terms.affinity.is_empty() || !terms.anti_affinity.is_empty();
        let counted = PreFilterState::new(handle, pod, terms);
        if !has_terms && counted.existing_anti_affinity.is_empty() {
            return (None, Status::skip());
        }

        state.write(self.name(), counted);
        (None, Status::SUCCESS)
    }

    fn pre_filter_extensions(&self) -> Option<&dyn PreFilterExtensions> {
        Some(self)
    }
}

fn not_found() -> Status {
    Status::error("error reading \"PreFilterInterPodAffinity\" from cycleState: not found")
}

impl PreFilterExtensions for InterPodAffinity {
    fn add_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_add: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        let Some(counted) = state.read_mut::<PreFilterState>() else { return not_found() };
        counted.update(handle.snapshot, pod_to_schedule, pod_to_add, node, 1);
        Status::SUCCESS
    }

    fn remove_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_remove: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        let Some(counted) = state.read_mut::<PreFilterState>() else { return not_found() };
        counted.update(handle.snapshot, pod_to_schedule, pod_to_remove, node, -1);
        Status::SUCCESS
    }
}

impl FilterPlugin for InterPodAffinity {
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
        let Some(counted) = state.read::<PreFilterState>() else { return not_found() };
        let position = handle.snapshot.position_of(node);
        if !counted.is_affinity_satisfied(node, position) {
            self.affinity.clone()
        } else if counted.anti_affinity.is_any_positive(node, position) {
            self.anti_affinity.clone()
        } else if counted.existing_anti_affinity.is_any_positive(node, position) {
            self.existing_anti_affinity.clone()
        } else {
            Status::SUCCESS
        }
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let filter = |node: &NodeInfo| self.filter(handle, state, pod, node);
        let Some(counted) = state.read::<PreFilterState>() else { return batch.filter_each(filter) };

        // The status depends on whether the node has each affinity key, and on which of its domains have pods.
        let with_keys = counted.affinity.keys().map(|(domains, _)| domains.labeled().clone());
        let all_counts = [&counted.affinity, &counted.anti_affinity, &counted.existing_anti_affinity];
        let with_pods = all_counts.into_iter().flat_map(TopologyCounts::keys).map(|(domains, counts)| {
            domains.groups().select_among(batch.remaining(), |domain| counts.get(domain) > 0)
        });
        let checks: Vec<_> = with_keys.chain(with_pods).collect();
        batch.filter_by_membership(&checks, filter);
    }

    fn pod_dependence<'a>(&self, state: &'a CycleState, pod: &'a PodInfo) -> PodDependence<'a> {
        let Some(PreFilterState { terms, .. }) = state.read() else { return PodDependence::All };
        let own_terms = terms.affinity.iter().chain(&terms.anti_affinity);
        let needed: Vec<LabelBits> =
            own_terms.map(|term| LabelBits::needed_by_parsed(term.selector())).collect();
        let incoming = &pod.pod.metadata;
        let rejects = |term: &AffinityTerm| {
            term.matches(&incoming.namespace, &incoming.labels, &terms.namespace_labels)
        };
        PodDependence::Counted(Box::new(move |summary, other| {
            needed.iter().any(|labels| summary.label_bits.may_have(*labels))
                || summary.has_required_anti_affinity
                    && other.affinity.iter().flat_map(|it| &it.required_anti_affinity).any(rejects)
        }))
    }
}

/// Returns the inputs of the Filter checks for a node, or `None` if the plugin was skipped.
pub fn explain_affinity(state: &CycleState, snapshot: &Snapshot, node: &NodeInfo) -> Option<AffinityOnNode> {
    let position = snapshot.position(node.name());
    let counted = state.read::<PreFilterState>()?;
    let with_key = |terms: &[AffinityTerm], key: &str| {
        terms.iter().filter(|term| term.topology_key().as_ref() == key).count()
    };
    let terms = &counted.terms;
    Some(AffinityOnNode {
        affinity: in_domains(&counted.affinity, position, |key| with_key(&terms.affinity, key)),
        may_be_first: counted.affinity.is_empty() && terms.matches_own_terms,
        anti_affinity: in_domains(&counted.anti_affinity, position, |key| {
            with_key(&terms.anti_affinity, key)
        }),
        existing_anti_affinity: in_domains(&counted.existing_anti_affinity, position, |_| 0),
    })
}

/// Describes the state that PreFilter writes, or returns `None` for other data.
pub(super) fn describe(data: &dyn Any) -> Option<StateDescription> {
    let PreFilterState { existing_anti_affinity, affinity, anti_affinity, terms } = data.downcast_ref()?;
    let rules = [("join", affinity), ("avoid", anti_affinity), ("excluded from", existing_anti_affinity)];
    let rules = rules.into_iter().filter_map(|(verb, counts)| Some(format!("{verb} {}", counts.summary()?)));
    let mut description =
        StateDescription::new("PreFilterInterPodAffinity", summary(rules, "no pod matches"));
    affinity.describe(&mut description, "affinityCounts", "pods that match all of the pod's affinity terms");
    anti_affinity.describe(&mut description, "antiAffinityCounts", "pods that match an anti-affinity term");
    let meaning = "pods whose anti-affinity matches the pod";
    existing_anti_affinity.describe(&mut description, "existingAntiAffinityCounts", meaning);
    let lists =
        [("RequiredAffinityTerms", &terms.affinity), ("RequiredAntiAffinityTerms", &terms.anti_affinity)];
    for (label, list) in lists.into_iter().filter(|(_, list)| !list.is_empty()) {
        description.list(label, "", list, |rows, term| rows.field(term.topology_key(), term.selector()));
    }
    Some(description)
}
