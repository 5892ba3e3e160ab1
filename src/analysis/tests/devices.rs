//! Tests for ResourceClaims during scheduling: allocation, status updates, binding conditions and
//! deallocation.

use std::collections::BTreeSet;

use schedscope_api::objects::ResourceClaim;
use schedscope_api::{Duration, Rng};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{apply, drain, events, node, node_of, pod, pod_of, sandbox};

use crate::support::{drained, key};

const CLASS: &str = "apiVersion: resource.k8s.io/v1\nkind: DeviceClass\nmetadata: {name: gpu}\nspec: {selectors: \
                     [{cel: {expression: 'device.driver == \"gpu.example.com\"'}}]}\n---\n";

/// Returns a ResourceSlice with `devices` on `node`.
fn slice(node: &str, devices: &str) -> String {
    format!(
        "apiVersion: resource.k8s.io/v1\nkind: ResourceSlice\nmetadata: {{name: {node}-gpu}}\nspec: {{driver: \
         gpu.example.com, nodeName: {node}, pool: {{name: {node}, generation: 1, resourceSliceCount: 1}}, devices: \
         [{devices}]}}\n---\n"
    )
}

/// Returns a ResourceClaim for `count` GPUs.
fn claim(name: &str, count: u32) -> String {
    format!(
        "apiVersion: resource.k8s.io/v1\nkind: ResourceClaim\nmetadata: {{name: {name}}}\nspec: {{devices: \
         {{requests: [{{name: r, exactly: {{deviceClassName: gpu, count: {count}}}}}]}}}}\n---\n"
    )
}

fn pod_with(name: &str, claim: &str) -> String {
    pod(name, "1", "", &format!(", resourceClaims: [{{name: r, resourceClaimName: {claim}}}]"))
}

fn claim_of(sandbox: &Sandbox, name: &str) -> ResourceClaim {
    (**sandbox.api().objects().resource_claims.get(&key(name)).unwrap()).clone()
}

fn devices_of(sandbox: &Sandbox, name: &str) -> Vec<String> {
    let allocation = claim_of(sandbox, name).status.allocation.into_iter();
    let results = allocation.flat_map(|allocation| allocation.devices.results);
    results.map(|result| format!("{}/{}", result.pool, result.device)).collect()
}

fn users_of(sandbox: &Sandbox, name: &str) -> Vec<String> {
    let users = claim_of(sandbox, name).status.reserved_for.into_iter();
    users.map(|user| user.name.to_string()).collect()
}

#[test]
fn claim_is_allocated_and_reserved_before_the_pod_is_bound() {
    let manifest = node("a", "4") + CLASS + &slice("a", "{name: g0}, {name: g1}");
    let sandbox = drained(&(manifest + &claim("c", 2) + &pod_with("p", "c")));
    assert_eq!(node_of(&sandbox, "p"), "a");
    assert_eq!(devices_of(&sandbox, "c"), ["a/g0", "a/g1"]);
    assert_eq!(users_of(&sandbox, "c"), ["p"]);
    let claim = claim_of(&sandbox, "c");
    assert_eq!(*claim.metadata.finalizers, ["resource.kubernetes.io/delete-protection".into()]);
    let selector = claim.status.allocation.and_then(|allocation| allocation.node_selector).unwrap();
    assert_eq!(selector.node_selector_terms[0].match_fields[0].values, ["a"]);
}

#[test]
fn two_pods_never_get_the_same_device() {
    let manifest = node("a", "8") + CLASS + &slice("a", "{name: g0}, {name: g1}");
    let claims = claim("c1", 1) + &claim("c2", 1) + &claim("c3", 1);
    let pods = pod_with("p1", "c1") + &pod_with("p2", "c2") + &pod_with("p3", "c3");
    let sandbox = drained(&(manifest + &claims + &pods));
    assert_eq!(
        (devices_of(&sandbox, "c1"), devices_of(&sandbox, "c2")),
        (vec!["a/g0".into()], vec!["a/g1".into()])
    );
    assert_eq!(node_of(&sandbox, "p3"), "");
    let text = "FailedScheduling default/p3: 0/1 nodes are available: 1 cannot allocate all claims. still not \
                schedulable, preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.";
    assert!(events(&sandbox).contains(&text.to_owned()), "{:?}", events(&sandbox));
}

