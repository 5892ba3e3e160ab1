# kubectl apply -k deploy
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - base
  - dump.yaml
  - operate.yaml
  - config.yaml
  - network-policy.yaml
  - scheduler.yaml
