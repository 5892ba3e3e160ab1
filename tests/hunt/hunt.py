#!/usr/bin/env python3
"""Searches for differences between schedscope and kube-scheduler on generated clusters and scripts.

`record` stores the answers of an oracle. `compare` compares schedscope with all stored answers, and exits with code 1
if a difference remains. `search` does both, on the given seeds or on as many fresh ones as fit in a time.
docs/development/oracle.md describes the method.
"""

import argparse
import collections
import dataclasses
import gzip
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import clusters
import scripts
from case import ANSWER_FILES, DECIDE, RUN, Case
from compare import RACY_RELEASES, Difference, Rules
from shrink import Shrinker

ROOT = Path(__file__).resolve().parents[2]
GENERATORS = {DECIDE: clusters.generate, RUN: scripts.generate}
TIMEOUT_SECONDS = 600
PARALLEL_SEEDS = 2 * os.cpu_count()
# The share of the time of `search` that the oracle gets. The rest is for an unoptimized build of schedscope.
RECORDING_SHARE = 0.7
# The outcomes of a comparison.
EQUAL = "equal"
# schedscope matches another answer of the oracle to the same input.
RANDOM = "random"
# schedscope matches no answer, but the oracle's answers differ from each other no later than schedscope does.
UNREPEATABLE = "unrepeatable"
# Only the message of a decision differs, and the oracle's own scheduling cycle has that of schedscope.
DRY_RUN = "dry-run"
DIFFERENT = "different"
OUTCOMES = [EQUAL, RANDOM, UNREPEATABLE, DRY_RUN, DIFFERENT]


class Failure(Exception):
    """A program exited with an error."""


