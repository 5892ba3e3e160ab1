"""Generates scripts: a cluster, and a random sequence of changes, failures and waits."""

import copy

import profiles
from case import RUN
from clusters import Cluster
from features import RESIZE_PREEMPTION
from objects import HOSTNAME, NODE_LABELS, POD_LABELS, Random, key_of
from situations import Situation

TEST_PREFIX = "test.schedscope.dev/"
TEST_PLUGINS = ["TestReserveA", "TestReserveB", "TestPermitA", "TestPermitB", "TestPreBind", "TestPostBind"]
REJECTIONS = ["unschedulable", "unresolvable", "pending", "error"]
# The share of pods with each annotation of the test plugins, and its values.
TEST_ANNOTATIONS = {
    "reserve-a": (0.1, REJECTIONS),
    "reserve-b": (0.05, REJECTIONS),
    "permit-a": (0.35, ["wait=2s", "wait=2s", "wait=10s", "wait=1m", "wait=0s", "unschedulable", "error"]),
    # The oracle delays the timeout of a second waiting plugin by a nanosecond. That changes the output only if a cycle
    # runs in the same microsecond, and no cycle runs at these times.
    "permit-b": (0.15, ["wait=2050ms", "wait=10050ms", "pending"]),
    "preflight": (0.04, ["skip", "error"]),
    "prebind": (0.3, ["slow=2s", "slow=5s", "slow-error=2s", "stubborn=3s", "unschedulable", "error"]),
}
# The names of kinds in the `delete` command.
DELETABLE = {
    "CSIDriver": "csidriver",
    "CSINode": "csinode",
    "CSIStorageCapacity": "capacity",
    "DeviceClass": "deviceclass",
    "PersistentVolume": "pv",
    "PersistentVolumeClaim": "pvc",
    "PodDisruptionBudget": "pdb",
    "ResourceClaim": "claim",
    "ResourceSlice": "slice",
    "Service": "service",
    "StorageClass": "storageclass",
    "VolumeAttachment": "attachment",
}


