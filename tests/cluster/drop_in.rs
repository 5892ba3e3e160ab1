//! Runs `serve` and kube-scheduler with the same command line, and compares what their clients and operators see.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::harness::{ControlPlane, Options, configuration, controlplane};
use super::serve_process::ServeProcess;
use crate::support::process::{Command, program};
use crate::support::pty::{PtyCommand, kill};
use crate::support::wait::{wait_for, wait_for_with};

const ADMIN: &str = "schedscope-test-admin";

fn spawn_serve(kubeconfig: &Path, flags: &[&str]) -> ServeProcess {
    ServeProcess::spawn(program(), &["serve"], kubeconfig, flags)
}

/// Starts `serve` and kube-scheduler, and waits until both are ready.
fn start_both(cluster: &ControlPlane, flags: &[&str]) -> [ServeProcess; 2] {
    let flags = [&["--leader-elect=false"], flags].concat();
    let kubeconfig = cluster.kubeconfig();
    let theirs = ServeProcess::spawn(controlplane(), &["kube-scheduler"], &kubeconfig, &flags);
    let mut both = [spawn_serve(&kubeconfig, &flags), theirs];
    for process in &mut both {
        wait_for("the scheduler is ready", || {
            assert!(process.is_running(), "{}", process.log());
            process.status(cluster, "", "/readyz") == Some(200)
        });
    }
    both
}

/// Writes a self-signed ECDSA certificate, and returns `CERT,KEY`.
fn write_certificate(dir: &TempDir, common_name: &str, dns_name: &str) -> String {
    let mut params = rcgen::CertificateParams::new([dns_name.to_owned()]).unwrap();
    params.distinguished_name.push(rcgen::DnType::CommonName, common_name);
    let key = rcgen::KeyPair::generate().unwrap();
    let [cert_file, key_file] = ["crt", "key"].map(|it| dir.path().join(format!("{common_name}.{it}")));
    std::fs::write(&cert_file, params.self_signed(&key).unwrap().pem()).unwrap();
    std::fs::write(&key_file, key.serialize_pem()).unwrap();
    format!("{},{}", cert_file.display(), key_file.display())
}

/// Runs OpenSSL's client, and returns its output if the handshake succeeds.
fn openssl(process: &ServeProcess, arguments: &str, input: &[u8]) -> Option<String> {
    let output = Command::new("openssl")
        .args(["s_client", "-connect", &format!("127.0.0.1:{}", process.port)])
        .args(arguments.split_whitespace())
        .input(input)
        .output()
        .expect("this test needs openssl");
    let output = String::from_utf8_lossy(&output.stdout).into_owned();
    (output.contains("Cipher is TLS") || output.contains("Cipher is ECDHE")).then_some(output)
}

/// Asserts for both schedulers whether each handshake fails (`None`) or has some text in its description.
#[track_caller]
fn assert_handshakes(both: &[ServeProcess; 2], cases: &[(&str, Option<&str>)]) {
    for (name, process) in ["serve", "kube-scheduler"].into_iter().zip(both) {
        for (arguments, expected) in cases {
            let output = openssl(process, arguments, b"").map(|text| text.replace(" = ", "="));
            let is_expected = match (&output, expected) {
                (Some(output), Some(expected)) => output.contains(expected),
                (output, expected) => output.is_none() && expected.is_none(),
            };
            assert!(is_expected, "{name}: {arguments}: expected {expected:?}, got {output:?}");
        }
    }
}

/// Requests a page with an `Accept` header, and returns the response with its headers.
fn page(process: &ServeProcess, path: &str, accept: &str) -> String {
    let request = format!(
        "GET {path} HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer {ADMIN}\r\nAccept: {accept}\r\n\r\n"
    );
    let output = openssl(process, "-tls1_2 -ign_eof", request.as_bytes()).unwrap();
    output.split_once("HTTP/1.").unwrap().1.to_owned()
}

