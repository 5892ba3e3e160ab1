//! Safety tests: lease loss, conflicts with another scheduler, delayed caches and credential leaks.

use std::path::Path;

use serde_json::{Value, json};

use super::harness::{
    ControlPlane, Live, Options, configuration, is_bound, is_version_probe, wait_for_withheld_binding,
};
use crate::support::process::Command;
use crate::support::pty::PtyCommand;
use crate::support::wait::wait_for;

fn now() -> String {
    let now: String = k8s_openapi::jiff::Timestamp::now().to_string();
    format!("{}.000000Z", now.split(['.', 'Z']).next().unwrap())
}

fn lease(name: &str, holder: &str) -> Value {
    json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
        "metadata": {"name": name, "namespace": "kube-system"},
        "spec": {"holderIdentity": holder, "leaseDurationSeconds": 3600, "renewTime": now()},
    })
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_lost_lease_stops_binding_at_once() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let config = configuration("ours", "");
    let directory = tempfile::tempdir().unwrap();
    let audit = directory.path().join("audit.jsonl");
    let arguments =
        ["--operate", "--config", config.path().to_str().unwrap(), "--audit", audit.to_str().unwrap()];
    let live = Live::start(&cluster.kubeconfig(), &arguments);
    cluster.create_pod("before", "ours", "10m");
    wait_for("the leader binds", || is_bound(&cluster, "before"));
    let stolen =
        json!({"spec": {"holderIdentity": "thief", "leaseDurationSeconds": 3600, "renewTime": now()}});
    cluster.patch("coordination.k8s.io/v1", "Lease", "leases", ("kube-system", "ours"), stolen);
    assert!(live.notice("the lease is lost").contains("thief is now the leader"));
    cluster.create_pod("after", "ours", "10m");
    wait_for_withheld_binding(&audit, "after");
    assert!(!is_bound(&cluster, "after"));
    assert_eq!(live.end(), Some(0));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn scheduler_name_served_by_another_lease_holder_requires_serve_anyway() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create("leases", lease("kube-scheduler", "cp-1_9f"));
    cluster.create("leases", lease("ours", "other_1"));
    for (name, expected_text) in [
        (
            "default-scheduler",
            "default-scheduler is already served: cp-1_9f holds the lease kube-system/kube-scheduler",
        ),
        ("ours", "ours is already served: other_1 holds the lease kube-system/ours"),
    ] {
        let config = configuration(name, "");
        let directory = tempfile::tempdir().unwrap();
        let audit = directory.path().join("audit.jsonl");
        let (config, audit_path) = (config.path().to_str().unwrap(), audit.to_str().unwrap());
        let arguments = ["--operate", "--leader-elect=false", "--config", config, "--audit", audit_path];
        let live = Live::start_raw(&cluster.kubeconfig(), &arguments);
        assert!(live.notice("not armed").contains(expected_text));
        cluster.create_pod(&format!("{name}-one"), name, "10m");
        wait_for_withheld_binding(&audit, &format!("{name}-one"));
        assert!(!is_bound(&cluster, &format!("{name}-one")));
        assert_eq!(live.end(), Some(0));
        let arguments = [&arguments[..], &["--serve-anyway"]].concat();
        let live = Live::start(&cluster.kubeconfig(), &arguments);
        wait_for("it binds when confirmed", || is_bound(&cluster, &format!("{name}-one")));
        assert_eq!(live.end(), Some(0));
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn delay_cache_until_active_lists_nothing_before_leading() {
    let options = Options {
        has_audit: true,
        tokens: "standby,standby,standby,\"system:masters\"\n",
        ..Options::default()
    };
    let cluster = ControlPlane::start(options);
    cluster.create_node("n0", "z0");
    cluster.create("leases", lease("ours", "other_1"));
    cluster.create_pod("one", "ours", "10m");
    let config = configuration("ours", "delayCacheUntilActive: true\n");
    let arguments = ["--operate", "--config", config.path().to_str().unwrap()];
    let live = Live::start_raw(&cluster.kubeconfig_of("standby"), &arguments);
    live.notice("standing by: other_1 holds the lease");
    let n_requests = |resource: &str| {
        let is_counted = |line: &&Value| {
            line["user"]["username"] == "standby"
                && line["objectRef"]["resource"] == resource
                && !line["requestURI"].as_str().is_some_and(is_version_probe)
        };
        cluster.audit().iter().filter(is_counted).count()
    };
    let n_before = n_requests("leases");
    wait_for("two more attempts to acquire the lease", || n_requests("leases") >= n_before + 2);
    let has_listed = || n_requests("nodes") > 0;
    assert!(!has_listed());
    let freed = json!({"spec": {"holderIdentity": "", "leaseDurationSeconds": 1}});
    cluster.patch("coordination.k8s.io/v1", "Lease", "leases", ("kube-system", "ours"), freed);
    wait_for("it lists and binds", || is_bound(&cluster, "one"));
    assert!(has_listed());
    assert_eq!(live.end(), Some(0));
}

/// Secrets that must not appear in any output.
const SECRETS: [&str; 4] = ["tok-5ecret", "pass-5ecret", "plugin-5ecret", "noise-5ecret"];

fn assert_discreet(what: &str, text: &[u8]) {
    for secret in SECRETS {
        let found = text.windows(secret.len()).any(|part| part == secret.as_bytes());
        assert!(!found, "{secret} stands in {what}:\n{}", String::from_utf8_lossy(text));
    }
}

/// Writes a kubeconfig with the given `user` entry and returns its path.
fn kubeconfig(cluster: &ControlPlane, directory: &Path, name: &str, user: Value) -> std::path::PathBuf {
    let text = std::fs::read_to_string(cluster.kubeconfig()).unwrap();
    let mut whole: Value = serde_saphyr::from_str(&text).unwrap();
    whole["users"][0]["user"] = user;
    let path = directory.join(format!("{name}.kubeconfig"));
    std::fs::write(&path, whole.to_string()).unwrap();
    path
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn credentials_never_appear_in_output_even_on_errors() {
    let tokens = "tok-5ecret,ann,ann,\"system:masters\"\nplugin-5ecret,bob,bob,\"system:masters\"\n";
    let mut cluster = ControlPlane::start(Options { tokens, ..Options::default() });
    cluster.create_node("n0", "z0");
    let directory = tempfile::tempdir().unwrap();
    let script = |name: &str, body: &str| {
        use std::os::unix::fs::PermissionsExt as _;
        let path = directory.path().join(name);
        std::fs::write(&path, format!("#!/bin/sh\n{body}\n")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let credential = r#"echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"plugin-5ecret"}}'"#;
    let exec = |command: String| {
        json!({"exec": {
            "apiVersion": "client.authentication.k8s.io/v1", "command": command, "interactiveMode": "Never",
            "env": [{"name": "PLUGIN_PASSWORD", "value": "pass-5ecret"}],
        }})
    };
    let users = [
        ("token", json!({"token": "tok-5ecret"}), true),
        ("password", json!({"username": "ann", "password": "pass-5ecret"}), false),
        ("plugin", exec(script("plugin", credential)), true),
        ("failing", exec(script("failing", "echo noise-5ecret; echo noise-5ecret >&2; exit 3")), false),
        ("garbage", exec(script("garbage", "echo '{noise-5ecret: ['")), false),
    ];
    for (name, user, has_console) in users {
        let kubeconfig = kubeconfig(&cluster, directory.path(), name, user);
        let path = |suffix: &str| directory.path().join(format!("{name}.{suffix}"));
        let text = |path: &Path| path.to_str().unwrap().to_owned();
        let (log, audit, recording) = (path("log"), path("audit"), path("rec"));
        let arguments = [
            "live",
            "--kubeconfig",
            &text(&kubeconfig),
            "--leader-elect=false",
            "--log",
            "trace",
            "--log-file",
            &text(&log),
            "--audit",
            &text(&audit),
            "--record",
            &text(&recording),
        ]
        .map(ToOwned::to_owned);
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        if !has_console {
            let mut command = Command::schedscope();
            let process =
                command.args(&arguments).args(["-o", "json"]).env("RUST_BACKTRACE", "full").spawn().unwrap();
            // The API server may treat an unknown user as anonymous. The program then keeps running and logs errors.
            wait_for(&format!("{name} is rejected"), || {
                process.status().is_some() || process.stdout().contains("forbidden")
            });
            assert!(!process.status().is_some_and(|status| status.success()), "{name}");
            process.terminate();
            let outputs = [("stdout", process.stdout()), ("stderr", process.stderr())];
            for (stream, output) in &outputs {
                assert_discreet(&format!("{stream} of {name}"), output.as_bytes());
            }
            assert!(outputs.iter().any(|(_, output)| !output.is_empty()), "{name}");
            continue;
        }
        let mut terminal = PtyCommand::new(&arguments).env("RUST_BACKTRACE", "full").start();
        terminal.wait_text("observes only");
        terminal.send(":show informers\r").wait_text("synced 1").wait_gone("not synced");
        terminal.send(":arm\r").wait_text("reported by the API server");
        terminal.send("test\r").wait_text(" ARMED ");
        // Stop the API server to trigger every error path.
        cluster.stop();
        terminal.send(":show informers\r").wait_text("lagging");
        terminal.send(":show log\r").redraw();
        assert_discreet(&format!("{name}: the screen"), terminal.text().as_bytes());
        terminal.send("q");
        assert_eq!(terminal.wait_exit(), 0);
        for file in [&log, &audit, &recording] {
            assert_discreet(&text(file), &std::fs::read(file).unwrap());
        }
        cluster.restart(Options { tokens, ..Options::default() });
    }
}
