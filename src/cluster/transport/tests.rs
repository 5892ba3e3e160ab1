//! Tests the transport against a server that scripts HTTP/2 behavior, and against an HTTP/1.1 server.

use std::convert::Infallible;
use std::future::pending;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::future::join_all;
use http::Response;
use http_body_util::Full;
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Barrier;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use schedscope_https::certs::self_signed;

use super::*;
use crate::clock::Stopwatch;
use crate::connect::describe_error;
use crate::heartbeat::Heartbeat;
use crate::write_gate::WriteGate;

/// Fails a test that would otherwise wait forever.
const DEADLINE: Duration = Duration::from_secs(60);

struct Server {
    config: Config,
    n_connections: Arc<AtomicUsize>,
}

impl Server {
    /// Starts a server that offers only `protocol`, and passes each connection with its index to `serve`.
    async fn start<F: Future<Output = ()> + Send + 'static>(
        protocol: &str,
        serve: impl Fn(usize, TlsStream<TcpStream>) -> F + Send + Sync + 'static,
    ) -> Self {
        let (mut tls, _) = self_signed("127.0.0.1").unwrap();
        tls.alpn_protocols = vec![protocol.into()];
        let acceptor = TlsAcceptor::from(Arc::new(tls));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut config = Config::new(format!("https://{}", listener.local_addr().unwrap()).parse().unwrap());
        config.accept_invalid_certs = true;
        let n_connections = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&n_connections);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let index = counter.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(serve(index, acceptor.accept(stream).await.unwrap()));
            }
        });
        Self { config, n_connections }
    }

    fn n_connections(&self) -> usize {
        self.n_connections.load(Ordering::SeqCst)
    }
}

/// Serves HTTP/2. `/watch` sends more than a stream's window and never ends. Other paths return the request body.
async fn serve_http2(stream: TlsStream<TcpStream>, max_streams: u32) {
    let handshake = h2::server::Builder::new().max_concurrent_streams(max_streams).handshake(stream);
    let mut connection = handshake.await.unwrap();
    while let Some(Ok((mut request, mut respond))) = connection.accept().await {
        tokio::spawn(async move {
            let mut response = respond.send_response(Response::new(()), false).unwrap();
            if request.uri().path() == "/watch" {
                response.send_data(Bytes::from_static(&[b' '; 3 << 20]), false).unwrap();
                pending::<()>().await;
            }
            let body = request.body_mut().data().await.unwrap().unwrap();
            response.send_data(body, true).unwrap();
        });
    }
}

async fn post(client: &Client, text: &str) -> kube::Result<String> {
    let request =
        Request::post("/echo").extension(WriteGate::open().pass()).body(text.as_bytes().to_vec()).unwrap();
    tokio::time::timeout(DEADLINE, client.request_text(request)).await.unwrap()
}

async fn watch(client: &Client) -> Response<Body> {
    let request = Request::get("/watch?watch=true").body(Body::empty()).unwrap();
    tokio::time::timeout(DEADLINE, client.send(request)).await.unwrap().unwrap()
}

/// Sends the server's preface as raw frames and reads up to the client's first request.
async fn read_first_request(stream: &mut TlsStream<TcpStream>) {
    const HEADERS: u8 = 1;
    stream.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.unwrap();
    stream.read_exact(&mut [0; 24]).await.unwrap();
    let mut header = [0; 9];
    while header[3] != HEADERS {
        stream.read_exact(&mut header).await.unwrap();
        stream.read_exact(&mut vec![0; usize::from(header[1]) << 8 | usize::from(header[2])]).await.unwrap();
    }
}

/// Returns a GOAWAY frame (RFC 9113, section 6.8) with the code NO_ERROR.
fn go_away(last_stream: u8) -> [u8; 17] {
    [0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, last_stream, 0, 0, 0, 0]
}

