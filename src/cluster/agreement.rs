//! Compares the embedded scheduler's predictions with the decisions of the cluster's own scheduler.
//!
//! Each prediction is kept until the cluster decides on the pod. If the two differ, the disagreement analysis
//! classifies them.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Time, Uid};

pub use schedscope_reconstruction::Decision;

const MAX_COMPARISONS: usize = 1_000;

/// The classification of a prediction against the cluster's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Agreement {
    /// The decisions are equal.
    Same,
    /// Both nodes have the highest total, so either can be selected.
    Tie,
    /// This scheduler makes the same decision on a state that the cluster's scheduler can have had.
    Timing,
    /// The cluster's scheduler may not have evaluated the better node (`percentageOfNodesToScore`). This
    /// cannot be verified.
    Sampling,
    /// This scheduler had not attempted the pod yet, but makes the same decision on such a state.
    Untried,
    /// The decisions differ, and none of the above explains it.
    Different,
}

impl Agreement {
    /// All variants.
    pub const ALL: [Self; 6] =
        [Self::Same, Self::Tie, Self::Timing, Self::Sampling, Self::Untried, Self::Different];

    /// Returns the classification as one word.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A comparison of the two decisions for one pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The sequence number, starting at 1.
    pub number: u64,
    /// When the cluster's decision was observed.
    pub at: Time,
    /// The pod.
    pub pod: NamespacedName,
    /// This scheduler's prediction. `None` if it had not attempted the pod.
    pub ours: Option<Decision>,
    /// The decision of the cluster's scheduler.
    pub theirs: Decision,
    /// The classification.
    pub agreement: Agreement,
    /// A one-sentence explanation.
    pub explanation: Str,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Prediction {
    pod: NamespacedName,
    decision: Decision,
    at: Time,
}

/// A decision of the cluster's scheduler, with the prediction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// The pod.
    pub pod: NamespacedName,
    /// This scheduler's prediction. `None` if it had not attempted the pod.
    pub ours: Option<Decision>,
    /// The decision of the cluster's scheduler.
    pub theirs: Decision,
    /// When the cluster's decision was observed.
    pub at: Time,
}

impl Case {
    /// Returns whether the prediction was right. The messages for an unschedulable pod may differ.
    pub fn is_same(&self) -> bool {
        match (&self.ours, &self.theirs) {
            (Some(Decision::Unschedulable(_)), Decision::Unschedulable(_)) => true,
            (ours, theirs) => ours.as_ref() == Some(theirs),
        }
    }
}

/// The open predictions and completed comparisons.
#[derive(Clone, Debug, Default)]
pub struct AgreementTracker {
    predictions: BTreeMap<Uid, Prediction>,
    comparisons: VecDeque<Comparison>,
    counts: BTreeMap<Agreement, u64>,
}

impl AgreementTracker {
    /// Stores this scheduler's prediction for a pod.
    pub fn predict(&mut self, pod: &Pod, decision: Decision, at: Time) {
        let prediction = Prediction { pod: pod.key(), decision, at };
        self.predictions.insert(pod.uid().clone(), prediction);
    }

    /// Removes the state of a deleted pod.
    pub fn forget(&mut self, uid: &Uid) {
        self.predictions.remove(uid);
    }

    /// Returns the predictions that await the cluster's decision, with their pods and ages.
    pub fn open(&self, now: Time) -> impl Iterator<Item = (&NamespacedName, &Decision, Duration)> {
        self.predictions.values().map(move |Prediction { pod, decision, at }| (pod, decision, now - *at))
    }

    /// Pairs a decision of the cluster's scheduler with the prediction, and stores the comparison if they are equal.
    pub fn observe(&mut self, pod: &Pod, theirs: Decision, at: Time) -> Case {
        let ours = match &theirs {
            Decision::Node(_) => self.predictions.remove(pod.uid()).map(|prediction| prediction.decision),
            Decision::Unschedulable(_) => self.predictions.get(pod.uid()).map(|it| it.decision.clone()),
        };
        let case = Case { pod: pod.key(), ours, theirs, at };
        if case.is_same() {
            self.record(case.clone(), Agreement::Same, String::new());
        }
        case
    }

    /// Stores a classified comparison.
    pub fn record(&mut self, case: Case, agreement: Agreement, explanation: String) {
        *self.counts.entry(agreement).or_default() += 1;
        if self.comparisons.len() == MAX_COMPARISONS {
            self.comparisons.pop_front();
        }
        let Case { pod, ours, theirs, at } = case;
        let number = self.counts.values().sum();
        let explanation = explanation.into();
        self.comparisons.push_back(Comparison { number, at, pod, ours, theirs, agreement, explanation });
    }

    /// Returns the retained comparisons, oldest first.
    pub fn comparisons(&self) -> impl DoubleEndedIterator<Item = &Comparison> {
        self.comparisons.iter()
    }

    /// Returns the number of comparisons with the given classification.
    pub fn count(&self, agreement: Agreement) -> u64 {
        self.counts.get(&agreement).copied().unwrap_or_default()
    }

    /// Returns how many comparisons agree or have a verified explanation. Those classified as
    /// [`Agreement::Sampling`] are not counted, because the sample is unknown. `None` if there are no others.
    pub fn rate(&self) -> Option<Share> {
        let total = self.counts.values().sum::<u64>() - self.count(Agreement::Sampling);
        (total > 0).then(|| Share { count: total - self.count(Agreement::Different), total })
    }
}

/// A count of decisions out of a total.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    /// The size of the part.
    pub count: u64,
    /// The number of all decisions.
    pub total: u64,
}

impl Share {
    /// Returns the percentage, rounded down to one decimal so that only the whole is 100.
    #[expect(clippy::cast_precision_loss, reason = "the value is at most 1000")]
    pub fn percent(self) -> f64 {
        (self.count * 1_000 / self.total.max(1)) as f64 / 10.0
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1}% of {}", self.percent(), self.total)
    }
}
