//! The warnings about a cluster as a whole, which need no simulation.

use std::collections::BTreeSet;

use schedscope_api::inventory::Inventory;
use schedscope_api::{Kind, ObjectStore};

use super::invalid_objects;
use super::list::{Warnings, WarningsBuilder};
use super::unread::Unwatched;
use super::warning::{Severity, WarningSubject};
use crate::cluster::gaps::{GapEvidence, Gaps};

/// Returns the warnings about a cluster as it was loaded, regardless of any query. Reads every pod once.
pub fn cluster_warnings(objects: &ObjectStore, inventory: &Inventory) -> Warnings {
    let mut builder = WarningsBuilder::default();
    for (kind, evidence) in Gaps::find(objects, inventory, &BTreeSet::new()).iter() {
        let is_class =
            matches!(kind, Kind::PriorityClass | Kind::RuntimeClass | Kind::StorageClass | Kind::DeviceClass);
        let severity = match evidence {
            GapEvidence::Absent => continue,
            // Only new pods and claims need their class.
            GapEvidence::Dangling { .. } if is_class => Severity::Note,
            _ if evidence.is_strong() => Severity::Warning,
            _ => Severity::Note,
        };
        builder.add_general(severity, WarningSubject::Missing(kind, evidence.clone()));
    }

    builder.add_omissions(inventory);
    invalid_objects::add(&mut builder, inventory, None);
    for (scheduler, approximation) in &inventory.approximations {
        builder.add_approximation(scheduler, approximation, None);
    }
    if !inventory.not_simulated.is_empty() {
        let severity = if inventory.is_snapshot { Severity::Note } else { Severity::Warning };
        builder.add_general(
            severity,
            WarningSubject::NotSimulated(inventory.not_simulated.keys().cloned().collect()),
        );
    }

    builder.finish()
}

/// Returns the warnings that the source has not read the workloads. There are none if it has.
pub(crate) fn unread_workloads(inventory: &Inventory) -> Warnings {
    let mut builder = WarningsBuilder::default();
    builder.add_unread(&BTreeSet::from([Unwatched::Workloads]), inventory);
    builder.finish()
}
