#!/usr/bin/env python3
"""Checks that `live` and `serve` keep --history-memory, against a real control plane under churn.

    tests/measure/history_soak.py target/dist/schedscope PEER [--minutes 30] [--memory 256]
    tests/measure/history_soak.py target/dist/schedscope PEER --observe [--minutes 4] [--memory 16] [--disk 1]

PEER is a directory with `controlplane` and `kubelets` (see tests/peer). Pods are created and deleted all the
time, and one in ten fits nowhere. Each program runs twice on the same cluster: with the budget, and with
--history-memory=0. The difference in resident memory is what the history really holds. The live console runs in a
terminal and steps back regularly, and the history of `serve` is saved regularly.

Exits with code 1 if a difference ever exceeds the budget, or if a process without a history still grows at the end.

With --observe, one `serve --observe` keeps a day of history within small budgets, and its metrics are scraped. Exits with
code 1 if its memory still grows at the end, if the directory exceeds its limit, if the history has a gap, or if memory
and disk were not both replaced at least three times. For that, a slow machine gets up to three times --minutes.
"""

import argparse
import contextlib
import fcntl
import http.client
import itertools
import json
import os
import pathlib
import pty
import re
import socket as sockets
import ssl
import struct
import subprocess
import sys
import tempfile
import termios
import threading
import time

SCHEDULERS = ["default-scheduler", "with-history", "without-history"]
SAMPLE_SECONDS = 2


def pod(i, schedulers):
    app = f"app-{i % 20}"
    resources = {"requests": {"cpu": "64" if i % 10 == 0 else "100m", "memory": "128Mi"}, "limits": {"memory": "256Mi"}}
    spread = {"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {"matchLabels": {"app": app}}}
    return {
        "metadata": {"name": f"{app}-{i}", "labels": {"app": app, "pod-template-hash": "5d8f7c9b4"}, "annotations": {"checksum/config": f"{i:064}"}},
        "spec": {"schedulerName": schedulers[i % len(schedulers)], "terminationGracePeriodSeconds": 0, "topologySpreadConstraints": [spread],
                 "containers": [{"name": name, "image": f"example.com/{name}:v1", "resources": resources} for name in ("app", "sidecar")]},
    }


def address_and_token(kubeconfig):
    text = open(kubeconfig, encoding="utf-8").read()
    return re.search(r"https://([\d.:]+)", text).group(1), re.search(r"token\"?: *\"?([\w-]+)", text).group(1)


def churn(kubeconfig, options, created, stop):
    address, token = address_and_token(kubeconfig)
    connection = http.client.HTTPSConnection(address, context=ssl._create_unverified_context())

    def send(method, path, body=None):
        connection.request(method, "/api/v1/namespaces/default/pods" + path, body, {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
        response = connection.getresponse()
        answer = response.read()
        assert response.status < 300, answer

    schedulers = SCHEDULERS[:1] if options.observe else SCHEDULERS
    start = time.time()
    for i in itertools.count():
        if stop.wait(max(0, start + i / options.rate - time.time())):
            return
        send("POST", "", json.dumps(pod(i, schedulers)))
        if i >= options.pods:
            send("DELETE", "/" + pod(i - options.pods, schedulers)["metadata"]["name"])
        created[0] = i + 1


def resident(process):
    """Returns the resident memory in MiB, without the pages of the program file."""
    assert process.poll() is None, f"{process.args} has ended"
    return int(re.search(r"RssAnon:\s+(\d+)", open(f"/proc/{process.pid}/status", encoding="utf-8").read()).group(1)) / 1024


def console(arguments, env):
    leader, follower = pty.openpty()
    fcntl.ioctl(follower, termios.TIOCSWINSZ, struct.pack("HHHH", 36, 120, 0, 0))

    def drain():
        with contextlib.suppress(OSError):
            while os.read(leader, 1 << 16):
                pass

    threading.Thread(target=drain, daemon=True).start()
    return subprocess.Popen(arguments, stdin=follower, stdout=follower, stderr=follower, start_new_session=True, env=env), leader


def scrape(port, token):
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=ssl._create_unverified_context())
    connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {token}"})
    lines = connection.getresponse().read().decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line.startswith("schedscope_"))}


def segments(directory):
    """Returns the size in MiB of each segment in a history directory, by its number."""
    sizes = {}
    for path in pathlib.Path(directory).glob("segment-*"):
        with contextlib.suppress(FileNotFoundError):
            sizes[int(path.name.split("-")[2])] = path.stat().st_size / 2**20
    return sizes


