"""Generates the objects of Dynamic Resource Allocation."""

import itertools

from objects import ZONE, ZONES, api_object, controller, fields, label_is, name_is

RESOURCE = "resource.k8s.io/v1"
DRIVERS = {"gpu": "gpu.example.com", "nic": "nic.example.com"}
EXTENDED_RESOURCE = "example.com/accelerator"
# The last selector fails on a device without the attribute.
SELECTORS = [
    'device.attributes["DRIVER"].model == "a"',
    'device.attributes["DRIVER"].model in ["a", "b"]',
    'device.attributes["DRIVER"].model != "c"',
    'device.attributes["DRIVER"].?numa.orValue(0) == 0',
    'has(device.attributes["DRIVER"].numa)',
    'device.capacity["DRIVER"].memory.compareTo(quantity("16Gi")) >= 0',
    'device.attributes["DRIVER"].numa > 0',
]
LIST_SELECTORS = [
    'device.attributes["DRIVER"].links.includes(1)',
    'device.attributes["DRIVER"].model.includes("a")',
    'device.attributes["DRIVER"].firmware.includes(semver("1.0.0"))',
]
VERSIONS = ["1.0.0", "1.0.0+a", "1.0.0+b", "1.0.0-rc.1", "2.0.0"]


class Devices:
    """Adds device classes, slices, taint rules and claims to a cluster."""

    def __init__(self, cluster):
        self.cluster, self.random, self.features = cluster, cluster.random, cluster.features
        self.numbers = itertools.count()
        self.claims = []
        # The devices that no claim has, as (class, pool, device), by node.
        self.free = {}
        random = self.random
        self.has_taints, self.has_counters, self.has_shares, self.has_extended_resource = (
            feature in self.features and random.chance(0.4)
            for feature in ["DRADeviceTaints", "DRAPartitionableDevices", "DRAConsumableCapacity", "DRAExtendedResource"]
        )
        self.has_lists, self.has_optional_operations, self.has_prefixes = (
            feature in self.features and random.chance(0.4)
            for feature in ["DRAListTypeAttributes", "DRAOptionalNodeOperations", "QualifiedCapacityNames"]
        )
        for name, driver in DRIVERS.items():
            resource = EXTENDED_RESOURCE if self.has_extended_resource and name == "gpu" else None
            spec = fields(selectors=[cel(f'device.driver == "{driver}"')], extendedResourceName=resource)
            self.add("DeviceClass", name, spec=spec)
        if self.has_extended_resource and "QualifiedCapacityNames" in self.features and random.chance(0.3):
            spec = {"selectors": [cel(f'device.driver == "{DRIVERS["nic"]}"')], "extendedResourceName": EXTENDED_RESOURCE}
            self.add("DeviceClass", "older", metadata={"creationTimestamp": random.timestamp()}, spec=spec)
        if random.chance(0.3):
            nodes = random.pick({"allNodes": True}, {"nodeSelector": label_is(ZONE, [random.choice(ZONES)])})
            self.add_pool("nic", "fabric", nodes)
        if self.has_taints and "DRADeviceTaintRules" in self.features:
            for _ in range(random.randint(0, 2)):
                self.add_taint_rule()

    def add(self, *arguments, **rest):
        self.cluster.objects.append(api_object(RESOURCE, *arguments, **rest))
        return self.cluster.objects[-1]

    def add_taint_rule(self):
        parts = {"driver": list(DRIVERS.values()), "pool": self.cluster.node_names, "device": ["d0", "d1"]}
        spec = {"deviceSelector": self.random.labels(parts, 0.5), "taint": self.taint()}
        self.add("DeviceTaintRule", f"rule{next(self.numbers)}", spec=spec)

    def add_node(self, node):
        for device_class, probability in ("gpu", 0.85), ("nic", 0.35):
            if self.random.chance(probability):
                names = self.add_pool(device_class, node, {"nodeName": node})
                self.free.setdefault(node, []).extend((device_class, node, name) for name in names)

    def add_pool(self, device_class, name, nodes):
        """Adds the slices of a pool, which can be incomplete, outdated or invalid. Returns its exclusive devices."""
        random = self.random
        has_counters = self.has_counters and random.chance(0.6)
        devices = [self.device(f"d{number}", device_class, has_counters) for number in range(random.randint(1, 4))]
        contents = [{"devices": devices}]
        if len(devices) > 1 and random.chance(0.25):
            contents = [{"devices": devices[:1]}, {"devices": devices[0 if random.chance(0.08) else 1 :]}]
        if has_counters:
            counters = {"slots": {"value": random.pick("2", "4", "6")}}
            contents.append({"sharedCounters": [{"name": "chip", "counters": counters}]})
        count = len(contents) + random.chance(0.05)
        slices = [({"name": name, "generation": 2, "resourceSliceCount": count}, content) for content in contents]
        if random.chance(0.08):
            outdated = {"devices": [self.device("outdated", device_class, has_counters=False)]}
            slices.append(({"name": name, "generation": 1, "resourceSliceCount": 1}, outdated))
        for pool, content in slices:
            spec = {"driver": DRIVERS[device_class], "pool": pool, **nodes, **content}
            if self.has_optional_operations and "devices" in content and random.chance(0.5):
                spec["skipNodeOperations"] = ["*"]
            self.add("ResourceSlice", f"slice{next(self.numbers)}", spec=spec)
        return [device["name"] for device in devices if "allowMultipleAllocations" not in device]

    def device(self, name, device_class, has_counters):
        random = self.random
        numa = random.maybe(0.93, {"int": random.randint(0, 1)})
        memory = {"value": random.pick("8Gi", "16Gi", "40Gi")}
        attributes = fields(model={"string": random.choice("aabc")}, numa=numa)
        if self.has_lists:
            attributes["links"] = random.pick({"int": 1}, *[{"ints": random.some(range(4), 1, 3)}] * 3)
            attributes["firmware"] = random.pick({"version": random.choice(VERSIONS)}, {"versions": random.some(VERSIONS, 1, 2)})
        device = {"name": name, "attributes": attributes, "capacity": {self.memory(device_class): memory}}
        if self.has_taints and random.chance(0.3):
            device["taints"] = [self.taint()]
        if has_counters:
            device["consumesCounters"] = [{"counterSet": "chip", "counters": {"slots": {"value": random.choice("124")}}}]
        if self.has_shares and random.chance(0.5):
            device["allowMultipleAllocations"] = True
            valid_range = {"validRange": fields(min="2Gi", step=random.maybe(0.6, "2Gi"), max=random.maybe(0.5, "8Gi"))}
            if random.chance(0.6):
                memory["requestPolicy"] = {"default": "2Gi"} | random.pick(valid_range, {"validValues": ["2Gi", "6Gi"]})
            if "DRAFractionalCapacityRange" in self.features and random.chance(0.3):
                policy = {"default": "100m", "validRange": {"min": "100m", "step": "250m"}}
                device["capacity"]["cores"] = {"value": "1", "requestPolicy": policy}
        return device

    def memory(self, device_class):
        """Returns a spelling of the name of a capacity."""
        return f"{DRIVERS[device_class]}/memory" if self.has_prefixes and self.random.chance(0.5) else "memory"

    def taint(self):
        return {"key": self.random.pick("hot", "worn"), "effect": self.random.pick("NoSchedule", "NoExecute", "None")}

    def request_fields(self, device_class):
        random = self.random
        request = {"deviceClassName": device_class if random.chance(0.99) else "absent"}
        request |= {"allocationMode": "All"} if random.chance(0.12) else {"count": random.pick(1, 1, 1, 1, 2, 2, 3)}
        if random.chance(0.01):
            request |= {"allocationMode": "ExactCount", "count": 33}
        if random.chance(0.35):
            selectors = SELECTORS + LIST_SELECTORS * self.has_lists
            request["selectors"] = [cel(random.choice(selectors).replace("DRIVER", DRIVERS[device_class]))]
        if self.has_taints and random.chance(0.4):
            request["tolerations"] = [fields(key=random.maybe(0.7, "hot"), operator="Exists")]
        if self.has_shares and random.chance(0.5):
            request["capacity"] = {"requests": {self.memory(device_class): random.pick("1Gi", "3Gi", "6Gi", "12Gi")}}
            if "DRAFractionalCapacityRange" in self.features and random.chance(0.2):
                request["capacity"]["requests"]["cores"] = random.pick("50m", "200m", "700m", "900m")
            if self.has_prefixes and random.chance(0.02):
                request["capacity"]["requests"] = {"memory": "-1Gi"}
        return request

    def request(self, name):
        random = self.random
        classes = ["gpu", "gpu", "gpu", "nic"]
        if random.chance(0.25):
            names = ["first", "second", "third"][: random.randint(1, 3)]
            options = [{"name": option, **self.request_fields(random.choice(classes))} for option in names]
            return {"name": name, "firstAvailable": options}
        admin_access = fields(adminAccess=random.maybe(0.08, True))
        return {"name": name, "exactly": self.request_fields(random.choice(classes)) | admin_access}

    def add_claim(self, namespace, node):
        """Adds a claim. With a node that has a free device, the claim is allocated."""
        random, name = self.random, f"claim{next(self.numbers)}"
        if self.free.get(node):
            device_class, pool, device = self.free[node].pop(random.randrange(len(self.free[node])))
            devices = {"requests": [{"name": "r0", "exactly": {"deviceClassName": device_class}}]}
            result = {"request": "r0", "driver": DRIVERS[device_class], "pool": pool, "device": device}
            if self.has_optional_operations and random.chance(0.3):
                result["skipNodeOperations"] = ["*"]
            if self.has_shares and self.has_prefixes and random.chance(0.4):
                result |= {"shareID": name, "consumedCapacity": {self.memory(device_class): "2Gi"}}
            allocation = {"devices": {"results": [result]}, "nodeSelector": {"nodeSelectorTerms": [name_is(node)]}}
            status = {"allocation": allocation}
        else:
            devices, status = {"requests": [self.request(f"r{n}") for n in range(random.pick(1, 1, 2))]}, None
            if random.chance(0.6 if self.has_lists else 0.25):
                attribute = random.pick("links", "firmware") if self.has_lists else random.pick("numa", "model")
                kind = "distinctAttribute" if self.has_shares and random.chance(0.5) else "matchAttribute"
                devices["constraints"] = [{kind: f"{DRIVERS['gpu']}/{attribute}"}]
        metadata = {"uid": name, "finalizers": status and ["resource.kubernetes.io/delete-protection"]}
        return self.add("ResourceClaim", name, namespace, metadata, spec={"devices": devices}, status=status)

    def add_claims(self, pod, node):
        """Adds claims or an extended resource to a pod. `node` is None for a pending pod."""
        random = self.random
        if node is None and self.has_extended_resource and random.chance(0.4):
            resource = EXTENDED_RESOURCE if random.chance(0.85) else "deviceclass.resource.kubernetes.io/older"
            pod["spec"]["containers"][0]["resources"].setdefault("limits", {})[resource] = random.choice("112")
        elif node is None or self.free.get(node):
            names = ["c0"] if node or random.chance(0.75) else ["c0", "c1"]
            pod["spec"]["resourceClaims"] = [{"name": name, **self.claim_source(pod, name, node)} for name in names]

    def claim_source(self, pod, name, node):
        random, metadata = self.random, pod["metadata"]
        shared = [claim for namespace, claim in self.claims if namespace == metadata["namespace"]]
        if node is None and name == "c0" and shared and random.chance(0.15):
            return {"resourceClaimName": random.choice(shared)}
        claim = self.add_claim(metadata["namespace"], node or random.maybe(0.1, random.choice(self.cluster.node_names)))
        claim_name = claim["metadata"]["name"]
        if node:
            uid = metadata.setdefault("uid", metadata["name"])
            claim["status"]["reservedFor"] = [{"resource": "pods", "name": metadata["name"], "uid": uid}]
        if random.chance(0.8):
            self.claims.append((metadata["namespace"], claim_name))
            return {"resourceClaimName": claim_name}
        owner = metadata.setdefault("uid", metadata["name"]) if random.chance(0.9) else "former"
        claim["metadata"]["ownerReferences"] = controller("v1", "Pod", metadata["name"], owner)
        if node or random.chance(0.9):
            pod["status"].setdefault("resourceClaimStatuses", []).append({"name": name, "resourceClaimName": claim_name})
        return {"resourceClaimTemplateName": "template"}


def cel(expression):
    return {"cel": {"expression": expression}}
