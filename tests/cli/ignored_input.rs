//! Tests that what has no effect is reported in the console, in JSON and in the exit code.

use serde_json::Value;

use super::{FITS, NODE, RunOutput, TestDir};

fn codes(done: &RunOutput) -> Vec<String> {
    let report: Value = serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"));
    report["warnings"].as_array().unwrap().iter().map(|it| it["code"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn duplicate_object_and_misspelled_plugin_have_a_banner_and_a_code() {
    let config = "apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles: [{pluginConfig: [{name: NodeResourceFit, args: {}}]}]";
    let dir = TestDir::with(&[
        ("node.yaml", NODE),
        ("twice.yaml", &[FITS, FITS].join("---\n")),
        ("config.yaml", config),
    ]);

    for (flag, file, detail) in
        [("-f", "twice.yaml", "is a duplicate"), ("--config", "config.yaml", "NodeResourceFit")]
    {
        assert_eq!(codes(&dir.run(&["run", "-f", "node.yaml", flag, file, "-o", "json"])), ["input-ignored"]);

        let console = dir.run_with(&["--plain", "-f", "node.yaml", flag, file], "show input\n");
        assert!(console.stdout.contains(&format!("Warning: a part of {file} is ignored")), "{console:?}");
        assert!(console.stdout.contains(detail) && !console.stdout.contains("no warnings"), "{console:?}");
    }
}

#[test]
fn warning_about_an_applied_file_is_in_the_report() {
    let dir = TestDir::with(&[("node.yaml", NODE), ("twice.yaml", &[FITS, FITS].join("---\n"))]);
    let done = dir.run(&["whatif", "apply", "twice.yaml", "-f", "node.yaml", "-o", "json"]);
    assert_eq!(codes(&done), ["input-ignored"]);
}

#[test]
fn broken_theme_is_reported_at_the_start() {
    let done =
        TestDir::with(&[("bad.toml", "garbage [[")]).run_with(&["--plain", "--theme", "bad.toml"], "cycle\n");
    assert!(done.stdout.contains("bad.toml"), "{done:?}");
}

#[test]
fn truncated_recording_has_a_warning_and_is_inconclusive_within_its_first_list() {
    let dir = TestDir::new();
    dir.run(&["run", "--record", "whole.rec"]);
    let whole = std::fs::read_to_string(dir.path().join("whole.rec")).unwrap();
    let lines: Vec<&str> = whole.split_inclusive('\n').collect();
    let first_cycle = lines.iter().position(|line| line.contains("scheduleOne")).unwrap();

    for (n_lines, code) in [(first_cycle / 2, 3), (first_cycle - 1, 3), (lines.len() - 1, 1)] {
        dir.write("cut.rec", lines[..n_lines].concat());
        let done = dir.run(&["pending", "--rec", "cut.rec", "-o", "json"]);
        assert_eq!((done.code, codes(&done)), (code, vec!["recording-truncated".to_owned()]), "{n_lines}");

        let compared = dir.run(&["compare", "--configs", "default", "--rec", "cut.rec", "-o", "json"]);
        assert_eq!((compared.code == 3, codes(&compared)), (code == 3, codes(&done)), "{n_lines}");

        let diff = dir.run(&["recording", "diff", "cut.rec", "cut.rec", "-o", "json"]);
        assert_eq!((diff.code, codes(&diff)), (3, codes(&done)), "{n_lines}");
    }
    assert_eq!(codes(&dir.run(&["pending", "--rec", "whole.rec", "-o", "json"])), [""; 0]);
}

/// Runs a scenario on one node with the pod `shop/web`, which fits, and `shop/huge`, which does not.
fn scenario(rest: &str, arguments: &[&str]) -> RunOutput {
    let pod = |name: &str, cpu: u32| {
        format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, namespace: shop}},
               spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: {cpu}}}}}}}]}}}}"
        )
    };
    let cluster = [NODE.to_owned(), pod("web", 1), pod("huge", 100)].join("\n---\n");
    let text = format!("cluster: {{files: [cluster.yaml]}}\nlasts: 1m\n{rest}\n");
    let dir = TestDir::with(&[("cluster.yaml", &cluster), ("s.yaml", &text)]);
    dir.run(&[arguments, &["--scenario", "s.yaml"]].concat())
}

