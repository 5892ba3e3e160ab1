//! Compares the decisions of two releases, and runs the experiments that attribute each difference.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::config::{
    ConfigLoadOptions, Diagnostics, FeatureGates, GateDifference, PortableConfig, SchedulerConfig,
};
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};
use schedscope_scheduler::framework::{Framework, TieBreak};
use schedscope_scheduler::{Scheduler, SchedulerOptions};

use super::attribution::attribute;
use super::decision::{DecisionChange, ReleaseDecision};
use super::error::VersionError;
use super::report::{PodRole, VersionFinding};
use super::timeline::Timeline;

/// Number of runs with random ties in which an indirect change must recur, for each release.
const N_SEEDS: u64 = 8;

/// Builds the schedulers of any release for one configuration.
pub(super) struct Schedulers<'a> {
    pub config: PortableConfig,
    pub registry: &'a Registry,
}

impl Schedulers<'_> {
    /// Loads the configuration for some gates, without its extenders.
    pub fn config(&self, gates: &FeatureGates) -> Result<SchedulerConfig, Diagnostics> {
        let has_plugin = |name: &str| self.registry.contains(name);
        let mut config = self.config.load(ConfigLoadOptions { gates, has_plugin: &has_plugin })?;
        config.omit_extenders();
        Ok(config)
    }

    pub fn profiles(&self, config: &SchedulerConfig) -> Result<Vec<Framework>, VersionError> {
        Ok(build_profiles(&config.profiles, self.registry, &config.gates)?.into_values().collect())
    }

    fn scheduler(&self, gates: &FeatureGates) -> Result<Scheduler, VersionError> {
        let config = self.config(gates)?;
        let options =
            SchedulerOptions { is_tracing: false, ..SchedulerOptions::default() }.configured(&config);
        Ok(Scheduler::new(self.profiles(&config)?, options)?)
    }
}

/// Runs the whole session with a configuration, a way to break ties and a seed, and returns its final state.
pub(super) type Rerun<'a> = &'a dyn Fn(&SchedulerConfig, TieBreak, u64) -> Result<Sandbox, VersionError>;

/// One session under two releases.
pub(super) struct Rehearsal<'a> {
    pub schedulers: &'a Schedulers<'a>,
    pub timeline: &'a Timeline,
    pub rerun: Rerun<'a>,
    pub current: FeatureGates,
    pub target: FeatureGates,
}

