//! Parses a source into documents, and lists into their items.
//!
//! An object without a kind that has lists of pods, nodes and so on is a kube-scheduler-simulator snapshot
//! (`ResourcesForSnap` in its simulator/snapshot/snapshot.go); its lists are decoded like typed lists.
//!
//! The source is split at `---` lines first, so that one invalid document does not hide the others. A part
//! that starts with `{` is parsed as JSON, with a fallback to YAML. List items are decoded one at a time, so
//! the value tree of a large dump is never fully in memory.
//!
//! With a [`Worker`], every other chunk of a large JSON list is decoded on a second thread. The start of that chunk
//! is a guess, and its items are used only if the first thread arrives exactly there. The worker stops before
//! anything unusual, so all errors are found and reported by the first thread.

use std::cell::RefCell;

use super::event::{Event, Events, Syntax, Token};
use super::facts::{is_single_object, may_be_single_object};
use super::item::{Document, DocumentProblem, Item, ReadOptions, Rules, TypeMeta, Worker};
use super::json::Json;
use super::limits::DecodeBudget;
use super::object::{ObjectReader, item_type};
use super::parts::{has_key, split};
use super::tree::{Anchors, Builder, ITEM_MEMORY, Node, Problem, Value, decoded_size, get, is_null, text_at};
use super::yaml::Yaml;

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
/// What troubleshoot.sh writes in place of a redacted value. Without quotes, YAML parses it as an alias.
const REDACTED: &str = "***HIDDEN***";
/// A plain scalar of the same length as [`REDACTED`], so that offsets stay valid.
const REDACTED_SCALAR: &str = "___HIDDEN___";
/// The number of bytes of a list that a thread decodes at a time.
pub(super) const CHUNK_SIZE: usize = 1 << 20;

/// Decodes all documents of a source.
pub(super) fn read(text: &str, options: ReadOptions<'_>) -> Vec<Document> {
    if u32::try_from(text.len()).is_err() {
        let problem = DocumentProblem::new("it is larger than 4 GiB".to_owned(), 0);
        return vec![Document {
            number: 1,
            items: vec![Item::Invalid(problem.into())],
            ..Document::default()
        }];
    }

    let mut documents = Vec::new();
    let parts = split(text);
    let last_part = parts.last().map_or("", |(_, part)| part);
    for (base, part) in parts {
        if options.budget.check().is_err() {
            break;
        }

        let mut parsed = parse(part, base, options);
        if parsed.error.is_some() && options.rules != Rules::Verbatim && part.contains(REDACTED) {
            parsed = parse(&part.replace(REDACTED, REDACTED_SCALAR), base, options);
        }

        if let Some((problem, mut partial)) = parsed.error {
            options.budget.spend(ITEM_MEMORY, part.len());
            let has_objects = partial.items.iter().any(Item::is_kubernetes_object);
            let is_manifest = has_objects || !problem.kind.is_empty() || looks_like_manifest(part);
            if options.rules != Rules::Lenient {
                partial = Document::default();
            }
            partial.items.push(if is_manifest {
                Item::Invalid(problem.into())
            } else {
                Item::Foreign(problem.into())
            });
            parsed.documents.push(partial);
        } else if let [document] = parsed.documents.as_mut_slice()
            && let [Item::Configuration { location: None, text }, _] = document.items.as_mut_slice()
        {
            // With the original text, errors in the configuration have the line numbers of the document.
            part.clone_into(text);
        }

        documents.append(&mut parsed.documents);
    }

    if may_be_cut(last_part, &documents, options)
        && let Some(last) = documents.last_mut()
    {
        last.items.push(Item::Cut);
    }

    for (position, document) in documents.iter_mut().enumerate() {
        document.number = position + 1;
    }
    documents
}

