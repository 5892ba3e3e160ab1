//! Tests that objects which never were in a cluster get what a cluster would add.

use serde_json::{Value, json};

use super::{TestDir, placements};

fn node(name: &str, status: &str) -> String {
    format!("---\n{{apiVersion: v1, kind: Node, metadata: {{name: {name}}}, status: {{{status}}}}}\n")
}

fn pod_spec(cpu: &str, fields: &str) -> String {
    format!("{{{fields} containers: [{{name: c, image: i, resources: {{requests: {{cpu: {cpu}}}}}}}]}}")
}

fn pod(metadata: &str, cpu: &str, fields: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {metadata}}}, spec: {}}}\n",
        pod_spec(cpu, fields)
    )
}

fn deployment(name: &str, replicas: u32, cpu: &str, fields: &str) -> String {
    format!(
        "---\n{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: {name}}}, spec: {{replicas: {replicas},
           selector: {{matchLabels: {{app: {name}}}}},
           template: {{metadata: {{labels: {{app: {name}}}}}, spec: {}}}}}}}\n",
        pod_spec(cpu, fields)
    )
}

fn run(manifest: &str) -> Value {
    TestDir::with(&[("cluster.yaml", manifest)]).json(&["-f", "cluster.yaml"])
}

fn bound(report: &Value) -> Vec<&str> {
    placements(report).into_iter().filter(|(_, state, _)| *state == "bound").map(|(name, ..)| name).collect()
}

#[test]
fn node_gets_the_pod_capacity_of_a_kubelet_and_one_notice_says_so() {
    let manifest = node("a", "allocatable: {cpu: 200}") + &deployment("web", 111, "1", "");
    let done = TestDir::with(&[("cluster.yaml", &manifest)]).run(&["run", "-f", "cluster.yaml"]);

    assert!(done.stdout.contains("110 bound, 1 pending"), "{done:?}");
    assert_eq!(done.stderr.matches("pods 110 in status.allocatable of node a").count(), 1, "{done:?}");
}

#[test]
fn node_without_a_status_is_as_large_as_a_created_one() {
    let report = run(&(node("a", "") + &pod("fits", "4", "") + &pod("extra", "1m", "")));
    assert_eq!(bound(&report), ["default/fits"]);
}

#[test]
fn anti_affinity_separates_pods_on_nodes_without_labels() {
    let rule = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
                  [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},";
    let report = run(&(node("a", "") + &node("b", "") + &deployment("web", 3, "1", rule)));
    assert_eq!(bound(&report).len(), 2);
}

#[test]
fn node_of_a_cluster_is_not_completed() {
    let report = run(&(node("a, uid: u", "allocatable: {cpu: 4}") + &pod("web", "1", "")));
    assert!(report["pods"][0]["message"].as_str().unwrap().contains("Too many pods"), "{report}");
}

#[test]
fn applied_node_is_completed_and_keeps_its_size_if_it_is_applied_again_without_one() {
    let dir = TestDir::with(&[
        ("pod.yaml", &pod("web", "30", "")),
        ("large.yaml", &node("a", "capacity: {cpu: 32}")),
        ("labeled.yaml", &node("a, labels: {disk: ssd}", "")),
    ]);
    let done = dir.run_with(&["--plain", "-f", "pod.yaml"], "apply large.yaml\napply labeled.yaml\ncycle\n");

    assert_eq!(done.stdout.matches("filled in what a kubelet sets").count(), 1, "{done:?}");
    assert!(done.stdout.contains("bound to a"), "{done:?}");
}

#[test]
fn pods_and_workloads_queue_in_the_order_of_their_file() {
    let bare: fn(&str) -> String = |name| pod(name, "3", "");
    let replicated: fn(&str) -> String = |name| deployment(name, 1, "3", "");

    for object in [bare, replicated] {
        for [first, second] in [["web", "batch"], ["batch", "web"]] {
            let objects = object(first) + &object(second);
            let dir = TestDir::with(&[("node.yaml", &node("a", "")), ("objects.yaml", &objects)]);

            let loaded = dir.json(&["-f", "node.yaml", "-f", "objects.yaml"]);
            assert!(matches!(bound(&loaded)[..], [only] if only.contains(first)), "{loaded}");

            let applied = dir.run_with(&["--plain", "-f", "node.yaml"], "apply objects.yaml\ncycle\n");
            assert!(applied.stdout.contains(&format!("Cycle 1, default/{first}")), "{applied:?}");
        }
    }
}

#[test]
fn comparison_keeps_the_order_of_the_file() {
    let manifest = node("a", "") + &pod("web", "3", "") + &pod("batch", "2", "") + &pod("cron", "2", "");
    let dir = TestDir::with(&[("cluster.yaml", &manifest)]);
    let report = dir.json_of(&["compare", "--configs", "default,default", "-f", "cluster.yaml"]);
    assert!(report.to_string().contains(r#""placed":1"#), "{report}");
}

#[test]
fn pods_of_a_cluster_queue_by_name_as_in_a_list() {
    let report = run(&(node("a", "") + &pod("web, uid: w", "3", "") + &pod("batch, uid: b", "3", "")));
    assert_eq!(bound(&report), ["default/batch"]);
}

/// Three full nodes. A budget covers the pods on two of them, which have the lowest priorities.
fn cluster_with_budget(status: &str, n_preemptors: usize) -> String {
    let mut manifest = format!(
        "{{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {{name: db}}, {status}
          spec: {{minAvailable: 1, selector: {{matchLabels: {{app: db}}}}}}}}\n"
    );
    for (priority, (name, app)) in [("a", "db"), ("b", "db"), ("c", "web")].into_iter().enumerate() {
        let fields = format!("nodeName: {name}, priority: {priority}, terminationGracePeriodSeconds: 0,");
        manifest += &(node(name, "") + &pod(&format!("on-{name}, labels: {{app: {app}}}"), "3", &fields));
    }
    (0..n_preemptors)
        .fold(manifest, |all, index| all + &pod(&format!("urgent-{index}"), "3", "priority: 100,"))
}

