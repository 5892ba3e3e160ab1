//! Splits a source into documents and decodes their objects.
//!
//! An object without a kind that has lists of pods, nodes and so on is a kube-scheduler-simulator snapshot
//! (`ResourcesForSnap` in its simulator/snapshot/snapshot.go); its lists are decoded like typed lists.
//!
//! The source is split at `---` lines first, so that one invalid document does not hide the others. A part
//! that starts with `{` is parsed as JSON, with a fallback to YAML. List items are decoded one at a time, so
//! the value tree of a large dump is never fully in memory.

use std::collections::BTreeMap;

use serde::Deserialize as _;

use super::decode::{DecodeError, Decoder, describe};
use super::error::Segment;
use super::event::{Event, Events, Syntax, Token};
use super::json::Json;
use super::scalar::{Scalar, resolve};
use super::tree::{Anchors, Builder, Node, Problem, Value, get, get_text, items};
use super::yaml::Yaml;
use crate::workloads::{ControllerObject, ControllerObjectKind};
use crate::{Kind, Object};

/// The decoded contents of one document.
#[derive(Default)]
pub(super) struct Document {
    /// The 1-based document number.
    pub number: usize,
    pub objects: Vec<DecodedObject>,
    /// Number of skipped objects of unsupported kinds, by `apiVersion/kind`.
    pub unknown: BTreeMap<String, usize>,
    pub problems: Vec<DocumentProblem>,
    /// Objects for the simulated controllers.
    pub controller_objects: Vec<ControllerObject>,
    /// Errors in the objects for the simulated controllers.
    pub controller_object_problems: Vec<DocumentProblem>,
    /// Whether the document embeds a scheduler configuration, which is not decoded here.
    pub has_configuration: bool,
    /// Every object in unstructured form, or `None` if not requested.
    pub unstructured: Option<Vec<serde_json::Value>>,
}

impl Document {
    fn new(retains_unstructured: bool) -> Self {
        Self { unstructured: retains_unstructured.then(Vec::new), ..Self::default() }
    }
}

/// The list fields of a snapshot, with the API version and kind of their items.
const SNAPSHOT_LISTS: &[(&str, &str, &str)] = &[
    ("pods", "v1", "Pod"),
    ("nodes", "v1", "Node"),
    ("pvs", "v1", "PersistentVolume"),
    ("pvcs", "v1", "PersistentVolumeClaim"),
    ("storageClasses", "storage.k8s.io/v1", "StorageClass"),
    ("priorityClasses", "scheduling.k8s.io/v1", "PriorityClass"),
    ("namespaces", "v1", "Namespace"),
];
/// The field of a snapshot that holds the scheduler configuration.
const SNAPSHOT_CONFIGURATION: &str = "schedulerConfig";

/// A decoded object and its source offset.
pub(super) struct DecodedObject {
    pub object: Object,
    pub offset: usize,
    /// Whether a namespace was removed because the kind is cluster-scoped.
    pub namespace_dropped: bool,
}

/// A decoding error in an object, or a syntax error.
pub(super) struct DocumentProblem {
    pub object: String,
    pub path: Vec<Segment>,
    pub reason: String,
    pub offset: usize,
}

/// Decodes all documents of a source. If `retains_unstructured` is set, also keeps every object in unstructured form.
pub(super) fn read(text: &str, retains_unstructured: bool) -> Vec<Document> {
    if u32::try_from(text.len()).is_err() {
        let reason = "it is larger than 4 GiB".to_owned();
        let problem = DocumentProblem { object: String::new(), path: Vec::new(), reason, offset: 0 };
        return vec![Document { number: 1, problems: vec![problem], ..Document::default() }];
    }
    let mut documents = Vec::new();
    for (base, part) in split(text) {
        let first = documents.len();
        let is_json = part.trim_start().starts_with(['{', '[']);
        let json = is_json.then(|| read_part(Json::new(part, base), retains_unstructured, &mut documents));
        if matches!(json, Some(Ok(()))) {
            continue;
        }
        documents.truncate(first);
        let mut result = read_part(Yaml::new(part, base), retains_unstructured, &mut documents);
        // If both parsers fail, a quoted key indicates that the input is meant to be JSON.
        if result.is_err() && looks_like_json(part) {
            documents.truncate(first);
            result = read_part(Json::new(part, base), retains_unstructured, &mut documents);
        }
        if let Err(Syntax { reason, offset }) = result {
            let problem = DocumentProblem { object: String::new(), path: Vec::new(), reason, offset };
            documents.push(Document { problems: vec![problem], ..Document::default() });
        }
    }
    for (position, document) in documents.iter_mut().enumerate() {
        document.number = position + 1;
    }
    documents
}

