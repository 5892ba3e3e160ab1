//! Resolves a name from a command, such as `deploy/web`, to the pod or workload that the report is about.
//!
//! The command line and the console both pass the name as the user has typed it, so every name that a report prints
//! selects the same pod in each of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workload_name::controller_of;
use schedscope_api::workloads::Workload;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::{kind_named, workload_kind};
use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::store::{ApiError, ObjectRef};

use crate::causes::{
    MissingPods, WorkloadName, last_pod_of_job, missing_pods, top_controller, unexplained_missing_pods,
};
use crate::cluster::ClusterState;
use crate::diagnosis::{delays_replacement, is_stuck_running};
use crate::warnings::{Severity, cluster_warnings, unread_workloads};
use crate::wording::first_and_more;

/// Maximum number of candidates that an error lists.
const MAX_LISTED: usize = 5;

/// `[NAMESPACE/]POD`, `[NAMESPACE/]KIND/NAME`, or the start or the end of a pod's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubjectName {
    /// The name as the user has typed it.
    pub text: String,
    /// The value of `--namespace`. Without any namespace, the name is looked up in `default`, and then in the only
    /// namespace that has it.
    pub namespace: Option<String>,
}

/// The command for which a subject is resolved. It determines which pod is used if the named one does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// Why the subject is as it is. Any subject has an answer.
    Explain,
    /// What to change. A deleted pod stands for its workload.
    Fix,
    /// How many more pods fit. That requires a pod, which is created if necessary.
    Capacity,
}

/// What a report is about.
#[derive(Clone, Debug, PartialEq)]
pub enum Subject {
    /// A pod of the cluster that the user has named.
    Pod(NamespacedName),
    /// The pod of a workload that most needs an explanation. The answer is for the whole workload.
    Replica(NamespacedName),
    /// A pod that was created for the analysis, from a manifest or a template.
    Hypothetical(NamespacedName),
    /// A workload whose pods the cluster does not create. It is reported as such even if the simulation could create
    /// one.
    Missing(Box<MissingPods>),
    /// A pod in the phase `Succeeded` or `Failed`, or one of which only Events remain.
    Ended(NamespacedName),
}

/// A subject, and how it follows from its name.
#[derive(Clone, Debug)]
pub struct Resolution {
    /// The subject.
    pub subject: Subject,
    /// The choices that were made on the way.
    pub notices: Vec<SubjectNotice>,
}

/// A choice that the resolution of a name has made. `Display` gives a line, which is not sanitized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SubjectNotice {
    /// Admission has rejected the workload, with this message.
    Rejected(String),
    /// The given name is only a prefix or a suffix, and was completed to the name of this pod.
    Completed(String, NamespacedName),
    /// This pod stands for a workload.
    Representative {
        /// The workload, such as `deploy/web`.
        workload: String,
        /// The pod.
        pod: NamespacedName,
        /// The numbers of the workload's Pending pods and of all, or `None` if the pod is terminating.
        counts: Option<(usize, usize)>,
    },
    /// This pod stands for a workload whose Pending pods all have a node.
    NotStarted {
        /// The workload, as it was named.
        workload: String,
        /// The pod.
        pod: NamespacedName,
        /// The number of Pending pods.
        n_waiting: usize,
        /// The number of pods that are not terminating.
        n_pods: usize,
    },
    /// The workload has no other pod than this one, which has finished.
    LastPod(String, NamespacedName),
    /// The workload has failed for this reason, and has no pod.
    Failed(String, String),
    /// This pod was created from the template of the workload.
    Created(String, NamespacedName),
    /// The pod no longer exists, so its workload is the subject.
    Deleted(NamespacedName, WorkloadName),
}

