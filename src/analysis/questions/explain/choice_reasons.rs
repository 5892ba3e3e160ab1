//! Words the rule and the filters behind the selection of a node.

use schedscope_api::Str;
use schedscope_api::lifecycle::NodeOutage;
use schedscope_api::node_selector::{ParsedNodeSelector, required_terms};
use schedscope_api::objects::{Node, NodeSelector, NodeSelectorTerm, Pod};
use schedscope_api::url::mask_urls;
use schedscope_scheduler::framework::{ScoreRule, ScoreTerm};
use schedscope_scheduler::plugins::helper::demands::requested;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::CycleTrace;

use crate::cluster::node_outage::has_outage;
use crate::traces::{FilterSummary, OriginReport};
use crate::wording::selectors::describe_term;
use crate::wording::{counted, listed};

/// Maximum number of reasons, rules or resources in a sentence.
const MAX_NAMED: usize = 3;
const CONTROL_PLANE_LABEL: &str = "node-role.kubernetes.io/control-plane";

/// Returns the sentences that explain a selection: the rule behind the `decisive` plugin, what the filters have left, and what
/// commonly surprises about either.
pub(super) fn reasons(trace: &CycleTrace, decisive: Option<&str>) -> Vec<String> {
    let mut sentences = Vec::new();

    if let Some(plugin) = decisive {
        let terms = trace.score_terms(plugin);
        let mut rules: Vec<String> = terms.iter().map(|term| OriginReport::from(term).description).collect();
        rules.dedup();
        sentences.push(format!("{plugin} decides, by {}.", listed(&rules, MAX_NAMED)));
        sentences.extend(terms.first().and_then(|term| allocation(trace, term)));
    }

    if let Some(rejections) = rejections(trace) {
        let n_feasible = trace.filter.as_ref().map_or(0, |filter| filter.n_feasible());
        let nodes = counted(trace.nodes().len(), "node");
        sentences.push(format!(
            "The filters leave {n_feasible} of {nodes}, and reject the others for {rejections}."
        ));
    }

    if let Some(node) = trace.selected_node().and_then(|name| trace.snapshot.get(name)?.node()) {
        let pod = &trace.pod_info.pod;
        let admissions =
            [tolerated_outage(node), alternative_term(pod, node), untainted_control_plane(trace, node)];
        sentences.extend(admissions.into_iter().flatten());
    }
    sentences.extend(pinning_claims(trace));
    sentences.extend(misnamed_image(trace));
    sentences
}

/// Returns a sentence if the node is cordoned or not ready, and is feasible only because the pod tolerates that, for
/// example with a toleration that has no key.
fn tolerated_outage(node: &Node) -> Option<String> {
    let states = [(NodeOutage::Cordon, "cordoned"), (NodeOutage::NotReady, "not ready")];
    let (_, state) = states.into_iter().find(|(outage, _)| has_outage(node, *outage))?;
    Some(format!("{} is {state}, but the pod tolerates that.", node.name()))
}

/// Returns a sentence if the node fails one of the pod's required `nodeSelectorTerms`. The terms are ORed, but users
/// often expect that all of them must match.
fn alternative_term(pod: &Pod, node: &Node) -> Option<String> {
    let terms = required_terms(pod);
    let matches = |term: &NodeSelectorTerm| {
        let alone = NodeSelector { node_selector_terms: vec![term.clone()] };
        ParsedNodeSelector::lenient(&alone, "").matches(node)
    };

    let unmatched = terms.iter().find(|term| !matches(term))?;
    Some(format!(
        "{} does not match the required term {}, but one of the {} nodeSelectorTerms is enough.",
        node.name(),
        describe_term(unmatched),
        terms.len()
    ))
}

fn untainted_control_plane(trace: &CycleTrace, node: &Node) -> Option<String> {
    let is_open = node.metadata.labels.contains_key(CONTROL_PLANE_LABEL) && node.spec.taints.is_empty();
    (is_open && trace.nodes().len() > 1)
        .then(|| format!("{} is a control plane node without a taint, so any pod can use it.", node.name()))
}

