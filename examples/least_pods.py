#!/usr/bin/env python3
"""A scheduler that binds each pod to the node with the fewest pods. It requires: pip install kubernetes"""
from collections import Counter

from kubernetes import client, config, watch

config.load_kube_config()
api = client.CoreV1Api()


def select_node():
    pods = Counter(pod.spec.node_name for pod in api.list_pod_for_all_namespaces().items)
    nodes = [node.metadata.name for node in api.list_node().items if not node.spec.unschedulable]
    return min(nodes, key=lambda node: pods[node], default=None)


for event in watch.Watch().stream(api.list_pod_for_all_namespaces, field_selector="spec.nodeName="):
    pod = event["object"].metadata
    if event["type"] != "ADDED" or not (node := select_node()):
        continue

    binding = client.V1Binding(
        metadata=client.V1ObjectMeta(name=pod.name),
        target=client.V1ObjectReference(kind="Node", name=node),
    )
    # An API server answers with a Status, which the client would fail to decode as a Binding.
    api.create_namespaced_binding(pod.namespace, binding, _preload_content=False)
    print(f"{pod.namespace}/{pod.name} -> {node}", flush=True)
