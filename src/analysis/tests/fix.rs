//! Tests that the expected fixes are proposed and that each one works on a fresh copy of the cluster.

use proptest::prelude::*;

use schedscope_analysis::fix::{ChangeKind, FixQuery, FixReport};
use schedscope_analysis::{Analysis, AnalysisError, StopReason};
use schedscope_api::Str;
use schedscope_api::shell::ConnectionFlags;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};

use crate::support::{assert_starts_with, key};

fn search(sandbox: &Sandbox, query: &FixQuery) -> FixReport {
    let report = query.clone().run(sandbox, &JobHandle::default()).unwrap();
    for fix in &report.fixes {
        assert_schedules(sandbox, query, &fix.edit(), &fix.node);
    }
    report
}

/// Asserts that applying `edit` to a fresh copy schedules the pod on `node`.
fn assert_schedules(sandbox: &Sandbox, query: &FixQuery, edit: &Edit, node: &str) {
    let mut copy = sandbox.clone();
    copy.edit(edit).unwrap_or_else(|error| panic!("{edit:?}: {error}"));
    run_until_idle(&mut copy);
    assert_eq!(node_of(&copy, &query.pod.name), node, "{edit:?}");
}

/// Returns the verified report for the pod `web`.
fn report_for(manifest: &str) -> FixReport {
    search(&sandbox(manifest), &FixQuery::any(key("web")))
}

fn titles(manifest: &str) -> Vec<String> {
    report_for(manifest).fixes.iter().map(|fix| fix.title()).collect()
}

#[track_caller]
fn assert_proposed(titles: &[String], expected: &str) {
    assert!(titles.iter().any(|title| title == expected), "{titles:?}");
}

fn node_with_spec(name: &str, labels: &str, spec: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}{labels}}}}}\n\
         spec: {{{spec}}}\nstatus: {{allocatable: {{cpu: '4', memory: 64Gi, pods: '110'}}}}\n---\n"
    )
}

#[test]
fn toleration_is_the_cheapest_fix_for_a_taint() {
    let tainted = node_with_spec("n1", "", "taints: [{key: gpu, value: 'yes', effect: NoSchedule}]");
    let proposed = titles(&(tainted + &pod("web", "1", "", "")));
    assert_eq!(proposed[0], "tolerate gpu=yes:NoSchedule");
    assert_proposed(&proposed, "remove taint gpu=yes:NoSchedule from n1");
}

#[test]
fn a_cordoned_node_is_uncordoned() {
    let cordoned = node_with_spec("n1", "", "unschedulable: true");
    assert_eq!(titles(&(cordoned + &pod("web", "1", "", "")))[0], "uncordon n1");
}

#[test]
fn request_is_lowered_by_the_shortfall() {
    let manifest = node("n1", "4") + &pod("other", "2", "", ", nodeName: n1") + &pod("web", "2500m", "", "");
    let proposed = titles(&manifest);
    assert_proposed(&proposed, "lower requests: cpu from 2500m to 2");
    assert_proposed(&proposed, "evict default/other from n1");
    assert_proposed(&proposed, "add a node like n1 (n1-copy)");
}

#[test]
fn raising_priority_preempts_other_pods() {
    let manifest =
        node("n1", "2") + &pod("other", "2", "", ", priority: 5, nodeName: n1") + &pod("web", "2", "", "");
    let report = report_for(&manifest);
    let raised = report.fixes.iter().find(|fix| fix.changes[0].kind == ChangeKind::RaisePriority).unwrap();
    assert_eq!(raised.title(), "raise the priority from 0 to 6 (with a new PriorityClass)");
    assert_eq!(raised.effects.evicted, [key("other")]);
}

#[test]
fn non_preempting_priority_class_is_not_proposed() {
    let class = "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: batch}\nvalue: 10\n\
                 preemptionPolicy: Never\n---\n";
    let manifest = class.to_owned()
        + &node("n1", "2")
        + &pod("other", "2", "", ", priority: 5, nodeName: n1")
        + &pod("web", "2", "", "");
    let report = report_for(&manifest);
    let raised = report.fixes.iter().find(|fix| fix.changes[0].kind == ChangeKind::RaisePriority).unwrap();
    assert_eq!(raised.title(), "raise the priority from 0 to 6 (with a new PriorityClass)");
}

#[test]
fn node_is_labeled_to_match_the_selector() {
    let manifest = node("n1", "4") + &pod("web", "1", "", ", nodeSelector: {disk: nvme}");
    let proposed = titles(&manifest);
    assert_eq!(proposed[..2], ["label n1 with disk=nvme", "drop disk=nvme from the node selector"]);
}

