//! Redacts headers and inputs, and verifies on a second scheduler that the decisions stay the same.

use std::sync::Arc;

use serde_json::Value;

use schedscope_api::objects::Condition;
use schedscope_api::{NamespacedName, Object, Str, Time};
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::api_write::ApiFailure;
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::tasks::BackgroundTask;

use super::fields;
use super::names::Names;
use crate::decisions::{decisions_checksum, describe_all};
use crate::header::{Header, HeaderError};
use crate::reader::ReadError;
use crate::replay::Replayer;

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
    /// The result cannot be written.
    #[error("writing the result: {0}")]
    Write(#[from] std::io::Error),
}

/// Replaces names with pseudonyms.
#[derive(Debug)]
struct Redactor {
    names: Names,
}

impl Redactor {
    /// Returns the redacted header.
    fn header(&mut self, header: &Header) -> Header {
        let mut header = header.clone();
        header.redacted = true;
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
            Input::Timeout => Input::Timeout,
            Input::Command(command) => Input::Command(self.command(command)?),
        })
    }

    fn object(&mut self, object: &Object) -> serde_json::Result<Object> {
        fields::object(&mut self.names, object)
    }

    fn command(&mut self, command: &Command) -> serde_json::Result<Command> {
        let mut uid = |uid: &Str| Str::from(self.names.uid(uid));
        Ok(match command {
            Command::ScheduleOne => Command::ScheduleOne,
            Command::NextPhase => Command::NextPhase,
            Command::Pop(pod) => Command::Pop(uid(pod)),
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
        let mut key = |key: &NamespacedName| (self.names.name(&key.namespace), self.names.name(&key.name));
        let unchanged = |key: &NamespacedName| (key.namespace.to_string(), key.name.to_string());
        original.id == redacted.id
            && match (&original.kind, &redacted.kind) {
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

fn failure(failure: &ApiFailure) -> ApiFailure {
    ApiFailure { reason: failure.reason, message: "redacted".to_owned() }
}

/// A scheduler that receives the redacted inputs, in step with the scheduler that receives the original ones.
#[derive(Debug)]
pub(crate) struct RedactionVerifier {
    redactor: Redactor,
    pub replayer: Replayer,
    n_markers: usize,
}

impl RedactionVerifier {
    /// Creates the verifier and returns it with the redacted header. `names` may already have message mappings.
    pub(super) fn new(
        names: Names,
        header: &Header,
        registry: &Registry,
    ) -> Result<(Self, Header), HeaderError> {
        let mut redactor = Redactor { names };
        let header = redactor.header(header);
        let replayer = Replayer::new(&header, registry, false)?;
        Ok((Self { redactor, replayer, n_markers: 0 }, header))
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
        let redacted =
            self.redactor.input(input).map_err(|reason| RedactError::Object { input: number, reason })?;
        self.replayer.input(at, redacted.clone());
        let found = self.replayer.effects();
        let mut is_same = found.len() == original_effects.len();
        for (original, found) in original_effects.iter().zip(found) {
            is_same = is_same && self.redactor.matches(original, found);
        }
        if !is_same {
            self.redactor.map_event_messages(original_effects, found);
            let effects = describe_all(found);
            return Err(RedactError::Diverged { input: number, effects });
        }
        Ok((redacted, decisions_checksum(found)))
    }

    /// Returns the name for the next marker. The original name is free text and may be sensitive.
    pub fn next_marker_name(&mut self) -> String {
        self.n_markers += 1;
        format!("marker {}", self.n_markers)
    }

    /// Returns the component digests of the redacted scheduler.
    pub fn digest_parts(&self) -> Vec<(&'static str, u64)> {
        self.replayer.scheduler().digest_parts()
    }

    /// Returns the pseudonyms assigned so far.
    pub(super) const fn names(&self) -> &Names {
        &self.redactor.names
    }
}
