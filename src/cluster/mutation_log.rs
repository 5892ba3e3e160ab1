//! The log of cluster writes, and the arming state shown to the user.
//!
//! Each write is described before it is sent. Once its outcome is determined, it is added to the on-screen
//! list, the log and the audit file. This module makes no decisions.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::{ObjectStore, Time};
use schedscope_scheduler::effect::{Effect, EffectId, EffectKind};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plan::{Change, Plan};

use crate::absence::AbsencePolicy;
use crate::audit::{Audit, AuditContext, Rotation};
use crate::confirmation::Resolution;
use crate::connect::Target;
use crate::mutation::{Mutation, MutationRow, Outcome};
use crate::preflight::{PreflightCheck, UserIdentity};
use crate::read_only::ReadOnly;

const MAX_MUTATIONS: usize = 200;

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
}

impl MutationLog {
    /// Creates an empty log of the writes to `target`.
    pub fn new(settings: OperatorSettings, target: &Target) -> Self {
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
        }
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
            self.append(mutation, Outcome::Sent, false, now);
        } else {
            let evicts = matches!(effect.kind, EffectKind::DeletePod { .. })
                && objects.pods.get(&mutation.object).is_some_and(|victim| !victim.is_terminating())
                && !self.has_deleted(&mutation);
            self.in_flight.insert(effect.id, InFlight { mutation, is_confirmed, evicts });
        }
    }

    /// Returns whether the same deletion is in flight, or succeeded so recently that the watch may not show it yet.
    fn has_deleted(&self, deletion: &Mutation) -> bool {
        let done = self.mutations.iter().filter(|row| row.outcome == Outcome::Done).map(|row| &row.mutation);
        done.chain(self.in_flight.values().map(|write| &write.mutation)).any(|earlier| earlier == deletion)
    }

    /// Logs the outcome of a write. Returns a message for the user if the write failed or has undo
    /// information.
    pub fn record_outcome(&mut self, input: &Input, now: Time) -> Option<String> {
        let (id, failure) = match input {
            Input::EffectDone { id, result } => (id, result.as_ref().err()),
            Input::Written { id, result } => (id, result.as_ref().err()),
            Input::ExtenderResponded { id, .. } => (id, None),
            _ => return None,
        };
        let error = failure.map(|failure| failure.message.clone());
        let InFlight { mutation, is_confirmed, evicts } = self.in_flight.remove(id)?;
        self.n_evicted += u64::from(evicts && error.is_none());
        let description = match (&error, &mutation.undo) {
            (Some(error), _) => {
                let description = format!("failed: {}: {error}", mutation.summary);
                tracing::warn!(target: "live", "{description}");
                Some(description)
            }
            (None, Some(undo)) => {
                let undo_hint = undo.command.as_ref().map_or_else(
                    || format!("it cannot be undone: {}", undo.note),
                    |command| format!("to revert: {command}"),
                );
                let description = format!("done: {}; {undo_hint}", mutation.summary);
                tracing::info!(target: "live", v = self.settings.write_verbosity, "{description}");
                Some(description)
            }
            (None, None) => None,
        };
        self.append(mutation, error.map_or(Outcome::Done, Outcome::Failed), is_confirmed, now);
        description
    }

    /// Logs a write that was withheld because the session is read-only.
    pub fn record_withheld(&mut self, effect: &Effect, objects: &ObjectStore, now: Time) {
        if let Some(mutation) = Mutation::from_effect(&effect.kind, objects, &self.settings.kubectl)
            && let Some(audit) = &mut self.settings.audit
        {
            audit.mutation(&self.context, now, &mutation, &Outcome::Withheld, None);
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
        for effect in plan.changes.iter().filter_map(Change::effect) {
            if let Some(mutation) = Mutation::from_effect(&effect, objects, &self.settings.kubectl) {
                self.append(mutation, Outcome::Declined, true, now);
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
            self.append(mutation, Outcome::Unknown, is_confirmed, now);
        }
    }

    fn append(&mut self, mutation: Mutation, outcome: Outcome, was_asked: bool, now: Time) {
        let confirmed_by = was_asked.then_some(self.settings.operator.as_str());
        if let Some(audit) = &mut self.settings.audit {
            audit.mutation(&self.context, now, &mutation, &outcome, confirmed_by);
        }
        // Events and conditions have no undo and would crowd the important writes out of the list.
        if mutation.undo.is_none() && !matches!(outcome, Outcome::Failed(_) | Outcome::Declined) {
            return;
        }
        self.n_mutations += 1;
        self.n_bound += u64::from(outcome == Outcome::Done && mutation.resource == "pods/binding");
        if self.mutations.len() == MAX_MUTATIONS {
            self.mutations.pop_front();
        }
        let row = MutationRow { number: self.n_mutations, at: now, mutation, outcome };
        self.mutations.push_back(Arc::new(row));
    }

    /// Returns the state to display. `lease` is the name of the Lease, if leader election is enabled.
    pub fn view(&self, lease: Option<String>) -> OperatorView {
        let reported = self.preflight.as_ref().and_then(|preflight| preflight.user.clone());
        let (is_from_server, name) = (reported.is_some(), reported.unwrap_or_else(|| self.user.clone()));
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
