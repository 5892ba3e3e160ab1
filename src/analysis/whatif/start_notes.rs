//! What a simulation cannot show about the pods that it starts and stops.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::{Pod, PodReadiness};
use schedscope_api::time::format_age;
use schedscope_api::url::mask_urls;
use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::kubelet_admission::unlisted_local_image;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::pod_timing::{StartTime, min_start_time};
use schedscope_sandbox::store::admission::is_safe_sysctl;

use super::budgets::budgets_of;
use super::effect::{PodEffect, PodOutcome};
use crate::causes::{ClusterState, WorkloadName};

/// Few pods take longer than this to start, beyond the delays of their probes.
const USUAL_START: Duration = Duration::from_secs(2 * 60);

/// The time within which a working node lifecycle controller removes the taint of a node that has become ready.
const TAINT_REMOVAL: Duration = Duration::from_secs(60);

/// A qualification of a verdict. `Display` gives full sentences, which are not sanitized.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum StartNote {
    /// A pod of this workload returns with a revision that no ready pod has, and perhaps with this other image.
    UntriedRevision(WorkloadName, Option<Str>),
    /// A pod of this workload needs this image on a node of which the input does not list all images.
    LocalImage(WorkloadName, Str),
    /// A pod of this workload sets this sysctl on a node where no running pod does.
    UnsafeSysctl(WorkloadName, Str),
    /// A pod of this workload is starting in the input, and becomes ready in the simulation.
    Starting(WorkloadName),
    /// The replicas of this workload seem to have taken this unusually long to start.
    SlowStart(WorkloadName, Duration),
    /// A pod lacks room, and this other workload is replacing its pods on nodes that it selects.
    RolloutUnderWay(WorkloadName),
    /// A pod lacks a node, and this one has just become ready and still has its taint.
    LingeringTaint(Str),
    /// The changes delete the mirror of this static pod.
    StaticPod(NamespacedName),
}

impl StartNote {
    /// Returns the notes for the `effects` of a run from `start` to `end`.
    pub(super) fn all(
        start: &Sandbox,
        end: &Sandbox,
        edits: &[Edit],
        effects: &[PodEffect],
    ) -> BTreeSet<Self> {
        let old_pods = &start.api().objects().pods;
        let mut notes = BTreeSet::new();
        for edit in edits {
            if let Edit::DeletePod(key) | Edit::Evict(key) = edit
                && old_pods.get(key).is_some_and(|pod| pod.is_static())
            {
                notes.insert(Self::StaticPod(key.clone()));
            }
        }

        let mut updated = BTreeMap::new();
        for effect in effects.iter().filter(|it| it.to.is_some() && it.setback.is_none()) {
            let Some(new) = end.api().objects().pods.get(effect.current()) else { continue };
            let workload = &effect.workload;
            notes.extend(local_image(start, end, new).map(|image| Self::LocalImage(workload.clone(), image)));
            notes.extend(unsafe_sysctl(start, new).map(|name| Self::UnsafeSysctl(workload.clone(), name)));

            if let Some(StartTime::Estimated(time)) = end.start_time(new)
                && time > min_start_time(new) + USUAL_START
                && effect.from.is_some()
            {
                notes.insert(Self::SlowStart(workload.clone(), time));
            }

            // A release is meant to start a new revision.
            if !effect.is_in_rollout
                && let Some(old) = old_pods.get(&effect.pod)
                && is_updated(old, new)
            {
                updated.insert(workload, (old, new));
            }
        }

        for (workload, (old, new)) in updated {
            let replicas = ClusterState::of(start).pods_of(workload);
            if !replicas.iter().any(|it| it.readiness() == PodReadiness::Ready && !is_updated(it, new)) {
                notes.insert(Self::UntriedRevision(workload.clone(), new_image(old, new)));
            }
        }
        notes.extend(awaited_workloads(start, end, effects).into_iter().map(Self::Starting));
        notes.extend(competing_rollout(start, end, effects).map(Self::RolloutUnderWay));
        if effects.iter().any(|it| it.outcome == PodOutcome::Pending) {
            notes.extend(node_with_lingering_taint(start).map(Self::LingeringTaint));
        }
        notes
    }

    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }

    /// Whether the cluster may have another outcome than the simulation, so that the verdict is not certain.
    pub(super) const fn is_risk(&self) -> bool {
        !matches!(self, Self::StaticPod(_))
    }
}

/// Returns the workloads of the starting pods that share a workload or a budget with an affected pod.
fn awaited_workloads(start: &Sandbox, end: &Sandbox, effects: &[PodEffect]) -> Vec<WorkloadName> {
    let budgets = |pod: &Arc<Pod>| {
        budgets_of(start.api(), pod).into_iter().map(|it| it.metadata.key()).collect::<Vec<_>>()
    };
    let workloads = LazyCell::new(|| BTreeSet::from_iter(effects.iter().map(|it| &it.workload)));
    let used_budgets = LazyCell::new(|| {
        let affected = effects.iter().filter_map(|it| start.api().objects().pods.get(&it.pod));
        BTreeSet::from_iter(affected.flat_map(budgets))
    });

    let mut awaited = Vec::new();
    for pod in end.starting_pods() {
        let workload = ClusterState::of(start).replica_owner(pod);
        if workloads.contains(&workload) || budgets(pod).iter().any(|it| used_budgets.contains(it)) {
            awaited.push(workload);
        }
    }
    awaited
}

