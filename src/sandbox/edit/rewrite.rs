//! An edit of a manifest, as the difference between the text that was opened and the one that was saved.
//!
//! [`Edit::Replace`] holds the whole text. Repeated on another state, it would also restore every field that the user
//! did not touch.

use serde_json::Value;

use schedscope_api::shell::ShellCommand;
use schedscope_api::workloads::WorkloadKind;

use super::diff::{Diff, ObjectChange, without_revision};
use super::patch::{Patch, PatchMode, PatchTarget};
use super::{Edit, EditTarget, fields, merge_patch};
use crate::sandbox::Sandbox;
use crate::store::requests::patch::PatchKind;

/// The manifest of one target before and after an [`Edit::Replace`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rewrite {
    target: EditTarget,
    opened: Value,
    saved: Value,
}

impl Rewrite {
    /// Starts from the sandbox to which an edit is about to be applied. Returns `None` unless it replaces a manifest.
    pub fn begin(edit: &Edit, sandbox: &Sandbox) -> Option<Self> {
        let Edit::Replace { target, .. } = edit else { return None };
        let opened = without_revision(document(target, sandbox)?);
        Some(Self { target: target.clone(), saved: opened.clone(), opened })
    }

    /// Completes it from the sandbox after the edit.
    pub fn finish(self, sandbox: &Sandbox) -> Option<Self> {
        Some(Self { saved: without_revision(document(&self.target, sandbox)?), ..self })
    }

    /// Returns the edit that changes the same fields in another sandbox, or `None` if that lacks the target.
    pub fn edit_for(&self, sandbox: &Sandbox) -> Option<Edit> {
        let current = document(&self.target, sandbox)?;
        let text = fields::merged(&self.opened, &self.saved, &current).to_string();
        Some(Edit::Replace { target: self.target.clone(), text })
    }

    /// Returns the `kubectl patch` with the same effect. `diff` is that of the edit.
    pub(super) fn command(&self, diff: &Diff) -> Option<ShellCommand> {
        let object = diff.objects.iter().find(|it| Some(it.kind) == self.saved["kind"].as_str())?;
        let ObjectChange::Updated { fields, is_recreated } = &object.change else { return None };
        // The kubelet reports a node's status.
        if fields.iter().any(|field| field.is_hidden() || field.path.starts_with("status")) {
            return None;
        }

        let document = merge_patch::between_documents(&self.opened, &self.saved).ok()?;
        let target = match self.target {
            EditTarget::Node(_) => {
                let patch = ShellCommand::kubectl("patch").object("node", &object.key.name);
                return Some(patch.flag("-p", &document.to_string()));
            }
            EditTarget::Pod(_) => PatchTarget::Pod,
            _ => PatchTarget::Workload(WorkloadKind::from_name(object.kind)?),
        };

        let mode = if *is_recreated { PatchMode::Recreate } else { PatchMode::Update };
        Some(
            Patch { target, key: object.key.clone(), kind: PatchKind::Strategic, document, mode }
                .command(object.kind),
        )
    }
}

/// The text of a rule is an expression, which has no fields.
fn document(target: &EditTarget, sandbox: &Sandbox) -> Option<Value> {
    if matches!(target, EditTarget::Rule(_)) {
        return None;
    }
    serde_saphyr::from_str(&sandbox.editable_manifest(target).ok()?.yaml).ok()
}
