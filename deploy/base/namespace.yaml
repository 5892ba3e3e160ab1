# The pods in this namespace do not read Secrets through the API and need no privileges on their nodes.
apiVersion: v1
kind: Namespace
metadata:
  name: schedscope
  labels:
    app.kubernetes.io/name: schedscope
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/enforce-version: latest
