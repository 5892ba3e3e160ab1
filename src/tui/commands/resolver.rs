//! Finds the object that an argument names. Every command looks its names up here.
//!
//! An argument is a whole name, a name as a screen shortens it, or a part of a name. The closest fit wins, and several
//! equally close ones are an error that lists them. A word that fits nothing is left to the session, which knows the
//! objects of the past too.

use std::fmt;

use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::wording::first_and_more;
use schedscope_api::workload_name::WorkloadName;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::parse::{kind_named, workload_kind};
use schedscope_session::SessionView;

use super::error::CommandLineError;
use super::node_group::NodeGroup;
use super::parsed::ParsedCommand;
use super::typed_name::{Fit, TypedName};
use crate::panes::{Subject, names};

/// Maximum number of candidates that an error lists.
const MAX_LISTED: usize = 6;

/// What an argument can name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wanted {
    Pod,
    Node,
    /// A zone or a pool.
    Group,
    /// A top-level workload, or any workload of this kind.
    Workload(Option<WorkloadKind>),
    Object(Kind),
}

impl Wanted {
    /// What a name without a kind can stand for.
    pub const ANY: &[Self] = &[Self::Pod, Self::Node, Self::Workload(None)];

    /// Resolves a kind as kubectl does.
    pub fn of_kind(word: &str) -> Option<Self> {
        Some(match (workload_kind(word), kind_named(word)) {
            (Some(kind), _) => Self::Workload(Some(kind)),
            (None, Some(Kind::Pod)) => Self::Pod,
            (None, Some(Kind::Node)) => Self::Node,
            (None, kind) => Self::Object(kind?),
        })
    }
}

/// What an argument names. `Display` gives an argument that names nothing else.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Named {
    Pod(NamespacedName),
    Node(Str),
    Group(NodeGroup),
    Workload(WorkloadKind, NamespacedName),
    Object(Kind, NamespacedName),
}

impl Named {
    /// Returns the object that the selection is or belongs to.
    pub fn of_subject(subject: &Subject) -> Option<Self> {
        match subject {
            Subject::Workload(kind, key) => Some(Self::Workload(*kind, key.clone())),
            Subject::Object(kind, key) => Some(Self::Object(*kind, key.clone())),
            _ => subject.pod().cloned().map(Self::Pod).or_else(|| subject.node().cloned().map(Self::Node)),
        }
    }

    /// Returns what the details show for the object, or the group, which has no page.
    pub fn into_subject(self) -> Result<Subject, NodeGroup> {
        Ok(match self {
            Self::Pod(key) => Subject::Pod(key),
            Self::Node(name) => Subject::Node(name),
            Self::Workload(kind, key) => Subject::Workload(kind, key),
            Self::Object(kind, key) => Subject::Object(kind, key),
            Self::Group(group) => return Err(group),
        })
    }

    /// Returns the command that opens the object's page, or shows the nodes of a group.
    pub fn into_opening(self, view: &SessionView) -> ParsedCommand {
        match self.into_subject() {
            Ok(subject) => ParsedCommand::Open(subject),
            Err(group) => {
                let selector = group.selector(&view.scheduler);
                ParsedCommand::Nodes(selector.map_or(group.name, |selector| format!("-l {selector}")))
            }
        }
    }

    pub fn key(&self) -> NamespacedName {
        match self {
            Self::Pod(key) | Self::Workload(_, key) | Self::Object(_, key) => key.clone(),
            Self::Node(name) => NamespacedName::cluster(name.clone()),
            Self::Group(group) => NamespacedName::cluster(group.name.as_str()),
        }
    }

    /// Returns `KIND/[NAMESPACE/]NAME`.
    pub fn with_kind(&self) -> String {
        match self {
            Self::Pod(_) => format!("pod/{self}"),
            Self::Node(_) => format!("node/{self}"),
            Self::Group(_) | Self::Workload(..) | Self::Object(..) => self.to_string(),
        }
    }

