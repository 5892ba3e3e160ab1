# Allows ingress to the observer only on its HTTPS port, and only from the monitoring namespace. The notes in
# ../network-policy.yaml apply: probes, `kubectl exec` and `port-forward` need no rule, and egress is not restricted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: schedscope-observer
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope-observer}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: schedscope-observer}
  policyTypes: [Ingress]
  ingress:
    - from:
        # Change this to the namespace of the pods that scrape /metrics. If nothing does, set `ingress: []`.
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: monitoring}
      ports:
        # Must match --secure-port in observer.yaml.
        - {protocol: TCP, port: 10259}
