//! What a rule asks of the nodes of a workload, and how far a placement is from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::distribution::{Distribution, Topology};
use schedscope_api::objects::{Node, NodeSelectorTerm, Pod};
use schedscope_api::{Selector, Str};
use schedscope_scheduler::framework::PodTerm;
use schedscope_scheduler::plugins::names;

use super::load::NodeLoads;

/// The names of topology domains. Workloads with the same rules share them.
pub(super) type Domains = Arc<BTreeSet<Str>>;

/// A rule, resolved against the nodes and the other pods of one cluster. It judges any placement of the replicas, given as
/// the node of each.
#[derive(Clone, Debug)]
pub(crate) struct Goal {
    pub aim: Aim,
    pub topology: Topology,
    /// Whether Filter enforces the rule for a new pod.
    pub is_required: bool,
    /// Why no placement can follow the rule as it is written.
    pub defect: Option<Defect>,
    /// The entries of the pod spec whose scores work toward the goal.
    pub terms: Vec<PodTerm>,
    /// The domains that the replicas can use.
    pub(super) eligible: Domains,
    /// The pods of other workloads that the rule selects, by domain.
    pub(super) others: BTreeMap<Str, usize>,
    /// Selects the replicas that the rule counts, if that can exclude those of another revision.
    pub(super) selector: Option<Selector>,
    /// The same rule with the hostname as its topology key. Set if its own key puts all nodes in the same domain.
    pub by_hostname: Option<Box<Self>>,
}

#[derive(Clone, Debug)]
pub(crate) enum Aim {
    /// A topology spread constraint of the pod.
    Spread { max_skew: usize },
    /// A default topology spread constraint. Its `maxSkew` is large, so the goal also counts as missed if replicas
    /// share a domain while another domain is empty.
    DefaultSpread { max_skew: usize },
    /// Anti-affinity among the replicas.
    Apart,
    /// Anti-affinity to the pods with this selector.
    Avoid(String),
    /// Affinity to the pods with this selector.
    Join(String),
    /// Node affinity: the nodes that match best, and the preferred terms that they match.
    Nodes(Domains, Vec<NodeSelectorTerm>),
    /// A profile that prefers full nodes, and the nodes that would be enough.
    Pack(BTreeSet<Str>),
    /// A profile that prefers empty nodes.
    Balance(NodeLoads),
}

/// Why a rule has no effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Defect {
    /// Its selector is missing or empty.
    NoSelector,
    /// This selector matches no pod.
    SelectsNoPod(String),
    /// This selector of a spread constraint does not match the replicas themselves.
    SelectsNoReplica(String),
    /// No node that the pods can use has the topology key.
    NoDomain,
    /// All nodes that the pods can use are in this domain.
    OneDomain(Str),
    /// All nodes of the cluster have this value of the topology key.
    OneValue(Str),
    /// No node has this key of another preferred spread constraint. PodTopologySpread gives such a node no score at all.
    OtherKeyMissing(Str),
    /// No node that the pods can use matches.
    NoNode,
}

impl Defect {
    /// Returns whether the cluster lacks the domains that the rule is about, so that no placement meets it.
    pub const fn lacks_domains(&self) -> bool {
        matches!(self, Self::NoDomain | Self::OneDomain(_) | Self::OneValue(_))
    }
}

impl Goal {
    /// Creates a preference that counts only the replicas.
    pub(super) const fn new(aim: Aim, topology: Topology, eligible: Domains) -> Self {
        Self {
            aim,
            topology,
            is_required: false,
            defect: None,
            terms: Vec::new(),
            eligible,
            others: BTreeMap::new(),
            selector: None,
            by_hostname: None,
        }
    }

