//! Gives identical pods to kube-scheduler and schedscope and checks that the resulting objects are equal.
//!
//! Each scheduler has its own node, so there is no choice to make. Statuses, Events, volumes and claims are
//! compared, ignoring timestamps, UIDs and per-scheduler name suffixes.

use serde_json::{Value, json};

use super::harness::{ControlPlane, Live, Options};
use super::operate::{events_of, status_of};
use crate::support::wait::{wait_for, wait_for_with};

const SIDES: [(&str, &str); 2] = [("real", "default-scheduler"), ("ours", "ours")];

/// A cluster with a node for each of two schedulers.
struct SchedulerPair {
    cluster: ControlPlane,
    live: Option<Live>,
    _config: tempfile::NamedTempFile,
}

impl SchedulerPair {
    fn start() -> Self {
        let cluster = ControlPlane::start(Options { has_scheduler: true, ..Options::default() });
        for (side, _) in SIDES {
            cluster.create_node(&format!("n-{side}"), "z0");
        }
        let config = tempfile::NamedTempFile::new().unwrap();
        let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
                    leaderElection: {leaderElect: false}\nprofiles:\n- schedulerName: ours\n";
        std::fs::write(config.path(), text).unwrap();
        let arguments = ["--operate", "--config", config.path().to_str().unwrap()];
        let live = Live::start(&cluster.kubeconfig(), &arguments);
        Self { cluster, live: Some(live), _config: config }
    }

    /// Creates one pod per scheduler. `more` returns additional spec fields for the given twin.
    fn pods(&self, name: &str, cpu: &str, more: impl Fn(&str) -> Value) {
        for (side, scheduler) in SIDES {
            let mut spec = json!({"nodeSelector": {"kubernetes.io/hostname": format!("n-{side}")}});
            spec.as_object_mut().unwrap().extend(more(side).as_object().unwrap().clone());
            self.cluster.create_pod_with(&format!("{name}-{side}"), scheduler, cpu, spec);
        }
    }

    fn pod(&self, name: &str, side: &str) -> Value {
        self.cluster.pod(&format!("{name}-{side}")).unwrap_or_default()
    }

    #[track_caller]
    fn wait(&self, what: &str, name: &str, holds: impl Fn(&Value) -> bool) {
        for (side, _) in SIDES {
            wait_for(&format!("{name}-{side} {what}"), || holds(&self.pod(name, side)));
        }
    }

    #[track_caller]
    fn wait_bound(&self, name: &str) {
        self.wait("is bound", name, |pod| pod["spec"].get("nodeName").is_some());
    }

    /// Waits until both pods have Events, and their statuses and Events are equal.
    #[track_caller]
    fn same(&self, name: &str) {
        let seen = |side: &str| {
            let pod = self.pod(name, side);
            let events = events_of(&self.cluster, &format!("{name}-{side}"));
            (common(&status_of(&pod), side), common(&json!(events), side))
        };
        let details = || format!("real: {:#?}\nours: {:#?}", seen("real"), seen("ours"));
        let is_equal = || {
            let real = seen("real");
            real.1 != json!([]) && real == seen("ours")
        };
        wait_for_with(&format!("{name}: both pods have the same status and Events"), is_equal, details);
    }

    fn end(mut self) {
        assert_eq!(self.live.take().unwrap().end(), Some(0));
    }
}

/// Normalizes `value` by removing everything specific to one twin.
fn common(value: &Value, side: &str) -> Value {
    // A victim's status and Events name the scheduler that preempted it.
    let text = value.to_string().replace(&format!("-{side}"), "-TWIN");
    let text = text.replace("\"ours: ", "\"SCHEDULER: ").replace("\"default-scheduler: ", "\"SCHEDULER: ");
    let mut value: Value = serde_json::from_str(&text).unwrap();
    strip(&mut value);
    value
}

/// Replaces UIDs such as `8931dea5-0956-426d-bd31-d03429c06440` in `text` with a placeholder.
fn without_uids(text: &str) -> String {
    let is_uid = |word: &str| word.len() == 36 && word.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
    text.split(' ').map(|word| if is_uid(word) { "UID" } else { word }).collect::<Vec<_>>().join(" ")
}

