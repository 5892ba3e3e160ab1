//! An HTTP extender that logs its calls.

use std::collections::BTreeSet;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};

use serde_json::{Value, json};

/// A server on the loopback interface. It logs each request before it responds.
pub struct ExtenderServer {
    pub address: SocketAddr,
    requests: Receiver<String>,
}

impl ExtenderServer {
    /// Starts a server. `respond` receives the verb and the body of a request, and returns `None` for status 500.
    pub fn start(respond: impl Fn(&str, &Value) -> Option<Value> + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let (log, requests) = channel();

        // A client may exit in the middle of a call.
        let serve = move || {
            for mut stream in listener.incoming().flatten() {
                let Ok((head, body)) = read_request(&stream) else { continue };
                let _ = log.send(head.clone());

                let response = respond(verb_of(&head), &body);
                let (status, body) = response.map_or((500, String::new()), |body| (200, body.to_string()));

                // Without the last header, kube-scheduler may send its next call on the closed connection, and lose it.
                let _ = write!(
                    stream,
                    "HTTP/1.1 {status} Status\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
                    body.len()
                );
            }
        };
        std::thread::Builder::new().spawn(serve).unwrap();
        Self { address, requests }
    }

    /// Returns a scheduler configuration in which this extender has all four verbs.
    pub fn configuration(&self) -> Value {
        let extender = json!({
            "urlPrefix": format!("http://{}", self.address), "nodeCacheCapable": true, "weight": 1,
            "filterVerb": "filter", "prioritizeVerb": "prioritize", "preemptVerb": "preempt", "bindVerb": "bind",
        });
        json!({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "extenders": [extender],
        })
    }

    /// Clears the log, and returns the request line and the headers of each call.
    pub fn take_requests(&self) -> Vec<String> {
        self.requests.try_iter().collect()
    }

    /// Clears the log, and returns the verbs that were called.
    pub fn take_verbs(&self) -> BTreeSet<String> {
        self.take_requests().iter().map(|head| verb_of(head).to_owned()).collect()
    }
}

/// Accepts every node and every victim, and reports a binding as done. The results have the fields of the requests.
pub fn accept_all(verb: &str, request: &Value) -> Option<Value> {
    Some(if verb == "prioritize" { json!([]) } else { request.clone() })
}

fn verb_of(head: &str) -> &str {
    head.split(' ').nth(1).unwrap_or_default().trim_start_matches('/')
}

fn read_request(stream: &TcpStream) -> io::Result<(String, Value)> {
    let mut stream = BufReader::new(stream);
    let lines = stream.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let head = lines.collect::<Vec<_>>().join("\n");

    let length =
        head.lines().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
    let body = serde_json::from_reader(stream.take(length.unwrap_or(0)))?;
    Ok((head, body))
}
