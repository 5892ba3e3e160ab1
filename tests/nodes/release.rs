//! The files that `deploy/release` has built. The archive needs no nodes, but `chroot` needs the same privileges.

use std::fs;
use std::path::{Path, PathBuf};

use super::real_cluster::stdout_of;
use crate::support::process::Command;
use crate::support::pty::PtyCommand;
use crate::terminal::tutorial;

/// Returns the `.tar.gz` file of the release whose name contains `part`, after verifying its checksum.
pub fn file(part: &str) -> PathBuf {
    let directory =
        std::env::var_os("SCHEDSCOPE_RELEASE").expect("SCHEDSCOPE_RELEASE, which `.ci/run nodes` sets");
    let directory = fs::canonicalize(directory).unwrap();
    let mut names =
        fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let name = names.find(|name| name.contains(part) && name.ends_with(".tar.gz")).expect(part);

    stdout_of(Command::new("sha256sum").args(["--check", &format!("{name}.sha256")]).current_dir(&directory));
    directory.join(name)
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_released_binary_runs_the_tutorial_in_an_empty_root() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().to_str().unwrap();
    let only_the_binary =
        ["--strip-components=1", "--wildcards", "--no-wildcards-match-slash", "*/schedscope"];
    stdout_of(Command::new("tar").args(["-C", root, "-xzf"]).arg(file("-linux-musl")).args(only_the_binary));
    assert_eq!(fs::read_dir(root).unwrap().count(), 1);

    let console = PtyCommand::with_program(Path::new("chroot"), &[root, "/schedscope"]);
    tutorial::follow(console.start(), "tutorial.rec");

    let run = |arguments: &str| {
        Command::new("chroot").args([root, "/schedscope"]).args(arguments.split(' ')).output().unwrap()
    };
    assert!(run("replay --check tutorial.rec").status.success());
    run("run --record sample.rec");
    let report = String::from_utf8(run("explain shop/search-3 --rec sample.rec").stdout).unwrap();
    assert!(report.contains("c-2 wins by 196 points over b-1"), "{report}");
}
