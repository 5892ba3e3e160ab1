//! The rejections of each node in a full evaluation. Most nodes fail alike, and share one list.

use std::sync::Arc;

use crate::framework::Status;
use crate::full_evaluation::Rejection;

/// A rejection is compared with this many that have extended the same list. The limit keeps the cost linear if a
/// plugin words a different reason for each node.
const RECENT_EXTENSIONS: usize = 16;

#[derive(Default)]
struct List {
    rejections: Arc<[Rejection]>,
    /// The lists that have these rejections and one more.
    extensions: Vec<usize>,
}

/// A list of rejections for each of some nodes, which are numbered from 0.
pub(crate) struct RejectionLists {
    /// The first is empty.
    lists: Vec<List>,
    by_node: Vec<usize>,
}

impl RejectionLists {
    pub fn new(n_nodes: usize) -> Self {
        Self { lists: vec![List::default()], by_node: vec![0; n_nodes] }
    }

    pub fn of(&self, node: usize) -> &Arc<[Rejection]> {
        &self.lists[self.by_node[node]].rejections
    }

    /// Appends a rejection to those of a node.
    pub fn push(&mut self, node: usize, plugin: &'static str, status: &Status, is_for_nominated: bool) {
        let current = self.by_node[node];
        let is_wanted = |list: &usize| {
            let last = self.lists[*list].rejections.last();
            last.is_some_and(|it| {
                (&it.status, it.plugin, it.is_for_nominated) == (status, plugin, is_for_nominated)
            })
        };
        let recent = self.lists[current].extensions.iter().rev().take(RECENT_EXTENSIONS);
        if let Some(known) = recent.copied().find(is_wanted) {
            self.by_node[node] = known;
            return;
        }

        let added = Rejection { plugin, status: status.clone(), is_for_nominated };
        let rejections = self.of(node).iter().cloned().chain([added]).collect();
        self.by_node[node] = self.lists.len();
        self.lists.push(List { rejections, extensions: Vec::new() });
        self.lists[current].extensions.push(self.by_node[node]);
    }
}
