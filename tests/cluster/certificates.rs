//! Tests for client, front proxy, serving and kubeconfig certificates: loading from files or from the
//! cluster, and reloading on change.

use std::path::{Path, PathBuf};

use http_body_util::BodyExt as _;
use kube::{Client, Config};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    generate_simple_self_signed,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::harness::{ControlPlane, Options};
use super::serve_process::ServeProcess;
use crate::support::wait::wait_for;

/// A certificate authority whose certificate is stored in a file.
struct Authority {
    issuer: Issuer<'static, KeyPair>,
    file: PathBuf,
    directory: PathBuf,
}

impl Authority {
    fn new(directory: &Path, name: &str) -> Self {
        let mut params = CertificateParams::new(Vec::<String>::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate().unwrap();
        let file = directory.join(format!("{name}.crt"));
        std::fs::write(&file, params.self_signed(&key).unwrap().pem()).unwrap();
        Self { issuer: Issuer::new(params, key), file, directory: directory.to_owned() }
    }

    /// Issues a client certificate and writes it to `<file>.crt` and its key to `<file>.key`.
    fn client(&self, file: &str, name: &str, group: &str) -> Identity {
        let mut params = CertificateParams::new(Vec::<String>::new()).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        if !group.is_empty() {
            params.distinguished_name.push(DnType::OrganizationName, group);
        }
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        let key = KeyPair::generate().unwrap();
        let cert = params.signed_by(&key, &self.issuer).unwrap();
        let identity = Identity {
            cert: self.directory.join(format!("{file}.crt")),
            key: self.directory.join(format!("{file}.key")),
        };
        std::fs::write(&identity.key, key.serialize_pem()).unwrap();
        std::fs::write(&identity.cert, cert.pem()).unwrap();
        identity
    }
}

#[derive(Clone)]
struct Identity {
    cert: PathBuf,
    key: PathBuf,
}

fn text(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}

/// Requests `/metrics` with an optional client certificate and returns the status code and body, or `None` if
/// the connection fails. If `root` is set, it is the only trusted server certificate.
fn send_request(
    cluster: &ControlPlane,
    served: &ServeProcess,
    identity: Option<&Identity>,
    headers: &[(&str, &str)],
    root: Option<&Path>,
) -> Option<(u16, String)> {
    cluster.runtime().block_on(async {
        let url = format!("https://localhost:{}", served.port);
        let mut config = Config::new(url.parse().unwrap());
        match root {
            Some(root) => {
                let der = CertificateDer::from_pem_file(root).unwrap();
                config.root_cert = Some(vec![der.to_vec()]);
            }
            None => config.accept_invalid_certs = true,
        }
        if let Some(identity) = identity {
            config.auth_info.client_certificate = Some(text(&identity.cert));
            config.auth_info.client_key = Some(text(&identity.key));
        }
        let client = Client::try_from(config).unwrap();
        let mut request = http::Request::get("/metrics");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = client.send(request.body(kube::client::Body::empty()).unwrap()).await.ok()?;
        let status = response.status().as_u16();
        let bytes = response.into_body().collect().await.ok()?.to_bytes();
        Some((status, String::from_utf8(bytes.to_vec()).unwrap()))
    })
}

fn status(
    cluster: &ControlPlane,
    served: &ServeProcess,
    identity: Option<&Identity>,
    headers: &[(&str, &str)],
) -> u16 {
    send_request(cluster, served, identity, headers, None).map_or(0, |(status, _)| status)
}

/// Grants `group` permission to read `/metrics`.
fn let_read(cluster: &ControlPlane, group: &str) {
    let role = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "metrics"},
        "rules": [{"nonResourceURLs": ["/metrics"], "verbs": ["get"]}],
    });
    cluster.create("clusterroles", role);
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "metrics"},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": group}],
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "metrics"},
    });
    cluster.create("clusterrolebindings", binding);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn client_ca_file_authenticates_clients_and_is_reloaded() {
    let cluster = ControlPlane::start(Options::default());
    let_read(&cluster, "readers");
    let directory = TempDir::new().unwrap();
    let (first, second) =
        (Authority::new(directory.path(), "first"), Authority::new(directory.path(), "second"));
    let file = directory.path().join("clients.crt");
    std::fs::copy(&first.file, &file).unwrap();
    let served = ServeProcess::start(&cluster, &["--leader-elect=false", "--client-ca-file", &text(&file)]);
    let reader = first.client("reader", "ann", "readers");
    let stranger = first.client("stranger", "bob", "");
    let other = second.client("other", "ann", "readers");
    let of = |identity| status(&cluster, &served, Some(identity), &[]);
    assert_eq!((of(&reader), of(&stranger), of(&other)), (200, 403, 401));
    assert_eq!(status(&cluster, &served, None, &[]), 403);
    let (_, denial) = send_request(&cluster, &served, Some(&stranger), &[], None).unwrap();
    assert!(denial.contains("User \\\"bob\\\" cannot get path"), "{denial}");
    // Request headers are ignored unless the client is a front proxy.
    assert_eq!(
        status(
            &cluster,
            &served,
            Some(&stranger),
            &[("x-remote-user", "ann"), ("x-remote-group", "readers")]
        ),
        403
    );

    std::fs::copy(&second.file, &file).unwrap();
    wait_for("the other authority counts", || of(&other) == 200 && of(&reader) == 401);
    // An invalid CA file is logged, and the previous CA stays in use.
    std::fs::write(&file, "nonsense").unwrap();
    wait_for("the reload failure is logged", || served.log().contains("Unable to load new content"));
    assert_eq!((of(&other), of(&reader)), (200, 401));
    let (_, metrics) = send_request(&cluster, &served, Some(&other), &[], None).unwrap();
    let line = "workqueue_retries_total{name=\"DynamicCABundle-client-ca-bundle\"} ";
    let retries = metrics.lines().find_map(|fixture| fixture.strip_prefix(line));
    assert!(retries.is_some_and(|n| n != "0"), "{retries:?}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn client_ca_and_front_proxy_settings_are_loaded_from_the_cluster() {
    let directory = TempDir::new().unwrap();
    let (clients, proxies) =
        (Authority::new(directory.path(), "clients"), Authority::new(directory.path(), "proxies"));
    let flags = format!(
        "--client-ca-file={} --requestheader-client-ca-file={} --requestheader-allowed-names=front-proxy \
         --requestheader-username-headers=X-Remote-User --requestheader-group-headers=X-Remote-Group \
         --requestheader-extra-headers-prefix=X-Remote-Extra-",
        text(&clients.file),
        text(&proxies.file)
    );
    let cluster = ControlPlane::start(Options { flags: &flags, ..Options::default() });
    let_read(&cluster, "readers");
    let served = ServeProcess::start(&cluster, &["--leader-elect=false"]);
    let reader = clients.client("reader", "ann", "readers");
    let proxy = proxies.client("proxy", "front-proxy", "");
    let impostor = proxies.client("impostor", "test-user", "");
    let of = |identity, headers: &[(&str, &str)]| status(&cluster, &served, Some(identity), headers);
    wait_for("the cluster's authority counts", || of(&reader, &[]) == 200);
    let ann: [(&str, &str); 2] = [("X-Remote-User", "ann"), ("X-Remote-Group", "readers")];
    assert_eq!(of(&proxy, &ann), 200);
    assert_eq!(of(&proxy, &[("X-Remote-User", "bob")]), 403);
    let (_, denial) =
        send_request(&cluster, &served, Some(&proxy), &[("X-Remote-User", "bob")], None).unwrap();
    assert!(denial.contains("User \\\"bob\\\""), "{denial}");
    // A proxy is unauthorized without a user header or if its name is not allowed. Headers from other clients
    // are ignored.
    assert_eq!(of(&proxy, &[]), 401);
    assert_eq!(of(&impostor, &ann), 401);
    assert_eq!(status(&cluster, &served, None, &ann), 403);

    // The work queues are exactly those that kube-scheduler has in this configuration.
    let (_, metrics) = send_request(&cluster, &served, Some(&reader), &[], None).unwrap();
    let names: Vec<&str> = metrics
        .lines()
        .filter_map(|line| line.strip_prefix("workqueue_adds_total{name=\"")?.split('"').next())
        .collect();
    let expected = [
        "DynamicConfigMapCABundle-client-ca",
        "DynamicServingCertificateController",
        "RequestHeaderAuthRequestController",
    ];
    assert_eq!(names, expected);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serving_certificate_is_generated_in_cert_dir_and_reloaded() {
    let cluster = ControlPlane::start(Options::default());
    let directory = TempDir::new().unwrap();
    let certs = directory.path().join("certs");
    let served = ServeProcess::start(&cluster, &["--leader-elect=false", "--cert-dir", &text(&certs)]);
    let (cert, key) = (certs.join("kube-scheduler.crt"), certs.join("kube-scheduler.key"));
    assert_eq!((super::serve::mode_of(&cert), super::serve::mode_of(&key)), (0o644, 0o600));
    let first = directory.path().join("first.crt");
    std::fs::copy(&cert, &first).unwrap();
    let shows = |root: &Path| send_request(&cluster, &served, None, &[], Some(root)).is_some();
    assert!(shows(&first));

    // The certificate is written before its key. The old pair stays in use until both match.
    let new = generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let second = directory.path().join("second.crt");
    std::fs::write(&second, new.cert.pem()).unwrap();
    std::fs::copy(&second, &cert).unwrap();
    wait_for("the reload failure is logged", || served.log().contains("Unable to load new content"));
    assert!(shows(&first) && !shows(&second));
    std::fs::write(&key, new.signing_key.serialize_pem()).unwrap();
    wait_for("the new one is shown", || shows(&second));
    assert!(!shows(&first));
    drop(served);

    // The next instance reuses the existing pair.
    let served = ServeProcess::start(&cluster, &["--leader-elect=false", "--cert-dir", &text(&certs)]);
    assert!(send_request(&cluster, &served, None, &[], Some(&second)).is_some());
}

/// A control plane with audit logging and a client CA, and a client certificate for the user `ann`.
struct ClientCertFixture {
    directory: TempDir,
    authority: Authority,
    cluster: ControlPlane,
    own: Identity,
    /// The path at which the test writes its kubeconfig.
    kubeconfig: PathBuf,
}

impl ClientCertFixture {
    fn start() -> Self {
        let directory = TempDir::new().unwrap();
        let authority = Authority::new(directory.path(), "clients");
        let flags = format!("--client-ca-file={}", text(&authority.file));
        let cluster = ControlPlane::start(Options { flags: &flags, has_audit: true, ..Options::default() });
        let own = authority.client("own", "ann", "system:masters");
        let kubeconfig = directory.path().join("kubeconfig");
        Self { directory, authority, cluster, own, kubeconfig }
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn kubeconfig_client_certificate_is_reloaded() {
    let ClientCertFixture { directory: _dir, authority, cluster, own, kubeconfig } =
        ClientCertFixture::start();
    let user = json!({"client-certificate": text(&own.cert), "client-key": text(&own.key)});
    std::fs::write(&kubeconfig, cluster.kubeconfig_text(&user)).unwrap();
    let flags = [
        "--leader-elect-lease-duration=4s",
        "--leader-elect-renew-deadline=3s",
        "--leader-elect-retry-period=1s",
    ];
    let served = ServeProcess::start_as(&cluster, &kubeconfig, &flags);
    let renews = |name: &str| {
        cluster.audit().iter().any(|line: &Value| {
            line["user"]["username"] == name
                && line["objectRef"]["resource"] == "leases"
                && line["verb"] == "update"
        })
    };
    wait_for("it renews its lease as the first", || renews("ann"));
    authority.client("own", "bob", "system:masters");
    wait_for("it renews its lease as the second", || renews("bob"));
    assert!(!served.log().contains("Leaderelection lost"), "{}", served.log());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn kubectl_flags_set_client_certificate_and_impersonation() {
    let ClientCertFixture { directory: _dir, authority: _, cluster, own, kubeconfig } =
        ClientCertFixture::start();
    std::fs::write(&kubeconfig, cluster.kubeconfig_text(&json!({}))).unwrap();
    let (cert, key) = (text(&own.cert), text(&own.key));
    let flags = ["--client-certificate", &cert, "--client-key", &key];
    let as_other_user = [
        "--as=bob",
        "--as-group=system:masters",
        "--as-uid=42",
        "--as-user-extra=reason=a",
        "--as-user-extra=reason=b",
    ];
    let flags: Vec<&str> = flags.into_iter().chain(as_other_user).collect();
    let live = super::harness::Live::start(&kubeconfig, &flags);
    let lines = cluster.audit();
    let line = lines.iter().find(|line| line["impersonatedUser"]["username"] == "bob").unwrap();
    assert_eq!(line["user"]["username"], "ann");
    let other = &line["impersonatedUser"];
    assert_eq!(other["uid"], "42");
    assert_eq!(other["extra"]["reason"], json!(["a", "b"]));
    assert_eq!(live.end(), Some(0));
}
