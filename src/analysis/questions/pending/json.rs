//! The JSON form of the Pending report. Its fields and their comments are those of `docs/pending.schema.json`.

use schedscope_api::Time;
use serde::Serialize;

use super::report::{PendingGroup, PendingReason, PendingReport};
use crate::autoscaling::PoolReport;

/// The version of the JSON schema.
const SCHEMA: &str = "schedscope.dev/pending/v1";

/// The Pending pods of a cluster, grouped by workload and cause.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PendingDocument<'a> {
    /// The schema version.
    #[cfg_attr(test, schemars(extend("const" = SCHEMA)))]
    schema: &'static str,
    /// The time to which ages refer, in RFC 3339 format, if the input has one.
    time: Option<String>,
    /// One group per workload and cause, worst first.
    groups: Vec<Group<'a>>,
}

/// The pods of one workload whose causes have the same code.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
struct Group<'a> {
    /// The workload's namespace.
    namespace: &'a str,
    workload: Workload<'a>,
    /// The number of pods in the group, including those that are not created.
    count: usize,
    /// The number of pods of the workload, including those that run or are not created.
    total: usize,
    /// The age of the oldest pod, or the time since the first failure to create one.
    age_seconds: Option<u64>,
    /// The cause of the oldest pod.
    cause: Cause,
    /// Whether each autoscaled pool adds a node, best first.
    pools: Vec<PoolReport>,
    /// The pods, oldest first. Empty if they are not created.
    pods: Vec<Pod<'a>>,
}

/// The top controller, or the pod if it has none.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct Workload<'a> {
    /// The kind, such as Deployment or Pod.
    kind: &'a str,
    name: &'a str,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
struct Pod<'a> {
    name: &'a str,
    /// The node that the pod is bound to.
    node: Option<&'a str>,
    age_seconds: Option<u64>,
    cause: Cause,
}

/// Why a pod is listed.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct Cause {
    /// A code from Causes in explain.md, or from Other codes in pending.md.
    code: &'static str,
    /// The cause in one sentence. The wording may change.
    message: String,
}

impl<'a> From<&'a PendingReport> for PendingDocument<'a> {
    fn from(report: &'a PendingReport) -> Self {
        let groups = report.groups.iter().map(Group::from).collect();
        Self { schema: SCHEMA, time: report.time.map(Time::to_rfc3339), groups }
    }
}

impl<'a> From<&'a PendingGroup> for Group<'a> {
    fn from(group: &'a PendingGroup) -> Self {
        let pods = group.pods.iter().map(|pod| Pod {
            name: &pod.key.name,
            node: pod.node.as_deref(),
            age_seconds: pod.age.map(|age| age.as_secs()),
            cause: Cause::from(&*pod.reason),
        });

        Self {
            namespace: &group.workload.key.namespace,
            workload: Workload { kind: &group.workload.kind, name: &group.workload.key.name },
            count: group.count,
            total: group.total,
            age_seconds: group.age.map(|age| age.as_secs()),
            cause: Cause::from(&*group.reason),
            pools: group.pools.iter().map(PoolReport::from).collect(),
            pods: pods.collect(),
        }
    }
}

impl From<&PendingReason> for Cause {
    fn from(reason: &PendingReason) -> Self {
        Self { code: reason.code(), message: reason.to_string() }
    }
}
