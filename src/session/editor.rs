//! The requests of a console that lets the user edit an object or the configuration as text.

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use schedscope_api::NamespacedName;
use schedscope_sandbox::edit::{EditTarget, EditableManifest};

use crate::error::CommandError;

/// A request whose result, including any error, goes to its [`Responder`] instead of the session's notices.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EditorCommand {
    /// Returns the text to edit. Pauses a sandbox or a replay, but not a live scheduler.
    Open(EditTarget, Responder<EditableManifest>),
    /// Applies an edited text on a new branch, and runs the scheduling cycle of the affected pod. Forks a replay or a
    /// live cluster. An invalid or unchanged text creates no branch.
    Apply {
        /// What was edited.
        target: EditTarget,
        /// The edited YAML.
        text: String,
        /// The pod to prefer if the edit may affect several.
        selected: Option<NamespacedName>,
        /// Receives the affected pod, if there is one.
        responder: Responder<Option<NamespacedName>>,
    },
}

/// Receives the result of one command. The channel closes without a result if the session ends.
pub type Response<T> = UnboundedReceiver<Result<T, CommandError>>;

/// The sending side of a [`Response`].
#[derive(Clone, Debug)]
pub struct Responder<T>(UnboundedSender<Result<T, CommandError>>);

impl<T> Responder<T> {
    /// Creates a responder and its response.
    pub fn channel() -> (Self, Response<T>) {
        let (sender, receiver) = unbounded_channel();
        (Self(sender), receiver)
    }

    pub(crate) fn respond(&self, result: Result<T, CommandError>) {
        // Sending fails only if the console has exited.
        let _ = self.0.send(result);
    }
}

impl<T> PartialEq for Responder<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0.same_channel(&other.0)
    }
}

impl<T> Eq for Responder<T> {}
