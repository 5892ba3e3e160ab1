//! The endpoint that sends the recent history as a compressed recording.

use std::convert::Infallible;
use std::net::SocketAddr;

use http::StatusCode;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Bytes, Frame};

use schedscope_api::Duration;
use schedscope_api::time::parse_human_duration;

use crate::flight::{Download, FlightError, FlightRecorder};

/// The path of the endpoint. It always requires authorization, because a recording contains the cluster's objects.
pub const RECORDING_PATH: &str = "/debug/recording";

#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("the only parameter is since, a duration such as 15m")]
    Query,
    #[error(transparent)]
    Flight(#[from] FlightError),
}

impl RequestError {
    pub const fn status(&self) -> StatusCode {
        match self {
            Self::Query => StatusCode::BAD_REQUEST,
            Self::Flight(FlightError::Disabled) => StatusCode::NOT_FOUND,
            Self::Flight(FlightError::Busy) => StatusCode::TOO_MANY_REQUESTS,
            Self::Flight(_) => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }
}

/// Returns the body of the response. After an error, which is logged, it ends without the recording's end record.
pub(super) fn body(
    flight: Option<&FlightRecorder>,
    query: &str,
    user: String,
    address: SocketAddr,
) -> Result<UnsyncBoxBody<Bytes, Infallible>, RequestError> {
    let since = match query {
        "" => Some(Duration::MAX),
        _ => query.strip_prefix("since=").and_then(parse_human_duration),
    };
    let Some(since) = since else {
        tracing::warn!(user, %address, err = %RequestError::Query, "Refused a recording");
        return Err(RequestError::Query);
    };

    let mut download = Download::start(flight, since, user, address.to_string())?;
    let frames = futures::stream::poll_fn(move |context| {
        download.poll_chunk(context).map(|chunk| Some(Ok(Frame::data(Bytes::from(chunk?.ok()?)))))
    });
    Ok(StreamBody::new(frames).boxed_unsync())
}
