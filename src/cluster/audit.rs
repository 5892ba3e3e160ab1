//! The audit log: each write to the cluster, with its time, user and confirmation.
//!
//! The file is append-only, has one JSON object per line, and is readable only by its owner. It contains
//! names, conditions and messages, but never credentials, which are not available to this code.
//! It is rotated by size, and written by a thread, so that a slow file does not stall scheduling.
//! `docs/reference/live.md` describes the fields.

use std::fs::{self, File};
use std::io;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};

use schedscope_api::Time;
use schedscope_files::secret_file;

use crate::line_queue::{DropCause, DroppedLines, LineQueue};
use crate::mutation::{Mutation, MutationOutcome};

/// How long closing the log waits for the queued lines.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The fields common to every line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditContext {
    /// The kubeconfig context.
    pub context: String,
    /// The server's address.
    pub server: String,
    /// The user name, if known.
    pub user: String,
}

/// The limits of an audit file and its backups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rotation {
    /// The size above which the file becomes the backup `FILE.1`.
    pub max_bytes: u64,
    /// The number of backups. The oldest one is deleted.
    pub max_backups: u16,
}

impl Default for Rotation {
    fn default() -> Self {
        Self { max_bytes: 32 << 20, max_backups: 3 }
    }
}

/// An open audit log. Dropping it waits until the queued lines are written, for at most five seconds.
#[derive(Debug)]
pub struct Audit {
    path: PathBuf,
    lines: LineQueue,
}

impl Audit {
    /// Opens a file for appending, creating it and its directory if needed.
    ///
    /// # Errors
    /// Returns an error if the file cannot be opened, its permissions cannot be restricted to the owner, or a thread
    /// cannot be spawned.
    pub fn open(path: &Path, rotation: Rotation) -> io::Result<Self> {
        let mut file = RotatingFile::open(path, rotation)?;
        Self::start(path, move |line| file.append(line))
    }

    /// Like [`Self::open`], but opens the file on the log's thread, for a caller that must not wait for a disk.
    pub(crate) fn open_in_background(path: &Path, rotation: Rotation) -> io::Result<Self> {
        let target = path.to_owned();
        let mut opened = None::<RotatingFile>;
        Self::start(path, move |line| {
            let file = opened.take().map_or_else(|| RotatingFile::open(&target, rotation), Ok)?;
            opened.insert(file).append(line)
        })
    }

    fn start(path: &Path, write: impl FnMut(&str) -> io::Result<()> + Send + 'static) -> io::Result<Self> {
        let lines = LineQueue::start(format!("the audit file {}", path.display()), write)?;
        Ok(Self { path: path.to_owned(), lines })
    }

    /// Returns the file's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns why lines are being lost, if they are.
    pub fn failure(&self) -> Option<String> {
        self.lines.failure().map(|cause| cause.to_string())
    }

    /// Returns the counter of lost lines.
    pub fn dropped(&self) -> DroppedLines {
        self.lines.dropped()
    }

    /// Logs a cluster write and its outcome. `confirmed_by` is the user who was prompted to confirm it.
    pub fn mutation(
        &mut self,
        common: &AuditContext,
        now: Time,
        mutation: &Mutation,
        outcome: &MutationOutcome,
        confirmed_by: Option<&str>,
    ) {
        let mut line = common_fields(common, now, mutation.verb);
        line["resource"] = Value::from(mutation.resource.as_str());
        line["object"] = json!({
            "namespace": &*mutation.object.namespace, "name": &*mutation.object.name, "uid": &*mutation.uid,
        });
        line["body"] = mutation.body_summary.clone();

        line["outcome"] = Value::from(outcome.as_str());
        if let MutationOutcome::Failed(error) = outcome {
            line["error"] = Value::from(error.as_str());
        }
        line["confirmedBy"] = Value::from(confirmed_by);

        let may_have_happened = matches!(outcome, MutationOutcome::Done | MutationOutcome::Unknown);
        let undo_command = match &mutation.undo {
            Some(undo) if may_have_happened => undo.command.as_deref(),
            _ => None,
        };
        line["undo"] = Value::from(undo_command);

        self.write(&line);
    }

