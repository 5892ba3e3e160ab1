//! Decodes the lines of a recording into records.

use std::borrow::Cow;

use indexmap::IndexMap;
use serde::Deserialize;
use serde_json::value::RawValue;

use schedscope_api::fact::Fact;
use schedscope_api::manifest::limits::{MAX_OBJECT_BYTES, MAX_OBJECT_VALUES, ObjectTooLarge};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::effect::EffectId;
use schedscope_scheduler::framework::api_write::{ApiFailure, ApiFailureReason};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::state::{StateSnapshot, Text};
use schedscope_scheduler::tasks::BackgroundTask;
use schedscope_scheduler::trace::{EvaluatedState, PriorBinding};

use super::header::time_text;
use super::mark::{Mark, MarkKind, SavedView};
use super::record::{InputGroupKind, Record};
use super::snapshot::{Gap, RecordedSnapshot};

/// A line with a valid checksum that is not a valid record.
#[derive(Debug, thiserror::Error)]
pub(super) enum DecodeError {
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("{0} is missing")]
    MissingField(&'static str),
    #[error("{value:?} is not {expected}")]
    InvalidValue { value: String, expected: &'static str },
    #[error("{kind} {key} does not exist")]
    UnknownObject { kind: Kind, key: NamespacedName },
    #[error("{0} found where a pod was expected")]
    NotAPod(Kind),
    #[error("{kind} {name:.253}: {cause}")]
    TooLarge { kind: Kind, name: String, cause: ObjectTooLarge },
    #[error("unknown line type")]
    UnknownLineType,
    #[error("a gap must be followed by a snapshot")]
    GapWithoutSnapshot,
}

/// All fields that a line may have.
#[derive(Deserialize)]
struct Fields<'a> {
    t: Option<String>,
    #[serde(rename = "in")]
    input: Option<String>,
    #[serde(borrow)]
    object: Option<&'a RawValue>,
    #[serde(borrow)]
    old: Option<&'a RawValue>,
    #[serde(borrow)]
    objects: Option<Vec<&'a RawValue>>,
    kind: Option<String>,
    namespace: Option<String>,
    name: Option<String>,
    strand: Option<String>,
    id: Option<u64>,
    status: Option<u16>,
    body: Option<String>,
    omitted: Option<bool>,
    failure: Option<String>,
    message: Option<String>,
    uid: Option<String>,
    node: Option<String>,
    reconstructed: Option<bool>,
    sample: Option<Vec<Str>>,
    plugin: Option<String>,
    weight: Option<i64>,
    configuration: Option<String>,
    fact: Option<Fact>,
    decided: Option<String>,
    digest: Option<IndexMap<String, String>>,
    inputs: Option<u64>,
    marker: Option<String>,
    note: Option<String>,
    change: Option<bool>,
    branch: Option<bool>,
    phases: Option<usize>,
    view: Option<Box<SavedView>>,
    rewind: Option<u64>,
    end: Option<String>,
    gap: Option<GapFields>,
    snapshot: Option<u64>,
    operating: Option<bool>,
}

#[derive(Deserialize)]
struct GapFields {
    lost: Option<u64>,
}

/// All fields that a line inside a snapshot may have.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SnapshotFields<'a> {
    #[serde(borrow)]
    object: Option<&'a RawValue>,
    #[serde(borrow)]
    command: Option<Fields<'a>>,
    #[serde(borrow)]
    input: Option<Fields<'a>>,
    name: Option<String>,
    uid: Option<String>,
    image: Option<String>,
    message: Option<String>,
    state: Option<String>,
    plugin_data: Option<bool>,
}

/// A line outside a snapshot.
pub(super) enum Line {
    /// An input, with its time and the kind of input group that it would start. The rest is not decoded.
    Input(Time, InputGroupKind),
    Gap(Gap),
    /// The first line of a snapshot.
    Snapshot(RecordedSnapshot),
    Other(Record),
}

#[derive(Deserialize)]
struct TypeMeta<'a> {
    #[serde(borrow)]
    kind: Cow<'a, str>,
}

#[derive(Deserialize)]
struct Named {
    metadata: Name,
}

#[derive(Deserialize)]
struct Name {
    name: String,
}

/// Decodes a line whose checksum was verified, except for the content of an input.
pub(super) fn line(line: &[u8]) -> Result<Line, DecodeError> {
    if let Some((at, name)) = input_prefix(line) {
        return Ok(Line::Input(at, group_kind(name)));
    }

    let fields: Fields<'_> = serde_json::from_slice(line)?;
    if let Some(name) = &fields.input {
        return Ok(Line::Input(fields.time()?, group_kind(name.as_bytes())));
    }
    if let Some(gap) = &fields.gap {
        return Ok(Line::Gap(gap.lost.map_or(Gap::Unknown, Gap::Lost)));
    }

    let Some(n_lines) = fields.snapshot else { return other_record(&fields).map(Line::Other) };
    Ok(Line::Snapshot(RecordedSnapshot {
        at: fields.time()?,
        inputs: required(fields.inputs, "inputs")?,
        digest: fields.digest()?,
        gap: None,
        is_first: false,
        is_operating: fields.operating.unwrap_or_default(),
        line: 0,
        n_lines,
        body: Vec::new(),
    }))
}

