//! Tests for the verdict of a what-if analysis and the effects that it reports.

use schedscope_analysis::document::Detail;
use schedscope_analysis::whatif::{DrainNote, Verdict, WhatIfQuery, WhatIfReport, document, text};
use schedscope_analysis::{Analysis, AnalysisError};
use schedscope_api::Duration;
use schedscope_api::inventory::Inventory;
use schedscope_api::shell::ConnectionFlags;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::edit::parse::parse;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{apply, node, pod, sandbox};

const NOT_READY: &str = "{phase: Running, conditions: [{type: Ready, status: 'False'}]}";
const EMPTY_DIR: &str = ", volumes: [{name: tmp, emptyDir: {}}]";

pub fn what_if(objects: &[&str], change: &str) -> WhatIfReport {
    let edits = parse(&change.split(' ').collect::<Vec<_>>(), &|name| Err(name.into())).unwrap();
    WhatIfQuery { edits }.run(&sandbox(&objects.concat()), &JobHandle::default()).unwrap()
}

/// Returns the nodes `a`, `b`, ... with these numbers of CPUs.
pub fn nodes(cpus: &[&str]) -> String {
    ["a", "b", "c"].iter().zip(cpus).map(|(name, cpu)| node(name, cpu)).collect()
}

/// Returns a pod that requests one CPU. Its controller and its `app` label are its name without the last part.
pub fn owned(kind: &str, name: &str, node: &str, metadata: &str, spec: &str) -> String {
    let (app, _) = name.rsplit_once('-').unwrap();
    let owner = format!("{{apiVersion: apps/v1, kind: {kind}, name: {app}, uid: {app}, controller: true}}");
    let metadata = format!(", labels: {{app: {app}}}, ownerReferences: [{owner}]{metadata}");
    pod(name, "1", &metadata, &format!(", nodeName: '{node}'{spec}"))
}

/// Returns a pod of a ReplicaSet in a cluster. It is Pending if `node` is empty.
pub fn replica(name: &str, node: &str) -> String {
    owned("ReplicaSet", name, node, &format!(", uid: {name}"), "")
}

/// Returns the pods `web-0`, `web-1`, ... on these nodes.
pub fn web(nodes: &[&str]) -> String {
    nodes.iter().enumerate().map(|(n, node)| replica(&format!("web-{n}"), node)).collect()
}

pub fn with_status(object: &str, status: &str) -> String {
    object.replace("---\n", &format!("status: {status}\n---\n"))
}

pub fn budget(name: &str, rule: &str) -> String {
    format!(
        "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {{name: {name}, namespace: default}}\n\
         spec: {{{rule}, selector: {{matchLabels: {{app: web}}}}}}\n---\n"
    )
}

pub fn effects(report: &WhatIfReport) -> Vec<String> {
    report.pods.iter().map(|effect| format!("{} {}", effect.pod.name, effect.outcome.code())).collect()
}

fn blockers(report: &WhatIfReport) -> Vec<&'static str> {
    report.drain.as_ref().unwrap().blocked.iter().map(|group| group.blocker.code()).collect()
}

fn notes(report: &WhatIfReport) -> Vec<&'static str> {
    report.drain.as_ref().unwrap().notes.keys().map(DrainNote::code).collect()
}

fn command(report: &WhatIfReport) -> String {
    report.drain.as_ref().unwrap().command().unwrap().line(&ConnectionFlags::default()).unwrap()
}

