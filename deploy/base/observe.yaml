# Read-only permissions for `schedscope live` and `schedscope serve --observe`: list and watch on the resources that a
# scheduler reads, and on Events. Bind both ClusterRoles to the users who are allowed to observe the cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: schedscope-observe
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: schedscope-observe
  labels: {app.kubernetes.io/name: schedscope}
rules:
  # Nodes and pods are required.
  - {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  # Used for namespace selectors in pod affinity terms.
  - {apiGroups: [""], resources: [namespaces], verbs: [list, watch]}
  # The selectors of these resources are used for the default PodTopologySpread constraints.
  - {apiGroups: [""], resources: [services], verbs: [list, watch]}
  - {apiGroups: [""], resources: [replicationcontrollers], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [replicasets], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list, watch]}
  # Used to select preemption victims.
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch]}
  # Used for volume topology, per-node volume limits and storage capacity.
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [list, watch]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [csinodes], verbs: [list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [csidrivers], verbs: [list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [csistoragecapacities], verbs: [list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [volumeattachments], verbs: [list, watch]}
  # Used for Dynamic Resource Allocation.
  - {apiGroups: [resource.k8s.io], resources: [deviceclasses], verbs: [list, watch]}
  - {apiGroups: [resource.k8s.io], resources: [devicetaintrules], verbs: [list, watch]}
  - {apiGroups: [resource.k8s.io], resources: [resourceclaims], verbs: [list, watch]}
  - {apiGroups: [resource.k8s.io], resources: [resourceslices], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: schedscope-observe
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: schedscope-observe}
subjects:
  - {kind: ServiceAccount, name: schedscope-observe, namespace: schedscope}
---
# The history records the Events with the reason Preempted, which name the preemptor of each victim. A scheduler does not need this.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: schedscope-events
  labels: {app.kubernetes.io/name: schedscope}
rules:
  - {apiGroups: [""], resources: [events], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: schedscope-events
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: schedscope-events}
subjects:
  - {kind: ServiceAccount, name: schedscope-observe, namespace: schedscope}
