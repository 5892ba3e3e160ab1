apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  nodeSelecter: {pool: general}
  containers: [{name: web, image: example.com/web:1.8}]
