//! An index that finds the volumes or capacities accessible from a node without a linear scan.
//!
//! Volumes and capacities are often restricted to one node or zone by a label, and are indexed by that label.
//! The others are checked one by one.

use std::collections::BTreeMap;

use schedscope_api::Str;
use schedscope_api::objects::Labels;

/// Positions in a list, indexed by the node label that each element requires.
#[derive(Clone, Debug, Default)]
pub struct ByLabel {
    labeled: BTreeMap<Str, BTreeMap<Str, Vec<usize>>>,
    unlabeled: Vec<usize>,
}

impl ByLabel {
    /// Indexes a list. `required` returns the label key and values that an element requires of a node, if any.
    pub fn of<'a, T: 'a>(list: &'a [T], required: impl Fn(&'a T) -> Option<(&'a str, &'a [Str])>) -> Self {
        let mut index = Self::default();
        for (position, element) in list.iter().enumerate() {
            let Some((key, values)) = required(element) else {
                index.unlabeled.push(position);
                continue;
            };

            if !index.labeled.contains_key(key) {
                index.labeled.insert(Str::from(key), BTreeMap::new());
            }
            let Some(by_value) = index.labeled.get_mut(key) else { continue };
            for value in values {
                let positions = by_value.entry(value.clone()).or_default();
                // A value may be listed twice.
                if positions.last() != Some(&position) {
                    positions.push(position);
                }
            }
        }
        index
    }

    /// Returns the first position that satisfies `accepts` for a node with these labels. Elements whose
    /// required label does not match are skipped.
    pub fn first(&self, labels: &Labels, accepts: impl Fn(usize) -> bool) -> Option<usize> {
        let labeled = self.labeled.iter().filter_map(|(key, by_value)| by_value.get(labels.get(key)?));
        let lists = labeled.chain(std::iter::once(&self.unlabeled));
        lists.filter_map(|positions| positions.iter().copied().find(|position| accepts(*position))).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_match_is_found_regardless_of_its_label() {
        let value = |values: &[&str]| values.iter().map(|value| Str::from(*value)).collect::<Vec<_>>();
        let list = [
            Some(("zone", value(&["b"]))),
            Some(("host", value(&["h1"]))),
            None,
            Some(("zone", value(&["a", "b", "b"]))),
        ];
        let index =
            ByLabel::of(&list, |element| element.as_ref().map(|(key, values)| (*key, values.as_slice())));
        let labels: Labels =
            [("zone", "b"), ("host", "h1")].map(|(key, value)| (Str::from(key), Str::from(value))).into();
        let first = |from: usize| index.first(&labels, |position| position >= from);
        assert_eq!(
            [first(0), first(1), first(2), first(3), first(4)],
            [Some(0), Some(1), Some(2), Some(3), None]
        );
        assert_eq!(index.first(&Labels::new(), |_| true), Some(2));
    }
}
