//! A blocking client that sends raw bytes, so that it can stop anywhere in TLS, HTTP/1.1 or HTTP/2.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::support::wait::{DEADLINE, UntilDeadline};

/// The start of a TLS record that announces a 512-byte ClientHello (RFC 8446, section 5.1).
pub const PARTIAL_CLIENT_HELLO: &[u8] = &[0x16, 3, 1, 2, 0, 1];

pub type Tls = StreamOwned<ClientConnection, TcpStream>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    Http1,
    Http2,
}

/// HTTP/2 framing (RFC 9113).
pub mod h2 {
    pub const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    pub const DATA: u8 = 0;
    pub const HEADERS: u8 = 1;
    pub const SETTINGS: u8 = 4;
    pub const PING: u8 = 6;
    pub const END_STREAM: u8 = 1;
    pub const END_HEADERS: u8 = 4;
    /// The default flow control window, in bytes.
    pub const WINDOW: u32 = 65_535;

    pub fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
    }

    /// The preface and a SETTINGS frame with SETTINGS_INITIAL_WINDOW_SIZE.
    pub fn start(window: u32) -> Vec<u8> {
        let setting = [&[0, 4], window.to_be_bytes().as_slice()].concat();
        [PREFACE, &frame(SETTINGS, 0, 0, &setting)].concat()
    }

    /// A HEADERS frame on stream 1, with uncompressed fields (RFC 7541, section 6.2.2).
    pub fn headers(flags: u8, fields: &[(&str, &str)]) -> Vec<u8> {
        let mut block = Vec::new();
        for (name, value) in fields {
            block.push(0);
            for text in [name, value] {
                assert!(text.len() < 127);
                block.push(text.len() as u8);
                block.extend(text.as_bytes());
            }
        }
        frame(HEADERS, flags, 1, &block)
    }
}

/// The first request of a connection. A POST announces a body and does not send it.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    pub method: &'a str,
    pub path: &'a str,
    pub token: Option<&'a str>,
    /// The HTTP/2 flow control window for the response.
    pub window: u32,
}

impl<'a> Request<'a> {
    pub fn get(path: &'a str) -> Self {
        Self { method: "GET", path, token: None, window: h2::WINDOW }
    }

    pub fn post(path: &'a str) -> Self {
        Self { method: "POST", ..Self::get(path) }
    }

    pub fn encode(self, version: Version) -> Vec<u8> {
        let Self { method, path, token, window } = self;
        let has_body = method == "POST";
        let authorization = token.map(|token| format!("Bearer {token}"));
        let mut fields = Vec::new();
        fields.extend(authorization.as_deref().map(|value| ("authorization", value)));
        fields.extend(has_body.then_some(("content-length", "1000000")));
        match version {
            Version::Http1 => {
                let fields: String =
                    fields.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
                format!("{method} {path} HTTP/1.1\r\nhost: localhost\r\n{fields}\r\n").into_bytes()
            }
            Version::Http2 => {
                let pseudo =
                    [(":method", method), (":scheme", "https"), (":authority", "localhost"), (":path", path)];
                let flags = if has_body { h2::END_HEADERS } else { h2::END_HEADERS | h2::END_STREAM };
                [h2::start(window), h2::headers(flags, &[pseudo.as_slice(), &fields].concat())].concat()
            }
        }
    }
}

/// Opens connections to one server.
#[derive(Clone)]
pub struct Client {
    pub address: SocketAddr,
    config: ClientConfig,
}

impl Client {
    pub fn new(address: SocketAddr, certificate_pem: &[u8]) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(certificate_pem).unwrap()).unwrap();
        let config = ClientConfig::builder_with_provider(Arc::new(schedscope_https::crypto::provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        Self { address, config }
    }

    pub fn tcp(&self, bytes: &[u8]) -> TcpStream {
        let mut stream = TcpStream::connect_timeout(&self.address, DEADLINE).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        stream.set_write_timeout(Some(DEADLINE)).unwrap();
        stream.write_all(bytes).unwrap();
        stream
    }

    /// Completes the TLS handshake and sends `bytes`.
    pub fn tls(&self, version: Version, bytes: &[u8]) -> Tls {
        let mut config = self.config.clone();
        config.alpn_protocols = vec![match version {
            Version::Http1 => b"http/1.1".to_vec(),
            Version::Http2 => b"h2".to_vec(),
        }];
        let mut connection =
            ClientConnection::new(Arc::new(config), "localhost".try_into().unwrap()).unwrap();
        let mut stream = self.tcp(b"");
        connection.writer().write_all(bytes).unwrap();
        while connection.is_handshaking() || connection.wants_write() {
            connection.complete_io(&mut stream).unwrap();
        }
        StreamOwned::new(connection, stream)
    }

    pub fn send(&self, version: Version, request: Request<'_>) -> Tls {
        self.tls(version, &request.encode(version))
    }

    /// Requests `/livez` on a new connection, as the kubelet does, and reads the response.
    pub fn probe(&self, version: Version) -> Tls {
        let mut stream = self.send(version, Request::get("/livez"));
        match version {
            Version::Http1 => read_until(&mut stream, b"\r\n\r\nok"),
            Version::Http2 => read_until(&mut stream, &h2::frame(h2::DATA, h2::END_STREAM, 1, b"ok")),
        }
        stream
    }
}

/// Reads until `expected` has been received.
#[track_caller]
pub fn read_until(stream: &mut impl Read, expected: &[u8]) {
    let (mut stream, mut received) = (UntilDeadline::new(stream), Vec::new());
    while !received.ends_with(expected) {
        let mut byte = [0];
        if let Err(error) = stream.read_exact(&mut byte) {
            let [expected, received] = [expected, received.as_slice()].map(String::from_utf8_lossy);
            panic!("expected {expected:?}, received {received:?}: {error}");
        }
        received.extend(byte);
    }
}

/// Reads and discards data. Returns `true` if the server closed the connection and `false` if a read timed out.
pub fn read_to_close(stream: &mut impl Read) -> bool {
    match std::io::copy(&mut UntilDeadline::new(stream), &mut std::io::sink()) {
        Ok(_) => true,
        Err(error) => !matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut),
    }
}
