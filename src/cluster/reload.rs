//! Reloads files when their content changes.
//!
//! Follows `k8s.io/apiserver/pkg/server/dynamiccertificates`: invalid content is logged and the previous
//! content stays in use, and all files are reloaded once a minute regardless. Files are polled every second
//! instead of watched, which detects changes to mounted Secrets as well as plain files.

#![expect(clippy::disallowed_methods, reason = "files are polled by the wall clock")]

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash as _, Hasher as _};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::metrics::work_queue::WorkQueue;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which files are reloaded even if unchanged (`FileRefreshDuration`).
const FILE_REFRESH_INTERVAL: Duration = Duration::from_secs(60);

/// Hashes the files' contents without retaining them, because they may hold secrets. Returns `None` if a file
/// cannot be read.
pub(crate) fn fingerprint(files: &[PathBuf]) -> Option<u64> {
    let mut hasher = DefaultHasher::new();
    for file in files {
        schedscope_files::read(file).ok()?.hash(&mut hasher);
    }
    Some(hasher.finish())
}

/// Polls and reloads files until the future is dropped. `reload` returns whether the content changed.
pub async fn watch_files<E: std::fmt::Display>(
    name: &str,
    files: Vec<PathBuf>,
    queue: WorkQueue,
    mut reload: impl FnMut() -> Result<bool, E>,
) {
    // Always reload once, because the files may have changed since the initial load.
    let mut loaded = None;
    let mut read_at = None::<Instant>;
    let mut last_logged = String::new();

    loop {
        if read_at.is_some() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }

        let current = fingerprint(&files);
        if current == loaded && read_at.is_some_and(|at| at.elapsed() < FILE_REFRESH_INTERVAL) {
            continue;
        }

        read_at = Some(Instant::now());
        match queue.run(&mut reload).map_err(|error| error.to_string()) {
            Ok(is_new) => {
                loaded = current;
                last_logged.clear();
                if is_new {
                    tracing::info!(v = 2, name, "Loaded new content");
                }
            }
            // Retry at the next poll, and log the same error only once.
            Err(error) if error != last_logged => {
                tracing::error!(
                    name,
                    err = error,
                    "Unable to load new content, keeping the previous content"
                );
                last_logged = error;
            }
            Err(_) => {}
        }
    }
}
