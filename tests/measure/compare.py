#!/usr/bin/env python3
"""Runs the scheduler benchmarks that docs/development/benchmarks.md describes, and prints their tables.

The runs that a table compares alternate, so that background load affects them equally, and each figure is the median of
the rounds. Exits with code 1 if a target is missed or the placements of batch and per-node evaluation differ.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import workloads

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
# The minimum ratio of schedscope's throughput to kube-scheduler's.
SPEEDUPS = {
    **dict.fromkeys(["mixed", "distinct", "full"], 300),
    **dict.fromkeys(["daemonset", "mixed-500", "basic", "basic-15k", "node-affinity", "unschedulable"], 100),
    **dict.fromkeys(["topology-spreading", "preferred-topology-spreading", "default-topology-spreading"], 200),
    **dict.fromkeys(["pod-affinity", "pod-anti-affinity", "preferred-pod-affinity", "preferred-pod-anti-affinity"], 200),
}
FEW_RUNNING_PODS = 10_000
DENSITY_RATIO_MAX = 1.5
SIZES = [500, 1000, 2000, 5000, 10_000, 20_000]
# The memory limit in MB, by number of nodes.
MEMORY_MAX = {5000: 250, 20_000: 1000}
OVERHEAD_PERCENT_MAX = 10
OVERHEAD_MICROSECONDS_MAX = 2


class Table:
    """Prints rows as they are measured, and counts the failed checks."""

    def __init__(self, *headings):
        self.widths = [30] + [max(len(heading), 8) + 2 for heading in headings[1:]]
        self.n_failures = 0
        self.row(*headings)

    def row(self, name, *cells):
        line = f"{name:{self.widths[0]}}" + "".join(f"{cell:>{width}}" for cell, width in zip(cells, self.widths[1:]))
        print(line, flush=True)

    def check(self, is_passed, passed="met", failed="MISSED"):
        """Returns the cell for the result of a check."""
        self.n_failures += not is_passed
        return passed if is_passed else failed


def run(command, exit_codes=(0,)):
    """Returns the JSON that a command prints, with the process's wall time, CPU time and peak resident memory."""
    start = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as child:
        output = child.stdout.read()
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode not in exit_codes:
        sys.exit(f"{' '.join(map(str, command))}: exit code {child.returncode}")
    peak_bytes = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
    times = {"wallSeconds": time.monotonic() - start, "cpuSeconds": usage.ru_utime + usage.ru_stime}
    return {**json.loads(output), **times, "peakMB": peak_bytes / 1e6}


def medians(reports):
    """Returns the median of each numeric field, and the first report's value of every other field."""
    return {
        key: statistics.median(report[key] for report in reports) if isinstance(value, (int, float)) else value
        for key, value in reports[0].items()
    }


def in_turns(args, *commands):
    """Runs all commands once per round, and returns the medians of each."""
    rounds = [[run(command) for command in commands] for _ in range(args.rounds)]
    return [medians(reports) for reports in zip(*rounds)]


def bench(program, directory, *flags):
    return [program, "bench", *flags, directory]


def generate(args, name, **options):
    """Returns the directory of a generated workload. An existing one with the same parameters is reused."""
    options = {"nodes": args.nodes, "seed": args.seed, **options}
    flags = [f"--{key}={value}" for key, value in options.items() if value is not None]
    directory = args.work_dir / "".join([name, *flags])
    if not directory.exists():
        partial = args.work_dir / "partial"
        # A child inherits the peak memory of this process, so this process must stay small.
        subprocess.run([sys.executable, HERE / "workloads.py", name, partial, *flags], check=True)
        partial.rename(directory)
    return directory


def first_pending(args, directory, n):
    """Returns a directory with the same cluster and only the first n pending pods, or all of them if n is None."""
    if n is None:
        return directory
    copy = Path(tempfile.mkdtemp(dir=args.temporary))
    for path in directory.iterdir():
        if path.name != "pending.json":
            (copy / path.name).symlink_to(path.resolve())
    workloads.write_list(copy / "pending.json", json.loads((directory / "pending.json").read_bytes())["items"][:n])
    return copy


def resolve(args, workload, **options):
    """Returns the name and the directory of a workload that is given as either."""
    directory = generate(args, workload, **options) if workload in workloads.NAMES else Path(workload)
    if not (directory / "pending.json").is_file():
        sys.exit(f"{workload} is neither a workload nor a directory with pending.json. Workloads: {', '.join(workloads.NAMES)}")
    return Path(workload).name, first_pending(args, directory, args.pending)


def later_cycle_microseconds(report):
    """Returns the mean duration of the cycles after the first, which builds the snapshot."""
    return (report["seconds"] * 1e6 - report["firstCycleMicroseconds"]) / max(report["pods"] - 1, 1)


