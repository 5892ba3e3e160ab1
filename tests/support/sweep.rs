//! Long tests over many cases, which run a sample unless `SCHEDSCOPE_FULL_SWEEPS` is set.

/// The share of its cases that a test runs.
#[derive(Clone, Copy, Debug)]
pub struct Sweep {
    pub one_in: usize,
}

impl Sweep {
    pub const FULL: Self = Self { one_in: 1 };

    /// Returns a sample of one case in `n`, or all cases if `SCHEDSCOPE_FULL_SWEEPS` is set.
    pub fn one_in(n: usize) -> Self {
        if std::env::var_os("SCHEDSCOPE_FULL_SWEEPS").is_some() { Self::FULL } else { Self { one_in: n } }
    }

    /// Whether every case runs. Only then must the cases reach every rare situation.
    pub const fn is_full(self) -> bool {
        self.one_in == 1
    }

    /// Returns the cases to run: the same ones in every run, starting with the first.
    pub fn select<T>(self, cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
        cases.into_iter().step_by(self.one_in)
    }

    /// Scales a count of the full sweep to this one, rounding up.
    pub const fn scale(self, count: usize) -> usize {
        count.div_ceil(self.one_in)
    }

    /// Returns the configuration of a property that has `cases` random cases in the full sweep.
    pub fn proptest(self, cases: usize) -> proptest::test_runner::Config {
        proptest::test_runner::Config::with_cases(self.scale(cases).try_into().unwrap())
    }
}