/// Returns a workload whose rollout the run leaves as it is, although it can free the room that another pod lacks.
fn competing_rollout(start: &Sandbox, end: &Sandbox, effects: &[PodEffect]) -> Option<WorkloadName> {
    let cluster = ClusterState::of(start);
    let crowded =
        effects.iter().filter(|it| matches!(it.outcome, PodOutcome::Pending | PodOutcome::Preempted));
    let crowded: BTreeMap<_, _> =
        crowded.filter_map(|it| Some((&it.workload, end.api().objects().pods.get(it.current())?))).collect();

    let mut seen = BTreeSet::new();
    for pod in end.starting_pods() {
        let Some(node) = cluster.objects().node(&pod.spec.node_name) else { continue };
        if !crowded.values().any(|it| RequiredNodeAffinity::of(it).matches(node)) {
            continue;
        }

        let workload = cluster.replica_owner(pod);
        let is_other = seen.insert(workload.clone()) && effects.iter().all(|it| it.workload != workload);
        if is_other && cluster.pods_of(&workload).iter().any(|it| is_updated(it, pod)) {
            return Some(workload);
        }
    }
    None
}

fn node_with_lingering_taint(start: &Sandbox) -> Option<Str> {
    let now = start.inventory().captured_at?;
    let nodes = start.api().objects().nodes.values();
    let mut tainted =
        nodes.filter(|node| node.spec.taints.iter().any(|it| &*it.key == "node.kubernetes.io/not-ready"));

    tainted.find_map(|node| {
        let ready = node.status.conditions.iter().find(|it| it.type_ == "Ready" && it.status == "True")?;
        (now.saturating_since(ready.last_transition_time?) < TAINT_REMOVAL).then(|| node.name().clone())
    })
}

/// Whether two pods of a workload have different revisions.
fn is_updated(old: &Pod, new: &Pod) -> bool {
    let differs = |key| Some(old.metadata.labels.get(key)? != new.metadata.labels.get(key)?);
    // Admission can rewrite an image, so the labels decide if there are any.
    differs("controller-revision-hash")
        .or(differs("pod-template-hash"))
        .unwrap_or_else(|| new_image(old, new).is_some())
}

fn new_image(old: &Pod, new: &Pod) -> Option<Str> {
    let mut images = new.spec.containers.iter().map(|it| &it.image);
    images.find(|image| old.spec.containers.iter().all(|it| it.image != **image)).cloned()
}

fn local_image(start: &Sandbox, end: &Sandbox, pod: &Pod) -> Option<Str> {
    unlisted_local_image(start.api().objects(), end.api().objects().node(&pod.spec.node_name)?, pod)
}

fn unsafe_sysctl(start: &Sandbox, pod: &Pod) -> Option<Str> {
    let mut sysctls = pod.spec.security_context.sysctls.iter().filter(|it| !is_safe_sysctl(&it.name));
    let untried = sysctls.find(|sysctl| {
        let mut neighbors = start.api().objects().pods.on_node(&pod.spec.node_name).into_iter();
        !neighbors.any(|it| it.status.phase == "Running" && it.spec.security_context.sysctls.contains(sysctl))
    })?;
    Some(untried.name.clone())
}

impl Display for StartNote {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let named = |workload: &WorkloadName| format!("{workload} in {}", workload.key.namespace);

        match self {
            Self::UntriedRevision(workload, image) => {
                let image =
                    image.as_ref().map(|it| format!(" (image {})", mask_urls(it))).unwrap_or_default();
                write!(
                    f,
                    "{} returns with a revision that no ready pod has{image}, so this is also a release.",
                    named(workload)
                )
            }
            Self::LocalImage(workload, image) => write!(
                f,
                "{} starts only if its new node has the image {}, whose imagePullPolicy is Never.",
                named(workload),
                mask_urls(image)
            ),
            Self::UnsafeSysctl(workload, name) => write!(
                f,
                "{} starts only if the kubelet has the sysctl {name} in allowedUnsafeSysctls.",
                named(workload)
            ),

            Self::Starting(workload) => {
                write!(f, "{} has a starting pod, which is assumed to become ready.", named(workload))
            }
            Self::SlowStart(workload, time) => write!(
                f,
                "{} is assumed to take {} to start. If its readiness has flapped, it starts faster.",
                named(workload),
                format_age(*time)
            ),

            Self::RolloutUnderWay(workload) => write!(
                f,
                "The rollout of {} can change what fits. Check again when it has finished.",
                named(workload)
            ),
            Self::LingeringTaint(node) => {
                write!(f, "Node {node} has just become ready. Check again when its taint not-ready is gone.")
            }

            Self::StaticPod(pod) => {
                write!(
                    f,
                    "{pod} is a static pod, and keeps running. To stop it, remove its manifest from the node."
                )
            }
        }
    }
}
