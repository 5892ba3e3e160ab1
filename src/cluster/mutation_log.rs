//! The log of cluster writes, and the arming state shown to the user.
//!
//! Each write is described before it is sent. Once its outcome is determined, it is added to the on-screen
//! list, the log and the audit file. This module makes no decisions.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;

use tokio::sync::broadcast;

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::{ObjectStore, Time};
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plan::{Plan, PlannedChange};

use crate::absence::AbsencePolicy;
use crate::audit::{Audit, AuditContext, Rotation};
use crate::confirmation::Resolution;
use crate::connect::ConnectionInfo;
use crate::mutation::{Mutation, MutationOutcome, MutationRow, WriteReport};
use crate::preflight::{PreflightCheck, UserIdentity};
use crate::read_only::ReadOnly;

const MAX_MUTATIONS: usize = 200;
/// Maximum number of reports that wait for a subscriber whose output is blocked.
const MAX_UNREAD_REPORTS: usize = 16_384;

/// Receives every write except Events, in the order in which they finish. Closes when the session has ended.
pub type WriteReports = broadcast::Receiver<Arc<WriteReport>>;

/// The audit file of a session whose user named none.
#[derive(Debug)]
pub struct DefaultAudit {
    /// The path. `None` if the user has no state directory.
    pub path: Option<PathBuf>,
    /// The size limits.
    pub rotation: Rotation,
}

/// A session's settings for arming and auditing.
#[derive(Debug, Default)]
pub struct OperatorSettings {
    /// The audit file named by the user.
    pub audit: Option<Audit>,
    /// The audit file to open when writing starts, if the user named none. If `None`, no file is required.
    pub default_audit: Option<DefaultAudit>,
    /// The verbosity (`-v`) from which successful writes are logged. `None` if the log has no verbosity.
    pub write_verbosity: Option<u64>,
    /// Whether to serve scheduler names that the holder of another Lease already serves.
    pub serves_anyway: bool,
    /// Whether to delay listing until this instance is the leader (`delayCacheUntilActive`).
    pub delays_caches: bool,
    /// What happens if pods wait for an absent operator.
    pub absence: AbsencePolicy,
    /// The name of the console's user, for the audit file and for holds.
    pub operator: String,
    /// The flags that make kubectl connect to this cluster, for undo commands.
    pub kubectl: ConnectionFlags,
}

/// The arming state and recent writes, for display.
#[derive(Clone, Debug)]
pub struct OperatorView {
    /// Why the session cannot be armed, if it has no client that can write.
    pub read_only: Option<ReadOnly>,
    /// The election's Lease, as `namespace/name`. `None` without leader election.
    pub lease: Option<String>,
    /// The authenticated user.
    pub user: UserIdentity,
    /// The result of the pre-flight check. `None` until it has run.
    pub preflight: Option<PreflightCheck>,
    /// The most recent writes, newest first.
    pub mutations: Vec<Arc<MutationRow>>,
    /// Total number of writes added to the list.
    pub n_mutations: u64,
    /// Number of successful binds.
    pub n_bound: u64,
    /// Number of pods that were evicted.
    pub n_evicted: u64,
    /// The audit file's path and its last write error, if any.
    pub audit: Option<(String, Option<String>)>,
    /// The flags that select this cluster, for printed commands.
    pub kubectl: ConnectionFlags,
}

/// A write without an outcome yet.
#[derive(Debug)]
struct InFlight {
    mutation: Mutation,
    is_confirmed: bool,
    /// Whether it is the first deletion of a victim. A later cycle can select a victim again while it terminates.
    evicts: bool,
}

/// Tracks cluster writes and their outcomes.
#[derive(Debug)]
pub struct MutationLog {
    settings: OperatorSettings,
    context: AuditContext,
    /// The user name from the kubeconfig.
    user: String,
    mutations: VecDeque<Arc<MutationRow>>,
    n_mutations: u64,
    n_bound: u64,
    n_evicted: u64,
    in_flight: BTreeMap<EffectId, InFlight>,
    preflight: Option<PreflightCheck>,
    subscriber: Option<broadcast::Sender<Arc<WriteReport>>>,
}

impl MutationLog {
    /// Creates an empty log of the writes to `target`.
    pub fn new(settings: OperatorSettings, target: &ConnectionInfo) -> Self {
        let context = AuditContext {
            context: target.context.clone(),
            server: target.server.clone(),
            user: target.user.clone(),
        };
        Self {
            settings,
            context,
            user: target.user.clone(),
            mutations: VecDeque::new(),
            n_mutations: 0,
            n_bound: 0,
            in_flight: BTreeMap::new(),
            n_evicted: 0,
            preflight: None,
            subscriber: None,
        }
    }

    /// Returns the reports of all writes from now on. Views have only the latest writes, and can be skipped.
    pub fn subscribe(&mut self) -> WriteReports {
        self.subscriber.insert(broadcast::Sender::new(MAX_UNREAD_REPORTS)).subscribe()
    }

    /// Returns the settings that control writes.
    pub const fn settings(&self) -> &OperatorSettings {
        &self.settings
    }

