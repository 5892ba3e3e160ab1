//! Explains scores: the raw, normalized and weighted values, and the formula behind them.
//!
//! The formulas are upstream's (`noderesources`, `imagelocality`, `tainttoleration`, `nodeaffinity`,
//! `helper.DefaultNormalizeScore`). A profile can configure others, and this module has no access to the
//! configuration. A formula is therefore shown only if it reproduces the raw score of every node in the
//! cycle.

use std::sync::Arc;

use schedscope_api::objects::TaintEffect;
use schedscope_scheduler::config::Behavior;
use schedscope_scheduler::framework::resource::{Resource, names as resources};
use schedscope_scheduler::framework::runtime::PluginScores;
use schedscope_scheduler::framework::{Code, ExplainContext, MAX_NODE_SCORE, NodeInfo, PodInfo};
use schedscope_scheduler::plugins::dynamic_resources::explain_points;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{CycleTrace, ScoreTrace};

use super::amount::{bytes_short, for_arithmetic};
use super::result_explanation::{ResultExplanation, explain_context};
use super::selectors::{describe_term, first_mismatch, tolerates};
use super::text::counted;
use super::{topology_results, volume_results};

const MI: i64 = 1 << 20;
/// The total image size below which the score is 0 (`minThreshold`).
const IMAGE_MIN: i64 = 23 * MI;
/// The image size per container above which the score stops increasing (`maxContainerThreshold`).
const IMAGE_MAX_PER_CONTAINER: i64 = 1000 * MI;

/// Explains a plugin's score for a node.
pub(super) fn score_result(trace: &CycleTrace, node: &NodeInfo, plugin: &str) -> ResultExplanation {
    let Some(score) = &trace.score else { return ResultExplanation::not_called(no_scores(trace)) };
    if score.skipped.contains(plugin) {
        return ResultExplanation::skipped(format!("{plugin} skipped: {}.", skip_reason(plugin)));
    }
    let Some(scores) = score.scores.plugins.iter().find(|scores| scores.plugin == plugin) else {
        return ResultExplanation::not_called(format!("{plugin} does not score in this profile."));
    };
    let index = score.nodes.iter().position(|name| name == node.name());
    let Some((index, raw, normalized)) = index.and_then(|index| {
        Some((index, scores.raw.get(index).copied()?, scores.normalized.get(index).copied()?))
    }) else {
        return ResultExplanation::not_called("Not scored: the node did not pass the filters.");
    };
    let weighted = normalized.saturating_mul(scores.weight);
    let normalizing = if raw == normalized { String::new() } else { format!("{raw} raw, ") };
    let sentence = format!(
        "{normalizing}{normalized} of {MAX_NODE_SCORE}, times weight {} = {}. {}",
        scores.weight,
        counted_points(weighted),
        rank(score, scores, normalized)
    );
    let mut arithmetic = formula(trace, score, scores, node);
    arithmetic.extend(normalization(scores, index));
    ResultExplanation::new(Code::Success, sentence).with_arithmetic(arithmetic)
}

fn counted_points(points: i64) -> String {
    if points == 1 { String::from("1 point") } else { format!("{points} points") }
}

/// Describes how a node's score ranks among the other nodes.
fn rank(score: &ScoreTrace, scores: &PluginScores, normalized: i64) -> String {
    let best = scores.normalized.iter().copied().max().unwrap_or(normalized);
    let n_best = scores.normalized.iter().filter(|score| **score == best).count();
    if scores.normalized.iter().all(|other| *other == normalized) {
        return String::from("All nodes score the same.");
    }
    if normalized == best {
        return match n_best {
            1 => String::from("This is the highest score."),
            2 => String::from("Tied for highest with 1 other node."),
            n => format!("Tied for highest with {} other nodes.", n - 1),
        };
    }
    let leader = scores.normalized.iter().position(|score| *score == best);
    match leader.and_then(|leader| score.nodes.get(leader)) {
        Some(name) if n_best == 1 => {
            format!("{name} scores highest: {}.", best.saturating_mul(scores.weight))
        }
        _ => format!("{} score highest: {}.", counted(n_best, "node"), best.saturating_mul(scores.weight)),
    }
}

