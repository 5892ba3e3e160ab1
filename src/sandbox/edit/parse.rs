//! Parses textual cluster changes such as `drain node-1`, `scale deployment/web 5` and `weight
//! NodeResourcesFit=3`.
//!
//! `schedscope whatif`, the console's `:whatif` and scenario steps share this syntax. Each form consumes a
//! fixed number of words, or with `NODE...` those up to the next verb, so several changes can be written in
//! sequence. `rule` consumes all remaining words. Files are read through a callback from the caller.

use schedscope_api::selector::SelectorSyntaxError;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Selector, Str};
use schedscope_scheduler::config::UnknownPreset;

use super::{DrainMode, Edit, NodeSelection, RuleChange, WorkloadSelector};

/// An error from a caller's callback for reading files.
pub type ReadError = Box<dyn std::error::Error + Send + Sync>;

/// A callback that reads a file named in a change.
pub type ReadFile<'a> = &'a dyn Fn(&str) -> Result<String, ReadError>;

/// An invalid change.
#[derive(Debug, thiserror::Error)]
pub enum ParseError {
    /// The first word is not the verb of any form.
    #[error("unknown change {0:?}; changes are: {forms}", forms = FORMS.map(|(form, _)| form).join(", "))]
    UnknownVerb(String),
    /// The arguments match no form of this verb.
    #[error("{}", usage(.0))]
    Usage(String),
    /// An argument is not a number.
    #[error("{text:?} is not a number; {}", usage(.verb))]
    NotANumber {
        /// The verb of the change.
        verb: String,
        /// The argument.
        text: String,
    },
    /// The kind to delete does not exist.
    #[error("delete: unknown kind {0:?}")]
    UnknownKind(String),
    /// The label selector is invalid.
    #[error("scale: {0:?} is not LABEL=VALUE[,LABEL=VALUE]")]
    InvalidSelector(String),
    /// The label selector for the nodes of this verb is invalid.
    #[error("{0}: {1}")]
    InvalidNodeSelector(String, SelectorSyntaxError),
    /// The preset does not exist.
    #[error(transparent)]
    UnknownPreset(#[from] UnknownPreset),
    /// A file cannot be read.
    #[error("{0}")]
    Read(ReadError),
}

/// The syntax and description of each change to the cluster.
pub const FORMS: [(&str, &str); 16] = [
    ("drain NODE...", "cordon nodes and evict their pods, as kubectl drain does"),
    ("drain -l SELECTOR", "drain the nodes that match a label selector"),
    ("drain --zone ZONE", "drain the nodes of a zone"),
    ("remove NODE...", "remove nodes, selected as for drain; controllers recreate their pods"),
    ("upgrade NODE... [--surge N]", "replace nodes, selected as for drain, one after another"),
    ("add FILE", "apply a manifest, such as a release or nodes; - is standard input"),
    ("add N like NODE", "add copies of an existing node, with their DaemonSet pods"),
    ("cordon NODE", "mark a node as unschedulable"),
    ("uncordon NODE", "mark a node as schedulable"),
    ("taint NODE KEY=VALUE:EFFECT", "taint a node; KEY:EFFECT- removes a taint"),
    ("label NODE KEY=VALUE", "label a node; KEY- removes a label"),
    ("down NODE...", "let nodes fail, selected as for drain: they become unreachable"),
    ("up NODE", "restart a node's kubelet"),
    ("scale KIND/[NAMESPACE/]NAME N", "scale a controller's pods; LABEL=VALUE N selects pods by label"),
    ("apply FILE", "create or replace the objects of a manifest"),
    ("delete KIND [NAMESPACE/]NAME", "delete an object, or a workload with its pods"),
];

/// The syntax of the changes to the scheduler's configuration, which only scenarios and lessons make.
const SCHEDULER_FORMS: [&str; 5] = [
    "config FILE",
    "preset NAME",
    "weight PLUGIN=N",
    "rule filter|score NAME EXPRESSION",
    "rule delete NAME",
];

/// The flags of `kubectl drain` that a simulated drain always has.
const IMPLIED_DRAIN_FLAGS: [&str; 3] = ["--ignore-daemonsets", "--delete-emptydir-data", "--force"];

const SHORT_NAMES: [(&str, Kind); 15] = [
    ("po", Kind::Pod),
    ("no", Kind::Node),
    ("ns", Kind::Namespace),
    ("svc", Kind::Service),
    ("pvc", Kind::PersistentVolumeClaim),
    ("pv", Kind::PersistentVolume),
    ("pdb", Kind::PodDisruptionBudget),
    ("sc", Kind::StorageClass),
    ("rs", Kind::ReplicaSet),
    ("sts", Kind::StatefulSet),
    ("rc", Kind::ReplicationController),
    ("pc", Kind::PriorityClass),
    ("quota", Kind::ResourceQuota),
    ("limits", Kind::LimitRange),
    ("claim", Kind::ResourceClaim),
];

/// Parses a sequence of changes.
///
/// # Errors
/// Returns an error for the first invalid change.
pub fn parse(words: &[&str], read_file: ReadFile<'_>) -> Result<Vec<Edit>, ParseError> {
    parse_in_namespace(words, None, read_file)
}

/// Like [`parse`], with the namespace of the names that have none.
///
/// # Errors
/// Returns an error for the first invalid change.
pub fn parse_in_namespace(
    words: &[&str],
    namespace: Option<&str>,
    read_file: ReadFile<'_>,
) -> Result<Vec<Edit>, ParseError> {
    let mut edits = Vec::new();
    let mut rest = words;
    while !rest.is_empty() {
        let (edit, remaining) = parse_one(rest, namespace, read_file)?;
        edits.push(edit);
        rest = remaining;
    }
    Ok(edits)
}

/// Parses the first change and returns it with the remaining words.
fn parse_one<'w, 't>(
    words: &'w [&'t str],
    namespace: Option<&str>,
    read_file: ReadFile<'_>,
) -> Result<(Edit, &'w [&'t str]), ParseError> {
    let verb = words.first().copied().unwrap_or_default();
    // In `taint nodes NAME ...`, the kind takes the place of the verb, so that the name is the second word.
    let has_node_kind = forms_of(verb)
        .any(|form| form.split(' ').nth(1).is_some_and(|it| it.starts_with("NODE")))
        && matches!(words, [_, "no" | "node" | "nodes", name, ..] if is_node_name(name));
    let words = if has_node_kind { &words[1..] } else { words };
    let usage = || ParseError::Usage(verb.to_owned());
    let word = |index: usize| words.get(index).copied().ok_or_else(usage);
    let name = |index: usize| word(index).map(node_name).map(Str::from);
    let number = |text: &str| {
        text.parse::<usize>()
            .map_err(|_| ParseError::NotANumber { verb: verb.to_owned(), text: text.to_owned() })
    };
    let file = |index: usize| -> Result<(String, String), ParseError> {
        let path = word(index)?;
        Ok((path.to_owned(), read_file(path).map_err(ParseError::Read)?))
    };
    let (edit, n) = match verb {
        _ if selects_nodes(verb) => {
            // The first argument, or the value of a flag, may have the name of a verb.
            let is_next_change =
                |at: &usize| is_verb(words[*at]) && !matches!(words[at - 1], "-l" | "--selector" | "--zone");
            let n = (2..words.len()).find(is_next_change).unwrap_or(words.len());
            (change_of_nodes(verb, words[1..n].to_vec())?, n)
        }
        "up" => (Edit::NodeUp(name(1)?), 2),
        "cordon" => (Edit::Cordon(name(1)?), 2),
        "uncordon" => (Edit::Uncordon(name(1)?), 2),
        "taint" => (Edit::Taint { node: name(1)?, taint: word(2)?.to_owned() }, 3),
        "label" => (Edit::Label { node: name(1)?, label: word(2)?.to_owned() }, 3),
        "add" if word(1)?.parse::<usize>().is_ok() => {
            let count = number(word(1)?)?;
            match (word(2)?, word(3)?) {
                ("node" | "nodes", "like") => (Edit::AddNodes { like: name(4)?, count }, 5),
                ("like", _) => (Edit::AddNodes { like: name(3)?, count }, 4),
                _ => return Err(usage()),
            }
        }
        "add" | "apply" => {
            let (source, text) = file(1)?;
            (Edit::Apply { source, text }, 2)
        }
        "config" => {
            let (source, text) = file(1)?;
            (Edit::Configure { source, text }, 2)
        }
        "preset" => (Edit::Preset(word(1)?.parse()?), 2),
        "rule" => (Edit::Rule(RuleChange::parse(&words[1..]).ok_or_else(usage)?), words.len()),
        "weight" => {
            let (plugin, weight, n) = match word(1)?.split_once('=') {
                Some((plugin, weight)) => (plugin, weight, 2),
                None => (word(1)?, word(2)?, 3),
            };
            let weight = i64::try_from(number(weight)?).map_err(|_| usage())?;
            (Edit::Weight { plugin: plugin.into(), weight }, n)
        }
        "scale" => {
            let (target, n) = match word(1)? {
                target if target.contains(['/', '=']) => (target.to_owned(), 3),
                kind => (format!("{kind}/{}", word(2)?), 4),
            };
            let replicas = number(word(n - 1)?.trim_start_matches("--replicas="))?;
            (Edit::Scale { workload: workload(&target, namespace)?, replicas }, n)
        }
        "delete" => {
            let (kind_name, target, n) = match word(1)?.split_once('/') {
                Some((kind, name)) => (kind, name, 2),
                None => (word(1)?, word(2)?, 3),
            };
            let edit = match (kind_named(kind_name), workload_kind(kind_name)) {
                (Some(kind), _) => delete(kind, target, namespace),
                (None, Some(kind)) => {
                    let (namespace, name) =
                        target.split_once('/').unwrap_or((namespace.unwrap_or("default"), target));
                    Edit::DeleteWorkload { kind, key: NamespacedName::new(namespace, name) }
                }
                (None, None) => return Err(ParseError::UnknownKind(kind_name.to_owned())),
            };
            (edit, n)
        }
        _ => return Err(ParseError::UnknownVerb(verb.to_owned())),
    };
    Ok((edit, words.get(n..).unwrap_or_default()))
}

