//! Formats a configuration as YAML documents or as tables.
//!
//! This module prints nothing. Control characters in text from a file are escaped.

mod diff;
mod yaml;

use std::borrow::Cow;

use serde_json::Value;
use textwrap::{WordSeparator, WordSplitter};

use super::expansion::EffectivePlugins;
use super::plugins::{ExtensionPoint, PluginRef};
use super::scheduler_config::SchedulerConfig;
use super::v1::{Extender, KubeSchedulerProfile};
pub use diff::diff;
use schedscope_api::go_text::quoted;
pub use yaml::{yaml, yaml_documents};

/// Maximum table width in columns, as far as words can be wrapped.
const WIDTH: usize = 100;

/// Formats the configuration with all defaults, and the plugins of each profile, as tables.
pub fn table(config: &SchedulerConfig) -> String {
    let mut text = String::new();
    let document = &config.document;

    let mut rows = Rows::default();
    rows.add("SETTING", "VALUE");
    rows.add("parallelism", &config.parallelism.to_string());
    rows.add("percentageOfNodesToScore", &percentage(config.percentage_of_nodes_to_score));

    let backoff = format!(
        "initial {}s, max {}s",
        config.pod_initial_backoff.as_secs(),
        config.pod_max_backoff.as_secs()
    );
    rows.add("backoff", &backoff);

    let election = &document.leader_election;
    if election.leader_elect == Some(true) {
        let lock = format!(
            "{} {}/{}, lease duration {}, renew deadline {}, retry period {}",
            escaped(&election.resource_lock),
            escaped(&election.resource_namespace),
            escaped(&election.resource_name),
            election.lease_duration,
            election.renew_deadline,
            election.retry_period
        );
        rows.add("leaderElection", &lock);
    } else {
        rows.add("leaderElection", "off");
    }

    let client = &document.client_connection;
    let mut connection = format!("qps {}, burst {}", client.qps, client.burst);
    if !client.kubeconfig.is_empty() {
        connection.push_str(&format!(", kubeconfig {}", escaped(&client.kubeconfig)));
    }
    rows.add("clientConnection", &connection);

    let profiling = match (document.enable_profiling, document.enable_contention_profiling) {
        (Some(true), Some(true)) => "on, with contention profiling",
        (Some(true), _) => "on",
        (_, Some(true)) => "contention profiling only",
        _ => "off",
    };
    rows.add("profiling", profiling);

    rows.add("delayCacheUntilActive", if document.delay_cache_until_active { "true" } else { "false" });
    for (gate, on) in config.gates.changed() {
        rows.add(gate.as_str(), if on { "on (feature gate)" } else { "off (feature gate)" });
    }
    rows.write(&mut text, 0);

    for (profile, effective) in document.profiles.iter().zip(&config.effective_plugins) {
        write_profile(&mut text, profile, effective);
    }
    for (i, extender) in config.extenders.iter().enumerate() {
        text.push_str(&format!("\nEXTENDER {} {}\n", i + 1, escaped(extender.url_prefix.redacted())));
        extender_rows(extender).write(&mut text, 2);
    }
    text
}

/// Formats a one-line summary of a valid configuration.
pub fn summary(config: &SchedulerConfig) -> String {
    let profiles: Vec<String> =
        config.profiles.iter().map(|profile| escaped(&profile.scheduler_name)).collect();
    let word = if profiles.len() == 1 { "profile" } else { "profiles" };
    let mut text = format!("valid: {word} {}", profiles.join(", "));
    match config.extenders.len() {
        0 => {}
        1 => text.push_str("; one extender"),
        several => text.push_str(&format!("; {several} extenders")),
    }
    text.push('\n');
    text
}

