//! Tests for rules: plugins that are written as CEL expressions.

use schedscope_api::NamespacedName;
use schedscope_recording::comparison::DifferenceCause;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, EditOutcome, EditTarget, RuleChange};
use schedscope_sandbox::testkit::sandboxes::{drain, events, node, node_of, pod, pod_of, sandbox};
use schedscope_session::{AnalysisCommand, Backend, SandboxBackend};

use crate::helpers::{assert_notice_starts_with, step_cycles};

fn rule(arguments: &str) -> Edit {
    Edit::Rule(RuleChange::parse(&arguments.split(' ').collect::<Vec<_>>()).unwrap())
}

/// Returns a sandbox in which the default plugins place the pending pod `web` on `big`. `small` runs the pod `db`.
fn cluster(web_spec: &str) -> Sandbox {
    let db = pod("db", "1", ", labels: {app: db}", ", nodeName: small");
    sandbox(&[node("big", "16"), node("small", "4"), db, pod("web", "500m", "", web_spec)].concat())
}

fn scheduled_with(arguments: &str, web_spec: &str) -> Sandbox {
    let mut sandbox = cluster(web_spec);
    sandbox.edit(&rule(arguments)).unwrap();
    sandbox.step_cycle();
    sandbox
}

#[test]
fn filter_rule_reads_the_pod_the_node_and_its_pods() {
    for expression in [
        "node.metadata.name == 'small'",
        "node.metadata.labels[?'kubernetes.io/hostname'].orValue('') != 'big'",
        "node.pods.exists(p, p.metadata.labels[?'app'] == optional.of('db'))",
        "node.requested.milliCPU + pod.requests.milliCPU == 1500",
        "node.allocatable.milliCPU == 4000 && node.allocatable.allowedPodNumber == 110",
        "quantity(node.status.allocatable.cpu).isLessThan(quantity('5'))",
        "has(node.pods) && pod.spec.containers[0].resources.requests.cpu == '500m'",
        "has(node.pods) && !has(pod.spec.affinity) && !has(pod.spec.affinity.podAffinity)",
        "has(node.pods) && size(node.spec.taints) == 0 && !node.spec.unschedulable",
    ] {
        let sandbox = scheduled_with(&format!("filter Mine {expression}"), "");
        assert_eq!(node_of(&sandbox, "web"), "small", "{expression}: {:?}", events(&sandbox));
    }
    assert_eq!(node_of(&scheduled_with("filter Mine true", ""), "web"), "big");
}

#[test]
fn failed_evaluation_or_score_out_of_range_ends_the_cycle_with_an_error() {
    for (arguments, message) in [
        ("score Mine 150", "plugin \"Mine\" returns an invalid score 150"),
        ("score Mine -1", "plugin \"Mine\" returns an invalid score -1"),
        ("score Mine dyn('a')", "must evaluate to int, not string"),
        ("filter Mine node.metadata.labels.disk == 'ssd'", "no such key: disk"),
        ("filter Mine lists.range(999).all(a, lists.range(999).all(b, a + b >= 0))", "cost limit exceeded"),
    ] {
        let sandbox = scheduled_with(arguments, "");
        assert_eq!(node_of(&sandbox, "web"), "", "{arguments}");
        assert!(events(&sandbox).concat().contains(message), "{arguments}: {:?}", events(&sandbox));
    }
}

#[test]
#[ignore = "slow"]
fn compiling_patterns_and_comparing_objects_count_against_the_cost_limit() {
    let exceeds_limit = |n: usize, body: &str| {
        let sandbox = scheduled_with(&format!("filter Mine lists.range({n}).all(a, {body})"), "");
        let is_exceeded = events(&sandbox).concat().contains("cost limit exceeded");
        assert_eq!(node_of(&sandbox, "web").is_empty(), is_exceeded, "{body}: {:?}", events(&sandbox));
        is_exceeded
    };
    for body in [
        "!node.metadata.name.matches('x' + string(a))",
        "node.metadata.name.find('x' + string(a)) == ''",
        "node.pods == node.pods",
        "!(pod in node.pods)",
        "sets.contains([pod], [pod])",
    ] {
        assert_eq!([100, 1000].map(|n| exceeds_limit(n, body)), [false, true], "{body}");
    }
    assert!(exceeds_limit(1, r"!node.metadata.name.matches('\\pL{200}' + string(a))"));
    assert!(!exceeds_limit(1000, "!node.metadata.name.matches('^x[0-9]+$') && node.metadata.name != 'x'"));
}

#[test]
fn mistake_with_numbers_is_rejected_with_a_conversion_that_works() {
    let error = |arguments: &str| cluster("").edit(&rule(arguments)).err().map(|error| error.to_string());
    let (cpu, request) = ("node.status.allocatable.cpu", "pod.spec.containers[0].resources.requests['cpu']");
    // Each corrected expression is false for `big`.
    for (mistake, suggestion, corrected) in [
        ("'8' > CPU", "isGreaterThan", "quantity('8').isGreaterThan(quantity(CPU))"),
        ("CPU < REQUEST", "as strings", "quantity(CPU).sub(4).isLessThan(quantity(REQUEST))"),
        ("CPU == '4000m'", "== quantity(", "quantity(CPU) == quantity('4000m')"),
        ("CPU < 8", "asInteger", "quantity(CPU).asInteger() < 8"),
        ("quantity(CPU) < quantity('8')", "isLessThan", "quantity(CPU).isLessThan(quantity('8'))"),
        ("size(node.pods) >= quantity('1')", "asInteger", "size(node.pods) >= quantity('1').asInteger()"),
        ("size(node.pods) * 0.8 > 0.5", "double(x)", "double(size(node.pods)) * 0.8 > 0.5"),
    ] {
        let filter =
            |text: &str| format!("filter Mine {}", text.replace("CPU", cpu).replace("REQUEST", request));
        let message = error(&filter(mistake)).expect(mistake);
        assert!(message.contains(suggestion), "{mistake}: {message}");
        assert_eq!(node_of(&scheduled_with(&filter(corrected), ""), "web"), "small", "{corrected}");
    }
    assert_eq!(
        error("filter Mine node.metadata.name > 'm' && pod.metadata.creationTimestamp > '2020-01'"),
        None
    );
}

