//! Tips for command lines that clap rejects: a file without `-f`, and a connection flag for a simulation.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue};
use clap::{Args as _, Command};

use crate::cli::flags::ConnectionArgs;

/// The extensions by which a file is recognized even if it does not exist.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];

/// Adds a tip about the rejected argument to `error`, if there is one.
pub(super) fn add(error: &mut clap::Error, command: Command, arguments: &[OsString]) {
    let rejected = error.get(ContextKind::InvalidSubcommand).or_else(|| error.get(ContextKind::InvalidArg));
    let Some(ContextValue::String(word)) = rejected else { return };
    let is_for_connection =
        error.kind() == clap::error::ErrorKind::UnknownArgument && is_connection_flag(word);
    let tip = if is_for_connection && arguments.get(1).is_some_and(|subcommand| subcommand == "serve") {
        "like kube-scheduler, serve takes its server and its user from --kubeconfig".to_owned()
    } else if is_for_connection {
        format!(
            "this command contacts no cluster; use 'schedscope live {word} ...' or 'schedscope pending {word} ...'"
        )
    } else if is_file_without_flag(word, command, arguments) {
        format!("to load a cluster from it, use '-f {word}'")
    } else {
        return;
    };
    error.remove(ContextKind::SuggestedArg);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
}

fn is_connection_flag(word: &str) -> bool {
    let flags = ConnectionArgs::augment_args(Command::default());
    word.strip_prefix("--")
        .is_some_and(|name| flags.get_arguments().any(|flag| flag.get_long() == Some(name)))
}

/// Returns whether an argument looks like the value of `-f`.
pub(super) fn is_input_file(path: &Path) -> bool {
    path.exists() || EXTENSIONS.iter().any(|known| path.extension() == Some(known.as_ref()))
}

/// Returns whether the arguments are valid once `-f` precedes `word`.
fn is_file_without_flag(word: &str, command: Command, arguments: &[OsString]) -> bool {
    let Some(position) = arguments.iter().rposition(|argument| argument == word) else { return false };
    if !is_input_file(Path::new(word)) {
        return false;
    }

    let mut corrected = arguments.to_vec();
    corrected.insert(position, "-f".into());
    command.try_get_matches_from(corrected).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::commands::command;

    fn error_of(line: &str) -> String {
        let arguments: Vec<OsString> = line.split(' ').map(OsString::from).collect();
        let Err(mut error) = command().try_get_matches_from(&arguments) else { return String::new() };
        add(&mut error, command(), &arguments);
        error.to_string()
    }

    #[test]
    fn only_a_simulation_is_said_to_contact_no_cluster() {
        assert!(error_of("schedscope sandbox --as ann").contains("contacts no cluster"));
        assert!(error_of("schedscope serve --as ann").contains("its user from --kubeconfig"));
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
