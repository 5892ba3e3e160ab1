//! Answers for the dumps in `tests/data/kubelets`. The expected values are what real kubelets did.

use serde_json::{Value, json};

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
#[ignore = "slow"]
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
    assert_answer("whatif drain n2", &truncated, 3, "starts only if its new node has the image");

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
        (&report["limits"][0]["code"], &report["certain"]),
        (&json!("untried-revision"), &json!(false))
    );
    assert!(console(&["-f", &file], &["whatif upgrade -l pool=main"]).contains("app:2"));
}

fn set_condition_time(object: &mut Value, type_: &str, time: &str) {
    let mut conditions = object["status"]["conditions"].as_array_mut().unwrap().iter_mut();
    conditions.find(|it| it["type"] == type_).unwrap()["lastTransitionTime"] = time.into();
}

#[test]
fn downtime_includes_the_time_that_a_replica_took_to_start() {
    // The pod was scheduled at 08:43:37, and ready at 08:45:11.
    assert_answer(
        "whatif drain n2",
        &dump("drain-slow-start"),
        1,
        "DOWNTIME: deploy/shop in f has no ready pod for 94s",
    );
    assert_answer("audit", &dump("drain-slow-start"), 1, "deploy/shop");
    assert!(console(&["-f", &file("drain-slow-start")], &["whatif drain n2"]).contains("94s"));
}

#[test]
fn a_pod_that_has_been_unready_since_its_start_gives_no_estimate() {
    let cluster = dump("drain-slow-start");
    let restarted =
        edited(&cluster, "Pod", |pod| pod["status"]["containerStatuses"][0]["restartCount"] = 1.into());
    let old = edited(&cluster, "Node", |node| set_condition_time(node, "Ready", "2026-12-01T00:00:00Z"));
    let old = edited(&old, "Pod", |pod| set_condition_time(pod, "PodScheduled", "2026-12-30T08:43:37Z"));
    let node_returned =
        edited(&cluster, "Node", |node| set_condition_time(node, "Ready", "2026-12-31T08:45:00Z"));

    for cluster in [&restarted, &old, &node_returned] {
        assert_answer("whatif drain n2", cluster, 0, "until a replacement has started");
    }

    let probed = edited(&restarted, "Pod", |pod| {
        pod["spec"]["containers"][0]["readinessProbe"] = json!({"initialDelaySeconds": 80});
    });
    assert_answer("whatif drain n2", &probed, 1, "for 80s plus startup time");
}

#[test]
fn an_upgrade_outruns_replicas_that_start_slowly() {
    let slow = edited(&dump("replacement-has-untried-revision"), "Pod", |pod| {
        pod["spec"]["containers"][0]["readinessProbe"] = json!({"initialDelaySeconds": 900});
    });
    let without_budgets = edited(&slow, "PodDisruptionBudget", |budget| _ = budget.take());
    let done = run("whatif upgrade -l pool=main", &without_budgets);

    let row =
        done.stdout.lines().find(|line| line.starts_with("lab") && line.contains("deploy/web")).unwrap();
    assert!(run("whatif upgrade -l pool=main", &slow).stdout.contains("deploy/web  keeps serving"));
    assert!(row.contains("  downtime") && done.stdout.contains("150s between drains"), "{done:?}");
}

#[test]
fn a_starting_pod_blocks_a_drain_only_if_it_was_ready_has_restarted_or_is_overdue() {
    let cluster = dump("starting-pod-blocks-forever");
    assert_answer("whatif drain n1", &cluster, 0, "assumed to become ready");

    let faults: [fn(&mut Value); 3] = [
        |pod| pod["status"]["startTime"] = "2020-01-01T00:00:00Z".into(),
        |pod| pod["status"]["containerStatuses"][0]["restartCount"] = 1.into(),
        |pod| set_condition_time(pod, "PodScheduled", "2020-01-01T00:00:00Z"),
    ];
    for fault in faults {
        let stuck = edited(&cluster, "Pod", |pod| {
            if pod["status"]["containerStatuses"][0]["ready"] == false {
                fault(pod);
            }
        });
        assert_answer("whatif drain n1", &stuck, 1, "BLOCKED");
    }
}

