//! Finds the node that a pool could add for a pod, from the pool's rules and the nodes that exist.

use std::cell::{LazyCell, OnceCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::labels::{CAPACITY_TYPE, INSTANCE_TYPE, canonical};
use schedscope_api::autoscaling::{Autoscaler, Fault, GroupId};
use schedscope_api::label::{HOSTNAME, ZONE};
use schedscope_api::node_selector::{NodeRequirement, RequiredNodeAffinity, SelectorSource, required_terms};
use schedscope_api::objects::{Labels, Node, NodeSelectorRequirement, Pod, ResourceList};
use schedscope_api::{Duration, Quantity, Str};
use schedscope_sandbox::controllers::pod_replacement::is_controlled_by;
use schedscope_sandbox::healthy_copy;
use schedscope_sandbox::store::node_state::is_down;
use schedscope_sandbox::trial_scheduler::TrialScheduler;
use schedscope_scheduler::framework::pod_resources::{RequestOptions, pod_requests};
use schedscope_scheduler::framework::resource::names::PODS;
use schedscope_scheduler::plugins::helper::taints::untolerated;
use schedscope_scheduler::plugins::names;

use super::answer::Arrival::{CanCome, CannotCome, Unknown};
use super::answer::{Arrival, PoolAnswer, PoolReason};
use super::launch_options::LaunchOptions;
use super::pools::{Pool, amount, capacity, n_resources};
use super::requirements::{
    MAX_ALTERNATIVES, OTHER_VALUE, Term, conflict_with, is_misread, is_too_large, reliable_terms,
    requirement, spread_keys, terms_of, topology_keys,
};
use crate::cluster::ClusterState;

/// The default of cluster-autoscaler's `--expendable-pods-priority-cutoff`.
pub(super) const PRIORITY_CUTOFF: i32 = -10;
/// cluster-autoscaler writes its status every 10 seconds.
const MAX_STATUS_AGE: Duration = Duration::from_secs(600);
/// Maximum number of existing nodes whose copies the scheduler evaluates for one pool.
const MAX_EVALUATIONS: usize = 24;
/// The plugins that need nothing of a new node but its labels and pods. Others read what its drivers publish later.
const CONCLUSIVE_PLUGINS: [&str; 5] = [
    names::INTER_POD_AFFINITY,
    names::NODE_AFFINITY,
    names::NODE_PORTS,
    names::POD_TOPOLOGY_SPREAD,
    names::VOLUME_ZONE,
];

/// Why a node is not offered.
#[derive(Clone)]
struct Refusal {
    /// `CannotCome` if the pool certainly adds no node, or else `Unknown`.
    arrival: Arrival,
    reason: PoolReason,
}

impl Refusal {
    const fn cannot_come(reason: PoolReason) -> Self {
        Self { arrival: CannotCome, reason }
    }

    const fn unknown(reason: PoolReason) -> Self {
        Self { arrival: Unknown, reason }
    }
}

/// A node that a pool could add for a pod.
enum Candidate {
    /// A copy of a node that exists, so one like it can come.
    Copied(Node),
    /// A node that only shows that the pool's rules allow the pod. No instance type may provide it.
    MadeUp(Node),
}

/// A node's zone, and its values for a pod's topology keys. If the scheduler rejects the pod in a domain, it does so
/// for every instance type.
type Domain = Vec<Option<Str>>;

/// The pools of a cluster, with a scheduler that tries their nodes.
pub(crate) struct Estimator<'a> {
    pub(super) cluster: ClusterState<'a>,
    pub(super) pools: Vec<Pool>,
    pub(super) trial: TrialScheduler,
    /// Excludes the zones in which no node starts.
    failed_zones: Option<NodeSelectorRequirement>,
    launch_options: OnceCell<BTreeMap<GroupId, LaunchOptions>>,
}

impl<'a> Estimator<'a> {
    pub fn new(cluster: ClusterState<'a>) -> Self {
        let pools = Pool::all(cluster);
        let trial = TrialScheduler::new(cluster.scheduler);
        Self { cluster, pools, trial, failed_zones: None, launch_options: OnceCell::new() }
    }

    /// Keeps all pools from adding nodes in these zones.
    pub fn without_zones(mut self, zones: &BTreeSet<Str>) -> Self {
        self.failed_zones = (!zones.is_empty()).then(|| requirement(ZONE, "NotIn", zones));
        self
    }

