//! Allocator tests: examples with results from kube-scheduler v1.36.3, and property tests of its invariants.

use std::fmt::Write as _;
use std::sync::Arc;

use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::FileFailurePersistence;

use super::*;
use crate::config::{FeatureGates, Release};
use crate::framework::PluginState;
use crate::plugins::fixtures::{node, objects, parse};
use crate::plugins::helper::devices::{AllocatedDevices, DeviceState};
use schedscope_api::ObjectStore;
use schedscope_api::objects::AllocationResult;

const CLASSES: &str = "
{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: any}}
---
{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu}, spec: {selectors: [{cel: {expression: 'device.driver == \"gpu.example.com\"'}}]}}
";

/// A cluster of one node, `one`, and its allocator.
struct Cluster {
    gates: FeatureGates,
    state: DeviceState,
}

impl Cluster {
    fn new(gates: &str) -> Self {
        let gates = FeatureGates::parse(gates).unwrap();
        let mut cluster = Self { gates, state: DeviceState::new(&gates) };
        cluster.add(CLASSES);
        cluster
    }

    /// Creates a cluster with default feature gates and these devices in the pool `p`.
    fn with_devices(devices: &str) -> Self {
        let mut cluster = Self::new("");
        cluster.slice("p", devices);
        cluster
    }

    fn add(&mut self, manifests: &str) {
        for object in objects(manifests) {
            self.state.object_changed(&ObjectStore::default(), None, Some(&object));
        }
    }

    /// Adds a node-local slice that is the only one in its pool.
    fn slice(&mut self, pool: &str, devices: &str) {
        self.slice_with(pool, pool, "nodeName: one", (1, 1), devices);
    }

    /// `version` is the generation and the slice count of the pool.
    fn slice_with(&mut self, name: &str, pool: &str, nodes: &str, version: (u32, u32), devices: &str) {
        let (generation, count) = version;
        self.add(&format!(
            "{{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {{name: {name}}}, spec: {{driver: \
             gpu.example.com, {nodes}, pool: {{name: {pool}, generation: {generation}, resourceSliceCount: {count}}}, \
             devices: [{devices}]}}}}"
        ));
    }

    fn allocator(&self) -> Allocator {
        Allocator {
            features: Features::new(&self.gates),
            allocated: self.state.claims.allocated_state(),
            slices: Arc::clone(&self.state.slices),
            classes: Arc::clone(&self.state.classes),
            selectors: SelectorCache::new(schedscope_cel::Features::default()),
            max_steps: steps_within(Duration::from_secs(10)),
        }
    }

    /// Allocates a claim and returns `request=pool/device` for each device, `none`, or the error message.
    fn run(&self, spec: &str) -> String {
        self.run_all(&[spec])
    }

    fn run_request(&self, count: u32, extra: &str) -> String {
        self.run(&requests(&[request(count, extra)]))
    }

