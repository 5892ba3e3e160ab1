//! Breaks one component of a cluster at a time, as faults.yaml describes, and asks every command about the result.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde::Deserialize;
use serde_json::Value;

use super::state::{State, text};
use super::testbed::{Step, Testbed, read_data};
use crate::support::wait::wait_for;

/// An entry of faults.yaml, which describes the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    given: Vec<Step>,
    when: Vec<Step>,
    workload: String,
    evidence: String,
    cause: String,
    changes: Vec<String>,
    #[serde(default)]
    flags: String,
    unnoticed: Option<Unnoticed>,
}

/// The same fault while no pod is stuck.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Unnoticed {
    when: Vec<Step>,
    reason: String,
}

/// Returns the code of the first cause in a report.
fn cause_code(document: &Value) -> Option<&str> {
    let nested = || match document {
        Value::Object(fields) => fields.values().find_map(cause_code),
        Value::Array(items) => items.iter().find_map(cause_code),
        _ => None,
    };
    document["cause"]["code"].as_str().or_else(nested)
}

fn check_answers(testbed: &Testbed, namespace: &str, case: &Case) -> Result<()> {
    let Case { workload, flags, .. } = case;
    let dump = testbed.shell.run(&format!("schedscope dump {flags} -o dump.json"))?;
    ensure!([0, 3].contains(&dump.code), "dump exits with {}", dump.code);
    for source in [&format!("--live {flags}"), "-f dump.json"] {
        let line = |command: &str| format!("NS={namespace}; schedscope {command} -n $NS {source}");
        let about_workload = ["pending".to_owned(), format!("explain {workload}"), format!("fix {workload}")];
        for command in &about_workload {
            let document = testbed.shell.json(&line(command))?;
            ensure!(cause_code(&document) == Some(&case.cause), "`{}` reports {document:#}", line(command));
        }
        let changes = case.changes.iter().map(|change| format!("whatif {change}"));
        for command in about_workload.into_iter().chain(changes) {
            let answer = testbed.shell.run(&line(&command))?;
            ensure!([1, 3].contains(&answer.code), "`{command}` exits with {}", answer.code);
        }
    }
    Ok(())
}

/// Checks that a drain is predicted to take the workload `web` down, and that it does.
fn check_drain(testbed: &Testbed, namespace: &str, fault: &Unnoticed) -> Result<()> {
    testbed.apply(namespace, &fault.when)?;
    testbed.wait_until("no pod is stuck", State::check_available)?;
    testbed.shell.succeed("kubectl delete events -A --all")?;
    testbed.shell.succeed("schedscope dump -o quiet.json && schedscope dump --redact -o redacted.json")?;
    for source in ["--live", "-f quiet.json", "-f redacted.json"] {
        let change = "drain -l kubernetes.io/hostname";
        let report = testbed.shell.json(&format!("schedscope whatif {change} {source}"))?;
        ensure!(text(&report["summary"]).contains(&fault.reason), "{source}: {report:#}");
    }
    let report = testbed.shell.json("schedscope whatif drain n1 n2 --live")?;
    ensure!(report["verdict"] == "unsafe" && report["workloads"][0]["after"] == 0, "{report:#}");
    testbed.shell.succeed("kubectl drain n1 n2")?;
    ensure!(testbed.state().n_ready("web") == 0, "a replacement runs");
    Ok(())
}

fn check(name: &str, stop_component: fn(&mut Testbed)) {
    let case = &read_data::<BTreeMap<String, Case>>("faults.yaml")[name];
    let mut testbed = Testbed::start();
    testbed.establish(name, &case.given).unwrap();
    stop_component(&mut testbed);
    testbed.apply(name, &case.when).unwrap();
    let evidence = format!("NS={name}; {}", case.evidence);
    // Some faults take over a minute to show, and each attempt starts kubectl.
    let attempt = format!("{evidence} || {{ sleep 2; false; }}");
    wait_for(&format!("`{evidence}` succeeds"), || testbed.shell.succeed(&attempt).is_ok());
    testbed.shell.take_transcript();
    let drain = |()| case.unnoticed.iter().try_for_each(|fault| check_drain(&testbed, name, fault));
    if let Err(error) = check_answers(&testbed, name, case).and_then(drain) {
        panic!("{error:#}\n{}{}", testbed.shell.take_transcript(), testbed.state());
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_names_a_stopped_scheduler() {
    check("scheduler", Testbed::stop_scheduler);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_names_a_stopped_controller_manager() {
    check("controller-manager", |testbed| testbed.stop_controller_manager());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_names_a_dead_kubelet() {
    check("kubelet", |_| {});
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_names_a_missing_provisioner() {
    check("provisioner", |_| {});
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_names_a_refusal_by_admission() {
    check("admission", |_| {});
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_gives_a_partial_answer_to_a_user_who_cannot_list_nodes() {
    check("rights", |_| {});
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_command_names_an_unreachable_webhook() {
    check("webhook", |_| {});
}
