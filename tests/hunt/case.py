"""A conformance case, and its files in the layout that tests/conformance/data/README.md describes."""

import json
from dataclasses import dataclass, field

DECIDE, RUN = "decide", "run"
ANSWER_FILES = {DECIDE: "decisions.jsonl", RUN: "expected.txt"}


@dataclass
class Case:
    """The input of one comparison. A script is a list of steps: `{"command": TEXT}`, with `"objects"` for `apply`."""

    kind: str
    cluster: list
    pending: list
    config: dict | None = None
    gates: list = field(default_factory=list)
    script: list = field(default_factory=list)
    # The responses of the extenders in `config`.
    extenders: list = field(default_factory=list)

    def files(self):
        """Returns the contents of the input files by name."""
        files = {"cluster.yaml": manifest(self.cluster), "pending.yaml": manifest(self.pending)}
        if self.config:
            files["config.yaml"] = manifest([self.config])
        if self.extenders:
            files["extenders.yaml"] = json.dumps({"extenders": self.extenders}) + "\n"
        if self.gates:
            files["gates"] = ",".join(self.gates) + "\n"
        if self.kind == RUN:
            lines = []
            for number, step in enumerate(self.script, 1):
                if "objects" in step:
                    files[f"step{number}.yaml"] = manifest(step["objects"])
                    lines.append(f"{step['command']} step{number}.yaml\n")
                else:
                    lines.append(f"{step['command']}\n")
            files["script.txt"] = "".join(lines)
        return files

    def write(self, directory):
        """Replaces the files in `directory` with those of this case."""
        directory.mkdir(parents=True, exist_ok=True)
        for stale in directory.iterdir():
            stale.unlink()
        for name, text in self.files().items():
            (directory / name).write_text(text)


def manifest(objects):
    """Returns multi-document YAML with one object per line. JSON is a subset of YAML."""
    return "".join(f"---\n{json.dumps(item)}\n" for item in objects)
