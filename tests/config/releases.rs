//! Compares the feature gates and the configuration handling of each release with its recorded results.

use std::collections::BTreeSet;

use schedscope_scheduler::config::{FeatureGates, PluginCatalog, Preset, Release, SchedulerConfig};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::golden::compare_all;
use super::{Files, packed};
use crate::support::sweep::Sweep;

/// Returns the files in the directory of a release.
fn files_of(archive: &Files, release: Release) -> Files {
    let file = |(path, text): (&String, &String)| {
        let (directory, name) = path.split_once('/')?;
        (directory.parse() == Ok(release.version())).then(|| (name.to_owned(), text.clone()))
    };
    archive.iter().filter_map(file).collect()
}

#[test]
#[ignore = "slow"]
fn configurations_are_accepted_and_rejected_as_by_each_release() {
    let sweep = Sweep::one_in(4);
    let archive = packed("releases.tar.zst");
    for release in sweep.select(Release::compared()) {
        let tally = compare_all(&files_of(&archive, release), release);
        assert!(tally.mismatches.is_empty(), "{release}: {}", tally.mismatches.join("\n\n"));
        assert!(tally.accepted >= 20 && tally.rejected >= 20, "{release} has too few cases");
    }
}

#[test]
fn feature_gates_match_each_release() {
    let archive = packed("releases.tar.zst");
    for release in Release::compared() {
        let defaults = FeatureGates::for_release(release);
        let lines = release.gates().into_iter().map(|(gate, spec)| {
            let lock = if spec.is_locked { "locked" } else { "unlocked" };
            format!("{gate} {} {} {lock}", spec.stage.as_str(), defaults.is_enabled(gate))
        });
        let ours: BTreeSet<String> = lines.collect();
        let recorded = &files_of(&archive, release)["feature-gates.txt"];
        let missing: Vec<_> = recorded.lines().filter(|line| !ours.contains(*line)).collect();
        assert!(missing.is_empty(), "{release}: {missing:#?}");
        // The rest are the gates of client-go.
        let max_others = if release < Release::nearest("1.38".parse().unwrap()) { 10 } else { 14 };
        assert!(
            ours.len() - recorded.lines().count() <= max_others,
            "{release} has gates that are not recorded"
        );
    }
}

#[test]
fn every_preset_can_be_built_in_every_release() {
    let registry = in_tree_registry();
    for release in Release::compared() {
        let gates = FeatureGates::for_release(release);
        let mut config = SchedulerConfig::default_for_gates(&gates);
        for preset in Preset::ALL {
            config
                .set_profile(preset.as_str(), preset.profile(), &PluginCatalog::default())
                .expect("a valid preset");
        }
        let profiles = build_profiles(&config.profiles, &registry, &gates).expect("buildable profiles");
        assert_eq!(profiles.len(), Preset::ALL.len() + 1, "{release}");
    }
}

#[test]
fn an_unsupported_gate_is_valid_in_a_configuration_but_builds_no_scheduler() {
    let release = Release::nearest("1.37".parse().expect("a version"));
    let gates = FeatureGates::parse_for(release, "GenericWorkload=true").expect("valid gates");
    let config = SchedulerConfig::default_for_gates(&gates);
    let error =
        build_profiles(&config.profiles, &in_tree_registry(), &gates).expect_err("an unsupported gate");
    assert!(
        error.to_string().starts_with("GenericWorkload=true is not supported for Kubernetes v1.37."),
        "{error}"
    );
}