#[test]
fn drain_requires_the_flags_that_kubectl_requires() {
    let mirror = pod("etcd-a", "1", ", annotations: {kubernetes.io/config.mirror: x}", ", nodeName: a");
    let finished =
        with_status(&pod("done", "1", "", &format!(", nodeName: a{EMPTY_DIR}")), "{phase: Succeeded}");
    let terminating = pod("old", "1", ", deletionTimestamp: '2020-01-01T00:00:00Z'", ", nodeName: a");
    for (pod, flags, expected) in [
        (mirror, "", &[] as &[&str]),
        (finished, "", &[]),
        (terminating, " --force", &[]),
        (owned("DaemonSet", "agent-a", "a", "", EMPTY_DIR), " --ignore-daemonsets", &[]),
        (owned("ReplicaSet", "web-0", "a", "", EMPTY_DIR), " --delete-emptydir-data", &["web-0 moved"]),
        (owned("StatefulSet", "db-0", "a", "", ""), "", &["db-0 moved"]),
        (pod("bare", "1", "", ", nodeName: a"), " --force", &["bare lost"]),
    ] {
        let report = what_if(&[&nodes(&["4", "4"]), &pod], "drain a");
        let save = "(umask 077; kubectl get pod bare -n default -o json --ignore-not-found >> pod_default_bare.saved.json) && ";
        let save = if expected == ["bare lost"] { save } else { "" };
        assert_eq!(command(&report), format!("{save}kubectl drain a{flags}"), "{pod}");
        assert_eq!(effects(&report), expected, "{pod}");
        assert_eq!(report.verdict() == Verdict::Unsafe, expected == ["bare lost"], "{pod}");
    }
}

#[test]
fn budget_blocks_a_drain_only_if_it_never_allows_a_disruption() {
    for (rule, is_blocked) in [
        ("maxUnavailable: 1", false),
        ("maxUnavailable: 1%", false),
        ("minAvailable: 2", false),
        ("minAvailable: 66%", false),
        ("maxUnavailable: 0", true),
        ("minAvailable: 3", true),
        ("minAvailable: 67%", true),
    ] {
        let report = what_if(&[&nodes(&["4", "4"]), &web(&["a", "a", "b"]), &budget("web", rule)], "drain a");
        let expected =
            if is_blocked { (Verdict::Blocked, vec!["budget-allows-none"]) } else { (Verdict::Safe, vec![]) };
        assert_eq!((report.verdict(), blockers(&report)), expected, "{rule}");
    }
}

#[test]
fn blocked_drain_names_the_budget_and_its_numbers() {
    let others = replica("api-0", "a") + &replica("api-1", "a");
    let report =
        what_if(&[&nodes(&["4", "4"]), &web(&["a"]), &others, &budget("web", "minAvailable: 1")], "drain a");
    assert_eq!(
        text::summary(&report),
        "BLOCKED: 1 of 3 evictions is refused by a PodDisruptionBudget; rs/api in default has no ready pod until a \
         replacement has started. The other 2 pods are rescheduled."
    );
    assert_eq!(
        text::blocker_message(&report.drain.unwrap().blocked[0].blocker),
        "PodDisruptionBudget default/web (minAvailable: 1) allows no disruption even when all pods are healthy: \
         healthy 1, required 1, expected 1."
    );
}

#[test]
fn replacement_that_fits_nowhere_blocks_the_next_eviction() {
    let cluster = [nodes(&["2", "1"]), web(&["a", "a", "b"]), budget("web", "minAvailable: 2")].concat();
    let report = what_if(&[&cluster], "drain a");
    assert_eq!(effects(&report), ["web-1 blocked", "web-0 pending"]);
    assert_eq!(blockers(&report), ["replacement-unavailable"]);
    let pending = &report.pods[1];
    assert_eq!(pending.cause.as_ref().unwrap().code(), "full");
    assert_eq!(
        pending.message.as_ref().unwrap().split(". ").next(),
        Some("0/2 nodes are available: 1 Insufficient cpu, 1 node(s) were unschedulable")
    );
    assert_eq!(what_if(&[&cluster], "drain b").verdict(), Verdict::Degraded);
    assert_eq!(what_if(&[&cluster], "add 1 like a drain a").verdict(), Verdict::Safe);
}

#[test]
fn cause_of_a_pending_replacement_is_what_excludes_the_other_nodes() {
    let pinned = owned("ReplicaSet", "web-0", "a", "", ", nodeSelector: {kubernetes.io/hostname: a}");
    for (pod, cpu, code) in [(web(&["a"]), "500m", "too-large"), (pinned, "4", "cordoned")] {
        let report = what_if(&[&nodes(&["4", cpu]), &pod], "drain a");
        assert_eq!(report.pods[0].cause.as_ref().unwrap().code(), code);
    }
}