    /// Counts only the nodes that have joined against the limits of each pool, and not those that are only requested.
    pub(super) fn without_requested_nodes(mut self) -> Self {
        for pool in &mut self.pools {
            pool.group.status.target_size = 0;
            pool.group.status.usage = Default::default();
            for node in &pool.members.clone() {
                pool.count(node);
            }
        }
        self
    }

    /// Lets one pool grow to any size.
    pub fn without_limits(mut self, id: &GroupId) -> Self {
        for pool in self.pools.iter_mut().filter(|pool| pool.group.id() == *id) {
            pool.group.spec.max = u32::MAX;
            pool.group.spec.rules.limits.clear();
        }
        self
    }

    pub fn pools(&self) -> &[Pool] {
        &self.pools
    }

    /// Adds a node to a pool and to the scheduler, and returns its name.
    pub(super) fn add(&mut self, id: &GroupId, like: &Node) -> Str {
        let (node, daemons) = self.instantiate(like);
        let name = node.name().clone();
        self.pools.iter_mut().filter(|pool| pool.group.id() == *id).for_each(|pool| pool.count(&node));
        self.trial.add_node(node, daemons);
        name
    }

    /// Returns what a pool could do for a pod, whatever its autoscaler has reported about that pod, and the node that
    /// it could add. With [`PoolReason::NoExample`], that node is made up to fit the pod.
    pub fn offer(&self, pool: &Pool, pod: &Arc<Pod>) -> (PoolAnswer, Option<Node>) {
        let mut terms = terms_of(self.cluster.objects(), pod);
        for term in &mut terms {
            term.extend(self.failed_zones.clone().map(|zones| (zones, None)));
        }

        let answer = |arrival, reason| PoolAnswer { pool: pool.group.id(), arrival, reason };
        match (self.find_candidate(pool, pod, &terms), &pool.group.status.fault) {
            (Err(refusal), _) => {
                let Refusal { arrival, reason } = self.refine(refusal, pool, pod, &terms);
                (answer(arrival, reason), None)
            }
            (Ok(_), Some(fault)) => (answer(Unknown, PoolReason::Fault(fault.clone())), None),
            (Ok(Candidate::Copied(node)), None) => (answer(CanCome, PoolReason::Fits), Some(node)),
            (Ok(Candidate::MadeUp(node)), None) => (answer(Unknown, PoolReason::NoExample), Some(node)),
        }
    }

    fn find_candidate(&self, pool: &Pool, pod: &Arc<Pod>, terms: &[Term]) -> Result<Candidate, Refusal> {
        if let Some(fault @ (Fault::NotInInput | Fault::Invalid(_))) = &pool.group.status.fault {
            if pool.is_autoscaler_down {
                return Err(Refusal::cannot_come(PoolReason::AutoscalerDown));
            }
            return Err(Refusal::unknown(PoolReason::Fault(fault.clone())));
        }
        if is_too_large(terms) {
            return Err(Refusal::unknown(PoolReason::NotSimulated));
        }

        match pool.group.autoscaler {
            Autoscaler::Karpenter => self.choose_node(pool, pod, terms),
            Autoscaler::ClusterAutoscaler => self.copy_member(pool, pod, terms).map(Candidate::Copied),
        }
    }

    /// Replaces the reason why a pool adds no node with a more specific one, if the real cause is a label requirement
    /// that Karpenter misinterprets or a zone that has failed in the simulation.
    fn refine(&self, refusal: Refusal, pool: &Pool, pod: &Pod, terms: &[Term]) -> Refusal {
        if refusal.arrival == CannotCome
            && let Some(key) = self.misread_label(pool, pod, terms)
        {
            return Refusal::unknown(PoolReason::Misread(key));
        }

        if let PoolReason::Label(conflict) = &refusal.reason
            && self.failed_zones.iter().any(|zones| conflict.required.contains(zones))
        {
            return Refusal { reason: PoolReason::ZoneFailed, ..refusal };
        }
        refusal
    }

