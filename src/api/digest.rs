//! A stable 64-bit digest (FNV-1a) of the scheduler's state.
//!
//! The output of `std::hash` is not stable across versions, so recordings use this digest instead. Every
//! input is length-prefixed or of fixed size, so that the boundary between adjacent fields is unambiguous.

/// Returns the 64-bit FNV-1a hash of a text. Unlike [`Digest::str`], it does not include the length.
pub fn fnv1a(text: &str) -> u64 {
    let mut digest = Digest::new();
    digest.bytes(text.as_bytes());
    digest.0
}

/// An incremental FNV-1a hasher.
#[derive(Clone, Copy, Debug)]
pub struct Digest(u64);

impl Default for Digest {
    fn default() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Digest {
    /// Creates an empty digest.
    pub fn new() -> Self {
        Self::default()
    }

    fn bytes(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }

    /// Adds an unsigned integer.
    pub fn u64(&mut self, value: u64) -> &mut Self {
        self.bytes(&value.to_le_bytes());
        self
    }

    /// Adds a signed integer.
    pub fn i64(&mut self, value: i64) -> &mut Self {
        self.bytes(&value.to_le_bytes());
        self
    }

    /// Adds a length or an index.
    pub fn len(&mut self, value: usize) -> &mut Self {
        self.u64(value as u64)
    }

    /// Adds a boolean.
    pub fn bool(&mut self, value: bool) -> &mut Self {
        self.bytes(&[u8::from(value)]);
        self
    }

    /// Adds a length-prefixed string.
    pub fn str(&mut self, text: &str) -> &mut Self {
        self.len(text.len());
        self.bytes(text.as_bytes());
        self
    }

    /// Returns the digest of all values added so far.
    pub const fn finish(&self) -> u64 {
        self.0
    }
}

/// A value that can be added to a [`Digest`].
pub trait Digestible {
    /// Adds the whole value, in an order that depends only on the value.
    fn digest(&self, digest: &mut Digest);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_strings_are_length_prefixed() {
        let one = Digest::new().str("ab").str("c").finish();
        let two = Digest::new().str("a").str("bc").finish();
        assert_ne!(one, two);
    }

    #[test]
    fn value_is_fnv1a() {
        let mut digest = Digest::new();
        digest.bytes(b"foobar");
        assert_eq!(digest.finish(), 0x8594_4171_f739_67e8);
    }
}
