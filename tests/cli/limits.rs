//! What a what-if does not simulate qualifies its verdict, but only where it can change the answer.

use std::path::Path;

use schedscope_api::dump::{Additions, retain_allowed_fields};
use serde_json::{Value, json};

use super::remedies::{edited, strings};
use super::same_answer::record;
use super::{TestDir, text};
use crate::support::answer::console;

pub(super) fn stored(case: &str, file: &str) -> String {
    std::fs::read_to_string(format!("{}/tests/data/claims/{case}/{file}.yaml", env!("CARGO_MANIFEST_DIR")))
        .unwrap()
}

pub(super) fn dump(case: &str) -> String {
    stored(case, "cluster")
}

/// The exit code and the JSON report of a what-if.
pub(super) struct Outcome(i32, Value);

impl Outcome {
    pub fn of(change: &str, cluster: &str) -> Self {
        Self::with_release(change, cluster, "")
    }

    pub fn with_release(change: &str, cluster: &str, release: &str) -> Self {
        let command = format!("whatif {change} -f cluster.yaml -o json");
        let dir = TestDir::with(&[("cluster.yaml", cluster), ("release.yaml", release)]);
        let done = dir.run(&Vec::from_iter(command.split(' ')));
        Self(done.code, serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}")))
    }

    /// Asserts the exit code and the limits. The verdict is certain exactly if there are none.
    #[track_caller]
    pub fn assert(&self, code: i32, limits: &[&str]) {
        let Self(actual, report) = self;
        assert_eq!((*actual, strings(&report["limits"], "code")), (code, limits.to_vec()), "{report:#}");
        assert_eq!(report["certain"], limits.is_empty(), "{report:#}");
    }

    #[track_caller]
    pub fn assert_summary(&self, start: &str) {
        assert!(text(&self.1["summary"]).starts_with(start), "{}", self.1["summary"]);
    }
}

/// Returns the objects of one kind as `schedscope dump` writes them.
fn reduced(cluster: &str, kind: &str) -> String {
    edited(cluster, kind, |object| {
        let api_version = text(&object["apiVersion"]).to_owned();
        *object = retain_allowed_fields(&api_version, kind, object.take(), Additions::default());
    })
}

fn created_at(cluster: &str, kind: &str, time: &str) -> String {
    edited(cluster, kind, |it| it["metadata"]["creationTimestamp"] = time.into())
}

#[test]
fn an_etcd_without_pods_may_lose_its_majority_with_the_control_plane_nodes() {
    let cluster = dump("etcd-runs-on-the-hosts");

    let outcome = Outcome::of("down cp1 cp2", &cluster);
    outcome.assert(3, &["etcd-members"]);
    outcome.assert_summary("UNKNOWN: etcd may lose its majority.");
    Outcome::of("down cp1", &cluster).assert(0, &[]);
}

#[test]
fn an_audit_names_the_zone_that_may_hold_the_majority_of_etcd() {
    let cluster = edited(&dump("etcd-runs-on-the-hosts"), "Node", |node| {
        let is_east = ["cp1", "cp2"].contains(&text(&node["metadata"]["name"]));
        node["metadata"]["labels"]["topology.kubernetes.io/zone"] =
            if is_east { "east" } else { "west" }.into();
    });

    let audit = super::remedies::run("audit -v", &cluster).stdout;
    assert!(audit.contains("(etcd-members)") && audit.contains("outage of zone east"), "{audit}");
}

/// See <https://kubernetes.io/docs/concepts/architecture/nodes/#rate-limits-on-eviction>.
#[test]
fn the_node_controller_may_stop_evicting_if_most_nodes_of_a_zone_fail() {
    let cluster = dump("most-nodes-fail-at-once");
    Outcome::of("down n1 n2 n3", &cluster).assert(3, &["eviction-rate"]);
    Outcome::of("down n1 n2", &cluster).assert(0, &[]);
    // The pods of a deleted node are not evicted, but collected.
    Outcome::of("remove n1 n2 n3", &cluster).assert(0, &[]);

    let with_label = |key: &str| {
        edited(&cluster, "Node", |node| {
            if ["n1", "n2", "n3"].contains(&text(&node["metadata"]["name"])) {
                node["metadata"]["labels"][key] = "x".into();
            }
        })
    };
    for key in ["topology.kubernetes.io/zone", "node.kubernetes.io/exclude-disruption"] {
        Outcome::of("down n1 n2 n3", &with_label(key)).assert(0, &[]);
    }
}

