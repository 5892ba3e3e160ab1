//! What can be done with the selection. The footer, the palette and the help all read this one table.

use schedscope_analysis::traces::locate_pod;
use schedscope_api::NamespacedName;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::workloads::WorkloadKind::{DaemonSet, Deployment, ReplicaSet, StatefulSet};
use schedscope_debugger::changes::{ChangeState, ChangeView};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::QueueRow;
use schedscope_session::SessionView;

use crate::action::{Action, Hint};
use crate::chrome::SessionRole;
use crate::commands::{score_plugin_names, shows_live_cluster};
use crate::panes::{PaneId, Subject};

/// Whose cycle the step keys run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum StepTarget {
    /// That of whichever pod the scheduler attempts next.
    #[default]
    NextPod,
    /// That of the selected pod, out of turn.
    Pod(NamespacedName),
    /// That of the pod whose past cycle is shown in place of the scheduler's latest.
    Explained(NamespacedName),
    /// None, because a table has no selected pod.
    Nothing,
}

/// The selection, with the state of the console that decides what can be done with it.
#[derive(Clone, Copy)]
pub(crate) struct Selection<'a> {
    pub(crate) view: &'a SessionView,
    pub(crate) subject: Option<&'a Subject>,
    /// The pod that the focused pane is about, also while a node is selected.
    pub(crate) pod: Option<&'a NamespacedName>,
    pub(crate) step: &'a StepTarget,
    pub(crate) pane: PaneId,
    /// Whether the focus is on the pending table or a list, or on a page that was opened from one.
    pub(crate) is_in_table: bool,
    pub(crate) session_role: Option<SessionRole>,
}

/// A command that applies to some selections.
#[derive(Debug)]
pub(crate) struct Offer {
    /// The command line, which takes its object from the selection.
    pub(crate) line: &'static str,
    pub(crate) hint: Hint,
    applies: fn(&Selection<'_>) -> bool,
}

impl Offer {
    /// Returns the action whose key runs the command, if there is one.
    pub(crate) fn action(&self) -> Option<Action> {
        match self.line {
            "cordon" | "uncordon" => Some(Action::ToggleCordon),
            line => Action::parse(line),
        }
    }
}

const fn offer(
    line: &'static str,
    label: &'static str,
    rank: u8,
    applies: fn(&Selection<'_>) -> bool,
) -> Offer {
    Offer { line, hint: Hint { rank, label }, applies }
}

/// The rank of an offer for which the footer has no room at any width.
pub(crate) const NOT_IN_FOOTER: u8 = u8::MAX;

/// The most specific offers come first. Of the rows with the same command, the first that applies is used.
const OFFERS: &[Offer] = &[
    offer("open", "diff", 2, |it| it.change().is_some() && it.pane != PaneId::Details),
    offer("undo", "switch on", 1, |it| {
        it.switchable().is_some_and(|change| change.state == ChangeState::Off)
    }),
    offer("undo", "switch off", 1, |it| it.switchable().is_some()),
    offer("copy", "copy command", 3, |it| {
        it.change().is_some_and(|change| !change.details.commands.is_empty())
    }),
    offer("permit allow", "allow", 1, |it| it.can_control() && it.is_waiting()),
    offer("permit reject", "reject", 1, |it| it.can_control() && it.is_waiting()),
    offer("goto", "its cycle", 2, |it| it.has_cycle() && !matches!(it.subject, Some(Subject::Pod(_)))),
    offer("cycle pick", "pick node", 3, |it| it.can_control() && it.can_pick_node()),
    offer("cycle pick", "take it next", 3, |it| it.can_skip_queue() && !it.is_rejected()),
    offer("cycle pick", "take it next", 10, |it| it.can_skip_queue()),
    offer("uncordon", "uncordon", 3, |it| it.can_control() && it.is_node() && it.is_cordoned()),
    offer("uncordon", "uncordon", 12, |it| it.can_control() && it.is_cordoned()),
    offer("cordon", "cordon", 3, |it| it.can_control() && it.is_node() && !it.is_cordoned()),
    offer("cordon", "cordon", 12, |it| it.can_control() && it.has_node() && !it.is_cordoned()),
    offer("drain", "drain", 5, |it| it.can_control() && it.is_node()),
    offer("drain", "drain", NOT_IN_FOOTER, |it| it.can_control() && it.has_node()),
    offer("whatif drain", "simulate a drain", NOT_IN_FOOTER, |it| it.has_node()),
    offer("open", "cause", 1, |it| it.pane == PaneId::Pending),
    offer("explain", "explain", 10, |it| it.pane == PaneId::Pending),
    offer("explain", "explain", 6, |it| it.can_explain()),
    offer("fix", "fix", 1, |it| it.is_in_table && it.is_pending()),
    offer("fix", "fix", 5, |it| it.is_rejected()),
    offer("fix", "fix", 8, |it| it.is_pending() && !it.is_waiting() || it.is_workload()),
    offer("cycle", "schedule", 2, |it| it.can_control() && it.is_in_table && it.is_pending()),
    offer("phase", "step it", 4, |it| it.can_control() && it.is_in_table && it.is_pending()),
    offer("goto", "last cycle", 11, |it| it.has_cycle() && !it.is_pod_of_shown_cycle()),
    offer("open", "open", 10, |_| true),
    offer("edit", "edit", 3, |it| it.pane == PaneId::Pending && it.can_edit()),
    offer("edit", "edit", 9, |it| it.can_edit()),
    offer("describe", "describe", NOT_IN_FOOTER, |_| true),
    offer("yaml", "yaml", 15, |it| it.is_object()),
    offer("capacity", "count replicas that fit", NOT_IN_FOOTER, |it| it.has_pod()),
    offer("taint", "taint", NOT_IN_FOOTER, |it| it.can_control() && it.has_node()),
    offer("label", "label", NOT_IN_FOOTER, |it| it.can_control() && it.has_node()),
    offer("scale", "scale", NOT_IN_FOOTER, |it| {
        it.can_change_workload([Deployment, StatefulSet, ReplicaSet])
    }),
    offer("rollout restart", "restart", NOT_IN_FOOTER, |it| {
        it.can_change_workload([Deployment, StatefulSet, DaemonSet])
    }),
    offer("weight", "weights", 12, |it| it.can_control() && it.has_node_by_score()),
    offer("set weight", "N", NOT_IN_FOOTER, |it| it.can_change() && it.has_weight()),
    offer("break here", "break on it", NOT_IN_FOOTER, |it| it.can_control() && it.can_break()),
    offer("copy", "copy the name", NOT_IN_FOOTER, |it| it.is_object() || it.has_node() || it.has_pod()),
    offer("delete", "delete", NOT_IN_FOOTER, |it| {
        it.can_change() && (it.is_object() || it.has_pod() || it.has_node())
    }),
];

impl Selection<'_> {
    /// Returns what can be done with the selection, the most specific first.
    pub(crate) fn offers(&self) -> Vec<&'static Offer> {
        if self.subject.is_none() {
            return Vec::new();
        }

        let mut offers: Vec<&Offer> = Vec::new();
        for offer in OFFERS {
            if offers.iter().all(|other| other.line != offer.line) && (offer.applies)(self) {
                offers.push(offer);
            }
        }
        offers
    }

