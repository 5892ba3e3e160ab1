//! Checks `explain` against kube-scheduler's decision in every golden case, and against the published schema.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_analysis::explain::{
    Explanation, FilterVerdict, PodStatus, RejectionReport, explain, write_explanation,
};
use serde_json::{Value, json};

use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::traces::{ResultPhase, plugin_result};
use schedscope_api::NamespacedName;
use schedscope_api::inventory::Inventory;
use schedscope_conformance::{Case, Decision, PluginStatus};
use schedscope_sandbox::{ClusterSnapshot, Sandbox};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Release;
use schedscope_scheduler::framework::{FilterEvidence, Reason, ReasonCode};
use schedscope_scheduler::plugins::names;

use super::{archive, releases, runs};
use crate::support::sweep::Sweep;

pub(super) fn whole_cluster(scheduler: &Scheduler) -> Sandbox {
    ClusterSnapshot::new(scheduler, Inventory::default(), scheduler.now()).resume(|_| {})
}

type Files = BTreeMap<String, String>;

/// Plugins, messages of kube-scheduler, and the codes that `docs/reference/explain.md` gives them.
const PUBLISHED_CODES: &[(&str, &str, &str)] = &[
    ("NodeResourcesFit", "Insufficient cpu", "insufficient-cpu"),
    ("NodeResourcesFit", "Insufficient nvidia.com/gpu", "insufficient-extended-resource"),
    ("NodeResourcesFit", "Too many pods", "too-many-pods"),
    ("TaintToleration", "node(s) had untolerated taint(s)", "untolerated-taint"),
    ("NodeAffinity", "node(s) didn't satisfy plugin(s) [NodeAffinity]", "excluded-by-pre-filter"),
    ("NodeAffinity", "node(s) didn't match Pod's node affinity/selector", "node-affinity-mismatch"),
    (
        "PodTopologySpread",
        "node(s) didn't match pod topology spread constraints (missing required label)",
        "spread-label-missing",
    ),
    ("PodTopologySpread", "node(s) didn't match pod topology spread constraints", "spread-skew"),
    (
        "InterPodAffinity",
        "node(s) didn't satisfy existing pods anti-affinity rules",
        "existing-pods-anti-affinity",
    ),
    ("InterPodAffinity", "node(s) didn't match pod anti-affinity rules", "pod-anti-affinity"),
    ("InterPodAffinity", "node(s) didn't match pod affinity rules", "pod-affinity"),
    ("VolumeBinding", "persistentvolumeclaim \"data\" not found", "volume-claim-missing"),
    ("VolumeBinding", "pod has unbound immediate PersistentVolumeClaims", "claim-unbound-immediate"),
    ("VolumeBinding", "node(s) didn't match PersistentVolume's node affinity", "volume-node-conflict"),
    ("DynamicResources", "cannot allocate all claims", "devices-unavailable"),
];

pub fn cases() -> BTreeMap<String, Files> {
    match std::env::var_os("SCHEDSCOPE_GOLDEN") {
        Some(directory) => archive::read_directory(directory.as_ref()),
        None => {
            let mut cases = archive::read_packed("decide.tar.zst");
            cases.extend(archive::read_packed("storage.tar.zst"));
            cases
        }
    }
}

pub fn case(files: &Files) -> Case {
    Case::new(runs::sources(files)).unwrap()
}

fn validator() -> jsonschema::Validator {
    let text = include_str!("../../docs/explain.schema.json");
    jsonschema::validator_for(&serde_json::from_str(text).unwrap()).unwrap()
}

/// Returns an explanation as JSON, with the keys that the command line adds to every report.
fn as_printed(explanation: &Explanation) -> Value {
    let mut json = serde_json::to_value(explanation).unwrap();
    json["source"] = json!({"kind": "files", "name": "cluster.yaml"});
    json["kubernetes"] = json!({"version": "v1.36", "source": "default", "release": "v1.36.3"});
    json["schedulerConfiguration"] = json!({"kind": "default"});
    json["inconclusive"] = false.into();
    json["warnings"] = json!([]);
    json
}

fn status_of(rejection: &RejectionReport) -> PluginStatus {
    let mut reasons = rejection.reasons.clone();
    reasons.sort();
    PluginStatus { code: rejection.status.to_owned(), reasons, plugin: rejection.plugin.clone() }
}