#[test]
fn failed_step_fails_a_scenario_and_makes_a_comparison_inconclusive() {
    let steps = "steps: [{at: 1s, do: drain n9}]\nfinally: {nodes: 1}";

    let run = scenario(steps, &["run", "-o", "json"]);
    assert_eq!((run.code, codes(&run)), (1, vec!["step-failed".to_owned()]));
    assert!(run.stdout.contains(r#""passed":false"#) && run.stderr.contains("1 step failed"), "{run:?}");

    assert_eq!(scenario(steps, &["compare", "--configs", "default,default"]).code, 3);
}

#[test]
fn expectation_about_what_never_exists_fails() {
    for (expectation, code) in [
        ("{pods: 'web*', placed: 1}", 0),
        ("{pods: 'hug*', pending: 0}", 1),
        ("{pods: 'wbe*', pending: 0}", 1),
        ("{pods: '*', labels: app=none, pending: 0}", 1),
        ("{pods: '*', node: n9, count: 0}", 1),
        ("{pods: '*', zone: nowhere, count: 0}", 1),
        ("{pod: shop/wbe, gone: true}", 1),
    ] {
        let done = scenario(&format!("finally: {expectation}"), &["run"]);
        assert_eq!(done.code, code, "{expectation}: {done:?}");
    }

    let deleted = "steps: [{at: 1s, do: delete pod shop/huge}]\nfinally: [{pod: shop/huge, gone: true}, {pods: 'hug*', count: 0}]";
    assert_eq!(scenario(deleted, &["run"]).code, 0);
}

#[test]
fn console_has_a_banner_for_an_unmet_expectation() {
    let dir = TestDir::with(&[("s.yaml", "cluster: {sample: true}\nlasts: 1s\nfinally: {nodes: 1}\n")]);
    let done = dir.run_with(&["sandbox", "--plain", "--scenario", "s.yaml"], "advance 2s\nshow input\n");

    assert!(done.stdout.contains("Warning: the scenario has 1 unmet expectation"), "{done:?}");
    assert!(done.stdout.contains("Line 3: expected 1 nodes, but 12"), "{done:?}");
}

#[test]
fn expectation_that_cannot_fail_or_is_never_checked_is_an_error() {
    for (rest, reason) in [
        ("steps: [{at: 2m, expect: {nodes: 7}}]", "would never run"),
        ("finally: {pods: '*', pending: '>=0'}", "tests nothing"),
        ("finally: {pods: '*', node: n1, pending: 0}", "a pending pod has no node"),
    ] {
        let done = scenario(rest, &["run"]);
        assert!(done.code == 2 && done.stderr.contains(reason), "{done:?}");
    }
}

#[test]
fn scenario_with_a_gang_that_is_not_simulated_is_inconclusive() {
    let steps = "steps: [{at: 1s, apply: [
  {apiVersion: scheduling.k8s.io/v1alpha2, kind: PodGroup, metadata: {name: g}, spec: {schedulingPolicy: {gang: {minCount: 2}}}},
  {apiVersion: v1, kind: Pod, metadata: {name: one}, spec: {schedulingGroup: {podGroupName: g}, containers: [{name: c, image: i}]}}]},
  {at: 2s, expect: {pod: one, placed: true}}, {at: 3s, do: delete pod one}]";
    let done = scenario(steps, &["run", "--kubernetes-version", "1.37"]);
    assert_eq!(done.code, 3, "{done:?}");
}

#[test]
fn victims_are_listed_with_and_without_controllers() {
    let pod = |name: &str, fields: &str| {
        format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}},
               spec: {{{fields}, containers: [{{name: c, image: i, resources: {{requests: {{cpu: 3}}}}}}]}}}}"
        )
    };
    let cluster = [NODE.to_owned(), pod("low", "nodeName: n1"), pod("high", "priority: 9")].join("\n---\n");
    let dir = TestDir::with(&[("cluster.yaml", &cluster)]);

    for controllers in ["--controllers=resources", "--controllers=all"] {
        assert_eq!(
            dir.json(&["-f", "cluster.yaml", controllers])["evicted"],
            serde_json::json!(["default/low"])
        );
    }
}
