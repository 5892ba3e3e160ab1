//! Why pods run where they do. The dumps are from clusters that kube-scheduler v1.34.3 has scheduled.

use super::TestDir;
use crate::support::answer::console;
use crate::support::process::Command;

/// Runs a command on the dump of a case, and returns its report with single spaces.
fn report(case: &str, command: &str) -> String {
    let directory = format!("{}/tests/data/placement/{case}", env!("CARGO_MANIFEST_DIR"));
    let output = Command::schedscope()
        .current_dir(directory)
        .args(command.split(' '))
        .args(["-f", "cluster.yaml"])
        .output()
        .unwrap();
    assert_ne!(output.status.code(), Some(2), "{}", String::from_utf8_lossy(&output.stderr));

    let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
    String::from_utf8(output.stdout).unwrap().lines().map(words).collect()
}

/// Like [`report`], on a dump from which the objects that contain `omitted` are removed, and to which `added` is appended.
fn edited_report(case: &str, omitted: &str, added: &str, command: &str) -> String {
    let dump = std::fs::read_to_string(format!("tests/data/placement/{case}/cluster.yaml")).unwrap();
    let objects: Vec<&str> = dump.lines().filter(|object| !object.contains(omitted)).collect();
    let dump = format!("{}\n---\n{added}", objects.join("\n"));

    let arguments: Vec<&str> = command.split(' ').chain(["-f", "cluster.yaml"]).collect();
    TestDir::with(&[("cluster.yaml", &dump)]).run(&arguments).stdout
}

#[track_caller]
fn assert_has(report: &str, texts: &[&str]) {
    for text in texts {
        assert!(report.contains(text), "no {text:?} in\n{report}");
    }
}

#[test]
fn a_node_is_compared_with_the_node_that_the_pod_is_on() {
    let report = edited_report(
        "skew-after-rollout",
        "kind: Event",
        "",
        "explain web-74f9656898-vs5wp --against node-c",
    );
    assert_has(&report, &["as if scheduled now", "PodTopologySpread would reject the pod's node, node-a"]);
}

#[test]
fn a_dry_run_is_not_worded_as_the_reason_for_a_placement() {
    let report = edited_report("skew-after-rollout", "kind: Event", "", "explain web-74f9656898-vs5wp -v");
    assert_has(&report, &["As if scheduled now", "The input has no Event of the binding"]);
    assert!(!report.contains("Why node-"), "{report}");
}

#[test]
fn a_node_that_joined_later_was_no_candidate() {
    let report = report("nodes-joined-after-the-pods", "explain deploy/web --against node-3");
    assert_has(
        &report,
        &["after the pod was bound, so it was no candidate", "node-3 would lead the pod's node"],
    );
}

#[test]
fn fix_does_not_claim_that_a_bound_pod_can_be_scheduled() {
    assert_has(&report("skew-after-rollout", "fix db"), &["pod default/db is already on node-c"]);
}

#[test]
fn a_skew_that_a_rollout_left_is_fixed_with_match_label_keys() {
    let explained = report("skew-after-rollout", "explain deploy/web");
    assert_has(
        &explained,
        &[
            "the skew over zones is 2, and maxSkew is 1",
            "zone-a ██ 2 zone-b █ 1 zone-c 0",
            "the old revision",
        ],
    );

    let fixed = report("skew-after-rollout", "fix deploy/web");
    assert_has(
        &fixed,
        &["1. Count only one revision", "Result: 1/1/1, in 8 runs", "Restarts 3 running pods"],
    );
}

#[test]
fn a_workload_that_meets_its_rules_takes_three_lines() {
    let report = report("rollout-ends-skewed", "explain deploy/web");
    assert_has(&report, &["All 3 pods of deploy/web run, and meet their placement rules."]);
    assert_eq!(report.lines().take_while(|line| !line.is_empty()).count(), 3, "{report}");
}

