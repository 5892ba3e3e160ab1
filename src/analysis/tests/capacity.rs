//! Tests for capacity analysis, which schedules copies of a pod so that every constraint applies.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_analysis::capacity::{CapacityQuery, CapacityReport};
use schedscope_analysis::{Analysis, StopReason};
use schedscope_api::Str;
use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::generate::{GenerateOptions, manifests};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{api_of, apply, node, pod, pod_of, sandbox};

use crate::support::{assert_starts_with, key};

fn count(cluster: &str, template: &str, may_preempt: bool) -> CapacityReport {
    let sandbox = sandbox(&(cluster.to_owned() + template));
    let pod: Arc<Pod> = sandbox.api().objects().pods[&key("web")].clone();
    let query = CapacityQuery { pod, may_preempt, max_replicas: 50 };
    query.run(&sandbox, &JobHandle::default()).unwrap()
}

#[test]
fn capacity_fills_all_nodes_and_reports_the_limiting_resource() {
    // The nodes have 4 + 2 CPUs, and the original pod uses one of the six.
    let report = count(&(node("a", "4") + &node("b", "2")), &pod("web", "1", "", ""), false);
    assert_eq!(report.n, 5);
    let reasons: Vec<(&str, usize, usize)> = report
        .reasons
        .iter()
        .map(|reason| (reason.reason.as_str(), reason.n_nodes, reason.n_alone))
        .collect();
    assert_eq!(reasons, [("Insufficient cpu", 2, 2)]);
    assert_starts_with(&report.message, "0/2 nodes are available: 2 Insufficient cpu.");
    assert_eq!(report.nodes.iter().map(|node| node.n).sum::<usize>(), 5);
}

#[test]
fn constraints_limit_capacity_when_resources_do_not() {
    let anti = ", affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: \
                kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}";
    let nodes = node("a", "64") + &node("b", "64") + &node("c", "64");
    let report = count(&nodes, &pod("web", "1", ", labels: {app: web}", anti), false);
    assert_eq!(report.n, 2);
    assert_eq!(report.reasons[0].plugin, "InterPodAffinity");
}

#[test]
fn copies_preempt_only_if_allowed() {
    let cluster =
        node("a", "4") + &pod("low", "3", "", ", priority: 1, nodeName: a, terminationGracePeriodSeconds: 0");
    let web = pod("web", "1", "", ", priority: 10");
    let report = count(&cluster, &web, false);
    assert_eq!((report.n, report.evicted.len()), (0, 0));
    let report = count(&cluster, &web, true);
    assert_eq!(report.n, 3);
    assert_eq!(report.evicted, [key("low")]);
}

#[test]
fn truncated_count_is_reported() {
    let report = count(&node("a", "100"), &pod("web", "1", "", ""), false);
    assert_eq!((report.n, report.stopped_early), (50, Some(StopReason::ReplicaLimit)));
}

/// Applies copies as manifests one at a time, running to quiescence with full tracing after each. Returns the
/// count per node.
fn one_by_one(sandbox: &Sandbox, template: &dyn Fn(usize) -> String) -> BTreeMap<Str, usize> {
    let mut sandbox = sandbox.clone();
    run_until_idle(&mut sandbox);
    let mut by_node: BTreeMap<Str, usize> = BTreeMap::new();
    for number in 1.. {
        apply(&mut sandbox, &template(number));
        run_until_idle(&mut sandbox);
        let pod = pod_of(&sandbox, &format!("web-{number}")).unwrap();
        if !pod.is_assigned() {
            break;
        }
        *by_node.entry(pod.spec.node_name).or_default() += 1;
    }
    by_node
}

#[test]
fn capacity_placements_match_applying_copies_one_by_one() {
    let spread = ", topologySpreadConstraints: [{maxSkew: 2, topologyKey: topology.kubernetes.io/zone, \
                  whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]";
    for (seed, spec) in [(1, ""), (2, ""), (3, spread)] {
        let options = GenerateOptions { nodes: 8, pods: 60, pending: 0, seed, ..GenerateOptions::default() };
        let sandbox = sandbox(&manifests(&options).concat());
        let text =
            |name: &str| pod(name, "2", ", labels: {app: web}", &format!(", preemptionPolicy: Never{spec}"));
        let expected = one_by_one(&sandbox, &|number| text(&format!("web-{number}")));
        let pod = api_of(&text("web")).objects().pods[&key("web")].clone();
        let query = CapacityQuery { pod, may_preempt: false, max_replicas: 1_000 };
        let report = query.run(&sandbox, &JobHandle::default()).unwrap();
        let nodes = report.nodes.iter().filter(|node| node.n > 0);
        let by_node: BTreeMap<Str, usize> = nodes.map(|node| (node.node.clone(), node.n)).collect();
        assert!(expected.len() > 2, "too few nodes are used for a meaningful comparison");
        assert_eq!((report.n, by_node), (expected.values().sum(), expected), "seed {seed}");
    }
}
