//! One warning: its subject, its stable code and its text.

use schedscope_api::fact::Outage;
use schedscope_api::inventory::{Approximation, IgnoredInput, InputPart, UnusedSetting, WorkloadWithoutPods};
use schedscope_api::omissions::UnreadConfiguration;
use schedscope_api::{Kind, NamespacedName, SelectedVersion, Str};
use schedscope_scheduler::config::{Behavior, NotEvaluated, Release};

use super::code::WarningCode;
use super::doubted_assumption::DoubtedAssumption;
use super::features::Feature;
use super::ignored;
use super::invalid_objects::InvalidObjects;
use super::unknown_value::UnknownValue;
use super::unread::Unread;
use crate::cluster::gaps::GapEvidence;
use crate::cluster::recorded::VerdictDifference;
use crate::limits::Limit;
use crate::wording::{counted, listed};

/// Maximum number of names in a sentence.
const N_NAMES: usize = 3;

/// How much a warning matters for an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The verdict depends on something that is missing or not simulated.
    Inconclusive,
    /// A part of the answer may be wrong.
    Warning,
    /// Something may be missing that would change the answer.
    Note,
    /// A note about something that affects only scores, or limits that are rarely reached.
    Detail,
}

/// How missing objects can change the outcome of pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GapEffect {
    /// The pods are unschedulable in the simulation, but may fit in the cluster.
    MayFit,
    /// The pods fit in the simulation, but may not in the cluster.
    MayNotFit,
    /// The outcome may change in either direction, or only its details.
    MayDiffer,
}

/// A likely reason for a disagreement with the cluster's scheduler.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LikelyReason {
    /// The message counts a different number of nodes than the input has.
    NodeCount {
        /// The number in the message.
        recorded: usize,
        /// The number in the input.
        loaded: usize,
    },
    /// This node was created or became ready after the message.
    NewerNode(Str),
    /// Objects of a kind are missing.
    Missing(Kind, GapEvidence),
    /// The message has this reason, which no in-tree plugin reports.
    UnknownReason(String),
    /// Like `UnknownReason`, and the simulation omits an extender.
    OmittedExtender(String),
    /// The cluster changed after the message, or its scheduler has another configuration.
    ChangeOrConfiguration,
}

/// What a warning is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WarningSubject {
    /// The simulation disagrees with the cluster's scheduler.
    Disagreement(VerdictDifference, Vec<LikelyReason>),
    /// The objects are older than the time of the question.
    Outage(Outage),
    /// An API server would refuse objects of the input.
    Invalid(InvalidObjects),
    /// A part of the user's files has no effect.
    Ignored(IgnoredInput),
    /// The input has evidence against an assumption of the simulation.
    Assumption(DoubtedAssumption),
    /// Objects of a kind are missing.
    Missing(Kind, GapEvidence),
    /// The source has not read kinds that no scheduler watches.
    Unread(Unread),
    /// These files are skipped, or could not be parsed to their end, so objects of any kind may be missing.
    UnreadableFiles(Vec<String>),
    /// These handwritten files are invalid or not rendered, so their workloads are missing or differ.
    UnappliedFiles(Vec<String>),
    /// No profile has this scheduler name.
    NotEvaluated(NotEvaluated),
    /// Objects of these types, as `apiVersion/kind`, may create pods but are not simulated.
    NotSimulated(Vec<String>),
    /// Pods use a feature for which the simulation lacks the gates.
    UnsimulatedFeature(Feature),
    /// A strategy or a policy has a value that is not simulated.
    UnknownValue(UnknownValue),
    /// These plugins of the configuration do not run.
    OmittedPlugins(Vec<String>),
    /// These extenders of the configuration are not called.
    OmittedExtenders(Vec<String>),
    /// The cluster's scheduler has a configuration that is not in the input.
    UnreadConfiguration(UnreadConfiguration),
    /// Something else that is not simulated can overturn the answer.
    Limit(Limit),
    /// The plugins accept a pod, and the extenders that were called do not. Holds the scheduler's message.
    ExtenderRejects(String),
    /// The profile with this scheduler name only approximates the cluster's scheduler.
    Approximate(Str, Approximation),
    /// The input has no objects of these kinds, and the cluster may have none either.
    Absent(Vec<Kind>),
    /// Owners of these kinds are not in the input and are inferred from their pods.
    InferredOwners(Vec<String>),
    /// The version is outside the supported range, so the nearest release is simulated.
    UnsupportedVersion(SelectedVersion),
    /// The patch release is newer than the simulated one, which lacks a fix that other minor versions received.
    UnknownPatch(SelectedVersion, Behavior),
    /// The cluster's control plane has a setting that the simulation does not use.
    UnusedSetting(UnusedSetting),
    /// These pods and ConfigMaps resemble a scheduler, but a tenant may have created them.
    UntrustedSchedulers(Vec<String>),
}

