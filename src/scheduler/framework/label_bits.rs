//! A 64-bit summary of a label set that speeds up scans over all pods.

use std::hash::BuildHasher;

use rustc_hash::FxBuildHasher;

use schedscope_api::Selector;
use schedscope_api::objects::LabelSelector;
use schedscope_api::selector::Operator;

/// A Bloom filter of labels. It rules out most pods that a selector does not match without reading their
/// labels.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LabelBits(u64);

impl LabelBits {
    /// Builds the filter from key-value pairs.
    pub fn of(labels: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) -> Self {
        let hashes =
            labels.into_iter().map(|(key, value)| FxBuildHasher.hash_one((key.as_ref(), value.as_ref())));
        let bit_for = |hash: u64| 1_u64 << (hash % 64);
        // Each label sets two bits, which are chosen by different parts of its hash.
        Self(hashes.fold(0, |bits, hash| bits | bit_for(hash) | bit_for(hash / 64)))
    }

    /// Builds the filter of the labels that every object matching `selector` must have.
    pub fn needed_by(selector: Option<&LabelSelector>) -> Self {
        let Some(selector) = selector else { return Self::default() };
        let exact = selector.match_expressions.iter().filter_map(|expression| match &expression.values[..] {
            [value] if expression.operator == "In" => Some((&expression.key, value)),
            _ => None,
        });
        Self(Self::of(&selector.match_labels).0 | Self::of(exact).0)
    }

    /// Like [`Self::needed_by`], for a parsed selector.
    pub fn needed_by_parsed(selector: &Selector) -> Self {
        Self::of(selector.requirements().iter().filter_map(|requirement| match requirement.values() {
            [value] if requirement.operator() == Operator::In => Some((requirement.key(), value)),
            _ => None,
        }))
    }

    /// Returns `false` if one of the `needed` labels is definitely missing.
    pub const fn may_have(self, needed: Self) -> bool {
        self.0 & needed.0 == needed.0
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn needed(selector: serde_json::Value) -> LabelBits {
        LabelBits::needed_by(Some(&serde_json::from_value(selector).unwrap()))
    }

    #[test]
    fn a_pod_that_a_selector_matches_is_never_ruled_out() {
        let pod = LabelBits::of([("app", "web"), ("tier", "front")]);
        for (operator, values) in
            [("In", &["web"][..]), ("In", &["db", "web"]), ("NotIn", &["db"]), ("Exists", &[])]
        {
            let expression = json!({"key": "app", "operator": operator, "values": values});
            assert!(pod.may_have(needed(
                json!({"matchLabels": {"tier": "front"}, "matchExpressions": [expression]})
            )));
        }
    }

    #[test]
    fn most_non_matching_pods_are_ruled_out() {
        let web = needed(json!({"matchLabels": {"app": "web"}}));
        assert!(
            (0..1_000).filter(|i| LabelBits::of([("app", format!("app-{i}"))]).may_have(web)).count() < 50
        );
    }
}
