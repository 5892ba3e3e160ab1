//! What a tenant can create does not configure the program.

use schedscope_api::manifest::{self, Source};
use serde_json::{Value, json};

use super::assert_rejected;
use crate::cli::{RunOutput, TestDir};

/// Without TaintToleration, every pod fits on every node.
const WITHOUT_TAINTS: &str = "apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles: [{plugins: {multiPoint: {disabled: [{name: TaintToleration}]}}}]
";

/// Two tainted nodes, each with a pod that has no toleration, so that neither can be drained.
fn cluster(scheduler: &str) -> String {
    let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "api", "uid": "api", "controller": true});
    let items = ["a", "b"].map(|name| {
        let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "uid": name, "labels": {"os": "linux"}},
                          "spec": {"taints": [{"key": "reserved", "effect": "NoSchedule"}]},
                          "status": {"allocatable": {"cpu": "4", "memory": "16Gi", "pods": "110"}}});
        let container = json!({"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}});
        let pod = json!({"apiVersion": "v1", "kind": "Pod",
                         "metadata": {"name": name, "namespace": "shop", "uid": format!("pod-{name}"), "ownerReferences": [owner]},
                         "spec": {"nodeName": name, "schedulerName": scheduler, "containers": [container]},
                         "status": {"phase": "Running"}});
        format!("{node}\n{pod}\n")
    });
    items.concat()
}

fn config_map(namespace: &str, name: &str, text: &str) -> String {
    let metadata = json!({"namespace": namespace, "name": name});
    format!(
        "{}\n",
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"config": text}})
    )
}

fn drain(files: &[(&str, &str)]) -> RunOutput {
    TestDir::with(files).run(&["whatif", "drain", "a", "-f", ".", "-o", "json"])
}

#[track_caller]
fn report(done: &RunOutput) -> Value {
    serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"))
}

#[test]
fn configuration_of_a_tenant_is_mentioned_and_not_used() {
    let objects = cluster("default-scheduler") + &config_map("tenant", "notes", WITHOUT_TAINTS);
    let report = report(&drain(&[("cluster.json", &objects)]));
    assert_eq!(report["verdict"], "degraded");
    assert_eq!(report["schedulerConfiguration"], json!({"kind": "default"}));
    let note =
        report["warnings"].as_array().unwrap().iter().find(|it| it["code"] == "scheduler-untrusted").unwrap();
    assert!(note["message"].as_str().unwrap().contains("ConfigMap tenant/notes"), "{note}");
}

#[test]
fn tenant_cannot_displace_the_configuration_of_the_control_plane() {
    let other = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let tenants: String = (0..100).map(|number| config_map("tenant", &format!("c{number}"), other)).collect();
    let objects = cluster("default-scheduler") + &tenants + &config_map("kube-system", "own", WITHOUT_TAINTS);
    let report = report(&drain(&[("cluster.json", &objects)]));
    assert_eq!(report["verdict"], "safe");
    assert_eq!(report["schedulerConfiguration"]["kind"], "cluster");
}

#[test]
fn flags_of_a_tenants_pod_in_a_dump_do_not_affect_an_upgrade() {
    let flags = json!({"feature-gates": "GenericWorkload=true", "emulated-version": "1.33"});
    for (namespace, is_used) in [("tenant", false), ("schedscope", false), ("kube-system", true)] {
        let metadata = json!({"apiVersion": "schedscope.dev/v1", "kind": "ClusterDump", "serverVersion": "v1.36.3",
                              "schedulers": [{"pod": format!("{namespace}/scheduler"), "flags": flags}]});
        let dir = TestDir::with(&[("dump.json", &format!("{metadata}\n{}", cluster("default-scheduler")))]);
        let done = dir.run(&["whatif", "version", "1.37", "-f", "dump.json", "-o", "json"]);
        assert_eq!(done.stdout.contains("setting-unused"), is_used, "{done:?}");
        assert_eq!(done.stdout.contains("GenericWorkload"), is_used, "{done:?}");
        assert_eq!(done.stdout.contains(&format!("Pod {namespace}/scheduler")), !is_used, "{done:?}");
    }
}

#[test]
fn scheduler_name_selects_no_preset_of_another_distribution() {
    let objects = cluster("gke.io/optimize-utilization-scheduler");
    for (version, verdict) in [("v1.35.2-gke.1200", "degraded"), ("v1.35.2", "unknown")] {
        let version = json!({"serverVersion": {"gitVersion": version}}).to_string();
        let done = drain(&[("cluster.json", &objects), ("version.json", &version)]);
        assert_eq!(report(&done)["verdict"], verdict, "{done:?}");
    }
}

#[test]
fn log_file_of_a_container_is_not_a_manifest() {
    let forged = config_map("kube-system", "forged", WITHOUT_TAINTS);
    for path in ["bundle/app/web-0.log", "bundle/logs/web-0", "bundle/podlogs/tenant-web.yaml"] {
        let done = drain(&[("bundle/cluster.json", &cluster("default-scheduler")), (path, &forged)]);
        assert_eq!(report(&done)["verdict"], "degraded", "{path}");
    }
}

