//! Decodes manifests and cluster dumps into objects.
//!
//! Accepts the output of `kubectl get -o yaml|json` and handwritten manifests: multi-document YAML, `kind:
//! List`, typed lists, arrays, JSON, concatenated JSON values and kube-scheduler-simulator snapshots. Objects of
//! unsupported kinds are skipped and counted. Every invalid object is reported with its file, document, field
//! and location. This module does no I/O and defaults only the namespace and generated names; admission applies
//! the other defaults.
//!
//! The parsers (`yaml`, `json`) emit events, `tree` builds the value tree of one object at a time, `document`
//! finds the objects of a source, and `object` decodes each into its type through `decode`. Pods share
//! their equal fields through `interner`. The [`Loader`] combines the results of all sources. Configurations
//! and scenarios are built by `tree` too, and [`value`] copies them into owned values.

mod autoscalers;
mod capture_time;
mod coverage;
mod decode;
mod document;
mod dump_ends;
mod error;
mod event;
mod facts;
mod interner;
mod item;
mod json;
mod lifecycle;
pub mod limits;
mod loaded;
mod loader;
mod memo;
mod object;
mod observations;
mod parts;
mod pod_columns;
mod replicas;
mod scalar;
mod schema;
mod template_facts;
mod tree;
mod uids;
pub mod validation;
pub mod value;
mod watched;
mod yaml;

#[cfg(test)]
mod loader_tests;
#[cfg(test)]
mod sharing_tests;
#[cfg(test)]
mod tests;

use std::cell::RefCell;

pub use error::{ManifestError, ManifestErrors, Place, Segment, path_text, printable_text};
pub use event::Syntax;
pub use item::{Join, TypeMeta};
use item::{ReadOptions, Rules, Scrutiny};
pub use loaded::{FoundConfiguration, LoadReport, LoadWarning, Loaded, Origin, Source, WarningKind};
pub use loader::{FileOptions, FileOutcome, LoadOptions, Loader};
pub(crate) use schema::is_pod_field;
pub use watched::{read_last_status, read_preempted_event};

/// Returns every object of the sources in unstructured form, with `apiVersion` and `kind` set, including
/// unsupported kinds.
pub fn unstructured(sources: &[Source]) -> impl Iterator<Item = serde_json::Value> {
    let documents = sources.iter().flat_map(|source| {
        let options = ReadOptions {
            rules: Rules::Lenient,
            default_type: None,
            default_namespace: None,
            retains_unstructured: true,
            scrutiny: Scrutiny::None,
            selector_check: None,
            interner: &RefCell::default(),
            worker: None,
            budget: &limits::DecodeBudget::default(),
        };
        document::read(&source.text, options)
    });
    documents.flat_map(|document| document.unstructured)
}

/// Decodes the body of a request like an object of a manifest.
///
/// # Errors
/// Returns the path of a field that has the wrong type, and what is expected there.
pub fn decode_json(kind: crate::Kind, object: &serde_json::Value) -> serde_json::Result<crate::Object> {
    let mut nodes = Vec::new();
    tree::append_json(object.clone(), 0, &mut nodes);

    crate::Object::deserialize_kind(kind, decode::Decoder::new(&nodes, 0)).map_err(|mut error| {
        error.path.reverse();
        serde::de::Error::custom(format_args!("{}: {error}", path_text(&error.path)))
    })
}

/// Decodes sources that the user named.
///
/// # Errors
/// Returns the syntax and decoding errors of all sources.
pub fn load(sources: &[Source]) -> Result<Loaded, ManifestErrors> {
    Loader::default().load(sources)
}

/// Decodes the sources of a conformance case with a [verbatim](Loader::verbatim) loader.
///
/// # Errors
/// Returns the syntax and decoding errors of all sources.
pub fn load_verbatim(sources: &[Source]) -> Result<Loaded, ManifestErrors> {
    Loader::verbatim().load(sources)
}
