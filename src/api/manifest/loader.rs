//! Combines sources, one at a time, into one set of objects and its inventory.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher as _;
use std::sync::Arc;

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;

use super::capture_time::CaptureTime;
use super::coverage::CoverageEvidence;
use super::dump_ends::DumpEnds;
use super::error::{ManifestError, ManifestErrors, Segment, path_text};
use super::interner::Interner;
use super::item::{
    Autoscaler, DecodedObject, Document, DocumentProblem, Item, Join, ReadOptions, Rules, Scrutiny, TypeMeta,
    Worker,
};
use super::limits::DecodeBudget;
use super::loaded::{FoundConfiguration, GeneratedName, Loaded, Origin, Source, WarningKind};
use super::parts::{field_place, unquoted_place};
use super::validation::{InvalidField, SelectorCheck};
use super::{document, replicas, uids};
use crate::custom_workloads::classify_by_dependents;
use crate::dump::{DumpMetadata, SchedulerPod};
use crate::finished_pod::FinishedPod;
use crate::inventory::{InvalidObject, Inventory, SkippedObject};
use crate::workloads::ControllerObject;
use crate::{NamespacedName, Object, Str, control_plane};

/// Maximum number of scheduler pods with different flags that are collected. A cluster has one or two.
const MAX_SCHEDULERS: usize = 32;
/// Maximum size of a file that is assumed to be edited by hand, in bytes.
const MAX_EDITED_SIZE: usize = 1 << 20;
/// Maximum number of invalid objects whose line numbers are found. Each takes a pass over its source.
const MAX_LOCATED: usize = 64;

/// Options for all sources of a [`Loader`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LoadOptions {
    /// Whether an invalid object fails the load even if its file was discovered, or it can be simulated.
    pub is_strict: bool,
    /// The seed of the names that are made from `metadata.generateName`.
    pub seed: u64,
}

/// What is known about a source apart from its contents.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileOptions {
    /// Whether the file was found in a directory or an archive. Such a file is skipped if it is not a manifest,
    /// and its invalid objects are skipped. In a file that the user named, both are errors.
    pub is_discovered: bool,
    /// Whether the objects are to be created, so that those which were exported from a cluster are validated too.
    pub is_applied: bool,
    /// Whether the file's scheduler configurations, scheduler pods and server version are reported instead of used,
    /// because a tenant may have written its text.
    pub ignores_settings: bool,
    /// The type of the objects that have none. A list or array in the file is a complete list of this type.
    pub default_type: Option<TypeMeta>,
    /// The namespace of the objects that have none, if it is not `default`.
    pub default_namespace: Option<Str>,
    /// The only namespace that the lists in the file cover.
    pub namespace: Option<Str>,
}

/// What a source turned out to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileOutcome {
    /// A manifest, or a list that may be empty.
    Objects {
        /// The number of valid objects, including those of unsupported kinds.
        count: usize,
        /// The number of invalid objects and documents.
        invalid: usize,
    },
    /// An empty file, or a discovered file that has no Kubernetes object.
    NotManifest,
    /// A kubeconfig.
    Kubeconfig,
    /// Nothing but scheduler configurations, bare or in ConfigMaps. See [`Loaded::scheduler_configurations`].
    SchedulerConfiguration,
    /// The version of an API server, as from `kubectl version -o json`.
    ServerVersion,
    /// A file with errors and no valid object.
    Invalid,
}