fn sorted(plugin_status: &PluginStatus, plugin: &str) -> PluginStatus {
    let mut reasons = plugin_status.reasons.clone();
    reasons.sort();
    let plugin =
        if plugin_status.plugin.is_empty() { plugin.to_owned() } else { plugin_status.plugin.clone() };
    PluginStatus { code: plugin_status.code.clone(), reasons, plugin }
}

/// Compares an explanation with the golden decision and returns one line per difference.
fn differences(explanation: &Explanation, golden: &Decision) -> Vec<String> {
    let mut found = Vec::new();
    let mut check = |what: &str, is_equal: bool, ours: String, theirs: String| {
        if !is_equal {
            found.push(format!("{what}: ours {ours}, golden {theirs}"));
        }
    };
    let status = match golden.outcome.as_str() {
        "ignored" => PodStatus::Ignored,
        "gated" => PodStatus::Gated,
        "fits" => PodStatus::WouldBePlaced,
        "unschedulable" => PodStatus::Pending,
        _ => PodStatus::Error,
    };
    // The oracle reports a cluster without nodes as an error, but the Event is that of an unschedulable pod.
    let has_no_nodes = explanation.nodes.is_empty() && explanation.status == PodStatus::Pending;
    check(
        "status",
        explanation.status == status || has_no_nodes && status == PodStatus::Error,
        explanation.status.as_str().to_owned(),
        golden.outcome.clone(),
    );
    let Some(attempt) = &explanation.attempt else { return found };
    if golden.outcome == "unschedulable" {
        let is_open = golden.nominated_tie.len() > 1;
        check(
            "message",
            attempt.message == golden.message || is_open,
            attempt.message.clone(),
            golden.message.clone(),
        );
        let node = explanation
            .preemption
            .as_ref()
            .and_then(|preemption| preemption.node.clone())
            .unwrap_or_default();
        let is_one = golden.nominated_tie.contains(&node) || node == golden.nominated_node;
        check("nominated node", is_one, node, golden.nominated_node.clone());
        let counted: usize = explanation.reasons.iter().map(|reason| reason.nodes).sum();
        check(
            "reasons",
            counted > 0 || explanation.nodes.is_empty(),
            counted.to_string(),
            golden.message.clone(),
        );
        for reason in explanation.reasons.iter().filter(|reason| !reason.reason.is_empty()) {
            let text = reason.reason.clone();
            check("reason in the event", golden.message.contains(&text), text, golden.message.clone());
            if let Some((_, _, code)) = PUBLISHED_CODES
                .iter()
                .find(|(plugin, text, _)| reason.plugin == *plugin && reason.reason == *text)
            {
                check("reason code", reason.code == *code, reason.code.to_owned(), (*code).to_owned());
            }
        }
    }
    if golden.outcome == "fits" {
        let choice = explanation.choice.as_ref().map(|choice| choice.node.clone()).unwrap_or_default();
        let is_sampled = golden.feasible_nodes != golden.totals.len() && golden.feasible_nodes > 1;
        let is_one = golden.best.contains(&choice) || golden.host == choice || is_sampled;
        check("choice", is_one, choice, format!("{:?} or {}", golden.best, golden.host));
    }
    let totals: BTreeMap<&str, i64> =
        explanation.nodes.iter().filter_map(|node| Some((node.node.as_str(), node.total?))).collect();
    // For a gated pod, `explain` also predicts the result without the gate. The oracle stops at the gate.
    for (node, total) in totals.iter().filter(|_| golden.outcome == "fits") {
        check(
            "total",
            golden.totals.get(*node) == Some(total),
            total.to_string(),
            format!("{:?}", golden.totals.get(*node)),
        );
    }
    for node in &explanation.nodes {
        let verdict = golden.verdict.get(&node.node);
        let ours =
            node.refused_by.as_ref().filter(|_| node.verdict == FilterVerdict::Rejected).map(status_of);
        if golden.pre_filter.is_empty()
            && (golden.outcome == "unschedulable" || golden.outcome == "fits" && ours.is_some())
        {
            let theirs = verdict.map(|plugin_status| sorted(plugin_status, ""));
            check(
                &format!("verdict of {}", node.node),
                ours == theirs,
                format!("{ours:?}"),
                format!("{theirs:?}"),
            );
        }
        if let Some(filter) = golden.filter.get(&node.node) {
            for (plugin, plugin_status) in filter {
                let ours =
                    node.all_refusals.iter().find(|rejection| rejection.plugin == *plugin).map(status_of);
                let theirs = Some(sorted(plugin_status, plugin));
                check(
                    &format!("{plugin} of {}", node.node),
                    ours == theirs,
                    format!("{ours:?}"),
                    format!("{theirs:?}"),
                );
            }
        }
    }
    found
}

