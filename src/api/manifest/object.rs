//! Determines the type of one parsed object and decodes it.

use serde::Deserialize as _;

use super::decode::{DecodeError, Decoder, describe};
use super::error::Segment;
use super::item::{DecodedObject, Document, DocumentProblem, Item, ReadOptions, Rules, Scrutiny, TypeMeta};
use super::template_facts::TemplateSource;
use super::tree::{
    ITEM_MEMORY, Keep, Node, Problem, ProblemKind, Value, append_json, copy_unique, entries, get, get_path,
    is_null, items, text, text_at,
};
use super::{autoscalers, facts, observations, validation};
use crate::conversion::{Conversion, ConversionError, api_group};
use crate::custom_workloads::{Classified, classify};
use crate::dump::removed_facts::NO_READINESS_PROBE;
use crate::dump::{
    DUMP_API_VERSION, DUMP_END_FIELD, DUMP_FIELD, DUMP_KIND, DumpMetadata, PLACEHOLDER_ANNOTATION,
};
use crate::names::default_prefix;
use crate::objects::ObjectMeta;
use crate::template_digest::RECORDED_FIELD;
use crate::workloads::{ControllerObject, ControllerObjectKind, Workload, WorkloadKind, WorkloadSpec};
use crate::{Kind, NamespacedName, Object, Str};

/// The value tree of an object to decode, with its list context.
#[derive(Clone, Copy)]
pub(super) struct ObjectReader<'t, 'a> {
    pub nodes: &'t [Node<'a>],
    pub problem: Option<&'t Problem>,
    /// The type of the object if it has none.
    pub default: Option<&'t TypeMeta>,
    /// The name of the field that holds the enclosing list.
    pub list: &'t str,
    /// The index in the enclosing list, if any.
    pub at: Option<usize>,
    pub options: ReadOptions<'t>,
}

