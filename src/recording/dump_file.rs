//! Writes a dump of a cluster as YAML, and removes the credentials that a dump in memory may still have.

use std::io::{self, Write};

use serde_json::{Value, json};

use schedscope_api::dump::{ClusterDump, DUMP_END_FIELD, DUMP_FIELD, DumpMetadata};
use schedscope_scheduler::config::view::yaml_documents;

use crate::mask::mask_volume_handle;
use crate::placeholders::Placeholders;

/// Where a single file has the `ClusterDump` object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetadataPlace {
    /// Among the other objects.
    Item,
    /// In a field of a `List`, so that kubectl can apply the file.
    ListField,
}

/// Writes one YAML document for each object.
///
/// Any prefix of such a file is valid YAML too, so the first document announces a last one that marks the end.
///
/// # Errors
/// Returns an error if an object is not JSON, or writing fails.
pub fn write_yaml(dump: &ClusterDump, place: MetadataPlace, out: &mut dyn Write) -> io::Result<()> {
    let mut write =
        |object: Value| write!(out, "---\n{}", yaml_documents([object]).map_err(io::Error::other)?);

    let metadata = DumpMetadata { has_end_marker: true, ..dump.metadata.clone() }.to_manifest();
    write(match place {
        MetadataPlace::Item => metadata,
        MetadataPlace::ListField => {
            json!({"apiVersion": "v1", "kind": "List", "items": [], DUMP_FIELD: metadata})
        }
    })?;

    for item in dump.lists.iter().flat_map(|list| &list.items) {
        write(serde_json::from_str(item)?)?;
    }
    write(json!({"apiVersion": "v1", "kind": "List", "items": [], DUMP_END_FIELD: true}))
}

/// Masks the credentials in the handles of volumes. Unlike other secrets, they cannot be removed from each object alone,
/// because handles that differ must still differ.
///
/// # Errors
/// Returns an error if an object is not JSON.
pub fn mask_volume_handles(dump: &mut ClusterDump) -> serde_json::Result<()> {
    let mut placeholders = Placeholders::default();
    let items = dump.lists.iter_mut().flat_map(|list| &mut list.items);

    for item in items.filter(|item| item.contains("\"volumeHandle\"")) {
        let mut object: Value = serde_json::from_str(item)?;
        if let Some(Value::String(handle)) = object.pointer_mut("/spec/csi/volumeHandle")
            && let Some(masked) = mask_volume_handle(handle, &mut placeholders)
        {
            *handle = masked;
            *item = object.to_string();
        }
    }
    Ok(())
}
