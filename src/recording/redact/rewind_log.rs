//! Stores the inputs of a running session, so that the schedulers of its redaction can follow a rewind.

use std::collections::BTreeMap;

use schedscope_api::Time;
use schedscope_scheduler::input::Input;

use crate::branch::InputTree;
use crate::replay::Replayer;

/// All inputs of a recording, with shared objects.
#[derive(Debug)]
pub(crate) struct RewindLog {
    initial: Replayer,
    inputs: Vec<(Time, Input)>,
    /// The states that no input leads to, by the number of the input that follows.
    restored: BTreeMap<u64, Replayer>,
    tree: InputTree,
}

impl RewindLog {
    pub fn new(initial: Replayer) -> Self {
        Self { initial, inputs: Vec::new(), restored: BTreeMap::new(), tree: InputTree::default() }
    }

    pub fn push_input(&mut self, at: Time, input: Input) {
        self.inputs.push((at, input));
        self.tree.push();
    }

    /// Stores a state that replaying the earlier inputs would not produce, such as the state after a gap.
    pub(crate) fn push_state(&mut self, state: Replayer) {
        self.restored.insert(self.tree.inputs() + 1, state);
    }

    /// Rewinds to the state after input number `input`, and returns it.
    pub fn rewind(&mut self, input: u64) -> Replayer {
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
        replayer
    }
}
