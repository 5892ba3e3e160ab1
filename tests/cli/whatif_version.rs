//! Tests `whatif version`. The nodes and messages are those of kube-scheduler v1.33.13, v1.34.4, v1.35.12, v1.36.3
//! and v1.37.3.

use serde_json::{Value, json};

use super::{TestDir, UPGRADE, text};

const HEAD: &str = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";

/// A running pod whose CSI driver is not installed on the node, and must be.
const MISSING_DRIVER: &str = "
{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: '4', memory: 8Gi, pods: '110'}}}
---
{apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: n1}, spec: {drivers: []}}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: disk.example.com}
spec: {preventPodSchedulingIfMissing: true}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: pv}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: default, name: data}
  csi: {driver: disk.example.com, volumeHandle: pv}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, annotations: {pv.kubernetes.io/bind-completed: 'yes'}}
spec: {volumeName: pv, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
status: {phase: Bound}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  nodeName: n1
  containers: [{name: main, image: db}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
";

fn rehearse(dir: &TestDir, args: &[&str]) -> (i32, Value) {
    let done = dir.run(&[&["whatif", "version"], args, &["-o", "json"]].concat());
    (done.code, serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}")))
}

/// Returns each finding as `POD ROLE CHANGE BEFORE -> AFTER: CAUSES`.
fn findings(report: &Value) -> Vec<String> {
    let joined = |list: &Value| list.as_array().unwrap().iter().map(text).collect::<Vec<_>>().join(",");
    let line = |pod: &Value| {
        let [name, role, change] = ["pod", "role", "change"].map(|key| text(&pod[key]));
        let [before, after] = ["before", "after"].map(|key| joined(&pod[key]["nodes"]));
        format!("{name} {role} {change} {before} -> {after}: {}", joined(&pod["causes"]))
    };
    report["pods"].as_array().unwrap().iter().map(line).collect()
}

fn pod(name: &str, cpu: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, \
         spec: {{containers: [{{name: main, image: x, resources: {{requests: {{cpu: '{cpu}'}}}}}}]}}}}\n"
    )
}

fn node(name: &str, cpu: &str, spec: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Node, metadata: {{name: {name}}}, spec: {{{spec}}}, \
         status: {{allocatable: {{cpu: '{cpu}', memory: 8Gi, pods: '110'}}}}}}\n"
    )
}

#[test]
#[ignore = "slow"]
fn a_moved_pod_and_its_consequence_are_attributed_for_a_dump_and_a_recording() {
    let dir = TestDir::with(&[("c.yaml", UPGRADE)]);
    dir.run(&["run", "-f", "c.yaml", "--record", "a.rec"]);
    for source in [["-f", "c.yaml"], ["--rec", "a.rec"], ["--rec", "a.rec@40%"]] {
        let (code, report) = rehearse(&dir, &[&["1.37"], &source[..]].concat());
        assert_eq!((code, text(&report["verdict"]), &report["comparedPods"]), (1, "unsafe", &json!(4)));
        let expected = [
            "default/report indirect becomes-pending node-a -> : BalancedAllocationDelta",
            "default/cache pending moves node-b -> node-a: BalancedAllocationDelta",
        ];
        assert_eq!(findings(&report), expected, "{source:?}");
    }
}

#[test]
fn a_downgrade_names_the_behavior_that_is_lost() {
    let dir = TestDir::with(&[("c.yaml", UPGRADE)]);
    let (code, report) = rehearse(&dir, &["1.33", "--kubernetes-version", "1.37", "-f", "c.yaml"]);
    let expected = [
        "default/report indirect becomes-schedulable  -> node-a: BalancedAllocationDelta=false",
        "default/cache pending moves node-a -> node-b: BalancedAllocationDelta=false",
    ];
    assert_eq!((code, findings(&report)), (0, expected.map(str::to_owned).to_vec()));
}

#[test]
fn a_running_pod_that_cannot_be_recreated_is_attributed_to_a_gate() {
    let dir = TestDir::with(&[("c.yaml", MISSING_DRIVER)]);
    let (code, report) = rehearse(&dir, &["1.37", "-f", "c.yaml"]);
    assert_eq!(findings(&report), ["default/db recreated becomes-pending n1 -> : VolumeLimitScaling=true"]);
    let message = text(&report["pods"][0]["after"]["message"]);
    assert!(message.contains("1 disk.example.com CSI driver is not installed on the node"), "{message}");
    assert_eq!((code, text(&report["causes"][0]["kind"])), (1, "feature-gate"));
    let (code, report) =
        rehearse(&dir, &["1.37", "-f", "c.yaml", "--feature-gates", "VolumeLimitScaling=false"]);
    assert_eq!((code, findings(&report)), (0, Vec::new()));
}

