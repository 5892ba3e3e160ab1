//! Opens the value of `--rec`: a recording or a history directory, at a position.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::{Context as _, anyhow, bail};
use schedscope_analysis::AnalysisError;
use schedscope_analysis::explain::HistoryError;
use schedscope_analysis::provenance::Provenance;
use schedscope_api::Time;
use schedscope_api::fact::{HEARTBEAT_TIMEOUT, Outage};
use schedscope_cluster::clock::now;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::{Ending, RecordedSession};
use schedscope_debugger::search::{SeekResult, SeekTo};
use schedscope_debugger::watch_log::{DamagedSegment, HistoryLog, RecordingLog};
use schedscope_debugger::{Debugger, PositionSpec, Target};
use schedscope_reconstruction::{ClusterHistory, LogError};
use schedscope_recording::{Divergence, Header, ReadError, RecordingIndex};
use schedscope_scheduler::config::Release;
use schedscope_scheduler::input::{Command, Input};

use crate::cli::configuration::observed_config::ObservedConfig;
use crate::cli::output::print_notice;
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;

/// A position in a recording, of which only the index has been read.
#[derive(Debug)]
pub(crate) struct RecordedPosition {
    /// The name of the recording, for messages.
    pub name: String,
    pub index: RecordingIndex,
    pub position: PositionSpec,
    /// The time of the position. `None` if finding it requires a replay, as for a cycle, or if there are rewinds.
    pub time: Option<Time>,
    /// Set if flags replace the recorded configuration.
    pub configuration: Option<ObservedConfig>,
}

