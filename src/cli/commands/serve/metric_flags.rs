//! The flags of `serve` that restrict its metrics.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::Args;
use schedscope_cluster::metrics::filter::MetricFilter;
/// Metrics flags.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Metrics")]
pub struct MetricArgs {
    /// Do not serve the metrics with these names
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub disabled_metrics: Vec<String>,
    /// Report other values of a label as "unexpected"; may be repeated
    #[arg(long, value_name = "METRIC,LABEL=VALUES")]
    pub allow_metric_labels: Vec<String>,
    /// YAML file that maps "METRIC,LABEL" to the allowed values; --allow-metric-labels overrides it
    #[arg(long, value_name = "FILE")]
    pub allow_metric_labels_manifest: Option<PathBuf>,
    /// No effect: no metric is hidden
    #[arg(long, value_name = "VERSION")]
    pub show_hidden_metrics_for_version: Option<String>,
}

impl MetricArgs {
    /// Returns the restrictions that the flags describe.
    pub(super) fn filter(&self) -> anyhow::Result<MetricFilter> {
        let mut mapping = BTreeMap::<String, String>::new();
        for entry in self.allow_metric_labels.iter().flat_map(|value| entries(value)) {
            let (key, values) = entry.split_once('=').with_context(|| {
                format!("--allow-metric-labels: {entry:?} does not have the form METRIC,LABEL=VALUE,VALUE")
            })?;
            mapping.insert(key.to_owned(), values.to_owned());
        }
        if mapping.is_empty()
            && let Some(path) = &self.allow_metric_labels_manifest
        {
            let context = || format!("--allow-metric-labels-manifest: {}", path.display());
            let text = schedscope_files::read_regular_text(path).with_context(context)?;
            mapping = serde_saphyr::from_str(&text).with_context(context)?;
        }

        let disabled = self.disabled_metrics.iter().filter(|name| !name.is_empty()).cloned().collect();
        let mut filter = MetricFilter { disabled, ..MetricFilter::default() };
        for (key, values) in mapping {
            let [metric, label] = key.split(',').collect::<Vec<_>>()[..] else {
                bail!("--allow-metric-labels: {key:?} does not have the form METRIC,LABEL");
            };
            let values = values.split(',').map(str::to_owned).collect();
            filter.allowed_values.entry(metric.to_owned()).or_default().insert(label.to_owned(), values);
        }
        Ok(filter)
    }
}

/// Splits a flag's value into its entries. Several entries are each in double quotes, because they contain commas.
fn entries(value: &str) -> impl Iterator<Item = &str> {
    value.trim_matches('"').split("\",\"").filter(|entry| !entry.is_empty())
}
