# The template of the krew manifest. `deploy/krew/manifest` sets the version and appends the platforms.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: schedscope
spec:
  version: v@VERSION@
  shortDescription: Explain Pending pods and debug scheduling
  description: |
    A terminal console with an embedded Kubernetes scheduler. It explains why a
    pod is Pending, verifies fixes by simulation, and steps through scheduling
    cycles as in a debugger. It reads a live cluster or a dump, and writes to a
    cluster only if you explicitly run it as a scheduler.
  caveats: |
    Reading a live cluster requires permission to list and watch the resources
    that a scheduler reads, such as nodes and pods, in all namespaces.
  platforms:
