//! Reads the lines of standard input, as typed or from a script in any encoding that other files can have.

use std::io::{self, BufRead, BufReader, Read as _};

use tokio::task::{JoinHandle, spawn_blocking};

use schedscope_files::text::decoded_lines;

use crate::exit::TuiError;

/// Maximum length of a command line in bytes, including its line break.
const MAX_LINE_BYTES: u64 = 1 << 20;

type Reader = Box<dyn BufRead + Send>;
/// The reader, and the line that it has read.
type ReadResult = io::Result<(Reader, Vec<u8>)>;

/// Reads only while a line is awaited, so that an editor can have the terminal in between.
#[derive(Default)]
pub(super) struct InputLines {
    /// `None` before the first read, and during each.
    reader: Option<Reader>,
    reading: Option<JoinHandle<ReadResult>>,
}

impl InputLines {
    /// Returns the next line with its line break, or `None` at the end of the input. If the future is dropped, the next
    /// call returns that line.
    pub(super) async fn next(&mut self) -> Result<Option<String>, TuiError> {
        let reading = self.reading.get_or_insert_with(|| {
            let reader = self.reader.take();
            spawn_blocking(move || read_line(reader))
        });
        let result = reading.await;
        self.reading = None;

        let (reader, line) = result.map_err(io::Error::other)??;
        self.reader = Some(reader);
        if line.len() as u64 == MAX_LINE_BYTES {
            return Err(TuiError::LineTooLong);
        }
        if line.is_empty() {
            return Ok(None);
        }
        Ok(Some(schedscope_files::text::checked(line)?))
    }
}

fn read_line(reader: Option<Reader>) -> ReadResult {
    let mut reader = match reader {
        Some(reader) => reader,
        None => {
            let mut input = BufReader::new(io::stdin());
            // At a terminal, a second read would wait for a second ctrl-d.
            if input.fill_buf()?.is_empty() {
                return Ok((Box::new(input), Vec::new()));
            }
            decoded_lines(input)?
        }
    };

    let mut line = Vec::new();
    reader.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line)?;
    Ok((reader, line))
}
