# The default objects from which fixes.yaml and drains.yaml build their situations. `$name` is the object's name.
#
# A step of a case is one of these:
#
#   run: COMMAND        a shell command; $NS is the namespace of the case
#   create: KIND/NAME   an object, with these optional fields merged into the default (lists are replaced):
#     labels:           metadata.labels
#     spec:             spec
#     pod:              the pod spec
#     requests:         the requests of the first container
#     with:             the whole object
#     namespace:        the namespace, if it is not that of the case
#
# All objects of these kinds are deleted after each case.

node:
  plural: nodes
  isClusterScoped: true
  object:
    apiVersion: v1
    kind: Node
    metadata:
      labels: {kubernetes.io/hostname: $name, kubernetes.io/os: linux, kubernetes.io/arch: amd64}
    status:
      capacity: {cpu: "4", memory: 16Gi, ephemeral-storage: 100Gi, pods: "110"}
      conditions: [{type: Ready, status: "True"}]

pod:
  plural: pods
  podSpec: /spec
  object:
    apiVersion: v1
    kind: Pod
    metadata: &metadata
      labels: {app: $name}
    spec:
      containers: &containers
      - {name: app, image: "example.com/app:1", resources: {requests: {cpu: 100m, memory: 64Mi}}}

deploy:
  plural: deployments
  podSpec: /spec/template/spec
  object:
    apiVersion: apps/v1
    kind: Deployment
    spec: &workload
      selector: {matchLabels: {app: $name}}
      template: {metadata: *metadata, spec: {containers: *containers}}

rs:
  plural: replicasets
  podSpec: /spec/template/spec
  object: {apiVersion: apps/v1, kind: ReplicaSet, spec: *workload}

sts:
  plural: statefulsets
  podSpec: /spec/template/spec
  object: {apiVersion: apps/v1, kind: StatefulSet, spec: *workload}

ds:
  plural: daemonsets
  podSpec: /spec/template/spec
  object: {apiVersion: apps/v1, kind: DaemonSet, spec: *workload}

job:
  plural: jobs
  podSpec: /spec/template/spec
  object:
    apiVersion: batch/v1
    kind: Job
    spec: &job
      template: {metadata: *metadata, spec: {restartPolicy: Never, containers: *containers}}

cronjob:
  plural: cronjobs
  podSpec: /spec/jobTemplate/spec/template/spec
  object:
    apiVersion: batch/v1
    kind: CronJob
    spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: *job}}

pdb:
  plural: poddisruptionbudgets
  object:
    apiVersion: policy/v1
    kind: PodDisruptionBudget
    spec: {selector: {matchLabels: {app: $name}}}

quota:
  plural: resourcequotas
  object: {apiVersion: v1, kind: ResourceQuota}

limits:
  plural: limitranges
  object: {apiVersion: v1, kind: LimitRange}

priorityclass:
  plural: priorityclasses
  isClusterScoped: true
  object: {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass}

sc:
  plural: storageclasses
  isClusterScoped: true
  object:
    apiVersion: storage.k8s.io/v1
    kind: StorageClass
    provisioner: kubernetes.io/no-provisioner
    volumeBindingMode: WaitForFirstConsumer

pv:
  plural: persistentvolumes
  isClusterScoped: true
  object:
    apiVersion: v1
    kind: PersistentVolume
    spec:
      storageClassName: standard
      accessModes: [ReadWriteOnce]
      capacity: {storage: 10Gi}
      csi: {driver: disk.example.com, volumeHandle: $name}

pvc:
  plural: persistentvolumeclaims
  object:
    apiVersion: v1
    kind: PersistentVolumeClaim
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 10Gi}}

webhook:
  plural: validatingwebhookconfigurations
  isClusterScoped: true
  object: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration}
