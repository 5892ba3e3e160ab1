//! What a what-if does not simulate, and whether that can change its answer.
//!
//! [`LimitRow::of`] is the table of these limits, from which the reference is generated. After each run, the other
//! modules test the condition of each row, and return a [`Limit`] with the objects for which it holds.
//!
//! For example, no webhook is called. That matters only if a drain evicts a pod whose evictions a webhook intercepts.
//! The webhook can then turn a pass into a failure, so the limit becomes a problem with the verdict `UNKNOWN`.

mod admission;
mod limit;
mod nodes;
mod releases;
mod starts;
mod table;

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;

use super::changes::Changes;
use super::effect::PodEffect;
use super::report::WhatIfReport;
pub use limit::{Limit, LimitKind};
pub use table::{Bearing, LimitRow};

/// A finished run of a what-if.
#[derive(Clone, Copy)]
pub(super) struct FinishedRun<'a> {
    pub start: &'a Sandbox,
    pub end: &'a Sandbox,
    pub changes: &'a Changes,
    /// It has no limits and no problems yet.
    pub report: &'a WhatIfReport,
}

impl<'a> FinishedRun<'a> {
    /// Returns the limits whose conditions hold.
    pub fn limits(self) -> BTreeSet<Limit> {
        let tests = [nodes::limits, admission::limits, releases::limits, starts::limits];
        tests.into_iter().flat_map(|test| test(self)).collect()
    }

    /// Returns the pods that the run has bound and started, each with the effect that it is the result of.
    fn started_pods(self) -> impl Iterator<Item = (&'a PodEffect, &'a Arc<Pod>)> {
        let started = self.report.pods.iter().filter(|it| it.to.is_some() && it.other_cause.is_none());
        started.filter_map(|effect| Some((effect, self.end.api().objects().pods.get(effect.current())?)))
    }

    /// Returns the pod of an effect as the input has it.
    fn old_pod(self, effect: &PodEffect) -> Option<&'a Arc<Pod>> {
        self.start.api().objects().pods.get(&effect.pod)
    }
}
