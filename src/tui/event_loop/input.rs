//! What the terminal reports. What has come together is ready together, so that it is answered by one frame.

use std::io;
use std::time::Duration;

use crossterm::event::{self, Event, EventStream};
use futures::StreamExt;
use futures::stream::{self, BoxStream};

use super::paste;

/// How long a look for a further event takes. Given no time at all, as by [`EventStream`], crossterm on Unix does not even
/// hand out what it has read already.
const LOOK: Duration = Duration::from_micros(50);
/// After so many events there is time for a frame, however many more there are.
const N_BURST_MAX: usize = 256;

/// Keys, pastes, the mouse and sizes. The terminal is read until this is dropped.
pub(in crate::tui) type Events = BoxStream<'static, io::Result<Event>>;

/// What the terminal reports from now on. A Tokio runtime must be there.
pub(in crate::tui) fn events() -> Events {
    if cfg!(windows) {
        return paste::recognized(EventStream::new()).boxed();
    }
    // Not on the thread that takes signals: a look that meets half a sequence waits for the other half.
    let bursts = EventStream::new().then(|first| tokio::task::spawn_blocking(|| burst(first)));
    bursts.flat_map(|burst| stream::iter(burst.unwrap_or_else(|panic| vec![Err(panic.into())]))).boxed()
}

/// The next event; none ever comes while the terminal is given back.
pub(in crate::tui) async fn next_event(events: &mut Option<Events>) -> Option<io::Result<Event>> {
    match events {
        Some(events) => events.next().await,
        None => std::future::pending().await,
    }
}

/// An event and those that have come with it.
fn burst(first: io::Result<Event>) -> Vec<io::Result<Event>> {
    let further =
        || event::poll(LOOK).and_then(|is_there| is_there.then(event::read).transpose()).transpose();
    std::iter::once(first).chain(std::iter::from_fn(further)).take(N_BURST_MAX).collect()
}