#[test]
fn a_pod_whose_claim_is_missing_waits_for_it() {
    let manifest = node("a", "4") + CLASS + &slice("a", "{name: g0}");
    let mut sandbox = drained(&(manifest + &pod_with("p", "late")));
    assert_eq!(node_of(&sandbox, "p"), "");
    apply(&mut sandbox, &claim("late", 1));
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "p"), "a");
    assert_eq!(devices_of(&sandbox, "late"), ["a/g0"]);
}

#[test]
fn a_second_pod_shares_an_allocated_claim_on_its_node() {
    let manifest = node("a", "4") + &node("b", "4") + CLASS + &slice("b", "{name: g0}") + &claim("c", 1);
    let sandbox = drained(&(manifest + &pod_with("p1", "c") + &pod_with("p2", "c")));
    assert_eq!((node_of(&sandbox, "p1").as_str(), node_of(&sandbox, "p2").as_str()), ("b", "b"));
    assert_eq!(users_of(&sandbox, "c"), ["p1", "p2"]);
}

#[test]
fn unused_claim_with_an_unreachable_allocation_is_deallocated() {
    let manifest = node("a", "4") + CLASS + &slice("a", "{name: g0}");
    let elsewhere = claim("c", 1).replace(
        "\n---\n",
        "\nstatus: {allocation: {devices: {results: [{request: r, driver: gpu.example.com, pool: gone, device: g}]}, \
         nodeSelector: {nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [gone]}]}]}}}\n---\n",
    );
    let mut sandbox = sandbox(&(manifest + &elsewhere + &pod_with("p", "c")));
    sandbox.step_cycle();
    let note = &events(&sandbox)[0];
    assert!(note.ends_with("deallocation of ResourceClaim completed, preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling."), "{note}");
    assert_eq!(devices_of(&sandbox, "c"), [""; 0]);
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "p"), "a");
    assert_eq!(devices_of(&sandbox, "c"), ["a/g0"]);
}

#[test]
fn extended_resources_get_a_claim_of_their_own() {
    let class = CLASS.replace("spec: {", "spec: {extendedResourceName: example.com/gpu, ");
    let manifest = node("a", "4") + &class + &slice("a", "{name: g0}, {name: g1}");
    let request = pod("p", "1", "", "").replace("requests: {", "requests: {example.com/gpu: '2', ");
    let sandbox = drained(&(manifest + &request));
    assert_eq!(node_of(&sandbox, "p"), "a");
    let status = pod_of(&sandbox, "p").unwrap().status.extended_resource_claim_status.clone().unwrap();
    assert!(status.resource_claim_name.starts_with("p-extended-resources-"), "{status:?}");
    assert_eq!(devices_of(&sandbox, &status.resource_claim_name), ["a/g0", "a/g1"]);
    let mapping = &status.request_mappings[0];
    assert_eq!((&*mapping.container_name, &*mapping.request_name), ("c", "container-0-request-1"));
}

const BINDING: &str =
    "{name: g0, bindingConditions: [example.com/ready], bindingFailureConditions: [example.com/broken]}";

/// Updates the claim with a device condition, as the driver does.
fn report_condition(sandbox: &mut Sandbox, condition: &str) {
    let mut claim = claim_of(sandbox, "c");
    let status = serde_saphyr::from_str(&format!(
        "{{driver: gpu.example.com, pool: a, device: g0, conditions: [{condition}]}}"
    ));
    claim.status.devices = vec![status.unwrap()];
    let mut text = serde_json::to_value(&claim).unwrap();
    text["apiVersion"] = "resource.k8s.io/v1".into();
    text["kind"] = "ResourceClaim".into();
    apply(sandbox, &text.to_string());
}

