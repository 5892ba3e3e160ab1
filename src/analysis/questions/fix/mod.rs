//! Finds changes that make a workload run or meet its placement rules, and verifies the commands that apply them.
//!
//! kube-scheduler has no equivalent. `remedies` proposes [`Change`]s for the pod's diagnosis. `plan` turns them
//! into [`FixStep`]s against the object that the user owns. A step yields both its kubectl command and its edit of a
//! sandbox from the same patch document, so `trial` verifies what is printed. `search` combines and ranks.
//! What no simulation can verify comes from `crate::next_steps`.

mod answer;
mod change;
mod consequence;
pub mod document;
mod json;
mod ownership;
mod plan;
mod pool_edit;
mod profile_edit;
mod remedies;
mod report;
mod search;
mod step;
mod template;
mod text;
mod trial;

pub use answer::{FixAnswer, fix};
pub use change::{Change, ReplicaSpreadEdit, Risk, SpreadEdit, TemplateEdit, UpdateStrategy};
pub use consequence::{Consequence, FixFailure, Manager};
pub use pool_edit::PoolEdit;
pub use profile_edit::ProfileEdit;
pub use remedies::Advice;
pub use report::{
    DEFAULT_MAX_FIXES, Fix, FixAction, FixQuery, FixReport, FixResult, RejectedFix, RuleResult, Snippet,
};
pub use step::FixStep;
pub use text::instruction;
