//! The kubeconfig file through which clients reach a served sandbox.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use schedscope_files::{Output, read_regular_text};

use crate::cli::directories;

/// Returns the path of `--kubeconfig-out`, or a default that no running sandbox uses.
pub(super) fn select_path(flag: Option<&Path>) -> anyhow::Result<PathBuf> {
    if let Some(path) = flag {
        let name = path.display();
        ensure!(
            !is_in_use(path),
            "--kubeconfig-out: another running sandbox uses {name}: specify another file"
        );
        return Ok(path.to_owned());
    }

    let numbered = (2_u32..).map(|number| format!("sandbox-{number}.kubeconfig"));
    let names = std::iter::once("sandbox.kubeconfig".to_owned()).chain(numbered);
    let mut paths = names.map_while(|name| directories::state_file(&name, &directories::environment));
    paths.find(|path| !is_in_use(path)).context("--kubeconfig-out: HOME is not set; specify a path")
}

fn is_in_use(path: &Path) -> bool {
    path.is_file()
        && File::open(path).is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
}

/// A written kubeconfig, which only its owner can read because it grants write access. Dropping it removes the file.
#[derive(Debug)]
pub(super) struct KubeconfigFile {
    path: PathBuf,
    text: String,
    /// Shows other sandboxes that this one is running. It is shared, because on Windows any other keeps readers out.
    _lock: File,
}

impl KubeconfigFile {
    /// Writes the file. Replaces only one that an earlier sandbox has left.
    pub(super) fn write(path: &Path, text: &str) -> anyhow::Result<Self> {
        let exists = path.symlink_metadata().is_ok();
        if exists && !read_regular_text(path).is_ok_and(|text| is_sandbox_kubeconfig(&text)) {
            bail!(
                "--kubeconfig-out: {} already exists and was not created by schedscope: specify another file",
                path.display()
            );
        }

        if let Some(directory) = path.parent() {
            fs::create_dir_all(directory)
                .with_context(|| format!("--kubeconfig-out: writing {}", path.display()))?;
        }
        Output::new(path).replacing(exists).write(text).context("--kubeconfig-out")?;

        let lock = File::open(path).with_context(|| path.display().to_string())?;
        // On a file system without locks, the sandbox works nevertheless.
        let _ = lock.lock_shared();
        Ok(Self { path: path.to_owned(), text: text.to_owned(), _lock: lock })
    }
}

impl Drop for KubeconfigFile {
    fn drop(&mut self) {
        // The user may have replaced it.
        if read_regular_text(&self.path).is_ok_and(|text| text == self.text) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn is_sandbox_kubeconfig(text: &str) -> bool {
    let config: Option<serde_json::Value> = serde_json::from_str(text).ok();
    config.is_some_and(|config| {
        let clusters = config["clusters"].as_array().map_or(&[][..], Vec::as_slice);
        matches!(clusters, [cluster] if cluster["name"] == "schedscope")
    })
}