impl FileOutcome {
    fn of<'i>(items: impl Iterator<Item = &'i Item>, is_discovered: bool) -> Self {
        let mut count = 0_usize;
        let mut invalid = 0;
        let mut foreign = 0;
        let mut configurations = 0;
        let mut has_list = false;
        let mut has_kubeconfig = false;
        let mut has_version = false;
        let mut follows_configuration = false;

        for item in items {
            match item {
                Item::Object(object) => count += usize::from(object.object.is_some()),
                Item::Unused(_) => {
                    count += 1;
                    configurations += usize::from(follows_configuration);
                }
                Item::List(_) | Item::PlainList | Item::Dump(_) => has_list = true,
                Item::Invalid(_) => invalid += 1,
                Item::Foreign(_) => foreign += 1,
                Item::Kubeconfig => has_kubeconfig = true,
                Item::ServerVersion(_) => has_version = true,
                _ => {}
            }
            follows_configuration = matches!(item, Item::Configuration { .. });
        }

        let is_manifest = count > 0 || invalid > 0 || has_list;
        if is_manifest || !is_discovered {
            invalid += foreign;
        }

        match (count, invalid) {
            (0, 0) if has_version && !has_list => Self::ServerVersion,
            (0, 0) if !has_list => Self::NotManifest,
            (0, 1..) => Self::Invalid,
            (1, 0) if has_kubeconfig => Self::Kubeconfig,
            (1.., 0) if count == configurations => Self::SchedulerConfiguration,
            _ => Self::Objects { count, invalid },
        }
    }
}

/// The source and document that are being added.
struct Context<'s> {
    source: &'s Source,
    file: &'s FileOptions,
    /// The origin of the document, which its objects share.
    origin: Arc<Origin>,
}

impl Context<'_> {
    fn error(&self, problem: DocumentProblem) -> ManifestError {
        let DocumentProblem { object, path, reason, offset, is_syntax, .. } = problem;
        let Source { name, text } = self.source;
        let place = if is_syntax { unquoted_place(text, offset) } else { field_place(text, offset, &path) };
        let source = name.clone();
        let document = self.origin.document;
        ManifestError { source, document, object, path: path_text(&path), reason, place: Some(place) }
    }

    fn field_error(&self, object: String, field: InvalidField, is_located: bool) -> ManifestError {
        let Source { name, text } = self.source;
        // The value of an unknown field may be secret.
        let path = if field.is_unknown { Vec::new() } else { Segment::path(&field.path) };
        let place = is_located.then(|| field_place(text, field.offset, &path));

        let reason = field.message();
        ManifestError {
            source: name.clone(),
            document: self.origin.document,
            object,
            path: field.path,
            reason,
            place,
        }
    }
}

/// The objects of all sources, in source order.
#[derive(Default)]
struct Objects {
    list: Vec<(Box<DecodedObject>, Arc<Origin>)>,
    /// The index in `list` of each object that has a name of its own.
    positions: HashTable<usize>,
}

impl Objects {
    fn hash_at(list: &[(Box<DecodedObject>, Arc<Origin>)], index: usize) -> u64 {
        list.get(index).map_or(0, |(object, _)| FxBuildHasher.hash_one((&*object.kind, &object.key())))
    }

    /// Makes room for a source's objects at once, because growing in steps raises the peak memory use.
    fn reserve(&mut self, additional: usize) {
        if self.list.capacity() - self.list.len() < additional {
            // The extra space is for the small files that accompany a large one.
            self.list.reserve(additional + additional / 8);
        }
        self.positions.reserve(additional, |index| Self::hash_at(&self.list, *index));
    }

    fn position(&self, kind: &str, key: &NamespacedName) -> Option<usize> {
        let is_match =
            |index: &usize| self.list.get(*index).is_some_and(|(it, _)| it.kind == kind && it.key() == *key);
        self.positions.find(FxBuildHasher.hash_one((kind, key)), is_match).copied()
    }

    fn push(&mut self, object: Box<DecodedObject>, origin: Arc<Origin>) {
        let index = self.list.len();
        let has_name = !object.has_generated_name;
        self.list.push((object, origin));
        if has_name {
            let hash = |index: &usize| Self::hash_at(&self.list, *index);
            self.positions.insert_unique(hash(&index), index, hash);
        }
    }
}

/// Loads sources one at a time, so that only one of them must be in memory.
///
/// An object that occurs more than once is loaded once: the copy with the highest resourceVersion, or else the
/// one with the newest timestamps, or else the last one.
#[derive(Default)]
pub struct Loader {
    options: LoadOptions,
    /// Whether the sources are read with [`Rules::Verbatim`].
    is_verbatim: bool,
    /// Everything except for the objects and their coverage.
    loaded: Loaded,
    errors: ManifestErrors,
    objects: Objects,
    coverage: CoverageEvidence,
    capture_time: CaptureTime,
    dump_ends: DumpEnds,
    autoscalers: Vec<Autoscaler>,
    /// OpenShift's node selector for the namespaces without one, or an empty string.
    default_node_selector: String,
    interner: RefCell<Interner>,
    worker: Option<Worker>,
    selector_check: Option<SelectorCheck>,
    /// The number of invalid objects so far, including those that a later copy has replaced.
    n_invalid: usize,
    /// The invalid objects that have no name yet, by their index in `objects`.
    unnamed_invalid: BTreeMap<usize, InvalidObject>,
    budget: DecodeBudget,
}

