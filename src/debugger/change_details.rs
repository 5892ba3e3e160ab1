//! What a change has done to the objects, and how to make it in a real cluster.

use schedscope_api::shell::ShellCommand;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::command;
use schedscope_sandbox::edit::diff::{Before, Diff};
use schedscope_sandbox::edit::rewrite::Rewrite;

use crate::operation::Operation;

/// The details of a change. Those of a recorded one are empty, because a recording has only its description.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeDetails {
    /// The fields that it has changed.
    pub diff: Diff,
    /// The kubectl commands with the same effect, or none if a part of the change has no command.
    pub commands: Vec<ShellCommand>,
    /// The verdict of its what-if, if it disrupts pods.
    pub verdict: Option<ChangeVerdict>,
    pub(crate) rewrite: Option<Rewrite>,
}

/// How a change ends once the cluster has settled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeVerdict {
    /// The first paragraph of the what-if's report.
    pub summary: String,
    /// Whether nothing is harmed.
    pub is_positive: bool,
}

/// The state just before an operation, from which its details follow.
pub(crate) struct Observation {
    before: Before,
    rewrite: Option<Rewrite>,
}

impl Observation {
    pub fn begin(op: &Operation, sandbox: &Sandbox) -> Self {
        let rewrite = if let Operation::Edit(edit) = op { Rewrite::begin(edit, sandbox) } else { None };
        Self { before: Before::of(sandbox), rewrite }
    }

    pub fn finish(self, op: &Operation, sandbox: &Sandbox) -> ChangeDetails {
        let diff = Diff::of_last_operation(&self.before, sandbox);
        let rewrite = self.rewrite.and_then(|rewrite| rewrite.finish(sandbox));
        let commands = match op {
            Operation::Edit(edit) => command::of_applied(edit, &diff, rewrite.as_ref()),
            _ => None,
        };
        ChangeDetails { diff, commands: commands.unwrap_or_default(), verdict: None, rewrite }
    }
}

impl ChangeDetails {
    /// Adds the details of a further operation of the same change.
    pub(crate) fn append(&mut self, later: Self) {
        self.diff.append(later.diff);
        if later.commands.is_empty() || self.commands.is_empty() {
            self.commands.clear();
        } else {
            self.commands.extend(later.commands);
        }
    }
}
