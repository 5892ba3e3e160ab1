//! The Prometheus text format, with numbers as kube-scheduler writes them.

use prometheus::TextEncoder;
use prometheus::proto::{self, LabelPair, MetricFamily, MetricType};

use crate::family::{Family, Kind};

/// Renders a counter or a gauge whose values are computed for each scrape.
///
/// Each sample has the values of the family's labels, in their order. A metric without samples is not rendered.
pub fn render<L: AsRef<str>>(
    family: &Family,
    samples: impl IntoIterator<Item = (impl IntoIterator<Item = L>, f64)>,
) -> String {
    let is_counter = family.kind == Kind::Counter;

    let mut metrics = Vec::new();
    for (values, number) in samples {
        let mut metric = proto::Metric::from_label(label_pairs(family.labels, values));
        if is_counter {
            let mut counter = proto::Counter::default();
            counter.set_value(number);
            metric.set_counter(counter);
        } else {
            let mut gauge = proto::Gauge::default();
            gauge.set_value(number);
            metric.set_gauge(gauge);
        }
        metrics.push(metric);
    }
    if metrics.is_empty() {
        return String::new();
    }

    let mut collected = MetricFamily::default();
    collected.set_name(family.name.to_owned());
    collected.set_help(family.served_help());
    collected.set_field_type(if is_counter { MetricType::COUNTER } else { MetricType::GAUGE });
    collected.set_metric(metrics);
    encode(&[collected])
}

/// Pairs the names of labels with their values.
pub(crate) fn label_pairs(
    names: &[impl AsRef<str>],
    values: impl IntoIterator<Item = impl AsRef<str>>,
) -> Vec<LabelPair> {
    let mut pairs = Vec::new();
    for (name, value) in names.iter().zip(values) {
        let mut pair = LabelPair::default();
        pair.set_name(name.as_ref().to_owned());
        pair.set_value(value.as_ref().to_owned());
        pairs.push(pair);
    }
    pairs
}

/// Renders families, each of which has a name and at least one sample.
pub(crate) fn encode(families: &[MetricFamily]) -> String {
    #[expect(clippy::expect_used, reason = "only a family without a name or samples is an error")]
    let encoded = TextEncoder::new().encode_to_string(families).expect("valid families");

    encoded.lines().map(|line| with_go_numbers(line).unwrap_or_else(|| line.to_owned()) + "\n").collect()
}

/// Rewrites the numbers of a sample line as Go's client writes them. Returns `None` for a comment.
///
/// The bound of a bucket is a label, so `le="0.00001"` would not match a query for kube-scheduler's `le="1e-05"`.
fn with_go_numbers(line: &str) -> Option<String> {
    if line.starts_with('#') {
        return None;
    }
    let (series, value) = line.rsplit_once(' ')?;
    let value = go_float(value.parse().ok()?);

    // The bound is the last label. A label such as `profile` also ends in "le".
    let bucket = series.strip_suffix("\"}").and_then(|series| series.rsplit_once("le=\""));
    if let Some((head, bound)) = bucket
        && head.ends_with(['{', ','])
        && let Ok(bound) = bound.parse()
    {
        return Some(format!("{head}le=\"{}\"}} {value}", go_float(bound)));
    }
    Some(format!("{series} {value}"))
}

/// Formats a number like Go's `strconv.FormatFloat(number, 'g', -1, 64)`.
pub(crate) fn go_float(number: f64) -> String {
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
    fn bounds_are_rewritten_and_other_labels_are_not() {
        let rewritten = |line| with_go_numbers(line).unwrap_or_default();
        assert_eq!(rewritten(r#"a_bucket{b="c",le="0.00001"} 2"#), r#"a_bucket{b="c",le="1e-05"} 2"#);
        assert_eq!(rewritten(r#"a_bucket{le="+Inf"} 1000000"#), r#"a_bucket{le="+Inf"} 1e+06"#);
        assert_eq!(rewritten(r#"a{profile="0.00001"} 2"#), r#"a{profile="0.00001"} 2"#);
        assert_eq!(rewritten(r#"a{b="c ,le=\"0.00001"} 2"#), r#"a{b="c ,le=\"0.00001"} 2"#);
    }
}
