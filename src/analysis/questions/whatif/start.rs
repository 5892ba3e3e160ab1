//! The state from which a what-if starts, if the sandbox has [`UnstartedPods`].

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::{RunStep, run_with_observer};
use schedscope_sandbox::unstarted_pods::UnstartedPods;
use schedscope_sandbox::workloads::Owner;
use schedscope_scheduler::framework::NodeInfo;

use super::changes::Changes;
use super::simulation::apply_edit;
use crate::analysis::{AnalysisError, scratch_copy};
use crate::rollout::working_copy;

/// What was simulated before the changes, so that the [`UnstartedPods`] run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Startup {
    /// The pods that got a node, sorted by name.
    pub pods: Vec<NamespacedName>,
    /// The number of pods that they preempted, which the simulation of the changes no longer has.
    pub n_victims: usize,
    /// The nodes with their pods at the end, sorted by name. `None` if nothing was started.
    pub nodes: Option<Vec<Arc<NodeInfo>>>,
    /// The steps that take the sandbox there.
    pub steps: Vec<RunStep>,
}

/// A copy of a sandbox in which the [`UnstartedPods`] that fit run.
pub(crate) struct StartedCluster {
    pub sandbox: Sandbox,
    pub startup: Startup,
}

impl StartedCluster {
    /// Starts the pods. Returns `None` if none of them gets a node.
    pub fn of(base: &Sandbox, job: &JobHandle) -> Result<Option<Self>, AnalysisError> {
        UnstartedPods::of(base).map_or(Ok(None), |unstarted| Self::run(base, unstarted, job))
    }

    /// Like [`Self::of`], but only for edits that disrupt running pods. Any other edit, such as a taint or a new node,
    /// asks whether the pods are scheduled, so they have to stay Pending.
    pub(super) fn before(
        edits: &[Edit],
        base: &Sandbox,
        job: &JobHandle,
    ) -> Result<Option<Self>, AnalysisError> {
        match UnstartedPods::of(base) {
            Some(unstarted) if disrupts(edits, base, &unstarted)? => Self::run(base, unstarted, job),
            _ => Ok(None),
        }
    }

    fn run(
        base: &Sandbox,
        mut unstarted: UnstartedPods,
        job: &JobHandle,
    ) -> Result<Option<Self>, AnalysisError> {
        let mut sandbox = scratch_copy(base);
        let mut steps = Vec::new();
        run_with_observer(&mut sandbox, Duration::ZERO, &mut |sandbox, step| {
            steps.push(step);
            job.report(job.done() + usize::from(step == RunStep::Cycle), 0).is_ok()
                && unstarted.follow(sandbox)
        })?;
        sandbox.api().quota.check()?;
        job.check()?;

        let pods: Vec<_> = unstarted.pods(&sandbox).filter(|pod| pod.is_assigned()).map(Pod::key).collect();
        if pods.is_empty() {
            return Ok(None);
        }

        let n_victims = sandbox.scheduler().counts().preempted - base.scheduler().counts().preempted;
        let n_victims = usize::try_from(n_victims).unwrap_or(usize::MAX);
        let nodes = Some(sandbox.scheduler().view().nodes);
        Ok(Some(Self { sandbox, startup: Startup { pods, n_victims, nodes, steps } }))
    }
}

/// Whether the edits force pods off a node, remove one of the unstarted pods, or edit its workload.
fn disrupts(edits: &[Edit], base: &Sandbox, unstarted: &UnstartedPods) -> Result<bool, AnalysisError> {
    let mut trial = working_copy(base);
    let changes = Changes::new(&trial, edits.to_vec())?;
    if !changes.vacated.is_empty() {
        return Ok(true);
    }

    for edit in changes.edits.iter() {
        apply_edit(&mut trial, edit)?;
    }

    let edited = trial.workloads().edited_since(base.workloads());
    let is_edited = |pod: &Pod| match base.workloads().owners(pod).pop() {
        Some(Owner::Workload(top)) => {
            edited.iter().any(|it| it.workload.metadata.uid == top.workload.metadata.uid)
        }
        _ => false,
    };
    let is_removed = |pod: &Pod| {
        trial
            .api()
            .objects()
            .pods
            .get(&pod.key())
            .is_none_or(|it| it.uid() != pod.uid() || it.is_terminating())
    };
    Ok(unstarted.pods(base).any(|pod| is_removed(pod) || is_edited(pod))
        || edited.iter().any(|it| unstarted.has_controller(it.workload)))
}
