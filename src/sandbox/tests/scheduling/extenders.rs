//! Tests for extender calls as effects: a cycle suspends until the response arrives and then resumes.

use schedscope_api::Duration;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{START, frameworks, node, pod};
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse, ExtenderVerb};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::{Scheduler, SchedulerOptions};

use super::fixture::scheduler_with;

fn extender(verbs: [&str; 4], ignorable: bool) -> Extender {
    let [filter, prioritize, preempt, bind] = verbs.map(Into::into);
    Extender {
        url_prefix: "http://alpha.example.com/ext".into(),
        filter_verb: filter,
        prioritize_verb: prioritize,
        preempt_verb: preempt,
        bind_verb: bind,
        weight: 1,
        node_cache_capable: true,
        ignorable,
        http_timeout: Duration::from_secs(5),
        ..Extender::default()
    }
}

fn scheduler(extenders: Vec<Extender>, manifest: &str) -> Scheduler {
    let options = SchedulerOptions { extenders, ..SchedulerOptions::default() };
    scheduler_with(frameworks(None, &Calls::default(), &FeatureGates::default()), options, manifest)
}

/// Starts a cycle with one extender, and returns the scheduler and the calls that it waits for.
fn start_cycle(extender: Extender, manifest: &str) -> (Scheduler, Vec<(Effect, ExtenderVerb, String)>) {
    let mut scheduler = scheduler(vec![extender], manifest);
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let pending = calls(&mut scheduler);
    (scheduler, pending)
}

/// Drains the effects and returns the extender calls with their verbs and bodies.
fn calls(scheduler: &mut Scheduler) -> Vec<(Effect, ExtenderVerb, String)> {
    std::iter::from_fn(|| scheduler.poll_effect())
        .filter_map(|effect| match &effect.kind {
            EffectKind::CallExtender(call) => Some((effect.clone(), call.verb, call.body.clone())),
            _ => None,
        })
        .collect()
}

fn respond(scheduler: &mut Scheduler, effect: &Effect, body: &str) {
    let answer = ExtenderResponse::Http { status: 200, body: body.to_owned() };
    scheduler.handle(START, Input::ExtenderResponded { id: effect.id, answer });
}

