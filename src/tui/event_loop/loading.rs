//! The screen that the console shows while its cluster is loaded.
//!
//! It has a thread of its own, because loading does not yield.

use std::io;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossterm::event::{Event, KeyEventKind};
use futures::channel::oneshot;
use ratatui::buffer::Buffer;

use super::input::TerminalInput;
use super::wait::until;
use crate::action::{Action, Context};
use crate::exit::{ExitReason, TuiError};
use crate::keymap::{Key, KeyTarget};
use crate::settings::Appearance;
use crate::signals::{Signal, Signals};
use crate::terminal::Terminal;
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::text;

/// The interval at which the screen is redrawn.
const TICK: Duration = Duration::from_millis(200);

/// What is being done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadingStatus {
    /// A description, such as `Decoding manifests`.
    pub task: String,
    /// The bytes that are done and their total, if the task has them.
    pub bytes: Option<(u64, u64)>,
}

/// An open screen. Dropping it restores the terminal.
#[derive(Debug)]
pub struct LoadingScreen {
    /// The thread that draws the screen. It stops when the channel is closed.
    drawing: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

impl LoadingScreen {
    /// Takes over the terminal. If the user quits, it is restored and `exit` is called, on another thread.
    ///
    /// # Errors
    /// Returns an error if the thread cannot be started.
    pub fn open(
        appearance: Appearance,
        status: impl Fn() -> LoadingStatus + Send + 'static,
        exit: fn(ExitReason),
    ) -> io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (stop, stopped) = oneshot::channel();
        let thread = std::thread::Builder::new().name("loading".to_owned()).spawn(move || {
            // A terminal that fails here fails for the console too, which reports it.
            if let Ok(Some(reason)) = runtime.block_on(show(&appearance, status, stopped)) {
                exit(reason);
            }
        })?;
        Ok(Self { drawing: Some((stop, thread)) })
    }
}

impl Drop for LoadingScreen {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.drawing.take() {
            drop(stop);
            let _ = thread.join();
        }
    }
}

/// Returns why the program has to exit, or `None` once `stopped` is closed.
async fn show(
    appearance: &Appearance,
    status: impl Fn() -> LoadingStatus,
    mut stopped: oneshot::Receiver<()>,
) -> Result<Option<ExitReason>, TuiError> {
    // Install the signal handlers first, so that a signal always restores the terminal.
    let mut signals = Signals::new()?;
    let mut terminal = Terminal::acquire(false)?;
    let mut input = TerminalInput::start();
    let started = Instant::now();

    loop {
        terminal.draw(|buf| {
            draw(buf, &status(), started.elapsed(), appearance);
            None
        })?;

        tokio::select! {
            biased;
            signal = signals.next() => match signal {
                Signal::Terminate(number) => return Ok(Some(ExitReason::Signal(number))),
                Signal::Stop => input.suspend(&mut terminal)?,
                Signal::Continue => input.resume(&mut terminal)?,
                Signal::Resized => terminal.invalidate(),
            },
            _ = &mut stopped => return Ok(None),
            event = input.next() => match event {
                Some(Ok(event)) => match action_of(&event, appearance) {
                    Some(Action::Quit) => return Ok(Some(ExitReason::Quit)),
                    Some(Action::Suspend) => input.suspend(&mut terminal)?,
                    _ => {}
                },
                Some(Err(_)) | None => return Ok(Some(ExitReason::TerminalGone)),
            },
            () = until(Some(Instant::now() + TICK)) => {}
        }
    }
}

fn action_of(event: &Event, appearance: &Appearance) -> Option<Action> {
    let key = event.as_key_event().filter(|key| key.kind != KeyEventKind::Release)?;
    match appearance.keymap.lookup(&[Context::Global], Key::from_event(&key)?)? {
        KeyTarget::Action(action) => Some(*action),
        _ => None,
    }
}

fn draw(buf: &mut Buffer, status: &LoadingStatus, elapsed: Duration, appearance: &Appearance) {
    let Appearance { theme, keymap, is_ascii, .. } = appearance;
    let area = buf.area;
    buf.set_style(area, theme.style(Role::Screen));

    let megabytes = |(done, total): (u64, u64)| format!(": {} of {} MB", done / 1_000_000, total / 1_000_000);
    let progress = format!("{}{}", status.task, status.bytes.map(megabytes).unwrap_or_default());
    let quit = keymap.key_for(Action::Quit, &[Context::Global]).map(|key| format!("{key} quit"));
    let lines = [
        (format!("Loading the cluster ({} s)", elapsed.as_secs()), Role::Strong),
        (progress, Role::Text),
        (String::new(), Role::Text),
        (quit.unwrap_or_default(), Role::Muted),
    ];

    let top = area.height.saturating_sub(text::length(lines.len())) / 2;
    for (y, (line, role)) in (top..area.height).zip(lines) {
        let x = area.width.saturating_sub(text::length(line.chars().count())) / 2;
        text::put(buf, x, y, area.width - x, &line, theme.style(role), &Glyphs::new(*is_ascii));
    }
}
