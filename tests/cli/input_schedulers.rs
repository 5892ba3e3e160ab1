//! Tests clusters whose scheduler is not the default one: other scheduler names, presets, and configurations as
//! operators have them. The expected placements come from kube-scheduler v1.36.3 with the equivalent configuration.

use std::path::Path;

use serde_json::{Value, json};

use super::{RunOutput, TestDir, placements};

const GKE: &str = "gke.io/optimize-utilization-scheduler";
const HEAD: &str = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
const PACKING: &str =
    "pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}]";
const EXTENDER: &str = "extenders:\n- {urlPrefix: 'http://gpu.kube-system.invalid', filterVerb: filter, \
                        managedResources: [{name: example.com/gpu-memory, ignoredByScheduler: true}]}\n";

fn field_case(case: &str, files: &[&str]) -> TestDir {
    let (dir, data) = (TestDir::new(), Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/input"));
    for file in files {
        dir.write(file, std::fs::read(data.join(case).join(file)).unwrap());
    }
    dir
}

/// Returns a snapshot with the nodes `busy` and `empty`. The running pod `db` uses half of `busy`, and `web` is
/// pending. Both have this scheduler name.
fn cluster(scheduler: &str) -> String {
    let node = |name: &str| {
        json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "uid": name},
               "status": {"allocatable": {"cpu": "4", "memory": "16Gi", "pods": "110"}}})
    };
    let pod = |name: &str, node: &str, phase: &str, cpu: &str, memory: &str| {
        let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": format!("rs-{name}"), "controller": true});
        let requests = json!({"cpu": cpu, "memory": memory});
        json!({"apiVersion": "v1", "kind": "Pod",
               "metadata": {"name": name, "namespace": "shop", "uid": name, "labels": {"app": name}, "ownerReferences": [owner]},
               "spec": {"schedulerName": scheduler, "nodeName": node,
                        "containers": [{"name": "c", "image": "i", "resources": {"requests": requests}}]},
               "status": {"phase": phase}})
    };
    let items = [
        node("busy"),
        node("empty"),
        pod("db", "busy", "Running", "2", "8Gi"),
        pod("web", "", "Pending", "500m", "2Gi"),
    ];
    json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string()
}

fn dir(scheduler: &str) -> TestDir {
    TestDir::with(&[("cluster.json", &cluster(scheduler))])
}

fn packing(scheduler: &str) -> String {
    format!("{HEAD}profiles: [{{schedulerName: {scheduler}, {PACKING}}}]\n")
}

fn config_map(namespace: &str, name: &str, text: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": namespace, "name": name},
           "data": {"README": "Holds the KubeSchedulerConfiguration.", "any-key": text}})
}

/// Runs a command line on cluster.json.
fn run(dir: &TestDir, line: &str) -> RunOutput {
    dir.run(&line.split(' ').chain(["-f", "cluster.json"]).collect::<Vec<_>>())
}

#[track_caller]
fn report(done: &RunOutput) -> Value {
    serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"))
}

/// Returns the node of `web`, or its state if it has none, and the output.
#[track_caller]
fn place(dir: &TestDir, flags: &str) -> (String, RunOutput) {
    let done = run(dir, format!("run -o json {flags}").trim_end());
    let report = report(&done);
    let (_, state, node) = placements(&report)[0];
    (if node.is_empty() { state } else { node }.to_owned(), done)
}

#[test]
fn gke_pod_moves_to_the_other_node_when_its_node_is_drained() {
    let dir = field_case("gke-scheduler-name-drain", &["cluster.yaml"]);
    let done = dir.run(&["whatif", "drain", "n1", "-f", "cluster.yaml", "-o", "json"]);
    let drained = report(&done);
    assert_eq!((done.code, &drained["verdict"]), (0, &json!("brief-downtime")), "{done:?}");
    assert_eq!((&drained["pods"][0]["from"], &drained["pods"][0]["to"]), (&json!("n1"), &json!("n2")));
    assert!(
        done.stdout.contains("gke-optimize-utilization") && done.stdout.contains("approximat"),
        "{done:?}"
    );
    let done = dir.run(&["capacity", "web-6d5f8c7b9-aaaaa", "-f", "cluster.yaml"]);
    // Each node has CPU for 40 pods, and one is running.
    assert!(done.code == 0 && done.stdout.contains("79"), "{done:?}");
}

