//! Sessions that only observe, beside a sandbox API in which the test acts as the cluster's scheduler.

use std::io::Read as _;

use serde_json::{Value, json};

use schedscope_cluster::connect::{self, Connection};
use schedscope_cluster::heartbeat::Heartbeat;
use schedscope_cluster::login::Login;
use schedscope_cluster::read_only::ReadOnlyClient;
use schedscope_cluster::write_gate::WriteGate;
use schedscope_recording::RecordingReader;

use super::client::Version;
use super::process::{PODS, Sandbox, Scheduler};
use crate::support::process::Command;
use crate::support::pty::PtyCommand;
use crate::support::wait::{Runtime, wait_for, wait_for_with};

const RULE: &str = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles:\n\
                    - plugins: {multiPoint: {enabled: [{name: Shared}]}}\n  \
                    pluginConfig: [{name: Shared, args: {kind: CELRule, filter: 'true'}}]\n";

fn start(flags: &[&str]) -> Scheduler {
    Scheduler::start_with(1024, &[&["--authorization-always-allow-paths=/metrics,/readyz"], flags].concat())
}

pub fn get(served: &Scheduler, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    let mut response = String::new();
    served.client.tls(Version::Http1, request.as_bytes()).read_to_string(&mut response).unwrap();
    response
}

/// Scrapes until the metrics satisfy `holds`, and returns them.
#[track_caller]
fn metrics_when(served: &Scheduler, what: &str, holds: impl Fn(&str) -> bool) -> String {
    let mut metrics = String::new();
    let scrape = || {
        metrics = get(served, "/metrics");
        holds(&metrics)
    };
    wait_for_with(what, scrape, || get(served, "/metrics") + &served.log());
    metrics
}

#[track_caller]
fn metrics_with(served: &Scheduler, sample: &str) -> String {
    metrics_when(served, sample, |metrics| metrics.lines().any(|line| line == sample))
}

fn pod(name: &str, cpu: &str) -> Value {
    let container = json!({"name": "app", "image": "app:1", "resources": {"requests": {"cpu": cpu}}});
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [container]}})
}

