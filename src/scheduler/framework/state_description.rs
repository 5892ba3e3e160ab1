//! A readable form of the entries of a [`CycleState`](super::CycleState).

use std::fmt::{self, Write};

use super::node_info::NodeInfo;
use super::pod_info::PodInfo;
use super::snapshot::Snapshot;

/// Maximum number of items shown of one list.
const MAX_ITEMS: usize = 12;

/// Maximum number of rows of one description.
const MAX_ROWS: usize = 200;

/// Maximum number of bytes of `Debug` output that are formatted.
const MAX_DEBUG_BYTES: usize = 4096;

/// The prefix of the keys that kube-scheduler does not have.
const OWN_PREFIX: &str = "schedscope/";

/// The cycle that a described entry belongs to.
#[derive(Clone, Copy)]
pub struct StateContext<'a> {
    /// The cycle's snapshot of the nodes.
    pub snapshot: &'a Snapshot,
    /// The pod.
    pub pod: &'a PodInfo,
    /// Whether the plugin's Filter has returned Success for the node at a position of the snapshot.
    pub has_passed: &'a dyn Fn(usize) -> bool,
}

impl<'a> StateContext<'a> {
    /// Iterates over the nodes for which the plugin's Filter has returned Success.
    pub fn passed_nodes(&self) -> impl Iterator<Item = &'a NodeInfo> {
        let nodes = self.snapshot.list().iter().enumerate();
        nodes.filter(|(position, _)| (self.has_passed)(*position)).map(|(_, node)| node.as_ref())
    }
}

/// One entry of a `CycleState`, as labeled rows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateDescription {
    /// The key under which a plugin written in Go stores the entry, such as `PreFilterPodTopologySpread`.
    pub key: String,
    /// One short line.
    pub summary: String,
    /// The contents.
    pub rows: Vec<StateRow>,
}

/// One row of a [`StateDescription`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateRow {
    /// The name of a field, or the key of an item.
    pub label: String,
    /// The value, or a note on `count`. May be empty.
    pub value: String,
    /// A number to compare with those of the neighboring rows. It is drawn as a bar.
    pub count: Option<i64>,
    /// The number of lists that contain the row.
    pub depth: usize,
}

impl StateDescription {
    /// Creates a description without rows.
    pub fn new(key: impl Into<String>, summary: impl Into<String>) -> Self {
        Self { key: key.into(), summary: summary.into(), rows: Vec::new() }
    }

    /// Describes the entry that kube-scheduler stores in every new CycleState, before any plugin runs.
    pub fn pods_to_activate() -> Self {
        Self::new("kubernetes.io/pods-to-activate", "for plugins")
    }

    /// Returns whether the entry is one that only schedscope's version of an in-tree plugin stores.
    pub fn is_schedscope_only(&self) -> bool {
        self.key.starts_with(OWN_PREFIX)
    }

    /// Creates the description of an entry of an in-tree plugin for which kube-scheduler has no key.
    pub(crate) fn without_upstream_key(name: &str, summary: impl Into<String>) -> Self {
        let mut description = Self::new(format!("{OWN_PREFIX}{name}"), summary);
        description.field("kube-scheduler", "does not store this in the CycleState");
        description
    }

    /// Adds a row with a value.
    pub fn field(&mut self, label: impl fmt::Display, value: impl fmt::Display) {
        self.rows.push(StateRow {
            label: label.to_string(),
            value: value.to_string(),
            count: None,
            depth: 0,
        });
    }

    /// Adds a row with a number that is drawn as a bar, and a note, which may be empty.
    pub fn count(&mut self, label: impl fmt::Display, count: i64, note: impl fmt::Display) {
        let label = label.to_string();
        let value = note.to_string();
        self.rows.push(StateRow { label, value, count: Some(count), depth: 0 });
    }

    /// Adds a row, and below it the rows that `add` adds for each item. Of a long list, only the first items are
    /// shown, followed by the number of the others. An empty list without a value is shown as `none`.
    pub fn list<T>(
        &mut self,
        label: impl fmt::Display,
        value: impl fmt::Display,
        items: impl IntoIterator<Item = T>,
        mut add: impl FnMut(&mut Self, T),
    ) {
        let mut items = items.into_iter();
        let mut nested = Self::default();
        items.by_ref().take(MAX_ITEMS).for_each(|item| add(&mut nested, item));
        nested.note_omitted(items.count());
        match value.to_string() {
            value if value.is_empty() && nested.rows.is_empty() => self.field(label, "none"),
            value => self.field(label, value),
        }
        self.rows.extend(nested.rows.into_iter().map(|row| StateRow { depth: row.depth + 1, ..row }));
    }

    /// Iterates over the rows, each with the labels that lead to it.
    pub fn paths(&self) -> impl Iterator<Item = (Vec<&str>, &StateRow)> {
        self.rows.iter().scan(Vec::new(), |path, row| {
            path.truncate(row.depth);
            path.push(row.label.as_str());
            Some((path.clone(), row))
        })
    }

    fn note_omitted(&mut self, n: usize) {
        if n > 0 {
            self.field(format!("and {n} more"), "");
        }
    }

    /// Limits the number of rows, whatever a plugin has added.
    pub(crate) fn bounded(mut self) -> Self {
        let n_omitted = self.rows.len().saturating_sub(MAX_ROWS);
        self.rows.truncate(MAX_ROWS);
        self.note_omitted(n_omitted);
        self
    }

    /// Describes an entry whose plugin does not describe it: one row for each line of its `Debug` output.
    pub(crate) fn from_debug(plugin: &str, data: &dyn fmt::Debug) -> Self {
        let mut description = Self::new(plugin, debug_prefix(format_args!("{data:?}"), 80));
        for line in debug_prefix(format_args!("{data:#?}"), MAX_DEBUG_BYTES).lines() {
            let text = line.trim_start();
            let depth = (line.len() - text.len()) / 4;
            description.rows.push(StateRow { label: text.to_owned(), depth, ..StateRow::default() });
        }
        description
    }
}

/// Formats at most `limit` bytes, so that the cost does not depend on the size of the data.
fn debug_prefix(arguments: fmt::Arguments<'_>, limit: usize) -> String {
    let mut prefix = Prefix { text: String::new(), limit };
    if prefix.write_fmt(arguments).is_err() {
        prefix.text.push('…');
    }
    prefix.text
}

/// A writer that fails when it is full.
struct Prefix {
    text: String,
    limit: usize,
}

impl Write for Prefix {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for character in text.chars() {
            if self.text.len() >= self.limit {
                return Err(fmt::Error);
            }
            self.text.push(character);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_ends_with_the_number_of_omitted_items() {
        let mut description = StateDescription::default();
        description.list("nodes", "", 0..5000, |rows, i| rows.count(i, i, ""));
        assert_eq!(description.rows.len(), 1 + MAX_ITEMS + 1);
        let last = description.rows.last().map(|row| (row.label.as_str(), row.depth));
        assert_eq!(last, Some(("and 4988 more", 1)));
    }

    #[test]
    fn debug_output_of_a_large_entry_is_cut_visibly() {
        let description = StateDescription::from_debug("Large", &vec!["é".repeat(40); 100_000]);
        assert!(description.summary.ends_with('…') && description.summary.len() < 100);
        assert!(description.rows.len() < 100);
        assert!(description.rows.last().is_some_and(|row| row.label.ends_with('…')));
    }
}
