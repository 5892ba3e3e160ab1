//! Decides when a session may write: after the pre-flight check, and only while it holds the Lease.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use kube::Client;
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use schedscope_api::Time;
use schedscope_cluster::absence::GiveWay;
use schedscope_cluster::clock::now;
use schedscope_cluster::control::{DisarmReason, Leadership};
use schedscope_cluster::engine::Engine;
use schedscope_cluster::foreign_bindings::ForeignBinding;
use schedscope_cluster::leader_election::{ElectionEvent, Elector, LeaseName};
use schedscope_cluster::lease::{ElectionOptions, Watchdog};
use schedscope_cluster::mutation_log::{MutationLog, OperatorView};
use schedscope_cluster::preflight::{OwnLease, PreflightCheck, Rival, run_preflight};
use schedscope_cluster::stand_down::{RESUME_AFTER, RIVAL_BINDINGS, StandDown};

use super::effects::{EffectExecutor, armed, profile_names};
use super::headless::HeadlessEvent;
use super::setup::WriteAccess;
use crate::editor::Responder;
use crate::error::CommandError;
use crate::reply::Reply;

const ELECTION_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    Display,
    /// To arm the session if no other scheduler serves the same names, or regardless if `is_forced` is set.
    Arm {
        is_forced: bool,
        /// The value of `Arming::n_disarms` when the user requested this.
        n_disarms: u64,
    },
}

pub(super) enum ArmingEvent {
    Election(ElectionEvent),
    Preflight(PreflightCheck, Purpose),
}

/// Runs the election tasks of a session one at a time, and lets any thread wait for them. They share an identity, so a
/// task that is ending would otherwise release the Lease that the next one has acquired.
#[derive(Clone, Default)]
pub(super) struct ElectionTasks(Arc<Mutex<()>>);

impl ElectionTasks {
    /// Waits until the tasks have exited. After the timeout, the Lease expires by itself.
    pub async fn ended(&self) {
        let _ = tokio::time::timeout(ELECTION_SHUTDOWN_TIMEOUT, self.0.lock()).await;
    }
}

/// The pre-flight checks and the leader election of a session.
pub(super) struct Arming {
    client: Client,
    runtime: Handle,
    election: Option<(LeaseName, ElectionOptions)>,
    /// The events of the election task, which releases the Lease and exits once this is dropped.
    candidacy: Option<UnboundedReceiver<ElectionEvent>>,
    pub tasks: ElectionTasks,
    /// Number of disarm commands so far. Each cancels the requests to arm whose check is still running.
    n_disarms: u64,
    watchdog: Arc<Watchdog>,
    /// The election task's copy of whether scheduling is paused.
    is_paused: Arc<AtomicBool>,
    /// Whether the arming prompt has shown that another instance is the leader, so that the user expects to be on
    /// standby.
    has_shown_leader: bool,
    /// The binding by another scheduler that disarmed the session. It is kept as evidence of a rival, because this
    /// session held the Lease at the time.
    rival: Option<ForeignBinding>,
    /// Set while the leadership is [`Leadership::StandingDown`].
    stand_down: Option<StandDown>,
    /// Set in a headless session.
    monitor: Option<UnboundedSender<HeadlessEvent>>,
    check_sender: UnboundedSender<ArmingEvent>,
    checks: UnboundedReceiver<ArmingEvent>,
}

impl Arming {
    pub fn new(
        access: WriteAccess,
        runtime: Handle,
        monitor: Option<UnboundedSender<HeadlessEvent>>,
    ) -> Self {
        let WriteAccess { client, election, watchdog, .. } = access;
        let (check_sender, checks) = unbounded_channel();

        Self {
            client,
            runtime,
            election,
            candidacy: None,
            tasks: ElectionTasks::default(),
            n_disarms: 0,
            watchdog,
            is_paused: Arc::default(),
            has_shown_leader: false,
            rival: None,
            stand_down: None,
            monitor,
            check_sender,
            checks,
        }
    }

    /// Sets whether scheduling is paused, in which case a standby does not take over.
    pub fn set_paused(&self, is_paused: bool) {
        self.is_paused.store(is_paused, Ordering::Relaxed);
    }

