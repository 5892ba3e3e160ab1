//! The description of NodeResourcesFit and NodeResourcesBalancedAllocation, and the explanations of their results.

use std::any::Any;

use super::{BalancedAllocation, Fit};
use crate::config::Behavior;
use crate::framework::resource::names as resources;
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, MAX_NODE_SCORE, NodeInfo,
    PluginExplanation, PodInfo, Reason, Resource, StateContext, StateDescription, Status,
};
use crate::plugins::helper::amount::for_arithmetic;
use crate::plugins::helper::demands::{Demand, demands};
use crate::plugins::helper::evidence::{Lines, calculation, scaled};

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
        Some(match rejection {
            Some(status) => rejected(context.pod, context.node, status),
            None => passed(context.pod, context.node),
        })
    }

    fn explain_score(&self, context: &ExplainContext<'_>, _: i64) -> Vec<String> {
        calculation(context, &[least_allocated, most_allocated])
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

    fn explain_score(&self, context: &ExplainContext<'_>, _: i64) -> Vec<String> {
        calculation(context, &[balanced_allocation])
    }
}

fn joined(demands: &[Demand], format: impl Fn(&Demand) -> String) -> String {
    let parts: Vec<String> = demands.iter().map(format).collect();
    parts.join(", ")
}

fn equations(demands: &[Demand]) -> Vec<String> {
    demands.iter().map(Demand::equation).collect()
}

fn passed(pod: &PodInfo, node: &NodeInfo) -> PluginExplanation {
    let demands = demands(pod, node);
    let headroom = joined(&demands, Demand::headroom);
    let sentence = if demands.iter().any(|demand| demand.resource != resources::PODS) {
        format!("The node has enough resources: {headroom}.")
    } else {
        format!("The pod has no resource requests: {headroom}.")
    };
    PluginExplanation::new(sentence).with_arithmetic(equations(&demands))
}

fn rejected(pod: &PodInfo, node: &NodeInfo, status: &Status) -> PluginExplanation {
    let demands = demands(pod, node);
    let insufficient: Vec<&Demand> = demands
        .iter()
        .filter(|demand| !demand.fits() && status.reasons().contains(&Reason::insufficient(&demand.resource)))
        .collect();
    let message = status.message();
    let arithmetic = equations(&demands);
    if insufficient.is_empty() {
        let sentence = format!(
            "{message}. The node has enough free capacity ({}), but the check also counts pods of equal or higher priority \
             that are nominated to this node.",
            joined(&demands, Demand::headroom)
        );
        return PluginExplanation::new(sentence).with_arithmetic(arithmetic);
    }
    let shortages: Vec<String> = insufficient.iter().map(|demand| demand.shortage()).collect();
    let sentence = format!("{}. {message}.", shortages.join("; "));
    let too_big = insufficient.iter().find(|demand| demand.requested > demand.allocatable);
    let hint = match too_big {
        Some(demand) if demand.allocatable > 0 => {
            Some("Preemption cannot help: the request exceeds allocatable.")
        }
        Some(_) => Some("Preemption cannot help: the node does not have this resource."),
        None => None,
    };
    PluginExplanation { sentence, arithmetic, hint: hint.map(String::from) }
}

/// A resource as input to the scoring strategies: the requests with and without the pod, and the allocatable
/// amount.
struct Share {
    resource: &'static str,
    without_pod: i64,
    with_pod: i64,
    allocatable: i64,
}

/// Returns CPU and memory, which the default configuration scores, omitting a resource that the node lacks.
fn shares(pod: &PodInfo, node: &NodeInfo, assume_defaults: bool) -> impl Iterator<Item = Share> + Clone {
    let used: &Resource = if assume_defaults { node.non_zero_requested() } else { node.requested() };
    let requests = &pod.resources.requests;
    let (cpu, memory) = if assume_defaults {
        (pod.resources.non_zero_milli_cpu, pod.resources.non_zero_memory)
    } else {
        (requests.milli_cpu, requests.memory)
    };
    let allocatable = node.allocatable();
    [
        (resources::CPU, used.milli_cpu, cpu, allocatable.milli_cpu),
        (resources::MEMORY, used.memory, memory, allocatable.memory),
    ]
    .into_iter()
    .filter(|(.., allocatable)| *allocatable > 0)
    .map(|(resource, used, requested, allocatable)| Share {
        resource,
        without_pod: used,
        with_pod: used.saturating_add(requested),
        allocatable,
    })
}

