//! Checks that the numbers in the explanations of every golden case add up.

use std::collections::BTreeSet;

use schedscope_analysis::traces::{NodeOutcome, ResultPhase, node_outcome, plugin_result};
use schedscope_api::NamespacedName;
use schedscope_conformance::Decision;
use schedscope_scheduler::config::Release;
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict};

use super::archive::{Texts, read_packed};
use super::arithmetic;
use super::{explain, releases};
use crate::support::sweep::Sweep;

/// The Filter plugins that reject a node for a number that exceeds a limit.
const COMPARING: [&str; 3] =
    [names::NODE_RESOURCES_FIT, names::POD_TOPOLOGY_SPREAD, names::NODE_VOLUME_LIMITS];
/// The Score plugins whose calculation ends with the raw score, whatever their arguments are.
const CALCULATING: [&str; 3] =
    [names::NODE_RESOURCES_FIT, names::NODE_RESOURCES_BALANCED_ALLOCATION, names::IMAGE_LOCALITY];

#[derive(Default)]
struct Audit {
    /// The case and the pod that are being checked.
    subject: String,
    wrong: Vec<String>,
    /// The phases and plugins that had a calculation.
    seen: BTreeSet<String>,
    /// A sample needs only some of the expected calculations.
    is_sample: bool,
}

impl Audit {
    fn of(cases: &Texts, sweep: Sweep) -> Self {
        let mut audit = Self { is_sample: !sweep.is_full(), ..Self::default() };
        for (name, files) in sweep.select(cases) {
            let Some(decisions) = files.get("decisions.jsonl") else { continue };
            let case = explain::case(files);
            for line in decisions.lines() {
                let golden: Decision = serde_json::from_str(line).unwrap();
                if ["fits", "unschedulable"].contains(&golden.outcome.as_str()) {
                    let (namespace, pod) = golden.pod.split_once('/').unwrap();
                    let trace = case.trace(&NamespacedName::new(namespace, pod)).unwrap();
                    audit.subject = format!("{name} {}", golden.pod);
                    audit.check_filter(&trace);
                    audit.check_scores(&trace);
                }
            }
        }
        audit
    }

    fn require(&mut self, holds: bool, problem: impl FnOnce() -> String) {
        if !holds {
            self.wrong.push(format!("{}: {}", self.subject, problem()));
        }
    }

    fn check_lines(&mut self, source: String, lines: &[String]) {
        let evaluate = |line: &str| {
            let is_mean = source.starts_with("Score") && !line.contains(" x 100 / ");
            if source.contains(names::NODE_RESOURCES_FIT) && line.contains('.') && !is_mean {
                arithmetic::evaluate_amounts(line)
            } else {
                arithmetic::evaluate(line)
            }
        };
        let counts: Option<Vec<usize>> = lines.iter().map(|line| evaluate(line)).collect();
        self.require(counts.is_some(), || {
            format!("{source}: {:?}", lines.iter().find(|line| evaluate(line).is_none()))
        });
        if counts.is_some_and(|counts| counts.iter().any(|n| *n > 0)) {
            self.seen.insert(source);
        }
    }

    fn check_filter(&mut self, trace: &CycleTrace) {
        let Some(filter) = &trace.filter else { return };
        for (node, verdict) in trace.nodes().iter().map(|node| node.name()).zip(&filter.verdicts) {
            if let NodeVerdict::Rejected(status) = verdict {
                self.require(filter.plugins.contains(&status.plugin()), || {
                    format!("no column for {status:?}")
                });
            }
            for plugin in &filter.plugins {
                let result = plugin_result(trace, ResultPhase::Filter, node, plugin);
                let lines = &result.arithmetic;
                let has_nominated = lines.iter().any(|line| line.starts_with("with the nominated"));
                let suffix = if has_nominated { " with nominated pods" } else { "" };
                self.check_lines(format!("Filter {plugin}{suffix}"), lines);
                if COMPARING.contains(plugin) && result.code != Some(Code::Error) {
                    let is_exceeded = |line: &String| line.contains(" > ") || line.ends_with("that label");
                    let is_rejected = !matches!(result.code, None | Some(Code::Success | Code::Skip));
                    // NodeVolumeLimits also rejects nodes for missing claims and drivers.
                    let has_other_reason =
                        is_rejected && lines.is_empty() && *plugin == names::NODE_VOLUME_LIMITS;
                    self.require(lines.iter().any(is_exceeded) == is_rejected || has_other_reason, || {
                        format!("{plugin} on {node}: {:?} but {lines:?}", result.code)
                    });
                }
            }
        }
    }

