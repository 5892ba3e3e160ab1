//! Tests what a what-if says about the Jobs whose pods it interrupts.
//!
//! The expected results follow <https://kubernetes.io/docs/concepts/workloads/controllers/job/>.
//! tests/cluster/advice/drains.yaml compares drains with the real Job controller.

use serde_json::{Value, json};

use super::TestDir;

const NO_RETRY: &str = "backoffLimit: 0";
const IGNORES_DISRUPTIONS: &str = "backoffLimit: 0, podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget}]}]}";
/// A pod of which each node holds one.
const POD_SPEC: &str =
    "restartPolicy: Never, containers: [{name: c, image: i, resources: {requests: {cpu: '3'}}}]";

fn nodes() -> String {
    let node = |name| {
        format!(
            "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}}}}}\n\
             status: {{allocatable: {{cpu: '4', memory: 8Gi, pods: '10'}}}}\n---\n"
        )
    };
    ["a", "b", "c"].map(node).concat()
}

fn job(metadata: &str, spec: &str) -> String {
    format!(
        "apiVersion: batch/v1\nkind: Job\nmetadata: {{name: train{metadata}}}\n\
         spec: {{parallelism: 2, completions: 2, {spec}, template: {{spec: {{{POD_SPEC}}}}}}}\n"
    )
}

fn pod(node: &str, metadata: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: train-{node}, uid: u-{node}{metadata}, \
         ownerReferences: [{{apiVersion: batch/v1, kind: Job, name: train, uid: u-train, controller: true}}]}}\n\
         spec: {{nodeName: {node}, {POD_SPEC}}}\n\
         status: {{phase: Running, conditions: [{{type: Ready, status: 'True'}}]}}\n---\n"
    )
}

/// Returns a cluster in which the Job of a CronJob runs on `a` and `b`.
fn running(spec: &str, n_failed: usize) -> String {
    let cron_job = format!(
        "apiVersion: batch/v1\nkind: CronJob\nmetadata: {{name: nightly, uid: u-nightly}}\n\
         spec: {{schedule: '@daily', jobTemplate: {{spec: {{template: {{spec: {{{POD_SPEC}}}}}}}}}}}\n---\n"
    );
    let metadata = ", uid: u-train, creationTimestamp: '2026-01-01T00:00:00Z', \
        ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: nightly, uid: u-nightly, controller: true}]";
    let status = format!("status: {{failed: {n_failed}}}\n---\n");
    [nodes(), cron_job, job(metadata, spec), status, pod("a", ""), pod("b", "")].concat()
}

fn report(cluster: &str, question: &str) -> Value {
    let line = format!("{question} -f cluster.yaml -o json");
    let output = TestDir::with(&[("cluster.yaml", cluster)]).run(&line.split(' ').collect::<Vec<_>>());
    serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"))
}

