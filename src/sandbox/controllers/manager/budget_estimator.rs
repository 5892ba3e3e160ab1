//! Estimates the status of PodDisruptionBudgets where no disruption controller runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::inventory::is_bound_by_sandbox;
use schedscope_api::objects::{Pod, PodDisruptionBudget, PodDisruptionBudgetSpec, PodDisruptionBudgetStatus};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{BudgetTable, NamespacedName, Object, ObjectStore, PodTable};

use super::disruption::{covered, estimated_status, healthy_pods, is_healthy};
use crate::controllers::context::ControllerContext;
use crate::store::SandboxApi;
use crate::store::eviction::{budgets_of, covered_pods, covers};
use crate::store::node_state::has_lost_node;

/// Up to this many pods, a debug build checks that a refresh has left none of their budgets behind.
const MAX_RECHECKED: usize = 16;

/// Stands in for the disruption controller during a drain or a prediction in a sandbox without the optional controllers.
///
/// A budget starts from the status that it was loaded with, and its allowed disruptions follow the number of healthy pods.
#[derive(Clone, Debug, Default)]
pub(crate) struct BudgetEstimator {
    /// The objects that the reported statuses describe.
    loaded: ObjectStore,
    baselines: BTreeMap<NamespacedName, Baseline>,
    /// The pods at the last update.
    counted: PodTable,
    /// The budgets at the last update.
    seen: BudgetTable,
    /// The pods that have become healthy or unhealthy since the last update.
    changed: Vec<Arc<Pod>>,
    /// The budgets whose stored status may differ from their estimate. It is complete for those that cover a pod which
    /// a drain waits for.
    outdated: BTreeSet<NamespacedName>,
}

/// The state of a budget when it was loaded or last computed.
#[derive(Clone, Debug)]
struct Baseline {
    spec: PodDisruptionBudgetSpec,
    status: PodDisruptionBudgetStatus,
    /// The change in the number of healthy pods since `status` was computed.
    change: i32,
}

impl BudgetEstimator {
    pub(crate) fn new(loaded: &ObjectStore) -> Self {
        Self { loaded: loaded.clone(), ..Self::default() }
    }

    /// Makes the next update compute the budgets again whose expected pods an edit may have changed.
    pub(crate) fn forget_edited(&mut self, cx: &ControllerContext<'_>) {
        let budgets = &cx.api.objects().pod_disruption_budgets;
        self.baselines.retain(|key, _| budgets.get(key).is_some_and(|budget| !is_edited(cx, budget)));
    }

    /// Returns whether a watch event calls for an update. Preemption reads the budgets too, so they follow every pod.
    pub(crate) fn observe(&mut self, cx: &ControllerContext<'_>, event: &WatchEvent) -> bool {
        if let WatchEvent::Deleted(Object::PodDisruptionBudget(budget)) = event {
            self.baselines.remove(&budget.metadata.key());
        }

        let Object::Pod(pod) = event.object() else { return false };
        if cx.has_manager || cx.api.prediction.is_none() || cx.api.objects().pod_disruption_budgets.is_empty()
        {
            return false;
        }

        let is_changed = match event {
            WatchEvent::Modified { old: Object::Pod(old), .. } => {
                is_healthy(cx.api, old) != is_healthy(cx.api, pod)
            }
            _ => is_healthy(cx.api, pod),
        };
        self.changed.extend(is_changed.then(|| Arc::clone(pod)));
        is_changed
    }

    /// Recomputes the status of the budgets that cover any of `pods`, or a pod whose health has changed.
    pub(crate) fn update(&mut self, cx: &mut ControllerContext<'_>, pods: &[Arc<Pod>]) {
        self.count_changes(cx.api);
        let budgets = pods.iter().flat_map(|pod| budgets_of(cx.api, pod)).cloned().collect();
        self.write_estimates(cx, budgets);
    }

    /// Like [`Self::update`], for pods that it has had before. It skips their budgets for which nothing has changed.
    pub(crate) fn refresh(&mut self, cx: &mut ControllerContext<'_>, pods: &[Arc<Pod>]) {
        // Changes are only followed once there is a baseline.
        if self.baselines.is_empty() {
            return self.update(cx, pods);
        }
        self.count_changes(cx.api);

        let stored = &cx.api.objects().pod_disruption_budgets;
        let outdated = std::mem::take(&mut self.outdated);
        let mut budgets = Vec::from_iter(outdated.iter().filter_map(|key| stored.get(key).cloned()));
        budgets.retain(|budget| {
            let is_covered = covers(budget);
            pods.iter().any(|pod| is_covered(pod))
        });

        self.write_estimates(cx, budgets);
        debug_assert!(
            pods.len() > MAX_RECHECKED || pods.iter().all(|pod| self.is_current_for(cx.api, pod)),
            "a budget has drifted from its estimate"
        );
    }

    fn is_current_for(&self, api: &SandboxApi, pod: &Pod) -> bool {
        budgets_of(api, pod).into_iter().all(|budget| {
            let key = budget.metadata.key();
            let baseline = self.baselines.get(&key).filter(|it| it.spec == budget.spec);
            self.outdated.contains(&key) || baseline.is_some_and(|it| it.current_status() == budget.status)
        })
    }

