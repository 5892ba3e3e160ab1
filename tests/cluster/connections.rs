//! Runs kubectl and schedscope with the same kubeconfig and environment, and checks that both connect or both refuse.
//!
//! The server is a TLS front that presents any certificate, for a real API server. Client certificates go to that directly.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    date_time_ymd,
};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, kubectl};
use super::proxy::Proxy;
use crate::support::process::Command;

/// A name that only the proxies resolve.
const REMOTE: &str = "api.example.invalid";
const TOKEN: &str = "schedscope-test-admin";
/// A port on which nothing listens.
const DEAD: &str = "127.0.0.1:2";

/// A certificate with its key, both as PEM.
#[derive(Clone)]
struct Pair {
    certificate: String,
    key: String,
    params: CertificateParams,
}

/// Creates a certificate for 127.0.0.1 and [`REMOTE`]. Without an issuer, it is self-signed.
fn issue(name: &str, issuer: Option<&Pair>, change: impl FnOnce(&mut CertificateParams)) -> Pair {
    let mut params = CertificateParams::new(["127.0.0.1", REMOTE].map(String::from)).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    change(&mut params);

    let key = KeyPair::generate().unwrap();
    let certificate = match issuer {
        Some(it) => {
            params.signed_by(&key, &Issuer::new(it.params.clone(), KeyPair::from_pem(&it.key).unwrap()))
        }
        None => params.self_signed(&key),
    };
    Pair { certificate: certificate.unwrap().pem(), key: key.serialize_pem(), params }
}

fn as_ca(params: &mut CertificateParams) {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
}

fn expired(params: &mut CertificateParams) {
    params.not_after = date_time_ymd(2020, 1, 1);
}

fn for_other_name(params: &mut CertificateParams) {
    params.subject_alt_names = vec![rcgen::SanType::DnsName("other.example".try_into().unwrap())];
}

fn for_clients(params: &mut CertificateParams) {
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    params.distinguished_name.push(DnType::OrganizationName, "system:masters");
}

/// Accepts connections on a new port until the test ends, and returns the port.
fn listen(handle: impl Fn(TcpStream) -> io::Result<()> + Clone + Send + 'static) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let handle = handle.clone();
            thread::spawn(move || handle(stream));
        }
    });
    port
}

fn relay(mut client: TcpStream, port: u16) -> io::Result<()> {
    let mut server = TcpStream::connect(("127.0.0.1", port))?;
    let mut from_server = server.try_clone()?;
    let mut to_client = client.try_clone()?;
    thread::spawn(move || io::copy(&mut from_server, &mut to_client));

    io::copy(&mut client, &mut server)?;
    server.shutdown(Shutdown::Both)
}

/// A proxy for `CONNECT` (RFC 9110, 9.3.6) that requires `header`, and resolves every name to this machine.
fn http_proxy(header: &'static str) -> u16 {
    listen(move |mut client| {
        let lines = BufReader::new(&client).lines().map_while(Result::ok);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        if !head.join("\n").contains(header) {
            return client.write_all(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
        }

        let port = head[0].split([' ', ':']).nth(2).unwrap().parse().unwrap();
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
        relay(client, port)
    })
}

/// A SOCKS5 proxy (RFC 1928 and 1929) for names. It requires the password `p@ss` if `has_password` is set.
fn socks_proxy(has_password: bool) -> u16 {
    fn read(stream: &mut TcpStream, n: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; n];
        stream.read_exact(&mut bytes).map(|()| bytes)
    }
    /// Skips `n` bytes, and reads a field that starts with its length.
    fn field(stream: &mut TcpStream, n: usize) -> io::Result<Vec<u8>> {
        let length = read(stream, n + 1)?[n];
        read(stream, length.into())
    }

    listen(move |mut client| {
        field(&mut client, 1)?;
        client.write_all(&[5, if has_password { 2 } else { 0 }])?;
        if has_password {
            field(&mut client, 1)?;
            let is_wrong = field(&mut client, 0)? != b"p@ss";
            client.write_all(&[1, is_wrong.into()])?;
        }

        field(&mut client, 4)?;
        let port = read(&mut client, 2)?;
        client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0])?;
        relay(client, u16::from_be_bytes([port[0], port[1]]))
    })
}

