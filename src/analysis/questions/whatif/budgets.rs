//! Why a drain cannot remove a pod, and the PodDisruptionBudgets that preemption violates.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::conversion::api_group;
use schedscope_api::objects::{Pod, PodDisruptionBudget};
use schedscope_api::webhooks::PodWebhook;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::manager::disruption::effective_budget_status;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::store::eviction::{self, EvictionError, budgets_of, counts_as_ready, covers};
use schedscope_sandbox::workloads::Owner;

use crate::causes::WorkloadName;

/// A PodDisruptionBudget and the evicted pods that it covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BudgetViolation {
    /// Namespace and name of the budget.
    pub budget: NamespacedName,
    /// Number of disruptions allowed.
    pub allowed: i32,
    /// Evicted pods that the budget covers, sorted by name.
    pub evicted: Vec<NamespacedName>,
}

/// Why `kubectl drain` does not finish with a pod.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Blocker {
    /// The pod's budget refuses the eviction.
    Budget(BudgetRefusal),
    /// These budgets all select the pod, which the Eviction API does not support.
    MultipleBudgets(Vec<NamespacedName>),
    /// The kubelet of this node is unreachable, so the pod's deletion is never confirmed.
    NodeUnreachable {
        /// The node.
        node: Str,
        /// Whether the pod belongs to a StatefulSet, which replaces it only after its deletion.
        is_stateful: bool,
    },
    /// The pod is already terminating, and these finalizers prevent its deletion.
    Finalizers(Vec<Str>),
    /// This webhook for evictions fails closed, and has no ready pod.
    EvictionWebhook(Arc<PodWebhook>),
}

/// A budget that refuses an eviction for as long as nothing else changes.
#[derive(Clone, Debug, PartialEq)]
pub struct BudgetRefusal {
    /// The budget, with its status once the drain has stopped making progress.
    pub budget: Arc<PodDisruptionBudget>,
    /// Why it allows no disruption.
    pub shortage: BudgetShortage,
    /// The custom resource that owns the budget or the pod.
    pub operator: Option<WorkloadName>,
    /// Whether the pod has a volume claim, and its controller has no other pod that could take over.
    pub is_only_instance: bool,
}

/// Why a budget allows no disruption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BudgetShortage {
    /// The budget requires all of its pods.
    AllowsNone,
    /// An earlier eviction used the allowed disruptions, and that pod is not running again.
    ReplacementUnavailable,
    /// Other pods of the budget are not ready or do not exist.
    OtherPodsUnhealthy,
    /// The pod is not ready, and `unhealthyPodEvictionPolicy` does not allow its eviction.
    PodUnhealthy,
    /// The disruption controller cannot compute the status.
    NotComputed,
}

impl Blocker {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Budget(refusal) => match refusal.shortage {
                BudgetShortage::AllowsNone => "budget-allows-none",
                BudgetShortage::ReplacementUnavailable => "replacement-unavailable",
                BudgetShortage::OtherPodsUnhealthy => "other-pods-unhealthy",
                BudgetShortage::PodUnhealthy => "pod-unhealthy",
                BudgetShortage::NotComputed => "budget-not-computed",
            },
            _ => self.into(),
        }
    }

    /// Returns the budgets that are involved.
    pub fn budgets(&self) -> Vec<NamespacedName> {
        match self {
            Self::Budget(refusal) => vec![refusal.budget.metadata.key()],
            Self::MultipleBudgets(budgets) => budgets.clone(),
            Self::NodeUnreachable { .. } | Self::Finalizers(_) | Self::EvictionWebhook(_) => Vec::new(),
        }
    }

    /// Returns the refusal, if its budget allows no disruption even when all of its pods are healthy.
    pub(super) const fn permanent_refusal(&self) -> Option<&BudgetRefusal> {
        match self {
            Self::Budget(refusal @ BudgetRefusal { shortage: BudgetShortage::AllowsNone, .. }) => {
                Some(refusal)
            }
            _ => None,
        }
    }

    /// Whether an operator may lift the refusal when the node is cordoned.
    pub(super) fn may_yield_to_cordon(&self) -> bool {
        self.permanent_refusal().is_some_and(|refusal| refusal.operator.is_some())
    }

    /// Whether the drain is blocked wherever the replacements of other pods are scheduled.
    pub(crate) const fn is_independent_of_scheduling(&self) -> bool {
        !matches!(self, Self::Budget(BudgetRefusal { shortage: BudgetShortage::ReplacementUnavailable, .. }))
    }
}