fn waiting() -> Sandbox {
    let manifest = node("a", "4") + CLASS + &slice("a", BINDING);
    drained(&(manifest + &claim("c", 1) + &pod_with("p", "c")))
}

#[test]
fn a_pod_waits_until_its_devices_are_ready() {
    let mut sandbox = waiting();
    assert_eq!(node_of(&sandbox, "p"), "");
    assert_eq!(devices_of(&sandbox, "c"), ["a/g0"]);
    let text = "BindingConditionsPending default/p: waiting for binding conditions for device on node a";
    assert!(events(&sandbox).contains(&text.to_owned()), "{:?}", events(&sandbox));
    report_condition(&mut sandbox, "{type: example.com/ready, status: 'True'}");
    // The plugin polls every five seconds.
    sandbox.advance_to(sandbox.now().saturating_add(Duration::from_secs(5)), |_| true);
    assert_eq!(node_of(&sandbox, "p"), "a");
}

#[test]
fn device_binding_failure_unreserves_the_pod() {
    let mut sandbox = waiting();
    report_condition(
        &mut sandbox,
        "{type: example.com/broken, status: 'True', reason: Burnt, message: no power}",
    );
    sandbox.advance_to(sandbox.now().saturating_add(Duration::from_secs(5)), |_| true);
    let text = "FailedScheduling default/p: running PreBind plugin \"DynamicResources\": device binding failed: \
                claim=c, reason=Burnt, message=\"no power\"";
    assert!(events(&sandbox).contains(&text.to_owned()), "{:?}", events(&sandbox));
    assert_eq!(users_of(&sandbox, "c"), [""; 0], "{:?}", events(&sandbox));
}

#[test]
fn the_wait_for_devices_ends_after_ten_minutes() {
    let mut sandbox = waiting();
    sandbox.advance_to(sandbox.now().saturating_add(Duration::from_secs(600)), |_| true);
    let text = "FailedScheduling default/p: running PreBind plugin \"DynamicResources\": device binding timeout: \
                context deadline exceeded";
    assert!(events(&sandbox).contains(&text.to_owned()), "{:?}", events(&sandbox));
}

/// Returns the devices that are allocated to more than one claim.
fn allocated_twice(sandbox: &Sandbox) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let claims = sandbox.api().objects().resource_claims.values();
    let results = claims.flat_map(|claim| &claim.status.allocation).flat_map(|found| &found.devices.results);
    let devices = results.map(|result| format!("{}/{}", result.pool, result.device));
    devices.filter(|device| !seen.insert(device.clone())).collect()
}

#[test]
fn no_device_is_allocated_twice_under_random_operations() {
    const NODES: [&str; 3] = ["a", "b", "c"];
    for seed in 0..15 {
        let mut rng = Rng::new(seed);
        let mut manifest = CLASS.to_owned();
        for name in NODES {
            manifest += &(node(name, "8") + &slice(name, "{name: g0}, {name: g1}"));
        }
        let mut sandbox = sandbox(&manifest);
        let mut names: Vec<String> = Vec::new();
        for i in 0..60 {
            match rng.below(8) {
                0 | 1 => {
                    let name = format!("x{i}");
                    let count = if rng.below(2) == 0 { 1 } else { 2 };
                    apply(&mut sandbox, &(claim(&name, count) + &pod_with(&name, &name)));
                    names.push(name);
                }
                2 if !names.is_empty() => {
                    // Add a pod that shares an existing claim.
                    let other = names[rng.below(names.len())].clone();
                    apply(&mut sandbox, &pod_with(&format!("y{i}"), &other));
                }
                3 if !names.is_empty() => {
                    let deleted = names.swap_remove(rng.below(names.len()));
                    let _ = sandbox.edit(&Edit::DeletePod(key(&deleted)));
                }
                4 => {
                    let name = NODES[rng.below(3)];
                    let devices = ["{name: g0}, {name: g1}", "{name: g0}, {name: g1}, {name: g2}"];
                    apply(&mut sandbox, &slice(name, devices[rng.below(2)]));
                }
                5 => {
                    let to = sandbox.now().saturating_add(Duration::from_secs(1 + rng.below(40) as u64));
                    sandbox.advance_to(to, |_| true);
                }
                6 => drop(sandbox.step_cycle()),
                _ => drop(sandbox.step_phase()),
            }
            assert_eq!(allocated_twice(&sandbox), [""; 0], "seed {seed}, step {i}");
        }
        drain(&mut sandbox);
        assert_eq!(allocated_twice(&sandbox), [""; 0], "seed {seed}");
    }
}

