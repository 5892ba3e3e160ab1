//! Tests how the Kubernetes version is selected, shown and stored. The placements are those of kube-scheduler v1.34.4,
//! v1.35.12, v1.36.3 and v1.37.3.

use serde_json::{Value, json};

use super::{TestDir, UPGRADE, placements, text};

fn cluster() -> TestDir {
    TestDir::with(&[
        ("c.yaml", UPGRADE),
        ("plain.yaml", &UPGRADE.replace("kubeletVersion", "osImage")),
        ("old.yaml", &UPGRADE.replace("v1.35.12", "v1.30.2").replace("v1.34.4", "v1.29.0")),
        (
            "server.json",
            r#"{"clientVersion": {"gitVersion": "v1.33.0"}, "serverVersion": {"gitVersion": "v1.37.1-gke.5"}}"#,
        ),
    ])
}

fn node_of_cache(report: &Value) -> &str {
    placements(report).into_iter().find(|(pod, ..)| *pod == "default/cache").unwrap().2
}

#[test]
fn the_most_trusted_source_selects_the_release() {
    let dir = cluster();
    for (args, version, source, release, node) in [
        (&["-f", "plain.yaml"][..], "v1.36.8", "default", "v1.36.8", "node-a"),
        (&["-f", "c.yaml"], "v1.35.12", "kubelets", "v1.35.12", "node-b"),
        (&["-f", "c.yaml", "-f", "server.json"], "v1.37.1", "server", "v1.37.1", "node-a"),
        (
            &["-f", "c.yaml", "-f", "server.json", "--kubernetes-version", "1.34"],
            "v1.34",
            "flag",
            "v1.34.13",
            "node-b",
        ),
    ] {
        let report = dir.json(args);
        assert_eq!(report["kubernetes"], json!({"version": version, "source": source, "release": release}));
        assert_eq!(node_of_cache(&report), node, "{args:?}");
    }
    let done = dir.run(&["run", "-f", "c.yaml"]);
    assert!(done.stdout.contains("c.yaml; Kubernetes v1.35.12 (inferred from kubelets);"), "{done:?}");
}

#[test]
fn emulation_and_conflicting_versions_are_warnings() {
    let version = |emulated| {
        json!({"serverVersion": {"minor": "35+", "emulationMinor": emulated, "gitVersion": "v1.35.2"}})
            .to_string()
    };
    let other = r#"{"serverVersion": {"gitVersion": "v1.34.1"}}"#;
    let dir = TestDir::with(&[
        ("c.yaml", UPGRADE),
        ("own.json", &version("35")),
        ("emulated.json", &version("34")),
        ("other.json", other),
    ]);
    let warnings = |files: &[&str]| {
        let args: Vec<&str> = ["c.yaml"].iter().chain(files).flat_map(|file| ["-f", file]).collect();
        let report = dir.json(&args);
        let unused =
            report["warnings"].as_array().unwrap().iter().filter(|it| it["code"] == "setting-unused");
        unused.map(|it| it["message"].as_str().unwrap().to_owned()).collect::<String>()
    };
    assert_eq!(warnings(&["own.json", "own.json"]), "");
    assert!(warnings(&["emulated.json"]).starts_with("The API server emulates version 1.34."));
    assert!(warnings(&["other.json", "own.json"]).contains("v1.34.1 is not used"));
}

#[test]
fn an_unsupported_version_is_a_warning_on_every_answer() {
    let dir = cluster();
    assert_eq!(dir.run(&["run", "-f", "old.yaml", "--record", "old.rec"]).code, 0);
    for source in [["-f", "old.yaml"], ["--rec", "old.rec"]] {
        for command in [
            &["pending"][..],
            &["explain", "cache"],
            &["fix", "report"],
            &["capacity", "cache"],
            &["whatif", "cordon", "node-a"],
            &["compare", "--configs", "default"],
        ] {
            let report = dir.json_of(&[command, &source].concat());
            let warnings = report["warnings"].as_array().unwrap();
            let warning = warnings.iter().find(|warning| warning["code"] == "version-unsupported");
            assert_eq!(warning.map(|it| text(&it["severity"])), Some("warning"), "{command:?} {source:?}");
            assert_eq!(report["kubernetes"]["release"], "v1.33.13");
        }
    }
}

#[test]
fn a_text_report_warns_once_about_an_unsupported_version() {
    let dir = cluster();
    for command in [&["pending"][..], &["explain", "cache"]] {
        let done = dir.run(&[command, &["-f", "old.yaml"]].concat());
        assert_eq!(done.stdout.matches("simulated as v1.33").count(), 1, "{done:?}");
        assert_eq!(done.stderr.matches("warning: Kubernetes v1.30").count(), 1, "{done:?}");
    }
}

