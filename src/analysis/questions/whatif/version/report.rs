//! The result of an upgrade rehearsal, and its verdict.

use std::sync::Arc;

use schedscope_api::SelectedVersion;
use schedscope_api::objects::Pod;
use schedscope_scheduler::config::GateDifference;

use super::decision::{DecisionChange, ReleaseDecision};
use crate::warnings::{Checked, Warnings};

/// The answer to whether an upgrade is safe for scheduling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum VersionVerdict {
    /// The target's kube-scheduler does not start with the configuration or the feature gates.
    Rejected,
    /// A pod becomes Pending, or preempts pods that it does not preempt now.
    Unsafe,
    /// The answer depends on a release, a scheduler or objects that are not simulated.
    Unknown,
    /// No pod is worse off.
    Safe,
}

impl VersionVerdict {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// The situation in which a pod is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum PodRole {
    /// The pod is Pending, and both releases evaluate it on the same cluster state.
    Pending,
    /// The pod is running, and both releases evaluate it as if it alone were recreated.
    Recreated,
    /// The pod is Pending, and its outcome changes because earlier pods are scheduled differently.
    Indirect,
    /// The pod is running, and both releases evaluate its deferred resize.
    Resized,
}

impl PodRole {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// A pod for which the releases decide differently.
#[derive(Clone, Debug)]
pub struct VersionFinding {
    /// The pod.
    pub pod: Arc<Pod>,
    /// The situation in which the decisions differ.
    pub role: PodRole,
    /// How they differ.
    pub change: DecisionChange,
    /// The decision of the current release.
    pub before: ReleaseDecision,
    /// The decision of the target release.
    pub after: ReleaseDecision,
    /// The differences that together make the current release decide like the target. Empty if none were found.
    pub causes: Vec<GateDifference>,
}

/// A setting with which the target's kube-scheduler does not start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectedSetting {
    /// Where the setting is: a file, a flag or a scheduler pod.
    pub source: String,
    /// kube-scheduler's error.
    pub message: String,
}

/// The result of an upgrade rehearsal.
#[derive(Clone, Debug)]
pub struct VersionReport {
    /// The cluster's version.
    pub current: SelectedVersion,
    /// The version that it is compared with.
    pub target: SelectedVersion,
    /// The settings that the target rejects. Pods are compared without rejected gates, and not at all if the
    /// configuration cannot be loaded or the other gates cannot be simulated.
    pub rejected: Vec<RejectedSetting>,
    /// Number of pods that were compared.
    pub n_compared: usize,
    /// Number of running pods that were not compared because another replica was.
    pub n_skipped_replicas: usize,
    /// The most severe difference of each pod, sorted by severity and name.
    pub findings: Vec<VersionFinding>,
    /// Why the result may not hold in the cluster.
    pub warnings: Warnings,
}

impl VersionReport {
    /// Returns whether the upgrade is safe, or `None` if that is inconclusive.
    pub fn passes(&self) -> Option<bool> {
        Checked::new(self.verdict() == VersionVerdict::Safe, &self.warnings).verdict()
    }

    /// Returns the first verdict that applies, unless there is evidence against what it depends on.
    pub fn verdict(&self) -> VersionVerdict {
        let simulated = if !self.rejected.is_empty() {
            VersionVerdict::Rejected
        } else if self.findings.iter().any(|finding| finding.change.is_harmful()) {
            VersionVerdict::Unsafe
        } else {
            VersionVerdict::Safe
        };
        Checked::new(simulated, &self.warnings).verdict().unwrap_or(VersionVerdict::Unknown)
    }
}
