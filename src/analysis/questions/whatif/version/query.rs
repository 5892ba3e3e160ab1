//! Rehearses an upgrade for a cluster or a recording.

use std::io::BufRead;
use std::sync::Arc;

use schedscope_api::dump::SchedulerPod;
use schedscope_api::inventory::Inventory;
use schedscope_api::manifest::Source;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, SelectedVersion};
use schedscope_files::InputBudget;
use schedscope_recording::{BranchReader, ReadError, Record, Replayer};
use schedscope_sandbox::run::run_with_observer;
use schedscope_sandbox::{ClusterSnapshot, Sandbox};
use schedscope_scheduler::config::{
    Behavior, ConfigReadOptions, FeatureGates, GateDifference, ImportError, ImportedConfig, PortableConfig,
    PortedGates, Release, SchedulerConfig, UnknownPlugins,
};
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::{Scheduler, SchedulerOptions};

use super::error::VersionError;
use super::rehearsal::{Rehearsal, Rerun, Schedulers};
use super::report::{RejectedSetting, VersionReport};
use super::timeline::Timeline;
use crate::rerun::{self, read_script};
use crate::warnings::{Answer, Aspect, StatedOutcome, Warnings};

/// Compares the decisions of two Kubernetes releases. Extenders are not called.
#[derive(Clone, Debug)]
pub struct VersionQuery {
    /// The cluster's version.
    pub current: SelectedVersion,
    /// The version to compare it with. It may be older.
    pub target: SelectedVersion,
    /// The `--feature-gates` list of both releases.
    pub feature_gates: String,
    /// The configuration as it was written, if it is known. The target must accept it.
    pub configuration: Option<Source>,
    /// The cluster's scheduler pods. The target must accept their feature gates.
    pub schedulers: Vec<SchedulerPod>,
}

impl VersionQuery {
    /// Compares the running pods of a cluster, and its Pending pods in the order in which they are scheduled.
    ///
    /// # Errors
    /// Returns an error if a release cannot be simulated with the gates, or a simulation is too large.
    pub fn for_cluster(&self, base: &Sandbox) -> Result<VersionReport, VersionError> {
        let schedulers = schedulers(base.scheduler(), base.scheduler().registry());
        let start = |config: &SchedulerConfig, options: SchedulerOptions| -> Result<Sandbox, VersionError> {
            Ok(base.with_new_scheduler(schedulers.profiles(config)?, options.configured(config))?)
        };
        let options = SchedulerOptions { seed: base.scheduler().seed(), ..SchedulerOptions::default() };
        let mut sandbox = start(&schedulers.config(&self.current_gates()?)?, options)?;

        let mut timeline = Timeline::default();
        for object in sandbox.api().objects().iter() {
            timeline.push_event(sandbox.now(), WatchEvent::Added(object));
        }
        timeline.push_running_pods(sandbox.api().objects());
        run_with_observer(&mut sandbox, Duration::ZERO, &mut |sandbox, _| {
            timeline.push_cycle(sandbox.scheduler());
            for event in sandbox.last_events() {
                timeline.push_event(sandbox.now(), event.clone());
            }
            true
        })?;
        sandbox.api().quota.check()?;

        sandbox.inventory_mut().set_extenders_omitted(base.scheduler().extender_urls(), true);
        self.report(&schedulers, &timeline, &sandbox, &|config, tie_break, seed| {
            let options =
                SchedulerOptions { tie_break, seed, is_tracing: false, ..SchedulerOptions::default() };
            let mut sandbox = start(config, options)?;
            run_with_observer(&mut sandbox, Duration::ZERO, &mut |_, _| true)?;
            sandbox.api().quota.check()?;
            Ok(sandbox)
        })
    }

