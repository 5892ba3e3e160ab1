//! Changes the configuration during a session.
//!
//! kube-scheduler reads its configuration only at startup, so a change is a restart: a new scheduler receives
//! every object as in an initial list, pending pods last. As upstream, in-memory state is lost (backoffs,
//! attempt counts, pods waiting at Permit); the displayed counts and history are preserved. The weight of a
//! Score plugin can also be changed on its own, without a restart.

use std::sync::Arc;

use super::input::{Command, Input};
use super::{Scheduler, SchedulerError, SchedulerOptions};
use crate::config::v1::KubeSchedulerConfiguration;
use crate::config::{ConfigLoadOptions, Diagnostics, ExtensionPoint, Rule, SchedulerConfig};
use crate::framework::runtime::{ProfileError, build_profiles};
use schedscope_api::{Duration, Object, Str, Time};

/// An error from applying a configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReconfigureError {
    /// The configuration is invalid.
    #[error("{0}")]
    Configuration(Diagnostics),
    /// The plugins cannot be built.
    #[error("the profiles cannot be built: {0}")]
    Profiles(ProfileError),
    /// The profiles do not form a scheduler.
    #[error("the profiles cannot be built: {0}")]
    Scheduler(SchedulerError),
}

/// The current weight of a Score plugin in one profile.
#[derive(Clone, Copy, Debug)]
pub struct ScoreWeight<'a> {
    /// The `schedulerName` of the profile.
    pub profile: &'a Str,
    /// The name under which the plugin is registered.
    pub plugin: &'static str,
    /// The factor applied to the plugin's normalized scores.
    pub weight: i64,
}

impl Scheduler {
    /// Returns the Score plugins of each profile with their weights.
    pub fn weights(&self) -> impl Iterator<Item = ScoreWeight<'_>> {
        self.profiles().flat_map(|framework| {
            let plugins = framework.plugins.score.iter();
            plugins.map(|scored| ScoreWeight {
                profile: &framework.profile_name,
                plugin: scored.plugin.name(),
                weight: scored.weight,
            })
        })
    }

    /// Returns the rules of the configuration.
    pub fn rules(&self) -> Vec<Rule> {
        self.options.configuration.as_deref().map(Rule::all_in).unwrap_or_default()
    }

    /// Returns the configuration with all defaults and the current weights of the Score plugins.
    pub fn configuration(&self) -> KubeSchedulerConfiguration {
        let stored = self.options.configuration.as_deref().cloned();
        let mut config = stored.unwrap_or_else(|| SchedulerConfig::default_for_gates(self.gates()).document);

        for ScoreWeight { profile: name, plugin, weight } in self.weights() {
            let profile = config.profiles.iter_mut().find(|it| it.scheduler_name.as_deref() == Some(&**name));
            let Some(plugins) = profile.and_then(|profile| profile.plugins.as_mut()) else { continue };

            // A configured weight of 0 would mean 1.
            if weight == 0 {
                let at_score = plugins.at_mut(ExtensionPoint::Score);
                at_score.enabled.retain(|it| it.name != plugin);
                at_score.disabled.push(plugin.to_owned());
                continue;
            }

            // An entry at `score` takes precedence over one at `multiPoint`.
            let is_at_score = plugins.at(ExtensionPoint::Score).enabled.iter().any(|it| it.name == plugin);
            let set =
                if is_at_score { plugins.at_mut(ExtensionPoint::Score) } else { &mut plugins.multi_point };
            // An omitted weight is 1.
            let is_outdated = |configured: i32| i64::from(configured.max(1)) != weight;
            for entry in set.enabled.iter_mut().filter(|it| it.name == plugin && is_outdated(it.weight)) {
                entry.weight = i32::try_from(weight).unwrap_or(i32::MAX);
            }
        }
        config
    }

    /// Returns the feature gates.
    pub fn gates(&self) -> &crate::config::FeatureGates {
        &self.options.gates
    }

    /// Sets the weight of a Score plugin in every profile that has it.
    pub(super) fn set_weight(&mut self, plugin: &str, weight: i64) {
        for profile in Arc::make_mut(&mut self.shared.profiles).values_mut() {
            for scored in &mut profile.framework.plugins.score {
                if scored.plugin.name() == plugin {
                    scored.weight = weight;
                }
            }
        }
        // Rankings based on the old weights are stale.
        self.batches.clear();
        let commands = Arc::make_mut(&mut self.reconfigurations);
        commands.retain(
            |earlier| !matches!(earlier, Command::SetWeight { plugin: other, .. } if other == plugin),
        );
        commands.push(Command::SetWeight { plugin: plugin.to_owned(), weight });
    }

    /// Restarts with another configuration. On error, records an internal error and keeps the current one.
    pub(super) fn configure(&mut self, configuration: &str) {
        match self.restarted_with(configuration) {
            Ok(restarted) => *self = restarted,
            Err(error) => self.record_internal_error(&error.to_string()),
        }
    }

    /// Parses and validates a configuration and returns it with all defaults applied.
    ///
    /// # Errors
    /// Returns an error if the configuration is invalid, or its profiles cannot be built.
    pub fn read_configuration(&self, text: &str) -> Result<SchedulerConfig, ReconfigureError> {
        let registry = self.registry();
        let has_plugin = |name: &str| registry.contains(name);
        let options = ConfigLoadOptions { gates: &self.options.gates, has_plugin: &has_plugin };
        let config = SchedulerConfig::load(text, options).map_err(ReconfigureError::Configuration)?;
        build_profiles(&config.profiles, registry, &config.gates).map_err(ReconfigureError::Profiles)?;
        Ok(config)
    }

    fn restarted_with(&self, configuration: &str) -> Result<Self, ReconfigureError> {
        let config = self.read_configuration(configuration)?;

        let profiles = build_profiles(&config.profiles, self.registry(), &config.gates)
            .map_err(ReconfigureError::Profiles)?;
        let is_batching = self.options.is_batching;
        let options = SchedulerOptions { is_batching, ..self.options.clone().configured(&config) };
        let mut restarted =
            Self::new(profiles.into_values().collect(), options).map_err(ReconfigureError::Scheduler)?;
        restarted.inherit_meter(self);
        restarted.reconfigurations =
            Arc::new(vec![Command::Configure { configuration: configuration.to_owned() }]);
        Ok(take_over(restarted, self, |_| None))
    }
}

