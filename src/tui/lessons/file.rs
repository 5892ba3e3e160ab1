//! Strict parser for TOML lesson files (see docs/reference/lessons.md). Every error includes its source location.

use std::fmt;

use serde::Deserialize;
use toml::Spanned;

use schedscope_api::manifest::{Place, Source};
use schedscope_sandbox::edit::parse::ReadFileError;

use super::evidence_row::EvidenceRow;
use super::expression::Expression;
use super::script::{ScriptStep, Until};

/// The panes, and the panels of the inspector, that a lesson can focus.
pub(crate) const PANES: &[&str] = &[
    "queues",
    "cycle",
    "matrix",
    "waiting",
    "nodes",
    "details",
    "log",
    "timeline",
    "inspector",
    "inspector/state",
    "inspector/calls",
    "inspector/cache",
    "inspector/queue",
    "inspector/order",
    "inspector/framework",
];

/// An error in a lesson, with its source location.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct LessonError {
    /// The file name.
    pub file: String,
    /// The one-based line.
    pub line: usize,
    /// The one-based column.
    pub column: usize,
    /// The field, such as `question 2, answer`. Empty if the TOML could not be deserialized.
    pub field: String,
    /// A one-sentence description of the error.
    pub reason: String,
}

impl fmt::Display for LessonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}: ", self.file, self.line, self.column)?;
        if !self.field.is_empty() {
            write!(f, "{}: ", self.field)?;
        }
        f.write_str(&self.reason)
    }
}

/// A lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lesson {
    /// The ID used in the lesson list and the progress file: the name of the lesson's file or directory.
    pub id: String,
    /// The name of the built-in course that contains the lesson. Empty for a custom lesson.
    pub course: &'static str,
    /// The file name.
    pub file: String,
    /// The title.
    pub title: String,
    /// The topic in a word or two, such as a plugin name.
    pub topic: String,
    /// A short description of the scenario.
    pub text: String,
    /// The pane to focus initially.
    pub look: Option<String>,
    /// The cluster and scheduler configuration.
    pub setup: Setup,
    /// The questions.
    pub questions: Vec<Question>,
}

/// The cluster and scheduler configuration of a lesson.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setup {
    /// The random seed.
    pub seed: u64,
    /// The feature gates, in kube-scheduler's flag syntax.
    pub gates: String,
    /// A `KubeSchedulerConfiguration`, or `None` for the default configuration.
    pub config: Option<Source>,
    /// The manifests of the cluster's objects.
    pub manifests: Vec<Source>,
    /// Whether simulated controllers run, which provision and bind volumes and create claims from templates.
    pub controllers: bool,
}

/// A question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// The question text.
    pub ask: String,
    /// The expression that computes the correct answer. Without one, the answer is the choice in `expect`.
    pub answer: Option<Expression>,
    /// The answer that the author expects.
    pub expect: String,
    /// The choices. Empty for a free-text question.
    pub choices: Vec<String>,
    /// The steps that run before the question is posed.
    pub script_steps: Vec<ScriptStep>,
    /// The steps that the question asks the learner to take. They run after it is posed.
    pub learner_steps: Vec<ScriptStep>,
    /// How far the simulation runs before the answer is evaluated.
    pub until: Until,
    /// The hints, in the order in which they are shown.
    pub hints: Vec<String>,
    /// The reason for the correct answer, shown after any answer.
    pub because: String,
    /// The pane to focus when the answer is shown.
    pub look: Option<String>,
    /// The rows of that pane that show the answer. They are covered until the learner has answered.
    pub evidence: Vec<EvidenceRow>,
    /// The facts from which the answer follows, as texts that the screen has while the question is open.
    pub given: Vec<EvidenceRow>,
    /// The line and column of `expect`, for error messages.
    pub place: (usize, usize),
    /// The line and column of `answer`, or else of `expect`.
    pub answer_location: (usize, usize),
}

type Text = Spanned<String>;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawLesson {
    title: Text,
    topic: Text,
    text: Text,
    look: Option<Text>,
    #[serde(default = "one")]
    seed: u64,
    #[serde(default)]
    gates: String,
    config: Option<Text>,
    #[serde(rename = "config-file")]
    config_file: Option<Text>,
    cluster: Option<Text>,
    #[serde(default)]
    files: Vec<Text>,
    #[serde(default)]
    controllers: bool,
    #[serde(default, rename = "question")]
    questions: Vec<Spanned<RawQuestion>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawQuestion {
    ask: Text,
    answer: Option<Text>,
    expect: Spanned<Expected>,
    #[serde(default)]
    choices: Vec<Text>,
    #[serde(default, rename = "do")]
    script_steps: Vec<Text>,
    #[serde(default, rename = "then")]
    learner_steps: Vec<Text>,
    until: Option<Text>,
    #[serde(default)]
    hints: Vec<String>,
    #[serde(default)]
    because: String,
    look: Option<Text>,
    #[serde(default)]
    evidence: Vec<Text>,
    #[serde(default)]
    given: Vec<String>,
}

/// The value of `expect`: a string, an integer or a boolean.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Expected {
    Text(String),
    Number(i64),
    YesNo(bool),
}

