//! Encodes records as the lines of a recording.

use std::sync::Arc;

use indexmap::IndexMap;
use serde::Serialize;

use schedscope_api::{Object, ObjectStore, Time};
use schedscope_scheduler::framework::api_write::{ApiFailure, ApiFailureReason};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::state::Text;
use schedscope_scheduler::tasks::BackgroundTask;
use schedscope_scheduler::trace::{EvaluatedState, PriorBinding};

use super::checksum::unsealed;
use super::header::time_text;
use super::lossless_json::Exact;
use super::mark::{Mark, MarkKind};
use super::mask::Masking;
use super::snapshot::Gap;

/// A line under construction: a JSON object without its closing brace.
#[derive(Debug, Default)]
pub(super) struct Line {
    pub(super) bytes: Vec<u8>,
}

impl Line {
    fn begin(&mut self) -> &mut Self {
        self.bytes.clear();
        self
    }

    /// Takes the text of a verified line from another recording.
    pub(super) fn copy(&mut self, line: &[u8]) {
        self.begin().bytes.extend_from_slice(unsealed(line));
    }

    fn key(&mut self, key: &str) -> &mut Self {
        self.bytes.extend_from_slice(if self.bytes.is_empty() { b"{\"" } else { b",\"" });
        self.bytes.extend_from_slice(key.as_bytes());
        self.bytes.extend_from_slice(b"\":");
        self
    }

    /// Appends a value. All types that are passed here are representable in JSON.
    fn value(&mut self, value: &(impl Serialize + ?Sized)) -> &mut Self {
        let before = self.bytes.len();
        if serde_json::to_writer(&mut self.bytes, &Exact(value)).is_err() {
            self.bytes.truncate(before);
            self.bytes.extend_from_slice(b"null");
        }
        self
    }

    fn field(&mut self, key: &str, value: &(impl Serialize + ?Sized)) -> &mut Self {
        self.key(key).value(value)
    }

    fn time(&mut self, at: Time) -> &mut Self {
        self.field("t", &time_text::text(at))
    }

    fn object(&mut self, object: &Object, masking: &mut Masking) -> &mut Self {
        let object = masking.object(object);
        let kind = object.kind();
        self.bytes.extend_from_slice(b"{\"apiVersion\":\"");
        self.bytes.extend_from_slice(kind.api_version().as_bytes());
        self.bytes.extend_from_slice(b"\",\"kind\":\"");
        self.bytes.extend_from_slice(kind.as_str().as_bytes());

        let fields_start = self.bytes.len();
        self.value(&ObjectFields(&object));
        // Replace the opening brace of the object's own fields with the closing quote of the kind.
        if self.bytes.get(fields_start..).is_some_and(|fields| fields.starts_with(b"{\"")) {
            self.bytes.splice(fields_start..=fields_start, *b"\",");
        } else {
            self.bytes.truncate(fields_start);
            self.bytes.extend_from_slice(b"\"}");
        }
        self
    }

    /// Encodes an input. `objects` holds the last recorded version of each object and is updated by the input.
    pub(super) fn input(
        &mut self,
        at: Time,
        input: &Input,
        decided: Option<u32>,
        objects: &mut ObjectStore,
        masking: &mut Masking,
    ) -> &mut Self {
        self.begin().time(at).key("in");
        match input {
            Input::Added(object) => {
                self.value("added").key("object").object(object, masking);
                objects.insert(object.clone());
            }
            Input::Updated { old, new } => {
                self.value("updated").key("object").object(new, masking);
                if !is_last_recorded(objects, old) || old.key() != new.key() || old.kind() != new.kind() {
                    self.key("old").object(old, masking);
                }
                objects.insert(new.clone());
            }
            Input::Deleted(object) => {
                self.value("deleted");
                if is_last_recorded(objects, object) {
                    let metadata = object.metadata();
                    self.field("kind", object.kind().as_str());
                    self.field("namespace", &*metadata.namespace).field("name", &*metadata.name);
                } else {
                    self.key("object").object(object, masking);
                }
                objects.remove(object.kind(), &object.key());
            }
            Input::EffectDone { id, result } => {
                self.value("done").field("id", &id.0);
                if let Err(failure) = result {
                    self.failure(failure);
                }
            }
            Input::ExtenderResponded { id, answer } => {
                self.value("answered").field("id", &id.0);
                match &*masking.extender_response(answer) {
                    ExtenderResponse::Http { status, body } => {
                        self.field("status", status).field("body", body)
                    }
                    ExtenderResponse::Failed(text) => self.field("message", text),
                    ExtenderResponse::Omitted => self.field("omitted", &true),
                };
            }
            Input::Written { id, result } => {
                self.value("written").field("id", &id.0);
                match result {
                    Ok(object) => self.key("object").object(object, masking),
                    Err(failure) => self.failure(failure),
                };
            }
            Input::Fact(fact) => {
                self.value("fact").field("fact", &**fact);
            }
            Input::Timeout => {
                self.value("timeout");
            }
            Input::Command(command) => self.command(command, masking),
        }

        if let Some(decided) = decided {
            self.field("decided", &format!("{decided:08x}"));
        }
        self
    }

