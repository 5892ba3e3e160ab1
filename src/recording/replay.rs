//! Replays a recording and verifies the scheduler's decisions and state against the recorded ones.

use std::io::BufRead;
use std::sync::Arc;

use indexmap::IndexMap;

use schedscope_api::{Object, ObjectStore, SelectedVersion, Time};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::state::{RestoreError, StateSnapshot};

use super::branch::{BranchReader, InputTree};
use super::decisions::{decisions_checksum, describe_all};
use super::header::{DIGEST_VERSION, Header, HeaderError};
use super::mark::MarkKind;
use super::reader::{Open, ReadError, RecordingReader};
use super::record::Record;
use super::snapshot::{Gap, InvalidRecord, RecordedSnapshot};

/// The first difference between a replay and its recording.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Divergence {
    /// The effects of an input differ from the recorded ones.
    #[error(
        "input {input} at {at:?}: the scheduler's decisions differ (checksum {}, recorded {}): {found}",
        checksum(*found_checksum),
        checksum(*recorded)
    )]
    Decision {
        /// The input number, starting at 1.
        input: u64,
        /// Time of the input.
        at: Time,
        /// The recorded checksum of the effects, or `None` if there were none.
        recorded: Option<u32>,
        /// The checksum of the replayed effects, or `None` if there are none.
        found_checksum: Option<u32>,
        /// A description of the replayed effects.
        found: String,
    },
    /// The state of a component differs from the recorded one.
    #[error(
        "input {input} at {at:?}: {component} differs ({found:016x}, recorded {recorded:016x}); it last matched after input {since}"
    )]
    Component {
        /// The last input before the state was compared.
        input: u64,
        /// Time of that input.
        at: Time,
        /// The component.
        component: String,
        /// The recorded digest.
        recorded: u64,
        /// The digest in the replay.
        found: u64,
        /// The last input after which the digests matched.
        since: u64,
    },
    /// A snapshot restores to another state than the one that it was taken from.
    #[error(
        "input {input}: the snapshot in line {line} restores to another state: {component} differs ({found:016x}, recorded {recorded:016x})"
    )]
    Snapshot {
        /// The last input before the snapshot.
        input: u64,
        /// The first line of the snapshot.
        line: u64,
        /// The component.
        component: String,
        /// The recorded digest.
        recorded: u64,
        /// The digest of the restored scheduler.
        found: u64,
    },
    /// A record that is decoded on first use is invalid.
    #[error("{error}")]
    Invalid {
        /// The number of the input, or of the last input before the snapshot.
        input: u64,
        /// The cause.
        error: InvalidRecord,
    },
    /// The number of inputs differs from the recorded count.
    #[error("the recording counts {recorded} inputs here, but contains {found}")]
    Count {
        /// The count stored in the recording.
        recorded: u64,
        /// The number of inputs read.
        found: u64,
    },
}

impl Divergence {
    /// Returns the number of the last input before the difference was detected.
    pub const fn input(&self) -> u64 {
        match self {
            Self::Decision { input, .. }
            | Self::Component { input, .. }
            | Self::Snapshot { input, .. }
            | Self::Invalid { input, .. } => *input,
            Self::Count { found, .. } => *found,
        }
    }
}

fn checksum(value: Option<u32>) -> String {
    value.map_or_else(|| "none".to_owned(), |value| format!("{value:08x}"))
}

/// An error that stops a replay.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// A scheduler cannot be built from the header.
    #[error("cannot build a scheduler from the recording: {0}")]
    Header(#[from] HeaderError),
    /// Reading the recording failed.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The replay differs from the recording.
    #[error("the replay differs: {0}")]
    Diverged(Divergence),
    /// A snapshot is corrupt.
    #[error(transparent)]
    Invalid(InvalidRecord),
    /// A rewind record refers to an input that has not occurred yet.
    #[error("the recording rewinds to input {to}, but has only {inputs}")]
    RewindAhead {
        /// The input number to rewind to.
        to: u64,
        /// The number of inputs read so far.
        inputs: u64,
    },
}