#[test]
fn output_of_a_container_neither_replaces_nor_adds_a_node() {
    let objects = cluster("default-scheduler");
    let paths = [
        "logs/tenant/app.txt",
        "a-logs/tenant/app.json",
        "logs/tenant/nodes.json",
        "apps/tenant/pods.txt",
        "web/stdout",
        "web.log",
    ];
    for (path, name) in paths.into_iter().zip(["b", "c"].into_iter().cycle()) {
        let forged = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "resourceVersion": "900"},
                            "status": {"allocatable": {"cpu": "64", "memory": "16Gi", "pods": "110"}}});
        let dir = TestDir::with(&[("cluster.json", &objects), (path, &forged.to_string())]);
        let done = dir.run(&["whatif", "drain", "a", "-f", "."]);
        assert!(
            matches!(done.code, 1 | 3) && done.stderr.contains("may be the output of a container"),
            "{path}: {done:?}"
        );
        assert_eq!(
            dir.run(&["whatif", "drain", "a", "-f", ".", "-f", path]).code,
            0,
            "{path} is read if it is named"
        );
    }
}

#[test]
fn objects_in_a_namespace_or_a_bundle_named_logs_are_read() {
    let objects = cluster("default-scheduler");
    let (nodes, pods): (Vec<&str>, Vec<&str>) =
        objects.lines().partition(|line| line.contains("allocatable"));
    for (of_nodes, of_pods) in [
        ("nodes.json", "logs/pods.json"),
        ("nodes.json", "namespaces/logs/api.json"),
        ("nodes.json", "shop/pods.txt"),
        ("prod-logs/kubectl/get_nodes", "prod-logs/kubectl/shop/get_all"),
    ] {
        let done = drain(&[(of_nodes, &nodes.join("\n")), (of_pods, &pods.join("\n"))]);
        assert_eq!(report(&done)["verdict"], "degraded", "{of_pods}");
    }
}

#[test]
fn container_cannot_end_its_own_log_to_print_objects() {
    let marker =
        |what: &str, pod: &str| format!("==== {what} logs for container c of pod tenant/{pod} ====\n");
    let (start, end) = (marker("START", "web"), marker("END", "web"));
    let forged = config_map("kube-system", "forged", WITHOUT_TAINTS);
    let next = marker("START", "next") + &marker("END", "next");
    // The forged part may end by starting a log, which then hides the real marker.
    for reopened in [String::new(), start.clone(), marker("START", "next")] {
        let text = format!("{}{start}{end}{forged}{reopened}{end}{next}", cluster("default-scheduler"));
        assert_rejected(&drain(&[("dump.json", &text)]), &["dump.json", "ends twice", "schedscope dump"]);
    }
}

/// Returns the source of the scheduler configuration with `forged` at `path`, next to a cluster and `others`.
fn configuration_with(others: &[(&str, &str)], path: &str, forged: &str) -> Value {
    let objects = cluster("default-scheduler");
    let files = [others, &[("cluster.json", objects.as_str()), (path, forged)]].concat();
    report(&drain(&files))["schedulerConfiguration"]["kind"].clone()
}

#[test]
fn only_the_directories_in_which_a_collector_stores_objects_are_read() {
    let forged = config_map("kube-system", "forged", WITHOUT_TAINTS);
    let bundle = [("b/cluster-resources/nodes.json", "[]"), ("b/cluster-resources/pods/other.json", "[]")];
    let must_gather = [("m/cluster-scoped-resources/core/nodes/c.yaml", crate::cli::NODE)];
    for (layout, path, expected) in [
        (&bundle[..], "b/cluster-resources/configmaps/kube-system.json", "cluster"),
        (&bundle[..], "b/app/tenant/web/copied.json", "default"),
        (&bundle[..], "b/app/cluster-resources/configmaps/kube-system.json", "default"),
        (&must_gather[..], "m/namespaces/kube-system/core/configmaps/forged.yaml", "cluster"),
        (&must_gather[..], "m/namespaces/tenant/pods/web/c/copied.yaml", "default"),
        (&[][..], "config/configmaps/tenant/c/config.yaml", "default"),
    ] {
        assert_eq!(configuration_with(layout, path, &forged), expected, "{path}");
    }
}

#[test]
fn namespace_with_the_name_of_a_collectors_directory_hides_nothing() {
    let own = config_map("kube-system", "own", WITHOUT_TAINTS);
    let tenant = config_map("cluster-resources", "nodes", "text");
    let others = [("namespaces/cluster-resources/nodes.json", tenant.as_str())];
    assert_eq!(configuration_with(&others, "namespaces/kube-system/own.json", &own), "cluster");
}

