//! Resolves the subject of an analysis to one pod: a pod or a workload, by name or from a manifest.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use schedscope_analysis::causes::{
    ClusterState, MissingPods, WorkloadName, last_pod_of_job, missing_pods, top_controller,
    unexplained_missing_pods,
};
use schedscope_analysis::explain::first_and_more;
use schedscope_analysis::findings::{delays_replacement, is_stuck_running};
use schedscope_analysis::warnings::{Severity, cluster_warnings};
use schedscope_api::objects::Pod;
use schedscope_api::workloads::{ControllerObject, Workload};
use schedscope_api::{Kind, NamespacedName, Object, ObjectStore};
use schedscope_debugger::Target;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::{kind_named, workload_kind};
use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::store::{ApiError, ObjectRef};
use schedscope_sandbox::variation::Variation;

use crate::cli::output::print_notice;

/// Maximum number of candidates that an error lists.
const MAX_LISTED: usize = 5;

/// The pod to analyze.
pub(crate) struct ResolvedPod {
    /// The pod's namespace and name.
    pub key: NamespacedName,
    /// Whether the pod was created for the analysis.
    pub is_hypothetical: bool,
    /// What the cluster has instead of such a pod: pods that are not created, or one that has ended.
    pub stands_for: Option<Box<Subject>>,
}

/// What `explain` and `fix` report on.
pub(crate) enum Subject {
    /// A pod, which may have been created for the analysis.
    Pod(ResolvedPod),
    /// A workload for which the cluster does not create pods. That the simulation can create one is no answer.
    Missing(Box<MissingPods>),
    /// A pod in the phase `Succeeded` or `Failed`.
    Finished(NamespacedName),
}

impl Subject {
    /// Returns the subject for the result of resolving a pod, or the error if that is not an answer.
    pub fn of(resolved: anyhow::Result<ResolvedPod>) -> anyhow::Result<Self> {
        match resolved {
            Ok(ResolvedPod { stands_for: Some(subject), .. }) => Ok(*subject),
            Ok(pod) => Ok(Self::Pod(pod)),
            Err(error) => {
                if let Some(PodFinished(key)) = error.downcast_ref() {
                    return Ok(Self::Finished(key.clone()));
                }
                let missing = error.downcast_ref::<PodDenied>().and_then(|it| it.missing.clone());
                missing.map(Self::Missing).ok_or(error)
            }
        }
    }
}

/// The pod to analyze does not exist because admission denies it. That is an answer, not invalid input.
#[derive(Debug, thiserror::Error)]
#[error("pod {key} is rejected by admission and is not scheduled: {denial}")]
pub(crate) struct PodDenied {
    /// The pod's namespace and name.
    pub key: NamespacedName,
    /// The reason.
    pub denial: Box<Denial>,
    /// The pods that the cluster lacks for this reason, if the subject is one of its workloads.
    pub missing: Option<Box<MissingPods>>,
}

/// The pod to analyze has ended, so it can only be explained.
#[derive(Debug, thiserror::Error)]
#[error("pod {0} has finished")]
struct PodFinished(NamespacedName);

/// Fails if admission has denied the pod of a manifest with this name.
fn check_admitted(sandbox: &Sandbox, namespace: Option<&str>, name: &str) -> Result<(), PodDenied> {
    let is_named =
        |key: &NamespacedName| *key.name == *name && namespace.is_none_or(|it| *key.namespace == *it);
    let mut pods = sandbox.api().rejections().iter().filter(|it| &*it.object.kind == "Pod");
    match pods.find(|it| is_named(&it.object.key)).and_then(|it| Some((&it.object.key, it.error.denial()?))) {
        Some((key, denial)) => {
            Err(PodDenied { key: key.clone(), denial: Box::new(denial.clone()), missing: None })
        }
        None => Ok(()),
    }
}

