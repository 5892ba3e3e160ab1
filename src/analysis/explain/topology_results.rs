//! Explains PodTopologySpread and InterPodAffinity results with their pod counts per domain, and
//! NodeDeclaredFeatures results.

use schedscope_scheduler::framework::{Code, NodeInfo};
use schedscope_scheduler::plugins::inter_pod_affinity::{
    PodsInDomain, explain_affinity, explain_affinity_score,
};
use schedscope_scheduler::plugins::node_declared_features::explain_features;
use schedscope_scheduler::plugins::pod_topology_spread::{
    SpreadOnNode, explain_spread, explain_spread_score,
};
use schedscope_scheduler::trace::CycleTrace;

use super::text::counted;

/// Maximum number of domains listed.
const N_DOMAINS: usize = 8;

/// PodTopologySpread: lists the pod counts for each constraint.
pub(super) fn spread(trace: &CycleTrace, node: &NodeInfo, code: Code) -> Option<Vec<String>> {
    let spreads = explain_spread(&trace.filter_state, &trace.snapshot, node)?;
    let passes = spreads.iter().all(SpreadOnNode::is_kept);
    (passes == (code == Code::Success)).then(|| spreads.iter().flat_map(spread_lines).collect())
}

/// Formats the skew calculation: `topology.kubernetes.io/zone=a: 3 matching + 1 (the pod itself) - 1 (the
/// fewest, in c) = 3 > maxSkew 2`.
fn spread_lines(spread: &SpreadOnNode) -> Vec<String> {
    let SpreadOnNode { key, max_skew, min_domains, n_pods, own, fewest, n_domains, .. } = spread;
    let Some(domain) = &spread.domain else {
        return vec![format!("{key}: the node does not have that label")];
    };
    let skew = spread.skew();
    let relation = if skew > i64::from(*max_skew) { ">" } else { "<=" };
    let own = match own {
        0 => String::from(" (the pod itself does not match)"),
        own => format!(" + {own} (the pod itself)"),
    };
    let fewest = match &spread.min_domain {
        Some(domain) => format!("{fewest} (minimum, in {domain})"),
        None => format!("{fewest} (only {n_domains} of at least {min_domains} domains)"),
    };
    let mut lines = vec![format!(
        "{key}={domain}: {n_pods} matching{own} - {fewest} = {skew} {relation} maxSkew {max_skew}"
    )];
    let counts = spread.domains.iter().take(N_DOMAINS).map(|(domain, n)| format!("{domain} {n}"));
    let counts: Vec<String> = counts.collect();
    let n_more = spread.domains.len().saturating_sub(counts.len());
    let more = if n_more > 0 { format!(", {n_more} more domains with matches") } else { String::new() };
    let n_none = n_domains.saturating_sub(spread.domains.len());
    let none = if n_none > 0 { format!(", none in {n_none}") } else { String::new() };
    lines.push(format!(
        "matching pods in {}: {}{more}{none}",
        counted(*n_domains, "domain"),
        counts.join(", ")
    ));
    lines
}

/// InterPodAffinity: lists the number of matching pods in the node's domains.
pub(super) fn affinity(trace: &CycleTrace, node: &NodeInfo, code: Code) -> Option<Vec<String>> {
    let evidence = explain_affinity(&trace.filter_state, &trace.snapshot, node)?;
    let mut lines = Vec::new();
    for pods in &evidence.affinity {
        // A pod that matches all terms is counted once per term with this topology key.
        let n_terms = i64::try_from(pods.n_terms).unwrap_or(1).max(1);
        let first = match (pods.number, evidence.may_be_first) {
            (0, true) => " (allowed: no other pod matches, and the pod matches its own terms)",
            _ => "",
        };
        lines.push(
            line("affinity", pods, pods.number / n_terms, "match all its terms; 1 is required") + first,
        );
    }
    for pods in &evidence.anti_affinity {
        let condition = match pods.n_terms {
            0 | 1 => String::from("match its term; none allowed"),
            n => format!("match one of {n} terms with this key; none allowed"),
        };
        lines.push(line("anti-affinity", pods, pods.number, &condition));
    }
    for pods in evidence.existing_anti_affinity.iter().filter(|pods| pods.domain.is_some()) {
        let condition = "have anti-affinity to this pod; none allowed";
        lines.push(line("existing pods' anti-affinity", pods, pods.number, condition));
    }
    (evidence.is_kept() == (code == Code::Success)).then_some(lines)
}

fn line(rule: &str, pods: &PodsInDomain, n_pods: i64, condition: &str) -> String {
    match &pods.domain {
        Some(domain) => {
            let n = usize::try_from(n_pods).unwrap_or_default();
            format!("{rule}: {} in {}={domain} {condition}", counted(n, "pod"), pods.key)
        }
        None => format!("{rule}: the node does not have the label {}", pods.key),
    }
}

/// NodeDeclaredFeatures: lists the required features, and whether the node declares them.
pub(super) fn features(trace: &CycleTrace, node: &NodeInfo) -> Option<Vec<String>> {
    let features = explain_features(&trace.filter_state, node)?;
    let lines = features.into_iter().map(|(feature, is_declared)| {
        format!("{feature}: needed, {}", if is_declared { "declared" } else { "not declared by the node" })
    });
    Some(lines.collect())
}

/// Breaks down PodTopologySpread's raw score by constraint. Returns `None` if the rounded sum differs from
/// `raw`.
pub(super) fn spread_score(trace: &CycleTrace, node: &NodeInfo, raw: i64) -> Option<Vec<String>> {
    let spreads = explain_spread_score(&trace.cycle_state, &trace.snapshot, node)?;
    let sum: f64 = spreads.iter().map(|spread| spread.points).sum();
    if sum.round() as i64 != raw {
        return None;
    }
    let mut lines: Vec<String> = spreads
        .iter()
        .map(|spread| match &spread.domain {
            Some(domain) => format!(
                "{}={domain}: {} matching x {:.3} + (maxSkew {} - 1) = {:.2}",
                spread.key, spread.n_pods, spread.weight, spread.max_skew, spread.points
            ),
            None => format!("{}: the node does not have that label: 0", spread.key),
        })
        .collect();
    lines.push(format!("raw: {raw}; lower is better"));
    Some(lines)
}

/// Breaks down InterPodAffinity's raw score by topology key. Returns `None` if the sum differs from `raw`.
pub(super) fn affinity_score(trace: &CycleTrace, node: &NodeInfo, raw: i64) -> Option<Vec<String>> {
    let sums = explain_affinity_score(&trace.cycle_state, &trace.snapshot, node)?;
    if sums.iter().map(|pods| pods.number).sum::<i64>() != raw {
        return None;
    }
    let lines = sums.iter().map(|pods| match &pods.domain {
        Some(domain) => {
            format!("{}={domain}: weights of matching terms add up to {:+}", pods.key, pods.number)
        }
        None => format!("{}: the node does not have that label: 0", pods.key),
    });
    let mut lines: Vec<String> = lines.collect();
    lines.push(format!("raw: {raw}"));
    Some(lines)
}