/// Whether a word starts a change.
pub fn is_verb(word: &str) -> bool {
    forms_of(word).next().is_some()
}

fn forms_of(verb: &str) -> impl Iterator<Item = &'static str> {
    let forms = FORMS.iter().map(|(form, _)| *form).chain(SCHEDULER_FORMS);
    forms.filter(move |form| form.split(' ').next() == Some(verb))
}

/// Whether a change takes several nodes, `-l SELECTOR` or `--zone ZONE`.
pub fn selects_nodes(verb: &str) -> bool {
    forms_of(verb).any(|form| form.contains("NODE..."))
}

fn change_of_nodes(verb: &str, mut arguments: Vec<&str>) -> Result<Edit, ParseError> {
    Ok(match verb {
        "down" => Edit::NodeDown(node_selection(verb, &arguments)?),
        "remove" => Edit::RemoveNode(node_selection(verb, &arguments)?),
        "upgrade" => {
            let mut surge = 1;
            if let Some(at) = arguments.windows(2).position(|pair| pair[0] == "--surge") {
                let text = arguments[at + 1].to_owned();
                surge = text.parse().map_err(|_| ParseError::NotANumber { verb: verb.to_owned(), text })?;
                arguments.drain(at..at + 2);
            }
            Edit::Upgrade { nodes: node_selection(verb, &arguments)?, surge }
        }
        _ => {
            arguments.retain(|it| !IMPLIED_DRAIN_FLAGS.contains(it));
            Edit::Drain { nodes: node_selection(verb, &arguments)?, mode: DrainMode::Force }
        }
    })
}

