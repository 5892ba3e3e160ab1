//! A compact index of all pod names, for interactive search.
//!
//! Pods are scattered across the heap, so scanning the names of 100,000 pods is too slow for a keystroke. The
//! index stores the names contiguously in a few hundred pages that clones share. Like the diagnostic log, it does
//! not affect scheduling and is not part of the digest.

use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_api::objects::Pod;

/// Maximum number of names per page. A larger page is split in two.
const NAMES_MAX: usize = 256;

/// The name of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PodName<'a> {
    /// `NAMESPACE/NAME`.
    pub full: &'a str,
    /// Whether a watch has reported the pod as assigned to a node.
    pub is_assigned: bool,
    /// Byte offset of the slash in `full`.
    slash: usize,
}

impl<'a> PodName<'a> {
    /// Returns the name without the namespace.
    pub fn bare(self) -> &'a str {
        &self.full[self.slash + 1..]
    }

    /// Returns the key of the pod.
    pub fn key(self) -> NamespacedName {
        let (namespace, name) = self.parts();
        NamespacedName::new(namespace, name)
    }

    fn parts(self) -> (&'a str, &'a str) {
        (&self.full[..self.slash], self.bare())
    }
}

/// The location of a name in the text of its page.
#[derive(Clone, Copy, Debug)]
struct NameSpan {
    start: usize,
    len: usize,
    slash: usize,
    is_assigned: bool,
    chars: CharSet,
}

/// A case-insensitive set of the characters that a string may contain: one bit per letter, digit and common
/// punctuation mark.
#[derive(Clone, Copy, Debug)]
struct CharSet(u64);

impl CharSet {
    fn new(text: &str) -> Self {
        let bits = text.bytes().map(|byte| match byte.to_ascii_lowercase() {
            letter @ b'a'..=b'z' => 1 << (letter - b'a'),
            sign @ b' '..=b'?' => 1 << sign,
            ..=0x7f => 0,
            // A search may normalize a non-ASCII character to an ASCII one.
            _ => u64::MAX,
        });
        Self(bits.fold(0, |all, bit| all | bit))
    }

    const fn contains(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }
}

/// A non-empty page of names. The entries are sorted; the text is in insertion order.
#[derive(Clone, Debug, Default)]
struct Page {
    text: String,
    entries: Vec<NameSpan>,
}

impl Page {
    #[inline]
    fn name(&self, entry: &NameSpan) -> PodName<'_> {
        let NameSpan { start, len, slash, is_assigned, .. } = *entry;
        PodName { full: &self.text[start..start + len], slash, is_assigned }
    }

    fn insert(&mut self, at: usize, (namespace, name): (&str, &str), is_assigned: bool) {
        if self.entries.len() == self.entries.capacity() {
            // Many pages stay half full, so doubling would waste as much memory as the entries take.
            self.entries.reserve_exact(NAMES_MAX / 16);
        }
        let start = self.text.len();
        self.text.extend([namespace, "/", name]);
        let full = &self.text[start..];
        let entry = NameSpan {
            start,
            len: full.len(),
            slash: namespace.len(),
            is_assigned,
            chars: CharSet::new(full),
        };
        self.entries.insert(at, entry);
    }

    fn remove(&mut self, at: usize) {
        let removed = self.entries.remove(at);
        self.text.drain(removed.start..removed.start + removed.len);
        for entry in self.entries.iter_mut().filter(|entry| entry.start > removed.start) {
            entry.start -= removed.len;
        }
    }

    fn halves(&self) -> [Arc<Self>; 2] {
        <[_; 2]>::from(self.entries.split_at(self.entries.len() / 2)).map(|entries| {
            let text = String::with_capacity(entries.iter().map(|entry| entry.len).sum());
            let mut half = Self { text, entries: Vec::with_capacity(entries.len()) };
            for (at, entry) in entries.iter().enumerate() {
                half.insert(at, self.name(entry).parts(), entry.is_assigned);
            }
            Arc::new(half)
        })
    }
}

/// The names of pods, sorted by namespace and name.
#[derive(Clone, Debug, Default)]
pub struct PodNames {
    pages: Vec<Arc<Page>>,
}

impl PodNames {
    /// Returns all names in order.
    pub fn iter(&self) -> impl Iterator<Item = PodName<'_>> {
        self.with_letters("")
    }

    /// Returns, in order, the names that contain every character of `text`, ignoring case. May include a few
    /// false positives. Does not read the text of the other names.
    pub fn with_letters(&self, text: &str) -> impl Iterator<Item = PodName<'_>> + use<'_> {
        let required = CharSet::new(text);
        self.pages.iter().flat_map(move |page| {
            page.entries
                .iter()
                .filter(move |entry| entry.chars.contains(required))
                .map(|entry| page.name(entry))
        })
    }

    /// Adds or updates a pod.
    pub fn insert(&mut self, pod: &Pod) {
        let (number, position) = self.locate(pod);
        if number == self.pages.len() {
            self.pages.push(Arc::default());
        }
        let page = &mut self.pages[number];
        match position {
            Ok(at) if page.entries[at].is_assigned == pod.is_assigned() => {}
            Ok(at) => Arc::make_mut(page).entries[at].is_assigned = pod.is_assigned(),
            Err(at) => Arc::make_mut(page).insert(at, parts(pod), pod.is_assigned()),
        }
        if page.entries.len() > NAMES_MAX {
            let halves = page.halves();
            self.pages.splice(number..=number, halves);
        }
    }

    /// Removes a pod.
    pub fn remove(&mut self, pod: &Pod) {
        let (number, Ok(at)) = self.locate(pod) else { return };
        Arc::make_mut(&mut self.pages[number]).remove(at);
        if self.pages[number].entries.is_empty() {
            self.pages.remove(number);
        }
    }

    /// Returns the index of the pod's page and the pod's position or insertion point in it.
    fn locate(&self, pod: &Pod) -> (usize, Result<usize, usize>) {
        let order = |page: &Page, entry: &NameSpan| page.name(entry).parts().cmp(&parts(pod));

        // An initial list is sorted, so it fills one page after another.
        if let Some(last) = self.pages.last()
            && last.entries.last().is_some_and(|entry| order(last, entry).is_lt())
        {
            return match last.entries.len() {
                NAMES_MAX => (self.pages.len(), Err(0)),
                len => (self.pages.len() - 1, Err(len)),
            };
        }

        let begins_before =
            |page: &Arc<Page>| page.entries.first().is_some_and(|first| order(page, first).is_le());
        let number = self.pages.partition_point(begins_before).saturating_sub(1);
        let Some(page) = self.pages.get(number) else { return (number, Err(0)) };
        (number, page.entries.binary_search_by(|entry| order(page, entry)))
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
        pod.metadata.namespace = key.namespace.clone();
        pod.metadata.name = key.name.clone();
        pod.spec.node_name = if is_assigned { "node" } else { "" }.into();
        pod
    }

    fn entries(names: &PodNames) -> Vec<(NamespacedName, bool)> {
        names.iter().map(|name| (name.key(), name.is_assigned)).collect()
    }

    #[test]
    fn letter_filter_skips_only_names_that_certainly_lack_a_character() {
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
        #[ignore = "slow"]
        fn index_matches_a_btree_map_and_clones_are_independent(
            changes in prop::collection::vec(("[a/-]{0,2}", "[a-c世/]{0,4}", any::<Option<bool>>()), 2_000..4_000),
        ) {
            let mut names = PodNames::default();
            let mut model = BTreeMap::new();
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
            prop_assert_eq!(entries(&copy), Vec::from_iter(model));
        }
    }
}
