//! The disruption controller, which maintains PodDisruptionBudget status.
//!
//! Follows `pkg/controller/disruption/disruption.go`. An allowed eviction is executed immediately, so
//! `disruptedPods` is kept only until the next sync. Expected scales come from the sandbox's workloads. As
//! upstream, a budget that needs the scale of a missing owner allows no disruptions.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::{IntOrString, Pod, PodDisruptionBudget, PodDisruptionBudgetStatus};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{NamespacedName, Object, Str, Uid};

use super::pods::changed_pod;
use super::settings::ControllerKind;
use crate::controllers::context::{Controller, ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::pod_replacement::is_controlled_by;
use crate::store::SandboxApi;
use crate::store::eviction::{budgets_of, counts_as_ready, covered_pods};

const NAME: &str = "disruption-controller";

/// The reason why a budget's expected number of pods is unknown.
#[derive(Debug, thiserror::Error)]
enum ExpectedPodsError {
    #[error("{0} is neither a number nor a percentage")]
    InvalidField(&'static str),
    #[error("found no controllers for pod {0:?}")]
    NoController(Str),
}

#[derive(Clone, Debug, Default)]
pub(super) struct DisruptionController;

impl Controller for DisruptionController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        if let Some(pod) = changed_pod(event) {
            cx.queue.insert(covering_item(pod));
            if let WatchEvent::Modified { old: Object::Pod(old), .. } = event {
                cx.queue.insert(covering_item(old));
            }
        } else if let Object::PodDisruptionBudget(budget) = event.object() {
            cx.queue.insert(Item::Budget(budget.metadata.key()));
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            Item::Owner(key) => cx.queue.extend(cx.api.objects().pods.get(key).map(|pod| covering_item(pod))),
            Item::CoveringBudgets(namespace, labels) => {
                let budgets = cx.api.objects().pod_disruption_budgets.covering(namespace, labels);
                cx.queue.extend(budgets.iter().map(|it| Item::Budget(it.metadata.key())));
            }
            Item::Budget(key) => sync(cx, key),
            _ => {}
        }
    }
}

/// Maintains the status of the budgets that were written without one, unless the disruption controller maintains all.
///
/// The scheduler reads only the status, and an empty one allows no disruption.
///
/// Computing a status reads every pod of the budget. A binding changes only the number of healthy pods, so it adjusts the
/// last result instead.
#[derive(Clone, Debug, Default)]
pub(in crate::controllers) struct NewBudgetController {
    /// The status of each budget, or `None` if it has to be computed again.
    budgets: BTreeMap<NamespacedName, Option<PodDisruptionBudgetStatus>>,
}

impl Controller for NewBudgetController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        match event.object() {
            Object::PodDisruptionBudget(budget) => self.observe_budget(cx, event, budget),
            Object::Pod(_) if !self.budgets.is_empty() => self.observe_pod(cx, event),
            _ => {}
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        let Item::Budget(key) = item else { return };
        let Some(known) = self.budgets.get_mut(key) else { return };
        let Some(old) = cx.api.objects().pod_disruption_budgets.get(key).cloned() else { return };
        if cx.has_manager && cx.settings.is_enabled(ControllerKind::Budgets) {
            *known = None;
            return;
        }

        let mut budget =
            PodDisruptionBudget { status: Default::default(), ..PodDisruptionBudget::clone(&old) };
        budget.status = known.clone().unwrap_or_else(|| estimated_status(cx, &budget));
        // The result includes the changes whose events are still to come, which must not be counted again.
        if !cx.api.has_pod_events() {
            *known = Some(budget.status.clone());
        }

        if budget.status != old.status {
            cx.api.write(budget.into());
        }
    }
}

impl NewBudgetController {
    /// Maintains the status of a budget from now on.
    pub fn adopt(&mut self, cx: &mut ControllerContext<'_>, key: NamespacedName) {
        self.budgets.insert(key.clone(), None);
        cx.queue.insert(Item::Budget(key));
    }

    /// Returns the budgets that it maintains.
    pub fn budgets(&self) -> impl Iterator<Item = &NamespacedName> {
        self.budgets.keys()
    }

