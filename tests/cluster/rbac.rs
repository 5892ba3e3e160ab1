//! Tests that the roles in `deploy/` grant exactly the permissions that schedscope uses.
//!
//! A real API server enforces RBAC. With the full roles, everything works and every rule appears in the audit
//! log. With one rule removed, a request is forbidden and schedscope reports the missing rule.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options};
use super::manifests::{apply_all, configuration, objects};
use crate::support::process::{Command, Process};
use crate::support::wait::wait_for;

/// One verb on one resource in a role.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rule {
    group: String,
    resource: String,
    verb: String,
}

impl Rule {
    /// Formats the rule as schedscope reports it.
    fn words(&self) -> String {
        let Self { group, resource, verb } = self;
        format!("{{apiGroups: [{group:?}], resources: [{resource:?}], verbs: [{verb:?}]}}")
    }
}

fn role(file: &str, kind: &str) -> Value {
    objects(file).into_iter().find(|object| object["kind"] == kind).unwrap()
}

fn rules(role: &Value) -> Vec<Rule> {
    let texts = |value: &Value| -> Vec<String> {
        value.as_array().unwrap().iter().map(|text| text.as_str().unwrap().to_owned()).collect()
    };
    let mut all = Vec::new();
    for rule in role["rules"].as_array().unwrap() {
        for group in texts(&rule["apiGroups"]) {
            for resource in texts(&rule["resources"]) {
                for verb in texts(&rule["verbs"]) {
                    all.push(Rule { group: group.clone(), resource: resource.clone(), verb });
                }
            }
        }
    }
    all
}

/// Grants `rules` to `user` cluster-wide.
fn allow(cluster: &ControlPlane, user: &str, rules: &[Rule]) {
    let rules: Vec<Value> = rules
        .iter()
        .map(|rule| json!({"apiGroups": [rule.group], "resources": [rule.resource], "verbs": [rule.verb]}))
        .collect();
    cluster.create(
        "clusterroles",
        json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
            "metadata": {"name": user}, "rules": rules,
        }),
    );
    cluster.create(
        "clusterrolebindings",
        json!({
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
            "metadata": {"name": user},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": user},
            "subjects": [{"kind": "User", "name": user}],
        }),
    );
}

/// A running `schedscope live` whose stdout and stderr are captured.
struct Program(Process);

impl Program {
    fn start(kubeconfig: &Path, arguments: &[&str]) -> Self {
        let mut command = Command::schedscope();
        command.args(["live", "-o", "json", "--kubeconfig"]).arg(kubeconfig).args(arguments);
        Self(command.spawn().unwrap())
    }

    /// Returns the complete lines of both streams.
    fn lines(&self) -> Vec<String> {
        let streams = [self.0.stdout(), self.0.stderr()];
        let lines = streams.iter().flat_map(|text| text.split_inclusive('\n'));
        lines.filter_map(|line| line.strip_suffix('\n')).map(str::to_owned).collect()
    }

    /// Waits for a line that contains `words` and returns it.
    #[track_caller]
    fn wait_for_line(&mut self, words: &str) -> String {
        let find = || self.lines().into_iter().find(|line| line.contains(words));
        wait_for(words, || find().is_some());
        find().unwrap()
    }

    /// Sends SIGTERM, waits, and returns all output lines.
    fn end(self) -> Vec<String> {
        self.0.terminate();
        self.lines()
    }
}

/// Returns the permissions that `user` used according to the audit log, excluding the self-subject reviews
/// open to all users.
fn used(cluster: &ControlPlane, user: &str) -> BTreeSet<Rule> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    cluster
        .audit()
        .iter()
        .filter(|line| line["user"]["username"] == user && line.get("objectRef").is_some())
        .map(|line| {
            let of = &line["objectRef"];
            let mut resource = text(&of["resource"]);
            if !text(&of["subresource"]).is_empty() {
                resource = format!("{resource}/{}", text(&of["subresource"]));
            }
            Rule { group: text(&of["apiGroup"]), resource, verb: text(&line["verb"]) }
        })
        .filter(|rule| !rule.resource.starts_with("selfsubject"))
        .collect()
}

/// Returns the path of a kubeconfig with a token for a ServiceAccount in the `schedscope` namespace.
fn service_account(cluster: &ControlPlane, name: &str) -> std::path::PathBuf {
    let path = format!("/api/v1/namespaces/schedscope/serviceaccounts/{name}/token");
    let request = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}});
    let response = cluster.send("POST", &path, "application/json", &request).unwrap();
    cluster.kubeconfig_named(name, response["status"]["token"].as_str().unwrap())
}

