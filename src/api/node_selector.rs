//! Node selectors and node affinity, parsed once and matched many times.
//!
//! The rules are those of "Assigning Pods to Nodes" in the Kubernetes documentation: the terms of a selector are ORed, and
//! the `matchExpressions` and `matchFields` of a term are ANDed. An empty or invalid term matches no node.

use super::Str;
use super::field::{self, FieldError, FieldErrors};
use super::objects::{
    self, Labels, Node, NodeSelectorRequirement, NodeSelectorTerm, Pod, PreferredSchedulingTerm,
};
use super::selector::{Operator, Requirement, Selector, json_list};

/// The only field of a node that `matchFields` supports.
pub const METADATA_NAME: &str = "metadata.name";

/// The operators of `matchExpressions`. The first two are those of `matchFields`.
const OPERATORS: [(&str, Operator); 6] = [
    ("In", Operator::In),
    ("NotIn", Operator::NotIn),
    ("Exists", Operator::Exists),
    ("DoesNotExist", Operator::DoesNotExist),
    ("Gt", Operator::GreaterThan),
    ("Lt", Operator::LessThan),
];

/// A valid, non-empty term.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    labels: Selector,
    fields: Vec<FieldRequirement>,
}

/// One entry of `matchFields`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct FieldRequirement {
    field: Str,
    value: Str,
    operator: Operator,
}

impl Term {
    /// Returns the requirements of `matchExpressions`.
    pub fn expressions(&self) -> &[Requirement] {
        self.labels.requirements()
    }

    /// Returns whether the term has `matchFields`.
    pub fn has_fields(&self) -> bool {
        !self.fields.is_empty()
    }

    /// Returns whether a node with this name satisfies `matchFields`. An empty name always does.
    pub fn matches_name(&self, node_name: &str) -> bool {
        let holds = |required: &FieldRequirement| {
            let actual = if &*required.field == METADATA_NAME { node_name } else { "" };
            (actual == &*required.value) == (required.operator == Operator::In)
        };
        node_name.is_empty() || self.fields.iter().all(holds)
    }

    /// Returns whether the term matches a node. If `node_name` is empty, only the labels are matched.
    fn matches(&self, labels: &Labels, node_name: &str) -> bool {
        self.labels.matches(labels) && self.matches_name(node_name)
    }
}

/// Parses terms and collects the errors of all of them, in document order.
#[derive(Default)]
struct Parser {
    errors: Vec<FieldError>,
}

impl Parser {
    /// Returns `None` for a term that matches no node, because it is empty or invalid.
    fn term(&mut self, term: &NodeSelectorTerm, path: &str) -> Option<Term> {
        let earlier_errors = self.errors.len();
        let labels = self.list(&term.match_expressions, path, "matchExpressions", |entry, path| {
            Requirement::new(&entry.key, operator(entry, &OPERATORS, path)?, &entry.values, path)
        });
        let fields = self.list(&term.match_fields, path, "matchFields", |entry, path| {
            match (operator(entry, &OPERATORS[..2], path)?, entry.values.as_slice()) {
                (operator, [value]) => Ok(FieldRequirement {
                    field: entry.key.as_str().into(),
                    value: value.as_str().into(),
                    operator,
                }),
                (_, values) => {
                    let error = FieldError::invalid(
                        field::child(path, "values"),
                        json_list(values),
                        "must have one element",
                    );
                    Err(FieldErrors(vec![error]))
                }
            }
        });

        let can_match = self.errors.len() == earlier_errors && labels.len() + fields.len() > 0;
        can_match.then(|| Term { labels: Selector::new(labels), fields })
    }

    fn list<T>(
        &mut self,
        entries: &[NodeSelectorRequirement],
        term_path: &str,
        name: &str,
        parse: impl Fn(&NodeSelectorRequirement, &str) -> Result<T, FieldErrors>,
    ) -> Vec<T> {
        let parsed = entries.iter().enumerate().filter_map(|(index, entry)| {
            let path = field::index(&field::child(term_path, name), index);
            parse(entry, &path).map_err(|errors| self.errors.extend(errors.0)).ok()
        });
        parsed.collect()
    }
}

