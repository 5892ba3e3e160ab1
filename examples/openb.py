#!/usr/bin/env python3
"""Converts Alibaba's public GPU trace `openb` into input for schedscope, on standard output.

  openb.py arrivals NODES.csv PODS.csv   a scenario in which the pods arrive and end as they did, with whole GPUs
  openb.py filling NODES.csv PODS.csv    manifests with random pods that ask for more GPUs than exist, shared through DRA

See docs/guides/compare.md. Only Python's standard library is required.
"""

import argparse
import csv
import json
import random
import re
import sys

DAY = 24 * 3600
DRIVER = "gpu.example.com"
WHOLE_GPUS = "nvidia.com/gpu"
# A score cannot read the devices of a node, so this resource repeats their thousandths.
MILLI_GPUS = "example.com/milli-gpu"
NAME = re.compile(r"[a-z0-9]([-.a-z0-9]*[a-z0-9])?")


def read(path: str, name: str, numbers: list[str]) -> list[dict[str, str]]:
    """Returns the rows of a CSV file that has a column of object names, and these columns of whole numbers."""
    try:
        with open(path, newline="", encoding="utf-8-sig") as file:
            lines = file.readlines()
    except (OSError, UnicodeDecodeError) as error:
        sys.exit(f"{path}: {error.strerror if isinstance(error, OSError) else 'not UTF-8 text'}")

    # A spreadsheet saves with the separator of its locale.
    delimiter = max(",;\t", key="".join(lines[:1]).count)
    reader = csv.reader(lines, delimiter=delimiter, skipinitialspace=True)
    titles = [title.strip().lower() for title in next(reader, [])]
    if missing := [column for column in [name, *numbers] if column not in titles]:
        sys.exit(f"{path}:1: no column {', '.join(missing)}; pass the list of nodes, and then that of pods")

    rows = []
    for cells in reader:
        row = dict(zip(titles, (cell.strip() for cell in cells), strict=False))
        if not any(row.values()):
            continue

        place = f"{path}:{reader.line_num}"
        if not NAME.fullmatch(row.get(name, "")):
            sys.exit(f"{place}: {name}: {row.get(name, '')!r} is not the name of a Kubernetes object")
        rows.append({name: row[name], **{column: whole_number(row, column, place) for column in numbers}})

    return rows or sys.exit(f"{path}: no rows")


def whole_number(row: dict[str, str], column: str, place: str) -> str:
    """Returns the digits of a cell. Only a pod that was never scheduled has an empty one."""
    text = row.get(column, "")
    digits = text.removesuffix(".0")
    if not (digits.isascii() and digits.isdigit()) and (text or column != "scheduled_time"):
        sys.exit(f"{place}: {column}: {text!r} is not a whole number in plain digits")
    return digits


def resources(row, gpus):
    """Returns the CPU and memory of a node or a pod, with the extended resources in `gpus`."""
    return {"cpu": f"{row['cpu_milli']}m", "memory": f"{row['memory_mib']}Mi", **gpus}


