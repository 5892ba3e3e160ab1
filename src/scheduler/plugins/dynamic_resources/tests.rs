//! Tests for the extension points of DynamicResources. The messages match kube-scheduler v1.36.3.

use super::*;
use crate::framework::testing::HandleFixture;
use crate::framework::{
    Code, CycleState, FilterBatch, HandleRequest, NodeSet, NodeToStatus, PodInfo, PreBindProgress,
    QueueingHint, Rejections, WriteVerb,
};
use crate::plugins::fixtures::{filter_nodes, fixture, objects, parse, pod_info};
use crate::plugins::helper::devices::DeviceId;
use schedscope_api::objects::{DeviceClass, ResourceClaim};
use schedscope_api::{NamespacedName, Object, Rng, Uid};

fn plugin(gates: &str) -> DynamicResources {
    let gates = FeatureGates::parse(gates).unwrap();
    DynamicResources::new(DynamicResourcesArgs::from_value(None, "", &gates).unwrap(), &gates)
}

/// Builds a fixture with the nodes `one` and `two`, each with one GPU, and the given objects.
fn cluster(plugin: &DynamicResources, manifests: &str) -> HandleFixture {
    let mut fixture = fixture(&["{metadata: {name: one}}", "{metadata: {name: two}}"], &[]);
    plugin.add_states(&mut fixture.states);
    let slice = |node: &str| {
        format!(
            "{{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {{name: {node}}}, spec: {{driver: \
             gpu.example.com, nodeName: {node}, pool: {{name: {node}, generation: 1, resourceSliceCount: 1}}, devices: \
             [{{name: d0}}]}}}}\n---\n"
        )
    };
    let class = "{apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu}, spec: \
                 {extendedResourceName: example.com/gpu}}\n---\n";
    for object in objects(&[class, &slice("one"), &slice("two"), manifests].concat()) {
        fixture.put(object);
    }
    fixture
}

fn claim(name: &str, status: &str) -> String {
    format!(
        "{{apiVersion: resource.k8s.io/v1, kind: ResourceClaim, metadata: {{name: {name}, namespace: default, uid: \
         {name}, resourceVersion: '1'}}, spec: {{devices: {{requests: [{{name: r, exactly: {{deviceClassName: gpu, \
         allocationMode: ExactCount, count: 1}}}}]}}}}, status: {{{status}}}}}\n---\n"
    )
}

/// Returns the status of a claim to which the node's GPU is allocated.
fn allocated_on(node: &str) -> String {
    format!(
        "allocation: {{devices: {{results: [{{request: r, driver: gpu.example.com, pool: {node}, device: d0}}]}}, \
         nodeSelector: {{nodeSelectorTerms: [{{matchFields: [{{key: metadata.name, operator: In, values: [{node}]}}]}}]}}}}"
    )
}

fn pod(claims: &[&str]) -> PodInfo {
    let claims: Vec<String> =
        claims.iter().map(|claim| format!("{{name: {claim}, resourceClaimName: {claim}}}")).collect();
    pod_info(&format!(
        "{{metadata: {{name: p, uid: p, namespace: default}}, spec: {{resourceClaims: [{}]}}}}",
        claims.join(", ")
    ))
}

/// Runs PreFilter and Filter.
fn attempt(plugin: &DynamicResources, fixture: &HandleFixture, pod: &PodInfo) -> Attempt {
    attempt_in_cycle(plugin, fixture, pod, None)
}

/// The cycle state, the PreFilter status, and the Filter status of each node if PreFilter succeeded.
type Attempt = (CycleState, Status, Vec<Status>);

fn attempt_in_cycle(
    plugin: &DynamicResources,
    fixture: &HandleFixture,
    pod: &PodInfo,
    pod_group_cycle: Option<u64>,
) -> Attempt {
    let mut state = CycleState::new();
    state.pod_group_cycle = pod_group_cycle;
    let (_, status) = plugin.pre_filter(&fixture.handle(), &mut state, pod, &[]);
    let nodes = if status.is_success() { filter_nodes(plugin, fixture, &state, pod) } else { Vec::new() };
    (state, status, nodes)
}

