//! Tests for whether Karpenter or cluster-autoscaler adds a node. The rules are those of their documentation, and the
//! messages and statuses have the forms that they write.

use serde_json::{Value, json};

use super::{RunOutput, TestDir};

const NOW: &str = "2026-03-01T12:00:00Z";
const MINUTE_AGO: &str = "2026-03-01T11:59:00Z";
const HOUR_AGO: &str = "2026-03-01T11:00:00Z";
const ZONE: &str = "topology.kubernetes.io/zone";
const EKS_GROUP: &str = "eks-apps-8ac09a28-288f-6ab0-5ff3-f759aa3af27a";

fn merge(object: &mut Value, patch: Value) {
    match patch {
        Value::Object(fields) => fields.into_iter().for_each(|(key, value)| merge(&mut object[key], value)),
        value => *object = value,
    }
}

/// The objects of a dump.
#[derive(Clone)]
struct Cluster(Vec<Value>);

impl Cluster {
    /// Returns a full node with the pod `web-a`, and the Pending pod `web-b` of the same ReplicaSet.
    fn new(node: &str, mut labels: Value) -> Self {
        merge(
            &mut labels,
            json!({ZONE: "a", "kubernetes.io/hostname": node, "node.kubernetes.io/instance-type": "m5.large"}),
        );
        let size = json!({"cpu": "2", "memory": "8Gi", "pods": "29"});
        let ready = json!({"type": "Ready", "status": "True"});
        let spec = json!({"containers": [{"name": "c", "image": "web:1", "resources": {"requests": {"cpu": "1500m"}}}]});
        let template = json!({"metadata": {"labels": {"app": "web"}}, "spec": spec});
        let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "web", "controller": true});
        let mut pod = template.clone();
        merge(&mut pod, json!({"metadata": {"ownerReferences": [owner]}}));
        let rejected = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable"});
        Self(Vec::new())
            .with("v1", "Node", node, json!({"metadata": {"labels": labels}, "status": {"capacity": size, "allocatable": size, "conditions": [ready]}}))
            .with("apps/v1", "ReplicaSet", "web", json!({"spec": {"replicas": 2, "selector": {"matchLabels": {"app": "web"}}, "template": template}}))
            .with("v1", "Pod", "web-a", pod.clone())
            .with("v1", "Pod", "web-b", pod)
            .patch("web-a", json!({"spec": {"nodeName": node}, "status": {"phase": "Running"}}))
            .patch("web-b", json!({"status": {"phase": "Pending", "conditions": [rejected]}}))
    }

    /// The node `n1` is in the NodePool `general`.
    fn karpenter() -> Self {
        let class = json!({"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"});
        let pool = json!({
            "spec": {"template": {"spec": {"nodeClassRef": class, "requirements": []}}},
            "status": {"conditions": [{"type": "Ready", "status": "True"}]},
        });
        Self::new("n1", json!({"karpenter.sh/nodepool": "general", "karpenter.sh/initialized": "true"})).with(
            "karpenter.sh/v1",
            "NodePool",
            "general",
            pool,
        )
    }

    /// The node `n1` is in a managed node group of EKS.
    fn eks(target: u32, max: u32, scale_up: &str) -> Self {
        Self::new("n1", json!({"eks.amazonaws.com/nodegroup": "apps"}))
            .status(&yaml_status(EKS_GROUP, target, max, scale_up))
    }

    fn with(mut self, version: &str, kind: &str, name: &str, fields: Value) -> Self {
        let metadata = json!({"name": name, "uid": name, "creationTimestamp": NOW});
        self.0.push(json!({"apiVersion": version, "kind": kind, "metadata": metadata}));
        self.patch(name, fields)
    }

    fn without(mut self, name: &str) -> Self {
        self.0.retain(|it| it["metadata"]["name"] != name);
        self
    }

    fn patch(mut self, name: &str, patch: Value) -> Self {
        merge(self.0.iter_mut().find(|it| it["metadata"]["name"] == name).unwrap(), patch);
        self
    }

    /// Patches the spec of the template and of the Pending pod.
    fn pod_spec(self, spec: &Value) -> Self {
        self.patch("web", json!({"spec": {"template": {"spec": spec}}})).patch("web-b", json!({"spec": spec}))
    }

    fn node_template(self, spec: &Value) -> Self {
        self.patch("general", json!({"spec": {"template": {"spec": spec}}}))
    }

    fn cpu_limit(self, limit: &str) -> Self {
        self.patch("general", json!({"spec": {"limits": {"cpu": limit}}}))
    }

    fn status(self, text: &str) -> Self {
        let name = "cluster-autoscaler-status";
        self.without(name).with(
            "v1",
            "ConfigMap",
            name,
            json!({"metadata": {"namespace": "kube-system"}, "data": {"status": text}}),
        )
    }

    fn event(self, [source, reason, message]: [&str; 3], at: &str) -> Self {
        let fields = json!({
            "involvedObject": {"apiVersion": "v1", "kind": "Pod", "name": "web-b"},
            "source": {"component": source}, "reason": reason, "message": message, "lastTimestamp": at,
        });
        self.with("v1", "Event", reason, fields)
    }

    /// Adds the NodeClaim `general-x`, which has not reached the condition `awaited`.
    fn claim(self, awaited: &str, reason: &str, created: &str) -> Self {
        let reached = ["Launched", "Registered"].into_iter().take_while(|it| *it != awaited);
        let mut conditions: Vec<Value> = reached.map(|it| json!({"type": it, "status": "True"})).collect();
        conditions.push(
            json!({"type": awaited, "status": "Unknown", "reason": reason, "message": "token hunter2"}),
        );
        let metadata = json!({"labels": {"karpenter.sh/nodepool": "general"}, "creationTimestamp": created});
        self.with(
            "karpenter.sh/v1",
            "NodeClaim",
            "general-x",
            json!({"metadata": metadata, "status": {"conditions": conditions}}),
        )
    }

    /// Leaves only the running pod.
    fn settled(self) -> Self {
        self.without("web-b").patch("web", json!({"spec": {"replicas": 1}}))
    }

    /// Adds `n2`, an empty copy of the first node in another zone.
    fn second_node(self) -> Self {
        let mut copy = self.0[0].clone();
        merge(
            &mut copy,
            json!({"metadata": {"name": "n2", "uid": "n2", "labels": {"kubernetes.io/hostname": "n2", ZONE: "b"}}}),
        );
        self.with("v1", "Node", "n2", copy)
    }

    /// Runs `web-b` on `n2`.
    fn two_full_nodes(self) -> Self {
        let running = json!({"spec": {"nodeName": "n2"}, "status": {"phase": "Running", "conditions": []}});
        self.second_node().patch("web-b", running)
    }

    fn verdict(&self, change: &str) -> Value {
        self.json(&format!("whatif {change}"))["verdict"].take()
    }

    /// Adds Karpenter's Event for a NodePool that can launch nothing.
    fn without_types(self, at: &str) -> Self {
        let reason = "NoCompatibleInstanceTypes";
        let pool = json!({"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "name": "general"});
        self.event(
            [
                "karpenter",
                reason,
                "NodePool requirements filtered out all compatible available instance types",
            ],
            at,
        )
        .patch(reason, json!({"type": "Warning", "involvedObject": pool}))
    }

    /// Returns whether `web-b` is scheduled once the NodePool of another cluster is applied.
    fn is_fixed_by(&self, other: &Self) -> bool {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, other.0[4].to_string()).unwrap();
        let report = self.json(&format!("whatif apply {}", file.path().display()));
        assert!(!report["messages"].to_string().contains("skipped"), "{report}");
        report["pods"][0]["outcome"] == "scheduled"
    }

    fn run(&self, command: &str) -> RunOutput {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": self.0}).to_string();
        TestDir::with(&[("c.json", &list)])
            .run(&command.split(' ').chain(["-f", "c.json"]).collect::<Vec<_>>())
    }

    fn json(&self, command: &str) -> Value {
        let done = self.run(&format!("{command} -o json"));
        serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"))
    }

    /// Returns each pool's answer for `web-b` with its reason, on which `pending` and `explain` must agree.
    #[track_caller]
    fn answers(&self) -> String {
        let [listed, explained] =
            [&self.json("pending -n default")["groups"][0], &self.json("explain web-b")["diagnosis"]]
                .map(|it| it["pools"].as_array().cloned().unwrap_or_default());
        assert_eq!(listed, explained);
        listed
            .iter()
            .map(|it| format!("{} {}", it["answer"], it["reason"]).replace('"', ""))
            .collect::<Vec<_>>()
            .join(", ")
    }

    #[track_caller]
    fn assert_prints(&self, command: &str, expected: &str) {
        let done = self.run(command);
        assert!(done.stdout.contains(expected), "{}{}", done.stdout, done.stderr);
    }
}