#[test]
fn filter_and_prioritize_are_called_in_order_and_select_the_node() {
    let manifest = node("a", "4") + &node("b", "4") + &node("c", "4") + &pod("web", "1", "", "");
    let (mut scheduler, pending) = start_cycle(extender(["filter", "prioritize", "", ""], false), &manifest);
    let [(filter, ExtenderVerb::Filter, body)] = pending.as_slice() else { panic!("{pending:?}") };
    assert!(body.contains(r#""NodeNames":["a","b","c"]"#), "{body}");
    assert!(!scheduler.can_schedule(), "the cycle waits for the response");
    respond(&mut scheduler, filter, r#"{"NodeNames":["a","c"],"FailedNodes":{"b":"too hot"}}"#);
    let pending = calls(&mut scheduler);
    let [(prioritize, ExtenderVerb::Prioritize, body)] = pending.as_slice() else { panic!("{pending:?}") };
    assert!(body.contains(r#""NodeNames":["a","c"]"#), "{body}");
    respond(&mut scheduler, prioritize, r#"[{"Host":"c","Score":7}]"#);
    let bound = std::iter::from_fn(|| scheduler.poll_effect()).find_map(|effect| match effect.kind {
        EffectKind::Bind { node, .. } => Some(node),
        _ => None,
    });
    assert_eq!(bound.as_deref(), Some("c"));
    let trace = scheduler.view().cycle.unwrap();
    let scores = trace.score.as_ref().unwrap().of_plugin("Extender").unwrap();
    assert_eq!([scores.weighted(0), scores.weighted(1)], [Some(0), Some(70)], "a score counts ten times");
}

#[test]
fn extender_rejection_is_in_the_message_and_attributed_to_extender() {
    let manifest = node("a", "4") + &pod("web", "1", "", "");
    let (mut scheduler, pending) = start_cycle(extender(["filter", "", "", ""], false), &manifest);
    let body = r#"{"NodeNames":[],"FailedAndUnresolvableNodes":{"a":"too hot"}}"#;
    respond(&mut scheduler, &pending[0].0, body);
    let view = scheduler.view();
    let CycleOutcome::Unschedulable { message, .. } = &view.cycle.as_ref().unwrap().outcome else { panic!() };
    assert!(message.starts_with("0/1 nodes are available: 1 too hot."), "{message}");
    assert_eq!(view.unschedulable_pods[0].unschedulable_plugins, ["Extender".into()]);
}

#[test]
fn extender_error_fails_the_cycle_unless_ignorable() {
    let manifest = node("a", "4") + &pod("web", "1", "", "");
    for ignorable in [false, true] {
        let (mut scheduler, pending) = start_cycle(extender(["filter", "", "", ""], ignorable), &manifest);
        let failed = ExtenderResponse::Http { status: 500, body: String::new() };
        scheduler.handle(START, Input::ExtenderResponded { id: pending[0].0.id, answer: failed });
        let outcome = scheduler.view().cycle.unwrap().outcome.clone();
        if ignorable {
            assert!(matches!(outcome, CycleOutcome::Binding { .. }), "{outcome:?}");
        } else {
            let message =
                "failed filter with extender at URL http://alpha.example.com/ext/filter, code 500".to_owned();
            assert_eq!(
                outcome,
                CycleOutcome::Error { message, then: schedscope_scheduler::trace::AfterFailure::Requeued }
            );
        }
    }
}

#[test]
fn extender_can_replace_the_default_binder() {
    let manifest = node("a", "4") + &pod("web", "1", "", "");
    let (mut scheduler, pending) = start_cycle(extender(["", "", "", "bind"], false), &manifest);
    let [(bind, ExtenderVerb::Bind, body)] = pending.as_slice() else { panic!("{pending:?}") };
    assert!(body.contains(r#""Node":"a""#), "{body}");
    respond(&mut scheduler, bind, "{}");
    assert_eq!(scheduler.view().counts.bound, 1);
}

#[test]
fn stepping_waits_for_the_response_of_each_extender() {
    let manifest = node("a", "4") + &node("b", "4") + &pod("web", "1", "", "");
    let two = vec![extender(["filter", "", "", ""], false), extender(["filter", "", "", ""], false)];
    let mut scheduler = scheduler(two, &manifest);
    for _ in 0..3 {
        scheduler.handle(START, Input::Command(Command::NextPhase));
    }
    for body in [r#"{"NodeNames":["a","b"]}"#, r#"{"NodeNames":["b"]}"#] {
        let pending = calls(&mut scheduler);
        assert_eq!(pending.len(), 1);
        scheduler.handle(START, Input::Command(Command::NextPhase));
        assert!(calls(&mut scheduler).is_empty(), "a step does nothing until the response arrives");
        respond(&mut scheduler, &pending[0].0, body);
    }
    let trace = scheduler.view().cycle.unwrap();
    assert_eq!(trace.filter.as_ref().unwrap().n_feasible(), 1);
    assert_eq!(trace.phases.next(), Some(schedscope_scheduler::trace::Phase::Select));
}

#[test]
fn nominated_node_is_sent_alone_first_and_all_nodes_if_it_fails() {
    let pod = pod("web", "1", "", "").replace("---\n", "status: {nominatedNodeName: b}\n---\n");
    let manifest = node("a", "4") + &node("b", "4") + &pod;
    let nodes = |body: &str| {
        let body: serde_json::Value = serde_json::from_str(body).unwrap();
        body["NodeNames"].to_string()
    };
    let first_call = |scheduler: &mut Scheduler| {
        scheduler.handle(START, Input::Command(Command::ScheduleOne));
        let pending = calls(scheduler);
        let [(effect, ExtenderVerb::Filter, body)] = pending.as_slice() else { panic!("{pending:?}") };
        assert_eq!(nodes(body), r#"["b"]"#);
        effect.clone()
    };

    let mut passes = scheduler(vec![extender(["filter", "", "", ""], false)], &manifest);
    let first = first_call(&mut passes);
    respond(&mut passes, &first, r#"{"NodeNames":["b"]}"#);
    assert!(calls(&mut passes).is_empty());
    assert_eq!(passes.view().cycle.unwrap().selection.as_ref().unwrap().host.as_ref(), "b");

    // An error in the call for the nominated node is ignored.
    let mut fails = scheduler(vec![extender(["filter", "", "", ""], false)], &manifest);
    let first = first_call(&mut fails);
    let failed = ExtenderResponse::Failed("no connection".to_owned());
    fails.handle(START, Input::ExtenderResponded { id: first.id, answer: failed });
    let pending = calls(&mut fails);
    let [(second, ExtenderVerb::Filter, body)] = pending.as_slice() else { panic!("{pending:?}") };
    assert_eq!(nodes(body), r#"["a","b"]"#);
    respond(&mut fails, second, r#"{"NodeNames":["a"]}"#);
    assert_eq!(fails.view().cycle.unwrap().selection.as_ref().unwrap().host.as_ref(), "a");
}

#[test]
fn extender_can_report_nodes_that_were_not_in_the_request() {
    let manifest = node("a", "4") + &node("small", "1") + &pod("web", "2", "", "");
    let (mut scheduler, pending) = start_cycle(extender(["filter", "", "", ""], false), &manifest);
    let body = r#"{"NodeNames":[],"FailedNodes":{"small":"not mine","x":"gone"}}"#;
    respond(&mut scheduler, &pending[0].0, body);
    let trace = scheduler.view().cycle.unwrap();
    let CycleOutcome::Unschedulable { message, .. } = &trace.outcome else { panic!("{:?}", trace.outcome) };
    // Node a was dropped without a reason.
    assert!(message.starts_with("0/2 nodes are available: 1 gone, 1 not mine."), "{message}");
    let rejections = &trace.filter.as_ref().unwrap().by_extenders;
    assert_eq!(rejections.keys().map(AsRef::as_ref).collect::<Vec<&str>>(), ["small", "x"]);
}
