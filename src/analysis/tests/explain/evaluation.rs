//! Checks full evaluations and the domain, budget and gang views against the scheduler's decisions.

use std::sync::Arc;

use schedscope_analysis::traces;
use schedscope_api::Str;
use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::sandboxes::{drain, node, pod, sandbox};
use schedscope_scheduler::config::ExtensionPoint;
use schedscope_scheduler::framework::PodInfo;
use schedscope_scheduler::full_evaluation::PodEvaluation;
use schedscope_scheduler::trace::NodeVerdict;

use crate::support::{assert_starts_with, drained, key};

/// Returns a node in `zone`, with a taint unless `taint` is empty.
fn zoned(name: &str, cpu: &str, zone: &str, taint: &str) -> String {
    let taints = if taint.is_empty() {
        String::new()
    } else {
        format!("spec: {{taints: [{{key: {taint}, effect: NoSchedule}}]}}\n")
    };
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{zone: '{zone}', kubernetes.io/hostname: {name}}}}}\n\
         {taints}status: {{allocatable: {{cpu: '{cpu}', memory: 64Gi, pods: '110'}}}}\n---\n"
    )
}

fn object(sandbox: &Sandbox, name: &str) -> Arc<Pod> {
    Arc::clone(&sandbox.scheduler().objects().pods[&key(name)])
}

fn evaluate(sandbox: &Sandbox, name: &str, node: Option<&str>) -> PodEvaluation {
    let node = node.map(Str::from);
    sandbox.scheduler().evaluate_fully(&object(sandbox, name), node.as_ref()).unwrap()
}

/// Returns a sandbox with a pending pod and three nodes: one too small, one tainted, and one both.
fn three_nodes() -> Sandbox {
    let manifest = zoned("a", "1", "x", "")
        + &zoned("b", "4", "x", "gpu")
        + &zoned("c", "1", "y", "gpu")
        + &pod("web", "1500m", "", "");
    sandbox(&manifest)
}

#[test]
fn full_evaluation_runs_every_plugin_after_the_first_rejection() {
    let sandbox = three_nodes();
    let evaluation = evaluate(&sandbox, "web", None);
    let rejections: Vec<(String, Vec<&str>)> = evaluation
        .nodes
        .iter()
        .map(|node| {
            (node.node.to_string(), node.rejections.iter().map(|rejection| rejection.plugin).collect())
        })
        .collect();
    assert_eq!(
        rejections,
        [
            ("a".to_owned(), vec!["NodeResourcesFit"]),
            ("b".to_owned(), vec!["TaintToleration"]),
            ("c".to_owned(), vec!["TaintToleration", "NodeResourcesFit"]),
        ]
    );
    assert_eq!(traces::evaluation_headline(&evaluation), "None of 3 nodes fits; 2 are one change away.");
    let away: Vec<(String, &str, String)> = traces::one_change_away(&evaluation)
        .into_iter()
        .map(|change| (change.node.to_string(), change.plugin, change.reason))
        .collect();
    assert_eq!(
        away,
        [
            ("b".to_owned(), "TaintToleration", "untolerated taint gpu:NoSchedule".to_owned()),
            ("a".to_owned(), "NodeResourcesFit", "cpu 0.5 short, request exceeds allocatable".to_owned()),
        ]
    );
    let counts: Vec<(&str, usize, usize)> = traces::rejection_counts(&evaluation)
        .iter()
        .map(|count| (count.plugin, count.n, count.n_alone))
        .collect();
    assert_eq!(counts, [("NodeResourcesFit", 2, 1), ("TaintToleration", 2, 1)]);
}

#[test]
fn first_rejection_of_a_full_evaluation_matches_the_cycle_verdict() {
    let mut sandbox = three_nodes();
    let evaluation = evaluate(&sandbox, "web", None);
    let digest = sandbox.scheduler().digest();
    assert_eq!(evaluate(&sandbox, "web", None).nodes, evaluation.nodes, "an evaluation is deterministic");
    assert_eq!(sandbox.scheduler().digest(), digest, "an evaluation changes nothing");
    sandbox.step_cycle();
    let view = sandbox.scheduler().view();
    let trace = view.cycle.as_ref().unwrap();
    let verdicts = &trace.filter.as_ref().unwrap().verdicts;
    for ((info, verdict), node) in trace.nodes().iter().zip(verdicts).zip(&evaluation.nodes) {
        assert_eq!(*info.name(), node.node);
        match (verdict, node.rejections.first()) {
            (NodeVerdict::Rejected(status), Some(first)) => {
                assert_eq!((status.plugin(), status.message()), (first.plugin, first.status.message()));
            }
            (NodeVerdict::Feasible, None) => {}
            (verdict, rejection) => assert_eq!(format!("{verdict:?}"), format!("{rejection:?}")),
        }
    }
}