fn yaml_status(group: &str, target: u32, max: u32, scale_up: &str) -> String {
    format!(
        "time: 2026-03-01 11:59:55.558615784 +0000 UTC
autoscalerStatus: Running
nodeGroups:
- name: {group}
  health:
    status: Healthy
    nodeCounts: {{registered: {{total: 1, ready: 1}}}}
    cloudProviderTarget: {target}
    minSize: 1
    maxSize: {max}
  scaleUp: {{status: {scale_up}}}"
    )
}

fn text_status(group: &str, target: u32, max: u32, scale_up: &str) -> String {
    format!(
        "Cluster-autoscaler status at 2026-03-01 11:59:55.546750398 +0000 UTC:
Cluster-wide:
  Health:      Healthy (ready=7 unready=0 (resourceUnready=0) notStarted=0 registered=7 longUnregistered=0)
  ScaleUp:     NoActivity (ready=7 registered=7)

NodeGroups:
  Name:        {group}
  Health:      Healthy (ready=1 registered=1 longUnregistered=0 cloudProviderTarget={target} (minSize=1, maxSize={max}))
               LastProbeTime:      2026-03-01 11:59:55.408724799 +0000 UTC m=+48988.192673876
  ScaleUp:     {scale_up} (ready=1 cloudProviderTarget={target})"
    )
}

