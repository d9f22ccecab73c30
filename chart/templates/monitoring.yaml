{{- /* For the Prometheus Operator. The alerts are those of hosts, with remedies for pods. */ -}}
{{- define "mha4rdb.monitoringMetadata" -}}
name: {{ .Release.Name | quote }}
namespace: {{ .Values.monitoring.namespace | default .Release.Namespace | quote }}
labels: {{- merge (include "mha4rdb.labels" . | fromYaml) (.Values.monitoring.labels | default dict) | toYaml | nindent 2 }}
{{- end }}

{{- /* `helm upgrade --reuse-values` from 0.3.0 gives no such section. */}}
{{- $monitoring := .Values.monitoring | default dict }}
{{- if $monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "mha4rdb.monitoringMetadata" . | nindent 2 }}
spec:
  namespaceSelector: {{ with .Values.watchNamespace }}{matchNames: [{{ quote . }}]}{{ else }}{any: true}{{ end }}
  selector:
    matchLabels: {mha4rdb.io/member: database}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitoring.interval | default "5s" | quote }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: mha4rdb}
        # A pod's address changes, and its series should go on.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}

{{- if $monitoring.alerts }}
{{- $all := (.Files.Get "mha4rdb-rules.yml" | fromYaml).groups | first }}
{{- $ofHosts := list "Mha4rdbVipNowhere" "Mha4rdbAddressNowhere" "Mha4rdbHookFailed" }}
{{- $without := $monitoring.withoutAlerts | default list }}
{{- $names := list }}
{{- range $all.rules }}{{ $names = append $names .alert }}{{ end }}
{{- range $without }}
{{- if not (has . $names) }}{{ fail (printf "monitoring.withoutAlerts: there is no alert %s; choose from %s" . (join ", " $names)) }}{{ end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "mha4rdb.monitoringMetadata" . | nindent 2 }}
spec:
  groups:
    - name: {{ $all.name }}
      rules:
        {{- range $all.rules }}
        {{- if not (has .alert (concat $ofHosts $without)) }}
        {{- /* Hosts, and the namespaces of other releases, have rules of their own. */}}
        {{- $_ := set . "expr" (printf "(%s) and on (namespace) up{job=\"mha4rdb\", namespace=~%q}" .expr ($.Values.watchNamespace | default ".+")) }}
        {{- $text := regexReplaceAll "\"mhactl ([a-z]+)" .annotations.description "\"kubectl mha4rdb $1 {{ $$labels.scope }} -n {{ $$labels.namespace }}" }}
        {{- $text = regexReplaceAll "\"systemctl [^\"]*" $text "\"kubectl logs -n {{ $$labels.namespace }} {{ $$labels.pod }}" }}
        {{- $_ = set .annotations "description" $text }}
        {{- list . | toYaml | nindent 8 }}
        {{- end }}
        {{- end }}
{{- end }}