    /// Returns a copy of a node of a cluster-autoscaler group on which the pod fits. The autoscaler may use any member
    /// as its template, so the pod must fit on every variant of the group's nodes.
    fn copy_member(&self, pool: &Pool, pod: &Arc<Pod>, terms: &[Term]) -> Result<Node, Refusal> {
        if requires_node_name(pod) {
            return Err(Refusal::cannot_come(PoolReason::SelectsByName));
        }

        let has_healthy = pool.members.iter().any(|node| !is_down(node));
        let mut kinds = BTreeMap::new();
        for node in pool.members.iter().filter(|node| !(has_healthy && is_down(node))) {
            // A label or a taint may have been set by hand, and a device plugin may have failed.
            let matches =
                (conflict_with(terms, &node.metadata.labels).is_none(), check_taints(pod, node).is_ok());
            kinds
                .entry((matches, n_resources(node), node.label(ZONE), node.label(INSTANCE_TYPE)))
                .or_insert(node);
        }

        let mut fitting = None;
        let mut refusal = None;
        for member in kinds.into_values().take(MAX_EVALUATIONS) {
            match self.check_template(pod, terms, member) {
                Ok(()) => fitting = Some(Node::clone(member)),
                Err(found) => refusal = Some(found),
            }
        }
        if fitting.is_none()
            && let Some(refusal) = refusal
        {
            return Err(refusal);
        }

        self.check_state(pool)?;
        if pod.priority() < PRIORITY_CUTOFF {
            return Err(Refusal::cannot_come(PoolReason::Expendable));
        }

        match refusal {
            Some(refusal) => Err(Refusal::unknown(refusal.reason)),
            None => fitting.ok_or(Refusal::unknown(PoolReason::NoTemplate)),
        }
    }

    fn check_template(&self, pod: &Arc<Pod>, terms: &[Term], member: &Node) -> Result<(), Refusal> {
        let (node, daemons) = self.instantiate(member);
        if let Some(conflict) = conflict_with(terms, &node.metadata.labels) {
            return Err(Refusal::cannot_come(PoolReason::Label(conflict)));
        }
        check_taints(pod, &node)?;
        check_size(&self.requests(pod, &daemons), |resource| {
            Some(amount(&node.status.allocatable, resource))
        })?;
        self.check_filters(pod, member, daemons, &[])
    }

    /// Karpenter chooses among instance types, of which only those of existing nodes are known.
    fn choose_node(&self, pool: &Pool, pod: &Arc<Pod>, terms: &[Term]) -> Result<Candidate, Refusal> {
        if NodeRequirement::of_pod(pod)
            .any(|it| it.source == SelectorSource::Field || it.declared.key == HOSTNAME)
        {
            return Err(Refusal::cannot_come(PoolReason::SelectsByName));
        }

        let options = &self.launch_options()[&pool.group.id()];
        let solved: Vec<_> = terms.iter().map(|term| options.solve(pool, pod, term)).collect();
        if solved.iter().all(Result::is_err)
            && let Some(Err(reason)) = solved.first()
        {
            return Err(Refusal::cannot_come(reason.clone()));
        }

        check_taints(pod, &pool.group.spec.template)?;
        self.check_state(pool)?;

        let candidates = terms
            .iter()
            .zip(solved)
            .flat_map(|(term, it)| it.into_iter().flatten().map(move |it| (term, it)));
        // Karpenter counts the domains of one term at a time, and the scheduler those of all.
        let are_domains_known = topology_keys(pod).iter().all(|key| [ZONE, CAPACITY_TYPE].contains(key))
            && (terms.len() == 1 || spread_keys(pod).next().is_none());

        let mut refusals = Vec::new();
        let mut rejected = BTreeMap::new();
        for (term, labels) in candidates.take(MAX_ALTERNATIVES) {
            let domain = domain_of(pod, &labels);
            match self.make_up(pool, pod, term, labels) {
                Ok(made_up) => {
                    let copy = self.copy_example(pool, pod, terms, rejected)?;
                    return Ok(copy.map_or(Candidate::MadeUp(made_up), Candidate::Copied));
                }
                Err(Refusal { arrival, reason: reason @ PoolReason::Rejected(_) }) => {
                    rejected.insert(domain, reason.clone());
                    let arrival = if are_domains_known { arrival } else { Unknown };
                    refusals.push(Refusal { arrival, reason });
                }
                Err(refusal) => refusals.push(refusal),
            }
        }

        // If the search was cut short, an alternative that it has not tried may work.
        let is_complete = refusals.len() < MAX_ALTERNATIVES;
        match refusals.into_iter().min_by_key(|refusal| refusal.arrival) {
            Some(best) if is_complete => Err(best),
            _ => Err(Refusal::unknown(PoolReason::NoExample)),
        }
    }