/// Why a name has no subject.
#[derive(Debug, thiserror::Error)]
pub enum SubjectError {
    /// The name has too many parts.
    #[error("{0:?} is neither [NAMESPACE/]POD nor [NAMESPACE/]KIND/NAME")]
    Syntax(String),
    /// The name is that of an object of another kind.
    #[error("{0} is neither a pod nor a workload; specify one such as pod/web-0 or deploy/web")]
    OtherKind(String),
    /// The name is that of a node.
    #[error("{0} is neither a pod nor a workload; the events of a node are listed only by explain --rec")]
    Node(String),
    /// The name has another namespace than the flag.
    #[error("{0:?} and --namespace {1} specify different namespaces")]
    TwoNamespaces(String, String),
    /// No pod has the name.
    #[error("pod {0} not found")]
    PodNotFound(NamespacedName),
    /// Only these pods of other namespaces have the name.
    #[error("pod {} not found; pods with the same name: {}", .0, first_and_more(.1.iter(), MAX_LISTED))]
    PodElsewhere(NamespacedName, Vec<NamespacedName>),
    /// Nothing has the name, and this warning shows that the input lacks such objects.
    #[error("{0} is not in the input. {1}")]
    NotRead(String, String),
    /// The pod no longer exists, and the question requires one.
    #[error("pod {0} has ended, and no workload replaces it; explain shows what happened to it")]
    PodEnded(NamespacedName),
    /// The name is the start of those of the pods of these workloads.
    #[error("{:?} matches several workloads; specify one of them: {}", .0, first_and_more(.1.iter(), MAX_LISTED))]
    AmbiguousPrefix(String, Vec<String>),
    /// No workload has the name.
    #[error("{0} not found: the input has neither this workload nor pods that it controls")]
    WorkloadNotFound(String),
    /// Only workloads of other namespaces have the name.
    #[error(
        "{workload} not found in namespace {wanted}; put the namespace first, or select one of these with -n: {}",
        first_and_more(.found.iter(), MAX_LISTED)
    )]
    WorkloadElsewhere {
        /// The kind and name.
        workload: String,
        /// The namespace that was searched.
        wanted: String,
        /// The namespaces that have it.
        found: Vec<Str>,
    },
    /// The pod does not exist because admission denies it. That is an answer, not invalid input.
    #[error("pod {0} is rejected by admission and is not scheduled: {1}")]
    Denied(NamespacedName, Box<Denial>),
    /// The sandbox cannot create or delete a pod of this workload.
    #[error("creating a pod of {0}: {1}")]
    CreatePod(String, Box<ApiError>),
}

impl SubjectName {
    /// Returns the namespace and name if this can be `[NAMESPACE/][pod/]NAME`.
    pub fn as_pod(&self) -> Option<(Option<&str>, &str)> {
        let (prefix, name) = match self.parts()[..] {
            [name] => (None, name),
            [kind, name] if is_pod_kind(kind) => (None, name),
            [namespace, name] => (Some(namespace), name),
            [namespace, kind, name] | [kind, namespace, name] if is_pod_kind(kind) => (Some(namespace), name),
            _ => return None,
        };
        Some((self.namespace_with(prefix).ok()?, name))
    }

    /// Returns the name if this is `node/NAME`.
    pub fn as_node(&self) -> Option<&str> {
        match self.parts()[..] {
            [kind, name] if kind_named(kind) == Some(Kind::Node) => Some(name),
            _ => None,
        }
    }

    /// Returns the namespace, kind and name if this can be `[NAMESPACE/]KIND/NAME`.
    pub fn as_workload(&self) -> Option<(Option<&str>, &str, &str)> {
        let is_kind = |word: &str| workload_kind(word).is_some();
        let (prefix, kind, name) = match self.parts()[..] {
            [kind, name] => (None, kind, name),
            [kind, namespace, name] if is_kind(kind) && !is_kind(namespace) => (Some(namespace), kind, name),
            [namespace, kind, name] => (Some(namespace), kind, name),
            _ => return None,
        };
        Some((self.namespace_with(prefix).ok()?, kind, name))
    }

    /// Finds the subject in `cluster`, which changes only by the creation of a [`Subject::Hypothetical`].
    ///
    /// # Errors
    /// Returns an error if the name selects nothing or several subjects, or a pod cannot be created for it.
    pub fn resolve(&self, question: Question, cluster: &mut Sandbox) -> Result<Resolution, SubjectError> {
        let (namespace, kind, name) = self.parse(cluster)?;
        let mut search = Search { cluster, question, namespace, notices: Vec::new() };

        let subject = if is_pod_kind(kind) { search.pod(name)? } else { search.workload(kind, name)? };
        Ok(Resolution { subject, notices: search.notices })
    }

