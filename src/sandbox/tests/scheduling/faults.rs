//! Tests for injected faults: calls that fail, hang or are slow, and a delayed watch.

use schedscope_api::{Duration, Rng};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::{FORMS, FaultChange};
use schedscope_sandbox::run::run_with_observer;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{
    annotations, apply, build, drain, events, node, node_of, pod, pod_of, sandbox, sandbox_with_test_plugins,
};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{FeatureGates, Release};

fn parse(text: &str) -> Result<FaultChange, String> {
    FaultChange::parse(&text.split_whitespace().collect::<Vec<_>>()).map_err(|error| error.to_string())
}

fn fault(sandbox: &mut Sandbox, text: &str) -> String {
    sandbox.edit(&Edit::Fault(parse(text).unwrap())).unwrap().to_string()
}

fn advance(sandbox: &mut Sandbox, seconds: u64) {
    let to = sandbox.now() + Duration::from_secs(seconds);
    sandbox.advance_to(to, |_| true);
}

#[track_caller]
fn run_until_idle(sandbox: &mut Sandbox) {
    let mut steps = 0..5_000;
    let is_complete = run_with_observer(sandbox, Duration::ZERO, &mut |_, _| steps.next().is_some()).unwrap();
    assert!(is_complete, "the run does not end: {:?}", sandbox.faults());
}

fn one_pod() -> Sandbox {
    sandbox(&(node("a", "4") + &pod("web", "3", "", "")))
}

fn preemption() -> Sandbox {
    let victim = pod("batch", "4", "", ", nodeName: a, terminationGracePeriodSeconds: 5");
    sandbox(&(node("a", "4") + &victim + &pod("web", "3", "", ", priority: 100")))
}

#[test]
fn failed_bind_unreserves_and_forgets_the_pod_and_the_retry_succeeds() {
    let web = pod("web", "1", &annotations(&[("reserve-a", "success")]), "");
    let (mut sandbox, calls) = sandbox_with_test_plugins(&(node("a", "4") + &web));
    assert_eq!(fault(&mut sandbox, "bind fail"), "fault injected: the next bind fails");
    sandbox.step_cycle();
    assert_eq!(
        events(&sandbox),
        [
            "FailedScheduling default/web: running Bind plugin \"DefaultBinder\": Internal error occurred: injected"
        ]
    );
    assert!(calls.take().contains(&"plugin default/web Unreserve TestReserveA a".to_owned()));
    let view = sandbox.scheduler().view();
    assert_eq!((view.counts.assigned, view.counts.backoff), (0, 1));
    let unreserved = view.cycle.unwrap().unreserve.clone().unwrap();
    assert_eq!(unreserved[..2], ["TestReserveB", "TestReserveA"]);
    assert!(sandbox.faults().is_empty());
    run_until_idle(&mut sandbox);
    assert_eq!(node_of(&sandbox, "web"), "a");
}

fn one_pod_in_release_with_bind_retries() -> Sandbox {
    let gates = FeatureGates::parse_for(Release::nearest("1.37".parse().unwrap()), "").unwrap();
    let options = SchedulerOptions { gates, ..SchedulerOptions::default() };
    build(&(node("a", "4") + &pod("web", "3", "", "")), None, &Calls::default(), options)
}

#[test]
fn bind_is_retried_three_times_within_one_attempt() {
    let mut sandbox = one_pod_in_release_with_bind_retries();
    fault(&mut sandbox, "bind fail count=3");
    sandbox.step_cycle();
    // client-go's default backoff waits 10, 50 and 250 ms.
    let start = sandbox.now();
    sandbox.advance_to(start + Duration::from_millis(309), |_| true);
    assert_eq!(node_of(&sandbox, "web"), "");
    sandbox.advance_to(start + Duration::from_millis(310), |_| true);
    assert_eq!(events(&sandbox), ["Scheduled default/web: Successfully assigned default/web to a"]);
    assert!(sandbox.faults().is_empty());
}