    /// Returns a label that Karpenter misreads, if that is all that keeps a NodePool from adding a node.
    fn misread_label(&self, pool: &Pool, pod: &Pod, terms: &[Term]) -> Option<Str> {
        let options = self.launch_options().get(&pool.group.id())?;
        let template = &pool.group.spec.template;
        check_taints(pod, template).and_then(|()| self.check_state(pool)).ok()?;
        terms.iter().find_map(|term| {
            let (misread, rest): (Term, Term) = term
                .iter()
                .cloned()
                .partition(|(it, _)| template.label(&it.key).is_none() && is_misread(pod, term, &it.key));
            let (first, _) = misread.first()?;
            options.solve(pool, pod, &rest).is_ok().then(|| first.key.as_str().into())
        })
    }

    /// Returns the smallest hypothetical node that could run a pod. If even this node is rejected or exceeds the pool's
    /// limits, so does every real instance type.
    fn make_up(&self, pool: &Pool, pod: &Arc<Pod>, term: &Term, labels: Labels) -> Result<Node, Refusal> {
        let options = &self.launch_options()[&pool.group.id()];
        let mut node = node_of(pool, labels);
        let (_, daemons) = self.instantiate(&node);
        let needed = self.requests(pod, &daemons);
        check_size(&needed, |resource| options.bounds(term, resource).1)?;
        for resource in needed.keys().chain(pool.group.spec.rules.limits.keys()) {
            let least = options.bounds(term, resource).0.max(amount(&needed, resource));
            node.status.capacity.insert(resource.clone(), least);
        }
        node.status.allocatable = needed.into();
        check_limits(pool, &node)?;
        self.check_filters(pod, &node, daemons, &[])?;
        Ok(node)
    }

    /// Returns a node of an instance type that exists, or `None` if too few suit the pod.
    fn copy_example(
        &self,
        pool: &Pool,
        pod: &Arc<Pod>,
        terms: &[Term],
        mut rejected: BTreeMap<Domain, PoolReason>,
    ) -> Result<Option<Node>, Refusal> {
        let LaunchOptions { space, examples, .. } = &self.launch_options()[&pool.group.id()];
        let domains = LazyCell::new(|| self.spread_domains(pool, pod));
        let mut refusal = None;

        let holds = |node: &Node, daemons: &[Pod]| {
            check_size(&self.requests(pod, daemons), |resource| {
                Some(amount(&node.status.allocatable, resource))
            })
            .is_ok()
        };

        for term in reliable_terms(pod, &pool.group.spec.template, terms) {
            let copies = examples.iter().filter(|example| holds(example, &[])).flat_map(|example| {
                let label_sets = space.solve(pod, term, Some(example)).into_iter().flatten();
                label_sets.map(|labels| Node { status: example.status.clone(), ..node_of(pool, labels) })
            });

            let mut fitting: Vec<Node> = Vec::new();
            for node in copies {
                let domain = domain_of(pod, &node.metadata.labels);
                if let Some(reason) = rejected.get(&domain) {
                    refusal.get_or_insert_with(|| Refusal::unknown(reason.clone()));
                    continue;
                }
                if rejected.len() + fitting.len() >= MAX_EVALUATIONS {
                    continue;
                }

                let daemons = self.daemons_in_any_zone(pool, &node);
                if !holds(&node, &daemons) {
                    continue;
                }
                match check_limits(pool, &node)
                    .and_then(|()| self.check_filters(pod, &node, daemons, &domains))
                {
                    Ok(()) => fitting.push(node),
                    Err(Refusal { reason, .. }) => {
                        if !reason.is_limit() {
                            rejected.insert(domain, reason.clone());
                        }
                        refusal.get_or_insert(Refusal::unknown(reason));
                    }
                }

                let n_values =
                    |key: &str| fitting.iter().filter_map(|it| it.label(key)).collect::<BTreeSet<_>>().len();
                if !fitting.is_empty()
                    && pool.group.spec.rules.min_values.iter().all(|(key, n)| n_values(key) >= *n)
                {
                    return Ok(fitting.into_iter().next());
                }
            }
        }
        refusal.map_or(Ok(None), Err)
    }

