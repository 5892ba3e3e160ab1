//! Tests the pod counts shown in topology spread and inter-pod affinity results against the manifest.

use std::sync::Arc;

use schedscope_analysis::traces::{ResultPhase, plugin_result};
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::trace::CycleTrace;

use crate::support::first_cycle;

fn node(name: &str, zone: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}, zone: {zone}}}}}\n\
         status: {{allocatable: {{cpu: '4', memory: 8Gi, pods: '110'}}}}\n---\n"
    )
}

fn running(name: &str, node: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, labels: {{app: web}}}}\nspec: {{nodeName: {node}, \
         containers: [{{name: c, image: i}}]}}\n---\n"
    )
}

/// Runs one cycle for a pod with the label `app: web` and `spec`. Three matching pods run in zone a and one
/// in zone b.
fn attempt(spec: &str) -> Arc<CycleTrace> {
    let pending = format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: new, labels: {{app: web}}}}\nspec: {{containers: [{{name: c, \
         image: i}}], {spec}}}\n---\n"
    );
    let cluster = [
        node("a-1", "a"),
        node("a-2", "a"),
        node("b-1", "b"),
        running("w-1", "a-1"),
        running("w-2", "a-1"),
        running("w-3", "a-2"),
        running("w-4", "b-1"),
        pending,
    ];
    first_cycle(&cluster)
}

fn spread(when: &str) -> String {
    format!(
        "topologySpreadConstraints: [{{maxSkew: 2, topologyKey: zone, whenUnsatisfiable: {when}, labelSelector: \
         {{matchLabels: {{app: web}}}}}}]"
    )
}

#[test]
fn a_spread_result_shows_domain_counts_and_skew() {
    let trace = attempt(&spread("DoNotSchedule"));
    let rejected = plugin_result(&trace, ResultPhase::Filter, "a-2", "PodTopologySpread");
    assert_eq!(rejected.code, Some(Code::Unschedulable));
    assert_eq!(
        rejected.arithmetic,
        [
            "zone=a: 3 matching + 1 (the pod itself) - 1 (minimum, in b) = 3 > maxSkew 2",
            "matching pods in 2 domains: a 3, b 1",
        ]
    );
    let passed = plugin_result(&trace, ResultPhase::Filter, "b-1", "PodTopologySpread");
    assert_eq!(
        passed.arithmetic[0],
        "zone=b: 1 matching + 1 (the pod itself) - 1 (minimum, in b) = 1 <= maxSkew 2"
    );
}

#[test]
fn spread_score_shows_pod_weights_and_normalization() {
    let trace = attempt(&spread("ScheduleAnyway"));
    // ln(2 zones + 2) = 1.386; 3 x 1.386 + 1 = 5.16 and 1 x 1.386 + 1 = 2.39.
    assert_eq!(
        plugin_result(&trace, ResultPhase::Score, "a-1", "PodTopologySpread").arithmetic,
        [
            "zone=a: 3 matching x 1.386 + (maxSkew 2 - 1) = 5.16",
            "raw: 5.16, rounded to 5; lower is better",
            "normalized: 100 x (5 (the highest) + 2 (the lowest) - 5) / 5 = 40",
        ]
    );
    let best = plugin_result(&trace, ResultPhase::Score, "b-1", "PodTopologySpread").arithmetic;
    assert_eq!(best[2], "normalized: 100 x (5 (the highest) + 2 (the lowest) - 2) / 5 = 100");
}

#[test]
fn an_affinity_result_counts_the_pods_of_each_rule_in_the_nodes_domain() {
    let term = "[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]";
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let trace = attempt(&format!("affinity: {{podAntiAffinity: {{{required}: {term}}}}}"));
    let rejected = plugin_result(&trace, ResultPhase::Filter, "a-1", "InterPodAffinity");
    assert_eq!(rejected.code, Some(Code::Unschedulable));
    assert_eq!(
        rejected.arithmetic,
        ["anti-affinity: 2 pods in kubernetes.io/hostname=a-1 match its term; none allowed"]
    );
    let zone = "[{topologyKey: zone, labelSelector: {matchLabels: {app: web}}}]";
    let trace = attempt(&format!("affinity: {{podAffinity: {{{required}: {zone}}}}}"));
    assert_eq!(
        plugin_result(&trace, ResultPhase::Filter, "b-1", "InterPodAffinity").arithmetic,
        ["affinity: 1 pod in zone=b match all its terms; 1 is required"]
    );
}

#[test]
fn an_affinity_score_shows_the_sum_of_the_weights() {
    let preferred = "affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 10, \
                     podAffinityTerm: {topologyKey: zone, labelSelector: {matchLabels: {app: web}}}}]}}";
    let trace = attempt(preferred);
    assert_eq!(
        plugin_result(&trace, ResultPhase::Score, "a-2", "InterPodAffinity").arithmetic,
        [
            "zone=a: weights of matching terms add up to +30",
            "raw: 30",
            "normalized: 100 x (30 - 10 (the lowest)) / (30 (the highest) - 10) = 100",
        ]
    );
}

/// Runs one cycle for a pod with `spec`, while a pod with `app: web` and 3 CPUs is nominated to b-1.
fn attempt_with_nominated(cpu: u32, spec: &str) -> Arc<CycleTrace> {
    let pod = |name: &str, cpu: u32, spec: &str, status: &str| {
        format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, labels: {{app: web}}}}\nspec: {{containers: [{{name: \
             c, image: i, resources: {{requests: {{cpu: {cpu}}}}}}}], {spec}}}\nstatus: {{{status}}}\n---\n"
        )
    };
    let nominated = pod("next", 3, "", "nominatedNodeName: b-1");
    first_cycle(&[node("a-1", "a"), node("b-1", "b"), pod("new", cpu, spec, ""), nominated])
}

#[test]
fn a_rejection_for_a_nominated_pod_counts_it_and_names_it() {
    let result =
        plugin_result(&attempt_with_nominated(2, ""), ResultPhase::Filter, "b-1", "NodeResourcesFit");
    assert!(
        result.sentence.ends_with("Insufficient cpu. This counts the nominated pod default/next."),
        "{result:?}"
    );
    assert_eq!(
        result.arithmetic,
        [
            "with the nominated pod default/next:",
            "  pods: 1 <= 110 - 1 = 109",
            "  cpu: 2 > 4 - 3 = 1, short by 1",
        ]
    );
}

#[test]
fn a_node_that_passes_with_a_nominated_pod_shows_both_passes() {
    let trace = attempt_with_nominated(1, &spread("DoNotSchedule"));
    let lines = plugin_result(&trace, ResultPhase::Filter, "b-1", "PodTopologySpread").arithmetic;
    assert_eq!(lines[0], "with the nominated pod default/next:");
    assert!(
        lines[1].starts_with("  zone=b: 1 matching") && lines[1].ends_with("= 2 <= maxSkew 2"),
        "{lines:?}"
    );
    assert_eq!(lines[3], "without the nominated pod default/next:");
    assert!(
        lines[4].starts_with("  zone=b: 0 matching") && lines[4].ends_with("= 1 <= maxSkew 2"),
        "{lines:?}"
    );
}
