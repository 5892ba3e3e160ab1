//! Taking a moment, a node or a pod out of a history.

use std::time::Duration;

use schedscope_api::Kind;
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_scheduler::input::Input;
use serde_json::{Value, json};

use super::{Cluster, Recording, header, object, owned_by_db};

/// Returns a history in which `huge` is Pending from 03:11 to 03:12, and that restarts from 03:12 to 03:13.
fn with_incident() -> Recording {
    let mut inventory = Inventory::default().into_watched();
    let watched = Kind::ALL.iter().filter(|kind| kind.is_watched());
    inventory.kinds.extend(watched.map(|kind| (kind.as_str().into(), Coverage::Listed)));

    let mut cluster = Cluster::with_header(&header().with_coverage(&inventory));
    let set = json!({"metadata": {"namespace": "shop", "name": "db", "uid": "db"}, "spec": {"selector": {"matchLabels": {"app": "db"}}}});
    cluster.event(Input::Added(object(Kind::StatefulSet, &set)));
    cluster.create_with("db-0", 6, 0, owned_by_db);
    cluster.bind("db-0", "n0");
    cluster.place("cache", 6, 0, "n1");

    cluster.now += Duration::from_secs(60);
    cluster.snapshot(None);
    cluster.create("huge", 5, 0);
    cluster.reject("huge", "");
    cluster.now += Duration::from_secs(60);
    cluster.delete("huge");
    cluster.restart_after(|_| {})
}

#[test]
#[ignore = "slow"]
fn an_extracted_moment_gives_the_answers_of_its_history_in_every_format() {
    let directory = with_incident().0;
    let moment = "--rec=a.rec.zst@03:11:30";
    let report = |args: &[&str]| -> Value {
        serde_json::from_str(&directory.run(&[args, &["-o", "json"]].concat()).stdout).unwrap()
    };
    let answers = |source: &str| {
        let pending = report(&["pending", source]);
        let drain = report(&["whatif", "drain", "n0", source]);
        [
            &pending["groups"][0]["cause"],
            &pending["inconclusive"],
            &pending["kubernetes"]["release"],
            &drain["summary"],
        ]
        .map(Value::clone)
    };
    let expected = answers(moment);
    assert!(!expected.contains(&Value::Null), "{expected:?}");

    for file in ["m.yaml", "m.json", "m.tar.gz"] {
        assert_eq!(directory.run(&["dump", moment, "-o", file]).code, 0);
        assert_eq!(answers(&format!("--filename={file}")), expected, "{file}");
    }

    let redacted = directory.run(&["dump", moment, "--redact", "-o", "-"]);
    assert!(redacted.code == 0 && !redacted.stdout.contains("shop"), "{redacted:?}");
}

#[test]
fn a_moment_in_a_gap_stays_marked_as_stale() {
    let directory = with_incident().0;

    assert_eq!(directory.run(&["dump", "--rec=a.rec.zst@03:12:30", "-o", "m.yaml"]).code, 3);
    let done = directory.run(&["pending", "-f", "m.yaml"]);
    assert!(done.code == 3 && done.stderr.contains("the watch has a gap"), "{done:?}");
}

#[test]
fn the_console_opens_a_history_directory_at_a_time_before_its_last_restart() {
    let directory = with_incident().0;
    let open = |location| {
        directory.run_with(&["replay", location, "--plain"], "show queues\nexplain node/n0\n").stdout
    };

    let text = open("a.rec.zst@03:11:30");
    for part in
        ["huge", "only 2026-01-01T03:10:00Z to 2026-01-01T03:12:00Z is open", "shop/db-0  Bound to n0"]
    {
        assert!(text.contains(part), "{part} is not in {text}");
    }
    assert!(open("a.rec.zst@03:12:30").contains("the state before a gap from 2026-01-01T03:12:00Z"));
    assert!(open("a.rec.zst").contains("Node n0 from 2026-01-01T03:13:00Z"));
}

