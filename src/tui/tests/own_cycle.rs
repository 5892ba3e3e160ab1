//! Tests that selecting a pod that waits shows its own cycle, although a newer one has begun.

use std::sync::Arc;

use schedscope_api::Duration;
use schedscope_sandbox::edit::{Edit, RuleChange};
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{Advance, Backend, RunCommand, SandboxBackend, SessionCommand};
use schedscope_tui::panes::PaneId;
use schedscope_tui::shell::Shell;

use super::console::{dark_shell, press, screen, type_command};

struct Console {
    session: SandboxBackend,
    shell: Shell,
}

impl Console {
    /// Returns a console in which `first` waits at Permit since cycle 1, and cycle 2 has bound `second`.
    fn new() -> Self {
        let pods = ["first", "second", "third"].map(|name| pod(name, "1", "", "")).concat();
        let mut sandbox = sandbox(&(node("a", "4") + &node("b", "4") + &pods));
        let rule = ["permit", "Hold", "pod.metadata.name == 'first' ? 'Wait 30s' : 'Success'"];
        sandbox.edit(&Edit::Rule(RuleChange::parse(&rule).unwrap())).unwrap();

        let mut session = SandboxBackend::new(sandbox);
        let mut console = Self { shell: dark_shell(session.view(0)), session };
        console.shell.focus_pane(PaneId::Queues);
        console.run(RunCommand::StepCycle);
        assert!(console.run(RunCommand::StepCycle).contains("cycle 2 · default/second"));
        console
    }

    fn run(&mut self, command: impl Into<SessionCommand>) -> String {
        self.session.command(command);
        self.shell.on_view(Arc::new(self.session.view(0)));
        screen(&mut self.shell, (160, 48))
    }

    fn press(&mut self, keys: &str) -> String {
        press(&mut self.shell, keys);
        screen(&mut self.shell, (160, 48))
    }
}

#[test]
fn cursor_on_a_waiting_pod_shows_its_cycle_until_it_moves_to_another_pod() {
    let mut console = Console::new();

    let screen = console.press("G");
    assert!(screen.contains("cycle 1 · default/first") && screen.contains("waiting for Hold"), "{screen}");

    assert!(console.press("g").contains("cycle 2 · default/second"));
}

#[test]
fn own_cycle_stays_while_the_user_browses_it_and_shows_how_the_wait_ends() {
    let mut console = Console::new();
    assert!(console.press("G tab j j").contains("cycle 1 · default/first"));

    let screen = console.run(RunCommand::Advance(Advance::By(Duration::from_secs(31))));

    assert!(screen.contains("rejected at WaitOnPermit") && screen.contains("Unreserve"), "{screen}");
}

#[test]
fn next_step_returns_to_the_newest_cycle() {
    let mut console = Console::new();
    type_command(&mut console.shell, "describe pod/first");
    type_command(&mut console.shell, "show cycle");
    assert!(screen(&mut console.shell, (80, 24)).contains("cycle 1 · default/first"));

    assert!(console.run(RunCommand::StepCycle).contains("cycle 3 · default/third"));
}
