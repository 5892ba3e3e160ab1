//! Runs documented shell commands in a directory with the files that they name, against a served sandbox.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use clap::ArgMatches;
use tempfile::TempDir;

use super::page::{Example, Page};
use super::{files_in, root};
use crate::support::process::{Command, Process, program};
use crate::support::pty::{PtyCommand, Terminal};

/// Programs of other projects. A command that uses only these is not run.
const EXTERNAL: &[&str] = &["cargo", "deploy/release", "docker", "export", "kube-scheduler", "kubectl"];
/// Standard programs that are run.
const STANDARD: &[&str] = &["cat", "head", "mkdir", "printf", "rm", "tee", "yes"];

/// Scripts on `PATH`. Exit codes are logged, because a pipeline hides them.
const SCRIPTS: [(&str, &str); 4] = [
    ("schedscope", r#""$PROGRAM" "$@"; code=$?; echo "$code $*" >> "$CODES"; exit $code"#),
    (
        "kubectl",
        r#"case "$1" in get) cat "$FILES/cluster.yaml";; kustomize) cat "$FILES/release.yaml";; esac"#,
    ),
    ("helm", r#"cat "$FILES/release.yaml""#),
    ("jq", "cat"),
];

/// The input files of the examples, and the cluster that their kubeconfig refers to.
pub struct Fixtures {
    _server: Process,
    directory: TempDir,
}

impl Fixtures {
    pub fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let [bin, files, kubeconfig] = ["bin", "files", "kubeconfig"].map(|name| directory.path().join(name));
        fs::create_dir(&bin).unwrap();
        for (name, script) in SCRIPTS {
            fs::write(bin.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
            fs::set_permissions(bin.join(name), fs::Permissions::from_mode(0o755)).unwrap();
        }
        copy_files(&root().join("examples"), &files);

        let command = |arguments: &str| {
            let mut command = Command::schedscope();
            command.args(arguments.split(' ')).current_dir(&files).env("KUBECONFIG", &kubeconfig);
            command
        };
        // Without a scheduler, its pods would become overdue during the test, which makes a what-if inconclusive.
        let serve = "sandbox -f cluster.yaml --serve-api --no-console --kubeconfig-out ../kubeconfig";
        let server = command(serve).spawn().unwrap();
        server.wait_for_line("the address, which follows the kubeconfig", |_| true);
        for arguments in ["dump -o cluster.tar.gz", "run -f cluster.yaml --record session.rec"] {
            let done = command(arguments).output().unwrap();
            assert!(matches!(done.status.code(), Some(0 | 1)), "{arguments}: {done:?}");
        }
        Self { _server: server, directory }
    }
}

/// The working directory of one page.
pub struct Shell<'a> {
    fixtures: &'a Fixtures,
    directory: TempDir,
}

impl<'a> Shell<'a> {
    /// Creates a directory with `examples/`, as in a clone of the repository or in the release archive.
    pub fn new(fixtures: &'a Fixtures) -> Self {
        let directory = tempfile::tempdir().unwrap();
        copy_files(&root().join("examples"), &directory.path().join("examples"));

        Self { fixtures, directory }
    }

    /// Creates a directory for the examples of `--help`, whose file names stand for the user's own files.
    pub fn for_help(fixtures: &'a Fixtures, page: &Page) -> Self {
        let directory = tempfile::tempdir().unwrap();
        copy_files(&fixtures.directory.path().join("files"), directory.path());

        // A command does not overwrite a file.
        for name in page.examples.iter().flat_map(Example::written_files) {
            let path = directory.path().join(name);
            if path.exists() {
                fs::remove_file(path).unwrap();
            }
        }
        Self { fixtures, directory }
    }

    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Checks an example. Returns the printed lines if it documents any.
    pub fn run(&self, example: &Example) -> anyhow::Result<Option<Vec<String>>> {
        if let Some(reason) = reason_not_to_run(&example.command)? {
            ensure!(example.output.is_empty(), "its output cannot be checked, because it {reason}");
            #[expect(clippy::print_stdout, reason = "--nocapture lists the commands that are not run")]
            {
                println!("not run, because it {reason}: {}", example.command);
            }
            return Ok(None);
        }
        let codes = self.directory().join(".codes");
        fs::write(&codes, "")?;
        let script = self.script(&example.command, &codes);
        let printed = if example.output.is_empty() {
            run_in_terminal(&script)
        } else {
            let done = Command::new("sh").args(["-c", &format!("exec 2>&1\n{script}")]).output()?;
            String::from_utf8(done.stdout)?
        };
        for line in fs::read_to_string(&codes)?.lines() {
            let (code, arguments) = line.split_once(' ').context("a code without arguments")?;
            let implied = implied_codes(arguments, &example.output.join("\n"));
            ensure!(
                implied.contains(&code),
                "schedscope {arguments} exits with {code}, but the page implies {implied:?}\n{}",
                printed.trim_end()
            );
        }
        let lines = printed.lines().map(|line| line.trim_end().to_owned());
        Ok((!example.output.is_empty()).then(|| lines.collect()))
    }

    fn script(&self, command: &str, codes: &Path) -> String {
        let (fixtures, directory) = (self.fixtures.directory.path().display(), self.directory().display());
        format!(
            "cd '{directory}'\n\
             export PATH='{fixtures}/bin':\"$PATH\" FILES='{fixtures}/files' KUBECONFIG='{fixtures}/kubeconfig'\n\
             export PROGRAM='{}' CODES='{}' SCHEDSCOPE_SETTINGS=/nonexistent XDG_STATE_HOME='{directory}/.state'\n\
             {command}\n",
            program().display(),
            codes.display()
        )
    }
}

fn copy_files(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for path in files_in(from).into_iter().filter(|path| path.is_file()) {
        fs::copy(&path, to.join(path.file_name().unwrap())).unwrap();
    }
}

/// Returns the exit codes that a reader expects of a command, given the output that the page shows for it.
fn implied_codes(arguments: &str, output: &str) -> &'static [&'static str] {
    /// The commands whose exit code 1 is a negative answer, such as a pod that stays Pending.
    const QUESTIONS: [&str; 8] = ["pending", "explain", "fix", "whatif", "audit", "capacity", "diff", "run"];

    let has_word = |word: &str| arguments.split(' ').any(|it| it == word);
    let starts_line = |start: &str| output.lines().any(|line| line.starts_with(start));
    let is_error = starts_line("error: ") || output.starts_with("schedscope: ");

    if starts_line("INCONCLUSIVE") || starts_line("UNKNOWN") {
        &["3"]
    } else if is_error {
        &["2"]
    } else if output.contains("expectations are not met") {
        &["1"]
    } else if QUESTIONS.into_iter().any(has_word) && !has_word("--scenario") {
        &["0", "1"]
    } else {
        &["0"]
    }
}

