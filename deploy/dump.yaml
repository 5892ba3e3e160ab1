# Read-only permissions for `schedscope dump` and for analyses such as `schedscope pending`. `schedscope live` also needs
# base/observe.yaml. Bind the ClusterRole to the users who are allowed to analyze the cluster.
# It grants no access to Secrets, but pods and workloads can contain secrets in `env`.
#
# The console watches what it has listed. Optional additions: `list` and `watch` on the custom resources that own pods, such as rollouts.argoproj.io, or report on them,
# such as workloads.kueue.x-k8s.io, and `get` on the ConfigMap
# that holds the scheduler's configuration.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: schedscope-dump
  labels: {app.kubernetes.io/name: schedscope}
rules:
  - apiGroups: [""]
    resources:
      - events
      - limitranges
      - namespaces
      - nodes
      - persistentvolumeclaims
      - persistentvolumes
      - pods
      - replicationcontrollers
      - resourcequotas
      - services
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources:
      - mutatingwebhookconfigurations
      - validatingadmissionpolicies
      - validatingadmissionpolicybindings
      - validatingwebhookconfigurations
    verbs: [list, watch]
  # These Leases show whether the scheduler and the controller manager run.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [kube-controller-manager, kube-scheduler]
    verbs: [get]
  - {apiGroups: [apps], resources: [daemonsets, deployments, replicasets, statefulsets], verbs: [list, watch]}
  - {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [list, watch]}
  - {apiGroups: [batch], resources: [cronjobs, jobs], verbs: [list, watch]}
  - {apiGroups: [node.k8s.io], resources: [runtimeclasses], verbs: [list, watch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch]}
  - apiGroups: [resource.k8s.io]
    resources: [deviceclasses, devicetaintrules, resourceclaims, resourceclaimtemplates, resourceslices]
    verbs: [list, watch]
  - {apiGroups: [scheduling.k8s.io], resources: [podgroups, priorityclasses], verbs: [list, watch]}
  - apiGroups: [storage.k8s.io]
    resources: [csidrivers, csinodes, csistoragecapacities, storageclasses, volumeattachments]
    verbs: [list, watch]
  # OpenShift stores the name of its scheduling profile in this resource.
  - {apiGroups: [config.openshift.io], resources: [schedulers], verbs: [list, watch]}
  # These show whether an autoscaler adds a node. To check the zones of subnets too, add ec2nodeclasses.karpenter.k8s.aws,
  # whose user data can contain secrets.
  - {apiGroups: [karpenter.sh], resources: [nodeclaims, nodepools], verbs: [list, watch]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [cluster-autoscaler-status], verbs: [get]}
  # The profile of the scheduler in scheduler.yaml.
  - {apiGroups: [""], resources: [configmaps], resourceNames: [schedscope], verbs: [get]}
