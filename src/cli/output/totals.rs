//! Formats the totals of a simulation for `whatif`.

use schedscope_analysis::document::{Column, Table};
use schedscope_analysis::whatif::Totals;
use schedscope_analysis::whatif::text::percent;

/// Formats the totals without and with a change as a table.
pub(crate) fn before_and_after([before, after]: &[Totals; 2]) -> Table {
    let mut rows: Vec<Vec<String>> = rows(before)
        .into_iter()
        .zip(rows(after))
        .map(|((name, before), (_, after))| vec![name, before, after])
        .collect();
    if before.not_evaluated + after.not_evaluated > 0 {
        let [before, after] = [before, after].map(|totals| totals.not_evaluated.to_string());
        rows.insert(2, vec!["pods not evaluated".to_owned(), before, after]);
    }

    Table::new([Column::name(""), Column::number("BEFORE"), Column::number("AFTER")], rows)
}

/// Returns the metrics of an outcome as pairs of label and formatted value.
fn rows(totals: &Totals) -> Vec<(String, String)> {
    let measures = &totals.measures;
    let mut rows = vec![
        ("scheduled pods".to_owned(), totals.placed.to_string()),
        ("pending pods".to_owned(), totals.pending.to_string()),
        ("preempted pods".to_owned(), totals.preempted.to_string()),
        ("nodes (total, empty)".to_owned(), format!("{}, {}", measures.nodes, measures.empty_nodes)),
    ];

    for name in ["cpu", "memory"] {
        if let Some(resource) = measures.resource(name) {
            rows.push((format!("{name} in use, mean"), percent(resource.mean)));
            rows.push((format!("{name}, standard deviation"), percent(resource.deviation)));
        }
    }
    for resource in measures.resources.iter().filter(|it| !matches!(&*it.resource, "cpu" | "memory")) {
        rows.push((
            format!("{} in use", resource.resource),
            format!("{}/{}", resource.requested, resource.allocatable),
        ));
    }

    rows.push(("largest free capacity".to_owned(), largest_free_text(totals)));
    rows.push((
        "stranded cpu, memory".to_owned(),
        format!("{}, {}", cores(measures.stranded.0), bytes(measures.stranded.1)),
    ));
    rows
}

/// Formats the largest free capacity of an outcome as CPU and memory.
fn largest_free_text(totals: &Totals) -> String {
    totals
        .measures
        .largest_free
        .map_or_else(|| "-".to_owned(), |(cpu, memory)| format!("{} {}", cores(cpu), bytes(memory)))
}

fn cores(milli: u64) -> String {
    if milli.is_multiple_of(1_000) { format!("{}", milli / 1_000) } else { format!("{milli}m") }
}

fn bytes(bytes: u64) -> String {
    const GI: u64 = 1 << 30;
    match bytes {
        0 => "0".to_owned(),
        bytes if bytes >= 10 * GI || bytes.is_multiple_of(GI) => format!("{}Gi", bytes / GI),
        bytes => format!("{}Mi", bytes >> 20),
    }
}
