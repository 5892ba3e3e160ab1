//! A stored cluster has one answer, whether it is asked as a file, in the console, as a recording or in a replay.

use std::path::{Path, PathBuf};

use schedscope_api::manifest::{Source, unstructured};

use super::{TestDir, text};
use crate::support::answer::{Answer, console, items};
use crate::support::sweep::{Sweep, sweep};

fn stored(name: &str) -> String {
    format!("{}/tests/data/sources/{name}/cluster.yaml", env!("CARGO_MANIFEST_DIR"))
}

fn stored_clusters() -> Vec<PathBuf> {
    let groups = ["sources", "verdicts", "advice"].map(|group| Path::new("tests/data").join(group));
    let cases = groups.iter().flat_map(|group| group.read_dir().unwrap());
    let mut files: Vec<PathBuf> = cases.map(|case| case.unwrap().path().join("cluster.yaml")).collect();
    files.retain(|file| file.exists());
    files.sort();
    files
}

/// Records a console that loads a file and runs `commands`. Returns the path of the recording.
fn record(dir: &TestDir, file: &str, flags: &[&str], commands: &[&str]) -> String {
    let recording = dir.path().join("session.rec").to_str().unwrap().to_owned();
    console(&[&["-f", file, "--record", &recording], flags].concat(), commands);
    recording
}

/// Asks for the Pending pods, about the first of them, and for the drain of the first node.
fn answers_about(file: &str) -> Vec<Answer> {
    let pending = Answer::of("pending", &["-f", file]);
    let mut questions = Vec::new();
    if let Some(group) = items(&pending.report["groups"]).find(|group| !group["pods"][0].is_null()) {
        let pod = format!("{}/{}", text(&group["namespace"]), text(&group["pods"][0]["name"]));
        questions.extend([format!("explain {pod}"), format!("fix {pod}")]);
    }

    let sources = [Source { name: file.to_owned(), text: std::fs::read_to_string(file).unwrap() }];
    let Some(node) = unstructured(&sources).find(|object| object["kind"] == "Node") else {
        return vec![pending];
    };
    questions.push(format!("whatif drain {}", text(&node["metadata"]["name"])));

    questions.iter().map(|question| Answer::of(question, &["-f", file])).chain([pending]).collect()
}

fn every_source_gives_the_answer_of_the_file(sweep: Sweep) {
    for file in sweep.select(stored_clusters()) {
        let file = file.to_str().unwrap();
        let dir = TestDir::new();
        let recording = record(&dir, file, &[], &[]);

        for answer in answers_about(file) {
            let command = answer.console_command();
            let output = console(&["-f", file], &[command]);
            assert!(answer.is_in(&output), "{file}: {command}: {:?}\n{output}", answer.codes());

            answer.assert_same_or_unknown(&["--rec", &recording]);
            let output = console(&["replay", &recording], &[command]);
            assert!(
                answer.is_in_or_unknown(&output),
                "replay of {file}: {command}: {:?}\n{output}",
                answer.codes()
            );
        }
    }
}
sweep!(every_source_gives_the_answer_of_the_file, one_in = 12);

#[test]
fn recording_keeps_webhooks_and_the_reasons_of_containers() {
    let dir = TestDir::new();
    let recording = record(&dir, &stored("recording-forgets-webhook"), &[], &[]);
    let drain = Answer::of("whatif drain n1", &["--rec", &recording]).report;
    assert!(text(&drain["summary"]).contains("a webhook may reject pods"), "{drain}");

    let dir = TestDir::new();
    let recording = record(&dir, &stored("recording-hides-bound-pending-pod"), &[], &[]);
    for question in ["pending", "explain shop/api", "fix shop/api"] {
        assert_eq!(Answer::of(question, &["--rec", &recording]).codes(), ["image-pull"], "{question}");
    }
}

#[test]
fn recording_does_not_replace_an_outdated_pod_with_a_copy() {
    let file = stored("stateful-set-with-larger-template");
    assert_eq!(Answer::of("whatif drain n1", &["-f", &file]).codes(), ["degraded"]);

    let dir = TestDir::new();
    let recording = record(&dir, &file, &[], &[]);
    assert_eq!(Answer::of("whatif drain n1", &["--rec", &recording]).codes(), ["unknown"]);
}

