//! Lookup tables for the actions that translate directly to a session command or a prompt.

use schedscope_session::{Command, NavigateCommand, RunCommand, SessionView};

use crate::action::Action;
use crate::overlays::input::Input;

pub(super) fn session_command(action: Action) -> Option<Command> {
    Some(match action {
        Action::StepCycle => Command::Run(RunCommand::StepCycle),
        Action::StepPhase => Command::Run(RunCommand::StepPhase),
        Action::StepPlacement => Command::Run(RunCommand::StepPlacement),
        Action::RunToOutcome => Command::Run(RunCommand::ToOutcome),
        Action::Faster => Command::Run(RunCommand::Faster),
        Action::Slower => Command::Run(RunCommand::Slower),
        Action::GoToEnd => Command::Navigate(NavigateCommand::ToEnd),
        Action::Fork => Command::Navigate(NavigateCommand::Fork),
        _ => return None,
    })
}

/// Returns the prompt for the arguments of `:add-pod`, filled in with a template.
pub(super) fn add_pod_prompt(view: &SessionView) -> Input {
    Input::new(
        "add a pod",
        "add-pod",
        format!("{} cpu=500m memory=256Mi priority=0", unused_pod_name(view)),
        "[NAMESPACE/]NAME and its settings: cpu= memory= priority= count= example.com/gpu= \
         select:LABEL=VALUE label:LABEL=VALUE; or the name of a YAML file.",
    )
}

/// Returns a name of the form `pod-N` that no pod in the view has.
fn unused_pod_name(view: &SessionView) -> String {
    let pods = view.scheduler.pod_names.iter();
    let highest = pods.filter_map(|pod| pod.bare().strip_prefix("pod-")?.parse::<u32>().ok()).max();
    format!("pod-{}", highest.unwrap_or(0).saturating_add(1))
}
