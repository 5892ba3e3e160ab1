//! Page sections on the pending pods that a node or plugin blocks, and on a node's preemptible pods.

use schedscope_analysis::causes::{FunnelRow, Obstacle};
use schedscope_analysis::traces;
use schedscope_analysis::wording;
use schedscope_api::NamespacedName;
use schedscope_api::time::human_duration;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::plugins::names::{NODE_AFFINITY, NODE_NAME, NODE_UNSCHEDULABLE, TAINT_TOLERATION};
use schedscope_scheduler::view::View;

use super::page::Page;
use super::{attempt, input, latency};
use crate::action::Action;
use crate::panes::{Cx, names};
use crate::theme::Role;

const N_PODS_NAMED: usize = 6;
const N_REASONS: usize = 12;
const N_EVICTABLE: usize = 15;
/// The plugins whose verdict no eviction changes.
const UNAFFECTED_BY_PODS: [&str; 4] = [NODE_NAME, NODE_AFFINITY, TAINT_TOLERATION, NODE_UNSCHEDULABLE];

/// Adds what a node means for the selected pod: its result there, and the pods that it could preempt.
pub(super) fn selected_pod(page: &mut Page, info: &NodeInfo, cx: &Cx<'_>) {
    let Some(key) = cx.pod else { return };
    let view = &cx.view.scheduler;
    let cycle = view.cycle.as_ref().filter(|trace| trace.pod_key() == *key);
    let has_outcome = cycle.is_some_and(|trace| attempt::node_outcome(page, trace, info.name(), ""));

    let Some(pod) = view.pods.get(key).filter(|pod| !pod.is_assigned()) else { return };
    let Some(diagnosis) = input::diagnosis(pod, cx).filter(|it| it.causes.funnel.n_nodes > 0) else { return };
    let rejection =
        diagnosis.causes.funnel.rows.iter().find(|row| row.nodes.binary_search(info.name()).is_ok());

    if !has_outcome {
        page.heading(format!("{key} on {}", info.name()));
        match rejection {
            Some(row) => page.text(format!("Rejected by {}: {}.", row.plugin, row.reason), Role::Accent),
            None => page.text("The pod fits now.", Role::StatusSuccess),
        }
        page.text(format!("{} runs every plugin on this node.", cx.key(Action::Explain)), Role::Muted);
    }

    let is_occupied = |row: &FunnelRow| {
        !UNAFFECTED_BY_PODS.contains(&row.plugin)
            && !matches!(row.reason, Obstacle::TooSmall(_) | Obstacle::Lacks(_))
    };
    if rejection.is_some_and(is_occupied) {
        evictable(page, info, view, key, pod.priority());
    }
}