fn looks_like_json(part: &str) -> bool {
    part.trim_start().strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with(['"', '}']))
}

/// Splits a source before `---` lines and after `...` lines. Comments and directives stay with the document
/// that they precede.
fn split(text: &str) -> Vec<(usize, &str)> {
    let mut parts = Vec::new();
    let mut line_start = if text.starts_with('\u{feff}') { '\u{feff}'.len_utf8() } else { 0 };
    let mut part_start = line_start;
    // State of the current part.
    let (mut has_content, mut has_directive) = (false, false);
    while let Some(rest) = text.get(line_start..).filter(|rest| !rest.is_empty()) {
        let length = rest.find('\n').map_or(rest.len(), |newline| newline + 1);
        let line = rest.get(..length).unwrap_or_default();
        let marked_by = |marker| {
            let after: Option<&str> = line.strip_prefix(marker);
            after.filter(|after| after.is_empty() || after.starts_with([' ', '\t', '\r', '\n']))
        };
        let start = marked_by("---");
        if start.is_some() && (has_content || !has_directive) {
            if has_content {
                parts.push((part_start, text.get(part_start..line_start).unwrap_or_default()));
            }
            part_start = line_start;
            has_content = false;
        }
        line_start += length;
        if marked_by("...").is_some() {
            if has_content {
                parts.push((part_start, text.get(part_start..line_start).unwrap_or_default()));
            }
            part_start = line_start;
            (has_content, has_directive) = (false, false);
            continue;
        }
        has_directive = !has_content && start.is_none() && (has_directive || line.starts_with('%'));
        let content = start.unwrap_or(line).trim_start();
        has_content |= !(content.is_empty() || content.starts_with('#') || line.starts_with('%'));
    }
    if has_content {
        parts.push((part_start, text.get(part_start..).unwrap_or_default()));
    }
    parts
}

/// Decodes the documents of one part.
fn read_part<'a>(
    mut events: impl Events<'a>,
    retains_unstructured: bool,
    documents: &mut Vec<Document>,
) -> Result<(), Syntax> {
    let mut anchors = Anchors::default();
    let mut head = Builder::default();
    let mut item = Builder::default();
    while let Some(first) = events.next()? {
        let mut document = Document::new(retains_unstructured);
        read_document(&mut events, first, &mut head, &mut item, &mut anchors, &mut document)?;
        if !is_null(&head.nodes, 0) {
            documents.push(document);
        }
    }
    Ok(())
}

/// Returns whether the value at `index` is null or missing.
fn is_null(nodes: &[Node<'_>], index: usize) -> bool {
    match nodes.get(index).map(|node| &node.value) {
        Some(Value::Plain(text)) => resolve(text) == Scalar::Null,
        Some(_) => false,
        None => true,
    }
}

/// Returns the byte offset of a field of the object at `offset`, by parsing the object's part of the source
/// again.
pub(super) fn locate(text: &str, offset: usize, path: &[Segment]) -> Option<usize> {
    let (base, part) = split(text).into_iter().rfind(|(base, _)| *base <= offset)?;
    locate_in(Json::new(part, base), offset, path).or_else(|| locate_in(Yaml::new(part, base), offset, path))
}

fn locate_in<'a>(mut events: impl Events<'a>, offset: usize, path: &[Segment]) -> Option<usize> {
    let mut anchors = Anchors::default();
    let mut builder = Builder::default();
    loop {
        builder.clear();
        while !builder.feed(events.next().ok()??, &mut anchors).ok()? {}
        let nodes = &builder.nodes;
        let is_object = |node: &Node<'_>| node.start as usize == offset && node.value == Value::Map;
        let Some(mut index) = nodes.iter().position(is_object) else { continue };
        for segment in path {
            index = match segment {
                Segment::Key(key) => get(nodes, index, key)?,
                Segment::Index(position) => items(nodes, index).nth(*position)?,
            };
        }
        return nodes.get(index).map(|node| node.start as usize);
    }
}