def build_reference(args):
    program = args.work_dir / "reference"
    print("Building tests/peer/reference", file=sys.stderr)
    subprocess.run(["go", "build", "-o", program, "./reference"], cwd=ROOT / "tests/peer", check=True)
    return program


def throughput(args):
    """Compare the throughput with kube-scheduler's"""
    reference = args.reference or build_reference(args)
    table = Table("WORKLOAD", "SCHEDSCOPE/S", "KUBE-SCHEDULER/S", "RATIO", "TARGET", "RESULT", "FIRST-CYCLE-MS", "PER-NODE")
    for workload in args.workloads or SPEEDUPS:
        name, directory = resolve(args, workload)
        shortened = first_pending(args, directory, args.reference_pending)
        ours, theirs = in_turns(args, bench(args.program, directory), [reference, "bench", shortened])
        per_node = run(bench(args.program, directory, "--per-node"))
        ratio, target = ours["podsPerSecond"] / theirs["podsPerSecond"], SPEEDUPS.get(name)
        table.row(
            name,
            f"{ours['podsPerSecond']:,.0f}",
            f"{theirs['podsPerSecond']:,.1f}",
            f"{ratio:.1f}",
            *((target, table.check(ratio >= target)) if target else ("-", "-")),
            f"{ours['firstCycleMicroseconds'] / 1000:.1f}",
            table.check(ours["placementDigest"] == per_node["placementDigest"], "equal", "DIFFERS"),
        )
    return table


def density(args):
    """Compare the cost of a cycle with few and with many running pods on the same nodes"""
    if len(args.workloads) not in (0, 2):
        sys.exit("density requires two directories, with few and with many running pods, or none")
    few, many = args.workloads or (generate(args, "mixed", running=FEW_RUNNING_PODS), "mixed")
    reports = in_turns(args, *(bench(args.program, resolve(args, workload)[1]) for workload in (few, many)))
    table = Table("RUNNING-PODS", "FIRST-CYCLE-MS", "MEDIAN-US", "MEAN-US", "RATIO", "TARGET", "RESULT")
    means = [later_cycle_microseconds(report) for report in reports]
    ratio = means[1] / means[0]
    verdict = (f"{ratio:.2f}", DENSITY_RATIO_MAX, table.check(ratio <= DENSITY_RATIO_MAX))
    for name, report, mean, cells in zip(["few", "many"], reports, means, [(), verdict]):
        table.row(name, f"{report['firstCycleMicroseconds'] / 1000:.1f}", f"{report['medianMicroseconds']:.1f}", f"{mean:.1f}", *cells)
    return table


def scale(args):
    """Print the cost of a cycle, the load time and the memory for each cluster size"""
    table = Table("WORKLOAD/NODES", "FIRST-CYCLE-MS", "MEDIAN-US", "MEAN-US", "LOAD-S", "PEAK-MB", "TARGET-MB", "RESULT")
    for workload in args.workloads or ["mixed"]:
        for nodes in args.sizes if workload in workloads.NAMES else [None]:
            name, directory = resolve(args, workload, nodes=nodes)
            [report] = in_turns(args, bench(args.program, directory))
            target = MEMORY_MAX.get(nodes)
            table.row(
                f"{name}/{nodes}" if nodes else name,
                f"{report['firstCycleMicroseconds'] / 1000:.1f}",
                f"{report['medianMicroseconds']:.1f}",
                f"{later_cycle_microseconds(report):.1f}",
                f"{report['loadSeconds']:.2f}",
                f"{report['peakMB']:.0f}",
                *((target, table.check(report["peakMB"] <= target)) if target else ("-", "-")),
            )
    return table


def against_baseline(args, default_workload, field):
    """Prints a duration and the peak memory, next to those of the baseline if there is one."""
    table = Table("WORKLOAD", "SECONDS", "PEAK-MB", *(("BASELINE-S", "BASELINE-MB", "SPEEDUP") if args.baseline else ()))
    for workload in args.workloads or [default_workload]:
        name, directory = resolve(args, workload)
        reports = in_turns(args, *(bench(program, directory) for program in (args.program, args.baseline) if program))
        cells = [cell for report in reports for cell in (f"{report[field]:.3f}", f"{report['peakMB']:.0f}")]
        table.row(name, *cells, *(f"{baseline[field] / reports[0][field]:.1f}" for baseline in reports[1:]))
    return table


def preemption(args):
    """Time the cycles of 1,000 preemptors on a full cluster"""
    return against_baseline(args, "preempt", "seconds")


def load(args):
    """Time a process that loads a cluster and schedules one pod"""
    args.pending = args.pending or 1
    return against_baseline(args, "mixed", "wallSeconds")


