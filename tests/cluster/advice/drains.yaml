# Drains. The name of a case is also its namespace. A node that is created after the workloads is empty.
#
#   given:  steps (see kinds.yaml); all workloads are available after each
#   when:   steps after which some need not be
#   drain:  the arguments of `schedscope whatif drain`
#   flags:  the flags that `kubectl drain` needs
#   pods:   the number of pods for each workload and outcome, both in the cluster and in schedscope's report
#
# The expected verdict is not listed. It follows from the result of kubectl and the outcomes in the cluster.

replicas-move:
  given:
  - &n1 {create: node/n1}
  - &web {create: deploy/web, spec: {replicas: 2}}
  - {create: sts/db}
  - &n2 {create: node/n2}
  when:
  - {create: deploy/oversized, requests: {cpu: "40"}}
  drain: n1
  pods: {web moved: 2, db moved: 1}

daemonset-and-mirror-pods-stay:
  given:
  - *n1
  - *web
  - {create: ds/agent}
  - {create: pod/proxy, pod: {nodeName: n1}, with: {metadata: {annotations: {kubernetes.io/config.mirror: "1"}}}}
  - *n2
  drain: n1
  flags: [--ignore-daemonsets]
  pods: {web moved: 2}

empty-dir:
  given:
  - *n1
  - {create: deploy/cache, pod: &scratch {volumes: [{name: scratch, emptyDir: {}}]}}
  - *n2
  drain: n1
  flags: [--delete-emptydir-data]
  pods: {cache moved: 1}

bare-pod-is-lost:
  given: [*n1, *web, {create: pod/debug, pod: *scratch}, {create: ds/agent}, *n2]
  drain: n1
  flags: [--ignore-daemonsets, --delete-emptydir-data, --force]
  pods: {web moved: 2, debug lost: 1}

finished-pod-needs-no-flag:
  given:
  - *n1
  - *web
  - {create: pod/once, pod: {<<: *scratch, restartPolicy: Never}}
  - run: kubectl patch pod once -n $NS --subresource=status -p '{"status":{"phase":"Succeeded"}}'
  - *n2
  drain: n1
  pods: {web moved: 2}

capacity-for-one-of-two:
  given:
  - *n1
  - {create: deploy/web, spec: {replicas: 2}, requests: {cpu: "2"}}
  - *n2
  - {create: deploy/cache, requests: {cpu: "1"}}
  drain: n1
  pods: {web moved: 1, web pending: 1}

anti-affinity-leaves-no-node:
  given:
  - *n1
  - *n2
  - create: deploy/web
    spec: {replicas: 2}
    pod:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}
  drain: n1
  pods: {web pending: 1}

