//! A zone, a pool, or the nodes with a label, as the argument of a command.

use std::collections::BTreeMap;

use schedscope_api::Str;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::view::View;

use crate::panes::map::Grouping;

/// Nodes that have a name together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NodeGroup {
    /// `zone`, `pool` or the key of a label.
    pub kind: String,
    pub name: String,
    /// Sorted, and not empty.
    pub nodes: Vec<Str>,
}

impl NodeGroup {
    /// Returns the zones and the pools, as the map shows them.
    pub fn all(view: &View) -> Vec<Self> {
        let mut groups: BTreeMap<(&str, &str), Vec<Str>> = BTreeMap::new();
        for node in &view.nodes {
            let (pool, zone) = Grouping::PoolAndZone.place(node);
            for (kind, name) in [("zone", zone), ("pool", pool)] {
                if let Some(name) = name {
                    groups.entry((kind, name)).or_default().push(node.name().clone());
                }
            }
        }

        let group =
            |((kind, name), nodes): ((&str, &str), _)| Self { kind: kind.into(), name: name.into(), nodes };
        groups.into_iter().map(group).collect()
    }

    /// Returns the nodes with a label, whose key can lack its prefix, or else the zone or the pool with this name.
    pub fn with_label(view: &View, key: &str, value: &str) -> Option<Self> {
        let has_label = |node: &NodeInfo| {
            let mut labels = node.node().into_iter().flat_map(|node| node.metadata.labels.iter());
            labels.any(|(it, own)| **own == *value && (**it == *key || it.rsplit('/').next() == Some(key)))
        };
        let nodes: Vec<Str> =
            view.nodes.iter().filter(|it| has_label(it)).map(|it| it.name().clone()).collect();

        if nodes.is_empty() {
            return Self::all(view).into_iter().find(|group| group.kind == key && group.name == value);
        }
        Some(Self { kind: key.to_owned(), name: value.to_owned(), nodes })
    }

    /// Returns a label selector that matches exactly these nodes, if one label does.
    pub fn selector(&self, view: &View) -> Option<String> {
        let nodes = || view.nodes.iter().filter_map(|info| info.node());
        let first = nodes().find(|node| self.nodes.first() == Some(node.name()))?;
        let selects_all = |key: &&Str| {
            nodes().filter(|node| node.label(key) == Some(&self.name)).map(|node| node.name()).eq(&self.nodes)
        };

        let mut keys =
            first.metadata.labels.iter().filter(|(_, value)| ***value == *self.name).map(|(key, _)| key);
        // Of a label and its deprecated beta form, the current one sorts last.
        let key = keys.rfind(selects_all)?;
        Some(format!("{key}={}", self.name))
    }
}
