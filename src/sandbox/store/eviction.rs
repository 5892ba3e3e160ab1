//! The eviction subresource, which respects PodDisruptionBudgets.
//!
//! Follows `pkg/registry/core/pod/storage/eviction.go`. An allowed eviction is executed immediately.

use std::sync::Arc;

use schedscope_api::SelectsPods as _;
use schedscope_api::objects::{Pod, PodDisruptionBudget, PodReadiness};
use schedscope_api::webhooks::PodRequest;
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str, Time};

use super::api::{SandboxApi, pod_condition};
use super::denial::Denial;

/// The reason why an eviction was rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EvictionError {
    /// The pod does not exist.
    #[error("pods {0:?} not found")]
    NotFound(Str),
    /// A budget currently allows no disruptions (`429 TooManyRequests`).
    #[error(
        "Cannot evict pod as it would violate the pod's disruption budget. The disruption budget {budget} needs \
         {desired} healthy pods and has {healthy} currently"
    )]
    Budget {
        /// Name of the budget.
        budget: Str,
        /// Required number of healthy pods.
        desired: i32,
        /// Current number of healthy pods.
        healthy: i32,
    },
    /// More than one budget covers the pod.
    #[error(
        "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."
    )]
    MultipleBudgets,
    /// A webhook that has to allow the eviction cannot answer.
    #[error("Internal error occurred: {0}")]
    Webhook(Denial),
}

impl EvictionError {
    /// Returns the cause of the rejection as one sentence.
    pub fn cause(&self) -> String {
        match self {
            Self::Budget { budget, desired, healthy } => format!(
                "The disruption budget {budget} needs {desired} healthy pods and has {healthy} currently"
            ),
            Self::NotFound(_) | Self::MultipleBudgets | Self::Webhook(_) => self.to_string(),
        }
    }
}

/// Evicts a pod like the eviction subresource, with an optional grace period in seconds.
///
/// # Errors
/// Returns an error if the pod does not exist or its budgets or webhooks do not allow the eviction.
pub fn evict(
    api: &mut SandboxApi,
    key: &NamespacedName,
    grace_seconds: Option<u64>,
    now: Time,
) -> Result<(), EvictionError> {
    let not_found = || EvictionError::NotFound(key.name.clone());
    let pod = api.objects().pods.get(key).cloned().ok_or_else(not_found)?;

    if let Some(budget) = budget_for_eviction(api, &pod)? {
        let mut budget = PodDisruptionBudget::clone(&budget);
        budget.status.disruptions_allowed -= 1;
        let time = serde_json::Value::from(now.truncate_to_second().to_rfc3339());
        budget.status.disrupted_pods.insert(pod.metadata.name.to_string(), time);
        api.write(budget.into());
    }

    if !pod.is_terminating() {
        let condition =
            pod_condition("DisruptionTarget", "True", "EvictionByEvictionAPI", "Eviction API: evicting");
        api.patch_pod_status(key, pod.uid(), Some(condition), None, now).map_err(|_| not_found())?;
    }

    let deleted = match grace_seconds {
        Some(seconds) => api.delete_pod_within(key, Duration::from_secs(seconds), now),
        None => api.delete_pod(key, now),
    };
    deleted.map_err(|_| not_found())
}

/// Checks whether the pod can be evicted now.
///
/// # Errors
/// Returns the error with which the eviction would fail.
pub fn check(api: &SandboxApi, pod: &Pod) -> Result<(), EvictionError> {
    budget_for_eviction(api, pod).map(drop)
}

/// Whether the pod can be evicted without checking budgets.
fn ignores_budgets(api: &SandboxApi, pod: &Pod) -> bool {
    // Without kubelets a bound pod stays Pending, so it counts against the budget unless it is reported as not ready.
    let is_pending = pod.status.phase == "Pending" && (api.has_kubelets() || !counts_as_ready(api, pod));
    is_pending || pod.is_terminal() || pod.is_terminating()
}

/// Returns the budget that an eviction decrements, if any (`checkAndDecrement`).
fn budget_for_eviction(
    api: &SandboxApi,
    pod: &Pod,
) -> Result<Option<Arc<PodDisruptionBudget>>, EvictionError> {
    api.check_webhooks(PodRequest::Eviction, pod).map_err(EvictionError::Webhook)?;
    if ignores_budgets(api, pod) {
        return Ok(None);
    }

    let budgets = budgets_of(api, pod);
    let budget = match budgets.as_slice() {
        [] => return Ok(None),
        [budget] => budget,
        _ => return Err(EvictionError::MultipleBudgets),
    };

    let status = &budget.status;
    let is_healthy = status.current_healthy >= status.desired_healthy && status.desired_healthy > 0;
    let always = budget.spec.unhealthy_pod_eviction_policy.as_deref() == Some("AlwaysAllow");
    if !counts_as_ready(api, pod) && (always || is_healthy) {
        return Ok(None);
    }

    if status.disruptions_allowed <= 0 {
        return Err(EvictionError::Budget {
            budget: budget.metadata.name.clone(),
            desired: status.desired_healthy,
            healthy: status.current_healthy,
        });
    }
    Ok(Some(Arc::clone(budget)))
}

/// Returns a predicate for the pods that a budget covers. A missing selector matches none; an empty one
/// matches the whole namespace.
pub fn covers(budget: &PodDisruptionBudget) -> impl Fn(&Pod) -> bool + '_ {
    let selector = budget.selector();
    move |pod| pod.metadata.namespace == budget.metadata.namespace && selector.matches(&pod.metadata.labels)
}

/// Returns the budgets that cover a pod, sorted by name.
pub fn budgets_of<'a>(api: &'a SandboxApi, pod: &Pod) -> Vec<&'a Arc<PodDisruptionBudget>> {
    api.objects().pod_disruption_budgets.covering(&pod.metadata.namespace, &pod.metadata.labels)
}

/// Returns the pods that a budget covers, sorted by name.
pub fn covered_pods<'a>(objects: &'a ObjectStore, budget: &PodDisruptionBudget) -> Vec<&'a Arc<Pod>> {
    objects.pods.matching(&budget.metadata.namespace, &budget.selector())
}

/// Whether the pod's Ready condition is true. A running pod without one, from a manifest that omits it,
/// counts as ready.
pub(crate) fn is_ready(pod: &Pod) -> bool {
    match pod.readiness() {
        PodReadiness::Ready => true,
        PodReadiness::NotReady => false,
        PodReadiness::Unreported => pod.status.phase == "Running",
    }
}

/// Whether the pod counts as ready. Without kubelets, a bound pod does unless it has a Ready condition that
/// is not true.
pub fn counts_as_ready(api: &SandboxApi, pod: &Pod) -> bool {
    if api.has_kubelets() {
        is_ready(pod)
    } else {
        pod.is_assigned() && pod.readiness() != PodReadiness::NotReady
    }
}
