//! Runs Filter on a node with pods added or removed, for preemption and for nominated pods.
//!
//! Preemption changes a node twice for each of its pods. Done literally, each change copies the cycle state,
//! updates it through every PreFilter extension, and is followed by every Filter plugin.
//!
//! Most pods concern a preemptor only through their requests. For such a pod, a dry run changes only the node's
//! totals and reruns only the plugins that read them. Each plugin declares with a [`PodDependence`] which pods it
//! reads individually, and only those take the literal path.
//!
//! # Example
//!
//! The preemptor has an anti-affinity to `app=db`, and the node runs one such pod and 50 others. Putting back one
//! of the 50 adds its requests and runs NodeResourcesFit. Putting back the `db` pod also updates the state of
//! InterPodAffinity, and runs all plugins.
//!
//! # Invariants
//!
//! - Plugins are skipped only after all of them have passed the node, and only until a pod that one of them reads
//!   is added or removed.
//! - The totals of a simulated node are always right, but its list of pods is right only for the pods that a plugin
//!   reads there. A plugin that reads more than it declares gets wrong results. The differential test finds that,
//!   because its reference takes no shortcut.

use std::borrow::Cow;
use std::sync::Arc;

use crate::framework::call_observer::{Call, Method, Returned};
use crate::framework::{
    CycleState, Evaluation, Handle, NodeInfo, PodDependence, PodInfo, PodSummary, Status,
};

/// Where plugins see a pod. Each includes the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reading {
    /// In the totals of its node.
    Totals,
    /// In the calls of their PreFilter extensions.
    Extensions,
    /// In its node's list of pods, which a simulation has to copy.
    List,
}

/// The dry runs for one pod in one cycle.
pub struct DryRun<'a> {
    handle: &'a Handle<'a>,
    state: &'a CycleState,
    pod: &'a PodInfo,
    /// The dependences of the plugins that read individual pods.
    on_pods: Vec<PodDependence<'a>>,
    /// The positions, among the profile's Filter plugins, of those that read only the totals.
    on_totals: Vec<usize>,
}

impl<'a> DryRun<'a> {
    /// Prepares dry runs for a pod. `state` is the cycle state after PreFilter.
    pub fn new(handle: &'a Handle<'a>, state: &'a CycleState, pod: &'a PodInfo) -> Self {
        let mut dry_run = Self { handle, state, pod, on_pods: Vec::new(), on_totals: Vec::new() };
        let framework = handle.framework;

        // A PreFilter plugin can maintain state for another plugin's Filter.
        let is_filter = |name| framework.plugins.filter.iter().any(|filter| filter.name() == name);
        let has_other_state = framework.plugins.pre_filter.iter().any(|plugin| {
            plugin.as_pre_filter().is_some_and(|it| it.pre_filter_extensions().is_some())
                && !state.skip_filter_plugins.contains(plugin.name())
                && !is_filter(plugin.name())
        });
        if has_other_state || state.is_observed() || handle.snapshot.evaluation() == Evaluation::PerNode {
            dry_run.on_pods = vec![PodDependence::All];
            // Every plugin reruns after every change, so that the reference shares no shortcut.
            dry_run.on_totals = framework.active_filters(state).map(|(position, _)| position).collect();
            return dry_run;
        }

        for (position, filter) in framework.active_filters(state) {
            match filter.pod_dependence(state, pod) {
                PodDependence::None => {}
                PodDependence::Totals => dry_run.on_totals.push(position),
                dependence => dry_run.on_pods.push(dependence),
            }
        }
        dry_run
    }

    /// Returns the pod to schedule.
    pub const fn pod(&self) -> &'a PodInfo {
        self.pod
    }

    /// Returns the handle of the cycle.
    pub const fn handle(&self) -> &'a Handle<'a> {
        self.handle
    }

    /// Returns whether the details of the dry runs are stored for a trace.
    pub const fn keeps_evidence(&self) -> bool {
        !self.state.skip_evidence
    }

    /// Starts a simulation of the node. Neither the node nor the cycle state is modified.
    pub fn simulate(&self, node: &NodeInfo) -> Simulation<'_> {
        Simulation {
            dry_run: self,
            state: match self.state.is_observed() {
                true => Cow::Owned(self.state.clone_for_dry_run(self.handle.framework, node)),
                false => Cow::Borrowed(self.state),
            },
            node: node.clone(),
            nominated: self.handle.nominator.nominated_pods_for_node(node.name()),
            only_totals_changed: false,
            lists_every_pod: node.is_saturated(),
        }
    }

    /// Returns whether any plugin reads more of `other` than its requests.
    pub(super) fn reads(&self, summary: &PodSummary, other: &PodInfo) -> bool {
        self.reading(summary, other) > Reading::Totals
    }

    /// Returns the most that any plugin reads of `other`.
    fn reading(&self, summary: &PodSummary, other: &PodInfo) -> Reading {
        let readings = self.on_pods.iter().map(|dependence| match dependence {
            PodDependence::Counted(matches) if matches(summary, other) => Reading::Extensions,
            PodDependence::Matching(matches) if matches(summary, other) => Reading::List,
            PodDependence::All => Reading::List,
            PodDependence::None | PodDependence::Totals => Reading::Totals,
            PodDependence::Counted(_) | PodDependence::Matching(_) => Reading::Totals,
        });
        readings.max().unwrap_or(Reading::Totals)
    }

    /// Returns whether the Filter plugin at this position of the profile reads only the totals.
    pub(super) fn reads_totals(&self, position: usize) -> bool {
        self.on_totals.contains(&position)
    }
}

