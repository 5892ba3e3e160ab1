//! Starts a pod group cycle: pops and validates the members (`podGroupInfoForPod`, `scheduleOnePodGroup`).

use std::cmp::Reverse;
use std::sync::Arc;

use crate::Scheduler;
use crate::config::Gate;
use crate::cycle::Failure;
use crate::framework::pod_group::{PodGroupInfo, PodGroupStage};
use crate::framework::{NominatingInfo, QueuedPodInfo, Status};
use crate::pod_group_trace::{GroupMember, GroupOutcome, GroupStep, GroupTrace};
use crate::queue::Popped;
use crate::trace::{Phase, PhaseResult, PoppedFrom};
use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;

use super::state::{GroupCycle, GroupResult, Run};

impl Scheduler {
    pub(crate) fn is_scheduled_with_group(&self, pod: &Pod) -> bool {
        let is_grouping = self.options.is_grouping && self.options.gates.is_enabled(Gate::GenericWorkload);
        is_grouping && pod.pod_group_name().is_some()
    }

    /// Starts the group cycle for a popped member and pops the group's other unscheduled members.
    pub(crate) fn begin_group_cycle(&mut self, popped: Popped, is_stepped: bool) {
        let pod = Arc::clone(popped.info.pod());
        let namespace = pod.metadata.namespace.clone();
        let name = pod.pod_group_name().cloned().unwrap_or_default();
        let popped_from = popped.from;

        let mut unscheduled: Vec<(u64, Arc<Pod>)> = match self.shared.pod_groups.get(&namespace, &name) {
            Ok(state) => {
                let pods = state.pods_at(PodGroupStage::Unscheduled);
                pods.map(|pod| (state.arrival(pod.uid()), Arc::clone(pod))).collect()
            }
            Err(error) => {
                self.counts.cycles += 1;
                let mut cycle = self.new_cycle(popped.info, self.counts.cycles);
                self.add_trace(&mut cycle, popped_from);
                let text = format!("error while retrieving pod group state: {error}");
                let status = Status::error(text);
                cycle.set_result(Phase::Pop, || PhaseResult::Ended(status.clone()));
                self.handle_scheduling_failure(cycle, Failure::Status(status), &NominatingInfo::Noop);
                return;
            }
        };
        unscheduled.sort_by_key(|(arrival, _)| *arrival);

        let uid = popped.info.uid().clone();
        let mut members = vec![popped.info];
        for (_, other) in unscheduled.iter().filter(|(_, other)| other.key() != pod.key()) {
            let env = self.shared.queue_env();
            members.extend(self.queue.pop_specific_pod(&env, other));
        }

        let arrival_order = |info: &QueuedPodInfo| {
            let found = unscheduled.iter().find(|(_, pod)| pod.uid() == info.uid());
            found.map_or(u64::MAX, |(arrival, _)| *arrival)
        };
        members.sort_by_cached_key(|info| {
            (Reverse(info.pod().priority()), info.initial_attempt_timestamp, arrival_order(info))
        });

        for member in &members {
            self.record_attempt_start(&member.pod().key());
        }
        let first_number = self.counts.cycles + 1;
        self.counts.cycles += u64::try_from(members.len()).unwrap_or_default();

        let scheduler_name = members.first().map(|info| info.pod().spec.scheduler_name.clone());
        let scheduler_name = scheduler_name.unwrap_or_default();
        let other =
            members.iter().map(|info| &info.pod().spec.scheduler_name).find(|n| **n != scheduler_name);
        let mixed_profiles = other.map(|other| {
            Status::error(format!(
                "all pods in a single pod group should have the same .spec.schedulerName set, got: \
                 {other:?} and {scheduler_name:?}"
            ))
        });

        let group = NamespacedName { namespace: namespace.clone(), name: name.clone() };
        let mut trace = self.options.is_tracing.then(|| {
            let member = |info: &QueuedPodInfo| GroupMember {
                pod: info.pod().key(),
                uid: info.uid().clone(),
                attempt: info.attempts,
                is_popped: *info.uid() == uid,
            };
            Box::new(GroupTrace {
                number: first_number,
                started: self.shared.now,
                group,
                popped_from,
                members: members.iter().map(member).collect(),
                runs: Vec::new(),
                victims: Vec::new(),
                step: GroupStep::Pop,
                next: Some(GroupStep::Generate),
                outcome: GroupOutcome::InProgress,
            })
        });

        if mixed_profiles.is_none() {
            members = self.skip_members(members, popped_from);
            if members.is_empty() {
                if let Some(trace) = &mut trace {
                    trace.next = None;
                }
                self.log.last_group = trace.map(Arc::from);
                return;
            }
        }

        self.cache.update_snapshot(&mut self.shared.snapshot);
        self.shared.snapshot.freeze_lists();
        self.shared.snapshot_pod_groups = self.shared.pod_groups.snapshot_of(&namespace, &name);
        self.shared.nominator.mark_group_in_flight(members.iter().map(|info| info.uid().clone()));

        let unscheduled_pods = members.iter().map(|info| Arc::clone(info.pod())).collect();
        let has_mixed_profiles = mixed_profiles.is_some();
        self.group = Some(Box::new(GroupCycle {
            info: PodGroupInfo { namespace, name, unscheduled_pods },
            profile_name: scheduler_name,
            members,
            number: self.counts.cycles,
            step: if has_mixed_profiles { GroupStep::Submit } else { GroupStep::Generate },
            run: Run::default(),
            result: mixed_profiles.map(GroupResult::from_status),
            search: None,
            pending_nomination: None,
            has_mixed_profiles,
            n_submitted: 0,
            calls: None,
            is_evicting: false,
            is_stepped,
            trace,
        }));
    }

    /// Removes members that no longer need scheduling (`skipPodGroupPodSchedule`).
    fn skip_members(&mut self, members: Vec<QueuedPodInfo>, popped_from: PoppedFrom) -> Vec<QueuedPodInfo> {
        let mut remaining = Vec::with_capacity(members.len());
        for info in members {
            let Some(reason) = self.reason_to_skip(info.pod()) else {
                remaining.push(info);
                continue;
            };
            let mut cycle = self.new_cycle(info, self.counts.cycles);
            self.add_trace(&mut cycle, popped_from);
            self.skip_attempt(cycle, reason);
        }
        remaining
    }
}