/// Executes [`Command::Operate`].
pub(super) fn operate(scheduler: &mut Scheduler) {
    scheduler.observed_periods.set_observing(false, scheduler.shared.now, scheduler.counts);
    if scheduler.counts.cycles == 0 {
        return;
    }
    match Scheduler::new(scheduler.profiles().cloned().collect(), scheduler.options.clone()) {
        Ok(mut restarted) => {
            restarted.reconfigurations = Arc::clone(&scheduler.reconfigurations);
            *scheduler = take_over(restarted, scheduler, |pod| pod.metadata().creation_timestamp);
        }
        Err(error) => scheduler.record_internal_error(&error.to_string()),
    }
}

/// Gives a new scheduler the objects, the counters and the log of the one that it replaces. Pending pods are queued
/// by `arrival`, and then by name.
fn take_over(mut restarted: Scheduler, old: &Scheduler, arrival: fn(&Object) -> Option<Time>) -> Scheduler {
    restarted.shared.rng = old.shared.rng.clone();
    restarted.next_effect_id = old.next_effect_id;
    restarted.counts = old.counts;
    restarted.observed_periods = old.observed_periods.clone();
    restarted.n_outcomes = old.n_outcomes;
    restarted.observer = old.observer.clone();

    restarted.log = old.log.clone();
    restarted.abandon_attempts_of(old);
    restarted.log.last_group = None;
    restarted.log.n_cycles_at_restart = Some(old.counts.cycles);
    restarted.mark_step_start();
    restarted.queue.set_move_log_level(old.queue.move_log_level());
    // The new profiles determine which pods belong to other schedulers.
    restarted.log.foreign_pods.clear();
    restarted.internal_errors = old.internal_errors.clone();

    let is_pending =
        |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned() && !pod.is_terminal());
    let (mut pending, others): (Vec<Object>, Vec<Object>) = old.shared.objects.iter().partition(is_pending);
    pending.sort_by_key(arrival);

    let mut now = old.shared.now;
    for object in others {
        restarted.handle(now, Input::Added(object));
    }
    for object in pending {
        // Give each pod a distinct queue timestamp.
        now += Duration::from_nanos(1);
        restarted.handle(now, Input::Added(object));
    }

    restarted.effects.extend(old.effects.iter().cloned());
    restarted
}
