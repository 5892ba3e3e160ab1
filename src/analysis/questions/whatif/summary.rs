//! The first line of a what-if report. It is not sanitized.

use std::cmp::Reverse;

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::time::format_age;

use super::availability::{Availability, Impact};
use super::budgets::Blocker;
use super::drain::{DrainNote, DrainReport, UpgradeProgress};
use super::effect::PodOutcome;
use super::growth::Growth;
use super::other_cases::OtherCase;
use super::problem::{Harm, Problem};
use super::problem_cause::ProblemCause;
use super::repair::RepairOutcome;
use super::report::{Verdict, WhatIfReport};
use super::runs::{Chance, Runs};
use super::text::{MAX_NAMES, heading, pods_that, time_range};
use crate::cluster::control_plane::Outage;
use crate::limits::{Bearing, Limit};
use crate::rollout::{Replicas, Rollout, RolloutState, Stall};
use crate::warnings::Warning;
use crate::wording::{counted, first_and_more, listed};

/// The width that two rows of 80 columns hold, if the first one ends before a long name.
const MAX_FIRST_SENTENCE: usize = 140;
/// The length above which the summary of an upgrade has only its main reasons.
const MAX_UPGRADE_SUMMARY: usize = 200;

/// Returns the first line of a report: the verdict in capitals and the reasons for it.
///
/// Its first sentence has the worst reason, with as many names and further reasons as two rows hold.
pub fn summary(report: &WhatIfReport) -> String {
    let max_length = if report.upgrade().is_some() { MAX_UPGRADE_SUMMARY } else { usize::MAX };
    let fits = |line: &String| {
        line.len() <= max_length && line.split(". ").next().is_some_and(|it| it.len() <= MAX_FIRST_SENTENCE)
    };

    let with_all_reasons = |(max_names, separator)| {
        worded(report, &Reasons::of(report, max_names), separator, pods_sentence(report))
    };
    let wordings = [(MAX_NAMES, "; "), (MAX_NAMES, ". "), (1, ". ")];
    if let Some(line) = wordings.into_iter().map(with_all_reasons).find(fits) {
        return line;
    }
    if report.upgrade().is_none() {
        return with_all_reasons((1, ". "));
    }

    // An upgrade affects every workload. What remains is how far it gets, and the worst reason.
    let mut reasons = Reasons::of(report, 1);
    reasons.stated.truncate(2);
    reasons.doubted.truncate(1);
    worded(report, &reasons, ". ", String::new())
}

/// The clauses that give the reasons for a verdict, worst first.
#[derive(Default)]
struct Reasons {
    /// The reasons that are stated as facts. If the verdict is unknown, this includes those that are in doubt.
    stated: Vec<String>,
    doubted: Vec<String>,
}

impl Reasons {
    fn of(report: &WhatIfReport, max_names: usize) -> Self {
        let is_doubted =
            |problem: &Problem| report.checked_verdict().is_some() && problem.warning().is_some();
        let are_all_doubted = |verdict| {
            let first_stated = report.problems.iter().find(|it| it.verdict == verdict && !is_doubted(it));
            first_stated.is_none() && report.problems.iter().any(|it| it.verdict == verdict)
        };
        let verdict = report.simulated_verdict();
        let mut reasons = Self::default();

        if let Some(drain) = &report.drain {
            let list = reasons.list(are_all_doubted(Verdict::Blocked));
            list.extend(report.upgrade().and_then(stop_clause));
            list.extend((verdict == Verdict::Blocked).then(|| blocked_clause(drain)));
        }

        let mut rollouts = rollout_clause(&report.rollouts, verdict);
        if verdict == Verdict::Stalls || are_all_doubted(Verdict::Stalls) {
            reasons.list(are_all_doubted(Verdict::Stalls)).extend(rollouts.take());
        }
        reasons.stated.extend(component_clauses(report));

        let (doubted, stated): (Vec<_>, Vec<_>) =
            report.workloads.iter().partition(|it| report.problem_of(it).is_some_and(is_doubted));
        reasons.stated.extend(workload_clauses(&stated, max_names));
        reasons.doubted.extend(workload_clauses(&doubted, max_names));
        reasons.stated.extend(failed_jobs_clause(report, max_names));
        reasons.stated.extend(scale_down_clause(report, max_names));
        reasons.stated.extend(rollouts);

        if let Some(upgrade) = report.upgrade().filter(|it| it.stops_at().is_none()) {
            let verb = if upgrade.is_in_place { "reboots" } else { "replaces" };
            reasons.stated.insert(0, format!("the upgrade {verb} {}", share(upgrade)));
        }
        if report.checked_verdict() == Some(Verdict::Unknown) {
            reasons.stated.splice(..0, operator_clause(report, max_names));
        }
        reasons
    }