#[test]
fn a_constraint_without_a_selector_gets_that_of_its_workload() {
    let report = report("spread-constraint-selects-nothing", "fix deploy/web");
    assert_has(
        &report,
        &["has no labelSelector", r#""labelSelector":{"matchLabels":{"app":"web"}}"#, "Result: 2/2/2"],
    );
}

#[test]
fn the_default_spreading_outweighs_a_preference() {
    let report = report("preference-outvoted-by-default-spread", "explain deploy/web");
    assert_has(
        &report,
        &["outweighed by the default spreading", "Scheduled again now: 5/1. Without that: 6/0."],
    );
}

#[test]
fn the_default_spreading_outweighs_packing() {
    let report = report("branches-compared-by-pod-name", "fix deploy/web --config config.yaml");
    assert_has(
        &report,
        &["not packed: 1 node would be enough", "1. Turn off the default spreading", "defaultingType: List"],
    );
}

#[test]
fn a_restart_uses_the_nodes_that_joined_later() {
    let report = report("nodes-joined-after-the-pods", "fix deploy/web");
    assert_has(
        &report,
        &["node-3 and node-4 joined after", "kubectl rollout restart deployment web", "Result: 1/1/2/2"],
    );
}

#[test]
fn a_capped_image_list_draws_pods_to_the_other_nodes() {
    let explained = report("image-list-is-capped", "explain vm-3");
    assert_has(&explained, &["(ImageLocality)", "Without that: 3/3/3/3", "also runs on node-3 and node-4"]);
    assert_has(
        &report("image-list-is-capped", "explain vm-3 --against node-3"),
        &["+31 default", "nodeStatusMaxImages"],
    );
}

#[test]
fn an_extender_that_returns_whole_nodes_hides_their_load() {
    let report = report("extender-hides-the-load", "explain job-4 --config config.yaml");
    assert_has(&report, &["not nodeCacheCapable", "Scheduled again now: 4/0/0. Without that: 0/2/2."]);
}

/// Runs commands in the plain console on the dump of a case, and returns its output on one line.
fn in_console(case: &str, commands: &[&str]) -> String {
    let dump = format!("{}/tests/data/placement/{case}/cluster.yaml", env!("CARGO_MANIFEST_DIR"));
    console(&["sandbox", "-f", &dump], commands).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_console_explains_a_placement_and_applies_its_fix() {
    assert_has(&in_console("skew-after-rollout", &["explain web-74f9656898-vs5wp"]), &["the old revision"]);

    let output = in_console("skew-after-rollout", &["fix deploy/web", "fix apply 1", "explain deploy/web"]);
    assert_has(&output, &["the skew over zones is 2", "meet their placement rules"]);
}

#[test]
fn a_rollout_that_ends_skewed_is_reported_with_its_distribution() {
    let report = report("rollout-ends-skewed", "whatif add release.yaml");
    assert_has(
        &report,
        &["ROLLS OUT", "A placement rule of deploy/web", "the skew over zones is 2, and maxSkew is 1"],
    );
}

#[test]
fn an_audit_does_not_advise_a_constraint_that_the_workload_has() {
    let report = report("spread-constraint-selects-nothing", "audit");
    assert_has(&report, &["deploy/web in default: the skew over zones is 6", "has no labelSelector"]);
    assert!(!report.contains("Spread the pods"), "{report}");
}

#[test]
fn an_audit_lists_no_rule_that_is_met() {
    assert!(!report("rollout-ends-skewed", "audit").contains("Unmet"));
}

#[test]
fn configurations_are_compared_by_the_distribution_of_each_workload() {
    let report =
        report("branches-compared-by-pod-name", "compare --configs config.yaml,packing.yaml --reschedule");
    assert_has(&report, &["default deploy/web 2/2/2/2 "]);
}

#[test]
fn the_overview_lists_an_unmet_rule() {
    let output = in_console("skew-after-rollout", &["show pending"]);
    assert_has(&output, &["1 workload has an unmet placement rule", "maxSkew is 1 (pods per zone: 2/1/0)"]);
}

#[test]
fn replicas_with_other_names_are_compared_between_branches() {
    let restart = "rollout restart deployment web";
    let directory =
        format!("{}/tests/data/placement/branches-compared-by-pod-name", env!("CARGO_MANIFEST_DIR"));
    let pack = format!("config {directory}/packing.yaml");

    let commands = [restart, "cycle", "goto start", &pack, restart, "compare 0 1"];
    let output = in_console("branches-compared-by-pod-name", &commands);
    assert_has(
        &output,
        &[
            "deploy/web in default: first on 4 nodes, up to 2 on one; second on 1 node, up to 8 on one",
            " 6 of ",
        ],
    );
}

#[test]
fn another_configuration_starts_a_branch_at_the_end_of_the_history() {
    let directory =
        format!("{}/tests/data/placement/branches-compared-by-pod-name", env!("CARGO_MANIFEST_DIR"));
    let output =
        in_console("skew-after-rollout", &[&format!("config {directory}/packing.yaml"), "compare 0 1"]);
    assert_has(&output, &["placed differently"]);
}

#[test]
fn events_restore_the_old_revision_that_a_constraint_counted() {
    let expected = [
        "was bound to node-a",
        "one of 2 tied nodes",
        "rebuilt from Events",
        "web-dd5786468-s78kk on node-c",
    ];
    let command = "explain web-74f9656898-vs5wp";

    assert_has(&report("skew-after-rollout", command), &expected);
    assert_has(&in_console("skew-after-rollout", &[command]), &expected);
}

#[test]
fn the_kubelet_names_the_node_of_a_pod_whose_binding_has_expired() {
    let explain = |added: &str| {
        edited_report(
            "skew-after-rollout",
            "name: web-dd5786468-s78kk",
            added,
            "explain web-74f9656898-vs5wp",
        )
    };
    let killing = "{apiVersion: v1, kind: Event, metadata: {name: k, namespace: default}, reason: Killing, \
        involvedObject: {kind: Pod, namespace: default, name: web-dd5786468-s78kk, uid: u}, source: {host: node-c}, \
        lastTimestamp: '2026-12-31T08:29:23Z'}";
    assert_has(&explain(killing), &["web-dd5786468-s78kk on node-c"]);

    let forged = killing.replacen("namespace: default", "namespace: tenant", 1);
    assert_has(&explain(&forged), &["is running on node-a", "Events do not reproduce the binding"]);
}

#[test]
fn a_victim_of_which_only_events_remain_is_explained() {
    let expected = [
        "to make room for default/urgent (priority 1000 > 0)",
        "The preemption is reproduced",
        "web-7745bdf5b-bsx4s (0, spared), logs-9lbsn (0, victim)",
    ];

    assert_has(&report("victim-is-only-in-an-event", "explain logs-9lbsn"), &expected);
    assert_has(&in_console("victim-is-only-in-an-event", &["explain logs-9lbsn"]), &expected);
}

#[test]
fn a_victim_without_a_template_gets_only_what_its_events_state() {
    let report = edited_report("victim-is-only-in-an-event", "kind: DaemonSet", "", "explain logs-9lbsn");
    assert_has(&report, &["was preempted on node-1", "by default/urgent", "only Events remain"]);
}

#[test]
fn a_binding_that_no_hint_reacts_to_is_the_cause_and_no_disagreement() {
    let report = report("requeue-missed-by-hint", "explain deploy/web");
    assert_has(&report, &["has fit since data/db", "no queueing hint of InterPodAffinity", "periodic flush"]);
    assert!(!report.contains("disagrees"), "{report}");
}

#[test]
fn a_binding_that_the_hint_reacts_to_is_not_blamed_on_it() {
    let dump = std::fs::read_to_string("tests/data/placement/requeue-missed-by-hint/cluster.yaml").unwrap();
    let dump = dump.replacen("namespaceSelector:", "namespaces: [data]\n        namespaceSelector:", 1);

    let report =
        TestDir::with(&[("dump.yaml", &dump)]).run(&["explain", "deploy/web", "-f", "dump.yaml"]).stdout;
    assert!(report.contains("disagrees") && !report.contains("queueing hint"), "{report}");
}

#[test]
fn a_pod_that_the_flush_has_retried_is_reported_with_its_wait() {
    let dump = std::fs::read_to_string("tests/data/placement/requeue-missed-by-hint/later.yaml").unwrap();
    let report =
        TestDir::with(&[("dump.yaml", &dump)]).run(&["explain", "deploy/web", "-f", "dump.yaml"]).stdout;
    assert_has(&report, &["waited 5m2", "matches the periodic flush"]);
}

#[test]
#[ignore = "slow"]
fn a_starved_pod_is_pending_although_it_fits() {
    let scenario =
        std::fs::read_to_string("tests/data/placement/starved-in-the-queue/scenario.yaml").unwrap();
    let directory = TestDir::with(&[("scenario.yaml", &scenario)]);
    directory.run(&["run", "--scenario", "scenario.yaml", "--record", "a.rec"]);
    let ask = |command, position| directory.run(&[command, "small", "--rec", position]).stdout;

    assert_has(&ask("explain", "a.rec@25s"), &["would be placed"]);
    assert_has(&ask("explain", "a.rec@160s"), &["is Pending", "no attempt for 2m", "(priority 1000)"]);
    assert_has(&ask("fix", "a.rec@160s"), &["podMaxBackoffSeconds"]);
    assert_has(&directory.run(&["pending", "--rec", "a.rec@160s"]).stdout, &["no attempt for 2m"]);
}

#[test]
fn waiting_is_no_advice_in_a_preemption_loop() {
    let case = "preemption-loop-of-two-schedulers";
    let expected = ["has preempted 6 pods", "the scheduler \"packer\""];

    assert_has(&report(case, "fix ds/agent"), &[&expected[..], &["Waiting does not help"]].concat());
    assert_has(&in_console(case, &["show pending"]), &expected);
    assert_has(
        &edited_report(case, "reason: Scheduled", "", "explain ds/agent"),
        &["preemption is under way"],
    );
}

#[test]
fn the_group_of_another_gang_scheduler_is_reported_as_it_is() {
    let command = "explain train-1 -f group.yaml --config config.yaml --ignore-unknown-plugins";
    assert_has(
        &report("coscheduling-group-partly-bound", command),
        &["PodGroup train needs 2 members", "only train-0 is bound"],
    );
}

#[test]
fn a_count_in_a_breakpoint_excludes_the_rest_of_the_cycle() {
    let output = console(&["sandbox"], &["break bound >= 2", "run to cycle == 5"]);
    assert!(output.contains("stopped: breakpoint 1") && !output.contains("at Pop of"), "{output}");
}

#[test]
fn a_pod_that_has_finished_since_held_its_resources_then() {
    let job = "{apiVersion: v1, kind: Pod, metadata: {name: job, namespace: default, uid: j, creationTimestamp: '2026-12-31T07:00:00Z'}, \
        spec: {nodeName: node-b, containers: [{name: main, image: app, resources: {requests: {cpu: '8'}}}]}, \
        status: {phase: Succeeded, conditions: [{type: Ready, status: 'False', lastTransitionTime: '2026-12-31T08:29:24Z'}]}}";

    let report = edited_report(
        "skew-after-rollout",
        "name: job",
        job,
        "explain web-74f9656898-vs5wp --against node-b",
    );
    assert_has(&report, &["rebuilt from Events", "Insufficient cpu"]);
}

/// Returns a node with 4 CPUs. `metadata` and `spec` are further fields.
fn node(name: &str, metadata: &str, spec: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Node, metadata: {{name: {name}{metadata}}}, spec: {{{spec}}}, \
         status: {{allocatable: {{cpu: 4, memory: 8Gi, pods: 9, example.com/gpu: 2}}}}}}\n"
    )
}

