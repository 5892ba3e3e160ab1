//! Pod garbage collection, which deletes the pods of nodes that do not exist.
//!
//! Follows `gcOrphaned` in `pkg/controller/podgc/gc_controller.go`: once a node has been missing for the
//! quarantine period (40 s), its pods are marked Failed with a DisruptionTarget condition and deleted
//! immediately. Upstream polls every 20 s; here collection runs exactly when the quarantine ends. Not
//! implemented here: the terminated pod threshold, and terminating pods that are unscheduled or on an
//! out-of-service node.

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Duration, Kind, Str};

use super::ControllerContext;
use super::kubelets::Ended;
use super::settings::ControllerKind;
use super::timers::Timer;
use super::workloads::Workloads;
use crate::controllers::EventMessage;
use crate::store::set_condition;

const NAME: &str = "pod-garbage-collector";

/// How long a node must be missing before its pods are deleted.
pub(crate) const QUARANTINE: Duration = Duration::from_secs(40);

/// Starts or cancels a node's quarantine after the node or its pods changed. Returns true if the node came
/// back during its quarantine.
pub(super) fn sync_quarantine(cx: &mut ControllerContext<'_>, node: &Str) -> bool {
    let alarm = Timer::Orphans(node.clone());
    if cx.api.objects().node(node).is_some() {
        let was_missing = cx.timer_queue.at(&alarm).is_some();
        cx.timer_queue.cancel(&alarm);
        return was_missing;
    }
    let has_pods = !cx.pods_on(node).is_empty()
        || cx.api.terminal_pods().any(|(_, pod)| pod["spec"]["nodeName"] == **node);
    if cx.settings.has(ControllerKind::Nodes) && has_pods && cx.timer_queue.at(&alarm).is_none() {
        cx.timer_queue.set(alarm, cx.now + QUARANTINE);
    }
    false
}

/// Deletes the pods of a node whose quarantine has ended.
pub(super) fn collect(cx: &mut ControllerContext<'_>, workloads: &mut Workloads, node: &Str) {
    if cx.api.objects().node(node).is_some() || !cx.settings.has(ControllerKind::Nodes) {
        return;
    }
    for pod in cx.pods_on(node) {
        let key = pod.key();
        let mut last = Pod::clone(&pod);
        "Failed".clone_into(&mut last.status.phase);
        let condition = PodCondition {
            type_: "DisruptionTarget".to_owned(),
            status: "True".to_owned(),
            reason: "DeletionByPodGC".to_owned(),
            message: "PodGC: node no longer exists".to_owned(),
            ..PodCondition::default()
        };
        set_condition(&mut last.status, condition, cx.now);
        cx.api.end_pod(last.clone(), None);
        workloads.ended(cx, &Ended { pod: last.into(), has_succeeded: false });
        let said =
            EventMessage::done("DeletionByPodGC", format!("is deleted: its node {node} no longer exists"));
        cx.log_event(NAME, Kind::Pod.as_str(), &key, said);
    }
    cx.api.remove_terminal_pods(|pod| pod["spec"]["nodeName"] == **node);
}
