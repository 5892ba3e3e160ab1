apiVersion: schedscope.dev/v1
kind: ClusterDump
serverVersion: v0.0.0-master+$Format:%H$
capturedAt: '2027-01-01T17:00:59Z'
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
  name: queue-5b5c766cfd-hlcjr
  generateName: queue-5b5c766cfd-
  namespace: case-73
  uid: d956ca2a-61db-48d6-9e6c-2e3b1335bc48
  resourceVersion: '2591'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:50Z'
  labels: {app: queue, pod-template-hash: 5b5c766cfd, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: queue-5b5c766cfd, uid: 1d770430-8a45-4ed7-bb04-01133bdf3e8d, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:2
    resources:
      requests: {cpu: 1500m}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-0
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: low
  priority: -10
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:50Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:50Z'}
  - {type: ContainersReady, status: 'False', lastTransitionTime: '2027-01-01T17:00:50Z'}
  - {type: Ready, status: 'False', lastTransitionTime: '2027-01-01T17:00:50Z'}
  startTime: '2027-01-01T17:00:50Z'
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
  name: queue-5b5c766cfd-m6trq
  generateName: queue-5b5c766cfd-
  namespace: case-73
  uid: 87e9d090-7fc5-453d-ab43-7ba962ff7c6a
  resourceVersion: '2593'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:50Z'
  labels: {app: queue, pod-template-hash: 5b5c766cfd, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: queue-5b5c766cfd, uid: 1d770430-8a45-4ed7-bb04-01133bdf3e8d, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:2
    resources:
      requests: {cpu: 1500m}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-1
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: low
  priority: -10
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:50Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:50Z'}
  - {type: ContainersReady, status: 'False', lastTransitionTime: '2027-01-01T17:00:50Z'}
  - {type: Ready, status: 'False', lastTransitionTime: '2027-01-01T17:00:50Z'}
  startTime: '2027-01-01T17:00:50Z'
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
  name: queue-6666c9c57-6jd29
  generateName: queue-6666c9c57-
  namespace: case-73
  uid: bc1abec2-d417-4e64-b347-b378cfaeea3a
  resourceVersion: '1427'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: queue, pod-template-hash: 6666c9c57, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: queue-6666c9c57, uid: 4a8d586f-9103-4ca1-9041-fdcc280d4939, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: 1500m}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-2
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: low
  priority: -10
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: queue-6666c9c57-f685g
  generateName: queue-6666c9c57-
  namespace: case-73
  uid: a090f1ea-1f41-48b4-abf0-d650deaf57b3
  resourceVersion: '1354'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: queue, pod-template-hash: 6666c9c57, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: queue-6666c9c57, uid: 4a8d586f-9103-4ca1-9041-fdcc280d4939, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: 1500m}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-3
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: low
  priority: -10
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: queue-6666c9c57-k595x
  generateName: queue-6666c9c57-
  namespace: case-73
  uid: 3a7733db-f251-4387-9e58-bb50deb117f6
  resourceVersion: '1438'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: queue, pod-template-hash: 6666c9c57, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: queue-6666c9c57, uid: 4a8d586f-9103-4ca1-9041-fdcc280d4939, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: 1500m}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-1
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: low
  priority: -10
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: web-8bf5d4df5-4vh2t
  generateName: web-8bf5d4df5-
  namespace: case-73
  uid: bc7d530a-a73f-4054-8cd0-5df43bc640b3
  resourceVersion: '1437'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: web, pod-template-hash: 8bf5d4df5, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-8bf5d4df5, uid: ae628625-c446-4c26-9f4e-3bb2f5a5b6cb, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-0
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: web-8bf5d4df5-k95rr
  generateName: web-8bf5d4df5-
  namespace: case-73
  uid: fa73ca78-260a-4e31-aa7f-ee10b6538be9
  resourceVersion: '1389'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: web, pod-template-hash: 8bf5d4df5, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-8bf5d4df5, uid: ae628625-c446-4c26-9f4e-3bb2f5a5b6cb, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-1
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: web-8bf5d4df5-kwcvr
  generateName: web-8bf5d4df5-
  namespace: case-73
  uid: e2a310d4-d08c-4c0a-9c49-5c7914008284
  resourceVersion: '1297'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: web, pod-template-hash: 8bf5d4df5, topology.kubernetes.io/zone: zone-0}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-8bf5d4df5, uid: ae628625-c446-4c26-9f4e-3bb2f5a5b6cb, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-2
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: web-8bf5d4df5-tq8s6
  generateName: web-8bf5d4df5-
  namespace: case-73
  uid: 608e6957-2dc1-462f-8093-5af2170cac06
  resourceVersion: '1408'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: web, pod-template-hash: 8bf5d4df5, topology.kubernetes.io/zone: zone-1}
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-8bf5d4df5, uid: ae628625-c446-4c26-9f4e-3bb2f5a5b6cb, controller: true, blockOwnerDeletion: true}
spec:
  containers:
  - name: app
    image: example.com/app:1
    resources:
      requests: {cpu: '1'}
    imagePullPolicy: IfNotPresent
  restartPolicy: Always
  terminationGracePeriodSeconds: 30
  nodeSelector: {case: case-73}
  nodeName: case-73-3
  schedulerName: default-scheduler
  tolerations:
  - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
  - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 300}
  priorityClassName: high
  priority: 100
  preemptionPolicy: PreemptLowerPriority
