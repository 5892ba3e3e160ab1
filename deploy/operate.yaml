# Permissions to run as a scheduler (`schedscope serve`, `schedscope live --operate`): the read permissions from
# base/observe.yaml and the write permissions below.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: schedscope
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: schedscope-operate
  labels: {app.kubernetes.io/name: schedscope}
rules:
  # Bind pods, report why a pod is unschedulable, and delete preemption victims.
  - {apiGroups: [""], resources: [pods/binding], verbs: [create]}
  - {apiGroups: [""], resources: [pods/status], verbs: [patch]}
  - {apiGroups: [""], resources: [pods], verbs: [delete]}
  - {apiGroups: [events.k8s.io], resources: [events], verbs: [create, patch]}
  # Bind volumes to claims, and set the selected node on claims for dynamic provisioning.
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get, update]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, update]}
  # Allocate devices to claims and reserve claims for pods. Create and delete claims for extended resources.
  - {apiGroups: [resource.k8s.io], resources: [resourceclaims], verbs: [get, update, create, delete]}
  - {apiGroups: [resource.k8s.io], resources: [resourceclaims/status], verbs: [update, patch]}
  - {apiGroups: [resource.k8s.io], resources: [resourceclaims/binding], verbs: [update, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: schedscope:observe
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: schedscope-observe}
subjects:
  - {kind: ServiceAccount, name: schedscope, namespace: schedscope}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: schedscope:operate
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: schedscope-operate}
subjects:
  - {kind: ServiceAccount, name: schedscope, namespace: schedscope}
---
# Leader election: only one replica is active at a time.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: schedscope-lease
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
rules:
  # RBAC cannot restrict create requests by resource name.
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [schedscope], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: schedscope-lease
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: schedscope-lease}
subjects:
  - {kind: ServiceAccount, name: schedscope, namespace: schedscope}
---
# Check whether another scheduler holds the Lease for the profile's name, because both would bind the same pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: schedscope-others
  namespace: kube-system
  labels: {app.kubernetes.io/name: schedscope}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [schedscope], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: schedscope-others
  namespace: kube-system
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: schedscope-others}
subjects:
  - {kind: ServiceAccount, name: schedscope, namespace: schedscope}
---
# Delegate authentication (tokens and client certificates) and authorization of /metrics requests to the API server.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: schedscope:auth-delegator
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: system:auth-delegator}
subjects:
  - {kind: ServiceAccount, name: schedscope, namespace: schedscope}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: schedscope:authentication-reader
  namespace: kube-system
  labels: {app.kubernetes.io/name: schedscope}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader}
subjects:
  - {kind: ServiceAccount, name: schedscope, namespace: schedscope}
