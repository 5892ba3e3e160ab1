# A small cluster with simulated controllers: five nodes in two zones, a Deployment, a StatefulSet with volumes, a
# DaemonSet, a Job, a CronJob, a PodDisruptionBudget, and a node group that the autoscaler can scale up.
# It is an ordinary manifest; docs/reference/controllers.md describes the annotations and NodeGroup.
apiVersion: v1
kind: Node
metadata: {name: a-1, labels: {kubernetes.io/hostname: a-1, topology.kubernetes.io/zone: eu-1a}}
status:
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Node
metadata: {name: a-2, labels: {kubernetes.io/hostname: a-2, topology.kubernetes.io/zone: eu-1a}}
status:
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Node
metadata: {name: b-1, labels: {kubernetes.io/hostname: b-1, topology.kubernetes.io/zone: eu-1b}}
status:
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Node
metadata: {name: b-2, labels: {kubernetes.io/hostname: b-2, topology.kubernetes.io/zone: eu-1b}}
status:
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Node
metadata: {name: control-1, labels: {kubernetes.io/hostname: control-1, node-role.kubernetes.io/control-plane: ""}}
spec: {taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]}
status:
  allocatable: {cpu: "2", memory: 4Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
---
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: disks.example.com
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: batch}
value: -10
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop, labels: {app: web}}
spec:
  replicas: 6
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: registry.example.com/shop/web:1.4
        resources: {requests: {cpu: 500m, memory: 512Mi}}
        ports: [{containerPort: 8080}]
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector: {matchLabels: {app: web}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: shop}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: web}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  serviceName: db
  replicas: 3
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: db
        image: registry.example.com/db:16
        resources: {requests: {cpu: "1", memory: 2Gi}}
        volumeMounts: [{name: data, mountPath: /var/lib/db}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 10Gi}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: log-agent, namespace: kube-system, labels: {app: log-agent}}
spec:
  selector: {matchLabels: {app: log-agent}}
  template:
    metadata: {labels: {app: log-agent}}
    spec:
      tolerations:
      - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
      containers:
      - name: agent
        image: registry.example.com/log-agent:2
        resources: {requests: {cpu: 100m, memory: 200Mi}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: thumbnails, namespace: shop}
spec:
  completions: 8
  parallelism: 3
  completionMode: Indexed
  template:
    metadata:
      annotations:
        sandbox.schedscope.dev/run-time: 20s-60s
        sandbox.schedscope.dev/outcome: 20%
    spec:
      restartPolicy: Never
      priorityClassName: batch
      containers:
      - name: resize
        image: registry.example.com/shop/resize:3
        resources: {requests: {cpu: "1", memory: 1Gi}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: "*/5 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      ttlSecondsAfterFinished: 600
      template:
        metadata: {annotations: {sandbox.schedscope.dev/run-time: 90s}}
        spec:
          restartPolicy: OnFailure
          priorityClassName: batch
          containers:
          - name: report
            image: registry.example.com/shop/report:1
            resources: {requests: {cpu: 500m, memory: 1Gi}}
---
apiVersion: sandbox.schedscope.dev/v1alpha1
kind: NodeGroup
metadata: {name: burst}
spec:
  min: 0
  max: 4
  bootSeconds: 45
  idleSeconds: 300
  template:
    metadata: {labels: {topology.kubernetes.io/zone: eu-1b}}
    status:
      allocatable: {cpu: "8", memory: 32Gi, pods: "110"}
      conditions: [{type: Ready, status: "True"}]