status:
  phase: Running
  conditions:
  - {type: PodScheduled, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: ContainersReady, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z'}
  startTime: '2027-01-01T17:00:39Z'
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
  name: case-73-0
  uid: 29a44bd5-5566-47e7-a0af-3f36e3de2b73
  resourceVersion: '1097'
  creationTimestamp: '2027-01-01T17:00:38Z'
  labels: {case: case-73, kubernetes.io/hostname: case-73-0, topology.kubernetes.io/zone: zone-0}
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
  name: case-73-1
  uid: 054eada7-abb7-4dd1-86fc-1afee617b187
  resourceVersion: '1096'
  creationTimestamp: '2027-01-01T17:00:38Z'
  labels: {case: case-73, kubernetes.io/hostname: case-73-1, topology.kubernetes.io/zone: zone-1}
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
  name: case-73-2
  uid: 3b494715-838b-4d07-9cd4-e4a3248643d6
  resourceVersion: '1105'
  creationTimestamp: '2027-01-01T17:00:38Z'
  labels: {case: case-73, kubernetes.io/hostname: case-73-2, topology.kubernetes.io/zone: zone-0}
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
  name: case-73-3
  uid: 6e8f79dc-c5a0-4ac1-82dd-32d420769445
  resourceVersion: '1115'
  creationTimestamp: '2027-01-01T17:00:38Z'
  labels: {case: case-73, kubernetes.io/hostname: case-73-3, topology.kubernetes.io/zone: zone-1}
spec: {}
status:
  capacity: {cpu: '4', memory: 16Gi, pods: '110'}
  allocatable: {cpu: '4', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: null}
  nodeInfo: {kubeletVersion: ''}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: queue-5b5c766cfd
  namespace: case-73
  uid: 1d770430-8a45-4ed7-bb04-01133bdf3e8d
  resourceVersion: '2659'
  generation: 3
  creationTimestamp: '2027-01-01T17:00:50Z'
  labels: {app: queue, pod-template-hash: 5b5c766cfd}
  annotations: {deployment.kubernetes.io/desired-replicas: '4', deployment.kubernetes.io/max-replicas: '5', deployment.kubernetes.io/revision: '2'}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: queue, uid: 108fc631-87e8-43f7-92c3-a6945607efeb, controller: true, blockOwnerDeletion: true}
spec:
  replicas: 2
  selector:
    matchLabels: {app: queue, pod-template-hash: 5b5c766cfd}
  template:
    metadata:
      labels: {app: queue, pod-template-hash: 5b5c766cfd}
    spec:
      containers:
      - name: app
        image: example.com/app:2
        resources:
          requests: {cpu: 1500m}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-73}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: low
status: {replicas: 2, observedGeneration: 3}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: queue-6666c9c57
  namespace: case-73
  uid: 4a8d586f-9103-4ca1-9041-fdcc280d4939
  resourceVersion: '2448'
  generation: 2
  creationTimestamp: '2027-01-01T17:00:38Z'
  labels: {app: queue, pod-template-hash: 6666c9c57}
  annotations: {deployment.kubernetes.io/desired-replicas: '4', deployment.kubernetes.io/max-replicas: '5', deployment.kubernetes.io/revision: '1'}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: queue, uid: 108fc631-87e8-43f7-92c3-a6945607efeb, controller: true, blockOwnerDeletion: true}
spec:
  replicas: 3
  selector:
    matchLabels: {app: queue, pod-template-hash: 6666c9c57}
  template:
    metadata:
      labels: {app: queue, pod-template-hash: 6666c9c57}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: 1500m}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-73}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: low
