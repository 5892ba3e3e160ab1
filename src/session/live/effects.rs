//! Sends the engine's effects to the cluster and logs every write.
//!
//! This is the only code of a session that arms the write gate or changes the engine's leadership.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;

use schedscope_api::{NamespacedName, Str};
use schedscope_cluster::clock::now;
use schedscope_cluster::control::Leadership;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::extender::HttpTransport;
use schedscope_cluster::mutation_log::MutationLog;
use schedscope_cluster::pod_ordering::PodWriteOrder;
use schedscope_cluster::write_gate::{WriteGate, WritePass};
use schedscope_cluster::writer::{EffectContext, Writer};
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::hold::held_pods;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::protection;

use crate::reply::Reply;

pub(super) const EVENT_REFRESH: Duration = Duration::from_secs(60);
/// Maximum time that an ending session waits for the results of in-flight writes.
const WRITE_DRAIN_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum time for which a session that disarms keeps its Lease in order to write its holds.
const HOLD_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of writes without a result at which no new scheduling cycle starts.
const MAX_PENDING_WRITES: usize = 1_024;

/// Executes effects on the runtime and collects their results.
pub(super) struct EffectExecutor {
    pub log: MutationLog,
    /// `None` in a session that cannot be armed, whose engine emits no writes.
    writer: Option<Writer>,
    pub gate: WriteGate,
    write_order: PodWriteOrder,
    transport: Arc<HttpTransport>,
    runtime: Handle,
    /// Sending fails only after the session has ended.
    result_sender: UnboundedSender<Input>,
    pub results: UnboundedReceiver<Input>,
    last_event_refresh: Instant,
}

impl EffectExecutor {
    pub fn new(
        log: MutationLog,
        writer: Option<Writer>,
        gate: WriteGate,
        transport: Arc<HttpTransport>,
        runtime: Handle,
    ) -> Self {
        let (result_sender, results) = unbounded_channel();
        Self {
            log,
            writer,
            gate,
            write_order: PodWriteOrder::default(),
            transport,
            runtime,
            result_sender,
            results,
            last_event_refresh: Instant::now(),
        }
    }

    /// Returns whether scheduling must wait for writes to complete. Pods that fail again and again could otherwise queue
    /// status updates faster than the rate limit drains them.
    // DIVERGES: kube-scheduler waits for each status update of a pod and leaves any number of bindings pending; here
    // scheduling waits only while 1,024 writes are pending.
    pub(crate) fn is_saturated(&self) -> bool {
        self.log.n_in_flight() >= MAX_PENDING_WRITES
    }

    /// Starts the pending effects, logs the withheld ones and periodically refreshes Event series.
    pub fn dispatch(&mut self, engine: &mut Engine) {
        if self.gate.check().is_ok() {
            engine.retry_holds(now());
        }

        for effect in engine.take_withheld() {
            self.log.record_withheld(&effect, engine.informers().objects(), now());
        }
        for effect in engine.take_cluster_effects() {
            self.start(effect, self.gate.pass(), engine);
        }
        if self.last_event_refresh.elapsed() >= EVENT_REFRESH {
            self.last_event_refresh = Instant::now();
            if engine.control().is_armed()
                && let Some(writer) = self.writer.clone()
            {
                let pass = self.gate.pass();
                self.runtime.spawn(async move { writer.refresh_events(&pass, now()).await });
            }
        }
    }

    /// Stops all other writes, and blocks until the holds and protections that the next leader needs are written. Returns
    /// the pod that is held because its evictions were not confirmed.
    pub fn hand_over_holds(&mut self, engine: &mut Engine) -> Option<NamespacedName> {
        let revoked = self.gate.pass();
        self.gate.revoke_passes();

        let unconfirmed = engine.prepare_handover(&self.log.settings().operator, now());
        let held: BTreeSet<_> = held_pods(engine.scheduler()).map(|(pod, _)| pod.key()).collect();

        let mut writes = Vec::new();
        for effect in engine.take_cluster_effects() {
            // The end of a pod group's cycle also resumes the binding cycles that have waited for it.
            let reports_hold = match &effect.kind {
                kind if protection::is_written_by(kind) => true,
                EffectKind::PatchPodStatus { pod, .. } => held.contains(pod),
                EffectKind::Event(event) => held.contains(&event.regarding),
                _ => false,
            };

            if reports_hold {
                writes.extend(self.start(effect, self.gate.pass(), engine));
            } else {
                self.start(effect, revoked.clone(), engine);
            }
        }

        // The thread must not appear stalled. A write that fails or is too late is reported with its result, like any other.
        let timeout = HOLD_TIMEOUT.min(engine.heartbeat().idle_interval());
        let _ = self.runtime.block_on(async { tokio::time::timeout(timeout, join_all(writes)).await });
        unconfirmed
    }

