//! Compares the metrics with those of a real kube-scheduler that does the same work in the same cluster.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::harness::{ControlPlane, Options, controlplane, free_port, is_bound};
use super::serve_process::ServeProcess;
use crate::support::process::{Command, Process};
use crate::support::wait::{wait_for, wait_for_with};

const ADMIN: &str = "schedscope-test-admin";

/// The exposition of a metric family, without sample values.
#[derive(Debug, Default, PartialEq, Eq)]
struct Printed {
    help: String,
    kind: String,
    labels: BTreeSet<String>,
    /// Histogram bucket upper bounds, in exposition order.
    bounds: Vec<String>,
    /// The `label=value` pairs of the labels in `WORDS`.
    words: BTreeSet<String>,
}

/// Labels whose values do not depend on the names of user objects.
const COMPARED_LABELS: &[&str] =
    &["extension_point", "operation", "queue", "result", "stability_level", "status", "type"];

fn parse(text: &str) -> BTreeMap<String, Printed> {
    let mut families: BTreeMap<String, Printed> = BTreeMap::new();
    let mut name = String::new();
    for line in text.lines() {
        if let Some((known, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            known.clone_into(&mut name);
            families.entry(name.clone()).or_default().help = help.trim().to_owned();
            continue;
        }
        let family = families.entry(name.clone()).or_default();
        if let Some(rest) = line.strip_prefix("# TYPE ") {
            rest.split(' ').nth(1).unwrap_or_default().clone_into(&mut family.kind);
            continue;
        }
        let Some((_, labels)) = line.split_once('{') else { continue };
        let (labels, _) = labels.rsplit_once('}').unwrap();
        for pair in labels.trim_end_matches(',').strip_suffix('"').unwrap_or(labels).split("\",") {
            let (label, value) = pair.split_once("=\"").unwrap();
            if label == "le" {
                if !family.bounds.iter().any(|known| known == value) {
                    family.bounds.push(value.to_owned());
                }
                continue;
            }
            family.labels.insert(label.to_owned());
            if COMPARED_LABELS.contains(&label) {
                family.words.insert(format!("{label}={value}"));
            }
        }
    }
    families
}

struct Real {
    _process: Process,
    port: u16,
}

impl Real {
    fn start(cluster: &ControlPlane) -> Self {
        let port = free_port();
        let kubeconfig = cluster.kubeconfig();
        let process = Command::new(controlplane())
            .arg("kube-scheduler")
            .args(
                ["kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig"]
                    .map(|flag| format!("--{flag}={}", kubeconfig.display())),
            )
            .args(["--bind-address=127.0.0.1", "--leader-elect-resource-name=the-real-one"])
            .arg(format!("--secure-port={port}"))
            .spawn()
            .unwrap();
        Self { _process: process, port }
    }

    fn get(&self, cluster: &ControlPlane, path: &str) -> Option<String> {
        let (status, text) = cluster.get(&format!("https://127.0.0.1:{}{path}", self.port), ADMIN)?;
        (status == 200).then_some(text)
    }
}

/// Returns whether this is an API server metric. These appear only because the test binary also contains an
/// API server, or are irrelevant to a scheduler.
fn is_of_an_api_server(name: &str) -> bool {
    ["apiserver_", "apiextensions_", "aggregator_", "etcd_"].iter().any(|prefix| name.starts_with(prefix))
}

fn is_compared(name: &str, metric: &Printed) -> bool {
    let is_promised = metric.help.starts_with("[STABLE]") || metric.help.starts_with("[BETA]");
    !is_of_an_api_server(name) && (is_promised || name.starts_with("scheduler_"))
}

fn is_equivalent(name: &str, own: &Printed, their: &Printed) -> bool {
    // The label values of these differ as docs/reference/metrics.md describes, or depend on random sampling, or on whether a
    // probe arrived before the scheduler was ready.
    let values_differ = [
        "kubernetes_healthchecks_total",
        "registered_metrics_total",
        "scheduler_goroutines",
        "scheduler_plugin_execution_duration_seconds",
    ];
    (&own.help, &own.kind, &own.labels, &own.bounds)
        == (&their.help, &their.kind, &their.labels, &their.bounds)
        && (values_differ.contains(&name) || own.words == their.words)
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn stable_beta_and_scheduler_metrics_match_kube_scheduler() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_node("n1", "z1");
    let real = Real::start(&cluster);
    let ours = ServeProcess::start(&cluster, &[]);
    wait_for("the real one is ready", || real.get(&cluster, "/readyz").is_some());
    for (who, scheduler) in [("real", "default-scheduler"), ("ours", "ours")] {
        for i in 0..3 {
            cluster.create_pod(&format!("{who}-{i}"), scheduler, "100m");
        }
        cluster.create_pod(&format!("{who}-big"), scheduler, "64");
        let gated = json!({"schedulingGates": [{"name": "example.com/wait"}]});
        cluster.create_pod_with(&format!("{who}-gated"), scheduler, "100m", gated);
        let are_bound = || (0..3).all(|i| is_bound(&cluster, &format!("{who}-{i}")));
        wait_for("the pods are bound", are_bound);
    }
    // Some metrics are recorded after the binding, or flushed once a second. Comparing before that would miss them.
    wait_for("kube-scheduler has recorded all attempts", || {
        let text = real.get(&cluster, "/metrics").unwrap();
        [
            "scheduler_pod_scheduling_attempts_count 3",
            "scheduler_pending_pods{queue=\"unschedulable\"} 1",
            "scheduler_pending_pods{queue=\"gated\"} 1",
            "scheduler_inflight_events{",
        ]
        .iter()
        .all(|sample| text.contains(sample))
    });
    let compare = || {
        let (mut n_compared, mut differences) = (0, Vec::new());
        for path in ["/metrics", "/metrics/slis", "/metrics/resources"] {
            // Requests are counted too, so each endpoint is requested once before the comparison.
            for endpoint in ["/livez", "/readyz", path] {
                assert!(real.get(&cluster, endpoint).is_some());
                assert_eq!(ours.status(&cluster, ADMIN, endpoint), Some(200));
            }
            let theirs = parse(&real.get(&cluster, path).unwrap());
            let own = parse(&ours.get(&cluster, ADMIN, path).unwrap().1);
            for (name, their) in theirs.iter().filter(|(name, their)| is_compared(name, their)) {
                n_compared += 1;
                if !own.get(name).is_some_and(|own| is_equivalent(name, own, their)) {
                    differences.push(format!("{path} {name}\nreal: {their:?}\nours: {:?}", own.get(name)));
                }
            }
        }
        if n_compared < 35 {
            differences.push(format!("only {n_compared} metrics were compared"));
        }
        differences
    };
    wait_for_with("the metrics are equivalent", || compare().is_empty(), || compare().join("\n"));
}
