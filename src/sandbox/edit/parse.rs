//! Parses textual cluster changes such as `drain node-1`, `scale deployment/web 5` and `weight
//! NodeResourcesFit=3`.
//!
//! `schedscope whatif`, the console's `:whatif` and its commands, and scenario steps share this syntax, with kubectl's
//! flags. Each form consumes a fixed number of words, or with `NODE...` those up to the next verb, so several changes
//! can be written in sequence. `rule` consumes all remaining words. Files are read through a callback from the caller.

use schedscope_api::selector::SelectorSyntaxError;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Selector, Str};
use schedscope_scheduler::config::UnknownPreset;

use super::flags::{Flag, Flags, Role, join_quoted};
pub use super::flags::{FlagError, IgnoredFlag};
use super::{DrainMode, Edit, NodeSelection, RuleChange, UpgradeStrategy, WorkloadSelector};

/// An error from a caller's callback for reading files.
pub type ReadFileError = Box<dyn std::error::Error + Send + Sync>;

/// A callback that reads a file named in a change.
pub type ReadFile<'a> = &'a dyn Fn(&str) -> Result<String, ReadFileError>;

/// An invalid change.
#[derive(Debug, thiserror::Error)]
pub enum EditParseError {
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
    /// A flag is invalid.
    #[error(transparent)]
    Flag(#[from] FlagError),
    /// A flag would be ignored, and the caller cannot report that.
    #[error("{0}")]
    IgnoredFlag(IgnoredFlag),
    /// The preset does not exist.
    #[error(transparent)]
    UnknownPreset(#[from] UnknownPreset),
    /// A file cannot be read.
    #[error("{0}")]
    Read(ReadFileError),
}

/// The syntax and description of each change to the cluster.
pub const FORMS: [(&str, &str); 17] = [
    ("drain NODE...", "cordon nodes and evict their pods, as kubectl drain does"),
    ("drain -l SELECTOR", "drain the nodes that match a label selector"),
    ("drain --zone ZONE", "drain the nodes of a zone"),
    ("remove NODE...", "remove nodes, selected as for drain; their pods are replaced"),
    ("upgrade NODE... [--surge N]", "replace or reboot nodes in turn"),
    ("add FILE", "apply a manifest, such as a release or nodes; - is standard input"),
    ("add N like NODE", "add copies of an existing node, with their DaemonSet pods"),
    ("cordon NODE", "mark a node as unschedulable"),
    ("uncordon NODE", "mark a node as schedulable"),
    ("taint NODE KEY=VALUE:EFFECT", "taint a node; KEY:EFFECT- removes a taint"),
    ("label NODE KEY=VALUE", "label a node; KEY- removes a label"),
    ("down NODE...", "let nodes fail, selected as for drain: they become unreachable"),
    ("up NODE", "restart a node's kubelet"),
    ("scale KIND/[NAMESPACE/]NAME N", "scale a controller's pods; LABEL=VALUE N selects pods by label"),
    ("rollout restart KIND/NAME", "replace all pods of a workload, by its update strategy"),
    ("apply FILE", "create or replace the objects of a manifest"),
    ("delete KIND [NAMESPACE/]NAME", "delete an object, or a workload with its pods"),
];

/// The syntax of the changes to the scheduler's configuration, which only scenarios and lessons make.
const SCHEDULER_FORMS: [&str; 5] =
    ["config FILE", "preset NAME", "weight PLUGIN=N", "rule POINT NAME EXPRESSION", "rule delete NAME"];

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

/// A parsed sequence of changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedChanges {
    /// The changes, in order.
    pub edits: Vec<Edit>,
    /// What to tell the user.
    pub ignored_flags: Vec<IgnoredFlag>,
    /// Whether `--dry-run` asks only for the result.
    pub is_dry_run: bool,
}

/// Parses the changes of a script, in which a drain implies `--force`.
///
/// # Errors
/// Returns an error for the first invalid change, or for a flag that would be ignored.
pub fn parse(words: &[&str], read_file: ReadFile<'_>) -> Result<Vec<Edit>, EditParseError> {
    let ParsedChanges { edits, ignored_flags, .. } = parse_command(words, None, DrainMode::Force, read_file)?;
    ignored_flags.first().map_or(Ok(edits), |flag| Err(EditParseError::IgnoredFlag(*flag)))
}

/// Parses the changes that a user has typed. `namespace` applies without `-n`, and `drain_mode` without `--force`.
///
/// # Errors
/// Returns an error for the first invalid change or flag.
pub fn parse_command(
    words: &[&str],
    namespace: Option<&str>,
    drain_mode: DrainMode,
    read_file: ReadFile<'_>,
) -> Result<ParsedChanges, EditParseError> {
    let words = join_quoted(words);
    let (flags, words) = Flags::extract(&Vec::from_iter(words.iter().map(String::as_str)))?;
    let is_dry_run = flags.has("--dry-run");
    let mut parser = Parser {
        namespace: flags.namespace()?.or(namespace),
        drain_mode,
        flags,
        words,
        start: 0,
        next: 0,
        read_file,
    };

    let mut edits = Vec::new();
    while parser.peek().is_some() {
        edits.push(parser.change()?);
    }

    let ignored_flags = parser.flags.finish(edits.iter().any(|edit| matches!(edit, Edit::Drain { .. })))?;
    Ok(ParsedChanges { edits, ignored_flags, is_dry_run })
}

struct Parser<'a> {
    flags: Flags<'a>,
    /// The words that are not flags.
    words: Vec<&'a str>,
    /// The index of the current change's verb.
    start: usize,
    /// The index of the next word.
    next: usize,
    namespace: Option<&'a str>,
    drain_mode: DrainMode,
    read_file: ReadFile<'a>,
}

