//! One watch request: its response, and the events in it.

use std::time::Duration;

use futures::future::BoxFuture;
use http_body_util::BodyExt as _;
use kube::Client;
use kube::api::WatchEvent;
use kube::client::Body;

use crate::list::RequestError;
use crate::list::requests::checked;
use crate::retry::{self, RECONNECT_DELAY, SingleAttempt};
use crate::transport::MAX_RESPONSE_SIZE;
use crate::watched_object::WatchedObject;

/// Why a request has ended.
pub(super) struct End {
    pub error: RequestError,
    /// The pause after which the policy for requests sends it again, if it does.
    pub retry_delay: Option<Duration>,
    /// Whether the server has responded with an error. Otherwise, the stream or its connection was closed.
    pub is_refusal: bool,
}

impl End {
    pub const fn refusal(error: RequestError) -> Self {
        Self { error, retry_delay: None, is_refusal: true }
    }

    pub const fn closed(error: RequestError) -> Self {
        Self { error, retry_delay: Some(RECONNECT_DELAY), is_refusal: false }
    }
}

pub(super) enum Request {
    Sent(BoxFuture<'static, Result<Body, End>>),
    Accepted(Lines),
}

impl Request {
    pub fn send(client: Client, url: String) -> Self {
        Self::Sent(Box::pin(open(client, url)))
    }

    pub const fn is_accepted(&self) -> bool {
        matches!(self, Self::Accepted(_))
    }

    /// Waits for the next event, or returns `None` when the server accepts the request. Canceling it loses nothing.
    pub async fn next(&mut self) -> Result<Option<WatchEvent<WatchedObject>>, End> {
        match self {
            Self::Sent(response) => {
                *self = Self::Accepted(Lines { body: response.await?, buffer: Vec::new(), start: 0 });
                Ok(None)
            }
            Self::Accepted(lines) => {
                let event = serde_json::from_slice(lines.next().await?);
                event.map(Some).map_err(|error| End::refusal(RequestError::other(&error)))
            }
        }
    }
}

async fn open(client: Client, url: String) -> Result<Body, End> {
    let request = http::Request::get(url).extension(SingleAttempt).body(Body::empty());
    let attempt = client.send(request.map_err(|error| End::refusal(RequestError::other(&error)))?).await;

    let retry_delay = retry::delay("GET", &attempt);
    match attempt {
        Ok(response) => checked(response).await.map_err(|error| End { retry_delay, ..End::refusal(error) }),
        Err(error) => Err(End { retry_delay, ..End::closed(RequestError::other(&error)) }),
    }
}

/// The lines of a body. An incomplete last line is dropped, since the next request returns that event again.
pub(super) struct Lines {
    body: Body,
    buffer: Vec<u8>,
    /// The position of the next line in `buffer`.
    start: usize,
}

impl Lines {
    async fn next(&mut self) -> Result<&[u8], End> {
        let mut searched = self.start;
        loop {
            if let Some(length) = self.buffer.get(searched..).and_then(|rest| memchr::memchr(b'\n', rest)) {
                let line = std::mem::replace(&mut self.start, searched + length + 1)..self.start;
                return Ok(self.buffer.get(line).unwrap_or_default());
            }

            self.buffer.drain(..std::mem::take(&mut self.start));
            searched = self.buffer.len();
            if searched > MAX_RESPONSE_SIZE {
                return Err(End::refusal(RequestError::Other(
                    "an event of the watch is too large".to_owned(),
                )));
            }

            match self.body.frame().await {
                Some(Ok(frame)) => self.buffer.extend_from_slice(&frame.into_data().unwrap_or_default()),
                Some(Err(error)) => return Err(End::closed(RequestError::other(&error))),
                None => {
                    return Err(End::closed(RequestError::Other("the server closes the watch".to_owned())));
                }
            }
        }
    }
}
