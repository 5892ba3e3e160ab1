//! Tests for the commands for simulated controllers.

use std::sync::Arc;

use schedscope_sandbox::controllers::manager::{ControllerKind, ControllersView};
use schedscope_sandbox::edit::{DrainMode, Edit, WorkloadSelector};
use schedscope_session::{SessionCommand, SessionView};
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, screen, session, type_command};

fn view() -> SessionView {
    let enabled =
        ControllerKind::ALL.iter().map(|kind| (*kind, *kind != ControllerKind::Autoscaler)).collect();
    let (groups, events) = Default::default();
    let controllers = ControllersView { controllers: enabled, groups, events };
    SessionView { controllers: Some(Arc::new(controllers)), ..session(2) }
}

fn console() -> Shell {
    dark_shell(view())
}

#[test]
fn command_lines_are_parsed_into_edits() {
    let edit = |line: &str| match type_command(&mut console(), line).as_slice() {
        [ShellEffect::Session(SessionCommand::Edit(edit))] => edit.clone(),
        other => panic!("{line}: {other:?}"),
    };
    let web =
        |namespace| WorkloadSelector::Owner { namespace, kind: "deployment".into(), name: "web".into() };
    let scale = |replicas| Edit::Scale { workload: web(None), replicas };
    assert_eq!(edit("scale deploy web 3"), scale(3));
    assert_eq!(edit("scale deployment/web 0"), scale(0));
    assert_eq!(edit("rollout restart deployment shop/web"), Edit::RestartWorkload(web(Some("shop".into()))));
    assert_eq!(edit("drain node-1"), Edit::Drain { nodes: "node-1".into(), mode: DrainMode::Default });
    assert_eq!(edit("drain node-1 --force"), Edit::Drain { nodes: "node-1".into(), mode: DrainMode::Force });
    assert_eq!(edit("fault down node-1"), Edit::NodeDown("node-1".into()));
    assert_eq!(edit("fault up node-1"), Edit::NodeUp("node-1".into()));
    assert_eq!(
        edit("controllers autoscaler on"),
        Edit::SwitchController { controller: ControllerKind::Autoscaler, is_enabled: true }
    );
    assert_eq!(edit("controllers on"), Edit::SetControllers("all".to_owned()));
}

#[test]
fn invalid_commands_show_errors() {
    let screen_after = |view: SessionView, line: &str| {
        let mut shell = dark_shell(view);
        assert!(type_command(&mut shell, line).is_empty(), "{line}");
        screen(&mut shell, (160, 36))
    };
    assert!(screen_after(session(2), "fault down node-1").contains("no simulated controllers are running"));
    assert!(screen_after(view(), "scale web 3").contains("scale: expected scale KIND/"));
    assert!(screen_after(view(), "scale deploy web -1").contains("\"-1\" is not a number"));
    assert!(screen_after(view(), "controllers moon on").contains("\"moon\" is not one of kubelets, nodes"));
}
