//! Simulations in which pods repeat UIDs, which no API server does, but a file or a recording can.
//!
//! The other invariants identify a pod by its UID, so they do not apply. The scheduler must return from every input,
//! restore from its snapshots, and end every binding cycle.

use std::collections::BTreeSet;

use schedscope_api::{Duration, Time};
use schedscope_scheduler::Scheduler;

use super::checks::Violation;
use super::cluster::SimulatedCluster;
use super::plan::{Op, Plan, StepAction, Verb};
use crate::support::sweep::Sweep;
use crate::support::wait::within_deadline;

/// Checks that no UID has two binding cycles.
pub fn check(core: &Scheduler, at: Time) -> Result<(), Violation> {
    let view = core.view();
    let mut seen = BTreeSet::new();
    match view.binding.iter().find(|row| !seen.insert(row.pod.uid())) {
        Some(row) => Err(Violation { check: "one binding cycle", text: row.pod.uid().to_string(), at }),
        None => Ok(()),
    }
}

/// Returns a plan in which about every second pod is deleted during its binding cycle, and applied again.
fn plan_with_reapplied_pods(seed: u64) -> Plan {
    let mut plan = Plan::new(seed, 60);
    let soon = |action| Op { after: Duration::from_millis(500), action };

    for (number, op) in std::mem::take(&mut plan.ops).into_iter().enumerate() {
        if let StepAction::Pod(pod) = &op.action
            && number % 2 == 0
        {
            let slow =
                StepAction::Slow { verb: Verb::Bind, name: pod.name.clone(), takes: Duration::from_secs(9) };
            let end = StepAction::End { pod: pod.name.clone() };
            plan.ops.extend([slow, op.action.clone(), end, op.action.clone()].map(soon));
        } else {
            plan.ops.push(op);
        }
    }
    plan
}

#[test]
#[ignore = "slow"]
fn every_binding_cycle_ends_although_uids_repeat() {
    let sweep = Sweep::one_in(12);
    let one_for_each_name: fn(&str) -> String = |name| format!("uid-{name}");
    let shared_by_two_names: fn(&str) -> String = |name| format!("uid-{}", name.chars().last().unwrap());

    for seed in sweep.select(301..=324) {
        for uid_of in [one_for_each_name, shared_by_two_names] {
            within_deadline(&format!("the end of seed {seed}"), move || {
                let plan = plan_with_reapplied_pods(seed);
                let mut cluster = SimulatedCluster::new(&plan);
                cluster.repeated_uids = Some(uid_of);

                assert_eq!(cluster.run_steps().and_then(|()| cluster.settle()), Ok(()), "seed {seed}");
                assert!(cluster.stats.binds > 0, "seed {seed}");

                // A pod can be retried forever, but no wait at PreBind exceeds the 10 minutes of VolumeBinding.
                for row in &cluster.core.view().binding {
                    assert!(cluster.now - row.since < Duration::from_secs(11 * 60), "seed {seed}: {row:?}");
                }
            });
        }
    }
}
