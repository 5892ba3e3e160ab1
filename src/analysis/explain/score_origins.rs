//! Words where the rules behind a score come from.

use schedscope_api::workload_name::apparent_owner;
use schedscope_scheduler::framework::{ScoreOrigin, ScoreTerm};
use schedscope_scheduler::trace::CycleTrace;
use serde::Serialize;

/// A rule behind a score, with its origin. Field names are the keys of its JSON form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct OriginReport {
    /// `pod`, `other-workload`, `default` or `profile`.
    pub kind: &'static str,
    /// The origin alone, for a column.
    #[serde(skip)]
    pub(crate) label: String,
    /// The rule and its origin as a noun phrase, such as `the default spreading by hostname and zone`.
    pub description: String,
}

impl From<&ScoreTerm> for OriginReport {
    fn from(ScoreTerm { origin, rule }: &ScoreTerm) -> Self {
        let (kind, label, description) = match origin {
            ScoreOrigin::Pod(_) => ("pod", "this pod".to_owned(), format!("the pod's {rule}")),
            ScoreOrigin::Default => ("default", "default".to_owned(), format!("the default {rule}")),
            ScoreOrigin::Profile => ("profile", "profile".to_owned(), format!("the profile's {rule}")),
            ScoreOrigin::OtherPod(pod) => {
                let owner = apparent_owner(pod);
                (
                    "other-workload",
                    owner.to_string(),
                    format!("the {rule} of {owner} in {}", owner.key.namespace),
                )
            }
        };
        Self { kind, label, description }
    }
}

/// Returns the distinct rules behind the scores of a plugin that has scored in a cycle.
pub fn score_origins(trace: &CycleTrace, plugin: &str) -> Vec<OriginReport> {
    let mut origins = Vec::new();
    for origin in trace.score_terms(plugin).iter().map(OriginReport::from) {
        if !origins.contains(&origin) {
            origins.push(origin);
        }
    }
    origins
}
