//! Tests for the what-if that replaces or reboots nodes in turn.

use schedscope_analysis::whatif::{Verdict, WhatIfReport, text};
use schedscope_sandbox::edit::parse::parse;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{pod, sandbox};

use crate::whatif::{budget, effects, nodes, owned, replica, web, what_if};

fn result(report: &WhatIfReport) -> (Verdict, Option<&str>) {
    (report.verdict(), report.upgrade().unwrap().stops_at().map(AsRef::as_ref))
}

#[test]
fn a_full_pool_with_a_budget_gets_through_only_with_a_surge() {
    let cluster = nodes(&["2", "2"]) + &web(&["a", "a", "b", "b"]) + &budget("web", "maxUnavailable: 1");
    assert_eq!(result(&what_if(&[&cluster], "upgrade a b --surge 0")), (Verdict::Blocked, Some("a")));
    for surge in [1, 2, 5] {
        let report = what_if(&[&cluster], &format!("upgrade a b --surge {surge}"));
        assert_eq!(result(&report), (Verdict::Safe, None));
        assert!(report.pods.iter().all(|effect| effect.to.as_ref().unwrap().ends_with("-new-1")));
        assert_eq!(
            (report.pods.len(), report.workloads[0].ready.lowest(), report.totals[1].measures.nodes),
            (4, 3, 2)
        );
        assert!(report.drain.unwrap().command().is_none(), "kubectl drain would cordon the whole pool");
    }
}

#[test]
fn the_first_node_that_blocks_is_named_and_later_ones_are_untouched() {
    let others = replica("api-0", "a") + &replica("api-1", "c");
    let cluster = nodes(&["1", "1", "2"]) + &web(&["b", "c"]) + &budget("web", "maxUnavailable: 0") + &others;
    let report = what_if(&[&cluster], "upgrade -l !pool");
    assert_eq!(effects(&report), ["web-0 blocked", "api-0 moved"]);
    assert!(text::summary(&report).starts_with("BLOCKED: the upgrade stops at node b, after 1 of 3 nodes; "));
}

#[test]
fn without_a_surge_a_pod_waits_for_the_new_node() {
    let report = what_if(&[&nodes(&["1"]), &web(&["a"])], "upgrade a --surge 0");
    assert_eq!(result(&report), (Verdict::Downtime, None));
}

#[test]
fn a_pod_that_requires_an_old_node_stays_down() {
    let tied = owned("StatefulSet", "db-0", "a", "", ", nodeSelector: {kubernetes.io/hostname: a}");
    let report = what_if(&[&nodes(&["4", "4"]), &tied], "upgrade a b");
    assert_eq!(
        (result(&report), effects(&report)),
        ((Verdict::Unsafe, None), vec!["db-0 pending".to_owned()])
    );
}

#[test]
fn a_budget_recovers_between_two_drains() {
    let cluster = nodes(&["1", "1", "1"]) + &web(&["a", "b", "c"]) + &budget("web", "maxUnavailable: 1");
    assert_eq!(result(&what_if(&[&cluster], "upgrade a b c --surge 0")), (Verdict::Safe, None));

    let mut branch = sandbox(&cluster);
    let edits =
        parse(&["upgrade", "a", "b", "c", "--surge", "0", "drain", "c"], &|name| Err(name.into())).unwrap();
    branch.edit(&edits[0]).unwrap();
    assert!(branch.edit(&edits[1]).is_err(), "a drain cannot run at the same time");
    run_until_idle(&mut branch);
    let names: Vec<&str> = branch.api().objects().nodes.keys().map(|key| &*key.name).collect();
    assert_eq!(names, ["a-new-1", "b-new-1", "c-new-1"]);
}

#[test]
fn in_place_a_pod_that_requires_its_node_returns_after_the_reboot() {
    let tied = owned("StatefulSet", "db-0", "a", "", ", nodeSelector: {kubernetes.io/hostname: a}");
    let report = what_if(&[&nodes(&["4", "4"]), &tied], "upgrade a b --in-place");

    assert_eq!(result(&report), (Verdict::Downtime, None));
    assert_eq!(report.pods[0].to.as_deref(), Some("a"));
}

#[test]
fn in_place_the_guard_pods_return_and_their_budget_allows_the_next_drain() {
    let guard =
        |node| pod(&format!("guard-{node}"), "1", ", labels: {app: web}", &format!(", nodeName: {node}"));
    let cluster =
        nodes(&["1", "1", "1"]) + &["a", "b", "c"].map(guard).concat() + &budget("web", "minAvailable: 2");

    assert_eq!(result(&what_if(&[&cluster], "upgrade a b c --in-place")), (Verdict::Safe, None));
    assert_eq!(what_if(&[&cluster], "drain a b").verdict(), Verdict::Blocked);
}

#[test]
fn in_place_a_daemon_set_behind_a_service_is_down_while_all_of_its_pods_restart() {
    let service =
        "{apiVersion: v1, kind: Service, metadata: {name: ingress}, spec: {selector: {app: ingress}}}\n---\n";
    let ingress = |node| owned("DaemonSet", &format!("ingress-{node}"), node, "", "");

    let slow = (ingress("a") + &ingress("b"))
        .replace("containers: [{", "containers: [{readinessProbe: {initialDelaySeconds: 600}, ");

    for (pods, verdict) in [
        (ingress("a"), Verdict::Downtime),
        (slow, Verdict::Downtime),
        (ingress("a") + &ingress("b"), Verdict::Safe),
    ] {
        assert_eq!(
            what_if(&[&nodes(&["4", "4"]), service, &pods], "upgrade a b --in-place").verdict(),
            verdict
        );
    }
}

#[test]
fn a_pod_that_stays_pending_does_not_end_the_wait_for_a_slow_start() {
    let slow = web(&["a", "b"])
        .replace("containers: [{", "containers: [{readinessProbe: {initialDelaySeconds: 3000}, ");
    let cluster =
        nodes(&["4", "4"]) + &slow + &budget("web", "maxUnavailable: 1") + &pod("huge", "64", "", "");

    let report = what_if(&[&cluster], "upgrade a b --in-place");
    assert_eq!(result(&report), (Verdict::Safe, None));
    assert!(report.totals[1].simulated.as_secs() > 6000);
}
