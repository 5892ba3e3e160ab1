#!/usr/bin/env python3
"""Opens the console on a cluster from real_cluster.py, and prints the time of its start and of some keys. Requires Linux.

The CPU time of a key includes the background jobs that it starts, such as the diagnoses of the pods on the screen.
"""

import argparse
import fcntl
import os
import pty
import select
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import termios
import time
from pathlib import Path

from compare import HERE, ROOT, Table
from real_cluster import SHAPES

# The console is idle once it has used less than IDLE_SHARE of a core for QUIET seconds.
QUIET, IDLE_SHARE, DEADLINE = 0.5, 0.02, 600
# The name of each row, the keys that prepare one round, and the key that is timed.
KEYS = [("n", "", "n"), ("b", "n", "b"), ("U", ":cordon node-00007\r", "U"), ("x", "\x1b", "x")]


class Console:
    def __init__(self, program, directory):
        self.started, self.output, self.seen = time.monotonic(), b"", {}
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            fcntl.ioctl(1, termios.TIOCSWINSZ, struct.pack("HHHH", 36, 120, 0, 0))
            os.execve(program, [program, "sandbox", "-f", directory / "cluster"], {"TERM": "xterm-256color", "HOME": directory})

    def cpu(self):
        # This is the ID that clock_getcpuclockid returns for a process.
        return time.clock_gettime(~self.pid << 3 | 2)

    def read(self, seconds, texts):
        end = time.monotonic() + seconds
        while select.select([self.terminal], [], [], max(0, end - time.monotonic()))[0]:
            self.output = self.output[-100:] + os.read(self.terminal, 1 << 16)
            for text in texts:
                if text in self.output:
                    self.seen.setdefault(text, time.monotonic() - self.started)

    def wait_until_idle(self, texts=()):
        """Notes in `seen` when each of the texts first appears."""
        for _ in range(int(DEADLINE / QUIET)):
            before = self.cpu()
            self.read(QUIET, texts)
            if self.cpu() - before < QUIET * IDLE_SHARE:
                return
        sys.exit(f"the console is still busy after {DEADLINE} s")

    def press(self, keys):
        """Returns the CPU time of some keys."""
        before = self.cpu()
        os.write(self.terminal, keys.encode())
        self.wait_until_idle()
        return self.cpu() - before


def measure(program, directory, rounds):
    """Returns the seconds of each row."""
    console = Console(program, directory)
    try:
        alternate_screen, heading, report = b"\x1b[?1049h", b"WORKLOAD", b"simulation."
        console.wait_until_idle([alternate_screen, heading, report])
        rows = {
            "first frame, wall": console.seen[alternate_screen],
            "first rows, wall": console.seen[heading],
            "all rows, wall": console.seen[report],
            "start, CPU": console.cpu(),
        }

        for name, preparation, key in KEYS:
            times = []
            for _ in range(rounds):
                console.press(preparation)
                times.append(console.press(key))
            rows[f"key {name}, CPU"] = statistics.median(times)
        return rows
    finally:
        os.kill(console.pid, signal.SIGKILL)
        os.waitpid(console.pid, 0)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=ROOT / "target/release/schedscope", metavar="FILE")
    parser.add_argument("--baseline", type=Path, metavar="FILE", help="another build to compare with")
    parser.add_argument("--rounds", type=int, default=5, metavar="N", help="number of times for each key (default: 5)")
    parser.add_argument("--nodes", type=int, default=500, metavar="N", help="number of nodes (default: 500)")
    parser.add_argument("--seed", type=int, default=1, metavar="N")
    parser.add_argument("--shape", choices=SHAPES, default="tenants")
    args = parser.parse_args()

    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        flags = [f"--nodes={args.nodes}", f"--seed={args.seed}", f"--shape={args.shape}"]
        subprocess.run([sys.executable, HERE / "real_cluster.py", directory / "cluster", *flags], check=True, stdout=sys.stderr)
        programs = [program.resolve() for program in (args.program, args.baseline) if program]
        ours, *baselines = (measure(program, directory, args.rounds) for program in programs)

    table = Table("TASK", "MS", *(("BASELINE-MS", "SPEEDUP") if args.baseline else ()))
    for name, seconds in ours.items():
        compared = [cell for old in baselines for cell in (f"{old[name] * 1000:.0f}", f"{old[name] / seconds:.1f}")]
        table.row(name, f"{seconds * 1000:.0f}", *compared)


if __name__ == "__main__":
    main()