fn bound_pod(name: &str, node: &str, resources: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, \
         spec: {{nodeName: {node}, containers: [{{name: c, image: i, resources: {{{resources}}}}}]}}}}\n"
    )
}

#[test]
fn a_pod_without_rules_gets_what_decided_it_and_what_would_change_that() {
    let tainted = "taints: [{key: dedicated, effect: NoSchedule}]";
    let busy = bound_pod("db", "n2", "requests: {cpu: 2, memory: 4Gi}");
    let gpu = "limits: {example.com/gpu: 1}";
    let control_plane = ", labels: {node-role.kubernetes.io/control-plane: ''}";

    for (others, resources, reason, change) in [
        (
            node("n2", "", tainted),
            "",
            "leave 1 of 2 nodes, and reject the others for untolerated taint (1)",
            "--against",
        ),
        (node("n2", "", ""), "", "2 nodes tie", "breaks the tie"),
        (
            node("n2", "", "") + &busy,
            "",
            "actual usage does not count. The pod requests nothing",
            "Set requests",
        ),
        (node("n2", "", "") + &busy, gpu, "Neither does example.com/gpu", "scoringStrategy"),
        (
            node("n2", "", "") + &busy,
            "",
            "n1 is a control plane node without a taint",
            "overrides every score",
        ),
    ] {
        let manifest = node("n1", control_plane, "") + &others + &bound_pod("web", "n1", resources);
        let dir = TestDir::with(&[("cluster.yaml", &manifest)]);
        assert_has(
            &dir.run(&["explain", "web", "-f", "cluster.yaml"]).stdout,
            &["If web were scheduled now", reason],
        );

        let fixed = dir.run(&["fix", "web", "-f", "cluster.yaml"]).stdout;
        assert_has(&fixed, &[reason, change]);
        assert!(!fixed.contains("No fix is needed"), "{fixed}");
    }
}

