//! Glossary lookups for a term or for the selected subject.

use schedscope_analysis::traces::glossary;
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_scheduler::view::View;

use crate::panes::{Subject, names};

/// Returns the title and explanation of a Kubernetes term, a plugin abbreviation or a condition field.
pub(crate) fn meaning(view: &View, word: &str) -> Option<(String, String)> {
    let by_short_name =
        || glossary::session_entries(view).find(|entry| names::is_short_for(word, entry.term));
    if let Some(entry) = glossary::entry_of(view, word).or_else(by_short_name) {
        return Some((format!("{}: {}", entry.term, entry.kind.as_str()), entry.body()));
    }
    let field = Field::ALL.iter().find(|field| field.name() == word)?;
    Some((format!("{word}: breakpoint and watch field"), field.description().to_owned()))
}

/// Returns the terms with their explanations if the subject is a plugin or a phase, the most specific first.
pub(crate) fn of_subject(view: &View, subject: &Subject) -> Option<Vec<(String, String)>> {
    const UNKNOWN: &str = "Not an in-tree kube-scheduler plugin. See the plugin's own documentation.";

    let names = match subject {
        Subject::Plugin { plugin, phase } => vec![plugin.to_string(), phase.to_string()],
        Subject::Phase(phase) => vec![phase.to_string()],
        _ => return None,
    };
    let define = |name: String| {
        let body = glossary::entry_of(view, &name).map_or_else(|| UNKNOWN.to_owned(), |entry| entry.body());
        (name, body)
    };
    Some(names.into_iter().map(define).collect())
}