fn strip(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            let times = ["creationTimestamp", "allocationTimestamp", "lastPhaseTransitionTime"];
            for field in ["uid", "resourceVersion", "managedFields"].into_iter().chain(times) {
                fields.remove(field);
            }
            fields.values_mut().for_each(strip);
        }
        Value::Array(items) => items.iter_mut().for_each(strip),
        Value::String(text) => *text = without_uids(text),
        _ => {}
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn preemption_produces_the_same_nomination_victim_and_events() {
    let pair = SchedulerPair::start();
    pair.cluster.create(
        "priorityclasses",
        json!({
            "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass",
            "metadata": {"name": "high"}, "value": 1000,
        }),
    );
    pair.pods("low", "3", |_| json!({}));
    pair.wait_bound("low");
    // A finalizer delays the victim's deletion.
    let hold = |finalizers: Value| {
        for (side, _) in SIDES {
            let path = format!("/api/v1/namespaces/default/pods/low-{side}");
            let patch = json!({"metadata": {"finalizers": finalizers}});
            pair.cluster.send("PATCH", &path, "application/merge-patch+json", &patch).unwrap();
        }
    };
    hold(json!(["example.com/hold"]));
    pair.pods("high", "3", |_| json!({"priorityClassName": "high"}));
    pair.wait("is nominated", "high", |pod| pod["status"].get("nominatedNodeName").is_some());
    pair.wait("is being deleted", "low", |pod| pod["metadata"].get("deletionTimestamp").is_some());
    pair.same("high");
    pair.same("low");
    assert_eq!(pair.pod("high", "ours")["status"]["nominatedNodeName"], "n-ours");
    hold(Value::Null);
    pair.wait_bound("high");
    // Deleting the first victim also requeues the other preemptor, which may make one more attempt before its
    // own victim is gone.
    let status = |side| common(&status_of(&pair.pod("high", side)), side);
    assert_eq!(status("ours"), status("real"));
    pair.end();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn volume_binding_and_provisioning_match_kube_scheduler() {
    let pair = SchedulerPair::start();
    let cluster = &pair.cluster;
    for (name, provisioner) in [("local", "kubernetes.io/no-provisioner"), ("made", "example.com/made")] {
        cluster.create(
            "storageclasses",
            json!({
                "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name},
                "provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer",
            }),
        );
    }
    for (side, _) in SIDES {
        cluster.create(
            "persistentvolumes",
            volume(&format!("local-{side}"), "local", &format!("n-{side}"), None),
        );
        cluster.make_available(&format!("local-{side}"));
        for class in ["local", "made"] {
            cluster.create(
                "persistentvolumeclaims",
                json!({
                    "apiVersion": "v1", "kind": "PersistentVolumeClaim",
                    "metadata": {"name": format!("{class}-{side}"), "namespace": "default"},
                    "spec": {
                        "accessModes": ["ReadWriteOnce"], "storageClassName": class,
                        "resources": {"requests": {"storage": "1Gi"}},
                    },
                }),
            );
        }
    }
    for class in ["local", "made"] {
        pair.pods(class, "10m", |side| {
            json!({"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": format!("{class}-{side}")}}]})
        });
    }
    pair.pods(
        "lacks",
        "10m",
        |_| json!({"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "nowhere"}}]}),
    );
    pair.wait("is reported", "lacks", |pod| !pod["status"]["conditions"].is_null());
    pair.same("lacks");
    let volume_of = |name: &str| {
        let volumes = cluster.list("v1", "PersistentVolume", "persistentvolumes", None);
        volumes.into_iter().find(|volume| volume["metadata"]["name"] == name).unwrap()
    };
    let claim_of = |name: &str| {
        let claims = cluster.list("v1", "PersistentVolumeClaim", "persistentvolumeclaims", Some("default"));
        claims.into_iter().find(|claim| claim["metadata"]["name"] == name).unwrap()
    };
    for (side, _) in SIDES {
        let name = format!("local-{side}");
        wait_for("the volume is kept", || volume_of(&name)["spec"].get("claimRef").is_some());
        let name = format!("made-{side}");
        let key = "volume.kubernetes.io/selected-node";
        wait_for("provisioning is requested", || {
            claim_of(&name)["metadata"]["annotations"].get(key).is_some()
        });
    }
    let left = |side: &str| {
        let (local, made) = (format!("local-{side}"), format!("made-{side}"));
        common(&json!([volume_of(&local), claim_of(&local), claim_of(&made)]), side)
    };
    assert_eq!(left("ours"), left("real"));
    // Simulate the PV controller.
    for (side, _) in SIDES {
        let claim = claim_of(&format!("made-{side}"));
        cluster.create(
            "persistentvolumes",
            volume(&format!("made-{side}"), "made", &format!("n-{side}"), Some(&claim)),
        );
        for class in ["local", "made"] {
            let name = format!("{class}-{side}");
            let mut claim = claim_of(&name);
            claim["spec"]["volumeName"] = json!(name);
            claim["metadata"]["annotations"]["pv.kubernetes.io/bind-completed"] = json!("yes");
            let path = format!("/api/v1/namespaces/default/persistentvolumeclaims/{name}");
            let mut claim = cluster.send("PUT", &path, "application/json", &claim).unwrap();
            claim["status"] = json!({
                "phase": "Bound", "accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"},
            });
            cluster.send("PUT", &format!("{path}/status"), "application/json", &claim).unwrap();
        }
    }
    for class in ["local", "made"] {
        pair.wait_bound(class);
        pair.same(class);
    }
    assert_eq!(left("ours"), left("real"));
    pair.end();
}

