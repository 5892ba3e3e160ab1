//! Tells pasted text from keys where the terminal does not: the console of Windows reports both alike, and the letters of a
//! manifest would step, delete and confirm.

use std::io;
use std::time::Duration;

use crossterm::event::{Event, KeyCode, KeyModifiers};
use futures::{Stream, StreamExt, stream};
use tokio::time::{Instant, timeout_at};

use super::ready;

/// So many characters at once nobody types.
const N_PASTED_MIN: usize = 8;
/// A long text comes in pieces; it has ended when none came for so long.
const GAP: Duration = Duration::from_millis(40);

/// The same events, with each burst of characters as one [`Event::Paste`]. What is typed is not delayed.
pub(super) fn recognized(
    events: impl Stream<Item = io::Result<Event>> + Unpin,
) -> impl Stream<Item = io::Result<Event>> {
    let bursts = stream::unfold(events.fuse(), |mut events| async move {
        let mut burst = vec![events.next().await?];
        while let Some(Some(event)) = ready(events.next()).await {
            let has_failed = event.is_err();
            burst.push(event);
            if has_failed {
                break;
            }
        }
        if burst.iter().filter_map(character).count() >= N_PASTED_MIN {
            let mut until = Instant::now() + GAP;
            while Instant::now() < until
                && let Ok(Some(event)) = timeout_at(until, events.next()).await
            {
                if character(&event).is_some() {
                    until = Instant::now() + GAP;
                }
                burst.push(event);
            }
            let text = burst.iter().filter_map(character).collect();
            burst.retain(|event| character(event).is_none());
            burst.insert(0, Ok(Event::Paste(text)));
        }
        Some((stream::iter(burst), events))
    });
    bursts.flatten()
}

/// What an event adds to a text. Control with alt is AltGr.
fn character(event: &io::Result<Event>) -> Option<char> {
    let key = event.as_ref().ok()?.as_key_press_event()?;
    let is_chord = key.modifiers.contains(KeyModifiers::CONTROL) != key.modifiers.contains(KeyModifiers::ALT);
    match key.code {
        KeyCode::Char(c) if !is_chord => Some(c),
        KeyCode::Enter => Some('\n'),
        KeyCode::Tab => Some('\t'),
        _ => None,
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "tests")]
mod tests {
    use futures::channel::mpsc::unbounded;

    use super::*;

    fn keys(text: &str) -> impl Iterator<Item = Event> {
        text.chars().map(|c| Event::Key(if c == '\n' { KeyCode::Enter } else { KeyCode::Char(c) }.into()))
    }

    #[tokio::test]
    async fn a_burst_is_a_paste_and_what_else_came_meanwhile_is_kept() {
        let events = keys("kind: Pod\n").chain([Event::Resize(80, 24)]).chain(keys("xy"));
        let seen: Vec<Event> = recognized(stream::iter(events.map(Ok))).map(Result::unwrap).collect().await;
        assert_eq!(seen, [Event::Paste("kind: Pod\nxy".into()), Event::Resize(80, 24)]);
    }

    #[tokio::test]
    async fn typed_keys_stay_keys_and_wait_for_nothing() {
        let (sender, events) = unbounded();
        let mut seen = recognized(events).boxed();
        for few in [":op", "en ", "pod", "\n"] {
            keys(few).for_each(|key| sender.unbounded_send(Ok(key)).unwrap());
            for key in keys(few) {
                assert_eq!(ready(seen.next()).await.flatten().unwrap().unwrap(), key);
            }
        }
    }
}
