//! Finds the release and the preset that explain systematic differences from the cluster's scheduler.
//!
//! Once differences accumulate, a trial tests the following bindings against the current settings and against each
//! alternative. An alternative leaves the trial as soon as it has too many misses, so that most cost only a few
//! evaluations.

use std::collections::VecDeque;

use schedscope_api::{Duration, Time};
pub use schedscope_reconstruction::{Alternative, ProfileChoice};
use schedscope_reconstruction::{ProfileTrial, Tally};
use schedscope_scheduler::config::Release;

use crate::agreement::Share;

/// Number of recent bindings in which differences are counted.
const N_RECENT: usize = 200;
/// Number of differences among those that starts a trial.
const MIN_DIFFERENCES: usize = 3;
/// Minimum number of bindings for a result.
const MIN_SAMPLE: usize = 30;
/// Number of bindings after which a trial ends.
const MAX_SAMPLE: usize = 200;
/// Number of bindings between two trials.
const TRIAL_INTERVAL: usize = 200;
/// Minimum number of additional bindings that an alternative must match.
const MIN_LEAD: usize = 6;
/// Alternatives whose misses differ by at most this number match equally well.
const NOISE: usize = 2;
/// The time that a trial waits per evaluated node, which is several times what the evaluation takes.
const WAIT_PER_NODE: Duration = Duration::from_micros(4);
/// The unused time that a trial may spend at once, on a burst of bindings.
const MAX_BURST: Duration = Duration::from_secs(2);

/// Settings that match the cluster's decisions clearly better than the current ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BestMatch {
    /// The releases that match equally well, most plausible first. Empty if the current release matches.
    pub releases: Vec<Release>,
    /// The profile of default-scheduler, unless the current one matches.
    pub profile: Option<ProfileChoice>,
    /// The sampled bindings that these settings match.
    pub matched: Share,
    /// The sampled bindings that the current settings match.
    pub current: Share,
}

impl BestMatch {
    /// Returns the name of the settings, such as `MostAllocated scoring`.
    pub fn name(&self) -> String {
        let mut releases = self.releases.clone();
        releases.sort();
        let versions: Vec<String> =
            releases.iter().map(|it| it.version().without_patch().to_string()).collect();
        let release = versions.split_last().map(|(last, others)| match others {
            [] => format!("Kubernetes {last}"),
            _ => format!("Kubernetes {} or {last}", others.join(", ")),
        });
        let profile = self.profile.map(|choice| choice.to_string());
        profile.into_iter().chain(release).collect::<Vec<_>>().join(" on ")
    }

    /// Returns how to select the settings, such as `with --preset eks-most-allocated`.
    pub fn arguments(&self) -> String {
        let mut flags = Vec::new();
        if let Some(ProfileChoice::Preset(preset)) = self.profile {
            flags.push(format!("--preset {preset}"));
        }
        if let Some(release) = self.releases.first() {
            let version = release.version();
            flags.push(format!("--kubernetes-version {}.{}", version.major, version.minor));
        }
        let flags = flags.join(" ");

        match (self.profile, flags.is_empty()) {
            (Some(ProfileChoice::Default), true) => "without --config and --preset".to_owned(),
            (Some(ProfileChoice::Default), false) => {
                format!("without --config and --preset, and with {flags}")
            }
            _ => format!("with {flags}"),
        }
    }
}

/// Runs trials while there are differences.
#[derive(Debug, Default)]
pub(crate) struct MatchFinder {
    alternatives: Vec<Alternative>,
    /// Whether each recent binding was a difference.
    recent: VecDeque<bool>,
    trial: Option<ProfileTrial>,
    /// The result of the last finished trial.
    previous: Option<BestMatch>,
    /// Number of bindings until the next trial may start.
    n_to_skip: usize,
    /// Bindings are not sampled before this time, which bounds the processor time of trials.
    busy_until: Time,
}

impl MatchFinder {
    /// Creates a finder for `alternatives`. Of those that match equally well, the first is reported.
    pub(crate) fn new(alternatives: Vec<Alternative>) -> Self {
        Self { alternatives, ..Self::default() }
    }

    /// Handles a binding by the cluster's scheduler. If it is sampled, `test` returns whether the current settings
    /// and each alternative, in this order, match it, and how many nodes it evaluated.
    pub(crate) fn observe(
        &mut self,
        is_different: bool,
        now: Time,
        test: impl FnOnce(&[&Alternative]) -> (Vec<bool>, usize),
    ) {
        if self.recent.len() == N_RECENT {
            self.recent.pop_front();
        }
        self.recent.push_back(is_different);
        self.n_to_skip = self.n_to_skip.saturating_sub(1);

        let Some(trial) = &mut self.trial else {
            let n_differences = self.recent.iter().filter(|is_different| **is_different).count();
            if n_differences == 0 {
                self.previous = None;
            } else if n_differences >= MIN_DIFFERENCES && self.n_to_skip == 0 && !self.alternatives.is_empty()
            {
                self.trial = Some(ProfileTrial::new(self.alternatives.clone()));
            }
            return;
        };

        if self.busy_until > now + MAX_BURST {
            return;
        }

        let alternatives: Vec<_> = trial.candidates().map(|(alternative, _)| alternative).collect();
        let (matches, cost) = test(&alternatives);
        let wait = WAIT_PER_NODE.saturating_mul(u32::try_from(cost).unwrap_or(u32::MAX));
        self.busy_until = self.busy_until.max(now).saturating_add(wait);

        trial.add(matches);
        trial.eliminate(NOISE + 1 + trial.n_tested() / 10);

        if trial.n_tested() == MAX_SAMPLE || trial.candidates().next().is_none() {
            self.previous = self.result();
            self.trial = None;
            self.n_to_skip = TRIAL_INTERVAL;
        }
    }

    /// Returns the result of the last trial, which has the larger sample, or else that of the running one.
    pub(crate) fn best(&self) -> Option<BestMatch> {
        self.previous.clone().or_else(|| self.result())
    }

    fn result(&self) -> Option<BestMatch> {
        let trial = self.trial.as_ref()?;
        if trial.n_tested() < MIN_SAMPLE {
            return None;
        }
        let fewest_missed = trial.candidates().map(|(_, tally)| tally.n_missed()).min()?;

        // Besides its lead, an alternative must match 90% of the sample.
        let is_convincing =
            |tally: &Tally| tally.is_clear_lead(MIN_LEAD) && tally.n_missed() * 10 <= tally.n_tested;
        let best: Vec<_> = trial
            .candidates()
            .filter(|(_, tally)| tally.n_missed() <= fewest_missed + NOISE && is_convincing(tally))
            .collect();

        let (first, tally) = best.first()?;
        let equals = best.iter().filter(|(other, _)| first.release.is_some() && other.choice == first.choice);
        let share = |count: usize| Share { count: count as u64, total: tally.n_tested as u64 };
        Some(BestMatch {
            releases: equals.filter_map(|(other, _)| other.release).collect(),
            profile: first.choice,
            matched: share(tally.n_reproduced),
            current: share(tally.n_as_assumed),
        })
    }
}