#[test]
fn a_cluster_without_pending_pods_has_its_version_only_in_the_source_line() {
    let node = super::NODE.replace("status: {", "status: {nodeInfo: {kubeletVersion: v1.30.2}, ");
    let pod = super::FITS.replace("spec: {", "spec: {nodeName: n1, ");
    let done = TestDir::with(&[("c.yaml", &[node, pod].join("---\n"))]).run(&["pending", "-f", "c.yaml"]);
    assert!(done.stdout.starts_with("No Pending pods.\n\nSource: c.yaml; Kubernetes v1.30.2 "), "{done:?}");
    assert!(!done.stderr.contains("Kubernetes"), "{done:?}");
}

#[test]
fn gates_and_configurations_are_validated_for_the_detected_release() {
    let dir = cluster();
    let done = dir.run(&["run", "-f", "c.yaml", "--feature-gates", "DRAListTypeAttributes=false"]);
    assert_eq!(done.code, 2);
    assert!(done.stderr.contains("unrecognized feature gate: DRAListTypeAttributes"), "{done:?}");
    assert!(done.stderr.contains("The cluster has Kubernetes v1.35.12"), "{done:?}");
    // v1.36 no longer has this gate.
    assert_eq!(dir.run(&["run", "-f", "c.yaml", "--feature-gates", "CSIMigrationPortworx=true"]).code, 0);

    let head = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    dir.write("new.yaml", format!("{head}profiles: [{{plugins: {{podGroupPostFilter: {{}}}}}}]"));
    assert_eq!(dir.run(&["run", "-f", "c.yaml", "--config", "new.yaml"]).code, 2);
    assert_eq!(dir.run(&["run", "-f", "c.yaml", "-f", "server.json", "--config", "new.yaml"]).code, 1);
}

#[test]
fn a_recording_keeps_its_release_unless_the_flag_selects_another() {
    let dir = cluster();
    dir.run(&["run", "-f", "c.yaml", "--kubernetes-version", "1.34", "--record", "a.rec"]);
    let recording = std::fs::read_to_string(dir.path().join("a.rec")).unwrap();
    assert!(recording.starts_with(r#"{"schedscope":"recording","format":7,"#));
    let check = dir.json_of(&["replay", "--check", "a.rec"]);
    assert_eq!((text(&check["result"]), text(&check["kubernetes"]["release"])), ("equal", "v1.34.13"));
    assert_eq!(dir.run(&["replay", "--check", "a.rec", "--kubernetes-version", "1.34"]).code, 0);
    assert_eq!(dir.run(&["replay", "--check", "a.rec", "--kubernetes-version", "1.37"]).code, 2);

    dir.run(&[
        "compare",
        "--configs",
        "default",
        "--rec",
        "a.rec",
        "--kubernetes-version",
        "1.37",
        "--record",
        "b.rec",
    ]);
    assert_eq!(
        dir.json_of(&["recording", "diff", "a.rec", "b.rec"])["releases"],
        json!({"a": "v1.34.13", "b": "v1.37.4"})
    );

    let pending = |flags: &[&str]| {
        let report = dir.json_of(&[&["compare", "--configs", "default", "--rec"], flags].concat());
        report["configurations"].as_array().unwrap().last().unwrap()["pending"].as_u64().unwrap()
    };
    for location in ["a.rec", "a.rec@40%"] {
        assert_eq!(pending(&[location]), 0);
        assert_eq!(pending(&[location, "--kubernetes-version", "1.37"]), 1);
    }
}

#[test]
#[ignore = "slow"]
fn the_sample_and_scenarios_run_with_every_release() {
    let dir = TestDir::new();
    dir.write("s.yaml", "cluster: {sample: true}\nlasts: 1s\n");
    for version in ["v1.33.13", "v1.34.13", "v1.35.12", "v1.36.8", "v1.37.4"] {
        // Some pods of the sample stay Pending on any release. A scenario does not pass while it ignores a PodGroup.
        let scenario_code = if version == "v1.36.8" { 0 } else { 3 };
        for (source, code) in [(&[][..], 1), (&["--scenario", "s.yaml"], scenario_code)] {
            let done = dir.run(&[&["run", "--kubernetes-version", version], source].concat());
            assert!(done.code == code && done.stdout.contains(&format!("Kubernetes {version}")), "{done:?}");
            assert_eq!(
                done.stderr.contains("gang scheduling is not simulated"),
                version != "v1.36.8",
                "{done:?}"
            );
        }
    }
}

#[test]
fn the_next_command_has_the_flag() {
    let done = TestDir::new().run(&["pending", "--sample", "-n", "db", "--kubernetes-version", "1.34"]);
    let next = done.stdout.lines().find(|line| line.starts_with("Next: ")).unwrap();
    assert!(next.contains("--kubernetes-version") && next.contains("v1.34"), "{next}");
}