const fn one() -> u64 {
    1
}

/// A callback that reads a file referenced by a lesson.
pub type ReadFile<'a> = &'a dyn Fn(&str) -> Result<String, ReadFileError>;

struct Reader<'a> {
    file: &'a str,
    text: &'a str,
    errors: Vec<LessonError>,
}

impl Reader<'_> {
    fn place(&self, offset: usize) -> (usize, usize) {
        let place = Place::find(self.text, offset);
        (place.line, place.column)
    }

    fn error(&mut self, offset: usize, field: impl Into<String>, reason: impl fmt::Display) {
        let (line, column) = self.place(offset);
        let field = field.into();
        let reason = reason.to_string();
        self.errors.push(LessonError { file: self.file.to_owned(), line, column, field, reason });
    }

    fn non_empty(&mut self, text: &Text, field: &str) -> String {
        if text.get_ref().trim().is_empty() {
            self.error(text.span().start, field, "must not be empty");
        }
        reflow(text.get_ref())
    }

    fn pane(&mut self, look: Option<Text>, field: &str) -> Option<String> {
        let look = look?;
        if !PANES.contains(&look.get_ref().as_str()) {
            let reason = format!("unknown pane {:?}; valid panes: {}", look.get_ref(), PANES.join(", "));
            self.error(look.span().start, field, reason);
        }
        Some(look.into_inner())
    }

    fn script_steps(&mut self, texts: &[Text], field: &str) -> Vec<ScriptStep> {
        let source = format!("{}: {field}", self.file);
        let step = |text: &Text| {
            let step = ScriptStep::parse(text.get_ref(), &source);
            step.map_err(|reason| self.error(text.span().start, field, reason)).ok()
        };
        texts.iter().filter_map(step).collect()
    }

    fn question(&mut self, number: usize, document: RawQuestion) -> Option<Question> {
        let field = |name: &str| format!("question {number}, {name}");
        let ask = self.non_empty(&document.ask, &field("ask"));

        let answer_at = document.answer.as_ref().map_or(document.expect.span().start, |it| it.span().start);
        let answer = document.answer.as_ref().map(|text| Expression::parse(text.get_ref())).transpose();
        let answer = answer.map_err(|reason| self.error(answer_at, field("answer"), reason)).ok();
        if document.answer.is_none() && document.choices.is_empty() {
            let reason =
                "is required without choices: add an expression, or list choices that include expect";
            self.error(answer_at, field("answer"), reason);
        }

        let until = match &document.until {
            None => Until::default(),
            Some(text) => Until::parse(text.get_ref()).unwrap_or_else(|reason| {
                self.error(text.span().start, field("until"), reason);
                Until::default()
            }),
        };

        let script_steps = self.script_steps(&document.script_steps, &field("do"));
        let learner_steps = self.script_steps(&document.learner_steps, &field("then"));

        let mut choices: Vec<String> = Vec::new();
        for choice in &document.choices {
            if choices.contains(choice.get_ref()) {
                self.error(
                    choice.span().start,
                    field("choices"),
                    format!("duplicate choice {:?}", choice.get_ref()),
                );
            }
            choices.push(choice.get_ref().clone());
        }
        if choices.len() == 1 || choices.len() > 9 {
            let at = document.choices.first().map_or(0, |choice| choice.span().start);
            self.error(at, field("choices"), "must have 2 to 9 entries, or be omitted");
        }

        let place = self.place(document.expect.span().start);
        let expect = match document.expect.into_inner() {
            Expected::Text(text) => text,
            Expected::Number(number) => number.to_string(),
            Expected::YesNo(yes) => if yes { "yes" } else { "no" }.to_owned(),
        };

        let look = self.pane(document.look, &field("look"));
        let row = |text| EvidenceRow::new(&self.non_empty(text, &field("evidence")));
        let evidence = document.evidence.iter().map(row).collect();

        Some(Question {
            ask,
            answer: answer?,
            expect,
            choices,
            script_steps,
            learner_steps,
            until,
            hints: document.hints.iter().map(|hint| reflow(hint)).collect(),
            because: reflow(&document.because),
            look,
            given: document.given.iter().map(|text| EvidenceRow::new(text)).collect(),
            evidence,
            place,
            answer_location: self.place(answer_at),
        })
    }
}

/// Joins consecutive lines into one paragraph, keeping blank lines as paragraph breaks.
fn reflow(text: &str) -> String {
    let paragraphs = text.trim().split("\n\n");
    let joined = paragraphs.map(|paragraph| paragraph.split_whitespace().collect::<Vec<_>>().join(" "));
    joined.collect::<Vec<_>>().join("\n\n")
}

