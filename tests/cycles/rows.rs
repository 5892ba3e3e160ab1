//! Properties 1 to 5: the rows of the cycle pane and the cells of the matrix, against the facts of their attempt.

use schedscope_analysis::traces::{ResultPhase, plugin_result};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Gate;
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::framework::extender::{EXTENDER_NAME, ExtenderVerb};
use schedscope_scheduler::trace::{CycleTrace, Phase};
use schedscope_tui::panes::cycle::rows::{CycleRows, PhaseRow, PluginRow, RowResult};
use schedscope_tui::theme::Role;

use super::facts::Attempt;

/// The number of a property, and what contradicts it.
type Violations = Vec<(u8, String)>;

/// What the console shows of an attempt at one moment.
pub struct Shown<'a> {
    pub rows: &'a CycleRows,
    /// Used only for the pod and to compute the matrix.
    pub trace: &'a CycleTrace,
    pub attempt: &'a Attempt,
    pub scheduler: &'a Scheduler,
}

const fn method_of(phase: Phase) -> Option<Method> {
    Some(match phase {
        Phase::PreFilter => Method::PreFilter,
        Phase::Filter => Method::Filter,
        Phase::PostFilter => Method::PostFilter,
        Phase::PreScore => Method::PreScore,
        Phase::Score => Method::Score,
        Phase::Reserve => Method::Reserve,
        Phase::Permit => Method::Permit,
        Phase::PreBind => Method::PreBind,
        Phase::Bind => Method::Bind,
        Phase::PostBind => Method::PostBind,
        Phase::Pop | Phase::Select | Phase::Assume | Phase::WaitOnPermit => return None,
    })
}

fn is_failing(row: &PhaseRow) -> bool {
    let failures =
        [Role::StatusError, Role::StatusUnschedulable, Role::StatusUnresolvable, Role::StatusPending];
    failures.contains(&row.role()) || row.result == RowResult::Interrupted
}

/// Returns the code with which the framework continues after a Filter plugin has returned `code`.
pub const fn filter_code(code: Code) -> Code {
    if matches!(code, Code::Wait | Code::Skip) { Code::Error } else { code }
}

/// Returns the word that follows `prefix` in a text.
fn word_after<'t>(text: &'t str, prefix: &str) -> Option<&'t str> {
    text.strip_prefix(prefix)?.split([' ', ',', ';', ':']).next()
}

