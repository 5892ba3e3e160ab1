//! Tests the output and exit codes of `schedscope run`.

use std::collections::BTreeSet;

use serde_json::json;

use super::{DOES_NOT_FIT, FITS, NODE, TestDir, text};
use crate::support::process::Command;

fn both() -> TestDir {
    TestDir::with(&[
        ("fits.yaml", &format!("{NODE}---\n{FITS}")),
        ("mixed.yaml", &format!("{NODE}---\n{FITS}---\n{DOES_NOT_FIT}")),
        ("broken.yaml", "kind: ["),
    ])
}

#[test]
fn exit_code_reports_whether_all_pods_are_bound() {
    let dir = both();
    assert_eq!(dir.run(&["run", "-f", "fits.yaml"]).code, 0);
    assert_eq!(dir.run(&["run", "-f", "mixed.yaml"]).code, 1);
    assert_eq!(dir.run(&["run", "-f", "broken.yaml"]).code, 2);
    assert_eq!(dir.run(&["run", "-o", "json", "-f", "fits.yaml"]).code, 0);
    assert_eq!(dir.run(&["run", "-o", "json", "-f", "mixed.yaml"]).code, 1);
}

#[test]
fn table_output_is_aligned_and_has_a_summary() {
    let done = both().run(&["run", "-f", "mixed.yaml"]);
    let lines: Vec<&str> = done.stdout.lines().collect();
    assert_eq!(lines[0], "POD        NODE  STATE    MESSAGE");
    assert!(
        lines[1].starts_with("shop/huge  -     pending  0/1 nodes are available: 1 Insufficient cpu. "),
        "{}",
        lines[1]
    );
    assert_eq!(lines[2], "shop/web   n1    bound");
    assert_eq!(lines[3], "");
    assert!(lines[4].starts_with("1 bound, 1 pending; "), "{}", lines[4]);
    assert_eq!(lines[5..], ["", &super::SOURCE.replace("cluster", "mixed")]);
    assert_eq!(done.stderr, "Loaded 1 node, 2 pods (2 pending) from mixed.yaml\n");
    assert!(done.stdout.lines().all(|line| line == line.trim_end()), "blanks at the end of a line");
}

#[test]
fn json_output_has_a_stable_schema() {
    let dir = both();
    let done = dir.run(&["run", "-o", "json", "-f", "mixed.yaml"]);
    assert_eq!((done.stdout.lines().count(), done.notices()), (1, ""));
    let report = dir.json(&["-f", "mixed.yaml"]);
    let keys: Vec<_> = report.as_object().unwrap().keys().collect();
    assert_eq!(
        keys,
        [
            "schema",
            "pods",
            "evicted",
            "attempts",
            "simulatedMilliseconds",
            "source",
            "kubernetes",
            "schedulerConfiguration",
            "inconclusive",
            "warnings"
        ]
    );
    assert_eq!(report["schema"], "schedscope.dev/run/v1");
    assert_eq!(report["pods"][1], json!({"pod": "shop/web", "state": "bound", "node": "n1"}));
    let pending = report["pods"][0].as_object().unwrap();
    assert_eq!(pending.keys().collect::<Vec<_>>(), ["pod", "state", "message"]);
    assert!(text(&pending["message"]).starts_with("0/1 nodes are available: 1 Insufficient cpu."));
    assert_eq!(report["evicted"], json!([]));
    assert!(report["attempts"].is_u64() && report["simulatedMilliseconds"].is_u64());
}

#[test]
fn sample_report_has_only_known_keys_and_states() {
    let report = TestDir::new().json(&[]);
    let states: BTreeSet<_> =
        report["pods"].as_array().unwrap().iter().map(|pod| text(&pod["state"])).collect();
    assert_eq!(states, BTreeSet::from(["bound", "gated", "pending"]));
    for pod in report["pods"].as_array().unwrap() {
        for key in pod.as_object().unwrap().keys() {
            assert!(["pod", "state", "node", "nominatedNode", "message"].contains(&key.as_str()), "{key}");
        }
        assert_eq!(pod["state"] == "bound", pod.get("node").is_some());
        assert_eq!(pod["state"] == "bound", pod.get("message").is_none());
    }
    assert!(!report["evicted"].as_array().unwrap().is_empty());
}

#[test]
fn output_is_deterministic() {
    let dir = TestDir::new();
    for format in ["table", "json"] {
        let args = ["run", "-o", format];
        assert_eq!(dir.run(&args).stdout, dir.run(&args).stdout);
    }
}

#[test]
fn completions_and_manual_pages_can_be_piped_to_a_reader_that_exits() {
    for arguments in [&["completions", "zsh"][..], &["man"]] {
        let (_, writer) = std::io::pipe().unwrap();
        let done = super::done(Command::schedscope().args(arguments).stdout(writer).output().unwrap());
        assert_eq!((done.code, done.stderr.as_str()), (0, ""), "{arguments:?}");
    }
}

#[test]
fn closed_stdout_pipe_is_not_an_error() {
    for format in ["table", "json"] {
        let (_, writer) = std::io::pipe().unwrap();
        let output = Command::schedscope().args(["run", "-o", format]).stdout(writer).output().unwrap();
        let done = super::done(output);
        assert_eq!((done.code, done.notices()), (1, ""));
    }
}

#[cfg(target_os = "linux")]
#[test]
fn full_stdout_is_an_error_and_full_stderr_is_ignored() {
    let full = || std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    let output = Command::schedscope().arg("run").stdout(full()).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8(output.stderr).unwrap().contains("standard output"));
    // A failure to write to standard error does not change the exit code.
    let run = |args: &[&str]| Command::schedscope().args(args).stderr(full()).output().unwrap();
    assert_eq!(run(&["run"]).status.code(), Some(1));
    assert_eq!(run(&["run", "-f", "/nowhere"]).status.code(), Some(2));
    let note = both();
    note.write(
        "crd.yaml",
        format!("{NODE}---\n{FITS}---\napiVersion: example.com/v1\nkind: Thing\nmetadata: {{name: t}}\n"),
    );
    let path = note.path().join("crd.yaml").to_string_lossy().into_owned();
    assert_eq!(run(&["run", "-f", &path]).status.code(), Some(0));
}

#[test]
fn locale_and_terminal_variables_do_not_affect_the_output() {
    let plain = Command::schedscope().arg("run").output().unwrap();
    let odd = Command::schedscope()
        .arg("run")
        .envs([
            ("LANG", "tr_TR.ISO-8859-9"),
            ("LC_ALL", ""),
            ("TERM", ""),
            ("NO_COLOR", ""),
            ("COLUMNS", "1"),
            ("TZ", "Asia/Kathmandu"),
        ])
        .output()
        .unwrap();
    assert_eq!(plain.stdout, odd.stdout);
}
