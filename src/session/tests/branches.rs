//! Tests for comparing branches, and for branches that start with a change of weights or configuration.

use schedscope_debugger::branches::PodFinalState;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::stepper::Stepper;
use schedscope_session::{BackTo, SessionCommand};

/// Returns a session with one large node, one small node and pending pods.
fn stepper() -> Stepper {
    let nodes = node("big", "8") + &node("small", "4");
    let pods: String = (0..4).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    Stepper::new(sandbox(&(nodes + &pods + &pod("zz-huge", "100", "", ""))))
}

fn digest(stepper: &Stepper) -> u64 {
    stepper.simulator().scheduler().digest()
}

fn drain(stepper: &mut Stepper) {
    for _ in 0..12 {
        stepper.command(SessionCommand::StepCycle);
    }
}

fn notice(stepper: &Stepper) -> String {
    stepper.notice().map(|notice| notice.text.clone()).unwrap_or_default()
}

fn edit(stepper: &mut Stepper, edit: Edit) {
    stepper.command(SessionCommand::Edit(edit));
}

#[test]
fn branches_are_compared_pod_by_pod_without_changing_them() {
    let mut stepper = stepper();
    drain(&mut stepper);
    let first = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Start));
    edit(&mut stepper, Edit::Cordon("big".into()));
    // The comparison runs the new branch forward, even though it has not been stepped.
    let second = digest(&stepper);
    let moment = stepper.moment();
    stepper.command(SessionCommand::Compare(0, 1));
    assert_eq!((digest(&stepper), stepper.moment()), (second, moment));
    let (number, comparison) = stepper.comparison().cloned().expect("a comparison");
    assert_eq!((number, comparison.branches, comparison.diverged_at), (1, [0, 1], 0));
    assert!(comparison.beyond[1] >= 5, "{:?}", comparison.beyond);
    assert!(!comparison.differences.is_empty());
    for difference in &comparison.differences {
        assert_eq!(difference.attempt, 1);
        assert_eq!(difference.ends[1], PodFinalState::On("small".into()), "{difference:?}");
        assert_eq!(difference.deciding_plugins(), ["NodeUnschedulable"]);
        let why = difference.why(["A", "B"]);
        assert_eq!(why[0], "B: NodeUnschedulable rejects big: node(s) were unschedulable", "{why:?}");
    }
    let equal = comparison.n_equal + comparison.differences.len();
    assert_eq!(equal, 5);
    stepper.command(SessionCommand::ToBranch(0));
    assert_eq!(digest(&stepper), first);
    stepper.command(SessionCommand::Compare(0, 0));
    assert!(stepper.comparison().is_some_and(|(_, comparison)| comparison.differences.is_empty()));
    stepper.command(SessionCommand::Compare(0, 9));
    assert_eq!(notice(&stepper), "there are no such branches; branches are 0 to 1");
}

#[test]
fn comparison_names_the_plugin_that_changes_a_decision() {
    let mut stepper = stepper();
    drain(&mut stepper);
    stepper.command(SessionCommand::Back(BackTo::Start));
    edit(&mut stepper, Edit::Weight { plugin: "ImageLocality".into(), weight: 3 });
    assert!(
        notice(&stepper).starts_with("ImageLocality now has weight 3 (was 1); now on branch 1"),
        "{}",
        notice(&stepper)
    );
    for (wrong, said) in [
        (("ImageLocality", 0), "invalid weight 0: expected a number from 1 to 1000000"),
        (("Missing", 2), "\"Missing\" is not a Score plugin; Score plugins are DynamicResources"),
    ] {
        let ((plugin, weight), n) = (wrong, stepper.moment().n_branches);
        edit(&mut stepper, Edit::Weight { plugin: plugin.into(), weight });
        assert!(notice(&stepper).starts_with(said), "{}", notice(&stepper));
        assert_eq!(stepper.moment().n_branches, n);
    }
    stepper.command(SessionCommand::Compare(0, 1));
    assert!(stepper.comparison().unwrap().1.differences.is_empty(), "no images, no difference");
    // In a third branch, a PreferNoSchedule taint on the large node changes the decision.
    stepper.command(SessionCommand::ToBranch(0));
    stepper.command(SessionCommand::Back(BackTo::Start));
    let taint = Edit::Taint { node: "big".into(), taint: "slow=yes:PreferNoSchedule".to_owned() };
    edit(&mut stepper, taint);
    stepper.command(SessionCommand::Compare(0, 2));
    let comparison = stepper.comparison().unwrap().1.clone();
    assert!(!comparison.differences.is_empty());
    for difference in &comparison.differences {
        assert_eq!(
            difference.deciding_plugins().first().map(String::as_str),
            Some("TaintToleration"),
            "{:?}",
            difference.why(["A", "B"])
        );
    }
    let names: Vec<_> = stepper.branch_views().iter().map(|branch| branch.change.clone()).collect();
    assert_eq!(names[0], "the session");
    assert_eq!(names[1], "set ImageLocality weight to 3");
    assert_eq!(names[2], "tainted big slow=yes:PreferNoSchedule");
    let parents: Vec<_> = stepper.branch_views().iter().map(|branch| branch.parent).collect();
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
    let mut stepper = stepper();
    drain(&mut stepper);
    let configure = |text: &str| Edit::Configure { source: "packing.yaml".to_owned(), text: text.to_owned() };
    edit(&mut stepper, configure("kind: Nothing"));
    assert!(stepper.notice().is_some_and(|notice| notice.level == schedscope_session::NoticeLevel::Error));
    stepper.command(SessionCommand::Back(BackTo::Start));
    edit(&mut stepper, configure(MOST_ALLOCATED));
    assert!(
        notice(&stepper).starts_with("scheduler restarted with packing.yaml; now on branch"),
        "{}",
        notice(&stepper)
    );
    let branch = stepper.moment().branch;
    drain(&mut stepper);
    let objects = stepper.simulator().scheduler().objects();
    let on_small = objects.pods.values().filter(|pod| &*pod.spec.node_name == "small").count();
    assert_eq!(on_small, 4, "the small node is filled first");
    let after = digest(&stepper);
    stepper.command(SessionCommand::Back(BackTo::Cycle));
    stepper.command(SessionCommand::ToEnd);
    assert_eq!(digest(&stepper), after, "going back and on again is the same");
    stepper.command(SessionCommand::Compare(0, branch));
    let comparison = stepper.comparison().unwrap().1.clone();
    assert!(!comparison.differences.is_empty());
    for difference in &comparison.differences {
        assert!(
            difference.deciding_plugins().iter().any(|plugin| plugin == "NodeResourcesFit"),
            "{:?}",
            difference.why(["A", "B"])
        );
    }
}

#[test]
fn restart_loses_only_in_memory_queue_state() {
    let mut stepper = stepper();
    drain(&mut stepper);
    let bound = stepper.simulator().scheduler().counts().bound;
    edit(&mut stepper, Edit::Configure { source: "x".to_owned(), text: MOST_ALLOCATED.to_owned() });
    let view = stepper.simulator().scheduler().view();
    assert_eq!(view.counts.bound, bound);
    assert_eq!(view.counts.assigned, 4);
    // The rejected pod is back in activeQ, as after any restart.
    assert_eq!((view.active_q.len(), view.unschedulable_pods.len()), (1, 0));
    assert_eq!(view.active_q[0].attempts, 0);
}
