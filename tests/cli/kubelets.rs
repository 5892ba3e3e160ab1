//! Answers for the dumps in `tests/data/kubelets`. The expected values are what real kubelets did.

use serde_json::json;

use super::TestDir;
use super::remedies::{edited, run};
use super::same_answer::record;
use crate::support::answer::{Answer, console};

fn file(case: &str) -> String {
    format!("{}/tests/data/kubelets/{case}/cluster.yaml", env!("CARGO_MANIFEST_DIR"))
}

fn dump(case: &str) -> String {
    std::fs::read_to_string(file(case)).unwrap()
}

#[track_caller]
fn assert_answer(command: &str, cluster: &str, code: i32, text: &str) {
    let done = run(command, cluster);
    assert!(done.code == code && done.stdout.contains(text), "{command}: {done:#?}");
}

#[test]
fn a_pod_that_its_kubelet_stopped_is_explained_from_every_source() {
    let file = file("finished-pod-not-found");
    let dir = TestDir::new();
    let recording = record(&dir, &file, &[], &[]);

    for (pod, text) in [("worker-5b9cd5cd9f-h9jnb", "preempted"), ("scratch", "sizeLimit")] {
        for question in [format!("explain {pod}"), format!("fix {pod}")] {
            for source in [["-f", &file], ["--rec", &recording]] {
                assert_eq!(Answer::of(&question, &source).codes(), ["kubelet-evicted"], "{source:?}");
            }
            for source in [["-f", &file], ["replay", &recording]] {
                let output = console(&source, &[&question]);
                assert!(output.contains(text), "{question}: {output}");
            }
        }
    }
}

#[test]
fn an_evicted_pod_explains_its_pending_replacement() {
    assert_answer(
        "explain deploy/worker",
        &dump("finished-pod-not-found"),
        1,
        "a static or critical pod preempted it",
    );
}

#[test]
fn rejected_pods_explain_their_workload_with_or_without_events_and_a_next_pod() {
    let whole = dump("kubelet-rejects-outofcpu");
    let without_events = edited(&whole, "Event", |event| _ = event.take());
    let only_failed = edited(&without_events, "Pod", |pod| {
        if pod["status"]["phase"] == "Pending" {
            pod.take();
        }
    });

    for cluster in [whole, without_events, only_failed] {
        assert_answer("pending", &cluster, 1, "OutOfcpu");
        assert_answer("explain deploy/pinned", &cluster, 1, "OutOfcpu");
        assert_answer("fix deploy/pinned", &cluster, 1, "Remove nodeName");
    }
}

#[test]
fn a_daemon_set_lacks_the_pod_that_a_node_under_pressure_rejects() {
    for command in ["pending", "explain ds/logs", "fix ds/logs"] {
        assert_answer(command, &dump("daemonset-evicted-by-disk-pressure"), 1, "the node has DiskPressure");
    }
}

#[test]
fn a_deferred_resize_is_blamed_only_if_the_pod_fits_without_it() {
    let cluster = dump("resize-pending");
    assert_answer("explain grow", &cluster, 1, "from 0.5 to 1.5 cpu is deferred, because n2 lacks 0.6 cpu");
    assert_answer("explain huge", &cluster, 1, "infeasible");
    assert_answer("fix deploy/small", &cluster, 1, "kubectl patch pod grow -n g --subresource=resize");

    let larger = edited(&cluster, "Pod", |pod| {
        if pod["spec"]["nodeName"].is_null() {
            pod["spec"]["containers"][0]["resources"] = json!({"requests": {"cpu": "1"}});
        }
    });
    assert!(!run("explain deploy/small", &larger).stdout.contains("resize"));
}

#[test]
fn a_sidecar_is_not_expected_to_complete() {
    assert_answer(
        "pending",
        &dump("sidecar-startup-probe"),
        1,
        "sidecar proxy has not passed its startup probe",
    );
}

#[test]
fn a_pinned_release_stalls_where_its_node_is_full() {
    let case = file("rollout-kubelet-outofcpu");
    let release = std::fs::read_to_string(case.replace("cluster.yaml", "release.yaml")).unwrap();

    // The node has 2 cpus.
    for (replicas, cpu, n_available) in [(1, "3", 0), (3, "900m", 2), (2, "900m", 2)] {
        let release = edited(&release, "Deployment", |it| {
            it["spec"]["replicas"] = replicas.into();
            it["spec"]["template"]["spec"]["containers"][0]["resources"] = json!({"requests": {"cpu": cpu}});
        });
        let dir = TestDir::with(&[("release.yaml", &release)]);

        for flags in [&[][..], &["--controllers"]] {
            let report = dir.json_of(&[&["whatif", "apply", "release.yaml", "-f", &case], flags].concat());
            let stall = format!("stops at {n_available} of {replicas}");
            let expected = if n_available < replicas { &stall } else { "ROLLS OUT" };
            assert!(report["summary"].to_string().contains(expected), "{flags:?}: {report:#}");
        }
    }
}

#[test]
fn an_image_that_is_never_pulled_is_absent_only_from_a_complete_list() {
    let cluster = dump("drain-image-only-on-node");
    assert_answer("whatif drain n2", &cluster, 1, "the node lacks its image local-app");

    let with_images = |names: Vec<String>| {
        edited(&cluster, "Node", |node| {
            node["status"]["images"] = names.iter().map(|it| json!({"names": [it]})).collect()
        })
    };
    let truncated = with_images((0..50).map(|n| format!("other:{n}")).collect());
    assert_answer("whatif drain n2", &truncated, 0, "starts only if its new node has the image");

    let done = run("whatif drain n2", &with_images(vec!["localhost/local-app:1".to_owned()]));
    assert!(done.code == 0 && !done.stdout.contains("imagePullPolicy"), "{done:?}");
}

#[test]
fn only_a_mount_failure_since_a_pod_is_ready_is_evidence_against_its_replacement() {
    let cluster = dump("drain-configmap-deleted");
    assert_answer("whatif drain n2", &cluster, 3, "a mounted ConfigMap or Secret is gone");

    let dir = TestDir::new();
    let recording = record(&dir, &file("drain-configmap-deleted"), &[], &[]);
    assert_eq!(Answer::of("whatif drain n2", &["--rec", &recording]).codes(), ["unknown"]);

    let during_start = edited(&cluster, "Event", |event| {
        for field in ["firstTimestamp", "lastTimestamp"] {
            event[field] = "2026-12-31T08:45:29Z".into();
        }
    });
    assert_answer("whatif drain n2", &during_start, 0, "SAFE");
}

#[test]
fn deleting_a_mirror_pod_has_no_effect() {
    assert_answer(
        "whatif delete pod default/static-big-n2",
        &dump("mirror-pod-deleted"),
        1,
        "remove its manifest",
    );
}

#[test]
fn a_replacement_with_an_untried_revision_is_named_and_not_certain() {
    let file = file("replacement-has-untried-revision");
    let report = Answer::of("whatif upgrade -l pool=main", &["-f", &file]).report;
    assert_eq!(
        (&report["startNotes"][0]["code"], &report["certain"]),
        (&json!("untried-revision"), &json!(false))
    );
    assert!(console(&["-f", &file], &["whatif upgrade -l pool=main"]).contains("app:2"));
}
