//! Turns changes into the steps that apply them to the objects that the user owns.

use std::sync::Arc;

use serde_json::{Value, json};

use schedscope_api::objects::{PersistentVolumeClaim, Pod, PodSpec};
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::pod_replacement::{EvictionOutcome, eviction_outcome};
use schedscope_sandbox::declared_spec::{declared_spec, unmerge_label_keys};
use schedscope_sandbox::edit::merge_patch::{self, nested};
use schedscope_sandbox::edit::patch::{Patch, PatchMode, PatchTarget};
use schedscope_sandbox::store::requests::patch::PatchKind;
use schedscope_sandbox::workloads::{WorkloadOrigin, WorkloadRef};
use schedscope_scheduler::plugins::volume_binding::SELECTED_NODE;

use super::change::{Change, TemplateEdit, UpdateStrategy};
use super::consequence::{Consequence, FixFailure};
use super::ownership::{Access, Ownership};
use super::profile_edit::ProfileEdit;
use super::report::Snippet;
use super::step::FixStep;
use super::template;
use crate::causes::WorkloadName;
use crate::cluster::dependencies::claim_keys;

const POD_SPEC: &[&str] = &["spec", "template", "spec"];
const CRON_JOB_POD_SPEC: &[&str] = &["spec", "jobTemplate", "spec", "template", "spec"];
/// The labels that tie a Job's selector and pods to its UID.
const JOB_UID_LABELS: [&str; 2] = ["batch.kubernetes.io/controller-uid", "controller-uid"];
/// The deprecated annotation of a claim that takes precedence over `storageClassName`.
const CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";

/// The steps for a set of changes, and the consequences that are known without a simulation.
#[derive(Default)]
pub(super) struct Plan {
    pub steps: Vec<FixStep>,
    pub snippets: Vec<Snippet>,
    pub consequences: Vec<Consequence>,
}

/// Returns the plan that applies `changes` to `cluster`, which is `loaded` after its Pending pods were scheduled.
pub(super) fn plan(
    loaded: &Sandbox,
    cluster: &Sandbox,
    owner: &Ownership<'_>,
    changes: &[Change],
) -> Result<Plan, FixFailure> {
    for change in changes {
        if let Change::Evict(key) = change
            && !is_as_loaded(loaded, cluster, key)
        {
            return Err(FixFailure::Unsupported(named("Pod", key)));
        }
    }

    let mut pending = owner.pending_pods(cluster);
    pending.retain(|pod| is_as_loaded(loaded, cluster, &pod.key()));
    let edits =
        changes.iter().filter_map(|it| if let Change::Template(edit) = it { Some(edit) } else { None });
    let mut planner = Planner {
        cluster,
        owner,
        pending,
        edits: edits.collect(),
        strategy: changes
            .iter()
            .rev()
            .find_map(|it| if let Change::Strategy(it) = it { Some(*it) } else { None }),
        plan: Plan::default(),
    };

    // The cluster is prepared first, so that the new pods find their nodes and their PriorityClass.
    for change in changes {
        planner.change_cluster(change)?;
    }

    if !planner.edits.is_empty() || planner.strategy.is_some() {
        planner.change_owner()?;
        planner.plan.consequences.extend(owner.manager().map(Consequence::Managed));
    } else if let Some(it) = owner.workload
        && changes.contains(&Change::ReplacePendingPods)
    {
        planner.replace_pending_pods(it.workload);
    }
    Ok(planner.plan)
}

/// Whether a command may name the pod. The simulation may have created it, also in place of a running pod with the
/// same name, or may have bound it.
fn is_as_loaded(loaded: &Sandbox, cluster: &Sandbox, key: &NamespacedName) -> bool {
    let state = |sandbox: &Sandbox| {
        sandbox.api().objects().pods.get(key).map(|pod| (pod.uid().clone(), pod.spec.node_name.clone()))
    };
    state(loaded) == state(cluster)
}

struct Planner<'a> {
    cluster: &'a Sandbox,
    owner: &'a Ownership<'a>,
    /// The workload's pods that have no node.
    pending: Vec<Arc<Pod>>,
    edits: Vec<&'a TemplateEdit>,
    strategy: Option<UpdateStrategy>,
    plan: Plan,
}

