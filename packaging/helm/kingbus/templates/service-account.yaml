{{- if (.Values.serviceAccount).create -}}
apiVersion: v1
kind: ServiceAccount
{{ include "kingbus.metadata" (list . (include "kingbus.serviceAccount" .)) }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
