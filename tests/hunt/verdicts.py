#!/usr/bin/env python3
"""Compares the verdicts of `schedscope whatif` with what a real control plane then does.

Each seed is a case: a few nearly full nodes with random workloads, budgets, spread, priorities, quotas and
admission that changes pods, and a drain, an outage or a release.
The cases of a batch share the cluster, on disjoint nodes. The exit code is 1 if a
verdict or a workload's availability that is stated as certain is wrong, or more than a tenth of the verdicts are not
stated as certain. The length of a downtime is not compared, because the simulated kubelets stop pods at once.
With --mid-rollout, each change is a drain, and the dump is taken after the first step of a release. That is either held
there, or its new pods are still starting.
The programs come from the variables of the control plane tests.
"""

import argparse
import collections
import json
import os
import random
import subprocess
import sys
from pathlib import Path

from control_plane import ControlPlane
from hunt import ROOT, TIMEOUT_SECONDS, seed_range

ZONE, HOSTNAME = "topology.kubernetes.io/zone", "kubernetes.io/hostname"
UNREACHABLE = "node.kubernetes.io/unreachable"
GPU = "example.com/gpu"
NAMESPACE_SELECTOR = "scheduler.alpha.kubernetes.io/node-selector"
ADMISSION_PLUGINS = "--enable-admission-plugins=PodNodeSelector,ExtendedResourceToleration"
PRIORITIES = {"high": 100, "normal": 0, "low": -10}
# kubectl repeats a refused eviction after 5 s, and the scheduler's longest backoff is 10 s.
QUIET_SECONDS = 12

# The real verdict of a case, and whether the prediction was right, wrong or not certain.
Result = collections.namedtuple("Result", "change verdict outcome")
# A workload's ready pods before the change and at the end, and whether it was left without any at some time.
Availability = collections.namedtuple("Availability", "before after drops_to_zero")