    /// Karpenter reserves room for the DaemonSets before the cloud chooses a zone and a capacity type.
    fn daemons_in_any_zone(&self, pool: &Pool, node: &Node) -> Vec<Pod> {
        let space = &self.launch_options()[&pool.group.id()].space;
        let mut daemons = BTreeMap::new();
        for key in [ZONE, CAPACITY_TYPE] {
            for value in space.values(key, &Term::new(), None).into_iter().flatten() {
                let mut variant = node.clone();
                variant.metadata.labels.insert(key.into(), value);
                daemons.extend(self.instantiate(&variant).1.into_iter().map(|pod| (pod.key(), pod)));
            }
        }
        daemons.into_values().collect()
    }

    /// Returns the domains that Karpenter may count for a pod's spread constraints, and the scheduler may not.
    fn spread_domains(&self, pool: &Pool, pod: &Pod) -> Vec<(Str, Str)> {
        let mut domains = BTreeSet::new();
        for key in spread_keys(pod) {
            let of_pool = |it: &LaunchOptions| it.space.domains(canonical(key), &it.examples);
            let mut values: BTreeSet<Str> = self.launch_options().values().flat_map(of_pool).collect();
            // If there is a zone that the input does not show, this pool can use it too.
            if of_pool(&self.launch_options()[&pool.group.id()]).contains(OTHER_VALUE) {
                values.remove(OTHER_VALUE);
            }

            let constraints = &pod.spec.topology_spread_constraints;
            if constraints.len() == 1 && constraints[0].node_taints_policy.as_deref() != Some("Honor") {
                let affinity = RequiredNodeAffinity::of(pod);
                let eligible = self.cluster.objects().nodes.values().filter(|node| affinity.matches(node));
                for counted in eligible.filter_map(|node| node.label(key)) {
                    values.remove(counted);
                }
            }
            domains.extend(values.into_iter().map(|value| (Str::from(key), value)));
        }
        domains.into_iter().take(MAX_ALTERNATIVES).collect()
    }

    /// Checks what keeps a pool from adding a node for any pod.
    fn check_state(&self, pool: &Pool) -> Result<(), Refusal> {
        let spec = &pool.group.spec;
        let status = &pool.group.status;
        let now = self.cluster.inventory.captured_at;
        let age = now.zip(status.updated).map_or(Duration::ZERO, |(now, at)| now.saturating_since(at));

        Err(match &status.fault {
            _ if pool.is_autoscaler_down => Refusal::cannot_come(PoolReason::AutoscalerDown),
            _ if age > MAX_STATUS_AGE => Refusal::unknown(PoolReason::Stale(age)),
            // A static pool replaces a node that it has lost, but not with regard to any pod.
            Some(Fault::Static) if status.target_size < spec.min => {
                Refusal::unknown(PoolReason::Fault(Fault::Static))
            }
            Some(fault) if pool.group.name().is_empty() => Refusal::unknown(PoolReason::Fault(fault.clone())),
            Some(fault) if !matches!(fault, Fault::NoStatus | Fault::NodesFail(_)) => {
                Refusal::cannot_come(PoolReason::Fault(fault.clone()))
            }
            _ if status.target_size >= spec.max => Refusal::cannot_come(PoolReason::MaxSize(spec.max)),
            _ => return Ok(()),
        })
    }

    /// Runs the scheduler's filters on a new node, beside an empty one in each of `domains`.
    fn check_filters(
        &self,
        pod: &Arc<Pod>,
        like: &Node,
        daemons: Vec<Pod>,
        domains: &[(Str, Str)],
    ) -> Result<(), Refusal> {
        if !pod.spec.resource_claims.is_empty() {
            return Err(Refusal::unknown(PoolReason::Devices));
        }

        let mut trial = self.trial.clone();
        let name = self.next_name();
        let node = healthy_copy(like, &name);
        for (index, (key, value)) in domains.iter().enumerate() {
            let mut empty = healthy_copy(&node, &format!("{name}-{index}").into());
            let aliases = empty.metadata.labels.iter_mut().filter(|(it, _)| canonical(it) == canonical(key));
            for (_, old) in aliases {
                old.clone_from(value);
            }
            trial.add_node(empty, Vec::new());
        }
        trial.add_node(node, daemons);

        let refusals = trial.into_rejections(pod, &name).into_iter().map(|it| {
            let arrival = if CONCLUSIVE_PLUGINS.contains(&it.plugin) { CannotCome } else { Unknown };
            Refusal { arrival, reason: PoolReason::Rejected(it.status.message()) }
        });
        refusals.max_by_key(|refusal| refusal.arrival).map_or(Ok(()), Err)
    }