fn operator(
    entry: &NodeSelectorRequirement,
    supported: &[(&str, Operator)],
    path: &str,
) -> Result<Operator, FieldErrors> {
    let found = supported.iter().find(|(name, _)| *name == entry.operator);
    found.map(|(_, operator)| *operator).ok_or_else(|| {
        let names: Vec<&str> = supported.iter().map(|(name, _)| *name).collect();
        FieldErrors(vec![FieldError::not_supported(field::child(path, "operator"), &entry.operator, &names)])
    })
}

/// A parsed node selector: its valid terms, and the errors of the others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParsedNodeSelector {
    terms: Vec<Term>,
    errors: FieldErrors,
}

impl ParsedNodeSelector {
    /// Parses a selector that must be valid. `path` is its field path in errors.
    ///
    /// # Errors
    /// Returns the errors of all invalid terms.
    pub fn new(selector: &objects::NodeSelector, path: &str) -> Result<Self, FieldErrors> {
        let selector = Self::lenient(selector, path);
        selector.errors.clone().into_result().map(|()| selector)
    }

    /// Parses a selector that may have invalid terms. [`Self::try_matches`] reports them.
    pub fn lenient(selector: &objects::NodeSelector, path: &str) -> Self {
        let path = field::child(path, "nodeSelectorTerms");
        let mut parser = Parser::default();
        let terms = selector.node_selector_terms.iter().enumerate();
        let terms =
            terms.filter_map(|(index, term)| parser.term(term, &field::index(&path, index))).collect();
        Self { terms, errors: FieldErrors(parser.errors) }
    }

    /// Returns the valid terms.
    pub fn terms(&self) -> &[Term] {
        &self.terms
    }

    /// Returns whether a valid term matches the node.
    pub fn matches(&self, node: &Node) -> bool {
        self.terms.iter().any(|term| term.matches(&node.metadata.labels, node.name()))
    }

    /// Like [`Self::matches`], but reports invalid terms.
    ///
    /// # Errors
    /// Returns an error if no term matches and some terms are invalid.
    pub fn try_matches(&self, node: &Node) -> Result<bool, FieldErrors> {
        self.or_errors(self.matches(node))
    }

    /// Like [`Self::try_matches`], but ignores `matchFields`, as the node affinity of a volume does.
    ///
    /// # Errors
    /// Returns an error if no term matches and some terms are invalid.
    pub fn try_matches_labels(&self, labels: &Labels) -> Result<bool, FieldErrors> {
        self.or_errors(self.terms.iter().any(|term| term.matches(labels, "")))
    }

    /// Returns a label key that every matching node must have, with its allowed values. Returns `None` unless
    /// the selector is exactly one valid term.
    pub fn required_label(&self) -> Option<(&str, &[Str])> {
        match (self.terms.as_slice(), self.errors.0.as_slice()) {
            ([term], []) => term.labels.required_label(),
            _ => None,
        }
    }

    fn or_errors(&self, matches: bool) -> Result<bool, FieldErrors> {
        if matches || self.errors.0.is_empty() { Ok(matches) } else { Err(self.errors.clone()) }
    }
}

/// The parsed terms of `preferredDuringSchedulingIgnoredDuringExecution`, with their weights.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PreferredSchedulingTerms(Vec<(Term, i64)>);

impl PreferredSchedulingTerms {
    /// Parses the terms. Terms with weight 0 are neither validated nor scored.
    ///
    /// # Errors
    /// Returns the errors of all invalid terms.
    pub fn new(terms: &[PreferredSchedulingTerm], path: &str) -> Result<Self, FieldErrors> {
        let mut parser = Parser::default();
        let weighted =
            terms.iter().enumerate().filter(|(_, term)| term.weight != 0).filter_map(|(index, term)| {
                Some((parser.term(&term.preference, &field::index(path, index))?, i64::from(term.weight)))
            });
        let terms = Self(weighted.collect());
        FieldErrors(parser.errors).into_result().map(|()| terms)
    }

