//! Evaluates the expectations of a scenario.

use std::collections::BTreeMap;

use schedscope_api::label::ZONE;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::Scheduler;

use super::plan::{Count, Expect, ExpectedPodState, PodFilter};
use crate::store::SandboxApi;

/// The difference between an expectation and the cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected {expected}, but {actual}")]
pub struct Mismatch {
    /// Description of the expected state.
    pub expected: String,
    /// Description of the actual state.
    pub actual: String,
}

pub(super) fn check(api: &SandboxApi, scheduler: &Scheduler, expect: &Expect) -> Result<(), Mismatch> {
    match expect {
        Expect::Pod { pod, state } => check_pod(api, scheduler, pod, state),
        Expect::Pods { filter, placed, pending, count, per_node } => {
            let pods: Vec<_> =
                api.objects().pods.values().filter(|pod| is_selected(api, pod, filter)).collect();

            let count_where = |predicate: &dyn Fn(&Pod) -> bool| {
                u64::try_from(pods.iter().filter(|pod| predicate(pod)).count()).unwrap_or(u64::MAX)
            };
            check_pod_count(filter, "on a node", *placed, count_where(&Pod::is_assigned))?;
            check_pod_count(filter, "pending", *pending, count_where(&|pod: &Pod| !pod.is_assigned()))?;
            check_pod_count(filter, "in total", *count, count_where(&|_: &Pod| true))?;

            let mut by_node: BTreeMap<&str, u64> = BTreeMap::new();
            for pod in pods.iter().filter(|pod| pod.is_assigned()) {
                *by_node.entry(&pod.spec.node_name).or_default() += 1;
            }
            let (node, max) =
                by_node.iter().max_by_key(|(_, n)| **n).map_or(("any node", 0), |(node, n)| (*node, *n));
            check_pod_count(filter, &format!("on {node}, the most on one node"), *per_node, max)
        }
        Expect::Totals { preempted, attempts, nodes } => {
            let counts = scheduler.counts();
            let n_nodes = u64::try_from(api.objects().nodes.len()).unwrap_or(u64::MAX);
            check_total("evicted pods", *preempted, counts.preempted)?;
            check_total("attempts", *attempts, counts.cycles)?;
            check_total("nodes", *nodes, n_nodes)
        }
    }
}

fn check_pod_count(
    filter: &PodFilter,
    subject: &str,
    expected: Option<Count>,
    n: u64,
) -> Result<(), Mismatch> {
    let Some(expected) = expected.filter(|expected| !expected.contains(n)) else { return Ok(()) };
    Err(Mismatch {
        expected: format!("{expected} of {} {subject}", describe(filter)),
        actual: format!("{n} are"),
    })
}

fn check_total(subject: &str, expected: Option<Count>, n: u64) -> Result<(), Mismatch> {
    let Some(expected) = expected.filter(|expected| !expected.contains(n)) else { return Ok(()) };
    Err(Mismatch { expected: format!("{expected} {subject}"), actual: n.to_string() })
}

pub(super) fn describe(filter: &PodFilter) -> String {
    let mut parts =
        vec![filter.pattern.as_deref().map_or("the pods".to_owned(), |pattern| format!("pods {pattern}"))];
    if !filter.labels.is_empty() {
        let pairs: Vec<String> = filter.labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
        parts.push(format!("with {}", pairs.join(",")));
    }
    parts.extend(filter.zone.iter().map(|zone| format!("in zone {zone}")));
    parts.extend(filter.node.iter().map(|node| format!("on node {node}")));
    parts.join(" ")
}

fn is_selected(api: &SandboxApi, pod: &Pod, filter: &PodFilter) -> bool {
    !pod.is_terminating()
        && filter.names(pod)
        && filter.node.as_ref().is_none_or(|node| pod.spec.node_name == *node)
        && filter.zone.as_ref().is_none_or(|zone| zone_of(api, &pod.spec.node_name).as_ref() == Some(zone))
}

fn label_of(api: &SandboxApi, node: &Str, key: &str) -> Option<Str> {
    api.objects().node(node)?.label(key).map(Str::from)
}

fn zone_of(api: &SandboxApi, node: &Str) -> Option<Str> {
    label_of(api, node, ZONE)
}

/// Parses the name in an expectation about one pod.
pub(super) fn pod_key(name: &str) -> NamespacedName {
    let (namespace, name) = name.split_once('/').unwrap_or(("default", name));
    NamespacedName::new(namespace, name)
}

fn check_pod(
    api: &SandboxApi,
    scheduler: &Scheduler,
    name: &Str,
    state: &ExpectedPodState,
) -> Result<(), Mismatch> {
    let key = pod_key(name);
    let pod = api.objects().pods.get(&key);

    // Another scheduler leaves its message only in the pod.
    let reported = pod.and_then(|pod| pod.condition("PodScheduled")).map(|it| it.message.as_str());
    let message = pod.and_then(|pod| scheduler.last_message(pod.uid())).map(|it| &**it);
    let message = message.or(reported).filter(|message| !message.is_empty());

    let actual = match pod {
        None => "it does not exist".to_owned(),
        Some(pod) if pod.is_assigned() => {
            let node = &pod.spec.node_name;
            match zone_of(api, node) {
                Some(zone) => format!("it is on {node}, in zone {zone}"),
                None => format!("it is on {node}"),
            }
        }
        Some(_) => match message {
            Some(message) => format!("it is pending: {message}"),
            None => "it is pending".to_owned(),
        },
    };

    let node = pod.map(|pod| &pod.spec.node_name).filter(|node| !node.is_empty());
    let (is_met, expected) = match state {
        ExpectedPodState::On(None) => (node.is_some(), "on a node".to_owned()),
        ExpectedPodState::On(Some(expected)) => (node == Some(expected), format!("on {expected}")),
        ExpectedPodState::InZone(zone) => {
            (node.is_some_and(|node| zone_of(api, node).as_ref() == Some(zone)), format!("in zone {zone}"))
        }
        ExpectedPodState::OnLabel(label, value) => (
            node.is_some_and(|node| label_of(api, node, label).as_ref() == Some(value)),
            format!("on a node with {label}={value}"),
        ),
        ExpectedPodState::Pending(reason) => {
            let has_reason = reason.is_empty() || message.is_some_and(|message| message.contains(&**reason));
            let cause = if reason.is_empty() { String::new() } else { format!(" because of {reason:?}") };
            (pod.is_some() && node.is_none() && has_reason, format!("pending{cause}"))
        }
        ExpectedPodState::Absent => (pod.is_none(), "gone".to_owned()),
    };

    if is_met { Ok(()) } else { Err(Mismatch { expected: format!("pod {key} {expected}"), actual }) }
}
