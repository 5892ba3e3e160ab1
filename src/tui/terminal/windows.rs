//! The modes of the Windows console. crossterm sets single bits of them and leaves some behind.

use std::io;
use std::sync::{Mutex, PoisonError};

use crossterm_winapi::{ConsoleMode, Handle};

/// `ENABLE_VIRTUAL_TERMINAL_INPUT`: with it arrows come as escape sequences, which crossterm does not read here.
const SEQUENCES_IN: u32 = 0x200;
/// `ENABLE_PROCESSED_OUTPUT` and `ENABLE_VIRTUAL_TERMINAL_PROCESSING`.
const SEQUENCES_OUT: u32 = 0x1 | 0x4;

/// The modes of input and output as they were found.
static FOUND: Mutex<Option<(u32, u32)>> = Mutex::new(None);

fn console() -> io::Result<(ConsoleMode, ConsoleMode)> {
    Ok((Handle::current_in_handle()?.into(), Handle::current_out_handle()?.into()))
}

/// Notes the modes, and sets those that the screen needs. Fails on a console that knows no escape sequences.
pub(super) fn set_modes() -> io::Result<()> {
    let (input, output) = console()?;
    let found = (input.mode()?, output.mode()?);
    output.set_mode(found.1 | SEQUENCES_OUT)?;
    FOUND.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(found);
    input.set_mode(found.0 & !SEQUENCES_IN)
}

/// Puts them back as they were found.
pub(super) fn restore_modes() -> io::Result<()> {
    let Some(found) = FOUND.lock().unwrap_or_else(PoisonError::into_inner).take() else { return Ok(()) };
    let (input, output) = console()?;
    input.set_mode(found.0).and(output.set_mode(found.1))
}
