//! What the documents of a source contain, before the loader combines the sources.

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::error::Segment;
use super::interner::Interner;
use super::limits::DecodeBudget;
use super::tree::Problem;
use super::validation::{InvalidField, SelectorCheck};
use crate::admission_policies::AdmissionPolicies;
use crate::autoscaling::Autoscaling;
use crate::dump::{DumpMetadata, SchedulerPod};
use crate::finished_pod::FinalStatus;
use crate::inventory::{
    FailureEvent, Lease, PendingPod, PodAutoscaler, PodColumns, SchedulingEvent, UnreadyContainer,
};
use crate::lifecycle::{LifecycleEvent, NodeTransition};
use crate::objects::ObjectMeta;
use crate::reported::{ObjectId, ReportedObject};
use crate::webhooks::PodWebhook;
use crate::workloads::ControllerObject;
use crate::{NamespacedName, Object, Str, Time};

/// The API version and kind of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypeMeta {
    /// The API group and version, such as `apps/v1`.
    pub api_version: String,
    /// The kind, such as `Deployment`.
    pub kind: String,
}

impl TypeMeta {
    /// Creates a type from its API version and kind.
    pub fn new(api_version: &str, kind: &str) -> Self {
        Self { api_version: api_version.to_owned(), kind: kind.to_owned() }
    }
}

/// How much a source may deviate from a valid manifest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rules {
    /// Nothing is inferred, generated or tolerated, as in conformance cases.
    Verbatim,
    /// Defects that cannot affect scheduling are tolerated. Any other defect fails the load.
    Strict,
    /// Invalid objects are skipped.
    Lenient,
}

/// Which objects of a source are [validated](super::validation).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scrutiny {
    None,
    /// The objects that show no sign of coming from a cluster. The others were valid once, and a dump may have reduced
    /// or redacted them.
    Handwritten,
    /// Those that no API server has stored. A user may have edited the others, which are searched for typing errors.
    Edited,
    All,
}

/// Calls two functions, possibly at the same time, and returns when both have returned. The second may run on
/// another thread, or not at all.
///
/// This crate starts no threads, so a caller that has them provides this function.
pub type Join = fn(&mut dyn FnMut(), &mut (dyn FnMut() + Send));

/// The means to decode parts of a large JSON list on a second thread.
pub(super) struct Worker {
    pub join: Join,
    pub interner: RefCell<Interner>,
}

/// How a source is read.
#[derive(Clone, Copy)]
pub(super) struct ReadOptions<'o> {
    pub rules: Rules,
    /// The type of the objects that have none.
    pub default_type: Option<&'o TypeMeta>,
    /// The namespace of the objects that have none, if it is not `default`.
    pub default_namespace: Option<&'o str>,
    /// Whether every object is also kept in unstructured form.
    pub retains_unstructured: bool,
    pub scrutiny: Scrutiny,
    pub selector_check: Option<SelectorCheck>,
    pub interner: &'o RefCell<Interner>,
    pub worker: Option<&'o Worker>,
    pub budget: &'o DecodeBudget,
}

/// The decoded contents of one document.
#[derive(Default)]
pub(super) struct Document {
    /// The 1-based document number.
    pub number: usize,
    pub items: Vec<Item>,
    /// Every object in unstructured form, if requested.
    pub unstructured: Vec<serde_json::Value>,
}

impl Document {
    pub(super) fn objects(&self) -> impl Iterator<Item = &DecodedObject> {
        self.items.iter().filter_map(Item::object)
    }

    /// Records that the items from index `first` on are a complete list of one type.
    pub(super) fn add_list(&mut self, item_type: TypeMeta, first: usize, scope: Option<Str>) {
        let objects = self.items.iter().skip(first).filter_map(Item::object);
        let namespaces = objects.map(|object| object.key().namespace).collect();
        self.items.push(Item::List(Box::new(TypedList { item_type, scope, namespaces })));
    }

