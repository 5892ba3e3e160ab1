//! The time series of a comparison as CSV, for `compare` and `recording diff`.

use std::collections::BTreeSet;

use schedscope_analysis::compare::{Candidate, ComparisonReport, Measure};
use schedscope_api::text::clean;
use schedscope_recording::comparison::{Allocation, ResourceKind, TimeSeries};

/// Returns the runs with the first seed as CSV. A row holds from its time until the next row of its run.
pub(crate) fn series_csv(report: &ComparisonReport) -> anyhow::Result<String> {
    let mut resources: Vec<&ResourceKind> = Vec::new();
    for measure in report.measures() {
        if let Measure::MeanAllocation(resource) = measure {
            resources.push(resource);
        }
    }

    // With the prefix, no name from a cluster starts a cell, which a spreadsheet could take for a formula.
    let titles =
        resources.iter().flat_map(|it| ["requested", "allocatable"].map(|side| format!("{side}:{it}")));
    let fixed = ["name", "seconds", "pendingPods", "nodes", "nodesInUse"].map(str::to_owned);
    let mut csv = csv::Writer::from_writer(Vec::new());
    csv.write_record(fixed.into_iter().chain(titles.map(|title| clean(&title).into_owned())))?;

    let unused = Allocation::default();
    for Candidate { name, run, .. } in &report.candidates {
        let usage = &run.usage;
        let mut columns = vec![&usage.pending_pods, &usage.nodes, &usage.nodes_in_use];
        for resource in &resources {
            let allocation = usage.resources.get(resource).unwrap_or(&unused);
            columns.extend([&allocation.requested, &allocation.allocatable]);
        }

        let changes = columns.iter().copied().flat_map(TimeSeries::changes);
        for time in changes.chain([run.start, run.end]).collect::<BTreeSet<_>>() {
            let elapsed = time.saturating_since(run.start);
            let position =
                [clean(name).into_owned(), format!("{}.{:06}", elapsed.as_secs(), elapsed.subsec_micros())];
            csv.write_record(
                position.into_iter().chain(columns.iter().map(|series| series.at(time).to_string())),
            )?;
        }
    }
    Ok(String::from_utf8(csv.into_inner()?)?)
}
