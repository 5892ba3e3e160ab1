//! Tests for color depth detection, and that no escape sequences are written without a terminal.

use std::process::Output;

use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};

/// Returns the parameters of all SGR sequences in `bytes`.
fn sgr(bytes: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(bytes);
    let mut found = Vec::new();
    for part in text.split("\x1b[").skip(1) {
        let end = part.find(|c: char| !c.is_ascii_digit() && c != ';' && c != ':').unwrap_or(part.len());
        if part[end..].starts_with('m') {
            found.push(part[..end].to_owned());
        }
    }
    found
}

/// Returns whether the SGR sequence sets a color rather than an attribute such as bold or reverse.
fn is_colour(sgr: &str) -> bool {
    let first = sgr.split([';', ':']).next().unwrap_or_default().parse::<u8>().unwrap_or(0);
    matches!(first, 30..=38 | 40..=48 | 90..=97 | 100..=107)
}

fn drawn(builder: PtyCommand) -> (Terminal, Vec<String>) {
    let mut terminal = builder.start();
    terminal.wait_console();
    terminal.send("n").wait_text("cycle 1");
    terminal.redraw();
    let sequences = sgr(&terminal.bytes());
    (terminal, sequences)
}

#[test]
fn no_color_disables_colors_and_keeps_the_selection_visible() {
    for builder in [
        PtyCommand::new(&[]).env("NO_COLOR", "1"),
        PtyCommand::new(&["--color", "never"]).env("COLORTERM", "truecolor"),
    ] {
        let (terminal, sequences) = drawn(builder);
        let colours: Vec<_> = sequences.iter().filter(|sequence| is_colour(sequence)).collect();
        assert!(colours.is_empty(), "{colours:?}");
        // An empty SGR sequence would reset bold and reverse.
        let screen = terminal.screen();
        let (rows, columns) = screen.size();
        let is_marked =
            |row, column| screen.cell(row, column).is_some_and(|cell| cell.inverse() || cell.bold());
        let n_marked = (0..rows.get())
            .flat_map(|row| (0..columns.get()).map(move |column| (row, column)))
            .filter(|(row, column)| is_marked(*row, *column))
            .count();
        assert!(n_marked > 10, "nothing is bold or reversed");
    }
}

#[test]
fn color_depth_follows_the_environment() {
    let has =
        |sequences: &[String], expected: &str| sequences.iter().any(|sequence| sequence.contains(expected));
    let (_, truecolor) = drawn(PtyCommand::new(&[]).env("COLORTERM", "truecolor"));
    assert!(has(&truecolor, "8;2;"), "{truecolor:?}");
    let (_, ansi256) = drawn(PtyCommand::new(&[]));
    assert!(has(&ansi256, "8;5;") && !has(&ansi256, "8;2;"), "{ansi256:?}");
    let (_, ansi16) = drawn(PtyCommand::new(&["--color", "16"]));
    assert!(!has(&ansi16, "8;2;"), "{ansi16:?}");
    assert!(ansi16.iter().any(|sequence| is_colour(sequence)), "{ansi16:?}");
}

/// `TERM`, `COLORTERM` and the maximum number of colors for terminals, multiplexers, the Linux console, and
/// Windows Terminal and conhost as seen through ssh.
const TERMS: [(&str, Option<&str>, u32); 11] = [
    ("xterm", None, 16),
    ("xterm-256color", None, 256),
    ("xterm-256color", Some("truecolor"), 1 << 24),
    ("xterm-direct", None, 1 << 24),
    ("screen", None, 16),
    ("screen-256color", None, 256),
    ("tmux", None, 16),
    ("tmux-256color", Some("truecolor"), 1 << 24),
    ("linux", None, 16),
    ("vt220", None, 16),
    ("cygwin", None, 16),
];