    const fn list(&mut self, is_doubted: bool) -> &mut Vec<String> {
        if is_doubted { &mut self.doubted } else { &mut self.stated }
    }
}

fn operator_clause(report: &WhatIfReport, max_names: usize) -> Option<String> {
    let workloads: BTreeSet<_> =
        report.with_outcome(PodOutcome::ReplacementUnknown).map(|it| &it.workload).collect();
    let names = first_and_more(workloads.iter(), max_names);
    (!workloads.is_empty()).then(|| format!("the controller of {names} is not simulated"))
}

fn failed_jobs_clause(report: &WhatIfReport, max_names: usize) -> Option<String> {
    let pods = report.pods.iter().filter(|it| matches!(it.other_cause, Some(ProblemCause::JobFails(_))));
    let jobs: BTreeSet<_> = pods.map(|it| &it.workload).collect();
    let names: Vec<String> = jobs.iter().map(|job| format!("{job} in {}", job.key.namespace)).collect();

    let verb = if names.len() == 1 { "fails" } else { "fail" };
    (!names.is_empty()).then(|| format!("{} {verb}", listed(&names, max_names)))
}

/// Returns the workloads that lose ready pods because their rollouts require fewer.
fn scale_down_clause(report: &WhatIfReport, max_names: usize) -> Option<String> {
    let shrinking =
        report.rollouts.iter().filter(|it| it.is_finished() && it.replicas.desired < it.n_ready_before);
    let clause = |it: &Rollout| {
        format!(
            "{} drops from {} to {}",
            it.workload,
            counted(it.n_ready_before, "ready pod"),
            it.replicas.desired
        )
    };

    let clauses: Vec<String> = shrinking.map(clause).collect();
    (!clauses.is_empty()).then(|| listed(&clauses, max_names))
}

fn share(upgrade: &UpgradeProgress) -> String {
    format!("{} of {}", upgrade.n_replaced, counted(upgrade.nodes.len(), "node"))
}

fn stop_clause(upgrade: &UpgradeProgress) -> Option<String> {
    Some(format!("the upgrade stops at node {}, after {}", upgrade.stops_at()?, share(upgrade)))
}

/// Returns the sentence for the reasons that are in doubt, or else for a doubt about the recovery.
fn doubt_sentence(report: &WhatIfReport, reasons: &[String]) -> Option<String> {
    if reasons.is_empty() && report.possible_verdict().is_none() {
        return Some(format!("It may be worse ({})", report.risk_of_worse()?.summary()));
    }

    let problems = report.problems.iter().filter(|it| it.harm != Harm::Unknown);
    let doubts: BTreeSet<String> = problems.filter_map(Problem::warning).map(Warning::summary).collect();
    let reasons = if reasons.is_empty() { "a new pod does not run".to_owned() } else { reasons.join("; ") };
    Some(format!("Not certain ({}): {reasons}", Vec::from_iter(doubts).join(", ")))
}