    /// Returns whether this console can step and change the session.
    pub(crate) fn can_control(&self) -> bool {
        self.view.failure.is_none() && self.session_role != Some(SessionRole::Observer)
    }

    fn can_change(&self) -> bool {
        self.can_control() && !shows_live_cluster(self.view)
    }

    fn change(&self) -> Option<&ChangeView> {
        self.subject?.change(self.view)
    }

    /// Returns the selected change, if it can be switched off and on.
    pub(crate) fn switchable(&self) -> Option<&ChangeView> {
        let change = self.change()?;
        (self.can_control() && !change.is_recorded).then_some(change)
    }

    fn can_change_workload(&self, kinds: [WorkloadKind; 3]) -> bool {
        let is_of_kind = matches!(self.subject, Some(Subject::Workload(kind, _)) if kinds.contains(kind));
        is_of_kind && self.can_control() && self.view.controllers.is_some()
    }

    /// Returns whether scores have selected the node of the pod, as far as the console can tell without its cycle.
    fn has_node_by_score(&self) -> bool {
        match &self.view.scheduler.cycle {
            Some(trace) if self.is_pod_of_shown_cycle() => {
                trace.score.is_some() && trace.selected_node().is_some()
            }
            _ => self
                .pod
                .and_then(|pod| self.view.scheduler.pods.get(pod))
                .is_some_and(|pod| pod.is_assigned() && !pod.is_static()),
        }
    }

    fn has_weight(&self) -> bool {
        let Some(Subject::Plugin { plugin, .. } | Subject::Cell { plugin, .. }) = self.subject else {
            return false;
        };
        score_plugin_names(&self.view.scheduler).iter().any(|name| **name == **plugin)
    }

    fn has_pod(&self) -> bool {
        self.subject.and_then(Subject::pod).is_some()
    }

