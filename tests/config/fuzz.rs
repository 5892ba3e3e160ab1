//! Fuzzes configuration loading: any input is either accepted or rejected with errors that point into the
//! input.

use schedscope_api::Rng;
use schedscope_scheduler::config::{ConfigReadOptions, FeatureGates, SchedulerConfig, view};

use super::{catalog, packed};

/// Fragments that are spliced into the input to corrupt it.
const PIECES: [&str; 24] = [
    "", " ", "\n", "\t", "-", "- ", ":", ": ", "{", "}", "[", "]", "'", "\"", "&a ", "*a", "<<: ", "null",
    "-1", "1e99", "!!int ", "|\n", "\u{e9}", "---\n",
];

#[test]
fn corrupted_configurations_never_panic() {
    let files = packed("odd.tar.zst");
    let texts: Vec<&String> = files
        .iter()
        .filter(|(name, _)| name.ends_with(".yaml") || name.ends_with(".json"))
        .map(|f| f.1)
        .collect();
    let (gates, catalog) = (FeatureGates::default(), catalog());
    let options = ConfigReadOptions { source: "damaged", gates: &gates, catalog: &catalog };
    let mut rng = Rng::new(7);
    let mut below = |bound: usize| usize::try_from(rng.next_u64() % bound.max(1) as u64).unwrap();
    let mut rejected = 0;
    for _ in 0..3_000 {
        let mut text = texts[below(texts.len())].clone();
        for _ in 0..=below(3) {
            let mut ends = [below(text.len() + 1), below(text.len() + 1)];
            ends[1] = ends[0] + (ends[1].abs_diff(ends[0])).min(below(12));
            let [start, end] = ends
                .map(|end| (0..=end.min(text.len())).rev().find(|at| text.is_char_boundary(*at)).unwrap());
            text.replace_range(start..end, PIECES[below(PIECES.len())]);
        }
        match SchedulerConfig::read(&text, options) {
            Ok(config) => {
                let _ = (view::yaml(&config).unwrap(), view::table(&config), view::diff(&config));
            }
            Err(diagnostics) => {
                rejected += 1;
                assert!(!diagnostics.is_empty(), "{text}");
                let lines = text.lines().count().max(1) + 1;
                let places = diagnostics.list.iter().flat_map(|diagnostic| &diagnostic.places);
                assert!(
                    places.clone().count() > 0 && places.into_iter().all(|place| place.line <= lines),
                    "{text}"
                );
            }
        }
    }
    assert!(rejected > 300, "only {rejected} were rejected");
}