#[test]
fn a_node_lists_what_came_and_went_after_it_is_deleted() {
    let mut cluster = Cluster::new();
    cluster.fill();
    cluster.now += Duration::from_secs(600);
    cluster.snapshot(None);
    cluster.create("urgent", 5, 1000);
    cluster.reject("urgent", "n0");
    cluster.preempt_for("a", "urgent");
    cluster.bind("urgent", "n0");
    cluster.snapshot(None);

    let node = |spec| object(Kind::Node, &json!({"metadata": {"name": "n0"}, "spec": spec}));
    let cordoned = node(json!({"unschedulable": true, "taints": [{"key": "old", "effect": "NoExecute"}]}));
    cluster.event(Input::Updated { old: node(json!({})), new: cordoned.clone() });
    cluster.event(Input::Deleted(cordoned));
    let recording = cluster.finish();

    let parts = [
        "3 pods bound, 1 preempted, 1 deleted.",
        "shop/a Preempted on n0 for shop/urgent",
        "Node cordoned",
        "Taint added: old:NoExecute",
        "Node deleted",
    ];
    let text = recording.assert_reports("node/n0", "", 0, &parts);
    assert!(!text.contains("shop/c") && !text.contains("Node created"), "{text}");

    recording.assert_reports("node n0 --since 1m", "", 0, &["1 pod bound, 1 preempted"]);
    assert_eq!(recording.json("node/n0 -n other")["events"].as_array().unwrap().len(), 3);
    assert_eq!(recording.explain("node/n7", "").code, 2);
}

#[test]
fn the_start_of_its_name_finds_a_deleted_pod() {
    let mut cluster = Cluster::new();
    for name in ["web-5d8f-abcde", "web-5d8f-axyzw", "report"] {
        cluster.place(name, 1, 0, "n0");
        cluster.delete(name);
    }
    let recording = cluster.finish();

    recording.assert_reports("web-5d8f-ab", "", 0, &["Pod shop/web-5d8f-abcde was bound"]);
    recording.assert_reports("rep -n shop", "", 0, &["Pod shop/report was bound"]);
    let done = recording.explain("web-5d", "");
    assert!(
        done.code == 2 && done.stderr.contains("shop/web-5d8f-abcde and shop/web-5d8f-axyzw"),
        "{done:?}"
    );
}

#[test]
fn the_only_segment_of_an_earlier_process_is_named_if_it_is_empty_or_truncated() {
    for length in [0, 100] {
        let recording = with_incident();
        let file = "a.rec.zst/segment-1-000000-1.rec.zst";
        recording.0.write(file, &std::fs::read(recording.0.path().join(file)).unwrap()[..length]);

        let done = recording.explain("node/n0", "");
        assert!(done.code == 0 && done.stderr.contains(file), "{done:?}");
    }
}

#[test]
fn a_pod_whose_volume_is_never_provisioned_holds_its_node() {
    let mut cluster = Cluster::new();
    let class = json!({"metadata": {"name": "slow"}, "provisioner": "example.com/disk", "volumeBindingMode": "WaitForFirstConsumer"});
    let claim = |annotations| {
        let metadata = json!({"namespace": "shop", "name": "data", "annotations": annotations});
        object(
            Kind::PersistentVolumeClaim,
            &json!({"metadata": metadata, "spec": {"storageClassName": "slow"}}),
        )
    };
    cluster.event(Input::Added(object(Kind::StorageClass, &class)));
    cluster.event(Input::Added(claim(json!({}))));
    cluster.place("base", 2, 0, "n1");

    let volumes = json!([{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]);
    cluster.create_with("db", 6, 0, |pod| pod["spec"]["volumes"] = volumes);
    cluster.event(Input::Updated {
        old: claim(json!({})),
        new: claim(json!({"volume.kubernetes.io/selected-node": "n0"})),
    });
    cluster.now += Duration::from_secs(60);
    cluster.place("web", 1, 0, "n1");

    cluster.finish().assert_reports("web", "", 0, &["The decision is reproduced on", "n1 wins"]);
}
