//! A stored cluster has one answer, whether it is asked as a file, in the console, as a recording or in a replay.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use schedscope_api::manifest::{Source, unstructured};
use schedscope_api::rng::Rng;
use schedscope_sandbox::edit::parse::workload_kind;
use serde_json::Value;

use super::{TestDir, text};
use crate::support::answer::{Answer, console, items};
use crate::support::sweep::Sweep;

fn stored(name: &str) -> String {
    format!("{}/tests/data/sources/{name}/cluster.yaml", env!("CARGO_MANIFEST_DIR"))
}

pub(super) fn stored_clusters() -> Vec<PathBuf> {
    let groups = ["sources", "verdicts", "advice", "kubelets", "proof"]
        .map(|group| Path::new("tests/data").join(group));
    let cases = groups.iter().flat_map(|group| group.read_dir().unwrap());
    let mut files: Vec<PathBuf> = cases.map(|case| case.unwrap().path().join("cluster.yaml")).collect();
    files.retain(|file| file.exists());
    files.sort();
    files
}

/// Records a console that loads a file and runs `commands`. Returns the path of the recording.
pub(super) fn record(dir: &TestDir, file: &str, flags: &[&str], commands: &[&str]) -> String {
    let recording = dir.path().join("session.rec").to_str().unwrap().to_owned();
    console(&[&["-f", file, "--record", &recording], flags].concat(), commands);
    recording
}

/// Asks for the Pending pods, about them and their workloads, and for the drain of the first node.
fn answers_about(file: &str) -> Vec<Answer> {
    let pending = Answer::of("pending", &["-f", file]);
    let questions = questions_about(file, &pending);

    questions.iter().map(|question| Answer::of(question, &["-f", file])).chain([pending]).collect()
}

/// Returns `explain` and `fix` for the first Pending pod, for each workload that `pending` lists and for one that runs, and
/// the drain of the first node. There are none without nodes.
pub(super) fn questions_about(file: &str, pending: &Answer) -> Vec<String> {
    let mut questions = Vec::new();
    if let Some(group) = items(&pending.report["groups"]).find(|group| !group["pods"][0].is_null()) {
        let pod = format!("{}/{}", text(&group["namespace"]), text(&group["pods"][0]["name"]));
        questions.extend([format!("explain {pod}"), format!("fix {pod}")]);
    }

    let sources = [Source { name: file.to_owned(), text: std::fs::read_to_string(file).unwrap() }];
    let name_of = |kind: &Value, namespace: &Value, name: &Value| {
        format!("{}/{}/{}", namespace.as_str().unwrap_or("default"), text(kind).to_lowercase(), text(name))
    };
    let listed = items(&pending.report["groups"])
        .map(|it| name_of(&it["workload"]["kind"], &it["namespace"], &it["workload"]["name"]));
    let running = unstructured(&sources).find(|it| it["status"]["readyReplicas"].as_u64() > Some(0));
    let running =
        running.map(|it| name_of(&it["kind"], &it["metadata"]["namespace"], &it["metadata"]["name"]));
    for workload in listed.chain(running).collect::<BTreeSet<_>>() {
        questions.extend([format!("explain {workload}"), format!("fix {workload}")]);
    }

    let Some(node) = unstructured(&sources).find(|object| object["kind"] == "Node") else {
        return Vec::new();
    };
    questions.push(format!("whatif drain {}", text(&node["metadata"]["name"])));
    questions
}

/// Returns whether a question is about a workload that a recording may not know, since it has only the pods: an operator's
/// resource, or one without pods.
fn is_named_by_no_pod(question: &str, file: &str) -> bool {
    let [_, kind, name] = question.split('/').collect::<Vec<_>>()[..] else { return false };

    let sources = [Source { name: file.to_owned(), text: std::fs::read_to_string(file).unwrap() }];
    let mut pods = unstructured(&sources).filter(|object| object["kind"] == "Pod");
    workload_kind(kind).is_none() || !pods.any(|pod| text(&pod["metadata"]["name"]).starts_with(name))
}

