//! The names of all pods side by side, for people who look for one by a part of its name.
//!
//! Pods lie all over the heap: going through the names of 100,000 takes longer than a key may. Here they are text in a few
//! hundred pages, which copies share. Like the journal it is read back by nothing and is no part of the digest.

use std::sync::Arc;

use crate::api::NamespacedName;
use crate::api::objects::Pod;

/// A page with more names is cut in two.
const NAMES_MAX: usize = 256;

/// The name of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PodName<'a> {
    /// `NAMESPACE/NAME`.
    pub full: &'a str,
    /// Whether a watch has reported it on a node.
    pub is_assigned: bool,
    /// Where the slash is.
    slash: usize,
}

impl<'a> PodName<'a> {
    /// Without the namespace.
    pub fn bare(self) -> &'a str {
        &self.full[self.slash + 1..]
    }

    /// As the key of the pod.
    pub fn key(self) -> NamespacedName {
        let (namespace, name) = self.parts();
        NamespacedName::new(namespace, name)
    }

    fn parts(self) -> (&'a str, &'a str) {
        (&self.full[..self.slash], self.bare())
    }
}

/// Where a name stands in the text of its page.
#[derive(Clone, Copy, Debug)]
struct Entry {
    start: usize,
    len: usize,
    slash: usize,
    is_assigned: bool,
    letters: Letters,
}

/// Which characters a text may have, no matter the case: a bit for each letter, digit and common sign.
#[derive(Clone, Copy, Debug)]
struct Letters(u64);

impl Letters {
    fn of(text: &str) -> Self {
        let bits = text.bytes().map(|byte| match byte.to_ascii_lowercase() {
            letter @ b'a'..=b'z' => 1 << (letter - b'a'),
            sign @ b' '..=b'?' => 1 << sign,
            ..=0x7f => 0,
            // A search may take such a character for a plain one.
            _ => u64::MAX,
        });
        Self(bits.fold(0, |all, bit| all | bit))
    }

    const fn include(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }
}

/// The entries are in order, and there is at least one; the text is in the order in which they came.
#[derive(Clone, Debug, Default)]
struct Page {
    text: String,
    entries: Vec<Entry>,
}

impl Page {
    #[inline]
    fn name(&self, entry: &Entry) -> PodName<'_> {
        let Entry { start, len, slash, is_assigned, .. } = *entry;
        PodName { full: &self.text[start..start + len], slash, is_assigned }
    }

    fn insert(&mut self, at: usize, (namespace, name): (&str, &str), is_assigned: bool) {
        let start = self.text.len();
        self.text.extend([namespace, "/", name]);
        let full = &self.text[start..];
        let entry =
            Entry { start, len: full.len(), slash: namespace.len(), is_assigned, letters: Letters::of(full) };
        self.entries.insert(at, entry);
    }

    fn remove(&mut self, at: usize) {
        let gone = self.entries.remove(at);
        self.text.drain(gone.start..gone.start + gone.len);
        for entry in self.entries.iter_mut().filter(|entry| entry.start > gone.start) {
            entry.start -= gone.len;
        }
    }

    fn halves(&self) -> [Arc<Self>; 2] {
        <[_; 2]>::from(self.entries.split_at(self.entries.len() / 2)).map(|entries| {
            let mut half = Self::default();
            for (at, entry) in entries.iter().enumerate() {
                half.insert(at, self.name(entry).parts(), entry.is_assigned);
            }
            Arc::new(half)
        })
    }
}

/// Names of pods, by namespace and name.
#[derive(Clone, Debug, Default)]
pub struct PodNames {
    pages: Vec<Arc<Page>>,
}

