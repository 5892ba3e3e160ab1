//! Finds the limitations of the simulation that apply when it interrupts the pod of a Job.

use schedscope_api::workloads::WorkloadSpec;
use schedscope_sandbox::controllers::pod_replacement::is_controlled_by;
use schedscope_sandbox::workloads::{Owner, WorkloadOrigin};

use super::{FinishedRun, Limit};
use crate::whatif::{PodEffect, PodOutcome, ProblemCause};

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    run.report.pods.iter().filter_map(|effect| limit(run, effect)).collect()
}

fn limit(run: FinishedRun<'_>, effect: &PodEffect) -> Option<Limit> {
    let pod = run.old_pod(effect).filter(|pod| pod.is_assigned() && is_controlled_by(pod, "Job"))?;
    let Owner::Workload(job) = *run.start.workloads().owners(pod).first()? else { return None };
    let WorkloadSpec::Job(spec) = &job.workload.spec else { return None };
    let name = effect.workload.clone();

    match effect.outcome {
        PodOutcome::Blocked => None,
        PodOutcome::Removed => {
            let may_finish =
                run.end.api().has_kubelets() && run.changes.vacated.contains(&pod.spec.node_name);
            may_finish.then_some(Limit::JobRunTime(name))
        }
        _ if job.origin == WorkloadOrigin::Inferred => Some(Limit::JobSpec(name)),
        _ => {
            let fails = matches!(effect.other_cause, Some(ProblemCause::JobFails(_)));
            let has_rule = spec.failure_rules().iter().any(|rule| rule.on_exit_codes.is_some());
            (fails && has_rule).then_some(Limit::JobExitCode(name))
        }
    }
}
