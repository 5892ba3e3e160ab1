# A Deployment to add to a cluster, as kustomize or Helm would render it.
apiVersion: apps/v1
kind: Deployment
metadata: {name: checkout}
spec:
  replicas: 3
  selector: {matchLabels: {app: checkout}}
  template:
    metadata: {labels: {app: checkout}}
    spec:
      containers: [{name: checkout, image: example.com/checkout:1.0, resources: {requests: {cpu: "1", memory: 2Gi}}}]
