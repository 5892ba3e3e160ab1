//! What the cluster states outright: Preempted Events, last statuses and the scheduler's errors.

use std::time::Duration;

use schedscope_api::fact::Fact;
use schedscope_api::manifest::read_last_status;
use schedscope_api::{Kind, Object};
use serde_json::{Value, json};

use super::{Cluster, object, owned_by_db};

/// Returns a cluster in which only the equal pods `a` and `b`, both on n0, can be preempted.
fn with_equal_victims() -> Cluster {
    let mut cluster = Cluster::new();
    for (name, priority, node) in [("a", 0, "n0"), ("c", 5000, "n1"), ("b", 0, "n0"), ("d", 5000, "n1")] {
        cluster.place(name, 5, priority, node);
    }
    cluster
}

fn nominate(cluster: &mut Cluster, name: &str) {
    cluster.create(name, 5, 1000);
    cluster.reject(name, "n0");
}

fn with_two_nominations() -> Cluster {
    let mut cluster = with_equal_victims();
    nominate(&mut cluster, "first");
    nominate(&mut cluster, "second");
    cluster
}

#[test]
fn events_decide_between_overlapping_preemptions_whichever_eviction_came_first() {
    for preemptors in [["first", "second"], ["second", "first"]] {
        let mut cluster = with_two_nominations();
        cluster.preempt_for("a", preemptors[0]);
        cluster.preempt_for("b", preemptors[1]);
        let recording = cluster.finish();

        for (victim, preemptor) in ["a", "b"].into_iter().zip(preemptors) {
            recording.assert_reports(victim, "", 0, &[&format!("to make room for shop/{preemptor} (")]);
            let victims = json!([{"pod": format!("shop/{victim}"), "priority": 0}]);
            assert_eq!(recording.json(preemptor)["decision"]["victims"], victims);
        }
    }
}

#[test]
fn overlapping_preemptions_without_events_are_not_distinguished() {
    let mut cluster = with_two_nominations();
    cluster.preempt("a");
    cluster.preempt("b");
    let recording = cluster.finish();

    recording.assert_reports("a", "", 3, &["to make room for one of shop/first and shop/second."]);
    recording.assert_reports("first", "", 1, &["It may have evicted shop/a and shop/b"]);
    let report = recording.json("first");
    assert!(report["decision"]["victims"].is_null() && report["preemption"].is_null(), "{report}");
}

#[test]
fn a_victim_that_two_preemptions_select_names_both() {
    let mut cluster = with_two_nominations();
    cluster.mark_as_victim("a");
    cluster.report_preemption("a", "first");
    cluster.report_preemption("a", "second");
    cluster.preempt_for("b", "second");

    cluster.finish().assert_reports(
        "a",
        "",
        0,
        &["for shop/first and shop/second, each of which selected it"],
    );
}

#[test]
fn a_pod_that_waits_for_its_victim_is_not_the_preemptor_of_a_later_one() {
    let mut cluster = with_equal_victims();
    for (preemptor, victim) in [("first", "a"), ("second", "b")] {
        cluster.now += Duration::from_secs(12);
        nominate(&mut cluster, preemptor);
        cluster.mark_as_victim(victim);
        cluster.update(victim, |pod| pod["metadata"]["deletionTimestamp"] = "2026-01-01T03:10:40Z".into());
    }
    let recording = cluster.finish();

    recording.assert_reports("a", "", 0, &["to make room for shop/first (", "No Event names the preemptor"]);
    recording.assert_reports("b", "", 0, &["to make room for shop/second ("]);
}

#[test]
fn a_pod_whose_write_can_be_late_remains_a_possible_preemptor() {
    for delay in [1_500, 9_000].map(Duration::from_millis) {
        for is_nomination_late in [true, false] {
            let mut cluster = with_equal_victims();
            cluster.create("second", 5, 1000);
            nominate(&mut cluster, "first");

            if is_nomination_late {
                cluster.preempt("a");
                cluster.now += Duration::from_secs(20);
                cluster.mark_as_victim("b");
                cluster.now += delay;
                cluster.reject("second", "n0");
            } else {
                // Both victims can be of the first preemption.
                cluster.mark_as_victim("a");
                cluster.now += delay;
                cluster.reject("second", "n0");
                cluster.mark_as_victim("b");
            }
            cluster.delete("b");

            let preemptors = &cluster.finish().json("b")["eviction"]["preemptors"];
            assert_eq!(*preemptors, json!(["shop/first", "shop/second"]), "{delay:?} {is_nomination_late}");
        }
    }
}

#[test]
fn an_event_counts_only_if_the_changes_of_both_pods_agree() {
    let mut cluster = with_equal_victims();
    cluster.create("bystander", 5, 1000);
    nominate(&mut cluster, "urgent");
    cluster.report_preemption("b", "urgent");
    cluster.preempt_for("a", "bystander");
    let recording = cluster.finish();

    let eviction = &recording.json("a")["eviction"];
    assert_eq!(eviction["preemptors"], json!(["shop/urgent"]));
    assert_eq!(eviction["namedByEvents"], false);
    assert_eq!(recording.json("b")["eviction"], Value::Null);
}

