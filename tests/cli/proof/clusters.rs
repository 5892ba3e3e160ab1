//! The clusters of the properties: the stored ones, and random ones that are nearly full.

use std::path::Path;

use schedscope_api::rng::Rng;
use serde_json::{Value, json};

use crate::cli::same_answer::stored_clusters;
use crate::cli::{TestDir, text};

const CREATED: &str = "2026-05-01T10:00:00Z";
const HOSTNAME: &str = "kubernetes.io/hostname";
const ZONE: &str = "topology.kubernetes.io/zone";
const ADMISSION: &str = "admissionregistration.k8s.io/v1";

pub struct Cluster {
    pub name: String,
    pub objects: Vec<Value>,
    /// Manifests for `whatif add`.
    releases: Vec<Value>,
}

pub fn manifest<'a>(objects: impl IntoIterator<Item = &'a Value>) -> String {
    objects.into_iter().map(|it| format!("{it}\n---\n")).collect()
}

impl Cluster {
    /// The seeds of the random clusters are those of `SCHEDSCOPE_PROOF_SEEDS`, such as `100-199`.
    /// `SCHEDSCOPE_PROOF_CLUSTER` selects the clusters by a part of their name.
    pub fn all() -> Vec<Self> {
        let seeds = std::env::var_os("SCHEDSCOPE_PROOF_SEEDS").unwrap_or_else(|| "0-99".into());
        let (first, last) = seeds.to_str().unwrap().split_once('-').unwrap();
        let generated = (first.parse().unwrap()..=last.parse().unwrap()).map(Generator::cluster);

        let stored = stored_clusters().into_iter().map(|path| Self::stored(&path));
        let wanted = std::env::var_os("SCHEDSCOPE_PROOF_CLUSTER").unwrap_or_default();
        let is_wanted = |it: &Self| it.name.contains(wanted.to_str().unwrap());
        generated.chain(stored).filter(|it| it.of_kind("Node").next().is_some() && is_wanted(it)).collect()
    }

    pub fn stored(path: &Path) -> Self {
        let documents: Vec<Value> =
            serde_saphyr::from_multiple(&std::fs::read_to_string(path).unwrap()).unwrap();
        let items = |it: Value| match it["items"].as_array() {
            Some(items) if !items.is_empty() => items.clone(),
            _ => vec![it],
        };
        let objects = documents.into_iter().flat_map(items).filter(|it| it["kind"].is_string()).collect();
        Self { name: path.parent().unwrap().display().to_string(), objects, releases: Vec::new() }
    }

    /// Returns a directory with `cluster.yaml` and the releases.
    pub fn directory(&self) -> TestDir {
        let dir = TestDir::with(&[("cluster.yaml", &manifest(&self.objects))]);
        for (index, release) in self.releases.iter().enumerate() {
            dir.write(&format!("release-{index}.yaml"), release.to_string());
        }
        dir
    }

    pub fn of_kind<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Value> {
        self.objects.iter().filter(move |it| it["kind"] == kind)
    }

    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.of_kind("Node").map(|it| text(&it["metadata"]["name"]))
    }

    /// Returns the pods without a node, as `NAMESPACE/NAME`.
    pub fn pending_pods(&self) -> impl Iterator<Item = String> {
        let pods = self.of_kind("Pod").filter(|it| it["spec"]["nodeName"].is_null());
        pods.map(|it| format!("{}/{}", namespace(it), text(&it["metadata"]["name"])))
    }

    /// Returns questions whose answer is yes or no, in a syntax that the command line and the console share.
    pub fn questions(&self) -> Vec<String> {
        let mut questions = Vec::from_iter(self.nodes().take(3).map(|node| format!("whatif drain {node}")));
        questions.extend(self.nodes().take(1).map(|node| format!("whatif down {node}")));
        questions.extend((0..self.releases.len()).map(|index| format!("whatif add release-{index}.yaml")));

        if let Some(it) = self.of_kind("Deployment").next() {
            let (namespace, name) = (namespace(it), text(&it["metadata"]["name"]));
            let replicas = it["spec"]["replicas"].as_u64().unwrap_or(1) + 2;
            questions.push(format!("whatif rollout restart deploy/{namespace}/{name}"));
            questions.push(format!("whatif scale deploy/{namespace}/{name} {replicas}"));
            questions.push(format!("capacity {namespace}/deploy/{name}"));
        }
        for pod in self.pending_pods().take(1) {
            questions.extend([format!("explain {pod}"), format!("fix {pod}")]);
        }
        questions
    }
}

