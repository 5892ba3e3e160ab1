//! The goals of pods that run, and the causes that experiments find when one is missed.

use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::placement::PlacementReport;
use schedscope_api::NamespacedName;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{pod, sandbox};

const SPREAD: &str = ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, \
    labelSelector: {matchLabels: {app: web}}}]";
const PREFERS_A: &str = ", affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, \
    preference: {matchExpressions: [{key: zone, operator: In, values: [a]}]}}]}}";

/// Returns a node with 8 CPUs. The first letter of its name is its zone.
fn node(name: &str, spec: &str) -> String {
    let labels = format!("{{kubernetes.io/hostname: {name}, zone: {}}}", &name[..1]);
    let status = "{allocatable: {cpu: '8', memory: 64Gi, pods: '110'}}";
    format!(
        "{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {labels}}}, spec: {{{spec}}}, status: {status}}}\n---\n"
    )
}

fn two_zones() -> String {
    node("a1", "") + &node("b1", "")
}

/// Returns a preferred term of `podAffinity` or `podAntiAffinity` over zones.
fn preferred(field: &str, labels: &str) -> String {
    let term = format!("{{topologyKey: zone, labelSelector: {{matchLabels: {{{labels}}}}}}}");
    format!(
        ", affinity: {{{field}: {{preferredDuringSchedulingIgnoredDuringExecution: [{{weight: 100, podAffinityTerm: {term}}}]}}}}"
    )
}

/// Examines one pod with the label `app=web` and the fields of `spec` on each of `nodes`.
fn examine(cluster: &str, spec: &str, nodes: &[&str]) -> PlacementReport {
    let replica = |(number, node)| {
        pod(&format!("web-{number}"), "100m", ", labels: {app: web}", &format!(", nodeName: {node}{spec}"))
    };
    let cluster = sandbox(&(cluster.to_owned() + &nodes.iter().enumerate().map(replica).collect::<String>()));

    let first = &cluster.api().objects().pods[&NamespacedName::new("default", "web-0")];
    PlacementReport::of(
        ClusterState::of(&cluster),
        first,
        &Past::of(ClusterState::of(&cluster)),
        &JobHandle::default(),
    )
    .unwrap()
    .unwrap()
}

#[track_caller]
fn assert_cause(report: &PlacementReport, code: &str, text: &str) {
    assert!(report.cause == Some(code) && report.reason.contains(text), "{report:#?}");
}

#[test]
fn a_full_zone_is_a_filter_and_not_a_score() {
    let cluster = two_zones() + &pod("db", "8", "", ", nodeName: b1");
    assert_cause(&examine(&cluster, SPREAD, &["a1"; 3]), "filtered", "rejects b1: Insufficient cpu");
}

#[test]
fn a_zone_that_the_pods_cannot_use_is_no_skew() {
    let cluster = two_zones() + &node("c1", "taints: [{key: gpu, effect: NoSchedule}]");
    let report = examine(&cluster, SPREAD, &["a1", "a1", "b1", "b1"]);
    assert_eq!((report.cause, report.distribution.to_string()), (None, "2/2".to_owned()));
}

#[test]
fn other_matching_pods_count_toward_the_skew() {
    let cluster = two_zones() + &pod("canary", "1", ", labels: {app: web, track: canary}", ", nodeName: b1");
    assert_eq!(examine(&cluster, SPREAD, &["a1"; 2]).cause, None);
}

#[test]
fn a_placement_that_would_not_happen_again_is_blamed_on_no_score() {
    let report = examine(&two_zones(), SPREAD, &["a1"; 4]);
    assert_cause(&report, "unknown", "The cause is not known");
    assert_eq!(report.evidence, ["Scheduled again now: 2/2."]);
    assert!(report.caveats[0].contains("does not show the step") && !report.is_certain, "{report:#?}");
}

#[test]
fn the_term_of_another_workload_is_named() {
    let avoids_web = format!(", nodeName: a1{}", preferred("podAntiAffinity", "app: web"));
    let cluster = two_zones() + &pod("db", "4", "", &avoids_web);
    assert_cause(
        &examine(&cluster, PREFERS_A, &["b1"; 2]),
        "outweighed",
        "anti-affinity to app=web by zone of pod/db",
    );
}