    /// Adds a value that is not a Kubernetes object. A run of them is reported once, which bounds the memory
    /// that a large array of other data takes.
    pub(super) fn add_foreign(&mut self, problem: DocumentProblem) {
        if !matches!(self.items.last(), Some(Item::Foreign(_))) {
            self.items.push(Item::Foreign(problem.into()));
        }
    }
}

/// One finding in a document. An object may result in several. Large variants are boxed, because a dump has
/// hundreds of thousands of items.
pub(super) enum Item {
    /// An object that the scheduler or the simulated controllers read.
    Object(Box<DecodedObject>),
    /// An object of a kind that no plugin uses.
    Unused(Box<TypeMeta>),
    /// The preceding unused object may create pods.
    NotSimulated(Box<TypeMeta>),
    /// The end of a complete list of one type.
    List(Box<TypedList>),
    /// A list that does not show which kinds it covers.
    PlainList,
    /// The objects of this kind continue in text that is lost, or on another page of the list.
    Truncated(Str),
    /// An admission policy or a binding.
    AdmissionPolicies(Box<AdmissionPolicies>),
    /// A HorizontalPodAutoscaler.
    Autoscaler(Box<Autoscaler>),
    /// An invalid object, or a syntax error in a manifest.
    Invalid(Box<DocumentProblem>),
    /// An object that is invalid for the simulated controllers.
    InvalidControllerObject(Box<DocumentProblem>),
    /// A value or text that is not a Kubernetes object.
    Foreign(Box<DocumentProblem>),
    /// The source breaks off, and objects of any kind may have followed.
    Cut,
    /// A duplicate key of which the last value is used.
    DuplicateKey(Box<DocumentProblem>),
    /// The fields for which an API server would refuse the preceding object, with its kind and key.
    InvalidFields(Box<((Str, NamespacedName), Vec<InvalidField>)>),
    /// A `FailedScheduling` Event of a pod.
    SchedulingEvent(Box<(NamespacedName, SchedulingEvent)>),
    /// An Event about a pod that does not start or is not created, with the kind and key of its object.
    FailureEvent(Box<((Str, NamespacedName), FailureEvent)>),
    /// An Event that is a step in the life of a pod.
    LifecycleEvent(Box<LifecycleEvent>),
    /// The first and the last occurrence of an Event about a node.
    NodeTransitions(Box<[NodeTransition; 2]>),
    /// What an Event or a status reports about an object of any kind.
    Reported(Box<(ObjectId, ReportedObject)>),
    /// The times of an Event or a Lease.
    Timestamps(Box<Timestamps>),
    /// A PodGroup that is a custom resource, with its `spec.minMember`.
    MinMember(Box<(NamespacedName, usize)>),
    /// A Lease in `kube-system`, with its name.
    Lease(Box<(Str, Lease)>),
    /// The webhooks of one configuration that have to admit new pods.
    Webhooks(Vec<Arc<PodWebhook>>),
    /// An object of Karpenter, or the status of cluster-autoscaler.
    Autoscaling(Box<Autoscaling>),
    /// A status of cluster-autoscaler in this namespace, where a tenant may have written it.
    UntrustedStatus(Str),
    /// The version of a node's kubelet.
    KubeletVersion(String),
    /// A node's name, and the number of volumes that its kubelet uses.
    VolumesInUse(Box<(Str, usize)>),
    /// A pod that runs kube-scheduler.
    Scheduler(Box<SchedulerPod>),
    /// The `gitVersion` of the API server, and the version that it emulates.
    ServerVersion(Box<(String, Option<String>)>),
    /// The object that describes a dump of `schedscope dump`.
    Dump(Box<DumpMetadata>),
    /// The marker with which a YAML dump ends.
    DumpEnd,
    /// A kubeconfig.
    Kubeconfig,
    /// A scheduler configuration, with the ConfigMap and key that hold it, if any.
    Configuration { location: Option<Box<(NamespacedName, String)>>, text: String },
    /// The configuration in a kube-scheduler-simulator snapshot, which is not decoded.
    SimulatorConfiguration,
    /// The `spec.profile` of OpenShift's `Scheduler` object.
    OpenShiftProfile(String),
    /// Its `spec.defaultNodeSelector`.
    DefaultNodeSelector(String),
}

