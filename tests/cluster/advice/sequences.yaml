# Sequences of drains. The expected results are not listed: schedscope's report must equal what happens in the cluster.
#
#   given:    steps (see kinds.yaml); all workloads are available after each
#   surge:    upgrades all nodes with this surge
#   inPlace:  drains and uncordons all nodes in turn. Without either, the case removes the nodes that `audit` lists
#   drained:  how many nodes that drains in the cluster, so that a case keeps testing what its name says

removable-nodes:
  given:
  - &n1 {create: node/n1}
  - &n2 {create: node/n2}
  - {create: node/n3}
  - {create: deploy/web, spec: {replicas: 3}, requests: {cpu: "2"}}
  - &one-at-a-time {create: pdb/web, spec: {maxUnavailable: 1}}
  - {create: node/n4}
  - {create: node/n5}
  drained: 2

upgrade-of-a-full-pool:
  given: &full [*n1, *n2, {create: deploy/web, spec: {replicas: 4}, requests: {cpu: "2"}}, *one-at-a-time]
  surge: 1
  drained: 2

upgrade-of-a-full-pool-without-surge:
  given: *full
  surge: 0
  drained: 0

upgrade-stops-at-the-second-node:
  given:
  - *n2
  - {create: deploy/ledger}
  - {create: pdb/ledger, spec: {minAvailable: 1}}
  - *n1
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: "3"}}
  - {create: ds/agent}
  surge: 1
  drained: 1

pinned-members-in-place:
  given:
  - *n1
  - *n2
  - {create: deploy/mon-a, spec: &mon {template: {metadata: {labels: {role: mon}}}}, pod: {nodeSelector: {kubernetes.io/hostname: n1}}}
  - {create: deploy/mon-b, spec: *mon, pod: {nodeSelector: {kubernetes.io/hostname: n2}}}
  - {create: pdb/mon, spec: {maxUnavailable: 1, selector: {matchLabels: {app: null, role: mon}}}}
  inPlace: true
  drained: 2

full-pool-in-place:
  given: *full
  inPlace: true
  drained: 0
