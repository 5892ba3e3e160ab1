apiVersion: schedscope.dev/v1
kind: ClusterDump
serverVersion: v0.0.0-master+$Format:%H$
capturedAt: '2027-01-01T17:26:00Z'
redacted: false
resources:
- {apiVersion: v1, kind: Pod, resource: pods, outcome: Listed}
- {apiVersion: v1, kind: Node, resource: nodes, outcome: Listed}
- {apiVersion: scheduling.k8s.io/v1alpha2, kind: PodGroup, resource: podgroups, outcome: NotServed}
- {apiVersion: resource.k8s.io/v1, kind: ResourceClaim, resource: resourceclaims, outcome: Listed}
- {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, resource: resourceclaimtemplates, outcome: Listed}
- {apiVersion: resource.k8s.io/v1, kind: ResourceSlice, resource: resourceslices, outcome: Listed}
- {apiVersion: resource.k8s.io/v1beta2, kind: DeviceTaintRule, resource: devicetaintrules, outcome: Listed}
- {apiVersion: resource.k8s.io/v1, kind: DeviceClass, resource: deviceclasses, outcome: Listed}
- {apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, resource: volumeattachments, outcome: Listed}
- {apiVersion: v1, kind: PersistentVolumeClaim, resource: persistentvolumeclaims, outcome: Listed}
- {apiVersion: v1, kind: PersistentVolume, resource: persistentvolumes, outcome: Listed}
- {apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, resource: csistoragecapacities, outcome: Listed}
- {apiVersion: storage.k8s.io/v1, kind: CSINode, resource: csinodes, outcome: Listed}
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, resource: csidrivers, outcome: Listed}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, resource: storageclasses, outcome: Listed}
- {apiVersion: apps/v1, kind: StatefulSet, resource: statefulsets, outcome: Listed}
- {apiVersion: apps/v1, kind: ReplicaSet, resource: replicasets, outcome: Listed}
- {apiVersion: v1, kind: ReplicationController, resource: replicationcontrollers, outcome: Listed}
- {apiVersion: v1, kind: Service, resource: services, outcome: Listed}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, resource: poddisruptionbudgets, outcome: Listed}
- {apiVersion: v1, kind: ResourceQuota, resource: resourcequotas, outcome: Listed}
- {apiVersion: v1, kind: LimitRange, resource: limitranges, outcome: Listed}
- {apiVersion: node.k8s.io/v1, kind: RuntimeClass, resource: runtimeclasses, outcome: Listed}
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, resource: priorityclasses, outcome: Listed}
- {apiVersion: v1, kind: Namespace, resource: namespaces, outcome: Listed}
- {apiVersion: apps/v1, kind: Deployment, resource: deployments, outcome: Listed}
- {apiVersion: apps/v1, kind: DaemonSet, resource: daemonsets, outcome: Listed}
- {apiVersion: batch/v1, kind: Job, resource: jobs, outcome: Listed}
- {apiVersion: batch/v1, kind: CronJob, resource: cronjobs, outcome: Listed}
- {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, resource: horizontalpodautoscalers, outcome: Listed}
- {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, resource: mutatingwebhookconfigurations, outcome: Listed}
- {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, resource: validatingwebhookconfigurations, outcome: Listed}
- {apiVersion: v1, kind: Event, resource: events, outcome: Listed}
schedulers: []
---
apiVersion: v1
kind: Pod
metadata:
  name: api-656ff64f8f-jknl4
  generateName: api-656ff64f8f-
  namespace: case-24
  uid: 3901ec53-7a29-47f1-ad93-32a50b2b9b0c
  resourceVersion: '581'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: api, pod-template-hash: 656ff64f8f, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: api-656ff64f8f, uid: 5b6c1101-27eb-4bf8-a079-aea0f4989b03, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-1
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: normal
  priority: 0
  preemptionPolicy: PreemptLowerPriority
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: api}
    nodeTaintsPolicy: Honor
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: api-656ff64f8f-vtpxh
  generateName: api-656ff64f8f-
  namespace: case-24
  uid: c5760d41-0b84-473d-bed1-c55044212caf
  resourceVersion: '626'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: api, pod-template-hash: 656ff64f8f, topology.kubernetes.io/zone: zone-2}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: api-656ff64f8f, uid: 5b6c1101-27eb-4bf8-a079-aea0f4989b03, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-4
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: normal
  priority: 0
  preemptionPolicy: PreemptLowerPriority
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: api}
    nodeTaintsPolicy: Honor
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: cache-0
  generateName: cache-
  namespace: case-24
  uid: 6532499a-904b-4bc0-8e2b-53d435e890ac
  resourceVersion: '547'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: cache, apps.kubernetes.io/pod-index: '0', controller-revision-hash: cache-74cc9dcc6f, statefulset.kubernetes.io/pod-name: cache-0, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: cache, uid: 516efcb8-a346-406c-b043-7a5aab4a5119, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-0
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: normal
  priority: 0
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: cache-1
  generateName: cache-
  namespace: case-24
  uid: d187415b-afb2-4894-9272-77394d9feaa4
  resourceVersion: '2759'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:51Z'
  labels: {app: cache, apps.kubernetes.io/pod-index: '1', controller-revision-hash: cache-5bc499fc8, statefulset.kubernetes.io/pod-name: cache-1, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: cache, uid: 516efcb8-a346-406c-b043-7a5aab4a5119, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:2
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-3
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: normal
  priority: 0
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:51Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:52Z'}
  - {type: ContainersReady, status: 'False', lastTransitionTime: '2027-01-01T17:25:52Z'}
  - {type: Ready, status: 'False', lastTransitionTime: '2027-01-01T17:25:52Z'}
  startTime: '2027-01-01T17:25:52Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: false
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: db-7c87bccc4-9ldlz
  generateName: db-7c87bccc4-
  namespace: case-24
  uid: 2b186c89-9f3a-484f-a541-5821dcef2603
  resourceVersion: '651'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: db, pod-template-hash: 7c87bccc4, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: db-7c87bccc4, uid: d792a192-8943-41a3-aed7-5c740df5b3de, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '2'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-2
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: db}
    nodeTaintsPolicy: Honor
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: db-7c87bccc4-f2g5x
  generateName: db-7c87bccc4-
  namespace: case-24
  uid: 97c00487-9223-4c5f-9c18-f03e4b6d3b25
  resourceVersion: '596'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: db, pod-template-hash: 7c87bccc4, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: db-7c87bccc4, uid: d792a192-8943-41a3-aed7-5c740df5b3de, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '2'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-3
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: db}
    nodeTaintsPolicy: Honor
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: db-7c87bccc4-qwd6h
  generateName: db-7c87bccc4-
  namespace: case-24
  uid: 6d513176-5f77-4008-83de-97bad51ea856
  resourceVersion: '637'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: db, pod-template-hash: 7c87bccc4, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: db-7c87bccc4, uid: d792a192-8943-41a3-aed7-5c740df5b3de, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '2'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-0
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: db}
    nodeTaintsPolicy: Honor
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  generateName: web-
  namespace: case-24
  uid: d31b2dd2-b041-44ea-af9d-a97a02c4f470
  resourceVersion: '573'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: web, apps.kubernetes.io/pod-index: '0', controller-revision-hash: web-589c67d689, statefulset.kubernetes.io/pod-name: web-0, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: web, uid: 0e1c6d36-7d12-4382-a119-762a8b500b38, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-0
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: normal
  priority: 0
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1
  generateName: web-
  namespace: case-24
  uid: 376d2099-fb90-49f1-8f2b-53b50e5078c1
  resourceVersion: '690'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: web, apps.kubernetes.io/pod-index: '1', controller-revision-hash: web-589c67d689, statefulset.kubernetes.io/pod-name: web-1, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: web, uid: 0e1c6d36-7d12-4382-a119-762a8b500b38, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-24}
  nodeName: case-24-3
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: normal
  priority: 0
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z'}
  startTime: '2027-01-01T17:25:38Z'
  containerStatuses:
  - name: app
    state:
      running: {}
    lastState: {}
    ready: true
    restartCount: 0
    started: true
  qosClass: Burstable
