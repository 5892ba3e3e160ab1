//! Writes and checks the pages of the reference that repeat what the program knows.

use std::fmt::Write as _;
use std::fs;

use schedscope_tui::commands::COMMANDS;

use super::root;
use crate::support::is_updating;

const NOTICE: &str = "<!-- Generated. To update this page, run .ci/run update. -->";

#[track_caller]
fn check_page(name: &str, text: &str) {
    let path = root().join(name);
    if is_updating() {
        return fs::write(path, text).unwrap();
    }
    assert!(fs::read_to_string(path).unwrap() == text, "{name} is outdated: run `.ci/run update`");
}

fn row(usage: &str, description: &str) -> String {
    let [usage, description] =
        [usage, description].map(|text| text.trim().replace('|', "\\|").replace('\n', " "));
    format!("| `{usage}` | {description} |\n")
}

/// Appends a section for each subcommand. A flag that an earlier section describes in the same words is only named.
fn write_commands(command: &clap::Command, described: &mut Vec<String>, out: &mut String) {
    for command in command.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help") {
        writeln!(out, "\n## {}\n\n{}.", command.get_bin_name().unwrap(), command.get_about().unwrap())
            .unwrap();

        let mut rows = String::new();
        let mut repeated = Vec::new();
        for argument in command.get_arguments().filter(|it| it.get_id() != "help") {
            let Some(help) = argument.get_help() else { continue };
            let short = argument.get_short().map(|letter| format!("-{letter}, ")).unwrap_or_default();
            let line = row(&format!("{short}{argument}"), &help.to_string());

            match argument.get_long() {
                Some(name) if described.contains(&line) => repeated.push(format!("`--{name}`")),
                _ => rows.push_str(&line),
            }
            described.push(line);
        }

        if !rows.is_empty() {
            write!(out, "\n| Argument | Meaning |\n|---|---|\n{rows}").unwrap();
        }
        if !repeated.is_empty() {
            writeln!(out, "\nAs above: {}.", repeated.join(", ")).unwrap();
        }
        write_commands(command, described, out);
    }
}

#[test]
fn command_line_reference_matches_the_help() {
    let mut command = schedscope::cli::command();
    command.build();

    let mut text = format!(
        "# Command line\n\n{NOTICE}\n\nThe `--help` of each command also has examples and defaults.\n"
    );
    write_commands(&command, &mut Vec::new(), &mut text);
    check_page("docs/reference/command-line.md", &text);
}

#[test]
fn console_command_reference_matches_the_palette() {
    let mut commands: Vec<_> = COMMANDS.iter().collect();
    commands.sort_by_key(|command| command.full_name());

    let mut text = format!(
        "# Console commands\n\n{NOTICE}\n\nOf a name with two words, the second is enough, as in `:cordon`. So is the kind of a \
         list, as in `:pods`.\nThe [key bindings](keys.md) list the commands without arguments.\n\n| Command | Meaning |\n|---|---|\n"
    );
    for command in commands {
        text.push_str(&row(&format!(":{} {}", command.full_name(), command.arguments), command.description));
    }
    check_page("docs/reference/commands.md", &text);
}
