# Serves HTTPS with the certificate in the Secret schedscope-observer-tls, instead of a generated one that clients cannot
# verify. The certificate must be valid for schedscope-observer.schedscope.svc. It is reloaded when the Secret changes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet, name: schedscope-observer}
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --tls-cert-file=/etc/schedscope/tls/tls.crt
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --tls-private-key-file=/etc/schedscope/tls/tls.key
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: tls, mountPath: /etc/schedscope/tls, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: tls, secret: {secretName: schedscope-observer-tls}}