volume-stays-on-the-node:
  given:
  - *n1
  - *n2
  - {create: sc/standard}
  - create: pv/disk
    spec:
      nodeAffinity:
        required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n1]}]}]}
  - {create: pvc/data, spec: {storageClassName: standard}}
  - {create: sts/db, pod: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
  drain: n1
  pods: {db pending: 1}

replacement-preempts:
  given:
  - {create: priorityclass/high, with: {value: 1000}}
  - *n1
  - {create: deploy/web, pod: {priorityClassName: high}, requests: {cpu: "3"}}
  - *n2
  - {create: deploy/batch, requests: {cpu: "3"}}
  drain: n1
  pods: {web moved: 1, batch preempted: 1}

# The quota admits web only after both evicted pods are released, and never api, because of the replica on n2.
# Replacements must not compete for a quota. After a deletion, the quota controller recounts the pods in its cache, which
# can undo the charge for a pod that was just admitted.
quota-rejects-the-replacement:
  given:
  - *n1
  - {create: deploy/web, requests: {cpu: 100m}}
  - *n2
  - {create: deploy/api, spec: {replicas: 2}, requests: {cpu: "3"}}
  - {create: quota/compute, spec: {hard: {requests.cpu: 3100m}}}
  - {create: node/n3}
  drain: n1
  pods: {web moved: 1, api rejected: 1}

budget-allows-one-at-a-time:
  given: [*n1, *web, {create: pdb/web, spec: {maxUnavailable: 1}}, *n2]
  drain: n1
  pods: {web moved: 2}

budget-allows-none:
  given: [*n1, *web, {create: sts/db}, {create: pdb/db, spec: {minAvailable: 1}}, *n2]
  drain: n1
  pods: {web moved: 2, db blocked: 1}

budget-rounds-up:
  given: [*n1, *web, {create: pdb/web, spec: {minAvailable: 51%}}, *n2]
  drain: n1
  pods: {web blocked: 2}

budget-waits-for-a-pending-replacement:
  given:
  - *n1
  - *web
  - {create: pdb/web, spec: {maxUnavailable: 1}}
  - {create: node/n2, spec: {taints: [{key: dedicated, effect: NoSchedule}]}}
  drain: n1
  pods: {web pending: 1, web blocked: 1}

budgets-overlap:
  given:
  - *n1
  - {create: deploy/web}
  - {create: pdb/web, spec: {maxUnavailable: 1}}
  - {create: pdb/second, spec: {maxUnavailable: 1, selector: {matchLabels: {app: web}}}}
  - *n2
  drain: n1
  pods: {web blocked: 1}

budget-protects-an-unready-pod:
  given: [*n1, {create: sts/db}, {create: pdb/db, spec: {minAvailable: 1}}, *n2]
  when: &unready
  - run: >-
      kubectl patch pod db-0 -n $NS --subresource=status -p '{"status":{"conditions":[{"type":"Ready","status":"False"}]}}'
  drain: n1
  pods: {db blocked: 1}

budget-always-allows-an-unready-pod:
  given:
  - *n1
  - {create: sts/db}
  - {create: pdb/db, spec: {minAvailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow}}
  - *n2
  when: *unready
  drain: n1
  pods: {db moved: 1}

zone:
  given:
  - {create: node/east-1, labels: &east {topology.kubernetes.io/zone: east}}
  - {create: deploy/web, requests: {cpu: "3"}}
  - {create: node/east-2, labels: *east}
  - {create: job/report, requests: {cpu: "2"}}
  - {create: node/west-1, labels: {topology.kubernetes.io/zone: west}, with: {status: {capacity: {cpu: "8"}}}}
  drain: --zone east
  pods: {web moved: 1, report moved: 1}

job-without-retries-fails-on-all-nodes:
  given:
  - *n1
  - *n2
  - create: job/train
    spec: {parallelism: 2, completions: 2, backoffLimit: 0}
    requests: &one-per-node {cpu: "3"}
  - &n3 {create: node/n3}
  drain: n1
  pods: {train lost: 2}

job-has-a-retry-left:
  given: [*n1, &one-retry {create: job/train, spec: {backoffLimit: 1}}, *n2]
  drain: n1
  pods: {train moved: 1}

job-has-used-its-retry:
  given: [*n1, *one-retry, &failure {run: kubectl delete pods -n $NS --all}, *n2]
  drain: n1
  pods: {train lost: 1}

job-loses-more-pods-than-the-default-limit:
  given: [*n1, {create: job/train, spec: {parallelism: 7, completions: 7}}, *n2]
  drain: n1
  pods: {train lost: 7}

job-ignores-disruptions:
  given:
  - *n1
  - create: job/train
    spec:
      backoffLimit: 0
      podFailurePolicy:
        rules:
        - {action: FailJob, onExitCodes: {operator: In, values: [42]}}
        - &ignore-disruptions {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  - *n2
  drain: n1
  pods: {train moved: 1}

job-has-an-earlier-rule-for-the-exit-code:
  given:
  - *n1
  - create: job/train
    spec:
      podFailurePolicy:
        rules: [{action: FailJob, onExitCodes: {operator: NotIn, values: [1]}}, *ignore-disruptions]
  - *n2
  drain: n1
  pods: {train lost: 1}

job-loses-one-index:
  given:
  - *n1
  - *n2
  - create: job/train
    spec: &no-retry-per-index {parallelism: 2, completions: 2, completionMode: Indexed, backoffLimitPerIndex: 0}
    requests: *one-per-node
  - *n3
  drain: n1
  pods: {train lost: 1}

job-allows-no-failed-index:
  given:
  - *n1
  - *n2
  - {create: job/train, spec: {<<: *no-retry-per-index, maxFailedIndexes: 0}, requests: *one-per-node}
  - *n3
  drain: n1
  pods: {train lost: 2}

job-has-a-retry-for-each-of-seven-indexes:
  given:
  - *n1
  - {create: job/train, spec: {parallelism: 7, completions: 7, completionMode: Indexed, backoffLimitPerIndex: 1}}
  - *n2
  drain: n1
  pods: {train moved: 7}

job-has-used-the-retry-of-its-index:
  given:
  - *n1
  - {create: job/train, spec: {completions: 1, completionMode: Indexed, backoffLimitPerIndex: 1}}
  - *failure
  - *n2
  drain: n1
  pods: {train lost: 1}

several-nodes:
  given: [*n1, *web, *n2]
  drain: n1 n2
  pods: {web pending: 2}

eviction-webhook-is-down:
  given:
  - *n1
  - *web
  - *n2
  - create: webhook/guard
    with:
      webhooks:
      - &guard
        name: guard.example.com
        sideEffects: None
        admissionReviewVersions: [v1]
        clientConfig: {service: {namespace: default, name: guard}}
        rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods/eviction]}]
  drain: n1
  pods: {web blocked: 2}

# An objectSelector applies to the Eviction, and not to the pod.
eviction-webhooks-are-skipped:
  given:
  - *n1
  - *web
  - *n2
  - create: webhook/guard
    with:
      webhooks:
      - {<<: *guard, failurePolicy: Ignore}
      - {<<: *guard, name: web.example.com, objectSelector: {matchLabels: {app: web}}}
  drain: n1
  pods: {web moved: 2}
