//! The size of the large values that several checkpoints hold.

use std::collections::BTreeMap;

/// A large value that clones of a machine share.
#[derive(Clone, Copy, Debug)]
pub struct SharedPart {
    /// Its address, which identifies it as long as a machine holds it.
    pub address: usize,
    /// Its approximate size.
    pub bytes: usize,
}

/// Counts each part once, however many checkpoints hold it.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedParts {
    n_holders: BTreeMap<usize, usize>,
    bytes: usize,
}

impl SharedParts {
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn hold(&mut self, parts: &[SharedPart]) {
        for part in parts {
            let n_holders = self.n_holders.entry(part.address).or_default();
            *n_holders += 1;
            if *n_holders == 1 {
                self.bytes += part.bytes;
            }
        }
    }

    pub fn release(&mut self, parts: &[SharedPart]) {
        for part in parts {
            match self.n_holders.get_mut(&part.address) {
                Some(n_holders) if *n_holders > 1 => *n_holders -= 1,
                Some(_) | None => {
                    self.n_holders.remove(&part.address);
                    self.bytes -= part.bytes;
                }
            }
        }
    }
}
