//! The result of a what-if analysis, and its verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_api::webhooks::PodWebhook;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::missed_requeue::MissedRequeue;
use schedscope_sandbox::store::CreateRejection;
use schedscope_sandbox::store::denial::Denial;

use super::availability::{Availability, Impact};
use super::budgets::BudgetViolation;
use super::drain::{DrainReport, UpgradeProgress};
use super::effect::{PodEffect, PodOutcome};
use super::growth::Growth;
use super::measures::Totals;
use super::other_cases::{Condition, OtherCase};
use super::problem::{Harm, Problem};
use super::repair::RepairOutcome;
use super::runs::Runs;
use super::start::Startup;
use crate::causes::WorkloadName;
use crate::cluster::control_plane::{ComponentState, Outage};
use crate::limits::{Bearing, Limit};
use crate::placement::UnmetRule;
use crate::rollout::Rollout;
use crate::warnings::{Checked, Warning, Warnings};

/// The answer to a what-if query. The variants are ordered by severity, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Verdict {
    /// A drain never finishes.
    Blocked,
    /// A workload or the control plane is down until someone acts, a pod is preempted, or a new pod does not run.
    Unsafe,
    /// A rollout does not finish.
    Stalls,
    /// A workload has no ready pod for more than a minute, or until a new node is ready.
    Downtime,
    /// A workload has fewer ready pods until someone acts.
    Degraded,
    /// The answer depends on something that is missing or not simulated.
    Unknown,
    /// A workload has no ready pod while its pods restart, as any workload with one replica does.
    BriefDowntime,
    /// The changes make nodes available or delete a mirror pod, and no Pending pod is scheduled.
    NoEffect,
    /// The changes edit workloads, and no rollout stalls.
    RollsOut,
    /// All workloads keep serving, and regain their replicas.
    Safe,
}

impl Verdict {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }

    /// Returns the words with which a report starts.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Blocked => "BLOCKED",
            Self::Unsafe => "UNSAFE",
            Self::Stalls => "STALLS",
            Self::Downtime => "DOWNTIME",
            Self::Degraded => "DEGRADED",
            Self::Unknown => "UNKNOWN",
            Self::BriefDowntime => "BRIEF DOWNTIME",
            Self::NoEffect => "NO EFFECT",
            Self::RollsOut => "ROLLS OUT",
            Self::Safe => "SAFE",
        }
    }

    /// Whether the answer is yes.
    pub const fn is_positive(self) -> bool {
        matches!(self, Self::BriefDowntime | Self::RollsOut | Self::Safe)
    }

    /// Returns whether the answer is yes, or `None` if that is unknown.
    pub fn passes(self) -> Option<bool> {
        (self != Self::Unknown).then_some(self.is_positive())
    }
}

/// The result of a what-if analysis.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WhatIfReport {
    /// The changes.
    pub edits: Arc<[Edit]>,
    /// The result message of each change that is not a drain.
    pub messages: Vec<String>,
    /// The components of the control plane that are down, or whose instances change.
    pub components: Vec<ComponentState>,
    /// The workloads that lose a pod, sorted by impact and name.
    pub workloads: Vec<Availability>,
    /// What the verdict follows from, worst first.
    pub problems: Vec<Problem>,
    /// The problems that occur only in other runs, worst first. They determine the verdict if those in `problems` are
    /// disregarded.
    pub problems_of_other_runs: Vec<Problem>,
    /// The affected pods, sorted by outcome, workload and name.
    pub pods: Vec<PodEffect>,
    /// Set if a change is a drain.
    pub drain: Option<DrainReport>,
    /// The workloads that need a node from an autoscaler.
    pub growth: Growth,
    /// Set if a node of a managed group fails, and does lasting harm.
    pub repair: Option<RepairOutcome>,
    /// The workloads that the changes create or edit.
    pub rollouts: Vec<Rollout>,
    /// The rules that those workloads do not meet after their rollouts, each with the number of such runs.
    pub unmet_rules: Vec<(UnmetRule, usize)>,
    /// The workloads of which admission rejects more pods than without the changes.
    pub rejected: Vec<CreateRejection>,
    /// PodDisruptionBudgets that preemption violates.
    pub violated_budgets: Vec<BudgetViolation>,
    /// The pods that only the periodic flush gets scheduled.
    pub missed_requeue: Option<MissedRequeue>,
    /// The pods that were started before the changes.
    pub startup: Startup,
    /// The static pods whose mirrors the changes delete. They keep running.
    pub static_pods: Vec<NamespacedName>,
    /// What is not simulated, and can change this answer.
    pub limits: BTreeSet<Limit>,
    /// The verdicts of the cases that the input leaves open.
    pub other_cases: Vec<OtherCase>,
    /// Set if the report describes another case, because the answer is no even then.
    pub assumed: Option<Condition>,
    /// Whether other orders and timings lead to the same verdict.
    pub runs: Runs,
    /// Totals without and with the changes.
    pub totals: [Totals; 2],
    /// Why the result may not hold in the cluster.
    pub warnings: Warnings,
    /// A warning about an assumption on which none of `problems` depends. If it is set, the cluster may have problems
    /// that the simulation does not show.
    pub other_warning: Option<Warning>,
}

