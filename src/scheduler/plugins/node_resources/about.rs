//! The description of NodeResourcesFit and NodeResourcesBalancedAllocation, and the explanations of their results.

use std::any::Any;

use super::{BalancedAllocation, Fit, calculations};
use crate::framework::resource::names as resources;
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, PluginExplanation,
    StateContext, StateDescription, Status,
};
use crate::plugins::helper::demands::{Demand, demands};

const HINTS: &[HintMeaning] = &[
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::ADD,
        queue: "the node's allocatable covers the requests",
        skip: "the requests exceed the node's allocatable",
    },
    HintMeaning {
        resource: EventResource::Node,
        actions: ActionType::UPDATE_NODE_ALLOCATABLE,
        queue: "the node's allocatable increased for a requested resource and covers the requests",
        skip: "the requests exceed the node's allocatable, or no requested resource increased",
    },
    HintMeaning {
        resource: EventResource::Pod,
        actions: ActionType::DELETE,
        queue: "a scheduled pod was deleted, freeing its resources",
        skip: "the deleted pod was not scheduled",
    },
    HintMeaning {
        resource: EventResource::Pod,
        actions: ActionType::ALL,
        queue: "the pod's requests decreased, or a scheduled pod released a requested resource",
        skip: "no requested resource was released",
    },
    HintMeaning {
        resource: EventResource::DeviceClass,
        actions: ActionType::ALL,
        queue: "the class provides a resource that the pod requests",
        skip: "the class provides no resource that the pod requests",
    },
];

impl ExplainPlugin for Fit {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes where the pod's requests exceed allocatable minus the requests of \
                   existing pods. Scoring favors empty nodes (LeastAllocated), full nodes (MostAllocated) \
                   or a custom curve (RequestedToCapacityRatio).",
            see: "Configuration / Resource Management for Pods and Containers; Scheduling, Preemption and \
                   Eviction / Resource Bin Packing",
            abbreviation: Some("Fit"),
            requeued_by: Some("deletion of a scheduled pod, a new or larger node, a smaller request"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
        self.describe(data, &context.pod.pod)
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        let all = demands(&self.requests_of(&context.pod.pod), context.node);
        let (compared, others): (Vec<Demand>, Vec<Demand>) =
            all.into_iter().partition(|demand| self.compares(context.state, context.node, &demand.resource));
        let explanation = match rejection {
            Some(status) => rejected(&compared, status)?,
            None => passed(&compared),
        };
        let not_compared =
            |demand: &Demand| format!("{}: not compared; it is ignored or provided by DRA", demand.resource);
        let lines = compared.iter().map(Demand::equation).chain(others.iter().map(not_compared));
        Some(explanation.with_arithmetic(lines.collect()))
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        calculations::fit(&self.strategy, &self.scored_amounts(context), raw)
    }
}

impl ExplainPlugin for BalancedAllocation {
    fn about(&self) -> About {
        About {
            text: "Prefers nodes where the pod would balance the utilization of CPU, memory and other \
                   resources. It never rejects a node.",
            see: "Reference / Scheduling / Scheduler Configuration (NodeResourcesBalancedAllocation)",
            abbreviation: Some("Bal"),
            skips_score_if: Some("the pod requests none of the resources that it balances"),
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, context: &StateContext<'_>) -> Option<StateDescription> {
        self.describe(data, &context.pod.pod)
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        calculations::balanced_allocation(self, &self.scored_amounts(context), raw)
    }
}

fn joined(demands: &[Demand], format: impl Fn(&Demand) -> String) -> String {
    let parts: Vec<String> = demands.iter().map(format).collect();
    parts.join(", ")
}

fn passed(demands: &[Demand]) -> PluginExplanation {
    let headroom = joined(demands, Demand::headroom);
    let sentence = if demands.iter().any(|demand| demand.resource != resources::PODS) {
        format!("The node has enough resources: {headroom}.")
    } else {
        format!("The pod has no resource requests: {headroom}.")
    };
    PluginExplanation::new(sentence)
}

/// Returns `None` if the demands do not account for the rejection.
fn rejected(demands: &[Demand], status: &Status) -> Option<PluginExplanation> {
    let insufficient: Vec<&Demand> = demands.iter().filter(|demand| demand.causes(status)).collect();
    if insufficient.is_empty() {
        return None;
    }
    let shortages: Vec<String> = insufficient.iter().map(|demand| demand.shortage()).collect();
    let sentence = format!("{}. {}.", shortages.join("; "), status.message());
    let too_big = insufficient.iter().find(|demand| demand.requested > demand.allocatable);
    let hint = match too_big {
        Some(demand) if demand.allocatable > 0 => {
            Some("Preemption cannot help: the request exceeds allocatable.")
        }
        Some(_) => Some("Preemption cannot help: the node does not have this resource."),
        None => None,
    };
    Some(PluginExplanation { hint: hint.map(String::from), ..PluginExplanation::new(sentence) })
}