#[test]
fn pods_that_are_not_ready_follow_the_rules_of_the_eviction_api() {
    let unready = with_status(&replica("web-9", "a"), NOT_READY);
    let starting = unready.replace("Running", "Pending");
    for (pod, rule, node, expected) in [
        (&unready, "minAvailable: 1", "a", &[] as &[&str]),
        (&unready, "minAvailable: 1", "b", &["other-pods-unhealthy"]),
        (&unready, "minAvailable: 2", "a", &["pod-unhealthy"]),
        (&unready, "minAvailable: 2, unhealthyPodEvictionPolicy: AlwaysAllow", "a", &[]),
        (&starting, "minAvailable: 2", "a", &[]),
    ] {
        let report = what_if(
            &[&nodes(&["4", "4"]), &web(&["b"]), pod, &budget("web", rule)],
            &format!("drain {node}"),
        );
        assert_eq!(blockers(&report), expected, "{rule}, {node}");
    }
}

#[test]
fn drain_that_needs_the_replacement_of_a_pod_that_is_never_ready_is_unknown() {
    let crashing = with_status(&replica("next-0", "a"), NOT_READY).replace("app: next", "app: web");
    let cluster = [nodes(&["4", "4"]), web(&["a", "b"]), crashing, budget("web", "minAvailable: 2")].concat();
    let dump = sandbox(&cluster).with_inventory(Inventory { is_snapshot: true, ..Inventory::default() });
    let edits = parse(&["drain", "a"], &|name| Err(name.into())).unwrap();
    let report = WhatIfQuery { edits }.run(&dump, &JobHandle::default()).unwrap();
    assert_eq!(report.verdict(), Verdict::Unknown);
    let evidence = "no running pod of ReplicaSet default/next is ready";
    assert!(report.warnings.iter().any(|it| it.message().contains(evidence)), "{:?}", report.warnings);
}

#[test]
fn nodes_are_drained_in_the_order_given() {
    let pinned = owned("ReplicaSet", "web-0", "a", "", ", nodeSelector: {kubernetes.io/hostname: a}");
    let cluster = [nodes(&["4", "4", "4"]), pinned, replica("web-1", "b"), replica("api-0", "b")].concat();
    let drain = |change| what_if(&[&cluster, &budget("web", "minAvailable: 1")], change);
    assert_eq!(drain("drain b a").verdict(), Verdict::Degraded);
    for change in ["drain a b", "drain a drain b"] {
        let report = drain(change);
        assert_eq!(report.verdict(), Verdict::Blocked, "{change}");
    }
}

#[test]
fn drain_is_not_certain_if_a_replacement_can_be_preempted_before_it_is_ready() {
    let low = |name, node| owned("ReplicaSet", name, node, "", ", priority: -10");
    let pods = [low("web-0", "a"), low("web-1", "b"), replica("api-0", "b")].concat();
    let report =
        what_if(&[&nodes(&["4", "4", "1"]), &pods, &budget("web", "maxUnavailable: 1")], "drain a b");
    assert_eq!(report.verdict(), Verdict::Blocked);
    assert!(report.runs.n_worst < report.runs.total, "{:?}", report.runs);
}

#[test]
fn blocked_drain_does_not_get_to_later_nodes() {
    let cluster =
        [nodes(&["4", "4", "4"]), web(&["a"]), replica("api-0", "b"), budget("web", "minAvailable: 1")];
    let report = what_if(&[&cluster.concat()], "drain a b");
    assert_eq!(effects(&report), ["web-0 blocked"]);
    assert_eq!(notes(&report), ["not-reached", "budget-without-status"]);
}

#[test]
fn duration_of_a_drain_adds_up_its_nodes_and_the_evictions_that_a_budget_spaces() {
    let member = |name, node| owned("StatefulSet", name, node, "", ", terminationGracePeriodSeconds: 200");
    let members = [member("web-0", "a"), member("web-1", "a"), member("web-2", "b")].concat();
    for (budgets, change, expected) in [
        (String::new(), "drain a", Some(200)),
        (String::new(), "drain a b", Some(400)),
        (budget("web", "minAvailable: 2"), "drain a", Some(400)),
        (budget("web", "minAvailable: 2"), "drain a b", Some(600)),
        (budget("web", "minAvailable: 3"), "drain a", None),
    ] {
        let report = what_if(&[&nodes(&["4", "4", "4"]), &members, &budgets], change);
        assert_eq!(notes(&report).contains(&"grace-period"), expected > Some(300), "{change} {budgets}");
        assert_eq!(report.drain.unwrap().max_duration.map(|it| it.as_secs()), expected, "{change} {budgets}");
    }
}

