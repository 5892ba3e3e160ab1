//! Plays a part of a recording in the session that `replay` opens, so that an export shows what the console shows.

use std::collections::BTreeSet;

use schedscope_analysis::document::{Detail, Document};
use schedscope_api::{Duration, Str};
use schedscope_debugger::changes::ChangeView;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::marks::{MarkGroup, PlacedMark};
use schedscope_debugger::recorded::scan::ScanResult;
use schedscope_debugger::recorded::{Ending, RecordedSession};
use schedscope_debugger::search::{SeekResult, SeekTo};
use schedscope_debugger::{Debugger, Operation, Place, PositionSpec, StepSize};
use schedscope_recording::{Divergence, Header, MarkKind, ReplayError, SavedView};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_session::{
    AnalysisCommand, Backend as _, NavigateCommand, NoticeLevel, RunCommand, SandboxBackend, Scan,
    SessionView, marks_text,
};

use super::{ExportError, Range};
use crate::change_report;
use crate::widgets::text::clean;

/// The units of progress for the scan, one for each percent of it, and for playing the range.
const SCAN_UNITS: usize = 100;
const PLAY_UNITS: usize = 900;
/// Maximum number of earlier changes in the notice of a first frame.
const MAX_EARLIER_CHANGES: usize = 8;

/// A part of one branch of a recording, which is to be exported.
#[derive(Debug)]
pub struct Playback<'a> {
    recorded: &'a RecordedSession,
    registry: &'a Registry,
    job: JobHandle,
    range: Range,
    branch: usize,
    from: Place,
    to: Place,
    /// The number of cycles that have started at `from`.
    first_cycle: u64,
    /// The operations from there to `to`.
    operations: Vec<Operation>,
    /// The marks of the whole branch, in order.
    marks: Vec<PlacedMark>,
    changes: &'a [ChangeView],
}

/// Where a playback stops, and what the export reads at each stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stops {
    /// The scheduler after each operation and at each mark.
    Traces,
    /// The rendered console after each operation and at each mark.
    Operations,
    /// Like `Operations`, and also after each phase of a cycle.
    Phases,
}

impl<'a> Playback<'a> {
    /// Finds a range in a recording. `job` receives the progress of exports, and cancels them.
    ///
    /// # Errors
    /// Returns an error if the range does not exist, or the recording cannot be replayed up to it.
    pub fn new(
        recorded: &'a RecordedSession,
        registry: &'a Registry,
        range: Range,
        job: &JobHandle,
    ) -> Result<Self, ExportError> {
        let mut debugger = open(recorded, registry, range.branch, HistoryLimits::default())?;

        // A marker at either end selects its branch, on which the other end is then located.
        for marker in [&range.from, &range.to].into_iter().filter(|it| matches!(it, PositionSpec::Marker(_)))
        {
            locate(&mut debugger, marker)?;
        }
        let branch = debugger.position().branch;
        let from = locate(&mut debugger, &range.from)?;
        let is_on_branch = debugger.position().branch == branch;
        let first_cycle = debugger.target().scheduler().counts().cycles;
        let to = locate(&mut debugger, &range.to)?;
        if to < from || !is_on_branch {
            return Err(ExportError::Backwards { from: range.from, to: range.to });
        }

        let entries =
            (from.position..to.n_started()).filter_map(|position| debugger.history().entry(position));
        let operations = entries.map(|entry| entry.op.clone()).collect();
        let marks = debugger.marks().cloned().collect();
        Ok(Self {
            recorded,
            registry,
            job: job.clone(),
            range,
            branch,
            from,
            to,
            first_cycle,
            operations,
            marks,
            changes: &[],
        })
    }

    /// Adds the diffs and commands of the branch's changes, which only the session has that made them.
    #[must_use]
    pub(super) fn with_changes(self, changes: &'a [ChangeView]) -> Self {
        Self { changes, ..self }
    }

    /// Returns a section for each of those changes.
    pub(super) fn change_sections(&self) -> Document {
        Document::build(Detail::Full, |out| change_report::write_all(out, self.changes))
    }

    pub(super) const fn header(&self) -> &Header {
        &self.recorded.header
    }

    pub(super) const fn range(&self) -> &Range {
        &self.range
    }

    pub(super) const fn first_cycle(&self) -> u64 {
        self.first_cycle
    }

    pub(super) fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Returns the name of the cluster, without control characters.
    pub(super) fn title(&self) -> String {
        clean(&self.header().source).into_owned()
    }

    /// Returns the read error at which the recording ends early, if it does.
    pub fn truncation(&self) -> Option<&str> {
        match &self.recorded.ending {
            Ending::Complete(_) => None,
            Ending::Truncated(error) | Ending::Corrupt(error) => Some(error),
        }
    }

    /// Returns a sentence about the markers and notes of other branches, if there are any.
    pub fn omitted_marks(&self) -> Option<String> {
        // A branch that starts inside a cycle repeats the marks of its phases.
        let included: BTreeSet<&Str> = self.marks.iter().map(|placed| &placed.mark.text).collect();
        let is_omitted =
            |placed: &&PlacedMark| placed.is_destination() && !included.contains(&placed.mark.text);

        let omitted = match self.recorded.marks.iter().filter(is_omitted).count() {
            0 => return None,
            1 => "1 marker or note of another branch".to_owned(),
            n => format!("{n} markers and notes of other branches"),
        };
        Some(format!("This is branch {} of the recording, without {omitted}.", self.branch))
    }