/// Names the claims if their volumes rule out nodes, and the other pods that use them.
fn pinning_claims(trace: &CycleTrace) -> Option<String> {
    let rejected = FilterSummary::of_cycle_with_pre_filter(trace);
    if [names::VOLUME_BINDING, names::VOLUME_ZONE].iter().all(|plugin| rejected.groups_of(plugin).is_empty())
    {
        return None;
    }

    let pod = &trace.pod_info.pod;
    let claims: Vec<&str> = pod.claim_names().collect();
    let shares = |other: &Pod| {
        other.uid() != pod.uid()
            && other.metadata.namespace == pod.metadata.namespace
            && other.claim_names().any(|name| claims.contains(&name))
    };
    let neighbors = trace.snapshot.get(trace.selected_node()?)?.pods().iter().filter(|it| shares(&it.pod));
    let others: Vec<&Str> = neighbors.map(|it| &it.pod.metadata.name).collect();

    let shared = if others.is_empty() {
        String::new()
    } else {
        format!(", shared with {},", listed(&others, MAX_NAMED))
    };
    let claims = (!claims.is_empty()).then(|| listed(&claims, MAX_NAMED))?;
    Some(format!("The storage of the claim {claims}{shared} is not available on every node."))
}

/// ImageLocality compares names as they are written, and a runtime lists them with their registry.
fn misnamed_image(trace: &CycleTrace) -> Option<String> {
    let score = trace.score.as_ref()?;
    let scores = score.scores.plugins.iter().find(|it| it.plugin == names::IMAGE_LOCALITY)?;
    // With the default weight, hardly any user relies on it.
    if scores.weight <= 1 || scores.raw.iter().any(|raw| *raw != 0) {
        return None;
    }

    let nodes = score.nodes.iter().filter_map(|name| trace.snapshot.get(name)?.node());
    let mut listed_names =
        nodes.flat_map(|node| node.status.images.iter()).flat_map(|image| image.names.iter());
    listed_names.find_map(|full| {
        let is_short_form =
            |image: &str| full.strip_suffix(image).is_some_and(|registry| registry.ends_with('/'));
        let container = trace.pod_info.pod.spec.containers.iter().find(|it| is_short_form(&it.image))?;
        let [short, full] = [&*container.image, full].map(mask_urls);
        Some(format!(
            "ImageLocality gives no points, because the pod names {short}, and the nodes list {full}."
        ))
    })
}

/// Returns the numbers of rejected nodes by reason, as a list in words.
pub(super) fn rejections(trace: &CycleTrace) -> Option<String> {
    let by_name = FilterSummary::of_cycle_with_pre_filter(trace).by_name();
    let counts: Vec<String> =
        by_name.iter().map(|(reason, n_nodes)| format!("{reason} ({n_nodes})")).collect();
    (!counts.is_empty()).then(|| listed(&counts, MAX_NAMED))
}

/// Describes what the scoring strategy of NodeResourcesFit compares. Users often assume that it uses actual usage
/// instead of requests, and that it includes GPUs.
fn allocation(trace: &CycleTrace, term: &ScoreTerm) -> Option<String> {
    let ScoreRule::Allocation { packs, resources, .. } = &term.rule else { return None };
    let scored: Vec<&str> = resources.iter().map(|(name, _)| &**name).collect();
    let extreme = if *packs { "highest" } else { "lowest" };
    let mut text = format!(
        "It prefers the node with the {extreme} share of requested {}; actual usage does not count.",
        listed(&scored, scored.len())
    );

    let requests = &trace.pod_info.resources.requests;
    let unscored: Vec<&str> =
        requests.scalar_resources.keys().map(|name| &**name).filter(|it| !scored.contains(it)).collect();
    if !unscored.is_empty() {
        text.push_str(&format!(" Neither does {}.", listed(&unscored, MAX_NAMED)));
    }
    if requested(requests).next().is_none() {
        text.push_str(" The pod requests nothing.");
    }
    Some(text)
}
