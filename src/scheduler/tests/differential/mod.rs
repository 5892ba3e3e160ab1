//! Runs [`Evaluation::Batch`] and [`Evaluation::PerNode`] in lockstep over random event streams, and compares every
//! verdict, score, effect and digest.

mod cluster;
mod coverage;
mod generator;
mod invariants;
mod profiles;

use std::sync::Arc;

use self::cluster::Cluster;
use self::coverage::Coverage;
use self::profiles::EvaluationCounts;
use crate::effect::Effect;
use crate::framework::Evaluation;
use crate::input::{Command, Input};
use crate::trace::CycleTrace;
use crate::{Scheduler, SchedulerOptions, TieBreak};
use schedscope_api::{Duration, Rng, Time};

/// Three schedulers that receive the same inputs.
#[derive(Clone)]
struct Lockstep {
    cluster: Cluster,
    reference: Scheduler,
    batch: Scheduler,
    /// Like `batch`, without traces and metrics, so that it skips the work that only they require.
    untraced: Scheduler,
    /// The meters of `reference` and `batch`.
    meters: [Arc<EvaluationCounts>; 2],
    now: Time,
    /// The effects that the cluster has not executed yet.
    in_flight: Vec<Effect>,
    /// The stream and the step, for the message of a failure.
    context: String,
}

impl Lockstep {
    fn new(seed: u64, n_nodes: usize) -> Self {
        let tie_break = if seed % 4 == 3 { TieBreak::ByName } else { TieBreak::Random };
        let options = |evaluation, is_tracing| SchedulerOptions {
            seed,
            tie_break,
            evaluation,
            is_tracing,
            ..SchedulerOptions::default()
        };
        let meters: [Arc<EvaluationCounts>; 2] = Default::default();
        Self {
            cluster: Cluster::new(seed, n_nodes),
            reference: profiles::scheduler(options(Evaluation::PerNode, true), Some(&meters[0])),
            batch: profiles::scheduler(options(Evaluation::Batch, true), Some(&meters[1])),
            untraced: profiles::scheduler(options(Evaluation::Batch, false), None),
            meters,
            now: Time::from_secs(100),
            in_flight: Vec::new(),
            context: String::new(),
        }
    }

    /// Changes the cluster, runs one scheduling cycle, and usually executes the effects.
    fn step(&mut self, coverage: &mut Coverage) {
        self.now = self.now.saturating_add(Duration::from_millis(100));
        (0..self.cluster.random.rng.below(4)).for_each(|_| self.cluster.change());
        if self.cluster.random.one_in(3) {
            self.cluster.add_pending_pod(true);
        }
        // A new pod usually goes first. Otherwise the queue would retry the same few pods, and resolve nominations early.
        let uid = (!self.cluster.random.one_in(4)).then(|| self.cluster.add_pending_pod(false));
        self.deliver();
        self.send(Input::Command(uid.map_or(Command::NextPhase, Command::Pop)));
        let has_nominations = self.reference.nominations().next().is_some();
        if self.cluster.random.one_in(5) {
            for _ in 0..self.cluster.random.rng.below(6) {
                self.send(Input::Command(Command::NextPhase));
                coverage.add_if(self.reference.is_in_cycle(), "change during a cycle");
                self.cluster.change();
                self.deliver();
            }
        }
        self.send(Input::Command(Command::ScheduleOne));
        if let Some(trace) = self.batch.newest_trace() {
            invariants::check_class(&trace.pod_info);
            coverage.add_cycle(trace);
            coverage.add_if(has_nominations && trace.filter.is_some(), "search with nominated pods");
        }
        // Until then the pods stay assumed, and the victims stay on their nodes.
        while !self.in_flight.is_empty() && !self.cluster.random.one_in(4) {
            for effect in std::mem::take(&mut self.in_flight) {
                coverage.add_if(self.cluster.execute(effect), "binding fails");
            }
            self.deliver();
        }
    }

    fn deliver(&mut self) {
        std::mem::take(&mut self.cluster.inputs).into_iter().for_each(|input| self.send(input));
    }

