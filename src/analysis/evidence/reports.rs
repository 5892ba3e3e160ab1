//! Finds what the cluster's own components report about a stuck pod or workload.
//!
//! The search follows owner references, claims, labels and annotations, so it needs no knowledge of the components.
//! Many healthy objects have irrelevant Events and conditions too, so it runs only once a cause has been diagnosed.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use schedscope_api::objects::Pod;
use schedscope_api::reported::{
    Channel, ObjectId, Observation, Reported, explains_kept_node, is_shareable, normalize_message,
    probe_result,
};
use schedscope_api::time::format_age;
use schedscope_api::{Duration, Str, Time};
use serde::Serialize;

use crate::causes::{Cause, OutsideCause, WorkloadName};
use crate::cluster::ClusterState;
use crate::cluster::dependencies::claim_keys;

/// Maximum number of reports.
const MAX_REPORTS: usize = 3;
/// Maximum number of owners that are visited. Owner references may form a cycle.
const MAX_OWNERS: usize = 8;
/// Maximum number of rejected nodes that are visited.
const MAX_NODES: usize = 8;

/// A statement of one of the cluster's components.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ClusterReport {
    /// The kind and name of the object that it is about.
    pub object: String,
    /// The component that emitted an Event, or the part of the status, such as `condition Ready=False`.
    pub reporter: String,
    /// The reason. A condition may have none.
    pub reason: String,
    /// The message, if the input has it. It is untrusted, and can contain credentials.
    pub message: String,
    /// When an Event last occurred, or a condition last changed, in RFC 3339 format.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub at: Option<Time>,
    /// The time from `at` to the capture of the input.
    #[serde(skip)]
    pub age: Option<Duration>,
    /// Whether this is a warning Event whose message the input omits.
    #[serde(skip)]
    pub is_message_omitted: bool,
    /// Whether this is an Event of the type `Normal`, which reports progress and not a failure.
    #[serde(skip)]
    pub is_normal: bool,
}

impl ClusterReport {
    /// Returns the report for a document that is shared: without its message, unless that holds no credentials.
    #[must_use]
    pub(crate) fn shareable(&self) -> Self {
        let Self { reason, message, .. } = self;
        let message =
            if is_shareable(reason) { message } else { probe_result(reason, message).unwrap_or_default() };
        Self { message: message.to_owned(), ..self.clone() }
    }
}

impl fmt::Display for ClusterReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}", self.object, self.reporter)?;
        if let Some(age) = self.age {
            write!(f, ", {} ago", format_age(age))?;
        }
        f.write_str(")")?;
        let mut parts = [&self.reason, &self.message].into_iter().filter(|part| !part.is_empty());
        parts.try_for_each(|part| write!(f, ": {part}"))
    }
}

/// Returns the reports on a pod that is stuck for `cause`, which is about `nodes`. They do not repeat the cause.
pub(crate) fn pod_reports(
    cluster: ClusterState<'_>,
    pod: &Pod,
    cause: &Cause,
    nodes: &[Str],
) -> Vec<ClusterReport> {
    if cluster.inventory.reported.is_empty() {
        return Vec::new();
    }

    let inventory = cluster.inventory;
    let objects = cluster.objects();
    let metadata = &pod.metadata;
    let namespace = &*metadata.namespace;
    let since = inventory.pending_pod(pod).and_then(|it| it.created).max(last_progress(pod));
    let mut walk = Walk::new(&inventory.reported);

    let owners = metadata.owner_references.iter().filter(|it| it.kind != "Node");
    let owners = owners.map(|it| ObjectId::new(&it.kind, namespace, &it.name)).collect();
    let id = ObjectId::new("Pod", namespace, &metadata.name);
    for key in claim_keys(pod) {
        let claim = objects.persistent_volume_claims.get(&key);
        let claim_id = ObjectId::new("PersistentVolumeClaim", namespace, &key.name);
        // The Events of a claim may be older than the pod, and are resolved once it is bound.
        if claim.is_none_or(|it| it.spec.volume_name.is_empty()) {
            walk.visit(&claim_id, Relation::Linked, None);
        } else if pod.is_assigned() {
            walk.visit(&claim_id, Relation::Linked, since);
        }
    }
    walk.visit_family(&id, owners, since);
    for (key, name) in metadata.labels.iter().chain(metadata.annotations.iter()) {
        if may_name_custom_resource(key) {
            let named = [namespace, ""].map(|scope| inventory.reported.custom_resources(scope, name));
            named.iter().flatten().for_each(|it| walk.visit(it, Relation::Linked, since));
        }
    }
    if pod.is_assigned() {
        walk.visit(&ObjectId::new("Node", "", &pod.spec.node_name), Relation::Context, since);
    } else {
        for node in nodes.iter().filter(|node| has_condition_taint(cluster, node)).take(MAX_NODES) {
            walk.visit(&ObjectId::new("Node", "", node), Relation::Context, since);
        }
        inventory.reported.node_provisioners().for_each(|it| walk.visit(it, Relation::Context, since));
    }

    let verdict = pod.condition("PodScheduled").map(|it| normalize_message(&it.message));
    walk.found.retain(|Match { relation, observation, .. }| {
        let is_of_namesake = !observation.uid.is_empty() && observation.uid != *pod.uid();
        let is_verdict = &*observation.reason == "FailedScheduling"
            && (pod.is_assigned() || verdict.as_ref() == Some(&observation.message));
        *relation != Relation::Own || !(is_of_namesake || is_verdict)
    });
    walk.select(cause, inventory.captured_at)
}

