//! One stored cluster for each way in which a pass could be wrong.

use serde_json::{Value, json};

use crate::cli::same_answer::record;
use crate::cli::{RunOutput, TestDir};

fn path(case: &str, file: &str) -> String {
    format!("{}/tests/data/proof/{case}/{file}", env!("CARGO_MANIFEST_DIR"))
}

fn read(case: &str, file: &str) -> String {
    std::fs::read_to_string(path(case, file)).unwrap()
}

/// Runs a command in which `@NAME` is a file of the case.
fn run(case: &str, command: &str, input: &str) -> RunOutput {
    let resolve =
        |word: &str| word.strip_prefix('@').map_or_else(|| word.to_owned(), |file| path(case, file));
    let words = Vec::from_iter(command.split(' ').map(resolve));
    TestDir::with(&[]).run_with(&Vec::from_iter(words.iter().map(String::as_str)), input)
}

#[track_caller]
fn expect(case: &str, command: &str, code: i32, text: &str) {
    let source = if command.contains(" -f ") { "" } else { " -f @cluster.yaml" };
    let done = run(case, &format!("{command}{source}"), "");
    let output = format!("{}{}", done.stdout, done.stderr);
    assert!(done.code == code && output.contains(text), "{done:?}");
}

#[test]
fn a_gap_in_the_configuration_makes_a_pass_inconclusive() {
    expect("omitted-extender-gives-a-pass", "whatif drain gpu", 3, "UNKNOWN: an omitted extender may reject");
    expect(
        "omitted-extender-gives-a-pass",
        "capacity deploy/infer -n ml",
        3,
        "INCONCLUSIVE: 1 extender omitted",
    );
    expect("scheduler-configuration-is-unread", "whatif drain a", 3, "/etc/kubernetes/scheduler/config.yaml");

    let release = "whatif add @new.yaml -f @nodes.yaml --config @config.yaml --ignore-unknown-plugins";
    expect("omitted-quota-plugin-is-certain", release, 3, "CapacityScheduling");
}

#[test]
fn an_omitted_extender_can_also_reject_a_pod_that_does_not_become_ready() {
    let cluster =
        format!("{}/tests/data/advice/pending-leads-to-a-symptom/cluster.yaml", env!("CARGO_MANIFEST_DIR"));
    let config = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
                  extenders: [{urlPrefix: 'http://127.0.0.1:1', filterVerb: filter}]\n";
    let dir = TestDir::with(&[("config.yaml", config)]);

    let done = dir.run(&["whatif", "drain", "worker-1", "-f", &cluster, "--config", "config.yaml"]);
    expect_text(&done, "UNKNOWN: an omitted extender may reject");
}

#[test]
fn an_omission_that_cannot_reject_the_pods_leaves_a_pass() {
    let case = "omitted-quota-plugin-is-certain";
    let head = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let extender = "extenders: [{urlPrefix: 'http://127.0.0.1:1', ";

    for (settings, code) in [
        ("profiles: [{plugins: {score: {enabled: [{name: Custom}]}}}]".to_owned(), 0),
        ("profiles: [{plugins: {filter: {enabled: [{name: Custom}]}}}]".to_owned(), 3),
        (format!("{extender}prioritizeVerb: rank, weight: 1}}]"), 0),
        (format!("{extender}filterVerb: filter, managedResources: [{{name: example.com/unused}}]}}]"), 0),
        (format!("{extender}filterVerb: filter}}]"), 3),
    ] {
        let dir = TestDir::with(&[("config.yaml", &format!("{head}{settings}\n"))]);
        let (release, nodes) = (path(case, "new.yaml"), path(case, "nodes.yaml"));

        let flags = ["--config", "config.yaml", "--ignore-unknown-plugins"];
        let done = dir.run(&[&["whatif", "add", &release, "-f", &nodes], &flags[..]].concat());
        assert_eq!(done.code, code, "{settings}: {done:?}");
    }
}

#[test]
fn a_file_is_loaded_or_its_loss_makes_a_pass_inconclusive() {
    expect("skipped-file-gives-a-pass", "whatif drain a -f @cluster", 1, "UNSAFE: deploy/web in obs");
    expect(
        "skipped-file-gives-a-pass",
        "whatif drain a -f @damaged",
        3,
        "UNKNOWN: a file of the input is not",
    );
}