#[test]
#[ignore = "slow"]
fn every_source_gives_the_answer_of_the_file() {
    let sweep = Sweep::one_in(12);
    for file in sweep.select(stored_clusters()) {
        let file = file.to_str().unwrap();
        let dir = TestDir::new();
        let recording = record(&dir, file, &[], &[]);

        for answer in answers_about(file) {
            let command = answer.console_command();
            let output = console(&["-f", file], &[command]);
            assert!(answer.is_in(&output), "{file}: {command}: {:?}\n{output}", answer.codes());

            if is_named_by_no_pod(command, file) {
                let done = dir.run(&Vec::from_iter(command.split(' ').chain(["--rec", &recording])));
                if done.stderr.contains("is not in the input. The input is incomplete: workloads") {
                    continue;
                }
            }

            answer.assert_same_or_unknown(&["--rec", &recording]);
            let output = console(&["replay", &recording], &[command]);
            assert!(
                answer.is_in_or_unknown(&output),
                "replay of {file}: {command}: {:?}\n{output}",
                answer.codes()
            );
        }
    }
}

/// A cluster with a pod of an operator's resource, which is Pending.
const OPERATED: &str = "
{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: 4, pods: 9}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: orders-1, namespace: shop,
 ownerReferences: [{apiVersion: example.com/v1, kind: Database, name: orders, uid: d, controller: true}]},
 spec: {nodeSelector: {disk: nvme}, containers: [{name: c, image: i}]}}
";

#[test]
fn the_resource_of_an_operator_can_be_named_as_pending_prints_it() {
    let dir = TestDir::with(&[("cluster.yaml", OPERATED)]);
    let file = dir.path().join("cluster.yaml");
    let source = ["-f", file.to_str().unwrap()];
    assert!(dir.run(&["pending", "-f", "cluster.yaml"]).stdout.contains("database/orders"));

    for name in ["database/orders", "shop/database/orders", "databases.example.com shop/orders"] {
        for question in ["explain", "fix"] {
            let answer = Answer::of(&format!("{question} {name}"), &source);
            assert_eq!(answer.codes(), ["node-selector"], "{question} {name}");

            let output = console(&source, &[answer.console_command()]);
            assert!(output.contains("disk=nvme"), "{question} {name}: {output}");
        }
    }
}

#[test]
fn the_console_explains_a_victim_of_its_own_scheduler() {
    let output = console(&["sandbox"], &[&["cycle"; 10][..], &["explain batch/nightly-1"]].concat());
    assert!(output.contains("nightly-1 was evicted") && output.contains("shop/checkout-3"), "{output}");
}

#[test]
fn recording_keeps_webhooks_and_the_reasons_of_containers() {
    let dir = TestDir::new();
    let recording = record(&dir, &stored("recording-forgets-webhook"), &[], &[]);
    let drain = Answer::of("whatif drain n1", &["--rec", &recording]).report;
    assert!(text(&drain["summary"]).contains("a webhook may reject pods"), "{drain}");

    let dir = TestDir::new();
    let recording = record(&dir, &stored("recording-hides-bound-pending-pod"), &[], &[]);
    for question in ["pending", "explain shop/api", "fix shop/api"] {
        assert_eq!(Answer::of(question, &["--rec", &recording]).codes(), ["image-pull"], "{question}");
    }
}

#[test]
fn recording_does_not_pass_a_workload_that_may_lack_pods() {
    let file = format!(
        "{}/tests/data/advice/fix-verified-without-the-quota/cluster.yaml",
        env!("CARGO_MANIFEST_DIR")
    );
    let dir = TestDir::new();
    assert_eq!(dir.run(&["explain", "shop/deployment/web", "-f", &file]).code, 1);

    let recording = record(&dir, &file, &[], &[]);
    let done = dir.run(&["explain", "shop/deployment/web", "--rec", &recording]);
    assert!(done.code == 3 && done.stdout.starts_with("INCONCLUSIVE: workloads not read"), "{done:?}");
}

#[test]
fn recording_does_not_replace_an_outdated_pod_with_a_copy() {
    let file = stored("stateful-set-with-larger-template");
    assert_eq!(Answer::of("whatif drain n1", &["-f", &file]).codes(), ["degraded"]);

    let dir = TestDir::new();
    let recording = record(&dir, &file, &[], &[]);
    assert_eq!(Answer::of("whatif drain n1", &["--rec", &recording]).codes(), ["unknown"]);
}