fn repair_sentence(report: &WhatIfReport) -> Option<String> {
    let RepairOutcome { groups, recovered, .. } = report.repair.as_ref()?;
    let condition = match &groups[..] {
        [group] => format!("node group {group} replaces stopped instances"),
        _ => "the node groups replace stopped instances".to_owned(),
    };
    if recovered.is_empty() {
        let is_doubted = report.problems.iter().any(|it| it.warning().is_some());
        return (!is_doubted).then(|| format!("It does not help if {condition}"));
    }

    let names = first_and_more(recovered.iter(), MAX_NAMES);
    let recovery = format!("{names} {}", if recovered.len() == 1 { "recovers" } else { "recover" });
    Some(match report.verdict_after_repair() {
        Some(verdict) => format!("{} if {condition}: {recovery} then", verdict.label()),
        None => format!("If {condition}, {recovery}"),
    })
}

/// Returns the summary with a `separator` between the reasons, and a sentence about the `pods` unless that is empty.
fn worded(report: &WhatIfReport, reasons: &Reasons, separator: &str, pods: String) -> String {
    let mut sentences = vec![reasons.stated.join(separator), pods];
    sentences.retain(|sentence| !sentence.is_empty());
    if sentences.is_empty() {
        let is_empty_drain = report.drain.as_ref().is_some_and(|drain| drain.n_evictions == 0);
        sentences
            .push(if is_empty_drain { "no pod has to be evicted" } else { "no pod is affected" }.to_owned());
    }

    // An unknown verdict starts with what makes it so.
    let is_unknown = report.verdict() == Verdict::Unknown;
    let (decisive, others): (Vec<_>, Vec<_>) =
        report.qualifications().partition(|limit| is_unknown && report.bearing(limit) == Bearing::Worse);

    let doubt = doubt_sentence(report, &reasons.doubted);
    let label = if doubt.is_some() { "Also not certain" } else { "Not certain" };
    let qualification = summaries(&others).map(|it| format!("{label}: {it}"));
    let alternatives = [doubt, qualification, repair_sentence(report)];
    sentences.splice(1..1, other_case_sentences(report).chain(alternatives.into_iter().flatten()));
    sentences.extend(waiting_sentence(&report.growth));
    sentences.extend(unmet_sentence(report));

    let headline = report.warnings.headline().filter(|_| report.checked_verdict().is_none());
    let unknowns: Vec<String> = headline.into_iter().chain(summaries(&decisive)).collect();
    if !unknowns.is_empty() {
        sentences[0].insert_str(0, &format!("{}. In the simulation, ", unknowns.join(", ")));
    }

    if let Some(drain) = &report.drain
        && report.verdict().is_positive()
    {
        let side_effects = [
            (DrainNote::EmptyDir, "loses its emptyDir data", "lose their emptyDir data"),
            (DrainNote::HostPath, "leaves its hostPath data behind", "leave their hostPath data behind"),
        ];
        for (note, one, several) in side_effects {
            if let Some(pods) = drain.notes.get(&note) {
                sentences.push(pods_that(pods.len(), one, several));
            }
        }
        if drain.may_lack_budgets && drain.n_evictions > 0 {
            sentences.push("The input has no PodDisruptionBudgets, so none was checked".to_owned());
        }
    }

    verdict_line(report, &sentences.join(". "))
}

/// Returns what the verdict is in the cases that the input leaves open, unless it is the same.
fn other_case_sentences(report: &WhatIfReport) -> impl Iterator<Item = String> {
    let is_news = |case: &&OtherCase| case.verdict != report.verdict() && case.verdict != Verdict::Unknown;
    let others = report.other_cases.iter().filter(is_news);
    let others = others.map(|case| format!("{} if {}", case.verdict.label(), case.condition));
    others.chain(report.assumed.iter().map(|condition| format!("That holds even if {condition}")))
}

fn summaries(limits: &[&Limit]) -> Option<String> {
    let mut clauses: Vec<&str> = limits.iter().map(|limit| limit.row().summary).collect();
    clauses.dedup();
    (!clauses.is_empty()).then(|| clauses.join(", "))
}

