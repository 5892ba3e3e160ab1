//! The part of an [`Inventory`] that a header stores, so that a recording answers as its source does, or says what it lacks.
//!
//! None of it is an input of the scheduler, so it changes no digest.

mod events;
mod node_groups;
mod status;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use schedscope_api::inventory::{Approximation, Coverage, Inventory};
use schedscope_api::omissions::{Omissions, UnreadConfiguration};
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Str};

use status::RecordedStatus;

/// What the recorded objects cover, what their cluster reported, and how the configuration differs from the cluster's.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RecordedInventory {
    /// The coverage of the source, which may have had more kinds than the recording.
    kinds: BTreeMap<Str, Coverage>,
    omitted_plugins: Vec<String>,
    omitted_extenders: Vec<String>,
    #[serde(skip_serializing_if = "Omissions::is_empty")]
    omissions: Omissions,
    approximations: BTreeMap<Str, Approximation>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    handwritten: bool,
    /// `None` if the source had only a scheduler's watches, or if the recording is redacted.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Box<RecordedStatus>>,
}

impl RecordedInventory {
    /// Returns `None` if the recorded objects are the whole cluster, or have not been listed yet.
    pub fn of(inventory: &Inventory) -> Option<Self> {
        let has_coverage = |coverage| inventory.kinds.values().any(|it| *it == coverage);
        if inventory.has_only_watches
            && has_coverage(Coverage::Unavailable)
            && !has_coverage(Coverage::Listed)
        {
            return None;
        }

        let has_more_than_objects = inventory.is_snapshot
            || has_workloads(inventory)
            || inventory.invalid_objects.values().any(|it| it.is_decisive)
            || !inventory.omitted_plugins.is_empty()
            || !inventory.omitted_extenders.is_empty()
            || !inventory.skipped_objects.is_empty()
            || !inventory.pod_webhooks.is_empty()
            || !inventory.admission_policies.is_empty()
            || !inventory.autoscaling.groups.is_empty();
        has_more_than_objects.then(|| Self {
            kinds: inventory.kinds.clone(),
            omitted_plugins: inventory.omitted_plugins.clone(),
            omitted_extenders: inventory.omitted_extenders.clone(),
            omissions: inventory.omissions.clone(),
            approximations: inventory.approximations.clone(),
            handwritten: !inventory.is_snapshot,
            status: (!inventory.has_only_watches).then(|| Box::new(RecordedStatus::of(inventory))),
        })
    }

    /// `is_observed` is whether the source was a scheduler's watches, and not a sandbox.
    pub(crate) fn to_inventory(&self, is_observed: bool) -> Inventory {
        let Self {
            kinds,
            omitted_plugins,
            omitted_extenders,
            omissions,
            approximations,
            handwritten,
            status,
        } = self.clone();
        let mut inventory = Inventory {
            is_snapshot: !handwritten,
            has_only_watches: status.is_none(),
            kinds,
            omitted_plugins,
            omitted_extenders,
            omissions,
            approximations,
            ..status.map(|status| status.into_inventory()).unwrap_or_default()
        };

        if inventory.has_only_watches {
            inventory.kinds.retain(|kind, _| is_recorded(kind));
        } else if has_workloads(&inventory) {
            let lost = WorkloadKind::ALL.iter().map(|kind| kind.as_str()).filter(|kind| !is_recorded(kind));
            inventory.kinds.extend(lost.map(|kind| (kind.into(), Coverage::NotRead)));
        }

        // A sandbox passes the objects of admission to its scheduler too.
        if !is_observed {
            for kind in Kind::ALL {
                inventory.kinds.entry(kind.as_str().into()).or_insert(Coverage::Absent);
            }
        }
        inventory
    }

    /// Removes the status, and the names of namespaces, custom kinds, extenders and schedulers.
    pub(crate) fn redact(&mut self) {
        for kind in self.status.take().into_iter().flat_map(|status| status.incomplete_kinds()) {
            self.kinds.insert(kind, Coverage::Unavailable);
        }

        self.kinds.retain(|kind, _| is_recorded(kind));
        for coverage in self.kinds.values_mut() {
            if matches!(coverage, Coverage::Namespaces(_)) {
                *coverage = Coverage::Unavailable;
            }
        }

        self.omitted_extenders = (0..self.omitted_extenders.len()).map(redacted_extender_url).collect();
        self.omissions.reach.clear();
        if let Some(unread) = &mut self.omissions.unread_configuration {
            *unread = UnreadConfiguration {
                pod: "kube-system/kube-scheduler".to_owned(),
                path: "its file".to_owned(),
            };
        }
        self.approximations.retain(|scheduler, _| &**scheduler == "default-scheduler");
        for approximation in self.approximations.values_mut() {
            if let Approximation::Substitute(profile) = approximation {
                *profile = "redacted".into();
            }
        }
    }
}

/// Returns the pseudonym of the extender with this index, which is the same in a configuration and in a warning.
pub(crate) fn redacted_extender_url(index: usize) -> String {
    format!("http://extender-{index}")
}

fn is_recorded(kind: &str) -> bool {
    Kind::ALL.iter().any(|it| it.as_str() == kind)
}

fn has_workloads(inventory: &Inventory) -> bool {
    WorkloadKind::ALL.iter().any(|kind| *inventory.coverage(kind.as_str()) != Coverage::Absent)
}
