//! The settings that a scheduler whose configuration is not visible may have, as in a managed cluster, and a trial of them
//! on its bindings. A live session and a history run the same trial, on samples of different sizes.

use std::fmt;

use schedscope_scheduler::config::v1::{DEFAULT_SCHEDULER_NAME, KubeSchedulerProfile};
use schedscope_scheduler::config::{Preset, Release, SchedulerConfig};
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};

/// A profile that default-scheduler may have. `Display` gives a phrase such as `MostAllocated scoring`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProfileChoice {
    /// kube-scheduler's default profile.
    Default,
    /// A preset.
    Preset(Preset),
}

impl ProfileChoice {
    /// Returns `config` with each distinct other profile for default-scheduler, most plausible first. One without scoring
    /// is omitted: it can select any feasible node, so a match would prove nothing.
    fn variants(config: &SchedulerConfig, registry: &Registry) -> Vec<(Self, SchedulerConfig)> {
        let mut presets = Preset::ALL.to_vec();
        presets.retain(|preset| *preset != Preset::OpenShiftNoScoring);
        // Of the presets that pack pods, this one changes nothing but the strategy.
        presets.sort_by_key(|preset| *preset != Preset::EksMostAllocated);

        let mut variants: Vec<(Self, SchedulerConfig)> = Vec::new();
        for choice in [Self::Default].into_iter().chain(presets.into_iter().map(Self::Preset)) {
            if let Some(variant) = choice.apply(config, registry)
                && variant.profiles != config.profiles
                && variants.iter().all(|(_, other)| other.profiles != variant.profiles)
            {
                variants.push((choice, variant));
            }
        }
        variants
    }

    /// Returns `config` with this profile, unless it has no default-scheduler or its other profiles rule that out.
    fn apply(self, config: &SchedulerConfig, registry: &Registry) -> Option<SchedulerConfig> {
        config.profile(DEFAULT_SCHEDULER_NAME)?;
        let profile = match self {
            Self::Default => KubeSchedulerProfile::default(),
            Self::Preset(preset) => preset.profile(),
        };

        let mut config = config.clone();
        config.set_profile(DEFAULT_SCHEDULER_NAME, profile, &registry.catalog(&config.gates)).ok()?;
        config.drop_unavailable_plugins(&|name| registry.contains(name));
        Some(config)
    }
}

impl fmt::Display for ProfileChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("the default profile"),
            Self::Preset(preset) => match preset.scoring_strategy() {
                Some(strategy) => write!(f, "{strategy} scoring"),
                None => preset.fmt(f),
            },
        }
    }
}

/// Settings that the cluster's scheduler may have instead of the assumed ones.
#[derive(Clone, Debug)]
pub struct Alternative {
    /// The release, if it is not the assumed one.
    pub release: Option<Release>,
    /// The profile, if it is not the assumed one.
    pub choice: Option<ProfileChoice>,
    pub(crate) config: SchedulerConfig,
    profiles: Vec<Framework>,
}

impl Alternative {
    /// Returns every combination of a release and a preset that can be built, those with one change first.
    /// `other_releases` has the `assumed` configuration for each other release, most plausible first.
    pub fn all(
        assumed: &SchedulerConfig,
        other_releases: &[SchedulerConfig],
        registry: &Registry,
    ) -> Vec<Self> {
        let others = other_releases.iter().map(|config| (Some(config.gates.release()), config));

        let mut all = Vec::new();
        for (release, config) in [(None, assumed)].into_iter().chain(others) {
            let variants =
                ProfileChoice::variants(config, registry).into_iter().map(|(choice, it)| (Some(choice), it));
            for (choice, config) in [(None, config.clone())].into_iter().chain(variants) {
                if let Ok(profiles) = build_profiles(&config.profiles, registry, &config.gates) {
                    all.push(Self { release, choice, config, profiles: profiles.into_values().collect() });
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

    /// Returns the profile for the pods with this `schedulerName`.
    pub fn profile(&self, scheduler_name: &str) -> Option<&Framework> {
        self.profiles.iter().find(|profile| &*profile.profile_name == scheduler_name)
    }
}

/// How many bindings of a sample an alternative reproduces, next to the assumed settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Number of bindings in the sample.
    pub n_tested: usize,
    /// How many of them the alternative reproduces.
    pub n_reproduced: usize,
    /// How many of them the assumed settings reproduce.
    pub n_as_assumed: usize,
}

impl Tally {
    /// Returns the number of bindings that the alternative does not reproduce.
    pub const fn n_missed(self) -> usize {
        self.n_tested - self.n_reproduced
    }

    /// Returns whether the alternative reproduces at least `min_lead` more bindings than the assumed settings, and its
    /// lead is two thirds of what those miss. A larger sample needs a larger lead, since it has more random matches.
    pub const fn is_clear_lead(self, min_lead: usize) -> bool {
        let lead = self.n_reproduced.saturating_sub(self.n_as_assumed);
        lead >= min_lead && lead * 3 >= (self.n_tested - self.n_as_assumed) * 2
    }
}

/// Tests the assumed settings and their alternatives on one sample of bindings.
#[derive(Debug)]
pub struct ProfileTrial {
    /// Each alternative with the number of bindings that it reproduces.
    candidates: Vec<(Alternative, usize)>,
    n_tested: usize,
    n_as_assumed: usize,
}

impl ProfileTrial {
    /// Starts a trial with an empty sample.
    pub fn new(alternatives: Vec<Alternative>) -> Self {
        let candidates = alternatives.into_iter().map(|alternative| (alternative, 0)).collect();
        Self { candidates, n_tested: 0, n_as_assumed: 0 }
    }

    /// Returns the size of the sample.
    pub const fn n_tested(&self) -> usize {
        self.n_tested
    }

    /// Returns whether the assumed settings miss a binding.
    pub const fn has_differences(&self) -> bool {
        self.n_as_assumed < self.n_tested
    }

    /// Returns the alternatives that are still in the trial, in their original order.
    pub fn candidates(&self) -> impl Iterator<Item = (&Alternative, Tally)> {
        let Self { n_tested, n_as_assumed, .. } = *self;
        self.candidates.iter().map(move |(alternative, n_reproduced)| {
            (alternative, Tally { n_tested, n_reproduced: *n_reproduced, n_as_assumed })
        })
    }

    /// Adds a binding. `are_reproduced` has the result of the assumed settings, and then that of each candidate.
    pub fn add(&mut self, are_reproduced: impl IntoIterator<Item = bool>) {
        self.n_tested += 1;

        let counts = self.candidates.iter_mut().map(|(_, n_reproduced)| n_reproduced);
        for (count, is_reproduced) in
            std::iter::once(&mut self.n_as_assumed).chain(counts).zip(are_reproduced)
        {
            *count += usize::from(is_reproduced);
        }
    }

    /// Removes the candidates that have missed more than `max_missed` bindings.
    pub fn eliminate(&mut self, max_missed: usize) {
        self.candidates.retain(|(_, n_reproduced)| self.n_tested - n_reproduced <= max_missed);
    }
}
