//! PreFilter counts matching pods by domain, and Filter compares a node's domain with the global minimum.
//!
//! A node passes if the matching pods in its domain, with the new pod, exceed those in the emptiest domain by at
//! most `maxSkew`. Preemption adds and removes pods many times in a cycle, and each change can move that minimum.
//! With the hostname as the topology key, finding it again would visit every node.
//!
//! A dry run changes only one node, and so only one domain of each constraint. The minimum is then either the count
//! of that domain, or the lowest count of all others. The two emptiest domains are enough to know both.
//!
//! # Example
//!
//! The zones `a`, `b` and `c` have 3, 2 and 1 matching pods, and `maxSkew` is 1. Only `c` passes: 1 + 1 - 1 is 1.
//! The two emptiest zones are `c` and `b`. If a dry run adds two nominated pods to `c`, these two swap, and the
//! minimum is the 2 of `b`.
//!
//! # Invariants
//!
//! - One copy of the state is changed for only one node. After changes in two domains, the minimum can be wrong.
//! - An eligible domain without matching pods counts with 0. A node that the constraint's inclusion policies
//!   exclude counts for nothing.
//!
//! Follows `podtopologyspread/filtering.go`.

use std::any::Any;
use std::sync::Arc;

use super::PodTopologySpread;
use super::constraints::{Constraint, DO_NOT_SCHEDULE, Inclusion, has_all_keys};
use super::explain::SpreadOnNode;
use crate::framework::topology::{Domain, DomainCounts, DomainId, Domains};
use crate::framework::wording::text::{counted, short_key, summary};
use crate::framework::{
    CycleState, FilterBatch, FilterPlugin, Handle, LabelBits, NodeInfo, Plugin, PodDependence, PodInfo,
    PreFilterExtensions, PreFilterPlugin, PreFilterResult, Snapshot, StateDescription, Status,
};
use schedscope_api::objects::Pod;

/// The counts of matching pods on all nodes. A clone for a dry run shares the counts and stores only its
/// changes.
#[derive(Clone, Debug)]
struct PreFilterState {
    constraints: Arc<[Constraint]>,
    inclusion: Arc<Inclusion>,
    /// One entry per constraint.
    spreads: Vec<Spread>,
}

/// The distribution of the pods that match one constraint.
#[derive(Clone, Debug)]
struct Spread {
    domains: Arc<Domains>,
    /// Matching pods by domain.
    counts: DomainCounts,
    /// The number of eligible domains.
    n_domains: usize,
    fewest: CriticalPaths,
    /// 1 if the pod itself matches, else 0.
    own: i64,
}

/// The domain with the fewest pods and a runner-up (`criticalPaths`). The first entry stays correct as long
/// as only one domain changes, as in a dry run on one node.
#[derive(Clone, Copy, Debug)]
struct CriticalPaths([(Option<DomainId>, i64); 2]);

impl CriticalPaths {
    fn new() -> Self {
        Self([(None, i64::from(i32::MAX)); 2])
    }

    fn update(&mut self, domain: DomainId, count: i64) {
        let [first, second] = &mut self.0;
        if first.0 == Some(domain) {
            first.1 = count;
        } else if second.0 == Some(domain) {
            second.1 = count;
        } else if count < first.1 {
            *second = *first;
            *first = (Some(domain), count);
            return;
        } else if count < second.1 {
            *second = (Some(domain), count);
            return;
        }

        if first.1 > second.1 {
            std::mem::swap(first, second);
        }
    }
}

impl Spread {
    /// Returns the global minimum, or 0 if there are fewer than `minDomains` domains.
    fn minimum(&self, constraint: &Constraint) -> i64 {
        let is_too_few =
            i64::try_from(self.n_domains).unwrap_or(i64::MAX) < i64::from(constraint.min_domains);
        if is_too_few { 0 } else { self.fewest.0[0].1 }
    }

    /// Returns whether adding the pod to a domain that has `n_pods` matching pods exceeds `maxSkew`.
    fn exceeds_max_skew(&self, constraint: &Constraint, n_pods: i64) -> bool {
        n_pods + self.own - self.minimum(constraint) > i64::from(constraint.max_skew)
    }
}