#[test]
fn recording_without_a_status_says_what_it_lacks() {
    let dir = TestDir::new();
    let redacted = record(&dir, &stored("recording-hides-bound-pending-pod"), &["--redact"], &[]);
    assert_eq!(Answer::of("pending", &["--rec", &redacted]).codes(), ["not-started"]);

    // It was recorded before headers had a status.
    let done = dir.run(&[
        "whatif",
        "drain",
        "n1",
        "--rec",
        &stored("recording-forgets-webhook").replace("cluster.yaml", "without-status.rec"),
    ]);
    assert!(done.code == 3 && done.stdout.contains("webhooks"), "{done:?}");
}

#[test]
fn recording_has_no_message_and_no_name_of_a_secret() {
    let event = |kind: &str, name: &str, reason: &str, source: &str, message: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: Event, metadata: {{name: {reason}, namespace: shop}}, type: Warning, reason: {reason}, \
             involvedObject: {{kind: {kind}, name: {name}, namespace: shop}}, source: {{component: {source}}}, message: '{message}'}}\n"
        )
    };
    let manifest = [
        std::fs::read_to_string(stored("recording-hides-bound-pending-pod")).unwrap(),
        event(
            "Pod",
            "api",
            "FailedMount",
            "kubelet",
            "MountVolume.SetUp failed for volume \"v\" : secret \"hunter2\" not found",
        ),
        event("Pod", "api", "FailedScheduling", "default-scheduler", "0/2 nodes are available: 2 hunter2."),
        event("Pod", "api", "NotTriggerScaleUp", "cluster-autoscaler", "hunter2"),
        event(
            "ReplicaSet",
            "web",
            "FailedCreate",
            "replicaset-controller",
            "failed calling webhook \"w\": hunter2",
        ),
    ];
    let dir = TestDir::with(&[("cluster.yaml", &manifest.concat())]);

    let recording = record(&dir, dir.path().join("cluster.yaml").to_str().unwrap(), &[], &[]);
    let recorded = std::fs::read_to_string(recording).unwrap();
    for code in ["FailedMount", "NotTriggerScaleUp", "unreachableWebhook"] {
        assert!(recorded.contains(code), "{code}: {recorded}");
    }
    assert!(!recorded.contains("hunter2"), "{recorded}");
}

#[test]
fn answer_is_unknown_if_it_depends_on_a_kind_that_may_not_be_listed() {
    let workloads = stored("workloads-forbidden-reads-as-healthy");
    let webhooks = std::fs::read_to_string(&workloads).unwrap().replace(
        "apps/v1, kind: Deployment, resource: deployments",
        "admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, resource: mutatingwebhookconfigurations",
    );
    let dir = TestDir::with(&[("webhooks.yaml", &webhooks)]);

    for (arguments, subject) in [
        (&["pending", "-f", &workloads][..], "workloads"),
        (&["fix", "deploy/web", "-f", &workloads], "workloads"),
        (&["whatif", "drain", "node-a", "-f", "webhooks.yaml"], "webhooks"),
    ] {
        let done = dir.run(arguments);
        assert!(
            done.code == 3 && done.stderr.contains(&format!("listing {subject} is forbidden")),
            "{done:?}"
        );
    }
}

#[test]
fn failing_webhook_whose_configuration_is_missing_may_reject_any_pod() {
    let done =
        TestDir::new().run(&["whatif", "drain", "node-a", "-f", &stored("drain-while-webhook-is-down")]);
    assert!(done.code == 3 && done.stderr.contains("policy.example.com"), "{done:?}");
}

#[test]
fn export_of_an_observed_recording_shows_no_prediction_as_a_state() {
    let recording = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/recordings/observed-1.34.rec.zst");
    let done = TestDir::new().run(&["recording", "export", "--svg", "--at", "60%", "--keys", "0", recording]);
    assert!(done.stdout.contains("scheduled") && !done.stdout.contains("Assumed"), "{done:?}");
}
