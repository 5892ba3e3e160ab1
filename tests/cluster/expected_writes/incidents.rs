//! Incidents in the middle of a random session, on a slow connection. All checks of the writes apply throughout.

use std::time::{Duration, Instant};

use super::{ARM, LEASE_DURATION, Operator, seeds, start_cluster};
use crate::cluster::arming::{holder, kube_scheduler};
use crate::cluster::harness::is_bound;
use crate::support::pty::state;
use crate::support::wait::{holds_within, pause, wait_for};

/// The number of random actions before and after an incident.
const N_ACTIONS: usize = 25;
const LATENCY: Duration = Duration::from_millis(75);
const LEASE: &str = "kube-scheduler";

/// Runs an incident, which starts with an armed and running scheduler whose queue is empty.
fn between_random_actions(flags: &[&str], incident: impl FnOnce(&mut Operator<'_>)) {
    let cluster = start_cluster();
    let mut operator = Operator::start(&cluster, seeds()[0], flags);
    (0..N_ACTIONS).for_each(|_| operator.act_at_random());
    run_until_idle(&mut operator);

    operator.proxy.set_delay(LATENCY);
    incident(&mut operator);
    operator.proxy.set_delay(Duration::ZERO);

    run_until_idle(&mut operator);
    (0..N_ACTIONS).for_each(|_| operator.act_at_random());
    operator.quit();
}

fn run_until_idle(operator: &mut Operator<'_>) {
    operator.enter("branch 0");
    operator.enter("confirm off");
    operator.enter("break delete all");
    if operator.has_plan() {
        operator.act(Operator::accept);
    }

    if !operator.header().is_armed {
        // A rival that has exited may not have released the Lease.
        operator.request_arming();
        operator.terminal.send(":run\r");
        operator.actions.push(ARM.to_owned());
        wait_for("the session to be armed", || operator.header().is_armed);
    }

    let sentinel = create_pod(operator);
    operator.enter("run");
    wait_for("the last pod in the queue to be bound", || {
        // A cycle that was stepped asks before it evicts.
        if operator.has_plan() {
            operator.act(Operator::accept);
        }
        is_bound(operator.cluster, &sentinel)
    });
}

fn create_pod(operator: &mut Operator<'_>) -> String {
    operator.create_small_pod()
}

fn create_preemptor(operator: &mut Operator<'_>) -> String {
    let name = operator.name_workload();
    operator.create_preemptor(&name);
    name
}

/// Creates a workload while decisions require confirmation, and waits for its plan.
fn wait_for_plan(operator: &mut Operator<'_>, create: fn(&mut Operator<'_>) -> String) -> String {
    operator.enter("confirm on");
    let name = create(operator);
    operator.enter("run");

    loop {
        let prompt = operator.review();
        operator.terminal.escape();
        if prompt.split([' ', '/', '?']).any(|word| word == name) {
            return name;
        }
        operator.act(Operator::accept);
    }
}

fn wait_until_stopped(operator: &Operator<'_>) {
    wait_for("the process to stop", || state(operator.terminal.pid()) == Some('T'));
}