impl Loader {
    /// Creates a loader without sources.
    pub fn new(options: LoadOptions) -> Self {
        Self { options, ..Self::default() }
    }

    /// Creates a loader for conformance cases. It infers no kinds, generates no names, tolerates no duplicate keys
    /// and always uses the last copy of an object.
    pub fn verbatim() -> Self {
        Self { is_verbatim: true, ..Self::default() }
    }

    /// Decodes large JSON lists on two threads, through `join`. The result is the same.
    #[must_use]
    pub fn with_join(self, join: Join) -> Self {
        Self { worker: Some(Worker { join, interner: RefCell::default() }), ..self }
    }

    /// Validates the expressions of device selectors too.
    #[must_use]
    pub fn with_selector_check(self, check: SelectorCheck) -> Self {
        Self { selector_check: Some(check), ..self }
    }

    /// Adds sources that the user named, and returns the objects of all sources.
    ///
    /// # Errors
    /// Returns the errors of [`Self::finish`].
    pub fn load(mut self, sources: &[Source]) -> Result<Loaded, ManifestErrors> {
        for source in sources {
            self.add(source, &FileOptions::default());
        }
        self.finish()
    }

    /// Decodes a source and returns what it is. [`Self::finish`] returns its errors.
    pub fn add(&mut self, source: &Source, file: &FileOptions) -> FileOutcome {
        let is_lenient = file.is_discovered && !self.options.is_strict;
        let rules = match (self.is_verbatim, is_lenient) {
            (true, _) => Rules::Verbatim,
            (false, true) => Rules::Lenient,
            (false, false) => Rules::Strict,
        };
        let options = ReadOptions {
            rules,
            default_type: file.default_type.as_ref(),
            default_namespace: file.default_namespace.as_deref(),
            retains_unstructured: false,
            scrutiny: self.scrutiny(source, file),
            selector_check: self.selector_check,
            interner: &self.interner,
            worker: self.worker.as_ref(),
            budget: &self.budget,
        };

        if self.budget.check().is_err() {
            return FileOutcome::Invalid;
        }
        let documents = document::read(&source.text, options);
        // This fails the load even if the file was discovered, because no later file is decoded either.
        if let Err(error) = self.budget.check() {
            self.errors.add(|| ManifestError {
                source: source.name.clone(),
                document: documents.len().max(1),
                object: String::new(),
                path: String::new(),
                reason: error.to_string(),
                place: None,
            });
            return FileOutcome::Invalid;
        }

        let outcome =
            FileOutcome::of(documents.iter().flat_map(|document| &document.items), file.is_discovered);
        self.loaded.report.sources += 1;
        if outcome == FileOutcome::NotManifest {
            return outcome;
        }

        let origin = Origin { file: source.name.as_str().into(), is_lenient, document: 0, offset: 0 };
        self.objects.reserve(documents.iter().flat_map(Document::objects).count());
        let mut has_ignored_settings = false;
        for document in documents {
            self.loaded.report.documents += 1;
            let origin = Arc::new(Origin { document: document.number, ..origin.clone() });
            let context = Context { source, file, origin };

            for item in document.items {
                if matches!(&item, Item::Dump(metadata) if metadata.has_end_marker) {
                    self.dump_ends.start(&source.name);
                }

                if file.ignores_settings && item.is_setting() {
                    has_ignored_settings = true;
                } else {
                    self.add_item(item, &context);
                }
            }
        }

        if has_ignored_settings {
            self.loaded.report.warn(&source.name, || WarningKind::SettingsIgnored);
        }
        outcome
    }