#[test]
fn overlapping_budgets_and_pods_without_a_scale_block_a_drain() {
    let (cluster, lenient) = (nodes(&["4", "4"]), budget("web", "maxUnavailable: 1"));
    let report =
        what_if(&[&cluster, &web(&["a", "b"]), &lenient, &budget("all", "minAvailable: 0")], "drain a");
    assert_eq!(blockers(&report), ["multiple-budgets"]);
    let report = what_if(&[&cluster, &owned("Job", "web-0", "a", "", ""), &lenient], "drain a");
    assert_eq!(blockers(&report), ["budget-not-computed"]);
}

#[test]
fn budget_with_an_empty_selector_covers_its_namespace_and_one_without_covers_nothing() {
    for (selector, verdict) in [(", selector: {}", Verdict::Blocked), ("", Verdict::BriefDowntime)] {
        let budget =
            budget("all", "maxUnavailable: 0").replace(", selector: {matchLabels: {app: web}}", selector);
        assert_eq!(what_if(&[&nodes(&["4", "4"]), &web(&["a"]), &budget], "drain a").verdict(), verdict);
    }
}

#[test]
fn pod_that_stays_terminating_blocks_a_drain() {
    let unreachable =
        node("a", "4").replace("status: {", "status: {conditions: [{type: Ready, status: Unknown}], ");
    assert_eq!(
        blockers(&what_if(&[&unreachable, &node("b", "4"), &web(&["a"])], "drain a")),
        ["node-unreachable"]
    );
    let held = ", deletionTimestamp: '2020-01-01T00:00:00Z', finalizers: [example.com/backup]";
    let report = what_if(&[&nodes(&["4", "4"]), &owned("ReplicaSet", "web-0", "a", held, "")], "drain a");
    assert_eq!(blockers(&report), ["finalizers"]);
}

#[test]
fn all_nodes_of_a_drain_are_cordoned_first() {
    let cluster = [nodes(&["8", "8", "2"]), web(&["a", "b"]), budget("web", "maxUnavailable: 1")].concat();
    for (change, arguments) in [
        ("drain b a", "b a"),
        ("drain a drain b", "a b"),
        ("label a pool=old label b pool=old drain -l pool=old", "-l pool=old"),
    ] {
        let report = what_if(&[&cluster], change);
        assert_eq!(
            report.pods.iter().map(|it| it.to.as_deref()).collect::<Vec<_>>(),
            [Some("c"); 2],
            "{change}"
        );
        assert_eq!(
            (report.verdict(), command(&report)),
            (Verdict::Safe, format!("kubectl drain {arguments}"))
        );
    }
}

#[test]
fn pod_of_an_unknown_controller_is_never_reported_as_moved() {
    let pod = owned("Cluster", "pg-1", "a", "", "");
    for (cpu, verdict) in [("4", Verdict::Unknown), ("500m", Verdict::Unsafe)] {
        let report = what_if(&[&nodes(&["4", cpu]), &pod], "drain a");
        assert_eq!(
            (report.verdict(), effects(&report)),
            (verdict, vec!["pg-1 replacement-unknown".to_owned()])
        );
    }
}

#[test]
fn pod_that_tolerates_the_cordon_returns() {
    let pod = owned("ReplicaSet", "web-0", "a", "", ", tolerations: [{operator: Exists}]");
    let report = what_if(&[&nodes(&["4", "500m"]), &pod], "drain a");
    assert_eq!((report.verdict(), effects(&report)), (Verdict::Unsafe, vec!["web-0 returns".to_owned()]));
}

#[test]
fn replacement_that_preempts_is_unsafe() {
    let important = owned("ReplicaSet", "api-0", "a", "", ", priority: 10");
    let report = what_if(&[&nodes(&["1", "1"]), &important, &web(&["b"])], "drain a");
    assert_eq!(effects(&report), ["web-0 preempted", "api-0 moved"]);
    assert_eq!(report.verdict(), Verdict::Unsafe);
}

