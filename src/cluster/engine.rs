//! Runs a scheduler on watch events, without any network I/O.
//!
//! Informer reports and write results go in, and cluster writes come out. Observe mode emits no writes: a
//! Bind becomes a prediction, held until the cluster's own scheduler has decided, and other writes are
//! assumed to succeed, while the watches show what really happens.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use schedscope_api::fact::{Fact, PreemptedEvent};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Str, Time, Uid};
use schedscope_reconstruction::Delivery;
use schedscope_recording::{InputSink, Mark, MarkKind, SavedView, handle_input};
use schedscope_scheduler::config::plugin_names::is_in_tree;
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason, Effect, EffectId, EffectKind};
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::extender::{ExtenderCall, ExtenderResponse, ExtenderVerb};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plan::{Outdated, Plan};
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::{Scheduler, SchedulerError, SchedulerOptions, protection};

use crate::agreement::{AgreementTracker, Decision};
use crate::alternatives::{Alternative, BestMatch};
use crate::confirmation::{Confirmations, PausedCycle, Proposal, Refusal, Resolution};
use crate::control::{Control, Leadership};
use crate::disagreement::Analyzer;
use crate::foreign_bindings::{ForeignBinding, ForeignBindings, RequestTally};
use crate::heartbeat::Heartbeat;
use crate::informers::{Informers, Report};
use crate::outage_reporter::OutageReporter;
use crate::protections::ProtectedPod;
use crate::refusals::Refusals;
use crate::supervision::{Pace, StopConditions, Supervision};
use crate::takeover::{Backlog, Takeover};
use crate::write_gate::WriteDenied;

/// Maximum number of withheld writes retained for the caller.
const MAX_WITHHELD: usize = 4_096;

/// A scheduler on a live cluster.
#[derive(Debug)]
pub struct Engine {
    scheduler: Scheduler,
    /// A second scheduler that receives only watch events and never schedules, for evaluating pods against
    /// the actual cluster state.
    verifier: Scheduler,
    /// Evaluates the decisions of the cluster's scheduler on clones of the verifier.
    analyzer: Analyzer,
    informers: Informers,
    control: Control,
    confirmations: Confirmations,
    supervision: Supervision,
    refusals: Refusals,
    foreign_bindings: ForeignBindings,
    takeover: Takeover,
    /// Whether the current cycle runs to its end, although it advances phase by phase so that it can be stopped.
    finishes_cycle: bool,
    /// Predicted binds that were not sent, by pod UID.
    predicted_binds: BTreeMap<Uid, EffectId>,
    agreement: AgreementTracker,
    /// Effects from the core that have not been processed yet.
    effects: VecDeque<Effect>,
    /// Effects to execute against the cluster.
    cluster_effects: VecDeque<Effect>,
    /// Captures the scheduler's inputs for the flight recorder, if enabled.
    capture: Option<Box<dyn InputSink>>,
    /// Set from the initial lists on, if inputs are captured.
    outages: Option<OutageReporter>,
    now: Time,
    /// Number of effects withheld in observe mode.
    n_withheld: u64,
    /// The most recent withheld writes, if their retention is enabled.
    withheld: Option<VecDeque<Effect>>,
    heartbeat: Heartbeat,
    allows_extenders: bool,
}

impl Engine {
    /// Creates an engine whose scheduler watches the given kinds. It runs, and is not armed.
    ///
    /// # Errors
    /// Returns an error if a scheduler cannot be created from the profiles.
    pub fn new(
        profiles: Vec<Framework>,
        verifier_profiles: Vec<Framework>,
        options: SchedulerOptions,
        kinds: &[Kind],
    ) -> Result<Self, SchedulerError> {
        let verifier_options = SchedulerOptions { is_tracing: false, ..options.clone() };
        let mut scheduler = Scheduler::new(profiles, options)?;
        scheduler.handle(Time::ZERO, Input::Command(Command::Observe));

        Ok(Self {
            scheduler,
            verifier: Scheduler::new(verifier_profiles, verifier_options)?,
            analyzer: Analyzer::default(),
            informers: Informers::new(kinds),
            control: Control::default(),
            confirmations: Confirmations::default(),
            supervision: Supervision::default(),
            refusals: Refusals::default(),
            foreign_bindings: ForeignBindings::default(),
            takeover: Takeover::default(),
            finishes_cycle: false,
            predicted_binds: BTreeMap::new(),
            agreement: AgreementTracker::default(),
            effects: VecDeque::new(),
            cluster_effects: VecDeque::new(),
            capture: None,
            outages: None,
            now: Time::ZERO,
            n_withheld: 0,
            withheld: None,
            heartbeat: Heartbeat::default(),
            allows_extenders: false,
        })
    }

