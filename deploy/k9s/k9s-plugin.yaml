# A k9s plugin: Shift-E explains why the selected pod is Pending, or why it is on its node. It only reads the cluster.
#
# Copy this file to ~/.config/k9s/plugins/schedscope.yaml. schedscope and less must be on the PATH.
plugins:
  schedscope-explain:
    shortCut: Shift-E
    description: Explain scheduling
    scopes: [pods]
    background: false
    command: sh
    # Names are passed as arguments, so that the shell does not interpret them. KUBECONFIG may be a list of files.
    # LESS is cleared because its -F option would close a short explanation at once.
    args:
      - -c
      - env "$@" 2>&1 | LESS= less
      - sh
      - KUBECONFIG=$KUBECONFIG
      - schedscope
      - explain
      - --live
      - --context=$CONTEXT
      - --namespace=$NAMESPACE
      - $NAME
