//! Computes the CSI volume handle of an in-tree volume.
//!
//! Follows the `plugins` of csi-translation-lib.

use std::collections::BTreeSet;

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::InTreePlugin;
use super::topology::{BETA_ZONE, ZONE_DELIMITER};
use crate::plugins::helper::volumes::text;
use schedscope_api::label::ZONE;
use schedscope_api::objects::PersistentVolume;

/// The placeholder for an unknown project or zone in a GCE disk handle.
const UNSPECIFIED: &str = "UNSPECIFIED";
/// The PersistentVolume annotation that holds the resource group of an Azure file share.
const RESOURCE_GROUP: &str = "kubernetes.io/azure-file-resource-group";

/// The reason why a volume cannot be translated to CSI. The messages match csi-translation-lib.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TranslationError {
    /// The volume with this name has no in-tree source.
    #[error("could not find in-tree plugin translation logic for {0:?}")]
    NotInTree(String),
    /// This zone of a regional GCE disk is malformed.
    #[error(
        "failed to get region from zones: zone in unexpected format, expected: {{locale}}-{{region}}-{{zone}}, got: {0}"
    )]
    InvalidZone(String),
    /// The zones of a regional GCE disk are in these regions.
    #[error("failed to get region from zones: multiple or no regions gotten from zones, got: {}", go_set(.0))]
    SeveralRegions(BTreeSet<String>),
    /// An Azure file share has no namespace for its secret.
    #[error("could not find a secret namespace in PersistentVolumeSource or ClaimRef")]
    NoSecretNamespace,
    /// An Azure disk has this kind instead of `Managed`.
    #[error("kind({0}) is not supported in csi migration")]
    UnmanagedDisk(String),
    /// An EBS volume ID (first field) contains an invalid percent escape (second field).
    #[error(
        "failed to translate Kubernetes ID to EBS Volume ID Invalid disk name ({0}): parse {0:?}: invalid URL escape {1:?}"
    )]
    InvalidEscape(String, String),
    /// This EBS volume ID is malformed.
    #[error("failed to translate Kubernetes ID to EBS Volume ID Invalid format for AWS volume ({0})")]
    InvalidVolumeId(String),
}

/// Formats a set like a Go map with empty values.
fn go_set(set: &BTreeSet<String>) -> String {
    format!("map[{}]", set.iter().map(|key| format!("{key}:{{}}")).collect::<Vec<_>>().join(" "))
}

/// Returns the handle of an inline volume.
pub(super) fn inline(
    plugin: InTreePlugin,
    source: &Value,
    volume_name: &str,
    namespace: &str,
) -> Result<String, TranslationError> {
    match plugin {
        InTreePlugin::GcePersistentDisk => Ok(gce("zones", UNSPECIFIED, source)),
        InTreePlugin::AzureFile => {
            let namespace = if namespace.is_empty() { "default" } else { namespace };
            Ok(azure_file("", source, volume_name, namespace))
        }
        _ => from_source(plugin, source),
    }
}

/// Returns the handle of a PersistentVolume.
pub(super) fn persistent(
    plugin: InTreePlugin,
    source: &Value,
    volume: &PersistentVolume,
) -> Result<String, TranslationError> {
    match plugin {
        InTreePlugin::GcePersistentDisk => {
            let label = |key: &str| {
                volume.metadata.labels.get(key).map(|value| &**value).filter(|value| !value.is_empty())
            };
            let zones: Vec<&str> =
                label(BETA_ZONE).or_else(|| label(ZONE)).unwrap_or_default().split(ZONE_DELIMITER).collect();
            match zones.as_slice() {
                [] | [""] => Ok(gce("zones", UNSPECIFIED, source)),
                [zone] => Ok(gce("zones", zone, source)),
                _ => Ok(gce("regions", &gce_region(&zones)?, source)),
            }
        }
        InTreePlugin::AzureFile => {
            let explicit = source.get("secretNamespace").and_then(Value::as_str);
            let claim_namespace = volume.spec.claim_ref.as_ref().map(|claim| &*claim.namespace);
            let namespace = explicit.or(claim_namespace).filter(|namespace| !namespace.is_empty());
            let namespace = namespace.ok_or(TranslationError::NoSecretNamespace)?;
            let group = volume.metadata.annotations.get(RESOURCE_GROUP).map_or("", |group| group);
            Ok(azure_file(group, source, &volume.metadata.name, namespace))
        }
        _ => from_source(plugin, source),
    }
}

