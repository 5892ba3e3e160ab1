//! Tracks what the last step changed, so that it can be highlighted briefly.
//!
//! Only steps are compared. In a running session nearly everything changes, so highlights would be
//! meaningless.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::{QueueRow, View};
use schedscope_session::{RunState, SessionView};

/// How long a change stays highlighted.
pub(crate) const HIGHLIGHT_DURATION: Duration = Duration::from_millis(600);

/// The part of a pod's state whose change is highlighted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PodState {
    Active(u32),
    Backoff(u32),
    Unschedulable(u32),
    Waiting,
    Binding(Phase),
}

/// The changes made by the last step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// When the step was observed, on the console's clock.
    pub at: Duration,
    /// Pods that were added or changed state.
    pub pods: BTreeSet<NamespacedName>,
    /// Nodes that were added or changed, or whose pods changed.
    pub nodes: BTreeSet<Str>,
    /// The phase that the step reached.
    pub phase: Option<Phase>,
}

impl Changes {
    /// Returns whether nothing changed.
    pub fn is_empty(&self) -> bool {
        self.pods.is_empty() && self.nodes.is_empty() && self.phase.is_none()
    }

    /// Returns when the highlight ends, or `None` if nothing changed.
    pub(crate) fn highlighted_until(&self) -> Option<Duration> {
        (!self.is_empty()).then(|| self.at.saturating_add(HIGHLIGHT_DURATION))
    }

    /// Returns whether the highlight is active at `now`.
    pub(crate) fn is_highlighted(&self, now: Duration) -> bool {
        self.highlighted_until().is_some_and(|until| now < until)
    }

    /// Compares two views. The result is empty while the session is running.
    pub fn between(old: &SessionView, new: &SessionView, at: Duration) -> Self {
        if new.run_state == RunState::Running {
            return Self::default();
        }
        let before = &old.scheduler;
        let after = &new.scheduler;
        if Arc::ptr_eq(before, after) {
            return Self::default();
        }
        Self {
            at,
            pods: changed_pods(before, after),
            nodes: changed_nodes(before, after),
            phase: new_phase(before, after),
        }
    }
}

/// The states of pods in two views, excluding each list's unchanged prefix and suffix. Few pods move in a
/// step, so only these are indexed by name.
#[derive(Default)]
struct Moved {
    before: BTreeMap<NamespacedName, PodState>,
    after: BTreeMap<NamespacedName, PodState>,
}

impl Moved {
    fn add<R>(
        &mut self,
        (before, after): (&[R], &[R]),
        pod: impl Fn(&R) -> &Arc<Pod>,
        state: impl Fn(&R) -> PodState,
    ) {
        let is_same = |(a, b): &(&R, &R)| Arc::ptr_eq(pod(a), pod(b)) && state(a) == state(b);
        let n_first = before.iter().zip(after).take_while(is_same).count();
        let before = &before[n_first..];
        let after = &after[n_first..];
        let n_last = before.iter().rev().zip(after.iter().rev()).take_while(is_same).count();
        let keyed = |row: &R| (pod(row).key(), state(row));
        self.before.extend(before[..before.len() - n_last].iter().map(keyed));
        self.after.extend(after[..after.len() - n_last].iter().map(keyed));
    }
}

fn changed_pods(before: &View, after: &View) -> BTreeSet<NamespacedName> {
    let mut moved = Moved::default();
    let queued = |row: &QueueRow| row.attempts;
    moved.add((&before.active_q, &after.active_q), |row| &row.pod, |row| PodState::Active(queued(row)));
    moved.add((&before.backoff_q, &after.backoff_q), |row| &row.pod, |row| PodState::Backoff(queued(row)));
    let unschedulable = (&before.unschedulable_pods[..], &after.unschedulable_pods[..]);
    moved.add(unschedulable, |row| &row.pod, |row| PodState::Unschedulable(queued(row)));
    moved.add((&before.waiting, &after.waiting), |row| &row.pod, |_| PodState::Waiting);
    moved.add((&before.binding, &after.binding), |row| &row.pod, |row| PodState::Binding(row.phase));
    let Moved { before, after } = moved;
    after.into_iter().filter(|(pod, state)| before.get(pod) != Some(state)).map(|(pod, _)| pod).collect()
}