/// A list item that is buffered until the list's `kind` is known, which may follow `items`.
struct BufferedItem<'a> {
    nodes: Vec<Node<'a>>,
    problem: Option<Problem>,
    position: usize,
}

fn next<'a>(events: &mut impl Events<'a>, offset: usize) -> Result<Token<'a>, Syntax> {
    events.next()?.ok_or_else(|| Syntax::new("the document ends too early", offset))
}

fn read_document<'a>(
    events: &mut impl Events<'a>,
    first: Token<'a>,
    head: &mut Builder<'a>,
    item: &mut Builder<'a>,
    anchors: &mut Anchors<'a>,
    document: &mut Document,
) -> Result<(), Syntax> {
    head.clear();
    let mut offset = first.offset;
    let mut complete = head.feed(first, anchors)?;
    let retains_unstructured = document.unstructured.is_some();
    let mut listed = Document::new(retains_unstructured);
    let mut buffered = Vec::new();
    let mut has_items = false;
    let mut snapshot = None;
    while !complete {
        let token = next(events, offset)?;
        offset = token.offset;
        let is_list = token.event == Event::SeqStart;
        if is_list && head.is_at("items") {
            has_items = true;
            let list = List { name: "items", default: item_type(&head.nodes, 0) };
            read_items(events, offset, &list, item, anchors, &mut listed, &mut buffered)?;
            head.feed(Token { event: Event::SeqStart, ..token.clone() }, anchors)?;
            head.feed(Token { event: Event::SeqEnd, ..token }, anchors)?;
        } else if is_list && let Some(list) = snapshot_list(head) {
            let into = snapshot.get_or_insert_with(|| Document::new(retains_unstructured));
            read_items(events, offset, &list, item, anchors, into, &mut buffered)?;
            head.feed(Token { event: Event::SeqStart, ..token.clone() }, anchors)?;
            head.feed(Token { event: Event::SeqEnd, ..token }, anchors)?;
        } else {
            complete = head.feed(token, anchors)?;
        }
    }
    let kind = get_text(&head.nodes, 0, "kind").unwrap_or_default();
    let has_type = get(&head.nodes, 0, "kind").or_else(|| get(&head.nodes, 0, "apiVersion")).is_some();
    if let Some(snapshot) = snapshot.filter(|_| !has_type) {
        *document = snapshot;
        document.has_configuration =
            get(&head.nodes, 0, SNAPSHOT_CONFIGURATION).is_some_and(|at| !is_null(&head.nodes, at));
        if let Some(problem) = &head.problem {
            document.problems.push(document_problem(problem, String::new()));
        }
    } else if has_items && kind.ends_with("List") {
        let default = item_type(&head.nodes, 0);
        for BufferedItem { nodes, problem, position } in &buffered {
            let at = Some(*position);
            ObjectReader { nodes, problem: problem.as_ref(), default: default.as_ref(), list: "items", at }
                .object(0, &mut listed);
        }
        if let Some(problem) = &head.problem {
            listed.problems.push(document_problem(problem, kind.to_owned()));
        }
        *document = listed;
    } else {
        let problem = head.problem.as_ref();
        ObjectReader { nodes: &head.nodes, problem, default: None, list: "items", at: None }
            .object(0, document);
    }
    Ok(())
}

/// A list whose items are decoded one at a time.
struct List {
    /// The name of the field that holds the list.
    name: &'static str,
    /// Default API version and kind for items that omit them.
    default: Option<(String, String)>,
}

/// Returns the snapshot list that starts at the builder's current position, if any.
fn snapshot_list(head: &Builder<'_>) -> Option<List> {
    let (name, version, kind) = SNAPSHOT_LISTS.iter().find(|(name, ..)| head.is_at(name))?;
    Some(List { name, default: Some(((*version).to_owned(), (*kind).to_owned())) })
}