impl<'a> Parser<'a> {
    fn change(&mut self) -> Result<Edit, EditParseError> {
        self.start = self.next;
        let verb = self.word()?;
        if starts_with_node(verb)
            && matches!(self.rest(), ["no" | "node" | "nodes", name, ..] if is_node_name(name))
        {
            self.next += 1;
        }

        Ok(match verb {
            "drain" => {
                let nodes = self.nodes()?;
                let mode = if self.flag(Role::Force).is_some() { DrainMode::Force } else { self.drain_mode };
                Edit::Drain { nodes, mode }
            }
            "down" => Edit::NodeDown(self.nodes()?),
            "remove" => Edit::RemoveNode(self.nodes()?),
            "upgrade" => {
                let nodes = self.nodes()?;
                let strategy = match self.flag(Role::Surge) {
                    Some(surge) => UpgradeStrategy::Surge(self.number(surge)?),
                    None if self.flag(Role::InPlace).is_some() => UpgradeStrategy::InPlace,
                    None => UpgradeStrategy::Surge(1),
                };
                Edit::Upgrade { nodes, strategy }
            }
            "up" => Edit::NodeUp(self.node()?),
            "cordon" => Edit::Cordon(self.node()?),
            "uncordon" => Edit::Uncordon(self.node()?),
            "taint" => Edit::Taint { node: self.node()?, taint: self.word()?.to_owned() },
            "label" => Edit::Label { node: self.node()?, label: self.word()?.to_owned() },
            "add" if self.peek().is_some_and(|word| word.parse::<usize>().is_ok()) => self.add_nodes()?,
            "add" | "apply" if self.flags.namespace()?.is_some() => {
                return Err(FlagError::NamespaceOfFile.into());
            }
            "add" | "apply" => {
                let (source, text) = self.file()?;
                Edit::Apply { source, text }
            }
            "scale" => self.scale()?,
            "rollout" => match (self.word()?, self.workload()?) {
                ("restart", workload @ WorkloadSelector::Owner { .. }) => Edit::RestartWorkload(workload),
                _ => return Err(self.usage()),
            },
            "delete" => self.delete()?,
            "config" => {
                let (source, text) = self.file()?;
                Edit::Configure { source, text }
            }
            "preset" => Edit::Preset(self.word()?.parse()?),
            "weight" => {
                let (plugin, weight) = self.pair('=')?;
                Edit::Weight {
                    plugin: plugin.into(),
                    weight: self.number(weight)?.try_into().map_err(|_| self.usage())?,
                }
            }
            "rule" => {
                let change = RuleChange::parse(self.rest()).ok_or_else(|| self.usage())?;
                self.next = self.words.len();
                Edit::Rule(change)
            }
            _ => return Err(EditParseError::UnknownVerb(verb.to_owned())),
        })
    }

