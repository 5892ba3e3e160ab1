//! The limits that follow from calling no webhook and evaluating no admission policy.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Kind;
use schedscope_api::inventory::Coverage;
use schedscope_api::objects::Pod;
use schedscope_api::webhooks::{PodRequest, PodWebhook};
use schedscope_sandbox::store::node_state::is_serving;

use super::{FinishedRun, Limit, policies};
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;
use crate::whatif::Blocker;

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    let inventory = run.start.inventory();
    if inventory.pod_webhooks.is_empty() && inventory.admission_policies.is_empty() {
        return Vec::new();
    }

    let created: BTreeMap<&WorkloadName, &Arc<Pod>> = run
        .started_pods()
        .filter(|(_, pod)| run.is_new(pod))
        .map(|(effect, pod)| (&effect.workload, pod))
        .collect();

    let mut limits = Vec::from_iter(webhooks(run).filter_map(|webhook| for_evictions(run, webhook)));
    limits.extend(
        webhooks(run).filter(|it| may_not_answer(run, it)).map(|it| Limit::WebhookEndpoints(it.name.clone())),
    );
    for (workload, pod) in created {
        limits.extend(policies::untried(run, workload, pod, last_admitted(run, workload).as_deref()));
        limits.extend(skipped_webhooks(run, workload, pod));
    }
    limits
}

fn webhooks(run: FinishedRun<'_>) -> impl Iterator<Item = &Arc<PodWebhook>> {
    run.start.inventory().pod_webhooks.values().flatten()
}

fn for_evictions(run: FinishedRun<'_>, webhook: &Arc<PodWebhook>) -> Option<Limit> {
    let drain = run.report.drain.as_ref()?;
    let objects = run.start.api().objects();

    let is_blocking =
        drain.blocked.iter().any(|it| it.blocker == Blocker::EvictionWebhook(Arc::clone(webhook)));
    if is_blocking || !drain.evicted.iter().any(|pod| webhook.intercepts(PodRequest::Eviction, pod, objects))
    {
        return None;
    }

    let own_pods = serving_pods(run, webhook);
    let is_evicted = |pod: &&Arc<Pod>| drain.evicted.iter().any(|it| it.uid() == pod.uid());
    if !webhook.fails_open && !own_pods.is_empty() && own_pods.iter().all(is_evicted) {
        return Some(Limit::EvictionWebhookRestarts(webhook.name.clone()));
    }

    if webhook.fails_open && own_pods.is_empty() && has_known_endpoints(run, webhook) {
        return None;
    }

    // A policy engine receives every request, and its rules are about the objects that are stored.
    (!webhook.is_for_all_resources).then(|| Limit::EvictionWebhook(webhook.name.clone()))
}

/// Whether a webhook has to admit a pod, and the simulation cannot see that it has none to answer.
fn may_not_answer(run: FinishedRun<'_>, webhook: &PodWebhook) -> bool {
    let Some(service) = webhook.service.as_ref().filter(|_| !webhook.fails_open) else { return false };
    let objects = run.end.api().objects();

    let may_be_down = match run.start.inventory().coverage(Kind::Service.as_str()) {
        Coverage::Forbidden | Coverage::Unavailable => true,
        coverage if *coverage == Coverage::Present || coverage.is_complete_in(&service.namespace) => false,
        _ => run.report.pods.iter().any(|it| it.pod.namespace == service.namespace),
    };
    let is_called = |pod: &Arc<Pod>| {
        webhook.intercepts(PodRequest::Binding, pod, objects)
            || run.is_new(pod) && webhook.intercepts(PodRequest::Creation, pod, objects)
    };
    may_be_down && run.placed_pods().any(is_called)
}

/// Returns the newest pod of a workload, or of its namespace if the workload has none.
fn last_admitted(run: FinishedRun<'_>, workload: &WorkloadName) -> Option<Arc<Pod>> {
    let mut pods = ClusterState::of(run.start).pods_of(workload);
    if pods.is_empty() {
        // No webhook and no policy can keep a static pod from running.
        let all = run.start.api().objects().pods_in(&workload.key.namespace);
        pods.extend(all.filter(|pod| !pod.is_static()).cloned());
    }
    pods.into_iter().max_by_key(|pod| pod.metadata.creation_timestamp)
}

/// Returns the mutating webhooks that the API server may skip for a new pod, because they have no ready pod just then.
fn skipped_webhooks(run: FinishedRun<'_>, workload: &WorkloadName, pod: &Pod) -> Vec<Limit> {
    let units = run.report.units();
    let loses_all_pods = |owner: &WorkloadName| {
        let unit = units.of(owner);
        run.report.workloads.iter().any(|it| it.workload == *unit && it.ready.drops_to_zero())
    };
    let is_interrupted = |webhook: &PodWebhook| {
        let own_pods = serving_pods(run, webhook);
        let mut owners = own_pods.iter().map(|it| ClusterState::of(run.start).replica_owner(it));
        !own_pods.is_empty() && owners.all(|owner| owner != *workload && loses_all_pods(&owner))
    };

    let optional = webhooks(run).filter(|it| it.is_mutating() && it.fails_open);
    optional
        .filter(|it| it.intercepts(PodRequest::Creation, pod, run.end.api().objects()) && is_interrupted(it))
        .map(|it| Limit::SkippedWebhook(it.name.clone(), workload.clone()))
        .collect()
}

/// Returns whether the input shows all that can answer for a webhook. Without a selector, a Service has other endpoints.
fn has_known_endpoints(run: FinishedRun<'_>, webhook: &PodWebhook) -> bool {
    webhook.service.as_ref().is_some_and(|key| {
        let is_listed = |kind| run.start.inventory().coverage(kind).is_complete_in(&key.namespace);
        let service = run.start.api().objects().services.get(key);
        is_listed("Service") && is_listed("Pod") && service.is_none_or(|it| !it.spec.selector.is_empty())
    })
}

/// Returns the pods that answer for a webhook before the change.
fn serving_pods<'a>(run: FinishedRun<'a>, webhook: &'a PodWebhook) -> Vec<&'a Arc<Pod>> {
    let objects = run.start.api().objects();
    let Some(service) = webhook.service.as_ref().and_then(|key| objects.services.get(key)) else {
        return Vec::new();
    };
    objects
        .pods_in(&service.metadata.namespace)
        .filter(|pod| service.selects(pod) && is_serving(objects, pod))
        .collect()
}
