//! Times and states while the watch was interrupted.

use std::time::Duration;

use schedscope_api::Time;
use schedscope_api::fact::{Fact, Outage};
use schedscope_cluster::clock::now;
use serde_json::json;

use super::{Cluster, Recording, TestDir, header};

fn timestamp(second: u32) -> String {
    format!("2026-01-01T03:10:{second:02}Z")
}

/// Delivers the events of a preemption of `a` at 03:10:07, and of the binding of `urgent` at 03:10:12.
fn deliver_preemption(cluster: &mut Cluster) {
    let status = |type_, reason, second| json!({"conditions": [{"type": type_, "status": "True", "reason": reason, "lastTransitionTime": timestamp(second)}]});

    cluster.create_with("urgent", 5, 1000, |pod| pod["metadata"]["creationTimestamp"] = timestamp(7).into());
    cluster.reject("urgent", "n0");
    cluster.update("a", |pod| pod["status"] = status("DisruptionTarget", "PreemptionByScheduler", 7));
    cluster.delete("a");
    cluster.update("urgent", |pod| {
        pod["spec"]["nodeName"] = "n0".into();
        pod["status"] = status("PodScheduled", "", 12);
    });
}

/// Returns a full cluster that has received nothing from 03:10:00 to 03:10:40, and the outage as its session reports it.
fn interrupted() -> (Cluster, Outage) {
    let mut cluster = Cluster::new();
    cluster.fill();
    let outage = Outage { start: cluster.now, end: None, has_lost_events: false };
    cluster.now += Duration::from_secs(40);
    (cluster, outage)
}

fn is_stale(recording: &Recording, words: &str, time: &str) -> bool {
    let location = format!("--rec=a.rec.zst{time}");
    let done = recording.0.run(&words.split(' ').chain([&*location, "-o", "json"]).collect::<Vec<_>>());
    assert_ne!(done.code, 2, "{done:?}");
    done.code == 3 && done.stdout.contains("watch-outage")
}

#[test]
fn late_events_have_their_own_timestamps_or_a_range_even_if_no_watch_failed() {
    let (mut cluster, _) = interrupted();
    deliver_preemption(&mut cluster);
    let recording = cluster.finish();

    let evicted = format!("evicted from n0 at {} to make room for shop/urgent", timestamp(7));
    let deleted = format!("deleted in a gap from {} to {}", timestamp(7), timestamp(41));
    recording.assert_reports("a", "", 0, &[&evicted, &deleted, "The watch was interrupted"]);

    let bound = format!("was bound to n0 at {}", timestamp(12));
    recording.assert_reports("urgent", "", 0, &[&bound, &format!("{} urgent Created", timestamp(7))]);

    let stale = ["@03:10:05", "@03:10:20", ""].map(|time| is_stale(&recording, "pending", time));
    assert_eq!(stale, [false, true, false]);
}

#[test]
fn one_late_disruption_reveals_a_stall_that_began_after_the_previous_event() {
    let (mut cluster, _) = interrupted();
    cluster.delete("b");
    let condition = json!({"type": "DisruptionTarget", "status": "True", "reason": "EvictionByEvictionAPI", "lastTransitionTime": timestamp(30)});
    cluster.update("a", |pod| pod["status"] = json!({"conditions": [condition]}));
    let recording = cluster.finish();

    recording.assert_reports("a", "", 0, &[&format!("disrupted at {}", timestamp(30))]);
    recording.assert_reports("node/n0", "@03:10:10", 3, &["1 event may have happened after this period"]);
    assert!(is_stale(&recording, "pending", "@03:10:10"));
}

#[test]
fn a_creation_that_admission_has_delayed_is_no_outage() {
    let (mut cluster, _) = interrupted();
    cluster.create_with("slow", 1, 0, |pod| pod["metadata"]["creationTimestamp"] = timestamp(32).into());

    assert!(!is_stale(&cluster.finish(), "pending", "@03:10:35"));
}

#[test]
fn a_deletion_without_any_timestamp_is_somewhere_in_the_recorded_outage() {
    let (mut cluster, outage) = interrupted();
    cluster.input(Fact::Outage(Outage { end: Some(cluster.now), ..outage }).into());
    cluster.snapshot(None);
    cluster.delete("b");
    cluster.now += Duration::from_secs(5);
    cluster.delete("c");
    let recording = cluster.finish();

    recording.assert_reports(
        "b",
        "",
        0,
        &[&format!("deleted in a gap from {} to {}", timestamp(0), timestamp(40))],
    );
    recording.assert_reports("c", "", 0, &[&format!("deleted at {}", timestamp(46))]);
}

#[test]
fn no_question_about_the_present_is_answered_while_an_outage_lasts() {
    let (mut cluster, outage) = interrupted();
    cluster.input(Fact::Outage(outage).into());
    let recording = cluster.finish();

    for question in ["pending", "whatif drain n0", "audit", "capacity shop/a", "fix shop/a"] {
        assert!(is_stale(&recording, question, ""), "{question}");
    }
    recording.assert_reports("a", "", 3, &[&format!("Events are missing since {}", timestamp(0))]);
    assert!(recording.explain("urgent", "").stderr.contains("before an outage of the watch since"));
}

#[test]
fn a_decision_that_only_a_new_list_shows_has_its_time_but_no_reasons() {
    let (mut cluster, outage) = interrupted();
    deliver_preemption(&mut cluster);
    cluster.input(Fact::Outage(Outage { end: Some(cluster.now), has_lost_events: true, ..outage }).into());
    let after_relist = cluster.finish();
    let after_restart = interrupted().0.restart_after(deliver_preemption);

    for recording in [after_relist, after_restart] {
        let bound = format!("was bound to n0 at {}", timestamp(12));
        recording.assert_reports(
            "urgent",
            "",
            3,
            &[&bound, "no state of that time", "Events are missing from"],
        );
        assert!(is_stale(&recording, "pending", "@03:10:20"));
    }
}

/// Returns the history of a process that has not ended it, and whose last input is `age` seconds old.
fn unfinished_history(age: u64) -> Recording {
    let mut cluster =
        Cluster::starting_at(&header(), Time::from_nanos(now().as_nanos() - age * 1_000_000_000));
    cluster.place("web", 1, 0, "n0");
    cluster.writer.flush().unwrap();

    let directory = TestDir::new();
    directory.write("a.rec.zst/segment-1-000000-1.rec.zst", cluster.memory.bytes());
    Recording(directory)
}

#[test]
fn a_quiet_history_lasts_until_now_and_one_that_has_stopped_states_its_end() {
    let present = format!("@{}", now().to_rfc3339());
    unfinished_history(3).assert_reports("web", &present, 0, &["was bound to n0"]);

    let stopped = unfinished_history(600);
    assert_eq!(stopped.explain("web", &present).code, 2);
    assert!(stopped.explain("new", "").stderr.contains("nothing has been recorded since"));
}