fn unmet_sentence(report: &WhatIfReport) -> Option<String> {
    let rules = &report.unmet_rules;
    let workloads: Vec<_> = rules.iter().map(|(rule, _)| rule.workload.to_string()).collect();
    let is_certain = rules.iter().all(|(_, n_runs)| *n_runs == report.runs.total);

    let verb = if is_certain { "is" } else { "can be" };
    (!rules.is_empty())
        .then(|| format!("A placement rule of {} {verb} unmet afterwards", listed(&workloads, MAX_NAMES)))
}

fn waiting_sentence(Growth { waiting, .. }: &Growth) -> Option<String> {
    let workloads: Vec<String> = waiting.keys().map(|it| format!("{it} in {}", it.key.namespace)).collect();
    let pools: Vec<String> = BTreeSet::from_iter(waiting.values()).iter().map(ToString::to_string).collect();
    let workloads = listed(&workloads, MAX_NAMES);
    let pools = listed(&pools, MAX_NAMES);
    (!waiting.is_empty()).then(|| {
        format!(
            "Pods of {workloads} wait for a new node from {pools}, which can come if the cloud has capacity"
        )
    })
}

/// Returns `VERDICT: reason.`, and states how many runs have the verdict unless all do.
fn verdict_line(report: &WhatIfReport, reason: &str) -> String {
    let word = match report.verdict() {
        Verdict::BriefDowntime if report.drain.is_none() && !report.rollouts.is_empty() => {
            "ROLLS OUT WITH BRIEF DOWNTIME"
        }
        verdict => verdict.label(),
    };

    if let Some(possible) = report.possible_verdict() {
        return format!("{word}, possibly {}: {reason}.", possible.label());
    }

    let Runs { total, n_worst, depends_on, .. } = report.runs;
    if total == 1 {
        return format!("{word} in 1 run, which is too large to repeat: {reason}.");
    }

    let chance = match depends_on {
        Some(chance) if report.verdict() == report.simulated_verdict() => chance,
        _ => return format!("{word}: {reason}."),
    };

    let factor = match chance {
        Chance::Order => "the order in which pods are evicted and scheduled, or on ties between nodes",
        Chance::StopTime => "how fast pods stop",
        Chance::StartTime => "how fast pods start",
        Chance::ControllerDelay => "whether a waiting pod is scheduled before a deleted one is recreated",
    };
    format!("{word} in {n_worst} of {total} runs: it depends on {factor}. In such a run, {reason}.")
}

/// Returns a clause for the components that the changes take down, and one for each that is down anyway.
fn component_clauses(report: &WhatIfReport) -> Vec<String> {
    let mut lost = Vec::new();
    let mut clauses = Vec::new();
    for state in &report.components {
        let name = state.component.info().name;
        match state.outage {
            Some(Outage::LosesInstances) => lost.push(name),
            Some(_) => clauses.push(format!("{name} is down")),
            None => {}
        }
    }

    if !lost.is_empty() {
        clauses.push(format!("the control plane goes down ({}), so no pod is replaced", lost.join(", ")));
    }
    let webhooks = report.unavailable_webhooks().into_iter().take(MAX_NAMES);
    clauses.extend(webhooks.map(|it| format!("webhook {} has no ready pod to admit new pods", it.name)));
    clauses
}