#[test]
fn pod_node_pair_matches_cycle_scores_and_scores_rejected_nodes() {
    let manifest = zoned("a", "4", "x", "")
        + &zoned("b", "8", "x", "")
        + &zoned("c", "64", "y", "gpu")
        + &pod("web", "1", "", "");
    let mut sandbox = sandbox(&manifest);
    let pairs = ["a", "b", "c"].map(|name| evaluate(&sandbox, "web", Some(name)));
    let totals = pairs.each_ref().map(|evaluation| {
        let scores = evaluation.scores.as_ref().unwrap().as_ref().unwrap();
        scores.outcome.totals[scores.at]
    });
    assert_eq!(traces::node_headline(&pairs[0]), "No plugin rejects a: the pod fits.");
    assert_eq!(traces::node_headline(&pairs[2]), "Only TaintToleration rejects c: one change away.");
    let verdicts = traces::plugin_verdicts(&pairs[2]);
    let taints = verdicts.iter().find(|verdict| verdict.plugin == "TaintToleration").unwrap();
    assert_eq!(
        taints.explanation.sentence,
        "Taint gpu:NoSchedule is not tolerated: the pod has no toleration."
    );
    let fit = verdicts.iter().find(|verdict| verdict.plugin == "NodeResourcesFit").unwrap();
    assert_starts_with(&fit.explanation.sentence, "The node has enough resources");
    let scores = pairs[2].scores.as_ref().unwrap().as_ref().unwrap();
    assert_eq!(scores.nodes.len(), 3, "the rejected node and the two feasible ones");
    assert!(traces::score_comparison(scores, false).starts_with("If it passed all filters, it would have"));
    sandbox.step_cycle();
    let view = sandbox.scheduler().view();
    let score = view.cycle.as_ref().unwrap().score.as_ref().unwrap();
    assert_eq!(score.scores.totals, totals[..2]);
}

#[test]
fn bound_pod_is_evaluated_as_if_unassigned() {
    let sandbox = drained(&(node("a", "2") + &pod("web", "1500m", "", "")));
    let evaluation = evaluate(&sandbox, "web", Some("a"));
    assert_eq!(evaluation.assigned_to.as_deref(), Some("a"));
    assert_eq!(evaluation.n_feasible, 1, "its own requests are not counted");
}

const SPREAD: &str = ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: \
                      DoNotSchedule, labelSelector: {matchLabels: {app: web}}}]";

#[test]
fn domain_is_allowed_exactly_when_the_plugin_accepts_its_nodes() {
    let labels = ", labels: {app: web}";
    let mut manifest = String::new();
    for (name, zone) in [("a", "x"), ("b", "x"), ("c", "y"), ("d", "z")] {
        manifest += &zoned(name, "4", zone, "");
    }
    manifest += "apiVersion: v1\nkind: Node\nmetadata: {name: e}\nstatus: {allocatable: {cpu: '4', memory: 64Gi, pods: '110'}}\n---\n";
    for i in 0..7 {
        manifest += &pod(&format!("web-{i}"), "100m", labels, SPREAD);
    }
    let mut sandbox = sandbox(&manifest);
    for i in 0..7 {
        let name = format!("web-{i}");
        let view = sandbox.scheduler().view();
        let spreads = traces::spreads(&view, &object(&sandbox, &name));
        let [spread] = spreads.as_slice() else { unreachable!("one constraint") };
        assert_eq!(spread.n_left_out, 1, "the node without the label");
        let evaluation = evaluate(&sandbox, &name, None);
        for row in &spread.domains {
            for info in &view.nodes {
                let zone = info.node().and_then(|node| node.metadata.labels.get("zone"));
                if zone != Some(&row.name) {
                    continue;
                }
                let evaluated = evaluation.nodes.iter().find(|node| node.node == *info.name()).unwrap();
                let is_rejected =
                    evaluated.rejections.iter().any(|rejection| rejection.plugin == "PodTopologySpread");
                assert_eq!(row.is_allowed, !is_rejected, "{name}, {}: {spread:?}", info.name());
            }
        }
        sandbox.step_cycle();
    }
    let view = sandbox.scheduler().view();
    let spread = &traces::spreads(&view, &object(&sandbox, "web-0"))[0];
    assert_eq!(spread.domains.iter().map(|row| row.n_pods).sum::<i64>(), 7);
}