    fn failure(&mut self, failure: &ApiFailure) -> &mut Self {
        let reason = match failure.reason {
            ApiFailureReason::NotFound => "NotFound",
            ApiFailureReason::Conflict => "Conflict",
            ApiFailureReason::Other => "Other",
        };
        self.field("failure", reason).field("message", &failure.message)
    }

    fn command(&mut self, command: &Command, masking: &mut Masking) {
        match command {
            Command::ScheduleOne => {
                self.value("scheduleOne");
            }
            Command::NextPhase => {
                self.value("nextPhase");
            }
            Command::Pop(uid) => {
                self.value("pop").field("uid", &**uid);
            }
            Command::Reevaluate(PriorBinding { uid, node, state, sample }) => {
                self.value("reevaluate").field("uid", &**uid).field("node", &**node);
                self.field("reconstructed", &(*state == EvaluatedState::Reconstructed));
                if !sample.is_empty() {
                    self.field("sample", sample);
                }
            }
            Command::ResumeTask(task) => {
                let (name, uid) = match task {
                    BackgroundTask::Preemption(uid) => ("preemption", Some(uid)),
                    BackgroundTask::Binding(uid) => ("binding", Some(uid)),
                    BackgroundTask::BackoffFlush => ("backoffFlush", None),
                    BackgroundTask::LeftoverFlush => ("leftoverFlush", None),
                };
                self.value("goOn").field("strand", name);
                if let Some(uid) = uid {
                    self.field("uid", &**uid);
                }
            }
            Command::Activate(pods) => {
                self.value("activate").key("objects");
                for (i, pod) in pods.iter().enumerate() {
                    self.bytes.push(if i == 0 { b'[' } else { b',' });
                    self.object(&Object::Pod(Arc::clone(pod)), masking);
                }
                self.bytes.extend_from_slice(if pods.is_empty() { b"[]" } else { b"]" });
            }
            Command::SetWeight { plugin, weight } => {
                self.value("setWeight").field("plugin", plugin).field("weight", weight);
            }
            Command::Configure { configuration } => {
                self.value("configure").field("configuration", configuration);
            }
            Command::SelectNode { uid, node } => {
                self.value("selectNode").field("uid", &**uid).field("node", &**node);
            }
            Command::Abort { message } => {
                self.value("abort").field("message", message);
            }
            Command::Hold { uid, message } => {
                self.value("hold").field("uid", &**uid).field("message", message);
            }
            Command::Release(uid) => {
                self.value("release").field("uid", &**uid);
            }
            Command::Protect { uid, message } => {
                self.value("protect").field("uid", &**uid).field("message", message);
            }
            Command::Unprotect(uid) => {
                self.value("unprotect").field("uid", &**uid);
            }
            Command::Observe => {
                self.value("observe");
            }
            Command::Operate => {
                self.value("operate");
            }
            Command::AllowWaitingPod { uid, plugin } => {
                self.value("allow").field("uid", &**uid).field("plugin", plugin);
            }
            Command::RejectWaitingPod { uid, plugin, message } => {
                self.value("reject").field("uid", &**uid).field("plugin", plugin).field("message", message);
            }
        }
    }

