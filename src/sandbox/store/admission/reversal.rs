//! Recognizes what admission adds to every pod, in contrast to what a user has declared.

use schedscope_api::objects::{LabelSelector, PodSpec, Toleration};

/// Key prefix of the taints for node conditions and cordoning.
const CONDITION_TAINTS: &str = "node.kubernetes.io/";
/// The `tolerationSeconds` that the DefaultTolerationSeconds admission plugin sets, unless a flag overrides it.
const DEFAULT_TOLERATION_SECONDS: i64 = 300;

/// Whether a toleration is one that every pod gets from admission, or from the DaemonSet controller.
pub(crate) fn is_default_toleration(toleration: &Toleration, is_daemon_set: bool) -> bool {
    if toleration.operator != "Exists" {
        return false;
    }

    let condition = toleration.key.strip_prefix(CONDITION_TAINTS);
    match (condition, toleration.effect.as_str(), toleration.toleration_seconds) {
        (Some("not-ready" | "unreachable"), "NoExecute", Some(DEFAULT_TOLERATION_SECONDS)) => true,
        (Some("not-ready" | "unreachable"), "NoExecute", None)
        | (
            Some(
                "disk-pressure"
                | "memory-pressure"
                | "pid-pressure"
                | "unschedulable"
                | "network-unavailable",
            ),
            "NoSchedule",
            None,
        ) => is_daemon_set,
        _ => false,
    }
}

/// Removes the expressions that the API server has merged into label selectors for `matchLabelKeys` and
/// `mismatchLabelKeys`.
pub fn unmerge_label_keys(spec: &mut PodSpec) {
    let unmerge = |selector: &mut Option<LabelSelector>, keys: &[String]| {
        if let Some(selector) = selector {
            selector.match_expressions.retain(|expression| keys.iter().all(|key| **key != *expression.key));
        }
    };

    for constraint in &mut spec.topology_spread_constraints {
        unmerge(&mut constraint.label_selector, &constraint.match_label_keys);
    }

    let Some(affinity) = spec.affinity.as_mut() else { return };
    for terms in [&mut affinity.pod_affinity, &mut affinity.pod_anti_affinity].into_iter().flatten() {
        let preferred = terms.preferred.iter_mut().map(|weighted| &mut weighted.pod_affinity_term);
        for term in terms.required.iter_mut().chain(preferred) {
            unmerge(&mut term.label_selector, &term.match_label_keys);
            unmerge(&mut term.label_selector, &term.mismatch_label_keys);
        }
    }
}
