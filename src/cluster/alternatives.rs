//! Finds the release and the preset that explain systematic differences from the cluster's scheduler.
//!
//! Once differences accumulate, a trial tests the following bindings against the current settings and against each
//! alternative. An alternative leaves the trial as soon as it has too many misses, so that most cost only a few
//! evaluations.

use std::collections::VecDeque;

use schedscope_api::{Duration, Time};
pub use schedscope_reconstruction::ProfileChoice;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::config::{Release, SchedulerConfig};
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};

use crate::agreement::Share;

/// Number of recent bindings in which differences are counted.
const N_RECENT: usize = 200;
/// Number of differences among those that starts a trial.
const MIN_DIFFERENCES: usize = 3;
/// Minimum number of bindings for a result.
const MIN_SAMPLE: u64 = 30;
/// Number of bindings after which a trial ends.
const MAX_SAMPLE: u64 = 200;
/// Number of bindings between two trials.
const TRIAL_INTERVAL: usize = 200;
/// Minimum number of additional bindings that an alternative must match.
const MIN_LEAD: u64 = 6;
/// Alternatives whose misses differ by at most this number match equally well.
const NOISE: u64 = 2;
/// The time that a trial waits per evaluated node, which is several times what the evaluation takes.
const WAIT_PER_NODE: Duration = Duration::from_micros(4);
/// The unused time that a trial may spend at once, on a burst of bindings.
const MAX_BURST: Duration = Duration::from_secs(2);

/// Settings that the cluster's scheduler may have instead of the current ones.
#[derive(Clone, Debug)]
pub struct Alternative {
    /// The release, if it is not the current one.
    release: Option<Release>,
    /// The profile, if it is not the current one.
    choice: Option<ProfileChoice>,
    profiles: Vec<Framework>,
}

impl Alternative {
    /// Returns every combination of a release and a preset that can be built, those with one change first.
    /// `other_releases` has the `current` configuration for each other release, most plausible first.
    pub fn all(
        current: &SchedulerConfig,
        other_releases: &[SchedulerConfig],
        registry: &Registry,
    ) -> Vec<Self> {
        let others = other_releases.iter().map(|config| (Some(config.gates.release()), config));

        let mut all = Vec::new();
        for (release, config) in [(None, current)].into_iter().chain(others) {
            let variants =
                ProfileChoice::variants(config, registry).into_iter().map(|(choice, it)| (Some(choice), it));
            for (choice, config) in [(None, config.clone())].into_iter().chain(variants) {
                if let Ok(profiles) = build_profiles(&config.profiles, registry, &config.gates) {
                    all.push(Self { release, choice, profiles: profiles.into_values().collect() });
                }
            }
        }

        // A profile without scoring can select any feasible node, so a match would prove nothing.
        let has_scoring =
            |it: &Self| it.profile(DEFAULT_SCHEDULER_NAME).is_none_or(Framework::has_score_plugins);
        all.retain(|it| (it.release.is_some() || it.choice.is_some()) && has_scoring(it));
        all.sort_by_key(|it| it.release.is_some() && it.choice.is_some());
        all
    }

    pub(crate) fn profile(&self, scheduler_name: &str) -> Option<&Framework> {
        self.profiles.iter().find(|profile| &*profile.profile_name == scheduler_name)
    }
}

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

/// The comparison of the alternatives on one sample of bindings.
#[derive(Debug)]
struct Trial {
    n_sampled: u64,
    /// Number of bindings that the current settings do not match.
    current_misses: u64,
    /// The alternatives that are still in the trial.
    candidates: Vec<Candidate>,
}

/// An alternative in a [`Trial`].
#[derive(Debug)]
struct Candidate {
    /// The index in [`MatchFinder::alternatives`].
    index: usize,
    /// Number of sampled bindings that it does not match.
    misses: u64,
}

/// Runs trials while there are differences.
#[derive(Debug, Default)]
pub(crate) struct MatchFinder {
    alternatives: Vec<Alternative>,
    /// Whether each recent binding was a difference.
    recent: VecDeque<bool>,
    trial: Option<Trial>,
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
                let candidates =
                    (0..self.alternatives.len()).map(|index| Candidate { index, misses: 0 }).collect();
                self.trial = Some(Trial { n_sampled: 0, current_misses: 0, candidates });
            }
            return;
        };

        if self.busy_until > now + MAX_BURST {
            return;
        }

        let alternatives: Vec<_> =
            trial.candidates.iter().filter_map(|candidate| self.alternatives.get(candidate.index)).collect();
        let (matches, cost) = test(&alternatives);
        let wait = WAIT_PER_NODE.saturating_mul(u32::try_from(cost).unwrap_or(u32::MAX));
        self.busy_until = self.busy_until.max(now).saturating_add(wait);

        trial.n_sampled += 1;
        let candidate_misses = trial.candidates.iter_mut().map(|candidate| &mut candidate.misses);
        let counters = std::iter::once(&mut trial.current_misses).chain(candidate_misses);
        for (misses, is_match) in counters.zip(matches) {
            *misses += u64::from(!is_match);
        }
        let max_misses = NOISE + 1 + trial.n_sampled / 10;
        trial.candidates.retain(|candidate| candidate.misses <= max_misses);

        if trial.n_sampled == MAX_SAMPLE || trial.candidates.is_empty() {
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
        let Trial { n_sampled, current_misses, candidates } = self.trial.as_ref()?;
        if *n_sampled < MIN_SAMPLE {
            return None;
        }
        let fewest = candidates.iter().map(|candidate| candidate.misses).min()?;

        // An alternative must match 90% of the sample, and explain two thirds of the differences.
        let is_convincing = |misses: u64| {
            misses * 10 <= *n_sampled && misses * 3 <= *current_misses && misses + MIN_LEAD <= *current_misses
        };
        let best: Vec<_> = candidates
            .iter()
            .filter(|candidate| candidate.misses <= fewest + NOISE && is_convincing(candidate.misses))
            .filter_map(|candidate| Some((self.alternatives.get(candidate.index)?, candidate.misses)))
            .collect();

        let (first, misses) = best.first()?;
        let equals = best.iter().filter(|(other, _)| first.release.is_some() && other.choice == first.choice);
        let share = |misses| Share { count: n_sampled - misses, total: *n_sampled };
        Some(BestMatch {
            releases: equals.filter_map(|(other, _)| other.release).collect(),
            profile: first.choice,
            matched: share(*misses),
            current: share(*current_misses),
        })
    }
}
