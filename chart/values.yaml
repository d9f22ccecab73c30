# Where you pushed the result of `make image`. New clusters take their programs from the same image.
image:
  repository: localhost/mha4rdb
  tag: "" # default: the chart's version
  pullPolicy: IfNotPresent
  # What it was built for, such as [amd64]; the operator stays off other nodes. Empty: any node.
  architectures: []
# For the operator's pod, such as [{name: registry}]. Each cluster has its own spec.imagePullSecrets.
imagePullSecrets: []

# Manage only this namespace, with no rights outside it. Empty: all namespaces. No two releases may manage the same namespace.
watchNamespace: ""
# Install and upgrade the CustomResourceDefinitions. Only one release can own them. `helm uninstall` keeps them.
crds: true
# Limit what the clusters' pods may write into EndpointSlices, with a ValidatingAdmissionPolicy.
admissionPolicy:
  enabled: null # default: true, unless watchNamespace is set and crds is false, as for a release without cluster-wide rights
  # The only networks that the Services may lead to, such as [10.244.0.0/16]; needs Kubernetes 1.31. Empty: any.
  # A pod outside them cannot get the Service after a failover.
  podNetworks: []

# For the Prometheus Operator, whose kinds must be defined already.
monitoring:
  # Scrape the database pods of the managed namespaces.
  podMonitor: false
  interval: 5s
  # A PrometheusRule with the alerts of mha4rdb-metrics(7), apart from those in withoutAlerts, such as [Mha4rdbNoSuccessor].
  # They fire only for pods that are scraped as the job "mha4rdb", as they are with podMonitor.
  alerts: false
  withoutAlerts: []
  # What your Prometheus selects these two by, such as {release: kube-prometheus-stack}, and where it looks; by default they are beside the operator.
  labels: {}
  namespace: ""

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
