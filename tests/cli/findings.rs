//! How a diagnosis goes beyond its cause: by the age of a wait, by comparing another object, and along a chain.

use serde_json::{Value, json};

use super::TestDir;
use super::remedies::{dump, edited, fixes, kinds, run, strings};

const NOW: &str = "2026-03-01T12:00:00Z";

/// Returns a dump of these objects, which was captured at [`NOW`].
fn snapshot(objects: &[Value]) -> String {
    let listed =
        |kind, resource| json!({"apiVersion": "v1", "kind": kind, "resource": resource, "outcome": "Listed"});
    let header = json!({
        "apiVersion": "schedscope.dev/v1", "kind": "ClusterDump", "serverVersion": "v1.36.3", "capturedAt": NOW,
        "redacted": false, "resources": [listed("Pod", "pods"), listed("Node", "nodes")],
    });

    std::iter::once(&header).chain(objects).map(Value::to_string).collect::<Vec<_>>().join("\n---\n")
}

/// Returns the time that is this many minutes, up to 59, before [`NOW`].
fn minutes_ago(minutes: u32) -> String {
    format!("2026-03-01T11:{:02}:00Z", 60 - minutes)
}

fn node(joined: &str, taints: &Value) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": {"name": "n1", "uid": "n1", "creationTimestamp": joined, "labels": {"kubernetes.io/hostname": "n1"}},
        "spec": {"taints": taints},
        "status": {"allocatable": {"cpu": "2", "pods": "9"}, "conditions": [{"type": "Ready", "status": "True"}]},
    })
}

/// Returns a pod that the scheduler has rejected.
fn pod(namespace: &str, name: &str, spec: &Value) -> Value {
    let mut spec = spec.clone();
    spec["containers"] = json!([{"name": "c", "image": "i"}]);

    let rejected = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable"});
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {
            "namespace": namespace, "name": name, "uid": name, "labels": {"app": name},
            "creationTimestamp": minutes_ago(50),
        },
        "spec": spec,
        "status": {"phase": "Pending", "conditions": [rejected]},
    })
}

fn instructions(report: &Value) -> String {
    strings(&report["nextSteps"], "message").join("\n")
}

/// Returns the dump whose scale-up has lasted for 20 minutes, with changes to the text of the autoscaler's status.
fn scale_up(changes: &[(&str, &str)]) -> String {
    edited(&dump("scale-up-never-registers"), "ConfigMap", |map| {
        let status = map["data"]["status"].as_str().unwrap_or_default().to_owned();
        map["data"]["status"] = json!(changes.iter().fold(status, |text, (from, to)| text.replace(from, to)));
    })
}

#[test]
#[ignore = "slow"]
fn a_scale_up_is_coming_then_late_and_then_a_fault() {
    let answer = |began: &str, n_lost: u32| {
        let lost = format!("longUnregistered={n_lost}");
        let report =
            fixes("deploy/web -n shop", &scale_up(&[("08:14:40", began), ("longUnregistered=1", &lost)]));
        let pool = &report["pools"][0];
        format!("{} {}", pool["answer"].as_str().unwrap(), pool["reason"].as_str().unwrap())
    };

    assert_eq!(answer("08:34:00", 0), "is-coming requested");
    assert_eq!(answer("08:27:00", 0), "unknown not-registered");
    assert_eq!(answer("08:14:40", 0), "cannot-come not-registered");
    assert_eq!(answer("08:34:00", 4), "unknown not-registered");
}

#[test]
fn a_group_whose_nodes_keep_joining_is_not_at_fault() {
    let busy = edited(&scale_up(&[]), "Node", |node| {
        node["metadata"]["creationTimestamp"] = json!("2026-12-31T08:33:00Z");
    });

    assert_eq!(strings(&fixes("deploy/web -n shop", &busy)["pools"], "answer"), ["is-coming"]);
}

#[test]
fn an_autoscaler_that_does_not_act_is_a_fault_with_the_command_for_its_log() {
    let report = fixes("batch/fold-7wzcl", &dump("overdue-node-shown-as-can-come"));

    assert_eq!(strings(&report["pools"], "answer"), ["unknown"]);
    assert_eq!(
        strings(&report["nextSteps"], "command"),
        ["kubectl logs -l app.kubernetes.io/name=karpenter -n kube-system --tail=200"]
    );
}

