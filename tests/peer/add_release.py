#!/usr/bin/env python3
"""Adds the oracle and the stored answers of a Kubernetes release, and reports what schedscope has to change for it.

The report has the changed feature gates and default plugins, the differences on the stored inputs and on generated cases
by plugin, and a generated case for each new behavior. The exit code is 1 while a difference remains. Answers are recorded
only once, so run it again after each change. docs/CONTRIBUTING.md has the procedure.
"""

import argparse
import collections
import dataclasses
import json
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "hunt"))

import hunt
import protobuf_schema
import regenerate
from case import DECIDE, RUN
from compare import RACY_RELEASES, Difference, Rules
from regenerate import CASE_RELEASES, CONFIG_RELEASES, PEER, REGRESSIONS, ROOT, Failure, load, oracle_of

GATE_LIST = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
# The gates in that list which kube-scheduler does not register.
FOREIGN_GATES = {"ControllerManagerReleaseLeaderElectionLockOnExit", "LeaderElectionRecovery"}
EMPTY_CONFIGURATION = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
# The group of the differences that name no plugin.
NO_PLUGIN = "(framework and queue)"
EXAMPLE_WIDTH = 200
# If more stored cases differ, a rule is missing, and the oracle is not asked again.
MAX_RANDOM_CASES = 10
# The number of generated cases that are tried for a behavior. One that no case needs costs a run of each.
MAX_REACH_CASES = 400


def version(release):
    """Returns the key that sorts releases. A prerelease, such as 1.38.0-rc.0, precedes its release."""
    numbers, _, prerelease = release.partition("-")
    return *map(int, numbers.split(".")), not prerelease, prerelease


def stored_releases():
    return [directory.removeprefix("v") for directory in load(CONFIG_RELEASES).directories()]


def previous_release(release):
    older = [other for other in stored_releases() if version(other) < version(release)]
    if not older:
        raise Failure(f"{release} is not a new release. The archives have {', '.join(stored_releases())}")
    return max(older, key=version)


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, check=True, text=True).stdout


def store_answers(previous, release):
    """Gives a release the cases of the previous one, which it replaces if they have the same minor version."""
    is_patch = version(previous)[:2] == version(release)[:2]
    archives = [load(CONFIG_RELEASES), load(CASE_RELEASES)] + ([load(REGRESSIONS)] if is_patch else [])

    name = re.compile(rf"{re.escape(previous)}(?=[./])")
    for archive in archives:
        for path in list(filter(name.search, archive.files)):
            data = archive.files.pop(path) if is_patch else archive.files[path]
            archive.files[name.sub(release, path)] = f"{release}\n".encode() if path.endswith("/release") else data

    gate_files = {"feature-gates.txt": feature_gates(release)} | lists_of_every_gate(release)
    load(CONFIG_RELEASES).files |= {f"v{release}/{name}": text.encode() for name, text in gate_files.items()}

    for archive in archives:
        regenerate.regenerate(archive, [query for query in regenerate.queries(archive) if query.release == release])
    for archive in archives:
        archive.save()


def feature_gates(release):
    """Returns the name, stage, default and lock of each feature gate that the source of a release lists."""
    module = json.loads(output_of(PEER / "go-release", release, "list", "-m", "-json", "k8s.io/kubernetes"))
    lines = []
    for entry in (Path(module["Dir"]) / GATE_LIST).read_text().split("\n- name: ")[1:]:
        name, *specs = entry.split("\n  - ")
        name = name.split()[0]
        specs = [dict(re.findall(r'(\w+): "?([^\s"]+)', spec)) for spec in specs]
        # By default, a component is compatible with the previous minor version.
        spec = [spec for spec in specs if spec.get("minCompatibilityVersion") != f"1.{version(release)[1]}"][-1]
        lock = "locked" if spec["lockToDefault"] == "true" else "unlocked"
        if name not in FOREIGN_GATES:
            lines.append(f"{name} {spec['preRelease'].upper()} {spec['default']} {lock}\n")
    return "".join(sorted(lines))


def lists_of_every_gate(release):
    """Returns the files of the configurations that set all gates, so that the errors show each lock and dependency."""
    gates = json.loads(output_of(oracle_of(release), "gates"))
    needed = {name for gate in gates.values() for name in gate.get("dependencies", [])}
    defaults = {name: gate["default"] for name, gate in gates.items()}
    unlocked = [name for name, gate in gates.items() if not gate["locked"]]

    cases = {
        "default": defaults,
        "inverted": {name: not value for name, value in defaults.items()},
        "dependent": defaults | {name: "dependencies" in gates[name] for name in unlocked},
        "dependency-off": defaults | {name: name not in needed for name in unlocked},
    }

    files = {}
    for case, values in cases.items():
        files[f"gates-every-{case}.yaml"] = EMPTY_CONFIGURATION
        files[f"gates-every-{case}.gates"] = ",".join(f"{name}={json.dumps(value)}" for name, value in values.items()) + "\n"
    return files


