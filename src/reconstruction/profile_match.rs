//! Finds the profile that reproduces the bindings around a recorded decision.

use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::framework::Framework;

use crate::profiles::{Alternative, ProfileChoice, ProfileTrial, Tally};

/// Minimum number of additional bindings that a profile must reproduce to replace the recorded one.
const MIN_LEAD: usize = 3;
/// Number of bindings that confirm the recorded profile if it reproduces them all.
const MIN_TESTED: usize = 5;
/// Maximum number of bindings that are tested if the recorded profile does not reproduce them all.
pub(crate) const MAX_TESTED: usize = 24;

/// A profile that reproduces more of the bindings around a decision than the recorded one.
#[derive(Clone, Debug)]
pub struct ProfileMatch {
    /// The profile.
    pub choice: ProfileChoice,
    /// The recorded configuration with that profile, as JSON.
    pub configuration: String,
    /// Its result, next to that of the recorded profile.
    pub tally: Tally,
}

impl ProfileMatch {
    /// Returns whether it replaces the recorded profile.
    pub const fn is_convincing(&self) -> bool {
        self.tally.is_clear_lead(MIN_LEAD)
    }
}

/// A trial of other profiles for default-scheduler against the recorded one.
pub(crate) struct ProfileSearch {
    recorded: Framework,
    trial: ProfileTrial,
}

impl ProfileSearch {
    /// Returns `None` if the scheduler has no default profile, or has extenders, whose scores are unknown.
    pub fn new(scheduler: &Scheduler) -> Option<Self> {
        if scheduler.has_extenders() {
            return None;
        }

        let recorded =
            scheduler.profiles().find(|profile| *profile.profile_name == *DEFAULT_SCHEDULER_NAME)?;
        let config =
            scheduler.read_configuration(&scheduler.configuration().to_document().to_string()).ok()?;

        let trial = ProfileTrial::new(Alternative::all(&config, &[], scheduler.registry()));
        Some(Self { recorded: recorded.clone(), trial })
    }

    /// Returns whether more bindings are worth testing.
    pub const fn needs_more(&self) -> bool {
        self.trial.n_tested() < if self.has_differences() { MAX_TESTED } else { MIN_TESTED }
    }

    pub const fn has_differences(&self) -> bool {
        self.trial.has_differences()
    }

    /// Adds one binding. `reproduces` returns whether a profile can make it.
    pub fn add(&mut self, reproduces: impl Fn(&Framework) -> bool) {
        let others =
            self.trial.candidates().map(|(alternative, _)| alternative.profile(DEFAULT_SCHEDULER_NAME));
        let profiles = std::iter::once(Some(&self.recorded)).chain(others);

        let are_reproduced: Vec<bool> = profiles.map(|profile| profile.is_some_and(&reproduces)).collect();
        self.trial.add(are_reproduced);
    }

    /// Returns the first of the best alternatives, if it is better than the recorded profile.
    pub fn finish(self) -> Option<ProfileMatch> {
        let (best, tally) = self.trial.candidates().min_by_key(|(_, tally)| tally.n_missed())?;
        if tally.n_reproduced <= tally.n_as_assumed {
            return None;
        }

        let configuration = best.config.document.to_document().to_string();
        Some(ProfileMatch { choice: best.choice?, configuration, tally })
    }
}