/// Returns a token file for `n` users named `<prefix>0`, `<prefix>1` and so on.
fn tokens(prefix: &str, n: usize) -> String {
    (0..n).map(|i| format!("{prefix}{i},{prefix}{i},{prefix}{i},\"\"\n")).collect()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn observe_mode_uses_every_rule_of_its_role_and_reports_missing_rules() {
    let roles = objects("base/observe.yaml").into_iter().filter(|object| object["kind"] == "ClusterRole");
    let all: Vec<Rule> = roles.flat_map(|role| rules(&role)).collect();
    let resources: BTreeSet<(String, String)> =
        all.iter().map(|rule| (rule.group.clone(), rule.resource.clone())).collect();
    let tokens = tokens("without", resources.len());
    // Without WatchList, each watch is preceded by a list request.
    let options = Options { has_audit: true, tokens: &tokens, gates: SERVER_GATES, ..Options::default() };
    let cluster = ControlPlane::start(options);
    apply_all(&cluster);
    let mut whole = Program::start(&service_account(&cluster, "schedscope-observe"), &[ALL_KINDS]);
    let started: Value = serde_json::from_str(&whole.wait_for_line("\"started\"")).unwrap();
    let states = started["informers"].as_object().unwrap();
    assert!(states.len() >= 18 && states.values().all(|state| state == "synced"), "{started}");
    let output_lines = whole.end();
    assert!(!output_lines.iter().any(|line| line.contains("forbidden")), "{output_lines:#?}");
    let user = "system:serviceaccount:schedscope:schedscope-observe";
    assert_eq!(used(&cluster, user), all.iter().cloned().collect(), "used and granted permissions");

    let resources: Vec<_> = resources.into_iter().enumerate().collect();
    for batch in resources.chunks(6) {
        let programs: Vec<_> = batch
            .iter()
            .map(|(i, (group, resource))| {
                let user = format!("without{i}");
                let is_left = |rule: &&Rule| (&rule.group, &rule.resource) != (group, resource);
                let left: Vec<Rule> = all.iter().filter(is_left).cloned().collect();
                allow(&cluster, &user, &left);
                (resource, Program::start(&cluster.kubeconfig_of(&user), &[ALL_KINDS]))
            })
            .collect();
        for (resource, mut program) in programs {
            program.wait_for_line(&format!("cannot watch resource \"{resource}\""));
            let started = program.wait_for_line("\"started\"");
            let started: Value = serde_json::from_str(&started).unwrap();
            for (kind, state) in started["informers"].as_object().unwrap() {
                let expected = if kind == resource { "forbidden" } else { "synced" };
                assert_eq!(state, expected, "{kind} without {resource}");
            }
        }
    }
}

/// Nodes, devices, volumes and pods that make the scheduler issue every kind of request. All names contain
/// `id`.
struct RequestFixture<'a> {
    cluster: &'a ControlPlane,
    id: String,
    scheduler: String,
}

