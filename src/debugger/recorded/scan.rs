//! Replays a recording ahead of the user, to summarize each input group, detect divergence and create checkpoints.

#![expect(
    clippy::disallowed_methods,
    reason = "measures execution time, which only affects the spacing of checkpoints"
)]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::mpsc::SyncSender;
use std::time::{Duration, Instant};

use schedscope_recording::HeaderError;
use schedscope_sandbox::job::Canceled;
use schedscope_scheduler::framework::runtime::Registry;

use super::{RecordedBranch, RecordedSession};
use crate::cursor::Cursor;
use crate::history::{BranchId, Machine as _, is_checkpoint_due};
use crate::operation::{Operation, OperationSummary};
use crate::target::Target;

/// Maximum time for which summaries are batched before they are sent.
const BATCH_INTERVAL: Duration = Duration::from_millis(50);

/// A result of the background scan.
#[derive(Debug)]
pub enum ScanResult {
    /// Summaries of consecutive operations.
    Summaries {
        /// The branch of the operations.
        branch: BranchId,
        /// The position before the first operation.
        from: usize,
        /// One summary per operation.
        summaries: Vec<OperationSummary>,
    },
    /// A checkpoint of the replay.
    Checkpoint {
        /// The branch of the checkpoint.
        branch: BranchId,
        /// Number of operations before the checkpoint.
        position: usize,
        /// The state of the replay.
        target: Box<Target>,
        /// Execution time since the previous checkpoint.
        cost: Duration,
    },
    /// The replay diverged from the recording in the operation before `position`. The rest of the branch is
    /// not scanned.
    Diverged {
        /// The branch that diverged.
        branch: BranchId,
        /// The position after the diverging operation.
        position: usize,
    },
}

/// How much of a recording has been scanned.
#[derive(Debug)]
pub(crate) struct ScanProgress {
    /// The whole recording. The history ends at a divergence.
    pub recorded: RecordedSession,
    /// The position up to which each branch has been scanned; initially the branch's start.
    scanned_to: Vec<usize>,
    n_scanned: usize,
    n_groups: usize,
}

impl ScanProgress {
    pub fn new(recorded: &RecordedSession) -> Self {
        Self {
            recorded: recorded.clone(),
            scanned_to: recorded
                .branches
                .iter()
                .map(|branch| branch.parent.map_or(0, |(_, at)| at))
                .collect(),
            n_scanned: 0,
            n_groups: recorded.branches.iter().map(|recorded_branch| recorded_branch.groups.len()).sum(),
        }
    }

    /// Returns the position up to which a branch has been scanned, or `None` if it is not recorded.
    pub(crate) fn scanned_to(&self, branch: BranchId) -> Option<usize> {
        self.scanned_to.get(branch.0).copied()
    }

    pub fn percent(&self) -> u8 {
        u8::try_from(self.n_scanned * 100 / self.n_groups.max(1)).unwrap_or(100)
    }

    /// Merges a result into the history.
    pub fn apply(&mut self, result: ScanResult, cursor: &mut Cursor) {
        match result {
            ScanResult::Summaries { branch, from, summaries } => {
                self.n_scanned += summaries.len();
                if let Some(scanned_to) = self.scanned_to.get_mut(branch.0) {
                    *scanned_to = from + summaries.len();
                }
                for (position, summary) in (from..).zip(summaries) {
                    cursor.history.set_summary(branch, position, summary);
                }
            }
            ScanResult::Checkpoint { branch, position, target, cost } => {
                cursor.history.insert_checkpoint(branch, position, *target, cost);
            }
            ScanResult::Diverged { branch, position } => {
                cursor.history.truncate(branch, position);
                if cursor.history.branch() == branch && cursor.history.position() > position {
                    cursor.go_to_position(position);
                }
            }
        }
    }
}

/// The scan of one recording, for the caller to run on a thread of its own.
pub struct Scanner {
    sender: SyncSender<ScanResult>,
    branches: Vec<RecordedBranch>,
    /// The branch and position of each fork point.
    fork_points: BTreeSet<(usize, usize)>,
    /// The state at each fork point reached so far.
    copies: BTreeMap<(usize, usize), Target>,
}

impl Scanner {
    /// Prepares a scan whose results go to `sender`.
    ///
    /// # Errors
    /// Returns an error if this build cannot create the recording's scheduler.
    pub fn new(
        recorded: &RecordedSession,
        registry: &Registry,
        sender: SyncSender<ScanResult>,
    ) -> Result<Self, HeaderError> {
        Ok(Self {
            sender,
            branches: recorded.branches.clone(),
            fork_points: recorded.branches.iter().filter_map(|branch| branch.parent).collect(),
            copies: BTreeMap::from([((0, 0), recorded.initial_target(registry)?)]),
        })
    }

    /// Scans all branches, or until the receiver of the results is dropped.
    pub fn run(mut self) {
        for (index, branch) in std::mem::take(&mut self.branches).iter().enumerate() {
            if self.scan_branch(index, branch).is_err() {
                return;
            }
        }
    }

    fn scan_branch(&mut self, index: usize, recorded_branch: &RecordedBranch) -> Result<(), Canceled> {
        let (parent, begin) = recorded_branch.parent.unwrap_or((0, 0));
        // There is no state to start from if the parent branch diverged before the fork.
        let Some(mut target) = self.copies.get(&(parent, begin)).cloned() else { return Ok(()) };

        let branch = BranchId(index);
        let mut cost = Duration::ZERO;
        let mut copy_cost = Duration::ZERO;
        let mut summaries = Vec::new();
        let mut from = begin;
        let mut last_report = Instant::now();

        for (offset, group) in recorded_branch.groups.iter().enumerate() {
            let position = begin + offset + 1;
            let started = Instant::now();
            // Lean mode suffices: a seek re-executes the last operations with full traces.
            target.set_lean(true);
            let applied = target.apply(&Operation::Recorded(Arc::clone(group)), None);
            // Discard internal errors; the displayed replay reports its own.
            target.scheduler_mut().take_internal_errors();
            cost += started.elapsed();
            summaries.push(applied.summary);

            if self.fork_points.contains(&(index, position)) {
                self.copies.insert((index, position), target.clone());
            }

            let has_diverged = target.divergence().is_some();
            // The first checkpoint, with the cluster loaded, makes seeking to the start fast.
            let is_due = is_checkpoint_due(cost, copy_cost);
            if is_due || has_diverged || last_report.elapsed() >= BATCH_INTERVAL {
                last_report = Instant::now();
                let summaries = std::mem::take(&mut summaries);
                self.send(ScanResult::Summaries { branch, from, summaries })?;
                from = position;
            }

            if is_due {
                let started = Instant::now();
                let copy = Box::new(target.clone());
                copy_cost = started.elapsed();
                let cost = std::mem::take(&mut cost);
                self.send(ScanResult::Checkpoint { branch, position, target: copy, cost })?;
            }

            if has_diverged {
                return self.send(ScanResult::Diverged { branch, position });
            }
        }

        self.send(ScanResult::Summaries { branch, from, summaries })
    }

    fn send(&self, result: ScanResult) -> Result<(), Canceled> {
        self.sender.send(result).map_err(|_| Canceled)
    }
}
