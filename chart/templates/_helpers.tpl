{{- define "mha4rdb.name" -}}
{{ .Release.Name }}-operator
{{- end }}

{{- define "mha4rdb.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "mha4rdb.labels" -}}
app.kubernetes.io/name: mha4rdb-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- /* The user's, as JSON. Any one of its terms admits a node, so each gets the image's architectures. */ -}}
{{- define "mha4rdb.affinity" -}}
{{- $affinity := .Values.affinity | default dict | deepCopy }}
{{- with .Values.image.architectures }}
{{- $rule := dict "key" "kubernetes.io/arch" "operator" "In" "values" . }}
{{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
{{- $terms := dig "nodeAffinity" $required "nodeSelectorTerms" (list (dict)) $affinity }}
{{- range $terms }}{{ $_ := set . "matchExpressions" (append (.matchExpressions | default list) $rule) }}{{ end }}
{{- $_ := mergeOverwrite $affinity (dict "nodeAffinity" (dict $required (dict "nodeSelectorTerms" $terms))) }}
{{- end }}
{{- toJson $affinity }}
{{- end }}
