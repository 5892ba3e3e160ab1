//! Tests for the ready replicas of workloads during a change.
//!
//! The times follow from the defaults in the Kubernetes documentation: a node is unreachable after 50 s, its pods are
//! evicted 300 s later, and a pod has 30 s to stop.

use schedscope_analysis::Analysis as _;
use schedscope_analysis::whatif::{Impact, ProblemCause, Verdict, WhatIfQuery, WhatIfReport, text};
use schedscope_sandbox::edit::parse::parse;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{node, pod};

use crate::whatif::{budget, effects, nodes, owned, replica, web, with_status};

const CRASHING: &str = "{phase: Running, conditions: [{type: Ready, status: 'False'}], \
    containerStatuses: [{name: c, ready: false, restartCount: 9, state: {waiting: {reason: CrashLoopBackOff}}}]}";

pub fn what_if(objects: &[&str], change: &str) -> WhatIfReport {
    let edits = parse(&change.split(' ').collect::<Vec<_>>(), &|name| Err(name.into())).unwrap();
    WhatIfQuery { edits }.run(&crate::fix::loaded(&objects.concat()), &JobHandle::default()).unwrap()
}

/// Returns each workload with its impact and its ready pods: before, lowest, for how long, after.
pub fn rows(report: &WhatIfReport) -> Vec<String> {
    report
        .workloads
        .iter()
        .map(|it| format!("{} {}", it.workload, text::availability_cells(it).join(" ")))
        .collect()
}

pub fn service(app: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Service\nmetadata: {{name: {app}}}\nspec: {{selector: {{app: {app}}}}}\n---\n"
    )
}

#[test]
fn the_verdict_follows_from_the_ready_replicas() {
    for (cpus, placement, change, verdict, row) in [
        ("4", ["a", "b"], "drain a", Verdict::Safe, "keeps serving 2 1 startup 2"),
        ("4", ["a", "b"], "down a", Verdict::Safe, "keeps serving 2 1 5m50s 2"),
        ("4", ["a", "a"], "drain a", Verdict::BriefDowntime, "brief downtime 2 0 startup 2"),
        ("4", ["a", "a"], "remove a", Verdict::BriefDowntime, "brief downtime 2 0 startup 2"),
        ("4", ["a", "a"], "down a", Verdict::Downtime, "downtime 2 0 5m50s 2"),
        ("1", ["a", "b"], "drain a", Verdict::Degraded, "degraded 2 1 lasting 1"),
        ("500m", ["a", "a"], "drain a", Verdict::Unsafe, "down 2 0 lasting 0"),
    ] {
        let report = what_if(&[&nodes(&["4", cpus]), &web(&placement)], change);
        assert_eq!((report.verdict(), rows(&report)), (verdict, vec![format!("rs/web {row}")]), "{change}");
        assert_eq!(text::summary(&report).contains("rs/web in default"), verdict != Verdict::Safe);
    }
}

#[test]
fn a_budget_keeps_one_of_two_replicas_on_the_drained_node_serving() {
    let report =
        what_if(&[&nodes(&["4", "4"]), &web(&["a", "a"]), &budget("web", "minAvailable: 1")], "drain a");
    assert_eq!(rows(&report), ["rs/web keeps serving 2 1 startup 2"]);
}

#[test]
fn an_outage_lasts_as_long_as_the_pod_tolerates_its_node() {
    // Its periodic attempts must not end the simulation.
    let pending = pod("huge", "99", "", "");
    for (seconds, row) in [
        (", tolerationSeconds: 20", "rs/web downtime 1 0 70s 1"),
        (", tolerationSeconds: 7150", "rs/web downtime 1 0 120m 1"),
        (", tolerationSeconds: 9223372036854775807", "rs/web down 1 0 lasting 0"),
        ("", "rs/web down 1 0 lasting 0"),
    ] {
        let spec = format!(", tolerations: [{{operator: Exists, effect: NoExecute{seconds}}}]");
        let report = what_if(
            &[&nodes(&["4", "4"]), &owned("ReplicaSet", "web-0", "a", "", &spec), &pending],
            "down a",
        );
        assert_eq!(rows(&report), [row]);
        assert_eq!(report.pods[0].other_cause, row.ends_with('0').then_some(ProblemCause::NotEvicted));
    }
}

