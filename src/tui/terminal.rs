//! Terminal setup and restoration.
//!
//! One guard manages raw mode, the alternate screen, mouse capture, bracketed paste and the cursor.
//! `restore` is idempotent and may be called at any time: on exit, from the panic hook or before
//! suspending.

use std::io::{BufWriter, IsTerminal, Stdout, Write};
use std::mem::ManuallyDrop;
use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{io, thread};

use crossterm::clipboard::CopyToClipboard;
use crossterm::event::{DisableBracketedPaste, EnableBracketedPaste};
use crossterm::style::{ResetColor, force_color_output};
use crossterm::terminal::{
    BeginSynchronizedUpdate, DisableLineWrap, EnableLineWrap, EndSynchronizedUpdate, EnterAlternateScreen,
    LeaveAlternateScreen, disable_raw_mode, enable_raw_mode,
};
use crossterm::{cursor, execute, queue};
use ratatui::backend::CrosstermBackend;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::exit::TuiError;
use crate::widgets::glyphs;

#[cfg(windows)]
mod windows;

/// Whether the terminal is currently taken over. A global, because the panic hook has no other state.
static IS_ACQUIRED: AtomicBool = AtomicBool::new(false);

/// Enables or disables mouse reporting for clicks and the wheel. Motion is not
/// reported, so it causes no wakeups.
#[cfg(unix)]
fn report_mouse(is_on: bool) -> io::Result<()> {
    let modes = if is_on { "\x1b[?1000h\x1b[?1006h" } else { "\x1b[?1006l\x1b[?1000l" };
    execute!(io::stdout(), crossterm::style::Print(modes))
}

/// Enables or disables mouse capture through the Windows console API, which reports all events or none.
#[cfg(windows)]
fn report_mouse(is_on: bool) -> io::Result<()> {
    use crossterm::event::{DisableMouseCapture, EnableMouseCapture};
    if is_on {
        execute!(io::stdout(), EnableMouseCapture)
    } else {
        execute!(io::stdout(), DisableMouseCapture)
    }
}

/// Returns whether the terminal has one limited font and no fallback: the Linux console, or conhost, which
/// unlike other Windows terminals does not identify itself.
fn has_small_font() -> bool {
    let is_named = || ["WT_SESSION", "TERM_PROGRAM"].iter().any(|name| std::env::var_os(name).is_some());
    std::env::var_os("TERM").map_or_else(|| cfg!(windows) && !is_named(), |term| term == "linux")
}

/// Checks that there is a usable terminal, before any of its state is changed.
///
/// # Errors
/// Returns an error if standard output is not a terminal that supports escape sequences.
pub fn check() -> Result<(), TuiError> {
    if !io::stdout().is_terminal() {
        return Err(TuiError::NotATerminal);
    }
    #[cfg(windows)]
    if windows::set_modes().and(windows::restore_modes()).is_err() {
        return Err(TuiError::LegacyConsole);
    }
    if std::env::var_os("TERM").is_some_and(|term| term == "dumb") {
        return Err(TuiError::DumbTerminal);
    }
    Ok(())
}

/// A guard for the terminal in full-screen mode. Dropping it restores the terminal.
pub(crate) struct Terminal {
    /// Never dropped: with a closed terminal, its destructor would print an error to that terminal and panic.
    inner: ManuallyDrop<ratatui::Terminal<CrosstermBackend<BufWriter<Stdout>>>>,
    has_mouse: bool,
    has_small_font: bool,
    /// Whether the screen may differ from the last frame drawn.
    needs_full_redraw: bool,
    /// Whether the terminal was reacquired after a stop whose SIGCONT is still pending. Reacquiring it again
    /// would flicker.
    is_reacquired: bool,
}

impl Terminal {
    /// Takes over the terminal. On failure, its previous state is restored.
    pub(crate) fn acquire(has_mouse: bool) -> Result<Self, TuiError> {
        install_panic_hook();
        #[cfg(target_os = "linux")]
        crate::signals::raise_sighup_when_orphaned()?;

        // With NO_COLOR, crossterm writes empty color commands, which terminals treat as a full reset. The
        // monochrome theme sends no color commands instead.
        force_color_output(true);
        enter(has_mouse)?;

        // From here on, dropping the guard restores the terminal.
        let guard = RestoreOnDrop;
        let inner =
            ratatui::Terminal::new(CrosstermBackend::new(BufWriter::with_capacity(1 << 16, io::stdout())))?;
        std::mem::forget(guard);

        Ok(Self {
            inner: ManuallyDrop::new(inner),
            has_mouse,
            has_small_font: has_small_font(),
            needs_full_redraw: false,
            is_reacquired: false,
        })
    }

    /// Draws one frame as a synchronized update. `draw` returns where to leave the hidden cursor.
    pub(crate) fn draw(
        &mut self,
        draw: impl FnOnce(&mut Buffer) -> Option<Position>,
    ) -> Result<(), TuiError> {
        if !IS_ACQUIRED.load(Ordering::SeqCst) {
            return Ok(());
        }

        queue!(self.inner.backend_mut(), BeginSynchronizedUpdate)?;
        if std::mem::take(&mut self.needs_full_redraw) {
            // Avoid `clear`: it queries the cursor position, and the reply would be mixed into the key input.
            let size = self.inner.size()?;
            self.inner.resize(Rect::new(0, 0, size.width, size.height))?;
        }

        let mut caret = None;
        self.inner.draw(|frame| {
            caret = draw(frame.buffer_mut());
            if self.has_small_font {
                glyphs::fit_to_small_font(frame.buffer_mut());
            }
        })?;
        if let Some(caret) = caret {
            self.inner.set_cursor_position(caret)?;
        }

        queue!(self.inner.backend_mut(), EndSynchronizedUpdate)?;
        Write::flush(self.inner.backend_mut())?;
        Ok(())
    }