/// Stops the process, and gives it work for when it continues.
fn stop_with_backlog(operator: &mut Operator<'_>) -> String {
    operator.terminal.signal("STOP");
    wait_until_stopped(operator);

    create_preemptor(operator);
    let pods: Vec<String> = (0..30).map(|_| create_pod(operator)).collect();
    pods[0].clone()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_process_that_was_stopped_renews_its_lease_before_it_writes() {
    between_random_actions(&[], |operator| {
        stop_with_backlog(operator);
        // Real time: the Lease has to run out.
        pause(LEASE_DURATION);

        // A renewal that was in flight has timed out, which ends the leadership. Otherwise scheduling continues.
        let pod = create_pod(operator);
        operator.terminal.signal("CONT");
        wait_for("the session to continue", || {
            is_bound(operator.cluster, &pod) || operator.terminal.text().contains("observes only")
        });
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_process_that_was_stopped_writes_nothing_after_a_rival_has_taken_over() {
    between_random_actions(&[], |operator| {
        let mut rival = kube_scheduler(operator.cluster);
        let pod = stop_with_backlog(operator);
        wait_for("the rival to take over", || is_bound(operator.cluster, &pod));

        // This pod is still Pending when the process has caught up with the cluster.
        let too_large = operator.name_workload();
        operator.cluster.create_pod(&too_large, "default-scheduler", "64");
        operator.terminal.signal("CONT");
        operator.terminal.wait_text("observes only");

        wait_for("the rival to finish the backlog", || {
            operator.cluster.pod(&too_large).unwrap().to_string().contains("Unschedulable")
        });
        rival.end();
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn ctrl_z_gives_up_the_lease() {
    between_random_actions(&[], |operator| {
        operator.terminal.send("\x1a");
        wait_until_stopped(operator);
        operator.require(holder(operator.cluster, LEASE).is_none(), "a suspended process holds the Lease");

        create_preemptor(operator);
        operator.terminal.signal("CONT");
        operator.terminal.wait_text("disarmed, because the console was suspended");
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_frozen_terminal_does_not_keep_a_rival_out() {
    between_random_actions(&["--operator-timeout=15s"], |operator| {
        let mut rival = kube_scheduler(operator.cluster);
        operator.enter("pause");

        operator.terminal.hold(true);
        for _ in 0..50 {
            operator.terminal.send("\x0c");
            // Real time: each redraw needs a frame of its own, until the terminal's buffer is full.
            pause(Duration::from_millis(50));
        }
        let pod = create_pod(operator);
        wait_for("the rival to take over", || is_bound(operator.cluster, &pod));

        operator.terminal.hold(false);
        operator.terminal.wait_text("observes only");
        rival.end();
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_paused_standby_lets_a_rival_restart() {
    between_random_actions(&[], |operator| {
        operator.enter("disarm");
        let mut rival = kube_scheduler(operator.cluster);
        let pod = create_pod(operator);
        wait_for("the rival to take over", || is_bound(operator.cluster, &pod));
        operator.request_arming();
        operator.terminal.wait_text("standing by");

        rival.end();
        wait_for("the standby to find the Lease free", || {
            operator.require(!operator.header().is_armed, "a paused standby has acquired the Lease");
            operator.terminal.text().contains("Lease free")
        });

        let mut rival = kube_scheduler(operator.cluster);
        let pod = create_pod(operator);
        wait_for("the rival to lead again", || is_bound(operator.cluster, &pod));

        operator.enter("run");
        rival.end();
        wait_for("the running standby to take over", || operator.header().is_armed);
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn no_plan_is_accepted_while_the_connection_is_cut() {
    between_random_actions(&[], |operator| {
        wait_for_plan(operator, create_pod);
        operator.review();

        operator.proxy.set_offline(true);
        operator.terminal.wait_text("stale");
        operator.terminal.send("y").escape().wait_text("Disarmed, because the Lease was lost");
        operator.check_writes();

        operator.proxy.set_offline(false);
        operator.terminal.wait_gone("stale");
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_declined_plan_is_not_carried_out_after_the_connection_was_cut() {
    between_random_actions(&[], |operator| {
        let preemptor = wait_for_plan(operator, create_preemptor);
        operator.proxy.set_offline(true);
        operator.act(Operator::decline);
        operator.terminal.wait_text("observes only");

        operator.proxy.set_offline(false);
        operator.terminal.wait_gone("stale");
        run_until_idle(operator);
        wait_for("the condition to report the protection", || {
            operator.check_writes();
            operator
                .cluster
                .pod(&format!("{preemptor}-victim"))
                .unwrap()
                .to_string()
                .contains("ProtectedByOperator")
        });
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_key_for_one_plan_does_not_accept_its_replacement() {
    between_random_actions(&[], |operator| {
        for create in [create_preemptor, create_pod] {
            let replaced = wait_for_plan(operator, create_pod);
            let replacement = create(operator);
            operator.review();

            // Real time: after a second, the key is an answer to the new plan.
            let start = Instant::now();
            operator.cluster.delete_pod(&replaced);
            wait_for("the plan to be replaced", || {
                operator.prompt().contains(&format!("default/{replacement}"))
            });
            let prompt = operator.prompt();
            let key = if prompt.contains("evict ") { "E" } else { "y" };
            operator.terminal.send(key).escape().wait_gone("? \u{b7} waiting");
            if start.elapsed() >= Duration::from_secs(1) {
                operator.expected.accepted += &prompt;
            }

            // A wrong write needs time to arrive, and would be expected once confirmation is off.
            holds_within(Duration::from_secs(1), || is_bound(operator.cluster, &replacement));
            operator.enter("run");
            run_until_idle(operator);
        }
    });
}
