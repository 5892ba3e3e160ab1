# The resize of db from 1 to 3 CPUs lacks 1 CPU. kube-scheduler v1.38.0-rc.0 preempts batch for it, and ignores n2.
apiVersion: v1
kind: Node
metadata: {name: n1}
spec: {podPreemptionPolicy: {disableResizePreemption: []}}
status:
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  nodeInfo: {kubeletVersion: v1.38.0}
---
apiVersion: v1
kind: Node
metadata: {name: n2}
status:
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
---
apiVersion: v1
kind: Pod
metadata: {name: batch}
spec:
  nodeName: n1
  containers: [{name: main, image: batch, resources: {requests: {cpu: "2"}}}]
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata: {name: db, generation: 2}
spec:
  nodeName: n1
  priority: 100
  preemptionPolicy: PreemptLowerPriority
  containers: [{name: main, image: db, resources: {requests: {cpu: "3"}}}]
status:
  phase: Running
  conditions: [{type: PodResizePending, status: "True", reason: Deferred}]
  containerStatuses: [{name: main, allocatedResources: {cpu: "1"}, resources: {requests: {cpu: "1"}}}]
