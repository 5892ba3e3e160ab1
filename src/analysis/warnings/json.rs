//! The JSON form of warnings and of the cluster's verdicts.

use schedscope_api::Time;
use serde::Serialize;

use super::code::WarningCode;
use super::list::Warnings;
use super::warning::Severity;
use crate::cluster::recorded::VerdictAgreement;

/// The keys that every JSON report has in addition to its own.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct WarningsDocument<'a> {
    /// Whether the result depends on something that is missing from the input or not simulated. The exit code is then 3.
    inconclusive: bool,
    /// Why the result may not hold in the cluster: disagreements first, then the most severe.
    warnings: Vec<WarningDocument<'a>>,
    /// The verdicts that the cluster's own scheduler recorded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    cluster_verdicts: Vec<VerdictDocument<'a>>,
    /// What the simulation assumes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    assumptions: Vec<AssumptionDocument>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct AssumptionDocument {
    /// The kind of assumption.
    code: &'static str,
    /// The object that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    object: Option<String>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct WarningDocument<'a> {
    code: WarningCode,
    /// Whether the verdict depends on it, a part of the report may be wrong, or something only may be missing.
    severity: SeverityCode,
    /// The kinds that are missing or not simulated.
    kinds: Vec<&'a str>,
    /// The affected pods. Empty if the whole result is affected.
    pods: Vec<String>,
    /// What is wrong and what that changes.
    message: String,
    /// What to do about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    remedy: Option<String>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
enum SeverityCode {
    Inconclusive,
    Warning,
    Note,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
struct VerdictDocument<'a> {
    /// Namespace and name.
    pod: String,
    /// The message of the PodScheduled condition or the FailedScheduling Event.
    message: &'a str,
    /// Whether the simulation reaches the same verdict.
    agreement: AgreementCode,
    /// When the Event last occurred, or else when the condition became false, in RFC 3339 format.
    #[serde(skip_serializing_if = "Option::is_none")]
    time: Option<String>,
    /// The time from then until the input was captured.
    #[serde(skip_serializing_if = "Option::is_none")]
    age_seconds: Option<u64>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
enum AgreementCode {
    Agrees,
    Disagrees,
    NotCompared,
}

impl<'a> From<&'a Warnings> for WarningsDocument<'a> {
    fn from(warnings: &'a Warnings) -> Self {
        let verdicts = warnings.verdicts().iter().map(|verdict| VerdictDocument {
            pod: verdict.pod.to_string(),
            message: &verdict.recorded.message,
            agreement: match verdict.agreement {
                VerdictAgreement::Agrees => AgreementCode::Agrees,
                VerdictAgreement::NotCompared => AgreementCode::NotCompared,
                VerdictAgreement::Disagrees(_) => AgreementCode::Disagrees,
            },
            time: verdict.recorded.at.map(Time::to_rfc3339),
            age_seconds: verdict.recorded.age.map(|age| age.as_secs()),
        });

        let documents = warnings.iter().map(|warning| WarningDocument {
            code: warning.code(),
            severity: match warning.severity {
                Severity::Inconclusive => SeverityCode::Inconclusive,
                Severity::Warning => SeverityCode::Warning,
                Severity::Note | Severity::Detail => SeverityCode::Note,
            },
            kinds: warning.kinds(),
            pods: warning.pods.iter().map(ToString::to_string).collect(),
            message: warning.message(),
            remedy: warning.remedy(),
        });

        Self {
            inconclusive: warnings.is_inconclusive(),
            warnings: documents.collect(),
            cluster_verdicts: verdicts.collect(),
            assumptions: warnings
                .assumptions()
                .map(|it| AssumptionDocument { code: it.code(), object: it.object() })
                .collect(),
        }
    }
}
