//! Runs the `[sig-scheduling]` end-to-end specs of Kubernetes against `serve`. See docs/development/testing.md.

use std::fs::File;
use std::time::Duration;

use serde_json::Value;

use super::harness::{ControlPlane, Options, controller_manager, e2e_specs, kubelets};
use crate::support::process::{Command, program};
use crate::support::wait::wait_for;

const NODES: usize = 3;

#[test]
#[ignore = "soak test: takes 20 minutes, and needs a real control plane and the specs, built with Go"]
fn soak_serve_passes_the_scheduling_specs_of_kubernetes() {
    let variable = |name: &str, default: &str| std::env::var(name).unwrap_or_else(|_| default.to_owned());
    let specs = e2e_specs();
    let daemons = [
        (
            "kube-controller-manager",
            controller_manager(),
            // The simulated kubelets send no heartbeats.
            "--leader-elect=false --secure-port=0 --controllers=*,-node-lifecycle-controller".to_owned(),
        ),
        ("kubelets", kubelets(), format!("--nodes={NODES}")),
        (
            "serve",
            variable("SCHEDSCOPE_BINARY", program().to_str().unwrap()).into(),
            "serve --secure-port=0 -v=2".to_owned(),
        ),
    ];
    // The specs remove taints by patching a node that they read from the watch cache, without a precondition. On a busy
    // machine, that restores a taint that they have just removed, and later specs fail.
    let flags = "--watch-cache-sizes=nodes#0";
    let cluster = ControlPlane::start(Options { has_version: true, flags, ..Options::default() });
    let logs = tempfile::tempdir().unwrap().keep();
    eprintln!("logs: {}", logs.display());
    let _daemons = daemons.map(|(name, program, args)| {
        let log = File::create(logs.join(format!("{name}.log"))).unwrap();
        let mut command = Command::new(program);
        command.args(args.split(' ')).arg("--kubeconfig").arg(cluster.kubeconfig());
        command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap()
    });
    wait_for("the nodes are registered", || {
        let nodes = cluster.list("v1", "Node", "nodes", None);
        nodes.len() == NODES && nodes.iter().all(|node| node["spec"]["taints"].is_null())
    });

    let report = logs.join("report.json");
    let status = Command::new(specs)
        .args(["-test.timeout=0", "--provider=skeleton", "--e2e-verify-service-account=false"])
        .args(["--ginkgo.no-color", "--ginkgo.v", "--ginkgo.timeout=60m", "--ginkgo.skip=OffByDefault"])
        .arg(format!("--ginkgo.focus={}", variable("SCHEDSCOPE_FOCUS", "sig-scheduling")))
        .arg(format!("--ginkgo.json-report={}", report.display()))
        .arg(format!("--num-nodes={NODES}"))
        .arg(format!("--kubeconfig={}", cluster.kubeconfig().display()))
        .stdout(std::io::stdout())
        .stderr(std::io::stderr())
        .spawn()
        .unwrap()
        .wait_within(Duration::from_secs(70 * 60))
        .expect("the specs ignored their timeout");
    assert!(status.success(), "the specs failed: {status}");
    let report: Value = serde_json::from_reader(File::open(report).unwrap()).unwrap();
    let selected = report[0]["PreRunStats"]["SpecsThatWillRun"].as_u64().unwrap();
    let is_passed = |spec: &&Value| spec["LeafNodeType"] == "It" && spec["State"] == "passed";
    let passed = report[0]["SpecReports"].as_array().unwrap().iter().filter(is_passed).count();
    assert!(selected > 0, "no spec was selected");
    assert_eq!(passed as u64, selected, "some specs skipped themselves");
    let log = std::fs::read_to_string(logs.join("serve.log")).unwrap();
    assert!(!log.contains(super::rivals::STANDING_DOWN), "the specs were taken for another scheduler");
    std::fs::remove_dir_all(logs).unwrap();
}