/// One way to connect.
#[derive(Clone)]
struct Setup {
    cluster: Value,
    user: Value,
    variables: Vec<(&'static str, String)>,
    flags: Vec<String>,
}

impl Setup {
    fn cluster(mut self, field: &str, value: impl Into<Value>) -> Self {
        self.cluster[field] = value.into();
        self
    }

    fn env(mut self, name: &'static str, value: impl Into<String>) -> Self {
        self.variables.push((name, value.into()));
        self
    }

    fn flag(mut self, flag: &str) -> Self {
        self.flags.push(flag.to_owned());
        self
    }

    /// Returns whether the command can list pods, and its standard error. The kubeconfig is the file `config`.
    fn run(&self, mut command: Command, directory: &Path) -> (bool, String) {
        let kubeconfig = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "c", "cluster": self.cluster}],
            "users": [{"name": "u", "user": self.user}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        });
        std::fs::write(directory.join("config"), kubeconfig.to_string()).unwrap();

        command.args(&self.flags).current_dir(directory).env("HOME", directory).env("KUBECONFIG", "config");
        let output = command.envs(self.variables.clone()).output().unwrap();
        let has_pod = String::from_utf8_lossy(&output.stdout).contains("probe");
        (has_pod, String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

struct Testbed {
    cluster: ControlPlane,
    /// Serves plain HTTP, and adds the credentials.
    backend: Proxy,
    directory: PathBuf,
    ca: Pair,
}

impl Testbed {
    fn file(&self, name: &str, text: &str) -> String {
        std::fs::write(self.directory.join(name), text).unwrap();
        name.to_owned()
    }

    /// Starts a server that presents `chain`, and signs its handshakes with the key of `signer`.
    fn front(&self, chain: &[&Pair], signer: &Pair) -> u16 {
        let chain = chain.iter().map(|it| CertificateDer::from_pem_slice(it.certificate.as_bytes()).unwrap());
        let key = PrivateKeyDer::from_pem_slice(signer.key.as_bytes()).unwrap();
        let key = rustls::crypto::ring::sign::any_supported_type(&key).unwrap();
        let identity = Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain.collect(), key)));
        let tls = rustls::ServerConfig::builder_with_provider(Arc::new(schedscope_https::crypto::provider()));
        let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let tls = tls.with_cert_resolver(identity);
        let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(tls));

        let backend = port_in(self.backend.kubeconfig());
        let listener = self.cluster.runtime().block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let port = listener.local_addr().unwrap().port();
        self.cluster.runtime().spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let handshake = acceptor.accept(stream);
                tokio::spawn(async move {
                    let mut server = tokio::net::TcpStream::connect(("127.0.0.1", backend)).await?;
                    tokio::io::copy_bidirectional(&mut handshake.await?, &mut server).await
                });
            }
        });
        port
    }

    fn trusting(trusted: &Pair, host: &str, port: u16) -> Setup {
        let data = STANDARD.encode(&trusted.certificate);
        let cluster = json!({"server": format!("https://{host}:{port}"), "certificate-authority-data": data});
        Setup { cluster, user: json!({"token": TOKEN}), variables: Vec::new(), flags: Vec::new() }
    }

    fn serving(&self, chain: &[&Pair], trusted: &Pair) -> Setup {
        Self::trusting(trusted, "127.0.0.1", self.front(chain, chain[0]))
    }

    fn server_certificates(&self) -> Vec<(&'static str, bool, Setup)> {
        let ca = &self.ca;
        let leaf = issue("leaf", Some(ca), |_| {});
        let intermediate = issue("intermediate", Some(ca), as_ca);
        let impostor = issue("ca", None, as_ca);
        let old_ca = issue("old", None, |it| _ = [as_ca, expired].map(|change| change(it)));
        let signed =
            |change: fn(&mut CertificateParams)| self.serving(&[&issue("leaf", Some(ca), change)], ca);
        let pinned = |change: fn(&mut CertificateParams)| {
            let own = issue("own", None, change);
            self.serving(&[&own], &own)
        };
        let below =
            |issuer: &Pair, trusted: &Pair| self.serving(&[&issue("leaf", Some(issuer), |_| {})], trusted);
        let no_ca = issue("no-ca", None, |it| it.is_ca = IsCa::ExplicitNoCa);

        vec![
            ("signed by the CA", true, signed(|_| {})),
            (
                "with an intermediate",
                true,
                self.serving(&[&issue("leaf", Some(&intermediate), |_| {}), &intermediate], ca),
            ),
            ("the CA itself", true, pinned(as_ca)),
            ("self-signed and trusted", true, pinned(|_| {})),
            ("the leaf is trusted", true, self.serving(&[&leaf], &leaf)),
            ("signed, and marked as a CA", true, signed(as_ca)),
            ("tls-server-name", true, signed(for_other_name).cluster("tls-server-name", "other.example")),
            ("another CA with the same name", false, below(&impostor, ca)),
            (
                "marked as a CA by another CA",
                false,
                self.serving(&[&issue("leaf", Some(&impostor), as_ca)], ca),
            ),
            ("a lookalike of the trusted one", false, self.serving(&[&impostor], ca)),
            ("the intermediate is missing", false, below(&intermediate, ca)),
            ("another name", false, signed(for_other_name)),
            ("expired", false, signed(expired)),
            ("not valid yet", false, signed(|it| it.not_before = date_time_ymd(2099, 1, 1))),
            ("only for clients", false, signed(for_clients)),
            ("trusted, for another name", false, pinned(for_other_name)),
            ("trusted, and expired", false, pinned(expired)),
            ("trusted, only for clients", false, pinned(for_clients)),
            (
                "trusted, without its key",
                false,
                Self::trusting(ca, "127.0.0.1", self.front(&[ca], &impostor)),
            ),
            (
                "marked as a CA, and expired",
                false,
                signed(|it| _ = [as_ca, expired].map(|change| change(it))),
            ),
            ("an expired CA", false, below(&old_ca, &old_ca)),
            ("signed by a trusted leaf", false, below(&no_ca, &no_ca)),
            ("insecure with a CA", false, signed(|_| {}).cluster("insecure-skip-tls-verify", true)),
            ("the insecure flag with a CA", true, signed(expired).flag("--insecure-skip-tls-verify")),
        ]
    }

    fn files_and_proxies(&self) -> Vec<(&'static str, bool, Setup)> {
        let leaf = issue("leaf", Some(&self.ca), |_| {});
        let port = self.front(&[&leaf], &leaf);
        let local = || Self::trusting(&self.ca, "127.0.0.1", port);
        let remote = |proxy: &str| Self::trusting(&self.ca, REMOTE, port).env("HTTPS_PROXY", proxy);
        let http = format!("127.0.0.1:{}", http_proxy(""));
        let socks = socks_proxy(false);
        let guarded =
            |password: &str| format!("http://u:{password}@127.0.0.1:{}", http_proxy("Basic dTpwQHNz"));

        let bundle = [&*self.ca.key, &issue("other", None, as_ca).certificate, &self.ca.certificate].concat();
        let bundle = self.file("bundle.pem", &bundle);
        let unselected = self.file("unselected", "apiVersion: v1\nkind: Config\ncurrent-context: \"\"\n");

        vec![
            (
                "a bundle, and an empty field",
                true,
                local().cluster("certificate-authority-data", "").cluster("certificate-authority", bundle),
            ),
            (
                "a missing CA file",
                false,
                local().cluster("certificate-authority-data", "").cluster("certificate-authority", "gone"),
            ),
            ("a server without a scheme", false, local().cluster("server", format!("127.0.0.1:{port}"))),
            ("a missing file in the list", true, local().env("KUBECONFIG", "gone:config::also-gone")),
            ("an empty context in the list", true, local().env("KUBECONFIG", format!("{unselected}:config"))),
            (
                "an invalid file in the list",
                false,
                local().env("KUBECONFIG", format!("config:{}", self.file("bad", "["))),
            ),
            ("an HTTP proxy", true, remote(&format!("http://{http}"))),
            ("a proxy without a scheme", true, remote(&http)),
            ("a lower-case variable", true, remote("").env("https_proxy", &http)),
            ("a proxy's password", true, remote(&guarded("p%40ss"))),
            ("a wrong password", false, remote(&guarded("wrong"))),
            ("socks5", true, remote(&format!("socks5://127.0.0.1:{socks}"))),
            ("socks5h", true, remote(&format!("socks5h://127.0.0.1:{socks}"))),
            ("a SOCKS password", true, remote(&format!("socks5://u:p%40ss@127.0.0.1:{}", socks_proxy(true)))),
            ("no proxy for loopback", true, local().env("HTTPS_PROXY", DEAD)),
            ("proxy-url for loopback", false, local().cluster("proxy-url", format!("http://{DEAD}"))),
            (
                "proxy-url despite NO_PROXY",
                true,
                remote(DEAD).env("NO_PROXY", "*").cluster("proxy-url", format!("http://{http}")),
            ),
            (
                "only HTTP_PROXY and ALL_PROXY",
                false,
                remote("").env("HTTP_PROXY", &http).env("ALL_PROXY", &http),
            ),
            ("NO_PROXY has the domain", false, remote(&http).env("NO_PROXY", "a.test, example.invalid")),
            ("NO_PROXY has a pattern", false, remote(&http).env("no_proxy", "*.example.invalid")),
            ("NO_PROXY has the port", false, remote(&http).env("NO_PROXY", format!("{REMOTE}:{port}"))),
            (
                "NO_PROXY has others",
                true,
                remote(&http).env("NO_PROXY", format!("127.0.0.1,,10.0.0.0/8,::1,{REMOTE}:1,.{REMOTE},")),
            ),
        ]
    }

    /// Signs a request without extensions, for which OpenSSL before 3.2 issues X.509 v1.
    fn version_1_certificate(&self) -> Value {
        let script = "openssl req -new -newkey rsa:2048 -nodes -keyout v1.key -subj /O=system:masters/CN=u -out v1.csr \
                      && openssl x509 -req -in v1.csr -CA ca.crt -CAkey ca.key -set_serial 1 -out v1.crt";
        self.file("ca.key", &self.ca.key);
        let output = Command::new("sh").args(["-c", script]).current_dir(&self.directory).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        json!({"client-certificate": "v1.crt", "client-key": "v1.key"})
    }

    fn users(&self) -> Vec<(&'static str, bool, Setup)> {
        let server = format!("https://127.0.0.1:{}", port_in(&self.cluster.kubeconfig()));
        let cluster = json!({"server": server, "insecure-skip-tls-verify": true});
        let user = |user| Setup { cluster: cluster.clone(), user, variables: Vec::new(), flags: Vec::new() };
        let inline = |certificate: &str, key: &str| {
            user(
                json!({"client-certificate-data": STANDARD.encode(certificate), "client-key-data": STANDARD.encode(key)}),
            )
        };

        let client = issue("ann", Some(&self.ca), for_clients);
        let stranger = issue("bob", None, for_clients);
        let both = format!(
            "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n{}{}",
            client.key, client.certificate
        );

        let version = "client.authentication.k8s.io/v1";
        let credential = json!({"apiVersion": version, "kind": "ExecCredential", "status": {"token": TOKEN}});
        let plugin = self.file("plugin", "#!/bin/sh\necho \"$OUTPUT${EMPTY-unset}\"\nexit $1\n");
        std::fs::set_permissions(self.directory.join(&plugin), std::fs::Permissions::from_mode(0o755))
            .unwrap();
        let printing = |output: &str, code: &str| {
            let env = json!([{"name": "OUTPUT", "value": output}, {"name": "EMPTY", "value": null}]);
            json!({"apiVersion": version, "command": "./plugin", "args": [code], "env": env, "interactiveMode": "Never"})
        };
        let exec = |code: &str| printing(&credential.to_string(), code);
        let yaml = format!("apiVersion: {version}\nkind: ExecCredential\nstatus:\n  token: {TOKEN}\n");
        let with_nulls = credential.to_string().replace("\"token\"", "\"clientKeyData\":null,\"token\"");
        let token = || user(json!({"token": TOKEN}));
        let beside = |name: &str, text: &str| {
            let other = self.file(name, &format!("apiVersion: v1\nkind: Config\n{text}\n"));
            token().env("KUBECONFIG", format!("config:{other}"))
        };

        vec![
            ("a token", true, user(json!({"token": TOKEN}))),
            ("a token file before a token", true, user(json!({"token": "wrong", "tokenFile": "token"}))),
            ("a wrong token", false, user(json!({"token": "wrong"}))),
            (
                "a token file",
                true,
                user(json!({"token": "", "tokenFile": self.file("token", &format!("{TOKEN}\n"))})),
            ),
            ("a client certificate", true, inline(&client.certificate, &client.key)),
            ("an X.509 v1 certificate", true, user(self.version_1_certificate())),
            ("one file with all blocks", true, inline(&both, &both)),
            ("the key of another certificate", false, inline(&client.certificate, &stranger.key)),
            ("a certificate of another CA", false, inline(&stranger.certificate, &stranger.key)),
            ("a plugin", true, user(json!({"exec": exec("0")}))),
            ("a plugin that fails", false, user(json!({"exec": exec("1")}))),
            ("a token before a plugin", true, user(json!({"token": TOKEN, "exec": exec("1")}))),
            ("a plugin that prints YAML", true, user(json!({"exec": printing(&yaml, "0")}))),
            ("a plugin that prints null", true, user(json!({"exec": printing(&with_nulls, "0")}))),
            ("a token with a control character", false, user(json!({"token": "a\nb"}))),
            ("null fields", true, user(json!({"token": TOKEN, "exec": null, "as-groups": null}))),
            (
                "an unused provider",
                true,
                beside("a", "users: [{name: x, user: {auth-provider: {name: gcp, config: null}}}]"),
            ),
            (
                "an unused context without a cluster",
                true,
                beside("b", "contexts: [{name: x, context: {namespace: n1}}]"),
            ),
            (
                "an unused entry without fields",
                true,
                beside("c", "clusters: [{name: x, cluster: null}]\nusers: null"),
            ),
            ("a repeated key", true, beside("d", "preferences: {}\npreferences: {}")),
            ("a boolean flag with a value", true, token().flag("--insecure-skip-tls-verify=true")),
            (
                "flags that only kubectl needs",
                true,
                token()
                    .flag("--cache-dir=cache")
                    .flag("--disable-compression")
                    .flag("--match-server-version=false"),
            ),
        ]
    }
}

