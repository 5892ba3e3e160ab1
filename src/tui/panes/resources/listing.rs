//! The columns and rows of each kind of resource.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_analysis::causes::WorkloadName;
use schedscope_api::inventory::Coverage;
use schedscope_api::objects::{IntOrString, Labels, ObjectMeta, Pod};
use schedscope_api::reported::Channel;
use schedscope_api::time::format_age;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, Kind, NamespacedName, Str, Time};
use schedscope_cluster::list::{EventRows, PodRows};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::manager::{ControllersView, NodeGroupRow};
use schedscope_sandbox::workloads::WorkloadOrigin;
use schedscope_session::SessionView;

use super::containers::Containers;
use crate::panes::find::Find;
use crate::panes::{Cx, Subject, predicted};
use crate::resource_list::{ResourceKind, ResourceList, pods_of};
use crate::theme::Role;
use crate::unwatched;
use crate::widgets::grid::{GridColumn, Row, cell, duration};
use crate::widgets::table::Item;

/// Maximum number of a workload's Events below its pods.
const N_OWNER_EVENTS: usize = 6;
const OMITTED_EVENTS: &str =
    "Of the Events in the input, only the latest that can explain a Pending pod are kept.";

pub(super) fn columns(kind: ResourceKind) -> Vec<GridColumn> {
    let namespace = GridColumn::text("NAMESPACE");
    let name = GridColumn::name("NAME");
    let age = GridColumn::right("AGE");
    let left = GridColumn::left;
    let right = GridColumn::right;

    match kind {
        ResourceKind::Pods => {
            let state = [
                right("READY"),
                left("STATUS"),
                right("RESTARTS").optional(1),
                right("PRIORITY").optional(2),
            ];
            [&[namespace, name], &state[..], &[GridColumn::name("NODE"), age]].concat()
        }
        ResourceKind::PersistentVolumeClaims => {
            let volume =
                [GridColumn::text("VOLUME").optional(1), right("CAPACITY"), GridColumn::text("STORAGECLASS")];
            [&[namespace, name, left("STATUS")], &volume[..], &[age]].concat()
        }
        ResourceKind::Workloads(_) => {
            let counts = [right("DESIRED"), right("CURRENT").optional(2), right("READY"), right("PENDING")];
            [&[namespace, name], &counts[..], &[age.optional(1), GridColumn::message("STATUS", 12)]].concat()
        }
        ResourceKind::PodDisruptionBudgets => {
            let limits = [right("MIN AVAILABLE").optional(2), right("MAX UNAVAILABLE").optional(2)];
            let state = [right("HEALTHY"), right("ALLOWED DISRUPTIONS"), age.optional(1)];
            [&[namespace, name], &limits[..], &state[..]].concat()
        }
        ResourceKind::Events => {
            let what = [left("TYPE").optional(1), left("REASON"), GridColumn::name("OBJECT"), left("SOURCE")];
            [&[namespace, age], &what[..], &[GridColumn::message("MESSAGE", 40).or_below()]].concat()
        }
        ResourceKind::Namespaces => vec![name, right("PODS"), right("PENDING"), age],
    }
}

/// The content of a cell.
#[derive(Clone, Debug)]
enum Value {
    Text(String, Role),
    /// The time since then, which grows between two listings.
    Age(Option<Time>),
}

fn text(text: impl ToString + Copy, role: Role) -> Value {
    Value::Text(text.to_string(), role)
}

fn count(n: impl ToString + Copy, is_problem: bool) -> Value {
    text(n, if is_problem { Role::Warning } else { Role::Number })
}

/// The row of an object.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) key: NamespacedName,
    /// `None` if they are unknown, so that no selector matches.
    labels: Option<Labels>,
    values: Vec<Value>,
    pub(super) subject: Option<Subject>,
}

impl Record {
    /// Creates a row that starts with the namespace and the name.
    fn new(metadata: &ObjectMeta, name: &str, values: Vec<Value>, subject: Subject) -> Self {
        let names = [text(&metadata.namespace, Role::Muted), text(name, Role::Name)];
        let key = NamespacedName::new(metadata.namespace.clone(), name);
        let values = names.into_iter().chain(values).collect();
        Self { key, labels: Some(metadata.labels.clone()), values, subject: Some(subject) }
    }
}

/// An object of a list. Pods are too many to format them all.
#[derive(Clone, Debug)]
pub(super) enum Resource {
    Pod(Arc<Pod>, Containers),
    Other(Arc<Record>),
}