/// Returns one clause for each way in which workloads do not simply keep serving, worst first.
fn workload_clauses(workloads: &[&Availability], max_names: usize) -> Vec<String> {
    let mut clauses = Vec::<String>::new();
    let mut last_subject = Vec::new();

    let mut add = |matches: fn(&Availability) -> bool, predicate: fn(&[&Availability]) -> String| {
        let mut group: Vec<&Availability> = workloads.iter().copied().filter(|it| matches(it)).collect();
        // The clause gives the longest time, so the workload that has it must be among those that it names.
        group.sort_by_key(|it| Reverse(it.time_range.map(|(_, longest)| longest)));
        let name = |it: &&Availability| format!("{} in {}", it.workload, it.workload.key.namespace);
        if group.is_empty() {
            return;
        }
        let names: Vec<String> = group.iter().map(name).collect();
        match clauses.last_mut() {
            Some(last) if names == last_subject => last.push_str(&format!(", and {}", predicate(&group))),
            _ => clauses.push(format!("{} {}", listed(&names, max_names), predicate(&group))),
        }
        last_subject = names;
    };

    add(
        |it| it.impact() == Impact::Down,
        |group| format!("{} down until someone acts", verb(group, "is", "are")),
    );
    add(
        |it| it.ready.drops_to_zero() && it.ready.is_lowest_until_new_node(),
        |group| format!("{} no ready pod until a new node is ready", verb(group, "has", "have")),
    );
    add(
        |it| {
            it.ready.drops_to_zero()
                && !it.ready.is_lowest_until_new_node()
                && !matches!(it.impact(), Impact::Down | Impact::AlreadyDown)
        },
        downtime,
    );
    add(|it| !it.has_unknown_recovery && (1..it.required).contains(&it.ready.after()), degradation);
    add(Availability::loses_majority, |group| format!("may lose {} quorum", verb(group, "its", "their")));
    add(
        |it| it.impact() == Impact::AlreadyDown && it.ready.after() == 0,
        |group| format!("{} no ready pod with or without the change", verb(group, "has", "have")),
    );
    add(
        |it| it.impact() == Impact::AlreadyDown && it.ready.after() > 0,
        |group| format!("{} no ready pod before the change", verb(group, "has", "have")),
    );
    clauses
}

const fn verb(group: &[&Availability], one: &'static str, several: &'static str) -> &'static str {
    if group.len() == 1 { one } else { several }
}

fn downtime(group: &[&Availability]) -> String {
    let has = verb(group, "has", "have");
    let ranges = || group.iter().filter_map(|it| it.time_range);
    let Some(range @ (_, longest)) =
        ranges().max_by_key(|(_, longest)| *longest).filter(|it| !it.1.is_zero())
    else {
        return format!("{has} no ready pod until a replacement has started");
    };

    let time = if ranges().all(|it| it == range) {
        time_range(range, " to ")
    } else {
        format!("up to {}", format_age(longest))
    };
    if group.iter().all(|it| it.has_start_estimate) {
        format!("{has} no ready pod for {time} (estimated)")
    } else {
        format!("{has} no ready pod for {time} plus startup time")
    }
}

fn degradation(group: &[&Availability]) -> String {
    let is_interrupted = group.iter().any(|it| it.ready.drops_to_zero());
    let serves = if is_interrupted {
        verb(group, "is left", "are left")
    } else {
        verb(group, "keeps serving", "keep serving")
    };
    match group {
        [only] => format!("{serves} with {} of {} replicas", only.ready.after(), only.required),
        _ => format!("{serves} with fewer replicas"),
    }
}

/// Returns whether the rollouts finish, or `None` if there are none, or that is beside the point of the verdict.
fn rollout_clause(rollouts: &[Rollout], verdict: Verdict) -> Option<String> {
    let names = |matches: fn(&Rollout) -> bool| {
        let matching: Vec<_> = rollouts.iter().filter(|it| matches(it)).map(|it| &it.workload).collect();
        (!matching.is_empty()).then(|| first_and_more(matching.into_iter(), MAX_NAMES))
    };
    let total = counted(rollouts.len(), "workload");
    let subject = if matches!(verdict, Verdict::Stalls | Verdict::RollsOut) { "" } else { "the rollout of " };
    let failing: Vec<&Rollout> = rollouts.iter().filter(|it| it.fails()).collect();

    if let [only] = failing.as_slice() {
        Some(format!("{subject}{} {}", only.workload, failure(only)))
    } else if let Some(names) = names(Rollout::fails) {
        Some(format!("{} of {total} do not roll out: {names}", failing.len()))
    } else if let Some(names) = names(|it| it.state == RolloutState::Unknown) {
        Some(format!("the pods of {names} are for a scheduler that is not simulated"))
    } else if rollouts.is_empty() || verdict < Verdict::Downtime {
        None
    } else if let Some(names) = names(|it| matches!(it.state, RolloutState::Held(_))) {
        Some(format!("no rollout stalls, but the spec of {names} holds back some or all of its pods"))
    } else if let [only] = rollouts {
        Some(format!("{subject}{} finishes", only.workload))
    } else {
        Some(format!("all {total} finish"))
    }
}

