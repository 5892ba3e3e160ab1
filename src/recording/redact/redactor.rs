//! Redacts headers and inputs, and verifies on a second scheduler that the decisions stay the same.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value;

use schedscope_api::objects::{Condition, Pod};
use schedscope_api::{Kind, NamespacedName, Object, Str, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Rule;
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::api_write::ApiFailure;
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::state::{SaveError, StateSnapshot, Text};
use schedscope_scheduler::tasks::BackgroundTask;
use schedscope_scheduler::trace::{CycleOutcome, PriorBinding};

use super::fields;
use super::names::Names;
use crate::decisions::{decisions_checksum, describe_all};
use crate::header::{Header, HeaderError};
use crate::inventory::RecordedInventory;
use crate::mark::{Mark, MarkKind};
use crate::reader::ReadError;
use crate::replay::{Divergence, Replayer, RestoreFailure};
use crate::snapshot::Gap;
use crate::writer::SnapshotError;

/// An error from redacting a recording.
#[derive(Debug, thiserror::Error)]
pub enum RedactError {
    /// The recording cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A scheduler cannot be built from the original or the redacted header.
    #[error("cannot build a scheduler from the recording: {0}")]
    Header(#[from] HeaderError),
    /// An object cannot be redacted.
    #[error("input {input}: {reason}")]
    Object {
        /// The input number, starting at 1.
        input: u64,
        /// The cause.
        reason: serde_json::Error,
    },
    /// The redacted input leads to different decisions.
    #[error("input {input}: with pseudonyms the scheduler's decisions differ: {effects}")]
    Diverged {
        /// The input number, starting at 1.
        input: u64,
        /// A description of the effects of the redacted input.
        effects: String,
    },
    /// A snapshot of the original cannot be restored.
    #[error(transparent)]
    Snapshot(#[from] Divergence),
    /// The state of a scheduler cannot be saved.
    #[error(transparent)]
    Save(#[from] SaveError),
    /// A snapshot has data whose names cannot be found.
    #[error(
        "a snapshot has data of an out-of-tree plugin, which cannot be redacted: record from the start of the session with --record"
    )]
    PluginData,
    /// The configuration has a rule. An expression can apply any function to a name, so no pseudonym is equivalent.
    #[error("a session with rules cannot be redacted, because their expressions contain and compare names")]
    Rules,
    /// The redacted snapshot is not a valid state.
    #[error("with pseudonyms a snapshot cannot be restored: {0}")]
    Restore(#[from] RestoreFailure),
    /// The result cannot be written.
    #[error(transparent)]
    Write(#[from] std::io::Error),
}

impl From<SnapshotError> for RedactError {
    fn from(error: SnapshotError) -> Self {
        match error {
            SnapshotError::Save(error) => error.into(),
            SnapshotError::Io(error) => error.into(),
        }
    }
}

/// Replaces names with pseudonyms.
#[derive(Debug)]
struct Redactor {
    names: Names,
    /// The original of each version of a ResourceSlice, for a later selector that reads a removed attribute.
    slices: BTreeMap<(Str, String), Object>,
}

impl Redactor {
    /// Returns the redacted header.
    fn header(&mut self, header: &Header) -> Header {
        let mut header = header.clone();
        header.redacted = true;
        header.coverage.iter_mut().for_each(RecordedInventory::redact);
        header.source = "redacted".to_owned();
        fields::configuration(&mut self.names, &mut header.configuration);
        header
    }

    /// Fails if an object fails its serialization round trip or a configuration is invalid JSON.
    fn input(&mut self, input: &Input) -> serde_json::Result<Input> {
        Ok(match input {
            Input::Added(object) => Input::Added(self.object(object)?),
            Input::Updated { old, new } => Input::Updated { old: self.object(old)?, new: self.object(new)? },
            Input::Deleted(object) => Input::Deleted(self.object(object)?),
            Input::EffectDone { id, result } => {
                Input::EffectDone { id: *id, result: result.as_ref().copied().map_err(failure) }
            }
            Input::ExtenderResponded { id, answer } => {
                let answer = match answer {
                    ExtenderResponse::Http { status, body } => ExtenderResponse::Http {
                        status: *status,
                        body: fields::extender_body(&mut self.names, body),
                    },
                    ExtenderResponse::Failed(_) => ExtenderResponse::Failed("redacted".to_owned()),
                    ExtenderResponse::Omitted => ExtenderResponse::Omitted,
                };
                Input::ExtenderResponded { id: *id, answer }
            }
            Input::Written { id, result } => {
                let result = match result {
                    Ok(object) => Ok(self.object(object)?),
                    Err(error) => Err(failure(error)),
                };
                Input::Written { id: *id, result }
            }
            Input::Fact(fact) => super::facts::redact(&mut self.names, fact).into(),
            Input::Timeout => Input::Timeout,
            Input::Command(command) => Input::Command(self.command(command)?),
        })
    }

    fn snapshot(&mut self, snapshot: &StateSnapshot) -> serde_json::Result<StateSnapshot> {
        let StateSnapshot { commands, objects, texts, state, inputs, has_plugin_data } = snapshot;
        let commands = commands.iter().map(|command| self.command(command)).collect::<Result<_, _>>()?;

        for object in objects.iter().chain(inputs.iter().filter_map(|(_, input)| new_object(input))) {
            self.names.attributes.add_object(object)?;
        }
        let objects = objects.iter().map(|object| self.object(object)).collect::<Result<_, _>>()?;
        let texts = texts.iter().map(|text| self.text(text)).collect();
        let inputs = inputs.iter().map(|(at, input)| Ok((*at, self.input(input)?)));
        let inputs = inputs.collect::<serde_json::Result<_>>()?;

        Ok(StateSnapshot {
            commands,
            objects,
            texts,
            state: state.clone(),
            inputs,
            has_plugin_data: *has_plugin_data,
        })
    }

    fn text(&mut self, text: &Text) -> Text {
        match text {
            Text::Name(name) => Text::Name(self.names.scheduler(name).into()),
            Text::Uid(uid) => Text::Uid(self.names.uid(uid).into()),
            Text::Image(image) => Text::Image(self.names.image(image).into()),
            Text::Message(message) => Text::Message(self.names.message(message).into()),
        }
    }

    /// Maps the messages in the conditions of unschedulable pods to those that the redacted scheduler generates. A
    /// scheduler patches a condition only if its message has changed, so the condition must match in both schedulers or
    /// neither.
    fn map_condition_messages(&mut self, original: &Scheduler, redacted: &Scheduler) {
        let message =
            |scheduler: &Scheduler, pod: &Arc<Pod>| match scheduler.evaluate_with_post_filter(pod)?.outcome {
                CycleOutcome::Unschedulable { message, .. } => Some(message),
                _ => None,
            };

        let mut seen = BTreeSet::new();
        for pod in original.objects().pods.values().filter(|pod| !pod.is_assigned()) {
            let is_new_message =
                pod.condition("PodScheduled").is_some_and(|condition| seen.insert(&condition.message));
            if !is_new_message {
                continue;
            }

            let key = NamespacedName::new(
                self.names.name(&pod.metadata.namespace),
                self.names.name(&pod.metadata.name),
            );
            let replacement = redacted.objects().pods.get(&key).and_then(|pod| message(redacted, pod));
            if let Some(message) = message(original, pod)
                && let Some(replacement) = replacement
            {
                self.names.map_message(&message, &replacement);
            }
        }
    }

    fn object(&mut self, object: &Object) -> serde_json::Result<Object> {
        let redacted = fields::object(&mut self.names, object)?;
        if object.kind() == Kind::ResourceSlice {
            self.slices.insert(version_of(&redacted), object.clone());
        }
        Ok(redacted)
    }

    /// Redacts a ResourceSlice again with the attributes that are now used. Returns whether that changes it.
    fn revise(&mut self, redacted: &mut Object) -> serde_json::Result<bool> {
        if redacted.kind() != Kind::ResourceSlice {
            return Ok(false);
        }
        let Some(original) = self.slices.get(&version_of(redacted)) else { return Ok(false) };
        let earlier = std::mem::replace(redacted, fields::object(&mut self.names, original)?);
        Ok(earlier != *redacted)
    }

    fn command(&mut self, command: &Command) -> serde_json::Result<Command> {
        let mut uid = |uid: &Str| Str::from(self.names.uid(uid));
        Ok(match command {
            Command::ScheduleOne => Command::ScheduleOne,
            Command::NextPhase => Command::NextPhase,
            Command::SelectNode { uid: pod, node } => {
                Command::SelectNode { uid: uid(pod), node: self.names.name(node).into() }
            }
            Command::Abort { message } => Command::Abort { message: self.names.message(message) },
            Command::Hold { uid: pod, message } => {
                Command::Hold { uid: uid(pod), message: self.names.message(message) }
            }
            Command::Release(pod) => Command::Release(uid(pod)),
            Command::Protect { uid: pod, message } => {
                Command::Protect { uid: uid(pod), message: self.names.message(message) }
            }
            Command::Unprotect(pod) => Command::Unprotect(uid(pod)),
            Command::Observe => Command::Observe,
            Command::Operate => Command::Operate,
            Command::Pop(pod) => Command::Pop(uid(pod)),
            Command::Reevaluate(binding) => Command::Reevaluate(PriorBinding {
                uid: uid(&binding.uid),
                node: self.names.name(&binding.node).into(),
                state: binding.state,
                sample: binding.sample.iter().map(|node| self.names.name(node).into()).collect(),
            }),
            Command::ResumeTask(task) => Command::ResumeTask(match task {
                BackgroundTask::Preemption(pod) => BackgroundTask::Preemption(uid(pod)),
                BackgroundTask::Binding(pod) => BackgroundTask::Binding(uid(pod)),
                BackgroundTask::BackoffFlush => BackgroundTask::BackoffFlush,
                BackgroundTask::LeftoverFlush => BackgroundTask::LeftoverFlush,
            }),
            Command::Activate(pods) => {
                let mut redacted = Vec::new();
                for pod in pods {
                    // Redaction preserves the kind.
                    if let Object::Pod(pod) = self.object(&Object::Pod(Arc::clone(pod)))? {
                        redacted.push(pod);
                    }
                }
                Command::Activate(redacted)
            }
            Command::SetWeight { plugin, weight } => {
                Command::SetWeight { plugin: plugin.clone(), weight: *weight }
            }
            Command::Configure { configuration } => {
                let mut document: Value = serde_json::from_str(configuration)?;
                fields::configuration(&mut self.names, &mut document);
                Command::Configure { configuration: document.to_string() }
            }
            Command::AllowWaitingPod { uid: pod, plugin } => {
                Command::AllowWaitingPod { uid: uid(pod), plugin: plugin.clone() }
            }
            Command::RejectWaitingPod { uid: pod, plugin, message } => {
                let pod = uid(pod);
                let message = self.names.message(message);
                Command::RejectWaitingPod { uid: pod, plugin: plugin.clone(), message }
            }
        })
    }

    /// Stores the Event messages of diverging effects for a retry. The divergence may arise because one
    /// scheduler found its own message in a condition that predates the recording, and the other did not.
    fn map_event_messages(&mut self, original: &[Effect], redacted: &[Effect]) {
        let notes = |effects: &[Effect]| -> Vec<String> {
            let notes = effects.iter().filter_map(|effect| match &effect.kind {
                EffectKind::Event(event) => Some(event.note.clone()),
                _ => None,
            });
            notes.collect()
        };
        for (message, replacement) in notes(original).iter().zip(&notes(redacted)) {
            self.names.map_message(message, replacement);
        }
    }

    /// Returns whether two effects are equal except for names, and stores the mapping between their messages.
    fn matches(&mut self, original: &Effect, redacted: &Effect) -> bool {
        use EffectKind::{Bind, CallExtender, DeletePod, Event, PatchPodGroupStatus, PatchPodStatus, Write};

        if original.id != redacted.id {
            return false;
        }

        let mut key = |key: &NamespacedName| (self.names.name(&key.namespace), self.names.name(&key.name));
        let unchanged = |key: &NamespacedName| (key.namespace.to_string(), key.name.to_string());
        match (&original.kind, &redacted.kind) {
            (Bind { pod, node, .. }, Bind { pod: other, node: other_node, .. }) => {
                key(pod) == unchanged(other) && self.names.name(node) == **other_node
            }
            (DeletePod { pod, .. }, DeletePod { pod: other, .. }) => key(pod) == unchanged(other),
            (CallExtender(call), CallExtender(other)) => {
                (call.extender, call.verb) == (other.extender, other.verb)
            }
            (Write(write), Write(other)) => {
                let operation = (write.verb, write.object.kind());
                // The API server completes a name prefix, which also contains words that the plugin
                // generates.
                let is_prefix = write.object.metadata().name.ends_with('-');
                operation == (other.verb, other.object.kind())
                    && (is_prefix || key(&write.object.key()) == unchanged(&other.object.key()))
            }
            (
                PatchPodStatus { pod, condition, nominated_node_name, .. },
                PatchPodStatus {
                    pod: other,
                    condition: other_condition,
                    nominated_node_name: other_node,
                    ..
                },
            ) => {
                let is_same_pod = key(pod) == unchanged(other);
                let is_same_condition = match (condition, other_condition) {
                    (Some(condition), Some(other)) => self.conditions_match(condition, other),
                    (one, other) => one.is_none() && other.is_none(),
                };
                let node = nominated_node_name.as_ref().map(|node| self.names.name(node));
                is_same_pod && is_same_condition && node.as_deref() == other_node.as_deref()
            }
            (
                PatchPodGroupStatus { pod_group, condition, .. },
                PatchPodGroupStatus { pod_group: other_group, condition: other, .. },
            ) => {
                let is_same_group = key(pod_group) == unchanged(other_group);
                self.conditions_match(condition, other) && is_same_group
            }
            (Event(event), Event(other)) => {
                self.names.map_message(&event.note, &other.note);
                (event.type_, event.reason) == (other.type_, other.reason)
            }
            _ => false,
        }
    }

    /// Returns whether two conditions are equal except for their messages, and stores the mapping between those.
    fn conditions_match(&mut self, original: &Condition, redacted: &Condition) -> bool {
        self.names.map_message(&original.message, &redacted.message);
        original.type_ == redacted.type_
            && original.status == redacted.status
            && original.reason == redacted.reason
    }
}

fn version_of(object: &Object) -> (Str, String) {
    (object.metadata().name.clone(), object.metadata().resource_version.clone())
}

const fn new_object(input: &Input) -> Option<&Object> {
    match input {
        Input::Added(object) | Input::Updated { new: object, .. } => Some(object),
        _ => None,
    }
}

fn refuse_rules(configuration: &Value) -> Result<(), RedactError> {
    let profiles = configuration["profiles"].as_array().into_iter().flatten();
    let mut plugins = profiles.filter_map(|profile| profile["pluginConfig"].as_array()).flatten();
    if plugins.any(|plugin| Rule::is_defined_by(&plugin["args"])) { Err(RedactError::Rules) } else { Ok(()) }
}

fn failure(failure: &ApiFailure) -> ApiFailure {
    ApiFailure { reason: failure.reason, message: "redacted".to_owned() }
}

/// A scheduler that receives the redacted inputs, in step with the scheduler that receives the original ones.
#[derive(Debug)]
pub struct RedactionVerifier {
    redactor: Redactor,
    pub(crate) replayer: Replayer,
    n_markers: usize,
    /// Whether the scheduler's devices may lack attributes that are used.
    may_lack_attributes: bool,
    has_revised_devices: bool,
}

impl RedactionVerifier {
    /// Creates the verifier for a running session and returns it with the redacted header.
    ///
    /// # Errors
    /// Returns an error if a scheduler cannot be built from the header, or it has rules.
    pub(crate) fn for_session(header: &Header, registry: &Registry) -> Result<(Self, Header), RedactError> {
        Self::new(Names::default(), header, registry)
    }

    /// Returns the scheduler that receives the redacted inputs.
    pub fn scheduler(&self) -> &Scheduler {
        self.replayer.scheduler()
    }

    /// Creates the verifier and returns it with the redacted header. `names` may already have message mappings.
    pub(super) fn new(
        names: Names,
        header: &Header,
        registry: &Registry,
    ) -> Result<(Self, Header), RedactError> {
        refuse_rules(&header.configuration)?;
        let mut redactor = Redactor { names, slices: BTreeMap::new() };
        let header = redactor.header(header);
        let replayer = Replayer::new(&header, registry, false)?;
        Ok((
            Self { redactor, replayer, n_markers: 0, may_lack_attributes: false, has_revised_devices: false },
            header,
        ))
    }

    /// Records which device attributes a later input uses, so that they are preserved in the devices that precede it.
    pub(crate) fn announce(&mut self, input: &Input) -> Result<(), RedactError> {
        if let Some(object) = new_object(input) {
            let is_new = self.redactor.names.attributes.add_object(object);
            self.may_lack_attributes |=
                is_new.map_err(|reason| RedactError::Object { input: self.replayer.inputs() + 1, reason })?;
        }
        Ok(())
    }

    /// Gives the devices the attributes that the next input is the first to use. If that changes them, the recording
    /// must continue with a snapshot after the returned gap.
    pub(crate) fn revise_devices(&mut self, at: Time, next: &Input) -> Result<Option<Gap>, RedactError> {
        self.announce(next)?;
        if !std::mem::take(&mut self.may_lack_attributes) || self.redactor.slices.is_empty() {
            return Ok(None);
        }

        let mut state = self.scheduler().save()?;
        let input = self.replayer.inputs() + 1;
        let in_cycle = state.inputs.iter_mut().filter_map(|(_, input)| match input {
            Input::Added(object) | Input::Updated { new: object, .. } => Some(object),
            _ => None,
        });

        let mut is_changed = false;
        for object in state.objects.iter_mut().chain(in_cycle) {
            is_changed |=
                self.redactor.revise(object).map_err(|reason| RedactError::Object { input, reason })?;
        }
        if !is_changed {
            return Ok(None);
        }

        self.replayer.replace_scheduler(self.replayer.restored(&state)?, at);
        self.has_revised_devices = true;
        Ok(Some(Gap::Lost(0)))
    }

    pub(super) const fn has_revised_devices(&self) -> bool {
        self.has_revised_devices
    }

    /// Continues from an earlier state.
    pub(crate) fn rewind(&mut self, earlier: Replayer) {
        self.replayer = earlier;
        self.may_lack_attributes = true;
    }

    /// Redacts an input and verifies its effects against `original_effects`, the effects of the original scheduler.
    /// Returns the redacted input and the checksum of its effects.
    ///
    /// # Errors
    /// Returns an error if the input cannot be redacted or the effects differ.
    pub fn input(
        &mut self,
        at: Time,
        input: &Input,
        original_effects: &[Effect],
    ) -> Result<(Input, Option<u32>), RedactError> {
        let number = self.replayer.inputs() + 1;
        if let Input::Command(Command::Configure { configuration }) = input {
            let invalid = |reason| RedactError::Object { input: number, reason };
            refuse_rules(&serde_json::from_str(configuration).map_err(invalid)?)?;
        }

        let redacted =
            self.redactor.input(input).map_err(|reason| RedactError::Object { input: number, reason })?;
        self.replayer.input(at, redacted.clone());

        let found = self.replayer.effects();
        let is_same = found.len() == original_effects.len()
            && original_effects
                .iter()
                .zip(found)
                .all(|(original, found)| self.redactor.matches(original, found));
        if !is_same {
            self.redactor.map_event_messages(original_effects, found);
            let effects = describe_all(found);
            return Err(RedactError::Diverged { input: number, effects });
        }

        Ok((redacted, decisions_checksum(found)))
    }

    /// Continues with the redacted state of `original`, for a snapshot that the inputs do not lead to.
    ///
    /// # Errors
    /// Returns an error if the state cannot be saved or redacted.
    pub fn restore(&mut self, at: Time, original: &Scheduler) -> Result<(), RedactError> {
        refuse_rules(&original.configuration().to_document())?;
        let state = original.save()?;
        if state.has_plugin_data {
            return Err(RedactError::PluginData);
        }
        let n_messages = self.redactor.names.n_messages();
        let mut scheduler = self.redacted_scheduler(&state)?;
        self.redactor.map_condition_messages(original, &scheduler);
        if self.redactor.names.n_messages() > n_messages {
            scheduler = self.redacted_scheduler(&state)?;
        }
        self.replayer.replace_scheduler(scheduler, at);
        Ok(())
    }

    /// Undoes an input whose effects differed. `original` is the state before it, which is redacted again.
    pub(super) fn retry_from(&mut self, at: Time, original: &Scheduler) -> Result<(), RedactError> {
        self.replayer.skip_to(self.replayer.inputs());
        self.restore(at, original)
    }

    /// Finds the equivalents of the messages that the pods of `original` have, before those pods are redacted.
    pub(super) fn learn_condition_messages(&mut self, original: &Scheduler) -> Result<(), RedactError> {
        // A session whose plugins prevent a snapshot can still be recorded, as long as its decisions agree.
        if let Ok(state) = original.save()
            && !state.has_plugin_data
        {
            let redacted = self.redacted_scheduler(&state)?;
            self.redactor.map_condition_messages(original, &redacted);
        }
        Ok(())
    }

    fn redacted_scheduler(&mut self, state: &StateSnapshot) -> Result<Scheduler, RedactError> {
        let input = self.replayer.inputs();
        let redacted =
            self.redactor.snapshot(state).map_err(|reason| RedactError::Object { input, reason })?;
        Ok(self.replayer.restored(&redacted)?)
    }

    /// Numbers a marker, drops a note, and keeps only the fact of a change, because free text may contain names.
    pub(crate) fn redact_mark(&mut self, mark: &Mark) -> Option<Mark> {
        let text = match mark.kind {
            MarkKind::Marker => {
                self.n_markers += 1;
                format!("marker {}", self.n_markers)
            }
            MarkKind::Note => return None,
            MarkKind::Change | MarkKind::Branch => "redacted".to_owned(),
        };
        Some(Mark { phases: mark.phases, ..Mark::new(mark.at, mark.kind, &text) })
    }

    /// Returns the pseudonyms assigned so far.
    pub(super) const fn names(&self) -> &Names {
        &self.redactor.names
    }
}