    /// Sets the heartbeat of the thread that runs the engine.
    #[must_use]
    pub fn with_heartbeat(mut self, heartbeat: Heartbeat) -> Self {
        self.heartbeat = heartbeat;
        self
    }

    /// Sets whether predictions call extenders. They never call the bind verb.
    #[must_use]
    pub fn with_extenders_allowed(self, allows_extenders: bool) -> Self {
        Self { allows_extenders, ..self }
    }

    /// Returns whether predictions call extenders.
    pub const fn allows_extenders(&self) -> bool {
        self.allows_extenders
    }

    /// Returns whether a call is treated as a write, which is sent only while the engine is armed. An extender can
    /// modify the cluster in any call.
    pub fn requires_arming(&self, call: &ExtenderCall) -> bool {
        call.verb == ExtenderVerb::Bind || !self.allows_extenders
    }

    /// Returns the heartbeat of the thread that runs the engine.
    pub fn heartbeat(&self) -> &Heartbeat {
        &self.heartbeat
    }

    /// Returns the scheduler.
    pub fn scheduler(&self) -> &Scheduler {
        &self.scheduler
    }

    /// Returns a scheduler with the cluster's actual state, which contains no predictions.
    pub fn verifier(&self) -> &Scheduler {
        &self.verifier
    }

    /// Returns the scheduler mutably, for draining its reported problems.
    pub fn scheduler_mut(&mut self) -> &mut Scheduler {
        &mut self.scheduler
    }

    /// Returns the informers and their state.
    pub fn informers(&self) -> &Informers {
        &self.informers
    }

    /// Returns the predictions and their outcomes.
    pub fn agreement(&self) -> &AgreementTracker {
        &self.agreement
    }

    /// Sets the settings that systematic differences from the cluster's scheduler are tested against.
    #[must_use]
    pub fn with_alternatives(mut self, alternatives: Vec<Alternative>) -> Self {
        self.analyzer.set_alternatives(alternatives);
        self
    }

    /// Returns the alternative that matches the cluster's decisions clearly better than the current settings, if any.
    pub fn best_match(&self) -> Option<BestMatch> {
        self.analyzer.best_match()
    }

    /// Returns whether the scheduler is armed, is paused and requires confirmation.
    pub const fn control(&self) -> &Control {
        &self.control
    }

    /// Returns how far the scheduler runs without another command.
    pub const fn pace(&self) -> Pace {
        self.supervision.pace()
    }

    /// Pauses or resumes scheduling.
    pub fn set_pace(&mut self, pace: Pace) {
        self.control.is_paused = pace == Pace::Paused;
        self.supervision.set_pace(pace, &self.scheduler);
    }

    /// Sets the conditions at which the scheduler pauses.
    #[must_use]
    pub fn with_stop_conditions(mut self, conditions: impl StopConditions + 'static) -> Self {
        self.supervision.set_conditions(Box::new(conditions));
        self
    }

    /// Returns whether writes wait because the scheduler is at a breakpoint.
    pub fn has_deferred_writes(&self) -> bool {
        self.supervision.defers_writes && self.control.is_armed() && !self.cluster_effects.is_empty()
    }

    /// Returns the number of effects withheld in observe mode.
    pub fn n_withheld(&self) -> u64 {
        self.n_withheld
    }

    /// Starts retaining withheld writes for [`Engine::take_withheld`].
    pub fn retain_withheld(&mut self) {
        self.withheld.get_or_insert_default();
    }

    /// Takes the writes withheld since the last call.
    pub fn take_withheld(&mut self) -> impl Iterator<Item = Effect> + use<> {
        self.withheld.as_mut().map(std::mem::take).unwrap_or_default().into_iter()
    }

    /// Returns the plan that awaits confirmation. No cycle advances until it is resolved.
    pub fn proposal(&self) -> Option<&Proposal> {
        self.confirmations.proposal()
    }

    /// Takes the proposals that were resolved since the last call.
    pub fn take_resolved(&mut self) -> Vec<(Arc<Plan>, Resolution)> {
        self.confirmations.take_resolved()
    }

    /// Returns whether an effect belongs to a plan that the operator has accepted.
    pub fn is_confirmed(&self, effect: &EffectKind) -> bool {
        self.confirmations.has_accepted(effect)
    }

    /// Returns the time of the last input.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the recent bindings by other components, oldest first. Arming forgets them.
    pub fn foreign_bindings(&self) -> &VecDeque<ForeignBinding> {
        self.foreign_bindings.recent()
    }

    /// Returns the tally for the requests of an effect, if it is a Binding.
    pub fn request_tally(&self, id: EffectId) -> Option<RequestTally> {
        self.foreign_bindings.tally(id)
    }

