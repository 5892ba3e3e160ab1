//! Tests for editing in `$EDITOR`, with shell scripts as editors.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use tempfile::TempDir;

use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal, is_running};

const CLUSTER: &str = "
apiVersion: v1
kind: Node
metadata: {name: node-1, labels: {pool: memory}}
status: {allocatable: {cpu: '4', memory: 8Gi, pods: '110'}}
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec: {nodeSelector: {pool: memroy}, containers: [{name: c, image: i}]}
";

/// Defines `change FROM TO`, which replaces the edited file by renaming, as many editors do.
const PRELUDE: &str = r#"
for file; do :; done
cd "$(dirname "$0")"
change() { sed "s/$1/$2/" "$file" > next && mv next "$file"; }
"#;

const CORRECT: &str = "change memroy memory";
const SCHEDULED: &str = "web is bound to node-1; branch 1";

/// A cluster, an editor and a directory for temporary files.
struct Fixture(TempDir);

impl Fixture {
    fn new(script: &str) -> Self {
        let fixture = Self(tempfile::tempdir().unwrap());
        fs::write(fixture.path("cluster.yaml"), CLUSTER).unwrap();
        fs::write(fixture.path("my editor"), format!("{PRELUDE}{script}\n")).unwrap();
        fs::create_dir(fixture.path("t")).unwrap();
        fixture
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).to_str().unwrap().to_owned()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn editor(&self) -> String {
        format!("sh '{}'", self.path("my editor"))
    }

    fn temporary_files(&self) -> Vec<PathBuf> {
        fs::read_dir(self.path("t")).unwrap().map(|entry| entry.unwrap().path()).collect()
    }

    fn command(&self) -> PtyCommand {
        let command = PtyCommand::new(&["sandbox", "-f", &self.path("cluster.yaml")]);
        command.env("EDITOR", &self.editor()).env("TMPDIR", &self.path("t"))
    }

    /// Starts the console and presses the edit key on the pod.
    fn edit(&self) -> Terminal {
        press_edit(self.command().start())
    }

    /// Like `edit`, in a shell with job control.
    fn edit_in_shell(&self) -> Terminal {
        let mut terminal = self.command().start_shell();
        terminal.send(format!("$program sandbox -f {}\n", self.path("cluster.yaml")));
        press_edit(terminal)
    }

    /// Asserts that the only temporary file has this text, and that the screen names it.
    #[track_caller]
    fn assert_kept(&self, terminal: &Terminal, text: &str) {
        let [file] = self.temporary_files().try_into().unwrap();
        let name = file.file_name().unwrap().to_str().unwrap();
        if terminal.screen().alternate_screen() {
            terminal.wait_in_dialog("╭ edit ", name);
        } else {
            terminal.wait_text(name);
        }

        assert!(fs::read_to_string(file).unwrap().contains(text));
    }
}

fn press_edit(mut terminal: Terminal) -> Terminal {
    terminal.wait_console().wait_text("web");
    terminal.send("e");
    terminal
}

#[track_caller]
fn wait_in_console(terminal: &Terminal, text: &str) {
    terminal.wait(text, |screen| screen.alternate_screen() && screen.contents().contains(text));
}

#[track_caller]
fn quit(mut terminal: Terminal) {
    terminal.assert_taken();
    assert_eq!(terminal.quit_without_saving(), 0);
    terminal.assert_restored();
}

