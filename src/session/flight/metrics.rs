//! The metrics of the flight recorder, which kube-scheduler does not have.

#![expect(clippy::cast_precision_loss, reason = "a sample is a float")]

use std::sync::atomic::Ordering;

use schedscope_api::Time;
use schedscope_cluster::metrics::exposition::render;
use schedscope_cluster::metrics::family::{Family, Kind, Stability};

use super::autosave::AutosaveCounts;
use super::output::OutputStatus;
use super::ring::Ring;

const fn family(
    name: &'static str,
    kind: Kind,
    labels: &'static [&'static str],
    help: &'static str,
) -> Family {
    Family { name, kind, stability: Stability::Alpha, labels, help }
}

const AGE: Family =
    family("schedscope_history_age_seconds", Kind::Gauge, &[], "Time that the history in memory covers.");
const AUTOSAVES: Family = family(
    "schedscope_history_autosaves_total",
    Kind::Counter,
    &["result"],
    "Number of automatic saves, by result.",
);
const BYTES: Family =
    family("schedscope_history_bytes", Kind::Gauge, &[], "Estimated size of the history in memory.");
const GAPS: Family =
    family("schedscope_history_gaps_total", Kind::Counter, &["output"], "Number of gaps in an output.");
const LOST_INPUTS: Family = family(
    "schedscope_history_lost_inputs_total",
    Kind::Counter,
    &["output"],
    "Number of inputs in the gaps of an output.",
);
const OUTPUT_FAILING: Family = family(
    "schedscope_history_output_failing",
    Kind::Gauge,
    &["output"],
    "1 while an output cannot be written.",
);

const NO_LABELS: [&str; 0] = [];

pub(super) fn text(
    ring: &Ring,
    outputs: &[(&'static str, Option<OutputStatus>)],
    autosaves: &AutosaveCounts,
    now: Time,
) -> String {
    let segments = ring.lock();
    let bytes = segments.bytes();
    let age = now.saturating_since(segments.oldest().start.at);
    drop(segments);

    let AutosaveCounts { saved, failed, rate_limited } = autosaves;
    let by_result = [("failed", failed), ("rate_limited", rate_limited), ("saved", saved)]
        .map(|(label, count)| ([label], count.load(Ordering::Relaxed) as f64));
    let by_output = |value: fn(&OutputStatus) -> u64| {
        outputs.iter().filter_map(move |(label, status)| Some(([*label], value(status.as_ref()?) as f64)))
    };

    [
        render(&AGE, [(NO_LABELS, age.as_secs_f64())]),
        render(&AUTOSAVES, by_result),
        render(&BYTES, [(NO_LABELS, bytes as f64)]),
        render(&GAPS, by_output(|status| status.loss.gaps)),
        render(&LOST_INPUTS, by_output(|status| status.loss.inputs)),
        render(&OUTPUT_FAILING, by_output(|status| status.failure.is_some().into())),
    ]
    .concat()
}