#[test]
fn recording_without_a_status_says_what_it_lacks() {
    let dir = TestDir::new();
    let redacted = record(&dir, &stored("recording-hides-bound-pending-pod"), &["--redact"], &[]);
    assert_eq!(Answer::of("pending", &["--rec", &redacted]).codes(), ["not-started"]);

    // It was recorded before headers had a status.
    let done = dir.run(&[
        "whatif",
        "drain",
        "n1",
        "--rec",
        &stored("recording-forgets-webhook").replace("cluster.yaml", "without-status.rec"),
    ]);
    assert!(done.code == 3 && done.stdout.contains("webhooks"), "{done:?}");
}

#[test]
fn recording_has_no_message_and_no_name_of_a_secret() {
    let event = |kind: &str, name: &str, reason: &str, source: &str, message: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: Event, metadata: {{name: {reason}, namespace: shop}}, type: Warning, reason: {reason}, \
             involvedObject: {{kind: {kind}, name: {name}, namespace: shop}}, source: {{component: {source}}}, message: '{message}'}}\n"
        )
    };
    let manifest = [
        std::fs::read_to_string(stored("recording-hides-bound-pending-pod")).unwrap(),
        event(
            "Pod",
            "api",
            "FailedMount",
            "kubelet",
            "MountVolume.SetUp failed for volume \"v\" : secret \"hunter2\" not found",
        ),
        event("Pod", "api", "FailedScheduling", "default-scheduler", "0/2 nodes are available: 2 hunter2."),
        event("Pod", "api", "NotTriggerScaleUp", "cluster-autoscaler", "hunter2"),
        event(
            "ReplicaSet",
            "web",
            "FailedCreate",
            "replicaset-controller",
            "failed calling webhook \"w\": hunter2",
        ),
    ];
    let dir = TestDir::with(&[("cluster.yaml", &manifest.concat())]);

    let recording = record(&dir, dir.path().join("cluster.yaml").to_str().unwrap(), &[], &[]);
    let recorded = std::fs::read_to_string(recording).unwrap();
    for code in ["FailedMount", "NotTriggerScaleUp", "unreachableWebhook"] {
        assert!(recorded.contains(code), "{code}: {recorded}");
    }
    assert!(!recorded.contains("hunter2"), "{recorded}");
}

#[test]
fn answer_is_unknown_if_it_depends_on_a_kind_that_may_not_be_listed() {
    let workloads = stored("workloads-forbidden-reads-as-healthy");
    let webhooks = std::fs::read_to_string(&workloads).unwrap().replace(
        "apps/v1, kind: Deployment, resource: deployments",
        "admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, resource: mutatingwebhookconfigurations",
    );
    let dir = TestDir::with(&[("webhooks.yaml", &webhooks)]);

    for (arguments, subject) in [
        (&["pending", "-f", &workloads][..], "workloads"),
        (&["fix", "deploy/web", "-f", &workloads], "workloads"),
        (&["whatif", "drain", "node-a", "-f", "webhooks.yaml"], "webhooks"),
    ] {
        let done = dir.run(arguments);
        assert!(
            done.code == 3 && done.stderr.contains(&format!("listing {subject} is forbidden")),
            "{done:?}"
        );
    }
}

#[test]
fn failing_webhook_whose_configuration_is_missing_may_reject_any_pod() {
    let done =
        TestDir::new().run(&["whatif", "drain", "node-a", "-f", &stored("drain-while-webhook-is-down")]);
    assert!(done.code == 3 && done.stderr.contains("policy.example.com"), "{done:?}");
}

#[test]
#[ignore = "slow"]
fn export_of_an_observed_recording_shows_no_prediction_as_a_state() {
    let recording = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/recordings/observed-1.34.rec.zst");
    let done = TestDir::new().run(&["recording", "export", "--svg", "--at", "60%", "--keys", "1", recording]);
    assert!(done.stdout.contains("scheduled") && !done.stdout.contains("Assumed"), "{done:?}");
}

