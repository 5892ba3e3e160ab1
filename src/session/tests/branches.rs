//! Tests for comparing branches, and for branches that start with a change of weights or configuration.

use schedscope_api::Duration;
use schedscope_debugger::comparison::Sides;
use schedscope_debugger::search::SeekTo;
use schedscope_recording::comparison::{DifferenceCause, NodeResult};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{
    Advance, AnalysisCommand, BackTo, Backend, NavigateCommand, NoticeLevel, RunCommand, SandboxBackend,
};

use crate::helpers::{assert_notice_starts_with, digest, notice, step_cycles};

/// Returns a session with one large node, one small node and pending pods.
fn session() -> SandboxBackend {
    let nodes = node("big", "8") + &node("small", "4");
    let pods: String = (0..4).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    SandboxBackend::new(sandbox(&(nodes + &pods + &pod("zz-huge", "100", "", ""))))
}

#[test]
fn branches_are_compared_pod_by_pod_without_changing_them() {
    let mut session = session();
    step_cycles(&mut session, 12);
    let first = digest(&session);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(Edit::Cordon("big".into()));
    // The comparison runs the new branch forward, even though it has not been stepped.
    let second = digest(&session);
    let position = session.position();
    session.command(AnalysisCommand::Compare(0, 1));
    assert_eq!((digest(&session), session.position()), (second, position));
    let (number, comparison) = session.comparison().cloned().expect("a comparison");
    assert_eq!((number, &comparison.sides, comparison.diverged_at), (1, &Sides::Branches([0, 1]), 0));
    assert!(comparison.beyond[1] >= 5, "{:?}", comparison.beyond);
    assert!(!comparison.difference.pods.is_empty());
    for difference in &comparison.difference.pods {
        assert_eq!(difference.attempt, 1);
        assert_eq!(difference.final_node(1).map(|node| &**node), Some("small"), "{difference:?}");
        assert_eq!(difference.causes(), [DifferenceCause::Plugin("NodeUnschedulable")]);
        assert_eq!(difference.node(0).map(|node| &**node), Some("big"), "{difference:?}");
        let rejected = NodeResult::Rejected {
            plugin: "NodeUnschedulable".to_owned(),
            reason: "node(s) were unschedulable".to_owned(),
        };
        assert_eq!(difference.decisions[1].as_ref().unwrap().other_node, Some(rejected));
    }
    let equal = comparison.difference.n_equal + comparison.n_tie_breaks + comparison.difference.pods.len();
    assert_eq!(equal, 5);
    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(digest(&session), first);
    session.command(AnalysisCommand::Compare(0, 0));
    assert!(session.comparison().is_some_and(|(_, comparison)| comparison.difference.pods.is_empty()));
    session.command(AnalysisCommand::Compare(0, 9));
    assert_eq!(notice(&session), "there are no such branches; branches are 0 to 1");
}

#[test]
fn comparison_names_the_plugin_that_changes_a_decision() {
    let mut session = session();
    step_cycles(&mut session, 12);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(Edit::Weight { plugin: "ImageLocality".into(), weight: 3 });
    assert_notice_starts_with(&session, "ImageLocality now has weight 3 (was 1); now on branch 1");
    for (plugin, weight, message) in [
        ("ImageLocality", -1, "invalid weight -1: expected a number from 0 to 1000000"),
        ("Missing", 2, "\"Missing\" is not a Score plugin; Score plugins are DynamicResources"),
    ] {
        let n = session.position().n_branches;
        session.command(Edit::Weight { plugin: plugin.into(), weight });
        assert_notice_starts_with(&session, message);
        assert_eq!(session.position().n_branches, n);
    }
    session.command(AnalysisCommand::Compare(0, 1));
    assert!(session.comparison().unwrap().1.difference.pods.is_empty(), "no images, no difference");
    // In a third branch, a PreferNoSchedule taint on the large node changes the decision.
    session.command(NavigateCommand::ToBranch(0));
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    let taint = Edit::Taint { node: "big".into(), taint: "slow=yes:PreferNoSchedule".to_owned() };
    session.command(taint);
    session.command(AnalysisCommand::Compare(0, 2));
    let comparison = session.comparison().unwrap().1.clone();
    assert!(!comparison.difference.pods.is_empty());
    for difference in &comparison.difference.pods {
        assert_eq!(difference.causes()[0], DifferenceCause::Plugin("TaintToleration"), "{difference:?}");
    }
    let names: Vec<_> =
        session.debugger().branch_views().iter().map(|branch| branch.change.clone()).collect();
    assert_eq!(names[0], "the session");
    assert_eq!(names[1], "set ImageLocality weight to 3");
    assert_eq!(names[2], "tainted big slow=yes:PreferNoSchedule");
    let parents: Vec<_> = session.debugger().branch_views().iter().map(|branch| branch.parent).collect();
    assert_eq!(parents, [None, Some(0), Some(0)]);
}

const MOST_ALLOCATED: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy: {type: MostAllocated, resources: [{name: cpu, weight: 1}]}
  plugins:
    score:
      disabled: [{name: '*'}]
      enabled: [{name: NodeResourcesFit, weight: 1}]
";

#[test]
fn new_configuration_restarts_the_scheduler_on_a_new_branch() {
    let mut session = session();
    step_cycles(&mut session, 12);
    let configure = |text: &str| Edit::Configure { source: "packing.yaml".to_owned(), text: text.to_owned() };
    session.command(configure("kind: Nothing"));
    assert!(session.notice().is_some_and(|notice| notice.level == NoticeLevel::Error));
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(configure(MOST_ALLOCATED));
    assert_notice_starts_with(&session, "scheduler restarted with packing.yaml; now on branch");
    let branch = session.position().branch;
    step_cycles(&mut session, 12);
    let objects = session.target().scheduler().objects();
    let on_small = objects.pods.values().filter(|pod| &*pod.spec.node_name == "small").count();
    assert_eq!(on_small, 4, "the small node is filled first");
    let after = digest(&session);
    session.command(NavigateCommand::Back(BackTo::Cycle));
    session.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&session), after, "rewinding and replaying gives the same state");
    session.command(AnalysisCommand::Compare(0, branch));
    let comparison = session.comparison().unwrap().1.clone();
    assert!(!comparison.difference.pods.is_empty());
    for difference in &comparison.difference.pods {
        assert!(difference.causes().contains(&DifferenceCause::Plugin("NodeResourcesFit")), "{difference:?}");
    }
}

#[test]
fn restart_loses_only_in_memory_queue_state() {
    let mut session = session();
    step_cycles(&mut session, 12);
    // Just after a cycle, the restart would run that cycle again.
    session.command(RunCommand::Advance(Advance::By(Duration::from_millis(1))));
    let bound = session.target().scheduler().counts().bound;
    session.command(Edit::Configure { source: "x".to_owned(), text: MOST_ALLOCATED.to_owned() });
    let view = session.target().scheduler().view();
    assert_eq!(view.counts.bound, bound);
    assert_eq!(view.counts.assigned, 4);
    // The rejected pod is back in activeQ, as after any restart.
    assert_eq!((view.active_q.len(), view.unschedulable_pods.len()), (1, 0));
    assert_eq!(view.active_q[0].attempts, 0);
}
