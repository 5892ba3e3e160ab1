//! Informer state: converts reflector reports into scheduler inputs.
//!
//! There is one informer per kind, which lists, watches, and relists when its watch expires. This module
//! holds their state and does no I/O. As in client-go, nothing is delivered until every kind has been listed
//! once, and an object missing from a relist is treated as deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::fact::{Fact, LastStatus, MAX_DETECTION_TIME, Outage};
use schedscope_api::inventory::{Coverage, Inventory, SkippedObject};
use schedscope_api::{Kind, NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::input::Input;

/// Maximum number of pods of the initial list whose end is recorded.
const MAX_ENDED: usize = 1_000;

/// A report from the reflector of one kind.
#[derive(Clone, Debug)]
pub enum Report {
    /// A list is starting: the initial one, or a relist after the watch expired.
    Listing,
    /// An object of the list.
    Listed(Object),
    /// The list is complete.
    ListDone,
    /// An object was added or modified.
    Applied(Object),
    /// An object was deleted.
    Deleted(NamespacedName),
    /// A pod of a list or a watch is in the phase `Succeeded` or `Failed`. For a scheduler, it is deleted.
    Finished(LastStatus),
    /// An object cannot be decoded.
    Unreadable {
        /// The object's key.
        key: NamespacedName,
        /// The decoding error.
        error: String,
    },
    /// The server denied access.
    Forbidden {
        /// The server's message.
        message: String,
    },
    /// The kind is forbidden cluster-wide. The following reports are about one namespace.
    Restricted {
        /// The watched namespace.
        namespace: Str,
    },
    /// The watch is running again after a failure.
    Resumed,
    /// The server does not serve the kind.
    Absent,
    /// The list or watch failed and will be retried.
    Failing {
        /// The error message.
        error: String,
    },
}

/// The state of an informer.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum InformerState {
    /// No report has been received yet.
    Starting,
    /// The list is in progress.
    Listing,
    /// The list is complete and the watch is running.
    Synced,
    /// The last list or watch failed, so the cache may be stale.
    Lagging {
        /// When the failures started.
        since: Time,
        /// The latest error message.
        error: String,
    },
    /// The server denied access to this kind.
    Forbidden {
        /// The server's message.
        message: String,
    },
    /// The server does not serve this kind.
    Absent,
}

impl InformerState {
    /// Returns whether the kind no longer blocks the start of the scheduler.
    const fn is_settled(&self) -> bool {
        matches!(self, Self::Synced | Self::Forbidden { .. } | Self::Absent)
    }

    /// Returns the state as one word.
    pub fn as_str(&self) -> &'static str {
        self.into()
    }
}

/// Why the informers do not contain all pods and nodes of the cluster. Pods must not be bound on such a view.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PartialView {
    /// Pods or nodes cannot be watched.
    #[error("watching {} is forbidden", .0.resource())]
    Forbidden(Kind),
    /// A kind is watched in this namespace only.
    #[error("{} are visible only in namespace {namespace}", kind.resource())]
    Namespace {
        /// The kind. If several kinds are limited to the namespace and pods are among them, this is `Pod`.
        kind: Kind,
        /// The watched namespace.
        namespace: Str,
    },
}

/// The informer of one kind.
#[derive(Clone, Debug)]
pub struct Informer {
    /// The current state.
    pub state: InformerState,
    /// The time of the last report.
    pub last_report: Option<Time>,
    /// Number of lists started.
    pub n_lists: u64,
    /// Number of watch events received.
    pub n_changes: u64,
    /// The objects that could not be decoded, with their errors.
    pub unreadable: BTreeMap<NamespacedName, String>,
    /// The watched namespace, or `None` for the whole cluster.
    pub namespace: Option<Str>,
    /// Whether a list has been completed.
    is_listed: bool,
    /// The keys seen so far in the current list.
    listed: BTreeSet<NamespacedName>,
}

impl Informer {
    /// Returns how much of the kind is cached.
    pub fn coverage(&self) -> Coverage {
        match (&self.state, &self.namespace) {
            (InformerState::Forbidden { .. }, _) => Coverage::Forbidden,
            (InformerState::Absent, _) => Coverage::Listed,
            _ if !self.is_listed => Coverage::Unavailable,
            (_, Some(namespace)) => Coverage::Namespaces(BTreeSet::from([namespace.clone()])),
            (_, None) => Coverage::Listed,
        }
    }
}