    /// Logs a session event, such as arming.
    pub fn session(
        &mut self,
        common: &AuditContext,
        now: Time,
        verb: &str,
        by: &str,
        outcome: &str,
        detail: &str,
    ) {
        let mut line = common_fields(common, now, verb);
        line["resource"] = Value::from("session");
        line["outcome"] = Value::from(outcome);
        line["confirmedBy"] = Value::from(by);
        line["detail"] = Value::from(detail);
        self.write(&line);
    }

    fn write(&self, line: &Value) {
        let was_complete = self.lines.failure().is_none();
        self.lines.push(format!("{line}\n"));
        // The queue's thread logs write errors, but nothing while it is blocked.
        if was_complete && let Some(cause @ DropCause::Behind) = self.lines.failure() {
            tracing::error!(target: "live", "the audit file {} cannot be written: {cause}", self.path.display());
        }
    }
}

impl Drop for Audit {
    fn drop(&mut self) {
        if !self.lines.flush(CLOSE_TIMEOUT) || self.lines.failure().is_some() {
            tracing::error!(target: "live", "the last lines of the audit file {} are lost", self.path().display());
        }
    }
}

struct RotatingFile {
    path: PathBuf,
    rotation: Rotation,
    file: File,
}

impl RotatingFile {
    fn open(path: &Path, rotation: Rotation) -> io::Result<Self> {
        if let Some(directory) = path.parent().filter(|directory| !directory.as_os_str().is_empty()) {
            fs::create_dir_all(directory)?;
        }
        Ok(Self { path: path.to_owned(), rotation, file: open_file(path)? })
    }

    /// Appends the whole line or, if the file can be truncated, none of it.
    fn append(&mut self, line: &str) -> io::Result<()> {
        let n_bytes = line.len() as u64;
        self.rotate_for(n_bytes)?;
        let before = self.file.metadata()?.len();
        // One system call per line, so that lines from two processes do not interleave.
        let result = self.file.write_all(line.as_bytes());
        if result.is_err() && (before + 1..before + n_bytes).contains(&self.file.metadata()?.len()) {
            self.file.set_len(before)?;
        }
        result
    }

    /// Starts a new file if `n_bytes` more would exceed the limit.
    fn rotate_for(&mut self, n_bytes: u64) -> io::Result<()> {
        let is_full = |size: u64| size > 0 && size.saturating_add(n_bytes) > self.rotation.max_bytes;
        if !is_full(self.file.metadata()?.len()) {
            return Ok(());
        }

        match ignore_not_found(fs::symlink_metadata(&self.path))? {
            // A link such as /dev/stdout must not be replaced.
            Some(current) if !current.is_file() => return Ok(()),
            Some(current) if is_full(current.len()) => {
                let last = self.rotation.max_backups;
                ignore_not_found(fs::remove_file(self.backup(last)))?;
                for number in (0..last).rev() {
                    ignore_not_found(fs::rename(self.backup(number), self.backup(number + 1)))?;
                }
            }
            // Another process has rotated the file.
            _ => {}
        }

        self.file = open_file(&self.path)?;
        Ok(())
    }

    /// Returns the path of a backup. Number 0 is the file itself.
    fn backup(&self, number: u16) -> PathBuf {
        if number == 0 { self.path.clone() } else { self.path.with_added_extension(number.to_string()) }
    }
}

fn open_file(path: &Path) -> io::Result<File> {
    let file = secret_file::options().create(true).append(true).open(path)?;
    #[cfg(unix)]
    secret_file::restrict(&file)?;
    Ok(file)
}

fn ignore_not_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

