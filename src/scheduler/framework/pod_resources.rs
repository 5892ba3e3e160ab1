//! The effective resource requests of a pod.
//!
//! Implements the formula of KEP-753 (sidecars) with in-place resize (KEP-1287), pod-level resources (KEP-2837) and
//! node-allocatable devices (KEP-5517). No scheduling decision depends on limits; admission totals them with
//! [`container_totals`].

use std::sync::LazyLock;

use crate::config::{Behavior, FeatureGates, Gate};
use schedscope_api::objects::{
    ActualResources, Container, ContainerStatus, NodeAllocatableResourceClaimStatus, Pod, PodSpec,
    ResourceList, ResourceRequirements,
};
use schedscope_api::{Quantity, Str};

use super::resource::{DEFAULT_MEMORY_REQUEST, DEFAULT_MILLI_CPU_REQUEST, Resource, names};

/// Which parts of a pod count as its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestOptions {
    /// Whether allocated and actual resources in the status count if they exceed the spec (KEP-1287).
    pub use_status: bool,
    /// Whether pod-level requests replace the sum over the containers (KEP-2837).
    pub pod_level: bool,
    /// Whether `use_status` also applies to pod-level requests.
    pub pod_level_status: bool,
    /// Whether to count the node-allocatable resources that the pod's devices consume according to its status
    /// (KEP-5517).
    pub device_claims: bool,
    /// Whether `use_status` compares the totals of the pod, instead of each container by itself.
    pub compares_totals: bool,
    /// Whether the pod-level amounts in the status include the overhead, and each of them counts by itself.
    pub status_has_overhead: bool,
    /// Whether the defaults for scoring apply to each container even if the pod has pod-level requests.
    pub defaults_each_container: bool,
}

impl RequestOptions {
    /// The options that count only the containers' specs and the overhead.
    pub const CONTAINERS_ONLY: Self = Self {
        use_status: false,
        pod_level: false,
        pod_level_status: false,
        device_claims: false,
        compares_totals: false,
        status_has_overhead: false,
        defaults_each_container: false,
    };

    /// Returns the options for an assigned pod under these gates.
    pub const fn from_gates(gates: &FeatureGates) -> Self {
        Self {
            use_status: gates.is_enabled(Gate::InPlacePodVerticalScaling),
            pod_level: gates.is_enabled(Gate::PodLevelResources),
            pod_level_status: gates.is_enabled(Gate::InPlacePodLevelResourcesVerticalScaling),
            device_claims: gates.is_enabled(Gate::DRANodeAllocatableResources),
            compares_totals: gates.has(Behavior::ResizeByPodTotals),
            status_has_overhead: gates.has(Behavior::StatusIncludesOverhead),
            defaults_each_container: gates.has(Behavior::PodLevelScore),
        }
    }

    /// Returns these options with the status ignored, for a pod that is not assigned yet.
    #[must_use]
    pub const fn spec_only(self) -> Self {
        Self { use_status: false, pod_level_status: false, device_claims: false, ..self }
    }
}

impl Default for RequestOptions {
    /// Returns the options for an assigned pod under the default gates.
    fn default() -> Self {
        static DEFAULT: LazyLock<RequestOptions> =
            LazyLock::new(|| RequestOptions::from_gates(&FeatureGates::default()));
        *DEFAULT
    }
}

/// The requests of a pod, as NodeInfo counts them.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct PodResources {
    /// The requests.
    pub requests: Resource,
    /// CPU with the default for containers that request none, in millicores.
    pub non_zero_milli_cpu: i64,
    /// Memory with the default for containers that request none, in bytes.
    pub non_zero_memory: i64,
}

impl PodResources {
    /// Computes the requests under the default gates.
    pub fn of(pod: &Pod) -> Self {
        Self::with_options(pod, RequestOptions::default())
    }

    /// Computes the requests.
    pub fn with_options(pod: &Pod, options: RequestOptions) -> Self {
        Self::from_sources(&RequestSources::new(pod, options))
    }

