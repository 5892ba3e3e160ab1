#!/usr/bin/env python3
"""Regenerates the stored answers of kube-scheduler, prints what changed, and repacks the archives that changed.

An answer is kept if the oracle gives an equivalent one, so the random choices of kube-scheduler change no archive.
Requires Go unless the oracle is already built. docs/CONTRIBUTING.md has examples.
"""

import argparse
import dataclasses
import difflib
import fnmatch
import functools
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from compression import zstd
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path, PurePosixPath

PEER = Path(__file__).resolve().parent
ROOT = PEER.parents[1]
sys.path.insert(0, str(ROOT / "tests/hunt"))

from case import ANSWER_FILES, DECIDE, RUN
from compare import RACY_RELEASES, Rules

CALLS, CONFIG = "calls", "config"
DEFAULT_RELEASE = "1.36.3"
CASES, CONFIGURATIONS = ROOT / "tests/conformance/data", ROOT / "tests/config"
# These two archives have the answers of the newest patch release of each minor version.
CASE_RELEASES, CONFIG_RELEASES = CASES / "releases.tar.zst", CONFIGURATIONS / "releases.tar.zst"
REGRESSIONS = CASES / "regressions.tar.zst"
# The plugin calls on the clusters of the lessons.
LESSON_CALLS = CASES / "lessons.tar.zst"
# The archives with the inputs of CASE_RELEASES.
INPUT_ARCHIVES = {DECIDE: ["decide", "extenders", "storage"], RUN: ["run"]}
EXTENSIONS = {DECIDE: "jsonl", RUN: "txt"}
# How often the oracle runs before a stored answer that it does not reproduce is replaced.
ATTEMPTS = 30
TIMEOUT_SECONDS = 600
DIFF_LINES = 20


class Failure(Exception):
    """An error that ends the command."""


class Archive:
    """The files of a .tar.zst archive, as bytes by path."""

    def __init__(self, path):
        self.path = path
        with tarfile.open(path, "r:zst") as tar:
            self.stored = {item.name.removeprefix("./"): tar.extractfile(item).read() for item in tar if item.isfile()}
        self.files = dict(self.stored)

    @property
    def has_configurations(self):
        return self.path.parent == CONFIGURATIONS or self.path.name == "config.tar.zst"

    def directories(self):
        """Returns the files of each directory by name. The name of the top level is empty."""
        directories = {}
        for path, data in sorted(self.files.items()):
            directory, _, name = path.rpartition("/")
            directories.setdefault(directory, {})[name] = data
        return directories

    def changed_paths(self):
        return sorted(path for path in self.stored | self.files if self.stored.get(path) != self.files.get(path))

    def save(self):
        """Writes the archive. Its bytes depend only on the files and on the version of zstd."""
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w", format=tarfile.GNU_FORMAT) as tar:
            for path, data in sorted(self.files.items()):
                item = tarfile.TarInfo(path)
                item.size = len(data)
                tar.addfile(item, io.BytesIO(data))
        options = {zstd.CompressionParameter.compression_level: 19, zstd.CompressionParameter.checksum_flag: 1}
        self.path.write_bytes(zstd.compress(packed.getvalue(), options=options))


@dataclasses.dataclass
class Query:
    """One run of an oracle, and the paths in the archive at which its result is stored."""

    name: str
    release: str
    kind: str
    inputs: dict
    answer_path: str
    # None if the oracle must accept the input.
    error_path: str | None = None

    def run(self, oracle):
        """Returns the path and the text of the answer or of the error."""
        command = [oracle, self.kind, "--feature-gates", self.inputs.get("gates", b"").decode().strip()]
        if self.kind == CONFIG:
            command += [name for name in self.inputs if name != "gates"]
        elif self.kind == CALLS:
            command += ["--config", "config"] if "config" in self.inputs else []
            command += [name for name in self.inputs if name.endswith(".yaml")]
        else:
            command += ["--lines", "."] if self.kind == DECIDE else ["--script", "script.txt", "."]
        with tempfile.TemporaryDirectory() as directory:
            for name, data in self.inputs.items():
                (Path(directory) / name).write_bytes(data)
            result = subprocess.run(command, cwd=directory, capture_output=True, timeout=TIMEOUT_SECONDS)
        if result.returncode == 0:
            return self.answer_path, result.stdout
        if self.error_path and result.stderr.startswith(b"oracle: "):
            return self.error_path, result.stderr
        if self.kind == CONFIG and result.stderr.startswith(b"panic: "):
            return self.error_path, result.stderr.splitlines(True)[0]
        raise Failure(f"{self.name}: the oracle of {self.release} failed: {result.stderr.decode()[:1000]}")

    def differences(self, path, stored, new):
        """Returns the parts that differ by the rules of the tests: the pods of a case, or else the whole answer."""
        stored, new = stored.decode(), new.decode()
        if path == self.error_path:
            return set() if error_words(stored) == error_words(new) else {None}
        if self.kind in (CALLS, CONFIG):
            return set() if stored == new else {None}
        rules = Rules(self.kind, is_whole_output=not self.release.startswith(RACY_RELEASES))
        return {difference.pod for difference in rules.differences(stored, new)}

    def resolve(self, oracle, files):
        """Returns the path and the text to store: the stored ones if the oracle reproduces each of their parts."""
        unconfirmed = None
        for _ in range(ATTEMPTS):
            path, text = self.run(oracle)
            if path not in files:
                break
            differences = self.differences(path, files[path], text)
            unconfirmed = differences if unconfirmed is None else unconfirmed & differences
            if not unconfirmed:
                return path, files[path]
        return path, text


