//! Tests the output and exit codes of `audit`.

use schedscope_sandbox::testkit::sandboxes::{node, pod};
use serde_json::{Value, json};

use super::TestDir;
use super::remedies::run;

/// Returns a dump of `tests/data/audit`.
pub(super) fn dump(name: &str) -> String {
    std::fs::read_to_string(format!("{}/tests/data/audit/{name}.yaml", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Runs a command on a cluster, and returns its JSON.
#[track_caller]
pub(super) fn report(command: &str, cluster: &str) -> Value {
    let done = run(&format!("{command} -o json"), cluster);
    serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"))
}

/// Returns two nodes, each with one pod of a controller of this kind, and `rest`.
fn cluster(kind: &str, rest: &str) -> TestDir {
    let owner = format!(
        ", ownerReferences: [{{apiVersion: apps/v1, kind: {kind}, name: web, uid: u, controller: true}}]"
    );
    let nodes = ["a", "b"].map(|name| {
        node(name, "8") + &pod(&format!("web-{name}"), "1", &owner, &format!(", nodeName: {name}"))
    });
    TestDir::with(&[("cluster.yaml", &(nodes.concat() + rest))])
}

#[test]
fn the_exit_code_is_that_of_the_worst_check() {
    for (kind, code, verdict) in
        [("ReplicaSet", 0, "SAFE: "), ("StatefulSet", 1, "DEGRADED: "), ("Database", 3, "UNKNOWN: ")]
    {
        let done = cluster(kind, "").run(&["audit", "-f", "cluster.yaml"]);
        assert!(done.code == code && done.stdout.starts_with(verdict), "{kind}: {}", done.stdout);
    }
}

#[test]
fn the_command_of_each_finding_shows_its_workload_with_the_same_verdict() {
    let backlog: String = (0..40).map(|n| pod(&format!("batch-{n}"), "100m", "", "")).collect();
    let dir = cluster("ReplicaSet", &backlog);
    let json = |line: &str| -> Value {
        let arguments: Vec<&str> = line.split(' ').skip(1).chain(["-o", "json"]).collect();
        serde_json::from_str(&dir.run(&arguments).stdout).unwrap()
    };
    for source in ["--sample", "-f cluster.yaml"] {
        let report = json(&format!("schedscope audit {source}"));
        assert_ne!(report["findings"], json!([]));
        for finding in report["findings"].as_array().unwrap() {
            let example = &finding["workloads"][0];
            let single = json(example["command"].as_str().unwrap());
            let is_named = |check: &&Value| {
                ["kind", "target"].iter().all(|key| check[key] == example["disruptions"][0][key])
            };
            let check = report["checks"].as_array().unwrap().iter().find(is_named).unwrap();
            assert_eq!(single["verdict"], check["verdict"], "{example}");
            let mut pods = single["pods"].as_array().unwrap().iter();
            assert!(
                example["workload"].is_null() || pods.any(|it| it["workload"] == example["workload"]),
                "{example}"
            );
        }
    }
}