def configuration_file(release, name):
    """Returns a stored file of a release, even if a patch release has just replaced it. Empty if there is none."""
    archive = load(CONFIG_RELEASES)
    return (archive.stored | archive.files).get(f"v{release}/{name}", b"").decode()


def gate_states(release):
    """Returns the stage, default and lock of each gate."""
    return dict(line.split(" ", 1) for line in configuration_file(release, "feature-gates.txt").splitlines())


def default_configuration(release):
    if stored := configuration_file(release, "gates-every-default.out"):
        return stored
    query = regenerate.Query("default", release, regenerate.CONFIG, {"config.yaml": EMPTY_CONFIGURATION.encode()}, "")
    return query.run(oracle_of(release))[1].decode()


def default_plugins(release):
    """Returns the plugins at each extension point of the default profile, in order and with their weights."""
    effective = default_configuration(release).partition("effectivePlugins:")[2]
    weighted = re.sub(r"\n +weight: (\d+)", r"(\1)", effective)
    points = re.findall(r"(\w+):((?:\n +- name: \S+)+)", weighted)
    return {point: re.findall(r"name: (\S+)", plugins) for point, plugins in points}


def changed_keys(old, new):
    return [key for key in sorted(old | new) if old.get(key) != new.get(key)]


def print_gates(old, new):
    print("Feature gates (stage, default, lock):")
    for name in changed_keys(old, new):
        print(f"  {name}: {old.get(name, 'new')} -> {new.get(name, 'removed')}")


def print_plugins(old, new):
    print("\nDefault plugins:")
    for point in changed_keys(old, new):
        before = old.get(point, [])
        after = new.get(point, [])
        changes = [f"+{name}" for name in after if name not in before] + [f"-{name}" for name in before if name not in after]
        print(f"  {point}: {' '.join(changes) or 'reordered'}; now {', '.join(after) or 'none'}")


@dataclasses.dataclass
class StoredCase:
    """The input files of a stored case, as a program of the hunt reads them."""

    kind: str
    files: dict

    @property
    def gates(self):
        return self.files.get("gates", b"").decode().split()

    def write(self, directory):
        for name, data in self.files.items():
            (directory / name).write_bytes(data)


def runner(binary, release, *flags):
    options = ["--kubernetes-version", release, *flags]
    return hunt.Program([binary], {DECIDE: options, RUN: options})


def differences(program, release, case, expected):
    try:
        actual = program.answer(case)
    except hunt.Failure as failure:
        return [Difference(None, 0, "failure", "an answer", str(failure))]
    return Rules(case.kind, is_whole_output=not release.startswith(RACY_RELEASES)).differences(expected, actual)


def contradictions(answer):
    """Returns the decisions in which the oracle's dry run and its preemption disagree, as overlapping budgets allow."""
    return [
        Difference(decision["pod"], 0, "contradiction", f"nominatedNode: {node}", f"nominatedTie: {tie}")
        for decision in map(json.loads, answer.splitlines())
        if (node := decision.get("nominatedNode")) and (tie := decision.get("nominatedTie")) and node not in tie
    ]


def compare_stored(binary, release):
    """Returns the differences on the stored inputs that the release accepts, each with the name of its case."""
    archive = load(CASE_RELEASES)
    queries = [query for query in regenerate.queries(archive) if query.release == release]
    accepted = [query for query in queries if query.answer_path in archive.files]

    print(f"\nStored inputs: {len(accepted)} compared, {len(queries) - len(accepted)} rejected by kube-scheduler")

    def differences_from(query, answer):
        found = differences(runner(binary, release), release, StoredCase(query.kind, query.inputs), answer.decode())
        return found + (contradictions(answer) if query.kind == DECIDE else [])

    different = [query for query in accepted if differences_from(query, archive.files[query.answer_path])]
    if 0 < len(different) <= MAX_RANDOM_CASES:
        for query in different:
            answers = (query.run(oracle_of(release))[1] for _ in range(regenerate.ATTEMPTS))
            if equal := next((answer for answer in answers if not differences_from(query, answer)), None):
                print(f"  The oracle's answer to {query.kind}/{query.name} varies. The one that matches is stored.")
                archive.files[query.answer_path] = equal
        archive.save()

    return [
        (f"{query.kind}/{query.name}", difference)
        for query in different
        for difference in differences_from(query, archive.files[query.answer_path])
    ]


