# A pod that examples/cluster.yaml does not have yet.
apiVersion: v1
kind: Pod
metadata: {name: report}
spec:
  containers: [{name: report, image: example.com/report:1.0, resources: {requests: {cpu: "2", memory: 4Gi}}}]
