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