/// Returns the port of the server in a kubeconfig.
fn port_in(kubeconfig: &Path) -> u16 {
    let text = std::fs::read_to_string(kubeconfig).unwrap();
    let (_, rest) = text.split_once("://127.0.0.1:").unwrap();
    rest.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().unwrap()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn schedscope_connects_exactly_where_kubectl_does() {
    let directory = tempfile::tempdir().unwrap();
    let ca = issue("ca", None, as_ca);
    let ca_file = directory.path().join("ca.crt");
    std::fs::write(&ca_file, &ca.certificate).unwrap();

    let flags = format!("--client-ca-file={}", ca_file.display());
    let cluster = ControlPlane::start(Options { flags: &flags, ..Options::default() });
    cluster.create_pod("probe", "default-scheduler", "10m");
    let testbed =
        Testbed { backend: Proxy::start(&cluster), cluster, directory: directory.path().to_owned(), ca };

    let mut failures = Vec::new();
    for (name, connects, setup) in
        [testbed.server_certificates(), testbed.files_and_proxies(), testbed.users()].concat()
    {
        let mut theirs = Command::new(kubectl());
        theirs.args(["get", "--raw", "/api/v1/pods"]);
        let mut ours = Command::schedscope();
        ours.args(["pending", "--all-namespaces=true"]);

        for (program, command) in [("kubectl", theirs), ("schedscope", ours)] {
            let (has_connected, stderr) = setup.run(command, directory.path());
            if has_connected != connects || stderr.contains("panicked") {
                failures.push(format!("{name}: {program} has connected: {has_connected}\n{stderr}"));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
