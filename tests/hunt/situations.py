"""Sequences of steps for rules that independent random actions almost never reach.

Each one adds nodes and pods of its own to a script. Sizes and order are random, and so is the cluster around them.
"""

import copy

from objects import HOSTNAME, api_object, key_of

EXTENDER_URL = "http://extender.example.com"
# Only the pods that request this resource are sent to the extender.
MANAGED_RESOURCE = "example.com/managed"


class Situation:
    """Two nodes with a taint that keeps most other pods away, and what happens on them."""

    def __init__(self, script):
        self.script = script
        self.random = script.random
        self.nodes = [self.node("side-0"), self.node("side-1")]

    def node(self, name):
        metadata = {"labels": {HOSTNAME: name, "side": "yes"}}
        spec = {"taints": [{"key": "side", "effect": "NoSchedule"}]}
        status = {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "10", MANAGED_RESOURCE: "1"}}
        return api_object("v1", "Node", name, metadata=metadata, spec=spec, status=status)

    def pod(self, name, cpu, namespace="default", **spec):
        spec["containers"] = [{"name": "main", "image": "app:1", "resources": {"requests": {"cpu": cpu}}}]
        spec["nodeSelector"] = {"side": "yes"}
        spec.setdefault("tolerations", [{"key": "side", "operator": "Exists"}])
        return api_object("v1", "Pod", name, namespace, {"labels": {"role": name.partition("-")[0]}}, spec=spec, status={})

    def apply(self, *objects, moment=""):
        self.script.steps.append({"command": f"{moment}apply", "objects": copy.deepcopy(list(objects))})

    def commands(self, *texts):
        for text in texts:
            self.script.command(text)

    def fill_first_node(self, cpu):
        victims = [self.pod(f"victim-{number}", cpu, nodeName="side-0") for number in range(2)]
        self.apply(self.nodes[0], *victims)
        return victims

    def victim_is_missing(self):
        victim = self.random.choice(self.fill_first_node("2"))
        self.commands(f"fail {self.random.pick('delete', 'patch')} {key_of(victim)} 1 notfound")
        self.apply(self.pod("preemptor", self.random.pick("2", "4"), priority=50))

    def nominated_node_shrinks(self):
        self.fill_first_node("2")
        self.apply(self.pod("preemptor", self.random.pick("2", "3"), priority=50))
        self.commands("graceful on", "drain")

        self.nodes[0]["status"]["allocatable"]["cpu"] = self.random.pick("1", "2500m")
        self.apply(self.nodes[0])

    def peer_appears_in_selected_namespace(self):
        random = self.random
        namespace = api_object("v1", "Namespace", "side", metadata={"labels": {"tier": random.pick("a", "b")}})
        selector = {"matchExpressions": [{"key": "tier", "operator": random.pick("In", "NotIn"), "values": ["a"]}]}
        term = {"labelSelector": {"matchLabels": {"role": "peer"}}, "namespaceSelector": selector, "topologyKey": HOSTNAME}
        affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}

        self.apply(*([namespace] if random.chance(0.8) else []), self.nodes[0], self.pod("follower", "1", affinity=affinity))
        self.commands("drain")
        self.apply(self.pod("peer", "1", "side", nodeName="side-0"))

    def pod_changes_in_flight(self):
        """Without the status patch, only the return to the queue can sign the changed pod."""
        self.default_profile()["pluginConfig"] = [{"name": "PodTopologySpread", "args": {"defaultingType": "List"}}]
        cpu = self.random.pick("1", "3")
        self.apply(*self.nodes, self.pod("replica-0", cpu, priority=10**6, tolerations=[]))
        self.apply(self.pod("replica-0", cpu, priority=10**6), moment="during prefilter ")
        self.commands("fail patch default/replica-0 1 forbidden", "cycle", "advance 4s")
        self.apply(self.pod("replica-1", cpu, priority=10**6))

    def only_an_extender_rejects(self):
        random = self.random
        victims = random.some([key_of(pod) for pod in self.fill_first_node("1")], 0, 2)
        extender = {"urlPrefix": EXTENDER_URL, "filterVerb": "filter", "managedResources": [{"name": MANAGED_RESOURCE}]}
        if random.chance(0.7):
            extender["preemptVerb"] = "preempt"
        self.script.case.config["extenders"] = [extender]

        responses = {"filter": [{"reject": [{"reason": "busy"}]}], "preempt": [{"times": 1, "victims": {"side-0": {"pods": victims}}}]}
        self.script.case.extenders = [{"name": "side", "urlPrefix": EXTENDER_URL, **responses}]

        preemptor = self.pod("preemptor", "1", priority=50)
        preemptor["spec"]["containers"][0]["resources"]["limits"] = {MANAGED_RESOURCE: "1"}
        self.apply(preemptor)

    def search_ends_early(self):
        """Without Score plugins, one feasible node is enough."""
        self.default_profile().setdefault("plugins", {})["score"] = {"disabled": [{"name": "*"}]}
        self.apply(*self.nodes, *(self.pod(f"small-{number}", "1") for number in range(self.random.randint(1, 4))))

    def default_profile(self):
        return self.script.case.config["profiles"][0]

    def play(self):
        self.random.pick(
            self.victim_is_missing,
            self.nominated_node_shrinks,
            self.peer_appears_in_selected_namespace,
            self.pod_changes_in_flight,
            self.only_an_extender_rejects,
            self.search_ends_early,
        )()
        self.commands("wait 3s")
