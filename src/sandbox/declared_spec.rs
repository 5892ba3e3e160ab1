//! Recovers what a user has declared from a pod spec that admission has changed.

use schedscope_api::objects::{LabelSelector, PodSpec, Toleration};
use schedscope_api::workloads::WorkloadKind;

use crate::edit::cluster::CONDITION_TAINTS;
use crate::workloads::{WorkloadOrigin, WorkloadRef};

/// The `tolerationSeconds` that the DefaultTolerationSeconds admission plugin sets, unless a flag overrides it.
const DEFAULT_TOLERATION_SECONDS: i64 = 300;

/// Returns the pod spec that a workload's manifest declares. For an inferred workload, this is an estimate: its
/// template without what admission and the DaemonSet controller are known to add to a pod.
pub fn declared_spec(workload: WorkloadRef<'_>) -> PodSpec {
    let mut spec = workload.workload.template().spec.clone();
    if workload.origin == WorkloadOrigin::Inferred {
        let is_daemon_set = workload.workload.kind() == WorkloadKind::DaemonSet;
        spec.tolerations.retain(|toleration| !is_injected(toleration, is_daemon_set));
        unmerge_label_keys(&mut spec);
    }
    spec
}

fn is_injected(toleration: &Toleration, is_daemon_set: bool) -> bool {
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
