{{/* The name of the StatefulSet. Kubernetes adds up to 11 characters to it for a label of 63. */}}
{{- define "kingbus.name" -}}
{{- ternary .Release.Name (printf "%s-kingbus" .Release.Name) (contains "kingbus" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* What follows the name of a Service in DNS. */}}
{{- define "kingbus.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* What follows the name of a pod in DNS. */}}
{{- define "kingbus.podDomain" -}}
{{ include "kingbus.name" . }}-peers.{{ include "kingbus.domain" . }}
{{- end }}

{{/* The admin ports of the first pods, with commas between them. It takes a list of the context and their number. */}}
{{- define "kingbus.adminURLs" -}}
{{- $context := first . -}}
{{- range $number := until (int (last .)) -}}
{{ if $number }},{{ end }}https://{{ include "kingbus.name" $context }}-{{ $number }}.{{ include "kingbus.podDomain" $context }}:8707
{{- end -}}
{{- end }}

{{- define "kingbus.release" -}}
app.kubernetes.io/name: kingbus
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the pods of the nodes, and not the pod of the Job. */}}
{{- define "kingbus.selector" -}}
{{ include "kingbus.release" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "kingbus.labels" -}}
{{ include "kingbus.release" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* What the pods of the nodes and of the Job have in common. */}}
{{- define "kingbus.pod" -}}
automountServiceAccountToken: false
# The variables for a Service called kingbus would look like options of the programs.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: {{ int .Values.user }}
  runAsGroup: {{ int .Values.group }}
  fsGroup: {{ int .Values.group }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kingbus.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The files belong to root and the pod's group. They are mounted as whole folders, because Kubernetes renews no file with a subPath. */}}
{{- define "kingbus.secretVolumes" -}}
- name: secrets
  secret:
    secretName: {{ .Values.secretName | default (include "kingbus.name" .) | quote }}
    defaultMode: 288 # 0440
- name: tls
  secret:
    secretName: {{ .Values.tlsSecretName | default (printf "%s-tls" (include "kingbus.name" .)) | quote }}
    defaultMode: 288 # 0440
{{- end }}

{{- define "kingbus.secretMounts" -}}
- {name: secrets, mountPath: /run/kingbus/secrets, readOnly: true}
- {name: tls, mountPath: /run/kingbus/tls, readOnly: true}
{{- end }}

{{/* The options that do not depend on the number of nodes. */}}
{{- define "kingbus.options" -}}
data-dir: /var/lib/kingbus/data
rejoin: true
secret-file: /run/kingbus/secrets/secret
{{- range $port, $number := dict "peer" 7707 "mysql" 3307 "admin" 8707 }}
{{ $port }}-listen: "{{ $.Values.listenAddress }}:{{ $number }}"
{{ $port }}-tls-cert: /run/kingbus/tls/tls.crt
{{ $port }}-tls-key: /run/kingbus/tls/tls.key
{{- end }}
peer-tls-ca: /run/kingbus/tls/ca.crt
admin-tls-ca: /run/kingbus/tls/ca.crt
admin-token-file: /run/kingbus/secrets/token
{{- if .Values.readToken }}
admin-read-token-file: /run/kingbus/secrets/read-token
{{- end }}
replica-user: {{ .Values.replicaUser | quote }}
replica-password-file: /run/kingbus/secrets/replica-password
{{- with .Values.upstream }}
upstream: {{ toJson . }}
upstream-password-file: /run/kingbus/secrets/upstream-password
{{- end }}
{{- end }}