/// Returns the time and the type of an input without parsing its objects, if the line starts as the writer's do.
fn input_prefix(line: &[u8]) -> Option<(Time, &[u8])> {
    let until_quote = |text: &'_ [u8]| text.iter().position(|byte| matches!(byte, b'"' | b'\\'));
    let rest = line.strip_prefix(br#"{"t":""#)?;
    let (time, rest) = rest.split_at_checked(until_quote(rest)?)?;
    let rest = rest.strip_prefix(br#"","in":""#)?;
    let (name, rest) = rest.split_at_checked(until_quote(rest)?)?;
    rest.starts_with(b"\"").then_some((time_text::parse(std::str::from_utf8(time).ok()?)?, name))
}

/// Returns false if the line of an input is certainly neither a watch event nor a fact.
pub(super) fn may_be_watch_event(line: &[u8]) -> bool {
    input_prefix(line).is_none_or(|(_, name)| matches!(name, b"added" | b"updated" | b"deleted" | b"fact"))
}

/// Returns whether the line of an input reports an outage, which concerns every object.
pub(super) fn is_outage(line: &[u8]) -> bool {
    input_prefix(line).is_some_and(|(_, name)| name == b"fact")
        && memchr::memmem::find(line, br#""fact":{"outage":"#).is_some()
}

/// Returns whether the scheduler operates after the input in this line, if the input sets that.
pub(super) fn sets_operating(line: &[u8]) -> Option<bool> {
    match input_prefix(line)?.1 {
        b"observe" => Some(false),
        b"operate" => Some(true),
        _ => None,
    }
}

const fn group_kind(input: &[u8]) -> InputGroupKind {
    match input {
        b"added" => InputGroupKind::Load,
        b"operate" | b"configure" | b"setWeight" => InputGroupKind::Reconfigure,
        b"scheduleOne" => InputGroupKind::Cycle,
        b"nextPhase" | b"pop" => InputGroupKind::Phase,
        b"timeout" => InputGroupKind::Timeout,
        _ => InputGroupKind::Other,
    }
}

/// Decodes the line of an input. `store` holds the last recorded version of each object and is updated.
pub(super) fn input(line: &[u8], store: &mut ObjectStore) -> Result<Record, DecodeError> {
    let fields: Fields<'_> = serde_json::from_slice(line)?;
    let at = fields.time()?;
    let decided = fields.decided.as_deref().map(parse_checksum).transpose()?;
    Ok(Record::Input { at, input: Box::new(fields.into_input(store)?), decided })
}

/// Adds a line inside a snapshot to `snapshot`, or to the JSON text of its state.
pub(super) fn snapshot_line(
    line: &[u8],
    snapshot: &mut StateSnapshot,
    state: &mut String,
) -> Result<(), DecodeError> {
    match serde_json::from_slice(line)? {
        SnapshotFields { object: Some(raw), .. } => snapshot.objects.push(object(raw)?),
        SnapshotFields { name: Some(text), .. } => snapshot.texts.push(Text::Name(text.into())),
        SnapshotFields { uid: Some(text), .. } => snapshot.texts.push(Text::Uid(text.into())),
        SnapshotFields { image: Some(text), .. } => snapshot.texts.push(Text::Image(text.into())),
        SnapshotFields { message: Some(text), .. } => snapshot.texts.push(Text::Message(text.into())),
        SnapshotFields { state: Some(part), .. } => state.push_str(&part),
        SnapshotFields { plugin_data: Some(has_data), .. } => snapshot.has_plugin_data = has_data,
        SnapshotFields { input: Some(fields), .. } => {
            snapshot.inputs.push((fields.time()?, fields.into_input(&mut ObjectStore::default())?));
        }
        SnapshotFields { command: Some(fields), .. } => {
            let error = invalid(fields.input.as_deref().unwrap_or_default(), "a command");
            let Input::Command(command) = fields.into_input(&mut ObjectStore::default())? else {
                return Err(error);
            };
            snapshot.commands.push(command);
        }
        SnapshotFields { .. } => return Err(DecodeError::UnknownLineType),
    }
    Ok(())
}

fn other_record(fields: &Fields<'_>) -> Result<Record, DecodeError> {
    let inputs = || required(fields.inputs, "inputs");
    if fields.digest.is_some() {
        return Ok(Record::Digest { inputs: inputs()?, parts: fields.digest()? });
    }
    if let Some(name) = &fields.marker {
        return fields.mark(MarkKind::Marker, name);
    }
    if let Some(text) = &fields.note {
        let kind = match (fields.change, fields.branch) {
            (Some(true), _) => MarkKind::Change,
            (_, Some(true)) => MarkKind::Branch,
            _ => MarkKind::Note,
        };
        return fields.mark(kind, text);
    }
    if let Some(input) = fields.rewind {
        return Ok(Record::Rewind { input });
    }

    match &fields.end {
        Some(reason) => Ok(Record::End { inputs: inputs()?, reason: reason.clone() }),
        None => Err(DecodeError::UnknownLineType),
    }
}

fn parse_checksum(text: &str) -> Result<u32, DecodeError> {
    u32::from_str_radix(text, 16).map_err(|_| invalid(text, "a checksum"))
}

fn parse_digest(text: &str) -> Result<u64, DecodeError> {
    u64::from_str_radix(text, 16).map_err(|_| invalid(text, "a digest"))
}

fn invalid(value: &str, expected: &'static str) -> DecodeError {
    DecodeError::InvalidValue { value: value.to_owned(), expected }
}

fn required<T>(field: Option<T>, name: &'static str) -> Result<T, DecodeError> {
    field.ok_or(DecodeError::MissingField(name))
}

fn last_recorded(store: &ObjectStore, kind: Kind, key: NamespacedName) -> Result<Object, DecodeError> {
    store.get(kind, &key).ok_or(DecodeError::UnknownObject { kind, key })
}

fn object(raw: &RawValue) -> Result<Object, DecodeError> {
    let TypeMeta { kind } = serde_json::from_str(raw.get())?;
    let kind = parse_kind(&kind)?;
    if is_too_large(raw.get()) {
        let Named { metadata: Name { name } } = serde_json::from_str(raw.get())?;
        return Err(DecodeError::TooLarge {
            kind,
            name: name.escape_debug().collect(),
            cause: ObjectTooLarge,
        });
    }
    let mut deserializer = serde_json::Deserializer::from_str(raw.get());
    Ok(Object::deserialize_kind(kind, &mut deserializer)?)
}

/// Returns whether compact JSON exceeds the limits of one object. Commas in strings count as values.
fn is_too_large(json: &str) -> bool {
    json.len() > MAX_OBJECT_BYTES
        || (json.len() > MAX_OBJECT_VALUES && json.matches(',').count() > MAX_OBJECT_VALUES)
}

fn parse_kind(name: &str) -> Result<Kind, DecodeError> {
    let kind = Kind::ALL.iter().find(|kind| kind.as_str() == name);
    kind.copied().ok_or_else(|| invalid(name, "a supported kind"))
}

impl Fields<'_> {
    fn mark(&self, kind: MarkKind, text: &str) -> Result<Record, DecodeError> {
        let phases = self.phases.unwrap_or_default();
        Ok(Record::Mark(Mark { phases, view: self.view.clone(), ..Mark::new(self.time()?, kind, text) }))
    }

    fn time(&self) -> Result<Time, DecodeError> {
        let text = required(self.t.as_deref(), "t")?;
        time_text::parse(text).ok_or_else(|| invalid(text, "a time"))
    }

    fn digest(&self) -> Result<IndexMap<String, u64>, DecodeError> {
        let parts = required(self.digest.as_ref(), "digest")?;
        parts.iter().map(|(name, text)| Ok((name.clone(), parse_digest(text)?))).collect()
    }

    fn object(&self) -> Result<Object, DecodeError> {
        object(required(self.object, "object")?)
    }

    fn effect_id(&self) -> Result<EffectId, DecodeError> {
        required(self.id, "id").map(EffectId)
    }

    fn failure(self) -> Result<ApiFailure, DecodeError> {
        let reason = match required(self.failure.as_deref(), "failure")? {
            "NotFound" => ApiFailureReason::NotFound,
            "Conflict" => ApiFailureReason::Conflict,
            "Other" => ApiFailureReason::Other,
            other => return Err(invalid(other, "a valid failure reason")),
        };
        Ok(ApiFailure { reason, message: required(self.message, "message")? })
    }

    fn into_input(self, store: &mut ObjectStore) -> Result<Input, DecodeError> {
        let input = match self.input.as_deref().unwrap_or_default() {
            "added" => {
                let object = self.object()?;
                store.insert(object.clone());
                Input::Added(object)
            }
            "updated" => {
                let new = self.object()?;
                let old = match self.old {
                    Some(old) => object(old)?,
                    None => last_recorded(store, new.kind(), new.key())?,
                };
                store.insert(new.clone());
                Input::Updated { old, new }
            }
            "deleted" => Input::Deleted(self.deleted(store)?),
            "done" => {
                let id = self.effect_id()?;
                let result = if self.failure.is_some() { Err(self.failure()?) } else { Ok(()) };
                Input::EffectDone { id, result }
            }
            "answered" => {
                let id = self.effect_id()?;
                let answer = match self.status {
                    Some(status) => ExtenderResponse::Http { status, body: required(self.body, "body")? },
                    None if self.omitted == Some(true) => ExtenderResponse::Omitted,
                    None => ExtenderResponse::Failed(required(self.message, "message")?),
                };
                Input::ExtenderResponded { id, answer }
            }
            "written" => {
                let id = self.effect_id()?;
                let result = if self.failure.is_some() { Err(self.failure()?) } else { Ok(self.object()?) };
                Input::Written { id, result }
            }
            "fact" => required(self.fact, "fact")?.into(),
            "timeout" => Input::Timeout,
            _ => Input::Command(self.into_command()?),
        };
        Ok(input)
    }

    fn into_command(self) -> Result<Command, DecodeError> {
        let uid = |uid: Option<String>| required(uid, "uid").map(Str::from);
        let command = match self.input.as_deref().unwrap_or_default() {
            "scheduleOne" => Command::ScheduleOne,
            "nextPhase" => Command::NextPhase,
            "pop" => Command::Pop(uid(self.uid)?),
            "goOn" => Command::ResumeTask(self.background_task()?),
            "activate" => Command::Activate(self.pods()?),
            "setWeight" => Command::SetWeight {
                plugin: required(self.plugin, "plugin")?,
                weight: required(self.weight, "weight")?,
            },
            "configure" => {
                Command::Configure { configuration: required(self.configuration, "configuration")? }
            }
            "reevaluate" => {
                let is_reconstructed = required(self.reconstructed, "reconstructed")?;
                Command::Reevaluate(PriorBinding {
                    sample: self.sample.unwrap_or_default(),
                    uid: uid(self.uid)?,
                    node: Str::from(required(self.node, "node")?),
                    state: if is_reconstructed {
                        EvaluatedState::Reconstructed
                    } else {
                        EvaluatedState::Present
                    },
                })
            }
            "selectNode" => {
                Command::SelectNode { uid: uid(self.uid)?, node: Str::from(required(self.node, "node")?) }
            }
            "abort" => Command::Abort { message: required(self.message, "message")? },
            "hold" => Command::Hold { uid: uid(self.uid)?, message: required(self.message, "message")? },
            "release" => Command::Release(uid(self.uid)?),
            "protect" => {
                Command::Protect { uid: uid(self.uid)?, message: required(self.message, "message")? }
            }
            "unprotect" => Command::Unprotect(uid(self.uid)?),
            "observe" => Command::Observe,
            "operate" | "restart" => Command::Operate,
            "allow" => {
                Command::AllowWaitingPod { uid: uid(self.uid)?, plugin: required(self.plugin, "plugin")? }
            }
            "reject" => Command::RejectWaitingPod {
                uid: uid(self.uid)?,
                plugin: required(self.plugin, "plugin")?,
                message: required(self.message, "message")?,
            },
            other => return Err(invalid(other, "a supported input")),
        };
        Ok(command)
    }

    fn background_task(self) -> Result<BackgroundTask, DecodeError> {
        let uid = |uid: Option<String>| required(uid, "uid").map(Str::from);
        match required(self.strand.as_deref(), "strand")? {
            "preemption" => Ok(BackgroundTask::Preemption(uid(self.uid)?)),
            "binding" => Ok(BackgroundTask::Binding(uid(self.uid)?)),
            "backoffFlush" => Ok(BackgroundTask::BackoffFlush),
            "leftoverFlush" => Ok(BackgroundTask::LeftoverFlush),
            other => Err(invalid(other, "a supported operation")),
        }
    }

    fn deleted(self, store: &mut ObjectStore) -> Result<Object, DecodeError> {
        let object = match self.object {
            Some(raw) => object(raw)?,
            None => {
                let kind = parse_kind(self.kind.as_deref().unwrap_or_default())?;
                let namespace = self.namespace.as_deref().unwrap_or_default();
                let key = NamespacedName::new(namespace, self.name.as_deref().unwrap_or_default());
                last_recorded(store, kind, key)?
            }
        };
        store.remove(object.kind(), &object.key());
        Ok(object)
    }

    fn pods(&self) -> Result<Vec<std::sync::Arc<Pod>>, DecodeError> {
        let objects = required(self.objects.as_ref(), "objects")?;
        let pod = |raw: &&RawValue| match object(raw)? {
            Object::Pod(pod) => Ok(pod),
            other => Err(DecodeError::NotAPod(other.kind())),
        };
        objects.iter().map(pod).collect()
    }
}
