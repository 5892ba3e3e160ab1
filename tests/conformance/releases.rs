//! Compares every supported release with the answers of its kube-scheduler. `data/README.md` describes the archives.

use std::sync::LazyLock;

use schedscope_conformance::Case;
use schedscope_scheduler::config::Release;

use super::archive::{Texts, read_packed};
use super::compare::{self, Tally};
use super::runs::{self, Scope};
use crate::support::sweep::Sweep;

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

/// Returns whether a sweep has the case at `position`. A sample has all regressions, its share of the scripts, and a
/// third of that share of the other cases, which take longer.
fn is_selected(sweep: Sweep, name: &str, position: usize) -> bool {
    match name.split_once('/') {
        Some(("run", _)) => position.is_multiple_of(sweep.one_in),
        Some(("decide", _)) => sweep.is_full() || position.is_multiple_of(3 * sweep.one_in),
        _ => true,
    }
}

fn compare(release: Release, sweep: Sweep) {
    let is_racy = RACY_VERSIONS.iter().any(|version| release == parse(version));
    let scope = if is_racy { Scope::BindsAndEvictions } else { Scope::AllLines };
    // Neighboring releases get different samples.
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
        } else if is_selected(sweep, name, position) {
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
    let has_answers = n_decisions > sweep.scale(300) && n_scripts > sweep.scale(150);
    assert!(has_answers || release == Release::default(), "{release}: {n_decisions} and {n_scripts}");
}

/// Compares the releases in parallel. v1.36.3 has only regressions here, because the other tests cover it.
fn compare_releases(sweep: Sweep) {
    std::thread::scope(|threads| {
        for release in Release::compared().chain([Release::default()]) {
            threads.spawn(move || compare(release, sweep));
        }
    });
}

#[test]
fn every_release_matches_its_kube_scheduler_on_a_sample() {
    compare_releases(Sweep { one_in: 20 });
}

#[test]
#[ignore = "slow"]
fn every_release_matches_its_kube_scheduler() {
    compare_releases(Sweep::one_in(2));
}