#[test]
fn group_members_share_an_allocation_reserved_in_the_same_cycle() {
    let plugin = plugin("");
    let fixture = cluster(&plugin, &claim("a", ""));
    let (pod, node) = (pod(&["a"]), "two".into());
    let in_cycle = |cycle| attempt_in_cycle(&plugin, &fixture, &pod, Some(cycle));
    let (mut first, ..) = in_cycle(7);
    assert!(plugin.reserve(&fixture.handle(), &mut first, &pod, &node).is_success());
    let (mut second, _, nodes) = in_cycle(7);
    assert_eq!(
        nodes,
        [Status::SUCCESS, Status::SUCCESS],
        "upstream does not check the node of shared devices"
    );
    assert!(plugin.reserve(&fixture.handle(), &mut second, &pod, &node).is_success());
    let in_progress = Status::unresolvable("resource claim default/a is in the process of being allocated");
    assert_eq!(in_cycle(8).1, in_progress);
    // The allocation stays in flight until the last member unreserves it.
    plugin.unreserve(&fixture.handle(), &mut first, &pod, &node);
    assert_eq!(in_cycle(8).1, in_progress);
    plugin.unreserve(&fixture.handle(), &mut second, &pod, &node);
    assert_eq!(in_cycle(8).2, [Status::SUCCESS, Status::SUCCESS]);
}

#[test]
fn a_pod_without_claims_has_nothing_to_deallocate_and_scores_0() {
    let (plugin, pod) = (plugin(""), pod(&[]));
    let fixture = cluster(&plugin, "");
    let (mut state, status, _) = attempt(&plugin, &fixture, &pod);
    assert_eq!(status.code(), Code::Skip);
    let handle = fixture.handle();
    let (_, status) = plugin.post_filter(&handle, &mut state, &pod, &NodeToStatus::new());
    assert_eq!(status, Status::unschedulable("no new claims to deallocate"));
    assert_eq!(plugin.score(&handle, &state, &pod, &fixture.snapshot.list()[0]), Ok(0));
    assert!(plugin.reserve(&handle, &mut state, &pod, &"one".into()).is_success());
    let (result, status) = plugin.pre_bind_pre_flight(&handle, &mut state, &pod, &"one".into());
    assert_eq!((result.allow_parallel, status.code()), (true, Code::Skip));
}

#[test]
fn post_filter_fails_if_pre_filter_did_not_run() {
    let (plugin, pod) = (plugin(""), pod(&["c"]));
    let fixture = cluster(&plugin, "");
    let (handle, mut state) = (fixture.handle(), CycleState::new());
    let (_, status) = plugin.post_filter(&handle, &mut state, &pod, &NodeToStatus::new());
    assert_eq!(status, Status::error("not found"));
    assert!(!plugin.may_write(&state));
}

#[test]
fn pre_enqueue_gates_pods_with_missing_or_invalid_claims() {
    let plugin = plugin("");
    let deleting = claim("deleting", "")
        .replace("uid: deleting", "uid: deleting, deletionTimestamp: '2026-01-01T00:00:00Z'");
    let fixture = cluster(&plugin, &(claim("existing", "") + &deleting));
    let run = |spec: &str, status: &str| {
        let pod = format!(
            "{{metadata: {{name: p, uid: p, namespace: default}}, spec: {{resourceClaims: [{spec}]}}, status: {{{status}}}}}"
        );
        plugin.pre_enqueue(&fixture.handle(), &pod_info(&pod).pod)
    };
    assert_eq!(run("{name: c, resourceClaimName: existing}", ""), Status::SUCCESS);
    assert_eq!(
        run("{name: c, resourceClaimName: missing}", ""),
        Status::unresolvable("could not find ResourceClaim \"default/missing\"")
    );
    assert_eq!(
        run("{name: c, resourceClaimName: deleting}", ""),
        Status::unresolvable("resourceclaim \"deleting\" is being deleted")
    );
    let template = "{name: c, resourceClaimTemplateName: t}";
    assert_eq!(run(template, ""), Status::unresolvable("pod \"default/p\": ResourceClaim not created yet"));
    assert_eq!(
        run(template, "resourceClaimStatuses: [{name: c, resourceClaimName: existing}]"),
        Status::unresolvable(
            "ResourceClaim default/existing was not created for Pod default/p (Pod is not owner)"
        )
    );
    assert_eq!(run(template, "resourceClaimStatuses: [{name: c}]"), Status::SUCCESS, "no claim is needed");
    assert_eq!(
        run("{name: c}", ""),
        Status::unresolvable(
            "pod \"default/p\", spec.resourceClaim \"c\": none of the supported fields are set"
        )
    );
}

