//! Compares `schedscope whatif drain` with `kubectl drain` for each case of drains.yaml.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde::Deserialize;
use serde_json::Value;

use super::run_cases;
use super::state::{Pod, State, text, texts};
use super::testbed::{Step, Testbed};

/// The number of pods for each `WORKLOAD OUTCOME`.
type Outcomes = BTreeMap<String, usize>;

/// An entry of drains.yaml, which describes the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    given: Vec<Step>,
    #[serde(default)]
    when: Vec<Step>,
    drain: String,
    #[serde(default)]
    flags: Vec<String>,
    pods: Outcomes,
}

fn tally<'a>(pods: impl IntoIterator<Item = (&'a str, &'a str)>) -> Outcomes {
    let mut outcomes = Outcomes::new();
    for (workload, outcome) in pods {
        *outcomes.entry(format!("{workload} {outcome}")).or_default() += 1;
    }
    outcomes
}

/// Returns the outcomes in schedscope's report, without the pods that were not running and are not replaced.
fn predicted(report: &Value) -> Outcomes {
    let pods = report["pods"].as_array().into_iter().flatten();
    let pods = pods.map(|pod| (text(&pod["workload"]).rsplit('/').next().unwrap(), text(&pod["outcome"])));
    tally(pods.filter(|(_, outcome)| !["still-pending", "removed"].contains(outcome)))
}

/// Returns whether kubectl's output shows an attempt to evict the pod.
fn is_target(output: &str, pod: &Pod) -> bool {
    output.lines().any(|line| line.strip_prefix("evicting pod ") == Some(pod.key().as_str()))
}

/// Returns what has happened in the cluster, given the output of `kubectl drain`.
fn observed(before: &State, now: &State, output: &str) -> Outcomes {
    let mut pods = Vec::new();
    for pod in before.pods.iter().filter(|pod| !pod.has_succeeded()) {
        match (is_target(output, pod), now.contains(pod)) {
            (true, true) => pods.push((pod.workload(), "blocked")),
            (true, false) if !pod.has_controller() => pods.push((pod.workload(), "lost")),
            (_, false) if now.has_failed_job(pod) => pods.push((pod.workload(), "lost")),
            (false, false) => pods.push((pod.workload(), "preempted")),
            _ => {}
        }
    }
    for pod in now.pods.iter().filter(|pod| !before.contains(pod)) {
        if !pods.contains(&(pod.workload(), "preempted")) {
            pods.push((pod.workload(), if pod.is_bound() { "moved" } else { "pending" }));
        }
    }
    for (workload, n_missing, _) in now.rejections() {
        pods.extend(std::iter::repeat_n((workload, "rejected"), n_missing));
    }
    tally(pods)
}

/// Checks that the cluster has settled and that kube-scheduler has rejected every pod without a node.
pub(super) fn check_scheduled(state: &State) -> Result<()> {
    state.check_settled()?;
    for pod in &state.pods {
        ensure!(pod.is_bound() || !pod.scheduler_message().is_empty(), "pod {} is queued", pod.key());
    }
    Ok(())
}

/// Runs `kubectl drain` until it exits or can make no progress. Returns the verdict that describes the result.
fn drain(testbed: &Testbed, before: &State, command: &str, expected: &Outcomes) -> Result<&'static str> {
    let kubectl = testbed.shell.spawn(command);
    let mut has_succeeded = false;
    let after = testbed.wait_until("the drain has finished or is blocked", |state| {
        check_scheduled(state)?;
        let (status, output) = (kubectl.process.status(), kubectl.process.stdout());
        let outcomes = observed(before, state, &output);
        ensure!(outcomes == *expected, "the outcomes in the cluster are {outcomes:?}");
        has_succeeded = status.is_some_and(|status| status.success());
        if status.is_none() {
            // kubectl retries for ever. In a settled cluster, an eviction that is refused now stays refused.
            ensure!(kubectl.process.stderr().contains("will retry"), "kubectl is still running");
            let left = before.pods.iter().filter(|pod| is_target(&output, pod) && state.contains(pod));
            let left: Vec<String> = left.map(Pod::key).collect();
            ensure!(!left.is_empty(), "kubectl is still running");
            for pod in left {
                ensure!(testbed.refuses_eviction(&pod)?, "pod {pod} can be evicted");
            }
        }
        Ok(())
    })?;
    let serving = || before.pods.iter().filter(|pod| pod.is_ready() && !pod.is_of_job()).map(Pod::workload);
    let is_replaced_at_once = |workload| {
        !before.pods_of(workload).any(|pod| after.contains(pod)) && !before.has_budget_for(workload)
    };
    Ok(if !has_succeeded {
        "blocked"
    } else if serving().any(|it| after.n_ready(it) == 0)
        || expected.keys().any(|it| it.ends_with(" preempted"))
        || before.pods.iter().any(|pod| after.has_failed_job(pod))
    {
        "unsafe"
    } else if serving().any(|it| after.n_ready(it) < before.n_ready(it)) {
        "degraded"
    } else if serving().any(is_replaced_at_once) {
        "brief-downtime"
    } else {
        "safe"
    })
}

fn check(testbed: &Testbed, namespace: &str, case: &Case) -> Result<()> {
    testbed.establish(namespace, &case.given)?;
    testbed.apply(namespace, &case.when)?;
    let before = testbed.wait_until("the cluster has settled", check_scheduled)?;

    let line = format!("schedscope whatif drain {} --live", case.drain);
    let printed = testbed.shell.run(&line)?;
    let report = testbed.shell.json(&line)?;
    let (command, flags) = (text(&report["drain"]["command"]), texts(&report["drain"]["flags"]));
    let is_drain = |part: &str| part.starts_with("kubectl drain ");
    ensure!(command.rsplit(" && ").next().is_some_and(is_drain), "the report has no command");
    let unwrapped = printed.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    ensure!(unwrapped.contains(command), "the text output does not have `{command}`");
    ensure!(flags == case.flags, "the flags are {flags:?}, not {:?}", case.flags);
    for flag in flags {
        // Without a dry run, kubectl would cordon the nodes and drain those that do not need the flag.
        let without = testbed.shell.run(&format!("{} --dry-run=client", command.replace(flag, "")))?;
        ensure!(without.code != 0 && without.stderr.contains(flag), "kubectl does not need {flag}");
    }

    let audit = testbed.shell.json("schedscope audit --live")?;
    let verdict = drain(testbed, &before, command, &case.pods)?;
    if !case.drain.contains(' ') {
        let mut checks = audit["checks"].as_array().into_iter().flatten();
        let check = checks.find(|it| it["kind"] == "drain" && it["target"] == *case.drain);
        ensure!(
            check.is_some_and(|it| it["verdict"] == verdict),
            "the audit has {check:?}, but the drain is {verdict}"
        );
    }
    ensure!(report["verdict"] == verdict, "the verdict is {}, but the drain is {verdict}", report["verdict"]);
    ensure!(
        printed.stdout.starts_with(&verdict.replace('-', " ").to_uppercase()),
        "the text does not start with the verdict"
    );
    ensure!(
        printed.code == i32::from(!["safe", "brief-downtime"].contains(&verdict)),
        "the exit code is {}",
        printed.code
    );
    let outcomes = predicted(&report);
    ensure!(outcomes == case.pods, "the predicted outcomes are {outcomes:?}, not {:?}", case.pods);
    Ok(())
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_verdict_on_a_drain_equals_what_kubectl_drain_does() {
    run_cases("drains.yaml", 10, check);
}