#[test]
#[ignore = "slow"]
fn all_commands_agree_with_run_on_every_pod_of_the_sample() {
    let ask = |question: &str| Answer::of(question, &["--sample"]);
    let pending = ask("pending").report;
    let listed_cause = |key: &str| {
        let mut pods =
            items(&pending["groups"]).flat_map(|group| items(&group["pods"]).map(move |pod| (group, pod)));
        let found =
            pods.find(|(group, pod)| format!("{}/{}", text(&group["namespace"]), text(&pod["name"])) == key);
        text(&found.unwrap().1["cause"]["code"])
    };
    // The node is schedulable already, so this only lists the pods that stay Pending.
    let unchanged = ask("whatif uncordon a-1").report;

    let run = ask("run").report;
    assert_eq!(items(&run["pods"]).count(), 15);
    for result in items(&run["pods"]) {
        let pod = text(&result["pod"]);
        let is_bound = result["state"] == "bound";
        assert_eq!(items(&unchanged["pods"]).all(|it| it["pod"] != pod), is_bound, "{pod}");

        let cause = listed_cause(pod);
        assert_eq!(
            ["fits", "fits-by-preemption", "awaits-termination"].contains(&cause),
            is_bound,
            "{pod}: {cause}"
        );

        let expected = if matches!(cause, "fits" | "fits-by-preemption") { vec![] } else { vec![cause] };
        assert_eq!(ask(&format!("fix {pod}")).codes(), expected, "{pod}");

        assert_eq!(ask(&format!("explain {pod}")).codes(), expected, "{pod}");
    }
}

#[test]
#[ignore = "slow"]
fn explain_says_if_another_pod_takes_a_node_that_is_uncordoned() {
    let dir = TestDir::new();
    let after = dir.json_of(&["whatif", "uncordon", "b-4", "--sample"]);
    let winner = text(&items(&after["pods"]).find(|it| it["to"] == "b-4").unwrap()["pod"]);

    for command in ["explain", "fix"] {
        let report = dir.run(&[command, "shop/legacy-1", "--sample"]).stdout;
        assert!(report.contains("Uncordoning is not enough") && report.contains(winner), "{report}");
    }
}

const NODE_WITH_4_CPUS: &str =
    "{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: 4, pods: 9}}}\n";

fn pod_requesting(cpu: u8, metadata: &str, spec: &str) -> String {
    format!(
        "---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {metadata}}}, \
         spec: {{{spec}, containers: [{{name: c, image: i, resources: {{requests: {{cpu: {cpu}}}}}}}]}}}}\n"
    )
}

#[test]
#[ignore = "slow"]
fn no_command_promises_the_room_that_another_pending_pod_takes() {
    let terminating = "old, deletionTimestamp: '2025-01-01T00:00:20Z', deletionGracePeriodSeconds: 30";

    // The pod `first` gets the free room, or else that of the terminating pod.
    for (old, priority, cpu, cause, stays_pending) in [
        ("old", 9, 2, Some("full"), true),
        ("old", 0, 2, None, false),
        (terminating, 9, 2, Some("awaits-termination"), false),
        (terminating, 9, 4, Some("full"), true),
    ] {
        let manifest = [
            NODE_WITH_4_CPUS.to_owned(),
            pod_requesting(cpu, old, &format!("nodeName: n1, priority: {priority}")),
            pod_requesting(cpu, "first, namespace: other", "priority: 2"),
            pod_requesting(cpu, "second", "priority: 1"),
        ];
        let dir = TestDir::with(&[("cluster.yaml", &manifest.concat())]);
        let file = dir.path().join("cluster.yaml");
        let source = ["-f", file.to_str().unwrap()];
        let case = format!("{old}, {cpu} cpu");

        let run = Answer::of("run", &source).report;
        let result = items(&run["pods"]).find(|it| it["pod"] == "default/second").unwrap();
        assert_eq!(result["state"] != "bound", stays_pending, "{case}");

        let listed = Answer::of("pending -n default", &source);
        assert_eq!(listed.codes(), [cause.unwrap_or("fits")], "{case}");

        let explained = Answer::of("explain default/second", &source);
        assert_eq!(explained.codes(), Vec::from_iter(cause), "{case}");
        let output = console(&source, &[explained.console_command()]);
        assert!(explained.is_in(&output), "{case}: {output}");

        let done = dir.run(&["explain", "default/second", "-f", "cluster.yaml"]);
        assert_eq!(done.stdout.contains("stays Pending"), stays_pending, "{case}: {done:?}");
        assert_eq!(
            done.stdout.contains("take the room first: other/first"),
            cause.is_some(),
            "{case}: {done:?}"
        );
        assert_eq!(done.code, i32::from(cause.is_some()), "{case}");
    }
}