/// Returns the handle for the plugins whose handle depends only on the volume source.
fn from_source(plugin: InTreePlugin, source: &Value) -> Result<String, TranslationError> {
    match plugin {
        InTreePlugin::AwsElasticBlockStore => aws(text(source, "volumeID")),
        InTreePlugin::AzureDisk => match source.get("kind").and_then(Value::as_str) {
            Some(kind) if !kind.eq_ignore_ascii_case("Managed") => {
                Err(TranslationError::UnmanagedDisk(kind.to_owned()))
            }
            _ => Ok(text(source, "diskURI").to_owned()),
        },
        InTreePlugin::Vsphere => Ok(text(source, "volumePath").to_owned()),
        _ => Ok(text(source, "volumeID").to_owned()),
    }
}

fn gce(scope: &str, location: &str, source: &Value) -> String {
    format!("projects/{UNSPECIFIED}/{scope}/{location}/disks/{}", text(source, "pdName"))
}

/// Returns the region that all zones share, such as `us-east1` for `us-east1-b`.
fn gce_region(zones: &[&str]) -> Result<String, TranslationError> {
    let mut regions = BTreeSet::new();
    for zone in zones {
        let parts: Vec<&str> = zone.split('-').collect();
        let [locale, region, _] = parts.as_slice() else {
            return Err(TranslationError::InvalidZone((*zone).to_owned()));
        };
        regions.insert(format!("{locale}-{region}"));
    }
    if regions.len() > 1 {
        return Err(TranslationError::SeveralRegions(regions));
    }
    Ok(regions.pop_first().unwrap_or_default())
}

/// Extracts the EBS volume ID from `aws://zone/vol-1`, `aws:///vol-1` or `vol-1`.
fn aws(id: &str) -> Result<String, TranslationError> {
    let Some(rest) = id.strip_prefix("aws://") else { return Ok(id.to_owned()) };
    let path = rest.split(['?', '#']).next().unwrap_or_default();
    let path = path.find('/').and_then(|at| path.get(at..)).unwrap_or_default();

    for (at, _) in path.match_indices('%') {
        let escape: Vec<u8> = path.bytes().skip(at).take(3).collect();
        if escape.iter().filter(|byte| byte.is_ascii_hexdigit()).count() != 2 {
            return Err(TranslationError::InvalidEscape(
                id.to_owned(),
                String::from_utf8_lossy(&escape).into_owned(),
            ));
        }
    }

    let path = percent_decode_str(path).decode_utf8_lossy();
    let volume = path.trim_matches('/');
    if volume.starts_with("vol-") && !volume.contains('/') {
        return Ok(volume.to_owned());
    }
    Err(TranslationError::InvalidVolumeId(id.to_owned()))
}

fn azure_file(group: &str, source: &Value, volume_name: &str, namespace: &str) -> String {
    let secret = text(source, "secretName");
    let account = storage_account(secret).unwrap_or(secret);
    format!("{group}#{account}#{}#{volume_name}#{namespace}", text(source, "shareName"))
}

