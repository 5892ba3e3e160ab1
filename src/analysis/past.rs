//! The histories in which an analysis looks up earlier events: a recording or session log, and the input's Events.

use std::cell::{OnceCell, RefCell};

use schedscope_api::Time;
use schedscope_api::objects::Pod;
use schedscope_reconstruction::{
    Certainty, ClusterHistory, LogError, PodEvent, PodEventKind, PodHistory, Reconstruction, WatchLog,
};

use crate::cluster::ClusterState;
use crate::event_log::EventHistory;

/// The past of one state of a cluster: the log of a recording or a session, if there is one, and before that the Events of
/// the input.
pub struct Past<'a> {
    cluster: ClusterState<'a>,
    log: Option<RefCell<ClusterHistory<'a>>>,
    /// The history that is rebuilt from Events. It is built on first use, because that reads every Event.
    events: OnceCell<Option<EventHistory>>,
}

/// What a history rests on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    /// Every change was watched.
    Log,
    /// The changes are rebuilt from Events. Labels and other taints than those of conditions are as they are now.
    Events,
}

/// The result of a search in one history.
pub(crate) enum Lookup<T> {
    Found(T),
    /// A result that the simulation does not reproduce. It is used only if no other history has a better one.
    Doubtful(T),
    Nothing,
}

impl<'a> Past<'a> {
    /// Creates the past that the Events of a cluster show.
    pub const fn of(cluster: ClusterState<'a>) -> Self {
        Self { cluster, log: None, events: OnceCell::new() }
    }

    /// Adds the watch events that led to the cluster. The log may continue after it.
    #[must_use]
    pub fn with_log(self, log: &'a dyn WatchLog) -> Self {
        self.with_history(ClusterHistory::new(log))
    }

    /// Like [`Self::with_log`], for a history that has its own configuration.
    #[must_use]
    pub fn with_history(self, history: ClusterHistory<'a>) -> Self {
        Self { log: Some(RefCell::new(history)), ..self }
    }

    /// Searches the log, and then each history that agrees with the Events, for what happened to the replicas of `pod`.
    /// `find` receives their histories, which include those of deleted pods and other revisions.
    pub(crate) fn search<T, E: From<LogError>>(
        &self,
        pod: &Pod,
        mut find: impl FnMut(&[PodHistory], &mut ClusterHistory<'_>, Basis) -> Result<Lookup<T>, E>,
    ) -> Result<Option<T>, E> {
        let workload = self.cluster.replica_owner(pod);
        let is_bare = pod.metadata.controller().is_none();
        let is_replica = |other: &Pod| match other.metadata.controller() {
            _ if other.metadata.namespace != pod.metadata.namespace => false,
            Some(_) => self.cluster.replica_owner(other) == workload,
            None => {
                is_bare && other.metadata.labels == pod.metadata.labels && !pod.metadata.labels.is_empty()
            }
        };
        let name = (!is_bare).then_some(&*workload.key.name);

        let mut doubtful = None;
        let mut visit = |history: &mut ClusterHistory<'_>, basis| -> Result<Option<T>, E> {
            let pods =
                history.pods(name, Time::ZERO, |other| other.uid() == pod.uid() || is_replica(other))?;
            Ok(match find(&pods, history, basis)? {
                Lookup::Found(found) => Some(found),
                Lookup::Doubtful(found) => {
                    doubtful.get_or_insert(found);
                    None
                }
                Lookup::Nothing => None,
            })
        };

        if let Some(log) = &self.log
            && let Some(found) = visit(&mut log.borrow_mut(), Basis::Log)?
        {
            return Ok(Some(found));
        }

        // The name of a replica starts with that of its workload.
        let mut named = self.cluster.inventory.lifecycle.iter().map(|event| &event.pod);
        if named.any(|key| {
            key.namespace == pod.metadata.namespace && key.name.starts_with(name.unwrap_or_default())
        }) && let Some(events) = self.events.get_or_init(|| EventHistory::of(self.cluster.sandbox))
        {
            for log in events.logs() {
                if let Some(found) = visit(&mut ClusterHistory::new(&log), Basis::Events)? {
                    return Ok(Some(found));
                }
            }
        }
        Ok(doubtful)
    }

    /// Returns whether an event precedes the state of the cluster. A recording goes on after the position of a query.
    pub(crate) fn has_happened(&self, event: &PodEvent, basis: Basis) -> bool {
        basis == Basis::Events || event.at <= self.cluster.sandbox.now()
    }

    /// Returns the decision that bound a pod to its node, if a history has it.
    pub(crate) fn binding(&self, pod: &Pod) -> Result<Option<Reconstruction>, LogError> {
        self.search(pod, |pods, history, _| {
            let own = pods.iter().find(|it| it.pod.uid() == pod.uid());
            let bound = own.and_then(|it| it.find(&PodEventKind::Bound));
            let Some(bound) = bound.filter(|it| it.pod.spec.node_name == pod.spec.node_name) else {
                return Ok(Lookup::Nothing);
            };

            Ok(match history.reconstruct(bound)? {
                Ok(found) if found.certainty() == Certainty::NotReproduced => Lookup::Doubtful(found),
                Ok(found) => Lookup::Found(found),
                Err(_) => Lookup::Nothing,
            })
        })
    }
}
