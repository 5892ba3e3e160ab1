//! Finds the profile that matches the bindings of a scheduler whose configuration is not visible, as in a managed cluster.

use std::fmt;

use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::v1::{DEFAULT_SCHEDULER_NAME, KubeSchedulerProfile};
use schedscope_scheduler::config::{Preset, SchedulerConfig};
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};

/// Minimum number of additional bindings that a profile must reproduce to replace the recorded one.
const MIN_LEAD: usize = 3;
/// Number of bindings that confirm the recorded profile if it reproduces them all.
const MIN_TESTED: usize = 5;
/// Number of bindings that are tested otherwise.
pub(crate) const MAX_TESTED: usize = 24;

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
    pub fn variants(config: &SchedulerConfig, registry: &Registry) -> Vec<(Self, SchedulerConfig)> {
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

/// A profile that reproduces more of the bindings around a decision than the recorded one.
#[derive(Clone, Debug)]
pub struct ProfileMatch {
    /// The profile.
    pub choice: ProfileChoice,
    /// The recorded configuration with that profile, as JSON.
    pub configuration: String,
    /// Number of bindings that were tested.
    pub n_tested: usize,
    /// How many of them it reproduces.
    pub n_reproduced: usize,
    /// How many of them the recorded profile reproduces.
    pub n_as_recorded: usize,
}

impl ProfileMatch {
    /// Returns whether it replaces the recorded profile. It must explain two thirds of what that does not.
    pub const fn is_convincing(&self) -> bool {
        let lead = self.n_reproduced.saturating_sub(self.n_as_recorded);
        lead >= MIN_LEAD && lead * 3 >= self.n_tested.saturating_sub(self.n_as_recorded) * 2
    }
}

/// Counts the bindings that the recorded profile and each alternative reproduce.
pub(crate) struct ProfileTrial {
    recorded: Framework,
    alternatives: Vec<Alternative>,
    n_tested: usize,
    n_as_recorded: usize,
}

struct Alternative {
    choice: ProfileChoice,
    config: SchedulerConfig,
    profile: Framework,
    n_reproduced: usize,
}

impl ProfileTrial {
    /// Returns `None` if the scheduler has no default profile, or has extenders, whose scores are unknown.
    pub fn new(scheduler: &Scheduler) -> Option<Self> {
        if scheduler.has_extenders() {
            return None;
        }

        let recorded =
            scheduler.profiles().find(|profile| *profile.profile_name == *DEFAULT_SCHEDULER_NAME)?;
        let config =
            scheduler.read_configuration(&scheduler.configuration().to_document().to_string()).ok()?;

        let mut alternatives = Vec::new();
        for (choice, config) in ProfileChoice::variants(&config, scheduler.registry()) {
            let profiles = build_profiles(&config.profiles, scheduler.registry(), &config.gates).ok()?;
            let profile = profiles.get(DEFAULT_SCHEDULER_NAME)?.clone();
            alternatives.push(Alternative { choice, config, profile, n_reproduced: 0 });
        }
        Some(Self { recorded: recorded.clone(), alternatives, n_tested: 0, n_as_recorded: 0 })
    }

    /// Returns whether more bindings are worth testing.
    pub const fn needs_more(&self) -> bool {
        self.n_tested < if self.has_differences() { MAX_TESTED } else { MIN_TESTED }
    }

    pub const fn has_differences(&self) -> bool {
        self.n_as_recorded < self.n_tested
    }

    /// Adds one binding. `reproduces` returns whether a profile can make it.
    pub fn add(&mut self, reproduces: impl Fn(&Framework) -> bool) {
        self.n_tested += 1;
        self.n_as_recorded += usize::from(reproduces(&self.recorded));
        for alternative in &mut self.alternatives {
            alternative.n_reproduced += usize::from(reproduces(&alternative.profile));
        }
    }

    /// Returns the first of the best alternatives, if it is better than the recorded profile.
    pub fn finish(self) -> Option<ProfileMatch> {
        let Self { alternatives, n_tested, n_as_recorded, .. } = self;
        let best = alternatives.into_iter().rev().max_by_key(|alternative| alternative.n_reproduced)?;

        (best.n_reproduced > n_as_recorded).then(|| ProfileMatch {
            choice: best.choice,
            configuration: best.config.document.to_document().to_string(),
            n_tested,
            n_reproduced: best.n_reproduced,
            n_as_recorded,
        })
    }
}