/// Describes where a rollout fails, as the predicate of a sentence.
fn failure(rollout: &Rollout) -> String {
    let Replicas { desired, updated_available, .. } = rollout.replicas;
    match rollout.exceeded_deadline {
        Some(deadline) if rollout.is_finished() => {
            format!("exceeds its progress deadline of {}s before it finishes", deadline.as_secs())
        }
        _ if matches!(rollout.state, RolloutState::Stalled(Stall::JobFails(_))) => "fails".to_owned(),
        _ => format!("stops at {updated_available} of {} updated and available", counted(desired, "pod")),
    }
}

fn blocked_clause(drain: &DrainReport) -> String {
    let mut counts: BTreeMap<(&str, &str), usize> = BTreeMap::new();
    for group in &drain.blocked {
        let predicates = match group.blocker {
            Blocker::Budget(_) | Blocker::MultipleBudgets(_) => {
                ("is refused by a PodDisruptionBudget", "are refused by a PodDisruptionBudget")
            }
            Blocker::EvictionWebhook(_) => ("needs a webhook that is down", "need a webhook that is down"),
            Blocker::NodeUnreachable { .. } | Blocker::Finalizers(_) => ("never finishes", "never finish"),
        };
        *counts.entry(predicates).or_default() += group.pods.len();
    }

    let total = counted(drain.n_evictions, "eviction");
    let part = |((one, several), n)| format!("{n} of {total} {}", if n == 1 { one } else { several });
    listed(&counts.into_iter().map(part).collect::<Vec<_>>(), MAX_NAMES)
}

/// Counts the pods that do not block a drain, by outcome. The result is empty if there are none.
fn pods_sentence(report: &WhatIfReport) -> String {
    let clauses = clauses(report);
    let n_moved = report.count(PodOutcome::Moved);
    let n_evictions = report.drain.as_ref().map_or(0, |drain| drain.n_evictions);

    let do_all_others_move = report.simulated_verdict() == Verdict::Blocked
        && clauses.len() == 1
        && report.count(PodOutcome::Blocked) + n_moved == n_evictions;
    match n_moved {
        1 if do_all_others_move => "The other pod is rescheduled".to_owned(),
        2.. if do_all_others_move => format!("The other {n_moved} pods are rescheduled"),
        _ => listed(&clauses, usize::MAX),
    }
}

/// Returns one clause per outcome that occurs, worst first. The blocked pods are not included.
fn clauses(report: &WhatIfReport) -> Vec<String> {
    let mut outcomes: Vec<PodOutcome> = report.pods.iter().map(|effect| effect.outcome).collect();
    outcomes.dedup();
    outcomes.retain(|outcome| !matches!(outcome, PodOutcome::Blocked | PodOutcome::Rejected));
    let n_rejected: usize = report.other_rejections().map(|rejection| rejection.count).sum();
    let counts = outcomes.into_iter().map(|outcome| (outcome, report.count(outcome)));
    let counts = std::iter::once((PodOutcome::Rejected, n_rejected)).chain(counts);
    counts.filter(|(_, n)| *n > 0).map(|(outcome, n)| heading(outcome, n)).collect()
}