#[test]
fn gate_removal_is_combined_with_a_fix_for_the_next_obstacle() {
    let tainted = node_with_spec("n1", "", "taints: [{key: gpu, effect: NoSchedule}]");
    let proposed = titles(&(tainted + &pod("web", "1", "", ", schedulingGates: [{name: wait}]")));
    assert_eq!(proposed[0], "remove the scheduling gate wait + tolerate gpu:NoSchedule");
}

#[test]
fn several_changes_are_combined_when_one_is_not_enough() {
    let far = node_with_spec("n1", "", "unschedulable: true, taints: [{key: gpu, effect: NoSchedule}]");
    let manifest = far + &pod("web", "1", "", ", nodeSelector: {disk: nvme}");
    let proposed = titles(&manifest);
    assert_eq!(
        proposed[0], "uncordon n1 + tolerate gpu:NoSchedule + label n1 with disk=nvme",
        "{proposed:?}"
    );
}

#[test]
fn spread_and_anti_affinity_are_relaxed() {
    let labels = ", labels: {app: web}";
    let spread = ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: \
                  DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]";
    let full = "apiVersion: v1\nkind: Node\nmetadata: {name: m, labels: {kubernetes.io/hostname: m}}\n\
                status: {allocatable: {cpu: '0', memory: 64Gi, pods: '110'}}\n---\n";
    let manifest = node("n1", "4")
        + full
        + &pod("first", "1", labels, ", nodeName: n1")
        + &pod("web", "1", labels, spread);
    let proposed = titles(&manifest);
    assert_proposed(&proposed, "allow more skew: maxSkew of kubernetes.io/hostname to 2");
    let anti = ", affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: \
                kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}";
    let manifest =
        node("n1", "4") + &pod("first", "1", labels, ", nodeName: n1") + &pod("web", "1", labels, anti);
    let proposed = titles(&manifest);
    assert_eq!(proposed[0], "drop the required pod anti-affinity");
    assert_proposed(&proposed, "evict default/first from n1");
    assert_proposed(&proposed, "add a node like n1 (n1-copy)");
}

#[test]
fn fixes_target_the_requested_node() {
    let manifest = node("a", "4") + &node("b", "2") + &pod("web", "1", "", "");
    let sandbox = sandbox(&manifest);
    let query = FixQuery { target_node: Some(Str::from("b")), ..FixQuery::any(key("web")) };
    let report = search(&sandbox, &query);
    assert!(report.fixes.iter().all(|fix| &*fix.node == "b"));
    assert_eq!(report.fixes[0].title(), "pin the pod to b");
}

#[test]
fn report_covers_pods_that_need_no_fix_or_have_none() {
    let sandbox = sandbox(&(node("n1", "4") + &pod("web", "1", "", "")));
    let report = search(&sandbox, &FixQuery::any(key("web")));
    assert_eq!(report.already_fits_on.as_deref(), Some("n1"));
    // No node has this extended resource, and the request cannot be lowered below 1.
    let manifest = node("n1", "4")
        + "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: c, image: i, resources: \
           {requests: {example.com/tpu: '1'}, limits: {example.com/tpu: '1'}}}]}\n---\n";
    let report = report_for(&manifest);
    assert_eq!((report.fixes.len(), report.already_fits_on), (0, None));
    assert!(report.message.contains("1 Insufficient example.com/tpu"), "{}", report.message);
    assert_eq!(report.too_large, ["The pod requests example.com/tpu 1, and no node has any"]);
    assert_eq!(report.unfixable, [("NodeResourcesFit: Insufficient example.com/tpu".to_owned(), 1)]);
    let manifest = node("n1", "4") + &node("n2", "8") + &pod("web", "500", "", "");
    let report = report_for(&manifest);
    assert_eq!((report.fixes.len(), report.candidate_kinds.len()), (0, 0));
    assert_eq!(report.too_large, ["The pod requests cpu 500, and no node has more than 8"]);
    assert_eq!(report.unfixable, [("NodeResourcesFit: Insufficient cpu".to_owned(), 2)]);
    let result = FixQuery::any(key("wep")).run(&sandbox, &JobHandle::default());
    assert!(matches!(result, Err(AnalysisError::PodNotFound(pod)) if pod == key("wep")));
}

#[test]
fn canceled_search_keeps_verified_fixes() {
    let manifest = node("n1", "4") + &pod("other", "2", "", ", nodeName: n1") + &pod("web", "2500m", "", "");
    let sandbox = sandbox(&manifest);
    let after_first_candidate = JobHandle::cancel_when(|done| done > 0);
    let report = FixQuery::any(key("web")).run(&sandbox, &after_first_candidate).unwrap();
    assert_eq!(report.fixes.len(), 1);
    assert_eq!(report.stopped_early, Some(StopReason::Canceled));
    let bounded = FixQuery { max_runs: 1, ..FixQuery::any(key("web")) };
    let report = search(&sandbox, &bounded);
    assert_eq!((report.fixes.len(), report.stopped_early), (0, Some(StopReason::SimulationLimit)));
}

