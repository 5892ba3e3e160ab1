"""Reduces a case while it keeps a property, by removing list items and optional fields."""

import copy

from case import Case

# Removing one of these leaves a valid object.
OPTIONAL_FIELDS = {
    *("affinity", "nodeAffinity", "podAffinity", "podAntiAffinity", "nodeSelector", "topologySpreadConstraints"),
    *("requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"),
    *("namespaces", "namespaceSelector", "minDomains", "nodeAffinityPolicy", "nodeTaintsPolicy"),
    *("labels", "annotations", "ownerReferences", "deletionTimestamp", "conditions", "nominatedNodeName"),
    *("initContainers", "overhead", "ports", "limits", "volumes", "resourceClaims", "tolerations", "schedulingGates"),
    *("containerStatuses", "initContainerStatuses", "allocatedResources", "preemptionPolicy"),
    *("taints", "unschedulable", "images", "declaredFeatures", "allowedTopologies"),
    *("selectors", "constraints", "adminAccess", "consumesCounters", "requestPolicy", "plugins", "pluginConfig"),
}
# The lists that can become empty, by their name in `Case`, in the order in which they are reduced.
TOP_LEVEL_LISTS = ["script", "pending", "cluster", "gates"]


class Shrinker:
    """Tests at most `budget` smaller cases with `has_property`."""

    def __init__(self, case, has_property, budget):
        self.data = copy.deepcopy(vars(case))
        self.has_property, self.budget = has_property, budget

    def shrink(self):
        """Returns the smallest case that was found."""
        for name in TOP_LEVEL_LISTS:
            self.remove_items(self.data[name], least=0)
        self.remove_field(self.data, "config")
        for name in ["script", "pending", "config", "cluster"]:
            self.descend(self.data.get(name))
        for name in TOP_LEVEL_LISTS:
            self.remove_items(self.data[name], least=0)
        return Case(**self.data)

    def holds(self):
        self.budget -= 1
        return self.budget >= 0 and self.has_property(Case(**self.data))

    def remove_items(self, items, least):
        """Removes runs of items from the end to the start, with ever shorter runs."""
        length = len(items)
        while length > 0:
            for start in reversed(range(0, len(items), length)):
                removed = items[start : start + length]
                if len(items) - len(removed) >= least:
                    del items[start : start + length]
                    if not self.holds():
                        items[start:start] = removed
            length = 0 if length == 1 else (length + 2) // 3

    def remove_field(self, parent, name):
        value = parent.pop(name)
        if value is not None and not self.holds():
            parent[name] = value

    def descend(self, value):
        if isinstance(value, list):
            for item in value:
                self.descend(item)
        elif isinstance(value, dict):
            for name in [name for name in value if name in OPTIONAL_FIELDS]:
                self.remove_field(value, name)
            for child in value.values():
                if isinstance(child, list):
                    self.remove_items(child, least=1)
                self.descend(child)
