//! How long a recently bound pod has waited for its node.

use std::fmt;

use schedscope_api::inventory::Inventory;
use schedscope_api::lifecycle::LifecycleStep;
use schedscope_api::objects::Pod;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, Str};

use crate::causes::outside::PERIODIC_RETRY;

/// The shortest wait that is reported.
const MIN_WAIT: Duration = Duration::from_secs(30);
/// The default of `--pod-max-in-unschedulable-pods-duration`.
const MAX_TIME_UNSCHEDULABLE: Duration = Duration::from_secs(300);

/// A binding that came long after the creation of its pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LateBinding {
    waited: Duration,
    /// The last message of the scheduler, and the time from it to the binding unless it was repeated.
    rejection: Option<(Str, Option<Duration>)>,
}

impl LateBinding {
    pub(super) fn find(inventory: &Inventory, pod: &Pod) -> Option<Self> {
        let mut newest_first = inventory.lifecycle.iter().rev().filter(|event| event.uid == *pod.uid());
        let bound = newest_first.find(|event| matches!(event.step, LifecycleStep::Bound { .. }))?.at;
        let rejection = newest_first.find_map(|event| match &event.step {
            LifecycleStep::Rejected { message, is_repeated } => {
                Some((message.clone(), (!is_repeated).then(|| bound.saturating_since(event.at))))
            }
            _ => None,
        });

        let waited = bound.saturating_since(pod.metadata.creation_timestamp?);
        (waited >= MIN_WAIT).then_some(Self { waited, rejection })
    }
}

impl fmt::Display for LateBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The pod waited {} for a node", format_age(self.waited))?;
        let Some((message, since)) = &self.rejection else { return Ok(()) };

        write!(f, " ({})", message.split(". ").next().unwrap_or_default().trim_end_matches('.'))?;
        if since.is_some_and(|since| (MAX_TIME_UNSCHEDULABLE..=PERIODIC_RETRY).contains(&since)) {
            f.write_str(
                ". Its binding matches the periodic flush, so probably no queueing hint requeued it",
            )?;
        }
        Ok(())
    }
}