    /// Starts or stops maintaining a budget's status after a watch event. An update of only the status is ignored,
    /// because every eviction causes one.
    fn observe_budget(
        &mut self,
        cx: &mut ControllerContext<'_>,
        event: &WatchEvent,
        budget: &PodDisruptionBudget,
    ) {
        let key = budget.metadata.key();
        let is_empty = budget.status == PodDisruptionBudgetStatus::default();

        match event {
            WatchEvent::Deleted(_) => _ = self.budgets.remove(&key),
            WatchEvent::Added(_) if is_empty => self.adopt(cx, key),
            WatchEvent::Modified { old: Object::PodDisruptionBudget(old), .. }
                if old.spec != budget.spec && (is_empty || self.budgets.contains_key(&key)) =>
            {
                self.adopt(cx, key);
            }
            _ => {}
        }
    }

    fn observe_pod(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        let Object::Pod(new) = event.object() else { return };
        let old = if let WatchEvent::Modified { old: Object::Pod(old), .. } = event { old } else { new };

        let is_same_member = matches!(event, WatchEvent::Modified { .. })
            && old.metadata.labels == new.metadata.labels
            && old.metadata.owner_references == new.metadata.owner_references;
        let change = i32::from(is_healthy(cx.api, new)) - i32::from(is_healthy(cx.api, old));

        // An eviction has reduced the stored status, whether or not its pod was healthy.
        if is_same_member && change == 0 && old.is_terminating() == new.is_terminating() {
            return;
        }

        let members = if is_same_member { &[new][..] } else { &[old, new] };
        for budget in members.iter().flat_map(|pod| budgets_of(cx.api, pod)) {
            let key = budget.metadata.key();
            let Some(known) = self.budgets.get_mut(&key) else { continue };
            match known {
                Some(status) if is_same_member && status.expected_pods > 0 => {
                    status.current_healthy += change;
                    status.disruptions_allowed = (status.current_healthy - status.desired_healthy).max(0);
                }
                _ => *known = None,
            }
            cx.queue.insert(Item::Budget(key));
        }
    }
}

fn covering_item(pod: &Pod) -> Item {
    Item::CoveringBudgets(pod.metadata.namespace.clone(), pod.metadata.labels.clone())
}

/// Returns the number of healthy pods that a budget covers.
pub(super) fn healthy_pods(api: &SandboxApi, budget: &PodDisruptionBudget) -> i32 {
    i32::try_from(covered(api, budget).filter(|pod| is_healthy(api, pod)).count()).unwrap_or(i32::MAX)
}

pub(super) fn is_healthy(api: &SandboxApi, pod: &Pod) -> bool {
    !pod.is_terminating() && counts_as_ready(api, pod)
}

/// Returns a budget's status. If it is empty, computes one with the existing pods as the expected pods.
pub fn effective_budget_status(api: &SandboxApi, budget: &PodDisruptionBudget) -> PodDisruptionBudgetStatus {
    if budget.status != PodDisruptionBudgetStatus::default() {
        return budget.status.clone();
    }

    let expected = covered(api, budget).filter(|pod| !pod.is_terminal()).count();
    let expected = i32::try_from(expected).unwrap_or(i32::MAX);
    let healthy = healthy_pods(api, budget);
    let desired = match (&budget.spec.min_available, &budget.spec.max_unavailable) {
        (Some(min_available), _) => min_available.scaled(expected, true),
        (None, Some(max_unavailable)) => {
            max_unavailable.scaled(expected, true).map(|max_unavailable| (expected - max_unavailable).max(0))
        }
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
pub(super) fn covered<'a>(
    api: &'a SandboxApi,
    budget: &PodDisruptionBudget,
) -> std::vec::IntoIter<&'a Arc<Pod>> {
    covered_pods(api.objects(), budget).into_iter()
}

/// Recomputes the status of every budget, if the controller is enabled.
pub(crate) fn sync_all(cx: &mut ControllerContext<'_>) {
    let keys: Vec<NamespacedName> = cx.api.objects().pod_disruption_budgets.keys().cloned().collect();
    keys.iter().for_each(|key| sync(cx, key));
}

