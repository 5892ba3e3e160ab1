# A scenario for least_pods.py: six pods arrive, and each of three nodes should get two.
cluster:
  objects:
  - {apiVersion: v1, kind: Node, metadata: {name: a}}
  - {apiVersion: v1, kind: Node, metadata: {name: b}}
  - {apiVersion: v1, kind: Node, metadata: {name: c}}
lasts: 20s
arrivals:
- process: every
  every: 2s
  count: 6
  object:
    apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec: {containers: [{name: web, image: example.com/web:1, resources: {requests: {cpu: 1}}}]}
finally:
- {pods: 'web-*', placed: 6, perNode: 2}
