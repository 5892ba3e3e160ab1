//! The result of loading: objects with their origins, counts and warnings.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use rustc_hash::FxHashSet;

use super::error::{ManifestError, ManifestErrors, Segment, path_text, printable_text};
use super::item::KindName;
use super::parts::{field_place, locate};
use crate::dump::{DumpMetadata, SchedulerPod};
use crate::inventory::{IgnoredInput, InputPart, InvalidObject, Inventory, SkippedObject};
use crate::names::generate_name;
use crate::node_registration::CompletedNodes;
use crate::workloads::{ControllerObject, ControllerObjectKind};
use crate::{Kind, NamespacedName, Object, Rng, Str};

/// Maximum number of warnings stored. Further warnings are only counted.
const MAX_WARNINGS: usize = 20;
/// Maximum number of skipped objects that the notes list.
const MAX_SKIPPED_NOTES: usize = 5;
/// Maximum number of names that are tried for one object. If all are taken, creating the object fails.
const MAX_NAME_ATTEMPTS: usize = 100_000;

/// A named input, such as a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The name used in error messages.
    pub name: String,
    /// The contents.
    pub text: String,
}

/// The source location of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The name of the source.
    pub file: Str,
    /// Whether the object is skipped if it turns out to be invalid (see [`Loaded::skip`]).
    pub is_lenient: bool,
    /// The 1-based document number.
    pub document: usize,
    /// The byte offset at which the object starts.
    pub offset: usize,
}

impl Origin {
    /// Creates an error for an object that was decoded but failed later validation. If `sources` has the
    /// object's source, the error points at the field, or at the object if the field is not in the source.
    pub fn error(
        &self,
        sources: &[Source],
        kind: Kind,
        key: &NamespacedName,
        path: &[Segment],
        reason: String,
    ) -> ManifestError {
        let place = sources.iter().find(|source| source.name == *self.file).map(|source| {
            let offset = locate(&source.text, self.offset, path).unwrap_or(self.offset);
            field_place(&source.text, offset, path)
        });

        ManifestError {
            source: self.file.to_string(),
            document: self.document,
            object: format!("{kind} {key}"),
            path: path_text(path),
            reason,
            place,
        }
    }
}

/// A scheduler configuration among the sources. It has not been validated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundConfiguration {
    /// The text. Its name is that of the file, followed by the ConfigMap and its key, if any.
    pub source: Source,
    /// The ConfigMap that holds the configuration, if any. It is in a namespace of the control plane.
    pub config_map: Option<NamespacedName>,
}

/// An object whose name is made from `metadata.generateName`.
#[derive(Clone, Debug)]
pub(super) struct GeneratedName {
    pub kind: KindName,
    /// The namespace and the prefix of the name.
    pub prefix: NamespacedName,
    /// The index in [`Loaded::objects`].
    pub object: Option<usize>,
    /// The index in [`Loaded::controller_objects`].
    pub controller_object: Option<usize>,
    pub invalid: Option<InvalidObject>,
}

/// The result of loading sources.
#[derive(Clone, Debug, Default)]
pub struct Loaded {
    /// The objects, in source order. Each is unique by kind, namespace and name.
    pub objects: Vec<Object>,
    /// The origin of each entry of `objects`.
    pub origins: Vec<Origin>,
    /// Counts and warnings.
    pub report: LoadReport,
    /// Workloads and node groups for the simulated controllers. Kinds that no plugin uses are also counted as
    /// skipped in the report (see [`LoadReport::mark_controller_kinds_used`]).
    pub controller_objects: Vec<ControllerObject>,
    /// Errors in the objects for the simulated controllers. They are ignored if the controllers are disabled.
    pub controller_object_errors: ManifestErrors,
    /// The PodDisruptionBudgets that were written by hand and without a status.
    pub new_budgets: Vec<NamespacedName>,
    /// What the sources cover and report about their cluster.
    pub inventory: Inventory,
    /// The distinct scheduler configurations in the sources.
    pub scheduler_configurations: Vec<FoundConfiguration>,
    /// The `spec.profile` of OpenShift's `Scheduler` object, such as `HighNodeUtilization`.
    pub openshift_profile: Option<String>,
    /// The descriptions of the dumps of `schedscope dump` among the sources. `inventory` includes their facts.
    pub dumps: Vec<DumpMetadata>,
    /// The schedulers among the pods and in `dumps`, without replicas that have the same settings.
    pub schedulers: Vec<SchedulerPod>,
    pub(super) generated: Vec<GeneratedName>,
    /// The current kind and key of the invalid objects in `generated`.
    generated_invalid: Vec<(Str, NamespacedName)>,
    /// The kind and key of each object that is not in `generated`. Empty if `generated` is.
    pub(super) named: FxHashSet<(KindName, NamespacedName)>,
}