#[test]
fn anti_affinity_of_running_pods_is_reported_by_domain() {
    type Summary = (&'static str, String, Vec<(Str, usize)>);
    let anti = ", affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, \
                labelSelector: {matchLabels: {app: web}}}]}}";
    let labels = ", labels: {app: web}";
    let manifest = zoned("a", "4", "x", "") + &zoned("b", "4", "y", "") + &pod("web-0", "1", labels, anti);
    let mut sandbox = drained(&manifest);
    schedscope_sandbox::testkit::sandboxes::apply(&mut sandbox, &pod("web-1", "1", labels, anti));
    let view = sandbox.scheduler().view();
    let info = PodInfo::new(object(&sandbox, "web-1"));
    let reported: Vec<Summary> = traces::affinities(&view.nodes, &info)
        .into_iter()
        .map(|view| (view.kind.as_str(), view.pods, view.domains))
        .collect();
    let domain = &reported[0].2[0].0;
    assert_eq!(reported[0], ("avoids", "app=web".to_owned(), vec![(domain.clone(), 1)]));
    assert_eq!(reported[1], ("is excluded", "default/web-0".to_owned(), vec![(domain.clone(), 1)]));
}

#[test]
fn cpu_is_stranded_only_on_a_node_with_full_memory() {
    let full = "apiVersion: v1\nkind: Node\nmetadata: {name: f}\nstatus: {allocatable: {cpu: '8', memory: 1Gi, pods: '110'}}\n---\n";
    let hog = "apiVersion: v1\nkind: Pod\nmetadata: {name: hog}\nspec: {nodeName: f, containers: [{name: c, image: i, \
               resources: {requests: {cpu: '1', memory: 1Gi}}}]}\n---\n";
    let sandbox = sandbox(&(node("a", "3") + &node("b", "3") + full + hog));
    let view = sandbox.scheduler().view();
    let stranded: Vec<_> = view.nodes.iter().map(|node| traces::stranded(node)).collect();
    assert_eq!(stranded, [(0, 0), (0, 0), (7_000, 0)]);
}

#[test]
fn evictable_pods_are_marked_if_protected_by_a_budget() {
    let budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: keep, namespace: default}\n\
                  spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}\nstatus: {disruptionsAllowed: 0}\n---\n";
    let manifest = node("a", "4")
        + budget
        + &pod("web", "1", ", labels: {app: web}", ", priority: 5")
        + &pod("job", "1", "", ", priority: 1");
    let sandbox = drained(&manifest);
    let view = sandbox.scheduler().view();
    let reported: Vec<(String, i32, bool)> = traces::evictable(&view, &view.nodes[0], 10)
        .iter()
        .map(|pod| (pod.pod.name.to_string(), pod.priority, pod.is_protected()))
        .collect();
    assert_eq!(reported, [("job".to_owned(), 1, false), ("web".to_owned(), 5, true)]);
    assert_eq!(traces::evictable(&view, &view.nodes[0], 5).len(), 1, "only pods below that priority");
}

#[test]
fn node_and_plugin_views_list_recently_rejected_pods() {
    let mut sandbox = three_nodes();
    drain(&mut sandbox);
    let view = sandbox.scheduler().view();
    let rejections = traces::node_rejections(&view, "b");
    assert_eq!(
        rejections.by_reason,
        [((Str::from("TaintToleration"), Str::from("node(s) had untolerated taint(s)")), vec![key("web")])]
    );
    let activity = traces::plugin_activity(&view, "TaintToleration");
    assert_eq!(activity.pods, [(key("web"), false)]);
    assert_eq!(activity.nodes, [(Str::from("node(s) had untolerated taint(s)"), 2)]);
    assert!(!activity.events.is_empty());
}

#[test]
fn snapshot_lags_the_cache_until_the_next_cycle() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("one", "1", "", "") + &pod("two", "1", "", "")));
    sandbox.step_cycle();
    let internals = sandbox.scheduler().internals();
    let name = Str::from("a");
    let node = internals.nodes.get(&name);
    let n_pods = [node.cached, node.snapshot].map(|info| info.unwrap().pods().len());
    assert_eq!((node.n_reported_pods, n_pods, internals.nodes.n_outdated()), (Some(1), [1, 0], 1));
    let profile = sandbox.scheduler().view().profiles.get("default-scheduler").unwrap();
    assert!(profile.at(ExtensionPoint::Score).contains(&("TaintToleration", Some(3))));
}

#[test]
fn node_affinity_names_the_requirement_that_decides() {
    let explained = |selector: &str, terms: &[&str]| {
        let terms: Vec<String> = terms.iter().map(|it| format!("{{matchExpressions: [{it}]}}")).collect();
        let spec = format!(
            ", nodeSelector: {{{selector}}}, affinity: {{nodeAffinity: \
             {{requiredDuringSchedulingIgnoredDuringExecution: {{nodeSelectorTerms: [{}]}}}}}}",
            terms.join(", ")
        );
        let sandbox = sandbox(&(zoned("a", "1", "7", "") + &pod("web", "1", "", &spec)));
        let evaluation = evaluate(&sandbox, "web", None);
        let unmet = evaluation.trace.evidence("NodeAffinity", &evaluation.trace.nodes()[0]).requirements;
        let keys: Vec<&str> = unmet.iter().map(|it| it.declared.key.as_str()).collect();
        (keys.join(" "), traces::explain_rejection(&evaluation, "a", "NodeAffinity").unwrap())
    };
    let (keys, text) = explained(
        "",
        &["{key: disk, operator: NotIn, values: [hdd]}, {key: zone, operator: Lt, values: ['7']}"],
    );
    assert_eq!((&*keys, &*text), ("zone", "The required term is zone Lt 7; the node has zone=7."));
    // One matching term is enough.
    let (keys, text) =
        explained("disk: ssd", &["{key: gpu, operator: Exists}", "{key: zone, operator: Exists}"]);
    assert_eq!(
        (&*keys, &*text),
        ("disk", "The node selector requires disk=ssd; the node has no label disk.")
    );
    // A negative number is no label value.
    let (keys, text) = explained("", &["{key: zone, operator: Gt, values: ['-1']}"]);
    assert!(keys == "zone" && text.contains("is invalid"), "{text}");
}