#[test]
fn reserved_devices_are_unavailable_to_other_pods_until_unreserve() {
    let plugin = plugin("");
    let mut fixture = cluster(&plugin, &(claim("a", "") + &claim("b", "")));
    let (first, second) = (pod(&["a"]), pod(&["b"]));
    let before = fixture.handle().state(|devices: &DeviceState| devices.claims.allocated_state()).unwrap();
    let (mut state, _, nodes) = attempt(&plugin, &fixture, &first);
    assert_eq!(nodes, [Status::SUCCESS, Status::SUCCESS]);
    assert!(plugin.reserve(&fixture.handle(), &mut state, &first, &"one".into()).is_success());
    let (_, _, nodes) = attempt(&plugin, &fixture, &second);
    assert_eq!(nodes, [Status::unresolvable("cannot allocate all claims"), Status::SUCCESS]);
    let (_, status, _) = attempt(&plugin, &fixture, &first);
    let in_process = "resource claim default/a is in the process of being allocated";
    assert_eq!(status, Status::unresolvable(in_process));
    plugin.unreserve(&fixture.handle(), &mut state, &first, &"one".into());
    let (_, _, nodes) = attempt(&plugin, &fixture, &second);
    assert_eq!(nodes, [Status::SUCCESS, Status::SUCCESS]);
    let after = fixture.handle().state(|devices: &DeviceState| devices.claims.allocated_state()).unwrap();
    assert_eq!((after.by_claims, after.in_flight), (before.by_claims, before.in_flight));
    assert!(fixture.requests.get_mut().is_empty(), "there is no write to undo");
}

#[test]
fn allocated_claim_restricts_the_pod_to_its_nodes() {
    let plugin = plugin("");
    let fixture = cluster(&plugin, &(claim("a", &allocated_on("one")) + &claim("b", "")));
    let not_available = Status::unresolvable("resourceclaim not available on the node");
    let (_, _, nodes) = attempt(&plugin, &fixture, &pod(&["a"]));
    assert_eq!(nodes, [Status::SUCCESS, not_available]);
    let (_, _, nodes) = attempt(&plugin, &fixture, &pod(&["a", "b"]));
    let none = Status::unresolvable("cannot allocate all claims");
    assert_eq!(nodes, [none, Status::unresolvable("resourceclaim not available on the node")]);
}

#[test]
fn claim_with_an_unknown_class_is_unresolvable() {
    let plugin = plugin("");
    let fixture = cluster(&plugin, &claim("a", "").replace("deviceClassName: gpu", "deviceClassName: tpu"));
    let (_, status, _) = attempt(&plugin, &fixture, &pod(&["a"]));
    assert_eq!(status, Status::unresolvable("request r: device class tpu does not exist"));
}

