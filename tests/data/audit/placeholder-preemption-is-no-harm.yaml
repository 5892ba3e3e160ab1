apiVersion: v1
kind: Node
metadata:
  name: n1
  uid: 787fe8b1-0efd-5631-b8a0-4b16b7d24409
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {kubernetes.io/hostname: n1, kubernetes.io/os: linux, kubernetes.io/arch: amd64, topology.kubernetes.io/zone: zone-a, karpenter.sh/nodepool: general, karpenter.sh/capacity-type: on-demand,
    karpenter.sh/initialized: 'true', karpenter.sh/registered: 'true', node.kubernetes.io/instance-type: m6i.xlarge}
spec: {providerID: 'aws:///zone-a/i-n1'}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  capacity: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastHeartbeatTime: '2026-03-09T10:00:00Z'}
  nodeInfo: {kubeletVersion: v1.35.2}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  uid: be73d37a-f584-5960-b59c-e550fce5c833
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {kubernetes.io/hostname: n2, kubernetes.io/os: linux, kubernetes.io/arch: amd64, topology.kubernetes.io/zone: zone-a, karpenter.sh/nodepool: general, karpenter.sh/capacity-type: on-demand,
    karpenter.sh/initialized: 'true', karpenter.sh/registered: 'true', node.kubernetes.io/instance-type: m6i.xlarge}
spec: {providerID: 'aws:///zone-a/i-n2'}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  capacity: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastHeartbeatTime: '2026-03-09T10:00:00Z'}
  nodeInfo: {kubeletVersion: v1.35.2}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: general, uid: 2c506292-b697-55aa-9d90-061a0dc5fee3, creationTimestamp: '2026-03-01T08:00:00Z'}
spec:
  limits: {cpu: '100'}
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 0s}
  template:
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements:
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand]
status:
  resources: {cpu: '8', nodes: '2'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: placeholder, uid: 60383586-b9d3-54ce-baeb-9099bffa2ea0, creationTimestamp: '2026-03-01T08:00:00Z'}
value: -1
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  uid: a5fa3761-5abf-50bd-a4e9-8abdffe386b5
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {kubernetes.io/hostname: n3, kubernetes.io/os: linux, kubernetes.io/arch: amd64, topology.kubernetes.io/zone: zone-a, karpenter.sh/nodepool: general, karpenter.sh/capacity-type: on-demand,
    karpenter.sh/initialized: 'true', karpenter.sh/registered: 'true', node.kubernetes.io/instance-type: m6i.xlarge}
spec: {providerID: 'aws:///zone-a/i-n3'}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  capacity: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastHeartbeatTime: '2026-03-09T10:00:00Z'}
  nodeInfo: {kubeletVersion: v1.35.2}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: lab, uid: 4eb0cefa-0729-5238-8516-8c1bac1157a9, creationTimestamp: '2026-03-01T08:00:00Z'}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: main
        image: example.test/app:1
        resources:
          requests: {cpu: '3', memory: 128Mi}
      priority: 0
status: {replicas: 2, readyReplicas: 2, availableReplicas: 2, updatedReplicas: 2}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: web-6d5f8c7b9
  namespace: lab
  uid: 35f16519-7fb6-517b-8dc5-1a035a21deb6
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: web, pod-template-hash: 6d5f8c7b9}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: web, uid: 4eb0cefa-0729-5238-8516-8c1bac1157a9, controller: true}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web, pod-template-hash: 6d5f8c7b9}
  template:
    metadata:
      labels: {app: web, pod-template-hash: 6d5f8c7b9}
    spec:
      containers:
      - name: main
        image: example.test/app:1
        resources:
          requests: {cpu: '3', memory: 128Mi}
      priority: 0