    /// Returns the namespace, kind and name. Whether `A/B` starts with a namespace or a kind depends on the cluster.
    fn parse(&self, cluster: &Sandbox) -> Result<(Option<&str>, &str, &str), SubjectError> {
        let pods = &cluster.api().objects().pods;
        let is_pod = |namespace: &str, name: &str| {
            self.namespace_with(Some(namespace)).is_ok()
                && pods.contains_key(&NamespacedName::new(namespace, name))
        };
        let is_kind = |word: &str, name: &str| {
            is_pod_kind(word)
                || workload_kind(word).is_some()
                || cluster.workloads().iter().any(|it| it.workload.has_kind_named(word))
                || !custom_owners(cluster, word, name).is_empty()
        };

        let (prefix, kind, name) = match self.parts()[..] {
            [name] => (None, "pod", name),
            [namespace, name] if is_pod(namespace, name) => (Some(namespace), "pod", name),
            [kind, name] if is_kind(kind, name) => (None, kind, name),
            [kind, _] if kind_named(kind).is_some() && pods.keys().all(|key| *key.namespace != *kind) => {
                let error = if kind_named(kind) == Some(Kind::Node) {
                    SubjectError::Node
                } else {
                    SubjectError::OtherKind
                };
                return Err(error(self.text.clone()));
            }
            [namespace, name] => (Some(namespace), "pod", name),
            // This is the order of `whatif scale`, and of `KIND NAMESPACE/NAME` in the console.
            [kind, namespace, name] if is_kind(kind, name) && !is_kind(namespace, name) => {
                (Some(namespace), kind, name)
            }
            [namespace, kind, name] => (Some(namespace), kind, name),
            _ => return Err(SubjectError::Syntax(self.text.clone())),
        };
        Ok((self.namespace_with(prefix)?, kind, name))
    }

    fn parts(&self) -> Vec<&str> {
        self.text.split('/').collect()
    }

    fn namespace_with<'a>(&'a self, prefix: Option<&'a str>) -> Result<Option<&'a str>, SubjectError> {
        match (prefix, self.namespace.as_deref()) {
            (Some(prefix), Some(flag)) if prefix != flag => {
                Err(SubjectError::TwoNamespaces(self.text.clone(), flag.to_owned()))
            }
            (prefix, flag) => Ok(prefix.or(flag)),
        }
    }
}

/// An empty namespace stands for any.
impl From<NamespacedName> for SubjectName {
    fn from(pod: NamespacedName) -> Self {
        let namespace = (!pod.namespace.is_empty()).then(|| pod.namespace.to_string());
        Self { text: pod.name.to_string(), namespace }
    }
}

impl From<&WorkloadName> for SubjectName {
    fn from(workload: &WorkloadName) -> Self {
        Self { text: workload.to_string(), namespace: Some(workload.key.namespace.to_string()) }
    }
}

impl fmt::Display for SubjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.namespace {
            Some(namespace) => write!(f, "{namespace}/{}", self.text),
            None => f.write_str(&self.text),
        }
    }
}

impl Subject {
    /// Returns the pod, or `None` for pods that are not created.
    pub const fn pod(&self) -> Option<&NamespacedName> {
        match self {
            Self::Pod(key) | Self::Replica(key) | Self::Hypothetical(key) | Self::Ended(key) => Some(key),
            Self::Missing(_) => None,
        }
    }

    /// Returns the pod of which a capacity analysis schedules copies. A hypothetical pod is deleted from `cluster`,
    /// because only the copies may use capacity.
    ///
    /// # Errors
    /// Returns an error if the subject is not from [`Question::Capacity`] and `cluster`.
    pub(crate) fn take_template(&self, cluster: &mut Sandbox) -> Result<Arc<Pod>, SubjectError> {
        let key = self.pod().cloned().unwrap_or_default();
        let pod = cluster.api().objects().pods.get(&key).cloned();
        let pod = pod.ok_or_else(|| SubjectError::PodNotFound(key.clone()))?;

        if matches!(self, Self::Hypothetical(_)) {
            // A deletion by a user would make a prediction replace it.
            let deleted = cluster.apply_external_change(|api, now| api.delete_pod(&key, now));
            deleted.map_err(|error| SubjectError::CreatePod(key.to_string(), Box::new(error)))?;
        }
        Ok(pod)
    }
}

