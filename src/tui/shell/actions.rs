//! Lookup tables for the actions that translate directly to a command, a pane or a prompt.

use schedscope_debugger::search::{SearchQuery, SeekTo};
use schedscope_session::{Advance, BackTo, Command, NavigateCommand, RunCommand, SessionView};

use crate::action::Action;
use crate::commands::LessonCommand;
use crate::overlays::input::Input;
use crate::panes::PaneId;

pub(super) const fn requires_live_cluster(action: Action) -> bool {
    matches!(
        action,
        Action::FocusAgreement
            | Action::FocusKinds
            | Action::Arm
            | Action::ToggleConfirming
            | Action::ReviewBinds
    )
}

pub(super) fn session_command(action: Action) -> Option<Command> {
    let next = |query| Command::Navigate(NavigateCommand::Seek(SeekTo::Next(query)));
    let previous = |query| Command::Navigate(NavigateCommand::Seek(SeekTo::Previous(query)));
    Some(match action {
        Action::StepCycle => Command::Run(RunCommand::StepCycle),
        Action::StepPhase => Command::Run(RunCommand::StepPhase),
        Action::StepPlacement => Command::Run(RunCommand::StepPlacement),
        Action::RunToOutcome => Command::Run(RunCommand::ToOutcome),
        Action::Faster => Command::Run(RunCommand::Faster),
        Action::Slower => Command::Run(RunCommand::Slower),
        Action::AdvanceToTimeout => Command::Run(RunCommand::Advance(Advance::ToNextTimeout)),
        Action::BackPhase => Command::Navigate(NavigateCommand::Back(BackTo::Phase)),
        Action::BackCycle => Command::Navigate(NavigateCommand::Back(BackTo::Cycle)),
        Action::BackToStart => Command::Navigate(NavigateCommand::Back(BackTo::Start)),
        Action::GoToEnd => Command::Navigate(NavigateCommand::ToEnd),
        Action::Fork => Command::Navigate(NavigateCommand::Fork),
        Action::NextMarker => next(SearchQuery::Mark),
        Action::PreviousMarker => previous(SearchQuery::Mark),
        Action::NextFailure => next(SearchQuery::Failure),
        Action::PreviousFailure => previous(SearchQuery::Failure),
        Action::NextPreemption => next(SearchQuery::Preemption),
        Action::PreviousPreemption => previous(SearchQuery::Preemption),
        Action::SearchNext => Command::Navigate(NavigateCommand::SearchNext),
        Action::SearchPrevious => Command::Navigate(NavigateCommand::SearchPrevious),
        _ => return None,
    })
}

pub(super) const fn focus_target(action: Action) -> Option<PaneId> {
    Some(match action {
        Action::FocusQueues => PaneId::Queues,
        Action::FocusCycle => PaneId::Cycle,
        Action::FocusMatrix => PaneId::Matrix,
        Action::FocusWaiting => PaneId::Waiting,
        Action::FocusNodes => PaneId::Nodes,
        Action::FocusDetails => PaneId::Details,
        Action::FocusLog => PaneId::Log,
        Action::FocusTimeline => PaneId::Timeline,
        Action::FocusAgreement => PaneId::Agreement,
        Action::FocusKinds => PaneId::Informers,
        _ => return None,
    })
}

pub(super) fn lesson_command(action: Action) -> Option<LessonCommand> {
    Some(match action {
        Action::LessonAnswer => LessonCommand::AnswerOrContinue,
        Action::LessonText => LessonCommand::Text,
        Action::LessonMore => LessonCommand::More,
        Action::LessonHint => LessonCommand::Hint,
        Action::LessonReveal => LessonCommand::Reveal,
        Action::LessonNext => LessonCommand::Next,
        Action::LessonPrevious => LessonCommand::Previous,
        Action::LessonRestart => LessonCommand::Restart,
        Action::LessonList => LessonCommand::List,
        Action::LessonPanel => LessonCommand::TogglePanel,
        _ => return None,
    })
}

/// Returns the prompt for the arguments of an action's command.
pub(super) fn prompt(action: Action, view: &SessionView) -> Option<Input> {
    Some(match action {
        Action::AdvanceBy => Input::new(
            "advance simulated time",
            "advance",
            "10s".to_owned(),
            "Duration, such as 500ms, 10s, 1m30s or 2h. Events in that period are processed in order.",
        ),
        Action::AddPod => Input::new(
            "add a pod",
            "add-pod",
            format!("{} cpu=500m memory=256Mi priority=0", unused_pod_name(view)),
            "[NAMESPACE/]NAME and its settings: cpu= memory= priority= count= example.com/gpu= \
             select:LABEL=VALUE label:LABEL=VALUE; or the name of a YAML file.",
        ),
        Action::Search => Input::new(
            "search history",
            "search",
            String::new(),
            "Part of a pod, node or plugin name, a message or a note. Jumps to the next match.",
        ),
        Action::AddMarker => Input::new(
            "add a marker",
            "mark",
            String::new(),
            "Marker name. You can jump to the marker by name, and it is saved in the recording.",
        ),
        _ => return None,
    })
}

/// Returns a name of the form `pod-N` that no pod in the view has.
fn unused_pod_name(view: &SessionView) -> String {
    let pods = view.scheduler.pod_names.iter();
    let highest = pods.filter_map(|pod| pod.bare().strip_prefix("pod-")?.parse::<u32>().ok()).max();
    format!("pod-{}", highest.unwrap_or(0).saturating_add(1))
}