fn object(process: &ServeProcess, path: &str, kind: &str) -> Value {
    let response = page(process, path, &format!("application/json;v=v1beta1;g=config.k8s.io;as={kind}"));
    assert!(
        response.contains(&format!("application/json;g=config.k8s.io;v=v1beta1;as={kind}")),
        "{response}"
    );
    let body = response.split_once("\r\n\r\n").unwrap().1;
    serde_json::Deserializer::from_str(body).into_iter().next().unwrap().unwrap()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn hardened_command_line_has_the_same_effect_as_in_kube_scheduler() {
    let cluster = ControlPlane::start(Options::default());
    let dir = TempDir::new().unwrap();
    let default = write_certificate(&dir, "default", "localhost");
    let (cert, key) = default.split_once(',').unwrap();
    let sni = |name, dns_name, names| {
        format!("--tls-sni-cert-key={}{names}", write_certificate(&dir, name, dns_name))
    };
    #[rustfmt::skip]
    let flags = [
        "--profiling=false", "--contention-profiling=0", "-v=1", "--v", "2", "--master=", "--cert-dir", "",
        "--tls-cert-file", cert, "--tls-private-key-file", key, "--tls-min-version=VersionTLS12",
        "--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_RSA_WITH_AES_128_GCM_SHA256",
        "--tls-cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "--tls-curve-preferences=23,24",
        "--disable-http2-serving", "--permit-port-sharing=true", "--permit-address-sharing",
        &sni("extracted", "a.example", ""), &sni("wildcard", "unused", ":*.example,*.test"),
        &sni("overridden", "b.example", ""), &sni("explicit", "unused", ":b.example"),
        "--feature-gates=kube:SchedulerPopFromBackoffQ=false", "--feature-gates", "kube:OpportunisticBatching=false",
        "--disabled-metrics=scheduler_preemption_victims", "--leader-elect-retry-period=1.5s",
        "--allow-metric-labels=\"scheduler_pending_pods,queue=active,gated\"", "--log-flush-frequency=1s",
        "--authentication-tolerate-lookup-failure=false", "--authorization-webhook-cache-authorized-ttl=0s",
    ];
    let both = start_both(&cluster, &flags);
    let [ours, theirs] = &both;
    assert_handshakes(
        &both,
        &[
            ("-tls1_3", Some("CN=default")),
            ("-tls1_2 -cipher ECDHE-ECDSA-AES256-GCM-SHA384", Some("")),
            ("-tls1_2 -cipher ECDHE-ECDSA-CHACHA20-POLY1305", Some("")),
            ("-tls1_2 -cipher ECDHE-ECDSA-AES128-GCM-SHA256", None),
            ("-tls1_3 -groups P-384", Some("")),
            ("-tls1_3 -groups X25519", None),
            ("-alpn h2,http/1.1", Some("ALPN protocol: http/1.1")),
            ("-servername a.example", Some("CN=extracted")),
            ("-servername B.example", Some("CN=explicit")),
            ("-servername c.test", Some("CN=wildcard")),
            ("-servername d.c.test", Some("CN=default")),
        ],
    );

    let [our_flags, their_flags] = both.each_ref().map(|process| {
        serde_json::from_value::<BTreeMap<String, String>>(object(process, "/flagz", "Flagz")["flags"].take())
            .unwrap()
    });
    assert!(their_flags.len() >= 60, "{their_flags:?}");
    // Other builds of kube-scheduler have the flags of the JSON format.
    assert!(
        our_flags.contains_key("log-json-split-stream")
            && our_flags.contains_key("log-json-info-buffer-size")
    );
    for (name, value) in &their_flags {
        let our_value = our_flags.get(name).unwrap_or_else(|| panic!("--{name} is missing"));
        let may_differ = ["secure-port", "feature-gates", "tls-sni-cert-key"].contains(&name.as_str());
        assert!(may_differ || our_value == value, "--{name}: {our_value}, expected {value}");
    }
    for field in ["kind", "apiVersion", "metadata", "emulationVersion", "paths"] {
        assert_eq!(object(ours, "/statusz", "Statusz")[field], object(theirs, "/statusz", "Statusz")[field]);
    }
    for path in ["/flagz", "/statusz"] {
        let [our_heading, their_heading] = both.each_ref().map(|process| {
            assert_eq!(process.status(&cluster, "", path), Some(403));
            assert!(page(process, path, "application/json").starts_with("0 406"));
            let (_, text) = process.get(&cluster, ADMIN, path).unwrap();
            text.lines().take(3).collect::<Vec<_>>().join("\n")
        });
        assert_eq!(our_heading, their_heading);
    }
    let [our_metrics, their_metrics] = both.each_ref().map(|process| {
        assert_eq!(process.status(&cluster, ADMIN, "/debug/pprof/"), Some(404));
        let (_, text) = process.get(&cluster, ADMIN, "/metrics").unwrap();
        let is_affected = |line: &&str| {
            let names = ["scheduler_preemption_victims", "scheduler_pending_pods", "disabled_metrics_total"];
            names.iter().any(|name| line.starts_with(name))
                || line.contains("name=\"SchedulerPopFromBackoffQ\"")
                || line.contains("name=\"OpportunisticBatching\"")
        };
        text.lines().filter(is_affected).collect::<Vec<_>>().join("\n")
    });
    assert!(their_metrics.contains("queue=\"unexpected\""), "{their_metrics}");
    assert_eq!(our_metrics, their_metrics);
    for note in ["TLS_RSA_WITH_AES_128_GCM_SHA256", "\"Flag has no effect\" flag=\"--log-flush-frequency\""] {
        assert!(ours.log().contains(note), "{}", ours.log());
    }
    // HTTP/2 is not served to a client that starts it without negotiation either.
    let preface =
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0\0\0\x08\x07\0\0\0\0\0\0\0\0\0\0\0\0\0";
    assert!(!openssl(ours, "-ign_eof", preface).unwrap().contains("\x04\0\0\0\0\0"));
    drop(both);

    let both = start_both(&cluster, &["--tls-min-version", "VersionTLS13", "--emulated-version=kube=1.35"]);
    for process in &both {
        assert_eq!(process.status(&cluster, ADMIN, "/statusz"), Some(404), "the page is alpha in v1.35");
    }
    assert_handshakes(&both, &[("-tls1_2", None), ("-tls1_3 -alpn h2", Some("ALPN protocol: h2"))]);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn written_configuration_is_that_of_kube_scheduler() {
    let dir = TempDir::new().unwrap();
    let kubeconfig = dir.path().join("kubeconfig");
    let text = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": "http://127.0.0.1:1"}}],
        "contexts": [{"name": "test", "context": {"cluster": "test"}}],
    });
    std::fs::write(&kubeconfig, text.to_string()).unwrap();
    let config =
        configuration("ours", &format!("clientConnection: {{kubeconfig: {}}}\n", kubeconfig.display()));
    let config = format!("--config={}", config.path().display());
    let flags =
        ["--secure-port=0", "--kube-api-qps=7.5", "--profiling=false", "--leader-elect-renew-deadline=2.5s"];
    // The default name of the Lease differs for a configuration without a `default-scheduler` profile.
    let flags = [&flags[..], &["--leader-elect-resource-name=lock"]].concat();
    for more in [format!("--kubeconfig={}", kubeconfig.display()), config] {
        let write = |program: &Path, subcommand: &[&str]| {
            let file = dir.path().join(subcommand[0]);
            let mut command = Command::new(program);
            let output =
                command.args(subcommand).args(&flags).arg(&more).arg("--write-config-to").arg(&file).output();
            assert!(output.as_ref().unwrap().status.success(), "{output:?}");
            serde_saphyr::from_str::<Value>(&std::fs::read_to_string(file).unwrap()).unwrap()
        };
        let ours = write(program(), &["serve", "--kubernetes-version=1.36"]);
        assert_eq!(ours, write(controlplane(), &["kube-scheduler"]), "{more}");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn security_flags_are_enforced_or_prevent_the_start() {
    let tokens = "unprivileged,unprivileged,unprivileged,\"\"\n";
    let cluster = ControlPlane::start(Options { tokens, ..Options::default() });
    let unprivileged =
        format!("--authentication-kubeconfig={}", cluster.kubeconfig_of("unprivileged").display());
    for (flags, error) in [
        (&["--tls_min_version=VersionTLS14"][..], "VersionTLS13"),
        (&["--tls-cipher-suites=TLS_NULL"], "TLS_NULL not supported"),
        (&["--tls-curve-preferences=4588"], "include at least one of"),
        (&["--tls-sni-cert-key=a.crt,a.key:10.0.0.1"], "IP address"),
        (&["--tls-sni-cert-key=missing.crt,missing.key"], "missing.crt"),
        (&["--authentication-tolerate-lookup-failure=false", &unprivileged], "is forbidden"),
    ] {
        let mut process = spawn_serve(&cluster.kubeconfig(), flags);
        wait_for("the process exits", || !process.is_running());
        assert!(process.wait() == Some(2) && process.log().contains(error), "{flags:?}: {}", process.log());
    }

    let config: Value = serde_json::from_str(&cluster.kubeconfig_text(&json!({}))).unwrap();
    let server = config["clusters"][0]["cluster"]["server"].as_str().unwrap();
    let flags = [
        &format!("--master={}", server.replace("://", "://ann:secret@")),
        "--authorization-webhook-cache-authorized-ttl=1h",
        "--authorization-webhook-cache-unauthorized-ttl=0s",
        "--tls-cipher-suites=TLS_AES_256_GCM_SHA384",
    ];
    let served = spawn_serve(&cluster.kubeconfig(), &flags);
    wait_for("the request is denied", || served.status(&cluster, "unprivileged", "/flagz") == Some(403));
    assert!(openssl(&served, "-tls1_3 -ciphersuites TLS_AES_256_GCM_SHA384", b"").is_some());
    assert!(openssl(&served, "-tls1_3 -ciphersuites TLS_AES_128_GCM_SHA256", b"").is_none());
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "test"},
        "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "User", "name": "unprivileged"}],
    });
    let set_allowed = |is_allowed: bool| {
        let path = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";
        let sent = match is_allowed {
            true => cluster.send("POST", path, "application/json", &binding),
            false => cluster.send("DELETE", &format!("{path}/test"), "application/json", &json!({})),
        };
        sent.unwrap();
        let is_allowed_now =
            || cluster.get(&format!("{server}/api/v1/nodes"), "unprivileged").unwrap().0 == 200;
        wait_for("the API server applies the change", || is_allowed_now() == is_allowed);
    };
    set_allowed(true);
    let (status, text) = served.get(&cluster, "unprivileged", "/flagz").unwrap();
    assert_eq!(status, 200, "the denial was cached");
    assert!(text.contains("master: https://") && !(text + &served.log()).contains("secret"));
    set_allowed(false);
    assert_eq!(served.status(&cluster, "unprivileged", "/flagz"), Some(200), "the permission was not cached");
}

