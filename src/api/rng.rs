//! The deterministic random number generator of the scheduler core.
//!
//! The algorithm is SplitMix64. Its sequence must never change, because it is part of the recording format.
//! It is used only where kube-scheduler's choice is unpredictable: to break ties between nodes with equal total scores
//! and between equal preemption candidates.

/// A seeded generator; equal seeds give equal sequences on every machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rng {
    state: u64,
}

impl Rng {
    /// Creates a generator from `seed`.
    pub const fn new(seed: u64) -> Self {
        Self { state: seed }
    }

    /// Returns the next number of the SplitMix64 sequence.
    pub const fn next_u64(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number in `0..bound`, uniform to within 2^-32, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: usize) -> usize {
        let wide = u128::from(self.next_u64()) * bound as u128;
        usize::try_from(wide >> 64).unwrap_or(0)
    }

    /// Returns the internal state, for digests and recordings.
    pub const fn state(&self) -> u64 {
        self.state
    }
}

/// An order for items whose order is a matter of chance. The default keeps them as they are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Permutation {
    /// Selects the shuffle. With 0, the items are not shuffled.
    pub seed: u64,
    /// Whether the items are reversed afterwards.
    pub is_reversed: bool,
}

impl Permutation {
    /// Reorders the items. The result depends only on their number.
    pub fn apply<T>(self, items: &mut [T]) {
        if self.seed > 0 {
            let mut rng = Rng::new(self.seed);
            for last in (1..items.len()).rev() {
                items.swap(last, rng.below(last + 1));
            }
        }
        if self.is_reversed {
            items.reverse();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first outputs for seed 1234567 of the published reference implementation.
    #[test]
    fn sequence_matches_splitmix64() {
        let mut rng = Rng::new(1_234_567);
        assert_eq!(rng.next_u64(), 6_457_827_717_110_365_317);
        assert_eq!(rng.next_u64(), 3_203_168_211_198_807_973);
    }

    #[test]
    fn below_returns_values_less_than_the_bound() {
        let mut rng = Rng::new(7);
        assert!((0..1000).all(|_| rng.below(3) < 3));
        assert_eq!(rng.below(0), 0);
    }
}
