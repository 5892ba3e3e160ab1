//! Decides whether quitting requires a confirmation, because it would lose the user's work.

use schedscope_api::summary::counted;
use schedscope_session::{AnalysisCommand, RecordCommand, SessionCommand, SessionView, Unsaved};

use crate::overlays::confirm::Confirm;
use crate::overlays::plan_prompt::proposal;

/// Work that the session has been sent. No view shows it until it is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Work {
    /// A change or a note.
    Change,
    /// An export or a save.
    File,
}

impl Work {
    pub(super) const fn of(command: &SessionCommand) -> Option<Self> {
        match command {
            SessionCommand::Record(RecordCommand::Save(_)) => Some(Self::File),
            SessionCommand::Edit(_)
            | SessionCommand::Record(RecordCommand::Mark(_) | RecordCommand::Note(..))
            | SessionCommand::Analyze(AnalysisCommand::TryFix(_) | AnalysisCommand::ApplyWhatIf) => {
                Some(Self::Change)
            }
            _ => None,
        }
    }

    /// Returns the title of the dialog that precedes quitting.
    pub(super) const fn question(self) -> &'static str {
        match self {
            Self::Change => "Quit without saving?",
            Self::File => "Quit before the file is written?",
        }
    }
}

/// Returns the dialog that must precede leaving a plan with evictions, which holds its pods.
pub(super) fn unanswered_eviction(view: &SessionView) -> Option<Confirm> {
    let plan = &proposal(view).filter(|proposal| proposal.plan.n_evictions() > 0)?.plan;
    let (pod, _) = plan.pods.first()?;

    let detail = format!(
        "So that no other instance makes the evictions that you have not confirmed, the pod stays Pending until \
         :confirm release {pod}. To leave without a hold, enter :cycle abort first."
    );
    Some(Confirm::new(format!("Quit and hold {pod}?"), detail, SessionCommand::Quit))
}

/// Tracks the work that the session has not finished.
#[derive(Default)]
pub(super) struct QuitGuard {
    requested: Option<Work>,
    running: Option<Work>,
}

impl QuitGuard {
    pub(super) fn on_request(&mut self, work: Option<Work>) {
        self.requested = self.requested.max(work);
    }

    /// Sets whether a reply from the session is outstanding. If none is, returns the work that has just finished.
    pub(super) fn set_awaiting_reply(&mut self, is_awaiting_reply: bool) -> Option<Work> {
        if is_awaiting_reply {
            self.running = self.requested;
            return None;
        }

        self.requested = None;
        self.running.take()
    }

    /// Returns the dialog that must precede quitting, if any.
    pub(super) fn prompt(&self, view: &SessionView) -> Option<Confirm> {
        let Unsaved { n_notes, n_changes } = view.unsaved;
        let lost = [(n_changes, "change"), (n_notes, "note")].into_iter().filter(|(n, _)| *n > 0);
        let lost: Vec<String> = lost.map(|(n, noun)| counted(n, noun)).collect();

        let detail = match self.running {
            Some(Work::File) => {
                "An export or a save is still running, and would leave no complete file.".to_owned()
            }
            Some(Work::Change) => {
                "The session is still making a change or a note, which would be lost.".to_owned()
            }
            None if lost.is_empty() || view.failure.is_some() => return None,
            None => {
                format!("{} would be lost. To keep the session, enter :save FILE.", lost.join(" and "))
            }
        };
        let question = self.running.unwrap_or(Work::Change).question();
        Some(Confirm::new(question.to_owned(), detail, SessionCommand::Quit))
    }
}