    /// Starts the pre-flight check in the background.
    pub(crate) fn start_preflight(&self, engine: &Engine, purpose: Purpose) {
        let names = profile_names(engine);
        let lease = self.election.as_ref().map(|(lease, _)| lease.clone());
        let client = self.client.clone();
        let sender = self.check_sender.clone();
        let rival = self.rival.clone();
        let binding = engine.foreign_bindings().back().filter(|_| rival.is_none()).cloned();

        self.runtime.spawn(async move {
            let mut check = run_preflight(&client, &names, lease.as_ref(), binding).await;
            check.rivals.extend(rival.map(Rival::Binding));
            // The receiver is gone if the session has ended.
            let _ = sender.send(ArmingEvent::Preflight(check, purpose));
        });
    }

    /// Arms the session, which starts writing as soon as no other instance does.
    pub fn arm(
        &mut self,
        engine: &mut Engine,
        effects: &mut EffectExecutor,
        is_forced: bool,
    ) -> Result<(), CommandError> {
        if engine.control().may_write() {
            return Err(CommandError::AlreadyArmed);
        }
        let is_forced = is_forced || effects.log.settings().serves_anyway;
        self.start_preflight(engine, Purpose::Arm { is_forced, n_disarms: self.n_disarms });
        self.enter(Leadership::Checking, engine, effects);
        Ok(())
    }

    /// Writes the missing holds, stops writing, and then leaves the election, so that another scheduler can take over.
    pub fn disarm(
        &mut self,
        reason: DisarmReason,
        engine: &mut Engine,
        effects: &mut EffectExecutor,
    ) -> Reply {
        let was_leading = engine.control().leadership == Leadership::Leading || self.stand_down.is_some();

        self.n_disarms += 1;
        let held = if let DisarmReason::OtherScheduler(binding) = &reason {
            // That scheduler may have bound the pod of a hold already, whose condition would then be wrong.
            self.rival = Some(binding.clone());
            None
        } else {
            effects.hand_over_holds(engine)
        };

        self.enter(Leadership::Disarmed(reason.clone()), engine, effects);
        self.candidacy = None;

        Reply::Disarmed { reason, held, released: if was_leading { self.lease() } else { None } }
    }

    /// Stops writing if another scheduler binds the same pods. `live` disarms at its first binding. `serve` has no
    /// operator to arm it again, so it requires more evidence and only stands down.
    pub fn yield_to_rival(&mut self, engine: &mut Engine, effects: &mut EffectExecutor) -> Reply {
        let bindings = engine.foreign_bindings();
        let Some(latest) = bindings.back() else { return Reply::Done };
        // While its renewal is late, the session may just not know of the new leader yet.
        if !engine.control().is_armed() || effects.gate.check().is_err() {
            return Reply::Done;
        }

        match effects.log.settings().absence.give_way {
            GiveWay::Disarm => self.disarm(DisarmReason::OtherScheduler(latest.clone()), engine, effects),
            GiveWay::Resume if bindings.len() < RIVAL_BINDINGS => Reply::Done,
            GiveWay::Resume => {
                tracing::error!(
                    target: "live",
                    bindings = bindings.len(),
                    resumeAfter = ?RESUME_AFTER,
                    "Standing down, because two schedulers would overcommit nodes and evict twice for one pod. \
                     Stop one of them. Writing resumes when a pod waits and no other component binds"
                );
                self.enter(Leadership::StandingDown(latest.clone()), engine, effects);
                self.stand_down = Some(StandDown::start(engine, now()));
                Reply::StandingDown
            }
        }
    }

    /// Continues writing if the session stands down for a rival that has stopped.
    pub fn resume_without_rival(&mut self, engine: &mut Engine, effects: &mut EffectExecutor) -> Reply {
        let abandoned = self.stand_down.as_mut().and_then(|it| it.abandoned_pod(engine, now()));
        let Some(pod) = abandoned else { return Reply::Done };

        tracing::info!(target: "live", %pod, "Resuming, because a pod waits and no other scheduler binds");
        let leadership = if self.election.is_some() { Leadership::Leading } else { Leadership::Unguarded };
        self.enter(leadership, engine, effects);
        armed(engine)
    }

    /// Returns when [`Self::resume_without_rival`] next has work to do, if the session stands down.
    pub fn next_rival_check(&self) -> Option<Time> {
        self.stand_down.as_ref().map(StandDown::next_check)
    }

    /// Responds once a disarmed session has released its Lease, or has given up on that.
    pub fn respond_after_release(&self, responder: Responder<()>) {
        let tasks = self.tasks.clone();
        self.runtime.spawn(async move {
            tasks.ended().await;
            responder.respond(Ok(()));
        });
    }

    pub async fn next_event(&mut self) -> Option<ArmingEvent> {
        tokio::select! {
            biased;
            Some(event) = async { self.candidacy.as_mut()?.recv().await } => {
                Some(ArmingEvent::Election(event))
            }
            check = self.checks.recv() => check,
        }
    }

