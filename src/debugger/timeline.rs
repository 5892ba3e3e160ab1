//! The activity of a branch over time, from which a timeline of any size is drawn.
//!
//! It is built from the summaries of the operations, so it is the same at every position of the branch, and in a
//! sandbox, a replay and a live session. Its cost is proportional to the new operations, and its size is bounded.

mod lanes;
mod series;

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::{Duration, Str};
use schedscope_recording::MarkKind;
use schedscope_sandbox::scenario::plan::{ScenarioStep, StepAction};
use schedscope_scheduler::pod_stages::PodStage;

use crate::history::{BranchId, History};
use crate::marks::{Marks, PlacedMark};
use crate::operation::{LogLengths, Operation, OperationSummary};
use crate::target::Target;
use lanes::LaneBuilder;
pub use lanes::{LANES_MAX, Lane, Lanes, Point};
pub use series::{Bin, Depths, ObservedCounts, PredictedCounts, Series, WaitHistogram};

/// Maximum number of edits on a timeline. The oldest are dropped first.
const EDITS_MAX: usize = 256;

/// A marker, a note or an edit on the timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimelineMark {
    /// Where it is.
    pub at: Point,
    /// The marker's name, the note's text or the edit's command.
    pub text: Str,
    /// Whether it is a note.
    pub is_note: bool,
}

/// Scheduling activity on the current branch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Timeline {
    /// The activity by position.
    pub by_order: Series,
    /// The activity by [`Self::micros`].
    pub by_time: Series,
    /// All activity.
    pub total: Bin,
    /// Where the queues first held the most pods.
    pub peak_at: Point,
    /// The stages that each pod passed through.
    pub lanes: Lanes,
    /// Start of the timeline, relative to the start of the session.
    pub begin: Duration,
    /// The end of the branch.
    pub end: Point,
    /// Number of operations counted so far.
    pub n_scanned: usize,
    /// Markers and notes on the branch, in order. Each breakpoint hit has a marker.
    pub marks: Arc<Vec<TimelineMark>>,
    /// The user's edits and the steps of a scenario, in order.
    pub edits: VecDeque<TimelineMark>,
}

impl Timeline {
    /// Returns the microseconds from the start of the timeline to a time of the session.
    pub fn micros(&self, elapsed: Duration) -> u64 {
        u64::try_from(elapsed.saturating_sub(self.begin).as_micros()).unwrap_or(u64::MAX)
    }
}

#[derive(Debug)]
pub(crate) struct TimelineCache {
    /// What a sandbox did before its history began, such as queueing the pods that it loaded.
    origin: Option<OperationSummary>,
    counter: Counter,
    /// The branch and the first position that `counter` covers.
    counted: Option<(BranchId, usize)>,
    /// The branch and the version of the marks in `timeline`.
    marks_key: Option<(BranchId, u64)>,
    /// The latest changes of a recording or a live session, which has them as marks and not as operations.
    recorded_edits: Vec<TimelineMark>,
    timeline: Arc<Timeline>,
}

impl TimelineCache {
    /// Creates the cache for a history that starts at `target`.
    pub fn new(target: &Target) -> Self {
        let origin = target.sandbox().map(|sandbox| {
            OperationSummary::new(sandbox.scheduler(), sandbox.now(), LogLengths::default(), Vec::new())
        });
        Self {
            origin,
            counter: Counter::default(),
            counted: None,
            marks_key: None,
            recorded_edits: Vec::new(),
            timeline: Arc::default(),
        }
    }