/// Resolves `[NAMESPACE/]POD` or `[NAMESPACE/]KIND/NAME`. `flag` is the value of `--namespace`.
pub(crate) fn from_name(cluster: &mut Target, text: &str, flag: Option<&str>) -> anyhow::Result<ResolvedPod> {
    let objects = cluster.scheduler().objects();
    let parts: Vec<&str> = text.split('/').collect();
    let (prefix, kind, name) = match parts[..] {
        [name] => (None, "pod", name),
        // A namespace may have the name of a kind.
        [namespace, name]
            if flag.is_none_or(|flag| flag == namespace)
                && objects.pods.contains_key(&NamespacedName::new(namespace, name)) =>
        {
            (Some(namespace), "pod", name)
        }
        [kind, name] if is_kind(cluster, kind) => (None, kind, name),
        [kind, _] if kind_named(kind).is_some() && objects.pods.keys().all(|key| *key.namespace != *kind) => {
            bail!("{text} is neither a pod nor a workload; specify one such as pod/web-0 or deploy/web")
        }
        [namespace, name] => (Some(namespace), "pod", name),
        // This is the order of `whatif scale`.
        [kind, namespace, name] if is_kind(cluster, kind) && !is_kind(cluster, namespace) => {
            (Some(namespace), kind, name)
        }
        [namespace, kind, name] => (Some(namespace), kind, name),
        _ => bail!("{text:?} is neither [NAMESPACE/]POD nor [NAMESPACE/]KIND/NAME"),
    };

    if let Some(flag) = flag
        && prefix.is_some_and(|prefix| prefix != flag)
    {
        bail!("{text:?} and --namespace {flag} specify different namespaces");
    }
    let namespace = prefix.or(flag);
    if !is_pod_kind(kind) {
        return from_workload(cluster, namespace, kind, name);
    }

    let found = find_pod(objects, namespace, name);
    let is_ambiguous = namespace.is_none() && objects.pods.keys().any(|key| *key.name == *name);
    if found.is_err()
        && !is_ambiguous
        && let Ok(key) = find_key(cluster.inventory().finished_pods.keys(), namespace, name)
    {
        return Err(PodFinished(key).into());
    }
    if found.is_err()
        && let Some(sandbox) = cluster.sandbox()
    {
        check_admitted(sandbox, namespace, name)?;

        let warnings = cluster_warnings(objects, sandbox.inventory());
        let missing = warnings
            .iter()
            .find(|warning| warning.kinds() == [Kind::Pod.as_str()] && warning.severity < Severity::Note);
        if let Some(warning) = missing
            && objects.pods.keys().all(|key| *key.name != *name)
        {
            bail!("pod {text} is not in the input. {}", warning.message());
        }
    }

    found.or_else(|error| find_by_prefix(cluster, namespace, name)?.ok_or(error)).map(existing)
}

/// A pod that is part of the cluster.
fn existing(key: NamespacedName) -> ResolvedPod {
    ResolvedPod { key, is_hypothetical: false, stands_for: None }
}

/// Selects the pod that represents a workload, or creates one if there is none.
fn from_workload(
    cluster: &mut Target,
    namespace: Option<&str>,
    kind: &str,
    name: &str,
) -> anyhow::Result<ResolvedPod> {
    // A recording has no workloads, but a fork of it infers them from the pods.
    let fork = cluster.sandbox().is_none().then(|| cluster.to_sandbox());
    let sandbox = fork.as_ref().or_else(|| cluster.sandbox()).context("the cluster has no workloads")?;
    let workload = find_workload(sandbox, namespace, kind, name)?.clone();
    if let Some(rejection) =
        sandbox.api().rejections().of_workload(&ObjectRef::new(workload.kind_name(), workload.key()))
    {
        print_notice(&rejection.to_string());
    }

    let pods = sandbox.workloads().pods(&workload);
    let active: Vec<&Arc<Pod>> = pods.iter().filter(|pod| !pod.is_terminating()).collect();
    let n_pending = active.iter().filter(|pod| !pod.is_assigned() || pod.status.phase == "Pending").count();
    let observed = ClusterState::of(sandbox);
    let awaited = pods.iter().find(|pod| delays_replacement(observed, pod));
    let awaited = if n_pending == 0 { awaited } else { None };
    let Some(pod) = awaited.or_else(|| representative(observed, &active)) else {
        let name = top_controller(sandbox, &workload);
        let missing =
            missing_pods(sandbox, Some(&name.key.namespace)).into_iter().find(|it| it.workload == name);
        if missing.is_none()
            && let Some(last) = last_pod_of_job(observed, &workload).map(|pod| pod.key())
        {
            print_notice(&format!("{}: its last pod {last} has finished", workload.label()));
            let created = cluster.fork().create_pod_of(workload).context(PodFinished(last.clone()))?;
            return Ok(ResolvedPod {
                key: created,
                is_hypothetical: true,
                stands_for: Some(Box::new(Subject::Finished(last))),
            });
        }
        if let Some(failed) =
            workload.status.conditions.iter().find(|it| it.type_ == "Failed" && it.status == "True")
        {
            print_notice(&format!(
                "{} has failed ({}), and no failed pod remains",
                workload.label(),
                failed.reason
            ));
        }
        return create_pod(cluster.fork(), workload, missing);
    };

    let is_healthy = n_pending == 0 && !pod.is_terminating() && !is_stuck_running(observed, pod);
    if is_healthy && let Some(missing) = unexplained_missing_pods(sandbox, &workload) {
        return Ok(ResolvedPod {
            stands_for: Some(Box::new(Subject::Missing(Box::new(missing)))),
            ..existing(pod.key())
        });
    }

    let state = if pod.is_terminating() {
        "terminating".to_owned()
    } else {
        format!("{n_pending} of {} pending", active.len())
    };
    print_notice(&format!("{}: using pod {} ({state})", workload.label(), pod.key()));
    Ok(existing(pod.key()))
}