def node(row, gpus, max_pods):
    allocatable = {**resources(row, gpus), "pods": str(max_pods)}
    metadata = {"name": row["sn"], "labels": {"kubernetes.io/hostname": row["sn"]}}
    return {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": {"allocatable": allocatable}}


def pod(name, row, gpus):
    container = {"name": "main", "image": "job", "resources": {"requests": resources(row, gpus), "limits": gpus}}
    spec = {"restartPolicy": "Never", "containers": [container]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}


def arrivals(nodes, pods, day):
    """Returns a scenario with the pods that were created on one day, or with all of them."""
    start = 0 if day is None else day * DAY
    if day is not None:
        pods = [row for row in pods if start <= int(row["creation_time"]) < start + DAY]
    if not pods:
        sys.exit(f"no pod was created on day {day}")

    steps = []
    for row in sorted(pods, key=lambda row: int(row["creation_time"])):
        manifest = pod(row["name"], row, {WHOLE_GPUS: row["num_gpu"]} if int(row["num_gpu"]) else {})
        run_time = int(row["deletion_time"]) - int(row["scheduled_time"] or row["creation_time"])
        manifest["metadata"]["annotations"] = {"sandbox.schedscope.dev/run-time": f"{run_time}s"}
        steps.append({"at": f"{int(row['creation_time']) - start}s", "apply": manifest})

    n_days = (max(int(row["creation_time"]) for row in pods) - start) // DAY + 1
    objects = [node(row, {WHOLE_GPUS: row["gpu"]}, 110) for row in nodes]
    return {
        "name": "openb",
        "controllers": "kubelets",
        "lasts": f"{n_days * 24}h",
        "cluster": {"objects": objects},
        "steps": steps,
    }


def resource_slice(row):
    device = {"allowMultipleAllocations": True, "capacity": {"milli": {"value": "1000"}}}
    spec = {
        "driver": DRIVER,
        "nodeName": row["sn"],
        "pool": {"name": row["sn"], "resourceSliceCount": 1},
        "devices": [{"name": f"gpu-{index}", **device} for index in range(int(row["gpu"]))],
    }
    return {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": {"name": row["sn"]}, "spec": spec}


def resource_claim(name, row):
    request = {"deviceClassName": DRIVER, "count": int(row["num_gpu"]), "capacity": {"requests": {"milli": row["gpu_milli"]}}}
    spec = {"devices": {"requests": [{"name": "gpu", "exactly": request}]}}
    return {"apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": {"name": name}, "spec": spec}


def filling(nodes, pods, percent, seed):
    """Returns a list of manifests. The pods are scheduled in its order, and never end."""
    items = [{"apiVersion": "resource.k8s.io/v1", "kind": "DeviceClass", "metadata": {"name": DRIVER}}]
    for row in nodes:
        items += [node(row, {MILLI_GPUS: str(int(row["gpu"]) * 1000)}, 1001), resource_slice(row)]

    def milli_gpus(row):
        return int(row["num_gpu"]) * int(row["gpu_milli"])

    if not any(map(milli_gpus, pods)):
        sys.exit("no pod asks for a GPU")

    chance = random.Random(seed)
    remaining = sum(int(row["gpu"]) for row in nodes) * 10 * percent
    while remaining > 0:
        row = chance.choice(pods)
        name = f"pod-{len(items)}"
        remaining -= milli_gpus(row)

        manifest = pod(name, row, {MILLI_GPUS: str(milli_gpus(row))} if milli_gpus(row) else {})
        if milli_gpus(row):
            manifest["spec"]["resourceClaims"] = [{"name": "gpu", "resourceClaimName": name}]
            items.append(resource_claim(name, row))
        items.append(manifest)
    return {"apiVersion": "v1", "kind": "List", "items": items}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("shape", choices=["arrivals", "filling"])
    parser.add_argument("node_list", metavar="NODES.csv")
    parser.add_argument("pod_list", metavar="PODS.csv")
    parser.add_argument("--nodes", type=int, metavar="N", help="take N nodes from all over the list (default: all)")
    parser.add_argument("--day", type=int, help="arrivals: take only the pods of this day, from 0")
    parser.add_argument("--percent", type=int, default=130, help="filling: the share of the GPUs that the pods ask for")
    parser.add_argument("--seed", type=int, default=1, help="filling: the seed that selects the pods")
    args = parser.parse_args()

    times = ["creation_time", "deletion_time", "scheduled_time"] if args.shape == "arrivals" else []
    nodes = read(args.node_list, "sn", ["cpu_milli", "memory_mib", "gpu"])
    pods = read(args.pod_list, "name", ["cpu_milli", "memory_mib", "num_gpu", "gpu_milli", *times])
    if args.nodes is not None:
        if not 0 < args.nodes <= len(nodes):
            parser.error(f"--nodes: {args.node_list} has {len(nodes)} nodes")
        nodes = [nodes[index * len(nodes) // args.nodes] for index in range(args.nodes)]

    if args.shape == "arrivals":
        document = arrivals(nodes, pods, args.day)
    else:
        document = filling(nodes, pods, args.percent, args.seed)
    json.dump(document, sys.stdout)
    print()


if __name__ == "__main__":
    main()
