//! The chained line checksums of a recording, and the location of single-bit errors.
//!
//! Each line ends with the CRC-32 of its text, seeded with the checksum of the previous line. This detects
//! modified, moved, missing and inserted lines. Because a CRC is linear, the position of a single flipped bit
//! can be computed from the mismatch.

use crc32fast::Hasher;

const CHECKSUM_PREFIX: &[u8] = br#","crc":""#;
const CHECKSUM_SUFFIX: &[u8] = br#""}"#;
const DIGITS: usize = 8;
/// Length in bytes of the checksum suffix of a line.
const SEAL_LEN: usize = CHECKSUM_PREFIX.len() + DIGITS + CHECKSUM_SUFFIX.len();

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Chain(pub u32);

/// The cause of a checksum mismatch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mismatch {
    /// A single flipped bit at this byte offset in the line. An offset equal to the line's length refers to
    /// the line feed.
    Flipped(usize),
    /// More than one bit is wrong, or preceding lines are missing.
    Unknown,
}

impl Chain {
    fn extend(self, text: &[u8]) -> Self {
        let mut hasher = Hasher::new_with_initial(self.0);
        hasher.update(text);
        Self(hasher.finalize())
    }

    /// Appends the checksum suffix and a line feed to `line`, a JSON object without its closing brace.
    pub(super) fn seal(&mut self, line: &mut Vec<u8>) {
        *self = self.extend(line);
        line.extend_from_slice(CHECKSUM_PREFIX);
        line.extend_from_slice(&self.digits());
        line.extend_from_slice(CHECKSUM_SUFFIX);
        line.push(b'\n');
    }

    fn digits(self) -> [u8; DIGITS] {
        const HEX: &[u8; 16] = b"0123456789abcdef";
        let mut digits = [b'0'; DIGITS];
        for (i, digit) in digits.iter_mut().enumerate() {
            let nibble = (self.0 >> (28 - 4 * i)) & 0xf;
            *digit = HEX.get(nibble as usize).copied().unwrap_or(b'0');
        }
        digits
    }

    /// Verifies a line without its line feed and returns the running checksum after it.
    pub(super) fn check(self, line: &[u8]) -> Result<Self, Mismatch> {
        let next = split(line).map(|(text, seal)| (self.extend(text), seal));
        match next {
            Some((next, seal)) if seal == next.seal_bytes() => Ok(next),
            _ => Err(self.locate(line)),
        }
    }

    fn seal_bytes(self) -> [u8; SEAL_LEN] {
        let mut seal = [0; SEAL_LEN];
        let digits = self.digits();
        let parts = CHECKSUM_PREFIX.iter().chain(&digits).chain(CHECKSUM_SUFFIX);
        seal.iter_mut().zip(parts).for_each(|(byte, part)| *byte = *part);
        seal
    }

    /// Searches for a single flipped bit that explains a checksum mismatch.
    fn locate(self, line: &[u8]) -> Mismatch {
        if let Some(at) = self.flipped_line_feed(line) {
            return Mismatch::Flipped(at);
        }
        let Some((text, seal)) = split(line) else { return Mismatch::Flipped(line.len()) };

        // The flipped bit may be in the checksum itself, or else in the text.
        let next = self.extend(text);
        let expected = next.seal_bytes();
        let differences: Vec<(usize, u32)> = seal
            .iter()
            .zip(expected)
            .enumerate()
            .filter(|(_, (actual, expected))| **actual != *expected)
            .map(|(i, (actual, expected))| (i, (actual ^ expected).count_ones()))
            .collect();
        if let [(at, 1)] = differences.as_slice() {
            return Mismatch::Flipped(text.len() + at);
        }

        if let Some(checksum) = parse_checksum(seal) {
            return flipped_byte(text, next.0 ^ checksum).map_or(Mismatch::Unknown, Mismatch::Flipped);
        }

        // The line does not end with a checksum suffix: a flipped bit turned a character into a line feed.
        let could_be_line_feed = !seal.ends_with(CHECKSUM_SUFFIX);
        if could_be_line_feed { Mismatch::Flipped(line.len()) } else { Mismatch::Unknown }
    }