#[test]
fn a_stateful_set_is_down_while_its_pod_stops_and_until_a_failed_node_is_out_of_service() {
    let cluster = nodes(&["4", "4"]) + &owned("StatefulSet", "db-0", "a", "", "");
    for (change, row) in [
        ("drain a", "sts/db brief downtime 1 0 1s-30s 1"),
        ("down a", "sts/db down 1 0 lasting 0"),
        (
            "down a taint a node.kubernetes.io/out-of-service=x:NoExecute",
            "sts/db brief downtime 1 0 startup 1",
        ),
    ] {
        assert_eq!(rows(&what_if(&[&cluster], change)), [row]);
    }
}

#[test]
fn a_pod_on_a_dead_node_does_not_serve_whatever_its_last_status_is() {
    let dead = node("c", "1").replace("status: {", "status: {conditions: [{type: Ready, status: Unknown}], ");
    let stale =
        with_status(&replica("web-1", "c"), "{phase: Running, conditions: [{type: Ready, status: 'True'}]}");
    let report = what_if(&[&nodes(&["4", "4"]), &dead, &web(&["a"]), &stale], "drain a");
    assert_eq!(rows(&report), ["rs/web brief downtime 1 0 startup 1"]);
}

#[test]
fn the_replacement_of_a_crashing_pod_crashes() {
    let cluster = nodes(&["4", "4"]) + &with_status(&replica("web-9", "a"), CRASHING);
    let alone = what_if(&[&cluster], "drain a");
    assert_eq!(effects(&alone), ["web-9 not-ready"]);
    assert_eq!(rows(&alone), ["rs/web already down 0 0 - 0"]);
    assert_eq!(rows(&what_if(&[&cluster, &web(&["a"])], "drain a")), ["rs/web brief downtime 1 0 startup 1"]);
    let guarded = what_if(&[&cluster, &web(&["a"]), &budget("web", "minAvailable: 1")], "drain a");
    assert_eq!(guarded.verdict(), Verdict::Blocked);
}

#[test]
fn the_workloads_of_one_operator_do_not_stand_in_for_each_other() {
    let set = |name: &str, node| {
        let operator = "{apiVersion: example.com/v1, kind: Stack, name: stack, uid: stack, controller: true}";
        let template = format!(
            "{{metadata: {{labels: {{app: {name}}}}}, spec: {{containers: [{{name: c, image: i}}]}}}}"
        );
        format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: {name}, uid: {name}, ownerReferences: [{operator}]}}\n\
             spec: {{selector: {{matchLabels: {{app: {name}}}}}, template: {template}}}\n---\n{}",
            owned("StatefulSet", &format!("{name}-0"), node, "", "")
        )
    };
    let report = what_if(&[&nodes(&["4", "4"]), &set("db", "a"), &set("cache", "b")], "drain a");
    assert_eq!(rows(&report), ["sts/db brief downtime 1 0 1s-30s 1"]);
}

#[test]
fn pods_that_are_meant_to_go_or_serve_no_requests_cause_no_downtime() {
    let others = owned("Job", "batch-0", "a", "", "") + &owned("DaemonSet", "agent-a", "a", "", "");
    for change in ["scale replicaset/web 0", "scale replicaset/web 1", "down a", "remove a"] {
        let report = what_if(&[&nodes(&["4", "4"]), &web(&["b", "b"]), &others], change);
        assert!(
            report.verdict().is_positive() && report.workloads.is_empty(),
            "{change}: {:?}",
            rows(&report)
        );
    }
    let exposed = what_if(&[&nodes(&["4", "4"]), &others, &service("agent")], "down a");
    assert_eq!(rows(&exposed), ["ds/agent down 1 0 lasting 0"]);
}

#[test]
fn either_of_two_workloads_that_compete_for_a_node_can_stay_down() {
    let report = what_if(&[&nodes(&["4", "1"]), &web(&["a"]), &replica("api-0", "a")], "drain a");
    let impacts: Vec<_> = report.workloads.iter().map(|it| (it.impact(), it.in_other_runs)).collect();
    assert_eq!(
        impacts,
        [(Impact::Down, Some(Impact::BriefDowntime)), (Impact::BriefDowntime, Some(Impact::Down))]
    );
}