def runs(args):
    """Time `schedscope run` with shared devices, and over 150 days"""
    table = Table("WORKLOAD", "ATTEMPTS", "CPU-S", "PEAK-MB", *(("BASELINE-S", "BASELINE-MB", "SPEEDUP", "DECISIONS") if args.baseline else ()))
    programs = [Path(program).with_name("schedscope") for program in (args.program, args.baseline) if program]
    for workload in args.workloads or ["shared-gpus", "arrivals"]:
        directory = generate(args, workload)
        source = ["--scenario", directory / "scenario.json"] if workload == "arrivals" else ["-f", directory]

        def measure(program):
            # Pods stay Pending, for which the exit code is 1.
            report = run([program, "run", *source, "-o", "json"], exit_codes=(0, 1))
            decisions = hash(json.dumps([report.get(key) for key in ("pods", "ended", "attempts")]))
            return {key: report[key] for key in ("attempts", "cpuSeconds", "peakMB")} | {"decisions": str(decisions)}

        ours, *baselines = map(medians, zip(*([measure(program) for program in programs] for _ in range(args.rounds))))
        cells = [f"{ours['attempts']:,.0f}", f"{ours['cpuSeconds']:.1f}", f"{ours['peakMB']:.0f}"]
        for old in baselines:
            cells += [f"{old['cpuSeconds']:.1f}", f"{old['peakMB']:.0f}", f"{old['cpuSeconds'] / ours['cpuSeconds']:.1f}"]
            cells.append(table.check(old["decisions"] == ours["decisions"], "equal", "DIFFER"))
        table.row(workload, *cells)
    return table


def overhead(args):
    """Measure the time that metrics and recording add to each pod on the scheduler's thread"""
    table = Table("WORKLOAD", "FEATURE", "PLAIN-US", "ADDED-US", "PERCENT", "WAITS", "RESULT")
    recording = args.temporary / "overhead.rec"
    for workload in args.workloads or ["basic", "mixed-500", "mixed"]:
        name, directory = resolve(args, workload)
        for feature, flags in [("metrics", ["--metered"]), ("recording", ["--record", recording])]:
            reports = []
            for _ in range(args.rounds):
                reports.append(run(bench(args.program, directory, *flags)))
                recording.unlink(missing_ok=True)
            report = medians(reports)
            added, percent = report["overheadMicroseconds"], report["medianPercent"]
            table.row(
                name,
                feature,
                f"{report['plainSeconds'] * 1e6 / report['pods']:.1f}",
                f"{added:.2f}",
                f"{percent:.1f}",
                report.get("waits", "-"),
                table.check(percent <= OVERHEAD_PERCENT_MAX or added < OVERHEAD_MICROSECONDS_MAX),
            )
    return table


def parse_arguments():
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("workloads", nargs="*", metavar="WORKLOAD", help="a name from workloads.py, or a directory")
    common.add_argument("--program", default=ROOT / "target/dist/schedscope-conformance", metavar="FILE", help="the binary to measure")
    common.add_argument("--rounds", type=int, default=3, metavar="N", help="number of rounds (default: 3)")
    common.add_argument("--nodes", type=int, metavar="N", help="number of nodes of generated workloads")
    common.add_argument("--seed", type=int, metavar="N", help="seed of generated workloads")
    common.add_argument("--pending", type=int, metavar="N", help="schedule only the first N pending pods")
    common.add_argument("--work-dir", type=Path, metavar="DIR", help="keep generated workloads in DIR, and reuse them")
    parser = argparse.ArgumentParser(description=__doc__)
    subparsers = parser.add_subparsers(required=True, metavar="BENCHMARK")
    parsers = {}
    for benchmark in (throughput, density, scale, preemption, load, runs, overhead):
        parsers[benchmark] = subparsers.add_parser(benchmark.__name__, parents=[common], help=benchmark.__doc__)
        parsers[benchmark].set_defaults(benchmark=benchmark)
    parsers[throughput].add_argument("--reference", metavar="FILE", help="a build of tests/peer/reference (default: build it)")
    parsers[throughput].add_argument("--reference-pending", type=int, metavar="N", help="like --pending, for kube-scheduler only")
    parsers[scale].add_argument(
        "--sizes", type=lambda text: [int(n) for n in text.split(",")], default=SIZES, metavar="N,N", help="numbers of nodes"
    )
    for benchmark in (preemption, load, runs):
        parsers[benchmark].add_argument("--baseline", metavar="FILE", help="another build of schedscope-conformance to compare with")
    return parser.parse_args()


def main():
    args = parse_arguments()
    if not os.access(args.program, os.X_OK):
        sys.exit(f"{args.program} is not an executable. Build it with: cargo build --profile dist -p schedscope-conformance")
    with tempfile.TemporaryDirectory() as temporary:
        args.temporary = Path(temporary)
        args.work_dir = (args.work_dir or args.temporary).resolve()
        args.work_dir.mkdir(parents=True, exist_ok=True)
        table = args.benchmark(args)
    sys.exit(1 if table.n_failures else 0)


if __name__ == "__main__":
    main()
