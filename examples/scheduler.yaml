apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection: {resourceNamespace: schedscope, resourceName: schedscope}
profiles:
  - schedulerName: schedscope
