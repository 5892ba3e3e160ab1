//! Unix signals, job control and the exit watchdog.

use std::io;
use std::io::Read as _;
use std::os::unix::net::UnixStream;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::Duration;

use rustix::process::{Pid, kill_process};
use rustix::termios::{OptionalActions, tcgetattr, tcsetattr};
use signal_hook::consts::{SIGCONT, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP};
use signal_hook::low_level::pipe;
use signal_hook::{SigId, flag};
use tokio::signal::unix::{Signal as Stream, SignalKind, signal};

use schedscope_session::SessionHandle;

use super::{ForegroundChild, Signal, suspend};
use crate::terminal;

/// Timeout for the event loop to handle a termination signal, and then again for restoring the terminal.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of the last termination signal, or 0 if none was received.
static TERMINATION_SIGNAL: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);

/// Keeps the process stopped while it is in the background, as after `bg`. Returns false if it was
/// resumed only to terminate, as by `kill %1`: touching the terminal from the background would make the
/// kernel stop it again indefinitely.
///
/// # Errors
/// Returns an error if the process cannot be stopped.
#[expect(clippy::disallowed_methods, reason = "the signal may be on its way to another thread")]
pub(crate) fn wait_for_foreground() -> io::Result<bool> {
    let is_in_background =
        || rustix::termios::tcgetpgrp(io::stdout()).is_ok_and(|group| group != rustix::process::getpgrp());
    let is_alive = || TERMINATION_SIGNAL.load(Ordering::SeqCst) == 0;
    while is_in_background() && is_alive() {
        thread::sleep(SHUTDOWN_TIMEOUT / 10);
        if is_in_background() && is_alive() {
            signal_hook::low_level::raise(signal_hook::consts::SIGSTOP)?;
        }
    }
    Ok(is_alive())
}

/// The signals that the console handles.
pub struct Signals {
    terminate: Stream,
    hangup: Stream,
    interrupt: Stream,
    quit: Stream,
    stop: Stream,
    cont: Stream,
    resized: Stream,
    watchdog: Watchdog,
}

impl Signals {
    /// Installs the signal handlers. Requires a tokio runtime.
    pub fn new() -> io::Result<Self> {
        Ok(Self {
            watchdog: Watchdog::start()?,
            terminate: signal(SignalKind::terminate())?,
            hangup: signal(SignalKind::hangup())?,
            interrupt: signal(SignalKind::interrupt())?,
            quit: signal(SignalKind::quit())?,
            stop: signal(SignalKind::from_raw(SIGTSTP))?,
            cont: signal(SignalKind::from_raw(SIGCONT))?,
            resized: signal(SignalKind::window_change())?,
        })
    }

    /// Waits for the next signal.
    pub async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.terminate.recv() => Signal::Terminate(SignalKind::terminate().as_raw_value()),
            _ = self.hangup.recv() => Signal::Terminate(SignalKind::hangup().as_raw_value()),
            _ = self.interrupt.recv() => Signal::Terminate(SignalKind::interrupt().as_raw_value()),
            _ = self.quit.recv() => Signal::Terminate(SIGQUIT),
            _ = self.stop.recv() => Signal::Stop,
            _ = self.cont.recv() => Signal::Continue,
            _ = self.resized.recv() => Signal::Resized,
        }
    }

    /// Runs a program that uses the terminal, and waits for it. The keyboard's signals reach both processes: ctrl-c
    /// is left to the child, and ctrl-z stops both.
    pub(crate) async fn run_in_foreground(
        &mut self,
        command: &mut Command,
        session: &SessionHandle,
    ) -> io::Result<ForegroundChild> {
        let settings = tcgetattr(io::stdout()).ok();
        self.watchdog.ignore_keyboard();
        let result = self.wait_for_child(command, session).await;
        self.watchdog.watch_keyboard()?;

        // A child that was killed may have left the terminal in raw mode.
        if let Ok(ForegroundChild::Exited(_)) = &result
            && let Some(settings) = settings
            && wait_for_foreground()?
        {
            tcsetattr(io::stdout(), OptionalActions::Now, &settings)?;
        }
        result
    }

    async fn wait_for_child(
        &mut self,
        command: &mut Command,
        session: &SessionHandle,
    ) -> io::Result<ForegroundChild> {
        let mut child = command.spawn()?;
        let pid = Pid::from_child(&child);
        let mut exit = tokio::task::spawn_blocking(move || child.wait());

        let status = loop {
            tokio::select! {
                biased;
                signal = self.next() => match signal {
                    Signal::Terminate(SIGINT | SIGQUIT) | Signal::Continue | Signal::Resized => {}
                    Signal::Stop => suspend(session).await?,
                    Signal::Terminate(number) => {
                        // This fails only if the child has already exited.
                        let _ = kill_process(pid, rustix::process::Signal::TERM);
                        return Ok(ForegroundChild::Terminated(number));
                    }
                },
                status = &mut exit => break status??,
            }
        };

        // Let the runtime deliver the signal that may have ended the child. New streams do not receive it.
        tokio::task::yield_now().await;
        let interrupt = signal(SignalKind::interrupt())?;
        self.quit = signal(SignalKind::quit())?;
        self.interrupt = interrupt;
        Ok(ForegroundChild::Exited(status))
    }
}