def compare_generated(options, release):
    """Returns the differences on generated cases that the oracle's randomness does not explain."""
    hunt.record(options)

    found = []
    for kind in options.kinds:
        comparison = hunt.Comparison(options, release, kind)
        for record in hunt.records(options, release, kind):
            comparison.check(record)
        counts = ", ".join(f"{count} {outcome}" for outcome, count in comparison.counts.most_common())
        print(f"Generated cases ({kind}): {counts}")
        found += comparison.found
    return found


def plugin_of(difference, plugins):
    """Returns a plugin that only one side of a difference names, or else one that both name."""
    expected = plugins.intersection(re.findall(r"\w+", difference.expected))
    actual = plugins.intersection(re.findall(r"\w+", difference.actual))
    if expected or actual:
        return min(expected ^ actual or expected)
    is_preemption = re.search("preemption|nominated|evicted|DisruptionTarget", difference.expected + difference.actual)
    return "DefaultPreemption" if is_preemption else NO_PLUGIN


def print_differences(found, plugins):
    groups = collections.defaultdict(lambda: collections.defaultdict(list))
    for name, difference in found:
        groups[plugin_of(difference, plugins)][difference.signature].append((name, difference))

    print(f"\nDifferences: {len(found)}")
    for plugin, signatures in sorted(groups.items()):
        print(f"  {plugin}")
        for signature, cases in signatures.items():
            name, first = cases[0]
            print(f"    {len(cases)} x {signature}, first in {name}, {first.pod or f'line {first.position + 1}'}")
            print(f"      oracle     {first.expected.strip()[:EXAMPLE_WIDTH]}")
            print(f"      schedscope {first.actual.strip()[:EXAMPLE_WIDTH]}")


def print_reach(options, previous, release):
    """Prints, for each behavior that has changed, a case that matches the oracle only because of the change."""
    def behaviors(of):
        return set(output_of(options.schedscope, "behaviors", "--kubernetes-version", of).split())

    def needs(record, behavior):
        def n_differences(*flags):
            return len(differences(runner(options.schedscope, release, *flags), release, record.case, record.answer))

        n_inverted = n_differences("--invert", behavior)
        return n_inverted > 0 and n_inverted > n_differences()

    records = [record for kind in options.kinds for record in hunt.records(options, release, kind) if not record.failure]
    records.sort(key=lambda record: record.name.partition("-")[2])

    print("\nThe first generated case that needs each changed behavior:")
    for behavior in sorted(behaviors(previous) ^ behaviors(release)):
        print(f"  {behavior}: {next((record.name for record in records[:MAX_REACH_CASES] if needs(record, behavior)), 'none')}")


def build_runner():
    command = ["cargo", "build", "--locked", "--bin", "schedscope-conformance", "--message-format", "json-render-diagnostics"]
    messages = map(json.loads, output_of(*command, "--manifest-path", ROOT / "Cargo.toml").splitlines())
    return next(message["executable"] for message in messages if message.get("executable"))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("release", help="a release with its patch number, such as 1.39.0 or 1.39.0-rc.1")
    parser.add_argument("--seeds", default="0-519", metavar="FIRST-LAST", help="the generated cases (default: %(default)s)")
    parser.add_argument("--schedscope", help="a build of schedscope-conformance (default: build one)")
    arguments = parser.parse_args()
    release = arguments.release
    if not re.fullmatch(r"1\.\d+\.\d+(-[\w.]+)?", release):
        parser.error(f"{release} is not a release with its patch number, such as 1.39.0")
    sys.stdout.reconfigure(line_buffering=True)

    previous = previous_release(release)
    if not (PEER / f"versions/{release}.sum").exists():
        subprocess.run([PEER / "write-modules", release], check=True)
    oracle = oracle_of(release)
    if release not in stored_releases():
        store_answers(previous, release)
    protobuf_schema.write(release)

    print(f"From v{previous} to v{release}\n")
    print_gates(gate_states(previous), gate_states(release))
    print_plugins(default_plugins(previous), default_plugins(release))

    binary = arguments.schedscope or build_runner()
    hunt_flags = ["--seeds", arguments.seeds, "--oracle", str(oracle), "--schedscope", binary, "--examples", "0"]
    found = compare_stored(binary, release)
    # While a rule is missing, most differences are not random, and asking again about each would take hours.
    options = hunt.parse_arguments(["compare", release, *hunt_flags, *(["--repeats", "0"] if found else [])])
    found += compare_generated(options, release)

    points = [*default_plugins(previous).values(), *default_plugins(release).values()]
    print_differences(found, {name.partition("(")[0] for names in points for name in names})
    if found:
        return 1

    print_reach(options, previous, release)
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, OSError, subprocess.SubprocessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