@dataclasses.dataclass
class Program:
    """An oracle or schedscope: a command that takes `decide` or `run`, and the options that each one requires."""

    command: list
    options: dict

    def answer(self, case, pod=None):
        with tempfile.TemporaryDirectory() as directory:
            case.write(Path(directory))
            command = [*self.command, case.kind, *self.options[case.kind]]
            command += ["--feature-gates", ",".join(case.gates)] if case.gates else []
            command += ["--script", f"{directory}/script.txt"] if case.kind == RUN else []
            command += ["--pod", pod] if pod else []
            try:
                result = subprocess.run([*command, directory], capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
            except subprocess.TimeoutExpired as error:
                raise Failure(f"no answer after {TIMEOUT_SECONDS} s") from error
        if result.returncode != 0:
            raise Failure(result.stderr.strip().partition("\n")[0] or f"exit code {result.returncode}")
        return result.stdout


def oracle_of(options, release):
    """Returns the oracle of a release, or None if none was specified."""
    return options.oracle and Program([options.oracle.replace("{release}", release)], {DECIDE: ["--lines"], RUN: []})


@dataclasses.dataclass
class Record:
    """A case with the oracle's answer, or its failure. `repeats` has further answers by pod, or by "" for a script."""

    path: Path
    case: Case
    answer: str = ""
    failure: str | None = None
    repeats: dict = dataclasses.field(default_factory=dict)

    @classmethod
    def load(cls, path):
        data = json.loads(gzip.decompress(path.read_bytes()))
        return cls(path, **data | {"case": Case(**data["case"])})

    def save(self):
        data = {"case": vars(self.case), "answer": self.answer, "failure": self.failure, "repeats": self.repeats}
        self.path.parent.mkdir(parents=True, exist_ok=True)
        partial = self.path.with_suffix(f".{os.getpid()}")
        partial.write_bytes(gzip.compress(json.dumps(data).encode(), compresslevel=1))
        partial.replace(self.path)

    @property
    def name(self):
        return self.path.name.partition(".")[0]


def record_path(options, release, kind, seed):
    return options.directory / "answers" / release / f"{kind}-{seed:05}.json.gz"


def records(options, release, kind):
    """Yields the stored records of the selected seeds."""
    paths = (record_path(options, release, kind, seed) for seed in options.seeds)
    return map(Record.load, filter(Path.exists, paths))


def record_seed(options, seed):
    """Stores the oracle's answers for a seed, unless they are stored."""
    for release in options.releases:
        for kind in options.kinds:
            path = record_path(options, release, kind, seed)
            if path.exists():
                continue
            stored = Record(path, GENERATORS[kind](release, seed))
            try:
                stored.answer = oracle_of(options, release).answer(stored.case)
            except Failure as failure:
                stored.failure = str(failure)
                print(f"{release} {stored.name}: the oracle failed: {failure}", flush=True)
            stored.save()


def record(options):
    # The oracle mostly waits for its informers.
    with ThreadPoolExecutor(PARALLEL_SEEDS) as pool:
        list(pool.map(lambda seed: record_seed(options, seed), options.seeds))
    return 0


def search(options):
    """Records and compares the seeds. With a duration, they start at a random one and end when the time has passed."""
    if options.seconds is None:
        record(options)
        return compare(options)

    first = random.randrange(10**9)
    print(f"The first seed is {first}", flush=True)
    deadline = time.monotonic() + options.seconds * RECORDING_SHARE
    options.seeds = range(first, first)
    while not options.seeds or time.monotonic() < deadline:
        options.seeds = range(first, options.seeds.stop + PARALLEL_SEEDS)
        record(options)
    print(f"To repeat this search, use --seeds {first}-{options.seeds[-1]}", flush=True)
    return compare(options)


class Comparison:
    """Compares schedscope with the stored answers of one release and kind."""

    def __init__(self, options, release, kind):
        self.options, self.release = options, release
        self.rules = Rules(kind, options.whole_output or not release.startswith(RACY_RELEASES))
        self.oracle = oracle_of(options, release)
        version = ["--kubernetes-version", release]
        self.schedscope = Program([options.schedscope], {DECIDE: version, RUN: version})
        self.counts = collections.Counter()
        self.signatures = collections.Counter()
        # The name of the case and the difference, for each outcome DIFFERENT.
        self.found = []
        self.n_shrunk = 0

    def check(self, stored):
        if stored.failure:
            self.counts["oracle failed"] += 1
            return
        count = len(stored.answer.splitlines()) if stored.case.kind == DECIDE else 1
        try:
            actual = self.schedscope.answer(stored.case)
        except Failure as failure:
            self.counts[DIFFERENT] += count
            self.found.append((stored.name, Difference(None, 0, "failure", "an answer", str(failure))))
            print(f"{self.release} {stored.name}: schedscope failed: {failure}\n    {self.write(stored, stored.case)}")
            return
        differences = self.rules.differences(stored.answer, actual)
        self.counts[EQUAL] += count - len(differences)
        for difference in differences:
            outcome = self.classify(stored, actual, difference)
            self.counts[outcome] += 1
            if outcome == DIFFERENT:
                self.report(stored, difference)

    def classify(self, stored, actual, difference):
        """Queries the oracle again to find out whether a difference is caused by its own randomness."""
        pod = difference.pod
        first, actual = answer_for(pod, stored.answer), answer_for(pod, actual)
        repeats = stored.repeats.setdefault(pod or "", [])
        for index in range(max(self.options.repeats, len(repeats))):
            if index == len(repeats):
                if not self.oracle:
                    break
                try:
                    repeats.append(self.oracle.answer(stored.case, pod))
                except Failure:
                    return UNREPEATABLE
                stored.save()
            if not self.rules.differences(repeats[index], actual):
                return RANDOM
        # The answer that agrees longest with schedscope must itself be contradicted by then.
        answers = [first, *repeats]
        closest = max(answers, key=lambda answer: self.rules.differences(answer, actual)[0].position)
        position = self.rules.differences(closest, actual)[0].position
        if any(other.position <= position for answer in answers for other in self.rules.differences(closest, answer)):
            return UNREPEATABLE
        if difference.signature == "message" and self.oracle and self.cycle_agrees(stored.case, pod, first, actual):
            return DRY_RUN
        return DIFFERENT

    def cycle_agrees(self, case, pod, expected, actual):
        """Returns whether a real cycle has schedscope's message. `decide` precedes PostFilter with a dry run."""
        message = json.loads(actual)["message"]
        if self.rules.differences(json.dumps(json.loads(expected) | {"message": message}), actual):
            return False

        def is_other_pod(item):
            return item["kind"] == "Pod" and f"{item['metadata']['namespace']}/{item['metadata']['name']}" != pod

        pending = [item for item in case.pending if not is_other_pod(item)]
        priority = next(item["spec"].get("priority", 0) for item in pending if item["kind"] == "Pod")
        for item in filter(is_other_pod, case.pending):
            if item.get("status", {}).get("nominatedNodeName") and item["spec"].get("priority", 0) >= priority:
                # With equal priority, a nominated pod still reserves capacity, but is not popped first.
                pending.append(item | {"spec": item["spec"] | {"priority": priority}})
        script = dataclasses.replace(case, kind=RUN, pending=pending, script=[{"command": "cycle"}])
        return f"FailedScheduling {pod}: {message}\n" in self.oracle.answer(script)

    def report(self, stored, difference):
        self.found.append((stored.name, difference))
        self.signatures[difference.signature] += 1
        if self.signatures[difference.signature] > self.options.examples:
            return
        case = stored.case
        if self.oracle and self.n_shrunk < self.options.shrink:
            self.n_shrunk += 1
            case = self.shrink(case, difference)
            stored = dataclasses.replace(stored, answer=self.oracle.answer(case))
        print(f"{self.release} {stored.name} {difference.pod or f'line {difference.position + 1}'}")
        print(f"    oracle     {difference.expected[:400]}\n    schedscope {difference.actual[:400]}")
        print(f"    {self.write(stored, case, difference.pod)}", flush=True)

    def shrink(self, case, difference):
        def has_difference(smaller):
            try:
                answers = [program.answer(smaller, difference.pod) for program in (self.oracle, self.schedscope)]
            except Failure:
                return False
            return any(found.signature == difference.signature for found in self.rules.differences(*answers))

        return Shrinker(case, has_difference, self.options.attempts).shrink()

    def write(self, stored, case, pod=None):
        """Writes a case with the oracle's answer, and returns its directory."""
        name = f"{stored.name}-{pod.partition('/')[2]}" if pod else stored.name
        directory = self.options.directory / "differences" / self.release / name
        case.write(directory)
        (directory / "release").write_text(f"{self.release}\n")
        (directory / ANSWER_FILES[case.kind]).write_text(stored.answer)
        return directory


def answer_for(pod, answer):
    """Returns the decision for one pod, or the whole answer if `pod` is None."""
    return "".join(line for line in answer.splitlines(True) if pod is None or json.loads(line)["pod"] == pod)


def compare(options):
    """Prints the differences and a table of the outcomes."""
    rows = [["RELEASE", "KIND", "COMPARED", *(outcome.upper() for outcome in OUTCOMES), "ORACLE-FAILED"]]
    n_different = 0
    for release in options.releases:
        for kind in options.kinds:
            comparison = Comparison(options, release, kind)
            for stored in records(options, release, kind):
                comparison.check(stored)
            counts = [comparison.counts[outcome] for outcome in OUTCOMES]
            if sum(counts) == 0:
                sys.exit(f"error: {options.directory} has no {kind} answers for {release}; run record first")
            for signature, count in comparison.signatures.most_common():
                print(f"{release} {kind}: {count} x {signature}")
            rows.append([release, kind, sum(counts), *counts, comparison.counts["oracle failed"]])
            n_different += comparison.counts[DIFFERENT]
    for row in rows:
        print("".join(f"{cell:<14}" for cell in row).rstrip())
    return 1 if n_different else 0


def seed_range(text):
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def parse_arguments(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("action", choices=["record", "compare", "search"])
    add("releases", nargs="+", metavar="RELEASE", help="a release with its patch number, such as 1.35.12")
    add("--kind", choices=list(GENERATORS), help="use only decisions or only scripts")
    add("--seeds", type=seed_range, default="0-419", metavar="FIRST-LAST", help="default: %(default)s")
    add("--seconds", type=int, help="search fresh seeds for about this long, instead of --seeds")
    add("--directory", type=Path, default=os.environ.get("SCHEDSCOPE_HUNT", ROOT / "target/hunt"),
        help="where answers and differences are stored (default: SCHEDSCOPE_HUNT or target/hunt)")
    add("--oracle", default=os.environ.get("SCHEDSCOPE_ORACLE"),
        help="the path of the oracle, in which {release} is replaced (default: SCHEDSCOPE_ORACLE)")
    add("--schedscope", default=os.environ.get("SCHEDSCOPE_BINARY", ROOT / "target/release/schedscope-conformance"),
        help="the build of schedscope-conformance to test (default: SCHEDSCOPE_BINARY or the release build)")
    add("--repeats", type=int, default=100, help="further queries of the oracle per difference (default: %(default)s)")
    add("--examples", type=int, default=2, help="differences to print per signature (default: %(default)s)")
    add("--shrink", type=int, default=5, help="differences to shrink per release and kind (default: %(default)s)")
    add("--attempts", type=int, default=200, help="smaller cases to try per difference (default: %(default)s)")
    add("--whole-output", action="store_true", help="compare every line of a script in 1.33 and 1.34 too")
    options = parser.parse_args(arguments)
    options.kinds = [options.kind] if options.kind else list(GENERATORS)
    if options.action != "compare" and not options.oracle:
        parser.error(f"{options.action} requires --oracle or SCHEDSCOPE_ORACLE. Build one with tests/peer/build-oracle")
    return options


def main():
    options = parse_arguments(sys.argv[1:])
    return {"record": record, "compare": compare, "search": search}[options.action](options)


if __name__ == "__main__":
    sys.exit(main())