---
apiVersion: v1
kind: Node
metadata:
  name: case-24-0
  uid: 1b354955-0a7b-435b-872e-669d8aa4cf6d
  resourceVersion: '486'
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {case: case-24, kubernetes.io/hostname: case-24-0, topology.kubernetes.io/zone: zone-1}
spec: {}
status:
  capacity: {cpu: '4', memory: 16Gi, pods: '110'}
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: null}
  nodeInfo: {kubeletVersion: ''}
---
apiVersion: v1
kind: Node
metadata:
  name: case-24-1
  uid: cf820a59-a2c9-46fb-9b74-bfb62b80f49d
  resourceVersion: '490'
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {case: case-24, kubernetes.io/hostname: case-24-1, topology.kubernetes.io/zone: zone-0}
spec: {}
status:
  capacity: {cpu: '2', memory: 16Gi, pods: '110'}
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: null}
  nodeInfo: {kubeletVersion: ''}
---
apiVersion: v1
kind: Node
metadata:
  name: case-24-2
  uid: 7bccd61d-43f7-43eb-85b1-a7433d438b6a
  resourceVersion: '497'
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {case: case-24, kubernetes.io/hostname: case-24-2, topology.kubernetes.io/zone: zone-0}
spec: {}
status:
  capacity: {cpu: '2', memory: 16Gi, pods: '110'}
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: null}
  nodeInfo: {kubeletVersion: ''}
