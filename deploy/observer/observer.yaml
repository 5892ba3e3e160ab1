# One observer with a day of history on a volume. The container has no shell, runs as non-root, and can write only to its
# volumes for the console socket and the history.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: schedscope-observer
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope-observer}
spec:
  replicas: 1
  serviceName: schedscope-observer
  # With the default policy, a pod that never became ready is not replaced when its image or arguments are corrected.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: schedscope-observer}
  template:
    metadata:
      labels: {app.kubernetes.io/name: schedscope-observer}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/scheme: https
        prometheus.io/port: "10259"
        prometheus.io/path: /metrics
    spec:
      serviceAccountName: schedscope-observe
      automountServiceAccountToken: true
      securityContext:
        # The user is that of the image, or the one that OpenShift assigns.
        runAsNonRoot: true
        fsGroup: 65532
        # Otherwise, each mount makes the recordings accessible to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: schedscope
          image: schedscope:0.1.0
          args:
            - serve
            - --observe
            - --secure-port=10259
            # For `schedscope attach` and `schedscope recording save` through `kubectl exec`.
            - --console-socket
            - --history-duration=24h
            - --history-dir=/var/lib/schedscope/history
            # The running process uses up to half. Keep this below the size of the volume, which must hold one more segment.
            - --history-disk=8Gi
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
            # The limit is the scheduler's, plus room for commands that `kubectl exec` runs, each of which loads the cluster.
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 3Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: run, mountPath: /run/schedscope}
            - {name: history, mountPath: /var/lib/schedscope}
      volumes:
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
  volumeClaimTemplates:
    - metadata:
        name: history
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: schedscope-observer
  namespace: schedscope
  labels: {app.kubernetes.io/name: schedscope-observer}
spec:
  clusterIP: None
  # The metrics of an observer that is not ready show why.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: schedscope-observer}
  ports:
    - {name: https, port: 10259, targetPort: https, protocol: TCP}
