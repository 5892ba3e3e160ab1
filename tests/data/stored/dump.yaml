---
apiVersion: schedscope.dev/v1
capturedAt: "2027-01-08T06:45:37Z"
kind: ClusterDump
redacted: false
resources:
- apiVersion: v1
  kind: Pod
  outcome: Listed
  resource: pods
- apiVersion: v1
  kind: Node
  outcome: Listed
  resource: nodes
- apiVersion: scheduling.k8s.io/v1alpha2
  kind: PodGroup
  outcome: Listed
  resource: podgroups
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  outcome: Listed
  resource: resourceclaims
- apiVersion: resource.k8s.io/v1
  kind: ResourceClaimTemplate
  outcome: Listed
  resource: resourceclaimtemplates
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  outcome: Listed
  resource: resourceslices
- apiVersion: resource.k8s.io/v1
  kind: DeviceTaintRule
  outcome: Listed
  resource: devicetaintrules
- apiVersion: resource.k8s.io/v1
  kind: DeviceClass
  outcome: Listed
  resource: deviceclasses
- apiVersion: storage.k8s.io/v1
  kind: VolumeAttachment
  outcome: Listed
  resource: volumeattachments
- apiVersion: v1
  kind: PersistentVolumeClaim
  outcome: Listed
  resource: persistentvolumeclaims
- apiVersion: v1
  kind: PersistentVolume
  outcome: Listed
  resource: persistentvolumes
- apiVersion: storage.k8s.io/v1
  kind: CSIStorageCapacity
  outcome: Listed
  resource: csistoragecapacities
- apiVersion: storage.k8s.io/v1
  kind: CSINode
  outcome: Listed
  resource: csinodes
- apiVersion: storage.k8s.io/v1
  kind: CSIDriver
  outcome: Listed
  resource: csidrivers
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  outcome: Listed
  resource: storageclasses
- apiVersion: apps/v1
  kind: StatefulSet
  outcome: Listed
  resource: statefulsets
- apiVersion: apps/v1
  kind: ReplicaSet
  outcome: Listed
  resource: replicasets
- apiVersion: v1
  kind: ReplicationController
  outcome: Listed
  resource: replicationcontrollers
- apiVersion: v1
  kind: Service
  outcome: Listed
  resource: services
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  outcome: Listed
  resource: poddisruptionbudgets
- apiVersion: v1
  kind: ResourceQuota
  outcome: Listed
  resource: resourcequotas
- apiVersion: v1
  kind: LimitRange
  outcome: Listed
  resource: limitranges
- apiVersion: node.k8s.io/v1
  kind: RuntimeClass
  outcome: Listed
  resource: runtimeclasses
- apiVersion: scheduling.k8s.io/v1
  kind: PriorityClass
  outcome: Listed
  resource: priorityclasses
- apiVersion: v1
  kind: Namespace
  outcome: Listed
  resource: namespaces
- apiVersion: apps/v1
  kind: Deployment
  outcome: Listed
  resource: deployments
- apiVersion: apps/v1
  kind: DaemonSet
  outcome: Listed
  resource: daemonsets
- apiVersion: batch/v1
  kind: Job
  outcome: Listed
  resource: jobs
- apiVersion: batch/v1
  kind: CronJob
  outcome: Listed
  resource: cronjobs
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  outcome: Listed
  resource: horizontalpodautoscalers
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  outcome: NotServed
  resource: mutatingwebhookconfigurations
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  outcome: NotServed
  resource: validatingwebhookconfigurations
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  outcome: NotServed
  resource: validatingadmissionpolicies
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  outcome: NotServed
  resource: validatingadmissionpolicybindings
- apiVersion: v1
  kind: Event
  outcome: Listed
  resource: events
schedulers: []
serverVersion: v1.36.3+schedscope
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    app: web
    pod-template-hash: xwl9xnm
  name: web-xwl9xnm-8d7hp
  namespace: default
  ownerReferences:
  - apiVersion: apps/v1
    controller: true
    kind: ReplicaSet
    name: web-xwl9xnm
    uid: replicaset/default/web-xwl9xnm
  resourceVersion: "1799390734000023"
  uid: pod/default/web-xwl9xnm-8d7hp
spec:
  containers:
  - image: web
    imagePullPolicy: Always
    name: web
    resources:
      requests:
        cpu: "1"
  nodeName: n2
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  terminationGracePeriodSeconds: 30
status:
  conditions:
  - lastTransitionTime: "2027-01-08T06:45:34Z"
    status: "True"
    type: PodScheduled
  phase: Pending
  startTime: "2027-01-08T06:45:34Z"
---
apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    app: web
    pod-template-hash: xwl9xnm
  name: web-xwl9xnm-dvbwf
  namespace: default
  ownerReferences:
  - apiVersion: apps/v1
    controller: true
    kind: ReplicaSet
    name: web-xwl9xnm
    uid: replicaset/default/web-xwl9xnm
  resourceVersion: "1799390734000029"
  uid: pod/default/web-xwl9xnm-dvbwf
spec:
  containers:
  - image: web
    imagePullPolicy: Always
    name: web
    resources:
      requests:
        cpu: "1"
  nodeName: n1
  priority: 0
  restartPolicy: Always
  schedulerName: default-scheduler
  terminationGracePeriodSeconds: 30