impl RecordedPosition {
    /// Calls `f` with the watch events of the branch that has the position. `replay` is there, if the caller has one.
    pub fn with_history<T>(
        &self,
        replay: Option<&Debugger>,
        program: &Program,
        f: impl FnOnce(ClusterHistory<'_>) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        // The index has the events of all branches, in the order in which they were recorded.
        let has_branches = self.index.has_rewinds() && self.time.is_none();
        let own = if has_branches && replay.is_none() { Some(self.replay(program)?) } else { None };
        let replay = if has_branches { replay.or(own.as_ref()) } else { None };

        let branch = replay.map(|replay| HistoryLog::new(replay.history()));
        let indexed = RecordingLog::new(&self.index, &program.registry);

        let history =
            branch.as_ref().map_or_else(|| ClusterHistory::new(&indexed), |it| ClusterHistory::new(it));
        f(match &self.configuration {
            Some(configuration) => history.with_configuration(configuration.text.clone()),
            None => history,
        })
    }

    /// Resolves `FILE@POSITION`, or `FILE` for its end. Prints a notice about damage, and about a history that has stopped.
    pub fn find(location: &str) -> anyhow::Result<Self> {
        // The file name itself may contain an `@`.
        let (file, position) = match location.rsplit_once('@') {
            Some((file, at)) if !Path::new(location).exists() => {
                (file, at.parse::<PositionSpec>().with_context(|| location.to_owned())?)
            }
            _ => (location, PositionSpec::End),
        };

        let source = RecordingSource::find(Path::new(file))?;
        let mut found =
            Self { name: source.name(), index: source.index()?, position, time: None, configuration: None };
        for damage in found.index.damage() {
            // The state has a warning about a truncated end.
            let is_at_end = found.index.damage_at_end().is_some_and(|last| std::ptr::eq(last, damage));
            if !is_at_end || !matches!(damage.error, ReadError::Truncated { .. }) {
                print_notice(&format!("{damage}; the rest is ignored"));
            }
        }

        let end = found.index.span().1;
        let age = now().saturating_since(end);
        if matches!(source, RecordingSource::History(_))
            && found.position == PositionSpec::End
            && age > HEARTBEAT_TIMEOUT
        {
            print_notice(&format!(
                "{} ends at {}: nothing has been recorded since",
                found.name,
                end.to_rfc3339()
            ));
        }

        found.time = found.resolve_time()?;
        Ok(found)
    }

    /// Runs a query. If it meets a damaged segment, names that in a notice, and runs the query again without the damage.
    pub fn skipping_damage<T>(&mut self, query: impl Fn(&Self) -> anyhow::Result<T>) -> anyhow::Result<T> {
        loop {
            let error = match query(self) {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };

            let of_analysis = match error.downcast_ref() {
                Some(HistoryError::Analysis(error)) => Some(error),
                _ => error.downcast_ref(),
            };
            let damaged = match (error.downcast_ref(), of_analysis) {
                (Some(HistoryError::Log(LogError(cause))), _)
                | (_, Some(AnalysisError::Log(LogError(cause)))) => cause.downcast_ref::<DamagedSegment>(),
                _ => error.downcast_ref(),
            };
            match damaged {
                Some(damaged) if self.index.skip_damage(damaged.segment) => {
                    print_notice(&format!("{damaged}; the rest of that segment is ignored"));
                }
                _ => return Err(error),
            }
            self.time = self.resolve_time()?;
        }
    }

    /// Returns the gap or the outage that contains the position.
    pub fn outage(&self, at: Time, program: &Program) -> Result<Option<Outage>, HistoryError> {
        if self.index.has_rewinds() {
            return Ok(None);
        }

        let log = RecordingLog::new(&self.index, &program.registry);
        Ok(ClusterHistory::new(&log).outage_at(at)?)
    }

    /// Returns the state that the cluster had reported at the position.
    pub fn state(&self, program: &Program) -> anyhow::Result<Target> {
        // Freeing the replay of a large cluster takes longer than most analyses.
        let replay = Box::leak(Box::new(self.replay(program)?));
        let mut state = replay.target().as_reported();

        if let Some(ObservedConfig { text, .. }) = &self.configuration {
            let scheduler = state.scheduler_mut();
            scheduler.read_configuration(text)?;
            scheduler
                .handle(scheduler.now(), Input::Command(Command::Configure { configuration: text.clone() }));
        }

        let outage = self.outage(self.time.unwrap_or(state.now()), program)?;
        if let Target::Replay(replay) = &mut state {
            replay.set_outage(outage);
            if let Some(time) = self.time
                && self.is_observed()
                && outage.is_none()
            {
                replay.advance_to(time);
            }
        }
        Ok(state)
    }

    fn resolve_time(&self) -> anyhow::Result<Option<Time>> {
        let span = self.index.span();
        let start = self.index.segments().first().map_or(span.0, |first| first.header().start);
        Ok(match self.position {
            _ if self.index.has_rewinds() => None,
            PositionSpec::End => Some(span.1),
            PositionSpec::Elapsed(elapsed) => Some(start.saturating_add(elapsed).min(span.1)),
            PositionSpec::Time(_) | PositionSpec::TimeOfDay(_) => {
                Some(self.position.time_within(span).ok_or_else(|| self.not_found(span))?)
            }
            _ => None,
        })
    }

    /// Returns the number of the last segment that has to be read to reach the position.
    pub fn segment(&self) -> usize {
        match (self.time, &self.position) {
            (None, PositionSpec::Start) if !self.index.has_rewinds() => 0,
            (None, _) | (_, PositionSpec::End) => self.index.segments().len().saturating_sub(1),
            (Some(time), _) => self.index.segment_at(time),
        }
    }

    /// Returns the header of the file that has the position.
    pub fn header(&self) -> &Header {
        self.index.segments()[self.segment()].header()
    }

    /// Returns whether the cycles at the position are predictions. A position without a time counts as the end.
    pub fn is_observed(&self) -> bool {
        self.index.is_observed_at(self.time.unwrap_or(self.index.span().1))
    }

    /// Returns what a report about the recording is based on.
    pub fn provenance(&self, location: &str) -> Provenance {
        let version = self.header().version();
        let version = Release::select(version.map(|version| version.cluster));

        let mut provenance =
            Provenance::recorded(location.to_owned(), self.index.has_only_observed(), version);
        if let Some(configuration) = &self.configuration {
            provenance.scheduler_configuration = configuration.origin.clone();
        }
        provenance
    }

    /// Replays the recording up to the position. Reads only one segment if the position has a time.
    pub fn replay(&self, program: &Program) -> anyhow::Result<Debugger> {
        let first = if self.time.is_some() { self.segment() } else { 0 };
        let (_, debugger) =
            self.replay_segments(first..=self.segment(), self.position_from(first), program)?;
        if let Some(divergence) = debugger.divergence() {
            print_notice(&format!("{}: the replay differs and ends at {divergence}", self.name));
        }
        Ok(debugger)
    }

    /// Returns the position within a replay that starts with the segment `first`.
    fn position_from(&self, first: usize) -> PositionSpec {
        match (self.time, self.index.segments().get(first)) {
            // The time may be after the last input of its segment, which an offset allows.
            (Some(time), Some(segment)) if self.position != PositionSpec::End => {
                PositionSpec::Elapsed(time.saturating_since(segment.header().start))
            }
            _ => self.position.clone(),
        }
    }

    /// Opens the segments of the process that recorded the position. If they exceed `--max-input-size`, opens fewer.
    pub fn open_around(&self, program: &Program) -> anyhow::Result<(RecordedSession, Debugger)> {
        let segments = self.index.segments();
        let own = self.segment();
        let mut first = (0..=own).rfind(|index| segments[*index].is_restart).unwrap_or(0);
        let mut last = (own..segments.len() - 1)
            .find(|index| segments[index + 1].is_restart)
            .unwrap_or(segments.len() - 1);

        loop {
            match self.replay_segments(first..=last, self.position_from(first), program) {
                Err(error) if first < last && self.time.is_some() && is_too_large(&error) => {
                    first = own - (own - first) / 4;
                    last = own + (last - own) / 4;
                }
                result => return result,
            }
        }
    }

    /// Replays some segments, or those after their last restart, up to a position in them. A divergence is left to the
    /// caller.
    pub fn replay_segments(
        &self,
        segments: RangeInclusive<usize>,
        position: PositionSpec,
        program: &Program,
    ) -> anyhow::Result<(RecordedSession, Debugger)> {
        let name = &self.name;
        let session =
            RecordedSession::of_segments(self.index.segments().get(segments.clone()).unwrap_or_default());
        let reaches_end = segments.end() + 1 >= self.index.segments().len();
        let is_complete = session.as_ref().is_ok_and(|it| matches!(it.ending, Ending::Complete(_)));
        if !is_complete && !self.index.has_rewinds() {
            let damage = |segment| {
                DamagedSegment::new(segment, self.index.segments().get(segment)?.read().err()?).ok()
            };
            segments.into_iter().find_map(damage).map_or(Ok(()), Err)?;
        }

        let mut session = session.with_context(|| name.clone())?;
        if is_complete
            && reaches_end
            && let Some(damage) = self.index.damage_at_end()
        {
            // The index has only the readable part.
            session.ending = match damage.error {
                ReadError::Truncated { .. } => Ending::Truncated(damage.to_string()),
                _ => Ending::Corrupt(damage.to_string()),
            };
        }
        let is_damaged = !is_complete || !self.index.damage().is_empty();

        let mut debugger = Debugger::of_recording(&session, &program.registry, HistoryLimits::default())
            .with_context(|| name.clone())?;
        if debugger.seek(&SeekTo::At(position)) == SeekResult::NotFound {
            return Err(self.not_found(debugger.time_span()));
        }

        if let Some(error @ (Divergence::Invalid { .. } | Divergence::Snapshot { .. })) =
            debugger.divergence().map(AsRef::as_ref)
        {
            bail!("{name}: {error}");
        }
        if is_damaged && debugger.target().scheduler().objects().nodes.is_empty() {
            bail!("{name}: the readable part of the recording has no Nodes");
        }

        Ok((session, debugger))
    }

    /// Describes a position that a recording from `first` to `last` does not have.
    fn not_found(&self, (first, last): (Time, Time)) -> anyhow::Error {
        let Self { name, position, .. } = self;
        match position {
            PositionSpec::Time(_) | PositionSpec::TimeOfDay(_) => {
                let [first, last] = [first, last].map(Time::to_rfc3339);
                anyhow!("{position} is not in {name}, which covers {first} to {last}")
            }
            _ => anyhow!("{name} has no {position}. A position is {}", PositionSpec::FORMS),
        }
    }
}

fn is_too_large(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(ReadError::Io(error)) if error.kind() == io::ErrorKind::FileTooLarge)
}
