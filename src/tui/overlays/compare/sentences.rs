//! The texts of a comparison.

use schedscope_api::Str;
use schedscope_api::distribution::Distribution;
use schedscope_api::summary::counted;
use schedscope_debugger::changes::{ChangeState, ChangeView};
use schedscope_debugger::comparison::{BranchComparison, CYCLES_MAX, Sides};
use schedscope_recording::comparison::{DifferenceCause, PodDifference, WorkloadDifference};
use schedscope_session::SessionView;

use crate::change_report;

pub(super) fn title(comparison: &BranchComparison) -> String {
    match &comparison.sides {
        Sides::Branches([a, b]) => format!("branch {a} (first) and branch {b} (second)"),
        Sides::Experiment { changes, .. } => match &changes[..] {
            [only] => format!("without (baseline) and with: {only}"),
            several => format!("without (baseline) and with {} changes", several.len()),
        },
    }
}

/// Returns the names of the sides in a sentence.
pub(super) fn names(comparison: &BranchComparison) -> [String; 2] {
    match &comparison.sides {
        Sides::Branches(branches) => branches.map(|branch| format!("branch {branch}")),
        Sides::Experiment { .. } => labels(comparison).map(str::to_owned),
    }
}

/// Returns the names of the sides as the table's columns have them.
pub(super) const fn labels(comparison: &BranchComparison) -> [&'static str; 2] {
    match comparison.sides {
        Sides::Branches(_) => ["first", "second"],
        Sides::Experiment { .. } => ["baseline", "experiment"],
    }
}

/// Returns the paragraphs above the table.
pub(super) fn summary(comparison: &BranchComparison, view: &SessionView) -> Vec<String> {
    let mut paragraphs = vec![totals(comparison)];
    paragraphs.extend(comparison.first.as_ref().map(|it| first_difference(comparison, it)));

    if let Sides::Experiment { changes, .. } = &comparison.sides {
        paragraphs.extend(about_changes(changes, &view.changes));
    }
    paragraphs.extend(not_counted(comparison));
    if comparison.beyond.contains(&CYCLES_MAX) {
        paragraphs.push(format!("Incomplete: scheduling had not settled after {CYCLES_MAX} more cycles."));
    }
    if matches!(comparison.sides, Sides::Experiment { is_recorded: true, .. }) {
        paragraphs
            .push("The baseline is simulated, and lacks what others did later in the recording.".to_owned());
    } else if view.replay.is_some() && matches!(comparison.sides, Sides::Experiment { .. }) {
        paragraphs
            .push("Both sides are simulated, and lack what happened later in the recording.".to_owned());
    }
    paragraphs
}

/// Returns what the title has no room for: several changes, the field that one has changed, and its verdict.
fn about_changes(descriptions: &[Str], listed: &[ChangeView]) -> Vec<String> {
    let view_of = |description: &Str| {
        listed.iter().rfind(|change| change.state == ChangeState::On && change.description == *description)
    };
    let with_field = |description: &Str| match view_of(description).and_then(change_report::first_field) {
        Some(field) => format!("{description} ({field})"),
        None => description.to_string(),
    };

    let verdicts = descriptions.iter().filter_map(|it| view_of(it)?.details.verdict.as_ref());
    let mut paragraphs: Vec<String> =
        verdicts.map(|verdict| format!("Verdict {}", verdict.summary)).collect();
    let changes: Vec<String> = descriptions.iter().map(with_field).collect();
    if !matches!((descriptions, &changes[..]), ([title], [only]) if **title == **only) {
        paragraphs.push(format!("Changes: {}.", changes.join("; ")));
    }
    paragraphs
}

fn first_difference(comparison: &BranchComparison, first: &PodDifference) -> String {
    let cycle = first.cycle().unwrap_or_default();
    let when =
        if comparison.is_future(first) { format!("future cycle {cycle}") } else { format!("cycle {cycle}") };

    let why = match first.causes()[0] {
        DifferenceCause::Plugin(plugin) => format!("decided by {plugin}"),
        DifferenceCause::NodeAbsent => "because only one side has its node".to_owned(),
        _ if first.decisions.iter().any(Option::is_none) => {
            let side = usize::from(first.decisions[0].is_none());
            format!("which has a cycle only in {}", names(comparison)[side])
        }
        DifferenceCause::TieBreak => "decided by a random tie-break".to_owned(),
        DifferenceCause::EarlierCycles => "although its plugin results are the same".to_owned(),
    };
    format!("First difference: {} in {when}, {why}.", first.pod)
}

fn totals(comparison: &BranchComparison) -> String {
    let n_moved = comparison.n_moved();
    let total = counted(comparison.n_common(), "pod");
    let when = match comparison.n_moved_so_far() {
        n_so_far if n_so_far == n_moved => String::new(),
        n_so_far => format!(": {n_so_far} so far, and {} if both run on", n_moved - n_so_far),
    };

    let [a, b] = labels(comparison);
    let [in_a, in_b] = comparison.difference.waits.map(|waits| waits.n_pending);
    format!(
        "{n_moved} of {total} placed differently{when}. Pending once scheduling settles: {a} {in_a}, {b} {in_b}."
    )
}

fn not_counted(comparison: &BranchComparison) -> Option<String> {
    let pods = comparison.difference.pods.iter();
    let n_preempted = pods.filter(|it| it.preempted.is_some() && it.ends.contains(&None)).count();
    let apart = [
        (comparison.n_tie_breaks, "on an equally good node, by a random tie-break"),
        (n_preempted, "preempted in only one of them"),
        (comparison.n_unpaired().saturating_sub(n_preempted), "in only one of them"),
    ];
    let apart = apart.into_iter().filter(|(n, _)| *n > 0);
    let apart: Vec<String> = apart.map(|(n, why)| format!("{} {why}", counted(n, "pod"))).collect();

    (!apart.is_empty()).then(|| format!("Not counted: {}.", apart.join("; ")))
}

/// Returns a line for each of the first `limit` workloads that are spread differently.
pub(super) fn workload_lines(comparison: &BranchComparison, limit: usize) -> Vec<String> {
    let workloads = &comparison.difference.workloads;
    let [a, b] = labels(comparison);

    let mut lines = Vec::new();
    for WorkloadDifference { workload, distributions } in workloads.iter().take(limit) {
        if let [first, second] = &distributions[..] {
            lines.push(format!(
                "{workload} in {}: {a} {}; {b} {}",
                workload.key.namespace,
                spread(first),
                spread(second),
            ));
        }
    }

    if workloads.len() > limit {
        lines.push(format!("and {}", counted(workloads.len() - limit, "more workload")));
    }
    lines
}

fn spread(distribution: &Distribution) -> String {
    let counts = || distribution.pods.values().filter(|n_pods| **n_pods > 0);
    format!("on {}, up to {} on one", counted(counts().count(), "node"), counts().max().unwrap_or(&0))
}