impl Item {
    fn object(&self) -> Option<&DecodedObject> {
        match self {
            Self::Object(object) => Some(object),
            _ => None,
        }
    }

    /// Returns whether the item is the same wherever in a list its object is. Problems name their position, and the
    /// end of a nested list refers to earlier items.
    pub(super) const fn is_position_independent(&self) -> bool {
        matches!(
            self,
            Self::Object(_)
                | Self::InvalidFields(_)
                | Self::Unused(_)
                | Self::NotSimulated(_)
                | Self::SchedulingEvent(_)
                | Self::FailureEvent(_)
                | Self::Reported(_)
                | Self::Timestamps(_)
                | Self::Lease(_)
                | Self::Webhooks(_)
                | Self::Autoscaling(_)
                | Self::KubeletVersion(_)
                | Self::VolumesInUse(_)
                | Self::Scheduler(_)
        )
    }

    /// Returns whether the item can configure the program.
    pub(super) const fn is_setting(&self) -> bool {
        matches!(
            self,
            Self::Configuration { .. }
                | Self::Scheduler(_)
                | Self::ServerVersion(_)
                | Self::Dump(_)
                | Self::OpenShiftProfile(_)
                | Self::DefaultNodeSelector(_)
        )
    }

    /// Returns whether the item is a Kubernetes object or list, valid or not.
    pub(super) const fn is_kubernetes_object(&self) -> bool {
        matches!(
            self,
            Self::Object(_)
                | Self::Unused(_)
                | Self::List(_)
                | Self::PlainList
                | Self::Dump(_)
                | Self::Invalid(_)
        )
    }
}

/// The times in an object that is not decoded.
pub(super) struct Timestamps {
    pub namespace: Str,
    pub created: Option<Time>,
    /// The newest time that a client wrote.
    pub written: Option<Time>,
}

/// A HorizontalPodAutoscaler and its target.
pub(super) struct Autoscaler {
    /// The autoscaler's `apiVersion/kind`.
    pub type_name: String,
    pub target_kind: String,
    pub target: NamespacedName,
    pub limits: PodAutoscaler,
    /// Whether it is handwritten and loaded with the cluster, so that it has not acted on its target yet.
    pub is_initial: bool,
}

/// A complete list of one type.
pub(super) struct TypedList {
    pub item_type: TypeMeta,
    /// The namespace that was listed, if the list names it.
    pub scope: Option<Str>,
    /// The namespaces of the decoded items.
    pub namespaces: BTreeSet<Str>,
}

/// The name of a built-in kind, or `GROUP/KIND` for a custom workload, whose kind may have a built-in name.
pub(super) type KindName = Cow<'static, str>;

/// An object in the form of the scheduler, of the simulated controllers, or both. The loader holds one for
/// every object while the text is in memory, so it repeats nothing from the metadata.
pub(super) struct DecodedObject {
    pub kind: KindName,
    pub has_generated_name: bool,
    /// Whether the source has a status, which the decoded object does not show if all its numbers are 0.
    pub has_status: bool,
    pub object: Option<Object>,
    pub controller_object: Option<ControllerObject>,
    /// The newest time in the object's conditions.
    pub observed: Option<Time>,
    /// The container that holds up a Pending pod.
    pub unready_container: Option<Box<UnreadyContainer>>,
    pub pod_columns: Option<Box<PodColumns>>,
    pub final_status: Option<Box<FinalStatus>>,
    pub offset: usize,
    /// Whether a namespace was removed because the kind is cluster-scoped.
    pub namespace_dropped: bool,
}

impl DecodedObject {
    fn metadata(&self) -> Option<&ObjectMeta> {
        let of_controller_object = || self.controller_object.as_ref().map(ControllerObject::metadata);
        self.object.as_ref().map(Object::metadata).or_else(of_controller_object)
    }

