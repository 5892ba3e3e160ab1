apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- plugins:
    multiPoint:
      enabled:
      - {name: KeepHeadroom}
      - {name: Emptiest, weight: 5}
  pluginConfig:
  - name: KeepHeadroom
    args:
      kind: CELRule
      filter: node.requested.milliCPU + pod.requests.milliCPU <= node.allocatable.milliCPU * 9 / 10
  - name: Emptiest
    args:
      kind: CELRule
      score: 100 - 100 * size(node.pods) / node.allocatable.allowedPodNumber
