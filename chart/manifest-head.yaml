# The mha4rdb operator, without Helm. `make manifest` generates mha4rdb.yaml from chart/.
# No image is published: docs/kubernetes.md says how to build it, push it and set its name here.
apiVersion: v1
kind: Namespace
metadata:
  name: mha4rdb-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
