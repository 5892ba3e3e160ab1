apiVersion: v1
kind: Node
metadata: {name: n1, uid: node-1, creationTimestamp: "2026-03-02T09:00:00Z", resourceVersion: "7", labels: {kubernetes.io/hostname: n1}}
status:
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
  nodeInfo: {kubeletVersion: v1.34.3}
---
apiVersion: v1
kind: Node
metadata: {name: n2, uid: node-2, creationTimestamp: "2026-03-02T09:00:00Z", resourceVersion: "7", labels: {kubernetes.io/hostname: n2}}
status:
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
  nodeInfo: {kubeletVersion: v1.34.3}
---
apiVersion: v1
kind: Pod
metadata: {name: dns, namespace: kube-system, uid: pod-dns, creationTimestamp: "2026-03-02T09:00:00Z", resourceVersion: "7"}
spec: {nodeName: n2, containers: [{name: main, image: web, resources: {requests: {cpu: 100m}}}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: shop, uid: s, resourceVersion: "7", generation: 2, creationTimestamp: "2026-03-02T09:00:00Z"}, spec: {replicas: 2, updateStrategy: {type: OnDelete}, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: m, image: w, resources: {requests: {cpu: "8"}}}]}}}, status: {observedGeneration: 2, replicas: 2, readyReplicas: 2, currentRevision: db-a, updateRevision: db-b}}
---
{apiVersion: v1, kind: Pod, metadata: {name: db-0, namespace: shop, uid: p0, resourceVersion: "7", creationTimestamp: "2026-03-02T09:00:00Z", labels: {a: b, controller-revision-hash: db-a}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s, controller: true}]}, spec: {nodeName: n1, containers: [{name: m, image: w, resources: {requests: {cpu: "1"}}}]}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: db-1, namespace: shop, uid: p1, resourceVersion: "7", creationTimestamp: "2026-03-02T09:00:00Z", labels: {a: b, controller-revision-hash: db-a}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: s, controller: true}]}, spec: {nodeName: n2, containers: [{name: m, image: w, resources: {requests: {cpu: "1"}}}]}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