#[test]
fn pre_bind_writes_finalizer_allocation_and_reservation() {
    let plugin = plugin("");
    let fixture = cluster(&plugin, &claim("a", ""));
    let (pod, node) = (pod(&["a"]), "two".into());
    let (mut state, _, _) = attempt(&plugin, &fixture, &pod);
    assert!(plugin.reserve(&fixture.handle(), &mut state, &pod, &node).is_success());
    let write = |state: &mut CycleState| {
        let progress = plugin.pre_bind(&fixture.handle(), state, &pod, &node, None);
        assert_eq!(progress, PreBindProgress::Pending { wake_at: None });
        match fixture.requests.borrow_mut().pop() {
            Some(HandleRequest::Write { write, .. }) => write,
            other => unreachable!("{other:?}"),
        }
    };
    let first = write(&mut state);
    assert_eq!((first.verb, &*first.object.metadata().finalizers[0]), (WriteVerb::Update, FINALIZER));
    let mut response = first.object.clone();
    response.metadata_mut().resource_version = "2".to_owned();
    state.put_write_result(plugin.name(), first, Ok(response));
    let second = write(&mut state);
    let Object::ResourceClaim(claim) = &second.object else { unreachable!() };
    assert_eq!(second.verb, WriteVerb::UpdateStatus);
    assert_eq!(claim.status.reserved_for[0].uid, Uid::from("p"));
    assert_eq!(claim.status.allocation.as_ref().unwrap().devices.results[0].pool.as_ref(), "two");
    let mut response = second.object.clone();
    response.metadata_mut().resource_version = "3".to_owned();
    state.put_write_result(plugin.name(), second, Ok(response));
    let progress = plugin.pre_bind(&fixture.handle(), &mut state, &pod, &node, None);
    assert_eq!(progress, PreBindProgress::Done(Status::SUCCESS));
    // The in-flight allocation is now assumed, and the queue is notified.
    let reported = fixture.requests.borrow_mut().pop();
    assert!(matches!(reported, Some(HandleRequest::NotifyQueue((Some(_), Some(_))))), "{reported:?}");
    let in_flight = fixture.handle().state(|devices: &DeviceState| devices.claims.in_flight().count());
    assert_eq!(in_flight, Some(0));
    let (_, _, nodes) = attempt(&plugin, &fixture, &pod);
    assert_eq!(nodes, [Status::unresolvable("resourceclaim not available on the node"), Status::SUCCESS]);
}

#[test]
fn claim_update_conflict_is_retried() {
    use crate::framework::api_write::{ApiFailure, ApiFailureReason};
    let plugin = plugin("");
    let mut fixture = cluster(&plugin, &claim("a", ""));
    let (pod, node) = (pod(&["a"]), "one".into());
    let (mut state, _, _) = attempt(&plugin, &fixture, &pod);
    assert!(plugin.reserve(&fixture.handle(), &mut state, &pod, &node).is_success());
    for attempt in 1..=5 {
        plugin.pre_bind(&fixture.handle(), &mut state, &pod, &node, None);
        let Some(HandleRequest::Write { write, .. }) = fixture.requests.get_mut().pop() else {
            unreachable!()
        };
        let failure = ApiFailure { reason: ApiFailureReason::Conflict, message: "changed".to_owned() };
        state.put_write_result(plugin.name(), write, Err(failure));
        let progress = plugin.pre_bind(&fixture.handle(), &mut state, &pod, &node, None);
        if attempt < 5 {
            assert!(matches!(progress, PreBindProgress::Pending { wake_at: Some(_) }), "{progress:?}");
            fixture.now = fixture.now.saturating_add(Duration::from_millis(10));
        } else {
            let error = "add finalizer to claim default/a: changed";
            assert_eq!(progress, PreBindProgress::Done(Status::error(error)));
        }
    }
    let in_flight = fixture.handle().state(|devices: &DeviceState| devices.claims.in_flight().count());
    assert_eq!(in_flight, Some(0), "a failed allocation is no longer in flight");
}

#[test]
fn deallocating_any_claim_requeues_pods_whose_claims_exist() {
    let plugin = plugin("");
    let fixture = cluster(&plugin, &(claim("a", "") + &claim("b", &allocated_on("one"))));
    let object = |name: &str, status: &str| -> Object {
        let metadata = format!("{{name: {name}, namespace: default, uid: {name}}}");
        parse::<ResourceClaim>(&format!("{{metadata: {metadata}, status: {{{status}}}}}")).into()
    };
    let hint = |pod: &PodInfo, old: Option<&Object>, new: &Object| {
        let events = plugin.events_to_register();
        let hint = events[1].queueing_hint_fn.clone().unwrap();
        hint(&fixture.handle(), &pod.pod, old, Some(new)).unwrap()
    };
    let (allocated, free) = (object("b", &allocated_on("one")), object("b", ""));
    assert_eq!(hint(&pod(&["a"]), Some(&allocated), &free), QueueingHint::Queue);
    assert_eq!(hint(&pod(&["missing"]), Some(&allocated), &free), QueueingHint::QueueSkip);
    assert_eq!(hint(&pod(&["a"]), Some(&free), &allocated), QueueingHint::QueueSkip, "another pod's claim");
    let referenced = object("a", "");
    assert_eq!(hint(&pod(&["a"]), None, &referenced), QueueingHint::Queue);
    assert_eq!(
        hint(&pod(&["a"]), Some(&referenced), &referenced),
        QueueingHint::QueueSkip,
        "the same status"
    );
    assert_eq!(
        hint(&pod(&["a"]), Some(&referenced), &object("a", &allocated_on("two"))),
        QueueingHint::Queue
    );
}

