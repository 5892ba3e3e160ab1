//! The metrics that an operator has disabled, and the label values that are allowed.

use std::collections::BTreeMap;

use crate::family::Family;

/// The label value that replaces one that is not allowed.
const UNEXPECTED: &str = "unexpected";

/// Restrictions on the metrics of a registry. Unknown names have no effect, as in kube-scheduler.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetricFilter {
    /// The names of the metrics that are not served (`--disabled-metrics`).
    pub disabled: Vec<String>,
    /// The allowed values, by metric and label (`--allow-metric-labels`).
    pub allowed_values: BTreeMap<String, BTreeMap<String, Vec<String>>>,
}

impl MetricFilter {
    /// Returns whether a metric is not served.
    pub fn is_disabled(&self, family: &Family) -> bool {
        self.disabled.iter().any(|name| name == family.name)
    }

    /// Replaces the label values that are not allowed. Returns `None` if the metric is not restricted.
    pub fn restrict<'a>(&self, family: &Family, values: &[&'a str]) -> Option<Vec<&'a str>> {
        let by_label = self.allowed_values.get(family.name)?;
        let restrict = |(label, value): (&&str, &&'a str)| {
            let is_allowed = by_label.get(*label).is_none_or(|allowed| allowed.iter().any(|it| it == value));
            if is_allowed { *value } else { UNEXPECTED }
        };
        Some(family.labels.iter().zip(values).map(restrict).collect())
    }
}
