# Stuck workloads whose first fix is a command or new nodes. The name of a case is also its namespace.
#
#   given:        steps (see kinds.yaml); all workloads are available after each
#   when:         steps after which the workload is stuck
#   workload:     the argument of `schedscope fix`
#   stuck:        its ready and pending pods, and part of the message of kube-scheduler or the ReplicaSet controller
#   cause:        the expected cause code
#   newNodes:     the number of nodes that the first fix adds; without any, it must have a command
#   available:    its ready pods after the fix
#   reschedules:  other workloads whose pods the fix may replace; they must become available again

# Node selection

selector-value:
  given: &pools
  - {create: node/general, labels: {example.com/pool: general}}
  - {create: node/memory, labels: {example.com/pool: memory}}
  - {create: deploy/cache, pod: {nodeSelector: {example.com/pool: memory}}}
  when:
  - {create: deploy/web, spec: {replicas: 2}, pod: &misspelled {nodeSelector: {example.com/pool: memroy}}}
  workload: deploy/web
  stuck: {pending: 2, message: &selector "didn't match Pod's node affinity/selector"}
  cause: node-selector
  available: 2

selector-key:
  given: *pools
  when:
  - {create: deploy/web, pod: {nodeSelector: {example.com/pol: memory, kubernetes.io/os: linux}}}
  workload: deploy/web
  stuck: {pending: 1, message: *selector}
  cause: node-selector
  available: 1

selector-deprecated-label:
  given:
  - {create: node/n1, labels: {topology.kubernetes.io/zone: east}}
  when:
  - {create: deploy/web, pod: {nodeSelector: {failure-domain.beta.kubernetes.io/zone: east}}}
  workload: deploy/web
  stuck: {pending: 1, message: *selector}
  cause: node-selector
  available: 1

selector-in-node-affinity:
  given: *pools
  when:
  - create: deploy/web
    pod:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - {key: kubernetes.io/os, operator: In, values: [linux]}
              - {key: example.com/pool, operator: In, values: [Memory]}
  workload: deploy/web
  stuck: {pending: 1, message: *selector}
  cause: node-selector
  available: 1

selector-of-statefulset-update:
  given:
  - {create: node/memory, labels: {example.com/pool: memory}}
  - {create: sts/db, spec: {replicas: 3}}
  when:
  - run: >-
      kubectl patch sts db -n $NS -p '{"spec":{"template":{"spec":{"nodeSelector":{"example.com/pool":"memroy"}}}}}'
  workload: sts/db
  stuck: {ready: 2, pending: 1, message: *selector}
  cause: node-selector
  available: 3

selector-of-job:
  given: *pools
  when:
  - {create: job/report, spec: {parallelism: 2, completions: 2}, pod: *misspelled}
  workload: job/report
  stuck: {pending: 2, message: *selector}
  cause: node-selector
  available: 2

selector-of-cronjob:
  given: *pools
  when:
  - {create: cronjob/backup, pod: *misspelled}
  - run: kubectl create job backup-1 --from=cronjob/backup -n $NS
  workload: cronjob/backup
  stuck: {pending: 1, message: *selector}
  cause: node-selector
  available: 1

selector-of-bare-pod:
  given: *pools
  when:
  - {create: pod/debug, pod: *misspelled}
  workload: pod/debug
  stuck: {pending: 1, message: *selector}
  cause: node-selector
  available: 1

# Taints and cordons

taint-of-dedicated-pool:
  given: &dedicated
  - {create: node/general}
  - create: node/batch
    labels: {example.com/pool: batch}
    spec: {taints: [{key: dedicated, value: batch, effect: NoSchedule}]}
  - {create: deploy/cache}
  when:
  - create: deploy/worker
    spec: {replicas: 2}
    pod:
      nodeSelector: {example.com/pool: batch}
      tolerations: [{key: example.com/other, operator: Exists}]
  workload: deploy/worker
  stuck: {pending: 2, message: &taint untolerated taint}
  cause: taint
  available: 2