const NOMINATED: [&str; 3] = ["karpenter", "Nominated", "Pod should schedule on: nodeclaim/general-x"];
const REFUSED: [&str; 3] =
    ["karpenter", "FailedScheduling", "Failed to schedule pod, no instance type has the required offering"];

#[test]
fn node_claim_is_coming_until_it_fails_or_is_late() {
    let nominated = || Cluster::karpenter().cpu_limit("2").event(NOMINATED, NOW);
    assert_eq!(nominated().answers(), "is-coming requested");
    assert_eq!(nominated().claim("Registered", "NodeNotFound", MINUTE_AGO).answers(), "is-coming requested");
    assert_eq!(
        nominated().claim("Launched", "LaunchFailed", MINUTE_AGO).answers(),
        "cannot-come nodeclaim-stuck"
    );
    let slow = nominated().claim("Registered", "NodeNotFound", "2026-03-01T11:50:00Z");
    assert_eq!(slow.answers(), "unknown nodeclaim-stuck");
    let late = nominated().claim("Initialized", "StartupTaintsExist", HOUR_AGO);
    late.assert_prints(
        "explain web-b",
        "because NodeClaim general-x is stuck at Initialized=Unknown (StartupTaintsExist).\n  Its message: token",
    );
    assert!(!late.run("explain web-b -o markdown").stdout.contains("hunter2"));
    let without_event = Cluster::karpenter().cpu_limit("2").claim("Registered", "NodeNotFound", MINUTE_AGO);
    assert_eq!(without_event.answers(), "is-coming requested");
}

#[test]
fn why_no_node_comes_is_the_cause_and_the_existing_nodes_follow() {
    let full = Cluster::karpenter().cpu_limit("2");
    let cause =
        "Karpenter cannot add a node to NodePool general, because the pool's cpu limit of 2 leaves no room";

    full.assert_prints("pending", &format!("0s   {cause}"));
    for command in ["explain web-b", "fix web-b"] {
        full.assert_prints(command, &format!("Pod default/web-b is Pending: {cause}"));
        full.assert_prints(command, "\n  On the existing nodes: Insufficient cpu");
    }

    let misspelled =
        Cluster::karpenter().pod_spec(&json!({"nodeSelector": {"karpenter.sh/nodepool": "genreal"}}));
    misspelled.assert_prints(
        "explain web-b",
        "is Pending: nodeSelector karpenter.sh/nodepool=genreal matches no node",
    );
}

#[test]
fn nominated_node_that_the_scheduler_rejects_is_reported() {
    let event = ["karpenter", "Nominated", "Pod should schedule on: nodeclaim/general-x, node/n1"];
    let expected =
        "because it has nominated n1 for the pod, but the scheduler rejects that node (Insufficient cpu)";
    Cluster::karpenter().event(event, NOW).assert_prints("pending", expected);
}

#[test]
fn only_a_recent_and_last_refusal_overrides_the_rules_of_a_pool() {
    assert_eq!(Cluster::karpenter().event(REFUSED, HOUR_AGO).answers(), "can-come fits");
    let refused = Cluster::karpenter().event(REFUSED, MINUTE_AGO);
    assert_eq!(refused.answers(), "cannot-come refused");
    refused.assert_prints("pending", "FailedScheduling: no instance type has the required offering");
    assert_eq!(refused.clone().event(NOMINATED, NOW).answers(), "is-coming requested");
    let text = refused.patch("web-b", json!({"status": {"conditions": []}})).run("explain web-b").stdout;
    assert!(!text.contains("Cluster's message"), "the Event is not the scheduler's: {text}");
}

#[test]
fn pool_that_is_missing_or_invalid_is_named_and_unknown() {
    let unknown = |cluster: Cluster, why: &str| {
        cluster.assert_prints(
            "explain web-b",
            &format!("might not add a node to NodePool general, because {why}"),
        )
    };
    unknown(Cluster::karpenter().without("general"), "the pool was not read");
    unknown(Cluster::karpenter().cpu_limit("many"), "the pool cannot be parsed: spec.limits.cpu");
    let requirements = json!({"requirements": [{"key": "a", "operator": "Near"}]});
    unknown(
        Cluster::karpenter().node_template(&requirements),
        "the pool cannot be parsed: spec.template.spec.requirements[0]",
    );
    assert_eq!(Cluster::eks(1, 3, "NoActivity").status("[").answers(), "unknown invalid");
}

