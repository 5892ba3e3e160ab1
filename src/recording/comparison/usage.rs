//! How much of a cluster is in use during a run.

use std::collections::BTreeMap;
use std::fmt;

use schedscope_api::objects::{Node, Pod, ResourceClaim, ResourceSlice};
use schedscope_api::{Object, Str, Time};
use schedscope_scheduler::framework::resource::names;
use schedscope_scheduler::framework::{PodResources, RequestOptions, Resource};

use super::time_series::TimeSeries;

/// The amount of one device, so that a share of it is a whole number.
const WHOLE_DEVICE: i64 = 1_000_000;

/// Something that pods take a share of.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ResourceKind {
    /// In millicores.
    Cpu,
    /// In bytes.
    Memory,
    /// An extended resource or huge pages, in whole units.
    Scalar(Str),
    /// The DRA devices of a driver, in millionths of a device. A shared device counts by its fullest capacity.
    Devices(Str),
}

impl fmt::Display for ResourceKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cpu => f.write_str(names::CPU),
            Self::Memory => f.write_str(names::MEMORY),
            Self::Scalar(name) => f.write_str(name),
            Self::Devices(driver) => write!(f, "{driver} devices"),
        }
    }
}

/// The amounts of one resource in the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Allocation {
    /// What the pods on the nodes request, or what is allocated to claims.
    pub requested: TimeSeries,
    /// What the nodes or the ResourceSlices offer.
    pub allocatable: TimeSeries,
}

impl Allocation {
    /// Returns the requested share at a time, in thousandths.
    pub fn share_at(&self, time: Time) -> u64 {
        thousandths(self.requested.at(time).into(), self.allocatable.at(time).into())
    }

    /// Returns the time average of the requests over that of the allocatable amount, in thousandths.
    pub fn mean_share(&self, from: Time, to: Time) -> u64 {
        if to <= from {
            return self.share_at(to);
        }
        thousandths(self.requested.integral(from, to), self.allocatable.integral(from, to))
    }
}

fn thousandths(part: i128, whole: i128) -> u64 {
    let rounded = part.saturating_mul(1_000).saturating_add(whole / 2).checked_div(whole);
    rounded.and_then(|share| u64::try_from(share).ok()).unwrap_or(0)
}

/// The use of a cluster over the time of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Number of pods without a node.
    pub pending_pods: TimeSeries,
    /// Number of nodes.
    pub nodes: TimeSeries,
    /// Number of nodes with a pod other than DaemonSet and static pods.
    pub nodes_in_use: TimeSeries,
    /// The resources.
    pub resources: BTreeMap<ResourceKind, Allocation>,
}

impl Usage {
    /// Returns all series.
    pub fn series(&self) -> impl Iterator<Item = &TimeSeries> {
        let resources = self.resources.values().flat_map(|it| [&it.requested, &it.allocatable]);
        [&self.pending_pods, &self.nodes, &self.nodes_in_use].into_iter().chain(resources)
    }
}

/// Collects the [`Usage`] from the objects that come and go.
///
/// Watches have no common order, so a pod can arrive before its node, and a claim before its device. Each node and device
/// therefore has its own sums, which count only while it exists.
#[derive(Debug)]
pub(super) struct UsageLog {
    pub usage: Usage,
    options: RequestOptions,
    nodes: BTreeMap<Str, NodeUse>,
    /// By driver, pool and name.
    devices: BTreeMap<[Str; 3], DeviceUse>,
}

type Amounts = BTreeMap<ResourceKind, i64>;

#[derive(Debug, Default)]
struct NodeUse {
    allocatable: Option<Amounts>,
    requested: Amounts,
    n_workload_pods: i64,
}

#[derive(Debug, Default)]
struct DeviceUse {
    /// A pool has a device twice while it changes its generation.
    n_slices: i64,
    capacity: BTreeMap<Str, i64>,
    n_exclusive: i64,
    consumed: BTreeMap<Str, i64>,
}

impl DeviceUse {
    fn share(&self) -> i64 {
        if self.n_exclusive > 0 {
            return WHOLE_DEVICE;
        }
        let shares = self.consumed.iter().filter_map(|(name, amount)| {
            (i128::from(*amount) * i128::from(WHOLE_DEVICE)).checked_div((*self.capacity.get(name)?).into())
        });
        shares.filter_map(|share| i64::try_from(share).ok()).max().unwrap_or(0).clamp(0, WHOLE_DEVICE)
    }
}

