//! Label selectors, parsed once and matched often.
//!
//! Follows `k8s.io/apimachinery/pkg/labels` and `metav1.LabelSelectorAsSelector`. Node selectors, which use
//! the same requirements, are in [`super::node_selector`].

use std::fmt;

use super::field::{self, FieldError, FieldErrors};
use super::objects::{LabelSelector, Labels};
use super::{Str, label};

/// The operator of a label requirement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operator {
    /// The label has one of the values.
    In,
    /// The label has none of the values, or is absent.
    NotIn,
    /// The label exists.
    Exists,
    /// The label is absent.
    DoesNotExist,
    /// The label's value is an integer greater than the operand.
    GreaterThan,
    /// The label's value is an integer less than the operand.
    LessThan,
}

/// A requirement on one label.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Requirement {
    key: Str,
    operator: Operator,
    values: Vec<Str>,
    /// The value of [`Operator::GreaterThan`] and [`Operator::LessThan`].
    number: i64,
}

impl Requirement {
    /// Validates and creates a requirement (`labels.NewRequirement`). `path` is its field path in errors.
    ///
    /// # Errors
    /// Returns an error if the key or a value is not valid for a label, or if the number of values is wrong
    /// for the operator. Values of `Gt` and `Lt` are label values too, so a negative number is an error.
    pub fn new(key: &str, operator: Operator, values: &[String], path: &str) -> Result<Self, FieldErrors> {
        let mut errors = Vec::new();
        let invalid_key = label::key_errors(key);
        if !invalid_key.is_empty() {
            errors.push(FieldError::invalid_text(field::child(path, "key"), key, invalid_key.join("; ")));
        }

        let values_path = field::child(path, "values");
        let wrong_count = match operator {
            Operator::In | Operator::NotIn if values.is_empty() => {
                Some("for 'in', 'notin' operators, values set can't be empty")
            }
            Operator::Exists | Operator::DoesNotExist if !values.is_empty() => {
                Some("values set must be empty for exists and does not exist")
            }
            Operator::GreaterThan | Operator::LessThan if values.len() != 1 => {
                Some("for 'Gt', 'Lt' operators, exactly one value is required")
            }
            _ => None,
        };
        if let Some(detail) = wrong_count {
            errors.push(FieldError::invalid(&values_path, json_list(values), detail));
        }

        let mut number = 0;
        if matches!(operator, Operator::GreaterThan | Operator::LessThan) {
            for (i, value) in values.iter().enumerate() {
                match parse_int(value) {
                    Some(parsed) => number = parsed,
                    None => errors.push(FieldError::invalid_text(
                        field::index(&values_path, i),
                        value,
                        "for 'Gt', 'Lt' operators, the value must be an integer",
                    )),
                }
            }
        }

        for (i, value) in values.iter().enumerate() {
            let invalid_value = label::value_errors(value);
            if !invalid_value.is_empty() {
                let path = format!("{}[{key}]", field::index(&values_path, i));
                errors.push(FieldError::invalid_text(path, value, invalid_value.join("; ")));
            }
        }

        FieldErrors(errors).into_result()?;
        let values = values.iter().map(|value| Str::from(value.as_str())).collect();
        Ok(Self { key: Str::from(key), operator, values, number })
    }

    /// Creates an equality requirement without validation.
    pub(super) fn equals(key: Str, value: Str) -> Self {
        Self { key, operator: Operator::In, values: vec![value], number: 0 }
    }

    /// Returns the label key.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Returns the operator.
    pub const fn operator(&self) -> Operator {
        self.operator
    }

    /// Returns the values in their original order.
    pub fn values(&self) -> &[Str] {
        &self.values
    }

    /// Returns whether the labels satisfy the requirement.
    pub fn matches(&self, labels: &Labels) -> bool {
        let value = labels.get(self.key.as_ref());
        match self.operator {
            Operator::In => value.is_some_and(|value| self.values.contains(value)),
            Operator::NotIn => value.is_none_or(|value| !self.values.contains(value)),
            Operator::Exists => value.is_some(),
            Operator::DoesNotExist => value.is_none(),
            Operator::GreaterThan => value.and_then(|v| parse_int(v)).is_some_and(|n| n > self.number),
            Operator::LessThan => value.and_then(|v| parse_int(v)).is_some_and(|n| n < self.number),
        }
    }
}

impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut values: Vec<&str> = self.values.iter().map(AsRef::as_ref).collect();
        values.sort_unstable();
        let values = values.join(",");
        let key = &self.key;
        match self.operator {
            Operator::In if self.values.len() == 1 => write!(f, "{key}={values}"),
            Operator::In => write!(f, "{key} in ({values})"),
            Operator::NotIn => write!(f, "{key} notin ({values})"),
            Operator::Exists => f.write_str(key),
            Operator::DoesNotExist => write!(f, "!{key}"),
            Operator::GreaterThan => write!(f, "{key}>{values}"),
            Operator::LessThan => write!(f, "{key}<{values}"),
        }
    }
}