impl PodNames {
    /// All of them, in order.
    pub fn iter(&self) -> impl Iterator<Item = PodName<'_>> {
        self.with_letters("")
    }

    /// In order, those that have every character of `text` somewhere, no matter the case, and a few that only may.
    /// The others are not read at all.
    pub fn with_letters(&self, text: &str) -> impl Iterator<Item = PodName<'_>> + use<'_> {
        let wanted = Letters::of(text);
        self.pages.iter().flat_map(move |page| {
            page.entries
                .iter()
                .filter(move |entry| entry.letters.include(wanted))
                .map(|entry| page.name(entry))
        })
    }

    /// Takes note of a pod that has come or changed.
    pub fn insert(&mut self, pod: &Pod) {
        let (number, place) = self.locate(pod);
        if self.pages.is_empty() {
            self.pages.push(Arc::default());
        }
        let page = &mut self.pages[number];
        match place {
            Ok(at) if page.entries[at].is_assigned == pod.is_assigned() => {}
            Ok(at) => Arc::make_mut(page).entries[at].is_assigned = pod.is_assigned(),
            Err(at) => Arc::make_mut(page).insert(at, parts(pod), pod.is_assigned()),
        }
        if page.entries.len() > NAMES_MAX {
            let halves = page.halves();
            self.pages.splice(number..=number, halves);
        }
    }

    /// Forgets a pod.
    pub fn remove(&mut self, pod: &Pod) {
        let (number, Ok(at)) = self.locate(pod) else { return };
        Arc::make_mut(&mut self.pages[number]).remove(at);
        if self.pages[number].entries.is_empty() {
            self.pages.remove(number);
        }
    }

    /// The page that a pod belongs on, and where it is there, or would be.
    fn locate(&self, pod: &Pod) -> (usize, Result<usize, usize>) {
        let order = |page: &Page, entry: &Entry| page.name(entry).parts().cmp(&parts(pod));
        let begins_before =
            |page: &Arc<Page>| page.entries.first().is_some_and(|first| order(page, first).is_le());
        let number = self.pages.partition_point(begins_before).saturating_sub(1);
        (
            number,
            self.pages
                .get(number)
                .map_or(Err(0), |page| page.entries.binary_search_by(|entry| order(page, entry))),
        )
    }
}

fn parts(pod: &Pod) -> (&str, &str) {
    (&pod.metadata.namespace, &pod.metadata.name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn pod(key: &NamespacedName, is_assigned: bool) -> Pod {
        let mut pod = Pod::default();
        (pod.metadata.namespace, pod.metadata.name) = (key.namespace.clone(), key.name.clone());
        pod.spec.node_name = if is_assigned { "node" } else { "" }.into();
        pod
    }

    fn listed(names: &PodNames) -> Vec<(NamespacedName, bool)> {
        names.iter().map(|name| (name.key(), name.is_assigned)).collect()
    }

    #[test]
    fn a_name_is_passed_over_only_if_it_surely_lacks_a_letter() {
        let mut names = PodNames::default();
        for name in ["Web-1", "db-1", "web-2", "wéb"] {
            names.insert(&pod(&NamespacedName::new("x", name), false));
        }
        let with = |text| names.with_letters(text).map(PodName::bare).collect::<Vec<_>>();
        assert_eq!(with("1Ew/"), ["Web-1", "wéb"]);
        assert_eq!(with("é"), ["wéb"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(16))]

        #[test]
        fn it_lists_what_a_map_would_and_a_copy_stays_as_it_was(
            changes in prop::collection::vec(("[a/-]{0,2}", "[a-c世/]{0,4}", any::<Option<bool>>()), 2_000..4_000),
        ) {
            let (mut names, mut model) = (PodNames::default(), BTreeMap::new());
            for (namespace, name, is_assigned) in changes {
                let key = NamespacedName::new(namespace, name);
                if let Some(is_assigned) = is_assigned {
                    names.insert(&pod(&key, is_assigned));
                    model.insert(key, is_assigned);
                } else {
                    names.remove(&pod(&key, false));
                    model.remove(&key);
                }
            }
            let copy = names.clone();
            model.keys().for_each(|key| names.remove(&pod(key, false)));
            prop_assert!(names.pages.is_empty() && copy.pages.len() > 1);
            prop_assert_eq!(listed(&copy), Vec::from_iter(model));
        }
    }
}