/// Returns whether a source may break off before objects of other kinds than the problem in its last document names.
fn may_be_cut(last_part: &str, documents: &[Document], options: ReadOptions<'_>) -> bool {
    let is_only = documents.len() == 1;
    // YAML in block style is often still valid after a cut, but its last object is not.
    let ends_abruptly = !last_part.ends_with(['\n', '}', ']']);

    match documents.last().and_then(|document| document.items.last()) {
        Some(Item::Foreign(_)) => !is_only && (ends_abruptly || has_key(last_part, "apiVersion")),
        Some(Item::Invalid(problem) | Item::InvalidControllerObject(problem)) => {
            let is_whole = problem.is_too_deep || problem.is_unsupported;
            let is_broken = problem.is_syntax || ends_abruptly || !is_only && problem.key.is_none();
            let is_of_one_kind = is_only && (problem.is_in_typed_list || options.default_type.is_some());
            is_broken && !is_whole && !is_of_one_kind && !problem.kind.is_empty()
        }
        _ => false,
    }
}

/// The result of parsing one part of a source.
struct Parsed {
    /// The complete documents.
    documents: Vec<Document>,
    /// The syntax error that ended parsing, with the complete items of the list that contains it.
    error: Option<(DocumentProblem, Document)>,
}

fn parse(part: &str, base: usize, options: ReadOptions<'_>) -> Parsed {
    let is_flow = part.trim_start().starts_with(['{', '[']);
    let read_yaml = || DocumentReader::new(Yaml::new(part, base), is_flow, options).read_all();
    if !is_flow {
        return read_yaml();
    }

    let json = DocumentReader::new(Json::new(part, base), is_flow, options).read_all();
    if json.error.is_none() || options.budget.check().is_err() {
        return json;
    }

    // If both parsers fail, a quoted key indicates that the input is meant to be JSON.
    let yaml = read_yaml();
    if yaml.error.is_some() && looks_like_json(part) { json } else { yaml }
}

fn looks_like_json(part: &str) -> bool {
    let part = part.trim_start();
    let object = part.strip_prefix('[').map_or(part, str::trim_start);
    object.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with(['"', '}']))
}

/// Returns whether a part that cannot be parsed is meant to be a manifest, unlike a log or a README that
/// quotes one.
fn looks_like_manifest(part: &str) -> bool {
    let mut lines = part.lines().map(|line| line.trim_start_matches([' ', '-']));
    let first =
        lines.find(|line| !line.trim().is_empty() && !line.starts_with(['#', '%'])).unwrap_or_default();
    let starts_with_key =
        ["apiVersion", "kind", "metadata", "items"].iter().any(|key| first.starts_with(key));
    (starts_with_key || part.trim_start().starts_with(['{', '[']))
        && has_key(part, "metadata")
        && (has_key(part, "apiVersion") || has_key(part, "kind"))
}

/// A list item that is buffered until the list's `kind` is known, which may follow `items`.
struct BufferedItem<'a> {
    nodes: Vec<Node<'a>>,
    problem: Option<Problem>,
    position: usize,
}

/// A list whose items are decoded one at a time.
struct List {
    /// The name of the field that holds the list. Empty if the document is an array.
    name: &'static str,
    /// The type of the items that have none.
    default: Option<TypeMeta>,
}

/// The items of a list that have been read so far.
#[derive(Default)]
struct Items<'a> {
    decoded: Document,
    /// The index of the next item in its list.
    position: usize,
    /// The length of `decoded.items` before the latest item.
    len_before_last: usize,
    buffered: Vec<BufferedItem<'a>>,
}

/// Consecutive items of a list that a [`Worker`] has decoded.
struct Chunk {
    items: Vec<Item>,
    /// The number of list items.
    count: usize,
    /// The offset after the last list item.
    end: usize,
}

/// How much of a [`Chunk`] is decoded at the end of a list item.
#[derive(Clone, Copy)]
struct ChunkProgress {
    n_results: usize,
    n_list_items: usize,
    offset: usize,
}