    /// Returns the requests of each pod. They are computed once for adjacent replicas.
    pub(crate) fn of_each<'a>(
        pods: impl Iterator<Item = &'a Pod>,
        options: RequestOptions,
    ) -> impl Iterator<Item = Self> {
        let mut previous: Option<(RequestSources<'a>, Self)> = None;
        pods.map(move |pod| {
            let sources = RequestSources::new(pod, options);
            if let Some((known, resources)) = &previous
                && *known == sources
            {
                return resources.clone();
            }
            let resources = Self::from_sources(&sources);
            previous = Some((sources, resources.clone()));
            resources
        })
    }

    fn from_sources(sources: &RequestSources<'_>) -> Self {
        let requests = sources.totals(None);
        let non_zero = |name: &str, default: Quantity| match requests.get(name) {
            // The API server copies container requests to the pod level, so only a resource that no container
            // requests needs a default.
            Some(total) if sources.pod_level.is_some() && !sources.options.defaults_each_container => *total,
            _ => sources.total(name, Some(default)).unwrap_or(Quantity::ZERO),
        };
        Self {
            non_zero_milli_cpu: non_zero(names::CPU, Quantity::from_milli(DEFAULT_MILLI_CPU_REQUEST))
                .milli_value(),
            non_zero_memory: non_zero(names::MEMORY, Quantity::from_value(DEFAULT_MEMORY_REQUEST)).value(),
            requests: Resource::from_list(&requests),
        }
    }
}

/// Returns the requests that scoring assumes for a container that requests no CPU or no memory.
pub fn non_zero_defaults() -> ResourceList {
    ResourceList::from([
        (Str::from(names::CPU), Quantity::from_milli(DEFAULT_MILLI_CPU_REQUEST)),
        (Str::from(names::MEMORY), Quantity::from_value(DEFAULT_MEMORY_REQUEST)),
    ])
}

/// Returns the effective requests of a pod. `defaults` apply to each container that does not request that
/// resource.
pub fn pod_requests(pod: &Pod, options: RequestOptions, defaults: Option<&ResourceList>) -> ResourceList {
    RequestSources::new(pod, options).totals(defaults)
}

/// Returns a function that looks up one entry of [`pod_requests`], for a caller that needs few of them.
pub fn pod_request(pod: &Pod, options: RequestOptions) -> impl Fn(&str) -> Option<Quantity> {
    let sources = RequestSources::new(pod, options);
    move |resource| sources.total(resource, None)
}

/// Returns whether two pods have the same requests because they state the same amounts, without adding them up.
pub(crate) fn have_same_requests(a: &Pod, b: &Pod, options: RequestOptions) -> bool {
    RequestSources::new(a, options) == RequestSources::new(b, options)
}

/// The parts of a pod's spec from which its request for one resource is computed.
pub(crate) struct RequestParts<'a> {
    /// The containers that request the resource, in start order.
    pub containers: Vec<(&'a str, Role, Quantity)>,
    /// The pod-level request, which replaces those of the containers.
    pub pod_level: Option<Quantity>,
    pub overhead: Option<Quantity>,
}

impl<'a> RequestParts<'a> {
    pub(crate) fn of(pod: &'a Pod, options: RequestOptions, resource: &str) -> Self {
        let containers = in_start_order(&pod.spec).filter_map(|(container, role)| {
            Some((&*container.name, role, *container.resources.requests.get(resource)?))
        });
        Self {
            containers: containers.collect(),
            pod_level: RequestSources::new(pod, options.spec_only()).pod_level_request(resource),
            overhead: pod.spec.overhead.get(resource).copied(),
        }
    }
}