    /// Returns the terms with their weights.
    pub fn terms(&self) -> &[(Term, i64)] {
        &self.0
    }

    /// Returns the sum of the weights of the terms that match the node.
    pub fn score(&self, node: &Node) -> i64 {
        let matching = self.0.iter().filter(|(term, _)| term.matches(&node.metadata.labels, node.name()));
        matching.map(|(_, weight)| weight).sum()
    }
}

/// A pod's `nodeSelector` and required node affinity. A node must satisfy both.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RequiredNodeAffinity {
    labels: Labels,
    affinity: Option<ParsedNodeSelector>,
}

impl RequiredNodeAffinity {
    /// Parses the requirements of a pod.
    pub fn of(pod: &Pod) -> Self {
        let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
        let required = affinity.and_then(|affinity| affinity.required.as_ref());
        Self {
            labels: pod.spec.node_selector.clone(),
            affinity: required.map(|selector| ParsedNodeSelector::lenient(selector, "")),
        }
    }

    /// Returns `nodeSelector`.
    pub const fn node_selector(&self) -> &Labels {
        &self.labels
    }

    /// Returns the required node affinity, if any.
    pub const fn affinity(&self) -> Option<&ParsedNodeSelector> {
        self.affinity.as_ref()
    }

    /// Returns whether the node satisfies the requirements.
    pub fn matches(&self, node: &Node) -> bool {
        self.has_labels(node) && self.affinity.as_ref().is_none_or(|affinity| affinity.matches(node))
    }

    /// Like [`Self::matches`], but reports invalid terms.
    ///
    /// # Errors
    /// Returns an error if the node satisfies `nodeSelector`, no affinity term matches and some terms are
    /// invalid.
    pub fn try_matches(&self, node: &Node) -> Result<bool, FieldErrors> {
        match (self.has_labels(node), &self.affinity) {
            (true, Some(affinity)) => affinity.try_matches(node),
            (has_labels, _) => Ok(has_labels),
        }
    }

    fn has_labels(&self, node: &Node) -> bool {
        self.labels.iter().all(|(key, value)| node.metadata.labels.get(key) == Some(value))
    }
}

/// The part of a pod's spec that declares a node selection requirement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SelectorSource {
    /// `matchFields` of a node affinity term, which selects a node by name.
    Field,
    /// `spec.nodeSelector`.
    NodeSelector,
    /// `matchExpressions` of a node affinity term.
    Expression,
}

/// One entry of `nodeSelector` or of a node affinity term, parsed on its own to show why a node does not match.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeRequirement {
    /// The list that has the entry.
    pub source: SelectorSource,
    /// The index of its term, or `None` for `nodeSelector`.
    pub term: Option<usize>,
    /// The entry as written. One of `nodeSelector` has the operator `In` and one value.
    pub declared: NodeSelectorRequirement,
    parsed: Option<Term>,
}

impl NodeRequirement {
    /// Returns the entries of a pod's `nodeSelector`, then those of its required node affinity.
    pub fn of_pod(pod: &Pod) -> impl Iterator<Item = Self> {
        let labels = pod.spec.node_selector.iter().map(|(key, value)| Self {
            source: SelectorSource::NodeSelector,
            term: None,
            declared: NodeSelectorRequirement {
                key: key.to_string(),
                operator: "In".to_owned(),
                values: vec![value.to_string()],
            },
            parsed: Some(Term {
                labels: Selector::new(vec![Requirement::equals(key.clone(), value.clone())]),
                fields: Vec::new(),
            }),
        });
        let terms = required_terms(pod).iter().enumerate();
        labels.chain(terms.flat_map(|(index, term)| Self::of_term(index, term)))
    }

