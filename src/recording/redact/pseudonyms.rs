//! Order-preserving pseudonyms for words.
//!
//! The scheduler compares names for equality and orders them to break ties, so the mapping preserves both
//! equality and order. Pseudonyms are assigned incrementally and never change.

use std::collections::BTreeMap;
use std::ops::Bound;

/// Number of letters in the pseudonym alphabet.
const BASE: u64 = 26;
/// The gap between a new first or last pseudonym and its neighbor, which leaves space for later words.
const STEP: u64 = 64;
/// The head letter in the middle of the range. The head of a part encodes the number of digits that follow.
const MIDDLE: u8 = b'n';

/// Words with their pseudonyms.
#[derive(Clone, Debug, Default)]
pub(super) struct Words {
    pseudonyms: BTreeMap<String, String>,
}

impl Words {
    /// Returns the pseudonym of a word, assigning one if needed.
    pub(super) fn get(&mut self, word: &str) -> String {
        if let Some(pseudonym) = self.pseudonyms.get(word) {
            return pseudonym.clone();
        }
        let neighbors = |range| self.pseudonyms.range::<str, (Bound<&str>, Bound<&str>)>(range);
        let before = neighbors((Bound::Unbounded, Bound::Excluded(word))).next_back();
        let after = neighbors((Bound::Excluded(word), Bound::Unbounded)).next();
        let before = before.map_or(&[][..], |(_, pseudonym)| pseudonym.as_bytes());
        let after = after.map(|(_, pseudonym)| pseudonym.as_bytes());
        let pseudonym = String::from_utf8_lossy(&between(before, after)).into_owned();
        self.pseudonyms.insert(word.to_owned(), pseudonym.clone());
        pseudonym
    }

    /// Assigns new pseudonyms to all words in order, which makes them as short as possible.
    pub(super) fn shorten(&mut self) {
        for word in std::mem::take(&mut self.pseudonyms).keys() {
            self.get(word);
        }
    }

    /// Returns the number of words.
    pub(super) fn len(&self) -> usize {
        self.pseudonyms.len()
    }
}

/// A part of a pseudonym: a head letter that encodes the number of digits, followed by the digits.
///
/// The heads `m` and `n` have three digits, and each letter further from the middle adds one. Longer parts
/// therefore sort toward the ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Part {
    head: u8,
    number: u64,
}

impl Part {
    fn n_digits(head: u8) -> usize {
        usize::from(if head >= MIDDLE { head - MIDDLE } else { MIDDLE - 1 - head }) + 3
    }

    /// Returns the number of parts with this head.
    fn count(head: u8) -> u64 {
        BASE.saturating_pow(u32::try_from(Self::n_digits(head)).unwrap_or(u32::MAX))
    }

    /// Splits a pseudonym into a prefix and its last part.
    fn split_last(pseudonym: &[u8]) -> Option<(&[u8], Self)> {
        let mut at = 0;
        let mut last = None;
        while let Some(head) = pseudonym.get(at).copied() {
            let end = at + 1 + Self::n_digits(head);
            let digits = pseudonym.get(at + 1..end)?;
            let number = digits.iter().fold(0_u64, |number, digit| {
                number.wrapping_mul(BASE).wrapping_add(u64::from(digit.wrapping_sub(b'a')))
            });
            last = Some((pseudonym.get(..at)?, Self { head, number }));
            at = end;
        }
        last
    }

    fn write(self, to: &mut Vec<u8>) {
        to.push(self.head);
        let n_digits = Self::n_digits(self.head);
        let start = to.len();
        let mut number = self.number;
        for _ in 0..n_digits {
            to.push(b'a' + u8::try_from(number % BASE).unwrap_or(0));
            number /= BASE;
        }
        if let Some(digits) = to.get_mut(start..) {
            digits.reverse();
        }
    }

    /// Returns the part `step` positions later.
    fn plus(self, step: u64) -> Option<Self> {
        let number = self.number.checked_add(step)?;
        if number < Self::count(self.head) {
            return Some(Self { number, ..self });
        }
        (self.head < b'v').then(|| Self { head: self.head + 1, number: 0 })
    }

    /// Returns the part `step` positions earlier.
    fn minus(self, step: u64) -> Option<Self> {
        match self.number.checked_sub(step) {
            Some(number) => Some(Self { number, ..self }),
            None if self.head > b'e' => {
                let head = self.head - 1;
                Some(Self { head, number: Self::count(head) - 1 })
            }
            None => None,
        }
    }
}

/// Returns a pseudonym that sorts between two others. An empty `before` sorts before all pseudonyms.
fn between(before: &[u8], after: Option<&[u8]>) -> Vec<u8> {
    let fits = |pseudonym: &Vec<u8>| {
        pseudonym.as_slice() > before && after.is_none_or(|after| pseudonym.as_slice() < after)
    };
    let with = |prefix: &[u8], part: Part| {
        let mut pseudonym = prefix.to_vec();
        part.write(&mut pseudonym);
        pseudonym
    };

    let mut candidates: Vec<Vec<u8>> = Vec::new();
    let last = Part::split_last(before);
    let first = after.and_then(Part::split_last);
    if let Some((prefix, low)) = last
        && let Some((other, high)) = first
        && prefix == other
        && low.head == high.head
    {
        candidates.push(with(prefix, Part { number: low.number.midpoint(high.number), ..low }));
    }
    if let Some((prefix, low)) = last {
        let parts = [STEP, 1].into_iter().filter_map(|step| low.plus(step));
        candidates.extend(parts.map(|part| with(prefix, part)));
    }
    if let Some((prefix, high)) = first {
        let parts = [STEP, 1].into_iter().filter_map(|step| high.minus(step));
        candidates.extend(parts.map(|part| with(prefix, part)));
    }

    // If there is no gap at this level, append another part.
    let middle = Part { head: MIDDLE, number: 0 };
    let deeper = with(before, middle);
    candidates.into_iter().find(fits).unwrap_or(deeper)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn assert_ordered(words: &Words) {
        let pseudonyms: Vec<&String> = words.pseudonyms.values().collect();
        assert!(pseudonyms.is_sorted_by(|a, b| a < b), "{:?}", words.pseudonyms);
        assert!(pseudonyms.iter().all(|word| word.bytes().all(|byte| byte.is_ascii_lowercase())));
    }

    proptest! {
        #[test]
        #[ignore = "slow"]
        fn pseudonyms_preserve_the_order_of_words(list in prop::collection::vec("[a-z0-9_]{0,4}", 0..300)) {
            let mut words = Words::default();
            for word in &list {
                let first = words.get(word);
                prop_assert_eq!(first, words.get(word));
            }
            assert_ordered(&words);
        }
    }

    #[test]
    fn words_in_order_get_short_pseudonyms() {
        for is_reversed in [false, true] {
            let mut words = Words::default();
            let mut list: Vec<String> = (0..20_000).map(|number| format!("{number:06}")).collect();
            if is_reversed {
                list.reverse();
            }
            let longest = list.iter().map(|word| words.get(word).len()).max();
            assert!(longest <= Some(7), "{longest:?}");
            assert_ordered(&words);
            assert_eq!(words.len(), 20_000);
        }
    }

    #[test]
    fn words_in_any_order_get_pseudonyms_of_moderate_length() {
        let mut words = Words::default();
        let mut rng = schedscope_api::Rng::new(1);
        let total: usize = (0..10_000).map(|_| words.get(&format!("{:016x}", rng.next_u64())).len()).sum();
        assert!(total / 10_000 < 40, "{}", total / 10_000);
        assert_ordered(&words);
    }
}