impl Planner<'_> {
    fn change_cluster(&mut self, change: &Change) -> Result<(), FixFailure> {
        let objects = self.cluster.api().objects();
        let next = match change {
            Change::Template(_) | Change::Strategy(_) | Change::ReplacePendingPods => return Ok(()),
            Change::ClaimClass { claim, class } => return self.set_class(claim, class),
            Change::ClearSelectedNode(claim) => {
                let document = json!({"metadata": {"annotations": {SELECTED_NODE: null}}});
                step(
                    "PersistentVolumeClaim",
                    strategic(PatchTarget::Claim, claim.clone(), document, PatchMode::Update),
                )
            }
            Change::RecreateClaim(claim) => return self.recreate_claim(claim),
            Change::RollBack { revision, replica_set } => return self.roll_back(*revision, replica_set),
            Change::Restart => match (self.owner.access, self.owner.workload) {
                (Access::Workload, Some(it)) if it.workload.custom.is_none() => {
                    FixStep::Restart(it.workload.kind(), it.workload.key())
                }
                _ => return Err(self.unsupported()),
            },
            Change::Profile(edit) => self.change_profile(*edit)?,
            Change::Pool(edit) => FixStep::EditPool(edit.clone()),
            Change::Uncordon(node) => FixStep::Uncordon(node.clone()),
            Change::LabelNode { node, key, value } => {
                if objects.node(node).is_some_and(|node| node.label(key).is_some()) {
                    return Err(FixFailure::LabelExists(key.clone()));
                }
                FixStep::Label(node.clone(), key.clone(), value.clone())
            }
            Change::RemoveTaint { node, taint } => FixStep::RemoveTaint(node.clone(), taint.clone()),
            Change::CreatePriorityClass { name, value } => {
                let key = NamespacedName::cluster(name.clone());
                if objects.priority_classes.contains_key(&key) {
                    return Err(FixFailure::Unsupported(named("PriorityClass", &key)));
                }
                FixStep::CreatePriorityClass(name.clone(), *value)
            }
            Change::AddNodes { like, count, labels } => {
                FixStep::AddNodes { like: like.clone(), count: *count, labels: labels.clone() }
            }
            Change::ScaleDown { workload, replicas } => {
                let scalable =
                    [WorkloadKind::Deployment, WorkloadKind::StatefulSet, WorkloadKind::ReplicaSet];
                let kind = scalable.into_iter().find(|kind| *kind.as_str() == *workload.kind);
                let kind = kind.ok_or_else(|| FixFailure::Unsupported(workload.clone()))?;
                self.add_snippet(workload.clone(), json!({"spec": {"replicas": replicas}}));
                FixStep::Scale(kind, workload.key.clone(), *replicas)
            }
            Change::Evict(key) => {
                let is_url_safe =
                    |text: &str| text.bytes().all(|c| c.is_ascii_alphanumeric() || b"-.".contains(&c));
                let pod = match objects.pods.get(key) {
                    Some(pod) if is_url_safe(&key.namespace) && is_url_safe(&key.name) => pod,
                    _ => return Err(FixFailure::Unsupported(named("Pod", key))),
                };
                if eviction_outcome(pod) != EvictionOutcome::Recreated {
                    return Err(FixFailure::NotReplaced(key.clone()));
                }
                FixStep::Evict(key.clone())
            }
        };

        self.plan.steps.push(next);
        Ok(())
    }

    fn change_profile(&mut self, edit: ProfileEdit) -> Result<FixStep, FixFailure> {
        let name = &self.owner.pod.spec.scheduler_name;
        let profile = named("Profile", &NamespacedName::cluster(name.clone()));

        self.add_snippet(profile.clone(), edit.fields());
        edit.edit(self.cluster, name).map(FixStep::Reconfigure).ok_or(FixFailure::Unsupported(profile))
    }

    fn roll_back(&mut self, revision: i64, replica_set: &Str) -> Result<(), FixFailure> {
        // An operator would revert the rollback.
        if !matches!(self.owner.access, Access::Workload) {
            return Err(self.unsupported());
        }
        let it = self.owner.workload.ok_or_else(|| self.unsupported())?;

        // kubectl refuses to roll back a paused Deployment.
        self.replace_pending_pods(it.workload);
        self.plan.steps.push(FixStep::Undo {
            deployment: it.workload.key(),
            revision,
            replica_set: replica_set.clone(),
        });

        self.plan.consequences.push(Consequence::RevertsRelease);
        self.plan.consequences.extend(self.owner.manager().map(Consequence::Managed));
        Ok(())
    }

    fn change_owner(&mut self) -> Result<(), FixFailure> {
        let is_job = self.owner.workload.is_some_and(|it| it.workload.kind() == WorkloadKind::Job);
        let only_removes_gates = self.strategy.is_none()
            && self.edits.iter().all(|edit| matches!(edit, TemplateEdit::RemoveGate(_)));

        match (self.owner.access, self.owner.workload) {
            (Access::Manifest, _) => self.change_unknown_owner(),
            // A gate is meant to be removed from the pods, which needs no new Job.
            (Access::Unknown, _) if only_removes_gates => self.change_pods(),
            _ if only_removes_gates && is_job => self.change_pods(),
            (Access::Pod, _) => self.change_pods(),
            (Access::CronJob(cron_job), Some(job)) => self.change_cron_job(cron_job, job),
            (Access::Workload, Some(job)) if is_job => {
                let fields = nested(POD_SPEC, self.spec_patch(&declared_spec(job))?);
                self.add_snippet(self.owner.top.clone(), fields);
                self.recreate_job(job)
            }
            (Access::Workload, Some(workload)) => self.change_workload(workload),
            (Access::Unknown, _) | (_, None) => self.change_unknown_owner(),
        }
    }

    /// Returns `spec` with the template edits.
    fn edited(&self, spec: &PodSpec) -> Result<PodSpec, FixFailure> {
        let mut spec = spec.clone();
        let label = self.owner.revision_label();
        let has_applied = self.edits.iter().all(|edit| template::apply(&mut spec, edit, label));
        has_applied.then_some(spec).ok_or(FixFailure::NotInTemplate)
    }

    fn spec_patch(&self, spec: &PodSpec) -> Result<Value, FixFailure> {
        between(spec, &self.edited(spec)?)
    }

    /// Returns the patch for the template and the strategy of a workload.
    fn workload_patch(&self, it: WorkloadRef<'_>) -> Result<Value, FixFailure> {
        let mut spec = json!({});
        if !self.edits.is_empty() {
            spec["template"] = json!({"spec": self.spec_patch(&declared_spec(it))?});
        }

        let no_surge = |n: usize| json!({"rollingUpdate": {"maxSurge": 0, "maxUnavailable": n}});
        match (self.strategy, it.workload.kind()) {
            (None, _) => {}
            (Some(UpdateStrategy::NoSurge { max_unavailable }), WorkloadKind::Deployment) => {
                spec["strategy"] = no_surge(max_unavailable);
            }
            (Some(UpdateStrategy::NoSurge { max_unavailable }), WorkloadKind::DaemonSet) => {
                spec["updateStrategy"] = no_surge(max_unavailable);
            }
            (Some(UpdateStrategy::Recreate), WorkloadKind::Deployment) => {
                spec["strategy"] = json!({"type": "Recreate", "rollingUpdate": null});
            }
            (Some(_), _) => return Err(self.unsupported()),
        }
        Ok(json!({"spec": spec}))
    }

    fn change_workload(&mut self, it: WorkloadRef<'_>) -> Result<(), FixFailure> {
        let workload = it.workload;
        let document = self.workload_patch(it)?;
        self.add_snippet(self.owner.top.clone(), document.clone());
        self.note_inference(it);

        let patch = patch_of(workload, document, PatchMode::Update);
        let is_custom_resource = workload.custom.as_ref().is_some_and(|custom| custom.api_version != "v1");
        if !is_custom_resource {
            self.add_patch(workload.kind_name(), patch);
        } else if merge_patch::is_plain(&patch.document) {
            self.add_patch(workload.kind_name(), Patch { kind: PatchKind::Merge, ..patch });
        } else {
            // A merge patch would replace the whole list, with fields that the simulation does not have.
            let simulated = step(workload.kind_name(), patch).edits();
            self.plan.steps.push(FixStep::EditManually { object: self.owner.top.clone(), simulated });
        }

        self.replace_pending_pods(workload);
        Ok(())
    }

    /// Adds the steps without which a workload's controller leaves its Pending pods as they are.
    fn replace_pending_pods(&mut self, workload: &Workload) {
        let kind = match &workload.spec {
            WorkloadSpec::Deployment(spec) if spec.paused && workload.custom.is_none() => {
                self.plan.consequences.push(Consequence::Resumes);
                return self.plan.steps.push(FixStep::Resume(workload.key()));
            }
            WorkloadSpec::StatefulSet(spec) if !spec.update_strategy.is_recreate() => {
                // A pod below the partition is recreated from the old revision.
                let ordinal = |pod: &Arc<Pod>| pod.metadata.name.rsplit_once('-')?.1.parse::<i32>().ok();
                let lowest = self.pending.iter().filter_map(ordinal).min();
                let lowest = lowest.map(|ordinal| ordinal.saturating_sub(spec.ordinals.start).max(0));
                if let Some(lowest) = lowest.filter(|it| *it < spec.update_strategy.partition()) {
                    let document =
                        json!({"spec": {"updateStrategy": {"rollingUpdate": {"partition": lowest}}}});
                    self.add_patch("StatefulSet", patch_of(workload, document, PatchMode::Update));
                    self.plan.consequences.push(Consequence::LowersPartition(lowest));
                }
                WorkloadKind::StatefulSet
            }
            WorkloadSpec::DaemonSet(spec) if spec.update_strategy.type_ == "OnDelete" => {
                WorkloadKind::DaemonSet
            }
            WorkloadSpec::ReplicaSet(_) => WorkloadKind::ReplicaSet,
            _ => return,
        };

        self.plan.steps.extend(self.pending.iter().map(|pod| FixStep::DeletePod(pod.key(), kind)));
    }

    fn change_cron_job(
        &mut self,
        cron_job: Option<WorkloadRef<'_>>,
        job: WorkloadRef<'_>,
    ) -> Result<(), FixFailure> {
        let top = self.owner.top.clone();
        match self.spec_patch(&declared_spec(cron_job.unwrap_or(job))) {
            // The CronJob has been corrected since it created the Job.
            Err(FixFailure::NotInTemplate) if cron_job.is_some() => {}
            fields => {
                let document = nested(CRON_JOB_POD_SPEC, fields?);
                self.add_snippet(top.clone(), document.clone());
                let target = PatchTarget::Workload(WorkloadKind::CronJob);
                let patch = strategic(target, top.key.clone(), document, PatchMode::Update);
                self.plan.steps.push(FixStep::Patch {
                    kind: "CronJob".into(),
                    patch,
                    is_simulated: cron_job.is_some(),
                });
            }
        }

        let workloads = self.cluster.workloads();
        let is_stuck_sibling = |other: &&Workload| {
            other.metadata.namespace == top.key.namespace
                && other.metadata.name != job.workload.metadata.name
                && other.metadata.controller() == job.workload.metadata.controller()
                && other.status.succeeded == 0
                && workloads.pods(other).iter().map(|pod| pod.is_assigned()).max() == Some(false)
        };
        let jobs = workloads.iter().map(|it| it.workload).filter(|it| it.kind() == WorkloadKind::Job);
        let stuck: Vec<FixStep> =
            jobs.filter(is_stuck_sibling).map(|it| FixStep::DeleteJob(it.key())).collect();
        if !stuck.is_empty() {
            self.plan.consequences.push(Consequence::SkipsRuns(stuck.len()));
        }

        // If the server refuses the new Job, the others stay.
        self.recreate_job(job)?;
        self.plan.steps.extend(stuck);
        Ok(())
    }

    fn recreate_job(&mut self, it: WorkloadRef<'_>) -> Result<(), FixFailure> {
        let job = it.workload;
        let mut document = self.workload_patch(it)?;
        if !matches!(&job.spec, WorkloadSpec::Job(spec) if spec.manual_selector) {
            // The API server generates these for the new UID, and rejects those of the old one.
            let labels: Value = JOB_UID_LABELS.into_iter().map(|label| (label, Value::Null)).collect();
            document["spec"]["selector"] = Value::Null;
            document["spec"]["template"]["metadata"] = json!({"labels": labels});
            document["metadata"] = json!({"labels": labels});
        }
        self.add_patch("Job", patch_of(job, document, PatchMode::Recreate));
        self.note_inference(it);
        self.plan.consequences.push(Consequence::Recreates(named("Job", &job.key())));

        // The pod to fix has not started, even if it has a node.
        let mut others =
            self.owner.pods(self.cluster).into_iter().filter(|pod| pod.uid() != self.owner.pod.uid());
        if job.status.succeeded > 0 || others.any(|pod| !self.pending.contains(&pod)) {
            self.plan.consequences.push(Consequence::LosesProgress);
        }
        Ok(())
    }

    /// Returns the patch of each Pending pod.
    fn pod_patches(&self) -> Result<Vec<Patch>, FixFailure> {
        if self.strategy.is_some() {
            return Err(self.unsupported());
        }

        let is_mutable = |edit: &&TemplateEdit| {
            matches!(edit, TemplateEdit::AddToleration(_) | TemplateEdit::RemoveGate(_))
        };
        let mode = if self.edits.iter().all(is_mutable) { PatchMode::Update } else { PatchMode::Recreate };

        let patch = |pod: &Arc<Pod>| {
            let mut spec = self.edited(&pod.spec)?;
            if mode == PatchMode::Recreate {
                // Admission rejects a pod that has what it added earlier.
                unmerge_label_keys(&mut spec);
                if spec.priority_class_name != pod.spec.priority_class_name {
                    spec.priority = None;
                    spec.preemption_policy = None.into();
                }
            }
            Ok(strategic(PatchTarget::Pod, pod.key(), json!({"spec": between(&pod.spec, &spec)?}), mode))
        };
        self.pending.iter().map(patch).collect()
    }

    fn change_pods(&mut self) -> Result<(), FixFailure> {
        for patch in self.pod_patches()? {
            if patch.mode == PatchMode::Recreate {
                self.plan.consequences.push(Consequence::Recreates(named("Pod", &patch.key)));
            }
            self.add_patch("Pod", patch);
        }
        if matches!(self.owner.access, Access::Pod) {
            self.add_snippet(self.owner.top.clone(), json!({"spec": self.spec_patch(&self.owner.pod.spec)?}));
        }
        Ok(())
    }

    /// Describes the change, and simulates it on the highest object whose behavior is known.
    fn change_unknown_owner(&mut self) -> Result<(), FixFailure> {
        let object = self.owner.top.clone();
        let first = self.plan.steps.len();
        let spec = match self.owner.workload {
            Some(it) => {
                let is_job = it.workload.kind() == WorkloadKind::Job;
                let mode = if is_job { PatchMode::Recreate } else { PatchMode::Update };
                self.add_patch(
                    it.workload.kind_name(),
                    patch_of(it.workload, self.workload_patch(it)?, mode),
                );
                self.replace_pending_pods(it.workload);
                declared_spec(it)
            }
            None => {
                for patch in self.pod_patches()? {
                    self.add_patch("Pod", patch);
                }
                self.owner.pod.spec.clone()
            }
        };

        // An operator updates its StatefulSet, but need not delete the Pending pod.
        let is_printed = |step: &FixStep| matches!(step, FixStep::DeletePod(_, WorkloadKind::StatefulSet));
        let (printed, assumed): (Vec<FixStep>, Vec<FixStep>) =
            self.plan.steps.drain(first..).partition(is_printed);
        let simulated = assumed.iter().flat_map(FixStep::edits).collect();
        self.plan.steps.push(FixStep::EditManually { object: object.clone(), simulated });
        self.plan.steps.extend(printed);

        if !self.edits.is_empty() {
            let fields = self.spec_patch(&spec)?;
            self.plan.snippets.push(Snippet {
                object: object.clone(),
                fields,
                is_pod_spec: true,
                may_be_unapplied: false,
            });
        }
        if matches!(self.owner.access, Access::Unknown) {
            self.plan.consequences.push(Consequence::UnknownOwner(object));
        }
        Ok(())
    }

    /// Sets the class of a claim. For a claim of a StatefulSet, also corrects its template and the claims of the
    /// other Pending pods.
    fn set_class(&mut self, key: &NamespacedName, class: &Str) -> Result<(), FixFailure> {
        let mut keys = vec![key.clone()];
        let template = self.claim_template(key);
        if let Some((set, index, name)) = &template {
            let pods = self.pending.iter().map(|pod| format!("{name}-{}", pod.metadata.name));
            keys = pods.map(|claim| NamespacedName::new(key.namespace.clone(), claim)).collect();
            self.set_template_class(set, *index, name, class);
        } else {
            self.add_snippet(
                named("PersistentVolumeClaim", key),
                json!({"spec": {"storageClassName": &**class}}),
            );
        }

        let claims = &self.cluster.api().objects().persistent_volume_claims;
        let unbound =
            |key: &NamespacedName| claims.get(key).filter(|claim| claim.spec.volume_name.is_empty());
        // Recreating a bound claim would lose its data.
        unbound(key).ok_or_else(|| FixFailure::Unsupported(named("PersistentVolumeClaim", key)))?;

        let mut stale_pods = Vec::new();
        for patch in keys.iter().filter_map(unbound).map(|claim| class_patch(claim, class)) {
            if patch.mode == PatchMode::Recreate {
                self.plan
                    .consequences
                    .push(Consequence::Recreates(named("PersistentVolumeClaim", &patch.key)));
            }
            match &template {
                // `kubectl replace --force` would wait for ever if the controller recreated the claim first.
                Some((_, _, name)) if patch.mode == PatchMode::Recreate => {
                    let uses = |pod: &&Arc<Pod>| *patch.key.name == format!("{name}-{}", pod.metadata.name);
                    stale_pods.extend(self.pending.iter().filter(uses).map(|pod| pod.key()));
                    self.plan.steps.push(FixStep::DeleteClaim(patch.key));
                }
                _ => self.add_patch("PersistentVolumeClaim", patch),
            }
        }

        // The controller does not watch claims. It creates them with the pod.
        self.plan
            .steps
            .extend(stale_pods.into_iter().map(|pod| FixStep::DeletePod(pod, WorkloadKind::StatefulSet)));
        Ok(())
    }

    fn recreate_claim(&mut self, key: &NamespacedName) -> Result<(), FixFailure> {
        let name = named("PersistentVolumeClaim", key);
        let claim = self.cluster.api().objects().persistent_volume_claims.get(key);
        let pod = self.pending.iter().find(|pod| claim_keys(pod).any(|it| it == *key));
        let Some(claim) = claim else { return Err(FixFailure::Unsupported(name)) };
        let Some(pod) = pod else { return Err(FixFailure::Unsupported(name)) };

        let volume = claim.spec.volume_name.clone();
        let pod = pod.key();
        if claim.metadata.controller().is_some_and(|owner| owner.kind == "Pod") {
            self.plan.consequences.push(Consequence::DeletesEphemeralClaim(key.name.clone()));
        } else if volume.is_empty() {
            self.plan.consequences.push(Consequence::Recreates(name));
            self.plan.steps.push(FixStep::DeleteClaim(key.clone()));
        } else {
            self.plan.consequences.push(Consequence::AbandonsVolume(volume.clone()));
            self.plan.steps.push(FixStep::ReleaseClaim { claim: key.clone(), volume, pod: pod.clone() });
        }

        // The pod is deleted once, after all of its claims.
        let deletion = FixStep::DeletePod(pod, WorkloadKind::StatefulSet);
        self.plan.steps.retain(|step| *step != deletion);
        self.plan.steps.push(deletion);
        Ok(())
    }

    /// Returns the StatefulSet that created a claim of a Pending pod, and the index and name of its template.
    fn claim_template(&self, claim: &NamespacedName) -> Option<(Workload, usize, Str)> {
        let workload = self.owner.workload?.workload;
        let WorkloadSpec::StatefulSet(spec) = &workload.spec else { return None };
        let names = spec.volume_claim_templates.iter().map(|template| &template.metadata.name);
        let is_source = |name: &Str| {
            self.pending.iter().any(|pod| *claim.name == format!("{name}-{}", pod.metadata.name))
        };
        let (index, name) = names.enumerate().find(|(_, name)| is_source(name))?;
        Some((workload.clone(), index, name.clone()))
    }

    fn set_template_class(&mut self, set: &Workload, index: usize, name: &str, class: &str) {
        let template = json!({"metadata": {"name": name}, "spec": {"storageClassName": class}});
        // The list has no merge key. The test stops the commands if the index of an inferred template is wrong.
        let path = format!("/spec/volumeClaimTemplates/{index}");
        let document = json!([
            {"op": "test", "path": format!("{path}/metadata/name"), "value": name},
            {"op": "add", "path": format!("{path}/spec/storageClassName"), "value": class},
        ]);
        let patch = Patch { kind: PatchKind::Json, ..patch_of(set, document, PatchMode::RecreateOrphaning) };

        let object = self.owner.top.clone();
        if matches!(self.owner.access, Access::Workload) {
            self.add_snippet(object.clone(), json!({"spec": {"volumeClaimTemplates": [template]}}));
            self.add_patch("StatefulSet", patch);
            self.plan.consequences.push(Consequence::Recreates(object));
            self.plan.consequences.extend(self.owner.manager().map(Consequence::Managed));
        } else {
            let simulated = step("StatefulSet", patch).edits();
            self.plan.steps.push(FixStep::EditManually { object: object.clone(), simulated });
            self.plan.consequences.push(Consequence::UnknownOwner(object));
        }
    }

    fn note_inference(&mut self, it: WorkloadRef<'_>) {
        if it.origin != WorkloadOrigin::Inferred || self.edits.is_empty() {
            return;
        }
        let name = named(it.workload.kind_name(), &it.workload.key());
        let restricts = self.edits.iter().any(|edit| matches!(edit, TemplateEdit::RestrictNodes(_)));
        self.plan.consequences.push(if restricts && it.workload.kind() == WorkloadKind::DaemonSet {
            Consequence::OverwritesAffinity(name)
        } else {
            Consequence::InferredTemplate(name)
        });
    }

    fn unsupported(&self) -> FixFailure {
        FixFailure::Unsupported(self.owner.top.clone())
    }

    fn add_patch(&mut self, kind: &str, patch: Patch) {
        self.plan.steps.push(step(kind, patch));
    }

    fn add_snippet(&mut self, object: WorkloadName, fields: Value) {
        let is_manifest = self.owner.workload.is_some_and(|it| it.origin == WorkloadOrigin::Manifest);
        let has_real_pod = self.cluster.inventory().pending_pod(self.owner.pod).is_some();
        let may_be_unapplied = object == self.owner.top && is_manifest && !has_real_pod;

        self.plan.snippets.push(Snippet { object, fields, is_pod_spec: false, may_be_unapplied });
    }
}

