//! What the user has requested on a branch, in a form that can be repeated without some of the changes.
//!
//! The stored operations cannot simply be repeated, because they depend on the changes. If the only Pending pod is
//! deleted, the next `n` stores nothing, but without the deletion it schedules that pod. So a script has each step,
//! whether or not it had a pod, and each span of time, which passes with the timers of whoever plays it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;

use crate::change_details::ChangeDetails;
use crate::changes::{Change, ChangeState, ChangeView, Changes};
use crate::comparison::CYCLES_MAX;
use crate::history::{BranchId, History};
use crate::operation::Operation;
use crate::pod_step::{self, CannotStep, Readiness};
use crate::target::Target;

/// One thing that the user has asked for.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    /// A cycle or a phase, if there is a pod for it.
    Step(Operation),
    /// The whole cycle of one pod, out of turn.
    StepPod(NamespacedName),
    /// Lets time pass. A session that was running schedules its pods meanwhile.
    Advance {
        span: Duration,
        is_scheduling: bool,
    },
    Apply(Operation),
    Change(ChangeRequest),
}

/// A change, with all that it consists of.
#[derive(Clone, Debug)]
pub(crate) struct ChangeRequest {
    /// Where it is stored, or `None` if it is not in effect.
    pub position: Option<usize>,
    pub state: ChangeState,
    pub description: Str,
    pub details: Arc<ChangeDetails>,
    pub first: Operation,
    pub rest: Vec<Request>,
}

impl ChangeRequest {
    /// Returns the first operation, such that it changes only what the original did.
    pub fn first_for(&self, target: &Target) -> Operation {
        let rewrite = self.details.rewrite.as_ref().zip(target.sandbox());
        let edit = rewrite.and_then(|(rewrite, sandbox)| rewrite.edit_for(sandbox));
        edit.map_or_else(|| self.first.clone(), Operation::Edit)
    }
}

/// The user's requests that the stored operations do not show.
#[derive(Debug, Default)]
pub(crate) struct UnstoredRequests {
    /// The steps for which there was no pod, and the changes that are not in effect, by the place of the request.
    by_place: BTreeMap<(BranchId, usize), Vec<Request>>,
    /// The position at which each advance of the clock ended, by its start. No pod is scheduled meanwhile.
    advances: BTreeMap<(BranchId, usize), usize>,
    /// The branches that have played a script, and so have repeated the requests at their fork themselves.
    played: BTreeSet<BranchId>,
}

impl UnstoredRequests {
    /// Adds a request at the current position.
    pub fn push(&mut self, history: &History<Target>, request: Request) {
        self.by_place.entry((history.branch(), history.position())).or_default().push(request);
    }

    /// Adds an advance from the position `from` to the current one.
    pub fn push_advance(&mut self, history: &History<Target>, from: usize) {
        self.advances.insert((history.branch(), from), history.position());
    }

    pub fn begin_playing(&mut self, branch: BranchId) {
        self.played.insert(branch);
    }

    /// Returns the requests at a position of the current branch.
    fn at(&self, history: &History<Target>, position: usize) -> impl Iterator<Item = &Request> {
        // The position of a fork belongs to both branches.
        let [before, own] =
            [position.saturating_sub(1), position].map(|at| history.owner(history.branch(), at));
        let is_inherited = before != own && own.is_none_or(|own| !self.played.contains(&own));

        let owners = is_inherited.then_some(before).into_iter().chain([own]).flatten();
        owners.filter_map(move |owner| self.by_place.get(&(owner, position))).flatten()
    }

    /// Returns the changes of the current branch that are not in effect, in order, each with its position.
    fn changes<'a>(
        &'a self,
        history: &'a History<Target>,
    ) -> impl Iterator<Item = (usize, &'a ChangeRequest)> {
        let retained = history.start()..=history.end();
        let positions: BTreeSet<usize> =
            self.by_place.keys().map(|(_, at)| *at).filter(|at| retained.contains(at)).collect();

        positions.into_iter().flat_map(move |position| {
            self.at(history, position).filter_map(move |request| match request {
                Request::Change(change) => Some((position, change)),
                _ => None,
            })
        })
    }

    fn is_in_advance(&self, history: &History<Target>, position: usize) -> bool {
        let Some(owner) = history.owner(history.branch(), position) else { return false };
        let latest = self.advances.range((owner, 0)..=(owner, position)).next_back();
        latest.is_some_and(|(_, end)| position < *end)
    }
}

/// Lists the changes of the current branch in order, including those that are not in effect.
pub(crate) fn list(
    history: &History<Target>,
    changes: &Changes,
    unstored: &UnstoredRequests,
) -> Vec<ChangeView> {
    let is_from_text = |op: &Operation| {
        matches!(
            op,
            Operation::Request(_)
                | Operation::Edit(
                    Edit::Apply { .. } | Edit::Replace { .. } | Edit::Patch(_) | Edit::Configure { .. }
                )
        )
    };
    let left_out = unstored.changes(history).map(|(position, change)| ChangeView {
        number: 0,
        description: change.description.clone(),
        state: change.state.clone(),
        is_recorded: false,
        is_from_text: is_from_text(&change.first),
        details: Arc::clone(&change.details),
        position,
    });
    let in_effect = changes.before(history, history.branch(), history.end()).map(|change| ChangeView {
        number: 0,
        description: change.description.clone(),
        state: ChangeState::On,
        is_recorded: history.is_recorded_branch(change.id.branch),
        is_from_text: history.entry(change.id.position).is_some_and(|entry| is_from_text(&entry.op)),
        details: Arc::clone(&change.details),
        position: change.id.position,
    });

    // A request that has no operation precedes the operation at its position.
    let mut views: Vec<ChangeView> = left_out.chain(in_effect).collect();
    views.sort_by_key(|view| view.position);
    views.into_iter().zip(1..).map(|(view, number)| ChangeView { number, ..view }).collect()
}

