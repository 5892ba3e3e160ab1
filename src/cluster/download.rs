//! Reads the body of a GET request as a blocking stream.

use std::io::{self, Cursor, Read};

use http::{Request, StatusCode};
use http_body_util::BodyExt as _;
use kube::Client;
use kube::client::Body;
use tokio::runtime::Runtime;

use crate::connect::{describe_error, status_message};
use crate::transport::Streamed;

const MAX_ERROR_BYTES: u64 = 4 << 10;

/// A request has failed.
#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    /// There is no response. Contains the description of the cause.
    #[error("{0}")]
    Request(String),
    /// The response has another status than 200.
    #[error("{status}: {message}")]
    Status {
        /// The status code.
        status: StatusCode,
        /// The server's message.
        message: String,
    },
}

/// The body of a response.
#[derive(Debug)]
pub struct Download {
    body: Body,
    chunk: Cursor<Vec<u8>>,
    runtime: Runtime,
}

impl Download {
    /// Requests `path` with a client that was created on `runtime`.
    ///
    /// # Errors
    /// Returns an error if the request fails or the response is not successful.
    pub fn start(runtime: Runtime, client: &Client, path: &str) -> Result<Self, DownloadError> {
        let request = Request::get(path).extension(Streamed).body(Body::empty());
        let request = request.map_err(|error| DownloadError::Request(describe_error(&error)))?;
        let response = runtime.block_on(client.send(request));
        let response = response.map_err(|error| DownloadError::Request(describe_error(&error)))?;
        let status = response.status();
        let download = Self { body: response.into_body(), chunk: Cursor::default(), runtime };
        if status == StatusCode::OK {
            return Ok(download);
        }

        let mut body = Vec::new();
        download
            .take(MAX_ERROR_BYTES)
            .read_to_end(&mut body)
            .map_err(|error| DownloadError::Request(error.to_string()))?;
        Err(DownloadError::Status { status, message: status_message(status, &body) })
    }
}

impl Read for Download {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let n = self.chunk.read(buffer)?;
            if n > 0 || buffer.is_empty() {
                return Ok(n);
            }
            let Some(frame) = self.runtime.block_on(self.body.frame()) else { return Ok(0) };
            let frame = frame.map_err(|error| io::Error::other(describe_error(&error)))?;
            self.chunk = Cursor::new(frame.into_data().map(Vec::from).unwrap_or_default());
        }
    }
}
