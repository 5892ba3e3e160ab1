//! The flight recorder of a live scheduler.
//!
//! The scheduler's thread appends its inputs to a ring in memory, with their objects shared and nothing serialized.
//! Everything else reads that ring on another thread: the history of a console, `--record`, the ring on disk, and
//! each save. The scheduler never waits for a reader.

mod autosave;
mod directory;
mod download;
mod event;
mod metrics;
mod output;
mod reader;
mod ring;
mod segment_writer;
mod size;

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};

use tokio::sync::{Semaphore, mpsc};

use schedscope_api::inventory::Inventory;
use schedscope_api::{Duration, Str, Time};
use schedscope_cluster::clock::now;
use schedscope_cluster::engine::Engine;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::live::LiveCheckpoint;
use schedscope_files::growing_file;
use schedscope_files::secret_file::create_directory;
use schedscope_recording::{Compression, InputSink, Mark, MarkKind};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;

pub use self::autosave::AutosaveSettings;
pub use self::directory::{DirectoryError, DiskSettings, history_paths, open_segments};
pub use self::download::Download;
pub use self::event::{FlightError, FlightEvent, SaveCause};
pub use self::output::OutputStatus;
pub use self::reader::Loss;
pub(crate) use self::reader::Reader;
pub(crate) use self::ring::Position;
pub use self::segment_writer::{RecordingFormat, SAVED};

use self::autosave::{Autosave, AutosaveCounts, TriggerSink};
use self::directory::DiskRing;
use self::event::Events;
use self::output::{Destination, Output};
use self::ring::{Ring, lock};
use crate::recording::{RECORDING_STOPPED, SESSION_CLOSED};

/// The shares of the memory budget, in sixteenths: the ring, the additional checkpoints of a console, and the
/// operations in its forks. The rest is a reserve for saves, and for freed memory that the allocator keeps.
const RING_SHARE: usize = 10;
const CHECKPOINT_SHARE: usize = 2;
const FORK_SHARE: usize = 1;
/// Estimated size of an operation in a fork, in bytes.
const FORK_OPERATION_BYTES: usize = 700;
const STREAMS_MAX: usize = 2;
/// The size of the chunks of a stream, and the number that are buffered.
const CHUNK_BYTES: usize = 1 << 16;
const CHUNKS_MAX: usize = 4;

/// The settings of a flight recorder.
#[derive(Debug)]
pub struct FlightSettings {
    /// How recordings are written.
    pub format: RecordingFormat,
    /// The memory budget of the ring and the history of a console, in bytes.
    pub memory: usize,
    /// How long inputs are retained.
    pub duration: Duration,
    /// Set if the ring is also written to disk.
    pub disk: Option<DiskSettings>,
    /// The settings for automatic saves.
    pub autosave: AutosaveSettings,
}

/// The chunks of a compressed recording. If saving fails, the last item is the error.
pub type RecordingStream = mpsc::Receiver<Result<Vec<u8>, FlightError>>;

#[derive(Debug, Default)]
struct Outputs {
    recording: Option<Output>,
    disk: Option<Output>,
}

/// A handle to the flight recorder of a live scheduler.
#[derive(Clone, Debug)]
pub struct FlightRecorder {
    ring: Ring,
    memory: usize,
    format: Arc<RecordingFormat>,
    events: Events,
    autosave: Arc<Autosave>,
    outputs: Arc<Mutex<Outputs>>,
    streams: Arc<Semaphore>,
    disk_ring: Option<DiskRing>,
}

impl FlightRecorder {
    /// Creates the recorder for an engine that has received no input yet, and starts the ring on disk.
    ///
    /// # Errors
    /// Returns an error if the directory cannot be created or a thread cannot be spawned.
    pub fn start(settings: FlightSettings, engine: &Engine) -> Result<Self, FlightError> {
        let FlightSettings { format, memory, duration, disk, autosave } = settings;

        let start = format.header.start;
        let inventory = Arc::new(engine.informers().inventory());
        let ring = Ring::new(start, engine.scheduler(), inventory, memory / 16 * RING_SHARE, duration);

        let format = Arc::new(format);
        let events = Events::new(ring.clone());
        let autosave = Arc::new(Autosave {
            settings: autosave,
            ring: ring.clone(),
            format: Arc::clone(&format),
            events: events.clone(),
            counts: AutosaveCounts::default(),
        });
        let outputs = Arc::default();
        let streams = Arc::new(Semaphore::new(STREAMS_MAX));
        let disk_ring = disk.map(|settings| DiskRing { settings, age_max: duration, process: start });
        let recorder = Self { ring, memory, format, events, autosave, outputs, streams, disk_ring };

        if let Some(disk) = &recorder.disk_ring {
            let path = disk.settings.directory.clone();
            let name = path.to_string_lossy().as_ref().into();
            create_directory(&path).map_err(|error| FlightError::File { path, error })?;
            let output = recorder.start_output(name, Destination::Disk(disk.clone()))?;
            lock(&recorder.outputs).disk = Some(output);
        }

        Ok(recorder)
    }

