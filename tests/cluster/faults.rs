//! Tests that no pod is lost or bound twice despite throttling, broken connections, expired watches and
//! competing schedulers.

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::harness::{ControlPlane, Live, Options, is_version_probe};
use super::proxy::{Fault, Proxy, binding, binding_to};
use super::serve_process::ServeProcess;
use crate::support::wait::wait_for;

/// A cluster, a fault-injecting proxy in front of it, and a scheduler named `ours`.
struct FaultFixture {
    cluster: ControlPlane,
    proxy: Proxy,
    live: Option<Live>,
    _config: tempfile::NamedTempFile,
}

impl FaultFixture {
    fn new(nodes: &[&str]) -> Self {
        let cluster = ControlPlane::start(Options::default());
        for node in nodes {
            cluster.create_node(node, "z0");
        }
        let proxy = Proxy::start(&cluster);
        let config = tempfile::NamedTempFile::new().unwrap();
        let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
                    leaderElection: {leaderElect: false}\nprofiles:\n- schedulerName: ours\n";
        std::fs::write(config.path(), text).unwrap();
        Self { cluster, proxy, live: None, _config: config }
    }

    fn start(&mut self) {
        let path: &Path = self._config.path();
        let arguments = ["--operate", "--config", path.to_str().unwrap()];
        self.live = Some(Live::start(self.proxy.kubeconfig(), &arguments));
    }

    fn pod(&self, name: &str, cpu: &str) {
        self.cluster.create_pod(name, "ours", cpu);
    }

    fn node_of(&self, name: &str) -> Option<String> {
        Some(self.cluster.pod(name)?["spec"]["nodeName"].as_str()?.to_owned())
    }

    #[track_caller]
    fn wait_bound(&self, name: &str) {
        wait_for(&format!("{name} is bound"), || self.node_of(name).is_some());
    }

    /// Waits until the proxy has recorded a successful bind, which can be later than the pod is seen as bound.
    fn wait_for_successful_bind(&self, name: &str) {
        self.wait_bound(name);
        wait_for(&format!("the bind of {name} is recorded"), || self.binds(name).0 > 0);
    }

    /// Returns the number of successful binding requests for the pod and the total, including those that the
    /// proxy handled itself.
    fn binds(&self, name: &str) -> (usize, usize) {
        let all = self.proxy.exchanges("POST", &binding(name));
        (all.iter().filter(|exchange| exchange.status == 201).count(), all.len())
    }

    fn events(&self, name: &str, reason: &str) -> usize {
        let events = self.cluster.list("events.k8s.io/v1", "Event", "events", Some("default"));
        events.iter().filter(|event| event["regarding"]["name"] == name && event["reason"] == reason).count()
    }

    /// Schedules a sentinel pod whose first binding fails. When its retry has succeeded, every pod that entered backoff
    /// earlier has been retried too.
    #[track_caller]
    fn wait_for_earlier_retries(&self) {
        self.proxy.fault("POST", &[&binding("sentinel")], Fault::Respond(500, None), 1);
        self.pod("sentinel", "10m");
        self.wait_bound("sentinel");
    }