def soak_observer(options, directory, start):
    kubeconfig, history = f"{directory}/kubeconfig", f"{directory}/history"
    with sockets.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    observer = start(options.program, "serve", "--observe", "--bind-address=127.0.0.1", f"--secure-port={port}",
                     *(f"--{flag}={kubeconfig}" for flag in ("kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig")),
                     "--history-duration=24h", f"--history-memory={options.memory}Mi", f"--history-dir={history}", f"--history-disk={options.disk}Mi")
    created, stop = [0], threading.Event()
    churning = threading.Thread(target=churn, args=(kubeconfig, options, created, stop), daemon=True)
    churning.start()
    memory, disk, written, began = [], [], {}, time.time()
    print("SECONDS   PODS  RESIDENT  DISK (MiB)  IN MEMORY (s)  DECISIONS")
    memory_wraps = disk_wraps = 0
    while time.time() - began < options.minutes * 60 * (1 if min(memory_wraps, disk_wraps) >= 3 else 3):
        time.sleep(SAMPLE_SECONDS * 2)
        assert churning.is_alive()
        metrics, sizes = scrape(port, address_and_token(kubeconfig)[1]), segments(history)
        written.update(sizes)
        memory.append(resident(observer))
        disk.append(sum(sizes.values()))
        in_memory = metrics["schedscope_history_age_seconds"]
        memory_wraps, disk_wraps = (time.time() - began) / in_memory - 1, sum(written.values()) / max(disk) - 1
        if len(memory) % 5 == 0:
            decisions = sum(value for name, value in metrics.items() if name.startswith("schedscope_decisions_total"))
            print("%7d %6d %9d %11.2f %14d %10d" % (time.time() - began, created[0], memory[-1], disk[-1], in_memory, decisions), flush=True)
    stop.set()
    churning.join()
    third = len(memory) // 3
    middle, last = max(memory[third:2 * third]), max(memory[2 * third:])
    gaps = metrics['schedscope_history_gaps_total{output="disk"}']
    print(f"memory: {middle:.0f} MiB in the second third and {last:.0f} MiB in the last, replaced {memory_wraps:.1f} times")
    print(f"disk: at most {max(disk):.2f} of {options.disk / 2} MiB, replaced {disk_wraps:.1f} times, {gaps:.0f} gaps")
    # A process uses half of the limit, and can exceed that by one segment.
    is_bounded = last <= middle * 1.1 + 2 and max(disk) <= options.disk / 2 + max(written.values())
    return 0 if is_bounded and gaps == 0 and min(memory_wraps, disk_wraps) >= 3 else 1


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program")
    parser.add_argument("peer")
    parser.add_argument("--minutes", type=float)
    parser.add_argument("--memory", type=int, metavar="MiB")
    parser.add_argument("--observe", action="store_true")
    parser.add_argument("--disk", type=int, default=1, metavar="MiB")
    parser.add_argument("--nodes", type=int, default=30)
    parser.add_argument("--pods", type=int, default=300)
    parser.add_argument("--rate", type=float, default=30, help="pods that are replaced per second")
    options = parser.parse_args()
    options.minutes = options.minutes or (4 if options.observe else 30)
    options.memory = options.memory or (16 if options.observe else 256)
    children = []

    def start(*arguments, **more):
        children.append(subprocess.Popen(arguments, **{"stderr": subprocess.DEVNULL, **more}))
        return children[-1]

    with tempfile.TemporaryDirectory() as directory:
        try:
            plane = start(f"{options.peer}/controlplane", "--dir", directory, "--scheduler", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            plane.stdout.readline()
            kubeconfig, socket = f"{directory}/kubeconfig", f"{directory}/console.sock"
            start(f"{options.peer}/kubelets", "--kubeconfig", kubeconfig, "--nodes", str(options.nodes))
            if options.observe:
                return soak_observer(options, directory, start)
            env = {**os.environ, "TERM": "xterm-256color", "XDG_STATE_HOME": directory, "XDG_CONFIG_HOME": directory}
            live, serve, terminals = [], [], []
            for name, memory in (("with-history", f"{options.memory}Mi"), ("without-history", "0")):
                flags = ["--kubeconfig", kubeconfig, "--history-memory", memory]
                process, terminal = console([options.program, "live", *flags], env)
                children.append(process)
                live.append(process)
                terminals.append(terminal)
                with open(f"{directory}/{name}.json", "w", encoding="utf-8") as file:
                    json.dump({"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", "profiles": [{"schedulerName": name}]}, file)
                flags += ["--config", file.name, "--leader-elect=false", "--secure-port=0"]
                serve.append(start(options.program, "serve", *flags, *([f"--console-socket={socket}"] if memory != "0" else []), env=env))
            created, stop = [0], threading.Event()
            churning = threading.Thread(target=churn, args=(kubeconfig, options, created, stop), daemon=True)
            churning.start()
            samples, began = [], time.time()
            print("SECONDS  PODS  LIVE  WITHOUT  SERVE  WITHOUT (MiB resident)")
            while time.time() - began < options.minutes * 60:
                time.sleep(SAMPLE_SECONDS)
                assert churning.is_alive()
                samples.append([resident(process) for process in live + serve])
                step = len(samples) % 30
                if step in (10, 12, 14, 20):
                    os.write(terminals[0], {10: b":back cycle\r", 12: b":goto 50%\r", 14: b":back cycle\r", 20: b":goto end\r"}[step])
                if step == 0:
                    subprocess.run([options.program, "recording", "save", "--socket", socket, "-o", "-"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)
                    print("%7d %5d %5d %8d %6d %8d" % (time.time() - began, created[0], *samples[-1]), flush=True)
            stop.set()
            churning.join()
        finally:
            for child in reversed(children):
                child.kill()
                child.wait()
    is_kept = True
    for name, column in (("live", 0), ("serve", 2)):
        held = max(sample[column] - sample[column + 1] for sample in samples)
        third = len(samples) // 3
        middle, last = (max(sample[column + 1] for sample in part) for part in (samples[third:2 * third], samples[2 * third:]))
        peak = max(sample[column] for sample in samples)
        print(f"{name}: peak {peak:.0f} MiB; the history held at most {held:.0f} of {options.memory} MiB; without it {middle:.0f} MiB in the second third and {last:.0f} MiB in the last")
        # Bounded logs and caches take the first minutes to fill.
        is_kept &= held <= options.memory and (options.minutes < 20 or last <= middle * 1.1 + 2)
    return 0 if is_kept else 1


if __name__ == "__main__":
    sys.exit(main())
