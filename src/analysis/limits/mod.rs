//! What an analysis does not simulate, and whether that can change its answer.
//!
//! [`LimitRow::of`] is the table of these limits, from which the reference is generated. A [`Limit`] is a row whose
//! condition holds, with the objects for which it does. `input` tests the conditions that apply to every answer, and
//! `whatif` those that need the run of a change.
//!
//! For example, no webhook is called. That matters only if a drain evicts a pod whose evictions a webhook intercepts.
//! The webhook can then turn a pass into a failure, so the verdict becomes `UNKNOWN`.

pub(crate) mod input;
mod limit;
mod table;

pub use limit::{Limit, LimitKind};
pub use table::{Bearing, LimitRow};