    /// Returns the `resourceVersion` that the first write of an eviction must have as a precondition, if any. The previous
    /// leader can have protected the victim in a version that the watch has not delivered.
    pub fn eviction_precondition(&self, effect: &EffectKind) -> Option<Str> {
        let EffectKind::PatchPodStatus { pod, condition: Some(condition), .. } = effect else { return None };
        let victim = self.informers.objects().pods.get(pod)?;

        let is_needed = self.takeover.is_watch_behind() && condition.type_ == "DisruptionTarget";
        is_needed.then(|| Str::from(&*victim.metadata.resource_version))
    }

    /// Returns the pods that an operator has protected from preemption.
    pub fn protected_pods(&self) -> Vec<ProtectedPod> {
        self.refusals.protected_pods(&self.scheduler)
    }

    /// Sets what earlier leaders have left. Call it just before this scheduler starts to lead.
    pub fn inherit(&mut self, mut backlog: Backlog, now: Time) {
        let mut held = std::mem::take(&mut backlog.held);
        held.retain(|pod| self.is_ours(pod));
        self.refusals.inherit(held);

        let has_seen_holder =
            matches!(&self.control.leadership, Leadership::Waiting { holder } if !holder.is_empty());
        let has_predecessor = has_seen_holder || !self.foreign_bindings().is_empty();
        self.takeover = Takeover::new(backlog, has_predecessor, now);
    }

    /// Changes the leadership, which starts or stops writing.
    pub fn set_leadership(&mut self, leadership: Leadership, now: Time) {
        if leadership.allows_writes() && !self.control.is_armed() {
            self.foreign_bindings.take_over();
            self.supervision.defers_writes = false;
        }

        self.control.leadership = leadership;
        self.update_observing(now);
    }

    /// Starts or ends an observed period if arming has changed. That waits for the initial lists, with which every
    /// recording starts.
    fn update_observing(&mut self, now: Time) {
        match (self.control.is_armed(), self.scheduler.observed_periods().is_observing()) {
            (true, true) if self.informers.has_started() => {
                self.predicted_binds.clear();

                let commands = self.refusals.take_over(&self.scheduler, now);
                self.input(Input::Command(Command::Operate), now);
                self.execute(commands);
            }
            (false, false) => {
                self.now = self.now.max(now);
                self.handle(Input::Command(Command::Observe));
                self.resolve(Resolution::Withdrawn, now);
                self.proceed();
            }
            _ => {}
        }
    }

    /// Returns when the scheduler next needs [`Input::Timeout`].
    pub fn next_timeout(&self) -> Option<Time> {
        let heartbeat = self.outages.as_ref().map(OutageReporter::next_heartbeat);
        self.scheduler.poll_timeout().into_iter().chain(heartbeat).min()
    }

    /// Sets whether new decisions require confirmation. A plan that is already waiting keeps waiting.
    pub fn set_confirming(&mut self, is_confirming: bool) {
        self.control.is_confirming = is_confirming;
        let is_blocked = self.scheduler.is_in_cycle() && !self.scheduler.can_schedule();
        if self.control.asks() && is_blocked && self.proposal().is_none() {
            // The cycle would otherwise run to its end as soon as the response arrives.
            self.handle(Input::Command(Command::NextPhase));
            self.finishes_cycle = true;
            self.proceed();
        }
    }

    /// Carries out the proposal with this number if it still holds. Returns `false` if it is no longer waiting.
    pub fn accept(&mut self, number: u64, now: Time) -> bool {
        // The check must see the same time as the cycle that follows it.
        self.input(Input::Timeout, now);
        let Some(resolution) = self.confirmations.judge(number, &self.scheduler, &self.informers) else {
            return false;
        };

        self.resolve(resolution, now);
        true
    }

    /// Refuses the proposal with this number. Returns `false` if it is no longer waiting.
    pub fn refuse(&mut self, number: u64, refusal: &Refusal, operator: &str, now: Time) -> bool {
        let Some(plan) = self.proposal().filter(|it| it.number == number).map(|it| Arc::clone(&it.plan))
        else {
            return false;
        };
        let commands =
            self.refusals.start(&self.scheduler, &plan, refusal, &format!("{operator} declined"), now);

        self.resolve(Resolution::Declined, now);
        self.execute(commands);
        if refusal.holds_pods_of(&plan) {
            return true;
        }
        self.activate(&plan);

        // The next cycle is stepped, or a scheduler that runs would answer the refusal with another eviction.
        if (*refusal != Refusal::Decline || !self.control.is_paused)
            && let Some((_, uid)) = plan.pods.first()
        {
            self.input(Input::Command(Command::Pop(uid.clone())), now);
            if self.scheduler.is_in_cycle() {
                self.supervision.cycle = Some(PausedCycle::of(&self.scheduler));
                self.input(Input::Command(Command::ScheduleOne), now);
            }
        }
        true
    }

