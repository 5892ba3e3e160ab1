//! Tests for `:fix` and `:capacity` in the console: the list of fixes and the read-only text reports.

use std::sync::Arc;

use schedscope_analysis::fix::FixQuery;
use schedscope_api::NamespacedName;
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
use schedscope_session::analysis::{AnalysisRequest, AnalysisResult};
use schedscope_session::stepper::Stepper;
use schedscope_session::{BackTo, SessionCommand, SessionView};
use schedscope_tui::shell::Effect;
use schedscope_tui::theme::{ColorDepth, Theme};

use super::console::{press, screen, session, shell, snapshot};

fn web() -> NamespacedName {
    NamespacedName::new("default", "web")
}

/// Returns a session in which the pod `web` fits on no node.
fn stepper() -> Stepper {
    let tainted = "apiVersion: v1\nkind: Node\nmetadata: {name: gpu-1, labels: {kubernetes.io/hostname: gpu-1}}\n\
                   spec: {taints: [{key: gpu, value: 'yes', effect: NoSchedule}]}\n\
                   status: {allocatable: {cpu: '8', memory: 64Gi, pods: '110'}}\n---\n";
    let manifest =
        node("a-1", "4") + tainted + &pod("other", "2", "", ", nodeName: a-1") + &pod("web", "2500m", "", "");
    Stepper::new(sandbox(&manifest))
}

fn ask(stepper: &mut Stepper, question: AnalysisRequest) -> SessionView {
    stepper.command(SessionCommand::Analyze(question));
    let mut view = session(2);
    view.known.advice = stepper.advice().cloned();
    view.scheduler = Arc::new(stepper.simulator().scheduler().view());
    view
}

#[test]
fn fixes_are_listed_by_cost_and_can_be_applied() {
    let mut stepper = stepper();
    let view = ask(&mut stepper, AnalysisRequest::Fix(FixQuery::any(web())));
    for (name, size) in [("80x24", (80, 24)), ("120x36", (120, 36)), ("200x60", (200, 60))] {
        let mut shell = shell(session(2), Theme::dark(ColorDepth::TrueColor), false);
        shell.on_view(Arc::new(view.clone()));
        assert!(shell.has_overlay());
        snapshot(format!("fixes_{name}"), &screen(&mut shell, size));
        press(&mut shell, "j");
        assert_eq!(press(&mut shell, "enter"), [Effect::Session(SessionCommand::TryFix(1))]);
        assert!(!shell.has_overlay());
    }
    stepper.command(SessionCommand::TryFix(0));
    assert_eq!(node_of(stepper.simulator(), "web"), "gpu-1");
    // A fix can be rewound like any other step.
    stepper.command(SessionCommand::Back(BackTo::Start));
    assert_eq!(node_of(stepper.simulator(), "web"), "");
    // Applying a fix in the past starts a branch and keeps the original.
    stepper.command(SessionCommand::TryFix(1));
    assert_eq!(stepper.moment().n_branches, 2);
    assert_ne!(node_of(stepper.simulator(), "web"), "");
}

#[test]
fn capacity_is_shown_as_text() {
    let mut stepper = stepper();
    let question = AnalysisRequest::Capacity { pod: web(), may_preempt: false };
    let view = ask(&mut stepper, question);
    let mut shell = shell(session(2), Theme::dark(ColorDepth::TrueColor), false);
    shell.on_view(Arc::new(view));
    snapshot("capacity_120x36", &screen(&mut shell, (120, 36)));
}

#[test]
fn fix_for_an_unknown_pod_is_an_error() {
    let mut stepper = stepper();
    let lost = NamespacedName::new("default", "lost");
    stepper.command(SessionCommand::Analyze(AnalysisRequest::Fix(FixQuery::any(lost))));
    assert!(stepper.advice().is_none());
    assert_eq!(stepper.notice().map(|notice| notice.text.as_str()), Some("pod default/lost not found"));
    stepper.command(SessionCommand::TryFix(0));
    assert!(stepper.notice().is_some_and(|notice| notice.text.starts_with("no fixes yet")));
    stepper.command(SessionCommand::Analyze(AnalysisRequest::Fix(FixQuery::any(web()))));
    assert!(matches!(stepper.advice().map(|(_, advice)| advice.as_ref()), Some(AnalysisResult::Fix(_))));
}
