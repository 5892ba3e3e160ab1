//! `:login`, and what the console says about a credential plugin that fails or waits.

use std::io::{self, Write as _};

use schedscope_cluster::login::LoginProblem;
use schedscope_session::{NoticeLevel, SessionHandle};

use crate::exit::ExitReason;
use crate::signals::{ForegroundChild, Signals};

/// The number of lines that are shown of the end of a plugin's message.
const N_LINES: usize = 4;

/// Returns what has happened and what to do, followed by the plugin's own words. They are not sanitized.
pub(crate) fn describe(problem: &LoginProblem) -> Vec<String> {
    let program = problem.command.rsplit(['/', '\\']).next().unwrap_or_default();
    let state = if problem.error.is_some() { "has failed" } else { "waits" };
    let summary = format!("Not logged in: {program} {state}. :login runs it on this terminal");

    let lines: Vec<&str> = problem.message.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if lines.is_empty() {
        return std::iter::once(summary).chain(problem.error.clone()).collect();
    }

    let quoted = lines.iter().skip(lines.len().saturating_sub(N_LINES)).map(|line| format!("> {line}"));
    std::iter::once(summary).chain(quoted).collect()
}

/// Runs the credential plugin on the terminal, which the caller has released. Returns the notice for the result, or the
/// reason for which the console must exit.
pub(crate) async fn run(
    session: &SessionHandle,
    signals: &mut Signals,
) -> Result<(NoticeLevel, String), ExitReason> {
    let mut attempt = match session.login().attempt() {
        Ok(attempt) => attempt,
        Err(error) => return Ok((NoticeLevel::Error, error.to_string())),
    };

    // The plugin may print nothing while a browser is open.
    let _ = writeln!(io::stderr(), "Running the credential plugin. ctrl-c returns to the session.");
    let status = match signals.run_in_foreground(attempt.command(), session).await {
        Ok(ForegroundChild::Exited(status)) => Ok(status),
        Ok(ForegroundChild::Terminated(number)) => return Err(ExitReason::Signal(number)),
        Err(error) => Err(error),
    };

    Ok(match attempt.finish(status) {
        Ok(()) => (NoticeLevel::Info, "logged in; the watches resume within a minute".to_owned()),
        Err(error) => (NoticeLevel::Error, error.to_string()),
    })
}
