# Two replicas with leader election. The container has no shell, runs as non-root, and can write only to its
# volumes for the console socket and the history.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: schedscope
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: schedscope}
  strategy:
    rollingUpdate: {maxUnavailable: 1, maxSurge: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: schedscope}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/scheme: https
        prometheus.io/port: "10259"
        prometheus.io/path: /metrics
    spec:
      serviceAccountName: schedscope
      automountServiceAccountToken: true
      priorityClassName: system-cluster-critical
      # Allows enough time to finish in-flight bindings and release the Lease.
      terminationGracePeriodSeconds: 30
      securityContext:
        # The user is that of the image, or the one that OpenShift assigns.
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: schedscope}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: schedscope}
      containers:
        - name: schedscope
          image: schedscope:0.1.0
          args:
            - serve
            - --config=/etc/schedscope/config.yaml
            - --secure-port=10259
            # For `schedscope attach` and `schedscope recording save` through `kubectl exec`.
            - --console-socket
            # Outlives a crash of the container.
            - --history-dir=/var/lib/schedscope/history
          env:
            - {name: XDG_RUNTIME_DIR, value: /run}
          ports:
            - {name: https, containerPort: 10259, protocol: TCP}
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            # Sized for 5,000 nodes and 100,000 pods. Smaller clusters need less. Includes --history-memory (256Mi).
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 1792Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/schedscope, readOnly: true}
            - {name: run, mountPath: /run/schedscope}
            - {name: history, mountPath: /var/lib/schedscope}
      volumes:
        - name: config
          configMap: {name: schedscope}
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
        # --history-disk (1Gi) and --autosave-files bound its size. A sizeLimit would evict the scheduler instead.
        - name: history
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: schedscope
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: schedscope}
---
# GKE admits a pod with this priority class only in a namespace that has a quota for it.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: schedscope-critical-pods
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope}
spec:
  hard: {pods: "100"}
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [system-cluster-critical]}
