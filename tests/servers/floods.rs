//! Health probes, watches and scheduling keep working while 2,000 idle or slow connections are held.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::net::TcpStream;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use super::client::Version::{Http1, Http2};
use super::client::{Client, PARTIAL_CLIENT_HELLO, Request, h2, read_to_close, read_until};
use super::process::{FLOOD, PODS, Sandbox, Scheduler, prepare_flood};
use crate::support::process::Process;
use crate::support::sweep::Sweep;
use crate::support::wait::wait_for;

/// The default `timeoutSeconds` of a Kubernetes probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The common default of `ulimit -n`.
const OPEN_FILES: usize = 1024;

/// Returns how long each thread of a process has waited for a core. Only Linux reports that.
fn run_queue_delays(process: &Process) -> BTreeMap<PathBuf, Duration> {
    let threads = std::fs::read_dir(format!("/proc/{}/task", process.id())).into_iter().flatten().flatten();
    let delay = |thread: PathBuf| {
        let statistics = std::fs::read_to_string(thread.join("schedstat")).ok()?;
        Some((thread, Duration::from_nanos(statistics.split(' ').nth(1)?.parse().ok()?)))
    };
    threads.filter_map(|thread| delay(thread.path())).collect()
}

#[track_caller]
fn assert_healthy(server: &Process, client: &Client, flood: &str) {
    for version in [Http1, Http2] {
        // Real time: the kubelet fails a probe that takes too long.
        let before = run_queue_delays(server);
        let started = Instant::now();
        client.probe(version);
        let latency = started.elapsed();
        // The time for which other programs held the cores is not the server's.
        let after = run_queue_delays(server);
        let delays = before.iter().filter_map(|(thread, earlier)| after.get(thread)?.checked_sub(*earlier));
        let delay = delays.max().unwrap_or_default();
        let message =
            format!("{flood}: the {version:?} probe took {latency:?}, of which {delay:?} without a core");
        eprintln!("{message}");
        assert!(latency.saturating_sub(delay) < PROBE_TIMEOUT, "{message}");
    }
}

/// Opens [`FLOOD`] connections, probes the server, and returns the connections.
#[track_caller]
fn flood(
    server: &Process,
    client: &Client,
    name: &str,
    mut connect: impl FnMut() -> TcpStream,
) -> Vec<TcpStream> {
    // No timeout of the server is this short. macOS refuses to set one after the server has shed the connection.
    let mut connections = vec![connect()];
    connections[0].set_read_timeout(Some(PROBE_TIMEOUT)).unwrap();
    connections.extend(std::iter::repeat_with(connect).take(FLOOD - 1));

    assert_healthy(server, client, name);
    assert!(read_to_close(&mut connections[0]), "{name}: the oldest connection is still open");
    connections
}

/// Floods the server with each kind of idle or slow connection in turn.
fn flood_with_each_kind(
    server: &Process,
    client: &Client,
    token: Option<&str>,
    get_path: &str,
    post_path: &str,
    sweep: Sweep,
) {
    flood(server, client, "no data", || client.tcp(b""));
    flood(server, client, "partial ClientHello", || client.tcp(PARTIAL_CLIENT_HELLO));
    let post = Request { token, ..Request::post(post_path) };
    let unread = Request { token, window: 0, ..Request::get(get_path) };
    let kinds = [
        ("no request", Http1, Vec::new()),
        ("partial HTTP/1 headers", Http1, b"GET /livez HTTP/1.1\r\nhost: loc".to_vec()),
        ("partial HTTP/2 preface", Http2, h2::PREFACE[..12].to_vec()),
        (
            "partial HTTP/2 headers",
            Http2,
            [h2::start(h2::WINDOW), h2::headers(0, &[(":method", "GET")])].concat(),
        ),
        ("missing HTTP/1 body", Http1, post.encode(Http1)),
        ("missing HTTP/2 body", Http2, post.encode(Http2)),
        ("unread response", Http2, unread.encode(Http2)),
    ];
    for (name, version, bytes) in sweep.select(kinds) {
        flood(server, client, name, || client.tls(version, &bytes).sock);
    }
    for (name, version) in sweep.select([("HTTP/2 keep-alive", Http2), ("HTTP/1 keep-alive", Http1)]) {
        flood(server, client, name, || client.probe(version).sock);
    }
}

