//! A read-only snapshot of a live session's state, other than the scheduler's.

use std::sync::Arc;

use schedscope_api::{Duration, Kind, NamespacedName, Str, Time};
use schedscope_scheduler::hold;

use crate::absence::Absence;
use crate::agreement::{Agreement, Comparison, Decision, Share};
use crate::alternatives::BestMatch;
use crate::confirmation::Proposal;
use crate::connect::ConnectionInfo;
use crate::control::Control;
use crate::engine::Engine;
use crate::holds;
use crate::informers::{InformerState, Informers, PartialView};
use crate::login::LoginProblem;
use crate::mutation_log::OperatorView;
use crate::protections::ProtectedPod;

/// Maximum number of open predictions shown.
const MAX_PREDICTIONS: usize = 200;

/// Maximum number of undecodable objects shown per kind.
const MAX_UNREADABLE: usize = 20;

/// The status of one kind's informer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InformerRow {
    /// The kind.
    pub kind: Kind,
    /// The informer's state.
    pub state: InformerState,
    /// The watched namespace, or `None` for the whole cluster.
    pub namespace: Option<Str>,
    /// Number of cached objects.
    pub n_objects: usize,
    /// Number of objects that could not be decoded.
    pub n_unreadable: usize,
    /// The first undecodable objects, with their errors.
    pub unreadable: Vec<(NamespacedName, Str)>,
    /// The time of the last report.
    pub last_report: Option<Time>,
    /// Number of lists started.
    pub n_lists: u64,
    /// Number of watch events received.
    pub n_changes: u64,
}

impl InformerRow {
    /// Returns the status of each informer.
    pub fn all(informers: &Informers) -> Vec<Self> {
        let objects = informers.objects();
        let rows = informers.iter().map(|(kind, informer)| Self {
            kind,
            state: informer.state.clone(),
            namespace: informer.namespace.clone(),
            n_objects: objects.count(kind),
            n_unreadable: informer.unreadable.len(),
            unreadable: informer
                .unreadable
                .iter()
                .take(MAX_UNREADABLE)
                .map(|(key, error)| (key.clone(), error.as_str().into()))
                .collect(),
            last_report: informer.last_report,
            n_lists: informer.n_lists,
            n_changes: informer.n_changes,
        });
        rows.collect()
    }
}

/// A snapshot of a live session.
#[derive(Clone, Debug)]
pub struct LiveView {
    /// The cluster.
    pub target: ConnectionInfo,
    /// The profiles whose pods are scheduled.
    pub profiles: Vec<Str>,
    /// Whether the live scheduler writes, runs and asks first, whatever position or fork is displayed.
    pub control: Control,
    /// Number of pods of the profiles that have no node in the cluster.
    pub n_unscheduled: usize,
    /// The pods that the operator holds.
    pub held: Vec<NamespacedName>,
    /// The number of those pods whose condition does not report the hold, so that no other instance continues it.
    pub n_unreported_holds: usize,
    /// The pods that an operator has protected from preemption.
    pub protected: Vec<ProtectedPod>,
    /// Set if the session is about to stop waiting for its operator, or has done so.
    pub absence: Option<Absence>,
    /// Set while the credential plugin fails, or waits for its user.
    pub login_problem: Option<LoginProblem>,
    /// The plan that awaits confirmation.
    pub proposal: Option<Proposal>,
    /// The status of each informer.
    pub informers: Vec<InformerRow>,
    /// Whether every kind has been listed, so that scheduling has started.
    pub has_started: bool,
    /// Why only a part of the cluster is visible, if that is so.
    pub partial: Option<PartialView>,
    /// The most recent comparisons, newest first.
    pub comparisons: Arc<Vec<Comparison>>,
    /// Number of comparisons by classification.
    pub counts: Vec<(Agreement, u64)>,
    /// The comparisons that agree or have a verified explanation. `None` on a partial view, where
    /// disagreements are expected.
    pub rate: Option<Share>,
    /// The settings that match the cluster's decisions clearly better than the current ones, if any.
    pub best_match: Option<BestMatch>,
    /// The predictions for pods on which the cluster has not decided yet, with their ages.
    pub open: Vec<(NamespacedName, Decision, Duration)>,
    /// Number of effects withheld in observe mode.
    pub n_withheld: u64,
    /// The arming state and recent writes.
    pub operator: Arc<OperatorView>,
}

impl LiveView {
    /// Creates a snapshot of the session.
    pub fn new(
        engine: &Engine,
        target: &ConnectionInfo,
        operator: OperatorView,
        absence: Option<Absence>,
        login_problem: Option<LoginProblem>,
    ) -> Self {
        let tracker = engine.agreement();
        let open = tracker.open(engine.now()).take(MAX_PREDICTIONS);
        let partial = engine.informers().partial_view();
        let is_complete = partial.is_none();

        Self {
            target: target.clone(),
            profiles: engine.scheduler().profiles().map(|profile| profile.profile_name.clone()).collect(),
            control: engine.control().clone(),
            n_unscheduled: engine.scheduler().n_unscheduled(),
            held: hold::held_pods(engine.scheduler()).map(|(pod, _)| pod.key()).collect(),
            n_unreported_holds: holds::unreported(engine.scheduler()).count(),
            protected: engine.protected_pods(),
            absence,
            login_problem,
            proposal: engine.proposal().cloned(),
            informers: InformerRow::all(engine.informers()),
            has_started: engine.informers().has_started(),
            comparisons: Arc::new(tracker.comparisons().rev().cloned().collect()),
            counts: Agreement::ALL.iter().map(|agreement| (*agreement, tracker.count(*agreement))).collect(),
            rate: if is_complete { tracker.rate() } else { None },
            best_match: if is_complete { engine.best_match() } else { None },
            partial,
            open: open.map(|(pod, decision, age)| (pod.clone(), decision.clone(), age)).collect(),
            n_withheld: engine.n_withheld(),
            operator: Arc::new(operator),
        }
    }
}