class Case:
    """The objects and the change of one seed. They are in a namespace of their own, and on nodes of their own."""

    def __init__(self, seed, is_mid_rollout):
        self.name, self.random = f"case-{seed}", random.Random(seed)
        self.nodes = [self.node(index) for index in range(self.random.randint(3, 5))]
        names = self.random.sample(["api", "cache", "db", "queue", "search", "web"], self.random.randint(2, 4))
        self.workloads = [self.workload(name) for name in names]
        self.budgets = [self.budget(name) for name in names if self.random.random() < 0.4]
        self.spare_quota = self.random.choice([None, None, None, 0, 1])
        self.change = self.random.choice(["drain", "drain", "drain", "down", "release", "release"])
        n_targets = self.random.choice([1, 1, 2]) if self.change == "drain" else 1
        self.targets = [node["metadata"]["name"] for node in self.random.sample(self.nodes, n_targets)]
        self.released_cpu = self.random.choice([None, None, "500m", "1500m"])
        self.is_starting = is_mid_rollout and self.random.random() < 0.5
        if is_mid_rollout:
            self.change, self.released_cpu = "drain", None
        if self.change == "down":
            # The grace period must end before the cluster counts as quiet.
            for workload in self.workloads:
                workload["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 1

        self.annotations = self.reserve_pool() if self.random.random() < 0.3 else {}
        if self.random.random() < 0.3:
            self.add_gpus()
        # A rollout that cannot start is not one in progress.
        self.spare_replica_sets = None if is_mid_rollout else self.random.choice([None, None, None, 0, 1])
        self.spare_millicores = self.random.choice([None, None, None, None, 0, 1000])

    def reserve_pool(self):
        """Returns the annotations with which PodNodeSelector keeps the pods off some of the nodes."""
        for node in self.random.sample(self.nodes, self.random.randint(2, len(self.nodes) - 1)):
            node["metadata"]["labels"]["pool"] = "team"
        return {NAMESPACE_SELECTOR: "pool=team"}

    def add_gpus(self):
        """Taints nodes for a workload whose toleration comes from ExtendedResourceToleration."""
        for node in self.random.sample(self.nodes, 2):
            node["spec"] = {"taints": [{"key": GPU, "effect": "NoSchedule"}]}
            node["status"]["capacity"][GPU] = self.random.choice(["1", "2", "4"])
        container = self.random.choice(self.workloads[:2])["spec"]["template"]["spec"]["containers"][0]
        container["resources"]["limits"] = {GPU: "1"}

    def hard_limits(self):
        """Returns the limits of the quota, which leave a little or nothing beyond what the workloads use."""
        usage = [
            ("pods", self.spare_quota, "", sum(it["spec"]["replicas"] for it in self.workloads)),
            ("count/replicasets.apps", self.spare_replica_sets, "", sum(it["kind"] == "Deployment" for it in self.workloads)),
            ("requests.cpu", self.spare_millicores, "m", sum(it["spec"]["replicas"] * millicores(it) for it in self.workloads)),
        ]
        return {name: f"{used + spare}{unit}" for name, spare, unit, used in usage if spare is not None}

    def node(self, index):
        name = f"{self.name}-{index}"
        labels = {HOSTNAME: name, ZONE: f"zone-{self.random.randrange(3)}", "case": self.name}
        capacity = {"cpu": self.random.choice(["2", "4", "4"]), "memory": "16Gi", "pods": "110"}
        status = {"capacity": capacity, "conditions": [{"type": "Ready", "status": "True"}]}
        return {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}, "status": status}

    def workload(self, name):
        choice, selector = self.random.choice, {"matchLabels": {"app": name}}
        resources = {"requests": {"cpu": choice(["250m", "500m", "1", "1", "1500m", "2"])}}
        pod = {
            "containers": [{"name": "app", "image": "example.com/app:1", "resources": resources}],
            "nodeSelector": {"case": self.name},
            "priorityClassName": choice(["normal", "normal", "normal", "high", "low"]),
            "tolerations": [{"key": UNREACHABLE, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}],
        }
        placement = choice([None, None, "spread", "anti-affinity"])
        if placement == "spread":
            constraint = {"maxSkew": 1, "topologyKey": choice([ZONE, HOSTNAME]), "labelSelector": selector}
            policies = {"whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": choice(["Honor", "Ignore"])}
            pod["topologySpreadConstraints"] = [constraint | policies]
        elif placement == "anti-affinity":
            terms = [{"topologyKey": HOSTNAME, "labelSelector": selector}]
            pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
        template = {"metadata": {"labels": {"app": name}}, "spec": pod}
        spec = {"replicas": self.random.randint(1, 4), "selector": selector, "template": template}
        kind = choice(["Deployment", "Deployment", "Deployment", "StatefulSet"])
        if kind == "Deployment":
            limits = [{"maxSurge": 1, "maxUnavailable": 0}, {"maxSurge": 0, "maxUnavailable": 1}]
            spec["strategy"] = choice([{}, {"type": "Recreate"}, *({"rollingUpdate": limit} for limit in limits)])
        return self.namespaced("apps/v1", kind, name, spec)

    def budget(self, name):
        limit = self.random.choice([{"maxUnavailable": 1}, {"maxUnavailable": 1}, {"minAvailable": 1}, {"minAvailable": "50%"}])
        return self.namespaced("policy/v1", "PodDisruptionBudget", name, limit | {"selector": {"matchLabels": {"app": name}}})

    def namespaced(self, version, kind, name, spec):
        return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": self.name}, "spec": spec}

    def release(self):
        """Returns the first workload with a new image, and possibly another request."""
        workload = json.loads(json.dumps(self.workloads[0]))
        container = workload["spec"]["template"]["spec"]["containers"][0]
        container["image"] = "example.com/app:2"
        if self.released_cpu:
            container["resources"]["requests"]["cpu"] = self.released_cpu
        return workload


def thousandths(quantity):
    return int(quantity.removesuffix("m")) if quantity.endswith("m") else int(quantity) * 1000


def millicores(workload):
    return thousandths(workload["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"])


def exceeds_quota(cluster, case):
    """The quota controller can overwrite a fresh charge with an older sum, after which admission allows too much."""
    quotas = cluster.request("GET", f"/api/v1/namespaces/{case.name}/resourcequotas")["items"]
    statuses = [quota["status"] for quota in quotas]
    return any(thousandths(it["used"][name]) > thousandths(hard) for it in statuses for name, hard in it["hard"].items())


def ready_replicas(workload):
    return workload["status"].get("readyReplicas", 0)