impl PreFilterState {
    fn new(snapshot: &Snapshot, pod: &Pod, constraints: Vec<Constraint>, inclusion: Inclusion) -> Self {
        let domains: Vec<Arc<Domains>> =
            constraints.iter().map(|constraint| snapshot.domains(&constraint.topology_key)).collect();
        let spreads = constraints.iter().zip(&domains).map(|(constraint, key_domains)| {
            let included = inclusion.nodes(snapshot, constraint, &domains);
            let counts = constraint.pods_by_domain(snapshot, pod, key_domains, included.as_ref());

            let mut fewest = CriticalPaths::new();
            let mut n_domains = 0;
            for domain in key_domains.groups().groups_of(included.as_ref().unwrap_or(key_domains.labeled())) {
                fewest.update(domain, counts[domain as usize]);
                n_domains += 1;
            }

            Spread {
                domains: Arc::clone(key_domains),
                counts: DomainCounts::new(counts),
                n_domains,
                fewest,
                own: i64::from(constraint.selector.matches(&pod.metadata.labels)),
            }
        });

        let spreads = spreads.collect();
        Self { constraints: constraints.into(), inclusion: Arc::new(inclusion), spreads }
    }

    /// Updates the counts for adding `other` to the node (`change` is 1) or removing it (-1). Unlike the
    /// initial count, this does not check whether the pod is terminating or the selector is empty.
    fn update(&mut self, snapshot: &Snapshot, pod: &Pod, other: &Pod, node: &NodeInfo, change: i64) {
        if other.metadata.namespace != pod.metadata.namespace {
            return;
        }
        let Some(node_object) = node.node() else { return };
        if !has_all_keys(&node_object.metadata.labels, &self.constraints) {
            return;
        }

        let position = snapshot.position_of(node);
        for (constraint, spread) in self.constraints.iter().zip(&mut self.spreads) {
            if !constraint.selector.matches(&other.metadata.labels)
                || !self.inclusion.includes(constraint, node_object)
            {
                continue;
            }
            if let Domain::Known(domain) = spread.domains.of(node, position) {
                let count = spread.counts.add(domain, change);
                spread.fewest.update(domain, count);
            }
        }
    }
}

impl PreFilterPlugin for PodTopologySpread {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let constraints = match self.parser.constraints(&pod.pod, handle.objects, DO_NOT_SCHEDULE) {
            Ok(constraints) if constraints.is_empty() => return (None, Status::skip()),
            Ok(constraints) => constraints,
            Err(error) => return (None, Status::error(format!("get constraints from pod: {error}"))),
        };
        let inclusion = Inclusion::new(&pod.pod, self.comparison_operators);
        state.write(self.name(), PreFilterState::new(handle.snapshot, &pod.pod, constraints, inclusion));
        (None, Status::SUCCESS)
    }

    fn pre_filter_extensions(&self) -> Option<&dyn PreFilterExtensions> {
        Some(self)
    }
}

fn not_found() -> Status {
    Status::error("reading \"PreFilterPodTopologySpread\" from cycleState: not found")
}

impl PreFilterExtensions for PodTopologySpread {
    fn add_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_add: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        let Some(counted) = state.read_mut::<PreFilterState>() else { return not_found() };
        counted.update(handle.snapshot, &pod_to_schedule.pod, &pod_to_add.pod, node, 1);
        Status::SUCCESS
    }

    fn remove_pod(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod_to_schedule: &PodInfo,
        pod_to_remove: &PodInfo,
        node: &NodeInfo,
    ) -> Status {
        let Some(counted) = state.read_mut::<PreFilterState>() else { return not_found() };
        counted.update(handle.snapshot, &pod_to_schedule.pod, &pod_to_remove.pod, node, -1);
        Status::SUCCESS
    }
}

impl FilterPlugin for PodTopologySpread {
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
        let Some(counted) = state.read::<PreFilterState>() else { return not_found() };
        let position = handle.snapshot.position_of(node);
        for (constraint, spread) in counted.constraints.iter().zip(&counted.spreads) {
            let n_pods = match spread.domains.of(node, position) {
                Domain::Absent => return self.missing_label.clone(),
                Domain::Known(domain) => spread.counts.get(domain),
                Domain::Foreign => 0,
            };
            if spread.exceeds_max_skew(constraint, n_pods) {
                return self.skew.clone();
            }
        }
        Status::SUCCESS
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let filter = |node: &NodeInfo| self.filter(handle, state, pod, node);
        let Some(counted) = state.read::<PreFilterState>() else { return batch.filter_each(filter) };