impl UsageLog {
    pub fn new(options: RequestOptions) -> Self {
        Self { usage: Usage::default(), options, nodes: BTreeMap::new(), devices: BTreeMap::new() }
    }

    /// Counts an object from `at` on if `sign` is 1, or stops counting it if that is -1.
    pub fn count(&mut self, at: Time, object: &Object, sign: i64) {
        match object {
            Object::Pod(pod) if pod.is_terminal() => {}
            Object::Pod(pod) if pod.is_assigned() => self.count_pod(at, pod, sign),
            Object::Pod(_) => self.usage.pending_pods.add(at, sign),
            Object::Node(node) => self.count_node(at, node, sign),
            Object::ResourceSlice(slice) => self.count_slice(at, slice, sign),
            Object::ResourceClaim(claim) => self.count_claim(at, claim, sign),
            _ => {}
        }
    }

    fn count_pod(&mut self, at: Time, pod: &Pod, sign: i64) {
        let requests = amounts(&PodResources::with_options(pod, self.options).requests);
        self.change_node(at, &pod.spec.node_name, |node| {
            node.n_workload_pods += if pod.is_tied_to_node() { 0 } else { sign };
            for (resource, amount) in requests {
                add(node.requested.entry(resource).or_default(), amount, sign);
            }
        });
    }

    fn count_node(&mut self, at: Time, node: &Node, sign: i64) {
        let allocatable = (sign > 0).then(|| amounts(&Resource::from_list(&node.status.allocatable)));
        self.change_node(at, node.name(), |node| node.allocatable = allocatable);
    }

    fn change_node(&mut self, at: Time, name: &Str, change: impl FnOnce(&mut NodeUse)) {
        let usage = &mut self.usage;
        let mut count = |node: &NodeUse, sign: i64| {
            let Some(allocatable) = &node.allocatable else { return };
            usage.nodes.add(at, sign);
            usage.nodes_in_use.add(at, if node.n_workload_pods > 0 { sign } else { 0 });

            for (resource, amount) in allocatable {
                let requested = node.requested.get(resource).copied().unwrap_or(0);
                let allocation = usage.resources.entry(resource.clone()).or_default();
                allocation.allocatable.add(at, amount.saturating_mul(sign));
                allocation.requested.add(at, requested.saturating_mul(sign));
            }
        };

        let node = self.nodes.entry(name.clone()).or_default();
        count(node, -1);
        change(node);
        count(node, 1);
    }

    fn count_slice(&mut self, at: Time, slice: &ResourceSlice, sign: i64) {
        for published in &slice.spec.devices {
            let id = [&slice.spec.driver, &slice.spec.pool.name, &published.name].map(Str::clone);
            self.change_device(at, id, |device| {
                device.n_slices += sign;
                if sign > 0 {
                    let capacities = published.capacity.iter();
                    device.capacity =
                        capacities.map(|(name, it)| (name.clone(), it.value.milli_value())).collect();
                }
            });
        }
    }

    fn count_claim(&mut self, at: Time, claim: &ResourceClaim, sign: i64) {
        let results = claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results);
        for result in results.filter(|result| result.admin_access != Some(true)) {
            let id = [&result.driver, &result.pool, &result.device].map(Str::clone);
            self.change_device(at, id, |device| {
                device.n_exclusive += if result.consumed_capacity.is_empty() { sign } else { 0 };
                for (name, amount) in &result.consumed_capacity {
                    add(device.consumed.entry(name.clone()).or_default(), amount.milli_value(), sign);
                }
            });
        }
    }

    fn change_device(&mut self, at: Time, id: [Str; 3], change: impl FnOnce(&mut DeviceUse)) {
        let allocation = self.usage.resources.entry(ResourceKind::Devices(id[0].clone())).or_default();
        let mut count = |device: &DeviceUse, sign: i64| {
            if device.n_slices > 0 {
                allocation.allocatable.add(at, WHOLE_DEVICE * sign);
                allocation.requested.add(at, device.share() * sign);
            }
        };

        let device = self.devices.entry(id).or_default();
        count(device, -1);
        change(device);
        count(device, 1);
    }
}

const fn add(sum: &mut i64, amount: i64, sign: i64) {
    *sum = sum.saturating_add(amount.saturating_mul(sign));
}

fn amounts(resource: &Resource) -> Amounts {
    let scalars =
        resource.scalar_resources.iter().map(|(name, amount)| (ResourceKind::Scalar(name.clone()), *amount));
    [(ResourceKind::Cpu, resource.milli_cpu), (ResourceKind::Memory, resource.memory)]
        .into_iter()
        .chain(scalars)
        .collect()
}