/// The informers of all kinds, with their shared object cache.
#[derive(Clone, Debug)]
pub struct Informers {
    informers: BTreeMap<Kind, Informer>,
    objects: ObjectStore,
    has_started: bool,
    base_inventory: Inventory,
    outage: Option<Outage>,
    /// When the server last responded for any kind.
    last_report: Time,
    /// The pods of the initial list that a kubelet has ended, possibly while no session was running.
    ended: Vec<LastStatus>,
}

impl Informers {
    /// Creates informers for the given kinds.
    pub fn new(kinds: &[Kind]) -> Self {
        let informer = Informer {
            state: InformerState::Starting,
            last_report: None,
            n_lists: 0,
            n_changes: 0,
            unreadable: BTreeMap::new(),
            namespace: None,
            is_listed: false,
            listed: BTreeSet::new(),
        };
        Self {
            informers: kinds.iter().map(|kind| (*kind, informer.clone())).collect(),
            objects: ObjectStore::default(),
            has_started: false,
            base_inventory: Inventory::default(),
            outage: None,
            last_report: Time::ZERO,
            ended: Vec::new(),
        }
    }

    /// Sets the inventory to which [`Self::inventory`] adds the coverage.
    pub(crate) fn set_base_inventory(&mut self, inventory: Inventory) {
        self.base_inventory = inventory;
    }

    /// Iterates over the informers by kind.
    pub fn iter(&self) -> impl Iterator<Item = (Kind, &Informer)> {
        self.informers.iter().map(|(kind, informer)| (*kind, informer))
    }

    /// Returns the cached objects.
    pub fn objects(&self) -> &ObjectStore {
        &self.objects
    }

    /// Returns whether every kind has been listed and the initial objects were delivered to the scheduler.
    pub const fn has_started(&self) -> bool {
        self.has_started
    }

    /// Returns whether pods can be evaluated. Without a list of nodes, every pod would appear unschedulable.
    pub fn can_evaluate(&self) -> bool {
        self.has_started && self.informers.get(&Kind::Node).is_none_or(|nodes| nodes.is_listed)
    }

    /// Returns a kind whose cached objects may be outdated because its watch has failed. Pods and nodes come first.
    pub fn stale_kind(&self) -> Option<Kind> {
        let stale = self.iter().filter(|(_, informer)| {
            informer.is_listed
                && matches!(informer.state, InformerState::Lagging { .. } | InformerState::Forbidden { .. })
        });
        stale.map(|(kind, _)| kind).min_by_key(|kind| !matches!(kind, Kind::Pod | Kind::Node))
    }

    /// Returns the current outage, which lasts while the watch of pods or nodes fails.
    pub const fn outage(&self) -> Option<Outage> {
        self.outage
    }

    /// Returns why the cache is only a part of the cluster, if it is.
    pub fn partial_view(&self) -> Option<PartialView> {
        let essential = [Kind::Pod, Kind::Node].map(|kind| Some((kind, self.informers.get(&kind)?)));
        let mut essential = essential.into_iter().flatten();
        let forbidden = essential.clone().find(|(_, informer)| informer.coverage() == Coverage::Forbidden);
        let restricted = |(kind, informer): (Kind, &Informer)| {
            Some(PartialView::Namespace { kind, namespace: informer.namespace.clone()? })
        };
        forbidden
            .map(|(kind, _)| PartialView::Forbidden(kind))
            .or_else(|| essential.find_map(restricted))
            .or_else(|| self.iter().find_map(restricted))
    }

    /// Returns the coverage of the objects that the scheduler has received, which is none before the start.
    pub fn inventory(&self) -> Inventory {
        let mut inventory = self.base_inventory.clone().into_watched();
        inventory.outage = self.outage;
        for (kind, informer) in self.iter() {
            let coverage = match informer.coverage() {
                Coverage::Listed | Coverage::Namespaces(_) if !self.has_started => Coverage::Unavailable,
                coverage => coverage,
            };
            inventory.kinds.insert(kind.as_str().into(), coverage);
            inventory.skipped_objects.extend(informer.unreadable.keys().map(|key| SkippedObject {
                kind: kind.as_str().into(),
                key: Some(key.clone()),
                file: "the API server".to_owned(),
            }));
        }
        inventory
    }

