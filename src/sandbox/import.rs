//! Imports a record file from kube-scheduler-simulator's recorder (`record.jsonl`) and plays it in a sandbox.
//!
//! Each record is a line `{"time", "event", "resource"}` whose event is `Add`, `Update` or `Delete`, as in
//! that project's `sandbox/recorder/recorder.go`. Earlier versions wrote a single list or wrapped the
//! resource in an `Object` field. Changes are applied at their recorded times, and the sandbox's own
//! scheduler places the pods. Recorded bindings of pods that are pending here are therefore dropped, as in
//! the simulator's own replay. Pod completions and deletions are applied.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::value::RawValue;

use schedscope_api::manifest::{ManifestErrors, Source, load};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, Object, Time};

use crate::sandbox::Sandbox;
use crate::store::{ApiError, Applied, SandboxApi};

/// Maximum scheduling cycles per pending pod at one instant. More would make no progress.
const ATTEMPTS_PER_POD: usize = 2;
/// Maximum number of characters of a line quoted in an error.
const EXCERPT_CHARS: usize = 60;

/// An error in reading or playing a record file.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// A line is not a valid record.
    #[error("{file}: line {line}: {reason}")]
    Line {
        /// File name.
        file: String,
        /// Line number, starting at 1.
        line: usize,
        /// Why the line is invalid.
        reason: String,
    },
    /// A resource is invalid.
    #[error("{0}")]
    Resource(ManifestErrors),
    /// The sandbox rejected a change.
    #[error("{file}: line {line}: {object}: {reason}")]
    Rejected {
        /// File name.
        file: String,
        /// Line number, starting at 1.
        line: usize,
        /// Kind and name of the object.
        object: String,
        /// Why the change was rejected.
        reason: Box<ApiError>,
    },
    /// The file contains no records.
    #[error("{0}: no records found")]
    Empty(String),
}

/// A recorded change to an object.
#[derive(Clone, Debug, PartialEq)]
enum ObjectChange {
    Add(Object),
    Update(Object),
    Delete(Kind, NamespacedName),
}

#[derive(Clone, Debug, PartialEq)]
struct TimedChange {
    line: usize,
    at: Time,
    object_change: ObjectChange,
}

/// A parsed record file.
#[derive(Clone, Debug, PartialEq)]
pub struct ClusterRecord {
    file: String,
    /// Objects that existed at the start.
    pub objects: Vec<Object>,
    /// The versions of the nodes' kubelets.
    pub kubelet_versions: BTreeSet<String>,
    /// Time of the first record.
    pub start: Time,
    changes: Vec<TimedChange>,
    /// Warnings for the user.
    pub notes: Vec<String>,
}

#[derive(Deserialize)]
struct Line<'a> {
    time: String,
    event: String,
    #[serde(borrow)]
    resource: &'a RawValue,
}

#[derive(Deserialize)]
struct Wrapped<'a> {
    #[serde(rename = "Object", borrow)]
    object: &'a RawValue,
}

/// The identifying fields of an object.
#[derive(Deserialize)]
struct Identity {
    #[serde(rename = "apiVersion")]
    api_version: String,
    kind: String,
    metadata: Metadata,
}

#[derive(Deserialize)]
struct Metadata {
    name: String,
    #[serde(default)]
    namespace: String,
}

/// Whether `text` starts like a record file.
pub fn is_record(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    let first = text.strip_prefix('[').unwrap_or(text).trim_start();
    let end = first.find('\n').unwrap_or(first.len()).min(1 << 16);
    let head = first.get(..end).unwrap_or(first);
    text.starts_with('[')
        || (head.starts_with('{') && head.contains("\"event\"") && head.contains("\"time\""))
}

