//! States what a screen lacks because a scheduler does not watch it.

use std::sync::Arc;

use schedscope_api::Duration;
use schedscope_api::inventory::Coverage;
use schedscope_api::time::format_age;
use schedscope_session::{Fetched, Reads, SessionView};

/// The age from which a read is not presented as current.
const STALE_FROM: Duration = Duration::from_secs(20);

/// Returns whether the objects come from a scheduler's watches, and not from files.
pub(crate) const fn is_watched(view: &SessionView) -> bool {
    view.live.is_some() || view.replay.is_some()
}

/// Returns the result of a read, and a sentence if `subject`, a capitalized plural, is missing or old.
pub(crate) fn read<T>(
    view: &SessionView,
    subject: &str,
    select: impl FnOnce(&Reads) -> Option<&Fetched<T>>,
) -> (Option<Arc<T>>, Option<String>) {
    let Some(reads) = &view.reads else {
        return (None, is_watched(view).then(|| format!("{subject} are not watched.")));
    };

    match select(reads) {
        None => (None, Some(format!("{subject} are being read."))),
        Some(Fetched { result: Err(error), .. }) => {
            (None, Some(format!("{subject} cannot be read: {error}.")))
        }
        Some(Fetched { result: Ok(value), as_of }) => {
            let age = as_of.map(|at| view.now.saturating_since(at)).filter(|age| *age >= STALE_FROM);
            (Some(Arc::clone(value)), age.map(|age| format!("{subject} are as of {} ago.", format_age(age))))
        }
    }
}

/// Returns what the workloads and the causes of Pending pods lack, if anything.
pub(crate) fn supplement_gap(view: &SessionView) -> Option<String> {
    let inventory = &view.input.inventory;
    // A fork has the read of its start, and a recording of files has their Events.
    if view.reads.is_none() && inventory.is_snapshot && !inventory.has_only_watches {
        let lacks_workloads = *inventory.coverage("Deployment") == Coverage::NotRead;
        return lacks_workloads.then(|| "Workloads and the messages of Events are not recorded.".to_owned());
    }

    let (supplement, gap) = read(view, "Workloads and Events", |reads| reads.supplement.as_ref());
    let unread: Vec<&str> = supplement.iter().flat_map(|it| it.unread()).collect();
    if unread.is_empty() { gap } else { Some(format!("Cannot list all {}.", unread.join(", "))) }
}