    fn scrutiny(&self, source: &Source, file: &FileOptions) -> Scrutiny {
        if self.is_verbatim {
            Scrutiny::None
        } else if file.is_applied {
            Scrutiny::All
        } else if file.is_discovered || source.text.len() > MAX_EDITED_SIZE {
            Scrutiny::Handwritten
        } else {
            Scrutiny::Edited
        }
    }

    fn add_invalid(&mut self, id: (Str, NamespacedName), fields: Vec<InvalidField>, context: &Context<'_>) {
        let label = format!("{} {}", id.0, id.1);
        let last = self.objects.list.last().map(|(object, _)| object);
        let invalid = if last.is_some_and(|it| it.has_generated_name && *it.kind == *id.0 && it.key() == id.1)
        {
            self.unnamed_invalid.entry(self.objects.list.len() - 1).or_default()
        } else {
            Arc::make_mut(&mut self.loaded.inventory.invalid_objects).entry(id).or_default()
        };
        self.n_invalid += 1;

        for field in fields {
            invalid.is_decisive |= field.is_decisive;
            invalid.errors.push(context.field_error(label.clone(), field, self.n_invalid <= MAX_LOCATED));
        }
    }

    fn add_item(&mut self, item: Item, context: &Context<'_>) {
        let file = &context.source.name;
        let Loaded { report, inventory, .. } = &mut self.loaded;
        match item {
            Item::Object(object) => self.add_object(object, context),
            Item::Unused(type_meta) => {
                self.coverage.add_type(&type_meta);
                let type_name = format!("{}/{}", type_meta.api_version, type_meta.kind);
                *report.unknown.entry(type_name).or_default() += 1;
            }
            Item::NotSimulated(type_meta) => {
                let TypeMeta { api_version, kind } = *type_meta;
                *inventory.not_simulated.entry(format!("{api_version}/{kind}")).or_default() += 1;
            }
            Item::List(list) => self.coverage.add_list(*list, context.file.namespace.as_ref()),
            Item::PlainList | Item::Kubeconfig => {}
            Item::Truncated(kind) => {
                inventory.truncated_kinds.insert(kind, file.clone());
            }
            Item::Cut => {
                let lost = SkippedObject { kind: Str::default(), key: None, file: file.clone() };
                inventory.skipped_objects.push(lost);
            }
            Item::Autoscaler(mut autoscaler) => {
                // The target of one that is applied has the replicas of the cluster, which only a sandbox has.
                autoscaler.is_initial &= !context.file.is_applied;
                self.autoscalers.push(*autoscaler);
            }
            Item::InvalidControllerObject(problem)
                if !context.origin.is_lenient && !self.options.is_strict =>
            {
                self.loaded.controller_object_errors.add(|| context.error(*problem));
            }
            // Text between manifests is no evidence that an object is missing.
            Item::Foreign(problem) if context.origin.is_lenient && problem.key.is_none() => {
                report.skipped.add(|| context.error(*problem));
            }
            Item::Invalid(problem) | Item::InvalidControllerObject(problem) | Item::Foreign(problem) => {
                self.reject(*problem, context);
            }
            Item::DuplicateKey(problem) => {
                report.warn(file, || WarningKind::DuplicateKey(Box::new(context.error(*problem))));
            }
            Item::InvalidFields(invalid) => self.add_invalid(invalid.0, invalid.1, context),
            Item::SchedulingEvent(event) => {
                let (pod, event) = *event;
                let events = &mut inventory.scheduling_events;
                if events.get(&pod).is_none_or(|known| known.last_seen <= event.last_seen) {
                    events.insert(pod, event);
                }
            }
            Item::FailureEvent(event) => {
                let (object, event) = *event;
                let events = inventory.failure_events.entry(object).or_default();
                match events.iter_mut().find(|known| known.reason == event.reason) {
                    Some(known) if known.last_seen <= event.last_seen => *known = event,
                    Some(_) => {}
                    None => events.push(event),
                }
            }
            Item::LifecycleEvent(event) => {
                Arc::make_mut(&mut inventory.lifecycle).insert(*event);
            }
            Item::NodeTransitions(both) => Arc::make_mut(&mut inventory.node_transitions).extend(*both),
            Item::MinMember(group) => inventory.min_members.extend([*group]),
            Item::Reported(reported) => {
                let (id, object) = *reported;
                inventory.reported.add(id, object);
            }
            Item::Timestamps(times) => {
                self.capture_time.add_creation(times.created);
                self.capture_time.add_written(times.written, &times.namespace);
            }
            Item::Lease(found) => {
                let (name, lease) = *found;
                if inventory.leases.get(&name).is_none_or(|known| known.renewed < lease.renewed) {
                    inventory.leases.insert(name, lease);
                }
            }
            Item::Webhooks(webhooks) => {
                if let Some(first) = webhooks.first() {
                    inventory.pod_webhooks.insert(first.configuration.clone(), webhooks);
                }
            }
            Item::AdmissionPolicies(found) => inventory.admission_policies.merge(*found),
            Item::Autoscaling(found) => Arc::make_mut(&mut inventory.autoscaling).merge(*found),
            Item::UntrustedStatus(namespace) => report.warn(file, || WarningKind::UntrustedStatus(namespace)),
            Item::KubeletVersion(version) => {
                inventory.kubelet_versions.insert(version);
            }
            Item::VolumesInUse(volumes) => {
                let (node, count) = *volumes;
                inventory.volumes_in_use.insert(node, count);
            }
            Item::Scheduler(scheduler) => self.add_scheduler(*scheduler),
            Item::Dump(metadata) => self.add_dump(*metadata),
            Item::DumpEnd => self.dump_ends.end(file),
            Item::ServerVersion(versions) => inventory.set_server_version(versions.0, versions.1),
            Item::Configuration { location, text } => {
                self.add_configuration(file, location.map(|it| *it), text)
            }
            Item::SimulatorConfiguration => report.warn(file, || WarningKind::SimulatorConfiguration),
            Item::OpenShiftProfile(profile) => self.loaded.openshift_profile = Some(profile),
            Item::DefaultNodeSelector(selector) => self.default_node_selector = selector,
        }
    }

