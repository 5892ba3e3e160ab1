//! Field validation errors and their aggregation, formatted like the API server's.
//!
//! Follows `k8s.io/apimachinery/pkg/util/validation/field` and `pkg/util/errors` (aggregates). This module
//! defines only the error format; the validation rules are in the modules that read the fields.

use std::fmt;

/// The type of a field error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FieldErrorKind {
    /// The value violates the field's rules.
    Invalid,
    /// The value is not one of the supported values.
    NotSupported,
    /// A required value is missing.
    Required,
    /// The field must not be set.
    Forbidden,
    /// The value must be unique.
    Duplicate,
}

impl FieldErrorKind {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Invalid => "Invalid value",
            Self::NotSupported => "Unsupported value",
            Self::Required => "Required value",
            Self::Forbidden => "Forbidden",
            Self::Duplicate => "Duplicate value",
        }
    }
}

/// A validation error for one field, displayed as `path: kind: value: detail`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FieldError {
    /// The field path, such as `spec.values[0]`.
    pub path: String,
    /// The type of error.
    pub kind: FieldErrorKind,
    /// The formatted value, or `None` if this type of error shows no value.
    pub value: Option<String>,
    /// A description of the valid values; may be empty.
    pub detail: String,
}

impl FieldError {
    /// Creates an "Invalid value" error. `value` is displayed unquoted.
    pub fn invalid(path: impl Into<String>, value: impl fmt::Display, detail: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            kind: FieldErrorKind::Invalid,
            value: Some(value.to_string()),
            detail: detail.into(),
        }
    }

    /// Creates an "Invalid value" error for a string, which is displayed quoted.
    pub fn invalid_text(path: impl Into<String>, text: &str, detail: impl Into<String>) -> Self {
        Self::invalid(path, format_args!("{text:?}"), detail)
    }

    /// Creates an "Unsupported value" error that lists the `supported` values.
    pub fn not_supported(path: impl Into<String>, text: &str, supported: &[&str]) -> Self {
        let quoted: Vec<String> = supported.iter().map(|value| format!("{value:?}")).collect();
        let detail = format!("supported values: {}", quoted.join(", "));
        Self { kind: FieldErrorKind::NotSupported, ..Self::invalid_text(path, text, detail) }
    }

    /// Creates a "Required value" error.
    pub fn required(path: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { path: path.into(), kind: FieldErrorKind::Required, value: None, detail: detail.into() }
    }

    /// Creates a "Forbidden" error.
    pub fn forbidden(path: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { path: path.into(), kind: FieldErrorKind::Forbidden, value: None, detail: detail.into() }
    }

    /// Creates a "Duplicate value" error.
    pub fn duplicate(path: impl Into<String>, text: &str) -> Self {
        Self { kind: FieldErrorKind::Duplicate, ..Self::invalid_text(path, text, "") }
    }
}

impl fmt::Display for FieldError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path, self.kind.as_str())?;
        if let Some(value) = &self.value {
            write!(f, ": {value}")?;
        }
        if !self.detail.is_empty() {
            write!(f, ": {}", self.detail)?;
        }
        Ok(())
    }
}

/// An aggregate of field errors. Multiple errors are deduplicated and displayed as `[one, two]`.
#[derive(Clone, Debug, PartialEq, Eq, Default, thiserror::Error)]
pub struct FieldErrors(pub Vec<FieldError>);

impl FieldErrors {
    /// Converts the aggregate into a `Result`.
    ///
    /// # Errors
    /// Returns `self` if it is not empty.
    pub fn into_result(self) -> Result<(), Self> {
        if self.0.is_empty() { Ok(()) } else { Err(self) }
    }
}

impl fmt::Display for FieldErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut texts: Vec<String> = Vec::with_capacity(self.0.len());
        for error in &self.0 {
            let text = error.to_string();
            if !texts.contains(&text) {
                texts.push(text);
            }
        }
        match texts.as_slice() {
            [one] => f.write_str(one),
            several => write!(f, "[{}]", several.join(", ")),
        }
    }
}

/// Returns the path of the field `name` under `parent`, which may be empty.
pub fn child(parent: &str, name: &str) -> String {
    if parent.is_empty() { name.to_owned() } else { format!("{parent}.{name}") }
}

/// Returns the path of a list element under `parent`, which may be empty.
pub fn index(parent: &str, index: usize) -> String {
    format!("{parent}[{index}]")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_multiple_errors_are_displayed_in_brackets() {
        let one = FieldError::invalid("weight", 0, "must be 1");
        let two = FieldError::required("shape", "at least one point must be specified");
        assert_eq!(FieldErrors(vec![one.clone()]).to_string(), "weight: Invalid value: 0: must be 1");
        assert_eq!(
            FieldErrors(vec![one.clone(), two, one]).to_string(),
            "[weight: Invalid value: 0: must be 1, shape: Required value: at least one point must be specified]"
        );
    }

    #[test]
    fn child_and_index_accept_an_empty_parent() {
        assert_eq!(child(&index("", 0), "values"), "[0].values");
        assert_eq!(child("", "values"), "values");
    }
}