/// Adds the pending pods that were rejected on a node.
pub(super) fn node(page: &mut Page, info: &NodeInfo, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    let rejections = traces::node_rejections(view, info.name());
    if rejections.by_reason.is_empty() && rejections.n_left_out == 0 && cx.pod.is_some() {
        return;
    }

    page.heading("pending pods rejected here in their last attempt");
    if rejections.by_reason.is_empty() {
        let why = match (rejections.n_fit, rejections.n_unknown) {
            (0, 0) => String::from("No pod is pending."),
            (0, n) => {
                format!("None known: no result on this node for {}.", wording::counted(n, "pending pod"))
            }
            (fit, _) => format!("None; the node was feasible for {}.", wording::counted(fit, "pod")),
        };
        page.text(why, Role::Muted);
    } else {
        let all: usize = rejections.by_reason.iter().map(|(_, pods)| pods.len()).sum();
        for ((plugin, reason), pods) in rejections.by_reason.iter().take(N_REASONS) {
            page.count(pods.len(), all, format!("{reason} ({plugin})"), Role::Text);
            let named: Vec<String> = pods.iter().take(N_PODS_NAMED + 1).map(ToString::to_string).collect();
            let more = pods.len().saturating_sub(N_PODS_NAMED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let named: Vec<&str> = named.iter().take(N_PODS_NAMED).map(String::as_str).collect();
            page.note(format!("{}{more}", named.join(", ")), Role::Muted);
        }
        if rejections.n_unknown > 0 {
            page.text(format!("No result for {} more.", rejections.n_unknown), Role::Muted);
        }
    }

    left_out(page, rejections.n_left_out);
}

fn left_out(page: &mut Page, n: usize) {
    if n > 0 {
        page.text(format!("Too many pods are pending: {n} not checked."), Role::Warning);
    }
}

fn evictable(page: &mut Page, info: &NodeInfo, view: &View, pod: &NamespacedName, priority: i32) {
    page.heading("possible preemption victims");
    let pods = traces::evictable(view, info, priority);
    let priority = names::priority(priority);
    if pods.is_empty() {
        page.text(
            format!("None for {pod} (priority {priority}): no pod here has a lower priority."),
            Role::Muted,
        );
        return;
    }

    page.text(format!("For {pod}, priority {priority}, lowest priority first:"), Role::Text);
    for candidate in pods.iter().take(N_EVICTABLE) {
        let budgets: Vec<String> =
            candidate.budgets.iter().map(|(name, allowed)| format!("{name} allows {allowed} more")).collect();
        let budgets =
            if budgets.is_empty() { String::new() } else { format!(", PDB {}", budgets.join(", ")) };
        let terminating = if candidate.is_terminating { ", terminating" } else { "" };
        let role = if candidate.is_protected() { Role::Warning } else { Role::Text };
        let protected = if candidate.is_protected() { ", PROTECTED" } else { "" };
        let priority = names::priority(candidate.priority);
        page.text(format!("{}  prio {priority}{protected}{budgets}{terminating}", candidate.pod), role);
    }

    page.more(pods.len(), N_EVICTABLE);
}

/// Adds the pending pods that a plugin blocks, its registered events and its latest queueing hints.
pub(super) fn plugin(page: &mut Page, plugin: &str, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    let activity = traces::plugin_activity(view, plugin);

    page.heading(format!("blocked pending pods {}", activity.pods.len()));
    if activity.pods.is_empty() {
        page.text("None: this plugin has not rejected or delayed any pending pod.", Role::Muted);
    }
    let n_alone = activity.pods.iter().filter(|(_, is_alone)| *is_alone).count();
    if n_alone > 0 {
        page.text(format!("{n_alone} blocked by this plugin only."), Role::Text);
    }

    let pods: Vec<String> = activity.pods.iter().take(30).map(|(pod, _)| pod.to_string()).collect();
    if !pods.is_empty() {
        let more = activity.pods.len().saturating_sub(pods.len());
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        page.text(format!("{}{more}", pods.join(", ")), Role::Muted);
    }
    left_out(page, activity.n_left_out);

    if !activity.nodes.is_empty() {
        page.heading("nodes rejected in their last attempts (pod-node pairs)");
        let all = activity.nodes.iter().map(|(_, n)| n).sum();
        for (reason, n) in activity.nodes.iter().take(N_REASONS) {
            page.count(*n, all, reason.to_string(), Role::Text);
        }
    }

    page.heading("events that requeue its pods");
    if activity.events.is_empty() {
        page.text(
            "It has no registered events: only the periodic flush requeues a pod that it rejected.",
            Role::Muted,
        );
    }
    for (profile, events) in &activity.events {
        let events = if events.is_empty() { String::from("no events") } else { events.join(", ") };
        page.item(profile.to_string(), events);
    }

    if !activity.hints.is_empty() {
        page.heading("recent queueing hints");
        for (at, pod, hint) in &activity.hints {
            let ago = format!("{} ago", human_duration(view.now.saturating_since(*at)));
            page.item(ago, format!("{pod}: {hint}"));
        }
    }

    page.heading("latency");
    let Some(latency) = &cx.view.latency else {
        page.text(format!("{}.", latency::not_measured(cx)), Role::Muted);
        return;
    };

    let mut is_empty = true;
    for ((_, point), histogram) in latency.plugins.iter().filter(|((name, _), _)| name == plugin) {
        is_empty = false;
        page.item(*point, latency::latency_summary(histogram));
        latency::buckets(page, histogram);
    }
    if is_empty {
        page.text("The plugin has not run in a sampled attempt yet.", Role::Muted);
    }
}