fn least_allocated(context: &ExplainContext<'_>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let value =
        |share: &Share| scaled(share.allocatable.saturating_sub(share.with_pod).max(0), share.allocatable);
    mean_of_shares("least allocated", shares(context.pod, node, true), lines, value, |share| {
        let [allocatable, used] = for_arithmetic(share.resource, &[share.allocatable, share.with_pod]);
        format!("{}: ({allocatable} - {used}) x 100 / {allocatable}", share.resource)
    })
}

fn most_allocated(context: &ExplainContext<'_>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let value = |share: &Share| scaled(share.with_pod.min(share.allocatable), share.allocatable);
    mean_of_shares("most allocated", shares(context.pod, node, true), lines, value, |share| {
        let [allocatable, used] =
            for_arithmetic(share.resource, &[share.allocatable, share.with_pod.min(share.allocatable)]);
        format!("{}: {used} x 100 / {allocatable}", share.resource)
    })
}

fn mean_of_shares(
    strategy: &str,
    shares: impl Iterator<Item = Share> + Clone,
    lines: &mut Lines,
    score: impl Fn(&Share) -> i64,
    describe: impl Fn(&Share) -> String,
) -> i64 {
    let (mut sum, mut n) = (0_i64, 0_i64);
    for share in shares.clone() {
        lines.add(|| format!("{} = {}", describe(&share), score(&share)));
        sum = sum.saturating_add(score(&share));
        n += 1;
    }
    let value = if n == 0 { 0 } else { sum / n };
    lines.add(|| {
        let values: Vec<String> = shares.map(|share| score(&share).to_string()).collect();
        format!("{strategy}: ({}) / {n} = {value}", values.join(" + "))
    });
    value
}

fn balanced_allocation(context: &ExplainContext<'_>, node: &NodeInfo, lines: &mut Lines) -> i64 {
    let shares = shares(context.pod, node, false);
    let two = {
        let mut shares = shares.clone();
        shares.next().zip(shares.next())
    };
    let fraction = |share: &Share, amount: i64| (amount as f64 / share.allocatable as f64).min(1.0);
    let balance = |amount: fn(&Share) -> i64| {
        // The standard deviation of two fractions is half their difference. With one resource it is 0.
        let deviation = match &two {
            Some((a, b)) => ((fraction(a, amount(a)) - fraction(b, amount(b))) / 2.0).abs(),
            None => 0.0,
        };
        ((1.0 - deviation) * 100.0) as i64
    };
    let format_usage = |amount: fn(&Share) -> i64| {
        let percent = |share: &Share| fraction(share, amount(share)) * 100.0;
        let all: Vec<String> =
            shares.clone().map(|share| format!("{} {:.1}%", share.resource, percent(&share))).collect();
        all.join(", ")
    };
    let with = balance(|share| share.with_pod);
    lines.add(|| {
        format!("with the pod: {}; 100 - half the distance = {with}", format_usage(|share| share.with_pod))
    });
    if !context.gates.has(Behavior::BalancedAllocationDelta) {
        return with;
    }
    let (without, half) = (balance(|share| share.without_pod), MAX_NODE_SCORE / 2);
    let value = half + (half + with - without) / 2;
    lines.add(|| {
        format!(
            "without it: {}; 100 - half the distance = {without}",
            format_usage(|share| share.without_pod)
        )
    });
    lines.add(|| format!("{half} + ({half} + {with} - {without}) / 2 = {value}"));
    value
}