impl WarningSubject {
    /// Returns the severity of the warning for a verdict that holds whatever the input lacks. The warning then makes
    /// the answer inconclusive only if it puts the loaded objects themselves in doubt.
    pub(super) fn when_certain(&self, severity: Severity) -> Severity {
        if self.doubts_objects() { severity } else { severity.max(Severity::Warning) }
    }

    /// Returns whether even the objects that the input has may differ from those of the cluster.
    pub(super) const fn doubts_objects(&self) -> bool {
        matches!(
            self,
            Self::Outage(_)
                | Self::Invalid(_)
                | Self::Ignored(IgnoredInput { part: InputPart::InitialList, .. })
        )
    }
}

/// A reason why an answer may be wrong.
///
/// Its texts contain names from the input, so the caller must sanitize them before printing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Warning {
    /// How much the warning matters.
    pub severity: Severity,
    /// What the warning is about.
    pub subject: WarningSubject,
    /// How the outcome of `pods` can change.
    pub effect: GapEffect,
    /// The affected pods of the answer, sorted. Empty if the warning is about the answer as a whole.
    pub pods: Vec<NamespacedName>,
    /// Whether the input is a recording of a cluster's watches, to which no dump or configuration can be added.
    pub is_observed: bool,
}

impl Warning {
    /// Returns the stable code.
    pub const fn code(&self) -> WarningCode {
        match &self.subject {
            WarningSubject::Disagreement(..) => WarningCode::VerdictDisagrees,
            WarningSubject::Outage(_) => WarningCode::WatchOutage,
            WarningSubject::Invalid(_) => WarningCode::ObjectInvalid,
            WarningSubject::Ignored(ignored) => ignored::code(ignored.part),
            WarningSubject::Assumption(_) => WarningCode::AssumptionDoubted,
            WarningSubject::Unread(unread) => unread.code(),
            WarningSubject::Missing(_, GapEvidence::Forbidden) => WarningCode::KindForbidden,
            WarningSubject::Missing(_, GapEvidence::Unavailable) => WarningCode::KindUnavailable,
            WarningSubject::Missing(_, GapEvidence::Namespaces { .. } | GapEvidence::FewNamespaces(_)) => {
                WarningCode::NamespacesMissing
            }
            WarningSubject::Missing(_, GapEvidence::Skipped { .. }) => WarningCode::ObjectsSkipped,
            WarningSubject::Missing(..) => WarningCode::KindMissing,
            WarningSubject::UnreadableFiles(_) => WarningCode::FilesUnreadable,
            WarningSubject::NotEvaluated(_) => WarningCode::SchedulerNotEvaluated,
            WarningSubject::NotSimulated(_)
            | WarningSubject::Limit(_)
            | WarningSubject::UnappliedFiles(_)
            | WarningSubject::UnknownValue(_)
            | WarningSubject::UnsimulatedFeature(_) => WarningCode::NotSimulated,
            WarningSubject::OmittedPlugins(_) => WarningCode::PluginsOmitted,
            WarningSubject::OmittedExtenders(_) => WarningCode::ExtendersOmitted,
            WarningSubject::ExtenderRejects(_) => WarningCode::ExtenderRejects,
            WarningSubject::Approximate(..) => WarningCode::ProfileApproximate,
            WarningSubject::Absent(_) => WarningCode::KindAbsent,
            WarningSubject::InferredOwners(_) => WarningCode::OwnersInferred,
            WarningSubject::UnknownPatch(..) | WarningSubject::UnsupportedVersion(_) => {
                WarningCode::VersionUnsupported
            }
            WarningSubject::UnusedSetting(_) | WarningSubject::UnreadConfiguration(_) => {
                WarningCode::SettingUnused
            }
            WarningSubject::UntrustedSchedulers(_) => WarningCode::SchedulerUntrusted,
        }
    }