    /// Returns what a reader must know about the recording as a whole.
    pub(super) fn caveats(&self) -> Vec<String> {
        let redaction = self.header().redacted.then(|| "Names are pseudonyms.".to_owned());
        let truncation = self.truncation().map(|error| format!("The recording is incomplete: {error}."));
        let omitted = self.header().inventory().omitted_extenders;
        let extenders = (!omitted.is_empty())
            .then(|| format!("Extenders omitted from the configuration: {}.", omitted.join(", ")));

        [redaction, truncation, extenders, self.omitted_marks()].into_iter().flatten().collect()
    }

    /// Returns the changes before the range, which the range shows the results of.
    pub(super) fn earlier_changes(&self) -> Vec<&str> {
        let earlier = self.marks.iter().take_while(|placed| placed.place() < self.from);
        earlier.filter(|it| it.mark.kind == MarkKind::Change).map(|it| &*it.mark.text).collect()
    }

    /// Returns one sentence with the latest of [`Self::earlier_changes`].
    pub(super) fn earlier_changes_text(&self) -> Option<String> {
        let changes = self.earlier_changes();
        match changes.split_at(changes.len().saturating_sub(MAX_EARLIER_CHANGES)) {
            (_, []) => None,
            ([], all) => Some(format!("Earlier changes: {}.", all.join("; "))),
            (_, last) => Some(format!("The last of {} earlier changes: {}.", changes.len(), last.join("; "))),
        }
    }

    /// Calls `visit` at each stop in the range, including both ends. Every decision up to there is verified.
    pub(super) fn play(
        &self,
        stops: Stops,
        mut visit: impl FnMut(&mut Player<'_>) -> Result<(), ExportError>,
    ) -> Result<(), ExportError> {
        let mut player = self.start(stops)?;
        loop {
            let place = player.debugger().place();
            let n_played = place.position.saturating_sub(self.from.position);
            let played = PLAY_UNITS * n_played / (self.to.position - self.from.position).max(1);
            self.job.report(SCAN_UNITS + played, SCAN_UNITS + PLAY_UNITS)?;
            verify(player.debugger())?;

            let is_stop = stops == Stops::Phases || place.phases == 0 || !player.marks().is_empty();
            if is_stop && place >= self.from {
                visit(&mut player)?;
                player.is_first = false;
            }
            if player.is_last() {
                return Ok(());
            }

            player.advance(stops == Stops::Phases || self.has_mark_in_cycle_after(place));
        }
    }

    fn has_mark_in_cycle_after(&self, place: Place) -> bool {
        let next = self.marks.get(self.marks.partition_point(|placed| placed.place() <= place));
        next.is_some_and(|placed| placed.position == place.position)
    }

    /// Opens a session at the first operation of the range.
    ///
    /// It steps there one operation at a time instead of seeking, so that exports are reproducible. Which earlier
    /// cycles a seek retains depends on the checkpoints, whose spacing depends on the speed of the machine.
    fn start(&self, stops: Stops) -> Result<Player<'_>, ExportError> {
        let limits = HistoryLimits { checkpoints_max: 0, ..HistoryLimits::default() };
        let mut debugger = open(self.recorded, self.registry, Some(self.branch), limits)?;

        // The console's timeline also has the future.
        if stops != Stops::Traces {
            let scan = Scan::start(self.recorded, self.registry)?;
            while let Some(result) = scan.recv() {
                if matches!(result, ScanResult::Summaries { .. }) {
                    debugger.apply_scan_result(result);
                }
                self.job.report(debugger.percent_scanned().into(), SCAN_UNITS + PLAY_UNITS)?;
            }
        }

        while debugger.place().position < self.from.position && debugger.step_unchecked(StepSize::Operation) {
            self.job.check()?;
        }

        let mut session = SandboxBackend::with_debugger(debugger);
        session.set_source(Str::from(self.header().source.as_str()));
        Ok(Player { playback: self, session, is_first: true })
    }
}

fn open(
    recorded: &RecordedSession,
    registry: &Registry,
    branch: Option<usize>,
    limits: HistoryLimits,
) -> Result<Debugger, ExportError> {
    let mut debugger = Debugger::of_recording(recorded, registry, limits).map_err(ReplayError::Header)?;
    match branch {
        Some(branch) if !debugger.go_to_start_of(branch) => Err(ExportError::BranchNotFound(branch)),
        _ => Ok(debugger),
    }
}

fn verify(debugger: &Debugger) -> Result<(), ReplayError> {
    debugger.divergence().map_or(Ok(()), |divergence| Err(Divergence::clone(divergence).into()))
}

