//! The audit log: each write to the cluster, with its time, user and confirmation.
//!
//! The file is append-only, has one JSON object per line, and is readable only by its owner. It contains
//! names, conditions and messages, but never credentials, which are not available to this code.
//! `docs/live.md` describes the fields.

use std::fs::File;
use std::io;
use std::io::Write as _;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use schedscope_api::Time;
use schedscope_recording::secret_file;

use crate::mutation::{Mutation, Outcome};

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

/// An open audit file.
#[derive(Debug)]
pub struct Audit {
    path: PathBuf,
    file: File,
    /// The error of the last write, if it failed.
    failure: Option<String>,
}

impl Audit {
    /// Opens a file for appending, creating it and its directory if needed.
    ///
    /// # Errors
    /// Returns an error if the file cannot be opened or its permissions cannot be restricted to the owner.
    pub fn open(path: &Path) -> io::Result<Self> {
        if let Some(directory) = path.parent().filter(|directory| !directory.as_os_str().is_empty()) {
            std::fs::create_dir_all(directory)?;
        }
        let file = secret_file::options().create(true).append(true).open(path)?;
        #[cfg(unix)]
        secret_file::restrict(&file)?;
        Ok(Self { path: path.to_owned(), file, failure: None })
    }

    /// Returns the file's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the error of the last write, if it failed.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Logs a cluster write and its outcome. `confirmed_by` is the user who was prompted to confirm it.
    pub fn mutation(
        &mut self,
        common: &AuditContext,
        now: Time,
        mutation: &Mutation,
        outcome: &Outcome,
        confirmed_by: Option<&str>,
    ) {
        let mut line = common_fields(common, now, mutation.verb);
        line["resource"] = Value::from(mutation.resource.as_str());
        line["object"] = json!({
            "namespace": &*mutation.object.namespace, "name": &*mutation.object.name, "uid": &*mutation.uid,
        });
        line["body"] = mutation.body_summary.clone();
        line["outcome"] = Value::from(outcome.as_str());
        if let Outcome::Failed(error) = outcome {
            line["error"] = Value::from(error.as_str());
        }
        line["confirmedBy"] = Value::from(confirmed_by);
        let undo = mutation.undo.as_ref().filter(|_| matches!(outcome, Outcome::Done | Outcome::Unknown));
        line["undo"] = Value::from(undo.and_then(|undo| undo.command.as_deref()));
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

    fn write(&mut self, line: &Value) {
        // One system call per line, so that lines from two processes do not interleave.
        let text = format!("{line}\n");
        self.failure = self.file.write_all(text.as_bytes()).err().map(|error| error.to_string());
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
#[expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use schedscope_api::{NamespacedName, ObjectStore, Uid};
    use schedscope_scheduler::effect::EffectKind;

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
        let mut audit = Audit::open(&path).unwrap();
        audit.mutation(&common, Time::from_secs(0), &mutation, &Outcome::Done, Some("ann"));
        drop(audit);
        std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
        let mut audit = Audit::open(&path).unwrap();
        audit.mutation(&common, Time::from_secs(1), &mutation, &Outcome::Failed("gone".into()), None);
        audit.session(&common, Time::from_secs(2), "disarm", "ann", "done", "");
        assert_eq!(audit.failure(), None);
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let text = std::fs::read_to_string(&path).unwrap();
        let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(lines.len(), 3);
        assert_eq!(lines[0]["time"], "1970-01-01T00:00:00.000000Z");
        assert_eq!((&lines[0]["user"], &lines[0]["confirmedBy"]), (&json!("ann"), &json!("ann")));
        assert_eq!(lines[0]["object"], json!({"namespace": "shop", "name": "a", "uid": "u1"}));
        assert_eq!(
            (&lines[0]["resource"], &lines[0]["body"]),
            (&json!("pods/binding"), &json!({"node": "n1"}))
        );
        assert_eq!(lines[0]["undo"], "kubectl delete pod a -n shop");
        assert_eq!((&lines[1]["outcome"], &lines[1]["error"]), (&json!("failed"), &json!("gone")));
        assert_eq!(lines[2]["verb"], "disarm");
    }
}