    /// Ends the hold or the protection of a pod, and the protections that keep it from preempting. Returns the pods that
    /// are no longer protected, or `None` if there was nothing to release.
    pub fn release(&mut self, key: &NamespacedName, now: Time) -> Option<Vec<NamespacedName>> {
        let commands = self.refusals.release(&self.scheduler, key, now);
        if commands.is_empty() {
            return None;
        }

        let mut protected: Vec<_> = protection::protected_pods(&self.scheduler).map(|(pod, _)| pod).collect();
        protected.retain(|pod| commands.contains(&Command::Unprotect(pod.uid().clone())));
        let released = protected.iter().map(|pod| pod.key()).collect();

        self.now = self.now.max(now);
        self.supervision.defers_writes = false;
        self.execute(commands);
        Some(released)
    }

    /// Ends the open proposal, if there is one, because the operator has left. The paused cycle opens no other.
    pub fn abandon_proposal(&mut self, operator: &str, now: Time) {
        if let Some(cycle) = &mut self.supervision.cycle {
            cycle.is_abandoned = true;
        }

        let eviction = self.proposal().map(|it| Arc::clone(&it.plan)).filter(|plan| plan.n_evictions() > 0);
        let who = format!("{operator} did not confirm");
        let commands =
            eviction.map(|plan| self.refusals.start(&self.scheduler, &plan, &Refusal::Hold, &who, now));

        self.resolve(Resolution::Unanswered, now);
        self.execute(commands.unwrap_or_default());
    }

    /// Emits the writes without which the next leader would make evictions that were declined or never confirmed: the
    /// missing conditions of held and protected pods, and a hold for the open proposal. Returns the pod of that new hold.
    pub fn prepare_handover(&mut self, operator: &str, now: Time) -> Option<NamespacedName> {
        if !self.control.is_armed() {
            return None;
        }

        self.now = self.now.max(now);
        self.execute(self.refusals.unreported(&self.scheduler));

        let eviction = self.proposal().filter(|proposal| proposal.plan.n_evictions() > 0);
        let pod = eviction.and_then(|proposal| proposal.plan.pods.first()).map(|(pod, _)| pod.clone());
        if pod.is_some() {
            self.abandon_proposal(operator, now);
        }

        self.supervision.defers_writes = false;
        pod
    }

    /// Ends the cycle in progress without a decision or a hold. Returns `false` if there is none that can still be ended.
    pub fn abort_cycle(&mut self, now: Time) -> bool {
        let is_open =
            |scheduler: &Scheduler| scheduler.is_in_cycle() || scheduler.has_stepped_binding_cycle();
        let was_open = is_open(&self.scheduler);

        if self.proposal().is_some() {
            self.resolve(Resolution::Unanswered, now);
        } else {
            let message = "the scheduling cycle was aborted by the operator".to_owned();
            self.input(Input::Command(Command::Abort { message }), now);
        }

        let has_ended = was_open && !is_open(&self.scheduler);
        self.supervision.defers_writes &= !has_ended;
        has_ended
    }

    /// Periodically writes the conditions of held and protected pods again if that has failed. Call it while writes can
    /// be sent.
    pub fn retry_holds(&mut self, now: Time) {
        if self.has_deferred_writes() {
            return;
        }

        self.now = self.now.max(now);
        let commands = self.refusals.retry(&self.scheduler, now);
        self.execute(commands);
    }

    fn execute(&mut self, commands: Vec<Command>) {
        for command in commands {
            self.input(Input::Command(command), self.now);
        }
    }

    /// Ends the open proposal, if there is one.
    fn resolve(&mut self, resolution: Resolution, now: Time) {
        let Some((plan, withheld)) = self.confirmations.close() else { return };
        self.now = self.now.max(now);
        self.supervision.defers_writes &= !matches!(resolution, Resolution::Accepted | Resolution::Declined);

        self.settle(plan, withheld, resolution);
        self.proceed();
    }

    /// Finishes the cycle of a plan in the way that `resolution` says.
    fn settle(&mut self, plan: Arc<Plan>, withheld: Input, resolution: Resolution) {
        match &resolution {
            Resolution::Accepted => self.carry_out(&plan, withheld),
            Resolution::Declined => self.abort("the scheduling decision was rejected by the operator"),
            Resolution::Unanswered => self.abort("the scheduling decision was not confirmed"),
            Resolution::Withdrawn => self.abort(WriteDenied::Disarmed),
            Resolution::Outdated(reason) => self.reschedule(&plan, reason),
        }

        self.confirmations.record(plan, resolution);
    }

    /// Finishes the cycle at once, even if it was stepped, because its plan is known to hold only now.
    fn carry_out(&mut self, plan: &Plan, withheld: Input) {
        if plan.is_partial {
            self.finishes_cycle = true;
            return self.advance(withheld);
        }

        self.supervision.cycle = None;
        if !matches!(withheld, Input::Command(_)) {
            self.advance(withheld);
        }
        if self.scheduler.is_in_cycle() || self.scheduler.has_stepped_binding_cycle() {
            self.handle(Input::Command(Command::ScheduleOne));
        }
    }