#[test]
fn scheduler_name_or_flag_selects_a_preset() {
    for (scheduler, flags, node) in [
        ("default-scheduler", "", "empty"),
        (GKE, "", "busy"),
        ("gke.io/default-scheduler", "", "empty"),
        ("aks-system", "", "empty"),
        ("default-scheduler", "--preset gke-optimize-utilization", "busy"),
        ("default-scheduler", "--preset eks-most-allocated", "busy"),
        ("default-scheduler", "--preset aks-most-allocated", "busy"),
        ("default-scheduler", "--preset openshift-high-node-utilization", "busy"),
        ("default-scheduler", "--preset openshift-low-node-utilization", "empty"),
        ("volcano", "--scheduler-profile volcano=default-scheduler", "empty"),
        ("volcano", "--scheduler-profile volcano=eks-most-allocated", "busy"),
        ("volcano", "--preset eks-most-allocated --scheduler-profile volcano=default-scheduler", "busy"),
    ] {
        assert_eq!(place(&dir(scheduler), flags).0, node, "{scheduler} {flags}");
    }
}

#[test]
fn configured_profile_takes_precedence_over_the_preset_for_its_name() {
    let dir = dir(GKE);
    dir.write("own.yaml", format!("{HEAD}profiles: [{{schedulerName: {GKE}}}]\n"));
    assert_eq!(place(&dir, "--config own.yaml").0, "empty");
}

#[test]
fn pod_of_an_unknown_scheduler_is_not_evaluated_by_any_command() {
    let dir = dir("volcano");
    for line in ["run", "explain web", "fix web", "capacity web", "whatif drain busy"] {
        let done = run(&dir, line);
        let output = format!("{}{}", done.stdout, done.stderr);
        assert_eq!(done.code, 3, "{line}: {done:?}");
        assert!(
            output.contains("not evaluated") && !output.contains("cannot be scheduled"),
            "{line}: {output}"
        );
        assert!(output.contains("--scheduler-profile volcano=default-scheduler"), "{line}: {output}");
    }
    assert!(run(&dir, "run").stdout.contains("0 bound, 0 pending, 1 not evaluated"));
    let drained = report(&run(&dir, "whatif drain busy -o json"));
    assert_eq!(
        (&drained["verdict"], &drained["pods"][0]["outcome"], &drained["pods"][0]["from"]),
        (&json!("unknown"), &json!("not-evaluated"), &json!("busy"))
    );
    assert_eq!((&drained["after"]["pending"], &drained["after"]["notEvaluated"]), (&json!(0), &json!(2)));
    let compared = report(&run(&dir, "compare --configs default --reschedule -o json"));
    let totals = &compared["configurations"][0];
    assert_eq!([&totals["placed"], &totals["pending"], &totals["notEvaluated"]], [0, 0, 1]);
}

#[test]
fn unknown_profile_is_an_error_that_lists_the_choices() {
    let done = run(&dir("volcano"), "run --scheduler-profile volcano=packing");
    assert_eq!(done.code, 2);
    let expected =
        "\"packing\" is neither a profile nor a preset; use one of: default-scheduler, gke-default,";
    assert!(done.stderr.contains(expected), "{done:?}");
}

#[test]
fn compare_takes_presets() {
    let dir = dir("default-scheduler");
    let changed = report(&run(&dir, "compare --configs default,eks-most-allocated -o json"));
    assert_eq!(changed["placedDifferently"], json!([{"pod": "shop/web", "nodes": ["empty", "busy"]}]));
    let compared = report(&run(&dir, "compare --configs default,openshift-high-node-utilization -o json"));
    assert_eq!([0, 1].map(|i| compared["configurations"][i]["emptyNodes"].as_u64().unwrap()), [0, 1]);
}