impl RequestFixture<'_> {
    fn name(&self, what: &str) -> String {
        format!("{what}-{}", self.id)
    }

    /// Creates the objects shared by all fixtures.
    fn common(cluster: &ControlPlane) {
        for (name, provisioner) in [("local", "kubernetes.io/no-provisioner"), ("made", "example.com/made")] {
            cluster.create(
                "storageclasses",
                json!({
                    "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name},
                    "provisioner": provisioner, "volumeBindingMode": "WaitForFirstConsumer",
                }),
            );
        }
        cluster.create(
            "priorityclasses",
            json!({
                "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass",
                "metadata": {"name": "high"}, "value": 1000,
            }),
        );
    }

    fn set_up(&self) {
        let cluster = self.cluster;
        let node = self.name("n");
        let driver = format!("{}.example.com", self.id);
        cluster.create_node(&node, "z0");
        cluster.create(
            "resourceslices",
            json!({
                "apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": {"name": node},
                "spec": {
                    "driver": driver, "nodeName": node,
                    "pool": {"name": node, "generation": 1, "resourceSliceCount": 1},
                    "devices": [{"name": "d0"}, {"name": "d1"}, {"name": "d2"}, {"name": "d3"}],
                },
            }),
        );
        cluster.create(
            "deviceclasses",
            json!({
                "apiVersion": "resource.k8s.io/v1", "kind": "DeviceClass", "metadata": {"name": self.id},
                "spec": {
                    "selectors": [{"cel": {"expression": format!("device.driver == '{driver}'")}}],
                    "extendedResourceName": format!("example.com/{}", self.id),
                },
            }),
        );
        for name in ["claim", "unreserved"] {
            cluster.create(
                "resourceclaims",
                json!({
                    "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim",
                    "metadata": {"name": self.name(name), "namespace": "default"},
                    "spec": {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": self.id}}]}},
                }),
            );
        }
        cluster.create(
            "persistentvolumes",
            json!({
                "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": self.name("pv")},
                "spec": {
                    "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local",
                    "local": {"path": "/data"},
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
                        {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]},
                    ]}]}},
                },
            }),
        );
        cluster.make_available(&self.name("pv"));
        for (name, class) in [("local", "local"), ("made", "made"), ("never", "made")] {
            cluster.create(
                "persistentvolumeclaims",
                json!({
                    "apiVersion": "v1", "kind": "PersistentVolumeClaim",
                    "metadata": {"name": self.name(name), "namespace": "default"},
                    "spec": {
                        "accessModes": ["ReadWriteOnce"], "storageClassName": class,
                        "resources": {"requests": {"storage": "1Gi"}},
                    },
                }),
            );
        }
    }

    fn pod(&self, what: &str, cpu: &str, more: Value) {
        let mut spec = json!({"nodeSelector": {"kubernetes.io/hostname": self.name("n")}});
        spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        self.cluster.create_pod_with(&self.name(what), &self.scheduler, cpu, spec);
    }

    fn pods(&self) {
        let volume = |claim: &str| {
            let claim = self.name(claim);
            json!({"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]})
        };
        let device = json!({"containers": [{"name": "c", "image": "x", "resources": {
            "requests": {format!("example.com/{}", self.id): "1"},
            "limits": {format!("example.com/{}", self.id): "1"},
        }}]});
        self.pod("low", "3", json!({}));
        self.pod("big", "64", json!({}));
        self.pod(
            "claims",
            "1m",
            json!({"resourceClaims": [{"name": "r", "resourceClaimName": self.name("claim")}]}),
        );
        self.pod("extended", "1m", device.clone());
        self.pod("local", "1m", volume("local"));
        self.pod("made", "1m", volume("made"));
        // The devices are allocated but the volume is never provisioned, so the ResourceClaim is deleted
        // again.
        let mut both = device;
        both["volumes"] = volume("never")["volumes"].clone();
        self.pod("gives-up", "1m", both);

        // Unreserve removes this pod from a claim that stays.
        let mut reserving = volume("never");
        reserving["resourceClaims"] = json!([{"name": "r", "resourceClaimName": self.name("unreserved")}]);
        self.pod("unreserves", "1m", reserving);
    }

    fn is_bound(&self, what: &str) -> bool {
        self.cluster.pod(&self.name(what)).is_some_and(|pod| pod["spec"].get("nodeName").is_some())
    }

    fn preempt(&self) {
        self.pod("high", "3", json!({"priorityClassName": "high"}));
    }

    /// Requeues the pod `big` so that the scheduler emits the same Event again.
    fn wake(&self, i: usize) {
        let name = format!("short{i}");
        self.pod(&name, "1m", json!({}));
        wait_for("a short pod is bound", || self.is_bound(&name));
        self.cluster.delete_pod(&self.name(&name));
    }
}

/// Writes the configuration from `deploy/` with a different `schedulerName` and a short volume binding
/// timeout.
fn hasty(scheduler: &str) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = configuration().replace("schedulerName: schedscope", &format!("schedulerName: {scheduler}"));
    let text = format!(
        "{text}    pluginConfig:\n      - name: VolumeBinding\n        args: {{bindTimeoutSeconds: 2}}\n"
    );
    std::fs::write(file.path(), text).unwrap();
    file
}

