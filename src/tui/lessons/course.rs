//! The state of a learner's course: the current lesson and question, and the answer given.
//!
//! The course does no rendering. For each input it returns what the session should do ([`CourseStep`]), and
//! it provides the content to display as [`LessonBlock`]s and [`MenuItem`]s.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_session::SessionPreset;

use super::answer::{names_in, normalize};
use super::evidence_row::EvidenceRow;
use super::file::{Lesson, Question};
use super::guess;
use super::play::{PlayError, Played, PlayedQuestion, play};
use super::progress::{CourseProgress, Done, ProgressStore};
use super::script::object_name;

/// The reason that a course command was rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CourseError {
    /// The course has no lesson at the index it was opened with.
    #[error("lesson not found")]
    NotFound,
    /// The lesson has no current question.
    #[error("no question is open")]
    NoQuestion,
    /// The question is already answered.
    #[error("already answered: continue, or restart the lesson")]
    AlreadyAnswered,
    /// The answer is already revealed.
    #[error("the answer is already shown")]
    AlreadyRevealed,
    /// The question has no hints.
    #[error("this question has no hints: step through the scheduling cycle")]
    NoHints,
    /// All hints have been shown.
    #[error("that was the last hint; you can also reveal the answer")]
    NoMoreHints,
    /// The question is still open.
    #[error("answer the question first, or reveal the answer")]
    Unanswered,
    /// There is no next lesson.
    #[error("that was the last lesson")]
    NoNextLesson,
    /// There is no previous lesson.
    #[error("this is the first lesson")]
    NoPreviousLesson,
    /// The lesson index is beyond this number of lessons.
    #[error("there are {0} lessons")]
    OutOfRange(usize),
    /// No lesson has this number or name.
    #[error("unknown lesson {0:?}: enter a lesson number or name")]
    UnknownLesson(String),
    /// The input matches none of the choices in the second field.
    #[error("{0:?} is not one of the choices: {choices}", choices = .1.join(" | "))]
    NotAChoice(String, Vec<String>),
    /// The input does not have the type of the answer, which is described by the second field.
    #[error("{0:?} is not {1}")]
    WrongType(String, &'static str),
    /// The lesson failed to run.
    #[error(transparent)]
    Play(#[from] PlayError),
}

/// A block of lesson content to display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LessonBlock {
    /// A paragraph of the scenario description.
    Text(String),
    /// The question number, the number of questions, and the question text.
    Question(usize, usize, String),
    /// A hint.
    Hint(String),
    /// How the question was answered, and the correct answer.
    Result(Response, String),
    /// What the run shows about the nodes or pods of an incorrect answer.
    AboutGuess(String),
    /// The reason for the correct answer.
    Because(String),
    /// The lesson result: the number of questions answered correctly, and the number of
    /// questions.
    Done(usize, usize),
}

/// How a learner has answered a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// With the correct answer.
    Correct,
    /// With this other answer.
    Incorrect(String),
    /// By asking for the answer.
    Revealed,
}

/// Something that the learner can do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MenuItem {
    /// Submit one of the question's choices.
    Choice(String),
    /// Type an answer in the described format.
    TypeAnswer(&'static str),
    /// Show the next hint.
    Hint,
    /// Reveal the answer.
    Reveal,
    /// Continue with the next question.
    NextQuestion,
    /// Open the next lesson.
    NextLesson,
    /// Restart the lesson.
    Restart,
    /// List the lessons.
    List,
}

/// The updates to apply to the session and the UI.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CourseStep {
    /// The sandbox state to load into the session.
    pub preset: Option<SessionPreset>,
    /// The pane to focus.
    pub look: Option<String>,
    /// The rows that the pane must keep in view.
    pub evidence: Vec<EvidenceRow>,
    /// The pod that the question is about.
    pub pod: Option<NamespacedName>,
    /// A notification to display in addition to the blocks.
    pub notice: Option<String>,
}

/// The learner's hints and answer for the current question.
#[derive(Clone, Debug, Default)]
struct QuestionState {
    n_hints: usize,
    response: Option<Response>,
}

/// A learner's position and progress in a list of lessons.
#[derive(Clone, Debug)]
pub struct Course {
    lessons: Arc<[Lesson]>,
    registry: Registry,
    at: usize,
    played: Rc<Played>,
    question: usize,
    state: QuestionState,
    /// The length of the session's history.
    n_operations: usize,
    n_correct: usize,
    progress: CourseProgress,
    store: Option<Arc<dyn ProgressStore>>,
}