    /// Returns whether the other one is a pod of this workload, or a node of this group.
    fn contains(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Workload(_, owner), Self::Pod(pod)) => {
                pod.namespace == owner.namespace
                    && pod.name.strip_prefix(&*owner.name).is_some_and(|rest| rest.starts_with('-'))
            }
            (Self::Group(group), Self::Node(node)) => group.nodes.binary_search(node).is_ok(),
            _ => false,
        }
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pod(key) => write!(f, "{key}"),
            Self::Node(name) => write!(f, "{name}"),
            Self::Group(group) => write!(f, "{}={}", group.kind, group.name),
            Self::Workload(kind, key) => write!(f, "{}/{key}", kind.as_str().to_lowercase()),
            Self::Object(kind, key) => write!(f, "{}/{key}", kind.as_str().to_lowercase()),
        }
    }
}

/// Looks names up in a view.
#[derive(Clone, Copy)]
pub(super) struct Resolver<'a> {
    pub view: &'a SessionView,
    pub selected: Option<&'a Subject>,
    /// The pod that the focused pane is about.
    pub pod: Option<&'a NamespacedName>,
    /// Whether only a whole name is accepted, because nobody could correct a wrong guess in time.
    pub is_strict: bool,
}

impl Resolver<'_> {
    /// Returns the object that a word names, or `None` if it fits none.
    pub fn find(&self, word: &str, wanted: &[Wanted]) -> Result<Option<Named>, CommandLineError> {
        if wanted.contains(&Wanted::Group)
            && let Some((key, value)) = word.split_once('=')
        {
            return Ok(NodeGroup::with_label(&self.view.scheduler, key, value).map(Named::Group));
        }

        let mut closest = Closest::new(TypedName::new(word));
        for kind in wanted {
            // Workloads and other objects are read from a copy of the cluster, which is slow to make.
            if closest.fit != Some(Fit::Exact) {
                self.search(*kind, &mut closest);
            }
        }

        let Closest { fit: Some(fit), mut found, .. } = closest else { return Ok(None) };
        self.narrow(&mut found, fit);
        only(word, found, fit, self.is_strict).map(Some)
    }

    /// Like `find`, for a word that can start with its kind, as in `deploy/web`.
    pub fn find_with_kind(&self, word: &str, wanted: &[Wanted]) -> Result<Option<Named>, CommandLineError> {
        let kind = word.split_once('/').and_then(|(kind, name)| Some((Wanted::of_kind(kind)?, name)));
        let Some((kind, name)) = kind else { return self.find(word, wanted) };

        // A namespace can have the name of a kind.
        match self.find(name, &[kind])? {
            None => self.find(word, wanted),
            found => Ok(found),
        }
    }

    /// Returns the plugin of which a word is the name, the abbreviation or a part, in any case.
    pub fn plugin(word: &str, plugins: &[String]) -> Result<Option<String>, CommandLineError> {
        let lower = word.to_lowercase();
        let mut closest = Closest::new(TypedName::new(&lower));
        for plugin in plugins {
            let name = if names::is_short_for(word, plugin) { lower.clone() } else { plugin.to_lowercase() };
            closest.offer("", &name, || plugin.clone());
        }
        closest.fit.map(|fit| only(word, closest.found, fit, false)).transpose()
    }

    /// Returns the selected workload, or that of the selected pod.
    pub fn selected_workload(&self) -> Option<WorkloadName> {
        if let Some(Subject::Workload(kind, key)) = self.selected {
            return Some(WorkloadName { kind: kind.as_str().into(), key: key.clone() });
        }

        let pod = self.view.scheduler.pods.get(self.pod?)?;
        let cluster = self.view.diagnoser.as_ref()?.cluster();
        let workload = ClusterState::of(&cluster).workload_of(pod);
        (&*workload.kind != "Pod").then_some(workload)
    }

    fn search(&self, wanted: Wanted, closest: &mut Closest<'_, Named>) {
        let view = &self.view.scheduler;
        let cluster = || self.view.diagnoser.as_ref().map(|diagnoser| diagnoser.cluster());

        match wanted {
            Wanted::Pod => self.search_pods(closest),
            Wanted::Node => {
                for node in &view.nodes {
                    closest.offer("", node.name(), || Named::Node(node.name().clone()));
                }
            }
            Wanted::Group => {
                for group in NodeGroup::all(view) {
                    closest.offer("", &group.name.clone(), || Named::Group(group));
                }
            }
            Wanted::Workload(kind) => {
                let Some(cluster) = cluster() else { return };
                for workload in cluster.workloads().iter().map(|it| it.workload) {
                    if kind.map_or(workload.metadata.controller().is_none(), |kind| kind == workload.kind()) {
                        let key = workload.key();
                        closest.offer(&key.namespace, &key.name, || {
                            Named::Workload(workload.kind(), key.clone())
                        });
                    }
                }
            }
            Wanted::Object(kind) => {
                for object in cluster().iter().flat_map(|cluster| cluster.api().objects().of_kind(kind)) {
                    let key = object.key();
                    closest.offer(&key.namespace, &key.name, || Named::Object(kind, key.clone()));
                }
            }
        }
    }

    fn search_pods(&self, closest: &mut Closest<'_, Named>) {
        let view = &self.view.scheduler;
        for pod in view.pod_names.with_letters(&closest.typed.letters()) {
            let (namespace, name) = pod.full.split_once('/').unwrap_or_default();
            closest.offer(namespace, name, || Named::Pod(pod.key()));
        }
        if closest.fit == Some(Fit::Exact) {
            return;
        }

        // The whole name of a pod that has ended must not be taken for a part of another.
        let inventory = &self.view.input.inventory;
        let ended = inventory.finished_pods.keys().chain(inventory.lifecycle.iter().map(|event| &event.pod));
        let ended = ended.chain(view.history.iter().map(|cycle| &cycle.pod));
        for key in ended.chain(view.events.iter().map(|event| &event.regarding)) {
            let is_exact = closest.typed.fit(&key.namespace, &key.name) == Some(Fit::Exact);
            if is_exact && !closest.found.contains(&Named::Pod(key.clone())) {
                closest.offer(&key.namespace, &key.name, || Named::Pod(key.clone()));
            }
        }
    }

    /// Removes the candidates that the user can hardly mean.
    fn narrow(&self, found: &mut Vec<Named>, fit: Fit) {
        let containers: Vec<Named> =
            found.iter().filter(|it| matches!(it, Named::Workload(..) | Named::Group(_))).cloned().collect();
        found.retain(|member| !containers.iter().any(|container| container.contains(member)));

        let on_screen = [self.selected.and_then(Named::of_subject), self.pod.cloned().map(Named::Pod)];
        let is_meant = |it: &Named| match fit {
            // As with kubectl.
            Fit::Exact => &*it.key().namespace == "default",
            // A title shortens a name without regard to the others.
            Fit::Shortened(_) => on_screen.iter().flatten().any(|shown| shown == it),
            Fit::Words | Fit::Part => false,
        };
        if found.iter().any(is_meant) {
            found.retain(is_meant);
        }
    }
}

