//! Runs scripts and compares the scheduler's output with kube-scheduler's, line by line.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::sync::{Arc, Mutex};

use schedscope_api::Time;
use schedscope_api::manifest::Source;
use schedscope_conformance::{CaseSources, run};
use schedscope_recording::recorder::{Recorder, RecorderOptions};
use schedscope_recording::{CheckReport, Header, Masking, Record, RecordingReader, check};
use schedscope_sandbox::testkit::plugins as test_plugins;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{Release, SchedulerConfig};
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::{Files, archive};
use crate::simulation::restarts::assert_restarts_change_nothing;
use crate::support::sweep::Sweep;

/// Compares one script of each family, or all scripts in the directory that `SCHEDSCOPE_GOLDEN` names.
#[test]
fn script_output_matches_kube_scheduler() {
    let scripts = match std::env::var_os("SCHEDSCOPE_GOLDEN") {
        Some(directory) => archive::read_directory(directory.as_ref()),
        None => archive::first_of_each_family(archive::read_packed("run.tar.zst")),
    };

    assert!(
        compare_scripts(scripts) > 0,
        "SCHEDSCOPE_GOLDEN: the directory has no scripts with expected output"
    );
}

#[test]
#[ignore = "slow"]
fn every_stored_script_matches_kube_scheduler() {
    assert_eq!(compare_scripts(archive::read_packed("run.tar.zst")), 268);
}

/// Fails if the output of a script differs. Returns the number of scripts.
#[expect(clippy::print_stdout, reason = "prints statistics for --nocapture")]
fn compare_scripts(mut scripts: archive::Texts) -> usize {
    scripts.retain(|_, files| files.contains_key("script.txt") && files.contains_key("expected.txt"));

    let mut families: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    let mut different = Vec::new();
    for (name, files) in &scripts {
        let (n_equal, n) = families.entry(archive::family_of(name)).or_default();
        *n += 1;
        match difference(files, Scope::AllLines) {
            None => *n_equal += 1,
            Some(difference) => different.push(format!("{name}: {difference}")),
        }
    }
    for (family, (n_equal, n)) in &families {
        println!("{family}: {n_equal} of {n} equal");
    }
    assert!(different.is_empty(), "{} differ\n{}", different.len(), different.join("\n"));
    scripts.len()
}

#[test]
#[ignore = "slow"]
fn recording_of_every_script_replays_identically_also_with_restarts() {
    let sweep = Sweep::one_in(12);
    let scripts = stored_scripts();
    let mut n_inputs = 0;
    for (name, files) in sweep.select(&scripts) {
        let Some(bytes) = record(name, files) else { continue };
        let mut report = CheckReport::default();
        let outcome = check(&mut || Ok(&*bytes), &registry(&test_plugins::Calls::default()), &mut report);
        assert!(outcome.is_ok(), "{name}: {} after {report:?}", outcome.unwrap_err());
        n_inputs += report.inputs;

        let mut reader = RecordingReader::new(&*bytes).unwrap();
        let header = reader.header().clone();
        let records = std::iter::from_fn(|| reader.next_entry().unwrap());
        let inputs = records.filter_map(|entry| match entry.record {
            Record::Input { at, input, .. } => Some((at, *input)),
            _ => None,
        });
        let build = |calls: &test_plugins::Calls| header.scheduler(&registry(calls), false).unwrap();
        // A restart takes time in proportion to the cluster, and the long scripts have large clusters.
        assert_restarts_change_nothing(name, build, &inputs.take(100).collect::<Vec<_>>(), |_, _| {});
    }
    assert!(n_inputs > sweep.scale(5_000) as u64, "{n_inputs}");
}

/// Returns the scripts for which kube-scheduler's output is stored.
pub fn stored_scripts() -> archive::Texts {
    let mut scripts = archive::read_packed("run.tar.zst");
    scripts.retain(|_, files| files.contains_key("script.txt") && files.contains_key("expected.txt"));
    scripts
}

/// Returns the in-tree plugins and the test plugins, which count their calls in `calls`.
pub fn registry(calls: &test_plugins::Calls) -> Registry {
    let mut registry = in_tree_registry();
    test_plugins::register(&mut registry, calls).unwrap();
    registry
}