#[test]
fn autoscaler_without_a_ready_pod_adds_no_node_unless_the_pod_is_a_tenants() {
    let with_pod = |namespace: &str| {
        let spec = json!({"nodeName": "n1", "containers": [{"name": "c", "image": "c:1"}]});
        let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "False"}]});
        Cluster::karpenter().with(
            "v1",
            "Pod",
            "karpenter-0",
            json!({"metadata": {"namespace": namespace}, "spec": spec, "status": status}),
        )
    };
    assert_eq!(with_pod("kube-system").answers(), "cannot-come autoscaler-down");
    assert_eq!(with_pod("shop").answers(), "can-come fits");
    assert_eq!(with_pod("kube-system").event(NOMINATED, NOW).answers(), "cannot-come autoscaler-down");
    let named =
        |name: &str| with_pod("kube-system").patch("karpenter-0", json!({"metadata": {"name": name}}));
    assert_eq!(named("karpenter-6d5f8c7b9-x2x4k").answers(), "cannot-come autoscaler-down");
    assert_eq!(named("karpenter-exporter-0").answers(), "can-come fits");
}

#[test]
#[ignore = "slow"]
fn both_formats_of_the_status_give_the_same_answers() {
    for status in [yaml_status, text_status] {
        let answers = |text: String| Cluster::eks(1, 1, "").status(&text).answers();
        assert_eq!(answers(status(EKS_GROUP, 1, 3, "NoActivity")), "can-come fits");
        assert_eq!(answers(status(EKS_GROUP, 1, 1, "NoActivity")), "cannot-come max-size");
        assert_eq!(answers(status(EKS_GROUP, 2, 2, "InProgress")), "is-coming requested");
        assert_eq!(answers(status(EKS_GROUP, 1, 3, "Backoff")), "cannot-come backoff");
        assert_eq!(answers(status("other", 1, 3, "NoActivity")), "unknown no-template");
        assert_eq!(
            answers(status(EKS_GROUP, 1, 3, "NoActivity").replace(" 11:", " 10:")),
            "unknown stale-status"
        );
    }
}

#[test]
fn nodes_are_matched_to_the_groups_of_each_platform() {
    let gce =
        "https://gce.example/compute/v1/projects/p/zones/a/instanceGroups/gke-data-cl-n1-st-86ad6e2d-grp";
    for (group, node, labels) in [
        (gce, "gke-data-cl-n1-st-86ad6e2d-w4ng", json!({"cloud.google.com/gke-nodepool": "n1-standard"})),
        ("aks-spot-42541666-vmss", "aks-spot-42541666-vmss00000a", json!({})),
        (
            "eksctl-prod-nodegroup-ng-1-NodeGroup-99D2CV",
            "ip-1",
            json!({"alpha.eksctl.io/nodegroup-name": "ng-1"}),
        ),
        ("nodes-a.prod.example.com", "i-0abc", json!({"kops.k8s.io/instancegroup": "nodes-a"})),
        ("MachineDeployment/default/prod-md-0", "prod-md-0-x7k2p-abcde", json!({})),
    ] {
        let cluster = Cluster::new(node, labels).status(&yaml_status(group, 1, 3, "NoActivity"));
        assert_eq!(cluster.answers(), "can-come fits", "{group}");
    }
    let message = format!("pod triggered scale-up: [{{{gce} 1->2 (max: 3)}}]");
    let triggered =
        Cluster::new("n1", json!({})).event(["cluster-autoscaler", "TriggeredScaleUp", &message], NOW);
    assert_eq!(triggered.answers(), "is-coming requested");
    assert_eq!(triggered.status(&yaml_status(gce, 2, 3, "InProgress")).answers(), "is-coming requested");
}

#[test]
fn cluster_autoscaler_adds_only_copies_of_a_node_and_karpenter_may_add_a_larger_one() {
    let large =
        json!({"containers": [{"name": "c", "image": "web:1", "resources": {"requests": {"cpu": "3"}}}]});
    let eks = |spec: &Value| Cluster::eks(1, 3, "NoActivity").pod_spec(spec).answers();
    assert_eq!(eks(&large), "cannot-come too-small");
    assert_eq!(eks(&json!({"nodeSelector": {ZONE: "b"}})), "cannot-come label");
    assert_eq!(eks(&json!({"priority": -11})), "cannot-come expendable");
    assert_eq!(Cluster::karpenter().pod_spec(&large).answers(), "unknown no-example");
}

#[test]
fn status_in_a_tenants_namespace_is_named_and_not_used() {
    let forged = Cluster::eks(2, 3, "InProgress")
        .patch("cluster-autoscaler-status", json!({"metadata": {"namespace": "shop"}}));
    assert_eq!(forged.answers(), "");
    assert!(forged.run("pending").stderr.contains("shop/cluster-autoscaler-status is not used"));
}

/// Returns the kinds of the changes of each fix.
fn fixes(cluster: &Cluster) -> Vec<String> {
    let kinds = |fix: &Value| {
        Vec::from_iter(fix["changes"].as_array().unwrap().iter().map(|it| it["kind"].as_str().unwrap()))
            .join("+")
    };
    cluster.json("fix web-b --max 10")["fixes"].as_array().unwrap().iter().map(kinds).collect()
}

