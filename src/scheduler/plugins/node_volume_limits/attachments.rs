//! An index of VolumeAttachments by node. It covers volumes that are or will be attached, even if no pod
//! there uses them.
//!
//! Follows `getNodeVolumeAttachmentInfo` and its index by node in `plugins/nodevolumelimits/csi.go`.

use std::collections::{BTreeMap, BTreeSet};

use super::usage::{Volumes, unique_name};
use crate::plugins::helper::listers;
use schedscope_api::objects::VolumeAttachment;
use schedscope_api::{NamespacedName, Object, ObjectStore, Str};

/// The names of all VolumeAttachments, by node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Attachments {
    by_node: BTreeMap<Str, BTreeSet<NamespacedName>>,
}

impl Attachments {
    /// Returns the volumes attached to the node. Skips attachments without an attacher or a PV name, and
    /// those whose PV is missing or not a CSI volume.
    pub(super) fn volumes(&self, node: &Str, objects: &ObjectStore) -> Volumes {
        let keys = self.by_node.get(node).into_iter().flatten();
        keys.filter_map(|key| {
            let spec = &objects.volume_attachments.get(key)?.spec;
            let volume = listers::volume(objects, spec.source.persistent_volume_name.as_ref()?).ok()?;
            let handle = &volume.spec.csi.as_ref()?.volume_handle;
            let driver = Some(&spec.attacher).filter(|driver| !driver.is_empty())?;
            Some((unique_name(driver, handle), driver.clone()))
        })
        .collect()
    }

    /// Returns the PV names in the node's attachments, whether or not the PVs exist.
    pub(super) fn volume_names<'a>(
        &self,
        node: &Str,
        objects: &'a ObjectStore,
    ) -> impl Iterator<Item = &'a Str> {
        let keys = self.by_node.get(node).into_iter().flatten();
        keys.filter_map(|key| {
            objects.volume_attachments.get(key)?.spec.source.persistent_volume_name.as_ref()
        })
    }

    /// Returns the nodes that have more than `n` attachments.
    pub(super) fn nodes_above(&self, n: usize) -> impl Iterator<Item = &Str> {
        self.by_node.iter().filter(move |(_, keys)| keys.len() > n).map(|(node, _)| node)
    }

    /// Returns the number of nodes with attachments.
    pub(super) fn len(&self) -> usize {
        self.by_node.len()
    }

    /// Applies a VolumeAttachment add, update or delete. Other kinds are ignored.
    pub(super) fn changed(&mut self, old: Option<&Object>, new: Option<&Object>) {
        if let Some(Object::VolumeAttachment(attachment)) = old {
            self.remove(attachment);
        }
        if let Some(Object::VolumeAttachment(attachment)) = new {
            let keys = self.by_node.entry(attachment.spec.node_name.clone()).or_default();
            keys.insert(attachment.metadata.key());
        }
    }

    fn remove(&mut self, attachment: &VolumeAttachment) {
        let node = &attachment.spec.node_name;
        if let Some(keys) = self.by_node.get_mut(node) {
            keys.remove(&attachment.metadata.key());
            if keys.is_empty() {
                self.by_node.remove(node);
            }
        }
    }
}
