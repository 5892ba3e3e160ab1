//! Saves the whole state of a scheduler and restores it.
//!
//! Indexes are rebuilt instead of stored, and the diagnostic log is omitted. Plugins keep data in a scheduling cycle
//! that refers to those indexes. A cycle that outlasts an input is therefore stored as the state at its start and the
//! inputs since then, and [`Scheduler::restore`] repeats them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use schedscope_api::{Object, Rng, SharedMap, Str, Time, Uid};

use super::cycle::{BindingCycle, Cycle};
use super::diagnostic_log::DiagnosticLog;
use super::input::{Command, Input};
use super::trace::Phase;
use super::{Scheduler, batch::Batch};
use crate::config::Gate;
use crate::config::plugin_names::is_in_tree;
use crate::framework::saved::{TextKind, items, save_fields, with_field};
use crate::framework::{Framework, Saved as _, StateReader, StateWriter};
pub use crate::framework::{RestoreError, SaveError, Text};

/// The version of [`StateSnapshot::state`].
const VERSION: u64 = 1;

/// The state of a scheduler, apart from its initial configuration.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StateSnapshot {
    /// The `Configure` and `SetWeight` commands that lead from the initial configuration to the current one.
    pub commands: Vec<Command>,
    /// The API objects that `state` refers to by index. There can be several versions of one object.
    pub objects: Vec<Object>,
    /// The strings that `state` refers to by index.
    pub texts: Vec<Text>,
    /// The queue, the cache, the cycles and the plugins' states, as numbers, keywords and indexes.
    pub state: Value,
    /// The inputs since the start of an unfinished scheduling cycle.
    pub inputs: Vec<(Time, Input)>,
    /// Whether `state` has data of an out-of-tree plugin, which may contain any string.
    pub has_plugin_data: bool,
}

/// The state at the start of the running scheduling cycle, and the inputs since then.
#[derive(Clone, Debug)]
pub(crate) struct CycleOrigin {
    scheduler: Box<Scheduler>,
    inputs: SharedMap<usize, (Time, Input)>,
}

impl CycleOrigin {
    /// Adds the next input.
    pub fn push(&mut self, now: Time, input: Input) {
        self.inputs.insert(self.inputs.len(), (now, input));
    }
}

impl Scheduler {
    /// Returns the whole state. This takes time in proportion to the cluster, so a driver that must not pause calls it
    /// on a clone, on another thread.
    ///
    /// # Errors
    /// Returns an error if an out-of-tree plugin has state that it cannot save, or if effects have not been polled.
    pub fn save(&self) -> Result<StateSnapshot, SaveError> {
        if !self.effects.is_empty() {
            return Err(SaveError::EffectsNotPolled);
        }

        // During a cycle, the state from before it is saved, with the inputs that have arrived since.
        let origin = self.cycle_origin.as_ref();
        let base = origin.map_or(self, |origin| &origin.scheduler);

        let mut writer = StateWriter::default();
        let state = base.save_state(&mut writer)?;
        let has_plugin_data = writer.has_plugin_data();
        let (objects, texts) = writer.finish();

        let inputs = origin.into_iter().flat_map(|origin| origin.inputs.values().cloned()).collect();
        Ok(StateSnapshot {
            commands: base.reconfigurations.to_vec(),
            objects,
            texts,
            state,
            inputs,
            has_plugin_data,
        })
    }

    /// Checks that the plugins' states can be saved, without the cost of saving the cluster.
    ///
    /// # Errors
    /// Returns an error if an out-of-tree plugin has state that it cannot save.
    pub fn check_savable(&self) -> Result<(), SaveError> {
        self.shared.states.save(&mut StateWriter::default()).map(drop)
    }

    /// Returns a scheduler with the profiles and options of this one and the state of `snapshot`. If they are those
    /// with which the saved scheduler was created, it has the same digest and emits the same effects.
    ///
    /// # Errors
    /// Returns an error if the snapshot is corrupt, has a later version, or names plugins that are not enabled.
    pub fn restore(&self, snapshot: &StateSnapshot) -> Result<Self, RestoreError> {
        if snapshot.state.get("version").and_then(Value::as_u64) != Some(VERSION) {
            return Err(RestoreError::expected("a version that this program supports").within("version"));
        }

        let invalid = || RestoreError::expected("a valid configuration").within("commands");
        let mut restored =
            Self::new(self.profiles().cloned().collect(), self.options.clone()).map_err(|_| invalid())?;
        restored.observed_periods = self.observed_periods.clone();
        restored.log.is_lean = self.log.is_lean;

        for command in &snapshot.commands {
            match command {
                Command::Configure { configuration } => restored.configure(configuration),
                Command::SetWeight { plugin, weight } => restored.set_weight(plugin, *weight),
                _ => return Err(invalid()),
            }
        }
        if !restored.internal_errors.is_empty() {
            return Err(invalid());
        }

        let shared = restored.shared.clone();
        let parse_pod = |pod| shared.pod_info(pod);
        let reader = StateReader::new(&snapshot.objects, &snapshot.texts, restored.keywords(), &parse_pod);
        restored.restore_state(&snapshot.state, &reader)?;
        restored.queue.set_move_log_level(self.queue.move_log_level());

        // The effects of these inputs were executed before the snapshot was taken.
        for (now, input) in &snapshot.inputs {
            restored.handle(*now, input.clone());
            restored.effects.clear();
        }
        Ok(restored)
    }

