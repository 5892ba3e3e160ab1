//! Interrupts every writer of a file, and checks that its target is absent, unchanged or complete.
//!
//! A limit on the file size interrupts a write at a chosen byte: with SIGXFSZ, which kills the process, or with an error
//! like that of a full disk if the signal is ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use schedscope_tui::commands::COMMANDS;
use tempfile::TempDir;

use crate::support::process::{Command, program};

/// What may remain of an interrupted write.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    /// The file appears complete or not at all.
    Finished,
    /// A finished file that takes the place of one that exists.
    Replaced,
    /// A recording that grows in place. It must not pass for a complete one.
    Growing,
}
use Kind::{Finished, Growing, Replaced};

/// The argument or the console command, the kind, the command line, and the lines of a plain console. `OUT` is a directory.
type Writer = (&'static str, Kind, &'static str, &'static str);

const WRITERS: &[Writer] = &[
    ("dump output", Finished, "dump --rec preemption-pdb -o OUT/a.yaml", ""),
    ("dump output", Finished, "dump --rec preemption-pdb -o OUT/a.tar", ""),
    ("dump output", Replaced, "dump --rec preemption-pdb -o OUT/a.json --force", ""),
    ("generate output", Finished, "generate --nodes 3 --pods 30 -o OUT", ""),
    ("export output", Finished, "recording export preemption-pdb -o OUT/a.md", ""),
    ("export output", Finished, "recording export preemption-pdb -o OUT/a.svg", ""),
    ("redact output", Finished, "recording redact preemption-pdb OUT/a.rec", ""),
    ("save output", Finished, "recording save --from tests/recordings/format-4.rec -o OUT/a.rec", ""),
    (
        "compare record",
        Finished,
        "compare --rec preemption-pdb --configs examples/packing.yaml --record OUT/a.rec",
        "",
    ),
    ("write_config_to", Replaced, "serve --write-config-to OUT/a.json", ""),
    ("man out", Finished, "man --out OUT", ""),
    ("kubeconfig_out", Finished, "sandbox --serve-api --plain --kubeconfig-out OUT/a", ""),
    ("file --record", Growing, "run --sample --record OUT/a.rec", ""),
    (":record", Growing, "--plain", "record OUT/a.rec\ncycle\nrecord stop"),
    (":save-last", Finished, "--plain", "cycle\nsave-last OUT/a.rec"),
    (":save-last", Finished, "--plain", "cycle\nsave-last OUT/a.yaml"),
    (":save-last", Finished, "replay preemption-pdb --plain", "mark here\nsave-last OUT/a.rec"),
    (":export", Finished, "--plain", "cycle\ncycle\nexport OUT/a.md"),
];

/// The paths that are only read, and the logs and directories of a running scheduler, which have their own tests.
const NOT_WRITTEN_AT_ONCE: &str = ":apply :config a accept allow_metric_labels_manifest apply audit console_socket \
    authentication_kubeconfig authorization_kubeconfig autosave_dir b cache_dir cert_dir certificate_authority \
    client_ca_file client_certificate client_key config configs device_drivers file filenames from history_dir input \
    keymap kubeconfig lessons log_file pod_file requestheader_client_ca_file settings socket tls_cert_file \
    tls_private_key_file";

fn path_arguments(command: &clap::Command, found: &mut BTreeSet<String>) {
    let is_path = |arg: &&clap::Arg| arg.get_value_parser().type_id() == std::any::TypeId::of::<PathBuf>();
    for arg in command.get_arguments().filter(is_path) {
        found.insert(match (arg.get_id().as_str(), arg.get_long()) {
            (id @ ("output" | "out" | "record"), _) => format!("{} {id}", command.get_name()),
            ("file", Some(long)) => format!("file --{long}"),
            (id, _) => id.to_owned(),
        });
    }
    command.get_subcommands().for_each(|subcommand| path_arguments(subcommand, found));
}

#[test]
fn every_path_of_the_command_line_and_the_console_is_classified() {
    let mut found = BTreeSet::new();
    path_arguments(&schedscope::cli::command(), &mut found);
    let commands = COMMANDS.iter().filter(|info| info.arguments.contains("FILE"));
    found.extend(commands.map(|info| format!(":{}", info.name)));

    let known = WRITERS.iter().map(|(name, ..)| *name).chain(NOT_WRITTEN_AT_ONCE.split_whitespace());
    assert_eq!(found, known.map(str::to_owned).collect());
}

const OLD: &str = "the old contents";

/// Runs a writer after these shell commands. Returns its output, which passes a pipe so that no limit applies to it.
fn run((_, _, arguments, script): &Writer, directory: &Path, setup: &str) -> String {
    let expand = |text: &str| text.replace("OUT", directory.to_str().unwrap());
    let line = format!("(ulimit -c 0; {setup}; exec \"$0\" {}) 2>&1 | cat", expand(arguments));

    let mut command = Command::new("sh");
    command.current_dir(env!("CARGO_MANIFEST_DIR")).args(["-c", &line]).arg(program()).input(expand(script));
    String::from_utf8_lossy(&command.output().unwrap().stdout).into_owned()
}

fn prepared(kind: Kind) -> TempDir {
    let directory = TempDir::new().unwrap();
    if kind == Replaced {
        fs::write(directory.path().join("a.json"), OLD).unwrap();
    }
    directory
}

/// Returns the files by name. Some systems leave a hidden temporary file after a kill.
fn files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    let files = entries.map(|it| (it.file_name().into_string().unwrap(), fs::read(it.path()).unwrap()));
    files.filter(|(name, _)| !name.starts_with('.')).collect()
}