/// Starts a server whose first connection replies to the first request with `frames` and then ends its output.
async fn interrupting(frames: Vec<u8>) -> Server {
    Server::start("h2", move |index, mut stream| {
        let frames = frames.clone();
        async move {
            if index > 0 {
                return serve_http2(stream, 100).await;
            }
            read_first_request(&mut stream).await;
            stream.write_all(&frames).await.unwrap();
            stream.shutdown().await.unwrap();
            pending::<()>().await;
        }
    })
    .await
}

#[tokio::test]
async fn a_write_that_was_accepted_before_the_process_stopped_is_not_sent_after_the_renew_deadline() {
    const RENEW_DEADLINE: Duration = Duration::from_millis(500);
    let server = Server::start("h2", |_, stream| serve_http2(stream, 100)).await;
    let pool = Pool::new(Dialer::new(&server.config).unwrap(), HEALTH_CHECK);
    let body = Bytes::from_static(b"binding");
    let request = |gate: &WriteGate| {
        let url = format!("{}echo", server.config.cluster_url);
        Request::post(url).extension(gate.pass()).body(()).unwrap().into_parts().0
    };
    pool.send(&request(&WriteGate::open()), &body).await.unwrap();

    let gate = WriteGate::new(Some(RENEW_DEADLINE), Heartbeat::default());
    let renewal = Stopwatch::start();
    gate.set_renewal(Some(renewal));
    gate.set_armed(true);
    let write = request(&gate);
    let mut response = std::pin::pin!(pool.send(&write, &body));
    let early = futures::FutureExt::now_or_never(response.as_mut());

    // This blocks the only thread of the runtime, so the task of the connection has not run either.
    while renewal.elapsed() < RENEW_DEADLINE {
        std::thread::yield_now();
    }

    let result = match early {
        Some(result) => result,
        None => tokio::time::timeout(DEADLINE, response).await.unwrap(),
    };
    assert!(result.is_err(), "the server has answered the write");
}

#[tokio::test]
async fn concurrent_requests_share_one_connection() {
    let server = Server::start("h2", |_, stream| serve_http2(stream, 100)).await;
    let client = client(&server.config).unwrap();
    let texts: Vec<String> = (0..100).map(|i| i.to_string()).collect();
    let responses = join_all(texts.iter().map(|text| post(&client, text))).await;
    assert_eq!(responses.into_iter().map(Result::unwrap).collect::<Vec<_>>(), texts);
    assert_eq!(server.n_connections(), 1);
}

#[tokio::test]
async fn unread_watches_block_no_request_even_at_the_stream_limit() {
    let server = Server::start("h2", |_, stream| serve_http2(stream, 4)).await;
    let client = client(&server.config).unwrap();
    let mut watches = join_all((0..7).map(|_| watch(&client))).await;
    assert_eq!(post(&client, "lease").await.unwrap(), "lease");
    assert_eq!(server.n_connections(), 2);
    watches.push(watch(&client).await);
    assert_eq!(post(&client, "lease").await.unwrap(), "lease");
    assert_eq!(server.n_connections(), 3);
}

#[tokio::test]
async fn request_is_sent_again_only_if_the_server_has_not_processed_it() {
    let refused_stream = vec![0, 0, 4, 3, 0, 0, 0, 0, 1, 0, 0, 0, 7];
    for frames in [go_away(0).to_vec(), [refused_stream, go_away(1).to_vec()].concat()] {
        let server = interrupting(frames).await;
        assert_eq!(post(&client(&server.config).unwrap(), "bind").await.unwrap(), "bind");
    }
    // The request is on stream 1.
    let server = interrupting(go_away(1).to_vec()).await;
    let client = client(&server.config).unwrap();
    let error = describe_error(&post(&client, "bind").await.unwrap_err());
    assert!(error.contains("the connection was lost"), "{error}");
    assert_eq!(server.n_connections(), 1);
    assert_eq!(post(&client, "next").await.unwrap(), "next");
}