/// Returns the reports on a workload that lacks pods for `cause`. They do not repeat the cause.
pub(crate) fn workload_reports(
    cluster: ClusterState<'_>,
    workload: &WorkloadName,
    cause: &Cause,
) -> Vec<ClusterReport> {
    let inventory = cluster.inventory;
    let id = ObjectId::new(&workload.kind, &workload.key.namespace, &workload.key.name);
    let owners = inventory.reported.get(&id).map(|it| it.owners.clone()).unwrap_or_default();
    let mut walk = Walk::new(&inventory.reported);
    walk.visit_family(&id, owners, None);
    walk.select(cause, inventory.captured_at)
}

/// Returns when a pod got its node or its sandbox. Earlier Events are about a step that has succeeded since.
fn last_progress(pod: &Pod) -> Option<Time> {
    let steps = ["PodScheduled", "PodReadyToStartContainers"].into_iter().filter_map(|it| pod.condition(it));
    steps.filter(|it| it.status == "True").filter_map(|it| it.last_transition_time).max()
}

/// Returns whether a label or annotation belongs to an extension. The value of one like `app` names many objects.
fn may_name_custom_resource(key: &str) -> bool {
    key.split_once('/').is_some_and(|(domain, _)| !domain.ends_with("kubernetes.io"))
}

/// Returns whether a node is tainted because of one of its conditions.
fn has_condition_taint(cluster: ClusterState<'_>, node: &Str) -> bool {
    let mut taints = cluster.objects().node(node).into_iter().flat_map(|it| it.spec.taints.iter());
    taints.any(|it| it.key.strip_prefix("node.kubernetes.io/").is_some_and(|name| name != "unschedulable"))
}

/// How an object relates to the stuck one, in the order of display.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Relation {
    /// A claim, a dependent, or a custom resource that the object names.
    Linked,
    /// The stuck object itself.
    Own,
    /// An owner, a node, or something that adds nodes.
    Context,
}

struct Match<'a> {
    relation: Relation,
    object: ObjectId,
    observation: &'a Observation,
}

/// The observations of the objects that were visited.
struct Walk<'a> {
    reported: &'a Reported,
    visited: BTreeSet<ObjectId>,
    found: Vec<Match<'a>>,
}

impl<'a> Walk<'a> {
    const fn new(reported: &'a Reported) -> Self {
        Self { reported, visited: BTreeSet::new(), found: Vec::new() }
    }

    /// Collects the status of an object, and its Events from `since` on.
    fn visit(&mut self, id: &ObjectId, relation: Relation, since: Option<Time>) {
        let Some(object) = self.reported.get(id) else { return };
        if !self.visited.insert(id.clone()) {
            return;
        }
        for observation in
            object.observations.iter().filter(|it| !explains_kept_node(id.parts().0, &it.reason))
        {
            if observation.channel == Channel::Status || observation.at.is_none() || observation.at >= since {
                self.found.push(Match { relation, object: id.clone(), observation });
            }
        }
    }