/// Derives the API version and kind of a typed list's items from the list fields parsed so far.
fn item_type(nodes: &[Node<'_>], list: usize) -> Option<(String, String)> {
    let kind = get_text(nodes, list, "kind")?.strip_suffix("List").filter(|kind| !kind.is_empty())?;
    Some((get_text(nodes, list, "apiVersion")?.to_owned(), kind.to_owned()))
}

fn read_items<'a>(
    events: &mut impl Events<'a>,
    mut offset: usize,
    list: &List,
    item: &mut Builder<'a>,
    anchors: &mut Anchors<'a>,
    listed: &mut Document,
    buffered: &mut Vec<BufferedItem<'a>>,
) -> Result<(), Syntax> {
    let List { name, default } = list;
    for position in 0.. {
        let mut token = next(events, offset)?;
        if token.event == Event::SeqEnd {
            break;
        }
        item.clear();
        loop {
            offset = token.offset;
            if item.feed(token, anchors)? {
                break;
            }
            token = next(events, offset)?;
        }
        if get(&item.nodes, 0, "kind").is_none() && default.is_none() {
            buffered.push(BufferedItem {
                nodes: std::mem::take(&mut item.nodes),
                problem: item.problem.take(),
                position,
            });
        } else {
            let problem = item.problem.as_ref();
            let at = Some(position);
            ObjectReader { nodes: &item.nodes, problem, default: default.as_ref(), list: name, at }
                .object(0, listed);
        }
    }
    Ok(())
}

fn document_problem(problem: &Problem, object: String) -> DocumentProblem {
    DocumentProblem {
        object,
        path: problem.path.clone(),
        reason: problem.reason.clone(),
        offset: problem.offset,
    }
}

/// The value tree of an object to decode, with its list context.
struct ObjectReader<'t, 'a> {
    nodes: &'t [Node<'a>],
    problem: Option<&'t Problem>,
    /// Default API version and kind if the object omits them.
    default: Option<&'t (String, String)>,
    /// The name of the field that holds the enclosing list.
    list: &'t str,
    /// The index in the enclosing list, if any.
    at: Option<usize>,
}

impl ObjectReader<'_, '_> {
    fn offset(&self, index: usize) -> usize {
        self.nodes.get(index).map_or(0, |node| node.start as usize)
    }

    /// Returns the object's label for error messages: its kind and name, or its index in the list.
    fn label(&self, root: usize, kind: &str) -> String {
        let metadata = get(self.nodes, root, "metadata");
        let text =
            |key| metadata.and_then(|metadata| get_text(self.nodes, metadata, key)).unwrap_or_default();
        let name = match (text("namespace"), text("name")) {
            (_, "") => self.at.map_or_else(String::new, |at| format!("{}[{at}]", self.list)),
            ("", name) => name.to_owned(),
            (namespace, name) => format!("{namespace}/{name}"),
        };
        if kind.is_empty() || name.is_empty() { format!("{kind}{name}") } else { format!("{kind} {name}") }
    }

    /// Decodes the object at `root`, or its items if it is a list.
    fn object(&self, root: usize, into: &mut Document) {
        let default_kind = self.default.map_or("", |(_, kind)| kind);
        let kind = get_text(self.nodes, root, "kind").unwrap_or(default_kind);
        let fail = |path: &[&str], reason: String, offset: usize, into: &mut Document| {
            let path = path.iter().map(|key| Segment::Key((*key).into())).collect();
            into.problems.push(DocumentProblem { object: self.label(root, kind), path, reason, offset });
        };
        let offset = self.offset(root);
        match self.nodes.get(root).map(|node| &node.value) {
            Some(Value::Map) => {}
            Some(value) if self.at.is_some() || !is_null(self.nodes, root) => {
                fail(&[], format!("an object is expected here, not {}", describe(value)), offset, into);
                return;
            }
            _ => return,
        }
        if let Some(problem) = self.problem {
            into.problems.push(document_problem(problem, self.label(root, kind)));
            return;
        }
        let default_version = self.default.map_or("", |(version, _)| version);
        let version = get_text(self.nodes, root, "apiVersion").unwrap_or(default_version);
        for (field, value) in [("kind", kind), ("apiVersion", version)] {
            if value.is_empty() {
                let reason = match get(self.nodes, root, field).and_then(|at| self.nodes.get(at)) {
                    Some(node) => format!("a name is expected here, not {}", describe(&node.value)),
                    None => "it is missing".to_owned(),
                };
                let location = get(self.nodes, root, field).map_or(offset, |at| self.offset(at));
                fail(&[field], reason, location, into);
                return;
            }
        }
        if kind.ends_with("List") && self.list(root, version, kind, into) {
            return;
        }
        if let Some(unstructured) = &mut into.unstructured {
            // Errors are ignored here; typed decoding reports them.
            let value = serde_json::Value::deserialize(Decoder::new(self.nodes, root));
            unstructured.extend(value.ok().map(|mut value| {
                value["apiVersion"] = version.into();
                value["kind"] = kind.into();
                value
            }));
        }
        if let Some(controller_kind) = ControllerObjectKind::find(version, kind) {
            match self.read_controller_object(root, controller_kind) {
                Ok(found) => into.controller_objects.push(found),
                Err(error) => into.controller_object_problems.push(self.decode_problem(root, kind, error)),
            }
        }
        let Some(supported) = find_kind(version, kind) else {
            *into.unknown.entry(format!("{version}/{kind}")).or_default() += 1;
            return;
        };
        match self.read(root, supported) {
            Ok(found) => into.objects.push(found),
            Err(error) => into.problems.push(self.decode_problem(root, kind, error)),
        }
    }

