//! The steps and expectations of a scenario.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str, wildcard};

use super::arrivals::ArrivalPlan;
use crate::edit::Edit;

/// The specification of a scenario.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// Name of the scenario.
    pub name: Str,
    /// One-line description.
    pub about: Str,
    /// Steps, sorted by time.
    pub steps: Vec<ScenarioStep>,
    /// Arrival processes.
    pub arrivals: Vec<Arc<ArrivalPlan>>,
    /// Expectations that are evaluated at the end.
    pub finally: Vec<Expectation>,
    /// Simulated duration of a scheduling cycle in a non-interactive run.
    pub attempt: Duration,
    /// Duration of the scenario, even if no actions remain.
    pub lasts: Duration,
    /// Random seed.
    pub seed: u64,
}

impl Plan {
    /// Returns the expectations of the steps, and then the final ones.
    pub fn expectations(&self) -> impl Iterator<Item = &Expectation> {
        let of_steps = self.steps.iter().filter_map(|step| match &step.action {
            StepAction::Expect(expectation) => Some(expectation),
            _ => None,
        });
        of_steps.chain(&self.finally)
    }
}

/// An action at a point in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioStep {
    /// Offset from the start of the scenario.
    pub at: Duration,
    /// The action to perform.
    pub action: StepAction,
    /// Line number in the scenario file, starting at 1.
    pub line: usize,
}

/// The action of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepAction {
    /// Changes the cluster, the configuration or a plugin weight.
    Edit(Edit),
    /// Adds a marker.
    Mark(Str),
    /// Adds a note.
    Note(Str),
    /// Evaluates an expectation.
    Expect(Expectation),
}

/// An expectation with its source location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expectation {
    /// The condition to check.
    pub condition: Expect,
    /// Line number in the scenario file, starting at 1.
    pub line: usize,
}

/// The condition of an expectation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Expect {
    /// A condition on one pod.
    Pod {
        /// The pod, as `namespace/name`. The namespace defaults to `default`.
        pod: Str,
        /// The expected state.
        state: ExpectedPodState,
    },
    /// A condition on pod counts.
    Pods {
        /// The pods to count.
        filter: PodFilter,
        /// Expected number of bound pods.
        placed: Option<Count>,
        /// Expected number of pending pods.
        pending: Option<Count>,
        /// Expected total number of pods.
        count: Option<Count>,
        /// Expected number of pods on the node that has the most.
        per_node: Option<Count>,
    },
    /// A condition on scheduler and node totals.
    Totals {
        /// Expected number of preempted pods.
        preempted: Option<Count>,
        /// Expected number of scheduling cycles.
        attempts: Option<Count>,
        /// Expected number of nodes.
        nodes: Option<Count>,
    },
}

/// The expected state of a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExpectedPodState {
    /// Bound to this node, or to any node if `None`.
    On(Option<Str>),
    /// Bound to a node in this zone.
    InZone(Str),
    /// Bound to a node with this label key and value.
    OnLabel(Str, Str),
    /// Pending, with a latest scheduling message that contains this text.
    Pending(Str),
    /// Nonexistent.
    Absent,
}

/// A filter for the pods to count.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PodFilter {
    /// A pattern in which `*` matches any characters: of `namespace/name`, or without a slash, of the name.
    pub pattern: Option<Str>,
    /// Required labels.
    pub labels: Vec<(Str, Str)>,
    /// Required zone of the pod's node.
    pub zone: Option<Str>,
    /// Required node.
    pub node: Option<Str>,
}

impl PodFilter {
    /// Returns whether a pod has the name and the labels, wherever it is.
    pub(super) fn names(&self, pod: &Pod) -> bool {
        let matches = |pattern: &Str| {
            let name =
                if pattern.contains('/') { pod.key().to_string() } else { pod.metadata.name.to_string() };
            wildcard::matches(pattern, &name)
        };
        self.pattern.as_ref().is_none_or(matches)
            && self.labels.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
    }
}

/// An inclusive range of acceptable counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    /// The minimum.
    pub min: u64,
    /// The maximum.
    pub max: u64,
}

impl Count {
    /// Parses `3`, `>=3`, `>3`, `<=3`, `<3` or `3-5`.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let number = |text: &str| text.trim().parse::<u64>().ok();
        let (min, max) = if let Some(rest) = text.strip_prefix(">=") {
            (number(rest)?, u64::MAX)
        } else if let Some(rest) = text.strip_prefix("<=") {
            (0, number(rest)?)
        } else if let Some(rest) = text.strip_prefix('>') {
            (number(rest)?.checked_add(1)?, u64::MAX)
        } else if let Some(rest) = text.strip_prefix('<') {
            (0, number(rest)?.checked_sub(1)?)
        } else {
            let (min, max) = text.split_once('-').unwrap_or((text, text));
            (number(min)?, number(max)?)
        };
        (min <= max).then_some(Self { min, max })
    }

    /// Whether `n` is in the range.
    pub const fn contains(self, n: u64) -> bool {
        self.min <= n && n <= self.max
    }
}

impl std::fmt::Display for Count {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.min, self.max) {
            (min, max) if min == max => write!(f, "{min}"),
            (min, u64::MAX) => write!(f, "at least {min}"),
            (0, max) => write!(f, "at most {max}"),
            (min, max) => write!(f, "{min} to {max}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_all_six_count_forms() {
        let message = |text: &str| Count::parse(text).map(|count| count.to_string());
        for (text, count) in [
            ("3", "3"),
            (">=3", "at least 3"),
            ("> 3", "at least 4"),
            ("<=3", "at most 3"),
            ("<3", "at most 2"),
            ("3-5", "3 to 5"),
        ] {
            assert_eq!(message(text).as_deref(), Some(count));
        }
        for text in ["", "x", "5-3", "<0", "-1", "3.5"] {
            assert_eq!(message(text), None, "{text}");
        }
    }
}
