//! Tests of the HTTP client against a real local server. The expected errors are those of Go's `net/http` for
//! the same server.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig, ServerConnection, StreamOwned};

use schedscope_api::Duration;
use schedscope_api::objects::Pod;
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse, ExtenderTls};

use crate::extender::HttpTransport;

const CA: &str = include_str!("../../../tests/data/tls/ca.pem");
const SERVER: &str = include_str!("../../../tests/data/tls/server.pem");
const SERVER_KEY: &str = include_str!("../../../tests/data/tls/server.key");
const CLIENT: &str = include_str!("../../../tests/data/tls/client.pem");
const CLIENT_KEY: &str = include_str!("../../../tests/data/tls/client.key");

/// Fails a test that would otherwise wait forever.
const DEADLINE: Duration = Duration::from_secs(60);

/// A server that accepts one connection and captures the request.
struct Server {
    address: SocketAddr,
    request: Receiver<String>,
}

impl Server {
    /// Serves one connection with `serve`.
    fn start(serve: impl FnOnce(TcpStream) -> String + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let (sender, request) = channel();
        std::thread::Builder::new()
            .name("test server".to_owned())
            .spawn(move || drop(sender.send(serve(listener.accept().unwrap().0))))
            .unwrap();
        Self { address, request }
    }

    /// Waits until the connection has been served, and returns the request.
    fn request(&self) -> String {
        self.request.recv_timeout(DEADLINE).unwrap()
    }

    /// Starts a server that writes `response` and closes the connection.
    fn responding(response: &'static str) -> Self {
        Self::start(move |mut stream| {
            let request = read_request(&mut stream);
            stream.write_all(response.as_bytes()).unwrap();
            request
        })
    }

    /// Starts a TLS server. Handshake errors are left to the client to report.
    fn with_tls(config: ServerConfig) -> Self {
        Self::start(move |stream| {
            let connection = ServerConnection::new(Arc::new(config)).unwrap();
            let mut stream = StreamOwned::new(connection, stream);
            if stream.conn.complete_io(&mut stream.sock).is_err() {
                // The alert has been sent. Closing before the client reads it would cause a different error.
                let _ = stream.sock.read_to_end(&mut Vec::new());
                return String::new();
            }
            let request = read_request(&mut stream);
            let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}");
            stream.conn.send_close_notify();
            let _ = stream.flush();
            request
        })
    }
}

/// Reads the headers and a body of `Content-Length` bytes.
fn read_request(stream: &mut impl Read) -> String {
    let (mut text, mut byte) = (String::new(), [0]);
    while !text.ends_with("\r\n\r\n") && stream.read(&mut byte).unwrap_or(0) == 1 {
        text.push(char::from(byte[0]));
    }
    let headers = text.to_ascii_lowercase();
    let length = headers.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
    let mut body = vec![0; length.parse().unwrap()];
    let _ = stream.read_exact(&mut body);
    text + &String::from_utf8(body).unwrap()
}

fn extender(url_prefix: String) -> Extender {
    Extender {
        url_prefix: url_prefix.into(),
        bind_verb: "bind".into(),
        http_timeout: DEADLINE,
        ..Extender::default()
    }
}

fn call(extender: &Extender) -> ExtenderResponse {
    let pod = serde_saphyr::from_str::<Pod>("{metadata: {namespace: default, name: web}}").unwrap();
    let call = extender.bind_call(0, &pod, &"a".into());
    HttpTransport::new(std::slice::from_ref(extender)).unwrap().call(&call)
}

fn extender_for(server: &Server) -> Extender {
    extender(format!("http://{}/ext/", server.address))
}

/// Returns the client's result for a server that sends `response`.
fn result_for(response: &'static str) -> ExtenderResponse {
    call(&extender_for(&Server::responding(response)))
}

fn ok(body: &str) -> ExtenderResponse {
    ExtenderResponse::Http { status: 200, body: body.to_owned() }
}

fn failed(extender: &Extender, reason: &str) -> ExtenderResponse {
    ExtenderResponse::Failed(format!("Post \"{}/bind\": {reason}", extender.name().trim_end_matches('/')))
}

#[test]
fn call_is_a_json_post() {
    let server = Server::responding("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n{} x");
    assert_eq!(call(&extender_for(&server)), ok("{} x"));
    let request = server.request();
    let (head, body) = request.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("POST /ext/bind HTTP/1.1\r\n"), "{head}");
    let head = head.to_ascii_lowercase();
    assert!(head.contains("\r\ncontent-type: application/json"), "{head}");
    assert!(head.contains(&format!("\r\nhost: {}", server.address)), "{head}");
    assert_eq!(body, r#"{"PodName":"web","PodNamespace":"default","PodUID":"","Node":"a"}"#);
}

