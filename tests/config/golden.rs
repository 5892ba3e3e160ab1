//! Compares configuration loading with kube-scheduler's golden results.

use std::collections::BTreeSet;

use schedscope_scheduler::config::{
    ConfigReadOptions, Diagnostics, FeatureGates, GateErrors, LoadStage, Release, SchedulerConfig, view,
};

use super::{Files, catalog, documents, packed, unpacked};

/// Checks the golden results for generated configurations and handwritten edge cases. Set
/// `SCHEDSCOPE_GOLDEN=DIR` to use the results in a directory instead, and `SCHEDSCOPE_GOLDEN_RELEASE=1.35` if
/// they are not from v1.36.3.
#[test]
#[expect(clippy::print_stdout, reason = "prints statistics for --nocapture")]
fn configurations_are_accepted_and_rejected_as_by_kube_scheduler() {
    let directory = std::env::var_os("SCHEDSCOPE_GOLDEN");
    if let Some(directory) = directory {
        let files = unpacked(directory.as_ref())
            .expect("SCHEDSCOPE_GOLDEN has no configurations with golden results");
        let version =
            std::env::var_os("SCHEDSCOPE_GOLDEN_RELEASE").map(|it| it.to_string_lossy().into_owned());
        let release = version.map(|version| Release::nearest(version.parse().expect("a version")));
        let tally = compare_all(&files, release.unwrap_or_default());
        println!("{} accepted, {} rejected", tally.accepted, tally.rejected);
        assert!(tally.mismatches.is_empty(), "{}", tally.mismatches.join("\n\n"));
        return;
    }

    assert_archive_matches("generated.tar.zst", 100);
}

#[test]
#[ignore = "slow"]
fn unusual_configurations_are_accepted_and_rejected_as_by_kube_scheduler() {
    assert_archive_matches("odd.tar.zst", 292);
    assert_archive_matches("mixed.tar.zst", 200);
}

#[expect(clippy::print_stdout, reason = "prints statistics for --nocapture")]
fn assert_archive_matches(name: &str, count: usize) {
    let tally = compare_all(&packed(name), Release::default());
    println!("{name}: {} accepted, {} rejected", tally.accepted, tally.rejected);
    assert!(tally.mismatches.is_empty(), "{}", tally.mismatches.join("\n\n"));
    assert!(tally.accepted + tally.rejected >= count, "{name}: {}", tally.accepted + tally.rejected);
}

#[derive(Default)]
pub(super) struct Tally {
    pub accepted: usize,
    pub rejected: usize,
    pub mismatches: Vec<String>,
}

pub(super) fn compare_all(files: &Files, release: Release) -> Tally {
    let mut tally = Tally::default();
    for (file, text) in files {
        let Some((name, "yaml" | "json")) = file.rsplit_once('.') else { continue };
        let gates = files.get(&format!("{name}.gates")).map_or("", |gates| gates.trim());
        let ours = load(file, text, release, gates);
        let result = match (files.get(&format!("{name}.out")), files.get(&format!("{name}.err"))) {
            (Some(expected), None) => accepted(&ours, expected),
            (None, Some(expected)) => rejected(&ours, expected),
            _ => Err("expected exactly one of .out and .err".to_owned()),
        };
        match (result, ours) {
            (Ok(()), LoadResult::Accepted(_)) => tally.accepted += 1,
            (Ok(()), _) => tally.rejected += 1,
            (Err(reason), _) => tally.mismatches.push(format!("{file} ({gates}): {reason}")),
        }
    }
    tally
}

enum LoadResult {
    Accepted(String),
    Gates(GateErrors),
    Rejected(Diagnostics),
}

fn load(source: &str, text: &str, release: Release, gates: &str) -> LoadResult {
    let gates = match FeatureGates::parse_for(release, gates) {
        Ok(gates) => gates,
        Err(errors) => return LoadResult::Gates(errors),
    };
    let catalog = catalog();
    match SchedulerConfig::read(text, ConfigReadOptions { source, gates: &gates, catalog: &catalog }) {
        Ok(config) => LoadResult::Accepted(view::yaml(&config).expect("YAML output")),
        Err(diagnostics) => LoadResult::Rejected(diagnostics),
    }
}