/// Parses an integer like `strconv.ParseInt(text, 10, 64)`.
fn parse_int(text: &str) -> Option<i64> {
    text.parse().ok()
}

/// Formats a list of strings as in upstream's errors. Both a missing and an empty list are `null`.
pub(super) fn json_list(values: &[String]) -> String {
    if values.is_empty() {
        return "null".to_owned();
    }
    let quoted: Vec<String> = values.iter().map(|value| format!("{value:?}")).collect();
    format!("[{}]", quoted.join(","))
}

/// An error parsing a label selector.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SelectorError {
    /// The operator is none of `In`, `NotIn`, `Exists`, `DoesNotExist`.
    #[error("{0:?} is not a valid label selector operator")]
    Operator(String),
    /// A requirement is not valid.
    #[error(transparent)]
    Requirement(#[from] FieldErrors),
}

/// An invalid requirement in the string form of a selector.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unable to parse requirement: {term:?}: {errors}")]
pub struct SelectorSyntaxError {
    term: String,
    errors: FieldErrors,
}

fn parse_requirement(term: &str) -> Result<Requirement, FieldErrors> {
    let new =
        |key: &str, operator: Operator, values: &[String]| Requirement::new(key.trim(), operator, values, "");
    if let Some(key) = term.strip_prefix('!') {
        return new(key, Operator::DoesNotExist, &[]);
    }

    for (word, operator) in [(" notin", Operator::NotIn), (" in", Operator::In)] {
        let Some((key, rest)) = term.split_once(word) else { continue };
        let list = rest.trim().strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
        if let Some(list) = list {
            let values: Vec<String> = list.split(',').map(|value| value.trim().to_owned()).collect();
            return new(key, operator, &values);
        }
    }

    for (symbol, operator) in [
        ("!=", Operator::NotIn),
        ("==", Operator::In),
        ("=", Operator::In),
        (">", Operator::GreaterThan),
        ("<", Operator::LessThan),
    ] {
        if let Some((key, value)) = term.split_once(symbol) {
            return new(key, operator, &[value.trim().to_owned()]);
        }
    }

    new(term, Operator::Exists, &[])
}

/// A parsed label selector: either a conjunction of requirements, or the selector that matches nothing. The latter is
/// the default, like upstream's nil selector.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Selector {
    /// The requirements sorted by key, or `None` for the selector that matches nothing.
    requirements: Option<Vec<Requirement>>,
}

impl Selector {
    /// Parses the string form, such as `a=b,c!=d,e in (f,g),h notin (i),j,!k,l>1`. An empty text matches everything.
    ///
    /// # Errors
    /// Returns the first invalid requirement.
    pub fn parse(text: &str) -> Result<Self, SelectorSyntaxError> {
        let mut depth = 0_u32;
        let terms = text.split(move |c: char| {
            match c {
                '(' => depth += 1,
                ')' => depth = depth.saturating_sub(1),
                _ => {}
            }
            c == ',' && depth == 0
        });
        let parse = |term: &str| {
            parse_requirement(term).map_err(|errors| SelectorSyntaxError { term: term.to_owned(), errors })
        };
        Ok(Self::new(
            terms.map(str::trim).filter(|term| !term.is_empty()).map(parse).collect::<Result<_, _>>()?,
        ))
    }

    /// Returns a selector that matches everything.
    pub const fn everything() -> Self {
        Self { requirements: Some(Vec::new()) }
    }

    /// Returns a selector that matches nothing.
    pub const fn nothing() -> Self {
        Self { requirements: None }
    }

    /// Creates a selector that ANDs the requirements. An empty list matches everything.
    pub fn new(mut requirements: Vec<Requirement>) -> Self {
        requirements.sort_by(|a, b| a.key.cmp(&b.key));
        Self { requirements: Some(requirements) }
    }

    /// Creates a selector that requires each of `labels`, without validation (`labels.SelectorFromSet`).
    pub fn from_labels(labels: &Labels) -> Self {
        Self::new(labels.iter().map(|(key, value)| Requirement::equals(key.clone(), value.clone())).collect())
    }

    /// Parses an API label selector (`metav1.LabelSelectorAsSelector`). `None` matches nothing, and an empty
    /// selector matches everything.
    ///
    /// # Errors
    /// Returns an error if an operator, a key or a value is invalid.
    pub fn from_label_selector(selector: Option<&LabelSelector>) -> Result<Self, SelectorError> {
        let Some(selector) = selector else { return Ok(Self::nothing()) };

        let mut requirements = Vec::new();
        for (key, value) in &selector.match_labels {
            requirements.push(Requirement::new(key, Operator::In, &[value.to_string()], "")?);
        }

        for expression in &selector.match_expressions {
            let operator = match expression.operator.as_str() {
                "In" => Operator::In,
                "NotIn" => Operator::NotIn,
                "Exists" => Operator::Exists,
                "DoesNotExist" => Operator::DoesNotExist,
                other => return Err(SelectorError::Operator(other.to_owned())),
            };
            requirements.push(Requirement::new(&expression.key, operator, &expression.values, "")?);
        }

        Ok(Self::new(requirements))
    }

