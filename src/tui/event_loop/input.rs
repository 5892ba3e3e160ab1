//! Terminal input. Events that arrive together are delivered together, so that one frame handles them all.

use std::io;

use crossterm::event::{Event, KeyEventKind, MouseButton, MouseEvent, MouseEventKind};
use futures::StreamExt;
use futures::stream::BoxStream;

#[cfg(unix)]
use super::tty::events;
use crate::exit::TuiError;
use crate::keymap::Key;
use crate::shell::{MouseInput, Shell, ShellEffect};
use crate::terminal::Terminal;

/// The stream of key, paste and mouse events, and on Windows of resize events. It is dropped while the terminal is
/// released, because a stream that is merely not polled keeps reading.
pub(crate) struct TerminalInput(Option<BoxStream<'static, io::Result<Event>>>);

impl TerminalInput {
    /// Starts reading. Requires a Tokio runtime.
    pub(crate) fn start() -> Self {
        Self(Some(events()))
    }

    pub(crate) async fn next(&mut self) -> Option<io::Result<Event>> {
        self.0.as_mut()?.next().await
    }

    /// Releases the terminal and suspends the process until it is resumed.
    pub(crate) fn suspend(&mut self, terminal: &mut Terminal) -> Result<(), TuiError> {
        self.restart_around(|| terminal.suspend())
    }

    /// Takes over the terminal again after a SIGCONT, if that is needed.
    pub(crate) fn resume(&mut self, terminal: &mut Terminal) -> Result<(), TuiError> {
        if terminal.record_sigcont() { self.restart_around(|| terminal.reacquire()) } else { Ok(()) }
    }

    /// Releases the terminal while `work` runs.
    pub(crate) async fn release_during<T>(
        &mut self,
        terminal: &mut Terminal,
        work: impl Future<Output = T>,
    ) -> (T, Result<(), TuiError>) {
        self.0 = None;
        crate::terminal::restore();
        let output = work.await;
        (output, self.restart_around(|| terminal.reacquire()))
    }

    fn restart_around(&mut self, f: impl FnOnce() -> Result<(), TuiError>) -> Result<(), TuiError> {
        self.0 = None;
        f()?;
        self.0 = Some(events());
        Ok(())
    }
}

#[cfg(windows)]
fn events() -> BoxStream<'static, io::Result<Event>> {
    super::paste::detect_pastes(crossterm::event::EventStream::new()).boxed()
}

/// Returns whether an event shows that a user is at the terminal.
pub(crate) const fn is_from_user(event: &Event) -> bool {
    match event {
        Event::Key(_) | Event::Paste(_) => true,
        Event::Mouse(mouse) => mouse_input(mouse).is_some(),
        Event::Resize(..) | Event::FocusGained | Event::FocusLost => false,
    }
}

/// Passes an event to the shell. Returns `None` if the event cannot change the screen.
pub(crate) fn dispatch(event: Event, shell: &mut Shell) -> Option<Vec<ShellEffect>> {
    match event {
        Event::Key(key) if key.kind != KeyEventKind::Release => Some(shell.on_key(Key::from_event(&key)?)),
        Event::Paste(text) => Some(shell.on_paste(&text)),
        Event::Mouse(mouse) => Some(shell.on_mouse(mouse_input(&mouse)?, mouse.column, mouse.row)),
        Event::Resize(..) => Some(Vec::new()),
        Event::Key(_) | Event::FocusGained | Event::FocusLost => None,
    }
}

const fn mouse_input(event: &MouseEvent) -> Option<MouseInput> {
    match event.kind {
        MouseEventKind::Down(MouseButton::Left) => Some(MouseInput::Click),
        MouseEventKind::ScrollUp => Some(MouseInput::ScrollUp),
        MouseEventKind::ScrollDown => Some(MouseInput::ScrollDown),
        MouseEventKind::ScrollLeft => Some(MouseInput::ScrollLeft),
        MouseEventKind::ScrollRight => Some(MouseInput::ScrollRight),
        MouseEventKind::Down(_) | MouseEventKind::Up(_) | MouseEventKind::Drag(_) | MouseEventKind::Moved => {
            None
        }
    }
}
