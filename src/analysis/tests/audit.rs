//! Tests for the audit of a cluster.

use std::collections::BTreeSet;

use proptest::prelude::*;
use schedscope_analysis::audit::{AuditQuery, AuditReport, DisruptionKind, Pin, text};
use schedscope_analysis::whatif::{Harm, Impact, PodOutcome, Verdict};
use schedscope_analysis::{Analysis as _, AnalysisError};
use schedscope_sandbox::edit::{DrainMode, Edit, NodeSelection};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::node;
use schedscope_sandbox::testkit::sandboxes::{pod, sandbox};
use schedscope_sandbox::variation::Variation;

use crate::whatif::{budget, nodes, owned, replica, web, what_if};

const ON_ONE_THREAD: AuditQuery = AuditQuery::new(|work| work());

fn audit(objects: &[&str]) -> AuditReport {
    ON_ONE_THREAD.run(&sandbox(&objects.concat()), &JobHandle::default()).unwrap()
}

/// Returns the nodes `n0`, `n1`, ... with these numbers of CPUs, in the zones `z0` and `z1` in turn.
fn zoned(cpus: &[usize]) -> String {
    let manifest = |(n, cpu): (usize, &usize)| {
        let node = node(&format!("n{n}")).label("topology.kubernetes.io/zone", &format!("z{}", n % 2));
        node.allocatable(&cpu.to_string(), "64Gi").manifest() + "\n---\n"
    };
    cpus.iter().enumerate().map(manifest).collect()
}

fn findings(report: &AuditReport) -> Vec<String> {
    let exposures = report.findings.iter().flat_map(|finding| &finding.exposures);
    let lines = exposures.map(|it| {
        let (problem, occasions) = (&it.problem, text::occasions(it));
        let name = problem.workload.as_ref().map_or("cluster", |it| &it.key.name);
        format!("{} {} {name}: {occasions}", problem.harm.code(), problem.cause.code())
    });
    lines.collect()
}

#[test]
fn findings_are_grouped_by_cause_and_ranked_by_importance_and_harm() {
    let report = audit(&[
        &zoned(&[8, 8, 8]),
        &(web(&["n0", "n1"]) + &budget("web", "maxUnavailable: 0")),
        &(replica("api-0", "n0") + &replica("api-1", "n2")),
        &(replica("cache-0", "n1") + &replica("proxy-0", "n2")),
        &(owned("StatefulSet", "db-0", "n1", "", "") + &owned("StatefulSet", "db-1", "n2", "", "")),
        &pod("debug", "1", "", ", nodeName: n2"),
    ]);
    assert_eq!(
        findings(&report),
        [
            "blocked budget-allows-none web: drain of n0 or n1",
            "downtime single-replica cache: failure of n1; outage of zone z1",
            "downtime single-replica proxy: failure of n2; outage of zone z0",
            "downtime colocated api: outage of zone z0",
            "down not-replaced debug: failure or drain of n2; outage of zone z0",
            "degraded deletion-unconfirmed db: failure of n1 or n2; outage of zone z0 or z1",
        ]
    );
    assert_eq!((report.findings.len(), report.verdict()), (5, Verdict::Blocked));
}

#[test]
fn a_cluster_in_one_zone_with_spread_replicas_is_safe() {
    let report = audit(&[&nodes(&["4", "4"]), &web(&["a", "b"])]);
    assert_eq!((report.verdict(), report.findings.len(), report.checks.len()), (Verdict::Safe, 0, 4));
    assert!(text::notes(&report).concat().contains("No zone outage was simulated"));
}

#[test]
fn the_loss_of_the_control_plane_is_one_finding() {
    let api_server =
        pod("kube-apiserver-a", "1", ", annotations: {kubernetes.io/config.mirror: x}", ", nodeName: a");
    let api_server = api_server.replace("metadata: {", "metadata: {namespace: kube-system, ");
    let report = audit(&[&nodes(&["4", "4"]), &web(&["a", "b"]), &api_server]);
    assert_eq!(findings(&report), ["down control-plane cluster: failure of a"]);
}

#[test]
fn replicas_that_are_all_on_the_only_control_plane_node_are_a_finding_of_their_own() {
    let control_plane = node("cp").label("node-role.kubernetes.io/control-plane", "").manifest();
    let report = audit(&[&nodes(&["4"]), &web(&["cp", "cp"]), &control_plane]);
    assert_eq!(
        findings(&report),
        ["down control-plane cluster: failure of cp", "down colocated web: failure of cp"]
    );
}

