#!/usr/bin/env python3
"""Compares schedscope's answers on new nodes with those of Karpenter's provisioner. See docs/reference/autoscalers.md."""

import argparse
import collections
import gzip
import json
import pathlib
import subprocess
import sys

from cases import Case

HERE = pathlib.Path(__file__).resolve().parent
MAX_UNKNOWN = 0.15
Score = collections.namedtuple("Score", "n_wrong unknown_answers unknown_cases")


def judge(cases):
    lines = "".join(json.dumps({"items": it.items, "zones": it.zones, "types": it.types}) + "\n" for it in cases)
    done = subprocess.run(["go", "-C", HERE, "run", "."], input=lines, stdout=subprocess.PIPE, text=True, check=True)
    return [json.loads(line) for line in done.stdout.splitlines()]


def answers(schedscope, items):
    """Returns the answer of each pool, best first."""
    cluster = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    done = subprocess.run([schedscope, "pending", "-o", "json", "-f", "-"], input=cluster, capture_output=True, text=True)
    if not done.stdout:
        sys.exit(done.stderr)
    return next(it["pools"] for it in json.loads(done.stdout)["groups"] if it["workload"]["name"] == "pending")


def score(schedscope, judged, has_pool_events):
    by_case, by_pool, n_wrong = collections.Counter(), collections.Counter(), 0
    for seed, case, verdict in judged:
        found = answers(schedscope, case.items + (verdict["poolEvents"] if has_pool_events else []))
        assert sorted(it["name"] for it in found) == case.pools, (seed, found)
        by_case[found[0]["answer"]] += 1
        by_pool.update(it["answer"] for it in found)
        pairs = [(it, verdict["pools"][it["name"]]) for it in found] + [(found[0], verdict["addsNode"])]
        wrong = [it for it, adds in pairs if it["answer"] not in ("unknown", "can-come" if adds else "cannot-come")]
        if wrong:
            n_wrong += 1
            print(f"seed {seed}: {wrong[0]['message']}\n  Karpenter: {verdict}")
    return Score(n_wrong, *(it["unknown"] / it.total() for it in (by_pool, by_case)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", default="0-499", help="ranges and single seeds, separated by commas")
    parser.add_argument("--schedscope", default=HERE.parent.parent / "target/debug/schedscope")
    parser.add_argument("--store", type=pathlib.Path, help="write the cases with Karpenter's verdicts to this file")
    args = parser.parse_args()
    ranges = [[int(n) for n in it.split("-")] for it in args.seeds.split(",")]
    seeds = [seed for it in ranges for seed in range(it[0], it[-1] + 1)]
    cases = [Case(seed) for seed in seeds]
    judged = list(zip(seeds, cases, judge(cases), strict=True))
    if args.store:
        lines = (json.dumps({"seed": seed, **verdict, "items": case.items}, separators=(",", ":")) for seed, case, verdict in judged)
        args.store.write_bytes(gzip.compress("\n".join(lines).encode(), mtime=0))
        return 0

    # The pod's own Events would give the answer away, so no input has them.
    bare, reported = (score(args.schedscope, judged, has_pool_events) for has_pool_events in (False, True))
    print(f"without Events: {bare}\nwith the NodePools' Events: {reported}")
    # Without any Event, more than 15 % of the default cases depend on the cloud. See undecidable.py.
    shares = [bare.unknown_answers, reported.unknown_answers, reported.unknown_cases]
    return bare.n_wrong + reported.n_wrong > 0 or max(shares) > MAX_UNKNOWN


if __name__ == "__main__":
    sys.exit(main())