/// The credentials are the example of RFC 7617.
#[test]
fn credentials_in_the_url_are_decoded_and_sent_as_basic_authentication() {
    let server = Server::responding("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    assert_eq!(call(&extender(format!("http://Aladdin:open%20sesame@{}", server.address))), ok(""));
    let request = server.request();
    assert!(request.contains(": Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==\r\n"), "{request}");
    assert!(!request.contains("Aladdin"), "{request}");
}

#[test]
fn reads_chunked_close_delimited_and_empty_bodies() {
    assert_eq!(
        result_for("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n"),
        ok("{}")
    );
    assert_eq!(result_for("HTTP/1.0 200 OK\r\n\r\n{\"Error\":\"\"}"), ok("{\"Error\":\"\"}"));
    assert_eq!(result_for("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"), ok(""));
}

#[test]
fn body_is_ignored_unless_status_is_200() {
    let answer = result_for("HTTP/1.1 500 Internal Server Error\r\nContent-Length: 100\r\n\r\n{");
    assert_eq!(answer, ExtenderResponse::Http { status: 500, body: String::new() });
    let answer = result_for("HTTP/1.1 204 No Content\r\n\r\n");
    assert_eq!(answer, ExtenderResponse::Http { status: 204, body: String::new() });
}

#[test]
fn truncated_body_is_an_error_unless_its_json_is_complete() {
    let complete = result_for("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{} ");
    assert_eq!(complete, ok("{} "));
    let truncated = result_for("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{\"Error\":");
    assert_eq!(truncated, ExtenderResponse::Failed("unexpected EOF".to_owned()));
}

#[test]
fn refused_connection_is_reported() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    drop(listener);
    let extender = extender(format!("http://{address}/"));
    let refused = format!("dial tcp {address}: connect: connection refused");
    assert_eq!(call(&extender), failed(&extender, &refused));
}

/// Calls a server that sends `response` and then keeps the connection open until the call has timed out.
fn call_stalling_server(response: String) -> (Extender, ExtenderResponse) {
    let (_release, wait) = channel::<()>();
    let server = Server::start(move |mut stream| {
        let request = read_request(&mut stream);
        let _ = stream.write_all(response.as_bytes());
        let _ = wait.recv_timeout(DEADLINE);
        request
    });
    // The response must arrive before the timeout, also on a busy machine.
    let extender = Extender { http_timeout: Duration::from_secs(3), ..extender_for(&server) };
    let answer = call(&extender);
    (extender, answer)
}

#[test]
fn timeout_while_awaiting_headers_is_reported() {
    let (extender, answer) = call_stalling_server(String::new());
    let reason = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)";
    assert_eq!(answer, failed(&extender, reason));
}

#[test]
fn body_timeout_is_an_error_unless_its_json_is_complete() {
    let unfinished =
        |body: &str| call_stalling_server(format!("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{body}")).1;
    let reason = "context deadline exceeded (Client.Timeout or context cancellation while reading body)";
    assert_eq!(unfinished("{\"Error\":"), ExtenderResponse::Failed(reason.to_owned()));
    assert_eq!(unfinished("{}"), ok("{}"));
}

#[test]
fn closed_connection_is_reported_as_eof() {
    let server = Server::start(|mut stream| read_request(&mut stream));
    let extender = extender_for(&server);
    assert_eq!(call(&extender), failed(&extender, "EOF"));
}

#[test]
fn invalid_and_unresolvable_urls_are_reported() {
    let extender = |url: &str| extender(url.to_owned());
    let ftp = extender("ftp://127.0.0.1/x");
    assert_eq!(call(&ftp), failed(&ftp, "unsupported protocol scheme \"ftp\""));
    let bare = extender("localhost/x");
    assert_eq!(call(&bare), failed(&bare, "unsupported protocol scheme \"\""));
    let unknown = extender("http://no-such-host.invalid:80");
    assert_eq!(call(&unknown), failed(&unknown, "dial tcp: lookup no-such-host.invalid: no such host"));
    assert!(
        matches!(call(&extender("http://a b/")), ExtenderResponse::Failed(text) if text.starts_with("parse "))
    );
}

fn server_config(requires_client_cert: bool) -> ServerConfig {
    let provider = Arc::new(schedscope_https::crypto::provider());
    let certificate = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
    let key = PrivateKeyDer::from_pem_slice(SERVER_KEY.as_bytes()).unwrap();
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider));
    let builder = builder.with_safe_default_protocol_versions().unwrap();
    let builder = if requires_client_cert {
        let mut roots = RootCertStore::empty();
        roots.add(certificate(CA)).unwrap();
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
        builder.with_client_cert_verifier(verifier.unwrap())
    } else {
        builder.with_no_client_auth()
    };
    builder.with_single_cert(vec![certificate(SERVER)], key).unwrap()
}

/// Starts a TLS server with a certificate for `extender.test` and returns an extender that points to it.
fn over_tls(requires_client_cert: bool, enable_https: bool, tls: ExtenderTls) -> (Extender, Server) {
    let server = Server::with_tls(server_config(requires_client_cert));
    let url_prefix = format!("https://{}/ext", server.address);
    (Extender { enable_https, tls: Some(tls), ..extender(url_prefix) }, server)
}