#[test]
#[ignore = "slow"]
fn the_sandbox_api_stays_healthy_and_keeps_its_watches_during_floods() {
    let sweep = Sweep::one_in(7);
    let _exclusive = prepare_flood();
    let sandbox = Sandbox::start(OPEN_FILES);
    let watches = [Http1, Http2].map(|version| sandbox.watch_pods(version));
    flood_with_each_kind(&sandbox.process, &sandbox.client, Some(&sandbox.token), PODS, PODS, sweep);
    sandbox.create_pod("after-the-floods");
    for mut watch in watches {
        read_until(&mut watch, b"after-the-floods");
    }
}

#[test]
#[ignore = "slow"]
fn serve_stays_healthy_during_floods() {
    let sweep = Sweep::one_in(7);
    let _exclusive = prepare_flood();
    let scheduler = Scheduler::start(OPEN_FILES);
    flood_with_each_kind(&scheduler.process, &scheduler.client, None, "/livez", "/livez", sweep);
}

#[test]
#[ignore = "slow"]
fn pending_reviews_block_neither_probes_nor_scheduling_with_few_file_descriptors() {
    let _exclusive = prepare_flood();
    let scheduler = Scheduler::start(256);
    let client = &scheduler.client;
    let mut watch = scheduler.sandbox.watch_pods(Http1);
    for (name, token) in [("subject-access-review", None), ("token-review", Some("invalid"))] {
        let request = Request { token, ..Request::get("/metrics") };
        let _held = flood(&scheduler.process, client, name, || client.send(Http1, request).sock);
        scheduler.sandbox.create_pod(name);
        read_until(&mut watch, name.as_bytes());
        read_until(&mut watch, br#""nodeName":"node-1""#);
    }
    let log = scheduler.log();
    assert!(!log.contains("Too many open files"), "{log}");
}

#[test]
fn requests_beyond_the_review_queue_get_status_429() {
    let _exclusive = prepare_flood();
    let scheduler = Scheduler::start(OPEN_FILES);
    let mut held = Vec::new();
    wait_for("a request to be rejected", || {
        for _ in 0..16 {
            let stream = scheduler.client.send(Http1, Request::get("/metrics"));
            stream.sock.set_nonblocking(true).unwrap();
            held.push(stream);
        }
        assert!(held.len() < FLOOD);
        held.iter_mut().any(|stream| {
            let mut status = [0; 12];
            stream.read_exact(&mut status).is_ok() && &status == b"HTTP/1.1 429"
        })
    });
    assert_healthy(&scheduler.process, &scheduler.client, "full review queue");
}

#[cfg(target_os = "linux")]
#[test]
fn the_server_recovers_when_it_runs_out_of_file_descriptors() {
    use rustix::process::{Pid, Resource, Rlimit, prlimit};

    let _exclusive = prepare_flood();
    let sandbox = Sandbox::start(OPEN_FILES);
    let mut watch = sandbox.watch_pods(Http1);
    // The connection limit was derived from the original limit, so `accept` now fails with EMFILE before it is reached.
    let lower = Rlimit { current: Some(100), maximum: Some(100) };
    prlimit(Pid::from_raw(sandbox.process.id().cast_signed()), Resource::Nofile, lower).unwrap();
    let _held: Vec<TcpStream> = (0..200).map(|_| sandbox.client.tcp(b"")).collect();
    assert_healthy(&sandbox.process, &sandbox.client, "EMFILE");
    sandbox.create_pod("after-emfile");
    read_until(&mut watch, b"after-emfile");
}

/// Other systems have only one IPv4 loopback address by default.
#[cfg(target_os = "linux")]
#[test]
fn a_slow_probe_survives_a_flood_from_another_address() {
    use std::io::Write as _;

    let _exclusive = prepare_flood();
    let sandbox = Sandbox::start(OPEN_FILES);
    let client = &sandbox.client;
    let mut probe = client.tls(Http1, b"");
    let runtime = crate::support::wait::Runtime::new().unwrap();
    let _held = flood(&sandbox.process, client, "another address", || {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.2:0".parse().unwrap()).unwrap();
        let stream = runtime.block_on(socket.connect(client.address)).unwrap().into_std().unwrap();
        stream.set_nonblocking(false).unwrap();
        stream
    });
    probe.write_all(&Request::get("/livez").encode(Http1)).unwrap();
    read_until(&mut probe, b"200 OK");
}