    /// Compares every scheduling cycle of a recording, and the pods that are running at its start.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be read, or a release cannot be simulated with the gates.
    pub fn for_recording<R: BufRead>(
        &self,
        open: &dyn Fn() -> Result<R, ReadError>,
        registry: &Registry,
    ) -> Result<VersionReport, VersionError> {
        let mut branch = BranchReader::open(&mut || open())?;
        let header = branch.header().clone();
        let mut replay = Replayer::new(&header, registry, true)?;
        let schedulers = schedulers(replay.scheduler(), registry);
        let inventory = Inventory {
            version: Some(self.current),
            omitted_extenders: replay.scheduler().extender_urls(),
            ..Inventory::default()
        };

        let mut timeline = Timeline::default();
        let budget = InputBudget::default();
        while let Some(record) = branch.next_record()? {
            budget.check(branch.bytes_read()).map_err(|error| ReadError::Io(error.into()))?;
            let (at, input) = match record {
                Record::Input { at, input, .. } => (at, *input),
                Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                    for change in replay.restore_with_changes(&snapshot)? {
                        timeline.push_input(snapshot.at, &change);
                    }
                    timeline.skip_to(replay.scheduler());
                    continue;
                }
                _ => continue,
            };

            if matches!(input, Input::Command(_)) {
                timeline.push_running_pods(replay.scheduler().objects());
            }
            timeline.push_input(at, &input);
            replay.input(at, input);
            timeline.push_cycle(replay.scheduler());
        }

        timeline.push_running_pods(replay.scheduler().objects());
        let end = ClusterSnapshot::new(replay.scheduler(), inventory, replay.now()).resume(|_| {});
        let script = read_script(&mut || open(), registry)?;
        self.report(&schedulers, &timeline, &end, &|config, tie_break, seed| {
            let mut rerun = rerun::Rerun::new(&script, config, registry)?;
            rerun.options = SchedulerOptions { tie_break, seed, ..rerun.options };
            Ok(rerun.run()?.sandbox)
        })
    }

    fn current_gates(&self) -> Result<FeatureGates, VersionError> {
        Ok(FeatureGates::parse_for(self.current.into(), &self.feature_gates)?)
    }

    /// Builds the report. `end` is the state after the session with the current release.
    fn report(
        &self,
        schedulers: &Schedulers<'_>,
        timeline: &Timeline,
        end: &Sandbox,
        rerun: Rerun<'_>,
    ) -> Result<VersionReport, VersionError> {
        let current = self.current_gates()?;
        let target = PortedGates::new(self.target.into(), &self.feature_gates).gates;

        let mut rejected = self.rejected_gates();
        let written = self.rejected_configuration([&current, &target], schedulers.registry);
        let message = match schedulers.config(&target) {
            Err(errors) => {
                Some(errors.list.iter().map(|error| error.text.as_str()).collect::<Vec<_>>().join("; "))
            }
            // Plugins validate their arguments when they are built.
            Ok(config) if target.check_supported().is_ok() => {
                build_profiles(&config.profiles, schedulers.registry, &target)
                    .err()
                    .map(|error| error.to_string())
            }
            Ok(_) => None,
        };
        let loaded = message.map(|message| RejectedSetting { source: "configuration".to_owned(), message });
        let is_loadable = written.is_none() && loaded.is_none();
        rejected.extend(written.or(loaded));

        // That the target does not start is an answer, even if its remaining gates cannot be simulated.
        let is_comparable = is_loadable && (rejected.is_empty() || target.check_supported().is_ok());
        let (n_compared, findings) = if is_comparable {
            Rehearsal { schedulers, timeline, rerun, current, target }.run()?
        } else {
            (0, Vec::new())
        };

        let n_skipped_replicas = timeline.n_skipped_replicas;
        let warnings = Warnings::default();
        let Self { current, target, .. } = *self;
        let report =
            VersionReport { current, target, rejected, n_compared, n_skipped_replicas, findings, warnings };
        Ok(VersionReport { warnings: answer(&report, end).warnings(), ..report })
    }

    /// Returns the gates that only the target rejects.
    fn rejected_gates(&self) -> Vec<RejectedSetting> {
        let of_pods = (self.schedulers.iter()).filter_map(|it| {
            Some((format!("--feature-gates of the pod {}", it.pod), it.flags.get("feature-gates")?))
        });
        let mut settings = Vec::new();
        for (source, list) in [("--feature-gates".to_owned(), &self.feature_gates)].into_iter().chain(of_pods)
        {
            let [before, after] =
                [self.current, self.target].map(|it| PortedGates::new(it.into(), list).rejected);
            let errors = after.iter().filter(|error| !before.contains(error));
            settings.extend(
                errors.map(|error| RejectedSetting { source: source.clone(), message: error.to_string() }),
            );
        }
        settings
    }

    /// Validates the configuration as it was written, which may name defaults that the target lacks.
    fn rejected_configuration(
        &self,
        gates: [&FeatureGates; 2],
        registry: &Registry,
    ) -> Option<RejectedSetting> {
        let Source { name, text } = self.configuration.as_ref()?;
        let read = |gates, unknown| {
            ImportedConfig::read(
                text,
                ConfigReadOptions { source: name, gates, catalog: &registry.catalog(gates) },
                unknown,
            )
        };

        let [current, target] = gates;
        let omitted = read(current, UnknownPlugins::Omit).ok()?.omitted_plugins;
        // Out-of-tree plugins that the user omits are not the target's concern.
        let unknown = if omitted.is_empty() { UnknownPlugins::Reject } else { UnknownPlugins::Omit };

        let message = match read(target, unknown).err()? {
            ImportError::Invalid(errors) | ImportError::UnknownPlugins(errors) => {
                errors.list.iter().map(|error| error.text.as_str()).collect::<Vec<_>>().join("; ")
            }
            other => other.to_string(),
        };
        Some(RejectedSetting { source: name.clone(), message })
    }
}

