//! The indexes of labels and selectors give the results of a scan.

use std::sync::Arc;

use proptest::prelude::*;

use super::objects::{LabelSelector, LabelSelectorRequirement, Labels, Pod, PodDisruptionBudget};
use super::{BudgetTable, NamespacedName, PodTable, Selector, SelectsPods as _, Str};

fn keys() -> impl Strategy<Value = NamespacedName> {
    ("[ab]", "[p-w]").prop_map(|(namespace, name)| NamespacedName::new(namespace, name))
}

fn labels(max: usize) -> impl Strategy<Value = Labels> {
    prop::collection::vec(("[jkl]", "[xy]"), 0..=max)
        .prop_map(|pairs| pairs.into_iter().map(|(key, value)| (Str::from(key), Str::from(value))).collect())
}

/// Some are missing or invalid, and some repeat a value.
fn selectors() -> impl Strategy<Value = Option<LabelSelector>> {
    let requirement = ("[jkl]", "In|In|NotIn|Exists|DoesNotExist", prop::collection::vec("[xy]", 0..3))
        .prop_map(|(key, operator, values)| LabelSelectorRequirement { key, operator, values });
    let selector = (labels(2), prop::collection::vec(requirement, 0..2))
        .prop_map(|(match_labels, match_expressions)| LabelSelector { match_labels, match_expressions });
    prop::option::weighted(0.9, selector)
}

/// Each entry writes an object, or deletes it.
fn writes<T: std::fmt::Debug>(
    values: impl Strategy<Value = T>,
) -> impl Strategy<Value = Vec<(NamespacedName, Option<T>)>> {
    prop::collection::vec((keys(), prop::option::weighted(0.8, values)), 0..30)
}

fn write_pods(table: &mut PodTable, writes: Vec<(NamespacedName, Option<Labels>)>) {
    for (key, labels) in writes {
        let Some(labels) = labels else {
            table.remove(&key);
            continue;
        };
        let mut pod = Pod::default();
        pod.metadata.namespace = key.namespace.clone();
        pod.metadata.name = key.name.clone();
        pod.metadata.labels = labels;
        table.insert(key, Arc::new(pod));
    }
}

proptest! {
    #[test]
    fn the_pods_that_match_are_those_of_a_scan_in_a_table_and_its_changed_clone(
        initial in writes(labels(3)), later in writes(labels(3)), selector in selectors(),
    ) {
        let selector = Selector::from_label_selector(selector.as_ref()).unwrap_or_else(|_| Selector::nothing());
        let mut original = PodTable::default();
        write_pods(&mut original, initial);
        original.index_labels();
        let mut changed = original.clone();
        write_pods(&mut changed, later);

        for table in [&changed, &original] {
            let scan = table.values().filter(|pod| &*pod.metadata.namespace == "a" && selector.matches(&pod.metadata.labels));
            prop_assert_eq!(table.matching(&"a".into(), &selector), Vec::from_iter(scan));
        }
    }

    #[test]
    fn the_budgets_that_cover_a_pod_are_those_of_a_scan(writes in writes(selectors()), labels in labels(3)) {
        let mut table = BudgetTable::default();
        for (key, selector) in writes {
            let Some(selector) = selector else {
                table.remove(&key);
                continue;
            };
            let mut budget = PodDisruptionBudget::default();
            budget.metadata.namespace = key.namespace.clone();
            budget.metadata.name = key.name.clone();
            budget.spec.selector = selector;
            table.insert(key, Arc::new(budget));
        }

        let scan = table.values().filter(|it| &*it.metadata.namespace == "a" && it.selector().matches(&labels));
        prop_assert_eq!(table.covering(&"a".into(), &labels), Vec::from_iter(scan));
    }
}