#[test]
fn fix_says_to_wait_unless_the_pod_has_waited_too_long() {
    for cluster in [Cluster::karpenter(), Cluster::eks(2, 3, "InProgress")] {
        let report = cluster.json("fix web-b");
        assert_eq!((&report["outcome"], &report["fixes"]), (&json!("wait"), &json!([])));
        assert_eq!(cluster.run("fix web-b").code, 0);
    }
    let late = Cluster::karpenter().patch("web-b", json!({"metadata": {"creationTimestamp": HOUR_AGO}}));
    late.assert_prints("fix web-b", "Check that Karpenter runs");
}

#[test]
#[ignore = "slow"]
fn fix_removes_each_obstacle_of_a_pool() {
    let zones = json!({"requirements": [{"key": ZONE, "operator": "In", "values": ["a"]}]});
    let taints = json!({"taints": [{"key": "team", "effect": "NoSchedule"}]});
    let selecting =
        |key: &str, value: &str| Cluster::karpenter().pod_spec(&json!({"nodeSelector": {key: value}}));
    let unready = json!({"status": {"conditions": [{"type": "NodeClassReady", "status": "False"}]}});
    for (cluster, expected) in [
        (Cluster::karpenter().cpu_limit("2"), "raise-pool-limit"),
        (Cluster::eks(1, 1, "NoActivity"), "raise-pool-limit"),
        (Cluster::karpenter().patch("general", unready), "repair-pool"),
        (selecting(ZONE, "b").node_template(&zones), "widen-pool"),
        (selecting("team", "shop").cpu_limit("2"), "label-pool+raise-pool-limit"),
        (selecting("karpenter.sh/nodepool", "general").node_template(&taints), "add-toleration"),
    ] {
        let found = fixes(&cluster);
        assert_eq!(found[0], expected, "{found:?}");
        assert!(found.iter().all(|it| !it.contains("node") || it.contains("node-selector")), "{found:?}");
    }
}

#[test]
fn raised_limit_has_room_for_the_pending_pods_of_other_workloads() {
    let cluster = Cluster::karpenter().cpu_limit("2");
    cluster.assert_prints(
        "fix web-b",
        r#"kubectl patch nodepools.karpenter.sh general --type=merge -p '{"spec":{"limits":{"cpu":"4"}}}'"#,
    );
    let spec = cluster.0[3]["spec"].clone();
    cluster.with("v1", "Pod", "other", json!({"spec": spec})).assert_prints("fix web-b", r#"{"cpu":"6"}"#);
}

#[test]
fn fix_counts_on_no_node_from_a_pool_that_refuses_or_is_not_read() {
    let empty_pool = Cluster::karpenter().event(REFUSED, NOW).without("n1").with(
        "v1",
        "Node",
        "n1",
        Cluster::new("n1", json!({})).0.remove(0),
    );
    let no_status = Cluster::new("n1", json!({}))
        .event(["cluster-autoscaler", "NotTriggerScaleUp", "pod didn't trigger scale-up:"], NOW);
    for cluster in [
        Cluster::karpenter().event(REFUSED, NOW),
        Cluster::karpenter().without("general"),
        no_status,
        empty_pool,
    ] {
        let fixes = cluster.json("fix web-b --max 10")["fixes"].to_string();
        assert!(!fixes.contains("needs-node") && !fixes.contains("add-nodes"), "{fixes}");
    }
    assert_eq!(fixes(&Cluster::new("n1", json!({})))[0], "add-nodes");
}

#[test]
fn only_replica_is_down_until_a_new_node_is_ready_and_no_time_is_given() {
    for cluster in [Cluster::karpenter(), Cluster::eks(1, 2, "NoActivity")].map(Cluster::settled) {
        for change in ["drain", "down", "remove"] {
            let report = cluster.json(&format!("whatif {change} n1"));
            assert_eq!(report["verdict"], "downtime", "{report}");
            assert_eq!(report["workloads"][0]["secondsAtLowest"], Value::Null);
            assert_eq!(report["newNodes"][0]["pool"]["answer"], "can-come");
        }
        cluster.assert_prints("whatif drain n1", "Pods of rs/web in default wait for a new node from");
    }
}

#[test]
fn drained_node_counts_against_the_limit_and_a_removed_one_does_not() {
    for full in [Cluster::karpenter().cpu_limit("2"), Cluster::eks(1, 1, "NoActivity")].map(Cluster::settled)
    {
        assert_eq!([full.verdict("drain n1"), full.verdict("remove n1")], ["unsafe", "downtime"]);
        full.assert_prints("whatif drain n1", "cannot add a node");
    }
}

#[test]
#[ignore = "slow"]
fn new_nodes_let_a_drain_pass_a_budget_and_a_rollout_finish() {
    let cluster = Cluster::karpenter().two_full_nodes();
    let budget = json!({"spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}});
    let guarded = cluster.clone().with("policy/v1", "PodDisruptionBudget", "budget", budget);
    assert_eq!(guarded.verdict("drain n1 n2"), "safe");
    assert_eq!(guarded.cpu_limit("4").verdict("drain n1 n2"), "blocked");

    let owner = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "shop", "uid": "shop", "controller": true});
    let fields = json!({"spec": cluster.0[1]["spec"], "status": {"replicas": 2}});
    let deployed = cluster
        .with("apps/v1", "Deployment", "shop", fields)
        .patch("web", json!({"metadata": {"ownerReferences": [owner]}}));
    let release = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&release, deployed.0.last().unwrap().to_string().replace("web:1", "web:2")).unwrap();
    deployed.assert_prints(
        &format!("whatif apply {}", release.path().display()),
        "ROLLS OUT: deploy/shop finishes. Pods of",
    );
    assert_eq!(deployed.verdict("scale deployment/shop 9"), "rolls-out");
    // Larger instances may hold more pods per CPU.
    assert_eq!(deployed.cpu_limit("12").verdict("scale deployment/shop 7"), "unknown");
}

