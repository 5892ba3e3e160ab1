//! Tests help, version and usage errors.

use super::{RunOutput, TestDir};
use crate::support::process::Command;

fn run(args: &[&str]) -> RunOutput {
    TestDir::new().run(args)
}

#[test]
fn help_lists_commands_and_exit_codes_within_100_columns() {
    for args in [&["--help"][..], &["-h"], &["help"]] {
        let done = run(args);
        assert_eq!((done.code, done.stderr.as_str()), (0, ""));
        for word in ["sandbox", "run", "Exit codes: 0", "--theme", "version"] {
            assert!(done.stdout.contains(word), "{args:?}: {word} is not in\n{}", done.stdout);
        }
        let widest = done.stdout.lines().map(|line| line.chars().count()).max().unwrap();
        assert!(widest <= 100, "{widest} columns");
    }
}

#[test]
fn help_lists_every_command_in_exactly_one_group() {
    let help = run(&["--help"]).stdout;
    let groups: Vec<&str> =
        help.split(" Commands:\n").skip(1).map(|rest| rest.split("\n\n").next().unwrap()).collect();
    assert!(groups.len() > 3 && groups[0].starts_with("  pending "), "{help}");
    let lines = || groups.iter().flat_map(|group| group.lines());
    assert!(lines().all(|line| line.len() <= 80), "{help}");
    let mut listed: Vec<&str> = lines().map(|line| line.split_whitespace().next().unwrap()).collect();
    let program = schedscope::cli::command();
    let mut visible: Vec<&str> = program
        .get_subcommands()
        .filter(|command| !command.is_hide_set())
        .map(clap::Command::get_name)
        .collect();
    listed.sort_unstable();
    visible.sort_unstable();
    assert_eq!(listed, visible);
}

#[test]
fn every_flag_is_in_the_help_of_its_command_or_on_the_options_page() {
    let options = run(&["options"]).stdout;
    for command in schedscope::cli::command().get_subcommands() {
        let name = command.get_name();
        let help = run(&[name, "--help"]).stdout;
        // `serve` has all of kube-scheduler's flags.
        assert!(name == "serve" || help.lines().count() <= 80, "{help}");
        // The help of `whatif` refers to `kubectl drain` for its flags.
        let flags =
            command.get_arguments().filter(|it| !it.is_hide_set() || !["serve", "whatif"].contains(&name));
        for flag in flags.filter_map(clap::Arg::get_long).map(|flag| format!("--{flag}")) {
            let is_shared = options.contains(&flag) && help.contains("\"schedscope options\"");
            assert!(is_shared || help.contains(&flag), "{name} {flag}");
        }
    }
    let help = run(&["run", "--help"]).stdout;
    assert!(["-f, --filename", "-o, --output", "text, json"].iter().all(|it| help.contains(it)), "{help}");
    assert!(help.ends_with(": Scheduler, Simulation, Recording.\n") && !help.contains("--seed"), "{help}");
}

#[test]
fn version_matches_the_crate_version() {
    for flag in ["--version", "-V"] {
        assert_eq!(run(&[flag]).stdout, format!("schedscope {}\n", env!("CARGO_PKG_VERSION")));
    }
    let version = run(&["version"]).stdout;
    assert!(version.starts_with(&run(&["--version"]).stdout) && version.contains("v1.36.8"), "{version}");
}

#[test]
fn invalid_arguments_are_rejected_with_a_hint() {
    for (args, words) in [
        (&["runn"][..], &["runn", "'run'"][..]),
        (&["--fiename"], &["--fiename"]),
        (&["run", "--filenme", "x"], &["--filenme", "--filename"]),
        (&["run", "-o", "xml"], &["xml", "text", "json"]),
        (&["run", "extra"], &["extra"]),
        (&["run", "-f"], &["--filename"]),
        (&["run", "--seed", "x"], &["--seed", "x"]),
        (&["run", "--seed", "99999999999999999999999"], &["--seed"]),
        (&["run", "--theme", "dark"], &["--theme"]),
        (&["--color", "mauve"], &["mauve", "auto", "truecolor"]),
        (&["--ascii", "run"], &["--ascii", "run"]),
        (&["sandbox", "run"], &["run"]),
    ] {
        let done = run(args);
        assert_eq!((done.code, done.stdout.as_str()), (2, ""), "{args:?}: {done:?}");
        for word in words {
            assert!(done.stderr.contains(word), "{args:?}: {word} is not in\n{}", done.stderr);
        }
        assert!(done.stderr.contains("--help"), "{args:?}: no way on in\n{}", done.stderr);
    }
}

#[test]
fn theme_from_the_environment_is_validated() {
    let dir = TestDir::new();
    let output = Command::schedscope()
        .arg("sandbox")
        .env("SCHEDSCOPE_THEME", "mauve")
        .current_dir(dir.path())
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8(output.stderr).unwrap().contains("mauve"));
}