#[test]
fn a_decision_names_what_let_the_pod_onto_a_node_that_it_should_avoid() {
    let term = |key, operator| format!("{{matchExpressions: [{{key: {key}, operator: {operator}}}]}}");
    let terms =
        format!("nodeSelectorTerms: [{}, {}]", term("old", "DoesNotExist"), term("gpu", "DoesNotExist"));

    for (node_spec, pod_spec, reason) in [
        (
            "unschedulable: true",
            "tolerations: [{operator: Exists}]".to_owned(),
            "n1 is cordoned, but the pod tolerates",
        ),
        (
            "",
            format!(
                "affinity: {{nodeAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: {{{terms}}}}}}}"
            ),
            "one of the 2 nodeSelectorTerms is enough",
        ),
    ] {
        let pod = bound_pod("web", &format!("n1, {pod_spec}"), "");
        let manifest = node("n1", ", labels: {old: 'yes'}", node_spec) + &node("n2", "", "") + &pod;
        let dir = TestDir::with(&[("cluster.yaml", &manifest)]);
        assert_has(&dir.run(&["explain", "web", "-f", "cluster.yaml"]).stdout, &[reason]);
    }
}

#[test]
fn an_anti_affinity_does_not_see_other_namespaces() {
    let other = bound_pod("db-0, namespace: tenant, labels: {app: db}", "n1", "");
    let manifest =
        running_set(&format!("affinity: {{{}}}", apart("kubernetes.io/hostname")), &["n1", "n2"]) + &other;

    let report = TestDir::with(&[("cluster.yaml", &manifest)])
        .run(&["explain", "default/sts/db", "-f", "cluster.yaml"])
        .stdout;
    assert_has(&report, &["tenant/db-0 on n1", "does not cover that namespace"]);
}

