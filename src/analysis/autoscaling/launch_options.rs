//! What a cluster shows of the nodes that a NodePool can launch.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::labels::{
    INSTANCE_TYPE, OS, PLAIN_CATEGORIES, SIZE_LABELS, describes_instance, implied_labels, karpenter_pool_of,
};
use schedscope_api::label::ZONE;
use schedscope_api::objects::{Labels, Node, Pod};
use schedscope_api::quantity::Format;
use schedscope_api::{Quantity, Str};
use schedscope_sandbox::healthy_copy;
use schedscope_sandbox::taints::is_virtual_node;
use schedscope_scheduler::framework::resource::names::{CPU, EPHEMERAL_STORAGE, MEMORY};

use super::answer::PoolReason;
use super::pools::{Pool, amount, capacity, n_resources};
use super::requirements::{LabelSpace, OTHER_VALUE, Term, allows, requirement};
use crate::cluster::ClusterState;

pub(super) struct LaunchOptions {
    pub space: LabelSpace,
    /// One node of each instance type that exists, smallest first. The pool need not allow it.
    pub examples: Vec<Node>,
    /// The API group of the node class, or an empty string.
    provider: Str,
}

impl LaunchOptions {
    pub fn new(cluster: ClusterState<'_>, pools: &[Pool], pool: &Pool) -> Self {
        let spec = &pool.group.spec;
        let autoscaling = &cluster.inventory.autoscaling;
        // The node class decides a node's subnet, image, disk and reserved resources.
        let of_class = pools.iter().filter(|it| it.group.spec.rules.node_class == spec.rules.node_class);
        let mut launched: Vec<&Arc<Node>> = of_class.flat_map(|it| &it.members).collect();
        launched.sort_by_cached_key(|node| std::cmp::Reverse(n_resources(node)));

        let mut requirements = spec.rules.requirements.clone();
        requirements
            .extend(spec.template.metadata.labels.iter().map(|(key, value)| requirement(key, "In", [value])));
        let subnets = autoscaling.class_zones.get(&spec.rules.node_class);
        requirements
            .extend(subnets.filter(|zones| !zones.is_empty()).map(|zones| requirement(ZONE, "In", zones)));
        let zones = cluster.objects().nodes.values().filter_map(|node| node.metadata.labels.get(ZONE));
        let cluster_zones: BTreeSet<Str> = zones.cloned().collect();
        // A pool may name a zone in which its class has no subnet, even if other nodes run there.
        let mut known_zones = subnets.cloned().unwrap_or_default();
        known_zones.extend(launched.iter().filter_map(|node| node.label(ZONE)).map(Str::from));

        // A node that is starting lacks the resources of its device plugins.
        let claims = autoscaling.claims.values().filter(|it| it.awaited_condition().is_some());
        let starting: BTreeSet<&Str> = claims.filter_map(|claim| claim.node_name()).collect();
        let os = launched.iter().find_map(|node| node.label(OS)).unwrap_or("linux");
        let others = cluster.objects().nodes.values().filter(|node| {
            karpenter_pool_of(node).is_none()
                && node.label(INSTANCE_TYPE).is_some()
                && node.label(OS).is_none_or(|it| it == os)
                && !is_virtual_node(node)
        });
        let mut by_type = BTreeMap::new();
        for node in launched.into_iter().filter(|node| !starting.contains(node.name())).chain(others) {
            let size = [CPU, MEMORY].map(|resource| amount(capacity(node), resource));
            by_type.entry(node.label(INSTANCE_TYPE).ok_or(size)).or_insert((size, node));
        }
        let mut by_size: Vec<_> = by_type.into_values().collect();
        by_size.sort_by_key(|(size, _)| *size);
        let mut examples: Vec<Node> =
            by_size.into_iter().map(|(_, node)| healthy_copy(node, node.name())).collect();
        let provider = spec.rules.provider.clone().unwrap_or_default();
        for node in &mut examples {
            if karpenter_pool_of(node).is_none() {
                node.status.allocatable.remove(EPHEMERAL_STORAGE);
            }
            if let Some(mut implied) =
                node.label(INSTANCE_TYPE).and_then(|name| implied_labels(name, &provider))
            {
                let cpu = amount(capacity(node), CPU).value().to_string();
                implied.insert(format!("{provider}/instance-cpu").into(), cpu.into());
                implied.append(&mut node.metadata.labels);
                node.metadata.labels = implied;
            }
        }
        Self { space: LabelSpace { requirements, known_zones, cluster_zones }, examples, provider }
    }

