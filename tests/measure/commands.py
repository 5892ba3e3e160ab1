#!/usr/bin/env python3
"""Times whole commands on a cluster from real_cluster.py, and prints the CPU time and the peak memory of each.

With --baseline, another build runs each command in turn. Exits with code 1 if its output differs.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from compare import HERE, ROOT, Table
from real_cluster import SHAPES

# In this order, because `replay` reads what `record` wrote. No command only loads, but `load` has nothing to list.
COMMANDS = {
    "load": "pending -n default -f cluster",
    "pending": "pending -f cluster",
    "explain": "explain deploy/stuck-0 -n team-0 -f cluster",
    "placement": "explain deploy/web -n team-0 -f cluster",
    "fix": "fix deploy/stuck-0 -n team-0 -f cluster",
    "capacity": "capacity deploy/web -n team-0 -f cluster",
    "drain": "whatif drain node-00007 -f cluster",
    "scale": "whatif scale deploy/web --replicas 600 -n team-0 -f cluster",
    "rollout": "whatif rollout restart deploy/web -n team-0 -f cluster",
    "zone": "whatif down --zone zone-a -f cluster",
    "audit": "audit --max-candidates 0 -f cluster",
    "record": "run --record run.rec -f cluster",
    "replay": "replay --check run.rec",
}
# Yes, no and not certain. Any other code is an error, and so is a replay that differs.
ANSWERS = (0, 1, 3)


class Measurement(NamedTuple):
    seconds: float
    megabytes: float
    output: bytes


def measure(program, name, directory):
    if name == "record":
        (directory / "run.rec").unlink(missing_ok=True)

    command, log = [program, *COMMANDS[name].split()], directory / "stderr"
    with log.open("wb") as stderr, subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, stderr=stderr) as child:
        output = child.stdout.read()
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode not in ((0,) if name == "replay" else ANSWERS):
        sys.exit(f"{program} {COMMANDS[name]}: exit code {child.returncode}\n{log.read_text()}")

    peak_bytes = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
    return Measurement(usage.ru_utime + usage.ru_stime, peak_bytes / 1e6, output)


def median(rounds):
    seconds, megabytes, outputs = zip(*rounds, strict=True)
    return Measurement(statistics.median(seconds), statistics.median(megabytes), outputs[0])


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", choices=COMMANDS, metavar="NAME", help=f"some of {', '.join(COMMANDS)}")
    parser.add_argument("--program", type=Path, default=ROOT / "target/release/schedscope", metavar="FILE")
    parser.add_argument("--baseline", type=Path, metavar="FILE", help="another build to compare with")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="number of rounds (default: 3)")
    parser.add_argument("--nodes", type=int, default=500, metavar="N", help="number of nodes (default: 500)")
    parser.add_argument("--seed", type=int, default=1, metavar="N")
    parser.add_argument("--shape", choices=SHAPES, default="tenants")
    return parser.parse_args()


def main():
    args = parse_arguments()
    programs = [program.resolve() for program in (args.program, args.baseline) if program]
    table = Table("COMMAND", "CPU-S", "PEAK-MB", *(("BASELINE-S", "BASELINE-MB", "SPEEDUP", "OUTPUT") if args.baseline else ()))

    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        # A child inherits the peak memory of this process, so this process must stay small.
        flags = [f"--nodes={args.nodes}", f"--seed={args.seed}", f"--shape={args.shape}"]
        subprocess.run([sys.executable, HERE / "real_cluster.py", directory / "cluster", *flags], check=True, stdout=sys.stderr)

        for name in args.names or COMMANDS:
            rounds = [[measure(program, name, directory) for program in programs] for _ in range(args.rounds)]
            ours, *baselines = map(median, zip(*rounds, strict=True))

            cells = [f"{ours.seconds:.1f}", f"{ours.megabytes:.0f}"]
            for old in baselines:
                cells += [f"{old.seconds:.1f}", f"{old.megabytes:.0f}", f"{old.seconds / ours.seconds:.1f}"]
                cells.append(table.check(old.output == ours.output, "equal", "DIFFERS"))
            table.row(name, *cells)

    sys.exit(1 if table.n_failures else 0)


if __name__ == "__main__":
    main()