status: {replicas: 3, readyReplicas: 3, availableReplicas: 3, observedGeneration: 2}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: web-8bf5d4df5
  namespace: case-73
  uid: ae628625-c446-4c26-9f4e-3bb2f5a5b6cb
  resourceVersion: '1442'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:39Z'
  labels: {app: web, pod-template-hash: 8bf5d4df5}
  annotations: {deployment.kubernetes.io/desired-replicas: '4', deployment.kubernetes.io/max-replicas: '4', deployment.kubernetes.io/revision: '1'}
  ownerReferences:
  - {apiVersion: apps/v1, kind: Deployment, name: web, uid: 0d1a8309-f5b9-4c77-b9ff-80374eaa6669, controller: true, blockOwnerDeletion: true}
spec:
  replicas: 4
  selector:
    matchLabels: {app: web, pod-template-hash: 8bf5d4df5}
  template:
    metadata:
      labels: {app: web, pod-template-hash: 8bf5d4df5}
    spec:
      containers:
      - name: app
        image: example.com/app:1
        resources:
          requests: {cpu: '1'}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-73}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: high
status: {replicas: 4, readyReplicas: 4, availableReplicas: 4, observedGeneration: 1}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: high, uid: c96dfb5a-f8d8-4cf4-83cb-4ef3a4a43a07, resourceVersion: '227', generation: 1, creationTimestamp: '2027-01-01T17:00:37Z'}
value: 100
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: low, uid: 21243f7c-1289-4f80-9caa-90b04d002939, resourceVersion: '229', generation: 1, creationTimestamp: '2027-01-01T17:00:37Z'}
value: -10
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: normal, uid: 6c8f7d77-2df6-4666-ad5f-da19844191f6, resourceVersion: '228', generation: 1, creationTimestamp: '2027-01-01T17:00:37Z'}
value: 0
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: system-cluster-critical, uid: c8aa89a0-0ee3-4f89-8fde-9bf80c42d541, resourceVersion: '74', generation: 1, creationTimestamp: '2027-01-01T17:00:36Z'}
value: 2000000000
preemptionPolicy: PreemptLowerPriority
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: system-node-critical, uid: a30bb9f4-79f3-4f7a-8bbc-b9e203131105, resourceVersion: '73', generation: 1, creationTimestamp: '2027-01-01T17:00:36Z'}
value: 2000001000
preemptionPolicy: PreemptLowerPriority
---
apiVersion: v1
kind: Namespace
metadata:
  name: case-73
  uid: 4c755ad7-b1c7-48e2-9abc-a071a77ce73b
  resourceVersion: '1075'
  creationTimestamp: '2027-01-01T17:00:38Z'
  labels: {kubernetes.io/metadata.name: case-73}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue
  namespace: case-73
  uid: 108fc631-87e8-43f7-92c3-a6945607efeb
  resourceVersion: '2675'
  generation: 3
  creationTimestamp: '2027-01-01T17:00:38Z'
  annotations: {deployment.kubernetes.io/revision: '2'}
spec:
  replicas: 4
  selector:
    matchLabels: {app: queue}
  template:
    metadata:
      labels: {app: queue}
    spec:
      containers:
      - name: app
        image: example.com/app:2
        resources:
          requests: {cpu: 1500m}
        imagePullPolicy: IfNotPresent
      restartPolicy: Always
      terminationGracePeriodSeconds: 30
      nodeSelector: {case: case-73}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: low
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 25%, maxSurge: 25%}
  revisionHistoryLimit: 10
  progressDeadlineSeconds: 600
status:
  observedGeneration: 3
  replicas: 5
  updatedReplicas: 2
  readyReplicas: 3
  availableReplicas: 3
  conditions:
  - {type: Available, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z', reason: MinimumReplicasAvailable, message: Deployment has minimum availability.}
  - {type: Progressing, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z', reason: ReplicaSetUpdated, message: ReplicaSet "queue-5b5c766cfd" is progressing.}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: case-73
  uid: 0d1a8309-f5b9-4c77-b9ff-80374eaa6669
  resourceVersion: '1462'
  generation: 1
  creationTimestamp: '2027-01-01T17:00:38Z'
  annotations: {deployment.kubernetes.io/revision: '1'}
spec:
  replicas: 4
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
      nodeSelector: {case: case-73}
      schedulerName: default-scheduler
      tolerations:
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}
      priorityClassName: high
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  revisionHistoryLimit: 10
  progressDeadlineSeconds: 600
status:
  observedGeneration: 1
  replicas: 4
  updatedReplicas: 4
  readyReplicas: 4
  availableReplicas: 4
  conditions:
  - {type: Available, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z', reason: MinimumReplicasAvailable, message: Deployment has minimum availability.}
  - {type: Progressing, status: 'True', lastTransitionTime: '2027-01-01T17:00:39Z', reason: NewReplicaSetAvailable, message: ReplicaSet "web-8bf5d4df5" has successfully progressed.}
