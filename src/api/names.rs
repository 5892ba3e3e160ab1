//! Generates random names like `k8s.io/apimachinery/pkg/util/rand`.

use crate::Rng;

/// Omits vowels and digits that resemble letters, to avoid forming words.
pub const ALPHABET: &[u8; 27] = b"bcdfghjklmnpqrstvwxz2456789";
/// Length of the random suffix of a name.
const SUFFIX_LEN: usize = 5;
/// Maximum length of the prefix of a generated name, so that the name is a valid label value.
const MAX_PREFIX_LEN: usize = 63 - SUFFIX_LEN;

/// Returns a name for an object whose `metadata.generateName` is `prefix`. A long prefix is truncated.
pub fn generate_name(prefix: &str, rng: &mut Rng) -> String {
    let (prefix, _) = prefix.split_at(prefix.floor_char_boundary(MAX_PREFIX_LEN));
    format!("{prefix}{}", random_suffix(rng))
}

/// Returns a random name suffix.
pub fn random_suffix(rng: &mut Rng) -> String {
    letters(rng, SUFFIX_LEN)
}

/// Returns `n` random characters from the alphabet.
pub fn letters(rng: &mut Rng, n: usize) -> String {
    let letters = (0..n).filter_map(|_| ALPHABET.get(rng.below(ALPHABET.len())));
    letters.map(|letter| char::from(*letter)).collect()
}

/// Returns the prefix for an object with neither `name` nor `generateName`, if an API server names one of this kind.
pub fn default_prefix(kind: &str) -> Option<&'static str> {
    (kind == "LimitRange").then_some("limits-")
}
