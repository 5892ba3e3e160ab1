//! Redacts a session while it is being recorded.

use std::collections::BTreeMap;

use super::redactor::{RedactError, RedactionVerifier};
use crate::branch::InputTree;
use crate::header::{Header, HeaderError};
use crate::replay::Replayer;
use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;

/// Redacts the inputs of a running session. Stores them, with shared objects, to support rewinds.
#[derive(Debug)]
pub(crate) struct LiveRedaction {
    pub verifier: RedactionVerifier,
    initial: Replayer,
    inputs: Vec<(Time, Input)>,
    /// The states that no input leads to, by the number of the input that follows.
    restored: BTreeMap<u64, Replayer>,
    tree: InputTree,
}

impl LiveRedaction {
    /// Creates the redaction and returns it with the redacted header to record.
    ///
    /// # Errors
    /// Returns an error if a scheduler cannot be built from the header.
    pub fn new(header: &Header, registry: &Registry) -> Result<(Self, Header), HeaderError> {
        let (verifier, header) = RedactionVerifier::for_session(header, registry)?;
        let initial = verifier.replayer.clone();
        Ok((
            Self {
                verifier,
                initial,
                inputs: Vec::new(),
                restored: BTreeMap::new(),
                tree: InputTree::default(),
            },
            header,
        ))
    }

    /// Redacts and verifies an input. See [`RedactionVerifier::input`].
    ///
    /// # Errors
    /// Returns an error if the input cannot be redacted or the redacted input has different effects.
    pub fn input(
        &mut self,
        at: Time,
        input: &Input,
        original_effects: &[Effect],
    ) -> Result<(Input, Option<u32>), RedactError> {
        let (redacted, decided) = self.verifier.input(at, input, original_effects)?;
        self.inputs.push((at, redacted.clone()));
        self.tree.push();
        Ok((redacted, decided))
    }

    /// Continues with the redacted state of `original`. See [`RedactionVerifier::restore`].
    ///
    /// # Errors
    /// Returns an error if the state cannot be saved or redacted.
    pub fn restore(&mut self, at: Time, original: &Scheduler) -> Result<(), RedactError> {
        self.verifier.restore(at, original)?;
        self.restored.insert(self.tree.inputs() + 1, self.verifier.replayer.clone());
        Ok(())
    }

    /// Rewinds to the state after input number `input`.
    pub fn rewind(&mut self, input: u64) {
        self.tree.rewind(input);
        self.restored.remove(&(self.tree.inputs() + 1));
        let mut replayer = self.initial.clone();
        for range in self.tree.current_branch().into_iter().rev() {
            for number in range {
                if let Some(restored) = self.restored.get(&number) {
                    replayer.clone_from(restored);
                }
                let stored = usize::try_from(number - 1).ok().and_then(|index| self.inputs.get(index));
                if let Some((at, input)) = stored {
                    replayer.input(*at, input.clone());
                }
            }
        }
        self.verifier.replayer = replayer;
    }
}
