//! Interactive lessons: a scenario, questions about the scheduler's behavior, and answers computed by the
//! scheduler.
//!
//! A lesson file ([`mod@file`]) defines a cluster and the questions. What the scheduler does is never hard-coded: the
//! answer is an [`expression`] evaluated over a run of the real scheduler on the lesson's cluster ([`mod@play`]), and
//! the author's expected answer is only checked against it ([`crate::lesson_check`]). Only a question about why it does
//! so has a literal answer. [`course`] tracks the learner's current question and [`progress`].
//!
//! This module does no rendering and reads no clock, file or environment variable. The caller passes in file
//! contents, and progress is saved through a trait.

pub mod answer;
pub mod bundled;
pub mod course;
mod evidence_row;
pub mod expression;
pub mod file;
pub mod functions;
mod guess;
pub(crate) mod instruction;
mod internals;
pub mod play;
pub mod progress;
pub mod script;

pub use answer::Answer;
pub use course::{Course, CourseError, CourseStep, LessonBlock, MenuItem, Response};
pub use evidence_row::EvidenceRow;
pub use expression::{Expression, LessonState};
pub use file::{Lesson, LessonError, Question};
pub use play::{PlayError, Played, play};
pub use progress::{CourseProgress, ProgressStore};