---
apiVersion: v1
kind: Node
metadata:
  name: case-24-3
  uid: 25f35090-3d0a-4d4e-a825-31d69ac94173
  resourceVersion: '501'
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {case: case-24, kubernetes.io/hostname: case-24-3, topology.kubernetes.io/zone: zone-0}
spec: {}
status:
  capacity: {cpu: '4', memory: 16Gi, pods: '110'}
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: null}
  nodeInfo: {kubeletVersion: ''}
---
apiVersion: v1
kind: Node
metadata:
  name: case-24-4
  uid: 622f8c17-99a7-4c91-b3c8-bdaf707b19fa
  resourceVersion: '502'
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {case: case-24, kubernetes.io/hostname: case-24-4, topology.kubernetes.io/zone: zone-2}
spec: {}
status:
  capacity: {cpu: '2', memory: 16Gi, pods: '110'}
  allocatable: {cpu: '2', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: null}
  nodeInfo: {kubeletVersion: ''}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, namespace: case-24, uid: 516efcb8-a346-406c-b043-7a5aab4a5119, resourceVersion: '2803', generation: 3, creationTimestamp: '2027-01-01T17:25:38Z'}
spec:
  replicas: 2
  selector:
    matchLabels: {app: cache}
  template:
    metadata:
      labels: {app: cache}
    spec:
      containers:
      - name: app
        image: example.com/app:2
        resources:
          requests: {cpu: '1'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-24}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: normal
  podManagementPolicy: OrderedReady
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  revisionHistoryLimit: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
status: {observedGeneration: 3, replicas: 2, readyReplicas: 1, currentReplicas: 1, updatedReplicas: 1, currentRevision: cache-74cc9dcc6f, updateRevision: cache-5bc499fc8, availableReplicas: 1}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web, namespace: case-24, uid: 0e1c6d36-7d12-4382-a119-762a8b500b38, resourceVersion: '705', generation: 1, creationTimestamp: '2027-01-01T17:25:38Z'}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: '1'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-24}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: normal
  podManagementPolicy: OrderedReady
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  revisionHistoryLimit: 10
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
status: {observedGeneration: 1, replicas: 2, readyReplicas: 2, currentReplicas: 2, updatedReplicas: 2, currentRevision: web-589c67d689, updateRevision: web-589c67d689, availableReplicas: 2}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: api-656ff64f8f
  namespace: case-24
  uid: 5b6c1101-27eb-4bf8-a079-aea0f4989b03
  resourceVersion: '2244'
  generation: 2
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: api, pod-template-hash: 656ff64f8f}
  annotations: {deployment.kubernetes.io/desired-replicas: '2', deployment.kubernetes.io/max-replicas: '3', deployment.kubernetes.io/revision: '1'}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: api, uid: 1a540614-98fb-4e93-93ce-dfb86aaeeacf, controller: true, blockOwnerDeletion: true}
spec:
  replicas: 2
  selector:
    matchLabels: {app: api, pod-template-hash: 656ff64f8f}
  template:
    metadata:
      labels: {app: api, pod-template-hash: 656ff64f8f}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: '1'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-24}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: normal
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {app: api}
        nodeTaintsPolicy: Honor
status: {replicas: 2, readyReplicas: 2, availableReplicas: 2, observedGeneration: 2}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: db-7c87bccc4
  namespace: case-24
  uid: d792a192-8943-41a3-aed7-5c740df5b3de
  resourceVersion: '688'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {app: db, pod-template-hash: 7c87bccc4}
  annotations: {deployment.kubernetes.io/desired-replicas: '3', deployment.kubernetes.io/max-replicas: '4', deployment.kubernetes.io/revision: '1'}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: db, uid: fe3c48f7-3daf-4fec-a3a0-aa5b882878d0, controller: true, blockOwnerDeletion: true}
spec:
  replicas: 3
  selector:
    matchLabels: {app: db, pod-template-hash: 7c87bccc4}
  template:
    metadata:
      labels: {app: db, pod-template-hash: 7c87bccc4}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: '2'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-24}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: high
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {app: db}
        nodeTaintsPolicy: Honor