fn node_selection(verb: &str, arguments: &[&str]) -> Result<NodeSelection, ParseError> {
    let usage = Err(ParseError::Usage(verb.to_owned()));
    match *arguments {
        ["-l" | "--selector", text] => match Selector::parse(text) {
            // An empty shell variable must not select every node.
            Ok(selector) if selector.is_empty() => usage,
            Ok(selector) => Ok(NodeSelection::Labels { text: text.to_owned(), selector }),
            Err(error) => Err(ParseError::InvalidNodeSelector(verb.to_owned(), error)),
        },
        ["--zone", zone] => Ok(NodeSelection::zone(zone)),
        _ if arguments.is_empty() || arguments.iter().any(|it| it.starts_with('-')) => usage,
        _ => Ok(NodeSelection::Names(arguments.iter().map(|it| Str::from(node_name(it))).collect())),
    }
}

fn usage(verb: &str) -> String {
    let forms: Vec<&str> = forms_of(verb).collect();
    format!("{verb}: expected {}", forms.join(" or "))
}

fn delete(kind: Kind, target: &str, namespace: Option<&str>) -> Edit {
    let key = match target.split_once('/') {
        Some((namespace, name)) => NamespacedName::new(namespace, name),
        None if kind.is_namespaced() => NamespacedName::new(namespace.unwrap_or("default"), target),
        None => NamespacedName::cluster(target),
    };
    match kind {
        Kind::Pod => Edit::DeletePod(key),
        Kind::Node => Edit::DeleteNode(key.name),
        kind => Edit::Delete { kind, key },
    }
}