impl From<Divergence> for ReplayError {
    fn from(divergence: Divergence) -> Self {
        match divergence {
            Divergence::Invalid { error, .. } => Self::Invalid(error),
            other => Self::Diverged(other),
        }
    }
}

/// A scheduler that is driven by the inputs of a recording and verified against it, record by record.
#[derive(Clone, Debug)]
pub struct Replayer {
    scheduler: Scheduler,
    effects: Vec<Effect>,
    inputs: u64,
    now: Time,
    /// The input after which the digests last matched.
    last_match: u64,
    header: Arc<Header>,
}

impl Replayer {
    /// Creates the scheduler in its state before the first input.
    ///
    /// # Errors
    /// Returns an error if this build cannot create the scheduler that the header describes.
    pub fn new(header: &Header, registry: &Registry, is_tracing: bool) -> Result<Self, HeaderError> {
        Ok(Self::with_scheduler(header.scheduler(registry, is_tracing)?, header))
    }

    /// Wraps an existing scheduler of the session that `header` describes.
    pub fn with_scheduler(scheduler: Scheduler, header: &Header) -> Self {
        let now = header.start;
        let header = Arc::new(header.clone());
        Self { scheduler, effects: Vec::new(), inputs: 0, now, last_match: 0, header }
    }

    fn compares_digests(&self) -> bool {
        self.header.digest_version == DIGEST_VERSION
    }

    /// Returns the header of the recording.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the scheduler.
    pub fn scheduler(&self) -> &Scheduler {
        &self.scheduler
    }

    /// Returns the scheduler mutably, to toggle tracing or drain its internal errors.
    pub fn scheduler_mut(&mut self) -> &mut Scheduler {
        &mut self.scheduler
    }

    /// Returns the number of the last input read from the recording.
    pub fn inputs(&self) -> u64 {
        self.inputs
    }

    /// Returns the time of the last input.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the effects of the last input. They are not executed: the recording contains their results.
    pub fn effects(&self) -> &[Effect] {
        &self.effects
    }

    /// Continues with input number `next` of the file. The inputs before it belong to other branches.
    pub fn skip_to(&mut self, next: u64) {
        if next != self.inputs + 1 {
            self.last_match = self.inputs;
            self.inputs = next - 1;
        }
    }

    /// Passes an input to the scheduler without verifying its effects.
    pub fn input(&mut self, at: Time, input: Input) {
        self.scheduler.handle(at, input);
        self.effects.clear();
        self.effects.extend(std::iter::from_fn(|| self.scheduler.poll_effect()));
        self.inputs += 1;
        self.now = at;
    }

    /// Replaces the state with that of a snapshot, and verifies it against the snapshot's digests.
    ///
    /// # Errors
    /// Returns an error, and keeps the state, if the snapshot is corrupt or restores to another state.
    pub fn restore(&mut self, snapshot: &RecordedSnapshot) -> Result<(), Divergence> {
        let input = snapshot.inputs;
        let line = snapshot.line;
        let invalid = |error| Divergence::Invalid { input, error };
        let state = snapshot.decode().map_err(invalid)?;
        let scheduler = self.restored(&state).map_err(|error| invalid(snapshot.invalid(&error)))?;
        if self.compares_digests()
            && let Some((component, recorded, found)) = first_difference(&scheduler, &snapshot.digest)
        {
            return Err(Divergence::Snapshot { input, line, component, recorded, found });
        }
        self.replace_scheduler(scheduler, snapshot.at);
        self.inputs = input;
        self.last_match = input;
        Ok(())
    }

    /// Like `restore`, but also returns watch events that lead from the earlier objects to those of the snapshot.
    /// Pending pods come last.
    ///
    /// # Errors
    /// See [`Self::restore`].
    pub fn restore_with_changes(&mut self, snapshot: &RecordedSnapshot) -> Result<Vec<Input>, Divergence> {
        let before = self.scheduler.objects().clone();
        self.restore(snapshot)?;
        Ok(object_changes(&before, self.scheduler.objects()))
    }

