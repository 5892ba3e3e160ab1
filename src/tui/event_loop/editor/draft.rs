//! The text in the editor: a header of comments, followed by the user's YAML.

use schedscope_api::manifest::printable_text;
use schedscope_sandbox::edit::{EditNote, EditableManifest};

const INTRODUCTION: &str = "Save and exit to apply this on a new branch of the simulation and retry the\n\
    affected pod. No cluster is changed. An unchanged or empty file cancels.";

pub(super) struct Draft {
    /// The comments that explain the edit.
    notes: Vec<String>,
    /// The comments with the latest error.
    error: Vec<String>,
    body: String,
}

impl Draft {
    pub(super) fn new(manifest: &EditableManifest) -> Self {
        let notes = [INTRODUCTION.to_owned()].into_iter().chain(manifest.notes.iter().map(note_text));
        let notes = notes.flat_map(|note| comments(&note)).collect();
        Self { notes, error: Vec::new(), body: manifest.yaml.clone() }
    }

    pub(super) fn text(&self) -> String {
        let header = self.error.iter().chain(&self.notes).flat_map(|line| [line.as_str(), "\n"]);
        header.chain([self.body.as_str()]).collect()
    }

    /// Takes the body from a saved file. The user's own comments belong to the body.
    pub(super) fn set_saved(&mut self, saved: &str) {
        let is_header = |line: &&str| self.error.iter().chain(&self.notes).any(|own| own == line.trim_end());
        let mut lines = saved.trim_start_matches('\u{feff}').split_inclusive('\n').peekable();
        let leading = std::iter::from_fn(|| lines.next_if(|line| line.starts_with('#')));
        let mut body: String = leading.filter(|line| !is_header(line)).collect();
        body.extend(lines);
        self.body = body;
    }

    /// Puts an error at the top, in place of the previous one.
    pub(super) fn set_error(&mut self, error: &dyn std::error::Error) {
        let help = "Correct it, or exit without a change to cancel and keep this file.";
        self.error = comments(&format!("error: {}\n{help}\n\n", error.to_string().trim_end()));
    }
}

/// Returns the lines of a text that are neither blank nor comments.
pub(super) fn content(text: &str) -> Vec<&str> {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim_end);
    lines.filter(|line| !line.is_empty() && !line.trim_start().starts_with('#')).collect()
}

/// Formats a text, which may quote cluster data, as YAML comments.
fn comments(text: &str) -> Vec<String> {
    text.lines().map(|line| format!("# {}", printable_text(line)).trim_end().to_owned()).collect()
}

fn note_text(note: &EditNote) -> String {
    match note {
        EditNote::RecreatesPod => "A change to an immutable field recreates the pod.".to_owned(),
        EditNote::BoundTo(node) => {
            format!("The pod is bound to {node}. If it is recreated, it is scheduled again.")
        }
        EditNote::CreatedBy(workload) => format!("To change all replicas instead, use :edit {workload}"),
        EditNote::Inferred => {
            "The workload is not in the input. It was reconstructed from its pods.".to_owned()
        }
        EditNote::RecreatesJob => {
            "A change to the template recreates the Job with all of its pods.".to_owned()
        }
        EditNote::IsExpression => "This is a CEL expression over pod and node.".to_owned(),
        EditNote::RestartsScheduler => {
            "The scheduler restarts, which resets its queues and backoffs.".to_owned()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use schedscope_sandbox::edit::EditTarget;

    use super::*;

    fn draft(notes: Vec<EditNote>) -> Draft {
        Draft::new(&EditableManifest { target: EditTarget::Configuration, yaml: "a: 1\n".to_owned(), notes })
    }

    #[test]
    fn a_new_error_replaces_the_old_one_and_keeps_the_comments_of_the_user() {
        let mut draft = draft(Vec::new());
        draft.set_error(&io::Error::other("first\nproblem"));
        draft.set_saved(&format!("# mine\n{}b: 2 # why\n", draft.text()));
        draft.set_error(&io::Error::other("second"));
        let text = draft.text();
        assert!(text.starts_with("# error: second\n"), "{text}");
        assert!(text.ends_with("# mine\na: 1\nb: 2 # why\n"), "{text}");
        assert!(!text.contains("first") && !text.contains("problem"), "{text}");
        assert_eq!(text.matches("Save and exit").count(), 1, "{text}");
    }

    #[test]
    fn names_and_errors_cannot_leave_their_comments() {
        let mut draft = draft(vec![EditNote::BoundTo("n\nb: 2\rc: 3\x1b[2J".into())]);
        draft.set_error(&io::Error::other("x\nd: 4\u{85}e: 5"));
        let text = draft.text();
        assert_eq!(content(&text), ["a: 1"]);
        assert!(text.chars().all(|c| c == '\n' || !c.is_control()), "{text:?}");
    }
}
