//! How the pods of a workload divide among nodes, zones or other topology domains.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use crate::Str;
use crate::objects::Node;

/// Maximum number of domains that are shown one by one.
const MAX_LISTED: usize = 8;

/// What divides nodes into domains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Topology {
    /// Each node is a domain. In JSON, this is null.
    Node,
    /// The nodes with one value of this label are a domain.
    Label(Str),
}

impl Topology {
    /// Returns the domain of a node, or `None` if the node lacks the label.
    pub fn domain_of<'n>(&self, node: &'n Node) -> Option<&'n Str> {
        match self {
            Self::Node => Some(node.name()),
            Self::Label(key) => node.metadata.labels.get(key),
        }
    }

    /// Returns the word for one domain, such as `zone`. Its plural ends in `s`.
    pub fn noun(&self) -> String {
        let Self::Label(key) = self else { return "node".to_owned() };
        match key.rsplit('/').next() {
            Some("hostname") => "node".to_owned(),
            Some(name @ ("zone" | "region" | "rack")) => name.to_owned(),
            _ => format!("{key} domain"),
        }
    }
}

/// The number of pods in each domain. `Display` gives the numbers in the order of the domains, such as `2/1/0`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Distribution {
    /// What a domain is.
    #[serde(rename = "topologyKey")]
    pub topology: Topology,
    /// The pods by domain, including the domains that could have some and have none.
    pub pods: BTreeMap<Str, usize>,
}

impl Distribution {
    /// Counts pods, given the node of each. A pod whose node is in no domain is not counted.
    pub fn new<'n>(topology: Topology, nodes: impl IntoIterator<Item = &'n Node>) -> Self {
        let mut pods = BTreeMap::new();
        for domain in nodes.into_iter().filter_map(|node| topology.domain_of(node)) {
            *pods.entry(domain.clone()).or_default() += 1;
        }
        Self { topology, pods }
    }

    /// Adds those of `domains` that have no pod.
    #[must_use]
    pub fn over<'d>(mut self, domains: impl IntoIterator<Item = &'d Str>) -> Self {
        for domain in domains {
            self.pods.entry(domain.clone()).or_default();
        }
        self
    }

    /// Returns labeled numbers for a chart. Of many domains, those with equal numbers are combined, fullest first.
    pub fn bars(&self) -> Vec<(String, usize)> {
        if self.pods.len() <= MAX_LISTED {
            return self.pods.iter().map(|(domain, n_pods)| (domain.to_string(), *n_pods)).collect();
        }

        let label = |domains: &[&Str]| match domains {
            [only] => only.to_string(),
            _ => format!("each of {} {}s", domains.len(), self.topology.noun()),
        };
        self.by_count().iter().rev().map(|(n_pods, domains)| (label(domains), *n_pods)).collect()
    }

    fn by_count(&self) -> BTreeMap<usize, Vec<&Str>> {
        let mut domains: BTreeMap<usize, Vec<&Str>> = BTreeMap::new();
        for (domain, n_pods) in &self.pods {
            domains.entry(*n_pods).or_default().push(domain);
        }
        domains
    }
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.pods.len() <= MAX_LISTED {
            let numbers: Vec<String> = self.pods.values().map(usize::to_string).collect();
            return f.write_str(&numbers.join("/"));
        }

        let n_used = self.pods.values().filter(|n_pods| **n_pods > 0).count();
        let most = self.pods.values().max().unwrap_or(&0);
        write!(f, "up to {most} each in {n_used} of {} {}s", self.pods.len(), self.topology.noun())
    }
}
