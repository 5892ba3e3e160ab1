//! Detects pasted text on terminals that report it as key presses, such as the Windows console. Otherwise the
//! characters of a pasted manifest would step, delete and confirm.

use std::io;
use std::time::Duration;

use crossterm::event::{Event, KeyCode, KeyModifiers};
use futures::{Stream, StreamExt, stream};
use tokio::time::{Instant, timeout_at};

use super::wait::ready;

/// Minimum number of characters in one burst that counts as a paste.
const N_PASTED_MIN: usize = 8;
/// The idle time that ends a paste. Long text arrives in chunks.
const GAP: Duration = Duration::from_millis(40);

/// Replaces each burst of characters in the stream with one [`Event::Paste`]. Typed keys are not delayed.
pub(super) fn detect_pastes(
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

/// Returns the character that an event types, if any. Control with Alt is treated as AltGr.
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
mod tests {
    use futures::channel::mpsc::unbounded;

    use super::*;

    fn keys(text: &str) -> impl Iterator<Item = Event> {
        text.chars().map(|c| Event::Key(if c == '\n' { KeyCode::Enter } else { KeyCode::Char(c) }.into()))
    }

    #[tokio::test]
    async fn burst_becomes_a_paste_and_other_events_are_kept() {
        let events = keys("kind: Pod\n").chain([Event::Resize(80, 24)]).chain(keys("xy"));
        let seen: Vec<Event> =
            detect_pastes(stream::iter(events.map(Ok))).map(Result::unwrap).collect().await;
        assert_eq!(seen, [Event::Paste("kind: Pod\nxy".into()), Event::Resize(80, 24)]);
    }

    #[tokio::test]
    async fn typed_keys_pass_through_without_delay() {
        let (sender, events) = unbounded();
        let mut seen = detect_pastes(events).boxed();
        for few in [":op", "en ", "pod", "\n"] {
            keys(few).for_each(|key| sender.unbounded_send(Ok(key)).unwrap());
            for key in keys(few) {
                assert_eq!(ready(seen.next()).await.flatten().unwrap().unwrap(), key);
            }
        }
    }
}