impl Resolution {
    /// Creates a pod from the template of a workload, which need not be in the cluster.
    ///
    /// # Errors
    /// Returns an error if the pod is invalid, or admission denies it.
    pub fn of_template(cluster: &mut Sandbox, workload: Workload) -> Result<Self, SubjectError> {
        let label = workload.label();
        let namespace = workload.metadata.namespace.clone();

        match cluster.create_pod_of(workload) {
            Ok(key) => Ok(Self {
                subject: Subject::Hypothetical(key.clone()),
                notices: vec![SubjectNotice::Created(label, key)],
            }),
            Err(ApiError::Forbidden { name, denial, .. }) => {
                Err(SubjectError::Denied(NamespacedName::new(namespace, name), denial))
            }
            Err(error) => Err(SubjectError::CreatePod(label, Box::new(error))),
        }
    }

    /// Selects the pod of a manifest that was applied to `cluster` for the analysis.
    ///
    /// # Errors
    /// Returns an error if admission has denied the pod.
    pub fn of_manifest(cluster: &Sandbox, key: NamespacedName) -> Result<Self, SubjectError> {
        check_admitted(cluster, Some(&key.namespace), &key.name)?;
        Ok(Self { subject: Subject::Hypothetical(key), notices: Vec::new() })
    }
}

impl fmt::Display for SubjectNotice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rejected(message) => f.write_str(message),
            Self::Completed(prefix, pod) => write!(f, "{prefix}: using pod {pod}"),
            Self::Representative { workload, pod, counts: Some((n_pending, n_pods)) } => {
                write!(f, "{workload}: using pod {pod} ({n_pending} of {n_pods} pending)")
            }
            Self::NotStarted { workload, pod, n_waiting, n_pods } => {
                write!(f, "{workload}: using pod {pod} ({n_waiting} of {n_pods} scheduled but not started)")
            }
            Self::Representative { workload, pod, counts: None } => {
                write!(f, "{workload}: using pod {pod} (terminating)")
            }
            Self::LastPod(workload, pod) => write!(f, "{workload}: its last pod {pod} has finished"),
            Self::Failed(workload, reason) => {
                write!(f, "{workload} has failed ({reason}), and no failed pod remains")
            }
            Self::Created(workload, pod) => {
                write!(f, "{workload}: using the new pod {pod} from its template")
            }
            Self::Deleted(pod, workload) => write!(f, "pod {pod} no longer exists: using {workload}"),
        }
    }
}

/// The resolution of one name.
struct Search<'a> {
    cluster: &'a mut Sandbox,
    question: Question,
    namespace: Option<&'a str>,
    notices: Vec<SubjectNotice>,
}