#[test]
fn either_of_two_workloads_can_get_the_rest_of_a_quota() {
    let quota =
        "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {count/pods: '3'}}\n---\n";
    let report = what_if(&[&nodes(&["4", "4"]), &web(&["a"]), &replica("api-0", "a"), quota], "down a");
    let impacts: Vec<_> = report.workloads.iter().map(|it| (it.impact(), it.in_other_runs)).collect();
    assert_eq!(impacts, [(Impact::Down, Some(Impact::Downtime)), (Impact::Downtime, Some(Impact::Down))]);
    assert!(!report.is_certain_about(&report.workloads[0]));
}

#[test]
fn a_quota_stops_charging_the_pods_of_a_dead_node() {
    let quota = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {pods: '2'}}\n---\n";
    let report = what_if(&[&nodes(&["4", "4"]), &web(&["a", "b"]), quota], "down a");
    assert_eq!(report.verdict(), Verdict::Safe);
}

#[test]
fn a_simulated_outage_is_not_reported_as_a_fault_of_the_cluster() {
    let pinned = owned("ReplicaSet", "web-0", "a", "", ", nodeSelector: {kubernetes.io/hostname: a}");
    for (cluster, other_cause) in [
        (nodes(&["4", "4"]) + &pinned, ProblemCause::NoSelectedNode),
        (nodes(&["4"]) + &web(&["a"]), ProblemCause::NoNode),
    ] {
        let report = what_if(&[&cluster], "down a");
        assert_eq!(report.pods[0].other_cause, Some(other_cause));
        let details = text::details(&report.pods[0]).join(" ");
        assert!(details.contains("change") && !details.contains("Cause"), "{details}");
    }
}

#[test]
fn a_preempted_pod_lacks_the_room_that_its_preemptor_took() {
    let important = owned("StatefulSet", "db-0", "a", "", ", priority: 100");
    let report = what_if(&[&nodes(&["1", "1"]), &important, &web(&["b"])], "drain a");
    let victim = report.pods.iter().find(|it| it.from.as_deref() == Some("b")).unwrap();
    let details = text::details(victim).join(" ");
    assert!(details.contains("Insufficient cpu on node b"), "{details}");
}

#[test]
fn any_of_equally_important_pods_can_be_the_victim() {
    let important = owned("StatefulSet", "db-0", "a", "", ", priority: 100");
    let equals = ["api-0", "cache-0", "web-0"]
        .map(|name| with_status(&replica(name, "b"), "{phase: Running, startTime: '2025-01-01T00:00:00Z'}"));
    let report = what_if(&[&nodes(&["1", "3"]), &important, &equals.concat()], "drain a");
    let at_risk = report.workloads.iter().filter(|it| it.in_other_runs.is_some());
    assert_eq!(at_risk.count(), 3, "{:?}", rows(&report));
}

#[test]
fn a_replacement_that_arrives_before_a_more_important_one_is_preempted() {
    let important = |name, node| owned("ReplicaSet", name, node, "", ", priority: 100");
    // The pods of a dump are older than any replacement, whatever the simulated clock says.
    let old = with_status(&web(&["a", "b"]), "{phase: Running, startTime: '2040-01-01T00:00:00Z'}");
    let pods = old + &important("api-0", "a") + &important("api-1", "b");
    let report = what_if(&[&nodes(&["2", "3"]), &pods], "drain a");
    assert_eq!((report.verdict(), report.is_certain()), (Verdict::Unsafe, false));
    let victim = report.pods.iter().find(|it| it.other_cause == Some(ProblemCause::ScheduledFirst)).unwrap();
    assert_eq!(&*victim.known_name().name, "web-*");
}

#[test]
fn kubectl_reaches_the_next_node_before_or_after_a_pod_is_recreated() {
    let pods = owned("StatefulSet", "db-0", "a", "", "") + &owned("StatefulSet", "db-1", "b", "", "");
    let report = what_if(&[&nodes(&["4", "4", "4"]), &pods], "drain a drain b");
    let db = &report.workloads[0];
    assert_eq!((db.impact(), db.in_other_runs), (Impact::BriefDowntime, Some(Impact::Serving)));
}