/// Runs a script and returns its recording, unless it fails before it has a scheduler.
pub fn record(name: &str, files: &Files) -> Option<Vec<u8>> {
    let bytes = SharedBuffer::default();
    let mut recorder = None;
    let mut record = |config: &SchedulerConfig, options: &SchedulerOptions, start: Time| {
        let header = Header::new(config, options, start, name).unwrap();
        // Annotations control the test plugins, so they must be recorded verbatim.
        let masking = Masking { preserved_annotations: test_annotations(files), ..Masking::default() };
        let recorder_options =
            RecorderOptions { digest_interval_min: 16, masking, ..RecorderOptions::default() };
        let (started, log) = Recorder::start(Box::new(bytes.clone()), &header, recorder_options).unwrap();
        recorder = Some(started);
        Some(log)
    };

    let read_file = |name: &str| files.get(name).cloned().ok_or_else(|| "there is no such file".into());
    // Some scripts fail on purpose. The recording up to the failure is still of use.
    let _ = run::run_recorded(&sources(files), &files["script.txt"], &read_file, &mut |_| {}, &mut record);
    recorder?.finish().unwrap();
    Some(bytes.contents())
}

/// Returns the test plugin annotations that occur in a script's files.
fn test_annotations(files: &Files) -> BTreeSet<String> {
    const PREFIX: &str = "test.schedscope.dev/";
    let ends = |c: char| !(c.is_ascii_alphanumeric() || c == '-');
    let names =
        files.values().flat_map(|text| text.match_indices(PREFIX).map(|(at, _)| &text[at + PREFIX.len()..]));
    names.map(|rest| format!("{PREFIX}{}", &rest[..rest.find(ends).unwrap_or(rest.len())])).collect()
}

/// An in-memory writer whose contents can be inspected.
#[derive(Clone, Debug, Default)]
pub struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

impl SharedBuffer {
    pub fn contents(&self) -> Vec<u8> {
        self.0.lock().unwrap().clone()
    }
}

impl Write for SharedBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Returns the input of a case.
pub fn sources(files: &Files) -> CaseSources {
    let source = |name: &str| Some(Source { name: name.to_owned(), text: files.get(name)?.clone() });
    let manifests = ["cluster.yaml", "cluster.json", "pending.yaml", "pending.json"];
    CaseSources {
        manifests: manifests.into_iter().filter_map(source).collect(),
        config: source("config.yaml"),
        extenders: source("extenders.yaml"),
        inverted: None,
        feature_gates: files.get("gates").cloned().unwrap_or_default(),
        release: files
            .get("release")
            .map(|version| Release::nearest(version.trim().parse().expect("a version")))
            .unwrap_or_default(),
    }
}

/// The lines of a script's output that must match.
#[derive(Clone, Copy)]
pub enum Scope {
    AllLines,
    BindsAndEvictions,
}

impl Scope {
    fn select<'a>(self, lines: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
        match self {
            Self::AllLines => lines.collect(),
            Self::BindsAndEvictions => lines
                .map(str::trim_start)
                .filter(|line| ["bind ", "delete ", "error: "].iter().any(|start| line.starts_with(start)))
                .collect(),
        }
    }
}

/// Runs the script and returns its output. If it fails, the last line is the error.
fn output(files: &Files) -> Vec<String> {
    let read_file = |name: &str| files.get(name).cloned().ok_or_else(|| "there is no such file".into());
    let mut lines: Vec<String> = Vec::new();
    let result =
        run::run(&sources(files), &files["script.txt"], &read_file, &mut |line| lines.push(line.to_owned()));
    if let Err(error) = result {
        lines.push(format!("error: {error}"));
    }
    lines
}

/// Runs the script and describes the first line that differs, or returns `None` if the output matches.
pub fn difference(files: &Files, scope: Scope) -> Option<String> {
    let output = output(files);
    let lines = scope.select(output.iter().map(String::as_str));
    let golden = scope.select(files["expected.txt"].lines());
    let at = lines.iter().zip(&golden).take_while(|(ours, golden)| ours == golden).count();
    if at == lines.len() && at == golden.len() {
        return None;
    }
    let [ours, golden] = [lines, golden].map(|lines| lines.get(at).copied().unwrap_or("(the end)"));
    Some(format!("line {}\n    ours   {ours}\n    golden {golden}", at + 1))
}
