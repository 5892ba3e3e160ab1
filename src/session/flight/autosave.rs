//! Saves the ring when a trigger's condition matches, or when the scheduler panics.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;

use schedscope_api::{Duration, Time};
use schedscope_cluster::engine::event_of;
use schedscope_debugger::breakpoints::{Condition, SchedulerProgress, find_matches};
use schedscope_files::Output;
use schedscope_files::secret_file::create_directory;
use schedscope_recording::{InputSink, Mark, MarkKind};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::Input;

use super::directory::{autosave_path, prune_autosaves};
use super::event::{Events, FlightError, FlightEvent, SaveCause};
use super::reader::Reader;
use super::ring::Ring;
use super::segment_writer::{RecordingFormat, save_file};

/// The settings for automatic saves.
#[derive(Clone, Debug, Default)]
pub struct AutosaveSettings {
    /// The conditions that trigger a save.
    pub triggers: Vec<Condition>,
    /// The directory of the files.
    pub directory: Option<PathBuf>,
    /// Minimum time between two triggered saves.
    pub interval: Duration,
    /// Maximum number of files, for triggers and for panics each. The oldest are removed.
    pub files_max: usize,
}

#[derive(Debug, Default)]
pub(super) struct AutosaveCounts {
    pub saved: AtomicU64,
    pub failed: AtomicU64,
    pub rate_limited: AtomicU64,
}

#[derive(Debug)]
pub(super) struct Autosave {
    pub settings: AutosaveSettings,
    pub ring: Ring,
    pub format: Arc<RecordingFormat>,
    pub events: Events,
    pub counts: AutosaveCounts,
}

impl Autosave {
    /// Saves the whole ring on this thread, and reports the result.
    pub fn save(&self, cause: SaveCause, at: Time) {
        let result = self.write(&cause, at);
        self.report(cause, result);
    }

    fn write(&self, cause: &SaveCause, at: Time) -> Result<PathBuf, FlightError> {
        let directory = self.settings.directory.as_deref().ok_or(FlightError::NoAutosaveDirectory)?;
        let in_directory = |error| FlightError::File { path: directory.to_owned(), error };
        create_directory(directory).map_err(in_directory)?;
        let file = autosave_path(directory, cause, at);
        save_file(&Reader::oldest(&self.ring), &self.format, Output::new(&file), &JobHandle::default())?;
        prune_autosaves(directory, cause, self.settings.files_max).map_err(in_directory)?;
        Ok(file)
    }

    fn report(&self, cause: SaveCause, result: Result<PathBuf, FlightError>) {
        let (count, event) = match result {
            Ok(file) => (&self.counts.saved, FlightEvent::Saved { cause, file }),
            Err(error) => (&self.counts.failed, FlightEvent::SaveFailed { cause, error }),
        };
        count.fetch_add(1, Ordering::Relaxed);
        self.events.report(event);
    }
}

/// Appends the scheduler's inputs to the ring, and evaluates the triggers after each.
#[derive(Debug)]
pub(super) struct TriggerSink {
    ring: Ring,
    autosave: Arc<Autosave>,
    /// The scheduler's progress before the current input, if there are triggers.
    before: Option<SchedulerProgress>,
    /// When the last save was triggered.
    last_save: Option<Time>,
    saving: Option<JoinHandle<()>>,
}

impl TriggerSink {
    pub fn new(autosave: Arc<Autosave>) -> Self {
        Self { ring: autosave.ring.clone(), autosave, before: None, last_save: None, saving: None }
    }

    fn check_triggers(&mut self, before: &SchedulerProgress, at: Time, input: &Input, scheduler: &Scheduler) {
        let AutosaveSettings { triggers, interval, .. } = &self.autosave.settings;
        let conditions: Vec<&Condition> = triggers.iter().collect();
        let matches = find_matches(&conditions, before, scheduler, event_of(input).as_slice());
        let first =
            matches.first().and_then(|found| triggers.iter().find_map(|it| Some((it, found.hit_of(it)?))));
        let Some((condition, hit)) = first else { return };

        if self.last_save.is_some_and(|last| at.saturating_since(last) < *interval)
            || self.saving.as_ref().is_some_and(|thread| !thread.is_finished())
        {
            self.autosave.counts.rate_limited.fetch_add(1, Ordering::Relaxed);
            return;
        }

        self.last_save = Some(at);
        self.ring.mark(Mark::new(at, MarkKind::Marker, &format!("trigger at {hit}")), scheduler);

        let cause = SaveCause::Trigger(condition.text().to_owned());
        let save = {
            let autosave = Arc::clone(&self.autosave);
            let cause = cause.clone();
            move || autosave.save(cause, at)
        };
        match std::thread::Builder::new().name("autosave".to_owned()).spawn(save) {
            Ok(thread) => self.saving = Some(thread),
            Err(error) => self.autosave.report(cause, Err(FlightError::Thread(error))),
        }
    }
}

impl InputSink for TriggerSink {
    fn before_input(&mut self, at: Time, input: &Input, scheduler: &Scheduler) {
        self.ring.before_input(at, input, scheduler);
        self.before = (!self.autosave.settings.triggers.is_empty()).then(|| SchedulerProgress::of(scheduler));
    }

    fn record(&mut self, at: Time, input: &Input, effects: &[Effect], scheduler: &Scheduler) {
        self.ring.record(at, input, effects, scheduler);
        if let Some(before) = self.before.take() {
            self.check_triggers(&before, at, input, scheduler);
        }
    }

    fn mark(&mut self, mark: Mark, scheduler: &Scheduler) {
        self.ring.mark(mark, scheduler);
    }
}
