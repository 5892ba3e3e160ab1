# An example pod that schedscope schedules. To check the result:
#   kubectl get pod schedscope-example -o wide
#   kubectl events --for pod/schedscope-example
apiVersion: v1
kind: Pod
metadata:
  name: schedscope-example
  namespace: default
spec:
  schedulerName: schedscope
  containers:
    - name: pause
      image: registry.k8s.io/pause:3.10
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 16Mi}