#[test]
fn autoscaler_annotations_are_notes_of_a_drain() {
    let pinned = ", annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict: 'false'}";
    let annotation = "metadata: {annotations: {karpenter.sh/do-not-disrupt: 'true'}, ";
    let a = node("a", "4").replace("metadata: {", annotation);
    let report = what_if(&[&a, &node("b", "4"), &owned("ReplicaSet", "web-0", "a", pinned, "")], "drain a");
    assert_eq!(notes(&report), ["autoscaler-pod-annotation", "autoscaler-node-annotation"]);
    assert!(notes(&what_if(&[&nodes(&["4", "4"]), &web(&["a", "b"])], "drain a")).is_empty());
}

#[test]
fn pods_that_are_pending_anyway_are_not_affected_by_a_drain() {
    let pending: String = (0..6).map(|n| replica(&format!("batch-{n}"), "")).collect();
    let too_large = pod("huge", "99", "", "");
    let report = what_if(&[&nodes(&["8", "8", "8"]), &web(&["a"]), &pending, &too_large], "drain a");
    assert_eq!(
        (report.verdict(), effects(&report)),
        (Verdict::BriefDowntime, vec!["web-0 moved".to_owned()])
    );
}

#[test]
fn deleting_a_handwritten_pod_removes_it_from_its_node() {
    let report = what_if(&[&nodes(&["2"]), &pod("new", "1", "", "")], "delete pod new");
    assert_eq!(effects(&report), ["new removed"]);
}

#[test]
fn a_handwritten_pod_gets_the_room_of_a_terminating_one_before_its_node_is_drained() {
    let leaving = pod("old", "1", ", deletionTimestamp: '2026-01-01T00:00:20Z'", ", nodeName: a");
    let report = what_if(&[&nodes(&["1"]), &leaving, &pod("new", "1", "", "")], "drain a");
    assert_eq!(effects(&report), ["new lost"]);
}

#[test]
fn a_handwritten_pod_preempts_before_its_node_is_drained() {
    let important = pod("important", "1", "", ", priority: 10");
    let report = what_if(&[&nodes(&["1"]), &pod("old", "1", "", ", nodeName: a"), &important], "drain a");
    assert_eq!(effects(&report), ["important lost"]);
    let notes = document::notes(&report, Detail::Normal, 0);
    assert_eq!(notes, ["1 pod had not run yet, and was started first, which preempted 1 pod."]);
}

#[test]
fn a_stateful_set_that_waits_for_a_running_pod_creates_its_other_pods_before_a_disruption() {
    for (min_ready_seconds, ready_time) in [(60, "0s"), (0, "60s")] {
        let set = format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: db}}\nspec:\n  replicas: 3\n  \
             minReadySeconds: {min_ready_seconds}\n  selector: {{matchLabels: {{app: db}}}}\n  template:\n    \
             metadata: {{labels: {{app: db}}, annotations: {{sandbox.schedscope.dev/ready-time: {ready_time}}}}}\n    \
             spec: {{containers: [{{name: c, image: i}}]}}\n"
        );
        let mut cluster = sandbox(&nodes(&["2"])).with_controllers(Controllers::new(1));
        apply(&mut cluster, &set);
        cluster.step_cycle();
        cluster.advance_time_to(cluster.now() + Duration::from_secs(30));
        let pods = cluster.api().objects().pods.values();
        assert_eq!(pods.map(|pod| pod.status.phase.as_str()).collect::<Vec<_>>(), ["Running"]);

        for change in ["drain a", "rollout restart sts/db"] {
            let edits = parse(&change.split(' ').collect::<Vec<_>>(), &|name| Err(name.into())).unwrap();
            let report = WhatIfQuery { edits }.run(&cluster, &JobHandle::default()).unwrap();

            let started: Vec<_> = report.startup.pods.iter().map(|pod| &*pod.name).collect();
            assert_eq!(started, ["db-1", "db-2"], "{change}: {set}");
        }
    }
}

#[test]
fn new_nodes_report_the_pending_pods_that_they_help_and_those_that_they_do_not() {
    let cluster = [nodes(&["2"]), web(&["a"]), pod("huge", "3", "", "")].concat();
    let report = what_if(&[&cluster], "add 1 like a");
    assert_eq!(text::summary(&report), "NO EFFECT: 1 pod is still pending.");
    assert_eq!(report.pods[0].cause.as_ref().unwrap().code(), "too-large");
    let report = what_if(&[&cluster, &pod("big", "2", "", "")], "add 1 like a");
    assert_eq!(effects(&report), ["huge still-pending", "big scheduled"]);
    assert_eq!(report.verdict(), Verdict::Safe);
}