/// Explains why a scheduling cycle has no scores.
pub fn no_scores(trace: &CycleTrace) -> String {
    match &trace.filter {
        Some(filter) if trace.next.is_none() || trace.selection.is_some() => match filter.n_feasible() {
            0 => String::from("Not scored: no node passed the filters."),
            1 => String::from("Not scored: only one node passed the filters."),
            _ if filter.nominated_node.is_some() => {
                String::from("Not scored: the nominated node passed the filters and is selected.")
            }
            _ => String::from("Not scored: the profile has no score plugins."),
        },
        _ => String::from("Score has not run yet."),
    }
}

fn skip_reason(plugin: &str) -> &'static str {
    match plugin {
        names::NODE_AFFINITY => "neither the pod nor the profile has a preferred node affinity",
        names::NODE_RESOURCES_BALANCED_ALLOCATION => {
            "the pod requests none of the resources that it balances"
        }
        names::INTER_POD_AFFINITY => "no preferred pod affinity or anti-affinity applies to the pod",
        names::POD_TOPOLOGY_SPREAD => "the pod has no ScheduleAnyway constraint",
        names::VOLUME_BINDING => "the pod has no volume that is scored by capacity",
        _ => "it does not apply to this pod",
    }
}

/// Returns the calculation of the raw score, or no lines if it cannot be reconstructed reliably.
fn formula(trace: &CycleTrace, score: &ScoreTrace, scores: &PluginScores, node: &NodeInfo) -> Vec<String> {
    let pod = &trace.pod_info;
    let raw = score.nodes.iter().position(|name| name == node.name()).and_then(|at| scores.raw.get(at));
    if let (Some(custom), Some(raw)) = (trace.explainers.get(scores.plugin), raw) {
        return custom.explain_score(
            &ExplainContext { state: &trace.cycle_state, ..explain_context(trace, node) },
            *raw,
        );
    }
    match (scores.plugin, raw) {
        (names::POD_TOPOLOGY_SPREAD, Some(raw)) => {
            return topology_results::spread_score(trace, node, *raw).unwrap_or_default();
        }
        (names::INTER_POD_AFFINITY, Some(raw)) => {
            return topology_results::affinity_score(trace, node, *raw).unwrap_or_default();
        }
        (names::VOLUME_BINDING, Some(raw)) => return volume_results::score(trace, node, *raw),
        (names::DYNAMIC_RESOURCES, Some(raw)) => return alternatives(trace, node, *raw),
        _ => {}
    }
    let candidates: &[Formula] = match scores.plugin {
        names::NODE_RESOURCES_FIT => &[least_allocated, most_allocated],
        names::NODE_RESOURCES_BALANCED_ALLOCATION => &[balanced_allocation],
        names::IMAGE_LOCALITY => &[image_locality],
        names::TAINT_TOLERATION => &[intolerable_taints],
        names::NODE_AFFINITY => &[preferred_terms],
        _ => &[],
    };
    let reproduces = |formula: &&Formula| {
        let mut nodes = SequentialLookup { trace, next: 0 };
        score.nodes.iter().zip(&scores.raw).all(|(name, raw)| {
            nodes.get(name).is_some_and(|node| formula(trace, pod, node, &mut Lines(None)) == *raw)
        })
    };
    let mut lines = Lines(Some(Vec::new()));
    if let Some(formula) = candidates.iter().find(reproduces) {
        formula(trace, pod, node, &mut lines);
    }
    lines.0.unwrap_or_default()
}

