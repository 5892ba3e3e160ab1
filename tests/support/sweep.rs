//! Long tests over many cases, of which the default suite runs a sample and `.ci/run` runs all.

/// The share of its cases that a test runs.
#[derive(Clone, Copy, Debug)]
pub struct Sweep {
    pub one_in: usize,
}

impl Sweep {
    pub const FULL: Self = Self { one_in: 1 };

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

/// Declares the test `NAME::sampled_sweep` and the ignored test `NAME::full_sweep` for a function `NAME(Sweep)`.
macro_rules! sweep {
    ($name:ident, one_in = $one_in:literal) => {
        mod $name {
            use $crate::support::sweep::Sweep;

            #[test]
            fn sampled_sweep() {
                super::$name(Sweep { one_in: $one_in });
            }

            #[test]
            #[ignore = "slow: the default suite runs a sample"]
            fn full_sweep() {
                super::$name(Sweep::FULL);
            }
        }
    };
}

pub(crate) use sweep;
