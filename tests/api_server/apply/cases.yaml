# Requests that are sent to kube-apiserver and to a sandbox. responses.txt has the responses of kube-apiserver.
#
# A case has an object and steps. A step is [MANAGER, VERB, BODY]. The verbs are apply, force (an apply with
# force=true), create, put, merge, strategic and json. A verb can be followed by /SUBRESOURCE. Except in a patch, the
# body also gets the apiVersion, kind and name of the object, unless it has its own.

- name: omitted fields are removed unless another manager owns them
  object: v1 ConfigMap configmaps shared
  steps:
  - [a, apply, {metadata: {labels: {x: "1"}}, data: {one: "1", two: "2", three: "3"}}]
  - [b, apply, {data: {two: "2", four: "4"}}]
  - [a, apply, {data: {one: "1"}}]
  - [a, apply, {data: {one: "1"}}]
  - [b, apply, {}]
  - [a, apply, {}]

- name: conflicts
  object: v1 ConfigMap configmaps conflicts
  steps:
  - [a, apply, {metadata: {labels: {x: "1"}}, data: {one: "1", two: "2"}}]
  - [b, apply, {data: {one: other}}]
  - [c, merge, {data: {two: edited, three: "3"}}]
  - [b, apply, {metadata: {labels: {x: other}}, data: {one: other, two: other, three: other}}]
  - [b, force, {data: {one: other, three: other}}]
  - [a, apply, {metadata: {labels: {x: "1"}}}]
  - [c, apply, {data: {two: applied}}]

- name: updates take and release ownership
  object: v1 ConfigMap configmaps updates
  steps:
  - [a, create, {metadata: {labels: {x: "1"}}, data: {one: "1", two: "2"}}]
  - [b, apply, {data: {one: "1", three: "3"}}]
  - [c, put, {data: {one: "1", two: put, three: "3"}}]
  - [d, json, [{op: remove, path: /data/three}]]
  - [d, merge, {data: {two: put}}]
  - [b, apply, {}]

- name: managedFields can be replaced and cleared
  object: v1 ConfigMap configmaps cleared
  steps:
  - [a, apply, {data: {one: "1", two: "2"}}]
  - [b, json, [{op: replace, path: /metadata/managedFields/0/manager, value: renamed}]]
  - [b, merge, {metadata: {managedFields: [{manager: x, operation: Other}]}}]
  - [b, merge, {metadata: {managedFields: [{}]}}]
  - [b, merge, {data: {three: "3"}}]
  - [a, apply, {data: {one: other}}]
  - [a, apply, {data: {one: "1"}}]
  - [b, merge, {metadata: {managedFields: []}}]

- name: the oldest updates are merged
  object: v1 ConfigMap configmaps ancient
  steps:
  - [a, create, {data: {a: ""}}]
  - [b, merge, {data: {b: ""}}]
  - [c, merge, {data: {c: ""}}]
  - [d, merge, {data: {d: ""}}]
  - [e, merge, {data: {e: ""}}]
  - [f, merge, {data: {f: ""}}]
  - [g, merge, {data: {g: ""}}]
  - [h, merge, {data: {h: ""}}]
  - [i, merge, {data: {i: ""}}]
  - [j, merge, {data: {j: ""}}]
  - [k, merge, {data: {k: ""}}]
  - [l, merge, {data: {l: ""}}]

- name: null and empty values
  object: v1 ConfigMap configmaps empty
  steps:
  - [a, apply, {metadata: {labels: {x: "1"}, annotations: null, creationTimestamp: null}, data: {one: "1"}}]
  - [b, apply, {metadata: {labels: null, finalizers: []}, data: {}}]
  - [b, apply, {metadata: {labels: null, finalizers: []}, data: {}}]
  - [a, apply, {metadata: {labels: null}, data: {}}]

- name: sets and atomic list items
  object: v1 ConfigMap configmaps sets
  steps:
  - [a, apply, {metadata: {finalizers: [x.io/a, x.io/both], ownerReferences: [{apiVersion: v1, kind: Node, name: m, uid: u}]}}]
  - [b, apply, {metadata: {finalizers: [x.io/b, x.io/both]}}]
  - [b, apply, {metadata: {ownerReferences: [{apiVersion: v1, kind: Node, name: m, uid: u, controller: true}]}}]
  - [a, apply, {}]

- name: invalid requests
  object: v1 ConfigMap configmaps invalid
  steps:
  - ["", apply, {}]
  - [a, apply, {kind: Secret}]
  - [a, apply, {metadata: {name: other}}]
  - [a, apply, {metadata: {managedFields: [{manager: a}]}}]
  - [a, apply, {metadata: {finalizers: [x.io/a, x.io/a]}}]
  - [a, apply, {}]
  - [a, apply, {metadata: {resourceVersion: "1"}, data: {one: "1"}}]