    fn run_all(&self, specs: &[&str]) -> String {
        let claims: Vec<Arc<ResourceClaim>> =
            specs.iter().enumerate().map(|(i, spec)| Arc::new(claim(&format!("c{i}"), spec))).collect();
        match self.allocator().allocate(&node("{metadata: {name: one, labels: {zone: a}}}"), &claims) {
            Ok(Some(results)) => results.iter().map(summary).collect::<Vec<_>>().join("; "),
            Ok(None) => "none".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    /// Allocates a claim and adds it to the cluster. Returns it if allocation succeeded.
    fn allocate(&mut self, name: &str, spec: &str) -> Option<ResourceClaim> {
        let mut claim = claim(name, spec);
        let found = self.allocator().allocate(&node("{metadata: {name: one}}"), &[Arc::new(claim.clone())]);
        claim.status.allocation = found.ok()??.pop();
        self.state.object_changed(&ObjectStore::default(), None, Some(&claim.clone().into()));
        Some(claim)
    }
}

fn claim(name: &str, spec: &str) -> ResourceClaim {
    let metadata = format!("{{name: {name}, uid: {name}, namespace: default}}");
    parse(&format!("{{metadata: {metadata}, spec: {{devices: {{{spec}}}}}}}"))
}

fn summary(result: &AllocationResult) -> String {
    let results = result.devices.results.iter();
    let devices = results.map(|result| {
        let mut text = format!("{}={}/{}", result.request, result.pool, result.device);
        for (name, amount) in &result.consumed_capacity {
            write!(text, " {name}:{amount}").unwrap();
        }
        text
    });
    devices.collect::<Vec<_>>().join(", ")
}

/// Returns a request for `count` devices of class `gpu`, with the extra fields in `extra`.
fn request(count: u32, extra: &str) -> String {
    let name = if extra.is_empty() { "r" } else { "q" };
    format!(
        "{{name: {name}, exactly: {{deviceClassName: gpu, allocationMode: ExactCount, count: {count}{extra}}}}}"
    )
}

fn requests(list: &[String]) -> String {
    format!("requests: [{}]", list.join(", "))
}

fn selector(expression: &str) -> String {
    format!(", selectors: [{{cel: {{expression: '{expression}'}}}}]")
}

fn devices(n: usize) -> String {
    (0..n).map(|i| format!("{{name: d{i}}}")).collect::<Vec<_>>().join(", ")
}

#[test]
fn devices_are_allocated_in_pool_slice_and_list_order() {
    let mut cluster = Cluster::new("");
    cluster.slice_with("b-second", "b", "nodeName: one", (1, 2), "{name: late}");
    cluster.slice_with("a-first", "b", "nodeName: one", (1, 2), "{name: z}, {name: a}");
    cluster.slice("c", "{name: c}");
    assert_eq!(cluster.run_request(4, ""), "r=b/z, r=b/a, r=b/late, r=c/c");
    assert_eq!(cluster.run_request(5, ""), "none");
}

#[test]
fn pools_with_binding_conditions_come_last() {
    let mut cluster = Cluster::new("");
    cluster.slice("a", "{name: d, bindingConditions: [ready]}");
    cluster.slice("b", "{name: d}");
    assert_eq!(cluster.run_request(2, ""), "r=b/d, r=a/d");
}

#[test]
fn only_the_newest_generation_is_used_and_must_be_complete() {
    let mut cluster = Cluster::new("");
    cluster.slice_with("old", "p", "nodeName: one", (1, 1), "{name: old}");
    cluster.slice_with("new", "p", "nodeName: one", (2, 1), "{name: new}");
    assert_eq!(cluster.run_request(1, ""), "r=p/new");
    cluster.slice_with("newer", "p", "nodeName: one", (3, 2), "{name: newer}");
    assert_eq!(cluster.run_request(1, ""), "none");
    let all = "requests: [{name: r, exactly: {deviceClassName: gpu, allocationMode: All}}]";
    assert_eq!(
        cluster.run(all),
        "claim default/c0, request r: asks for all devices, but resource pool gpu.example.com/p is currently being updated"
    );
}

#[test]
fn duplicate_device_names_make_a_pool_invalid() {
    let mut cluster = Cluster::with_devices("{name: d}, {name: d}");
    assert_eq!(cluster.run_request(1, ""), "invalid resource pools were encountered");
    let all = "requests: [{name: r, exactly: {deviceClassName: gpu, allocationMode: All}}]";
    assert!(cluster.run(all).ends_with("resource pool gpu.example.com/p is currently invalid"));
    cluster.slice("q", "{name: d}");
    assert_eq!(cluster.run_request(1, ""), "r=q/d");
}

#[test]
fn search_backtracks_to_earlier_requests() {
    let cluster = Cluster::with_devices(
        "{name: d0, attributes: {fast: {bool: true}}}, {name: d1, attributes: {fast: {bool: false}}}",
    );
    let fast = request(1, &selector(r#"device.attributes["gpu.example.com"].fast"#));
    assert_eq!(cluster.run(&requests(&[request(1, ""), fast])), "r=p/d1, q=p/d0");
}

#[test]
fn a_claim_has_no_more_than_32_devices() {
    let cluster = Cluster::with_devices(&devices(40));
    assert_eq!(
        cluster.run_request(33, ""),
        "claim default/c0: number of requested devices 33 exceeds the claim limit of 32"
    );
    let alternative = |name: &str, count: u32| {
        format!("{{name: {name}, deviceClassName: gpu, allocationMode: ExactCount, count: {count}}}")
    };
    let first = |name: &str, counts: [u32; 2]| {
        let (a, b) = (alternative("a", counts[0]), alternative("b", counts[1]));
        format!("{{name: {name}, firstAvailable: [{a}, {b}]}}")
    };
    // 20 + 20 exceeds the limit, so the first request falls back to its second alternative.
    let two = requests(&[first("x", [20, 2]), first("y", [20, 19])]);
    assert!(cluster.run(&two).starts_with("x/b=p/d0, x/b=p/d1, y/a=p/d2"));
}

#[test]
fn subrequests_are_evaluated_in_order() {
    let cluster = Cluster::with_devices("{name: d0}");
    let spec = "requests: [{name: x, firstAvailable: [{name: two, deviceClassName: gpu, allocationMode: ExactCount, \
                count: 2}, {name: one, deviceClassName: gpu, allocationMode: ExactCount, count: 1}]}]";
    assert_eq!(cluster.run(spec), "x/one=p/d0");
    let mut off = Cluster::new("DRAPrioritizedList=false");
    off.slice("p", "{name: d0}");
    assert_eq!(
        off.run(spec),
        "claim default/c0, request x: has subrequests, but the DRAPrioritizedList feature is disabled"
    );
}

#[test]
fn constraints_hold_between_the_devices_of_their_requests() {
    let mut cluster = Cluster::new("");
    let device =
        |name: &str, root: &str| format!("{{name: {name}, attributes: {{root: {{string: {root}}}}}}}");
    cluster.slice(
        "p",
        &[device("d0", "left"), device("d1", "right"), device("d2", "right"), "{name: bare}".into()]
            .join(", "),
    );
    let with = |constraint: &str, count: u32| {
        format!("{}, constraints: [{{{constraint}}}]", requests(&[request(count, "")]))
    };
    assert_eq!(cluster.run(&with("matchAttribute: gpu.example.com/root", 2)), "r=p/d1, r=p/d2");
    assert_eq!(cluster.run(&with("matchAttribute: gpu.example.com/root", 3)), "none");
    assert_eq!(
        cluster.run(&with("matchAttribute: gpu.example.com/root, requests: [other]", 3)),
        "r=p/d0, r=p/d1, r=p/d2"
    );
    assert_eq!(cluster.run(&with("distinctAttribute: gpu.example.com/root", 2)), "r=p/d0, r=p/d1");
    assert_eq!(
        cluster.run(&with("", 1)),
        "claim default/c0, constraint #0: empty constraint (unsupported constraint type?)"
    );
    let all = "requests: [{name: r, exactly: {deviceClassName: gpu, allocationMode: All}}], constraints: \
               [{matchAttribute: gpu.example.com/root}]";
    assert_eq!(
        cluster.run(all),
        "claim default/c0, request r: cannot add device gpu.example.com/p/d1 because a claim constraint would not be satisfied"
    );
}

#[test]
fn distinct_attribute_is_enforced_only_in_part_within_one_request() {
    let cluster = Cluster::with_devices(
        "{name: d0, attributes: {id: {int: 0}}}, {name: d1, attributes: {id: {int: 1}}}, \
         {name: d2, attributes: {id: {int: 0}}}",
    );
    let distinct = |list: &[String], covered: &str| {
        let constraint = format!("{{distinctAttribute: gpu.example.com/id, requests: [{covered}]}}");
        cluster.run(&format!("{}, constraints: [{constraint}]", requests(list)))
    };
    assert_eq!(distinct(&[request(3, "")], ""), "r=p/d0, r=p/d1, r=p/d2", "only neighbours are compared");
    let needs_d1 = request(1, &selector(r#"device.attributes["gpu.example.com"].id == 1"#));
    assert_eq!(distinct(&[request(2, ""), needs_d1], "r"), "r=p/d0, r=p/d2, q=p/d1", "after backtracking");
    let separate = ["a", "b", "c"].map(|name| request(1, "").replace("name: r", &format!("name: {name}")));
    assert_eq!(distinct(&separate, ""), "none");
}

/// Returns the allocation of one claim on a node in zone `a`.
fn allocation(cluster: &Cluster, spec: &str) -> AllocationResult {
    let node = node("{metadata: {name: one, labels: {zone: a}}}");
    cluster.allocator().allocate(&node, &[Arc::new(claim("c", spec))]).unwrap().unwrap().remove(0)
}

#[test]
fn the_result_has_the_configuration_of_the_chosen_alternatives() {
    let mut cluster = Cluster::with_devices(&devices(3));
    cluster.add(
        "{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: tuned}, spec: {config: [{opaque: \
         {driver: class}}]}}",
    );
    let one = "allocationMode: ExactCount, count: 1";
    let spec = format!(
        "requests: [{{name: x, firstAvailable: [{{name: a, deviceClassName: tuned, {one}}}, {{name: b, \
         deviceClassName: any, {one}}}]}}, {{name: w, exactly: {{deviceClassName: any, {one}}}}}, {{name: z, exactly: \
         {{deviceClassName: tuned, {one}}}}}], config: [{{opaque: {{driver: all}}}}, {{requests: [x/b], opaque: \
         {{driver: unused}}}}, {{requests: [x/a, w], opaque: {{driver: two}}}}]"
    );
    let config = allocation(&cluster, &spec).devices.config.into_iter();
    let config = config.map(|c| format!("{} {} {:?}", c.source, c.opaque.unwrap().driver, c.requests));
    assert_eq!(
        config.collect::<Vec<_>>(),
        [
            r#"FromClass class ["x/a", "z"]"#,
            "FromClaim all []",
            r#"FromClaim two ["x/a", "w"]"#,
            r#"FromClaim two ["x/a", "w"]"#
        ]
    );
}

/// According to the API reference, a configuration without `requests` applies to all requests.
#[test]
fn v1_37_lists_each_configuration_once_and_omits_a_complete_list_of_requests() {
    let mut cluster = Cluster::with_devices(&devices(3));
    cluster.gates = FeatureGates::for_release(Release::nearest("1.37".parse().unwrap()));
    let exactly = "exactly: {deviceClassName: any, allocationMode: ExactCount, count: 1}";
    let spec = format!(
        "requests: [{{name: a, {exactly}}}, {{name: b, {exactly}}}, {{name: c, {exactly}}}], config: [{{requests: \
         [a, b], opaque: {{driver: two}}}}, {{requests: [c, b, a], opaque: {{driver: all}}}}]"
    );
    let config = allocation(&cluster, &spec).devices.config.into_iter();
    let config = config.map(|c| format!("{} {:?}", c.opaque.unwrap().driver, c.requests));
    assert_eq!(config.collect::<Vec<_>>(), [r#"two ["a", "b"]"#, "all []"]);
}

#[test]
fn the_result_selects_the_nodes_that_can_access_all_devices() {
    let terms = |term: &str| format!("{{nodeSelectorTerms: [{{{term}}}]}}");
    let (a_or_b, any) = ("{key: zone, operator: In, values: [a, b]}", "{key: zone, operator: Exists}");
    let b_or_a = "{key: zone, operator: In, values: [b, a]}";
    let first = terms(&format!("matchExpressions: [{a_or_b}]"));
    let second = terms(&format!("matchExpressions: [{any}, {b_or_a}]"));
    let mut cluster = Cluster::new("");
    cluster.slice_with("a", "a", "allNodes: true", (1, 1), "{name: d}");
    cluster.slice_with("b", "b", &format!("nodeSelector: {first}"), (1, 1), "{name: d}");
    cluster.slice_with("c", "c", &format!("nodeSelector: {second}"), (1, 1), "{name: d}");
    cluster.slice_with("d", "d", "allNodes: true", (1, 1), "{name: d, bindsToNode: true}");
    let selector_for = |count| allocation(&cluster, &requests(&[request(count, "")])).node_selector;
    let expected = |term: &str| Some(serde_saphyr::from_str(&terms(term)).unwrap());
    assert_eq!(selector_for(1), None);
    assert_eq!(selector_for(3), expected(&format!("matchExpressions: [{a_or_b}, {any}]")));
    assert_eq!(selector_for(4), expected("matchFields: [{key: metadata.name, operator: In, values: [one]}]"));
}

#[test]
#[ignore = "slow"]
fn many_claims_do_not_overflow_the_stack() {
    let mut cluster = Cluster::new("DRAConsumableCapacity=false");
    cluster.slice("p", "{name: d0}");
    let claim = Arc::new(claim("c", &requests(&[request(1, ", adminAccess: true")])));
    let claims = vec![claim; 20_000];
    let results = cluster.allocator().allocate(&node("{metadata: {name: one}}"), &claims);
    assert_eq!(results.unwrap().unwrap().len(), claims.len());
}

#[test]
fn tainted_devices_require_a_toleration() {
    let cluster = Cluster::with_devices(
        "{name: d0, taints: [{key: hot, value: very, effect: NoExecute}]}, {name: d1, taints: [{key: hot, effect: None}]}",
    );
    let with = |tolerations: &str| cluster.run_request(1, tolerations);
    assert_eq!(with(""), "r=p/d1");
    assert_eq!(with(", tolerations: [{key: hot, operator: Exists}]"), "q=p/d0");
    assert_eq!(
        with(", tolerations: [{key: hot, operator: Equal, value: very, effect: NoExecute}]"),
        "q=p/d0"
    );
    assert_eq!(with(", tolerations: [{key: hot, operator: Equal, value: a bit}]"), "q=p/d1");
    assert_eq!(with(", tolerations: [{operator: Exists, effect: NoSchedule}]"), "q=p/d1");
}

#[test]
fn admin_access_can_use_allocated_devices() {
    let mut cluster = Cluster::with_devices("{name: d0}");
    assert!(cluster.allocate("other", &requests(&[request(1, "")])).is_some());
    assert_eq!(cluster.run_request(1, ""), "none");
    assert_eq!(cluster.run_request(1, ", adminAccess: true"), "q=p/d0");
    assert_eq!(cluster.run_request(2, ", adminAccess: true"), "none", "each device once in a claim");
}

const COUNTERS: &str = "
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: counters}
spec:
  driver: gpu.example.com
  nodeName: one
  pool: {name: p, generation: 1, resourceSliceCount: 2}
  sharedCounters: [{name: set, counters: {memory: {value: 40Gi}}}]
";

fn partition(name: &str, memory: &str) -> String {
    format!(
        "{{name: {name}, consumesCounters: [{{counterSet: set, counters: {{memory: {{value: {memory}}}}}}}]}}"
    )
}

#[test]
fn partitions_share_the_counters_of_their_pool() {
    let mut cluster = Cluster::new("");
    cluster.add(COUNTERS);
    let list = [partition("full", "40Gi"), partition("half0", "20Gi"), partition("half1", "20Gi")].join(", ");
    cluster.slice_with("devices", "p", "nodeName: one", (1, 2), &list);
    assert_eq!(cluster.run_request(1, ""), "r=p/full");
    assert_eq!(cluster.run_request(2, ""), "r=p/half0, r=p/half1");
    assert_eq!(cluster.run_request(3, ""), "none");
    let half = request(1, &selector(r#"device.driver == "gpu.example.com""#));
    assert!(cluster.allocate("other", &requests(&[request(2, "")])).is_some());
    assert_eq!(cluster.run(&requests(&[half])), "none", "nothing is left");
    let broken = Cluster::with_devices(&partition("full", "40Gi"));
    assert_eq!(broken.run_request(1, ""), "invalid resource pools were encountered");
}

#[test]
fn shared_device_is_allocated_until_its_capacity_is_consumed() {
    let mut cluster = Cluster::new("");
    let policy = "requestPolicy: {default: 1Gi, validRange: {min: 1Gi, step: 2Gi}}";
    cluster.slice(
        "p",
        &format!("{{name: d0, allowMultipleAllocations: true, capacity: {{bw: {{value: 8Gi, {policy}}}}}}}"),
    );
    let with = |amount: &str| format!(", capacity: {{requests: {{bw: {amount}}}}}");
    assert_eq!(cluster.run_request(1, &with("2Gi")), "q=p/d0 bw:3Gi", "rounded up to min + n * step");
    assert_eq!(cluster.run_request(1, ", adminAccess: false"), "q=p/d0 bw:1Gi", "the default");
    assert!(cluster.allocate("a", &requests(&[request(1, &with("3Gi"))])).is_some());
    assert!(cluster.allocate("b", &requests(&[request(1, &with("3Gi"))])).is_some());
    assert_eq!(cluster.run_request(1, &with("3Gi")), "none");
    assert_eq!(cluster.run_request(1, &with("1Gi")), "q=p/d0 bw:1Gi");
    let other = ", capacity: {requests: {unknown: 1}}";
    assert_eq!(cluster.run_request(1, other), "none", "a capacity that the device lacks");
}

#[test]
fn slices_apply_only_to_the_nodes_they_name_or_select() {
    let mut cluster = Cluster::new("");
    let zone = |zone: &str| {
        format!(
            "nodeSelector: {{nodeSelectorTerms: [{{matchExpressions: [{{key: zone, operator: In, values: [{zone}]}}]}}]}}"
        )
    };
    cluster.slice_with("other", "a", "nodeName: m", (1, 1), "{name: d}");
    cluster.slice_with("far", "b", &zone("b"), (1, 1), "{name: d}");
    cluster.slice_with("near", "c", &zone("a"), (1, 1), "{name: d}");
    cluster.slice_with("wide", "e", "allNodes: true", (1, 1), "{name: d}");
    let mixed = "{name: d0, nodeName: m}, {name: d1, allNodes: true}";
    cluster.slice_with("mixed", "f", "perDeviceNodeSelection: true", (1, 1), mixed);
    assert_eq!(cluster.run_request(3, ""), "r=c/d, r=e/d, r=f/d1");
    assert_eq!(cluster.run_request(4, ""), "none");
}

#[test]
fn invalid_claim_returns_a_descriptive_error() {
    let cluster = Cluster::with_devices("{name: d0}");
    let with = |selector_text: &str| cluster.run_request(1, &selector(selector_text));
    assert_eq!(
        with(r#"device.attributes["gpu.example.com"].model == "x""#),
        "claim default/c0: selector #0: CEL runtime error: no such key: model"
    );
    assert!(
        with("device.bogus")
            .starts_with("claim default/c0: selector #0: CEL compile error: compilation failed")
    );
    let class =
        "requests: [{name: r, exactly: {deviceClassName: missing, allocationMode: ExactCount, count: 1}}]";
    assert_eq!(
        cluster.run(class),
        "claim default/c0, request r: could not retrieve device class missing: deviceclass.resource.k8s.io \"missing\" not found"
    );
    let mode = "requests: [{name: r, exactly: {deviceClassName: gpu, allocationMode: Some}}]";
    assert_eq!(cluster.run(mode), "claim default/c0, request r: unsupported count mode Some");
}

#[test]
fn claims_of_one_pod_do_not_share_devices() {
    let cluster = Cluster::with_devices(&devices(3));
    let one = requests(&[request(1, "")]);
    assert_eq!(cluster.run_all(&[&one, &one]), "r=p/d0; r=p/d1");
    let two = requests(&[request(2, "")]);
    assert_eq!(cluster.run_all(&[&two, &two]), "none");
}

#[test]
#[ignore = "slow"]
fn unsatisfiable_search_stops_at_the_step_limit() {
    let mut cluster = Cluster::new("");
    let list: Vec<String> =
        (0..30).map(|i| format!("{{name: d{i}, attributes: {{model: {{int: {}}}}}}}", i % 4)).collect();
    cluster.slice("p", &list.join(", "));
    // The two constraints on r0 and r19 contradict each other, so the search enumerates choices of 20 devices
    // until it times out.
    let list: Vec<String> =
        (0..20).map(|i| request(1, "").replace("name: r", &format!("name: r{i}"))).collect();
    let spec = format!(
        "{}, constraints: [{{matchAttribute: gpu.example.com/model, requests: [r0, r19]}}, {{distinctAttribute: gpu.example.com/model, requests: [r0, r19]}}]",
        requests(&list)
    );
    assert_eq!(cluster.run(&spec), "timed out trying to allocate devices");
}

/// A random operation: allocate a new claim, or free an existing one.
#[derive(Clone, Debug)]
enum Operation {
    Allocate { count: u32, memory: u32 },
    Free(Index),
}

fn operations() -> impl Strategy<Value = Vec<Operation>> {
    let allocate = (1_u32..4, 1_u32..5).prop_map(|(count, memory)| Operation::Allocate { count, memory });
    let operation = prop_oneof![3 => allocate, 1 => any::<Index>().prop_map(Operation::Free)];
    prop::collection::vec(operation, 1..25)
}

/// Generates device counts: exclusive GPUs, 10Gi partitions of a 40Gi counter, and shared 8Gi devices.
fn shape() -> impl Strategy<Value = (usize, usize, usize)> {
    (0_usize..4, 0_usize..7, 0_usize..3)
}

/// Checks the invariants: no device is allocated twice, no counter is negative, and no capacity is exceeded.
fn check(slices: &DeviceSlices, claims: &[ResourceClaim]) {
    let mut whole: Vec<String> = Vec::new();
    let mut memory = 0;
    let mut consumed: std::collections::BTreeMap<String, schedscope_api::Quantity> = Default::default();
    for result in claims.iter().flat_map(|claim| &claim.status.allocation).flat_map(|a| &a.devices.results) {
        let id = format!("{}/{}", result.pool, result.device);
        if result.share_id.is_some() {
            let amount = result.consumed_capacity.values().next().copied().unwrap();
            consumed.entry(id).and_modify(|sum| *sum += amount).or_insert(amount);
        } else {
            assert!(!whole.contains(&id), "{id} is allocated twice");
            whole.push(id);
            memory += 10 * u32::from(result.device.starts_with("part"));
        }
    }
    assert!(memory <= 40, "{memory}Gi of 40Gi");
    for (id, amount) in &consumed {
        assert!(*amount <= "8Gi".parse().unwrap(), "{amount} of {id}");
    }
    assert!(slices.iter().count() > 0 || whole.is_empty());
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: Some(Box::new(FileFailurePersistence::Direct("../../tests/proptest-regressions/allocator.txt"))),
        ..ProptestConfig::with_cases(64)
    })]

    #[test]
    fn devices_are_never_overallocated_and_freeing_restores_the_state(
        (gpus, parts, shared) in shape(),
        operations in operations(),
    ) {
        let mut cluster = Cluster::new("");
        if gpus > 0 {
            cluster.slice("gpus", &devices(gpus));
        }
        if parts > 0 {
            cluster.add(COUNTERS);
            let list: Vec<String> = (0..parts).map(|i| partition(&format!("part{i}"), "10Gi")).collect();
            cluster.slice_with("parts", "p", "nodeName: one", (1, 2), &list.join(", "));
        }
        if shared > 0 {
            let list: Vec<String> = (0..shared).map(|i| {
                format!("{{name: s{i}, allowMultipleAllocations: true, capacity: {{bw: {{value: 8Gi}}}}}}")
            }).collect();
            cluster.slice("shared", &list.join(", "));
        }
        let mut claims: Vec<ResourceClaim> = Vec::new();
        for (i, operation) in operations.iter().enumerate() {
            match operation {
                Operation::Allocate { count, memory } => {
                    let capacity = format!(", capacity: {{requests: {{bw: {memory}Gi}}}}");
                    let extra = if i % 2 == 0 { capacity.as_str() } else { "" };
                    claims.extend(cluster.allocate(&format!("c{i}"), &requests(&[request(*count, extra)])));
                }
                Operation::Free(index) => {
                    if !claims.is_empty() {
                        let old = claims.swap_remove(index.index(claims.len()));
                        cluster.state.object_changed(&ObjectStore::default(), Some(&old.into()), None);
                    }
                }
            }
            check(&cluster.state.slices, &claims);
        }
        for old in claims.drain(..) {
            cluster.state.object_changed(&ObjectStore::default(), Some(&old.into()), None);
        }
        prop_assert_eq!(&*cluster.state.claims.allocated_state().by_claims, &AllocatedDevices::default());
    }
}
