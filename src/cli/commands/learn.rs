//! `schedscope learn`: runs the course in the console, or checks lessons headless.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use clap::Args;
use schedscope_api::summary::counted;
use schedscope_api::text::clean;
use schedscope_files::BaseDirectory;
use schedscope_input::ConfinedReader;
use schedscope_session::spawn_sandbox;
use schedscope_tui::lesson_check::check;
use schedscope_tui::lessons::{Course, CourseProgress, Lesson, LessonError, ProgressStore, bundled};

use crate::cli::console::progress_file::ProgressFile;
use crate::cli::flags::ConsoleArgs;
use crate::cli::output::print;
use crate::cli::program::Program;
use crate::cli::{console, exit_code};

/// Arguments of `schedscope learn`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes of --check: 0 the scheduler's result matches the expected answer of every question; 1 it does not; \
                  2 a lesson cannot be read."
)]
pub struct LearnArgs {
    /// Take the lessons headless, and verify their answers, evidence and instructions
    #[arg(long)]
    pub check: bool,
    /// List the lessons and show which are completed
    #[arg(long, conflicts_with = "check")]
    pub list: bool,
    /// Reset the saved progress
    #[arg(long, conflicts_with_all = ["check", "list"])]
    pub forget: bool,
    /// Number or name of a bundled lesson, a course (basics or internals), or files and directories with custom lessons
    #[arg(value_name = "LESSON|FILE|DIR")]
    pub lessons: Vec<PathBuf>,
    /// Console flags.
    #[command(flatten)]
    pub console: ConsoleArgs,
}

const LESSON_FILE: &str = "lesson.toml";

/// Opens, lists or checks lessons, and returns the exit code.
pub(super) fn run(args: &LearnArgs, program: &Program) -> anyhow::Result<u8> {
    let store = ProgressFile::new();
    if args.forget {
        store.reset().with_context(|| store.path.display().to_string())?;
        print(&format!("lesson progress was reset in {}\n", store.path.display()))?;
        return Ok(exit_code::OK);
    }

    let course = bundled::course().map_err(|errors| anyhow::anyhow!(lines(&errors)))?;
    let (lessons, at) = select_lessons(args, course)?;
    if args.check {
        return check_all(&lessons, program);
    }

    let progress = store.load();
    if args.list {
        print(&list(&lessons, &progress))?;
        return Ok(exit_code::OK);
    }

    let at = at.unwrap_or_else(|| progress.first_incomplete(&lessons));
    open_console(args, lessons, at, progress, store, program)
}

/// Returns the lessons that the arguments select, and the index of the lesson to open if one is named.
fn select_lessons(args: &LearnArgs, course: Vec<Lesson>) -> anyhow::Result<(Vec<Lesson>, Option<usize>)> {
    match args.lessons.as_slice() {
        [] => Ok((course, None)),
        [one] if !one.exists() => {
            let name = one.to_string_lossy();
            let number = name.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
            let index = number
                .filter(|index| *index < course.len())
                .or_else(|| course.iter().position(|lesson| lesson.is_named(&name)))
                .with_context(|| {
                    format!("{name}: no such file or lesson (`schedscope learn --list` lists them)")
                })?;
            if !args.check {
                return Ok((course, Some(index)));
            }

            let is_selected = |(i, lesson): &(usize, Lesson)| *i == index || lesson.is_named(&name);
            let selected = course.into_iter().enumerate().filter(is_selected).map(|(_, lesson)| lesson);
            Ok((selected.collect(), None))
        }
        paths => Ok((read_lessons(paths)?, None)),
    }
}

/// Reads the lessons in files and directories. The error lists every invalid lesson.
fn read_lessons(paths: &[PathBuf]) -> anyhow::Result<Vec<Lesson>> {
    let mut found = Vec::new();
    for path in paths {
        find(path, &mut found)?;
    }

    let mut lessons = Vec::new();
    let mut errors = Vec::new();
    for file in &found {
        match read(file) {
            Ok(lesson) => lessons.push(lesson),
            Err(error) => errors.push(error.to_string()),
        }
    }

    if !errors.is_empty() {
        anyhow::bail!(errors.join("\n"));
    }
    if lessons.is_empty() {
        let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
        anyhow::bail!("no lessons (.toml files) found in {}", paths.join(", "));
    }
    Ok(lessons)
}

/// Collects the lesson files at `path`: the file itself, a directory's `lesson.toml`, or else its lessons in
/// name order.
fn find(path: &Path, found: &mut Vec<PathBuf>) -> anyhow::Result<()> {
    if !path.is_dir() {
        found.push(path.to_owned());
        return Ok(());
    }

    let mut names = vec![PathBuf::from(LESSON_FILE)];
    if !path.join(LESSON_FILE).exists() {
        names.clear();
        for entry in std::fs::read_dir(path).with_context(|| path.display().to_string())? {
            let name = PathBuf::from(entry.with_context(|| path.display().to_string())?.file_name());
            if path.join(&name).join(LESSON_FILE).exists() {
                names.push(name.join(LESSON_FILE));
            } else if name.extension().is_some_and(|extension| extension == "toml") {
                names.push(name);
            }
        }
        names.sort();
    }

    let directory = BaseDirectory::new(path);
    for name in names {
        let file = path.join(&name);
        directory.resolve(&name).with_context(|| file.display().to_string())?;
        found.push(file);
    }
    Ok(())
}

