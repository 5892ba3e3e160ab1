//! Continuous outputs of the ring: the file of `--record` or `:record`, and the ring on disk.
//!
//! Each output has a thread that follows the ring, which is its only buffer. A failed write is retried, so a full disk
//! is the same as a slow one: nothing is lost until the ring evicts what has not been written. The output then
//! continues with a gap record and the snapshot of the oldest segment.

use std::io::{self, BufWriter, Write};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use schedscope_api::Str;
use schedscope_cluster::clock::now;
use schedscope_recording::Compression;
use schedscope_recording::recorder::RecorderStats;

use super::directory::DiskRing;
use super::event::{Events, FlightError, FlightEvent};
use super::reader::{Loss, Reader, SegmentStart};
use super::ring::lock;
use super::segment_writer::{RecordingFormat, STATE_TIMEOUT, SegmentWriter};

/// Interval at which new inputs are written and flushed, and a failed write is retried.
const WRITE_INTERVAL: Duration = Duration::from_millis(250);
/// Minimum interval between digests. A digest visits every object, so the interval grows with the cluster.
const DIGEST_INTERVAL: Duration = Duration::from_millis(500);
const DIGEST_INTERVAL_PER_OBJECT: Duration = Duration::from_micros(500);
const FINISH_TIMEOUT: Duration = Duration::from_secs(10);
/// The reason in the last record of a segment file.
const SEGMENT_ENDED: &str = "the next segment started";

/// The state of an output.
#[derive(Clone, Debug)]
pub struct OutputStatus {
    /// The path of the file or directory.
    pub name: Str,
    /// What has been written to the current file.
    pub stats: RecorderStats,
    /// The inputs that the ring evicted before they were written.
    pub loss: Loss,
    /// The error that is being retried, or that has stopped the output.
    pub failure: Option<Str>,
}

#[derive(Debug, Default)]
struct Progress {
    stats: RecorderStats,
    failure: Option<Str>,
    /// Set once the output is to end, to the reason for its last record.
    ending: Option<&'static str>,
    /// Set once the thread has exited.
    result: Option<Result<(), FlightError>>,
}

/// The state that an output shares with its thread.
#[derive(Debug)]
struct Shared {
    name: Str,
    events: Events,
    progress: Mutex<Progress>,
    changed: Condvar,
}

impl Shared {
    /// Waits for one interval. Returns the reason if the output is to end.
    fn wait(&self) -> Option<&'static str> {
        let waited =
            self.changed.wait_timeout_while(lock(&self.progress), WRITE_INTERVAL, |it| it.ending.is_none());
        waited.unwrap_or_else(PoisonError::into_inner).0.ending
    }

    /// Repeats an operation until it succeeds, or fails while the output is ending.
    fn retry<T>(&self, mut operation: impl FnMut() -> io::Result<T>) -> io::Result<T> {
        let mut has_failed = false;
        loop {
            let error = match operation() {
                Ok(value) if has_failed => {
                    lock(&self.progress).failure = None;
                    self.events.report(FlightEvent::WriteResumed { output: self.name.clone() });
                    return Ok(value);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) if lock(&self.progress).ending.is_none() => error,
                result => return result,
            };

            if !std::mem::replace(&mut has_failed, true) {
                lock(&self.progress).failure = Some(error.to_string().into());
                self.events.report(FlightEvent::WriteFailing { output: self.name.clone(), error });
            }
            self.wait();
        }
    }
}

struct Retrying {
    sink: Box<dyn Write + Send>,
    shared: Arc<Shared>,
}

impl Write for Retrying {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.shared.retry(|| self.sink.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.shared.retry(|| self.sink.flush())
    }
}

struct SegmentSink<W> {
    file: W,
    disk: DiskRing,
}

impl<W: Write> Write for SegmentSink<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes).or_else(|error| self.disk.free_space(&error, now()).and(Err(error)))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

pub(super) enum Destination {
    /// One recording. The sink is taken at the first segment.
    Sink(Option<Box<dyn Write + Send>>, Compression),
    /// One recording per segment.
    Disk(DiskRing),
}

#[derive(Debug)]
pub(super) struct Output {
    reader: Reader,
    shared: Arc<Shared>,
    /// Number of gaps that have been reported.
    n_gaps: u64,
}

impl Output {
    /// Starts writing what `reader` reads.
    pub fn start(
        name: Str,
        destination: Destination,
        reader: Reader,
        format: Arc<RecordingFormat>,
        events: Events,
    ) -> Result<Self, FlightError> {
        let shared = Arc::new(Shared { name, events, progress: Mutex::default(), changed: Condvar::new() });
        let mut thread = OutputThread {
            destination,
            writer: None,
            reader: reader.clone(),
            format,
            shared: Arc::clone(&shared),
        };

        let spawned = std::thread::Builder::new().name("recorder".to_owned()).spawn(move || {
            let result = thread.run();
            let Shared { name, events, progress, changed } = &*thread.shared;

            if let Err(error) = &result {
                let error = Str::from(error.to_string());
                lock(progress).failure = Some(error.clone());
                events.report(FlightEvent::OutputStopped { output: name.clone(), error });
            }
            lock(progress).result = Some(result);
            changed.notify_all();
        });
        spawned.map_err(FlightError::Thread)?;

        Ok(Self { reader, shared, n_gaps: 0 })
    }