impl Search<'_> {
    fn pod(&mut self, name: &str) -> Result<Subject, SubjectError> {
        let error = match find_key(self.cluster.api().objects().pods.keys(), self.namespace, name) {
            Ok(key) => return Ok(Subject::Pod(key)),
            Err(error @ SubjectError::PodElsewhere(..)) if self.namespace.is_none() => return Err(error),
            Err(error) => error,
        };

        let inventory = self.cluster.inventory();
        let ended = inventory.finished_pods.keys().chain(inventory.lifecycle.iter().map(|event| &event.pod));
        match find_key(ended, self.namespace, name) {
            Ok(key) => return self.ended_pod(key),
            Err(error @ SubjectError::PodElsewhere(..)) if self.namespace.is_none() => return Err(error),
            Err(_) => {}
        }

        check_admitted(self.cluster, self.namespace, name)?;
        if matches!(error, SubjectError::PodElsewhere(..)) {
            return Err(error);
        }
        if let Some(subject) = self.by_prefix(name)?.or_else(|| self.by_suffix(name)) {
            return Ok(subject);
        }

        let warnings = cluster_warnings(self.cluster.api().objects(), self.cluster.inventory());
        let gap =
            warnings.iter().find(|it| it.kinds() == [Kind::Pod.as_str()] && it.severity < Severity::Note);
        Err(gap.map_or(error, |gap| SubjectError::NotRead(format!("pod {name}"), gap.message())))
    }

    fn ended_pod(&mut self, key: NamespacedName) -> Result<Subject, SubjectError> {
        let has_status = self.cluster.inventory().finished_pods.contains_key(&key);
        if self.question == Question::Explain || self.question == Question::Fix && has_status {
            return Ok(Subject::Ended(key));
        }

        // Every built-in controller names its pods after itself.
        let (controller, _) = key.name.rsplit_once('-').unwrap_or_default();
        let controller = NamespacedName::new(key.namespace.clone(), controller);
        let Some(owner) = self.cluster.workloads().iter().find(|it| it.workload.key() == controller) else {
            return Err(SubjectError::PodEnded(key));
        };

        let top = top_controller(self.cluster, owner.workload);
        let subject = SubjectName::from(&top).resolve(self.question, self.cluster)?;
        self.notices.push(SubjectNotice::Deleted(key, top));
        self.notices.extend(subject.notices);
        Ok(subject.subject)
    }

    /// Finds a pod by the start of its name. The pods that match must belong to one workload, unless the prefix is the
    /// full name of one.
    fn by_prefix(&mut self, prefix: &str) -> Result<Option<Subject>, SubjectError> {
        if prefix.is_empty() {
            return Ok(None);
        }

        let state = ClusterState::of(self.cluster);
        let mut matches: BTreeMap<WorkloadName, Vec<&Arc<Pod>>> = BTreeMap::new();
        for (key, pod) in &state.objects().pods {
            if key.name.starts_with(prefix) && self.namespace.is_none_or(|it| *key.namespace == *it) {
                matches.entry(state.workload_of(pod)).or_default().push(pod);
            }
        }

        if matches.keys().any(|workload| *workload.key.name == *prefix) {
            matches.retain(|workload, _| *workload.key.name == *prefix);
        }
        if matches.len() > 1 {
            let names = matches.keys().map(|workload| SubjectName::from(workload).to_string());
            return Err(SubjectError::AmbiguousPrefix(prefix.to_owned(), names.collect()));
        }

        let Some(pod) = matches.values().next().and_then(|pods| most_urgent(state, pods)) else {
            return Ok(None);
        };
        self.notices.push(SubjectNotice::Completed(prefix.to_owned(), pod.key()));
        Ok(Some(Subject::Replica(pod.key())))
    }

    /// Finds the only pod whose name ends with these words. A shortened name keeps its end.
    fn by_suffix(&mut self, suffix: &str) -> Option<Subject> {
        let is_match = |key: &&NamespacedName| {
            key.name.strip_suffix(suffix).is_some_and(|rest| rest.ends_with('-'))
                && self.namespace.is_none_or(|it| *key.namespace == *it)
        };
        let matches: Vec<&NamespacedName> =
            self.cluster.api().objects().pods.keys().filter(is_match).collect();
        let [key] = matches[..] else { return None };

        self.notices.push(SubjectNotice::Completed(suffix.to_owned(), key.clone()));
        Some(Subject::Pod(key.clone()))
    }

    fn workload(&mut self, kind: &str, name: &str) -> Result<Subject, SubjectError> {
        let label = format!("{kind}/{name}");
        let stored = self.cluster.workloads().named(kind, name);
        if !stored.is_empty() {
            let found = self.in_namespace(&label, &stored, |it| &it.workload.metadata.namespace)?;
            return self.stored_workload(found.workload.clone());
        }

        // An operator's resource is known only from the owner references of its pods or workloads.
        let owners = Vec::from_iter(custom_owners(self.cluster, kind, name));
        if owners.is_empty()
            && let Some(gap) = unread_workloads(self.cluster.inventory()).iter().next()
        {
            return Err(SubjectError::NotRead(label, gap.message()));
        }
        let owner = self.in_namespace(&label, &owners, |it| &it.key.namespace)?;

        let state = ClusterState::of(self.cluster);
        let mut pods: Vec<Arc<Pod>> = state.objects().pods_in(&owner.key.namespace).cloned().collect();
        pods.retain(|pod| state.workload_of(pod) == *owner || state.replica_owner(pod) == *owner);

        if let Some((pod, notice)) = representative(state, &label, &pods) {
            self.notices.push(notice);
            return Ok(Subject::Replica(pod.key()));
        }

        if self.question != Question::Capacity
            && let Some(missing) = self.missing_pods_of(owner)
        {
            return Ok(missing);
        }
        Err(SubjectError::WorkloadNotFound(label))
    }

    /// Selects among workloads of the same name: the one in the requested namespace or, if no namespace was given, the
    /// one in `default` or else the only one.
    fn in_namespace<'w, W>(
        &self,
        label: &str,
        namesakes: &'w [W],
        namespace_of: impl Fn(&W) -> &Str,
    ) -> Result<&'w W, SubjectError> {
        let wanted = self.namespace.unwrap_or("default");
        if let Some(found) = namesakes.iter().find(|it| **namespace_of(it) == *wanted) {
            return Ok(found);
        }

        match namesakes {
            [only] if self.namespace.is_none() => Ok(only),
            [] => Err(SubjectError::WorkloadNotFound(label.to_owned())),
            several => Err(SubjectError::WorkloadElsewhere {
                workload: label.to_owned(),
                wanted: wanted.to_owned(),
                found: several.iter().map(|it| namespace_of(it).clone()).collect(),
            }),
        }
    }

    fn stored_workload(&mut self, workload: Workload) -> Result<Subject, SubjectError> {
        let reference = ObjectRef::new(workload.kind_name(), workload.key());
        let rejection = self.cluster.api().rejections().of_workload(&reference);
        self.notices.extend(rejection.map(|it| SubjectNotice::Rejected(it.to_string())));

        let state = ClusterState::of(self.cluster);
        let pods = state.workloads.pods(&workload);
        let Some((pod, notice)) = representative(state, &workload.label(), &pods) else {
            return self.workload_without_pods(workload);
        };

        let is_healthy = !is_pending(pod) && !pod.is_terminating() && !is_stuck_running(state, pod);
        if is_healthy
            && self.question != Question::Capacity
            && let Some(missing) = unexplained_missing_pods(self.cluster, &workload)
        {
            return Ok(Subject::Missing(Box::new(missing)));
        }

        self.notices.push(notice);
        Ok(Subject::Replica(pod.key()))
    }

    fn workload_without_pods(&mut self, workload: Workload) -> Result<Subject, SubjectError> {
        let missing = self.missing_pods_of(&top_controller(self.cluster, &workload));
        let last = last_pod_of_job(ClusterState::of(self.cluster), &workload).map(|pod| pod.key());
        let mut conditions = workload.status.conditions.iter();
        let failure = conditions.find(|it| it.type_ == "Failed" && it.status == "True");

        let instead = match (missing, last) {
            (None, Some(last)) => {
                self.notices.push(SubjectNotice::LastPod(workload.label(), last.clone()));
                Some(Subject::Ended(last))
            }
            (missing, _) => {
                self.notices
                    .extend(failure.map(|it| SubjectNotice::Failed(workload.label(), it.reason.clone())));
                missing
            }
        };
        if self.question != Question::Capacity
            && let Some(subject) = instead
        {
            return Ok(subject);
        }

        let created = Resolution::of_template(self.cluster, workload)?;
        self.notices.extend(created.notices);
        Ok(created.subject)
    }

    fn missing_pods_of(&self, workload: &WorkloadName) -> Option<Subject> {
        let mut all = missing_pods(self.cluster, Some(&workload.key.namespace)).into_iter();
        all.find(|it| it.workload == *workload).map(|it| Subject::Missing(Box::new(it)))
    }
}