#[test]
fn no_node_comes_in_a_failed_zone() {
    let zones = json!({"requirements": [{"key": ZONE, "operator": "In", "values": ["a"]}]});
    let cluster = Cluster::karpenter().two_full_nodes();
    assert_eq!(cluster.verdict("down --zone a"), "safe");
    let zonal = cluster.node_template(&zones);
    assert_eq!([zonal.verdict("down n1"), zonal.verdict("down --zone a")], ["safe", "degraded"]);
    assert_eq!(zonal.verdict(&format!("down -l {ZONE}=a")), "degraded");
    let regional = Cluster::eks(2, 9, "NoActivity").two_full_nodes();
    regional.assert_prints("whatif down --zone a", "because the cloud chooses among its zones");
}

#[test]
fn verdict_is_unknown_if_the_pool_refuses_a_replica_or_has_a_stuck_node() {
    assert_eq!(Cluster::karpenter().event(REFUSED, NOW).verdict("drain n1"), "unknown");
    assert_eq!(
        Cluster::karpenter().settled().claim("Launched", "LaunchFailed", NOW).verdict("drain n1"),
        "unknown"
    );
}

#[test]
fn audit_names_the_waiting_workloads_and_removes_no_node_that_must_be_replaced() {
    let report = Cluster::karpenter().two_full_nodes().json("audit");
    assert_eq!((&report["verdict"], &report["removal"]["order"]), (&json!("safe"), &json!([])));
    assert!(
        report["summary"].as_str().unwrap().contains("In 6 checks, pods of rs/web in default wait"),
        "{report}"
    );
    assert_eq!(Cluster::karpenter().settled().json("audit")["findings"][0]["cause"], "new-node");
}