fn accepted(ours: &LoadResult, expected: &str) -> Result<(), String> {
    let ours = match ours {
        LoadResult::Accepted(ours) => ours,
        LoadResult::Gates(errors) => return Err(format!("rejected: {errors}")),
        LoadResult::Rejected(diagnostics) => return Err(format!("rejected: {diagnostics}")),
    };
    if documents(ours)? == documents(expected)? {
        return Ok(());
    }
    let line = ours.lines().zip(expected.lines()).position(|(ours, expected)| ours != expected).unwrap_or(0);
    let around =
        |text: &str| text.lines().skip(line.saturating_sub(3)).take(8).collect::<Vec<_>>().join("\n");
    Err(format!("line {}:\n{}\n--- expected\n{}", line + 1, around(ours), around(expected)))
}

fn rejected(ours: &LoadResult, expected: &str) -> Result<(), String> {
    let expected = expected.trim_start_matches("oracle: ");
    let expected = expected.strip_suffix('\n').unwrap_or(expected);
    let expected = &without_addresses(expected);
    let diagnostics = match ours {
        LoadResult::Accepted(_) => return Err(format!("accepted; expected: {expected}")),
        LoadResult::Gates(errors) => {
            let mut texts: Vec<String> = errors.0.iter().map(ToString::to_string).collect();
            // kube-scheduler stops at the first unknown gate, in random order.
            if expected.contains("unrecognized feature gate") {
                texts.retain(|text| {
                    expected.split(['[', ']']).any(|part| format!("{part},").contains(&format!("{text},")))
                });
            }
            return same_set(texts, expected);
        }
        LoadResult::Rejected(diagnostics) => diagnostics,
    };
    let texts: Vec<String> = diagnostics.list.iter().map(|diagnostic| diagnostic.text.clone()).collect();
    let step = diagnostics.list.first().map(|diagnostic| diagnostic.step);
    let has_places = diagnostics.list.iter().all(|diagnostic| !diagnostic.places.is_empty());
    if !has_places {
        return Err(format!("without a place: {diagnostics}"));
    }
    match step {
        // A crash of kube-scheduler is not reproduced. The configuration must be rejected.
        Some(LoadStage::Build) if expected.starts_with("panic: ") => Ok(()),
        Some(LoadStage::Validate) => same_set(texts, expected),
        // Upstream reports only the first of several errors.
        Some(LoadStage::Build) if texts.iter().any(|text| text == expected) => Ok(()),
        Some(LoadStage::Read | LoadStage::Decode) if names_the_field(&texts, expected) => Ok(()),
        _ => Err(format!("{diagnostics}\n--- expected\n{expected}")),
    }
}

/// Replaces the memory addresses in an error of v1.33 with 0x0.
fn without_addresses(text: &str) -> String {
    const POINTER: &str = "(*field.Path)(0x";
    let mut parts = text.split(POINTER);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| {
        text + POINTER + "0" + part.trim_start_matches(|c: char| c.is_ascii_hexdigit())
    })
}

/// Checks that `texts` are exactly the messages in `expected` (`[one, two]` or `one`), in any order.
fn same_set(mut texts: Vec<String>, expected: &str) -> Result<(), String> {
    let is_list = texts.len() > 1;
    let inner = expected.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).filter(|_| is_list);
    let mut rest = inner.unwrap_or(expected).to_owned();
    // Match the longest first, because one message may be a substring of another.
    texts.sort_by_key(|text| std::cmp::Reverse(text.len()));
    for text in &texts {
        match rest.find(text.as_str()) {
            Some(at) => rest.replace_range(at..at + text.len(), ""),
            None => return Err(format!("not expected: {text}\n--- expected\n{expected}")),
        }
    }
    if rest.split(", ").all(str::is_empty) {
        return Ok(());
    }
    Err(format!("missing: {rest}\n--- expected\n{expected}"))
}

/// Returns whether `texts` mention every field named in the Go decoding error `expected`.
fn names_the_field(texts: &[String], expected: &str) -> bool {
    let ours: BTreeSet<&str> = texts
        .iter()
        .flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '-' | '_' | '/')))
        .collect();
    let mut fields: Vec<&str> = Vec::new();
    for before in ["unknown field \"", "duplicate field \"", "key \""] {
        fields.extend(expected.split(before).skip(1).filter_map(|rest| rest.split('"').next()));
    }
    let go = expected.split("Go struct field ").skip(1);
    fields.extend(go.filter_map(|rest| rest.split(' ').next()));
    fields.iter().all(|field| field.rsplit('.').next().is_some_and(|last| ours.contains(last)))
}