    /// Ends the cycle of a plan that no longer holds, and queues its pods again.
    fn reschedule(&mut self, plan: &Plan, reason: &Outdated) {
        self.abort(format_args!("the scheduling decision no longer holds: {reason}"));

        // A new cycle would make the same plan, ahead of all other pods.
        if !matches!(reason, Outdated::EvictionsNotEnough | Outdated::StaleView(_)) {
            self.activate(plan);
        }
    }

    fn activate(&mut self, plan: &Plan) {
        let pods = plan.pods.iter().filter_map(|(key, _)| self.scheduler.objects().pods.get(key));
        self.handle(Input::Command(Command::Activate(pods.cloned().collect())));
    }

    fn abort(&mut self, message: impl std::fmt::Display) {
        self.handle(Input::Command(Command::Abort { message: message.to_string() }));
    }

    /// Handles a report from an informer.
    pub fn report(&mut self, kind: Kind, report: Report, now: Time) {
        let is_watched = self.informers.has_started()
            && matches!(report, Report::Applied(_) | Report::Deleted(_) | Report::Finished(_));
        let delivery = if is_watched { Delivery::Watch } else { Delivery::List };
        let outage = self.informers.outage();
        for input in self.informers.handle(kind, report, now) {
            // One report can have all objects of a large cluster.
            self.heartbeat.beat();
            self.observe(&input, delivery, now);
            self.analyzer.record(&input, delivery, &self.verifier, now);
            self.verifier.handle(now, input.clone());

            let commands = self.refusals.follow(&self.scheduler, &input, now);
            self.input(input, now);
            self.execute(commands);
        }

        if self.capture.is_some() && self.informers.has_started() {
            self.outages.get_or_insert(OutageReporter::new(now));
        }
        if self.informers.outage() != outage {
            self.input(Input::Timeout, now);
        }

        self.update_observing(now);
        if let Some(Err(reason)) = self.proposal().map(|proposal| proposal.plan.check_pods(&self.scheduler)) {
            self.resolve(Resolution::Outdated(reason), now);
        }
        while self.verifier.poll_effect().is_some() {}
        self.analyze_disagreements(now);
    }

    /// Adds a fact to the history, unless that still waits for the initial lists.
    pub fn record_fact(&mut self, fact: Fact, now: Time) {
        if self.informers.has_started() {
            self.input(fact.into(), now);
        }
    }

    /// Analyzes the disagreements whose wait for subsequent watch events has ended, or as many as fit in a short time.
    pub fn analyze_disagreements(&mut self, now: Time) {
        self.analyzer.analyze_due(now, &mut self.agreement);
    }

    /// Returns when [`Engine::analyze_disagreements`] next has work to do.
    pub fn next_analysis_at(&self) -> Option<Time> {
        self.analyzer.next_due()
    }

    /// Handles the result of an effect, or a command.
    pub fn input(&mut self, input: Input, now: Time) {
        self.now = self.now.max(now);
        if let Some(reporter) = &mut self.outages {
            for outage in reporter.before(&input, self.informers.outage(), self.now) {
                self.admit(Fact::Outage(outage).into());
            }
        }

        if let Input::EffectDone { id, result } = &input {
            self.foreign_bindings.record_result(*id, result.is_ok());
        }

        let changes_plan = matches!(input, Input::Command(Command::SelectNode { .. }));
        self.admit(input);
        // A cycle that waits for a response cannot be changed, so the withheld input is a step, which can be dropped.
        if changes_plan
            && let Some((_, step)) = self.confirmations.close()
            && let Some(plan) = Plan::preview(&self.scheduler, &step)
        {
            self.confirmations.propose(plan, step, &self.scheduler, self.now);
        }
        self.proceed();
    }

    /// Passes an input to the scheduler, unless it commits to a plan that requires confirmation, no longer holds or hits
    /// a breakpoint.
    fn admit(&mut self, input: Input) {
        let is_supervised = self.control.is_confirming || self.supervision.cycle.is_some();
        if !self.control.is_armed() || !(is_supervised || self.supervision.has_conditions()) {
            return self.handle(input);
        }

        // A plan is visible only one phase ahead.
        let is_finishing = matches!(input, Input::Command(Command::ScheduleOne));
        let next = if is_finishing { Input::Command(Command::NextPhase) } else { input.clone() };
        let is_response = !matches!(next, Input::Command(_));
        if (is_supervised || is_response || Plan::may_write_next(&self.scheduler))
            && let Some(plan) = Plan::preview(&self.scheduler, &next)
        {
            return self.admit_plan(plan, next, is_finishing);
        }

        if is_finishing && (self.scheduler.is_in_cycle() || !self.scheduler.has_stepped_binding_cycle()) {
            self.finishes_cycle = true;
            self.handle(next);
        } else {
            self.handle(input);
        }
    }

