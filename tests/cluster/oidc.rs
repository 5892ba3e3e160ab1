//! Logs in with `auth-provider: oidc` at a provider that accepts each refresh token once, as Dex does.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, kubectl};
use crate::support::process::Command;

const IN_THE_PAST: u64 = 1_000_000_000;
const IN_THE_FUTURE: u64 = 4_000_000_000;

/// Returns an ID token. The API server has the valid one in its token file.
fn id_token(expiry: u64) -> String {
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    format!("{}.{}.c2ln", part(json!({"alg": "none"})), part(json!({"exp": expiry})))
}

/// Starts the provider and returns its URL. Its refresh tokens are `refresh-0`, `refresh-1` and so on.
fn start_provider() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let endpoint = format!("{url}/token");

    std::thread::spawn(move || {
        let mut n_refreshes = 0;
        for mut stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let head: Vec<_> =
                reader.by_ref().lines().map_while(Result::ok).take_while(|it| !it.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok());
            let form = std::io::read_to_string(reader.take(length.unwrap_or(0))).unwrap();

            let (status, body) = if form.is_empty() {
                (200, json!({"token_endpoint": endpoint}))
            } else if form.contains(&format!("refresh_token=refresh-{n_refreshes}")) {
                n_refreshes += 1;
                let refresh_token = format!("refresh-{n_refreshes}");
                (
                    200,
                    json!({"access_token": "a", "id_token": id_token(IN_THE_FUTURE), "refresh_token": refresh_token}),
                )
            } else {
                (400, json!({"error": "invalid_grant"}))
            };
            write!(
                stream,
                "HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n{body}"
            )
            .unwrap();
        }
    });
    url
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn kubectl_stays_logged_in_whether_or_not_schedscope_can_have_its_token_renewed() {
    let tokens = format!("{},ann,ann,\"system:masters\"\n", id_token(IN_THE_FUTURE));
    let cluster = ControlPlane::start(Options { tokens: &tokens, ..Options::default() });
    cluster.create_pod("probe", "default-scheduler", "10m");

    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("config");
    let mut kubeconfig: Value =
        serde_saphyr::from_str(&std::fs::read_to_string(cluster.kubeconfig()).unwrap()).unwrap();
    let config = json!({
        "idp-issuer-url": start_provider(), "client-id": "public",
        "id-token": id_token(IN_THE_PAST), "refresh-token": "refresh-0",
    });
    kubeconfig["users"][0]["user"] = json!({"auth-provider": {"name": "oidc", "config": config}});
    std::fs::write(&file, kubeconfig.to_string()).unwrap();

    let kubectl = kubectl();
    let run = |mut command: Command, arguments: &[&str], path: &Path| {
        let output = command
            .args(arguments)
            .env("KUBECONFIG", &file)
            .env("HOME", home.path())
            .env("PATH", path)
            .output();
        let output = output.unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    let ours = |path: &Path| run(Command::schedscope(), &["pending"], path);
    let expire = || {
        let saved = std::fs::read_to_string(&file).unwrap();
        std::fs::write(&file, saved.replace(&id_token(IN_THE_FUTURE), &id_token(IN_THE_PAST))).unwrap();
    };

    let without_kubectl = ours(home.path());
    assert!(without_kubectl.contains("run any kubectl command") && !without_kubectl.contains("refresh-"));
    for _ in 0..2 {
        assert!(ours(kubectl.parent().unwrap()).contains("probe"));
        assert!(ours(home.path()).contains("probe"), "a valid token needs no kubectl");
        expire();
    }

    assert!(run(Command::new(&kubectl), &["get", "pods"], home.path()).contains("probe"));
    assert!(std::fs::read_to_string(&file).unwrap().contains("refresh-3"));
}
