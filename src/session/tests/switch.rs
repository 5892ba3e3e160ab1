//! Tests for the list of changes: their diffs and commands, and switching one off alone.

use proptest::prelude::*;

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::changes::{ChangeState, ChangeView};
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::{DrainMode, Edit, EditTarget, WorkloadSelector};
use schedscope_sandbox::testkit::sandboxes::{apply, node, pod, sandbox};
use schedscope_session::{
    Advance, AnalysisCommand, Backend, NavigateCommand, RunCommand, SandboxBackend, WhatIfRequest,
    WhatIfStatus,
};

use crate::helpers::{assert_notice_starts_with, notice, step_cycles};

const WEB: &str = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 2, \
    selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, \
    spec: {containers: [{name: app, image: app, resources: {requests: {cpu: '3', memory: 1Gi}}}]}}}}";

fn session() -> SandboxBackend {
    let objects = node("a", "4") + &node("b", "5") + &pod("solo", "1", "", "");
    let mut cluster =
        sandbox(&objects).with_controllers(Controllers::new(1).with_input(ClusterInput::default()));
    cluster.edit(&Edit::SetControllers("all".to_owned())).unwrap();
    apply(&mut cluster, WEB);
    SandboxBackend::new(cluster)
}

fn web() -> EditTarget {
    EditTarget::workload(WorkloadKind::Deployment, NamespacedName::new("default", "web"))
}

fn scale(replicas: usize) -> Edit {
    let workload = WorkloadSelector::Owner { namespace: None, kind: "deployment".into(), name: "web".into() };
    Edit::Scale { workload, replicas }
}

fn changes(session: &mut SandboxBackend) -> Vec<ChangeView> {
    session.view(0).changes.to_vec()
}

fn switch(session: &mut SandboxBackend, number: usize, is_on: bool) {
    session.command(NavigateCommand::SwitchChange { number, is_on });
}

/// What a user does. An edit in the editor starts from the manifest as it is in that session.
#[derive(Clone, Debug)]
enum Act {
    Run(RunCommand),
    Edit(Edit),
    Retype(&'static str, &'static str),
}

impl Act {
    fn perform(&self, session: &mut SandboxBackend) {
        match self {
            Self::Run(command) => session.command(*command),
            Self::Edit(edit) => session.command(edit.clone()),
            Self::Retype(from, to) => {
                let opened = session.target().to_sandbox().editable_manifest(&web()).unwrap().yaml;
                assert!(opened.contains(from), "{opened}");
                session.command(Edit::Replace { target: web(), text: opened.replace(from, to) });
            }
        }
    }
}

/// Returns each pod with its node, its state and its requests, and each node with what the changes set.
fn cluster(session: &SandboxBackend) -> Vec<String> {
    let objects = session.target().scheduler().objects();
    let pods = objects.pods.values().map(|pod| {
        format!(
            "{} {} {} {:?}",
            pod.key(),
            pod.spec.node_name,
            pod.is_terminating(),
            pod.spec.containers[0].resources
        )
    });
    let nodes = objects.nodes.values().map(|node| format!("{} {:?}", node.name(), node.spec));
    pods.chain(nodes).chain([format!("{} cycles", session.target().scheduler().counts().cycles)]).collect()
}

fn after(acts: impl IntoIterator<Item = Act>) -> SandboxBackend {
    let mut session = session();
    acts.into_iter().for_each(|act| act.perform(&mut session));
    session
}

/// Generates different changes in any order, each followed by some steps. Two of them need an earlier one.
fn script() -> impl Strategy<Value = Vec<(Act, Vec<Act>)>> {
    let taint = |taint: &str| Edit::Taint { node: "b".into(), taint: taint.to_owned() };
    let edits = [
        Edit::Cordon("a".into()),
        scale(4),
        taint("gpu:NoSchedule"),
        taint("gpu-"),
        Edit::Apply { source: "test".to_owned(), text: pod("extra", "1", "", "") },
        Edit::DeletePod(NamespacedName::new("default", "extra")),
        Edit::DeletePod(NamespacedName::new("default", "solo")),
        Edit::AddNodes { like: "b".into(), count: 1 },
    ];
    let retyped = [Act::Retype("1Gi", "2Gi"), Act::Retype("image: app", "image: next")];
    let changes: Vec<Act> = edits.map(Act::Edit).into_iter().chain(retyped).collect();

    let advance = |seconds| RunCommand::Advance(Advance::By(Duration::from_secs(seconds)));
    let steps =
        vec![RunCommand::StepCycle, RunCommand::StepCycle, RunCommand::StepPhase, advance(3), advance(40)];
    let steps = prop::collection::vec(prop::sample::select(steps).prop_map(Act::Run), 0..4);

    (prop::sample::subsequence(changes, 2..6).prop_shuffle(), prop::collection::vec(steps, 5))
        .prop_map(|(changes, steps)| changes.into_iter().zip(steps).collect())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn switching_a_change_off_equals_a_session_that_never_had_it(script in script(), picks: [prop::sample::Index; 2]) {
        let mut session = session();
        // The number of each change of the script. One that fails is none.
        let mut numbers = Vec::new();
        for (change, steps) in &script {
            let n_before = changes(&mut session).len();
            change.perform(&mut session);
            numbers.push(Some(changes(&mut session).len()).filter(|n| *n > n_before));
            steps.iter().for_each(|step| step.perform(&mut session));
        }
        prop_assume!(numbers.iter().all(Option::is_some));
        let without = |off: &[usize]| {
            let acts = script.iter().enumerate().flat_map(|(at, (change, steps))| {
                (!off.contains(&at)).then_some(change).into_iter().chain(steps).cloned()
            });
            cluster(&after(acts))
        };

        let [first, second] = picks.map(|pick| pick.index(script.len()));
        switch(&mut session, first + 1, false);
        prop_assert_eq!(cluster(&session), without(&[first]));
        let has_failure = changes(&mut session).iter().any(|it| matches!(it.state, ChangeState::Failed(_)));
        prop_assert_eq!(notice(&session).contains("now fails"), has_failure, "{}", notice(&session));

        switch(&mut session, second + 1, false);
        prop_assert_eq!(cluster(&session), without(&[first, second]));

        switch(&mut session, first + 1, true);
        let still_off = if first == second { Vec::new() } else { vec![second] };
        prop_assert_eq!(cluster(&session), without(&still_off));
        prop_assert_eq!(changes(&mut session).len(), script.len());
    }
}