/// Returns the namespace and name if `text` can be `[NAMESPACE/][pod/]NAME`. `flag` is the value of `--namespace`.
pub(crate) fn pod_name<'a>(text: &'a str, flag: Option<&'a str>) -> Option<(Option<&'a str>, &'a str)> {
    let parts: Vec<&str> = text.split('/').collect();
    let (prefix, name) = match parts[..] {
        [name] => (None, name),
        [kind, name] if is_pod_kind(kind) => (None, name),
        [namespace, name] => (Some(namespace), name),
        [namespace, kind, name] | [kind, namespace, name] if is_pod_kind(kind) => (Some(namespace), name),
        _ => return None,
    };
    prefix.zip(flag).is_none_or(|(prefix, flag)| prefix == flag).then_some((prefix.or(flag), name))
}

/// Returns the pod of a workload that most needs an explanation.
fn representative<'p>(cluster: ClusterState<'_>, pods: &[&'p Arc<Pod>]) -> Option<&'p Arc<Pod>> {
    // Among equals, the newest pod has the newest template.
    let urgency = |pod: &Pod| {
        (
            !pod.is_assigned(),
            pod.status.phase == "Pending",
            is_stuck_running(cluster, pod),
            pod.metadata.creation_timestamp,
        )
    };
    pods.iter().rev().copied().max_by_key(|pod| urgency(pod))
}

/// Finds a pod by the start of its name. The pods that match must belong to one workload, unless the prefix is the
/// full name of one.
fn find_by_prefix(
    cluster: &Target,
    namespace: Option<&str>,
    prefix: &str,
) -> anyhow::Result<Option<NamespacedName>> {
    let sandbox = cluster.clone().into_reported();
    let state = ClusterState::of(&sandbox);
    let mut matches: BTreeMap<WorkloadName, Vec<&Arc<Pod>>> = BTreeMap::new();
    for (key, pod) in &state.objects().pods {
        if key.name.starts_with(prefix) && namespace.is_none_or(|it| *key.namespace == *it) {
            matches.entry(state.workload_of(pod)).or_default().push(pod);
        }
    }

    // Pods with exactly this name in several namespaces are reported as such.
    if prefix.is_empty() || matches.values().flatten().any(|pod| *pod.metadata.name == *prefix) {
        return Ok(None);
    }
    if matches.keys().any(|workload| *workload.key.name == *prefix) {
        matches.retain(|workload, _| *workload.key.name == *prefix);
    }

    if matches.len() > 1 {
        let names = matches.keys().map(|workload| format!("{}/{workload}", workload.key.namespace));
        bail!(
            "{prefix:?} matches several workloads; specify one of them: {}",
            first_and_more(names, MAX_LISTED)
        );
    }

    let found = matches.values().next().and_then(|pods| representative(state, pods)).map(|pod| pod.key());
    if let Some(key) = &found {
        print_notice(&format!("{prefix}: using pod {key}"));
    }
    Ok(found)
}

fn is_pod_kind(kind: &str) -> bool {
    kind_named(kind) == Some(Kind::Pod)
}

fn is_kind(cluster: &Target, kind: &str) -> bool {
    is_pod_kind(kind)
        || workload_kind(kind).is_some()
        || cluster
            .sandbox()
            .is_some_and(|it| it.workloads().iter().any(|it| it.workload.has_kind_named(kind)))
}

/// Finds a pod. Without a namespace, the name also matches a unique pod in another namespace than `default`.
pub(crate) fn find_pod(
    objects: &ObjectStore,
    namespace: Option<&str>,
    name: &str,
) -> anyhow::Result<NamespacedName> {
    find_key(objects.pods.keys(), namespace, name)
}

fn find_key<'k>(
    pods: impl Iterator<Item = &'k NamespacedName>,
    namespace: Option<&str>,
    name: &str,
) -> anyhow::Result<NamespacedName> {
    let key = NamespacedName::new(namespace.unwrap_or("default"), name);
    let namesakes: Vec<&NamespacedName> = pods.filter(|other| other.name == key.name).collect();
    if namesakes.contains(&&key) {
        return Ok(key);
    }

    match namesakes.as_slice() {
        [only] if namespace.is_none() => Ok((*only).clone()),
        [] => bail!("pod {key} not found"),
        several => {
            bail!(
                "pod {key} not found; pods with the same name: {}",
                first_and_more(several.iter(), MAX_LISTED)
            )
        }
    }
}

