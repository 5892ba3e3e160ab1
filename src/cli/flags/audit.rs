//! The flags for the audit file, shared by `live` and `serve`.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, value_parser};
use schedscope_cluster::audit::{Audit, Rotation};

/// Flags for the audit file.
#[derive(Clone, Debug, Args)]
pub struct AuditLogArgs {
    /// Log cluster writes to this file as JSON Lines; without it, serve writes no file, and live uses
    /// schedscope/audit.jsonl under XDG_STATE_HOME once it is armed
    #[arg(long = "audit", id = "audit", value_name = "FILE")]
    pub path: Option<PathBuf>,
    /// Rotate the audit file at this size, in MiB
    #[arg(long, value_name = "MIB", value_parser = value_parser!(u64).range(1..1 << 30))]
    #[arg(default_value_t = Rotation::default().max_bytes >> 20)]
    pub audit_max_size: u64,
    /// Number of rotated audit files to keep
    #[arg(long, value_name = "N", default_value_t = Rotation::default().max_backups)]
    pub audit_max_backups: u16,
}

impl AuditLogArgs {
    pub(crate) const fn rotation(&self) -> Rotation {
        Rotation { max_bytes: self.audit_max_size << 20, max_backups: self.audit_max_backups }
    }

    /// Opens the file of `--audit`, if the flag is set.
    pub(crate) fn open(&self) -> anyhow::Result<Option<Audit>> {
        let open = |path: &PathBuf| {
            Audit::open(path, self.rotation()).with_context(|| format!("--audit: opening {}", path.display()))
        };
        self.path.as_ref().map(open).transpose()
    }
}
