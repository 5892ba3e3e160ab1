//! Tests that untrusted text in a manifest cannot control the terminal.

use std::path::Path;

use crate::support::hostile::{PAYLOADS, manifest};
use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};

/// Returns whether the character could control a terminal or mislead a reader.
fn is_hostile(c: char) -> bool {
    (c.is_control() && c != '\n')
        || matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{feff}')
}

#[track_caller]
fn assert_clean(what: &str, text: &str) {
    let found: Vec<_> = text.char_indices().filter(|(_, c)| is_hostile(*c)).take(5).collect();
    assert!(found.is_empty(), "{what}: {found:?} in\n{:?}", text.chars().take(3000).collect::<String>());
}

fn file(directory: &Path, name: &str, text: &str) -> String {
    let path = directory.join(name);
    std::fs::write(&path, text).unwrap();
    path.to_string_lossy().into_owned()
}

#[test]
fn run_sanitizes_hostile_manifests() {
    let directory = tempfile::tempdir().unwrap();
    let path = file(directory.path(), "evil\u{1b}]2;pwned\u{7}\u{202e}.yaml", &manifest());
    for format in ["table", "json"] {
        let output = Command::schedscope().args(["run", "-v", "-o", format, "-f", &path]).output().unwrap();
        let (out, stderr) =
            (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap());
        assert_eq!(output.status.code(), Some(3), "{stderr}");
        assert_clean(&format!("standard output as {format}"), &out);
        assert_clean("standard error", &stderr);
        assert!(out.contains("greedy0") && stderr.contains("Kind"), "{out}\n{stderr}");
    }
}

#[test]
fn manifest_errors_are_sanitized() {
    let directory = tempfile::tempdir().unwrap();
    for payload in PAYLOADS {
        for text in [
            format!(
                "apiVersion: v1\nkind: Pod\nmetadata: {{name: \"web{payload}\"}}\nspec: {{containers: [{{name: c, resources: {{requests: {{cpu: \"1{payload}\"}}}}}}]}}\n"
            ),
            format!(
                "apiVersion: v1\nkind: Pod\nmetadata: {{name: \"web{payload}\"}}\nspec: {{priorityClassName: \"lost{payload}\", containers: []}}\n"
            ),
            format!("apiVersion: v1\nkind: Pod\nmetadata: {{name: web}}\nspec: [\"{payload}\"]\n"),
        ] {
            let path = file(directory.path(), "evil\u{1b}]2;pwned\u{7}\u{202e}.yaml", &text);
            let output = Command::schedscope().args(["run", "-f", &path]).output().unwrap();
            let stderr = String::from_utf8(output.stderr).unwrap();
            assert_eq!(output.status.code(), Some(2), "{text}\n{stderr}");
            assert!(output.stdout.is_empty());
            assert_clean("standard error", &stderr);
        }
    }
    // Use raw control bytes instead of escapes, in YAML and in JSON.
    for text in
        ["a: \u{1b}]2;pwned\u{7}", "{\"kind\": \"\u{1b}]2;pwned\u{7}\"}", "kind: \u{9b}31m\napiVersion: [\n"]
    {
        let path = file(directory.path(), "raw.yaml", text);
        let output = Command::schedscope().args(["run", "-f", &path]).output().unwrap();
        assert_clean("standard error", &String::from_utf8(output.stderr).unwrap());
    }
}

#[test]
fn file_names_and_arguments_are_sanitized() {
    let evil = "\u{1b}]2;pwned\u{7}\u{202e}";
    for args in [
        &["run", "-f", &format!("/nowhere/{evil}")][..],
        &["sandbox", "-f", &format!("/nowhere/{evil}")],
        &["--keymap", &format!("/nowhere/{evil}")],
        &["--theme", evil],
        &["--log-file", &format!("/nowhere/{evil}")],
    ] {
        let output = Command::schedscope().args(args).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert_clean(&format!("{args:?}"), &String::from_utf8(output.stderr).unwrap());
    }
}

