#!/usr/bin/env python3
"""Counts the cases in which Karpenter's verdict differs between clouds that all agree with the cluster's objects.

From those objects alone, the only correct answer to such a case is "unknown". This does not run schedscope.
"""

import argparse

from cases import POOL, TYPE, TYPES, ZONE, Case, instance_type
from compare import judge

FAMILIES = {"amd64": ["c7", "m7", "r8", "g6", "g7", "x9"], "arm64": ["c7g", "m7g", "r7g", "g6g", "g7g"]}
MORE_TYPES = [instance_type(it, arch, 32, cpu) for arch in FAMILIES for it in FAMILIES[arch] for cpu in (1, 4, 8, 64)]


def in_each_cloud(seed):
    """Returns a case with its own cloud, with only what its objects show, and with more types and zones."""
    own, small, large = (Case(seed) for _ in range(3))
    nodes = [it["metadata"]["labels"] for it in own.items if it["kind"] == "Node"]
    small.types = [it for it in TYPES if it["labels"][TYPE] in {node[TYPE] for node in nodes}]
    large.types = TYPES + MORE_TYPES
    if all(it["kind"] != "EC2NodeClass" for it in own.items):
        small.zones = sorted({node[ZONE] for node in nodes if POOL in node}) or ["b"]
        large.zones = ["a", "b", "c", "d"]
    return own, small, large


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", type=int, default=500, help="number of seeds, from 0")
    seeds = range(parser.parse_args().cases)
    by_cloud = [judge(cases) for cases in zip(*map(in_each_cloud, seeds))]
    found = [seed for seed in seeds if len({verdicts[seed]["addsNode"] for verdicts in by_cloud}) > 1]
    print(f"{len(found)} of {len(seeds)} cases depend on the cloud: {found}")


if __name__ == "__main__":
    main()