/// Lists the subrequest selected on the node for each device request, with its score. Empty if the scores do
/// not add up to `raw`.
fn alternatives(trace: &CycleTrace, node: &NodeInfo, raw: i64) -> Vec<String> {
    let Some(chosen) = explain_points(&trace.cycle_state, node.name()) else { return Vec::new() };
    if chosen.iter().map(|subrequest| subrequest.points).sum::<i64>() != raw {
        return Vec::new();
    }
    if chosen.is_empty() {
        return vec!["No request of the pod's claims has alternatives: 0 points on every node.".to_owned()];
    }
    let mut lines: Vec<String> = chosen
        .iter()
        .map(|subrequest| {
            let rank = subrequest.place + 1;
            format!(
                "claim {}: {} is alternative {rank}, 8 - {} = {}",
                subrequest.claim, subrequest.request, subrequest.place, subrequest.points
            )
        })
        .collect();
    if chosen.len() > 1 {
        lines.push(format!("total {raw}"));
    }
    lines
}

/// Looks up nodes by name. Fast when lookups roughly follow the snapshot's order.
struct SequentialLookup<'t> {
    trace: &'t CycleTrace,
    next: usize,
}

impl<'t> SequentialLookup<'t> {
    fn get(&mut self, name: &str) -> Option<&'t NodeInfo> {
        const LOOKAHEAD: usize = 16;
        let nodes = self.trace.nodes();
        let near = nodes.iter().skip(self.next).take(LOOKAHEAD).position(|node| node.name().as_ref() == name);
        let position = match near {
            Some(ahead) => self.next + ahead,
            None => self.trace.snapshot.position(name)?,
        };
        self.next = position + 1;
        nodes.get(position).map(AsRef::as_ref)
    }
}

/// A scoring formula. Returns the raw score and optionally records the calculation.
type Formula = fn(&CycleTrace, &Arc<PodInfo>, &NodeInfo, &mut Lines) -> i64;

/// The lines of a calculation. They are built only for the explained node. For the other nodes only the
/// result is compared.
struct Lines(Option<Vec<String>>);

impl Lines {
    fn add(&mut self, line: impl FnOnce() -> String) {
        if let Some(lines) = &mut self.0 {
            lines.push(line());
        }
    }
}

/// A resource as input to the scoring strategies: the requests with and without the pod, and the allocatable
/// amount.
struct Share {
    resource: &'static str,
    without_pod: i64,
    with_pod: i64,
    allocatable: i64,
}

/// Returns CPU and memory, which the default configuration scores, omitting a resource that the node lacks.
fn shares(pod: &PodInfo, node: &NodeInfo, assume_defaults: bool) -> impl Iterator<Item = Share> + Clone {
    let used: &Resource = if assume_defaults { node.non_zero_requested() } else { node.requested() };
    let requests = &pod.resources.requests;
    let (cpu, memory) = if assume_defaults {
        (pod.resources.non_zero_milli_cpu, pod.resources.non_zero_memory)
    } else {
        (requests.milli_cpu, requests.memory)
    };
    let allocatable = node.allocatable();
    [
        (resources::CPU, used.milli_cpu, cpu, allocatable.milli_cpu),
        (resources::MEMORY, used.memory, memory, allocatable.memory),
    ]
    .into_iter()
    .filter(|(.., allocatable)| *allocatable > 0)
    .map(|(resource, used, requested, allocatable)| Share {
        resource,
        without_pod: used,
        with_pod: used.saturating_add(requested),
        allocatable,
    })
}

fn least_allocated(_: &CycleTrace, pod: &Arc<PodInfo>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let value =
        |share: &Share| scaled(share.allocatable.saturating_sub(share.with_pod).max(0), share.allocatable);
    mean_of_shares("least allocated", shares(pod, node, true), lines, value, |share| {
        let [allocatable, used] = for_arithmetic(share.resource, &[share.allocatable, share.with_pod]);
        format!("{}: ({allocatable} - {used}) x 100 / {allocatable}", share.resource)
    })
}

fn most_allocated(_: &CycleTrace, pod: &Arc<PodInfo>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let value = |share: &Share| scaled(share.with_pod.min(share.allocatable), share.allocatable);
    mean_of_shares("most allocated", shares(pod, node, true), lines, value, |share| {
        let [allocatable, used] =
            for_arithmetic(share.resource, &[share.allocatable, share.with_pod.min(share.allocatable)]);
        format!("{}: {used} x 100 / {allocatable}", share.resource)
    })
}