impl ClusterRecord {
    /// Parses a record file.
    ///
    /// # Errors
    /// Returns an error for the first invalid line or resource, or if the file has no records.
    pub fn read(file: &str, text: &str) -> Result<Self, ImportError> {
        let mut changes = Vec::new();
        let mut unknown: BTreeMap<String, usize> = BTreeMap::new();
        let mut kubelet_versions = BTreeSet::new();
        let mut n_late = 0;
        let mut last = None;
        for (line, text) in lines(file, text)? {
            let invalid = |reason: String| ImportError::Line { file: file.to_owned(), line, reason };
            let record: Line<'_> =
                serde_json::from_str(text).map_err(|error| invalid(format!("{error}: {}", excerpt(text))))?;
            let at = Time::parse_rfc3339(&record.time)
                .ok_or_else(|| invalid(format!("time: {:?} is not a valid time", record.time)))?;
            // Several informers write to the same file, so records may be slightly out of order.
            let at = last.filter(|last| *last > at).inspect(|_| n_late += 1).unwrap_or(at);
            last = Some(at);
            let resource = serde_json::from_str::<Wrapped<'_>>(record.resource.get())
                .map_or_else(|_| record.resource.get(), |wrapped| wrapped.object.get());
            let object_change = match record.event.as_str() {
                "Add" => read_object(file, line, resource, &mut unknown, &mut kubelet_versions)?
                    .map(ObjectChange::Add),
                "Update" => read_object(file, line, resource, &mut unknown, &mut kubelet_versions)?
                    .map(ObjectChange::Update),
                "Delete" => read_deletion(resource, &mut unknown)
                    .map_err(|reason| invalid(format!("resource: {reason}")))?,
                other => return Err(invalid(format!("event: {other:?} is not one of Add, Update, Delete"))),
            };
            changes.extend(object_change.map(|object_change| TimedChange { line, at, object_change }));
        }
        let Some(start) = changes.first().map(|change| change.at) else {
            return Err(ImportError::Empty(file.to_owned()));
        };
        let mut notes = Vec::new();
        if !unknown.is_empty() {
            let kinds: Vec<String> = unknown.iter().map(|(kind, n)| format!("{kind} ({n})")).collect();
            notes.push(format!("skipped, because no plugin uses them: {}", kinds.join(", ")));
        }
        if n_late > 0 {
            notes.push(format!(
                "{n_late} records are out of order; each uses the time of the previous record"
            ));
        }
        // Preexisting objects are listed first. Objects created after the start are changes.
        let is_initial = |change: &TimedChange| match &change.object_change {
            ObjectChange::Add(object) => {
                object.metadata().creation_timestamp < Some(start.truncate_to_second())
            }
            ObjectChange::Update(_) | ObjectChange::Delete(..) => false,
        };
        let n_initial = changes.iter().take_while(|change| is_initial(change)).count();
        let mut objects: BTreeMap<(Kind, NamespacedName), Object> = BTreeMap::new();
        for change in changes.drain(..n_initial) {
            if let ObjectChange::Add(object) = change.object_change {
                objects.insert((object.kind(), object.key()), object);
            }
        }
        let objects = objects.into_values().collect();
        Ok(Self { file: file.to_owned(), objects, kubelet_versions, start, changes, notes })
    }

    /// Applies the changes to a sandbox that holds the initial objects, running scheduling cycles in between.
    ///
    /// # Errors
    /// Returns an error if the sandbox rejects a change.
    pub fn play(&self, sandbox: &mut Sandbox) -> Result<(), ImportError> {
        schedule(sandbox);
        for change in &self.changes {
            if change.at > sandbox.now() {
                sandbox.advance_to(change.at, |sandbox| {
                    schedule(sandbox);
                    true
                });
            }
            let object_change = strip_scheduling_decisions(change.object_change.clone(), sandbox);
            sandbox.change(|api, now| apply_change(api, &object_change, now)).map_err(|reason| {
                let object = match &change.object_change {
                    ObjectChange::Add(object) | ObjectChange::Update(object) => {
                        format!("{} {}", object.kind(), object.key())
                    }
                    ObjectChange::Delete(kind, key) => format!("{kind} {key}"),
                };
                let file = self.file.clone();
                ImportError::Rejected { file, line: change.line, object, reason: Box::new(reason) }
            })?;
            schedule(sandbox);
        }
        Ok(())
    }
}

