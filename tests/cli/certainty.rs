//! Each finding of `whatif` and `audit` has its own certainty, and webhooks take part in a drain.

use serde_json::{Value, json};

use super::audit::{dump, report};
use super::remedies::{edited, run, strings};
use super::same_answer::record;
use super::{TestDir, text};
use crate::support::answer::console;

fn certainties(problems: &Value) -> Vec<(&str, bool)> {
    problems.as_array().unwrap().iter().map(|it| (text(&it["harm"]), it["certain"] == true)).collect()
}

#[test]
fn a_certain_harm_does_not_make_an_operators_budget_certain() {
    let cluster = dump("unrelated-harm-makes-block-certain");

    let drain = report("whatif drain n1", &cluster);
    assert!(text(&drain["summary"]).starts_with("DEGRADED, possibly BLOCKED: deploy/ingress"), "{drain:#}");
    assert_eq!(drain["certain"], false);
    assert_eq!(certainties(&drain["problems"]), [("blocked", false), ("degraded", true)]);

    let audit = run("audit", &cluster);
    assert_eq!(audit.code, 1);
    assert!(audit.stdout.starts_with("DEGRADED"), "{audit:?}");
    assert!(audit.stdout.contains("(not certain: an operator may lift the budget)"), "{audit:?}");
}

#[test]
fn missing_namespaces_do_not_put_the_downtime_of_a_listed_workload_in_doubt() {
    let mut cluster = dump("audit-ranks-dns-last");
    for kind in ["Pod", "Deployment", "ReplicaSet", "Service"] {
        cluster = edited(&cluster, kind, |it| {
            if it["metadata"]["namespace"] != "kube-system" {
                it.take();
            }
        });
    }

    let failure = report("whatif down n1", &cluster);
    assert_eq!(certainties(&failure["problems"]), [("downtime", true)]);
    assert!(
        text(&failure["summary"]).contains("It may be worse (Pods of some namespaces only)"),
        "{failure:#}"
    );
    assert_eq!(failure["certain"], false);
    assert_eq!(report("whatif down n2", &cluster)["verdict"], "unknown");
}

fn with_webhook(edit: impl Fn(&mut Value)) -> String {
    edited(&dump("eviction-webhook-is-down"), "ValidatingWebhookConfiguration", |it| {
        edit(&mut it["webhooks"][0])
    })
}

#[test]
fn a_webhook_without_pods_blocks_the_drains_that_it_has_to_allow() {
    let other_namespace = json!({"matchLabels": {"kubernetes.io/metadata.name": "other"}});
    for (field, value, verdict) in [
        ("failurePolicy", json!("Fail"), "blocked"),
        ("failurePolicy", json!("Ignore"), "unknown"),
        ("namespaceSelector", other_namespace, "safe"),
        ("matchConditions", json!([{"name": "some", "expression": "true"}]), "unknown"),
    ] {
        let cluster = with_webhook(|webhook| webhook[field] = value.clone());
        assert_eq!(report("whatif drain n1", &cluster)["verdict"], verdict, "{field}: {value}");
        assert_eq!(report("whatif down n1", &cluster)["verdict"], "safe", "{field}: {value}");
    }
}

#[test]
fn a_webhook_that_answers_is_named_and_the_drain_is_not_certain() {
    let served_by_web =
        edited(&with_webhook(|_| {}), "Service", |it| it["spec"]["selector"] = json!({"app": "web"}));

    for (nodes, note) in [("n1", "eviction-webhook"), ("n1 n2", "eviction-webhook-restarts")] {
        let drain = report(&format!("whatif drain {nodes}"), &served_by_web);
        assert!(strings(&drain["limits"], "code").contains(&note), "{drain:#}");
        assert!(drain["drain"]["blocked"] == json!([]) && drain["certain"] == false, "{drain:#}");
    }
    assert!(run("audit", &served_by_web).stdout.contains("guard.example.test"));
}

#[test]
fn the_console_knows_the_webhook_from_a_file_and_from_its_recording() {
    let dir = TestDir::with(&[("cluster.yaml", &with_webhook(|_| {}))]);
    let file = dir.path().join("cluster.yaml").display().to_string();
    let recording = record(&dir, &file, &[], &[]);

    for source in [["-f", &file], ["replay", &recording]] {
        let output = console(&source, &["whatif drain n1"]);
        assert!(
            output.contains("needs a webhook that is down") && output.contains("guard.example.test"),
            "{output}"
        );
    }
}

#[test]
fn an_unknown_verdict_starts_with_the_controller_that_is_not_simulated() {
    let mut cluster = dump("unrelated-harm-makes-block-certain");
    cluster = edited(&cluster, "PodDisruptionBudget", |it| _ = it.take());

    let drain = run("whatif drain n1 add 1 like n2", &cluster);
    assert!(drain.stdout.starts_with("UNKNOWN: the controller of enginemanager/engine-n1"), "{drain:?}");
}

#[test]
fn a_drain_warns_that_a_claim_which_is_being_deleted_goes_with_its_pod() {
    let with_claim = edited(&dump("audit-ranks-dns-last"), "Pod", |pod| {
        if pod["metadata"]["labels"]["app"] == "report-tool" {
            pod["spec"]["volumes"] =
                json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]);
        }
    });
    let claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {namespace: lab, name: data, \
        deletionTimestamp: '2026-03-09T09:00:00Z', finalizers: [kubernetes.io/pvc-protection]}}";

    let drain = run("whatif drain n3", &format!("{with_claim}\n---\n{claim}"));
    assert!(drain.stdout.contains("Claim lab/data is being deleted, and goes with the pod"), "{drain:?}");
}

#[test]
fn a_rollout_that_waits_for_a_pod_names_the_image_that_it_cannot_pull() {
    let cluster = include_str!("../data/advice/image-fails-on-windows-node/cluster.yaml");
    let restart = run("whatif rollout restart sts/pg -n db", cluster);
    assert!(restart.stdout.contains("registry.example/pg:1 cannot be pulled"), "{restart:?}");
}