impl<'t> ObjectReader<'t, '_> {
    fn offset(&self, index: usize) -> usize {
        self.nodes.get(index).map_or(0, |node| node.start as usize)
    }

    fn text(&self, root: usize, path: &[&str]) -> Option<&'t str> {
        text_at(self.nodes, root, path)
    }

    fn is_verbatim(&self) -> bool {
        self.options.rules == Rules::Verbatim
    }

    /// Returns `metadata.generateName` if the object has no name.
    fn name_prefix(&self, root: usize) -> Option<&'t str> {
        if self.is_verbatim() || self.text(root, &["metadata", "name"]).is_some() {
            return None;
        }
        self.text(root, &["metadata", "generateName"]).or_else(|| default_prefix(self.text(root, &["kind"])?))
    }

    /// Attributes a problem to the object at `root`, by its kind and name or by its index in the list.
    fn attribute(&self, root: usize, kind: &str, problem: DocumentProblem) -> Box<DocumentProblem> {
        let namespace = self.text(root, &["metadata", "namespace"]);
        let name = self.text(root, &["metadata", "name"]).or_else(|| self.name_prefix(root));
        let label = match (namespace, name) {
            (_, None) => self.at.map_or_else(String::new, |at| format!("{}[{at}]", self.list)),
            (None, Some(name)) => name.to_owned(),
            (Some(namespace), Some(name)) => format!("{namespace}/{name}"),
        };
        let object = format!("{kind} {label}").trim().to_owned();
        let is_cluster_scoped =
            Kind::ALL.iter().any(|known| known.as_str() == kind && !known.is_namespaced());
        let namespace = if is_cluster_scoped { "" } else { namespace.unwrap_or("default") };
        let key = name.map(|name| NamespacedName::new(namespace, name));
        Box::new(DocumentProblem { object, kind: kind.into(), key, ..problem })
    }

    /// Returns the API version and the kind of the object. Each is empty if it is unknown.
    fn type_of(&self, root: usize) -> (&'t str, &'t str) {
        let version = self.text(root, &["apiVersion"]);
        let kind = self.text(root, &["kind"]);
        if let Some(declared) = version.zip(kind) {
            return declared;
        }

        let (default_version, default_kind) = self.default_type_of(root, kind).unwrap_or_default();
        (version.unwrap_or(default_version), kind.unwrap_or(default_kind))
    }

    /// Returns the API version and the kind that stand in for those that the object does not declare.
    fn default_type_of(&self, root: usize, declared_kind: Option<&str>) -> Option<(&'t str, &'t str)> {
        let default = self.default.map(|default| (default.api_version.as_str(), default.kind.as_str()));
        if self.is_verbatim() {
            return default;
        }

        // A mapping without metadata is not taken for an object.
        get(self.nodes, root, "metadata")?;
        match declared_kind {
            Some(kind) => default.filter(|(_, default_kind)| kind == *default_kind),
            None => default.or_else(|| facts::infer_type(self.nodes, root)),
        }
    }

    /// Decodes the object at `root`, or its items if it is a list.
    pub(super) fn object(&self, root: usize, into: &mut Document) {
        // The loader reports that the budget is exceeded.
        if self.options.budget.check().is_err() {
            return;
        }

        let (version, kind) = self.type_of(root);
        match self.nodes.get(root).map(|node| &node.value) {
            Some(Value::Map) => {}
            Some(value) if !is_null(self.nodes, root) || (self.at.is_some() && self.is_verbatim()) => {
                // The text of a file that is not a manifest may be a credential.
                let found = if *value == Value::Seq { "a list" } else { "a single value" };
                let reason = format!("an object is expected here, not {found}");
                let problem = DocumentProblem::new(reason, self.offset(root));
                into.add_foreign(*self.attribute(root, kind, problem));
                return;
            }
            _ => return,
        }

        if let Some(problem) = self.problem {
            self.read_despite(problem, root, kind, into);
            return;
        }

        let is_untyped = !self.is_verbatim() && self.text(root, &["kind"]).is_none();
        if is_untyped && get(self.nodes, root, "items").is_some() && self.list(root, true, into) {
            return;
        }
        if is_untyped && let Some(version) = facts::server_version(self.nodes, root) {
            into.items.push(version);
            return;
        }
        if facts::is_kubeconfig(self.nodes, root, kind) && !self.is_verbatim() {
            into.items.extend([Item::Kubeconfig, Item::Unused(TypeMeta::new("v1", "Config").into())]);
            return;
        }

        if kind.is_empty() || version.is_empty() {
            self.report_missing_type(root, version, kind, into);
            return;
        }
        if let Some(item) = kind.strip_suffix("List")
            && self.list(root, item.is_empty() || is_read(version, item), into)
        {
            return;
        }

        if !self.is_verbatim()
            && let Some(conversion) = Conversion::find(version, kind).transpose()
        {
            let is_stored = facts::is_stored(self.nodes, root);
            let is_unsupported = conversion.is_err() && is_stored;
            let is_created = matches!(self.options.scrutiny, Scrutiny::All) && !is_stored;
            let conversion =
                conversion.and_then(|it| if is_created { it.require_served(version, kind) } else { Ok(it) });

            match self.convert(root, kind, conversion) {
                Ok(nodes) => ObjectReader { nodes: &nodes, ..*self }.object(0, into),
                Err(error) => {
                    let problem =
                        DocumentProblem { is_unsupported, ..*self.decode_problem(root, kind, error) };
                    into.items.push(Item::Invalid(problem.into()));
                }
            }
            return;
        }

        // An object with a generated name is served from its typed form, which has the name.
        if self.options.retains_unstructured && !(is_read(version, kind) && self.name_prefix(root).is_some())
        {
            self.retain_unstructured(root, version, kind, into);
        }

        into.items.extend(observations::of_object(self.nodes, root, version, kind));
        self.read_typed(root, version, kind, into);
    }

    fn retain_unstructured(&self, root: usize, version: &str, kind: &str, into: &mut Document) {
        // Errors are ignored here; typed decoding reports them.
        let Ok(mut value) = serde_json::Value::deserialize(Decoder::new(self.nodes, root)) else { return };
        value["apiVersion"] = version.into();
        value["kind"] = kind.into();
        into.unstructured.push(value);
    }

    /// Returns the tree of an object in the current API version. All of its values have the object's offset.
    fn convert(
        &self,
        root: usize,
        kind: &str,
        conversion: Result<Conversion, ConversionError>,
    ) -> Result<Vec<Node<'static>>, DecodeError> {
        let invalid = |error: ConversionError| DecodeError {
            reason: error.to_string(),
            path: Segment::path("apiVersion"),
            offset: get(self.nodes, root, "apiVersion").map(|at| self.offset(at)),
        };
        let conversion = conversion.map_err(invalid)?;

        let mut object = serde_json::Value::deserialize(Decoder::new(self.nodes, root))?;
        object["kind"] = kind.into();
        conversion.apply(&mut object).map_err(invalid)?;

        let mut nodes = Vec::new();
        append_json(object, self.offset(root), &mut nodes);
        Ok(nodes)
    }

    /// Decodes an object that has a structural problem, if the problem cannot change what is loaded.
    fn read_despite(&self, problem: &Problem, root: usize, kind: &str, into: &mut Document) {
        let mut reported = self.attribute(root, kind, problem.into());

        // Without a document separator, any of the joined objects may be the one that has pods.
        let kinds = entries(self.nodes, root).filter(|(key, _)| text(self.nodes, *key) == Some("kind"));
        let has_pods =
            |kind: &&str| *kind == "Pod" || WorkloadKind::ALL.iter().any(|known| known.as_str() == *kind);
        if let Some(kind) = kinds.filter_map(|(_, value)| text(self.nodes, value)).find(has_pods) {
            reported.kind = kind.into();
        }

        if self.is_verbatim() {
            into.items.push(Item::Invalid(reported));
            return;
        }

        if problem.kind == ProblemKind::TooLarge {
            let has_field = |field: &&str| get(self.nodes, root, field).is_some();
            if self.default.is_some() || ["apiVersion", "kind", "metadata"].iter().any(has_field) {
                into.items.push(Item::Invalid(reported));
            } else {
                into.add_foreign(*reported);
            }
            return;
        }

        let first = self.read_without_duplicates(root, Keep::First);
        let mut last = self.read_without_duplicates(root, Keep::Last);
        if !first.items.iter().chain(&last.items).any(Item::is_kubernetes_object) {
            into.add_foreign(*reported);
            return;
        }

        let is_harmless = match problem.kind {
            ProblemKind::DuplicateKey => {
                first.objects().count() == last.objects().count()
                    && first.objects().zip(last.objects()).all(|(first, last)| first.has_same_content(last))
            }
            ProblemKind::InvalidKey => {
                !last.items.iter().any(|item| matches!(item, Item::Object(_) | Item::Invalid(_)))
            }
            ProblemKind::RootDuplicate | ProblemKind::TooLarge => false,
        };

        if !is_harmless {
            if self.options.rules != Rules::Lenient || problem.kind != ProblemKind::DuplicateKey {
                into.items.push(Item::Invalid(reported));
                return;
            }
            into.items.push(Item::DuplicateKey(reported));
        }

        into.items.append(&mut last.items);
        into.unstructured.append(&mut last.unstructured);
    }

    /// Decodes a copy of the object that has only one value for each key.
    fn read_without_duplicates(&self, root: usize, keep: Keep) -> Document {
        let mut nodes = Vec::new();
        copy_unique(self.nodes, root, keep, &mut nodes);

        let mut document = Document::default();
        ObjectReader { nodes: &nodes, problem: None, ..*self }.object(0, &mut document);
        document
    }

    fn report_missing_type(&self, root: usize, version: &str, kind: &str, into: &mut Document) {
        let field = if kind.is_empty() { "kind" } else { "apiVersion" };
        let value = get(self.nodes, root, field);
        let reason = match value.and_then(|at| self.nodes.get(at)) {
            Some(node) => format!("a name is expected here, not {}", describe(&node.value)),
            None => "it is missing".to_owned(),
        };
        let problem = DocumentProblem::new(reason, self.offset(value.unwrap_or(root)));
        let problem = self.attribute(root, kind, DocumentProblem { path: Segment::path(field), ..problem });
        // Other formats have a `kind` or an `apiVersion` too, such as Chart.yaml, but no `metadata`.
        let has_half_a_type = !kind.is_empty() || !version.is_empty();
        if self.is_verbatim() || (has_half_a_type && get(self.nodes, root, "metadata").is_some()) {
            into.items.push(Item::Invalid(problem));
        } else {
            into.add_foreign(*problem);
        }
    }

    /// Decodes the items of a list that is nested in another list or has no items. Returns whether the object
    /// is a list. Unless `is_known` is set, it may be a custom resource whose kind ends with `List`.
    fn list(&self, root: usize, is_known: bool, into: &mut Document) -> bool {
        if facts::is_single_object(self.nodes, root) {
            return false;
        }

        let first = into.items.len();
        let list = get(self.nodes, root, "items").filter(|list| !is_null(self.nodes, *list));
        match list.and_then(|list| Some((list, &self.nodes.get(list)?.value))) {
            Some((list, Value::Seq)) => {
                let default = item_type(self.nodes, root, self.options.default_type);
                for (position, index) in items(self.nodes, list).enumerate() {
                    let default = default.as_ref();
                    let at = Some(position);
                    ObjectReader { problem: None, default, list: "items", at, ..*self }.object(index, into);
                }
            }
            Some((list, value)) => {
                if !is_known {
                    return false;
                }
                let Some(kind) = self.text(root, &["kind"]) else { return false };

                let reason = format!("a list is expected here, not {}", describe(value));
                let problem = DocumentProblem::new(reason, self.offset(list));
                let problem = DocumentProblem { path: Segment::path("items"), ..problem };
                into.items.push(Item::Invalid(self.attribute(root, kind, problem)));
                return true;
            }
            // Go encodes an empty list as `items: null`.
            None if is_known || (!self.is_verbatim() && get(self.nodes, root, "items").is_some()) => {}
            None => return false,
        }

        self.end_list(root, first, into);
        true
    }

    /// Records what the list at `root` covers. Its items are those from index `first` on.
    pub(super) fn end_list(&self, root: usize, first: usize, into: &mut Document) {
        let found = into.items.get(first..).unwrap_or_default();
        let item_type = item_type(self.nodes, root, self.options.default_type);
        let is_manifest = self.text(root, &["kind"]).is_some()
            || found.iter().any(Item::is_kubernetes_object)
            || (found.is_empty() && item_type.is_some());

        if !is_manifest {
            into.items.truncate(first);
            let offset = self.offset(root);
            into.add_foreign(match self.nodes.get(root).map(|node| &node.value) {
                Some(Value::Seq) => {
                    DocumentProblem::new("an object is expected here, not a list".to_owned(), offset)
                }
                _ => DocumentProblem {
                    path: Segment::path("kind"),
                    ..DocumentProblem::new("it is missing".to_owned(), offset)
                },
            });
            return;
        }

        if let Some(metadata) = get(self.nodes, root, DUMP_FIELD) {
            self.read_other(metadata, DUMP_API_VERSION, DUMP_KIND, into);
        }

        if get(self.nodes, root, DUMP_END_FIELD).is_some() {
            into.items.push(Item::DumpEnd);
        }

        let is_last_page = self.text(root, &["metadata", "continue"]).is_none();
        if !is_last_page {
            let declared = item_type.as_ref().map(|item_type| item_type.kind.as_str());
            let kind = declared.or_else(|| into.objects().last().map(|object| &*object.kind));
            if let Some(kind) = kind {
                let truncated = Item::Truncated(kind.into());
                into.items.push(truncated);
            }
        }

        match item_type {
            Some(item_type) if is_last_page => {
                let link = self.text(root, &["metadata", "selfLink"]);
                let scope = link.and_then(|link| link.split_once("/namespaces/")?.1.split_once('/'));
                into.add_list(item_type, first, scope.map(|(namespace, _)| namespace.into()));
            }
            _ => into.items.push(Item::PlainList),
        }
    }

    fn has_real_template(&self, root: usize) -> bool {
        // In a cluster, a controller uses its template whatever its annotations are.
        let is_placeholder = self.text(root, &["metadata", "annotations", PLACEHOLDER_ANNOTATION]).is_some()
            && self.text(root, &["metadata", "resourceVersion"]).is_none();
        get_path(self.nodes, root, &["spec", "template"]).is_some() && !is_placeholder
    }

    /// Decodes an object whose type is known.
    fn read_typed(&self, root: usize, version: &str, kind: &str, into: &mut Document) {
        let scheduler_kind = find_kind(version, kind);
        let controller_kind = ControllerObjectKind::find(version, kind);
        let name = match (scheduler_kind, controller_kind) {
            (Some(kind), _) => kind.as_str(),
            (None, Some(kind)) => kind.as_str(),
            (None, None) => {
                self.read_other(root, version, kind, into);
                return;
            }
        };

        if scheduler_kind.is_none() {
            into.items.push(Item::Unused(TypeMeta::new(version, kind).into()));
        }
        let object = match scheduler_kind.map(|kind| self.decode_object(root, kind)).transpose() {
            Ok(object) => object,
            Err(error) => {
                into.items.push(Item::Invalid(self.decode_problem(root, kind, error)));
                return;
            }
        };

        // The scheduler reads only the selector of a ReplicaSet or StatefulSet, so a dump may omit the template.
        let mut controller_object = None;
        if let Some(controller_kind) = controller_kind
            && (object.is_none() || self.is_verbatim() || self.has_real_template(root))
        {
            match self.decode_controller_object(root, controller_kind) {
                Ok(decoded) => controller_object = Some(decoded),
                Err(error) => {
                    into.items.push(Item::InvalidControllerObject(self.decode_problem(root, kind, error)))
                }
            }
        }
        if scheduler_kind == Some(Kind::ReplicationController)
            && self.has_real_template(root)
            && let Classified::Workload(workload) = self.classify(root, version, kind)
        {
            controller_object = Some(ControllerObject::Workload(workload));
        }

        if object.is_none() && controller_object.is_none() {
            into.items.extend(self.validate(root, version, kind, None));
            return;
        }

        if let Some(object) = &object {
            self.read_facts(root, object, into);
        }

        let is_cluster_scoped = scheduler_kind.is_some_and(|kind| !kind.is_namespaced());
        let mut unready_container = None;
        let mut pod_columns = None;
        let mut final_status = None;
        if let Some(Object::Pod(pod)) = &object {
            if pod.status.phase == "Pending" {
                unready_container = facts::unready_container(self.nodes, root).map(Box::new);
            }
            if pod.is_terminal() {
                final_status = Some(Box::new(super::pod_columns::read_final_status(self.nodes, root)));
            }
            pod_columns = super::pod_columns::read(self.nodes, root, pod).map(Box::new);
        }

        let decoded = Box::new(DecodedObject {
            pod_columns,
            final_status,
            unready_container,
            kind: name.into(),
            has_generated_name: self.name_prefix(root).is_some(),
            has_status: self.has_status(root),
            object,
            controller_object,
            observed: facts::newest_condition_time(self.nodes, root),
            offset: self.offset(root),
            namespace_dropped: is_cluster_scoped && self.text(root, &["metadata", "namespace"]).is_some(),
        });
        let invalid = self.validate(root, version, kind, Some(&decoded));
        into.items.push(Item::Object(decoded));
        into.items.extend(invalid);
    }

    fn has_status(&self, root: usize) -> bool {
        get(self.nodes, root, "status").is_some_and(|status| entries(self.nodes, status).next().is_some())
    }

    /// Reads the facts about a node or a pod that its decoded form does not have.
    fn read_facts(&self, root: usize, object: &Object, into: &mut Document) {
        match object {
            Object::Node(node) => {
                if let Some(version) = self.text(root, &["status", "nodeInfo", "kubeletVersion"]) {
                    into.items.push(Item::KubeletVersion(version.to_owned()));
                }
                if let Some(volumes) = get_path(self.nodes, root, &["status", "volumesInUse"])
                    && let count @ 1.. = items(self.nodes, volumes).count()
                {
                    into.items.push(Item::VolumesInUse(Box::new((node.name().clone(), count))));
                }
            }
            Object::Pod(pod) => {
                if let Some(scheduler) = facts::scheduler_pod(self.nodes, root, pod) {
                    into.items.push(Item::Scheduler(scheduler.into()));
                }
            }
            _ => {}
        }
    }

    /// Reads an object of a kind that neither the scheduler nor the simulated controllers decode.
    fn read_other(&self, root: usize, version: &str, kind: &str, into: &mut Document) {
        if (version, kind) == (DUMP_API_VERSION, DUMP_KIND) {
            into.items.push(match DumpMetadata::deserialize(Decoder::new(self.nodes, root)) {
                Ok(metadata) => Item::Dump(Box::new(metadata)),
                Err(error) => Item::Invalid(self.decode_problem(root, kind, error)),
            });
            return;
        }

        if !self.is_verbatim()
            && !facts::is_stored(self.nodes, root)
            && get(self.nodes, root, "metadata").is_some()
            && let Some((meant_version, meant_kind)) = nearest_type(version, kind)
        {
            let (field, meant) =
                if meant_kind == kind { ("apiVersion", meant_version) } else { ("kind", meant_kind) };
            let reason = format!("{version} has no kind {kind:?} (did you mean {meant:?}?)");
            let offset = self.offset(get(self.nodes, root, field).unwrap_or(root));
            let problem =
                DocumentProblem { path: Segment::path(field), ..DocumentProblem::new(reason, offset) };
            into.items.push(Item::Invalid(self.attribute(root, meant_kind, problem)));
            return;
        }

        let invalid = |error| Item::Invalid(self.decode_problem(root, kind, error));
        if let Some(admission) = facts::admission(self.nodes, root, version, kind) {
            into.items.push(admission.unwrap_or_else(invalid));
        }
        if let Some(autoscaling) = autoscalers::read(self.nodes, root, version, kind) {
            into.items.push(autoscaling.unwrap_or_else(invalid));
        }

        let namespace = self.options.default_namespace.unwrap_or("default");
        facts::collect(self.nodes, root, version, kind, namespace, &mut into.items);
        into.items.push(Item::Unused(TypeMeta::new(version, kind).into()));

        match self.classify(root, version, kind) {
            Classified::Workload(workload) => into.items.push(Item::Object(Box::new(DecodedObject {
                kind: format!("{}/{kind}", api_group(version)).into(),
                has_generated_name: self.name_prefix(root).is_some(),
                has_status: self.has_status(root),
                object: None,
                unready_container: None,
                pod_columns: None,
                final_status: None,
                observed: None,
                controller_object: Some(ControllerObject::Workload(workload)),
                offset: self.offset(root),
                namespace_dropped: false,
            }))),
            Classified::NotSimulated => {
                into.items.push(Item::NotSimulated(TypeMeta::new(version, kind).into()))
            }
            Classified::Irrelevant => {}
        }
    }

    fn classify(&self, root: usize, version: &str, kind: &str) -> Classified {
        if self.is_verbatim() {
            return Classified::Irrelevant;
        }
        classify(version, kind, || {
            let mut value = serde_json::Value::deserialize(Decoder::new(self.nodes, root)).ok()?;
            if let Some(prefix) = self.name_prefix(root) {
                value.get_mut("metadata")?.as_object_mut()?.insert("name".to_owned(), prefix.into());
            }
            if let Some(namespace) = self.options.default_namespace
                && self.text(root, &["metadata", "namespace"]).is_none_or(str::is_empty)
            {
                value.get_mut("metadata")?.as_object_mut()?.insert("namespace".to_owned(), namespace.into());
            }
            Some(value)
        })
    }

    fn validate(
        &self,
        root: usize,
        version: &str,
        kind: &str,
        decoded: Option<&DecodedObject>,
    ) -> Option<Item> {
        let is_stored = || facts::is_stored(self.nodes, root);
        let only_typing_errors = match self.options.scrutiny {
            Scrutiny::None => return None,
            Scrutiny::Handwritten if decoded.map_or_else(is_stored, DecodedObject::is_from_cluster) => {
                return None;
            }
            Scrutiny::Edited => is_stored(),
            Scrutiny::Handwritten | Scrutiny::All => false,
        };

        let mut fields =
            validation::validate_tree(version, kind, self.nodes, root, self.options.selector_check);
        if only_typing_errors {
            fields.retain(|field| field.is_decisive && field.suggestion.is_some());
        }
        if fields.is_empty() {
            return None;
        }

        self.options.budget.spend(fields.iter().map(|it| ITEM_MEMORY + it.reason.len()).sum(), 0);
        let written_key = || self.attribute(root, kind, DocumentProblem::default()).key;
        let key = decoded.map(DecodedObject::key).or_else(written_key)?;
        Some(Item::InvalidFields(Box::new(((kind.into(), key), fields))))
    }

    fn decode_object(&self, root: usize, kind: Kind) -> Result<Object, DecodeError> {
        let mut object = self.options.interner.borrow_mut().decode(kind, self.nodes, root)?;
        self.default_metadata(root, object.metadata_mut(), kind.is_namespaced())?;
        Ok(object)
    }

    fn decode_controller_object(
        &self,
        root: usize,
        kind: ControllerObjectKind,
    ) -> Result<ControllerObject, DecodeError> {
        let interner = &mut *self.options.interner.borrow_mut();
        let template_at = get_path(self.nodes, root, &["spec", "template"]);

        // An invalid template is decoded again with the rest, which finds its first error and the path to it.
        let has_template = matches!(kind, ControllerObjectKind::Workload(it) if it != WorkloadKind::CronJob);
        let template = template_at.filter(|_| has_template).and_then(|at| interner.template(self.nodes, at));
        let skipped = [template_at.filter(|_| template.is_some())];

        let mut object =
            ControllerObject::deserialize_kind(kind, Decoder::new(self.nodes, root).skipping(&skipped))?;
        if let (ControllerObject::Workload(workload), Some(template)) = (&mut object, template) {
            *workload.template_mut() = template;
        }
        self.default_metadata(root, object.metadata_mut(), kind.is_namespaced())?;

        object.check().map_err(|problem| {
            let mut path = Segment::path(&problem.path);

            // Locate the deepest part of the path that exists in the source.
            let mut location = root;
            for segment in &path {
                let Segment::Key(key) = segment else { break };
                let Some(child) = get(self.nodes, location, key) else { break };
                location = child;
            }

            path.reverse();
            DecodeError { reason: problem.reason, path, offset: Some(self.offset(location)) }
        })?;

        if let (ControllerObject::Workload(workload), Some(at)) = (&mut object, template_at) {
            if let Workload { metadata, spec: WorkloadSpec::ReplicaSet(spec), .. } = &mut **workload {
                interner.share_replica_set(self.nodes, root, metadata, spec.selector.as_mut());
            }

            let source = TemplateSource {
                nodes: self.nodes,
                root: at,
                is_stored: !workload.metadata.resource_version.is_empty(),
                recorded: self.text(root, &[RECORDED_FIELD]),
            };
            if let Some(facts) = source.facts(&mut interner.template_facts) {
                workload.template_digest = facts.digest;
                workload.lacks_readiness_probe = facts.lacks_readiness_probe
                    || workload.metadata.annotations.contains_key(NO_READINESS_PROBE);
            }
        }
        Ok(object)
    }

    /// Defaults the namespace. An object with `generateName` is named by the prefix until the loader finishes.
    fn default_metadata(
        &self,
        root: usize,
        metadata: &mut ObjectMeta,
        is_namespaced: bool,
    ) -> Result<(), DecodeError> {
        if metadata.name.is_empty() {
            metadata.name = self.name_prefix(root).ok_or_else(|| self.missing_name(root))?.into();
        }
        if !is_namespaced {
            metadata.namespace = Str::default();
        } else if metadata.namespace.is_empty() {
            metadata.namespace = self.options.default_namespace.unwrap_or("default").into();
        }
        Ok(())
    }

    fn decode_problem(&self, root: usize, kind: &str, error: DecodeError) -> Box<DocumentProblem> {
        let DecodeError { reason, mut path, offset } = error;
        path.reverse();
        let offset = offset.unwrap_or_else(|| self.offset(root));
        self.attribute(root, kind, DocumentProblem { path, ..DocumentProblem::new(reason, offset) })
    }

    fn missing_name(&self, root: usize) -> DecodeError {
        let location = self.offset(get(self.nodes, root, "metadata").unwrap_or(root));
        let path = ["name", "metadata"].map(|key| Segment::Key(key.into())).to_vec();
        DecodeError { reason: "it is missing".to_owned(), path, offset: Some(location) }
    }
}