    /// Handles a report and returns the resulting scheduler inputs, in order.
    pub fn handle(&mut self, kind: Kind, report: Report, now: Time) -> Vec<Input> {
        let is_relist = kind == Kind::Pod && matches!(report, Report::Listing);
        let last_report = self.last_report;
        if !matches!(report, Report::Failing { .. }) {
            self.last_report = now;
        }

        let inputs = self.apply(kind, report, now);

        if self.has_started && matches!(self.stale_kind(), Some(Kind::Pod | Kind::Node)) {
            let start = last_report + now.saturating_since(last_report).saturating_sub(MAX_DETECTION_TIME);
            let outage = self.outage.get_or_insert(Outage { start, end: None, has_lost_events: false });
            outage.has_lost_events |= is_relist;
        } else {
            self.outage = None;
        }
        inputs
    }

    fn apply(&mut self, kind: Kind, report: Report, now: Time) -> Vec<Input> {
        let Some(informer) = self.informers.get_mut(&kind) else { return Vec::new() };
        informer.last_report = Some(now);

        let mut inputs = Vec::new();
        match report {
            Report::Listing => {
                informer.n_lists += 1;
                informer.listed.clear();
                informer.unreadable.clear();
                // A retry keeps the previous state until it succeeds.
                if informer.state == InformerState::Starting {
                    informer.state = InformerState::Listing;
                }
            }
            Report::Listed(object) => {
                informer.listed.insert(object.key());
                inputs.extend(self.upsert(object));
            }
            Report::ListDone => {
                informer.state = InformerState::Synced;
                informer.is_listed = true;

                // An object that the list lacks was deleted while it was not watched.
                let listed = std::mem::take(&mut informer.listed);
                let unreadable = &informer.unreadable;
                let keys = self.objects.of_kind(kind).into_iter().map(|object| object.key());
                let missing = keys.filter(|key| !listed.contains(key) && !unreadable.contains_key(key));
                inputs.extend(missing.filter_map(|key| self.objects.remove(kind, &key)).map(Input::Deleted));
            }
            Report::Applied(object) => {
                informer.state = InformerState::Synced;
                informer.n_changes += 1;
                informer.unreadable.remove(&object.key());
                inputs.extend(self.upsert(object));
            }
            Report::Deleted(key) => {
                informer.state = InformerState::Synced;
                informer.n_changes += 1;
                informer.unreadable.remove(&key);
                inputs.extend(self.objects.remove(kind, &key).map(Input::Deleted));
            }
            Report::Finished(status) => {
                let key = NamespacedName::new(status.pod.namespace.clone(), status.pod.name.clone());
                informer.unreadable.remove(&key);
                if let Some(pod) = self.objects.remove(kind, &key) {
                    informer.n_changes += 1;
                    inputs.extend([Fact::Finished(status).into(), Input::Deleted(pod)]);
                } else if !self.has_started && status.end.is_by_kubelet() {
                    self.ended.push(status);
                }
            }
            Report::Unreadable { key, error } => {
                informer.listed.insert(key.clone());
                informer.unreadable.insert(key, error);
            }
            Report::Forbidden { message } => informer.state = InformerState::Forbidden { message },
            Report::Restricted { namespace } => informer.namespace = Some(namespace),
            Report::Resumed if informer.is_listed => informer.state = InformerState::Synced,
            Report::Resumed => {}
            Report::Absent => informer.state = InformerState::Absent,
            Report::Failing { error } => {
                let since = match &informer.state {
                    InformerState::Lagging { since, .. } => *since,
                    _ => now,
                };
                informer.state = InformerState::Lagging { since, error };
            }
        }

        if self.has_started {
            return inputs;
        }
        if self.informers.values().all(|informer| informer.state.is_settled()) {
            self.has_started = true;
            return self.initial_inputs();
        }
        Vec::new()
    }

    fn upsert(&mut self, mut object: Object) -> Option<Input> {
        if let Some(cached) = self.objects.get(object.kind(), &object.key()) {
            // A relist repeats unchanged objects. Keep the cached instance, as the scheduler does.
            let version = &object.metadata().resource_version;
            if !version.is_empty() && cached.metadata().resource_version == *version {
                return None;
            }

            // The flight recorder retains every version of a pod.
            if let Object::Pod(pod) = &mut object
                && let Object::Pod(cached) = &cached
            {
                Arc::make_mut(pod).share_fields_with(cached);
            }
        }

        match self.objects.insert(object.clone()) {
            None => Some(Input::Added(object)),
            Some(old) => Some(Input::Updated { old, new: object }),
        }
    }