/// Returns one line for each score whose formula depends on the release, and whose calculation does not end with
/// kube-scheduler's raw score. Checks the selected node.
fn wrong_calculations(scheduler: &Scheduler, key: &NamespacedName, golden: &Decision) -> Vec<String> {
    let Some(scores) = golden.scores.get(&golden.host).filter(|_| golden.feasible_nodes > 1) else {
        return Vec::new();
    };
    let trace = scheduler.evaluate_fully_with_post_filter(&scheduler.objects().pods[key]).unwrap().trace;
    let plugins = [names::NODE_RESOURCES_BALANCED_ALLOCATION, names::IMAGE_LOCALITY];
    let scores = scores.iter().filter(|score| plugins.contains(&score.plugin.as_str()));
    scores
        .filter_map(|score| {
            let lines = plugin_result(&trace, ResultPhase::Score, &golden.host, &score.plugin).arithmetic;
            let is_right = lines.last().is_some_and(|line| line.ends_with(&format!(" {}", score.raw)));
            (!is_right).then(|| format!("{} scores {}: {lines:?}", score.plugin, score.raw))
        })
        .collect()
}

/// Returns one line for each node on which a plugin's evidence or explanation contradicts kube-scheduler's plugin.
fn wrong_evidence(scheduler: &Scheduler, key: &NamespacedName, golden: &Decision) -> Vec<String> {
    const PLUGINS: [&str; 4] =
        [names::NODE_RESOURCES_FIT, names::TAINT_TOLERATION, names::NODE_AFFINITY, names::NODE_PORTS];
    const OBJECTIONS: [&str; 3] = ["not tolerated", "short by", "in use by"];
    if golden.filter.is_empty() && golden.outcome != "fits" {
        return Vec::new();
    }
    let evaluation = scheduler.evaluate_fully(&scheduler.objects().pods[key], None).unwrap();
    let trace = &evaluation.trace;
    // The oracle's results for single plugins do not count nominated pods, and omit what PreFilter excludes.
    let allowed = || evaluation.pre_filter.iter().filter_map(|verdict| verdict.node_names.as_ref());
    let nodes = trace.nodes().iter().filter(|node| !trace.nominated.contains_key(node.name()));
    let nodes = nodes.filter(|node| allowed().all(|names| names.contains(node.name())));
    let accepted = BTreeMap::new();
    let nodes: Vec<_> =
        nodes.map(|node| (node, golden.filter.get(&**node.name()).unwrap_or(&accepted))).collect();
    let tolerated = nodes.iter().filter(|(_, results)| !results.contains_key(names::TAINT_TOLERATION));
    let tolerated: Vec<_> = tolerated.flat_map(|(node, _)| &node.node().unwrap().spec.taints).collect();
    let mut wrong = Vec::new();
    for among_all in evaluation.nodes.iter().rev().take(3) {
        let alone =
            scheduler.clone().into_rejections(&scheduler.objects().pods[key], &among_all.node).unwrap();
        wrong
            .extend((*alone != *among_all.rejections).then(|| format!("{among_all:?}, but alone {alone:?}")));
    }
    for (node, results) in nodes {
        for plugin in PLUGINS.into_iter().filter(|plugin| evaluation.plugins.contains(plugin)) {
            let evidence = trace.evidence(plugin, node);
            let FilterEvidence { shortages, taints, requirements, ports } = &evidence;
            let is_empty = shortages.len() + taints.len() + requirements.len() + ports.len() == 0;
            let shown = plugin_result(trace, ResultPhase::Filter, node.name(), plugin);
            let text = format!("{} {}", shown.sentence, shown.arithmetic.join(" "));
            let is_right = match results.get(plugin) {
                None => is_empty && !OBJECTIONS.iter().any(|it| text.contains(it)),
                Some(status) if status.code == "Error" => true,
                Some(status) if plugin == names::NODE_RESOURCES_FIT => {
                    let named = shortages.iter().map(|it| Reason::insufficient(&it.resource).to_string());
                    named.collect::<BTreeSet<_>>() == status.reasons.iter().cloned().collect()
                }
                // An empty term and the profile's added affinity are no requirements of the pod.
                Some(_) if plugin == names::NODE_AFFINITY => true,
                Some(_) => {
                    let is_named = |taint| taints.contains(taint) || text.contains(&format!(" {taint}: not"));
                    !is_empty && !tolerated.iter().any(is_named)
                }
            };
            wrong.extend((!is_right).then(|| format!("{plugin} on {}: {evidence:?}: {text}", node.name())));
        }
    }
    wrong
}

