//! The lines with which plain mode reports scheduling attempts.

use std::collections::BTreeSet;

use schedscope_analysis::traces::cycle_status_line;
use schedscope_api::Uid;
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::view::CycleSummary;
use schedscope_session::SessionView;

use crate::panes::log::outcome_text;
use crate::panes::predicted::{decision_in, reevaluation_name};

/// Reports the progress of the newest cycle, and the end of every attempt, in whichever order they end.
#[derive(Debug, Default)]
pub struct CycleLines {
    /// The number of attempts that had ended in the last view.
    n_summaries: u64,
    /// The line of the newest cycle in the last view.
    newest: Option<String>,
    /// The attempts whose outcome has been printed, with their cycle numbers. One that is stepped is bound before it
    /// ends, and the members of a pod group take turns as the newest.
    reported: BTreeSet<(u64, Uid)>,
}

impl CycleLines {
    /// Returns the lines for what has changed since the last view.
    pub fn update(&mut self, view: &SessionView) -> Vec<String> {
        // The report that such a cycle belongs to states its result.
        if view.cycle_source.is_some() {
            return Vec::new();
        }

        let scheduler = &view.scheduler;
        let newest = scheduler.cycle.as_deref();
        if scheduler.n_summaries < self.n_summaries {
            self.reported.clear();
        }

        let is_newest = |it: &&CycleSummary| {
            newest.is_some_and(|trace| (trace.number, trace.uid()) == (it.number, &it.uid))
        };
        let mut lines = Vec::new();
        for ended in scheduler.summaries_after(self.n_summaries).filter(|it| !is_newest(it)) {
            if self.reported.insert((ended.number, ended.uid.clone())) {
                lines.push(end_line(ended, view));
            }
        }
        self.n_summaries = scheduler.n_summaries;

        lines.extend(newest.and_then(|trace| self.progress_line(trace, view)));
        // Only a pod that is bound and still in its binding cycle can be reported again after its cycle.
        let is_in_binding = |uid: &Uid| scheduler.binding.iter().any(|row| row.pod.uid() == uid);
        self.reported.retain(|(number, uid)| *number == scheduler.counts.cycles || is_in_binding(uid));
        lines
    }

    fn progress_line(&mut self, trace: &CycleTrace, view: &SessionView) -> Option<String> {
        // The member of a pod group gets its outcome when the group has been tried.
        let trial = (trace.is_trial
            && trace.phases.failed().is_some()
            && trace.pod_info.pod.pod_group_name().is_some())
        .then(|| String::from("trial"));
        let state = reevaluation_name(view, trace.number).or(trial);
        let state = state.map(|name| format!(" ({name})")).unwrap_or_default();
        let status = cycle_status_line(trace, decision_in(view, trace.number));
        let line =
            format!("Cycle {}{state}, {}: {}.", trace.number, trace.pod_key(), status.trim_end_matches('.'));
        let has_changed = self.newest.replace(line.clone()).is_none_or(|last| last != line);

        let id = (trace.number, trace.uid().clone());
        if !trace.outcome.is_final() || trace.is_trial {
            self.reported.remove(&id);
            return has_changed.then_some(line);
        }

        // After its outcome, the line of a pod without a group changes only if an eviction fails, or by a rewind.
        let is_member = trace.pod_info.pod.pod_group_name().is_some();
        let is_reported = !self.reported.insert(id) && is_member;
        (has_changed && !is_reported).then_some(line)
    }
}

fn end_line(ended: &CycleSummary, view: &SessionView) -> String {
    let outcome = outcome_text(&ended.outcome, decision_in(view, ended.number));
    format!("Cycle {}, {}: {}.", ended.number, ended.pod, outcome.trim_end_matches('.'))
}