impl Resource {
    pub(super) fn record(&self) -> Cow<'_, Record> {
        let (pod, containers) = match self {
            Self::Pod(pod, containers) => (pod, containers),
            Self::Other(record) => return Cow::Borrowed(record.as_ref()),
        };
        let (status, role) = containers.status(pod);
        let node = if pod.is_assigned() { &*pod.spec.node_name } else { "<none>" };
        let values = vec![
            count(&containers.ready(pod), false),
            text(status, role),
            count(&containers.restarts(), false),
            if pod.is_terminal() { text("-", Role::Muted) } else { count(pod.priority(), false) },
            text(node, Role::Text),
            Value::Age(pod.metadata.creation_timestamp),
        ];
        Cow::Owned(Record::new(&pod.metadata, &pod.metadata.name, values, Subject::Pod(pod.key())))
    }
}

impl Item for Resource {
    type Key = NamespacedName;

    fn key(&self) -> NamespacedName {
        match self {
            Self::Pod(pod, _) => pod.key(),
            Self::Other(record) => record.key.clone(),
        }
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let to_cell = |value: &Value| match value {
            Value::Text(text, role) => cell(text, cx.theme.style(*role)),
            Value::Age(since) => duration(since.map(|since| age(since, cx.view)), format_age, cx),
        };
        Row::new(self.record().values.iter().map(to_cell).collect()).wrapped(2)
    }

    fn labels<'a>(&'a self, _cx: &Cx<'a>) -> Option<&'a Labels> {
        match self {
            Self::Pod(pod, _) => Some(&pod.metadata.labels),
            Self::Other(record) => record.labels.as_ref(),
        }
    }

    fn has_match(&self, find: &Find, _cx: &Cx<'_>) -> bool {
        match self {
            Self::Pod(pod, containers) => {
                let texts = [
                    &*pod.metadata.namespace,
                    &*pod.metadata.name,
                    &*pod.spec.node_name,
                    containers.status(pod).0,
                ];
                texts.into_iter().any(|text| find.is_in(text))
            }
            Self::Other(record) => {
                record.values.iter().any(|value| matches!(value, Value::Text(text, _) if find.is_in(text)))
            }
        }
    }
}

/// Returns the time since a timestamp. One from a dump is relative to when the dump was taken.
fn age(since: Time, view: &SessionView) -> Duration {
    let in_session = view.now.saturating_since(since);
    let is_from_input = view.live.is_none() && (since > view.now || in_session > view.elapsed);
    let inventory = &view.input.inventory;
    match inventory.captured_at {
        Some(captured) if is_from_input && !inventory.has_session_clock => {
            captured.saturating_since(since).saturating_add(view.elapsed)
        }
        _ => in_session,
    }
}

/// What a list needs beyond the objects of the session.
#[derive(Default)]
pub(super) struct Unwatched {
    pods: Option<Arc<PodRows>>,
    events: Option<Arc<EventRows>>,
    /// A message that explains why the list is incomplete.
    pub(super) gap: Option<String>,
}

impl Unwatched {
    pub(super) fn of(list: &ResourceList, view: &SessionView) -> Self {
        let namespace = &list.namespace;
        let inventory = &view.input.inventory;
        let is_dump = inventory.is_snapshot && !unwatched::is_watched(view);
        let is_absent =
            |kind: &str| is_dump && !matches!(inventory.coverage(kind), Coverage::Listed | Coverage::Present);
        let absent = || format!("The input does not have all {}.", list.kind.plural());

        let mut this = Self::default();
        match list.kind {
            ResourceKind::Pods => {
                (this.pods, this.gap) =
                    unwatched::read(view, "Container states and finished pods", |it| it.pods.get(namespace));
            }
            ResourceKind::Events if is_dump => this.gap = Some(OMITTED_EVENTS.to_owned()),
            ResourceKind::Events => {
                (this.events, this.gap) =
                    unwatched::read(view, "The cluster's Events", |it| it.events.get(namespace));
                if let Some(events) = this.events.as_ref().filter(|it| it.is_truncated) {
                    this.gap = Some(format!(
                        "Only the first {} Events are read: name a namespace.",
                        events.rows.len()
                    ));
                }
            }
            ResourceKind::Workloads(kind) => {
                let is_absent = is_absent(kind.unwrap_or(WorkloadKind::Deployment).as_str());
                this.gap = unwatched::supplement_gap(view).or(is_absent.then(absent));
            }
            ResourceKind::PersistentVolumeClaims => {
                this.gap = is_absent("PersistentVolumeClaim").then(absent)
            }
            ResourceKind::PodDisruptionBudgets => this.gap = is_absent("PodDisruptionBudget").then(absent),
            ResourceKind::Namespaces => {}
        }

        this
    }
}

