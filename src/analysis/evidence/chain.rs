//! Follows a provider to its own diagnosis, until a fault or a cycle ends the chain.

use std::fmt::{self, Display, Formatter};

use schedscope_api::Str;
use schedscope_api::objects::Pod;

use super::providers::{self, Need, Provider};
use crate::causes::{Cause, OutsideCause, WorkloadName, find_causes};
use crate::cluster::ClusterState;

/// Maximum number of providers that are followed.
const MAX_LINKS: usize = 4;

/// The providers that a pod waits for, each for the next.
#[derive(Default)]
pub(super) struct Chain {
    pub links: Vec<(Need, Provider)>,
    /// The workloads at the end of the chain, if they wait for each other.
    pub cycle: Option<Cycle>,
}

/// Workloads that wait for each other, so that none starts. `Display` gives one sentence without a final period.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cycle {
    /// Each workload with what it needs from the next, or the last from the first. Never empty.
    pub members: Vec<(WorkloadName, Need)>,
}

impl Chain {
    /// Follows the `cause` of a workload, which is about `nodes`. `pod` is `None` if its pods are not created.
    pub fn follow(
        cluster: ClusterState<'_>,
        workload: WorkloadName,
        pod: Option<&Pod>,
        cause: &Cause,
        nodes: &[Str],
    ) -> Self {
        let mut chain = Self::default();
        let mut waiting: Vec<(WorkloadName, Need)> = Vec::new();
        let mut workload = workload;
        let mut link = providers::find(cluster, pod, cause, nodes);

        while let Some((need, provider)) = link.take() {
            waiting.push((workload.clone(), need.clone()));
            let next = blocked_provider(cluster, &provider);

            let repeated = next.as_ref().and_then(|(name, _)| waiting.iter().position(|(it, _)| it == name));
            if let Some(start) = repeated {
                chain.cycle = Some(Cycle { members: waiting.split_off(start) });
                break;
            }

            chain.links.push((need, provider));
            if let Some((name, its_link)) = next
                && chain.links.len() < MAX_LINKS
            {
                workload = name;
                link = its_link;
            }
        }
        chain
    }
}

/// Returns the workload of a provider that cannot start, and the provider that it waits for in turn.
fn blocked_provider(
    cluster: ClusterState<'_>,
    provider: &Provider,
) -> Option<(WorkloadName, Option<(Need, Provider)>)> {
    match provider {
        Provider::Pending(key, cause) => {
            let pod = cluster.objects().pods.get(key)?;
            let nodes = find_causes(cluster, pod).nodes;
            let innermost = cause.blocker().unwrap_or(cause);
            Some((cluster.workload_of(pod), providers::find(cluster, Some(pod), innermost, &nodes)))
        }
        Provider::NotCreated(workload, failure) => {
            let cause = Cause::Outside(OutsideCause::NotCreated(failure.clone()));
            Some((workload.clone(), providers::find(cluster, None, &cause, &[])))
        }
        _ => None,
    }
}

impl Display for Cycle {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("This is a cycle: ")?;

        for (position, (workload, need)) in self.members.iter().enumerate() {
            let (provider, _) = &self.members[(position + 1) % self.members.len()];
            let separator = if position == 0 { "" } else { ", and " };
            let provider = if provider == workload { "itself".to_owned() } else { provider.to_string() };
            write!(f, "{separator}{workload} needs {} from {provider}", need.object())?;
        }
        Ok(())
    }
}
