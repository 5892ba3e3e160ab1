//! A shell in which `kubectl` and `schedscope` use the test cluster.

use std::cell::RefCell;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::harness::kubectl;
use crate::support::process::{Command, Process, program};

/// Turns a hang into the failure of one case. It is shorter than the usual deadline, because many cases can fail.
pub const CASE_DEADLINE: Duration = Duration::from_secs(45);

/// Runs command lines with `sh`, and keeps a transcript for failure messages.
pub struct Shell {
    /// The home and working directory. It also has the links to the programs.
    home: TempDir,
    kubeconfig: PathBuf,
    transcript: RefCell<String>,
}

impl Shell {
    pub fn new(kubeconfig: PathBuf) -> Self {
        let home = TempDir::new().unwrap();
        let schedscope =
            std::env::var_os("SCHEDSCOPE_BINARY").map_or_else(|| program().to_owned(), PathBuf::from);
        for (name, program) in [("schedscope", schedscope), ("kubectl", kubectl())] {
            let program = program.canonicalize().unwrap_or_else(|error| panic!("{name}: {error}"));
            symlink(program, home.path().join(name)).unwrap();
        }
        Self { home, kubeconfig, transcript: RefCell::default() }
    }

    /// Starts a command line in the background.
    pub fn spawn(&self, line: &str) -> Job<'_> {
        let home: &Path = self.home.path();
        let process = Command::new("sh")
            .args(["-c", line])
            .current_dir(home)
            .env("HOME", home)
            .env("PATH", format!("{}:{}", home.display(), std::env::var("PATH").unwrap()))
            .env("KUBECONFIG", &self.kubeconfig)
            .spawn()
            .unwrap();
        Job { shell: self, line: line.to_owned(), process }
    }

    /// Runs a command line to its end.
    pub fn run(&self, line: &str) -> Result<Finished> {
        let job = self.spawn(line);
        let status =
            job.process.wait_within(CASE_DEADLINE).with_context(|| format!("`{line}` does not finish"))?;
        let code = status.code().unwrap_or(-1);
        Ok(Finished { code, stdout: job.process.stdout(), stderr: job.process.stderr() })
    }

    /// Runs a command line that must succeed, and returns its standard output.
    pub fn succeed(&self, line: &str) -> Result<String> {
        let Finished { code, stdout, stderr } = self.run(line)?;
        ensure!(code == 0, "`{line}` exits with {code}: {stderr}");
        Ok(stdout)
    }

    /// Runs a command line with `-o json`, and returns the document.
    pub fn json(&self, line: &str) -> Result<Value> {
        let length = self.transcript.borrow().len();
        let finished = self.run(&format!("{line} -o json"))?;
        let document = serde_json::from_str(&finished.stdout).context("the output is not JSON")?;
        // The text output has the same content and is shorter.
        self.transcript.borrow_mut().truncate(length);
        Ok(document)
    }

    /// Returns the command lines since the last call, with their output.
    pub fn take_transcript(&self) -> String {
        self.transcript.take()
    }
}

/// The result of a command line.
pub struct Finished {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

/// A running command line. On drop, it is killed with its children and added to the transcript.
pub struct Job<'a> {
    shell: &'a Shell,
    line: String,
    pub process: Process,
}

impl Drop for Job<'_> {
    fn drop(&mut self) {
        let entry = format!("$ {}\n{}{}", self.line, self.process.stderr(), self.process.stdout());
        self.shell.transcript.borrow_mut().push_str(&entry);
    }
}