    /// Returns the sink for the engine's inputs.
    pub fn sink(&self) -> impl InputSink + use<> {
        TriggerSink::new(Arc::clone(&self.autosave))
    }

    /// Returns whether there are triggers, whose conditions require traces.
    pub(crate) fn has_triggers(&self) -> bool {
        !self.autosave.settings.triggers.is_empty()
    }

    pub(crate) fn format(&self) -> &RecordingFormat {
        &self.format
    }

    pub(crate) fn oldest_checkpoint(&self) -> Arc<LiveCheckpoint> {
        Arc::clone(&self.ring.lock().oldest().start)
    }

    pub(crate) fn reader(&self) -> Reader {
        Reader::oldest(&self.ring)
    }

    /// Returns the part of the memory budget that is left for the history of a console.
    pub(crate) fn history_limits(&self) -> HistoryLimits {
        HistoryLimits {
            checkpoint_bytes_max: self.memory / 16 * CHECKPOINT_SHARE,
            entries_max: self.memory / 16 * FORK_SHARE / FORK_OPERATION_BYTES,
            ..HistoryLimits::default()
        }
    }

    /// Sets the coverage of the inputs since the last poll, and of all later ones.
    pub fn set_inventory(&self, inventory: Arc<Inventory>) {
        self.ring.set_inventory(inventory);
    }

    /// Makes the latest inputs readable and enforces the limits. Returns the latest event that has not been returned.
    /// The scheduler's thread calls this between inputs.
    pub fn poll(&self, now: Time, scheduler: &Scheduler) -> Option<FlightEvent> {
        if self.ring.poll(now, scheduler) {
            let Outputs { recording, disk } = &mut *lock(&self.outputs);
            recording.iter_mut().chain(disk).for_each(Output::report_gap);
        }
        self.events.take()
    }

    /// Returns the event that [`Self::poll`] would return.
    pub fn take_event(&self) -> Option<FlightEvent> {
        self.events.take()
    }

    pub(crate) fn next_poll(&self, now: Time) -> Duration {
        self.ring.next_poll(now)
    }

    /// Waits until another thread requires a poll. Cancel safe.
    pub(crate) async fn poll_requested(&self) {
        self.ring.poll_requested().await;
    }

    /// Starts a segment, at which the next recording begins.
    pub fn start_segment(&self, now: Time, scheduler: &Scheduler) {
        self.ring.start_segment(now, scheduler);
    }

    fn start_output(&self, name: Str, destination: Destination) -> Result<Output, FlightError> {
        Output::start(
            name,
            destination,
            Reader::newest(&self.ring),
            Arc::clone(&self.format),
            self.events.clone(),
        )
    }

    /// Starts recording to a new file, from the start of the current segment. No recording may be active.
    ///
    /// # Errors
    /// Returns an error if the file cannot be created.
    pub fn record(&self, path: &Path) -> Result<(), FlightError> {
        let name = path.to_string_lossy();
        self.record_to(
            name.as_ref().into(),
            growing_file(path).map_err(FlightError::Create)?,
            Compression::from_file_name(&name),
        )
    }

    /// Like [`Self::record`], for any sink.
    ///
    /// # Errors
    /// Returns an error if a thread cannot be spawned.
    pub fn record_to(
        &self,
        name: Str,
        sink: impl Write + Send + 'static,
        compression: Compression,
    ) -> Result<(), FlightError> {
        let output = self.start_output(name, Destination::Sink(Some(Box::new(sink)), compression))?;
        lock(&self.outputs).recording = Some(output);
        Ok(())
    }

    /// Returns the state of the active recording.
    pub fn recording(&self) -> Option<OutputStatus> {
        lock(&self.outputs).recording.as_ref().map(Output::status)
    }