#[test]
fn bind_fails_after_the_last_retry_or_a_conflict() {
    for text in ["bind fail count=4", "bind fail error=conflict"] {
        let mut sandbox = one_pod_in_release_with_bind_retries();
        fault(&mut sandbox, text);
        run_until_idle(&mut sandbox);
        let events = events(&sandbox);
        assert_eq!(events.len(), 2, "{events:?}");
        assert!(events[0].starts_with("FailedScheduling default/web: running Bind plugin"), "{events:?}");
        assert_eq!(node_of(&sandbox, "web"), "a");
    }
}

#[test]
fn hung_bind_holds_the_capacity_until_the_faults_are_cleared() {
    let mut sandbox = one_pod();
    fault(&mut sandbox, "bind hang");
    sandbox.step_cycle();
    apply(&mut sandbox, &pod("api", "3", "", ""));
    run_until_idle(&mut sandbox);
    advance(&mut sandbox, 3_600);
    assert_eq!(node_of(&sandbox, "web"), "");
    assert!(events(&sandbox)[0].contains("default/api: 0/1 nodes are available: 1 Insufficient cpu"));
    assert_eq!(fault(&mut sandbox, "clear"), "faults cleared");
    assert_eq!(node_of(&sandbox, "web"), "a");
    assert_eq!(fault(&mut sandbox, "clear"), "no faults are active");
}

#[test]
fn slow_bind_completes_after_its_delay() {
    let mut sandbox = one_pod();
    fault(&mut sandbox, "bind slow 10s");
    sandbox.step_cycle();
    advance(&mut sandbox, 9);
    assert_eq!(node_of(&sandbox, "web"), "");
    assert_eq!(sandbox.faults().calls[0].remaining, Some(Duration::from_secs(1)));
    advance(&mut sandbox, 1);
    assert_eq!(node_of(&sandbox, "web"), "a");
}

#[test]
fn a_call_can_be_slow_and_then_fail() {
    let mut sandbox = one_pod();
    fault(&mut sandbox, "bind fail error=conflict");
    fault(&mut sandbox, "bind slow 10s");
    sandbox.step_cycle();
    assert_eq!(events(&sandbox), [""; 0]);
    advance(&mut sandbox, 10);
    assert!(events(&sandbox)[0].ends_with("Operation cannot be fulfilled on pods \"web\": injected"));
}

#[test]
fn fault_affects_only_its_pod_and_only_as_often_as_its_count() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("api", "1", "", "") + &pod("web", "1", "", "")));
    fault(&mut sandbox, "bind fail pod=web count=9");
    run_until_idle(&mut sandbox);
    assert_eq!(sandbox.scheduler().counts().cycles, 11);
    assert_eq!([node_of(&sandbox, "api"), node_of(&sandbox, "web")], ["a", "a"]);
    assert!(!events(&sandbox).iter().any(|event| event.starts_with("FailedScheduling default/api")));
    assert!(fault(&mut sandbox, "bind fail pod=wbe").ends_with("(that pod does not exist yet)"));
}

#[test]
fn failed_eviction_leaves_the_victim_running_until_the_next_attempt() {
    let mut sandbox = preemption();
    fault(&mut sandbox, "evict fail");
    sandbox.step_cycle();
    assert!(!pod_of(&sandbox, "batch").unwrap().is_terminating());
    run_until_idle(&mut sandbox);
    assert_eq!((node_of(&sandbox, "web"), pod_of(&sandbox, "batch")), ("a".to_owned(), None));
}

#[test]
fn api_fault_applies_to_a_status_patch() {
    let mut sandbox = sandbox(&(node("a", "1") + &pod("web", "3", "", "")));
    fault(&mut sandbox, "api fail");
    sandbox.step_cycle();
    assert!(sandbox.faults().is_empty());
    assert_eq!(pod_of(&sandbox, "web").unwrap().condition("PodScheduled"), None);
}

#[test]
fn bind_waits_for_a_slow_status_patch_of_the_same_pod() {
    let mut sandbox = sandbox(&(node("a", "1") + &pod("web", "3", "", "")));
    fault(&mut sandbox, "api slow 30s");
    sandbox.step_cycle();
    apply(&mut sandbox, &node("b", "4"));
    advance(&mut sandbox, 5);
    drain(&mut sandbox);
    let verbs: Vec<&str> = sandbox.faults().calls.iter().map(|call| call.verb).collect();
    assert_eq!(verbs, ["patch", "bind"]);
    advance(&mut sandbox, 25);
    assert_eq!(node_of(&sandbox, "web"), "b");
    assert_eq!(pod_of(&sandbox, "web").unwrap().condition("PodScheduled").unwrap().status, "True");
}

