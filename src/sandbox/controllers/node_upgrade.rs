//! Simulates the rolling upgrade of a node pool, which replaces or reboots each node.
//!
//! As in the surge upgrades of managed clusters, only the node that is drained is cordoned, so a pod can move several times.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str};

use super::context::ControllerContext;
use super::drain::Drainer;
use super::event_log::EventMessage;
use super::pod_replacement::{EvictionOutcome, eviction_outcome, recreated_pod};
use super::prediction::PredictionController;
use super::timers::Timer;
use crate::edit::{EditError, UpgradeStrategy, cluster, kubectl, new_node};
use crate::pod_purpose::is_node_agent;
use crate::store::node_state::is_serving;
use crate::store::{pod_condition, set_condition};

const NAME: &str = "node-upgrade";
/// Assumed time from the end of a drain until the next new node, or the rebooted one, is ready.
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
    strategy: UpgradeStrategy,
    stage: Stage,
    /// What an upgrade in place restores on that node.
    reboot: Reboot,
}

impl NodeUpgrade {
    /// Adds the new nodes of the surge.
    pub fn start(
        cx: &mut ControllerContext<'_>,
        nodes: Vec<Str>,
        strategy: UpgradeStrategy,
    ) -> Result<Self, EditError> {
        if let UpgradeStrategy::Surge(surge) = strategy {
            for node in nodes.iter().take(surge) {
                new_node::add_copies(cx, node, 1)?;
            }
        }

        cx.timers.set(Timer::Upgrade, cx.now + PAUSE);
        Ok(Self { nodes: nodes.into(), strategy, stage: Stage::Pause, reboot: Reboot::default() })
    }

    pub fn current_node(&self) -> Option<&Str> {
        self.nodes.front()
    }

    /// Takes the steps that are due. Returns whether the upgrade continues.
    pub fn advance(
        &mut self,
        cx: &mut ControllerContext<'_>,
        drainer: &mut Drainer,
        prediction: &mut PredictionController,
    ) -> bool {
        while let Some(node) = self.nodes.front().cloned() {
            if cx.timers.is_set(&Timer::Upgrade) || drainer.is_draining(&node) {
                return true;
            }
            if let Err(error) = self.step(cx, drainer, prediction, &node) {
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
        prediction: &mut PredictionController,
        node: &Str,
    ) -> Result<(), EditError> {
        match self.stage {
            Stage::Pause => {
                self.reboot = Reboot::before_drain(cx, node)?;
                drainer.start(cx, std::slice::from_ref(node), true)?;
                self.stage = Stage::Drain;
            }
            Stage::Drain => {
                if !kubectl::get_node(cx.api, node)?.spec.unschedulable {
                    return Err(EditError::DrainInterrupted(node.clone()));
                }

                match self.strategy {
                    UpgradeStrategy::InPlace => self.reboot.shut_down(cx, node),
                    // The cordoned node is kept until it has been copied.
                    UpgradeStrategy::Surge(0) => {}
                    UpgradeStrategy::Surge(_) => _ = cluster::remove_node(cx, node)?,
                }
                cx.timers.set(Timer::Upgrade, cx.now + BOOT_TIME);
                self.stage = Stage::Boot;
            }
            Stage::Boot => {
                match self.strategy {
                    UpgradeStrategy::InPlace => self.reboot.finish(cx, prediction, node)?,
                    UpgradeStrategy::Surge(surge) => {
                        if let Some(original) = self.nodes.get(surge) {
                            new_node::add_copies(cx, original, 1)?;
                        }
                        if surge == 0 {
                            cluster::remove_node(cx, node)?;
                        }
                    }
                }

                self.nodes.pop_front();
                cx.timers.set(Timer::Upgrade, cx.now + PAUSE);
                self.stage = Stage::Pause;
            }
        }
        Ok(())
    }
}

/// The reboot of a drained node.
#[derive(Clone, Debug, Default)]
struct Reboot {
    /// A node that was cordoned before the upgrade stays so.
    was_cordoned: bool,
    /// The per-node agent pods that have no controller. They are recreated after the reboot, as their operator would
    /// do.
    agents: Vec<Arc<Pod>>,
    /// The pods that stayed on the node during the drain and were ready until the reboot.
    stopped: Vec<Arc<Pod>>,
}

impl Reboot {
    fn before_drain(cx: &ControllerContext<'_>, node: &Str) -> Result<Self, EditError> {
        let mut agents = cluster::pods_on(cx.api, node);
        agents.retain(|pod| {
            eviction_outcome(pod) == EvictionOutcome::Lost && is_node_agent(pod, cx.api.objects())
        });

        let was_cordoned = kubectl::get_node(cx.api, node)?.spec.unschedulable;
        Ok(Self { was_cordoned, agents, stopped: Vec::new() })
    }

    fn shut_down(&mut self, cx: &mut ControllerContext<'_>, node: &Str) {
        self.stopped = cluster::pods_on(cx.api, node);
        self.stopped.retain(|pod| is_serving(cx.api.objects(), pod));
        for pod in &self.stopped {
            report_ready(cx, pod, "False");
        }
    }

    fn finish(
        &self,
        cx: &mut ControllerContext<'_>,
        prediction: &mut PredictionController,
        node: &Str,
    ) -> Result<(), EditError> {
        for stopped in &self.stopped {
            let Some(pod) = cx.pod(&stopped.key()).filter(|pod| pod.uid() == stopped.uid()) else { continue };
            if !prediction.restart_pod(cx, &pod.key()) {
                report_ready(cx, &pod, "True");
            }
        }

        if self.was_cordoned {
            return Ok(());
        }

        kubectl::uncordon(cx.api, node)?;
        for agent in &self.agents {
            let mut pod = recreated_pod(agent, agent.metadata.name.clone());
            pod.spec.node_name = node.clone();
            if let Err(error) = cx.api.create(pod.into(), cx.now) {
                cx.log_event(
                    NAME,
                    "Pod",
                    &agent.key(),
                    EventMessage::warning("FailedCreate", error.to_string()),
                );
            }
        }
        Ok(())
    }
}

fn report_ready(cx: &mut ControllerContext<'_>, pod: &Arc<Pod>, status: &str) {
    let mut updated = Pod::clone(pod);
    set_condition(&mut updated.status, pod_condition("Ready", status, "", ""), cx.now);
    cx.update_pod(pod, updated);
}