class Script:
    """Builds a script. It tracks the objects that it applied, but not what the scheduler does with them."""

    def __init__(self, release, random):
        self.random = random
        self.cluster = cluster = Cluster(release, random, random.randint(1, 4))
        if cluster.devices:
            # The claims for extended resources use generateName, which the oracle's in-memory API lacks.
            cluster.devices.has_extended_resource = False
        self.has_test_plugins = random.chance(0.35)
        self.steps = []
        self.deleted_uids = set()
        self.configure()
        self.unassigned = [pod for _ in range(random.randint(2, 4)) for pod in self.new_pods()]
        if RESIZE_PREEMPTION in cluster.features:
            self.separate_deferred_resizes()
        self.case = cluster.case(RUN, self.unassigned)
        self.case.script = self.steps

    def configure(self):
        cluster, random = self.cluster, self.random
        config = cluster.config or profiles.default_configuration()
        if random.chance(0.2):
            config |= {"podInitialBackoffSeconds": random.randint(1, 3), "podMaxBackoffSeconds": random.pick(4, 30)}
        for profile in config["profiles"]:
            if self.has_test_plugins:
                multi_point = profile.setdefault("plugins", {}).setdefault("multiPoint", {})
                multi_point["enabled"] = [{"name": name} for name in TEST_PLUGINS]
            # Default topology spread constraints prevent batching.
            if "pluginConfig" not in profile and random.chance(0.35):
                profile["pluginConfig"] = [{"name": "PodTopologySpread", "args": {"defaultingType": "List"}}]
        cluster.config = config

    def separate_deferred_resizes(self):
        """Gives different priorities to the assigned pods that the initial list adds to the queue, all at one instant."""
        taken = set()
        for pod in self.of_kind("Pod"):
            if any(condition.get("reason") == "Deferred" for condition in pod["status"].get("conditions", [])):
                while pod["spec"].setdefault("priority", 0) in taken:
                    pod["spec"]["priority"] -= 1
                taken.add(pod["spec"]["priority"])

    def new_pods(self):
        """Returns a pending pod, or several replicas of one."""
        random = self.random
        pod = self.cluster.pods.pending()
        if random.chance(0.1):
            pod["spec"]["schedulingGates"] = [{"name": f"example.com/{name}"} for name in random.some("ab", 1, 2)]
            pod["status"].pop("nominatedNodeName", None)
        if self.has_test_plugins:
            pod["metadata"]["annotations"] = {
                TEST_PREFIX + name: ",".join([*random.some(values, 1, 2), "success"])
                for name, (share, values) in TEST_ANNOTATIONS.items()
                if random.chance(share)
            }
        n_replicas = 0 if "uid" in pod["metadata"] else random.pick(0, 0, 0, 1, 2, 3)
        return [pod] + [self.cluster.pods.replica(pod) for _ in range(n_replicas)]

    def command(self, text):
        self.steps.append({"command": text})

    def moment(self):
        """Returns the prefix that makes a change happen during a scheduling cycle, or none."""
        return self.random.pick("during prefilter ", "during postfilter ") if self.random.chance(0.15) else ""

    def apply(self, objects):
        # Applying a deleted pod would create it again, and an API server never reuses a UID.
        objects = [item for item in objects if item["metadata"].get("uid") not in self.deleted_uids]
        if objects:
            self.steps.append({"command": f"{self.moment()}apply", "objects": copy.deepcopy(objects)})

    def added_by(self, change):
        """Calls `change`. Returns the objects that it added to the cluster, followed by those that it returned."""
        count = len(self.cluster.objects)
        returned = change() or []
        return self.cluster.objects[count:] + returned

    def of_kind(self, *kinds):
        return [item for item in self.cluster.objects if item["kind"] in kinds]

    def any_pod(self):
        return self.random.choice(self.unassigned + self.of_kind("Pod"))

    def recent_pod(self):
        return self.random.choice(self.unassigned[-8:])

    def schedule(self):
        self.command(self.random.pick("cycle", "cycle", "drain"))

    def pass_time(self):
        random = self.random
        if random.chance(0.07):
            self.command(f"advance {random.pick('4m50s', '5m31s')}")
        else:
            self.command(f"{random.pick('wait', 'wait', 'advance')} {random.pick('300ms', '1s', '2s', '3s', '11s')}")

    def create_pods(self):
        objects = self.added_by(self.new_pods)
        self.unassigned += [item for item in objects if item["kind"] == "Pod"]
        self.apply(objects)

    def create_assigned_pod(self):
        node = self.random.choice(self.cluster.node_names)
        self.apply(self.added_by(lambda: self.cluster.objects.append(self.cluster.pods.assigned(node))))

    def update_pod(self):
        random, pod = self.random, self.any_pod()
        pod["status"].pop("nominatedNodeName", None)
        change = random.pick("labels", "labels", "tolerations", "requests", "go", "annotation")
        if change == "labels":
            pod["metadata"]["labels"] = random.labels(POD_LABELS, 0.8)
        elif change == "tolerations":
            pod["spec"].setdefault("tolerations", []).append(self.cluster.pods.toleration())
        elif change == "requests":
            pod["spec"]["containers"][0]["resources"]["requests"] = self.cluster.pods.requests(is_small=True)
        elif change == "go":
            pod["metadata"]["labels"][TEST_PREFIX + "go"] = str(len(self.steps))
        else:
            pod["metadata"].setdefault("annotations", {})["note"] = str(len(self.steps))
        self.apply([pod])

    def resize_pod(self):
        """Changes the size of an assigned pod, and reports what its kubelet makes of that."""
        random = self.random
        for pod in random.some(self.of_kind("Pod"), 1, 2):
            container = pod["spec"]["containers"][0]
            allocated = container["resources"].get("requests", {})
            if random.chance(0.8):
                larger = {"cpu": random.pick("1", "2", "3", "3500m"), "memory": random.pick("1Gi", "3Gi", "6Gi")}
                container["resources"] = {"requests": larger}
                pod["metadata"]["generation"] = pod["metadata"].get("generation", 0) + 1
            status = {"name": container["name"], "allocatedResources": allocated, "resources": {"requests": allocated}}
            pod["status"].setdefault("containerStatuses", [status | {"state": {"running": {}}}])
            reason = random.pick("Infeasible", *["Deferred"] * 6)
            pod["status"]["conditions"] = [{"type": "PodResizePending", "status": "True", "reason": reason}]
            self.apply([pod])
            # Later changes keep the conditions that the scheduler has written.
            del pod["status"]["conditions"]
            if random.chance(0.1):
                self.command(f"fail patch {key_of(pod)} 1 {random.pick('error', 'forbidden')}")
        self.schedule()

    def change_preemption_policy(self):
        node = self.random.choice(self.of_kind("Node"))
        node["spec"]["podPreemptionPolicy"] = self.cluster.preemption_policy()
        self.apply([node])

    def shrink_node(self):
        node = self.random.choice(self.of_kind("Node"))
        node["status"]["allocatable"] |= self.random.pick({"cpu": "900m"}, {"memory": "900Mi"})
        self.apply([node])

    def remove_gate(self):
        for pod in self.random.some([pod for pod in self.unassigned if pod["spec"].get("schedulingGates")], 1, 2):
            pod["spec"]["schedulingGates"].pop()
            self.apply([pod])

    def delete_pod(self):
        random, pod = self.random, self.any_pod()
        self.command(f"{self.moment()}{random.pick('delete', 'delete', 'terminate')} {key_of(pod)}")
        if "uid" in pod["metadata"]:
            self.deleted_uids.add(pod["metadata"]["uid"])
        elif random.chance(0.15):
            self.apply([pod])

    def bind_externally(self):
        self.command(f"external-bind {key_of(self.recent_pod())} {self.random.choice(self.cluster.node_names)}")

    def create_node(self):
        names = self.cluster.node_names
        names.append(f"n{len(names)}")
        self.apply(self.added_by(lambda: self.cluster.add_node(names[-1])))

    def update_node(self):
        random, node = self.random, self.random.choice(self.of_kind("Node"))
        name = node["metadata"]["name"]
        for change in random.some(["labels", "taints", "cordon", "status", "condition", "room"], 1, random.pick(1, 1, 2)):
            if change == "labels":
                node["metadata"]["labels"] = {HOSTNAME: name, **random.labels(NODE_LABELS, 0.85)}
            elif change == "taints":
                node["spec"]["taints"] = [] if node["spec"].get("taints") else self.cluster.taints()
            elif change == "cordon":
                node["spec"]["unschedulable"] = not node["spec"].get("unschedulable")
            elif change == "status":
                node["status"] = self.cluster.node(name)["status"]
            elif change == "condition":
                node["status"]["conditions"] = [{"type": "Ready", "status": random.pick("True", "False")}]
            else:
                node["metadata"]["labels"][TEST_PREFIX + "room"] = "yes"
        self.apply([node])

    def delete_node(self):
        self.command(f"{self.moment()}delete node {self.random.choice(self.cluster.node_names)}")

    def recreate_object(self):
        """Deletes an object other than a pod or a node, and at times creates it again after some cycles."""
        for item in self.random.some(self.of_kind(*DELETABLE), 1, 1):
            self.command(f"delete {DELETABLE[item['kind']]} {key_of(item)}")
            if "uid" not in item["metadata"] and self.random.chance(0.6):
                self.schedule()
                self.apply([item])

    def change_storage(self):
        random, storage = self.random, self.cluster.storage
        unbound = [claim for claim in self.of_kind("PersistentVolumeClaim") if "volumeName" not in claim["spec"]]
        if unbound and random.chance(0.6):
            claim = random.choice(unbound)
            self.apply(self.added_by(lambda: storage.bind(claim)) + [claim])
        elif random.chance(0.4):
            self.apply(self.added_by(storage.add_capacity))
        else:
            self.apply(self.added_by(lambda: storage.add_node(random.choice(self.cluster.node_names))))

    def change_devices(self):
        devices, node = self.cluster.devices, self.random.choice(self.cluster.node_names)
        count = len(self.cluster.objects)
        if "DRADeviceTaintRules" in self.cluster.features and self.random.chance(0.3):
            devices.add_taint_rule()
        else:
            devices.add_pool("gpu", f"pool{len(self.steps)}", {"nodeName": node})
        self.apply(self.cluster.objects[count:])

    def inject_failure(self):
        random = self.random
        verb = random.pick("bind", "bind", "patch", "delete")
        pod = self.any_pod() if verb == "delete" else self.recent_pod()
        reason = random.pick("error", "error", "conflict", "notfound", "forbidden")
        self.command(f"fail {verb} {key_of(pod)} {random.pick(1, 1, 2, 5)} {reason}")

    def delay_calls(self):
        """Delays calls by almost the same time. Calls that end at the same instant would return in a random order."""
        random = self.random
        delay, is_failing = random.pick(500, 2000, 2000, 5000), random.chance(0.5)
        if random.chance(0.25):
            self.command(f"slow delete {key_of(self.any_pod())} {delay - len(self.steps)}ms")
            return
        for pod in random.some(self.unassigned[-5:], 1, 3):
            self.command(f"slow bind {key_of(pod)} {delay - len(self.steps)}ms")
            if is_failing:
                self.command(f"fail bind {key_of(pod)} 1 {random.pick('error', 'conflict')}")

    def set_grace_period(self):
        self.command(f"graceful {self.random.pick('on', 'off', '2s', '10s')}")

    def signal_waiting_pod(self):
        random = self.random
        waiting = [pod for pod in self.unassigned if "wait=" in str(pod["metadata"].get("annotations"))]
        for pod in random.some(waiting, 1, 1):
            plugin = random.pick("TestPermitA", "TestPermitA", "TestPermitB")
            self.command(f"{random.pick('allow', 'allow', 'reject')} {key_of(pod)} {plugin}")

    def disturb(self):
        """Prepares failures and delays for the pods that were just created."""
        for action in self.random.some([self.inject_failure, self.delay_calls, self.set_grace_period], 0, 2):
            action()

    def build(self):
        cluster = self.cluster
        has_resizes = RESIZE_PREEMPTION in cluster.features and "resize" in cluster.topics
        weights = {
            self.schedule: 20,
            self.pass_time: 16,
            self.create_pods: 9,
            self.create_assigned_pod: 2,
            self.update_pod: 7,
            self.resize_pod: 20 if has_resizes else 0,
            self.change_preemption_policy: 4 if has_resizes else 0,
            self.remove_gate: 3,
            self.delete_pod: 9,
            self.bind_externally: 1,
            self.create_node: 2,
            self.update_node: 7,
            self.shrink_node: 2,
            self.delete_node: 1,
            self.recreate_object: 3,
            self.change_storage: 8 if cluster.storage else 0,
            self.change_devices: 4 if cluster.devices else 0,
            self.inject_failure: 2,
            self.signal_waiting_pod: 8 if self.has_test_plugins else 0,
        }
        self.disturb()
        for action in self.random.choices(list(weights), list(weights.values()), k=self.random.randint(12, 30)):
            action()
            if action == self.create_pods:
                self.disturb()
        self.command("wait 11s")
        if "Situations" in cluster.features and self.random.chance(0.25):
            Situation(self).play()
        return self.case


def generate(release, seed):
    """Returns a cluster with a script."""
    return Script(release, Random(f"{release} run {seed}")).build()