fn workload(text: &str, namespace: Option<&str>) -> Result<WorkloadSelector, ParseError> {
    let namespace = namespace.map(Str::from);
    if text.contains('=') {
        let pairs: Option<Vec<(Str, Str)>> =
            text.split(',').map(|pair| pair.split_once('=').map(|(k, v)| (k.into(), v.into()))).collect();
        let pairs = pairs.ok_or_else(|| ParseError::InvalidSelector(text.to_owned()))?;
        return Ok(WorkloadSelector::Labels { namespace, pairs });
    }
    let parts: Vec<&str> = text.split('/').collect();
    let (kind, namespace, name) = match parts.as_slice() {
        [kind, name] => (*kind, namespace, *name),
        [kind, namespace, name] => (*kind, Some(Str::from(*namespace)), *name),
        _ => return Err(ParseError::Usage("scale".to_owned())),
    };
    let kind = workload_kind(kind).map_or_else(|| kind.to_owned(), |kind| kind.as_str().to_lowercase());
    Ok(WorkloadSelector::Owner { namespace, kind: kind.as_str().into(), name: name.into() })
}

/// Returns the name in `NAME` or in kubectl's `node/NAME`.
pub fn node_name(word: &str) -> &str {
    word.split_once('/')
        .filter(|(kind, _)| kind_named(kind) == Some(Kind::Node))
        .map_or(word, |(_, name)| name)
}

/// Whether a word can be the name of a node, as opposed to a taint, a label, a flag or the next change.
fn is_node_name(word: &str) -> bool {
    !is_verb(word) && !word.contains(['=', ':']) && word.trim_matches('-') == word
}

/// Resolves the kind of a workload as kubectl does.
pub fn workload_kind(word: &str) -> Option<WorkloadKind> {
    WorkloadKind::from_name(without_group(word))
}

fn without_group(kind: &str) -> &str {
    kind.split('.').next().unwrap_or_default()
}