    /// Attributes the following answers and commands to another user.
    pub fn set_operator(&mut self, operator: String) {
        self.settings.operator = operator;
    }

    /// Returns whether withheld writes are logged too.
    pub const fn logs_withheld(&self) -> bool {
        self.settings.audit.is_some()
    }

    /// Stores the result of the pre-flight check, and adopts the user name that the API server reported.
    pub fn record_preflight(&mut self, preflight: PreflightCheck) {
        if let Some(user) = &preflight.user {
            self.context.user.clone_from(user);
        }
        self.preflight = Some(preflight);
    }

    /// Discards the result of the pre-flight check, when another one starts.
    pub fn clear_preflight(&mut self) {
        self.preflight = None;
    }

    /// Opens the audit file before writing starts. Returns a warning if one is required and there is none.
    pub fn open_audit(&mut self) -> Option<String> {
        if self.settings.audit.is_some() {
            return None;
        }
        let default = self.settings.default_audit.as_ref()?;
        let Some(path) = &default.path else {
            return Some("no audit file: specify one with --audit".to_owned());
        };
        match Audit::open_in_background(path, default.rotation) {
            Ok(audit) => self.settings.audit = Some(audit),
            Err(error) => return Some(format!("no audit file: {}: {error}", path.display())),
        }
        None
    }

    /// Logs a session event to the audit file.
    pub fn record_session_event(&mut self, verb: &str, outcome: &str, detail: &str, now: Time) {
        if let Some(audit) = &mut self.settings.audit {
            audit.session(&self.context, now, verb, &self.settings.operator, outcome, detail);
        }
    }

    /// Registers a write. Call it just before the write is sent.
    pub fn record_sent(&mut self, effect: &Effect, is_confirmed: bool, objects: &ObjectStore, now: Time) {
        let is_event = matches!(effect.kind, EffectKind::Event(_));
        // Only the audit file lists Events.
        if is_event && self.settings.audit.is_none() {
            return;
        }

        let Some(mutation) = Mutation::from_effect(&effect.kind, objects, &self.settings.kubectl) else {
            return;
        };

        if is_event {
            self.append(mutation, MutationOutcome::Sent, false, now);
        } else {
            let evicts = matches!(effect.kind, EffectKind::DeletePod { .. })
                && objects.pods.get(&mutation.object).is_some_and(|victim| !victim.is_terminating())
                && !self.has_deleted(&mutation);
            self.in_flight.insert(effect.id, InFlight { mutation, is_confirmed, evicts });
        }
    }

    /// Returns whether the same deletion is in flight, or succeeded so recently that the watch may not show it yet.
    fn has_deleted(&self, deletion: &Mutation) -> bool {
        let done =
            self.mutations.iter().filter(|row| row.outcome == MutationOutcome::Done).map(|row| &row.mutation);
        done.chain(self.in_flight.values().map(|write| &write.mutation)).any(|earlier| earlier == deletion)
    }

    /// Logs the outcome of a write. Returns its report if the write failed or has undo information, unless a subscriber
    /// receives it.
    pub fn record_outcome(&mut self, input: &Input, now: Time) -> Option<Arc<WriteReport>> {
        let (id, error) = match input {
            Input::EffectDone { id, result } => (id, result.as_ref().err().map(|it| it.message.clone())),
            Input::Written { id, result } => (id, result.as_ref().err().map(|it| it.message.clone())),
            Input::ExtenderResponded { id, answer } if self.in_flight.contains_key(id) => {
                (id, bind_error(answer))
            }
            _ => return None,
        };
        let InFlight { mutation, is_confirmed, evicts } = self.in_flight.remove(id)?;
        let outcome = error.map_or(MutationOutcome::Done, MutationOutcome::Failed);
        let has_failed = outcome != MutationOutcome::Done;
        self.n_evicted += u64::from(evicts && !has_failed);

        let report = Arc::new(WriteReport::new(&mutation, &outcome));
        let is_notable = has_failed || mutation.undo.is_some();
        if has_failed {
            tracing::warn!(target: "live", "{report}");
        } else if is_notable {
            tracing::info!(target: "live", v = self.settings.write_verbosity, "{report}");
        }

        self.append(mutation, outcome, is_confirmed, now);
        let is_published = self.publish(Arc::clone(&report));
        (is_notable && !is_published).then_some(report)
    }

    /// Returns whether there is a subscriber.
    fn publish(&self, report: Arc<WriteReport>) -> bool {
        self.subscriber.as_ref().is_some_and(|subscriber| subscriber.send(report).is_ok())
    }

    /// Logs a write that was withheld because the session is read-only.
    pub fn record_withheld(&mut self, effect: &Effect, objects: &ObjectStore, now: Time) {
        if let Some(mutation) = Mutation::from_effect(&effect.kind, objects, &self.settings.kubectl)
            && let Some(audit) = &mut self.settings.audit
        {
            audit.mutation(&self.context, now, &mutation, &MutationOutcome::Withheld, None);
        }
    }

