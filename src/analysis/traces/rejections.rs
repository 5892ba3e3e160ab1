//! Aggregates the rejections in the last attempts of pending pods, by node and by plugin.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::pod_log::{NodeVerdicts, VerdictClass};
use schedscope_scheduler::view::{QueueRow, View};
use schedscope_scheduler::{HintResult, QueueMove};

use super::registered_events::by_resource;

const N_PODS: usize = 2_000;

/// The pending pods that a node was rejected for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeRejections {
    /// The pods grouped by plugin and reason, largest group first.
    pub by_reason: Vec<((Str, Str), Vec<NamespacedName>)>,
    /// Number of pending pods for which the node was feasible.
    pub n_fit: usize,
    /// Number of pending pods without a verdict: not tried yet, rejected before Filter, or the node was not
    /// evaluated.
    pub n_unknown: usize,
    /// Number of pending pods skipped because of the limit.
    pub n_left_out: usize,
}

fn pending(view: &View) -> impl Iterator<Item = &QueueRow> {
    // Pods with attempts have verdicts, so they come first in case the limit applies.
    let all = || view.unschedulable_pods.iter().chain(&view.backoff_q).chain(&view.active_q);
    all().filter(|row| row.attempts > 0).chain(all().filter(|row| row.attempts == 0))
}

fn last_verdicts<'v>(view: &'v View, row: &QueueRow) -> Option<&'v NodeVerdicts> {
    view.pod_logs.get(&row.pod.key())?.attempts.back()?.verdicts.as_ref()
}

/// Returns a function that looks up the node's verdict in a pod's last attempt.
fn last_verdict_on<'v>(view: &'v View, node: &str) -> impl FnMut(&QueueRow) -> Option<&'v VerdictClass> {
    // Most attempts share their node list, so search for the node only when the list changes.
    let mut cached: Option<(&Arc<[Str]>, Option<usize>)> = None;
    move |row| {
        let verdicts = last_verdicts(view, row)?;
        cached.take_if(|(nodes, _)| !Arc::ptr_eq(nodes, &verdicts.nodes));
        let find = || (&verdicts.nodes, verdicts.nodes.iter().position(|name| **name == *node));
        verdicts.at(cached.get_or_insert_with(find).1?)
    }
}

/// Aggregates a node's verdicts in the last attempts of pending pods.
pub fn node_rejections(view: &View, node: &str) -> NodeRejections {
    let mut rejections = NodeRejections::default();
    let mut by_reason: BTreeMap<(Str, Str), Vec<NamespacedName>> = BTreeMap::new();
    let mut verdict = last_verdict_on(view, node);

    for row in pending(view).take(N_PODS) {
        match verdict(row) {
            Some(VerdictClass::Feasible) => rejections.n_fit += 1,
            Some(VerdictClass::Rejected { plugin, reason }) => {
                by_reason.entry((plugin.clone(), reason.clone())).or_default().push(row.pod.key());
            }
            Some(VerdictClass::Excluded) => {
                by_reason.entry(("PreFilter".into(), "excluded".into())).or_default().push(row.pod.key());
            }
            Some(
                VerdictClass::Failed(_)
                | VerdictClass::OutsidePlacement
                | VerdictClass::NotEvaluated
                | VerdictClass::Other,
            )
            | None => rejections.n_unknown += 1,
        }
    }

    rejections.n_left_out = pending(view).count().saturating_sub(N_PODS);
    rejections.by_reason = by_reason.into_iter().collect();
    rejections.by_reason.sort_by(|(a, x), (b, y)| y.len().cmp(&x.len()).then_with(|| a.cmp(b)));
    rejections
}

/// The pods that a plugin currently blocks, and its queueing activity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PluginActivity {
    /// The pods that the plugin gates or rejected in their last attempt, each with whether it is the only
    /// blocker. Those come first.
    pub pods: Vec<(NamespacedName, bool)>,
    /// Number of nodes rejected in the last attempts of pending pods, by reason. A node counts once per pod.
    pub nodes: Vec<(Str, usize)>,
    /// The plugin's registered events, by profile.
    pub events: Vec<(Str, Vec<String>)>,
    /// The plugin's latest queueing hints, newest first: time, pod, and the event with its hint.
    pub hints: Vec<(schedscope_api::Time, NamespacedName, String)>,
    /// Number of pending pods skipped because of the limit.
    pub n_left_out: usize,
}

const N_HINTS: usize = 8;

/// Summarizes which pending pods a plugin currently blocks.
pub fn plugin_activity(view: &View, plugin: &str) -> PluginActivity {
    let mut activity = PluginActivity::default();
    let mut nodes: BTreeMap<Str, usize> = BTreeMap::new();
    let is_plugin = |name: &Str| **name == *plugin;

    for row in pending(view).take(N_PODS) {
        let rejects = row.unschedulable_plugins.iter().chain(&row.pending_plugins).any(is_plugin);
        let gates = row.gated_by.as_ref().is_some_and(is_plugin);
        if rejects || gates {
            let is_alone = row.unschedulable_plugins.len() + row.pending_plugins.len() <= 1;
            activity.pods.push((row.pod.key(), is_alone));
        }
        if rejects && let Some(verdicts) = last_verdicts(view, row) {
            for (class, n) in verdicts.counts() {
                if let VerdictClass::Rejected { plugin, reason } = class
                    && is_plugin(plugin)
                {
                    *nodes.entry(reason.clone()).or_default() += n;
                }
            }
        }
    }

    activity.n_left_out = pending(view).count().saturating_sub(N_PODS);
    activity.pods.sort_by_key(|(_, is_alone)| !is_alone);
    activity.nodes = nodes.into_iter().collect();
    activity.nodes.sort_by_key(|(_, n)| std::cmp::Reverse(*n));

    for (profile, plugins) in view.listeners.iter() {
        activity.events.extend(plugins.get(plugin).map(|events| (profile.clone(), by_resource(events))));
    }

    activity.hints = view
        .moves
        .iter()
        .rev()
        .filter_map(|line| {
            let QueueMove::HintsEvaluated { event, object, answers, pod, .. } = &line.entry else {
                return None;
            };
            let hint = answers.iter().find(|hint| hint.plugin == plugin)?;

            let result = match &hint.result {
                HintResult::Skip => "Skip".to_owned(),
                HintResult::Queue => "Queue".to_owned(),
                HintResult::Error(error) => format!("Queue ({error})"),
            };
            let object = object.as_ref().map(|object| format!(" {object}")).unwrap_or_default();
            Some((line.at, pod.clone(), format!("{}{object}: {result}", event.label())))
        })
        .take(N_HINTS)
        .collect();
    activity
}