/// Returns the total of a pod's containers for each resource that one of them names. `side` selects the requests or
/// the limits. The overhead, pod-level resources and the status do not count.
pub fn container_totals(
    spec: &PodSpec,
    side: impl Fn(&ResourceRequirements) -> &ResourceList,
) -> ResourceList {
    let lists = || in_start_order(spec).map(|(container, role)| (side(&container.resources), role));
    let mut totals = ResourceList::new();
    for name in lists().flat_map(|(list, _)| list.keys()) {
        if !totals.contains_key(name)
            && let Some(total) = peak_use(lists().map(|(list, role)| (list.get(name).copied(), role)))
        {
            totals.insert(name.clone(), total);
        }
    }
    totals
}

/// Returns whether the pod's requests are the same under all [`RequestOptions`], because only the containers' specs
/// and the overhead contribute to them.
pub fn has_plain_requests(pod: &Pod) -> bool {
    let status = &pod.status;
    let mut containers = status.init_container_statuses.iter().chain(&status.container_statuses);
    pod.spec.resources.is_none()
        && status.node_allocatable_resource_claim_statuses.is_empty()
        && status.resources.is_none()
        && containers
            .all(|container| container.resources.is_none() && container.allocated_resources.is_none())
        && !is_resize_infeasible(pod)
}

/// Returns whether an init container keeps running alongside the regular containers (KEP-753).
pub fn is_sidecar(init_container: &Container) -> bool {
    init_container.restart_policy.as_deref() == Some("Always")
}

/// Returns whether `spec.resources` supports a resource (KEP-2837).
fn is_pod_level_resource(name: &str) -> bool {
    name == names::CPU || name == names::MEMORY || name.starts_with(names::HUGEPAGES_PREFIX)
}

/// Returns whether the kubelet has reported that the pod's node is too small for its resize (KEP-1287).
fn is_resize_infeasible(pod: &Pod) -> bool {
    pod.condition("PodResizePending").is_some_and(|condition| condition.reason == "Infeasible")
}

/// Adds two amounts, where `None` means that the resource is not requested.
fn plus(a: Option<Quantity>, b: Option<Quantity>) -> Option<Quantity> {
    a.into_iter().chain(b).reduce(|a, b| a + b)
}

/// When a container runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// Runs to completion before the next container starts.
    Init,
    /// Starts among the init containers and keeps running.
    Sidecar,
    /// Starts after all init containers.
    Regular,
}

fn in_start_order(spec: &PodSpec) -> impl Iterator<Item = (&Container, Role)> {
    let role = |container: &Container| if is_sidecar(container) { Role::Sidecar } else { Role::Init };
    let init = spec.init_containers.iter().map(move |container| (container, role(container)));
    init.chain(spec.containers.iter().map(|container| (container, Role::Regular)))
}

/// Returns KEP-753's `max(max(InitContainerUse(i)), sum(sidecars) + sum(containers))` for the amounts of one
/// resource, in start order.
///
/// The order of operands and the choice among equal amounts determine the format of the result (`2Gi` or
/// `2147483648`), which appears in stored pods and in the API server's messages.
fn peak_use(amounts: impl Iterator<Item = (Option<Quantity>, Role)>) -> Option<Quantity> {
    let mut regular = None;
    let mut sidecars = None;
    let mut startup = None;
    for (amount, role) in amounts {
        match role {
            Role::Init => startup = larger(startup, plus(amount, sidecars)),
            Role::Sidecar => {
                sidecars = plus(sidecars, amount);
                startup = larger(startup, sidecars);
            }
            Role::Regular => regular = plus(regular, amount),
        }
    }
    larger(plus(regular, sidecars), startup)
}

/// Returns the larger amount. Unlike `max`, returns the first one if they are equal.
fn larger(first: Option<Quantity>, second: Option<Quantity>) -> Option<Quantity> {
    if second > first { second } else { first }
}

/// How far a resize has progressed for a list of requests.
#[derive(Clone, Copy)]
enum Stage {
    /// The spec.
    Desired,
    /// What the kubelet has admitted.
    Allocated,
    /// What the container runtime has applied.
    Actual,
}

