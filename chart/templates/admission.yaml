{{- /* A release that installs nothing else for the whole cluster may lack the right to install this. */ -}}
{{- $values := .Values.admissionPolicy | default dict -}}
{{- $enabled := ternary $values.enabled (or .Values.crds (empty .Values.watchNamespace)) (kindIs "bool" $values.enabled) -}}
{{- $name := printf "%s.%s" (include "mha4rdb.name" .) .Release.Namespace -}}
{{- if $enabled -}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mha4rdb.labels" . | nindent 4 }}
# A primary writes its Services' EndpointSlices, and whoever can run a pod in its namespace can use its account. Every failover passes
# this policy. So it has no parameters, which can be stale, and an error admits the request; no request can make a rule fail or costly.
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [discovery.k8s.io], apiVersions: [v1], resources: [endpointslices], operations: [UPDATE]}
  matchConditions:
    # The pods' account can pass its Role on to any other, so only the right to patch all slices is above this policy.
    - name: by-a-clusters-pods
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':') && request.userInfo.username.endsWith('-mha4rdb') ||
        oldObject.metadata.?labels[?'endpointslice.kubernetes.io/managed-by'].orValue('') == 'mha4rdb.io' &&
        !authorizer.group('discovery.k8s.io').resource('endpointslices').namespace(request.namespace).check('patch').allowed()
  variables:
    - {name: cluster, expression: "oldObject.metadata.?labels[?'mha4rdb.io/cluster'].orValue('')"}
    - {name: endpoints, expression: "has(object.endpoints) && object.endpoints != null ? object.endpoints : []"}
    - {name: few, expression: "size(variables.endpoints) <= 7 && variables.endpoints.all(each, size(each.addresses) == 1)"}
  validations:
    - expression: request.userInfo.username.endsWith(':' + variables.cluster + '-mha4rdb')
      message: a cluster's pods may write only that cluster's EndpointSlices
    - expression: >-
        ['mha4rdb.io/cluster', 'kubernetes.io/service-name', 'endpointslice.kubernetes.io/managed-by', 'service.kubernetes.io/headless',
        'service.kubernetes.io/service-proxy-name', 'multicluster.kubernetes.io/service-name'].all(key,
        object.metadata.?labels[?key] == oldObject.metadata.?labels[?key])
      message: a cluster's pods may not change the labels that tie an EndpointSlice to its Service
    - expression: object.?ports == oldObject.?ports
      message: a cluster's pods may not change an EndpointSlice's ports
    - expression: >-
        variables.few && variables.endpoints.all(each, !has(each.hostname) && each.?targetRef.?kind.orValue('') == 'Pod' &&
        each.?targetRef.?namespace.orValue('') == request.namespace &&
        ['-0', '-1', '-2', '-3', '-4', '-5', '-6'].exists(suffix, each.?targetRef.?name.orValue('') == variables.cluster + suffix))
      message: each endpoint must name one of the cluster's pods, with one address and no hostname
    {{- with $values.podNetworks }}
    - expression: >-
        variables.few && variables.endpoints.all(each, isIP(each.addresses[0]) &&
        {{ toJson . }}.exists(network, cidr(network).containsIP(ip(each.addresses[0]))))
      message: each address must be in the chart's admissionPolicy.podNetworks
    {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mha4rdb.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  {{- with .Values.watchNamespace }}
  matchResources:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote . }}}
  {{- end }}
{{- end }}
