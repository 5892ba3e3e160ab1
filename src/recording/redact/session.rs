//! Redacts the recording of a running session. Unlike the redaction of a file, it cannot restart from the beginning.
//!
//! How an object is redacted can depend on later inputs. Claims determine which attributes a device keeps, and a cycle
//! shows whether the message in a pod's condition is the scheduler's own. The objects that a session loads are
//! therefore buffered until all are known. Later corrections are written as a new snapshot.

use std::io::Write;

use schedscope_api::{Object, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

use super::redactor::{RedactError, RedactionVerifier};
use super::rewind_log::RewindLog;
use crate::header::Header;
use crate::replay::Replayer;
use crate::snapshot::Gap;
use crate::writer::RecordingWriter;

/// A record that is not written yet.
#[derive(Debug)]
enum Held {
    Input(Time, Box<Input>, Vec<Effect>),
    Digest,
}

#[derive(Debug)]
struct RewindLogs {
    original: RewindLog,
    redacted: RewindLog,
}

/// The two schedulers whose decisions must agree.
#[derive(Debug)]
pub(crate) struct SessionRedaction {
    /// A second scheduler that replays the unredacted inputs. The session's own scheduler cannot be used, because it is
    /// already ahead by the time that an input is written.
    original: Replayer,
    pub verifier: RedactionVerifier,
    rewind_logs: Option<RewindLogs>,
    /// `None` after the cluster is loaded.
    held: Option<Vec<Held>>,
}

impl SessionRedaction {
    /// Returns the redaction with the header to write.
    pub fn new(header: &Header, registry: &Registry) -> Result<(Self, Header), RedactError> {
        let (verifier, redacted_header) = RedactionVerifier::for_session(header, registry)?;
        let original = Replayer::new(header, registry, false)?;
        Ok((Self { original, verifier, rewind_logs: None, held: Some(Vec::new()) }, redacted_header))
    }

    /// Keeps all inputs in memory from now on, for [`Self::rewind`].
    pub fn with_rewinds(self) -> Self {
        let original = RewindLog::new(self.original.clone());
        let redacted = RewindLog::new(self.verifier.replayer.clone());
        Self { rewind_logs: Some(RewindLogs { original, redacted }), ..self }
    }

    /// Returns the state of the session after the last input.
    pub fn original(&self) -> &Scheduler {
        self.original.scheduler()
    }

    pub fn input(
        &mut self,
        writer: &mut RecordingWriter<impl Write>,
        at: Time,
        input: &Input,
    ) -> Result<(), RedactError> {
        if !matches!(input, Input::Added(_) | Input::Timeout | Input::Fact(_)) {
            self.end_loading(writer)?;
        }

        let continues_cycle =
            matches!(input, Input::Command(_) | Input::ExtenderResponded { .. } | Input::Written { .. });
        let before = continues_cycle.then(|| self.original.scheduler().clone());
        self.original.input(at, input.clone());
        if let Some(logs) = &mut self.rewind_logs {
            logs.original.push_input(at, input.clone());
        }

        let effects = self.original.effects().to_vec();
        if let Some(held) = &mut self.held
            && (!held.is_empty() || depends_on_later_inputs(input))
        {
            held.push(Held::Input(at, Box::new(input.clone()), effects));
            return self.verifier.announce(input);
        }

        match (self.write(writer, at, input, &effects), before) {
            // Usually only one scheduler has found its own message in a condition. The equivalent is known now.
            (Err(RedactError::Diverged { .. }), Some(before)) => {
                self.verifier.retry_from(at, &before)?;
                self.write_state(writer, at, Some(Gap::Lost(0)))?;
                self.write(writer, at, input, &effects)
            }
            (result, _) => result,
        }
    }

    fn write(
        &mut self,
        writer: &mut RecordingWriter<impl Write>,
        at: Time,
        input: &Input,
        effects: &[Effect],
    ) -> Result<(), RedactError> {
        if let Some(gap) = self.verifier.revise_devices(at, input)? {
            self.write_state(writer, at, Some(gap))?;
        }

        let (redacted, decided) = self.verifier.input(at, input, effects)?;
        writer.input(at, &redacted, decided)?;
        if let Some(logs) = &mut self.rewind_logs {
            logs.redacted.push_input(at, redacted);
        }
        Ok(())
    }

    /// Writes a state of the verifier that its inputs do not lead to.
    fn write_state(
        &mut self,
        writer: &mut RecordingWriter<impl Write>,
        at: Time,
        gap: Option<Gap>,
    ) -> Result<(), RedactError> {
        if let Some(logs) = &mut self.rewind_logs {
            logs.redacted.push_state(self.verifier.replayer.clone());
        }
        Ok(writer.snapshot(at, self.verifier.scheduler(), gap)?)
    }

    /// Writes the held records, and holds no more.
    pub fn end_loading(&mut self, writer: &mut RecordingWriter<impl Write>) -> Result<(), RedactError> {
        let held = self.held.take().unwrap_or_default();
        if !held.is_empty() {
            self.verifier.learn_condition_messages(self.original.scheduler())?;
        }

        for record in held {
            match record {
                Held::Input(at, input, effects) => self.write(writer, at, &input, &effects)?,
                Held::Digest => self.digest(writer)?,
            }
        }
        Ok(())
    }

    pub fn digest(&mut self, writer: &mut RecordingWriter<impl Write>) -> std::io::Result<()> {
        if let Some(held) = &mut self.held
            && !held.is_empty()
        {
            held.push(Held::Digest);
            return Ok(());
        }
        writer.digest(&self.verifier.scheduler().digest_parts())
    }

    /// Continues from a state of the session that the inputs do not lead to.
    pub fn resume(
        &mut self,
        writer: &mut RecordingWriter<impl Write>,
        at: Time,
        scheduler: &Scheduler,
        gap: Option<Gap>,
    ) -> Result<(), RedactError> {
        // A live session starts with a snapshot, and may load its cluster after that.
        if self.held.as_ref().is_some_and(|held| !held.is_empty()) {
            self.end_loading(writer)?;
        }

        self.original.replace_scheduler(scheduler.clone(), at);
        if let Some(logs) = &mut self.rewind_logs {
            logs.original.push_state(self.original.clone());
        }

        self.verifier.restore(at, scheduler)?;
        self.write_state(writer, at, gap)
    }

    /// Returns to the state after input number `input`. Requires [`Self::with_rewinds`].
    pub fn rewind(&mut self, input: u64) {
        if let Some(logs) = &mut self.rewind_logs {
            self.original = logs.original.rewind(input);
            self.verifier.rewind(logs.redacted.rewind(input));
        }
    }
}

fn depends_on_later_inputs(input: &Input) -> bool {
    match input {
        Input::Added(Object::ResourceSlice(_)) => true,
        Input::Added(Object::Pod(pod)) => !pod.is_assigned() && pod.condition("PodScheduled").is_some(),
        _ => false,
    }
}
