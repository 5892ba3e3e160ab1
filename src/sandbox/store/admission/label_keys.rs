//! Merges `matchLabelKeys` and `mismatchLabelKeys` into the label selectors of a new pod (KEP-3633, KEP-3243).

use schedscope_api::objects::{LabelSelector, LabelSelectorRequirement, Labels, Pod};

/// Adds a requirement to a selector for each of its keys that is a label of the pod.
pub(super) fn merge(pod: &mut Pod) {
    let labels = &pod.metadata.labels;
    let affinities = pod
        .spec
        .affinity
        .iter_mut()
        .flat_map(|it| it.pod_affinity.iter_mut().chain(&mut it.pod_anti_affinity));
    for affinity in affinities {
        let preferred = affinity.preferred.iter_mut().map(|weighted| &mut weighted.pod_affinity_term);
        for term in affinity.required.iter_mut().chain(preferred) {
            if let Some(selector) = &mut term.label_selector {
                require(selector, "In", &term.match_label_keys, labels);
                require(selector, "NotIn", &term.mismatch_label_keys, labels);
            }
        }
    }

    for constraint in &mut pod.spec.topology_spread_constraints {
        if let Some(selector) = &mut constraint.label_selector {
            require(selector, "In", &constraint.match_label_keys, labels);
        }
    }
}

fn require(selector: &mut LabelSelector, operator: &str, keys: &[String], labels: &Labels) {
    for key in keys {
        let Some(value) = labels.get(key.as_str()) else { continue };
        let values = vec![value.to_string()];
        let new = LabelSelectorRequirement { key: key.clone(), operator: operator.to_owned(), values };
        // A copy of an admitted pod has the requirement already, possibly with the label value of the original. A
        // manifest cannot have an `In` requirement of its own for a key in `matchLabelKeys`.
        let is_merged = |old: &&mut LabelSelectorRequirement| {
            old.key == new.key && old.operator == operator && (operator == "In" || old.values == new.values)
        };
        match selector.match_expressions.iter_mut().find(is_merged) {
            Some(old) => *old = new,
            None => selector.match_expressions.push(new),
        }
    }
}
