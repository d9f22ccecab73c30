# Where you pushed the result of `make image`. New clusters take their programs from the same image.
image:
  repository: localhost/mha4rdb
  tag: "" # default: the chart's version
  pullPolicy: IfNotPresent
# For the operator's pod, such as [{name: registry}]. Each cluster has its own spec.imagePullSecrets.
imagePullSecrets: []

# Manage only this namespace, with no rights outside it. Empty: all namespaces. No two releases may manage the same namespace.
watchNamespace: ""
# Install and upgrade the CustomResourceDefinitions. Only one release can own them. `helm uninstall` keeps them.
crds: true

# The rest applies to the operator's pod.
resources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 256Mi}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}
