//! Why pods run where they do. The dumps are from clusters that kube-scheduler v1.34.3 has scheduled.

use crate::support::process::Command;

/// Runs a command on the dump of a case, and returns its report with single spaces.
fn report(case: &str, command: &str) -> String {
    let directory = format!("{}/tests/data/placement/{case}", env!("CARGO_MANIFEST_DIR"));
    let output = Command::schedscope()
        .current_dir(directory)
        .args(command.split(' '))
        .args(["-f", "cluster.yaml"])
        .output()
        .unwrap();
    assert_ne!(output.status.code(), Some(2), "{}", String::from_utf8_lossy(&output.stderr));

    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
    String::from_utf8(output.stdout).unwrap().lines().map(words).collect()
}

#[track_caller]
fn assert_has(report: &str, texts: &[&str]) {
    for text in texts {
        assert!(report.contains(text), "no {text:?} in\n{report}");
    }
}

#[test]
fn a_node_is_compared_with_the_node_that_the_pod_is_on() {
    let report = report("skew-after-rollout", "explain web-74f9656898-vs5wp --against node-c");
    assert_has(&report, &["as if scheduled now", "PodTopologySpread would reject the pod's node, node-a"]);
}

#[test]
fn a_dry_run_is_not_worded_as_the_reason_for_a_placement() {
    let report = report("skew-after-rollout", "explain web-74f9656898-vs5wp -v");
    assert_has(&report, &["As if scheduled now"]);
    assert!(!report.contains("Why node-"), "{report}");
}

#[test]
fn a_node_that_joined_later_was_no_candidate() {
    let report = report("nodes-joined-after-the-pods", "explain deploy/web --against node-3");
    assert_has(
        &report,
        &["after the pod was bound, so it was no candidate", "node-3 would lead the pod's node"],
    );
}

#[test]
fn fix_does_not_claim_that_a_bound_pod_can_be_scheduled() {
    assert_has(&report("skew-after-rollout", "fix db"), &["pod default/db is already on node-c"]);
}
