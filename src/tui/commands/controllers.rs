//! The command that switches the sandbox's simulated controllers.

use schedscope_api::NamespacedName;
use schedscope_api::workloads::WorkloadKind;
use schedscope_sandbox::controllers::manager::{ControllerKind, ControllersView};
use schedscope_sandbox::edit::Edit;
use schedscope_session::SessionView;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};

pub(super) fn require_controllers<'a>(call: &Invocation<'a>) -> ParseResult<&'a ControllersView> {
    call.view.controllers.as_deref().ok_or(CommandLineError::NoControllers)
}

/// Returns the command for an edit, or an error if no controllers are running.
fn with_controllers(call: &Invocation<'_>, edit: Edit) -> ParseResult {
    require_controllers(call)?;
    session(edit)
}

pub(super) fn controllers(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        ["on"] => session(Edit::SetControllers("all".to_owned())),
        ["off"] => with_controllers(call, Edit::SetControllers("none".to_owned())),
        [name, state] => {
            let controller =
                ControllerKind::from_name(name).ok_or_else(|| CommandLineError::InvalidChoice {
                    argument: (*name).to_owned(),
                    valid: ControllerKind::ALL.iter().map(|kind| kind.as_str().to_owned()).collect(),
                })?;
            match *state {
                "on" => session(Edit::SwitchController { controller, is_enabled: true }),
                "off" => with_controllers(call, Edit::SwitchController { controller, is_enabled: false }),
                _ => Err(call.usage()),
            }
        }
        _ => Err(call.usage()),
    }
}

/// Returns the workload references for completion.
pub(super) fn workload_names(view: &SessionView) -> Vec<String> {
    let name =
        |(kind, key): (WorkloadKind, NamespacedName)| format!("{}/{key}", kind.as_str().to_lowercase());
    listed_workloads(view).into_iter().map(name).collect()
}

/// Returns the kinds and keys of the workloads that a command can name.
pub(super) fn listed_workloads(view: &SessionView) -> Vec<(WorkloadKind, NamespacedName)> {
    let Some((_, diagnoser)) = view.controllers.as_ref().zip(view.diagnoser.as_ref()) else {
        return Vec::new();
    };
    diagnoser.cluster().workloads().listed().map(|it| (it.workload.kind(), it.workload.key())).collect()
}
