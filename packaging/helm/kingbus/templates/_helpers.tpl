{{/* With --reuse-values, helm leaves out the values that the installed chart did not have. So the templates have the defaults of those. */}}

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

{{/* Selects one kind of pods. It takes a list of the context and the kind. */}}
{{- define "kingbus.component" -}}
{{ include "kingbus.release" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Selects the pods of the nodes. Kubernetes refuses a change of this. */}}
{{- define "kingbus.selector" -}}
{{ include "kingbus.component" (list . "node") }}
{{- end }}

{{- define "kingbus.labels" -}}
{{- $own := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service -}}
{{ merge $own (include "kingbus.release" . | fromYaml) (.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* It takes a list of the context and the object's name. */}}
{{- define "kingbus.metadata" -}}
metadata:
  name: {{ last . }}
  labels:
    {{- include "kingbus.labels" (first .) | nindent 4 }}
{{- end }}

{{/* For a pod that is not a node. It takes a list of the context, the kind of the pod, and a text whose change replaces the pod. */}}
{{- define "kingbus.helperMetadata" -}}
{{- $values := (first .).Values -}}
{{- $labels := include "kingbus.component" (initial .) | fromYaml -}}
{{- $annotations := deepCopy (($values.helpers).podAnnotations | default dict) -}}
{{- with last . }}{{ $_ := set $annotations "checksum/input" (sha256sum .) }}{{ end -}}
metadata:
  labels:
    {{- merge $labels (($values.helpers).podLabels | default dict) ($values.commonLabels | default dict) | toYaml | nindent 4 }}
  annotations:
    {{- toYaml $annotations | nindent 4 }}
{{- end }}

{{/* It takes the user's resources. A namespace with a quota refuses a pod without requests and limits. */}}
{{- define "kingbus.helperResources" -}}
resources:
  {{- with . }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: "1", memory: 256Mi}
  {{- end }}
{{- end }}

{{/* The account of the nodes; empty for the namespace's default. */}}
{{- define "kingbus.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ if or .name .create }}{{ .name | default (include "kingbus.name" $) }}{{ end }}{{ end -}}
{{- end }}

{{/* What all pods have in common. */}}
{{- define "kingbus.pod" -}}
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
{{ include "kingbus.containerSecurity" . }}
{{- end }}

{{/* A container in which kingbus-ctl reaches the cluster, if it has kingbus.secretMounts. */}}
{{- define "kingbus.ctlContainer" -}}
{{ include "kingbus.container" . }}
{{ include "kingbus.helperResources" (.Values.helpers).resources }}
env:
  - {name: KINGBUS_ADMIN, value: {{ include "kingbus.adminURLs" (list . .Values.replicas) | quote }}}
  - {name: KINGBUS_TOKEN_FILE, value: /run/kingbus/secrets/token}
  - {name: KINGBUS_CA, value: /run/kingbus/tls/ca.crt}
{{- end }}

{{- define "kingbus.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "kingbus.secret" -}}
{{ .Values.secretName | default (include "kingbus.name" .) | quote }}
{{- end }}

{{- define "kingbus.tlsSecret" -}}
{{ .Values.tlsSecretName | default (printf "%s-tls" (include "kingbus.name" .)) | quote }}
{{- end }}

{{/* The files belong to root and the pod's group. They are mounted as whole folders, because Kubernetes renews no file with a subPath. */}}
{{- define "kingbus.secretVolumes" -}}
- name: secrets
  secret:
    secretName: {{ include "kingbus.secret" . }}
    defaultMode: 288 # 0440
- name: tls
  secret:
    secretName: {{ include "kingbus.tlsSecret" . }}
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
