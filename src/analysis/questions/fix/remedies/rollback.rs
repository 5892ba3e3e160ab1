//! The remedy for a release whose pods do not run: to return to an earlier revision.

use super::context::Context;
use super::proposal::{Proposal, Remedies};
use crate::causes::Cause;
use crate::evidence::{EarlierRevision, Evidence};
use crate::fix::change::{Change, Risk};

pub(super) fn propose(cx: &Context<'_>, cause: &Cause, out: &mut Remedies) {
    let Some(EarlierRevision { number, replica_set, is_ready }) =
        EarlierRevision::find(cx.cluster, cx.pod, cause)
    else {
        return;
    };

    // A new rule is more likely to be intended than a new value, and only ready pods show that a revision still works.
    let has_new_value = cx.diagnosis.evidence.iter().any(|it| matches!(it, Evidence::DiffersFromSibling(..)));
    let risk = if is_ready && has_new_value { Risk::Low } else { Risk::Medium };
    out.add(Proposal::new(risk, [Change::RollBack { revision: number, replica_set }]));
}
