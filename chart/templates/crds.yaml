{{- /* These are templates because Helm never upgrades the files in crds/. */ -}}
{{- if .Values.crds }}
{{- range $kind := list "DatabaseCluster" "MysqlCluster" }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ lower $kind }}s.mha4rdb.io
  annotations:
    # Deleting this definition stops every cluster of its kind.
    helm.sh/resource-policy: keep
spec:
  group: mha4rdb.io
  scope: Namespaced
  names:
    kind: {{ $kind }}
    plural: {{ lower $kind }}s
    categories: [mha4rdb]
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.selector}
      additionalPrinterColumns:
        - {name: Engine, type: string, jsonPath: .spec.engine}
        - {name: Replicas, type: integer, jsonPath: .spec.replicas}
        - {name: Primary, type: string, jsonPath: .status.master}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Redundant, type: string, jsonPath: '.status.conditions[?(@.type=="Redundant")].status'}
        - {name: Up-to-date, type: string, jsonPath: '.status.conditions[?(@.type=="UpToDate")].status'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Backed-up, priority: 1, type: string, jsonPath: '.status.conditions[?(@.type=="BackedUp")].status'}
        - {name: Leader, priority: 1, type: string, jsonPath: .status.raftLeader}
        - {name: Epoch, priority: 1, type: integer, jsonPath: .status.epoch}
        - {name: Message, priority: 1, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
      schema:
        openAPIV3Schema: {{- include "mha4rdb.schema" $kind | nindent 10 }}
{{- end }}
{{- end }}