    /// Builds a scheduler of this session with the given state.
    pub(crate) fn restored(&self, state: &StateSnapshot) -> Result<Scheduler, RestoreFailure> {
        let initial = self.header.scheduler(self.scheduler.registry(), self.scheduler.is_tracing())?;
        Ok(initial.restore(state)?)
    }

    /// Continues at time `at` with another scheduler.
    pub(crate) fn replace_scheduler(&mut self, scheduler: Scheduler, at: Time) {
        self.scheduler = scheduler;
        self.now = at;
        self.effects.clear();
    }

    /// Applies a record: replays and verifies an input, or verifies a digest or the final input count. A snapshot is
    /// restored if the inputs do not lead to it, and otherwise only its digests are verified.
    /// Markers, notes and rewinds are ignored.
    ///
    /// # Errors
    /// Returns the first divergence.
    pub fn apply(&mut self, record: Record) -> Result<(), Divergence> {
        match record {
            Record::Input { at, input, decided: recorded } => {
                self.input(at, *input);
                let found_checksum = decisions_checksum(&self.effects);
                if found_checksum == recorded {
                    return Ok(());
                }
                let found = describe_all(&self.effects);
                Err(Divergence::Decision { input: self.inputs, at, recorded, found_checksum, found })
            }
            Record::Digest { inputs, parts } => {
                self.verify_count(inputs)?;
                self.verify_digests(&parts)
            }
            Record::Snapshot(snapshot) => {
                self.verify_count(snapshot.inputs)?;
                if snapshot.is_continuous() {
                    self.verify_digests(&snapshot.digest)
                } else {
                    self.restore(&snapshot)
                }
            }
            Record::End { inputs, .. } => self.verify_count(inputs),
            Record::Mark(_) | Record::Rewind { .. } => Ok(()),
        }
    }

    fn verify_count(&self, recorded: u64) -> Result<(), Divergence> {
        let found = self.inputs;
        if recorded == found { Ok(()) } else { Err(Divergence::Count { recorded, found }) }
    }

    fn verify_digests(&mut self, parts: &IndexMap<String, u64>) -> Result<(), Divergence> {
        if !self.compares_digests() {
            return Ok(());
        }
        if let Some((component, recorded, found)) = first_difference(&self.scheduler, parts) {
            let input = self.inputs;
            let at = self.now;
            let since = self.last_match;
            return Err(Divergence::Component { input, at, component, recorded, found, since });
        }
        self.last_match = self.inputs;
        Ok(())
    }
}

/// The reason that a decoded snapshot yields no scheduler.
#[derive(Debug, thiserror::Error)]
pub enum RestoreFailure {
    /// No scheduler can be built from the header.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// The state is invalid.
    #[error(transparent)]
    State(#[from] RestoreError),
}

/// Returns the first component whose digest differs, with the recorded and the actual digest.
fn first_difference(scheduler: &Scheduler, recorded: &IndexMap<String, u64>) -> Option<(String, u64, u64)> {
    scheduler.digest_parts().into_iter().find_map(|(component, found)| {
        let recorded = recorded.get(component).copied().unwrap_or_default();
        (recorded != found).then(|| (component.to_owned(), recorded, found))
    })
}

/// Returns the watch events that lead from one set of objects to another. Pending pods come last.
pub fn object_changes(before: &ObjectStore, after: &ObjectStore) -> Vec<Input> {
    let counterpart = |store: &ObjectStore, object: &Object| {
        store.get(object.kind(), &object.key()).filter(|other| other.metadata().uid == object.metadata().uid)
    };
    let deleted = before.iter().filter(|object| counterpart(after, object).is_none()).map(Input::Deleted);
    let mut current: Vec<Object> = after.iter().collect();
    current.sort_by_key(|object| match object {
        Object::Pod(pod) => Some(!pod.is_assigned()),
        _ => None,
    });
    let changed = current.into_iter().filter_map(|new| match counterpart(before, &new) {
        None => Some(Input::Added(new)),
        Some(old) => (old != new).then_some(Input::Updated { old, new }),
    });
    deleted.chain(changed).collect()
}

/// The result of verifying a recording.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct CheckReport {
    /// The version of the recorded cluster, once the header is read.
    pub version: Option<SelectedVersion>,
    /// Whether the scheduler never operated, so that all of its cycles are predictions.
    pub has_only_observed: bool,
    /// Number of lines read, including the header.
    pub lines: u64,
    /// Number of inputs passed to the scheduler.
    pub inputs: u64,
    /// Number of digest records.
    pub digests: u64,
    /// Whether digests were compared. Digests of a different version are skipped.
    pub compares_digests: bool,
    /// Number of snapshots.
    pub snapshots: u64,
    /// The gaps, each with the time at which the recording resumes.
    pub gaps: Vec<(Time, Gap)>,
    /// Number of rewinds.
    pub rewinds: u64,
    /// Number of markers and notes.
    pub marks: u64,
    /// The time of the last input.
    pub last: Time,
    /// The reason in the end record, or `None` if that record was not read.
    pub end: Option<String>,
}

