//! The release table: one row for each minor version, with its changes from the previous row.

use super::{Behavior as B, MinorRelease};

#[rustfmt::skip]
pub(super) const MINOR_RELEASES: &[MinorRelease] = &[
    MinorRelease {
        minor: 33,
        newest_patch: 13,
        added: &[
            B::NamespaceSelectorFix,
        ],
        removed: &[],
        backports: &[],
    },
    MinorRelease {
        minor: 34,
        newest_patch: 4,
        added: &[
        ],
        removed: &[
            B::NamespaceSelectorFix,
        ],
        backports: &[],
    },
    MinorRelease {
        minor: 35,
        newest_patch: 12,
        added: &[
        ],
        removed: &[],
        backports: &[
            (12, B::NamespaceSelectorFix),
        ],
    },
    MinorRelease {
        minor: 36,
        newest_patch: 8,
        added: &[
            B::BalancedAllocationDelta,
        ],
        removed: &[],
        backports: &[
            (8, B::NamespaceSelectorFix),
        ],
    },
    MinorRelease {
        minor: 37,
        newest_patch: 3,
        added: &[
            B::NamespaceSelectorFix,
        ],
        removed: &[],
        backports: &[],
    },
];
