//! Lookup tables for the actions that translate directly to a session command or a prompt.

use schedscope_session::{NavigateCommand, RunCommand, SessionCommand, SessionView};

use crate::action::Action;
use crate::overlays::input::InputPrompt;

pub(super) fn session_command(action: Action) -> Option<SessionCommand> {
    Some(match action {
        Action::Faster => SessionCommand::Run(RunCommand::Faster),
        Action::Slower => SessionCommand::Run(RunCommand::Slower),
        Action::Redo => SessionCommand::Navigate(NavigateCommand::Redo),
        Action::Fork => SessionCommand::Navigate(NavigateCommand::Fork),
        _ => return None,
    })
}

/// Returns the prompt for the arguments of `:create pod`, filled in with a template.
pub(super) fn add_pod_prompt(view: &SessionView) -> InputPrompt {
    InputPrompt::new(
        "add a pod",
        "create pod",
        format!("{} cpu=500m memory=256Mi priority=0", unused_pod_name(view)),
        "[NAMESPACE/]NAME and its settings: cpu= memory= priority= count= example.com/gpu= \
         select:LABEL=VALUE label:LABEL=VALUE.",
    )
}

/// Returns a name of the form `pod-N` that no pod in the view has.
fn unused_pod_name(view: &SessionView) -> String {
    let pods = view.scheduler.pod_names.iter();
    let highest = pods.filter_map(|pod| pod.bare().strip_prefix("pod-")?.parse::<u32>().ok()).max();
    format!("pod-{}", highest.unwrap_or(0).saturating_add(1))
}