    /// Proposes, drops or carries out the plan that `step` commits to.
    fn admit_plan(&mut self, plan: Plan, step: Input, is_finishing: bool) {
        let evicts = plan.n_evictions() > 0;
        let has_stopped = self.stop_before_writes(&plan, &step);
        // The operator's next step repeats a command, but a response can only wait in a proposal.
        if self.control.is_confirming || has_stopped && !matches!(step, Input::Command(_)) {
            return self.confirmations.propose(plan, step, &self.scheduler, self.now);
        }

        if let Some(cycle) = &mut self.supervision.cycle {
            if has_stopped && !evicts {
                return;
            }
            if let Err(reason) = cycle.check(&plan, &step, &self.scheduler, &self.informers) {
                return self.settle(Arc::new(plan), step, Resolution::Outdated(reason));
            }
            if evicts && (has_stopped || !cycle.is_abandoned) {
                return self.confirmations.propose(plan, step, &self.scheduler, self.now);
            }
        }

        // Evictions cannot be checked again once some of them have started. A breakpoint can be at any later phase.
        let may_stop_later = self.supervision.has_conditions() && Plan::has_next_phase(&self.scheduler);
        if evicts || is_finishing && !may_stop_later {
            self.carry_out(&plan, step);
        } else {
            self.finishes_cycle |= is_finishing;
            self.advance(step);
        }
    }

    /// Pauses if `step` would hit a breakpoint and start the writes of a plan. Returns whether it has.
    fn stop_before_writes(&mut self, plan: &Plan, step: &Input) -> bool {
        if self.supervision.has_conditions()
            && let Some(ahead) = plan.after_first_write(&self.scheduler, step)
            && let Some(stop) = self.supervision.check_ahead(&self.scheduler, &ahead)
        {
            self.stop(&stop);
            return true;
        }
        false
    }

    fn stop(&mut self, description: &str) {
        self.set_pace(Pace::Paused);
        self.finishes_cycle = false;
        self.mark(MarkKind::Marker, description, None);
    }

    /// Dispatches the effects. If the current cycle is to run to its end, advances it until it ends, blocks or requires
    /// confirmation.
    fn proceed(&mut self) {
        loop {
            self.dispatch_effects();

            let is_in_cycle = self.scheduler.is_in_cycle();
            let is_open = is_in_cycle || self.scheduler.has_stepped_binding_cycle();
            self.finishes_cycle &= is_open && self.proposal().is_none();
            if !self.finishes_cycle || is_in_cycle && !self.scheduler.can_schedule() {
                return;
            }

            self.heartbeat.beat();
            self.admit(Input::Command(Command::ScheduleOne));
        }
    }

    /// Sets what the configuration approximates or omits. The informers add what they know about the cluster.
    #[must_use]
    pub fn with_inventory(mut self, inventory: Inventory) -> Self {
        self.informers.set_base_inventory(inventory);
        self
    }

    /// Adds a mark at the current position to the captured inputs.
    pub fn mark(&mut self, kind: MarkKind, text: &str, view: Option<Box<SavedView>>) {
        if let Some(capture) = &mut self.capture {
            capture.mark(Mark { view, ..Mark::new(self.now, kind, text) }, &self.scheduler);
        }
    }

    fn handle(&mut self, input: Input) {
        let is_step = matches!(&input, Input::Command(command) if command.is_step());
        self.handle_supervised(input, is_step);
    }

    /// Handles the step or the response with which a plan continues.
    fn advance(&mut self, step: Input) {
        self.handle_supervised(step, true);
    }

    /// Passes an input to the scheduler, and pauses if the operator has asked for that. No input takes another path.
    fn handle_supervised(&mut self, input: Input, is_step: bool) {
        let is_watched = self.supervision.begin(&self.scheduler, is_step);
        let event = if is_watched { event_of(&input) } else { None };
        let n_outcomes = self.scheduler.n_outcomes();

        let mut capture = self.capture.as_deref_mut();
        self.effects.extend(handle_input(&mut self.scheduler, self.now, input, capture.as_mut_slice()));

        if is_watched && let Some(stop) = self.supervision.check(&self.scheduler, event) {
            self.stop(&stop);
            self.supervision.defers_writes = true;
        }

        // The outcome of a Binding arrives only after many further cycles could have run.
        let is_binding = || self.control.is_armed() && self.effects.iter().any(|it| it.kind.is_binding());
        if self.pace() == Pace::ToOutcome && (self.scheduler.n_outcomes() > n_outcomes || is_binding()) {
            self.set_pace(Pace::Paused);
        }
    }