    /// Sends an input to all schedulers and compares what they do.
    fn send(&mut self, input: Input) {
        let (now, context, is_command) = (self.now, &self.context, matches!(input, Input::Command(_)));
        let handle = |scheduler: &mut Scheduler, input| {
            scheduler.handle(now, input);
            let effects: Vec<Effect> = std::iter::from_fn(|| scheduler.poll_effect()).collect();
            (effects, scheduler.take_internal_errors(), scheduler.counts())
        };
        let (batch, untraced) =
            (handle(&mut self.batch, input.clone()), handle(&mut self.untraced, input.clone()));
        let expected = handle(&mut self.reference, input);
        if is_command && let Some(expected) = self.reference.newest_trace() {
            compare_traces(self.batch.newest_trace().unwrap(), expected, context);
        }
        assert_eq!(batch, expected, "{context}");
        assert_eq!(untraced, expected, "{context}, without tracing");
        assert_eq!(self.meters[1].drain(), self.meters[0].drain(), "{context}");
        self.in_flight.extend(expected.0);
    }

    /// Runs the checks that read the whole cluster.
    fn compare_state(&self) {
        let expected = self.reference.digest_parts();
        assert_eq!(self.batch.digest_parts(), expected, "{}", self.context);
        assert_eq!(self.untraced.digest_parts(), expected, "{}, without tracing", self.context);
        invariants::check_snapshot(self.batch.snapshot());
    }
}

fn compare_traces(actual: &CycleTrace, expected: &CycleTrace, context: &str) {
    let context = format!("{context}, {}", expected.pod_key());
    assert_eq!(actual.pre_filter, expected.pre_filter, "{context}");
    if let Some((filter, expected)) = actual.filter.as_ref().zip(expected.filter.as_ref()) {
        for ((verdict, expected), node) in filter.verdicts.iter().zip(&expected.verdicts).zip(actual.nodes())
        {
            assert_eq!(verdict, expected, "{context}, {}", node.name());
        }
    }
    assert_eq!(actual.filter, expected.filter, "{context}");
    assert_eq!(actual.post_filter, expected.post_filter, "{context}");
    assert_eq!(actual.pre_score, expected.pre_score, "{context}");
    assert_eq!(actual.score, expected.score, "{context}");
    assert_eq!(actual.selection, expected.selection, "{context}");
    assert_eq!((actual.number, &actual.outcome), (expected.number, &expected.outcome), "{context}");
}

/// Runs one event stream. For part of the time, a clone runs another stream in turns with it.
fn run(seed: u64, n_nodes: usize, n_steps: usize, coverage: &mut Coverage) {
    let (mut original, mut clone) = (Lockstep::new(seed, n_nodes), None);
    for step in 0..n_steps {
        match step % 40 {
            20 => clone.insert(original.clone()).cluster.random.rng = Rng::new(!seed ^ step as u64),
            28 => clone = None,
            _ => {}
        }
        for (name, lockstep) in [("clone", clone.as_mut()), ("original", Some(&mut original))] {
            let Some(lockstep) = lockstep else { continue };
            lockstep.context = format!("seed {seed}, {n_nodes} nodes, step {step} of the {name}");
            lockstep.step(coverage);
            // A difference in the state persists, so a large cluster can be checked less often.
            if step % (1 + n_nodes / 25) == 0 || step + 1 == n_steps {
                lockstep.compare_state();
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn batch_evaluation_equals_per_node_evaluation() {
    let mut coverage = Coverage::default();
    for (seed, (n_nodes, n_steps)) in
        (0..).zip([(4, 200), (12, 300), (30, 200), (70, 100), (200, 120), (330, 120)])
    {
        run(seed, n_nodes, n_steps, &mut coverage);
    }
    coverage.assert_complete();
}

#[test]
#[ignore = "soak test: 200 event streams of 1,000 cycles"]
fn soak_batch_evaluation_equals_per_node_evaluation() {
    let mut coverage = Coverage::default();
    for (seed, n_nodes) in (100..300).zip([1, 5, 20, 64, 65, 128, 200, 600].into_iter().cycle()) {
        run(seed, n_nodes, 1000, &mut coverage);
    }
    coverage.assert_complete();
}
