//! Tests that formats, `-`, durations and exit codes mean the same in every command.

use serde_json::Value;

use super::{FITS, NODE, TestDir};

fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

fn small_cluster() -> TestDir {
    TestDir::with(&[("c.yaml", &format!("{NODE}---\n{FITS}"))])
}

#[test]
fn every_result_is_text_json_or_the_same_as_yaml() {
    let dir = small_cluster();
    dir.run(&words("run -f c.yaml --record a.rec"));

    for command in [
        "run -f c.yaml",
        "pending -f c.yaml",
        "explain web -f c.yaml",
        "fix web -f c.yaml",
        "capacity web -f c.yaml",
        "whatif cordon n1 -f c.yaml",
        "audit -f c.yaml",
        "compare --configs default,default -f c.yaml",
        "recording diff a.rec a.rec",
        "replay --check a.rec",
        "config view",
    ] {
        let output = |format: &str| {
            let done = dir.run(&words(&format!("{command} -o {format}")));
            assert!(done.code < 2, "{command} -o {format}: {done:?}");
            done.stdout
        };

        assert_eq!(output("text"), output("table"), "{command}");
        let json: Value = serde_json::from_str(&output("json")).unwrap();
        let yaml: Vec<Value> = serde_saphyr::from_multiple(&output("yaml")).unwrap();
        assert_eq!(json, yaml[0], "{command}");
        if command.contains("-f") {
            assert!(!output("markdown").is_empty(), "{command}");
        }
    }
}

#[test]
fn dash_and_format_names_never_become_files() {
    let dir = TestDir::new();
    for (command, code) in [
        ("generate --nodes 1 -o -", 0),
        ("recording export flush-only --markdown -o -", 0),
        ("generate --nodes 1 -o json", 2),
        ("recording export flush-only --markdown -o markdown", 2),
        ("run --record -", 2),
        ("sandbox --record without-a-terminal.rec", 2),
    ] {
        let done = dir.run(&words(command));
        assert_eq!((done.code, done.stdout.is_empty()), (code, code == 2), "{command}: {done:?}");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0, "{command}");
    }
}

#[test]
fn flags_and_scenarios_accept_the_same_durations() {
    let dir = small_cluster();
    for (duration, code) in [("90", 0), ("1.5m", 0), ("1m30s", 0), ("2d", 0), ("1m30", 2)] {
        dir.write("s.yaml", format!("cluster: {{files: [c.yaml]}}\nlasts: {duration}\n"));
        for command in [
            format!("fix web -f c.yaml --timeout {duration}"),
            format!("explain web-3 --rec spread-volumes --since {duration}"),
            "run --scenario s.yaml".to_owned(),
        ] {
            let done = dir.run(&words(&command));
            assert_eq!(done.code, code, "{command}: {done:?}");
        }
    }
}

#[test]
fn pod_that_fits_by_preemption_is_a_positive_answer_everywhere() {
    let pod = |name: &str, fields: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}},
               spec: {{{fields}, containers: [{{name: c, image: i, resources: {{requests: {{cpu: 3}}}}}}]}}}}\n"
        )
    };
    let dir = TestDir::with(&[(
        "c.yaml",
        &(NODE.to_owned() + &pod("low", "nodeName: n1") + &pod("high", "priority: 9")),
    )]);

    for command in ["run", "pending", "explain high", "fix high"] {
        assert_eq!(dir.run(&words(&format!("{command} -f c.yaml"))).code, 0, "{command}");
    }
}

#[test]
fn advice_for_a_pod_without_a_profile_names_one_that_exists() {
    let dir = small_cluster();
    dir.write(
        "config.yaml",
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles: [{schedulerName: mine}]",
    );
    let command = "run -f c.yaml --config config.yaml";
    let advice = "--scheduler-profile default-scheduler=mine";

    assert!(dir.run(&words(command)).stdout.contains(advice));
    assert_eq!(dir.run(&words(&format!("{command} {advice}"))).code, 0);
}

#[test]
fn plain_mode_prints_lists() {
    for (command, name) in [("pods", "web"), ("get pods", "web"), ("nodes", "n1")] {
        let done = small_cluster().run_with(&["--plain", "-f", "c.yaml"], command);
        assert!(done.code == 0 && done.stdout.lines().skip(1).any(|line| line.contains(name)), "{done:?}");
    }
}

#[test]
fn script_continues_after_a_failed_command_and_then_fails() {
    for (command, error) in [
        ("nonsense", "unknown command"),
        ("node cordon n9", "not found"),
        ("apply missing.yaml", "missing.yaml"),
        ("show nothing", "Unknown pane"),
        ("create node n1", "already exists"),
        ("create pod shop/web", "already exists"),
        ("create pod p bogus=1", "priority, image, count, label:, select:"),
    ] {
        let done = small_cluster().run_with(&["--plain", "-f", "c.yaml"], format!("{command}\nstep\n"));
        assert!(done.stdout.contains(error) && done.stdout.contains("Cycle 1"), "{done:?}");
        assert!(done.code == 2 && done.stderr.contains("1 command of the script failed"), "{done:?}");
    }
}
