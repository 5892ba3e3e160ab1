# Each case breaks one component. `given` runs before that and `when` after it; kinds.yaml describes their steps.
#
#   workload: the workload that stays short of pods
#   evidence: a command that succeeds once the cluster shows the fault
#   cause:    the cause that every command must name
#   changes:  what-if changes that cannot work while the fault lasts
#   flags:    the connection flags of the user who asks
#   unnoticed: steps after which no pod is stuck, and the reason that the verdict of a drain must then give

scheduler:
  given:
  - &n1 {create: node/n1}
  - &n2 {create: node/n2}
  - &web {create: deploy/web, pod: {nodeSelector: {kubernetes.io/os: linux}}}
  - &spare {create: node/spare}
  when:
  - &scale {run: kubectl scale -n $NS deploy/web --replicas=2}
  workload: deploy/web
  evidence: kubectl get pods -n $NS --no-headers | grep -E 'Pending.* 2m[0-9]+s$'
  cause: scheduler-down
  changes: &changes [drain n1 n2 add 1 like n1, scale deployment/$NS/web 3]
  unnoticed:
    when: [&restore {run: kubectl scale -n $NS deploy/web --replicas=1}]
    reason: kube-scheduler is down

controller-manager:
  given: [*n1, *n2, *web, *spare]
  when:
  - {create: deploy/api}
  workload: deploy/api
  evidence: kubectl get deploy -n $NS api --no-headers | grep -E ' 2m[0-9]+s$'
  cause: controller-inactive
  changes: *changes
  unnoticed:
    when: [{run: kubectl delete -n $NS deploy/api}]
    reason: kube-controller-manager is down

kubelet:
  given:
  - *n1
  - create: sts/db
    pod:
      terminationGracePeriodSeconds: 1
      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
  - *n2
  when:
  - run: >-
      kubectl patch node n1 --subresource=status --type=merge
      -p '{"status": {"conditions": [{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}]}}'
  workload: sts/db
  evidence: kubectl get pods -n $NS --no-headers | grep -E 'Terminating.* 2m[0-9]+s$'
  cause: terminating
  changes: [drain n1, scale statefulset/$NS/db 2]

provisioner:
  given:
  - *n1
  - {create: sc/disk, with: {provisioner: disk.example.com}}
  when:
  - {create: pvc/data, spec: {storageClassName: disk}}
  - {create: deploy/db, pod: {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}}
  workload: deploy/db
  evidence: kubectl get pods -n $NS --no-headers | grep -E 'Pending.* 2m[0-9]+s$'
  cause: volume-provisioning
  changes: [scale deployment/$NS/db 2]

admission:
  given: [*n1, *n2, *web, *spare]
  when:
  - {run: kubectl label namespace $NS pod-security.kubernetes.io/enforce=restricted}
  - *scale
  workload: deploy/web
  evidence: kubectl get events -n $NS | grep FailedCreate
  cause: create-failed
  changes: *changes

webhook:
  given: [*n1, *n2, *web, *spare]
  when:
  - {run: kubectl create service clusterip policy -n $NS --tcp=443}
  - run: >-
      echo '{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
      "metadata": {"name": "policy"}, "webhooks": [{"name": "policy.example.com", "timeoutSeconds": 1,
      "sideEffects": "None", "admissionReviewVersions": ["v1"],
      "clientConfig": {"service": {"namespace": "webhook", "name": "policy"}},
      "rules": [{"apiGroups": [""], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["pods"]}]}]}'
      | kubectl create -f -
  - {run: "while kubectl run probe -n $NS --image=probe --dry-run=server; do sleep 1; done"}
  - *scale
  workload: deploy/web
  evidence: kubectl get events -n $NS | grep FailedCreate
  cause: create-failed
  changes: *changes
  unnoticed: {when: [*restore], reason: has no ready pod to admit new pods}

rights:
  given:
  - *n1
  - {run: kubectl create clusterrolebinding viewer --clusterrole=view --user=viewer}
  when:
  - {create: deploy/web, pod: {nodeSelector: {pool: batch}}}
  workload: deploy/web
  evidence: kubectl get events -n $NS --as viewer | grep FailedScheduling
  cause: nodes-unknown
  changes: [scale deployment/$NS/web 2]
  flags: --as viewer