    /// Returns the expressions and then the fields of the term that has this index.
    pub fn of_term(index: usize, term: &NodeSelectorTerm) -> impl Iterator<Item = Self> {
        let expressions = term.match_expressions.iter().map(|it| (SelectorSource::Expression, it));
        let fields = term.match_fields.iter().map(|it| (SelectorSource::Field, it));
        expressions.chain(fields).map(move |(source, declared)| {
            let mut alone = NodeSelectorTerm::default();
            match source {
                SelectorSource::Field => alone.match_fields.push(declared.clone()),
                _ => alone.match_expressions.push(declared.clone()),
            }
            let parsed = Parser::default().term(&alone, "");
            Self { source, term: Some(index), declared: declared.clone(), parsed }
        })
    }

    /// Returns whether the entry can be parsed. No node meets one that cannot.
    pub const fn is_valid(&self) -> bool {
        self.parsed.is_some()
    }

    /// Returns whether the node meets this entry, whatever the others require.
    pub fn is_met_by(&self, node: &Node) -> bool {
        self.parsed.as_ref().is_some_and(|term| term.matches(&node.metadata.labels, node.name()))
    }
}

/// Returns the terms of a pod's required node affinity.
pub fn required_terms(pod: &Pod) -> &[NodeSelectorTerm] {
    let required = pod.spec.affinity.as_ref().and_then(|all| all.node_affinity.as_ref()?.required.as_ref());
    required.map_or(&[], |required| &required.node_selector_terms)
}

#[cfg(test)]
mod tests {

    use super::*;

    fn node(name: &str, labels: &[(&str, &str)]) -> Node {
        let mut node = Node::default();
        node.metadata.name = Str::from(name);
        node.metadata.labels =
            labels.iter().map(|(key, value)| (Str::from(*key), Str::from(*value))).collect();
        node
    }

    fn requirement(key: &str, operator: &str, values: &[&str]) -> NodeSelectorRequirement {
        NodeSelectorRequirement {
            key: key.into(),
            operator: operator.into(),
            values: values.iter().map(|value| (*value).to_owned()).collect(),
        }
    }

    fn label_term(requirements: Vec<NodeSelectorRequirement>) -> NodeSelectorTerm {
        NodeSelectorTerm { match_expressions: requirements, ..NodeSelectorTerm::default() }
    }

    fn selector(terms: Vec<NodeSelectorTerm>) -> objects::NodeSelector {
        objects::NodeSelector { node_selector_terms: terms }
    }

    fn lenient(terms: Vec<NodeSelectorTerm>) -> ParsedNodeSelector {
        ParsedNodeSelector::lenient(&selector(terms), "")
    }

    #[test]
    fn terms_are_ored_and_an_empty_term_matches_nothing() {
        let zone = |zone| label_term(vec![requirement("zone", "In", &[zone])]);
        let parsed = lenient(vec![zone("a"), zone("b")]);
        assert!(parsed.matches(&node("n", &[("zone", "b")])));
        assert!(!parsed.matches(&node("n", &[("zone", "c")])));
        assert!(!lenient(vec![NodeSelectorTerm::default()]).matches(&node("n", &[])));
        assert!(!lenient(vec![]).matches(&node("n", &[])));
    }

    #[test]
    fn match_fields_supports_only_the_node_name() {
        let by_field = |key, operator, value| {
            let term = NodeSelectorTerm {
                match_fields: vec![requirement(key, operator, &[value])],
                ..NodeSelectorTerm::default()
            };
            lenient(vec![term])
        };
        assert!(by_field(METADATA_NAME, "In", "n1").matches(&node("n1", &[])));
        assert!(!by_field(METADATA_NAME, "In", "n1").matches(&node("n2", &[])));
        assert!(by_field(METADATA_NAME, "NotIn", "n1").matches(&node("n2", &[])));
        // Any other field is empty.
        assert!(!by_field("metadata.uid", "In", "n1").matches(&node("n1", &[])));
        assert!(by_field("metadata.uid", "In", "").matches(&node("n1", &[])));
    }

