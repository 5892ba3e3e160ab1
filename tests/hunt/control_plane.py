"""A real control plane with kube-scheduler, kube-controller-manager and simulated kubelets."""

import contextlib
import http.client
import json
import os
import re
import select
import ssl
import subprocess
import sys
import tempfile
import time
from pathlib import Path

DEADLINE_SECONDS = 240
CONTROLLER_MANAGER_FLAGS = [
    "--leader-elect=false",
    "--secure-port=0",
    "--kube-api-qps=1000",
    "--kube-api-burst=1000",
    # Only a resync stops charging the pods of a dead node. The default period is longer than a case.
    "--resource-quota-sync-period=5s",
    # The simulated kubelets send no heartbeats.
    "--node-monitor-grace-period=24h",
    "--node-startup-grace-period=24h",
    # Each outage must be handled as if it were the only one.
    "--node-eviction-rate=1000",
    "--unhealthy-zone-threshold=1",
    "--node-monitor-period=1s",
]


def program(variable):
    return os.environ.get(variable) or sys.exit(f"error: set {variable}; docs/development/testing.md describes how to build the program")


def collection_path(item):
    version, namespace = item["apiVersion"], item["metadata"].get("namespace")
    kind = item["kind"].lower()
    plural = f"{kind}es" if kind.endswith("s") else f"{kind}s"
    scope = f"/namespaces/{namespace}" if namespace else ""
    return f"/{'api' if version == 'v1' else 'apis'}/{version}{scope}/{plural}"


class ControlPlane(contextlib.ExitStack):
    """Runs while its `with` block does."""

    def __init__(self, *apiserver_flags):
        super().__init__()
        self.apiserver_flags = " ".join(apiserver_flags)

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start()
            on_failure.pop_all()
        return self

    def start(self):
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.kubeconfig = self.directory / "kubeconfig"
        command = [program("SCHEDSCOPE_CONTROLPLANE"), "--dir", self.directory, "--scheduler", "--apiserver-flags", self.apiserver_flags]
        server = self.spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not select.select([server.stdout], [], [], DEADLINE_SECONDS)[0] or not server.stdout.readline():
            sys.exit("error: the control plane did not start")
        self.spawn([program("SCHEDSCOPE_CONTROLLER_MANAGER"), "--kubeconfig", self.kubeconfig, *CONTROLLER_MANAGER_FLAGS])
        self.spawn([program("SCHEDSCOPE_KUBELETS"), "--kubeconfig", self.kubeconfig, "--nodes=0"])
        port = int(re.search(r"https://127\.0\.0\.1:(\d+)", self.kubeconfig.read_text())[1])
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        self.connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=DEADLINE_SECONDS)
        accounts = "/api/v1/namespaces/default/serviceaccounts"
        self.wait_until("the controllers run", lambda: self.request("GET", accounts)["items"])

    def spawn(self, command, **streams):
        process = subprocess.Popen(command, **{"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL} | streams)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def kubectl(self, *arguments, **streams):
        cache = self.directory / "cache"
        return self.spawn([program("SCHEDSCOPE_KUBECTL"), "--kubeconfig", self.kubeconfig, "--cache-dir", cache, *arguments], **streams)

    def watch_pods(self):
        """Returns the current pods, and a function that returns all watch events since."""
        pods, path = self.request("GET", "/api/v1/pods"), self.directory / "pod-events"
        url = f"/api/v1/pods?watch=true&resourceVersion={pods['metadata']['resourceVersion']}"
        watch = self.kubectl("get", "--raw", url, stdout=self.enter_context(path.open("w")))

        def events():
            if watch.poll() is not None:
                sys.exit("error: the watch of the pods has ended")
            return [json.loads(line) for line in path.read_text().splitlines()]

        return pods["items"], events

    def request(self, method, path, body=None, may_be_gone=False):
        media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": "Bearer schedscope-test-admin", "Content-Type": media_type}
        self.connection.request(method, path, body and json.dumps(body), headers)
        response = self.connection.getresponse()
        document = json.load(response)
        if response.status >= 300 and not (may_be_gone and response.status == 404):
            sys.exit(f"error: {method} {path}: {document['message']}")
        return document

    def create(self, item):
        self.request("POST", collection_path(item), item)

    def get(self, item):
        return self.request("GET", f"{collection_path(item)}/{item['metadata']['name']}")

    def patch(self, item, patch, subresource="", may_be_gone=False):
        self.request("PATCH", f"{collection_path(item)}/{item['metadata']['name']}{subresource}", patch, may_be_gone)

    def wait_until(self, what, condition):
        deadline = time.monotonic() + DEADLINE_SECONDS
        while not condition():
            if time.monotonic() > deadline:
                sys.exit(f"error: timed out waiting until {what}")
            time.sleep(1)

    def wait_until_quiet(self, seconds):
        """Waits until no pod has been created, bound, started or deleted for that long."""
        last_state, changed_at = None, time.monotonic()

        def is_quiet():
            nonlocal last_state, changed_at
            pods = self.request("GET", "/api/v1/pods")["items"]
            state = {
                (pod["metadata"]["uid"], pod["spec"].get("nodeName"), pod["status"]["phase"], "deletionTimestamp" in pod["metadata"])
                for pod in pods
            }
            if state != last_state:
                last_state, changed_at = state, time.monotonic()
            return time.monotonic() - changed_at >= seconds

        self.wait_until("the pods no longer change", is_quiet)
