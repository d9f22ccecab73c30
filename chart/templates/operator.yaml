apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "mha4rdb.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "mha4rdb.labels" . | nindent 4 }}
spec:
  # One is enough: failovers do not need the operator.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "mha4rdb.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "mha4rdb.labels" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "mha4rdb.name" . }}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with include "mha4rdb.affinity" . | fromJson }}
      affinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "mha4rdb.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/mha4rdb/bin/mha4rdb-kube, operator]
          env:
            - name: MHA4RDB_IMAGE
              value: {{ include "mha4rdb.image" . | quote }}
            - name: MHA4RDB_WATCH_NAMESPACE
              value: {{ .Values.watchNamespace | quote }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