/// A thread that exits the process if it is still running shortly after a termination signal.
struct Watchdog {
    sender: UnixStream,
    /// The handlers of the signals that keys send.
    keyboard: Vec<SigId>,
}

impl Watchdog {
    fn start() -> io::Result<Self> {
        let (receiver, sender) = UnixStream::pair()?;
        let mut watchdog = Self { sender, keyboard: Vec::new() };
        watchdog.watch(SIGHUP)?;
        watchdog.watch(SIGTERM)?;
        watchdog.watch_keyboard()?;
        spawn_watchdog_thread(receiver)?;
        Ok(watchdog)
    }

    fn watch(&self, number: i32) -> io::Result<[SigId; 2]> {
        let value = usize::try_from(number).unwrap_or_default();
        let flag = flag::register_usize(number, Arc::clone(&TERMINATION_SIGNAL), value)?;
        Ok([flag, pipe::register(number, self.sender.try_clone()?)?])
    }

    fn watch_keyboard(&mut self) -> io::Result<()> {
        self.keyboard = [self.watch(SIGINT)?, self.watch(SIGQUIT)?].concat();
        Ok(())
    }

    fn ignore_keyboard(&mut self) {
        for id in self.keyboard.drain(..) {
            signal_hook::low_level::unregister(id);
        }
    }
}

fn spawn_watchdog_thread(mut receiver: UnixStream) -> io::Result<()> {
    thread::Builder::new().name("signals".to_owned()).spawn(move || {
        if receiver.read_exact(&mut [0]).is_err() {
            return;
        }

        // Nothing is sent on this channel; it only serves as a timer.
        let (_sender, never) = mpsc::channel::<()>();
        let _ = never.recv_timeout(SHUTDOWN_TIMEOUT);

        let (sender, restored) = mpsc::channel();
        let restorer = thread::Builder::new().spawn(move || {
            terminal::restore();
            let _ = sender.send(());
        });
        if restorer.is_ok() {
            let _ = restored.recv_timeout(SHUTDOWN_TIMEOUT);
        }

        let signal = i32::try_from(TERMINATION_SIGNAL.load(Ordering::SeqCst)).unwrap_or_default();
        std::process::exit(128 + signal);
    })?;
    Ok(())
}

/// Raises SIGHUP when the parent process exits or the terminal closes. The kernel sends it only when the
/// session leader exits, so a console orphaned by a script would keep the terminal from the resumed shell.
///
/// # Errors
/// Returns an error if the watcher thread cannot be spawned.
#[cfg(target_os = "linux")]
pub(crate) fn raise_sighup_when_orphaned() -> io::Result<()> {
    use rustix::event::{PollFd, PollFlags, poll};
    use rustix::process::{PidfdFlags, getppid, pidfd_open};

    // The parent cannot be watched if it is outside the container, or before Linux 5.3.
    let parent = getppid().and_then(|parent| pidfd_open(parent, PidfdFlags::empty()).ok());
    let watch = move || {
        let terminal = io::stdout();
        let mut watched = vec![PollFd::new(&terminal, PollFlags::HUP)];
        watched.extend(parent.iter().map(|parent| PollFd::new(parent, PollFlags::IN)));
        let closed = rustix::io::retry_on_intr(|| poll(&mut watched, None)).map_err(io::Error::from);
        if let Err(error) = closed.and_then(|_| signal_hook::low_level::raise(signal_hook::consts::SIGHUP)) {
            tracing::warn!("cannot watch the parent process: {error}");
        }
    };
    std::thread::Builder::new().name("parent".to_owned()).spawn(watch).map(drop)
}
