//! Arranges nodes in rows and columns by two of their labels.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::autoscaling::labels;
use schedscope_api::label::ZONE;
use schedscope_api::objects::Node;
use schedscope_scheduler::framework::NodeInfo;

use crate::widgets::text;

/// The prefix of the labels whose names are a node's roles.
const ROLE_PREFIX: &str = "node-role.kubernetes.io/";

/// The labels by which the map groups nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Grouping {
    /// A row for each pool and a column for each zone, found by the usual labels.
    #[default]
    PoolAndZone,
    /// A row for each value of the first label, and a column for each value of the second.
    Labels(Str, Option<Str>),
}

impl Grouping {
    /// Returns the names of a node's row and column.
    pub(crate) fn place<'n>(&self, info: &'n NodeInfo) -> (Option<&'n str>, Option<&'n str>) {
        let Some(node) = info.node() else { return (None, None) };
        match self {
            Self::PoolAndZone => (pool_of(node), node.label(ZONE)),
            Self::Labels(row, column) => (node.label(row), column.as_ref().and_then(|key| node.label(key))),
        }
    }

    /// Returns what the rows and the columns stand for, without the prefixes of the labels.
    fn headings(&self) -> [String; 2] {
        let keys = match self {
            Self::PoolAndZone => ["pool", "zone"],
            Self::Labels(row, column) => [row, column.as_deref().unwrap_or_default()],
        };
        keys.map(|key| key.rsplit('/').next().unwrap_or_default().to_uppercase())
    }
}

/// The instance type or a role stands in for the pool of a node that has none.
fn pool_of(node: &Node) -> Option<&str> {
    let all = &node.metadata.labels;
    let instance_type = || all.iter().find(|(key, _)| key.ends_with("instance-type")).map(|(_, it)| &**it);
    let role = || all.keys().find_map(|key| key.strip_prefix(ROLE_PREFIX));
    labels::pool_of(node).or_else(instance_type).or_else(role)
}

/// The index of a node, and those of its row and its column.
pub(super) type Placed = (usize, [usize; 2]);

/// Nodes by row and column.
#[derive(Clone, Debug, Default)]
pub(super) struct Groups {
    /// The sanitized names of the rows. The only row has an empty name if no node has the label.
    pub(super) rows: Vec<String>,
    /// Like `rows`, for the columns.
    pub(super) columns: Vec<String>,
    /// What the rows and the columns stand for.
    pub(super) headings: [String; 2],
    /// The indexes of the nodes, by row and then by column.
    pub(super) blocks: Vec<Vec<Vec<usize>>>,
}

impl Groups {
    /// Groups the nodes. Beyond the limits, rows or columns are merged into one: those whose nodes have the highest
    /// `rank`, and of these the smallest.
    pub(super) fn new<R: Ord + Copy>(
        nodes: &[Arc<NodeInfo>],
        grouping: &Grouping,
        limits: (usize, usize),
        rank: impl Fn(usize) -> R,
    ) -> Self {
        let (by_row, by_column): (Vec<_>, Vec<_>) = nodes.iter().map(|node| grouping.place(node)).unzip();
        let (rows, row_of) = axis(&by_row, limits.0, &rank);
        let (columns, column_of) = axis(&by_column, limits.1, &rank);
        let mut blocks = vec![vec![Vec::new(); columns.len()]; rows.len()];
        for (node, (row, column)) in row_of.into_iter().zip(column_of).enumerate() {
            blocks[row][column].push(node);
        }
        Self { rows, columns, headings: grouping.headings(), blocks }
    }

    pub(super) fn has_headings(&self) -> bool {
        self.columns.iter().any(|name| !name.is_empty())
    }

    /// Returns all nodes, row by row, each with its row and its column.
    pub(super) fn nodes(&self) -> impl Iterator<Item = Placed> {
        self.blocks.iter().enumerate().flat_map(|(row, blocks)| {
            let columns = blocks.iter().enumerate();
            columns.flat_map(move |(column, nodes)| nodes.iter().map(move |node| (*node, [row, column])))
        })
    }
}

/// Returns at most `limit` names for the values, and the index of each value's name.
fn axis<R: Ord + Copy>(
    values: &[Option<&str>],
    limit: usize,
    rank: impl Fn(usize) -> R,
) -> (Vec<String>, Vec<usize>) {
    let mut counts: BTreeMap<Option<&str>, (R, Reverse<usize>)> = BTreeMap::new();
    for (node, value) in values.iter().enumerate() {
        let (lowest, Reverse(count)) = counts.entry(*value).or_insert((rank(node), Reverse(0)));
        *lowest = rank(node).min(*lowest);
        *count += 1;
    }

    // Beyond the limit, the values with the lowest rank and the most nodes are kept. The rest share one group.
    let mut kept: Vec<Option<&str>> = counts.keys().copied().collect();
    if kept.len() > limit.max(1) {
        kept.sort_by_key(|value| counts[value]);
        kept.truncate(limit.saturating_sub(1));
    }
    kept.sort_by_key(|value| (value.is_none(), *value));

    let name = |value: &Option<&str>| match value {
        Some(value) => text::clean(value).into_owned(),
        None if counts.len() == 1 => String::new(),
        None => String::from("<none>"),
    };
    let mut names: Vec<String> = kept.iter().map(name).collect();
    match counts.len() - kept.len() {
        0 => {}
        _ if kept.is_empty() => names.push(String::new()),
        n => names.push(format!("{n} others")),
    }

    let indexes: BTreeMap<Option<&str>, usize> = kept.iter().copied().zip(0..).collect();
    (names, values.iter().map(|value| indexes.get(value).copied().unwrap_or(kept.len())).collect())
}
