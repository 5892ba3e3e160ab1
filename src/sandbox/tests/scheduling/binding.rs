//! Tests for Reserve, Permit, PreBind, Bind and PostBind, with plugins that wait, fail or are slow.

use schedscope_api::{Duration, NamespacedName, Object, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{
    START, annotations, drain, events, frameworks, node, node_of, pod, pod_of, sandbox_with_test_plugins,
};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason, EffectKind};
use schedscope_scheduler::input::{Command, Input};

use super::fixture::{effects, scheduler_with};

fn advance(sandbox: &mut Sandbox, seconds: u64) {
    let to = sandbox.now() + Duration::from_secs(seconds);
    sandbox.advance_to(to, |_| true);
}

fn one_pod(pairs: &[(&str, &str)]) -> (Sandbox, Calls) {
    sandbox_with_test_plugins(&(node("a", "4") + &pod("web", "1", &annotations(pairs), "")))
}

#[test]
fn rejection_at_reserve_unreserves_every_plugin_in_reverse_order() {
    let (mut sandbox, calls) = one_pod(&[("reserve-a", "unschedulable,success")]);
    sandbox.step_cycle();
    assert_eq!(
        calls.take(),
        [
            "plugin default/web Reserve TestReserveA a: unschedulable",
            "plugin default/web Unreserve TestReserveB a",
            "plugin default/web Unreserve TestReserveA a",
        ]
    );
    assert_eq!(
        events(&sandbox),
        ["FailedScheduling default/web: 0/1 nodes are available: 1 TestReserveA says unschedulable."]
    );
    let view = sandbox.scheduler().view();
    assert_eq!(view.counts.assigned, 0, "the assumed pod is removed from the cache");
    assert_eq!(view.unschedulable_pods[0].unschedulable_plugins, ["TestReserveA".into()]);
}

#[test]
fn a_pod_waits_at_permit_until_every_plugin_allows_it() {
    let (mut sandbox, _) = one_pod(&[("permit-a", "wait=60s"), ("permit-b", "wait=60s")]);
    sandbox.step_cycle();
    let view = sandbox.scheduler().view();
    assert_eq!((view.counts.waiting, view.counts.assigned), (1, 1), "a waiting pod stays assumed");
    assert_eq!(node_of(&sandbox, "web"), "");
    assert_eq!(pod_of(&sandbox, "web").unwrap().status.nominated_node_name.as_ref(), "a");
    let uid = view.waiting[0].pod.uid().clone();
    for plugin in ["TestPermitA", "TestPermitB"] {
        assert_eq!(node_of(&sandbox, "web"), "");
        let command = Command::AllowWaitingPod { uid: uid.clone(), plugin: plugin.to_owned() };
        sandbox.input(Input::Command(command));
    }
    assert_eq!(node_of(&sandbox, "web"), "a");
}

#[test]
fn permit_timeout_rejects_the_pod_with_plugin_and_duration() {
    let (mut sandbox, _) = one_pod(&[("permit-a", "wait=10s,success")]);
    sandbox.step_cycle();
    advance(&mut sandbox, 11);
    assert_eq!(
        events(&sandbox),
        [
            "FailedScheduling default/web: 0/1 nodes are available: 1 rejected due to timeout after waiting 10s at \
             plugin TestPermitA."
        ]
    );
    assert_eq!(
        pod_of(&sandbox, "web").unwrap().status.nominated_node_name.as_ref(),
        "",
        "the nomination is cleared"
    );
}

#[test]
fn deleting_a_waiting_pod_releases_its_reservation() {
    let (mut sandbox, _) = one_pod(&[("permit-a", "wait=60s")]);
    sandbox.step_cycle();
    sandbox.edit(&Edit::DeletePod(NamespacedName::new("default", "web"))).unwrap();
    let view = sandbox.scheduler().view();
    assert_eq!((view.counts.waiting, view.counts.assigned), (0, 0));
}

#[test]
fn slow_pre_bind_does_not_block_the_next_cycle() {
    let slow = pod("slow", "1", &annotations(&[("prebind", "slow=5s")]), ", priority: 5");
    let (mut sandbox, calls) =
        sandbox_with_test_plugins(&(node("a", "4") + &slow + &pod("web", "1", "", "")));
    drain(&mut sandbox);
    assert_eq!((node_of(&sandbox, "slow"), node_of(&sandbox, "web")), (String::new(), "a".to_owned()));
    advance(&mut sandbox, 5);
    assert_eq!(node_of(&sandbox, "slow"), "a");
    assert_eq!(
        calls.take().iter().filter(|line| line.contains(" PreBind ")).collect::<Vec<_>>(),
        [
            "plugin default/slow PreBind TestPreBind a: slow=5s",
            "plugin default/slow PreBind TestPreBind a: success"
        ]
    );
}

#[test]
fn an_error_in_pre_bind_names_the_plugin_and_backs_off_as_an_error() {
    let (mut sandbox, _) = one_pod(&[("prebind", "error,success")]);
    sandbox.step_cycle();
    assert_eq!(
        events(&sandbox),
        ["FailedScheduling default/web: running PreBind plugin \"TestPreBind\": TestPreBind says error"]
    );
    assert!(sandbox.scheduler().view().backoff_q[0].is_error_backoff);
    advance(&mut sandbox, 3);
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "web"), "a");
}