#[test]
fn a_startup_taint_is_waited_for_only_while_the_node_is_new() {
    let taints = json!([{"key": "node.cilium.io/agent-not-ready", "effect": "NoSchedule"}]);
    let mut agent = pod("kube-system", "cilium-x", &json!({"nodeName": "n1"}));
    agent["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "cilium", "uid": "ds", "controller": true}]);
    agent["status"] = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "False"}]});
    let after = |minutes| {
        let objects = [node(&minutes_ago(minutes), &taints), agent.clone(), pod("shop", "web", &json!({}))];
        fixes("shop/web", &snapshot(&objects))
    };

    assert_eq!(strings(&after(1)["nextSteps"], "actor"), ["controller"]);
    assert_eq!(after(1)["outcome"], "wait");
    assert!(instructions(&after(30)).starts_with("Fix kube-system/cilium-x first"));
}

#[test]
fn a_preemption_is_a_fault_once_its_victim_outlasts_the_grace_period() {
    let requests = json!({"requests": {"cpu": "2"}});
    let mut urgent = pod("shop", "urgent", &json!({"priority": 9}));
    urgent["spec"]["containers"][0]["resources"] = requests.clone();
    urgent["status"]["nominatedNodeName"] = json!("n1");

    let after = |minutes| {
        let mut victim = pod("shop", "batch", &json!({"nodeName": "n1"}));
        victim["spec"]["containers"][0]["resources"] = requests.clone();
        victim["metadata"]["deletionTimestamp"] = json!(minutes_ago(minutes));
        victim["metadata"]["finalizers"] = json!(["example.com/cleanup"]);
        victim["status"] = json!({"phase": "Running"});
        fixes("shop/urgent", &snapshot(&[node(&minutes_ago(59), &json!([])), victim, urgent.clone()]))
    };

    assert_eq!(strings(&after(1)["nextSteps"], "actor"), ["controller"]);
    assert!(instructions(&after(30)).contains("the finalizer example.com/cleanup"));
}

#[test]
fn a_job_joins_the_pod_that_has_its_volume() {
    let cluster = dump("job-must-join-its-volume");
    let report = fixes("team/bot-backup-29970000-dx5rs", &cluster);

    assert_eq!(kinds(&report), ["join-pod+add-toleration"]);
    assert!(!strings(&report["fixes"][0]["consequences"], "code").contains(&"restarts"), "{report}");

    let text = run("explain team/bot-backup-29970000-dx5rs", &cluster).stdout;
    assert!(text.contains("lacks the nodeSelector example.com/nodepool=agents and a toleration"), "{text}");
}

#[test]
fn a_rollback_comes_first_and_the_downtime_of_other_workloads_last() {
    let report = fixes("deploy/repo-server -n argocd --max 9", &dump("new-revision-raised-the-request"));

    assert_eq!(kinds(&report), ["roll-back", "add-nodes", "set-request", "evict+evict"]);
    assert_eq!(
        report["fixes"][0]["commands"],
        json!(["kubectl rollout undo deployment repo-server -n argocd --to-revision=1"])
    );
    assert_eq!(strings(&report["fixes"][0]["consequences"], "code"), ["reverts-release", "managed"]);
}

#[test]
fn a_revision_with_the_same_request_is_no_rollback() {
    let cluster = edited(&dump("new-revision-raised-the-request"), "ReplicaSet", |set| {
        if set["metadata"]["name"].as_str().unwrap().starts_with("repo-server") {
            set["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"] = json!("1678m");
        }
    });

    let report = fixes("argocd/repo-server-b575484b7-hb82g", &cluster);
    assert!(!kinds(&report).is_empty() && !kinds(&report).contains(&"roll-back".to_owned()), "{report}");
}

#[test]
fn a_webhook_that_has_been_relaxed_is_waited_for() {
    let cluster = edited(&dump("webhook-blocks-network-plugin"), "MutatingWebhookConfiguration", |it| {
        it["webhooks"][0]["failurePolicy"] = json!("Ignore");
    });

    let text = run("fix deploy/injector -n mesh", &cluster).stdout;
    assert!(text.contains("no longer rejects pods") && !text.contains("cycle"), "{text}");
}

#[test]
fn a_rollback_is_only_advice_if_the_input_lacks_the_revisions() {
    let cluster = edited(&dump("new-revision-raised-the-request"), "ReplicaSet", |set| drop(set.take()));
    let report = fixes("argocd/repo-server-b575484b7-hb82g", &cluster);

    assert!(!kinds(&report).contains(&"roll-back".to_owned()), "{report}");
    assert!(instructions(&report).contains("kubectl rollout undo"), "{report}");
}

