"""Random choices and fragments of API objects that all generators share."""

import random

HOSTNAME, ZONE, REGION = "kubernetes.io/hostname", "topology.kubernetes.io/zone", "topology.kubernetes.io/region"
ZONES = ["z1", "z2", "z3"]
NAMESPACES = {"default": {}, "team-a": {"tier": "prod"}, "team-b": {"tier": "test", "audit": "yes"}}
NODE_LABELS = {ZONE: ZONES, REGION: ["r1", "r2"], "disk": ["ssd", "hdd"], "rack": ["1", "2", "3", "10"]}
POD_LABELS = {"app": ["web", "db", "cache"], "track": ["stable", "canary"]}


class Random(random.Random):
    """A seeded random number generator with shorthands for optional parts."""

    def chance(self, probability):
        return self.random() < probability

    def pick(self, *options):
        return self.choice(options)

    def maybe(self, probability, value):
        """Returns `value` or None. `fields` drops None."""
        return value if self.chance(probability) else None

    def some(self, options, least, most):
        """Returns between `least` and `most` distinct options."""
        options = list(options)
        return self.sample(options, min(len(options), self.randint(least, most)))

    def times(self, least, most, build):
        return [build() for _ in range(self.randint(least, most))]

    def labels(self, vocabulary, probability):
        return {key: self.choice(values) for key, values in vocabulary.items() if self.chance(probability)}

    def requirement(self, vocabulary):
        key = self.choice(list(vocabulary))
        operator = self.pick("In", "In", "NotIn", "Exists", "DoesNotExist")
        values = self.some(vocabulary[key], 1, 2) if operator in ("In", "NotIn") else None
        return fields(key=key, operator=operator, values=values)

    def label_selector(self, vocabulary):
        if self.chance(0.08):
            return {}
        if self.chance(0.6):
            key = self.choice(list(vocabulary))
            return {"matchLabels": {key: self.choice(vocabulary[key])}}
        return {"matchExpressions": self.times(1, 2, lambda: self.requirement(vocabulary))}

    def timestamp(self):
        """Returns a time before the start of the clock. Few values, so that some are equal."""
        return f"2025-12-31T{self.randint(10, 23)}:{self.pick('00', '30')}:00Z"


def fields(**values):
    """Returns the arguments that are neither None nor an empty list."""
    return {key: value for key, value in values.items() if value is not None and value != []}


def api_object(api_version, kind, name, namespace=None, metadata=None, **rest):
    metadata = fields(name=name, namespace=namespace, **(metadata or {}))
    return fields(apiVersion=api_version, kind=kind, metadata=metadata, **rest)


def key_of(item):
    """Returns `namespace/name`, or the name of a cluster-scoped object."""
    metadata = item["metadata"]
    return "/".join(metadata[part] for part in ("namespace", "name") if part in metadata)


def controller(api_version, kind, name, uid):
    return [{"apiVersion": api_version, "kind": kind, "name": name, "uid": uid, "controller": True}]


def label_is(key, values):
    """Returns a node selector with one requirement."""
    return {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": values}]}]}


def name_is(node):
    """Returns a node selector term for one node."""
    return {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}