#[test]
fn cordon_that_takes_the_only_node_of_a_pending_pod_is_unsafe() {
    let report = what_if(&[&nodes(&["4", "1"]), &pod("big", "2", "", "")], "cordon a");
    assert_eq!((report.verdict(), effects(&report)), (Verdict::Unsafe, vec!["big displaced".to_owned()]));
}

#[test]
fn pods_that_are_deleted_on_purpose_are_not_lost() {
    let bare = pod("bare", "1", "", ", nodeName: b");
    let cluster =
        [nodes(&["4", "4"]), web(&["a"]), owned("DaemonSet", "agent-a", "a", "", ""), bare].concat();
    for (change, expected) in [
        ("scale replicaset/web 0", &["web-0 removed"] as &[&str]),
        ("delete pod bare", &["bare removed"]),
        ("delete node a", &["web-0 moved", "agent-a removed"]),
        ("taint a x=y:NoExecute", &["web-0 moved", "agent-a removed"]),
    ] {
        let report = what_if(&[&cluster], change);
        assert_eq!(effects(&report), expected, "{change}");
        assert!(report.verdict().is_positive(), "{change}");
    }
}

#[test]
fn host_path_data_is_noted_unless_it_belongs_to_the_system() {
    for (path, expected) in
        [("/data/web", &["hostpath"] as &[&str]), ("/etcd", &["hostpath"]), ("/var/log/pods", &[])]
    {
        let volume = format!(", volumes: [{{name: d, hostPath: {{path: {path}}}}}]");
        let pods = owned("ReplicaSet", "web-0", "a", "", &volume) + &replica("web-1", "b");
        let report = what_if(&[&nodes(&["4", "4"]), &pods], "drain a");
        assert_eq!(notes(&report), expected, "{path}");
        assert_eq!(text::summary(&report).contains("leaves its hostPath data behind"), !expected.is_empty());
    }
}

#[test]
fn evicting_most_pods_of_a_stateful_set_is_noted() {
    let member = |name, node| owned("StatefulSet", name, node, "", "");
    let cluster =
        [nodes(&["4", "4"]), member("db-0", "a"), member("db-1", "a"), member("db-2", "b")].concat();
    let report = what_if(&[&cluster], "drain a");
    assert!(text::summary(&report).contains("sts/db in default may lose its quorum"));
    assert!(!text::summary(&what_if(&[&cluster], "drain b")).contains("quorum"));
}

#[test]
fn only_a_stateful_set_waits_for_its_pod_on_an_unreachable_node() {
    let a = node("a", "4").replace("status: {", "status: {conditions: [{type: Ready, status: Unknown}], ");
    for (kind, waits) in [("StatefulSet", true), ("ReplicaSet", false)] {
        let report = what_if(&[&a, &node("b", "4"), &owned(kind, "db-0", "a", "", "")], "drain a");
        let message = text::blocker_message(&report.drain.unwrap().blocked[0].blocker);
        assert_eq!(message.contains("StatefulSet"), waits, "{message}");
    }
}

#[test]
fn pod_with_a_local_volume_runs_again_after_uncordon() {
    let storage = "apiVersion: v1
kind: PersistentVolume
metadata: {name: pv}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /data}
  claimRef: {name: data, namespace: default}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [a]}]}]}}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: default, annotations: {pv.kubernetes.io/bind-completed: 'yes'}}
spec: {volumeName: pv, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
status: {phase: Bound}
---
";
    let db = owned(
        "ReplicaSet",
        "db-0",
        "a",
        "",
        ", volumes: [{name: d, persistentVolumeClaim: {claimName: data}}]",
    );
    let details = text::details(&what_if(&[&nodes(&["4", "4"]), storage, &db], "drain a").pods[0]);
    assert_eq!(details[0], "Cause: The volume of claim data (pv) is on node a, which is cordoned.");
    assert!(details[1].starts_with("What to do: The pod runs again when you uncordon a."), "{details:?}");
}