/// Returns the type of a list's items: the one that its kind implies, or else `hint`.
pub(super) fn item_type(nodes: &[Node<'_>], list: usize, hint: Option<&TypeMeta>) -> Option<TypeMeta> {
    let kind = text_at(nodes, list, &["kind"]).and_then(|kind| kind.strip_suffix("List"));
    match kind.filter(|kind| !kind.is_empty()) {
        Some(kind) => text_at(nodes, list, &["apiVersion"])
            .map(|version| TypeMeta::new(version, kind))
            .or_else(|| hint.filter(|hint| hint.kind == kind).cloned()),
        None => hint.cloned(),
    }
}

/// Returns whether the scheduler or the simulated controllers read objects of a type.
pub(super) fn is_read(version: &str, kind: &str) -> bool {
    find_kind(version, kind).is_some() || ControllerObjectKind::find(version, kind).is_some()
}

/// Looks up a kind by name and API group. An object in another version is converted before it is decoded.
pub(super) fn find_kind(version: &str, kind: &str) -> Option<Kind> {
    Kind::ALL.iter().copied().find(|supported| {
        supported.as_str() == kind && api_group(supported.api_version()) == api_group(version)
    })
}

/// Returns the API version and kind that were probably meant: a kind that is read, misspelled in its built-in API
/// group or placed in another one.
fn nearest_type(version: &str, kind: &str) -> Option<(&'static str, &'static str)> {
    let group = api_group(version);
    // Other groups have had kinds that are two edits apart, such as ResourceClass and ResourceClaim.
    let limit = if matches!(group, "" | "apps") && kind.len() >= 8 { 2 } else { 1 };
    let workloads = WorkloadKind::ALL.iter().map(|known| (known.api_version(), known.as_str()));
    let known = Kind::ALL.iter().map(|known| (known.api_version(), known.as_str())).chain(workloads);
    let is_built_in = matches!(group, "" | "apps" | "batch" | "policy");
    let candidates = known.filter(|(version, name)| {
        api_group(version) == group && name.len().abs_diff(kind.len()) <= limit
            || is_built_in && *name == kind
    });
    let distances = candidates.map(|(version, name)| {
        (strsim::osa_distance(&kind.to_ascii_lowercase(), &name.to_ascii_lowercase()), (version, name))
    });
    distances.min().filter(|(distance, _)| *distance <= limit).map(|(_, meant)| meant)
}
