"""Generates assigned and pending pods."""

import copy
import itertools

from objects import HOSTNAME, NAMESPACES, NODE_LABELS, POD_LABELS, ZONE, api_object, controller, fields, name_is

GPU = "example.com/gpu"
IMAGES = {"app:1": 40 << 20, "app:latest": 300 << 20, "data:2": 900 << 20, "model:3": 2500 << 20, "tiny:1": 5 << 20}
NODE_FEATURE = "RestartAllContainersOnContainerExits"
CERTIFICATE = {"podCertificate": {"signerName": "example.com/a", "keyType": "MLDSA65"}}
# The fields of a pod and of a container that need each of these features of a node.
ISOLATION_FEATURES = {
    "CgroupNamespacesSupport": ({}, {"hostCgroupNamespace": False}),
    "CgroupOptions": ({}, {"securityContext": {"cgroupOptions": {"mountMode": "Writable"}}}),
    "NetworkIsolatedPods": ({"podNetwork": "Isolated"}, {}),
    "PerPodPIDLimit": ({"resources": {"limits": {"pids": "2048"}}}, {}),
    "PodCertificateMLDSA": ({"volumes": [{"name": "key", "projected": {"sources": [CERTIFICATE]}}]}, {}),
    "SecurityProfileOCI": ({"securityContext": {"seccompProfile": {"type": "OCI"}}}, {}),
}
TAINT_KEYS, TAINT_VALUES = ["dedicated", "spot", "level"], ["a", "b", "5", "20"]
TOPOLOGY_KEYS = [HOSTNAME, HOSTNAME, ZONE, ZONE, "rack"]
NAMESPACE_LABELS = {"tier": ["prod", "test"], "audit": ["yes"]}
OWNERS = {"web": "ReplicaSet", "db": "StatefulSet"}