    fn next_name(&self) -> Str {
        let number: u64 = self.pools.iter().map(|pool| u64::from(pool.group.status.target_size)).sum();
        format!("schedscope-trial-{number}").into()
    }

    /// Returns a new node like another one, with its DaemonSet and static pods.
    pub(super) fn instantiate(&self, like: &Node) -> (Node, Vec<Pod>) {
        let node = healthy_copy(like, &self.next_name());
        let mut pods = self.cluster.workloads.daemon_pods(&node);
        for pod in self.cluster.objects().pods.on_node(like.name()) {
            if is_controlled_by(pod, "Node") {
                let mut copy = Pod::clone(pod);
                copy.metadata.name = format!("{}-{}", pod.metadata.name, node.name()).into();
                copy.metadata.uid = copy.key().to_string().into();
                pods.push(copy);
            }
        }
        (node, pods)
    }

    /// Returns the sum of the requests of a pod and others, with their number as `pods`.
    pub(super) fn requests(&self, pod: &Pod, others: &[Pod]) -> ResourceList {
        let options = RequestOptions::from_gates(self.cluster.scheduler.gates());
        let mut total = ResourceList::new();
        for pod in others.iter().chain([pod]) {
            let slot = (Str::from(PODS), Quantity::from_value(1));
            for (resource, amount) in pod_requests(pod, options, None).into_iter().chain([slot]) {
                *total.entry(resource).or_default() += amount;
            }
        }
        total
    }

    fn launch_options(&self) -> &BTreeMap<GroupId, LaunchOptions> {
        let pools = self.pools.iter().filter(|pool| pool.group.autoscaler == Autoscaler::Karpenter);
        self.launch_options.get_or_init(|| {
            pools.map(|pool| (pool.group.id(), LaunchOptions::new(self.cluster, &self.pools, pool))).collect()
        })
    }
}

fn domain_of(pod: &Pod, labels: &Labels) -> Domain {
    topology_keys(pod).into_iter().chain([ZONE]).map(|key| labels.get(key).cloned()).collect()
}

fn node_of(pool: &Pool, labels: Labels) -> Node {
    let mut node = pool.group.spec.template.clone();
    node.metadata.name = pool.group.name().clone();
    node.metadata.labels = labels;
    node
}

/// Returns whether a pod accepts only nodes with certain names. No template of cluster-autoscaler has such a name, even
/// if all real nodes of the group have the same `kubernetes.io/hostname`.
fn requires_node_name(pod: &Pod) -> bool {
    let names_node = |it: &NodeRequirement| {
        it.declared.operator == "In" && (it.source == SelectorSource::Field || it.declared.key == HOSTNAME)
    };
    let terms: BTreeSet<Option<usize>> =
        NodeRequirement::of_pod(pod).filter(names_node).map(|it| it.term).collect();

    terms.contains(&None) || !terms.is_empty() && terms.len() == required_terms(pod).len()
}

fn check_taints(pod: &Pod, node: &Node) -> Result<(), Refusal> {
    let taint = untolerated(&node.spec.taints, &pod.spec.tolerations, true).next();
    taint.map_or(Ok(()), |taint| Err(Refusal::cannot_come(PoolReason::Taint(taint.clone()))))
}

fn check_size(needed: &ResourceList, available: impl Fn(&str) -> Option<Quantity>) -> Result<(), Refusal> {
    for (resource, &needed) in needed {
        if let Some(available) = available(resource).filter(|it| *it < needed) {
            return Err(Refusal::cannot_come(PoolReason::TooSmall {
                resource: resource.clone(),
                needed,
                available,
            }));
        }
    }
    Ok(())
}

fn check_limits(pool: &Pool, node: &Node) -> Result<(), Refusal> {
    for (resource, &limit) in &pool.group.spec.rules.limits {
        let used = amount(&pool.group.status.usage, resource);
        if used + amount(capacity(node), resource) > limit {
            return Err(Refusal::cannot_come(PoolReason::Limit { resource: resource.clone(), limit, used }));
        }
    }
    Ok(())
}