#[test]
fn a_second_event_is_ignored_if_its_preemptor_did_not_need_the_victim() {
    let mut cluster = with_two_nominations();
    cluster.preempt_for("a", "first");
    cluster.report_preemption("b", "first");
    cluster.preempt_for("b", "second");
    let recording = cluster.finish();

    assert_eq!(recording.json("b")["eviction"]["preemptors"], json!(["shop/second"]));
    assert_eq!(recording.json("first")["decision"]["victims"], json!([{"pod": "shop/a", "priority": 0}]));
}

fn end_with(cluster: &mut Cluster, name: &str, status: Value) {
    let mut whole = cluster.pods[name].clone();
    whole["status"] = status;
    let Object::Pod(pod) = object(Kind::Pod, &whole) else { unreachable!() };

    cluster.input(Fact::Finished(read_last_status(pod, whole)).into());
    cluster.delete(name);
}

#[test]
fn a_last_status_tells_how_each_pod_ended() {
    let low = "The node was low on resource: memory. Threshold quantity: 100Mi, available: 12Mi.";
    let killed = json!([{"name": "c", "state": {"terminated": {"reason": "OOMKilled", "exitCode": 137}}}]);
    let cases = [
        (
            json!({"phase": "Failed", "reason": "Evicted", "message": low}),
            1,
            ["evicted by the kubelet of n0 at", low],
        ),
        (
            json!({"phase": "Failed", "reason": "OutOfcpu"}),
            1,
            ["rejected by the kubelet of n0 at", "too little free cpu"],
        ),
        (
            json!({"phase": "Failed", "containerStatuses": killed}),
            0,
            ["was bound to n0", "code 137 (OOMKilled)"],
        ),
        (json!({"phase": "Succeeded"}), 0, ["was bound to n0", "It succeeded at"]),
    ];

    let mut cluster = Cluster::new();
    for (i, (status, ..)) in cases.iter().enumerate() {
        let name = format!("db-{i}");
        cluster.create_with(&name, 1, 0, owned_by_db);
        cluster.bind(&name, "n0");
        end_with(&mut cluster, &name, status.clone());
    }
    let recording = cluster.finish();

    for (i, (_, code, parts)) in cases.iter().enumerate() {
        let text = recording.assert_reports(&format!("db-{i}"), "", *code, parts);
        assert!(!text.contains("deleted"), "{text}");
    }
    assert_eq!(recording.json("db-0")["status"], "evicted");
    recording.assert_reports("sts/db", "", 3, &["4 bound, 1 evicted, 1 succeeded, 2 failed."]);
}

#[test]
fn redaction_keeps_facts_without_their_names() {
    let mut cluster = with_two_nominations();
    cluster.preempt_for("a", "second");
    let message = r#"Usage of EmptyDir volume "payroll" exceeds the limit "1Mi"."#;
    end_with(&mut cluster, "b", json!({"phase": "Failed", "reason": "Evicted", "message": message}));
    let directory = cluster.finish().0;

    assert_eq!(directory.run(&["recording", "redact", "a.rec.zst", "b.rec"]).code, 0);
    let text = std::fs::read_to_string(directory.path().join("b.rec")).unwrap();
    assert!(["payroll", "shop", "second-"].iter().all(|name| !text.contains(name)), "{text}");

    let fact: Value =
        serde_json::from_str(text.lines().find(|line| line.contains("\"victim\"")).unwrap()).unwrap();
    let victim = fact["fact"]["preempted"]["victim"]["name"].as_str().unwrap();
    let done = directory.run(&["explain", victim, "--rec", "b.rec", "-o", "json"]);
    assert!(done.stdout.contains("\"namedByEvents\":true"), "{done:?}");
}

#[test]
fn a_denied_binding_is_reported_before_and_after_the_deletion_of_its_pod() {
    let message =
        "running Bind plugin \"DefaultBinder\": ValidatingAdmissionPolicy 'freeze' denied request: frozen";
    let condition =
        json!({"type": "PodScheduled", "status": "False", "reason": "SchedulerError", "message": message});
    let mut cluster = Cluster::new();
    cluster.create("report", 1, 0);
    cluster.update("report", |pod| pod["status"] = json!({"phase": "Pending", "conditions": [condition]}));
    cluster.now += Duration::from_secs(10);
    cluster.delete("report");
    let recording = cluster.finish();

    recording.assert_reports(
        "report",
        "",
        1,
        &["was not bound at 2026-01-01T03:10:00Z", message, "It was deleted"],
    );
    let done = recording.0.run(&["fix", "report", "-n", "shop", "--rec", "a.rec.zst@03:10:05"]);
    assert!(done.stdout.contains("A ValidatingAdmissionPolicy denies the binding"), "{done:?}");
}