/// Returns the lines of a file, or the elements of a JSON list, with their line numbers.
fn lines<'t>(file: &str, text: &'t str) -> Result<Vec<(usize, &'t str)>, ImportError> {
    let text = text.trim_start_matches('\u{feff}');
    if !text.trim_start().starts_with('[') {
        let lines = text.lines().enumerate().map(|(index, line)| (index + 1, line));
        return Ok(lines.filter(|(_, line)| !line.trim().is_empty()).collect());
    }
    let elements: Vec<&RawValue> = serde_json::from_str(text).map_err(|error| ImportError::Line {
        file: file.to_owned(),
        line: error.line(),
        reason: error.to_string(),
    })?;
    let (mut line, mut from) = (1, 0);
    let with_line = |element: &'t RawValue| {
        // Each element borrows from `text`, so its address gives its offset.
        let at = element.get().as_ptr() as usize - text.as_ptr() as usize;
        line += text.get(from..at).unwrap_or_default().matches('\n').count();
        from = at;
        (line, element.get())
    };
    Ok(elements.into_iter().map(with_line).collect())
}

fn excerpt(text: &str) -> String {
    let head: String = text.chars().take(EXCERPT_CHARS).collect();
    format!("{head:?}")
}

/// Parses a resource. Returns `None` if its kind is not supported.
fn read_object(
    file: &str,
    line: usize,
    resource: &str,
    unknown: &mut BTreeMap<String, usize>,
    kubelet_versions: &mut BTreeSet<String>,
) -> Result<Option<Object>, ImportError> {
    let source = Source { name: format!("{file}: line {line}: resource"), text: resource.to_owned() };
    let mut loaded = load(&[source]).map_err(ImportError::Resource)?;
    for (kind, n) in loaded.report.unknown {
        *unknown.entry(kind).or_default() += n;
    }
    kubelet_versions.extend(loaded.inventory.kubelet_versions);
    Ok(loaded.objects.pop())
}

/// Parses the identity of a deleted object. Returns `None` if its kind is not supported.
fn read_deletion(
    resource: &str,
    unknown: &mut BTreeMap<String, usize>,
) -> serde_json::Result<Option<ObjectChange>> {
    let identity: Identity = serde_json::from_str(resource)?;
    let kind = Kind::ALL.iter().copied().find(|kind| kind.as_str() == identity.kind);
    let Some(kind) = kind else {
        *unknown.entry(format!("{}/{}", identity.api_version, identity.kind)).or_default() += 1;
        return Ok(None);
    };
    let key = NamespacedName::new(identity.metadata.namespace.as_str(), identity.metadata.name.as_str());
    Ok(Some(ObjectChange::Delete(kind, key)))
}

/// Removes the recorded scheduler's decisions from a change.
fn strip_scheduling_decisions(object_change: ObjectChange, sandbox: &Sandbox) -> ObjectChange {
    let has_profile = |pod: &Pod| sandbox.scheduler().has_profile(&pod.spec.scheduler_name);
    match object_change {
        ObjectChange::Update(Object::Pod(pod)) if has_profile(&pod) => {
            let current = sandbox.api().objects().pods.get(&pod.key());
            let mut pod = Pod::clone(&pod);
            pod.spec.node_name = current.map(|current| current.spec.node_name.clone()).unwrap_or_default();
            pod.status.nominated_node_name =
                current.map(|current| current.status.nominated_node_name.clone()).unwrap_or_default();
            ObjectChange::Update(pod.into())
        }
        other => other,
    }
}

fn apply_change(api: &mut SandboxApi, object_change: &ObjectChange, now: Time) -> Result<(), ApiError> {
    match object_change {
        ObjectChange::Add(object) | ObjectChange::Update(object) => {
            let (kind, key) = (object.kind(), object.key());
            let is_terminating = matches!(object, Object::Pod(pod) if pod.is_terminating());
            let applied = api.apply(object.clone(), now)?;
            let is_already_terminating = api.objects().pods.get(&key).is_none_or(|pod| pod.is_terminating());
            if kind == Kind::Pod && is_terminating && !is_already_terminating && applied != Applied::Ended {
                api.delete_pod(&key, now)?;
            }
        }
        ObjectChange::Delete(kind, key) => {
            // The object may be gone already, because the sandbox terminates pods on its own schedule.
            api.remove(*kind, key);
        }
    }
    Ok(())
}

/// Runs scheduling cycles until no pod can be tried at the current time.
fn schedule(sandbox: &mut Sandbox) {
    let limit = ATTEMPTS_PER_POD * (sandbox.scheduler().n_pending() + 1);
    for _ in 0..limit {
        if !sandbox.step_cycle() {
            break;
        }
    }
}