/// Resolves a kind, plural or short name, with or without its API group, as kubectl does.
pub fn kind_named(word: &str) -> Option<Kind> {
    let word = without_group(word).to_lowercase();
    let short = SHORT_NAMES.iter().find(|(short, _)| *short == word).map(|(_, kind)| *kind);
    short.or_else(|| {
        Kind::ALL.iter().copied().find(|kind| kind.as_str().to_lowercase() == word || kind.resource() == word)
    })
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod tests {
    use super::*;

    fn read(words: &str) -> Result<Vec<String>, String> {
        let words: Vec<&str> = words.split_whitespace().collect();
        let read_file = |name: &str| -> Result<String, ReadError> {
            if name == "lost" { Err(format!("{name}: not found").into()) } else { Ok(String::new()) }
        };
        let edits = parse(&words, &read_file).map_err(|error| error.to_string())?;
        Ok(edits.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn parses_several_changes_in_sequence() {
        let changes = [
            ("drain n-1", "drain n-1"),
            ("drain n-1 n-2", "drain n-1 n-2"),
            ("drain -l pool=a,!spot", "drain -l pool=a,!spot"),
            ("drain --zone a", "drain -l topology.kubernetes.io/zone=a"),
            ("add 3 nodes like n-2", "add 3 like n-2"),
            ("add 2 like n-2", "add 2 like n-2"),
            ("scale deploy/shop/web 5", "scale deployment/web in shop to 5"),
            ("scale app=web,tier=a 0", "scale app=web,tier=a to 0"),
            ("weight NodeResourcesFit=3", "weight NodeResourcesFit=3"),
            ("weight ImageLocality 2", "weight ImageLocality=2"),
            ("delete po shop/a", "delete pod shop/a"),
            ("delete node/n-1", "delete node n-1"),
            ("delete pdb/shop/b", "delete poddisruptionbudget shop/b"),
            ("config c.yaml", "config c.yaml"),
            ("preset eks-most-allocated", "preset eks-most-allocated"),
            ("taint n a=b:NoSchedule", "taint n a=b:NoSchedule"),
            ("label n a-", "label n a-"),
            ("cordon n", "cordon n"),
            ("uncordon n", "uncordon n"),
            ("remove n", "remove n"),
            ("down n", "node n down"),
            ("down --zone a", "node -l topology.kubernetes.io/zone=a down"),
            ("remove n-1 n-2", "remove n-1 n-2"),
            ("upgrade -l a=b", "upgrade -l a=b --surge 1"),
            ("upgrade --surge 0 m n", "upgrade m n --surge 0"),
            ("up n", "node n up"),
            ("add x.yaml", "apply x.yaml"),
            ("apply y.yaml", "apply y.yaml"),
        ];
        assert_eq!(read(&changes.map(|(text, _)| text).join(" ")).unwrap(), changes.map(|(_, edit)| edit));
    }

    #[test]
    fn kubectl_forms_of_a_change_are_equal_to_the_plain_one() {
        for (plain, forms) in [
            (
                "drain a b",
                &["drain node/a nodes/b", "drain node a b", "drain --force a --ignore-daemonsets no/b"][..],
            ),
            ("cordon a", &["cordon Node/a", "cordon nodes a"]),
            ("taint a k=v:NoSchedule", &["taint nodes a k=v:NoSchedule", "taint node/a k=v:NoSchedule"]),
            ("add 2 like a", &["add 2 like node/a"]),
            ("scale deploy/web 5", &["scale deployments web 5", "scale deployment.apps/web --replicas=5"]),
            ("delete sts web", &["delete statefulsets.apps/web"]),
        ] {
            for form in forms {
                assert_eq!(read(form).unwrap(), read(plain).unwrap(), "{form}");
            }
        }
    }

    #[test]
    fn a_node_may_have_the_name_of_its_kind() {
        for change in
            ["cordon node", "label node a-", "taint node a=b:NoSchedule", "drain node.example.com b"]
        {
            assert_eq!(read(&format!("{change} cordon b")).unwrap(), [change, "cordon b"]);
        }
    }

    #[test]
    fn syntax_error_shows_the_expected_form() {
        for (words, message) in [
            ("drain", "drain: expected drain NODE... or drain -l SELECTOR or drain --zone ZONE"),
            ("add 3 n-1", "add: expected add FILE or add N like NODE"),
            ("scale web 3", "scale: expected scale KIND/[NAMESPACE/]NAME N"),
            ("delete thing x", "delete: unknown kind \"thing\""),
            ("config lost", "lost: not found"),
        ] {
            assert_eq!(read(words).unwrap_err(), message);
        }
        let error = read("explode n-1").unwrap_err();
        assert!(error.starts_with("unknown change \"explode\"; changes are: drain NODE...,"));
        assert!(read("scale rs/web many").unwrap_err().contains("\"many\" is not a number"));
    }
}