/// How the lists of a pod that may be resizing are combined.
#[derive(Clone, Copy, PartialEq)]
enum Resize<'a> {
    /// Each container requests the maximum of its lists.
    PerContainer,
    /// The pod requests the maximum of its totals at each [`Stage`].
    Totals {
        is_feasible: bool,
        /// The allocated and actual totals, if the pod's own status has both.
        reported: Option<Requests<'a>>,
    },
}

/// The desired, allocated and actual requests of a container or a pod, as far as they count.
#[derive(Clone, Copy, PartialEq)]
struct Requests<'a>([Option<&'a ResourceList>; 3]);

impl<'a> Requests<'a> {
    const fn desired(spec: &'a ResourceList) -> Self {
        Self([Some(spec), None, None])
    }

    /// The status counts once it reports actual resources. The spec of an infeasible resize does not (KEP-1287).
    fn with_status(
        pod: &Pod,
        spec: &'a ResourceList,
        allocated: Option<&'a ResourceList>,
        actual: Option<&'a ActualResources>,
    ) -> Self {
        let Some(actual) = actual else { return Self::desired(spec) };
        Self([(!is_resize_infeasible(pod)).then_some(spec), allocated, actual.requests.as_ref()])
    }

    /// Returns the lists of a container for totals over the pod: a list that is not reported is taken to equal the
    /// one before it.
    fn completed(spec: Option<&'a ResourceList>, reported: Option<&'a ContainerStatus>) -> Self {
        let allocated = reported.and_then(|reported| reported.allocated_resources.as_ref()).or(spec);
        let actual = reported.and_then(|reported| reported.resources.as_ref()?.requests.as_ref());
        Self([spec, allocated, actual.or(allocated)])
    }

    /// Returns the amount of a resource in one of the lists.
    fn get_in(self, stage: Stage, name: &str) -> Option<Quantity> {
        let [desired, allocated, actual] = self.0;
        let list = match stage {
            Stage::Desired => desired,
            Stage::Allocated => allocated,
            Stage::Actual => actual,
        };
        list?.get(name).copied()
    }

    fn lists(self) -> impl Iterator<Item = &'a ResourceList> {
        self.0.into_iter().flatten()
    }

    /// Returns the largest amount of a resource.
    fn get(self, name: &str) -> Option<Quantity> {
        self.lists().filter_map(|list| list.get(name)).max().copied()
    }
}

/// The parts of a pod that contribute to its requests.
#[derive(PartialEq)]
struct RequestSources<'a> {
    /// In start order.
    containers: Vec<(Requests<'a>, Role)>,
    resize: Resize<'a>,
    device_claims: &'a [NodeAllocatableResourceClaimStatus],
    /// `spec.resources.requests`, which selects the pod-level resources, and the lists that give their amounts.
    pod_level: Option<(&'a ResourceList, Requests<'a>)>,
    overhead: &'a ResourceList,
    options: RequestOptions,
}