taint-with-wrong-toleration:
  given: *dedicated
  when:
  - create: sts/worker
    spec: {replicas: 2}
    pod:
      nodeSelector: {example.com/pool: batch}
      tolerations: [{key: dedicated, value: batch, effect: NoExecute}]
  workload: sts/worker
  stuck: {pending: 1, message: *taint}
  cause: taint
  available: 2

taint-of-gpu-nodes:
  given:
  - {create: node/general}
  - create: node/gpu
    spec: {taints: [{key: nvidia.com/gpu, value: present, effect: NoSchedule}]}
    with: &gpus {status: {capacity: {nvidia.com/gpu: "2"}}}
  when:
  - create: job/train
    pod: {containers: [{name: train, image: train, resources: {limits: {nvidia.com/gpu: "1"}}}]}
  workload: job/train
  stuck: {pending: 1, message: *taint}
  cause: taint
  available: 1

taint-of-only-control-plane:
  given:
  - create: node/control-plane
    labels: {node-role.kubernetes.io/control-plane: ""}
    spec: {taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]}
  when:
  - {create: deploy/web, spec: {replicas: 2}}
  workload: deploy/web
  stuck: {pending: 2, message: *taint}
  cause: taint
  available: 2

taint-and-selector:
  given: *dedicated
  when:
  - {create: deploy/worker, pod: {nodeSelector: {example.com/pool: bacth}}}
  workload: deploy/worker
  stuck: {pending: 1, message: *selector}
  cause: node-selector
  available: 1

cordon:
  given:
  - {create: node/n1}
  - {create: deploy/cache}
  - run: kubectl cordon n1
  when:
  - {create: deploy/web, spec: {replicas: 2}}
  workload: deploy/web
  stuck: {pending: 2, message: were unschedulable}
  cause: cordoned
  available: 2

# Resources

resource-name:
  given:
  - {create: node/gpu, with: *gpus}
  when:
  - create: deploy/model
    pod: {containers: [{name: server, image: server, resources: {limits: {nvidia.com/gpus: "1"}}}]}
  workload: deploy/model
  stuck: {pending: 1, message: Insufficient nvidia.com/gpus}
  cause: resource-not-advertised
  available: 1

unit-of-cpu:
  given: &one-node
  - {create: node/n1}
  - {create: deploy/cache}
  when:
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: "500"}}
  workload: deploy/web
  stuck: {pending: 2, message: Insufficient cpu}
  cause: too-large
  available: 2

unit-of-memory:
  given: *one-node
  when:
  - create: sts/db
    pod: {containers: [{name: db, image: db, resources: {requests: {memory: 512Gi}, limits: {memory: 512Gi}}}]}
  workload: sts/db
  stuck: {pending: 1, message: Insufficient memory}
  cause: too-large
  available: 1

request-of-second-container:
  given: *one-node
  when:
  - create: deploy/web
    pod:
      containers:
      - {name: proxy, image: proxy, resources: {requests: {cpu: 100m}}}
      - {name: app, image: app, resources: {requests: {cpu: "4"}}}
  workload: deploy/web
  stuck: {pending: 1, message: Insufficient cpu}
  cause: too-large
  available: 1

request-of-init-container:
  given: *one-node
  when:
  - create: deploy/web
    pod: {initContainers: [{name: migrate, image: migrate, resources: {requests: {memory: 18Gi}}}]}
  workload: deploy/web
  stuck: {pending: 1, message: Insufficient memory}
  cause: too-large
  available: 1

request-from-limit:
  given: *one-node
  when:
  - create: deploy/web
    pod: {containers: [{name: app, image: app, resources: {limits: {cpu: "5"}}}]}
  workload: deploy/web
  stuck: {pending: 1, message: Insufficient cpu}
  cause: too-large
  available: 1

# Rollouts

rollout-anti-affinity:
  given:
  - {create: node/n1}
  - {create: node/n2}
  - create: deploy/web
    spec: {replicas: 2}
    pod:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: &web {matchLabels: {app: web}}}
  when: &new-image
  - run: kubectl set image deploy/web app=example.com/app:2 -n $NS
  workload: deploy/web
  stuck: {ready: 2, pending: 1, message: anti-affinity rules}
  cause: old-revision
  available: 2

