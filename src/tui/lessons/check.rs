//! Checks a lesson's expected answers against the scheduler's actual results.

use schedscope_scheduler::framework::runtime::Registry;

use super::answer::Answer;
use super::file::{Lesson, LessonError, Question};
use super::play::{PlayError, play};

/// A problem in a lesson that parsed successfully.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LessonProblem {
    /// The lesson failed to run.
    #[error(transparent)]
    Play(#[from] PlayError),
    /// The expected answer differs from the actual one, or the choices do not contain exactly one correct
    /// answer.
    #[error(transparent)]
    Answer(#[from] LessonError),
}

/// Runs a lesson and compares the results with the expected answers. Returns the actual answers.
///
/// # Errors
/// Returns every [`LessonProblem`] found.
pub fn check(lesson: &Lesson, registry: &Registry) -> Result<Vec<Answer>, Vec<LessonProblem>> {
    let played = play(lesson, registry).map_err(|error| vec![error.into()])?;
    let mut found: Vec<LessonProblem> = Vec::new();
    for (i, (question, played)) in lesson.questions.iter().zip(&played.questions).enumerate() {
        let problems = compare(question, &played.answer).into_iter();
        found.extend(problems.map(|(field, reason)| {
            lesson.diagnostic(question.place, format!("question {}, {field}", i + 1), reason).into()
        }));
    }
    if found.is_empty() {
        Ok(played.questions.into_iter().map(|question| question.answer).collect())
    } else {
        Err(found)
    }
}

fn compare(question: &Question, answer: &Answer) -> Vec<(&'static str, String)> {
    let mut found = Vec::new();
    let call = question.answer.text();
    let (expected, computed) = (&question.expect, format!("the scheduler computed {call} = {answer}"));
    match answer.is(expected) {
        Some(true) => {}
        Some(false) => found.push(("expect", format!("expected {expected:?}, but {computed}"))),
        None => found.push(("expect", format!("{expected:?} is not {}; {computed}", answer.kind()))),
    }
    if !question.choices.is_empty() {
        let right: Vec<&String> =
            question.choices.iter().filter(|choice| answer.is(choice) == Some(true)).collect();
        match right.len() {
            1 => {}
            0 => found.push(("choices", format!("no choice matches the computed answer, {answer}"))),
            _ => {
                found.push(("choices", format!("more than one choice matches the computed answer, {answer}")))
            }
        }
        let impossible = question.choices.iter().find(|choice| answer.is(choice).is_none());
        if let Some(choice) = impossible {
            found.push(("choices", format!("{choice:?} is not {}", answer.kind())));
        }
    }
    found
}
