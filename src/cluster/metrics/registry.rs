//! A metrics registry and its Prometheus text format, matching the output of `component-base/metrics`.
//!
//! Label values are passed and printed in the order of the label names. A metric with labels is printed once
//! it has a value; a metric without labels is always printed.

use std::fmt::Write as _;
use std::hash::{Hash as _, Hasher as _};
use std::sync::{Mutex, PoisonError};

use rustc_hash::{FxHashMap, FxHasher};

use super::families::{FAMILIES, Metric};

/// The type of a metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    /// A value that only increases.
    Counter,
    /// A value that can increase and decrease.
    Gauge,
    /// A histogram with these upper bounds, followed by an implicit `+Inf` bucket.
    Histogram(&'static [f64]),
}

impl Kind {
    /// Returns the type's name in the text format.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram(_) => "histogram",
        }
    }
}

/// The upstream stability level of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stability {
    /// No stability level is declared.
    None,
    /// May change at any time.
    Alpha,
    /// May change after a warning.
    Beta,
    /// Guaranteed not to change.
    Stable,
}

impl Stability {
    /// Returns the level's name, which prefixes the help text.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::None => "",
            Self::Alpha => "ALPHA",
            Self::Beta => "BETA",
            Self::Stable => "STABLE",
        }
    }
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

#[derive(Clone, Debug)]
enum Value {
    Number(f64),
    Histogram { counts: Vec<u64>, sum: f64, count: u64 },
}

/// Number of slots in the cache that maps label addresses to series.
const CACHE_SLOTS: usize = 256;

#[derive(Debug)]
struct Series {
    /// A cache of series indices keyed by the addresses of the label values, nearly all of which are
    /// constants. A hit is verified by value, because an address may have been reused.
    recent: [u32; CACHE_SLOTS],
    /// Series indices by hash of the label values. Collisions are resolved by comparing the values.
    index: FxHashMap<u64, usize>,
    values: Vec<(Vec<String>, Value)>,
}

impl Default for Series {
    fn default() -> Self {
        Self { recent: [u32::MAX; CACHE_SLOTS], index: FxHashMap::default(), values: Vec::new() }
    }
}

/// Returns the cache slot for labels at these addresses.
fn cache_slot(labels: &[&str]) -> usize {
    let mixed = labels.iter().fold(0_u64, |mixed, label| {
        (mixed.rotate_left(5) ^ label.as_ptr().addr() as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15)
    });
    usize::try_from(mixed >> 56).unwrap_or_default()
}

impl Series {
    fn value_of(&mut self, family: &Family, labels: &[&str]) -> &mut Value {
        debug_assert_eq!(labels.len(), family.labels.len(), "{}", family.name);
        let slot = cache_slot(labels);
        let at = match self.recent.get(slot).and_then(|at| usize::try_from(*at).ok()) {
            Some(at) if self.values.get(at).is_some_and(|(existing, _)| is_same(existing, labels)) => at,
            _ => {
                let at = self.find(family, labels);
                if let (Some(recent), Ok(at)) = (self.recent.get_mut(slot), u32::try_from(at)) {
                    *recent = at;
                }
                at
            }
        };
        #[expect(clippy::indexing_slicing, reason = "the series was just found or created")]
        &mut self.values[at].1
    }

    /// Returns the index of the series with these labels, creating the series if needed.
    fn find(&mut self, family: &Family, labels: &[&str]) -> usize {
        let mut hasher = FxHasher::default();
        labels.hash(&mut hasher);
        let hash = hasher.finish();
        let existing = self.index.get(&hash).copied();
        let found =
            existing.filter(|at| self.values.get(*at).is_some_and(|(values, _)| is_same(values, labels)));
        let at = found.or_else(|| self.values.iter().position(|(values, _)| is_same(values, labels)));
        let at = at.unwrap_or_else(|| {
            let value = match family.kind {
                Kind::Histogram(bounds) => {
                    Value::Histogram { counts: vec![0; bounds.len()], sum: 0.0, count: 0 }
                }
                Kind::Counter | Kind::Gauge => Value::Number(0.0),
            };
            self.values.push((labels.iter().map(|label| (*label).to_owned()).collect(), value));
            self.values.len() - 1
        });
        if existing.is_none() {
            self.index.insert(hash, at);
        }
        at
    }
}

