//! The client side of `schedscope attach`: displays the server's frames and forwards input.

use std::path::Path;

use crossterm::event::Event;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::sync::mpsc;

use super::{FrameKind, Hello};
use crate::event_loop::input::TerminalInput;
use crate::exit::{ExitReason, TuiError};
use crate::signals::{Signal, Signals};
use crate::terminal;
use crate::terminal::Terminal;

const MAX_FRAME_BYTES: usize = 64 << 20;

/// How a remote console ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Detached {
    /// The client ended it.
    ByClient(ExitReason),
    /// The server ended it, for this reason.
    ByServer(String),
}

/// Runs a remote console until it ends. `hello` is sent with the terminal's size filled in.
///
/// # Errors
/// Returns an error if there is no terminal or the connection to the socket fails.
pub fn attach(socket: &Path, mut hello: Hello, has_mouse: bool) -> Result<Detached, TuiError> {
    terminal::check()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let detached = runtime.block_on(async {
        let stream = UnixStream::connect(socket).await?;
        hello.size = crossterm::terminal::size()?;
        // Install signal handlers before changing the terminal, so that a signal restores it.
        let signals = Signals::new()?;
        let terminal = Terminal::acquire(has_mouse)?;
        run(stream, &hello, terminal, signals).await
    });
    // Do not wait for the rest of an incomplete paste.
    runtime.shutdown_background();
    detached
}

async fn run(
    stream: UnixStream,
    hello: &Hello,
    mut terminal: Terminal,
    mut signals: Signals,
) -> Result<Detached, TuiError> {
    let (mut reader, mut writer) = stream.into_split();
    writer.write_all(&json_line(hello)?).await?;

    let (sender, mut frames) = mpsc::channel(4);
    let reading = tokio::spawn(async move {
        loop {
            let frame = read_frame(&mut reader).await;
            let is_last = frame.is_none();
            if sender.send(frame).await.is_err() || is_last {
                return;
            }
        }
    });

    let mut input = TerminalInput::start();
    let detached = loop {
        tokio::select! {
            biased;
            signal = signals.next() => match signal {
                Signal::Terminate(number) => break Detached::ByClient(ExitReason::Signal(number)),
                Signal::Stop => {
                    input.suspend(&mut terminal)?;
                    send_size(&mut writer).await?;
                }
                Signal::Continue => {
                    input.resume(&mut terminal)?;
                    send_size(&mut writer).await?;
                }
                Signal::Resized => send_size(&mut writer).await?,
            },
            event = input.next() => match event {
                Some(Ok(event)) => {
                    if writer.write_all(&json_line(&event)?).await.is_err() {
                        break Detached::ByServer("the connection was closed".to_owned());
                    }
                }
                Some(Err(_)) | None => break Detached::ByClient(ExitReason::TerminalGone),
            },
            frame = frames.recv() => match frame.flatten() {
                Some((FrameKind::Draw, bytes)) => terminal.write_frame(&bytes)?,
                Some((FrameKind::Suspend, _)) => {
                    input.suspend(&mut terminal)?;
                    send_size(&mut writer).await?;
                }
                Some((FrameKind::End, bytes)) if bytes.is_empty() => break Detached::ByClient(ExitReason::Quit),
                Some((FrameKind::End, bytes)) => {
                    break Detached::ByServer(String::from_utf8_lossy(&bytes).into_owned());
                }
                Some((FrameKind::Recording, _)) | None => break Detached::ByServer("lost the connection to the instance".to_owned()),
            },
        }
    };

    reading.abort();
    Ok(detached)
}

fn json_line(value: &impl serde::Serialize) -> std::io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    Ok(line)
}

/// Sends the current terminal size, which triggers a full redraw.
async fn send_size(writer: &mut tokio::net::unix::OwnedWriteHalf) -> std::io::Result<()> {
    let (columns, rows) = crossterm::terminal::size()?;
    writer.write_all(&json_line(&Event::Resize(columns, rows))?).await
}

async fn read_frame(reader: &mut tokio::net::unix::OwnedReadHalf) -> Option<(FrameKind, Vec<u8>)> {
    let kind = FrameKind::from_byte(reader.read_u8().await.ok()?)?;
    let length =
        usize::try_from(reader.read_u32().await.ok()?).ok().filter(|length| *length <= MAX_FRAME_BYTES)?;
    let mut bytes = vec![0; length];
    reader.read_exact(&mut bytes).await.ok()?;
    Some((kind, bytes))
}
