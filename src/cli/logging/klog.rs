//! Kubernetes-style logging, in klog's text format or component-base's JSON format.
//!
//! An event's `v` field is its verbosity. The default is 4 for debug, 6 for trace and 0 otherwise. Events
//! above `-v` are dropped.

use std::fmt::{Debug, Write as _};
use std::time::{SystemTime, UNIX_EPOCH};

use k8s_openapi::jiff::Timestamp;
use k8s_openapi::jiff::tz::TimeZone;
use serde_json::{Map, Value, json};
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

use crate::cli::output::queued_output::Output;

/// The log format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum LogFormat {
    /// The klog text format.
    Text,
    /// One JSON object per line.
    Json,
}

/// A `tracing` layer that writes Kubernetes-style log lines.
#[derive(Debug)]
pub(crate) struct Klog {
    pub(crate) format: LogFormat,
    pub(crate) verbosity: u64,
    /// Whether everything but errors is written to standard output instead of standard error.
    pub(crate) splits_streams: bool,
}

/// Returns the verbosity of an event that has no `v` field.
const fn default_verbosity(level: Level) -> u64 {
    match level {
        Level::DEBUG => 4,
        Level::TRACE => 6,
        _ => 0,
    }
}

#[derive(Debug, Default)]
struct Fields {
    message: String,
    /// The source file and line, for events from the `log` crate.
    origin: (Option<String>, Option<u64>),
    others: Vec<(&'static str, Value)>,
}

impl Fields {
    /// Returns the caller as `file:line`, without the file's directory.
    fn caller(&self, (file, line): (&str, u64)) -> String {
        let file = self.origin.0.as_deref().unwrap_or(file);
        let file = file.rsplit_once('/').map_or(file, |(_, name)| name);
        format!("{file}:{}", self.origin.1.unwrap_or(line))
    }

    fn insert(&mut self, field: &Field, value: Value) {
        match (field.name(), value) {
            ("message", Value::String(message)) => self.message = message,
            ("v", _) => {}
            ("log.file", Value::String(file)) => self.origin.0 = Some(file),
            ("log.line", Value::Number(number)) => self.origin.1 = number.as_u64(),
            ("log.target" | "log.module_path", _) => {}
            (name, value) => self.others.push((name, value)),
        }
    }
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.insert(field, Value::String(format!("{value:?}")));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.insert(field, Value::String(value.to_owned()));
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.insert(field, value.into());
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.insert(field, value.into());
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.insert(field, value.into());
    }
}

/// A visitor that extracts only the verbosity, because most events are dropped.
#[derive(Debug, Default)]
struct Verbosity(Option<u64>);

impl Visit for Verbosity {
    fn record_debug(&mut self, _: &Field, _: &dyn Debug) {}

    fn record_u64(&mut self, field: &Field, value: u64) {
        if field.name() == "v" {
            self.0 = Some(value);
        }
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.record_u64(field, u64::try_from(value).unwrap_or_default());
    }
}

impl<S: Subscriber> Layer<S> for Klog {
    fn enabled(&self, metadata: &Metadata<'_>, _: Context<'_, S>) -> bool {
        // The TLS target repeats for every connection a message that is already logged once, and any client can
        // cause a warning of h2.
        let is_noise =
            ["kube_client::client::tls", "h2::"].iter().any(|it| metadata.target().starts_with(it));
        // The events in a fork of an attached console do not happen in the cluster.
        let is_simulated = metadata.target() == "sandbox";
        !metadata.is_span()
            && !is_noise
            && !is_simulated
            && default_verbosity(*metadata.level()) <= self.verbosity
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        let mut levels = [Level::TRACE, Level::DEBUG, Level::INFO].into_iter();
        levels.find(|level| default_verbosity(*level) <= self.verbosity).map(LevelFilter::from_level)
    }

    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let metadata = event.metadata();
        let mut verbosity = Verbosity::default();
        event.record(&mut verbosity);
        let verbosity = verbosity.0.unwrap_or_else(|| default_verbosity(*metadata.level()));
        if verbosity > self.verbosity {
            return;
        }

        let mut fields = Fields::default();
        event.record(&mut fields);
        let location = (metadata.file().unwrap_or_default(), metadata.line().unwrap_or_default().into());
        let caller = fields.caller(location);
        #[expect(clippy::disallowed_methods, reason = "log lines have timestamps")]
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let mut line = match self.format {
            LogFormat::Text => text(*metadata.level(), now.as_micros(), &caller, &fields),
            LogFormat::Json => json_line(*metadata.level(), now.as_micros(), &caller, verbosity, fields),
        };
        line.push('\n');

