"""Generates storage classes, volumes, claims, capacities and volume limits."""

import itertools

from objects import HOSTNAME, ZONE, ZONES, api_object, controller, fields, label_is

STORAGE = "storage.k8s.io/v1"
DRIVERS = ["disk.example.com", "ebs.csi.aws.com"]
# The provisioner and binding mode of each class.
CLASSES = {
    "local": ("kubernetes.io/no-provisioner", "WaitForFirstConsumer"),
    "disk": (DRIVERS[0], "WaitForFirstConsumer"),
    "ebs": (DRIVERS[1], "WaitForFirstConsumer"),
    "immediate": (DRIVERS[0], "Immediate"),
}


class Storage:
    """Adds storage objects to a cluster."""

    def __init__(self, cluster):
        self.cluster, self.random = cluster, cluster.random
        self.numbers = itertools.count()
        self.claims = []
        random = self.random
        for name, (provisioner, mode) in CLASSES.items():
            topologies = [{"matchLabelExpressions": [{"key": ZONE, "values": random.some(ZONES, 1, 2)}]}]
            rest = {"volumeBindingMode": mode, "allowedTopologies": random.maybe(0.25, topologies)}
            self.add(STORAGE, "StorageClass", name, provisioner=provisioner, **rest)
        for driver in DRIVERS:
            is_required = "VolumeLimitScaling" in cluster.features and random.chance(0.5)
            spec = fields(storageCapacity=random.chance(0.5), preventPodSchedulingIfMissing=is_required or None)
            if random.chance(0.85):
                self.add(STORAGE, "CSIDriver", driver, spec=spec)
        for _ in range(random.randint(2, 5)):
            self.add_capacity()

    def add(self, *arguments, **rest):
        self.cluster.objects.append(api_object(*arguments, **rest))
        return self.cluster.objects[-1]

    def add_capacity(self):
        random = self.random
        self.add(
            STORAGE,
            "CSIStorageCapacity",
            f"capacity{next(self.numbers)}",
            "default",
            storageClassName=random.pick("disk", "ebs"),
            nodeTopology={"matchLabels": {ZONE: random.choice(ZONES)}},
            capacity=random.pick("4Gi", "10Gi", "30Gi"),
            maximumVolumeSize=random.maybe(0.2, "5Gi"),
        )

    def add_node(self, node):
        random = self.random
        drivers = [
            fields(name=driver, nodeID=node, allocatable=random.maybe(0.8, {"count": random.randint(0, 4)}))
            for driver in DRIVERS
            if random.chance(0.8)
        ]
        migrated = {"storage.alpha.kubernetes.io/migrated-plugins": "kubernetes.io/aws-ebs"}
        if random.chance(0.9):
            metadata = {"annotations": random.maybe(0.5, migrated)}
            self.add(STORAGE, "CSINode", node, metadata=metadata, spec={"drivers": drivers})
        for _ in range(random.randint(0, 2)):
            self.add_volume("local", label_is(HOSTNAME, [node]))
        if random.chance(0.2):
            volume = self.add_volume("immediate", None)["metadata"]["name"]
            spec = {"attacher": DRIVERS[0], "nodeName": node, "source": {"persistentVolumeName": volume}}
            self.add(STORAGE, "VolumeAttachment", f"attachment-{volume}", spec=spec)

    def add_volume(self, storage_class, node_selector):
        """Adds an available volume. Sizes are distinct, because kube-scheduler selects among equal ones at random."""
        random, number = self.random, next(self.numbers)
        name = f"pv{number}"
        if storage_class == "local":
            source = {"local": {"path": f"/mnt/{name}"}}
        elif storage_class == "ebs" and random.chance(0.3):
            source = {"awsElasticBlockStore": {"volumeID": f"vol-{number}"}}
        else:
            source = {"csi": {"driver": CLASSES[storage_class][0], "volumeHandle": name}}
        spec = fields(
            capacity={"storage": f"{random.pick(2, 5, 10) * 1024 + number}Mi"},
            accessModes=["ReadWriteOnce"],
            storageClassName=storage_class,
            nodeAffinity=node_selector and {"required": node_selector},
            **source,
        )
        metadata = {"labels": random.maybe(0.2, {ZONE: random.pick("z1__z2", *ZONES)})}
        return self.add("v1", "PersistentVolume", name, metadata=metadata, spec=spec, status={"phase": "Available"})

    def add_claim(self, name, namespace, is_bound):
        random = self.random
        spec = {
            "accessModes": ["ReadWriteOncePod" if random.chance(0.15) else "ReadWriteOnce"],
            "storageClassName": random.pick("local", "local", "disk", "disk", "disk", "ebs", "ebs", "immediate"),
            "resources": {"requests": {"storage": random.pick("1Gi", "2Gi", "4Gi", "8Gi")}},
        }
        claim = self.add("v1", "PersistentVolumeClaim", name, namespace, {"uid": name}, spec=spec)
        if is_bound:
            self.bind(claim)
        elif random.chance(0.08):
            selected = {"volume.kubernetes.io/selected-node": random.choice(self.cluster.node_names)}
            claim["metadata"]["annotations"] = selected
        return claim

    def bind(self, claim):
        """Binds a claim to a new volume."""
        random, metadata, spec = self.random, claim["metadata"], claim["spec"]
        is_zonal = spec["storageClassName"] == "local" or random.chance(0.4)
        zones = label_is(ZONE, random.some(ZONES, 1, 2)) if is_zonal else None
        volume = self.add_volume(spec["storageClassName"], zones)
        reference = {key: metadata[key] for key in ("namespace", "name", "uid")}
        volume["spec"] |= {"accessModes": spec["accessModes"], "claimRef": reference}
        volume["status"] = claim["status"] = {"phase": "Bound"}
        spec["volumeName"] = volume["metadata"]["name"]
        metadata.setdefault("annotations", {})["pv.kubernetes.io/bind-completed"] = "yes"

    def add_volumes(self, pod, node):
        """Adds volumes to a pod. `node` is None for a pending pod."""
        for name in self.random.some("abc", 1, self.random.pick(1, 2, 3)):
            pod["spec"].setdefault("volumes", []).append({"name": name, **self.volume_source(pod, name, node)})

    def volume_source(self, pod, volume, node):
        random, metadata = self.random, pod["metadata"]
        if random.chance(0.12):
            disk, is_read_only = random.randint(1, 2), random.chance(0.5)
            iscsi = {"targetPortal": "10.0.0.9", "iqn": f"iqn.2020-01.com.example:{disk}", "lun": 0}
            return random.pick(
                {"awsElasticBlockStore": {"volumeID": f"vol-inline{disk}"}},
                {"gcePersistentDisk": {"pdName": f"pd{disk}", "readOnly": is_read_only}},
                {"iscsi": iscsi | {"readOnly": is_read_only}},
            )
        is_bound = node is not None or random.chance(0.45)
        if random.chance(0.1):
            claim = self.add_claim(f"{metadata['name']}-{volume}", metadata["namespace"], is_bound)
            owner = metadata.setdefault("uid", metadata["name"]) if random.chance(0.9) else "former"
            claim["metadata"]["ownerReferences"] = controller("v1", "Pod", metadata["name"], owner)
            template = {key: value for key, value in claim["spec"].items() if key != "volumeName"}
            return {"ephemeral": {"volumeClaimTemplate": {"spec": template}}}
        shared = [name for namespace, name in self.claims if namespace == metadata["namespace"]]
        if shared and random.chance(0.25):
            return {"persistentVolumeClaim": {"claimName": random.choice(shared)}}
        name = f"pvc{next(self.numbers)}"
        if random.chance(0.98):
            self.add_claim(name, metadata["namespace"], is_bound)
            self.claims.append((metadata["namespace"], name))
        return {"persistentVolumeClaim": {"claimName": name}}
