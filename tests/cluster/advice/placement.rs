//! Runs the first fix that `schedscope fix` prints for each misplaced workload of placements.yaml.

use anyhow::{Result, ensure};
use serde::Deserialize;
use serde_json::Value;

use super::fix::first_commands;
use super::run_cases;
use super::state::State;
use super::testbed::{Step, Testbed};

/// An entry of placements.yaml, which describes the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    given: Vec<Step>,
    cause: String,
    change: String,
}

/// Returns whether the pods of `web` have a distribution of a report.
fn has_distribution(state: &State, distribution: &Value) -> bool {
    let n_on = |node: &str| state.pods_of("web").filter(|pod| pod.node() == node).count();
    distribution["pods"]
        .as_object()
        .is_some_and(|pods| pods.iter().all(|(node, n_pods)| *n_pods == n_on(node)))
}

fn check(testbed: &Testbed, namespace: &str, case: &Case) -> Result<()> {
    testbed.establish(namespace, &case.given)?;
    let before = testbed.state();

    let line = format!("schedscope fix deploy/web -n {namespace} --live");
    let report = testbed.shell.json(&line)?;
    let fix = &report["fixes"][0];
    ensure!(
        has_distribution(&before, &report["placement"]["distribution"]),
        "the pods are elsewhere: {report:#}"
    );
    ensure!(report["placement"]["cause"] == case.cause, "the cause differs: {report:#}");
    ensure!(fix["changes"][0]["kind"] == case.change, "the first fix differs: {report:#}");

    let output = testbed.shell.succeed(&line)?;
    ensure!(
        output.contains(&format!("Restarts {} running pods", before.n_ready("web"))),
        "the restarts are not stated"
    );
    for command in first_commands(&output) {
        testbed.shell.succeed(&command)?;
    }

    let after = testbed.wait_until("all pods are replaced", |state| {
        ensure!(!before.pods_of("web").any(|pod| state.contains(pod)), "an old pod remains");
        state.check_available()
    })?;
    ensure!(has_distribution(&after, &fix["distributions"][0]), "the promise was {}", fix["result"]);
    Ok(())
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_first_fix_gives_the_promised_distribution() {
    run_cases("placements.yaml", 3, check);
}