fn write_profile(text: &mut String, profile: &KubeSchedulerProfile, effective: &EffectivePlugins) {
    let name = profile.scheduler_name.as_deref().unwrap_or("");
    text.push_str(&format!("\nPROFILE {}\n", escaped(name)));

    let mut rows = Rows::default();
    if let Some(value) = profile.percentage_of_nodes_to_score {
        rows.add("percentageOfNodesToScore", &percentage(value));
    }

    rows.add("POINT", "PLUGINS, IN ORDER");
    for point in ExtensionPoint::ALL {
        let plugins: Vec<String> = effective.at(point).iter().map(weighted).collect();
        if !plugins.is_empty() {
            rows.add(point.as_str(), &plugins.join(", "));
        }
    }

    rows.add("PLUGIN", "ARGUMENTS");
    for config in &profile.plugin_config {
        let settings = settings(&config.args.encode());
        let settings: Vec<String> = settings.iter().map(|(path, value)| format!("{path}: {value}")).collect();
        let settings = if settings.is_empty() { "none".to_owned() } else { settings.join("; ") };
        rows.add(&escaped(&config.name), &settings);
    }

    rows.write(text, 2);
}

fn extender_rows(extender: &Extender) -> Rows {
    let mut rows = Rows::default();
    for (path, value) in settings(&super::decode::Encode::encode(extender)) {
        if path != "urlPrefix" && !path.ends_with("Data") {
            rows.add(&path, &value);
        }
    }
    rows
}

/// Formats a plugin name, followed by its weight unless that is 0 or 1.
fn weighted(plugin: &PluginRef) -> String {
    match plugin.weight {
        0 | 1 => escaped(&plugin.name),
        weight => format!("{} x{weight}", escaped(&plugin.name)),
    }
}

fn percentage(percentage: i32) -> String {
    match percentage {
        0 => "0 (adapts to the size of the cluster)".to_owned(),
        _ => format!("{percentage}"),
    }
}

/// Returns the text unchanged, or quoted if it is empty or needs escaping.
fn escaped(text: &str) -> String {
    let quoted = quoted(text);
    let is_plain = !text.is_empty() && quoted.get(1..quoted.len() - 1) == Some(text);
    if is_plain { text.to_owned() } else { quoted }
}

/// Flattens a document into pairs of path and value, omitting `apiVersion` and `kind`.
fn settings(document: &Value) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    collect(document, "", &mut pairs);
    pairs
}

fn collect(value: &Value, path: &str, pairs: &mut Vec<(String, String)>) {
    match value {
        Value::Object(map) if !map.is_empty() => {
            for (key, value) in map.iter().filter(|(key, _)| *key != "apiVersion" && *key != "kind") {
                collect(value, &schedscope_api::field::child(path, key), pairs);
            }
        }
        _ if path.is_empty() && value.is_null() => {}
        _ => pairs.push((path.to_owned(), flow(value))),
    }
}

/// Formats a value on one line.
fn flow(value: &Value) -> String {
    match value {
        Value::Null => "none".to_owned(),
        Value::Bool(value) => value.to_string(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => escaped(text),
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(flow).collect();
            if items.is_empty() { "none".to_owned() } else { items.join(", ") }
        }
        Value::Object(map) => {
            // For example, a resource with its weight, or a shape point with its score.
            let mut parts = Vec::new();
            for (key, value) in map {
                match (key.as_str(), value) {
                    ("name" | "key", Value::String(text)) => parts.push(escaped(text)),
                    (key, value) => parts.push(format!("{key} {}", flow(value))),
                }
            }
            format!("({})", parts.join(" "))
        }
    }
}

/// A two-column table whose second column is word-wrapped.
#[derive(Default)]
struct Rows {
    rows: Vec<(String, String)>,
}

impl Rows {
    fn add(&mut self, name: &str, value: &str) {
        self.rows.push((name.to_owned(), value.to_owned()));
    }

    fn write(&self, text: &mut String, indent: usize) {
        let margin = " ".repeat(indent);
        let width = self.rows.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
        for (name, value) in &self.rows {
            let available = WIDTH.saturating_sub(indent + width + 2).max(20);
            for (i, line) in wrapped(value, available).iter().enumerate() {
                let name = if i == 0 { name.as_str() } else { "" };
                let row = format!("{margin}{name:<width$}  {line}");
                text.push_str(row.trim_end());
                text.push('\n');
            }
        }
    }
}

/// Wraps text into lines of at most `width` columns. A longer word gets its own line.
fn wrapped(text: &str, width: usize) -> Vec<Cow<'_, str>> {
    let options = textwrap::Options::new(width)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation)
        .break_words(false);
    textwrap::wrap(text, options)
}