#[test]
fn search_canceled_immediately_reports_its_candidates() {
    let manifest = node("n1", "4") + &pod("other", "2", "", ", nodeName: n1") + &pod("web", "2500m", "", "");
    let query = FixQuery::any(key("web"));
    let report = query.run(&sandbox(&manifest), &JobHandle::cancel_when(|_| true)).unwrap();
    assert_eq!((report.fixes.len(), report.already_fits_on.as_ref()), (0, None));
    assert_starts_with(&report.message, "0/1 nodes are available: 1 Insufficient cpu.");
    assert!(
        report.candidate_kinds.contains(&("lowerRequests".to_owned(), 1)),
        "{:?}",
        report.candidate_kinds
    );
    let text = report.not_found().concat();
    assert!(text.contains("the time limit was reached before the other pending pods settled"), "{text}");
}

#[test]
fn kubectl_commands_target_the_owner_of_the_pod() {
    let tainted = node_with_spec("n1", "", "taints: [{key: gpu, effect: NoSchedule}]");
    let owned = ", labels: {pod-template-hash: 6c9f}, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: \
                 web-6c9f, uid: u, controller: true}]";
    let admitted = ", nodeSelector: {disk: nvme}, tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists, \
                    effect: NoExecute, tolerationSeconds: 300}, {key: node.kubernetes.io/unreachable, operator: \
                    Exists, effect: NoExecute, tolerationSeconds: 300}]";
    let template = "kubectl patch deployment web -n default --type=json -p '[{\"op\":\"add\",\"path\":\
                    \"/spec/template/spec/tolerations\",\"value\":[{\"key\":\"gpu\",\"operator\":\"Exists\",\"effect\":\
                    \"NoSchedule\"}]},{\"op\":\"remove\",\"path\":\"/spec/template/spec/nodeSelector\"}]' --context=c";
    for (metadata, spec, expected) in [
        (
            "",
            "",
            "kubectl patch pod web -n default --type=json -p '[{\"op\":\"add\",\"path\":\"/spec/tolerations\",\
             \"value\":[{\"key\":\"gpu\",\"operator\":\"Exists\",\"effect\":\"NoSchedule\"}]}]' --context=c",
        ),
        (owned, ", nodeSelector: {disk: nvme}", template),
        // The template has no tolerations, even if admission added some to the pod.
        (owned, admitted, template),
    ] {
        let sandbox = sandbox(&(tainted.clone() + &pod("web", "1", metadata, spec)));
        let report = search(&sandbox, &FixQuery { max_fixes: 20, ..FixQuery::any(key("web")) });
        let object = sandbox.scheduler().objects().pods[&key("web")].clone();
        let connection = ConnectionFlags(vec![("--context", "c".to_owned())]);
        let lines: Vec<String> =
            report.fixes.iter().flat_map(|fix| fix.commands(&object, &connection).unwrap()).collect();
        assert!(lines.iter().any(|line| line == expected), "{lines:#?}");
    }
}

/// The Priority admission plugin rejects a pod whose `priority` or `preemptionPolicy` differs from that of its class.
#[test]
fn a_pod_that_is_recreated_with_another_class_leaves_priority_and_policy_to_admission() {
    let class = "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: polite}\nvalue: 5\n\
                 preemptionPolicy: Never\n---\n";
    for (spec, kind, value) in
        [("", ChangeKind::RaisePriority, 1), (", priorityClassName: polite", ChangeKind::AllowPreemption, 5)]
    {
        let manifest =
            [class, &node("n1", "4"), &pod("old", "4", "", ", nodeName: n1"), &pod("web", "4", "", spec)];
        let sandbox = sandbox(&manifest.concat());
        let report = search(&sandbox, &FixQuery { max_fixes: 20, ..FixQuery::any(key("web")) });
        let fix = report.fixes.iter().find(|fix| fix.changes[0].kind == kind).unwrap();
        let lines = fix
            .commands(&sandbox.scheduler().objects().pods[&key("web")], &ConnectionFlags::default())
            .unwrap();
        assert_eq!(lines[0], format!("kubectl create priorityclass priority-{value} --value={value}"));
        let patch = serde_json::json!([
            {"op": "add", "path": "/spec/priorityClassName", "value": format!("priority-{value}")},
            {"op": "add", "path": "/spec/priority", "value": null},
            {"op": "add", "path": "/spec/preemptionPolicy", "value": null},
        ]);
        assert!(lines[1].contains(&patch.to_string()), "{lines:#?}");
    }
}

