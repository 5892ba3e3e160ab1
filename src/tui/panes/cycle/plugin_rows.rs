//! The rows of the plugins of a phase, as data.

use schedscope_analysis::causes::reason_name;
use schedscope_analysis::traces::{self, FilterSummary, PluginRejections};
use schedscope_analysis::wording::counted;
use schedscope_api::Str;
use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::framework::runtime::{PluginScores, PluginVerdict};
use schedscope_scheduler::framework::{Code, Status};
use schedscope_scheduler::trace::{
    CycleTrace, ExtenderTrace, FilterTrace, Phase, PhaseResult, ScoreTrace, WaitsFor,
};

/// The note of a plugin that has skipped the pod.
const SKIP: &str = "skip";

/// The number beside the name of a plugin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Count {
    /// The nodes that it has rejected.
    Nodes(usize),
    /// Its weight.
    Weight(i64),
}

/// The row of a plugin or an extender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginRow {
    /// The name.
    pub plugin: &'static str,
    /// The code that it returned, or `None` while its call is blocked. Skip also stands for no call.
    pub code: Option<Code>,
    /// The number beside the name, if any.
    pub count: Option<Count>,
    /// The reason, or another detail.
    pub note: String,
}

impl PluginRow {
    fn new(plugin: &'static str, code: Code, note: impl Into<String>) -> Self {
        Self { plugin, code: Some(code), count: None, note: note.into() }
    }

    fn returned(plugin: &'static str, status: &Status) -> Self {
        let note = if status.is_skip() { SKIP.to_owned() } else { status.message() };
        Self::new(plugin, status.code(), note)
    }

    /// Returns whether the plugin has skipped the pod itself, unlike one that was not reached.
    pub(super) fn has_skipped(&self) -> bool {
        self.code == Some(Code::Skip) && self.note == SKIP
    }

    fn blocked(plugin: &'static str) -> Self {
        Self { plugin, code: None, count: None, note: "has not returned".to_owned() }
    }
}

pub(super) fn of_phase(trace: &CycleTrace, phase: Phase) -> Vec<PluginRow> {
    let mut rows = match phase {
        Phase::Filter => trace.filter.iter().flat_map(|filter| filter_rows(trace, filter)).collect(),
        Phase::Score => trace.score.iter().flat_map(score_rows).collect(),
        Phase::PostFilter => {
            let verdicts = trace.verdicts(phase).iter();
            verdicts.filter(|verdict| !is_idle_post_filter(trace, verdict)).map(verdict_row).collect()
        }
        Phase::PreFilter
        | Phase::PreScore
        | Phase::Reserve
        | Phase::Permit
        | Phase::PreBind
        | Phase::Bind => trace.verdicts(phase).iter().map(verdict_row).collect(),
        Phase::Pop | Phase::Select | Phase::Assume | Phase::WaitOnPermit | Phase::PostBind => {
            return Vec::new();
        }
    };

    if let PhaseResult::Running(waits_for) = trace.phases.get(phase) {
        add_blocked(&mut rows, waits_for);
    }
    if phase == Phase::PreBind {
        add_pre_flights(&mut rows, trace);
    }
    rows
}

fn verdict_row(verdict: &PluginVerdict) -> PluginRow {
    let row = PluginRow::returned(verdict.plugin, &verdict.status);
    match &verdict.node_names {
        Some(names) => PluginRow { note: format!("only {}", counted(names.len(), "node")), ..row },
        None => row,
    }
}

fn add_blocked(rows: &mut Vec<PluginRow>, waits_for: &WaitsFor) {
    match waits_for {
        WaitsFor::Binding(plugin) => {
            // Binder extenders share a name, and each row needs its own.
            rows.retain(|row| row.plugin != *plugin);
            rows.push(PluginRow::blocked(plugin));
        }
        WaitsFor::Plugins(plugins) => rows.extend(plugins.iter().map(|plugin| PluginRow::blocked(plugin))),
        // In kube-scheduler, the plugin that preempts waits for the evictions.
        WaitsFor::Evictions => {
            let preempting = rows.pop();
            rows.extend(preempting.map(|row| PluginRow::blocked(row.plugin)));
        }
        WaitsFor::Extender | WaitsFor::Write | WaitsFor::Nomination => {}
    }
}

/// Adds the plugins whose PreBind does not run because of their PreBindPreFlight. If that is all of them, the row of
/// the phase is enough.
fn add_pre_flights(rows: &mut Vec<PluginRow>, trace: &CycleTrace) {
    let mut verdicts = trace.pre_bind_pre_flight.iter().flatten();
    if let Some(failed) = verdicts.find(|verdict| !verdict.status.is_success() && !verdict.status.is_skip()) {
        let note = format!("in PreBindPreFlight: {}", failed.status.message());
        rows.push(PluginRow::new(failed.plugin, failed.status.code(), note));
    }

    if !rows.is_empty() {
        let skipped = skipped_by_pre_flight(trace);
        rows.extend(skipped.map(|plugin| PluginRow::new(plugin, Code::Skip, "skipped by PreBindPreFlight")));
    }
}

