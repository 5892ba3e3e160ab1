# Valid objects with the fields that the scheduler and the simulated controllers read. tests/cluster/validation.rs mutates each.
apiVersion: v1
kind: Pod
metadata:
  name: placed
  labels: {app: web, example.com/tier: front}
  annotations: {example.com/note: text}
  finalizers: [example.com/keep]
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: u1, controller: true}]
spec:
  containers: [{name: main, image: nginx}]
  schedulerName: other
  priorityClassName: high
  nodeSelector: {disk: ssd}
  schedulingGates: [{name: example.com/quota}]
  schedulingGroup: {podGroupName: gang}
  tolerations:
  - {key: dedicated, operator: Equal, value: web, effect: NoSchedule}
  - {key: slow, operator: Exists, effect: NoExecute, tolerationSeconds: 60}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
        - matchExpressions: [{key: zone, operator: In, values: [a]}, {key: cores, operator: Gt, values: ["4"]}]
          matchFields: [{key: metadata.name, operator: NotIn, values: [n1]}]
      preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 10, preference: {matchExpressions: [{key: gpu, operator: Exists}, {key: rack, operator: In, values: [r1]}]}}
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - {topologyKey: zone, labelSelector: {matchLabels: {role: db}}, namespaces: [data], matchLabelKeys: [revision]}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector: {matchExpressions: [{key: app, operator: In, values: [web]}]}
          namespaceSelector: {matchLabels: {team: a}}
          mismatchLabelKeys: [tenant]
  topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, minDomains: 2, labelSelector: {matchLabels: {app: web}},
     nodeAffinityPolicy: Honor, nodeTaintsPolicy: Ignore, matchLabelKeys: [revision]}
---
apiVersion: v1
kind: Pod
metadata: {name: sized}
spec:
  nodeName: n1
  hostNetwork: true
  restartPolicy: Never
  activeDeadlineSeconds: 60
  terminationGracePeriodSeconds: 30
  os: {name: linux}
  securityContext: {runAsUser: 1000, runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  resourceClaims: [{name: gpu, resourceClaimName: shared}, {name: nic, resourceClaimTemplateName: nic}]
  initContainers: [{name: proxy, image: envoy, restartPolicy: Always}]
  containers:
  - name: main
    image: nginx
    imagePullPolicy: IfNotPresent
    ports: [{containerPort: 80, hostPort: 80, protocol: TCP, hostIP: 10.0.0.1}]
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, appArmorProfile: {type: Unconfined}}
    readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 5}
    lifecycle: {preStop: {sleep: {seconds: 5}}}
    resources:
      claims: [{name: gpu, request: first}]
      requests: {cpu: 500m, memory: 1Gi, ephemeral-storage: 1Gi, example.com/gpu: "1"}
      limits: {cpu: "1", example.com/gpu: "1", hugepages-2Mi: 4Mi}
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: host, hostPath: {path: /var/log}}
  - {name: disk, gcePersistentDisk: {pdName: disk}}
  - {name: inline, csi: {driver: disk.example.com}}
  - {name: scratch, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
---
apiVersion: v1
kind: Pod
metadata: {name: pooled}
spec:
  resources: {requests: {cpu: "1"}, limits: {cpu: "2", memory: 2Gi}}
  containers: [{name: main, image: nginx, resources: {limits: {cpu: 500m}}}]
---
apiVersion: v1
kind: Node
metadata: {name: n1, labels: {kubernetes.io/hostname: n1}}
spec: {unschedulable: true, taints: [{key: dedicated, value: web, effect: PreferNoSchedule}]}
status:
  capacity: {cpu: "4"}
  allocatable: {memory: 8Gi, pods: "110", example.com/gpu: "2"}
  conditions: [{type: Ready, status: "True"}]
  images: [{names: [nginx], sizeBytes: 1000}]
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: 10, globalDefault: false, preemptionPolicy: Never}
---
{apiVersion: scheduling.k8s.io/v1alpha2, kind: PodGroup, metadata: {name: gang}, spec: {schedulingPolicy: {gang: {minCount: 2}}}}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: vm}
handler: vm
overhead: {podFixed: {cpu: 250m}}
scheduling: {nodeSelector: {runtime: vm}, tolerations: [{key: runtime, operator: Exists}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: count}
spec: {minAvailable: 1, selector: {matchLabels: {app: web}}, unhealthyPodEvictionPolicy: AlwaysAllow}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: share}, spec: {maxUnavailable: 25%}}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: team}
spec:
  hard: {pods: "10", requests.cpu: "4", requests.example.com/gpu: "2"}
  scopes: [NotTerminating]
  scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [high]}]}
