# Allows `schedscope recording save --server`. A recording contains the pods and nodes of all namespaces, so bind this role only
# to users who may list those.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: schedscope-recording
  labels: {app.kubernetes.io/name: schedscope}
rules:
  - nonResourceURLs: [/debug/recording]
    verbs: [get]
