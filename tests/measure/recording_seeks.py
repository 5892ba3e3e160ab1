#!/usr/bin/env python3
"""Measures how long commands take to reach a position in a long recording.

Records a scenario with 500 nodes, 5,000 running pods and 20 new pods per second, and then runs each command three times.

    tests/measure/recording_seeks.py target/dist/schedscope [--minutes 60] [--nodes 500]

Prints the size of the recording, and the shortest time of each command. `replay --check` replays all of it.
"""

import argparse
import json
import os
import subprocess
import tempfile
import time

RATE = 20


def scenario(nodes, minutes):
    container = {"name": "main", "image": "app", "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}}}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "job-${n}"}, "spec": {"containers": [container]}}
    return {
        "name": "churn",
        "cluster": {"generate": {"nodes": nodes, "pods": nodes * 10, "pending": 0}},
        "lasts": f"{minutes}m",
        "arrivals": [{"name": "jobs", "process": "poisson", "rate": f"{RATE}/s", "object": pod, "lifetime": "1m-2m"}],
    }


def run(command):
    started = time.monotonic()
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode > 1:
        raise SystemExit(f"{' '.join(command)}: {done.stderr}")
    return time.monotonic() - started, done.stdout


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("binary")
    parser.add_argument("--minutes", type=int, default=60)
    parser.add_argument("--nodes", type=int, default=500)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        file, recording = os.path.join(directory, "churn.json"), os.path.join(directory, "churn.rec.zst")
        with open(file, "w", encoding="utf-8") as out:
            json.dump(scenario(args.nodes, args.minutes), out)
        seconds, _ = run([args.binary, "run", "--scenario", file, "--record", recording])
        print(f"recorded in {seconds:.1f} s: {os.path.getsize(recording) / 2**20:.1f} MiB")
        seconds, summary = run([args.binary, "replay", "--check", recording])
        print(f"{seconds:6.2f} s  replay --check: {summary.strip()}")
        pod = f"job-{int(RATE * 60 * args.minutes * 0.8)}"
        commands = [["pending", "--rec", f"{recording}@{percent}%"] for percent in (0, 30, 50, 70, 100)]
        for command in [*commands, ["explain", pod, "--rec", recording]]:
            seconds = min(run([args.binary, *command])[0] for _ in range(3))
            print(f"{seconds:6.2f} s  {' '.join(command).replace(directory + os.sep, '')}")


if __name__ == "__main__":
    main()