    /// Visits the stuck object, its dependents, its direct and indirect owners, and their custom dependents. Their other
    /// dependents are earlier revisions and runs.
    fn visit_family(&mut self, id: &ObjectId, mut owners: Vec<ObjectId>, since: Option<Time>) {
        let reported = self.reported;
        self.visit(id, Relation::Own, since);
        reported.dependents(id).for_each(|it| self.visit(it, Relation::Linked, since));
        for _ in 0..MAX_OWNERS {
            let Some(owner) = owners.pop() else { break };
            self.visit(&owner, Relation::Context, since);
            for dependent in reported.dependents(&owner) {
                if reported.get(dependent).is_some_and(|it| it.is_custom) {
                    self.visit(dependent, Relation::Linked, since);
                }
            }
            owners.extend(reported.get(&owner).into_iter().flat_map(|it| it.owners.iter().cloned()));
        }
    }

    /// Returns the most significant matches that add something to `cause`.
    fn select(self, cause: &Cause, now: Option<Time>) -> Vec<ClusterReport> {
        let mut found = self.found;
        if found.is_empty() {
            return Vec::new();
        }

        // A routine Event, such as `Pulling`, shows where a pod stands if nothing else does.
        let is_routine = |it: &Match<'_>| it.observation.channel == Channel::Routine;
        let is_past_start = matches!(
            cause,
            Cause::Outside(
                OutsideCause::KubeletEvicted { .. }
                    | OutsideCause::KubeletRejected { .. }
                    | OutsideCause::PodFailed(_)
                    | OutsideCause::ResizePending(_)
            )
        );
        if is_past_start || !found.iter().all(is_routine) {
            found.retain(|it| !is_routine(it));
        }

        let stated = cause.to_string();
        let is_not_created = matches!(cause, Cause::Outside(OutsideCause::NotCreated(_)));
        let has_image_error = matches!(cause, Cause::Outside(OutsideCause::Image { container, .. }) if container.error.is_some());
        found.sort_by_key(|it| (it.relation, it.observation.channel, Reverse(it.observation.at)));

        let mut seen = BTreeSet::new();
        let mut counts = BTreeMap::<Relation, usize>::new();
        let mut turns = Vec::new();
        for matched in found {
            let Observation { reason, message, .. } = matched.observation;
            let text: &str = if message.is_empty() { reason } else { message.trim_end_matches('.') };
            let is_stated =
                !message.is_empty() && stated.contains(text) || is_not_created && &**reason == "FailedCreate";
            // The kubelet's reasons `Failed` and `BackOff` say nothing without their messages.
            let is_stated =
                is_stated || message.is_empty() && has_image_error && ["Failed", "BackOff"].contains(&text);
            let is_stated = is_stated || message.is_empty() && is_past_start;
            // An Event may only wrap the message of a container.
            let is_quoted = !message.is_empty() && seen.iter().any(|it: &&str| it.ends_with(text));
            if is_stated || is_quoted || !seen.insert(text) {
                continue;
            }

            // The relations take turns, so that linked objects cannot displace what `kubectl describe` shows.
            let count = counts.entry(matched.relation).or_default();
            turns.push((*count + usize::from(matched.relation == Relation::Context), matched));
            *count += 1;
        }

        turns.sort_by_key(|(turn, _)| *turn);
        turns.truncate(MAX_REPORTS);
        turns.sort_by_key(|(_, matched)| matched.relation);

        // The state of a container has the same error as its Events.
        let is_classified =
            matches!(cause, Cause::Outside(OutsideCause::InitContainer(_) | OutsideCause::NotReady { .. }))
                || is_past_start
                || has_image_error;
        let reports = turns.into_iter().map(|(_, Match { object, observation, .. })| ClusterReport {
            object: object.label(),
            reporter: observation.reporter.to_string(),
            reason: observation.reason.to_string(),
            message: observation.message.clone(),
            at: observation.at,
            is_message_omitted: observation.channel == Channel::Warning
                && observation.message.is_empty()
                && !is_classified,
            is_normal: observation.channel >= Channel::Normal,
            age: now.zip(observation.at).map(|(now, at)| now.saturating_since(at)),
        });
        reports.collect()
    }
}
