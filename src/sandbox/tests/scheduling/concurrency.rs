//! Tests that tasks concurrent with the scheduling cycle advance only on command, in any order that the
//! driver chooses.

use schedscope_api::{Duration, Object, Uid};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{START, annotations, frameworks_with_test_plugins, node, pod};
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::tasks::{BackgroundTask, TaskMode};
use schedscope_scheduler::{Scheduler, SchedulerOptions};

use super::fixture::{effects, scheduler_with};

/// Returns a scheduler for the objects in `manifest` whose concurrent tasks advance only on command.
fn scheduler(manifest: &str, gates: &str) -> Scheduler {
    let gates = FeatureGates::parse(gates).unwrap();
    let options =
        SchedulerOptions { task_mode: TaskMode::OnCommand, parallelism: 1, gates, ..Default::default() };
    let profiles = frameworks_with_test_plugins(&Calls::default(), &gates);
    scheduler_with(profiles, options, manifest)
}

fn command(scheduler: &mut Scheduler, command: Command) {
    scheduler.handle(START, Input::Command(command));
}

/// Summarizes bindings, deletions and status patches as a verb and a pod name. Other effects are omitted.
fn cluster_effects(effects: &[Effect]) -> Vec<String> {
    let summary = |effect: &Effect| match &effect.kind {
        EffectKind::Bind { pod, node, .. } => Some(format!("bind {} to {node}", pod.name)),
        EffectKind::DeletePod { pod, .. } => Some(format!("delete {}", pod.name)),
        EffectKind::PatchPodStatus { pod, .. } => Some(format!("patch {}", pod.name)),
        _ => None,
    };
    effects.iter().filter_map(summary).collect()
}

/// Completes all effects successfully.
fn complete(scheduler: &mut Scheduler, effects: Vec<Effect>) {
    for Effect { id, kind } in effects {
        if !matches!(kind, EffectKind::Event(_)) {
            scheduler.handle(START, Input::EffectDone { id, result: Ok(()) });
        }
    }
}

fn binding(name: &str) -> BackgroundTask {
    BackgroundTask::Binding(Uid::from(format!("pod/default/{name}")))
}

fn ready_tasks(scheduler: &Scheduler) -> Vec<BackgroundTask> {
    scheduler.ready_tasks().into_iter().map(|ready| ready.task).collect()
}

#[test]
fn binding_cycles_advance_in_the_order_that_the_driver_chooses() {
    let manifest = node("a", "4") + &pod("one", "1", "", "") + &pod("two", "1", "", "");
    let mut scheduler = scheduler(&manifest, "");
    command(&mut scheduler, Command::ScheduleOne);
    command(&mut scheduler, Command::ScheduleOne);
    assert!(effects(&mut scheduler).is_empty(), "no task advances without a command");
    assert_eq!(ready_tasks(&scheduler), [binding("one"), binding("two")], "tasks are listed in cycle order");
    for name in ["two", "one"] {
        command(&mut scheduler, Command::ResumeTask(binding(name)));
        let cluster_effects = cluster_effects(&effects(&mut scheduler));
        assert_eq!(cluster_effects, [format!("bind {name} to a")]);
    }
    assert!(ready_tasks(&scheduler).is_empty(), "both wait for the result of their call");
}

#[test]
fn waiting_pod_times_out_only_on_a_timeout_input() {
    let waits = annotations(&[("permit-a", "wait=5s")]);
    let mut scheduler = scheduler(&(node("a", "4") + &pod("web", "1", &waits, "")), "");
    command(&mut scheduler, Command::ScheduleOne);
    command(&mut scheduler, Command::ResumeTask(binding("web")));
    let nomination = effects(&mut scheduler);
    assert_eq!(cluster_effects(&nomination), ["patch web"], "the nominated node is patched");
    complete(&mut scheduler, nomination);
    command(&mut scheduler, Command::ResumeTask(binding("web")));
    let late = START + Duration::from_secs(6);
    scheduler.handle(late, Input::Command(Command::Activate(Vec::new())));
    assert!(ready_tasks(&scheduler).is_empty());
    scheduler.handle(late, Input::Timeout);
    let tasks = scheduler.ready_tasks();
    assert_eq!(tasks.len(), 1);
    assert_eq!((tasks[0].since, tasks[0].has_waited), (START + Duration::from_secs(5), true));
}

#[test]
fn victims_are_evicted_one_at_a_time_and_before_bindings() {
    let running = |name: &str| pod(name, "2", "", ", nodeName: a");
    let manifest = node("a", "4") + &running("v1") + &running("v2") + &pod("high", "4", "", ", priority: 10");
    let mut scheduler = scheduler(&manifest, "");
    command(&mut scheduler, Command::ScheduleOne);
    let report = effects(&mut scheduler);
    assert_eq!(cluster_effects(&report), ["patch high"]);
    complete(&mut scheduler, report);
    let preemption = BackgroundTask::Preemption(Uid::from("pod/default/high"));
    for victim in ["v1", "v2"] {
        assert_eq!(ready_tasks(&scheduler), std::slice::from_ref(&preemption));
        command(&mut scheduler, Command::ResumeTask(preemption.clone()));
        let condition = effects(&mut scheduler);
        assert_eq!(cluster_effects(&condition), [format!("patch {victim}")]);
        assert!(ready_tasks(&scheduler).is_empty(), "one victim at a time");
        complete(&mut scheduler, condition);
        let deletion = effects(&mut scheduler);
        assert_eq!(cluster_effects(&deletion), [format!("delete {victim}")]);
        complete(&mut scheduler, deletion);
    }
    assert!(ready_tasks(&scheduler).is_empty(), "the preemption is over");
}

#[test]
fn without_async_preemption_the_cycle_waits_for_its_evictions() {
    let victim = pod("v1", "4", "", ", nodeName: a");
    let manifest = node("a", "4") + &victim + &pod("high", "4", "", ", priority: 10");
    let mut scheduler = scheduler(&manifest, "SchedulerAsyncPreemption=false");
    command(&mut scheduler, Command::ScheduleOne);
    let condition = effects(&mut scheduler);
    assert_eq!(cluster_effects(&condition), ["patch v1"]);
    assert!(scheduler.is_in_cycle() && !scheduler.can_schedule());
    complete(&mut scheduler, condition);
    let deletion = effects(&mut scheduler);
    assert_eq!(cluster_effects(&deletion), ["delete v1"]);
    let key = schedscope_api::NamespacedName::new("default", "v1");
    let victim = scheduler.objects().pods.get(&key).cloned().unwrap();
    scheduler.handle(START, Input::Deleted(Object::Pod(victim)));
    complete(&mut scheduler, deletion);
    assert!(!scheduler.is_in_cycle());
    assert_eq!(
        cluster_effects(&effects(&mut scheduler)),
        ["patch high"],
        "the failed attempt is reported last"
    );
    let high = &scheduler.view().backoff_q[0];
    assert_eq!(high.pod.metadata.name.as_ref(), "high", "the victim was deleted while the pod was in flight");
}
