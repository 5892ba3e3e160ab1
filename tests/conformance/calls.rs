//! Checks the plugin calls of an observed cycle against the trace of the same cycle without an observer.

use std::collections::BTreeSet;

use schedscope_debugger::calls::{CallLog, CallRecorder, CallResult, PluginCall};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::Status;
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::{NodeVerdict, Phase};

use super::explain::{case, cases};
use crate::support::sweep::Sweep;

fn run_cycle(scheduler: &mut Scheduler) {
    scheduler.handle(scheduler.now(), Input::Command(Command::ScheduleOne));
}

fn status(call: &PluginCall) -> Option<&Status> {
    match &call.result {
        CallResult::Status(status) => Some(status),
        _ => None,
    }
}

fn calls_on<'a>(log: &'a CallLog, phase: Phase, method: Method, node: &str) -> Vec<&'a PluginCall> {
    let is_match =
        |call: &&PluginCall| call.method == method && call.node_name().is_some_and(|it| **it == *node);
    log.calls(phase).iter().filter(is_match).collect()
}

fn check_verdicts(log: &CallLog, name: &str) {
    let phases = [
        (Phase::PreFilter, Method::PreFilter),
        (Phase::PostFilter, Method::PostFilter),
        (Phase::PreScore, Method::PreScore),
        (Phase::Reserve, Method::Reserve),
        (Phase::Permit, Method::Permit),
    ];
    for (phase, method) in phases {
        let calls = log.calls(phase).iter().filter(|call| call.method == method);
        let called: Vec<_> =
            calls.map(|call| (call.plugin, status(call).unwrap_or(&Status::SUCCESS).clone())).collect();
        let traced: Vec<_> =
            log.trace.verdicts(phase).iter().map(|it| (Some(it.plugin), it.status.clone())).collect();
        assert_eq!(called, traced, "{name}: {phase}");
    }
}

fn check_filter(log: &CallLog, name: &str) {
    let Some((filter, calls)) = log.trace.filter.as_ref().zip(log.phases.get(&Phase::Filter)) else { return };
    for (node, verdict) in log.trace.nodes().iter().zip(&filter.verdicts) {
        if calls.omitted_nodes.contains(node.name()) {
            continue;
        }
        let calls = calls_on(log, Phase::Filter, Method::Filter, node.name());
        let last = calls.last().map(|call| (call.plugin.unwrap(), status(call).unwrap().code()));
        match verdict {
            NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => {
                assert_eq!(last, Some((status.plugin(), status.code())), "{name}: {}", node.name());
            }
            NodeVerdict::Feasible => {
                let called: BTreeSet<_> = calls.iter().filter_map(|call| call.plugin).collect();
                let active = filter.plugins.iter().copied().filter(|it| !filter.skipped.contains(it));
                assert_eq!(called, active.collect(), "{name}: {}", node.name());
                assert!(
                    calls.iter().all(|call| status(call).unwrap().is_success()),
                    "{name}: {}",
                    node.name()
                );
            }
            // The nominated node and the one that ends a sampled search are evaluated without a verdict.
            NodeVerdict::Excluded | NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated => {}
        }
    }
}

fn check_scores(log: &CallLog, name: &str) {
    let Some(score) = &log.trace.score else { return };
    for scores in &score.scores.plugins {
        assert_eq!(log.counts().n_calls(Method::Score, Some(scores.plugin)), score.nodes.len(), "{name}");
        let traced =
            |node: &str| score.position(node).map(|at| (scores.raw[at], scores.normalized[at])).unwrap();
        for call in log.calls(Phase::Score).iter().filter(|call| call.plugin == Some(scores.plugin)) {
            match &call.result {
                CallResult::Score(raw) => assert_eq!(*raw, traced(call.node_name().unwrap()).0, "{name}"),
                CallResult::Normalized(nodes) => {
                    assert!(
                        nodes.iter().all(|(node, raw, new)| traced(node) == (*raw, *new)),
                        "{name}: {nodes:?}"
                    );
                }
                other => panic!("{name}: {} returned {other:?}", scores.plugin),
            }
        }
    }
}

/// Returns the number of reprieves on the selected candidate.
fn check_reprieves(log: &CallLog, name: &str) -> usize {
    let Some(candidate) = log.trace.preemption().and_then(|it| it.selected_candidate()) else { return 0 };
    let calls = calls_on(log, Phase::PostFilter, Method::Reprieve, &candidate.node_name);
    let called: Vec<_> =
        calls.iter().map(|call| (call.other_pod.as_ref().unwrap().key(), status(call))).collect();
    let traced: Vec<_> =
        candidate.victims.tried.iter().map(|it| (it.pod.pod.key(), it.rejection.as_ref())).collect();
    assert_eq!(called, traced, "{name}");
    called.len()
}

#[test]
#[ignore = "slow"]
fn calls_agree_with_the_trace_in_every_golden_case() {
    let sweep = Sweep::one_in(12);
    let (mut n_reprieves, mut n_passes, mut n_sampled) = (0, 0, 0);
    // The extenders of these cases are answered by the runner, not by the scheduler.
    for (name, files) in sweep.select(cases()).filter(|(_, files)| !files.contains_key("extenders.yaml")) {
        let case = case(&files);
        for key in case.pending() {
            let name = format!("{name} {key}");
            let mut plain = case.scheduler_for(key).unwrap();
            plain.set_tracing(true);
            let mut observed = plain.clone();
            run_cycle(&mut plain);
            let Some(trace) = plain.view().cycle else { continue };
            let recorder = CallRecorder::new(trace);
            recorder.attach(&mut observed);
            run_cycle(&mut observed);
            assert_eq!(observed.digest(), plain.digest(), "{name}");
            let log = recorder.finish().unwrap();
            check_verdicts(&log, &name);
            check_filter(&log, &name);
            check_scores(&log, &name);
            n_reprieves += check_reprieves(&log, &name);
            n_passes += log.calls(Phase::Filter).iter().filter(|call| call.pass.is_some()).count();
            n_sampled += log.phases.values().filter(|phase| !phase.omitted_nodes.is_empty()).count();
        }
    }
    assert!(n_reprieves > 0 && n_passes > 0, "{n_reprieves} {n_passes}");
    assert!(!sweep.is_full() || n_sampled > 0, "no log omits a node");
}
