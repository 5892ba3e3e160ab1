//! One module for each question that a user can ask, named after its subcommand. The rest of the crate does not import them.

pub mod audit;
pub mod capacity;
pub mod compare;
pub mod explain;
pub mod fix;
pub mod pending;
pub mod whatif;
