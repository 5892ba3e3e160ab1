//! The columns of a pod that depend on its containers.

use std::collections::BTreeMap;

use schedscope_api::NamespacedName;
use schedscope_api::inventory::PodColumns;
use schedscope_api::objects::{Pod, PodReadiness};
use schedscope_session::SessionView;

use crate::theme::Role;
use crate::unwatched::is_watched;

/// What is known about the containers of a pod.
#[derive(Clone, Debug)]
pub(super) enum Containers {
    Reported(PodColumns),
    /// The container states follow from the pod's phase and Ready condition.
    Implied,
    /// The simulation has bound the pod, and no kubelet runs it.
    NotSimulated,
    /// A sandbox has defined the pod as running, so there is no kubelet that could know better.
    Assumed,
    Unknown,
}

fn is_ready(pod: &Pod) -> bool {
    pod.readiness() == PodReadiness::Ready
}

impl Containers {
    pub(super) fn of(pod: &Pod, known: &BTreeMap<NamespacedName, PodColumns>, view: &SessionView) -> Self {
        let is_scheduled = matches!(pod.status.phase.as_str(), "" | "Pending");
        match known.get(&pod.key()).filter(|it| it.uid.is_empty() || it.uid == *pod.uid()) {
            Some(columns) => Self::Reported(columns.clone()),
            None if !pod.is_assigned() => Self::Implied,
            None if is_watched(view) => Self::Unknown,
            None if is_scheduled && view.input.inventory.pending_pod(pod).is_none() => Self::NotSimulated,
            None if !view.input.inventory.is_snapshot
                && pod.status.phase == "Running"
                && pod.readiness() == PodReadiness::Unreported =>
            {
                Self::Assumed
            }
            None => Self::Implied,
        }
    }

    pub(super) fn ready(&self, pod: &Pod) -> String {
        let n = pod.n_lasting_containers();
        match self {
            Self::Reported(columns) => columns.ready.to_string(),
            Self::Assumed => format!("{n}/{n}"),
            _ if is_ready(pod) => format!("{n}/{n}"),
            Self::Implied if pod.status.phase != "Running" || pod.readiness() != PodReadiness::Unreported => {
                format!("0/{n}")
            }
            _ => format!("?/{n}"),
        }
    }

    pub(super) fn restarts(&self) -> String {
        match self {
            Self::Reported(columns) => columns.restarts.to_string(),
            Self::Assumed | Self::Implied | Self::NotSimulated => String::from("0"),
            Self::Unknown => String::from("?"),
        }
    }

    pub(super) fn status<'a>(&'a self, pod: &'a Pod) -> (&'a str, Role) {
        let status = match self {
            _ if pod.is_terminating() && !pod.is_terminal() => "Terminating",
            Self::Reported(columns) => &columns.status,
            _ if !pod.spec.scheduling_gates.is_empty() => "SchedulingGated",
            Self::NotSimulated => "Scheduled",
            // A crashing pod is in the phase Running.
            Self::Unknown if !is_ready(pod) => "?",
            _ if pod.status.phase.is_empty() => "Pending",
            _ => &pod.status.phase,
        };

        let role = match status {
            "Running" => Role::StatusSuccess,
            "Scheduled" => Role::Text,
            "SchedulingGated" => Role::QueueGated,
            "Terminating" | "Completed" | "Succeeded" | "?" => Role::Muted,
            _ => Role::Warning,
        };
        (status, role)
    }
}
