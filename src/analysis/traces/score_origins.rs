//! Words where the rules behind a score come from.

use schedscope_api::workload_name::apparent_owner;
use schedscope_scheduler::framework::{ScoreOrigin, ScoreTerm};
use schedscope_scheduler::trace::CycleTrace;
use serde::Serialize;

/// A rule behind a score, with its origin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OriginReport {
    /// Where the rule is written.
    pub kind: OriginKind,
    /// The origin alone, for a column.
    #[serde(skip)]
    pub(crate) label: String,
    /// The rule and its origin as a noun phrase, such as `the default spreading by hostname and zone`.
    pub description: String,
}

/// Where the rule behind a score is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum OriginKind {
    /// In the pod's own spec.
    Pod,
    /// In the spec of another pod.
    OtherWorkload,
    /// In kube-scheduler's defaults.
    Default,
    /// In the scheduler configuration.
    Profile,
}

impl From<&ScoreTerm> for OriginReport {
    fn from(ScoreTerm { origin, rule }: &ScoreTerm) -> Self {
        let (kind, label, description) = match origin {
            ScoreOrigin::Pod(_) => (OriginKind::Pod, "this pod".to_owned(), format!("the pod's {rule}")),
            ScoreOrigin::Default => {
                (OriginKind::Default, "default".to_owned(), format!("the default {rule}"))
            }
            ScoreOrigin::Profile => {
                (OriginKind::Profile, "profile".to_owned(), format!("the profile's {rule}"))
            }
            ScoreOrigin::OtherPod(pod) => {
                let owner = apparent_owner(pod);
                (
                    OriginKind::OtherWorkload,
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