    /// Returns the namespace and name. If the name is generated, this holds its prefix.
    pub(super) fn key(&self) -> NamespacedName {
        self.metadata().map(ObjectMeta::key).unwrap_or_default()
    }

    pub(super) fn revision(&self) -> Revision {
        self.metadata().map(|metadata| Revision::new(metadata, self.observed)).unwrap_or_default()
    }

    pub(super) fn has_same_content(&self, other: &Self) -> bool {
        self.object == other.object && self.controller_object == other.controller_object
    }

    /// Returns the facts about a pod from a cluster that is Pending.
    pub(super) fn pending_pod(&self) -> Option<PendingPod> {
        let Some(Object::Pod(pod)) = &self.object else { return None };
        let is_pending = pod.status.phase == "Pending" || pod.status.phase.is_empty() && !pod.is_assigned();
        (is_pending && self.is_from_cluster()).then(|| PendingPod {
            has_kubelet_status: true,
            uid: pod.uid().clone(),
            node: pod.spec.node_name.clone(),
            created: pod.metadata.creation_timestamp,
            container: self.unready_container.as_deref().cloned(),
        })
    }

    /// Returns whether the object has fields that only a cluster sets. A handwritten pod may name its node, but
    /// then has no phase.
    pub(super) fn is_from_cluster(&self) -> bool {
        self.revision().is_stored
            || matches!(&self.object, Some(Object::Pod(pod)) if (pod.is_assigned() && !pod.status.phase.is_empty())
                || !pod.metadata.owner_references.is_empty()
                || !pod.status.conditions.is_empty())
    }
}

/// The fields that order the copies of an object.
#[derive(Clone, Copy, Default)]
pub(super) struct Revision {
    /// Whether the object has a UID, a resourceVersion or a creation time.
    pub is_stored: bool,
    /// The resourceVersion, if it is a number.
    version: Option<u64>,
    pub created: Option<Time>,
    /// The newest time in the object's conditions.
    observed: Option<Time>,
}

impl Revision {
    fn new(metadata: &ObjectMeta, observed: Option<Time>) -> Self {
        let version = metadata.resource_version.parse().ok();
        Self { is_stored: metadata.is_stored(), version, created: metadata.creation_timestamp, observed }
    }

    /// Returns whether this copy is known to be newer than `other`. A field that one copy lacks does not count,
    /// so that removing fields from a copy does not make it older.
    pub(super) fn is_newer_than(&self, other: &Self) -> bool {
        if let Some((own, other)) = self.version.zip(other.version) {
            return own > other;
        }
        let times = [self.created.zip(other.created), self.observed.zip(other.observed)];
        times.into_iter().flatten().find(|(own, other)| own != other).is_some_and(|(own, other)| own > other)
    }
}

/// A decoding error in an object, or a syntax error.
#[derive(Default)]
pub(super) struct DocumentProblem {
    /// The object's label in messages.
    pub object: String,
    /// The kind of the object or of the list's items. Empty if it is unknown.
    pub kind: Str,
    pub key: Option<NamespacedName>,
    pub path: Vec<Segment>,
    pub reason: String,
    pub offset: usize,
    /// Whether the rest of the document is lost.
    pub is_syntax: bool,
    /// Whether the syntax error is the limit on nesting, which a tenant can reach in a custom resource.
    pub is_too_deep: bool,
    /// Whether the syntax error is in a list such as a `PodList`.
    pub is_in_typed_list: bool,
    /// Whether a cluster has served the object in a version that is not read. The user cannot correct that.
    pub is_unsupported: bool,
}

impl DocumentProblem {
    pub(super) fn new(reason: String, offset: usize) -> Self {
        Self { reason, offset, ..Self::default() }
    }
}

impl From<&Problem> for DocumentProblem {
    fn from(problem: &Problem) -> Self {
        Self { path: problem.path.clone(), ..Self::new(problem.reason.clone(), problem.offset) }
    }
}
