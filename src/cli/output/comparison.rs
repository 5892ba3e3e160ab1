//! The data of a comparison, for `compare` and `recording diff`.

use schedscope_analysis::compare::{Candidate, ComparisonReport, Measure, Range};
use schedscope_analysis::whatif::Totals;
use serde_json::{Map, Value, json};

use crate::cli::output::totals::totals_document;

/// Returns the totals of a candidate as JSON.
pub(crate) fn candidate_document(report: &ComparisonReport, candidate: &Candidate) -> Value {
    let range = |measure: &Measure| {
        let Range { value, min, max } = candidate.range(measure);
        (key(measure), json!({"value": value, "min": min, "max": max}))
    };

    let mut document = totals_document(&Totals::of_run(&candidate.run));
    document["name"] = candidate.name.as_str().into();
    document["seeds"] = candidate.n_seeds().into();
    document["measures"] = report.measures().into_iter().map(range).collect::<Map<_, _>>().into();
    document["differsIn"] = report.differences(candidate).into_iter().map(key).collect();
    document
}

fn key(measure: &Measure) -> String {
    match measure {
        Measure::Placed => "placed".to_owned(),
        Measure::Pending => "pending".to_owned(),
        Measure::Deleted => "deletedWhilePending".to_owned(),
        Measure::NotEvaluated => "notEvaluated".to_owned(),
        Measure::Preempted => "preempted".to_owned(),
        Measure::Attempts => "attempts".to_owned(),
        Measure::Wait(percentile) => format!("waitP{percentile}Milliseconds"),
        Measure::NodeHours => "nodeHoursHundredths".to_owned(),
        Measure::MeanPending => "meanPendingHundredths".to_owned(),
        Measure::MeanAllocation(resource) => format!("meanPermille:{resource}"),
        Measure::FinalAllocation(resource) => format!("finalPermille:{resource}"),
        Measure::Deviation(resource) => format!("deviationPermille:{resource}"),
        Measure::EmptyNodes => "emptyNodes".to_owned(),
        Measure::LargestFreeCpu => "largestFreeMilliCpu".to_owned(),
    }
}
