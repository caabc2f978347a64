{{- $name := include "kingbus.name" . }}
{{- $own := concat (include "kingbus.options" . | fromYaml | keys) (list "name" "initial-cluster" "join" "upstream" "peer-advertise" "mysql-advertise" "admin-advertise") }}
{{- range $option, $_ := .Values.options }}
{{- if has $option $own }}{{ fail (printf "options.%s cannot be set: the chart sets it" $option) }}{{ end }}
{{- if eq $option "force-new-cluster" }}{{ fail "options.force-new-cluster would make a cluster of each pod; see docs/guides/kubernetes.md" }}{{ end }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "kingbus.labels" . | nindent 4 }}
data:
  # initial-cluster has all pods, and not only the first ones. So a cluster is only created if no pod has a log.
  # join has all pods that can be members, because somebody may have added pods without helm.
  kingbus.yaml: |
    initial-cluster: {{ range $number := until (int .Values.replicas) }}{{ if $number }},{{ end }}{{ $name }}-{{ $number }}={{ $name }}-{{ $number }}.{{ include "kingbus.podDomain" $ }}:7707{{ end }}
    join: {{ include "kingbus.adminURLs" (list . 9) }}
    {{- include "kingbus.options" . | nindent 4 }}
    {{- with .Values.options }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  ctl.yaml: |
    admin: {{ include "kingbus.adminURLs" (list . .Values.replicas) }}
    token-file: /run/kingbus/secrets/token
    tls-ca: /run/kingbus/tls/ca.crt
