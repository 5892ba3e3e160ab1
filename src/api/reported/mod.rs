//! What the components of a cluster report about its objects, of any kind: Events, conditions that show a problem, and
//! the messages of waiting containers.
//!
//! A message can contain credentials. It may be shown to the user, who can read it with kubectl too. It may be written to
//! something that is shared only if its reason [`is_shareable`].

pub(crate) mod conventions;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::url::mask_urls;
use crate::{NamespacedName, Str, Time};
use conventions::NODE_PROVISIONERS;
pub use conventions::{RELATED_KINDS, explains_kept_node, is_relevant_event, is_shareable, probe_result};

/// Maximum number of observations per object. The oldest is dropped first.
const MAX_OBSERVATIONS: usize = 8;
/// Maximum number of characters of a message, which is the API server's limit for the note of an Event.
const MAX_MESSAGE_CHARS: usize = 1024;

/// Identifies an object of any kind.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectId {
    /// A cluster-scoped object is in `default`, as its Events are. An Event in a tenant's namespace therefore cannot
    /// be about a node.
    key: NamespacedName,
    kind: Str,
}

impl ObjectId {
    /// Creates an identifier. The namespace is empty for a cluster-scoped object.
    pub fn new(kind: &str, namespace: &str, name: &str) -> Self {
        let namespace = if namespace.is_empty() { "default" } else { namespace };
        Self { key: NamespacedName::new(namespace, name), kind: kind.into() }
    }

    /// Returns the kind and the key.
    pub fn parts(&self) -> (&str, &NamespacedName) {
        (&self.kind, &self.key)
    }

    /// Returns the kind and the name, as in `Pod web-0`.
    pub fn label(&self) -> String {
        format!("{} {}", self.kind, self.key.name)
    }
}

/// Where an [`Observation`] is from. The most significant comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Channel {
    /// An Event of the type `Warning`.
    Warning,
    /// The object's status, which holds until it is changed.
    Status,
    /// An Event of the type `Normal`.
    Normal,
    /// An Event that accompanies the normal progress of a pod, or says why a node is kept. Only the newest is kept.
    Routine,
}

/// An Event, a condition or a container message that a cluster component reported about an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Observation {
    /// The UID of the object, or an empty string if the input has none.
    pub uid: Str,
    /// Where the statement is from.
    pub channel: Channel,
    /// The component that emitted an Event, or the part of the status, such as `condition Ready=False`.
    pub reporter: Str,
    /// The reason, such as `FailedMount`.
    pub reason: Str,
    /// The message, on one line and without the credentials and paths of URLs. It may be empty, and is never
    /// serialized.
    #[serde(skip)]
    pub message: String,
    /// When an Event last occurred, or a condition last changed.
    pub at: Option<Time>,
}

/// Returns a message in the form of [`Observation::message`].
pub fn normalize_message(text: &str) -> String {
    let line = mask_urls(text).split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(MAX_MESSAGE_CHARS) {
        Some((end, _)) => format!("{}...", line.split_at(end).0),
        None => line,
    }
}

/// What is known about one object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReportedObject {
    /// Whether it is a custom resource.
    pub is_custom: bool,
    /// Its owners. Those of a pod are only in the pod itself.
    pub owners: Vec<ObjectId>,
    /// The newest observation for each reporter and reason.
    pub observations: Vec<Observation>,
}

impl ReportedObject {
    fn observe(&mut self, new: Observation) {
        let is_same = |it: &&mut Observation| {
            it.reporter == new.reporter && it.reason == new.reason
                || it.channel == Channel::Routine && new.channel == Channel::Routine
        };
        match self.observations.iter_mut().find(is_same) {
            Some(known) if known.at <= new.at => *known = new,
            Some(_) => {}
            None => self.observations.push(new),
        }
        if self.observations.len() > MAX_OBSERVATIONS {
            // A condition still holds, however old it is.
            self.observations
                .sort_by_key(|it| (it.channel != Channel::Routine, it.channel == Channel::Status, it.at));
            self.observations.remove(0);
        }
    }
}

/// The observations in an input, and the ownership that links their objects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reported {
    objects: BTreeMap<ObjectId, ReportedObject>,
    dependents: BTreeMap<ObjectId, BTreeSet<ObjectId>>,
    node_provisioners: BTreeSet<ObjectId>,
}

impl Reported {
    /// Returns every observation with its object.
    pub fn observations(&self) -> impl Iterator<Item = (&ObjectId, &Observation)> {
        self.objects.iter().flat_map(|(id, object)| object.observations.iter().map(move |it| (id, it)))
    }

    /// Merges what an Event or a manifest states about an object into what is known.
    pub(crate) fn add(&mut self, id: ObjectId, new: ReportedObject) {
        let is_cluster_scoped = &*id.key.namespace == "default";
        if is_cluster_scoped && !new.observations.is_empty() && NODE_PROVISIONERS.contains(&&*id.kind) {
            self.node_provisioners.insert(id.clone());
        }
        for owner in &new.owners {
            self.dependents.entry(owner.clone()).or_default().insert(id.clone());
        }
        let known = self.objects.entry(id).or_default();
        known.is_custom |= new.is_custom;
        if !new.owners.is_empty() {
            known.owners = new.owners;
        }
        for observation in new.observations {
            known.observe(observation);
        }
    }

    /// Returns the UID in each observation.
    pub(crate) fn uids_mut(&mut self) -> impl Iterator<Item = &mut Str> {
        self.objects.values_mut().flat_map(|object| &mut object.observations).map(|it| &mut it.uid)
    }

    /// Returns whether nothing is known about any object.
    pub fn is_empty(&self) -> bool {
        self.objects.is_empty()
    }

    /// Returns what is known about an object.
    pub fn get(&self, id: &ObjectId) -> Option<&ReportedObject> {
        self.objects.get(id)
    }

    /// Returns the objects, other than pods, that an object owns.
    pub fn dependents(&self, owner: &ObjectId) -> impl Iterator<Item = &ObjectId> + use<'_> {
        self.dependents.get(owner).into_iter().flatten()
    }

    /// Returns the custom resources of any kind with this name. The namespace is empty for cluster-scoped ones.
    pub fn custom_resources(&self, namespace: &str, name: &str) -> Vec<ObjectId> {
        let first = ObjectId::new("", namespace, name);
        let named = self.objects.range(first.clone()..).take_while(|(id, _)| id.key == first.key);
        named.filter(|(_, object)| object.is_custom).map(|(id, _)| id.clone()).collect()
    }

    /// Returns the objects that add nodes to the cluster and have observations.
    pub fn node_provisioners(&self) -> impl Iterator<Item = &ObjectId> {
        self.node_provisioners.iter()
    }
}

impl FromIterator<(ObjectId, Observation)> for Reported {
    fn from_iter<I: IntoIterator<Item = (ObjectId, Observation)>>(observations: I) -> Self {
        let mut reported = Self::default();
        for (id, observation) in observations {
            reported.add(id, ReportedObject { observations: vec![observation], ..ReportedObject::default() });
        }
        reported
    }
}
