//! Formats the amounts of one sentence in one unit.

use schedscope_scheduler::framework::resource::names::{CPU, EPHEMERAL_STORAGE, HUGEPAGES_PREFIX, MEMORY};

/// A unit of a resource, such as `Mi` or whole CPUs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scale {
    /// The unit in millicores, bytes or devices.
    size: i64,
    suffix: &'static str,
}

impl Scale {
    /// Returns the unit in which `requested` is written, or a smaller one if `other` would look the same in it.
    pub(crate) fn of(resource: &str, requested: i64, other: i64) -> Self {
        let is_bytes =
            matches!(resource, MEMORY | EPHEMERAL_STORAGE) || resource.starts_with(HUGEPAGES_PREFIX);
        let (larger, smallest): (&[(i64, &'static str)], _) = match resource {
            CPU => (&[(1000, "")], "m"),
            _ if is_bytes => (&[(1 << 30, "Gi"), (1 << 20, "Mi"), (1 << 10, "Ki")], ""),
            _ => (&[], ""),
        };
        // A decimal request, such as `1G`, is a whole number of no binary unit.
        let is_whole = |it: &Self| requested % it.size == 0 || is_bytes && requested / it.size >= 100;
        let mut scales = larger.iter().map(|&(size, suffix)| Self { size, suffix });
        let scale = scales.find(|it| is_whole(it) && it.show(requested) != it.show(other));
        scale.unwrap_or(Self { size: 1, suffix: smallest })
    }

    /// Formats an amount, rounded down to about three digits. A negative amount counts as 0. A sum too large to
    /// read in millicores has its own unit.
    pub(crate) fn show(self, amount: i64) -> String {
        let amount = amount.max(0);
        if self.suffix == "m" && amount >= 100_000 {
            return format!("{} cpu", amount / 1000);
        }
        let whole = amount / self.size;
        let mut decimals = format!("{:03}", amount % self.size * 1000 / self.size);
        decimals.truncate(match whole {
            0 => 3,
            1..10 => 2,
            10..100 => 1,
            _ => 0,
        });
        match decimals.trim_end_matches('0') {
            "" => format!("{whole}{}", self.suffix),
            decimals => format!("{whole}.{decimals}{}", self.suffix),
        }
    }
}