status: {replicas: 2, readyReplicas: 2, availableReplicas: 2}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-6d5f8c7b9-bbbbb
  namespace: lab
  uid: 8e907ecb-3a2c-53c5-b24f-5ae9e81a9fc3
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: web, pod-template-hash: 6d5f8c7b9}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-6d5f8c7b9, uid: 35f16519-7fb6-517b-8dc5-1a035a21deb6, controller: true}
spec:
  containers:
  - name: main
    image: example.test/app:1
    resources:
      requests: {cpu: '3', memory: 128Mi}
  priority: 0
  nodeName: n1
  tolerations:
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
status:
  phase: Running
  startTime: '2026-03-01T08:00:00Z'
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:05Z'}
  containerStatuses:
  - name: main
    ready: true
    restartCount: 0
    image: example.test/app:1
    state:
      running: {startedAt: '2026-03-01T08:00:05Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-6d5f8c7b9-ccccc
  namespace: lab
  uid: aa422ff0-4105-58ef-a979-6c9cfe1b49c7
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: web, pod-template-hash: 6d5f8c7b9}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-6d5f8c7b9, uid: 35f16519-7fb6-517b-8dc5-1a035a21deb6, controller: true}
spec:
  containers:
  - name: main
    image: example.test/app:1
    resources:
      requests: {cpu: '3', memory: 128Mi}
  priority: 0
  nodeName: n2
  tolerations:
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
status:
  phase: Running
  startTime: '2026-03-01T08:00:00Z'
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:05Z'}
  containerStatuses:
  - name: main
    ready: true
    restartCount: 0
    image: example.test/app:1
    state:
      running: {startedAt: '2026-03-01T08:00:05Z'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: lab, uid: a3b3b31d-4e7e-5d90-8c9c-1e537b028661, creationTimestamp: '2026-03-01T08:00:00Z', generation: 1}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: web}
status: {observedGeneration: 1, expectedPods: 2, currentHealthy: 2, desiredHealthy: 1, disruptionsAllowed: 1}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: placeholder, namespace: lab, uid: c4768d4c-c12b-58b8-b434-72d9e4df6573, creationTimestamp: '2026-03-01T08:00:00Z'}
spec:
  replicas: 1
  selector:
    matchLabels: {app: placeholder}
  template:
    metadata:
      labels: {app: placeholder}
    spec:
      containers:
      - name: main
        image: example.test/pause:3.10
        resources:
          requests: {cpu: '3', memory: 128Mi}
      priority: -1
      priorityClassName: placeholder
      terminationGracePeriodSeconds: 0
status: {replicas: 1, readyReplicas: 1, availableReplicas: 1, updatedReplicas: 1}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: placeholder-6d5f8c7b9
  namespace: lab
  uid: 61f64904-a694-5500-86fa-1df1f6828af1
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: placeholder, pod-template-hash: 6d5f8c7b9}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: placeholder, uid: c4768d4c-c12b-58b8-b434-72d9e4df6573, controller: true}
spec:
  replicas: 1
  selector:
    matchLabels: {app: placeholder, pod-template-hash: 6d5f8c7b9}
  template:
    metadata:
      labels: {app: placeholder, pod-template-hash: 6d5f8c7b9}
    spec:
      containers:
      - name: main
        image: example.test/pause:3.10
        resources:
          requests: {cpu: '3', memory: 128Mi}
      priority: -1
      priorityClassName: placeholder
      terminationGracePeriodSeconds: 0
status: {replicas: 1, readyReplicas: 1, availableReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: placeholder-6d5f8c7b9-bbbbb
  namespace: lab
  uid: fe2b88bb-2e7b-555c-88cc-00ca14b1c0d4
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: placeholder, pod-template-hash: 6d5f8c7b9}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: placeholder-6d5f8c7b9, uid: 61f64904-a694-5500-86fa-1df1f6828af1, controller: true}
spec:
  containers:
  - name: main
    image: example.test/pause:3.10
    resources:
      requests: {cpu: '3', memory: 128Mi}
  priority: -1
  priorityClassName: placeholder
  terminationGracePeriodSeconds: 0
  nodeName: n3
  tolerations:
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
status:
  phase: Running
  startTime: '2026-03-01T08:00:00Z'
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:05Z'}
  containerStatuses:
  - name: main
    ready: true
    restartCount: 0
    image: example.test/pause:3.10
    state:
      running: {startedAt: '2026-03-01T08:00:05Z'}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: proxy, namespace: kube-system, uid: 3aaef9c2-7c47-5615-8940-abbdd4262d57, creationTimestamp: '2026-03-01T08:00:00Z'}