    /// Logs and starts an effect. Returns its task, if it has one.
    fn start(&mut self, effect: Effect, pass: WritePass, engine: &Engine) -> Option<JoinHandle<()>> {
        self.log.record_sent(&effect, engine.is_confirmed(&effect.kind), engine.informers().objects(), now());
        let results = self.result_sender.clone();

        if let EffectKind::CallExtender(call) = effect.kind {
            let transport = Arc::clone(&self.transport);
            let requires_arming = engine.requires_arming(&call);
            return Some(self.runtime.spawn_blocking(move || {
                let answer = match pass.check() {
                    // An armed scheduler must not decide without its extenders, so the call is not omitted.
                    Err(denied) if requires_arming => ExtenderResponse::Failed(denied.to_string()),
                    _ => transport.call(&call),
                };
                let _ = results.send(Input::ExtenderResponded { id: effect.id, answer });
            }));
        }

        let pods = &engine.informers().objects().pods;
        let context = match &effect.kind {
            EffectKind::Event(event) => EffectContext {
                regarding: pods.get(&event.regarding).cloned(),
                related: event.related.as_ref().and_then(|key| pods.get(key)).cloned(),
                expected_version: None,
            },
            kind => EffectContext {
                expected_version: engine.eviction_precondition(kind),
                ..EffectContext::default()
            },
        };
        let writer = self.writer.clone()?.with_tally(engine.request_tally(effect.id));
        // The ticket is held until the write has completed.
        let mut ticket = self.write_order.enqueue(&effect.kind);
        Some(self.runtime.spawn(async move {
            ticket.wait().await;
            if let Some(result) = writer.execute(&pass, effect, context, now()).await {
                let _ = results.send(result);
            }
        }))
    }

    /// Changes the leadership, and starts or stops writing accordingly. Writes that are already queued stop too.
    pub fn set_leadership(&mut self, engine: &mut Engine, leadership: Leadership) {
        self.gate.set_armed(leadership.allows_writes());

        if leadership.allows_writes() {
            if let Some(warning) = self.log.open_audit() {
                tracing::warn!(target: "live", "{warning}");
            }
            let reply = armed(engine);
            tracing::info!(target: "live", "{reply}");
            self.log.record_session_event("arm", "done", &reply.to_string(), now());
        } else if engine.control().is_armed() {
            let reason = match &leadership {
                Leadership::Disarmed(reason) => reason.to_string(),
                Leadership::StandingDown(binding) => binding.to_string(),
                _ => "the lease is lost".to_owned(),
            };
            tracing::warn!(target: "live", "Writes are disabled: {reason}");
            self.log.record_session_event("disarm", "done", &reason, now());
        }

        engine.set_leadership(leadership, now());
    }

    /// Stops all writes without touching the engine.
    pub fn abort(self) {
        self.gate.set_armed(false);
    }

    /// Waits for the results of in-flight writes, so that their outcomes are logged, and closes the gate.
    pub async fn drain(&mut self, is_armed: bool) {
        let all_results = async {
            while self.log.n_in_flight() > 0
                && let Some(result) = self.results.recv().await
            {
                self.log.record_outcome(&result, now());
            }
        };
        // Writes without a result by then are logged as unknown.
        let _ = tokio::time::timeout(WRITE_DRAIN_TIMEOUT, all_results).await;
        self.log.abandon_in_flight(now());
        if is_armed {
            self.log.record_session_event("disarm", "done", "the session has ended", now());
        }
        self.gate.set_armed(false);
    }
}

pub(super) fn armed(engine: &Engine) -> Reply {
    Reply::Armed { profiles: profile_names(engine), is_paused: engine.control().is_paused }
}

pub(super) fn profile_names(engine: &Engine) -> Vec<Str> {
    engine.scheduler().profiles().map(|profile| profile.profile_name.clone()).collect()
}
