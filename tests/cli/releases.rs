//! Answers that depend on the release. The expected values are from the release notes and the API reference.

use super::{RunOutput, TestDir};

const ADMIN_ACCESS: &str = include_str!("../data/releases/admin-access.yaml");
const DEFERRED_RESIZE: &str = include_str!("../data/releases/deferred-resize.yaml");
const NAMESPACE_SELECTOR: &str = include_str!("../data/releases/namespace-selector.yaml");
const RECREATE: &str = include_str!("../data/releases/statefulset-recreate.yaml");

fn ask(cluster: &str, command: &str) -> RunOutput {
    let arguments: Vec<&str> = command.split_whitespace().chain(["-f", "cluster.yaml"]).collect();
    let workload = cluster.rsplit("---").next().unwrap();
    TestDir::with(&[("cluster.yaml", cluster), ("release.yaml", &workload.replace("db:1", "db:2"))])
        .run(&arguments)
}

#[track_caller]
fn assert_answer(done: &RunOutput, code: i32, phrase: &str) {
    let output = format!("{} {}", done.stdout, done.stderr);
    let unwrapped = output.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(done.code == code && unwrapped.contains(phrase), "exit code {}: {output}", done.code);
}

#[test]
fn a_patch_release_without_an_oracle_has_its_backports() {
    assert_answer(&ask(NAMESPACE_SELECTOR, "explain shop/web"), 1, "affinity");
    assert_answer(&ask(NAMESPACE_SELECTOR, "explain shop/web --kubernetes-version 1.34.12"), 0, "n1");

    assert_answer(&ask(ADMIN_ACCESS, "whatif version 1.37.4 --kubernetes-version 1.36.8"), 0, "SAFE");
    assert_answer(
        &ask(ADMIN_ACCESS, "whatif version 1.37.3 --kubernetes-version 1.36.8"),
        1,
        "SharedAdminAccess",
    );
}

#[test]
fn an_unknown_patch_release_may_have_a_fix_of_other_minor_versions() {
    assert_answer(&ask(ADMIN_ACCESS, "whatif version 1.34"), 1, "UNSAFE");
    assert_answer(&ask(ADMIN_ACCESS, "whatif version 1.34.99"), 3, "may have the fix SharedAdminAccess");
}

#[test]
fn the_release_of_a_stateful_set_with_recreate_has_downtime() {
    assert_answer(&ask(RECREATE, "whatif add release.yaml --run"), 0, "DOWNTIME");
}

#[test]
fn a_strategy_that_the_release_lacks_makes_a_rollout_unknown() {
    let too_old = ask(RECREATE, "whatif add release.yaml --run --kubernetes-version 1.36");
    assert_answer(
        &too_old,
        3,
        r#"updateStrategy.type "Recreate" of StatefulSet default/db is not simulated"#,
    );

    let unknown = RECREATE.replace("Recreate", "InPlace");
    assert_answer(&ask(&unknown, "whatif add release.yaml --run"), 2, r#"Unsupported value: "InPlace""#);

    let stored = unknown.replacen("name: db", "name: db, uid: stored", 1);
    assert_answer(&ask(&stored, "whatif delete pod default/db-0 --run"), 0, "SAFE");
}

#[test]
fn an_unknown_policy_makes_the_replacement_of_a_pod_unknown() {
    let of_workload = RECREATE.replace("serviceName: db", "podManagementPolicy: Staggered");
    assert_answer(
        &ask(&of_workload, "whatif delete pod default/db-0 --run"),
        3,
        r#"podManagementPolicy "Staggered""#,
    );

    let of_pod = RECREATE.replace("{containers:", "{preemptionPolicy: PreemptAny, containers:");
    assert_answer(
        &ask(&of_pod, "whatif delete pod default/db-0 --run"),
        3,
        r#"preemptionPolicy "PreemptAny""#,
    );
}

#[test]
fn a_deferred_resize_is_explained_with_its_victims_or_with_what_prevents_preemption() {
    assert_answer(&ask(DEFERRED_RESIZE, "explain db"), 1, "would preempt default/batch");
    assert!(!ask(DEFERRED_RESIZE, "explain db --kubernetes-version 1.37").stdout.contains("preempt"));

    for (old, new, phrase) in [
        ("[]", "[example.com/scaler]", "disables preemption for it (example.com/scaler)"),
        ("PreemptLowerPriority", "Never", "Its preemptionPolicy is Never"),
        ("priority: 100", "priority: 0", "would not free enough"),
    ] {
        assert_answer(&ask(&DEFERRED_RESIZE.replace(old, new), "explain db"), 1, phrase);
    }
}

#[test]
fn an_upgrade_is_unsafe_if_a_deferred_resize_starts_to_preempt() {
    let upgrade = "whatif version 1.38 --kubernetes-version 1.37";

    let done = ask(DEFERRED_RESIZE, upgrade);
    assert_answer(&done, 1, "default/db, for its resize: deferred -> n1, preempting default/batch");
    assert_answer(&done, 1, "InPlacePodVerticalScalingSchedulerPreemption");

    assert_answer(&ask(&DEFERRED_RESIZE.replace("[]", "[example.com/scaler]"), upgrade), 0, "SAFE");
}

#[test]
fn a_redacted_recording_keeps_the_decisions_about_a_resize() {
    for (policy, expected) in
        [("[]", "SchedulerEvaluationCompleted"), ("[acme.example/scaler]", "disableResizePreemption")]
    {
        let dir = TestDir::with(&[("cluster.yaml", &DEFERRED_RESIZE.replace("[]", policy))]);
        dir.run(&["run", "-f", "cluster.yaml", "--record", "a.rec"]);

        assert_answer(&dir.run(&["recording", "redact", "a.rec", "b.rec"]), 0, "the decisions are unchanged");
        let redacted = dir.run(&["dump", "--rec", "b.rec", "-o", "-"]).stdout;
        assert!(redacted.contains(expected) && !redacted.contains("acme"), "{redacted}");
    }
}

#[test]
fn the_victim_of_a_resize_is_named_for_a_pod_that_fits_only_after_it() {
    let pending = "---\n{apiVersion: v1, kind: Pod, metadata: {name: web}, \
                   spec: {containers: [{name: main, image: web, resources: {requests: {cpu: 1}}}]}}";
    let cluster = DEFERRED_RESIZE.replace("{name: n2}", "{name: n2}\nspec: {unschedulable: true}") + pending;

    assert_answer(&ask(&cluster, "explain web"), 1, "would preempt default/batch");
    assert_answer(&ask(&cluster, "fix web"), 0, "would preempt default/batch");
}
