//! Tests that user settings, keymaps and themes are loaded at startup and reloaded on change.

use std::fs;

use tempfile::TempDir;

use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};

/// Creates a settings directory with the given files.
fn settings(files: &[(&str, &str)]) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    fs::create_dir(directory.path().join("themes")).unwrap();
    for (name, text) in files {
        fs::write(directory.path().join(name), text).unwrap();
    }
    directory
}

fn console(directory: &TempDir) -> Terminal {
    PtyCommand::new(&["--settings", &directory.path().display().to_string()])
        .env("COLORTERM", "truecolor")
        .start()
}

/// Runs the program with invalid settings and returns its stderr and exit code.
fn startup_error(directory: &TempDir) -> (String, Option<i32>) {
    let output =
        Command::schedscope().args(["sandbox", "--settings"]).arg(directory.path()).output().unwrap();
    (String::from_utf8_lossy(&output.stderr).into_owned(), output.status.code())
}

const ERROR_DIALOG: &str = "╭ settings ";

#[test]
fn a_theme_that_changes_on_disk_changes_on_the_screen() {
    let directory = settings(&[
        ("settings.toml", "theme = \"mine\"\n"),
        ("themes/mine.toml", "inherits = \"dark\"\n[roles]\nstatus-bar-name = { fg = \"#010203\" }\n"),
    ]);
    let terminal = console(&directory);
    terminal.wait_console();
    let has = |terminal: &Terminal, sgr: &str| String::from_utf8_lossy(&terminal.bytes()).contains(sgr);
    assert!(has(&terminal, "38;2;1;2;3"));
    assert!(!has(&terminal, "38;2;4;5;6"));
    let changed = "inherits = \"dark\"\n[roles]\nstatus-bar-name = { fg = \"#040506\" }\n";
    fs::write(directory.path().join("themes/mine.toml"), changed).unwrap();
    terminal.wait_text("Reloaded settings");
    terminal.wait_until("the new colour", || has(&terminal, "38;2;4;5;6"));
}

#[test]
fn keymap_is_reloaded_and_an_invalid_one_is_ignored() {
    let directory = settings(&[("keys.toml", "[[stepper]]\non = \"Y\"\nrun = \"cycle\"\n")]);
    let mut terminal = console(&directory);
    terminal.wait_console();
    terminal.send("Y").wait_text("cycle 1");
    fs::write(directory.path().join("keys.toml"), "[[stepper]]\non = \"Y\"\nrun = \"cylce\"\n").unwrap();
    terminal.wait_in_dialog(ERROR_DIALOG, "keys.toml:3:7: unknown command \"cylce\"");
    terminal.send("\x1b").wait_gone(ERROR_DIALOG);
    terminal.send("Y").wait_text("cycle 2");
    fs::write(directory.path().join("keys.toml"), "[[stepper]]\non = \"K\"\nrun = \"cycle\"\n").unwrap();
    terminal.wait_text("Reloaded settings");
    terminal.send("YK").wait_text("cycle 3");
}

#[test]
fn settings_directory_created_after_startup_is_picked_up() {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("not/yet");
    let mut terminal =
        PtyCommand::new(&["--settings", &config.join("schedscope").display().to_string()]).start();
    terminal.wait_console();
    fs::create_dir_all(config.join("schedscope")).unwrap();
    terminal.wait_text("Reloaded settings");
    fs::write(config.join("schedscope/keys.toml"), "[[stepper]]\non = \"Y\"\nrun = \"cylce\"\n").unwrap();
    terminal.wait_in_dialog(ERROR_DIALOG, "unknown command");
    terminal.send("\x1b").wait_gone(ERROR_DIALOG);
}

#[test]
fn settings_are_watched_through_symlinks() {
    use std::os::unix::fs::symlink;
    let [home, first, second] = [(); 3].map(|()| settings(&[]));
    let dotfiles = settings(&[("mine.toml", "")]);
    symlink(dotfiles.path().join("mine.toml"), second.path().join("keys.toml")).unwrap();
    let link = home.path().join("schedscope");
    symlink(first.path(), &link).unwrap();
    let terminal = PtyCommand::new(&["--settings", &link.display().to_string()]).start();
    terminal.wait_console();
    symlink(second.path(), home.path().join("next")).unwrap();
    fs::rename(home.path().join("next"), &link).unwrap();
    terminal.wait_text("Reloaded settings");
    fs::write(dotfiles.path().join("mine.toml"), "[[stepper]]\non = \"Y\"\nrun = \"cylce\"\n").unwrap();
    terminal.wait_text("cylce");
}

#[test]
fn settings_errors_are_reported_before_terminal_setup() {
    let cases = [
        (("settings.toml", "\ntheem = \"dark\"\n"), "settings.toml:2:1: unknown field `theem`"),
        (("settings.toml", "theme = \"drak\"\n"), "theme: unknown theme \"drak\"; did you mean \"dark\"?"),
        (("settings.toml", "keys = \"vim\"\n"), "settings.toml:1:1: unknown field `keys`"),
        (
            ("settings.toml", "color = \"17\"\n"),
            "color: \"17\" is not one of auto, never, 16, 256, truecolor",
        ),
        (("keys.toml", "[[list]]\non = \"j\"\nrun = \"opne\"\n"), "keys.toml:3:7: unknown command \"opne\""),
    ];
    for (file, expected) in cases {
        let (stderr, code) = startup_error(&settings(&[file]));
        assert!(stderr.contains(expected), "{stderr}");
        assert_eq!(code, Some(2), "{stderr}");
        assert!(!stderr.contains('\x1b'), "{stderr:?}");
    }
}

#[test]
fn flags_override_the_settings_file() {
    let directory = settings(&[("settings.toml", "theme = \"light\"\ncolor = \"truecolor\"\n")]);
    let path = directory.path().display().to_string();
    let light = PtyCommand::new(&["--settings", &path]).start();
    light.wait_console();
    assert!(String::from_utf8_lossy(&light.bytes()).contains("48;2;251;250;247"), "the light ground");
    let dark = PtyCommand::new(&["--settings", &path, "--theme", "dark"]).start();
    dark.wait_console();
    assert!(String::from_utf8_lossy(&dark.bytes()).contains("48;2;18;21;28"), "the dark ground");
}

#[test]
fn command_history_is_saved_privately_unless_disabled() {
    use std::os::unix::fs::PermissionsExt as _;

    let state = tempfile::tempdir().unwrap();
    let file = state.path().join("schedscope/history");
    let start = |directory: &TempDir| {
        let path = directory.path().display().to_string();
        let terminal = PtyCommand::new(&["--settings", &path])
            .env("XDG_STATE_HOME", &state.path().display().to_string())
            .start();
        terminal.wait_console();
        terminal
    };
    let (with_history, without_history) =
        (settings(&[]), settings(&[("settings.toml", "history = false\n")]));
    let mut off = start(&without_history);
    off.send(":speed 7\r").wait_text("×7");
    off.send("q");
    assert_eq!(off.wait_exit(), 0);
    assert!(!file.exists());
    let mut on = start(&with_history);
    on.send(":speed 60\r").wait_text("×60");
    on.send("q");
    assert_eq!(on.wait_exit(), 0);
    assert_eq!(fs::read_to_string(&file).unwrap(), "speed 60\n");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    let mut again = start(&with_history);
    again.send(":\x1b[A").wait_text("speed 60");
    again.send("\r").wait_text("×60");
    again.send("q");
    assert_eq!(again.wait_exit(), 0);
}