pub(super) fn skipped_by_pre_flight(trace: &CycleTrace) -> impl Iterator<Item = &'static str> {
    let verdicts = trace.pre_bind_pre_flight.iter().flatten();
    verdicts.filter(|verdict| verdict.status.is_skip()).map(|verdict| verdict.plugin)
}

/// Returns whether a plugin could do nothing in PostFilter because it does not apply to the pod, like
/// DynamicResources for a pod without claims.
fn is_idle_post_filter(trace: &CycleTrace, verdict: &PluginVerdict) -> bool {
    let skips = |other: &PluginVerdict| other.plugin == verdict.plugin && other.status.is_skip();
    verdict.status.is_rejected() && trace.verdicts(Phase::PreFilter).iter().any(skips)
}

fn filter_rows(trace: &CycleTrace, filter: &FilterTrace) -> Vec<PluginRow> {
    let rejections = FilterSummary::of_cycle(trace).by_plugin();
    let error = filter.error();

    let row = |plugin: &'static str| {
        if filter.skipped.contains(plugin) {
            return PluginRow::returned(plugin, &Status::skip());
        }
        if let Some((position, status)) = error.filter(|(_, status)| status.plugin() == plugin) {
            let node = trace.nodes().get(position).map_or("", |node| node.name());
            return PluginRow::new(plugin, status.code(), format!("on {node}: {}", status.message()));
        }
        if plugin == EXTENDER_NAME && traces::extenders_code(filter) != Code::Success {
            let is_ignored =
                !matches!(trace.phases.get(Phase::Filter), PhaseResult::Ended(it) if it.is_error());
            return extender_row(plugin, &filter.extenders, is_ignored);
        }
        if !filter.reaches(plugin) {
            // A node with nominated pods is filtered twice, and its verdict is that of the last pass.
            let note =
                if trace.nominated.is_empty() { "not reached" } else { "not reached in the last pass" };
            return PluginRow::new(plugin, Code::Skip, note);
        }

        match rejections.iter().find(|it| it.plugin == plugin) {
            Some(PluginRejections { n, mildest_code, reason, .. }) => PluginRow {
                count: Some(Count::Nodes(*n)),
                ..PluginRow::new(plugin, *mildest_code, reason_name(plugin, reason))
            },
            None => PluginRow::returned(plugin, &Status::SUCCESS),
        }
    };
    filter.plugins.iter().copied().map(row).collect()
}

/// Returns the row of extenders that have failed, or were not called.
fn extender_row(name: &'static str, calls: &[ExtenderTrace], is_ignored: bool) -> PluginRow {
    match calls.iter().rev().find_map(ExtenderTrace::failure) {
        Some(error) if is_ignored => PluginRow::new(name, Code::Error, format!("ignored: {error}")),
        Some(error) => PluginRow::new(name, Code::Error, error.to_string()),
        None => PluginRow::new(name, Code::Skip, "not called"),
    }
}

fn score_rows(score: &ScoreTrace) -> Vec<PluginRow> {
    let row = |scores: &PluginScores| {
        let row = match score.extender(scores.plugin).filter(|call| call.error.is_some()) {
            Some(call) => extender_row(scores.plugin, std::slice::from_ref(call), true),
            None => PluginRow::new(scores.plugin, Code::Success, spread(score, scores)),
        };
        PluginRow { count: Some(Count::Weight(scores.weight)), ..row }
    };

    let skipped = score.skipped.iter().map(|plugin| PluginRow::returned(plugin, &Status::skip()));
    score.scores.plugins.iter().map(row).chain(skipped).collect()
}

fn spread(score: &ScoreTrace, scores: &PluginScores) -> String {
    let (low, high) = range(scores).unwrap_or_default();
    match leader(score, scores) {
        _ if low == high => format!("{low} for all"),
        Some(node) => format!("{low} to {high}, {node} ahead"),
        None => format!("{low} to {high}"),
    }
}

/// Returns a plugin's lowest and highest weighted score.
fn range(scores: &PluginScores) -> Option<(i64, i64)> {
    let weighted = || scores.normalized.iter().map(|score| score.saturating_mul(scores.weight));
    Some((weighted().min()?, weighted().max()?))
}

/// Returns the node with a plugin's highest score, or `None` on a tie.
fn leader<'a>(score: &'a ScoreTrace, scores: &PluginScores) -> Option<&'a Str> {
    let best = scores.normalized.iter().copied().max()?;
    let mut leaders = score.nodes.iter().zip(&scores.normalized).filter(|(_, score)| **score == best);
    let (node, _) = leaders.next()?;
    leaders.next().is_none().then_some(node)
}
