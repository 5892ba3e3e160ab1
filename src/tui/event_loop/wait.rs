//! Helpers for waiting on futures.

use std::pin::pin;
use std::task::Poll;
use std::time::Instant;

/// Polls a future once and returns its output if it is ready. Unlike `now_or_never`, this uses the task's
/// own [`std::task::Waker`], because an event stream keeps the first one that it receives until it is woken.
pub(crate) async fn ready<F: Future>(future: F) -> Option<F::Output> {
    let mut future = pin!(future);
    std::future::poll_fn(|cx| {
        Poll::Ready(match future.as_mut().poll(cx) {
            Poll::Ready(output) => Some(output),
            Poll::Pending => None,
        })
    })
    .await
}

/// Waits until the deadline, or forever if it is `None`.
pub(crate) async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}
