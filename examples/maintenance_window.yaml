# Four pods and three nodes: a small node with no maintenance window, one with an imminent window, and one with a later window.
apiVersion: v1
kind: Node
metadata: {name: free}
status: {allocatable: {cpu: '1', memory: 4Gi, pods: '10'}}
---
apiVersion: v1
kind: Node
metadata: {name: soon, annotations: {example.com/maintenance-at: '2026-01-01T01:00:00Z'}}
status: {allocatable: {cpu: '4', memory: 4Gi, pods: '10'}}
---
apiVersion: v1
kind: Node
metadata: {name: later, annotations: {example.com/maintenance-at: '2026-01-01T12:00:00Z'}}
status: {allocatable: {cpu: '6', memory: 4Gi, pods: '10'}}
---
apiVersion: v1
kind: Pod
metadata: {name: a-service}
spec: {containers: [{name: main, image: web, resources: {requests: {cpu: '1'}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: b-half-an-hour, annotations: {example.com/runs-for: '1800'}}
spec: {containers: [{name: main, image: job, resources: {requests: {cpu: '3'}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: c-six-hours, annotations: {example.com/runs-for: '21600'}}
spec: {containers: [{name: main, image: job, resources: {requests: {cpu: '2'}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: d-one-day, annotations: {example.com/runs-for: '86400'}}
spec: {containers: [{name: main, image: job, resources: {requests: {cpu: '2'}}}]}