/// Extracts the storage account from a secret name, like the regular expression
/// `azure-storage-account-(.+)-secret`.
fn storage_account(secret: &str) -> Option<&str> {
    const PREFIX: &str = "azure-storage-account-";
    secret.match_indices(PREFIX).find_map(|(at, _)| {
        let rest = secret.get(at + PREFIX.len()..)?.lines().next()?;
        let end = rest.rfind("-secret").filter(|end| *end > 0)?;
        rest.get(..end)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use InTreePlugin::{AwsElasticBlockStore, AzureDisk, AzureFile, GcePersistentDisk, Portworx, Vsphere};
    use schedscope_api::Str;
    use schedscope_api::objects::ObjectReference;

    fn handle(plugin: InTreePlugin, source: &Value, labels: &[(&str, &str)]) -> Result<String, String> {
        let mut volume = PersistentVolume::default();
        volume.metadata.name = Str::from("pv");
        volume.metadata.labels =
            labels.iter().map(|(key, value)| (Str::from(*key), Str::from(*value))).collect();
        let claim = ObjectReference { namespace: Str::from("shop"), ..ObjectReference::default() };
        volume.spec.claim_ref = Some(claim);
        persistent(plugin, source, &volume).map_err(|error| error.to_string())
    }

    fn inline(plugin: InTreePlugin, source: &Value, name: &str, namespace: &str) -> Result<String, String> {
        super::inline(plugin, source, name, namespace).map_err(|error| error.to_string())
    }

    fn ok(text: &str) -> Result<String, String> {
        Ok(text.to_owned())
    }

    #[test]
    fn gce_handle_uses_the_zone_or_region_from_the_labels() {
        let disk = json!({"pdName": "d"});
        let zonal = ok("projects/UNSPECIFIED/zones/us-east1-b/disks/d");
        assert_eq!(handle(GcePersistentDisk, &disk, &[(ZONE, "us-east1-b")]), zonal);
        assert_eq!(handle(GcePersistentDisk, &disk, &[(ZONE, "x"), (BETA_ZONE, "us-east1-b")]), zonal);
        assert_eq!(
            handle(GcePersistentDisk, &disk, &[(ZONE, "us-east1-b__us-east1-c")]),
            ok("projects/UNSPECIFIED/regions/us-east1/disks/d")
        );
        let unknown = ok("projects/UNSPECIFIED/zones/UNSPECIFIED/disks/d");
        assert_eq!(handle(GcePersistentDisk, &disk, &[]), unknown);
        assert_eq!(inline(GcePersistentDisk, &disk, "v", "shop"), unknown);
        assert_eq!(
            handle(GcePersistentDisk, &disk, &[(ZONE, "us-west1-a__us-east1-b")]),
            Err("failed to get region from zones: multiple or no regions gotten from zones, got: map[us-east1:{} us-west1:{}]".to_owned())
        );
        assert!(
            handle(GcePersistentDisk, &disk, &[(ZONE, "a__b")]).is_err_and(|text| text.ends_with("got: a"))
        );
    }

    #[test]
    fn ebs_handle_is_the_volume_id_without_the_zone() {
        let id = |id: &str| inline(AwsElasticBlockStore, &json!({"volumeID": id}), "v", "shop");
        for same in ["aws://us-east-1a/vol-1", "aws:///vol-1", "vol-1", "aws://us-east-1a/vol%2D1/"] {
            assert_eq!(id(same), ok("vol-1"), "{same}");
        }
        assert_eq!(id("disk-1"), ok("disk-1"), "a bare ID is not validated");
        assert_eq!(
            id("aws:///disk-1"),
            Err("failed to translate Kubernetes ID to EBS Volume ID Invalid format for AWS volume (aws:///disk-1)".to_owned())
        );
        assert!(id("aws:///vol-1/2").is_err());
        assert!(id("aws:///vol-%zz").is_err_and(|text| text.ends_with("invalid URL escape \"%zz\"")));
    }

    #[test]
    fn azure_disk_must_be_managed() {
        let disk = |kind: &str| handle(AzureDisk, &json!({"diskURI": "/subscriptions/x", "kind": kind}), &[]);
        assert_eq!(disk("managed"), ok("/subscriptions/x"));
        assert_eq!(disk("Dedicated"), Err("kind(Dedicated) is not supported in csi migration".to_owned()));
        assert_eq!(handle(AzureDisk, &json!({"diskURI": "u"}), &[]), ok("u"));
    }

    #[test]
    fn azure_file_handle_contains_account_share_volume_and_namespace() {
        let share = json!({"secretName": "azure-storage-account-acc-secret", "shareName": "s"});
        assert_eq!(handle(AzureFile, &share, &[]), ok("#acc#s#pv#shop"));
        assert_eq!(inline(AzureFile, &share, "v", ""), ok("#acc#s#v#default"));
        let other = json!({"secretName": "mine", "shareName": "s", "secretNamespace": "vault"});
        assert_eq!(handle(AzureFile, &other, &[]), ok("#mine#s#pv#vault"));
        assert_eq!(storage_account("x-azure-storage-account-a-secret-b-secret-c"), Some("a-secret-b"));
        assert_eq!(storage_account("azure-storage-account--secret"), None);
    }

    #[test]
    fn other_plugins_take_the_handle_from_the_volume_source() {
        assert_eq!(handle(Portworx, &json!({"volumeID": "p"}), &[]), ok("p"));
        assert_eq!(handle(InTreePlugin::Cinder, &json!({"volumeID": "c"}), &[]), ok("c"));
        assert_eq!(inline(Vsphere, &json!({"volumePath": "[ds] x"}), "v", "shop"), ok("[ds] x"));
    }
}