    pub(super) fn digest(&mut self, inputs: u64, parts: &[(&str, u64)]) -> &mut Self {
        self.begin().digest_fields(inputs, parts)
    }

    fn digest_fields(&mut self, inputs: u64, parts: &[(&str, u64)]) -> &mut Self {
        let parts: IndexMap<&str, String> =
            parts.iter().map(|(name, digest)| (*name, format!("{digest:016x}"))).collect();
        self.field("digest", &parts).field("inputs", &inputs)
    }

    pub(super) fn gap(&mut self, at: Time, gap: Gap) -> &mut Self {
        let fields = match gap {
            Gap::Lost(count) => Some(("lost", count)),
            Gap::Unknown => None,
        };
        self.begin().time(at).field("gap", &fields.into_iter().collect::<IndexMap<_, _>>())
    }

    /// Encodes the first line of a snapshot, which `n_lines` more lines follow.
    pub(super) fn snapshot(
        &mut self,
        at: Time,
        n_lines: u64,
        inputs: u64,
        parts: &[(&str, u64)],
        is_operating: bool,
    ) -> &mut Self {
        self.begin().time(at).field("snapshot", &n_lines).digest_fields(inputs, parts);
        if is_operating { self.field("operating", &true) } else { self }
    }

    pub(super) fn snapshot_object(&mut self, object: &Object, masking: &mut Masking) -> &mut Self {
        self.begin().key("object").object(object, masking)
    }

    pub(super) fn snapshot_text(&mut self, text: &Text) -> &mut Self {
        let (key, text) = match text {
            Text::Name(text) => ("name", text),
            Text::Uid(text) => ("uid", text),
            Text::Image(text) => ("image", text),
            Text::Message(text) => ("message", text),
        };
        self.begin().field(key, &**text)
    }

    /// Encodes an input as the value of `key`, so that it is not mistaken for an input of the recording.
    pub(super) fn snapshot_input(
        &mut self,
        key: &str,
        at: Time,
        input: &Input,
        masking: &mut Masking,
    ) -> &mut Self {
        let mut nested = Self::default();
        nested.input(at, input, None, &mut ObjectStore::default(), masking);
        self.begin().key(key).bytes.extend(nested.bytes.into_iter().chain(*b"}"));
        self
    }

    pub(super) fn snapshot_state(&mut self, part: &str) -> &mut Self {
        self.begin().field("state", part)
    }

    pub(super) fn snapshot_plugin_data(&mut self) -> &mut Self {
        self.begin().field("pluginData", &true)
    }

    pub(super) fn mark(&mut self, mark: &Mark) -> &mut Self {
        self.begin().time(mark.at);
        match mark.kind {
            MarkKind::Marker => self.field("marker", &mark.text),
            MarkKind::Note => self.field("note", &mark.text),
            // A reader that does not know the field shows the change as a note.
            MarkKind::Change => self.field("note", &mark.text).field("change", &true),
            MarkKind::Branch => self.field("note", &mark.text).field("branch", &true),
        };

        if mark.phases > 0 {
            self.field("phases", &mark.phases);
        }
        if let Some(view) = &mark.view {
            self.field("view", view);
        }
        self
    }

    pub(super) fn rewind(&mut self, input: u64) -> &mut Self {
        self.begin().field("rewind", &input)
    }

    pub(super) fn end(&mut self, inputs: u64, reason: &str) -> &mut Self {
        self.begin().field("end", reason).field("inputs", &inputs)
    }
}

/// Returns whether the object equals the last version recorded under its key.
fn is_last_recorded(objects: &ObjectStore, object: &Object) -> bool {
    objects.get(object.kind(), &object.key()).is_some_and(|last| last == *object)
}

/// Serializes an object without `apiVersion` and `kind`.
pub(super) struct ObjectFields<'a>(pub &'a Object);

impl Serialize for ObjectFields<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize_fields(serializer)
    }
}
