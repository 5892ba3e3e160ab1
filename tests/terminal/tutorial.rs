//! Follows docs/tutorial.md, key by key.

use crate::support::pty::{PtyCommand, Terminal};

const PAGE: &str = include_str!("../../docs/tutorial.md");

/// The keys of each step, and the text that the page promises after them. `\x1b[27u` is Escape.
const STEPS: &[(&str, &str)] = &[
    ("sss", "7 of 12 nodes fit"),
    ("ss", "c-2 leads with 641, 196 ahead of b-1"),
    ("\t\t", "least allocated: (51 + 76) / 2 = 63"),
    ("\x1b[D\r", "the pod's preference for disk In [ssd]"),
    ("\x1b[27um", "untolerated taint"),
    ("mmmm\x7f", "7 of 12 nodes fit"),
    ("n", "bound to c-2"),
    ("b", "rewound"),
    ("1", "job/urgent-1"),
    ("\x1b[Bx", "would fit otherwise"),
    ("\x1b[27uf", "Uncordon b-4"),
    ("\r", "branch 1"),
    ("=", "2 of 56 pods placed differently"),
    ("", "decided by NodeUnschedulable"),
    ("\x1b[27uU2:break preemption\r ", "nominated to a-3, preempting batch/nightly-1"),
    ("", "decided by fewest PDB violations"),
    ("3", "CycleState"),
    ("4", "Preempted"),
];

/// Takes a console that has just started through the tutorial, saves the session as `recording`, and quits.
pub fn follow(mut terminal: Terminal, recording: &str) {
    terminal.wait_console();
    for (keys, text) in STEPS {
        assert!(PAGE.contains(text), "the tutorial does not promise {text:?}");
        terminal.send(keys).wait_text(text);
    }

    terminal.send(format!(":save-last {recording}\r")).wait_text("inputs to");
    assert_eq!(terminal.send("q").wait_exit(), 0);
}

#[test]
fn each_step_of_the_tutorial_shows_what_it_promises() {
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("tutorial.rec").display().to_string();

    follow(PtyCommand::new(&[]).start(), &recording);

    assert_eq!(PtyCommand::new(&["replay", "--check", &recording]).start().wait_exit(), 0);
}