#[test]
fn preemption_helps_only_against_a_rule_that_reads_the_pods_of_the_node() {
    let spec = ", priority: 10, nodeSelector: {kubernetes.io/hostname: small}";
    for expression in ["node.pods.all(p, p.metadata.name != 'db')", "dyn(node).requested.milliCPU == 0"] {
        let sandbox = scheduled_with(&format!("filter Mine {expression}"), spec);
        let events = events(&sandbox).concat();
        assert!(events.contains("Preempted default/db"), "{expression}: {events}");
    }
    let mut sandbox = scheduled_with("filter Mine node.metadata.name == 'big'", spec);
    drain(&mut sandbox);
    assert!(pod_of(&sandbox, "db").is_some_and(|db| !db.is_terminating()));
    let events = events(&sandbox).concat();
    assert!(events.contains("1 node(s) didn't satisfy rule Mine"), "{events}");
    assert!(events.contains("2 Preemption is not helpful for scheduling"), "{events}");
}

#[test]
fn changed_rule_leaves_no_cycle_of_the_old_plugins_on_display() {
    let mut sandbox = scheduled_with("score Mine 150", "");
    sandbox.edit(&rule("filter Mine true")).unwrap();
    let shown = |sandbox: &Sandbox| {
        let view = sandbox.scheduler().view();
        (view.cycle.as_ref().map(|trace| trace.number), view.has_just_restarted)
    };
    assert_eq!(shown(&sandbox), (None, true));
    sandbox.step_phase();
    assert_eq!(shown(&sandbox), (Some(2), false));
    sandbox.edit(&rule("score Mine 10")).unwrap();
    assert_eq!(shown(&sandbox), (None, true));
}

#[test]
fn rule_starts_a_branch_that_can_be_compared() {
    let mut session = SandboxBackend::new(cluster(""));
    session.command(rule("score Busy 100 * size(node.pods)"));
    assert_notice_starts_with(&session, "rule Busy added, scheduler restarted; now on branch 1");
    step_cycles(&mut session, 1);
    session.command(AnalysisCommand::Compare(0, 1));
    let comparison = session.comparison().unwrap().1.clone();
    let [difference] = comparison.difference.pods.as_slice() else { panic!("{comparison:?}") };
    assert_eq!(difference.pod, NamespacedName::new("default", "web"));
    assert_eq!(difference.causes()[0], DifferenceCause::Plugin("Busy"));
}

#[test]
fn invalid_rule_starts_no_branch() {
    let mut session = SandboxBackend::new(cluster(""));
    for (arguments, message) in [
        (
            "filter A node.metadata.lables == {}",
            "rule A: column 14, at `.lables == {}`: undefined field 'lables'",
        ),
        ("filter A node.pods.all(p, p.spec.prio > 1)", "rule A: column 24, at `.prio > 1)`: undefined field"),
        ("filter A device.driver == ''", "rule A: column 1, at `device.driver == ''`: undeclared reference"),
        (
            "filter A 1 +",
            "rule A: column 4, at the end: Syntax error: mismatched input '<EOF>' expecting an expression",
        ),
        ("filter A 1", "rule A: must evaluate to bool, not int"),
        ("score A 0.5", "rule A: must evaluate to int, not double"),
        ("filter NodeName true", "rule NodeName: a plugin with this name already exists"),
        ("filter TestPermitA true", "rule TestPermitA: a plugin with this name already exists"),
        ("filter a.b true", "rule a.b: the name of a rule must be"),
        ("delete NodeName", "there is no rule \"NodeName\""),
    ] {
        session.command(rule(arguments));
        assert_notice_starts_with(&session, message);
        assert_eq!(session.position().n_branches, 1, "{arguments}");
    }
}

#[test]
fn edited_rule_keeps_its_weight_and_errors_have_the_line_of_the_file() {
    let mut sandbox = cluster("");
    let original = sandbox.scheduler().configuration();
    sandbox.edit(&rule("score Mine 1")).unwrap();
    sandbox.edit(&Edit::Weight { plugin: "Mine".into(), weight: 7 }).unwrap();
    let target = EditTarget::Rule("Mine".into());
    let replace = |text: &str| Edit::Replace { target: target.clone(), text: text.to_owned() };
    assert_eq!(sandbox.edit(&replace("# note\n1\n")), Ok(EditOutcome::Unchanged));
    let error = sandbox.edit(&replace("# note\n1 +\n  nod\n")).unwrap_err().to_string();
    assert!(error.starts_with("rule Mine: line 3, column 3, at `nod`"), "{error}");
    sandbox.edit(&replace("# note\n1 +\n2\n")).unwrap();
    assert_eq!(sandbox.editable_manifest(&target).unwrap().yaml, "1 +\n2\n");
    assert!(sandbox.scheduler().weights().any(|it| (it.plugin, it.weight) == ("Mine", 7)));
    sandbox.edit(&rule("filter Mine true")).unwrap();
    assert!(sandbox.scheduler().weights().all(|it| it.plugin != "Mine"));
    sandbox.edit(&rule("delete Mine")).unwrap();
    assert_eq!(sandbox.scheduler().configuration().profiles, original.profiles);
}
