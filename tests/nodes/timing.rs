//! Predicts how long workloads have no ready pod, makes the change, and measures.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use serde_json::Value;

use super::manifests::{App, SERVER};
use super::real_cluster::RealCluster;
use crate::support::answer::items;

/// How far a measured downtime may be from an estimate. The end of a range has no tolerance.
const TOLERANCE_SECONDS: f64 = 15.0;

fn delayed(name: &str, seconds: u32) -> App {
    App::new(name)
        .container(&format!("readinessProbe: {{tcpSocket: {{port: 80}}, initialDelaySeconds: {seconds}}}"))
}

/// Runs a command of kubectl that replaces all pods. Returns for how many seconds each app has had no ready pod.
#[expect(clippy::disallowed_methods, reason = "a downtime is measured on the real clock")]
fn measure(cluster: &RealCluster, change: &str) -> BTreeMap<String, f64> {
    let fields = "{.metadata.labels.app},{.metadata.uid},{.metadata.deletionTimestamp}\
                  {.status.conditions[?(@.type==\"Ready\")].status}{\"\\n\"}";
    let listed = cluster.kubectl("get pods --no-headers -o custom-columns=:metadata.uid");
    let watch =
        cluster.command("kubectl", &format!("get pods --watch -o jsonpath={fields}")).spawn().unwrap();

    let mut ready: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut down_since = BTreeMap::new();
    let mut downtimes = BTreeMap::new();
    let mut command = None;
    let mut n_lines = 0;
    watch.wait_for_line("all pods to be replaced", |line| {
        let [app, uid, state] = <[&str; 3]>::try_from(Vec::from_iter(line.split(','))).unwrap();
        let pods = ready.entry(app.to_owned()).or_default();
        let downtime = downtimes.entry(app.to_owned()).or_insert(0.0);
        if state == "True" {
            pods.insert(uid.to_owned());
            *downtime += down_since.remove(app).map_or(0.0, |since: Instant| since.elapsed().as_secs_f64());
        } else if pods.remove(uid) && pods.is_empty() {
            // Real time: the length of the downtime is the subject.
            down_since.insert(app.to_owned(), Instant::now());
        }

        // The watch begins with the existing pods.
        n_lines += 1;
        if n_lines == listed.lines().count() {
            command = Some(cluster.command("kubectl", change).spawn().unwrap());
        }
        ready.values().flatten().filter(|uid| !listed.contains(*uid)).count() == listed.lines().count()
    });

    assert!(command.unwrap().wait().success());
    downtimes
}

