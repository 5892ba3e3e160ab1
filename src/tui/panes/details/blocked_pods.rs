//! Page sections on the pending pods that a node or plugin blocks, and on a node's preemptible pods.

use std::cmp::Reverse;

use schedscope_analysis::explain;
use schedscope_api::NamespacedName;
use schedscope_api::time::human_duration;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::view::View;

use super::latency;
use super::page::Page;
use crate::panes::{Cx, names};
use crate::theme::Role;

const N_PODS_NAMED: usize = 6;
const N_REASONS: usize = 12;
const N_EVICTABLE: usize = 15;

/// Adds the pending pods that were rejected on a node and the pods that could be preempted from it. If the
/// page already describes a `subject` pod, the victims of another pod are omitted.
pub(super) fn node(page: &mut Page, info: &NodeInfo, subject: Option<&NamespacedName>, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    let rejections = explain::node_rejections(view, info.name());
    page.heading("pending pods rejected here in their last attempt");
    if rejections.by_reason.is_empty() {
        let why = match (rejections.n_fit, rejections.n_unknown) {
            (0, 0) => String::from("No pod is pending."),
            (0, n) => {
                format!("None known: no result on this node for {}.", explain::counted(n, "pending pod"))
            }
            (fit, _) => format!("None; the node was feasible for {}.", explain::counted(fit, "pod")),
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
    if let Some((pod, priority)) = preemptor(view, info.name())
        && subject.is_none_or(|subject| *subject == pod)
    {
        evictable(page, info, view, &pod, priority);
    }
}

fn left_out(page: &mut Page, n: usize) {
    if n > 0 {
        page.text(format!("Too many pods are pending: {n} not checked."), Role::Warning);
    }
}

/// Returns the name and priority of the potential preemptor: the pod being scheduled, a pod nominated to the
/// node, or the highest-priority pending pod whose rejection on the node is not unresolvable.
fn preemptor(view: &View, node: &str) -> Option<(NamespacedName, i32)> {
    let in_cycle =
        view.cycle.as_ref().filter(|cycle| !cycle.outcome.is_final()).map(|cycle| &cycle.pod_info.pod);
    // activeQ can be very long and is sorted by priority, so its first pod is enough.
    let pending = view.unschedulable_pods.iter().chain(&view.backoff_q).chain(view.active_q.first());
    let mut pending: Vec<_> = pending.filter(|row| row.gated_by.is_none()).collect();
    pending
        .sort_by_cached_key(|row| Reverse((row.nominated_node.as_deref() == Some(node), row.pod.priority())));
    let pod = in_cycle.or_else(|| explain::first_resolvable(view, node, pending).map(|row| &row.pod))?;
    Some((pod.key(), pod.priority()))
}

fn evictable(page: &mut Page, info: &NodeInfo, view: &View, pod: &NamespacedName, priority: i32) {
    page.heading("possible preemption victims");
    let pods = explain::evictable(view, info, priority);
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
    let activity = explain::plugin_activity(view, plugin);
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