#[test]
fn a_change_that_a_dump_may_hide_is_simulated_too() {
    let done = run("dump-hides-a-stalling-release", "whatif add @release.yaml -f @cluster.yaml -o json", "");
    let report: Value = serde_json::from_str(&done.stdout).unwrap();

    assert_eq!(
        [&report["verdict"], &report["otherCases"][0]["verdict"]],
        [&json!("unknown"), &json!("stalls")]
    );
    assert_eq!(done.code, 3);
}

#[test]
fn a_webhook_for_bindings_without_a_ready_pod_stops_scheduling() {
    expect("binding-webhook-drain-passes", "whatif drain gpu-1", 1, "UNSAFE: deploy/batch-webhook");
    expect("binding-webhook-blocks-itself", "pending", 1, "podsbinding.example.com for its binding");
    expect("binding-webhook-blocks-itself", "fix deploy/batch-webhook -n batch-system", 1, "This is a cycle");
}

#[test]
fn a_drain_goes_on_without_the_budget_of_an_operator() {
    let upgrade = "whatif upgrade -l kubernetes.azure.com/agentpool=pg";
    expect("operator-budget-hides-certain-block", upgrade, 1, "even if the operator releases postgres/pg-1");

    let drain = "whatif drain aks-pg-vmss000010";
    expect("single-instance-cannot-switch-over", drain, 3, "BRIEF DOWNTIME if the operator releases");
    expect("single-instance-cannot-switch-over", drain, 3, "no other instance");
}

#[test]
fn a_new_pod_gets_the_node_selector_of_its_namespace() {
    let case = "namespace-selector-is-ignored";
    expect(case, "whatif add @release.yaml", 1, "STALLS: deploy/cart stops at 1 of 3");
    expect(case, "whatif add @release.yaml -f @openshift.yaml", 1, "STALLS: deploy/cart stops at 1 of 3");
    expect(case, "whatif scale deploy/web 8 -n team", 1, "STALLS");
}

#[test]
fn the_node_selector_of_a_namespace_is_redacted() {
    let cluster =
        read("namespace-selector-is-ignored", "cluster.yaml").replace("pool=team", "pool=acquisition");
    let dir = TestDir::with(&[("cluster.yaml", &cluster)]);
    let has_selector = |file| std::fs::read_to_string(dir.path().join(file)).unwrap().contains("acquisition");

    dir.run(&["run", "-f", "cluster.yaml", "--record", "a.rec"]);
    dir.run(&["recording", "redact", "a.rec", "b.rec"]);

    assert!(has_selector("a.rec"));
    assert!(!has_selector("b.rec"));
}

#[test]
fn a_new_pod_gets_what_admission_has_added_to_the_running_ones() {
    expect("restart-loses-injected-toleration", "whatif rollout restart deploy/train -n ml", 0, "ROLLS OUT");
    expect("new-workload-gets-no-sidecar", "whatif add @release.yaml", 1, "1 for injected sidecar proxy");
}

#[test]
fn admission_refuses_a_replica_set_over_its_quota_and_a_pod_of_a_deleted_class() {
    expect("quota-on-replica-sets", "whatif rollout restart deploy/web -n shop", 1, "count/replicasets.apps");
    expect("drain-deleted-priority-class", "whatif drain n1", 1, "no PriorityClass with name retired");
}

#[test]
fn a_policy_that_has_admitted_only_the_old_pod_is_in_doubt_for_a_release_and_for_a_fix() {
    for command in ["whatif add @release.yaml", "fix deploy/api -n shop"] {
        expect("policy-admitted-only-the-old-pod", command, 3, "an admission policy may deny pods");
    }
}

#[test]
fn a_manifest_that_an_api_server_refuses_does_not_pass() {
    let case = "refused-manifest-still-rolls-out";
    expect(case, "whatif add @removed-version.yaml", 2, "use apps/v1");
    expect(case, "whatif add @command.yaml", 2, "containers[0].command");
    expect(case, "whatif add @priority.yaml", 3, "refuses spec.priority");
    expect(case, "whatif add @namespace.yaml", 3, "staging");
}

