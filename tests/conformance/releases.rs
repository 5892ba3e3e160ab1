//! Compares every supported release with the answers of its kube-scheduler. `data/README.md` describes the archives.

use std::sync::LazyLock;

use schedscope_conformance::Case;
use schedscope_scheduler::config::Release;

use super::archive::{Texts, read_packed};
use super::compare::{self, Tally};
use super::runs::{self, Scope};
use crate::support::sweep::{Sweep, sweep};

/// In these releases asynchronous preemption races with the event handlers, so the output of a script varies.
const RACY_VERSIONS: [&str; 2] = ["1.33.13", "1.34.4"];

fn parse(version: &str) -> Release {
    Release::nearest(version.parse().unwrap())
}

/// The cases that the releases share, by `decide/NAME` or `run/NAME`, without the answers of v1.36.3.
static INPUTS: LazyLock<Texts> = LazyLock::new(|| {
    let mut inputs = Texts::new();
    for archive in ["decide", "extenders", "storage", "run"] {
        let kind = if archive == "run" { "run" } else { "decide" };
        for (name, mut files) in read_packed(&format!("{archive}.tar.zst")) {
            files.retain(|name, _| name != "decisions.jsonl" && name != "expected.txt");
            inputs.insert(format!("{kind}/{name}"), files);
        }
    }
    inputs
});

/// The answers of all releases to [`INPUTS`].
static ANSWERS: LazyLock<Texts> = LazyLock::new(|| read_packed("releases.tar.zst"));

/// Returns the checked-in cases that have an answer of `release`, with that answer in place of the one of v1.36.3.
/// A refusal is in the file `error`.
pub fn cases(release: Release) -> Texts {
    let version = release.to_string().replace('v', "");
    let mut cases = read_packed("regressions.tar.zst");
    cases.retain(|_, files| parse(files["release"].trim()) == release);
    for (name, answers) in &*ANSWERS {
        for (extension, file) in [(".jsonl", "decisions.jsonl"), (".txt", "expected.txt"), (".err", "error")]
        {
            let is_answer =
                |file: &str| file.strip_suffix(extension).is_some_and(|stem| parse(stem) == release);
            if let Some((_, answer)) = answers.iter().find(|(file, _)| is_answer(file)) {
                let mut files = INPUTS[name].clone();
                files.extend([(file.to_owned(), answer.clone()), ("release".to_owned(), version.clone())]);
                let other = cases.insert(name.clone(), files);
                assert!(other.is_none(), "{name} has two answers of {release}");
            }
        }
    }
    cases
}

/// The cases to compare.
#[derive(Clone, Copy)]
enum Selection {
    All,
    /// All regressions and refusals, every second script and every sixth other case, or the sweep's share of those
    /// scripts and cases. The start depends on the release, so that neighboring releases cover different cases.
    Sample(Sweep),
}

impl Selection {
    fn contains(self, name: &str, position: usize) -> bool {
        match (self, name.split_once('/')) {
            (Self::Sample(sweep), Some(("run", _))) => position.is_multiple_of(2 * sweep.one_in),
            (Self::Sample(sweep), Some(("decide", _))) => position.is_multiple_of(6 * sweep.one_in),
            _ => true,
        }
    }
}

fn compare(release: Release, selection: Selection) {
    let is_racy = RACY_VERSIONS.iter().any(|version| release == parse(version));
    let scope = if is_racy { Scope::BindsAndEvictions } else { Scope::AllLines };
    let start = Release::compared().take_while(|older| *older < release).count();
    let mut tally = Tally::default();
    let mut n_scripts = 0;
    for (position, (name, files)) in (start..).zip(&cases(release)) {
        if let Some(error) = files.get("error") {
            // The oracle cannot decode an API version that its release lacks. The loader converts every version.
            let is_undecodable = error.contains("is registered for version");
            if !is_undecodable && Case::new(runs::sources(files)).is_ok() {
                tally.mismatches.push(format!("{name} is accepted, but kube-scheduler fails with: {error}"));
            }
        } else if selection.contains(name, position) {
            if files.contains_key("decisions.jsonl") {
                compare::case(name, files, &mut tally);
            }
            if files.contains_key("expected.txt") {
                n_scripts += 1;
                tally.mismatches.extend(runs::difference(files, scope).map(|text| format!("{name}: {text}")));
            }
        }
    }
    assert!(tally.mismatches.is_empty(), "{release}: {}", tally.mismatch_text());
    assert!(tally.left_out.is_empty(), "{release}: {:#?}", tally.left_out);
    let n_decisions: usize = tally.families.values().map(|family| family.pods).sum();
    let sweep = if let Selection::Sample(sweep) = selection { sweep } else { Sweep::FULL };
    let has_answers = n_decisions > sweep.scale(150) && n_scripts > sweep.scale(75);
    assert!(has_answers || release == Release::default(), "{release}: {n_decisions} and {n_scripts}");
}

/// Compares the releases in parallel. v1.36.3 has only regressions here, because the other tests cover it.
fn compare_releases(selection: Selection) {
    std::thread::scope(|threads| {
        for release in Release::compared().chain([Release::default()]) {
            threads.spawn(move || compare(release, selection));
        }
    });
}

fn every_release_matches_its_kube_scheduler_on_a_sample(sweep: Sweep) {
    compare_releases(Selection::Sample(sweep));
}
sweep!(every_release_matches_its_kube_scheduler_on_a_sample, one_in = 3);

#[test]
#[ignore = "soak test: compares all stored answers of all releases"]
fn soak_every_release_matches_its_kube_scheduler() {
    compare_releases(Selection::All);
}
