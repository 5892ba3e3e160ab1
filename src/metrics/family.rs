//! The definition of a metric, as in `component-base/metrics`.

/// The type of a metric.
#[derive(Clone, Copy, Debug, PartialEq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Kind {
    /// A value that only increases.
    Counter,
    /// A value that can increase and decrease.
    Gauge,
    /// A histogram with these upper bounds, followed by an implicit `+Inf` bucket.
    Histogram(&'static [f64]),
}

/// The upstream stability level of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "UPPERCASE")]
pub enum Stability {
    /// No stability level is declared.
    #[strum(to_string = "")]
    None,
    /// May change at any time.
    Alpha,
    /// May change after a warning.
    Beta,
    /// Guaranteed not to change.
    Stable,
}

/// The definition of a metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Family {
    /// The metric name.
    pub name: &'static str,
    /// The metric type.
    pub kind: Kind,
    /// The stability level.
    pub stability: Stability,
    /// The label names, sorted.
    pub labels: &'static [&'static str],
    /// The help text.
    pub help: &'static str,
}

impl Family {
    /// Returns the help text as it is served, after the stability level.
    pub(crate) fn served_help(&self) -> String {
        match self.stability {
            Stability::None => self.help.to_owned(),
            stability => format!("[{stability}] {}", self.help),
        }
    }
}