    /// Keeps the current state as the origin of a cycle that `command` starts or continues.
    pub(crate) fn keep_cycle_origin(&mut self, command: Command) {
        // Sharing the log would make its next entry copy it.
        let log = std::mem::take(&mut self.log);
        let mut origin = CycleOrigin { scheduler: Box::new(self.clone()), inputs: SharedMap::new() };
        origin.push(self.shared.now, Input::Command(command));
        self.log = log;
        self.cycle_origin = Some(origin);
    }

    /// Returns whether a cycle that has not run PreFilter may have to wait for an extender or the API server.
    pub(crate) fn may_block(&self, cycle: &Cycle) -> bool {
        let pod = cycle.pod_info();
        let may_use_devices = !pod.pod.spec.resource_claims.is_empty()
            || !self.shared.objects.device_classes.is_empty()
                && !pod.resources.requests.scalar_resources.is_empty();
        let has_out_of_tree_post_filter = || {
            let mut plugins = self.profiles().flat_map(|framework| &framework.plugins.post_filter);
            !self.shared.out_of_tree_plugins.is_empty() && plugins.any(|plugin| !is_in_tree(plugin.name()))
        };
        may_use_devices
            || !self.shared.extenders.is_empty()
            || !self.options.gates.is_enabled(Gate::SchedulerAsyncPreemption)
            || has_out_of_tree_post_filter()
    }

