//! The sentence about one problem, for an audit and for JSON. It is not sanitized.

use super::problem::{Harm, Problem};
use super::problem_cause::ProblemCause;
use super::text::cause_message;

/// Returns why a problem occurs.
pub(crate) fn explanation(problem: &Problem) -> String {
    let sentence = match &problem.cause {
        ProblemCause::Colocated { n_pods, .. } if problem.harm == Harm::Down => {
            format!("All {n_pods} ready pods are there, and none is replaced without the control plane.")
        }
        cause => cause_message(cause),
    };
    sentence + if problem.loses_majority { " It may lose its quorum." } else { "" }
}
