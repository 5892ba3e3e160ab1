//! The two sides of a comparison.

use schedscope_api::Str;

/// What is compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sides {
    /// The branches with these numbers.
    Branches([usize; 2]),
    /// The current branch without some changes, and with them.
    Experiment {
        /// The descriptions of the changes, in order.
        changes: Vec<Str>,
        /// Whether they are in a recording. The baseline then lacks the recording's later inputs from outside the
        /// scheduler, and has simulated controllers in their place.
        is_recorded: bool,
    },
}