#[test]
fn the_end_of_its_name_selects_a_pod() {
    assert_has(
        &in_console("skew-after-rollout", &["explain vs5wp"]),
        &["web-74f9656898-vs5wp was bound to node-a"],
    );
}

#[test]
fn a_workload_gets_the_real_decision_of_its_newest_pod() {
    let expected = ["The decision for web-dd5786468-b464d: 2 nodes tie", "chose node-a"];

    assert_has(&report("rollout-ends-skewed", "explain deploy/web"), &expected);
    assert_has(&in_console("rollout-ends-skewed", &["explain deploy/web"]), &expected);
}

#[test]
fn a_workload_mentions_the_preemption_of_a_replica() {
    let explained = edited_report("victim-is-only-in-an-event", "name: logs-mdmfm", "", "explain logs");
    assert_has(&explained, &["logs-9lbsn was evicted from node-1", "to make room for default/urgent"]);
}

#[test]
fn a_victim_stands_for_its_workload_in_a_search_for_fixes() {
    assert_has(&report("victim-is-only-in-an-event", "fix logs-9lbsn"), &["All 2 pods of ds/logs run"]);
}

#[test]
fn a_preemptor_that_is_not_retried_waits_for_the_flush() {
    let dump = "{apiVersion: v1, kind: Node, metadata: {name: n1, uid: node-1, resourceVersion: '1', creationTimestamp: '2027-01-02T14:00:00Z'}, \
        status: {allocatable: {cpu: 4, pods: 9}, conditions: [{type: Ready, status: 'True', lastHeartbeatTime: '2027-01-02T14:12:00Z'}]}}\n---\n\
        {apiVersion: v1, kind: Pod, metadata: {name: urgent, uid: u, resourceVersion: '2', creationTimestamp: '2027-01-02T14:10:00Z'}, \
        spec: {priority: 9, containers: [{name: c, image: i}]}, status: {phase: Pending, nominatedNodeName: n1, conditions: [{type: PodScheduled, \
        status: 'False', reason: Unschedulable, lastTransitionTime: '2027-01-02T14:10:00Z', message: '0/1 nodes are available: 1 Too many pods.'}]}}\n---\n\
        {apiVersion: v1, kind: Event, metadata: {name: e, namespace: default}, reason: Preempted, lastTimestamp: '2027-01-02T14:10:00Z', \
        involvedObject: {kind: Pod, namespace: default, name: victim, uid: v}, message: Preempted by pod u on node n1}";

    let fixed = TestDir::with(&[("dump.yaml", dump)]).run(&["fix", "urgent", "-f", "dump.yaml"]).stdout;
    assert_has(
        &fixed,
        &["its victim default/victim is gone", "has not been retried for 2m", "periodic flush"],
    );
}

