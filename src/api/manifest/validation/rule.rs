//! The vocabulary in which the rules of a type are written.

use rustc_hash::FxHashSet;

use super::cursor::Cursor;
use super::report::Report;
use crate::label;

/// The rules of some types, each named as in the schema but without its version.
pub(super) type Table = &'static [(&'static str, &'static [Rule])];

pub(super) const DNS_LABEL: Check = Check::Format(label::namespace_errors);
pub(super) const DNS_SUBDOMAIN: Check = Check::Format(label::name_errors);
pub(super) const LABEL_KEY: Check = Check::Format(label::key_errors);
pub(super) const LABEL_VALUE: Check = Check::Format(label::value_errors);
pub(super) const NOT_NEGATIVE: Check = Check::Range(0, i64::MAX, "must be greater than or equal to 0");
pub(super) const POSITIVE: Check = Check::Range(1, i64::MAX, "must be greater than zero");
/// The name of a CSI or DRA driver.
pub(super) const DRIVER_NAME: &[Check] =
    &[Check::MaxLength(63), Check::Format(|name| label::name_errors(&name.to_lowercase()))];

/// What a field of a type must satisfy.
pub(super) struct Rule {
    /// Empty if the rule is about the whole object.
    pub field: &'static str,
    presence: Presence,
    checks: &'static [Check],
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    Required,
    Optional,
    Nullable,
    Always,
}

/// A field that must not be omitted or empty.
pub(super) const fn required(field: &'static str, checks: &'static [Check]) -> Rule {
    Rule { field, presence: Presence::Required, checks }
}

/// A field whose zero value means that it is not set.
pub(super) const fn optional(field: &'static str, checks: &'static [Check]) -> Rule {
    Rule { field, presence: Presence::Optional, checks }
}

/// A field that may be omitted or null, and whose zero value is checked like any other.
pub(super) const fn nullable(field: &'static str, checks: &'static [Check]) -> Rule {
    Rule { field, presence: Presence::Nullable, checks }
}

/// A field that is checked as its zero value if it is omitted, also by the rules of its type.
pub(super) const fn always(field: &'static str, checks: &'static [Check]) -> Rule {
    Rule { field, presence: Presence::Always, checks }
}

/// Checks that relate several fields.
pub(super) const fn whole(checks: &'static [Check]) -> Rule {
    always("", checks)
}

impl Rule {
    /// Checks a field of an object. Returns the field if it is omitted but must still be checked by the rules of its
    /// type.
    pub fn apply<'t>(&self, object: Cursor<'t>, report: &mut Report) -> Option<Cursor<'t>> {
        let value = if self.field.is_empty() { object } else { object.get(self.field) };

        match self.presence {
            Presence::Required if !value.is_set() => report.required(value, ""),
            Presence::Optional if !value.is_set() => {}
            Presence::Nullable if !value.exists() => {}
            _ => self.checks.iter().for_each(|check| check.apply(value, report)),
        }
        (self.presence == Presence::Always && !value.exists()).then_some(value)
    }
}

