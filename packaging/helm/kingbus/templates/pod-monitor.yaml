{{- if (.Values.podMonitor).enabled }}
{{- if not .Values.readToken }}{{ fail "podMonitor.enabled needs readToken, so that Prometheus cannot change the cluster" }}{{ end }}
{{- $name := include "kingbus.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- merge (include "kingbus.labels" . | fromYaml) (.Values.podMonitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  # The alert rules expect the job kingbus.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "kingbus.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      scheme: https
      authorization:
        credentials: {name: {{ include "kingbus.secret" . }}, key: read-token}
      tlsConfig:
        serverName: {{ $name }}-admin.{{ include "kingbus.domain" . }}
        ca:
          secret: {name: {{ include "kingbus.tlsSecret" . }}, key: ca.crt}
{{- end }}
