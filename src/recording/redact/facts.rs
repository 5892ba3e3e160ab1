//! Replaces the names in the facts of a history.

use schedscope_api::Str;
use schedscope_api::fact::{Fact, LastStatus, PodReference, PreemptedEvent};
use schedscope_api::finished_pod::{KubeletEviction, KubeletRejection, PodEnd, PodFailure};

use super::names::Names;

pub(super) fn redact(names: &mut Names, fact: &Fact) -> Fact {
    match fact {
        Fact::Preempted(event) => Fact::Preempted(PreemptedEvent {
            victim: pod_reference(names, &event.victim),
            node: names.name(&event.node).into(),
            preemptor: names.uid(&event.preemptor).into(),
        }),
        Fact::Outage(outage) => Fact::Outage(*outage),
        Fact::Finished(status) => Fact::Finished(LastStatus {
            pod: pod_reference(names, &status.pod),
            node: names.name(&status.node).into(),
            end: pod_end(names, status.end.clone()),
            message: Str::default(),
            at: status.at,
        }),
    }
}

fn pod_reference(names: &mut Names, pod: &PodReference) -> PodReference {
    PodReference {
        namespace: names.name(&pod.namespace).into(),
        name: names.name(&pod.name).into(),
        uid: names.uid(&pod.uid).into(),
    }
}

fn pod_end(names: &mut Names, mut end: PodEnd) -> PodEnd {
    use PodEnd::{Evicted, Failed, Rejected, Succeeded};

    match &mut end {
        Rejected(KubeletRejection::OutOf(resource)) | Evicted(KubeletEviction::LowOn(resource)) => {
            *resource = names.resource(resource).into();
        }
        Rejected(KubeletRejection::Pressure(condition)) => *condition = names.value("type", condition).into(),
        Evicted(KubeletEviction::EmptyDirLimit(volume)) => *volume = names.name(volume).into(),
        Failed(PodFailure::Container { name, reason, .. }) => {
            *name = names.name(name).into();
            *reason = names.value("reason", reason).into();
        }
        Rejected(KubeletRejection::Other(reason))
        | Failed(PodFailure::Disrupted(reason) | PodFailure::Other(reason)) => {
            *reason = names.value("reason", reason).into();
        }

        Succeeded
        | Failed(PodFailure::Deadline)
        | Rejected(
            KubeletRejection::NodeAffinity | KubeletRejection::NodePorts | KubeletRejection::SysctlForbidden,
        )
        | Evicted(
            KubeletEviction::StorageLimit
            | KubeletEviction::Preemption
            | KubeletEviction::NodeShutdown
            | KubeletEviction::Unknown,
        ) => {}
    }
    end
}