def establish(cluster, cases):
    """Creates the cases, and scales their workloads down to what fits, which leaves the nodes nearly full."""
    for case in cases:
        cluster.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": case.name, "annotations": case.annotations}})
        for item in case.nodes + case.workloads + case.budgets:
            cluster.create(item)
    while True:
        cluster.wait_until_quiet(3)
        workloads = [workload for case in cases for workload in case.workloads]
        counts = [(workload, ready_replicas(cluster.get(workload))) for workload in workloads]
        short = [(workload, n_ready) for workload, n_ready in counts if n_ready < workload["spec"]["replicas"]]
        if not short:
            break
        for workload, n_ready in short:
            workload["spec"]["replicas"] = n_ready
            cluster.patch(workload, {"spec": {"replicas": n_ready}})
    for case in cases:
        if hard := case.hard_limits():
            cluster.create(case.namespaced("v1", "ResourceQuota", "team", {"hard": hard}))
    cluster.wait_until_quiet(2)


def partition(ordinal):
    return {"updateStrategy": {"rollingUpdate": {"partition": ordinal}}}


def set_ready(cluster, pod, is_ready):
    """The simulated kubelets leave the status of a running pod alone."""
    for condition in pod["status"]["conditions"]:
        if condition["type"] in ("Ready", "ContainersReady"):
            condition["status"] = str(is_ready)
    pod["status"]["containerStatuses"][0]["ready"] = is_ready
    patch = {"status": pod["status"]}
    cluster.patch(pod | {"apiVersion": "v1", "kind": "Pod"}, patch, subresource="/status", may_be_gone=True)


def begin_rollouts(cluster, cases):
    """Takes the first step of each case's release. Returns the new pods that are left starting."""
    for case in cases:
        workload = case.workloads[0]
        last = max(workload["spec"]["replicas"] - 1, 0)
        brake = {"minReadySeconds": 500} if workload["kind"] == "Deployment" else partition(last)
        cluster.patch(workload, {"spec": case.release()["spec"] | brake})
    cluster.wait_until_quiet(3)

    namespaces = {case.name for case in cases if case.is_starting}
    pods = cluster.request("GET", "/api/v1/pods?fieldSelector=status.phase=Running")["items"]
    starting = [it for it in pods if it["metadata"]["namespace"] in namespaces and it["spec"]["containers"][0]["image"].endswith(":2")]
    for pod in starting:
        set_ready(cluster, pod, False)
    cluster.wait_until_quiet(1)

    for case in cases:
        if case.workloads[0]["kind"] == "Deployment":
            cluster.patch(case.workloads[0], {"spec": {"minReadySeconds": 0, "paused": not case.is_starting}})
        elif case.is_starting:
            cluster.patch(case.workloads[0], {"spec": partition(0)})
    cluster.wait_until_quiet(3)
    return starting