def error_words(text):
    """Returns an error without its memory addresses and its order, which vary from run to run."""
    return sorted(re.findall(r"[^\s,\[\]]+", re.sub(r"0x[0-9a-f]+", "0x0", text)))


def queries(archive):
    if archive.path == LESSON_CALLS:
        return lesson_queries()
    if archive.has_configurations:
        return configuration_queries(archive)
    return release_queries(archive) if archive.path == CASE_RELEASES else case_queries(archive)


def case_queries(archive):
    for name, files in archive.directories().items():
        release = files.get("release", DEFAULT_RELEASE.encode()).decode().strip()
        kind = RUN if "script.txt" in files else DECIDE
        yield Query(name, release, kind, files, f"{name}/{ANSWER_FILES[kind]}")


def lesson_queries():
    for path in sorted((ROOT / "recordings/lessons").glob("*.toml")):
        lesson = tomllib.loads(path.read_text())
        steps = [step for question in lesson["question"] for step in question.get("do", [])]
        applied = [step for step in steps if "\n" in step and "kind: KubeSchedulerConfiguration" not in step]
        manifests = [lesson["cluster"], *applied]
        inputs = {f"{number}.yaml": text.encode() for number, text in enumerate(manifests)}
        inputs |= {name: lesson[name].encode() for name in ("config", "gates") if name in lesson}
        yield Query(path.stem, DEFAULT_RELEASE, CALLS, inputs, f"{path.stem}/calls.txt")


def release_queries(archive):
    inputs = {}
    for kind, names in INPUT_ARCHIVES.items():
        for name in names:
            inputs |= {(kind, case): files for case, files in load(CASES / f"{name}.tar.zst").directories().items()}
    for path in sorted(archive.files):
        kind, name, file = path.split("/")
        stem = path.rpartition(".")[0]
        release = file.rpartition(".")[0]
        yield Query(name, release, kind, inputs[kind, name], f"{stem}.{EXTENSIONS[kind]}", f"{stem}.err")


def configuration_queries(archive):
    for path, data in sorted(archive.files.items()):
        file = PurePosixPath(path)
        if file.suffix in (".yaml", ".json"):
            stem = file.with_suffix("")
            inputs = {file.name: data, "gates": archive.files.get(f"{stem}.gates", b"")}
            release = file.parent.name.removeprefix("v") or DEFAULT_RELEASE
            yield Query(file.stem, release, CONFIG, inputs, f"{stem}.out", f"{stem}.err")


@functools.cache
def load(path):
    return Archive(path)


@functools.cache
def oracle_of(release):
    """Returns the path of the oracle of a release, and builds it unless SCHEDSCOPE_ORACLE names it."""
    built = os.environ.get("SCHEDSCOPE_ORACLE", "")
    if "{release}" in built or built and release == DEFAULT_RELEASE:
        return Path(built.replace("{release}", release)).resolve()
    path = ROOT / f"target/oracles/oracle-{release}"
    print(f"Building the oracle of {release}. The first build takes about 10 minutes.", file=sys.stderr)
    subprocess.run([PEER / "build-oracle", release, path], check=True)
    return path