fn locate(debugger: &mut Debugger, position: &PositionSpec) -> Result<Place, ExportError> {
    // A seek would replay the whole recording once more.
    if *position == PositionSpec::End {
        return Ok(Place { position: debugger.history().end(), phases: 0 });
    }

    let is_found = debugger.seek(&SeekTo::At(position.clone())) != SeekResult::NotFound;
    if !is_found {
        debugger.go_to_end();
    }
    verify(debugger)?;

    if is_found {
        return Ok(debugger.place());
    }
    Err(ExportError::PositionNotFound {
        position: position.clone(),
        there: available_positions(debugger, position),
    })
}

/// Describes the positions of the same kind as a missing one. The debugger is at the end.
fn available_positions(debugger: &Debugger, missing: &PositionSpec) -> String {
    match missing {
        PositionSpec::Marker(_) => {
            let markers = debugger.marks().filter(|placed| placed.mark.kind == MarkKind::Marker);
            let names: Vec<&str> = markers.map(|placed| &*placed.mark.text).collect();
            if names.is_empty() {
                "it has no markers".to_owned()
            } else {
                format!("its markers are {}", names.join(", "))
            }
        }
        PositionSpec::Time(_) | PositionSpec::TimeOfDay(_) => {
            let (first, last) = debugger.time_span();
            format!("it covers {} to {}", first.to_rfc3339(), last.to_rfc3339())
        }
        _ => format!("it has {} cycles", debugger.target().scheduler().counts().cycles),
    }
}

/// A playback at one of its stops.
pub(super) struct Player<'a> {
    playback: &'a Playback<'a>,
    session: SandboxBackend,
    is_first: bool,
}

impl Player<'_> {
    pub(super) const fn debugger(&self) -> &Debugger {
        self.session.debugger()
    }

    pub(super) fn scheduler(&self) -> &Scheduler {
        self.session.target().scheduler()
    }

    pub(super) fn is_last(&self) -> bool {
        self.debugger().place() >= self.playback.to || !self.debugger().is_past()
    }

    pub(super) fn marks(&self) -> Vec<PlacedMark> {
        self.debugger().marks_here()
    }

    /// Returns the recorded time until the next operation.
    pub(super) fn duration(&self) -> Duration {
        let now = self.session.target().now();
        self.debugger().next_entry().map_or(Duration::ZERO, |next| next.summary.at.saturating_since(now))
    }

    /// Returns the captions of the frames that a video has at this stop: one for each view, and at least one.
    pub(super) fn captions(&self) -> Vec<Caption> {
        let mut captions: Vec<Caption> =
            MarkGroup::split(&self.marks()).iter().map(Caption::of_group).collect();
        if captions.is_empty() {
            captions.push(Caption::of_marks(&[]));
        }

        if self.is_first {
            self.add_earlier_changes(&mut captions[0]);
        }
        captions
    }

    /// Returns the caption of a single frame at this stop: that of the marker that `position` names, or else the first.
    pub(super) fn caption_of(&self, position: &PositionSpec) -> Caption {
        let is_named = |placed: &PlacedMark| matches!(position, PositionSpec::Marker(name) if placed.mark.text.eq_ignore_ascii_case(name));
        let groups = MarkGroup::split(&self.marks());
        let group = groups.into_iter().min_by_key(|group| !group.marks.iter().any(is_named));

        let mut caption = Caption::of_group(&group.unwrap_or_default());
        self.add_earlier_changes(&mut caption);
        caption
    }

    fn add_earlier_changes(&self, caption: &mut Caption) {
        if let Some(changes) = self.playback.earlier_changes_text() {
            caption.text =
                if caption.text.is_empty() { changes } else { format!("{} ({changes})", caption.text) };
        }
    }

    /// Returns the session's view with the answers to a console's queries, and without a notice.
    pub(super) fn view(&mut self, queries: &[AnalysisCommand]) -> SessionView {
        // Several consoles share the session.
        self.session.command(AnalysisCommand::StopInspecting);
        for query in queries {
            self.session.command(query.clone());
        }
        SessionView { notice: None, note_view: None, ..self.session.view(0) }
    }

    fn advance(&mut self, enters_cycle: bool) {
        if enters_cycle && self.debugger().next_entry().is_some_and(|next| next.op.is_cycle()) {
            self.session.command(RunCommand::StepPhase);
        } else {
            self.session.command(NavigateCommand::Seek(SeekTo::Position(self.session.position().index + 1)));
        }
    }
}

/// The notice of a frame, and the view that it is about.
#[derive(Clone, Debug)]
pub(super) struct Caption {
    /// Empty if there is no notice.
    pub text: String,
    pub level: NoticeLevel,
    /// The saved console view of a note, or `None` for the default view, which follows the current cycle.
    pub view: Option<SavedView>,
}

impl Caption {
    pub(super) fn of_marks(marks: &[PlacedMark]) -> Self {
        let has_gap = marks.iter().any(|placed| placed.is_gap);
        let level = if has_gap { NoticeLevel::Warning } else { NoticeLevel::Info };
        Self { text: marks_text(marks), level, view: None }
    }

    pub(super) fn of_group(group: &MarkGroup) -> Self {
        Self { view: group.own_view().cloned(), ..Self::of_marks(&group.marks) }
    }
}
