//! Property 8: in a sandbox with generated rules, faults and changes, a position looks the same however it is reached.

use std::collections::BTreeMap;
use std::sync::Arc;

use ratatui::layout::Rect;
use schedscope_api::{Duration, Rng};
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::controllers::manager::ControllerSettings;
use schedscope_sandbox::edit::{Edit, RuleChange};
use schedscope_sandbox::faults::{FORMS, FaultChange};
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_scheduler::config::RulePoint;
use schedscope_session::{
    Advance, BackTo, Backend, NavigateCommand, RunCommand, SandboxBackend, SessionCommand,
};
use schedscope_tui::log_lines::{LogLines, LogRing};
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::Shell;
use schedscope_tui::theme::ColorDepth;
use tracing_subscriber::layer::SubscriberExt as _;

use super::findings::Findings;
use super::generated::rule;
use crate::simulation::plan::{one_in, pick};

const N_COMMANDS: usize = 30;
const N_MOVES: usize = 10;

struct Console {
    session: SandboxBackend,
    ring: LogRing,
    log: LogLines,
    /// The panes at each position of the branch, when it was first reached.
    frames: BTreeMap<usize, Vec<String>>,
}

impl Console {
    fn run(&mut self, command: impl Into<SessionCommand>) {
        self.session.command(command);
        self.session.poll(Duration::ZERO, || false);
        self.ring.drain_into(&mut self.log);
    }

    /// Returns the lines of the log, of the newest cycle, and of the cycle of each pod that waits or is being bound.
    fn frame(&mut self) -> Vec<String> {
        let view = Arc::new(self.session.view(0));
        let mut shell = Shell::new(Arc::clone(&view), Appearance::new(ColorDepth::TrueColor));
        *shell.log_mut() = self.log.clone();
        let text = |shell: &mut Shell, pane| {
            shell.focus_pane(pane);
            shell.focused_pane_text(Rect::new(0, 0, 160, 200)).0
        };

        let mut lines = [text(&mut shell, PaneId::Log), text(&mut shell, PaneId::Cycle)].concat();
        let waiting = view.scheduler.waiting.iter().map(|row| &row.pod);
        for pod in waiting.chain(view.scheduler.binding.iter().map(|row| &row.pod)).take(2) {
            shell.select(Subject::Pod(pod.key()));
            lines.extend(text(&mut shell, PaneId::Cycle));
        }
        lines
    }
}

fn deployment(replicas: usize) -> String {
    format!(
        "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{replicas: {replicas}, selector: \
         {{matchLabels: {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: a, \
         image: a, resources: {{requests: {{cpu: 1}}}}}}]}}}}}}}}"
    )
}

fn command(rng: &mut Rng) -> SessionCommand {
    let apply = |text| Edit::Apply { source: "test".to_owned(), text }.into();
    match rng.below(16) {
        0 => apply(deployment(rng.below(6))),
        1 => apply(pod(&format!("urgent-{}", rng.below(10)), "2", "", ", priority: 10")),
        2 => {
            let words: Vec<&str> = pick(rng, &FORMS).0.split(' ').collect();
            Edit::Fault(FaultChange::parse(&words).unwrap()).into()
        }
        3 | 4 => RunCommand::Advance(Advance::By(Duration::from_secs(pick(rng, &[1, 4, 25])))).into(),
        5..9 => RunCommand::StepPhase.into(),
        _ => RunCommand::StepCycle.into(),
    }
}

pub fn judge(seed: u64, findings: &mut Findings) {
    let ring = LogRing::default();
    let _subscriber = tracing::subscriber::set_default(tracing_subscriber::registry().with(ring.clone()));
    let rng = &mut Rng::new(seed);

    let pods: String = (0..10).map(|n| pod(&format!("p{n}"), "500m", "", "")).collect();
    let settings = ControllerSettings::default().with_enabled("all").unwrap();
    let mut sandbox = sandbox(&[node("n0", "4"), node("n1", "4"), pods].concat())
        .with_controllers(Controllers::new(seed).with_manager(settings));
    for point in [RulePoint::Permit, RulePoint::PreBind, pick(rng, &RulePoint::ALL)] {
        sandbox.edit(&Edit::Rule(RuleChange::Set(rule(point.as_str(), point, rng)))).unwrap();
    }

    let session = SandboxBackend::new(sandbox);
    let mut console = Console { session, ring, log: LogLines::default(), frames: BTreeMap::new() };
    for _ in 0..N_COMMANDS {
        console.run(command(rng));
        let frame = console.frame();
        console.frames.insert(console.session.position().index, frame);
    }

    let indexes: Vec<usize> = console.frames.keys().copied().collect();
    for _ in 0..N_MOVES {
        let mut moves = vec![NavigateCommand::Seek(SeekTo::Position(pick(rng, &indexes)))];
        if one_in(rng, 2) {
            moves.push(NavigateCommand::Back(if one_in(rng, 2) { BackTo::Cycle } else { BackTo::Phase }));
        }
        moves.iter().for_each(|it| console.run(it.clone()));

        let position = console.session.position();
        let frame = console.frame();
        let forward = console.frames.get(&position.index).filter(|_| position.phases_inside == 0);
        if let Some(forward) = forward.filter(|forward| **forward != frame) {
            let difference = forward.iter().zip(&frame).find(|(forward, back)| forward != back);
            findings.violation(
                8,
                &format!("session {seed}, position {}", position.index),
                format!("{difference:?}"),
            );
        }
    }

    judge_undo(seed, &mut console, findings);
}

/// Makes a change at the end, and checks the log after each undo and redo.
fn judge_undo(seed: u64, console: &mut Console, findings: &mut Findings) {
    console.run(NavigateCommand::ToEnd);
    let before = console.frame();
    console.run(Edit::Apply { source: "test".to_owned(), text: deployment(7) });
    let after = console.frame();
    assert_ne!(before, after, "session {seed}: the log lacks the change");

    for _ in 0..2 {
        for (command, expected) in [(NavigateCommand::Undo, &before), (NavigateCommand::Redo, &after)] {
            console.run(command.clone());
            let frame = console.frame();
            if frame != *expected {
                let difference = expected.iter().zip(&frame).find(|(expected, found)| expected != found);
                findings.violation(8, &format!("session {seed}, {command:?}"), format!("{difference:?}"));
            }
        }
    }
}