    /// Returns the labels of the conceivable nodes that satisfy a term, or why there are none.
    pub fn solve(&self, pool: &Pool, pod: &Pod, term: &Term) -> Result<Vec<Labels>, PoolReason> {
        let solutions = self.space.solve(pod, term, None).map_err(PoolReason::Label)?;
        let Some(names) = self.listed(INSTANCE_TYPE, term) else { return Ok(solutions) };

        let labels_of = |name: &Str| match self.example(name) {
            Some(node) => node.metadata.labels.clone(),
            None => implied_labels(name, &self.provider).unwrap_or_default(),
        };
        let unmet = |name: &Str| {
            let labels = labels_of(name);
            let mut of_type = self.space.all(term).filter(|it| {
                it.key.ends_with("/arch") || describes_instance(&it.key) && it.key.contains("/instance-")
            });
            let unmet = of_type
                .find(|it| labels.get(it.key.as_str()).is_some_and(|value| !allows(it, Some(value))))?;
            Some(PoolReason::TypeExcluded(name.clone(), unmet.clone()))
        };

        if let Some(reason) =
            names.iter().map(unmet).collect::<Option<Vec<_>>>().and_then(|mut all| all.pop())
        {
            return Err(reason);
        }

        let mut minimums =
            pool.group.spec.rules.min_values.iter().filter(|(key, _)| key.contains("/instance-"));
        match minimums.find(|(_, n)| **n > names.len()) {
            Some((key, n)) => Err(PoolReason::MinValues(key.clone(), *n)),
            None => Ok(solutions),
        }
    }

    /// Returns the values of a label that the pool and a term allow, if either lists them.
    fn listed(&self, key: &str, term: &Term) -> Option<Vec<Str>> {
        let values = self.space.values(key, term, None).into_iter();
        values.map(|value| value.filter(|it| **it != *OTHER_VALUE)).collect()
    }

    fn example(&self, instance_type: &str) -> Option<&Node> {
        self.examples.iter().find(|node| node.label(INSTANCE_TYPE) == Some(instance_type))
    }

    /// Returns the least capacity of a node that satisfies a term, and the most that it can offer if that is known.
    pub fn bounds(&self, term: &Term, resource: &str) -> (Quantity, Option<Quantity>) {
        // Of a node that Karpenter has not launched, only the hardware is the same.
        let is_hardware = [CPU, MEMORY].contains(&resource);
        let known = |name: &Str| match self.example(name)? {
            node if karpenter_pool_of(node).is_some() => Some([capacity(node), &node.status.allocatable]),
            node => is_hardware.then(|| [capacity(node); 2]),
        };
        let types = self.listed(INSTANCE_TYPE, term);
        if let Some(sizes) = types.and_then(|names| names.iter().map(known).collect::<Option<Vec<_>>>()) {
            let least =
                sizes.iter().map(|[capacity, _]| amount(capacity, resource)).min().unwrap_or_default();
            return (least, sizes.iter().map(|[_, allocatable]| amount(allocatable, resource)).max());
        }

        let categories = self.listed(&format!("{}/instance-category", self.provider), term);
        if resource.ends_with("/gpu")
            && categories.is_some_and(|all| all.iter().all(|it| PLAIN_CATEGORIES.contains(&&**it)))
        {
            return (Quantity::default(), Some(Quantity::default()));
        }

        let mut least = Quantity::from_value(is_hardware.into());
        let mut most = None;
        for (key, _, unit) in SIZE_LABELS.iter().filter(|(_, name, _)| *name == resource) {
            let values: Vec<Str> = self.space.values(key, term, None).into_iter().flatten().collect();
            let numbers = values.iter().filter_map(|value| value.parse::<i64>().ok());
            let sizes =
                numbers.map(|n| Quantity::from_value(n.saturating_mul(*unit)).with_format(Format::BinarySi));

            // The capacity of memory is less than its label, by what the hypervisor takes.
            if resource == CPU {
                least = sizes.clone().min().unwrap_or_default().max(least);
            }
            if !values.contains(&OTHER_VALUE.into()) {
                most = most.or(sizes.max());
            }
        }

        (least, most.map(|size| if resource == CPU { size - self.reserved_cpu(size) } else { size }))
    }

    /// Returns the least CPU that the kubelet keeps from the pods. A larger node of a class reserves no less.
    fn reserved_cpu(&self, size: Quantity) -> Quantity {
        let launched = self.examples.iter().filter(|node| karpenter_pool_of(node).is_some());
        let amounts =
            launched.map(|node| [capacity(node), &node.status.allocatable].map(|it| amount(it, CPU)));
        let smaller = amounts.filter(|[capacity, _]| *capacity <= size);
        smaller.map(|[capacity, allocatable]| capacity - allocatable).min().unwrap_or_default()
    }
}
