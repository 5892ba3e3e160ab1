//! The matrix filter language: independent terms that a row must match.
//!
//! In `verdict:fits zone:eu !label:disk=hdd score>50`, all terms must match; `!` negates a term. A bare word
//! is searched in the node name, the rejecting plugin and the reasons. An invalid term is ignored and
//! reported, so rows do not vanish while the user is typing.

use std::collections::BTreeSet;

use schedscope_api::Str;
use schedscope_api::label::ZONE;
use schedscope_debugger::breakpoints::{ComparisonText, Relation};
use schedscope_scheduler::framework::{Code, NodeInfo, Reason, Status};
use schedscope_scheduler::trace::{CycleTrace, NodeVerdict, ScoreTrace};

use crate::panes::find::Find;
use crate::panes::names::{self};

/// The list of valid keys, for error messages.
const KEYS: &str = "name verdict reason plugin zone label, score>N or PLUGIN>N";
const VERDICTS: [&str; 10] = [
    "fits",
    "rejected",
    "unschedulable",
    "unresolvable",
    "error",
    "excluded",
    "unseen",
    "scored",
    "winner",
    "tie",
];

/// The predicate of a term.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Predicate {
    Text(Find),
    Name(Find),
    Verdict(&'static str),
    Reason(Find),
    Selector(Find),
    Plugin(String),
    Zone(String),
    Label {
        key: String,
        value: Option<String>,
    },
    /// A comparison of the total score, or of the named plugin's score.
    Points {
        of: Option<String>,
        relation: Relation,
        number: i64,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Term {
    is_negated: bool,
    predicate: Predicate,
}

/// An invalid filter term.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum TermError {
    #[error("{name}{sign} requires an integer")]
    NotAnInteger { name: String, sign: &'static str },
    #[error("expected score or a plugin name before {sign} {number}")]
    MissingOperand { sign: &'static str, number: i64 },
    #[error("{0}: unknown key; valid keys: {KEYS}")]
    UnknownKey(String),
    #[error("{key}: requires {expected}")]
    MissingValue { key: String, expected: &'static str },
    #[error("verdict:{value} is invalid; expected {expected}")]
    UnknownVerdict { value: String, expected: &'static str },
}

/// A parsed filter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Query {
    terms: Vec<Term>,
    /// The search text to highlight.
    pub(super) find: Find,
    /// The first parse error, if any.
    pub(super) error: Option<String>,
}

impl Query {
    pub(super) fn parse(text: &str) -> Self {
        let mut query = Self::default();
        let whole = Find::new(text);
        if whole.selects_labels() {
            query.terms.push(Term { is_negated: false, predicate: Predicate::Selector(whole) });
            return query;
        }

        for word in words(text) {
            let (is_negated, rest) = match word.strip_prefix('!') {
                Some(rest) => (true, rest),
                None => (false, word.as_str()),
            };
            if rest.is_empty() {
                continue;
            }

            match parse_term(rest) {
                Ok(predicate) => {
                    if !is_negated
                        && let Predicate::Text(find) | Predicate::Name(find) | Predicate::Reason(find) =
                            &predicate
                    {
                        query.find = find.clone();
                    }
                    query.terms.push(Term { is_negated, predicate });
                }
                Err(error) => query.error = query.error.or_else(|| Some(error.to_string())),
            }
        }

        query
    }

    /// Returns whether the filter has any terms.
    pub(super) fn is_on(&self) -> bool {
        !self.terms.is_empty()
    }
}

/// Splits text at whitespace, keeping quoted text together.
fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut is_quoted = false;
    for c in text.chars() {
        match c {
            '"' => is_quoted = !is_quoted,
            c if c.is_whitespace() && !is_quoted => words.push(std::mem::take(&mut word)),
            c => word.push(c),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

fn parse_term(word: &str) -> Result<Predicate, TermError> {
    if let Some((key, value)) = word.split_once(':') {
        return parse_keyed_term(key, value);
    }
    let Some(ComparisonText { left: name, sign, relation, right: number }) = Relation::split(word) else {
        return Ok(Predicate::Text(Find::new(word)));
    };
    let number = number.parse().map_err(|_| TermError::NotAnInteger { name: name.to_owned(), sign })?;
    let of = match name.to_lowercase().as_str() {
        "score" | "total" => None,
        "" => return Err(TermError::MissingOperand { sign, number }),
        name => Some(name.to_owned()),
    };
    Ok(Predicate::Points { of, relation, number })
}

fn parse_keyed_term(key: &str, value: &str) -> Result<Predicate, TermError> {
    let key = key.to_lowercase();
    let expected = match key.as_str() {
        "name" => "part of a name",
        "verdict" => {
            "one of fits rejected unschedulable unresolvable error excluded unseen scored winner tie"
        }
        "reason" => "part of a reason",
        "plugin" => "part of a plugin name",
        "zone" => "a zone or zone prefix",
        "label" => "KEY or KEY=VALUE",
        _ => return Err(TermError::UnknownKey(key)),
    };
    if value.is_empty() {
        return Err(TermError::MissingValue { key, expected });
    }

    Ok(match key.as_str() {
        "name" => Predicate::Name(Find::new(value)),
        "reason" => Predicate::Reason(Find::new(value)),
        "plugin" => Predicate::Plugin(value.to_lowercase()),
        "zone" => Predicate::Zone(value.to_owned()),
        "label" => match value.split_once('=') {
            Some((key, value)) => Predicate::Label { key: key.to_owned(), value: Some(value.to_owned()) },
            None => Predicate::Label { key: value.to_owned(), value: None },
        },
        _ => {
            let value = value.to_lowercase();
            let candidate = VERDICTS.into_iter().find(|verdict| verdict.starts_with(&value));
            Predicate::Verdict(candidate.ok_or(TermError::UnknownVerdict { value, expected })?)
        }
    })
}

/// The data of a row that a filter can match.
#[derive(Clone, Copy)]
pub(super) struct RowData<'t> {
    pub(super) name: &'t Str,
    pub(super) node: Option<&'t NodeInfo>,
    pub(super) verdict: Option<&'t NodeVerdict>,
    /// The node's index among the scored nodes.
    pub(super) scored: Option<usize>,
}

/// A query resolved against one cycle.
pub(super) struct Filter<'t> {
    query: &'t Query,
    trace: &'t CycleTrace,
    /// The query values that some node has exactly. These match exactly; other values match as prefixes.
    exact_values: BTreeSet<&'t str>,
    /// For each term that compares a plugin's score, the plugin's column index.
    columns: Vec<Option<usize>>,
}

impl<'t> Filter<'t> {
    pub(super) fn new(query: &'t Query, trace: &'t CycleTrace) -> Self {
        let mut exact_values = BTreeSet::new();
        let mut columns = Vec::new();

        for term in &query.terms {
            let has_label =
                |key: &str, value: &str| trace.nodes().iter().any(|node| label(node, key) == Some(value));
            let mut column = None;
            match &term.predicate {
                Predicate::Zone(value) if has_label(ZONE, value) => {
                    exact_values.insert(value.as_str());
                }
                Predicate::Label { key, value: Some(value) } if has_label(key, value) => {
                    exact_values.insert(value.as_str());
                }
                Predicate::Points { of: Some(name), .. } => {
                    let plugins = trace.score.iter().flat_map(|score| &score.scores.plugins);
                    let names: Vec<&str> = plugins.map(|scores| scores.plugin).collect();
                    let position =
                        |exactly: bool| names.iter().position(|plugin| is_named(plugin, name, exactly));
                    column = position(true).or_else(|| position(false));
                }
                _ => {}
            }
            columns.push(column);
        }

        Self { query, trace, exact_values, columns }
    }

    pub(super) fn matches(&self, row: RowData<'_>) -> bool {
        self.query
            .terms
            .iter()
            .zip(&self.columns)
            .all(|(term, column)| self.holds(&term.predicate, *column, row) != term.is_negated)
    }

    fn holds(&self, predicate: &Predicate, column: Option<usize>, row: RowData<'_>) -> bool {
        let status = row.verdict.and_then(NodeVerdict::status);
        let reasons = |find: &Find| reasons(status).any(|reason| find.matches([reason]));

        match predicate {
            Predicate::Text(find) => {
                find.matches([row.name.as_ref(), status.map_or("", Status::plugin)]) || reasons(find)
            }
            Predicate::Name(find) => find.matches([row.name.as_ref()]),
            Predicate::Reason(find) => reasons(find),
            Predicate::Selector(find) => {
                find.matches_object(|| Some(&row.node?.node()?.metadata.labels), || false)
            }
            Predicate::Plugin(name) => status.is_some_and(|status| is_named(status.plugin(), name, false)),
            Predicate::Verdict(verdict) => self.has_verdict(verdict, status, row),
            Predicate::Zone(value) => self.has_label(row, ZONE, Some(value)),
            Predicate::Label { key, value } => self.has_label(row, key, value.as_deref()),
            Predicate::Points { of, relation, number } => {
                let points =
                    self.trace.score.as_ref().zip(row.scored).and_then(|(score, at)| match (of, column) {
                        (None, _) => score.scores.totals.get(at).copied(),
                        (Some(_), Some(column)) => points(score, column, at),
                        (Some(_), None) => None,
                    });
                points.is_some_and(|points| relation.holds(points, *number))
            }
        }
    }

    fn has_label(&self, row: RowData<'_>, key: &str, expected: Option<&str>) -> bool {
        let Some(found) = row.node.and_then(|node| label(node, key)) else { return false };
        match expected {
            None => true,
            Some(expected) if self.exact_values.contains(expected) => found == expected,
            Some(expected) => found.starts_with(expected),
        }
    }

    fn has_verdict(&self, verdict: &str, status: Option<&Status>, row: RowData<'_>) -> bool {
        let code = status.map(Status::code);
        let selection = self.trace.selection.as_ref();
        match verdict {
            "fits" => row.verdict == Some(&NodeVerdict::Feasible),
            "rejected" => status.is_some(),
            "unschedulable" => matches!(code, Some(Code::Unschedulable | Code::Pending)),
            "unresolvable" => code == Some(Code::UnschedulableAndUnresolvable),
            "error" => code == Some(Code::Error),
            "excluded" => row.verdict.is_some_and(|verdict| !verdict.is_candidate()),
            "unseen" => row.verdict == Some(&NodeVerdict::NotEvaluated),
            "scored" => row.scored.is_some(),
            "winner" => selection.is_some_and(|selection| selection.host == *row.name),
            _ => selection.is_some_and(|selection| selection.ties.contains(row.name)),
        }
    }
}

/// Returns a plugin's weighted score for a scored node.
pub(super) fn points(score: &ScoreTrace, column: usize, at: usize) -> Option<i64> {
    score.scores.plugins.get(column)?.weighted(at)
}

pub(super) fn label<'n>(node: &'n NodeInfo, key: &str) -> Option<&'n str> {
    node.node()?.metadata.labels.get(key).map(AsRef::as_ref)
}

fn reasons(status: Option<&Status>) -> impl Iterator<Item = &str> {
    status.into_iter().flat_map(|status| status.reasons()).map(Reason::as_str)
}

/// Returns whether the lowercase `name` is a plugin's full or short name or, unless `exactly` is set, a
/// substring of its full name.
fn is_named(plugin: &str, name: &str, exactly: bool) -> bool {
    let is_one = plugin.eq_ignore_ascii_case(name) || names::is_short_for(name, plugin);
    is_one || !exactly && plugin.to_lowercase().contains(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_split_at_whitespace_except_inside_quotes() {
        assert_eq!(words(" a  reason:\"too many\" b"), ["a", "reason:too many", "b"]);
        assert_eq!(words("\"open"), ["open"]);
    }

    #[test]
    fn invalid_terms_are_reported_and_ignored() {
        let error = |text| Query::parse(text).error.unwrap_or_default();
        assert!(error("colour:red").starts_with("colour: unknown key; valid keys: name"));
        assert!(error("zone:").starts_with("zone: requires a zone"));
        assert!(error("verdict:maybe").starts_with("verdict:maybe is invalid"));
        assert_eq!(error("score>many"), "score> requires an integer");
        assert!(error(">5").starts_with("expected score or a plugin name before > 5"));
        let query = Query::parse("colour:red a-1");
        assert_eq!(query.terms.len(), 1);
        assert!(!Query::parse("!").is_on() && Query::parse("!").error.is_none());
    }

    #[test]
    fn longest_comparison_operator_wins() {
        let points = |text| match Query::parse(text).terms.remove(0).predicate {
            Predicate::Points { of, relation, number } => (of, relation, number),
            other => unreachable!("{other:?}"),
        };
        assert_eq!(points("score>=50"), (None, Relation::GreaterOrEqual, 50));
        assert_eq!(points("Fit<-3"), (Some(String::from("fit")), Relation::Less, -3));
        assert_eq!(points("total=7"), (None, Relation::Equal, 7));
    }
}
