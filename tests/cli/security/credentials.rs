//! A marker secret is put in every place that can hold a credential, and searched for in every output.

use super::{assert_rejected, config_with_extender};
use crate::cli::{NODE, TestDir};
use crate::support::extender::ExtenderServer;

const SECRET: &str = "hunter2marker";
/// `printf hunter2marker | base64`
const SECRET_BASE64: &str = "aHVudGVyMm1hcmtlcg==";

fn cluster() -> String {
    let second_node = NODE.replace("n1", "n2");
    format!(
        "{NODE}---\n{second_node}---
apiVersion: v1
kind: Pod
metadata: {{name: web, annotations: {{source: 'https://user:{SECRET}@git.example.com'}}}}
spec:
  containers: [{{name: c, image: i, env: [{{name: PASSWORD, value: {SECRET}}}]}}]
  volumes:
  - {{name: a, gitRepo: {{repository: 'https://user:{SECRET}@git.example.com/a.git'}}}}
  - {{name: b, gitRepo: {{repository: 'https://{SECRET}@git.example.com/b.git?access_token={SECRET}'}}}}
  - {{name: c, azureDisk: {{diskName: d, diskURI: 'https://a.example.com/vhds/d.vhd?sig={SECRET}'}}}}
  - {{name: d, scaleIO: {{gateway: 'https://user:{SECRET}@gateway.example.com', system: s}}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {{name: pv}}
spec: {{azureDisk: {{diskName: e, diskURI: 'https://a.example.com/vhds/e.vhd?sig={SECRET}'}}}}
"
    )
}

/// Runs every command that can show the configuration, the pod or an extender's error. Returns the output of `run`.
fn assert_no_output_has_the_secret(extender: &str) -> String {
    let config =
        config_with_extender(&format!("{extender}, \"tlsConfig\": {{\"keyData\": \"{SECRET_BASE64}\"}}"));
    let dir = TestDir::with(&[("cluster.yaml", &cluster()), ("config.json", &config)]);
    let input = "-f cluster.yaml --config config.json --allow-extenders";
    let console =
        "cycle\nshow log\nshow cycle\nshow queues\nselect pod default/web\nshow details\nmode\nmode\nquit\n";
    let mut outputs = Vec::new();
    let commands = [
        format!("run {input} --record run.rec"),
        format!("run {input} -o json --record live-redacted.rec --redact"),
        format!("sandbox --plain {input} --log-file console.log --record console.rec"),
        format!("explain web {input}"),
        format!("explain web {input} -o json"),
        format!("explain web {input} -o markdown"),
        format!("fix web {input} -o json"),
        format!("capacity web {input}"),
        format!("whatif cordon n1 {input} -o json"),
        "run -f cluster.yaml --config config.json --record omitted.rec".to_owned(),
        "config view config.json".to_owned(),
        "config view -o yaml config.json".to_owned(),
        "config view --changed config.json".to_owned(),
        "replay --check run.rec".to_owned(),
        "recording redact run.rec redacted.rec".to_owned(),
        "recording export run.rec --markdown -o report.md".to_owned(),
        "recording export run.rec --cast -o run.cast".to_owned(),
        "recording export run.rec --animated-svg -o run.svg".to_owned(),
        "recording diff run.rec console.rec".to_owned(),
    ];
    let filters = ["error", "warn", "debug", "trace", "ureq=trace,ureq_proto=trace,log=trace"];
    let logged =
        filters.map(|filter| format!("sandbox --plain {input} --log {filter} --log-file levels.log"));
    for command in commands.into_iter().chain(logged) {
        let done = dir.run_with(&command.split(' ').collect::<Vec<_>>(), console);
        assert!(matches!(done.code, 0 | 1 | 3), "{command}: {done:?}");
        outputs.push((command, done.stdout + &done.stderr));
    }
    for entry in std::fs::read_dir(dir.path()).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if name != "cluster.yaml" && name != "config.json" {
            outputs.push((name, std::fs::read_to_string(entry.path()).unwrap()));
        }
    }
    for (name, output) in &outputs {
        assert!(!output.contains(SECRET) && !output.contains(SECRET_BASE64), "{name}:\n{output}");
    }
    assert!(
        outputs[2].1.contains("git.example.com"),
        "the console did not show the manifest: {}",
        outputs[2].1
    );
    outputs.swap_remove(0).1
}

#[test]
#[ignore = "slow"]
fn an_unreachable_extender_is_named_as_kube_scheduler_names_it() {
    let extender = format!(r#""urlPrefix": "http://user:{SECRET}@127.0.0.1:9/ext", "filterVerb": "filter""#);
    let output = assert_no_output_has_the_secret(&extender);
    assert!(
        output.contains(r#"Post "http://user:***@127.0.0.1:9/ext/filter": dial tcp 127.0.0.1:9"#),
        "{output}"
    );
}

#[test]
#[ignore = "slow"]
fn credentials_reach_the_extender_and_no_output() {
    let server = ExtenderServer::start(|_, _| None);
    let address = server.address;
    let extender =
        format!(r#""urlPrefix": "http://user:{SECRET}@{address}", "filterVerb": "filter?token={SECRET}""#);
    let output = assert_no_output_has_the_secret(&extender);
    assert!(output.contains(&format!("at URL http://user:***@{address}/filter?***, code 500")), "{output}");
    let request = server.take_requests().remove(0);
    assert!(request.starts_with(&format!("POST /filter?token={SECRET} ")), "{request}");
    // RFC 7617: `printf user:hunter2marker | base64`
    assert!(request.contains("Basic dXNlcjpodW50ZXIybWFya2Vy"), "{request}");
}

#[test]
fn the_path_of_a_webhook_url_is_in_no_output() {
    let message = format!(
        r#"failed calling webhook "x": failed to call webhook: Post "https://hooks.example.com:8443/{SECRET}?timeout=10s": EOF"#
    );
    let cluster = format!(
        "{NODE}---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {{name: web, namespace: default, uid: u1}}
spec:
  replicas: 1
  selector: {{matchLabels: {{app: web}}}}
  template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: c, image: i}}]}}}}
