//! Tests for running a finished cycle again with another weight, rule or configuration.

use proptest::prelude::*;

use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::weight_changes::WeightChange;
use schedscope_sandbox::edit::{Edit, RuleChange};
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
use schedscope_session::{
    Advance, AnalysisCommand, BackTo, Backend, HistorySubject, NavigateCommand, RunCommand, SandboxBackend,
};

use crate::helpers::{assert_notice_starts_with, digest, notice, step_cycles};

fn preferring(name: &str, cpu: &str, host: &str) -> String {
    let term = format!("{{key: kubernetes.io/hostname, operator: In, values: [{host}]}}");
    let affinity = format!(
        ", affinity: {{nodeAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: \
         [{{weight: 10, preference: {{matchExpressions: [{term}]}}}}]}}}}"
    );
    pod(name, cpu, "", &affinity)
}

/// Returns a session in which both pods prefer `small`, although `big` has more room.
fn session() -> SandboxBackend {
    let pods = preferring("cart", "1", "small") + &preferring("web", "1", "small");
    SandboxBackend::new(sandbox(&(node("big", "16") + &node("small", "3") + &pods)))
}

fn no_affinity() -> Edit {
    Edit::Weight { plugin: "NodeAffinity".into(), weight: 0 }
}

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

fn nodes(session: &SandboxBackend) -> [String; 2] {
    ["cart", "web"].map(|pod| node_of(session.target().sandbox().unwrap(), pod))
}

#[test]
fn a_change_after_a_cycle_equals_the_change_before_it() {
    let rule = Edit::Rule(
        RuleChange::parse(&["filter", "NotSmall", "node.metadata.name", "!=", "'small'"]).unwrap(),
    );
    for edit in [no_affinity(), rule] {
        let mut after = session();
        step_cycles(&mut after, 1);
        after.command(edit.clone());
        let mut before = session();
        before.command(edit);
        step_cycles(&mut before, 1);

        assert_notice_starts_with(&after, "cart now goes to big, not to small; branch 1 (:compare): ");
        assert_eq!(digest(&after), digest(&before));
    }
}

#[test]
fn the_comparison_has_the_pod_that_moved_and_an_undo_returns_to_its_first_cycle() {
    let mut session = session();
    step_cycles(&mut session, 1);
    let first = digest(&session);
    session.command(no_affinity());

    session.command(AnalysisCommand::CompareWithBaseline);
    assert_eq!(session.comparison().unwrap().1.n_moved_so_far(), 1);

    session.command(NavigateCommand::Undo);
    assert_eq!((digest(&session), session.position().branch), (first, 0));
}

#[test]
fn after_a_step_back_or_an_advance_a_weight_applies_to_the_next_cycle() {
    let mut rewound = session();
    step_cycles(&mut rewound, 2);
    rewound.command(NavigateCommand::Back(BackTo::Cycle));
    rewound.command(no_affinity());
    step_cycles(&mut rewound, 1);
    assert_eq!(nodes(&rewound), ["small", "big"]);

    let mut advanced = session();
    step_cycles(&mut advanced, 1);
    advanced.command(RunCommand::Advance(Advance::By(Duration::from_secs(1))));
    advanced.command(no_affinity());
    assert!(notice(&advanced).contains("applies to later cycles"), "{}", notice(&advanced));
    assert_eq!(nodes(&advanced), ["small", ""]);
}

#[test]
fn the_explained_cycle_of_an_earlier_pod_or_of_one_from_the_input_runs_again() {
    let mut earlier = session();
    step_cycles(&mut earlier, 2);
    let bound = preferring("cart", "1", "small").replace("spec: {", "spec: {nodeName: small, ");
    let from_input = SandboxBackend::new(sandbox(&(node("big", "16") + &node("small", "3") + &bound)));

    for mut session in [earlier, from_input] {
        let origin = (digest(&session), session.position().branch);
        session.command(AnalysisCommand::Explain(HistorySubject::Named(key("cart").into(), None)));
        session.command(no_affinity());
        assert_notice_starts_with(&session, "cart now goes to big, not to small");

        session.command(NavigateCommand::Undo);
        assert_eq!((digest(&session), session.position().branch), origin);
    }
}

#[test]
fn an_invalid_weight_leaves_the_session_where_it_is() {
    let mut session = session();
    step_cycles(&mut session, 1);
    let before = session.position();

    session.command(Edit::Weight { plugin: "Nothing".into(), weight: 1 });

    assert_eq!(session.position(), before);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn each_listed_weight_selects_its_node_and_one_step_less_does_not(
        cpus in prop::collection::vec(2_u32..40, 2..6),
        preferred in 0_usize..2,
    ) {
        let cluster: String = cpus.iter().enumerate().map(|(at, cpu)| node(&format!("n{at}"), &cpu.to_string())).collect();
        let cluster = cluster + &preferring("cart", "2", &format!("n{preferred}"));
        let cycle_with = |edit: Option<Edit>| {
            let mut session = SandboxBackend::new(sandbox(&cluster));
            edit.into_iter().for_each(|edit| session.command(edit));
            step_cycles(&mut session, 1);
            session.view(0).scheduler.cycle.clone().unwrap()
        };

        let first = cycle_with(None);
        for change in WeightChange::all_of(&first) {
            let with = |weight| cycle_with(Some(Edit::Weight { plugin: change.plugin.into(), weight }));
            prop_assert!(change.nodes.contains(with(change.to).selected_node().unwrap()), "{:?}", change);

            let nearer = with(change.to - (change.to - change.from).signum());
            let score = nearer.score.as_ref().unwrap();
            let at = score.nodes.iter().position(|node| Some(node) == first.selected_node()).unwrap();
            prop_assert_eq!(Some(&score.scores.totals[at]), score.scores.totals.iter().max());
        }
    }
}

#[test]
fn a_cycle_is_not_run_again_if_that_would_drop_a_change_made_during_it() {
    let mut session = session();
    session.command(RunCommand::StepPhase);
    session.command(Edit::AddNodes { like: "big".into(), count: 1 });
    step_cycles(&mut session, 1);

    session.command(no_affinity());

    assert_eq!((session.position().n_branches, session.target().scheduler().view().nodes.len()), (1, 3));
}
