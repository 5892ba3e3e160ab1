//! Turns the bytes of a user's file into text: UTF-8, or UTF-16 with a byte order mark, as Windows PowerShell writes it.

use std::io::{self, BufRead, BufReader, Read};

use encoding_rs_io::DecodeReaderBytesBuilder;

/// Bytes that are not text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not UTF-8 text, at byte {offset}")]
pub struct NotText {
    /// The offset of the first invalid byte, from 0.
    pub offset: usize,
}

impl From<std::string::FromUtf8Error> for NotText {
    fn from(error: std::string::FromUtf8Error) -> Self {
        Self { offset: error.utf8_error().valid_up_to() }
    }
}

/// Returns the stream without its byte order mark, and with UTF-16 converted to UTF-8. Other bytes pass unchecked.
pub fn decoded(reader: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(reader)
}

/// Like [`decoded`], for input that the user may be typing.
///
/// # Errors
/// Returns an error if the first read fails.
pub fn decoded_lines(mut reader: impl BufRead + Send + 'static) -> io::Result<Box<dyn BufRead + Send>> {
    // The decoder waits for three bytes, and the line `n` has two.
    let is_ascii = reader.fill_buf()?.first().is_none_or(u8::is_ascii);
    Ok(if is_ascii { Box::new(reader) } else { Box::new(BufReader::new(decoded(reader))) })
}

/// Decodes the start of a file, for recognizing its format. Invalid bytes become replacement characters.
pub fn decode_head(head: &[u8]) -> String {
    let mut bytes = Vec::new();
    // Reading from a slice cannot fail.
    let _ = decoded(head).read_to_end(&mut bytes);
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Checks that [`decoded`] bytes are text.
///
/// # Errors
/// Returns [`NotText`].
pub fn checked(bytes: Vec<u8>) -> io::Result<String> {
    String::from_utf8(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, NotText::from(error)))
}
