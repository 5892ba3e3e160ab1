# Twelve rollouts on three to five nodes, as steps that kinds.yaml describes.

- {create: node/a1, labels: {topology.kubernetes.io/zone: a, tier: fast}}
- {create: node/a2, labels: {topology.kubernetes.io/zone: a}}
- {create: node/b1, labels: {topology.kubernetes.io/zone: b}}
- {create: deploy/plain, spec: {replicas: 8}, requests: {cpu: 200m, memory: 512Mi}}
- create: deploy/spread
  spec: {replicas: 6}
  requests: {cpu: 300m, memory: 256Mi}
  pod:
    topologySpreadConstraints:
    - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: spread}}}
- create: deploy/apart
  spec: {replicas: 4}
  requests: {cpu: 100m, memory: 1Gi}
  pod:
    affinity:
      podAntiAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - {weight: 50, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: apart}}}}
- create: deploy/fast
  spec: {replicas: 5}
  requests: {cpu: 150m, memory: 128Mi}
  pod:
    affinity:
      nodeAffinity:
        preferredDuringSchedulingIgnoredDuringExecution:
        - {weight: 10, preference: {matchExpressions: [{key: tier, operator: In, values: [fast]}]}}
- &restart
  run: for d in plain spread apart fast; do kubectl rollout restart deploy/$d -n $NS && kubectl rollout status deploy/$d -n $NS || exit 1; done
# The creation time of a node has whole seconds.
- run: sleep 1
- {create: node/b2, labels: {topology.kubernetes.io/zone: b, tier: fast}}
- {create: node/c1, labels: {topology.kubernetes.io/zone: c}}
- run: kubectl scale deploy/spread --replicas 9 -n $NS
- *restart
# kubectl refuses a second restart within the same second.
- run: sleep 1
- *restart