/// Sends SIGUSR2 and returns the dump without the headers of its two log entries.
fn dump(process: &ServeProcess) -> String {
    const QUEUE: &str = "\"Dump of scheduling queue\"";
    let n_before = process.log().len();
    kill("USR2", process.pid());
    wait_for_with("the dump", || process.log()[n_before..].contains(QUEUE), || process.log());
    let log = process.log().split_off(n_before);
    let entry = |message: &str| log.split_once(message).unwrap().1.split("\n >").next().unwrap();
    [entry("\"Dump of cached NodeInfo\""), entry(QUEUE)].join("\n")
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn sigusr2_logs_the_same_dump_as_kube_scheduler_and_scheduling_continues() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod_with("running", "default-scheduler", "100m", json!({"nodeName": "n0"}));
    cluster.create_pod("big", "default-scheduler", "64");
    let [mut ours, theirs] = start_both(&cluster, &[]);
    let [our_dump, their_dump] = [&ours, &theirs].map(|process| {
        let mut text = String::new();
        wait_for("the pod is unschedulable", || {
            text = dump(process);
            text.contains("unschedulablePods:1")
        });
        text
    });
    assert!(their_dump.contains("name: running") && their_dump.contains("name: big"), "{their_dump}");
    assert_eq!(our_dump, their_dump);
    drop(theirs);
    cluster.create_pod("later", "default-scheduler", "100m");
    wait_for("the pod is bound", || cluster.pod("later").unwrap()["spec"]["nodeName"] == "n0");
    assert_eq!(ours.end(), Some(0));
    assert_eq!(ours.files(), Vec::<String>::new(), "no audit file was requested");

    let (kubeconfig, log) = (cluster.kubeconfig(), tempfile::NamedTempFile::new().unwrap());
    let arguments =
        ["live", "--kubeconfig", kubeconfig.to_str().unwrap(), "--log-file", log.path().to_str().unwrap()];
    let mut console = PtyCommand::new(&arguments).size(120, 36).start();
    console.wait_text("pod/big");
    kill("USR2", console.pid());
    wait_for("the dump", || {
        std::fs::read_to_string(log.path()).unwrap().contains("name: big, namespace: default")
    });
    console.send("q");
    assert_eq!(console.wait_exit(), 0);
}