fn binding(pod: &str) -> Value {
    let target = json!({"kind": "Node", "name": "node-1"});
    json!({"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod}, "target": target})
}

fn bind(sandbox: &Sandbox, pod: &str) {
    sandbox.create(&format!("{PODS}/{pod}/binding"), &binding(pod));
}

async fn client_of(sandbox: &Sandbox) -> kube::Client {
    let connection = Connection { kubeconfig: Some(sandbox.kubeconfig()), ..Connection::default() };
    let (config, _) = connect::configure(&connection).unwrap();
    connect::client(config, &Login::default()).await.unwrap()
}

fn json_request(method: &str, path: &str, body: &Value) -> http::Request<Vec<u8>> {
    let gate = WriteGate::new(None, Heartbeat::default());
    gate.set_armed(true);

    let builder = http::Request::builder().method(method).uri(path).extension(gate.pass());
    builder.header("content-type", "application/json").body(body.to_string().into_bytes()).unwrap()
}

#[test]
fn read_only_client_sends_no_write_although_its_credentials_allow_it() {
    let sandbox = Sandbox::start(1024);
    sandbox.create_pod("old");
    let request = |method: &str, path: &str| json_request(method, path, &pod("new", "1"));
    Runtime::new().unwrap().block_on(async {
        let unrestricted = client_of(&sandbox).await;
        let restricted = ReadOnlyClient::new(unrestricted.clone());
        let (client, old) = (restricted.as_client(), format!("{PODS}/old"));
        let mut exec = request("GET", &format!("{old}/exec"));
        exec.headers_mut().insert("upgrade", "websocket".parse().unwrap());
        let changes = ["PUT", "PATCH", "DELETE"].map(|method| request(method, &old));
        for write in changes.into_iter().chain([request("POST", PODS), exec]) {
            let error = client.request_text(write).await.unwrap_err().to_string();
            assert!(error.contains("is not sent: the client is read-only"), "{error}");
        }
        let pods: Value = client.request(http::Request::get(PODS).body(Vec::new()).unwrap()).await.unwrap();
        assert_eq!(pods["items"].as_array().unwrap().len(), 1, "{pods}");
        assert_eq!(pods["items"][0]["metadata"]["name"], "old");
        unrestricted.request_text(request("POST", PODS)).await.unwrap();
    });
}

#[test]
fn observer_reports_pending_pods_by_cause_and_agreement_but_no_cycles() {
    let observer = start(&["--observe"]);
    wait_for("the observer is ready", || get(&observer, "/readyz").starts_with("HTTP/1.1 200"));
    let metrics = metrics_with(&observer, "schedscope_view_partial 0");
    for agreement in ["same", "tie", "timing", "sampling", "untried", "different"] {
        assert!(metrics.contains(&format!("schedscope_decisions_total{{agreement=\"{agreement}\"}} 0\n")));
    }
    for (name, cpu) in [("huge-1", "64"), ("huge-2", "64"), ("small", "1")] {
        observer.sandbox.create(PODS, &pod(name, cpu));
    }
    // The pod that is predicted to fit is still Pending, because the observer binds nothing.
    let metrics = metrics_with(&observer, r#"schedscope_pending_pods{cause="fits",namespace="default"} 1"#);
    assert!(
        metrics.contains(r#"schedscope_pending_pods{cause="too-large",namespace="default"} 2"#),
        "{metrics}"
    );
    assert!(metrics.contains(r#"_oldest_age_seconds{cause="too-large",namespace="default"} "#), "{metrics}");
    assert!(!metrics.contains("\nscheduler_"), "{metrics}");

    bind(&observer.sandbox, "small");
    bind(&observer.sandbox, "huge-1");
    metrics_with(&observer, r#"schedscope_decisions_total{agreement="same"} 1"#);
    metrics_with(&observer, r#"schedscope_decisions_total{agreement="different"} 1"#);
    metrics_when(&observer, "the series without pods is gone", |it| !it.contains("cause=\"fits\""));
    wait_for("the difference is logged", || observer.log().contains("prediction=\"unschedulable\""));
    assert_eq!(observer.process.terminate().code(), Some(0));
}

#[test]
fn observer_reports_a_pod_that_has_a_node_and_cannot_start() {
    let observer = start(&["--observe"]);
    wait_for("the observer is ready", || get(&observer, "/readyz").starts_with("HTTP/1.1 200"));

    let mut stranded = pod("stranded", "1");
    stranded["spec"]["nodeName"] = json!("node-1");
    observer.sandbox.create(PODS, &stranded);
    stranded["status"] = json!({"phase": "Pending"});
    observer.sandbox.update(&format!("{PODS}/stranded/status"), &stranded);

    metrics_with(&observer, r#"schedscope_pending_pods{cause="not-started",namespace="default"} 1"#);
}

#[test]
#[ignore = "slow"]
fn namespaces_beyond_the_limit_are_combined_and_the_largest_keeps_its_name() {
    let scheduler = start(&["--disabled-metrics=schedscope_pending_pod_oldest_age_seconds"]);
    let namespaces = (0..102).map(|i| format!("n{i:03}"));
    for name in namespaces {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
        scheduler.sandbox.create("/api/v1/namespaces", &namespace);
        scheduler.sandbox.create(&format!("/api/v1/namespaces/{name}/pods"), &pod("first", "64"));
    }
    scheduler.sandbox.create("/api/v1/namespaces/n101/pods", &pod("second", "64"));
    let metrics =
        metrics_with(&scheduler, r#"schedscope_pending_pods{cause="too-large",namespace="n101"} 2"#);
    assert!(
        metrics.contains(r#"schedscope_pending_pods{cause="too-large",namespace="_other"} 2"#),
        "{metrics}"
    );
    assert_eq!(metrics.matches("\nschedscope_pending_pods{").count(), 101);
    assert!(!metrics.contains("oldest_age") && !metrics.contains("schedscope_decisions_total"), "{metrics}");
}

#[test]
fn download_from_an_observer_is_logged_and_marked_as_observed() {
    let observer = start(&["--observe"]);
    let mut save = Command::schedscope();
    save.args(["recording", "save", "--since", "5m", "-o", "-", "--socket"]).arg(observer.console_socket());
    let recording = save.output().unwrap().stdout;
    assert!(RecordingReader::new(recording.as_slice()).unwrap().header().observed);
    let find = || observer.log().lines().find(|line| line.contains("Sent a recording")).map(str::to_owned);
    wait_for("the download is logged", || find().is_some());
    let line = find().unwrap();
    let uid = rustix::process::getuid().as_raw();
    for part in [&format!("user=\"uid {uid}\" address=\"pid "), "since=\"5m0s\"", "result=\"complete\""] {
        assert!(line.contains(part), "{part}: {line}");
    }
    assert!(!line.contains("bytes=0 "), "{line}");
}

#[test]
fn console_of_an_observer_cannot_be_armed() {
    let observer = start(&["--observe"]);
    let socket = observer.console_socket();
    let mut console =
        PtyCommand::new(&["attach", "--operate", "--socket", socket.to_str().unwrap()]).size(120, 36).start();
    console.wait_text("in control");
    console.send(":arm\r").wait_text("cannot arm: this instance runs with --observe");
}

#[test]
fn flags_of_a_scheduler_and_of_an_observer_are_not_mixed() {
    for (flags, message) in [
        (["--observe", "--leader-elect"], "--leader-elect cannot be used with --observe"),
        (["--observe", "--audit=audit.jsonl"], "--audit cannot be used with --observe"),
        (["--observe=false", "--allow-extenders"], "require --observe"),
    ] {
        let output = Command::schedscope().arg("serve").args(flags).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{output:?}");
    }
}

#[test]
fn live_with_a_rule_can_neither_operate_nor_be_armed() {
    let sandbox = Sandbox::start(1024);
    let config = tempfile::NamedTempFile::with_suffix(".yaml").unwrap();
    std::fs::write(config.path(), RULE).unwrap();
    let live = |flags: &[&str]| {
        let mut command = Command::schedscope();
        command.args(["live", "--plain", "--kubeconfig"]).arg(sandbox.kubeconfig());
        command.arg("--config").arg(config.path()).args(flags).input("arm anyway\n").output().unwrap()
    };
    let operating = live(&["--operate"]);
    assert_eq!(operating.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&operating.stderr).contains("enables the rule Shared"), "{operating:?}");
    let observing = live(&[]);
    let output = String::from_utf8_lossy(&observing.stdout);
    assert!(output.contains("cannot arm: this session uses a preset, rules"), "{observing:?}");
}

#[test]
fn live_output_has_every_decision_and_does_not_wait_for_a_prediction_at_exit() {
    const N_PODS: usize = 30;
    let sandbox = Sandbox::start(1024);
    let mut command = Command::schedscope();
    let live =
        command.args(["live", "-o", "json", "--kubeconfig"]).arg(sandbox.kubeconfig()).spawn().unwrap();
    live.wait_for_line("the start", |line| line.contains("\"started\""));
    sandbox.create_pod("never-bound");
    for i in 0..N_PODS {
        sandbox.create_pod(&format!("p{i}"));
        bind(&sandbox, &format!("p{i}"));
    }
    wait_for("every decision is printed", || {
        live.stdout().matches("\"theirs\":\"node-1\"").count() == N_PODS
    });
    assert_eq!(live.terminate().code(), Some(0));
    assert!(!live.stderr().contains("Timed out"), "{}", live.stderr());
}

/// Returns the sum of the samples of a metric.
#[cfg(target_os = "linux")]
fn sum(metrics: &str, name: &str) -> f64 {
    let samples = metrics.lines().filter(|line| line.starts_with(name));
    samples.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap()).sum()
}

/// Creates, binds and deletes the pods with these numbers.
#[cfg(target_os = "linux")]
async fn churn(sandbox: &Sandbox, numbers: std::ops::Range<u32>) {
    let client = client_of(sandbox).await;
    for name in numbers.map(|number| format!("p{number}")) {
        for request in [
            json_request("POST", PODS, &pod(&name, "10m")),
            json_request("POST", &format!("{PODS}/{name}/binding"), &binding(&name)),
            json_request("DELETE", &format!("{PODS}/{name}"), &json!({"gracePeriodSeconds": 0})),
        ] {
            client.request_text(request).await.unwrap();
        }
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "soak test: takes minutes"]
fn soak_disk_and_memory_level_off_within_a_small_budget() {
    const PODS_PER_ROUND: u32 = 500;
    const DISK_BYTES: u64 = 1 << 20;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().to_str().unwrap();
    let disk = format!("--history-disk={DISK_BYTES}");
    let observer = start(&[
        "--observe",
        "--history-duration=24h",
        "--history-memory=32Mi",
        &disk,
        "--history-dir",
        path,
    ]);
    wait_for("the observer is ready", || get(&observer, "/readyz").starts_with("HTTP/1.1 200"));
    let mut resident = Vec::new();
    for round in 0..20 {
        let n_pods = (round + 1) * PODS_PER_ROUND;
        Runtime::new().unwrap().block_on(churn(&observer.sandbox, n_pods - PODS_PER_ROUND..n_pods));
        let is_current = |metrics: &str| sum(metrics, "schedscope_decisions_total") >= f64::from(n_pods);
        let metrics = metrics_when(&observer, "every binding is observed", is_current);
        resident.push(sum(&metrics, "process_resident_memory_bytes"));
        // A file may be pruned while the directory is listed.
        let files = directory.path().read_dir().unwrap().filter_map(|entry| entry.unwrap().metadata().ok());
        let n_bytes: u64 = files.map(|file| file.len()).sum();
        eprintln!("{n_pods} pods: {n_bytes} bytes on disk, {:?} resident", resident.last());
        assert!(n_bytes <= DISK_BYTES);
    }
    // The budget is full after 2,000 pods, and the allocator settles later.
    let (filling, full) = (resident[2] - resident[0], resident[19] - resident[9]);
    assert!(full < filling, "the last 5,000 pods took more memory than 1,000 at the start: {resident:?}");
}