#[test]
fn pods_with_claims_cannot_be_signed() {
    let sign = |pod: &PodInfo| plugin("").sign_pod(&pod.pod);
    assert_eq!(sign(&pod(&[])), Ok(Vec::new()));
    let status = sign(&pod(&["c"])).unwrap_err();
    let text = "pods with dra resource claims are not signable";
    assert_eq!(status, Status::unschedulable(text));
}

#[test]
fn earlier_subrequests_score_higher() {
    let plugin = plugin("");
    let list = "firstAvailable: [{name: two, deviceClassName: gpu, allocationMode: ExactCount, count: 2}, {name: one, \
                deviceClassName: gpu, allocationMode: ExactCount, count: 1}]";
    let exactly = "exactly: {deviceClassName: gpu, allocationMode: ExactCount, count: 1}";
    let fixture = cluster(&plugin, &claim("a", "").replace(exactly, list));
    let pod = pod(&["a"]);
    let (state, _, _) = attempt(&plugin, &fixture, &pod);
    assert_eq!(plugin.score(&fixture.handle(), &state, &pod, &fixture.snapshot.list()[0]), Ok(7));
}

#[test]
fn evidence_lists_each_device_and_the_claims_using_it() {
    let plugin = plugin("");
    let mut fixture = cluster(&plugin, &(claim("a", "") + &claim("b", &allocated_on("one"))));
    let holders = |id: &DeviceId| {
        let is_first = id.to_string() == "gpu.example.com/one/d0";
        if is_first { vec![NamespacedName::new("default", "b")] } else { Vec::new() }
    };
    let explain = |fixture: &HandleFixture, node: usize| {
        let pod = pod(&["a"]);
        let (state, _, _) = attempt(&plugin, fixture, &pod);
        let node = &fixture.snapshot.list()[node];
        evidence::explain(&state, &pod.pod, node, holders).unwrap().unwrap()
    };
    let found = explain(&fixture, 0);
    let device = &found.claims[0].requests[0].devices[0];
    assert_eq!((device.id.to_string().as_str(), device.is_usable), ("gpu.example.com/one/d0", false));
    assert_eq!(device.holders, [NamespacedName::new("default", "b")]);
    assert!(explain(&fixture, 1).claims[0].requests[0].devices[0].is_usable);
    let selectors = "selectors: [{cel: {expression: 'device.driver == \"other\"'}}]";
    fixture.put(parse::<DeviceClass>(&format!("{{metadata: {{name: gpu}}, spec: {{{selectors}}}}}")));
    let found = explain(&fixture, 1);
    let selector = &found.claims[0].requests[0].devices[0].selectors[0];
    assert_eq!((selector.is_from_class, &selector.verdict), (true, &Ok(false)));
}

#[test]
fn extended_resource_claim_is_built_per_node() {
    let plugin = plugin("");
    let fixture = cluster(&plugin, "");
    let pod = pod_info(
        "{metadata: {name: p, uid: p, namespace: default}, spec: {initContainers: [{name: setup, resources: {requests: \
         {example.com/gpu: 1}}}], containers: [{name: main, resources: {requests: {cpu: 1, example.com/gpu: 1}}}]}}",
    );
    let (state, _, nodes) = attempt(&plugin, &fixture, &pod);
    assert_eq!(nodes, [Status::SUCCESS, Status::SUCCESS]);
    let found = state::read(&state).unwrap().nodes.get("one").unwrap();
    // The init container reuses the device of the regular container.
    let mappings: Vec<(&str, &str)> =
        found.mappings.iter().map(|mapping| (&*mapping.container_name, &*mapping.request_name)).collect();
    assert_eq!(mappings, [("main", "container-1-request-1"), ("setup", "container-1-request-1")]);
    let off = self::plugin("DRAExtendedResource=false");
    let fixture = cluster(&off, "");
    let (_, status, _) = attempt(&off, &fixture, &pod);
    assert_eq!(status.code(), Code::Skip);
}