#[test]
fn delayed_watch_makes_the_scheduler_decide_on_stale_state() {
    let mut sandbox = one_pod();
    fault(&mut sandbox, "watch delay 5s");
    sandbox.edit(&Edit::Cordon("a".into())).unwrap();
    sandbox.step_cycle();
    assert_eq!(node_of(&sandbox, "web"), "a", "the scheduler has not observed the cordon");
    let is_confirmed = |it: &Sandbox| it.scheduler().objects().pods.values().all(|pod| pod.is_assigned());
    advance(&mut sandbox, 4);
    assert!(!is_confirmed(&sandbox));
    advance(&mut sandbox, 1);
    assert!(is_confirmed(&sandbox));
}

#[test]
fn shorter_watch_delay_does_not_reorder_events() {
    let mut sandbox = one_pod();
    fault(&mut sandbox, "watch delay 1m");
    sandbox.edit(&Edit::Cordon("a".into())).unwrap();
    fault(&mut sandbox, "watch delay 1s");
    sandbox.edit(&Edit::Uncordon("a".into())).unwrap();
    advance(&mut sandbox, 61);
    assert!(!sandbox.scheduler().objects().node(&"a".into()).unwrap().spec.unschedulable);
}

#[test]
fn restart_of_the_scheduler_cancels_its_hung_calls() {
    let mut sandbox = one_pod();
    fault(&mut sandbox, "bind hang");
    sandbox.step_cycle();
    let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration".to_owned();
    sandbox.edit(&Edit::Configure { source: "config.yaml".to_owned(), text }).unwrap();
    run_until_idle(&mut sandbox);
    assert_eq!(node_of(&sandbox, "web"), "a");
}

#[test]
#[ignore = "slow"]
fn runs_end_under_any_faults_and_the_scheduler_recovers_once_they_are_cleared() {
    for seed in 0..150 {
        let mut rng = Rng::new(seed);
        let mut sandbox = preemption();
        for _ in 0..3 {
            let (form, _) = FORMS[rng.below(FORMS.len() - 1)];
            let count =
                if form.starts_with("watch") { "" } else { ["", "count=3", "count=all"][rng.below(3)] };
            fault(&mut sandbox, &format!("{form} {count}"));
        }
        run_until_idle(&mut sandbox);
        fault(&mut sandbox, "clear");
        advance(&mut sandbox, 400);
        run_until_idle(&mut sandbox);
        assert_eq!(node_of(&sandbox, "web"), "a", "seed {seed}");
        assert_eq!(sandbox.scheduler().view().counts.assigned, 1, "seed {seed}");
        assert!(
            !sandbox.scheduler().is_in_cycle() && !sandbox.scheduler().has_background_work(),
            "seed {seed}"
        );
    }
}

#[test]
fn faults_are_formatted_as_they_are_parsed() {
    let with_options = ["evict fail error=notfound pod=shop/web count=2", "api hang count=all"];
    for text in FORMS.map(|(form, _)| form).into_iter().chain(with_options) {
        assert_eq!(parse(text).unwrap().to_string(), text);
    }
}

#[test]
fn syntax_errors_name_the_argument() {
    for (text, message) in [
        ("bind", "expected bind|evict|api"),
        ("watch fail", "watch delay DURATION"),
        ("bind slow 0s", "\"0s\" is not a duration"),
        ("watch delay 400d", "\"400d\" is not a duration"),
        ("bind fail count=0", "invalid count \"0\""),
        ("bind fail pod=", "invalid pod \"\""),
        ("bind fail error=teapot", "unknown error \"teapot\""),
        ("bind hang error=conflict", "unexpected \"error=conflict\""),
    ] {
        let error = parse(text).unwrap_err();
        assert!(error.contains(message), "{text}: {error}");
    }
}