fn common_fields(common: &AuditContext, now: Time, verb: &str) -> Value {
    json!({
        "time": now.to_rfc3339_micros(),
        "context": common.context,
        "server": common.server,
        "user": common.user,
        "verb": verb,
    })
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use schedscope_api::{NamespacedName, ObjectStore, Uid};
    use schedscope_scheduler::effect::EffectKind;

    #[test]
    fn rotation_keeps_the_newest_lines_within_the_limits_also_with_two_writers() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("audit.jsonl");
        let rotation = Rotation { max_bytes: 1_000, max_backups: 2 };
        let open = |()| RotatingFile { path: path.clone(), rotation, file: open_file(&path).unwrap() };
        let mut writers = [(); 2].map(open);
        for i in 100..200 {
            let line = json!({"detail": i.to_string(), "padding": "x".repeat(100)});
            writers[i % 2].append(&format!("{line}\n")).unwrap();
        }
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 3);
        let mut details = Vec::new();
        for name in ["audit.jsonl.2", "audit.jsonl.1", "audit.jsonl"] {
            let path = directory.path().join(name);
            let metadata = fs::metadata(&path).unwrap();
            assert!(
                metadata.len() <= 1_000 && metadata.permissions().mode() & 0o777 == 0o600,
                "{metadata:?}"
            );
            for line in fs::read_to_string(path).unwrap().lines() {
                details.push(serde_json::from_str::<Value>(line).unwrap()["detail"].clone());
            }
        }
        assert!(details.len() > 10, "{details:?}");
        assert_eq!(details, (200 - details.len()..200).map(|i| i.to_string()).collect::<Vec<_>>());
    }

    #[test]
    fn blocked_file_loses_lines_and_does_not_block_the_caller() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("pipe");
        // Bounded: mkfifo does not open the pipe.
        assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
        let pipe = File::options().read(true).write(true).open(&path).unwrap();
        let mut audit = Audit::open(&path, Rotation::default()).unwrap();
        for _ in 0..24_576 {
            audit.session(&AuditContext::default(), Time::ZERO, "arm", "ann", "done", &"x".repeat(200));
        }
        assert_eq!(audit.failure().as_deref(), Some("the writer is too far behind"));
        drop(pipe);
    }

    #[test]
    fn opening_in_the_background_does_not_wait_for_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("pipe");
        // Bounded: mkfifo does not open the pipe.
        assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
        let mut audit = Audit::open_in_background(&path, Rotation::default()).unwrap();
        audit.session(&AuditContext::default(), Time::ZERO, "arm", "ann", "done", "");
        assert!(!audit.lines.flush(Duration::from_millis(1)), "a pipe opens only when it has a reader");
        let _pipe = File::options().read(true).write(true).open(&path).unwrap();
        assert!(audit.lines.flush(Duration::from_secs(240)));
        assert_eq!(audit.failure(), None);
    }

    #[test]
    fn appends_user_write_and_outcome_to_an_owner_only_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("new/audit.jsonl");
        let common = AuditContext { context: "dev".into(), server: "https://x".into(), user: "ann".into() };
        let bind = EffectKind::Bind {
            pod: NamespacedName::new("shop", "a"),
            uid: Uid::from("u1"),
            node: "n1".into(),
        };
        let mutation = Mutation::from_effect(&bind, &ObjectStore::default(), &Default::default()).unwrap();
        let mut audit = Audit::open(&path, Rotation::default()).unwrap();
        audit.mutation(&common, Time::from_secs(0), &mutation, &MutationOutcome::Done, Some("ann"));
        drop(audit);
        fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        let mut audit = Audit::open(&path, Rotation::default()).unwrap();
        audit.mutation(&common, Time::from_secs(1), &mutation, &MutationOutcome::Failed("gone".into()), None);
        audit.session(&common, Time::from_secs(2), "disarm", "ann", "done", "");
        drop(audit);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let text = fs::read_to_string(&path).unwrap();
        let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(lines.len(), 3);
        assert_eq!(lines[0]["time"], "1970-01-01T00:00:00.000000Z");
        assert_eq!((&lines[0]["user"], &lines[0]["confirmedBy"]), (&json!("ann"), &json!("ann")));
        assert_eq!(lines[0]["object"], json!({"namespace": "shop", "name": "a", "uid": "u1"}));
        assert_eq!(
            (&lines[0]["resource"], &lines[0]["body"]),
            (&json!("pods/binding"), &json!({"node": "n1"}))
        );
        let undo = "(umask 077; kubectl get pod a -n shop -o json >> pod_shop_a.saved.json) && kubectl delete pod a -n shop";
        assert_eq!(lines[0]["undo"], undo);
        assert_eq!((&lines[1]["outcome"], &lines[1]["error"]), (&json!("failed"), &json!("gone")));
        assert_eq!(lines[2]["verb"], "disarm");
    }
}