    fn end(mut self) {
        assert_eq!(self.live.take().unwrap().end(), Some(0));
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn streaming_list_that_does_not_complete_falls_back_to_list() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.pod("before", "10m");
    // The message of Kubernetes v1.34 on etcd v3.4.
    let disabled = "a watch stream was requested by the client but the required storage feature \
                    RequestWatchProgress is disabled";
    let faults = [
        ("/api/v1/nodes?", Fault::StreamError(500, disabled)),
        ("/api/v1/pods?", Fault::EmptyStream),
        ("/api/v1/namespaces?", Fault::SilentStream),
        ("/api/v1/services?", Fault::Respond(500, None)),
        ("/api/v1/persistentvolumes?", Fault::Broken),
    ];
    for (path, fault) in &faults {
        fixture.proxy.fault("GET", &[path, "sendInitialEvents=true"], fault.clone(), usize::MAX);
    }
    fixture.start();
    fixture.wait_bound("before");
    // The watch continues from the list.
    fixture.pod("after", "10m");
    fixture.wait_bound("after");
    let streams_and_lists = |path: &str| {
        let mut requests = fixture.proxy.exchanges("GET", path);
        requests.retain(|request| !is_version_probe(&request.path));
        let count = |part: &str| requests.iter().filter(|request| request.path.contains(part)).count();
        (count("sendInitialEvents=true"), requests.len() - count("watch=true"))
    };
    // A closed stream or connection is tried again, once a second for three seconds.
    let counts = faults.map(|(path, _)| streams_and_lists(path));
    assert!(matches!(counts, [(1, 1), (1..=3, 1), (1, 1), (1, 1), (1..=3, 1)]), "{counts:?}");
    assert_eq!(streams_and_lists("/csinodes?"), (1, 0), "other kinds are still streamed");
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn throttled_request_is_retried_after_retry_after() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.start();
    for (name, fault) in [
        ("many", Fault::Respond(429, Some(1))),
        ("down", Fault::Respond(503, Some(1))),
        ("slow", Fault::Respond(504, Some(1))),
    ] {
        fixture.proxy.fault("POST", &[&binding(name)], fault, 2);
        // Real time: Retry-After must be honored. A slow machine cannot fail a lower bound.
        let start = Instant::now();
        fixture.pod(name, "10m");
        fixture.wait_for_successful_bind(name);
        assert!(start.elapsed() >= Duration::from_secs(2), "{name}: two Retry-After delays of one second");
        assert_eq!(fixture.binds(name), (1, 3), "{name}");
        assert_eq!(fixture.events(name, "FailedScheduling"), 0, "{name}: the attempt has not failed");
    }
    // client-go gives up after ten retries. The attempt then fails, and the next attempt binds the pod.
    fixture.proxy.fault("POST", &[&binding("never")], Fault::Respond(429, Some(0)), 11);
    fixture.pod("never", "10m");
    fixture.wait_for_successful_bind("never");
    assert_eq!(fixture.binds("never"), (1, 12));
    wait_for("the failure is reported", || fixture.events("never", "FailedScheduling") == 1);
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn failed_binding_removes_only_the_reservation_of_its_own_pod() {
    let mut fixture = FaultFixture::new(&["n0"]);
    let pool = json!({"name": "n0", "generation": 1, "resourceSliceCount": 1});
    let slice =
        json!({"driver": "gpu.example.com", "nodeName": "n0", "pool": pool, "devices": [{"name": "d0"}]});
    let claim = json!({"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "gpu"}}]}});
    for (plural, kind, metadata, spec) in [
        ("resourceslices", "ResourceSlice", json!({"name": "n0"}), slice),
        ("deviceclasses", "DeviceClass", json!({"name": "gpu"}), json!({})),
        ("resourceclaims", "ResourceClaim", json!({"name": "gpu", "namespace": "default"}), claim),
    ] {
        let object =
            json!({"apiVersion": "resource.k8s.io/v1", "kind": kind, "metadata": metadata, "spec": spec});
        fixture.cluster.create(plural, object);
    }
    fixture.start();
    let create_consumer = |name: &str| {
        let pod = json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"},
            "spec": {
                "schedulerName": "ours", "containers": [{"name": "c", "image": "x"}],
                "resourceClaims": [{"name": "r", "resourceClaimName": "gpu"}],
            },
        });
        fixture.cluster.create("pods", pod);
    };
    create_consumer("bound");
    fixture.wait_bound("bound");
    fixture.proxy.fault("POST", &[&binding("failing")], Fault::Respond(500, None), usize::MAX);
    create_consumer("failing");
    wait_for("Unreserve has patched the claim", || {
        fixture.proxy.exchanges("PATCH", "/resourceclaims/gpu/status").iter().any(|it| it.status == 200)
    });
    wait_for("only the bound pod is a consumer", || {
        let claims =
            fixture.cluster.list("resource.k8s.io/v1", "ResourceClaim", "resourceclaims", Some("default"));
        claims[0]["status"]["reservedFor"]
            .as_array()
            .is_some_and(|all| all.len() == 1 && all[0]["name"] == "bound")
    });
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn failed_binding_is_retried_and_pod_is_bound_once() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.start();
    for (name, fault, binds) in [
        ("conflict", Fault::Respond(409, None), (1, 2)),
        ("internal", Fault::Respond(500, None), (1, 2)),
        ("unavailable", Fault::Respond(503, None), (1, 2)),
        ("broken", Fault::Broken, (1, 2)),
        // The binding succeeds but the response is lost. The watch is authoritative, so no second binding is
        // sent.
        ("unheard", Fault::ResponseLost, (0, 1)),
    ] {
        fixture.proxy.fault("POST", &[&binding(name)], fault, 1);
        fixture.pod(name, "10m");
        fixture.wait_bound(name);
        if binds.1 == 2 {
            wait_for(name, || fixture.binds(name) == binds);
            wait_for(name, || fixture.events(name, "FailedScheduling") == 1);
        } else {
            wait_for(name, || fixture.binds(name).1 > 0);
            fixture.wait_for_earlier_retries();
            assert_eq!(fixture.binds(name), binds, "{name}");
        }
    }
    // The PodScheduled condition is eventually written despite repeated errors.
    for (name, fault) in [
        ("patch-conflict", Fault::Respond(409, None)),
        ("patch-internal", Fault::Respond(500, None)),
        ("patch-busy", Fault::Respond(429, Some(1))),
    ] {
        fixture.proxy.fault("PATCH", &[&format!("/pods/{name}/status")], fault, 3);
        fixture.pod(name, "64");
        wait_for("the pod has a condition with the reason", || {
            let pod = fixture.cluster.pod(name).unwrap();
            pod["status"]["conditions"][0]["reason"] == "Unschedulable"
        });
        // The proxy records a request when it has the response, which can be later than the write is visible.
        let patches = || fixture.proxy.exchanges("PATCH", &format!("/pods/{name}/status"));
        wait_for("the patch is recorded", || patches().iter().any(|exchange| exchange.status == 200));
        assert_eq!(patches().len(), 4, "{name}");
    }
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn watch_relists_after_410_and_applies_missed_changes() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.start();
    fixture.pod("first", "3");
    fixture.wait_bound("first");
    wait_for("the bind is answered", || fixture.binds("first").0 == 1);
    // While the watch is down, the first pod is deleted and a new pod needs its capacity.
    fixture.proxy.fault("GET", &["/api/v1/pods", "watch=true"], Fault::Broken, 2);
    fixture.proxy.fault("GET", &["/api/v1/pods", "watch=true"], Fault::Gone, 1);
    fixture.proxy.cut();
    fixture.cluster.delete_pod("first");
    fixture.pod("second", "3");
    fixture.wait_for_successful_bind("second");
    let gone = fixture
        .proxy
        .exchanges("GET", "/api/v1/pods")
        .iter()
        .filter(|exchange| exchange.status == 410)
        .count();
    assert_eq!(gone, 1, "the watch received 410");
    assert_eq!(fixture.binds("second").0, 1);
    assert_eq!(fixture.binds("first"), (1, 1), "a deleted pod is not bound");
    fixture.end();
}

/// Capacity becomes free while the Unschedulable status patch of a pod is in flight. The patch must not be
/// applied after the binding.
#[test]
#[ignore = "needs a real control plane, built with Go"]
fn status_patch_is_never_applied_after_binding() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.proxy.fault("PATCH", &["/pods/second/status"], Fault::Held, 1);
    fixture.start();
    fixture.pod("first", "3");
    fixture.wait_bound("first");
    wait_for("the bind is answered", || fixture.binds("first").0 == 1);
    fixture.pod("second", "3");
    let is_status_patched = || !fixture.proxy.exchanges("PATCH", "/pods/second/status").is_empty();
    wait_for("there is no room", || fixture.events("second", "FailedScheduling") > 0);
    fixture.proxy.wait_until_held();
    assert!(!is_status_patched(), "the status patch is delayed");
    fixture.cluster.delete_pod("first");
    fixture.wait_for_earlier_retries();
    assert_eq!(fixture.binds("second"), (0, 0), "the binding waits for the status patch");
    fixture.proxy.release();
    fixture.wait_for_successful_bind("second");
    wait_for("the status is patched", is_status_patched);
    let status = fixture.cluster.pod("second").unwrap()["status"].clone();
    let conditions = status["conditions"].as_array().unwrap();
    let scheduled = conditions.iter().find(|condition| condition["type"] == "PodScheduled").unwrap();
    assert_eq!(scheduled["status"], "True", "{status}");
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn slow_watch_does_not_overcommit_node() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.proxy.fault("GET", &["/api/v1/pods", "watch=true"], Fault::Slow(Duration::from_millis(400)), 100);
    fixture.start();
    let names: Vec<String> = (0..8).map(|i| format!("p{i}")).collect();
    for name in &names {
        fixture.pod(name, "1");
    }
    let bound = || names.iter().filter(|name| fixture.node_of(name).is_some()).count();
    wait_for("the node is full", || bound() == 4);
    // The slow watch delivers the sentinel after all eight pods and the four bindings.
    fixture.pod("sentinel", "64");
    wait_for("the sentinel is rejected", || fixture.events("sentinel", "FailedScheduling") > 0);
    assert_eq!(bound(), 4, "the node has four CPUs");
    for name in &names {
        assert!(fixture.binds(name).0 <= 1, "{name}");
        if fixture.node_of(name).is_some() {
            fixture.cluster.delete_pod(name);
        }
    }
    wait_for("the others follow", || bound() == 4);
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pod_deleted_during_binding_frees_capacity_for_next_pod() {
    let mut fixture = FaultFixture::new(&["n0"]);
    fixture.start();
    fixture.proxy.fault("POST", &[&binding("doomed")], Fault::Held, 1);
    fixture.pod("doomed", "3");
    fixture.proxy.wait_until_held();
    fixture.cluster.delete_pod("doomed");
    fixture.pod("next", "3");
    fixture.proxy.release();
    fixture.wait_for_successful_bind("next");
    wait_for("the bind is answered", || fixture.binds("doomed").1 == 1);
    assert_eq!(fixture.binds("doomed"), (0, 1));
    assert_eq!(fixture.proxy.exchanges("POST", &binding("doomed"))[0].status, 404);
    assert_eq!(fixture.binds("next").0, 1);
    fixture.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn scheduling_pauses_while_too_many_writes_are_pending_and_then_resumes() {
    // docs/reference/live.md has these limits.
    const PENDING_MAX: usize = 1_024;
    const IN_FLIGHT_MAX: usize = 64;
    const N_PODS: usize = PENDING_MAX + 400;
    let FaultFixture { cluster, proxy, .. } = &FaultFixture::new(&["n0"]);
    // No pod fits, so each cycle writes a condition.
    let container = json!({"name": "c", "image": "x", "resources": {"requests": {"cpu": "100"}}});
    let spec = json!({"schedulerName": "ours", "containers": [container]});
    let pod = |i| json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": format!("p-{i}"), "namespace": "default"}, "spec": spec});
    cluster.create_all("pods", (0..N_PODS).map(pod));
    proxy.fault("PATCH", &["/pods/"], Fault::Held, IN_FLIGHT_MAX);
    let flags = ["--leader-elect=false", "--authorization-always-allow-paths=/*"];
    let served = ServeProcess::start_as(cluster, proxy.kubeconfig(), &flags);
    let n_in = |queue: &str| {
        let (_, metrics) = served.get(cluster, "", "/metrics").unwrap();
        let name = format!("scheduler_pending_pods{{queue=\"{queue}\"}} ");
        metrics.lines().find_map(|line| line.strip_prefix(&name)?.parse().ok()).unwrap_or(0_usize)
    };
    wait_for("the limit is reached", || n_in("unschedulable") >= PENDING_MAX);
    let (n_rejected, n_pods) = (n_in("unschedulable"), N_PODS + 1);
    cluster.create_pod("sentinel", "ours", "100");
    wait_for("the sentinel is queued", || n_in("active") + n_in("unschedulable") == n_pods);
    assert!(n_rejected < N_PODS && n_in("unschedulable") == n_rejected, "{n_rejected} pods were rejected");

    wait_for("every pod has its condition", || {
        proxy.release();
        proxy.exchanges("PATCH", "/pods/").iter().filter(|it| it.status == 200).count() >= n_pods
    });
    assert!(cluster.pods().iter().all(|pod| pod["status"]["conditions"][0]["reason"] == "Unschedulable"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pod_bound_first_by_another_scheduler_stays_on_its_node() {
    let fixture = FaultFixture::new(&["n0", "n1"]);
    // `live` would disarm.
    let mut served = ServeProcess::start_as(&fixture.cluster, fixture.proxy.kubeconfig(), &[]);
    fixture.proxy.fault("POST", &[&binding("wanted")], Fault::Held, 1);
    // The pod fits only on n0.
    fixture.cluster.create_pod_with(
        "wanted",
        "ours",
        "3",
        json!({"nodeSelector": {"kubernetes.io/hostname": "n0"}}),
    );
    fixture.proxy.wait_until_held();
    let path = "/api/v1/namespaces/default/pods/wanted/binding";
    fixture.cluster.send("POST", path, "application/json", &binding_to("wanted", "n1")).unwrap();
    fixture.proxy.release();
    wait_for("our binding gets a response", || fixture.binds("wanted").1 == 1);
    fixture.wait_for_earlier_retries();
    assert_eq!(fixture.proxy.exchanges("POST", &binding("wanted"))[0].status, 409);
    assert_eq!(fixture.binds("wanted"), (0, 1), "the binding is not retried");
    assert_eq!(fixture.node_of("wanted").as_deref(), Some("n1"));
    // The pod is accounted to its actual node, not to the assumed one.
    fixture.pod("next", "3");
    fixture.wait_bound("next");
    assert_eq!(fixture.node_of("next").as_deref(), Some("n0"));
    assert_eq!(served.end(), Some(0));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pods_are_bound_exactly_once_across_api_server_restart() {
    let names: Vec<String> = (0..3).map(|i| format!("n{i}")).collect();
    let nodes: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut fixture = FaultFixture::new(&nodes);
    // The requests take several seconds, so the restart happens in the middle of them.
    for i in 0..120 {
        fixture.pod(&format!("p{i}"), "10m");
    }
    fixture.start();
    wait_for("some are bound", || !fixture.proxy.exchanges("POST", "/binding").is_empty());
    fixture.cluster.restart(Options::default());
    let bound = |pods: &[Value]| pods.iter().filter(|pod| pod["spec"].get("nodeName").is_some()).count();
    wait_for("all are bound", || bound(&fixture.cluster.pods()) == 120);
    for i in 0..120 {
        assert!(fixture.binds(&format!("p{i}")).0 <= 1, "p{i} was bound twice");
    }
    // No capacity has leaked: a large pod still fits in what remains.
    fixture.pod("large", "3");
    fixture.wait_bound("large");
    fixture.end();
}