rollout-host-port:
  given:
  - {create: node/n1}
  - {create: node/n2}
  - create: deploy/web
    spec: {replicas: 2}
    pod: &host-port {containers: [{name: app, image: app, ports: [{containerPort: 8080, hostPort: 80}]}]}
  when: *new-image
  workload: deploy/web
  stuck: {ready: 2, pending: 1, message: free ports}
  cause: old-revision
  available: 2

rollout-resources:
  given:
  - {create: node/n1}
  - {create: node/n2}
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: "3"}}
  - {create: deploy/cache}
  when: *new-image
  workload: deploy/web
  stuck: {ready: 2, pending: 1, message: Insufficient cpu}
  cause: old-revision
  available: 2

rollout-daemonset-surge:
  given:
  - {create: node/n1}
  - {create: node/n2}
  - {create: ds/ingress, spec: {updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}}, pod: *host-port}
  when:
  - run: kubectl set image ds/ingress app=example.com/app:2 -n $NS
  workload: ds/ingress
  stuck: {ready: 2, pending: 1, message: free ports}
  cause: old-revision
  available: 2

rollout-raises-request:
  given:
  - {create: node/n1}
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: 500m}}
  - {create: deploy/cache, requests: {cpu: "2"}}
  when:
  - run: kubectl set resources deploy/web --requests cpu=3 -n $NS
  workload: deploy/web
  stuck: {ready: 2, pending: 1, message: Insufficient cpu}
  cause: full
  available: 2

rollout-quota:
  given:
  - {create: node/n1}
  - {create: quota/compute, spec: {hard: {requests.cpu: "2"}}}
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: "1"}}
  when: *new-image
  workload: deploy/web
  stuck: {ready: 2, pending: 0, message: "exceeded quota: compute"}
  cause: quota
  available: 2

# Topology

spread-tainted-domain:
  given:
  - &east {create: node/east, labels: {topology.kubernetes.io/zone: east}}
  - &west {create: node/west, labels: {topology.kubernetes.io/zone: west}}
  - create: node/north
    labels: {topology.kubernetes.io/zone: north}
    spec: {taints: [{key: dedicated, value: database, effect: NoSchedule}]}
  when:
  - create: deploy/web
    spec: {replicas: 4}
    pod:
      topologySpreadConstraints:
      - &zones {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: *web}
  workload: deploy/web
  stuck: {ready: 2, pending: 2, message: &spread topology spread constraints}
  cause: spread
  available: 4

spread-min-domains:
  given: [*east, *west]
  when:
  - {create: deploy/web, spec: {replicas: 3}, pod: {topologySpreadConstraints: [{<<: *zones, minDomains: 3}]}}
  workload: deploy/web
  stuck: {ready: 2, pending: 1, message: *spread}
  cause: spread
  available: 3

# The old pod in the east counts against the new one, and the west has no capacity.
spread-old-revision:
  given:
  - *east
  - {create: deploy/web, pod: {topologySpreadConstraints: [*zones]}}
  - *west
  - {create: deploy/cache, requests: {cpu: "4"}}
  when: *new-image
  workload: deploy/web
  stuck: {ready: 1, pending: 1, message: *spread}
  cause: old-revision
  available: 1

spread-topology-key:
  given: [*east, *west]
  when:
  - create: deploy/web
    spec: {replicas: 2}
    pod: {topologySpreadConstraints: [{<<: *zones, topologyKey: topology.kubernetes.io/zones}]}
  workload: deploy/web
  stuck: {pending: 2, message: missing required label}
  cause: topology-label-missing
  available: 2

anti-affinity-beyond-zones:
  given: [*east, *west]
  when:
  - create: deploy/web
    spec: {replicas: 3}
    pod:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: topology.kubernetes.io/zone, labelSelector: *web}
  workload: deploy/web
  stuck: {ready: 2, pending: 1, message: anti-affinity rules}
  cause: anti-affinity
  available: 3