spec:
  selector:
    matchLabels: {app: proxy}
  template:
    metadata:
      labels: {app: proxy}
    spec:
      containers:
      - name: main
        image: example.test/app:1
        resources:
          requests: {cpu: 50m, memory: 128Mi}
      tolerations:
      - {operator: Exists}
status: {desiredNumberScheduled: 3, currentNumberScheduled: 3, numberReady: 3}
---
apiVersion: v1
kind: Pod
metadata:
  name: proxy-n1
  namespace: kube-system
  uid: 2a84c242-7fec-5f58-a72e-59aebd8cb865
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: proxy}
  ownerReferences:
  - {apiVersion: apps/v1, kind: DaemonSet, name: proxy, uid: 3aaef9c2-7c47-5615-8940-abbdd4262d57, controller: true}
spec:
  containers:
  - name: main
    image: example.test/app:1
    resources:
      requests: {cpu: 50m, memory: 128Mi}
  tolerations:
  - {operator: Exists}
  nodeName: n1
status:
  phase: Running
  startTime: '2026-03-01T08:00:00Z'
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:05Z'}
  containerStatuses:
  - name: main
    ready: true
    restartCount: 0
    image: example.test/app:1
    state:
      running: {startedAt: '2026-03-01T08:00:05Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: proxy-n2
  namespace: kube-system
  uid: 52eb4d5e-4c67-5fbe-b892-d54c09a09eaa
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: proxy}
  ownerReferences:
  - {apiVersion: apps/v1, kind: DaemonSet, name: proxy, uid: 3aaef9c2-7c47-5615-8940-abbdd4262d57, controller: true}
spec:
  containers:
  - name: main
    image: example.test/app:1
    resources:
      requests: {cpu: 50m, memory: 128Mi}
  tolerations:
  - {operator: Exists}
  nodeName: n2
status:
  phase: Running
  startTime: '2026-03-01T08:00:00Z'
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:05Z'}
  containerStatuses:
  - name: main
    ready: true
    restartCount: 0
    image: example.test/app:1
    state:
      running: {startedAt: '2026-03-01T08:00:05Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: proxy-n3
  namespace: kube-system
  uid: 8946baa5-40a9-5e9f-8949-eb332913df21
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {app: proxy}
  ownerReferences:
  - {apiVersion: apps/v1, kind: DaemonSet, name: proxy, uid: 3aaef9c2-7c47-5615-8940-abbdd4262d57, controller: true}
spec:
  containers:
  - name: main
    image: example.test/app:1
    resources:
      requests: {cpu: 50m, memory: 128Mi}
  tolerations:
  - {operator: Exists}
  nodeName: n3
status:
  phase: Running
  startTime: '2026-03-01T08:00:00Z'
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2026-03-01T08:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2026-03-01T08:00:05Z'}
  containerStatuses:
  - name: main
    ready: true
    restartCount: 0
    image: example.test/app:1
    state:
      running: {startedAt: '2026-03-01T08:00:05Z'}
---
apiVersion: v1
kind: Namespace
metadata:
  name: kube-system
  uid: e4c0de30-8d43-52a2-b82c-5e4c3c159fd0
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: kube-system}
---
apiVersion: v1
kind: Namespace
metadata:
  name: lab
  uid: 717bac44-860c-5468-9137-0797a851eaab
  creationTimestamp: '2026-03-01T08:00:00Z'
  labels: {kubernetes.io/metadata.name: lab}
