//! The settings with which a session's recordings, saves and journal are written.

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use schedscope_debugger::Target;
use schedscope_recording::recorder::{InputLog, Recorder, RecorderError, RecorderOptions};
use schedscope_recording::{Compression, Header, Masking};

use crate::save_request::RecordTo;

/// How one recording of a session is written.
#[derive(Clone, Debug)]
pub(crate) struct RecordingFormat {
    pub header: Header,
    pub masking: Masking,
    pub is_redacted: bool,
    pub flush_interval: Duration,
}

impl RecordingFormat {
    pub fn path(&self, to: &RecordTo) -> PathBuf {
        match to {
            RecordTo::File(path) => path.clone(),
            RecordTo::AnyFile if self.is_redacted => unused_path("redacted"),
            RecordTo::AnyFile => unused_path(&self.header.source),
        }
    }

    /// Starts a recording with the state of `start`.
    pub fn start(
        &self,
        start: &Target,
        sink: Box<dyn Write + Send>,
        compression: Compression,
    ) -> Result<(Recorder, InputLog), RecorderError> {
        let (header, options) = self.settings(start, compression);
        let (recorder, mut log) = Recorder::start(sink, &header, options)?;
        log.resume(start.now(), start.scheduler(), None);
        Ok((recorder, log))
    }

    pub fn settings(&self, start: &Target, compression: Compression) -> (Header, RecorderOptions) {
        let options = RecorderOptions {
            compression,
            masking: self.masking.clone(),
            redact_with: self.is_redacted.then(|| start.scheduler().registry().clone()),
            flush_interval: self.flush_interval,
            ..RecorderOptions::default()
        };
        (self.header.clone().with_coverage(start.inventory()), options)
    }
}

/// Derives an unused file name from the name of the cluster.
fn unused_path(source: &str) -> PathBuf {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let stem: String = source.chars().map(|c| if is_safe(c) { c } else { '-' }).collect();
    let numbered = |n: u32| PathBuf::from(format!("{stem}-{n}.rec"));
    (1..10_000).map(numbered).find(|path| !path.exists()).unwrap_or_else(|| numbered(10_000))
}