    /// Returns the plugin that implements the rule.
    pub const fn plugin(&self) -> &'static str {
        match self.aim {
            Aim::Spread { .. } | Aim::DefaultSpread { .. } => names::POD_TOPOLOGY_SPREAD,
            Aim::Apart | Aim::Avoid(_) | Aim::Join(_) => names::INTER_POD_AFFINITY,
            Aim::Nodes(..) => names::NODE_AFFINITY,
            Aim::Pack(_) | Aim::Balance(_) => names::NODE_RESOURCES_FIT,
        }
    }

    /// Returns whether the rule is in the pod spec, and not in the profile.
    pub const fn is_own(&self) -> bool {
        !matches!(self.aim, Aim::DefaultSpread { .. } | Aim::Pack(_) | Aim::Balance(_))
    }

    /// Returns whether the rule's selector matches a replica, which may have been deleted since.
    pub(super) fn counts(&self, replica: &Pod) -> bool {
        self.selector.as_ref().is_none_or(|selector| selector.matches(&replica.metadata.labels))
    }

    /// Returns whether two goals stand for one rule, on whichever clusters they were resolved.
    pub(super) fn has_rule_of(&self, other: &Self) -> bool {
        (self.plugin(), &self.topology, &self.terms) == (other.plugin(), &other.topology, &other.terms)
    }

    /// Returns whether a node is in one of some domains.
    pub(super) fn is_in(&self, node: &Node, domains: &BTreeSet<Str>) -> bool {
        self.topology.domain_of(node).is_some_and(|domain| domains.contains(domain))
    }

    pub fn distribution(&self, nodes: &[Arc<Node>]) -> Distribution {
        let by_domain = self.used(nodes).over(self.eligible.iter());
        if by_domain.pods.is_empty() {
            return Distribution::new(Topology::Node, nodes.iter().map(Arc::as_ref));
        }
        by_domain
    }

    fn used(&self, nodes: &[Arc<Node>]) -> Distribution {
        Distribution::new(self.topology.clone(), nodes.iter().map(Arc::as_ref))
    }

    /// Returns about how many replicas would have to move to meet the goal.
    pub fn n_misplaced(&self, nodes: &[Arc<Node>]) -> usize {
        if self.lacks_domains() {
            nodes.len().saturating_sub(1)
        } else {
            self.misplaced(nodes).values().sum()
        }
    }

    /// See [`Defect::lacks_domains`].
    pub fn lacks_domains(&self) -> bool {
        self.defect.as_ref().is_some_and(Defect::lacks_domains)
    }

    /// Returns the number of replicas that each domain has too many.
    pub(super) fn misplaced(&self, nodes: &[Arc<Node>]) -> BTreeMap<Str, usize> {
        let mut own = self.used(nodes).pods;

        match &self.aim {
            Aim::Spread { .. } | Aim::DefaultSpread { .. } | Aim::Apart => {
                let limit = self.limit(&own);
                for (domain, n_pods) in &mut own {
                    *n_pods = n_pods.saturating_sub(limit.saturating_sub(self.n_others(domain)));
                }
            }
            Aim::Avoid(_) => own.retain(|domain, _| self.others.contains_key(domain)),
            Aim::Join(_) if self.others.is_empty() && self.defect.is_none() => remove_fullest(&mut own, 1),
            Aim::Join(_) => own.retain(|domain, _| !self.others.contains_key(domain)),
            Aim::Nodes(matching, _) => own.retain(|node, _| !matching.contains(node)),
            Aim::Pack(enough) => remove_fullest(&mut own, enough.len()),
            Aim::Balance(loads) => own = loads.imbalance(&own).map(|(_, excess)| excess).unwrap_or_default(),
        }

        own.retain(|_, n_pods| *n_pods > 0);
        own
    }

    /// Returns the domains to which a misplaced replica should move.
    pub(super) fn targets(&self, nodes: &[Arc<Node>]) -> BTreeSet<Str> {
        let own = self.used(nodes).pods;
        let select = |is_target: &dyn Fn(&Str) -> bool| {
            self.eligible.iter().filter(|it| is_target(it)).cloned().collect()
        };

        match &self.aim {
            Aim::Spread { .. } | Aim::DefaultSpread { .. } | Aim::Apart => {
                let fewest = self.fewest(&own);
                select(&|domain| self.n_counted(&own, domain) == fewest)
            }
            Aim::Avoid(_) => select(&|domain| !self.others.contains_key(domain)),
            Aim::Join(_) if !self.others.is_empty() => self.others.keys().cloned().collect(),
            Aim::Join(_) | Aim::Pack(_) => {
                let misplaced = self.misplaced(nodes);
                select(&|domain| own.contains_key(domain) && !misplaced.contains_key(domain))
            }
            Aim::Nodes(matching, _) => BTreeSet::clone(matching),
            Aim::Balance(loads) => loads.imbalance(&own).map(|(node, _)| node.clone()).into_iter().collect(),
        }
    }

    /// Returns the difference between the most and the fewest counted pods in a domain.
    pub(super) fn skew(&self, nodes: &[Arc<Node>]) -> usize {
        let own = self.used(nodes).pods;
        let most = own.keys().map(|domain| self.n_counted(&own, domain)).max().unwrap_or(0);
        most.saturating_sub(self.fewest(&own))
    }

    /// Returns how many counted pods a rule that spreads allows in one domain.
    fn limit(&self, own: &BTreeMap<Str, usize>) -> usize {
        let fewest = self.fewest(own);
        match self.aim {
            Aim::Spread { max_skew } => fewest.saturating_add(max_skew),
            Aim::DefaultSpread { max_skew } if fewest > 0 => fewest.saturating_add(max_skew),
            _ if self.is_required => 1,
            _ => fewest.saturating_add(1),
        }
    }

    fn fewest(&self, own: &BTreeMap<Str, usize>) -> usize {
        if own.len() + self.others.len() < self.eligible.len() {
            return 0;
        }
        self.eligible.iter().map(|domain| self.n_counted(own, domain)).min().unwrap_or(usize::MAX)
    }

    fn n_counted(&self, own: &BTreeMap<Str, usize>, domain: &Str) -> usize {
        own.get(domain).copied().unwrap_or(0) + self.n_others(domain)
    }

    fn n_others(&self, domain: &Str) -> usize {
        self.others.get(domain).copied().unwrap_or(0)
    }
}

fn remove_fullest(pods: &mut BTreeMap<Str, usize>, n_domains: usize) {
    let mut emptiest_first: Vec<(Str, usize)> = std::mem::take(pods).into_iter().collect();
    emptiest_first.sort_by_key(|(_, n_pods)| *n_pods);
    emptiest_first.truncate(emptiest_first.len().saturating_sub(n_domains));
    pods.extend(emptiest_first);
}
