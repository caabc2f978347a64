{{- if and .Values.cluster (not .Values.maintenance) }}
{{- $name := include "kingbus.name" . }}
{{- range list "nodes" "token-file" "tls-ca" }}
{{- if hasKey $.Values.cluster . }}{{ fail (printf "cluster.%s cannot be set: the chart sets it" .) }}{{ end }}
{{- end -}}
# Applies the cluster's file.
apiVersion: batch/v1
kind: Job
{{ include "kingbus.metadata" (list . (print $name "-apply")) }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    # Its log shows what it has changed, so it stays until the next one.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 1800
  template:
    {{- include "kingbus.helperMetadata" (list . "apply" "") | nindent 4 }}
    spec:
      {{- include "kingbus.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: apply
          {{- include "kingbus.ctlContainer" . | nindent 10 }}
          command: [sh, -euc]
          args:
            - |
              # Paths begin in the file's folder, so they name keys of the Secret.
              cat >/tmp/.cluster.yaml <<'END'
              nodes: {{ include "kingbus.adminURLs" (list . .Values.replicas) | splitList "," | toJson }}
              {{- merge (deepCopy .Values.cluster) (dict "cluster" $name) | toYaml | nindent 14 }}
              END
              ln -s /run/kingbus/secrets/* /tmp/
              until HOME=/tmp kingbus-ctl apply /tmp/.cluster.yaml --yes{{ if .Values.prune }} --prune{{ end }}; do
                # 69: the nodes have not started yet, or have no leader.
                status=$?
                [ $status = 69 ] || exit $status
                sleep 2
              done
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- include "kingbus.secretMounts" . | nindent 12 }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- include "kingbus.secretVolumes" . | nindent 8 }}
{{- end }}
