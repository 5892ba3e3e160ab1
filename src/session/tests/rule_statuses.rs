//! Tests for rules that return a status. The messages are those of kube-scheduler's framework for each code.

use schedscope_api::Duration;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, RuleChange, command_words};
use schedscope_sandbox::testkit::sandboxes::{apply, events, node, node_of, pod, sandbox};

fn rule(arguments: &str) -> Edit {
    Edit::Rule(RuleChange::parse(&command_words(&format!("rule {arguments}"))[1..]).unwrap())
}

fn advance(sandbox: &mut Sandbox, by: Duration) {
    sandbox.advance_to(sandbox.now() + by, |_| false);
}

/// Returns a sandbox with two nodes, after one cycle of the pod `web`.
fn after_cycle_with(arguments: &str) -> Sandbox {
    let mut sandbox = sandbox(&[node("a", "4"), node("b", "8"), pod("web", "1", "", "")].concat());
    sandbox.edit(&rule(arguments)).unwrap();
    sandbox.step_cycle();
    sandbox
}

#[test]
fn status_of_a_rule_reaches_the_framework_at_every_point() {
    for (arguments, message) in [
        ("preFilter R false", "0/2 nodes are available: pod didn't satisfy rule R."),
        ("preFilter R 'Wait'", "running PreFilter plugin \"R\": rule R returned Wait"),
        ("filter R 'Unschedulable: too hot'", "0/2 nodes are available: 2 too hot."),
        ("filter R 'Error: down'", "running \"R\" filter plugin: down"),
        ("preScore R 'Unschedulable: no'", "running PreScore plugin \"R\": no"),
        ("score R node.metadata.name == 'a' ? dyn('Error: down') : 5", "plugin \"R\" failed with: down"),
        (
            "reserve R node.metadata.name == 'b' ? 'Pending: later' : 'Success'",
            "0/1 nodes are available: 1 later.",
        ),
        ("reserve R 'Error: down'", "running Reserve plugin \"R\": down"),
        ("PERMIT R false", "0/1 nodes are available: 1 node(s) didn't satisfy rule R."),
        ("permit R 'Skip'", "running Permit plugin \"R\""),
        (
            "preBindPreFlight R 'Unschedulable'",
            "PreBindPreFlight R returned \"Unschedulable\", which is unsupported",
        ),
        ("prebind R 'Error: on ' + node.metadata.name", "running PreBind plugin \"R\": on b"),
        ("bind R 'Error: down'", "running Bind plugin \"R\": down"),
        ("permit R pod.metadata.name", "\"web\" is not a status"),
    ] {
        let sandbox = after_cycle_with(arguments);
        assert_eq!(node_of(&sandbox, "web"), "", "{arguments}");
        assert!(events(&sandbox).concat().contains(message), "{arguments}: {:?}", events(&sandbox));
    }
}

#[test]
fn rule_that_is_true_changes_nothing() {
    for point in
        ["preEnqueue", "preFilter", "preScore", "reserve", "permit", "preBindPreFlight", "preBind", "bind"]
    {
        assert_eq!(node_of(&after_cycle_with(&format!("{point} R true")), "web"), "b", "{point}");
    }
}

#[test]
fn pre_enqueue_rule_gates_the_pod() {
    let view = after_cycle_with("preEnqueue R false").scheduler().view();
    assert_eq!(view.unschedulable_pods[0].gated_by.as_deref(), Some("R"));
}

#[test]
fn post_filter_rule_runs_if_preemption_does_not_help() {
    let mut sandbox = after_cycle_with("postFilter R 'Unschedulable: no spare node'");
    sandbox.edit(&rule("filter None false")).unwrap();
    apply(&mut sandbox, &pod("api", "1", "", ""));
    sandbox.step_cycle();
    assert!(events(&sandbox).concat().contains("no spare node"), "{:?}", events(&sandbox));
}

#[test]
fn wait_at_permit_ends_with_its_timeout() {
    let mut sandbox = after_cycle_with("permit R 'Wait 30s'");
    advance(&mut sandbox, Duration::from_secs(29));
    assert_eq!(sandbox.scheduler().view().waiting.len(), 1);

    advance(&mut sandbox, Duration::from_secs(2));
    assert!(events(&sandbox).concat().contains("rejected due to timeout after waiting 30s at plugin R"));
}

#[test]
fn slow_pre_bind_returns_its_status_after_the_duration_also_in_a_restored_scheduler() {
    for (status, node) in [("Wait 10s", "b"), ("Error after 10s", "")] {
        let mut sandbox = after_cycle_with(&format!("preBind R '{status}'"));
        advance(&mut sandbox, Duration::from_secs(9));
        assert_eq!(sandbox.scheduler().view().binding.len(), 1, "{status}");

        let scheduler = sandbox.scheduler();
        let restored = scheduler.restore(&scheduler.save().unwrap()).unwrap();
        assert_eq!(restored.digest(), scheduler.digest(), "{status}");
        *sandbox.scheduler_mut() = restored;

        advance(&mut sandbox, Duration::from_millis(1_100));
        assert_eq!(sandbox.scheduler().view().binding.len(), 0, "{status}");
        assert_eq!(node_of(&sandbox, "web"), node, "{status}");
    }
}

#[test]
fn calls_makes_the_first_attempts_fail_and_a_clone_counts_on_its_own() {
    for arguments in [
        "preFilter R calls < 2 ? 'Error' : 'Success'",
        "filter R calls < 2 ? 'Error' : 'Success'",
        "score R calls < 2 ? dyn('Error') : 0",
        "reserve R calls < 2 ? 'Error' : 'Success'",
        "preBind R calls < 2 ? 'Error' : 'Success'",
        "bind R calls < 2 ? 'Error' : 'Skip'",
    ] {
        let first = after_cycle_with(arguments);
        for mut sandbox in [first.clone(), first] {
            for _ in 0..3 {
                advance(&mut sandbox, Duration::from_secs(10));
                sandbox.step_cycle();
            }
            let counts = sandbox.scheduler().counts();
            assert_eq!((counts.failed, counts.bound), (2, 1), "{arguments}");
        }
    }
}

#[test]
fn rule_that_cannot_work_is_refused_with_the_reason() {
    for (arguments, message) in [
        ("reserve R calls < 1 ? 'Unschedulabel' : 'Success'", "\"Unschedulabel\" is not a status"),
        ("permit R 'Wait soon'", "invalid duration"),
        ("reserve R 'Wait 30s'", "invalid duration"),
        ("bind R 'Success'", "cannot bind a pod"),
        ("permit R 1", "must evaluate to bool or string, not int"),
        ("filter R node.metadata.name", "must evaluate to bool, not string"),
        ("preFilter R node.metadata.name == 'a'", "undeclared reference to 'node'"),
        ("bind R size(node.pods) > 0", "undefined field 'pods'"),
    ] {
        let error = sandbox(&node("a", "4")).edit(&rule(arguments)).unwrap_err().to_string();
        assert!(error.contains(message), "{arguments}: {error}");
    }
}