    /// Writes a frame that was rendered remotely for this terminal.
    #[cfg(unix)]
    pub(crate) fn write_frame(&mut self, bytes: &[u8]) -> Result<(), TuiError> {
        if !IS_ACQUIRED.load(Ordering::SeqCst) {
            return Ok(());
        }
        queue!(self.inner.backend_mut(), BeginSynchronizedUpdate)?;
        let fitted =
            self.has_small_font.then(|| glyphs::fitted_to_small_font(&String::from_utf8_lossy(bytes)));
        self.inner.backend_mut().write_all(fitted.as_ref().map_or(bytes, String::as_bytes))?;
        queue!(self.inner.backend_mut(), EndSynchronizedUpdate)?;
        Write::flush(self.inner.backend_mut())?;
        Ok(())
    }

    /// Enables or disables mouse capture. When it is off, the terminal uses the mouse for text selection.
    pub(crate) fn set_mouse(&mut self, is_on: bool) -> Result<(), TuiError> {
        if std::mem::replace(&mut self.has_mouse, is_on) != is_on {
            report_mouse(is_on)?;
        }
        Ok(())
    }

    /// Invalidates the screen, so that the next frame is fully redrawn.
    pub(crate) fn invalidate(&mut self) {
        self.needs_full_redraw = true;
    }

    /// Copies text to the terminal's clipboard with OSC 52, which also works over SSH.
    pub(crate) fn copy(&mut self, text: &str) -> Result<(), TuiError> {
        execute!(self.inner.backend_mut(), CopyToClipboard::to_clipboard_from(text))?;
        Ok(())
    }

    /// Records a SIGCONT and returns whether the terminal must be taken over again. After
    /// [`Terminal::suspend`] that has already happened, and restarting the input stream would lose keys.
    pub(crate) fn record_sigcont(&mut self) -> bool {
        !(std::mem::take(&mut self.is_reacquired) && IS_ACQUIRED.load(Ordering::SeqCst))
    }

    /// Takes over the terminal again after it was restored or used by another program.
    pub(crate) fn reacquire(&mut self) -> Result<(), TuiError> {
        #[cfg(unix)]
        if !crate::signals::wait_for_foreground()? {
            return Ok(());
        }
        restore();
        enter(self.has_mouse)?;
        self.invalidate();
        Ok(())
    }

    /// Restores the terminal and suspends the process until it is resumed.
    #[cfg(unix)]
    pub(crate) fn suspend(&mut self) -> Result<(), TuiError> {
        restore();
        signal_hook::low_level::emulate_default_handler(signal_hook::consts::SIGTSTP)?;
        self.reacquire()?;
        self.is_reacquired = true;
        Ok(())
    }

    /// Does nothing: this platform has no job control.
    #[cfg(not(unix))]
    pub(crate) fn suspend(&mut self) -> Result<(), TuiError> {
        Ok(())
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // A panic during drawing leaves an unfinished synchronized update in the buffer. Without its end
        // marker, the terminal would stop updating.
        let _ = queue!(self.inner.backend_mut(), EndSynchronizedUpdate);
        // This flushes the buffer while a Windows console still accepts escape sequences.
        let _ = self.inner.show_cursor();
        restore();
    }
}

struct RestoreOnDrop;

impl Drop for RestoreOnDrop {
    fn drop(&mut self) {
        restore();
    }
}

fn enter(has_mouse: bool) -> io::Result<()> {
    IS_ACQUIRED.store(true, Ordering::SeqCst);
    let guard = RestoreOnDrop;
    #[cfg(windows)]
    windows::set_modes()?;
    enable_raw_mode()?;

    let mut stdout = io::stdout();
    execute!(stdout, EnterAlternateScreen, DisableLineWrap, cursor::Hide)?;
    // On Windows, crossterm reads keys through the console API, which has no bracketed paste.
    if cfg!(unix) {
        execute!(stdout, EnableBracketedPaste)?;
    }
    if has_mouse {
        report_mouse(true)?;
    }

    std::mem::forget(guard);
    Ok(())
}

/// Restores the terminal if it is taken over. Every step is attempted and errors are ignored, since they
/// cannot be reported.
pub(crate) fn restore() {
    if !IS_ACQUIRED.swap(false, Ordering::SeqCst) {
        return;
    }
    let mut stdout = io::stdout();
    let _ = execute!(stdout, EndSynchronizedUpdate);
    let _ = report_mouse(false);
    let _ = execute!(stdout, EnableLineWrap, ResetColor, DisableBracketedPaste);
    let _ = execute!(stdout, LeaveAlternateScreen, cursor::Show);
    let _ = disable_raw_mode();
    #[cfg(windows)]
    let _ = windows::restore_modes();
}

/// Installs a hook that restores the terminal before a panic on this thread is printed, so that the message
/// is readable. Panics on other threads are logged while the terminal is taken over; the thread's owner
/// reports them.
fn install_panic_hook() {
    static INSTALLED: Once = Once::new();
    INSTALLED.call_once(|| {
        let own_thread = thread::current().id();
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |info| {
            if thread::current().id() == own_thread || !IS_ACQUIRED.load(Ordering::SeqCst) {
                restore();
                previous_hook(info);
            } else {
                tracing::error!("{info}");
            }
        }));
    });
}
