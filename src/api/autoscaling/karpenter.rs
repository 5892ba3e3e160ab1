//! Karpenter's NodePool and NodeClaim, in `karpenter.sh/v1` and `v1beta1`. Source: <https://karpenter.sh/docs/concepts/>.

use serde::{Deserialize, Serialize};

use super::labels::NODE_POOL;
use super::node_group::{
    Autoscaler, Consolidation, Fault, NodeGroup, NodeGroupSpec, NodeGroupStatus, PoolRules,
};
use crate::objects::{Condition, Node, NodeSelectorRequirement, ObjectMeta, ResourceList, Taint, nullable};
use crate::{Quantity, Str};

/// The entry of limits and usage that counts nodes.
const NODES: &str = "nodes";

#[derive(Deserialize)]
pub(crate) struct NodePool {
    metadata: ObjectMeta,
    spec: PoolSpec,
    #[serde(default, deserialize_with = "nullable")]
    status: PoolStatus,
}

#[derive(Deserialize)]
struct PoolSpec {
    template: Template,
    #[serde(default, deserialize_with = "nullable")]
    limits: ResourceList,
    weight: Option<i32>,
    replicas: Option<u32>,
    #[serde(default, deserialize_with = "nullable")]
    disruption: Disruption,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Disruption {
    consolidation_policy: Option<String>,
    consolidate_after: Option<String>,
    #[serde(default, deserialize_with = "nullable")]
    budgets: Vec<Budget>,
}

#[derive(Deserialize)]
struct Budget {
    nodes: Option<String>,
    schedule: Option<String>,
    reasons: Option<Vec<String>>,
}

impl Disruption {
    fn consolidation(&self) -> Consolidation {
        let is_blocked = |reason: &str| {
            self.budgets
                .iter()
                .filter(|budget| {
                    budget.schedule.is_none() && matches!(budget.nodes.as_deref(), Some("0" | "0%"))
                })
                .any(|budget| {
                    budget.reasons.as_ref().is_none_or(|reasons| reasons.iter().any(|it| it == reason))
                })
        };

        let keeps_used_nodes =
            self.consolidation_policy.as_deref() == Some("WhenEmpty") || is_blocked("Underutilized");
        if self.consolidate_after.as_deref() == Some("Never") || keeps_used_nodes && is_blocked("Empty") {
            Consolidation::Never
        } else if keeps_used_nodes {
            Consolidation::WhenEmpty
        } else {
            Consolidation::WhenUnderutilized
        }
    }
}

#[derive(Deserialize)]
struct Template {
    #[serde(default, deserialize_with = "nullable")]
    metadata: ObjectMeta,
    spec: TemplateSpec,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TemplateSpec {
    /// The API requires it, and a dump that omits the rules of a pool lacks it.
    node_class_ref: ClassReference,
    #[serde(default, deserialize_with = "nullable")]
    requirements: Vec<Requirement>,
    #[serde(default, deserialize_with = "nullable")]
    taints: Vec<Taint>,
}

#[derive(Deserialize)]
struct ClassReference {
    name: Str,
    group: Option<Str>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Requirement {
    key: String,
    operator: String,
    #[serde(default, deserialize_with = "nullable")]
    values: Vec<String>,
    min_values: Option<usize>,
}

#[derive(Default, Deserialize)]
struct PoolStatus {
    #[serde(default, deserialize_with = "nullable")]
    resources: ResourceList,
    #[serde(default, deserialize_with = "nullable")]
    conditions: Vec<Condition>,
}

impl Requirement {
    fn is_valid(&self) -> bool {
        match (self.operator.as_str(), self.values.as_slice()) {
            ("Gt" | "Gte" | "Lt" | "Lte", [bound]) => bound.parse::<i64>().is_ok(),
            (operator, _) => matches!(operator, "In" | "NotIn" | "Exists" | "DoesNotExist"),
        }
    }
}

impl NodePool {
    /// Converts the pool. `expects_status` is false for a handwritten one, and in versions without conditions.
    pub(crate) fn into_group(self, expects_status: bool) -> NodeGroup {
        let fault = self.fault(expects_status);
        let consolidation = self.spec.disruption.consolidation();
        let Self { metadata, spec: PoolSpec { template, mut limits, weight, replicas, .. }, status } = self;
        let count = |nodes: Quantity| u32::try_from(nodes.value().max(0)).unwrap_or(u32::MAX);
        let max = limits.remove(NODES).map_or(u32::MAX, count);
        let mut usage = status.resources;
        let target_size = usage.remove(NODES).map_or(0, count);

        let mut node = Node::default();
        node.metadata.labels = template.metadata.labels;
        node.metadata.labels.insert(NODE_POOL.into(), metadata.name.clone());
        node.spec.taints = template.spec.taints;

        let ClassReference { name: node_class, group: provider } = template.spec.node_class_ref;
        let weight = weight.unwrap_or_default();
        let mut rules =
            PoolRules { limits, weight, node_class, provider, consolidation, ..PoolRules::default() };
        for Requirement { key, operator, values, min_values } in template.spec.requirements {
            rules.min_values.extend(min_values.filter(|n| *n > 1).map(|n| (key.as_str().into(), n)));
            rules.requirements.push(NodeSelectorRequirement { key, operator, values });
        }
        NodeGroup {
            metadata,
            autoscaler: Autoscaler::Karpenter,
            spec: NodeGroupSpec {
                min: replicas.unwrap_or_default(),
                max,
                template: node,
                rules,
                ..NodeGroupSpec::default()
            },
            status: NodeGroupStatus { fault, target_size, usage, ..NodeGroupStatus::default() },
        }
    }