    pub fn status(&self) -> OutputStatus {
        let loss = self.reader.loss();
        let progress = lock(&self.shared.progress);
        OutputStatus {
            name: self.shared.name.clone(),
            stats: progress.stats,
            loss,
            failure: progress.failure.clone(),
        }
    }

    /// Reports a gap that an eviction has opened. The output's own thread may be blocked.
    pub(crate) fn report_gap(&mut self) {
        let n_gaps = self.reader.loss().gaps;
        if std::mem::replace(&mut self.n_gaps, n_gaps) < n_gaps {
            self.shared.events.report(FlightEvent::GapStarted { output: self.shared.name.clone() });
        }
    }

    /// Writes the rest of the ring and the end record.
    pub fn finish(self, reason: &'static str) -> Result<OutputStatus, FlightError> {
        let mut progress = lock(&self.shared.progress);
        progress.ending = Some(reason);
        self.shared.changed.notify_all();
        let waited =
            self.shared.changed.wait_timeout_while(progress, FINISH_TIMEOUT, |it| it.result.is_none());
        let result = waited.unwrap_or_else(PoisonError::into_inner).0.result.take();
        result.unwrap_or_else(|| Err(FlightError::Unfinished(self.shared.name.clone())))?;
        Ok(self.status())
    }
}

struct OutputThread {
    destination: Destination,
    writer: Option<SegmentWriter<BufWriter<Retrying>>>,
    reader: Reader,
    format: Arc<RecordingFormat>,
    shared: Arc<Shared>,
}

impl OutputThread {
    fn run(&mut self) -> Result<(), FlightError> {
        let ring = self.reader.ring().clone();
        let mut next_digest = Instant::now();
        let mut digested = ring.end();
        let mut ending = None;

        // The header stores what the lists cover.
        while ending.is_none() && ring.awaits_lists() {
            ending = self.shared.wait();
        }

        loop {
            let is_due = ending.is_some() || (Instant::now() >= next_digest && ring.end() != digested);
            let state = if is_due { ring.state(STATE_TIMEOUT) } else { None };
            let end = state.as_ref().map_or_else(|| ring.end(), |state| state.position);

            let mut is_dirty = false;
            while let Some(batch) = self.reader.read(end) {
                if let Some(start) = &batch.start {
                    self.start_segment(start)?;
                }
                if let Some(writer) = &mut self.writer {
                    batch.entries.iter().try_for_each(|entry| writer.entry(entry))?;
                }
                is_dirty = true;
            }

            if let Some(writer) = &mut self.writer {
                if let Some(state) = state.filter(|state| state.position == self.reader.position()) {
                    writer.digest(&state.checkpoint)?;
                    let n_objects = u32::try_from(state.checkpoint.n_objects()).unwrap_or(u32::MAX);
                    next_digest =
                        Instant::now() + DIGEST_INTERVAL.max(DIGEST_INTERVAL_PER_OBJECT * n_objects);
                    digested = state.position;
                    is_dirty = true;
                }

                match ending {
                    Some(reason) => writer.encoder.end(reason)?,
                    None if is_dirty => writer.encoder.flush()?,
                    None => {}
                }

                let inputs = writer.encoder.inputs();
                let bytes = writer.encoder.bytes();
                lock(&self.shared.progress).stats =
                    RecorderStats { inputs, bytes, ..RecorderStats::default() };
            }

            if ending.is_some() {
                return Ok(());
            }
            ending = self.shared.wait();
        }
    }

    fn start_segment(&mut self, start: &SegmentStart) -> Result<(), FlightError> {
        let opened: Option<(Box<dyn Write + Send>, Compression)> = match &mut self.destination {
            Destination::Sink(sink, compression) => sink.take().map(|sink| (sink, *compression)),
            Destination::Disk(disk) => {
                if let Some(mut writer) = self.writer.take() {
                    writer.encoder.end(SEGMENT_ENDED)?;
                }
                let file = self.shared.retry(|| disk.create(start.number, start.checkpoint.at, now()))?;
                Some((Box::new(SegmentSink { file, disk: disk.clone() }), Compression::Zstd))
            }
        };

        if let Some((sink, compression)) = opened {
            let sink = BufWriter::with_capacity(1 << 16, Retrying { sink, shared: Arc::clone(&self.shared) });
            self.writer = Some(SegmentWriter::new(sink, compression, &self.format, start)?);
        } else if let Some(writer) = &mut self.writer {
            writer.segment(start)?;
        }

        if start.n_lost > 0 {
            let output = self.shared.name.clone();
            self.shared.events.report(FlightEvent::GapEnded { output, n_lost: start.n_lost });
        }
        Ok(())
    }
}
