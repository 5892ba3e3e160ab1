//! Runs the first fix that `schedscope fix` prints for each case of fixes.yaml.

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use super::run_cases;
use super::state::{State, text, texts};
use super::testbed::{Step, Testbed};

/// An entry of fixes.yaml, which describes the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Case {
    given: Vec<Step>,
    when: Vec<Step>,
    workload: String,
    stuck: Stuck,
    cause: String,
    #[serde(default)]
    new_nodes: u64,
    available: usize,
    #[serde(default)]
    reschedules: Vec<String>,
}

/// The state in which the workload is stuck.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Stuck {
    #[serde(default)]
    ready: usize,
    pending: usize,
    message: String,
}

impl Stuck {
    fn check(&self, state: &State, workload: &str) -> Result<()> {
        state.check_settled()?;
        let pending = state.pods_of(workload).filter(|pod| !pod.is_bound());
        let mut messages: Vec<&str> = pending.map(|pod| pod.scheduler_message()).collect();
        let counts = (state.n_ready(workload), messages.len());
        ensure!(counts == (self.ready, self.pending), "the ready and pending pods are {counts:?}");
        messages.extend(state.rejections().map(|(_, _, message)| message));
        let is_reported = !messages.is_empty() && messages.iter().all(|it| it.contains(&self.message));
        ensure!(is_reported, "the messages are {messages:?}");
        Ok(())
    }
}

/// Returns the commands that a user would copy from the first fix of the text output. One can have several lines.
pub(super) fn first_commands(output: &str) -> Vec<String> {
    let fix = output.lines().skip_while(|line| !line.starts_with("1. ")).skip(1);
    let body = fix.take_while(|line| line.is_empty() || line.starts_with(' '));
    let lines: Vec<&str> =
        body.filter_map(|line| line.strip_prefix("     ")).filter(|line| !line.starts_with(' ')).collect();
    lines.split_inclusive(|line| !line.ends_with(" &&")).map(|command| command.join("\n")).collect()
}

/// Adds the nodes that a fix calls for, which kubectl cannot do. Returns their number.
fn add_nodes(testbed: &Testbed, fix: &Value) -> Result<u64> {
    let mut n_added = 0;
    for change in fix["changes"].as_array().into_iter().flatten() {
        for _ in 0..change["count"].as_u64().unwrap_or(0) {
            n_added += 1;
            testbed.add_node(&format!("added-{n_added}"), text(&change["like"]), &change["labels"])?;
        }
    }
    Ok(n_added)
}

fn check(testbed: &Testbed, namespace: &str, case: &Case) -> Result<()> {
    let (_, name) = case.workload.split_once('/').context("expected KIND/NAME")?;
    testbed.establish(namespace, &case.given)?;
    testbed.apply(namespace, &case.when)?;
    let before = testbed.wait_until("the workload is stuck", |state| case.stuck.check(state, name))?;

    let line = format!("schedscope fix {} -n {namespace} --live", case.workload);
    let output = testbed.shell.succeed(&line)?;
    let report = testbed.shell.json(&line)?;
    let (cause, fix) = (&report["cause"]["code"], &report["fixes"][0]);
    ensure!(*cause == case.cause, "the cause is {cause}, not {}", case.cause);
    let (printed, listed) = (first_commands(&output), texts(&fix["commands"]));
    let n_added = add_nodes(testbed, fix)?;
    ensure!(n_added == case.new_nodes, "the first fix adds {n_added} nodes, not {}", case.new_nodes);
    ensure!(n_added > 0 || !printed.is_empty(), "the first fix has no command");
    let is_same = printed.iter().map(|command| command.replace('\n', " ")).eq(listed.iter().copied());
    ensure!(is_same, "the JSON output has other commands: {listed:?}");
    for command in &printed {
        testbed.shell.succeed(command)?;
    }

    let others = || before.pods.iter().filter(|pod| pod.workload() != name);
    let after = testbed.wait_until("all workloads are available", |state| {
        state.check_available()?;
        ensure!(state.n_ready(name) == case.available, "{name} has {} ready pods", state.n_ready(name));
        for other in others().map(|pod| pod.workload()) {
            ensure!(state.n_ready(other) >= before.n_ready(other), "{other} has fewer ready pods");
        }
        Ok(())
    })?;
    for pod in others().filter(|pod| !after.contains(pod)) {
        ensure!(case.reschedules.iter().any(|it| it == pod.workload()), "pod {} was deleted", pod.key());
    }
    Ok(())
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_first_fix_makes_the_workload_available_and_degrades_no_other() {
    run_cases("fixes.yaml", 25, check);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_pod_is_recreated_only_while_it_is_pending_and_admission_accepts_its_replacement() -> Result<()> {
    let testbed = Testbed::start();
    let shell = &testbed.shell;
    let steps: Vec<Step> = serde_json::from_value(json!([
        {"create": "node/memory", "labels": {"example.com/pool": "memory"}},
        {"create": "pod/tool", "pod": {"nodeSelector": {"example.com/pool": "memroy"}}},
    ]))?;
    testbed.apply("shop", &steps)?;
    let stuck =
        Stuck { ready: 0, pending: 1, message: "didn't match Pod's node affinity/selector".to_owned() };
    testbed.wait_until("the pod is stuck", |state| stuck.check(state, "tool"))?;
    let uid = || shell.succeed("kubectl get pod tool -n shop -o 'jsonpath={.metadata.uid}'");
    let first_copy = || -> Result<Value> {
        let copies = shell.succeed("cat pod_shop_tool.saved.json")?;
        let first = serde_json::Deserializer::from_str(&copies).into_iter::<Value>().next();
        Ok(first.context("the file is empty")??)
    };
    let original = uid()?;
    let pasted = first_commands(&shell.succeed("schedscope fix pod/tool -n shop --live")?).join("\n");

    shell.succeed("kubectl label namespace shop pod-security.kubernetes.io/enforce=restricted")?;
    // Admission reads namespaces from a cache.
    testbed.wait_until("Pod Security is enforced", |_| {
        let probe = shell.run("kubectl run probe -n shop --image=i --dry-run=server")?;
        ensure!(probe.stderr.contains("forbidden: violates PodSecurity"), "{}", probe.stderr);
        Ok(())
    })?;
    let refused = shell.run(&pasted)?;
    ensure!(refused.code != 0 && refused.stderr.contains("violates PodSecurity"), "{}", refused.stderr);
    ensure!(uid()? == original, "the pod was replaced");
    let copy = first_copy()?;
    ensure!(copy["metadata"]["uid"] == original, "the file has {copy}");

    shell.succeed("kubectl label namespace shop pod-security.kubernetes.io/enforce-")?;
    testbed.wait_until("the same commands succeed", |_| shell.succeed(&pasted).map(drop))?;
    testbed.wait_until("the new pod runs", State::check_available)?;
    let running = uid()?;
    ensure!(running != original, "the pod was not replaced");

    ensure!(shell.run(&pasted)?.code != 0 && uid()? == running, "the running pod was replaced");
    ensure!(first_copy()? == copy, "a later run has overwritten the copy");
    Ok(())
}