    fn check_scores(&mut self, trace: &CycleTrace) {
        let Some(score) = &trace.score else { return };
        for (at, node) in score.nodes.iter().enumerate() {
            let sum: i64 = score.scores.plugins.iter().map(|scores| scores.weighted(at).unwrap()).sum();
            self.require(sum == score.scores.totals[at], || format!("the columns of {node} add up to {sum}"));
            for scores in &score.scores.plugins {
                let plugin = scores.plugin;
                let lines = plugin_result(trace, ResultPhase::Score, node, plugin).arithmetic;
                let (normalization, raw): (Vec<String>, Vec<String>) =
                    lines.into_iter().partition(|line| line.starts_with("normalized: "));
                let ends_with = |lines: &[String], value: i64| {
                    let last = lines.last().into_iter().flat_map(|line| line.rsplit(' '));
                    last.filter_map(|word| word.parse::<i64>().ok()).take(1).eq([value])
                };
                self.require(!CALCULATING.contains(&plugin) || ends_with(&raw, scores.raw[at]), || {
                    format!("{plugin} scores {node} {}: {raw:?}", scores.raw[at])
                });
                self.require(
                    normalization.is_empty() && scores.raw[at] == scores.normalized[at]
                        || ends_with(&normalization, scores.normalized[at]),
                    || format!("{plugin} normalizes {node} to {}: {normalization:?}", scores.normalized[at]),
                );
                self.check_lines(format!("Score {plugin}"), &raw);
                self.check_lines(format!("NormalizeScore {plugin}"), &normalization);
            }
            if let Some(outcome @ NodeOutcome::Behind(behind)) = &node_outcome(trace, node) {
                let gaps: i64 = behind.gaps.iter().map(|gap| gap.points).sum();
                self.require(gaps == behind.distance(), || format!("the gaps of {node}: {behind:?}"));
                self.check_lines(String::from("gaps"), &outcome.lines());
            }
        }
    }

    fn assert_covers(&self, expected: &[&str]) {
        let step = self.wrong.len().div_ceil(40).max(1);
        let shown: Vec<&str> = self.wrong.iter().step_by(step).map(String::as_str).collect();
        let missing: Vec<&&str> = expected.iter().filter(|source| !self.seen.contains(**source)).collect();
        let is_covered = if self.is_sample { missing.len() < expected.len() } else { missing.is_empty() };
        assert!(
            shown.is_empty() && is_covered,
            "no calculation of {missing:?}; {} are wrong:\n{}",
            self.wrong.len(),
            shown.join("\n")
        );
    }
}

#[test]
#[ignore = "slow"]
fn calculations_add_up_in_generated_cases() {
    let sweep = Sweep::one_in(8);
    Audit::of(&read_packed("decide.tar.zst"), sweep).assert_covers(&[
        "Filter NodeResourcesFit",
        "Filter NodeResourcesFit with nominated pods",
        "Filter PodTopologySpread",
        "Score NodeResourcesFit",
        "Score NodeResourcesBalancedAllocation",
        "Score ImageLocality",
        "Score PodTopologySpread",
        "NormalizeScore TaintToleration",
        "NormalizeScore NodeAffinity",
        "NormalizeScore PodTopologySpread",
        "NormalizeScore InterPodAffinity",
        "gaps",
    ]);
}

#[test]
#[ignore = "slow"]
fn calculations_add_up_with_extenders_and_storage() {
    let sweep = Sweep::one_in(12);
    let mut cases = read_packed("extenders.tar.zst");
    cases.extend(read_packed("storage.tar.zst"));
    cases.extend(read_packed("targeted.tar.zst"));
    Audit::of(&cases, sweep).assert_covers(&[
        "NormalizeScore Extender",
        "NormalizeScore Extender2",
        "Filter NodeVolumeLimits",
        "Score VolumeBinding",
    ]);
}

#[test]
#[ignore = "slow"]
fn calculations_add_up_in_the_oldest_and_the_newest_release() {
    let sweep = Sweep::one_in(16);
    for release in [Release::compared().next().unwrap(), Release::compared().last().unwrap()] {
        Audit::of(&releases::cases(release), sweep).assert_covers(&["Score NodeResourcesBalancedAllocation"]);
    }
}
