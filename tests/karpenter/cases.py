"""Generates clusters with NodePools, full nodes and one Pending pod."""

import random

AWS = "karpenter.k8s.aws/instance-"
ZONE, ARCH, TYPE = "topology.kubernetes.io/zone", "kubernetes.io/arch", "node.kubernetes.io/instance-type"
HOST, POOL, CAPACITY, GPU = "kubernetes.io/hostname", "karpenter.sh/nodepool", "karpenter.sh/capacity-type", "nvidia.com/gpu"
NOW = "2026-03-01T12:00:00Z"
RESERVED_MILLI_CPU = 100


def instance_type(family, arch, gib_per_cpu, cpu):
    labels = {TYPE: f"{family}.{cpu}", ARCH: arch, "kubernetes.io/os": "linux", AWS + "cpu": str(cpu)}
    labels |= {AWS + "family": family, AWS + "category": family[0], AWS + "generation": family[1]}
    capacity = {"cpu": str(cpu), "memory": f"{cpu * gib_per_cpu}Gi", "pods": "29"}
    if family[0] == "g":
        capacity[GPU] = str(max(1, cpu // 8))
    return {"labels": labels, "capacity": capacity, "reserved": {"cpu": f"{RESERVED_MILLI_CPU}m"}}


FAMILIES = [("c5", "amd64", 2), ("m5", "amd64", 4), ("m6g", "arm64", 4), ("r7", "amd64", 8), ("g5", "amd64", 4)]
TYPES = [instance_type(*family, cpu) for family in FAMILIES for cpu in (2, 4, 8, 16, 32)]


def manifest(version, kind, name, metadata=(), **fields):
    metadata = {"name": name, "uid": f"{kind}-{name}", "creationTimestamp": NOW, **dict(metadata)}
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def rule(key, operator, *values):
    return {"key": key, "operator": operator} | ({"values": [str(it) for it in values]} if values else {})


def holds(requirement, labels):
    value, values = labels.get(requirement["key"]), requirement.get("values", [])
    match requirement["operator"]:
        case "In" | "NotIn" as operator:
            return (value in values) == (operator == "In")
        case "Exists":
            return value is not None
        case "Gt":
            return int(value) > int(values[0])
        case "Lte":
            return int(value) <= int(values[0])


def containers(requests, **fields):
    limits = {name: amount for name, amount in requests.items() if name == GPU}
    return [{"name": "app", "image": "app:1", "resources": {"requests": requests, "limits": limits}, **fields}]


class Case(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.zones = ["a", "b", "c"][: self.choice([2, 3, 3])]
        self.types = TYPES
        self.items = [manifest("v1", "Namespace", "default")]
        self.pools = [f"pool{n}" for n in range(self.choice([1, 1, 2, 2, 3]))]
        if self.chance(0.6):
            subnets = [{"zone": zone} for zone in self.zones]
            self.items.append(manifest("karpenter.k8s.aws/v1", "EC2NodeClass", "default", status={"subnets": subnets}))
        system = self.choice(TYPES[5:7])
        labels = {key: value for key, value in system["labels"].items() if not key.startswith(AWS)}
        self.add_node("system", system, labels | {ZONE: "a"}, [])
        for name in self.pools:
            self.add_pool(name)
        for n in range(self.randint(0, 2)):
            self.add_daemon_set(f"agent{n}")
        self.add_pending_pod()

    def chance(self, probability):
        return self.random() < probability

    def some(self, values):
        return self.sample(values, self.randint(1, 2))

    def add_pool(self, name):
        options = [
            (0.5, rule(ARCH, "In", *self.choice([["amd64"], ["amd64"], ["arm64"], ["amd64", "arm64"]]))),
            (0.5, rule(CAPACITY, "In", *self.some(["spot", "on-demand"]))),
            (0.3, rule(ZONE, self.choice(["In", "In", "NotIn"]), *self.some(["a", "b", "c"]))),
            (0.4, rule(AWS + "category", "In", *self.choice(["cmr", "cmr", "cm", "g"]))),
            (0.2, rule(AWS + "generation", "Gt", self.choice([2, 5]))),
            (0.2, self.choice([rule(AWS + "cpu", "Lte", 8), rule(AWS + "cpu", "In", 4, 8), rule(AWS + "cpu", "Gt", 4)])),
            (0.1, rule(TYPE, "In", *self.some(["m5.2", "m5.4", "c5.8"]))),
            (0.05, rule(AWS + "family", "Exists") | {"minValues": 2}),
            (0.2, self.choice([rule("tier", "In", "web", "batch"), rule("tier", "Exists"), rule("tier", "NotIn", "db")])),
        ]
        rules = [it for probability, it in options if self.chance(probability)]
        labels = {"team": self.choice(["red", "blue"])} if self.chance(0.4) else {}
        effect = self.choice(["NoSchedule", "NoSchedule", "NoExecute", "PreferNoSchedule"])
        taints = [{"key": "dedicated", "value": name, "effect": effect}] if self.chance(0.25) else []
        own = labels | {POOL: name, "karpenter.sh/registered": "true", "karpenter.sh/initialized": "true"}
        own |= {"tier": "web"} if any(it["key"] == "tier" for it in rules) else {}
        offers = [(t, t["labels"] | own | {ZONE: z, CAPACITY: c}) for t in TYPES for z in self.zones for c in ("spot", "on-demand")]
        offers = [offer for offer in offers if all(holds(it, offer[1]) for it in rules)]
        nodes = self.choices(offers, k=self.randint(0, 5)) if offers else []
        for n, (type_, node_labels) in enumerate(nodes):
            self.add_node(f"{name}-{n}", type_, node_labels, taints)
        used = {key: sum(int(t["capacity"].get(key, 0)) for t, _ in nodes) for key in ("cpu", GPU)} | {"nodes": len(nodes)}
        limits = {key: str(max(0, used[key] + self.choice([-1, 0, 1, 4, 1000, 1000]))) for key in used if self.chance(0.15)}
        class_ = {"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"}
        template = {"nodeClassRef": class_, "requirements": rules, "taints": taints}
        if self.chance(0.2):
            template["startupTaints"] = [{"key": "booting", "effect": "NoSchedule"}]
        spec = {"limits": limits, "template": {"metadata": {"labels": labels}, "spec": template}}
        if self.chance(0.02):
            spec |= {"replicas": len(nodes), "limits": {}}
        ready = "False" if self.chance(0.05) else "True"
        states = {"ValidationSucceeded": "True", "NodeClassReady": ready, "Ready": ready}
        conditions = [{"type": type_, "status": it, "reason": type_} for type_, it in states.items()]
        status = {"resources": {key: str(it) for key, it in used.items()}, "conditions": conditions}
        self.items.append(manifest("karpenter.sh/v1", "NodePool", name, spec=spec, status=status))

    def add_node(self, name, type_, labels, taints):
        cpu = {"cpu": f"{int(type_['capacity']['cpu']) * 1000 - RESERVED_MILLI_CPU}m"}
        status = {"capacity": type_["capacity"], "allocatable": type_["capacity"] | cpu}
        status["conditions"] = [{"type": "Ready", "status": "True"}]
        labels = labels | {HOST: name, "topology.ebs.csi.aws.com/zone": labels[ZONE]}
        spec = {"providerID": name, "taints": taints}
        self.items.append(manifest("v1", "Node", name, {"labels": labels}, spec=spec, status=status))
        spec = {"nodeName": name, "containers": containers(cpu), "tolerations": [{"operator": "Exists"}]}
        if self.chance(0.02):
            spec["affinity"] = {"podAntiAffinity": self.pod_term("web", ZONE)}
        metadata = {"namespace": "default", "labels": {"app": self.choice(["web", "db", "other"])}}
        self.items.append(manifest("v1", "Pod", f"on-{name}", metadata, spec=spec, status={"phase": "Running"}))

    def add_daemon_set(self, name):
        ports = [{"containerPort": 80, "hostPort": 80, "protocol": "TCP"}] if self.chance(0.2) else []
        spec = {"containers": containers({"cpu": self.choice(["100m", "500m", "1"])}, ports=ports)}
        spec["tolerations"] = [{"operator": "Exists"}] if self.chance(0.7) else []
        spec["nodeSelector"] = self.choice([{}, {}, {"kubernetes.io/os": "linux"}, {ARCH: "arm64"}, {"team": "red"}, {ZONE: "b"}])
        spec = {"selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": spec}}
        self.items.append(manifest("apps/v1", "DaemonSet", name, {"namespace": "default"}, spec=spec))

    def pod_term(self, app, key):
        return {"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": {"matchLabels": {"app": app}}, "topologyKey": key}]}

    def selected_label(self):
        choices = {ZONE: "abc", ARCH: ["amd64", "arm64"], CAPACITY: ["spot", "on-demand"], POOL: self.pools}
        choices |= {"team": ["red", "blue"], "tier": ["web", "db"], AWS + "category": "cmrg", TYPE: ["m5.4", "x9.4"]}
        key = self.choice(list(choices))
        return key, self.choice(choices[key])

    def node_term(self):
        def expression():
            key, value = self.selected_label()
            rare = [rule(key, "Exists"), rule(key, "DoesNotExist"), rule(AWS + "cpu", "Gt", 8), rule(HOST, "NotIn", "system")]
            return self.choice(rare) if self.chance(0.2) else rule(key, self.choice(["In", "NotIn"]), value)

        return {"matchExpressions": [expression() for _ in range(self.randint(1, 2))]}

    def add_pending_pod(self):
        requests = {"cpu": self.choice(["100m", "250m", "500m", "1", "1", "1800m", "2", "3500m"]), "memory": self.choice(["256Mi", "1Gi", "6Gi"])}
        if self.chance(0.12):
            requests |= self.choice([{"cpu": "7500m"}, {"cpu": "15"}, {"cpu": "40"}, {"memory": "100Gi"}, {GPU: "1"}, {GPU: "1"}])
        ports = [{"containerPort": 80, "hostPort": 80, "protocol": "TCP"}] if self.chance(0.05) else []
        affinity = {"nodeAffinity": {}}
        spec = {"containers": containers(requests, ports=ports), "affinity": affinity}
        if self.chance(0.3):
            spec["nodeSelector"] = dict([self.selected_label()])
        if self.chance(0.25):
            terms = [self.node_term() for _ in range(self.randint(1, 2))]
            affinity["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"] = {"nodeSelectorTerms": terms}
        if self.chance(0.1):
            affinity["nodeAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"] = [{"weight": 1, "preference": self.node_term()}]
        if self.chance(0.2):
            kind = self.choice(["podAntiAffinity", "podAntiAffinity", "podAffinity"])
            affinity[kind] = self.pod_term(self.choice(["web", "db"]), self.choice([ZONE, HOST]))
        if self.chance(0.25):
            constraint = {"maxSkew": 1, "topologyKey": self.choice([ZONE, ZONE, HOST, CAPACITY]), "labelSelector": {"matchLabels": {"app": "web"}}}
            constraint["whenUnsatisfiable"] = self.choice(["DoNotSchedule", "DoNotSchedule", "ScheduleAnyway"])
            spec["topologySpreadConstraints"] = [constraint]
        if self.chance(0.4):
            spec["tolerations"] = [{"key": "dedicated", "operator": "Equal", "value": self.choice(self.pools)}]
        if self.chance(0.15):
            spec["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
            self.add_claim()
        status = {"phase": "Pending", "conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]}
        metadata = {"namespace": "default", "labels": {"app": "web"}}
        self.items.append(manifest("v1", "Pod", "pending", metadata, spec=spec, status=status))

    def add_claim(self):
        key, zone, driver = self.choice([ZONE, "topology.ebs.csi.aws.com/zone"]), self.choice("abc"), "ebs.csi.aws.com"
        topologies = [{"matchLabelExpressions": [{"key": key, "values": [zone]}]}]
        fields = {"provisioner": driver, "volumeBindingMode": "WaitForFirstConsumer", "allowedTopologies": topologies}
        self.items.append(manifest("storage.k8s.io/v1", "StorageClass", "disk", **fields))
        common, size = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disk"}, {"storage": "1Gi"}
        claim = manifest("v1", "PersistentVolumeClaim", "data", {"namespace": "default"}, spec=common | {"resources": {"requests": size}})
        self.items.append(claim)
        if self.chance(0.7):
            claim["spec"]["volumeName"], claim["status"] = "data", {"phase": "Bound"}
            claim["metadata"]["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
            affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [rule(key, "In", zone)]}]}}
            spec = common | {"capacity": size, "csi": {"driver": driver, "volumeHandle": "data"}, "nodeAffinity": affinity}
            self.items.append(manifest("v1", "PersistentVolume", "data", spec=spec))