    /// Counts the new operations up to position `scanned_to` and returns the timeline.
    pub fn update(&mut self, history: &History<Target>, scanned_to: usize, marks: &Marks) -> Arc<Timeline> {
        let branch = history.branch();
        let start = history.start();
        let begin = history.machine().start();

        let mut has_changed = self.timeline.end.position != history.end() - start;
        if self.counted != Some((branch, start))
            || self.counter.timeline.n_scanned > scanned_to.saturating_sub(start)
        {
            self.counter = Counter::default();
            self.counted = Some((branch, start));
            has_changed = true;
            if start == 0
                && let Some(origin) = &self.origin
            {
                self.counter.add(Point { position: 0, elapsed: origin.at - begin }, origin);
            }
        }

        let scenario = history.machine().sandbox().and_then(|sandbox| sandbox.scenario());
        let steps = scenario.map(|scenario| scenario.plan().steps.as_slice()).unwrap_or_default();
        for position in start + self.counter.timeline.n_scanned..scanned_to {
            let Some(entry) = history.entry(position) else { break };
            let at = Point { position: position + 1 - start, elapsed: entry.summary.at - begin };

            if entry.op.is_restore() {
                self.counter.totals = Some(totals(&entry.summary));
            }
            if entry.summary.is_predicted
                && let Some(group) = entry.op.input_group()
            {
                for (time, input, _) in group.timed_inputs() {
                    self.counter.observed.add(time, input);
                }
            }

            self.counter.add(at, &entry.summary);
            if entry.summary.is_edit
                && let Operation::Edit(edit) = &entry.op
            {
                self.counter.add_edit(at, edit.to_string().into());
            }
            self.counter.add_due_steps(at, steps);
            has_changed = true;
        }

        let mut timeline_marks = Arc::clone(&self.timeline.marks);
        if self.marks_key != Some((branch, marks.version)) {
            self.marks_key = Some((branch, marks.version));
            has_changed = true;

            let on_timeline = |PlacedMark { position, mark, .. }: &PlacedMark| TimelineMark {
                at: Point { position: position.saturating_sub(start), elapsed: mark.at - begin },
                text: mark.text.clone(),
                is_note: mark.kind == MarkKind::Note,
            };
            let (others, changes): (Vec<_>, Vec<_>) =
                marks.on_branch(history).partition(|it| it.is_destination());
            let n_dropped = changes.len().saturating_sub(EDITS_MAX);
            self.recorded_edits = changes.into_iter().skip(n_dropped).map(on_timeline).collect();
            timeline_marks = Arc::new(others.into_iter().map(on_timeline).collect());
        }

        if has_changed {
            let last = history.end().checked_sub(1).and_then(|last| history.entry(last));
            let elapsed = last.map_or(self.counter.timeline.begin, |entry| entry.summary.at - begin);
            self.timeline = Arc::new(Timeline {
                lanes: self.counter.lanes.lanes.clone(),
                end: Point { position: history.end() - start, elapsed },
                marks: timeline_marks,
                edits: self.recorded_edits.iter().chain(&self.counter.timeline.edits).cloned().collect(),
                ..self.counter.timeline.clone()
            });
        }

        Arc::clone(&self.timeline)
    }
}

/// Accumulates the activity of a branch.
#[derive(Debug, Default)]
struct Counter {
    timeline: Timeline,
    lanes: LaneBuilder,
    /// The totals of the last summary, if there is one.
    totals: Option<[u64; 4]>,
    /// What the cluster did since the last summary.
    observed: ObservedCounts,
    /// Number of steps of the scenario that have run.
    n_steps: usize,
}

impl Counter {
    fn add(&mut self, at: Point, summary: &OperationSummary) {
        let timeline = &mut self.timeline;
        if timeline.by_order.n_bins() == 0 {
            timeline.begin = at.elapsed;
        }

        let now = totals(summary);
        // One operation starts at most one cycle, so a higher first total belongs to discarded history.
        let before = self.totals.replace(now).unwrap_or(if summary.cycles > 1 { now } else { [0; 4] });
        let [attempts, failed, preempted, bound] = std::array::from_fn(|i| now[i].saturating_sub(before[i]));

        let mut waits = WaitHistogram::default();
        for change in &summary.stage_changes {
            self.lanes.add(at, change);
            if let PodStage::Bound(wait) = change.stage {
                waits.add(wait);
            }
        }

        let peak = summary.depths;
        let last = summary.depths;
        let observed = std::mem::take(&mut self.observed);
        let bin = Bin { attempts, observed, waits, peak, last, position: at.position, ..Bin::default() };
        let bin = if summary.is_predicted {
            Bin { predicted: PredictedCounts { failed, preempted, bound }, ..bin }
        } else {
            Bin { failed, preempted, bound, ..bin }
        };

        if bin.n_queued() > timeline.total.n_queued() {
            timeline.peak_at = at;
        }
        let micros = timeline.micros(at.elapsed);

        // A pod with none ahead of it in activeQ does not wait. If it stays, the following bins have it.
        let is_passing = peak[0] == 1 && timeline.total.last[0] == 0;
        let waiting = if is_passing { [0, peak[1], peak[2]] } else { peak };

        timeline.by_time.add(micros, &Bin { peak: waiting, ..bin.clone() });
        timeline.by_order.add(at.position as u64, &bin);
        timeline.total.append(&bin);
        timeline.n_scanned = at.position;
    }

    /// Marks the steps of a scenario that have run by `at`.
    fn add_due_steps(&mut self, at: Point, steps: &[ScenarioStep]) {
        while let Some(step) = steps.get(self.n_steps).filter(|step| step.at <= at.elapsed) {
            self.n_steps += 1;
            match &step.action {
                _ if step.at < self.timeline.begin => {}
                StepAction::Edit(edit) => self.add_edit(at, edit.to_string().into()),
                StepAction::Mark(name) => self.add_edit(at, name.clone()),
                StepAction::Note(_) | StepAction::Expect(_) => {}
            }
        }
    }

    fn add_edit(&mut self, at: Point, text: Str) {
        if self.timeline.edits.len() == EDITS_MAX {
            self.timeline.edits.pop_front();
        }
        self.timeline.edits.push_back(TimelineMark { at, text, is_note: false });
    }
}

const fn totals(summary: &OperationSummary) -> [u64; 4] {
    [summary.cycles, summary.failed, summary.preempted, summary.bound]
}
