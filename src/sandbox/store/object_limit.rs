//! The limit on the number of objects that a simulation creates.
//!
//! A few bytes of input, such as `replicas: 2000000000`, can describe more objects than fit in memory. Objects that are
//! loaded from the input do not count: `--max-input-size` limits those.

use std::fmt;
use std::str::FromStr;

use schedscope_api::autoscaling::NodeGroup;
use schedscope_api::objects::PodSpec;
use schedscope_api::workloads::{ControllerObject, Workload, WorkloadSpec};

/// The number of containers that take about as much time and memory as one more object.
const CONTAINERS_PER_OBJECT: usize = 20;

/// Returns the number of objects that a pod counts as.
pub(crate) fn pod_weight(spec: &PodSpec) -> usize {
    1 + (spec.containers.len() + spec.init_containers.len()) / CONTAINERS_PER_OBJECT
}

/// The value of `--max-objects`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObjectLimit(usize);

/// More objects are needed than [`ObjectLimit`] allows.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{source_name}: {count} exceeds the limit of {limit} simulated objects; raise the limit with --max-objects"
)]
pub struct TooManyObjects {
    source_name: String,
    count: usize,
    limit: ObjectLimit,
}

/// A value that `--max-objects` does not accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a number from 1 to {}", ObjectLimit::MAX)]
pub struct InvalidObjectLimit;

impl ObjectLimit {
    /// Sums of replica counts below this value do not overflow `i32`.
    const MAX: usize = 100_000_000;

    /// Returns the maximum number of objects.
    pub const fn get(self) -> usize {
        self.0
    }

    /// Checks a number of objects. `source_name` returns the object and field that request them.
    ///
    /// # Errors
    /// Returns an error if `count` exceeds the limit.
    pub fn check(self, count: usize, source_name: impl FnOnce() -> String) -> Result<(), TooManyObjects> {
        if count <= self.0 {
            return Ok(());
        }
        Err(TooManyObjects { source_name: source_name(), count, limit: self })
    }

    /// Checks the number of pods that a workload requests.
    ///
    /// # Errors
    /// Returns an error if the number exceeds the limit.
    pub(crate) fn check_workload(self, workload: &Workload) -> Result<(), TooManyObjects> {
        let (field, count) = match &workload.spec {
            WorkloadSpec::Job(job) if job.completions.is_some() => ("completions", job.completions),
            WorkloadSpec::Job(job) => ("parallelism", job.parallelism),
            _ => ("replicas", workload.replicas()),
        };
        let count = count.and_then(|count| usize::try_from(count).ok()).unwrap_or(0);
        let weight = pod_weight(&workload.template().spec);
        self.check(count.saturating_mul(weight), || {
            let name = format!("{} {}: spec.{field}", workload.kind_name(), workload.key());
            if weight == 1 { name } else { format!("{name}, times {weight} for the containers of each pod") }
        })
    }

    /// Checks the minimum number of nodes of a node group.
    ///
    /// # Errors
    /// Returns an error if the number exceeds the limit.
    pub(crate) fn check_node_group(self, group: &NodeGroup) -> Result<(), TooManyObjects> {
        self.check(group.spec.min as usize, || format!("NodeGroup {}: spec.min", group.name()))
    }

    /// Checks the workloads and node groups of a manifest.
    ///
    /// # Errors
    /// Returns an error for the first one that exceeds the limit.
    pub fn check_all(self, objects: &[ControllerObject]) -> Result<(), TooManyObjects> {
        objects.iter().try_for_each(|object| match object {
            ControllerObject::Workload(workload) => self.check_workload(workload),
            ControllerObject::NodeGroup(group) => self.check_node_group(group),
        })
    }
}

impl Default for ObjectLimit {
    /// Kubernetes supports 150,000 pods and 5,000 nodes in a cluster.
    fn default() -> Self {
        Self(200_000)
    }
}

impl FromStr for ObjectLimit {
    type Err = InvalidObjectLimit;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().ok().filter(|count| (1..=Self::MAX).contains(count)).map(Self).ok_or(InvalidObjectLimit)
    }
}

impl fmt::Display for ObjectLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Enforces an [`ObjectLimit`] in one sandbox and remembers the first violation.
///
/// Controllers continue after a rejected write, as real ones do. The stored violation is what prevents the resulting
/// incomplete cluster from being reported as a result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectQuota {
    /// The limit.
    pub limit: ObjectLimit,
    /// The number of objects that were loaded from the input. `None` while they are loaded.
    loaded: Option<usize>,
    /// The sum of the weights above 1 of the created objects. A pod with many containers counts as several objects.
    excess_weight: usize,
    violation: Option<TooManyObjects>,
}

impl ObjectQuota {
    /// Starts enforcing the limit on top of `loaded` objects.
    pub(crate) const fn start(&mut self, loaded: usize) {
        self.loaded = Some(loaded);
        self.excess_weight = 0;
    }

    /// Checks that an object that counts as `weight` can be added to a store that has `stored` objects.
    pub(crate) fn admit(
        &mut self,
        stored: usize,
        weight: usize,
        name: impl FnOnce() -> String,
    ) -> Result<(), TooManyObjects> {
        let Some(loaded) = self.loaded else { return Ok(()) };
        let checked = self.limit.check((stored + weight).saturating_sub(loaded) + self.excess_weight, name);
        self.record(checked)?;
        self.excess_weight += weight.saturating_sub(1);
        Ok(())
    }

    /// Remembers a failed check and returns it unchanged.
    pub(crate) fn record(&mut self, checked: Result<(), TooManyObjects>) -> Result<(), TooManyObjects> {
        checked.inspect_err(|error| _ = self.violation.get_or_insert_with(|| error.clone()))
    }

    /// Checks that the simulation is complete.
    ///
    /// # Errors
    /// Returns the first violation, which means that objects are missing from the simulated cluster.
    pub fn check(&self) -> Result<(), TooManyObjects> {
        self.violation.clone().map_or(Ok(()), Err)
    }
}