status: {{conditions: [{{type: ReplicaFailure, status: 'True', reason: FailedCreate, message: '{message}'}}]}}
---
apiVersion: v1
kind: Pod
metadata: {{name: db, namespace: default, uid: u2, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z'}}
spec: {{containers: [{{name: c, image: i}}]}}
status:
  phase: Pending
  conditions: [{{type: PodScheduled, status: 'False', reason: SchedulerError, message: '{message}'}}]
"
    );
    let dir = TestDir::with(&[("cluster.yaml", &cluster)]);
    let commands = [
        "pending -o wide",
        "pending -o json",
        "explain rs/web",
        "explain db",
        "explain db -o json",
        "run --record a.rec",
    ];
    let outputs = commands.map(|command| {
        let done = dir.run(&command.split(' ').chain(["-f", "cluster.yaml"]).collect::<Vec<_>>());
        done.stdout + &done.stderr
    });
    assert!(!dir.run(&["pending", "-f", "cluster.yaml"]).stdout.contains(SECRET));
    for output in outputs.into_iter().chain([std::fs::read_to_string(dir.path().join("a.rec")).unwrap()]) {
        assert!(
            output.contains("https://hooks.example.com:8443/***") && !output.contains(SECRET),
            "{output}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_malformed_url_is_redacted_too() {
    for url in [format!("http://user:{SECRET}/ x@127.0.0.1:9"), format!("user:{SECRET}@127.0.0.1:9")] {
        assert_no_output_has_the_secret(&format!(r#""urlPrefix": "{url}", "filterVerb": "filter""#));
    }
}

#[test]
fn an_error_that_quotes_a_line_of_input_masks_its_credentials() {
    let url = format!("https://u:{SECRET}@h/?t={SECRET}");
    let dir = TestDir::with(&[
        ("unknown-field.json", &config_with_extender(&format!(r#""urlPrefix": "{url}", "filterverb": "f""#))),
        ("wrong-type.json", &config_with_extender(&format!(r#""weight": "{url}""#))),
        (
            "pod.yaml",
            &format!("{{apiVersion: v1, kind: Pod, metadata: {{name: a}}, spec: {{priority: '{url}'}}}}"),
        ),
    ]);
    for args in [
        ["config", "validate", "unknown-field.json"],
        ["config", "validate", "wrong-type.json"],
        ["run", "-f", "pod.yaml"],
    ] {
        let done = dir.run(&args);
        assert_rejected(&done, &["***@h/"]);
        assert!(!done.stderr.contains(SECRET), "{done:?}");
    }
}

#[test]
fn the_url_of_an_unreachable_api_server_is_shown_without_credentials() {
    let server = format!("https://user:{SECRET}@127.0.0.1:9/?token={SECRET}");
    let done = TestDir::new().run(&["explain", "web", "--live", "--server", &server, "--token", SECRET]);
    assert_rejected(&done, &["https://127.0.0.1:9/"]);
    assert!(!done.stderr.contains(SECRET), "{done:?}");
}

#[test]
fn the_password_of_a_proxy_or_a_server_is_in_no_error_and_no_log() {
    for proxy in [
        format!("ftp://u:{SECRET}@127.0.0.1:9"),
        format!("u:{SECRET}@127.0.0.1:9"),
        format!("http://u:{SECRET}@127.0.0.1:9"),
    ] {
        let kubeconfig = format!(
            "apiVersion: v1\nkind: Config\ncurrent-context: c\ncontexts: [{{name: c, context: {{cluster: c}}}}]\n\
             clusters: [{{name: c, cluster: {{server: 'https://u:{SECRET}@127.0.0.1:9', proxy-url: '{proxy}'}}}}]"
        );
        let dir = TestDir::with(&[("kubeconfig", &kubeconfig)]);
        let done = dir.run(&["live", "-o", "json", "--kubeconfig", "kubeconfig", "--log", "trace"]);
        assert_rejected(&done, &["127.0.0.1:9"]);
        assert!(!done.stderr.contains(SECRET), "{done:?}");
    }
}

#[test]
fn an_error_next_to_a_private_key_does_not_quote_the_key() {
    let config = config_with_extender(&format!(r#""tlsConfig": {{"keyData": "{SECRET}!"}}"#));
    let done = TestDir::with(&[("config.json", &config)]).run(&["config", "validate", "config.json"]);
    assert_rejected(&done, &["extenders[0].tlsConfig.keyData"]);
    assert!(!done.stderr.contains(SECRET), "{done:?}");
}

#[test]
fn a_private_key_that_spans_lines_is_not_quoted() {
    let head = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
                extenders:\n- urlPrefix: http://h\n  tlsConfig:\n    keyData:";
    for value in [
        format!("\n      {SECRET}!\n"),
        format!(" |\n      AAAA\n\t{SECRET}\n"),
        format!(" AAAA\n{SECRET}\n  weight: 1\n"),
    ] {
        let dir = TestDir::with(&[("config.yaml", &format!("{head}{value}"))]);
        let done = dir.run(&["config", "view", "config.yaml"]);
        assert_rejected(&done, &["config.yaml:", "*****"]);
        assert!(!done.stderr.contains(SECRET), "{done:?}");
    }
    let dir = TestDir::with(&[("config.yaml", &format!("{head} AAAA\n  weight: heavy\n"))]);
    assert_rejected(&dir.run(&["config", "view", "config.yaml"]), &["|   weight: heavy"]);
}

#[test]
fn no_command_is_built_from_a_message() {
    let cluster = format!(
        "{NODE}---
apiVersion: v1
kind: Pod
metadata: {{name: web, namespace: default, uid: u1, resourceVersion: '1', creationTimestamp: '2026-01-01T00:00:00Z'}}
spec: {{nodeName: n1, containers: [{{name: c, image: i}}]}}
status:
  phase: Pending
  containerStatuses:
  - {{name: c, state: {{waiting: {{reason: CreateContainerConfigError, message: 'secret \"{SECRET}\" not found'}}}}}}
"
    );
    let output =
        TestDir::with(&[("cluster.yaml", &cluster)]).run(&["fix", "web", "-f=cluster.yaml", "-v"]).stdout;

    let commands: Vec<&str> = output.lines().filter(|line| line.contains("kubectl ")).collect();
    assert!(output.contains(SECRET) && !commands.is_empty(), "{output}");
    assert!(!commands.concat().contains(SECRET), "{output}");
}

#[test]
fn the_names_of_simulated_pods_do_not_depend_on_hidden_values() {
    let record = |secret: &str| {
        let cluster = format!(
            "{NODE}---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web}}
spec:
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}, annotations: {{token: {secret}}}}}
    spec:
      containers: [{{name: c, image: i, env: [{{name: PASSWORD, value: {secret}}}]}}]
      volumes:
      - {{name: a, csi: {{driver: d, volumeAttributes: {{password: {secret}}}}}}}
      - {{name: b, gitRepo: {{repository: 'https://user:{secret}@git.example.com/a.git'}}}}
"
        );
        let dir = TestDir::with(&[("cluster.yaml", &cluster)]);
        dir.run(&["run", "-f=cluster.yaml", "--record=a.rec"]);
        std::fs::read_to_string(dir.path().join("a.rec")).unwrap()
    };

    let recording = record(SECRET);
    assert!(recording.contains("pod-template-hash"), "{recording}");
    assert_eq!(recording, record("another"));
}