class Pods:
    """Builds pods from the topics and features of a cluster. Their claims are added to the cluster."""

    def __init__(self, cluster):
        self.cluster, self.random, self.features = cluster, cluster.random, cluster.features
        self.names = (f"p{number}" for number in itertools.count())

    def namespace(self):
        return self.random.pick("default", "default", "default", "default", *NAMESPACES)

    def assigned(self, node):
        cluster, random = self.cluster, self.random
        pod = self.pod(node, priorities=[-5, 0, 0, 10, 10, 100])
        pod["spec"]["nodeName"] = node
        pod["status"] |= {"phase": "Running", "startTime": random.timestamp()}
        if cluster.uses("twins", 0.8):
            # Replicas start in the same second, and their UIDs are not in the order of their names.
            pod["status"]["startTime"] = "2025-12-31T12:00:00Z"
            pod["metadata"].setdefault("uid", f"{random.randrange(1000)}-{pod['metadata']['name']}")
        if cluster.uses("resize", 0.6):
            pod["status"] |= self.resize_status(pod["spec"])
        if cluster.uses("preemption", 0.12):
            pod["metadata"]["deletionTimestamp"] = random.timestamp()
            if random.chance(0.6):
                condition = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}
                pod["status"].setdefault("conditions", []).append(condition)
        return pod

    def pending(self):
        cluster, random = self.cluster, self.random
        pod = self.pod(None, priorities=[0, 10, 50, 100, 1000, 1000])
        spec = pod["spec"]
        if cluster.uses("node-affinity", 0.25):
            spec["nodeSelector"] = {key: random.choice(NODE_LABELS[key]) for key in random.some(NODE_LABELS, 1, 1)}
        if cluster.uses("node-affinity", 0.6):
            spec.setdefault("affinity", {})["nodeAffinity"] = node_affinity(random, cluster.node_names)
        if cluster.uses("spread", 0.55):
            keys = random.some([HOSTNAME, ZONE, "rack"], 1, 2)
            spec["topologySpreadConstraints"] = [self.spread(key, pod["metadata"]["labels"]) for key in keys]
        if cluster.uses("taints", 0.7):
            spec["tolerations"] = random.times(1, 3, self.toleration)
        if cluster.uses("preemption", 0.08):
            spec["preemptionPolicy"] = "Never"
        if cluster.uses("preemption", 0.07):
            pod["status"]["nominatedNodeName"] = random.choice(cluster.node_names)
        if cluster.config and random.chance(0.5):
            spec["schedulerName"] = random.choice(cluster.config["profiles"])["schedulerName"]
        if random.chance(0.01):
            spec["schedulingGates"] = [{"name": "example.com/hold"}]
        return pod

    def replica(self, pod):
        """Returns a copy of a pending pod with another name."""
        replica = copy.deepcopy(pod)
        replica["metadata"]["name"] = next(self.names)
        replica["metadata"].pop("uid", None)
        return replica

    def pod(self, node, priorities):
        cluster, random = self.cluster, self.random
        labels = random.labels(POD_LABELS, 0.8)
        spec = {"containers": [self.container("main")]}
        if "preemption" in cluster.topics:
            spec["priority"] = random.choice(priorities)
        if cluster.uses("containers", 0.6):
            self.add_containers(spec)
        if cluster.uses("pod-affinity", 0.35 if node else 0.6):
            kinds = random.some(["podAffinity", "podAntiAffinity"], 1, 2)
            spec["affinity"] = {kind: self.pod_affinity() for kind in kinds}
        if "ImageVolume" in self.features and cluster.uses("images", 0.3):
            spec["volumes"] = [{"name": "image", "image": {"reference": random.choice(list(IMAGES))}}]
        pod = api_object("v1", "Pod", next(self.names), self.namespace(), {"labels": labels}, spec=spec, status={})
        app = labels.get("app")
        if app in OWNERS and cluster.uses("spread", 0.6):
            pod["metadata"]["ownerReferences"] = controller("apps/v1", OWNERS[app], app, app)
        if cluster.uses("volumes", 0.6):
            cluster.storage.add_volumes(pod, node)
        if cluster.uses("devices", 0.3 if node else 0.7):
            cluster.devices.add_claims(pod, node)
        return pod

    def requests(self, is_small=False):
        random = self.random
        cpu = ["10m", "100m", "250m"] if is_small else ["0", "100m", "333m", "0.5", "1", "1", "1500m", "2", "3"]
        memory = ["16Mi", "100M", "256Mi"] if is_small else ["64Mi", "500M", "1Gi", "1Gi", "1536Mi", "3Gi", "5Gi"]
        if not is_small and self.cluster.uses("exabytes", 0.5):
            memory = ["150P", "1Ei", "3Ei", "6Ei"]
        return fields(cpu=random.maybe(0.88, random.choice(cpu)), memory=random.maybe(0.8, random.choice(memory)))

    def container(self, name, is_small=False):
        cluster, random = self.cluster, self.random
        resources = {"limits" if random.chance(0.1) else "requests": self.requests(is_small)}
        for resource, amounts in (GPU, "112"), ("ephemeral-storage", ["1Gi", "12Gi"]):
            if cluster.uses("scalars", 0.25):
                resources.setdefault("limits", {})[resource] = random.choice(amounts)
        if "memory" in resources.get("requests", {}) and cluster.uses("scalars", 0.1):
            resources.setdefault("limits", {})["hugepages-2Mi"] = random.pick("64Mi", "512Mi")
        image = random.pick("app", "absent:1", *IMAGES) if "images" in cluster.topics else "app:1"
        container = {"name": name, "image": image, "resources": resources}
        if cluster.uses("ports", 0.1 if is_small else 0.5):
            port = 9100 + len(name) if is_small else random.pick(80, 80, 443)
            address = random.maybe(0.4, random.pick("0.0.0.0", "10.0.0.1", "10.0.0.2"))
            protocol = random.maybe(0.2, "UDP")
            container["ports"] = [fields(containerPort=port, hostPort=port, hostIP=address, protocol=protocol)]
        return container

    def add_containers(self, spec):
        """Adds containers, init containers, sidecars, overhead and pod-level resources."""
        random = self.random
        if random.chance(0.5):
            spec["containers"].append(self.container("second", is_small=True))
        for name in random.some(["setup", "log", "migrator"], 0, 3):
            is_sidecar = random.chance(0.5)
            container = self.container(name, is_small=is_sidecar)
            spec.setdefault("initContainers", []).append(container | fields(restartPolicy=is_sidecar and "Always" or None))
        if random.chance(0.2):
            spec |= {"runtimeClassName": "sandboxed", "overhead": {"cpu": "120m", "memory": "100Mi"}}
        if "PodLevelResources" in self.features and random.chance(0.35):
            # Pod-level amounts must cover those of the containers.
            for container in spec["containers"] + spec.get("initContainers", []):
                container["resources"] = {"requests": self.requests(is_small=True) if random.chance(0.6) else {}}
            requests = random.labels({"cpu": ["1250m", "2"], "memory": ["1280Mi", "3Gi"]}, 0.7)
            limits = random.labels({"cpu": ["2", "3"], "memory": ["3Gi", "5Gi"]}, 0.4)
            spec |= fields(resources=fields(requests=requests or None, limits=limits or None) or None)
        if "NodeDeclaredFeatures" in self.features and random.chance(0.1):
            rule = {"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [3]}}
            spec["containers"][0] |= {"restartPolicy": "Never", "restartPolicyRules": [rule]}
        if "IsolationFeatures" in self.features and random.chance(0.15):
            of_pod, of_container = copy.deepcopy(random.choice(list(ISOLATION_FEATURES.values())))
            spec |= of_pod
            random.choice(spec["containers"] + spec.get("initContainers", [])).update(of_container)

    def resize_status(self, spec):
        """Returns the status of a pod whose resize is pending or in progress."""
        random = self.random

        def amounts():
            # An API server omits empty maps. The oracle's API does so only once it has patched the status.
            allocated = random.maybe(0.8, self.requests() or None)
            actual = random.maybe(0.8, fields(requests=self.requests() or None))
            return fields(allocatedResources=allocated, resources=actual)

        def statuses(key):
            return [{"name": item["name"], **amounts()} for item in spec.get(key, []) if random.chance(0.85)]

        status = fields(containerStatuses=statuses("containers"), initContainerStatuses=statuses("initContainers"))
        if random.chance(0.5):
            reason = random.pick("Infeasible", "Deferred")
            status["conditions"] = [{"type": "PodResizePending", "status": "True", "reason": reason}]
        has_pod_level_status = "InPlacePodLevelResourcesVerticalScaling" in self.features
        if has_pod_level_status and random.chance(0.8 if "resources" in spec else 0.25):
            status |= amounts()
        return status

    def toleration(self):
        random = self.random
        effect = random.maybe(0.5, random.pick("NoSchedule", "PreferNoSchedule", "NoExecute"))
        key = random.pick("node.kubernetes.io/unschedulable", *TAINT_KEYS, *TAINT_KEYS)
        if "TaintTolerationComparisonOperators" in self.features and random.chance(0.4):
            return fields(key=key, operator=random.pick("Gt", "Lt"), value=random.pick("5", "10"), effect=effect)
        if random.chance(0.55):
            return fields(key=random.maybe(0.85, key), operator="Exists", effect=effect)
        return fields(key=key, value=random.maybe(0.9, random.choice(TAINT_VALUES)), effect=effect)

    def pod_affinity(self):
        random = self.random

        def term():
            return fields(
                topologyKey=random.choice(TOPOLOGY_KEYS),
                labelSelector=random.maybe(0.96, random.label_selector(POD_LABELS)),
                namespaces=random.maybe(0.2, random.some(NAMESPACES, 1, 2)),
                namespaceSelector=random.maybe(0.3, random.label_selector(NAMESPACE_LABELS)),
            )

        return affinity(
            required=random.times(1, random.pick(1, 1, 2), term) if random.chance(0.45) else None,
            preferred=random.times(0, 2, lambda: {"weight": random.randint(1, 100), "podAffinityTerm": term()}),
        )

    def spread(self, topology_key, labels):
        random = self.random
        is_hard = random.chance(0.5)
        selector = random.label_selector(POD_LABELS)
        keys = ["track"] if "track" not in str(selector) and random.chance(0.25) else None
        if keys and "track" in labels and "MatchLabelKeysInPodTopologySpreadSelectorMerge" in self.features:
            merged = {"key": "track", "operator": "In", "values": [labels["track"]]}
            selector.setdefault("matchExpressions", []).append(merged)
        return fields(
            maxSkew=random.pick(1, 1, 2, 3),
            topologyKey=topology_key,
            whenUnsatisfiable="DoNotSchedule" if is_hard else "ScheduleAnyway",
            labelSelector=selector,
            matchLabelKeys=keys,
            minDomains=random.maybe(0.25 * is_hard, random.randint(1, 4)),
            nodeAffinityPolicy=random.maybe(0.3, random.pick("Honor", "Ignore")),
            nodeTaintsPolicy=random.maybe(0.3, random.pick("Honor", "Ignore")),
        )


def affinity(required, preferred):
    return fields(
        requiredDuringSchedulingIgnoredDuringExecution=required,
        preferredDuringSchedulingIgnoredDuringExecution=preferred,
    )


def node_affinity(random, node_names):
    def term():
        if node_names and random.chance(0.15):
            return name_is(random.pick("absent", *node_names))
        if random.chance(0.15):
            return {"matchExpressions": [{"key": "rack", "operator": random.pick("Gt", "Lt"), "values": ["3"]}]}
        return {"matchExpressions": random.times(1, 2, lambda: random.requirement(NODE_LABELS))}

    return affinity(
        required=random.maybe(0.55, {"nodeSelectorTerms": random.times(1, 3, term)}),
        preferred=random.times(0, 3, lambda: {"weight": random.randint(1, 100), "preference": term()}),
    )
