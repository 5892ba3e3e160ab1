# Scores all nodes alike, so that the tie-break selects any node that fits.
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
percentageOfNodesToScore: 100
profiles:
- plugins:
    score:
      disabled: [{name: '*'}]
      enabled: [{name: Random}]
  pluginConfig:
  - name: Random
    args:
      kind: CELRule
      score: '0'