/// Reads a lesson and the files that it references.
fn read(file: &Path) -> anyhow::Result<Lesson> {
    let name = file.display().to_string();
    let text = schedscope_input::read_file(file)?.text;
    let directory = file.parent().unwrap_or(Path::new(""));
    let named_by = if file.file_name().is_some_and(|name| name == LESSON_FILE) { directory } else { file };
    let id = named_by.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let reader = ConfinedReader::new(BaseDirectory::new(directory));
    let read_file = |name: &str| reader.read(name).map_err(Into::into);
    Lesson::read(&name, &id, &text, &read_file).map_err(|errors| anyhow::anyhow!(lines(&errors)))
}

fn lines(errors: &[LessonError]) -> String {
    errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

fn list(lessons: &[Lesson], progress: &CourseProgress) -> String {
    let mut rows = vec![["NUMBER", "COURSE", "NAME", "CORRECT", "TITLE"].map(str::to_owned)];
    rows.extend(lessons.iter().zip(1_usize..).map(|(lesson, number)| {
        let done = progress.of(&lesson.id);
        let correct = done.map_or_else(|| "-".to_owned(), |done| format!("{}/{}", done.right, done.of));
        let course = if lesson.course.is_empty() { "-" } else { lesson.course }.to_owned();
        [
            number.to_string(),
            course,
            clean(&lesson.id).into_owned(),
            correct,
            clean(&lesson.title).into_owned(),
        ]
    }));

    let width = rows.iter().map(|[_, _, name, ..]| name.chars().count()).max().unwrap_or(0);
    let mut text = String::new();
    for [number, course, name, correct, title] in rows {
        text.push_str(&format!("{number:6}   {course:9}   {name:width$}   {correct:7}   {title}\n"));
    }

    let n_done = lessons.iter().filter(|lesson| progress.of(&lesson.id).is_some()).count();
    text.push_str(&format!("\nCompleted: {n_done} of {}\n", lessons.len()));
    text
}

/// Checks the expected answers of every lesson against the scheduler, and returns the exit code.
fn check_all(lessons: &[Lesson], program: &Program) -> anyhow::Result<u8> {
    let mut n_questions = 0;
    let mut n_failed = 0;
    let mut text = String::new();

    for lesson in lessons {
        match check(lesson, &program.registry) {
            Ok(answers) => {
                n_questions += answers.len();
                let answers: Vec<String> = answers.iter().map(ToString::to_string).collect();
                text.push_str(&format!("{}: {}\n", clean(&lesson.id), clean(&answers.join(" | "))));
            }
            Err(found) => {
                n_failed += 1;
                for problem in found {
                    text.push_str(&format!("{}\n", clean(&problem.to_string().replace('\n', "; "))));
                }
            }
        }
    }

    if n_failed > 0 {
        text.push_str(&format!("{n_failed} of {} lessons failed the check\n", lessons.len()));
        print(&text)?;
        return Ok(exit_code::DIFFERENT);
    }

    let questions = lessons.iter().flat_map(|lesson| &lesson.questions);
    let result = match questions.filter(|question| question.answer.is_none()).count() {
        0 => "all answers match the scheduler".to_owned(),
        n => format!(
            "all computed answers match the scheduler; {} cannot be checked",
            counted(n, "literal answer")
        ),
    };
    let totals = [counted(lessons.len(), "lesson"), counted(n_questions, "question")].join(", ");
    text.push_str(&format!("{totals}: {result}\n"));
    print(&text)?;
    Ok(exit_code::OK)
}

/// Opens the console on the lesson at index `at`, and returns the exit code.
fn open_console(
    args: &LearnArgs,
    lessons: Vec<Lesson>,
    at: usize,
    progress: CourseProgress,
    store: ProgressFile,
    program: &Program,
) -> anyhow::Result<u8> {
    // Validate everything before the terminal is initialized.
    let options = console::options(&args.console, program)?;
    let course = Course::open(lessons.into(), at, program.registry.clone(), progress, Some(Arc::new(store)))?;
    schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
    console::start_log(&args.console, &options.log)?;

    let session =
        spawn_sandbox(course.initial(), "lesson".into(), None, None).context("starting the session")?;
    let reason = schedscope_tui::run_with(session, options, Some(course))
        .map_err(|error| console::with_hint(&error))?;
    Ok(exit_code::from_console(reason))
}