#[test]
fn an_image_without_a_variant_is_compared_with_the_platform_of_its_node() {
    let report = fixes("db/pg-0", &dump("image-fails-on-windows-node"));

    assert_eq!(
        instructions(&report),
        "Set the nodeSelector kubernetes.io/os=linux, or build the image for windows/amd64."
    );
}

#[test]
fn a_daemon_set_rollout_names_the_nodes_that_use_up_its_allowance() {
    let release = include_str!("../data/advice/rollout-daemonset-unreachable-nodes/release.yaml");
    let cluster = dump("rollout-daemonset-unreachable-nodes");
    let dir = TestDir::with(&[("cluster.yaml", &cluster), ("release.yaml", release)]);

    let text = dir.run(&["whatif", "apply", "release.yaml", "-f", "cluster.yaml"]).stdout;
    assert!(text.starts_with("STALLS") && text.contains("nodes that are not ready: n2, n4"), "{text}");
}

#[test]
fn a_pod_without_its_nodes_shows_the_setting_that_the_scheduler_blames() {
    let done =
        run("explain ingress-nginx-controller-578bb58867-4tmbg", &dump("pod-alone-shows-its-selector"));

    assert_eq!(done.code, 3);
    assert!(done.stdout.contains("rejects nodes for the nodeSelector ingress-ready=true"), "{done:?}");
}

#[test]
fn each_member_of_a_cycle_and_each_symptom_gets_the_same_way_out() {
    let cluster = dump("webhook-blocks-network-plugin");

    for subject in ["ds/aws-node -n kube-system", "deploy/injector -n mesh", "deploy/gateway -n mesh"] {
        let text = run(&format!("fix {subject}"), &cluster).stdout;
        assert!(text.contains("This is a cycle: "), "{text}");
        assert!(
            text.contains("In the MutatingWebhookConfiguration mesh-injector-cfg, exempt kube-system"),
            "{text}"
        );
    }
    assert!(run("pending", &cluster).stdout.contains("Next: schedscope explain ds/aws-node"));
}

#[test]
fn the_console_answers_for_a_workload_without_pods() {
    let file = "tests/data/advice/webhook-blocks-network-plugin/cluster.yaml";
    let file = std::path::absolute(file).unwrap();

    for question in ["fix ds/aws-node", "explain ds kube-system/aws-node", "fix deploy/injector"] {
        let shown = crate::support::answer::console(&["-f", file.to_str().unwrap()], &[question]);
        assert!(shown.contains("This is a cycle: ") && shown.contains("mesh-injector-cfg"), "{shown}");
    }
}

#[test]
fn a_provider_that_does_not_tolerate_its_own_taint_is_a_cycle() {
    let key = "node.cloudprovider.kubernetes.io/uninitialized";
    let cluster = snapshot(&[
        node(&minutes_ago(1), &json!([{"key": key, "value": "true", "effect": "NoSchedule"}])),
        pod("kube-system", "cloud-controller-manager", &json!({})),
        pod("shop", "web", &json!({})),
    ]);

    for subject in ["shop/web", "kube-system/cloud-controller-manager"] {
        let expected = format!("Add a toleration for {key} to pod/cloud-controller-manager.");
        assert_eq!(instructions(&fixes(subject, &cluster)), expected);
    }
}

#[test]
fn pods_that_require_each_other_are_a_cycle() {
    let next_to = |name: &str| {
        let term =
            json!({"labelSelector": {"matchLabels": {"app": name}}, "topologyKey": "kubernetes.io/hostname"});
        json!({"affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}})
    };
    let cluster = snapshot(&[
        node(&minutes_ago(59), &json!([])),
        pod("shop", "a", &next_to("b")),
        pod("shop", "b", &next_to("a")),
    ]);

    let text = run("explain shop/a", &cluster).stdout;
    assert!(
        text.contains("pod/a needs a running pod from pod/b, and pod/b needs a running pod from pod/a"),
        "{text}"
    );
}

#[test]
fn a_recording_does_not_take_a_provider_without_pods_for_absent() {
    let dir = TestDir::with(&[("cluster.yaml", &dump("webhook-blocks-network-plugin"))]);
    let [file, recording] =
        ["cluster.yaml", "session.rec"].map(|it| dir.path().join(it).display().to_string());
    crate::support::answer::console(&["-f", &file, "--record", &recording], &[]);

    let text = dir.run(&["fix", "mesh/server-0", "--rec", &recording]).stdout;
    assert!(text.contains("The workloads were not read") && !text.contains("Install a network"), "{text}");
}