#[test]
fn a_restart_does_not_cure_a_pod_that_fails_but_another_template_may() {
    let cluster = dump("restart-cures-a-crash");

    let restart = Outcome::of("rollout restart deploy/oom", &cluster);
    restart.assert(1, &["failing-pod"]);
    restart.assert_summary(
        "STALLS: deploy/oom stops at 0 of 1 pod updated and available. Not certain: a failing pod",
    );
    Outcome::of("scale deploy/oom 2", &cluster).assert_summary("STALLS");

    let mut release = String::new();
    for object in edited(&cluster, "Deployment", |_| {}).split("\n---\n") {
        if object.contains(r#""kind":"Deployment","metadata""#) {
            release = object.replace("32Mi", "256Mi");
        }
    }
    Outcome::with_release("add release.yaml", &cluster, &release).assert_summary("ROLLS OUT");
}

#[test]
fn a_restart_does_not_cure_a_pod_that_is_late_without_an_error() {
    let cluster = edited(&dump("restart-cures-a-crash"), "Pod", |pod| {
        pod["status"]["containerStatuses"] =
            json!([{"name": "app", "ready": false, "state": {"running": {}}}]);
    });
    Outcome::of("rollout restart deploy/oom", &cluster).assert(1, &["failing-pod"]);
}

#[test]
fn a_manifest_that_drops_the_applied_replicas_resets_them_to_one() {
    let case = "release-drops-applied-replicas";
    let release = stored(case, "release");

    for cluster in [dump(case), reduced(&dump(case), "Deployment")] {
        let Outcome(code, report) = Outcome::with_release("add release.yaml", &cluster, &release);
        assert_eq!((code, &report["limits"][0]["code"]), (3, &json!("applied-replicas")), "{report:#}");
        assert!(text(&report["summary"]).contains("deploy/web drops from 6 ready pods to 1"), "{report:#}");
    }

    let never_applied = edited(&dump(case), "Deployment", |it| it["metadata"]["annotations"] = json!({}));
    let outcome = Outcome::with_release("add release.yaml", &never_applied, &release);
    outcome.assert(0, &[]);
    outcome.assert_summary("ROLLS OUT: deploy/web finishes.");
}

#[test]
fn a_manifest_that_overrides_an_autoscaler_says_so_first() {
    let case = "release-resets-autoscaled-replicas";
    let outcome = Outcome::with_release("add release.yaml", &dump(case), &stored(case, "release"));

    outcome.assert(0, &["autoscaled-replicas"]);
    outcome.assert_summary("ROLLS OUT: deploy/web drops from 6 ready pods to 1");
}

