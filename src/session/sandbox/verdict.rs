//! Gives a drain, an outage or a rollout the verdict that its what-if has.
//!
//! The session only starts such a change, and its first result can look harmless although a pod will fit nowhere.

use schedscope_analysis::Analysis as _;
use schedscope_analysis::whatif::{DrainReport, WhatIfQuery, WhatIfReport, text};
use schedscope_debugger::change_details::ChangeVerdict;
use schedscope_debugger::{Debugger, Target};
use schedscope_sandbox::edit::{Edit, EditTarget};

use crate::reply::Reply;

/// An edit that may disrupt pods, with the cluster before it.
pub(super) struct Disruption {
    edit: Edit,
    before: Target,
}

impl Disruption {
    /// Returns `None` for an edit that moves no running pod.
    pub fn of(edit: &Edit, debugger: &Debugger) -> Option<Self> {
        let may_roll_out =
            matches!(edit, Edit::Apply { .. } | Edit::Replace { target: EditTarget::Workload { .. }, .. });
        (may_roll_out || disrupts(edit))
            .then(|| Self { edit: edit.clone(), before: debugger.target().as_reported() })
    }

    /// Runs the what-if of the edit, which is the debugger's latest change, and adds the verdict to its reply.
    pub fn judge(self, debugger: &mut Debugger, reply: Reply) -> Reply {
        let rolls_out = || debugger.latest_change().is_some_and(|details| details.diff.has_new_template());
        if !disrupts(&self.edit) && !rolls_out() {
            return reply;
        }

        let job = debugger.history().job().clone();
        let _progress = job.begin("simulating until the change has settled");
        // The change is made in any case, so a canceled what-if only leaves it without a verdict.
        match (WhatIfQuery { edits: vec![self.edit] }).run(&self.before.to_sandbox(), &job) {
            Ok(report) => Reply::Judged(Box::new(reply), record(&report, debugger)),
            Err(_) => reply,
        }
    }
}

fn disrupts(edit: &Edit) -> bool {
    match edit {
        Edit::Drain { .. }
        | Edit::NodeDown(_)
        | Edit::RemoveNode(_)
        | Edit::Upgrade { .. }
        | Edit::RestartWorkload(_) => true,
        Edit::Batch { edits, .. } => edits.iter().any(disrupts),
        _ => false,
    }
}

/// Gives the debugger's latest change the verdict of a report on it, and returns that.
pub(super) fn record(report: &WhatIfReport, debugger: &mut Debugger) -> ChangeVerdict {
    let verdict =
        ChangeVerdict { summary: text::summary(report), is_positive: report.verdict().is_positive() };

    if let Some(details) = debugger.latest_change_mut() {
        details.verdict = Some(verdict.clone());
        // The report's command has the flags that the pods need, and saves those that nothing recreates.
        if let [Edit::Drain { .. }] = report.edits[..] {
            details.commands = report.drain.iter().filter_map(DrainReport::command).collect();
        }
    }
    verdict
}
