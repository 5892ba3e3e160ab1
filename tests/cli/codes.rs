//! The codes in JSON output are derived from the names of variants, so renaming a variant would break scripts.

use schedscope_analysis::{audit, autoscaling, causes, fix, instruction, whatif};
use strum::VariantNames;

/// The derived names of each type. A variant that takes its code from a field is listed by its own name.
const DERIVED: &[(&str, &[&str])] = &[
    ("audit::DisruptionKind", audit::DisruptionKind::VARIANTS),
    ("audit::Harm", whatif::Harm::VARIANTS),
    ("audit::Pin", audit::Pin::VARIANTS),
    ("audit::Signal", audit::Signal::VARIANTS),
    ("audit::ProblemCause", whatif::ProblemCause::VARIANTS),
    ("autoscaling::Arrival", autoscaling::Arrival::VARIANTS),
    ("autoscaling::PoolReason", autoscaling::PoolReason::VARIANTS),
    ("autoscaling::ScaleDownBlocker", autoscaling::ScaleDownBlocker::VARIANTS),
    ("causes::Cause", causes::Cause::VARIANTS),
    ("causes::OutsideCause", causes::OutsideCause::VARIANTS),
    ("fix::Advice", fix::Advice::VARIANTS),
    ("fix::Change", fix::Change::VARIANTS),
    ("fix::Consequence", fix::Consequence::VARIANTS),
    ("fix::Risk", fix::Risk::VARIANTS),
    ("fix::next_steps::Actor", instruction::Actor::VARIANTS),
    ("autoscaling::Autoscaler", schedscope_api::autoscaling::Autoscaler::VARIANTS),
    ("version::VersionSource", schedscope_api::version::VersionSource::VARIANTS),
    ("whatif::Blocker", whatif::Blocker::VARIANTS),
    ("whatif::Chance", whatif::Chance::VARIANTS),
    ("whatif::DrainNote", whatif::DrainNote::VARIANTS),
    ("whatif::Impact", whatif::Impact::VARIANTS),
    ("whatif::Limit", schedscope_analysis::limits::LimitKind::VARIANTS),
    ("whatif::Condition", whatif::Condition::VARIANTS),
    ("whatif::PodOutcome", whatif::PodOutcome::VARIANTS),
    ("whatif::Verdict", whatif::Verdict::VARIANTS),
    ("whatif::version::Change", whatif::version::DecisionChange::VARIANTS),
    ("whatif::version::PodRole", whatif::version::PodRole::VARIANTS),
    ("whatif::version::VersionVerdict", whatif::version::VersionVerdict::VARIANTS),
];

#[test]
fn derived_codes_are_the_published_ones() {
    let published: Vec<&str> = include_str!("../data/codes.txt").lines().collect();
    assert_eq!(DERIVED.len(), published.len(), "each type has one line in tests/data/codes.txt");

    for ((name, codes), published) in DERIVED.iter().zip(published) {
        assert_eq!(format!("{name}: {}", codes.join(" ")), published);
    }
}
