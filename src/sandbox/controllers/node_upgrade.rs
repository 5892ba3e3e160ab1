//! Simulates the rolling upgrade of a node pool, which replaces each node with a new one.
//!
//! As in the surge upgrades of managed clusters, only the node that is drained is cordoned, so a pod can move several times.

use std::collections::VecDeque;

use schedscope_api::{Duration, Str};

use super::context::ControllerContext;
use super::drain::Drainer;
use super::event_log::EventMessage;
use super::timers::Timer;
use crate::edit::{EditError, cluster, kubectl, new_node};

const NAME: &str = "node-upgrade";
/// Assumed time from the end of a drain until the next new node is ready.
const BOOT_TIME: Duration = Duration::from_secs(120);
/// Assumed time from then until the next drain, in which waiting pods start on the new node.
const PAUSE: Duration = Duration::from_secs(30);

/// Assumed time from the end of a drain until the start of the next.
pub(super) const DRAIN_INTERVAL: Duration = BOOT_TIME.saturating_add(PAUSE);

/// What the upgrade waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Pause,
    Drain,
    Boot,
}

/// An upgrade in progress.
#[derive(Clone, Debug)]
pub(super) struct NodeUpgrade {
    /// The old nodes, starting with the one whose turn it is.
    nodes: VecDeque<Str>,
    /// How many nodes ahead of that one the new nodes are added.
    surge: usize,
    stage: Stage,
}

impl NodeUpgrade {
    /// Adds the first `surge` new nodes.
    pub fn start(cx: &mut ControllerContext<'_>, nodes: Vec<Str>, surge: usize) -> Result<Self, EditError> {
        for node in nodes.iter().take(surge) {
            new_node::add_copies(cx, node, 1)?;
        }
        cx.timers.set(Timer::Upgrade, cx.now + PAUSE);
        Ok(Self { nodes: nodes.into(), surge, stage: Stage::Pause })
    }

    /// Takes the steps that are due. Returns whether the upgrade continues.
    pub fn advance(&mut self, cx: &mut ControllerContext<'_>, drainer: &mut Drainer) -> bool {
        while let Some(node) = self.nodes.front().cloned() {
            if cx.timers.is_set(&Timer::Upgrade) || drainer.is_draining(&node) {
                return true;
            }
            if let Err(error) = self.step(cx, drainer, &node) {
                cx.log_node_event(NAME, &node, EventMessage::warning("UpgradeFailed", error.to_string()));
                break;
            }
        }
        false
    }

    fn step(
        &mut self,
        cx: &mut ControllerContext<'_>,
        drainer: &mut Drainer,
        node: &Str,
    ) -> Result<(), EditError> {
        match self.stage {
            Stage::Pause => {
                drainer.start(cx, std::slice::from_ref(node), true)?;
                self.stage = Stage::Drain;
            }
            Stage::Drain => {
                if !kubectl::get_node(cx.api, node)?.spec.unschedulable {
                    return Err(EditError::DrainInterrupted(node.clone()));
                }

                // Without a surge, the cordoned node is kept until it has been copied.
                if self.surge > 0 {
                    cluster::remove_node(cx, node)?;
                }
                cx.timers.set(Timer::Upgrade, cx.now + BOOT_TIME);
                self.stage = Stage::Boot;
            }
            Stage::Boot => {
                if let Some(original) = self.nodes.get(self.surge) {
                    new_node::add_copies(cx, original, 1)?;
                }
                if self.surge == 0 {
                    cluster::remove_node(cx, node)?;
                }

                self.nodes.pop_front();
                cx.timers.set(Timer::Upgrade, cx.now + PAUSE);
                self.stage = Stage::Pause;
            }
        }
        Ok(())
    }
}
