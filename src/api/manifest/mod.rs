//! Decodes manifests and cluster dumps into objects.
//!
//! Accepts the output of `kubectl get -o yaml|json` and handwritten manifests: multi-document YAML, `kind:
//! List`, typed lists, JSON, concatenated JSON values and kube-scheduler-simulator snapshots. Objects of
//! unsupported kinds are skipped and counted. Every invalid object is reported with its file, document, field
//! and location, and nothing is loaded in that case. This module does no I/O and defaults only the namespace;
//! admission applies the other defaults.
//!
//! The parsers (`yaml`, `json`) emit events, `tree` builds the value tree of one object at a time, and
//! `decode` deserializes that tree into the object's type.

mod decode;
mod document;
mod error;
pub mod event;
pub mod json;
pub mod scalar;
mod tree;
pub mod yaml;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::workloads::ControllerObject;
use super::{Kind, NamespacedName, Object};
use document::DocumentProblem;
pub use error::{ManifestError, ManifestErrors, Place, Segment, path_text, printable_text};

/// Maximum number of warnings stored. Further warnings are only counted.
const MAX_WARNINGS: usize = 20;

/// A named input, such as a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The name used in error messages.
    pub name: String,
    /// The contents.
    pub text: String,
}

/// The source location of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The index of the source in the list of loaded sources.
    pub source: usize,
    /// The 1-based document number.
    pub document: usize,
    /// The byte offset at which the object starts.
    pub offset: usize,
}

/// The result of loading sources.
#[derive(Clone, Debug, Default)]
pub struct Loaded {
    /// The objects, in source order. Each is unique by kind, namespace and name.
    pub objects: Vec<Object>,
    /// The origin of each entry of `objects`.
    pub origins: Vec<Origin>,
    /// Counts and warnings.
    pub report: LoadReport,
    /// Workloads and node groups for the simulated controllers. Kinds that no plugin uses are also counted as
    /// skipped in the report (see [`LoadReport::mark_controller_kinds_used`]).
    pub controller_objects: Vec<ControllerObject>,
    /// Errors in the objects for the simulated controllers. They are ignored if the controllers are disabled.
    pub controller_object_errors: ManifestErrors,
}

/// Counts and warnings from loading sources.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct LoadReport {
    /// Number of sources.
    pub sources: usize,
    /// Number of non-empty documents.
    pub documents: usize,
    /// Number of objects by kind.
    pub objects: BTreeMap<Kind, usize>,
    /// Number of skipped objects of unsupported kinds, by `apiVersion/kind`.
    pub unknown: BTreeMap<String, usize>,
    /// Number of loaded pods in a terminal phase, which the scheduler ignores.
    pub finished_pods: usize,
    /// The first 20 warnings.
    pub warnings: Vec<String>,
    /// Total number of warnings, including those not stored.
    pub warnings_total: usize,
}

impl LoadReport {
    fn warn(&mut self, warning: impl FnOnce() -> String) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(warning());
        }
        self.warnings_total += 1;
    }

    /// Returns one line for each notice to show the user: skipped kinds, finished pods and warnings.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.unknown.is_empty() {
            let kinds: Vec<String> =
                self.unknown.iter().map(|(kind, count)| format!("{kind} ({count})")).collect();
            notes.push(format!("skipped, because no plugin uses them: {}", kinds.join(", ")));
        }
        if self.finished_pods > 0 {
            notes.push(format!("skipped, because they have terminated: Pod ({})", self.finished_pods));
        }
        notes.extend(self.warnings.iter().cloned());
        if self.warnings_total > self.warnings.len() {
            notes.push(format!("and {} more warnings", self.warnings_total - self.warnings.len()));
        }
        notes
    }

    /// Removes the kinds that the simulated controllers use from the skipped kinds. Call this when the
    /// controllers are enabled.
    pub fn mark_controller_kinds_used(&mut self) {
        self.unknown.retain(|kind, _| {
            let (version, kind) = kind.rsplit_once('/').unwrap_or(("", kind));
            super::workloads::ControllerObjectKind::find(version, kind).is_none()
        });
    }
}