pub(super) enum Check {
    /// A string, or each string of a list, is one of these.
    OneOf(&'static [&'static str]),
    /// The function finds no error in a string, or in any string of a list.
    Format(fn(&str) -> Vec<String>),
    /// An integer is within these inclusive bounds, or else gets the message.
    Range(i64, i64, &'static str),
    MaxLength(usize),
    MaxItems(usize),
    /// The items of a list differ in this field, or as strings if it is empty.
    Unique(&'static str),
    /// An object has one of these fields, and no more.
    ExactlyOne(&'static [&'static str]),
    /// A mapping has valid label keys and values.
    Labels,
    /// The rules hold here, in addition to those of the type.
    Rules(&'static [Rule]),
    With(fn(Cursor<'_>, &mut Report)),
}

impl Check {
    pub fn apply(&self, value: Cursor<'_>, report: &mut Report) {
        match *self {
            Self::OneOf(supported) => {
                for item in strings(value).filter(|item| !supported.contains(&item.text())) {
                    report.unsupported(value, item.text(), supported);
                }
            }
            // A volume is stored as it is written, so no decoder has checked its types.
            Self::Format(_) if value.is_set() && !value.is_text() && !value.is_list() => {
                report.invalid(value, "must be a string")
            }
            Self::Format(_) => strings(value).for_each(|item| self.apply_to_text(item.text(), item, report)),
            Self::Range(..) if value.is_text() => report.invalid(value, "must be a number, without quotes"),
            Self::Range(min, max, message) if !(min..=max).contains(&value.integer()) => {
                report.add(value, format_args!("Invalid value: {}", value.integer()), message);
            }
            Self::MaxLength(max) if value.text().len() > max => {
                report.add(value, "Too long", format_args!("may not be more than {max} bytes"));
            }
            Self::MaxItems(max) if value.count() > max => {
                report.add(
                    value,
                    "Too many",
                    format_args!("{}: must have at most {max} items", value.count()),
                );
            }
            Self::Range(..) | Self::MaxLength(_) | Self::MaxItems(_) => {}
            Self::Unique("") => check_unique(value.items(), report),
            Self::Unique(field) => check_unique(value.items().map(|item| item.get(field)), report),
            Self::ExactlyOne(fields) => {
                let detail = || format!("must specify exactly one of: `{}`", fields.join("`, `"));
                match fields.iter().filter(|field| value.get(field).is_set()).count() {
                    0 => report.required(value, detail()),
                    1 => {}
                    _ => report.invalid(value, detail()),
                }
            }
            Self::Labels => {
                for (key, label) in value.entries() {
                    LABEL_KEY.apply_to_text(key, value, report);
                    LABEL_VALUE.apply_to_text(label.text(), value, report);
                }
            }
            Self::Rules(rules) => {
                for rule in rules {
                    rule.apply(value, report);
                }
            }
            Self::With(check) => check(value, report),
        }
    }

    /// Applies a [`Self::Format`] to a key or to a part of a value.
    pub fn apply_to_text(&self, text: &str, at: Cursor<'_>, report: &mut Report) {
        if let Self::Format(errors) = self
            && let Some(error) = errors(text).first()
        {
            report.invalid_value(at, text, error);
        }
    }
}

fn strings(value: Cursor<'_>) -> impl Iterator<Item = Cursor<'_>> {
    value.items().chain((!value.is_list()).then_some(value))
}

/// Reports each value that repeats an earlier one.
pub(super) fn check_unique<'t>(values: impl Iterator<Item = Cursor<'t>>, report: &mut Report) {
    check_unique_keys(values.filter(Cursor::is_set).map(|value| (value, value.text())), report);
}

/// Reports each field whose key repeats an earlier one.
pub(super) fn check_unique_keys<'t, K>(keys: impl Iterator<Item = (Cursor<'t>, K)>, report: &mut Report)
where
    K: AsRef<str> + Eq + std::hash::Hash,
{
    let mut seen = FxHashSet::default();
    for (at, key) in keys {
        if let Some(key) = seen.replace(key) {
            report.duplicate(at, key.as_ref());
        }
    }
}

/// Returns the `name` of each item of a list, sorted.
pub(super) fn names(list: Cursor<'_>) -> Vec<&str> {
    let mut names: Vec<&str> = list.items().map(|item| item.get("name").text()).collect();
    names.sort_unstable();
    names
}

/// Checks a number of pods that may be written as a percentage.
pub(super) fn count_or_percent(value: Cursor<'_>, report: &mut Report) {
    if !value.is_text() {
        NOT_NEGATIVE.apply(value, report);
    } else if percent(value).is_none() {
        let rule = "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', \
                    regex used for validation is '[0-9]+%')";
        report.invalid(value, rule);
    }
}

/// Like [`count_or_percent`], for a part of the existing pods.
pub(super) fn share(value: Cursor<'_>, report: &mut Report) {
    count_or_percent(value, report);
    if percent(value) > Some(100) {
        report.invalid(value, "must not be greater than 100%");
    }
}

pub(super) fn percent(value: Cursor<'_>) -> Option<u64> {
    value.text().strip_suffix('%').filter(|digits| !digits.starts_with('+'))?.parse().ok()
}
