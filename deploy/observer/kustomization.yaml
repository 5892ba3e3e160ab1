# Records what the cluster's own scheduler does. See docs/reference/observer.md.
#
#   kubectl apply -k deploy/observer
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - roles.yaml
  - network-policy.yaml
  - observer.yaml
images:
  # Set newName to the name of the image in your registry.
  - {name: schedscope, newName: schedscope}
# To serve HTTPS with the certificate in the Secret schedscope-observer-tls:
# components: [tls]