#[test]
fn a_missing_readiness_probe_matters_behind_a_service_and_is_known_from_a_dump() {
    let case = "release-without-readiness-probe";
    let release = stored(case, "release");
    Outcome::with_release("add release.yaml", &dump(case), &release).assert(0, &["readiness-probe"]);

    let without_service = edited(&dump(case), "Service", |it| _ = it.take());
    Outcome::with_release("add release.yaml", &without_service, &release).assert(0, &[]);

    for (probe, limits) in
        [(Value::Null, &["readiness-probe"][..]), (json!({"tcpSocket": {"port": 80}}), &[])]
    {
        let cluster = edited(&dump(case), "Deployment", |it| {
            it["metadata"]["resourceVersion"] = "7".into();
            it["spec"]["template"]["spec"]["dnsPolicy"] = "ClusterFirst".into();
            it["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] = probe.clone();
        });
        for cluster in [reduced(&cluster, "Deployment"), cluster] {
            Outcome::of("rollout restart deploy/web", &cluster).assert(0, limits);
        }
    }
}

#[test]
fn a_policy_matters_only_if_it_can_deny_the_pod_and_has_not_admitted_one_like_it() {
    const BINDING: &str = "ValidatingAdmissionPolicyBinding";
    let cluster = dump("drain-admission-policy");
    let as_dumped = reduced(&reduced(&cluster, "ValidatingAdmissionPolicy"), BINDING);
    assert!(!as_dumped.contains("object.metadata"), "a dump has no expressions");
    for cluster in [&cluster, &as_dumped] {
        Outcome::of("drain n1", cluster).assert(3, &["admission-policy"]);
    }

    let other_namespace =
        json!({"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "other"}}});
    for harmless in [
        created_at(&cluster, "Pod", "2026-03-02T09:05:00Z"),
        edited(&cluster, BINDING, |it| _ = it.take()),
        edited(&cluster, BINDING, |it| it["spec"]["validationActions"] = json!(["Warn", "Audit"])),
        edited(&cluster, BINDING, |it| it["spec"]["matchResources"] = other_namespace.clone()),
    ] {
        Outcome::of("drain n1", &harmless).assert(0, &[]);
    }
}

#[test]
fn the_console_knows_the_policy_from_a_file_and_from_its_recording() {
    let dir = TestDir::with(&[("cluster.yaml", &dump("drain-admission-policy"))]);
    let file = dir.path().join("cluster.yaml").display().to_string();
    let recording = record(&dir, &file, &[], &[]);

    for source in [["-f", &file], ["replay", &recording]] {
        let output = console(&source, &["whatif drain n1"]);
        assert!(output.contains("UNKNOWN") && output.contains("need-team"), "{output}");
    }
}

#[test]
fn a_webhook_for_new_pods_matters_if_it_is_skipped_or_is_younger_than_the_pods() {
    const VALIDATING: &str = "ValidatingWebhookConfiguration";
    let cluster = dump("drain-evicts-only-webhook-pod");
    Outcome::of("drain n1", &cluster).assert(0, &["skipped-webhook"]);
    Outcome::of("drain n2", &cluster).assert(0, &[]);

    let validating = cluster.replace("MutatingWebhookConfiguration", VALIDATING);
    Outcome::of("drain n2", &validating).assert(0, &[]);
    Outcome::of("drain n2", &created_at(&validating, VALIDATING, "2026-03-02T08:00:00Z"))
        .assert(3, &["admission-webhook"]);
}

#[test]
fn a_policy_engine_that_receives_every_request_does_not_put_an_eviction_in_doubt() {
    for (resources, code, limits) in
        [(json!(["pods/eviction"]), 3, &["eviction-webhook"][..]), (json!(["*", "pods/eviction"]), 0, &[])]
    {
        let cluster = edited(&dump("drain-evicts-only-webhook-pod"), "MutatingWebhookConfiguration", |it| {
            it["webhooks"][0]["rules"][0]["resources"] = resources.clone();
        });
        Outcome::of("drain n2", &cluster).assert(code, limits);
    }
}

#[test]
fn a_replacement_is_rejected_if_its_priority_class_is_gone_from_a_complete_list() {
    let without_policy =
        edited(&dump("drain-admission-policy"), "ValidatingAdmissionPolicy", |it| _ = it.take());
    let without_lists = edited(&without_policy, "Pod", |pod| {
        pod["spec"]["priorityClassName"] = "gold".into();
        pod["spec"]["priority"] = 100.into();
    });
    Outcome::of("drain n1", &without_lists).assert(0, &[]);

    let listed =
        without_lists + "\n---\n{apiVersion: scheduling.k8s.io/v1, kind: PriorityClassList, items: []}";
    let Outcome(code, report) = Outcome::of("drain n1", &listed);
    assert!(
        code == 1 && report["rejected"].to_string().contains("no PriorityClass with name gold"),
        "{report:#}"
    );
}

#[test]
fn a_volume_of_which_the_input_shows_no_attachment_is_not_certain_to_block_a_rollout() {
    let file = |name| {
        let directory = "tests/data/verdicts/rollout-read-write-once-volume";
        std::fs::read_to_string(format!("{}/{directory}/{name}.yaml", env!("CARGO_MANIFEST_DIR"))).unwrap()
    };
    let release = |cluster: &str| Outcome::with_release("add release.yaml", cluster, &file("release"));

    let unattached = edited(&file("cluster"), "VolumeAttachment", |it| _ = it.take());
    release(&unattached).assert(3, &["volume-attachment"]);

    let in_use = edited(&unattached, "Node", |node| {
        if node["metadata"]["name"] == "n1" {
            node["status"]["volumesInUse"] = json!(["kubernetes.io/csi/disk.example.test^a"]);
        }
    });
    let without_driver =
        unattached + "\n---\n{apiVersion: storage.k8s.io/v1, kind: CSIDriverList, items: []}";
    for cluster in [in_use, without_driver] {
        release(&cluster).assert_summary("STALLS");
    }
}

#[test]
fn a_stateful_set_may_replace_more_pods_at_a_time_than_the_simulation() {
    for (max_unavailable, code, limits) in [(1, 0, &[][..]), (3, 3, &["max-unavailable"])] {
        let cluster = edited(&dump("uncertain-pass-reads-as-safe"), "StatefulSet", |it| {
            it["spec"]["updateStrategy"] = json!({"rollingUpdate": {"maxUnavailable": max_unavailable}});
        });
        Outcome::of("rollout restart sts/kafka", &cluster).assert(code, limits);
    }
}

#[test]
fn the_steps_of_a_custom_rollout_are_not_simulated() {
    let as_rollout = |file| {
        let objects = edited(&stored("release-without-readiness-probe", file), "Service", |it| _ = it.take());
        objects.replace(r#""apps/v1","kind":"Deployment""#, r#""argoproj.io/v1alpha1","kind":"Rollout""#)
    };
    Outcome::with_release("add release.yaml", &as_rollout("cluster"), &as_rollout("release"))
        .assert(0, &["custom-rollout"]);
}

#[test]
fn a_template_that_equals_its_manifest_only_as_far_as_a_dump_shows_is_named() {
    let case = "release-drops-applied-replicas";
    let cluster = edited(&dump(case), "Deployment", |it| {
        it["metadata"]["annotations"] = json!({});
        it["metadata"]["resourceVersion"] = "7".into();
    });

    Outcome::with_release("add release.yaml", &reduced(&cluster, "Deployment"), &stored(case, "release"))
        .assert(0, &["hidden-change"]);
}

#[test]
fn an_applied_autoscaler_matters_only_if_its_minimum_exceeds_what_runs() {
    let case = "release-with-unchanged-autoscaler";
    let with_minimum = |minimum: i32| {
        edited(&stored(case, "release"), "HorizontalPodAutoscaler", |it| {
            it["spec"]["minReplicas"] = minimum.into()
        })
    };
    let alone = |release: &str| edited(release, "Deployment", |it| _ = it.take());

    Outcome::with_release("add release.yaml", &dump(case), &with_minimum(6)).assert(0, &[]);
    for release in [with_minimum(7), alone(&with_minimum(7))] {
        Outcome::with_release("add release.yaml", &dump(case), &release)
            .assert_summary("UNKNOWN: HorizontalPodAutoscaler not simulated");
    }
}

#[test]
fn a_namespace_that_was_not_listed_matters_unless_it_is_terminating() {
    let results = Path::new("tests/data/claims/sonobuoy-namespace-is-terminating/results");
    let drain = |edit: fn(String) -> String| {
        let dir = TestDir::new();
        copy_edited(results, &dir.path().join("results"), edit);
        dir.run(&["whatif", "drain", "n1", "-f", "results"])
    };

    let done = drain(|text| text);
    assert!(done.code == 0 && done.stdout.starts_with("SAFE: 1 pod is rescheduled.\n"), "{done:?}");

    let done = drain(|text| text.replace("deletionTimestamp", "other"));
    assert!(
        done.code == 3 && done.stderr.contains("Pods were not listed in namespace test-1234"),
        "{done:?}"
    );
    assert!(!done.stderr.contains("PodDisruptionBudgets"), "no evicted pod is in that namespace: {done:?}");
}

fn copy_edited(from: &Path, to: &Path, edit: fn(String) -> String) {
    if from.is_file() {
        return std::fs::write(to, edit(std::fs::read_to_string(from).unwrap())).unwrap();
    }

    std::fs::create_dir(to).unwrap();
    for name in from.read_dir().unwrap().map(|entry| entry.unwrap().file_name()) {
        copy_edited(&from.join(&name), &to.join(&name), edit);
    }
}