    /// Sets the sink that receives every input of the scheduler.
    #[must_use]
    pub fn with_capture(mut self, capture: impl InputSink + 'static) -> Self {
        self.capture = Some(Box::new(capture));
        self
    }

    /// Returns whether the scheduler has work that needs no step by the operator.
    pub fn can_run(&self) -> bool {
        !self.control.is_paused && self.can_step()
    }

    /// Returns whether pods cannot be scheduled, here or elsewhere, until the operator acts. Held pods do not count.
    pub fn waits_for_operator(&self) -> bool {
        let Control { leadership, is_paused, is_confirming } = &self.control;
        if *leadership == Leadership::Vacant {
            // A standby that delays its caches cannot rule it out.
            return *is_paused && (self.scheduler.n_unscheduled() > 0 || !self.informers.has_started());
        }

        let is_supervised = self.control.is_armed() && (*is_paused || *is_confirming);
        self.proposal().is_some() || self.has_deferred_writes() || is_supervised && self.can_step()
    }

    fn can_step(&self) -> bool {
        let can_schedule = self.informers.can_evaluate() && self.scheduler.can_schedule();
        self.proposal().is_none() && (can_schedule || self.scheduler.has_stepped_binding_cycle())
    }

    /// Runs one scheduling cycle or one phase, or starts the cycle of a pod. Returns `false` if there is nothing to do.
    pub fn step(&mut self, command: Command, now: Time) -> bool {
        let had_deferred_writes = self.has_deferred_writes();
        self.supervision.defers_writes = false;

        // A pod can be popped from any queue.
        let can_pop = self.informers.can_evaluate() && self.proposal().is_none();
        if !(self.can_step() || can_pop && matches!(command, Command::Pop(_))) {
            return had_deferred_writes;
        }
        self.confirmations.forget_finished(&self.scheduler);
        self.supervision.track_cycle(&self.scheduler);

        let n_before = self.scheduler.counts().failed;
        self.input(Input::Command(command), now);
        if !self.control.is_armed() && self.scheduler.counts().failed > n_before {
            self.predict_failure();
        }
        true
    }

    /// Takes the effects to execute against the cluster, in order.
    pub fn take_cluster_effects(&mut self) -> impl Iterator<Item = Effect> + use<> {
        self.withdraw_evictions_of_protected_pods();

        // The operator's own refusal does not wait at a breakpoint, where the session can be killed.
        let is_deferring = self.has_deferred_writes();
        let effects = std::mem::take(&mut self.cluster_effects).into_iter();
        let (due, deferred): (VecDeque<_>, _) =
            effects.partition(|it| !is_deferring || protection::is_written_by(&it.kind));

        self.cluster_effects = deferred;
        due.into_iter()
    }

    /// Fails the unsent writes of an eviction that was accepted for one preemptor, if the operator has since declined to
    /// evict that victim for another.
    fn withdraw_evictions_of_protected_pods(&mut self) {
        let is_withdrawn = |scheduler: &Scheduler, effect: &Effect| match &effect.kind {
            EffectKind::DeletePod { uid, .. } => protection::is_protected(scheduler, uid),
            EffectKind::PatchPodStatus { uid, condition: Some(condition), .. } => {
                condition.type_ == "DisruptionTarget" && protection::is_protected(scheduler, uid)
            }
            _ => false,
        };

        while let Some(index) = self.cluster_effects.iter().position(|it| is_withdrawn(&self.scheduler, it))
            && let Some(Effect { id, .. }) = self.cluster_effects.remove(index)
        {
            let message = "the operator has protected the pod".to_owned();
            let result = Err(ApiFailure { reason: ApiFailureReason::Other, message });
            self.input(Input::EffectDone { id, result }, self.now);
        }
    }

    fn predict_failure(&mut self) {
        // A headless session has summaries, but no traces.
        let Some(cycle) = self.scheduler.history().back() else { return };
        if let CycleOutcome::Unschedulable { message, .. } | CycleOutcome::Error { message, .. } =
            &cycle.outcome
            && let Some(pod) = self.informers.objects().pods.get(&cycle.pod)
        {
            self.agreement.predict(pod, Decision::Unschedulable(message.as_str().into()), self.now);
        }
    }

    /// Removes the prediction of a deleted pod, and fails its bind.
    fn forget(&mut self, uid: &Uid, now: Time) {
        self.agreement.forget(uid);
        self.foreign_bindings.forget(uid);
        let deleted =
            ApiFailure { reason: ApiFailureReason::NotFound, message: "the pod is gone".to_owned() };
        self.complete_predicted_bind(uid, Err(deleted), now);
    }

