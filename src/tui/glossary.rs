//! Glossary lookups for a term or for the selected subject.

use schedscope_analysis::explain;
use schedscope_analysis::explain::{PodLocation, glossary};
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_scheduler::view::View;

use crate::panes::{Subject, names};

/// Returns the title and explanation of a Kubernetes term, a plugin abbreviation or a condition field.
pub fn meaning(view: &View, word: &str) -> Option<(String, String)> {
    let by_short_name =
        || glossary::session_entries(view).find(|entry| names::is_short_for(word, entry.term));
    if let Some(entry) = glossary::entry_of(view, word).or_else(by_short_name) {
        return Some((format!("{}: {}", entry.term, entry.kind.as_str()), entry.body()));
    }
    let field = Field::ALL.iter().find(|field| field.name() == word)?;
    Some((format!("{word}: breakpoint and watch field"), field.description().to_owned()))
}

/// Returns the terms related to a subject with their explanations, most specific first.
pub(crate) fn of_subject(view: &View, subject: Option<&Subject>) -> Vec<(String, String)> {
    let names: Vec<String> = match subject {
        Some(Subject::Cell { plugin, kind, .. }) => {
            let point = match kind {
                crate::panes::CellKind::Filter => "Filter",
                crate::panes::CellKind::Score => "Score",
            };
            vec![plugin.to_string(), point.to_owned()]
        }
        Some(Subject::Plugin { plugin, phase }) => vec![plugin.to_string(), phase.to_string()],
        Some(Subject::Phase(phase)) => vec![phase.to_string()],
        Some(Subject::Attempt(_)) => vec!["attempt".to_owned()],
        Some(Subject::Pod(key)) => match explain::locate_pod(view, key) {
            Some(PodLocation::Active(..)) => vec!["activeQ".to_owned()],
            Some(PodLocation::Backoff(_)) => vec!["backoffQ".to_owned()],
            Some(PodLocation::Unschedulable(row)) => {
                let by = row.gated_by.iter().chain(&row.unschedulable_plugins).chain(&row.pending_plugins);
                std::iter::once("unschedulable".to_owned()).chain(by.map(ToString::to_string)).collect()
            }
            Some(PodLocation::Waiting(_)) => vec!["waiting".to_owned()],
            Some(PodLocation::Binding(_)) => vec!["binding".to_owned()],
            Some(PodLocation::InCycle(_) | PodLocation::InGroup(_)) => vec!["attempt".to_owned()],
            Some(PodLocation::Assigned(..)) | None => Vec::new(),
        },
        Some(Subject::Profile(_)) => vec!["profile".to_owned()],
        Some(Subject::Object(kind, _)) if glossary::entry(kind.as_str()).is_some() => vec![kind.to_string()],
        Some(
            Subject::Object(..)
            | Subject::Workload(..)
            | Subject::WorkloadHistory(..)
            | Subject::NodeHistory(_)
            | Subject::Node(_)
            | Subject::Event(_)
            | Subject::Evaluation(..),
        )
        | None => Vec::new(),
    };

    names
        .into_iter()
        .map(|name| {
            let body = glossary::entry_of(view, &name).map(|entry| entry.body());
            let unknown =
                || "Not an in-tree kube-scheduler plugin. See the plugin's own documentation.".to_owned();
            (name, body.unwrap_or_else(unknown))
        })
        .collect()
}
