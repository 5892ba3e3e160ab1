//! Checks a lesson's expected answers against the scheduler's actual results, and takes it in a small terminal.

mod learner;

use std::sync::Arc;

use schedscope_scheduler::framework::runtime::Registry;

use crate::lessons::play::PlayedQuestion;
use crate::lessons::{
    Answer, Course, CourseError, CourseProgress, Lesson, LessonError, PlayError, Played, Question, play,
};
use learner::{Learner, Obstacle};

/// A problem in a lesson that parsed successfully.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LessonProblem {
    /// The lesson failed to run.
    #[error(transparent)]
    Play(#[from] PlayError),
    /// The console cannot open the lesson.
    #[error(transparent)]
    Course(#[from] CourseError),
    /// The expected answer differs from the actual one, the choices do not contain exactly one correct
    /// answer, or the console does not show what the question says.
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
    found.extend(take_in_console(lesson, &played, registry).unwrap_or_else(|error| vec![error.into()]));
    if found.is_empty() {
        Ok(played.questions.into_iter().map(|question| question.answer).collect())
    } else {
        Err(found)
    }
}

/// Takes the lesson in a console without a terminal. Returns what a learner cannot see or do.
fn take_in_console(
    lesson: &Lesson,
    played: &Played,
    registry: &Registry,
) -> Result<Vec<LessonProblem>, CourseError> {
    let mut course =
        Course::open(Arc::from([lesson.clone()]), 0, registry.clone(), CourseProgress::default(), None)?;
    let mut learner = Learner::new(&course);

    let mut found = Vec::new();
    for (i, (question, played)) in lesson.questions.iter().zip(&played.questions).enumerate() {
        let mut report = |field: &str, result: Result<(), Obstacle>| {
            if let Err(obstacle) = result {
                let field = format!("question {}, {field}", i + 1);
                found.push(lesson.diagnostic(question.place, field, obstacle.to_string()).into());
            }
        };

        if i == 0 {
            report("text", Learner::new(&course).follow(&lesson.text));
        } else {
            course.reveal()?;
            course.advance()?;
            learner.enter("answer");
        }

        report("do", learner.is_at(played.posed_at, played.digests[0]));
        report("hints", follow_hints(question, &course));
        report("given", learner.knows(&question.given));
        report("ask", learner.can_read(&question.ask).and_then(|()| learner.follow(&question.ask)));

        learner.enter("lesson reveal");
        report("until", learner.is_at(played.answered_at, played.digests[1]));
        if !question.evidence.is_empty() {
            report(
                "evidence",
                learner.sees(&question.evidence).and_then(|()| answer_incorrectly(question, played, &course)),
            );
            report("because", learner.can_read(&question.because));
        }
        report("because", learner.follow(&question.because));
    }

    Ok(found)
}

fn follow_hints(question: &Question, course: &Course) -> Result<(), Obstacle> {
    let mut learner = Learner::new(course);
    question.hints.iter().try_for_each(|hint| {
        learner.enter("lesson hint");
        learner.follow(hint)
    })
}

/// Checks that the evidence stays covered after an incorrect answer, and that the keys of the feedback uncover it.
fn answer_incorrectly(question: &Question, played: &PlayedQuestion, course: &Course) -> Result<(), Obstacle> {
    let mut guesses = question.choices.iter().map(String::as_str).chain(["yes", "no", "0", "1"]);
    let guess = guesses.find(|guess| played.answer.is(guess) == Some(false));
    let guess = guess.ok_or(Obstacle::NoIncorrectAnswer)?;
    let evidence = &question.evidence;
    let mut learner = Learner::new(course);
    learner.cannot_see(evidence)?;
    learner.enter(&format!("answer {guess}"));
    learner.cannot_see(evidence)?;
    learner.follow_feedback()?;
    learner.sees(evidence).map_err(|_| Obstacle::NotUncovered)
}

fn compare(question: &Question, answer: &Answer) -> Vec<(&'static str, String)> {
    let mut found = Vec::new();
    let call = question.answer.text();
    let expected = &question.expect;
    let computed = format!("the scheduler computed {call} = {answer}");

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
