//! The codes of warnings in JSON output.

use serde::Serialize;

/// The kind of a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, strum::IntoStaticStr, strum::VariantNames)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum WarningCode {
    /// The cluster's scheduler has reached another verdict.
    VerdictDisagrees,
    /// A watch was interrupted.
    WatchOutage,
    /// The input lacks a kind that the answer needs.
    KindMissing,
    /// The user may not list a kind.
    KindForbidden,
    /// The API server did not return a kind.
    KindUnavailable,
    /// The source does not read a kind.
    KindNotRead,
    /// The input has a kind only for some namespaces.
    NamespacesMissing,
    /// Objects could not be loaded.
    ObjectsSkipped,
    /// The API server would reject an object.
    ObjectInvalid,
    /// A setting or a manifest is not used.
    InputIgnored,
    /// A step of a scenario failed.
    StepFailed,
    /// The input does not state how long some pods run.
    RunTimeUnknown,
    /// The recording is incomplete.
    RecordingTruncated,
    /// The input has no object of a kind that can matter.
    KindAbsent,
    /// Files of the input could not be read.
    FilesUnreadable,
    /// Pods use a scheduler that has no profile.
    SchedulerNotEvaluated,
    /// The cluster uses something that is not simulated.
    NotSimulated,
    /// Configured plugins are not available.
    PluginsOmitted,
    /// Configured extenders are not called.
    ExtendersOmitted,
    /// An extender rejects nodes.
    ExtenderRejects,
    /// A profile only approximates a scheduler.
    ProfileApproximate,
    /// Workloads are inferred from their pods.
    OwnersInferred,
    /// Another Kubernetes version is simulated.
    VersionUnsupported,
    /// A setting has no effect.
    SettingUnused,
    /// The configuration of a scheduler in the cluster is not trusted.
    SchedulerUntrusted,
    /// The input has evidence against an assumption.
    AssumptionDoubted,
}