#[test]
fn node_that_an_autoscaler_keeps_has_its_reason() {
    let disruption =
        |spec: Value| Cluster::karpenter().patch("general", json!({"spec": {"disruption": spec}}));
    let event = json!({
        "involvedObject": {"kind": "Node", "name": "n1"}, "type": "Normal",
        "reason": "Unconsolidatable", "message": "Can't replace with a cheaper node",
    });
    let spread = json!({"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "ScheduleAnyway"});
    let with_data = || {
        Cluster::eks(2, 3, "NoActivity")
            .patch("web-a", json!({"spec": {"volumes": [{"name": "v", "emptyDir": {}}]}}))
    };
    let safe = json!({"metadata": {"annotations": {"cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes": "v"}}});
    for (cluster, expected) in [
        (
            disruption(
                json!({"budgets": [{"nodes": "0", "schedule": "@daily"}, {"nodes": "0", "reasons": ["Drifted"]}]}),
            ),
            "",
        ),
        (disruption(json!({"budgets": [{"nodes": "0"}]})), "policy"),
        (disruption(json!({"consolidationPolicy": "WhenEmpty"})), "policy"),
        (Cluster::karpenter().with("v1", "Event", "e", event), "reported"),
        (
            Cluster::karpenter().patch("web-a", json!({"spec": {"topologySpreadConstraints": [spread]}})),
            "preference",
        ),
        (with_data(), "local-storage utilization"),
        (with_data().patch("web-a", safe), "utilization"),
    ] {
        let report = cluster.settled().second_node().json("whatif drain n1");
        let codes = report["drain"]["notes"]
            .as_array()
            .unwrap()
            .iter()
            .filter_map(|it| it["code"].as_str()?.strip_prefix("autoscaler-"));
        assert_eq!(Vec::from_iter(codes).join(" "), expected, "{report}");
    }
    let status = yaml_status(EKS_GROUP, 2, 3, "NoActivity").replace("minSize: 1", "minSize: 2");
    let report = Cluster::eks(2, 3, "").status(&status).settled().second_node().json("audit");
    assert_eq!(report["removal"]["order"], json!([]));
    assert_eq!(report["removal"]["pinned"][1]["reason"], "min-size");
}

/// `tests/karpenter/compare.py --store` writes the cases, with the verdicts and Events of Karpenter's provisioner.
#[test]
#[ignore = "slow"]
fn answers_agree_with_a_sample_of_karpenters() {
    let stored = flate2::read::GzDecoder::new(&include_bytes!("../karpenter/sample.jsonl.gz")[..]);
    let (mut n_answers, mut n_unknown) = (0, 0);
    for line in std::io::read_to_string(stored).unwrap().lines() {
        let case: Value = serde_json::from_str(line).unwrap();
        let pools = |cluster: &Cluster| {
            cluster.json("explain pending")["diagnosis"]["pools"].as_array().unwrap().clone()
        };
        let cluster = Cluster(case["items"].as_array().unwrap().clone());
        let found = pools(&cluster);
        assert_eq!(found.len(), case["pools"].as_object().unwrap().len());
        for pool in found {
            let expected = if case["pools"][pool["name"].as_str().unwrap()] == true {
                "can-come"
            } else {
                "cannot-come"
            };
            assert!(
                pool["answer"] == expected || pool["answer"] == "unknown",
                "seed {}: {pool}",
                case["seed"]
            );
            // The later seeds are those that were once wrong, and most of them cannot be decided.
            if case["seed"].as_u64() < Some(200) {
                n_answers += 1;
                n_unknown += usize::from(pool["answer"] == "unknown");
            }
        }
        for event in case["poolEvents"].as_array().unwrap() {
            let name = event["involvedObject"]["name"].as_str().unwrap();
            let found = pools(&Cluster([cluster.0.clone(), vec![event.clone()]].concat()));
            let pool = found.iter().find(|it| it["name"] == name).unwrap();
            assert!(
                pool["answer"] == "cannot-come" && case["pools"][name] == false,
                "seed {}: {pool}",
                case["seed"]
            );
        }
        if let Some((reason, message)) = case["events"].as_object().unwrap().iter().next() {
            let reported = cluster.event(["karpenter", reason, message.as_str().unwrap()], NOW);
            let best = &pools(&reported.patch(reason, json!({"involvedObject": {"name": "pending"}})))[0];
            assert_eq!(
                best["answer"],
                if case["addsNode"] == true { "is-coming" } else { "cannot-come" },
                "{}",
                case["seed"]
            );
        }
    }
    assert!(n_answers >= 200 && n_unknown * 100 <= n_answers * 15, "{n_unknown} of {n_answers} are unknown");
}

#[test]
fn fix_does_not_say_to_wait_if_the_maximum_strands_another_replica() {
    let cluster = Cluster::eks(1, 2, "NoActivity").patch("web", json!({"spec": {"replicas": 3}}));
    let mut third = cluster.0[3].clone();
    merge(&mut third, json!({"metadata": {"name": "web-c", "uid": "web-c"}}));
    assert_eq!(fixes(&cluster.with("v1", "Pod", "web-c", third))[0], "raise-pool-limit");
}

#[test]
fn label_that_only_some_members_have_makes_a_group_unknown() {
    let cluster =
        Cluster::eks(2, 3, "NoActivity").second_node().pod_spec(&json!({"nodeSelector": {"db": "yes"}}));
    assert_eq!(
        cluster.patch("n1", json!({"metadata": {"labels": {"db": "yes", ZONE: "b"}}})).answers(),
        "unknown label"
    );
}

#[test]
fn cluster_autoscaler_adds_no_node_once_more_than_three_and_most_nodes_are_down() {
    let verdict = |n_nodes: u32| {
        let mut cluster = Cluster::eks(n_nodes, 9, "NoActivity").settled();
        for name in (2..=n_nodes).map(|n| format!("n{n}")) {
            let fields = json!({"metadata": {"labels": {"eks.amazonaws.com/nodegroup": "apps"}}, "status": cluster.0[0]["status"]});
            cluster = cluster.with("v1", "Node", &name, fields);
        }
        cluster.verdict("down -l eks.amazonaws.com/nodegroup=apps")
    };
    assert_eq!([verdict(3), verdict(4)], ["downtime", "unsafe"]);
}

#[test]
fn applied_node_pool_takes_effect() {
    let [full, larger] = ["2", "4"].map(|limit| Cluster::karpenter().cpu_limit(limit));
    assert!(full.is_fixed_by(&larger));
    assert!(Cluster::karpenter().cpu_limit("many").is_fixed_by(&larger));
    assert!(!full.is_fixed_by(&larger.patch("general", json!({"spec": {"replicas": 1}}))));
}

#[test]
fn pool_without_instance_types_adds_no_node_until_it_is_corrected() {
    let reported = Cluster::karpenter().without_types(MINUTE_AGO);
    assert_eq!(reported.answers(), "cannot-come no-instance-types");
    assert_eq!(reported.clone().settled().verdict("drain n1"), "unsafe");
    assert_eq!(Cluster::karpenter().without_types(HOUR_AGO).answers(), "can-come fits");
    assert_eq!(reported.clone().claim("Registered", "NodeNotFound", NOW).answers(), "is-coming requested");

    let zones = json!({"requirements": [{"key": ZONE, "operator": "In", "values": ["a"]}]});
    assert!(reported.is_fixed_by(&Cluster::karpenter().node_template(&zones)));
    assert!(!reported.is_fixed_by(&Cluster::karpenter().cpu_limit("100")));
}

#[test]
fn zone_is_certain_only_if_the_node_class_has_a_subnet_or_a_node_there() {
    let zones = json!({"requirements": [{"key": ZONE, "operator": "In", "values": ["a", "b"]}]});
    let cluster =
        Cluster::karpenter().node_template(&zones).pod_spec(&json!({"nodeSelector": {ZONE: "b"}})).with(
            "v1",
            "Node",
            "system",
            json!({"metadata": {"labels": {ZONE: "b"}}, "spec": {"unschedulable": true}}),
        );
    assert_eq!(cluster.answers(), "unknown no-example");
    for (zone, expected) in [("a", "cannot-come label"), ("b", "can-come fits")] {
        let class = json!({"status": {"subnets": [{"zone": zone}]}});
        assert_eq!(
            cluster.clone().with("karpenter.k8s.aws/v1", "EC2NodeClass", "default", class).answers(),
            expected
        );
    }
}

fn requesting(requests: &Value) -> Value {
    json!({"containers": [{"name": "c", "image": "web:1", "resources": {"requests": requests, "limits": requests}}]})
}

fn requiring(expressions: &Value) -> Value {
    let terms = json!({"nodeSelectorTerms": [{"matchExpressions": expressions}]});
    json!({"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}})
}

#[test]
fn pod_that_requests_all_cpus_of_the_largest_type_leaves_none_for_the_kubelet() {
    let sizes = json!({"key": "karpenter.k8s.aws/instance-cpu", "operator": "In", "values": ["2", "8"]});
    let cluster = Cluster::karpenter()
        .node_template(&json!({"requirements": [sizes]}))
        .pod_spec(&requesting(&json!({"cpu": "8"})));
    assert_eq!(cluster.answers(), "unknown no-example");
    let reserving = cluster.patch("n1", json!({"status": {"allocatable": {"cpu": "1930m"}}}));
    reserving.assert_prints("pending", "request 8 of cpu, and the pool's nodes have at most 7930m");
}

#[test]
fn misread_label_matters_only_if_the_pool_meets_the_other_requirements() {
    let answers = |expressions: Value| Cluster::karpenter().pod_spec(&requiring(&expressions)).answers();
    let [exists, lacks] = ["Exists", "DoesNotExist"].map(|it| json!({"key": "team", "operator": it}));
    assert_eq!(answers(json!([exists, lacks])), "unknown misread");
    let no_arch = json!({"key": "kubernetes.io/arch", "operator": "DoesNotExist"});
    assert_eq!(answers(json!([exists, lacks, no_arch])), "cannot-come label");
}

#[test]
fn huge_node_affinity_is_not_searched() {
    let expressions = (0..3000).map(|n| json!({"key": format!("k{n}"), "operator": "DoesNotExist"}));
    assert_eq!(
        Cluster::karpenter().pod_spec(&requiring(&expressions.collect())).answers(),
        "unknown not-simulated"
    );
}

#[test]
fn new_node_lacks_a_label_that_names_the_copied_one() {
    let own = json!({"topology.topolvm.io/node": "n1"});
    Cluster::eks(1, 3, "NoActivity")
        .patch("n1", json!({"metadata": {"labels": own}}))
        .pod_spec(&json!({"nodeSelector": own}))
        .assert_prints("pending", "In [n1], which the pool does not offer");
}

#[test]
fn node_whose_device_plugin_has_failed_is_no_example_of_its_type() {
    let gpu = json!({"nvidia.com/gpu": "1"});
    let cluster = Cluster::karpenter()
        .second_node()
        .patch("n2", json!({"spec": {"unschedulable": true}, "status": {"allocatable": gpu}}));
    assert_eq!(cluster.pod_spec(&requesting(&gpu)).answers(), "can-come fits");
}

#[test]
fn raising_a_limit_is_riskier_if_the_pool_is_turned_off_or_no_node_is_large_enough() {
    let risk = |cluster: Cluster| cluster.json("fix web-b")["fixes"][0]["risk"].take();
    assert_eq!(risk(Cluster::karpenter().cpu_limit("2")), "low");
    assert_eq!(risk(Cluster::karpenter().cpu_limit("0")), "medium");
    assert_eq!(
        risk(Cluster::karpenter().cpu_limit("2").pod_spec(&requesting(&json!({"cpu": "500"})))),
        "medium"
    );
}
