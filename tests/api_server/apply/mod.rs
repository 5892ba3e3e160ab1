//! Compares server-side apply in a sandbox with kube-apiserver.
//!
//! With `SCHEDSCOPE_UPDATE=1`, the tests that use kube-apiserver rewrite the files that they check.

mod schema;
mod transcript;

use std::path::Path;

use serde_json::json;

use super::harness::{CLUSTER, ServedSandbox};
use crate::cluster::{ControlPlane, Options, kubectl};
use crate::support::process::Command;
use transcript::{Server, describe};

use crate::support::is_updating;

const RESPONSES: &str = "tests/api_server/apply/responses.txt";
const SCHEMA: &str = "src/sandbox/store/field_manager/schema.txt";

/// Serves a sandbox in which, as in the control plane, only clients write.
fn idle_sandbox() -> ServedSandbox {
    ServedSandbox::start(CLUSTER, &["--controllers=none", "--no-scheduler"])
}

fn control_plane() -> ControlPlane {
    let gates = "GenericWorkload=true,DRADeviceTaintRules=true";
    let cluster = ControlPlane::start(Options { gates, ..Options::default() });
    cluster
        .create("namespaces", json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}));
    cluster
}

/// Asserts that two texts are equal, and lists the lines that only one of them has.
#[track_caller]
fn assert_same_lines(expected: &str, actual: &str) {
    let only_in = |text: &str, other: &str, sign: char| -> String {
        let lines = (1..).zip(text.lines()).filter(|(_, line)| !other.lines().any(|other| other == *line));
        lines.map(|(number, line)| format!("{sign}{number}: {line}\n")).collect()
    };
    assert!(
        expected == actual,
        "the texts differ:\n{}{}",
        only_in(expected, actual, '-'),
        only_in(actual, expected, '+')
    );
}

#[test]
fn sandbox_responds_like_kube_apiserver() {
    let served = idle_sandbox();
    let server = Server { runtime: &served.runtime, client: served.client.clone() };
    assert_same_lines(&std::fs::read_to_string(RESPONSES).unwrap(), &server.transcript());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn stored_responses_and_schema_are_those_of_kube_apiserver() {
    let cluster = control_plane();
    let server = Server { runtime: cluster.runtime(), client: cluster.client() };
    for (file, text) in [(RESPONSES, server.transcript()), (SCHEMA, schema::generate(&server))] {
        if is_updating() {
            std::fs::write(file, &text).unwrap();
        }
        assert_same_lines(&std::fs::read_to_string(file).unwrap(), &text);
    }
}

/// Runs kubectl commands on a Deployment, and returns the output of each with the resulting object.
fn kubectl_transcript(kubeconfig: &Path) -> String {
    let dir = tempfile::tempdir().unwrap();
    for (file, labels, spec, env) in [
        (
            "first.json",
            json!({"a": "1", "b": "2"}),
            json!({"replicas": 2}),
            json!([{"name": "A"}, {"name": "B"}]),
        ),
        (
            "second.json",
            json!({"a": "other"}),
            json!({"replicas": 3, "minReadySeconds": 5}),
            json!([{"name": "B"}]),
        ),
    ] {
        let mut deployment = json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "labels": labels}, "spec": spec,
        });
        deployment["spec"]["selector"] = json!({"matchLabels": {"app": "web"}});
        deployment["spec"]["template"] = json!({
            "metadata": {"labels": {"app": "web"}},
            "spec": {"containers": [{"name": "web", "image": "web:1", "env": env, "resources": {}}]},
        });
        std::fs::write(dir.path().join(file), deployment.to_string()).unwrap();
    }
    let program = kubectl();
    let run = |args: &str| {
        let mut command = Command::new(&program);
        command.args(args.split(' ')).args(["--namespace=shop", "--kubeconfig"]).arg(kubeconfig);
        let output = command.current_dir(dir.path()).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let step = |args: &&str| {
        let printed = run(args);
        let object = serde_json::from_str(&run("get deployment web -o json --show-managed-fields"));
        format!("$ {args}\n{printed}{}", object.map(|it| describe(it, false)).unwrap_or_default())
    };
    let steps = [
        // From client-side to server-side apply.
        "apply -f first.json",
        "apply --server-side -f second.json",
        "scale deployment web --replicas=5",
        "label deployment web a=labeled c=3 --overwrite",
        "apply --server-side -f first.json",
        "apply --server-side --force-conflicts -f first.json",
        "delete deployment web",
        // This request is in protobuf.
        "create deployment web --image=web:1",
        "apply --server-side -f second.json",
    ];
    steps.iter().map(step).collect()
}

#[test]
#[ignore = "needs a real control plane and kubectl, built with Go"]
fn kubectl_has_the_same_results_with_a_sandbox_and_with_kube_apiserver() {
    let expected = kubectl_transcript(&control_plane().kubeconfig());
    assert!(expected.contains("serverside-applied") && expected.contains("Apply failed with"), "{expected}");
    assert_same_lines(&expected, &kubectl_transcript(&idle_sandbox().kubeconfig()));
}