fn volume(name: &str, class: &str, node: &str, claim: Option<&Value>) -> Value {
    let mut volume = json!({
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
        "spec": {
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": class,
            "local": {"path": "/data"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
                {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]},
            ]}]}},
        },
    });
    if let Some(claim) = claim {
        let metadata = &claim["metadata"];
        volume["spec"]["claimRef"] = json!({
            "kind": "PersistentVolumeClaim", "apiVersion": "v1", "namespace": metadata["namespace"],
            "name": metadata["name"], "uid": metadata["uid"],
        });
    }
    volume
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn device_allocation_and_reservation_match_kube_scheduler() {
    let pair = SchedulerPair::start();
    let cluster = &pair.cluster;
    for (side, _) in SIDES {
        let (node, class) = (format!("n-{side}"), format!("gpu-{side}"));
        cluster.create(
            "resourceslices",
            json!({
                "apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": {"name": node},
                "spec": {
                    "driver": "gpu.example.com", "nodeName": node,
                    "pool": {"name": node, "generation": 1, "resourceSliceCount": 1},
                    "devices": [{"name": "d0"}, {"name": "d1"}],
                },
            }),
        );
        cluster.create(
            "deviceclasses",
            json!({
                "apiVersion": "resource.k8s.io/v1", "kind": "DeviceClass", "metadata": {"name": class},
                "spec": {
                    "selectors": [{"cel": {"expression": "device.driver == 'gpu.example.com'"}}],
                    "extendedResourceName": format!("example.com/{class}"),
                },
            }),
        );
        for (name, count) in [("one", 1), ("many", 9)] {
            cluster.create(
                "resourceclaims",
                json!({
                    "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim",
                    "metadata": {"name": format!("{name}-{side}"), "namespace": "default"},
                    "spec": {"devices": {"requests": [
                        {"name": "r", "exactly": {"deviceClassName": class, "count": count}},
                    ]}},
                }),
            );
        }
    }
    for name in ["one", "many"] {
        pair.pods(
            name,
            "10m",
            |side| json!({"resourceClaims": [{"name": "r", "resourceClaimName": format!("{name}-{side}")}]}),
        );
    }
    pair.pods("extended", "10m", |side| {
        let device = json!({format!("example.com/gpu-{side}"): "1"});
        json!({"containers": [{"name": "c", "image": "x", "resources": {"requests": device, "limits": device}}]})
    });
    for name in ["one", "extended"] {
        pair.wait_bound(name);
    }
    pair.wait("is reported", "many", |pod| !pod["status"]["conditions"].is_null());
    for name in ["many", "one"] {
        pair.same(name);
    }
    let claims = |side: &str| {
        let mut claims: Vec<Value> = cluster
            .list("resource.k8s.io/v1", "ResourceClaim", "resourceclaims", Some("default"))
            .into_iter()
            .filter(|claim| claim["metadata"]["name"].as_str().unwrap().contains(&format!("-{side}")))
            .map(|mut claim| {
                // Ignore server-generated names.
                if claim["metadata"].get("generateName").is_some() {
                    claim["metadata"]["name"] = Value::Null;
                }
                common(&claim, side)
            })
            .collect();
        claims.sort_by_key(|claim| claim["metadata"]["name"].to_string());
        claims
    };
    let (ours, real) = (claims("ours"), claims("real"));
    assert_eq!(real.len(), 3, "a claim was made for the extended resource");
    // The two devices are interchangeable.
    let text = |claims: &[Value]| json!(claims).to_string().replace("\"d1\"", "\"d0\"");
    assert_eq!(text(&ours), text(&real));
    pair.end();
}