/// Asserts that each downtime is as predicted, and that a certain verdict describes the longest.
#[track_caller]
#[expect(clippy::print_stdout, reason = "the figures are a result of the test")]
fn assert_predicted(report: &Value, downtimes: &BTreeMap<String, f64>) {
    for (app, measured) in downtimes {
        let is_own = |it: &&Value| it["workload"].as_str().unwrap().ends_with(&format!("/{app}"));
        let workload = items(&report["workloads"]).find(is_own).unwrap();
        assert_eq!(workload["lowest"] == 0, *measured > 0.0, "{app}: {report:#}");

        if *measured > 0.0 {
            let [shortest, longest] = [0, 1].map(|end| {
                workload["rangeAtLowest"][end].as_f64().unwrap_or_else(|| panic!("{app}: {report:#}"))
            });
            let limit = if shortest < longest { longest } else { longest + TOLERANCE_SECONDS };
            println!("{app}: predicted {shortest} to {longest} s, measured {measured:.0} s");
            assert!((shortest - TOLERANCE_SECONDS..=limit).contains(measured), "{report:#}");
        }
    }

    let is_long = downtimes.values().any(|seconds| *seconds > 60.0);
    assert!(report["certain"] == false || (report["verdict"] == "downtime") == is_long, "{report:#}");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_downtime_of_a_drain_includes_the_start() {
    let cluster = RealCluster::start();
    let apps = [
        App::new("fast"),
        delayed("probed", 90),
        delayed("loads", 0).running(&format!("sleep 80; {SERVER}")),
    ];
    cluster.run_on_n2(&apps.map(|app| app.deployment(1)).concat());

    let report = cluster.schedscope("whatif drain n2");
    assert_predicted(&report, &measure(&cluster, "drain n2"));
    assert_eq!(report["certain"], true);
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_pre_stop_sleep_is_a_certain_downtime() {
    let cluster = RealCluster::start();
    let app = App::new("drains").container("lifecycle: {preStop: {sleep: {seconds: 70}}}");
    cluster.run_on_n2(&app.spec("terminationGracePeriodSeconds: 75").workload("StatefulSet", ""));

    let report = cluster.schedscope("whatif drain n2");
    assert_predicted(&report, &measure(&cluster, "drain n2"));
    assert_eq!(report["certain"], true);
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_range_covers_pods_that_use_none_and_all_of_their_grace_period() {
    let cluster = RealCluster::start();
    let prompt = App::new("prompt").spec("terminationGracePeriodSeconds: 600");
    let killed = App::new("killed").running("httpd -f & wait").spec("terminationGracePeriodSeconds: 40");
    cluster.run_on_n2(&[prompt, killed].map(|app| app.workload("StatefulSet", "")).concat());

    let report = cluster.schedscope("whatif drain n2");
    assert_predicted(&report, &measure(&cluster, "drain n2"));
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_probes_of_a_release_bound_its_downtime() {
    let cluster = RealCluster::start();
    let recreated = |app: App| {
        app.spec("terminationGracePeriodSeconds: 2").workload("Deployment", "strategy: {type: Recreate}")
    };
    cluster.run_on_n2(&(recreated(App::new("probes")) + &recreated(App::new("sidecar"))));

    let startup = "startupProbe: {exec: {command: ['true']}, initialDelaySeconds: 40, periodSeconds: 1}";
    let sidecar = format!(
        "initContainers: [{{name: proxy, image: 'busybox:1', command: [nc, -lp, '81'], restartPolicy: Always, {startup}}}]"
    );
    let release = recreated(delayed("probes", 30).container(startup))
        + &recreated(delayed("sidecar", 30).spec(&sidecar));
    std::fs::write(cluster.path("release.yaml"), release).unwrap();

    let report = cluster.schedscope("whatif apply release.yaml");
    assert_predicted(&report, &measure(&cluster, "apply -f release.yaml"));
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_start_that_exceeds_the_progress_deadline_fails_the_rollout() {
    let cluster = RealCluster::start();
    let deployment = |app: App| app.workload("Deployment", "progressDeadlineSeconds: 20");
    cluster.run_on_n2(&deployment(App::new("web")));

    let report = cluster.release(&deployment(delayed("web", 45)));
    cluster.wait_for_output("deploy web -o yaml", "ProgressDeadlineExceeded");
    cluster.wait_for_output("deploy web -o yaml", "NewReplicaSetAvailable");

    assert!(
        report["summary"].to_string().contains("exceeds its progress deadline of 20s before it finishes"),
        "{report:#}"
    );
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_drain_waits_for_a_starting_pod_and_finishes() {
    let cluster = RealCluster::start();
    let app = delayed("api", 20);
    cluster.run_on_n2(&(app.deployment(1) + &app.budget()));
    cluster.kubectl("cordon n2");
    cluster.kubectl("scale deploy api --replicas 2");
    cluster.wait_for_output("pods --field-selector spec.nodeName=n1", "Running");

    let report = cluster.schedscope("whatif drain n2");
    let drain = cluster.command("kubectl", "drain n2").output().unwrap();

    assert!(
        drain.status.success() && String::from_utf8_lossy(&drain.stderr).contains("will retry"),
        "{drain:?}"
    );
    assert!(report["verdict"] == "safe" && report["limits"][0]["code"] == "starting", "{report:#}");
}