/// Recomputes and writes a budget's status.
fn sync(cx: &mut ControllerContext<'_>, key: &NamespacedName) {
    if !cx.settings.is_enabled(ControllerKind::Budgets) {
        return;
    }
    let Some(old) = cx.api.objects().pod_disruption_budgets.get(key).cloned() else { return };

    let mut budget = PodDisruptionBudget::clone(&old);
    match computed_status(cx, &old) {
        Ok(status) => budget.status = status,
        Err(error) => {
            budget.status.disruptions_allowed = 0;
            let note = format!("Failed to calculate the number of expected pods: {error}");
            let event = EventMessage::warning("CalculateExpectedPodCountFailed", note);
            cx.log_event(NAME, "PodDisruptionBudget", key, event);
        }
    }

    if budget.status != old.status {
        cx.api.write(budget.into());
    }
}

/// Computes a budget's status from its spec, its pods and the scale of their controllers.
fn computed_status(
    cx: &ControllerContext<'_>,
    budget: &PodDisruptionBudget,
) -> Result<PodDisruptionBudgetStatus, ExpectedPodsError> {
    let pods: Vec<Arc<Pod>> = covered(cx.api, budget).filter(|pod| !pod.is_terminal()).cloned().collect();
    let (expected, desired) = expected(cx, budget, &pods)?;
    let healthy = healthy_pods(cx.api, budget);
    Ok(PodDisruptionBudgetStatus {
        disruptions_allowed: if expected > 0 { (healthy - desired).max(0) } else { 0 },
        current_healthy: healthy,
        desired_healthy: desired,
        expected_pods: expected,
        disrupted_pods: BTreeMap::new(),
    })
}

/// Returns the expected number of pods and the desired number of healthy pods.
fn expected(
    cx: &ControllerContext<'_>,
    budget: &PodDisruptionBudget,
    pods: &[Arc<Pod>],
) -> Result<(i32, i32), ExpectedPodsError> {
    let scaled = |value: &IntOrString, field| -> Result<_, ExpectedPodsError> {
        let expected = expected_scale(cx, pods)?;
        Ok((expected, value.scaled(expected, true).ok_or(ExpectedPodsError::InvalidField(field))?))
    };
    if let Some(max_unavailable) = &budget.spec.max_unavailable {
        let (expected, max_unavailable) = scaled(max_unavailable, "maxUnavailable")?;
        return Ok((expected, (expected - max_unavailable).max(0)));
    }

    match &budget.spec.min_available {
        None => Ok((0, 0)),
        Some(IntOrString::Int(min_available)) => {
            let expected = i32::try_from(pods.len()).unwrap_or(i32::MAX);
            Ok((expected, i32::try_from(*min_available).unwrap_or(i32::MAX)))
        }
        Some(min_available) => scaled(min_available, "minAvailable"),
    }
}

/// Returns the total scale of the pods' controllers. Pods without a controller are ignored.
fn expected_scale(cx: &ControllerContext<'_>, pods: &[Arc<Pod>]) -> Result<i32, ExpectedPodsError> {
    let mut scales: BTreeMap<Uid, i32> = BTreeMap::new();
    let siblings = pods.chunk_by(|a, b| a.metadata.owner_references == b.metadata.owner_references);
    for pod in siblings.filter_map(<[_]>::first).filter(|pod| pod.metadata.controller().is_some()) {
        let scale = cx.workloads.scale_of(pod);
        let (uid, scale) = scale.ok_or_else(|| ExpectedPodsError::NoController(pod.metadata.name.clone()))?;
        scales.insert(uid, scale);
    }
    Ok(scales.values().sum())
}

/// Computes a budget's status, also if the input lacks the scale of a controller.
pub(super) fn estimated_status(
    cx: &ControllerContext<'_>,
    budget: &PodDisruptionBudget,
) -> PodDisruptionBudgetStatus {
    computed_status(cx, budget).unwrap_or_else(|_| {
        // Any other controller may have a scale subresource that the input does not show.
        let has_no_scale =
            |pod: &Arc<Pod>| is_controlled_by(pod, "Job") || is_controlled_by(pod, "DaemonSet");
        if covered(cx.api, budget).any(has_no_scale) {
            PodDisruptionBudgetStatus::default()
        } else {
            effective_budget_status(cx.api, budget)
        }
    })
}