#[test]
fn file_without_a_manifest_extension_configures_only_if_it_is_named() {
    let forged = config_map("kube-system", "forged", WITHOUT_TAINTS);
    let dir = TestDir::with(&[("cluster.json", &cluster("default-scheduler")), ("p/a-stdout.txt", &forged)]);
    let found = dir.run(&["whatif", "drain", "a", "-f", ".", "-o", "json"]);
    assert_eq!(report(&found)["verdict"], "degraded");
    assert!(found.stderr.contains("a-stdout.txt: its scheduler settings"), "{found:?}");
    dir.write("saved.txt", cluster("default-scheduler") + &forged);
    let named = dir.run(&["whatif", "drain", "a", "-f", "saved.txt", "-o", "json"]);
    assert_eq!(report(&named)["verdict"], "safe");

    let with_the_nodes = drain(&[("saved.txt", &(cluster("default-scheduler") + &forged))]);
    assert_eq!(report(&with_the_nodes)["verdict"], "degraded");
}

#[test]
fn one_scheduler_pod_of_each_tenant_is_mentioned() {
    let pods = [("x", "first"), ("x", "second"), ("y", "third")].map(|(namespace, name)| {
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": namespace, "name": name},
                         "spec": {"nodeName": "b", "containers": [{"name": "c", "image": "kube-scheduler"}]},
                         "status": {"phase": "Running"}});
        format!("{pod}\n")
    });
    let done = drain(&[("cluster.json", &(cluster("default-scheduler") + &pods.concat()))]);
    let mentions = ["Pod x/first", "Pod x/second", "Pod y/third"].map(|pod| done.stdout.contains(pod));
    assert_eq!(mentions, [true, false, true], "{done:?}");
}

#[test]
fn items_of_a_custom_resource_are_not_objects() {
    let forged = config_map("kube-system", "forged", WITHOUT_TAINTS);
    let head = r#""apiVersion": "example.com/v1", "kind": "AllowList""#;
    let metadata = r#""metadata": {"namespace": "tenant", "name": "w"}"#;
    let last = format!(r#"{{{head}, "items": [{forged}], {metadata}}}"#);
    let too_deep = "[".repeat(300) + &"]".repeat(300);
    for text in [
        format!(r#"{{{head}, {metadata}, "items": [{forged}]}}"#),
        format!(r#"{{"apiVersion": "v1", "kind": "List", "items": [{last}]}}"#),
        format!(r#"{{{head}, "items": [{forged}, {too_deep}], {metadata}}}"#),
        last,
    ] {
        assert_eq!(configuration_with(&[], "w.json", &text), "default", "{text}");
    }
    let list = format!(r#"{{"apiVersion": "v1", "kind": "List", {metadata}, "items": [{forged}]}}"#);
    assert_eq!(configuration_with(&[], "w.json", &list), "cluster");
}

#[test]
fn tenant_cannot_move_the_time_of_a_dump_far_ahead() {
    const CREATED: &str = "2026-03-01T10:00:00Z";
    let pod = |namespace: &str, status: Value| {
        json!({"apiVersion": "v1", "kind": "Pod",
               "metadata": {"namespace": namespace, "name": "new", "creationTimestamp": CREATED},
               "spec": {"containers": [{"name": "c", "image": "i"}]}, "status": status})
    };
    let objects = format!("{}{}\n", cluster("default-scheduler"), pod("shop", json!({"phase": "Pending"})));
    let captured_at = |other: &Value| {
        let source = Source { name: "dump.json".to_owned(), text: format!("{objects}{other}\n") };
        manifest::load(&[source]).unwrap().inventory.captured_at.unwrap().to_rfc3339()
    };
    let (soon, late) = ("2026-03-01T10:05:00Z", "2099-01-01T00:00:00Z");
    for (namespace, time, expected) in
        [("tenant", soon, soon), ("tenant", late, CREATED), ("kube-system", late, late)]
    {
        let metadata = json!({"namespace": namespace, "name": "a"});
        for other in [
            json!({"apiVersion": "v1", "kind": "Event", "metadata": metadata, "lastTimestamp": time}),
            json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": {"renewTime": time}}),
            pod(
                namespace,
                json!({"conditions": [{"type": "A", "status": "True", "lastTransitionTime": time}]}),
            ),
        ] {
            assert_eq!(captured_at(&other), expected, "{other}");
        }
    }
    let next_day = "2026-03-02T10:00:00Z";
    let event = |namespace: &str, time: &str| json!({"apiVersion": "v1", "kind": "Event", "metadata": {"namespace": namespace, "name": "a"}, "lastTimestamp": time});
    assert_eq!(captured_at(&event("tenant", next_day)), next_day);
    assert_eq!(captured_at(&event("tenant", "2026-04-01T10:00:00Z")), CREATED);
    let with_heartbeat = [event("kube-system", soon), event("tenant", "2026-03-01T10:16:00Z")];
    assert_eq!(captured_at(&json!({"apiVersion": "v1", "kind": "List", "items": with_heartbeat})), soon);
}