#[test]
#[ignore = "slow"]
fn explanations_agree_with_every_golden_decision() {
    let sweep = Sweep::one_in(12);
    check_explanations(sweep.select(cases()).collect());
}

#[test]
#[ignore = "slow"]
fn explanations_agree_with_the_oldest_and_the_newest_release() {
    // These two have the messages and formulas that v1.36.3 lacks.
    for release in [Release::compared().next().unwrap(), Release::compared().last().unwrap()] {
        let families = ["images", "preemption", "taints", "podaffinity", "resources"];
        let is_selected = |name: &str| families.iter().any(|family| name.contains(&format!("{family}-0")));
        let cases = releases::cases(release).into_iter().filter(|(name, _)| is_selected(name));
        check_explanations(cases.step_by(4).collect());
    }
}

#[expect(clippy::print_stdout, reason = "prints statistics for --nocapture")]
fn check_explanations(cases: BTreeMap<String, Files>) {
    let validator = validator();
    let (mut n_pods, mut n_left_out, mut wrong) = (0, 0, Vec::new());
    for (name, files) in cases {
        let decisions = files.get("decisions.jsonl").filter(|_| !files.contains_key("extenders.yaml"));
        let Some(decisions) = decisions else {
            n_left_out += 1;
            continue;
        };
        let case = case(&files);
        for line in decisions.lines() {
            let golden: Decision = serde_json::from_str(line).unwrap();
            if (name.as_str(), golden.pod.as_str()) == ("big-002", "team-b/p01-queue") {
                // A kube-scheduler bug that is not reproduced.
                continue;
            }
            let (namespace, pod) = golden.pod.split_once('/').unwrap();
            let key = NamespacedName::new(namespace, pod);
            let scheduler = case.scheduler_for(&key).unwrap();
            let explanation = explain(ClusterState::of(&whole_cluster(&scheduler)), &key, None).unwrap();
            n_pods += 1;
            let mut found = differences(&explanation, &golden);
            found.extend(wrong_evidence(&scheduler, &key, &golden));
            // A calculation is shown only for the default arguments.
            if files.contains_key("release") && !files.contains_key("config.yaml") {
                found.extend(wrong_calculations(&scheduler, &key, &golden));
            }
            wrong.extend(found.into_iter().map(|line| format!("{name} {}: {line}", golden.pod)));
            if n_pods % 7 == 0 {
                let json = as_printed(&explanation);
                if let Err(error) = validator.validate(&json) {
                    wrong.push(format!(
                        "{name} {}: schema: {error} at {}",
                        golden.pod,
                        error.instance_path()
                    ));
                }
                assert!(
                    Document::build(Detail::Full, |out| write_explanation(out, &explanation))
                        .to_text(None)
                        .contains(&golden.pod)
                );
            }
        }
    }
    println!("{n_pods} pods explained, {n_left_out} cases left out, {} differences", wrong.len());
    let shown: Vec<&str> = wrong.iter().take(30).map(String::as_str).collect();
    assert!(wrong.is_empty(), "{} differences\n{}", wrong.len(), shown.join("\n"));
    assert!(n_pods > 0, "there is nothing to compare");
}

#[test]
fn the_published_schema_lists_every_reason_code() {
    let text = include_str!("../../docs/explain.schema.json");
    let schema: Value = serde_json::from_str(text).unwrap();
    let listed: Vec<&str> = schema["$defs"]["ReasonCode"]["enum"]
        .as_array()
        .unwrap()
        .iter()
        .map(|code| code.as_str().unwrap())
        .collect();
    let codes: Vec<&str> = ReasonCode::ALL.iter().map(|code| code.as_str()).collect();
    assert_eq!(listed, codes);
    // The reference page must also document each code.
    let page = include_str!("../../docs/reference/explain.md");
    for code in ReasonCode::ALL {
        assert!(
            page.contains(&format!("| `{}` |", code.as_str())),
            "docs/reference/explain.md does not document {}",
            code.as_str()
        );
        assert!(
            page.contains(code.meaning()),
            "docs/reference/explain.md does not contain: {}",
            code.meaning()
        );
    }
}