    /// Returns the offset of a corrupted line feed: a byte that follows a valid line and differs from a line
    /// feed by one bit.
    fn flipped_line_feed(self, line: &[u8]) -> Option<usize> {
        let mut from = 0;
        loop {
            let rest = line.get(from..)?;
            let at =
                from + rest.windows(CHECKSUM_PREFIX.len()).position(|window| window == CHECKSUM_PREFIX)?;
            let end = at + SEAL_LEN;
            let text = line.get(..at)?;
            if line.get(at..end)? == self.extend(text).seal_bytes()
                && line.get(end).is_some_and(|byte| (byte ^ b'\n').count_ones() == 1)
            {
                return Some(end);
            }
            from = at + 1;
        }
    }
}

/// Returns a verified line without its checksum suffix, so that it can be sealed again.
pub(super) fn unsealed(line: &[u8]) -> &[u8] {
    split(line).map_or(line, |(text, _)| text)
}

fn split(line: &[u8]) -> Option<(&[u8], &[u8])> {
    line.split_at_checked(line.len().checked_sub(SEAL_LEN)?)
}

fn parse_checksum(seal: &[u8]) -> Option<u32> {
    let digits = seal.strip_prefix(CHECKSUM_PREFIX)?.strip_suffix(CHECKSUM_SUFFIX)?;
    let is_digit = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    if !digits.iter().all(is_digit) {
        return None;
    }
    u32::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
}

/// Returns the offset of the byte in `text` where a single flipped bit changes the checksum by `difference`.
pub(super) fn flipped_byte(text: &[u8], difference: u32) -> Option<usize> {
    // Each byte from the flipped one on has shifted the difference once. Before that, it was one bit of a byte.
    let mut register = difference;
    for at in (0..text.len()).rev() {
        register = unshift(register);
        if register <= 0xff && register.is_power_of_two() {
            return Some(at);
        }
    }
    None
}

/// Undoes the shift of one zero byte through the CRC register (reflected IEEE 802.3 polynomial).
fn unshift(register: u32) -> u32 {
    (0..8).fold(register, |bits, _| if bits >> 31 == 1 { ((bits ^ 0xedb8_8320) << 1) | 1 } else { bits << 1 })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sealed(chain: &mut Chain, text: &str) -> Vec<u8> {
        let mut line = text.as_bytes().to_vec();
        chain.seal(&mut line);
        line.pop();
        line
    }

    #[test]
    fn line_checksum_covers_the_line_and_all_previous_lines() {
        let mut chain = Chain::default();
        let first = sealed(&mut chain, "{\"a\":1");
        assert_eq!(first, format!("{{\"a\":1,\"crc\":\"{:08x}\"}}", crc32fast::hash(b"{\"a\":1")).as_bytes());
        let second = sealed(&mut chain, "{\"a\":1");
        assert_ne!(first, second);
        let after = Chain::default().check(&first).and_then(|after| after.check(&second));
        assert_eq!(after, Ok(chain));
        assert_eq!(Chain::default().check(&second), Err(Mismatch::Unknown), "a line is missing");
    }

    #[test]
    fn every_single_bit_flip_is_located() {
        let before = Chain(0x1234_5678);
        let line =
            sealed(&mut before.clone(), "{\"t\":\"1.000000001\",\"in\":\"deleted\",\"name\":\"some-pod\"");
        for at in 0..line.len() {
            for bit in 0..8 {
                let mut corrupted = line.clone();
                corrupted[at] ^= 1 << bit;
                if corrupted[at] == b'\n' {
                    // The reader splits the line at the new line feed.
                    corrupted.truncate(at);
                }
                let found = before.check(&corrupted);
                assert_eq!(found, Err(Mismatch::Flipped(at)), "bit {bit} of byte {at}");
            }
        }
    }

    #[test]
    fn corrupted_line_feed_is_located() {
        let before = Chain::default();
        let mut chain = before;
        let mut line = sealed(&mut chain, "{\"a\":1");
        let end = line.len();
        line.push(b'\n' ^ 4);
        assert_eq!(before.check(&line), Err(Mismatch::Flipped(end)));
        line.extend(sealed(&mut chain, "{\"b\":2"));
        assert_eq!(before.check(&line), Err(Mismatch::Flipped(end)));
    }
}
