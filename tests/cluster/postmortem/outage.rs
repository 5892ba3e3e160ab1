//! A connection that is cut while pods are created, preempted, evicted and deleted.

use std::time::Duration;

use schedscope_api::Time;
use schedscope_cluster::clock::now;
use serde_json::{Value, json};

use super::{History, Observer, create_priority_class, set_status};
use crate::cluster::harness::{ControlPlane, Live, Options, is_bound};
use crate::cluster::proxy::Proxy;
use crate::support::wait::{pause, wait_for};

const TOLERANCE: Duration = Duration::from_secs(2);

fn time(value: &Value) -> Option<Time> {
    value.as_str().and_then(Time::parse_rfc3339)
}

/// Returns when the API server completed the first request that causes an event of this kind.
fn audited_time(audit: &[Value], pod: &str, kind: &str) -> Time {
    let (verb, subresource) = match kind {
        "created" => ("create", None),
        "bound" => ("create", Some("binding")),
        "terminating" | "deleted" => ("delete", None),
        _ => ("patch", Some("status")),
    };

    let line = audit.iter().find(|line| {
        let object = &line["objectRef"];
        line["verb"] == verb && object["name"] == pod && object["subresource"].as_str() == subresource
    });
    time(&line.unwrap()["stageTimestamp"]).unwrap()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn times_across_a_cut_connection_are_those_of_the_audit_log_or_marked_as_unknown() {
    let cluster = ControlPlane::start(Options { has_scheduler: true, has_audit: true, ..Options::default() });
    create_priority_class(&cluster, "high", 1000);
    cluster.create_node("n0", "z0");
    let proxy = Proxy::start(&cluster);
    let observer = Observer::start(proxy.kubeconfig(), "1.36");
    for (name, cpu) in [("batch", "3"), ("leaky", "0"), ("old", "0")] {
        cluster.create_pod(name, "default-scheduler", cpu);
    }
    observer.live.comparisons(3);

    proxy.set_offline(true);
    cluster.delete_pod("old");
    // Real time: the start of the outage must not pass for the time of an event.
    pause(TOLERANCE * 2);
    cluster.create_pod_with("api", "default-scheduler", "3", json!({"priorityClassName": "high"}));
    wait_for("the preemptor is bound", || is_bound(&cluster, "api"));
    let during = now().to_rfc3339();
    let condition = json!({"type": "DisruptionTarget", "status": "True", "reason": "TerminationByKubelet", "lastTransitionTime": during});
    set_status(&cluster, "leaky", json!({"phase": "Failed", "reason": "Evicted", "conditions": [condition]}));
    // Real time: nor must its end.
    pause(TOLERANCE * 3);
    proxy.set_offline(false);
    let history = observer.stop(&cluster);

    let audit = cluster.audit();
    let mut exact = Vec::new();
    for pod in ["old", "batch", "leaky", "api"] {
        let (_, report) = history.query(&format!("explain {pod}"), "end");
        for event in report["events"].as_array().unwrap().iter().filter(|it| it["pod"] == report["pod"]) {
            let kind = event["kind"].as_str().unwrap();
            let real = audited_time(&audit, pod, kind);
            let latest = time(&event["time"]).unwrap();
            let earliest = time(&event["gapStart"]).unwrap_or(latest);

            let error = earliest.saturating_since(real).max(real.saturating_since(latest));
            eprintln!("{pod} {kind}: {error:?} off, in a range of {:?}", latest - earliest);
            // The audit log does not tell a later rejection from the first.
            assert!(error <= TOLERANCE || kind == "rejected", "{event} happened at {}", real.to_rfc3339());
            exact.extend((earliest == latest).then(|| format!("{pod} {kind}")));
        }
    }
    for event in ["api created", "batch preempted", "api bound", "leaky evicted"] {
        assert!(exact.iter().any(|other| other == event), "{event} is not in {exact:?}");
    }

    let (code, report) = history.query("pending", &during);
    assert!(code == 3 && report.to_string().contains("watch-outage"), "{report}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_eviction_by_a_kubelet_during_a_restart_is_read_from_the_next_list() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod_with("leaky", "default-scheduler", "1", json!({"nodeName": "n0"}));
    let history = History(tempfile::tempdir().unwrap());
    let observe =
        || Live::start(&cluster.kubeconfig(), &["--history-dir", history.path().to_str().unwrap()]).end();

    assert_eq!(observe(), Some(0));
    set_status(&cluster, "leaky", json!({"phase": "Failed", "reason": "Evicted"}));
    assert_eq!(observe(), Some(0));

    assert_eq!(history.query("explain leaky", "end").1["status"], "evicted");
}
