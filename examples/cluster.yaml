# The cluster of the examples in the documentation.
apiVersion: v1
kind: Node
metadata:
  name: node-1
  labels: {kubernetes.io/hostname: node-1, topology.kubernetes.io/zone: zone-a, pool: general}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata:
  name: node-2
  labels: {kubernetes.io/hostname: node-2, topology.kubernetes.io/zone: zone-b, pool: general}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata:
  name: node-3
  labels: {kubernetes.io/hostname: node-3, topology.kubernetes.io/zone: zone-c, pool: memory}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-3
  namespace: shop
  labels: {app: web, pod-template-hash: 6d4b7}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-6d4b7, uid: web-6d4b7, controller: true}]
spec:
  nodeName: node-1
  containers: [{name: web, image: example.com/web:1.8, resources: {requests: {cpu: "1", memory: 2Gi}}}]
---
apiVersion: v1
kind: Pod
metadata:
  name: web-4
  namespace: shop
  labels: {app: web, pod-template-hash: 6d4b7}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-6d4b7, uid: web-6d4b7, controller: true}]
spec:
  nodeName: node-2
  containers: [{name: web, image: example.com/web:1.8, resources: {requests: {cpu: "1", memory: 2Gi}}}]
---
apiVersion: v1
kind: Pod
metadata:
  name: web-5
  namespace: shop
  labels: {app: web, pod-template-hash: 6d4b7}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-6d4b7, uid: web-6d4b7, controller: true}]
spec:
  containers: [{name: web, image: example.com/web:1.8, resources: {requests: {cpu: "1", memory: 2Gi}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: indexer, namespace: search}
spec:
  replicas: 1
  selector: {matchLabels: {app: indexer}}
  template:
    metadata: {labels: {app: indexer}}
    spec:
      nodeSelector: {pool: memroy}
      containers: [{name: indexer, image: example.com/indexer:1.0, resources: {requests: {cpu: "1", memory: 2Gi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api, namespace: billing}
spec:
  replicas: 5
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers: [{name: api, image: example.com/api:1.0, resources: {requests: {cpu: "1", memory: 2Gi}}}]
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: compute, namespace: billing}
spec: {hard: {requests.cpu: "2"}}