/// Returns a claim that is reserved for the pod, with one device for each of `true_conditions`. A device is
/// ready with the condition `Ready`, fails with `Broken`, and is pending with any other.
fn claim_with_conditions(name: &str, true_conditions: &[&str]) -> String {
    let (mut results, mut reports) = (String::new(), String::new());
    for (index, condition) in true_conditions.iter().enumerate() {
        let device = format!("driver: gpu.example.com, pool: {name}, device: d{index}");
        results += &format!(
            "{{request: r, {device}, bindingConditions: [Ready], bindingFailureConditions: [Broken]}}, "
        );
        reports +=
            &format!("{{{device}, conditions: [{{type: {condition}, status: 'True', reason: D{index}}}]}}, ");
    }
    let status = format!(
        "allocation: {{allocationTimestamp: '2026-01-01T00:00:00Z', devices: {{results: [{results}]}}}}, \
         devices: [{reports}], reservedFor: [{{resource: pods, name: p, uid: p}}]"
    );
    claim(name, &status)
}

#[test]
fn the_first_device_that_is_not_ready_determines_the_result_of_pre_bind() {
    let plugin = plugin("");
    let pod = pod(&["a", "b"]);
    let pre_bind = |a: &[&str], b: &[&str]| {
        let fixture = cluster(&plugin, &(claim_with_conditions("a", a) + &claim_with_conditions("b", b)));
        let (mut state, ..) = attempt(&plugin, &fixture, &pod);
        match plugin.pre_bind(&fixture.handle(), &mut state, &pod, &"one".into(), None) {
            PreBindProgress::Done(status) => Some(status),
            PreBindProgress::Pending { .. } => None,
        }
    };
    assert_eq!(pre_bind(&["Ready", "Ready"], &["Ready"]), Some(Status::SUCCESS));
    assert_eq!(pre_bind(&["Ready", "Ready"], &["Attaching"]), None);
    assert_eq!(pre_bind(&["Attaching", "Broken"], &["Ready"]), None);
    assert_eq!(pre_bind(&["Ready", "Attaching"], &["Broken"]), None);
    let failed = Status::error("device binding failed: claim=b, reason=D1, message=\"\"");
    assert_eq!(pre_bind(&["Ready"], &["Ready", "Broken", "Broken"]), Some(failed));
}

#[test]
fn a_pending_claim_is_unavailable_after_the_binding_timeout() {
    let (plugin, pod) = (plugin(""), pod(&["a"]));
    let mut fixture = cluster(&plugin, &claim_with_conditions("a", &["Ready", "Attaching"]));
    fixture.now = fixture.now.saturating_add(Duration::from_secs(600));
    let (mut state, _, nodes) = attempt(&plugin, &fixture, &pod);
    assert_eq!(nodes, [Status::SUCCESS, Status::SUCCESS]);
    fixture.now = fixture.now.saturating_add(Duration::from_secs(1));
    let (_, _, nodes) = attempt(&plugin, &fixture, &pod);
    assert_eq!(nodes, vec![Status::unresolvable("resourceclaim not available on the node"); 2]);
    let progress = plugin.pre_bind(&fixture.handle(), &mut state, &pod, &"one".into(), None);
    assert_eq!(progress, PreBindProgress::Done(Status::error("device binding timeout: claim=a")));
}

#[test]
fn an_extended_resource_without_a_class_must_be_listed_by_the_node() {
    let plugin = plugin("");
    let mut fixture = cluster(&plugin, "");
    let listed = "{metadata: {name: one}, status: {allocatable: {example.com/fpga: 0}}}";
    fixture.snapshot = self::fixture(&[listed, "{metadata: {name: two}}"], &[]).snapshot;
    let pod = pod_info(
        "{metadata: {name: p, uid: p, namespace: default}, spec: {containers: [{name: main, resources: {requests: \
         {example.com/gpu: 1, example.com/fpga: 1}}}]}}",
    );
    let (_, _, nodes) = attempt(&plugin, &fixture, &pod);
    assert_eq!(nodes, [Status::SUCCESS, Status::unresolvable("cannot fit resource")]);
}