impl<'a> RequestSources<'a> {
    fn new(pod: &'a Pod, options: RequestOptions) -> Self {
        let spec = &pod.spec;
        let status = &pod.status;
        let by_totals = options.use_status && options.compares_totals;
        let is_feasible = !(by_totals && is_resize_infeasible(pod));

        // DIVERGES: Since v1.38, kube-scheduler also counts a running container that is in the status but not in the
        // spec; here it does not count. Removing a container requires the alpha gate DynamicContainers (KEP-5972).
        let containers = in_start_order(spec).map(|(container, role)| {
            let desired = &container.resources.requests;
            let mut statuses = status.init_container_statuses.iter().chain(&status.container_statuses);
            if by_totals {
                let reported = statuses.find(|reported| reported.name == container.name);
                return (Requests::completed(is_feasible.then_some(desired), reported), role);
            }

            // An init container that runs to completion cannot be resized.
            let is_resizable = options.use_status && role != Role::Init;
            let reported =
                if is_resizable { statuses.find(|reported| reported.name == container.name) } else { None };
            let requests = reported.map_or(Requests::desired(desired), |reported| {
                Requests::with_status(
                    pod,
                    desired,
                    reported.allocated_resources.as_ref(),
                    reported.resources.as_ref(),
                )
            });
            (requests, role)
        });

        let pod_level =
            spec.resources.as_ref().map(|resources| &resources.requests).filter(|desired| {
                options.pod_level && desired.keys().any(|name| is_pod_level_resource(name))
            });
        let reads_actual = options.use_status && options.pod_level_status;
        let actual = if reads_actual { status.resources.as_ref() } else { None };
        let allocated = status.allocated_resources.as_ref();
        let reported = allocated
            .zip(actual.and_then(|actual| actual.requests.as_ref()))
            .map(|(allocated, actual)| Requests([None, Some(allocated), Some(actual)]));

        let has_only_allocated =
            options.status_has_overhead && reads_actual && actual.is_none() && allocated.is_some();
        let pod_level_lists = |desired| {
            if has_only_allocated {
                Requests([is_feasible.then_some(desired), allocated, None])
            } else {
                Requests::with_status(pod, desired, allocated, actual)
            }
        };

        Self {
            containers: containers.collect(),
            resize: if by_totals { Resize::Totals { is_feasible, reported } } else { Resize::PerContainer },
            device_claims: if options.device_claims {
                &status.node_allocatable_resource_claim_statuses
            } else {
                &[]
            },
            pod_level: pod_level.map(|desired| (desired, pod_level_lists(desired))),
            overhead: &spec.overhead,
            options,
        }
    }

    /// Returns the effective request for every resource that the pod or `defaults` name.
    fn totals(&self, defaults: Option<&ResourceList>) -> ResourceList {
        let containers = self.containers.iter().flat_map(|(requests, _)| requests.lists());
        let claims = self.device_claims.iter().map(|claim| &claim.resources);
        let pod_level =
            self.pod_level.iter().flat_map(|(desired, requests)| requests.lists().chain([*desired]));
        let reported = match self.resize {
            Resize::Totals { reported, .. } => reported,
            Resize::PerContainer => None,
        };
        let of_pod = pod_level.chain(reported.into_iter().flat_map(Requests::lists));
        let lists = containers.chain(claims).chain(of_pod).chain([self.overhead]);

        let mut totals = ResourceList::new();
        for name in
            lists.flat_map(ResourceList::keys).chain(defaults.into_iter().flat_map(ResourceList::keys))
        {
            if !totals.contains_key(name)
                && let Some(total) = self.total(name, defaults.and_then(|list| list.get(name)).copied())
            {
                totals.insert(name.clone(), total);
            }
        }
        totals
    }

    /// Returns the effective request for one resource, or `None` if nothing requests it.
    fn total(&self, name: &str, default: Option<Quantity>) -> Option<Quantity> {
        let workload = self.pod_level_request(name).or_else(|| self.request_of_containers(name, default));
        // DIVERGES: kube-scheduler adds the overhead to pod-level requests such as 1.5Gi again on every
        // computation; here it is added once. The repeated addition is a bug: it modifies the pod's spec.
        plus(workload, self.overhead.get(name).copied())
    }

    /// Returns the pod-level request for a resource, or `None` if the containers determine the request.
    fn pod_level_request(&self, name: &str) -> Option<Quantity> {
        let (desired, requests) = self.pod_level?;
        if !is_pod_level_resource(name) {
            return None;
        }

        match self.resize {
            Resize::PerContainer => {
                desired.contains_key(name).then(|| requests.get(name).unwrap_or(Quantity::ZERO))
            }
            Resize::Totals { .. } => self.without_overhead(requests, name),
        }
    }

