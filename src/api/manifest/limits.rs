//! Limits on the size of one object, and on the memory that decoding takes.
//!
//! The size of a text does not bound the size of its objects: `{},` in a list becomes a struct of hundreds of bytes.

use std::sync::atomic::{AtomicU64, Ordering};

/// The default of `--max-input-size`, in MiB.
pub const DEFAULT_MAX_INPUT_MIB: u64 = 1024;
/// Maximum size of the keys and values of one object, without indentation: twice the API server's limit for a request.
pub const MAX_OBJECT_BYTES: usize = 6 << 20;
/// Maximum number of keys and values of one object.
pub const MAX_OBJECT_VALUES: usize = 1_000_000;

/// The limit protects the memory of the process, so it is one value for every reader in the process.
static MAX_INPUT_MIB: AtomicU64 = AtomicU64::new(DEFAULT_MAX_INPUT_MIB);

/// Sets `--max-input-size`, in MiB, for every reader that is created afterwards.
pub fn set_max_input_mib(mib: u64) {
    MAX_INPUT_MIB.store(mib, Ordering::Relaxed);
}

/// Returns `--max-input-size`, in MiB.
pub fn max_input_mib() -> u64 {
    MAX_INPUT_MIB.load(Ordering::Relaxed)
}

/// An object exceeds [`MAX_OBJECT_BYTES`] or [`MAX_OBJECT_VALUES`].
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error(
    "it has more than {mib} MiB of text or {values} values, which no API server stores; remove it, or if it \
     is a list, make it a document of its own",
    mib = MAX_OBJECT_BYTES >> 20,
    values = MAX_OBJECT_VALUES
)]
pub struct ObjectTooLarge;

/// The decoded form of an input would take more memory than `--max-input-size` allows.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("decoding the input exceeds the limit of {limit_mib} MiB; raise the limit with --max-input-size")]
pub struct DecodedTooLarge {
    limit_mib: u64,
}

/// The memory that decoded values may take beyond what is usual for the size of their text.
///
/// The objects of a real cluster stay within the usual ratio, so their number is limited only by their text.
#[derive(Debug)]
pub struct DecodeBudget {
    limit_mib: u64,
    spent: AtomicU64,
}

impl Default for DecodeBudget {
    /// A budget of `--max-input-size`.
    fn default() -> Self {
        Self { limit_mib: max_input_mib(), spent: AtomicU64::new(0) }
    }
}

impl DecodeBudget {
    /// The estimated bytes of memory per byte of text that are not deducted.
    const USUAL_RATIO: usize = 8;

    /// Deducts for values that take an estimated `memory` bytes and come from `text` bytes of input.
    pub fn spend(&self, memory: usize, text: usize) {
        let excess = memory.saturating_sub(text.saturating_mul(Self::USUAL_RATIO));
        if excess > 0 {
            self.spent.fetch_add(excess as u64, Ordering::Relaxed);
        }
    }

    /// Checks that the total deducted so far is within the budget.
    ///
    /// # Errors
    /// Returns an error once the budget is exceeded.
    pub fn check(&self) -> Result<(), DecodedTooLarge> {
        let is_covered = self.spent.load(Ordering::Relaxed) <= self.limit_mib.saturating_mul(1 << 20);
        if is_covered { Ok(()) } else { Err(DecodedTooLarge { limit_mib: self.limit_mib }) }
    }
}
