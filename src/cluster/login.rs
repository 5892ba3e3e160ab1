//! Decides when the credential plugin runs, and lets the user of a console log in again.
//!
//! A plugin for single sign-on opens a browser on each run, so all requests share one backoff. A plugin's standard error
//! has its instructions, but may contain secrets. It reaches only a terminal: directly, or as the console's [`LoginProblem`].

#![expect(clippy::disallowed_methods, reason = "the backoff is real time")]

use std::io::{self, IsTerminal as _, Read as _};
use std::process::{Child, ChildStderr, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::exec_auth::{Credential, CredentialError, CredentialPlugin, PluginRun, TerminalUse};

/// The pause after the first run whose credential is missing or rejected. It triples with each further one.
const FIRST_BACKOFF: Duration = Duration::from_secs(2);
const MAX_BACKOFF: Duration = Duration::from_secs(600);
/// The time after which a plugin that still runs is assumed to wait for its user.
const PATIENCE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The number of bytes that are kept of the end of a plugin's standard error.
const MAX_MESSAGE: usize = 2_000;

/// Why a session has no valid credential.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginProblem {
    /// The plugin's command.
    pub command: String,
    /// Why its last run has failed, or `None` if it still runs.
    pub error: Option<String>,
    /// The end of its standard error, which is not sanitized and must be written to no file.
    pub message: String,
}

/// A failed run of the plugin, which may have been that of an earlier request.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct LoginFailure(Arc<CredentialError>);

/// The state of a client's credential plugin. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Login(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    plugin: Option<CredentialPlugin>,
    has_console: bool,
    backoff: Duration,
    not_before: Option<Instant>,
    running_since: Option<Instant>,
    failure: Option<LoginFailure>,
    message: Vec<u8>,
    /// Whether the user is logging in, which replaces a run in the background.
    has_attempt: bool,
    /// The result of the user's login, until a request takes it.
    fresh: Option<Credential>,
}

/// A run of the plugin on the terminal, which the console has released.
#[derive(Debug)]
pub struct LoginAttempt {
    run: PluginRun,
    login: Login,
}

impl LoginAttempt {
    /// Returns the command to run in the foreground.
    pub const fn command(&mut self) -> &mut Command {
        &mut self.run.command
    }

    /// Passes the credential to the session, after the command has ended with `status`.
    ///
    /// # Errors
    /// Returns an error if the plugin has returned none.
    pub fn finish(self, status: io::Result<ExitStatus>) -> Result<(), CredentialError> {
        let result = self.run.finish(status);
        let mut state = self.login.lock();
        state.has_attempt = false;
        state.fresh = Some(result?);
        state.failure = None;
        Ok(())
    }
}

impl Login {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps the plugin off the terminal. Call it before the console opens.
    pub fn give_terminal_to_console(&self) {
        self.lock().has_console = true;
    }

    /// Returns the problem, if the plugin has failed or waits.
    pub fn problem(&self) -> Option<LoginProblem> {
        let state = self.lock();
        let is_waiting = state.running_since.is_some_and(|since| since.elapsed() >= PATIENCE);
        let error = if is_waiting { None } else { Some(state.failure.as_ref()?.to_string()) };

        let message = String::from_utf8_lossy(&state.message).into_owned();
        Some(LoginProblem { command: state.plugin.as_ref()?.name(), error, message })
    }

    /// Prepares an interactive run of the credential plugin on the terminal, ignoring the backoff.
    ///
    /// # Errors
    /// Returns an error if there is no plugin, or it requires a terminal and there is none.
    pub fn attempt(&self) -> Result<LoginAttempt, CredentialError> {
        let mut state = self.lock();
        let run = state.plugin.as_ref().ok_or(CredentialError::NoPlugin)?.prepare(free_terminal())?;
        state.has_attempt = true;
        Ok(LoginAttempt { run, login: self.clone() })
    }

    pub(crate) fn set_plugin(&self, plugin: CredentialPlugin) {
        self.lock().plugin = Some(plugin);
    }

    /// Returns whether the user has logged in since the last [`Login::renew`].
    pub(crate) fn has_fresh_credential(&self) -> bool {
        self.lock().fresh.is_some()
    }

    /// Ends the backoff, because the API server has accepted a credential.
    pub(crate) fn record_success(&self) {
        let mut state = self.lock();
        if state.failure.is_none() {
            state.backoff = Duration::ZERO;
            state.not_before = None;
        }
    }

    /// Returns a new credential, or `None` if the last one has to do until the backoff ends. Blocks while the plugin runs.
    pub(crate) fn renew(&self) -> Result<Option<Credential>, LoginFailure> {
        let mut state = self.lock();
        if state.fresh.is_some() {
            return Ok(state.fresh.take());
        }
        if state.has_attempt || state.not_before.is_some_and(|at| Instant::now() < at) {
            return state.failure.clone().map_or(Ok(None), Err);
        }

        let Some(plugin) = state.plugin.clone() else { return Ok(None) };
        let terminal = if state.has_console { TerminalUse::Console } else { free_terminal() };
        state.running_since = Some(Instant::now());
        state.message.clear();
        drop(state);

        let result = self.run(&plugin, terminal).map_err(|error| LoginFailure(Arc::new(error)));

        let mut state = self.lock();
        state.running_since = None;
        state.backoff = (state.backoff * 3).clamp(FIRST_BACKOFF, MAX_BACKOFF);
        state.not_before = Some(Instant::now() + state.backoff);
        let result = state.fresh.take().map_or(result, Ok);
        state.failure = result.as_ref().err().cloned();
        result.map(Some)
    }

    fn run(&self, plugin: &CredentialPlugin, terminal: TerminalUse) -> Result<Credential, CredentialError> {
        if let Some(credential) = plugin.saved()? {
            return Ok(credential);
        }

        let mut run = plugin.prepare(terminal)?;
        if terminal == TerminalUse::Console {
            run.command.stderr(Stdio::piped());
        } else if !run.is_interactive && !io::stderr().is_terminal() {
            run.command.stderr(Stdio::null());
        }

        match run.command.spawn().and_then(|child| self.wait(child)).transpose() {
            Some(status) => run.finish(status),
            None => Err(CredentialError::Canceled),
        }
    }

    /// Waits for the plugin. Returns `None` after ending it, if the user logs in instead.
    fn wait(&self, mut child: Child) -> io::Result<Option<ExitStatus>> {
        if let Some(stderr) = child.stderr.take() {
            // A browser that the plugin has started can keep the pipe open, so this thread is not joined.
            let login = self.clone();
            thread::Builder::new().spawn(move || login.collect_message(stderr))?;
        }

        loop {
            if let Some(status) = child.try_wait()? {
                return Ok(Some(status));
            }

            let state = self.lock();
            let is_replaced = state.has_attempt || state.fresh.is_some();
            drop(state);
            if is_replaced {
                child.kill()?;
                return child.wait().map(|_| None);
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn collect_message(&self, mut stderr: ChildStderr) {
        let mut buffer = [0; MAX_MESSAGE];
        while let Ok(n @ 1..) = stderr.read(&mut buffer) {
            let message = &mut self.lock().message;
            message.extend(buffer.iter().take(n));
            message.drain(..message.len().saturating_sub(MAX_MESSAGE));
        }
    }
}

fn free_terminal() -> TerminalUse {
    if io::stdin().is_terminal() { TerminalUse::Plugin } else { TerminalUse::Absent }
}