fn namespace(object: &Value) -> &str {
    object["metadata"]["namespace"].as_str().unwrap_or("default")
}

struct Node {
    name: String,
    pool: &'static str,
    free_cpu: usize,
}

/// Writes a cluster as an API server would list it. Its workloads are in the namespace `shop`.
struct Generator {
    rng: Rng,
    objects: Vec<Value>,
    nodes: Vec<Node>,
    /// The pool to which admission confines the pods.
    pool: Option<&'static str>,
    /// The request of the container that admission adds to them, in millicores.
    sidecar_cpu: usize,
    n_pods: usize,
}

impl Generator {
    fn cluster(seed: u64) -> Cluster {
        let mut rng = Rng::new(seed);
        let pool = (rng.below(5) == 0).then_some("a");
        let sidecar_cpu = if rng.below(4) == 0 { 250 } else { 0 };
        let mut it = Self { rng, objects: Vec::new(), nodes: Vec::new(), pool, sidecar_cpu, n_pods: 0 };

        (0..3 + it.rng.below(4)).for_each(|index| it.add_node(index));
        it.add_namespaces();
        let first = it.add_workload("Deployment", "api");
        for name in ["cache", "db", "queue", "web"].into_iter().take(it.rng.below(5)) {
            let kind = it.pick(&["Deployment", "Deployment", "Deployment", "StatefulSet", "Job"]);
            it.add_workload(kind, name);
        }
        it.add_pending_pods();
        it.add_admission();

        let releases = it.releases(&first);
        Cluster { name: format!("seed {seed}"), objects: it.objects, releases }
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.rng.below(choices.len())].clone()
    }

    fn one_in(&mut self, n: usize) -> bool {
        self.rng.below(n) == 0
    }

    /// Adds an object. `key` is `NAME` or `NAMESPACE/NAME`.
    fn add(&mut self, api_version: &str, kind: &str, key: &str, mut object: Value) -> Value {
        let (namespace, name) = key.split_once('/').unwrap_or(("", key));
        object["apiVersion"] = api_version.into();
        object["kind"] = kind.into();

        let metadata = &mut object["metadata"];
        metadata["name"] = name.into();
        if !namespace.is_empty() {
            metadata["namespace"] = namespace.into();
        }
        metadata["uid"] = format!("uid-{}", self.objects.len()).into();
        metadata["resourceVersion"] = "1".into();
        metadata["creationTimestamp"] = CREATED.into();

        self.objects.push(object.clone());
        object
    }

    fn add_node(&mut self, index: usize) {
        let name = format!("n{index}");
        let pool = ["a", "a", "b"][index % 3];
        let cpu = self.pick(&[2000, 2000, 4000, 8000]);

        let labels = json!({HOSTNAME: name, ZONE: format!("z{}", self.rng.below(2)), "pool": pool});
        let status = json!({
            "allocatable": {"cpu": format!("{cpu}m"), "memory": "16Gi", "pods": "12"},
            "conditions": [{"type": "Ready", "status": "True"}], "nodeInfo": {"kubeletVersion": "v1.34.3"},
        });
        self.add("v1", "Node", &name, json!({"metadata": {"labels": labels}, "status": status}));
        self.nodes.push(Node { name, pool, free_cpu: cpu });
    }

    fn add_namespaces(&mut self) {
        let selector =
            self.pool.map(|it| json!({"scheduler.alpha.kubernetes.io/node-selector": format!("pool={it}")}));
        self.add(
            "v1",
            "Namespace",
            "shop",
            json!({"metadata": {"annotations": selector.unwrap_or(json!({}))}}),
        );
        self.add("v1", "Namespace", "kube-system", json!({}));

        let spec = json!({"nodeName": "n0", "containers": [container("dns", 0)], "priority": 0});
        let static_pod = json!({"annotations": {"kubernetes.io/config.mirror": "1"}});
        self.add(
            "v1",
            "Pod",
            "kube-system/dns-n0",
            json!({"metadata": static_pod, "spec": spec, "status": running()}),
        );

        let classes = [("system-cluster-critical", 2_000_000_000), ("system-node-critical", 2_000_001_000)];
        for (name, value) in classes.into_iter().chain([("high", 100)]) {
            self.add("scheduling.k8s.io/v1", "PriorityClass", name, json!({"value": value}));
        }
    }

    /// Adds a workload with as many replicas as fit, at most three.
    fn add_workload(&mut self, kind: &str, name: &str) -> Value {
        let cpu = self.pick(&[250, 500, 1000, 1000, 1500]);
        let selector = json!({"matchLabels": {"app": name}});
        let mut pod = json!({"containers": [container("app", cpu)], "dnsPolicy": "ClusterFirst"});
        if kind == "Job" {
            pod["restartPolicy"] = "Never".into();
        }

        // The class `retired` has been deleted.
        let (class, priority) =
            self.pick(&[&[("", 0); 9][..], &[("high", 100), ("high", 100), ("retired", 0)]].concat());
        if !class.is_empty() {
            pod["priorityClassName"] = class.into();
        }

        let placement = self.rng.below(6);
        if placement == 0 {
            let terms = json!([{"topologyKey": HOSTNAME, "labelSelector": selector}]);
            pod["affinity"] =
                json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}});
        } else if placement == 1 {
            pod["topologySpreadConstraints"] = json!([
                {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector},
            ]);
        }

        let n_wanted = 1 + self.rng.below(3);
        let nodes = self.place(cpu + self.sidecar_cpu, n_wanted, placement == 0);
        let template = json!({"metadata": {"labels": {"app": name}}, "spec": pod});
        let (workload, owner) = self.add_controllers(kind, name, &template, nodes.len());

        for (index, node) in nodes.iter().enumerate() {
            let mut pod = owner["spec"]["template"].clone();
            pod["metadata"]["ownerReferences"] = owned_by(&owner);
            pod["spec"]["nodeName"] = node.as_str().into();
            pod["spec"]["priority"] = priority.into();
            pod["status"] = running();
            self.admit(&mut pod["spec"]);
            self.add("v1", "Pod", &format!("shop/{}-{index}", text(&owner["metadata"]["name"])), pod);
        }

        if kind != "Job" && self.one_in(3) {
            let n = nodes.len();
            let (limit, n_desired) =
                self.pick(&[("maxUnavailable", n.saturating_sub(1)), ("minAvailable", 1)]);
            let status = json!({
                "currentHealthy": n, "desiredHealthy": n_desired, "expectedPods": n,
                "disruptionsAllowed": n.saturating_sub(n_desired),
            });
            let budget = json!({"spec": {"selector": selector, limit: 1}, "status": status});
            self.add("policy/v1", "PodDisruptionBudget", &format!("shop/{name}"), budget);
        }
        workload
    }

    /// Returns the workload and the controller of its pods.
    fn add_controllers(
        &mut self,
        kind: &str,
        name: &str,
        template: &Value,
        replicas: usize,
    ) -> (Value, Value) {
        let key = format!("shop/{name}");
        if kind == "Job" {
            let spec =
                json!({"parallelism": replicas, "backoffLimit": self.pick(&[0, 6]), "template": template});
            let job = self.add("batch/v1", kind, &key, json!({"spec": spec, "status": {"active": replicas}}));
            return (job.clone(), job);
        }

        let mut object = json!({
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template},
            "status": {
                "replicas": replicas, "readyReplicas": replicas, "availableReplicas": replicas, "observedGeneration": 1,
            },
        });
        let workload = self.add("apps/v1", kind, &key, object.clone());
        if kind == "StatefulSet" {
            return (workload.clone(), workload);
        }

        object["metadata"] = json!({"ownerReferences": owned_by(&workload)});
        object["spec"]["selector"]["matchLabels"]["pod-template-hash"] = "5d8f".into();
        object["spec"]["template"]["metadata"]["labels"]["pod-template-hash"] = "5d8f".into();
        (workload, self.add("apps/v1", "ReplicaSet", &format!("{key}-5d8f"), object))
    }

    /// Returns the nodes of up to `n_pods` pods.
    fn place(&mut self, cpu: usize, n_pods: usize, needs_own_node: bool) -> Vec<String> {
        let mut names = Vec::new();
        for _ in 0..n_pods {
            let fits = |node: &&mut Node| {
                node.free_cpu >= cpu
                    && self.pool.is_none_or(|pool| pool == node.pool)
                    && !(needs_own_node && names.contains(&node.name))
            };
            let mut fitting: Vec<&mut Node> = self.nodes.iter_mut().filter(fits).collect();
            if !fitting.is_empty() {
                let node = fitting.swap_remove(self.rng.below(fitting.len()));
                node.free_cpu -= cpu;
                names.push(node.name.clone());
            }
        }
        self.n_pods += names.len();
        names
    }

    fn admit(&self, spec: &mut Value) {
        if let Some(pool) = self.pool {
            spec["nodeSelector"] = json!({"pool": pool});
        }
        if self.sidecar_cpu > 0 {
            spec["containers"].as_array_mut().unwrap().push(container("proxy", self.sidecar_cpu));
        }
    }

    fn add_pending_pods(&mut self) {
        for index in 0..self.pick(&[0, 0, 0, 1, 2, 3]) {
            let mut spec =
                json!({"containers": [container("app", self.pick(&[500, 1500, 3000, 7500]))], "priority": 0});
            self.admit(&mut spec);
            self.add(
                "v1",
                "Pod",
                &format!("shop/task-{index}"),
                json!({"spec": spec, "status": {"phase": "Pending"}}),
            );
            self.n_pods += 1;
        }
    }

    fn add_admission(&mut self) {
        if self.one_in(3) {
            let n_sets = self.objects.iter().filter(|it| it["kind"] == "ReplicaSet").count();
            let (resource, used) = self.pick(&[("pods", self.n_pods), ("count/replicasets.apps", n_sets)]);
            let hard = json!({resource: (used + self.rng.below(2)).to_string()});
            let quota = json!({"spec": {"hard": hard}, "status": {"hard": hard, "used": {resource: used.to_string()}}});
            self.add("v1", "ResourceQuota", "shop/objects", quota);
        }
        if self.one_in(8) {
            let limits = json!([{"type": "Container", "min": {"cpu": "400m"}}]);
            self.add("v1", "LimitRange", "shop/minimum", json!({"spec": {"limits": limits}}));
        }

        if self.sidecar_cpu > 0 {
            self.add_webhook(
                "MutatingWebhookConfiguration",
                "pods",
                &json!({"url": "https://mesh.example.com"}),
            );
        }
        if self.one_in(5) {
            let resource = self.pick(&["pods", "pods/binding", "pods/eviction"]);
            self.add("v1", "Service", "shop/api", json!({"spec": {"selector": {"app": "api"}}}));
            let service = json!({"service": {"namespace": "shop", "name": "api"}});
            self.add_webhook("ValidatingWebhookConfiguration", resource, &service);
        }
    }

    fn add_webhook(&mut self, kind: &str, resource: &str, client: &Value) {
        let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": [resource]});
        let name = format!("{}.example.com", kind.trim_end_matches("WebhookConfiguration").to_lowercase());
        let webhook = json!({"name": name, "failurePolicy": "Fail", "clientConfig": client, "rules": [rule]});
        self.add(ADMISSION, kind, "hook", json!({"webhooks": [webhook]}));
    }

    /// Returns a Deployment with a change that a dump does not show, and a new Deployment.
    fn releases(&mut self, deployment: &Value) -> Vec<Value> {
        let manifest = |name: &str, spec: &Value| {
            let metadata = json!({"name": name, "namespace": "shop"});
            json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec})
        };

        let mut changed = deployment["spec"].clone();
        changed["template"]["spec"]["containers"][0]["env"][0]["value"] = "new".into();

        let labels = json!({"app": "cart"});
        let pod = json!({"containers": [container("app", self.pick(&[500, 1000, 2000]))]});
        let new = json!({
            "replicas": 1 + self.rng.below(5), "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        });
        vec![manifest("api", &changed), manifest("cart", &new)]
    }
}

fn container(name: &str, cpu: usize) -> Value {
    json!({
        "name": name, "image": format!("example.com/{name}:1"), "env": [{"name": "MODE", "value": "old"}],
        "resources": {"requests": {"cpu": format!("{cpu}m")}},
    })
}

fn running() -> Value {
    json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": CREATED}]})
}

fn owned_by(owner: &Value) -> Value {
    let metadata = &owner["metadata"];
    json!([{
        "apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": metadata["name"], "uid": metadata["uid"],
        "controller": true,
    }])
}
