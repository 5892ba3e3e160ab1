//! Namespaces, priority classes and disruption budgets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::meta::{LabelSelector, ObjectMeta, is_zero};

api_types! {
    /// A namespace; the scheduler reads its labels.
    pub struct Namespace {
        pub metadata: ObjectMeta,
    }

    /// A priority class. Only admission reads it: a scheduler sees `spec.priority` of the pod.
    pub struct PriorityClass {
        pub metadata: ObjectMeta,
        pub value: i32,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        pub global_default: bool,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub preemption_policy: Option<String>,
    }

    /// A disruption budget. The scheduler reads the selector and the status that the disruption controller wrote.
    pub struct PodDisruptionBudget {
        pub metadata: ObjectMeta,
        pub spec: PodDisruptionBudgetSpec,
        pub status: PodDisruptionBudgetStatus,
    }

    /// The pods that a budget covers, and how many of them must stay available.
    pub struct PodDisruptionBudgetSpec {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub selector: Option<LabelSelector>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub min_available: Option<IntOrString>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub max_unavailable: Option<IntOrString>,
        /// The eviction policy for pods that are not ready: `AlwaysAllow` or `IfHealthyBudget`. Only evictions
        /// read it.
        #[serde(skip_serializing_if = "Option::is_none")]
        pub unhealthy_pod_eviction_policy: Option<String>,
    }

    /// The counts that the disruption controller computes. Preemption reads these, not the limits in `spec`.
    pub struct PodDisruptionBudgetStatus {
        pub disruptions_allowed: i32,
        #[serde(skip_serializing_if = "is_zero")]
        pub current_healthy: i32,
        #[serde(skip_serializing_if = "is_zero")]
        pub desired_healthy: i32,
        #[serde(skip_serializing_if = "is_zero")]
        pub expected_pods: i32,
        /// Pods whose eviction was granted, by name, with the time of the eviction.
        #[serde(skip_serializing_if = "BTreeMap::is_empty")]
        pub disrupted_pods: BTreeMap<String, serde_json::Value>,
    }
}

impl PriorityClass {
    /// The highest value that a user-defined class can have.
    pub const MAX_USER_DEFINED: i32 = 1_000_000_000;
    /// The value of `system-cluster-critical`. A pod with at least this priority is a critical pod.
    pub const CLUSTER_CRITICAL: i32 = 2_000_000_000;
    /// The value of `system-node-critical`.
    pub const NODE_CRITICAL: i32 = 2_000_001_000;
    /// The names and values of the classes that every cluster has.
    pub const BUILT_IN: [(&str, i32); 2] =
        [("system-cluster-critical", Self::CLUSTER_CRITICAL), ("system-node-critical", Self::NODE_CRITICAL)];

    /// Returns the value of the built-in class with this name.
    pub fn built_in_value(name: &str) -> Option<i32> {
        Self::BUILT_IN.iter().find(|(built_in, _)| *built_in == name).map(|(_, value)| *value)
    }
}

/// An integer or a percentage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum IntOrString {
    /// An integer.
    Int(i64),
    /// A string such as `50%`.
    String(String),
}

impl IntOrString {
    /// Returns the integer, or the percentage of `total` rounded up or down. Returns `None` if the value is
    /// neither (`intstr.GetScaledValueFromIntOrPercent`).
    pub fn scaled(&self, total: i32, rounds_up: bool) -> Option<i32> {
        let text = match self {
            Self::Int(number) => return i32::try_from(*number).ok(),
            Self::String(text) => text,
        };
        let percent: i64 = text.strip_suffix('%')?.parse().ok()?;
        let hundredths = percent.checked_mul(i64::from(total))?;
        let part = if rounds_up {
            hundredths.div_euclid(100) + i64::from(hundredths.rem_euclid(100) > 0)
        } else {
            hundredths.div_euclid(100)
        };
        i32::try_from(part).ok()
    }
}
