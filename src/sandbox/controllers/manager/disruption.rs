//! The disruption controller, which maintains PodDisruptionBudget status, and the eviction subresource.
//!
//! Follows `pkg/controller/disruption/disruption.go` and `pkg/registry/core/pod/storage/eviction.go`. An
//! allowed eviction is executed immediately, so `disruptedPods` is kept only until the next sync. Expected
//! scales come from the sandbox's workloads. As upstream, a budget that needs the scale of a missing owner
//! allows no disruptions.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::{Pod, PodDisruptionBudget, PodDisruptionBudgetStatus};
use schedscope_api::{Kind, NamespacedName, Uid};

use super::ControllerContext;
use super::pods::counts_as_ready;
use super::workloads::Workloads;
use crate::controllers::EventMessage;
use crate::store::SandboxApi;
use crate::store::eviction::covers;

const NAME: &str = "disruption-controller";

/// Returns the number of healthy pods that a budget covers.
pub(crate) fn healthy_pods(api: &SandboxApi, budget: &PodDisruptionBudget) -> i32 {
    let is_healthy = |pod: &&Arc<Pod>| !pod.is_terminating() && counts_as_ready(api, pod);
    i32::try_from(covered(api, budget).filter(is_healthy).count()).unwrap_or(i32::MAX)
}

/// Returns a budget's status. If it is empty, computes one with the existing pods as the expected pods.
pub fn counted_status(api: &SandboxApi, budget: &PodDisruptionBudget) -> PodDisruptionBudgetStatus {
    if budget.status != PodDisruptionBudgetStatus::default() {
        return budget.status.clone();
    }
    let expected = covered(api, budget).filter(|pod| !pod.is_terminal()).count();
    let expected = i32::try_from(expected).unwrap_or(i32::MAX);
    let healthy = healthy_pods(api, budget);
    let desired = match (&budget.spec.min_available, &budget.spec.max_unavailable) {
        (Some(least), _) => least.scaled(expected, true),
        (None, Some(away)) => away.scaled(expected, true).map(|away| (expected - away).max(0)),
        (None, None) => Some(expected),
    };
    PodDisruptionBudgetStatus {
        // A value that is neither a number nor a percentage allows no disruptions.
        disruptions_allowed: desired.map_or(0, |desired| (healthy - desired).max(0)),
        current_healthy: healthy,
        desired_healthy: desired.unwrap_or(expected),
        expected_pods: expected,
        disrupted_pods: BTreeMap::new(),
    }
}

/// Returns the pods that a budget covers.
fn covered<'a>(
    api: &'a SandboxApi,
    budget: &'a PodDisruptionBudget,
) -> impl Iterator<Item = &'a Arc<Pod>> + 'a {
    let first = NamespacedName::new(budget.metadata.namespace.clone(), "");
    let pods = api.objects().pods.range(first..);
    let pods = pods.take_while(|(key, _)| key.namespace == budget.metadata.namespace);
    let is_its = covers(budget);
    pods.map(|(_, pod)| pod).filter(move |pod| is_its(pod))
}

/// Recomputes and writes a budget's status.
pub(super) fn sync(cx: &mut ControllerContext<'_>, workloads: &Workloads, key: &NamespacedName) {
    let Some(old) = cx.api.objects().pod_disruption_budgets.get(key).cloned() else { return };
    let pods: Vec<Arc<Pod>> = covered(cx.api, &old).filter(|pod| !pod.is_terminal()).cloned().collect();
    let mut budget = PodDisruptionBudget::clone(&old);
    match expected(cx.api, workloads, &old, &pods) {
        Ok((expected, desired)) => {
            let healthy = healthy_pods(cx.api, &old);
            let allowed = if expected > 0 { (healthy - desired).max(0) } else { 0 };
            budget.status = PodDisruptionBudgetStatus {
                disruptions_allowed: allowed,
                current_healthy: healthy,
                desired_healthy: desired,
                expected_pods: expected,
                disrupted_pods: BTreeMap::new(),
            };
        }
        Err(error) => {
            budget.status.disruptions_allowed = 0;
            let note = format!("Failed to calculate the number of expected pods: {error}");
            cx.log_event(
                NAME,
                Kind::PodDisruptionBudget.as_str(),
                key,
                EventMessage::failed("CalculateExpectedPodCountFailed", note),
            );
        }
    }
    if budget.status != old.status {
        cx.api.write(budget.into());
    }
}

/// Returns the expected number of pods and the desired number of healthy pods.
fn expected(
    api: &SandboxApi,
    workloads: &Workloads,
    budget: &PodDisruptionBudget,
    pods: &[Arc<Pod>],
) -> Result<(i32, i32), String> {
    let scale = || expected_scale(api, workloads, pods);
    let wrong = |what: &str| format!("{what} is neither a number nor a percentage");
    if let Some(most) = &budget.spec.max_unavailable {
        let expected = scale()?;
        let most = most.scaled(expected, true).ok_or_else(|| wrong("maxUnavailable"))?;
        return Ok((expected, (expected - most).max(0)));
    }
    match &budget.spec.min_available {
        None => Ok((0, 0)),
        Some(schedscope_api::objects::IntOrString::Int(least)) => {
            let expected = i32::try_from(pods.len()).unwrap_or(i32::MAX);
            Ok((expected, i32::try_from(*least).unwrap_or(i32::MAX)))
        }
        Some(least) => {
            let expected = scale()?;
            Ok((expected, least.scaled(expected, true).ok_or_else(|| wrong("minAvailable"))?))
        }
    }
}

/// Returns the total scale of the pods' controllers. Pods without a controller are ignored.
fn expected_scale(api: &SandboxApi, workloads: &Workloads, pods: &[Arc<Pod>]) -> Result<i32, String> {
    let mut scales: BTreeMap<Uid, i32> = BTreeMap::new();
    for pod in pods {
        let Some(owner) = pod.metadata.controller() else { continue };
        let (uid, scale) = workloads
            .scale_of(api, &pod.metadata.namespace, owner)
            .ok_or_else(|| format!("found no controllers for pod {:?}", &*pod.metadata.name))?;
        scales.insert(uid, scale);
    }
    Ok(scales.values().sum())
}
