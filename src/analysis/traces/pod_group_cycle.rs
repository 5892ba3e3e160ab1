//! Describes the scheduling cycle of a pod group.

use schedscope_scheduler::pod_group_trace::{
    GroupOutcome, GroupStep, GroupTrace, MemberVerdict, PlacementTrace, RunPurpose, RunTrace,
};

use crate::wording::text::{counted, listed};

const N_VICTIMS_NAMED: usize = 3;

/// Summarizes the status of a pod group on one line.
pub fn group_status_line(trace: &GroupTrace) -> String {
    match &trace.outcome {
        GroupOutcome::Scheduled => match trace.schedule_run().and_then(|run| run.chosen.as_deref()) {
            Some(placement) if !placement.is_empty() => format!("fits in {placement}"),
            Some(_) | None => String::from("fits"),
        },
        GroupOutcome::WaitingOnPreemption { .. } if !trace.victims.is_empty() => {
            let victims: Vec<String> = trace.victims.iter().map(ToString::to_string).collect();
            format!("waits for preemption of {}", listed(&victims, N_VICTIMS_NAMED))
        }
        GroupOutcome::WaitingOnPreemption { .. } => String::from("waits for preemption"),
        GroupOutcome::Unschedulable { message } => message.clone(),
        GroupOutcome::Error { message } => format!("failed, will be retried: {message}"),
        GroupOutcome::InProgress => progress_text(trace),
    }
}

fn progress_text(trace: &GroupTrace) -> String {
    let members = counted(trace.members.len(), "member");
    let Some(run) = trace.runs.last() else { return format!("{members} popped together") };
    match trace.next {
        Some(GroupStep::Submit) => {
            String::from("evaluation is complete: the members are processed one by one")
        }
        Some(GroupStep::Condition) => String::from("all members are processed"),
        Some(GroupStep::Preempt) => String::from("does not fit: searching for preemption victims"),
        Some(_) | None => match &run.purpose {
            RunPurpose::Schedule => placement_progress(trace, run),
            RunPurpose::WithoutVictims => String::from("evaluating without lower-priority pods"),
            RunPurpose::Reprieve(pods) => {
                let pods: Vec<String> = pods.iter().map(ToString::to_string).collect();
                format!("evaluating a reprieve of {}", listed(&pods, N_VICTIMS_NAMED))
            }
        },
    }
}

fn placement_progress(trace: &GroupTrace, run: &RunTrace) -> String {
    let Some(placement) = run.placements.last() else {
        return counted(run.placement_names.len(), "placement") + " to evaluate";
    };
    let n_evaluated = placement.members.len();
    let member = format!("{n_evaluated} of {} evaluated", counted(trace.members.len(), "member"));
    if run.placement_names.len() < 2 && placement.name.is_empty() {
        return member;
    }
    let n = run.placements.len();
    let total = run.placement_names.len();
    format!("placement {} ({n} of {total}): {member}", placement.name)
}

/// Describes the group's result in one placement.
pub fn placement_verdict(placement: &PlacementTrace) -> String {
    match &placement.status {
        None => String::from("being evaluated"),
        Some(status) if status.is_success() => String::from("the group fits"),
        Some(_) if placement.is_waiting_on_preemption => String::from("the group fits after preemption"),
        Some(status) => status.message(),
    }
}

/// Describes the result for one member.
pub fn member_verdict(verdict: &MemberVerdict) -> String {
    match verdict {
        MemberVerdict::Fits { node, permit } if permit.is_wait() => {
            format!("fits on {node}, waits for others")
        }
        MemberVerdict::Fits { node, .. } => format!("fits on {node}"),
        MemberVerdict::NeedsPreemption { node, .. } => format!("would fit on {node} after preemption"),
        MemberVerdict::Rejected { message } | MemberVerdict::Error { message } => message.clone(),
    }
}