/// Returns what is wrong after an interruption at a number of blocks of 512 bytes.
fn flaw(
    writer: &Writer,
    complete: &BTreeMap<String, Vec<u8>>,
    n_blocks: usize,
    is_killed: bool,
) -> Option<String> {
    let (name, kind, ..) = *writer;
    let directory = prepared(kind);
    let before = files(directory.path());

    let trap = if is_killed { "" } else { "trap '' XFSZ; " };
    let output = run(writer, directory.path(), &format!("{trap}ulimit -f {n_blocks}"));
    let after = files(directory.path());

    if !is_killed && !output.contains(&format!("cannot write {}/", directory.path().display())) {
        return Some(format!("the error does not name the file: {output}"));
    }
    if kind == Growing && (is_killed || n_blocks > 0) {
        let check =
            Command::schedscope().args(["replay", "--check"]).arg(directory.path().join("a.rec")).output();
        return check.unwrap().status.success().then(|| "the recording passes for a whole one".to_owned());
    }

    // Each page of the manual stands alone.
    let has_whole_pages =
        name == "man out" && after.iter().all(|(page, text)| complete.get(page) == Some(text));
    (after != before && !has_whole_pages).then(|| format!("it has left {:?}", after.keys()))
}

#[test]
fn an_interrupted_writer_leaves_its_target_absent_or_unchanged_and_names_it() {
    let mut flaws = Vec::new();
    for writer @ (name, kind, arguments, script) in WRITERS {
        let directory = prepared(*kind);
        let output = run(writer, directory.path(), ":");
        let complete = files(directory.path());

        // A sandbox removes its kubeconfig when it exits.
        let largest = complete.values().map(Vec::len).max().or((*name == "kubeconfig_out").then_some(1024));
        let Some(largest @ 1024..) = largest else {
            flaws.push(format!("{arguments} {script:?}: nothing was written: {output}"));
            continue;
        };

        // The shell of macOS counts blocks of twice the size.
        for (n_blocks, is_killed) in [(0, false), (largest / 2048, false), (largest / 2048, true)] {
            let flaw = flaw(writer, &complete, n_blocks, is_killed);
            flaws.extend(
                flaw.map(|it| format!("{arguments} {script:?}, {n_blocks} blocks, killed {is_killed}: {it}")),
            );
        }
    }
    assert!(flaws.is_empty(), "{} flaws:\n{}", flaws.len(), flaws.join("\n"));
}
