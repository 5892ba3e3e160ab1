//! Guarantees of `docs/SECURITY.md` that require an API server, but not a real one.

use std::io::{Read as _, Write as _};

use serde_json::json;

use super::client::{Version, read_until};
use super::observer::get;
use super::process::{PODS, Sandbox, Scheduler};
use crate::support::process::Command;

#[test]
fn configz_has_no_credentials() {
    let extender =
        json!({"urlPrefix": "http://user:hunter2@127.0.0.1:9", "tlsConfig": {"keyData": "aHVudGVyMg=="}});
    let configuration = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", "extenders": [extender],
    });
    let file = tempfile::NamedTempFile::with_suffix(".json").unwrap();
    std::fs::write(file.path(), configuration.to_string()).unwrap();

    let flags = ["--authorization-always-allow-paths=/configz", "--config", file.path().to_str().unwrap()];
    let configz = get(&Scheduler::start_with(1024, &flags), "/configz");
    assert!(configz.contains("user:***@") && configz.contains("DATA+OMITTED"), "{configz}");
    assert!(!configz.contains("hunter2") && !configz.contains("aHVudGVyMg"), "{configz}");
}

#[test]
fn a_suggested_command_has_no_token() {
    let cluster = Sandbox::start(1024);
    let mut command = Command::schedscope();
    command.args(["whatif", "drain", "node-1", "-v", &format!("--token={}", cluster.token), "--kubeconfig"]);
    let output = format!("{:?}", command.arg(cluster.kubeconfig()).output().unwrap());

    assert!(output.contains("kubectl drain node-1") && output.contains("--kubeconfig="), "{output}");
    assert!(!output.contains(&cluster.token), "{output}");
}

#[test]
fn by_default_live_writes_an_audit_file_and_serve_creates_no_file_or_socket() {
    for (arguments, expected) in
        [(&["live", "--operate", "-o=json"][..], &["audit.jsonl"][..]), (&["serve", "--secure-port=0"], &[])]
    {
        let cluster = Sandbox::start(1024);
        let mut pods = cluster.watch_pods(Version::Http1);
        let directory = tempfile::tempdir().unwrap();

        let mut command = Command::schedscope();
        command.args(arguments).args(["--leader-elect=false", "--kubeconfig"]).arg(cluster.kubeconfig());
        command.env("XDG_STATE_HOME", directory.path()).env("XDG_RUNTIME_DIR", directory.path());
        let _scheduler = command.spawn().unwrap();
        cluster.create_pod("web");
        read_until(&mut pods, b"node-1");

        let entries = directory.path().join("schedscope").read_dir().into_iter().flatten();
        assert_eq!(entries.map(|entry| entry.unwrap().file_name()).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn serve_is_the_default_scheduler_only_of_a_named_cluster_and_first_logs_its_server() {
    let cluster = Sandbox::start(1024);
    let kubeconfig: serde_json::Value =
        serde_saphyr::from_str(&std::fs::read_to_string(cluster.kubeconfig()).unwrap()).unwrap();
    let server = kubeconfig["clusters"][0]["cluster"]["server"].as_str().unwrap();
    let serve = |flag: &str| {
        let mut command = Command::schedscope();
        command.args(["serve", "--secure-port=0", "--leader-elect=false", "--profiling=false", flag]);
        command.env("KUBECONFIG", cluster.kubeconfig()).spawn().unwrap()
    };

    let refused = serve("-v=2");
    assert_eq!(refused.wait().code(), Some(2));
    let message = refused.stderr();
    assert!(message.contains(server) && message.contains("--context or --kubeconfig"), "{message}");

    for flag in [
        format!("--context={}", kubeconfig["current-context"].as_str().unwrap()),
        format!("--kubeconfig={}", cluster.kubeconfig().display()),
        concat!("--config=", env!("CARGO_MANIFEST_DIR"), "/examples/scheduler.yaml").to_owned(),
        "--observe".to_owned(),
    ] {
        let process = serve(&flag);
        crate::support::wait::wait_for("the start", || process.stderr().contains("\"Starting "));
        assert!(process.stderr().lines().next().unwrap().contains(server), "{flag}: {}", process.stderr());
    }
}

#[test]
fn the_sandbox_api_refuses_a_request_above_3_mib() {
    let cluster = Sandbox::start(1024);
    let body = " ".repeat((3 << 20) + 1);
    let headers = format!(
        "host: localhost\r\nauthorization: Bearer {}\r\ncontent-length: {}",
        cluster.token,
        body.len()
    );

    let mut stream = cluster.client.tls(Version::Http1, b"");
    write!(stream, "POST {PODS} HTTP/1.1\r\n{headers}\r\n\r\n{body}").unwrap();
    read_until(&mut stream, b"RequestEntityTooLarge");
}

#[test]
fn tls_1_1_is_refused_even_if_a_flag_allows_it() {
    const ALERT: u8 = 21;
    let served = Scheduler::start_with(1024, &["--tls-min-version=VersionTLS10"]);

    // A ClientHello (RFC 4346, section 7.4.1.2) with the ECDHE suites for AES-128-CBC.
    let headers = [22, 3, 2, 0, 47, 1, 0, 0, 43, 3, 2];
    let hello = [&headers[..], &[7; 32], &[0, 0, 4, 0xc0, 0x09, 0xc0, 0x13, 1, 0]].concat();

    let mut record_type = [0];
    served.client.tcp(&hello).read_exact(&mut record_type).unwrap();
    assert_eq!(record_type, [ALERT]);
}