affinity-to-other-namespace:
  given:
  - {create: node/n1}
  - {create: deploy/cache, namespace: storage}
  when:
  - create: deploy/web
    pod:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}
  workload: deploy/web
  stuck: {pending: 1, message: pod affinity rules}
  cause: pod-affinity
  available: 1

# DaemonSets

daemonset-on-full-node:
  given:
  - {create: node/n1}
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: "2"}}
  - {create: node/n2}
  when:
  - {create: ds/agent, requests: {cpu: 500m}}
  workload: ds/agent
  stuck: {ready: 1, pending: 1, message: Insufficient cpu}
  cause: full
  available: 2
  reschedules: [web]

daemonset-on-fargate:
  given:
  - create: node/fargate-1
    labels: {eks.amazonaws.com/compute-type: fargate}
    spec: {taints: [{key: eks.amazonaws.com/compute-type, value: fargate, effect: NoSchedule}]}
    with: {status: {capacity: {pods: "1"}}}
  - {create: deploy/web, pod: &tolerate-all {tolerations: [{operator: Exists}]}}
  - {create: node/n1}
  when:
  - {create: ds/agent, pod: *tolerate-all}
  workload: ds/agent
  stuck: {ready: 1, pending: 1, message: Too many pods}
  cause: pod-limit
  available: 1

device-that-the-cluster-lacks:
  given: [{create: node/n1}]
  when:
  - {create: deploy/web, pod: {containers: [{name: app, image: app, resources: {limits: {example.com/fpga: 1}}}]}}
  workload: deploy/web
  stuck: {pending: 1, message: Insufficient example.com/fpga}
  cause: resource-not-advertised
  available: 1

# Storage

claim-class-misspelled:
  given: &storage
  - {create: node/n1}
  - {create: sc/standard}
  - {create: pv/disk}
  when:
  - {create: pvc/data, spec: {storageClassName: standrad}}
  - &uses-data {create: deploy/db, pod: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
  workload: deploy/db
  stuck: {pending: 1, message: &unbound unbound immediate PersistentVolumeClaims}
  cause: storage-class-missing
  available: 1

claim-without-class:
  given: *storage
  when: [{create: pvc/data}, *uses-data]
  workload: deploy/db
  stuck: {pending: 1, message: *unbound}
  cause: no-storage-class
  available: 1

claim-older-than-its-template:
  given: *storage
  when:
  - {create: pvc/data-db-0, spec: {storageClassName: standard, resources: {requests: {storage: 1Ti}}}}
  - &with-claims
    create: sts/db
    spec:
      volumeClaimTemplates:
      - metadata: {name: data}
        spec: {storageClassName: standard, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  workload: sts/db
  stuck: {pending: 1, message: "didn't find available persistent volumes"}
  cause: no-matching-volume
  available: 1

claim-unused-on-another-node:
  given: [{create: node/n1}, {create: sc/standard}]
  when:
  - *with-claims
  - run: kubectl wait pvc data-db-0 -n $NS --for=create
  - create: pv/stranded
    spec:
      claimRef: {namespace: claim-unused-on-another-node, name: data-db-0}
      nodeAffinity:
        required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n2]}]}]}
  - run: kubectl wait pvc data-db-0 -n $NS --for='jsonpath={.status.phase}=Bound'
  - {create: pv/disk}
  workload: sts/db
  stuck: {pending: 1, message: node affinity}
  cause: volume-topology
  available: 1

claim-name:
  given: *storage
  when:
  - {create: pvc/db-data, spec: {storageClassName: standard}}
  - {create: deploy/db, pod: {volumes: [{name: data, persistentVolumeClaim: {claimName: db-date}}]}}
  workload: deploy/db
  stuck: {pending: 1, message: persistentvolumeclaim "db-date" not found}
  cause: claim-missing
  available: 1

