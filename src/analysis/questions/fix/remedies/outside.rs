//! Remedies for causes other than the scheduler's filters.

use schedscope_api::objects::{Labels, Pod};
use schedscope_api::workloads::Workload;

use super::advice::Advice;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use super::taints;
use crate::causes::{Gate, OutsideCause};
use crate::evidence::Evidence;
use crate::fix::change::{Change, Risk, TemplateEdit, UpdateStrategy};

const STATEFUL_POD_NAME: &str = "statefulset.kubernetes.io/pod-name";

pub(super) fn cause(cx: &Context<'_>, cause: &OutsideCause, out: &mut Remedies) {
    let is_deployment = &*cx.workload.kind == "Deployment";
    match cause {
        OutsideCause::Gated { gates } => gated(gates, out),
        OutsideCause::SchedulerMissing { nearest: Some(name), .. } => {
            out.add(Proposal::edit(Risk::Low, TemplateEdit::SetSchedulerName(name.clone())));
        }
        OutsideCause::SchedulerMissing { name, nearest: None } => {
            let edit = TemplateEdit::SetSchedulerName("default-scheduler".into());
            out.add(Proposal::edit(Risk::Medium, edit).with_notes([Advice::SchedulerFeatures(name.clone())]));
        }
        OutsideCause::VolumeInUse(volume) if is_deployment && volume.blocks_rollout() => {
            out.add(Proposal::new(Risk::Medium, [Change::Strategy(UpdateStrategy::Recreate)]));
        }
        OutsideCause::VolumeInUse(_) => join_holder(cx, out),
        OutsideCause::NotCreated(_) if is_deployment && cause.is_quota() => {
            out.add(Proposal::new(
                Risk::Low,
                [Change::Strategy(UpdateStrategy::NoSurge { max_unavailable: 1 })],
            ));
        }
        // No change that can be simulated resolves the others.
        _ => {}
    }
}

/// Moves the pod to the node of the pod that has its volume. That costs less than to move the pod that runs.
fn join_holder(cx: &Context<'_>, out: &mut Remedies) {
    let mut evidence = cx.diagnosis.evidence.iter();
    let Some(holder) =
        evidence.find_map(|it| if let Evidence::VolumeHolder(it) = it { Some(it) } else { None })
    else {
        return;
    };
    let Some(pod) = cx.objects().pods.get(&holder.pod) else { return };

    let labels = lasting_labels(cx, pod);
    if labels.is_empty() {
        return;
    }

    let affinity = TemplateEdit::JoinPod { pod: pod.metadata.name.clone(), labels };
    let tolerations =
        holder.taints.iter().map(|taint| TemplateEdit::AddToleration(taints::toleration(taint)));
    out.add(Proposal::new(Risk::Low, std::iter::once(affinity).chain(tolerations).map(Change::Template)));
}

/// Returns labels that identify a pod, and that its replacement also has.
fn lasting_labels(cx: &Context<'_>, pod: &Pod) -> Labels {
    if let Some((key, name)) = pod.metadata.labels.get_key_value(STATEFUL_POD_NAME) {
        return Labels::from_iter([(key.clone(), name.clone())]);
    }

    let selector = cx.cluster.declared_workload(pod, true).and_then(Workload::label_selector);
    let mut labels = selector.map_or(&pod.metadata.labels, |it| &it.match_labels).clone();
    labels.retain(|key, _| !key.ends_with("-hash"));
    labels
}

fn gated(gates: &[Gate], out: &mut Remedies) {
    let removals =
        gates.iter().map(|gate| Change::Template(TemplateEdit::RemoveGate(gate.name.as_str().into())));
    out.add(Proposal::new(Risk::High, removals));
}