    /// Returns the state of the ring on disk.
    pub fn disk(&self) -> Option<OutputStatus> {
        lock(&self.outputs).disk.as_ref().map(Output::status)
    }

    /// Ends the active recording, and waits until it is written. Returns `None` if there is none.
    pub(crate) fn stop_recording(&self) -> Option<Result<OutputStatus, FlightError>> {
        let output = lock(&self.outputs).recording.take()?;
        Some(output.finish(RECORDING_STOPPED))
    }

    /// Saves the whole ring to a file, and returns the number of inputs.
    ///
    /// # Errors
    /// Returns an error if the file cannot be written or the job is canceled. The file is then unchanged.
    pub fn save(&self, output: schedscope_files::Output, job: &JobHandle) -> Result<u64, FlightError> {
        segment_writer::save_file(&self.reader(), &self.format, output, job)
    }

    /// Starts a thread that writes the segments which cover the last `since`, including those that are only on disk.
    /// Dropping the stream ends the thread.
    ///
    /// # Errors
    /// Returns an error if too many streams are open or a thread cannot be spawned.
    pub fn stream(&self, since: Duration) -> Result<RecordingStream, FlightError> {
        let permit = Arc::clone(&self.streams).try_acquire_owned().map_err(|_| FlightError::Busy)?;

        let now = now();
        let reader = Reader::since(&self.ring, now, since);
        let format = Arc::clone(&self.format);
        let is_covered = now.saturating_since(self.oldest_checkpoint().at) >= since;
        let disk = if is_covered { None } else { self.disk_ring.clone() };

        let (sender, stream) = mpsc::channel(CHUNKS_MAX);
        let spawned = std::thread::Builder::new().name("save".to_owned()).spawn(move || {
            let sink = BufWriter::with_capacity(CHUNK_BYTES, ChunkSink(sender.clone()));
            let next = reader.position().segment;
            let result = match disk.map_or(Ok(Vec::new()), |disk| disk.paths_before(next, now, since)) {
                Ok(older) => segment_writer::save_after(older, &reader, &format, sink),
                Err(error) => Err(FlightError::ListDirectory(error)),
            };
            drop(permit);

            if let Err(error) = result {
                tracing::warn!(target: "live", "cannot send a recording: {error}");
                // The client may be gone.
                let _ = sender.blocking_send(Err(error));
            }
        });
        spawned.map(|_| stream).map_err(FlightError::Thread)
    }

    /// Ends the ring with the scheduler's final state.
    pub fn close(&self, now: Time, scheduler: &Scheduler) {
        self.ring.close(now, scheduler, true);
    }

    /// Ends the ring with the input that the scheduler was handling when it panicked, and saves it.
    pub fn close_after_panic(&self, now: Time, scheduler: &Scheduler) {
        self.ring.clone().mark(Mark::new(now, MarkKind::Note, "The scheduler panicked."), scheduler);
        self.ring.close(now, scheduler, false);
        self.autosave.save(SaveCause::Panic, now);
    }

    /// Waits until the outputs of a closed ring are written. Returns the state of the recording, if one was active.
    ///
    /// # Errors
    /// Returns an error if that recording is incomplete. An error of the ring on disk is only logged.
    pub fn finish(&self) -> Result<Option<OutputStatus>, FlightError> {
        let Outputs { recording, disk } = std::mem::take(&mut *lock(&self.outputs));
        // The output's thread has logged any other error.
        if let Some(Err(error @ FlightError::Unfinished(_))) = disk.map(|disk| disk.finish(SESSION_CLOSED)) {
            tracing::error!(target: "live", "{error}");
        }
        recording.map(|recording| recording.finish(SESSION_CLOSED)).transpose()
    }

    /// Returns the metrics in the Prometheus text format.
    pub fn metrics(&self) -> String {
        let outputs = [("disk", self.disk()), ("record", self.recording())];
        metrics::text(&self.ring, &outputs, &self.autosave.counts, now())
    }
}

/// Sends what is written to a [`RecordingStream`].
struct ChunkSink(mpsc::Sender<Result<Vec<u8>, FlightError>>);

impl Write for ChunkSink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let chunk = bytes.get(..CHUNK_BYTES).unwrap_or(bytes);
        let sent = self.0.blocking_send(Ok(chunk.to_vec()));
        sent.map(|()| chunk.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
