//! Resolves the CSI volumes that a pod uses.
//!
//! Follows `filterAttachableVolumes` and what it calls in `plugins/nodevolumelimits/csi.go`.

use std::collections::BTreeMap;

use crate::plugins::helper::csi_translation::{
    CsiSource, InTreePlugin, TranslationError, inline_to_csi, persistent_to_csi,
};
use crate::plugins::helper::volumes::{EPHEMERAL, PERSISTENT_VOLUME_CLAIM, Volume, text};
use crate::plugins::helper::{ephemeral, listers, volumes};
use schedscope_api::objects::{CSINode, MIGRATED_PLUGINS_ANNOTATION, PersistentVolumeClaim, Pod};
use schedscope_api::{ObjectStore, Str};

/// The driver of each volume, by the volume's unique name: driver and handle.
pub(super) type Volumes = BTreeMap<String, Str>;

/// The prefix of the placeholder handle of a volume that is not yet provisioned.
const PLACEHOLDER_PREFIX: &str = "<claim>-";

/// Returns the claim in a placeholder handle, or `None` for a real handle.
pub(super) fn placeholder_claim(handle: &str) -> Option<&str> {
    handle.strip_prefix(PLACEHOLDER_PREFIX)
}

/// An error resolving the volumes of a pod.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum VolumeError {
    #[error("PersistentVolumeClaim had no name")]
    UnnamedClaim,
    #[error("looking up PVC {namespace}/{name}: {source}")]
    ClaimNotFound { namespace: Str, name: String, source: listers::NotFound },
    #[error(transparent)]
    NotOwner(#[from] ephemeral::NotOwner),
    #[error("converting volume({volume}) from inline to csi: {source}")]
    Translation { volume: String, source: TranslationError },
}

pub(super) fn translate_inline(pod: &Pod, volume: &Volume) -> Result<CsiSource, VolumeError> {
    inline_to_csi(volume, &pod.metadata.namespace)
        .map_err(|source| VolumeError::Translation { volume: volumes::name(volume).to_owned(), source })
}

/// A pod volume that may count toward a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CountedVolume<'a> {
    /// A PVC, by name.
    Claim(&'a str),
    /// A generic ephemeral volume.
    Ephemeral,
    /// An inline volume of an in-tree plugin.
    Inline(InTreePlugin),
}

impl<'a> CountedVolume<'a> {
    /// Classifies a volume, or returns `None` if it never counts. A PVC source takes precedence over all
    /// others.
    pub(super) fn of(volume: &'a Volume) -> Option<Self> {
        let sources = volume.iter().filter(|(_, source)| !source.is_null());
        sources
            .filter_map(|(field, source)| match field.as_str() {
                PERSISTENT_VOLUME_CLAIM => Some(Self::Claim(text(source, "claimName"))),
                EPHEMERAL => Some(Self::Ephemeral),
                field => InTreePlugin::by_field(field).map(Self::Inline),
            })
            .min()
    }
}

/// The in-tree volumes that count as volumes of their CSI driver on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Migration {
    /// None, because the node has no `CSINode`.
    None,
    /// Those of every migrated plugin but Portworx.
    WithoutPortworx,
    /// Those of every migrated plugin.
    All,
}

impl Migration {
    /// Returns the migration of a node. If `portworx_is_opt_in` is set, the `CSINode` must list that plugin.
    pub(super) fn of(csi_node: Option<&CSINode>, portworx_is_opt_in: bool) -> Self {
        let Some(csi_node) = csi_node else { return Self::None };
        let lists_portworx = || {
            let listed = csi_node.metadata.annotations.get(MIGRATED_PLUGINS_ANNOTATION);
            listed.is_some_and(|list| list.split(',').any(|name| name == InTreePlugin::Portworx.name()))
        };
        if portworx_is_opt_in && !lists_portworx() { Self::WithoutPortworx } else { Self::All }
    }
}

/// The context for resolving volumes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lookup<'a> {
    pub(super) objects: &'a ObjectStore,
    pub(super) migration: Migration,
}

