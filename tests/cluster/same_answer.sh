#!/bin/bash
# Fills an empty test cluster (kube-apiserver and kube-controller-manager; no kubelet, no ServiceAccount admission).
# No scheduler may run. Each namespace has one situation, on the node of the same name.
set -eu
apply() { kubectl apply -f - >/dev/null; }
deployment() { # NAMESPACE REPLICAS CPU
  kubectl create namespace "$1" >/dev/null
  apply <<Y
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: $1}
spec:
  replicas: $2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: web, image: web, resources: {requests: {cpu: $3}, limits: {cpu: $3}}}]
Y
  until [ "$(kubectl get pods -n "$1" -o name | wc -l)" = "$2" ]; do sleep 1; done
}
place() { # NAMESPACE STATUS NODE...
  local namespace=$1 status=$2; shift 2
  for pod in $(kubectl get pods -n "$namespace" -o jsonpath='{.items[*].metadata.name}'); do
    echo "{\"apiVersion\":\"v1\",\"kind\":\"Binding\",\"metadata\":{\"name\":\"$pod\"},\"target\":{\"name\":\"$1\"}}" |
      kubectl create -n "$namespace" -f - >/dev/null
    kubectl patch pod "$pod" -n "$namespace" --subresource=status -p "{\"status\":$status}" >/dev/null
    shift
  done
}
for node in healthy quota limits webhook spare; do
  apply <<Y
apiVersion: v1
kind: Node
metadata: {name: $node, labels: {kubernetes.io/hostname: $node}}
status:
  capacity: {cpu: "8", memory: 16Gi, pods: "110"}
  conditions: [{type: Ready, status: "True"}]
Y
done
for name in healthy quota limits webhook; do
  deployment $name 2 500m
  place $name '{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}' $name spare
done
# Policies that came after the pods: each rejects a replacement.
kubectl create quota cpu -n quota --hard=requests.cpu=500m
kubectl patch quota cpu -n quota --subresource=status -p '{"status":{"hard":{"requests.cpu":"500m"},"used":{"requests.cpu":"1"}}}'
apply <<Y
apiVersion: v1
kind: LimitRange
metadata: {name: small, namespace: limits}
spec: {limits: [{type: Container, max: {cpu: 250m}}]}
---
apiVersion: v1
kind: Service
metadata: {name: policy, namespace: default}
spec: {selector: {app: policy}, ports: [{port: 443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: policy}
webhooks:
- name: policy.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  timeoutSeconds: 1
  clientConfig: {service: {name: policy, namespace: default}}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: webhook}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
Y
# Three rows for `pending`: a pod that is too large, one that cannot pull its image, and two that are not created.
deployment large 1 9
deployment image 1 100m
place image '{"phase":"Pending","containerStatuses":[{"name":"web","image":"web","imageID":"","ready":false,"restartCount":0,"state":{"waiting":{"reason":"ImagePullBackOff"}}}]}' spare
deployment uncreated 0 100m
kubectl create quota none -n uncreated --hard=pods=0
kubectl patch quota none -n uncreated --subresource=status -p '{"status":{"hard":{"pods":"0"},"used":{"pods":"0"}}}'
kubectl scale deployment/web -n uncreated --replicas=2
