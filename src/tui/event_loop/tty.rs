//! Reads events from a Unix terminal.

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;
use std::time::Instant;

use crossterm::event::Event;
use filedescriptor::{POLLIN, poll, pollfd};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt, stream};

use super::decoder::Decoder;

/// Maximum number of bytes per read, so that frames are still drawn during continuous input.
const BURST_BYTES: usize = 256;

/// Returns the terminal's events. Dropping the stream stops the reading.
pub(super) fn events() -> BoxStream<'static, io::Result<Event>> {
    let opened = match Reader::open() {
        Ok(opened) => opened,
        Err(error) => return stream::iter([Err(error)]).boxed(),
    };
    let bursts = stream::try_unfold(opened, |(reader, stop)| async move {
        let (burst, reader) = next_burst(reader).await?;
        io::Result::Ok(Some((stream::iter(burst).map(io::Result::Ok), (reader, stop))))
    });
    bursts.try_flatten().boxed()
}

async fn next_burst(mut reader: Reader) -> io::Result<(Vec<Event>, Reader)> {
    tokio::task::spawn_blocking(move || reader.read().map(|burst| (burst, reader))).await?
}

struct Reader {
    terminal: File,
    /// Becomes readable when its peer is dropped.
    stopped: UnixStream,
    decoder: Decoder,
}

impl Reader {
    /// Returns a reader, and the socket whose closing ends a read that waits.
    fn open() -> io::Result<(Self, UnixStream)> {
        let stdin = io::stdin();
        let terminal = if stdin.is_terminal() {
            File::from(stdin.as_fd().try_clone_to_owned()?)
        } else {
            File::open("/dev/tty")?
        };
        let (stopped, stop) = UnixStream::pair()?;
        Ok((Self { terminal, stopped, decoder: Decoder::default() }, stop))
    }

    /// Waits for input, and returns the events that arrived together, which may be none.
    fn read(&mut self) -> io::Result<Vec<Event>> {
        let started = Instant::now();
        let watch = |fd| pollfd { fd, events: POLLIN, revents: 0 };
        let mut watched = [self.terminal.as_raw_fd(), self.stopped.as_raw_fd()].map(watch);

        // Unlike poll(2), this function also works with /dev/tty on macOS.
        match poll(&mut watched, self.decoder.timeout()) {
            Ok(_) => {}
            Err(filedescriptor::Error::Poll(error) | filedescriptor::Error::Io(error))
                if error.kind() == io::ErrorKind::Interrupted =>
            {
                return Ok(Vec::new());
            }
            Err(error) => return Err(io::Error::other(error)),
        }

        let [has_input, is_stopped] = watched.map(|it| it.revents != 0);
        if is_stopped || !has_input {
            return Ok(self.decoder.expire().into_iter().collect());
        }

        let mut bytes = [0; BURST_BYTES];
        match self.terminal.read(&mut bytes) {
            Ok(0) => Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(length) => Ok(self.decoder.feed(&bytes[..length], started.elapsed())),
            Err(error) if matches!(error.kind(), io::ErrorKind::Interrupted | io::ErrorKind::WouldBlock) => {
                Ok(Vec::new())
            }
            Err(error) => Err(error),
        }
    }
}
