//! Removes one kind from each golden cluster: every answer either stays the same or has a warning that names the
//! kind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::warnings::{Answer, Checked, Severity, StatedOutcome, Warnings};
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Str};
use schedscope_conformance::EPOCH;
use schedscope_sandbox::{ClusterSnapshot, Sandbox};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::trace::CycleOutcome;

use super::explain::{case, cases, whole_cluster};
use crate::support::sweep::Sweep;

/// The kinds whose removal can reverse a verdict although the answer has only a note: they set limits that are
/// rarely reached, or count toward them.
const MINOR: [Kind; 7] = [
    Kind::Service,
    Kind::StorageClass,
    Kind::CSIDriver,
    Kind::CSINode,
    Kind::PersistentVolume,
    Kind::PersistentVolumeClaim,
    Kind::VolumeAttachment,
];

/// Returns the node that the pod is placed on. Ties are broken by name, so that only scores change it.
fn placement(scheduler: &Scheduler, pod: &Arc<Pod>) -> Option<Str> {
    let trace = scheduler.evaluate(pod)?;
    let CycleOutcome::Tried { node } = &trace.outcome else { return None };
    let cluster = whole_cluster(scheduler);
    let choice =
        schedscope_analysis::explain::explain(ClusterState::of(&cluster), &pod.key(), None).ok()?.choice?;
    Some(choice.ties.iter().min().map_or_else(|| node.clone(), |first| first.as_str().into()))
}

fn without(scheduler: &Scheduler, kind: Kind) -> Scheduler {
    let mut scheduler = scheduler.clone();
    for object in scheduler.objects().of_kind(kind) {
        // The pending pods are the questions.
        if !matches!(&object, schedscope_api::Object::Pod(pod) if !pod.is_assigned()) {
            scheduler.handle(EPOCH, Input::Deleted(object));
            while scheduler.poll_effect().is_some() {}
        }
    }
    scheduler
}

/// Returns a snapshot in which every kind is listed, except that `kind` has this coverage.
fn snapshot(scheduler: &Scheduler, kind: Kind, coverage: Coverage) -> Sandbox {
    let mut kinds: BTreeMap<Str, Coverage> =
        Kind::ALL.iter().map(|kind| (kind.as_str().into(), Coverage::Listed)).collect();
    kinds.insert(kind.as_str().into(), coverage);
    let inventory = Inventory { is_snapshot: true, kinds, ..Inventory::default() };
    ClusterSnapshot::new(scheduler, inventory, EPOCH).resume(|_| {})
}

fn warnings(sandbox: &Sandbox, pod: &Arc<Pod>, node: Option<&Str>) -> Warnings {
    let outcome = if node.is_some() { StatedOutcome::Scheduled } else { StatedOutcome::Unschedulable };
    Answer::for_pod(sandbox, Arc::clone(pod), outcome).warnings()
}

fn severity(warnings: &Warnings, kind: Kind) -> Option<Severity> {
    warnings.iter().filter(|warning| warning.kinds().contains(&kind.as_str())).map(|it| it.severity).min()
}

#[test]
#[ignore = "slow"]
fn answer_without_a_kind_is_unchanged_or_names_the_kind() {
    let sweep = Sweep::one_in(12);
    let mut failures = Vec::new();
    let mut changed = BTreeSet::new();
    let (mut n_unchanged, mut n_false_alarms) = (0, 0);
    for (name, files) in sweep.select(cases().iter().filter(|(name, _)| !name.starts_with("big"))) {
        let case = case(files);
        let Some(first) = case.pending().first() else { continue };
        let complete = case.scheduler_for(first).unwrap();
        let pods = case.pending().iter().filter_map(|key| complete.objects().pods.get(key));
        // A gated pod has the same answer whatever the cluster contains.
        let pods = pods.filter(|pod| {
            complete.has_profile(&pod.spec.scheduler_name) && pod.spec.scheduling_gates.is_empty()
        });
        let answers: Vec<_> = pods.map(|pod| (pod, placement(&complete, pod))).collect();
        for &kind in Kind::ALL.iter().filter(|kind| complete.objects().count(**kind) > 0) {
            let reduced = without(&complete, kind);
            let absent = snapshot(&reduced, kind, Coverage::Absent);
            let forbidden = snapshot(&reduced, kind, Coverage::Forbidden);
            for (pod, expected) in &answers {
                let found = placement(&reduced, pod);
                let named = severity(&warnings(&absent, pod, found.as_ref()), kind);
                if found == *expected {
                    n_unchanged += 1;
                    n_false_alarms += usize::from(named == Some(Severity::Inconclusive));
                    continue;
                }
                changed.insert(kind);
                let place =
                    format!("{name}: {} without {kind}: {found:?} instead of {expected:?}", pod.key());
                if named.is_none() {
                    failures.push(format!("{place}, and no warning"));
                } else if found.is_some() != expected.is_some()
                    && !(found.is_some() && MINOR.contains(&kind))
                    && Checked::new((), &warnings(&forbidden, pod, found.as_ref())).verdict().is_some()
                {
                    failures.push(format!("{place}, and conclusive although the kind is forbidden"));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{} failures:\n{}", failures.len(), failures.join("\n"));
    // Each of these kinds changes an answer, so the test fails without its rule.
    let exercised = [
        Kind::Namespace,
        Kind::Service,
        Kind::StorageClass,
        Kind::CSIDriver,
        Kind::CSINode,
        Kind::CSIStorageCapacity,
        Kind::PersistentVolume,
        Kind::PersistentVolumeClaim,
        Kind::VolumeAttachment,
        Kind::DeviceClass,
        Kind::ResourceSlice,
        Kind::ResourceClaim,
        Kind::Node,
        Kind::Pod,
    ];
    assert!(!changed.is_empty());
    assert!(!sweep.is_full() || changed.is_superset(&BTreeSet::from(exercised)), "{changed:?}");
    // A warning on every answer would pass the checks above. The share varies more in a sample.
    let answers_per_false_alarm = if sweep.is_full() { 5 } else { 3 };
    assert!(
        n_false_alarms * answers_per_false_alarm < n_unchanged,
        "{n_false_alarms} of {n_unchanged} unchanged answers are inconclusive"
    );
}
