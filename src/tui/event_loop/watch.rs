//! Tells when a person's own settings have changed.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use notify::{RecommendedWatcher, RecursiveMode, Watcher};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// So long nothing may change any more before files are read: editors write in several steps.
const SETTLED: Duration = Duration::from_millis(80);

/// Watches folders. Without one it never tells anything.
#[derive(Debug)]
pub(super) struct SettingsWatch {
    // Watches as long as it is there.
    _watcher: Option<RecommendedWatcher>,
    folders: Vec<PathBuf>,
    changes: UnboundedReceiver<()>,
    /// When the files are to be read.
    due: Option<Instant>,
    /// Until when changes are the console's own.
    own_until: Option<Instant>,
}

impl SettingsWatch {
    /// Watches these folders, also such as are made later. What cannot be watched is logged.
    pub(super) fn new(folders: &[PathBuf]) -> Self {
        let (sender, changes) = unbounded_channel();
        let wanted: Vec<PathBuf> = folders.iter().flat_map(|folder| places(folder)).collect();
        // Of what is no folder, or none yet, the nearest above it tells.
        let is_folder = |path: &&Path| path.is_dir() && !path.is_symlink();
        let watched: BTreeSet<PathBuf> =
            wanted.iter().filter_map(|path| path.ancestors().find(is_folder)).map(Path::to_owned).collect();
        let on_event = move |event: Result<notify::Event, notify::Error>| {
            let matters = |path: &PathBuf| {
                wanted.iter().any(|folder| path.starts_with(folder) || folder.starts_with(path))
            };
            if event.is_ok_and(|event| {
                event.need_rescan() || !event.kind.is_access() && event.paths.iter().any(matters)
            }) {
                // Nobody listens any more when the console has ended.
                let _ = sender.send(());
            }
        };
        let watcher = (!folders.is_empty()).then(|| notify::recommended_watcher(on_event));
        let mut watcher = watcher.and_then(|watcher| watcher.inspect_err(tell_of).ok());
        for folder in &watched {
            if let Some(Err(error)) =
                watcher.as_mut().map(|watcher| watcher.watch(folder, RecursiveMode::NonRecursive))
            {
                tell_of(&error);
            }
        }
        Self { _watcher: watcher, folders: folders.to_vec(), changes, due: None, own_until: None }
    }

    /// Folders may have been made, and links may lead elsewhere.
    fn renew(&mut self) {
        *self = Self { due: self.due, own_until: self.own_until, ..Self::new(&self.folders) };
    }

    /// Waits until something has changed.
    pub(super) async fn changed(&mut self) {
        if self.changes.recv().await.is_none() {
            std::future::pending().await
        }
    }

    /// Something has changed at that time.
    pub(super) fn note(&mut self, now: Instant) {
        while self.changes.try_recv().is_ok() {}
        if self.own_until.is_none_or(|until| until < now) {
            self.due = Some(now + SETTLED);
        }
    }

    /// The console itself has just written a file: that is no news.
    pub(super) fn pass_over(&mut self, now: Instant) {
        self.own_until = Some(now + SETTLED);
        self.renew();
    }

    /// When the files are to be read.
    pub(super) const fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Whether they are to be read now.
    pub(super) fn take_due(&mut self, now: Instant) -> bool {
        let is_due = self.due.take_if(|due| *due <= now).is_some();
        if is_due {
            // Before they are read, so that no change falls between the two.
            self.renew();
        }
        is_due
    }
}

fn tell_of(error: &notify::Error) {
    tracing::warn!(target: "settings", "not watched: {error}");
}

/// Where a change is one of that folder: in it, of the link that it may be, and behind the links in it. Managers of dotfiles
/// make both kinds.
fn places(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let itself =
        folder.parent().zip(folder.file_name()).and_then(|(above, name)| Some(resolved(above)?.join(name)));
    let files = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let links = files.filter(|file| file.extension().is_some_and(|it| it == "toml") && file.is_symlink());
    links.filter_map(|link| resolved(&link)).chain(resolved(folder)).chain(itself)
}

/// A path as events spell it: absolute, and without links as far as it is there.
fn resolved(path: &Path) -> Option<PathBuf> {
    let path = std::path::absolute(path).ok()?;
    path.ancestors().find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)))
}