    /// Returns the names of the kinds that the warning is about.
    pub fn kinds(&self) -> Vec<&str> {
        match &self.subject {
            WarningSubject::InferredOwners(kinds) | WarningSubject::NotSimulated(kinds) => {
                kinds.iter().map(|kind| kind.rsplit('/').next().unwrap_or_default()).collect()
            }
            WarningSubject::Unread(unread) => unread.kinds.iter().map(|it| it.kind).collect(),
            _ => self.missing_kinds().into_iter().map(Kind::as_str).collect(),
        }
    }

    fn missing_kinds(&self) -> Vec<Kind> {
        match &self.subject {
            WarningSubject::Missing(kind, _) => vec![*kind],
            WarningSubject::Absent(kinds) => kinds.clone(),
            WarningSubject::Assumption(doubt) if doubt.is_about_missing_pods() => vec![Kind::Pod],
            WarningSubject::Disagreement(_, reasons) => {
                let kind = |reason: &LikelyReason| match reason {
                    LikelyReason::Missing(kind, _) => Some(*kind),
                    LikelyReason::NodeCount { recorded, loaded } if recorded > loaded => Some(Kind::Node),
                    _ => None,
                };
                reasons.iter().filter_map(kind).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns a few words for a header, such as `PersistentVolumeClaims missing`.
    pub fn summary(&self) -> String {
        match &self.subject {
            WarningSubject::Disagreement(..) => "the cluster's scheduler disagrees".to_owned(),
            WarningSubject::Outage(_) => "the state is stale".to_owned(),
            WarningSubject::Assumption(doubt) => doubt.summary().to_owned(),
            WarningSubject::Unread(unread) => unread.summary(),
            WarningSubject::Invalid(invalid) => invalid.summary(),
            WarningSubject::Ignored(ignored) => ignored::summary(ignored),
            WarningSubject::Missing(kind, evidence) => {
                let state = match evidence {
                    GapEvidence::Forbidden => "forbidden",
                    GapEvidence::Unavailable => "unavailable",
                    GapEvidence::Namespaces { .. } | GapEvidence::FewNamespaces(_) => {
                        "of some namespaces only"
                    }
                    GapEvidence::Skipped { .. } => "skipped",
                    _ => "missing",
                };
                format!("{} {state}", plural(kind.as_str()))
            }
            WarningSubject::UnreadableFiles(files) => format!("{} unreadable", counted(files.len(), "file")),
            WarningSubject::UnappliedFiles(files) => format!("{} not applied", counted(files.len(), "file")),
            WarningSubject::NotEvaluated(reason) => {
                format!("scheduler {} not evaluated", reason.scheduler_name)
            }
            WarningSubject::NotSimulated(_) => format!("{} not simulated", listed(&self.kinds(), 2)),
            WarningSubject::OmittedPlugins(plugins) => {
                format!("{} omitted", counted(plugins.len(), "plugin"))
            }
            WarningSubject::UnreadConfiguration(_) => "scheduler configuration not read".to_owned(),
            WarningSubject::Limit(limit) => limit.row().summary.to_owned(),
            WarningSubject::ExtenderRejects(_) => "no node passes the extenders".to_owned(),
            WarningSubject::OmittedExtenders(extenders) => {
                format!("{} omitted", counted(extenders.len(), "extender"))
            }
            WarningSubject::UnsimulatedFeature(feature) => format!("{} not simulated", feature.name()),
            WarningSubject::UnknownValue(value) => format!("{} not simulated", value.path),
            WarningSubject::UnknownPatch(selected, _) => {
                format!("{} may have a fix", selected.cluster.version)
            }
            WarningSubject::Approximate(..) => "approximate profile".to_owned(),
            WarningSubject::Absent(kinds) => format!("{} absent", counted(kinds.len(), "kind")),
            WarningSubject::InferredOwners(_) => "owners inferred".to_owned(),
            WarningSubject::UnusedSetting(
                UnusedSetting::FeatureGates { .. } | UnusedSetting::UnsupportedGates(_),
            ) => "feature gates differ".to_owned(),
            WarningSubject::UnusedSetting(UnusedSetting::EmulatedVersion { .. }) => {
                "emulated version not simulated".to_owned()
            }
            WarningSubject::UnusedSetting(UnusedSetting::ServerVersion(_)) => {
                "conflicting versions".to_owned()
            }
            WarningSubject::UntrustedSchedulers(_) => "scheduler configuration not used".to_owned(),
            WarningSubject::UnsupportedVersion(SelectedVersion { cluster, release }) => {
                format!(
                    "Kubernetes {} simulated as {}",
                    cluster.version.without_patch(),
                    release.without_patch()
                )
            }
        }
    }

    /// Returns what is wrong and what that changes, in full sentences.
    pub fn message(&self) -> String {
        let pods = listed(&self.pods.iter().map(ToString::to_string).collect::<Vec<_>>(), N_NAMES);

        match &self.subject {
            WarningSubject::Disagreement(difference, reasons) => {
                let ours = match difference {
                    VerdictDifference::Fits => "the simulation finds a node",
                    VerdictDifference::Preempts => "the simulation finds victims to preempt",
                    VerdictDifference::Reasons => "the simulation finds different reasons",
                    VerdictDifference::NodeCount => "the simulation has a different number of nodes",
                };
                let reasons: Vec<String> = reasons.iter().map(reason_clause).collect();
                format!(
                    "The cluster's scheduler rejected {pods}, but {ours}. Likely reason: {}.",
                    reasons.join("; ")
                )
            }
            WarningSubject::Outage(outage) => format!(
                "The state at this time is unknown: the watch has a gap {outage}. The objects are from before it."
            ),
            WarningSubject::Assumption(doubt) => doubt.message(),
            WarningSubject::Unread(unread) => unread.message(),
            WarningSubject::Invalid(invalid) => invalid.message(),
            WarningSubject::Ignored(ignored) => ignored::message(ignored),
            WarningSubject::Missing(kind, evidence) => {
                let consequence = match self.effect {
                    _ if self.pods.is_empty() => String::new(),
                    GapEffect::MayFit => format!(": {pods} may fit in the cluster"),
                    GapEffect::MayNotFit => format!(": {pods} may not fit in the cluster"),
                    GapEffect::MayDiffer => format!(" for {pods}"),
                };
                let clause = evidence_clause(*kind, evidence);
                let state = if self.severity >= Severity::Note { "may be" } else { "is" };
                format!(
                    "The input {state} incomplete: {clause}. This affects {}{consequence}.",
                    purpose(*kind)
                )
            }
            WarningSubject::UnreadableFiles(files) => {
                format!(
                    "Objects of any kind may be missing, because not all of {} is loaded.",
                    listed(files, N_NAMES)
                )
            }
            WarningSubject::UnappliedFiles(files) => format!(
                "Not applied: {}. Pods that these files would create or change are not part of the result.",
                listed(files, N_NAMES)
            ),
            WarningSubject::NotEvaluated(reason) => format!("Not evaluated: {pods}: {reason}"),
            WarningSubject::UnsimulatedFeature(feature) => format!(
                "The simulation lacks feature gates for {}, so the cluster may decide otherwise for {pods}.",
                feature.name()
            ),
            WarningSubject::UnusedSetting(UnusedSetting::UnsupportedGates(gates)) => {
                format!("{gates} is not simulated for this Kubernetes version, so the default is used.")
            }
            WarningSubject::UnknownValue(value) => {
                format!("The {value} is not simulated for this Kubernetes version.")
            }
            WarningSubject::UnknownPatch(SelectedVersion { cluster, release }, fix) => format!(
                "{} is simulated as {release}, but may have the fix {fix}, which other minor versions received.",
                cluster.version
            ),
            WarningSubject::NotSimulated(types) => format!(
                "Not simulated: {}. Pods that these objects would create are not part of the result.",
                listed(types, 6)
            ),
            WarningSubject::OmittedPlugins(plugins) => format!(
                "Plugins omitted from the configuration: {}. The cluster's scheduler may reject or prefer other nodes.",
                plugins.join(", ")
            ),
            WarningSubject::UnreadConfiguration(UnreadConfiguration { pod, .. }) => {
                format!(
                    "The configuration of the scheduler {pod} could not be read, so the default is assumed."
                )
            }
            WarningSubject::Limit(limit) => limit.to_string(),
            WarningSubject::ExtenderRejects(message) => {
                format!("The nodes that pass the plugins do not pass the extenders: {message}")
            }
            WarningSubject::OmittedExtenders(extenders) => format!(
                "Extenders omitted from the configuration: {}. The cluster's scheduler may reject or prefer other nodes.",
                extenders.join(", ")
            ),
            WarningSubject::Approximate(scheduler, Approximation::Preset(preset)) => format!(
                "The preset {preset} for the scheduler {scheduler} is approximate. The cluster's scheduler may select other nodes."
            ),
            WarningSubject::Approximate(scheduler, Approximation::Substitute(profile)) => format!(
                "The scheduler {scheduler} is approximated by the profile {profile}. Its own rules are not evaluated."
            ),
            WarningSubject::Absent(kinds) => {
                let names: Vec<String> = kinds.iter().map(|kind| plural(kind.as_str())).collect();
                let mut purposes: Vec<&str> = Vec::new();
                for purpose in kinds.iter().map(|kind| purpose(*kind)) {
                    if !purposes.contains(&purpose) {
                        purposes.push(purpose);
                    }
                }
                let names = listed(&names, usize::MAX);
                let purposes = listed(&purposes, usize::MAX);
                format!("{names} are not in the input. If the cluster has any, they affect {purposes}.")
            }
            WarningSubject::UnsupportedVersion(SelectedVersion { cluster, release }) => {
                let minor = |release: Option<Release>| release.unwrap_or_default().version().without_patch();
                format!(
                    "Kubernetes {} is outside the supported range, {} to {}. The scheduler of {release} is simulated \
                     instead, and its decisions and messages may differ.",
                    cluster.version,
                    minor(Release::all().next()),
                    minor(Release::all().next_back()),
                )
            }
            WarningSubject::UnusedSetting(UnusedSetting::FeatureGates { pod, .. }) => {
                format!("The scheduler {pod} has other feature gates, so its decisions may differ.")
            }
            WarningSubject::UnusedSetting(UnusedSetting::EmulatedVersion { pod, version }) => format!(
                "The {} emulates version {version}. Emulation is not simulated, so the cluster's decisions may differ.",
                pod.as_ref().map_or_else(|| "API server".to_owned(), |pod| format!("scheduler {pod}"))
            ),
            WarningSubject::UnusedSetting(UnusedSetting::ServerVersion(version)) => {
                format!("The input has more than one server version, and {version} is not used.")
            }
            WarningSubject::UntrustedSchedulers(objects) => format!(
                "Scheduler settings outside kube-system are not used, because a tenant can create them: {}.",
                listed(objects, N_NAMES)
            ),
            WarningSubject::InferredOwners(kinds) => {
                let kinds: Vec<String> = kinds.iter().map(|kind| plural(kind)).collect();
                format!(
                    "The owners of {pods} are not in the input ({}). They are inferred from their pods.",
                    kinds.join(", ")
                )
            }
        }
    }

    /// Returns what to do about the warning, if anything can be done.
    pub fn remedy(&self) -> Option<String> {
        let kinds = self.missing_kinds();
        let resources = || {
            let mut names: Vec<&str> = Vec::new();
            for kind in kinds.iter().flat_map(|kind| std::iter::once(kind).chain(companions(*kind))) {
                if !names.contains(&kind.resource()) {
                    names.push(kind.resource());
                }
            }
            names.join(",")
        };

        Some(match &self.subject {
            WarningSubject::Disagreement(..) if self.is_observed => {
                "The cluster's message may be older than this state. The explain command reports the rejection on \
                 the state of its time."
                    .to_owned()
            }
            WarningSubject::Assumption(doubt) => doubt.remedy().to_owned(),
            WarningSubject::Unread(unread) => unread.remedy(),
            WarningSubject::UnknownValue(value) => format!(
                "The known values are {}. Check that the cluster accepts this one: kubectl apply --dry-run=server",
                listed(value.known, usize::MAX)
            ),
            WarningSubject::UnreadConfiguration(unread) => format!("Pass a copy of {} with --config.", unread.path),
            WarningSubject::UnknownPatch(..) => "Check the release notes of that version.".to_owned(),
            WarningSubject::Missing(kind, GapEvidence::Forbidden) => {
                format!(
                    "Use credentials for which this succeeds: kubectl auth can-i list {} -A",
                    kind.resource()
                )
            }
            WarningSubject::Missing(_, GapEvidence::Skipped { .. }) | WarningSubject::UnreadableFiles(_) => {
                "Correct the input; --strict prints each error.".to_owned()
            }
            WarningSubject::UnappliedFiles(_) => {
                "Correct invalid workloads, and pass the output of helm template or kubectl kustomize instead of its sources.".to_owned()
            }
            WarningSubject::UnusedSetting(UnusedSetting::FeatureGates { gates, .. }) => {
                format!("Use them with --feature-gates={gates}")
            }
            WarningSubject::UnusedSetting(UnusedSetting::EmulatedVersion { .. }) => {
                "Set the feature gates of that version with --feature-gates.".to_owned()
            }
            WarningSubject::UnusedSetting(UnusedSetting::ServerVersion(_)) => {
                "Check that all files are from one cluster, and remove the outdated version.".to_owned()
            }
            WarningSubject::UntrustedSchedulers(_) => {
                "If they are those of a scheduler of this cluster, pass its ConfigMap with --config.".to_owned()
            }
            WarningSubject::UnsimulatedFeature(feature) => format!(
                "Pass the scheduler's --feature-gates, such as {}. If they are not simulated, rely on the pod's Events.",
                feature.usual_gates()
            ),
            WarningSubject::NotSimulated(_) => "Add the pods or workloads that they create to the input.".to_owned(),
            WarningSubject::Disagreement(VerdictDifference::Fits, reasons)
                if reasons.contains(&LikelyReason::ChangeOrConfiguration) =>
            {
                "The scheduler retries the pod within 6 minutes. After that, create a new dump, and specify its \
                 configuration with --config. If the disagreement remains, the scheduler's cache may be stale, \
                 which a restart of kube-scheduler clears."
                    .to_owned()
            }
            WarningSubject::Disagreement(_, reasons)
                if reasons.iter().any(|reason| matches!(reason, LikelyReason::OmittedExtender(_))) =>
            {
                "Rely on the cluster's message, and check the log of the extender.".to_owned()
            }
            WarningSubject::Disagreement(..) if kinds.is_empty() => {
                "Create a new dump, and specify the scheduler's configuration with --config.".to_owned()
            }
            _ if kinds.is_empty() => return None,
            _ if self.is_observed => {
                format!("A recording has only what was watched. To include all {}, read the cluster: omit --rec.", resources())
            }
            _ if self.severity >= Severity::Note => {
                format!("To include them, add the output of: kubectl get {} -A -o yaml", resources())
            }
            _ => format!(
                "Create a complete dump with \"schedscope dump -o cluster.tar.gz\", or add the output of: kubectl get {} -A -o yaml",
                resources()
            ),
        })
    }
}

fn plural(kind: &str) -> String {
    match kind.strip_suffix('y') {
        Some(stem) => format!("{stem}ies"),
        None if kind.ends_with('s') => format!("{kind}es"),
        None => format!("{kind}s"),
    }
}

/// Describes evidence in a clause about the input.
fn evidence_clause(kind: Kind, evidence: &GapEvidence) -> String {
    let kinds = plural(kind.as_str());
    let namespaces = |names: &[Str]| {
        format!("{} {}", if names.len() == 1 { "namespace" } else { "namespaces" }, listed(names, N_NAMES))
    };

    match evidence {
        GapEvidence::Absent => format!("it has no {kinds}"),
        GapEvidence::NoRunningPods => "it has no running Pods".to_owned(),
        GapEvidence::FewNamespaces(names) => format!("it has {kinds} of {} only", namespaces(names)),
        GapEvidence::Namespaces { unlisted, .. } if (1..=N_NAMES).contains(&unlisted.len()) => {
            format!("{kinds} were not listed in {}", namespaces(unlisted))
        }
        GapEvidence::Namespaces { listed, .. } => {
            format!("{kinds} were listed in {} only", namespaces(listed))
        }
        GapEvidence::Forbidden => format!("listing {kinds} is forbidden"),
        GapEvidence::Unavailable => format!("listing {kinds} failed or has not finished"),
        GapEvidence::Skipped { count: 1, file } => format!("an invalid {kind} in {file} was skipped"),
        GapEvidence::Skipped { count, file } => {
            format!("{count} invalid {kinds} were skipped, the first in {file}")
        }
        GapEvidence::Truncated(file) => format!("the list of {kinds} in {file} is truncated or damaged"),
        GapEvidence::Replicas(WorkloadWithoutPods { kind, key, ready, found }) => {
            let loaded = if *found == 0 {
                "none is in the input".to_owned()
            } else {
                format!("the input has {found}")
            };
            format!("the status of {kind} {key} counts {}, but {loaded}", counted(*ready, "ready pod"))
        }
        GapEvidence::Dangling { from: (from, key), name, is_absent } => {
            let state = match from {
                Kind::Pod => "running",
                Kind::ResourceClaim => "allocated",
                _ => "bound",
            };
            if *is_absent {
                format!("it has no {kinds}, but the {state} {from} {key} uses {name}")
            } else {
                format!("some {kinds} are missing, such as {name}, which the {state} {from} {key} uses")
            }
        }
        GapEvidence::VolumesInUse { node, count } => {
            format!("node {node} has {} in use, but no pod with a volume", counted(*count, "volume"))
        }
        GapEvidence::MoreNodes { recorded, loaded } => {
            format!("it has {loaded} of the {recorded} Nodes that the cluster's scheduler counted")
        }
        GapEvidence::Rejected(pod) => {
            format!("Pods appear to be missing, because {pod} fits in the simulation but not in the cluster")
        }
    }
}

fn reason_clause(reason: &LikelyReason) -> String {
    match reason {
        LikelyReason::NodeCount { recorded, loaded } => {
            format!("the message counts {}, and the input has {loaded}", counted(*recorded, "node"))
        }
        LikelyReason::NewerNode(node) => format!("node {node} was created or became ready after the message"),
        LikelyReason::Missing(
            Kind::Pod,
            evidence @ (GapEvidence::NoRunningPods | GapEvidence::FewNamespaces(_)),
        ) => {
            format!("the input lacks pods of other namespaces ({})", evidence_clause(Kind::Pod, evidence))
        }
        LikelyReason::Missing(kind, evidence) => {
            format!("the input is incomplete ({})", evidence_clause(*kind, evidence))
        }
        LikelyReason::UnknownReason(reason) => {
            format!("the reason {reason:?} comes from a plugin or extender that is not simulated")
        }
        LikelyReason::OmittedExtender(reason) => {
            format!("the reason {reason:?} comes from an extender that the simulation omits")
        }
        LikelyReason::ChangeOrConfiguration => {
            "the cluster changed after the message, or its scheduler has another configuration".to_owned()
        }
    }
}

/// Returns what the scheduler or the API server uses a kind for.
const fn purpose(kind: Kind) -> &'static str {
    match kind {
        Kind::Pod => "free capacity and pod affinity",
        Kind::Node => "the available nodes",
        Kind::Namespace => "namespace selectors in pod affinity",
        Kind::PriorityClass => "the priority of new pods",
        Kind::RuntimeClass => "the overhead, node selector and tolerations of new pods",
        Kind::LimitRange => "default requests",
        Kind::ResourceQuota => "the admission of new pods",
        Kind::PodDisruptionBudget => "evictions",
        Kind::PodGroup => "gang scheduling",
        Kind::Service | Kind::ReplicationController | Kind::ReplicaSet | Kind::StatefulSet => {
            "default topology spreading"
        }
        Kind::PersistentVolumeClaim | Kind::PersistentVolume | Kind::StorageClass => "volume binding",
        Kind::CSINode | Kind::VolumeAttachment => "volume limits",
        Kind::CSIDriver | Kind::CSIStorageCapacity => "storage capacity",
        Kind::DeviceTaintRule => "device taints",
        Kind::DeviceClass | Kind::ResourceSlice | Kind::ResourceClaim | Kind::ResourceClaimTemplate => {
            "device allocation"
        }
    }
}

/// Returns the kinds that objects of a kind refer to, which an input that lacks the kind usually lacks too.
const fn companions(kind: Kind) -> &'static [Kind] {
    match kind {
        Kind::PersistentVolumeClaim => &[Kind::PersistentVolume, Kind::StorageClass, Kind::CSINode],
        Kind::ResourceClaim | Kind::ResourceClaimTemplate => &[Kind::DeviceClass, Kind::ResourceSlice],
        _ => &[],
    }
}