- name: lists with keys
  object: apps/v1 Deployment deployments lists
  steps:
  - - a
    - apply
    - spec:
        selector: &selector {matchLabels: {app: web}}
        template:
          metadata: &labels {labels: {app: web}}
          spec:
            nodeSelector: {zone: a, disk: ssd}
            tolerations: [{key: a, operator: Exists}]
            volumes: [{name: cache, emptyDir: {}}]
            containers:
            - name: web
              image: web:1
              args: [one, two]
              env: [{name: A, value: "1"}, {name: B, value: "2"}, {name: C, value: "3"}]
              ports: [{containerPort: 53}, {containerPort: 53, protocol: UDP}]
              resources: {requests: {cpu: 100m, memory: 1Gi}}
              volumeMounts: [{name: cache, mountPath: /cache}]
            - {name: log, image: "log:1"}
            - {name: old, image: "old:1"}
  - [b, apply, {spec: {template: {spec: {containers: [{name: proxy, image: "proxy:1"}, {name: log, image: "log:1"}]}}}}]
  - [c, strategic, {spec: {template: {spec: {containers: [{name: old, image: "old:2"}]}}}}]
  - [d, apply, {spec: {template: {spec: {nodeSelector: {other: x}, tolerations: [], containers: [{name: web, args: [one], ports: [{containerPort: 53, protocol: UDP, name: dns}], env: [{name: B, value: other}]}]}}}}]
  - [d, apply, {spec: {template: {spec: {containers: [{name: web, env: [{name: A}, {name: A}]}]}}}}]
  - [d, apply, {spec: {template: {spec: {containers: [{name: web, env: [{name: C}, {name: NEW, value: x}, {name: A}]}]}}}}]
  - - a
    - apply
    - spec:
        selector: *selector
        template:
          metadata: *labels
          spec:
            nodeSelector: {zone: b}
            containers:
            - {name: web, image: "web:2", ports: [{containerPort: 53, protocol: TCP}], resources: {requests: {cpu: 100m}}}
  - [b, apply, {}]

- name: replicas are handed over to an autoscaler
  object: apps/v1 Deployment deployments scaled
  steps:
  - [a, apply, {spec: {replicas: 3, selector: *selector, template: &template {metadata: *labels, spec: {containers: [{name: c, image: "i:1"}]}}}}]
  - [hpa, merge/scale, {spec: {replicas: 5}}]
  - [a, apply, {spec: {replicas: 3, selector: *selector, template: *template}}]
  - [a, apply, {spec: {selector: *selector, template: *template}}]
  - [b, apply/scale, {apiVersion: autoscaling/v1, kind: Scale, spec: {replicas: 6}}]
  - [b, force/scale, {apiVersion: autoscaling/v1, kind: Scale, spec: {replicas: 6}}]
  - [a, force, {spec: {replicas: 2, minReadySeconds: 5, strategy: {rollingUpdate: {maxSurge: 2}}, selector: *selector, template: *template}}]
  - [b, apply, {spec: {minReadySeconds: null}}]
  - [a, apply, {spec: {selector: *selector, template: *template}}]

- name: status
  object: apps/v1 ReplicaSet replicasets status
  steps:
  - [a, apply/status, {status: {replicas: 1}}]
  - [a, apply, {spec: {selector: *selector, template: *template}, status: {replicas: 7}}]
  - [a, apply/status, {spec: {replicas: 9}, status: {replicas: 2, conditions: [{type: A, status: "True"}]}}]
  - [b, apply/status, {status: {replicas: 3}}]
  - [b, apply/status, {status: {conditions: [{type: B, status: "True"}]}}]
  - [c, merge/status, {status: {replicas: 4}}]
  - [a, apply/status, {}]

- name: pods
  object: v1 Pod pods applied
  steps:
  - [a, apply, {spec: {containers: [{image: "i:1"}]}}]
  - [a, apply, {metadata: {labels: {x: "1"}}, spec: {imagePullSecrets: [{}], schedulingGates: [{name: one}, {name: two}], tolerations: [{operator: Exists}], containers: [{name: c, image: "i:1", resources: {}, ports: [{containerPort: 80}]}]}}]
  - [a, apply, {spec: {imagePullSecrets: [{}], schedulingGates: [{name: two}], tolerations: [{operator: Exists}], containers: [{name: c, image: "i:2", ports: [{containerPort: 80}]}]}}]
  - [a, apply, {spec: {imagePullSecrets: [{}], tolerations: [{operator: Exists}], containers: [{name: c, image: "i:2", ports: [{containerPort: 80}]}]}}]

- name: services
  object: v1 Service services web
  steps:
  - [a, apply, {spec: {selector: {app: web, tier: x}, ports: [{name: a, port: 80, targetPort: 80}, {name: b, port: 81, targetPort: 81}]}}]
  - [b, apply, {spec: {selector: {app: web}}}]
  - [a, apply, {spec: {selector: {app: web}, ports: [{name: b, port: 81, targetPort: 82}]}}]

- name: leases
  object: coordination.k8s.io/v1 Lease leases lock
  steps:
  - [a, apply, {spec: {holderIdentity: a, leaseDurationSeconds: 15}}]
  - [b, apply, {spec: {holderIdentity: b}}]
  - [a, apply, {spec: {holderIdentity: a}}]