    /// Logs how a proposal ended, with its whole plan, and each write that the user declined.
    pub fn record_resolution(
        &mut self,
        plan: &Plan,
        resolution: &Resolution,
        objects: &ObjectStore,
        now: Time,
    ) {
        let mut detail: Vec<String> = plan.changes.iter().map(ToString::to_string).collect();
        let outcome = match resolution {
            Resolution::Accepted => "done",
            Resolution::Declined => "declined",
            Resolution::Withdrawn | Resolution::Unanswered => "withheld",
            Resolution::Outdated(reason) => {
                detail.push(reason.to_string());
                "refused"
            }
        };
        self.record_session_event("confirm", outcome, &detail.join("; "), now);

        if *resolution != Resolution::Declined {
            return;
        }
        for effect in plan.changes.iter().filter_map(PlannedChange::effect) {
            if let Some(mutation) = Mutation::from_effect(&effect, objects, &self.settings.kubectl) {
                self.append(mutation, MutationOutcome::Declined, true, now);
            }
        }
    }

    /// Returns the number of writes that have no outcome yet.
    pub fn n_in_flight(&self) -> usize {
        self.in_flight.len()
    }

    /// Logs all in-flight writes with an unknown outcome.
    pub fn abandon_in_flight(&mut self, now: Time) {
        for InFlight { mutation, is_confirmed, .. } in std::mem::take(&mut self.in_flight).into_values() {
            self.publish(Arc::new(WriteReport::new(&mutation, &MutationOutcome::Unknown)));
            self.append(mutation, MutationOutcome::Unknown, is_confirmed, now);
        }
    }

    fn append(&mut self, mutation: Mutation, outcome: MutationOutcome, was_asked: bool, now: Time) {
        let confirmed_by = was_asked.then_some(self.settings.operator.as_str());
        if let Some(audit) = &mut self.settings.audit {
            audit.mutation(&self.context, now, &mutation, &outcome, confirmed_by);
        }

        // Events and conditions have no undo and would crowd the important writes out of the list.
        if mutation.undo.is_none()
            && !matches!(outcome, MutationOutcome::Failed(_) | MutationOutcome::Declined)
        {
            return;
        }

        self.n_mutations += 1;
        self.n_bound += u64::from(outcome == MutationOutcome::Done && mutation.resource == "pods/binding");

        if self.mutations.len() == MAX_MUTATIONS {
            self.mutations.pop_front();
        }
        let row = MutationRow { number: self.n_mutations, at: now, mutation, outcome };
        self.mutations.push_back(Arc::new(row));
    }

    /// Returns the state to display. `lease` is the name of the Lease, if leader election is enabled.
    pub fn view(&self, lease: Option<String>) -> OperatorView {
        let reported = self.preflight.as_ref().and_then(|preflight| preflight.user.clone());
        let is_from_server = reported.is_some();
        let name = reported.unwrap_or_else(|| self.user.clone());
        let audit = self.settings.audit.as_ref();

        OperatorView {
            read_only: None,
            lease,
            user: UserIdentity { is_from_server, name },
            preflight: self.preflight.clone(),
            mutations: self.mutations.iter().rev().cloned().collect(),
            n_mutations: self.n_mutations,
            n_bound: self.n_bound,
            n_evicted: self.n_evicted,
            audit: audit.map(|audit| (audit.path().display().to_string(), audit.failure())),
            kubectl: self.settings.kubectl.clone(),
        }
    }
}

/// Returns why an extender has not bound a pod, or `None` if it has.
fn bind_error(response: &ExtenderResponse) -> Option<String> {
    match response {
        ExtenderResponse::Http { status, .. } if *status != 200 => Some(format!("HTTP status {status}")),
        // Only the message for another status depends on the extender.
        _ => Extender::default().bind_response(response).err().map(|error| error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::objects::Pod;

    #[test]
    fn a_binding_by_an_extender_is_reported_with_its_pod_and_its_result() {
        let target = ConnectionInfo {
            context: "prod".to_owned(),
            is_from_kubeconfig: true,
            user: "ann".to_owned(),
            server: "https://api/".to_owned(),
            is_insecure: false,
        };
        let mut log = MutationLog::new(OperatorSettings::default(), &target);
        let mut reports = log.subscribe();

        let mut pod = Pod::default();
        pod.metadata.namespace = "shop".into();
        pod.metadata.name = "web".into();
        let call = Extender::default().bind_call(0, &pod, &"n1".into());
        let effect = Effect { id: EffectId(1), kind: EffectKind::CallExtender(call) };

        let http = |status, body: &str| ExtenderResponse::Http { status, body: body.to_owned() };
        for (answer, outcome, error) in [
            (http(200, "{}"), "done", ""),
            (http(200, r#"{"Error": "full"}"#), "failed", ": full"),
            (http(500, ""), "failed", ": HTTP status 500"),
            (ExtenderResponse::Failed("not sent".to_owned()), "failed", ": not sent"),
        ] {
            log.record_sent(&effect, false, &ObjectStore::default(), Time::ZERO);
            log.record_outcome(&Input::ExtenderResponded { id: effect.id, answer }, Time::ZERO);

            let expected = format!("{outcome}: bind shop/web to n1 through an extender{error}");
            assert_eq!(reports.try_recv().unwrap().to_string(), expected);
        }
    }
}
