//! Decides for one statement of an answer whether the input has evidence against it.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::Sandbox;

use super::assumption::{Action, Assumption};
use super::doubted_assumption::DoubtedAssumption;
use super::list::Warnings;
use super::unread::Unwatched;
use super::warning::{Warning, WarningSubject};
use crate::cluster::gaps::GapEvidence;

/// What a statement depends on.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Premise<'a> {
    /// The objects that the input has, whatever it lacks.
    Objects,
    /// This pod fits on none of the existing nodes.
    Unschedulable(&'a NamespacedName),
    /// The cluster does what the simulation did.
    Action(Action<'a>),
    /// The input has all pods and PodDisruptionBudgets of this namespace.
    Replicas(&'a Str),
    /// Everything that the answer depends on.
    Simulation,
}

/// The warnings of an answer, before it is known whether its verdict depends on them.
pub(crate) struct PremiseCheck<'a> {
    pub(super) sandbox: &'a Sandbox,
    pub warnings: Warnings,
    /// The doubt about each assumption that has one.
    pub(super) doubted: BTreeMap<Assumption, DoubtedAssumption>,
    /// The pods that fit on no existing node, whatever the input lacks.
    pub(super) unschedulable: BTreeSet<NamespacedName>,
}

impl PremiseCheck<'_> {
    /// Returns a warning that puts a premise in doubt.
    pub fn against(&self, premise: Premise<'_>) -> Option<&Warning> {
        self.warnings.inconclusive().find(|warning| self.contradicts(warning, premise))
    }

    fn contradicts(&self, warning: &Warning, premise: Premise<'_>) -> bool {
        if warning.subject.doubts_objects() {
            return true;
        }

        match premise {
            Premise::Objects => false,
            Premise::Unschedulable(pod) => !self.unschedulable.contains(pod) && warning.pods.contains(pod),
            Premise::Action(action) => self.contradicts_action(&warning.subject, action),
            Premise::Replicas(namespace) => may_hide_replicas(&warning.subject, namespace),
            Premise::Simulation => true,
        }
    }

    fn contradicts_action(&self, subject: &WarningSubject, action: Action<'_>) -> bool {
        let assumptions = action.assumptions(self.sandbox.api().objects(), self.sandbox.inventory());
        match subject {
            WarningSubject::Assumption(doubt) => {
                assumptions.iter().any(|it| self.doubted.get(it) == Some(doubt))
            }
            WarningSubject::Unread(unread) => {
                assumptions.iter().flat_map(Unwatched::behind).any(|group| unread.includes(*group))
            }
            _ => false,
        }
    }
}

fn may_hide_replicas(subject: &WarningSubject, namespace: &Str) -> bool {
    let WarningSubject::Missing(Kind::Pod | Kind::PodDisruptionBudget, evidence) = subject else {
        return false;
    };
    match evidence {
        GapEvidence::Namespaces { listed, .. } | GapEvidence::FewNamespaces(listed) => {
            !listed.contains(namespace)
        }
        _ => true,
    }
}
