//! Checks a lesson's expected answers against the scheduler's actual results, and takes it in a small terminal.

mod learner;

use std::sync::Arc;

use schedscope_scheduler::framework::runtime::Registry;

use crate::lessons::{
    Answer, Course, CourseError, CourseProgress, Expression, Lesson, LessonError, PlayError, Played,
    Question, play,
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
        report("text", learner.can_read(&lesson.text));
        report("choices", question.choices.iter().try_for_each(|choice| learner.can_read(choice)));
        report("ask", learner.can_read(&question.ask).and_then(|()| learner.follow(&question.ask)));

        report("evidence", Learner::new(&course).cannot_see(&question.evidence));

        // What an incorrect answer adds to the panel must leave room for the reason and its evidence.
        let guesses = incorrect_answers(question, &played.answer);
        let seen = guesses.iter().skip(1).try_for_each(|guess| {
            let mut learner = Learner::new(&course);
            learner.enter(&format!("answer {guess}"));
            learner.sees(&question.evidence).and_then(|()| learner.can_read(&question.because))
        });
        report("evidence", seen);

        let command = guesses.first().map(|guess| format!("answer {guess}"));
        learner.enter(command.as_deref().unwrap_or("lesson reveal"));
        report("until", learner.is_at(played.answered_at, played.digests[1]));
        report("evidence", learner.sees(&question.evidence));
        report("because", learner.can_read(&question.because));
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

/// Returns the incorrect answers to try, longest first.
fn incorrect_answers<'q>(question: &'q Question, answer: &Answer) -> Vec<&'q str> {
    let typed = ["yes", "no", "0", "1"].into_iter().filter(|_| question.choices.is_empty());
    let guesses = question.choices.iter().map(String::as_str).chain(typed);
    let mut guesses: Vec<&str> = guesses.filter(|guess| answer.is(guess) == Some(false)).collect();
    guesses.sort_by_key(|guess| std::cmp::Reverse(guess.len()));
    guesses
}

fn compare(question: &Question, answer: &Answer) -> Vec<(&'static str, String)> {
    let mut found = Vec::new();
    let Some(call) = question.answer.as_ref().map(Expression::text) else {
        let is_choice = question.choices.contains(&question.expect);
        found.extend(
            (!is_choice).then(|| ("expect", format!("{:?} is not one of the choices", question.expect))),
        );
        return found;
    };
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
