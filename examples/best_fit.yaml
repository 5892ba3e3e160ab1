# Prefers the node with the least CPU and GPU left after the placement, as shares of 128 CPUs and 8 GPUs.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
percentageOfNodesToScore: 100
profiles:
- plugins:
    score:
      disabled: [{name: '*'}]
      enabled: [{name: BestFit}]
  pluginConfig:
  - name: BestFit
    args:
      kind: CELRule
      score: >-
        100 - (
          (node.allocatable.milliCPU - node.requested.milliCPU - pod.requests.milliCPU)
          + 16 * (node.allocatable.scalarResources[?'example.com/milli-gpu'].orValue(0)
            - node.requested.scalarResources[?'example.com/milli-gpu'].orValue(0)
            - pod.requests.scalarResources[?'example.com/milli-gpu'].orValue(0))
        ) / 2560