#[test]
fn a_later_change_that_needs_the_switched_one_says_why_it_fails() {
    let taint = |taint: &str| Act::Edit(Edit::Taint { node: "b".into(), taint: taint.to_owned() });
    let mut session = after([taint("gpu:NoSchedule"), taint("gpu-")]);

    switch(&mut session, 1, false);

    assert_notice_starts_with(&session, "change 1 is off (:redo 1): tainted b gpu:NoSchedule");
    assert!(
        notice(&session).ends_with("untainted b gpu\" now fails: taint \"gpu\" not found"),
        "{}",
        notice(&session)
    );
}

#[test]
fn a_change_has_its_fields_and_its_command() {
    let label = Edit::Label { node: "a".into(), label: "disk=ssd".to_owned() };
    let weight = Edit::Weight { plugin: "ImageLocality".into(), weight: 7 };
    let mut session =
        after([Act::Retype("1Gi", "2Gi"), Act::Edit(scale(3)), Act::Edit(label), Act::Edit(weight)]);

    let describe = |change: ChangeView| {
        let fields = change.details.diff.fields().map(|(object, field)| format!("{object} {field}"));
        let commands = change.details.commands.iter().map(|it| it.line(&ConnectionFlags::default()).unwrap());
        fields.chain(commands).collect::<Vec<_>>()
    };
    let lines: Vec<String> = changes(&mut session).into_iter().flat_map(describe).collect();

    let expected = [
        "deployment default/web spec.template.spec.containers[app].resources.requests.memory: 1Gi -> 2Gi",
        r#"kubectl patch deployment web -n default -p '{"spec":{"template":{"spec":{"containers":[{"name":"app","resources":{"requests":{"memory":"2Gi"}}}]}}}}'"#,
        "deployment default/web spec.replicas: 2 -> 3",
        "kubectl scale deployment web -n default --replicas=3",
        "node a metadata.labels.disk: added ssd",
        "kubectl label node a disk=ssd --overwrite",
    ];
    assert_eq!(lines[..6], expected);
    assert!(lines[6].contains("[ImageLocality].weight: ") && lines[6].ends_with('7'), "{lines:?}");
}

#[test]
fn the_value_of_an_annotation_is_in_no_diff_and_no_command() {
    let mut session = after([Act::Retype("annotations:\n", "annotations:\n    token: hunter2\n")]);

    let details = changes(&mut session).remove(0).details;

    assert_eq!(details.diff.fields().count(), 1);
    assert!(!format!("{:?} {:?}", details.diff, details.commands).contains("hunter2"));
}

#[test]
fn a_drain_an_outage_and_a_rollout_end_in_the_verdict_of_their_what_if() {
    let restart = Edit::RestartWorkload(WorkloadSelector::Simulated(
        WorkloadKind::Deployment,
        NamespacedName::new("default", "web"),
    ));
    let drain = Edit::Drain { nodes: "b".into(), mode: DrainMode::Force };

    for (line, edit) in
        [("drain b", drain), ("down a", Edit::NodeDown("a".into())), ("rollout restart deploy/web", restart)]
    {
        let mut session = session();
        step_cycles(&mut session, 3);
        session.command(AnalysisCommand::WhatIf(WhatIfRequest::new(line)));
        let WhatIfStatus::Finished(report) = crate::what_if::result(&mut session) else { panic!("{line}") };

        session.command(edit);

        let summary = schedscope_analysis::whatif::text::summary(&report);
        assert!(notice(&session).ends_with(&summary), "{}", notice(&session));
    }
}
