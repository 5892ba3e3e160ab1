//! Tests for exec credential plugins. A plugin may prompt before the console opens, but never writes to its
//! screen.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Instant;

use serde_json::json;

use super::harness::{ControlPlane, Options};
use crate::support::process::Command;
use crate::support::pty::PtyCommand;
use crate::support::wait::wait_for;

/// A plugin that reports each run to stderr and a log file, prompts if interactive, and returns a token valid
/// for five seconds.
const PLUGIN: &str = r#"#!/bin/sh
case $KUBERNETES_EXEC_INFO in *'"interactive":true'*) may=asks ;; *) may=silent ;; esac
echo "noise of the plugin" >&2
word=
if [ $may = asks ]; then printf 'which word? ' >&2; read -r word; fi
echo "$may $word" >> "$0.log"
until=$(date -u -d '+5 seconds' +%Y-%m-%dT%H:%M:%SZ)
echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
       "status": {"token": "schedscope-test-admin", "expirationTimestamp": "'$until'"}}'
"#;

fn kubeconfig(cluster: &ControlPlane, directory: &Path, mode: &str) -> String {
    let plugin = directory.join("plugin");
    std::fs::write(&plugin, PLUGIN).unwrap();
    std::fs::set_permissions(&plugin, std::fs::Permissions::from_mode(0o755)).unwrap();
    let user = json!({"exec": {
        "apiVersion": "client.authentication.k8s.io/v1", "command": plugin, "interactiveMode": mode,
    }});
    let path = directory.join(format!("kubeconfig-{mode}"));
    std::fs::write(&path, cluster.kubeconfig_text(&user)).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Returns the plugin's log, one line per run: whether the run was interactive, and the input read.
fn invocations(directory: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(directory.join("plugin.log")).unwrap_or_default();
    text.lines().map(|line| line.trim().to_owned()).collect()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn exec_plugin_prompts_before_console_opens_and_never_writes_to_screen() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let directory = tempfile::tempdir().unwrap();
    let kubeconfig = kubeconfig(&cluster, directory.path(), "IfAvailable");
    let mut terminal = PtyCommand::new(&["live", "--kubeconfig", &kubeconfig]).start();
    terminal.wait_text("which word?");
    terminal.send("sesame\r").wait_text("observes only");
    assert_eq!(invocations(directory.path()), ["asks sesame"]);
    // Requests, such as the lookup of other schedulers, still succeed after the token has expired.
    wait_for("the plugin runs again", || {
        terminal.send(":arm\r").wait_text("reported by the API server");
        terminal.escape().wait_gone("reported by the API server");
        assert!(!terminal.text().contains("noise"), "{}", terminal.text());
        invocations(directory.path()).len() >= 3
    });
    assert!(
        invocations(directory.path()).iter().skip(1).all(|line| line == "silent"),
        "{:?}",
        invocations(directory.path())
    );
    cluster.create_pod("p", "default-scheduler", "100m");
    terminal.wait_text("pod/p");
    assert!(!terminal.text().contains("noise") && !terminal.text().contains("which word"));
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn interactive_exec_plugin_is_refused_while_console_owns_terminal() {
    let cluster = ControlPlane::start(Options::default());
    let directory = tempfile::tempdir().unwrap();
    let kubeconfig = kubeconfig(&cluster, directory.path(), "Always");
    // Without a terminal, the plugin is refused immediately.
    let output =
        Command::schedscope().args(["live", "-o", "json", "--kubeconfig", &kubeconfig]).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success() && stderr.contains("standard input is not a terminal"), "{stderr}");
    assert_eq!(invocations(directory.path()), Vec::<String>::new());

    let log = directory.path().join("log");
    let arguments = ["live", "--kubeconfig", &kubeconfig, "--log-file", log.to_str().unwrap()];
    let mut terminal = PtyCommand::new(&arguments).start();
    terminal.wait_text("which word?");
    terminal.send("sesame\r").wait_text("observes only");
    // Once the token has expired, the lookup of other schedulers fails with a message about the plugin.
    let error_text = "requires input";
    wait_for("the token expires", || {
        terminal.send(":arm\r").wait("the result of the lookup", |screen| {
            ["reported by the API server", error_text].iter().any(|text| screen.contents().contains(text))
        });
        let is_rejected = terminal.text().contains(error_text);
        terminal.escape().wait_gone("to arm.");
        is_rejected
    });
    assert!(!terminal.text().contains("noise"), "{}", terminal.text());
    assert_eq!(invocations(directory.path()), ["asks sesame"]);

    terminal.send(":login\r").wait_text("ctrl-c returns to the session");
    terminal.send("again\r").wait_text("logged in");
    assert_eq!(invocations(directory.path()), ["asks sesame", "asks again"]);
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
}

/// Returns a token that expires at once while the file `valid` exists. Otherwise it fails, waits while the file `waits`
/// exists, or logs in if it has the terminal.
const EXPIRING_PLUGIN: &str = r#"#!/bin/sh
cd "$(dirname "$0")"
echo run >> plugin.log
case $KUBERNETES_EXEC_INFO in *'"interactive":true'*) [ -e valid ] || { printf 'password: ' >&2; read -r word; touch valid; } ;; esac
[ ! -e waits ] || [ -e valid ] || { echo "enter the code ABCD-1234" >&2; exec sleep 600; }
[ -e valid ] || { echo "the session has expired: run sso login" >&2; exit 1; }
echo '{"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
       "status": {"token": "schedscope-test-admin", "expirationTimestamp": "2020-01-01T00:00:00Z"}}'