/// Returns the verdict, the causes of the problems, and the outcomes of the pods.
fn result(cluster: &str, change: &str) -> String {
    let report = report(cluster, &format!("whatif {change}"));
    let column =
        |list: &str, field: &'static str| report[list].as_array().unwrap().iter().map(move |it| &it[field]);
    let words =
        [&report["verdict"]].into_iter().chain(column("problems", "cause")).chain(column("pods", "outcome"));
    words.map(|word| word.as_str().unwrap()).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_job_without_retries_fails_however_it_loses_a_pod() {
    for change in ["drain a", "down a", "remove a", "upgrade a", "taint a k:NoExecute", "delete pod train-a"]
    {
        assert_eq!(result(&running(NO_RETRY, 0), change), "unsafe job-fails lost lost", "{change}");
    }
}

#[test]
fn a_handwritten_job_fails_too_even_with_a_ttl() {
    let cluster = nodes() + &job("", "backoffLimit: 0, ttlSecondsAfterFinished: 0");

    for change in ["drain a b", "drain a b --run", "drain a b --controllers=all"] {
        assert_eq!(result(&cluster, change), "unsafe job-fails lost lost", "{change}");
    }
}

#[test]
fn the_first_line_and_an_audit_name_the_job_that_fails() {
    let cluster = running(NO_RETRY, 0);

    let summary = &report(&cluster, "whatif drain a")["summary"];
    assert_eq!(summary, "UNSAFE: job/train in default fails. 2 pods are lost.");
    assert_eq!(report(&cluster, "audit")["findings"][0]["cause"], "job-fails");
}

#[test]
fn earlier_failures_count_toward_the_limit_once() {
    assert_eq!(result(&running("backoffLimit: 3", 2), "drain a"), "safe moved");
    assert_eq!(result(&running("backoffLimit: 3", 3), "drain a"), "unsafe job-fails lost lost");

    // The status includes the pod that is still terminating.
    let terminating = pod("c", ", deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30");
    assert_eq!(result(&(running("backoffLimit: 3", 2) + &terminating), "drain a"), "safe moved");
}

#[test]
fn the_evictions_of_an_upgrade_add_up() {
    assert_eq!(result(&running("backoffLimit: 1", 0), "upgrade a"), "safe moved");
    assert_eq!(result(&running("backoffLimit: 1", 0), "upgrade a b"), "unsafe job-fails lost lost");
}

#[test]
fn a_policy_for_disruptions_does_not_ignore_a_plain_deletion() {
    let cluster = running(IGNORES_DISRUPTIONS, 0);

    for change in ["drain a", "remove a", "taint a k:NoExecute"] {
        assert_eq!(result(&cluster, change), "safe moved", "{change}");
    }
    assert_eq!(result(&cluster, "delete pod train-a"), "unsafe job-fails lost lost");
}

#[test]
fn a_job_that_waits_for_termination_does_not_replace_the_pod_of_a_failed_node() {
    for spec in [IGNORES_DISRUPTIONS, "podReplacementPolicy: Failed"] {
        assert_eq!(result(&running(spec, 0), "down a"), "unsafe deletion-unconfirmed lost", "{spec}");
    }
    assert_eq!(result(&running("podReplacementPolicy: TerminatingOrFailed", 0), "down a"), "safe moved");
}

#[test]
fn the_replacement_of_a_terminating_pod_does_not_stand_in_for_that_of_a_failed_node() {
    let terminating = ", deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30";
    let cluster = running("podReplacementPolicy: Failed", 0).replace(&pod("a", ""), &pod("a", terminating));

    assert_eq!(result(&cluster, "down b"), "unsafe deletion-unconfirmed lost");
}

#[test]
fn a_work_queue_replaces_no_pod_after_its_first_success() {
    let cluster =
        running("backoffLimit: 6", 0).replace("completions: 2, ", "").replace("failed: 0", "succeeded: 1");

    assert_eq!(result(&cluster, "drain a c"), "safe removed");
}

/// Returns a cluster with an indexed Job that no CronJob controls, and whose status lists these indexes as failed.
fn with_failed_indexes(indexes: &str) -> String {
    running("completionMode: Indexed, backoffLimitPerIndex: 0", 1)
        .replace("u-nightly, controller: true", "u-nightly")
        .replace("completions: 2", "completions: 3")
        .replace("failed: 1", &format!("failed: 1, failedIndexes: '{indexes}'"))
}

#[test]
fn a_job_with_a_failed_index_can_be_paused() {
    assert_eq!(result(&with_failed_indexes("2"), "scale job/train 0"), "rolls-out removed removed");
}

#[test]
fn a_status_with_billions_of_indexes_is_read_in_bounded_time() {
    let ranges: Vec<String> =
        (0..2_000).map(|n| format!("{}-{}", n * 1_000_000, n * 1_000_000 + 999_998)).collect();

    assert_eq!(result(&with_failed_indexes(&ranges.join(",")), "cordon c"), "safe");
}

/// The values are those of the API reference.
#[test]
fn a_misspelled_limit_or_policy_makes_the_result_unknown() {
    for (spec, field) in [
        (
            "podFailurePolicy: {rules: [{action: ignore, onPodConditions: [{type: DisruptionTarget}]}]}",
            "action",
        ),
        (
            "podFailurePolicy: {rules: [{action: Ignore, onExitCodes: {operator: in, values: [1]}}]}",
            "operator",
        ),
        ("podReplacementPolicy: failed", "podReplacementPolicy"),
        ("backofflimit: 0", "backoffLimit"),
    ] {
        let dir = TestDir::with(&[("cluster.yaml", &(nodes() + &job("", spec)))]);

        let output = dir.run(&["whatif", "drain", "a", "-f", "cluster.yaml"]);

        assert_eq!(output.code, 3, "{output:?}");
        assert!(output.stderr.contains(field), "{}", output.stderr);
    }
}

#[test]
fn a_preemption_fails_the_job_of_its_victim() {
    let urgent = format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: urgent}}\n\
         spec: {{priorityClassName: system-cluster-critical, nodeSelector: {{kubernetes.io/hostname: a}}, {POD_SPEC}}}\n"
    );
    let dir = TestDir::with(&[("cluster.yaml", &running(NO_RETRY, 0)), ("urgent.yaml", &urgent)]);

    let output = dir.run(&["whatif", "add", "urgent.yaml", "-f", "cluster.yaml"]);

    assert!(output.stdout.starts_with("UNSAFE: job/train in default fails"), "{}", output.stdout);
    assert!(output.stdout.contains("1 pod is preempted"), "{}", output.stdout);
}