/// A node and the cycle state, with pods added or removed.
#[derive(Clone)]
pub struct Simulation<'a> {
    dry_run: &'a DryRun<'a>,
    state: Cow<'a, CycleState>,
    node: NodeInfo,
    nominated: &'a [Arc<PodInfo>],
    /// Whether nothing but the totals has changed since all plugins passed the node.
    only_totals_changed: bool,
    /// Whether the totals must be recomputed from the list of pods.
    lists_every_pod: bool,
}

impl Simulation<'_> {
    /// Adds a pod to the node.
    ///
    /// # Errors
    /// Returns an error status if a PreFilter extension fails.
    #[inline]
    pub fn add_pod(&mut self, summary: &PodSummary, other: &Arc<PodInfo>) -> Result<(), Status> {
        let reading = self.reading(summary, other);
        if reading == Reading::List {
            self.node.add_pod(Arc::clone(other));
        } else {
            self.node.add_to_totals(summary, other);
        }
        if reading == Reading::Totals {
            return Ok(());
        }

        self.only_totals_changed = false;
        let DryRun { handle, pod, .. } = self.dry_run;
        let state = self.state.to_mut();
        succeeded(&handle.framework.run_pre_filter_extension_add_pod(handle, state, pod, other, &self.node))
    }

    /// Removes one of the node's pods.
    ///
    /// # Errors
    /// Returns an error status if the pod is not on the node or a PreFilter extension fails.
    #[inline]
    pub fn remove_pod(&mut self, summary: &PodSummary, other: &PodInfo) -> Result<(), Status> {
        let reading = self.reading(summary, other);
        if reading < Reading::List {
            self.node.subtract_from_totals(summary, other);
        } else if self.node.remove_pod(&other.pod).is_none() {
            let key = other.pod.key();
            let name = self.node.name();
            return Err(Status::error(format!("no corresponding pod {key} in pods of node {name}")));
        }
        if reading == Reading::Totals {
            return Ok(());
        }

        self.only_totals_changed = false;
        let DryRun { handle, pod, .. } = self.dry_run;
        let state = self.state.to_mut();
        succeeded(
            &handle.framework.run_pre_filter_extension_remove_pod(handle, state, pod, other, &self.node),
        )
    }

    /// Runs Filter on the simulated node, first with its nominated pods and then without them.
    pub fn filter(&mut self) -> Status {
        let count = |status: &Status| self.dry_run.handle.framework.count_filter_evaluations(status, 1);
        let failure = self.filter_with_nominated_pods().inspect(count).filter(|status| !status.is_success());
        let status = failure.unwrap_or_else(|| {
            let status = self.run_plugins();
            count(&status);
            status
        });
        self.only_totals_changed |= status.is_success();
        status
    }

    /// Runs Filter with the nominated pods of equal or higher priority added. Returns `None` if there are none.
    /// The caller counts the evaluations.
    pub(super) fn filter_with_nominated_pods(&self) -> Option<Status> {
        let pod = self.dry_run.pod;
        let mut nominated = self.nominated.iter().filter(|other| other.takes_precedence_over(pod)).peekable();
        nominated.peek()?;
        let mut copy = self.clone();
        if self.state.is_observed() {
            copy.state =
                Cow::Owned(self.state.clone_for_nominated_pods(self.dry_run.handle.framework, &self.node));
        }
        let error = nominated.try_for_each(|other| copy.add_pod(&PodSummary::of(other), other)).err();
        Some(error.unwrap_or_else(|| copy.run_plugins()))
    }

    /// Reports that a pod which was added again stays on the node, or is a victim because of `rejection`.
    #[inline]
    pub(crate) fn report_reprieve(&self, pod: &PodInfo, rejection: Option<&Status>) {
        let returned = rejection.map_or(Returned::Nothing, Returned::Status);
        self.state.report(|| Call { returned, ..Call::step(Method::Reprieve, &self.node, Some(pod)) });
    }

    fn reading(&self, summary: &PodSummary, other: &PodInfo) -> Reading {
        if self.lists_every_pod { Reading::List } else { self.dry_run.reading(summary, other) }
    }

    fn run_plugins(&self) -> Status {
        let DryRun { handle, pod, on_totals, .. } = self.dry_run;
        let framework = handle.framework;
        if self.only_totals_changed {
            let filters = on_totals.iter().filter_map(|at| framework.plugins.filter.get(*at)?.as_filter());
            return framework.first_failure(filters, handle, &self.state, pod, &self.node);
        }
        let filters = framework.active_filters(&self.state).map(|(_, filter)| filter);
        framework.first_failure(filters, handle, &self.state, pod, &self.node)
    }
}

fn succeeded(status: &Status) -> Result<(), Status> {
    if status.is_success() { Ok(()) } else { Err(Status::error(status.message())) }
}