#[test]
fn a_canceled_audit_has_no_report() {
    let cluster = sandbox(&(nodes(&["4", "4"]) + &web(&["a", "b"])));
    let result = ON_ONE_THREAD.run(&cluster, &JobHandle::cancel_when(|percent| percent > 0));
    assert!(matches!(result, Err(AnalysisError::Canceled(_))), "{result:?}");
}

/// Returns four nodes with little free room, and pods of several kinds and priorities.
fn clusters() -> impl Strategy<Value = String> {
    let owners = vec![
        ("ReplicaSet", "web", ""),
        ("ReplicaSet", "web", ""),
        ("ReplicaSet", "api", ", priority: 5"),
        ("StatefulSet", "db", ""),
        ("Job", "import", ""),
        ("Cluster", "operated", ""),
    ];
    let pods = prop::collection::vec((prop::sample::select(owners), 0..4_usize), 2..9);
    let rule = prop::sample::select(vec!["maxUnavailable: 1", "minAvailable: 2", "minAvailable: 0"]);
    (pods, prop::array::uniform4(0..3_usize), rule).prop_map(|(pods, mut cpus, rule)| {
        let mut manifest = budget("web", rule);
        for (n, ((kind, name, spec), node)) in pods.into_iter().enumerate() {
            cpus[node] += 1;
            manifest += &owned(kind, &format!("{name}-{n}"), &format!("n{node}"), "", spec);
        }
        zoned(&cpus) + &manifest
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    #[ignore = "slow"]
    fn each_finding_equals_the_what_if_that_it_names(cluster in clusters(), is_exhaustive: bool) {
        let query = AuditQuery { is_exhaustive, ..ON_ONE_THREAD };
        let report = query.run(&sandbox(&cluster), &JobHandle::default()).unwrap();
        prop_assert_eq!(report.checks_of(DisruptionKind::ZoneOutage).count(), 2);
        for check in report.checks.iter().filter(|check| is_exhaustive || !check.problems.is_empty()) {
            let single = what_if(&[&cluster], &check.disruption.change());
            prop_assert_eq!((check.verdict, check.runs), (single.verdict(), single.runs));
            let found = |harm| -> BTreeSet<_> {
                let exposures = report.findings.iter().flat_map(|finding| &finding.exposures);
                let own = exposures.filter(|it| it.problem.harm == harm && it.disruptions.contains(&check.disruption));
                own.filter_map(|it| it.problem.workload.as_ref()).collect()
            };
            for (harm, impact) in [(Harm::Down, Impact::Down), (Harm::Downtime, Impact::Downtime), (Harm::Degraded, Impact::Degraded)] {
                let measured = single.workloads.iter().filter(|it| it.impact() == impact);
                prop_assert_eq!(found(harm), measured.map(|it| &it.workload).collect());
            }
            let blocked = single.with_outcome(PodOutcome::Blocked);
            prop_assert_eq!(found(Harm::Blocked), blocked.map(|it| &it.workload).collect());
            prop_assert_eq!(Harm::ALL.into_iter().all(|harm| found(harm).is_empty()), single.verdict().is_positive());
        }
    }

    #[test]
    #[ignore = "slow"]
    fn the_drain_of_the_removable_nodes_has_the_stated_verdict(cluster in clusters()) {
        let plan = audit(&[&cluster]).removal.unwrap();
        prop_assert_eq!(plan.order.len() + plan.pins.len(), 4);
        prop_assume!(!plan.order.is_empty());
        let verdict = what_if(&[&cluster], &format!("drain {}", plan.order.join(" "))).verdict();
        prop_assert!(verdict == plan.verdict && verdict.is_positive());
    }

    #[test]
    #[ignore = "slow"]
    fn the_checks_that_pass_still_pass_without_the_removable_nodes(cluster in clusters()) {
        let before = audit(&[&cluster]);
        let order = before.removal.unwrap().order;
        prop_assume!(!order.is_empty());

        let nodes = NodeSelection::Names(order);
        let mut smaller = sandbox(&cluster).with_prediction(Variation::default());
        for edit in [Edit::Drain { nodes: nodes.clone(), mode: DrainMode::Force }, Edit::RemoveNode(nodes)] {
            smaller.edit(&edit).unwrap();
            run_until_idle(&mut smaller);
        }

        let after = ON_ONE_THREAD.run(&smaller, &JobHandle::default()).unwrap();
        prop_assert_eq!(after.checks_of(DisruptionKind::ZoneOutage).count(), 2);
        for check in after.checks.iter().filter(|it| !it.problems.is_empty()) {
            let earlier = before.checks.iter().find(|it| it.disruption == check.disruption).unwrap();
            prop_assert!(!earlier.problems.is_empty(), "{check:?}");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn the_report_does_not_depend_on_the_number_of_threads(cluster in clusters()) {
        let query = AuditQuery::new(|work| std::thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(work)))));
        prop_assert_eq!(query.run(&sandbox(&cluster), &JobHandle::default()).unwrap(), audit(&[&cluster]));
    }
}

fn pins(report: &AuditReport) -> Vec<String> {
    report.removal.as_ref().unwrap().pins.iter().map(|(node, pin)| format!("{node} {}", pin.code())).collect()
}

#[test]
fn nodes_that_can_each_be_drained_are_removed_only_while_the_rest_survives_each_disruption() {
    let cluster =
        zoned(&[4, 8, 4, 4]) + &web(&["n0", "n0", "n1", "n1", "n2"]) + &budget("web", "maxUnavailable: 1");
    let report = audit(&[&cluster]);
    assert_eq!(report.removal.as_ref().unwrap().order, ["n3".into()]);
    assert_eq!(pins(&report), ["n0 check-fails", "n1 last-in-zone", "n2 check-fails"]);
    let one = AuditQuery { max_candidates: 1, ..ON_ONE_THREAD }
        .run(&sandbox(&cluster), &JobHandle::default())
        .unwrap();
    assert_eq!(pins(&one), ["n0 not-tried", "n1 not-tried", "n2 not-tried"]);
}

#[test]
fn data_roles_and_annotations_pin_a_node_that_can_be_drained() {
    let volume = "{apiVersion: v1, kind: PersistentVolume, metadata: {name: data}, spec: {claimRef: {namespace: default, name: data}, \
        nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n0]}]}]}}}}\n---\n";
    let service = "{apiVersion: v1, kind: Service, metadata: {name: ingress, namespace: default}, spec: {selector: {app: ingress}}}\n---\n";
    let report = audit(&[
        &zoned(&[4; 6]),
        volume,
        &owned("ReplicaSet", "files-0", "n1", "", ", volumes: [{name: v, hostPath: {path: /data}}]"),
        &owned("Job", "train-0", "n2", ", annotations: {karpenter.sh/do-not-disrupt: 'true'}", ""),
        &pod("debug", "1", "", ", nodeName: n3"),
        &(owned("DaemonSet", "ingress-0", "n4", "", "") + service),
        &node("cp").label("node-role.kubernetes.io/control-plane", "").manifest(),
    ]);
    assert_eq!(
        pins(&report),
        ["cp control-plane", "n0 local-volume", "n1 hostpath", "n2 annotation", "n3 drain", "n4 needed"]
    );
    assert_eq!(report.removal.as_ref().unwrap().order, ["n5".into()]);
}

#[test]
fn fixed_nodes_are_not_removed_in_favor_of_karpenters() {
    let elastic = |name| {
        node(name).label("karpenter.sh/nodepool", "general").allocatable("8", "64Gi").manifest() + "\n---\n"
    };
    let training = |node| {
        owned(
            "Job",
            &format!("train-{node}"),
            node,
            ", annotations: {karpenter.sh/do-not-disrupt: 'true'}",
            "",
        )
    };
    let cluster = nodes(&["8"]) + &["x", "y", "z"].map(elastic).concat() + &training("x") + &training("y");

    let report = audit(&[&cluster, &web(&["a", "x", "y"])]);
    assert_eq!(pins(&report), ["a fixed-capacity", "x annotation", "y annotation"]);
}

#[test]
fn an_empty_node_that_a_pending_pod_needs_is_not_removed() {
    let report = audit(&[&nodes(&["1", "4"]), &pod("large", "3", ", uid: large", "")]);
    assert_eq!(pins(&report), ["a check-fails", "b needed"]);
}

#[test]
fn a_drain_with_an_unknown_result_is_not_reported_as_failing() {
    let report = audit(&[&nodes(&["4", "4"]), &web(&["a", "b"]), &budget("web", "maxUnavailable: 0")]);
    let mut pin = report.removal.as_ref().unwrap().pins["a"].clone();
    assert!(text::pin_message(&pin).starts_with("The simulated drain fails"));
    let Pin::Drain(problem) = &mut pin else { panic!("{pin:?}") };
    problem.harm = Harm::Unknown;
    assert!(text::pin_message(&pin).starts_with("The result of the drain is unknown."));
}
