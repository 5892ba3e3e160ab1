//! Matches nodes against the node selection of a slice or device.
//!
//! Follows `NodeMatches` of `k8s.io/dynamic-resource-allocation/structured`.

use schedscope_api::Str;
use schedscope_api::field::FieldErrors;
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::{self, AllocationResult, Device, Node};

/// Whether the kubelet can run a pod whose devices have `skipNodeOperations`.
pub fn can_skip_operations(node: &Node) -> bool {
    node.status.declared_features.iter().any(|feature| feature == "DRAOptionalNodeOperations")
}

/// Whether a node declares the features that allocated devices need.
pub fn supports_allocation(node: &Node, allocation: &AllocationResult) -> bool {
    allocation.devices.results.iter().all(|it| it.skip_node_operations.is_empty())
        || can_skip_operations(node)
}

/// The error for a node selector that cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("failed to parse node selector {}: {errors}", go_string(.selector))]
pub struct InvalidNodeSelector {
    selector: objects::NodeSelector,
    errors: FieldErrors,
}

/// Returns whether a node is selected by name, by `allNodes` or by the node selector (`NodeMatches`).
///
/// # Errors
/// Returns an error if the selector cannot be parsed.
pub fn node_matches(
    node: &Node,
    name: Option<&Str>,
    all_nodes: Option<bool>,
    selector: Option<&objects::NodeSelector>,
) -> Result<bool, InvalidNodeSelector> {
    if let Some(name) = name.filter(|name| !name.is_empty()) {
        return Ok(node.name() == name);
    }
    if all_nodes == Some(true) {
        return Ok(true);
    }

    let Some(selector) = selector else { return Ok(false) };
    match ParsedNodeSelector::new(selector, "") {
        Ok(selector) => Ok(selector.matches(node)),
        Err(errors) => Err(InvalidNodeSelector { selector: selector.clone(), errors }),
    }
}

/// Formats a node selector like Go's generated `String` method.
fn go_string(selector: &objects::NodeSelector) -> String {
    let requirements = |list: &[objects::NodeSelectorRequirement]| {
        let requirement = |r: &objects::NodeSelectorRequirement| {
            let key = &r.key;
            let operator = &r.operator;
            let values = r.values.join(" ");
            format!("NodeSelectorRequirement{{Key:{key},Operator:{operator},Values:[{values}],}},")
        };
        format!("[]NodeSelectorRequirement{{{}}}", list.iter().map(requirement).collect::<String>())
    };

    let term = |term: &objects::NodeSelectorTerm| {
        let expressions = requirements(&term.match_expressions);
        let fields = requirements(&term.match_fields);
        format!("NodeSelectorTerm{{MatchExpressions:{expressions},MatchFields:{fields},}},")
    };

    let terms: String = selector.node_selector_terms.iter().map(term).collect();
    format!("&NodeSelector{{NodeSelectorTerms:[]NodeSelectorTerm{{{terms}}},}}")
}

/// Returns whether the node can access a device in a slice with per-device node selection.
///
/// # Errors
/// Returns an error if the selector cannot be parsed.
pub fn device_matches(node: &Node, device: &Device) -> Result<bool, InvalidNodeSelector> {
    node_matches(node, device.node_name.as_ref(), device.all_nodes, device.node_selector.as_ref())
}