    fn add_nodes(&mut self) -> Result<Edit, EditParseError> {
        let count = self.word()?;
        if matches!(self.peek(), Some("node" | "nodes")) {
            self.next += 1;
        }
        match self.word()? {
            "like" => Ok(Edit::AddNodes { like: self.node()?, count: self.number(count)? }),
            _ => Err(self.usage()),
        }
    }

    fn scale(&mut self) -> Result<Edit, EditParseError> {
        let workload = self.workload()?;
        let replicas = if self.is_at_end_of_change() {
            self.flag(Role::Replicas).ok_or_else(|| self.usage())?
        } else {
            self.word()?
        };
        Ok(Edit::Scale { workload, replicas: self.number(replicas)? })
    }

    fn delete(&mut self) -> Result<Edit, EditParseError> {
        let (kind, target) = self.pair('/')?;
        let (namespace, name) =
            target.split_once('/').unwrap_or((self.namespace.unwrap_or("default"), target));
        let key = NamespacedName::new(namespace, name);

        Ok(match (workload_kind(kind), kind_named(kind)) {
            (Some(kind), _) => Edit::DeleteWorkload { kind, key },
            (None, Some(Kind::Pod)) => Edit::DeletePod(key),
            (None, Some(Kind::Node)) => Edit::DeleteNode(key.name),
            (None, Some(kind)) if kind.is_namespaced() => Edit::Delete { kind, key },
            (None, Some(kind)) => Edit::Delete { kind, key: NamespacedName::cluster(target) },
            (None, None) => return Err(EditParseError::UnknownKind(kind.to_owned())),
        })
    }

    /// Parses `NODE...`, `-l SELECTOR` or `--zone ZONE`.
    fn nodes(&mut self) -> Result<NodeSelection, EditParseError> {
        if self.is_at_end_of_change()
            && let Some(flag) = self.take_flag(&[Role::Selector, Role::Zone])
        {
            return if flag.role == Role::Zone {
                Ok(NodeSelection::zone(flag.value))
            } else {
                self.labels(flag.value)
            };
        }

        // The first node may have the name of a verb.
        let mut names = vec![self.node()?];
        while !self.is_at_end_of_change() {
            names.push(self.node()?);
        }
        Ok(NodeSelection::Names(names))
    }

    fn labels(&self, text: &str) -> Result<NodeSelection, EditParseError> {
        match Selector::parse(text) {
            // An empty shell variable must not select every node.
            Ok(selector) if selector.is_empty() => Err(self.usage()),
            Ok(selector) => Ok(NodeSelection::Labels { text: text.to_owned(), selector }),
            Err(error) => Err(EditParseError::InvalidNodeSelector(self.verb(), error)),
        }
    }

    /// Parses `KIND/[NAMESPACE/]NAME`, `KIND [NAMESPACE/]NAME` or `LABEL=VALUE,...`.
    fn workload(&mut self) -> Result<WorkloadSelector, EditParseError> {
        let namespace = self.namespace.map(Str::from);
        if self.peek().is_some_and(|word| word.contains('=')) {
            let text = self.word()?;
            let pair = |pair: &str| pair.split_once('=').map(|(key, value)| (key.into(), value.into()));
            let pairs: Option<Vec<(Str, Str)>> = text.split(',').map(pair).collect();
            let pairs = pairs.ok_or_else(|| EditParseError::InvalidSelector(text.to_owned()))?;
            return Ok(WorkloadSelector::Labels { namespace, pairs });
        }

        let (kind, target) = self.pair('/')?;
        let (namespace, name) = match target.split_once('/') {
            Some((_, name)) if name.contains('/') => return Err(self.usage()),
            Some((namespace, name)) => (Some(namespace.into()), name),
            None => (namespace, target),
        };
        let kind = workload_kind(kind).map_or_else(|| kind.to_owned(), |kind| kind.as_str().to_lowercase());
        Ok(WorkloadSelector::Owner { namespace, kind: kind.into(), name: name.into() })
    }

    /// Parses two words, or one that contains `separator`.
    fn pair(&mut self, separator: char) -> Result<(&'a str, &'a str), EditParseError> {
        let first = self.word()?;
        match first.split_once(separator) {
            Some(pair) => Ok(pair),
            None => Ok((first, self.word()?)),
        }
    }