impl WhatIfReport {
    /// Returns the pods with an outcome, except those of rollouts.
    pub fn with_outcome(&self, outcome: PodOutcome) -> impl Iterator<Item = &PodEffect> {
        self.pods.iter().filter(move |effect| effect.outcome == outcome && !effect.is_in_rollout)
    }

    /// Returns the number of pods with an outcome, except those of rollouts.
    pub fn count(&self, outcome: PodOutcome) -> usize {
        self.with_outcome(outcome).count()
    }

    /// Returns how far an upgrade gets, if a change is one.
    pub fn upgrade(&self) -> Option<&UpgradeProgress> {
        self.drain.as_ref()?.upgrade.as_ref()
    }

    /// Returns the rejections that no rollout accounts for.
    pub fn other_rejections(&self) -> impl Iterator<Item = &CreateRejection> {
        self.rejected.iter().filter(|rejection| {
            let workload = &rejection.workload;
            !self
                .rollouts
                .iter()
                .any(|it| it.workload.key == workload.key && *it.workload.kind == *workload.kind)
        })
    }

    /// Whether fewer of the Pending pods are scheduled. The verdict of a drain is only about running pods.
    pub(super) fn displaces_pods(&self) -> bool {
        self.drain.is_none() && self.count(PodOutcome::Displaced) > self.count(PodOutcome::Scheduled)
    }

    /// Returns the webhooks that keep pods from being created, sorted by name.
    pub(super) fn unavailable_webhooks(&self) -> Vec<&PodWebhook> {
        let webhooks = self.rejected.iter().filter_map(unavailable_webhook).map(|it| (&it.name, it));
        BTreeMap::from_iter(webhooks).into_values().collect()
    }

    /// Whether the changes take the control plane down, or remove pods that nothing can replace.
    pub(super) fn cannot_recover(&self) -> bool {
        let mut outages = self.components.iter().filter_map(|state| state.outage);
        let loses_pods = self.pods.iter().any(PodEffect::is_harmful);
        outages.any(|outage| outage == Outage::LosesInstances || loses_pods)
    }

    /// Whether the verdict is known, is the same in all runs, and nothing in the input suggests another.
    pub fn is_certain(&self) -> bool {
        self.runs.agree()
            && self.verdict() != Verdict::Unknown
            && self.possible_verdict().is_none()
            && self.risk_of_worse().is_none()
            && self.verdict_after_repair().is_none()
            && self.qualifications().next().is_none()
    }

    /// Returns how a limit can change this verdict. That is `Both` only if the other case was not simulated.
    pub fn bearing(&self, limit: &Limit) -> Bearing {
        let other = self.other_cases.iter().find(|it| matches!(it.condition, Condition::Limits(_)));
        match (limit.row().bearing, other) {
            (Bearing::Both, Some(other)) if other.verdict.is_positive() => Bearing::Unmeasured,
            (Bearing::Both, Some(_)) => Bearing::Worse,
            (bearing, _) => bearing,
        }
    }

    /// Returns the limits by which the cluster can have another outcome than the verdict states.
    pub fn qualifications(&self) -> impl Iterator<Item = &Limit> {
        let verdict = self.verdict();
        self.limits.iter().filter(move |limit| match self.bearing(limit) {
            Bearing::Both => false,
            Bearing::Worse | Bearing::Unmeasured => verdict != Verdict::Blocked,
            Bearing::Better => !verdict.is_positive(),
            Bearing::Faster => matches!(verdict, Verdict::Downtime | Verdict::Stalls),
        })
    }

    /// Whether a workload's availability is known and is the same in all runs. Returns false for all workloads if the
    /// runs differ in the verdict or in any workload, because they may then not cover every possible outcome.
    pub fn is_certain_about(&self, workload: &Availability) -> bool {
        let is_doubted = match self.problem_of(workload) {
            Some(problem) => problem.warning().is_some() || problem.ends_with_repair,
            None => self.other_warning.is_some() || self.checked_verdict().is_none(),
        };
        // What keeps all of its pods from being ready may also affect their replacements.
        let recovers_by_assumption = workload.ready.before == 0 && workload.ready.after() > 0;

        self.runs.agree()
            && !is_doubted
            && !recovers_by_assumption
            && !workload.has_unknown_recovery
            && self.limits.is_empty()
            && self.workloads.iter().all(|it| it.in_other_runs.is_none())
    }