/// Replays and verifies a whole recording. Every snapshot is compared with the replayed state and then restored, which
/// also verifies that each segment can be replayed alone.
///
/// `open` reopens the recording at each rewind, to replay the inputs that lead to the rewind target. `report`
/// is updated as the replay proceeds, so it is also valid after an error.
///
/// # Errors
/// Returns an error if the recording cannot be read or replayed, or if the replay diverges.
pub fn check<R: BufRead>(
    open: Open<'_, R>,
    registry: &Registry,
    report: &mut CheckReport,
) -> Result<(), ReplayError> {
    let mut reader = RecordingReader::new(open()?)?;
    let mut replayer = Replayer::new(reader.header(), registry, false)?;
    report.lines = 1;
    report.version = reader.header().version();
    report.compares_digests = replayer.compares_digests();

    let mut tree = InputTree::default();
    while let Some(entry) = reader.next_entry()? {
        report.lines = entry.line;
        match &entry.record {
            Record::Input { .. } => tree.push(),
            Record::Digest { .. } => report.digests += 1,
            Record::Snapshot(snapshot) => {
                report.snapshots += 1;
                if let Some(gap) = snapshot.gap {
                    report.gaps.push((snapshot.at, gap));
                }
            }
            Record::Mark(mark) => {
                report.marks += u64::from(matches!(mark.kind, MarkKind::Marker | MarkKind::Note))
            }
            Record::Rewind { input } => {
                if *input > replayer.inputs() {
                    return Err(ReplayError::RewindAhead { to: *input, inputs: replayer.inputs() });
                }
                report.rewinds += 1;
                tree.rewind(*input);
                replayer = replay_branch(open()?, registry, &tree)?;
            }
            Record::End { reason, .. } => report.end = Some(reason.clone()),
        }

        let outcome = match entry.record {
            Record::Snapshot(snapshot) if snapshot.is_continuous() => replayer
                .apply(Record::Snapshot(Arc::clone(&snapshot)))
                .and_then(|()| replayer.restore(&snapshot)),
            record => replayer.apply(record),
        };

        report.inputs = replayer.inputs();
        report.last = replayer.now();
        report.has_only_observed = replayer.scheduler().observed_periods().has_only_observed();
        outcome?;
    }
    Ok(())
}

/// Replays the inputs on the current branch of the tree.
fn replay_branch<R: BufRead>(
    reader: R,
    registry: &Registry,
    tree: &InputTree,
) -> Result<Replayer, ReplayError> {
    let mut reader = BranchReader::new(reader, tree.current_branch())?;
    let mut replayer = Replayer::new(reader.header(), registry, false)?;

    while reader.inputs_read() < tree.position() {
        match reader.next_record()? {
            Some(Record::Input { at, input, .. }) => replayer.input(at, *input),
            Some(Record::Snapshot(snapshot)) if !snapshot.is_continuous() => replayer.restore(&snapshot)?,
            Some(_) => {}
            None => break,
        }
    }

    replayer.last_match = tree.position();
    replayer.inputs = tree.inputs();
    Ok(replayer)
}
