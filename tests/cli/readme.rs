//! Checks that the commands in the README and the user guide run as written.
//!
//! Every line after a `$` in a `console` block is run by a shell in a terminal. A stub `kubectl` prints a
//! dump, `cargo run --release` starts the test build of the program, and other cargo commands are assumed to
//! succeed. Documented output must match exactly; a `...` line matches any lines.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;

use super::{TestDir, dumps};
use crate::support::pty::{self, program};

const KUBECTL: &str = "#!/bin/sh
case \"$*\" in
    'get '*' -o yaml') cat \"$DUMP\" ;;
    *) echo \"kubectl: unexpected arguments: $*\" >&2; exit 64 ;;
esac
";

const CARGO: &str = "#!/bin/sh
case \"$1 $2\" in
    'run --release') shift 2; [ \"$1\" != -- ] || shift; exec schedscope \"$@\" ;;
    'run --example') [ -f \"$ROOT/examples/$3.rs\" ] ;;
    'test --locked' | 'build --release' | 'install --path') ;;
    *) echo \"cargo: unexpected arguments: $*\" >&2; exit 64 ;;
esac
";

/// The pages whose commands are run, in this order and in one directory.
const PAGES: &[&str] = &[
    "README.md",
    "docs/sandbox.md",
    "docs/console.md",
    "docs/examples.md",
    "docs/replay.md",
    "docs/testing.md",
];

/// A documented command and its output.
#[derive(Debug)]
struct Example {
    command: String,
    output: Vec<String>,
}

fn examples() -> Vec<Example> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let pages: Vec<String> = PAGES.iter().map(|page| fs::read_to_string(root.join(page)).unwrap()).collect();
    let mut examples: Vec<Example> = Vec::new();
    let mut is_console = false;
    for line in pages.iter().flat_map(|page| page.lines()) {
        match (line.strip_prefix("```"), line.strip_prefix("$ ")) {
            (Some(language), _) => is_console = !is_console && language == "console",
            (None, Some(command)) if is_console => {
                examples.push(Example { command: command.to_owned(), output: Vec::new() });
            }
            (None, None) if is_console => {
                examples.last_mut().unwrap().output.push(line.trim_end().to_owned())
            }
            _ => {}
        }
    }
    examples
}

/// Creates a directory with the stub programs and the dump files that the commands need.
fn dir() -> TestDir {
    let dir = TestDir::new();
    let bin = dir.path().join("bin");
    fs::create_dir(&bin).unwrap();
    symlink(program(), bin.join("schedscope")).unwrap();
    for (name, script) in [("kubectl", KUBECTL), ("cargo", CARGO)] {
        fs::write(bin.join(name), script).unwrap();
        fs::set_permissions(bin.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    for name in ["broken.yaml", "scheduler.yaml"] {
        fs::copy(dumps().join(name), dir.path().join(name)).unwrap();
    }
    dir
}

/// Returns a shell script that runs `command` in the test's directory, with the stubs on `PATH`.
fn shell(dir: &TestDir, command: &str) -> String {
    let directory = dir.path().display();
    let (root, dump) = (env!("CARGO_MANIFEST_DIR"), dumps().join("shop.yaml"));
    format!(
        "cd '{directory}'; PATH='{directory}/bin':\"$PATH\"; ROOT='{root}'; DUMP='{}'; export PATH ROOT DUMP; {command}",
        dump.display()
    )
}

#[test]
fn every_command_runs_as_written() {
    let examples = examples();
    assert!(examples.len() >= 4, "{examples:?}");
    let dir = dir();
    for Example { command, output } in &examples {
        let terminal = pty::PtyCommand::with_program(Path::new("sh"), &["-c", &shell(&dir, command)]).start();
        let is_over = |terminal: &pty::Terminal| terminal.text().contains("<exit ");
        terminal
            .wait_until("a console or an end", || terminal.screen().alternate_screen() || is_over(&terminal));
        let mut terminal = terminal;
        if terminal.screen().alternate_screen() {
            terminal.wait_console();
            terminal.send("q");
        }
        let code = terminal.wait_exit();
        let is_rejected = output.iter().any(|line| line.starts_with("schedscope: "));
        let is_expected = if is_rejected { code == 2 } else { code <= 1 };
        assert!(is_expected, "$ {command}\nexit code {code}\n{}", terminal.text());
        if !output.is_empty() {
            let script = shell(&dir, &format!("{{ {command}\n}} 2>&1"));
            let done = Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_prints(command, output, &String::from_utf8(done.stdout).unwrap());
        }
    }
    // The pages must show each of the essential commands.
    let names = examples.iter().map(|example| example.command.as_str()).collect::<Vec<_>>().join("\n");
    for word in ["cargo run --release", "cargo test", "schedscope sandbox -f", "schedscope run -f", "-o json"]
    {
        assert!(names.contains(word), "no page shows {word}:\n{names}");
    }
}

/// Asserts that the output matches the documented output, where `...` matches any lines.
#[track_caller]
fn assert_prints(command: &str, shown: &[String], printed: &str) {
    let mut rest: Vec<&str> = printed.lines().map(str::trim_end).collect();
    let mut may_skip = false;
    for line in shown {
        if line == "..." {
            may_skip = true;
            continue;
        }
        let at = if may_skip { rest.iter().position(|other| other == line) } else { Some(0) };
        let at = at.filter(|at| rest.get(*at) == Some(&line.as_str()));
        let Some(at) = at else { panic!("$ {command}\ndocumented:\n{line}\nprinted:\n{printed}") };
        rest.drain(..=at);
        may_skip = false;
    }
    assert!(
        may_skip || rest.is_empty(),
        "$ {command}\nmore is printed than is documented:\n{}",
        rest.join("\n")
    );
}