/// Returns the requests of the current branch from a position on.
pub(crate) fn read(
    history: &History<Target>,
    changes: &Changes,
    unstored: &UnstoredRequests,
    from: usize,
) -> Vec<Request> {
    let later =
        changes.before(history, history.branch(), history.end()).take_while(|it| it.id.position >= from);
    let starting: BTreeMap<usize, &Change> = later.map(|change| (change.id.position, change)).collect();

    let mut script = Vec::new();
    let mut open: Option<&Change> = None;
    for position in from..=history.end() {
        // A branch can leave a change before its end.
        let owner = history.owner(history.branch(), position);
        open.take_if(|it| {
            position >= it.end || owner != Some(it.id.branch) || starting.contains_key(&position)
        });
        let requests = match (open, script.last_mut()) {
            (Some(_), Some(Request::Change(change))) => &mut change.rest,
            _ => &mut script,
        };
        requests.extend(unstored.at(history, position).cloned());

        let Some(entry) = history.entry(position) else { break };
        match (starting.get(&position), request_at(history, unstored, position), requests.last()) {
            (Some(change), ..) => {
                open = Some(change);
                requests.push(Request::Change(ChangeRequest {
                    position: Some(position),
                    state: ChangeState::On,
                    description: change.description.clone(),
                    details: Arc::clone(&change.details),
                    first: entry.op.clone(),
                    rest: Vec::new(),
                }));
            }
            (None, Some(Request::Step(Operation::StepCycle)), Some(Request::Apply(Operation::Pop(pod)))) => {
                let whole = Request::StepPod(pod.clone());
                requests.pop();
                requests.push(whole);
            }
            (None, request, _) => requests.extend(request),
        }
    }
    script
}

/// Returns the request that has led to the operation at a position.
fn request_at(history: &History<Target>, unstored: &UnstoredRequests, position: usize) -> Option<Request> {
    let entry = history.entry(position)?;
    let before = position.checked_sub(1).and_then(|at| history.entry(at)).map(|it| &it.summary);

    Some(match &entry.op {
        Operation::Fork(_) => return None,
        op if op.is_cycle() => Request::Step(Operation::StepCycle),
        Operation::StepPhase => Request::Step(Operation::StepPhase),
        Operation::Recorded(group) if group.is_step() => Request::Step(Operation::StepPhase),
        Operation::NextTimeout | Operation::TimeTo(_) | Operation::Recorded(_) => Request::Advance {
            span: entry.summary.at.saturating_since(before.map_or(history.machine().start(), |it| it.at)),
            // A running session that had no pod would have scheduled any that it got.
            is_scheduling: !unstored.is_in_advance(history, position) && before.is_some_and(|it| it.is_idle),
        },
        op => Request::Apply(op.clone()),
    })
}

/// Whatever a script is played on. A method returns `None` to end it, such as when the job is canceled.
pub(crate) trait Player: Sized {
    fn target(&self) -> &Target;

    fn apply(&mut self, op: Operation) -> Option<()>;

    /// Takes a step if there is a pod for it. Returns whether there was one.
    fn step(&mut self, op: Operation) -> Option<bool>;

    fn change(&mut self, change: &ChangeRequest) -> Option<()>;

    /// Receives a request for the cycle of a pod that has none.
    fn skip_pod(&mut self, _pod: &NamespacedName, _reason: CannotStep) {}

    fn play(&mut self, script: &[Request]) -> Option<()> {
        script.iter().try_for_each(|request| self.repeat(request))
    }

    fn repeat(&mut self, request: &Request) -> Option<()> {
        repeat(self, request)
    }
}

/// Repeats a request.
pub(crate) fn repeat(player: &mut impl Player, request: &Request) -> Option<()> {
    match request {
        Request::Step(op) => player.step(op.clone()).map(drop),
        Request::StepPod(pod) => step_pod(player, pod),
        Request::Advance { span, is_scheduling } => advance(player, *span, *is_scheduling),
        Request::Apply(op) => player.apply(op.clone()),
        Request::Change(change) => player.change(change),
    }
}

fn step_pod(player: &mut impl Player, pod: &NamespacedName) -> Option<()> {
    match pod_step::readiness(player.target().scheduler(), pod) {
        Ok(Readiness::Queued) => player.apply(Operation::Pop(pod.clone()))?,
        Ok(Readiness::InCycle) => {}
        Err(reason) => {
            player.skip_pod(pod, reason);
            return Some(());
        }
    }
    player.step(Operation::StepCycle).map(drop)
}

/// Lets `span` pass, one timer at a time. If `is_scheduling`, runs every possible cycle before each of them.
fn advance(player: &mut impl Player, span: Duration, is_scheduling: bool) -> Option<()> {
    let end = player.target().now() + span;
    let can_step = |target: &Target| target.sandbox().is_some_and(Sandbox::can_step);

    while player.target().now() < end {
        let mut n_cycles = 0;
        while is_scheduling && n_cycles < CYCLES_MAX && can_step(player.target()) {
            player.step(Operation::StepCycle)?;
            n_cycles += 1;
        }

        let has_timer = player.target().next_timeout().is_some_and(|at| at <= end);
        player.apply(if has_timer { Operation::NextTimeout } else { Operation::TimeTo(end) })?;
    }
    Some(())
}