fn schedulers<'a>(scheduler: &Scheduler, registry: &'a Registry) -> Schedulers<'a> {
    Schedulers { config: PortableConfig::new(&scheduler.configuration(), scheduler.gates()), registry }
}

/// Describes a report for its warnings.
fn answer<'a>(report: &VersionReport, end: &'a Sandbox) -> Answer<'a> {
    let pending = end.api().objects().pods.unassigned().values().filter(|pod| !pod.is_terminal());
    // Missing objects may hide a difference for a Pending pod, but neither release worsens its outcome.
    let mut pods: Vec<_> = pending.map(|pod| (Arc::clone(pod), StatedOutcome::Unchanged)).collect();
    let harmed = report.findings.iter().filter(|finding| finding.change.is_harmful());
    pods.extend(harmed.map(|finding| (Arc::clone(&finding.pod), StatedOutcome::Counted)));
    let mut aspects = vec![Aspect::AllPods, Aspect::Version(report.target)];
    aspects.extend((!report.rejected.is_empty()).then_some(Aspect::Certain));
    aspects.extend(possible_fix(report).map(|fix| Aspect::MissingFix(report.target, fix)));
    Answer { sandbox: end, pods, aspects }
}

/// Returns a backported fix that the target may already contain. Applies if the target's patch version is newer than
/// the simulated one, and every harmful finding is caused by a missing backport.
fn possible_fix(report: &VersionReport) -> Option<Behavior> {
    let target = report.target;
    if !target.is_supported() || target.cluster.version <= target.release {
        return None;
    }

    let missing_backport = |cause: &GateDifference| match *cause {
        GateDifference::Behavior(behavior, false) if Release::is_backport(behavior) => Some(behavior),
        _ => None,
    };
    let harmed = report.findings.iter().filter(|finding| finding.change.is_harmful());
    let fixes: Option<Vec<Behavior>> = harmed.map(|it| it.causes.iter().find_map(missing_backport)).collect();
    fixes?.first().copied()
}
