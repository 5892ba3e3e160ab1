# Deployments named web whose pods all run, on the wrong nodes. Each node is a zone of the same name.
#
#   given:    the steps that lead to the placement, as kinds.yaml describes them
#   cause:    the code of the cause
#   change:   the kind of the first fix

constraint-without-selector:
  given:
  - &east {create: node/east, labels: {topology.kubernetes.io/zone: east}}
  - &west {create: node/west, labels: {topology.kubernetes.io/zone: west}}
  - &busy-west {create: pod/db, requests: {cpu: "2", memory: 8Gi}, pod: {nodeName: west}}
  - create: deploy/web
    spec: {replicas: 4}
    pod:
      topologySpreadConstraints:
      - &zones {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}
  cause: ineffective-rule
  change: set-spread-selector

skew-after-rollout:
  given:
  - *east
  - *west
  - *busy-west
  - create: deploy/web
    spec: {replicas: 2}
    pod:
      topologySpreadConstraints: [{<<: *zones, labelSelector: {matchLabels: {app: web}}}]
  # The first new pod goes to east. The controller then deletes the old pod beside it, so the second one follows.
  - run: kubectl rollout restart deploy/web -n $NS && kubectl rollout status deploy/web -n $NS
  cause: rollout
  change: spread-per-revision

preference-outweighed:
  given:
  - *east
  - create: node/west
    labels: {topology.kubernetes.io/zone: west}
    spec: {taints: [{key: example.com/old, effect: PreferNoSchedule}]}
  - create: deploy/web
    spec: {replicas: 3}
    pod:
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [west]}]}}
  cause: outweighed
  change: restrict-nodes

node-joined-later:
  given:
  - *east
  - {create: deploy/web, spec: {replicas: 2}}
  # Timestamps have whole seconds.
  - run: sleep 1
  - *west
  cause: nodes-joined-later
  change: restart
