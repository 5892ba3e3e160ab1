//! The placeholders that stand for hidden values in a recording.
//!
//! The scheduler only compares those values, so equal values get equal placeholders. Nothing else about a value can be
//! computed from its placeholder, which rules out any hash without a secret key.

use std::collections::BTreeMap;

use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::SystemRandom;

const PREFIX: &str = "hidden:";

/// Assigns placeholders. The default numbers the distinct values in order, so that equal runs give equal files.
#[derive(Clone, Debug)]
pub struct Placeholders(Scheme);

#[derive(Clone, Debug)]
enum Scheme {
    /// The numbers by the hash of the value, which can be large. Each recording has its own.
    Numbered(BTreeMap<Box<[u8]>, u64>),
    Keyed(hmac::Key),
}

/// The operating system has not supplied a key.
#[derive(Debug, thiserror::Error)]
#[error("the operating system provides no random numbers")]
pub struct NoRandomKey;

impl Default for Placeholders {
    fn default() -> Self {
        Self(Scheme::Numbered(BTreeMap::new()))
    }
}

impl Placeholders {
    /// Creates placeholders that are an HMAC of the value, with a random key that is never stored. A live session needs
    /// this instead of sequential numbers: its segments are written separately and must agree when they are joined, and
    /// a table of all values would grow without limit.
    ///
    /// # Errors
    /// Returns an error if no key can be generated.
    pub fn with_random_key() -> Result<Self, NoRandomKey> {
        let key = hmac::Key::generate(hmac::HMAC_SHA256, &SystemRandom::new()).map_err(|_| NoRandomKey)?;
        Ok(Self(Scheme::Keyed(key)))
    }

    /// Returns the placeholder of a value. One that a fork has read from a recording is replaced too, because a new
    /// value could get the same number.
    pub(crate) fn of(&mut self, value: &str) -> String {
        let number = match &mut self.0 {
            Scheme::Numbered(numbers) => {
                let next = numbers.len() as u64 + 1;
                *numbers.entry(digest(&SHA256, value.as_bytes()).as_ref().into()).or_insert(next)
            }
            Scheme::Keyed(key) => {
                let tag = hmac::sign(key, value.as_bytes());
                tag.as_ref().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte))
            }
        };
        format!("{PREFIX}#{number}")
    }
}

/// Returns whether a recorded value is a placeholder. Older recordings have a digest of 16 hexadecimal digits.
pub fn is_masked(text: &str) -> bool {
    let Some(rest) = text.strip_prefix(PREFIX) else { return false };
    match rest.strip_prefix('#') {
        Some(number) => number.parse::<u64>().is_ok(),
        None => rest.len() == 16 && rest.bytes().all(|byte| byte.is_ascii_hexdigit()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_value_does_not_get_the_placeholder_of_a_recorded_one() {
        let mut placeholders = Placeholders::default();
        let assigned = ["new", "hidden:#1", "new"].map(|value| placeholders.of(value));
        assert_eq!(assigned, ["hidden:#1", "hidden:#2", "hidden:#1"]);
    }

    #[test]
    fn the_writers_of_a_live_session_agree_and_two_sessions_do_not() {
        let mut first_segment = Placeholders::with_random_key().unwrap();
        let mut second_segment = first_segment.clone();

        assert_ne!(first_segment.of("a"), second_segment.of("b"));
        assert_eq!(first_segment.of("b"), second_segment.of("b"));
        assert_ne!(first_segment.of("b"), Placeholders::with_random_key().unwrap().of("b"));
    }

    #[test]
    fn the_digests_of_older_recordings_are_recognized() {
        assert!(is_masked("hidden:85944171f73967e8") && is_masked("hidden:#7"));
        assert!(!is_masked("hidden:true"));
    }
}