    /// Returns the name and the text of a file.
    fn file(&mut self) -> Result<(String, String), EditParseError> {
        let path = self.word()?;
        Ok((path.to_owned(), (self.read_file)(path).map_err(EditParseError::Read)?))
    }

    fn node(&mut self) -> Result<Str, EditParseError> {
        self.word().map(node_name).map(Str::from)
    }

    fn number(&self, text: &str) -> Result<usize, EditParseError> {
        text.parse().map_err(|_| EditParseError::NotANumber { verb: self.verb(), text: text.to_owned() })
    }

    fn flag(&mut self, role: Role) -> Option<&'a str> {
        Some(self.take_flag(&[role])?.value)
    }

    fn take_flag(&mut self, roles: &[Role]) -> Option<Flag<'a>> {
        // An optional flag belongs to the last change that can have it.
        let is_optional = matches!(roles, [Role::Surge | Role::InPlace | Role::Force]);
        let may_be_distant = !is_optional || !self.rest().contains(&self.verb().as_str());
        self.flags.take(roles, &(self.start + 1..=self.next), may_be_distant)
    }

    fn word(&mut self) -> Result<&'a str, EditParseError> {
        let word = self.peek().ok_or_else(|| self.usage())?;
        self.next += 1;
        Ok(word)
    }

    fn rest(&self) -> &[&'a str] {
        self.words.get(self.next..).unwrap_or_default()
    }

    fn peek(&self) -> Option<&'a str> {
        self.rest().first().copied()
    }

    fn is_at_end_of_change(&self) -> bool {
        self.peek().is_none_or(is_verb)
    }

    fn verb(&self) -> String {
        self.words.get(self.start).copied().unwrap_or_default().to_owned()
    }

    fn usage(&self) -> EditParseError {
        EditParseError::Usage(self.verb())
    }
}

fn is_verb(word: &str) -> bool {
    forms_of(word).next().is_some()
}

fn forms_of(verb: &str) -> impl Iterator<Item = &'static str> {
    let forms = FORMS.iter().map(|(form, _)| *form).chain(SCHEDULER_FORMS);
    forms.filter(move |form| form.split(' ').next() == Some(verb))
}

/// Whether the first argument of a change is a node.
pub fn starts_with_node(verb: &str) -> bool {
    forms_of(verb).any(|form| form.split(' ').nth(1).is_some_and(|it| it.starts_with("NODE")))
}

fn usage(verb: &str) -> String {
    let forms: Vec<&str> = forms_of(verb).collect();
    format!("{verb}: expected {}", forms.join(" or "))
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
mod tests {
    use super::*;

    fn read(words: &str) -> Result<Vec<String>, String> {
        let words: Vec<&str> = words.split_whitespace().collect();
        let read_file = |name: &str| -> Result<String, ReadFileError> {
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
            ("upgrade --in-place m n", "upgrade m n --in-place"),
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
            (
                "drain -l a=b",
                &["drain --selector=a=b", "drain -la=b", "-l=a=b drain", "drain -l a=b --grace-period -1"],
            ),
            (
                "scale deploy/shop/web 3",
                &["scale deploy web -n shop --replicas 3", "scale --replicas=3 deploy/web -nshop"],
            ),
            ("rollout restart deploy/shop/web", &["rollout restart deployment web --namespace=shop"]),
            ("upgrade a --surge 1 upgrade b --surge 3", &["upgrade a upgrade b --surge 3"]),
            ("cordon a down --zone z", &["--zone z cordon a down"]),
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
            ("rollout undo deploy/web", "rollout: expected rollout restart KIND/NAME"),
            ("drain a --forse", "unknown flag \"--forse\""),
            ("drain -l", "-l requires a value"),
            (
                "upgrade a --in-place --surge 2",
                "--in-place requires upgrade, and excludes --surge, as in: upgrade -l pool=general --in-place",
            ),
            ("cordon a --force", "--force applies only to drain"),
            ("config lost", "lost: not found"),
        ] {
            assert_eq!(read(words).unwrap_err(), message);
        }
        let error = read("explode n-1").unwrap_err();
        assert!(error.starts_with("unknown change \"explode\"; changes are: drain NODE...,"));
        assert!(read("scale rs/web many").unwrap_err().contains("\"many\" is not a number"));
    }
}