    /// Returns all cached objects as inputs: referenced kinds first, and pending pods last, oldest first.
    fn initial_inputs(&mut self) -> Vec<Input> {
        let is_pending =
            |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned() && !pod.is_terminal());
        let (mut pending, settled): (Vec<_>, Vec<_>) = self.objects.iter().partition(is_pending);
        pending.sort_by_key(|object| object.metadata().creation_timestamp);

        let mut ended = std::mem::take(&mut self.ended);
        ended.sort_by_key(|status| status.at);
        let facts = ended.into_iter().rev().take(MAX_ENDED).map(|status| Fact::Finished(status).into());

        settled.into_iter().chain(pending).map(Input::Added).chain(facts).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::objects::{Container, Node, ObjectMeta, Pod};

    const NOW: Time = Time::from_secs(1_000);

    fn meta(name: &str, version: &str) -> ObjectMeta {
        ObjectMeta { name: name.into(), resource_version: version.into(), ..ObjectMeta::default() }
    }

    fn node(name: &str, version: &str) -> Object {
        Object::Node(Arc::new(Node { metadata: meta(name, version), ..Node::default() }))
    }

    fn pod(name: &str, node: &str) -> Object {
        let mut pod = Pod { metadata: meta(name, "1"), ..Pod::default() };
        pod.spec.node_name = node.into();
        pod.into()
    }

    fn names(inputs: &[Input]) -> Vec<String> {
        let name = |input: &Input| match input {
            Input::Added(object) => format!("+{}", object.metadata().name),
            Input::Updated { new, .. } => format!("~{}", new.metadata().name),
            Input::Deleted(object) => format!("-{}", object.metadata().name),
            other => format!("{other:?}"),
        };
        inputs.iter().map(name).collect()
    }

    fn listed(informers: &mut Informers, kind: Kind, objects: Vec<Object>) -> Vec<Input> {
        let mut inputs = informers.handle(kind, Report::Listing, NOW);
        for object in objects {
            inputs.extend(informers.handle(kind, Report::Listed(object), NOW));
        }
        inputs.extend(informers.handle(kind, Report::ListDone, NOW));
        inputs
    }

    #[test]
    fn inputs_wait_for_all_lists_and_pending_pods_come_last() {
        let mut informers = Informers::new(&[Kind::Node, Kind::Pod]);
        let early = listed(&mut informers, Kind::Pod, vec![pod("pending", ""), pod("running", "n1")]);
        assert_eq!(names(&early), Vec::<String>::new());
        let all = listed(&mut informers, Kind::Node, vec![node("n1", "1")]);
        assert_eq!(names(&all), ["+n1", "+running", "+pending"]);
    }

    #[test]
    fn forbidden_and_unserved_kinds_do_not_block_the_start() {
        let mut informers = Informers::new(&[Kind::Node, Kind::PodGroup, Kind::CSINode]);
        informers.handle(Kind::PodGroup, Report::Absent, NOW);
        informers.handle(Kind::CSINode, Report::Forbidden { message: "no".to_owned() }, NOW);
        assert_eq!(names(&listed(&mut informers, Kind::Node, vec![node("n1", "1")])), ["+n1"]);
        assert!(informers.has_started());
    }

    #[test]
    fn failing_kind_blocks_the_start_until_it_is_listed() {
        let mut informers = Informers::new(&[Kind::Node, Kind::Pod]);
        informers.handle(Kind::Pod, Report::Failing { error: "refused".to_owned() }, NOW);
        assert_eq!(names(&listed(&mut informers, Kind::Node, vec![node("n1", "1")])), Vec::<String>::new());
        assert!(!informers.has_started());
    }