#[test]
fn gke_pods_keep_their_preset_under_another_configuration() {
    let dir = dir(GKE);
    dir.write("wrapped.json", config_map("kube-system", "scheduler", HEAD).to_string());
    let compared = report(&run(&dir, "compare --configs wrapped.json -o json"));
    assert_eq!(compared["configurations"][0]["placed"], 1);
}

#[test]
fn analysis_reads_what_config_validate_rejects() {
    let files = ["cluster.yaml", "config.yaml", "configmap.yaml", "old.yaml"];
    let dir = field_case("config-with-foreign-plugin", &files);
    for (file, code, message) in [
        (
            "configmap.yaml",
            0,
            "using the scheduler configuration in ConfigMap kube-system/scheduler, key config.yaml",
        ),
        ("old.yaml", 0, "old.yaml: converted from kubescheduler.config.k8s.io/v1beta3 to v1"),
        ("config.yaml", 2, "config.yaml:9:16: unknown plugin \"Coscheduling\""),
        ("config.yaml", 2, "use --ignore-unknown-plugins"),
    ] {
        let done = dir.run(&["run", "--config", file, "-f", "cluster.yaml"]);
        assert!(done.code == code && done.stderr.contains(message), "{done:?}");
        for strict in
            [&["config", "validate"][..], &["serve", "--config"], &["live", "--operate", "--config"]]
        {
            let done = dir.run(&[strict, &[file]].concat());
            assert!(done.code == 2 && done.stderr.contains(&format!("{file}:")), "{strict:?}: {done:?}");
        }
    }
}

#[test]
fn omitted_queue_sort_and_bind_plugins_are_replaced_by_the_defaults() {
    let dir = dir("default-scheduler");
    let only = |name: &str| format!("{{enabled: [{{name: {name}}}], disabled: [{{name: '*'}}]}}");
    let plugins = format!("queueSort: {}, bind: {}", only("Coscheduling"), only("Reservation"));
    let args =
        PACKING.replace("[{name", "[{name: Coscheduling, args: {permitWaitingTimeSeconds: 10}}, {name");
    dir.write("gang.yaml", format!("{HEAD}profiles: [{{plugins: {{{plugins}}}, {args}}}]\n"));
    let (node, done) = place(&dir, "--config gang.yaml --ignore-unknown-plugins");
    assert_eq!(node, "busy");
    assert!(done.stdout.contains("Coscheduling") && done.stdout.contains("Reservation"), "{done:?}");
    let done = run(&dir, "compare --configs default,gang.yaml --ignore-unknown-plugins -o json");
    assert_eq!(report(&done)["placedDifferently"][0]["nodes"][1], "busy");
    assert!(done.stdout.contains("Coscheduling"), "{done:?}");
}

#[test]
fn configuration_is_found_among_documents_and_in_a_list() {
    let dir = dir("default-scheduler");
    let old = packing("default-scheduler")
        .replace("/v1", "/v1beta2")
        .replace(
            "args: {",
            "args: {apiVersion: kubescheduler.config.k8s.io/v1beta2, kind: NodeResourcesFitArgs, ",
        )
        .replace(
            "profiles: [{",
            "healthzBindAddress: ''\nprofiles: [{plugins: {filter: {enabled: [{name: EBSLimits}]}}, ",
        );
    let wrapped = config_map("kube-system", "scheduler", &old);
    dir.write(
        "chart.yaml",
        format!("# Source: chart\n---\nkind: ServiceAccount\n---\n---\n{wrapped}\n---\nkind: Role\n"),
    );
    dir.write("list.json", json!({"kind": "List", "items": [wrapped]}).to_string());
    for file in ["chart.yaml", "list.json"] {
        let (node, done) = place(&dir, &format!("--config {file}"));
        assert_eq!((node.as_str(), done.code), ("busy", 0), "{done:?}");
    }
    dir.write(
        "two.json",
        json!({"kind": "List", "items": [wrapped, config_map("a", "b", HEAD)]}).to_string(),
    );
    let done = run(&dir, "run --config two.json");
    let expected = "(ConfigMap kube-system/scheduler, key any-key; ConfigMap a/b, key any-key)";
    assert!(done.code == 2 && done.stderr.contains(expected), "{done:?}");
}