    /// Returns the static strings that the state can contain.
    fn keywords(&self) -> BTreeSet<&'static str> {
        let plugins = || self.profiles().flat_map(|framework| &framework.all);
        let events = plugins()
            .filter_map(|plugin| plugin.as_enqueue_extensions())
            .flat_map(|it| it.events_to_register());
        let labels = events
            .map(|it| it.event)
            .chain(crate::framework::ClusterEvent::NAMED)
            .filter_map(|it| it.custom_label);
        plugins().map(|plugin| plugin.name()).chain(labels).chain(super::preemptor::KINDS).collect()
    }

    fn save_state(&self, writer: &mut StateWriter) -> Result<Value, SaveError> {
        let shared = &self.shared;
        if !shared.requests.borrow().is_empty() {
            return Err(SaveError::PendingRequest);
        }
        let is_started = self.cycle.as_ref().is_some_and(|cycle| cycle.next != Phase::PreFilter);
        if is_started || self.suspended.is_some() || self.group.is_some() {
            return Err(SaveError::BlockedCycle);
        }

        let last_messages: BTreeMap<&Uid, &Str> = self.last_messages.iter().collect();
        let (message_uids, messages): (Vec<Uid>, Vec<Str>) =
            last_messages.into_iter().map(|(uid, message)| (uid.clone(), message.clone())).unzip();
        let mut state = save_fields!(writer;
            version: VERSION,
            now: shared.now,
            wait_clock: self.wait_clock,
            random: shared.rng.borrow().state().cast_signed(),
            objects: shared.objects.iter().collect::<Vec<_>>(),
            nominator: shared.nominator,
            pod_groups: shared.pod_groups,
            snapshot_pod_groups: shared.snapshot_pod_groups,
            waiting_pods: shared.waiting_pods,
            preemption: shared.preemption,
            next_start_node_index: self.next_start_node_index,
            evaluates_all_nodes: self.evaluates_all_nodes,
            batches: self.batches,
            cycle: self.cycle,
            runs_automatically: self.runs_automatically,
            binding_cycles: self.binding_cycles,
            preemption_runs: self.preemption_runs,
            n_preemption_runs: self.n_preemption_runs,
            pods_to_activate: self.pods_to_activate,
            next_effect_id: self.next_effect_id,
            pending_effects: self.pending_effects,
            done_after_patch: self.done_after_patch => Uid,
            message_uids: message_uids => Uid,
            messages: messages => Message,
            counts: self.counts,
            n_outcomes: self.n_outcomes,
        );

        if !self.observed_periods.is_empty() {
            state["observed_periods"] = self.observed_periods.save(writer);
        }
        if !shared.preemption.protected.is_empty() {
            state["protected"] = writer.save_as(TextKind::Uid, &shared.preemption.protected);
        }
        state["queue"] = self.queue.save(writer);
        state["cache"] = self.cache.save(&shared.snapshot, writer);
        state["plugins"] = shared.states.save(writer)?;

        let mut cycle_states = Vec::new();
        for BindingCycle { cycle, host, .. } in self.binding_cycles.iter() {
            let framework = shared.profile(&cycle.profile_name).map(|profile| &profile.framework);
            let handle = shared.handle(framework.unwrap_or_else(|| shared.any_framework()));
            cycle_states.push(cycle.state.save_entries(&handle, &cycle.assumed_pod(), host, writer)?);
        }
        state["cycle_states"] = cycle_states.into();
        Ok(state)
    }

    /// Restores the state of a scheduler that has handled no input.
    fn restore_state(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.restore_objects(reader.field(saved, "objects")?);

        let shared = &mut self.shared;
        shared.now = reader.field(saved, "now")?;
        shared.rng.replace(Rng::new(reader.field::<i64>(saved, "random")?.cast_unsigned()));
        shared.nominator = reader.field(saved, "nominator")?;
        shared.pod_groups = reader.field(saved, "pod_groups")?;
        shared.snapshot_pod_groups = reader.field(saved, "snapshot_pod_groups")?;
        shared.waiting_pods = reader.field(saved, "waiting_pods")?;
        shared.preemption = reader.field(saved, "preemption")?;
        if saved.get("protected").is_some() {
            shared.preemption.protected = reader.field(saved, "protected")?;
        }

        with_field(saved, "plugins", |saved| shared.states.restore(saved, reader))?;
        with_field(saved, "queue", |saved| self.queue.restore(saved, reader))?;
        with_field(saved, "cache", |saved| self.cache.restore(&mut shared.snapshot, saved, reader))?;

        self.wait_clock = reader.field(saved, "wait_clock")?;
        self.next_start_node_index = reader.field(saved, "next_start_node_index")?;
        self.evaluates_all_nodes = reader.field(saved, "evaluates_all_nodes")?;
        self.runs_automatically = reader.field(saved, "runs_automatically")?;
        self.binding_cycles = reader.field(saved, "binding_cycles")?;
        self.preemption_runs = reader.field(saved, "preemption_runs")?;
        self.n_preemption_runs = reader.field(saved, "n_preemption_runs")?;
        self.pods_to_activate = reader.field(saved, "pods_to_activate")?;
        self.next_effect_id = reader.field(saved, "next_effect_id")?;
        self.pending_effects = reader.field(saved, "pending_effects")?;
        self.done_after_patch = reader.field(saved, "done_after_patch")?;
        self.counts = reader.field(saved, "counts")?;
        self.n_outcomes = reader.field(saved, "n_outcomes")?;
        if saved.get("observed_periods").is_some() {
            self.observed_periods = reader.field(saved, "observed_periods")?;
        }

        let uids: Vec<Uid> = reader.field(saved, "message_uids")?;
        self.last_messages = uids.into_iter().zip(reader.field::<Vec<Str>>(saved, "messages")?).collect();
        for (profile, mut batch) in reader.field::<Vec<(Str, Batch)>>(saved, "batches")? {
            batch.sign_again(self.framework_named(&profile).map_err(|error| error.within("batches"))?);
            self.batches.insert(profile, batch);
        }

        if let Some(mut cycle) = reader.field::<Option<Cycle>>(saved, "cycle")? {
            cycle.state.skip_evidence = !self.options.is_tracing;
            let popped_from = cycle.popped_from;
            self.add_trace(&mut cycle, popped_from);
            self.cycle = Some(cycle);
        }
        with_field(saved, "cycle_states", |saved| self.restore_cycle_states(items(saved)?, reader))
    }

    /// Stores the objects, and rebuilds what the plugins and the read model derive from them.
    fn restore_objects(&mut self, objects: Vec<Object>) {
        for object in objects {
            self.shared.objects.insert(object);
        }

        let DiagnosticLog { pod_names, foreign_pods, .. } = &mut self.log;
        let shared = &mut self.shared;
        for object in shared.objects.iter() {
            match &object {
                Object::Node(_) => {}
                Object::Pod(pod) => {
                    pod_names.insert(pod);
                    if !pod.is_assigned() && !shared.profiles.contains_key(&pod.spec.scheduler_name) {
                        foreign_pods.insert(pod.key(), Arc::clone(pod));
                    }
                }
                _ => drop(shared.states.object_changed(&shared.objects, None, Some(&object))),
            }
        }
    }

    fn restore_cycle_states(
        &mut self,
        saved: &[Value],
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        if saved.len() != self.binding_cycles.len() {
            return Err(RestoreError::expected("one entry for each binding cycle"));
        }
        for (BindingCycle { cycle, host, .. }, saved) in self.binding_cycles.iter_mut().zip(saved) {
            let profile =
                self.shared.profile(&cycle.profile_name).ok_or(RestoreError::expected(KNOWN_PROFILE))?;
            cycle.state.restore_entries(&profile.framework, host, saved, reader)?;
        }
        Ok(())
    }

    fn framework_named(&self, name: &str) -> Result<&Framework, RestoreError> {
        let profile = self.shared.profile(name).ok_or(RestoreError::expected(KNOWN_PROFILE))?;
        Ok(&profile.framework)
    }
}

const KNOWN_PROFILE: &str = "the name of a profile";