/// Returns why the Eviction API refuses to evict a pod, if it does. `unavailable` are the pods that were evicted
/// and are not running again.
pub(super) fn refusal(sandbox: &Sandbox, pod: &Pod, unavailable: &[&Arc<Pod>]) -> Option<Blocker> {
    let api = sandbox.api();
    let error = eviction::check(api, pod).err()?;
    if let EvictionError::Webhook(Denial::WebhookUnavailable { webhook, .. }) = error {
        return (!pod.is_terminating()).then_some(Blocker::EvictionWebhook(webhook));
    }

    let budgets = budgets_of(api, pod);
    let &[budget] = budgets.as_slice() else {
        return Some(Blocker::MultipleBudgets(budgets.iter().map(|it| it.metadata.key()).collect()));
    };

    let status = &budget.status;
    let is_covered = covers(budget);
    let expected = if status.expected_pods > 0 { status.expected_pods } else { status.current_healthy };
    let shortage = if status.current_healthy > status.desired_healthy
        || status.expected_pods == 0 && status.desired_healthy == 0
    {
        BudgetShortage::NotComputed
    } else if !counts_as_ready(api, pod) {
        BudgetShortage::PodUnhealthy
    } else if status.desired_healthy >= expected {
        BudgetShortage::AllowsNone
    } else if unavailable.iter().any(|other| is_covered(other)) {
        BudgetShortage::ReplacementUnavailable
    } else {
        BudgetShortage::OtherPodsUnhealthy
    };

    Some(Blocker::Budget(BudgetRefusal {
        budget: Arc::clone(budget),
        shortage,
        operator: operator_of(sandbox, budget, pod),
        is_only_instance: is_only_instance(api, pod),
    }))
}

fn is_only_instance(api: &SandboxApi, pod: &Pod) -> bool {
    let mut others = api.objects().pods_in(&pod.metadata.namespace).filter(|it| it.uid() != pod.uid());
    pod.claim_names().next().is_some()
        && !others.any(|it| it.metadata.controller() == pod.metadata.controller())
}

/// A custom resource that is simulated as a workload, such as an Argo Rollout, only keeps replicas, and does not count.
fn operator_of(sandbox: &Sandbox, budget: &PodDisruptionBudget, pod: &Pod) -> Option<WorkloadName> {
    let top = match sandbox.workloads().owners(pod).pop() {
        Some(Owner::Unknown(reference)) => Some(reference),
        _ => None,
    };
    let mut owners = budget.metadata.owner_references.iter().chain(top);
    let owner = owners.find(|owner| api_group(&owner.api_version).contains('.'))?;
    let key = NamespacedName::new(pod.metadata.namespace.clone(), owner.name.as_str());
    Some(WorkloadName { kind: owner.kind.as_str().into(), key })
}

/// Returns the budgets that allow fewer disruptions than they have pods in `evicted`.
pub(super) fn violations(api: &SandboxApi, evicted: &[Arc<Pod>]) -> Vec<BudgetViolation> {
    let mut covered: BTreeMap<NamespacedName, (_, Vec<NamespacedName>)> = BTreeMap::new();
    for pod in evicted {
        for budget in budgets_of(api, pod) {
            covered.entry(budget.metadata.key()).or_insert((budget, Vec::new())).1.push(pod.key());
        }
    }
    let mut violated = Vec::new();
    for (key, (budget, mut names)) in covered {
        let allowed = effective_budget_status(api, budget).disruptions_allowed;
        if i32::try_from(names.len()).unwrap_or(i32::MAX) > allowed {
            names.sort();
            violated.push(BudgetViolation { budget: key, allowed, evicted: names });
        }
    }
    violated
}
