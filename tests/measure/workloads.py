#!/usr/bin/env python3
"""Generates a workload for `schedscope-conformance bench`: DIR/cluster.json and DIR/pending.json.

The workload `arrivals` is a scenario for `schedscope run` instead: DIR/scenario.json.

docs/development/benchmarks.md describes the workloads.
"""

import argparse
import json
import os
import random

import gpu_trace
import production

HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
DRIVER = "disk.example.com"


def node(i, n_zones=3):
    labels = {HOSTNAME: f"node-{i:05}", ZONE: f"zone-{i % n_zones}"}
    amounts = {"cpu": "4", "memory": "32Gi", "pods": "110"}
    status = {"capacity": amounts, "allocatable": amounts}
    return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": labels[HOSTNAME], "labels": labels}, "status": status}


def csi_node(i):
    driver = {"name": DRIVER, "nodeID": f"node-{i:05}", "topologyKeys": [ZONE], "allocatable": {"count": 16}}
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "CSINode",
        "metadata": {"name": f"node-{i:05}"},
        "spec": {"drivers": [driver]},
    }


def storage_class(name, provisioner, mode):
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": name},
        "provisioner": provisioner,
        "volumeBindingMode": mode,
    }


def claim(name, storage_class_name, volume=None):
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "storageClassName": storage_class_name,
        "resources": {"requests": {"storage": "1Gi"}},
    }
    metadata = {"name": name, "namespace": "default"}
    if volume:
        spec["volumeName"] = volume
        metadata["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
    status = {"phase": "Bound" if volume else "Pending"}
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec, "status": status}


def volume(name, storage_class_name, key, value, source, claim_name=None):
    expression = {"key": key, "operator": "In", "values": [value]}
    spec = {
        "capacity": {"storage": "1Gi"},
        "accessModes": ["ReadWriteOnce"],
        "storageClassName": storage_class_name,
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [expression]}]}},
        **source,
    }
    if claim_name:
        spec["claimRef"] = {"kind": "PersistentVolumeClaim", "namespace": "default", "name": claim_name}
    phase = "Bound" if claim_name else "Available"
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec, "status": {"phase": phase}}


def pod(name, extra, labels=None, cpu="100m"):
    container = {"name": "c", "image": "registry.k8s.io/pause:3.10", "resources": {"requests": {"cpu": cpu, "memory": "500Mi"}}}
    if "resourceClaims" in extra:
        container["resources"]["claims"] = [{"name": claim["name"]} for claim in extra["resourceClaims"]]
    metadata = {"name": name, "namespace": "default", **({"labels": labels} if labels else {})}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container], **extra}}


def claimed(*names):
    volumes = [{"name": f"v{i}", "persistentVolumeClaim": {"claimName": name}} for i, name in enumerate(names)]
    return {"volumes": volumes}


def csi(handle):
    return {"csi": {"driver": DRIVER, "volumeHandle": handle}}


def volumes(n_nodes, n_pods):
    cluster = [node(i) for i in range(n_nodes)] + [csi_node(i) for i in range(n_nodes)]
    cluster.append(storage_class("fast", DRIVER, "Immediate"))
    cluster.append(storage_class("late", DRIVER, "WaitForFirstConsumer"))
    pending = []
    for i in range(n_pods):
        cluster.append(volume(f"pv-{i}", "fast", ZONE, f"zone-{i % 3}", csi(f"pv-{i}"), f"bound-{i}"))
        cluster.append(claim(f"bound-{i}", "fast", f"pv-{i}"))
        cluster.append(claim(f"late-{i}", "late"))
        pending.append(pod(f"pod-{i}", claimed(f"bound-{i}", f"late-{i}")))
    return cluster, pending


def local_volumes(n_nodes, n_pods):
    cluster = [node(i) for i in range(n_nodes)]
    cluster.append(storage_class("local", "kubernetes.io/no-provisioner", "WaitForFirstConsumer"))
    for i in range(n_nodes):
        cluster.append(volume(f"pv-{i}", "local", HOSTNAME, f"node-{i:05}", {"local": {"path": "/mnt"}}))
    cluster += [claim(f"local-{i}", "local") for i in range(n_pods)]
    return cluster, [pod(f"pod-{i}", claimed(f"local-{i}")) for i in range(n_pods)]


