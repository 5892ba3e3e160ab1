//! Words the list of Pending pods as tables.

use schedscope_api::time::format_age;
use schedscope_api::{Duration, Str};

use super::fault::Fault;
use super::report::{PendingGroup, PendingReport};
use crate::document::{Column, Document, Table};
use crate::wording::{counted, first_and_more};

/// Maximum number of pods or nodes that a cell of the wide table names.
const MAX_NAMES: usize = 2;
/// Maximum number of workloads that the row of a fault names.
const MAX_WORKLOADS: usize = 8;
/// Maximum number of workloads whose pods simply fit that get a row. More would bury the faults.
const MAX_FITTING: usize = 3;

/// Adds one row for each fault. One sentence counts the pods that simply fit, if there are many.
pub fn write_faults(out: &mut Document, report: &PendingReport) {
    let (fitting, mut listed): (Vec<&PendingGroup>, Vec<&PendingGroup>) =
        report.groups.iter().partition(|group| group.reason.simply_fits());
    let is_folded = fitting.len() > MAX_FITTING;
    if !is_folded {
        listed = report.groups.iter().collect();
    }

    if !listed.is_empty() {
        out.table(Table::new(columns(false), Fault::all(listed).iter().map(fault_row)));
    }
    if is_folded {
        let pods = counted(fitting.iter().map(|group| group.count).sum(), "pod");
        let workloads = counted(fitting.len(), "workload");
        out.gap();
        out.paragraph(format!("{pods} of {workloads} fit, and are not scheduled yet (-o wide lists them)."));
    }
}

/// Returns a table with one row for each workload and cause. The wide one also has the codes, the pods and the nodes.
pub fn workload_table(report: &PendingReport, is_wide: bool) -> Table {
    let row = |group: &PendingGroup| {
        let mut cells = vec![
            group.workload.key.namespace.to_string(),
            group.workload.to_string(),
            format!("{} of {}", group.count, group.total),
            age(group.age),
        ];
        if !is_wide {
            cells.push(group.clause());
            return cells;
        }

        let mut nodes: Vec<&Str> = group.pods.iter().filter_map(|pod| pod.node.as_ref()).collect();
        nodes.sort();
        nodes.dedup();
        let pods: Vec<&Str> = group.pods.iter().map(|pod| &pod.key.name).collect();

        cells.extend([group.reason.code().to_owned(), names(&pods), names(&nodes), group.sentence()]);
        cells
    };
    Table::new(columns(is_wide), report.groups.iter().map(row))
}

/// Adds the wide table, and the answer of each pool for each workload.
pub fn write_workloads(out: &mut Document, report: &PendingReport) {
    out.table(workload_table(report, true));

    let mut rows = Vec::new();
    for PendingGroup { workload, pools, .. } in &report.groups {
        rows.extend(
            pools.iter().map(|it| [workload.key.namespace.to_string(), workload.to_string(), it.to_string()]),
        );
    }
    if !rows.is_empty() {
        let columns = [Column::name("NAMESPACE"), Column::name("WORKLOAD"), Column::sentences("A NEW NODE")];
        out.gap();
        out.table(Table::new(columns, rows));
    }
}

fn columns(is_wide: bool) -> Vec<Column> {
    let mut columns = vec![
        Column::name("NAMESPACE"),
        Column::name("WORKLOAD"),
        Column::word("PENDING"),
        Column::word("AGE"),
    ];
    if is_wide {
        columns.extend(["CODE", "NAMES", "NODES"].map(Column::word));
    }
    columns.push(Column::sentences("CAUSE"));
    columns
}

fn fault_row(fault: &Fault<'_>) -> [String; 5] {
    let workloads = fault.workloads();
    let count: usize = fault.groups.iter().map(|group| group.count).sum();
    let total: usize = workloads.iter().map(|(_, n_pods)| n_pods).sum();
    let share = format!("{count} of {total}");
    let age = age(fault.groups.iter().filter_map(|group| group.age).max());

    let first = &fault.groups[0].workload;
    let namespace = &first.key.namespace;
    if workloads.len() == 1 {
        return [namespace.to_string(), first.to_string(), share, age, fault.clause()];
    }

    let is_one_namespace = workloads.iter().all(|(it, _)| it.key.namespace == *namespace);
    let names = workloads.iter().map(|(it, _)| {
        if is_one_namespace { it.to_string() } else { format!("{it} in {}", it.key.namespace) }
    });
    let more = if workloads.len() > MAX_WORKLOADS { " (-o wide lists them)" } else { "" };
    let cause = format!("{}. Affects {}{more}", fault.clause(), first_and_more(names, MAX_WORKLOADS));

    let namespace = if is_one_namespace { namespace.to_string() } else { "<several>".to_owned() };
    [namespace, counted(workloads.len(), "workload"), share, age, cause]
}

fn age(age: Option<Duration>) -> String {
    age.map_or_else(|| "-".to_owned(), format_age)
}

fn names(names: &[&Str]) -> String {
    if names.is_empty() { "<none>".to_owned() } else { first_and_more(names.iter(), MAX_NAMES) }
}