fn changed_nodes(before: &View, after: &View) -> BTreeSet<Str> {
    let is_changed =
        |previous: &Arc<NodeInfo>, node: &Arc<NodeInfo>| !Arc::ptr_eq(previous, node) && **previous != **node;

    // If the lists have the same nodes in the same order, they are compared without building a map.
    let pairs = || before.nodes.iter().zip(&after.nodes);
    let has_same_names = before.nodes.len() == after.nodes.len()
        && pairs().all(|(previous, node)| Arc::ptr_eq(previous, node) || previous.name() == node.name());
    if has_same_names {
        return pairs()
            .filter(|(previous, node)| is_changed(previous, node))
            .map(|(_, node)| node.name().clone())
            .collect();
    }

    let old: BTreeMap<_, _> = before.nodes.iter().map(|node| (node.name(), node)).collect();
    after
        .nodes
        .iter()
        .filter(|node| old.get(node.name()).is_none_or(|previous| is_changed(previous, node)))
        .map(|node| node.name().clone())
        .collect()
}

fn new_phase(before: &View, after: &View) -> Option<Phase> {
    let cycle = after.cycle.as_ref()?;
    let is_same = before
        .cycle
        .as_ref()
        .is_some_and(|old| (old.number, old.phases.last()) == (cycle.number, cycle.phases.last()));
    (!is_same).then_some(cycle.phases.last())
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::objects::{Node, ObjectMeta};
    use schedscope_scheduler::view::BindingRow;

    const AT: Duration = Duration::from_secs(5);

    fn pod(name: &str) -> Arc<Pod> {
        let metadata =
            ObjectMeta { namespace: Str::from("shop"), name: Str::from(name), ..ObjectMeta::default() };
        Arc::new(Pod { metadata, ..Pod::default() })
    }

    fn binding(name: &str, phase: Phase) -> BindingRow {
        BindingRow {
            pod: pod(name),
            node: Str::from("n"),
            since: schedscope_api::Time::ZERO,
            phase,
            waits: Vec::new(),
        }
    }

    fn node(name: &str) -> Arc<NodeInfo> {
        let metadata = ObjectMeta { name: Str::from(name), ..ObjectMeta::default() };
        Arc::new(NodeInfo::with_node(Arc::new(Node { metadata, ..Node::default() })))
    }

    fn session(run_state: RunState, view: View) -> SessionView {
        SessionView { run_state, ..SessionView::new(Str::from("sample"), Arc::new(view)) }
    }

    fn between(old: View, new: View) -> Changes {
        let paused = RunState::Paused;
        Changes::between(&session(paused, old), &session(paused, new), AT)
    }

    #[test]
    fn only_pods_that_moved_are_highlighted() {
        let view = |phase| View {
            binding: vec![binding("web", phase), binding("api", Phase::Bind)],
            ..View::default()
        };
        let changes = between(view(Phase::PreBind), view(Phase::Bind));
        assert_eq!(changes.pods, BTreeSet::from([NamespacedName::new("shop", "web")]));
    }

    #[test]
    fn added_and_changed_nodes_are_highlighted() {
        let same = node("same");
        let mut other = (*node("changed")).clone();
        let old =
            View { nodes: vec![same.clone(), Arc::new(other.clone()), node("copied")], ..View::default() };
        other.add_pod(Arc::new(schedscope_scheduler::framework::PodInfo::new(pod("web"))));
        let nodes = vec![same, Arc::new(other), node("copied"), node("new")];
        let changes = between(old, View { nodes, ..View::default() });
        assert_eq!(changes.nodes, BTreeSet::from([Str::from("changed"), Str::from("new")]));
    }

    #[test]
    fn highlight_expires_and_is_disabled_while_running() {
        let new = || View { binding: vec![binding("web", Phase::Bind)], ..View::default() };
        let changes = between(View::default(), new());
        assert!(
            changes.is_highlighted(AT)
                && changes.is_highlighted(AT + HIGHLIGHT_DURATION - Duration::from_nanos(1))
        );
        assert!(!changes.is_highlighted(AT + HIGHLIGHT_DURATION));
        let old = session(RunState::Running, View::default());
        assert!(Changes::between(&old, &session(RunState::Running, new()), AT).is_empty());
    }
}