volume-on-cordoned-node:
  given:
  - *east
  - *west
  - {create: sc/standard}
  - &disk-in-the-east
    create: pv/disk
    spec:
      nodeAffinity:
        required:
          nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [east]}]}]
  - {create: pvc/data, spec: {storageClassName: standard}}
  - *uses-data
  when:
  - run: kubectl drain east
  workload: deploy/db
  stuck: {pending: 1, message: PersistentVolume's node affinity}
  cause: volume-topology
  available: 1

volume-of-other-class:
  given: [{create: node/n1}, {create: sc/standard}, {create: sc/local}, {create: pv/disk}]
  when: [{create: pvc/data, spec: {storageClassName: local}}, *uses-data]
  workload: deploy/db
  stuck: {pending: 1, message: didn't find available persistent volumes}
  cause: no-matching-volume
  available: 1

claim-template-class:
  given: [{create: node/n1}, {create: sc/standard}, {create: pv/disk-1}, {create: pv/disk-2}]
  when:
  - create: sts/db
    spec:
      replicas: 2
      volumeClaimTemplates:
      - metadata: {name: data}
        spec: {storageClassName: standrad, accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
  workload: sts/db
  stuck: {pending: 1, message: *unbound}
  cause: storage-class-missing
  available: 2

# New nodes

# The DaemonSet leaves capacity for only one replica on a new node. Without a priority, its pod would race with them.
nodes-full:
  given:
  - {create: node/n1}
  - {create: priorityclass/agents, with: {value: 1000}}
  - {create: ds/agent, pod: {priorityClassName: agents}, requests: {cpu: "1"}}
  when:
  - {create: deploy/web, spec: {replicas: 3}, requests: {cpu: "2"}}
  workload: deploy/web
  stuck: {ready: 1, pending: 2, message: Insufficient cpu}
  cause: full
  newNodes: 2
  available: 3

nodes-fragmented:
  given:
  - {create: node/n1}
  - {create: node/n2}
  - {create: sts/db, spec: {replicas: 2}, requests: {memory: 10Gi}}
  when:
  - {create: deploy/web, requests: {memory: 8Gi}}
  workload: deploy/web
  stuck: {pending: 1, message: Insufficient memory}
  cause: fragmented
  newNodes: 1
  available: 1

nodes-without-free-port:
  given: [{create: node/n1}]
  when:
  - {create: deploy/web, spec: {replicas: 3}, pod: *host-port}
  workload: deploy/web
  stuck: {ready: 1, pending: 2, message: free ports}
  cause: host-port
  newNodes: 2
  available: 3

nodes-at-pod-limit:
  given: [{create: node/n1, with: {status: {capacity: {pods: "2"}}}}]
  when: [{create: deploy/web, spec: {replicas: 5}}]
  workload: deploy/web
  stuck: {ready: 2, pending: 3, message: Too many pods}
  cause: pod-limit
  newNodes: 2
  available: 5

nodes-being-removed:
  given:
  - {create: node/n1, spec: {taints: [{key: ToBeDeletedByClusterAutoscaler, value: "1700000000", effect: NoSchedule}]}}
  when: [{create: deploy/web}]
  workload: deploy/web
  stuck: {pending: 1, message: *taint}
  cause: taint
  newNodes: 1
  available: 1

nodes-missing-in-zone-of-volume:
  given: [*west, {create: sc/standard}, *disk-in-the-east]
  when:
  - {create: pvc/data, spec: {storageClassName: standard, volumeName: disk}}
  - run: kubectl wait pvc/data -n $NS --for=jsonpath='{.status.phase}'=Bound
  - *uses-data
  workload: deploy/db
  stuck: {pending: 1, message: PersistentVolume's node affinity}
  cause: volume-topology
  newNodes: 1
  available: 1

# Causes outside the filters

gate-without-controller:
  given: *one-node
  when:
  - {create: deploy/web, pod: {schedulingGates: [{name: wait}]}}
  workload: deploy/web
  stuck: {pending: 1, message: scheduling gates}
  cause: gated
  available: 1

# No scheduler reports on this pod.
scheduler-name:
  given: *one-node
  when:
  - {create: deploy/web, pod: {schedulerName: default-schedular}}
  workload: deploy/web
  stuck: {pending: 1, message: ""}
  cause: scheduler-missing
  available: 1
