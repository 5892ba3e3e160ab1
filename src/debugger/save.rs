//! Writes the history of a debugger as a recording, by re-executing it on a copy.

use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_recording::{InputSink as _, Record};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::Canceled;

use crate::debugger::Debugger;
use crate::operation::Operation;
use crate::target::Target;

/// The reason in the end record.
const SAVED: &str = "saved from the session";

/// The retained operations of a branch up to a position.
#[derive(Debug)]
pub struct SavedHistory<'a> {
    debugger: &'a Debugger,
    start: Target,
    end: usize,
}

impl<'a> SavedHistory<'a> {
    /// Prepares to save the current branch up to the position `end`. Returns `None` if its start is not retained.
    pub fn new(debugger: &'a Debugger, end: usize) -> Option<Self> {
        let history = debugger.history();
        Some(Self { debugger, end, start: history.copy_at(history.branch(), history.start())? })
    }

    /// Returns the state with which the recording starts.
    pub const fn start(&self) -> &Target {
        &self.start
    }

    /// Writes the operations and marks to `log`, which has recorded [`Self::start`], and ends the recording. Extenders
    /// are not called: their stored responses are used.
    ///
    /// # Errors
    /// Returns an error if the debugger's job is canceled.
    pub fn write(self, log: InputLog) -> Result<(), Canceled> {
        let history = self.debugger.history();
        let mut target = self.start;
        let first = history.start();
        let end = self.end;

        let mut marks = self.debugger.marks().filter(|placed| placed.place().n_started() <= end).peekable();

        let log = SharedInputLog::new(log);
        // All handles are at the end of the log, since nothing is rewound.
        let handle = || log.at_end();
        let attach = |sandbox: &mut Sandbox| *sandbox.input_log_handle() = Some(handle());

        target.scheduler_mut().set_lean(true);
        for position in first..=end {
            history.job().report(position - first, end - first)?;
            while let Some(placed) = marks.next_if(|placed| placed.position <= position) {
                // A gap is written with its snapshot.
                if !placed.is_gap {
                    handle().mark(placed.mark.clone(), target.scheduler());
                }
            }

            if position == end {
                break;
            }
            let Some(entry) = history.entry(position) else { break };
            let prepare = |sandbox: &mut Sandbox| {
                attach(sandbox);
                sandbox.begin_capture(entry.external.responses.iter().cloned());
            };

            if let Target::Replay(replay) = &mut target {
                replay.use_external(&entry.external);
            }
            match (&mut target, &entry.op) {
                (Target::Replay(replay), Operation::Recorded(group)) => {
                    replay.play(group, |record, replayer| match record {
                        Record::Input { at, input, .. } => {
                            handle().record(*at, input, replayer.effects(), replayer.scheduler());
                        }
                        Record::Snapshot(snapshot) if !snapshot.is_continuous() => {
                            handle().lock().resume(snapshot.at, replayer.scheduler(), snapshot.gap);
                        }
                        _ => {}
                    });
                    continue;
                }
                (Target::Replay(replay), _) => target = replay.fork(true, prepare).into(),
                (Target::Sandbox(sandbox), _) => prepare(sandbox),
            }
            entry.op.execute(target.fork());
        }

        handle().lock().finish(target.scheduler(), SAVED);
        Ok(())
    }
}