/// Finds a workload, with the same rules for namespaces as [`find_pod`].
fn find_workload<'a>(
    sandbox: &'a Sandbox,
    namespace: Option<&str>,
    kind: &str,
    name: &str,
) -> anyhow::Result<&'a Workload> {
    let wanted = namespace.unwrap_or("default");
    let namesakes = sandbox.workloads().named(kind, name);
    if let Some(found) = namesakes.iter().find(|it| *it.workload.metadata.namespace == *wanted) {
        return Ok(found.workload);
    }

    match namesakes.as_slice() {
        [only] if namespace.is_none() => Ok(only.workload),
        [] => bail!("{kind}/{name} not found: the input has neither this workload nor pods that it controls"),
        several => {
            let namespaces =
                first_and_more(several.iter().map(|it| &it.workload.metadata.namespace), MAX_LISTED);
            bail!("{kind}/{name} not found in namespace {wanted}; select one of these with -n: {namespaces}")
        }
    }
}

fn create_pod(
    sandbox: &mut Sandbox,
    workload: Workload,
    missing: Option<MissingPods>,
) -> anyhow::Result<ResolvedPod> {
    let label = workload.label();
    let namespace = workload.metadata.namespace.clone();
    let key = match sandbox.create_pod_of(workload) {
        Err(ApiError::Forbidden { name, denial, .. }) => {
            let key = NamespacedName::new(namespace, name);
            return Err(PodDenied { key, denial, missing: missing.map(Box::new) }.into());
        }
        created => created.with_context(|| format!("creating a pod of {label}"))?,
    };

    if missing.is_none() {
        print_notice(&format!("{label}: using the new pod {key} from its template"));
    }
    Ok(ResolvedPod {
        key,
        is_hypothetical: true,
        stands_for: missing.map(|it| Box::new(Subject::Missing(Box::new(it)))),
    })
}

/// Adds the only pod of a manifest, or else a pod of its only workload, along with its other objects.
pub(crate) fn from_file(sandbox: &mut Sandbox, path: &Path) -> anyhow::Result<ResolvedPod> {
    let file = path.display();
    let mut loaded = sandbox.load_manifest(&schedscope_input::read_file(path)?)?;
    if loaded.controller_object_errors.total > 0 {
        return Err(loaded.controller_object_errors.into());
    }

    let pods = loaded.objects.iter().filter(|object| object.kind() == Kind::Pod);
    let pods: Vec<NamespacedName> = pods.map(Object::key).collect();
    let workloads = loaded.controller_objects.iter().filter_map(|object| match object {
        ControllerObject::Workload(workload) => Some(Workload::clone(workload)),
        ControllerObject::NodeGroup(_) => None,
    });
    let mut workloads: Vec<Workload> = workloads.collect();

    match (pods.as_slice(), workloads.as_slice()) {
        ([key], _) if sandbox.api().objects().pods.contains_key(key) => {
            bail!("{file}: pod {key} already exists; omit --pod and specify its name");
        }
        ([_], _) => workloads.clear(),
        ([], [workload]) => {
            // Only one pod of the workload is created, and an existing version of it stays as it is.
            let is_subject =
                |kind: &str, key: NamespacedName| kind == workload.kind_name() && key == workload.key();
            loaded.objects.retain(|object| !is_subject(object.kind().as_str(), object.key()));
            loaded.controller_objects.retain(|object| matches!(object, ControllerObject::NodeGroup(_)));
        }
        ([], []) if !loaded.inventory.not_simulated.is_empty() => {
            let kinds = first_and_more(loaded.inventory.not_simulated.keys(), MAX_LISTED);
            bail!("{file}: {kinds} is not simulated; pass one of the pods or workloads that it creates");
        }
        ([], []) => bail!("{file}: expected one pod or workload, found none"),
        _ => {
            let pods = pods.iter().map(|key| format!("pod/{}", key.name));
            let names: Vec<String> = pods.chain(workloads.iter().map(Workload::label)).collect();
            bail!(
                "{file}: expected one pod or workload, found {}; load the file with -f and specify one of them",
                first_and_more(names.iter(), MAX_LISTED)
            );
        }
    }

    *sandbox = sandbox.clone().with_prediction(Variation::default());
    for line in sandbox.apply_manifest(loaded)?.omissions() {
        print_notice(&line);
    }

    match (workloads.pop(), pods.into_iter().next()) {
        (Some(workload), _) => create_pod(sandbox, workload, None),
        (None, key) => {
            let key = key.context("the manifest has no pod")?;
            check_admitted(sandbox, Some(&key.namespace), &key.name)?;
            Ok(ResolvedPod { key, is_hypothetical: true, stands_for: None })
        }
    }
}
