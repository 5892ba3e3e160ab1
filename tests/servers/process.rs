//! Runs `sandbox --serve-api` and `serve` as child processes with a limit on open files.

use std::fs;
use std::io::Write as _;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use k8s_openapi::ByteString;
use rustix::process::{Resource, getrlimit, setrlimit};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::client::{Client, Request, Tls, Version, read_until};
use crate::cluster::free_port;
use crate::support::process::{Command, Process, program};
use crate::support::wait::wait_for;

/// Number of connections in a flood.
pub const FLOOD: usize = 2_000;

pub const PODS: &str = "/api/v1/namespaces/default/pods";

const NODE: &str = r#"
apiVersion: v1
kind: Node
metadata: {name: node-1}
status:
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
"#;

/// Lets this process open [`FLOOD`] connections, and runs only one flood at a time.
pub fn prepare_flood() -> MutexGuard<'static, ()> {
    static EXCLUSIVE: Mutex<()> = Mutex::new(());
    let guard = EXCLUSIVE.lock().unwrap_or_else(PoisonError::into_inner);
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.current.map(|current| current.max(4096));
    setrlimit(Resource::Nofile, limit).expect("this test needs a hard limit of 4096 open files");
    guard
}

fn schedscope(dir: &TempDir, open_files: usize) -> Command {
    let mut command = Command::new("sh");
    command.arg("-c").arg(format!("ulimit -n {open_files} && exec \"$0\" \"$@\""));
    command.arg(program()).current_dir(dir.path());
    command
}

/// A sandbox API with one node and no scheduler.
pub struct Sandbox {
    pub process: Process,
    pub client: Client,
    pub token: String,
    dir: TempDir,
}

impl Sandbox {
    pub fn start(open_files: usize) -> Self {
        let dir = TempDir::new().unwrap();
        fs::write(dir.path().join("node.yaml"), NODE).unwrap();
        let mut command = schedscope(&dir, open_files);
        command.args(["sandbox", "--no-console", "--no-scheduler", "--serve-api"]);
        command.args(["--kubeconfig-out", "./kubeconfig", "-f", "node.yaml"]);
        let process = command.spawn().unwrap();
        process.wait_for_line("the address, which follows the kubeconfig", |_| true);
        let kubeconfig: Value =
            serde_json::from_slice(&fs::read(dir.path().join("kubeconfig")).unwrap()).unwrap();
        let cluster = &kubeconfig["clusters"][0]["cluster"];
        let address = cluster["server"].as_str().unwrap().trim_start_matches("https://").parse().unwrap();
        let certificate: ByteString =
            serde_json::from_value(cluster["certificate-authority-data"].clone()).unwrap();
        let token = kubeconfig["users"][0]["user"]["token"].as_str().unwrap().to_owned();
        Self { process, client: Client::new(address, &certificate.0), token, dir }
    }

    /// Starts a watch of pods and waits until the server is processing it.
    pub fn watch_pods(&self, version: Version) -> Tls {
        let path = format!(
            "{PODS}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=1"
        );
        let mut watch =
            self.client.send(version, Request { token: Some(&self.token), ..Request::get(&path) });
        read_until(&mut watch, b"BOOKMARK");
        watch
    }

    pub fn kubeconfig(&self) -> PathBuf {
        self.dir.path().join("kubeconfig")
    }

    pub fn create_pod(&self, name: &str) {
        let spec = json!({"containers": [{"name": "app", "image": "app:1"}]});
        self.create(
            PODS,
            &json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}),
        );
    }

    pub fn create(&self, path: &str, object: &Value) {
        self.send("POST", path, object, "201 Created");
    }

    pub fn update(&self, path: &str, object: &Value) {
        self.send("PUT", path, object, "200 OK");
    }

    fn send(&self, method: &str, path: &str, object: &Value, status: &str) {
        let body = object.to_string();
        let mut stream = self.client.tls(Version::Http1, b"");
        let headers = format!("host: localhost\r\nauthorization: Bearer {}\r\n", self.token);
        let request =
            format!("{method} {path} HTTP/1.1\r\n{headers}content-length: {}\r\n\r\n{body}", body.len());
        stream.write_all(request.as_bytes()).unwrap();
        read_until(&mut stream, status.as_bytes());
    }
}

/// `serve` as the scheduler of a sandbox. Its TokenReviews and SubjectAccessReviews never get a response.
pub struct Scheduler {
    pub process: Process,
    pub client: Client,
    pub sandbox: Sandbox,
    _unresponsive_api_server: TcpListener,
    dir: TempDir,
}

impl Scheduler {
    pub fn start(open_files: usize) -> Self {
        Self::start_with(open_files, &[])
    }

    pub fn start_with(open_files: usize, arguments: &[&str]) -> Self {
        let sandbox = Sandbox::start(1024);
        let dir = TempDir::new().unwrap();
        let unresponsive = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = format!("http://{}", unresponsive.local_addr().unwrap());
        let reviews = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": server}}],
            "users": [{"name": "test", "user": {}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        });
        fs::write(dir.path().join("reviews"), reviews.to_string()).unwrap();
        // Port 0 disables the server, so a free port has to be found first.
        let address = SocketAddr::from(([127, 0, 0, 1], free_port()));
        let mut command = schedscope(&dir, open_files);
        command.args(["serve", "--leader-elect=false", "--bind-address=127.0.0.1", "--cert-dir=certs"]);
        command.args(["--authentication-kubeconfig=reviews", "--authorization-kubeconfig=reviews"]);
        command.args(["--authentication-skip-lookup", "--console-socket=./console.sock"]);
        command.arg(format!("--secure-port={}", address.port())).args(arguments);
        command.arg("--kubeconfig").arg(sandbox.kubeconfig());
        let process = command.spawn().unwrap();
        wait_for("the scheduler to start", || {
            assert_eq!(process.status(), None);
            process.stderr().contains("console.sock")
        });
        let client = Client::new(address, &fs::read(dir.path().join("certs/kube-scheduler.crt")).unwrap());
        Self { process, client, sandbox, _unresponsive_api_server: unresponsive, dir }
    }

    pub fn console_socket(&self) -> PathBuf {
        self.dir.path().join("console.sock")
    }

    pub fn log(&self) -> String {
        self.process.stderr()
    }
}