/// The candidates that fit a word most closely so far.
struct Closest<'a, T> {
    typed: TypedName<'a>,
    fit: Option<Fit>,
    found: Vec<T>,
}

impl<'a, T> Closest<'a, T> {
    const fn new(typed: TypedName<'a>) -> Self {
        Self { typed, fit: None, found: Vec::new() }
    }

    fn offer(&mut self, namespace: &str, name: &str, candidate: impl FnOnce() -> T) {
        let Some(fit) = self.typed.fit(namespace, name) else { return };
        if self.fit.is_none_or(|best| fit < best) {
            self.fit = Some(fit);
            self.found.clear();
        }
        if self.fit == Some(fit) {
            self.found.push(candidate());
        }
    }
}

fn only<T: fmt::Display>(
    word: &str,
    mut found: Vec<T>,
    fit: Fit,
    is_strict: bool,
) -> Result<T, CommandLineError> {
    let word = word.to_owned();
    let n_found = found.len();
    match found.pop_if(|_| n_found == 1) {
        Some(only) if is_strict && fit != Fit::Exact => {
            Err(CommandLineError::PartialName { word, name: only.to_string() })
        }
        Some(only) => Ok(only),
        None => {
            let candidates = first_and_more(found.iter(), MAX_LISTED);
            Err(CommandLineError::AmbiguousName { word, n_found, candidates })
        }
    }
}