/// Visits the console's panes and checks each screen.
fn visit_panes(terminal: &mut Terminal) {
    for keys in ["n", "2jjj", "\t", "jjjj", "\t", "m", "m", "3", "1\t", "jj", "\r", "jj", "4\t", "m", "m"] {
        check(terminal.send(keys).redraw());
        // Check again after the session has responded.
        terminal.sync();
        check(terminal);
    }
}

#[track_caller]
fn check(terminal: &Terminal) {
    terminal.wait("the console", vt100::Screen::alternate_screen);
    assert_clean("the screen", &terminal.text());
    let requests = terminal.requests();
    assert_eq!(requests.unwanted, Vec::<String>::new());
    assert_eq!(requests.copied, Vec::<String>::new());
}

#[test]
#[ignore = "slow"]
fn console_sanitizes_hostile_manifests() {
    let directory = tempfile::tempdir().unwrap();
    let path = file(directory.path(), "evil\u{1b}]2;pwned\u{7}\u{202e}.yaml", &manifest());
    let mut terminal = PtyCommand::new(&["sandbox", "-f", &path]).size(160, 50).start();
    terminal.wait_console();
    visit_panes(&mut terminal);
    terminal.send(":speed max\r").wait_text("max");
    terminal.send(":run\r").wait_text("idle: nothing");
    visit_panes(&mut terminal);
    // Check each pane zoomed to the full screen.
    for pane in ["22", "\t", "\t", "\t", "1", "\t", "3", "4"] {
        terminal.send(pane).send("z").redraw();
        check(&terminal);
        terminal.send("z").redraw();
    }
    // Confirmation prompts, completions and notices also quote names.
    terminal.send(":show queues\r").send("\x04").wait_text("Delete ");
    check(&terminal);
    terminal.escape().send(":delete pod ns").wait_text("delete pod ns");
    check(&terminal);
    terminal.escape().send(":cordon node").send("\t\r").redraw();
    check(&terminal);
    check(terminal.sync());
    assert_eq!(terminal.quit_without_saving(), 0);
    terminal.assert_restored();
    let text = String::from_utf8_lossy(&terminal.bytes()).into_owned();
    assert!(!text.contains("\x1b]"), "an operating system command was sent");
}

#[test]
fn wide_characters_keep_columns_aligned() {
    let directory = tempfile::tempdir().unwrap();
    let text = "apiVersion: v1\nkind: Node\nmetadata: {name: \"世界の果て\"}\nstatus: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}\n---\n\
                apiVersion: v1\nkind: Pod\nmetadata: {name: \"ポッド👩‍🚀-1\"}\nspec: {containers: [{name: c, image: i}]}\n---\n\
                apiVersion: v1\nkind: Pod\nmetadata: {name: \"plain\"}\nspec: {containers: [{name: c, image: i}]}\n";
    let path = file(directory.path(), "wide.yaml", text);
    let mut terminal = PtyCommand::new(&["sandbox", "-f", &path]).start();
    terminal.wait_console().wait_text("ポッド");
    terminal.send("n").wait_text("bound 1");
    // The borders are aligned regardless of the content between them. They start below the banner about the names.
    let screen = terminal.screen();
    let corner =
        (0..120).find(|column| screen.cell(3, *column).is_some_and(|cell| cell.contents() == "╮")).unwrap();
    for row in 4..11 {
        let border = screen.cell(row, corner).map(|cell| cell.contents().to_owned()).unwrap_or_default();
        assert!(
            "│┤├╯╮┼".contains(&border) && !border.is_empty(),
            "row {row}: {border:?}\n{}",
            screen.contents()
        );
    }
    let output = Command::schedscope().args(["run", "-f", &path]).output().unwrap();
    let out = String::from_utf8(output.stdout).unwrap();
    let rows: Vec<&str> = out.lines().take_while(|line| !line.is_empty()).collect();
    let state_at =
        |line: &&str| unicode_width::UnicodeWidthStr::width(line.split_once("bound").unwrap_or_default().0);
    assert_eq!(state_at(&rows[1]), state_at(&rows[2]), "{out}");
}