#[test]
fn a_pod_that_its_kubelet_rejects_fails_and_frees_its_room() {
    expect("rejected-pod-keeps-its-room", "explain b", 1, "rejected by the kubelet of n1");
    expect("rejected-pod-keeps-its-room", "explain c", 0, "would be placed on n1");
}

#[test]
fn an_audit_fails_if_a_drain_fails_in_some_orders() {
    expect("audit-passes-by-luck", "whatif drain n1", 1, "of 8 runs");
    expect("audit-passes-by-luck", "audit", 1, "DEGRADED");
}

#[test]
fn a_node_is_not_removable_if_a_check_then_fails_in_some_orders() {
    for command in ["audit", "audit --exhaustive"] {
        let done = run("removal-passes-by-luck", &format!("{command} -f @cluster.yaml -o json"), "");
        let report: Value = serde_json::from_str(&done.stdout).unwrap();
        assert_eq!(report["removal"]["order"], json!(["n3"]), "{command}");
    }
}

#[test]
fn preemption_spares_a_pod_whose_budget_the_change_has_exhausted() {
    expect("outage-exhausts-a-budget", "whatif down a", 1, "UNSAFE: rs/db in shop has no ready pod");
}

#[test]
fn explain_names_the_node_that_remains_after_the_pods_ahead() {
    expect("explain-names-another-node", "explain second", 0, "would be placed on n2");
}

#[track_caller]
fn expect_in_both_front_ends(case: &str, command: &str, answer: &str) {
    expect_text(&run(case, &format!("{command} -f @cluster.yaml --timeout 1h"), ""), answer);
    expect_text(&run(case, "--plain -f @cluster.yaml", &format!("{command}\n")), answer);
}

#[track_caller]
fn expect_text(done: &RunOutput, text: &str) {
    assert!(done.stdout.contains(text), "{done:?}");
}

#[test]
fn the_console_names_the_quota_that_admits_no_copy() {
    let answer = "Limiting factor: ResourceQuota shop/compute";
    expect_in_both_front_ends("capacity-console-differs", "capacity shop/deploy/web", answer);
}

#[test]
#[ignore = "slow"]
fn the_console_counts_as_many_copies_as_the_command_line() {
    expect_in_both_front_ends(
        "capacity-console-stops-early",
        "capacity web",
        "10119 more pods fit like default/web.",
    );
}

#[test]
fn a_replay_lists_what_has_come_to_a_node() {
    let dir = TestDir::with(&[("cluster.yaml", &read("node-history-only-on-command-line", "cluster.yaml"))]);
    dir.run(&["run", "-f", "cluster.yaml", "--record", "a.rec"]);

    let done = dir.run_with(&["replay", "a.rec", "--plain"], "goto end\nexplain node/n1\n");

    let (_, report) = done.stdout.rsplit_once("Node n1").expect(&done.stdout);
    assert!(report.contains("filler") && report.contains("preempted"), "{report}");
}

/// Returns the output of a question about a stored cluster, from the file and from its recording.
fn from_file_and_recording(cluster: &str, question: &str) -> [RunOutput; 2] {
    let dir = TestDir::new();
    let file = format!("{}/tests/data/{cluster}/cluster.yaml", env!("CARGO_MANIFEST_DIR"));
    let recording = record(&dir, &file, &[], &[]);
    [["-f", &file], ["--rec", &recording]]
        .map(|source| dir.run(&Vec::from_iter(question.split(' ').chain(source))))
}

#[test]
fn a_fix_for_a_container_that_only_the_pods_show_is_inconclusive() {
    let [file, recording] = from_file_and_recording(
        "advice/fix-injected-sidecar-wrong-container",
        "fix shop/web-6d5f8c7b9-aaaaa",
    );

    assert_eq!([file.code, recording.code], [1, 3], "{recording:?}");
    expect_text(&recording, "INCONCLUSIVE: the template may lack a container");
}

#[test]
fn a_change_takes_no_node_from_a_pod_whose_volume_has_no_driver() {
    let answers = from_file_and_recording(
        "verdicts/provisioner-not-installed",
        "whatif down ip-10-0-1-10.ec2.internal",
    );
    answers.iter().for_each(|done| expect_text(done, "SAFE: no pod is affected"));
}