/// Two zones, and a Deployment that prefers to spread its four replicas over them.
fn spread_deployment() -> String {
    let nodes = ["a", "b"].map(|name| node(name, &format!(", labels: {{zone: {name}}}"), "")).concat();
    nodes
        + "---\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 4, selector: {matchLabels: {app: web}}, \
           template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: i}], topologySpreadConstraints: \
           [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: web}}}]}}}}"
}

#[test]
fn a_session_and_its_recording_have_the_step() {
    let dir = TestDir::with(&[("cluster.yaml", &spread_deployment())]);
    let [file, recording] =
        ["cluster.yaml", "a.rec"].map(|name| dir.path().join(name).to_str().unwrap().to_owned());
    let cycles = ["cycle"; 4];
    let incident =
        [&cycles[..], &["advance 1m", "drain b"], &cycles[..2], &["advance 2m", "uncordon b"]].concat();

    let output =
        console(&["-f", &file, "--record", &recording], &[&incident[..], &["explain deploy/web"]].concat());
    let expected = ["Cause: b was drained", "was bound to a", "It replaced web-"];
    assert_has(&output, &expected);
    assert_has(&output, &[":phase steps that binding, of web-"]);

    for question in ["explain", "fix"] {
        assert_has(&dir.run(&[question, "deploy/web", "--rec", "a.rec"]).stdout, &expected);
    }
}

#[test]
fn the_console_names_the_workload_that_was_asked_about_and_not_its_operator() {
    let metadata = "kind: Deployment, metadata: {";
    let owner =
        "ownerReferences: [{apiVersion: example.com/v1, kind: Shop, name: all, uid: s, controller: true}], ";
    let dump = std::fs::read_to_string("tests/data/placement/skew-after-rollout/cluster.yaml").unwrap();
    let dir = TestDir::with(&[("cluster.yaml", &dump.replacen(metadata, &format!("{metadata}{owner}"), 1))]);
    let file = dir.path().join("cluster.yaml");

    let output = console(&["-f", file.to_str().unwrap()], &["fix deploy/web"]);
    assert_has(&output, &["placement of deploy/web"]);
}

#[test]
fn the_step_of_a_rollout_is_the_deletion_of_an_old_pod() {
    let expected =
        ["Cause: during a rollout", "The step: web-dd5786468-s78kk left node-c", "which gave 2/1/0"];
    assert_has(&report("skew-after-rollout", "explain deploy/web"), &expected);

    let output = in_console("skew-after-rollout", &["explain deploy/web", "phase"]);
    assert_has(&output, &expected);
    assert_has(
        &output,
        &[
            ":phase steps the last binding before it, of web-74f9656898-vs5wp",
            "(on the reconstructed state), default/web-74f9656898-vs5wp",
        ],
    );
}

#[test]
fn without_events_a_rollout_is_not_guessed() {
    let report = edited_report("skew-after-rollout", "kind: Event", "", "explain deploy/web");
    assert_has(&report, &["The cause is not known", "does not show the step", "Scheduled again now: 1/1/1"]);
    assert!(!report.contains("rollout") && !report.contains("scale-down"), "{report}");
}