/// Returns the controllers with this kind and name by which reports name pods, whether or not the input has them.
fn custom_owners(cluster: &Sandbox, kind: &str, name: &str) -> BTreeSet<WorkloadName> {
    let state = ClusterState::of(cluster);
    let kind = kind.split('.').next().unwrap_or_default().to_lowercase();
    let is_named = |owner: &WorkloadName| {
        let own = owner.kind.to_lowercase();
        let is_builtin = workload_kind(&kind).is_some_and(|it| it.as_str() == &*owner.kind);
        *owner.key.name == *name && (is_builtin || kind == own || kind.strip_suffix('s') == Some(&own))
    };

    // Finding the workload is the expensive part, so it is done once for each direct controller.
    let pods = state.objects().pods.values();
    let examples: BTreeMap<_, _> =
        pods.map(|pod| ((&pod.metadata.namespace, controller_of(pod)), pod)).collect();
    let of_pods = examples.values().flat_map(|pod| [state.workload_of(pod), state.replica_owner(pod)]);
    let of_workloads = state.workloads.iter().map(|it| top_controller(cluster, it.workload));
    of_pods.chain(of_workloads).filter(is_named).collect()
}

/// Returns the pod that stands for a workload with these pods, of which some may be terminating.
fn representative<'p>(
    cluster: ClusterState<'_>,
    workload: &str,
    pods: &'p [Arc<Pod>],
) -> Option<(&'p Arc<Pod>, SubjectNotice)> {
    let active: Vec<&Arc<Pod>> = pods.iter().filter(|pod| !pod.is_terminating()).collect();
    let n_pending = active.iter().filter(|pod| is_pending(pod)).count();

    let awaited =
        if n_pending == 0 { pods.iter().find(|pod| delays_replacement(cluster, pod)) } else { None };
    let pod = awaited.or_else(|| most_urgent(cluster, &active))?;

    let (workload, key, n_pods) = (workload.to_owned(), pod.key(), active.len());
    if n_pending > 0 && pod.is_assigned() {
        return Some((pod, SubjectNotice::NotStarted { workload, pod: key, n_waiting: n_pending, n_pods }));
    }
    let counts = (!pod.is_terminating()).then_some((n_pending, n_pods));
    Some((pod, SubjectNotice::Representative { workload, pod: key, counts }))
}

