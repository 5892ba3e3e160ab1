# The observer runs as the ServiceAccount of ../base/observe.yaml. These two bindings let it delegate the authentication and
# authorization of HTTPS requests to the API server. They allow TokenReviews and SubjectAccessReviews, which are not stored.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: schedscope-observer:auth-delegator
  labels: {app.kubernetes.io/name: schedscope-observer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: system:auth-delegator}
subjects:
  - {kind: ServiceAccount, name: schedscope-observe, namespace: schedscope}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: schedscope-observer:authentication-reader
  namespace: kube-system
  labels: {app.kubernetes.io/name: schedscope-observer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader}
subjects:
  - {kind: ServiceAccount, name: schedscope-observe, namespace: schedscope}
---
# Allows `kubectl exec` in the observer's pod, and in no other. A command there runs with the observer's ServiceAccount, so bind
# this role only to users who may list the pods of all namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: schedscope-history
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope-observer}
rules:
  - {apiGroups: [""], resources: [pods], resourceNames: [schedscope-observer-0], verbs: [get]}
  # A WebSocket connection starts with GET, and SPDY with POST.
  - {apiGroups: [""], resources: [pods/exec], resourceNames: [schedscope-observer-0], verbs: [get, create]}
---
# The observer needs an fsGroup for its volume, and OpenShift's default constraint allows no fixed one. Elsewhere, this has no effect.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: schedscope-observer:nonroot
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope-observer}
rules:
  - {apiGroups: [security.openshift.io], resources: [securitycontextconstraints], resourceNames: [nonroot-v2], verbs: [use]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: schedscope-observer:nonroot
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope-observer}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: "schedscope-observer:nonroot"}
subjects:
  - {kind: ServiceAccount, name: schedscope-observe, namespace: schedscope}