#[test]
fn ties_are_not_differences() {
    // The nodes are equal, and so is the number of pods that fit, wherever the first ones go.
    let nodes: String = (0..6).map(|n| node(&format!("n{n}"), "4", "")).collect();
    let pods: String = (0..8).map(|n| pod(&format!("p{n}"), "3")).collect();
    let dir = TestDir::with(&[("c.yaml", &(nodes + &pods))]);
    for seed in ["1", "2", "3"] {
        let (code, report) =
            rehearse(&dir, &["1.36", "--kubernetes-version", "1.34", "-f", "c.yaml", "--seed", seed]);
        assert_eq!((code, &report["comparedPods"], findings(&report)), (0, &json!(8), Vec::new()));
    }
}

#[test]
fn a_difference_that_needs_two_changes_is_a_combination() {
    let dir = TestDir::with(&[(
        "c.yaml",
        &(node("n1", "4", "taints: [{key: a, effect: NoSchedule}]") + &pod("p", "1")),
    )]);
    let args = ["1.34", "--kubernetes-version", "1.33", "-f", "c.yaml"];
    let (code, report) = rehearse(&dir, &args);
    let preemption = "preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.";
    let messages = ["before", "after"].map(|key| text(&report["pods"][0][key]["message"]));
    let expected = [
        format!("0/1 nodes are available: 1 node(s) had untolerated taint {{a: }}. {preemption}"),
        format!(
            "0/1 nodes are available: 1 node(s) had untolerated taint(s). no new claims to deallocate, {preemption}"
        ),
    ];
    assert_eq!((code, messages.map(str::to_owned)), (0, expected));
    let done = dir.run(&[&["whatif", "version"], &args[..]].concat());
    let cause = "Only with the combination of DynamicResourceAllocation=true and UnnamedTaintMessage: 1 pod";
    assert!(done.stdout.contains(cause), "{done:?}");
}

#[test]
fn settings_that_the_target_rejects_are_findings() {
    let explicit = format!(
        "{HEAD}profiles: [{{plugins: {{multiPoint: {{enabled: [{{name: NodeDeclaredFeatures}}]}}}}}}]"
    );
    let packing = format!(
        "{HEAD}profiles: [{{pluginConfig: [{{name: NodeResourcesFit, args: {{scoringStrategy: {{type: MostAllocated}}}}}}]}}]"
    );
    let dir = TestDir::with(&[("c.yaml", UPGRADE), ("explicit.yaml", &explicit), ("packing.yaml", &packing)]);
    let run =
        |args: &[&str]| rehearse(&dir, &[args, &["-f", "c.yaml", "--kubernetes-version", "1.36"]].concat());

    let (code, report) = run(&["1.37", "--feature-gates", "SchedulerQueueingHints=true"]);
    let error =
        json!({"source": "--feature-gates", "message": "unrecognized feature gate: SchedulerQueueingHints"});
    assert_eq!((code, text(&report["verdict"]), &report["rejected"]), (1, "rejected", &json!([error])));
    assert_eq!(report["comparedPods"], 4);

    let (code, report) = run(&["1.34", "--config", "explicit.yaml"]);
    assert_eq!((code, text(&report["rejected"][0]["source"])), (1, "explicit.yaml"));
    assert!(text(&report["rejected"][0]["message"]).contains("NodeDeclaredFeatures"), "{report}");

    // The defaults of the current release are not settings.
    for target in ["1.33", "1.37"] {
        assert_eq!(run(&[target, "--config", "packing.yaml"]).1["rejected"], json!([]));
    }
}

#[test]
fn a_version_outside_the_range_is_inconclusive() {
    let dir = TestDir::with(&[("c.yaml", UPGRADE)]);
    for (current, target) in [("1.37", "1.99"), ("1.31", "1.33")] {
        let (code, report) = rehearse(&dir, &[target, "--kubernetes-version", current, "-f", "c.yaml"]);
        assert_eq!((code, text(&report["verdict"])), (3, "unknown"));
        assert_eq!(report["warnings"][0]["code"], "version-unsupported");
    }
}

#[test]
fn version_is_not_combined_with_other_changes() {
    for words in [&["version"][..], &["version", "latest"], &["version", "1.37", "cordon", "a-1"]] {
        let done = TestDir::new().run(&[&["whatif"], words].concat());
        assert!(done.code == 2 && done.stderr.contains("Kubernetes version"), "{done:?}");
    }
}

#[test]
fn feature_gates_of_a_scheduler_pod_in_kubectl_output_are_checked() {
    let scheduler = "---
apiVersion: v1
kind: Pod
metadata: {name: kube-scheduler-n1, namespace: kube-system}
spec:
  nodeName: n1
  containers: [{name: c, image: i, command: [kube-scheduler, '--feature-gates=GenericWorkload=true,GangScheduling=true']}]
status: {phase: Running}
";
    let dir = TestDir::with(&[("cluster.yaml", &format!("{MISSING_DRIVER}{scheduler}"))]);
    let output = dir.run(&["whatif", "version", "1.37", "-f", "cluster.yaml"]);
    let report = &output.stdout;
    assert!(
        report.contains("kube-system/kube-scheduler-n1: unrecognized feature gate: GangScheduling"),
        "{report}"
    );
    let advice = "Use them with --feature-gates=GenericWorkload=true,GangScheduling=true";
    assert!(output.stderr.contains(advice), "{}", output.stderr);
    assert_eq!(output.code, 1);
}