status: {replicas: 3, readyReplicas: 3, availableReplicas: 3, observedGeneration: 1}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db, namespace: case-24, uid: da3d4c69-8a86-4cd1-8c32-b4a15ccf0aec, resourceVersion: '676', generation: 1, creationTimestamp: '2027-01-01T17:25:38Z'}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: db}
status:
  observedGeneration: 1
  disruptionsAllowed: 2
  currentHealthy: 3
  desiredHealthy: 1
  expectedPods: 3
  conditions:
  - {type: DisruptionAllowed, status: 'True', observedGeneration: 1, lastTransitionTime: '2027-01-01T17:25:38Z', reason: SufficientPods, message: ''}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: case-24, uid: eff8ba31-4231-4a1e-ac77-a59fb8fed6a8, resourceVersion: '708', generation: 1, creationTimestamp: '2027-01-01T17:25:38Z'}
spec:
  minAvailable: 50%
  selector:
    matchLabels: {app: web}
status:
  observedGeneration: 1
  disruptionsAllowed: 1
  currentHealthy: 2
  desiredHealthy: 1
  expectedPods: 2
  conditions:
  - {type: DisruptionAllowed, status: 'True', observedGeneration: 1, lastTransitionTime: '2027-01-01T17:25:38Z', reason: SufficientPods, message: ''}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: high, uid: 66900961-f3ca-46ad-8fbd-af3980f75ac2, resourceVersion: '228', generation: 1, creationTimestamp: '2027-01-01T17:25:37Z'}
value: 100
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: low, uid: 3e335126-1502-4fd3-8d5b-314945836346, resourceVersion: '230', generation: 1, creationTimestamp: '2027-01-01T17:25:37Z'}
value: -10
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: normal, uid: b6d4043d-179a-4e1e-9ade-dec8ace4ad13, resourceVersion: '229', generation: 1, creationTimestamp: '2027-01-01T17:25:37Z'}
value: 0
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: system-cluster-critical, uid: a1879114-05dd-4b74-bb85-2fafb6fff66f, resourceVersion: '74', generation: 1, creationTimestamp: '2027-01-01T17:25:36Z'}
value: 2000000000
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: system-node-critical, uid: d25d9243-5a69-4c2c-9050-e1745c8913cc, resourceVersion: '73', generation: 1, creationTimestamp: '2027-01-01T17:25:36Z'}
value: 2000001000
preemptionPolicy: PreemptLowerPriority
---
apiVersion: v1
kind: Namespace
metadata:
  name: case-24
  uid: 1c7c83c0-7031-4f53-a2e9-132196348da5
  resourceVersion: '460'
  creationTimestamp: '2027-01-01T17:25:38Z'
  labels: {kubernetes.io/metadata.name: case-24}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
  namespace: case-24
  uid: 1a540614-98fb-4e93-93ce-dfb86aaeeacf
  resourceVersion: '2254'
  generation: 2
  creationTimestamp: '2027-01-01T17:25:38Z'
  annotations: {deployment.kubernetes.io/revision: '1'}
spec:
  replicas: 2
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: '1'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-24}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: normal
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {app: api}
        nodeTaintsPolicy: Honor
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 25%, maxSurge: 25%}
  revisionHistoryLimit: 10
  progressDeadlineSeconds: 600
status:
  observedGeneration: 2
  replicas: 2
  updatedReplicas: 2
  readyReplicas: 2
  availableReplicas: 2
  conditions:
  - {type: Available, status: 'True', lastTransitionTime: '2027-01-01T17:25:45Z', reason: MinimumReplicasAvailable, message: Deployment has minimum availability.}
  - {type: Progressing, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z', reason: NewReplicaSetAvailable, message: ReplicaSet "api-656ff64f8f" has successfully progressed.}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db
  namespace: case-24
  uid: fe3c48f7-3daf-4fec-a3a0-aa5b882878d0
  resourceVersion: '707'
  generation: 1
  creationTimestamp: '2027-01-01T17:25:38Z'
  annotations: {deployment.kubernetes.io/revision: '1'}
spec:
  replicas: 3
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: '2'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-24}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: high
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {app: db}
        nodeTaintsPolicy: Honor
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  revisionHistoryLimit: 10
  progressDeadlineSeconds: 600
status:
  observedGeneration: 1
  replicas: 3
  updatedReplicas: 3
  readyReplicas: 3
  availableReplicas: 3
  conditions:
  - {type: Available, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z', reason: MinimumReplicasAvailable, message: Deployment has minimum availability.}
  - {type: Progressing, status: 'True', lastTransitionTime: '2027-01-01T17:25:38Z', reason: NewReplicaSetAvailable, message: ReplicaSet "db-7c87bccc4" has successfully progressed.}