    /// Returns the largest amount of a resource in the lists of the whole pod, before the overhead is added.
    fn without_overhead(&self, requests: Requests<'_>, name: &str) -> Option<Quantity> {
        let Some(overhead) = self.overhead.get(name).filter(|_| self.options.status_has_overhead) else {
            return requests.get(name);
        };

        let reported = requests.get_in(Stage::Allocated, name).max(requests.get_in(Stage::Actual, name));
        requests.get_in(Stage::Desired, name).max(reported.map(|it| (it - *overhead).max(Quantity::ZERO)))
    }

    /// Returns the request of the containers and their devices.
    fn request_of_containers(&self, name: &str, default: Option<Quantity>) -> Option<Quantity> {
        let claims = self.device_claims.iter().map(|claim| claim.resources.get(name).copied());
        let devices = claims.fold(None, plus);
        let Resize::Totals { is_feasible, reported } = self.resize else {
            return plus(self.peak_of_containers(|requests| requests.get(name).or(default)), devices);
        };
        let at = |stage| self.peak_of_containers(|requests| requests.get_in(stage, name).or(default));
        // The actual requests of containers, and the totals in the pod's status, include the devices.
        let granted = match reported {
            Some(totals) => self.without_overhead(totals, name),
            None => plus(at(Stage::Allocated), devices).max(at(Stage::Actual)),
        };
        if is_feasible { granted.max(plus(at(Stage::Desired), devices)) } else { granted }
    }