fn most_urgent<'p>(cluster: ClusterState<'_>, pods: &[&'p Arc<Pod>]) -> Option<&'p Arc<Pod>> {
    // Among equals, the newest pod has the newest template.
    let urgency = |pod: &Pod| {
        (!pod.is_assigned(), is_pending(pod), is_stuck_running(cluster, pod), pod.metadata.creation_timestamp)
    };
    pods.iter().rev().copied().max_by_key(|pod| urgency(pod))
}

fn is_pending(pod: &Pod) -> bool {
    !pod.is_assigned() || pod.status.phase == "Pending"
}

fn is_pod_kind(kind: &str) -> bool {
    kind_named(kind) == Some(Kind::Pod)
}

/// Fails if admission has denied the pod of a manifest with this name.
fn check_admitted(cluster: &Sandbox, namespace: Option<&str>, name: &str) -> Result<(), SubjectError> {
    let is_named =
        |key: &NamespacedName| *key.name == *name && namespace.is_none_or(|it| *key.namespace == *it);
    let mut pods = cluster.api().rejections().iter().filter(|it| &*it.object.kind == "Pod");

    match pods.find(|it| is_named(&it.object.key)).and_then(|it| Some((&it.object.key, it.error.denial()?))) {
        Some((key, denial)) => Err(SubjectError::Denied(key.clone(), Box::new(denial.clone()))),
        None => Ok(()),
    }
}

/// Finds a pod. Without a namespace, the name also matches a unique pod in another namespace than `default`.
fn find_key<'k>(
    pods: impl Iterator<Item = &'k NamespacedName>,
    namespace: Option<&str>,
    name: &str,
) -> Result<NamespacedName, SubjectError> {
    let key = NamespacedName::new(namespace.unwrap_or("default"), name);
    let mut namesakes: BTreeSet<NamespacedName> =
        pods.filter(|other| other.name == key.name).cloned().collect();
    if namesakes.contains(&key) {
        return Ok(key);
    }

    match (namesakes.pop_first(), namesakes.is_empty()) {
        (None, _) => Err(SubjectError::PodNotFound(key)),
        (Some(only), true) if namespace.is_none() => Ok(only),
        (Some(first), _) => {
            Err(SubjectError::PodElsewhere(key, [first].into_iter().chain(namesakes).collect()))
        }
    }
}