fn mean_of_shares(
    strategy: &str,
    shares: impl Iterator<Item = Share> + Clone,
    lines: &mut Lines,
    score: impl Fn(&Share) -> i64,
    describe: impl Fn(&Share) -> String,
) -> i64 {
    let (mut sum, mut n) = (0_i64, 0_i64);
    for share in shares.clone() {
        lines.add(|| format!("{} = {}", describe(&share), score(&share)));
        sum = sum.saturating_add(score(&share));
        n += 1;
    }
    let value = if n == 0 { 0 } else { sum / n };
    lines.add(|| {
        let values: Vec<String> = shares.map(|share| score(&share).to_string()).collect();
        format!("{strategy}: ({}) / {n} = {value}", values.join(" + "))
    });
    value
}

fn scaled(part: i64, whole: i64) -> i64 {
    let value = i128::from(part) * i128::from(MAX_NODE_SCORE) / i128::from(whole.max(1));
    i64::try_from(value).unwrap_or(i64::MAX)
}

fn balanced_allocation(trace: &CycleTrace, pod: &Arc<PodInfo>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let shares = shares(pod, node, false);
    let two = {
        let mut shares = shares.clone();
        shares.next().zip(shares.next())
    };
    let fraction = |share: &Share, amount: i64| (amount as f64 / share.allocatable as f64).min(1.0);
    let balance = |amount: fn(&Share) -> i64| {
        // The standard deviation of two fractions is half their difference. With one resource it is 0.
        let deviation = match &two {
            Some((a, b)) => ((fraction(a, amount(a)) - fraction(b, amount(b))) / 2.0).abs(),
            None => 0.0,
        };
        ((1.0 - deviation) * 100.0) as i64
    };
    let format_usage = |amount: fn(&Share) -> i64| {
        let percent = |share: &Share| fraction(share, amount(share)) * 100.0;
        let all: Vec<String> =
            shares.clone().map(|share| format!("{} {:.1}%", share.resource, percent(&share))).collect();
        all.join(", ")
    };
    let with = balance(|share| share.with_pod);
    lines.add(|| {
        format!("with the pod: {}; 100 - half the distance = {with}", format_usage(|share| share.with_pod))
    });
    if !trace.gates.has(Behavior::BalancedAllocationDelta) {
        return with;
    }
    let (without, half) = (balance(|share| share.without_pod), MAX_NODE_SCORE / 2);
    let value = half + (half + with - without) / 2;
    lines.add(|| {
        format!(
            "without it: {}; 100 - half the distance = {without}",
            format_usage(|share| share.without_pod)
        )
    });
    lines.add(|| format!("{half} + ({half} + {with} - {without}) / 2 = {value}"));
    value
}

fn image_locality(trace: &CycleTrace, pod: &Arc<PodInfo>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let spec = &pod.pod.spec;
    let n_nodes = trace.nodes().len().max(1);
    let mut sum: i64 = 0;
    let containers = spec.init_containers.iter().chain(&spec.containers);
    let volumes = spec.volumes.iter().filter_map(|volume| volume.get("image")?.get("reference")?.as_str());
    let volumes = volumes.filter(|_| trace.gates.has(Behavior::ImageVolumeLocality));
    let n_volumes = if trace.gates.has(Behavior::ImageVolumeThreshold) { volumes.clone().count() } else { 0 };
    for image in containers.map(|container| container.image.as_ref()).chain(volumes) {
        let image = with_tag(image);
        let Some(state) = node.image_states().get(image.as_str()) else {
            lines.add(|| format!("{image} is not on the node"));
            continue;
        };
        let spread = state.num_nodes as f64 / n_nodes as f64;
        let scaled_size = (state.size as f64 * spread) as i64;
        sum = sum.saturating_add(scaled_size);
        lines.add(|| {
            let (size, all_nodes) = (bytes_short(state.size), counted(n_nodes, "node"));
            format!("{image}: {size} x {} of {all_nodes} = {}", state.num_nodes, bytes_short(scaled_size))
        });
    }
    let n_images =
        i64::try_from(spec.init_containers.len() + spec.containers.len() + n_volumes).unwrap_or(1).max(1);
    let max = IMAGE_MAX_PER_CONTAINER.saturating_mul(n_images);
    let capped = sum.clamp(IMAGE_MIN, max);
    let value = scaled(capped - IMAGE_MIN, max - IMAGE_MIN);
    lines.add(|| format!("0 up to {}, 100 from {}: {value}", bytes_short(IMAGE_MIN), bytes_short(max)));
    value
}

