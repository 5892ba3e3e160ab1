//! Pod garbage collection, which deletes the pods of nodes that do not exist.
//!
//! Follows `gcOrphaned` in `pkg/controller/podgc/gc_controller.go`: once a node has been missing for the
//! quarantine period (40 s), its pods are marked Failed with a DisruptionTarget condition and deleted
//! immediately. Upstream polls every 20 s; here collection runs exactly when the quarantine ends. Not
//! implemented here: the terminated pod threshold, and terminating pods that are unscheduled or on an
//! out-of-service node.

use schedscope_api::Str;

use super::pods::{COLLECTED, collected};
use super::settings::ControllerKind;
use crate::controllers::context::{Controller, ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::timers::Timer;
use crate::edit::kubectl::QUARANTINE;

const NAME: &str = "pod-garbage-collector";

#[derive(Clone, Debug, Default)]
pub(super) struct PodGcController;

impl Controller for PodGcController {
    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            Item::Node(node) if cx.api.objects().node(node).is_some() => {
                cx.timers.cancel(&Timer::Orphans(node.clone()))
            }
            Item::Node(node) => quarantine(cx, node),
            Item::Pod(key) => {
                let node = cx.pod(key).filter(|pod| pod.is_assigned()).map(|pod| pod.spec.node_name.clone());
                if let Some(node) = node.filter(|node| cx.api.objects().node(node).is_none()) {
                    quarantine(cx, &node);
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        if let Timer::Orphans(node) = timer {
            collect(cx, node);
        }
    }
}

/// Starts the quarantine of a missing node that has pods, unless it is already running.
fn quarantine(cx: &mut ControllerContext<'_>, node: &Str) {
    let timer = Timer::Orphans(node.clone());
    let has_pods = !cx.pods_on(node).is_empty()
        || cx.api.terminal_pods().any(|(_, pod)| pod["spec"]["nodeName"] == **node);
    if cx.settings.is_enabled(ControllerKind::Nodes) && has_pods && !cx.timers.is_set(&timer) {
        cx.timers.set(timer, cx.now + QUARANTINE);
    }
}

/// Deletes the pods of a node whose quarantine has ended.
fn collect(cx: &mut ControllerContext<'_>, node: &Str) {
    if cx.api.objects().node(node).is_some() || !cx.settings.is_enabled(ControllerKind::Nodes) {
        return;
    }
    for pod in cx.pods_on(node) {
        let failed = collected(&pod, cx.now);
        cx.api.end_pod(failed.clone(), None);
        cx.on_pod_finished(&failed);
        let note = format!("is deleted: its node {node} no longer exists");
        cx.log_event(NAME, "Pod", &pod.key(), EventMessage::progress(COLLECTED, note));
    }
    cx.api.remove_terminal_pods(|pod| pod["spec"]["nodeName"] == **node);
}