#[test]
fn a_volume_that_follows_from_a_binding_is_no_reason_for_it() {
    let time = "creationTimestamp: '2027-01-02T14:00:01Z'";
    let old = "uid: UID, resourceVersion: '1', creationTimestamp: '2027-01-01T00:00:00Z'";
    let nodes = ["a", "b"]
        .map(|name| node(name, &format!(", labels: {{zone: {name}}}, {}", old.replace("UID", name)), ""));
    let objects = [
        "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: zonal}, provisioner: example.com/disk, \
         volumeBindingMode: WaitForFirstConsumer}"
            .to_owned(),
        format!(
            "{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: pv, {time}}}, spec: {{storageClassName: zonal, \
             capacity: {{storage: 1Gi}}, accessModes: [ReadWriteOnce], csi: {{driver: example.com, volumeHandle: h}}, nodeAffinity: \
             {{required: {{nodeSelectorTerms: [{{matchExpressions: [{{key: zone, operator: In, values: [a]}}]}}]}}}}}}}}"
        ),
        format!(
            "{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data, {time}, annotations: \
             {{pv.kubernetes.io/bind-completed: 'yes', volume.kubernetes.io/selected-node: a}}}}, spec: {{storageClassName: zonal, \
             volumeName: pv, accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}, status: {{phase: Bound}}}}"
        ),
        format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: db, uid: db, resourceVersion: '2', {time}}}, spec: {{nodeName: a, \
             containers: [{{name: c, image: i}}], volumes: [{{name: v, persistentVolumeClaim: {{claimName: data}}}}]}}, \
             status: {{phase: Running}}}}"
        ),
        "{apiVersion: v1, kind: Event, metadata: {name: e, namespace: default}, reason: Scheduled, lastTimestamp: '2027-01-02T14:00:02Z', \
         involvedObject: {kind: Pod, namespace: default, name: db, uid: db}, message: Successfully assigned default/db to a}"
            .to_owned(),
    ];

    let dump = format!("{}---\n{}", nodes.concat(), objects.join("\n---\n"));
    let report = TestDir::with(&[("dump.yaml", &dump)]).run(&["explain", "db", "-f", "dump.yaml"]).stdout;
    assert_has(&report, &["rebuilt from Events", "Tied nodes: a and b"]);
}

/// Returns a StatefulSet with the further fields `spec` in its template, whose pods run on `nodes` of the three.
fn running_set(spec: &str, nodes: &[&str]) -> String {
    let labels = |name| format!(", labels: {{kubernetes.io/hostname: {name}, kubernetes.io/os: linux}}");
    let mut manifest = ["n1", "n2", "n3"].map(|name| node(name, &labels(name), "")).concat();

    let containers = "containers: [{name: c, image: i}]";
    manifest += &format!(
        "---\n{{apiVersion: apps/v1, kind: StatefulSet, metadata: {{name: db, uid: set}}, spec: {{replicas: {}, \
         selector: {{matchLabels: {{app: db}}}}, template: {{metadata: {{labels: {{app: db}}}}, spec: {{{containers}, {spec}}}}}}}}}\n",
        nodes.len()
    );
    for (ordinal, node) in nodes.iter().enumerate() {
        manifest += &format!(
            "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: db-{ordinal}, labels: {{app: db}}, ownerReferences: \
             [{{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: set, controller: true}}]}}, \
             spec: {{nodeName: {node}, {containers}, {spec}}}, status: {{phase: Running}}}}\n"
        );
    }
    manifest
}

fn fixes_for(spec: &str, nodes: &[&str]) -> String {
    TestDir::with(&[("cluster.yaml", &running_set(spec, nodes))])
        .run(&["fix", "sts/db", "-v", "-f", "cluster.yaml"])
        .stdout
}

fn apart(key: &str) -> String {
    format!(
        "podAntiAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: [{{weight: 100, podAffinityTerm: \
         {{topologyKey: {key}, labelSelector: {{matchLabels: {{app: db}}}}}}}}]}}"
    )
}

fn prefers(nodes: &str) -> String {
    format!(
        "nodeAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: [{{weight: 1, preference: {{matchExpressions: \
         [{{key: kubernetes.io/hostname, operator: In, values: [{nodes}]}}]}}}}]}}"
    )
}