#[test]
fn editor_gets_the_terminal_and_a_private_file_and_the_pod_is_retried() {
    let fixture = Fixture::new(r#"echo "pool?"; read pool; change memroy "$pool""#);
    let mut terminal = fixture.edit();
    terminal.wait_text("pool?").assert_restored();
    let [file] = fixture.temporary_files().try_into().unwrap();
    assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
    terminal.send("memory\n").wait_text(SCHEDULED);
    assert!(fixture.temporary_files().is_empty());
    terminal.send(":compare\r").wait_text("1 pod placed differently");
    terminal.escape();
    quit(terminal);
}

#[test]
fn kube_editor_takes_precedence_and_may_have_arguments() {
    let fixture = Fixture::new(r#"change "$1" "$2""#);
    let editor = format!("{} memroy \"memory\"", fixture.editor());
    press_edit(fixture.command().env("EDITOR", "false").env("KUBE_EDITOR", &editor).start())
        .wait_text(SCHEDULED);
}

#[test]
fn invalid_edit_is_reopened_with_the_error_at_the_right_line() {
    let fixture = Fixture::new(
        r#"if [ -e second ]; then cp "$file" reopened; change nodeSelecter nodeSelector
           else touch second; change memroy 'memory # mine'; change nodeSelector nodeSelecter; fi"#,
    );
    fixture.edit().wait_text(SCHEDULED);
    let reopened = fixture.read("reopened");
    let line = 1 + reopened.lines().position(|line| line.trim() == "nodeSelecter:").unwrap();
    assert!(
        reopened.starts_with(&format!(
            "# error: the edited file:{line}:3: document 1: Pod default/web: spec.nodeSelecter: unknown field"
        )),
        "{reopened}"
    );
    assert!(reopened.contains("pool: memory # mine"), "{reopened}");
}

#[test]
fn unchanged_or_empty_file_cancels() {
    for (script, message) in [("true", "no changes made"), (r#": > "$file""#, "saved file was empty")] {
        let fixture = Fixture::new(script);
        let terminal = fixture.edit();
        wait_in_console(&terminal, message);
        assert!(fixture.temporary_files().is_empty());
        quit(terminal);
    }
}

#[test]
fn changes_that_are_not_applied_are_kept_in_a_named_file() {
    for (script, message, typed) in [
        ("change nodeSelector nodeSelecter", "no valid changes were saved", "nodeSelecter:"),
        (
            r#"if grep -q error: "$file"; then : > "$file"; else change Selector Selecter; fi"#,
            "was empty",
            "Selecter:",
        ),
        ("change memroy memory; exit 3", "failed (exit status: 3)", "pool: memory"),
    ] {
        let fixture = Fixture::new(script);
        let terminal = fixture.edit();
        wait_in_console(&terminal, message);
        fixture.assert_kept(&terminal, typed);
    }
}

#[test]
fn missing_editor_is_an_error_that_names_the_variables() {
    let fixture = Fixture::new("");
    let terminal = press_edit(fixture.command().env("EDITOR", "no-such-editor").size(160, 36).start());
    wait_in_console(&terminal, "Set KUBE_EDITOR or EDITOR");
    quit(terminal);
}

#[test]
fn terminal_is_restored_after_an_editor_dies_in_raw_mode() {
    let fixture = Fixture::new("stty raw -echo; kill -s KILL $$");
    let terminal = fixture.edit();
    wait_in_console(&terminal, "SIGKILL");
    quit(terminal);
}

#[test]
fn control_c_ends_the_editor_and_not_the_console() {
    let fixture = Fixture::new("echo editing; read line");
    let mut terminal = fixture.edit_in_shell();
    terminal.wait_text("editing");
    terminal.send("\x03");
    wait_in_console(&terminal, "SIGINT");
    terminal.sync().send("q").wait("the prompt", |screen| {
        !screen.alternate_screen() && screen.contents().trim_end().ends_with('$')
    });
    terminal.send("echo code $? end\n").wait_text("code 0 end");
}

#[test]
fn control_z_suspends_the_editor_together_with_the_console() {
    let fixture = Fixture::new(r#"echo "<editor $$>"; read pool; change memroy "$pool""#);
    let mut terminal = fixture.edit_in_shell();
    let editor = terminal.wait_for_number("<editor ");
    terminal.send("\x1a").wait_text("Stopped");
    // Until it has stopped, the editor can still read input that is meant for the shell.
    terminal.wait_until("the editor to stop", || crate::support::pty::state(editor) == Some('T'));
    terminal.send("fg\nmemory\n").wait_text(SCHEDULED);
}

#[test]
fn termination_ends_the_editor_and_keeps_the_changes() {
    let fixture = Fixture::new(&format!("{CORRECT}; echo \"<editor $$>\"; read line"));
    let terminal = fixture.edit();
    let editor = terminal.wait_for_number("<editor ");
    terminal.signal("TERM");
    assert_eq!(terminal.wait_exit(), 143);
    terminal.assert_restored();
    terminal.wait_until("the editor to end", || !is_running(editor));
    fixture.assert_kept(&terminal, "pool: memory");
}

/// Runs plain mode with a script on standard input, and returns its output.
fn plain(fixture: &Fixture, args: &[&str], script: &str) -> String {
    let mut command = Command::schedscope();
    command.args(args).args(["--plain", "--settings", "/nonexistent"]).env("KUBE_EDITOR", fixture.editor());
    String::from_utf8(command.input(script).output().unwrap().stdout).unwrap()
}

#[test]
fn plain_mode_runs_the_editor_and_continues_its_script() {
    let fixture = Fixture::new("change 'pool: memory' 'pool: memroy'");
    let args = ["sandbox", "-f", &fixture.path("cluster.yaml")];
    let printed = plain(&fixture, &args, "cycle\nedit node node-1\nedit pod db\nedit pvc data\n");
    for expected in [SCHEDULED, "pods \"db\" not found", "change other objects with :apply FILE"] {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
}

#[test]
fn editing_the_configuration_of_a_replay_forks_it() {
    let fixture =
        Fixture::new(r#"cp "$file" opened; change 'podMaxBackoffSeconds: .*' 'podMaxBackoffSeconds: 77'"#);
    let printed = plain(&fixture, &["replay", "preemption-pdb"], "edit config\nedit config\n");
    assert!(printed.contains("branch 1 (:compare): scheduler restarted with the edited file"), "{printed}");
    assert!(printed.contains("no changes made"), "{printed}");
    assert!(fixture.read("opened").contains("podMaxBackoffSeconds: 77"));
}
