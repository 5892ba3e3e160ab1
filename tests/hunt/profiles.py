"""Generates scheduler configurations."""

from objects import HOSTNAME, ZONE, fields
from pods import GPU, node_affinity

SCORE_PLUGINS = [
    "ImageLocality",
    "InterPodAffinity",
    "NodeAffinity",
    "NodeResourcesBalancedAllocation",
    "NodeResourcesFit",
    "PodTopologySpread",
    "TaintToleration",
]
OPTIONAL_PLUGINS = [*SCORE_PLUGINS, "DefaultPreemption", "NodePorts", "NodeVolumeLimits", "VolumeZone"]
RESOURCES = ["cpu", "memory", GPU, "ephemeral-storage"]


def default_configuration():
    return {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "profiles": [{"schedulerName": "default-scheduler"}],
    }


def configuration(cluster):
    names = ["default-scheduler", "second"][: cluster.random.randint(1, 2)]
    return default_configuration() | {"profiles": [profile(cluster, name) for name in names]}


def profile(cluster, name):
    random = cluster.random
    plugins = {}
    disabled = random.some(OPTIONAL_PLUGINS, 1, 2) if random.chance(0.25) else []
    if disabled:
        plugins["multiPoint"] = {"disabled": [{"name": plugin} for plugin in disabled]}
    if random.chance(0.4):
        weighted = random.some([plugin for plugin in SCORE_PLUGINS if plugin not in disabled], 1, 3)
        plugins["score"] = {"enabled": [{"name": plugin, "weight": random.randint(1, 9)} for plugin in weighted]}
    arguments = [{"name": plugin, "args": args} for plugin, args in plugin_arguments(cluster) if random.chance(0.5)]
    return fields(schedulerName=name, plugins=plugins or None, pluginConfig=arguments)


def shape(random):
    utilizations = sorted(random.some(range(0, 101, 10), 1, 4))
    return [{"utilization": utilization, "score": random.randint(0, 10)} for utilization in utilizations]


def plugin_arguments(cluster):
    """Yields plugin names with random arguments."""
    random = cluster.random
    strategy = {"type": random.pick("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio")}
    strategy["resources"] = [{"name": name, "weight": random.randint(1, 5)} for name in random.some(RESOURCES, 1, 4)]
    if strategy["type"] == "RequestedToCapacityRatio":
        strategy["requestedToCapacityRatio"] = {"shape": shape(random)}
    yield "NodeResourcesFit", fields(
        scoringStrategy=strategy,
        ignoredResources=random.maybe(0.1, [GPU]),
        ignoredResourceGroups=random.maybe(0.1, ["example.com"]),
    )
    yield "NodeResourcesBalancedAllocation", {
        "resources": [{"name": name, "weight": 1} for name in random.some(RESOURCES, 1, 4)]
    }
    yield "InterPodAffinity", {
        "hardPodAffinityWeight": random.pick(0, 1, 50),
        "ignorePreferredTermsOfExistingPods": random.chance(0.5),
    }
    constraints = [
        {"maxSkew": random.randint(1, 3), "topologyKey": key, "whenUnsatisfiable": action}
        for key in random.some([HOSTNAME, ZONE], 0, 2)
        for action in [random.pick("DoNotSchedule", "ScheduleAnyway")]
    ]
    yield "PodTopologySpread", fields(defaultingType="List", defaultConstraints=constraints)
    if "node-affinity" in cluster.topics:
        yield "NodeAffinity", {"addedAffinity": node_affinity(random, [])}
    if "StorageCapacityScoring" in cluster.features:
        yield "VolumeBinding", {"shape": shape(random)}
