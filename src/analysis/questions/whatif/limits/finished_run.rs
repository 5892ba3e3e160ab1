//! The input of the tests for limits.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::Workload;
use schedscope_sandbox::Sandbox;

use crate::causes::WorkloadName;
use crate::whatif::changes::Changes;
use crate::whatif::{PodEffect, WhatIfReport};

/// A finished run of a what-if.
#[derive(Clone, Copy)]
pub(in super::super) struct FinishedRun<'a> {
    pub start: &'a Sandbox,
    pub end: &'a Sandbox,
    pub changes: &'a Changes,
    /// It has no limits and no problems yet.
    pub report: &'a WhatIfReport,
}

impl<'a> FinishedRun<'a> {
    /// Returns the pods that the run has bound and started, each with the effect that it is the result of.
    pub(super) fn started_pods(self) -> impl Iterator<Item = (&'a PodEffect, &'a Arc<Pod>)> {
        let started = self.report.pods.iter().filter(|it| it.to.is_some() && it.other_cause.is_none());
        started.filter_map(|effect| Some((effect, self.end.api().objects().pods.get(effect.current())?)))
    }

    /// Returns the pods whose nodes the verdict depends on. A Pending pod that gets one with and without the change is no
    /// effect, but only a drain passes if the change takes its last node.
    pub(super) fn placed_pods(self) -> impl Iterator<Item = &'a Arc<Pod>> {
        let affected = self.report.pods.iter().filter(|it| it.to.is_some()).map(PodEffect::current);
        let pending =
            self.start.api().objects().pods.unassigned().keys().filter(move |_| self.report.drain.is_none());

        let pods = affected.chain(pending).filter_map(|key| self.end.api().objects().pods.get(key));
        pods.filter(|pod| pod.is_assigned())
    }

    /// Whether the run has created a pod.
    pub(super) fn is_new(self, pod: &Pod) -> bool {
        self.start.api().objects().pods.get(&pod.key()).is_none_or(|old| old.uid() != pod.uid())
    }

    /// Returns a workload before and after the run.
    pub(super) fn definitions(self, name: &WorkloadName) -> Option<[&'a Workload; 2]> {
        let find = |cluster: &'a Sandbox| {
            let mut named =
                cluster.workloads().named(&name.kind, &name.key.name).into_iter().map(|it| it.workload);
            named.find(|it| it.key() == name.key)
        };
        Some([find(self.start)?, find(self.end)?])
    }

    /// Returns the pod of an effect as the input has it.
    pub(super) fn old_pod(self, effect: &PodEffect) -> Option<&'a Arc<Pod>> {
        self.start.api().objects().pods.get(&effect.pod)
    }
}
