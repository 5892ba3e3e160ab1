"""Generates small clusters. Each one uses a random subset of the topics, so that most pods fit somewhere."""

import copy

import profiles
from case import DECIDE, Case
from devices import Devices
from features import RESIZE_PREEMPTION, Features
from objects import HOSTNAME, NAMESPACES, NODE_LABELS, POD_LABELS, Random, api_object, fields
from pods import GPU, IMAGES, ISOLATION_FEATURES, NODE_FEATURE, TAINT_KEYS, TAINT_VALUES, Pods
from storage import Storage

# The share of clusters that use each topic.
TOPICS = {
    "containers": 0.45,
    "devices": 0.3,
    "exabytes": 0.06,
    "images": 0.25,
    "node-affinity": 0.35,
    "pod-affinity": 0.35,
    "ports": 0.2,
    "preemption": 0.5,
    "profiles": 0.4,
    "resize": 0.3,
    "scalars": 0.25,
    "spread": 0.35,
    "taints": 0.35,
    "twins": 0.3,
    "volumes": 0.3,
}
# With more than 12 preemptible pods on a node, the order of equal victims is a documented difference.
PODS_PER_NODE_MAX = 4
DECISIONS_PER_CASE = 25


class Cluster:
    """The objects of a cluster, and the generators of further ones."""

    def __init__(self, release, random, n_nodes):
        self.random = random
        self.features = Features(release, random)
        self.topics = {topic for topic, share in TOPICS.items() if random.chance(share)}
        if "DynamicResourceAllocation" not in self.features:
            self.topics.discard("devices")
        if "SaturatingScores" not in self.features:
            self.topics.discard("exabytes")
        self.config = profiles.configuration(self) if "profiles" in self.topics else None
        self.objects = [
            api_object("v1", "Namespace", name, metadata={"labels": {"kubernetes.io/metadata.name": name, **labels}})
            for name, labels in NAMESPACES.items()
        ]
        self.node_names = [f"n{number}" for number in range(n_nodes)]
        self.storage = Storage(self) if "volumes" in self.topics else None
        self.devices = Devices(self) if "devices" in self.topics else None
        self.pods = Pods(self)
        for name in self.node_names:
            self.add_node(name)
        for name in self.node_names:
            for _ in range(random.randint(0, PODS_PER_NODE_MAX if "preemption" in self.topics else 2)):
                self.objects.append(self.pods.assigned(name))
        if "preemption" in self.topics:
            self.objects += [self.budget(f"budget{number}") for number in range(random.randint(0, 3))]
        if "spread" in self.topics:
            self.objects += self.workloads()

    def uses(self, topic, probability):
        """Returns true with `probability` if the cluster uses `topic`."""
        return topic in self.topics and self.random.chance(probability)

    def add_node(self, name):
        """Adds a node with its volume limits and devices."""
        self.objects.append(self.node(name))
        for generator in filter(None, [self.storage, self.devices]):
            generator.add_node(name)

    def node(self, name):
        random = self.random
        allocatable = {
            "cpu": random.pick("2", "3920m", "4", "4", "8"),
            "memory": random.pick("4Gi", "7500Mi", "8Gi", "8Gi", "16G"),
            "pods": random.pick("3", "5", "10", "10", "10", "12"),
        }
        for resource, amounts in (GPU, "0124"), ("hugepages-2Mi", ["128Mi", "1Gi"]), ("ephemeral-storage", ["20Gi"]):
            if self.uses("scalars", 0.7):
                allocatable[resource] = random.choice(amounts)
        if self.uses("exabytes", 0.7):
            allocatable["memory"] = random.pick("200P", "4Ei", "7Ei")
        status = {"allocatable": allocatable}
        if "images" in self.topics:
            images = random.some(IMAGES.items(), 0, 4)
            status |= fields(images=[{"names": [image], "sizeBytes": size} for image, size in images])
        status |= fields(declaredFeatures=self.declared_features())
        taints = self.taints() if self.uses("taints", 0.5) else None
        spec = fields(taints=taints, unschedulable=self.uses("taints", 0.1) or None)
        if RESIZE_PREEMPTION in self.features and self.uses("resize", 0.15):
            spec["podPreemptionPolicy"] = self.preemption_policy()
        labels = {HOSTNAME: name, **random.labels(NODE_LABELS, 0.85)}
        return api_object("v1", "Node", name, metadata={"labels": labels}, spec=spec, status=status)

    def declared_features(self):
        names = []
        if "NodeDeclaredFeatures" in self.features and self.uses("containers", 0.5):
            names.append(NODE_FEATURE)
        if "IsolationFeatures" in self.features and "containers" in self.topics:
            names += self.random.some(ISOLATION_FEATURES, 0, 6)
        if "DRAOptionalNodeOperations" in self.features and self.uses("devices", 0.5):
            names.append("DRAOptionalNodeOperations")
        return sorted(names)

    def preemption_policy(self):
        return fields(disableResizePreemption=self.random.some(["example.com/a", "example.com/b"], 0, 2))

    def taints(self):
        random = self.random
        effects = ["NoSchedule", "PreferNoSchedule", "PreferNoSchedule", "NoExecute"]
        return [
            fields(key=key, value=random.maybe(0.8, random.choice(TAINT_VALUES)), effect=random.choice(effects))
            for key in random.some(TAINT_KEYS, 1, 2)
        ]

    def budget(self, name):
        random = self.random
        disrupted = {f"p{random.randint(0, 9)}": random.timestamp()}
        return api_object(
            "policy/v1",
            "PodDisruptionBudget",
            name,
            self.pods.namespace(),
            spec={"selector": random.label_selector(POD_LABELS), "maxUnavailable": 2},
            status=fields(disruptionsAllowed=random.pick(0, 0, 1, 1, 2), disruptedPods=random.maybe(0.2, disrupted)),
        )

    def workloads(self):
        """Returns the objects whose selectors the default topology spread constraints use."""
        web, db = {"app": "web"}, {"app": "db"}
        candidates = [
            api_object("v1", "Service", "stable", "default", spec={"selector": {"track": "stable"}}),
            api_object("v1", "Service", "web", "default", spec={"selector": web}),
            api_object("apps/v1", "ReplicaSet", "web", "default", spec={"selector": {"matchLabels": web}}),
            api_object("apps/v1", "StatefulSet", "db", "default", spec={"selector": {"matchLabels": db}}),
        ]
        return self.random.some(candidates, 1, 4)

    def case(self, kind, pending):
        """Returns the current state as a case. Later changes do not affect it."""
        return copy.deepcopy(Case(kind, self.objects, pending, self.config, self.features.gates))


def generate(release, seed):
    """Returns a cluster with pending pods that are decided one by one."""
    random = Random(f"{release} decide {seed}")
    cluster = Cluster(release, random, random.randint(2, 6))
    pending = [cluster.pods.pending() for _ in range(DECISIONS_PER_CASE)]
    for pod in pending:
        # kube-scheduler ignores the nomination of a pod that it lists before the pod's claims, which is a race.
        if "resourceClaims" in pod["spec"]:
            pod["status"].pop("nominatedNodeName", None)
    return cluster.case(DECIDE, pending)
