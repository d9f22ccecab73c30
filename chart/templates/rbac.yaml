{{- $role := ternary "ClusterRole" "Role" (empty .Values.watchNamespace) -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "mha4rdb.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "mha4rdb.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}
metadata:
  name: {{ include "mha4rdb.name" . }}
  {{- with .Values.watchNamespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- include "mha4rdb.labels" . | nindent 4 }}
# These rights amount to administering every namespace that they cover, and as a ClusterRole to cluster-admin: they read all Secrets, and
# start pods under any ServiceAccount. That they delete no claim or Secret guards against our mistakes, not against an intruder.
rules:
  - {apiGroups: [mha4rdb.io], resources: [mysqlclusters, databaseclusters], verbs: [get, list, watch, patch]}
  - {apiGroups: [mha4rdb.io], resources: [mysqlclusters/status, databaseclusters/status], verbs: [update]}
  - {apiGroups: [""], resources: [configmaps, services, serviceaccounts], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, list, watch, create, patch]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [get, list, watch, delete]}
  - {apiGroups: [""], resources: [pods/eviction, events], verbs: [create]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, list, watch, create, update, patch, delete]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: [get, list, watch, create, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}Binding
metadata:
  name: {{ include "mha4rdb.name" . }}
  {{- with .Values.watchNamespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- include "mha4rdb.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $role }}
  name: {{ include "mha4rdb.name" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "mha4rdb.name" . }}
    namespace: {{ .Release.Namespace | quote }}
