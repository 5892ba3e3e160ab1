//! Replays a recording phase by phase, and judges every attempt that the console could show.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_analysis::traces::DecisionMode;
use schedscope_api::{NamespacedName, Time};
use schedscope_recording::{Record, RecordingReader};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::pod_stages::PodStage;
use schedscope_scheduler::queue::QueueName;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;
use schedscope_session::SessionView;
use schedscope_tui::CycleLines;
use schedscope_tui::panes::cycle::rows::CycleRows;

use super::facts::{AttemptId, Witness};
use super::findings::Findings;
use super::reports;
use super::rows::Shown;
use crate::conformance::runs::registry;

/// A command of plain mode can cover any number of inputs.
const INPUTS_PER_COMMAND: usize = 7;

struct Replay<'a> {
    name: &'a str,
    scheduler: Scheduler,
    witness: Arc<Witness>,
    /// The rows with which each attempt was last judged.
    judged: BTreeMap<AttemptId, CycleRows>,
    lanes: BTreeMap<NamespacedName, PodStage>,
    findings: &'a mut Findings,
}

/// Checks properties 1 to 7 on a recording.
pub fn judge(name: &str, recording: &[u8], findings: &mut Findings) {
    let mut reader = RecordingReader::new(recording).unwrap();
    let mut scheduler = reader.header().scheduler(&registry(&Calls::default()), true).unwrap();
    let witness = Arc::new(Witness::default());
    scheduler.observe(witness.clone());

    let records = std::iter::from_fn(|| reader.next_entry().unwrap());
    let inputs = records.filter_map(|entry| match entry.record {
        Record::Input { at, input, .. } => Some((at, *input)),
        _ => None,
    });

    let mut replay =
        Replay { name, scheduler, witness, judged: BTreeMap::new(), lanes: BTreeMap::new(), findings };
    let mut plain = CycleLines::default();
    let mut print =
        |scheduler: &Scheduler| plain.update(&SessionView::new(name.into(), Arc::new(scheduler.view())));
    let mut printed = print(&replay.scheduler);
    for (index, (at, input)) in inputs.enumerate() {
        replay.step_through(at, input);
        if index % INPUTS_PER_COMMAND == 0 {
            printed.extend(print(&replay.scheduler));
        }
    }
    printed.extend(print(&replay.scheduler));

    let facts = replay.witness.facts();
    replay.findings.n_attempts += facts.attempts.len();
    reports::judge_plain(name, &printed, &facts, replay.findings);
    reports::judge_markdown(name, recording, &facts, replay.findings);
}

impl Replay<'_> {
    /// Handles an input. One that finishes a cycle is split into phases, as far as that changes nothing else.
    fn step_through(&mut self, at: Time, input: Input) {
        if input == Input::Command(Command::ScheduleOne) && self.scheduler.is_in_cycle() {
            while self.can_split() {
                self.handle(at, Input::Command(Command::NextPhase));
            }
            if !self.scheduler.is_in_cycle() {
                return;
            }
        }
        self.handle(at, input);
    }

    /// Returns whether the next phase can neither block nor begin a binding cycle, which would then be stepped too.
    fn can_split(&self) -> bool {
        let phase = self.scheduler.next_cycle_phase();
        let is_plain = !self.scheduler.has_extenders() && !self.scheduler.is_in_group_cycle();
        is_plain
            && phase.is_some_and(|phase| !matches!(phase, Phase::PostFilter | Phase::Select | Phase::Permit))
    }

    fn handle(&mut self, at: Time, input: Input) {
        let n_changes = self.scheduler.n_stage_changes();
        self.witness.facts().add_input(&input);
        self.scheduler.handle(at, input);
        while let Some(effect) = self.scheduler.poll_effect() {
            self.witness.facts().add_sent(effect);
        }
        let changes = self.scheduler.stage_changes_after(n_changes);
        self.lanes.extend(changes.map(|change| (change.pod.clone(), change.stage)));

        let view = self.scheduler.view();
        self.judge_attempts(&view);
        if !self.scheduler.is_in_cycle() {
            self.judge_lanes(&view);
        }
    }

    fn judge_attempts(&mut self, view: &View) {
        let facts = self.witness.facts();
        for trace in view.cycle.iter().chain(&view.other_cycles) {
            let id = (trace.number, trace.uid().clone());
            let rows = CycleRows::new(trace, DecisionMode::Applied);
            let is_new = self.judged.get(&id) != Some(&rows);

            let shown =
                Shown { rows: &rows, trace, attempt: &facts.attempts[&id], scheduler: &self.scheduler };
            for (property, text) in shown.violations(is_new) {
                let subject = format!("{}, cycle {}, {}", self.name, trace.number, trace.pod_key());
                self.findings.violation(property, &subject, text);
            }

            if is_new {
                rows.phases.iter().for_each(|row| self.findings.saw(row.phase, row.result));
                self.judged.insert(id, rows);
            }
        }
    }

    fn judge_lanes(&mut self, view: &View) {
        for (key, stage) in &self.lanes {
            let pod = view.pods.get(key);
            let queue = pod.and_then(|pod| self.scheduler.queue_entry(pod.uid())).map(|(_, queue)| queue);
            let is_waiting = view.waiting.iter().any(|row| row.pod.key() == *key);
            let binding = view.binding.iter().find(|row| row.pod.key() == *key);

            let is_true = match (stage, queue) {
                (PodStage::Queued(shown), _) => queue == Some::<QueueName>(*shown),
                (_, Some(_)) => false,
                // The binding cycle of a resize, which has neither Permit nor a Binding, is part of its attempt.
                (PodStage::Scheduling, None) => binding.is_some_and(|row| row.pod.is_assigned()),
                (PodStage::Permit, None) => {
                    is_waiting || binding.is_some_and(|row| row.phase == Phase::WaitOnPermit)
                }
                (PodStage::Binding, None) => binding.is_some(),
                // The watch can report the end of a pod before its binding cycle learns of it, or after.
                (PodStage::Bound(_) | PodStage::Removed, None) => {
                    pod.is_none_or(|pod| pod.is_assigned()) || !is_waiting && binding.is_none()
                }
            };
            if !is_true {
                let phase = binding.map(|row| row.phase);
                let text =
                    format!("lane in {stage:?}, queue {queue:?}, waiting {is_waiting}, binding {phase:?}");
                self.findings.violation(7, &format!("{}, {key}", self.name), text);
            }
        }
    }
}
