//! Opens files as earlier versions have written them. Never regenerate these files.

use schedscope_recording::FORMAT_VERSION;

use super::{RunOutput, done};
use crate::support::process::Command;

const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");

fn run(args: &[&str], script: &str) -> RunOutput {
    let mut command = Command::schedscope();
    command.args(args).current_dir(TESTS).env("XDG_STATE_HOME", format!("{TESTS}/data/stored/state"));
    done(command.input(script).output().unwrap())
}

#[test]
fn a_recording_of_each_format_version_replays_and_opens() {
    for version in 1..=FORMAT_VERSION {
        let file = format!("recordings/format-{version}.rec.zst");
        let text = zstd::decode_all(std::fs::File::open(format!("{TESTS}/{file}")).unwrap()).unwrap();
        assert!(text.starts_with(format!("{}{version},", schedscope_recording::MAGIC).as_bytes()), "{file}");

        let check = run(&["replay", "--check", &file], "");
        assert!(check.code == 0 && check.stdout.starts_with("equal"), "{file}: {check:?}");
        let console = run(&["replay", "--plain", &file], "goto end\nfork\n");
        assert_eq!(console.code, 0, "{file}: {console:?}");
        let analysis = run(&["pending", "--rec", &file], "");
        assert_ne!(analysis.code, 2, "{file}: {analysis:?}");
    }
}

#[test]
fn a_dump_without_an_end_marker_has_all_of_its_objects() {
    for file in ["data/stored/dump.yaml", "data/stored/dump.tar.gz"] {
        let done = run(&["whatif", "drain", "n1", "-f", file], "");
        assert!(done.stdout.starts_with("BLOCKED") && done.stderr.contains("2 nodes, 2 pods"), "{done:?}");
    }
}

#[test]
fn settings_and_key_bindings_open() {
    let done = run(&["--plain", "--settings", "data/stored/settings"], "where\n");
    assert_eq!((done.code, done.stderr.as_str()), (0, ""));
}

#[test]
fn lesson_progress_opens() {
    let list = run(&["learn", "--list"], "").stdout;
    assert!(list.contains(" 1/2 ") && list.contains("Completed: 1 of"), "{list}");
}