#[test]
fn rules_that_no_placement_meets_together_are_a_conflict() {
    let cluster = two_zones() + &pod("db", "4", "", ", nodeName: b1");
    let report = examine(&cluster, &[SPREAD, PREFERS_A].concat(), &["a1"; 4]);
    assert_cause(
        &report,
        "conflict",
        "the spread constraint over zones conflicts with the preferred node affinity",
    );
}

#[test]
fn rules_that_can_both_be_met_are_no_conflict() {
    let lenient = SPREAD.replace("maxSkew: 1", "maxSkew: 2");
    let prefers_two = PREFERS_A.replace("[a]", "[a, b]");
    let cluster = two_zones() + &node("c1", "") + &pod("db", "8", "", ", nodeName: b1");

    let report = examine(&cluster, &[&*lenient, &prefers_two].concat(), &["a1"; 4]);
    assert!(report.cause.is_some_and(|cause| cause != "conflict"), "{report:#?}");
}

#[test]
fn an_affinity_to_other_revisions_is_meant_to_match_nothing() {
    let other_revisions = preferred("podAffinity", "")
        .replace("matchLabels: {}", "matchExpressions: [{key: app, operator: NotIn, values: [web]}]");
    assert_eq!(examine(&two_zones(), &other_revisions, &["a1", "b1"]).cause, None);
}

#[test]
fn a_rule_without_effect_is_reported_although_the_pods_happen_to_meet_it() {
    let report = examine(&two_zones(), &SPREAD.replace("app: web", "app: wbe"), &["a1", "b1"]);
    assert!(report.cause.is_none() && report.evidence[0].contains("has no effect"), "{report:#?}");
}

#[test]
fn factors_that_each_suffice_are_named_together() {
    let nodes = node("a1", "taints: [{key: old, effect: PreferNoSchedule}]") + &node("b1", "");
    let cluster =
        nodes + &pod("db", "4", "", &format!(", nodeName: a1{}", preferred("podAntiAffinity", "app: web")));

    let report = examine(&cluster, PREFERS_A, &["b1"; 2]);
    assert_cause(&report, "outweighed-together", "(TaintToleration) and the anti-affinity");
}

#[test]
fn a_preferred_node_outside_the_sample_is_not_scored() {
    let others: String = (0..300).map(|number| node(&format!("b{number}"), "")).collect();
    let report = examine(&(others + &node("a1", "")), PREFERS_A, &["a1", "b1", "a1", "b2"]);
    assert_cause(&report, "outweighed", "percentageOfNodesToScore");
}

#[test]
fn replicas_that_outnumber_the_domains_must_share_them() {
    let apart = preferred("podAntiAffinity", "app: web");
    assert_eq!(examine(&two_zones(), &apart, &["a1", "a1", "b1"]).cause, None);
    assert!(examine(&two_zones(), &apart, &["a1", "a1"]).headline.contains("share a zone"));
}

#[test]
fn a_rule_that_refers_to_nothing_is_ineffective() {
    let cases = [
        (SPREAD.replace("zone", "rack"), "has the label rack"),
        (SPREAD.replace("app: web", "app: wbe"), "app=wbe does not match these pods"),
        (PREFERS_A.replace("[a]", "[c]"), "no node that the pods can use matches"),
        (preferred("podAffinity", "app: cache"), "app=cache matches no pod"),
        (preferred("podAntiAffinity", "name: web"), "name=web matches no pod"),
        (format!("{SPREAD}, nodeSelector: {{zone: a}}"), "a is the only zone"),
    ];
    for (spec, reason) in cases {
        assert_cause(&examine(&two_zones(), &spec, &["a1"; 3]), "ineffective-rule", reason);
    }
}

#[test]
fn an_outage_is_no_excuse_for_a_violation() {
    for (spec, code, reason) in [
        (
            "taints: [{key: node.kubernetes.io/unreachable, effect: NoSchedule}]",
            "node-down",
            "b1 is not ready",
        ),
        ("unschedulable: true", "cordoned", "b1 is cordoned"),
    ] {
        let report = examine(&(node("a1", "") + &node("b1", spec)), SPREAD, &["a1"; 2]);
        assert_cause(&report, code, reason);
        assert!(!report.is_certain, "without a history, the outage can be younger than the bindings");
    }
}