#[test]
fn drained_node_cannot_also_be_removed_or_uncordoned() {
    let cluster = sandbox(&(nodes(&["4", "4"]) + &web(&["a"]) + &budget("web", "maxUnavailable: 0")));
    for change in ["drain a remove a", "drain a uncordon a", "down a drain a"] {
        let edits = parse(&change.split(' ').collect::<Vec<_>>(), &|name| Err(name.into())).unwrap();
        let error = WhatIfQuery { edits }.run(&cluster, &JobHandle::default()).unwrap_err();
        assert!(error.to_string().contains("node a is also drained"), "{change}: {error}");
    }
}

#[test]
fn terminating_pod_on_a_removed_node_is_not_replaced_again() {
    let terminating = owned("ReplicaSet", "web-0", "a", ", deletionTimestamp: '2020-01-01T00:00:00Z'", "");
    let report = what_if(&[&nodes(&["1", "1"]), &terminating, &replica("web-1", "b")], "remove a");
    assert_eq!((report.verdict(), effects(&report)), (Verdict::Safe, vec![]));
}

#[test]
fn replacement_of_a_deleted_pod_by_an_operator_is_unknown() {
    let report =
        what_if(&[&nodes(&["4"]), &owned("Cluster", "db-1", "a", "", "")], "delete pod default/db-1");
    assert_eq!(report.verdict(), Verdict::Unknown);
}

/// See <https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#deployment-and-scaling-guarantees>.
#[test]
fn ordered_stateful_set_replaces_an_evicted_pod_only_after_lower_ordinals_are_ready() {
    for (policy, expected) in [("OrderedReady", Verdict::Unsafe), ("Parallel", Verdict::BriefDowntime)] {
        let set = format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{name: db, uid: db, resourceVersion: '1'}}\n\
             spec: {{replicas: 2, podManagementPolicy: {policy}, selector: {{matchLabels: {{app: db}}}}, template: \
             {{metadata: {{labels: {{app: db}}}}, spec: {{containers: [{{name: c, image: i}}]}}}}}}\n---\n"
        );
        let first = with_status(&owned("StatefulSet", "db-0", "b", "", ""), NOT_READY);
        let cluster = crate::fix::loaded(
            &[nodes(&["4", "4"]), set, first, owned("StatefulSet", "db-1", "a", "", "")].concat(),
        );
        let edits = parse(&["drain", "a"], &|name| Err(name.into())).unwrap();
        let report = WhatIfQuery { edits }.run(&cluster, &JobHandle::default()).unwrap();
        assert_eq!(report.verdict(), expected, "{policy}: {:?}", report.pods);
    }
}

#[test]
fn a_pod_that_keeps_preempting_ends_the_simulation_with_an_error() {
    let node = |name: &str| {
        format!(
            "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{zone: z}}}}\n\
             status: {{allocatable: {{cpu: '4', memory: 8Gi, pods: '10'}}}}\n---\n"
        )
    };
    // The replacement of each victim is scheduled on the other node of the zone.
    let term = "{labelSelector: {matchLabels: {app: web}}, topologyKey: zone}";
    let spec = format!(
        ", priority: 1000, affinity: {{podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: [{term}]}}}}"
    );
    let cluster = [node("a"), node("b"), node("c"), web(&["a"]), pod("db", "1", "", &spec)].concat();
    let edits = parse(&["cordon", "c"], &|name| Err(name.into())).unwrap();
    let job = JobHandle::with_time_limit(Some(std::time::Duration::from_secs(60)));
    let error = WhatIfQuery { edits }.run(&sandbox(&cluster), &job).unwrap_err();
    assert!(matches!(&error, AnalysisError::PreemptionLoop(it) if &*it.pod.name == "db"), "{error}");
}

#[test]
fn a_selector_matches_the_nodes_of_the_initial_cluster() {
    for verb in ["drain", "down", "remove"] {
        let report =
            what_if(&[&nodes(&["4", "4"]), &web(&["a", "b"])], &format!("add 1 like a {verb} -l !pool"));
        let targets: Vec<_> = report.pods.iter().map(|effect| effect.to.as_deref()).collect();
        assert_eq!(targets, [Some("a-new-1"); 2], "{verb}");
        assert!(verb != "drain" || command(&report) == "kubectl drain a b");
    }
}