def add_directory(archive, directory):
    """Adds or replaces the files of a directory, and returns the names of its cases."""
    if archive.path == CASE_RELEASES:
        raise Failure(f"{archive.path.name} has no inputs. Add the case to {REGRESSIONS.name}, with a release file")
    files = {path.name: path.read_bytes() for path in directory.iterdir() if path.is_file()}
    prefix = "" if archive.has_configurations and archive.path != CONFIG_RELEASES else f"{directory.name}/"
    if archive.has_configurations:
        archive.files |= {prefix + name: data for name, data in files.items()}
        return [PurePosixPath(name).stem for name in files]
    if archive.path == REGRESSIONS and "release" not in files:
        raise Failure(f"{directory} has no file named release. Create it with a line such as {DEFAULT_RELEASE}")
    archive.files = {path: data for path, data in archive.files.items() if not path.startswith(prefix)}
    archive.files |= {prefix + name: data for name, data in files.items() if name not in ANSWER_FILES.values()}
    return [directory.name]


def regenerate(archive, selected):
    oracles = {release: oracle_of(release) for release in sorted({query.release for query in selected})}
    # An answer that was copied from another release is not worth further attempts.
    answers = {path: data for path, data in archive.files.items() if path in archive.stored}
    # The oracle mostly waits for its informers.
    with ThreadPoolExecutor(2 * os.cpu_count()) as pool:
        results = list(pool.map(lambda query: query.resolve(oracles[query.release], answers), selected))
    for query, (path, text) in zip(selected, results):
        archive.files.pop(query.answer_path, None)
        archive.files.pop(query.error_path, None)
        archive.files[path] = text


def print_changes(archive):
    for path in archive.changed_paths():
        old, new = archive.stored.get(path), archive.files.get(path)
        if old is None or new is None:
            print(f"  {'added' if old is None else 'removed'} {path}")
            continue
        print(f"  changed {path}")
        diff = list(difflib.unified_diff(diff_lines(path, old), diff_lines(path, new), lineterm="", n=1))
        for line in diff[2:][:DIFF_LINES]:
            print(f"    {line}")


def diff_lines(path, data):
    lines = data.decode(errors="replace").splitlines()
    if path.endswith(".jsonl"):
        return [part for line in lines for part in json.dumps(json.loads(line), indent=1).splitlines()]
    return lines


def parse_arguments(known):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("archives", nargs="*", type=lambda text: Path(text).resolve(), metavar="ARCHIVE",
        help="a .tar.zst file in tests/conformance/data or tests/config (default: all)")
    add("--case", action="append", metavar="GLOB", help="regenerate only these cases; can be repeated")
    add("--release", help="regenerate only the answers of this release, such as 1.35.12")
    add("--add", action="append", type=lambda text: Path(text).resolve(), metavar="DIR",
        help="add the case or the configurations in DIR to ARCHIVE, or replace those with the same name; can be repeated")
    add("--check", action="store_true", help="write nothing, and exit with code 1 if an archive would change")
    options = parser.parse_args()
    for path in options.archives:
        if path not in known:
            parser.error(f"{path} is not an archive of stored answers")
    if options.add and len(options.archives) != 1:
        parser.error("--add requires one ARCHIVE")
    return options


def main():
    known = sorted([*CASES.glob("*.tar.zst"), *CONFIGURATIONS.glob("*.tar.zst")])
    options = parse_arguments(known)
    archives = [load(path) for path in options.archives or known]
    patterns = options.case or ["*"]
    if options.add:
        patterns = [name for directory in options.add for name in add_directory(archives[0], directory)]

    def is_selected(query):
        is_named = any(fnmatch.fnmatchcase(query.name, glob) for glob in patterns)
        return is_named and options.release in (None, query.release)

    selections = {archive: list(filter(is_selected, queries(archive))) for archive in archives}
    if not any(selections.values()):
        raise Failure("no stored case matches the arguments")
    for archive, selected in selections.items():
        if selected:
            regenerate(archive, selected)
            counts = f"answers: {len(selected)}, changed files: {len(archive.changed_paths())}"
            print(f"{archive.path.relative_to(ROOT)}: {counts}", flush=True)
            print_changes(archive)
    changed = [archive for archive in archives if archive.changed_paths()]
    if options.check:
        return 1 if changed else 0
    for archive in changed:
        archive.save()
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, OSError, subprocess.SubprocessError) as error:
        print(f"error: {error}", file=sys.stderr)
        sys.exit(2)
