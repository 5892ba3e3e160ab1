"""Generates rows in the form of the `openb` trace, which examples/openb.py turns into workloads.

The sizes of the nodes and pods, and the skew of the run times, are those of a cluster that trains and serves models.
"""

import random
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "examples"))
import openb

N_ARRIVALS = 8000
N_DAYS = 150


def nodes(n):
    sizes = [(64, 256, 2), (96, 384, 8), (104, 512, 2), (96, 384, 8), (32, 128, 4)]
    rows = (sizes[i % len(sizes)] for i in range(n))
    return [
        {"sn": f"node-{i:05}", "cpu_milli": cpu * 1000, "memory_mib": memory * 1024, "gpu": str(gpus)}
        for i, (cpu, memory, gpus) in enumerate(rows)
    ]


def pods(chance):
    """Returns pods of which most share a GPU, and of which a few run for weeks."""
    rows = []
    for i in range(N_ARRIVALS):
        gpus = chance.choices([0, 1, 2, 4, 8], [130, 860, 2, 2, 6])[0]
        share = chance.choice([1000] * 25 + list(range(50, 1000, 50))) if gpus == 1 else 1000
        # The load grows, so that pods wait only in the last weeks.
        created = int(chance.random() ** 0.25 * (N_DAYS * openb.DAY - 1))
        rows.append({
            "name": f"pod-{i:04}",
            "cpu_milli": chance.choice([3, 6, 8, 12]) * max(gpus, 1) * 1000,
            "memory_mib": chance.choice([8, 16, 32, 48]) * max(gpus, 1) * 1024,
            "num_gpu": str(gpus),
            "gpu_milli": str(share),
            "creation_time": created,
            "scheduled_time": created,
            "deletion_time": created + int(min(chance.lognormvariate(7.4, 2.3), 30 * openb.DAY)),
        })
    return rows


def shared_gpus(n_nodes, seed):
    """Returns a cluster whose GPUs are shared through DRA, and pending pods that ask for 130 % of them."""
    items = openb.filling(nodes(n_nodes), pods(random.Random(seed)), 130, seed)["items"]
    for item in items:
        if item["kind"] in ("Pod", "ResourceClaim"):
            item["metadata"]["namespace"] = "default"
    return [item for item in items if item["kind"] != "Pod"], [item for item in items if item["kind"] == "Pod"]


def arrivals(n_nodes, seed):
    """Returns a scenario of 150 days."""
    return openb.arrivals(nodes(n_nodes), pods(random.Random(seed)), None)