fn named(kind: &str, key: &NamespacedName) -> WorkloadName {
    WorkloadName { kind: kind.into(), key: key.clone() }
}

fn between(old: &PodSpec, new: &PodSpec) -> Result<Value, FixFailure> {
    merge_patch::between(old, new).map_err(|list| FixFailure::AmbiguousList(list.0))
}

fn step(kind: &str, patch: Patch) -> FixStep {
    FixStep::Patch { kind: kind.into(), patch, is_simulated: true }
}

const fn strategic(target: PatchTarget, key: NamespacedName, document: Value, mode: PatchMode) -> Patch {
    Patch { target, key, kind: PatchKind::Strategic, document, mode }
}

fn patch_of(workload: &Workload, document: Value, mode: PatchMode) -> Patch {
    strategic(PatchTarget::Workload(workload.kind()), workload.key(), document, mode)
}

fn class_patch(claim: &PersistentVolumeClaim, class: &str) -> Patch {
    let mut document = json!({"spec": {"storageClassName": class}});
    let has_annotation = claim.metadata.annotations.contains_key(CLASS_ANNOTATION);
    if has_annotation {
        document["metadata"] = json!({"annotations": {CLASS_ANNOTATION: null}});
    }
    // The class is immutable once it is set, even to the empty string.
    let is_unset = claim.spec.storage_class_name.is_none() && !has_annotation;
    let mode = if is_unset { PatchMode::Update } else { PatchMode::Recreate };
    strategic(PatchTarget::Claim, claim.metadata.key(), document, mode)
}
