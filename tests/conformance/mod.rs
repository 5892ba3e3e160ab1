//! Golden conformance tests: decisions on many small clusters must match kube-scheduler v1.36.3 in every
//! field.
//!
//! The data and its rules are described in `data/README.md`. Decisions caused by kube-scheduler bugs are
//! listed and skipped (see [`compare`]).

pub mod archive;
mod arithmetic;
mod calculations;
mod calls;
mod compare;
mod cycle_state;
mod dump;
mod explain;
mod incomplete;
mod lessons;
mod profiles;
mod releases;
pub mod runs;
mod ties;

use std::collections::BTreeMap;

use compare::Tally;

/// The checked-in families of cases.
const FAMILIES: [&str; 19] = [
    "big",
    "cases",
    "dra",
    "dra2",
    "extenders",
    "gang",
    "images",
    "misc",
    "mixed",
    "nodeaffinity",
    "podaffinity",
    "preemption",
    "profiles",
    "resources",
    "scoring",
    "spread",
    "taints",
    "volumelimits",
    "volumes",
];

fn stored_cases() -> archive::Texts {
    let archives = ["decide.tar.zst", "extenders.tar.zst", "storage.tar.zst", "targeted.tar.zst"];
    archives.into_iter().flat_map(archive::read_packed).collect()
}

#[expect(clippy::print_stdout, reason = "prints statistics for --nocapture")]
fn assert_decisions_match(cases: &archive::Texts) -> Tally {
    let mut tally = Tally::default();
    for (name, files) in cases {
        compare::case(name, files, &mut tally);
    }

    println!("{tally}");
    assert!(tally.mismatches.is_empty(), "{}", tally.mismatch_text());
    assert!(tally.families.values().any(|family| family.pods > 0), "there is nothing to compare");
    tally
}

/// Compares one case of each family but `big`, or all cases in the directory that `SCHEDSCOPE_GOLDEN` names.
#[test]
fn decisions_match_kube_scheduler() {
    if let Some(directory) = std::env::var_os("SCHEDSCOPE_GOLDEN") {
        let mut cases = archive::read_directory(directory.as_ref());
        cases.retain(|_, files| files.contains_key("decisions.jsonl") || !files.contains_key("script.txt"));
        assert!(!cases.is_empty(), "SCHEDSCOPE_GOLDEN: {} has no decision cases", directory.display());
        assert_decisions_match(&cases);
        return;
    }

    let mut cases = archive::first_of_each_family(stored_cases());
    cases.retain(|name, _| archive::family_of(name) != "big");
    assert_eq!(assert_decisions_match(&cases).families.len(), FAMILIES.len() - 1);
}

#[test]
#[ignore = "slow"]
fn every_stored_decision_matches_kube_scheduler() {
    let tally = assert_decisions_match(&stored_cases());

    let families: Vec<&str> = tally.families.keys().map(String::as_str).collect();
    assert_eq!(families, FAMILIES);
    // Guard against silently skipping more cases.
    assert_eq!(tally.left_out.len(), compare::UPSTREAM_FAULTS.len(), "{:?}", tally.left_out);
    let has_ties = |place: &String| place.starts_with("preemption-ties ");
    assert!(!tally.ties.is_empty() && tally.ties.iter().all(has_ties), "{:?}", tally.ties);
}

/// The contents of a directory's files, by file name.
type Files = BTreeMap<String, String>;