impl Course {
    /// Opens the lesson at index `at`.
    ///
    /// # Errors
    /// Returns an error if the lesson does not exist or fails to run.
    pub fn open(
        lessons: Arc<[Lesson]>,
        at: usize,
        registry: Registry,
        progress: CourseProgress,
        store: Option<Arc<dyn ProgressStore>>,
    ) -> Result<Self, CourseError> {
        let lesson = lessons.get(at).ok_or(CourseError::NotFound)?;
        let played = Rc::new(play(lesson, &registry)?);

        Ok(Self {
            lessons,
            registry,
            at,
            played,
            question: 0,
            state: QuestionState::default(),
            n_operations: 0,
            n_correct: 0,
            progress,
            store,
        })
    }

    /// Returns the initial sandbox of the current lesson.
    pub fn initial(&self) -> Sandbox {
        self.played.initial.clone()
    }

    /// Returns all lessons.
    pub fn lessons(&self) -> &[Lesson] {
        &self.lessons
    }

    /// Returns the learner's progress.
    pub const fn progress(&self) -> &CourseProgress {
        &self.progress
    }

    /// Returns the index of the current lesson.
    pub const fn at(&self) -> usize {
        self.at
    }

    /// Returns the current lesson.
    pub fn lesson(&self) -> Option<&Lesson> {
        self.lessons.get(self.at)
    }

    /// Returns the current question.
    pub fn question(&self) -> Option<&Question> {
        self.lesson()?.questions.get(self.question)
    }

    /// Whether the answer to the current question is shown, as it is after any response.
    pub const fn is_revealed(&self) -> bool {
        self.state.response.is_some()
    }

    /// Whether the current lesson is complete.
    pub fn is_done(&self) -> bool {
        self.is_revealed() && self.question + 1 >= self.played.questions.len()
    }

    /// Whether there is a lesson after the current one.
    pub(crate) fn has_next(&self) -> bool {
        self.at + 1 < self.lessons.len()
    }

    /// Notes the length of the session's history.
    pub(crate) const fn set_n_operations(&mut self, n_operations: usize) {
        self.n_operations = n_operations;
    }

    /// Returns whether a typed character starts an answer, instead of acting as a key of the console.
    pub(crate) fn starts_answer(&self, typed: char) -> bool {
        let Some((question, played)) = self.question().zip(self.played_question()) else { return false };
        match question.choices.as_slice() {
            _ if self.is_revealed() => false,
            [] if played.answer.number().is_some() => typed.is_ascii_digit(),
            [] => typed.is_alphanumeric(),
            choices => {
                typed.is_ascii_digit()
                    && choices.iter().any(|it| it.starts_with(|c: char| c.is_ascii_digit()))
            }
        }
    }

    /// Whether the panes may reveal the evidence for the open question. They may once the learner has taken a step,
    /// because the cycle pane then shows the result anyway. This does not apply to a question about the inspector.
    pub(crate) fn may_see_evidence(&self) -> bool {
        let has_stepped =
            self.played_question().is_some_and(|question| self.n_operations > question.posed_at);
        let look = self
            .question()
            .and_then(|question| question.look.as_deref())
            .or_else(|| self.lesson()?.look.as_deref());

        has_stepped && !look.is_some_and(|look| look.starts_with("inspector"))
    }

    /// Returns the rows that show the answer to the current question.
    pub(crate) fn evidence(&self) -> &[EvidenceRow] {
        self.question().map_or(&[], |question| &question.evidence)
    }

    fn played_question(&self) -> Option<&PlayedQuestion> {
        self.played.questions.get(self.question)
    }

    /// Returns the step that moves the session to the point at which the current question is posed.
    pub fn step(&self) -> CourseStep {
        let n_ops = self.played_question().map_or(0, |question| question.posed_at);
        // The pane of the answer can be shown at once if the rows that have the answer are covered.
        let covered = self.question().filter(|question| !question.evidence.is_empty());
        let of_question = covered.and_then(|question| question.look.clone());
        let of_lesson = self.lesson().and_then(|lesson| lesson.look.clone());
        let look = if self.question == 0 { of_lesson.or(of_question) } else { of_question.or(of_lesson) };

        let evidence = self.evidence().to_vec();
        CourseStep { preset: Some(self.preset(n_ops)), look, evidence, ..CourseStep::default() }
    }

    fn preset(&self, n_ops: usize) -> SessionPreset {
        SessionPreset::new(self.played.initial.clone(), self.played.ops.get(..n_ops).unwrap_or_default())
    }