#[test]
fn budget_without_a_status_allows_what_its_spec_allows() {
    assert_eq!(run(&cluster_with_budget("", 1))["evicted"], json!(["default/on-a"]));
    assert_eq!(run(&cluster_with_budget("", 2))["evicted"], json!(["default/on-a", "default/on-c"]));
}

#[test]
fn budget_without_a_status_counts_pods_as_they_are_bound() {
    let owner = "ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: db, uid: db, controller: true}]";
    let member = |name: &str| pod(&format!("{name}, labels: {{app: db}}, {owner}"), "3", "");
    let budget = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db},
                   spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}}\n";
    let manifest = budget.to_owned() + &node("a", "") + &node("b", "") + &member("one") + &member("two");
    let dir = TestDir::with(&[("cluster.yaml", &manifest)]);

    let allowed_after = |script: &str| {
        let done = dir.run_with(&["--plain", "-f", "cluster.yaml"], format!("{script}describe pdb/db\n"));
        let allowed = done.stdout.lines().find_map(|line| line.strip_prefix("allowed"));
        allowed.unwrap().split_whitespace().next().unwrap().to_owned()
    };
    assert_eq!(["", "cycle\n", "cycle\ncycle\n"].map(allowed_after), ["0", "0", "1"]);
}

#[test]
fn budget_keeps_a_status_that_is_written() {
    let report = run(&cluster_with_budget("status: {disruptionsAllowed: 0},", 1));
    assert_eq!(report["evicted"], json!(["default/on-c"]));
}

#[test]
fn workloads_are_added_to_the_sample() {
    let dir = TestDir::with(&[("mine.yaml", &deployment("mine", 2, "100m", ""))]);
    let report = dir.json(&["--sample", "-f", "mine.yaml"]);

    assert_eq!(bound(&report).iter().filter(|name| name.starts_with("default/mine-")).count(), 2);
    assert!(bound(&report).contains(&"ml/train-1"), "{report}");
    assert_eq!(report["warnings"], json!([]));
}

#[test]
fn gang_without_its_feature_gates_is_inconclusive_and_names_them() {
    let group = "{apiVersion: scheduling.k8s.io/v1alpha2, kind: PodGroup, metadata: {name: g},
                  spec: {schedulingPolicy: {gang: {minCount: 3}}}}\n";
    let manifest =
        group.to_owned() + &node("a", "") + &pod("one", "1", "schedulingGroup: {podGroupName: g},");
    let dir = TestDir::with(&[("cluster.yaml", &manifest)]);
    let gates = "GenericWorkload=true,GangScheduling=true";

    let done = dir.run(&["run", "-f", "cluster.yaml"]);
    assert!(done.code == 3 && done.stderr.contains(gates), "{done:?}");
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--feature-gates", gates]).code, 1);
}

/// kubernetes/kubernetes#72043: of two pods that race for a node, the kubelet rejects the later one with OutOfcpu.
#[test]
fn kubelet_rejects_a_bound_pod_that_lost_a_race() {
    let dir = TestDir::with(&[
        ("cluster.yaml", &(node("a", "") + &pod("late", "4", ""))),
        ("rival.yaml", &pod("early", "4", "nodeName: a,")),
    ]);
    let script = "fault bind slow 5s\ncycle\napply rival.yaml\nadvance 60s\nshow log\n";
    let done = dir.run_with(&["--plain", "-f", "cluster.yaml", "--controllers"], script);

    assert!(!done.stdout.contains("kubelet: Pod default/early"), "{done:?}");
    assert!(
        done.stdout.contains("kubelet: Pod default/late: has failed: the kubelet rejects it"),
        "{done:?}"
    );
}

#[test]
fn prediction_of_a_node_says_if_other_pending_pods_come_first() {
    let alone = node("a", "") + &node("b", "") + &pod("one", "1", "");
    let dir = TestDir::with(&[("alone.yaml", &alone), ("rival.yaml", &pod("two", "1", ""))]);
    let has_note = |args: &[&str]| dir.run(args).stdout.contains("after 1 pod ahead of it in the queue");

    assert!(!has_note(&["explain", "one", "-f", "alone.yaml"]));
    assert!(!has_note(&["explain", "one", "-f", "alone.yaml", "-f", "rival.yaml"]));
    assert!(has_note(&["explain", "two", "-f", "alone.yaml", "-f", "rival.yaml"]));
}

#[test]
fn scenario_in_the_help_of_run_passes() {
    let help = TestDir::with(&[]).run(&["run", "--help"]).stdout;
    let example =
        help.lines().skip_while(|line| !line.contains("cluster: {")).take_while(|it| !it.is_empty());
    let scenario: String = example.flat_map(|line| [line.trim_start(), "\n"]).collect();

    let node_in = |name: &str, zone: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{topology.kubernetes.io/zone: {zone}}}}}}}\n"
        )
    };
    let nodes = node_in("node-1", "zone-b") + &node_in("node-2", "zone-a") + &node_in("node-3", "zone-b");
    let web = deployment("web", 4, "100m", "");
    let dir = TestDir::with(&[("test.yaml", &scenario), ("nodes.yaml", &nodes), ("web.yaml", &web)]);

    let done = dir.run(&["run", "--scenario", "test.yaml"]);
    assert_eq!(done.code, 0, "{done:?}");
}