    fn has_node(&self) -> bool {
        self.subject.and_then(Subject::node).is_some()
    }

    const fn is_node(&self) -> bool {
        matches!(self.subject, Some(Subject::Node(_)))
    }

    const fn is_workload(&self) -> bool {
        matches!(self.subject, Some(Subject::Workload(..)))
    }

    const fn is_plugin(&self) -> bool {
        matches!(self.subject, Some(Subject::Plugin { .. } | Subject::Cell { .. }))
    }

    const fn is_object(&self) -> bool {
        self.is_node()
            || self.is_workload()
            || matches!(self.subject, Some(Subject::Pod(_) | Subject::Object(..)))
    }

    /// Returns whether the selection is or belongs to a cordoned node.
    pub(crate) fn is_cordoned(&self) -> bool {
        let Some(name) = self.subject.and_then(Subject::node) else { return false };
        let nodes = &self.view.scheduler.nodes;
        let position = nodes.binary_search_by(|node| node.name().cmp(name)).ok();
        position.and_then(|at| nodes[at].node()).is_some_and(|node| node.spec.unschedulable)
    }

    fn is_pending(&self) -> bool {
        self.pod.and_then(|pod| self.view.scheduler.pods.get(pod)).is_some_and(|pod| !pod.is_assigned())
    }

    fn is_waiting(&self) -> bool {
        self.pod.is_some_and(|pod| self.view.scheduler.waiting.iter().any(|row| row.pod.key() == *pod))
    }

    fn is_pod_of_shown_cycle(&self) -> bool {
        self.view.scheduler.cycle.as_ref().is_some_and(|trace| Some(&trace.pod_key()) == self.pod)
    }

    fn has_cycle(&self) -> bool {
        self.can_control() && self.subject.and_then(|subject| subject.cycle(self.view)).is_some()
    }

    fn can_pick_node(&self) -> bool {
        self.has_node() && self.view.scheduler.can_select_node
    }

    /// Returns whether the selected pod is queued behind another one, which the step keys would take first.
    pub(crate) fn can_skip_queue(&self) -> bool {
        let (Some(Subject::Pod(pod)), StepTarget::NextPod) = (self.subject, self.step) else { return false };
        if !self.can_control() || Some(pod) == next_pod(self.view).as_ref() {
            return false;
        }

        self.queue_row().is_some_and(|row| row.gated_by.is_none())
    }

    pub(crate) fn is_rejected(&self) -> bool {
        self.queue_row().is_some_and(|row| row.message.is_some())
    }

    fn queue_row(&self) -> Option<&QueueRow> {
        // Finding a pod in the queues is proportional to their size, unlike the first lookup.
        if !self.is_pending() {
            return None;
        }

        locate_pod(&self.view.scheduler, self.pod?)?.queue_row()
    }

    const fn can_explain(&self) -> bool {
        match self.subject {
            Some(
                Subject::Cell { .. } | Subject::Plugin { .. } | Subject::Phase(_) | Subject::Workload(..),
            ) => true,
            Some(Subject::Evaluation(..) | Subject::Explanation(_)) => false,
            _ => self.pod.is_some(),
        }
    }

    fn can_edit(&self) -> bool {
        let is_editable = |subject: &Subject| {
            matches!(
                subject,
                Subject::Pod(_) | Subject::Node(_) | Subject::Workload(..) | Subject::Evaluation(..)
            ) || subject.rule(self.view).is_some()
        };
        // The editor would open on the machine that serves a shared session.
        self.can_control() && self.session_role.is_none() && self.subject.is_some_and(is_editable)
    }

    const fn can_break(&self) -> bool {
        self.is_node()
            || self.is_plugin()
            || matches!(self.subject, Some(Subject::Pod(_) | Subject::Phase(_)))
    }
}

/// Returns the pod of the cycle that is in progress, or else the head of activeQ.
pub(crate) fn next_pod(view: &SessionView) -> Option<NamespacedName> {
    let current = view.scheduler.cycle.as_ref().filter(|trace| trace.outcome == CycleOutcome::InProgress);
    current.map(|trace| trace.pod_key()).or_else(|| Some(view.scheduler.active_q.first()?.pod.key()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::check_name;

    #[test]
    fn every_offer_is_a_command_and_those_in_the_footer_have_an_action() {
        for offer in OFFERS {
            assert_eq!(check_name(offer.line), Ok(()), "{}", offer.line);
            assert!(offer.hint.rank == NOT_IN_FOOTER || offer.action().is_some(), "{}", offer.line);
        }
    }
}