    fn add_scheduler(&mut self, scheduler: SchedulerPod) {
        if !scheduler.is_trusted() {
            // One pod stands for its namespace, so that a tenant cannot crowd out the others.
            let (namespace, _) = scheduler.pod.split_once('/').unwrap_or_default();
            let prefix = format!("Pod {namespace}/");
            let known = &mut self.loaded.inventory.untrusted_schedulers;
            if known.range(prefix.clone()..).next().is_none_or(|next| !next.starts_with(&prefix)) {
                known.insert(format!("Pod {}", scheduler.pod));
            }
            return;
        }

        let known = &mut self.loaded.schedulers;
        if known.len() < MAX_SCHEDULERS && known.iter().all(|known| known.flags != scheduler.flags) {
            known.push(scheduler);
        }
    }

    fn add_dump(&mut self, metadata: DumpMetadata) {
        for scheduler in &metadata.schedulers {
            if scheduler.is_trusted() {
                self.loaded.schedulers.push(scheduler.clone());
            } else {
                self.loaded.inventory.untrusted_schedulers.insert(format!("Pod {}", scheduler.pod));
            }
        }
        self.loaded.dumps.push(metadata);
    }

    /// Adds a scheduler configuration. `location` is the ConfigMap and the key that hold it, if any.
    fn add_configuration(&mut self, file: &str, location: Option<(NamespacedName, String)>, text: String) {
        if let Some((config_map, _)) = &location
            && !control_plane::is_trusted(&config_map.namespace)
            && &*config_map.namespace != control_plane::OWN_NAME
        {
            self.loaded.inventory.untrusted_schedulers.insert(format!("ConfigMap {config_map}"));
            return;
        }

        let name = match &location {
            Some((config_map, key)) => format!("{file}: ConfigMap {config_map}: {key}"),
            None => file.to_owned(),
        };
        let config_map = location.map(|(config_map, _)| config_map);

        let found = &mut self.loaded.scheduler_configurations;
        if !found.iter().any(|known| known.config_map == config_map && known.source.text == text) {
            found.push(FoundConfiguration { source: Source { name, text }, config_map });
        }
    }