#[test]
fn a_workload_without_a_ready_pod_does_not_keep_serving() {
    assert_answer("whatif drain n2", &dump("unready-keeps-serving"), 0, "deploy/api  already down");
}

#[test]
fn the_surge_of_a_rollout_that_finishes_during_a_drain_is_not_lost() {
    // This dump is from a real control plane with simulated kubelets.
    assert_answer("whatif drain case-73-1", &dump("drain-during-rollout"), 0, "SAFE");
}

#[test]
fn the_deployed_configuration_counts_only_for_its_own_scheduler_names() {
    for (scheduler, is_used) in [("schedscope", true), ("default-scheduler", false), ("volcano", false)] {
        let cluster =
            edited(&dump("resize-pending"), "Pod", |pod| pod["spec"]["schedulerName"] = scheduler.into());
        let config_map = include_str!("../../deploy/config.yaml")
            .replace("schedulerName: schedscope", &format!("schedulerName: {scheduler}"));

        let done = run("pending -v", &format!("{cluster}\n---\n{config_map}"));
        assert_eq!(done.stderr.contains("using the"), is_used, "{done:?}");
        assert_eq!(done.stderr.contains("not used"), !is_used, "{done:?}");
    }
}

#[test]
fn a_replacement_keeps_the_node_name_of_its_template() {
    let pin = |workload: &mut Value| workload["spec"]["template"]["spec"]["nodeName"] = "n2".into();
    let cluster = edited(&edited(&dump("drain-slow-start"), "ReplicaSet", pin), "Deployment", pin);

    for change in ["remove", "upgrade", "down"] {
        assert_answer(&format!("whatif {change} n2"), &cluster, 1, "is down until someone acts");
    }
}

#[test]
fn an_unusually_long_start_may_be_a_flap() {
    let cluster = edited(&dump("drain-slow-start"), "Pod", |pod| {
        set_condition_time(pod, "Ready", "2026-12-31T09:08:37Z")
    });
    assert_answer("whatif drain n2", &cluster, 1, "is assumed to take 25m to start");
    assert_answer("whatif drain n2 -o json", &cluster, 1, "\"certain\":false");
}

#[test]
fn a_rejection_does_not_explain_a_workload_whose_later_pod_has_run() {
    let cluster = edited(&dump("kubelet-rejects-outofcpu"), "Pod", |pod| {
        if pod["status"]["phase"] == "Pending" {
            pod["status"]["phase"] = "Succeeded".into();
        }
    });
    assert!(!run("pending", &cluster).stdout.contains("OutOfcpu"));
}

#[test]
fn a_lack_of_room_is_not_certain_during_another_rollout() {
    // On a real control plane, the replacement took the room that the rollout's next step freed.
    let report = Answer::of("whatif drain case-24-1", &["-f", &file("other-rollout-frees-room")]).report;
    assert!(report["certain"] == false && report["limits"][0]["code"] == "rollout-under-way", "{report:#}");
}

#[test]
fn a_lack_of_nodes_is_not_certain_while_one_is_about_to_lose_its_taint() {
    for (ready_since, is_certain) in [("2026-12-31T08:45:11Z", false), ("2026-12-31T08:00:00Z", true)] {
        let cluster = edited(&dump("drain-slow-start"), "Node", |node| {
            if node["metadata"]["name"] == "n1" {
                node["spec"] =
                    json!({"taints": [{"key": "node.kubernetes.io/not-ready", "effect": "NoExecute"}]});
                set_condition_time(node, "Ready", ready_since);
            }
        });
        let cluster = edited(&cluster, "Pod", |pod| pod["spec"]["tolerations"] = json!([]));
        let cluster =
            edited(&cluster, "ClusterDump", |dump| dump["capturedAt"] = "2026-12-31T08:45:14Z".into());

        let report: Value = serde_json::from_str(&run("whatif drain n2 -o json", &cluster).stdout).unwrap();
        assert!(report["verdict"] == "unsafe" && report["certain"] == is_certain, "{report:#}");
    }
}
