//! The limits that follow from the parts of the input and of the configuration that are left out.

use std::collections::BTreeSet;

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;

use super::Limit;

/// Returns the limits of an answer which states that these pods get a node.
pub(crate) fn of_placing<'a>(
    inventory: &Inventory,
    pods: impl IntoIterator<Item = &'a Pod>,
) -> BTreeSet<Limit> {
    let omissions = &inventory.omissions;
    let mut limits = BTreeSet::new();

    for pod in pods {
        let rejecting = |names: &[String]| {
            Vec::from_iter(names.iter().filter(|it| omissions.can_reject(it, pod)).cloned())
        };
        limits.extend(rejecting(&inventory.omitted_plugins).into_iter().map(Limit::OmittedPlugin));
        limits.extend(rejecting(&inventory.omitted_extenders).into_iter().map(Limit::OmittedExtender));
        limits.extend(omissions.unread_configuration.clone().map(Limit::UnreadConfiguration));
    }
    limits
}

/// Returns the limits of an answer which depends on all objects.
pub(crate) fn of_objects(inventory: &Inventory) -> impl Iterator<Item = Limit> {
    let unreadable = inventory.skipped_objects.iter().filter(|object| object.kind.is_empty());
    unreadable.map(|object| Limit::SkippedFile(object.file.clone()))
}
