name: a drain at noon
cluster:
  generate: {nodes: 6, pods: 60, mix: [web, api], utilization: 0.3, pending: 0}
lasts: 30m
arrivals:
- name: job
  process: poisson
  rate: 4/m
  lifetime: mean 3m
  object:
    apiVersion: v1
    kind: Pod
    metadata: {name: job, labels: {app: job}}
    spec: {containers: [{name: main, image: registry.example.com/job:v1, resources: {requests: {cpu: 500m}}}]}
steps:
- {at: 10m, do: drain general-a-0001}
- at: 15m
  expect: {pods: 'shop/*', pending: 0}
finally:
- {pods: 'default/job-*', pending: '<=2'}