    /// Returns the step that moves the session to the point at which the answer is visible.
    fn answer_step(&self) -> CourseStep {
        let Some(question) = self.question() else { return CourseStep::default() };
        let Some(played) = self.played_question() else { return CourseStep::default() };
        let pod = self.pod();
        let look = question.look.clone().or_else(|| self.lesson()?.look.clone());
        let evidence = question.evidence.clone();
        CourseStep { preset: Some(self.preset(played.answered_at)), look, evidence, pod, notice: None }
    }

    /// Returns the pod of the answered question, if the session is at the position of its evidence.
    pub(crate) fn pod_at(&self, position: usize) -> Option<NamespacedName> {
        self.played_question().filter(|played| self.is_revealed() && played.answered_at == position)?;
        self.pod()
    }

    fn pod(&self) -> Option<NamespacedName> {
        self.question()?.answer.as_ref()?.call().argument("POD").map(object_name)
    }

    /// Submits an answer: the text of a choice, or any text if the question has no choices. Whether it is correct or
    /// not, the session runs to the evidence.
    ///
    /// # Errors
    /// Returns an error, and leaves the state unchanged, if the input is not a valid answer or the question
    /// is already answered.
    pub fn answer(&mut self, typed: &str) -> Result<CourseStep, CourseError> {
        let Some(question) = self.question() else { return Err(CourseError::NoQuestion) };
        let Some(played) = self.played_question() else { return Err(CourseError::NoQuestion) };
        if self.is_revealed() {
            return Err(CourseError::AlreadyAnswered);
        }

        let typed = match choice_for(question, typed) {
            Some(choice) => choice.clone(),
            None if question.choices.is_empty() => typed.trim().to_owned(),
            None => return Err(CourseError::NotAChoice(typed.to_owned(), question.choices.clone())),
        };

        match played.answer.is(&typed) {
            None => Err(CourseError::WrongType(typed, played.answer.kind())),
            Some(true) => Ok(self.finish_question(Response::Correct)),
            Some(false) => Ok(self.finish_question(Response::Incorrect(typed))),
        }
    }

    /// Reveals the answer to the current question.
    ///
    /// # Errors
    /// Returns an error if the answer is already revealed.
    pub fn reveal(&mut self) -> Result<CourseStep, CourseError> {
        if self.is_revealed() {
            Err(CourseError::AlreadyRevealed)
        } else {
            Ok(self.finish_question(Response::Revealed))
        }
    }

    fn finish_question(&mut self, response: Response) -> CourseStep {
        self.n_correct += usize::from(response == Response::Correct);
        self.state.response = Some(response);

        let mut step = self.answer_step();
        if self.is_done()
            && let Some(id) = self.lesson().map(|lesson| lesson.id.clone())
        {
            self.progress.record(&id, Done { right: self.n_correct, of: self.played.questions.len() });
            if let Some(Err(error)) = self.store.as_ref().map(|store| store.save(&self.progress)) {
                step.notice = Some(format!("cannot save progress: {error}"));
            }
        }
        step
    }

    /// Shows the next hint.
    ///
    /// # Errors
    /// Returns an error if there are no more hints.
    pub fn hint(&mut self) -> Result<CourseStep, CourseError> {
        let n = self.question().map_or(0, |question| question.hints.len());
        if n == 0 {
            return Err(CourseError::NoHints);
        }
        if self.state.n_hints >= n {
            return Err(CourseError::NoMoreHints);
        }
        self.state.n_hints += 1;
        Ok(CourseStep::default())
    }

    /// Advances to the next question, or to the next lesson after the last question.
    ///
    /// # Errors
    /// Returns an error if the question is unanswered, there is no next lesson, or the next lesson fails to
    /// run.
    pub fn advance(&mut self) -> Result<CourseStep, CourseError> {
        if !self.is_revealed() {
            return Err(CourseError::Unanswered);
        }
        if !self.is_done() {
            self.question += 1;
            self.state = QuestionState::default();
            return Ok(self.step());
        }
        self.next_lesson()
    }

    /// Opens the next lesson.
    ///
    /// # Errors
    /// Returns an error if there is no next lesson or it fails to run.
    pub fn next_lesson(&mut self) -> Result<CourseStep, CourseError> {
        if !self.has_next() {
            return Err(CourseError::NoNextLesson);
        }
        self.go_to(self.at + 1)
    }

    /// Opens the previous lesson.
    ///
    /// # Errors
    /// Returns an error if there is no previous lesson or it fails to run.
    pub fn previous_lesson(&mut self) -> Result<CourseStep, CourseError> {
        self.go_to(self.at.checked_sub(1).ok_or(CourseError::NoPreviousLesson)?)
    }

