//! Reruns a recording with another scheduler configuration.
//!
//! A recording has all inputs of a scheduler. Some are what users did, such as the creation of a pod. The others follow
//! from that scheduler's decisions: a pod starts and completes only after it is bound, and is replaced only if it is
//! preempted. Another scheduler decides at other times, so these cannot be repeated at their recorded times.
//!
//! A [`Script`] separates the two kinds. What users did keeps its time. Everything else keeps its distance from its
//! cause: a pod that was bound at 10:00 and completed at 10:30 completes at 11:30 if the rerun binds it at 11:00. A
//! sandbox then plays the script, and executes the effects of its own scheduler.
//!
//! With the recorded configuration and seed, every cause has its recorded time, so the rerun equals the recording.

mod error;
mod images;
mod limits;
mod moment;
mod player;
mod pods;
mod scan;
mod script;

use std::io::Write;
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::SelectedVersion;
use schedscope_api::inventory::Inventory;
use schedscope_recording::recorder::{InputLog, Recorder, RecorderOptions};
use schedscope_recording::{Compression, Header};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::store::SandboxApi;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::SchedulerConfig;
use schedscope_scheduler::framework::runtime::{Registry, build_profiles};
use schedscope_scheduler::tasks::TaskMode;

pub use self::error::RerunError;
pub use self::limits::{FixedInput, Omission, RerunLimits};
pub use self::player::FinishedRerun;
use self::player::Player;
pub use self::scan::read_script;
pub use self::script::Script;

/// A script with the scheduler that plays it.
pub struct Rerun<'a> {
    script: &'a Script,
    config: &'a SchedulerConfig,
    registry: &'a Registry,
    /// The recorded options, as far as the configuration does not set them.
    pub options: SchedulerOptions,
}

impl<'a> Rerun<'a> {
    /// Prepares a rerun with the recorded seed.
    ///
    /// # Errors
    /// Returns an error if this build cannot read the recorded configuration.
    pub fn new(
        script: &'a Script,
        config: &'a SchedulerConfig,
        registry: &'a Registry,
    ) -> Result<Self, RerunError> {
        let recorded = script.header.options()?;
        let options = SchedulerOptions { task_mode: TaskMode::AtOnce, is_tracing: false, ..recorded };
        Ok(Self { script, config, registry, options: options.configured(config) })
    }

    /// Plays the script.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be created from the configuration.
    pub fn run(&self) -> Result<FinishedRerun, RerunError> {
        Ok(Player::play(self.script, self.sandbox(None)?))
    }

    /// Plays the script, and also returns the rerun as a recording. `version` is the Kubernetes version for which the
    /// configuration was loaded, and is stored in the header.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be created from the configuration.
    pub fn record(
        &self,
        version: Option<SelectedVersion>,
        compression: Compression,
    ) -> Result<(Vec<u8>, FinishedRerun), RerunError> {
        let recorded = &self.script.header;
        let source = format!("what if: {}", recorded.source);
        let omissions = Inventory { omitted_extenders: self.config.extender_urls(), ..Inventory::default() };
        let header = Header::new(self.config, &self.options, recorded.start, &source)?;
        let header = header.with_version(version).with_coverage(&omissions);

        let buffer = SharedBuffer::default();
        let options = RecorderOptions { compression, ..RecorderOptions::default() };
        let (recorder, input_log) = Recorder::start(Box::new(buffer.clone()), &header, options)?;

        let mut finished = Player::play(self.script, self.sandbox(Some(input_log))?);
        finished.sandbox.finish_recording("the recorded session ended here");
        recorder.finish()?;
        Ok((buffer.take(), finished))
    }

    fn sandbox(&self, input_log: Option<InputLog>) -> Result<Sandbox, RerunError> {
        let header = &self.script.header;
        let profiles = build_profiles(&self.config.profiles, self.registry, &self.config.gates);
        let profiles = profiles.map_err(RerunError::Profiles)?.into_values().collect();

        let sandbox =
            Sandbox::recorded(profiles, self.options.clone(), SandboxApi::default(), header.start, input_log);
        Ok(sandbox.map_err(RerunError::Scheduler)?.with_controllers(Controllers::new(header.seed)))
    }
}

/// An in-memory writer whose contents can be retrieved afterward.
#[derive(Clone, Debug, Default)]
pub struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

impl SharedBuffer {
    /// Removes and returns the bytes written so far.
    pub fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Write for SharedBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