/// Returns a scheduler without a sandbox, so that the test controls the result of each effect.
fn standalone_scheduler(manifest: &str) -> Scheduler {
    scheduler_with(
        frameworks(None, &Calls::default(), &FeatureGates::default()),
        Default::default(),
        manifest,
    )
}

#[test]
fn a_bound_pod_stays_assumed_until_the_watch_reports_it() {
    let mut scheduler = standalone_scheduler(&(node("a", "4") + &pod("web", "3", "", "")));
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let effect = scheduler.poll_effect().expect("a binding");
    assert!(matches!(&effect.kind, EffectKind::Bind { node, .. } if node.as_ref() == "a"));
    scheduler.handle(START, Input::EffectDone { id: effect.id, result: Ok(()) });
    assert!(
        matches!(scheduler.poll_effect().unwrap().kind, EffectKind::Event(event) if event.reason == "Scheduled")
    );
    assert_eq!(scheduler.view().counts.assigned, 1);
    let key = NamespacedName::new("default", "web");
    let old = scheduler.objects().pods.get(&key).cloned().unwrap();
    assert!(!old.is_assigned(), "the stored pod changes only on a watch event");
    let mut new = (*old).clone();
    new.spec.node_name = "a".into();
    scheduler.handle(START, Input::Updated { old: Object::Pod(old), new: Object::from(new) });
    assert_eq!(scheduler.view().counts.assigned, 1);
}

#[test]
fn failed_binding_forgets_the_pod_and_retries_after_the_error_backoff() {
    let mut scheduler = standalone_scheduler(&(node("a", "4") + &pod("web", "3", "", "")));
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let effect = scheduler.poll_effect().expect("a binding");
    let failure = ApiFailure { reason: ApiFailureReason::Conflict, message: "already bound".to_owned() };
    scheduler.handle(START, Input::EffectDone { id: effect.id, result: Err(failure) });
    let view = scheduler.view();
    assert_eq!(view.counts.assigned, 0);
    assert!(view.backoff_q[0].is_error_backoff);
    let EffectKind::Event(event) = scheduler.poll_effect().unwrap().kind else {
        panic!("the event comes first")
    };
    assert_eq!(event.note, "running Bind plugin \"DefaultBinder\": already bound");
    let EffectKind::PatchPodStatus { condition: Some(condition), .. } = scheduler.poll_effect().unwrap().kind
    else {
        panic!("then the condition")
    };
    assert_eq!(condition.reason, "SchedulerError");
    assert_eq!(scheduler.poll_effect(), None);
    assert!(!scheduler.can_schedule(), "an error backoff is never skipped");
    let until = scheduler.poll_timeout().expect("the end of the backoff");
    scheduler.handle(until, Input::Timeout);
    assert!(scheduler.can_schedule());
}

#[test]
fn bindings_may_complete_in_any_order() {
    let mut scheduler =
        standalone_scheduler(&(node("a", "4") + &pod("one", "1", "", "") + &pod("two", "1", "", "")));
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let first = scheduler.poll_effect().expect("a binding");
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let second = scheduler.poll_effect().expect("another binding");
    assert_eq!(scheduler.view().counts.binding, 2);
    for effect in [second, first] {
        scheduler.handle(START, Input::EffectDone { id: effect.id, result: Ok(()) });
        effects(&mut scheduler);
    }
    assert_eq!(scheduler.view().counts.bound, 2);
}

#[test]
fn manual_allow_applies_to_every_pending_permit_plugin() {
    let (mut sandbox, _) = one_pod(&[("permit-a", "wait=60s"), ("permit-b", "wait=90s")]);
    sandbox.step_cycle();
    let outcome = sandbox.edit(&Edit::Allow(NamespacedName::new("default", "web"))).unwrap();
    assert_eq!(outcome.to_string(), "pod default/web was allowed on behalf of TestPermitA, TestPermitB");
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "web"), "a");
    let again = sandbox.edit(&Edit::Allow(NamespacedName::new("default", "web")));
    assert_eq!(
        again.unwrap_err().to_string(),
        "pod default/web is not waiting at Permit: there is nothing to allow or reject"
    );
}

#[test]
fn manual_reject_is_attributed_to_the_first_pending_permit_plugin() {
    let (mut sandbox, _) = one_pod(&[("permit-a", "wait=60s")]);
    sandbox.step_cycle();
    sandbox.edit(&Edit::Reject(NamespacedName::new("default", "web"))).unwrap();
    assert_eq!(
        events(&sandbox),
        ["FailedScheduling default/web: 0/1 nodes are available: 1 rejected by hand."]
    );
    let view = sandbox.scheduler().view();
    assert_eq!(view.unschedulable_pods[0].unschedulable_plugins, [Str::from("TestPermitA")]);
    assert_eq!((view.counts.waiting, view.counts.assigned), (0, 0), "the reservation is released");
}