impl Shown<'_> {
    /// Returns the violations. A claim about the queues or the cache is checked only when it appears, since the pane
    /// keeps it afterward.
    pub fn violations(&self, is_new: bool) -> Violations {
        let mut found = Violations::new();
        self.check_failing_phase(&mut found);
        self.check_claims(&mut found);
        self.rows.phases.iter().for_each(|row| self.check_calls(row, &mut found));
        if is_new {
            self.check_state(&mut found);
            self.check_matrix(&mut found);
        }
        found
    }

    /// Returns whether the attempt's calls can be those of several trials, of which the pane shows one.
    fn has_trials(&self) -> bool {
        self.trace.pod_info.pod.pod_group_name().is_some()
    }

    fn row(&self, phase: Phase) -> Option<&PhaseRow> {
        self.rows.phases.iter().find(|row| row.phase == phase)
    }

    fn check_failing_phase(&self, found: &mut Violations) {
        // PostFilter follows a failure, and does not cause one.
        let rows = || self.rows.phases.iter().filter(|row| row.phase != Phase::PostFilter);
        let mut failing: Vec<Phase> = rows().filter(|row| is_failing(row)).map(|row| row.phase).collect();

        // A member of a pod group that needs preemption is tried on its nominated node as well, and can fail there.
        let is_tried_on = self.has_trials() && self.row(Phase::PostFilter).is_some();
        if is_tried_on && failing.len() == 2 && failing[0] <= Phase::Filter && failing[1] >= Phase::Assume {
            failing.remove(0);
        }

        let is_skipped =
            self.attempt.event.as_ref().is_some_and(|event| event.note.starts_with("skip schedule"));
        let has_failed = self.attempt.has_failed() && !is_skipped;
        if has_failed && failing.len() != 1 || self.attempt.is_scheduled() && !failing.is_empty() {
            found.push((1, format!("failing phases {failing:?} after {:?}", self.attempt.event)));
        }

        let is_done = |row: &&PhaseRow| matches!(row.result, RowResult::Ended(_) | RowResult::Running);
        if let Some(first) = failing.first().filter(|_| !is_tried_on)
            && let Some(later) = rows().filter(|row| row.phase > *first).find(is_done)
        {
            found.push((1, format!("{} is done after {first} has failed", later.phase)));
        }

        let is_open = |row: &&PhaseRow| matches!(row.result, RowResult::Next | RowResult::Running);
        if let Some(open) = self.rows.phases.iter().find(is_open).filter(|_| self.attempt.has_failed()) {
            found.push((1, format!("{} is {:?} after the attempt has failed", open.phase, open.result)));
        }
    }

    fn check_claims(&self, found: &mut Violations) {
        let Self { attempt, rows, .. } = self;

        let is_allowed = self.row(Phase::WaitOnPermit).is_some_and(|row| row.text.starts_with("allowed"));
        // The member of a pod group also has the calls of its trial.
        let last_calls = attempt
            .calls_of(Method::Permit)
            .filter_map(|call| attempt.last_call(Method::Permit, call.plugin, None));
        let mut waits = last_calls.filter(|call| call.code == Some(Code::Wait));
        if is_allowed && let Some(call) = waits.find(|call| !attempt.allowed_by.contains(call.plugin)) {
            found.push((2, format!("allowed, but not by {}", call.plugin)));
        }

        let bind = self.row(Phase::Bind).map_or("", |row| &row.text);
        if (bind.starts_with("bound") || rows.verdict.starts_with("bound")) != attempt.is_scheduled() {
            found.push((2, format!("Bind says {bind:?} after {:?}", attempt.event)));
        }

        // Synchronous evictions have one result, when the last of them has returned.
        let is_evicting = self.row(Phase::PostFilter).is_some_and(|row| row.result == RowResult::Running);
        if attempt.has_failed_eviction && !is_evicting && !rows.verdict.contains("failed") {
            found.push((2, format!("an eviction has failed, but: {}", rows.verdict)));
        }
    }

    fn check_state(&self, found: &mut Violations) {
        let Self { attempt, rows, scheduler, .. } = self;
        let pod = &self.trace.pod_info.pod;
        let is_in_trial = scheduler.is_in_group_cycle() && attempt.event.is_none() && self.has_trials();

        // The pod is not patched if it has the nomination already.
        let latest = scheduler.objects().pods.get(&pod.key()).unwrap_or(pod);
        let is_nominated = |node: &str| {
            attempt.nominated_to.contains(node)
                || [pod, latest].iter().any(|it| *it.status.nominated_node_name == *node)
        };
        for text in [rows.verdict.as_str(), self.row(Phase::PostFilter).map_or("", |row| &row.text)] {
            if word_after(text, "nominated to ").is_some_and(|node| !is_nominated(node)) {
                found.push((2, format!("no patch, but: {text}")));
            }
        }

        // A later phase of the same input may have removed the pod from the cache again, and so may the watch.
        let assume = self.row(Phase::Assume).and_then(|row| word_after(&row.text, "on "));
        if let Some(node) =
            assume.filter(|_| attempt.calls_of(Method::Reserve).next().is_none() && !is_in_trial)
            && self.row(Phase::Reserve).is_some_and(|row| row.result == RowResult::Next)
            && scheduler.assumed_pod(pod).is_none_or(|assumed| *assumed.spec.node_name != *node)
        {
            found.push((2, format!("on {node}, but not in the cache")));
        }

        if rows.verdict.starts_with("failed") && !is_in_trial {
            let is_queued = scheduler.is_queued(pod.uid());
            if rows.verdict.contains("will be retried") != is_queued {
                found.push((3, format!("queued: {is_queued}, but: {}", rows.verdict)));
            }
        }
    }

    fn check_calls(&self, row: &PhaseRow, found: &mut Violations) {
        let Some(method) = method_of(row.phase) else { return };
        let Self { attempt, .. } = self;
        let phase = row.phase;
        row.plugins.iter().for_each(|plugin| self.check_plugin(phase, method, plugin, found));
        if self.has_trials() && phase < Phase::PreBind {
            return;
        }

        // The operator can pick another node after Reserve, which then runs again. A hint is tested with Filter.
        let is_repeated = attempt.calls_of(Method::Unreserve).next().is_some();
        let is_called = attempt.calls_of(method).next().is_some();
        let has_run = matches!(row.result, RowResult::Ended(_) | RowResult::Running);
        if is_called && !has_run && !is_repeated {
            found.push((4, format!("{phase} is {:?}, but was called", row.result)));
        }

        let last_codes = attempt.last_codes(method);
        if attempt.event.is_none() && last_codes.contains(&None) && row.result != RowResult::Running {
            found.push((4, format!("{phase} is {:?}, but a call is blocked", row.result)));
        }

        let is_failure = |code: Option<Code>| match phase {
            Phase::Filter => code.map(filter_code) == Some(Code::Error),
            Phase::PostFilter => code == Some(Code::Error),
            // The framework continues after Pending at no other point, and after Skip at no point but these.
            Phase::PreFilter | Phase::PreScore | Phase::Bind => {
                !matches!(code, Some(Code::Success | Code::Skip))
            }
            _ => code != Some(Code::Success),
        };
        // After an error on the nominated node, the search starts over and need not reach that node again.
        let has_searched_again =
            phase == Phase::Filter && self.attempt.calls_of(Method::Reserve).next().is_some();
        if row.result == RowResult::Ended(Code::Success)
            && last_codes.into_iter().any(is_failure)
            && !has_searched_again
        {
            found.push((4, format!("{phase} succeeded ({}), but a call did not", row.text)));
        }
    }

    fn check_plugin(&self, phase: Phase, method: Method, row: &PluginRow, found: &mut Violations) {
        let Self { attempt, .. } = self;
        let PluginRow { plugin, code, note, .. } = row;

        if plugin.starts_with(EXTENDER_NAME) {
            let verb = if phase == Phase::Filter { ExtenderVerb::Filter } else { ExtenderVerb::Prioritize };
            let is_only_one = self.scheduler.extender_urls().len() == 1 && !self.has_trials();
            if *code == Some(Code::Success)
                && phase < Phase::Bind
                && is_only_one
                && attempt.failed_verbs.contains(&verb)
            {
                found.push((4, format!("the extender passes at {phase}, but its call failed")));
            }
            return;
        }

        let returned =
            attempt.calls_of(method).filter(|call| call.plugin == *plugin).filter_map(|call| call.code);
        let mut returned: Vec<Code> = returned.collect();
        match phase {
            Phase::Filter => returned.iter_mut().for_each(|code| *code = filter_code(*code)),
            // The framework turns any failure into an error, and checks the range of the scores.
            Phase::Score if *code == Some(Code::Error) && !returned.is_empty() => return,
            // A synchronous eviction is part of the call in kube-scheduler.
            Phase::PostFilter if *code == Some(Code::Error) && !attempt.victims.is_empty() => return,
            Phase::PreBind => {
                let pre_flight = attempt.last_call(Method::PreBindPreFlight, plugin, None);
                returned.extend(pre_flight.and_then(|call| call.code).filter(|code| *code != Code::Success));
            }
            _ => {}
        }

        match code {
            // The row of a plugin that was not called has the sign of Skip.
            Some(Code::Skip) if returned.is_empty() || self.has_trials() => {}
            Some(Code::Skip) if note.ends_with("in the last pass") && !attempt.is_in_a_last_pass(plugin) => {}
            Some(code) if !returned.contains(code) => {
                found
                    .push((5, format!("{phase} of {plugin} has {code} ({note}), but returned {returned:?}")));
            }
            Some(Code::Success) if phase == Phase::PostFilter && attempt.has_failed_eviction => {
                if !self.scheduler.gates().is_enabled(Gate::SchedulerAsyncPreemption) {
                    found.push((
                        4,
                        format!("{plugin} passes, but the eviction that it waited for has failed"),
                    ));
                }
            }
            Some(_) | None => {}
        }
    }

    fn check_matrix(&self, found: &mut Violations) {
        let filter = self.row(Phase::Filter).filter(|row| matches!(row.result, RowResult::Ended(_)));
        let Some(filter) = filter.filter(|_| !self.has_trials()) else { return };

        for row in filter.plugins.iter().filter(|row| row.plugin != EXTENDER_NAME) {
            let mut cells = Vec::new();
            for node in self.trace.nodes().iter().take(10).map(|node| node.name()) {
                let shown = plugin_result(self.trace, ResultPhase::Filter, node, row.plugin).code;
                let call = self.attempt.last_call(Method::Filter, row.plugin, Some(node));
                let returned = call.and_then(|call| call.code).map(filter_code);
                if shown.is_some_and(|code| code != Code::Skip) && shown != returned {
                    found.push((
                        5,
                        format!("the cell of {} has {shown:?}, but it returned {returned:?}", row.plugin),
                    ));
                }
                cells.extend(shown);
            }

            let has_error = cells.contains(&Code::Error);
            let has_failure = cells.iter().any(|code| !matches!(code, Code::Success | Code::Skip));
            if has_error && row.code != Some(Code::Error) || has_failure && row.code == Some(Code::Success) {
                found.push((
                    5,
                    format!("the row of {} has {:?}, and its cells {cells:?}", row.plugin, row.code),
                ));
            }
        }
    }
}
