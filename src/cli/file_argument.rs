//! Suggests `-f` for a file that was given as a positional argument.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue};

/// The extensions by which a file is recognized even if it does not exist.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];

/// Adds a tip to `error` if the arguments are valid once `-f` precedes the rejected one.
pub(super) fn add_tip(error: &mut clap::Error, command: clap::Command, arguments: &[OsString]) {
    let rejected = error.get(ContextKind::InvalidSubcommand).or_else(|| error.get(ContextKind::InvalidArg));
    let Some(ContextValue::String(word)) = rejected else { return };
    let path = Path::new(word);
    let is_input = path.exists() || EXTENSIONS.iter().any(|known| path.extension() == Some(known.as_ref()));
    let position = arguments.iter().rposition(|argument| argument == word.as_str());
    let Some(position) = position.filter(|_| is_input) else { return };
    let mut corrected = arguments.to_vec();
    corrected.insert(position, "-f".into());
    if command.try_get_matches_from(corrected).is_ok() {
        let tip = format!("to load a cluster from it, use '-f {word}'");
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::commands::command;

    fn error_of(line: &str) -> String {
        let arguments: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        let Err(mut error) = command().try_get_matches_from(&arguments) else { return String::new() };
        add_tip(&mut error, command(), &arguments);
        error.to_string()
    }

    #[test]
    fn file_without_its_flag_gets_a_tip_only_where_the_flag_applies() {
        for line in ["schedscope cluster.yaml", "schedscope pending cluster.yaml"] {
            assert!(error_of(line).contains("use '-f cluster.yaml'"), "{}", error_of(line));
        }
        for line in ["schedscope pendng", "schedscope recording cluster.yaml"] {
            assert!(error_of(line).starts_with("error: ") && !error_of(line).contains("use '-f"), "{line}");
        }
    }
}
