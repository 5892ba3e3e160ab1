# Objects whose required fields a recording omits or masks.
{apiVersion: v1, kind: Namespace, metadata: {name: team}}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: patient}, value: 700, preemptionPolicy: Never}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: kata}, handler: kata, overhead: {podFixed: {cpu: 100m}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: team}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: mail, namespace: team}, spec: {type: ExternalName, externalName: example.com}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web, namespace: team}, spec: {minAvailable: 50%, selector: {matchLabels: {app: web}}}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: web, namespace: team}
spec:
  selector: {matchExpressions: [{key: app, operator: In, values: [web]}, {key: tier, operator: Exists}]}
  template: {metadata: {labels: {app: web, tier: front}}, spec: {containers: [{name: c, image: x}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: team}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: x}]}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: team}
spec: {template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, image: x}]}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: san}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], iscsi: {targetPortal: "192.0.2.1", iqn: "iqn.2001-04.com.example:disk", lun: 0}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, csi: {driver: example.com, volumeHandle: d1}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: team}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: disk}
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: tuned}
spec: {config: [{opaque: {driver: example.com, parameters: {mode: fast}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: critical, namespace: team}
spec:
  nodeName: n0
  priorityClassName: system-node-critical
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
  containers: [{name: c, image: x, resources: {requests: {cpu: 2}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: team, labels: {app: web, revision: "1"}, annotations: {controller.kubernetes.io/pod-deletion-cost: "5"}}
spec:
  priorityClassName: patient
  runtimeClassName: kata
  serviceAccountName: default
  securityContext: {seccompProfile: {type: Localhost, localhostProfile: web.json}, sysctls: [{name: kernel.shm_rmid_forced, value: "1"}]}
  volumes: [{name: token, projected: {sources: [{serviceAccountToken: {path: token}}]}}]
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}, matchLabelKeys: [revision]}
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}, matchLabelKeys: [revision]}
  containers:
    - name: c
      image: x
      resources: {requests: {cpu: 1}}
      ports: [{containerPort: 80, hostPort: 8080}]
      readinessProbe: {httpGet: {port: 80}, initialDelaySeconds: 9}
      livenessProbe: {tcpSocket: {host: example.com, port: 80}}
      lifecycle: {preStop: {sleep: {seconds: 5}}}