def predict(options, case, dump):
    """Returns schedscope's report for the change of a case, and the command that prints it."""
    change = [case.change, *case.targets]
    if case.change == "release":
        manifest = dump.with_name(f"{case.name}-release.json")
        manifest.write_text(json.dumps(case.release()))
        change = ["add", manifest]
    command = [options.schedscope, "whatif", *change, "-f", dump]
    result = subprocess.run([*command, "-o", "json"], capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    if not result.stdout:
        sys.exit(f"error: {case.name}: whatif exited with code {result.returncode}: {result.stderr}")
    return json.loads(result.stdout), " ".join(map(str, command))


def start_change(cluster, case):
    """Makes the change of a case in the cluster. Returns the process of kubectl if it is a drain."""
    if case.change == "drain":
        return cluster.kubectl("drain", *case.targets)
    if case.change == "down":
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": case.targets[0]}}
        conditions = [{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}]
        cluster.patch(node, {"status": {"conditions": conditions}}, subresource="/status")
    else:
        cluster.patch(case.workloads[0], {"spec": case.release()["spec"]})
    return None


def are_cordoned(cluster, cases):
    cordoned = cluster.request("GET", "/api/v1/nodes?fieldSelector=spec.unschedulable=true")["items"]
    return len(cordoned) == sum(len(case.targets) for case in cases)


def preemptions(cluster):
    events = cluster.request("GET", "/api/v1/events?fieldSelector=reason=Preempted")["items"]
    return {(event["metadata"]["namespace"], event["involvedObject"]["uid"]) for event in events}


def retry_refused_creations(cluster):
    """Ends the backoff of the controllers whose pods a quota refused, which can last minutes. Returns whether that helps."""

    def pods():
        return {pod["metadata"]["uid"] for pod in cluster.request("GET", "/api/v1/pods")["items"]}

    before = pods()
    for kind in ("ReplicaSet", "StatefulSet"):
        for item in cluster.request("GET", f"/apis/apps/v1/{kind.lower()}s")["items"]:
            if item["status"]["replicas"] < item["spec"]["replicas"]:
                touch = {"metadata": {"annotations": {"example.com/retried": item["metadata"]["resourceVersion"]}}}
                cluster.patch(item | {"apiVersion": "apps/v1", "kind": kind}, touch)
    cluster.wait_until_quiet(2)
    return pods() != before


def real_availability(case, name, pods, events):
    """Follows the ready pods of a workload from the list before the change through the watch events since."""

    def is_own(pod):
        return pod["metadata"]["namespace"] == case.name and pod["metadata"]["labels"]["app"] == name

    def is_ready(pod):
        conditions = {(it["type"], it["status"]) for it in pod["status"].get("conditions", [])}
        return ("Ready", "True") in conditions and "deletionTimestamp" not in pod["metadata"]

    def is_on_dead_node(pod):
        return case.change == "down" and pod["spec"].get("nodeName") in case.targets

    before = [pod for pod in pods if is_own(pod) and is_ready(pod)]
    ready = {pod["metadata"]["uid"] for pod in before if not is_on_dead_node(pod)}
    lowest = len(ready)
    for event in events:
        if is_own(pod := event["object"]):
            serves = event["type"] != "DELETED" and is_ready(pod) and not is_on_dead_node(pod)
            (ready.add if serves else ready.discard)(pod["metadata"]["uid"])
            lowest = min(lowest, len(ready))
    return Availability(len(before), len(ready), bool(before) and lowest == 0)


def judge_workload(report, name, real, expected):
    """Returns whether the report is right about a workload. One that it does not list is stated to be unaffected."""
    for row in report["workloads"]:
        if row["workload"].split("/")[1] == name:
            stated = Availability(row["before"], row["after"], row["before"] > 0 and row["lowest"] == 0)
            return "not certain" if not row["certain"] else "right" if stated == real else "wrong"
    if real == Availability(real.before, expected, False):
        return "right"
    # A rollout that was under way may have stalled without the change too.
    return "wrong" if report["certain"] and expected == real.before else "not certain"


def stated_verdict(report):
    """Returns the verdict of a report as `real_verdict` words it, which does not know the length of a downtime."""
    if report["verdict"] != "downtime":
        return report["verdict"]
    return "degraded" if any(row["after"] < row["before"] for row in report["workloads"]) else "brief-downtime"


def real_verdict(cluster, case, drain, is_preempted, workloads, expected):
    """Returns the verdict that describes the cluster after the change of a case."""
    if drain and drain.poll() is None:
        return "blocked"
    if drain and drain.returncode != 0:
        sys.exit(f"error: {case.name}: kubectl drain exited with code {drain.returncode}")
    if is_preempted or any(n > 0 and it.after == 0 for it, n in zip(workloads, expected)):
        return "unsafe"
    if case.change == "release":
        released = cluster.get(case.workloads[0])
        counts = {released["status"].get(field, 0) for field in ("replicas", "updatedReplicas", "readyReplicas")}
        # A Deployment that cannot create its ReplicaSet keeps its old counts. kubectl rollout status waits for it too.
        is_observed = released["status"]["observedGeneration"] == released["metadata"]["generation"]
        if not is_observed or counts != {released["spec"]["replicas"]}:
            return "stalls"
    if any(it.after < n for it, n in zip(workloads, expected)):
        return "degraded"
    if any(it.drops_to_zero for it in workloads):
        return "brief-downtime"
    return "rolls-out" if case.change == "release" else "safe"


def run_batch(options, cases, workload_outcomes):
    results = []
    dump = options.directory / f"{cases[0].name}-dump.json"
    with ControlPlane(ADMISSION_PLUGINS) as cluster:
        for name, value in PRIORITIES.items():
            cluster.create({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": value})
        establish(cluster, cases)
        starting = begin_rollouts(cluster, cases) if options.mid_rollout else []
        command = [options.schedscope, "dump", "--kubeconfig", cluster.kubeconfig, "--force", "-o", dump]
        subprocess.run(command, stderr=subprocess.DEVNULL, check=True, timeout=TIMEOUT_SECONDS)
        earlier = preemptions(cluster)
        predictions = [predict(options, case, dump) for case in cases]
        pods, watched = cluster.watch_pods()
        drains = [start_change(cluster, case) for case in cases]
        if starting:
            cluster.wait_until("kubectl has cordoned the nodes", lambda: are_cordoned(cluster, cases))
            cluster.wait_until_quiet(2)
        for pod in starting:
            set_ready(cluster, pod, True)
        cluster.wait_until_quiet(QUIET_SECONDS)
        while retry_refused_creations(cluster):
            cluster.wait_until_quiet(QUIET_SECONDS)
        preempted = {namespace for namespace, _ in preemptions(cluster) - earlier}
        events = watched()
        for case, (report, command), drain in zip(cases, predictions, drains):
            if exceeds_quota(cluster, case):
                print(f"{case.name}: not compared: the cluster has exceeded its quota", flush=True)
                results.append(Result(case.change, "over its quota", "not certain"))
                continue
            names = [workload["metadata"]["name"] for workload in case.workloads]
            workloads = {name: real_availability(case, name, pods, events) for name in names}
            # The ready pods that each workload would end with if nothing changed.
            expected = {name: real.before for name, real in workloads.items()}
            if any(pod["metadata"]["namespace"] == case.name for pod in starting):
                expected[names[0]] = case.workloads[0]["spec"]["replicas"]
            for name, real in workloads.items():
                workload_outcomes[outcome := judge_workload(report, name, real, expected[name])] += 1
                if outcome == "wrong":
                    print(f"{case.name}: wrong: {name} has {real}\n    {command}", flush=True)
            real = real_verdict(cluster, case, drain, case.name in preempted, workloads.values(), expected.values())
            outcome = "not certain" if not report["certain"] else "right" if stated_verdict(report) == real else "wrong"
            # No verdict that waits for a starting pod is certain, but here each of them does become ready.
            if report["limits"] and stated_verdict(report) == real:
                outcome = "right if pods start"
            results.append(Result(case.change, real, outcome))
            if not outcome.startswith("right"):
                print(f"{case.name}: {outcome}: the cluster is {real}\n    {report['summary']}\n    {command}", flush=True)
    return results


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--seeds", type=seed_range, default="0-19", metavar="FIRST-LAST", help="default: %(default)s")
    add("--batch", type=int, default=20, help="cases that share a cluster (default: %(default)s)")
    add("--mid-rollout", action="store_true", help="take the dumps in the middle of a rollout")
    add("--directory", type=Path, default=ROOT / "target/hunt/verdicts", help="where the dumps are stored")
    add("--schedscope", default=os.environ.get("SCHEDSCOPE_BINARY", ROOT / "target/debug/schedscope"),
        help="the build to test (default: SCHEDSCOPE_BINARY or the development build)")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    results, workloads = [], collections.Counter()
    for start in range(0, len(options.seeds), options.batch):
        results += run_batch(options, [Case(seed, options.mid_rollout) for seed in options.seeds[start : start + options.batch]], workloads)
    for (change, verdict), count in sorted(collections.Counter((it.change, it.verdict) for it in results).items()):
        print(f"{change} {verdict}: {count}")
    counts = collections.Counter(result.outcome for result in results)
    for subject, it in (("verdicts", counts), ("workloads", workloads)):
        print(f"{subject}: {it['right']} right, {it['wrong']} wrong, {it['not certain']} not stated as certain")
    if options.mid_rollout:
        print(f"verdicts that depend on a starting pod or an untried revision, and are right: {counts['right if pods start']}")
    return 1 if counts["wrong"] or workloads["wrong"] or counts["not certain"] * 10 > len(results) else 0


if __name__ == "__main__":
    sys.exit(main())