    /// Returns the key and values of the first `In` requirement, which every match must satisfy, or `None` if
    /// there is none.
    pub fn required_label(&self) -> Option<(&str, &[Str])> {
        let requirement =
            self.requirements().iter().find(|requirement| requirement.operator == Operator::In)?;
        Some((requirement.key(), requirement.values()))
    }

    /// Returns whether the labels satisfy the selector.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.requirements
            .as_ref()
            .is_some_and(|all| all.iter().all(|requirement| requirement.matches(labels)))
    }

    /// Returns whether the selector matches everything (`Selector.Empty`).
    pub fn is_empty(&self) -> bool {
        self.requirements.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns whether this is [`Selector::nothing`].
    pub const fn is_nothing(&self) -> bool {
        self.requirements.is_none()
    }

    /// Returns the requirements sorted by key; empty for the selector that matches nothing.
    pub fn requirements(&self) -> &[Requirement] {
        self.requirements.as_deref().unwrap_or_default()
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, requirement) in self.requirements().iter().enumerate() {
            if i > 0 {
                f.write_str(",")?;
            }
            write!(f, "{requirement}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::objects::LabelSelectorRequirement;

    fn labels(pairs: &[(&str, &str)]) -> Labels {
        pairs.iter().map(|(key, value)| (Str::from(*key), Str::from(*value))).collect()
    }

    fn requirement(key: &str, operator: &str, values: &[&str]) -> LabelSelector {
        LabelSelector {
            match_expressions: vec![LabelSelectorRequirement {
                key: key.into(),
                operator: operator.into(),
                values: values.iter().map(|value| (*value).to_owned()).collect(),
            }],
            ..LabelSelector::default()
        }
    }

    #[test]
    fn an_absent_selector_matches_nothing_and_an_empty_one_everything() {
        let absent = Selector::from_label_selector(None).unwrap();
        assert!(absent.is_nothing() && !absent.is_empty() && !absent.matches(&labels(&[])));
        let empty = Selector::from_label_selector(Some(&LabelSelector::default())).unwrap();
        assert!(empty.is_empty() && empty.matches(&labels(&[])) && empty.matches(&labels(&[("a", "b")])));
    }

    #[test]
    fn each_operator_matches_present_and_absent_labels() {
        // Columns: operator, values, whether `tier=back` matches, whether an empty label set matches.
        for (operator, values, with, without) in [
            ("In", &["back", "front"][..], true, false),
            ("In", &["front"], false, false),
            ("NotIn", &["front"], true, true),
            ("NotIn", &["back"], false, true),
            ("Exists", &[], true, false),
            ("DoesNotExist", &[], false, true),
        ] {
            let selector =
                Selector::from_label_selector(Some(&requirement("tier", operator, values))).unwrap();
            assert_eq!(selector.matches(&labels(&[("tier", "back")])), with, "{operator} {values:?}");
            assert_eq!(selector.matches(&labels(&[])), without, "{operator} {values:?}");
        }
    }

    #[test]
    fn gt_compares_values_as_integers() {
        let above = Requirement::new("gen", Operator::GreaterThan, &["9".into()], "").unwrap();
        assert!(above.matches(&labels(&[("gen", "10")])));
        assert!(!above.matches(&labels(&[("gen", "9")])));
        assert!(!above.matches(&labels(&[("gen", "ten")])));
        assert!(!above.matches(&labels(&[])));
    }

    #[test]
    fn errors_name_the_field() {
        let text = |key, operator, values: &[&str]| {
            Selector::from_label_selector(Some(&requirement(key, operator, values))).unwrap_err().to_string()
        };
        assert_eq!(
            text("tier", "In", &[]),
            "values: Invalid value: null: for 'in', 'notin' operators, values set can't be empty"
        );
        assert_eq!(
            text("tier", "Exists", &["a"]),
            "values: Invalid value: [\"a\"]: values set must be empty for exists and does not exist"
        );
        assert_eq!(text("tier", "Like", &["a"]), "\"Like\" is not a valid label selector operator");
        let negative =
            Requirement::new("gen", Operator::LessThan, &["-5".into()], "").unwrap_err().to_string();
        assert!(
            negative.starts_with("values[0][gen]: Invalid value: \"-5\": a valid label must be"),
            "{negative}"
        );
    }

    #[test]
    fn display_is_sorted_by_key_and_value() {
        let mut selector = requirement("tier", "In", &["front", "back"]);
        selector.match_labels = labels(&[("app", "web")]);
        let parsed = Selector::from_label_selector(Some(&selector)).unwrap();
        assert_eq!(parsed.to_string(), "app=web,tier in (back,front)");
    }
}