/// Returns an image name with a tag, as nodes report it (`normalizedImageName`).
fn with_tag(image: &str) -> String {
    let has_tag = image.rfind(':').is_some_and(|colon| image.rfind('/').is_none_or(|slash| colon > slash));
    if has_tag { image.to_owned() } else { format!("{image}:latest") }
}

fn intolerable_taints(_: &CycleTrace, pod: &Arc<PodInfo>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let tolerations = &pod.pod.spec.tolerations;
    let taints = node.node().map_or(&[][..], |node| &node.spec.taints);
    let soft = taints.iter().filter(|taint| taint.effect == TaintEffect::PreferNoSchedule);
    let mut value = 0;
    for taint in soft {
        let is_tolerated = tolerations.iter().any(|toleration| tolerates(toleration, taint));
        if !is_tolerated {
            value += 1;
        }
        lines.add(|| {
            format!("{taint} is {}", if is_tolerated { "tolerated" } else { "not tolerated: counts 1" })
        });
    }
    value
}

fn preferred_terms(_: &CycleTrace, pod: &Arc<PodInfo>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let affinity = pod.pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let mut value = 0;
    for preferred in affinity.map_or(&[][..], |affinity| &affinity.preferred) {
        let mismatch = node.node().and_then(|node| first_mismatch(&preferred.preference, node));
        if mismatch.is_none() {
            value += i64::from(preferred.weight);
        }
        lines.add(|| {
            let term = describe_term(&preferred.preference);
            match &mismatch {
                None => format!("{term}: {}", preferred.weight),
                Some(mismatch) => format!("{term}: 0, {}", mismatch.found),
            }
        });
    }
    value
}

/// Returns the calculation of the normalized score, if it follows one of upstream's normalizations.
fn normalization(scores: &PluginScores, index: usize) -> Option<String> {
    if scores.raw == scores.normalized {
        return None;
    }
    let (raw, normalized) = (scores.raw.get(index)?, scores.normalized.get(index)?);
    let max = scores.raw.iter().copied().max()?.max(0);
    let all = |rule: &dyn Fn(i64) -> i64| {
        scores.raw.iter().zip(&scores.normalized).all(|(raw, normalized)| rule(*raw) == *normalized)
    };
    if max == 0 {
        return all(&|_| MAX_NODE_SCORE)
            .then(|| format!("normalized: every raw score is 0, so all nodes get {MAX_NODE_SCORE}"));
    }
    let min = scores.raw.iter().copied().min().unwrap_or_default();
    match scores.plugin {
        names::POD_TOPOLOGY_SPREAD if all(&|raw| MAX_NODE_SCORE * (max + min - raw) / max) => {
            return Some(format!(
                "normalized: 100 x ({max} (the highest) + {min} (the lowest) - {raw}) / {max} = {normalized}"
            ));
        }
        names::INTER_POD_AFFINITY if max > min => {
            return Some(format!(
                "normalized: 100 x ({raw} - {min} (the lowest)) / ({max} (the highest) - {min}) = {normalized}"
            ));
        }
        _ => {}
    }
    if all(&|raw| MAX_NODE_SCORE * raw / max) {
        return Some(format!("normalized: 100 x {raw} / {max} (the highest raw score) = {normalized}"));
    }
    if all(&|raw| MAX_NODE_SCORE - MAX_NODE_SCORE * raw / max) {
        return Some(format!("normalized: 100 - 100 x {raw} / {max} (the highest raw score) = {normalized}"));
    }
    None
}