    /// Maps each workload in a peer group to the Service or PodDisruptionBudget under which its availability is
    /// reported.
    pub(crate) fn units(&self) -> Units<'_> {
        let pairs =
            self.workloads.iter().flat_map(|it| it.members.iter().map(|member| (member, &it.workload)));
        Units(pairs.collect())
    }

    /// Returns the problem that reports a workload as down, temporarily down or degraded, if there is one.
    pub(super) fn problem_of(&self, availability: &Availability) -> Option<&Problem> {
        let is_measured = |it: &&Problem| matches!(it.harm, Harm::Down | Harm::Downtime | Harm::Degraded);
        self.problems
            .iter()
            .filter(is_measured)
            .find(|it| it.workload.as_ref() == Some(&availability.workload))
    }

    /// Returns the worse verdict that applies if the problems in doubt occur too, unless the verdict is unknown.
    pub fn possible_verdict(&self) -> Option<Verdict> {
        let simulated = self.simulated_verdict();
        (simulated < self.checked_verdict()?).then_some(simulated)
    }

    /// Returns the verdict that applies if the failed nodes are replaced, if it is better.
    pub(super) fn verdict_after_repair(&self) -> Option<Verdict> {
        let repaired = self.repair.as_ref()?.verdict;
        (repaired > self.checked_verdict()?).then_some(repaired)
    }

    /// Returns a warning that the outcome may be worse than a verdict of `Downtime` or `Degraded`, which assumes that
    /// the workloads recover at least in part.
    pub(super) fn risk_of_worse(&self) -> Option<&Warning> {
        match self.verdict() {
            Verdict::Downtime | Verdict::Degraded => self.other_warning.as_ref(),
            _ => None,
        }
    }

    /// Returns the verdict for the cluster, which is unknown if there is evidence against what it depends on.
    pub fn verdict(&self) -> Verdict {
        self.checked_verdict().unwrap_or(Verdict::Unknown)
    }

    /// Returns the worst verdict against which there is no evidence, or `None` if there is none.
    pub fn checked_verdict(&self) -> Option<Verdict> {
        let undoubted = self.problems.iter().find(|problem| problem.warning().is_none());
        let verdict = undoubted.map_or_else(|| self.simulated_verdict(), |problem| problem.verdict);
        Checked::new(verdict, &self.warnings).verdict()
    }

    /// Returns the first verdict that applies to the simulation, in the order of [`Verdict`].
    pub(super) fn simulated_verdict(&self) -> Verdict {
        if let Some(worst) = self.problems.first() {
            return worst.verdict;
        }

        let has = |outcome| self.count(outcome) > 0;
        let worst = self.workloads.iter().map(Availability::impact).min().unwrap_or(Impact::Serving);
        let deletes_mirror = !self.static_pods.is_empty();
        let is_unchanged =
            |effect: &PodEffect| matches!(effect.outcome, PodOutcome::StillPending | PodOutcome::Added);

        if self.upgrade().is_some_and(|upgrade| upgrade.stops_at().is_some()) {
            Verdict::Unknown
        } else if worst == Impact::BriefDowntime {
            Verdict::BriefDowntime
        } else if self.drain.is_some() {
            Verdict::Safe
        } else if !self.rollouts.is_empty() {
            Verdict::RollsOut
        } else if (has(PodOutcome::StillPending) || deletes_mirror) && self.pods.iter().all(is_unchanged) {
            Verdict::NoEffect
        } else {
            Verdict::Safe
        }
    }
}

/// The Service or budget of each workload that counts together with others.
pub(crate) struct Units<'a>(BTreeMap<&'a WorkloadName, &'a WorkloadName>);

impl<'a> Units<'a> {
    /// Returns the name that the availability and the problem of a workload have.
    pub fn of<'w>(&self, workload: &'w WorkloadName) -> &'w WorkloadName
    where
        'a: 'w,
    {
        self.0.get(workload).copied().unwrap_or(workload)
    }
}

/// Returns the webhook that causes a rejection by having no ready pod.
pub(super) fn unavailable_webhook(rejection: &CreateRejection) -> Option<&PodWebhook> {
    match rejection.error.denial()? {
        Denial::WebhookUnavailable { webhook, .. } => Some(webhook),
        _ => None,
    }
}