def dra(n_nodes, n_pods):
    api = "resource.k8s.io/v1"
    cluster = [node(i) for i in range(n_nodes)]
    selector = {"cel": {"expression": 'device.attributes["gpu.example.com"].model == "b" && device.capacity["gpu.example.com"].memory.isGreaterThan(quantity("20Gi"))'}}
    spec = {"selectors": [{"cel": {"expression": 'device.driver == "gpu.example.com"'}}]}
    cluster.append({"apiVersion": api, "kind": "DeviceClass", "metadata": {"name": "gpu"}, "spec": spec})
    for i in range(n_nodes):
        devices = [
            {
                "name": f"gpu-{j}",
                "attributes": {"model": {"string": "ab"[j % 2]}},
                "capacity": {"memory": {"value": f"{16 + 8 * (j % 3)}Gi"}},
            }
            for j in range(8)
        ]
        pool = {"name": f"node-{i:05}", "generation": 1, "resourceSliceCount": 1}
        spec = {"driver": "gpu.example.com", "nodeName": f"node-{i:05}", "pool": pool, "devices": devices}
        cluster.append({"apiVersion": api, "kind": "ResourceSlice", "metadata": {"name": f"slice-{i}"}, "spec": spec})
    pending = []
    for i in range(n_pods):
        request = {"name": "gpu", "exactly": {"deviceClassName": "gpu", "selectors": [selector]}}
        metadata = {"name": f"gpu-{i}", "namespace": "default"}
        cluster.append({"apiVersion": api, "kind": "ResourceClaim", "metadata": metadata, "spec": {"devices": {"requests": [request]}}})
        pending.append(pod(f"pod-{i}", {"resourceClaims": [{"name": "gpu", "resourceClaimName": f"gpu-{i}"}]}))
    return cluster, pending


BLUE, RED = {"color": "blue"}, {"color": "red"}
PLAIN = {"extra": {}}
ZONE_TERM = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["zone-0", "zone-9"]}]}
NODE_AFFINITY = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [ZONE_TERM]}}}
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "blue", "namespace": "default"},
    "spec": {"selector": BLUE, "ports": [{"port": 80, "targetPort": 80}]},
}


def affinity(kind, mode, key):
    """Returns the templates of running and pending pods that have an affinity term for each other."""
    term = {"labelSelector": {"matchLabels": BLUE}, "topologyKey": key}
    terms = [term if mode == "required" else {"weight": 1, "podAffinityTerm": term}]
    template = {"extra": {"affinity": {kind: {f"{mode}DuringSchedulingIgnoredDuringExecution": terms}}}, "labels": BLUE}
    return {"running": template, "pending": template}


def spread(when):
    """Returns the templates of unrelated running pods, and of pending pods with a topology spread constraint."""
    constraint = {"maxSkew": 5, "topologyKey": ZONE, "whenUnsatisfiable": when, "labelSelector": {"matchLabels": BLUE}}
    return {"running": {**PLAIN, "labels": RED}, "pending": {"extra": {"topologySpreadConstraints": [constraint]}, "labels": BLUE}}