impl Origin {
    /// Creates an error for an object that was decoded but failed later validation. The error points at the
    /// field, or at the object if the field is not in the source.
    pub fn error(
        &self,
        sources: &[Source],
        kind: Kind,
        key: &NamespacedName,
        path: &[Segment],
        reason: String,
    ) -> ManifestError {
        let source = sources.get(self.source);
        let place = source.map(|source| {
            let offset = document::locate(&source.text, self.offset, path).unwrap_or(self.offset);
            Place::find(&source.text, offset)
        });
        ManifestError {
            source: source.map(|source| source.name.clone()).unwrap_or_default(),
            document: self.document,
            object: format!("{kind} {key}"),
            path: path_text(path),
            reason,
            place,
        }
    }
}

/// Formats an object reference as `Pod default/web`.
fn object_text(object: &Object) -> String {
    format!("{} {}", object.kind(), object.key())
}

/// Returns every object of the sources in unstructured form, with `apiVersion` and `kind` set, including
/// unsupported kinds.
pub fn unstructured(sources: &[Source]) -> impl Iterator<Item = serde_json::Value> {
    let documents = sources.iter().flat_map(|source| document::read(&source.text, true));
    documents.flat_map(|document| document.unstructured.unwrap_or_default())
}

/// Decodes all sources.
///
/// # Errors
/// Returns the syntax and decoding errors of all sources.
pub fn load(sources: &[Source]) -> Result<Loaded, ManifestErrors> {
    let mut loaded = Loaded::default();
    let mut errors = ManifestErrors::default();
    let mut positions: FxHashMap<(Kind, NamespacedName), usize> = FxHashMap::default();
    for (index, source) in sources.iter().enumerate() {
        loaded.report.sources += 1;
        for document in document::read(&source.text, false) {
            loaded.report.documents += 1;
            let to_error = |problem: DocumentProblem| ManifestError {
                source: source.name.clone(),
                document: document.number,
                object: problem.object,
                path: path_text(&problem.path),
                reason: problem.reason,
                place: Some(Place::find(&source.text, problem.offset)),
            };
            for problem in document.problems {
                errors.add(|| to_error(problem));
            }
            for problem in document.controller_object_problems {
                loaded.controller_object_errors.add(|| to_error(problem));
            }
            loaded.controller_objects.extend(document.controller_objects);
            if document.has_configuration {
                loaded.report.warn(|| {
                    format!(
                        "{}: its schedulerConfig is not read; `schedscope import` uses it, or pass it with --config",
                        source.name
                    )
                });
            }
            for (kind, count) in document.unknown {
                *loaded.report.unknown.entry(kind).or_default() += count;
            }
            for found in document.objects {
                let origin = Origin { source: index, document: document.number, offset: found.offset };
                if found.namespace_dropped {
                    loaded.report.warn(|| {
                        format!(
                            "{}: {} is cluster-scoped; its metadata.namespace is ignored",
                            source.name,
                            object_text(&found.object)
                        )
                    });
                }
                add(&mut loaded, &mut positions, found.object, origin, source);
            }
        }
    }
    let is_finished = |object: &&Object| matches!(object, Object::Pod(pod) if pod.is_terminal());
    loaded.report.finished_pods = loaded.objects.iter().filter(is_finished).count();
    if errors.total > 0 { Err(errors) } else { Ok(loaded) }
}

/// Adds an object. A duplicate replaces the earlier object at the same index.
fn add(
    loaded: &mut Loaded,
    positions: &mut FxHashMap<(Kind, NamespacedName), usize>,
    object: Object,
    origin: Origin,
    source: &Source,
) {
    let position = *positions.entry((object.kind(), object.key())).or_insert(loaded.objects.len());
    match (loaded.objects.get_mut(position), loaded.origins.get_mut(position)) {
        (Some(earlier), Some(earlier_origin)) => {
            loaded.report.warn(|| {
                format!(
                    "{}: document {}: {} is a duplicate; the later definition is used",
                    source.name,
                    origin.document,
                    object_text(&object)
                )
            });
            *earlier = object;
            *earlier_origin = origin;
        }
        _ => {
            *loaded.report.objects.entry(object.kind()).or_default() += 1;
            loaded.objects.push(object);
            loaded.origins.push(origin);
        }
    }
}
