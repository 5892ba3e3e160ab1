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
images:
  # Set newName to the name of the image in your registry.
  - {name: schedscope, newName: schedscope}