impl Lookup<'_> {
    /// Adds the volumes of the incoming pod. All of its claims must exist.
    pub(super) fn add_new(self, pod: &Pod, volumes: &mut Volumes) -> Result<(), VolumeError> {
        self.add(pod, volumes, true)
    }

    /// Adds the volumes of a pod on the node, skipping claims that do not exist.
    pub(super) fn add_existing(self, pod: &Pod, volumes: &mut Volumes) -> Result<(), VolumeError> {
        self.add(pod, volumes, false)
    }

    /// Returns the driver of the incoming pod's first volume that `is_wanted` accepts.
    pub(super) fn first_driver(
        self,
        pod: &Pod,
        is_wanted: impl Fn(&Str) -> bool,
    ) -> Result<Option<Str>, VolumeError> {
        let mut first = None;
        self.for_each(pod, true, |driver, _| {
            if first.is_none() && is_wanted(&driver) {
                first = Some(driver);
            }
        })?;
        Ok(first)
    }

    fn add(self, pod: &Pod, volumes: &mut Volumes, is_new: bool) -> Result<(), VolumeError> {
        self.for_each(pod, is_new, |driver, handle| _ = volumes.insert(unique_name(&driver, &handle), driver))
    }

    /// Calls `visit` with the driver and the handle of each volume that counts, in the pod's order.
    fn for_each(
        self,
        pod: &Pod,
        is_new: bool,
        mut visit: impl FnMut(Str, String),
    ) -> Result<(), VolumeError> {
        for volume in &pod.spec.volumes {
            let found = match CountedVolume::of(volume) {
                Some(CountedVolume::Inline(plugin)) if self.is_migrated(plugin) => {
                    let source = translate_inline(pod, volume)?;
                    Some((Str::from(source.driver), source.volume_handle))
                }
                None | Some(CountedVolume::Inline(_)) => None,
                Some(CountedVolume::Claim(name)) => {
                    self.claim(pod, name, is_new)?.and_then(|claim| self.driver_and_handle(claim))
                }
                Some(CountedVolume::Ephemeral) => {
                    let name = ephemeral::claim_name(pod, volumes::name(volume));
                    let Some(claim) = self.claim(pod, &name, is_new)? else { continue };
                    ephemeral::check_is_for_pod(pod, claim)?;
                    self.driver_and_handle(claim)
                }
            };

            if let Some((driver, handle)) = found {
                visit(driver, handle);
            }
        }
        Ok(())
    }

    fn claim(
        &self,
        pod: &Pod,
        name: &str,
        is_new: bool,
    ) -> Result<Option<&PersistentVolumeClaim>, VolumeError> {
        if name.is_empty() {
            return Err(VolumeError::UnnamedClaim);
        }

        let namespace = &pod.metadata.namespace;
        match listers::claim(self.objects, namespace, name) {
            Ok(claim) => Ok(Some(claim)),
            Err(source) if is_new => Err(VolumeError::ClaimNotFound {
                namespace: namespace.clone(),
                name: name.to_owned(),
                source,
            }),
            Err(_) => Ok(None),
        }
    }

    /// Whether the plugin is migrated to its CSI driver on this node (`isCSIMigrationOn`).
    const fn is_migrated(self, plugin: InTreePlugin) -> bool {
        match (self.migration, plugin) {
            (Migration::None, _) | (Migration::WithoutPortworx, InTreePlugin::Portworx) => false,
            (Migration::WithoutPortworx | Migration::All, _) => plugin.is_migrated(),
        }
    }

    /// Returns the driver and handle of a claim's volume, or `None` if it does not count.
    fn driver_and_handle(self, claim: &PersistentVolumeClaim) -> Option<(Str, String)> {
        let name = &claim.spec.volume_name;
        // A referenced volume that does not exist may have been deleted or not been created yet.
        let volume = if name.is_empty() { None } else { listers::volume(self.objects, name).ok() };
        let Some(volume) = volume else { return self.provisioner_and_handle(claim) };
        let (driver, handle) = match &volume.spec.csi {
            Some(csi) => (csi.driver.clone(), csi.volume_handle.to_string()),
            None => {
                InTreePlugin::of_persistent(volume).filter(|plugin| self.is_migrated(*plugin))?;
                let source = persistent_to_csi(volume).ok()?.source;
                (Str::from(source.driver), source.volume_handle)
            }
        };
        (!driver.is_empty() && !handle.is_empty()).then_some((driver, handle))
    }

    /// Returns the driver that will provision the claim's volume, and a placeholder handle.
    fn provisioner_and_handle(self, claim: &PersistentVolumeClaim) -> Option<(Str, String)> {
        let class = listers::class(self.objects, claim.class()).ok()?;
        let driver = match InTreePlugin::by_name(&class.provisioner) {
            Some(plugin) if self.is_migrated(plugin) => Str::from(plugin.driver()),
            Some(_) => return None,
            None => class.provisioner.clone(),
        };
        // Upstream uses a random prefix, so that the handle cannot collide with a real one.
        let handle = format!("{PLACEHOLDER_PREFIX}{}/{}", claim.metadata.namespace, claim.metadata.name);
        (!driver.is_empty()).then_some((driver, handle))
    }
}

/// Returns `driver/handle` (`getVolumeUniqueName`).
pub(super) fn unique_name(driver: &str, handle: &str) -> String {
    format!("{driver}/{handle}")
}