#[test]
fn each_terminating_pod_makes_room_for_one_pending_pod() {
    let terminating = "deletionTimestamp: '2025-01-01T00:00:20Z', deletionGracePeriodSeconds: 30";
    let manifest = [
        NODE_WITH_4_CPUS.to_owned(),
        pod_requesting(4, &format!("old-1, {terminating}"), "nodeName: n1, priority: 9"),
        format!("---\n{}", NODE_WITH_4_CPUS.replace("n1", "n2")),
        pod_requesting(4, &format!("old-2, {terminating}"), "nodeName: n2, priority: 9"),
        pod_requesting(4, "first", "priority: 3"),
        pod_requesting(4, "second", "priority: 2"),
        pod_requesting(4, "third", "priority: 1"),
    ];
    let dir = TestDir::with(&[("cluster.yaml", &manifest.concat())]);

    let report = dir.json_of(&["pending", "-f", "cluster.yaml"]);
    let causes: Vec<(&str, &str)> = items(&report["groups"])
        .map(|it| (text(&it["workload"]["name"]), text(&it["cause"]["code"])))
        .collect();
    assert_eq!(
        causes,
        [("third", "full"), ("first", "awaits-termination"), ("second", "awaits-termination")]
    );
}

/// Generates pods that compete for one node, so that no tie between nodes decides anything.
fn competing_pods(seed: u64) -> String {
    let mut rng = Rng::new(seed);
    let mut manifest = NODE_WITH_4_CPUS.replace("cpu: 4", "cpu: 8");

    let terminating = "old, deletionTimestamp: '2025-01-01T00:00:20Z', deletionGracePeriodSeconds: 30";
    for (metadata, priority) in [(terminating, 9), ("victim", 0)] {
        let cpu = rng.below(4) as u8;
        manifest += &pod_requesting(cpu, metadata, &format!("nodeName: n1, priority: {priority}"));
    }

    for index in 0..4 {
        let cpu = 1 + rng.below(4) as u8;
        let metadata = format!("p{index}, namespace: ns{}", index % 2);
        manifest += &pod_requesting(cpu, &metadata, &format!("priority: {}", 3 - index));
    }
    manifest
}

#[test]
#[ignore = "slow"]
fn pending_and_explain_agree_with_run_on_competing_pods() {
    let sweep = Sweep::one_in(12);
    for seed in sweep.select(0..60) {
        let manifest = competing_pods(seed);
        let dir = TestDir::with(&[("cluster.yaml", &manifest)]);
        let ask = |question: &[&str]| dir.json_of(&[question, &["-f", "cluster.yaml"]].concat());
        let all = ask(&["pending"]);

        for result in items(&ask(&["run"])["pods"]) {
            let pod = text(&result["pod"]);
            let (namespace, name) = pod.split_once('/').unwrap();
            let cause_in = |report: &Value| {
                let group = items(&report["groups"]).find(|group| group["workload"]["name"] == name);
                group.map(|group| group["cause"].clone())
            };
            let Some(cause) = cause_in(&all) else { continue };
            let code = text(&cause["code"]);

            let gets_node = code.starts_with("fits") || code == "awaits-termination";
            // A pod that is gone was bound, and preempted later.
            assert_eq!(gets_node, result["state"] != "pending", "{pod}: {code}\n{manifest}");
            assert_eq!(
                cause_in(&ask(&["pending", "-n", namespace])).as_ref(),
                Some(&cause),
                "{pod}\n{manifest}"
            );

            let explained = &ask(&["explain", pod])["diagnosis"]["cause"];
            let expected = if code.starts_with("fits") { &Value::Null } else { &cause["code"] };
            assert_eq!(explained["code"], *expected, "{pod}\n{manifest}");
        }
    }
}