    fn reject(&mut self, mut problem: DocumentProblem, context: &Context<'_>) {
        let is_skipped = context.origin.is_lenient || problem.is_unsupported && !self.options.is_strict;
        if !is_skipped {
            self.errors.add(|| context.error(problem));
            return;
        }
        let kind = problem.kind.clone();
        let key = problem.key.clone();
        let file = context.source.name.clone();
        self.loaded.inventory.skipped_objects.push(SkippedObject { kind, key, file });
        if problem.is_syntax {
            problem.reason.push_str("; only the complete objects before this position are loaded");
        }
        self.loaded.report.skipped.add(|| context.error(problem));
    }

    /// Adds an object. A copy that replaces an earlier one takes its position.
    fn add_object(&mut self, object: Box<DecodedObject>, context: &Context<'_>) {
        if object.object.is_some() {
            self.coverage.add_kind(&object.kind);
        }

        let key = object.key();
        let revision = object.revision();
        self.capture_time.add_creation(revision.created);
        self.capture_time.add_written(object.observed, &key.namespace);
        self.loaded.inventory.is_snapshot |= object.is_from_cluster();

        let file = &context.source.name;
        let report = &mut self.loaded.report;
        let label = || format!("{} {key}", object.kind);
        if object.namespace_dropped {
            report.warn(file, || WarningKind::NamespaceIgnored { object: label() });
        }

        let origin = Arc::clone(&context.origin);
        let position =
            if object.has_generated_name { None } else { self.objects.position(&object.kind, &key) };
        let Some((earlier, earlier_origin)) = position.and_then(|index| self.objects.list.get_mut(index))
        else {
            self.objects.push(object, origin);
            return;
        };

        let is_stale = !self.is_verbatim && earlier.revision().is_newer_than(&revision);
        // A dump often has several copies of an object, but a user who names a file expects it to take effect.
        let is_expected = !self.is_verbatim
            && earlier.is_from_cluster()
            && object.is_from_cluster()
            && (context.file.is_discovered
                || revision.is_newer_than(&earlier.revision())
                || object.has_same_content(earlier));

        if is_expected {
            report.duplicates += 1;
        } else {
            let newer_file = is_stale.then(|| earlier_origin.file.clone());
            report.warn(file, || WarningKind::Duplicate {
                document: origin.document,
                object: label(),
                newer_file,
            });
        }

        if !is_stale {
            Arc::make_mut(&mut self.loaded.inventory.invalid_objects).remove(&((*object.kind).into(), key));
            *earlier = object;
            *earlier_origin = origin;
        }
    }