impl Loaded {
    /// Checks that an API server would accept the objects.
    ///
    /// # Errors
    /// Returns the invalid fields, in the order of their documents.
    pub fn check_valid(&self) -> Result<(), ManifestErrors> {
        let mut errors: Vec<_> = self.inventory.invalid_objects.values().flat_map(|it| &it.errors).collect();
        errors.sort_by_key(|&error| (&error.source, error.document));
        if errors.is_empty() { Ok(()) } else { Err(errors.into_iter().cloned().collect()) }
    }

    /// Records that an object with a lenient [`Origin`] is not used because it failed later validation.
    pub fn skip(&mut self, kind: Kind, key: NamespacedName, error: ManifestError) {
        let skipped =
            SkippedObject { kind: kind.as_str().into(), key: Some(key), file: error.source.clone() };
        self.inventory.skipped_objects.push(skipped);
        self.report.skipped.add(|| error);
    }

    /// Names the objects that have `generateName` and no name, avoiding the names for which `exists` returns
    /// true given the kind. The loader has named them already; call this before they are added to an existing
    /// cluster, and before objects are removed from `self`. Equal arguments give equal names.
    pub fn generate_names(&mut self, seed: u64, exists: impl Fn(&str, &NamespacedName) -> bool) {
        // The simulated controllers draw the suffixes of their pods from the seed itself.
        let mut rng = Rng::new(!seed);
        let mut taken = FxHashSet::default();

        let invalid_objects = Arc::make_mut(&mut self.inventory.invalid_objects);
        for id in self.generated_invalid.drain(..) {
            invalid_objects.remove(&id);
        }

        for GeneratedName { kind, prefix, object, controller_object, invalid } in &self.generated {
            let mut key = prefix.clone();
            for _ in 0..MAX_NAME_ATTEMPTS {
                key.name = generate_name(&prefix.name, &mut rng).into();
                let id = (kind.clone(), key.clone());
                if !self.named.contains(&id) && !exists(kind, &key) && taken.insert(id) {
                    break;
                }
            }

            if let Some(invalid) = invalid {
                let id = (Str::from(&**kind), key.clone());
                invalid_objects.insert(id.clone(), invalid.clone());
                self.generated_invalid.push(id);
            }
            if let Some(object) = object.and_then(|index| self.objects.get_mut(index)) {
                object.metadata_mut().name = key.name.clone();
            }
            if let Some(object) = controller_object.and_then(|index| self.controller_objects.get_mut(index)) {
                object.metadata_mut().name = key.name;
            }
        }
    }

    /// Puts the objects of `base` before these, except for those that these replace. The result is a whole cluster, and
    /// not a snapshot that may lack objects.
    pub fn add_to(&mut self, base: Self) {
        let own: FxHashSet<_> = self.objects.iter().map(|it| (it.kind(), it.key())).collect();
        let kept = base
            .objects
            .into_iter()
            .zip(base.origins)
            .filter(|(it, _)| !own.contains(&(it.kind(), it.key())));
        let (objects, origins): (Vec<_>, Vec<_>) = kept.unzip();
        self.objects.splice(..0, objects);
        self.origins.splice(..0, origins);

        // Of two workloads with the same key, the later is used.
        self.controller_objects.splice(..0, base.controller_objects);
        self.generated.clear();
        self.report.documents += base.report.documents;
        self.inventory.is_snapshot = false;
    }

    /// Returns whether there are generated names, and every object with a name of its own is of an `except` kind.
    pub fn has_only_generated_names(&self, except: &[Kind]) -> bool {
        !self.generated.is_empty()
            && self.named.iter().all(|(name, _)| except.iter().any(|kind| name == kind.as_str()))
    }
}

/// Counts and warnings from loading sources.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct LoadReport {
    /// Number of sources.
    pub sources: usize,
    /// Number of non-empty documents in the sources that are manifests.
    pub documents: usize,
    /// Number of objects by kind.
    pub objects: BTreeMap<Kind, usize>,
    /// Number of skipped objects of unsupported kinds, by `apiVersion/kind`.
    pub unknown: BTreeMap<String, usize>,
    /// Number of loaded pods in a terminal phase, which the scheduler ignores.
    pub finished_pods: usize,
    /// Number of copies of objects that were dropped without a warning of their own, as is normal in a dump.
    pub duplicates: usize,
    /// The handwritten nodes that lacked what a kubelet sets. The loader leaves them as they are.
    pub completed_nodes: CompletedNodes,
    /// The errors of the objects and documents that were skipped.
    pub skipped: ManifestErrors,
    /// The first 20 warnings.
    pub warnings: Vec<LoadWarning>,
    /// Total number of warnings, including those not stored.
    pub warnings_total: usize,
}

