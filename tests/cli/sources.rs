//! Which cluster a command reads, and how its report names that cluster.

use serde_json::json;

use super::{DOES_NOT_FIT, NODE, TestDir};

/// The analysis commands, with arguments that are valid for the cluster of `dir`.
const ANALYSES: [&str; 7] = [
    "pending",
    "explain shop/huge",
    "fix shop/huge",
    "capacity shop/huge",
    "whatif drain n1",
    "whatif version 1.37",
    "compare --configs default",
];

/// A kubeconfig whose server is a closed port.
const KUBECONFIG: &str = "apiVersion: v1
kind: Config
current-context: prod
clusters: [{name: prod, cluster: {server: 'https://127.0.0.1:9'}}]
contexts: [{name: prod, context: {cluster: prod, user: admin}}]
users: [{name: admin, user: {}}]
";

fn dir() -> TestDir {
    TestDir::with(&[
        ("cluster.yaml", &format!("{NODE}---\n{DOES_NOT_FIT}")),
        ("kubeconfig", KUBECONFIG),
        ("config.yaml", "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"),
    ])
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

#[test]
fn analysis_reads_the_cluster_of_the_kubeconfig_and_never_falls_back_to_the_sample() {
    let dir = dir();
    for command in ANALYSES.into_iter().chain(["pending --watch"]) {
        let done = dir.run(&words(&format!("{command} --kubeconfig kubeconfig")));
        assert!(done.code == 2 && done.stdout.is_empty() && done.stderr.contains("127.0.0.1:9"), "{done:?}");

        let done = dir.run(&words(command));
        assert!(done.code == 2 && done.stdout.is_empty(), "{done:?}");
        for flag in ["-f FILE", "--rec FILE", "--sample"] {
            assert!(done.stderr.contains(flag), "{command}: {done:?}");
        }
    }
}

#[test]
fn connection_flags_are_refused_where_no_cluster_is_read() {
    let dir = dir();
    for source in ["-f cluster.yaml", "--rec preemption-pdb", "--sample"] {
        for flag in ["--context prod", "--kubeconfig kubeconfig", "--live"] {
            let done = dir.run(&words(&format!("pending {source} {flag}")));
            assert!(done.code == 2 && done.stderr.contains("cannot be used with"), "{done:?}");
        }
    }
    for command in ["", "run", "sandbox"] {
        let done = dir.run(&words(&format!("{command} --context prod")));
        assert!(done.code == 2 && done.stderr.contains("schedscope live --context"), "{done:?}");
    }
}

#[test]
fn sample_flag_takes_a_name_but_not_a_pod() {
    let dir = dir();
    for (line, name) in [
        ("explain --sample shop/web-5", "sample"),
        ("pending --sample workloads", "workloads sample"),
        ("pending --sample=workloads", "workloads sample"),
    ] {
        assert_eq!(dir.json_of(&words(line))["source"], json!({"kind": "sample", "name": name}), "{line}");
    }
}

#[test]
#[ignore = "slow"]
fn every_report_names_its_source_version_and_configuration() {
    let dir = dir();
    for command in ANALYSES.into_iter().chain(["run"]) {
        let (flag, text, configuration) = if command.starts_with("compare") {
            ("", "scheduler configurations default", json!({"kind": "compared", "name": ["default"]}))
        } else {
            let file = json!({"kind": "file", "name": "config.yaml"});
            ("--config config.yaml", "scheduler configuration config.yaml", file)
        };
        let line = format!("{command} -f cluster.yaml --kubernetes-version 1.35.12 {flag}");
        let expected = format!("\nSource: cluster.yaml; Kubernetes v1.35.12; {text}\n");
        let has_markdown = ["explain", "whatif", "compare"].iter().any(|name| command.starts_with(name));
        for format in [Some(""), has_markdown.then_some("-o markdown")].into_iter().flatten() {
            let done = dir.run(&words(&format!("{line} {format}")));
            assert!(done.stdout.contains(&expected), "{line} {format}: {done:?}");
        }
        let report = dir.json_of(&words(&line));
        assert_eq!(report["source"], json!({"kind": "files", "name": "cluster.yaml"}), "{line}");
        assert_eq!(report["kubernetes"]["release"], "v1.35.12", "{line}");
        assert_eq!(report["schedulerConfiguration"], configuration, "{line}");
    }
}

#[test]
fn reports_about_a_recording_name_it() {
    let dir = dir();
    dir.run(&words("run -f cluster.yaml --kubernetes-version 1.35.12 --record a.rec"));
    for command in
        ["explain shop/huge --rec", "whatif version 1.37 --rec", "replay --check", "recording diff a.rec"]
    {
        let done = dir.run(&words(&format!("{command} a.rec")));
        let expected = "Source: recording a.rec; Kubernetes v1.35.12; recorded scheduler configuration\n";
        assert!(done.stdout.contains(expected), "{command}: {done:?}");
    }
}