    /// Returns the objects of all sources.
    ///
    /// # Errors
    /// Returns the syntax and decoding errors of the files that were named, or of all manifests if the loader is
    /// strict.
    pub fn finish(self) -> Result<Loaded, ManifestErrors> {
        let Self {
            options,
            mut loaded,
            mut errors,
            dump_ends,
            objects,
            coverage,
            capture_time,
            autoscalers,
            is_verbatim,
            mut unnamed_invalid,
            default_node_selector,
            ..
        } = self;
        dump_ends.errors().for_each(|error| errors.add(|| error));
        if errors.total > 0 {
            return Err(errors);
        }

        // An object is not missing if another copy of it is valid.
        loaded.inventory.skipped_objects.retain(|SkippedObject { kind, key, .. }| {
            key.as_ref().is_none_or(|key| objects.position(kind, key).is_none())
        });

        drop(objects.positions);
        let objects = objects.list;
        loaded.objects.reserve_exact(objects.len());
        loaded.origins.reserve_exact(objects.len());
        if objects.iter().any(|(object, _)| object.has_generated_name) {
            let named = objects.iter().filter(|(object, _)| !object.has_generated_name);
            loaded.named = named.map(|(object, _)| (object.kind.clone(), object.key())).collect();
        }

        let mut namespaces = BTreeSet::new();
        for (index, (decoded, origin)) in objects.into_iter().enumerate() {
            add_to_inventory(&decoded, &mut loaded.inventory);

            if let Some(Object::PodDisruptionBudget(budget)) = &decoded.object
                && !decoded.has_status
                && !budget.metadata.is_stored()
            {
                loaded.new_budgets.push(decoded.key());
            }

            let prefix = decoded.has_generated_name.then(|| decoded.key());
            let DecodedObject { kind, object, controller_object, offset, .. } = *decoded;
            if let Some(prefix) = prefix {
                let object = object.is_some().then_some(loaded.objects.len());
                let controller_object =
                    controller_object.is_some().then_some(loaded.controller_objects.len());
                let invalid = unnamed_invalid.remove(&index);
                loaded.generated.push(GeneratedName { kind, prefix, object, controller_object, invalid });
            }
            loaded.controller_objects.extend(controller_object);

            let Some(mut object) = object else { continue };
            match &mut object {
                Object::Pod(pod) if pod.is_terminal() => loaded.report.finished_pods += 1,
                Object::Namespace(namespace) => {
                    namespaces.insert(namespace.metadata.name.clone());
                    if !default_node_selector.is_empty() && !is_verbatim {
                        crate::namespace_selector::set_default(
                            Arc::make_mut(namespace),
                            &default_node_selector,
                        );
                    }
                }
                _ => {}
            }
            *loaded.report.objects.entry(object.kind()).or_default() += 1;
            loaded.objects.push(object);
            loaded.origins.push(Origin { offset, ..Origin::clone(&origin) });
        }

        loaded.inventory.ignored = loaded.report.ignored();
        loaded.inventory.omits_namespaces = coverage.omits_namespaces();
        loaded.inventory.kinds = coverage.finish(&namespaces);
        loaded.inventory.set_captured_at(capture_time.finish());
        for dump in &loaded.dumps {
            dump.apply_to(&mut loaded.inventory);
        }

        if !loaded.generated.is_empty() {
            loaded.generate_names(options.seed, |_, _| false);
        }

        if options.is_strict {
            loaded.check_valid()?;
        }

        if !is_verbatim {
            uids::make_unique(&mut loaded);
            analyze_workloads(&mut loaded, autoscalers);
        }

        Ok(loaded)
    }
}

/// Records the details of a pod or workload that the inventory tracks.
fn add_to_inventory(decoded: &DecodedObject, inventory: &mut Inventory) {
    if let Some(pod) = decoded.pending_pod() {
        inventory.pending_pods.insert(decoded.key(), pod);
    }
    if let Some(Object::Pod(pod)) = &decoded.object
        && let Some(deleted) = pod.metadata.deletion_timestamp
    {
        inventory.terminating_pods.insert(pod.key(), deleted);
    }
    if let Some(Object::Pod(pod)) = &decoded.object
        && let Some(status) = &decoded.final_status
    {
        let finished = FinishedPod::new(Arc::clone(pod), status, &inventory.reported);
        Arc::make_mut(&mut inventory.finished_pods).insert(pod.key(), finished);
    }
    if let Some(columns) = decoded.pod_columns.as_deref() {
        inventory.pod_columns.insert(decoded.key(), columns.clone());
    }

    if let Some(ControllerObject::Workload(workload)) = &decoded.controller_object
        && let Some(created) = workload.metadata.creation_timestamp
    {
        inventory.workloads_created.insert((workload.kind(), workload.key()), created);
    }
}

/// Compares the workloads with their pods and autoscalers, and records the findings in the inventory.
fn analyze_workloads(loaded: &mut Loaded, autoscalers: Vec<Autoscaler>) {
    loaded.inventory.unprocessed_workloads = replicas::find_unprocessed_workloads(loaded);
    loaded.inventory.changing_controllers = replicas::find_changing_controllers(loaded);
    loaded.inventory.workload_without_pods = replicas::find_workload_without_pods(loaded);

    for autoscaler in autoscalers {
        if autoscaler.is_initial && replicas::scales_up(&autoscaler, loaded) {
            *loaded.inventory.not_simulated.entry(autoscaler.type_name).or_default() += 1;
        }
        let target = (autoscaler.target_kind.into(), autoscaler.target);
        loaded.inventory.pod_autoscalers.insert(target, autoscaler.limits);
    }

    let Loaded { objects, controller_objects, report, inventory, .. } = loaded;
    classify_by_dependents(objects, controller_objects, &mut report.unknown, &mut inventory.not_simulated);
}