fn is_same(existing: &[String], labels: &[&str]) -> bool {
    existing.len() == labels.len() && existing.iter().zip(labels).all(|(existing, label)| existing == label)
}

/// All metrics with their values.
#[derive(Debug)]
pub struct Registry(Vec<Mutex<Series>>);

impl Default for Registry {
    fn default() -> Self {
        let registry = Self(FAMILIES.iter().map(|_| Mutex::default()).collect());
        for (metric, family) in FAMILIES {
            if family.labels.is_empty() {
                registry.touch(*metric, &[]);
            }
        }
        registry
    }
}

impl Registry {
    fn with(&self, metric: Metric, labels: &[&str], change: impl FnOnce(&Family, &mut Value)) {
        let at = metric as usize;
        let (Some(series), Some((_, family))) = (self.0.get(at), FAMILIES.get(at)) else { return };
        let mut series = series.lock().unwrap_or_else(PoisonError::into_inner);
        change(family, series.value_of(family, labels));
    }

    /// Creates a series with value 0 if it does not exist, so that it is printed.
    pub fn touch(&self, metric: Metric, labels: &[&str]) {
        self.with(metric, labels, |_, _| {});
    }

    /// Adds the number of metric families to `registered_metrics_total`.
    pub fn count_families(&self) {
        for (_, family) in FAMILIES.iter().filter(|(_, family)| family.stability != Stability::None) {
            self.add(Metric::RegisteredMetricsTotal, &["", family.stability.as_str()], 1.0);
        }
    }

    /// Adds to a counter or a gauge.
    pub fn add(&self, metric: Metric, labels: &[&str], by: f64) {
        self.with(metric, labels, |_, value| {
            if let Value::Number(number) = value {
                *number += by;
            }
        });
    }

    /// Sets a gauge.
    pub fn set(&self, metric: Metric, labels: &[&str], to: f64) {
        self.with(metric, labels, |_, value| *value = Value::Number(to));
    }

    /// Sets every series of a gauge to 0.
    pub fn zero(&self, metric: Metric) {
        let Some(series) = self.0.get(metric as usize) else { return };
        let mut series = series.lock().unwrap_or_else(PoisonError::into_inner);
        for (_, value) in &mut series.values {
            *value = Value::Number(0.0);
        }
    }

    /// Records an observation in a histogram.
    pub fn observe(&self, metric: Metric, labels: &[&str], observed: f64) {
        self.with(metric, labels, |family, value| {
            let Kind::Histogram(bounds) = family.kind else { return };
            let Value::Histogram { counts, sum, count } = value else { return };
            *sum += observed;
            *count += 1;
            if let Some(bucket) = counts.get_mut(bounds.partition_point(|bound| *bound < observed)) {
                *bucket += 1;
            }
        });
    }

    /// Returns the value of a counter or gauge, or the count of a histogram. Returns 0 if the series does not
    /// exist.
    pub fn get(&self, metric: Metric, labels: &[&str]) -> f64 {
        let Some(series) = self.0.get(metric as usize) else { return 0.0 };
        let series = series.lock().unwrap_or_else(PoisonError::into_inner);
        let existing = series.values.iter().find(|(values, _)| values.iter().eq(labels.iter()));
        match existing {
            Some((_, Value::Number(number))) => *number,
            Some((_, Value::Histogram { count, .. })) => count_as_f64(*count),
            None => 0.0,
        }
    }

    /// Renders the selected metrics in the text format.
    pub fn text(&self, is_selected: impl Fn(&Family) -> bool) -> String {
        let mut text = String::new();
        for ((_, family), series) in FAMILIES.iter().zip(&self.0) {
            let series = series.lock().unwrap_or_else(PoisonError::into_inner);
            if !is_selected(family) || series.values.is_empty() {
                continue;
            }
            write_header(&mut text, family);
            let mut values: Vec<_> = series.values.iter().collect();
            values.sort_by(|(a, _), (b, _)| a.cmp(b));
            for (labels, value) in values {
                let labels: Vec<&str> = labels.iter().map(String::as_str).collect();
                write_series(&mut text, family, &labels, value);
            }
        }
        text
    }
}