    #[test]
    fn inventory_distinguishes_listed_restricted_forbidden_and_unsynced_kinds() {
        let mut informers = Informers::new(&[Kind::Node, Kind::Pod, Kind::CSINode, Kind::PodGroup]);
        let coverage = |informers: &Informers| {
            let inventory = informers.inventory();
            ["Node", "Pod", "CSINode", "PodGroup"].map(|kind| inventory.coverage(kind).clone())
        };
        informers.handle(Kind::CSINode, Report::Forbidden { message: "no".to_owned() }, NOW);
        informers.handle(Kind::PodGroup, Report::Absent, NOW);
        listed(&mut informers, Kind::Node, vec![node("n1", "1")]);
        let unavailable = || Coverage::Unavailable;
        let forbidden = || Coverage::Forbidden;
        assert_eq!(coverage(&informers), [unavailable(), unavailable(), forbidden(), unavailable()]);
        assert_eq!(informers.partial_view(), None);

        informers.handle(Kind::Pod, Report::Restricted { namespace: "shop".into() }, NOW);
        listed(&mut informers, Kind::Pod, Vec::new());
        let shop = Coverage::Namespaces(BTreeSet::from(["shop".into()]));
        assert_eq!(coverage(&informers), [Coverage::Listed, shop, forbidden(), Coverage::Listed]);
        let partial = PartialView::Namespace { kind: Kind::Pod, namespace: "shop".into() };
        assert_eq!(informers.partial_view(), Some(partial));
    }

    #[test]
    fn pods_are_not_evaluated_until_forbidden_nodes_are_listed() {
        let mut informers = Informers::new(&[Kind::Node, Kind::Pod]);
        informers.handle(Kind::Node, Report::Forbidden { message: "no".to_owned() }, NOW);
        assert_eq!(names(&listed(&mut informers, Kind::Pod, vec![pod("pending", "")])), ["+pending"]);
        informers.handle(Kind::Node, Report::Listing, NOW);
        assert_eq!(informers.partial_view(), Some(PartialView::Forbidden(Kind::Node)));
        assert!(!informers.can_evaluate());
        listed(&mut informers, Kind::Node, vec![node("n1", "1")]);
        assert!(informers.can_evaluate());
    }

    #[test]
    fn resumed_watch_is_synced_without_a_change() {
        let mut informers = Informers::new(&[Kind::Node]);
        listed(&mut informers, Kind::Node, Vec::new());
        let mut state_after = |report| {
            informers.handle(Kind::Node, report, NOW);
            informers.iter().next().map(|(_, informer)| informer.state.as_str())
        };
        assert_eq!(state_after(Report::Failing { error: "refused".to_owned() }), Some("lagging"));
        assert_eq!(state_after(Report::Resumed), Some("synced"));
    }

    #[test]
    fn relist_emits_only_updates_and_deletions() {
        let mut informers = Informers::new(&[Kind::Node]);
        listed(&mut informers, Kind::Node, vec![node("gone", "1"), node("same", "1"), node("changed", "1")]);
        informers.handle(Kind::Node, Report::Failing { error: "410 Gone".to_owned() }, NOW);
        let again = listed(&mut informers, Kind::Node, vec![node("same", "1"), node("changed", "2")]);
        assert_eq!(names(&again), ["~changed", "-gone"]);
    }

    #[test]
    fn versions_of_a_pod_share_only_their_unchanged_fields() {
        let version = |number: &str| {
            let mut pod = Pod { metadata: meta("web", number), ..Pod::default() };
            pod.metadata.labels = [("revision".into(), number.into())].into();
            pod.spec.containers = vec![Container { name: "app".into(), ..Container::default() }].into();
            pod
        };
        let mut informers = Informers::new(&[Kind::Pod]);
        listed(&mut informers, Kind::Pod, vec![version("1").into()]);
        let inputs = informers.handle(Kind::Pod, Report::Applied(version("2").into()), NOW);
        let [Input::Updated { old: Object::Pod(old), new: Object::Pod(new) }] = inputs.as_slice() else {
            unreachable!("{inputs:?}")
        };
        assert_eq!((&**old, &**new), (&version("1"), &version("2")));
        let unshared = old.without_fields_shared_with(new);
        assert_eq!((unshared.metadata.labels.len(), unshared.spec.containers.len()), (1, 0));
    }

    #[test]
    fn undecodable_object_keeps_its_cached_version() {
        let mut informers = Informers::new(&[Kind::Node]);
        listed(&mut informers, Kind::Node, vec![node("n1", "1")]);
        let key = NamespacedName::cluster("n1");
        informers.handle(Kind::Node, Report::Listing, NOW);
        let report = Report::Unreadable { key: key.clone(), error: "no quantity".to_owned() };
        informers.handle(Kind::Node, report, NOW);
        assert_eq!(names(&informers.handle(Kind::Node, Report::ListDone, NOW)), Vec::<String>::new());
        assert!(informers.objects().get(Kind::Node, &key).is_some());
        let reported = informers.iter().next().map(|(_, informer)| informer.unreadable.len());
        assert_eq!(reported, Some(1));
    }
}