    pub fn handle_event(
        &mut self,
        event: ArmingEvent,
        engine: &mut Engine,
        effects: &mut EffectExecutor,
    ) -> Reply {
        match event {
            ArmingEvent::Election(event) => self.handle_election(event, engine, effects),
            ArmingEvent::Preflight(check, Purpose::Arm { is_forced, n_disarms })
                if n_disarms == self.n_disarms =>
            {
                if let Some((lease, error)) = check.unreadable.first() {
                    tracing::warn!(
                        target: "live",
                        "cannot determine whether another scheduler serves the same pods: lease {lease}: {error}"
                    );
                }

                let conflict = if is_forced { None } else { check.conflict_message() };
                effects.log.record_preflight(check);
                let Some(reason) = conflict else { return self.acquire_leadership(engine, effects) };

                tracing::warn!(target: "live", "not armed: {reason}");
                effects.log.record_session_event("arm", "refused", &reason, now());
                self.enter(Leadership::Refused { reason: reason.clone() }, engine, effects);
                Reply::NotArmed { reason }
            }
            ArmingEvent::Preflight(check, _) => {
                self.has_shown_leader = match (&check.own_lease, &self.election) {
                    (OwnLease::Held { holder }, Some((_, options))) => *holder != options.identity,
                    _ => false,
                };
                effects.log.record_preflight(check);
                Reply::Done
            }
        }
    }

    /// Joins the election, or starts writing if there is none.
    fn acquire_leadership(&mut self, engine: &mut Engine, effects: &mut EffectExecutor) -> Reply {
        self.rival = None;
        let Some((lease, options)) = self.election.clone() else {
            self.enter(Leadership::Unguarded, engine, effects);
            return armed(engine);
        };
        self.enter(Leadership::Waiting { holder: String::new() }, engine, effects);
        let reply = Reply::WaitingForLease { lease: lease.to_string() };

        let elector = Elector::new(
            self.client.clone(),
            lease,
            options,
            Arc::clone(&self.watchdog),
            effects.gate.clone(),
            Arc::clone(&self.is_paused),
        );
        let (sender, events) = unbounded_channel();
        let election = elector
            .with_standby(std::mem::take(&mut self.has_shown_leader))
            .run(sender, engine.heartbeat().clone());
        let tasks = self.tasks.clone();
        self.runtime.spawn(async move {
            let _turn = tasks.0.lock().await;
            election.await;
        });
        self.candidacy = Some(events);
        reply
    }

    fn handle_election(
        &mut self,
        event: ElectionEvent,
        engine: &mut Engine,
        effects: &mut EffectExecutor,
    ) -> Reply {
        match event {
            ElectionEvent::Leading(backlog) => {
                engine.inherit(backlog, now());
                self.enter(Leadership::Leading, engine, effects);
                armed(engine)
            }
            ElectionEvent::Lost { reason } => {
                self.enter(Leadership::Lost, engine, effects);
                self.candidacy = None;
                let reply = Reply::LeaseLost { reason };
                tracing::error!(target: "live", "{reply}");
                reply
            }
            ElectionEvent::Other { holder } => {
                self.enter(Leadership::Waiting { holder: holder.clone() }, engine, effects);
                Reply::StandingBy { holder }
            }
            ElectionEvent::Vacant => {
                self.enter(Leadership::Vacant, engine, effects);
                Reply::LeaseVacant
            }
            ElectionEvent::Failing { error } => {
                tracing::warn!(target: "live", err = error, "Error retrieving or updating the lease");
                Reply::LeaseFailing { error }
            }
        }
    }

    fn enter(&mut self, leadership: Leadership, engine: &mut Engine, effects: &mut EffectExecutor) {
        if let Some(stand_down) = self.stand_down.take() {
            stand_down.end(engine);
        }

        effects.set_leadership(engine, leadership.clone());
        if let Some(monitor) = &self.monitor {
            // The receiver is gone only while the process exits.
            let _ = monitor.send(HeadlessEvent::Leadership(leadership));
        }
    }

    /// Leaves the election. A leader releases the Lease, so that other instances need not wait for it to expire.
    pub(crate) async fn resign(&mut self) {
        self.candidacy = None;
        self.tasks.ended().await;
    }

    pub fn view(&self, log: &MutationLog) -> OperatorView {
        log.view(self.lease())
    }

    fn lease(&self) -> Option<String> {
        self.election.as_ref().map(|(lease, _)| lease.to_string())
    }
}