#[test]
fn binding_reports_pending_devices_and_its_deadline() {
    let sandbox = waiting();
    let view = sandbox.scheduler().view();
    let wait = &view.binding[0].waits[0];
    assert_eq!(wait.plugin, "DynamicResources");
    assert_eq!(wait.operations, ["device gpu.example.com/a/g0 to become example.com/ready"]);
    // bindingTimeout is 600 s by default, and the plugin polls every five seconds.
    let left = |at: Option<schedscope_api::Time>| at.map(|at| at.saturating_since(view.now));
    assert_eq!(left(wait.until), Some(Duration::from_secs(600)));
    assert_eq!(left(wait.next_poll), Some(Duration::from_secs(5)));
}

#[test]
fn result_explains_why_each_device_does_not_match_the_claim() {
    let devices = "{name: g0, attributes: {model: {string: big}}}, {name: g1, attributes: {model: {string: small}}}, \
                   {name: g2, attributes: {model: {string: big}}, taints: [{key: broken, value: 'yes', effect: \
                   NoSchedule}]}, {name: g3}";
    let selector =
        "selectors: [{cel: {expression: 'device.attributes[\"gpu.example.com\"].model == \"big\"'}}], ";
    let pending = claim("wanting", 1).replace("count:", &format!("{selector}count:"));
    let manifest = node("a", "4") + CLASS + &slice("a", devices) + &claim("first", 1) + &pending;
    let mut sandbox = sandbox(&(manifest + &pod_with("p1", "first") + &pod_with("p2", "wanting")));
    assert!(sandbox.step_cycle() && sandbox.step_cycle());
    let view = sandbox.scheduler().view();
    let trace = view.cycle.as_deref().unwrap();
    assert_eq!(trace.pod_key().name.as_ref(), "p2");
    let (pools, claims) = schedscope_analysis::traces::devices(&view, trace, &trace.nodes()[0]).unwrap();
    assert_eq!((pools, claims.len()), (Vec::<String>::new(), 1));
    let request = &claims[0].requests[0];
    assert_eq!(request.headline, "Request r: 1 device of class gpu; 0 of 4 devices eligible.");
    assert_eq!(request.selectors[0], ('a', "device.driver == \"gpu.example.com\" (class)".to_owned()));
    let reasons: Vec<(&str, &str, String)> = request
        .devices
        .iter()
        .map(|device| (device.device.as_str(), device.verdicts.as_str(), device.why_not.join("; ")))
        .collect();
    let expected = [
        ("gpu.example.com/a/g0", "a true, b true", "allocated to claim default/first"),
        ("gpu.example.com/a/g1", "a true, b false", "selector b does not match"),
        ("gpu.example.com/a/g2", "a true, b true", "taint broken=yes:NoSchedule is not tolerated"),
        ("gpu.example.com/a/g3", "a true, b error", "selector b fails: no such key: model"),
    ];
    for ((device, verdicts, reasons), expected) in reasons.iter().zip(expected) {
        assert_eq!((*device, *verdicts, reasons.as_str()), expected);
    }
}