    fn peak_of_containers(&self, amount: impl Fn(Requests<'a>) -> Option<Quantity>) -> Option<Quantity> {
        peak_use(self.containers.iter().map(|&(requests, role)| (amount(requests), role)))
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use schedscope_api::objects::{PodCondition, ResourceRequirements};

    fn list(pairs: &[(&str, &str)]) -> ResourceList {
        pairs.iter().map(|(name, text)| (Str::from(*name), text.parse().unwrap())).collect()
    }

    fn requirements(pairs: &[(&str, &str)]) -> ResourceRequirements {
        ResourceRequirements { requests: list(pairs), ..ResourceRequirements::default() }
    }

    fn actual_resources(pairs: &[(&str, &str)]) -> ActualResources {
        ActualResources { requests: Some(list(pairs)), ..ActualResources::default() }
    }

    fn container(name: &str, requests: &[(&str, &str)]) -> Container {
        Container { name: Str::from(name), resources: requirements(requests).into(), ..Container::default() }
    }

    fn sidecar(name: &str, requests: &[(&str, &str)]) -> Container {
        Container { restart_policy: Some("Always".into()), ..container(name, requests) }
    }

    fn pod(containers: Vec<Container>, init_containers: Vec<Container>) -> Pod {
        let mut pod = Pod::default();
        *pod.spec.containers = containers;
        *pod.spec.init_containers = init_containers;
        pod
    }

    fn status(name: &str, allocated: &[(&str, &str)], actuated: &[(&str, &str)]) -> ContainerStatus {
        ContainerStatus {
            name: Str::from(name),
            allocated_resources: Some(list(allocated)),
            resources: Some(actual_resources(actuated)),
        }
    }

    #[test]
    fn containers_add_up_and_the_largest_init_container_is_a_lower_bound() {
        let pod = pod(
            vec![
                container("a", &[("cpu", "2"), ("memory", "1G")]),
                container("b", &[("cpu", "1"), ("memory", "1G")]),
            ],
            vec![
                container("i", &[("cpu", "2"), ("memory", "1G")]),
                container("j", &[("cpu", "2"), ("memory", "3G")]),
            ],
        );
        let requests = PodResources::of(&pod).requests;
        assert_eq!((requests.milli_cpu, requests.memory), (3000, 3_000_000_000));
    }

    /// The expected values are worked out with the formula of KEP-753, "Resources calculation for scheduling and pod
    /// admission".
    #[test]
    fn an_init_container_runs_beside_the_sidecars_before_it() {
        let init = |cpu| container("init", &[("cpu", cpu)]);
        let side = |cpu| sidecar("sidecar", &[("cpu", cpu)]);
        for (init_containers, expected) in [
            // max(1300, 150 + 400)
            (vec![init("1300m"), side("150m")], 1300),
            // max(150 + 1300, 150 + 400)
            (vec![side("150m"), init("1300m")], 1450),
            // max(150 + 700, 150 + 600 + 400)
            (vec![side("150m"), init("700m"), side("600m")], 1150),
            // max(900, 150 + 800, 150 + 70 + 750, 150 + 70 + 400)
            (vec![init("900m"), side("150m"), init("800m"), side("70m"), init("750m")], 970),
            // 150 + 70 + 400
            (vec![side("150m"), side("70m")], 620),
        ] {
            let pod = pod(vec![container("app", &[("cpu", "400m")])], init_containers);
            assert_eq!(PodResources::of(&pod).requests.milli_cpu, expected);
        }
    }

    /// The expected texts are those of kube-apiserver v1.34.3, in a LimitRange's message and in `spec.resources`.
    #[test]
    fn a_total_has_the_format_that_the_api_server_prints() {
        let plain = |memory| container("c", &[("memory", memory)]);
        let side = |memory| sidecar("s", &[("memory", memory)]);
        for (containers, init_containers, expected) in [
            (vec![plain("1073741824")], vec![side("1Gi")], "2147483648"),
            (vec![plain("1Gi")], vec![side("1073741824")], "2Gi"),
            (vec![plain("0"), plain("1Gi")], vec![side("1073741824")], "2Gi"),
            (vec![plain("2147483648")], vec![plain("2Gi")], "2147483648"),
            (vec![plain("1Gi")], vec![plain("2147483648"), plain("2Gi")], "2147483648"),
            (vec![plain("1Gi")], vec![plain("2Gi"), plain("2147483648")], "2Gi"),
            (vec![plain("1Mi")], vec![side("1Gi"), plain("1073741824")], "2147483648"),
            (vec![plain("1Mi")], vec![side("1073741824"), plain("1Gi")], "2Gi"),
        ] {
            let pod = pod(containers, init_containers);
            let totals = container_totals(&pod.spec, |resources| &resources.requests);
            assert_eq!(totals["memory"].to_string(), expected, "{:?}", pod.spec);
        }
    }

    #[test]
    fn overhead_is_added_at_the_end() {
        let mut pod = pod(vec![container("c", &[("cpu", "1")])], vec![container("i", &[("cpu", "2")])]);
        *pod.spec.overhead = list(&[("cpu", "250m"), ("memory", "64Mi")]);
        let requests = PodResources::of(&pod).requests;
        assert_eq!((requests.milli_cpu, requests.memory), (2250, 64 << 20));
    }

    #[test]
    fn defaults_replace_absent_requests_but_not_zero_ones() {
        let resources = PodResources::of(&pod(
            vec![container("none", &[]), container("zero", &[("cpu", "0"), ("memory", "0")])],
            vec![],
        ));
        assert_eq!(resources.requests, Resource::default());
        assert_eq!((resources.non_zero_milli_cpu, resources.non_zero_memory), (100, 200 << 20));
    }

    #[test]
    fn fractional_requests_are_summed_before_rounding_up() {
        let half = || container("c", &[("cpu", "500u"), ("memory", "0.5")]);
        let requests = PodResources::of(&pod(vec![half(), half()], vec![])).requests;
        assert_eq!((requests.milli_cpu, requests.memory), (1, 1));
    }

    #[test]
    fn pod_level_requests_replace_the_container_sum() {
        let mut pod = pod(vec![container("c", &[("cpu", "1"), ("example.com/gpu", "1")])], vec![]);
        *pod.spec.resources = Some(requirements(&[("cpu", "3"), ("example.com/gpu", "9")]));
        let resources = PodResources::of(&pod);
        assert_eq!(resources.requests.milli_cpu, 3000);
        // Only cpu, memory and huge pages can be requested for the pod as a whole.
        assert_eq!(resources.requests.scalar_resources.get("example.com/gpu"), Some(&1));
        // No container requests memory, so every container gets the default.
        assert_eq!((resources.non_zero_milli_cpu, resources.non_zero_memory), (3000, 200 << 20));

        let options = RequestOptions { pod_level: false, ..RequestOptions::default() };
        assert_eq!(PodResources::with_options(&pod, options).requests.milli_cpu, 1000);
    }

    #[test]
    fn resize_counts_the_maximum_of_spec_allocated_and_actual() {
        let mut pod = pod(vec![container("c", &[("cpu", "1"), ("memory", "1Gi")])], vec![]);
        *pod.status.container_statuses =
            vec![status("c", &[("cpu", "2"), ("memory", "1Gi")], &[("cpu", "3"), ("memory", "512Mi")])];
        let cpu = |pod: &Pod, options| PodResources::with_options(pod, options).requests.milli_cpu;
        assert_eq!(cpu(&pod, RequestOptions::default()), 3000);
        assert_eq!(cpu(&pod, RequestOptions::default().spec_only()), 1000);

        *pod.spec.containers = vec![container("c", &[("cpu", "8")])];
        assert_eq!(cpu(&pod, RequestOptions::default()), 8000);
        pod.status.conditions = vec![PodCondition {
            type_: "PodResizePending".into(),
            status: "True".into(),
            reason: "Infeasible".into(),
            ..PodCondition::default()
        }];
        assert_eq!(cpu(&pod, RequestOptions::default()), 3000);
    }

    #[test]
    fn an_init_container_is_never_resized_but_a_sidecar_is() {
        let mut pod = pod(vec![container("c", &[])], vec![container("i", &[("cpu", "1")])]);
        *pod.status.init_container_statuses = vec![status("i", &[], &[("cpu", "4")])];
        assert_eq!(PodResources::of(&pod).requests.milli_cpu, 1000);
        *pod.spec.init_containers = vec![sidecar("i", &[("cpu", "1")])];
        assert_eq!(PodResources::of(&pod).requests.milli_cpu, 4000);
    }

    #[test]
    fn pod_level_resize_requires_its_feature_gate() {
        let mut pod = pod(vec![container("c", &[])], vec![]);
        *pod.spec.resources = Some(requirements(&[("cpu", "1"), ("memory", "1Gi")]));
        pod.status.resources = Some(actual_resources(&[("cpu", "2")]));
        pod.status.allocated_resources = Some(list(&[("cpu", "1")]));
        let cpu = |options| PodResources::with_options(&pod, options).requests.milli_cpu;
        assert_eq!(cpu(RequestOptions::default()), 2000);
        assert_eq!(cpu(RequestOptions { pod_level_status: false, ..RequestOptions::default() }), 1000);
    }

    /// The expected values are those of kube-scheduler v1.36.3.
    #[test]
    fn the_pod_level_status_counts_only_for_resources_in_the_pod_level_spec() {
        let cpu = ("cpu", "10");
        let memory = ("memory", "1Gi");
        for (desired, actual, reason, expected) in [
            (cpu, ("cpu", "30"), "Deferred", 30_000),
            (cpu, ("cpu", "5"), "Infeasible", 5_000),
            (cpu, memory, "Infeasible", 0),
            (memory, ("cpu", "30"), "Deferred", 2_000),
        ] {
            let mut pod = pod(vec![container("c", &[("cpu", "2")])], vec![]);
            *pod.spec.resources = Some(requirements(&[desired]));
            pod.status.resources = Some(actual_resources(&[actual]));
            pod.status.conditions = vec![PodCondition {
                type_: "PodResizePending".into(),
                status: "True".into(),
                reason: reason.into(),
                ..PodCondition::default()
            }];
            assert_eq!(
                PodResources::of(&pod).non_zero_milli_cpu,
                expected,
                "{desired:?} {actual:?} {reason}"
            );
        }
    }
}