        let is_split = self.splits_streams && *metadata.level() != Level::ERROR;
        let output = if is_split { Output::Stdout } else { Output::Stderr };
        output.write(line);
    }
}

fn text(level: Level, micros: u128, caller: &str, fields: &Fields) -> String {
    let letter = match level {
        Level::ERROR => 'E',
        Level::WARN => 'W',
        _ => 'I',
    };
    let at = i64::try_from(micros).ok().and_then(|micros| Timestamp::from_microsecond(micros).ok());
    let at = at.unwrap_or_default().to_zoned(TimeZone::UTC);
    let mut line = format!(
        "{letter}{} {:>7} {caller}] {:?}",
        at.strftime("%m%d %H:%M:%S%.6f"),
        std::process::id(),
        fields.message
    );

    for (name, value) in &fields.others {
        let _ = match value {
            Value::String(text) if text.contains('\n') => write!(line, " {name}=<\n{} >", indented(text)),
            Value::String(text) => write!(line, " {name}={text:?}"),
            other => write!(line, " {name}={other}"),
        };
    }
    line
}

/// Indents the lines of a value, so that none can pass for a log entry, and escapes control characters.
fn indented(text: &str) -> String {
    let mut block = String::with_capacity(text.len());
    for line in text.split_terminator('\n') {
        block.push('\t');
        for character in line.chars() {
            match character {
                '"' | '\'' | '\\' => block.push(character),
                _ => block.extend(character.escape_debug()),
            }
        }
        block.push('\n');
    }
    block
}

fn json_line(level: Level, micros: u128, caller: &str, verbosity: u64, fields: Fields) -> String {
    let mut line = Map::new();
    // Fractional milliseconds, as in component-base.
    #[expect(clippy::cast_precision_loss, reason = "microseconds since 1970 fit")]
    line.insert("ts".to_owned(), json!(micros as f64 / 1000.0));
    line.insert("caller".to_owned(), json!(caller));
    line.insert("msg".to_owned(), json!(fields.message));
    // Errors have no verbosity.
    if level != Level::ERROR {
        line.insert("v".to_owned(), json!(verbosity));
    }
    for (name, value) in fields.others {
        line.insert(name.to_owned(), value);
    }
    Value::Object(line).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fields() -> Fields {
        Fields {
            message: "Successfully bound pod to node".to_owned(),
            origin: (None, None),
            others: vec![("pod", json!("default/a-1")), ("evaluatedNodes", json!(3))],
        }
    }

    #[test]
    fn text_line_has_klog_header_and_quoted_values() {
        let line = text(Level::INFO, 1_796_061_283_123_456, "meter.rs:12", &fields());
        let (head, rest) = line.split_once("] ").unwrap_or_default();
        assert!(head.starts_with("I1130 17:54:43.123456 "), "{head}");
        assert!(head.ends_with(" meter.rs:12"), "{head}");
        assert_eq!(rest, r#""Successfully bound pod to node" pod="default/a-1" evaluatedNodes=3"#);
    }

    #[test]
    fn value_with_several_lines_is_indented_and_escaped() {
        let fields = Fields { others: vec![("pods", json!("a\n\u{1b}[2Jb\n"))], ..fields() };
        let line = text(Level::INFO, 0, "", &fields);
        assert!(line.ends_with(" pods=<\n\ta\n\t\\u{1b}[2Jb\n >"), "{line}");
    }

    #[test]
    fn log_crate_events_keep_their_own_caller() {
        let mut fields = fields();
        assert_eq!(fields.caller(("src/cli/klog.rs", 7)), "klog.rs:7");
        fields.origin = (Some("/somewhere/rustls/src/client/hs.rs".to_owned()), Some(42));
        assert_eq!(fields.caller(("", 0)), "hs.rs:42");
    }

    #[test]
    fn json_line_has_component_base_keys() {
        let line = json_line(Level::INFO, 1_796_061_283_123_456, "meter.rs:12", 2, fields());
        let expected = r#"{"ts":1796061283123.456,"caller":"meter.rs:12","msg":"Successfully bound pod to node","v":2,"pod":"default/a-1","evaluatedNodes":3}"#;
        assert_eq!(line, expected);
    }
}
