//! Tests of the screen that is shown while a large cluster is loaded.

use std::path::PathBuf;

use tempfile::TempDir;

use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};

/// A console whose loading has stopped after the manifests, because its file of device drivers is a named pipe.
struct Loading {
    terminal: Terminal,
    drivers: PathBuf,
    _directory: TempDir,
}

impl Loading {
    fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let [cluster, drivers] = ["cluster.json", "drivers"].map(|name| directory.path().join(name));
        let node = r#"{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "large-1"}}"#;
        std::fs::write(&cluster, node.to_owned() + &format!("{:999}\n", "").repeat(9_000)).unwrap();
        assert!(Command::new("mkfifo").arg(&drivers).output().unwrap().status.success());

        let paths = [&cluster, &drivers].map(|path| path.to_str().unwrap());
        let terminal = PtyCommand::new(&["sandbox", "-f", paths[0], "--device-drivers", paths[1]]).start();
        terminal.wait_text("Loading the cluster").wait_text("Starting the scheduler").wait_text("q quit");
        Self { terminal, drivers, _directory: directory }
    }
}

#[test]
fn the_console_follows_and_takes_keys() {
    let mut loading = Loading::start();
    std::fs::write(&loading.drivers, "[]\n").unwrap();

    loading.terminal.wait_text("sandbox cluster.json").assert_taken();
    assert_eq!(loading.terminal.send("q").wait_exit(), 0);
    loading.terminal.assert_restored();
}

#[test]
fn an_error_is_printed_on_the_restored_terminal() {
    let loading = Loading::start();
    std::fs::write(&loading.drivers, "drivers: 5\n").unwrap();

    assert_eq!(loading.terminal.wait_exit(), 2);
    loading.terminal.wait_text("reading drivers from").assert_restored();
}

#[test]
fn a_key_or_a_signal_ends_the_loading_and_restores_the_terminal() {
    for key in ["q", "\x03"] {
        let mut loading = Loading::start();
        assert_eq!(loading.terminal.send(key).wait_exit(), 0);
        loading.terminal.assert_restored();
    }

    let loading = Loading::start();
    loading.terminal.signal("TERM");
    assert_eq!(loading.terminal.wait_exit(), 143);
    loading.terminal.assert_restored();
}
