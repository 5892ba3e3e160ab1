//! Whether the verdict of a what-if analysis depends on chance.

use schedscope_sandbox::variation::Variation;

use super::report::Verdict;

/// What decides between the verdicts of different runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Chance {
    /// The order of evictions and new pods, or the scheduler's ties.
    Order,
    /// How much of their grace periods pods use.
    StopTime,
    /// Whether replacements take a little longer than expected to become ready.
    StartTime,
    /// Whether the scheduler or a controller reacts first to the deletion of a pod.
    ControllerDelay,
}

impl Chance {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// The verdicts of all runs of a query. The report describes the first run with the worst one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Runs {
    /// The number of runs.
    pub total: usize,
    /// The runs with the worst verdict.
    pub n_worst: usize,
    /// The runs in which the answer is no.
    pub n_negative: usize,
    /// Set if the verdicts differ.
    pub depends_on: Option<Chance>,
}

impl Runs {
    /// Whether there are several runs, and all have the same verdict.
    pub const fn agree(&self) -> bool {
        self.total > 1 && self.depends_on.is_none()
    }

    pub(super) fn new(samples: &[(Variation, Verdict)]) -> Self {
        let verdicts = || samples.iter().map(|(_, verdict)| *verdict);
        let worst = verdicts().min();
        let n_worst = verdicts().filter(|it| Some(*it) == worst).count();

        // A timing decides if the runs that share it also share their verdict.
        let decides = |timing: fn(&Variation) -> bool| {
            samples.iter().all(|a| samples.iter().all(|b| timing(&a.0) != timing(&b.0) || a.1 == b.1))
        };
        let depends_on = if n_worst == samples.len() {
            None
        } else if decides(|it| it.stops_fast) {
            Some(Chance::StopTime)
        } else if decides(|it| it.has_slow_controllers) {
            Some(Chance::ControllerDelay)
        } else if decides(|it| it.starts_slowly()) {
            Some(Chance::StartTime)
        } else {
            Some(Chance::Order)
        };

        let n_negative = verdicts().filter(|it| !it.is_positive() && *it != Verdict::Unknown).count();
        Self { total: samples.len(), n_worst, n_negative, depends_on }
    }
}