#[test]
fn converted_configuration_keeps_the_default_weights_of_its_version() {
    // "Scheduler configuration migrations" on kubernetes.io: v1beta3 increased the weight from 1 to 3.
    let dir = dir("default-scheduler");
    for (version, weight) in [("v1beta2", 1), ("v1beta3", 3)] {
        dir.write("old.yaml", HEAD.replace("v1", version));
        let args = ["sandbox", "--plain", "--config", "old.yaml", "-f", "cluster.json"];
        let done = dir.run_with(&args, "weight TaintToleration 9\n");
        assert!(
            done.stdout.contains(&format!("TaintToleration now has weight 9 (was {weight})")),
            "{done:?}"
        );
    }
}

#[test]
fn extenders_in_a_config_map_are_omitted_unless_they_are_allowed() {
    let dir = TestDir::new();
    let pods = cluster("default-scheduler")
        .replace(r#""cpu":"500m""#, r#""cpu":"500m","example.com/gpu-memory":"1""#);
    dir.write("cluster.json", pods);
    dir.write("wrapped.json", config_map("kube-system", "gpu", &format!("{HEAD}{EXTENDER}")).to_string());
    // No node has the resource, but it is the extender's to check.
    let (node, done) = place(&dir, "--config wrapped.json");
    assert_eq!(node, "empty");
    assert!(done.stdout.contains("http://gpu.kube-system.invalid"), "{done:?}");
    assert!(done.stderr.contains("--allow-extenders"), "{done:?}");
}

#[test]
fn configuration_in_a_snapshot_is_used_only_if_it_is_evidently_the_clusters() {
    let own = packing("default-scheduler");
    let openshift = |name: &str, text: &str| config_map("openshift-kube-scheduler", name, text);
    let profile = json!({"apiVersion": "config.openshift.io/v1", "kind": "Scheduler",
                         "metadata": {"name": "cluster"}, "spec": {"profile": "HighNodeUtilization"}});
    let bare: Value = serde_saphyr::from_str(&own).unwrap();
    let with_extender = format!("{}{EXTENDER}", packing("gpu"));
    let default = "default-scheduler";
    for (scheduler, objects, node, note) in [
        (
            default,
            vec![config_map("kube-system", "a", &own)],
            "busy",
            "using the cluster's scheduler configuration",
        ),
        (
            default,
            vec![config_map("kube-system", "a", &format!("{HEAD}{EXTENDER}"))],
            "empty",
            "gpu.kube-system.invalid",
        ),
        (
            default,
            vec![openshift("config-1", HEAD), openshift("config-2", &own), openshift("config", &own)],
            "busy",
            "/config:",
        ),
        (default, vec![profile], "busy", "using the preset openshift-high-node-utilization"),
        (default, vec![bare], "empty", "not used; select it with --config"),
        (
            default,
            vec![config_map("kube-system", "a", &own), config_map("kube-system", "b", HEAD)],
            "empty",
            "neither is used",
        ),
        (
            default,
            vec![config_map("kube-system", "a", &format!("{own}parallelism: x\n"))],
            "empty",
            "is not used",
        ),
        (
            "second",
            vec![config_map("kube-system", "a", &packing("second"))],
            "busy",
            "using the profile \"second\"",
        ),
        (
            "gpu",
            vec![config_map("kube-system", "a", &with_extender)],
            "ignored",
            "out-of-tree plugins or extenders",
        ),
    ] {
        let dir = TestDir::new();
        let more: Vec<String> = objects.iter().map(Value::to_string).collect();
        dir.write("cluster.json", format!("{}\n{}", cluster(scheduler), more.join("\n")));
        let (found, done) = place(&dir, "");
        assert_eq!(found, node, "{note}: {done:?}");
        assert!(done.stderr.contains(note) || done.stdout.contains(note), "{note}: {done:?}");
    }
}

#[test]
fn recordings_with_adapted_configurations_replay() {
    let unknown =
        format!("{HEAD}{EXTENDER}profiles: [{{plugins: {{multiPoint: {{enabled: [{{name: Gang}}]}}}}}}]\n");
    for (scheduler, flags) in [
        (GKE, ""),
        ("default-scheduler", "--preset openshift-no-scoring"),
        ("default-scheduler", "--preset openshift-high-node-utilization"),
        ("volcano", "--scheduler-profile volcano=default-scheduler --config c.yaml --ignore-unknown-plugins"),
    ] {
        let dir = dir(scheduler);
        dir.write("c.yaml", &unknown);
        let (node, done) = place(&dir, &format!("--record a.rec {flags}"));
        assert!(["busy", "empty"].contains(&node.as_str()), "{done:?}");
        let done = dir.run(&["replay", "--check", "a.rec"]);
        assert_eq!(done.code, 0, "{flags}: {done:?}");
    }
}

fn with_rule(expression: &str) -> String {
    format!(
        "{HEAD}profiles:\n- plugins: {{multiPoint: {{enabled: [{{name: Shared}}]}}}}\n  \
         pluginConfig: [{{name: Shared, args: {{kind: CELRule, filter: '{expression}'}}}}]\n"
    )
}

#[test]
fn rule_in_a_configuration_is_recorded_and_replayed_but_not_redacted() {
    let dir = dir("default-scheduler");
    dir.write("rule.yaml", with_rule("size(node.pods) > 0"));
    assert_eq!(place(&dir, "--config rule.yaml --record a.rec").0, "busy");
    let typed = ["sandbox", "--plain", "-f", "cluster.json", "--record", "b.rec"];
    let done = dir.run_with(&typed, "rule filter Shared node.metadata.name == 'busy'\ncycle\n");
    assert!(done.stdout.contains("rule Shared added"), "{done:?}");
    for file in ["a.rec", "b.rec"] {
        let done = dir.run(&["replay", "--check", file]);
        assert_eq!(done.code, 0, "{done:?}");
        let done = dir.run(&["recording", "redact", file, "redacted.rec"]);
        assert!(done.code != 0 && done.stderr.contains("with rules cannot be redacted"), "{done:?}");
        assert!(!dir.path().join("redacted.rec").exists());
    }
}

#[test]
fn invalid_rule_in_a_configuration_is_reported_with_its_column() {
    let dir = TestDir::with(&[("rule.yaml", &with_rule("size(node.pod) > 0"))]);
    let done = dir.run(&["config", "validate", "rule.yaml"]);
    let output = format!("{}{}", done.stdout, done.stderr);
    assert!(done.code != 0 && output.contains("column 10, at `.pod) > 0`: undefined field"), "{done:?}");
}

#[test]
fn serve_refuses_a_rule() {
    let dir = TestDir::with(&[("rule.yaml", &with_rule("true"))]);
    let done = dir.run(&["serve", "--config", "rule.yaml"]);
    assert!(done.code != 0 && done.stderr.contains("enables the rule Shared"), "{done:?}");
}

#[test]
fn rule_in_the_configuration_of_a_snapshot_is_omitted() {
    let mut snapshot: Value = serde_json::from_str(&cluster("default-scheduler")).unwrap();
    snapshot["items"].as_array_mut().unwrap().push(config_map("kube-system", "a", &with_rule("false")));
    let (node, done) = place(&TestDir::with(&[("cluster.json", &snapshot.to_string())]), "");
    assert!(node == "empty" && format!("{}{}", done.stdout, done.stderr).contains("Shared"), "{done:?}");
}