    fn fault(&self, expects_status: bool) -> Option<Fault> {
        let conditions = &self.status.conditions;
        let unmet = |type_: &str| {
            conditions.iter().find(|it| it.type_ == type_ && it.status != "True").cloned().map(Box::new)
        };

        if let Some(index) = self.spec.template.spec.requirements.iter().position(|it| !it.is_valid()) {
            let field = format!("spec.template.spec.requirements[{index}]");
            Some(Fault::Invalid(format!("{field}: the operator is unknown, or needs one integer")))
        } else if self.metadata.deletion_timestamp.is_some() {
            Some(Fault::Deleted)
        } else if self.spec.replicas.is_some() {
            Some(Fault::Static)
        } else if conditions.is_empty() {
            expects_status.then_some(Fault::NoStatus)
        } else {
            // `Ready` only sums up the other two.
            let unready = ["ValidationSucceeded", "NodeClassReady", "Ready"].into_iter().find_map(unmet);
            let failing = unmet("NodeRegistrationHealthy").filter(|it| it.status == "False");
            unready.map(Fault::NotReady).or(failing.map(Fault::NodesFail))
        }
    }
}

/// Karpenter's request for one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeClaim {
    /// Once the instance is launched, the labels are those of its node.
    pub metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable")]
    status: ClaimStatus,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClaimStatus {
    node_name: Option<Str>,
    #[serde(default, deserialize_with = "nullable")]
    allocatable: ResourceList,
    #[serde(default, deserialize_with = "nullable")]
    conditions: Vec<Condition>,
}

impl NodeClaim {
    /// Returns a copy without annotations and without the messages of conditions, which can contain credentials.
    #[must_use]
    pub fn without_free_text(&self) -> Self {
        let mut copy = self.clone();
        copy.metadata.annotations.clear();
        for condition in &mut copy.status.conditions {
            condition.message.clear();
        }
        copy
    }

    /// Returns the name of its NodePool.
    pub fn pool(&self) -> Option<&Str> {
        self.metadata.labels.get(NODE_POOL)
    }

    /// Returns the name of its node, once that has registered.
    pub const fn node_name(&self) -> Option<&Str> {
        self.status.node_name.as_ref()
    }

    /// Returns the resources that Karpenter expects the node to have. They are empty until the launch.
    pub const fn allocatable(&self) -> &ResourceList {
        &self.status.allocatable
    }

    /// Returns the first of Launched, Registered and Initialized that is not true, or `None` if the node is in service.
    pub fn awaited_condition(&self) -> Option<Condition> {
        let stages = ["Launched", "Registered", "Initialized"].map(|type_| {
            let unset =
                || Condition { type_: type_.into(), status: "Unknown".into(), ..Condition::default() };
            self.status.conditions.iter().find(|it| it.type_ == type_).cloned().unwrap_or_else(unset)
        });
        let is_ready = self.status.conditions.iter().any(|it| it.type_ == "Ready" && it.status == "True");
        stages.into_iter().find(|it| it.status != "True" && !is_ready)
    }
}
