//! Carries out the upgrades and the removals of sequences.yaml with kubectl, and compares them with schedscope's reports.

use anyhow::{Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use super::drain::check_scheduled;
use super::run_cases;
use super::state::{State, text, texts};
use super::testbed::{Step, Testbed};

/// An entry of sequences.yaml, which describes the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    given: Vec<Step>,
    surge: Option<usize>,
    #[serde(default, rename = "inPlace")]
    is_in_place: bool,
    drained: usize,
}

/// Runs `kubectl drain`, and returns whether it finishes.
fn drain(testbed: &Testbed, nodes: &[&str]) -> Result<bool> {
    let kubectl = testbed.shell.spawn(&format!("kubectl drain {} --ignore-daemonsets", nodes.join(" ")));
    let mut has_finished = false;
    testbed.wait_until("the drain has finished or is blocked", |state| {
        check_scheduled(state)?;
        has_finished = kubectl.process.status().is_some_and(|status| status.success());
        if !has_finished {
            let errors = kubectl.process.stderr();
            let is_refused = |name: &str| errors.contains(&format!("\"{name}\""));
            let refused = state.pods.iter().find(|pod| pod.key().rsplit('/').next().is_some_and(is_refused));
            ensure!(
                refused.map_or(Ok(false), |pod| testbed.refuses_eviction(&pod.key()))?,
                "kubectl is still running"
            );
            // kubectl may have used the budget since the state was read.
            let later = testbed.state();
            check_scheduled(&later)?;
            ensure!(later.pods.iter().all(|pod| state.contains(pod)), "the pods have changed");
        }
        Ok(())
    })?;
    Ok(has_finished)
}

/// Deletes a node, and its DaemonSet pods, for which the garbage collector would take a minute.
fn delete(testbed: &Testbed, node: &str) -> Result<()> {
    let pods =
        format!("kubectl delete pods -A --force --ignore-not-found --field-selector spec.nodeName={node}");
    testbed.shell.succeed(&format!("kubectl delete node {node} && {pods}")).map(drop)
}

/// Upgrades all nodes, in place if there is no `surge`.
fn upgrade(testbed: &Testbed, surge: Option<usize>) -> Result<usize> {
    let flag = surge.map_or("--in-place".to_owned(), |surge| format!("--surge {surge}"));
    let report =
        testbed.shell.json(&format!("schedscope whatif upgrade -l kubernetes.io/hostname {flag} --live"))?;
    let nodes = texts(&report["upgrade"]["nodes"]);
    let add = |at: usize| {
        nodes.get(at).map_or(Ok(()), |node| testbed.add_node(&format!("{node}-new"), node, &Value::Null))
    };
    (0..surge.unwrap_or(0)).try_for_each(add)?;
    let mut n_replaced = 0;
    while n_replaced < nodes.len() {
        let untainted = "kubectl get nodes -o 'jsonpath={.items[*].spec.taints}'";
        testbed.wait_until("the new nodes are ready", |state| {
            ensure!(testbed.shell.succeed(untainted)?.trim().is_empty(), "a node has a taint");
            state.check_available()
        })?;
        if !drain(testbed, &[nodes[n_replaced]])? {
            break;
        }
        if let Some(surge) = surge {
            add(n_replaced + surge)?;
            delete(testbed, nodes[n_replaced])?;
        } else {
            testbed.shell.succeed(&format!("kubectl uncordon {}", nodes[n_replaced]))?;
        }
        n_replaced += 1;
    }
    let stops_at = nodes.get(n_replaced);
    ensure!(report["upgrade"]["stopsAt"] == json!(stops_at), "the upgrade stops at {stops_at:?}");
    ensure!((report["verdict"] == "blocked") == stops_at.is_some(), "the verdict is {}", report["verdict"]);
    testbed.wait_until("each workload has the predicted number of ready pods", |state| {
        for it in report["workloads"].as_array().into_iter().flatten() {
            let members = texts(&it["members"]);
            let names = if members.is_empty() { vec![text(&it["workload"])] } else { members };
            let n_ready: usize =
                names.iter().map(|name| state.n_ready(name.rsplit('/').next().unwrap())).sum();
            ensure!(it["after"] == n_ready, "{} has {n_ready}", it["workload"]);
        }
        check_scheduled(state)
    })?;
    Ok(n_replaced)
}

fn remove(testbed: &Testbed) -> Result<usize> {
    let plan = &testbed.shell.json("schedscope audit --live")?["removal"];
    let order = texts(&plan["order"]);
    ensure!(drain(testbed, &order)?, "the drain of {order:?} is blocked");
    order.iter().try_for_each(|node| delete(testbed, node))?;
    testbed.wait_until("all workloads are available", State::check_available)?;

    let audit = testbed.shell.json("schedscope audit --live")?;
    ensure!(audit["verdict"] == "safe", "the remaining cluster is {}", audit["summary"]);

    // The cluster can lose one more node, but could not after its removal.
    for (pinned, do_all_pods_fit) in [(&plan["pinned"][0], true), (&plan["pinned"][1], false)] {
        ensure!(pinned["reason"] == "check-fails", "the next node is {pinned}");
        drain(testbed, &[text(&pinned["node"])])?;

        let state = testbed.wait_until("the cluster has settled", check_scheduled)?;
        ensure!(
            state.pods.iter().all(|pod| pod.is_bound()) == do_all_pods_fit,
            "after the drain of {pinned}"
        );
    }
    Ok(order.len())
}

fn check(testbed: &Testbed, namespace: &str, case: &Case) -> Result<()> {
    testbed.establish(namespace, &case.given)?;
    testbed.wait_until("the cluster has settled", check_scheduled)?;
    let is_upgrade = case.is_in_place || case.surge.is_some();
    let drained = if is_upgrade { upgrade(testbed, case.surge)? } else { remove(testbed)? };
    ensure!(drained == case.drained, "{drained} nodes are drained");
    Ok(())
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn upgrades_and_removals_go_as_predicted() {
    run_cases("sequences.yaml", 4, check);
}