impl LoadReport {
    pub(super) fn warn(&mut self, file: &str, warning: impl FnOnce() -> WarningKind) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.push(LoadWarning { file: file.to_owned(), kind: warning() });
        }
        self.warnings_total += 1;
    }

    /// Returns one line for each notice to show the user: skipped kinds, finished pods, duplicates, completed
    /// nodes and skipped objects. The inventory has the warnings.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.unknown.is_empty() {
            let kinds: Vec<String> =
                self.unknown.iter().map(|(kind, count)| format!("{kind} ({count})")).collect();
            notes.push(format!("skipped, because no plugin uses them: {}", kinds.join(", ")));
        }
        if self.finished_pods > 0 {
            notes.push(format!("skipped, because they have terminated: Pod ({})", self.finished_pods));
        }
        if self.duplicates > 0 {
            let noun = if self.duplicates == 1 { "object" } else { "objects" };
            notes.push(format!("skipped {} duplicate {noun}; the newest copy is used", self.duplicates));
        }
        if !self.completed_nodes.is_empty() {
            notes.push(printable_text(&self.completed_nodes.to_string()));
        }

        for error in self.skipped.errors.iter().take(MAX_SKIPPED_NOTES) {
            notes.push(format!("skipped {}", error.to_string().lines().next().unwrap_or_default()));
        }
        if self.skipped.total > MAX_SKIPPED_NOTES {
            let n_omitted = self.skipped.total - MAX_SKIPPED_NOTES;
            notes.push(format!("and {n_omitted} more skipped because of errors"));
        }
        notes
    }

    /// Returns the warnings, for the inventory.
    pub(super) fn ignored(&self) -> BTreeSet<IgnoredInput> {
        let n_omitted = self.warnings_total - self.warnings.len();
        let last = self.warnings.len().saturating_sub(1);

        let ignored = self.warnings.iter().enumerate().map(|(index, warning)| {
            let mut message = warning.to_string();
            if index == last && n_omitted > 0 {
                message.push_str(&format!(". {n_omitted} more are not listed"));
            }
            IgnoredInput { part: InputPart::Manifest, source: warning.file.clone(), message }
        });
        ignored.collect()
    }

    /// Removes the kinds that the simulated controllers use from the skipped kinds. Call this when the
    /// controllers are enabled.
    pub fn mark_controller_kinds_used(&mut self) {
        self.unknown.retain(|kind, _| {
            let (version, kind) = kind.rsplit_once('/').unwrap_or(("", kind));
            ControllerObjectKind::find(version, kind).is_none()
                && !(version.starts_with("karpenter.sh/") && kind == "NodePool")
        });
    }
}

/// Something in a source that was loaded, but possibly not as its author intended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadWarning {
    /// The name of the source.
    pub file: String,
    /// What was found.
    pub kind: WarningKind,
}

/// The subject of a [`LoadWarning`]. Objects are labeled as `Pod default/web`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WarningKind {
    /// A cluster-scoped object has a namespace.
    NamespaceIgnored {
        /// The object.
        object: String,
    },
    /// An object was defined before.
    Duplicate {
        /// The 1-based number of the document with the later definition.
        document: usize,
        /// The object.
        object: String,
        /// The source of the earlier definition, if that is used because it is newer.
        newer_file: Option<Str>,
    },
    /// A mapping has a key twice, and the last value is used.
    DuplicateKey(Box<ManifestError>),
    /// A kube-scheduler-simulator snapshot has a scheduler configuration.
    SimulatorConfiguration,
    /// A file that may be the output of a container has scheduler settings or a server version.
    SettingsIgnored,
    /// This namespace, which is not trusted, has a status of cluster-autoscaler.
    UntrustedStatus(Str),
}

impl fmt::Display for LoadWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let file = &self.file;
        let text = match &self.kind {
            WarningKind::NamespaceIgnored { object } => {
                format!("{file}: {object} is cluster-scoped; its metadata.namespace is ignored")
            }
            WarningKind::Duplicate { document, object, newer_file } => {
                let used = match newer_file {
                    Some(newer) => format!(
                        "the newer copy in {newer} is used (remove resourceVersion and status to override it)"
                    ),
                    None => "the later definition is used".to_owned(),
                };
                format!("{file}: document {document}: {object} is a duplicate; {used}")
            }
            WarningKind::DuplicateKey(error) => {
                format!("{}; the last value is used", error.to_string().lines().next().unwrap_or_default())
            }
            WarningKind::SettingsIgnored => format!(
                "{file}: its scheduler settings and server version are not used, because a file that is not \
                 named .json or .yaml may be the output of a container; to use them, name the file with -f"
            ),
            WarningKind::UntrustedStatus(namespace) => format!(
                "{file}: ConfigMap {namespace}/cluster-autoscaler-status is not used, because a tenant may have \
                 written it; if it is genuine, change its metadata.namespace in the file to kube-system"
            ),
            WarningKind::SimulatorConfiguration => format!(
                "{file}: its schedulerConfig is not read; save it as a KubeSchedulerConfiguration and pass it with --config"
            ),
        };

        f.write_str(&printable_text(&text))
    }
}