impl Lesson {
    /// Parses a lesson with the ID `id`. `read` loads the files that the lesson references.
    ///
    /// # Errors
    /// Returns all errors found in the lesson.
    pub fn read(file: &str, id: &str, text: &str, read: ReadFile<'_>) -> Result<Self, Vec<LessonError>> {
        let mut reader = Reader { file, text, errors: Vec::new() };
        let document: RawLesson = match toml::from_str(text) {
            Ok(document) => document,
            Err(error) => {
                let at = error.span().map_or(0, |span| span.start);
                reader.error(at, "", error.message().replace('\n', " "));
                return Err(reader.errors);
            }
        };

        let title = reader.non_empty(&document.title, "title");
        let topic = reader.non_empty(&document.topic, "topic");
        let description = reader.non_empty(&document.text, "text");
        let look = reader.pane(document.look, "look");

        let mut source = |name: &Text, field: &str| match read(name.get_ref()) {
            Ok(text) => Some(Source { name: name.get_ref().clone(), text }),
            Err(reason) => {
                reader.error(name.span().start, field, reason);
                None
            }
        };

        let mut manifests: Vec<Source> = Vec::new();
        if let Some(cluster) = &document.cluster {
            manifests.push(Source { name: format!("{file}: cluster"), text: cluster.get_ref().clone() });
        }
        manifests.extend(document.files.iter().filter_map(|name| source(name, "files")));

        let mut config = document.config_file.as_ref().and_then(|name| source(name, "config-file"));
        if let Some(config) = &document.config
            && document.config_file.is_some()
        {
            reader.error(config.span().start, "config", "cannot be combined with config-file");
        }
        if let Some(text) = &document.config {
            config = Some(Source { name: format!("{file}: config"), text: text.get_ref().clone() });
        }

        if manifests.is_empty() && reader.errors.is_empty() {
            reader.error(0, "cluster", "either cluster or files is required");
        }
        if document.questions.is_empty() {
            reader.error(0, "question", "at least one is required: add a [[question]]");
        }

        let mut questions = Vec::new();
        for (i, question) in document.questions.into_iter().enumerate() {
            questions.extend(reader.question(i + 1, question.into_inner()));
        }
        if !reader.errors.is_empty() {
            return Err(reader.errors);
        }

        Ok(Self {
            id: id.to_owned(),
            course: "",
            file: file.to_owned(),
            title,
            topic,
            text: description,
            look,
            setup: Setup {
                seed: document.seed,
                gates: document.gates,
                config,
                manifests,
                controllers: document.controllers,
            },
            questions,
        })
    }

    /// Returns whether `name` is the lesson's ID or the name of its course.
    pub fn is_named(&self, name: &str) -> bool {
        !name.is_empty() && (self.id == name || self.course == name)
    }

    /// Creates an error at a location in the lesson file.
    pub(crate) fn diagnostic(
        &self,
        (line, column): (usize, usize),
        field: String,
        reason: String,
    ) -> LessonError {
        LessonError { file: self.file.clone(), line, column, field, reason }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    const GOOD: &str = "title = 'T'\ntopic = 'x'\ntext = '''\nOne line\nand more.\n\nAgain.'''\ncluster = 'kind: Pod'\n\
                        [[question]]\nask = 'Which?'\nanswer = 'chosen(web)'\nexpect = 'a'\n";

    fn read(text: &str) -> Result<Lesson, Vec<String>> {
        let no_file = |name: &str| Err(format!("{name}: no such file").into());
        Lesson::read("l.toml", "l", text, &no_file)
            .map_err(|errors| errors.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn parses_a_valid_lesson() {
        let lesson = read(GOOD).unwrap();
        assert_eq!(lesson.text, "One line and more.\n\nAgain.");
        assert_eq!(lesson.questions[0].place, (12, 10));
        assert_eq!(lesson.questions[0].answer.as_ref().map(Expression::text), Some("chosen(web)"));
    }

    #[test]
    fn every_error_is_reported_with_line_and_field() {
        let text = GOOD
            .replace("chosen(web)", "winner(web)")
            .replace("ask = 'Which?'", "ask = ''\nuntil = 'soon enough'\ndo = ['explode']");
        let errors = read(&text).unwrap_err();
        let begins: Vec<bool> = [
            "l.toml:10:7: question 1, ask: must not be empty",
            "l.toml:13:10: question 1, answer: unknown function",
            "l.toml:11:9: question 1, until: invalid value \"soon enough\"",
            "l.toml:12:7: question 1, do: invalid value \"explode\"",
        ]
        .iter()
        .zip(&errors)
        .map(|(begin, error)| error.starts_with(begin))
        .collect();
        assert_eq!(begins, [true; 4], "{errors:#?}");
    }

    #[test]
    fn unknown_fields_are_rejected() {
        let errors = read(&GOOD.replace("topic", "tpoic")).unwrap_err();
        assert!(errors[0].starts_with("l.toml:2:1: unknown field `tpoic`"), "{errors:?}");
        let errors = read(&format!("{GOOD}anwser = 'b'\n")).unwrap_err();
        assert!(errors[0].contains("unknown field `anwser`"), "{errors:?}");
    }

    #[test]
    fn missing_files_are_reported() {
        let errors = read(&GOOD.replace("cluster = 'kind: Pod'", "files = ['c.yaml']")).unwrap_err();
        assert_eq!(errors, ["l.toml:8:10: files: c.yaml: no such file"]);
    }
}