#[test]
fn no_fix_makes_another_rule_worse() {
    let spec = format!("affinity: {{{}, {}}}", prefers("n1"), apart("kubernetes.io/hostname"));
    let report = fixes_for(&spec, &["n1", "n2", "n1"]);

    assert_has(
        &report,
        &["conflicts with the anti-affinity", "Decide which rule", "despite their anti-affinity (3/0/0)"],
    );
    assert!(!report.contains("Result:"), "{report}");
}

#[test]
fn a_fix_has_its_result_for_every_rule() {
    let spec = format!("affinity: {{{}, {}}}", prefers("n1, n2"), apart("kubernetes.io/hostname"));
    assert_has(
        &fixes_for(&spec, &["n1", "n3"]),
        &["Result: 1/1/0", "Meets the anti-affinity over nodes (1/1/0)"],
    );
}

#[test]
fn a_topology_key_with_one_value_is_replaced_with_the_hostname() {
    let report = fixes_for(&format!("affinity: {{{}}}", apart("kubernetes.io/os")), &["n1"; 3]);
    assert_has(
        &report,
        &["every node has kubernetes.io/os=linux", "-> kubernetes.io/hostname", "Result: 1/1/1"],
    );
}

#[test]
fn a_constraint_with_a_missing_label_disables_the_others() {
    let constraint = |key| {
        format!(
            "{{maxSkew: 1, topologyKey: {key}, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{matchLabels: {{app: db}}}}}}"
        )
    };
    let spec = format!(
        "topologySpreadConstraints: [{}, {}]",
        constraint("zone"),
        constraint("kubernetes.io/hostname")
    );

    let expected =
        ["no node has the label zone of another", "1. Remove the spread constraint on zone", "Result: 1/1/1"];
    assert_has(&fixes_for(&spec, &["n1"; 3]), &expected);
}

#[test]
fn nothing_is_verified_for_pods_that_another_scheduler_has_placed() {
    let report = fixes_for(&format!("schedulerName: packer, affinity: {{{}}}", prefers("n2")), &["n1"]);

    assert_has(&report, &["not on a preferred node", "its scheduler is packer", "No fix can be verified"]);
    assert!(!report.contains("Result:"), "{report}");
}

#[test]
fn the_page_of_a_replica_shows_where_the_others_are() {
    let output = in_console("skew-after-rollout", &["describe pod web-74f9656898-vs5wp"]);
    assert_has(&output, &["Pods of deploy/web: 2 on node-a and 1 on node-b."]);
}

#[test]
fn time_advances_in_a_cycle_that_has_stopped_at_filter() {
    let output = console(&["sandbox"], &["run to point == Filter", "advance 1s", "cycle"]);
    let (_, after) = output.split_once("time advanced by 1.0s").unwrap_or_else(|| panic!("{output}"));
    assert!(after.contains("Cycle 1,") && !after.contains("Cycle 2"), "{output}");
}

#[test]
fn a_release_that_honors_an_empty_budget_selector_has_another_victim() {
    let pod = |name: &str, spec: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, spec: {{{spec}, containers: [{{name: c, image: i, resources: {{requests: {{cpu: 3}}}}}}]}}}}\n"
        )
    };
    let budget = "---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: all}, spec: {selector: {}, minAvailable: 1}, \
                  status: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1}}\n";
    let manifest = [
        node("n1", "", ""),
        node("n2", "", ""),
        budget.to_owned(),
        pod("guarded, labels: {app: db}", "nodeName: n1, priority: 1"),
        pod("other, namespace: batch", "nodeName: n2, priority: 2"),
        pod("urgent, namespace: shop", "priority: 9"),
    ];
    let dir = TestDir::with(&[("cluster.yaml", &manifest.concat())]);
    let ask = |question: &[&str]| {
        dir.run(&[question, &["-f", "cluster.yaml", "--kubernetes-version", "1.34"]].concat()).stdout
    };

    assert_has(
        &ask(&["whatif", "version", "1.38"]),
        &["UNSAFE", "n2, preempting batch/other", "empty selector"],
    );
    assert_has(
        &ask(&["explain", "urgent", "-v"]),
        &["PodDisruptionBudget all of default/guarded is ignored"],
    );
}