#[test]
fn explain_of_a_workload_counts_the_replicas_that_do_not_fit_together() {
    let deployment = |replicas: u8| {
        format!(
            "{NODE_WITH_4_CPUS}---\n{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{replicas: {replicas}, \
             selector: {{matchLabels: {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}}}, \
             spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: 1}}}}}}]}}}}}}}}\n"
        )
    };
    let terminating = "old, deletionTimestamp: '2025-01-01T00:00:20Z', deletionGracePeriodSeconds: 30";
    let rollout = deployment(4) + &pod_requesting(2, terminating, "nodeName: n1, priority: 9");
    let dir = TestDir::with(&[
        ("four.yaml", &deployment(4)),
        ("six.yaml", &deployment(6)),
        ("rollout.yaml", &rollout),
    ]);

    assert_eq!(dir.run(&["explain", "deploy/web", "-f", "four.yaml"]).code, 0);

    let done = dir.run(&["explain", "deploy/web", "-f", "six.yaml"]);
    assert!(done.code == 1 && done.stdout.starts_with("2 of 6 pods of deploy/web stay Pending"), "{done:?}");

    let done = dir.run(&["explain", "deploy/web", "-f", "rollout.yaml"]);
    assert!(done.stdout.starts_with("2 of 4 pods of deploy/web are delayed"), "{done:?}");
}

/// kube-scheduler v1.34.3 bound the pod after 5m26s.
#[test]
fn simulation_waits_for_the_flush_that_schedules_a_pod() {
    let [cluster, web, db] = ["cluster", "web", "db"].map(|name| {
        stored("simulation-stops-before-the-flush").replace("cluster.yaml", &format!("{name}.yaml"))
    });
    let source = ["-f", &cluster, "--kubernetes-version", "1.34.3"];

    let report = TestDir::new().json_of(&[&["whatif", "add", &web, "add", &db], &source[..]].concat());
    assert_eq!(report["verdict"], "rolls-out");
    let missed = &report["missedRequeue"];
    assert!((300..=330).contains(&missed["seconds"].as_u64().unwrap()), "{missed}");
    assert!(text(&missed["message"]).contains("after the binding of Pod"), "{missed}");

    let commands =
        [&format!("apply {web}"), "cycle", &format!("apply {db}"), "run to pod ~ web && point == Bind"];
    let output = console(&source, &commands);
    assert!(output.contains("Bind") && !output.contains("nothing to schedule"), "{output}");
}

#[test]
fn budget_counts_a_pod_that_is_scheduled_before_the_drain() {
    let file = stored("budget-ignores-newly-scheduled-pod");
    assert_eq!(Answer::of("whatif drain n2 --run", &["-f", &file]).codes(), ["safe"]);
    assert_ne!(Answer::of("whatif upgrade -l pool=main", &["-f", &file]).codes(), ["blocked"]);

    let commands = ["run outcome", "advance 5m", "run outcome"];
    let output = console(&["-f", &file], &[&commands[..], &["whatif drain n2"]].concat());
    assert!(output.contains("\nSAFE"), "{output}");

    let dir = TestDir::new();
    let recording = record(&dir, &file, &[], &commands);
    assert_eq!(Answer::of("pending", &["--rec", &recording]).codes(), [""; 0]);
    assert_eq!(Answer::of("whatif drain n2", &["--rec", &recording]).codes(), ["safe"]);
}

/// The disruption controller sets `disruptionsAllowed` to 0 when it cannot sync a budget, and leaves the counts.
#[test]
fn budget_that_has_failed_to_sync_allows_nothing_when_another_pod_is_scheduled() {
    let manifest = std::fs::read_to_string(stored("budget-ignores-newly-scheduled-pod")).unwrap();
    let failed =
        manifest.replace("currentHealthy: 1, desiredHealthy: 1", "currentHealthy: 2, desiredHealthy: 1");
    let dir = TestDir::with(&[("cluster.yaml", &failed)]);

    assert_eq!(dir.json_of(&["whatif", "drain", "n2", "--run", "-f", "cluster.yaml"])["verdict"], "blocked");
}