#[test]
fn an_extended_resource_claim_from_an_earlier_attempt_rejects_every_node() {
    let plugin = plugin("");
    let owned = "uid: earlier, annotations: {resource.kubernetes.io/extended-resource-claim: 'true'}, \
                 ownerReferences: [{apiVersion: v1, kind: Pod, name: p, uid: p, controller: true}]";
    let fixture = cluster(&plugin, &claim("earlier", "").replace("uid: earlier", owned));
    let pod = pod_info(
        "{metadata: {name: p, uid: p, namespace: default}, spec: {containers: [{name: main, resources: {requests: \
         {example.com/gpu: 1}}}]}}",
    );
    let (_, _, nodes) = attempt(&plugin, &fixture, &pod);
    assert_eq!(nodes, vec![Status::unresolvable("cannot schedule extended resource claim"); 2]);
}

/// Returns a random change to the devices of [`cluster`]: of a slice, a class, or the allocation of a claim.
fn random_change(rng: &mut Rng, number: usize) -> String {
    let pool = ["one", "two", "shared"][rng.below(3)];
    let head = "apiVersion: resource.k8s.io/v1";
    match rng.below(12) {
        0 => {
            let nodes =
                if pool == "shared" { "allNodes: true".to_owned() } else { format!("nodeName: {pool}") };
            let devices = ["", "{name: d0}", "{name: d0}, {name: d1}"][rng.below(3)];
            format!(
                "{{{head}, kind: ResourceSlice, metadata: {{name: {pool}}}, spec: {{driver: gpu.example.com, {nodes}, \
                 pool: {{name: {pool}, generation: 1, resourceSliceCount: 1}}, devices: [{devices}]}}}}"
            )
        }
        1 => format!(
            "{{{head}, kind: DeviceClass, metadata: {{name: gpu}}, spec: {{selectors: [{{cel: {{expression: '{}'}}}}]}}}}",
            rng.below(4) > 0
        ),
        _ => {
            let device = rng.below(2);
            let result = format!("{{request: r, driver: gpu.example.com, pool: {pool}, device: d{device}}}");
            let allocation = format!("allocation: {{devices: {{results: [{result}]}}}}");
            let status = if rng.below(2) == 0 { &allocation } else { "" };
            claim(&format!("{pool}-{device}"), status).replace("'1'", &format!("'{number}'"))
        }
    }
}

#[test]
fn remembered_verdicts_follow_every_change_to_the_devices() {
    let plugin = plugin("");
    let claims = claim("single", "") + &claim("pair", "").replace("count: 1", "count: 2");
    let mut fixture = cluster(&plugin, &claims);
    let mut rng = Rng::new(1);

    let mut seen = std::collections::BTreeSet::new();
    for number in 2..600 {
        objects(&random_change(&mut rng, number)).into_iter().for_each(|object| fixture.put(object));
        let pod = pod(&[["single", "pair"][rng.below(2)]]);

        // This compares the statuses of both forms of Filter.
        let (per_node, _, statuses) = attempt(&plugin, &fixture, &pod);
        seen.insert(statuses.iter().map(Status::is_success).collect::<Vec<_>>());

        let mut batched = CycleState::new();
        plugin.pre_filter(&fixture.handle(), &mut batched, &pod, &[]);
        let (mut passed, mut rejections) = (NodeSet::all(2), Rejections::default());
        let mut batch =
            FilterBatch::new(plugin.name(), fixture.snapshot.list(), &mut passed, &mut rejections);
        plugin.filter_nodes(&fixture.handle(), &batched, &pod, &mut batch);

        for node in ["one", "two"] {
            let results = |state| state::read(state).unwrap().nodes.get(node).map(|it| it.results.clone());
            assert_eq!(results(&batched), results(&per_node), "change {number}, node {node}");
        }
    }
    assert_eq!(seen.len(), 4, "each node both passes and fails");
}