impl Rehearsal<'_> {
    /// Returns the number of pods that were compared, and the findings.
    pub fn run(&self) -> Result<(usize, Vec<VersionFinding>), VersionError> {
        let (n_compared, direct) = self.direct()?;
        let mut findings: BTreeMap<NamespacedName, VersionFinding> =
            direct.into_iter().map(|it| (it.pod.key(), it)).collect();
        if self.timeline.samples.iter().any(|sample| !sample.pod.is_assigned()) {
            let indirect = self.indirect(&findings)?;
            findings.extend(indirect.into_iter().map(|it| (it.pod.key(), it)));
        }
        let mut findings: Vec<VersionFinding> = findings.into_values().collect();
        findings.sort_by_key(|finding| finding.change);
        Ok((n_compared, findings))
    }

    /// Compares the decisions that both releases make on the same cluster state.
    fn direct(&self) -> Result<(usize, Vec<VersionFinding>), VersionError> {
        let samples = &self.timeline.samples;
        let decide =
            |gates| self.schedulers.scheduler(gates).map(|it| self.timeline.decisions(it, 0..samples.len()));
        let decisions = decide(&self.current)?.into_iter().zip(decide(&self.target)?);

        let mut compared = BTreeSet::new();
        let mut worst: BTreeMap<NamespacedName, (usize, VersionFinding)> = BTreeMap::new();
        for (index, (sample, decisions)) in samples.iter().zip(decisions).enumerate() {
            let (Some(before), Some(after)) = decisions else { continue };
            let pod = Arc::clone(&sample.pod);
            compared.insert(pod.key());
            let Some(change) = DecisionChange::between(&before, &after) else { continue };
            if worst.get(&pod.key()).is_none_or(|(_, earlier)| change < earlier.change) {
                let role = sample.role;
                worst.insert(
                    pod.key(),
                    (index, VersionFinding { pod, role, change, before, after, causes: Vec::new() }),
                );
            }
        }

        let by_sample: BTreeMap<usize, VersionFinding> = worst.into_values().collect();
        let (indexes, findings): (Vec<usize>, Vec<VersionFinding>) = by_sample.into_iter().unzip();
        let findings = self.with_causes(findings, &|gates, selected| {
            let samples = selected.iter().filter_map(|(at, _)| indexes.get(*at)).copied();
            let decisions = self.timeline.decisions(self.schedulers.scheduler(gates)?, samples);
            let appears = |((_, finding), decision): (&(usize, &VersionFinding), Option<ReleaseDecision>)| {
                decision.is_some_and(|decision| reproduces(finding, &decision))
            };
            Ok(selected.iter().zip(decisions).map(appears).collect())
        })?;
        Ok((compared.len(), findings))
    }

    /// Finds the pods that are Pending at the end of the session with only one release, however ties are broken,
    /// although their own decisions do not show that.
    fn indirect(
        &self,
        direct: &BTreeMap<NamespacedName, VersionFinding>,
    ) -> Result<Vec<VersionFinding>, VersionError> {
        let run = |gates, tie_break, seed| (self.rerun)(&self.schedulers.config(gates)?, tie_break, seed);
        let old = run(&self.current, TieBreak::ByName, 0)?;
        let new = run(&self.target, TieBreak::ByName, 0)?;

        let pending = [&old, &new].into_iter().flat_map(|end| end.api().objects().pods.unassigned().values());
        let finding = |pod: &Arc<Pod>| {
            let before = outcome(&old, &pod.key())?;
            let after = outcome(&new, &pod.key())?;
            let change = DecisionChange::between(&before, &after)
                .filter(|change| *change != DecisionChange::Message)?;
            let is_new = direct.get(&pod.key()).is_none_or(|known| change < known.change);
            let pod = Arc::clone(pod);
            is_new.then_some(VersionFinding {
                pod,
                role: PodRole::Indirect,
                change,
                before,
                after,
                causes: Vec::new(),
            })
        };
        let mut findings: Vec<VersionFinding> = pending.filter_map(finding).collect();

        // A finding must also hold when ties are broken at random.
        for seed in 1..=N_SEEDS {
            if findings.is_empty() {
                break;
            }
            let old = run(&self.current, TieBreak::Random, seed)?;
            let new = run(&self.target, TieBreak::Random, seed)?;
            findings.retain(|it| ends_like(&old, it, &it.before) && ends_like(&new, it, &it.after));
        }
        self.with_causes(findings, &|gates, selected| {
            let end = (self.rerun)(&self.schedulers.config(gates)?, TieBreak::ByName, 0)?;
            Ok(selected.iter().map(|(_, finding)| ends_like(&end, finding, &finding.after)).collect())
        })
    }

    /// Attributes findings with an experiment that returns which of the selected ones appear under some gates.
    fn with_causes(
        &self,
        mut findings: Vec<VersionFinding>,
        experiment: Experiment<'_>,
    ) -> Result<Vec<VersionFinding>, VersionError> {
        let differences: Vec<GateDifference> = self.current.differences(&self.target).collect();
        // Only the newer release has the gates and plugins of both.
        let newer = if self.target.release() > self.current.release() { self.target } else { self.current };
        let base = newer.differences(&self.current).fold(newer, FeatureGates::with_difference);

        let causes = attribute(&differences, findings.len(), &mut |applied, selected| {
            let gates = applied.iter().copied().fold(base, FeatureGates::with_difference);
            let selected: Vec<_> = selected.iter().filter_map(|at| Some((*at, findings.get(*at)?))).collect();
            // Some mixtures of two releases do not form a scheduler.
            if self.schedulers.scheduler(&gates).is_err() {
                return Ok(vec![false; selected.len()]);
            }
            experiment(&gates, &selected)
        })?;

        for (finding, causes) in findings.iter_mut().zip(causes) {
            finding.causes = causes;
        }
        Ok(findings)
    }
}

type Experiment<'a> =
    &'a dyn Fn(&FeatureGates, &[(usize, &VersionFinding)]) -> Result<Vec<bool>, VersionError>;

/// Returns whether `decision` shows the same change from the current release as the finding does. For a change of the
/// node or the message, it must equal the target release's decision.
fn reproduces(finding: &VersionFinding, decision: &ReleaseDecision) -> bool {
    let is_about_outcome =
        !matches!(finding.change, DecisionChange::Moves | DecisionChange::MayMove | DecisionChange::Message);
    if is_about_outcome {
        DecisionChange::between(&finding.before, decision) == Some(finding.change)
    } else {
        *decision == finding.after
    }
}

/// Returns the state of a pod at the end of a run, or `None` if it no longer exists.
fn outcome(end: &Sandbox, key: &NamespacedName) -> Option<ReleaseDecision> {
    let pod = end.api().objects().pods.get(key)?;
    if pod.is_assigned() {
        return Some(ReleaseDecision::Fits(vec![pod.spec.node_name.clone()]));
    }
    Some(ReleaseDecision::Pending(
        end.scheduler().last_message(pod.uid()).map(Str::to_string).unwrap_or_default(),
    ))
}

/// Returns whether the pod of a finding ends a run as `expected` predicts: bound if it fits, and otherwise unbound.
fn ends_like(end: &Sandbox, finding: &VersionFinding, expected: &ReleaseDecision) -> bool {
    let pod = end.api().objects().pods.get(&finding.pod.key());
    pod.is_some_and(|pod| pod.is_assigned() == matches!(expected, ReleaseDecision::Fits(_)))
}