#[test]
fn whatif_does_not_count_on_a_held_pod_however_young_it_is() {
    const CREATED: &str = "creationTimestamp: '2026-03-02T09:00:00Z'";
    let cluster = |reason: &str| {
        format!(
            "{{apiVersion: v1, kind: Node, metadata: {{name: n1, uid: node-1, resourceVersion: '1', {CREATED}}}, \
             spec: {{unschedulable: true}}, status: {{allocatable: {{cpu: 4, pods: 9}}}}}}\n---\n\
             {{apiVersion: v1, kind: Pod, metadata: {{name: web, uid: pod-1, resourceVersion: '1', {CREATED}}}, \
             spec: {{containers: [{{name: c, image: i}}]}}, \
             status: {{phase: Pending, conditions: [{{type: PodScheduled, status: 'False', reason: {reason}}}]}}}}\n"
        )
    };
    let dir = TestDir::with(&[
        ("held.yaml", &cluster("HeldByOperator")),
        ("rejected.yaml", &cluster("Unschedulable")),
    ]);

    assert_eq!(dir.run(&["whatif", "uncordon", "n1", "-f", "rejected.yaml"]).code, 0);

    let done = dir.run(&["whatif", "uncordon", "n1", "-f", "held.yaml"]);
    assert!(done.code == 3 && done.stderr.contains("default/web is stuck: held"), "{done:?}");
}

#[test]
#[ignore = "slow"]
fn a_change_has_one_syntax_on_the_command_line_in_whatif_and_as_a_command() {
    let file = stored("budget-ignores-newly-scheduled-pod");
    // Each change has its name in a report, and a part of the console's reply.
    for (change, name, reply) in [
        ("drain n1 --ignore-daemonsets", "drain n1", "n1"),
        ("drain -l kubernetes.io/hostname=n1", "drain -l kubernetes.io/hostname=n1", "n1"),
        ("drain --selector=kubernetes.io/hostname=n1", "drain -l kubernetes.io/hostname=n1", "n1"),
        ("scale deployment/api -n lab --replicas=3", "scale deployment/api in lab to 3", "scaled"),
        ("rollout restart deploy api", "restart deployment/api", "restarted"),
        ("remove node/n1", "remove n1", "n1"),
        ("upgrade n1 --surge=2", "upgrade n1 --surge 2", "1 node"),
        ("add 2 like n1", "add 2 like n1", "2 nodes like"),
        ("down n1", "node n1 down", "n1"),
        ("label nodes n1 pool=other --overwrite", "label n1 pool=other", "labeled"),
    ] {
        let answer = Answer::of(&format!("whatif {change}"), &["-f", &file]);
        assert_eq!(answer.report["changes"][0], name);

        for command in [answer.console_command(), &format!("{change} --dry-run")] {
            let output = console(&["-f", &file], &[command]);
            assert!(answer.is_in(&output), "{command}: {output}");
        }
        let output = console(&["-f", &file], &[change]);
        assert!(output.contains(reply) && !output.contains("error"), "{change}: {output}");
    }
}

#[test]
fn a_flag_that_is_not_simulated_is_named_everywhere() {
    let file = stored("budget-ignores-newly-scheduled-pod");
    for flag in ["--timeout", "--pod-selector"] {
        let notice = format!("{flag} is not simulated");
        assert!(
            TestDir::new().run(&["whatif", "drain", "n1", flag, "5m", "-f", &file]).stderr.contains(&notice)
        );

        for prefix in ["whatif ", ""] {
            let done =
                TestDir::new().run_with(&["-f", &file, "--plain"], format!("{prefix}drain n1 {flag} 5m\n"));
            assert!(done.stdout.contains(&notice), "{done:?}");
        }
    }
}

#[test]
fn console_takes_quotes_and_several_changes_and_ignores_no_flag() {
    let file = stored("budget-ignores-newly-scheduled-pod");
    for (command, expected) in [
        ("whatif drain -l 'kubernetes.io/hostname in (n1)'", "SAFE: no pod has to be evicted"),
        ("drain n2 cordon n3", "budgets hold back 1 eviction"),
        ("taint n1", "expected taint NODE"),
        ("apply web.yaml -n lab", "set metadata.namespace"),
    ] {
        let done = TestDir::new().run_with(&["-f", &file, "--plain"], format!("{command}\n"));
        assert!(done.stdout.contains(expected), "{done:?}");
    }
}