#[test]
fn batch_edit_is_atomic() {
    let mut sandbox = sandbox(&(node("n1", "4") + &pod("web", "1", "", "")));
    let edits = vec![Edit::Cordon("n1".into()), Edit::Uncordon("lost".into())];
    let error = sandbox.edit(&Edit::Batch { description: "both".into(), edits });
    assert!(error.is_err());
    assert!(!sandbox.api().objects().nodes.values().any(|node| node.spec.unschedulable));
}

/// Generates the manifests of a node and its pods.
fn any_node(name: usize) -> impl Strategy<Value = String> {
    let taint = prop_oneof![3 => Just(""), 1 => Just("taints: [{key: gpu, value: x, effect: NoSchedule}]"),
        1 => Just("unschedulable: true")];
    (1..5u32, taint, prop_oneof![Just(""), Just(", disk: nvme"), Just(", disk: hdd")], 0..3usize, 0..2u32).prop_map(
        move |(cpu, spec, label, n_pods, zone)| {
            let mut text = format!(
                "apiVersion: v1\nkind: Node\nmetadata: {{name: n{name}, labels: {{kubernetes.io/hostname: n{name}, zone: \
                 z{zone}{label}}}}}\nspec: {{{spec}}}\nstatus: {{allocatable: {{cpu: '{cpu}', memory: 8Gi, pods: \
                 '4'}}}}\n---\n"
            );
            for i in 0..n_pods {
                let spec = format!(", nodeName: n{name}, priority: {i}, terminationGracePeriodSeconds: 0");
                text += &pod(&format!("p{name}-{i}"), "700m", ", labels: {app: web}", &spec);
            }
            text
        },
    )
}

fn any_pod() -> impl Strategy<Value = String> {
    let rules = prop::sample::subsequence(
        vec![
            ", nodeSelector: {disk: nvme}",
            ", affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: \
             kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}",
            ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, \
             labelSelector: {matchLabels: {app: web}}}]",
            ", schedulingGates: [{name: wait}]",
            ", priority: 1",
        ],
        0..4,
    );
    (prop_oneof![Just("500m"), Just("2"), Just("4500m")], rules)
        .prop_map(|(cpu, rules)| pod("web", cpu, ", labels: {app: web}", &rules.concat()))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, ..ProptestConfig::default() })]
    #[test]
    fn applying_a_proposed_fix_to_a_fresh_copy_makes_the_pod_fit(
        nodes in (1..5usize).prop_flat_map(|n| (0..n).map(any_node).collect::<Vec<_>>()),
        web in any_pod(),
    ) {
        let sandbox = sandbox(&(nodes.concat() + &web));
        let query = FixQuery { max_fixes: 4, max_runs: 12, ..FixQuery::any(key("web")) };
        // `search` applies and verifies each fix.
        let report = search(&sandbox, &query);
        prop_assert!(report.fixes.windows(2).all(|pair| pair[0].cost <= pair[1].cost));
    }
}

#[test]
fn only_the_blocking_affinity_terms_are_dropped() {
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let zones = format!(
        ", affinity: {{nodeAffinity: {{{required}: {{nodeSelectorTerms: [{{matchExpressions: [{{key: zone, operator: In, \
         values: [a]}}, {{key: disk, operator: In, values: [ssd]}}]}}]}}}}}}"
    );
    let proposed = titles(&(node_with_spec("n1", ", zone: a, disk: hdd", "") + &pod("web", "1", "", &zones)));
    assert_proposed(&proposed, "drop disk In [ssd] from the required node affinity");
    let at = |title: &str| proposed.iter().position(|other| other == title);
    assert!(
        at("drop disk In [ssd] from the required node affinity") < at("drop the required node affinity")
            || at("drop the required node affinity").is_none(),
        "{proposed:?}"
    );
    let term = |app: &str, key: &str| {
        format!("{{topologyKey: {key}, labelSelector: {{matchLabels: {{app: {app}}}}}}}")
    };
    let (near, far) = (term("db", "zone"), term("web", "kubernetes.io/hostname"));
    let anti = format!(", affinity: {{podAntiAffinity: {{{required}: [{near}, {far}]}}}}");
    let nodes = node_with_spec("n1", ", zone: a", "");
    let db = pod("first", "1", ", labels: {app: db}", ", nodeName: n1");
    let proposed = titles(&(nodes.clone() + &db + &pod("web", "1", ", labels: {app: web}", &anti)));
    assert_eq!(proposed[0], "drop term 1 (over zone) of the required pod anti-affinity", "{proposed:?}");
    let other = term("cache", "zone");
    let affinity = format!(", affinity: {{podAffinity: {{{required}: [{near}, {other}]}}}}");
    let proposed = titles(&(nodes + &db + &pod("web", "1", "", &affinity)));
    assert_eq!(proposed[0], "drop term 2 (over zone) of the required pod affinity", "{proposed:?}");
}