#[test]
#[ignore = "slow"]
fn every_terminal_type_gets_only_supported_colors_and_sequences() {
    for (term, colorterm, most) in TERMS {
        let mut builder = PtyCommand::new(&[]).env("TERM", term);
        if let Some(colorterm) = colorterm {
            builder = builder.env("COLORTERM", colorterm);
        }
        let (mut terminal, sequences) = drawn(builder);
        for sequence in sequences.iter().filter(|sequence| is_colour(sequence)) {
            assert!(most > 256 || !sequence.contains("8;2;"), "{term}: exact colours in {sequence}");
            let indexed = sequence.split_once("8;5;").map(|(_, rest)| rest);
            let index = indexed.and_then(|rest| rest.split(';').next()?.parse::<u32>().ok());
            assert!(index.is_none_or(|index| index < most), "{term}: colour of {sequence}");
        }
        assert!(sequences.iter().any(|sequence| is_colour(sequence)), "{term} has colours");
        assert_eq!(terminal.requests().unwanted, Vec::<String>::new(), "{term}");
        terminal.send("q");
        assert_eq!(terminal.wait_exit(), 0, "{term}");
        terminal.assert_restored();
    }
}

#[test]
fn ascii_mode_draws_only_ascii() {
    for builder in [PtyCommand::new(&["--ascii"]), PtyCommand::new(&[]).env("LANG", "C")] {
        let (terminal, _) = drawn(builder);
        let text = terminal.text();
        assert!(text.is_ascii(), "{text}");
    }
}

#[test]
fn dumb_terminal_gets_a_hint_and_no_escape_sequences() {
    let terminal = PtyCommand::new(&[]).env("TERM", "dumb").start();
    assert_eq!(terminal.wait_exit(), 2);
    terminal.wait_text("schedscope run");
    assert!(!terminal.bytes().contains(&0x1b), "{}", terminal.text());
    terminal.assert_restored();
}

fn without_a_terminal(args: &[&str]) -> Output {
    Command::schedscope().args(args).output().unwrap()
}

#[test]
fn redirected_stdout_gets_a_hint_and_no_escape_sequences() {
    for args in [&[][..], &["sandbox"]] {
        let output = without_a_terminal(args);
        assert_eq!(output.status.code(), Some(2));
        assert!(output.stdout.is_empty());
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(stderr.contains("not a terminal") && stderr.contains("schedscope run"), "{stderr}");
        assert!(!stderr.contains('\x1b'), "{stderr:?}");
    }
}

#[test]
fn startup_errors_are_reported_before_terminal_setup() {
    let directory = tempfile::tempdir().unwrap();
    let broken = directory.path().join("broken.yaml");
    std::fs::write(&broken, "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: c, resources: {requests: {cpu: 1x}}}]}\n").unwrap();
    let keymap = directory.path().join("keys.toml");
    std::fs::write(&keymap, "[[global]]\non = \"q\"\nrun = \"fly-away\"\n").unwrap();
    let (broken, keymap) = (broken.to_string_lossy(), keymap.to_string_lossy());
    for (args, words) in [
        (
            &["sandbox", "-f", &*broken][..],
            &["spec.containers[0].resources.requests.cpu", "Pod web", "broken.yaml:4:59"][..],
        ),
        (&["sandbox", "-f", "/nowhere.yaml"], &["/nowhere.yaml", "no such file"]),
        (&["--keymap", &*keymap], &["fly-away"]),
        (&["--theme", "mauve"], &["mauve", "dark", "light"]),
        (&["--log", "=,=,="], &["--log"]),
        (&["--log-file", "/nowhere/log"], &["--log-file", "/nowhere/log"]),
    ] {
        let terminal = PtyCommand::new(args).start();
        assert_eq!(terminal.wait_exit(), 2, "{args:?}");
        let text = terminal.text();
        for word in words {
            assert!(text.contains(word), "{args:?}: {word} is not in\n{text}");
        }
        assert!(!terminal.bytes().contains(&0x1b), "{args:?} wrote an escape:\n{text}");
        terminal.assert_restored();
    }
}

#[test]
fn linux_console_gets_only_code_page_437_characters() {
    let mut terminal = PtyCommand::new(&[]).env("TERM", "linux").size(200, 60).start();
    terminal.wait_console();
    terminal.send("nnnn\t\tm").wait_text("nodes 12 ").wait_text("x DefaultPreemption");
    let written = String::from_utf8_lossy(&terminal.bytes()).into_owned();
    let others: String =
        written.chars().filter(|c| !c.is_ascii() && !"─│┌┐└┘├┤┴║░▒▓█■▲►▼◄○•«»·→≈≡".contains(*c)).collect();
    assert_eq!(others, "");
}
