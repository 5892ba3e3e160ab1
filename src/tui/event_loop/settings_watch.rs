//! Watches the user's settings files for changes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// The debounce delay before files are read, because editors write in several steps.
const DEBOUNCE: Duration = Duration::from_millis(80);

/// Watches the settings directories. Never reports a change if there are none.
#[derive(Debug)]
pub(super) struct SettingsWatch {
    // Watching stops when this is dropped.
    _watcher: Option<RecommendedWatcher>,
    directories: Vec<PathBuf>,
    changes: UnboundedReceiver<()>,
    /// When to reload the files.
    due: Option<Instant>,
}

impl SettingsWatch {
    /// Watches the directories, including those that are created later. Logs watch errors.
    pub(super) fn new(directories: &[PathBuf]) -> Self {
        let (sender, changes) = unbounded_channel();
        let paths: Vec<PathBuf> = directories.iter().flat_map(|directory| watched_paths(directory)).collect();

        // For a path that is not a directory or does not exist yet, watch its nearest ancestor directory.
        let is_directory = |path: &&Path| path.is_dir() && !path.is_symlink();
        let watched: BTreeSet<PathBuf> =
            paths.iter().filter_map(|path| path.ancestors().find(is_directory)).map(Path::to_owned).collect();

        let on_event = move |event: Result<notify::Event, notify::Error>| {
            let is_relevant = |path: &PathBuf| {
                paths.iter().any(|directory| path.starts_with(directory) || directory.starts_with(path))
            };
            if event.is_ok_and(|event| {
                event.need_rescan() || !event.kind.is_access() && event.paths.iter().any(is_relevant)
            }) {
                // The receiver is dropped when the console exits.
                let _ = sender.send(());
            }
        };

        let mut watcher = if directories.is_empty() {
            None
        } else {
            notify::recommended_watcher(on_event).inspect_err(log_watch_error).ok()
        };
        if let Some(watcher) = &mut watcher {
            for directory in &watched {
                if let Err(error) = watcher.watch(directory, RecursiveMode::NonRecursive) {
                    log_watch_error(&error);
                }
            }
        }

        Self { _watcher: watcher, directories: directories.to_vec(), changes, due: None }
    }

    /// Recreates the watches, because directories may have been created and symlinks retargeted.
    fn renew(&mut self) {
        *self = Self { due: self.due, ..Self::new(&self.directories) };
    }

    /// Waits for a change.
    pub(super) async fn changed(&mut self) {
        if self.changes.recv().await.is_none() {
            std::future::pending().await
        }
    }

    /// Records a change at `now` and schedules a reload.
    pub(super) fn record_change(&mut self, now: Instant) {
        while self.changes.try_recv().is_ok() {}
        self.due = Some(now + DEBOUNCE);
    }

    pub(super) const fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Returns whether a reload is due, and clears it if so.
    pub(super) fn take_due(&mut self, now: Instant) -> bool {
        let is_due = self.due.take_if(|due| *due <= now).is_some();
        if is_due {
            // Renew the watches before the files are read, so that no change is missed in between.
            self.renew();
        }
        is_due
    }
}

fn log_watch_error(error: &notify::Error) {
    tracing::warn!(target: "settings", "not watched: {error}");
}

/// Returns the paths to watch for a directory: its target, the directory entry itself, which may be a
/// symlink, and the targets of the symlinks in it. Dotfile managers create both kinds of symlinks.
fn watched_paths(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let entry = directory
        .parent()
        .zip(directory.file_name())
        .and_then(|(parent, name)| Some(resolved(parent)?.join(name)));
    let files = directory.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let links = files.filter(|file| file.extension().is_some_and(|it| it == "toml") && file.is_symlink());
    links.filter_map(|link| resolved(&link)).chain(resolved(directory)).chain(entry)
}

/// Returns a path as it appears in events: absolute, with symlinks resolved in the part that exists.
fn resolved(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).ok()?;
    path.ancestors()
        .find_map(|parent| Some(parent.canonicalize().ok()?.join(path.strip_prefix(parent).ok()?)))
}