---
apiVersion: v1
kind: LimitRange
metadata: {name: team}
spec:
  limits:
  - {type: Container, min: {cpu: 100m}, defaultRequest: {cpu: 200m}, default: {cpu: "1"}, max: {cpu: "2"}, maxLimitRequestRatio: {cpu: "10"}}
  - {type: Pod, max: {memory: 4Gi}}
  - {type: PersistentVolumeClaim, max: {storage: 10Gi}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}, storageClassName: fast, volumeMode: Block, volumeName: pv,
       volumeAttributesClassName: gold, selector: {matchLabels: {disk: ssd}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local}
spec:
  accessModes: [ReadWriteOnce, ReadOnlyMany]
  capacity: {storage: 1Gi}
  storageClassName: fast
  volumeMode: Filesystem
  persistentVolumeReclaimPolicy: Retain
  claimRef: {namespace: default, name: data}
  local: {path: /mnt/disk}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: remote}
spec: {accessModes: [ReadWriteMany], capacity: {storage: 1Gi}, csi: {driver: disk.example.com, volumeHandle: h1}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: disk.example.com
reclaimPolicy: Delete
volumeBindingMode: WaitForFirstConsumer
allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [a]}]}]
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: {name: n1}
spec: {drivers: [{name: disk.example.com, nodeID: i-1, topologyKeys: [zone], allocatable: {count: 8}}]}
---
{apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: disk.example.com}, spec: {attachRequired: true, storageCapacity: true}}
---
{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: a}, storageClassName: fast, capacity: 1Ti, maximumVolumeSize: 1Gi,
 nodeTopology: {matchLabels: {zone: a}}}
---
{apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, metadata: {name: a},
 spec: {attacher: disk.example.com, nodeName: n1, source: {persistentVolumeName: remote}}}
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu}
spec:
  extendedResourceName: example.com/gpu
  selectors: [{cel: {expression: device.driver == "gpu.example.com"}}]
  config: [{opaque: {driver: gpu.example.com, parameters: {mode: shared}}}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: shared}
spec:
  devices:
    requests:
    - name: first
      exactly: {deviceClassName: gpu, allocationMode: ExactCount, count: 2, capacity: {requests: {memory: 1Gi}},
                tolerations: [{key: broken, operator: Equal, value: fan, effect: NoSchedule}]}
    - {name: second, firstAvailable: [{name: large, deviceClassName: gpu, allocationMode: All}]}
    constraints: [{requests: [first, second/large], matchAttribute: example.com/numa}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: nic}
spec: {metadata: {labels: {app: web}}, spec: {devices: {requests: [{name: nic, exactly: {deviceClassName: nic}}]}}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: devices}
spec:
  driver: gpu.example.com
  nodeName: n1
  pool: {name: n1, generation: 1, resourceSliceCount: 2}
  devices:
  - name: gpu-0
    attributes: {model: {string: large}, example.com/numa: {int: 1}, driver: {version: 1.2.3}}
    allowMultipleAllocations: true
    capacity: {memory: {value: 80Gi, requestPolicy: {default: 2Gi, validRange: {min: 1Gi, max: 40Gi, step: 1Gi}}}}
    consumesCounters: [{counterSet: card, counters: {slots: {value: "1"}}}]
    taints: [{key: broken, value: fan, effect: NoExecute}]
    bindingConditions: [attached]
    bindingFailureConditions: [failed]
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: counters}
spec: {driver: gpu.example.com, allNodes: true, pool: {name: n1, resourceSliceCount: 2}, sharedCounters: [{name: card, counters: {slots: {value: "7"}}}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  minReadySeconds: 5
  progressDeadlineSeconds: 60
  revisionHistoryLimit: 2
  paused: false
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      restartPolicy: Always
      preemptionPolicy: PreemptLowerPriority
      runtimeClassName: vm
      containers: [{name: main, image: nginx, resources: {requests: {cpu: "1"}, limits: {cpu: "2"}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  ordinals: {start: 1}
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: postgres, env: [{name: PORT, value: "5432"}]}]}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 10%}}
  selector: {matchExpressions: [{key: app, operator: Exists}]}
  template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: main, image: agent}]}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: api}
spec: {replicas: 1, selector: {matchLabels: {app: api}}, template: {metadata: {labels: {app: api}}, spec: {containers: [{name: main, image: api}]}}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old}
spec: {replicas: 1, selector: {app: old}, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: main, image: old}]}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: train}
spec: {parallelism: 2, completions: 4, completionMode: Indexed, backoffLimit: 1, activeDeadlineSeconds: 60, ttlSecondsAfterFinished: 60,
       suspend: false, manualSelector: false, template: {spec: {restartPolicy: OnFailure, containers: [{name: main, image: train}]}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report}
spec: {schedule: "*/5 * * * MON", timeZone: Etc/UTC, concurrencyPolicy: Forbid, startingDeadlineSeconds: 60, successfulJobsHistoryLimit: 1,
       failedJobsHistoryLimit: 1, jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: report}]}}}}}