/// Appends a metric's `HELP` and `TYPE` lines.
pub(super) fn write_header(text: &mut String, family: &Family) {
    let stability = match family.stability {
        Stability::None => String::new(),
        stability => format!("[{}] ", stability.as_str()),
    };
    let help = family.help.replace('\\', "\\\\").replace('\n', "\\n");
    let (name, kind) = (family.name, family.kind.as_str());
    let _ = writeln!(text, "# HELP {name} {stability}{help}\n# TYPE {name} {kind}");
}

/// Appends a sample line.
pub(super) fn write_sample(text: &mut String, name: &str, labels: &[(&str, &str)], number: f64) {
    text.push_str(name);
    for (i, (label, value)) in labels.iter().enumerate() {
        let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
        let _ = write!(text, "{}{label}=\"{value}\"", if i == 0 { '{' } else { ',' });
    }
    if !labels.is_empty() {
        text.push('}');
    }
    let _ = writeln!(text, " {}", go_float(number));
}

fn write_series(text: &mut String, family: &Family, values: &[&str], value: &Value) {
    let labels: Vec<(&str, &str)> = family.labels.iter().copied().zip(values.iter().copied()).collect();
    match value {
        Value::Number(number) => write_sample(text, family.name, &labels, *number),
        Value::Histogram { counts, sum, count } => {
            let Kind::Histogram(bounds) = family.kind else { return };
            let name = format!("{}_bucket", family.name);
            let mut cumulative = 0;
            for (bound, n) in bounds.iter().zip(counts) {
                cumulative += n;
                let bound = go_float(*bound);
                let labels: Vec<_> = labels.iter().copied().chain([("le", bound.as_str())]).collect();
                write_sample(text, &name, &labels, count_as_f64(cumulative));
            }
            let labels_inf: Vec<_> = labels.iter().copied().chain([("le", "+Inf")]).collect();
            write_sample(text, &name, &labels_inf, count_as_f64(*count));
            write_sample(text, &format!("{}_sum", family.name), &labels, *sum);
            write_sample(text, &format!("{}_count", family.name), &labels, count_as_f64(*count));
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "counts are small")]
fn count_as_f64(count: u64) -> f64 {
    count as f64
}

/// Formats a number like Go's `strconv.FormatFloat(number, 'g', -1, 64)`.
fn go_float(number: f64) -> String {
    if number.is_nan() {
        return "NaN".to_owned();
    }
    if number.is_infinite() {
        return if number > 0.0 { "+Inf" } else { "-Inf" }.to_owned();
    }
    let scientific = format!("{number:e}");
    let Some((digits, exponent)) = scientific.split_once('e') else { return scientific };
    let exponent: i32 = exponent.parse().unwrap_or_default();
    if !(-4..6).contains(&exponent) {
        let sign = if exponent < 0 { '-' } else { '+' };
        return format!("{digits}e{sign}{:02}", exponent.abs());
    }
    format!("{number}")
}

#[cfg(test)]
#[expect(clippy::expect_used, reason = "a test fails by panicking")]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_formatted_like_go() {
        let expected = [
            (0.0, "0"),
            (3.0, "3"),
            (20_000.0, "20000"),
            (67_108_864.0, "6.7108864e+07"),
            (1_000_000.0, "1e+06"),
            (0.001, "0.001"),
            (0.0001, "0.0001"),
            (0.00001, "1e-05"),
            (524_415_259.0, "5.24415259e+08"),
            (f64::INFINITY, "+Inf"),
        ];
        for (number, text) in expected {
            assert_eq!(go_float(number), text);
        }
    }

    #[test]
    fn families_are_indexed_by_metric_and_sorted() {
        for (at, (metric, family)) in FAMILIES.iter().enumerate() {
            assert_eq!(*metric as usize, at, "{}", family.name);
            assert!(family.labels.is_sorted(), "{}", family.name);
        }
        let names = FAMILIES.iter().map(|(_, family)| family.name);
        assert!(names.is_sorted());
    }

    #[test]
    fn a_value_counts_in_every_bucket_whose_bound_it_does_not_exceed() {
        let registry = Registry::default();
        registry.observe(Metric::PreemptionVictims, &[], 2.0);
        registry.observe(Metric::PreemptionVictims, &[], 100.0);
        let text = registry.text(|family| family.name == "scheduler_preemption_victims");
        let lines: Vec<&str> = text.lines().skip(2).collect();
        let bucket =
            |bound: &str, n: u64| format!("scheduler_preemption_victims_bucket{{le=\"{bound}\"}} {n}");
        let head = [bucket("1", 0), bucket("2", 1), bucket("4", 1)];
        assert_eq!(lines[..3], head);
        let tail = [
            bucket("64", 1),
            bucket("+Inf", 2),
            "scheduler_preemption_victims_sum 102".to_owned(),
            "scheduler_preemption_victims_count 2".to_owned(),
        ];
        assert_eq!(lines.get(6..).expect("four more lines"), tail);
    }

    /// The reference list comes from kube-scheduler v1.36.3: its output after binding, rejecting and
    /// preempting pods, and its own list of metrics.
    #[test]
    fn metrics_match_kube_scheduler_or_are_documented_as_omitted() {
        let list = include_str!("../../../tests/data/metrics-v1.36.3.txt");
        let documentation = include_str!("../../../docs/metrics.md");
        let (_, omitted) = documentation.split_once("## What is left out").expect("the section exists");
        let is_omitted = |name: &str| omitted.contains(&format!("| `{name}` |"));
        let mut lines = list.lines().filter(|line| !line.starts_with('#'));
        let (mut n, mut n_omitted, mut omitted_stable) = (0, 0, Vec::new());
        while let (Some(line), Some(help)) = (lines.next(), lines.next()) {
            let name = line.split(' ').next().unwrap_or_default();
            let found = FAMILIES.iter().map(|(_, family)| family).find(|family| family.name == name);
            let Some(family) = found else {
                assert!(is_omitted(name), "{name} is missing, and docs/metrics.md gives no reason");
                n_omitted += 1;
                if line.contains(" STABLE ") || line.contains(" BETA ") {
                    omitted_stable.push(name);
                }
                continue;
            };
            assert!(!is_omitted(name), "{name} is documented as omitted");
            let or_none = |text: String| if text.is_empty() { "-".to_owned() } else { text };
            let buckets = match family.kind {
                Kind::Histogram(bounds) => {
                    let bounds = bounds.iter().map(|bound| go_float(*bound));
                    bounds.chain(["+Inf".to_owned()]).collect::<Vec<_>>().join(",")
                }
                Kind::Counter | Kind::Gauge => String::new(),
            };
            let ours = format!(
                "{name} {} {} labels={} buckets={}",
                family.kind.as_str(),
                or_none(family.stability.as_str().to_owned()),
                or_none(family.labels.join(",")),
                or_none(buckets)
            );
            assert_eq!(ours, line);
            assert_eq!(family.help.trim(), help.trim(), "{name}");
            n += 1;
        }
        assert_eq!(n, FAMILIES.len(), "a metric does not exist in kube-scheduler");
        assert_eq!(omitted.matches("\n| `").count(), n_omitted, "every omitted metric exists upstream");
        // None of these is related to scheduling.
        let expected = [
            "apiserver_validation_declarative_validation_mismatch_total",
            "apiserver_validation_declarative_validation_panic_total",
            "running_managed_controllers",
        ];
        assert_eq!(omitted_stable, expected);
    }

    #[test]
    fn series_is_found_by_label_values_not_by_address() {
        let registry = Registry::default();
        let mut label = String::from("one");
        for text in ["one", "two", "one", "six"] {
            // Reuse the same address.
            label.clear();
            label.push_str(text);
            registry.add(Metric::ScheduleAttemptsTotal, &[&label, "scheduled"], 1.0);
        }
        let get = |text| registry.get(Metric::ScheduleAttemptsTotal, &[text, "scheduled"]);
        assert_eq!((get("one"), get("two"), get("six")), (2.0, 1.0, 1.0));
    }

    #[test]
    fn labels_are_escaped() {
        let registry = Registry::default();
        registry.add(Metric::ScheduleAttemptsTotal, &["a\"b\\c\nd", "scheduled"], 1.0);
        let text = registry.text(|family| family.name == "scheduler_schedule_attempts_total");
        let line = text.lines().last().unwrap_or_default();
        let expected = r#"scheduler_schedule_attempts_total{profile="a\"b\\c\nd",result="scheduled"} 1"#;
        assert_eq!(line, expected);
    }
}
