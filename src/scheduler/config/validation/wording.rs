//! The parts of validation errors that differ between releases.
//!
//! Before [`Behavior::JsonValuesInErrors`], a value that is not a string or a number is shown in Go syntax.

use schedscope_api::field::FieldError;
use schedscope_api::go_text::{GoDuration, quoted};
use serde_json::{Value, json};

use crate::config::plugins::PluginSet;
use crate::config::v1::{PluginArgs, UtilizationShapePoint};
use crate::config::{Behavior, FeatureGates};

/// Formats values and selects messages as a release does.
#[derive(Clone, Copy)]
pub(super) struct Wording {
    is_json: bool,
    names_label_keys: bool,
}

impl Wording {
    pub(super) const fn of(gates: &FeatureGates) -> Self {
        Self {
            is_json: gates.has(Behavior::JsonValuesInErrors),
            names_label_keys: gates.has(Behavior::LabelKeyErrorText),
        }
    }

    /// Selects between a message and the longer form that it had before values were shown as JSON.
    pub(super) const fn detail(self, current: &'static str, former: &'static str) -> &'static str {
        if self.is_json { current } else { former }
    }

    pub(super) fn duration(self, duration: GoDuration) -> String {
        if self.is_json {
            quoted(&duration.to_string())
        } else {
            format!("v1.Duration{{Duration:{}}}", duration.0)
        }
    }

    pub(super) fn resource_name(self, name: &str) -> String {
        if self.is_json { quoted(name) } else { name.escape_debug().to_string() }
    }

    /// Formats the path of another profile's `schedulerName`, which upstream shows without its contents.
    pub(super) const fn scheduler_name_path(self) -> &'static str {
        // DIVERGES: The error of v1.33 for a duplicate `schedulerName` contains a memory address. Here the address
        // is 0x0.
        self.detail("{}", r#"field.Path{name:"schedulerName", index:"", parent:(*field.Path)(0x0)}"#)
    }

    pub(super) fn plugin_set(self, set: &PluginSet) -> String {
        let enabled = set.enabled.iter().map(|plugin| (plugin.name.as_str(), plugin.weight)).collect();
        let disabled = set.disabled.iter().map(|name| (name.as_str(), 0)).collect();
        let [enabled, disabled]: [Vec<(&str, i32)>; 2] = [enabled, disabled];

        if self.is_json {
            let list = |plugins: Vec<(&str, i32)>| {
                let entries = plugins.iter().map(|(name, weight)| json!({"Name": name, "Weight": weight}));
                if plugins.is_empty() { Value::Null } else { entries.collect() }
            };
            return json!({"Enabled": list(enabled), "Disabled": list(disabled)}).to_string();
        }

        let list = |plugins: Vec<(&str, i32)>| {
            let entries = plugins
                .iter()
                .map(|(name, weight)| format!("config.Plugin{{Name:{}, Weight:{weight}}}", quoted(name)));
            go_slice("config.Plugin", (!plugins.is_empty()).then_some(entries))
        };
        format!("config.PluginSet{{Enabled:{}, Disabled:{}}}", list(enabled), list(disabled))
    }

    pub(super) fn shape(self, shape: &[UtilizationShapePoint]) -> String {
        const POINT: &str = "config.UtilizationShapePoint";
        let points = shape.iter().map(|point| (point.utilization, point.score));
        if self.is_json {
            let points = points.map(|(used, score)| json!({"Utilization": used, "Score": score}));
            return points.collect::<Value>().to_string();
        }
        let points = points.map(|(used, score)| format!("{POINT}{{Utilization:{used}, Score:{score}}}"));
        go_slice(POINT, Some(points))
    }

    /// Formats the args of a QueueSort plugin, which have no type.
    pub(super) fn args(self, args: &PluginArgs) -> String {
        let value = args.encode();
        if self.is_json {
            return value.to_string();
        }
        if value.is_null() {
            return quoted("null");
        }
        let bytes: Vec<String> = value.to_string().bytes().map(|byte| format!("{byte:#x}")).collect();
        format!(
            "runtime.Unknown{{TypeMeta:runtime.TypeMeta{{APIVersion:\"\", Kind:\"\"}}, Raw:[]uint8{{{}}}, \
             ContentEncoding:\"\", ContentType:\"application/json\"}}",
            bytes.join(", ")
        )
    }

    /// Adapts an error of the label and selector rules, which are shared with objects and have the newest wording.
    pub(super) fn adapt(self, error: &mut FieldError) {
        if !self.names_label_keys {
            error.detail = error.detail.replace("a valid label key must", "a qualified name must");
            if let Some(limit) = error.detail.strip_suffix(" bytes") {
                error.detail = format!("{limit} characters");
            }
        }
        if self.is_json {
            return;
        }
        let list = error.value.as_deref().map(serde_json::from_str::<Option<Vec<String>>>);
        if let Some(Ok(items)) = list {
            error.value = Some(go_slice("string", items.as_ref().map(|it| it.iter().map(|it| quoted(it)))));
        }
    }
}

/// Formats a slice in Go syntax. `None` is a nil slice.
fn go_slice(item_type: &str, items: Option<impl Iterator<Item = String>>) -> String {
    match items {
        Some(items) => format!("[]{item_type}{{{}}}", items.collect::<Vec<_>>().join(", ")),
        None => format!("[]{item_type}(nil)"),
    }
}
