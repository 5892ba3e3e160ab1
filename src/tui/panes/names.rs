//! Formats the names of plugins, objects and rejections.
//!
//! A plugin has its full name and one abbreviation, which is used only where the full name does not fit.

use ratatui::text::{Line, Span};

use schedscope_analysis::causes::reason_name;
use schedscope_api::NamespacedName;
use schedscope_api::Time;
use schedscope_api::objects::{Labels, PriorityClass, Taint};
use schedscope_api::time::format_age;
use schedscope_scheduler::framework::{Reason, Status};
use schedscope_scheduler::plugins::registry::in_tree_explainers;

use super::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// Returns a plugin's abbreviation, or the name of a plugin that has none.
pub fn short(plugin: &str) -> &str {
    in_tree_explainers().about(plugin).abbreviation.unwrap_or(plugin)
}

/// Returns whether a word is the abbreviation of the plugin's name, ignoring case.
pub(crate) fn is_short_for(word: &str, plugin: &str) -> bool {
    short(plugin).eq_ignore_ascii_case(word)
}

/// Returns a plugin's name if it fits in `columns`, and otherwise its abbreviation.
pub fn plugin(name: &str, columns: usize) -> &str {
    if text::width(name) <= columns { name } else { short(name) }
}

/// Joins plugin names to fit in `columns`. Names that do not fit are shown as a count.
pub fn plugins(names: &[&str], columns: usize) -> String {
    let joined = |n: usize| match names.len() - n {
        0 => names.join(", "),
        n_more => format!("{} +{n_more}", names[..n].join(", ")),
    };
    (1..=names.len()).rev().map(joined).find(|text| text::width(text) <= columns).unwrap_or_default()
}

/// Returns the labels of a pod, if it still exists.
pub(crate) fn pod_labels<'a>(key: &NamespacedName, cx: &Cx<'a>) -> Option<&'a Labels> {
    cx.view.scheduler.pods.get(key).map(|pod| &pod.metadata.labels)
}

/// Formats a pod's namespace and name.
pub fn pod(key: &NamespacedName, cx: &Cx<'_>) -> Line<'static> {
    let name_style = cx.theme.style(Role::Name);
    let namespace = Span::styled(format!("{}/", text::clean(&key.namespace)), cx.theme.style(Role::Muted));
    Line::from(vec![namespace, text::span(&key.name, name_style)])
}

/// Names a taint for a narrow column, without the prefix of its key. The result is not sanitized.
pub(crate) fn taint(taint: &Taint) -> String {
    let name = taint.key.rsplit('/').next().unwrap_or(&taint.key);
    if taint.value.is_empty() { format!("taint {name}") } else { format!("taint {name}={}", taint.value) }
}

/// Names the rejection for a taint. The result is not sanitized.
pub(crate) fn untolerated(untolerated: &Taint) -> String {
    format!("untolerated {}", taint(untolerated))
}

/// Names the reasons for which a plugin rejected a node. The result is not sanitized.
pub(crate) fn rejection(plugin: &str, status: &Status) -> String {
    let Some((first, others)) = status.reasons().split_first() else {
        return reason_name(plugin, &Reason::default());
    };

    // `Insufficient cpu, memory` is as clear as the full text and shorter.
    let others = others.iter().map(|reason| match reason.resource() {
        Some(resource) if first.resource().is_some() => resource.to_string(),
        _ => reason_name(plugin, reason),
    });
    let mut names: Vec<String> = [reason_name(plugin, first)].into_iter().chain(others).collect();
    names.dedup();
    names.join(", ")
}

/// Formats a priority in at most seven columns. The two system priority classes are shown by name.
pub fn priority(priority: i32) -> String {
    match priority {
        PriorityClass::NODE_CRITICAL => String::from("sysnode"),
        PriorityClass::CLUSTER_CRITICAL => String::from("sysclus"),
        -999_999..=9_999_999 => priority.to_string(),
        _ => format!("{}M", priority / 1_000_000),
    }
}

/// Returns how long ago something was, such as `5m ago`, or `None` within the same second.
pub(crate) fn ago(then: Time, now: Time) -> Option<String> {
    let age = now.saturating_since(then);
    (age.as_secs() > 0).then(|| format!("{} ago", format_age(age)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plugin_names_are_abbreviated_only_if_they_do_not_fit() {
        assert_eq!(plugin("NodeResourcesFit", 16), "NodeResourcesFit");
        assert_eq!(plugin("NodeUnschedulable", 16), "Unsch");
        assert_eq!(plugin("NodeOutOfTree", 4), "NodeOutOfTree");
        let three = ["NodeAffinity", "VolumeBinding", "VolumeZone"];
        assert_eq!(plugins(&three, 39), "NodeAffinity, VolumeBinding, VolumeZone");
        assert_eq!(plugins(&three, 38), "NodeAffinity, VolumeBinding +1");
    }

    #[test]
    fn priorities_fit_seven_columns() {
        for value in [0, 1000, -5, i32::MIN, i32::MAX, 9_999_999, -999_999, 2_000_000_000, 2_000_001_000] {
            assert!(priority(value).len() <= 7, "{value}");
        }
    }
}
