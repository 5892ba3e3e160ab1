//! Classifies one of the nodes that fail alike, for all of them.

use std::collections::BTreeMap;
use std::rc::Rc;

use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::full_evaluation::NodeEvaluation;

use super::obstacle::{Classifier, Obstacle};

/// A node is compared with this many earlier ones that have its rejections and its size.
const RECENT_NODES: usize = 4;
/// In a cluster of up to this many nodes, a debug build classifies each node too, and compares the results.
const MAX_RECLASSIFIED: usize = 64;

/// A node that has been classified.
struct Example<'a> {
    node: &'a NodeInfo,
    obstacles: Rc<[Obstacle]>,
}

/// The obstacles of the nodes of one evaluation.
pub(super) struct SharedObstacles<'a> {
    classifier: Classifier<'a>,
    /// By the likeness of their rejections, and by their allocatable CPU and memory.
    examples: BTreeMap<(usize, i64, i64), Vec<Example<'a>>>,
}

impl<'a> SharedObstacles<'a> {
    pub const fn new(classifier: Classifier<'a>) -> Self {
        Self { classifier, examples: BTreeMap::new() }
    }

    pub fn of(&mut self, node: &'a NodeInfo, result: &NodeEvaluation) -> Rc<[Obstacle]> {
        let classifier = &self.classifier;
        let size = node.allocatable();
        let examples = self.examples.entry((result.likeness(), size.milli_cpu, size.memory)).or_default();

        let mut recent = examples.iter().rev().take(RECENT_NODES);
        if let Some(example) = recent.find(|it| classifier.treats_alike(it.node, node, &result.rejections)) {
            debug_assert!(
                classifier.trace.snapshot.num_nodes() > MAX_RECLASSIFIED
                    || *example.obstacles == *classifier.obstacles(node, &result.rejections),
                "{} does not fail like {}",
                node.name(),
                example.node.name()
            );
            return Rc::clone(&example.obstacles);
        }

        let obstacles = Rc::from(classifier.obstacles(node, &result.rejections));
        examples.push(Example { node, obstacles: Rc::clone(&obstacles) });
        obstacles
    }

    /// Returns each obstacle that any node has had, once.
    pub fn distinct(&self) -> Vec<Obstacle> {
        let mut all = Vec::from_iter(self.examples.values().flatten().flat_map(|it| it.obstacles.iter()));
        all.sort();
        all.dedup();
        all.into_iter().cloned().collect()
    }
}