    /// Writes the status of `budgets`, and of those that cover a pod whose health has changed.
    fn write_estimates(
        &mut self,
        cx: &mut ControllerContext<'_>,
        mut budgets: Vec<Arc<PodDisruptionBudget>>,
    ) {
        let changed = std::mem::take(&mut self.changed);
        if cx.api.objects().pod_disruption_budgets.is_empty() {
            return self.baselines.clear();
        }

        budgets.extend(changed.iter().flat_map(|pod| budgets_of(cx.api, pod)).cloned());
        let budgets = BTreeMap::from_iter(budgets.into_iter().map(|it| (it.metadata.key(), it)));
        for budget in budgets.into_values() {
            let baseline = self.baselines.get(&budget.metadata.key()).filter(|it| it.spec == budget.spec);
            let status = match baseline {
                Some(baseline) => baseline.current_status(),
                None => {
                    let baseline = self.first_baseline(cx, &budget);
                    let status = if baseline.change == 0 {
                        baseline.status.clone()
                    } else {
                        baseline.current_status()
                    };
                    self.baselines.insert(budget.metadata.key(), baseline);
                    self.outdated.insert(budget.metadata.key());
                    status
                }
            };
            if status != budget.status {
                cx.api.write(PodDisruptionBudget { status, ..Arc::unwrap_or_clone(budget) }.into());
            }
        }
    }

    fn first_baseline(&self, cx: &ControllerContext<'_>, budget: &PodDisruptionBudget) -> Baseline {
        let spec = budget.spec.clone();
        if budget.status == PodDisruptionBudgetStatus::default() || is_edited(cx, budget) {
            return Baseline { spec, status: estimated_status(cx, budget), change: 0 };
        }

        match self.loaded.pod_disruption_budgets.get(&budget.metadata.key()) {
            Some(loaded) if loaded.spec == spec && loaded.status != PodDisruptionBudgetStatus::default() => {
                let change = healthy_pods(cx.api, budget) - self.n_reported_healthy(cx.api, loaded);
                Baseline { spec, status: loaded.status.clone(), change }
            }
            _ => Baseline { spec, status: budget.status.clone(), change: 0 },
        }
    }

    /// Returns how many of the loaded pods the status of a loaded budget counts as healthy.
    fn n_reported_healthy(&self, api: &SandboxApi, budget: &PodDisruptionBudget) -> i32 {
        let mut n_healthy = 0;
        let mut n_from_cluster = 0;
        for pod in covered_pods(&self.loaded, budget) {
            if is_healthy(api, pod) {
                n_healthy += 1;
                n_from_cluster += i32::from(!is_bound_by_sandbox(pod));
            }
        }

        // A recorded sandbox may have bound pods without updating the status.
        budget.status.current_healthy.clamp(n_from_cluster, n_healthy)
    }

    fn count_changes(&mut self, api: &SandboxApi) {
        if api.objects().pod_disruption_budgets.is_empty() {
            return;
        }

        let earlier = std::mem::replace(&mut self.counted, api.objects().pods.clone());
        let seen = std::mem::replace(&mut self.seen, api.objects().pod_disruption_budgets.clone());
        if self.baselines.is_empty() {
            return;
        }

        self.outdated.extend(self.seen.written_since(&seen).cloned());
        for (pod, sign) in self.counted.changes_since(&earlier).flat_map(|it| [(it.old, -1), (it.new, 1)]) {
            let Some(pod) = pod.filter(|pod| pod.is_assigned() || is_healthy(api, pod)) else { continue };
            let change = if is_healthy(api, pod) { sign } else { 0 };
            for budget in budgets_of(api, pod) {
                self.baselines.entry(budget.metadata.key()).and_modify(|baseline| baseline.change += change);
                self.outdated.insert(budget.metadata.key());
            }
        }
    }
}

/// Whether an edit has outdated the status that the cluster reported.
fn is_edited(cx: &ControllerContext<'_>, budget: &PodDisruptionBudget) -> bool {
    covered(cx.api, budget).any(|pod| {
        has_lost_node(pod)
            || cx.workloads.controller_of(&pod.metadata).is_some_and(|owner| owner.is_simulated)
    })
}

impl Baseline {
    fn current_status(&self) -> PodDisruptionBudgetStatus {
        let change = self.change;
        let allowed = match self.status.disruptions_allowed {
            // The controller could not compute the expected pods, and more healthy pods do not change that.
            0 if self.status.expected_pods == 0 && self.status.desired_healthy == 0 => -change,
            // It allows nothing after it has failed to sync, and keeps the earlier counts.
            0 if self.status.current_healthy > self.status.desired_healthy
                && self.status.disrupted_pods.is_empty() =>
            {
                -change
            }
            // The budget may already be below its desired number of healthy pods.
            0 => (self.status.current_healthy - self.status.desired_healthy).min(0),
            allowed => allowed,
        };

        PodDisruptionBudgetStatus {
            disruptions_allowed: (allowed + change).max(0),
            current_healthy: self.status.current_healthy + change,
            disrupted_pods: BTreeMap::new(),
            ..self.status.clone()
        }
    }
}
