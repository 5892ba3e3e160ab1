"""The API fields and feature gates that generated cases can use in each release."""

RESIZE_PREEMPTION = "InPlacePodVerticalScalingSchedulerPreemption"
# The first minor version in which the API server stores the fields of a feature by default.
ENABLED_SINCE = {
    "DynamicResourceAllocation": 34,
    "PodLevelResources": 34,
    "MatchLabelKeysInPodTopologySpreadSelectorMerge": 34,
    "ImageVolume": 35,
    "NominatedNodeNameForExpectation": 35,
    "OpportunisticBatching": 35,
    "DRAConsumableCapacity": 36,
    "DRADeviceTaints": 36,
    "DRAExtendedResource": 36,
    "DRAPartitionableDevices": 36,
    "InPlacePodLevelResourcesVerticalScaling": 36,
    "NodeDeclaredFeatures": 36,
    "SchedulerAsyncPreemption": 33,
    "SchedulerPopFromBackoffQ": 33,
    "DRADeviceTaintRules": 37,
    "StorageCapacityScoring": 37,
    "VolumeLimitScaling": 37,
    "DRAFractionalCapacityRange": 38,
    "DRAListTypeAttributes": 38,
    "DRAOptionalNodeOperations": 38,
    RESIZE_PREEMPTION: 38,
    # These are behaviors. Earlier releases drop the fields, or overflow in ways that schedscope does not reproduce.
    "IsolationFeatures": 38,
    "QualifiedCapacityNames": 38,
    "SaturatingScores": 38,
    # The sequences of situations.py, which are about rules of this release.
    "Situations": 38,
}
# Gates that some cases disable where they are enabled by default.
DISABLED_AT_TIMES = [
    RESIZE_PREEMPTION,
    "NominatedNodeNameForExpectation",
    "OpportunisticBatching",
    "SchedulerAsyncPreemption",
    "SchedulerPopFromBackoffQ",
]
# Gates that some cases enable, by minor version.
ENABLED_AT_TIMES = {36: ["StorageCapacityScoring", "TaintTolerationComparisonOperators", "VolumeLimitScaling"]}


class Features:
    """The features of one case: the defaults of a release, with a few gates changed at random."""

    def __init__(self, release, random):
        minor = int(release.split(".")[1])
        defaults = {name for name, first in ENABLED_SINCE.items() if first <= minor}
        disabled = [name for name in DISABLED_AT_TIMES if name in defaults and random.chance(0.08)]
        enabled = [name for name in ENABLED_AT_TIMES.get(minor, []) if random.chance(0.15)]
        self.names = defaults.difference(disabled).union(enabled)
        self.gates = [f"{name}=false" for name in disabled] + [f"{name}=true" for name in enabled]

    def __contains__(self, name):
        return name in self.names
