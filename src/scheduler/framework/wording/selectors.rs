//! Formats node selector requirements and tolerations.

use schedscope_api::objects::{NodeSelectorRequirement, NodeSelectorTerm, Toleration};

/// Formats a requirement: `zone In [a, b]`, `disk Exists`.
pub fn describe(requirement: &NodeSelectorRequirement) -> String {
    let NodeSelectorRequirement { key, operator, values } = requirement;
    match operator.as_str() {
        "Exists" | "DoesNotExist" => format!("{key} {operator}"),
        "Gt" | "Lt" => format!("{key} {operator} {}", values.join(", ")),
        _ => format!("{key} {operator} [{}]", values.join(", ")),
    }
}

/// Formats a node selector term.
pub fn describe_term(term: &NodeSelectorTerm) -> String {
    let requirements: Vec<String> =
        term.match_expressions.iter().chain(&term.match_fields).map(describe).collect();
    if requirements.is_empty() { String::from("an empty term") } else { requirements.join(", ") }
}

/// Formats a toleration: `gpu=true:NoSchedule`, `spot (any value)`, `everything`.
pub fn describe_toleration(toleration: &Toleration) -> String {
    let effect = if toleration.effect.is_empty() { String::new() } else { format!(":{}", toleration.effect) };
    let key = &toleration.key;
    match (toleration.operator.as_str(), key.is_empty()) {
        ("Exists", true) => format!("everything{effect}"),
        ("Exists", false) => format!("{key}{effect} (any value)"),
        ("" | "Equal", _) => format!("{key}={}{effect}", toleration.value),
        (operator, _) => format!("{key} {operator} {}{effect}", toleration.value),
    }
}
