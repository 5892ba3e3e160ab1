//! A learner's progress: the completed lessons, and how many questions were answered correctly the first
//! time.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::file::Lesson;

const SCHEMA: &str = "schedscope.dev/progress/v1";

/// The result of a completed lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Done {
    /// The number of questions answered correctly the first time.
    pub right: usize,
    /// The total number of questions.
    pub of: usize,
}

/// The completed lessons, by ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CourseProgress {
    #[serde(default)]
    schema: String,
    #[serde(default)]
    lessons: BTreeMap<String, Done>,
}

impl CourseProgress {
    /// Parses progress from JSON.
    ///
    /// # Errors
    /// Returns an error if the text is not a progress file.
    pub fn read(text: &str) -> serde_json::Result<Self> {
        serde_json::from_str(text)
    }

    /// Adds the results of `newer`, keeping the best of each lesson.
    pub fn merge(&mut self, newer: &Self) {
        for (id, done) in &newer.lessons {
            self.record(id, *done);
        }
    }

    /// Serializes the progress as JSON.
    pub fn text(&self) -> String {
        let document = Self { schema: SCHEMA.to_owned(), ..self.clone() };
        serde_json::to_string_pretty(&document).map(|text| text + "\n").unwrap_or_default()
    }

    /// Returns the result of a lesson, or `None` if it has not been completed.
    pub fn of(&self, id: &str) -> Option<Done> {
        self.lessons.get(id).copied()
    }

    /// Returns the index of the first lesson that is not completed, or 0 if all are.
    pub fn first_incomplete(&self, lessons: &[Lesson]) -> usize {
        lessons.iter().position(|lesson| self.of(&lesson.id).is_none()).unwrap_or(0)
    }

    /// Returns the number of completed lessons.
    pub fn n_done(&self) -> usize {
        self.lessons.len()
    }

    /// Records a completed lesson, keeping the best result.
    pub fn record(&mut self, id: &str, done: Done) {
        let best = self.lessons.get(id).filter(|before| before.of == done.of && before.right >= done.right);
        if best.is_none() {
            self.lessons.insert(id.to_owned(), done);
        }
    }
}

/// Persistent storage for progress.
pub trait ProgressStore: fmt::Debug + Send + Sync {
    /// Returns the saved progress, which is empty if there is none.
    fn load(&self) -> CourseProgress;

    /// Adds to the saved progress, which another console may have changed.
    ///
    /// # Errors
    /// Returns an error if saving fails.
    fn save(&self, progress: &CourseProgress) -> Result<(), Box<dyn Error + Send + Sync>>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn best_result_is_kept_and_progress_round_trips() {
        let mut progress = CourseProgress::default();
        progress.record("filter", Done { right: 2, of: 2 });
        progress.record("filter", Done { right: 1, of: 2 });
        let read = CourseProgress::read(&progress.text()).unwrap();
        assert_eq!(read.of("filter"), Some(Done { right: 2, of: 2 }));
        assert_eq!(read.n_done(), 1);
        // The result is replaced if the number of questions has changed.
        progress.record("filter", Done { right: 1, of: 3 });
        assert_eq!(progress.of("filter"), Some(Done { right: 1, of: 3 }));
        assert!(CourseProgress::read("broken").is_err());
    }
}