    /// Compares a watch event with the predictions. Must run before the verifier receives the event.
    fn observe(&mut self, input: &Input, delivery: Delivery, now: Time) {
        let (old, new) = match input {
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } => (Some(old), new),
            Input::Added(Object::Pod(new)) => (None, new),
            Input::Deleted(Object::Pod(pod)) => return self.forget(pod.uid(), now),
            _ => return,
        };

        self.takeover.observe(new);

        // A relist reports a pod that was replaced under the same name as an update.
        if let Some(old) = old
            && old.uid() != new.uid()
        {
            self.forget(old.uid(), now);
        }

        if new.is_assigned() && old.is_some_and(|old| old.uid() == new.uid() && !old.is_assigned()) {
            // A list does not show who was the leader at the time.
            let is_explained = delivery == Delivery::List
                || self.takeover.explains_binding(new, now)
                || self.may_be_bound_by_plugin(new);
            if self.is_ours(new) && !is_explained {
                self.foreign_bindings.observe(new, now);
            } else {
                self.foreign_bindings.forget(new.uid());
            }
        }

        if self.control.is_armed() || !self.informers.can_evaluate() {
            return;
        }

        // A pod that is first seen with a node or a failure was decided at an unknown time.
        if let Some(old) = old
            && self.is_ours(new)
            && let Some(theirs) = Decision::between(old, new)
        {
            let case = self.agreement.observe(new, theirs, now);
            self.analyzer.submit(case, old, &mut self.verifier);
        }

        if new.is_assigned() {
            self.complete_predicted_bind(new.uid(), Ok(()), now);
        }
    }

    /// Returns whether an out-of-tree Bind plugin can have bound a pod, with a client of its own.
    fn may_be_bound_by_plugin(&self, pod: &Pod) -> bool {
        let mut binders = self.scheduler.profiles().flat_map(|profile| &profile.plugins.bind);
        self.control.is_armed()
            && binders.any(|plugin| !is_in_tree(plugin.name()))
            && self.scheduler.assumed_pod(pod).is_some_and(|it| it.spec.node_name == pod.spec.node_name)
    }

    /// Completes a predicted bind after the cluster has bound or deleted the pod.
    fn complete_predicted_bind(&mut self, uid: &Uid, result: Result<(), ApiFailure>, now: Time) {
        if let Some(id) = self.predicted_binds.remove(uid) {
            self.input(Input::EffectDone { id, result }, now);
        }
    }

    fn is_ours(&self, pod: &Pod) -> bool {
        self.scheduler.profiles().any(|profile| profile.profile_name == pod.spec.scheduler_name)
    }

    fn dispatch_effects(&mut self) {
        while let Some(effect) = self.effects.pop_front() {
            if self.control.is_armed() {
                if let Some(event) = self.preempted_event(&effect) {
                    self.handle(Fact::Preempted(event).into());
                }
                self.foreign_bindings.record_effect(&effect);
                self.cluster_effects.push_back(effect);
            } else {
                self.withhold(effect);
            }
        }
    }

    /// Returns the `Preempted` Event that an effect writes, if any. It is taken from the effect because a scheduler's
    /// RBAC role does not allow it to watch Events.
    fn preempted_event(&self, effect: &Effect) -> Option<PreemptedEvent> {
        let EffectKind::Event(event) = &effect.kind else { return None };
        if event.reason != "Preempted" {
            return None;
        }

        PreemptedEvent::parse(self.informers.objects().pods.get(&event.regarding)?, &event.note)
    }

    fn withhold(&mut self, effect: Effect) {
        if let EffectKind::CallExtender(call) = &effect.kind {
            if self.requires_arming(call) {
                self.handle(Input::ExtenderResponded { id: effect.id, answer: ExtenderResponse::Omitted });
            } else {
                self.cluster_effects.push_back(effect);
            }
            return;
        }

        self.n_withheld += 1;
        if let Some(withheld) = &mut self.withheld {
            if withheld.len() == MAX_WITHHELD {
                withheld.pop_front();
            }
            withheld.push_back(effect.clone());
        }

        match (&effect.kind, effect.predicted_result()) {
            (EffectKind::Bind { pod, uid, node }, _) => {
                if let Some(pod) = self.informers.objects().pods.get(pod) {
                    self.agreement.predict(pod, Decision::Node(node.clone()), self.now);
                }
                self.predicted_binds.insert(uid.clone(), effect.id);
            }
            (_, Some(result)) => self.handle(result),
            (_, None) => {}
        }
    }
}

/// Returns the watch event of an input, if it has one.
pub fn event_of(input: &Input) -> Option<WatchEvent> {
    match input {
        Input::Added(object) => Some(WatchEvent::Added(object.clone())),
        Input::Updated { old, new } => Some(WatchEvent::Modified { old: old.clone(), new: new.clone() }),
        Input::Deleted(object) => Some(WatchEvent::Deleted(object.clone())),
        _ => None,
    }
}
