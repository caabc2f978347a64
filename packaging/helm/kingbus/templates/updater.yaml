{{- if not .Values.manualUpdates }}
{{- $set := include "kingbus.name" . }}
{{- $name := print $set "-updater" -}}
apiVersion: v1
kind: ServiceAccount
{{ include "kingbus.metadata" (list . $name) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "kingbus.metadata" (list . $name) }}
{{- $pods := list }}
{{- range until 9 }}{{ $pods = append $pods (printf "%s-%d" $set .) }}{{ end }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $set }}]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "kingbus.metadata" (list . $name) }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: v1
kind: ConfigMap
{{ include "kingbus.metadata" (list . $name) }}
data:
  {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
---
# Replaces the nodes' pods. It is not a Job, because an update may have to wait for a machine for days, and may not come from helm.
apiVersion: apps/v1
kind: Deployment
{{ include "kingbus.metadata" (list . $name) }}
spec:
  replicas: 1
  # Recreate would wait for a pod whose machine is off.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels:
      {{- include "kingbus.component" (list . "updater") | nindent 6 }}
  template:
    {{- /* Each change of the nodes starts a new updater, which is ready when it has finished. */}}
    {{- $input := print (include (print .Template.BasePath "/statefulset.yaml") .) (.Files.Glob "files/*").AsConfig }}
    {{- include "kingbus.helperMetadata" (list . "updater" $input) | nindent 4 }}
    spec:
      {{- include "kingbus.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      containers:
        - name: updater
          {{- include "kingbus.ctlContainer" . | nindent 10 }}
          command:
            - sh
            - /run/kingbus/updater/updater.sh
            - {{ $set }}
            - app.kubernetes.io/name=kingbus,app.kubernetes.io/instance={{ .Release.Name }},app.kubernetes.io/component=node
          readinessProbe:
            exec: {command: [test, -e, /tmp/done]}
            periodSeconds: 5
          volumeMounts:
            - {name: updater, mountPath: /run/kingbus/updater, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- include "kingbus.secretMounts" . | nindent 12 }}
      volumes:
        - {name: updater, configMap: {name: {{ $name }}}}
        - {name: tmp, emptyDir: {}}
        {{- include "kingbus.secretVolumes" . | nindent 8 }}
{{- end }}
