//! Tests for console and signal failure cases: a stalled viewer, a stale socket and a second signal.

use std::io::Write as _;
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use schedscope_tui::keymap::load::KeymapSource;
use schedscope_tui::remote::{Hello, PROTOCOL};
use schedscope_tui::theme::library::Themes;

use super::harness::{ControlPlane, Options, is_bound};
use super::proxy::{Fault, Proxy};
use super::serve_process::ServeProcess;
use crate::support::process::Command;
use crate::support::pty::{PtyCommand, kill};
use crate::support::wait::wait_for;

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn stalled_viewer_is_dropped_without_blocking_others() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let served = ServeProcess::start(&cluster, &["--leader-elect=false"]);
    let mut stuck = UnixStream::connect(served.socket()).unwrap();
    let hello = Hello {
        protocol: PROTOCOL,
        name: "stuck".to_owned(),
        // Makes a frame larger than any socket buffer.
        size: (1_000, 1_000),
        theme: "dark".to_owned(),
        depth: "truecolor".to_owned(),
        is_ascii: false,
        is_motion_reduced: false,
        themes: Themes::default(),
        keymap: KeymapSource::default(),
        requests_control: true,
    };
    // Real time: the write timeout must not fire early. A slow machine cannot fail a lower bound.
    let start = Instant::now();
    writeln!(stuck, "{}", serde_json::to_string(&hello).unwrap()).unwrap();
    wait_for("the console is attached", || served.log().contains("Console attached"));
    // While the stalled viewer holds control, pods are still bound and other viewers can attach.
    cluster.create_pod("quick", "ours", "100m");
    wait_for("a pod is bound", || is_bound(&cluster, "quick"));
    let path = served.socket();
    let mut viewer = PtyCommand::new(&["attach", "--socket", path.to_str().unwrap()]).size(120, 36).start();
    viewer.wait_text("view only");
    let dropped = || served.log().contains("Console dropped");
    wait_for("the console is dropped", dropped);
    assert!(start.elapsed() >= Duration::from_secs(8), "after {:?}", start.elapsed());
    assert!(served.log().contains("the console stopped reading frames"), "{}", served.log());
    viewer.send(":control take\r").wait_text("in control");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn stale_socket_is_replaced_but_socket_in_use_is_not() {
    let cluster = ControlPlane::start(Options::default());
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("console.sock");
    let flags = ["--leader-elect=false", "--serve-anyway"];
    let mut killed = ServeProcess::start_at(&cluster, &socket, &flags);
    killed.kill();
    assert!(socket.exists());
    let served = ServeProcess::start_at(&cluster, &socket, &flags);
    let mut viewer = PtyCommand::new(&["attach", "--socket", socket.to_str().unwrap()]).size(120, 36).start();
    viewer.wait_text("view only");
    let output = Command::schedscope()
        .args(["serve", "--secure-port", "0", "--leader-elect=false", "--kubeconfig"])
        .arg(cluster.kubeconfig())
        .arg("--console-socket")
        .arg(&socket)
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("another instance is using"), "{stderr}");
    viewer.send(":control take\r").wait_text("in control");
    drop(served);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn second_signal_exits_immediately() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let proxy = Proxy::start(&cluster);
    // The lease is never renewed during the test, so the next request for it belongs to its release.
    let flags = [
        "--leader-elect-lease-duration=3h",
        "--leader-elect-renew-deadline=2h",
        "--leader-elect-retry-period=1h",
    ];
    let mut served = ServeProcess::start_as(&cluster, proxy.kubeconfig(), &flags);
    wait_for("the lease is acquired", || served.log().contains("Successfully acquired lease"));
    proxy.fault("GET", &["/leases/ours"], Fault::Held, 1);
    kill("TERM", served.pid());
    proxy.wait_until_held();
    assert!(served.log().contains("Requested to terminate"), "{}", served.log());
    assert!(served.is_running(), "it did not wait for the release of the lease");
    kill("TERM", served.pid());
    // A shutdown that runs to its end exits with 0, even if the release times out.
    assert_eq!(served.wait(), Some(1), "{}", served.log());
}
