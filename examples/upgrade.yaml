# A cluster on which Kubernetes v1.35 and v1.36 place the pod cache differently, which decides whether report fits.
apiVersion: v1
kind: Node
metadata: {name: node-a}
status:
  allocatable: {cpu: "10", memory: 100Gi, pods: "110"}
  nodeInfo: {kubeletVersion: v1.35.12}
---
apiVersion: v1
kind: Node
metadata: {name: node-b}
status:
  allocatable: {cpu: "10", memory: 100Gi, pods: "110"}
  nodeInfo: {kubeletVersion: v1.34.4}
---
apiVersion: v1
kind: Pod
metadata: {name: encoder}
spec:
  nodeName: node-a
  containers: [{name: main, image: encoder, resources: {requests: {cpu: "6", memory: 10Gi}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  nodeName: node-b
  containers: [{name: main, image: web, resources: {requests: {cpu: "3", memory: 40Gi}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: cache}
spec:
  containers: [{name: main, image: cache, resources: {requests: {cpu: 500m, memory: 20Gi}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: report}
spec:
  containers: [{name: main, image: report, resources: {requests: {cpu: "4", memory: 65Gi}}}]
