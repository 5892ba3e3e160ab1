//! Writes the history of a debugger as a recording, by re-executing it on copies.
//!
//! The branches follow each other in the file. Each starts with a rewind to the input after which it forks.

use std::collections::BTreeMap;

use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_recording::{Gap, InputSink as _, Record};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::Canceled;

use crate::debugger::Debugger;
use crate::history::{BranchId, History, StoredOperation};
use crate::marks::PlacedMark;
use crate::operation::Operation;
use crate::target::Target;

/// The reason in the end record.
const SAVED: &str = "saved from the session";

/// The retained operations of a session, or of one branch.
#[derive(Debug)]
pub struct SavedHistory<'a> {
    debugger: &'a Debugger,
    /// The branches with the positions from which they are written. A parent precedes its children.
    branches: Vec<(BranchId, usize)>,
    start: Target,
}

impl<'a> SavedHistory<'a> {
    /// Prepares to save all branches. Returns `None` if the start of the first is not retained.
    pub fn of_session(debugger: &'a Debugger) -> Option<Self> {
        let history = debugger.history();
        Self::new(debugger, history.branches().map(|(id, ..)| (id, history.first_of(id))).collect())
    }

    /// Prepares to save the current branch, with the part of its ancestors that leads to it.
    pub fn of_current_branch(debugger: &'a Debugger) -> Option<Self> {
        let history = debugger.history();
        Self::new(debugger, vec![(history.branch(), history.start())])
    }

    fn new(debugger: &'a Debugger, branches: Vec<(BranchId, usize)>) -> Option<Self> {
        let (root, first) = *branches.first()?;
        Some(Self { debugger, branches, start: debugger.history().copy_at(root, first)? })
    }

    /// Returns the state with which the recording starts.
    pub const fn start(&self) -> &Target {
        &self.start
    }

    /// Writes the operations and marks to `log`, which has recorded [`Self::start`], and ends the recording. Extenders
    /// are not called: their stored responses are used. Returns the number of branches.
    ///
    /// The recording ends on the current branch. If that has no input of its own, it ends on the newest that has.
    ///
    /// # Errors
    /// Returns an error if the debugger's job is canceled.
    pub fn write(self, log: InputLog) -> Result<usize, Canceled> {
        let history = self.debugger.history();
        let names = self.debugger.branch_views();
        let origin = Writer { target: self.start.clone(), log: SharedInputLog::new(log), gap: None };

        let forks = history.branches().filter_map(|(_, parent, _)| parent);
        let mut forks: BTreeMap<(BranchId, usize), Option<Writer>> = forks.map(|fork| (fork, None)).collect();
        let mut ends = Vec::new();

        for (index, &(branch, first)) in self.branches.iter().enumerate() {
            let writer = match history.parent_of(branch) {
                _ if index == 0 => Some(origin.clone()),
                Some(fork) => forks.get(&fork).cloned().flatten(),
                // The history before this fork of a live session is no longer retained.
                None => history.copy_at(branch, first).map(|target| Writer { target, ..origin.clone() }),
            };
            // A replay that diverges does not reach the later forks of its recording.
            let Some(mut writer) = writer else { continue };

            if index > 0 {
                let name = names.iter().find(|view| view.number == branch.0).map_or("", |view| &view.change);
                writer.log.lock().begin_branch(
                    writer.target.now(),
                    name,
                    writer.target.scheduler(),
                    writer.gap,
                );
            }

            let before = writer.log.position;
            self.write_branch(&mut writer, branch, first, &mut forks)?;
            ends.push((writer.log.position > before, branch == history.branch(), writer));
        }

        let last =
            ends.iter().max_by_key(|(has_inputs, is_current, _)| (*has_inputs, *has_inputs && *is_current));
        if let Some((.., writer)) = last {
            writer.log.lock().finish(writer.target.scheduler(), SAVED);
        }
        Ok(ends.len())
    }

    /// Writes a branch from the position `first`, and stores the state at each of its `forks`.
    fn write_branch(
        &self,
        writer: &mut Writer,
        branch: BranchId,
        first: usize,
        forks: &mut BTreeMap<(BranchId, usize), Option<Writer>>,
    ) -> Result<(), Canceled> {
        let history = self.debugger.history();
        let end = history.end_of(branch);

        // In the file, a branch that precedes all inputs shares nothing with its parent, not even the marks.
        let is_separate = writer.log.position == 0;
        let is_own = |placed: &&PlacedMark| is_separate || placed.place().n_started() > first;
        // A gap is written with its snapshot.
        let marks =
            self.debugger.all_marks().filter(|placed| !placed.is_gap && leads_to(history, branch, placed));
        let mut marks = marks.filter(is_own).peekable();

        writer.target.scheduler_mut().set_lean(true);
        for position in first..=end {
            history.job().report(position - first, end - first)?;
            while let Some(placed) = marks.next_if(|placed| placed.position <= position) {
                writer.log.mark(placed.mark.clone(), writer.target.scheduler());
            }

            if let Some(fork) = forks.get_mut(&(branch, position)) {
                *fork = Some(writer.clone());
            }
            if let Some(entry) = history.entry_of(branch, position) {
                writer.execute(entry);
            }
        }
        Ok(())
    }
}

/// Returns whether a mark is at a retained position of a branch, including the part that it shares with its ancestors.
fn leads_to(history: &History<Target>, branch: BranchId, placed: &PlacedMark) -> bool {
    let reach = placed.place().n_started();
    let is_shared = |at| history.owner(branch, at) == history.owner(BranchId(placed.branch), at);
    (history.start_of(branch)..=history.end_of(branch)).contains(&reach)
        && reach.checked_sub(1).is_none_or(is_shared)
}

/// A copy of the session whose inputs go to the recording.
#[derive(Clone)]
pub(crate) struct Writer {
    pub target: Target,
    /// At the position of `target`.
    pub log: SharedInputLog,
    /// Set if a gap follows the last input, so that a rewind to that input does not lead here.
    pub gap: Option<Gap>,
}

impl Writer {
    pub fn execute(&mut self, entry: &StoredOperation<Target>) {
        let Self { target, log, gap } = self;
        if let Target::Replay(replay) = target {
            replay.use_external(&entry.external);
        }

        let prepare = |sandbox: &mut Sandbox| {
            *sandbox.input_log_handle() = Some(log.activated());
            sandbox.begin_capture(entry.external.responses.iter().cloned());
        };
        match (&mut *target, &entry.op) {
            (Target::Replay(replay), Operation::Recorded(group)) => {
                return replay.play(group, |record, replayer| match record {
                    Record::Input { at, input, .. } => {
                        log.record(*at, input, replayer.effects(), replayer.scheduler());
                        *gap = None;
                    }
                    Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                        log.lock().resume(snapshot.at, replayer.scheduler(), snapshot.gap);
                        *gap = snapshot.gap;
                    }
                    _ => {}
                });
            }
            (Target::Replay(replay), _) => *target = replay.fork(true, prepare).into(),
            (Target::Sandbox(sandbox), _) => prepare(sandbox),
        }

        let sandbox = target.fork();
        entry.op.execute(sandbox);

        let position = sandbox.input_log_handle().as_ref().map_or(log.position, |handle| handle.position);
        if std::mem::replace(&mut log.position, position) != position {
            *gap = None;
        }
    }
}
