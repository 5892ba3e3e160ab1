"""Generates a cluster that is shaped like a busy production cluster. Used by workloads.py.

A node runs about 20 pods, six of them from DaemonSets. Nodes belong to pools, some with taints, and have 20 labels and
25 images. There are three ReplicaSets, each with a Service, for every five nodes.
"""

import random

SHAPES = ["mixed", "distinct", "full", "daemonset", "preempt"]
# The share of nodes whose free CPU is taken by a filler pod.
FILLED = {"full": 0.93, "preempt": 1.0}
PRIORITY_CLASS = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000}

ZONE, HOST = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
GI = 1024  # MiB
# name, share of nodes, millicores, MiB, taint, extended resources
POOLS = [
    ("general", 0.45, 16000, 64 * GI, None, {}),
    ("compute", 0.20, 32000, 64 * GI, None, {}),
    ("memory", 0.12, 16000, 128 * GI, None, {}),
    ("spot", 0.15, 16000, 64 * GI, ("capacity", "spot", "NoSchedule"), {}),
    ("gpu", 0.05, 48000, 192 * GI, ("example.com/gpu", "present", "NoSchedule"), {"example.com/gpu": "4"}),
    ("system", 0.03, 8000, 32 * GI, ("dedicated", "system", "PreferNoSchedule"), {}),
]


def image(i):
    return f"registry.example.com/team/app-{i}:v{i % 7 + 1}"


def make_nodes(rng, n):
    nodes = []
    for i in range(n):
        pool, _, cpu, memory, taint, extended = rng.choices(POOLS, [p[1] for p in POOLS])[0]
        name = f"{pool}-{i:05d}"
        labels = {HOST: name, ZONE: f"zone-{i % 3}", "topology.kubernetes.io/region": "region-1", "kubernetes.io/os": "linux",
                  "kubernetes.io/arch": "amd64", "node.kubernetes.io/instance-type": f"{pool}.xlarge", "example.com/pool": pool}
        labels.update({f"example.com/trait-{k}": f"value-{rng.randrange(4)}" for k in range(13)})
        allocatable = {"cpu": f"{cpu - 110}m", "memory": f"{memory - 2900}Mi", "pods": "110", "ephemeral-storage": "90Gi", **extended}
        images = [{"names": [image(k)], "sizeBytes": (40 + k * 37 % 900) << 20} for k in rng.sample(range(400), 25)]
        spec = {"taints": [dict(zip(("key", "value", "effect"), taint))]} if taint else {}
        nodes.append({"free": [cpu - 110, memory - 2900], "pool": pool, "name": name, "object": {
            "apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}, "spec": spec,
            "status": {"capacity": allocatable, "allocatable": allocatable, "images": images}}})
    return nodes


def make_app(rng, i):
    name = f"app-{i:04d}"
    selector = {"matchLabels": {"app": name}}
    app = {"name": name, "namespace": f"team-{i % 120:03d}", "image": image(i % 400), "spec": {}, "pools": ["general", "compute", "memory"],
           "cpu": rng.choice([50, 100, 100, 250, 250, 500, 500, 1000, 2000]), "memory": rng.choice([128, 256, 512, 1024, 2048, 4096]),
           "labels": {"app": name, "pod-template-hash": f"{rng.getrandbits(32):08x}", "tier": rng.choice(["web", "api", "worker"])}}
    spec, affinity, kind = app["spec"], {}, rng.random()
    if kind < 0.25:
        spec["topologySpreadConstraints"] = [
            {"maxSkew": 3, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector},
            {"maxSkew": 1, "topologyKey": HOST, "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": selector}]
    elif kind < 0.45:
        affinity["podAntiAffinity"] = {"preferredDuringSchedulingIgnoredDuringExecution": [
            {"weight": 100, "podAffinityTerm": {"labelSelector": selector, "topologyKey": HOST}}]}
    elif kind < 0.53:
        affinity["podAntiAffinity"] = {"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": selector, "topologyKey": HOST}]}
    where = rng.random()
    if where < 0.15:
        app["pools"] = ["spot"]
        spec["nodeSelector"] = {"example.com/pool": "spot"}
        spec["tolerations"] = [{"key": "capacity", "operator": "Equal", "value": "spot", "effect": "NoSchedule"}]
    elif where < 0.30:
        app["pools"] = ["compute", "memory"]
        affinity["nodeAffinity"] = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
            {"matchExpressions": [{"key": "example.com/pool", "operator": "In", "values": app["pools"]}]}]}}
    if affinity:
        spec["affinity"] = affinity
    return app