/// Decodes items from the end of an item on, as long as the results do not depend on their position.
///
/// The last of them is left to the caller, which needs its tree if a syntax error follows.
fn read_chunk(json: Json<'_>, list: &List, options: ReadOptions<'_>) -> Chunk {
    let start = ChunkProgress { n_results: 0, n_list_items: 0, offset: json.offset() };
    let mut reader = DocumentReader::new(json, true, options);
    reader.offset = start.offset;

    let mut items = Items::default();
    let mut before_latest = start;
    let mut after_latest = start;
    while reader.read_item(list, &mut items) == Ok(true) && items.buffered.is_empty() {
        if !items.decoded.items.iter().skip(after_latest.n_results).all(Item::is_position_independent) {
            break;
        }
        before_latest = after_latest;
        after_latest = ChunkProgress {
            n_results: items.decoded.items.len(),
            n_list_items: items.position,
            offset: reader.events.offset(),
        };
    }

    let mut items = items.decoded.items;
    items.truncate(before_latest.n_results);
    Chunk { items, count: before_latest.n_list_items, end: before_latest.offset }
}

/// A parser of a part.
trait Parser<'a>: Events<'a> {
    /// Returns the parser if it reads JSON, where parsing can start at any item of a list.
    fn as_json(&mut self) -> Option<&mut Json<'a>>;
}

impl<'a> Parser<'a> for Json<'a> {
    fn as_json(&mut self) -> Option<&mut Self> {
        Some(self)
    }
}

impl<'a> Parser<'a> for Yaml<'a> {
    fn as_json(&mut self) -> Option<&mut Json<'a>> {
        None
    }
}

/// Reads the documents of one part.
struct DocumentReader<'a, 'o, E> {
    events: E,
    /// Whether the part is JSON or YAML in flow style, where truncation is a syntax error.
    is_flow: bool,
    options: ReadOptions<'o>,
    /// The offset of the latest token.
    offset: usize,
    anchors: Anchors<'a>,
    /// The current document, without the items of its lists.
    head: Builder<'a>,
    /// The current list item.
    item: Builder<'a>,
}

