//! What an answer assumes about the cluster, and the evidence in the input against that.
//!
//! An [`Answer`] describes the result of any analysis as a list of pods with their outcomes. Its [`Warnings`]
//! follow from five things:
//!
//! - the assumptions behind what the simulation did (`assumption`), and the evidence against them (`doubted_assumption`);
//! - the kinds that are missing from the input, and the evidence for that (`cluster::gaps`);
//! - the kinds that the source has not read, or may not list (`unread`);
//! - the kinds that each pod depends on, and in which direction they can change its outcome (`cluster::dependencies`);
//! - the verdict that the cluster's scheduler recorded for the pod (`cluster::recorded`).
//!
//! An answer is inconclusive only if there is evidence against something that its verdict depends on, or if that was
//! not read. Its [`Checked`] verdict is then unknown. An answer with several statements checks each one (`premises`).
//!
//! For example, a simulated drain starts a replacement pod on `node-2`. That is an `Action::UsesKubelet`, which requires
//! `Assumption::KubeletRuns`. If the input shows that `node-2` is not ready, that is a [`DoubtedAssumption`].
//! It becomes a [`Warning`] with [`Severity::Inconclusive`], and the drain is reported as unknown instead of safe.

mod answer;
mod assumption;
mod checked;
mod cluster;
mod code;
mod doubted_assumption;
mod extenders;
mod features;
mod ignored;
mod invalid_objects;
mod json;
mod list;
mod premises;
mod render;
mod unknown_value;
mod unread;
mod warning;

pub use answer::{Answer, Aspect, StatedOutcome};
pub(crate) use assumption::Action;
pub use checked::Checked;
pub use cluster::cluster_warnings;
pub(crate) use cluster::unread_workloads;
pub use code::WarningCode;
pub use doubted_assumption::DoubtedAssumption;
pub use features::Feature;
pub use invalid_objects::InvalidObjects;
pub use json::WarningsDocument;
pub use list::Warnings;
pub(crate) use premises::{Premise, PremiseCheck};
pub use render::{write_caveats, write_inconclusive, write_qualified, write_verdicts};
pub use unknown_value::UnknownValue;
pub use unread::Unread;
pub use warning::{GapEffect, LikelyReason, Severity, Warning, WarningSubject};
