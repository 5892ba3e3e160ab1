//! Tests `schedscope learn`: checking lessons, listing them, and plain mode.

use super::{RunOutput, TestDir, done};
use crate::support::process::Command;

impl TestDir {
    /// Runs `learn` with its progress stored in the test's directory.
    fn learn(&self, args: &[&str], stdin: &str) -> RunOutput {
        let mut command = Command::schedscope();
        command.arg("learn").args(args).current_dir(self.path());
        done(command.env("XDG_STATE_HOME", self.path().join("state")).input(stdin).output().unwrap())
    }
}

const LESSON: &str = "title = 'T'\ntopic = 'x'\ntext = 'A node.'\nfiles = ['c.yaml']\n\
                      [[question]]\nask = 'Where?'\nanswer = 'chosen(web)'\nexpect = 'a'\n";
const CLUSTER: &str = "apiVersion: v1\nkind: Node\nmetadata: {name: a}\n\
                       status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}\n---\n\
                       apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: main, image: app}]}\n";

#[test]
fn check_does_not_claim_to_have_verified_a_literal_answer() {
    let why = "[[question]]\nask = 'Why?'\nchoices = ['It fits', 'A tie']\nexpect = 'A tie'\n";
    let dir = TestDir::with(&[("one/lesson.toml", &format!("{LESSON}{why}")), ("one/c.yaml", CLUSTER)]);

    let done = dir.learn(&["--check", "one/lesson.toml"], "");

    assert!(done.stdout.ends_with("1 literal answer cannot be checked\n"), "{}{}", done.stdout, done.stderr);
}

#[test]
fn check_reports_custom_lesson_results_through_exit_codes() {
    let dir = TestDir::with(&[("mine/one/lesson.toml", LESSON), ("mine/one/c.yaml", CLUSTER)]);
    let done = dir.learn(&["--check", "mine"], "");
    assert_eq!((done.code, done.stderr.as_str()), (0, ""));
    assert_eq!(done.stdout, "one: a\n1 lesson, 1 question: all answers match the scheduler\n");
    dir.write("mine/two.toml", LESSON.replace("'a'", "'b'").replace("c.yaml", "one/c.yaml"));
    let done = dir.learn(&["--check", "mine"], "");
    assert_eq!(done.code, 1);
    assert!(
        done.stdout.contains("mine/two.toml:8:10: question 1, expect: expected \"b\", but the scheduler computed chosen(web) = a"),
        "{}",
        done.stdout
    );
    dir.write("mine/two.toml", LESSON.replace("chosen(web)", "winner(web)"));
    let done = dir.learn(&["--check", "mine"], "");
    assert_eq!(done.code, 2);
    assert!(
        done.stderr.contains("mine/two.toml:7:10: question 1, answer: unknown function"),
        "{}",
        done.stderr
    );
    assert_eq!(dir.learn(&["--check", "nothing"], "").code, 2);
}

#[test]
fn lesson_runs_in_plain_mode_and_saves_progress() {
    let dir = TestDir::new();
    let done = dir.learn(&["--plain", "filter"], "answer 3\nanswer\nanswer no\nquit\n");
    assert_eq!(done.code, 0, "{}", done.stderr);
    for words in [
        "Filtering by resource requests",
        "Incorrect: 3. Answer: 1",
        "Only node-4 has enough of both resources",
        "answer yes | answer no",
        "Correct: no",
        "Could preemption help",
        "1 of 2 correct",
    ] {
        assert!(done.stdout.contains(words), "{words:?} is not in\n{}", done.stdout);
    }
    let n = schedscope_tui::lessons::bundled::course().unwrap().len();
    let list = dir.learn(&["--list"], "").stdout;
    assert!(list.contains(" 1/2 ") && list.contains(&format!("Completed: 1 of {n}")), "{list}");
    let has_row = |start: [&str; 3]| list.lines().any(|row| row.split_whitespace().take(3).eq(start));
    assert!(has_row(["26", "basics", "startup"]) && has_row(["27", "internals", "skip"]), "{list}");
    assert_eq!(dir.learn(&["--forget"], "").code, 0);
    assert!(dir.learn(&["--list"], "").stdout.contains(&format!("Completed: 0 of {n}")));
}

#[test]
fn learn_without_a_terminal_suggests_plain_mode() {
    let done = TestDir::new().learn(&[], "");
    assert_eq!(done.code, 2);
    assert!(done.stderr.contains("--plain"), "{}", done.stderr);
}

const PROGRESS: &str = "state/schedscope/progress.json";

#[test]
fn two_consoles_keep_each_others_progress() {
    let dir = TestDir::with(&[("first.toml", LESSON), ("second.toml", LESSON), ("c.yaml", CLUSTER)]);
    let script = "mkfifo answers; cat answers | \"$0\" learn --plain first.toml";
    let mut command = Command::new("sh");
    command.args(["-c", script]).arg(crate::support::process::program()).current_dir(dir.path());
    let first = command.env("XDG_STATE_HOME", dir.path().join("state")).spawn().unwrap();
    first.wait_for_line("the first lesson is open", |line| line.contains("Where?"));

    dir.learn(&["--plain", "second.toml"], "answer a\n");
    dir.write("answers", "answer a\n");
    first.wait();

    let progress = std::fs::read_to_string(dir.path().join(PROGRESS)).unwrap();
    assert!(progress.contains("\"first\"") && progress.contains("\"second\""), "{progress}");
}

#[test]
fn a_progress_file_that_cannot_be_parsed_is_reported_and_kept() {
    let dir = TestDir::with(&[
        ("first.toml", LESSON),
        ("c.yaml", CLUSTER),
        (PROGRESS, "{\"lessons\": {\"filter\""),
    ]);

    let done = dir.learn(&["--plain", "first.toml"], "answer a\n");

    assert!(done.stdout.contains("cannot save progress: repair or remove"), "{done:?}");
    assert_eq!(std::fs::read_to_string(dir.path().join(PROGRESS)).unwrap(), "{\"lessons\": {\"filter\"");
}