status:
  conditions:
  - lastTransitionTime: "2027-01-08T06:45:34Z"
    status: "True"
    type: PodScheduled
  phase: Pending
  startTime: "2027-01-08T06:45:34Z"
---
apiVersion: v1
kind: Node
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    kubernetes.io/hostname: n1
  name: n1
  resourceVersion: "1799390734000006"
  uid: node//n1
spec: {}
status:
  allocatable:
    cpu: "4"
    memory: 16Gi
    pods: "110"
---
apiVersion: v1
kind: Node
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    kubernetes.io/hostname: n2
  name: n2
  resourceVersion: "1799390734000007"
  uid: node//n2
spec: {}
status:
  allocatable:
    cpu: "4"
    memory: 16Gi
    pods: "110"
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2027-01-08T06:45:34Z"
  generation: 2
  labels:
    app: web
    pod-template-hash: xwl9xnm
  name: web-xwl9xnm
  namespace: default
  ownerReferences:
  - apiVersion: apps/v1
    controller: true
    kind: Deployment
    name: web
    uid: deployment/default/web
  resourceVersion: "1799390734000033"
  uid: replicaset/default/web-xwl9xnm
spec:
  minReadySeconds: 0
  replicas: 2
  selector:
    matchLabels:
      app: web
      pod-template-hash: xwl9xnm
  template:
    metadata:
      labels:
        app: web
        pod-template-hash: xwl9xnm
    spec:
      containers:
      - image: web
        name: web
        resources:
          requests:
            cpu: "1"
status:
  availableReplicas: 2
  observedGeneration: 2
  readyReplicas: 2
  replicas: 2
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  name: web
  namespace: default
  resourceVersion: "1799390734000030"
  uid: poddisruptionbudget/default/web
spec:
  maxUnavailable: 0
  selector:
    matchLabels:
      app: web
status:
  currentHealthy: 2
  desiredHealthy: 2
  disruptionsAllowed: 0
  expectedPods: 2
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  name: system-cluster-critical
  resourceVersion: "1799390734000018"
  uid: priorityclass//system-cluster-critical
value: 2000000000
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  name: system-node-critical
  resourceVersion: "1799390734000019"
  uid: priorityclass//system-node-critical
value: 2000001000
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    kubernetes.io/metadata.name: default
  name: default
  resourceVersion: "1799390734000001"
  uid: namespace//default
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    kubernetes.io/metadata.name: kube-node-lease
  name: kube-node-lease
  resourceVersion: "1799390734000002"
  uid: namespace//kube-node-lease
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    kubernetes.io/metadata.name: kube-public
  name: kube-public
  resourceVersion: "1799390734000003"
  uid: namespace//kube-public
---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  labels:
    kubernetes.io/metadata.name: kube-system
  name: kube-system
  resourceVersion: "1799390734000004"
  uid: namespace//kube-system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2027-01-08T06:45:34Z"
  generation: 1
  name: web
  namespace: default
  resourceVersion: "1799390734000034"
  uid: deployment/default/web
spec:
  progressDeadlineSeconds: 600
  replicas: 2
  revisionHistoryLimit: 10
  selector:
    matchLabels:
      app: web
  strategy:
    rollingUpdate:
      maxSurge: 25%
      maxUnavailable: 25%
    type: RollingUpdate
  template:
    metadata:
      labels:
        app: web
    spec:
      containers:
      - image: web
        name: web
        resources:
          requests:
            cpu: "1"
status:
  availableReplicas: 2
  conditions:
  - reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 1
  readyReplicas: 2
  replicas: 2
  updatedReplicas: 2
---
apiVersion: v1
eventTime: "2027-01-08T06:45:34.000001Z"
firstTimestamp: null
involvedObject:
  apiVersion: v1
  kind: Pod
  name: web-xwl9xnm-8d7hp
  namespace: default
  resourceVersion: "17"
  uid: pod/default/web-xwl9xnm-8d7hp
kind: Event
lastTimestamp: null
message: Successfully assigned default/web-xwl9xnm-8d7hp to n2
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  name: web-xwl9xnm-8d7hp.18f8b856c8330fe8
  namespace: default
  resourceVersion: "1799390734000025"
  uid: event/default/web-xwl9xnm-8d7hp.18f8b856c8330fe8
reason: Scheduled
reportingComponent: default-scheduler
source: {}
type: Normal
---
apiVersion: v1
eventTime: "2027-01-08T06:45:34.100001Z"
firstTimestamp: null
involvedObject:
  apiVersion: v1
  kind: Pod
  name: web-xwl9xnm-dvbwf
  namespace: default
  resourceVersion: "21"
  uid: pod/default/web-xwl9xnm-dvbwf
kind: Event
lastTimestamp: null
message: Successfully assigned default/web-xwl9xnm-dvbwf to n1
metadata:
  creationTimestamp: "2027-01-08T06:45:34Z"
  name: web-xwl9xnm-dvbwf.18f8b856ce28f0e8
  namespace: default
  resourceVersion: "1799390734000031"
  uid: event/default/web-xwl9xnm-dvbwf.18f8b856ce28f0e8
reason: Scheduled
reportingComponent: default-scheduler
source: {}
type: Normal