"#;

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_expired_login_backs_off_shows_its_message_and_is_renewed_in_the_session() {
    let mut cluster = ControlPlane::start(Options::default());
    let directory = tempfile::tempdir().unwrap();
    let file = |name: &str| directory.path().join(name);
    let kubeconfig = kubeconfig(&cluster, directory.path(), "IfAvailable");
    std::fs::write(file("plugin"), EXPIRING_PLUGIN).unwrap();
    std::fs::write(file("valid"), "").unwrap();
    let arguments = ["live", "--kubeconfig", &kubeconfig, "--log", "trace", "--log-file"];
    let mut terminal = PtyCommand::new(&[&arguments[..], &[file("log").to_str().unwrap()]].concat()).start();
    terminal.wait_text("observes only").wait_gone("not synced");

    std::fs::remove_file(file("valid")).unwrap();
    let n_before = invocations(directory.path()).len();
    // Real time: the backoff allows runs after 0, 2, 8, 26, 80 and 242 seconds.
    let start = Instant::now();
    cluster.restart(Options::default());
    terminal.wait_text("plugin has failed. :login").wait_text("> the session has expired: run sso login");

    std::fs::write(file("waits"), "").unwrap();
    terminal.wait_text("plugin waits").wait_text("> enter the code ABCD-1234");
    let n_allowed = [0, 2, 8, 26, 80, 242].iter().filter(|at| **at <= start.elapsed().as_secs()).count();
    assert!(invocations(directory.path()).len() - n_before <= n_allowed);

    terminal.send(":login\r").wait_text("password:");
    terminal.send("\x03").wait_text("observes only");
    terminal.send(":login\r");
    // The first prompt is still on the screen.
    terminal.wait_until("the second prompt", || {
        String::from_utf8_lossy(&terminal.bytes()).matches("password:").count() == 2
    });
    terminal.send("sesame\r").wait_text("logged in").wait_gone("Not logged in");
    cluster.create_node("n0", "z0");
    terminal.wait_text("nodes 1");

    let log = std::fs::read_to_string(file("log")).unwrap();
    assert!(!log.contains("sso login") && !log.contains("ABCD"));
}

#[test]
fn request_timeout_applies_to_unresponsive_server() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = format!("http://{}", listener.local_addr().unwrap());
    let output = Command::schedscope()
        .args(["live", "-o", "json", "--server", &server, "--request-timeout", "2s"])
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(stderr.contains("did not respond within 2s (--request-timeout)"), "{stderr}");
}
