//! Timers of the simulated controllers.
//!
//! Each timer key has at most one deadline; setting it again moves it. Timers with the same deadline fire in
//! key order, which keeps the simulation deterministic.

use std::ops::{Deref, DerefMut};

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str, Time, Uid};

use crate::deadlines::Deadlines;

/// The key of a timer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// An attempt to provision a volume for the claim with this UID and key completes.
    Provision(Uid, NamespacedName),
    /// A node of a node group finishes booting.
    Boot(Str),
    /// The kubelet advances a pod to its next state.
    Pod(NamespacedName),
    /// A pod that a prediction has bound becomes ready.
    Start(NamespacedName),
    /// A node reports its images.
    Report(Str),
    /// A node's monitor grace period expires.
    NodeMonitorGrace(Str),
    /// A deleted node's quarantine expires and its pods are garbage collected.
    Orphans(Str),
    /// A pod's `tolerationSeconds` expire.
    Evict(NamespacedName),
    /// A drain retries its evictions.
    Drain(Str),
    /// A drain notices that the last pod of a node is gone.
    DrainPoll(Str),
    /// An upgrade of nodes takes its next step.
    Upgrade,
    /// A workload is requeued.
    Workload((WorkloadKind, NamespacedName)),
    /// A workload retries the creation of a pod. A run does not wait for this, because it may fail for ever.
    CreateRetry((WorkloadKind, NamespacedName)),
    /// The `ttlSecondsAfterFinished` of a Job expire. A run does not wait for this, because a CronJob can finish
    /// the next Job before then.
    JobExpiry(NamespacedName),
    /// The autoscaler runs a scan.
    Scan,
}

impl Timer {
    /// Returns the description that is shown for the next timer.
    pub(super) fn describe(&self) -> String {
        match self {
            Self::Provision(_, claim) => format!("a volume for claim {claim} is provisioned"),
            Self::Boot(node) => format!("node {node} joins"),
            Self::Pod(pod) | Self::Start(pod) => format!("kubelet: pod {pod}"),
            Self::Report(node) => format!("kubelet: images of {node}"),
            Self::NodeMonitorGrace(node) => format!("heartbeat timeout of node {node}"),
            Self::Orphans(node) => format!("pods of the lost node {node}"),
            Self::Evict(pod) => format!("taint eviction of {pod}"),
            Self::Drain(node) | Self::DrainPoll(node) => format!("drain of {node}"),
            Self::Workload((kind, key)) | Self::CreateRetry((kind, key)) => format!("{kind} {key}"),
            Self::JobExpiry(job) => format!("Job {job} expires"),
            Self::Upgrade => "next step of the node upgrade".to_owned(),
            Self::Scan => "autoscaler scan".to_owned(),
        }
    }
}

/// The set of pending timers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Timers(Deadlines<Timer>);

impl Deref for Timers {
    type Target = Deadlines<Timer>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Timers {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl Timers {
    /// Returns the time of the earliest timer that matches.
    pub(super) fn next(&self, matches: impl Fn(&Timer) -> bool) -> Option<Time> {
        self.by_time().find(|(_, timer)| matches(timer)).map(|(at, _)| *at)
    }

    /// Pops the earliest timer that is due. If time has passed several deadlines, provisioning completes first.
    pub(super) fn pop_due(&mut self, now: Time) -> Option<Timer> {
        let provisioning = self.by_key().take_while(|(timer, _)| matches!(timer, Timer::Provision(..)));
        let provisioning = provisioning.map(|(timer, at)| (*at, timer)).min();
        let earliest = self.first().map(|(at, timer)| (*at, timer));
        let timer = provisioning.into_iter().chain(earliest).find(|(at, _)| *at <= now)?.1.clone();
        self.cancel(&timer);
        Some(timer)
    }

    /// Whether a node or workload timer is set that completes finite work, unlike a CronJob's schedule.
    pub(super) fn has_pending_work(&self) -> bool {
        self.by_key().any(|(timer, _)| match timer {
            Timer::Boot(_)
            | Timer::Start(_)
            | Timer::DrainPoll(_)
            | Timer::Upgrade
            | Timer::NodeMonitorGrace(_)
            | Timer::Orphans(_)
            | Timer::Evict(_) => true,
            Timer::Workload((kind, _)) => *kind != WorkloadKind::CronJob,
            _ => false,
        })
    }
}

/// Returns the first multiple of `interval` seconds after `time`.
pub(super) fn next_multiple(time: Time, interval: u64) -> Time {
    Time::from_secs((time.as_nanos() / 1_000_000_000 / interval + 1) * interval)
}
