//! Test harness that runs a real etcd, kube-apiserver and, optionally, kube-scheduler.
//!
//! They are built with Go from `tests/peer`. A test fails if that is not possible.

use std::fs::File;
use std::net::{TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use futures::{StreamExt as _, stream};
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams, PostParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::{ApiResource, GroupVersionKind};
use kube::{Client, Config};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::process::{Command, Process};
use crate::support::wait::{Runtime, wait_for};

/// The deadline for creating or deleting thousands of objects.
pub const BULK_DEADLINE: Duration = Duration::from_secs(3600);

/// The Go command that builds a program.
const BUILD: &[&str] = &["build"];
/// The first build of the control plane takes about 20 minutes on an idle machine.
const BUILD_DEADLINE: Duration = Duration::from_secs(3 * 3600);

/// Returns the path of the binary that contains etcd, kube-apiserver and kube-scheduler.
pub fn controlplane() -> &'static Path {
    static BUILT: OnceLock<Result<PathBuf, String>> = OnceLock::new();
    let built = BUILT.get_or_init(|| go_program("SCHEDSCOPE_CONTROLPLANE", BUILD, "./controlplane"));
    built.as_deref().unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the path of a build of [`controlplane`] that reports its version.
fn versioned_controlplane() -> PathBuf {
    let build = ["build", "-ldflags=-X k8s.io/component-base/version.gitVersion=v1.36.3"];
    go_program("SCHEDSCOPE_VERSIONED_CONTROLPLANE", &build, "./controlplane")
        .unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the path of a kubectl from the same Kubernetes release as the control plane.
pub fn kubectl() -> PathBuf {
    go_program("SCHEDSCOPE_KUBECTL", BUILD, "k8s.io/kubernetes/cmd/kubectl")
        .unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the path of a kube-controller-manager from the same Kubernetes release as the control plane.
pub fn controller_manager() -> PathBuf {
    go_program("SCHEDSCOPE_CONTROLLER_MANAGER", BUILD, "k8s.io/kubernetes/cmd/kube-controller-manager")
        .unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the path of the simulated kubelets, which report bound pods as Running and remove terminating pods.
pub fn kubelets() -> PathBuf {
    go_program("SCHEDSCOPE_KUBELETS", BUILD, "./kubelets").unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the path of the program that runs the scheduling end-to-end specs of Kubernetes.
pub fn e2e_specs() -> PathBuf {
    go_program("SCHEDSCOPE_E2E", &["test", "-c", "-vet=off"], "./e2e")
        .unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the path of a kube-scheduler v1.34. One Go module cannot build two releases, so it must be installed.
pub fn kube_scheduler_1_34() -> PathBuf {
    const VARIABLE: &str = "SCHEDSCOPE_SCHEDULER_1_34";
    let path =
        std::env::var_os(VARIABLE).unwrap_or_else(|| panic!("set {VARIABLE} to a kube-scheduler v1.34"));
    let output =
        Command::new(&path).arg("--version").output().unwrap_or_else(|error| panic!("{VARIABLE}: {error}"));
    let version = String::from_utf8_lossy(&output.stdout);
    assert!(version.contains("v1.34."), "{VARIABLE} is {version}");
    path.into()
}

/// Returns the binary that the environment variable names, or builds `package` in the module `tests/peer`.
fn go_program(variable: &str, build: &[&str], package: &str) -> Result<PathBuf, String> {
    if let Some(path) = std::env::var_os(variable).map(PathBuf::from) {
        if !path.is_file() {
            return Err(format!("{variable}: {} is not a file", path.display()));
        }
        return Ok(path);
    }
    // One package can have several builds. The file name stays, because programs derive their user agent from it.
    let name = Path::new(package).file_name().unwrap();
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join(variable.to_lowercase()).join(name);
    // Under cargo-nextest, several test processes can need the same program at once.
    let lock = File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{variable}.lock"))).unwrap();
    lock.lock().unwrap();
    // Go needs the user's caches and proxy settings.
    let go = Command::new("go")
        .envs(std::env::vars_os())
        .args(build)
        .arg("-o")
        .arg(&target)
        .arg(package)
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/peer"))
        .spawn()
        .map_err(|error| format!("{error}. Install Go, or set {variable} to a build of {package}"))?;
    if !go.wait_within(BUILD_DEADLINE).is_some_and(|status| status.success()) {
        return Err(format!("go build {package} failed or timed out:\n{}", go.stderr()));
    }
    Ok(target)
}

/// Startup options for a control plane.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options<'a> {
    /// Whether to also run kube-scheduler.
    pub has_scheduler: bool,
    /// Whether that scheduler holds a Lease.
    pub has_lease: bool,
    /// Whether to record every request in an audit log.
    pub has_audit: bool,
    /// Whether `/version` reports the release. This requires another build.
    pub has_version: bool,
    /// Feature gates.
    pub gates: &'a str,
    /// Additional tokens, in the format of `--token-auth-file`.
    pub tokens: &'a str,
    /// Additional API server flags, separated by spaces.
    pub flags: &'a str,
}

/// Returns a free port for a process that binds it later, or again after a restart.
///
/// The port is below the ephemeral range (32768 and up), so no outgoing connection or listener on port 0 can
/// take it in the meantime. No other test gets the same port until this process exits.
pub fn free_port() -> u16 {
    const PORTS: std::ops::Range<u16> = 20_000..30_000;
    /// A UDP socket reserves its port number among all test processes, and leaves the TCP port free.
    static RESERVATIONS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    // Each process starts at another offset, to avoid the ports whose connections are still closing.
    let offset = std::process::id() as usize * 997 % PORTS.len();
    for port in PORTS.cycle().skip(offset).take(PORTS.len()) {
        let Ok(reservation) = UdpSocket::bind(("127.0.0.1", port)) else { continue };
        // Probe by connecting, not by listening: a child forked concurrently by another test would keep the
        // socket open.
        if TcpStream::connect(("127.0.0.1", port)).is_err() {
            RESERVATIONS.lock().unwrap().push(reservation);
            return port;
        }
    }
    panic!("all ports are taken");
}

/// Limits `cargo test` to one control plane at a time, because it cannot run the timing-sensitive tests alone.
/// cargo-nextest runs each test in a process of its own, and follows `.config/nextest.toml` instead.
static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());

/// A running control plane, stopped on drop. A process has only one at a time.
pub struct ControlPlane {
    process: Process,
    dir: TempDir,
    port: u16,
    runtime: Runtime,
    client: Client,
    _turn: MutexGuard<'static, ()>,
}

impl ControlPlane {
    /// Starts a control plane and waits until it is ready.
    pub fn start(options: Options<'_>) -> Self {
        let turn = ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner);
        let dir = TempDir::new().unwrap();
        let port = free_port();
        if !options.tokens.is_empty() {
            std::fs::write(dir.path().join("more-tokens.csv"), options.tokens).unwrap();
        }
        let process = spawn(dir.path(), port, options);
        let runtime = Runtime::new().unwrap();
        let client = client(&runtime, &dir.path().join("kubeconfig"));
        Self { process, dir, port, runtime, client, _turn: turn }
    }

    /// Restarts the control plane with the same data and port.
    pub fn restart(&mut self, options: Options<'_>) {
        self.stop();
        self.process = spawn(self.dir.path(), self.port, options);
    }

    /// Stops the control plane.
    pub fn stop(&mut self) {
        self.process.close_stdin();
        self.process.wait();
    }

    /// Returns the path of the admin kubeconfig.
    pub fn kubeconfig(&self) -> PathBuf {
        self.dir.path().join("kubeconfig")
    }

    /// Writes a kubeconfig that uses `token` and returns its path.
    pub fn kubeconfig_of(&self, token: &str) -> PathBuf {
        let text = std::fs::read_to_string(self.kubeconfig()).unwrap();
        let path = self.dir.path().join(format!("kubeconfig-{token}"));
        std::fs::write(&path, text.replace("schedscope-test-admin", token)).unwrap();
        path
    }

    /// Writes a kubeconfig that uses `token`, in a file named after `name`. For tokens that are too long for
    /// a file name.
    pub fn kubeconfig_named(&self, name: &str, token: &str) -> PathBuf {
        let text = std::fs::read_to_string(self.kubeconfig()).unwrap();
        let path = self.dir.path().join(format!("kubeconfig-{name}"));
        std::fs::write(&path, text.replace("schedscope-test-admin", token)).unwrap();
        path
    }

    /// Returns the text of a kubeconfig with the given `user` entry.
    pub fn kubeconfig_text(&self, user: &Value) -> String {
        let server = format!("https://127.0.0.1:{}", self.port);
        json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": server, "insecure-skip-tls-verify": true}}],
            "users": [{"name": "test-user", "user": user}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test-user"}}],
        })
        .to_string()
    }

    /// Sends a request as an administrator.
    pub fn send(&self, method: &str, path: &str, content_type: &str, body: &Value) -> Result<Value, String> {
        let request = http::Request::builder()
            .method(method)
            .uri(path)
            .header("Content-Type", content_type)
            .body(serde_json::to_vec(body).unwrap())
            .unwrap();
        self.runtime.block_on(self.client.request(request)).map_err(|error| error.to_string())
    }

    /// Returns the entries of the audit log.
    pub fn audit(&self) -> Vec<Value> {
        let text = std::fs::read_to_string(self.dir.path().join("audit.log")).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Sends a GET request to another server, accepting self-signed certificates. Returns `None` if there is
    /// no response.
    pub fn get(&self, url: &str, token: &str) -> Option<(u16, String)> {
        use http_body_util::BodyExt as _;
        let uri: http::Uri = url.parse().unwrap();
        self.runtime.block_on(async {
            let mut base = uri.clone().into_parts();
            base.path_and_query = Some(http::uri::PathAndQuery::from_static("/"));
            let mut config = Config::new(http::Uri::from_parts(base).unwrap());
            config.accept_invalid_certs = true;
            if !token.is_empty() {
                config.auth_info.token = Some(token.to_owned().into());
            }
            let client = Client::try_from(config).unwrap();
            let path = uri.path_and_query().unwrap().as_str();
            let request = http::Request::get(path).body(kube::client::Body::empty()).unwrap();
            let response = client.send(request).await.ok()?;
            let status = response.status().as_u16();
            let bytes = response.into_body().collect().await.ok()?.to_bytes();
            Some((status, String::from_utf8(bytes.to_vec()).unwrap()))
        })
    }

    /// Returns the runtime that executes requests.
    pub fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    /// Returns a client with admin credentials.
    pub fn client(&self) -> Client {
        self.client.clone()
    }

    /// Returns a client for one resource.
    pub fn api(
        &self,
        version: &str,
        kind: &str,
        plural: &str,
        namespace: Option<&str>,
    ) -> Api<DynamicObject> {
        let (group, version) = version.split_once('/').unwrap_or(("", version));
        let gvk = GroupVersionKind::gvk(group, version, kind);
        let resource = ApiResource::from_gvk_with_plural(&gvk, plural);
        match namespace {
            Some(namespace) => Api::namespaced_with(self.client(), namespace, &resource),
            None => Api::all_with(self.client(), &resource),
        }
    }

    /// Creates an object of any kind.
    pub fn create(&self, plural: &str, object: Value) -> Value {
        self.runtime.block_on(self.post(plural, object))
    }

    /// Creates many objects, several at a time.
    pub fn create_all(&self, plural: &str, objects: impl Iterator<Item = Value>) {
        let created = stream::iter(objects).map(|object| self.post(plural, object)).buffer_unordered(16);
        self.runtime.block_on_within(BULK_DEADLINE, created.for_each(|_| async {}));
    }

    async fn post(&self, plural: &str, object: Value) -> Value {
        let version = object["apiVersion"].as_str().unwrap().to_owned();
        let kind = object["kind"].as_str().unwrap().to_owned();
        let namespace = object["metadata"]["namespace"].as_str().map(ToOwned::to_owned);
        let api = self.api(&version, &kind, plural, namespace.as_deref());
        let object: DynamicObject = serde_json::from_value(object).unwrap();
        let created = api.create(&PostParams::default(), &object).await.unwrap();
        serde_json::to_value(created).unwrap()
    }

    /// Creates a ready, untainted node with 4 CPUs, 8Gi of memory and capacity for 110 pods.
    pub fn create_node(&self, name: &str, zone: &str) {
        self.create(
            "nodes",
            json!({
                "apiVersion": "v1", "kind": "Node",
                "metadata": {"name": name, "labels": {
                    "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone,
                }},
            }),
        );
        let room = json!({"cpu": "4", "memory": "8Gi", "pods": "110"});
        let status = json!({"status": {
            "allocatable": room, "capacity": room,
            "conditions": [{"type": "Ready", "status": "True"}],
        }});
        let nodes = self.api("v1", "Node", "nodes", None);
        let patch = Patch::Merge(&status);
        self.runtime.block_on(nodes.patch_status(name, &PatchParams::default(), &patch)).unwrap();
        let untainted = json!({"spec": {"taints": null}});
        let patch = Patch::Merge(&untainted);
        self.runtime.block_on(nodes.patch(name, &PatchParams::default(), &patch)).unwrap();
    }

    /// Creates a pod in `default` with the given CPU request.
    pub fn create_pod(&self, name: &str, scheduler: &str, cpu: &str) {
        self.create_pod_with(name, scheduler, cpu, json!({}));
    }

    /// Creates a pod like `create_pod`, with the fields of `more` added to its spec.
    pub fn create_pod_with(&self, name: &str, scheduler: &str, cpu: &str, more: Value) {
        let mut spec = json!({
            "schedulerName": scheduler,
            "terminationGracePeriodSeconds": 0,
            "containers": [{"name": "c", "image": "x", "resources": {"requests": {"cpu": cpu, "memory": "64Mi"}}}],
        });
        for (key, value) in more.as_object().unwrap() {
            spec[key] = value.clone();
        }
        self.create(
            "pods",
            json!({
                "apiVersion": "v1", "kind": "Pod",
                "metadata": {"name": name, "namespace": "default", "labels": {"app": name.split('-').next()}},
                "spec": spec,
            }),
        );
    }

    /// Sets the phase of a PersistentVolume to `Available`, as the PV controller does for a new volume.
    pub fn make_available(&self, volume: &str) {
        let path = format!("/api/v1/persistentvolumes/{volume}/status");
        let status = json!({"status": {"phase": "Available"}});
        self.send("PATCH", &path, "application/merge-patch+json", &status).unwrap();
    }

    /// Deletes a pod in `default`.
    pub fn delete_pod(&self, name: &str) {
        let pods = self.api("v1", "Pod", "pods", Some("default"));
        self.runtime.block_on(pods.delete(name, &DeleteParams::default())).unwrap();
    }

    /// Returns a pod in `default`, or `None` if it does not exist.
    pub fn pod(&self, name: &str) -> Option<Value> {
        let pods = self.api("v1", "Pod", "pods", Some("default"));
        let pod = self.runtime.block_on(pods.get_opt(name)).unwrap()?;
        Some(serde_json::to_value(pod).unwrap())
    }

    /// Applies a merge patch to an object.
    pub fn patch(&self, version: &str, kind: &str, plural: &str, key: (&str, &str), patch: Value) {
        let api = self.api(version, kind, plural, Some(key.0));
        let patch = Patch::Merge(&patch);
        self.runtime.block_on(api.patch(key.1, &PatchParams::default(), &patch)).unwrap();
    }

    /// Lists the pods in `default`.
    pub fn pods(&self) -> Vec<Value> {
        self.list("v1", "Pod", "pods", Some("default"))
    }

    /// Lists all objects of a kind.
    pub fn list(&self, version: &str, kind: &str, plural: &str, namespace: Option<&str>) -> Vec<Value> {
        let api = self.api(version, kind, plural, namespace);
        let list = self.runtime.block_on(api.list(&kube::api::ListParams::default())).unwrap();
        list.items.into_iter().map(|object| serde_json::to_value(object).unwrap()).collect()
    }
}

fn spawn(dir: &Path, port: u16, options: Options<'_>) -> Process {
    let program = if options.has_version { versioned_controlplane() } else { controlplane().to_owned() };
    let mut command = Command::new(program);
    command.arg("--dir").arg(dir).arg(format!("--port={port}"));
    // Fewer garbage collections save a quarter of the CPU time of a start.
    command.env("GOGC", "400");
    if options.has_scheduler {
        command.arg("--scheduler");
    }
    if options.has_lease {
        let configuration = json!({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": dir.join("kubeconfig")},
            "leaderElection": {"leaseDuration": "100s", "renewDeadline": "90s"},
        });
        let path = dir.join("scheduler.json");
        std::fs::write(&path, configuration.to_string()).unwrap();
        command.arg("--scheduler-config").arg(path);
    }
    if options.has_audit {
        command.arg("--audit");
    }
    if !options.gates.is_empty() {
        command.arg(format!("--feature-gates={}", options.gates));
    }
    if !options.tokens.is_empty() {
        command.arg("--tokens").arg(dir.join("more-tokens.csv"));
    }
    if !options.flags.is_empty() {
        command.arg(format!("--apiserver-flags={}", options.flags));
    }
    let process = command.keep_stdin_open().spawn().unwrap();
    process.wait_for_line("the control plane to start", |line| line.contains("kubeconfig"));
    process
}

fn client(runtime: &Runtime, kubeconfig: &Path) -> Client {
    let kubeconfig = Kubeconfig::read_from(kubeconfig).unwrap();
    runtime.block_on(async {
        let config = Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await.unwrap();
        Client::try_from(config).unwrap()
    })
}

/// Writes a scheduler configuration with a short lease and one profile called `name`. `more` holds additional
/// YAML lines.
pub fn configuration(name: &str, more: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = format!(
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n{more}\
         leaderElection:\n  leaseDuration: 4s\n  renewDeadline: 3s\n  retryPeriod: 1s\n\
         profiles:\n- schedulerName: {name}\n"
    );
    std::fs::write(file.path(), text).unwrap();
    file
}

/// Returns whether the pod is bound to a node.
pub fn is_bound(cluster: &ControlPlane, name: &str) -> bool {
    cluster.pod(name).is_some_and(|pod| pod["spec"].get("nodeName").is_some())
}

/// Waits until schedscope's audit log shows that it chose a node for the pod and withheld the binding.
#[track_caller]
pub fn wait_for_withheld_binding(audit: &Path, pod: &str) {
    wait_for(&format!("the binding of {pod} is withheld"), || {
        let text = std::fs::read_to_string(audit).unwrap();
        // The last line may be incomplete.
        text.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()).any(|line| {
            line["resource"] == "pods/binding"
                && line["object"]["name"] == pod
                && line["outcome"] == "withheld"
        })
    });
}

/// A running `schedscope live -o json`.
pub struct Live(Process);

impl Live {
    /// Starts the process and waits until all informers have synced.
    pub fn start(kubeconfig: &Path, arguments: &[&str]) -> Self {
        let live = Self::start_raw(kubeconfig, arguments);
        // Skip any notices that precede the start line.
        live.next_where("the start", |line| line.get("started").is_some());
        live
    }

    /// Starts the process without waiting.
    pub fn start_raw(kubeconfig: &Path, arguments: &[&str]) -> Self {
        let mut command = Command::schedscope();
        command.args(["live", "-o", "json", "--kubeconfig"]).arg(kubeconfig).args(arguments);
        Self(command.spawn().unwrap())
    }

    /// Waits for the next line of output.
    #[track_caller]
    pub fn next(&self, what: &str) -> Value {
        self.next_where(what, |_| true)
    }

    /// Skips to the next line of output that `is_wanted` accepts.
    #[track_caller]
    pub fn next_where(&self, what: &str, mut is_wanted: impl FnMut(Value) -> bool) -> Value {
        let parse = |line: &str| serde_json::from_str::<Value>(line).unwrap();
        parse(&self.0.wait_for_line(what, |line| is_wanted(parse(line))))
    }

    /// Waits for the next notice that contains `part`.
    #[track_caller]
    pub fn notice(&self, part: &str) -> String {
        let line =
            self.next_where(part, |line| line["notice"].as_str().is_some_and(|text| text.contains(part)));
        line["notice"].as_str().unwrap().to_owned()
    }

    /// Waits for the next `n` comparisons.
    pub fn comparisons(&self, n: usize) -> Vec<Value> {
        (0..n).map(|_| self.next_where("a comparison", |line| line.get("agreement").is_some())).collect()
    }

    /// Sends SIGTERM, waits, and returns the exit code.
    pub fn end(self) -> Option<i32> {
        self.0.terminate().code()
    }

    /// Kills the process to simulate a crash.
    pub fn kill(self) {
        self.0.kill();
    }
}

/// Returns whether a request reads the versions of some kubelets. It is made once at the start, because the control
/// plane is built without a version.
pub fn is_version_probe(uri: &str) -> bool {
    uri.starts_with("/api/v1/nodes?") && uri.ends_with("limit=100")
}