/// The roles cover every release, and v1.36 has DeviceTaintRules only with their gate.
const SERVER_GATES: &str = "WatchList=false,DRADeviceTaintRules=true";
const ALL_KINDS: &str = "--feature-gates=DRADeviceTaintRules=true";
const OWNERS: &str = "--enable-admission-plugins=OwnerReferencesPermissionEnforcement";

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn operate_mode_works_with_its_role_and_uses_every_rule() {
    let options = Options { has_audit: true, flags: OWNERS, gates: SERVER_GATES, ..Options::default() };
    let cluster = ControlPlane::start(options);
    apply_all(&cluster);
    RequestFixture::common(&cluster);
    let fixture =
        RequestFixture { cluster: &cluster, id: "all".to_owned(), scheduler: "schedscope".to_owned() };
    fixture.set_up();
    let config = hasty("schedscope");
    let arguments = ["--operate", ALL_KINDS, "--config", config.path().to_str().unwrap()];
    let mut program = Program::start(&service_account(&cluster, "schedscope"), &arguments);
    program.wait_for_line("\"started\"");
    fixture.pods();
    for what in ["low", "claims", "extended"] {
        wait_for(what, || fixture.is_bound(what));
    }
    fixture.preempt();
    wait_for("the preemptor is bound", || fixture.is_bound("high"));
    assert_eq!(cluster.pod(&fixture.name("low")), None);
    let series = || {
        cluster.list("events.k8s.io/v1", "Event", "events", Some("default")).iter().any(|event| {
            event["regarding"]["name"] == fixture.name("big") && event["series"]["count"].as_u64() > Some(1)
        })
    };
    let mut i = 0;
    wait_for("the Event is repeated", || {
        i += 1;
        fixture.wake(i);
        series()
    });
    wait_for("the volume is reserved for the claim", || {
        let volumes = cluster.list("v1", "PersistentVolume", "persistentvolumes", None);
        volumes.iter().any(|volume| volume["spec"]["claimRef"]["name"] == fixture.name("local"))
    });
    wait_for("provisioning is requested", || {
        let claims = cluster.list("v1", "PersistentVolumeClaim", "persistentvolumeclaims", Some("default"));
        claims.iter().any(|claim| {
            claim["metadata"]["name"] == fixture.name("made")
                && claim["metadata"]["annotations"]["volume.kubernetes.io/selected-node"] == fixture.name("n")
        })
    });
    let user = "system:serviceaccount:schedscope:schedscope";
    let delete =
        Rule { group: "resource.k8s.io".into(), resource: "resourceclaims".into(), verb: "delete".into() };
    wait_for("a claim is deleted", || used(&cluster, user).contains(&delete));
    let unreserve = Rule { resource: "resourceclaims/status".into(), verb: "patch".into(), ..delete };
    wait_for("a reservation is removed", || used(&cluster, user).contains(&unreserve));
    let output_lines = program.end();
    assert!(!output_lines.iter().any(|line| line.contains("forbidden")), "{output_lines:#?}");
    let mut allowed: BTreeSet<Rule> = rules(&role("base/observe.yaml", "ClusterRole")).into_iter().collect();
    allowed.extend(rules(&role("operate.yaml", "ClusterRole")));
    allowed.extend(rules(&role("operate.yaml", "Role")));
    // The API server checks this permission itself when an object is written.
    allowed.retain(|rule| rule.resource != "resourceclaims/binding");
    assert_eq!(used(&cluster, user), allowed, "used and granted permissions");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn operate_mode_reports_each_missing_rule() {
    let reading = rules(&role("base/observe.yaml", "ClusterRole"));
    let writing = rules(&role("operate.yaml", "ClusterRole"));
    let leasing = rules(&role("operate.yaml", "Role"));
    let tokens = tokens("without", writing.len()) + &tokens("lease", leasing.len());
    let cluster = ControlPlane::start(Options { tokens: &tokens, flags: OWNERS, ..Options::default() });
    apply_all(&cluster);
    RequestFixture::common(&cluster);
    let mut running = Vec::new();
    for (i, missing) in writing.iter().enumerate() {
        let user = format!("without{i}");
        let fixture = RequestFixture { cluster: &cluster, id: user.clone(), scheduler: user.clone() };
        fixture.set_up();
        let left: Vec<Rule> =
            reading.iter().chain(writing.iter().filter(|rule| *rule != missing)).cloned().collect();
        allow(&cluster, &user, &left);
        let config = hasty(&user);
        let arguments = ["--operate", "--leader-elect=false", "--config", config.path().to_str().unwrap()];
        let mut program = Program::start(&cluster.kubeconfig_of(&user), &arguments);
        program.wait_for_line("\"started\"");
        fixture.pods();
        running.push((missing, fixture, program, config));
    }
    for (missing, fixture, program, _) in &mut running {
        match (&*missing.resource, &*missing.verb) {
            ("pods", "delete") => {
                wait_for("the pod is bound", || fixture.is_bound("low"));
                fixture.preempt();
            }
            ("events", "patch") => (0..4).for_each(|i| fixture.wake(i)),
            ("resourceclaims/binding", verb) => {
                program.wait_for_line(&format!("cannot {verb} resource \"resourceclaims/binding\""));
                continue;
            }
            _ => {}
        }
        let line = program.wait_for_line(&missing.words());
        assert!(line.contains("forbidden"), "{line}");
    }
    drop(running);
    // The first instance must create the Lease. Later ones find it.
    let mut found = BTreeMap::new();
    for (i, missing) in leasing.iter().enumerate() {
        let user = format!("lease{i}");
        let left: Vec<Rule> =
            reading.iter().chain(&writing).chain(&leasing).filter(|rule| *rule != missing).cloned().collect();
        allow(&cluster, &user, &left);
        let config = hasty("schedscope");
        let arguments = ["--operate", "--config", config.path().to_str().unwrap()];
        let mut program = Program::start(&cluster.kubeconfig_of(&user), &arguments);
        let words = format!("cannot {} resource \\\"leases\\\"", missing.verb);
        found.insert(missing, program.wait_for_line(&words));
        drop(program);
        if missing.verb == "create" {
            // Create the Lease for the remaining cases.
            cluster.create(
                "leases",
                json!({
                    "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                    "metadata": {"name": "schedscope", "namespace": "schedscope"}, "spec": {"leaseDurationSeconds": 1},
                }),
            );
        }
    }
    assert_eq!(found.len(), leasing.len());
}
