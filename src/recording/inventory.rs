//! The part of an [`Inventory`] that a header stores, so that an answer from a recording can warn about what is missing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use schedscope_api::inventory::{Approximation, Coverage, Inventory};
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Str};

/// What the recorded objects cover, and how the configuration differs from the cluster's.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RecordedInventory {
    kinds: BTreeMap<Str, RecordedCoverage>,
    omitted_plugins: Vec<String>,
    omitted_extenders: Vec<String>,
    approximations: BTreeMap<Str, RecordedApproximation>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
struct RecordedCoverage(#[serde(with = "CoverageFormat")] Coverage);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Coverage", rename_all = "camelCase")]
enum CoverageFormat {
    Absent,
    Present,
    Listed,
    Namespaces(BTreeSet<Str>),
    Forbidden,
    Unavailable,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
struct RecordedApproximation(#[serde(with = "ApproximationFormat")] Approximation);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Approximation", rename_all = "camelCase")]
enum ApproximationFormat {
    Preset(Str),
    Substitute(Str),
}

impl RecordedInventory {
    /// Returns `None` for objects that were not read from a cluster, or have not been listed yet.
    pub fn of(inventory: &Inventory) -> Option<Self> {
        let kinds = inventory.kinds.iter();
        let approximations = inventory.approximations.iter();
        let is_listing = inventory.kinds.values().any(|it| *it == Coverage::Unavailable)
            && !inventory.kinds.values().any(|it| *it == Coverage::Listed);
        (inventory.is_snapshot && !is_listing).then(|| Self {
            kinds: kinds.map(|(kind, it)| (kind.clone(), RecordedCoverage(it.clone()))).collect(),
            omitted_plugins: inventory.omitted_plugins.clone(),
            omitted_extenders: inventory.omitted_extenders.clone(),
            approximations: approximations
                .map(|(name, it)| (name.clone(), RecordedApproximation(it.clone())))
                .collect(),
        })
    }

    pub(crate) fn to_inventory(&self) -> Inventory {
        Inventory {
            is_snapshot: true,
            kinds: self.kinds.iter().map(|(kind, it)| (kind.clone(), it.0.clone())).collect(),
            omitted_plugins: self.omitted_plugins.clone(),
            omitted_extenders: self.omitted_extenders.clone(),
            approximations: self
                .approximations
                .iter()
                .map(|(name, it)| (name.clone(), it.0.clone()))
                .collect(),
            ..Inventory::default()
        }
    }

    /// Removes the names of namespaces, custom kinds, extenders and schedulers.
    pub(crate) fn redact(&mut self) {
        let is_built_in = |kind: &str| {
            Kind::ALL.iter().any(|it| it.as_str() == kind) || WorkloadKind::from_name(kind).is_some()
        };
        self.kinds.retain(|kind, _| is_built_in(kind));
        for RecordedCoverage(coverage) in self.kinds.values_mut() {
            if matches!(coverage, Coverage::Namespaces(_)) {
                *coverage = Coverage::Unavailable;
            }
        }
        self.omitted_extenders.fill("redacted".to_owned());
        self.approximations.retain(|scheduler, _| &**scheduler == "default-scheduler");
        for RecordedApproximation(approximation) in self.approximations.values_mut() {
            if let Approximation::Substitute(profile) = approximation {
                *profile = "redacted".into();
            }
        }
    }
}
