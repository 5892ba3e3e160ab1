//! Random objects, as JSON. All values come from small sets, so that selectors often match and often do not.

use serde_json::{Value, json};

use schedscope_api::Rng;

pub const NAMESPACES: [&str; 6] = ["ns-0", "ns-1", "ns-2", "ns-3", "ns-4", "ns-5"];
pub const APPS: [&str; 4] = ["web", "db", "cache", "batch"];
pub const CLAIMS: [&str; 6] = ["claim-0", "claim-1", "claim-2", "shared-0", "shared-1", "shared-2"];
const HOSTNAME: &str = "kubernetes.io/hostname";
const ZONE: &str = "topology.kubernetes.io/zone";
/// Every node has a hostname and a region. The other keys can be missing or empty.
const TOPOLOGY_KEYS: [&str; 7] = [HOSTNAME, HOSTNAME, ZONE, ZONE, "region", "rack", "disk"];
const ZONES: [&str; 4] = ["a", "b", "c", ""];
const REGIONS: [&str; 2] = ["east", "west"];
const RACKS: [&str; 12] = ["1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "spare", ""];
const DISKS: [&str; 3] = ["ssd", "hdd", ""];
const TIERS: [&str; 3] = ["front", "back", ""];
const TEAMS: [&str; 2] = ["red", "blue"];
const IMAGES: [&str; 4] = ["small:1", "medium:1", "large:1", "untagged:latest"];
const TAINTS: [&str; 2] = ["dedicated", "spot"];
const GPU: &str = "example.com/gpu";

/// A source of random objects.
#[derive(Clone)]
pub struct Generator {
    pub rng: Rng,
    /// The number of nodes at the start. Pods refer to nodes by a number below it.
    pub n_nodes: usize,
}

impl Generator {
    pub fn one_in(&mut self, n: usize) -> bool {
        self.rng.below(n) == 0
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.rng.below(choices.len())].clone()
    }

    /// Returns a list of 1 to `n_max` items.
    fn list(&mut self, n_max: usize, mut item: impl FnMut(&mut Self) -> Value) -> Value {
        (0..=self.rng.below(n_max)).map(|_| item(self)).collect()
    }

    /// Sets a field in one of `n` calls.
    fn maybe(&mut self, n: usize, object: &mut Value, field: &str, value: impl FnOnce(&mut Self) -> Value) {
        if self.one_in(n) {
            object[field] = value(self);
        }
    }

    pub fn node_name(&mut self) -> String {
        format!("node-{}", self.rng.below(self.n_nodes))
    }

    pub fn node(&mut self, name: &str) -> Value {
        json!({
            "metadata": {"labels": self.node_labels(name)},
            "spec": self.node_spec(),
            "status": {"allocatable": self.allocatable(), "images": self.images()},
        })
    }

    pub fn node_labels(&mut self, name: &str) -> Value {
        let mut labels = json!({HOSTNAME: name, "region": self.pick(&REGIONS)});
        for (key, values) in [(ZONE, &ZONES[..]), ("rack", &RACKS[..]), ("disk", &DISKS[..])] {
            if !self.one_in(8) {
                labels[key] = json!(self.pick(values));
            }
        }
        self.maybe(40, &mut labels, "faulty", |_| json!("true"));
        labels
    }

    pub fn node_spec(&mut self) -> Value {
        let mut spec = json!({"unschedulable": self.one_in(15)});
        let effects = ["NoSchedule", "NoExecute", "PreferNoSchedule", "PreferNoSchedule"];
        self.maybe(4, &mut spec, "taints", |it| {
            it.list(2, |it| json!({"key": it.pick(&TAINTS), "effect": it.pick(&effects)}))
        });
        spec
    }

    pub fn allocatable(&mut self) -> Value {
        let mut resources =
            json!({"cpu": self.pick(&["2", "4", "4", "8"]), "pods": self.pick(&["3", "10", "110"])});
        for (name, amounts) in [("memory", ["4Gi", "16Gi"]), ("ephemeral-storage", ["10Gi", "100Gi"])] {
            if !self.one_in(12) {
                resources[name] = json!(self.pick(&amounts));
            }
        }
        self.maybe(3, &mut resources, GPU, |it| json!(it.pick(&["0", "1", "4"])));
        resources
    }

    pub fn images(&mut self) -> Value {
        let present = IMAGES.iter().zip([100_u64, 400, 900, 600]).filter(|_| self.one_in(2));
        present.map(|(name, size)| json!({"names": [name], "sizeBytes": size << 20})).collect()
    }

    pub fn namespace_labels(&mut self) -> Value {
        if self.one_in(4) { json!({}) } else { json!({"team": self.pick(&TEAMS)}) }
    }

    /// Returns a namespace. Most pods share the first one.
    pub fn namespace(&mut self) -> &'static str {
        if self.one_in(3) { self.pick(&NAMESPACES) } else { NAMESPACES[0] }
    }

    pub(crate) fn pod_labels(&mut self) -> Value {
        let mut labels = json!({});
        if !self.one_in(10) {
            labels["app"] = json!(self.pick(&APPS));
        }
        self.maybe(2, &mut labels, "tier", |it| json!(it.pick(&TIERS)));
        self.maybe(12, &mut labels, "fragile", |_| json!("true"));
        labels
    }

    pub fn pod_selector(&mut self) -> Value {
        match self.rng.below(10) {
            0 => json!({}),
            1..=5 => json!({"matchLabels": {"app": self.pick(&APPS)}}),
            _ => {
                let keys = [("app", &APPS[..]), ("tier", &TIERS[..])];
                json!({"matchExpressions": self.list(2, |it| it.requirement(&keys))})
            }
        }
    }

    fn requirement(&mut self, keys: &[(&str, &[&str])]) -> Value {
        let (key, values) = self.pick(keys);
        match self.pick(&["In", "In", "NotIn", "Exists", "DoesNotExist"]) {
            operator @ ("In" | "NotIn") => {
                json!({"key": key, "operator": operator, "values": self.list(3, |it| json!(it.pick(values)))})
            }
            operator => json!({"key": key, "operator": operator}),
        }
    }

    fn node_selector_term(&mut self) -> Value {
        let keys = [(ZONE, &ZONES[..]), ("region", &REGIONS[..]), ("rack", &RACKS[..]), ("disk", &DISKS[..])];
        let expressions = self.list(2, |it| match it.one_in(4) {
            true => {
                json!({"key": "rack", "operator": it.pick(&["Gt", "Lt"]), "values": [it.pick(&RACKS[..9])]})
            }
            false => it.requirement(&keys),
        });
        let mut term = if self.one_in(8) { json!({}) } else { json!({"matchExpressions": expressions}) };
        self.maybe(4, &mut term, "matchFields", |it| {
            json!([{"key": "metadata.name", "operator": it.pick(&["In", "NotIn"]), "values": [it.node_name()]}])
        });
        term
    }

    fn pod_affinity_term(&mut self) -> Value {
        let mut term = json!({"topologyKey": self.pick(&TOPOLOGY_KEYS)});
        if !self.one_in(20) {
            term["labelSelector"] = self.pod_selector();
        }
        self.maybe(4, &mut term, "namespaces", |it| json!(NAMESPACES[it.rng.below(2)..=1 + it.rng.below(5)]));
        self.maybe(4, &mut term, "namespaceSelector", |it| json!({"matchLabels": it.namespace_labels()}));
        term
    }

    /// Returns node affinity, pod affinity or pod anti-affinity. `field` is the field of a preferred term.
    fn affinity(&mut self, field: &str, term: fn(&mut Self) -> Value) -> Value {
        let mut affinity = json!({});
        self.maybe(2, &mut affinity, "requiredDuringSchedulingIgnoredDuringExecution", |it| {
            let terms = it.list(2, term);
            if field == "preference" { json!({"nodeSelectorTerms": terms}) } else { terms }
        });
        self.maybe(2, &mut affinity, "preferredDuringSchedulingIgnoredDuringExecution", |it| {
            it.list(2, |it| json!({"weight": 1 + it.rng.below(100), field: term(it)}))
        });
        affinity
    }

    fn spread_constraint(&mut self) -> Value {
        let mut constraint = json!({
            "maxSkew": self.pick(&[1, 1, 2, 10]),
            "topologyKey": self.pick(&TOPOLOGY_KEYS),
            "whenUnsatisfiable": self.pick(&["DoNotSchedule", "ScheduleAnyway"]),
            "labelSelector": self.pod_selector(),
        });
        self.maybe(5, &mut constraint, "minDomains", |it| json!(it.pick(&[2, 4, 20])));
        for policy in ["nodeAffinityPolicy", "nodeTaintsPolicy"] {
            self.maybe(2, &mut constraint, policy, |it| json!(it.pick(&["Honor", "Ignore"])));
        }
        constraint
    }

    fn container(&mut self) -> Value {
        let mut requests = json!({});
        if !self.one_in(8) {
            requests["cpu"] = json!(self.pick(&["100m", "500m", "1", "1", "2", "4", "8"]));
        }
        self.maybe(2, &mut requests, "memory", |it| json!(it.pick(&["128Mi", "1Gi", "4Gi", "8Gi"])));
        self.maybe(6, &mut requests, "ephemeral-storage", |it| json!(it.pick(&["5Gi", "60Gi"])));
        self.maybe(8, &mut requests, GPU, |it| json!(it.pick(&["1", "2"])));
        let image = self.pick(&IMAGES).trim_end_matches(":latest");
        let mut container = json!({"name": "main", "image": image, "resources": {"requests": requests}});
        self.maybe(
            8,
            &mut container,
            "ports",
            |_| json!([{"containerPort": 80, "hostPort": 80, "protocol": "TCP"}]),
        );
        container
    }

    /// Returns a pod without a name.
    pub fn pod(&mut self) -> Value {
        let mut affinity = json!({});
        self.maybe(4, &mut affinity, "nodeAffinity", |it| {
            it.affinity("preference", Self::node_selector_term)
        });
        for field in ["podAffinity", "podAntiAffinity"] {
            self.maybe(5, &mut affinity, field, |it| it.affinity("podAffinityTerm", Self::pod_affinity_term));
        }
        let profiles = ["default-scheduler", "most-allocated", "ratio", "batching", "no-pre-score"];
        let mut spec = json!({
            "schedulerName": if self.one_in(50) { "no-pre-filter" } else { self.pick(&profiles) },
            "priority": self.pick(&[0, 0, 1, 10, 100]),
            "containers": [self.container()],
            "affinity": affinity,
        });
        self.maybe(8, &mut spec, "nodeSelector", |it| json!({"disk": it.pick(&DISKS)}));
        self.maybe(3, &mut spec, "topologySpreadConstraints", |it| it.list(2, Self::spread_constraint));
        self.maybe(3, &mut spec, "tolerations", |it| {
            let keys = [TAINTS[0], TAINTS[1], "node.kubernetes.io/unschedulable", ""];
            it.list(2, |it| json!({"key": it.pick(&keys), "operator": "Exists"}))
        });
        self.maybe(
            10,
            &mut spec,
            "volumes",
            |it| json!([{"name": "data", "persistentVolumeClaim": {"claimName": it.pick(&CLAIMS)}}]),
        );
        let mut metadata = json!({"namespace": self.namespace(), "labels": self.pod_labels()});
        self.maybe(3, &mut metadata, "ownerReferences", |it| {
            let name = format!("replicaset-{}", it.pick(&APPS));
            json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": true}])
        });
        json!({"metadata": metadata, "spec": spec, "status": {}})
    }

    /// Returns a small pod of the workload that runs on most nodes, whose class maintains its counts per domain.
    pub fn common_pod() -> Value {
        let term = json!({"topologyKey": ZONE, "labelSelector": {"matchLabels": {"tier": "front"}}});
        let preferred = json!([{"weight": 3, "podAffinityTerm": term}]);
        json!({
            "metadata": {"namespace": NAMESPACES[0], "labels": {"app": APPS[0]}},
            "spec": {
                "schedulerName": "default-scheduler",
                "priority": 1,
                "containers": [{"name": "main", "image": IMAGES[0], "resources": {"requests": {"cpu": "500m"}}}],
                "affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}},
            },
            "status": {},
        })
    }
}
