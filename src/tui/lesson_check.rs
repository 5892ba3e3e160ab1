//! Checks a lesson's expected answers against the scheduler's actual results, and that the console shows the
//! states from which they were computed.

use std::sync::Arc;

use schedscope_scheduler::framework::runtime::Registry;
use schedscope_session::{Backend as _, SandboxBackend};

use crate::lessons::{
    Answer, Course, CourseError, Lesson, LessonError, PlayError, Played, Progress, Question, play,
};
use crate::settings::Appearance;
use crate::shell::{Effect, Shell};
use crate::theme::{ColorDepth, Theme};

/// A problem in a lesson that parsed successfully.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LessonProblem {
    /// The lesson failed to run.
    #[error(transparent)]
    Play(#[from] PlayError),
    /// The console cannot open the lesson.
    #[error(transparent)]
    Course(#[from] CourseError),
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
    found.extend(take_in_console(lesson, &played, registry).err());
    if found.is_empty() {
        Ok(played.questions.into_iter().map(|question| question.answer).collect())
    } else {
        Err(found)
    }
}

/// Takes the lesson in a console without a terminal, and compares its session with each question and answer.
fn take_in_console(lesson: &Lesson, played: &Played, registry: &Registry) -> Result<(), LessonProblem> {
    let course = Course::open(Arc::from([lesson.clone()]), 0, registry.clone(), Progress::default(), None)?;
    let mut session = SandboxBackend::new(course.initial());
    let mut shell = Shell::new(
        Arc::new(session.view(0)),
        Appearance::with_theme(Theme::dark(ColorDepth::TrueColor), false),
    );
    let mut effects = shell.open_course(course);
    for (i, (question, played)) in lesson.questions.iter().zip(&played.questions).enumerate() {
        let stages = [("do", played.posed_at, "lesson reveal"), ("until", played.answered_at, "answer")];
        for ((field, n_operations, next_line), digest) in stages.into_iter().zip(played.digests) {
            for effect in effects {
                if let Effect::Session(command) = effect {
                    session.command(command);
                }
            }
            if (session.position().index, session.target().scheduler().digest()) != (n_operations, digest) {
                let reason =
                    "the console shows a different state than the answer is computed from".to_owned();
                return Err(lesson
                    .diagnostic(question.place, format!("question {}, {field}", i + 1), reason)
                    .into());
            }
            effects = shell.run_line(next_line);
        }
    }
    Ok(())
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