    /// Decodes the items of a list that is nested in another list or has no items. Returns whether the object
    /// is a list.
    fn list(&self, root: usize, version: &str, kind: &str, into: &mut Document) -> bool {
        let is_supported = kind
            .strip_suffix("List")
            .is_some_and(|item| item.is_empty() || find_kind(version, item).is_some());
        let Some(list) = get(self.nodes, root, "items").filter(|list| !is_null(self.nodes, *list)) else {
            return is_supported;
        };
        match self.nodes.get(list).map(|node| &node.value) {
            Some(Value::Seq) => {}
            Some(value) if is_supported => {
                into.problems.push(DocumentProblem {
                    object: self.label(root, kind),
                    path: vec![Segment::Key("items".into())],
                    reason: format!("a list is expected here, not {}", describe(value)),
                    offset: self.offset(list),
                });
                return true;
            }
            _ => return false,
        }
        let default = item_type(self.nodes, root);
        for (position, index) in items(self.nodes, list).enumerate() {
            let (nodes, default, at) = (self.nodes, default.as_ref(), Some(position));
            ObjectReader { nodes, problem: None, default, list: "items", at }.object(index, into);
        }
        true
    }

    fn read_controller_object(
        &self,
        root: usize,
        kind: ControllerObjectKind,
    ) -> Result<ControllerObject, DecodeError> {
        let mut object = ControllerObject::deserialize_kind(kind, Decoder::new(self.nodes, root))?;
        let metadata = object.metadata_mut();
        if metadata.name.is_empty() {
            return Err(self.missing_name(root));
        }
        if !kind.is_namespaced() {
            metadata.namespace = "".into();
        } else if metadata.namespace.is_empty() {
            metadata.namespace = "default".into();
        }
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
        Ok(object)
    }

    fn decode_problem(&self, root: usize, kind: &str, error: DecodeError) -> DocumentProblem {
        let DecodeError { reason, mut path, offset } = error;
        path.reverse();
        let offset = offset.unwrap_or_else(|| self.offset(root));
        DocumentProblem { object: self.label(root, kind), path, reason, offset }
    }

    fn missing_name(&self, root: usize) -> DecodeError {
        let location = get(self.nodes, root, "metadata").map_or(self.offset(root), |at| self.offset(at));
        let path = ["name", "metadata"].map(|key| Segment::Key(key.into())).to_vec();
        DecodeError { reason: "it is missing".to_owned(), path, offset: Some(location) }
    }

    fn read(&self, root: usize, kind: Kind) -> Result<DecodedObject, DecodeError> {
        let mut object = Object::deserialize_kind(kind, Decoder::new(self.nodes, root))?;
        let offset = self.offset(root);
        if object.metadata().name.is_empty() {
            return Err(self.missing_name(root));
        }
        let in_namespace = !object.metadata().namespace.is_empty();
        let namespace_dropped = in_namespace && !kind.is_namespaced();
        if namespace_dropped {
            object.metadata_mut().namespace = "".into();
        } else if !in_namespace && kind.is_namespaced() {
            object.metadata_mut().namespace = "default".into();
        }
        Ok(DecodedObject { object, offset, namespace_dropped })
    }
}

/// Looks up a kind by name and API group, ignoring the version.
fn find_kind(version: &str, kind: &str) -> Option<Kind> {
    fn group(version: &str) -> &str {
        version.rsplit_once('/').map_or("", |(group, _)| group)
    }
    Kind::ALL
        .iter()
        .copied()
        .find(|supported| supported.as_str() == kind && group(supported.api_version()) == group(version))
}
