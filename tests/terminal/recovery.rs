//! Kills consoles, and checks that their changes and notes come back.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::time::Duration;

use schedscope_api::Rng;
use schedscope_debugger::Debugger;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use tempfile::TempDir;

use crate::recordings::privacy::{SECRET, manifest};
use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::sweep::Sweep;
use crate::support::wait::{pause, wait_for};

const OFFER: &str = "schedscope replay unsaved";

/// The state directory of one user.
struct State(TempDir);

impl State {
    fn new() -> Self {
        Self(TempDir::new().unwrap())
    }

    fn path(&self, name: &str) -> String {
        self.0.path().join(name).to_str().unwrap().to_owned()
    }

    fn console(&self, args: &[&str]) -> Terminal {
        let command = PtyCommand::new(args).env("XDG_STATE_HOME", &self.path(""));
        let terminal = command.env("SCHEDSCOPE_SETTINGS", &self.path("")).start();
        terminal.wait_console();
        terminal
    }

    /// Returns the exit code, and both output streams.
    fn run(&self, args: &[&str], script: &str) -> (i32, String) {
        let output =
            Command::schedscope().args(args).env("XDG_STATE_HOME", self.path("")).input(script).output();
        let output = output.unwrap();
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    fn is_offering(&self) -> bool {
        self.run(&["--plain"], "").1.contains(OFFER)
    }

    fn journals(&self) -> Vec<PathBuf> {
        let entries = std::fs::read_dir(self.path("schedscope/sessions")).into_iter().flatten();
        entries.map(|entry| entry.unwrap().path()).collect()
    }

    /// Returns the text of every mark that a console on the only journal shows on some branch.
    fn marks(&self) -> BTreeSet<String> {
        let [path] = &self.journals()[..] else { return BTreeSet::new() };
        let Ok(recorded) = RecordedSession::read_intact(&std::fs::read(path).unwrap()[..]) else {
            return BTreeSet::new();
        };

        let mut debugger =
            Debugger::of_recording(&recorded, &in_tree_registry(), HistoryLimits::default()).unwrap();
        let mut marks = BTreeSet::new();
        for branch in 0..recorded.branches.len() {
            debugger.go_to_branch(branch);
            marks.extend(debugger.marks().map(|placed| placed.mark.text.to_string()));
        }
        marks
    }

    fn wait_for_mark(&self, text: &str) {
        wait_for(&format!("the journal has {text}"), || self.marks().iter().any(|mark| mark.contains(text)));
    }
}

/// Returns the next keys, and adds the word by which a change or a note is recognized to `work`.
fn random_keys(rng: &mut Rng, node: &str, work: &mut Vec<String>) -> String {
    const MOVES: [&str; 14] = [
        "n",
        "n",
        "nnn",
        "s",
        "sss",
        "b",
        "\x7f",
        "U",
        "\x12",
        "t",
        " ",
        ":goto start\r",
        ":goto end\r",
        ":branch 0\r",
    ];
    let word = format!("work-{}-", work.len());
    let keys = match rng.below(10) {
        0 => format!(":label {node} {word}x=y\r"),
        1 => format!(":create node {word}x\r"),
        2 => format!(":mark --note {word}\r"),
        3 => format!(":mark {word}\r"),
        _ => return MOVES[rng.below(MOVES.len())].to_owned(),
    };
    work.push(word);
    keys
}

#[test]
fn a_killed_session_of_random_keys_keeps_every_change_and_note_that_is_older_than_a_second() {
    let sources: [(&[&str], &str); 3] = [
        (&["sandbox", "-f", "examples/cluster.yaml"], "node-1"),
        (&["replay", "preemption-pdb"], "n-1"),
        (&["sandbox", "--sample=workloads"], "a-1"),
    ];

    for seed in Sweep::one_in(20).select(0..120) {
        let mut rng = Rng::new(seed);
        let (args, node) = sources[seed as usize % sources.len()];
        let cluster = format!("{}/examples/cluster.yaml", env!("CARGO_MANIFEST_DIR"));
        let args: Vec<&str> =
            args.iter().map(|arg| if arg.ends_with(".yaml") { &cluster } else { *arg }).collect();
        let state = State::new();
        let mut terminal = state.console(&args);

        let mut work = Vec::new();
        let keys: String = (0..5 + rng.below(40)).map(|_| random_keys(&mut rng, node, &mut work)).collect();
        work.push("last".to_owned());
        terminal.send(format!("{keys}:mark last\r")).sync();
        // Real time: the age from which work must survive.
        pause(Duration::from_secs(1));

        let mut younger = work.clone();
        terminal.send((0..10).map(|_| random_keys(&mut rng, node, &mut younger)).collect::<String>());
        // Real time: the moment of the kill.
        pause(Duration::from_millis(rng.below(150) as u64));
        terminal.signal(["KILL", "KILL", "HUP", "TERM"][rng.below(4)]);
        terminal.wait_exit();

        let marks = state.marks();
        work.retain(|word| !marks.iter().any(|mark| mark.contains(word)));
        assert!(work.is_empty(), "seed {seed}: {work:?} is lost after {keys:?}; the journal has {marks:?}");
        let (code, output) = state.run(&["replay", "--check", "unsaved"], "");
        assert!(code < 2, "seed {seed}: {keys:?}: {output}");
        assert!(state.is_offering());
    }
}

#[test]
fn the_next_console_names_the_command_that_brings_back_the_branches() {
    let state = State::new();
    let mut terminal = state.console(&["sandbox", "--sample=workloads"]);
    terminal.send("nnnb:cordon a-1\r:mark --note look here\rnn").sync();
    state.wait_for_mark("look here");
    assert!(!state.is_offering(), "the session is still running");
    terminal.close();
    wait_for("the journal is offered", || state.is_offering());

    let mut next = state.console(&["sandbox", "--sample=workloads"]);
    next.wait_text(OFFER);
    next.quit_without_saving();

    let (code, output) = state.run(&["replay", "unsaved", "--plain"], "branch\ngoto start\nnext marker\n");
    assert_eq!(code, 0, "{output}");
    assert!(output.contains("cordoned a-1") && output.contains("look here"), "{output}");
    assert!(!state.is_offering());
    assert_eq!(state.run(&["replay", "--check", "unsaved"], "").0, 0);
}

#[test]
fn a_journal_opens_where_the_work_ended() {
    let state = State::new();
    let mut terminal = state.console(&["sandbox", "--sample=empty"]);
    terminal.send(":create node a\r:create pod p count=2\rnnb:create node b\rn:create node c\r");
    state.wait_for_mark("node/c");
    terminal.signal("KILL");
    terminal.wait_exit();

    let saved = state.path("a.yaml");
    let (_, output) = state.run(&["replay", "unsaved", "--plain"], &format!("fork\nsave {saved}\n"));
    assert!(output.contains("3 nodes and 2 pods"), "{output}");
}

#[test]
fn work_after_a_long_run_is_kept_without_that_run() {
    let state = State::new();
    let mut terminal = state.console(&["sandbox", "--sample=empty"]);

    terminal.send(":create node a pods=2000\r:create pod p cpu=1m memory=1Ki count=550\r");
    terminal.send(":create pod q cpu=1m memory=1Ki count=550\r:speed max\r ");
    // A run takes longer than a key, so it has the general deadline.
    wait_for("the end of the run", || terminal.text().contains("cycle 1100"));
    terminal.send(" :mark --note late\r").sync();
    terminal.send(":goto 500\r:mark --note middle\r:goto start\r:mark --note early\r");

    ["late", "middle", "early"].into_iter().for_each(|note| state.wait_for_mark(note));
    terminal.signal("TERM");
    terminal.wait_exit();
    let (code, output) = state.run(&["replay", "--check", "unsaved"], "");
    assert!(code == 0 && output.contains("snapshots restored"), "{output}");
}

#[test]
fn a_journal_is_private_has_no_secret_and_ends_with_a_save_or_a_quit() {
    let state = State::new();
    std::fs::write(state.path("in.yaml"), manifest()).unwrap();
    let mut terminal = state.console(&["sandbox", "-f", &state.path("in.yaml")]);

    terminal.send("nnb3").sync();
    assert!(state.journals().is_empty(), "looking has written a file");

    terminal.send(format!(":apply {}\r:mark one\r", state.path("in.yaml")));
    state.wait_for_mark("one");
    let path = state.journals().remove(0);
    let modes =
        [&*path, path.parent().unwrap()].map(|it| it.metadata().unwrap().permissions().mode() & 0o777);
    assert_eq!(modes, [0o600, 0o700]);
    let mut text = Vec::new();
    // The last frame is still open.
    let _ = zstd::stream::copy_decode(&std::fs::read(path).unwrap()[..], &mut text);
    let text = String::from_utf8_lossy(&text);
    assert!(text.contains("\"web\"") && !text.contains(SECRET), "{text}");

    terminal.send(format!(":save {}\r", state.path("a.rec"))).wait_text("saved ");
    assert!(state.journals().is_empty());
    terminal.send(":mark two\r");
    ["one", "two"].into_iter().for_each(|mark| state.wait_for_mark(mark));
    terminal.quit_without_saving();
    assert!(state.journals().is_empty());
}

#[test]
fn the_setting_turns_the_journal_off() {
    let state = State::new();
    std::fs::write(state.path("settings.toml"), "journal = false").unwrap();
    let mut terminal = state.console(&["sandbox", "--sample=workloads"]);

    terminal.send(":cordon a-1\r").sync().signal("TERM");
    terminal.wait_exit();

    assert!(state.journals().is_empty());
}

#[test]
fn a_journal_that_cannot_be_written_is_reported_and_the_session_goes_on() {
    let mut terminal =
        PtyCommand::new(&["sandbox", "--sample=workloads"]).env("XDG_STATE_HOME", "/dev/null").start();
    terminal.wait_console();

    terminal.send(":cordon a-1\r").wait_text("The journal has stopped");
    terminal.send(":cordon a-2\r").wait_text("≡ a-2");
}