const OLD: &str = "uid: u-1, resourceVersion: '1', creationTimestamp: '2026-01-01T10:00:00Z'";

/// Asks about one replica of `shop/web`, in the text of whose cluster each pair is replaced, with `more` objects.
fn ask_about_web(question: &str, replacements: &[(&str, &str)], more: &str, release: &str) -> RunOutput {
    let cluster = read("quota-on-replica-sets", "cluster.yaml");
    let cluster = replacements.iter().fold(cluster, |text, (old, new)| text.replace(old, new));
    let dir =
        TestDir::with(&[("cluster.yaml", &format!("{cluster}\n---\n{more}")), ("release.yaml", release)]);
    dir.run(&Vec::from_iter(question.split(' ').chain(["-n", "shop", "-f", "cluster.yaml"])))
}

fn web_release(pod_spec: &str) -> String {
    format!(
        "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{selector: {{matchLabels: {{app: web}}}}, \
         template: {{metadata: {{labels: {{app: web}}}}, spec: {{{pod_spec}containers: [{{name: app, image: 'example.com/app:2', \
         resources: {{requests: {{cpu: 100m}}}}}}]}}}}}}}}\n"
    )
}

#[test]
fn a_full_quota_on_objects_that_are_not_simulated_makes_a_release_inconclusive() {
    let config_map = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}";
    let elsewhere = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: other}}";
    let policy = "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: a}}";
    let service = |kind| {
        format!(
            "{{apiVersion: v1, kind: Service, metadata: {{name: a}}, spec: {{type: {kind}, ports: [{{port: 80}}]}}}}"
        )
    };

    for (resource, object, code) in [
        ("configmaps", config_map, 3),
        ("count/configmaps", config_map, 3),
        ("count/configmaps", elsewhere, 0),
        ("secrets", config_map, 0),
        ("count/networkpolicies.networking.k8s.io", policy, 3),
        ("services", &service("ClusterIP"), 3),
        ("services.loadbalancers", &service("ClusterIP"), 0),
        ("services.loadbalancers", &service("LoadBalancer"), 3),
        ("services.nodeports", &service("NodePort"), 3),
    ] {
        let release = format!("{}---\n{object}\n", web_release(""));
        let done =
            ask_about_web("whatif add release.yaml", &[("count/replicasets.apps", resource)], "", &release);
        assert_eq!(done.code, code, "{resource} {object}: {done:?}");
    }
}

#[test]
fn a_full_quota_on_devices_makes_a_pass_with_new_claims_inconclusive() {
    let devices = "
{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu}}
---
{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {name: a}, spec: {driver: gpu.example.com, nodeName: a,
 pool: {name: a, generation: 1, resourceSliceCount: 1}, devices: [{name: gpu-0}, {name: gpu-1}]}}
---
{apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: two, namespace: shop},
 spec: {spec: {devices: {requests: [{name: gpu, exactly: {deviceClassName: gpu, count: 2}}]}}}}
";
    let release = web_release("resourceClaims: [{name: gpu, resourceClaimTemplateName: two}], ");

    // Each quota has a usage of 1.
    for (resource, hard, code) in [
        ("gpu.deviceclass.resource.k8s.io/devices", 2, 3),
        ("gpu.deviceclass.resource.k8s.io/devices", 3, 0),
        ("nic.deviceclass.resource.k8s.io/devices", 1, 0),
        ("count/resourceclaims.resource.k8s.io", 1, 3),
        ("count/resourceclaims.resource.k8s.io", 2, 0),
    ] {
        let limit = format!("hard: {{{resource}: '{hard}'}}");
        let quota = [("hard: {count/replicasets.apps: '1'}", &*limit), ("count/replicasets.apps", resource)];
        let done = ask_about_web("whatif add release.yaml", &quota, devices, &release);
        assert_eq!(done.code, code, "{limit}: {done:?}");
    }
}