fn trusting_ca() -> ExtenderTls {
    ExtenderTls { server_name: "extender.test".to_owned(), ca_data: CA.into(), ..ExtenderTls::default() }
}

#[test]
fn server_is_verified_against_configured_ca_and_server_name() {
    let (extender, server) = over_tls(false, true, trusting_ca());
    assert_eq!(call(&extender), ok("{}"));
    let request = server.request().to_ascii_lowercase();
    assert!(request.starts_with("post /ext/bind http/1.1\r\n"), "{request}");
    assert!(request.contains(&format!("\r\nhost: {}\r\n", server.address)), "{request}");

    for (server_name, reason) in [
        ("other.test", "certificate is valid for extender.test, not other.test"),
        ("", "cannot validate certificate for 127.0.0.1 because it doesn't contain any IP SANs"),
    ] {
        let tls = ExtenderTls { server_name: server_name.to_owned(), ..trusting_ca() };
        let (extender, _server) = over_tls(false, true, tls);
        let reason = format!("tls: failed to verify certificate: x509: {reason}");
        assert_eq!(call(&extender), failed(&extender, &reason));
    }
}

#[test]
fn verification_is_skipped_if_insecure_or_enable_https_has_no_ca() {
    let (extender, _server) = over_tls(false, true, ExtenderTls::default());
    assert_eq!(call(&extender), ok("{}"));
    let (extender, _server) =
        over_tls(false, false, ExtenderTls { insecure: true, ..ExtenderTls::default() });
    assert_eq!(call(&extender), ok("{}"));
    // Without enableHTTPS the system roots apply. (Go checks the name first and reports that error instead.)
    let (extender, _server) = over_tls(false, false, ExtenderTls::default());
    let reason = "tls: failed to verify certificate: x509: certificate signed by unknown authority";
    assert_eq!(call(&extender), failed(&extender, reason));
}

#[test]
fn client_presents_its_certificate() {
    let with_certificate =
        ExtenderTls { cert_data: CLIENT.into(), key_data: CLIENT_KEY.into(), ..trusting_ca() };
    let (extender, _server) = over_tls(true, true, with_certificate);
    assert_eq!(call(&extender), ok("{}"));
    let (extender, _server) = over_tls(true, true, trusting_ca());
    assert_eq!(call(&extender), failed(&extender, "remote error: tls: certificate required"));
}

#[test]
fn certificates_are_read_from_files() {
    let path = |name: &str| format!("{}/../../tests/data/tls/{name}", env!("CARGO_MANIFEST_DIR"));
    let files = ExtenderTls {
        ca_file: path("ca.pem"),
        cert_file: path("client.pem"),
        key_file: path("client.key"),
        server_name: "extender.test".to_owned(),
        ..ExtenderTls::default()
    };
    let (extender, _server) = over_tls(true, true, files);
    assert_eq!(call(&extender), ok("{}"));
}

#[test]
fn plain_http_response_to_https_client_is_reported() {
    let server = Server::start(|mut stream| {
        let mut bytes = [0; 16];
        let _ = stream.read(&mut bytes);
        let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n");
        String::new()
    });
    let extender = Extender { enable_https: true, ..extender(format!("https://{}", server.address)) };
    assert_eq!(call(&extender), failed(&extender, "http: server gave HTTP response to HTTPS client"));
}

#[test]
fn invalid_tls_configuration_is_rejected_before_any_call() {
    let none = ExtenderTls::default;
    let problem = |tls: ExtenderTls| {
        let extender = Extender { tls: Some(tls), ..extender("https://x/".to_owned()) };
        let error = HttpTransport::new(&[extender]).unwrap_err().to_string();
        error.strip_prefix("extender \"https://x/\": ").unwrap().to_owned()
    };
    let insecure = problem(ExtenderTls { insecure: true, ..trusting_ca() });
    assert_eq!(insecure, "specifying a root certificates file with the insecure flag is not allowed");
    let invalid_ca = problem(ExtenderTls { ca_data: b"no certificate".to_vec(), ..none() });
    assert_eq!(invalid_ca, "unable to load root certificates: unable to parse bytes as PEM block");
    let missing_file = problem(ExtenderTls { ca_file: "/no/such/file".to_owned(), ..none() });
    assert!(missing_file.starts_with("open /no/such/file: No such file or directory"));
    let mismatched = ExtenderTls { cert_data: CLIENT.into(), key_data: SERVER_KEY.into(), ..none() };
    assert!(problem(mismatched).starts_with("tls: "));
    let no_certificate = ExtenderTls { cert_data: b"x".to_vec(), key_data: CLIENT_KEY.into(), ..none() };
    assert_eq!(problem(no_certificate), "tls: failed to find any PEM data in certificate input");
}
