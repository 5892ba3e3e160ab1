//! The rules for volumes, their claims and classes, and the objects of CSI drivers.

use super::cursor::Cursor;
use super::metadata::LABELS_AND_ANNOTATIONS;
use super::report::Report;
use super::resources::{not_negative, positive};
use super::rule::Check::{ExactlyOne, Format, OneOf, Unique, With};
use super::rule::{DNS_LABEL, DNS_SUBDOMAIN, DRIVER_NAME, LABEL_KEY, NOT_NEGATIVE, Rule, Table};
use super::rule::{always, nullable, optional, required, whole};
use crate::label::key_errors;
use crate::manifest::schema;

const ACCESS_MODES: Rule = required(
    "accessModes",
    &[
        OneOf(&["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"]),
        With(single_pod_access),
    ],
);
const CLASS: Rule = optional("storageClassName", &[DNS_SUBDOMAIN]);
const VOLUME_MODE: Rule = nullable("volumeMode", &[OneOf(&["Block", "Filesystem"])]);

pub(super) const RULES: Table = &[
    ("core.Volume", &[required("name", &[DNS_LABEL]), whole(&[With(pod_volume_source)])]),
    ("core.EphemeralVolumeSource", &[required("volumeClaimTemplate", &[])]),
    ("core.AWSElasticBlockStoreVolumeSource", &[required("volumeID", &[])]),
    ("core.GCEPersistentDiskVolumeSource", &[required("pdName", &[])]),
    ("core.HostPathVolumeSource", &[required("path", &[])]),
    ("core.LocalVolumeSource", &[required("path", &[])]),
    ("core.CSIVolumeSource", &[required("driver", DRIVER_NAME)]),
    ("core.CSIPersistentVolumeSource", &[required("driver", DRIVER_NAME), required("volumeHandle", &[])]),
    (
        "core.PersistentVolumeClaimTemplate",
        &[optional("metadata", &[LABELS_AND_ANNOTATIONS]), always("spec", &[])],
    ),
    ("core.PersistentVolumeClaim", &[always("spec", &[])]),
    (
        "core.PersistentVolumeClaimSpec",
        &[
            ACCESS_MODES,
            CLASS,
            VOLUME_MODE,
            optional("volumeAttributesClassName", &[DNS_SUBDOMAIN]),
            always(
                "resources",
                &[With(|resources, report| positive(resources.at("requests.storage"), report))],
            ),
        ],
    ),
    ("core.PersistentVolume", &[always("spec", &[])]),
    (
        "core.PersistentVolumeSpec",
        &[
            ACCESS_MODES,
            CLASS,
            VOLUME_MODE,
            nullable("volumeAttributesClassName", &[DNS_SUBDOMAIN]),
            required("capacity", &[With(volume_capacity)]),
            optional("persistentVolumeReclaimPolicy", &[OneOf(&["Delete", "Recycle", "Retain"])]),
            whole(&[With(persistent_volume_source)]),
        ],
    ),
    ("core.VolumeNodeAffinity", &[required("required", &[])]),
    (
        "storage.StorageClass",
        &[
            required("provisioner", &[Format(|name| key_errors(&name.to_lowercase()))]),
            optional("reclaimPolicy", &[OneOf(&["Delete", "Retain"])]),
            nullable("volumeBindingMode", &[OneOf(&["Immediate", "WaitForFirstConsumer"])]),
        ],
    ),
    ("core.TopologySelectorTerm", &[required("matchLabelExpressions", &[Unique("key")])]),
    (
        "core.TopologySelectorLabelRequirement",
        &[always("key", &[LABEL_KEY]), required("values", &[Unique("")])],
    ),
    ("storage.CSINodeSpec", &[optional("drivers", &[Unique("name")])]),
    (
        "storage.CSINodeDriver",
        &[
            required("name", DRIVER_NAME),
            required("nodeID", &[]),
            optional("topologyKeys", &[LABEL_KEY, Unique("")]),
        ],
    ),
    ("storage.VolumeNodeResources", &[optional("count", &[NOT_NEGATIVE])]),
    (
        "storage.CSIStorageCapacity",
        &[always("storageClassName", &[DNS_SUBDOMAIN]), optional("capacity", &[With(not_negative)])],
    ),
    ("storage.VolumeAttachment", &[always("spec", &[])]),
    (
        "storage.VolumeAttachmentSpec",
        &[
            required("attacher", DRIVER_NAME),
            always("nodeName", &[DNS_SUBDOMAIN]),
            always("source", &[ExactlyOne(&["inlineVolumeSpec", "persistentVolumeName"])]),
        ],
    ),
    ("storage.VolumeAttachmentSource", &[optional("persistentVolumeName", &[DNS_SUBDOMAIN])]),
];

fn single_pod_access(modes: Cursor<'_>, report: &mut Report) {
    let n_exclusive = modes.items().filter(|mode| mode.text() == "ReadWriteOncePod").count();
    if (1..modes.count()).contains(&n_exclusive) {
        report.forbidden(modes, "may not use ReadWriteOncePod with other access modes");
    }
}

fn volume_capacity(capacity: Cursor<'_>, report: &mut Report) {
    match capacity.entries().find(|(name, _)| *name != "storage") {
        Some((name, _)) => report.unsupported(capacity, name, &["storage"]),
        None => positive(capacity.get("storage"), report),
    }
}

/// Reports every source of a volume but the first. Returns whether it has one.
fn single_source(volume: Cursor<'_>, type_name: &str, report: &mut Report) -> bool {
    let fields = schema::fields_of(type_name);
    let is_source =
        |name| schema::find(fields, name).and_then(|it| it.child).is_some_and(|it| it.ends_with("Source"));
    let mut sources = volume.entries().filter(|(name, value)| value.exists() && is_source(name));

    let has_source = sources.next().is_some();
    sources.for_each(|(_, source)| report.forbidden(source, "may not specify more than 1 volume type"));
    has_source
}

/// Validates the source of a pod's volume. A volume without a source is valid, and defaults to `emptyDir`.
fn pod_volume_source(volume: Cursor<'_>, report: &mut Report) {
    single_source(volume, "core.v1.Volume", report);

    // A StatefulSet replaces the volume that has the name of a claim template.
    let claim = volume.get("persistentVolumeClaim");
    let mut templates = volume.root().at("spec.volumeClaimTemplates").items();
    if claim.exists()
        && !claim.get("claimName").is_set()
        && !templates.any(|it| it.at("metadata.name").text() == volume.get("name").text())
    {
        report.required(claim.get("claimName"), "");
    }
}

fn persistent_volume_source(spec: Cursor<'_>, report: &mut Report) {
    if !single_source(spec, "core.v1.PersistentVolumeSpec", report) {
        report.required(spec, "must specify a volume type");
    }
    if spec.get("local").exists() && !spec.get("nodeAffinity").exists() {
        report.required(spec.get("nodeAffinity"), "Local volume requires node affinity");
    }
}
