//! Names of plugins that are known only at run time.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

const MAX_NAMES: usize = 4096;

/// Returns a name that lives as long as the process, as plugin names must. Such names are never freed, so this returns
/// `None` once there are too many.
pub(crate) fn static_name(name: &str) -> Option<&'static str> {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if !names.contains(name) && names.len() < MAX_NAMES {
        names.insert(name.to_owned().leak());
    }
    names.get(name).copied()
}
