//! Shows how the containers, the pod-level resources and the overhead of a pod add up to its request (KEP-753).

use schedscope_api::Quantity;

use crate::framework::StateDescription;
use crate::framework::pod_resources::{RequestParts, Role};

/// Adds a row for a resource with its stored amount, followed by the calculation unless that has only one term.
pub(super) fn describe(
    description: &mut StateDescription,
    resource: &str,
    amount: &str,
    parts: &RequestParts<'_>,
) {
    description.list(resource, amount, steps(parts), |rows, (label, value)| rows.field(label, value));
}

fn steps(parts: &RequestParts<'_>) -> Vec<(String, String)> {
    let mut steps = Vec::new();
    let workload = match parts.pod_level {
        Some(request) => {
            steps.push(("pod-level request".into(), format!("{request}, in place of the containers")));
            request
        }
        None if parts.containers.len() + usize::from(parts.overhead.is_some()) <= 1 => return steps,
        None => peak(&parts.containers, &mut steps),
    };
    if let Some(overhead) = parts.overhead {
        steps.push(("with overhead".into(), sum(&[workload, overhead]).1));
    }
    steps
}

/// Returns the most that the containers request at one time, and adds the steps of the calculation.
fn peak(containers: &[(&str, Role, Quantity)], steps: &mut Vec<(String, String)>) -> Quantity {
    let mut running = Vec::new();
    let mut stages = Vec::new();
    for &(name, role, request) in containers {
        if role == Role::Init {
            // Regular containers start last, so only sidecars are running.
            let (total, text) = sum(&[&[request], running.as_slice()].concat());
            let note = if running.is_empty() { "" } else { " (with sidecars)" };
            steps.push((format!("init container {name}"), format!("{text}{note}")));
            stages.push(total);
        } else {
            let kind = if role == Role::Sidecar { "sidecar" } else { "container" };
            steps.push((format!("{kind} {name}"), request.to_string()));
            running.push(request);
        }
    }

    let (total, text) = sum(&running);
    if running.len() > 1 {
        steps.push(("running together".into(), text));
    }
    if !running.is_empty() {
        stages.push(total);
    }

    let peak = stages.iter().copied().max().unwrap_or(Quantity::ZERO);
    if stages.len() > 1 {
        steps.push(("peak".into(), format!("max({}) = {peak}", joined(&stages, ", "))));
    }
    peak
}

/// Returns a sum and its calculation: `1 + 500m = 1500m`.
fn sum(terms: &[Quantity]) -> (Quantity, String) {
    let total = terms.iter().copied().reduce(|a, b| a + b).unwrap_or(Quantity::ZERO);
    (total, if terms.len() > 1 { format!("{} = {total}", joined(terms, " + ")) } else { total.to_string() })
}

fn joined(amounts: &[Quantity], separator: &str) -> String {
    amounts.iter().map(Quantity::to_string).collect::<Vec<_>>().join(separator)
}