#[test]
fn a_new_job_that_fails_does_not_roll_out() {
    let late = job("", "activeDeadlineSeconds: 5, ttlSecondsAfterFinished: 0");
    let dir = TestDir::with(&[("cluster.yaml", &nodes()), ("job.yaml", &late)]);

    let output = dir.run(&["whatif", "add", "job.yaml", "-f", "cluster.yaml", "--controllers=all"]);

    assert!(output.stdout.starts_with("STALLS: job/train fails."), "{}", output.stdout);
    assert!(output.stdout.contains("DeadlineExceeded"), "{}", output.stdout);
}

#[test]
fn a_report_names_what_it_assumes_about_a_job() {
    let by_exit_code =
        "podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [137]}}]}";

    for (cluster, change, verdict, limit) in [
        (nodes() + &pod("a", ""), "drain a", "unknown", "job-spec"),
        (nodes() + &job("", "backoffLimit: 6"), "drain a b --controllers=all", "safe", "job-run-time"),
        (running(by_exit_code, 0), "drain a", "unsafe", "job-exit-code"),
        (running(&by_exit_code.replace("137", "1"), 0), "drain a", "safe", "job-exit-code"),
        (running("activeDeadlineSeconds: 120", 0), "drain a", "safe", "job-deadline"),
        // The pods of a failed node are evicted after more than five minutes.
        (running("activeDeadlineSeconds: 120", 0), "down a", "unknown", "job-overdue"),
    ] {
        let report = report(&cluster, &format!("whatif {change}"));

        assert_eq!(
            [&report["verdict"], &report["certain"], &report["limits"][0]["code"]],
            [&json!(verdict), &json!(false), &json!(limit)]
        );
    }
}

#[test]
fn a_drain_of_a_recorded_job_is_unknown() {
    let dir = TestDir::with(&[("cluster.yaml", &running(NO_RETRY, 0))]);
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "train.rec"]).code, 0);

    let output = dir.run(&["whatif", "drain", "a", "--rec", "train.rec@end"]);

    assert_eq!(output.code, 3, "{}", output.stdout);
    assert!(output.stdout.contains("a Job may reach its backoffLimit"), "{}", output.stdout);
}
