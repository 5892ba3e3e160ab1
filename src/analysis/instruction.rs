//! What to do about a cause, where no simulation can verify it.

use std::fmt;

use schedscope_api::shell::ShellCommand;

/// The action that follows from the evidence for a cause, and the command that shows more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextStep {
    /// The code of the cause, or of the answer of an autoscaled pool.
    pub code: &'static str,
    /// `None` if nothing follows from the input.
    pub action: Option<Instruction>,
    /// A read-only command.
    pub command: ShellCommand,
}

/// Who must do what. `Display` gives both, and is not sanitized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instruction {
    /// Who must act.
    pub actor: Actor,
    /// What to do, in full sentences.
    pub text: String,
    /// The command that makes the change in the last sentence, if there is one.
    pub command: Option<ShellCommand>,
}

/// Who must act on a cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Actor {
    /// The owner of the workload.
    Owner,
    /// The administrator of the cluster and its nodes.
    Administrator,
    /// A component of the cluster, without help.
    Controller,
}

impl Instruction {
    pub(crate) fn owner(text: impl Into<String>) -> Self {
        Self { actor: Actor::Owner, text: text.into(), command: None }
    }

    pub(crate) fn administrator(text: impl Into<String>) -> Self {
        Self { actor: Actor::Administrator, text: text.into(), command: None }
    }

    pub(crate) fn wait(text: impl Into<String>) -> Self {
        Self { actor: Actor::Controller, text: text.into(), command: None }
    }

    /// Returns what to do about an unreachable node that keeps a pod or a volume.
    pub(crate) fn restore_node(node: &str) -> Self {
        Self::administrator(format!(
            "Restore {node}. If it is shut down, and only then, give it the taint \
         node.kubernetes.io/out-of-service:NoExecute, which removes its pods and detaches its volumes."
        ))
    }
}

impl fmt::Display for Instruction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let actor = match self.actor {
            Actor::Owner => "Workload owner",
            Actor::Administrator => "Cluster administrator",
            Actor::Controller => "Wait",
        };
        write!(f, "{actor}: {}", self.text)
    }
}

impl Actor {
    /// Returns the stable code that identifies the actor in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}