#[tokio::test]
async fn connection_that_ignores_pings_is_replaced() {
    let server = Server::start("h2", |index, mut stream| async move {
        if index > 0 {
            return serve_http2(stream, 100).await;
        }
        read_first_request(&mut stream).await;
        pending::<()>().await;
    })
    .await;
    let check = HealthCheck { interval: Duration::from_millis(100), timeout: Duration::from_secs(1) };
    let client = client_with(&server.config, check).unwrap();
    let error = describe_error(&post(&client, "lost").await.unwrap_err());
    assert!(error.contains("the connection was lost"), "{error}");
    assert_eq!(post(&client, "next").await.unwrap(), "next");
}

#[tokio::test]
async fn http1_connections_are_reused() {
    const N: usize = 8;
    let all_arrived = Arc::new(Barrier::new(N));
    let server = Server::start("http/1.1", move |_, stream| {
        let all_arrived = Arc::clone(&all_arrived);
        let service = hyper::service::service_fn(move |request: Request<_>| {
            let all_arrived = Arc::clone(&all_arrived);
            let text = format!("{} {:?}", request.uri(), request.headers()["host"]);
            async move {
                all_arrived.wait().await;
                Ok::<_, Infallible>(Response::new(Full::new(Bytes::from(text))))
            }
        });
        let serving =
            hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service);
        async { drop(serving.await) }
    })
    .await;
    let client = client(&server.config).unwrap();
    let expected = format!("/echo \"{}\"", server.config.cluster_url.authority().unwrap());
    for _ in 0..3 {
        for response in join_all((0..N).map(|_| post(&client, ""))).await {
            assert_eq!(response.unwrap(), expected);
        }
    }
    assert_eq!(server.n_connections(), N);
}

#[tokio::test]
async fn requests_are_multiplexed_through_a_proxy_tunnel() {
    let mut server = Server::start("h2", |_, stream| serve_http2(stream, 100)).await;
    let target = server.config.cluster_url.authority().unwrap().to_string();
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://Aladdin:open%20sesame@{}", proxy.local_addr().unwrap());
    server.config.proxy_url = Some(url.parse().unwrap());
    let received = Arc::new(Mutex::new(String::new()));
    tokio::spawn({
        let received = Arc::clone(&received);
        async move {
            let (mut stream, _) = proxy.accept().await.unwrap();
            while !received.lock().unwrap().ends_with("\r\n\r\n") {
                let byte = stream.read_u8().await.unwrap();
                received.lock().unwrap().push(char::from(byte));
            }
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
            tokio::io::copy_bidirectional(&mut stream, &mut TcpStream::connect(target).await.unwrap()).await
        }
    });
    let client = client(&server.config).unwrap();
    let _watch = watch(&client).await;
    assert_eq!(post(&client, "bind").await.unwrap(), "bind");
    // The example of RFC 7617.
    assert!(received.lock().unwrap().contains("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="));
}

pub(super) fn gzipped(text: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    std::io::Write::write_all(&mut encoder, text).unwrap();
    encoder.finish().unwrap()
}

#[tokio::test]
async fn response_is_compressed_on_request_unless_the_kubeconfig_disables_that() {
    let mut server = Server::start("h2", |_, stream| async {
        let mut connection = h2::server::handshake(stream).await.unwrap();
        while let Some(Ok((request, mut respond))) = connection.accept().await {
            let (head, body) = match request.headers().get(ACCEPT_ENCODING) {
                Some(encoding) => {
                    (Response::builder().header("content-encoding", encoding), gzipped(b"compressed"))
                }
                None => (Response::builder(), b"plain".to_vec()),
            };
            let mut response = respond.send_response(head.body(()).unwrap(), false).unwrap();
            response.send_data(body.into(), true).unwrap();
        }
    })
    .await;
    for (is_disabled, expected) in [(false, "compressed"), (true, "plain")] {
        server.config.disable_compression = is_disabled;
        let request = Request::get("/").header(ACCEPT_ENCODING, "gzip").body(Vec::new()).unwrap();
        let client = client(&server.config).unwrap();
        let text = tokio::time::timeout(DEADLINE, client.request_text(request)).await.unwrap();
        assert_eq!(text.unwrap(), expected);
    }
}