    /// Restarts the current lesson.
    pub fn restart(&mut self) -> CourseStep {
        self.question = 0;
        self.state = QuestionState::default();
        self.n_correct = 0;
        self.step()
    }

    /// Opens the lesson at a zero-based index.
    ///
    /// # Errors
    /// Returns an error if the lesson does not exist or fails to run. The current lesson then stays open.
    pub fn go_to(&mut self, at: usize) -> Result<CourseStep, CourseError> {
        let lesson = self.lessons.get(at).ok_or(CourseError::OutOfRange(self.lessons.len()))?;
        self.played = Rc::new(play(lesson, &self.registry)?);
        self.at = at;
        Ok(self.restart())
    }

    /// Returns the index of the lesson with this one-based number or ID, or of the first lesson of this course.
    ///
    /// # Errors
    /// Returns an error if the word is neither a number nor the ID of a lesson.
    pub fn find(&self, word: &str) -> Result<usize, CourseError> {
        let by_number = word.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
        let index = by_number.or_else(|| self.lessons.iter().position(|lesson| lesson.is_named(word)));
        index.ok_or_else(|| CourseError::UnknownLesson(word.to_owned()))
    }

    /// Returns the content to display for the current lesson.
    pub fn blocks(&self) -> Vec<LessonBlock> {
        let Some(lesson) = self.lesson() else { return Vec::new() };
        let Some(question) = self.question() else { return Vec::new() };
        let Some(played) = self.played_question() else { return Vec::new() };

        // Every question can rely on the introduction.
        let mut blocks: Vec<LessonBlock> = Vec::new();
        if !self.is_revealed() {
            blocks.extend(lesson.text.split("\n\n").map(|text| LessonBlock::Text(text.to_owned())));
        }
        let n_questions = lesson.questions.len();
        blocks.push(LessonBlock::Question(self.question + 1, n_questions, question.ask.clone()));

        let Some(response) = &self.state.response else {
            blocks.extend(question.hints.iter().take(self.state.n_hints).cloned().map(LessonBlock::Hint));
            return blocks;
        };

        blocks.push(LessonBlock::Result(response.clone(), played.answer.to_string()));
        if let Response::Incorrect(guess) = response
            && let Some((expression, state)) = question.answer.as_ref().zip(played.state.as_ref())
        {
            let facts = guess::facts(guess, &played.answer, expression.call(), state);
            blocks.extend((!facts.is_empty()).then(|| LessonBlock::AboutGuess(facts.join(" "))));
        }
        if !question.because.is_empty() {
            blocks.push(LessonBlock::Because(question.because.clone()));
        }
        if self.is_done() {
            blocks.push(LessonBlock::Done(self.n_correct, n_questions));
        }

        blocks
    }

    /// Returns what the learner can do now, the most likely item first.
    pub(crate) fn menu(&self) -> Vec<MenuItem> {
        let Some(question) = self.question() else { return vec![MenuItem::List] };
        let Some(played) = self.played_question() else { return vec![MenuItem::List] };

        if self.is_revealed() {
            return match (self.is_done(), self.has_next()) {
                (false, _) => vec![MenuItem::NextQuestion, MenuItem::Restart, MenuItem::List],
                (true, true) => vec![MenuItem::NextLesson, MenuItem::Restart, MenuItem::List],
                (true, false) => vec![MenuItem::List, MenuItem::Restart],
            };
        }

        let mut items: Vec<MenuItem> = question.choices.iter().cloned().map(MenuItem::Choice).collect();
        if items.is_empty() {
            items.push(MenuItem::TypeAnswer(played.answer.kind()));
        }
        if self.state.n_hints < question.hints.len() {
            items.push(MenuItem::Hint);
        }

        items.extend([MenuItem::Reveal, MenuItem::List]);
        items
    }
}

/// Returns the choice that an input names. A list of names can be in any order, and a sentence can be cut short.
fn choice_for<'q>(question: &'q Question, typed: &str) -> Option<&'q String> {
    let names = |text: &str| names_in(text).map(normalize).collect::<BTreeSet<_>>();
    let is_meant = |choice: &&String| match question.answer {
        Some(_) => names(choice) == names(typed),
        None => normalize(choice).starts_with(&normalize(typed)),
    };

    let exact = question.choices.iter().find(|choice| normalize(choice) == normalize(typed));
    let mut meant = question.choices.iter().filter(is_meant);
    exact.or_else(|| meant.next().filter(|_| meant.next().is_none()))
}