# Equal nodes and equal pods, as in upstream's scheduler_perf: nodes, running pods, pending pods, arguments of `uniform`.
UNIFORM = {
    "basic": (5000, 1000, 5000, {}),
    "basic-15k": (15000, 5000, 5000, {}),
    "node-affinity": (5000, 5000, 3000, {"n_zones": 2, "pending": {"extra": {"affinity": NODE_AFFINITY}}}),
    "unschedulable": (5000, 1000, 2000, {"pending": {**PLAIN, "cpu": "64"}}),
    "topology-spreading": (5000, 5000, 2000, spread("DoNotSchedule")),
    "preferred-topology-spreading": (5000, 5000, 2000, spread("ScheduleAnyway")),
    "default-topology-spreading": (5000, 5000, 2000, {"pending": {**PLAIN, "labels": BLUE}, "objects": [SERVICE]}),
    "pod-affinity": (5000, 5000, 1000, {"n_zones": 1, **affinity("podAffinity", "required", ZONE)}),
    "pod-anti-affinity": (5000, 1000, 2000, affinity("podAntiAffinity", "required", HOSTNAME)),
    "preferred-pod-affinity": (5000, 5000, 1000, affinity("podAffinity", "preferred", HOSTNAME)),
    "preferred-pod-anti-affinity": (5000, 5000, 1000, affinity("podAntiAffinity", "preferred", HOSTNAME)),
}
STORAGE_AND_DEVICES = {"volumes": volumes, "local-volumes": local_volumes, "dra": dra}
NAMES = [*production.SHAPES, "mixed-500", *UNIFORM, *STORAGE_AND_DEVICES, "shared-gpus"]


def uniform(n_nodes, n_running, n_pending, n_zones=3, running=PLAIN, pending=PLAIN, objects=()):
    cluster = [node(i, n_zones) for i in range(n_nodes)]
    for i in range(n_running):
        cluster.append(pod(f"running-{i:05}", **running))
        cluster[-1]["spec"]["nodeName"] = f"node-{i % n_nodes:05}"
    return [*cluster, *objects], [pod(f"pending-{i:05}", **pending) for i in range(n_pending)]


def generate(name, n_nodes, n_pending, seed):
    """Returns the objects of the cluster and the pending pods. A size of None selects the workload's default."""
    if name in UNIFORM:
        default_nodes, default_running, default_pending, arguments = UNIFORM[name]
        n_nodes = n_nodes or default_nodes
        n_running, scaled_pending = (max(1, n * n_nodes // default_nodes) for n in (default_running, default_pending))
        return uniform(n_nodes, n_running, n_pending or scaled_pending, **arguments)
    if name in STORAGE_AND_DEVICES:
        return STORAGE_AND_DEVICES[name](n_nodes or 1000, n_pending or 500)
    if name == "shared-gpus":
        cluster, pending = gpu_trace.shared_gpus(n_nodes or 1200, seed)
        return cluster, pending[:n_pending]
    if name == "mixed-500":
        return production.generate("mixed", n_nodes or 500, n_pending, seed)
    return production.generate(name, n_nodes or 5000, n_pending, seed)


def with_running(cluster, n, seed):
    """Returns the cluster with a random sample of n of its running pods."""
    pods = [i for i, item in enumerate(cluster) if item["kind"] == "Pod"]
    removed = set(random.Random(seed).sample(pods, max(0, len(pods) - n)))
    return [item for i, item in enumerate(cluster) if i not in removed]


def write_list(path, items):
    with open(path, "w", encoding="utf-8") as file:
        file.write(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", choices=[*NAMES, "arrivals"], metavar="NAME", help=f"one of {', '.join(NAMES)}")
    parser.add_argument("directory", metavar="DIR")
    parser.add_argument("--nodes", type=int, metavar="N", help="number of nodes")
    parser.add_argument("--pending", type=int, metavar="N", help="number of pending pods")
    parser.add_argument("--running", type=int, metavar="N", help="keep only a random sample of N running pods")
    parser.add_argument("--seed", type=int, default=1, metavar="N", help="seed of the production workloads (default: 1)")
    args = parser.parse_args()
    os.makedirs(args.directory, exist_ok=True)
    if args.name == "arrivals":
        with open(os.path.join(args.directory, "scenario.json"), "w", encoding="utf-8") as file:
            return json.dump(gpu_trace.arrivals(args.nodes or 11, args.seed), file)

    cluster, pending = generate(args.name, args.nodes, args.pending, args.seed)
    if args.running is not None:
        cluster = with_running(cluster, args.running, args.seed)
    write_list(os.path.join(args.directory, "cluster.json"), cluster)
    write_list(os.path.join(args.directory, "pending.json"), pending)


if __name__ == "__main__":
    main()