impl<'a, 'o, E: Parser<'a>> DocumentReader<'a, 'o, E> {
    fn new(events: E, is_flow: bool, options: ReadOptions<'o>) -> Self {
        Self {
            events,
            is_flow,
            options,
            offset: 0,
            anchors: Anchors::default(),
            head: Builder::default(),
            item: Builder::default(),
        }
    }

    fn read_all(mut self) -> Parsed {
        let mut documents = Vec::new();
        loop {
            let mut items = Items::default();
            self.head.clear();
            self.item.clear();

            let result = match self.events.next() {
                Ok(None) => return Parsed { documents, error: None },
                Ok(Some(first)) => self.read_document(first, &mut items),
                Err(error) => Err(error),
            };

            match result {
                Ok(document) => documents.extend(document),
                Err(syntax) => return Parsed { documents, error: Some(self.salvage(syntax, items)) },
            }
            if self.is_rest_too_large() {
                return Parsed { documents, error: None };
            }
        }
    }

    /// Returns whether the rest of the part belongs to an object that is too large. A part in block style has one
    /// document. One with anchors is read on, because the limit on aliases is the more helpful error.
    fn is_rest_too_large(&self) -> bool {
        !self.is_flow && self.head.is_too_large() && self.anchors.stored() == 0
    }

    /// Returns the problem for a syntax error, and the complete items before it.
    fn salvage(
        &mut self,
        Syntax { reason, offset, is_too_deep }: Syntax,
        items: Items<'a>,
    ) -> (DocumentProblem, Document) {
        let truncated = self.truncated_kind(&items);
        let head = self.head.partial();
        let declared = text_at(head, 0, &["kind"]);
        let item_kind = declared.and_then(|kind| kind.strip_suffix("List"));
        let hinted = self.options.default_type.map(|hint| hint.kind.as_str());
        let problem = DocumentProblem {
            kind: item_kind
                .or(declared)
                .filter(|kind| !kind.is_empty())
                .or(hinted)
                .unwrap_or_default()
                .into(),
            is_syntax: true,
            is_too_deep,
            is_in_typed_list: item_kind.is_some(),
            ..DocumentProblem::new(reason, offset)
        };

        // A tenant can cause the error in a custom resource, by nesting values too deeply.
        if may_be_single_object(&self.head.nodes, 0) {
            return (problem, Document::default());
        }
        let mut document = self.decode_buffered(items);
        document.items.extend(truncated);
        (problem, document)
    }

    /// Returns the kind of the objects in a truncated list, taken from the last item that shows its kind.
    fn truncated_kind(&mut self, items: &Items<'a>) -> Option<Item> {
        let decoded = || items.decoded.objects().last().map(|object| &*object.kind);
        let kind = text_at(self.item.partial(), 0, &["kind"]).or_else(decoded)?;
        Some(Item::Truncated(kind.into()))
    }

    #[inline]
    fn next(&mut self) -> Result<Token<'a>, Syntax> {
        let token =
            self.events.next()?.ok_or_else(|| Syntax::new("the document ends too early", self.offset))?;
        self.offset = token.offset;
        Ok(token)
    }

    /// Reads the document that starts with `first`. Returns `None` if it is empty.
    fn read_document(&mut self, first: Token<'a>, items: &mut Items<'a>) -> Result<Option<Document>, Syntax> {
        let start = first.offset;
        self.offset = start;
        let is_verbatim = self.options.rules == Rules::Verbatim;
        if first.event == Event::SeqStart && !is_verbatim {
            self.read_items(first, &List { name: "", default: self.options.default_type.cloned() }, items)?;
            charge(self.options.budget, &self.head, 0, start)?;
            return Ok(Some(self.finish_list(std::mem::take(items))));
        }

        let mut complete = self.head.feed(first, &mut self.anchors)?;
        let mut has_items = false;
        let mut ends_with_items = false;
        let mut snapshot: Option<Items<'a>> = None;
        while !complete && !self.is_rest_too_large() {
            let token = self.next()?;
            let is_list = token.event == Event::SeqStart;
            if is_list && self.head.is_at("items") {
                has_items = true;
                ends_with_items = true;
                let default = item_type(self.head.partial(), 0, self.options.default_type);
                self.read_items(token, &List { name: "items", default }, items)?;
            } else if is_list && let Some(list) = snapshot_list(&self.head) {
                let into = snapshot.get_or_insert_default();
                let first = into.decoded.items.len();
                self.read_items(token, &list, into)?;
                if let Some(item_type) = list.default {
                    into.decoded.add_list(item_type, first, None);
                }
            } else {
                complete = self.head.feed(token, &mut self.anchors)?;
                ends_with_items &= complete;
            }
        }

        // The text of lists has been accounted for with their items.
        let text = if has_items || snapshot.is_some() { 0 } else { self.offset.saturating_sub(start) };
        charge(self.options.budget, &self.head, text, start)?;

        let head = &self.head.nodes;
        if is_null(head, 0) {
            return Ok(None);
        }

        let kind = text_at(head, 0, &["kind"]);
        let has_version = get(head, 0, "apiVersion").is_some();
        if let Some(snapshot) = snapshot
            && get(head, 0, "kind").is_none()
            && !has_version
        {
            let mut document = snapshot.decoded;
            if get(head, 0, SNAPSHOT_CONFIGURATION).is_some_and(|at| !is_null(head, at)) {
                document.items.push(Item::SimulatorConfiguration);
            }
            self.report_head_problem(&mut document);
            return Ok(Some(document));
        }

        let is_object =
            if self.head.is_too_large() { may_be_single_object(head, 0) } else { is_single_object(head, 0) };
        if has_items && !is_object && kind.map_or(!is_verbatim, |kind| kind.ends_with("List")) {
            let is_truncated = kind.is_none() && has_version && ends_with_items && !self.is_flow;
            let items = std::mem::take(items);
            let document = if is_truncated { self.finish_truncated(items) } else { self.finish_list(items) };
            return Ok(Some(document));
        }

        let mut document = Document::default();
        self.head_reader().object(0, &mut document);
        Ok(Some(document))
    }

    fn head_reader(&self) -> ObjectReader<'_, 'a> {
        let nodes = &self.head.nodes;
        let problem = self.head.problem.as_ref();
        let options = self.options;
        ObjectReader { nodes, problem, default: options.default_type, list: "items", at: None, options }
    }

    fn report_head_problem(&self, document: &mut Document) {
        if let Some(problem) = &self.head.problem {
            let object = text_at(&self.head.nodes, 0, &["kind"]).unwrap_or_default().to_owned();
            document.items.push(Item::Invalid(DocumentProblem { object, ..problem.into() }.into()));
        }
    }

    /// Decodes the items of the list that `start` opens, and adds an empty list to the head in its place.
    fn read_items(&mut self, start: Token<'a>, list: &List, items: &mut Items<'a>) -> Result<(), Syntax> {
        items.position = 0;
        // A list that is shorter than a chunk does not use the worker.
        let mut has_more = self.read_items_until(start.offset + CHUNK_SIZE, list, items)?;
        while has_more {
            has_more = match self.options.worker {
                Some(worker) => self.read_two_chunks(worker, list, items)?,
                None => self.read_item(list, items)?,
            };
        }
        let end = Token { event: Event::SeqEnd, ..start };
        self.head.feed(start, &mut self.anchors)?;
        self.head.feed(end, &mut self.anchors)?;
        Ok(())
    }

    /// Decodes items until the last token of one is at `offset` or later. Returns `false` at the end of the list.
    fn read_items_until(
        &mut self,
        offset: usize,
        list: &List,
        items: &mut Items<'a>,
    ) -> Result<bool, Syntax> {
        while self.read_item(list, items)? {
            if self.offset >= offset {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Decodes a chunk of items while the worker decodes the next one. Returns `false` at the end of the list.
    fn read_two_chunks(
        &mut self,
        worker: &Worker,
        list: &List,
        items: &mut Items<'a>,
    ) -> Result<bool, Syntax> {
        let Some(later) = self.events.as_json().and_then(|json| json.guess_later_item(CHUNK_SIZE)) else {
            return self.read_items_until(self.offset + CHUNK_SIZE, list, items);
        };

        let ReadOptions {
            rules,
            default_type,
            default_namespace,
            retains_unstructured,
            scrutiny,
            selector_check,
            budget,
            ..
        } = self.options;
        let start = later.offset();
        let mut later = Some(later);
        let mut interner = worker.interner.take();
        let mut has_more = Ok(true);
        let mut chunk = None;

        (worker.join)(&mut || has_more = self.read_items_until(start - 1, list, items), &mut || {
            let cell = RefCell::new(std::mem::take(&mut interner));
            let options = ReadOptions {
                rules,
                default_type,
                default_namespace,
                retains_unstructured,
                scrutiny,
                selector_check,
                interner: &cell,
                worker: None,
                budget,
            };
            chunk = later.take().map(|json| read_chunk(json, list, options));
            interner = cell.into_inner();
        });
        worker.interner.replace(interner);

        // The worker's items are valid only if this thread has arrived exactly where the worker started.
        if has_more == Ok(true)
            && let Some(mut chunk) = chunk
            && let Some(json) = self.events.as_json().filter(|json| json.offset() == start)
        {
            json.skip_items(chunk.end);
            self.offset = chunk.end - 1;
            items.decoded.items.append(&mut chunk.items);
            items.position += chunk.count;
        }
        has_more
    }

    /// Decodes the next item of a list. Returns `false` at the end of the list.
    fn read_item(&mut self, list: &List, items: &mut Items<'a>) -> Result<bool, Syntax> {
        let start = self.offset;
        if let Some(json) = self.events.as_json()
            && json.read_next_item(&mut self.item)
        {
            self.offset = json.offset() - 1;
        } else {
            let mut token = self.next()?;
            if token.event == Event::SeqEnd {
                return Ok(false);
            }
            self.item.clear();
            while !self.item.feed(token, &mut self.anchors)? {
                token = self.next()?;
            }
        }

        charge(self.options.budget, &self.item, self.offset.saturating_sub(start), start)?;
        let position = items.position;
        items.position += 1;
        items.len_before_last = items.decoded.items.len();

        let is_map = self.item.nodes.first().is_some_and(|node| node.value == Value::Map);
        let kind_may_follow = list.default.is_none() && !list.name.is_empty() && !self.item.is_too_large();
        if is_map && kind_may_follow && text_at(&self.item.nodes, 0, &["kind"]).is_none() {
            let nodes = std::mem::take(&mut self.item.nodes);
            let problem = self.item.problem.take();
            items.buffered.push(BufferedItem { nodes, problem, position });
        } else {
            let reader = ObjectReader {
                nodes: &self.item.nodes,
                problem: self.item.problem.as_ref(),
                default: list.default.as_ref(),
                list: list.name,
                at: Some(position),
                options: self.options,
            };
            reader.object(0, &mut items.decoded);
        }
        Ok(true)
    }

    fn decode_buffered(&self, Items { mut decoded, buffered, .. }: Items<'a>) -> Document {
        let default = item_type(&self.head.nodes, 0, self.options.default_type);
        for BufferedItem { nodes, problem, position } in &buffered {
            let problem = problem.as_ref();
            let default = default.as_ref();
            let at = Some(*position);
            ObjectReader { nodes, problem, default, list: "items", at, options: self.options }
                .object(0, &mut decoded);
        }
        decoded
    }

    fn finish_list(&self, items: Items<'a>) -> Document {
        let mut document = self.decode_buffered(items);
        self.head_reader().end_list(0, 0, &mut document);
        self.report_head_problem(&mut document);
        document
    }

    /// Ends a list in block style that has no `kind`. kubectl writes it after the items, so the text was cut
    /// off, and the last item may lack fields although it is valid YAML.
    fn finish_truncated(&mut self, mut items: Items<'a>) -> Document {
        let truncated = self.truncated_kind(&items);
        if items.buffered.pop().is_none() {
            items.decoded.items.truncate(items.len_before_last);
        }
        let mut document = self.decode_buffered(items);
        document.items.extend(truncated);
        let reason = "the list ends without its kind, so it is probably truncated".to_owned();
        let kind = self.options.default_type.map_or("", |hint| hint.kind.as_str()).into();
        let problem = DocumentProblem { kind, is_syntax: true, ..DocumentProblem::new(reason, self.offset) };
        document.items.push(Item::Invalid(problem.into()));
        document
    }
}

/// Deducts the value in `tree`, which comes from `text` bytes at `offset`, before it is decoded.
fn charge(budget: &DecodeBudget, tree: &Builder<'_>, text: usize, offset: usize) -> Result<(), Syntax> {
    if !tree.is_too_large() {
        budget.spend(decoded_size(&tree.nodes), text);
    }
    budget.check().map_err(|error| Syntax::new(error.to_string(), offset))
}

/// Returns the snapshot list that starts at the builder's current position, if any.
fn snapshot_list(head: &Builder<'_>) -> Option<List> {
    let (name, version, kind) = SNAPSHOT_LISTS.iter().find(|(name, ..)| head.is_at(name))?;
    Some(List { name, default: Some(TypeMeta::new(version, kind)) })
}
