#!/usr/bin/env python3
"""Measures what the flight recorder costs `serve` on a large cluster: CPU time, and pauses of scheduling.

    tests/measure/history_cost.py target/dist/schedscope WORKLOAD [--rounds 3]

WORKLOAD is a directory with cluster.json and pending.json. A fake API server serves the cluster, and creates the
pending pods one at a time. It reports each bound pod as Running, and deletes it 500 pods later. Each round runs `serve`
without a history, with the default one, and with one on disk that takes a snapshot every few seconds.

CPU time is that of the whole process. A pause shows as the time from the creation of a pod until its binding.
Exits with code 1 if the default history costs 5 % more CPU time, or if snapshots add 50 ms to the longest such time.
"""

import argparse
import collections
import gc
import json
import os
import queue
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlparse

VERSION = {"major": "1", "minor": "36", "gitVersion": "v1.36.3", **dict.fromkeys(["gitCommit", "gitTreeState", "buildDate", "goVersion", "compiler", "platform"], "")}


def event(kind, item):
    return json.dumps({"type": kind, "object": item}).encode() + b"\n"


class Api(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def log_message(self, *_):
        pass

    def setup(self):
        super().setup()
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def answer(self, code, value):
        body = json.dumps(value).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def chunk(self, data):
        self.wfile.write(b"%x\r\n" % len(data) + data + b"\r\n")
        self.wfile.flush()

    def do_GET(self):
        url = urlparse(self.path)
        resource = url.path.rsplit("/", 1)[1]
        if resource == "version":
            return self.answer(200, VERSION)
        if "/leases/" in url.path:
            return self.answer(404, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404})
        if "watch" not in parse_qs(url.query):
            return self.answer(200, {"metadata": {"resourceVersion": "1"}, "items": []})
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        end = {"apiVersion": "v1", "kind": "Bookmark", "metadata": {"resourceVersion": "1", "annotations": {"k8s.io/initial-events-end": "true"}}}
        if "sendInitialEvents" in url.query:
            self.chunk(self.server.lists.get(resource, b"") + event("BOOKMARK", end))
        while data := (self.server.pod_events if resource == "pods" else queue.SimpleQueue()).get():
            self.chunk(data)

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        found = re.search(r"/pods/([^/]+)/(binding|status)", self.path)
        if found:
            self.server.decisions.put((found.group(1), body.get("target", {}).get("name"), time.perf_counter()))
        self.answer(201, body)

    do_PATCH = do_POST


def cpu_seconds(process):
    # The CPU clock of another process, as in clock_getcpuclockid(3).
    return time.clock_gettime(~process.pid << 3 | 2)


def schedule(server, pods):
    """Creates the pods one at a time, and returns the time until each was bound or rejected."""
    versions, running, waits = iter(range(2, 1 << 30)), collections.deque(), []

    def send(kind, pod):
        pod["metadata"]["resourceVersion"] = str(next(versions))
        server.pod_events.put(event(kind, pod))

    for number, text in enumerate(pods):
        pod = json.loads(text)
        pod["metadata"].update(name=f"{pod['metadata']['name']}-{number}", uid=f"pending-{number}")
        pod["spec"]["schedulerName"] = "default-scheduler"
        start, name = time.perf_counter(), None
        send("ADDED", pod)
        while name != pod["metadata"]["name"]:
            name, node, end = server.decisions.get(timeout=120)
        waits.append(end - start)
        if not node:
            send("DELETED", pod)
            continue
        pod["spec"]["nodeName"] = node
        send("MODIFIED", pod)
        pod["status"] = {"phase": "Running"}
        send("MODIFIED", pod)
        running.append(pod)
        if len(running) > 500:
            send("DELETED", running.popleft())
    return waits


def run(options, lists, pods, flags):
    server = ThreadingHTTPServer(("127.0.0.1", 0), Api)
    server.daemon_threads, server.handle_error = True, lambda *_: None
    server.lists, server.pod_events, server.decisions = lists, queue.SimpleQueue(), queue.SimpleQueue()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as directory:
        arguments = ["serve", f"--master=http://127.0.0.1:{server.server_port}", "--leader-elect=false", "--secure-port=0", "--kube-api-qps=100000", "--kube-api-burst=100000"]
        env = {**os.environ, "HOME": directory, "KUBECONFIG": f"{directory}/none", "XDG_STATE_HOME": directory}
        process = subprocess.Popen([options.program, *arguments, *flags], cwd=directory, env=env, stderr=subprocess.DEVNULL)
        try:
            # The first pod is bound once the cluster is loaded.
            load = schedule(server, pods[:1]) and cpu_seconds(process)
            waits = schedule(server, pods[1:])
            work = cpu_seconds(process) - load
            peak = int(re.search(r"VmHWM:\s+(\d+)", open(f"/proc/{process.pid}/status", encoding="utf-8").read()).group(1)) >> 10
        finally:
            process.kill()
            process.wait()
            server.pod_events.put(None)
            server.shutdown()
    return load, work, statistics.median(waits) * 1000, max(waits) * 1000, peak


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("workload")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--repeat", type=int, default=3, help="how often each pending pod is created in a run")
    options = parser.parse_args()
    lists = collections.defaultdict(list)
    for number, item in enumerate(json.load(open(f"{options.workload}/cluster.json", encoding="utf-8"))["items"]):
        item["metadata"].setdefault("uid", f"uid-{number}")
        item["metadata"]["resourceVersion"] = "1"
        lists[item["kind"].lower() + "s"].append(event("ADDED", item))
    lists = {resource: b"".join(events) for resource, events in lists.items()}
    pods = [json.dumps(item) for item in json.load(open(f"{options.workload}/pending.json", encoding="utf-8"))["items"]] * options.repeat
    gc.disable()
    variants = {"none": ["--history-memory=0"], "default": [], "snapshots": ["--history-dir=ring", "--history-duration=24s"]}
    results = collections.defaultdict(list)
    print("HISTORY    LOAD CPU  SCHEDULING CPU  MEDIAN WAIT  LONGEST WAIT  PEAK MEMORY")
    for _ in range(options.rounds):
        for name, flags in variants.items():
            results[name].append(run(options, lists, pods, flags))
            print("%-9s %7.2f s %13.2f s %9.1f ms %10.1f ms %8d MiB" % (name, *results[name][-1]), flush=True)
    none, default, snapshots = ([statistics.median(column) for column in zip(*results[name])] for name in variants)
    load, work = (100 * (default[i] / none[i] - 1) for i in (0, 1))
    print(f"medians of {options.rounds} rounds with {len(pods)} pods: the default history costs {load:+.1f} % CPU time for loading and {work:+.1f} % for scheduling")
    print(f"longest wait: {none[3]:.1f} ms without a history, {default[3]:.1f} ms with the default, {snapshots[3]:.1f} ms with a snapshot to disk every 3 s")
    return 0 if max(load, work) < 5 and snapshots[3] - none[3] < 50 else 1


if __name__ == "__main__":
    sys.exit(main())