    #[test]
    fn invalid_term_is_reported_only_if_no_term_matches() {
        let invalid = label_term(vec![requirement("gen", "Gt", &["-5"])]);
        let valid = label_term(vec![requirement("zone", "Exists", &[])]);
        let parsed = lenient(vec![invalid.clone(), valid]);
        assert_eq!(parsed.try_matches(&node("n", &[("zone", "a")])), Ok(true));
        assert!(parsed.try_matches(&node("n", &[])).is_err());
        assert!(!parsed.matches(&node("n", &[("gen", "7")])));
        assert!(ParsedNodeSelector::new(&selector(vec![invalid]), "").is_err());
    }

    #[test]
    fn try_matches_labels_ignores_match_fields() {
        let term = NodeSelectorTerm {
            match_fields: vec![requirement(METADATA_NAME, "In", &["n1"])],
            match_expressions: vec![requirement("zone", "In", &["a"])],
        };
        let parsed = lenient(vec![term]);
        assert_eq!(parsed.try_matches_labels(&node("n2", &[("zone", "a")]).metadata.labels), Ok(true));
        assert_eq!(parsed.try_matches_labels(&node("n1", &[]).metadata.labels), Ok(false));
    }

    #[test]
    fn required_label_is_returned_only_for_a_single_term() {
        let zone =
            || label_term(vec![requirement("a", "Exists", &[]), requirement("zone", "In", &["x", "y"])]);
        let required = |terms| {
            let parsed = lenient(terms);
            parsed.required_label().map(|(key, values)| (key.to_owned(), values.len()))
        };
        assert_eq!(required(vec![zone()]), Some(("zone".to_owned(), 2)));
        assert_eq!(required(vec![zone(), NodeSelectorTerm::default()]), Some(("zone".to_owned(), 2)));
        assert_eq!(required(vec![zone(), zone()]), None);
        assert_eq!(required(vec![label_term(vec![requirement("zone", "NotIn", &["x"])])]), None);
    }

    #[test]
    fn errors_name_term_and_requirement() {
        let term = NodeSelectorTerm {
            match_expressions: vec![requirement("zone", "Near", &["a"])],
            match_fields: vec![requirement(METADATA_NAME, "In", &["a", "b"])],
        };
        assert_eq!(
            ParsedNodeSelector::new(&selector(vec![term.clone()]), "").unwrap_err().to_string(),
            "[nodeSelectorTerms[0].matchExpressions[0].operator: Unsupported value: \"Near\": supported values: \
             \"In\", \"NotIn\", \"Exists\", \"DoesNotExist\", \"Gt\", \"Lt\", \
             nodeSelectorTerms[0].matchFields[0].values: Invalid value: [\"a\",\"b\"]: must have one element]"
        );
        let preferred = PreferredSchedulingTerm { weight: 1, preference: term };
        let text = PreferredSchedulingTerms::new(&[preferred], "").unwrap_err().to_string();
        assert!(text.starts_with("[[0].matchExpressions[0].operator: Unsupported value"), "{text}");
    }

    #[test]
    fn weights_of_matching_preferences_add_up() {
        let prefer = |weight, key| PreferredSchedulingTerm {
            weight,
            preference: label_term(vec![requirement(key, "Exists", &[])]),
        };
        let terms =
            PreferredSchedulingTerms::new(&[prefer(5, "ssd"), prefer(7, "gpu"), prefer(0, "ssd")], "")
                .unwrap();
        assert_eq!(terms.score(&node("n", &[("ssd", ""), ("gpu", "")])), 12);
        assert_eq!(terms.score(&node("n", &[("gpu", "")])), 7);
        assert_eq!(terms.score(&node("n", &[])), 0);
    }
}