def make_pod(app, name, owner="ReplicaSet", node=None, cpu=None):
    requests = {"cpu": f"{cpu or app['cpu']}m", "memory": f"{app['memory']}Mi"}
    spec = {"containers": [{"name": "main", "image": app["image"], "resources": {"requests": requests}}], **app["spec"]}
    spec["tolerations"] = spec.get("tolerations", []) + [
        {"key": f"node.kubernetes.io/{key}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300} for key in ("not-ready", "unreachable")]
    if node:
        spec["nodeName"] = node["name"]
        node["free"][0] -= app["cpu"]
        node["free"][1] -= app["memory"]
    owners = [{"apiVersion": "apps/v1", "kind": owner, "name": app["name"], "uid": f"uid-{app['name']}", "controller": True}]
    return {"apiVersion": "v1", "kind": "Pod", "spec": spec, "status": {"phase": "Running" if node else "Pending"},
            "metadata": {"name": name, "namespace": app["namespace"], "labels": app["labels"], "ownerReferences": owners}}


def make_daemon(i):
    name = f"agent-{i}"
    return {"name": name, "namespace": "kube-system", "image": image(i), "cpu": 50, "memory": 128, "labels": {"app": name},
            "spec": {"tolerations": [{"operator": "Exists"}]}}


def make_cluster(rng, nodes, apps):
    """Returns the nodes, the namespaces, and the workloads with their running pods."""
    by_pool = {pool[0]: [node for node in nodes if node["pool"] == pool[0]] for pool in POOLS}
    cluster = [node["object"] for node in nodes]
    cluster += [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {"kubernetes.io/metadata.name": name}}}
                for name in sorted({app["namespace"] for app in apps} | {"kube-system"})]
    for daemon in map(make_daemon, range(6)):
        cluster += [make_pod(daemon, f"{daemon['name']}-{node['name']}", "DaemonSet", node) for node in nodes]
    for app in apps:
        meta = {"name": app["name"], "namespace": app["namespace"]}
        template = {"metadata": {"labels": app["labels"]}, "spec": make_pod(app, "template")["spec"]}
        cluster.append({"apiVersion": "v1", "kind": "Service", "metadata": meta, "spec": {"selector": {"app": app["name"]}, "ports": [{"port": 80}]}})
        candidates = [node for pool in app["pools"] for node in by_pool[pool]]
        replicas = min(int(rng.paretovariate(1.3) * 7), 600, len(candidates))
        hosts = [node for node in rng.sample(candidates, replicas) if node["free"][0] >= app["cpu"] and node["free"][1] >= app["memory"]]
        cluster += [make_pod(app, f"{app['name']}-{k}", node=node) for k, node in enumerate(hosts)]
        app["set"] = {"replicas": len(hosts), "selector": {"matchLabels": app["labels"]}, "template": template}
        cluster.append({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {**meta, "uid": f"uid-{app['name']}"}, "spec": app["set"]})
    return cluster


def make_fillers(rng, nodes, share):
    """Returns pods that leave this share of the nodes with less free CPU than any other pod requests."""
    filler = {"name": "filler", "namespace": "kube-system", "image": image(0), "memory": 64, "labels": {"app": "filler"}, "spec": {}}
    return [make_pod({**filler, "cpu": node["free"][0] - 40}, f"filler-{node['name']}", "Job", node)
            for node in nodes if node["free"][0] > 40 and rng.random() < share]


def make_daemon_pods(nodes):
    """Returns the pending pods of a new DaemonSet."""
    daemon, pending = make_daemon(6), []
    for node in nodes:
        term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node["name"]]}]}
        pinned = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}
        pending.append(make_pod({**daemon, "spec": {**daemon["spec"], "affinity": pinned}}, f"agent-6-{node['name']}", "DaemonSet"))
    return pending


def make_replicas(rng, apps, n, is_distinct):
    """Scales up to 400 ReplicaSets by n pods in total, and returns the pending pods."""
    chosen = rng.choices(rng.sample(apps, min(len(apps), 400)), k=n)
    for app in chosen:
        app["set"]["replicas"] += 1
    return [make_pod(app, f"{app['name']}-new-{i:05d}", cpu=app["cpu"] + i if is_distinct else None) for i, app in enumerate(chosen)]


def generate(shape, n_nodes, n_pending, seed):
    """Returns the objects of the cluster and the pending pods. Without n_pending, the shape's default applies."""
    rng = random.Random(seed)
    nodes = make_nodes(rng, n_nodes)
    apps = [make_app(rng, i) for i in range(max(20, n_nodes * 3 // 5))]
    cluster = make_cluster(rng, nodes, apps)
    if shape in FILLED:
        cluster += make_fillers(rng, nodes, FILLED[shape])
    if shape == "daemonset":
        return cluster, make_daemon_pods(nodes[:n_pending])
    pending = make_replicas(rng, apps, n_pending or (1000 if shape == "preempt" else 2000), shape == "distinct")
    if shape == "preempt":
        cluster.append(PRIORITY_CLASS)
        for pod in pending:
            pod["spec"].update(priorityClassName=PRIORITY_CLASS["metadata"]["name"], priority=PRIORITY_CLASS["value"])
    return cluster, pending
