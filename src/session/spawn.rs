//! Starts the thread of a sandbox or a replay.

use std::io;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_apiserver::publish::SessionWriter;
use schedscope_apiserver::watch_cache::WatchCache;
use schedscope_debugger::Debugger;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_recording::Masking;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::framework::runtime::Registry;

use crate::backend::{Backend as _, Message, Sender, SessionLoop};
use crate::command::{RunCommand, Speed};
use crate::handle::SessionHandle;
use crate::input::LoadMessages;
use crate::recording::{RecordingControl, SESSION_CLOSED};
use crate::sandbox::SandboxBackend;
use crate::scan::{Scan, SpawnError};
use crate::view::{NoticeLevel, RunState};

/// Starts a paused sandbox session on a new thread.
///
/// # Errors
/// Returns an error if the thread cannot be spawned.
pub fn spawn_sandbox(
    sandbox: Sandbox,
    source: Str,
    loaded: Option<LoadMessages>,
    recording: Option<RecordingControl>,
) -> io::Result<SessionHandle> {
    let mut backend = SandboxBackend::with_latencies(sandbox);
    backend.set_load_messages(loaded);
    Ok(spawn(backend, source, recording)?.0)
}

/// Like [`spawn_sandbox`], but serves the sandbox to API clients through `cache`.
///
/// If `speed` is set, the session starts running at that speed. `greeting` is its first notice. The returned
/// `Writer` submits the clients' writes.
///
/// # Errors
/// Returns an error if the thread cannot be spawned.
pub fn spawn_served(
    mut sandbox: Sandbox,
    source: Str,
    loaded: Option<LoadMessages>,
    recording: Option<RecordingControl>,
    cache: Arc<WatchCache>,
    speed: Option<Speed>,
    greeting: &str,
) -> io::Result<(SessionHandle, SessionWriter)> {
    sandbox.enable_change_feed();
    let mut backend = SandboxBackend::with_latencies(sandbox);
    backend.set_load_messages(loaded);
    backend.serve_api(cache);

    if let Some(speed) = speed {
        backend.command(RunCommand::SetSpeed(speed));
        backend.command(RunCommand::Continue);
    }
    backend.notices().push(NoticeLevel::Info, greeting.to_owned());

    let (handle, sender) = spawn(backend, source, recording)?;
    Ok((handle, SessionWriter::new(move |ticket| sender.send(Message::Event(ticket)).is_ok())))
}

/// Starts a paused replay session on a new thread. A second thread scans the recording ahead.
///
/// # Errors
/// Returns an error if this build cannot create a scheduler from the recording, or a thread cannot be
/// spawned.
pub fn spawn_replay(
    recorded: &RecordedSession,
    registry: &Registry,
    source: Str,
) -> Result<SessionHandle, SpawnError> {
    let debugger = Debugger::of_recording(recorded, registry, HistoryLimits::default())?;
    spawn_replay_at(recorded, debugger, registry, source, None)
}

/// Like [`spawn_replay`], at the position of a debugger of that recording. The console starts by showing `warning`.
///
/// # Errors
/// See [`spawn_replay`].
pub fn spawn_replay_at(
    recorded: &RecordedSession,
    debugger: Debugger,
    registry: &Registry,
    source: Str,
    warning: Option<String>,
) -> Result<SessionHandle, SpawnError> {
    let scan = Scan::start(recorded, registry)?;
    let mut backend = SandboxBackend::with_debugger(debugger);
    backend.set_scan(scan);
    if let Some(warning) = warning {
        backend.warn(warning);
    }

    let recording = RecordingControl::new(recorded.header.clone(), Masking::default(), None);
    Ok(spawn(backend, source, Some(recording))?.0)
}

fn spawn(
    mut backend: SandboxBackend,
    source: Str,
    recording: Option<RecordingControl>,
) -> io::Result<(SessionHandle, Sender<SandboxBackend>)> {
    let job = JobHandle::default();
    backend.set_job(&job);
    backend.set_source(source);
    backend.set_recording_control(recording.unwrap_or_default());

    let (mut session, sender) = SessionLoop::new(&mut backend)?;
    let handle = SessionHandle::new(sender.clone(), session.views.subscribe(), job);
    std::thread::Builder::new().name("session".to_owned()).spawn(move || {
        let close = |backend: &mut SandboxBackend| backend.finish_recording(SESSION_CLOSED);
        let Some(message) = session.run_catching_panic(&mut backend, close) else { return };

        tracing::error!(target: "session", "the session has ended with a panic: {message}");
        session.views.send_modify(|view| {
            let view = Arc::make_mut(view);
            view.failure = Some(message.into());
            view.run_state = RunState::Paused;
        });
        // The UI keeps showing the last view until the user quits.
        session.wait_for_quit();
    })?;

    Ok((handle, sender))
}