#[test]
fn a_validating_webhook_is_in_doubt_if_the_new_pods_differ_from_those_that_it_has_admitted() {
    let webhook = format!(
        "{{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {{name: engine, {OLD}}}, \
         webhooks: [{{name: engine.example.com, clientConfig: {{url: 'https://example.com'}}, \
         rules: [{{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}}]}}]}}"
    );
    let with_old_image = |pod_spec| web_release(pod_spec).replace("app:2", "app:1");
    let ask = |question, release: &str| {
        ask_about_web(question, &[("count/replicasets.apps", "secrets")], &webhook, release)
    };

    for release in [
        web_release(""),
        with_old_image("hostNetwork: true, "),
        with_old_image("securityContext: {runAsUser: 0}, "),
        with_old_image("tolerations: [{operator: Exists}], "),
    ] {
        let done = ask("whatif add release.yaml", &release);
        assert_eq!(done.code, 3, "{release}: {done:?}");
    }
    for question in
        ["whatif add release.yaml", "whatif rollout restart deploy/web", "whatif scale deploy/web 2"]
    {
        let done = ask(question, &with_old_image(""));
        assert_eq!(done.code, 0, "{question}: {done:?}");
    }
}

#[test]
fn a_new_pod_gets_the_labels_that_admission_has_added_to_the_running_ones() {
    let guard = format!(
        "{{apiVersion: v1, kind: Pod, metadata: {{name: guard, namespace: shop, {OLD}}}, status: {{phase: Running}}, \
         spec: {{nodeName: a, containers: [{{name: c, image: x}}], affinity: {{podAntiAffinity: \
         {{requiredDuringSchedulingIgnoredDuringExecution: [{{topologyKey: kubernetes.io/hostname, \
         labelSelector: {{matchLabels: {{mesh: joined}}}}}}]}}}}}}}}"
    );
    let end_of_labels = "1a}\n  ownerReferences:\n  - {apiVersion: apps/v1, kind: ReplicaSet";
    let with_label = end_of_labels.replacen('}', ", mesh: joined}", 1);

    for (labels, code) in [(end_of_labels, 0), (&with_label, 1)] {
        let done = ask_about_web("whatif scale deploy/web 2", &[(end_of_labels, labels)], &guard, "");
        assert_eq!(done.code, code, "{done:?}");
    }
}

#[test]
fn a_release_is_inconclusive_if_a_file_is_cut_before_objects_that_admission_may_read() {
    let cut = |kind| format!("apiVersion: v1\nkind: {kind}\nmetadata: {{name: ");
    let followed =
        |kind| format!("{}\n---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: last}}}}\n", cut(kind));
    let too_deep = format!(
        "apiVersion: example.com/v1\nkind: Note\nmetadata: {{name: a}}\nspec:\n{}a\n",
        "- ".repeat(300)
    );

    for (text, code) in
        [(cut("ConfigMap"), 3), (followed("LimitRange"), 3), (followed("ConfigMap"), 0), (too_deep, 0)]
    {
        let dir = TestDir::new();
        dir.write("dump/cluster.yaml", read("quota-on-replica-sets", "cluster.yaml"));
        dir.write("dump/more.yaml", &text);

        let done = dir.run(&["whatif", "scale", "deploy/web", "2", "-n", "shop", "-f", "dump"]);
        assert_eq!(done.code, code, "{text}: {done:?}");
        assert!(done.stderr.contains("1 invalid object,"), "{text}: {done:?}");
    }
}

#[test]
fn a_workload_is_not_known_to_be_fine_if_a_cut_file_may_hide_its_other_pods() {
    let cluster = read("quota-on-replica-sets", "cluster.yaml");
    let cut = format!("{cluster}---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: ");
    let dir = TestDir::with(&[("whole/all.yaml", &cluster), ("cut/all.yaml", &cut)]);

    for command in ["explain", "fix"] {
        let codes = ["whole", "cut"].map(|it| dir.run(&[command, "deploy/web", "-n", "shop", "-f", it]).code);
        assert_eq!(codes, [0, 3], "{command}");
    }
}

#[test]
fn the_path_of_a_release_may_have_spaces() {
    let cluster = read("quota-on-replica-sets", "cluster.yaml");
    let dir = TestDir::with(&[("cluster.yaml", &cluster), ("next release.yaml", &web_release(""))]);

    let done = dir.run(&["whatif", "add", "next release.yaml", "-n", "shop", "-f", "cluster.yaml"]);
    expect_text(&done, "STALLS");
}
