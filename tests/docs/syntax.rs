//! Checks commands that are mentioned rather than run, with the parsers of the command line and the console.

use std::sync::Arc;

use clap::error::ErrorKind;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::SessionView;
use schedscope_tui::commands::{self, CommandCx, CommandLineError};
use schedscope_tui::theme::library::Themes;

/// Checks inline code if it is a console command, or a command line with or without the program name.
pub fn check_mention(code: &str) -> anyhow::Result<()> {
    let words: Vec<&str> = code.split_whitespace().collect();
    match words.as_slice() {
        ["schedscope", arguments @ ..] | ["kubectl", "schedscope", arguments @ ..] => {
            check_arguments(arguments)
        }
        [first, ..] if code.contains(" -") && schedscope::cli::command().find_subcommand(first).is_some() => {
            check_arguments(&words)
        }
        _ => match code.strip_prefix(':') {
            Some(line) if line.starts_with(|c: char| c.is_ascii_lowercase()) => check_console_command(line),
            _ => Ok(()),
        },
    }
}

/// Whether a word is part of a synopsis, such as `FILE`, `[POD]` or `on|off`.
fn is_placeholder(word: &str) -> bool {
    let is_upper_case = word.contains(char::is_uppercase) && !word.contains(char::is_lowercase);
    is_upper_case && !word.starts_with('-')
        || word.contains(['[', ']'])
        || word.contains("...")
        || word.contains('|') && word != "||"
}

fn check_arguments(arguments: &[&str]) -> anyhow::Result<()> {
    let required = arguments.iter().copied().filter(|word| !word.contains(['[', ']']) && *word != "...");
    let Err(error) =
        schedscope::cli::command().try_get_matches_from(std::iter::once("schedscope").chain(required))
    else {
        return Ok(());
    };
    let is_abbreviated = arguments.iter().any(|word| is_placeholder(word))
        || arguments.last().is_some_and(|word| word.starts_with('-'));
    match error.kind() {
        ErrorKind::DisplayHelp
        | ErrorKind::DisplayVersion
        | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
        | ErrorKind::MissingRequiredArgument
        | ErrorKind::MissingSubcommand => Ok(()),
        ErrorKind::InvalidValue | ErrorKind::ValueValidation if is_abbreviated => Ok(()),
        _ => Err(error.into()),
    }
}

fn check_console_command(line: &str) -> anyhow::Result<()> {
    let sandbox = sandbox(&(node("node-1", "4") + &pod("web", "1", "", "")));
    let view = SessionView::new("docs".into(), Arc::new(sandbox.scheduler().view()));
    let cx =
        CommandCx { view: &view, selected: None, pod: None, themes: &Themes::default(), is_script: false };
    let is_synopsis = !line.contains(' ') || line.split_whitespace().any(is_placeholder);
    match commands::parse(line, &cx) {
        Ok(_) => Ok(()),
        Err(
            error @ (CommandLineError::UnknownCommand { .. } | CommandLineError::UnexpectedArguments { .. }),
        ) => Err(error.into()),
        Err(_) if is_synopsis => Ok(()),
        // These depend on the session, not on the command.
        Err(
            CommandLineError::PodNotFound(_)
            | CommandLineError::NodeNotFound { .. }
            | CommandLineError::UnknownPlugin { .. }
            | CommandLineError::NotSelected { .. }
            | CommandLineError::NoControllers
            | CommandLineError::NotLive,
        ) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