/// Runs a script, quits the console if it opens, and returns the final screen.
fn run_in_terminal(script: &str) -> String {
    let mut terminal = PtyCommand::with_program(Path::new("sh"), &["-c", script]).start();
    let is_console = |terminal: &Terminal| terminal.screen().alternate_screen();
    terminal
        .wait_until("a console or an exit", || is_console(&terminal) || terminal.text().contains("<exit "));
    if is_console(&terminal) {
        terminal.wait_console();
        terminal.send("q");
    }
    terminal.wait_exit();
    terminal.text()
}

/// Parses a command, and returns why it cannot be run in a test, if that is so.
fn reason_not_to_run(command: &str) -> anyhow::Result<Option<&'static str>> {
    let words = shlex::split(command).context("invalid quoting")?;
    let (mut is_external, mut reason) = (true, None);
    for part in words.split(|word| ["|", "&", "&&"].contains(&word.as_str())).filter(|part| !part.is_empty())
    {
        let variables = part.iter().take_while(|word| word.contains('=')).count();
        let end = part.iter().position(|word| word == ">").unwrap_or(part.len());
        let name = part[variables].as_str();
        if name == "schedscope" {
            let matches = schedscope::cli::command().try_get_matches_from(&part[variables..end]);
            match matches {
                Ok(matches) => reason = reason.or_else(|| obstacle(&matches)),
                Err(error) if error.use_stderr() => return Err(error.into()),
                Err(_help_or_version) => {}
            }
        } else if ![EXTERNAL, STANDARD, &SCRIPTS.map(|(name, _)| name)].concat().contains(&name) {
            bail!("unknown program {name}: list it in {}", file!());
        }
        // The stub of kubectl provides the dumps that later commands read.
        is_external &= EXTERNAL.contains(&name) && !(name == "kubectl" && end < part.len());
    }
    Ok(reason.or(is_external.then_some("is not a schedscope command")))
}

fn obstacle(matches: &ArgMatches) -> Option<&'static str> {
    let (name, arguments) = matches.subcommand()?;
    let has = |id: &str| {
        arguments.ids().any(|other| other == id)
            && arguments.value_source(id) == Some(clap::parser::ValueSource::CommandLine)
    };
    let is_save = name == "recording" && arguments.subcommand_name() == Some("save");
    if matches!(name, "serve" | "attach") || is_save || has("operate") {
        Some("requires a control plane")
    } else if has("context") {
        Some("requires another kubeconfig context")
    } else if has("watch") || has("no_console") || name == "live" && has("output") {
        Some("runs until it is interrupted")
    } else if arguments
        .try_get_one::<std::net::SocketAddr>("serve_api")
        .ok()
        .flatten()
        .is_some_and(|at| at.port() > 0)
    {
        Some("requires a fixed port")
    } else {
        None
    }
}