        let checks = counted.constraints.iter().zip(&counted.spreads).flat_map(|(constraint, spread)| {
            let exceeds = |domain| spread.exceeds_max_skew(constraint, spread.counts.get(domain));
            [
                spread.domains.labeled().clone(),
                spread.domains.groups().select_among(batch.remaining(), exceeds),
            ]
        });
        batch.filter_by_membership(&checks.collect::<Vec<_>>(), filter);
    }

    fn pod_dependence<'a>(&self, state: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        let Some(PreFilterState { constraints, .. }) = state.read() else { return PodDependence::All };
        let needed: Vec<LabelBits> =
            constraints.iter().map(|it| LabelBits::needed_by_parsed(&it.selector)).collect();
        PodDependence::Counted(Box::new(move |other, _| {
            needed.iter().any(|labels| other.label_bits.may_have(*labels))
        }))
    }
}

/// Returns the evaluation of each `DoNotSchedule` constraint for a node, or `None` if the plugin was skipped.
pub fn explain_spread(state: &CycleState, snapshot: &Snapshot, node: &NodeInfo) -> Option<Vec<SpreadOnNode>> {
    let counted = state.read::<PreFilterState>()?;
    let position = snapshot.position(node.name());

    let spreads = counted.constraints.iter().zip(&counted.spreads).map(|(constraint, spread)| {
        let domain = position.and_then(|position| spread.domains.at(position));
        let value = |domain: DomainId| spread.domains.values().get(domain as usize).cloned();
        let is_too_few = i64::try_from(spread.n_domains).is_ok_and(|n| n < i64::from(constraint.min_domains));
        SpreadOnNode {
            key: constraint.topology_key.clone(),
            max_skew: constraint.max_skew,
            min_domains: constraint.min_domains,
            domain: domain.and_then(value),
            n_pods: domain.map_or(0, |domain| spread.counts.get(domain)),
            own: spread.own,
            fewest: spread.minimum(constraint),
            min_domain: if is_too_few { None } else { spread.fewest.0[0].0.and_then(value) },
            n_domains: spread.n_domains,
            domains: spread.counts.iter().filter_map(|(domain, n)| Some((value(domain)?, n))).collect(),
        }
    });
    Some(spreads.collect())
}

/// Describes the state that PreFilter writes, or returns `None` for other data.
pub(super) fn describe(data: &dyn Any, snapshot: &Snapshot) -> Option<StateDescription> {
    let PreFilterState { constraints, inclusion, spreads } = data.downcast_ref()?;
    let short = constraints.iter().map(|it| it.describe(short_key(&it.topology_key)));
    let mut description = StateDescription::new("PreFilterPodTopologySpread", summary(short, ""));

    let keys: Vec<Arc<Domains>> = spreads.iter().map(|spread| Arc::clone(&spread.domains)).collect();
    for (i, (constraint, spread)) in constraints.iter().zip(spreads).enumerate() {
        let Spread { domains, counts, n_domains, fewest: CriticalPaths(paths), .. } = spread;
        description.field(format!("Constraints[{i}]"), constraint.describe(&constraint.topology_key));

        let included = inclusion.nodes(snapshot, constraint, &keys);
        let eligible = domains.groups().groups_of(included.as_ref().unwrap_or(domains.labeled()));
        let size = counted(*n_domains, "domain");
        description.list(format!("TpValueToMatchNum[{i}]"), &size, eligible, |rows, domain| {
            let count = counts.get(domain);
            rows.count(domains.value(domain), count, if count == paths[0].1 { "minimum" } else { "" });
        });

        let paths =
            paths.iter().filter_map(|(domain, n)| Some(format!("{}: {n}", domains.value((*domain)?))));
        description.field(format!("CriticalPaths[{i}]"), summary(paths, "none"));
        if usize::try_from(constraint.min_domains).is_ok_and(|required| *n_domains < required) {
            description.field("global minimum", format!("0: {size}, minDomains {}", constraint.min_domains));
        }
    }
    Some(description)
}