/// The objects of a list.
#[derive(Debug)]
pub(super) struct Listing {
    pub(super) resources: Vec<Resource>,
    /// The title and the lines of the section below the table, which is omitted if there are none.
    pub(super) notes: (&'static str, Vec<(String, Role)>),
}

impl Listing {
    pub(super) fn new(list: &ResourceList, unwatched: &Unwatched, cx: &Cx<'_>) -> Self {
        let cluster = || cx.view.diagnoser.as_ref().map(|diagnoser| diagnoser.cluster());
        let records = match list.kind {
            ResourceKind::Pods => return pods(list, cluster().as_ref(), unwatched.pods.as_deref(), cx),
            ResourceKind::Workloads(kind) => cluster().map(|cluster| workloads(&cluster, kind)),
            ResourceKind::PersistentVolumeClaims => cluster().as_ref().map(claims),
            ResourceKind::PodDisruptionBudgets => Some(budgets(cx)),
            ResourceKind::Events => Some(events(unwatched.events.as_deref(), cx)),
            ResourceKind::Namespaces => cluster().as_ref().map(namespaces),
        };

        let is_listed =
            |record: &Record| list.namespace.as_ref().is_none_or(|it| *it == record.key.namespace);
        let records = records.into_iter().flatten().filter(is_listed);

        let notes = match (list.kind, cx.view.controllers.as_deref()) {
            (ResourceKind::Workloads(None), Some(it)) => ("simulated controllers", controller_notes(it)),
            _ => ("", Vec::new()),
        };
        Self { resources: records.map(|record| Resource::Other(Arc::new(record))).collect(), notes }
    }
}

fn pods(list: &ResourceList, cluster: Option<&Sandbox>, read: Option<&PodRows>, cx: &Cx<'_>) -> Listing {
    let owner = list.owner.as_ref().zip(list.namespace.as_ref());
    let owner =
        owner.map(|((kind, name), namespace)| (*kind, NamespacedName::new(namespace.clone(), name.clone())));
    let mut pods: Vec<Arc<Pod>> = match (cluster, &owner, &list.namespace) {
        (None, ..) => Vec::new(),
        (_, Some((kind, key)), _) => pods_of(*kind, key, cx.view).unwrap_or_default(),
        (Some(cluster), None, Some(namespace)) => {
            cluster.api().objects().pods_in(namespace).cloned().collect()
        }
        (Some(cluster), None, None) => cluster.api().objects().pods.values().cloned().collect(),
    };

    let finished: Vec<&Arc<Pod>> = match read {
        Some(read) => read.finished.iter().collect(),
        None => cx.view.input.inventory.finished_pods.values().map(|it| &it.pod).collect(),
    };
    if !finished.is_empty() {
        let is_listed = |pod: &&Arc<Pod>| {
            let controller =
                pod.metadata.controller().map(|it| (WorkloadKind::of_owner(it), Str::from(it.name.as_str())));
            list.namespace.as_ref().is_none_or(|it| *it == pod.metadata.namespace)
                && (list.owner.is_none() || list.owner == controller)
        };
        pods.extend(finished.into_iter().filter(is_listed).cloned());
        pods.sort_by_cached_key(|pod| pod.key());
        pods.dedup_by_key(|pod| pod.key());
    }

    let known = read.map_or(&cx.view.input.inventory.pod_columns, |read| &read.columns);
    let events = cx.view.controllers.iter().flat_map(|controllers| controllers.events.iter().rev());
    let events = events
        .filter(|it| owner.as_ref().is_some_and(|(kind, key)| it.kind == kind.as_str() && it.object == *key));
    let notes = events.map(|it| (it.note.clone(), if it.is_warning { Role::Warning } else { Role::Text }));

    Listing {
        resources: pods
            .iter()
            .map(|pod| Resource::Pod(Arc::clone(pod), Containers::of(pod, known, cx.view)))
            .collect(),
        notes: ("latest simulated events", notes.take(N_OWNER_EVENTS).collect()),
    }
}

/// Returns the workloads of one kind, or of all. They are sorted by name, so a workload precedes those that it owns.
fn workloads(cluster: &Sandbox, kind: Option<WorkloadKind>) -> Vec<Record> {
    let mut all: Vec<_> = cluster.workloads().iter().collect();
    all.retain(|it| kind.is_none_or(|kind| kind == it.workload.kind()));
    all.sort_by_cached_key(|it| it.workload.key());

    let mut records = Vec::new();
    for entry in all {
        let workload = entry.workload;
        let metadata = &workload.metadata;
        let progress = cluster.workloads().progress(workload);
        let (desired, pods) = progress.map(|it| (it.desired, it.pods)).unwrap_or_default();
        let is_old_revision = workload.kind() == WorkloadKind::ReplicaSet && metadata.controller().is_some();
        if kind.is_none() && is_old_revision && desired == 0 && pods.is_empty() {
            continue;
        }

        let n_ready = pods.iter().filter(|it| it.is_ready).count();
        let n_pending = pods.iter().filter(|it| !it.pod.is_assigned()).count();
        let status = cluster.workloads().status(workload).map(|it| it.note).filter(|note| !note.is_empty());
        let is_inferred = entry.origin == WorkloadOrigin::Inferred;
        let created = cluster.inventory().workloads_created.get(&(workload.kind(), workload.key())).copied();
        let default_status = if is_inferred { "inferred" } else { "" };
        // A real controller may want more replicas than it has pods.
        let is_unknown = is_inferred && !entry.is_simulated && cluster.inventory().is_snapshot;

        let values = vec![
            if is_unknown { text("?", Role::Muted) } else { count(desired, false) },
            count(pods.len(), false),
            count(n_ready, n_ready < desired),
            count(n_pending, n_pending > 0),
            Value::Age(if is_inferred { None } else { created.or(metadata.creation_timestamp) }),
            text(status.as_deref().unwrap_or(default_status), Role::Muted),
        ];

        let with_kind = WorkloadName { kind: workload.kind_name().into(), key: workload.key() }.to_string();
        let name = if kind.is_some() { &*metadata.name } else { with_kind.as_str() };
        records.push(Record::new(metadata, name, values, Subject::Workload(workload.kind(), workload.key())));
    }

    records
}

/// Returns the node groups, and the controllers that do not run.
fn controller_notes(controllers: &ControllersView) -> Vec<(String, Role)> {
    let off = controllers.controllers.iter().filter(|(_, is_on)| !is_on).map(|(kind, _)| kind.as_str());
    let off = off.collect::<Vec<_>>().join(", ");
    let group = |NodeGroupRow { name, size, booting, bounds: (min, max) }: &NodeGroupRow| {
        format!("node group {name}: size {size}, {booting} starting (min {min}, max {max})")
    };
    let off = (!off.is_empty()).then(|| format!("off: {off}; enable one with :controllers NAME on"));
    controllers.groups.iter().map(group).chain(off).map(|line| (line, Role::Muted)).collect()
}

fn claims(cluster: &Sandbox) -> Vec<Record> {
    let records = cluster.api().objects().persistent_volume_claims.values().map(|claim| {
        let metadata = &claim.metadata;
        let phase = if metadata.deletion_timestamp.is_some() { "Terminating" } else { &claim.status.phase };
        let capacity = claim.status.capacity.get("storage").map(ToString::to_string).unwrap_or_default();
        let values = vec![
            text(phase, if phase == "Bound" { Role::StatusSuccess } else { Role::Warning }),
            text(&claim.spec.volume_name, Role::Text),
            count(&capacity, false),
            text(claim.spec.storage_class_name.as_deref().unwrap_or_default(), Role::Text),
            Value::Age(metadata.creation_timestamp),
        ];

        let subject = Subject::Object(Kind::PersistentVolumeClaim, metadata.key());
        Record::new(metadata, &metadata.name, values, subject)
    });
    records.collect()
}

fn budgets(cx: &Cx<'_>) -> Vec<Record> {
    let limit = |limit: &Option<IntOrString>| match limit {
        Some(IntOrString::Int(n)) => count(n, false),
        Some(IntOrString::String(percent)) => count(percent, false),
        None => text("N/A", Role::Muted),
    };

    let records = cx.view.scheduler.pdbs.values().map(|budget| {
        let metadata = &budget.metadata;
        let status = &budget.status;
        let values = vec![
            limit(&budget.spec.min_available),
            limit(&budget.spec.max_unavailable),
            count(status.current_healthy, status.current_healthy < status.desired_healthy),
            count(status.disruptions_allowed, status.disruptions_allowed == 0),
            Value::Age(metadata.creation_timestamp),
        ];
        let subject = Subject::Object(Kind::PodDisruptionBudget, metadata.key());
        Record::new(metadata, &metadata.name, values, subject)
    });
    records.collect()
}

/// Returns the namespaces that have an object or a pod.
fn namespaces(cluster: &Sandbox) -> Vec<Record> {
    let objects = cluster.api().objects();
    let mut all: BTreeMap<&Str, Option<&ObjectMeta>> =
        objects.pods.namespaces().map(|it| (it, None)).collect();
    all.extend(objects.namespaces.values().map(|it| (&it.metadata.name, Some(&it.metadata))));

    let records = all.into_iter().map(|(name, metadata)| {
        let n_pending = objects.pods_in(name).filter(|pod| !pod.is_assigned() && !pod.is_terminal()).count();
        let values = vec![
            text(name, Role::Name),
            count(objects.pods_in(name).count(), false),
            count(n_pending, n_pending > 0),
            Value::Age(metadata.and_then(|it| it.creation_timestamp)),
        ];
        Record {
            key: NamespacedName::new(name.clone(), name.clone()),
            labels: Some(metadata.map(|it| it.labels.clone()).unwrap_or_default()),
            values,
            subject: Some(Subject::Object(Kind::Namespace, NamespacedName::cluster(name.clone()))),
        }
    });
    records.collect()
}

/// Returns the Events of the input, of the scheduler and of the simulated controllers, newest first.
fn events(read: Option<&EventRows>, cx: &Cx<'_>) -> Vec<Record> {
    let view = cx.view;
    let inventory = &cx.view.input.inventory;
    let mut events = Vec::new();

    let mut add =
        |source: &str, (kind, key): (&str, &NamespacedName), at, is_warning, reason: &str, note: &str| {
            let (type_, role) = if is_warning { ("Warning", Role::Warning) } else { ("Normal", Role::Text) };
            let slash = if key.name.is_empty() { "" } else { "/" };
            let object = format!("{}{slash}{}", kind.to_lowercase(), key.name);
            let values = vec![
                text(&key.namespace, Role::Muted),
                Value::Age(at),
                text(type_, role),
                text(reason, role),
                text(&object, Role::Name),
                text(source, Role::Muted),
                text(note, Role::Text),
            ];

            let (subject, labels) = match kind {
                "Pod" => (Some(Subject::Pod(key.clone())), view.scheduler.pods.get(key)),
                "Node" => (Some(Subject::Node(key.name.clone())), None),
                _ => (None, None),
            };
            let record = Record {
                key: NamespacedName::new(
                    key.namespace.clone(),
                    format!("{object} {source} {reason} {at:?} {note}"),
                ),
                labels: labels.map(|pod| pod.metadata.labels.clone()),
                values,
                subject,
            };
            events.push((at.map_or(Duration::MAX, |at| age(at, view)), record));
        };

    let own = if view.live.is_some() || view.replay.is_some() { "schedscope" } else { "simulated" };
    for it in read.iter().flat_map(|read| &read.rows) {
        add("cluster", it.object.parts(), it.at, it.is_warning, &it.reason, &it.message);
    }

    // The cluster's own list has those that this scheduler has written.
    if read.is_none() {
        for it in view.scheduler.events.iter().rev() {
            let source = if predicted::is_unwritten(it, cx) { "predicted" } else { own };
            add(source, ("Pod", &it.regarding), Some(it.at), it.type_ == "Warning", it.reason, &it.note);
        }
    }

    for it in view.controllers.iter().flat_map(|controllers| controllers.events.iter().rev()) {
        add("simulated", (it.kind, &it.object), Some(it.at), it.is_warning, it.reason, &it.note);
    }

    if read.is_none() {
        for (pod, it) in &inventory.scheduling_events {
            add("cluster", ("Pod", pod), it.last_seen, true, "FailedScheduling", &it.message);
        }
        for (object, it) in inventory.reported.observations() {
            if it.channel != Channel::Status && &*it.reason != "FailedScheduling" {
                add(
                    "cluster",
                    object.parts(),
                    it.at,
                    it.channel == Channel::Warning,
                    &it.reason,
                    &it.message,
                );
            }
        }
    }

    events.sort_by_key(|(age, _)| *age);
    events.into_iter().map(|(_, record)| record).collect()
}
